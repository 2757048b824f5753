"""The node plans a recovery, "y" does what was shown, and "done" is true of every disk."""
import re
import shutil
import time

import e2e_case
from e2e_case import tree
from farm.clock import mark
from terminal import Terminal

PAUSE_S = 2.2  # changes that are further apart belong to different bursts
GIVE_UP_S = 10  # from the report that no server sends a content, until it would count as lost
PHOTOS = {f"{n:02}.jpg": f"photo {n}".ljust(100) for n in range(30)}


def paths(lines):
    return [line["path"] for line in lines]


class PlanTest(e2e_case.ClusterTest):
    nodes = 2

    def setUp(self):
        super().setUp()
        self.one, self.two = self.farm.nodes

    def until(self, condition, what):
        e2e_case.wait_until(condition, what, self.deadline(60))

    def write(self, node, files):
        for path, text in files.items():
            (node.folder / path).parent.mkdir(parents=True, exist_ok=True)
            (node.folder / path).write_text(text)
        self.wait_equal()

    def remove(self, node, *paths):
        for path in paths:
            (node.folder / path).unlink()
        self.wait_equal()

    def assert_disks(self, files):
        """Does not wait, because the command has claimed that every server has the result."""
        for node in self.farm.nodes:
            found = {path: (node.folder / path).read_text() for path in tree.contents(node.folder)}
            self.assertEqual(files, found, node.name)


class Confirmations(PlanTest):
    def ask_to_rewind(self):
        self.write(self.one, {"damaged": "good", "other": "old"})
        then = mark()
        self.write(self.one, {"damaged": "bad"})
        terminal = Terminal(self, self.two, "rewind", "uploads", "--to", then, "--remove-new")
        self.assertIn("1 reverted, 0 removed", terminal.await_question())
        return terminal

    def test_later_changes_stay_and_are_named(self):
        terminal = self.ask_to_rewind()
        self.write(self.one, {"other": "edit", "new": "upload"})
        done = terminal.answer("y")
        self.assertRegex(done.stdout, "(?s)new: stays.*other: it has changed again")
        self.assert_disks({"damaged": "good", "other": "edit", "new": "upload"})

    def test_an_upload_does_not_disturb_the_confirmation(self):
        terminal = self.ask_to_rewind()
        self.write(self.one, {"d/new": "upload"})
        self.assertEqual(0, terminal.answer("y").returncode)
        self.assert_disks({"damaged": "good", "other": "old", "d/new": "upload"})

    def test_a_change_of_a_planned_file_brings_a_new_question(self):
        terminal = self.ask_to_rewind()
        self.write(self.one, {"damaged": "repaired"})
        done = terminal.answer("y\nn")
        self.assertRegex(done.stdout, r"(?s)y/N.*out of date.*y/N")
        self.assert_disks({"damaged": "repaired", "other": "old"})


