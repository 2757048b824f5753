"""The module and the middleware of `syncline lb iis`, on Mono and .NET: scripts/test dotnet."""
import concurrent.futures
import http.server
import pathlib
import signal
import sys
import threading
import time
import unittest
import urllib.parse

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))

import e2e_case  # noqa: E402  (the path is set above)
from dotnet_sites import CoreSite, FrameworkSite  # noqa: E402
from e2e_case import wait_until  # noqa: E402

CHUNK = bytes(range(256)) * 256  # the smallest body that is an upload by its size
BARRIER, LONG, FETCH = "/v1/barrier", "/v1/barrier?long=1", "/v1/fetch/uploads/"
PAUSE_S = 1.5  # the hook's second, and the request itself


class Question(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        self.server.asked.append((self.path, self.headers, self.client_address))
        answer = self.server.answers.get(self.path, 204)
        status = answer() if callable(answer) else answer
        reason = b"" if status == 204 else b"the node's reason"
        self.send_response(status)
        self.send_header("Content-Length", str(len(reason)))
        self.end_headers()
        self.wfile.write(reason)
        self.close_connection = self.server.closes or status != 204

    def log_message(self, *_):
        pass


class StandIn(http.server.ThreadingHTTPServer):
    """A node that answers 204, or what `answers` has for a target: a status, or a function."""

    request_queue_size = 256
    closes = False  # each connection after its answer, without notice

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Question)
        self.answers, self.asked = {}, []
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, *_):
        """The hook hangs up without reading a reason."""

    def targets(self):
        return [target for target, _, _ in self.asked]


class Sites(unittest.TestCase):
    """Shares nodes and sites among the tests of a class, because a site takes long to compile."""

    kind = None

    @classmethod
    def form(cls, count):
        cls.farm = cls.enterClassContext(e2e_case.Cluster(e2e_case.BINARIES))
        return cls.farm.form(count)

    @classmethod
    def site_of(cls, node, *options):
        servers = [f"--server={each.name}=host{each.number}" for each in cls.farm.nodes]
        printed = node.json(
            "lb", "iis", "--barrier", "--fetch-on-miss", "--uri", "/uploads/", *servers, *options
        )
        parts = {
            part["name"]: part["text"] for part in printed["parts"] if node.name in part["nodes"]
        }
        site = cls.kind(cls.farm.directory / f"site-{node.name}", node.folder, parts)
        cls.addClassCleanup(site.close)
        return site


