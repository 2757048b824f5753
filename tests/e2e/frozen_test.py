"""This release starts on the disk that each release has left, and knows all that is on it."""
import json
import os
import shutil

import e2e_case
import frozen_node
import needs
from watching import configure

# These describe the present run, and not what is stored.
PASSING = {"addresses", "http", "linked"}


def renamed(answer):
    """Gives the words in an answer of an earlier release their current names."""
    text = json.dumps(answer).replace('"key": "brake', '"key": "mass_change')
    return json.loads(text.replace('"source": "farm"', '"source": "cluster"'))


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


def without_root(sample):
    """Returns the sample with an index that says nothing about the folder's own directory."""
    at = sample["index"].index(" " + b"r\1.".hex())
    return sample | {"index": sample["index"][:at] + sample["index"][at + 2 :]}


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

    def test_a_config_that_sets_the_agent_loads(self):
        node = self.thaw(sample_of("1.6"))
        configure(node, agent="127.0.0.1:7442")
        node.start()
        node.wait_ready(self.deadline(30))

    def thaw_below_a_site(self, owner):
        """Returns a node whose folder belongs to `owner`, and could be replaced by the site."""
        needs.root()
        node = self.thaw(without_root(sample_of("1.0")))
        site = node.folder.with_name("site")
        site.mkdir()
        shutil.chown(site, "www-data")
        node.folder = node.folder.rename(site / "uploads")
        shutil.chown(node.folder, owner)
        node.use_key(self.farm.directory / "key", [])
        node.start()
        node.wait_answering(self.deadline(30))
        return node

    def test_without_the_roots_attributes_the_site_cannot_choose_a_directory_of_roots(self):
        node = self.thaw_below_a_site("root")
        advice = "folder resume uploads --restored --owner root"
        e2e_case.wait_until(
            lambda: advice in node.status()["folders"][0]["reason"],
            "the folder stops",
            self.deadline(30),
        )
        self.assert_refused(node.cli("folder", "resume", "--restored", "--yes"), 1, "hacked site")
        node.command(*advice.split(), "--yes")
        self.assertNotEqual("stopped", node.status()["folders"][0]["state"])

    def test_without_the_roots_attributes_the_sites_own_directory_opens(self):
        self.thaw_below_a_site("www-data").wait_ready(self.deadline(30))

    def test_the_seal_of_1_1_stands_for_the_marker(self):
        """A copy has other inodes, so this gives a running node's marker the form of 1.1."""
        node = self.start_on(sample_of("1.1"))
        node.stop()
        marker = node.folder / ".syncline/folder"
        seal = marker.rename(marker.with_name("folder.seal"))  # has the inode in the index
        shutil.copy2(seal, marker)
        for name in ("page.html", "2026/photo.txt"):  # too many to know the folder by its files
            (node.folder / name).unlink()
        node.start()
        node.wait_answering(self.deadline(30))
        e2e_case.wait_until(
            lambda: node.status()["folders"][0]["files"] == 0, "the deletions", self.deadline(30)
        )
        self.assertFalse(os.path.lexists(seal))


for _path in frozen_node.samples():
    setattr(
        Frozen,
        "test_release_" + _path.parent.name.replace(".", "_"),
        lambda self, path=_path: self.check(json.loads(path.read_text())),
    )

if __name__ == "__main__":
    assert frozen_node.samples(), "tests/frozen has no node.json"
    e2e_case.main()
