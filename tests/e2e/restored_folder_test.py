"""A restored folder or home, or a server that joins with an old copy, undoes no newer change."""
import os
import shutil
import signal
import subprocess
import time
from unittest import mock

import e2e_case


class RestoredFolder(e2e_case.ClusterTest):
    nodes = 2

    def work_on(self, node, files):
        """Fewer than half of the paths change, or the mass-deletion limit would stop the folder."""
        for i in range(files // 3):
            (node.folder / f"a{i}").unlink()
            (node.folder / f"new{i}").write_text(f"upload {i}")
        (node.folder / "prices").write_text(f"{self.random.random()}")

    def assert_as_of_now(self, expected):
        self.farm.wait_linked(self.deadline(30))
        self.wait_equal()
        for node in self.farm.nodes:
            self.assert_contents(expected, node)

    def assert_no_conflicts(self):
        """Old bytes that a server knows are none."""
        e2e_case.wait_until(
            lambda: not any(node.conflicts() for node in self.farm.nodes),
            lambda: f"no conflicts: {self.farm.nodes[0].conflicts()}",
            self.deadline(20),
        )

    def test_from_a_backup(self):
        first, second = self.farm.nodes
        for i in range(60):
            (first.folder / f"a{i}").write_text(f"file {i}")
        (first.folder / "prices").write_text("of yesterday")
        self.wait_equal()
        backup = second.folder.with_name("backup")
        for tool in (["cp", "-a"], ["rsync", "-a", "--delete", "--checksum"]):
            subprocess.run([*tool, f"{second.folder}/.", f"{backup}/"], check=True)
            self.work_on(first, 60)
            self.wait_equal()
            expected = e2e_case.tree.contents(first.folder)
            second.stop()
            if tool[0] == "cp":
                shutil.rmtree(second.folder)
            subprocess.run([*tool, f"{backup}/.", f"{second.folder}/"], check=True)
            second.start()
            self.answer_who_is_right(second, "the cluster")
            self.assert_as_of_now(expected)
            self.assert_no_conflicts()
            self.say(f"{tool[0]}: nothing of the backup passed for news")
            for i in range(20):
                (first.folder / f"a{i}").write_text(f"file {i} again")
                (first.folder / f"new{i}").unlink()
            self.wait_equal()

    def test_by_rsync_after_a_single_upload(self):
        """rsync skips a file with the size and the second of its backup, such as the marker."""
        first, second = self.farm.nodes
        marker = next(path for path in (second.folder / ".syncline").iterdir() if path.is_file())
        (first.folder / "old").write_text("x")
        self.wait_equal()
        e2e_case.wait_until(
            lambda: 2 < abs(time.time() - marker.stat().st_mtime)
            and marker.stat().st_mtime < time.time(),
            "a quiet time",
            self.deadline(30),
        )
        backup = second.folder.with_name("backup")
        subprocess.run(["rsync", "-a", f"{second.folder}/", backup], check=True)
        uploaded = int(time.time())
        (first.folder / "new").write_text("x")
        e2e_case.wait_until(
            lambda: marker.stat().st_mtime >= uploaded,
            "the marker has that time",
            self.deadline(10),
        )
        self.wait_equal()
        second.stop()
        self.restore_by_rsync(backup)

    def restore_by_rsync(self, backup):
        first, second = self.farm.nodes
        expected = e2e_case.tree.contents(first.folder)
        subprocess.run(["rsync", "-a", "--delete", f"{backup}/", second.folder], check=True)
        second.start()
        self.answer_who_is_right(second, "the cluster")
        self.assert_as_of_now(expected)

    def back_up_around_an_upload(self, name):
        """The backup reaches the marker last. It has a marker that is newer than its files."""
        first, second = self.farm.nodes
        for i in range(5):
            (first.folder / f"old{i}").write_text(name)
        self.wait_equal()
        backup = second.folder.with_name(name)
        shutil.copytree(second.folder, backup, ignore=shutil.ignore_patterns(".syncline"))
        (first.folder / name).write_text("x")
        self.wait_equal()
        subprocess.run(["cp", "-a", second.folder / ".syncline", backup], check=True)
        return backup

    def test_by_rsync_from_a_slow_backup(self):
        backup = self.back_up_around_an_upload("backup")
        self.farm.nodes[1].stop()
        self.restore_by_rsync(backup)

    def test_the_marker_leaves_the_second_of_the_last_change(self):
        """Or rsync would skip the marker of a backup from earlier in that second, after a kill."""
        first, second = self.farm.nodes
        marker = second.folder / ".syncline" / "folder"
        e2e_case.wait_until(
            lambda: marker.stat().st_mtime < time.time() and time.time() % 1 < 0.3,
            "a second begins",
            self.deadline(30),
        )
        uploaded = int(time.time())
        (first.folder / "new").write_text("x")
        e2e_case.wait_until(
            lambda: marker.stat().st_mtime >= uploaded + 1, "the marker moves on", self.deadline(10)
        )

    def test_from_snapshots_after_a_kill(self):
        """The marker keeps its inode, as on a disk that goes back to a snapshot."""
        first, second = self.farm.nodes
        for i in range(60):
            (first.folder / f"a{i}").write_text(f"file {i}")
        self.wait_equal()
        for turn, part in enumerate((second.folder, second.home)):
            snapshot = part.with_name(f"{part.name}-snapshot")
            copy = ["rsync", "-a", "--inplace", "--delete", "--checksum"]
            second.process.send_signal(signal.SIGSTOP)
            subprocess.run(["cp", "-a", "--sparse=always", part, snapshot], check=True)
            second.process.send_signal(signal.SIGCONT)
            for i in range(5):
                (first.folder / f"a{i + 5 * turn}").rename(first.folder / f"{part.name}{i}")
                (first.folder / "a50").write_text(f"{part.name} {i}")
                self.wait_equal()
            second.kill9()
            subprocess.run([*copy, f"{snapshot}/", f"{part}/"], check=True)
            (second.folder / f"new-{part.name}").write_text("while it was down")
            expected = e2e_case.tree.contents(first.folder)
            expected[f"new-{part.name}"] = e2e_case.tree.digest(b"while it was down")
            second.start()
            if part == second.folder:
                self.answer_who_is_right(second, "the cluster")
            self.assert_as_of_now(expected)
            self.assert_no_conflicts()
        self.assertIn("is newer than the index", second.log.read_text())

        pod = self.farm.new_node()
        for name in ("a0", "a50"):  # the first is deleted, the second edited
            (pod.folder / name).write_text(f"file {name[1:]}")
        pod.variables = {"SYNCLINE_EPHEMERAL": "true"}
        with mock.patch.dict(os.environ, pod.variables):
            pod.join(first.invite())
        pod.start()
        self.assert_as_of_now(expected)
        self.assert_no_conflicts()

    def fill_and_copy(self):
        """Returns a copy of each server's folder, and the contents. The site has since changed."""
        first = self.farm.nodes[0]
        for name in ("prices", *(f"a{i}" for i in range(30))):
            (first.folder / name).write_text(name)
        self.wait_equal()
        copies = [node.folder.with_name("copy") for node in self.farm.nodes]
        for node, copy in zip(self.farm.nodes, copies):
            subprocess.run(["cp", "-a", node.folder, copy], check=True)
        self.work_on(first, 30)
        self.wait_equal()
        return copies

    def test_a_push_from_staging_counts_if_the_folder_is_right(self):
        second = self.farm.nodes[1]
        staging = self.fill_and_copy()[1]
        (staging / "a20").write_text("edited on staging")
        (staging / "a21").unlink()
        second.stop()
        subprocess.run(["rsync", "-a", "--delete", f"{staging}/", second.folder], check=True)
        second.start()
        self.answer_who_is_right(second, "this folder")
        self.assert_as_of_now(e2e_case.tree.contents(staging))
        self.assert_no_conflicts()

    def test_all_servers_can_go_back_to_their_backups(self):
        copies = self.fill_and_copy()
        for node, copy in zip(self.farm.nodes, copies):
            node.stop()
            subprocess.run(["rsync", "-a", "--delete", f"{copy}/", node.folder], check=True)
        for node in self.farm.nodes:
            node.start()
        for node in self.farm.nodes:
            self.answer_who_is_right(node, "this folder")
        self.assert_as_of_now(e2e_case.tree.contents(copies[0]))

    def test_a_backup_without_a_marker_deletes_nothing_and_asks_nobody(self):
        """It looks just like `git clean`."""
        first, second = self.farm.nodes
        self.fill_and_copy()
        expected = e2e_case.tree.contents(first.folder)
        second.stop()
        subprocess.run("rm -r .syncline new1 new2", shell=True, cwd=second.folder, check=True)
        second.start()
        self.assert_as_of_now(expected)

    def test_joins_with_an_older_copy(self):
        first = self.farm.nodes[0]
        for i in range(900):
            (first.folder / f"a{i}").write_text(f"file {i}")
        self.wait_equal()
        copy = first.folder.with_name("copy")
        shutil.copytree(first.folder, copy, ignore=shutil.ignore_patterns(".syncline"))
        self.work_on(first, 900)
        self.wait_equal()
        expected = e2e_case.tree.contents(first.folder)
        third = self.farm.new_node()
        shutil.copytree(copy, third.folder, dirs_exist_ok=True)
        third.join(first.invite())
        third.start()
        self.assert_as_of_now(expected)


if __name__ == "__main__":
    e2e_case.main()
