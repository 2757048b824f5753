"""What cron jobs and administrators do to a folder every day takes no server out."""
import os
import re
import shutil
import signal
import subprocess
import time

import e2e_case
from farm import tree


def regenerate(path):
    """Returns False if the directory has been removed in the meantime."""
    try:
        path.parent.mkdir(exist_ok=True)
        return path.write_text("regenerated") > 0
    except FileNotFoundError:
        return False


class Routine(e2e_case.ClusterTest):
    nodes = 2
    many_files = True

    def until(self, condition, what):
        e2e_case.wait_until(
            condition,
            lambda: f"{what}: {self.farm.nodes[0].cli('status').stdout}",
            self.deadline(40),
        )

    def fill(self, directory, count, prefix=""):
        directory.mkdir(exist_ok=True)
        for number in range(count):
            (directory / f"{prefix}{number}").write_text(f"{directory.name} {number}")

    def assert_nobody_has_stopped(self):
        for node in self.farm.nodes:
            node.wait_ready(self.deadline(30))
            self.assertNotIn("has stopped", node.log.read_text())


class Caches(Routine):
    def test_a_flush_that_overflows_the_watchers_queue(self):
        first, second = self.farm.nodes
        with open("/proc/sys/fs/inotify/max_queued_events") as limit:
            events = min(int(limit.read()), 20_000)
        self.fill(first.folder / "cache", 500)
        self.fill(first.folder / "photos", 20)
        self.wait_equal()
        first.process.send_signal(signal.SIGSTOP)
        for number in range(events):
            os.utime(first.folder / f"photos/{number % 2}")
        shutil.rmtree(first.folder / "cache")
        first.process.send_signal(signal.SIGCONT)
        self.until(lambda: not (second.folder / "cache").exists(), "the flush replicates")
        self.assert_nobody_has_stopped()

    def test_a_flush_does_not_delete_what_another_server_writes_afterwards(self):
        first, second = self.farm.nodes
        self.fill(first.folder / "css", 2000)
        self.wait_equal()
        (first.folder / "css").rename(self.farm.directory / "trash")
        # The deletions are published in reverse order, so that of css/0 is still far off.
        e2e_case.wait_until(
            lambda: not (second.folder / "css/999").exists(),
            "the flush has begun",
            self.deadline(30),
            interval=0.001,
        )
        self.until(lambda: regenerate(second.folder / "css/0"), "the site writes the file")
        self.wait_equal()
        self.assertEqual(["0"], os.listdir(first.folder / "css"))


class Moves(Routine):
    def test_a_directory_that_is_moved_into_a_new_one_is_renamed_elsewhere(self):
        first, second = self.farm.nodes
        self.fill(first.folder / "photos", 200)
        self.wait_equal()
        # The descriptor keeps the inode number from being used again.
        before = os.open(second.folder / "photos", os.O_PATH)
        self.addCleanup(os.close, before)
        first.process.send_signal(signal.SIGSTOP)
        (first.folder / "archive/2026").mkdir(parents=True)
        (first.folder / "photos").rename(first.folder / "archive/2026/photos")
        first.process.send_signal(signal.SIGCONT)
        self.wait_equal()
        self.assertEqual(
            os.fstat(before).st_ino, (second.folder / "archive/2026/photos").stat().st_ino
        )


