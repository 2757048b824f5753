"""A missing root or marker stops the folder on that node, and deletes nothing anywhere."""
import itertools
import json
import os
import re
import shutil
import subprocess

import e2e_case
import needs
from farm import tree


class Refusal(e2e_case.ClusterTest):
    nodes = 2

    def setUp(self):
        super().setUp()
        for i in range(50):
            (self.farm.nodes[0].folder / f"picture-{i}").write_bytes(os.urandom(3000))
        self.wait_equal(30)
        self.expected = tree.contents(self.farm.nodes[0].folder)
        self.assertEqual(50, len(self.expected))

    def stopped(self, node):
        code, text = node.http("/v1/status")
        folder = json.loads(text)["folders"][0] if code == 200 else {"state": "starting"}
        return (
            folder["state"] == "stopped"
            and folder["reason"]
            and not node.ready()
            and node.http("/healthz")[0] == 503
        )

    def wait_stopped(self, node):
        e2e_case.wait_until(
            lambda: self.stopped(node),
            lambda: f"the folder is stopped: {node.status()['folders']}",
            self.deadline(30),
        )

    def nothing_is_deleted_and_sync_goes_on(self, cure):
        first, second = self.farm.nodes
        (second.folder / "later").write_text("written meanwhile")
        self.expected["later"] = tree.digest(b"written meanwhile")
        second.command("wait", "later", "--nodes", "1")
        self.assertEqual(self.expected, tree.contents(second.folder))
        cure()
        if not first.running():
            first.start()
        first.wait_ready(self.deadline(60))
        self.wait_equal(30)
        self.assertEqual(self.expected, tree.contents(second.folder))

    def test_unmounted_while_it_runs(self):
        first = self.farm.nodes[0]
        aside = first.folder.with_name("aside")
        os.rename(first.folder, aside)
        first.folder.mkdir()  # the empty mount point
        (first.folder / "mark").write_text("x")
        self.wait_stopped(first)
        self.assert_refused(first.cli("folder", "resume"), 1, "mount")
        e2e_case.cluster.give_to_site(first.folder)
        self.assert_refused(first.cli("folder", "resume"), 1, "does not recognize", "mount")
        self.assertEqual(["mark"], os.listdir(first.folder), "the mount point is left alone")

        def mount_again():
            first.kill9()
            shutil.rmtree(first.folder)
            os.rename(aside, first.folder)

        self.nothing_is_deleted_and_sync_goes_on(mount_again)

    def test_mounted_again_while_it_runs(self):
        """Another directory of the same name, as after a restore or a mount: it is synced, and
        watched, without a restart.
        """
        first, second = self.farm.nodes
        aside = first.folder.with_name("aside")
        os.rename(first.folder, aside)
        self.wait_stopped(first)
        copy = shutil.copytree(aside, first.folder.with_name("copy"))
        e2e_case.cluster.give_to_site(copy)
        os.utime(
            copy / ".syncline/folder", (9, 9)
        )  # else it depends on when the node has last stamped it
        copy.rename(first.folder)
        self.answer_who_is_right(first, "the cluster")
        first.wait_ready(self.deadline(60))
        (first.folder / "after").write_text("noticed")
        e2e_case.wait_until(
            (second.folder / "after").exists, "a file written after that arrives", self.deadline(30)
        )
        self.expected["after"] = tree.digest(b"noticed")
        self.wait_equal(30)
        self.assertEqual(self.expected, tree.contents(second.folder))

    def test_not_mounted_at_the_start(self):
        first = self.farm.nodes[0]
        first.stop()
        aside = first.folder.with_name("aside")
        os.rename(first.folder, aside)
        first.folder.mkdir()
        first.start()
        self.wait_stopped(first)

        def mount_again():
            first.kill9()
            first.folder.rmdir()
            os.rename(aside, first.folder)

        self.nothing_is_deleted_and_sync_goes_on(mount_again)

    @e2e_case.own_folders
    def test_a_disk_mounted_in_the_folder(self):
        """Nothing in it counts as here or as gone, neither while it is mounted nor afterwards."""
        needs.user_namespaces()
        first, second = self.farm.nodes
        (first.folder / "disk").mkdir()
        for i in range(5):
            (first.folder / "disk" / f"{i}").write_text("first")
        self.wait_equal(30)
        before = tree.contents(first.folder)
        second.stop()
        if os.geteuid() != 0:  # in the namespace, all files would seem to have been given to root
            config = second.home / "config.toml"
            config.write_text(re.sub(r"(?m)^owners = .*", 'owners = "off"', config.read_text()))
        covered = f"mount -t tmpfs tmpfs {second.folder}/disk && touch {second.folder}/disk/theirs"
        with open(second.log, "ab") as log:
            second.process = second.host.popen(
                [
                    *needs.NAMESPACES,
                    "sh",
                    "-c",
                    f"{covered} && exec {self.farm.binaries / 'syncline'} run --home {second.home}",
                ],
                stdout=log,
                stderr=log,
            )
        second.wait_ready(self.deadline(30))
        e2e_case.wait_until(
            lambda: ["disk"] == [problem["path"] for problem in second.status()["problems"]],
            lambda: f"status names it: {second.status()['problems']}",
            self.deadline(20),
        )
        (first.folder / "disk" / "1").write_text("second")
        (first.folder / "disk" / "2").unlink()
        (first.folder / "after").write_text("x")
        self.assertEqual(0, first.cli("wait", "after").returncode)
        (second.folder / "disk" / "3").unlink()  # below the mount, where the node does not see it
        (second.folder / "from second").write_text("x")
        self.assertEqual(0, second.cli("wait", "from second").returncode)
        self.assertEqual(
            before.keys() - {"disk/2"} | {"after", "from second"},
            tree.contents(first.folder).keys(),
        )

        unmount = [
            "nsenter",
            "--target",
            str(second.process.pid),
            "--user",
            "--mount",
            "--preserve-credentials",
            "umount",
            f"{second.folder}/disk",
        ]
        self.assertEqual(0, subprocess.run(unmount).returncode)
        self.wait_equal(40)
        self.assertEqual(
            before.keys() - {"disk/2"} | {"after", "from second"},
            tree.contents(second.folder).keys(),
        )
        self.assertEqual("second", (second.folder / "disk" / "1").read_text())
        self.assertEqual([], second.status()["problems"])

    def test_resume_accepts_a_restored_folder_without_a_marker(self):
        first = self.farm.nodes[0]
        first.stop()
        shutil.rmtree(first.folder / tree.OWN_DIRECTORY)
        (first.folder / "picture-7").unlink()
        os.utime(first.folder / "picture-8", (9, 9))
        first.start()
        self.wait_stopped(first)
        self.assert_refused(first.cli("folder", "resume"), 1, "--restored", "--accept-changes")
        self.nothing_is_deleted_and_sync_goes_on(
            lambda: self.answer_who_is_right(first, "the cluster")
        )

    def test_everything_removed_with_the_marker(self):
        first = self.farm.nodes[0]
        kept = first.folder.with_name("kept")
        e2e_case.cluster.give_to_site(shutil.copytree(first.folder, kept))
        # Like `rm -rf FOLDER/* FOLDER/.*`, with the marker going before the pictures.
        for entry in os.scandir(first.folder):
            if entry.name == tree.OWN_DIRECTORY:
                shutil.rmtree(entry.path)
        for entry in os.scandir(first.folder):
            os.unlink(entry.path)
        self.wait_stopped(first)

        def put_back():
            first.kill9()
            shutil.rmtree(first.folder)
            os.rename(kept, first.folder)

        self.nothing_is_deleted_and_sync_goes_on(put_back)

    def test_directories_that_go_with_the_marker_go_everywhere(self):
        first, second = self.farm.nodes
        for page in range(1000):
            (first.folder / f"cache/{page}").mkdir(parents=True)
            (first.folder / f"cache/{page}/index.html").symlink_to(
                "page"
            )  # files would be a mass deletion
        self.wait_equal(30)
        for name in (tree.OWN_DIRECTORY, *(f"cache/{page}" for page in range(1000))):
            shutil.rmtree(first.folder / name)
        self.wait_equal(30)
        self.assertEqual([], os.listdir(second.folder / "cache"))

    def test_writes_arrive_while_deletions_wait_for_the_marker(self):
        first, second = self.farm.nodes
        rounds = itertools.count()

        def read_while_a_job_deletes(name):
            scrap = first.folder / f"scrap-{next(rounds)}"
            scrap.write_text("x")
            first.command("wait", scrap.name, "--nodes", "1")
            scrap.unlink()
            return (first.folder / name).exists() and (first.folder / name).read_bytes()

        shutil.rmtree(first.folder / tree.OWN_DIRECTORY)
        for name in ("picture-0", "picture-1"):
            (first.folder / name).unlink()
        (second.folder / "picture-1").chmod(0o600)
        (second.folder / "picture-0").write_text("new")
        e2e_case.wait_until(
            lambda: read_while_a_job_deletes("picture-0") == b"new",
            "the write arrives",
            self.deadline(20),
        )
        self.assertFalse((first.folder / "picture-1").exists(), "a chmod brings no file back")
        self.wait_equal(20)
        self.expected["picture-0"] = tree.digest(b"new")
        del self.expected["picture-1"]
        self.assertEqual(self.expected, tree.contents(second.folder))


if __name__ == "__main__":
    e2e_case.main()
