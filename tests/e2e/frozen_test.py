"""This release starts on the disk that each supported release has left, and knows all that is on
it. It refuses an older one.
"""
import json
import shutil

import e2e_case
import frozen_node
from watching import configure

# These describe the present run, and not what is stored.
PASSING = {"addresses", "http", "linked"}


def renamed(answer):
    """Gives the words in an answer of release 1.6 their current names."""
    return json.loads(json.dumps(answer).replace('"source": "farm"', '"source": "cluster"'))


def is_within(old, new):
    """A later release may say more, and a copy of the disk may add versions of the attributes."""
    if isinstance(old, dict):
        return all(
            key in PASSING or (key in new and is_within(value, new[key]))
            for key, value in old.items()
        )
    if isinstance(old, list):
        return all(any(is_within(item, other) for other in new) for item in old)
    return old == new


def sample_of(release):
    return next(
        json.loads(path.read_text())
        for path in frozen_node.samples()
        if path.parent.name == release
    )


def state_of(node):
    """Returns the bytes of each file. The ctime also shows a chmod, or a short-lived file."""
    return {
        path: (path.lstat().st_ctime_ns, path.is_file() and path.read_bytes())
        for top in (node.home, node.folder)
        for path in (top, *top.rglob("*"))
    }


@e2e_case.own_folders  # the samples were taken from folders of root's
class Frozen(e2e_case.ClusterTest):
    nodes = 0

    def wait_text(self, path, text):
        for node in self.farm.nodes:
            file = node.folder / path
            e2e_case.wait_until(
                lambda: file.exists() and file.read_text() == text,
                f"{node.name} has {path}",
                self.deadline(30),
            )

    def thaw(self, sample):
        node = self.farm.new_node()
        frozen_node.thaw(sample, node)
        node.use_key(frozen_node.write_key(self.farm.directory / "key"), [])
        return node

    def thaw_without_directory_record(self):
        """Nothing else tells the disk of 1.6 from that of the versions before it."""
        node = self.thaw(sample_of("1.6"))
        (node.home / "directory-00000001").unlink()
        return node

    def assert_starts(self, node):
        node.start()
        node.wait_answering(self.deadline(30))
        self.assertEqual(0, node.stop())

    def start_on(self, sample):
        old = self.thaw(sample)
        old.start()
        old.wait_ready(self.deadline(30))
        said = frozen_node.answers(old)
        for question, answer in sample["answers"].items():
            self.assertTrue(
                is_within(renamed(answer), said[question]), f"{question}: {said[question]}"
            )
        return old

    def check(self, sample):
        old = self.start_on(sample)
        new = self.farm.new_node()  # it verifies every signature and hash of the old release
        new.use_key(self.farm.directory / "key", [f"127.0.0.1:{old.port}"])
        new.start()
        self.farm.wait_linked(self.deadline(30))
        self.wait_equal(30, also=new.conflicts)
        self.wait_text("page.html", frozen_node.WINNER)
        new.command("conflicts", "restore", new.conflicts()[0]["id"], "--as", "loser.html")
        new.command("restore", "gone.txt")
        self.wait_text("loser.html", frozen_node.LOSER)
        self.wait_text("gone.txt", frozen_node.DELETED)
        for node in (old, new):
            self.assertNotRegex(node.log.read_text(), "ignored|corrupt|rebuil|no effect")

    def test_a_config_of_1_6_that_sets_the_agent_starts_with_a_warning(self):
        node = self.thaw(sample_of("1.6"))
        configure(node, agent="127.0.0.1:7442")
        self.assert_starts(node)
        self.assertRegex(
            node.log.read_text(),
            r"config.toml:\d+: balancer.agent has no effect.*remove agent-check",
        )

    def test_older_state_is_refused_and_left_unchanged(self):
        node = self.thaw_without_directory_record()
        before = state_of(node)
        for command in (["run"], ["init", node.folder]):
            self.assert_refused(node.cli(*command), 1, str(node.home), "older than 1.6")
        self.assertEqual(before, state_of(node))

    def test_state_of_1_6_is_known_by_its_list_of_folders_too(self):
        node = self.thaw_without_directory_record()
        (node.home / "folders.json").touch(0o600)
        (node.home / "folders.json").write_text(
            json.dumps({"first": "uploads", "ids": {"uploads": 1}, "paused": [], "removing": []})
        )
        self.assert_starts(node)

    def test_own_state_is_never_taken_for_an_older_one(self):
        node = self.thaw_without_directory_record()
        shutil.rmtree(node.home / "index")  # as after a restore of the keys alone
        self.assert_starts(node)
        (node.home / "directory-00000001").unlink(missing_ok=True)  # as advised if it is damaged
        self.assert_starts(node)


for _path in frozen_node.samples():
    setattr(
        Frozen,
        "test_release_" + _path.parent.name.replace(".", "_"),
        lambda self, path=_path: self.check(json.loads(path.read_text())),
    )

if __name__ == "__main__":
    assert frozen_node.samples(), "tests/frozen has no node.json"
    e2e_case.main()
