"""The buttons of the web page. Each is judged by its plan, by its verdict, and by all disks."""
import os
import shutil
import time

import e2e_case
from page_case import PageTest
from watching import configure

DONE = r"\ADone on every server\n"
OUT_OF_DATE = "nothing was changed, because the plan that you confirmed is out of date"
PHOTOS = {f"photos/{n}.jpg": b"picture %d" % n for n in range(30)}
NOISE = b"encrypted!"  # as long as a picture: a shorter file would pass for an optimised one


class Actions(PageTest):
    def raise_alarms_early(self):
        self.farm.nodes[0].command("config", "set", "mass_change_files", "10", "--yes")

    def test_a_rewind_confirms_only_the_plan_that_was_shown(self):
        first, second, third = self.farm.nodes
        good = {"2026/a.jpg": b"a", "terms.txt": b"terms"}
        self.write(second, good)
        then = self.whole_second()
        (second.folder / "2026/a.jpg").unlink()
        self.write(second, {"terms.txt": b"noise", "new.jpg": b"new"})
        self.open(first)
        self.preview_rewind(then)
        self.plan(
            r"(?s)whole folder uploads to .* UTC\?.*To restore\n1 file\nTo revert\n1 file"
            r".*a.jpg\sback.*terms.txt\sreverted.*Newer files that stay: 1"
        )
        self.screenshots("plan", height=740)

        self.write(third, {"terms.txt": b"an edit that the preview has not shown"})
        self.browser.click("#yes", count=2)
        self.plan(OUT_OF_DATE)
        self.assert_disks(
            {"terms.txt": b"an edit that the preview has not shown", "new.jpg": b"new"}
        )
        self.browser.click("#yes", count=2)
        self.shows(".result.good", DONE)
        self.screenshots("verdict", height=740)
        self.verdict("good", r"(?s)Folder\nuploads\nRestored\n1 file\nReverted\n1 file.*stay: 1")
        self.assert_disks({**good, "new.jpg": b"new"})

        self.use_zone("Asia/Kolkata")
        self.shows("#zone", "Asia/(Kolkata|Calcutta)")
        self.expect_error("status of 400")
        self.preview_rewind("2099-01-01T12:00")
        self.shows("dialog .note", r"in the future.* 1 Jan 2099, 12:00:00 UTC\+05:30\Z")
        self.assertEqual("", self.browser.text("#yes:enabled"))

    def test_a_rewind_of_a_mistyped_path_shows_the_nodes_suggestion(self):
        first = self.farm.nodes[0]
        self.write(first, {"2026/a.jpg": b"a"})
        then = self.whole_second()
        self.open(first)
        self.expect_error("status of 404")
        self.browser.enter("rewind-path", "2026 ")
        self.preview_rewind(then)
        self.shows("dialog .note.bad", "did you mean 2026 in the folder uploads")

    def test_a_paused_server_is_named_before_and_after(self):
        first, second, third = self.farm.nodes
        self.raise_alarms_early()
        self.make_conflicts({"offer.txt": (b"loser", b"winner")})
        self.write(second, {**PHOTOS, "terms.txt": b"the good text"})
        self.write(third, {"terms.txt": b"a mistake"})
        for path in PHOTOS:
            (second.folder / path).unlink()
        self.wait_equal()
        third.command("folder", "pause")
        self.open(first)
        self.shows("#servers", "paused")

        def confirm(title):
            self.confirm(
                f"(?s){title}.*web3: [^\n]*paused", "bad", "(?s)Incomplete.*web3: .*paused"
            )

        self.look_up("terms.txt")
        self.click("#versions button", "Restore")
        confirm("Restore uploads/terms.txt as of")
        self.click("summary", "offer.txt")
        self.click("#conflicts button", "Restore losing version")
        confirm("Restore the losing version of uploads/offer.txt")
        self.click("#alarms button", "Bring the files back")
        confirm("Undo the changes of web2 in uploads")
        self.assert_disks(
            {**PHOTOS, "offer.txt": b"loser", "terms.txt": b"the good text"}, [first, second]
        )
        self.assert_disks({"offer.txt": b"winner", "terms.txt": b"a mistake"}, [third])

    def test_an_incomplete_undo_can_be_checked_again_after_its_alarm_has_ended(self):
        first, second, third = self.farm.nodes
        self.raise_alarms_early()
        self.write(second, PHOTOS)
        self.write(second, dict.fromkeys(PHOTOS, NOISE))
        third.command("folder", "pause")
        self.open(first)
        self.shows("#servers", "paused")
        self.click("#alarms button", "Bring the files back")
        self.plan("web3: .*paused")
        self.browser.click("#yes")
        self.shows(".result.bad", "(?s)Incomplete.*folder resume uploads.*Check again")
        third.command("folder", "resume", "uploads")
        self.wait_equal()
        self.shows("#verdict", "All is well")  # web1 has heard that the pause is over
        self.click(".result button", "Check again")
        self.shows(".result.good", DONE)
        self.verdict("good", "checked again")
        self.assert_disks(PHOTOS)

    def test_an_attack_is_undone_and_what_remains_is_named(self):
        first, second, _ = self.farm.nodes
        self.raise_alarms_early()
        self.write(second, PHOTOS)
        self.open(first)

        def lock(paths):
            for path in paths:
                (second.folder / f"{path}.locked").write_bytes(b"locked " + path.encode())
                (second.folder / path).unlink()

        lock(list(PHOTOS)[:20])
        self.shows("#alarms", "web2 has deleted or rewritten 20 files in uploads")
        self.browser.tab_to("Bring the files back")
        self.write(second, {"shell.php": b"<?php"})
        lock(list(PHOTOS)[20:])
        ended = time.monotonic()
        self.shows("#alarms", "rewritten 30 files")
        # Without a pause, the node would take the next deletion for a part of the attack.
        self.until(lambda: time.monotonic() > ended + self.deadline(4), "the attack is over")
        (second.folder / "shell.php").unlink()
        self.wait_equal()
        self.screenshots("alarm")
        self.browser.press("Enter")  # the button has kept the focus

        remains = r"Newer files that stay: 30\n.*\.locked.*syncline reject [^\n]* --remove-new"
        self.assertNotRegex(self.plan(rf"(?s)To restore\n30 files.*{remains}"), r"shell.php\sback")
        self.confirm("", "warn", rf"(?s)something remains.*Restored\n30 files.*{remains}")
        locked = {f"{path}.locked": b"locked " + path.encode() for path in PHOTOS}
        self.assert_disks({**PHOTOS, **locked})

    def test_an_attack_on_the_ignore_rules_is_not_called_undone(self):
        first, second, _ = self.farm.nodes
        self.raise_alarms_early()
        self.write(first, PHOTOS)
        self.write(second, dict.fromkeys(PHOTOS, NOISE))
        self.write(second, {".synclineignore": b"photos/\n"})
        self.until(lambda: first.status()["folders"][0]["rules"], "web1 has the rules")
        self.open(first)
        self.click("#alarms button", "Bring the files back")
        advice = r"ignored by .synclineignore.*syncline rewind uploads/.synclineignore"
        self.confirm(f"(?s){advice}", "bad", f"(?s)Incomplete.*{advice}")
        self.assert_disks({**dict.fromkeys(PHOTOS, NOISE), ".synclineignore": b"photos/\n"})

    def test_an_alarm_without_a_history_offers_only_approval(self):
        first, second, _ = self.farm.nodes
        first.command("config", "set", "days", "0", "--yes")
        self.raise_alarms_early()
        self.write(second, PHOTOS)
        shutil.rmtree(second.folder / "photos")
        self.wait_equal()
        self.open(first)
        # While the alarm still counts, a confirmation brings a new plan instead of a verdict.
        self.shows(
            "#alarms", r"(?s)web2 has deleted.* 30 files.*cannot undo.*Approve the changes\Z"
        )
        self.click("#alarms button", "Approve")
        self.confirm(r"(?s)Folder\nuploads\nFiles\n30", "good", DONE)
        self.shows("#verdict", "All is well")
        self.assert_disks({})

    def test_conflicts_without_a_history(self):
        first, _, third = self.farm.nodes
        first.command("config", "set", "days", "0", "--yes")
        self.make_conflicts({name: (b"loser", b"winner") for name in ("a.txt", "b.txt", "c.txt")})
        self.wait_equal()
        self.open(first)
        self.shows("#deleted", "The history is off")

        self.click("summary", "a.txt")
        self.shows("del", "winner")
        self.click("#conflicts button", "Restore losing version")
        self.plan("the history is off")
        self.write(third, {"a.txt": b"unseen"})
        self.shows("details[open] del", "unseen")  # the card stays open, and follows
        self.browser.click("#yes")
        self.plan(f"(?s){OUT_OF_DATE}.*changed since it was compared.*Current\nweb3")
        verdict = self.confirm("", "good", "The replaced file was copied to /")
        copies = verdict.partition("copied to ")[2].strip()
        with open(f"{copies}/a.txt", "rb") as copy:
            self.assertEqual(b"unseen", copy.read())

        self.shows("#conflicts", r"(?s)\A(?!.*a.txt)")
        self.click("summary", "b.txt")
        self.shows("del", "winner")
        self.click("#conflicts button", "Discard losing version")
        self.confirm("b.txt in the folder uploads will be deleted for good", "good", "Discarded 1 ")

        copy = f"c-{first.conflicts()[0]['id']}.txt"
        self.shows("#conflicts", r"(?s)\A(?!.*b.txt)")
        self.click("summary", "c.txt")
        self.shows("del", "winner")
        self.click("#conflicts button.primary", "Keep both")
        self.confirm(f"To be restored as {copy}", "good", f"Restored as {copy}")
        self.assert_disks(
            {"a.txt": b"loser", "b.txt": b"winner", "c.txt": b"winner", copy: b"loser"}
        )
        self.assertEqual([[]] * 3, [node.conflicts() for node in self.farm.nodes])

    def test_undelete_a_file_and_directories(self):
        first, second, _ = self.farm.nodes
        album = {f"album/{n}.jpg": b"%d" % n for n in range(200)}
        kept = {**album, **PHOTOS, "avatar.jpg": b"old"}
        self.write(second, {**kept, "draft.txt": b"draft"})
        (second.folder / "draft.txt").rename(second.folder / "final.txt")
        (second.folder / "avatar.jpg").unlink()
        for directory in ("photos", "album"):
            self.wait_equal()
            shutil.rmtree(second.folder / directory)
        self.write(second, {"avatar.jpg": b"a new one"})
        self.open(first)
        self.shows(
            "#deleted",
            r"\Auploads/album/\s+200 files .*\s+Undelete\s+uploads/photos/\s+30 files .*"
            r"\s+Undelete\s+uploads/avatar.jpg\s+3 B · deleted on web2 .*\s+Undelete\Z",
        )

        self.click("#deleted button", "Undelete")
        self.confirm(r"To restore\n200 files", "good", r"Restored\n200 files")
        self.look_up("photos")
        self.click("#versions button", "Restore")
        self.confirm(r"To restore\n30 files", "good", r"Restored\n30 files")
        self.assert_disks({**kept, "avatar.jpg": b"a new one", "final.txt": b"draft"})

        for search in ("AVA*.JPG", "vATa"):
            self.browser.enter("deleted-search", "nothing")
            self.shows("#deleted", r"\ANo such file was deleted since")
            self.browser.enter("deleted-search", search)
            self.shows("#deleted", r"\Auploads/avatar.jpg")
        self.click("#deleted button", "Undelete")
        self.shows("dialog .note.warn", "replace")
        self.confirm(r"To revert\n1 file", "good", DONE)
        self.assert_disks({**kept, "final.txt": b"draft"})

    def test_the_search_finds_a_path_that_only_one_folder_has(self):
        first = self.farm.nodes[0]
        media, *_ = [self.add_folder(node, "media") for node in self.farm.nodes]
        for path in (first.folder / "u7/a.jpg", media / "u8/b.jpg"):
            path.parent.mkdir()
            path.write_bytes(b"picture")
            self.until(lambda: first.cli("wait", path).returncode == 0, "the file is published")
            path.unlink()
        self.open(first)
        self.shows("#deleted", r"(?s)(?=.*uploads/u7/a.jpg)(?=.*media/u8/b.jpg)")
        for search, found in (
            ("/u7/a.jpg", "uploads/u7/a.jpg"),
            ("/u8/b.jpg", "media/u8/b.jpg"),
            (str(first.folder / "u7"), "uploads/u7/a.jpg"),
        ):
            self.browser.enter("deleted-search", search)
            self.shows("#deleted", rf"\A{found}\s[^/]*\Z")

    def test_a_killed_rewind_is_unknown_and_then_shown(self):
        first, second, third = self.farm.nodes
        video = os.urandom(4 << 20)
        self.write(first, {"secret.mp4": video})
        then = self.whole_second()
        self.write(first, {"secret.mp4": b"noise"})
        for node in (second, third):  # only these have the video, and now the rewind takes minutes
            self.restart(node, upload="10 KiB/s")
        self.open(first)
        self.look_up("secret.mp4")
        self.shows("#versions", "current")  # these rows move the button below them
        self.preview_rewind(then)
        self.plan("secret.mp4")
        self.browser.click("#yes")
        self.shows(".result", "(?s)Working.*Restoring: 1 of 1 file")
        self.browser.tab_to("Preview")
        self.browser.press("Enter")
        self.assertEqual("", self.browser.text("dialog"), "no second action meanwhile")

        self.expect_error("net::ERR_|status of 401")
        first.kill9()
        self.shows(".result.warn", "(?s)The outcome is unknown.*Rewind the whole folder uploads")
        self.shows("#verdict", "does not answer")
        first.start()
        self.shows(".result.warn", "(?s)The outcome is unknown.*syncline ui")
        self.assert_page_is_without("secret")
        for node in (second, third):
            node.stop()
            configure(node, upload="100 MiB/s")
            node.start()
        self.farm.wait_linked(self.deadline(30))
        self.wait_equal(also=lambda: (first.folder / "secret.mp4").stat().st_size == len(video))
        self.browser.call("Page.navigate", url=self.address(first))
        self.shows(".result.good", DONE)
        self.verdict("good", "was interrupted")
        self.assert_disks({"secret.mp4": video})


if __name__ == "__main__":
    e2e_case.main()
