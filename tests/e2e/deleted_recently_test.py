"""The list of recent deletions that the web page shows, and the way back for each of its rows."""
import shutil
import time

import e2e_case

PAUSE_BETWEEN_REMOVALS_S = 2


class DeletedRecently(e2e_case.ClusterTest):
    nodes = 2

    def setUp(self):
        super().setUp()
        self.one, self.two = self.farm.nodes
        self.folder = self.one.folder

    def sync(self):
        self.one.command("wait", self.folder, "--strict", "--timeout", "100s", timeout=120)

    def write(self, paths, text=""):
        for path in paths:
            (self.folder / path).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / path).write_text(text + path)
        self.sync()

    def rows(self, node):
        return node.ask("deleted", recent=True)["files"]

    def listed(self, node):
        return [(row["path"], row["files"]) for row in self.rows(node)]

    def restore(self, row, **fields):
        fields.update(action="restore", path=row["path"], version=row["id"])
        reply = {"run": 0, "done": False}
        while not reply["done"]:
            reply = self.one.ask("rewind", run=reply["run"], **fields)
        return reply

    def test_overwrites_and_renames_do_not_count(self):
        others = [f"others/{n}" for n in range(1_100)]
        self.write(["deleted", "renamed", "album/1", "album/2", *others])
        (self.folder / "deleted").unlink()
        for old, new in (("renamed", "twice"), ("twice", "others/0"), ("album", "photos")):
            (self.folder / old).rename(self.folder / new)
            self.sync()
        self.write(others, "new ")
        for node in self.farm.nodes:
            self.assertEqual([("deleted", 1)], self.listed(node))

    def test_a_directory_is_one_row_that_brings_its_files_back(self):
        photos = [f"album/{n % 3}/{n}.jpg" for n in range(200)]
        self.write([*photos, "album/unwanted.jpg", "a/b/only.jpg"])
        (self.folder / "album/unwanted.jpg").unlink()
        self.sync()
        time.sleep(PAUSE_BETWEEN_REMOVALS_S + 0.5)
        for directory in ("album", "a"):
            shutil.rmtree(self.folder / directory)
            self.sync()
        expected = [("a/b/only.jpg", 1), ("album", 200), ("album/unwanted.jpg", 1)]
        for node in self.farm.nodes:
            self.assertEqual(expected, self.listed(node))
        album = self.rows(self.one)[1]
        plan = self.restore(album, dry_run=True)
        self.assertEqual(200, plan["restored"])
        self.assertTrue(self.restore(album, plan=plan["plan"])["complete"])
        for node in self.farm.nodes:
            found = {str(path.relative_to(node.folder)) for path in node.folder.glob("a*/**/*.jpg")}
            self.assertEqual(set(photos), found)
        self.assertEqual([expected[0], expected[2]], self.listed(self.one))

    def test_a_directory_that_was_deleted_with_stalls_is_one_row(self):
        photos = [f"album/{n}.jpg" for n in range(135)]
        self.write([*photos, "album/shell.php", "album/sub/1", "album/sub/2"])
        shutil.rmtree(self.folder / "album/sub")
        for burst in ([], photos[:120], ["album/shell.php"], photos[120:]):
            for path in burst:
                (self.folder / path).unlink()
            self.sync()
            time.sleep(PAUSE_BETWEEN_REMOVALS_S + 0.5)
        self.remove("album")
        expected = [("album", 135), ("album/shell.php", 1), ("album/sub", 2)]
        for node in self.farm.nodes:
            self.assertEqual(expected, self.listed(node))
        self.assertEqual(135, self.restore(self.rows(self.one)[0], dry_run=True)["restored"])

    def remove(self, directory):
        shutil.rmtree(self.folder / directory)
        self.sync()

    def assert_restores(self, row, expected):
        """Also when the request is repeated, and without a question about a wider selection."""
        for _ in range(2):
            plan = self.restore(row, dry_run=True)
            self.assertFalse(plan["asks"], plan)
            self.assertTrue(self.restore(row, plan=plan["plan"])["complete"])
            for node in self.farm.nodes:
                self.assertEqual(set(expected), set(e2e_case.tree.contents(node.folder)))

    def test_each_removal_of_a_directory_brings_back_its_own_files(self):
        old, new = ["e/both", "e/old", "e/sub/old"], ["e/both", "e/shell.php"]
        self.write(old, "old ")
        self.remove("e")
        time.sleep(PAUSE_BETWEEN_REMOVALS_S + 0.5)
        self.write(new, "new ")
        self.remove("e")
        rows = self.rows(self.one)
        older = {"path": "e", "id": self.one.json("history", "e")["versions"][-1]["id"]}
        self.assert_restores(older, old)
        self.assertEqual("old e/both", (self.two.folder / "e/both").read_text())
        self.assertEqual([("e", 2), ("e", 3)], [(row["path"], row["files"]) for row in rows])

    def test_a_directory_stays_one_row_after_an_upload_has_made_it_again(self):
        photos = [f"2027/01/{n}.jpg" for n in range(150)]
        self.write([*photos, "2027/01/earlier.php"])
        (self.folder / "2027/01/earlier.php").unlink()
        self.sync()
        time.sleep(PAUSE_BETWEEN_REMOVALS_S + 0.5)
        self.remove("2027")
        self.write(["2027/01/upload.jpg", "2027/01/later.php"])
        time.sleep(PAUSE_BETWEEN_REMOVALS_S + 0.5)
        (self.folder / "2027/01/later.php").unlink()
        self.sync()
        expected = [("2027/01/later.php", 1), ("2027", 150), ("2027/01/earlier.php", 1)]
        for node in self.farm.nodes:
            self.assertEqual(expected, self.listed(node))
        self.assert_restores(self.rows(self.one)[1], [*photos, "2027/01/upload.jpg"])

    def test_empty_files_and_symlinks_are_renamed_with_their_directory(self):
        for directory in ("moved", "removed"):
            (self.folder / directory / "empty").mkdir(parents=True)
            for name in (".gitkeep", "empty/index.html", "z.html"):
                (self.folder / directory / name).touch()
            (self.folder / directory / "link").symlink_to("photo.jpg")
            self.write([f"{directory}/photo.jpg"])
        (self.folder / "moved").rename(self.folder / "elsewhere")
        self.remove("removed")
        for node in self.farm.nodes:
            self.assertEqual([("removed", 5)], self.listed(node))

    def test_the_command_restores_a_directorys_version_with_its_files(self):
        self.write(["album/1.jpg", "album/2.jpg"])
        shutil.rmtree(self.folder / "album")
        self.sync()
        version = self.one.json("history", "album")["versions"][0]["id"]
        said = self.one.command("restore", "album", "--version", version)
        self.assertIn("done: 2 files restored", said)

    def test_the_list_ends_after_the_newest_hundred(self):
        old, new = ([f"{age}-{n}" for n in range(100)] for age in ("old", "new"))
        self.write(old + new)
        for paths in (old, new):
            for path in paths:
                (self.folder / path).unlink()
            self.sync()
        self.assertEqual(set(new), {row["path"] for row in self.rows(self.two)})

    def test_the_plan_warns_if_a_new_file_has_the_name(self):
        def warnings(row):
            return [warning["code"] for warning in self.restore(row, dry_run=True)["warnings"]]

        self.write(["avatar.jpg"], "first ")
        self.write(["avatar.jpg"], "second ")
        (self.folder / "avatar.jpg").unlink()
        self.sync()
        (row,) = self.rows(self.one)
        self.assertEqual([], warnings(row))
        self.write(["avatar.jpg"], "third ")
        self.assertEqual(["replaces_new_file"], warnings(row))
        first = self.one.json("history", "avatar.jpg")["versions"][-1]
        self.assertEqual([], warnings({**first, "path": "avatar.jpg"}))


if __name__ == "__main__":
    e2e_case.main()
