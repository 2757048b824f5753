"""The lists of the web page: searching them, ticking conflicts, and comparing versions."""
import re
import unicodedata

import e2e_case
from page_case import PageTest

NAMES = ["old photo.jpg", "2026/gone.jpg", "Été.jpg", unicodedata.normalize("NFD", "ΟΔΌΣ.png")]


class Lists(PageTest):
    def assert_searches_find_the_names(self, field, rows):
        for search, found in (
            ("old%20photo.jpg", "old photo.jpg"),
            ("uploads/2026/gone.jpg", "2026/gone.jpg"),
            ("gone.jpg?ver=2", "2026/gone.jpg"),
            ("https://example.com/media/2026/gone.jpg#top", "2026/gone.jpg"),
            ("été", "Été.jpg"),
            (unicodedata.normalize("NFD", "ÉTÉ"), "Été.jpg"),
            ("%C3%A9t%C3%A9.JPG", "Été.jpg"),
            ("οδός", r"ΟΔΟ\u{301}Σ.png"),
        ):
            self.browser.enter(field, "nothing")
            self.shows(rows, r"\A\Z")
            self.browser.enter(field, search)
            self.shows(rows, rf"\Auploads/{re.escape(found)}\Z")

    def test_a_pasted_name_is_found_among_the_deleted_files(self):
        first = self.farm.nodes[0]
        self.write(first, {name: name.encode() for name in NAMES})
        for name in NAMES:
            (first.folder / name).unlink()
        self.wait_equal()
        self.open(first)
        self.shows("#deleted", "Été")
        self.assert_searches_find_the_names("deleted-search", "#deleted code")
        self.look_up("été.jpg")
        self.click("#versions .link", "Été.jpg in the folder uploads")
        self.shows("#versions", "Restore")

    def test_a_pasted_name_is_found_among_the_conflicts(self):
        first = self.farm.nodes[0]
        self.write(first, {"2026/other.jpg": b"other"})
        self.make_conflicts({name: (b"loser", b"winner") for name in NAMES})
        self.open(first)
        self.shows("#conflicts", "Été")
        self.assert_searches_find_the_names("conflict-search", "summary code")

    def test_a_server_finds_what_was_deleted_while_it_was_down(self):
        first, second, _ = self.farm.nodes
        second.stop()
        self.upload(first, "brief.jpg", b"picture", nodes=2)
        (first.folder / "brief.jpg").unlink()
        self.until(lambda: first.json("deleted"), "web1 knows of the deletion")
        second.start()
        self.farm.wait_linked(self.deadline(30))
        self.wait_equal()
        self.open(second)
        self.browser.enter("deleted-search", "BRIEF")
        self.shows("#deleted", r"\Auploads/brief.jpg\s+7 B · deleted on web1[^/]*\Z")
        self.click("#deleted button", "Undelete")
        self.confirm(r"To restore\n1 file", "good", r"Restored\n1 file")
        self.assert_disks({"brief.jpg": b"picture"})

    def test_a_server_undeletes_the_last_version_although_it_has_missed_it(self):
        first, second, _ = self.farm.nodes
        self.write(first, {"doc.txt": b"old"})
        second.stop()
        self.upload(first, "doc.txt", b"the last one", nodes=2)
        (first.folder / "doc.txt").unlink()
        self.until(lambda: not all(each["replaced"] for each in first.json("deleted")), "deleted")
        second.start()
        self.farm.wait_linked(self.deadline(30))
        self.wait_equal()
        self.open(second)
        self.shows("#deleted", "doc.txt")
        self.click("#deleted button", "Undelete")
        self.confirm(r"To restore\n1 file", "good", r"Restored\n1 file")
        self.assert_disks({"doc.txt": b"the last one"})

    def test_a_result_names_a_script_that_has_come_back(self):
        first = self.farm.nodes[0]
        self.write(first, {"shell.php": b"<?php"} | {f"{n}.jpg": b"%d" % n for n in range(30)})
        then = self.whole_second()
        for file in first.folder.glob("*.??[pg]"):
            file.unlink()
        self.wait_equal()
        self.open(first)
        self.preview_rewind(then)
        self.confirm("shell.php", "warn", r"Changes to check: 1\s+shell.php")

    def test_a_suggestion_is_a_link_into_the_chosen_folder(self):
        first = self.farm.nodes[0]
        media, *_ = [self.add_folder(node, "media") for node in self.farm.nodes]
        for folder in (first.folder, media):
            (folder / "docs").mkdir()
            self.until(lambda: first.cli("wait", folder / "docs").returncode == 0, "it is known")
        then = self.whole_second()
        self.open(first)
        self.browser.enter("folder", "media")
        self.look_up("docs ")
        self.click("#versions .link", "docs in the folder media")
        self.shows("#versions code", r"\Amedia/docs\Z")

        self.expect_error("status of 404")
        self.look_up("/files/docs")
        self.shows("#versions .link", r"\Adocs in the folder media\Z")
        self.browser.enter("rewind-folder", "media")
        self.browser.enter("rewind-path", "docs ")
        self.preview_rewind(then)
        self.click("dialog .link", "docs in the folder media")
        self.plan("Rewind docs in media")

    def test_ticks_stay_on_all_pages_and_the_plan_names_them(self):
        first = self.farm.nodes[0]
        self.make_conflicts({f"{n}.txt": (b"loser", b"winner") for n in range(25)})
        self.open(first)
        ticked = []
        for start in (1, 11, 21):
            if ticked:
                self.click("#conflicts button", "Older")
            self.shows("#conflicts", f"{start} to .* of 25")
            ticked += self.browser.text("summary code").split()[:4]
            for _ in range(4):
                self.browser.click("#conflicts input:not(:checked)")
        self.make_conflicts({f"new{n}.txt": (b"loser", b"winner") for n in range(5)}, others=25)
        self.shows("#conflicts", "21 to 30 of 30")
        self.click("#conflicts button", "Discard selected")
        self.assertCountEqual(ticked, re.findall(r"uploads/\S+", self.plan("Discard")))
        self.confirm("", "good", "Discarded 12 losing versions")
        left = {f"uploads/{conflict['path']}" for conflict in first.conflicts()}
        self.assertEqual((18, set()), (len(left), left & set(ticked)))
        self.shows("#ticked", r"\A0 selected")

    def test_a_long_change_shows_both_sides_and_marks_what_differs(self):
        sides = [
            b"".join(b"item %d costs %s each\n" % (n, price) for n in range(2_500))
            for price in (b"30", b"45")
        ]
        self.make_conflicts({"prices.txt": sides})
        self.open(self.farm.nodes[0])
        self.click("summary", "prices.txt")
        self.shows("details .note", "not all differences are shown")
        for side, price in (("del", 45), ("ins", 30)):
            row = f".diff > :first-child {side}"
            self.assertEqual(f"item 0 costs {price} each", self.browser.text(row))
            self.assertEqual(str(price), self.browser.text(f"{row} mark"))

    def test_control_characters_are_not_compared(self):
        first = self.farm.nodes[0]
        self.make_conflicts({"noise": (b"\x01" * 16_000_000, b"\x02" * 16_000_000)})
        self.open(first)
        self.click("summary", "noise")
        self.shows("details .note", "were not compared, because .* control characters")
        self.assertFalse(first.json("conflicts", "diff", "noise")["compared"])

    def test_a_card_names_the_pause_and_recovers(self):
        first = self.farm.nodes[0]
        self.make_conflicts({"a.txt": (b"loser", b"winner")})
        first.command("folder", "pause")
        self.open(first)
        self.expect_error("status of (403|404|503)")
        self.click("summary", "a.txt")
        self.shows("details .note", "not compared.*paused")
        first.command("folder", "resume", "uploads")
        self.shows("ins", "loser")


if __name__ == "__main__":
    e2e_case.main()
