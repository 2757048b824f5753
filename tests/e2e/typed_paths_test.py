"""A command takes the paths that its user meant, and asks before it takes more."""
import datetime
import shutil
import time

import e2e_case
import needs
from farm import tree
from terminal import Terminal

REMOVAL_PAUSE_S = 2  # deletions that are further apart are not one `rm -r`
FILES = ("logo.png", "a/logo.png", "a/deep/b.png", "a/shell.php", "b/logo.png", "b/only.txt")


class TypedPaths(e2e_case.ClusterTest):
    nodes = 2

    def setUp(self):
        super().setUp()
        self.node, self.folder = self.farm.nodes[0], self.farm.nodes[0].folder
        self.write_all("old")

    def write_all(self, text):
        for name in FILES:
            (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / name).write_text(f"{text} {name}")
        self.wait_equal()

    def those_with(self, text):
        return {
            name
            for name in tree.contents(self.folder)
            if (self.folder / name).read_text().startswith(text)
        }

    def remove(self, *names):
        for name in names:
            (self.folder / name).unlink()
        self.wait_equal()

    def assert_asks(self, *command):
        before = tree.contents(self.folder)
        done = self.node.cli(*command)
        self.assert_refused(done, 1, "--yes")
        self.assertEqual(before, tree.contents(self.folder))
        return done.stdout

    def test_inside_a_folder_paths_begin_at_the_current_directory(self):
        before = datetime.datetime.now(datetime.timezone.utc).isoformat(timespec="milliseconds")
        self.node.command("wait", "uploads/a/logo.png")
        self.write_all("new")
        self.assertIn("b/logo.png", self.assert_asks("restore", ".", "--at", before))
        here = {"cwd": self.folder / "a"}
        self.node.command("restore", "*.png", "--at", before, **here)
        self.assertEqual({"a/logo.png", "a/deep/b.png"}, self.those_with("old"))
        self.node.command("restore", ".", "--at", before, **here)
        self.assertEqual({name for name in FILES if name.startswith("a/")}, self.those_with("old"))
        for command in ("explain", "history"):
            self.assertIn(
                '"b/logo.png"', self.node.command(command, "../b/logo.png", "--json", **here)
            )
        self.node.command("wait", "shell.php", **here)
        self.node.command("history", "purge", "logo.png", "--yes", **here)
        e2e_case.wait_until(
            lambda: len(self.node.json("history", "a/logo.png")["versions"]) == 1,
            "the purge",
            self.deadline(30),
        )
        self.assertLess(1, len(self.node.json("history", "logo.png")["versions"]))

    def test_a_directory_returns_as_it_went(self):
        self.remove("a/shell.php", "b/only.txt")
        time.sleep(REMOVAL_PAUSE_S + 0.1)
        self.remove("b/logo.png")
        shutil.move(self.folder / "a", self.folder.with_name("trash"))
        self.wait_equal()
        self.assertIn("not restored: 1 file", self.node.command("restore", "a"))
        self.assertEqual({"logo.png", "a/logo.png", "a/deep/b.png"}, self.those_with("old"))
        self.assertIn("b/only.txt", self.assert_asks("restore", "b"))
        self.assertIn("b/only.txt", self.assert_asks("restore", "only.txt"))
        self.node.command("restore", "b", "--yes")
        self.assertEqual(set(FILES) - {"a/shell.php"}, self.those_with("old"))

    def damage_and_plant_symlinks(self):
        """Returns a time before the damage, and a directory of the site's outside the folder."""
        before = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(milliseconds=1)
        self.node.command("wait", "uploads")
        self.write_all("new")
        site = self.folder.with_name("site")
        site.mkdir()
        for name in ("ransom.bin", "uploads"):
            (site / name).symlink_to(self.folder)
        return before.isoformat(timespec="milliseconds"), site

    def test_a_symlink_under_a_files_name_does_not_select_the_whole_folder(self):
        before, site = self.damage_and_plant_symlinks()
        for command in (
            ("history", "purge"),
            ("rewind", "--to", before),
            ("restore", "--at", before),
            ("restore", "--deleted-from", before),
            ("folder", "revert"),
        ):
            for path in (f"{site}/ransom.bin", f"{site}/ransom.bin/", "ransom.bin", "ransom.bin/."):
                with self.subTest(command=command, path=path):
                    done = self.node.cli(*command, path, "--yes", cwd=site)
                    self.assertNotEqual(0, done.returncode)
                    self.assertIn("leads to the whole folder uploads", done.stderr)
        for path in (".", "nowhere/.."):
            done = self.node.cli("conflicts", "drop", path, cwd=self.folder)
            self.assert_refused(done, 1, "leads to the whole folder uploads")
        self.assertEqual(set(FILES), self.those_with("new"))
        for harmless in ("wait", "deleted"):
            self.node.command(harmless, site / "ransom.bin")
        self.assertIn("whole folder", self.assert_asks("restore", site / "uploads", "--at", before))
        self.node.command("rewind", site / "uploads", "--to", before, "--yes")
        self.assertEqual(set(FILES), self.those_with("old"))

    def test_a_symlink_that_the_site_can_have_made_does_not_select_the_whole_folder(self):
        needs.root()
        before, site = self.damage_and_plant_symlinks()
        shutil.chown(site, "nobody")
        for command in (
            ("rewind", "--to", before),
            ("restore", "--at", before),
            ("folder", "revert"),
        ):
            with self.subTest(command=command):
                done = self.node.cli(*command, site / "uploads", "--yes")
                self.assertIn("leads to the whole folder uploads", done.stderr)
        done = self.node.cli("history", "purge", site / "uploads/*", "--yes")
        self.assertIn("leads to the whole folder uploads", done.stderr)
        self.assertEqual(set(FILES), self.those_with("new"))

    def test_a_whole_folder_is_purged_only_by_its_name_or_configured_path(self):
        _, site = self.damage_and_plant_symlinks()
        for path, cwd in ((site / "uploads", "/"), (".", site / "ransom.bin"), (".", "/")):
            done = self.node.cli("history", "purge", path, "--yes", cwd=cwd)
            self.assertNotEqual(0, done.returncode)
            self.assertIn("leads to the whole folder uploads", done.stderr)
        self.assertEqual(2, len(self.node.json("history", "logo.png")["versions"]))
        for path in ("uploads", f"{self.folder}/"):
            terminal = Terminal(self, self.node, "history", "purge", path)
            self.assertIn("history of the whole folder uploads on", terminal.await_question())
            self.assertEqual(0, terminal.answer("y").returncode)
        self.assertEqual(1, len(self.node.json("history", "logo.png")["versions"]))

    def test_the_answer_is_about_the_target_that_was_shown(self):
        before, site = self.damage_and_plant_symlinks()
        for command in (("rewind", "--to", before), ("history", "purge")):
            (site / "dir").symlink_to(self.folder / "a")
            terminal = Terminal(self, self.node, *command, site / "dir/logo.png")
            self.assertIn("a/logo.png in the folder uploads", terminal.await_question())
            (site / "dir").unlink()
            (site / "dir").symlink_to(self.folder / "b")
            self.assertEqual(0, terminal.answer("y").returncode)
            (site / "dir").unlink()
        self.assertEqual({"a/logo.png"}, self.those_with("old"))
        self.assertEqual(1, len(self.node.json("history", "a/logo.png")["versions"]))
        self.assertEqual(2, len(self.node.json("history", "b/logo.png")["versions"]))

    def test_restore_takes_the_folders_own_path_and_anchored_patterns_without_asking(self):
        before, _ = self.damage_and_plant_symlinks()
        self.node.command("restore", "/*.png", "--at", before)
        self.assertEqual({"logo.png"}, self.those_with("old"))
        self.remove("b/only.txt")
        self.node.command("restore", "/b/only.txt")
        self.assertIn("b/only.txt", self.those_with("new"))
        self.node.command("restore", f"{self.folder}/.", "--at", before)
        self.assertEqual(set(FILES), self.those_with("old"))

    def test_a_restore_applies_to_the_target_that_was_shown(self):
        _, site = self.damage_and_plant_symlinks()
        self.remove("a/deep/b.png")
        time.sleep(REMOVAL_PAUSE_S + 0.1)
        (self.folder / "b/deep").mkdir()
        for name in ("a/deep/c.png", "b/deep/c.png"):
            (self.folder / name).write_text("third")
        self.wait_equal()
        self.remove("a/deep/c.png", "b/deep/c.png")
        (site / "dir").symlink_to(self.folder / "a")
        terminal = Terminal(self, self.node, "restore", site / "dir/deep")
        self.assertIn("a/deep in the folder uploads", terminal.await_question())
        (site / "dir").unlink()
        (site / "dir").symlink_to(self.folder / "b")
        self.assertEqual(0, terminal.answer("y").returncode)
        self.assertEqual({"a/deep/c.png"}, self.those_with("third"))


if __name__ == "__main__":
    e2e_case.main()
