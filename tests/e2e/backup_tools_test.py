"""A restore by any common tool takes no other server back, whatever jobs ran since the backup."""
import os
import subprocess
import time

import e2e_case
import needs
from farm import tree

FILES = int(os.environ.get("SYNCLINE_E2E_FILES", "600"))
# Shell commands that back up the current directory to $B, and restore it.
TOOLS = {
    "rsync": ("rsync -a ./ $B", "rsync -a --delete $B/ ."),
    "tar": ("tar -cf $B .", "rm -r 2026 && tar -xf $B"),
    "cp": ("cp -a . $B", "rm -r 2026 && cp -a $B/. ."),
    "restic": (
        "restic -r $B init && restic -r $B backup .",
        "rm -r 2026 && restic -r $B restore latest --target .",
    ),
    "borg": (
        "borg init -e none $B && borg create $B::night .",
        "rm -r 2026 && borg extract $B::night",
    ),
    "rclone": ("rclone sync . $B", "rclone sync $B ."),
}
JOBS = (
    "find . -mindepth 1 -empty -delete; chown -R --reference=. .; chmod -R u=rwX,g=rwX,o=rX .; "
    "git init -q --bare $B.git && git --git-dir=$B.git --work-tree=. clean -qfdx -e '/20*'"
)


class BackupTools(e2e_case.ClusterTest):
    nodes = 2
    many_files = True

    def shell(self, tool, command):
        folder = self.farm.nodes[1].folder
        done = subprocess.run(
            ["sh", "-ec", command],
            cwd=folder,
            capture_output=True,
            text=True,
            env={
                "PATH": os.environ["PATH"],
                "HOME": folder.parent,
                "B": folder.with_name(tool),
                "RESTIC_PASSWORD": "test",
            },
        )
        self.assertEqual(0, done.returncode, f"{command}: {done.stderr}")

    def fill(self):
        folder = self.farm.nodes[0].folder
        for name in (
            *(f"2019/{n}.jpg" for n in range(FILES)),
            "2026/prices.txt",
            "2026/withdrawn.pdf",
        ):
            (folder / name).parent.mkdir(exist_ok=True)
            (folder / name).write_text(name)
            os.utime(folder / name, (time.time() - 86400,) * 2)
        self.wait_equal()

    def test_with_the_node_stopped(self):
        first, second = self.farm.nodes
        self.fill()
        for tool, (back_up, _) in TOOLS.items():
            needs.program(tool)
            second.stop()  # tar and rclone fail if the marker moves on while they read it
            self.shell(tool, back_up)
            second.start()
            second.wait_ready(self.deadline(30))
        for number in range(20):
            (first.folder / f"2026/{number}.jpg").write_text(f"upload {number}")
        (first.folder / "2026/prices.txt").write_text("newer")
        (first.folder / "2026/withdrawn.pdf").unlink()
        self.wait_equal()
        self.shell("jobs", JOBS)
        e2e_case.wait_until(
            (second.folder / ".syncline/folder").exists, "the marker is back", self.deadline(60)
        )
        self.wait_equal()
        self.assertNotIn("has stopped", second.log.read_text())
        expected = tree.contents(first.folder)
        for tool, (_, restore) in TOOLS.items():
            second.stop()
            self.shell(tool, restore)
            self.assertTrue((second.folder / "2026/withdrawn.pdf").exists())
            second.start()
            self.answer_who_is_right(second, "the cluster")
            second.wait_ready(self.deadline(60))
            self.wait_equal()
            self.assert_contents(expected, first)
            self.say(f"{tool}: none of {len(expected)} files is lost or reverted")

    def cut_times(self):
        """Runs a backup that cuts all mtimes to whole seconds."""
        self.shell("cpio", "find . | cpio -oa > $B")

    def restart(self, node):
        """A start gives the marker a time with a fraction, which it keeps until the next change."""
        node.stop()
        node.start()
        node.wait_ready(self.deadline(30))
        mtime = (node.folder / ".syncline/folder").stat().st_mtime
        self.assertNotEqual(int(mtime), mtime)
        e2e_case.wait_until(
            lambda: time.time() > mtime + 0.1, "that time has passed", self.deadline(30)
        )

    def test_a_backup_that_resets_times_is_no_restore(self):
        needs.program("cpio")
        second = self.farm.nodes[1]
        marker = second.folder / ".syncline/folder"
        self.fill()
        self.restart(second)
        second.kill9()
        self.cut_times()
        second.start()
        second.wait_ready(self.deadline(30))
        self.wait_equal()
        self.restart(second)
        self.cut_times()
        cut_ns = marker.stat().st_mtime_ns
        e2e_case.wait_until(
            lambda: marker.stat().st_mtime_ns > cut_ns, "the marker is repaired", self.deadline(30)
        )
        self.wait_equal()
        self.assertNotIn("older marker", second.log.read_text())
        self.assertNotIn("has stopped", second.log.read_text())

        e2e_case.wait_until(
            lambda: time.time() > cut_ns / 1e9 + 2, "the backup is no longer new", self.deadline(30)
        )
        (second.folder / "2026/prices.txt").write_text("newer")
        self.wait_equal(also=lambda: marker.stat().st_mtime > cut_ns / 1e9 + 1)
        self.shell("cpio", "cpio -idmu < $B")
        e2e_case.wait_until(
            lambda: "an older marker" in second.cli("status").stdout,
            "the restore is reported",
            self.deadline(40),
        )


if __name__ == "__main__":
    e2e_case.main()
