"""`syncline cache` makes paths replicate without a history, and the guides that use it."""
import os
import shlex
import shutil

import e2e_case
from farm import manual
from farm.clock import mark
from two_folders import MEDIA, TwoFoldersTest, media
from watching import WatchingTest

GUIDES = "cli/manual/applications.md"


def files_in(directory):
    return {path.name: path.read_bytes() for path in directory.glob("*") if path.is_file()}


class Caches(TwoFoldersTest):
    many_files = True

    def setUp(self):
        super().setUp()
        self.cache = self.web1.folder / "cache"
        self.put({self.web1.folder / f"photos/{n}.jpg": os.urandom(100) for n in range(3)})

    def rules(self, node):
        listed = node.json("cache", "list")["folders"]
        return {each["folder"]: [rule["text"] for rule in each["rules"]] for each in listed}

    def add(self, *arguments):
        output = self.web1.command("cache", "add", "--folder", "uploads", *arguments)
        self.until(lambda: self.rules(self.web2) == self.rules(self.web1), "web2 has the rules")
        return output

    def fill(self, count):
        self.put({self.cache / f"{n}.html": os.urandom(1000) for n in range(count)})

    def test_a_flush_reaches_all_servers_and_leaves_nothing_behind(self):
        self.assertIn("added `/cache/`: no file", self.add("/cache/"))
        self.fill(300)
        self.assertIn("/cache/  300 files", self.web2.command("cache", "list"))
        before = self.web2.status()["folders"][0]["history"]
        for file in self.cache.iterdir():
            file.unlink()
        self.settle()
        self.assertEqual({}, files_in(self.web2.folder / "cache"))
        folder = self.web2.status()["folders"][0]
        self.assertEqual((before, []), (folder["history"], folder["alarms"]))
        events = self.web2.command("events", "--since", 0)
        self.assertIn("photos/0.jpg", events)
        self.assertNotIn("cache/", events)

    def test_a_flush_while_the_server_is_down_does_not_stop_its_folder(self):
        self.add("/cache/")
        self.fill(300)
        self.web1.stop()
        shutil.rmtree(self.cache)
        self.web1.start()
        self.until(lambda: not (self.web2.folder / "cache").exists(), "the flush reaches web2")

    def assert_only_the_script_goes(self, *command):
        self.put({self.cache / "shell.php": b"<?php", self.cache / "page.html": b"cached"})
        self.put({self.cache / ".user.ini": b"auto_prepend_file=page.html"})
        self.web2.command(*command, "--remove-new", "--yes")
        for node in self.farm.nodes:
            self.assertEqual({"page.html": b"cached"}, files_in(node.folder / "cache"), node.name)

    def test_a_rewind_removes_a_new_script_in_a_cache(self):
        self.add("/cache/")
        self.assert_only_the_script_goes("rewind", "uploads", "--to", mark())

    def test_a_reject_removes_a_new_script_in_a_cache(self):
        self.add("/cache/")
        for key, value in (("protect_after_seconds", 0), ("mass_change_files", 10)):
            self.web1.command("config", "set", key, value)
        photos = {self.web1.folder / f"album/{n}.jpg": os.urandom(1000) for n in range(30)}
        self.put(photos)
        mark()
        self.put(dict.fromkeys(photos, b"noise"))
        self.until(lambda: self.web2.status()["folders"][0]["alarms"], "the alarm")
        self.assert_only_the_script_goes("reject")

    def test_add_asks_before_it_drops_old_versions(self):
        for _ in range(2):
            self.fill(1)
        refused = self.web1.cli("cache", "add", "--folder", "uploads", "/cache/")
        self.assertEqual(1, refused.returncode)
        self.assertIn("1 old version would be dropped", refused.stdout)
        self.assertEqual({"uploads": [], MEDIA: []}, self.rules(self.web1))
        self.assertIn("1 file", self.add("/cache/", "--yes"))
        self.until(lambda: self.web2.json("history", "usage")["versions"] == 0, "it is dropped")

    def test_the_removal_of_an_exception_asks_too(self):
        self.add("/cache/*")
        self.add("+ /cache/0.html")
        for _ in range(2):
            self.fill(1)
        refused = self.web1.cli("cache", "remove", "--folder", "uploads", "+ /cache/0.html")
        self.assertEqual(1, refused.returncode)
        self.assertIn("1 old version would be dropped", refused.stdout)

    def test_add_asks_about_a_rule_that_matches_most_files(self):
        refused = self.web1.cli("cache", "add", "--folder", "uploads", "*.jpg")
        self.assertEqual(1, refused.returncode)
        self.assertIn("3 of the folder's 3 files", refused.stdout)

    def test_a_mistake_adds_no_rule(self):
        for rule, meant in ((f"{self.cache}/", "`/cache/`"), ("*.css *.js", "`*.css`")):
            done = self.web1.cli("cache", "add", "--folder", "uploads", "/good/", rule)
            self.assert_refused(done, 1, meant)
        self.assert_refused(self.web1.cli("cache", "add", "/cache/"), 1, "--folder")
        self.assertEqual({"uploads": [], MEDIA: []}, self.rules(self.web1))

    def test_an_ignored_cache_is_refused_until_the_advice_is_followed(self):
        self.web1.command("ignore", "add", "--folder", "uploads", "/styles/", "*.log")
        for rule in ("/styles/", "/styles/small/"):
            done = self.web1.cli("cache", "add", "--folder", "uploads", rule)
            self.assert_refused(done, 1, "ignore remove --folder uploads /styles/")
        self.add("/cache/")
        self.web1.command(*shlex.split(done.stderr.split("`")[1])[1:])
        self.add("/styles/")
        self.assertEqual(["/cache/", "/styles/"], self.rules(self.web2)["uploads"])

    def test_a_cache_with_ignored_parts_is_refused_and_all_of_them_are_named(self):
        parts = ["/a/*", "/b/large/public/", "/c/thumbs/", "/d[0-9]/"]
        caches = ("/a/", "/b/", "thumbs/", "/d[0-9]/")
        self.web1.command("ignore", "add", "--folder", "uploads", "*.log", "/e/locks/", *parts)
        done = self.web1.cli("cache", "add", "--folder", "uploads", *caches, "--yes")
        self.assert_refused(done, 1, "ignored")
        advice = shlex.split(done.stderr.split("`")[1])[1:]
        self.assertEqual(parts, sorted(advice[4:]))
        self.web1.command(*advice)
        self.add(*caches)
        self.assert_refused(self.web1.cli("cache", "add", "--folder", "uploads", "/e/"), 1, "locks")
        self.add("/e/pages/")

    def test_add_warns_during_an_alarm_which_then_advises_it_no_more(self):
        self.web1.command("config", "set", "protect_after_seconds", 0)
        self.web1.command("config", "set", "mass_change_files", 10)
        for _ in range(2):
            self.fill(30)
        self.until(lambda: "cache add" in self.web2.cli("status").stdout, "the advice")
        asked = self.web2.cli("cache", "add", "--folder", "uploads", "/cache/")
        self.assertIn("`syncline reject` could no longer", asked.stdout)
        self.add("/cache/", "--yes")
        self.assertNotIn("cache add", self.web2.cli("status").stdout)

    def test_a_rule_is_for_one_folder_outlasts_a_restart_and_can_be_removed(self):
        self.add("/cache/")
        self.assertIn("has `/cache/`", self.add("/cache/"))
        self.restart(self.web2)
        self.assertEqual({"uploads": ["/cache/"], MEDIA: []}, self.rules(self.web2))
        for _ in range(2):
            self.put({media(self.web1) / "cache/a": os.urandom(9), self.cache / "a": os.urandom(9)})
        self.assertEqual(1, self.web2.json("history", "usage")["versions"])
        remove = ("cache", "remove", "--folder", "uploads", "/cache/")
        self.assertIn("removed `/cache/`: 1 file", self.web2.command(*remove))
        self.assert_refused(self.web2.cli(*remove), 1, "syncline cache list")
        self.put({self.cache / "a": b"newer"})
        self.assertEqual(2, self.web2.json("history", "usage")["versions"])

    def test_uploads_that_are_moved_into_a_cache_and_deleted_can_be_restored(self):
        self.add("/cache/")
        self.fill(1)
        photos = self.web1.folder / "photos"
        originals = files_in(photos)
        (photos / "0.jpg").rename(self.cache / "0.jpg")
        self.settle()
        photos.rename(self.cache / "photos")
        self.settle()
        shutil.rmtree(self.cache)
        self.settle()
        self.web1.command("restore", "--folder", "uploads", "*.jpg", "--yes")
        self.assertEqual(originals, files_in(photos))

    def test_an_archive_follows_only_its_own_rules(self):
        self.restart(self.web2, archive=True)
        self.until(lambda: "archive" in self.web1.command("cluster", "members"), "web1 knows it")
        added = self.web1.command("cache", "add", "--folder", "uploads", "/cache/")
        self.assertIn("the archive web2 has its own rules", added)
        for _ in range(2):
            self.fill(1)
        self.assertEqual(1, self.web2.json("history", "usage")["versions"])
        self.web2.command("cache", "add", "--folder", "uploads", "/cache/", "/own/", "--yes")
        self.until(lambda: self.web2.json("history", "usage")["versions"] == 0, "it is dropped")
        self.assertEqual(["/cache/"], self.rules(self.web1)["uploads"])

    def test_only_a_name_that_suggests_it_gets_advice_to_keep_no_history(self):
        expected = (
            dict.fromkeys(("styles/large", "wpo-cache"), "cache_rule")
            | dict.fromkeys(("wc-logs", "wpvividbackups", "backwpup-1a2b"), "rule")
            | dict.fromkeys(("catalog/2026", "log-cabins", "hair-styles", "geocache"), None)
        )
        for _ in range(2):
            self.put({self.web1.folder / name / "a": os.urandom(9) for name in expected})
        advice = {
            entry["path"]: next((field for field in ("cache_rule", "rule") if entry[field]), None)
            for entry in self.web2.json("history", "usage")["paths"]
        }
        self.assertEqual(expected, advice)

    def test_a_suggestion_prefers_the_named_folder(self):
        self.put({folder / "docs/a b": b"x" for folder in (self.web1.folder, media(self.web1))})
        done = self.web1.cli("restore", "--folder", MEDIA, "docs/a%20b")
        self.assertIn(f"docs/a b in the folder {MEDIA}?", done.stderr)