class Verdicts(PlanTest):
    def test_a_repeated_command_is_done_only_when_the_paused_server_has_the_files(self):
        self.write(self.one, {"a": "good", "b": "b", "d/c": "c", "d/shell.php": "shell"})
        then = mark()
        self.remove(self.two, "d/shell.php")
        time.sleep(PAUSE_S)
        shutil.rmtree(self.two.folder / "d")
        self.remove(self.two, "b")
        self.write(self.two, {"a": "bad"})
        self.two.command("folder", "pause")
        commands = (["a", "--at", then], ["b"], ["d"])
        for words in commands * 2:
            done = self.one.cli("restore", *words)
            self.assert_refused(done, 1, "may not have been restored")
            self.assertRegex(done.stdout, "(?s)INCOMPLETE.*on web2: .*paused.*folder resume")
        self.two.command("folder", "resume", "--yes")
        for words in commands:
            verdict = self.one.json("restore", *words)
            self.assertEqual((True, []), (verdict["complete"], verdict["servers"]))
        self.assert_disks({"a": "good", "b": "b", "d/c": "c"})

    def follow(self, **fields):
        reply = self.one.ask("rewind", **fields)
        while not reply["done"]:
            reply = self.one.ask("rewind", run=reply["run"])
        return reply

    def test_contents_that_only_a_paused_server_has_arrive_after_the_resume(self):
        self.write(self.one, {"a": "good"})
        then = mark()
        self.write(self.one, {"a": "bad"})  # in place, so that only web2 keeps the old contents
        self.until(lambda: self.one.json("history", "a")["versions"][1]["kept_on"], "it is kept")
        self.two.command("folder", "pause")
        rewind = ("rewind", "uploads", "--to", then, "--yes")
        done = self.one.cli(*rewind)
        self.assertEqual(1, done.returncode, done.stdout)
        self.assertIn("cannot be restored: 1", done.stdout)
        time.sleep(GIVE_UP_S)
        self.two.command(*re.search("on web2, run `syncline (.*)`", done.stdout)[1].split())
        self.until(lambda: (self.one.folder / "a").read_text() == "good", "the file arrives")
        self.assertIn("done: ", self.one.command(*rewind))
        self.assert_disks({"a": "good"})

    def test_asking_again_checks_the_run_and_leaves_a_later_edit(self):
        self.write(self.two, {"a": "good", "b": "good"})
        then = mark()
        self.write(self.two, {"a": "bad", "b": "bad"})
        order = {"path": "uploads", "to": then[:23] + "Z"}
        plan = self.follow(**order, dry_run=True)["plan"]
        unbegun = self.follow(**order, plan=plan, check=True)
        self.assertEqual((False, ["a", "b"]), (unbegun["complete"], paths(unbegun["failures"])))
        self.assert_disks({"a": "bad", "b": "bad"})
        self.two.command("folder", "pause")
        run = self.follow(**order, plan=plan)["run"]
        (self.one.folder / "a").write_text("edited")
        self.assertIn("web2", [each["server"] for each in self.follow(run=run)["left"]])
        self.two.command("folder", "resume", "--yes")
        self.until(lambda: self.follow(run=run)["complete"], "nothing is left")
        verdict = self.follow(run=run)
        self.assertEqual((2, []), (verdict["reverted"], verdict["left"]))
        self.assert_disks({"a": "edited", "b": "good"})

    def test_a_directory_that_was_deleted_with_a_stall_comes_back_whole(self):
        photos = {f"d/{path}": text for path, text in PHOTOS.items()}
        self.write(self.one, {**photos, "d/shell.php": "shell"})
        self.remove(self.one, *list(photos)[:20])
        time.sleep(PAUSE_S)
        self.remove(self.one, "d/shell.php")
        time.sleep(PAUSE_S)
        shutil.rmtree(self.one.folder / "d")
        self.wait_equal()
        self.assertIn("not restored: 1 file", self.two.command("restore", "d"))
        self.assert_disks(photos)

    def test_a_name_is_looked_up_although_it_looks_like_a_pattern(self):
        self.write(self.one, {"d/scan[1].jpg": "scan", "d/e/a": "a", "d/e/ba": "another"})
        self.remove(self.one, "d/scan[1].jpg", "d/e/a", "d/e/ba")
        found = self.two.json("deleted", "scan[1].jpg")
        self.assertEqual(["d/scan[1].jpg"], [each["path"] for each in found])
        self.two.command("restore", "scan[1].jpg", "e/a", "--yes")
        self.assert_disks({"d/scan[1].jpg": "scan", "d/e/a": "a"})

    def test_a_file_behind_a_newer_rule_is_gone_when_a_rewind_is_done(self):
        good = {".synclineignore": "/cache/\n", "a": "a"}
        self.write(self.one, good)
        rewind = ("rewind", "uploads", "--to", mark(), "--remove-new", "--yes")
        self.write(self.one, {"shell.php": "shell"})
        self.write(self.one, {".synclineignore": "/cache/\n*.php\n"})
        first = self.two.cli(*rewind)
        self.assertRegex(first.stdout, "(?s)folder refill.*INCOMPLETE.*shell.php: an ignore rule")
        self.two.command(*rewind)
        self.assert_disks(good)

    def test_the_advice_about_newer_rules_lets_a_directory_be_rewound(self):
        self.write(self.one, {".synclineignore": "/cache/\n", "d/a": "a"})
        rewind = ("rewind", "uploads/d", "--to", mark(), "--yes")
        self.remove(self.one, "d/a")
        self.write(self.one, {".synclineignore": "/cache/\n/backups/\n"})
        advice = re.search("`syncline (rewind .*?)`", self.two.cli(*rewind).stdout)[1]
        self.two.command(*advice.split(), "--yes")
        self.two.command(*rewind)
        self.assert_disks({".synclineignore": "/cache/\n", "d/a": "a"})

    def test_many_named_paths_are_one_run(self):
        files = {f"{n % 7}/{n}": str(n) for n in range(1100)}
        self.write(self.one, files)
        self.remove(self.one, *files)
        named = dict(list(files.items())[:1000])
        self.assertEqual(1000, self.two.json("restore", *named)["restored"])
        self.assert_disks(named)
        self.assertEqual(1, self.two.log.read_text().count("from the history:"))

    def test_a_cut_list_of_warnings_says_so(self):
        directories = [f"d{n}" for n in range(70)]
        self.write(self.one, {f"{each}/{name}": name for each in directories for name in "ab"})
        self.remove(self.one, *(f"{each}/a" for each in directories))
        time.sleep(PAUSE_S)
        for each in directories:
            shutil.rmtree(self.one.folder / each)
        self.wait_equal()
        said = self.two.command("restore", *directories, "--dry-run")
        self.assertEqual(63, said.count("not restored: 1 file"))
        self.assertIn("and 7 more warnings", said)


