"""A disk that loses data, rots or turns read-only spoils no other server, and `status` names it."""
import contextlib
import mmap
import os
import subprocess
import sys

import e2e_case
import needs
from farm import disk, tree

MIB = 1 << 20
INSIDE = "SYNCLINE_FAILING_DISK_INSIDE"


class FailingDisk(e2e_case.ClusterTest):
    """web2 has a thin disk: an image on a small tmpfs, which the test can fill up."""

    nodes = 1

    def setUp(self):
        needs.machines()
        needs.program("fstrim")
        super().setUp()
        self.healthy, self.node = self.farm.nodes[0], self.farm.new_node()
        self.pool = self.farm.directory / "pool"
        self.pool.mkdir()
        disk.run("mount", "-t", "tmpfs", "-o", "size=100M", "none", self.pool)
        self.addCleanup(disk.run, "umount", "--lazy", self.pool)
        self.node.folder.rmdir()
        self.disk = disk.LoopDisk(self.pool / "image", 64 * MIB, self.node.folder)
        self.addCleanup(self.release_disk)
        e2e_case.cluster.give_to_site(self.node.folder)
        (self.healthy.folder / "first.jpg").write_bytes(b"intact bytes" * 1000)
        self.node.join(self.healthy.invite())
        self.node.start()
        self.farm.wait_linked(self.deadline(30))
        self.wait_equal()

    def release_disk(self):
        if self.node.running():
            self.node.kill9()
        with contextlib.suppress(OSError):
            self.disk.unmount()

    def until(self, condition, what):
        e2e_case.wait_until(
            condition, lambda: f"{what}: {self.node.cli('status').stdout}", self.deadline(40)
        )

    def kinds(self):
        return {problem["kind"] for problem in self.node.status()["problems"]}

    def fill(self, path):
        with open(path, "wb", buffering=0) as file, contextlib.suppress(OSError):
            while True:
                file.write(bytes(MIB // 16))

    def lose_writes(self):
        """Returns what the folder should hold. Only blocks that are free now will fail."""
        with open(self.disk.image, "r+b") as image:
            os.posix_fallocate(image.fileno(), 0, 64 * MIB)
        disk.run("sync", "-f", self.node.folder)
        disk.run("fstrim", self.node.folder)
        self.fill(self.pool / "others")
        for number in range(8):
            (self.healthy.folder / f"{number}.jpg").write_bytes(self.random.randbytes(600_000))
        self.until(lambda: "failed to store data" in self.node.cli("status").stdout, "web2 stops")
        (self.pool / "others").unlink()
        return tree.contents(self.healthy.folder)

    def mount_again(self):
        def unmounted():
            with contextlib.suppress(OSError):
                self.disk.unmount()
                return True

        self.until(unmounted, "Syncline lets go of the disk")
        self.farm.nodes[0].host.run(["/usr/sbin/e2fsck", "-fy", self.disk.image], 60)
        with contextlib.suppress(OSError):  # e2fsck makes it, and web1 has none
            disk.run("/usr/sbin/debugfs", "-w", "-R", "rmdir lost+found", self.disk.image)
        self.disk.mount()

    def test_lost_writes_stop_the_folder_until_it_is_mounted_again(self):
        expected = self.lose_writes()
        self.node.stop()
        self.node.start()
        self.until(
            lambda: "failed to store data" in self.node.cli("status").stdout,
            "a restart does not help",
        )
        for answer in ([], ["--restored"], ["--accept-changes"]):
            self.assert_refused(self.node.cli("folder", "resume", *answer), 1, "mount it again")
        self.assertFalse(self.node.ready())
        self.mount_again()
        self.node.wait_ready(self.deadline(60))
        self.wait_equal()
        for node in self.farm.nodes:
            self.assert_contents(expected, node)

    def test_a_full_disk_recovers_by_itself(self):
        filler = self.node.store() / "filler"
        self.fill(filler)
        (self.healthy.folder / "large.jpg").write_bytes(self.random.randbytes(4 * MIB))
        self.until(
            lambda: not self.node.ready() and self.kinds() == {"disk_full"}, "the disk is full"
        )
        filler.unlink()
        self.wait_equal()
        self.node.wait_ready(self.deadline(30))

    def test_a_read_only_disk_is_named_and_recovers_by_itself(self):
        def remounted():
            with contextlib.suppress(OSError):
                disk.run("mount", "-o", "remount,ro", self.node.folder)
                return True

        self.until(remounted, "no file is open for writing")
        (self.healthy.folder / "first.jpg").unlink()
        (self.healthy.folder / "second.jpg").write_text("x")
        self.until(
            lambda: not self.node.ready() and self.kinds() == {"read_only_disk"},
            "the disk is named",
        )
        self.assertNotIn("chown", self.node.cli("status").stdout)
        disk.run("mount", "-o", "remount,rw", self.node.folder)
        self.wait_equal()
        self.node.wait_ready(self.deadline(30))

    def test_a_damaged_file_is_a_problem_until_it_is_repaired(self):
        self.assertEqual(0, self.node.stop())
        self.disk.unmount()
        with open(self.disk.image, "r+b") as file, mmap.mmap(file.fileno(), 0) as image:
            start = image.find(b"intact bytes")
            image[start : start + 6] = b"rotten"
        self.disk.mount()
        self.node.start()
        self.node.wait_ready(self.deadline(30))
        self.assertEqual(1, self.node.cli("verify").returncode)
        self.node.stop()
        self.node.start()
        self.farm.wait_linked(self.deadline(30))
        self.assertEqual({"damaged_file"}, self.kinds())
        self.assertRegex(self.node.cli("doctor").stdout, r"(?m)^bad.*first\.jpg")
        damaged = (self.node.folder / "first.jpg").read_bytes()
        self.assertRegex(
            self.node.cli("verify", "--repair").stdout, "^1 damaged file will be copied"
        )
        self.assertEqual(
            [damaged],
            [path.read_bytes() for path in self.node.store().glob("damaged-*/files/first.jpg")],
        )
        self.wait_equal(also=lambda: not self.kinds())


if __name__ == "__main__":
    # A mount namespace that another test creates would copy this test's mount, and so keep the
    # filesystem and its page cache alive after the unmount.
    if (
        INSIDE not in os.environ
        and subprocess.run(["unshare", "--mount", "true"], capture_output=True).returncode == 0
    ):
        os.environ[INSIDE] = "1"
        os.execvp("unshare", ["unshare", "--mount", sys.executable, "-B", *sys.argv])
    e2e_case.main()