class Sessions(Routine):
    def setUp(self):
        super().setUp()
        self.sessions = [node.folder.with_name("sessions") for node in self.farm.nodes]
        for node, folder in zip(self.farm.nodes, self.sessions):
            folder.mkdir(0o700)
            e2e_case.cluster.give_to_site(folder)
            node.command("folder", "add", folder)
        self.farm.nodes[0].command("config", "set", "disposable", "true", "--folder", "sessions")
        self.until(
            lambda: all(
                folder["disposable"]
                for node in self.farm.nodes
                for folder in node.status()["folders"]
                if folder["name"] == "sessions"
            ),
            "the setting",
        )
        self.fill(self.sessions[0], 150, "sess_")
        self.wait_for_sessions(150)

    def wait_for_sessions(self, count):
        self.until(
            lambda: all(len(list(folder.glob("sess_*"))) == count for folder in self.sessions),
            f"both servers have {count} sessions",
        )

    def test_a_cleaner_takes_the_marker_and_the_last_sessions(self):
        for folder in self.sessions:
            (folder / ".syncline/folder").unlink()
            for session in folder.glob("sess_*"):
                session.unlink(missing_ok=True)
        self.until(
            lambda: all((folder / ".syncline/folder").exists() for folder in self.sessions),
            "new markers",
        )
        (self.sessions[0] / "sess_next").write_text("x")
        self.wait_for_sessions(1)
        self.assert_nobody_has_stopped()

    def test_a_cleaner_runs_before_the_start(self):
        second = self.farm.nodes[1]
        second.stop()
        for session in self.sessions[1].glob("sess_*"):
            session.unlink()
        second.start()
        self.wait_for_sessions(0)
        self.assert_nobody_has_stopped()

    def test_a_folder_that_a_reboot_has_emptied_is_filled_again(self):
        second = self.farm.nodes[1]
        second.stop()
        subprocess.run(["find", self.sessions[1], "-mindepth", "1", "-delete"], check=True)
        second.start()
        self.wait_for_sessions(150)
        self.assert_nobody_has_stopped()

    def test_a_directory_that_is_not_the_sites_is_never_taken_over(self):
        second = self.farm.nodes[1]
        second.stop()
        shutil.rmtree(self.sessions[1])
        self.sessions[1].mkdir(0o755)
        (self.sessions[1] / "sess_0").write_text("root's secret")
        second.start()
        self.until(lambda: "has stopped" in second.log.read_text(), "the folder stops")
        self.assertEqual(["sess_0"], os.listdir(self.sessions[1]))


class RestoreBesideARunningNode(Routine):
    def restore(self, tool):
        """Returns the folder's contents before the restore, and what `status` says afterwards."""
        first, second = self.farm.nodes
        self.fill(first.folder / "2026", 30)
        self.wait_equal()
        backup, marker = self.farm.directory / "backup", second.folder / ".syncline/folder"
        subprocess.run(["cp", "-a", second.folder, backup], check=True)
        self.fill(first.folder / "2026", 10, "new")
        (first.folder / "2026/1").write_text("edited")
        (first.folder / "2026/2").unlink()
        self.wait_equal()
        worked = (first.folder / "2026").stat().st_mtime
        self.until(
            lambda: marker.stat().st_mtime > int(worked) + 1 or time.time() > worked + 3,
            "the marker is in a later second",
        )
        expected = tree.contents(first.folder)
        subprocess.run([*tool, f"{backup}/.", f"{second.folder}/"], check=True)
        self.until(
            lambda: "an older marker" in first.cli("status").stdout, "the restore is reported"
        )
        self.wait_equal()
        return expected, first.cli("status").stdout

    def assert_report_ends(self):
        self.until(
            lambda: "an older marker" not in self.farm.nodes[0].cli("status").stdout,
            "the report ends",
        )
        self.assert_nobody_has_stopped()

    def test_the_advised_rewind_undoes_it(self):
        expected, status = self.restore(["rsync", "-a", "--delete"])
        self.assertNotEqual(expected, tree.contents(self.farm.nodes[0].folder))
        self.farm.nodes[0].command(
            *re.search(r"`syncline (rewind .*?)`", status)[1].split(), "--yes"
        )
        self.wait_equal()
        self.assert_contents(expected, self.farm.nodes[1])
        self.assert_report_ends()

    def test_the_report_outlasts_a_restart_and_can_be_dismissed(self):
        _, status = self.restore(["cp", "-a"])
        second = self.farm.nodes[1]
        second.stop()
        second.start()
        self.farm.wait_linked(self.deadline(30))
        self.assertIn("an older marker", second.cli("status").stdout)
        second.command(*re.search(r"`syncline (folder resume .*?)`", status)[1].split())
        self.assert_report_ends()


if __name__ == "__main__":
    e2e_case.main()