class SeveralFolders(PlanTest):
    def setUp(self):
        super().setUp()
        self.media = self.one.folder.with_name("media")
        for node in self.farm.nodes:
            node.folder.with_name("media").mkdir()
            node.command("folder", "add", node.folder.with_name("media"))
            node.wait_ready(self.deadline(30))
        self.files = [self.media / name for name in ("shell.jpg", *PHOTOS)]
        for path in self.files:
            path.write_text(path.name)
        self.settle()

    def settle(self):
        self.until(lambda: self.one.cli("wait", self.media).returncode == 0, "web2 has it")

    def test_each_file_is_listed_once_and_with_its_folder(self):
        self.files[0].unlink()
        self.settle()
        time.sleep(PAUSE_S)
        for path in self.files[1:]:
            path.unlink()
        self.settle()
        said = self.one.command("restore", "*.jpg", "--dry-run")
        listed = re.findall(r"^  (.*): back", said, re.M)
        self.assertEqual([f"media/{path.name}" for path in self.files], listed)

    def test_a_pattern_asks_before_it_reverts_files_in_every_folder(self):
        then = mark()
        self.files[0].write_text("new")
        self.settle()
        self.assert_refused(self.two.cli("restore", "*.jpg", "--at", then), 1, "--yes")
        self.assertEqual("new", self.files[0].read_text())
        self.two.command("restore", "*.jpg", "--at", then, "--folder", "media")
        self.assertEqual("shell.jpg", self.files[0].read_text())

    def test_a_failure_and_the_advice_name_their_own_folder(self):
        for path in self.files[:2]:
            path.unlink()
        (self.media / ".synclineignore").write_text("")
        self.settle()
        (self.media / ".synclineignore").write_text("shell.jpg\n")
        self.settle()
        self.two.command("folder", "pause", "media")
        done = self.one.cli("restore", "*.jpg", "--yes")
        self.assertRegex(
            done.stdout, "(?s)  media/shell.jpg: it is ignored.*  media/00.jpg: on web2"
        )
        self.assertIn("`syncline folder resume media`", done.stdout)
        self.assertIn("see: syncline history media/shell.jpg\n", done.stderr)


class Alarms(PlanTest):
    def attack(self):
        """Leaves a mass change on web1, after which two web shells were deleted."""
        self.one.command("config", "set", "mass_change_files", "10")
        self.write(self.one, {**PHOTOS, "x.php": "shell", "y.php": "shell 2", "z.css": "old"})
        time.sleep(PAUSE_S + 1)
        (self.one.folder / "ransom.txt").write_text("pay")
        self.remove(self.one, *PHOTOS)
        self.until(lambda: self.two.status()["folders"][0]["alarms"], "the alarm is raised")
        time.sleep(PAUSE_S)
        self.remove(self.one, "x.php")
        self.remove(self.two, "y.php")
        self.write(self.one, {"z.css": "edit"})

    def test_the_advised_undo_takes_back_only_the_mass_change(self):
        self.attack()
        undo = re.search("to undo that, run `syncline (.*?)`", self.two.command("status"))[1]
        done = self.two.command(*undo.split(), "--yes")
        self.assert_disks({**PHOTOS, "ransom.txt": "pay", "z.css": "edit"})
        self.assertRegex(done, "(?s)ransom.txt: stays.*x.php: stays deleted.*z.css: stays changed")
        self.write(self.one, {"upload": "honest"})
        self.two.command(*re.search(r"run: syncline (.*)\n\Z", done)[1].split(), "--yes")
        self.assert_disks({**PHOTOS, "z.css": "edit", "upload": "honest"})

    def test_a_later_burst_is_undone_but_nothing_between(self):
        cache = {f"cache/{n}": str(n) for n in range(10)}
        self.write(self.one, cache)
        self.attack()
        self.write(self.one, {"cache/0": "edit"})
        time.sleep(PAUSE_S)
        self.remove(self.one, *cache)
        done = self.two.command("reject", "--yes")
        self.assertRegex(done, "done: 40 files restored.*; 2 single changes left alone\n")
        self.assertRegex(done, "(?s)30 changes in the whole folder.*10 changes in cache/")
        stays = {"ransom.txt": "pay", "z.css": "edit", "cache/0": "edit"}
        self.assert_disks({**PHOTOS, **cache, **stays})

    def test_what_the_paused_writer_publishes_later_is_undone_too(self):
        self.one.command("config", "set", "mass_change_files", "10")
        self.write(self.one, PHOTOS)
        time.sleep(PAUSE_S + 1)
        first, rest = list(PHOTOS)[:18], list(PHOTOS)[18:]
        self.remove(self.one, *first)
        self.until(lambda: self.two.status()["folders"][0]["alarms"], "the alarm is raised")
        self.one.command("folder", "pause", "uploads")
        for path in rest:
            (self.one.folder / path).unlink()
        (self.one.folder / "shell.php").write_text("shell")
        self.assertIn("INCOMPLETE", self.two.cli("reject", "--yes").stdout)
        self.one.command("folder", "resume", "uploads", "--accept-deletions", "--yes")
        self.assertIn("shell.php", self.two.command("reject", "--yes"))
        self.two.command("reject", "--remove-new", "--yes")
        self.assert_disks(PHOTOS)

    def test_a_literal_rewind_lists_the_returning_shells_first(self):
        self.attack()
        (alarm,) = self.two.status()["folders"][0]["alarms"]
        plan = self.two.cli("rewind", "uploads", "--to", alarm["since"]).stdout
        self.assertEqual(["x.php", "y.php"], sorted(re.findall(r"(\S+): back", plan)[:2]), plan)


if __name__ == "__main__":
    e2e_case.main()
