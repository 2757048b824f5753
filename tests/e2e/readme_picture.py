#!/usr/bin/env python3
"""Makes the README's picture of the web page again, from three real nodes. Needs Debian's chromium.

    SYNCLINE_BIN=build/dev/bin tests/e2e/readme_picture.py
"""
import base64
import os

import e2e_case
from browser import Browser
from watching import WatchingTest

PICTURE = e2e_case.ROOT / "cli" / "manual" / "web-page.png"
WIDTH = 1000


class Picture(WatchingTest):
    nodes = 3

    def receiver(self):
        return next(
            (
                node
                for node in self.farm.nodes
                if any(t["done"] > t["size"] / 20 for t in node.status()["transfers"])
            ),
            None,
        )

    def test_take_it(self):
        second = self.farm.nodes[1]
        self.make_conflicts(
            {
                "prices.csv": (
                    b"item,price\ntea,3.20\ncoffee,3.50\n",
                    b"item,price\ntea,2.90\ncoffee,3.50\n",
                )
            }
        )
        browser = Browser(self.farm.directory, self.deadline(60))
        self.addCleanup(browser.close)
        browser.call(
            "Emulation.setDeviceMetricsOverride",
            width=WIDTH,
            height=2000,
            deviceScaleFactor=1,
            mobile=False,
        )
        self.restart(second, upload="4 MiB/s")
        self.upload(second, "2026/05/tour.mp4", os.urandom(100 << 20), nodes=1)
        receiver = self.until(self.receiver, "the large file is on its way")
        browser.open(receiver.command("ui").strip())
        self.until_match(r"(?s)tour.mp4.*about .* left", lambda: browser.text("#transfers"))
        self.until_match("prices.csv", lambda: browser.text("#conflicts"))
        browser.choose("uploads/prices.csv")
        self.until_match("tea,3.20", lambda: browser.text("ins"))
        browser.value("document.activeElement.blur()")
        # The charts of a farm that is a minute old are empty, and the version would soon be stale.
        browser.value(
            "for (const e of [document.querySelector('#charts').parentElement, "
            "document.querySelector('#about')])"
            "  e.style.display = 'none'"
        )
        height = (
            browser.value("document.querySelector('#conflicts').getBoundingClientRect().bottom")
            + 16
        )
        shot = browser.call(
            "Page.captureScreenshot",
            clip={"x": 0, "y": 0, "width": WIDTH, "height": height, "scale": 1},
        )
        self.assertIn("3 of 3", browser.text("#verdict"), "this machine is busy; try again")
        PICTURE.write_bytes(base64.b64decode(shot["data"]))


if __name__ == "__main__":
    e2e_case.main()
