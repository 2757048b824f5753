"""A mount inside the folder whose server hangs holds up neither the node nor any command."""
import contextlib
import os
import subprocess

import e2e_case
import needs


class HungMount(e2e_case.ClusterTest):
    nodes = 2

    def setUp(self):
        needs.own_mounts()
        needs.that(os.access("/dev/fuse", os.W_OK), "/dev/fuse")
        super().setUp()

    @contextlib.contextmanager
    def hung_mount(self, directory):
        """A FUSE mount whose server never answers. Closing the device ends the calls that wait."""
        device = os.open("/dev/fuse", os.O_RDWR)
        options = f"fd={device},rootmode=40000,user_id=0,group_id=0,allow_other"
        subprocess.run(
            ["mount", "-i", "-t", "fuse", "-o", options, "hung", directory],
            pass_fds=[device],
            check=True,
        )
        try:
            yield
        finally:
            os.close(device)
            subprocess.run(["umount", "--lazy", directory], check=True)

    def assert_uploads_replicate(self, name):
        for writer, reader in (self.farm.nodes, reversed(self.farm.nodes)):
            path = f"{name}-{writer.name}"
            (writer.folder / path).write_text(path)
            e2e_case.wait_until((reader.folder / path).exists, f"{path} arrives", self.deadline(30))

    def test_the_rest_of_the_folder_and_the_commands_work(self):
        first, second = self.farm.nodes
        (first.folder / "2026/s3/deep").mkdir(parents=True)
        (first.folder / "2026/s3/deep/photo").write_text("below the mount")
        (first.folder / ".synclineignore").write_text("/backups/\n")
        self.wait_equal()
        (second.folder / "backups").mkdir()
        link = self.farm.directory / "current"
        link.symlink_to(second.folder)
        with self.hung_mount(second.folder / "backups"), self.hung_mount(second.folder / "2026/s3"):
            e2e_case.wait_until(
                lambda: ["2026/s3"] == [problem["path"] for problem in second.status()["problems"]],
                "status names the mount that is not ignored",
                self.deadline(30),
            )
            (first.folder / "2026/s3/deep/new").write_text("cannot be applied")
            (first.folder / "2026/s3").chmod(0o751)
            self.assert_uploads_replicate("running")
            self.assertEqual(0, second.stop())
            second.start()
            second.wait_ready(self.deadline(30))
            self.assert_uploads_replicate("restarted")
            for command in (
                ["doctor"],
                ["verify"],
                ["folder", "resume"],
                ["wait", second.folder, "--timeout", "2s"],
                ["explain", link / "backups/monday/db.sql"],
                ["explain", second.folder / "2026/s3"],
                ["explain", f"{second.folder.name}/backups/monday/db.sql"],
            ):
                done = second.cli(*command, cwd=second.folder.parent, timeout=self.deadline(60))
                self.assertNotEqual(2, done.returncode, done.stderr)
                self.assertTrue(second.ready(), command)
            self.assert_uploads_replicate("afterwards")
        e2e_case.wait_until(
            (second.folder / "2026/s3/deep/new").exists,
            "the directory is synced again",
            self.deadline(60),
        )
        self.assertTrue((first.folder / "2026/s3/deep/photo").exists())


if __name__ == "__main__":
    e2e_case.main()
