"""A command that removes or replaces files first says how many, and keeps their bytes."""
import datetime
import os
import pathlib
import pty
import re
import subprocess

import e2e_case
from terminal import confirmed
import needs
from farm import tree


class Losses(e2e_case.ClusterTest):
    nodes = 2

    def setUp(self):
        super().setUp()
        self.one, self.two = self.farm.nodes[:2]
        self.shell(
            "for y in 2024 2025 2026; do mkdir $F/$y; for n in $(seq 12); "
            "do echo $y $n >$F/$y/$n; done; done"
        )
        self.wait_equal()
        self.photos = tree.contents(self.one.folder)

    def shell(self, script):
        """Runs beside web1's folder, which is $F."""
        subprocess.run(
            ["sh", "-ec", script],
            cwd=self.one.folder.parent,
            check=True,
            env=os.environ | {"F": str(self.one.folder)},
        )

    def until(self, condition, what):
        return e2e_case.wait_until(
            condition, lambda: f"{what}: {self.one.cli('status').stdout}", self.deadline(60)
        )

    def wait_gone(self, path):
        self.until(
            lambda: not (self.two.folder / path).exists(), f"the deletion of {path} replicates"
        )

    def turn_history_off(self):
        self.one.command("config", "set", "days", "0", "--yes")

    def copies(self, output):
        return tree.contents(pathlib.Path(re.search(r"Copied .* to (\S+)\. ", output)[1]))


class MovedFolder(Losses):
    def report(self):
        return "".join(
            line
            for line in self.one.cli("status").stdout.splitlines()
            if "moved or removed" in line
        )

    def resume_when_asked(self):
        self.until(lambda: "--restored" in self.one.cli("status").stdout, "web1 asks")
        said = self.one.command("folder", "resume", "--restored")
        self.wait_equal()
        self.one.wait_ready(self.deadline(30))
        return said

    def assert_the_advice_brings_all_back(self):
        self.assertNotEqual(0, self.one.cli("status", "--check").returncode)
        self.one.command(*re.search(r"`syncline (restore .*?)`", self.report())[1].split())
        self.wait_equal()
        self.assert_contents(self.photos, self.two)
        self.assertEqual("", self.report())

    def test_a_deploy_copies_the_uploads_aside_and_removes_the_site(self):
        self.shell("cp -a $F kept; rm -r $F/2024")
        self.wait_gone("2024")
        self.shell("rm -r $F/.syncline $F")
        self.until(self.report, "the deletions are reported")
        self.shell("rm -r kept/.syncline; mv kept $F")
        said = self.resume_when_asked()
        self.assertRegex(said, r"(?s)^12 files .* will be removed on this server.*syncline restore")

        self.say("the report outlasts a restart, and the restore of one file")
        self.one.stop()
        self.one.start()
        self.farm.wait_linked(self.deadline(30))
        self.one.wait_ready(self.deadline(30))
        self.one.command("restore", "2024/1")
        self.assertIn("11 files", self.report())
        self.assert_the_advice_brings_all_back()

    def test_the_advice_leaves_alone_what_users_have_done_meanwhile(self):
        self.shell("echo '*.tmp' >$F/.synclineignore; mkdir $F/log")
        self.wait_equal()
        self.shell("cp -a $F kept; rm -r $F/log $F/.synclineignore $F/2024 $F/2025/1*")
        self.wait_gone("2025/12")
        (self.two.folder / "2025/2").unlink()
        self.until(lambda: not (self.one.folder / "2025/2").exists(), "a user's deletion arrives")
        self.shell("rm -r $F/.syncline; mv $F old")
        self.until(self.report, "the deletions are reported")
        for path in ("2025/10", "2026/1"):
            (self.two.folder / path).write_text("edited")
        self.shell("rm -r kept/.syncline; mv kept $F")
        self.resume_when_asked()
        (self.one.folder / "2026/2").unlink()
        self.wait_gone("2026/2")
        self.photos |= {
            "2025/10": tree.digest(b"edited"),
            "2026/1": tree.digest(b"edited"),
            ".synclineignore": tree.digest(b"*.tmp\n"),
        }
        del self.photos["2025/2"], self.photos["2026/2"]
        self.assert_the_advice_brings_all_back()
        self.assertTrue((self.two.folder / "log").is_dir(), "an empty directory comes back, too")

    def test_directories_are_moved_one_by_one_and_the_marker_stays_behind(self):
        for year in ("2024", "2025", "2026"):
            self.shell(f"mkdir -p big; chown --reference=$F big; mv $F/{year} big")
            self.wait_gone(year)
        self.shell("mv $F old; mv big $F")
        self.resume_when_asked()
        self.assert_the_advice_brings_all_back()

    def test_the_node_is_stopped_in_the_middle_of_the_move(self):
        self.shell("cp -a $F kept; rm -r kept/.syncline $F/2024")
        self.wait_gone("2024")
        self.one.stop()
        self.shell("rm -r $F; mv kept $F")
        self.one.start()
        self.resume_when_asked()
        self.assert_the_advice_brings_all_back()

    def test_the_folder_is_paused_in_the_middle_of_the_move(self):
        self.shell("cp -a $F kept; rm -r $F/2024")
        self.wait_gone("2024")
        self.one.command("folder", "pause")
        self.shell("mv $F old; mv kept $F")
        self.resume_when_asked()
        self.assert_the_advice_brings_all_back()

    def test_a_very_small_folder_is_moved(self):
        subprocess.run(["sh", "-ec", "rm -r 2025 2026 2024/1?"], cwd=self.two.folder, check=True)
        self.wait_equal()
        self.photos = tree.contents(self.one.folder)
        self.shell("mkdir big; chown --reference=$F big; mv $F/2024 big")
        self.wait_gone("2024")
        self.shell("mv $F old; mv big $F")
        self.resume_when_asked()
        self.assert_the_advice_brings_all_back()

    def test_a_cleanup_job_that_takes_the_marker_is_reported_only_if_it_empties_the_folder(self):
        marker = self.one.folder / ".syncline/folder"
        self.shell("rm -r $F/2024 $F/.syncline")
        self.until(marker.exists, "the marker is back")
        self.assertEqual("", self.report())
        self.shell("rm -r $F/2025 $F/2026")
        self.until(self.report, "the deletions are reported")
        self.one.command("folder", "resume")
        self.assertEqual("", self.report())

    def test_a_deploy_flushes_a_cache_and_moves_the_same_directory_into_the_new_release(self):
        self.shell("rm -r $F/2024")
        self.wait_gone("2024")
        self.shell("mv $F old")
        self.until(self.report, "the directory is missed")
        self.shell("mv old $F")
        self.until(
            lambda: self.one.status()["ready"] and not self.report(), "the report is withdrawn"
        )

    def test_a_deploy_that_follows_an_ordinary_deletion_is_not_reported(self):
        self.shell("rm $F/2024/1")
        self.wait_gone("2024/1")
        self.shell("mv $F old; mkdir $F")
        self.assertNotIn("will be", self.resume_when_asked())
        self.assertEqual("", self.report())


