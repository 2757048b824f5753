"""This release starts on the disk that each earlier release has left, and knows all that is on it."""
import json

import e2e_case
import frozen_node

# These describe the present run, and not what is stored.
PASSING = {"addresses", "http", "linked"}


def renamed(answer):
    """Gives the settings in an answer of release 1.0 their current names."""
    return json.loads(json.dumps(answer).replace('"key": "brake', '"key": "mass_change'))


def is_within(old, new):
    """A later release may say more, and a copy of the disk may add versions of the attributes."""
    if isinstance(old, dict):
        return all(key in PASSING or (key in new and is_within(value, new[key]))
                   for key, value in old.items())
    if isinstance(old, list):
        return all(any(is_within(item, other) for other in new) for item in old)
    return old == new


@e2e_case.own_folders  # the samples were taken from folders of root's
class Frozen(e2e_case.ClusterTest):
    nodes = 0

    def wait_text(self, path, text):
        for node in self.farm.nodes:
            file = node.folder / path
            e2e_case.wait_until(lambda: file.exists() and file.read_text() == text,
                                f"{node.name} has {path}", self.deadline(30))

    def start_on(self, sample):
        old = self.farm.new_node()
        frozen_node.thaw(sample, old)
        old.use_key(frozen_node.write_key(self.farm.directory / "key"), [])
        old.start()
        old.wait_ready(self.deadline(30))
        said = frozen_node.answers(old)
        for question, answer in sample["answers"].items():
            self.assertTrue(is_within(renamed(answer), said[question]),
                            f"{question}: {said[question]}")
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
        new.command("undelete", "gone.txt")
        self.wait_text("loser.html", frozen_node.LOSER)
        self.wait_text("gone.txt", frozen_node.DELETED)
        for node in (old, new):
            self.assertNotRegex(node.log.read_text(), "ignored|corrupt|rebuil")


for _path in frozen_node.samples():
    setattr(Frozen, "test_release_" + _path.parent.name.replace(".", "_"),
            lambda self, path=_path: self.check(json.loads(path.read_text())))

if __name__ == "__main__":
    assert frozen_node.samples(), "tests/frozen has no node.json"
    e2e_case.main()
