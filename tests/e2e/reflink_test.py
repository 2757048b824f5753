"""On XFS and Btrfs, a server that receives an edit of a large file writes only what has changed."""
import contextlib
import os
import pathlib
import shutil
import subprocess
import sys

import e2e_case
import needs
from farm import disk

MIB = 1 << 20
SIZE = 24 * MIB
INSIDE = "SYNCLINE_REFLINK_INSIDE"


class Checks:
    """web2 has a disk of its own, whose written sectors can be counted."""

    nodes = 1

    def setUp(self):
        needs.machines()
        needs.program(f"mkfs.{self.file_system}")
        super().setUp()
        self.writer, self.node = self.farm.nodes[0], self.farm.new_node()
        image = self.farm.directory / "image"
        disk.run("truncate", "--size=1G", image)
        disk.run(f"mkfs.{self.file_system}", "-q", image)
        disk.run("mount", "-o", "loop", image, self.node.folder)
        self.addCleanup(disk.run, "umount", "--lazy", self.node.folder)
        e2e_case.cluster.give_to_site(self.node.folder)
        self.node.join(self.writer.invite())
        self.node.start()
        self.farm.wait_linked(self.deadline(30))
        self.versions = []
        self.upload(self.random.randbytes(SIZE))

    def written_bytes(self):
        disk.run("sync", "-f", self.node.folder)
        device = subprocess.check_output(["findmnt", "-no", "SOURCE", self.node.folder], text=True)
        counters = pathlib.Path("/sys/class/block", os.path.basename(device.strip()), "stat")
        return int(counters.read_text().split()[6]) * 512

    def upload(self, data):
        """Returns how many bytes web2 has written to its disk for this version."""
        before = self.written_bytes()
        (self.writer.folder / "video").write_bytes(data)
        self.writer.command(
            "wait", "video", "--durable", "--strict", "--timeout", int(self.deadline(60))
        )
        self.assertTrue((self.node.folder / "video").read_bytes() == data)
        self.versions.append(data)
        return self.written_bytes() - before

    def replace(self, offset, data):
        old = self.versions[-1]
        return self.upload(old[:offset] + data + old[offset + len(data) :])

    def test_edits_write_little_and_leave_the_older_versions_intact(self):
        free = shutil.disk_usage(self.node.folder).free
        edits = {
            "an append": lambda: self.replace(SIZE, self.random.randbytes(5000)),
            "an edit across two blocks": lambda: self.replace(MIB - 3, b"edited"),
            "a range of zeros": lambda: self.replace(5 * MIB + 100, bytes(MIB)),
            "a truncation": lambda: self.upload(self.versions[-1][: SIZE - MIB - 7]),
        }
        for name, edit in edits.items():
            self.assertLess(edit(), SIZE // 4, name)
        self.assertLess(free - shutil.disk_usage(self.node.folder).free, SIZE)
        self.upload(b"!" + self.versions[-1])  # no block stays in its place

        # The quota counts whole sizes, because a version needs that much once the others are gone.
        usage = shutil.disk_usage(self.node.folder)
        quota = (usage.used + usage.free) // 10
        self.assertGreater(sum(map(len, self.versions[:-1])), quota)
        e2e_case.wait_until(
            lambda: quota - SIZE - MIB < self.history_bytes() <= quota,
            "the history is trimmed to its quota",
            self.deadline(30),
        )
        for path in self.history_files():
            self.assertTrue(path.read_bytes() in self.versions[:-1])

    def test_a_small_rest_of_a_file_shares_no_blocks(self):
        """On Btrfs they would keep the whole extent allocated, unknown to the history's quota."""
        self.assertGreaterEqual(self.upload(self.versions[-1][: SIZE // 4]), SIZE // 4)

    def history_files(self):
        return list((self.node.store() / "history").glob("*/*"))

    def history_bytes(self):
        """Returns what `status` says, or 0 while that differs from the sizes of the files."""
        said = self.node.status()["folders"][0]["history"]["bytes"]
        with contextlib.suppress(FileNotFoundError):
            if abs(said - sum(path.stat().st_size for path in self.history_files())) < MIB:
                return said
        return 0


class Xfs(Checks, e2e_case.ClusterTest):
    file_system = "xfs"


class Btrfs(Checks, e2e_case.ClusterTest):
    file_system = "btrfs"


if __name__ == "__main__":
    # The mounts must end with this process, even if it is killed.
    if (
        INSIDE not in os.environ
        and subprocess.run(["unshare", "--mount", "true"], capture_output=True).returncode == 0
    ):
        os.environ[INSIDE] = "1"
        os.execvp("unshare", ["unshare", "--mount", sys.executable, "-B", *sys.argv])
    e2e_case.main()