class Commands(Losses):
    def test_a_backup_is_copied_aside_where_no_history_would_keep_it(self):
        self.turn_history_off()
        self.shell("cp -a $F/2024 backup; rm $F/2024/1; echo a newer version >$F/2024/2")
        self.wait_equal()
        self.one.command("folder", "pause")
        self.shell("cp -a backup/. $F/2024; touch -d 2001-01-01 $F/2024/3")
        self.assertEqual(
            ["2024/1"],
            self.one.json("folder", "resume", "--restored", "--dry-run")["removed"]["paths"],
        )
        self.assertEqual("paused", self.one.status()["state"])
        said = self.one.command("folder", "resume", "--restored")
        self.wait_equal()
        self.assertEqual(
            {path: self.photos[path] for path in ("2024/1", "2024/2")}, self.copies(said)
        )

    def test_no_command_follows_the_sites_symlink_that_a_check_of_the_path_misses(self):
        needs.root()
        self.one.command("folder", "pause")
        self.shell(
            "mkdir etc; echo secret >etc/shadow; ln -s etc sites; chown -h 33 sites; mv $F old; "
            "ln -s sites $F"
        )
        for command in (["refill"], ["resume", "--restored"]):
            self.assert_refused(self.one.cli("folder", *command), 1, "another user's symlink")
        self.assertEqual(["shadow"], os.listdir(self.one.folder))
        self.shell("rm $F; mv old $F")
        self.one.command("folder", "resume")

    @e2e_case.own_folders
    def test_copies_that_do_not_all_fit_are_removed_again(self):
        needs.user_namespaces()
        self.turn_history_off()
        self.shell("for n in 1 2 3; do head -c 1M /dev/urandom >$F/film$n; done")
        self.wait_equal()
        self.one.command("folder", "pause")
        self.shell("cp -a $F kept; rm -r kept/.syncline")
        self.one.command("folder", "resume")
        for film in list(self.two.folder.glob("film?")):
            film.unlink()
        self.wait_equal()
        self.one.stop()
        folder = self.one.folder
        script = (
            f"mount -t tmpfs -o size=5m none {folder} && cp -a {folder.parent}/kept/. {folder} && "
            f"exec {self.farm.binaries}/syncline run --home {self.one.home}"
        )
        with open(self.one.log, "ab") as log:
            self.one.process = self.one.host.popen(
                [*needs.NAMESPACES, "sh", "-c", script], stdout=log
            )
        self.until(lambda: "--restored" in self.one.cli("status").stdout, "web1 asks")
        self.assert_refused(self.one.cli("folder", "resume", "--restored"), 1, "cannot keep a copy")
        inside = pathlib.Path(f"/proc/{self.one.process.pid}/root{folder}")
        self.assertEqual(3, len(list(inside.rglob("film?"))))

    def test_changes_during_a_pause_are_counted_and_a_terminal_is_asked(self):
        self.one.command("folder", "pause")
        self.shell("rm $F/2024/[123]; echo a newer version >$F/2025/1")
        keyboard, terminal = pty.openpty()
        self.addCleanup(os.close, keyboard)
        self.addCleanup(os.close, terminal)
        os.write(keyboard, b"n\n")
        asked = subprocess.run(
            [self.farm.binaries / "syncline", "folder", "resume", "--home", self.one.home],
            stdin=terminal,
            stdout=terminal,
            stderr=subprocess.PIPE,
            text=True,
        )
        self.assertIn("nothing was changed", asked.stderr)
        self.turn_history_off()
        refused = self.one.cli("folder", "resume", "--accept-changes", input="")
        self.assert_refused(refused, 1, "--yes")
        self.assertRegex(
            refused.stdout,
            r"(?s)^3 files .* removed on the other servers.*\n1 file .* replaced.*NOT kept",
        )
        self.assertEqual("paused", self.one.status()["state"])
        self.one.command("folder", "resume", "--accept-changes", "--yes")
        self.wait_gone("2024/1")

    def test_rewind_restore_and_refill_count_first(self):
        then = (
            datetime.datetime.now(datetime.timezone.utc)
            .isoformat(timespec="milliseconds")
            .replace("+00:00", "Z")
        )
        self.one.command("wait")
        self.shell("for n in 1 2 3 new; do echo changed >$F/2024/$n; done")
        self.wait_equal()
        self.assertRegex(
            self.two.command("restore", "2024/1", "--at", then), "^replacing 1 file and removing 0"
        )
        self.assertRegex(
            self.two.command("rewind", self.two.folder, "--to", then, "--remove-new", "--yes"),
            "^replacing 2 files and removing 1",
        )
        self.wait_equal()
        self.one.command("folder", "pause")
        self.shell("echo hidden >$F/shell.php")
        self.assertRegex(
            self.one.command("folder", "refill"),
            "^1 file .* will be removed on this server\n  shell.php",
        )

    def test_a_join_over_other_files_and_the_restore_of_its_conflict(self):
        self.turn_history_off()
        third = self.farm.new_node()
        self.shell(f"cd {third.folder}; mkdir 2024; echo older >2024/1; touch -d 2001-01-01 2024/1")
        joined = third.cli(
            "join", "-", third.folder, *third._addresses(), input=self.one.invite() + "\n"
        )
        self.assertIn("will replace 1 file and remove 0 on this server", joined.stderr)
        third.start()
        self.until(
            lambda: self.one.conflicts()
            and self.one.json("conflicts", "show", "2024/1")["loser_file"],
            "the conflict",
        )
        self.assert_refused(self.one.cli("conflicts", "drop", "2024/1"), 1, "--yes")
        said = self.one.command("conflicts", "restore", "2024/1")
        self.assertRegex(said, "^1 file .* will be replaced on all servers")
        self.assertEqual({"2024/1": self.photos["2024/1"]}, self.copies(said))

    def test_a_drop_without_a_history_goes_on_when_it_is_confirmed(self):
        self.turn_history_off()
        third = self.farm.new_node()
        self.shell(
            f"cd {third.folder}; mkdir 2024; echo older | tee 2024/1 >2024/2; "
            "touch -d 2001-01-01 2024/*"
        )
        third.join(self.one.invite())
        third.start()
        self.until(lambda: len(self.one.conflicts()) == 2, "two conflicts")
        self.assertIn("deleted for good", confirmed(self, self.one, "conflicts", "drop", "2024/1"))
        self.one.command("conflicts", "drop", "2024/2", "--yes")
        self.assertEqual([], self.one.conflicts())


if __name__ == "__main__":
    e2e_case.main()
