"""What the web page shows, in headless Chromium, and who may ask for it. For its buttons, see
web_actions_test.py.
"""
import calendar
import contextlib
import os
import select
import socket
import socketserver
import struct
import threading
import time
import zlib

import e2e_case
from page_case import PageTest
from watching import WatchingTest, http_token, request

ATTACK = "console.log('attack')"
# The field of a time cannot scroll. If it is narrower than it would be by itself, the calendar's
# icon covers its end.
FIELDS_FIT = """(() => {
  const path = document.getElementById("rewind-path");
  const time = document.getElementById("rewind-time");
  path.value = path.placeholder;
  const alone = document.body.appendChild(time.cloneNode());
  const fits = path.scrollWidth <= path.clientWidth && time.offsetWidth >= alone.offsetWidth;
  path.value = "";
  alone.remove();
  return fits;
})()"""
HOUR = 3600


def picture(red, green, blue):
    """Returns a PNG of 240 by 120 pixels: a disc of this colour on a transparent ground."""

    def chunk(kind, data):
        return (
            struct.pack(">I", len(data)) + kind + data + struct.pack(">I", zlib.crc32(kind + data))
        )

    def pixel(x, y):
        return bytes((red, green, blue, 255 * ((x - 120) ** 2 + (y - 60) ** 2 < 2500)))

    rows = b"".join(b"\0" + b"".join(pixel(x, y) for x in range(240)) for y in range(120))
    return (
        b"\x89PNG\r\n\x1a\n"
        + chunk(b"IHDR", struct.pack(">IIBBBBB", 240, 120, 8, 6, 0, 0, 0))
        + chunk(b"IDAT", zlib.compress(rows))
        + chunk(b"IEND", b"")
    )


class FromElsewhere(socketserver.BaseRequestHandler):
    """Passes a connection on from 127.0.0.6, which the node takes for another machine."""

    def handle(self):
        with socket.create_connection(self.server.node, source_address=("127.0.0.6", 0)) as node:
            other = {node: self.request, self.request: node}
            while data := (source := select.select(other, [], [])[0][0]).recv(1 << 16):
                other[source].sendall(data)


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
        self.assertEqual((200, "ose"), request(node, side + "&offset=1&length=3", token))
        for wrong in ("&offset=6", "&offset=-1", "&length=x"):
            self.assertEqual(400, request(node, side + wrong, token)[0], wrong)
        self.assertIn("has just changed", request(node, side + "&hash=00", token)[1])
        live = node.ask("history", path="secret")["versions"][0]["id"]
        version = f"/ui/version?folder=uploads&path=secret&id={live}"
        self.assertEqual((200, "nner"), request(node, version + "&offset=2", token))
        self.assertEqual(401, request(node, version, http_token(node))[0])
        self.assertEqual(404, request(node, version + "0", token)[0])
        self.assertEqual(400, request(node, version.replace("secret", "../secret"), token)[0])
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

    def test_the_slowest_upload_is_one_that_waits_for_a_dead_server(self):
        first, second = self.farm.nodes

        def slowest(node):
            return max((m["slowest_us"] for m in node.status()["minutes"]), default=0) / 1e6

        def grows_for_two_seconds():
            before, began = slowest(first), time.monotonic()
            self.until(lambda: time.monotonic() > began + 2, "two measurements were due")
            return slowest(first) > before

        second.kill9()
        self.upload(first, "a.jpg", nodes=1)
        self.until(lambda: slowest(first) > 6, "the upload counts while it waits")
        self.assertEqual(0, first.status()["median_us"])
        second.start()
        second.wait_ready()
        self.until(lambda: slowest(second) > 6, "web2 hears of it")
        self.until(lambda: not grows_for_two_seconds(), "the measurement ends")


