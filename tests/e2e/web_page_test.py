"""The web page in headless Chromium, by keyboard alone. Screenshots go to screenshots/ beside bin/.
"""
import os
import shutil
import struct
import tempfile
import time
import zlib

import e2e_case
import needs
from browser import Browser
from watching import WatchingTest, http_token, request

SCREENSHOTS = e2e_case.BINARIES.parent / "screenshots"
ATTACK = "console.log('attack')"
PLACEHOLDER_FITS = """(() => {
  const input = document.getElementById("rewind-path"), typed = input.value;
  input.value = input.placeholder;
  const fits = input.scrollWidth <= input.clientWidth;
  input.value = typed;
  return fits;
})()"""


def picture(blue):
    """Returns a PNG of 240 by 120 pixels."""

    def chunk(kind, data):
        return (
            struct.pack(">I", len(data)) + kind + data + struct.pack(">I", zlib.crc32(kind + data))
        )

    rows = b"".join(
        b"\0" + b"".join(bytes((x, 80 + y, blue)) for x in range(240)) for y in range(120)
    )
    return (
        b"\x89PNG\r\n\x1a\n"
        + chunk(b"IHDR", struct.pack(">IIBBBBB", 240, 120, 8, 2, 0, 0, 0))
        + chunk(b"IDAT", zlib.compress(rows))
        + chunk(b"IEND", b"")
    )


class Access(WatchingTest):
    def test_tokens_and_host(self):
        node = self.farm.nodes[0]
        self.make_conflicts({"secret": (b"loser", b"winner")})
        conflict = node.conflicts()[0]["id"]
        token = node.command("ui").strip().partition("#token=")[2]
        side = f"/ui/conflict?id={conflict}&side=loser"
        for wrong in (None, "0" * len(token), http_token(node)):
            for path in (side, side.replace("/ui/", "/%75i/")):
                self.assertEqual(401, request(node, path, wrong)[0])
            self.assertEqual(
                401, request(node, "/ui/ask", wrong, {"request": "drop", "id": conflict})[0]
            )
        self.assertEqual((200, "loser"), request(node, side, token))
        for more in (
            {"request": "invite"},
            {"request": "ui"},
            {"request": "folder_add", "path": "/nowhere"},
            {"request": "restore", "id": conflict, "as": "x.php", "dry_run": True},
            {"request": "restore", "id": conflict},
            {"request": "drop", "id": conflict},
            {"request": "rewind", "path": "uploads", "remove_new": True, "dry_run": True},
            {"request": "rewind", "path": "uploads", "to": "2026-01-01T00:00:00.000Z"},
            {"request": "approve"},
        ):
            self.assertIn("use the command line", request(node, "/ui/ask", token, more)[1])
        for path in ("/", side, "/v1/status", "/metrics"):
            self.assertEqual(
                403, request(node, path, token, Host="127.0.0.1.evil.example")[0], path
            )
            self.assertEqual(200, request(node, path, token, Host="localhost:8000")[0], path)
        self.assertEqual(200, request(node, "/metrics", http_token(node), Host="web1.example")[0])
        self.restart(node)
        self.assertEqual(401, request(node, side, token)[0])

    def test_keep_both_changes_no_extension_and_makes_no_name_too_long(self):
        node = self.farm.nodes[0]
        names = {
            "a.php.jpg": "a-{}.php.jpg",
            ".profile": ".profile-{}",
            "ä" * 125 + ".jpeg": "ä" * 118 + "-{}.jpeg",
        }
        self.make_conflicts({name: (b"loser", b"winner") for name in names})
        token = node.command("ui").strip().partition("#token=")[2]
        for conflict in node.conflicts():
            keep_both = {"id": conflict["id"], "keep_both": True}
            plan = node.ask("restore", **keep_both, dry_run=True)["plan"]
            status, reply = request(
                node, "/ui/ask", token, {"request": "restore", **keep_both, "plan": plan}
            )
            self.assertEqual(200, status, reply)
            self.until((node.folder / names[conflict["path"]].format(conflict["id"])).exists, reply)


