"""What a rewind cannot be verified, and the refill of a server that was broken into."""
import json
import mmap
import os
import pathlib
import re

import e2e_case
from e2e_case import tree
from farm.clock import mark


def changes_seen(node):
    events = map(json.loads, node.command("events", "--json", "--since", "0").splitlines())
    return [event for event in events if event["path"]]


class BreakIn(e2e_case.ClusterTest):
    nodes = 2

    def until(self, condition, what):
        e2e_case.wait_until(condition, what, self.deadline(30))

    def write(self, node, files):
        for path, text in files.items():
            (node.folder / path).parent.mkdir(parents=True, exist_ok=True)
            (node.folder / path).write_text(text)

    def assert_doubts(self, done, *paths):
        """The rewind has failed, and names exactly these paths."""
        self.assert_refused(done, 1, "may not have been restored")
        self.assertIn("INCOMPLETE", done.stdout)
        doubts = done.stdout.split("cannot be verified")[1]
        self.assertEqual(sorted(paths), sorted(re.findall(r"(?m)^  (\S+): ", doubts)), done.stdout)

    def test_hidden_damage_is_named_and_refilled(self):
        archive, web = self.farm.nodes
        good = {
            "garbled": "a",
            "d/mapped": "b" * 100,
            "d/linked": "c",
            "d/equal": "e",
            "e/gone": "f",
        }
        self.write(web, good)
        self.wait_equal()
        expected, mode, then = tree.contents(web.folder), (web.folder / "d").stat().st_mode, mark()
        rewind = ("rewind", "uploads", "--to", then, "--remove-new", "--yes")

        self.write(web, {"garbled": "x", ".synclineignore": "/cache/\n"})
        self.wait_equal()
        os.mkfifo(web.folder / "pipe")
        self.until(lambda: "pipe" in archive.cli("status").stdout, "the archive hears of the FIFO")
        done = archive.cli(*rewind)
        self.assert_doubts(done, ".synclineignore", "pipe")
        self.assertRegex(done.stdout, "hidden on web2.*syncline folder refill uploads")
        self.assertEqual("a", (web.folder / "garbled").read_text())

        self.say("changes that no event and no scan reports, and others that are not published yet")
        with open(web.folder / "d/mapped", "r+b") as file:
            mapping = self.enterContext(mmap.mmap(file.fileno(), 0))
        mapping[:1] = b"x"
        os.link(web.folder / "d/linked", self.farm.directory / "outside")
        self.write(web, {"d/.syncline/shell.php": "hidden", ".syncline/shell.php": "hidden"})
        web.command("folder", "pause")
        self.write(web, {"new/shell.php": "new", "garbled": "y"})
        (web.folder / "e/gone").unlink()
        (web.folder / "d").chmod(0o777)
        inode = (web.folder / "d/equal").stat().st_ino
        changes = changes_seen(archive)
        refilled = web.json("folder", "refill")
        self.assertEqual(
            ["d/.syncline", "d/linked", "d/mapped", "garbled", "new", "pipe"],
            sorted(refilled["paths"]),
        )
        self.assertEqual("new", pathlib.Path(refilled["directory"], "new/shell.php").read_text())
        mapping[:1] = b"y"
        (self.farm.directory / "outside").write_text("y")
        self.assert_contents(expected, web)
        self.assertEqual([], list(web.folder.rglob("shell.php")))
        self.assertEqual(
            (mode, inode),
            ((web.folder / "d").stat().st_mode, (web.folder / "d/equal").stat().st_ino),
        )
        self.assertIn("done: 0 files restored, 0 reverted, 0 removed", archive.command(*rewind))
        self.assertEqual(changes, changes_seen(archive))

        self.say("neither command succeeds without the other server")
        archive.stop()
        self.until(lambda: not web.status()["peers"][0]["linked"], "the link is down")
        self.assert_refused(web.cli("folder", "refill"), 1, "no fully synced server")
        self.assert_doubts(web.cli(*rewind), "uploads")

    def test_a_refill_that_cannot_fetch_a_file_still_says_what_it_has_moved_away(self):
        archive, web = self.farm.nodes
        self.write(web, {"photo": "good"})
        self.wait_equal()
        web.command("folder", "pause")
        self.write(web, {"photo": "garbled"})
        with open(archive.folder / "photo", "w") as unfinished:
            print("newer", end="", file=unfinished, flush=True)
            done = web.cli("folder", "refill", "--yes", timeout=200)
        self.assert_refused(done, 1, "still missing 1 path", "syncline status")
        self.assertRegex(done.stdout, r"(?s)INCOMPLETE: .* were moved to .*\n  photo\n")
        self.wait_equal(60)
        self.assertEqual("newer", (web.folder / "photo").read_text())

    def test_a_past_that_has_left_with_its_server_is_named(self):
        archive, web = self.farm.nodes
        self.write(web, {"known": "1", "outdated": "1"})
        self.wait_equal()
        archive.stop()

        def change(files):
            self.write(web, files)
            for path in files:
                web.command("wait", path, "--nodes", "1")

        change({"garbled": "1", "deleted": "1", "outdated": "2"})
        then = mark()
        (web.folder / "deleted").unlink()
        change({"garbled": "x", "outdated": "x", "known": "x", "upload": "new"})
        archive.start()
        self.wait_equal()
        change({"upload": "edited"})
        self.wait_equal()
        rewind = ("rewind", "uploads", "--to", then)
        self.assertEqual([], archive.json(*rewind, "--dry-run")["unverified_paths"])
        web.stop()
        archive.command("cluster", "evict", web.name, "--yes")
        self.assert_doubts(archive.cli(*rewind, "--yes"), "deleted", "garbled", "outdated")
        self.assertEqual("1", (archive.folder / "known").read_text())
        self.assert_doubts(archive.cli("restore", "out*", "--at", then), "outdated")


if __name__ == "__main__":
    e2e_case.main()