class Page(PageTest):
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

    def download(self, button, name):
        """Returns the bytes that the browser saves under a name that matches."""
        downloads = self.farm.directory / "downloads"
        with self.browser.downloading(downloads):
            self.click(button, "Download")
        saved = list(downloads.glob(name))
        self.assertEqual(1, len(saved), os.listdir(downloads))
        return saved[0].read_bytes()

    def test_overview(self):
        first, second, third = self.farm.nodes
        self.make_conflicts(
            {
                "prices.csv": (
                    b"item,price\ntea,3.20\ncoffee,3.50\ncake,4.00\nsoup,6.50\n",
                    b"item,price\ntea,2.90\ncoffee,3.50\nsoup,6.50\n",
                ),
                "banner.png": (picture(0, 0, 0), picture(255, 255, 255)),
            }
        )
        self.restart(second, upload="1 MiB/s")
        self.upload(third, "2026/05/team.jpg")
        self.until(lambda: any(m["median_us"] for m in first.status()["minutes"]), "a measurement")
        third.kill9()
        self.upload(second, "tour.mp4", os.urandom(1 << 20) * 100, nodes=1)

        self.browser.open(self.address(first).partition("#")[0])
        self.shows("#locked", "syncline ui")
        self.shows("#transfers", "of 100 MiB from web2")
        self.assert_page_is_without("prices|tour|team")

        self.open(first)
        self.assertEqual("", self.browser.value("location.hash"))
        self.shows("#verdict", "web3 is down")
        self.shows(".server.bad", "(?s)web3.*no connection")
        self.shows("#transfers", "(?s)tour.mp4.*about .* left")
        self.shows(".disk", r"(?s)iB free of .*iB free of ")
        self.shows(
            "#charts",
            r"(?s)Since \d\d:\d\d, when Syncline started on web1"
            r".*Total\n[1-9].*Typical\n[\d.]+ m?s",
        )
        self.shows("#conflicts", "changed on both web")
        self.browser.choose("uploads/banner.png")
        self.until_pictures(2)
        self.click("summary", "uploads/prices.csv")
        self.shows("del", r"\Atea,2.90\Z")
        self.shows("ins", r"\Atea,3.20\ncake,4.00\Z")
        self.screenshots("overview")
        self.assertLess(self.box("conflicts", "top"), self.box("charts", "top"))
        origin = self.browser.value("location.origin")
        for sent in self.browser.reported("Network.requestWillBeSent"):
            self.assertRegex(sent["request"]["url"], rf"^(data:|{origin}/)")

    def test_finding_conflicts_and_closing_several(self):
        first = self.farm.nodes[0]
        files = {f"{kind}-{n}.txt": b"winner" for kind in ("bill", "offer") for n in range(6)}
        self.make_conflicts({path: (b"loser", winner) for path, winner in files.items()})
        self.make_conflicts({"z-newest.txt": (b"loser", b"winner")}, others=len(files))
        self.open(first)
        self.shows("#conflicts", r"(?s)\Auploads/z-newest.txt.*1 to 10 of 13")
        shown = self.browser.text("summary code").split()
        self.click("#conflicts button", "Older")
        self.shows("#conflicts", "11 to 13 of 13")
        shown += self.browser.text("summary code").split()
        self.assertCountEqual([f"uploads/{path}" for path in (*files, "z-newest.txt")], shown)

        self.browser.enter("conflict-search", "OFFER ")
        self.shows("summary code", r"\A(uploads/offer-\d.txt\s*){6}\Z")
        ticked = self.browser.text("summary code").split()[:2]
        for _ in ticked:
            self.browser.click("#conflicts input:not(:checked)")
        self.click("#conflicts button", "Discard selected")
        self.confirm("Losing versions to discard: 2", "good", "Discarded 2 losing versions")
        for node in self.farm.nodes:
            left = [f"uploads/{conflict['path']}" for conflict in node.conflicts()]
            self.assertCountEqual(set(shown) - set(ticked), left)
        self.click("#conflicts button", "Discard all 4")
        self.confirm("Folder\nuploads", "good", "Discarded 4 losing versions")
        self.shows("#conflicts", "None of the 7 conflicts matches")
        self.assert_disks({**files, "z-newest.txt": b"winner"})

    def test_comparing(self):
        first = self.farm.nodes[0]
        document = b"%PDF-1.4\n\0" + os.urandom(5 << 20)  # more than one piece
        lines = [b"line %d\n" % n for n in range(3000)]
        edited = [b"edited\n" if n % 1000 == 500 else line for n, line in enumerate(lines)]
        texts = {
            "latin.txt": (b"M\xf6ller\n", b"M\xfcller\n", r"M\\xf6ller"),
            "wide.txt": ("Möller\n".encode("utf-16"), "Müller\n".encode("utf-16"), "Möller"),
            "crlf.txt": (b"a\r\nb\r\n", b"a\r\nc\r\n", "b"),
            "many.txt": (b"".join(edited), b"".join(lines), "edited\nedited\nedited"),
            "long.txt": (b"x" * 3000 + b"LOSER\n", b"x" * 3000 + b"winner\n", ".*LOSER"),
        }
        self.make_conflicts(
            {
                **{path: sides[:2] for path, sides in texts.items()},
                "offer.pdf": (document, document[::-1]),
                "logo.dat": (picture(0, 0, 0), picture(200, 0, 0)),
            }
        )
        self.open(first)
        for path, (_, _, inserted) in texts.items():
            self.click("summary", path)
            self.shows("ins", rf"\A{inserted}\Z")
            self.click("summary", path)
        self.click("summary", "offer.pdf")
        self.shows("details[open] .note", ".")
        self.assertEqual(document, self.download(".sides > :last-child button", "offer-losing.pdf"))
        self.assertEqual(
            document[::-1], self.download(".sides > :first-child button", "offer-current.pdf")
        )
        self.click("summary", "logo.dat")
        self.until_pictures(2)

    def test_a_version_can_be_downloaded_after_its_restore(self):
        first, second, _ = self.farm.nodes
        old = picture(0, 0, 0)
        self.write(second, {"logo.png": old})
        before = self.whole_second()
        self.write(second, {"logo.png": picture(0, 90, 200)})

        def history_has_a_copy():
            with contextlib.suppress(FileNotFoundError):
                return any(f.is_file() and f.read_bytes() == old for f in first.store().rglob("*"))
            return True

        self.assertTrue(history_has_a_copy())
        first.command("restore", "logo.png", "--at", f"{before}Z", "--as", "old.png")
        self.until(lambda: not history_has_a_copy(), "the history relies on the restored file")
        self.open(first)
        self.look_up("logo.png")
        self.until_pictures(2)
        self.assertEqual(old, self.download("#versions li:last-child button", "logo-*.png"))

        self.say("the restored file is no source once it has changed")
        first.command("ignore", "add", "/old.png")
        self.until_match("is ignored", lambda: first.cli("ignore", "check", "old.png").stdout)
        (first.folder / "old.png").write_bytes(old[::-1])
        version = first.ask("history", path="logo.png")["versions"][-1]["id"]
        token = self.address(first).partition("#token=")[2]
        path = f"/ui/version?folder=uploads&path=logo.png&id={version}"
        self.assertEqual(404, request(first, path, token)[0])

    def test_versions_and_events(self):
        first, second, _ = self.farm.nodes
        self.add_folder(first, "media")
        old = picture(0, 0, 0)
        self.upload(second, "my logo.png", old)
        for n in range(7):
            self.upload(second, f"syncline-check-0123abcd-{n}.bin")
        self.open(first)
        self.shows("#events", "uploads/my logo.png")
        self.assertNotIn("syncline-check", self.browser.text("#events"))
        self.browser.choose("uploads/my logo.png")
        self.until_pictures(1)
        self.upload(second, "my logo.png", picture(0, 90, 200))
        self.shows("#versions", r"(?s)on web2\s+Download\s+current.*replaced on web2.*Restore")
        self.until_pictures(2)
        self.assertEqual(old, self.download("#versions li:last-child button", "my logo-*.png"))
        self.screenshots("versions")
        for width in (360, 1280):
            self.browser.resize(width, 900)
            self.assertTrue(self.browser.value(FIELDS_FIT), width)
            self.assertGreater(self.box("path", "width"), 230, "there is room for a path")

        self.browser.enter("folder", "media")
        self.assertNotIn("Restore", self.browser.text("#versions"))
        self.browser.enter("folder", "uploads")
        for typed, shown in (("my%20logo.png", "my%20logo.png"), ("my logo.png ", r"png\\x20")):
            self.look_up(typed)
            self.shows("#versions", rf"version of .*{shown}\.\s+did you mean my logo.png")

        self.browser.tab_to("uploads/my logo.png")  # the events go on while a link has the focus
        names = {
            b"a b": "a b",
            b"a  b": r"a \x20b",
            b"a\xc2\xa0b": r"a\u{a0}b",
            b"\xc3\xa9\xfc": r"é\xfc",
            b"\xc3\xa9\\xfc": r"é\\xfc",
            b"e\xcc\x81": r"e\u{301}",
        }
        for name in names:
            (second.folder / os.fsdecode(name)).write_bytes(name)
        self.until(
            lambda: set(self.browser.text("#events code").split("\n"))
            == {f"uploads/{shown}" for shown in names.values()},
            lambda: self.browser.text("#events"),
        )
        (second.folder / os.fsdecode(b"\xc3\xa9\xfc")).write_bytes(b"another text")
        self.wait_equal()
        self.click("#events button", r"é\xfc")
        self.shows("#versions", "Restore")
        self.assertEqual(b"\xc3\xa9\xfc", self.download("#versions li:last-child button", "é*"))
        self.click("#versions button", "Restore")
        self.confirm(r"Restore uploads/é\\xfc as of", "good", r"Reverted\n1 file")
        for node in self.farm.nodes:
            for name in names:
                self.assertEqual(name, (node.folder / os.fsdecode(name)).read_bytes())

    def test_names_and_uploads_never_run(self):
        first = self.farm.nodes[0]
        name = f'"><img src=x onerror={ATTACK}>.html'
        html = f"<p>hello</p><script>{ATTACK}</script>".encode()
        svg = (
            f'<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9" onload="{ATTACK}">'
            f"<script>{ATTACK}</script></svg>"
        ).encode()
        self.make_conflicts({name: (html, b"other"), "a.svg": (svg, svg + b"\n")})
        self.open(first)
        self.shows("#conflicts", "a.svg")
        self.browser.choose(f"uploads/{name}")
        self.shows("ins", "<script>")
        self.assertEqual(html, self.download(".sides > :last-child button", "*-losing*.html"))
        self.browser.choose("uploads/a.svg")
        self.until_pictures(2)
        self.assertEqual(
            [2, 1], self.browser.value("[document.images.length, document.scripts.length]")
        )
        self.assertEqual([], self.browser.reported("Log.entryAdded"))
        # Even a slip in the page's own code could not load another script.
        self.expect_error("Content Security Policy")
        self.assertEqual(
            "refused",
            self.browser.value(
                "import('data:text/javascript,').then(() => 'run', () => 'refused')"
            ),
        )


