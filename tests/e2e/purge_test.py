"""What `history purge` selects, and what it says of the contents that remain."""
import os
import re
import shutil
import subprocess
import time

import e2e_case
import needs
from terminal import Terminal

SECRET = b"the number of a passport"
STALL_TIMEOUT_S = 20
ERASED = "erased on all servers\n"


class Purge(e2e_case.ClusterTest):
    nodes = 2

    def setUp(self):
        super().setUp()
        self.one, self.two = self.farm.nodes
        self.folder = self.one.folder

    def sync(self):
        self.one.command("wait", self.folder, "--strict", "--timeout", "100s", timeout=120)

    def write(self, files):
        for path, contents in files.items():
            (self.folder / path).parent.mkdir(exist_ok=True)
            (self.folder / path).write_bytes(contents)
        self.sync()

    def delete(self, *paths):
        for path in paths:
            (self.folder / path).unlink()
        self.sync()

    def rename(self, old, new):
        (self.folder / old).rename(self.folder / new)
        self.sync()

    def purge(self, *arguments):
        return self.one.cli("history", "purge", *arguments, "--yes", timeout=300)

    def assert_erased(self, *arguments):
        done = self.purge(*arguments)
        self.assertEqual(0, done.returncode, done.stderr)
        self.assertTrue(done.stdout.startswith(ERASED), done.stdout)
        return done.stdout

    def assert_left_over(self, path, left):
        """Returns what the command has printed."""
        done = self.purge(path)
        self.assert_refused(done, 1, f"remain in the history of {left}")
        return done

    def test_a_file_that_is_deleted_during_the_question_is_not_erased(self):
        for target in ("d", "d/*", "d/current"):
            self.write({"d/current": SECRET})
            self.write({"d/current": target.encode()})
            terminal = Terminal(self, self.one, "history", "purge", target)
            self.assertIn("NOT erased: 1 current file", terminal.await_question())
            self.delete("d/current")
            self.assertEqual(0, terminal.answer("y").returncode)
            self.assertEqual(set(), self.copies())
            self.two.command("restore", "d/current")
            self.assertEqual(target, (self.folder / "d/current").read_text())

    def test_a_copy_under_a_later_name_fails_the_purge_until_its_advice_is_followed(self):
        self.write({"passport.jpg": SECRET, "trash/other": b"other"})
        self.rename("passport.jpg", "trash/1")
        time.sleep(2.2)  # or the second name would pass for an earlier one, which is erased at once
        self.delete("trash/1")
        for _ in range(2):
            done = self.assert_left_over("passport.jpg", "trash/1")
        self.assert_left_over("pass*", "trash/1")
        elsewhere = self.two.cli("history", "purge", "passport.jpg", "--yes", timeout=300)
        self.assert_refused(elsewhere, 1, "remain in the history of trash/1")
        self.assert_erased(re.search("`syncline history purge (.*?)`", done.stderr)[1])
        self.assert_erased("passport.jpg")
        self.assertEqual(set(), self.copies())

    def test_an_empty_file_has_no_copies(self):
        self.write({"lock": b""})
        self.write({"other": b""})
        self.delete("lock", "other")
        self.assertNotIn("other", self.assert_erased("lock"))

    def test_a_pattern_with_a_slash_counts_from_the_top_and_takes_no_directory(self):
        (self.folder / "a/d").mkdir(parents=True)
        (self.folder / "d/photos").mkdir(parents=True)
        files = {name: name.encode() for name in ("d/photo", "a/d/photo", "d/photos/cat")}
        self.write(files)
        self.delete(*files)
        self.assert_erased("d/photo*")
        self.assertEqual({"a/d/photo", "d/photos/cat"}, self.past_paths())
        self.assert_erased("d/photo*/")
        self.assertEqual({"a/d/photo"}, self.past_paths())

    def test_a_pattern_takes_no_deleted_directory_and_finds_nothing_in_a_directorys_name(self):
        self.write({"photo": SECRET, "photos/cat": b"a cat", "albums/dog": b"a dog"})
        shutil.rmtree(self.folder / "photos")
        self.delete("photo", "albums/dog")
        self.assert_erased("photo*")
        self.assertEqual({"photos/cat", "albums/dog"}, self.past_paths() - {"photos"})
        self.assert_refused(self.purge("album*"), 1, "knows")

    def test_a_file_that_is_restored_during_the_question_is_not_called_erased(self):
        self.write({"passport.jpg": SECRET})
        self.delete("passport.jpg")
        terminal = Terminal(self, self.one, "history", "purge", "passport.jpg")
        terminal.await_question()
        self.two.command("restore", "passport.jpg")
        self.assertIn("NOT erased: 1 current file", terminal.answer("y").stdout)

    def test_only_a_star_is_a_wildcard(self):
        self.write({"a/scan1.jpg": SECRET, "[a]/scan1.jpg": b"another one"})
        self.delete("a/scan1.jpg", "[a]/scan1.jpg")
        self.assert_refused(self.purge(self.folder / "a/scan[1].jpg"), 1, "knows no")
        self.assert_erased(self.folder / "[a]/scan*")
        self.assertFalse(self.copies(b"another one"))
        self.one.command("restore", self.folder / "a/scan1.jpg")

    def test_a_pattern_for_all_files_needs_the_folders_own_path(self):
        self.write({"a/passport.jpg": SECRET})
        self.delete("a/passport.jpg")
        link = self.folder.with_name("7")
        link.symlink_to(self.folder)
        for path, cwd in (("*", link), ("./*", link), (link / "*.*", "/"), (link / "**/*", "/")):
            done = self.one.cli("history", "purge", path, "--yes", cwd=cwd)
            self.assert_refused(done, 1, "whole folder")
        self.assertTrue(self.copies())
        self.assert_erased(self.folder / "**")

    def test_an_ignored_thumbnail_in_a_deleted_directory_is_named(self):
        self.write({".synclineignore": b"*.webp\n", "u/face.jpg": SECRET})
        (self.two.folder / "u/face.webp").write_bytes(SECRET)
        shutil.rmtree(self.folder / "u")
        self.assert_refused(self.purge(self.folder / "u"), 1, "web2", "u/face.webp")

    def copies(self, contents=SECRET):
        found = set()
        for node in self.farm.nodes:
            for directory, _, names in (*os.walk(node.folder), *os.walk(node.store())):
                for name in names:
                    try:
                        with open(os.path.join(directory, name), "rb") as file:
                            if contents in file.read():
                                found.add(file.name)
                    except FileNotFoundError:
                        pass
        return found

    def past_paths(self):
        return {entry["path"] for entry in self.two.json("deleted")}

    def test_ignored_copies_are_named_until_they_are_deleted(self):
        self.write({"private/passport.pdf": SECRET})
        for rule, path in (("*.pdf", "private"), ("/private/", "private/passport.pdf")):
            self.write({".synclineignore": rule.encode()})
            (self.folder / "private/passport.pdf").unlink(missing_ok=True)
            self.assert_refused(
                self.purge(path), 1, "web2 (an ignore rule keeps private/passport.pdf"
            )
        (self.two.folder / "private/passport.pdf").unlink()
        self.assert_erased("private/passport.pdf")
        self.assertEqual(set(), self.copies())

    def test_a_pattern_finds_ignored_files_that_were_never_synced(self):
        self.write(
            {".synclineignore": b"/cache/\n*.webp\n", "d/face.jpg": SECRET, "d/cat.jpg": b"c"}
        )
        self.delete("d/face.jpg")
        (self.two.folder / "cache/150").mkdir(parents=True)
        for path in ("cache/150/face.jpg", "cache/other.jpg", "d/cat.webp"):
            (self.two.folder / path).write_bytes(SECRET)
        self.assert_refused(self.purge("face*"), 1, "web2 (an ignore rule keeps cache/150/face.jpg")
        self.assert_refused(self.purge("d/cat*"), 1, "web2 (an ignore rule keeps d/cat.webp")
        (self.two.folder / "cache/150/face.jpg").unlink()
        self.assert_erased("face*")

    def test_a_file_that_nobody_has_deleted_is_not_called_erased(self):
        self.write({"d/passport": SECRET})
        self.write({"d/passport": b"blurred"})
        for path in ("d/passport", "d", "d/pass*"):
            done = self.purge(path)
            self.assertEqual(0, done.returncode, done.stderr)
            self.assertNotIn(ERASED, done.stdout)
            self.assertIn("NOT erased: 1 current file", done.stdout)
        self.assertEqual(set(), self.copies())

    def test_earlier_names_are_erased_up_to_their_rename(self):
        self.write({"z.part": SECRET + b"1"})
        self.write({"z.part": SECRET + b"12"})
        self.rename("z.part", "scan.jpg")
        self.write({"scan.jpg": SECRET + b"123"})
        self.rename("scan.jpg", "passport.jpg")
        self.write({"scan.jpg": b"another scan, which is larger than the passport"})
        self.delete("scan.jpg", "passport.jpg")
        self.assertIn("  scan.jpg\n  z.part\n", self.assert_erased("passport.jpg"))
        self.assertEqual(set(), self.copies())
        self.one.command("restore", "scan.jpg")
        self.assertIn(b"another scan", (self.folder / "scan.jpg").read_bytes())

    @e2e_case.own_folders
    def test_a_server_without_privileges_need_not_search_lost_and_found(self):
        needs.root()
        self.write({"passport.jpg": SECRET})
        self.delete("passport.jpg")
        self.two.stop()
        (self.two.folder / "lost+found").mkdir(0o700)
        shutil.chown(self.two.folder / "lost+found", "nobody")
        self.two.start(["setpriv", "--bounding-set=-dac_override,-dac_read_search"])
        self.two.wait_ready(self.deadline(30))
        self.assert_erased("passport*")

    def test_a_caller_can_save_the_search_for_earlier_names(self):
        self.write({"contract.pdf": SECRET})
        self.rename("contract.pdf", "signed.pdf")
        self.delete("signed.pdf")
        self.one.ask("purge", path="signed.pdf", never_renamed=True)
        self.assertEqual({"contract.pdf"}, self.past_paths())

    def test_the_past_of_other_files_stays(self):
        self.write({"prices": b"the first prices", "bob.png": b"his photo", "tmp/x": b"a draft"})
        self.write({"prices": SECRET, "bob.png": b"a default picture"})
        shutil.rmtree(self.folder / "tmp")
        self.write({"tmp": b"an upload", "purged/x": b""})
        self.rename("tmp", "purged/upload")
        self.rename("prices", "purged/prices.bak")
        self.write({"prices": b"new prices", "purged/alice.png": b"a default picture"})
        self.delete("bob.png")
        shutil.rmtree(self.folder / "purged")
        self.assertIn("prices: was renamed", self.assert_left_over("purged", "bob.png").stdout)
        for contents in (b"the first prices", b"his photo", b"a draft"):
            self.assertTrue(self.copies(contents), contents)

    def test_what_may_belong_to_another_file_is_named_and_stays(self):
        self.write({"upload.tmp": b"somebody else's file, which is rather long"})
        self.delete("upload.tmp")
        self.write({"upload.tmp": SECRET * 2, "chunks": SECRET, "copy.jpg": SECRET * 2})
        (self.folder / "chunks").unlink()
        self.rename("upload.tmp", "passport.jpg")
        self.delete("passport.jpg")
        said = self.assert_left_over("passport.jpg", "upload.tmp").stdout
        self.assertRegex(said, "upload.tmp: was renamed .* other files have had this name")
        self.assertIn("copy.jpg: exists, and has the same contents", said)
        self.assertRegex(said, "chunks: was deleted .* may be a part")
        self.assertEqual({"upload.tmp", "chunks"}, self.past_paths())

        self.say("a second purge names those that are left, also after a restart")
        self.assert_erased("chunks")
        self.one.stop()
        self.one.start()
        self.farm.wait_linked(self.deadline(60))
        said = self.assert_left_over("passport.jpg", "upload.tmp").stdout
        self.assertEqual(["upload.tmp", "copy.jpg"], re.findall(r"(?m)^  (.*?): ", said))

    def test_the_files_of_ransomware_do_not_take_the_originals_along(self):
        self.one.command("config", "set", "mass_change_files", "10")
        photos = {f"{n}.jpg": f"photo {n}".encode() for n in range(40)}
        self.write(photos)
        self.rename("0.jpg", "0.jpg.locked")
        for name in list(photos)[1:]:
            (self.folder / name).unlink()
        e2e_case.wait_until(
            lambda: self.one.status()["folders"][0]["alarms"], "the alarm", self.deadline(60)
        )
        (self.folder / "0.jpg.locked").unlink()
        self.assertIn("0.jpg: was renamed", self.purge("*.locked").stdout)
        self.assertIn("0.jpg", self.past_paths())

    def test_a_pattern_takes_the_thumbnails_that_its_question_has_shown(self):
        names = ("d/photo.jpg", "d/photo-150x150.jpg")
        self.write({**{name: SECRET + name.encode() for name in names}, "d/other.jpg": b"other"})
        self.delete(*names, "d/other.jpg")
        plan = self.one.json("history", "purge", "d/photo*", "--dry-run")
        self.assertEqual(sorted(names), plan["matches"])
        self.assertEqual({*names, "d/other.jpg"}, self.past_paths())
        terminal = Terminal(self, self.one, "history", "purge", "d/photo*")
        self.assertIn("history of 2 paths in the folder uploads", terminal.await_question())
        self.write({"d/photo-of-a-cat.jpg": b"cat"})
        self.delete("d/photo-of-a-cat.jpg")
        self.assertEqual(0, terminal.answer("y").returncode)
        self.assertEqual(set(), self.copies())
        self.assertEqual({"d/other.jpg", "d/photo-of-a-cat.jpg"}, self.past_paths())

    def test_what_selects_nothing_is_refused_by_its_name(self):
        self.assert_refused(self.purge("O'Brien.jpg"), 1, "knows no O'Brien.jpg in the folder")
        self.assert_refused(self.purge("*.png"), 1, "knows no *.png")
        self.assert_refused(self.purge("[a*"), 1, "bad pattern")
        self.one.command("folder", "add", self.folder.with_name("media"))
        self.assert_refused(self.purge("*.png"), 1, "--folder")

    def test_a_program_gets_one_reply_at_the_end(self):
        self.write({"passport": SECRET})
        self.delete("passport")
        self.assertEqual([], self.one.ask("purge", path="passport")["absent"])
        self.assertEqual(set(), self.copies())

    def test_more_paths_and_versions_than_fit_a_page(self):
        self.one.command("config", "set", "mass_change_files", "1000000")
        self.write(
            {f"{top}/{n}": SECRET + f"{top}{n}".encode() for top in "ab" for n in range(1100)}
        )
        for top in "ab":
            shutil.rmtree(self.folder / top)
        self.sync()
        self.assert_erased("a")
        self.assertIn("and 1080 more", self.assert_erased("./b/*"))
        self.assertEqual(set(), self.copies())

    def test_a_slow_server_is_awaited_while_it_makes_progress(self):
        needs.program("strace")
        self.write({f"d/{n}": SECRET + str(n).encode() for n in range(100)})
        shutil.rmtree(self.folder / "d")
        self.sync()
        self.two.stop()
        slow_removal = ["-e", "trace=unlinkat", "-e", "inject=unlinkat:delay_enter=250ms"]
        self.two.process = self.two.host.popen(
            ["strace", "-Df", "--seccomp-bpf", "-o", os.devnull, *slow_removal]
            + [self.farm.binaries / "syncline", "run", "--home", self.two.home],
            stderr=subprocess.DEVNULL,
            env=os.environ | {"ASAN_OPTIONS": "detect_leaks=0"},  # that check fails under strace
        )
        self.two.wait_ready(self.deadline(120))
        self.farm.wait_linked(self.deadline(30))
        began = time.monotonic()
        self.assert_erased("d")
        self.assertLess(STALL_TIMEOUT_S, time.monotonic() - began)
        self.assertEqual(set(), self.copies())


if __name__ == "__main__":
    e2e_case.main()
