"""The base of the tests that use the web page in headless Chromium.

A test fails on any error in the browser's console, and so on any refused request, unless it has
announced that error with expect_error(). Screenshots go to screenshots/ beside bin/.
"""
import os
import re
import shutil
import tempfile
import time

import e2e_case
import needs
from browser import Browser
from farm import tree
from watching import WatchingTest

SCREENSHOTS = e2e_case.BINARIES.parent / "screenshots"
# All that the page holds, whether it is visible or not.
WHOLE_PAGE = """[...document.querySelectorAll("body > :not(script), title")].map(e => e.outerHTML)
  .concat([...document.querySelectorAll("input")].map(e => e.value)).join()"""


class PageTest(WatchingTest):
    nodes = 3

    @classmethod
    def setUpClass(cls):
        needs.program("chromium")
        if os.geteuid() != 0:
            needs.user_namespaces()  # for Chromium's sandbox
        profile = tempfile.mkdtemp(prefix="syncline-browser-")
        cls.addClassCleanup(shutil.rmtree, profile, ignore_errors=True)
        cls.browser = Browser(profile, 60 * e2e_case.SLOWER)
        cls.addClassCleanup(cls.browser.close)

    def setUp(self):
        super().setUp()
        self.expected_errors = []
        self.browser.events.clear()
        self.browser.resize(1280, 900)
        self.use_zone("UTC")

    def tearDown(self):
        self.browser.open("about:blank")
        for method in ("Runtime.exceptionThrown", "Runtime.consoleAPICalled"):
            self.assertEqual([], self.browser.reported(method))
        for report in self.browser.reported("Log.entryAdded"):
            text = report["entry"]["text"]
            self.assertTrue(any(re.search(each, text) for each in self.expected_errors), report)

    def expect_error(self, pattern):
        self.expected_errors.append(pattern)

    def use_zone(self, name):
        self.browser.call("Emulation.setTimezoneOverride", timezoneId=name)

    def address(self, node):
        """Returns the page's address with a new token."""
        return node.ask("ui")["url"]

    def open(self, node):
        self.browser.open("about:blank")
        self.browser.open(self.address(node))
        self.shows("#servers", node.name)
        self.shows("#versions", "Enter the path")

    def shows(self, selector, pattern):
        return self.until_match(pattern, lambda: self.browser.text(selector))

    def click(self, selector, text=""):
        self.shows(selector, re.escape(text))
        self.browser.click(selector, text)

    def look_up(self, path):
        self.browser.enter("path", path)
        self.browser.press("Enter")

    def plan(self, pattern):
        """Waits for a plan that can be confirmed, and returns its text."""
        self.shows("dialog:has(#yes:enabled)", pattern)
        return self.browser.text("dialog")

    def verdict(self, mood, pattern):
        """Waits for the only result, checks it, dismisses it, and returns its text."""
        text = self.shows(".result:has(button)", "(?s).+")[0]
        self.assertRegex(text, pattern)
        self.assertEqual(text, self.browser.text(f".result.{mood}"), f"it is not {mood}")
        # A click could miss, because the result moves when the lists above it follow the action.
        self.browser.value("document.querySelector('.result button').focus()")
        self.browser.press("Enter")
        self.assertEqual("", self.browser.text("#results"))
        return text

    def confirm(self, plan, mood, verdict):
        self.plan(plan)
        self.browser.choose(self.browser.text("#yes"))
        return self.verdict(mood, verdict)

    def assert_disks(self, files, nodes=None):
        """The folders have just these files, {path: bytes}. A verdict has said so: no waiting."""
        for node in nodes or self.farm.nodes:
            self.assert_contents({path: tree.digest(data) for path, data in files.items()}, node)

    def write(self, node, files):
        """Uploads {path: bytes}, and waits until all servers have them."""
        for path, data in files.items():
            (node.folder / path).parent.mkdir(parents=True, exist_ok=True)
            (node.folder / path).write_bytes(data)
        self.wait_equal()

    def whole_second(self):
        """Returns a value for the rewind's form, in UTC, between earlier and later changes."""
        then = int(time.time()) + 1
        self.until(lambda: time.time() > then + 0.02, "the clock has moved on")
        return time.strftime("%FT%T", time.gmtime(then))

    def preview_rewind(self, value):
        self.browser.enter("rewind-time", value)
        self.click("#rewind button", "Preview")

    def add_folder(self, node, name):
        folder = node.folder.parent / name
        folder.mkdir()
        node.command("folder", "add", folder)
        return folder

    def assert_page_is_without(self, pattern):
        self.assertNotRegex(self.browser.value(WHOLE_PAGE), pattern)

    def screenshots(self, name, height=None):
        """Saves the page as a phone and a laptop show it, light and dark. Nothing may overflow."""
        for width in (360, 1280):
            for scheme in ("dark", "light"):
                file = SCREENSHOTS / f"{name}-{width}-{scheme}.png"
                self.assertEqual(width, self.browser.screenshot(file, width, scheme, height))
        self.browser.resize(1280, 900)