class EveryStatus:
    @classmethod
    def setUpClass(cls):
        (real,) = cls.form(1)
        cls.folder, cls.node = real.folder, cls.enterClassContext(StandIn())
        cls.addClassCleanup(cls.node.shutdown)
        cls.site = cls.site_of(real, "--http-port", cls.node.server_port)

    def setUp(self):
        self.node.answers.clear()
        self.node.asked.clear()
        self.node.closes = False

    def arrives(self, name, status=204):
        def fetch():
            (self.folder / name).parent.mkdir(exist_ok=True)
            (self.folder / name).write_bytes(b"fetched")
            return status

        return fetch

    def test_the_node_learns_who_asks_for_what(self):
        headers = {
            "X-Forwarded-For": "192.0.2.7, 10.0.0.1",
            "User-Agent": "bröwser ".encode() + b"x" * 4000,
            "Content-Type": "text/plain",
            "Syncline-Forwarded-For": "192.0.2.8, 10.0.0.2",
        }
        self.assertEqual(
            b"3", self.site.request("POST", "/app.ashx?name=told", b"abc", headers).body
        )
        told = self.node.asked[0][1]
        self.assertEqual(
            ["192.0.2.7, 10.0.0.1, 127.0.0.1", "POST", "text/plain", "3"],
            [told[f"Syncline-{name}"] for name in ("Client", "Method", "Type", "Length")],
        )
        self.assertEqual("192.0.2.8, 10.0.0.2", told["Syncline-Forwarded-For"])
        self.assertRegex(told["Syncline-Agent"], r"^br\?+wser x{1000,1020}$")
        self.site.request("GET", "/app.ashx?name=told")
        self.assertEqual(
            ["127.0.0.1", None],
            [self.node.asked[1][1][f"Syncline-{name}"] for name in ("Client", "Length")],
        )
        self.site.request("POST", "/app.ashx?name=told", iter([b"abc"]))
        self.assertIn(
            self.node.asked[2][1]["Syncline-Length"], ("chunked", "3")
        )  # nginx counts for Mono

    def test_only_a_503_keeps_the_application_from_running(self):
        for first, second, wanted in (
            (204, None, 200),
            (404, None, 200),
            (500, None, 200),
            (503, None, 503),
            (202, 204, 200),
            (202, 503, 503),
        ):
            with self.subTest(first=first, second=second):
                self.setUp()
                self.node.answers |= {BARRIER: first, LONG: second}
                answer = self.site.request("POST", f"/app.ashx?name={first}-{second}", CHUNK)
                self.assertEqual(wanted, answer.status)
                self.assertEqual(wanted == 200, (self.folder / f"{first}-{second}").exists())
                self.assertEqual("1" if wanted == 503 else None, answer.headers["Retry-After"])
                self.assertNotIn(b"reason", answer.body)
                self.assertEqual([BARRIER, LONG] if second else [BARRIER], self.node.targets())
                self.assertEqual(str(len(CHUNK)), self.node.asked[-1][1]["Syncline-Length"])

    def test_long_waits_outlast_the_second_and_delay_nobody(self):
        over, count = threading.Event(), 20
        self.addCleanup(over.set)
        self.node.answers |= {BARRIER: 202, LONG: lambda: 204 if over.wait(30) else 503}
        with concurrent.futures.ThreadPoolExecutor(count) as pool:
            uploads = []
            for number in range(
                count
            ):  # one by one, because Mono's server starts its threads slowly
                uploads.append(
                    pool.submit(self.site.request, "POST", f"/app.ashx?name=long{number}", CHUNK)
                )
                wait_until(
                    lambda: self.node.targets().count(LONG) == len(uploads),
                    f"upload {number} waits",
                    20,
                )
            self.node.answers[BARRIER] = 204
            self.assertEqual(b"none", self.site.request("GET", "/app.ashx?name=long0").body)
            self.assertFalse(concurrent.futures.wait(uploads, PAUSE_S).done)
            over.set()
        self.assertEqual({200}, {upload.result().status for upload in uploads})

    def test_connections_are_kept(self):
        for _ in range(60):
            self.site.request("GET", "/app.ashx?name=kept")
        self.assertEqual([BARRIER] * 60, self.node.targets())
        self.assertLess(len({address for _, _, address in self.node.asked}), 40)

    def test_a_connection_that_the_node_has_closed_fails_no_upload(self):
        self.node.closes = True
        for _ in range(40):
            self.assertEqual(200, self.site.request("POST", "/app.ashx?name=closed", CHUNK).status)

    def test_a_missing_upload_comes_after_its_rules(self):
        target = "/uploads/new/%C3%A4%20b.txt?size=2"
        self.node.answers[FETCH + "new/%C3%A4%20b.txt"] = self.arrives("new/ä b.txt")
        answer = self.site.request("GET", target)
        self.assertEqual(
            (307, target), (answer.status, urllib.parse.urljoin(target, answer.headers["Location"]))
        )
        self.assertEqual(b"fetched", self.site.request("GET", target).body)
        self.assertEqual(
            [
                BARRIER,
                FETCH + "web.config",
                FETCH + "new/web.config",
                FETCH + "new/%C3%A4%20b.txt",
                BARRIER,
            ],
            self.node.targets(),
        )

    def test_the_rules_decide_anew_if_the_barrier_brings_the_upload(self):
        self.node.answers[BARRIER] = self.arrives("early.txt")
        self.assertEqual(307, self.site.request("GET", "/uploads/early.txt").status)

    def test_only_the_nodes_no_is_a_404(self):
        for said, wanted in ((204, 404), (504, 503), (503, 503)):
            self.node.answers[f"{FETCH}{said}.txt"] = said
            answer = self.site.request("GET", f"/uploads/{said}.txt")
            self.assertEqual(
                (wanted, said == 504),
                (answer.status, "no-store" in answer.headers.get("Cache-Control", "")),
            )

    def test_a_denied_directory_stays_denied(self):
        self.node.answers[FETCH + "private/a.txt"] = self.arrives("private/a.txt")
        self.node.answers[FETCH + "private/b.txt"] = 504
        answers = [
            self.site.request("GET", f"/uploads/private/{name}")
            for name in ("a.txt", "a.txt", "b.txt")
        ]
        self.assertEqual(
            [307, self.kind.DENIED, self.kind.DENIED], [answer.status for answer in answers]
        )
        self.assertNotIn(b"fetched", b"".join(answer.body for answer in answers))

    def test_nothing_else_is_fetched(self):
        for method, target in (
            ("POST", "/uploads/a.txt"),
            ("GET", "/other/a.txt"),
            ("GET", "/uploads/"),
            ("GET", "/uploads/..%5Ca.txt"),
            ("GET", "/uploads/" + "a/" * 17 + "a.txt"),
        ):
            self.site.request(method, target)
        self.assertEqual({BARRIER}, set(self.node.targets()))