class Page(WatchingTest):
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

    def open(self, url):
        self.browser.open("about:blank")
        self.browser.events.clear()
        self.browser.open(url.strip())
        self.shows("#servers", "web3")

    def shows(self, selector, pattern):
        self.until_match(pattern, lambda: self.browser.text(selector))

    def until_pictures(self, count):
        self.until(
            lambda: self.browser.value("[...document.images].filter(i => i.naturalWidth).length")
            == count,
            "the pictures are shown",
        )

    def box(self, element, measure):
        return self.browser.value(
            f"document.getElementById('{element}').getBoundingClientRect().{measure}"
        )

    def confirm(self, label):
        self.browser.choose(label)
        self.shows("dialog", label)
        self.browser.choose(label)

    def until_everywhere(self, path, content):
        files = [node.folder / path for node in self.farm.nodes if node.running()]
        self.until(
            lambda: all(f.exists() and f.read_bytes() == content for f in files),
            f"{path} is restored",
        )

    def assert_no_errors(self):
        for method in ("Runtime.exceptionThrown", "Runtime.consoleAPICalled", "Log.entryAdded"):
            self.assertEqual([], self.browser.reported(method))

    def test_overview_and_restoring_a_conflict(self):
        first, second, third = self.farm.nodes
        kept = b"item,price\ntea,3.20\ncoffee,3.50\ncake,4.00\nsoup,6.50\n"
        self.make_conflicts(
            {
                "prices.csv": (kept, b"item,price\ntea,2.90\ncoffee,3.50\nsoup,6.50\n"),
                "banner.png": (picture(60), picture(230)),
            }
        )
        self.restart(second, upload="2 MiB/s")
        self.upload(third, "2026/05/team.jpg")
        self.until(lambda: any(m["median_us"] for m in first.status()["minutes"]), "a measurement")
        third.kill9()
        self.upload(second, "tour.mp4", os.urandom(1 << 20) * 100, nodes=1)

        self.open(f"http://127.0.0.1:{first.http_port}/")
        self.shows("#locked", "syncline ui")
        self.shows("#transfers", "of 100 MiB from web2")
        self.assertNotRegex(self.browser.text("body"), "prices|tour|team")

        self.open(first.command("ui"))
        self.assertEqual("", self.browser.value("location.hash"))
        self.shows("#verdict", "web3 is down")
        self.shows(".server.bad", "(?s)web3.*no connection")
        self.shows("#transfers", "(?s)tour.mp4.*about .* left")
        self.shows(".disk", r"(?s)iB free of .*iB free of ")
        self.shows("#charts", r"(?s)In the hour\n[1-9].*Typical\n[\d.]+ m?s")
        self.browser.choose("uploads/banner.png")
        self.until_pictures(2)
        self.browser.choose("uploads/prices.csv")
        self.shows("del", r"\Atea,2.90\Z")
        self.shows("ins", r"\Atea,3.20\ncake,4.00\Z")
        for width, scheme in ((360, "light"), (768, "dark"), (1280, "light")):
            self.assertEqual(
                width, self.browser.screenshot(SCREENSHOTS / f"{width}.png", width, scheme)
            )

        self.assertLess(self.box("conflicts", "top"), self.box("charts", "top"))
        self.confirm("Restore losing version")
        self.until_everywhere("prices.csv", kept)
        self.shows("#verdict", "1 conflict")
        self.assert_no_errors()
        for sent in self.browser.reported("Network.requestWillBeSent"):
            self.assertRegex(
                sent["request"]["url"], rf"^(data:|http://127.0.0.1:{first.http_port}/)"
            )
        first.kill9()
        self.shows("#verdict", "does not answer")

    def test_keep_both(self):
        first = self.farm.nodes[0]
        self.upload(first, "private/other.txt")
        self.make_conflicts({"private/offer.txt": (b"of one user", b"of another")})
        copy = f"private/offer-{first.conflicts()[0]['id']}.txt"
        self.open(first.command("ui"))
        self.shows("#conflicts", "offer.txt")
        self.browser.choose("uploads/private/offer.txt")
        self.shows("#conflicts button.primary", r"\AKeep both\Z")
        self.shows("#conflicts", "of another")  # a closed conflict's preview would get 404
        self.confirm("Keep both")
        self.shows("#toast", f"Restored as {copy}")
        self.until_everywhere(copy, b"of one user")
        self.until_everywhere("private/offer.txt", b"of another")
        self.assertEqual([], first.conflicts())
        self.assert_no_errors()

    def test_history_and_the_alarm(self):
        first, second, _ = self.farm.nodes
        self.upload(second, "terms.txt", b"the good text")
        self.upload(second, "terms.txt", b"a mistake")
        for n in range(7):
            self.upload(second, f"syncline-check-0123abcd-{n}.bin")
        self.open(first.command("ui"))
        self.shows("#events", "terms.txt")
        self.assertNotIn("syncline-check", self.browser.text("#events"))
        self.browser.screenshot(SCREENSHOTS / "phone.png", 360)
        self.assertGreater(self.box("path", "width"), 280, "a phone has room for a path")
        self.browser.tab_to("Path in the folder")
        self.browser.call("Input.insertText", text="terms.txt")
        self.browser.press("Enter")
        self.shows("#versions", "(?s)9 B.*current.*13 B.*replaced on web2.*Restore")
        self.confirm("Restore")
        self.until_everywhere("terms.txt", b"the good text")

        self.restart(first, mass_change_files=10)
        for n in range(20):
            self.upload(second, f"{n}.jpg", b"picture %d" % n)
        self.open(first.command("ui"))
        for n in range(20):
            (second.folder / f"{n}.jpg").unlink()
        self.shows("#alarms", "web2 has deleted or rewritten")
        self.shows("#problems", "mass change")
        self.wait_equal()
        self.shows("#events", "deleted")
        self.browser.choose(".jpg")
        self.shows("#versions", "deleted on web2")
        self.browser.screenshot(SCREENSHOTS / "mass-change.png", 1280)
        self.confirm("Bring the files back")
        self.shows("#toast.good", "The files are back: 20 files restored")
        for n in range(20):
            self.until_everywhere(f"{n}.jpg", b"picture %d" % n)
        self.shows("#verdict", "All is well")
        self.assert_no_errors()

    def test_undelete_and_rewind(self):
        first, second, _ = self.farm.nodes
        for name in ("2026/a.jpg", "2026/b.jpg", "terms.txt"):
            self.upload(second, name, name.encode())
        then = int(time.time()) + 1  # the form takes whole seconds
        self.until(lambda: time.time() > then + 0.02, "the clock has moved on")
        self.upload(second, "terms.txt", b"noise")
        self.upload(second, "new.jpg")
        self.open(first.command("ui"))
        for name in ("2026/a.jpg", "2026/b.jpg"):
            (second.folder / name).unlink()
            self.shows("#deleted", rf"\A{name}\s+10 B · deleted on web2")
        self.confirm("Undelete")
        self.until_everywhere("2026/b.jpg", b"2026/b.jpg")
        self.shows("#deleted", r"\A2026/a.jpg[^/]*\Z")

        self.browser.value(
            "document.getElementById('rewind-time').value = "
            f"'{time.strftime('%FT%T', time.localtime(then))}'"
        )
        self.browser.choose("Preview")
        self.shows(
            "#preview",
            r"(?s)To restore\n1.*To revert\n1.*stay\n1.*a.jpg\sback.*terms.txt\sreverted",
        )
        self.assertFalse((first.folder / "2026/a.jpg").exists())
        for width in (360, 1280):
            self.assertEqual(
                width, self.browser.screenshot(SCREENSHOTS / f"rewind-{width}.png", width)
            )
            self.assertTrue(self.browser.value(PLACEHOLDER_FITS), width)
        self.confirm("Rewind now")
        self.shows("#toast.good", "1 file restored, 1 reverted")
        for name in ("2026/a.jpg", "terms.txt"):
            self.until_everywhere(name, name.encode())
        self.assertTrue((first.folder / "new.jpg").exists())
        self.assert_no_errors()

    def test_a_button_confirms_its_plan_and_shows_the_verdict(self):
        first, second, third = self.farm.nodes
        self.upload(second, "a.jpg", b"old")
        (second.folder / "a.jpg").unlink()
        self.wait_equal()
        self.open(first.command("ui"))
        self.shows("#deleted", "a.jpg")
        self.browser.choose("Undelete")
        self.shows("dialog", "Bring back a.jpg")
        self.upload(second, "a.jpg", b"new")
        third.command("folder", "pause")
        self.browser.choose("Undelete")
        self.shows("dialog", "replaces a newer file.*out of date")
        self.assertEqual(b"new", (first.folder / "a.jpg").read_bytes())
        self.browser.choose("Undelete")
        self.shows("#toast.bad", "Incomplete.*web3.*paused")
        self.assertEqual(b"old", (second.folder / "a.jpg").read_bytes())

    def test_names_and_uploads_never_run(self):
        first = self.farm.nodes[0]
        name = f'"><img src=x onerror={ATTACK}>.html'
        html = f"<p>hello</p><script>{ATTACK}</script>".encode()
        svg = (
            f'<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9" onload="{ATTACK}">'
            f"<script>{ATTACK}</script></svg>"
        ).encode()
        self.make_conflicts({name: (html, b"other"), "a.svg": (svg, svg + b"\n")})
        self.open(first.command("ui"))
        self.browser.choose(f"uploads/{name}")
        self.shows("ins", "<script>")
        self.browser.choose("uploads/a.svg")
        self.until_pictures(2)
        self.assertEqual(
            [2, 1], self.browser.value("[document.images.length, document.scripts.length]")
        )
        self.assert_no_errors()
        # Even a slip in the page's own code could not load another script.
        self.assertEqual(
            "refused",
            self.browser.value(
                "import('data:text/javascript,').then(() => 'run', () => 'refused')"
            ),
        )
        self.assertEqual([], self.browser.reported("Runtime.consoleAPICalled"))


if __name__ == "__main__":
    e2e_case.main()
