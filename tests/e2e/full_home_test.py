"""A node stays up, and starts, while another program keeps the disk of its state directory full."""
import contextlib
import itertools
import os

import e2e_case
import needs
from farm import disk


class Checks:
    """web2 has its state directory and its folder on one small disk."""

    nodes = 1

    def setUp(self):
        needs.own_mounts()
        super().setUp()
        self.writer, self.node = self.farm.nodes[0], self.farm.new_node()
        self.top = self.farm.directory / "disk"
        self.top.mkdir()
        self.mount()
        self.addCleanup(disk.run, "umount", "--lazy", self.top)
        self.node.home, self.node.folder = self.top / "home", self.top / "uploads"
        self.node.folder.mkdir()
        e2e_case.cluster.give_to_site(self.node.folder)
        self.node.join(self.writer.invite())
        self.node.start()
        self.farm.wait_linked(self.deadline(30))
        self.until((self.node.home / "index/reserve-3").exists, "it has a reserve")
        self.numbers = itertools.count()

    def mount(self):
        needs.machines()
        needs.program(f"mkfs.{self.file_system}")
        image = self.farm.directory / "image"
        disk.run("truncate", "--size=320M", image)
        disk.run(f"mkfs.{self.file_system}", "-q", image)
        disk.run("mount", "-o", "loop", image, self.top)

    def until(self, condition, what):
        e2e_case.wait_until(
            condition, lambda: f"{what}: {self.node.cli('status').stdout}", self.deadline(40)
        )

    def fill(self):
        """Also writes all pages back, so that the next change of one needs a new block on Btrfs."""
        for size in (1 << 20, 4096):
            with contextlib.suppress(OSError), open(self.top / "log", "ab", buffering=0) as log:
                while log.write(bytes(size)):
                    pass
            disk.run("sync", "-f", self.top)

    def tells_of_the_full_disk(self):
        self.fill()
        (self.writer.folder / f"{next(self.numbers)}.jpg").write_bytes(os.urandom(10_000))
        self.assertTrue(self.node.running(), f"exit status {self.node.process.returncode}")
        text = self.node.cli("status").stdout
        return "disk is full" in text or "no space left" in text

    def test_it_stays_up_restarts_and_catches_up_when_there_is_space(self):
        for _ in range(3):
            self.until(self.tells_of_the_full_disk, "it says that the disk is full")
        for end in (self.node.stop, self.node.kill9):
            end()
            self.fill()
            self.node.start()
            self.until(self.tells_of_the_full_disk, "it has started")
        for path in self.top.glob("log*"):
            path.unlink()
        self.wait_equal()
        self.node.wait_ready(self.deadline(60))


class Btrfs(Checks, e2e_case.ClusterTest):
    file_system = "btrfs"


class Xfs(Checks, e2e_case.ClusterTest):
    file_system = "xfs"


class WithoutInodes(Checks, e2e_case.ClusterTest):
    def mount(self):
        disk.run("mount", "-t", "tmpfs", "-o", "size=64m,nr_inodes=1000,mode=755", "none", self.top)

    def fill(self):
        with contextlib.suppress(OSError):
            while True:
                (self.top / f"log-{next(self.numbers)}").touch()


if __name__ == "__main__":
    e2e_case.main()
