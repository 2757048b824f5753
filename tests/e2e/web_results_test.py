"""The results of the web page's actions: checking them again, reloading, and the keyboard."""
import e2e_case
from page_case import PageTest

DONE = r"\ADone on every server\n"
# The node gets the next confirmation and answers it, but the page never hears of that.
LOSE_THE_VERDICT = """(send => { window.fetch = async (path, options) => {
  const response = await send(path, options);
  if (!options.body?.includes('"plan"') || (await response.clone().json()).done === false)
    return response;
  window.isLost = true;
  return new Promise(() => {});
}})(window.fetch.bind(window))"""
LOSE_THE_CONFIRMATION = """(send => { window.fetch = (path, options) =>
  options.body?.includes('"plan"') && !options.body.includes('"check"')
    ? Promise.reject(new Error()) : send(path, options);
})(window.fetch.bind(window))"""
FOCUS = "document.activeElement.innerText"


class Results(PageTest):
    def reload(self):
        address = self.browser.value("location.href")
        self.browser.open("about:blank")
        self.browser.open(address)

    def plan_a_rewind(self, before_the_plan=lambda: None):
        first = self.farm.nodes[0]
        self.write(first, {"a.txt": b"good", "b.txt": b"good"})
        then = self.whole_second()
        self.write(first, {"a.txt": b"noise", "b.txt": b"noise"})
        before_the_plan()
        self.open(first)
        self.shows("#deleted", ".")
        self.preview_rewind(then)
        self.plan(r"To revert\n2 files")

    def confirm_and_lose_the_verdict(self):
        self.browser.value(LOSE_THE_VERDICT)
        self.browser.click("#yes")
        self.until(lambda: self.browser.value("window.isLost ?? false"), "the node has answered")

    def test_checking_again_keeps_the_counts_and_a_later_edit(self):
        first, _, third = self.farm.nodes
        self.plan_a_rewind(lambda: third.command("folder", "pause"))
        self.browser.click("#yes")
        incomplete = r"(?s)Incomplete.*web3: [^\n]*paused.*Reverted\n2 files"
        self.shows(".result.bad", incomplete)
        self.upload(first, "a.txt", b"a later edit", nodes=1)
        self.click(".result button", "Check again")
        self.shows(".result.bad", "checked again")
        self.reload()
        self.shows(".result.bad", incomplete)
        third.command("folder", "resume", "uploads")
        self.wait_equal()
        self.shows("#verdict", "All is well")  # web1 has heard that the pause is over
        self.click(".result button", "Check again")
        self.shows(".result.good", DONE)
        self.assertNotIn("Rewind now", self.verdict("good", r"Reverted\n2 files"))
        self.assert_disks({"a.txt": b"a later edit", "b.txt": b"good"})

    def test_a_reload_during_a_rewind_keeps_its_verdict_and_a_later_edit(self):
        self.plan_a_rewind()
        self.confirm_and_lose_the_verdict()
        self.write(self.farm.nodes[1], {"a.txt": b"a later edit"})
        self.reload()
        self.shows(".result.good", DONE)
        self.assertNotIn("interrupted", self.verdict("good", r"Reverted\n2 files"))
        self.assert_disks({"a.txt": b"a later edit", "b.txt": b"good"})
        self.reload()
        self.shows("#servers", "web1")
        self.assertEqual("", self.browser.text("#results"))

    def test_a_rewind_that_never_began_is_not_called_done(self):
        first = self.farm.nodes[0]
        self.plan_a_rewind()
        self.expect_error("net::ERR_|status of 401")
        first.kill9()
        self.browser.click("#yes")
        self.shows(".result.warn", "The outcome is unknown")
        first.start()
        self.farm.wait_linked(self.deadline(30))
        self.browser.call("Page.navigate", url=self.address(first))
        self.assertNotIn("Rewind now", self.shows(".result.warn", "(?s)This is not done.*")[0])
        self.assert_disks({"a.txt": b"noise", "b.txt": b"noise"})

    def test_a_lost_confirmation_is_not_called_done(self):
        self.plan_a_rewind()
        self.browser.value(LOSE_THE_CONFIRMATION)
        self.browser.click("#yes")
        self.shows(".result.warn", "This is not done")
        self.assert_disks({"a.txt": b"noise", "b.txt": b"noise"})

    def test_keep_both_names_its_copy_after_the_node_was_killed(self):
        first = self.farm.nodes[0]
        self.make_conflicts({"a.txt": (b"loser", b"winner")})
        copy = f"a-{first.conflicts()[0]['id']}.txt"
        self.open(first)
        self.click("summary", "a.txt")
        self.shows("del", "winner")
        self.click("#conflicts button", "Keep both")
        self.plan(copy)
        self.confirm_and_lose_the_verdict()
        self.expect_error("net::ERR_|status of 401")
        first.kill9()
        first.start()
        self.farm.wait_linked(self.deadline(30))
        self.wait_equal()
        self.open(first)
        self.shows(".result.good", DONE)
        self.verdict("good", f"Restored as {copy}")
        self.assert_disks({"a.txt": b"winner", copy: b"loser"})

    def test_a_file_that_has_lost_against_a_directory_is_kept_beside_it(self):
        first, second, _ = self.farm.nodes
        second.stop()
        (second.folder / "docs").write_bytes(b"loser")
        self.whole_second()
        self.upload(first, "docs/a.txt", b"winner", nodes=1)
        second.start()
        (conflict,) = self.until(first.conflicts, "the conflict")
        self.until(lambda: first.ask("show", id=conflict["id"])["loser_file"], "the loser")
        self.wait_equal()
        self.open(first)
        self.expect_error("status of 403")
        self.click("summary", "docs")
        self.click("#conflicts button", "Restore losing version")
        self.shows("dialog", "docs is a directory with files in it")
        self.assertEqual("", self.browser.text("#yes:enabled"))
        self.click("#plan button", "Keep both")
        copy = f"docs-{conflict['id']}"
        self.confirm(f"To be restored as {copy}", "good", f"Restored as {copy}")
        self.assert_disks({"docs/a.txt": b"winner", copy: b"loser"})

    def test_the_focus_is_on_the_latest_result_and_the_others_are_folded(self):
        first = self.farm.nodes[0]
        self.write(first, {name: name.encode() for name in "abc"})
        for name in "abc":
            (first.folder / name).unlink()
        self.wait_equal()
        self.open(first)
        for left in (3, 2, 1):
            self.shows("#deleted button", rf"\A(Undelete\s*){{{left}}}\Z")
            self.browser.choose("Undelete")
            self.plan("Bring back")
            self.browser.choose("Undelete")
            self.shows(".result.good h3", rf"\A(Done on every server\s*){{{4 - left}}}\Z")
            self.assertRegex(self.browser.value(FOCUS), rf"(?s){DONE}.*Restored\n1 file")
        height = self.browser.value("document.getElementById('results').offsetHeight")
        self.assertLess(height, 900 / 3)
        self.screenshots("results", height=740)
        for _ in range(3):
            self.browser.press("Tab")
            self.assertEqual("Dismiss", self.browser.value(FOCUS))
            self.browser.press("Enter")
        self.assertEqual("", self.browser.text("#results"))


if __name__ == "__main__":
    e2e_case.main()