class RealNodes:
    @classmethod
    def setUpClass(cls):
        cls.sites = [cls.site_of(node) for node in cls.form(2)]

    def setUp(self):
        self.farm.wait_linked()
        self.visitor = {"User-Agent": self.id()}

    def ask(self, turn, method, name, body=None):
        return self.sites[turn % 2].request(method, f"/app.ashx?name={name}", body, self.visitor)

    def test_appended_chunks_make_a_whole_file(self):
        for turn in range(20):
            self.assertEqual(
                str((turn + 1) * len(CHUNK)), self.ask(turn, "POST", "video", CHUNK).body.decode()
            )

    def test_the_second_request_sees_the_first(self):
        for turn in range(20):
            self.assertEqual(200, self.ask(turn, "POST", f"photo{turn}", CHUNK * 8).status)
            self.assertEqual(
                str(8 * len(CHUNK)), self.ask(turn + 1, "GET", f"photo{turn}").body.decode()
            )
            (self.farm.nodes[turn % 2].folder / f"photo{turn}").unlink()
            self.assertEqual(b"none", self.ask(turn + 1, "GET", f"photo{turn}").body)

    def test_a_fresh_upload_is_never_a_404(self):
        for turn in range(10):
            (self.farm.nodes[0].folder / f"fresh{turn}.txt").write_bytes(CHUNK * 64)
            answer = self.sites[1].request("GET", f"/uploads/fresh{turn}.txt")
            if answer.status == 307:
                answer = self.sites[1].request("GET", f"/uploads/fresh{turn}.txt")
            self.assertEqual((200, True), (answer.status, answer.body == CHUNK * 64))

    def assert_goes_on_without_node(self):
        site, seconds = self.sites[0], []
        for _ in range(10):
            started = time.monotonic()
            self.assertEqual(200, self.ask(0, "GET", "any").status)
            seconds.append(time.monotonic() - started)
        self.assertLess(seconds[0], PAUSE_S)
        self.assertLess(max(seconds[1:]), 0.9, "only the first read waits")
        self.assertEqual(200, self.ask(0, "POST", "form", b"small").status)
        self.assertEqual(503, self.ask(0, "POST", "refused", CHUNK).status)
        self.assertEqual(
            503,
            site.request(
                "POST", "/app.ashx?name=refused", b"x", {"Content-Type": "multipart/mixed"}
            ).status,
        )
        self.assertEqual(503, site.request("GET", "/uploads/unknown.txt").status)
        self.assertFalse((self.farm.nodes[0].folder / "refused").exists())

    def assert_reads_ask_again(self):
        self.farm.wait_linked()
        wait_until(
            lambda: self.sites[0]
            .request("GET", "/app.ashx?name=any", None, {"User-Agent": "syncline-lb-check/refuse"})
            .status
            == 409,
            "reads pass the barrier again",
            10,
        )

    def test_a_frozen_node(self):
        process = self.farm.nodes[0].process
        process.send_signal(signal.SIGSTOP)
        try:
            self.assert_goes_on_without_node()
        finally:
            process.send_signal(signal.SIGCONT)
        self.assert_reads_ask_again()

    def test_a_dead_node(self):
        self.farm.nodes[0].kill9()
        try:
            self.assert_goes_on_without_node()
        finally:
            self.farm.nodes[0].start()
        self.assert_reads_ask_again()


class CoreStatus(EveryStatus, Sites):
    kind = CoreSite


class FrameworkStatus(EveryStatus, Sites):
    kind = FrameworkSite


class CoreFarm(RealNodes, Sites):
    kind = CoreSite


class FrameworkFarm(RealNodes, Sites):
    kind = FrameworkSite


if __name__ == "__main__":
    e2e_case.main()
