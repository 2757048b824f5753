"""A moved directory is moved on the other servers too, however its parents change around it."""
import signal
import subprocess

import e2e_case
from farm import tree

PHOTOS = 150
# Shell commands that move a/ann/album, and where it ends up. a/bob exists, and is empty.
MOVES = {
    "old parent removed": ("mv a/ann/album a/bob/ && rmdir a/ann", "a/bob/album"),
    "into a new parent": ("mkdir cat && mv a/ann/album cat/ && rm -r a", "cat/album"),
    "old parent made again": ("mv a/ann/album a/bob/ && rmdir a/ann && mkdir a/ann", "a/bob/album"),
    "old parent becomes a link": (
        "mv a/ann/album a/bob/ && rmdir a/ann && ln -s bob a/ann",
        "a/bob/album",
    ),
    "old parent renamed before": (
        "mv a/ann a/old && mv a/old/album a/bob/ && rmdir a/old",
        "a/bob/album",
    ),
    "old parent renamed after": ("mv a/ann/album a/bob/ && mv a/ann a/old", "a/bob/album"),
    "new parent renamed before": (
        "mv a/bob a/cat && mv a/ann/album a/cat/ && rmdir a/ann",
        "a/cat/album",
    ),
    "new parent renamed after": (
        "mv a/ann/album a/bob/ && rmdir a/ann && mv a/bob cat",
        "cat/album",
    ),
    "through a temporary parent": (
        "mkdir tmp && mv a/ann/album tmp/ && rmdir a/ann && mv tmp cat",
        "cat/album",
    ),
    "into the parent's place": ("mv a/ann/album tmp && rmdir a/ann && mv tmp a/ann", "a/ann"),
}


class MovedDirectory(e2e_case.ClusterTest):
    nodes = 2
    many_files = True

    def test_the_peer_keeps_its_files(self):
        first, second = self.farm.nodes
        for name in MOVES:
            (first.folder / name / "a/ann/album").mkdir(parents=True)
            (first.folder / name / "a/bob").mkdir()
            for number in range(PHOTOS):
                (first.folder / name / f"a/ann/album/{number}.jpg").write_text(f"{name} {number}")
        self.wait_equal()
        for name, (command, target) in MOVES.items():
            with self.subTest(name):
                first.command("wait", first.folder / name)
                before = self.identities(second.folder / name / "a/ann/album")
                first.process.send_signal(signal.SIGSTOP)  # so that all events are read together
                try:
                    subprocess.run(["sh", "-ec", command], cwd=first.folder / name, check=True)
                finally:
                    first.process.send_signal(signal.SIGCONT)
                e2e_case.wait_until(
                    lambda: tree.snapshot(first.folder / name)
                    == tree.snapshot(second.folder / name),
                    "the move has arrived",
                    self.deadline(60),
                    interval=0.2,
                )
                after = self.identities(second.folder / name / target)
                self.assertEqual(PHOTOS, len(before & after), "the other photos were written again")
        self.wait_equal()

    def identities(self, directory):
        """The history keeps deleted files, so a new file cannot get the inode of one of them."""
        return {(path.name, path.stat().st_ino) for path in directory.iterdir()}


if __name__ == "__main__":
    e2e_case.main()
