"""The real binaries against a model, against rsync, and against kill -9 after a durable `wait`. For
longer: scripts/soak blackbox.
"""
import e2e_case
from blackbox_bulk import bulk
from blackbox_durable import durable
from blackbox_obstacles import QUICK, obstruct
from blackbox_run import Run, draw
from blackbox_status import silent_differences
from blackbox_trees import garden


class Blackbox(e2e_case.ClusterTest):
    links_can_be_cut = True

    def test_the_model_explains_what_is_seen(self):
        run = Run(self.farm, self.deadline)
        run.play(draw(self.seed, 100, len(self.farm.nodes)))
        self.say(run.summary())

    @e2e_case.own_folders  # it makes directories that only root may enter
    def test_any_tree_is_equal_in_the_end(self):
        operations, files, conflicts = garden(self.farm, self.seed, 4, self.deadline)
        self.say(f"{operations} operations, equal: {files} files, {conflicts} conflicts")

    def test_what_is_durable_survives_kill_9(self):
        self.say(
            f"{durable(self.farm, self.seed, 3, self.deadline)} files were acknowledged as "
            "durable, all are there"
        )

    def test_bulk_operations_end_as_on_one_server(self):
        self.say(", ".join(bulk(self.farm, self.seed, 1, 60, self.deadline)))

    def test_a_status_explains_each_difference(self):
        obstruct(self.farm, self.seed, QUICK, self.deadline)
        # No status mentions an ignored file, so it shows that the check can fail.
        (self.farm.nodes[1].folder / "unmentioned.tmp").touch()
        e2e_case.wait_until(
            lambda: silent_differences(self.farm) == ["unmentioned.tmp"],
            "the check objects",
            self.deadline(30),
        )


if __name__ == "__main__":
    e2e_case.main()