class Circumstances(PageTest):
    nodes = 2

    def set_clocks(self, seconds_ahead):
        """Needs restart_days_ahead()."""
        for node in self.farm.nodes:
            os.truncate(self.farm.directory / str(node.process.pid), int(seconds_ahead))

    def test_an_old_conflict_and_the_end_of_a_token(self):
        first = self.farm.nodes[0]
        self.make_conflicts({"secret.txt": (b"private loser", b"private winner")})
        self.open(first)
        self.shows("#verdict", "There are conflicts to resolve")
        self.browser.open("about:blank")
        self.restart_days_ahead(8, self.farm.nodes)
        self.farm.wait_linked(self.deadline(30))
        self.open(first)
        self.shows("#verdict", "(?s)All is well.*1 conflict")

        self.set_clocks((8 * 24 + 11) * HOUR)
        self.look_up("secret.txt")
        self.shows("#versions", "current")
        self.click("summary", "secret.txt")
        self.shows("ins", "private loser")
        self.click("#conflicts button", "Restore losing version")
        self.plan("secret.txt")
        self.expect_error("status of 401")
        self.set_clocks((8 * 24 + 12) * HOUR)
        self.shows("#locked", "syncline ui")
        self.assertEqual("", self.browser.text("dialog"))
        self.assert_page_is_without("secret|private (loser|winner)")

        self.browser.call("Page.navigate", url=self.address(first))
        self.click("summary", "secret.txt")
        self.shows("ins", "private loser")
        self.click("#conflicts button", "Restore losing version")
        self.confirm("secret.txt", "good", "Restored as secret.txt")
        self.assert_disks({"secret.txt": b"private loser"})

    def test_a_visitor_from_another_machine(self):
        first, second = self.farm.nodes
        self.restart(first, http=f"0.0.0.0:{first.http_port}")
        self.write(second, {"secret.txt": b"text"})
        (second.folder / "secret.txt").unlink()
        server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), FromElsewhere)
        server.daemon_threads, server.node = True, ("127.0.0.1", first.http_port)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        page = f"http://127.0.0.1:{server.server_address[1]}/"

        self.expect_error("status of 401")
        self.browser.open(page)
        self.shows("#verdict", "This page needs a token")
        self.assert_page_is_without("web1|web2|uploads|secret")
        self.browser.call("Page.navigate", url=f"{page}#{self.address(first).partition('#')[2]}")
        self.click("#deleted button", "Undelete")
        self.confirm("uploads/secret.txt", "good", r"Restored\n1 file")
        self.assert_disks({"secret.txt": b"text"})

    def test_the_repeated_hour_of_daylight_saving(self):
        first, second = self.farm.nodes
        # In Berlin, 02:00 to 03:00 occurs twice on the last Sunday of October.
        year = time.gmtime().tm_year + 1
        day = max(week[calendar.SUNDAY] for week in calendar.monthcalendar(year, 10))
        first_two_oclock = calendar.timegm((year, 10, day, 0, 0, 0))
        self.restart_days_ahead(int(first_two_oclock - time.time()) // 86400, self.farm.nodes)
        self.farm.wait_linked(self.deadline(30))
        for minutes, text in ((10, b"summer"), (70, b"winter time"), (130, b"a later mistake")):
            self.set_clocks(first_two_oclock + 60 * minutes - time.time())
            self.upload(second, "terms.txt", text)
        self.use_zone("Europe/Berlin")
        self.open(first)
        self.look_up("terms.txt")
        self.shows(
            "#versions", r"(?s)02:\d\d:\d\d UTC\+01:00 · 11 B.*02:\d\d:\d\d UTC\+02:00 · 6 B"
        )

        self.browser.enter("rewind-time", f"{year}-10-{day}T03:30")
        self.assertEqual("", self.browser.text("#rewind-repeat"))
        self.browser.enter("rewind-time", f"{year}-10-{day}T02:30")
        self.shows("#rewind-repeat", r"Before the clock change \(UTC\+02:00\)\s+After")
        for hours, offset, text in ((1.5, "01", b"winter time"), (0.5, "02", b"summer")):
            self.browser.enter("rewind-repeat", str(int(first_two_oclock + hours * HOUR) * 1000))
            self.click("#rewind button", "Preview")
            self.confirm(rf"02:30:00 UTC\+{offset}:00\?", "good", r"Reverted\n1 file")
            self.assert_disks({"terms.txt": text})


if __name__ == "__main__":
    e2e_case.main()