class Guides(WatchingTest):
    """Acts out what the applications do to their files."""

    nodes = 3
    many_files = True

    def follow(self, guide):
        """Runs the guide's commands for caches and ignored files."""
        lines = "".join(manual.blocks(GUIDES, guide)).splitlines()
        for words in (shlex.split(line) for line in lines if line.startswith("web1# syncline")):
            if words[2] in ("cache", "ignore"):
                options = ("--folder", "uploads")
                self.farm.nodes[0].command(*words[2:4], *options, *words[6:])
        for node in self.farm.nodes:
            self.until_match(r"uploads: [1-9]", lambda: node.command("cache", "list"))
        self.settle()

    def settle(self):
        for node in self.farm.nodes:
            node.command("wait")

    def write(self, node, path, text):
        (node.folder / path).parent.mkdir(parents=True, exist_ok=True)
        (node.folder / path).write_text(text)

    def assert_everywhere(self, path, text):
        self.settle()
        for node in self.farm.nodes:
            file = node.folder / path
            self.assertEqual(text, file.read_text() if file.exists() else None, node.name)

    def flush_everywhere_under_traffic(self, directory):
        """Each server fills the cache, flushes it, and at once fills it again."""
        for node in self.farm.nodes:
            for n in range(250):
                self.write(node, f"{directory}/{n}", f"stale {node.name}")
        self.settle()
        for node in self.farm.nodes:
            shutil.rmtree(node.folder / directory, ignore_errors=True)
            for n in range(50):
                self.write(node, f"{directory}/{n}", f"fresh {node.name}")
        self.wait_equal()
        for node in self.farm.nodes:
            left = files_in(node.folder / directory).values()
            self.assertEqual([], [text for text in left if text.startswith(b"stale")])
            folder = node.status()["folders"][0]
            self.assertEqual((0, []), (folder["conflicts"], folder["alarms"]))
            self.assertEqual(0, node.json("history", "usage")["versions"])

    def test_drupal(self):
        web1, web2, web3 = self.farm.nodes
        self.follow("Drupal")
        self.flush_everywhere_under_traffic("css")
        thumbnail = "styles/thumbnail/public/a.jpg"
        self.write(web1, "a.jpg", "photo")
        self.write(web2, thumbnail, "small photo")
        self.assert_everywhere(thumbnail, "small photo")
        for path in ("a.jpg", thumbnail):
            (web3.folder / path).unlink()
        self.assert_everywhere(thumbnail, None)
        self.write(web1, "php/twig/page/.htaccess", "deny")
        self.settle()
        self.assertFalse((web2.folder / "php").exists())
        web1.command("restore", web1.folder / "a.jpg")
        self.assert_everywhere("a.jpg", "photo")

    def test_moodle(self):
        web1, web2, _ = self.farm.nodes
        self.follow("Moodle")
        store = "cache/cachestore_file/default_application"
        self.flush_everywhere_under_traffic(f"{store}/core_string")
        setting = f"{store}/core_config/cor-cache/core.cache"
        for path in (setting, "filedir/ab/cd/abcd", "muc/config.php", "temp/backup/1"):
            self.write(web1, path, "shared")
            self.assert_everywhere(path, "shared")
        (web2.folder / setting).unlink()
        self.assert_everywhere(setting, None)
        for path in ("localcache/theme.css", "sessions/sess_1"):
            self.write(web1, path, "own")
            self.settle()
            self.assertFalse((web2.folder / path).exists())


if __name__ == "__main__":
    e2e_case.main()
