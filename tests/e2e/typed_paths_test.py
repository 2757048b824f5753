"""A command takes the paths that its user meant, and asks before it takes more."""
import datetime
import shutil
import time

import e2e_case
from farm import tree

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


if __name__ == "__main__":
    e2e_case.main()
