"""A farm whose web servers have no hook: the balancer asks the health port, and a stop hands over
without the help of a barrier.
"""
import concurrent.futures
import contextlib
import http.client
import http.server
import os
import pathlib
import re
import signal
import socket
import subprocess
import threading
import time

import e2e_case
from farm import ports

BALANCER_SECONDS = 3.5  # the time that a stop gives the balancer


def ask(node, target, method="GET", headers=None):
    """Returns (status, body, headers) from the node's health port; status 0 if it is closed."""
    connection = http.client.HTTPConnection("127.0.0.1", node.port, timeout=10)
    try:
        connection.request(method, target, headers=headers or {})
        answer = connection.getresponse()
        return answer.status, answer.read().decode(), answer.headers
    except OSError:
        return 0, "", {}
    finally:
        connection.close()


class QuietHandler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass


class NoBarrierTest(e2e_case.ClusterTest):
    nodes = 2

    def until(self, condition, what):
        return e2e_case.wait_until(condition, what, self.deadline(30))

    def await_status(self, node, status, target="/readyz?peek"):
        self.until(
            lambda: ask(node, target)[0] == status,
            lambda: f"{node.name} answers {status} at {target}, not {ask(node, target)[:2]}",
        )

    def set_health_port(self, value):
        self.farm.nodes[0].command("config", "set", "health_port", value)


class HealthPort(NoBarrierTest):
    def test_one_command_opens_the_checks_and_nothing_else_on_all_servers(self):
        first, second = self.farm.nodes
        self.assertEqual([0, 0], [ask(node, "/readyz")[0] for node in self.farm.nodes])
        self.assert_refused(first.cli("config", "set", "health_port", "7442"), 1, "open+web:80")
        self.set_health_port("open")
        for node in self.farm.nodes:
            self.await_status(node, 200)
        for method in ("GET", "HEAD", "POST"):
            status, _, headers = ask(second, "/healthz", method, {"Host": "www.example.com"})
            self.assertEqual((200, 8), (status, len(headers["Syncline-Node"])))
        token = {"Authorization": "Bearer " + (second.home / "http-token").read_text().strip()}
        for request in (
            "GET /",
            "GET /metrics",
            "GET /v1/status",
            "GET /v1/barrier",
            "POST /readyz",
            "GET /v1/fetch/uploads/a",
            "POST /v1/wait",
            "POST /v1/handover",
            "GET /readyz/../v1/status",
        ):
            method, target = request.split()
            self.assertEqual(404, ask(second, target, method, token)[0], request)

        self.say("an unready server gives no reason")
        second.command("folder", "pause", "uploads")
        self.until(
            lambda: ask(second, "/readyz?peek")[:2] == (503, "not ready\n"), "it is not ready"
        )
        second.command("folder", "resume", "uploads")

        self.say("the setting outlasts a restart, and reaches a new server")
        second.stop()
        second.start()
        third = self.farm.new_node()
        third.join(first.invite())
        third.start()
        for node in (second, third):
            self.await_status(node, 200)
        first.command("config", "unset", "health_port")
        for node in self.farm.nodes:
            self.await_status(node, 0)

    def test_a_flood_of_long_requests_takes_little_memory_and_fails_no_check(self):
        node = self.farm.nodes[0]
        self.set_health_port("open")
        self.await_status(node, 200)

        def peak_kib():
            return int(
                re.search(
                    r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{node.process.pid}/status").read_text()
                )[1]
            )

        before, count = peak_kib(), 800
        head = (
            b"POST /healthz?"
            + b"q" * 8000
            + b" HTTP/1.1\r\n"
            + b"".join(b"h%03x: v\r\n" % n for n in range(1000))
            + b"Content-Length: 30000\r\n\r\n"
        )
        with contextlib.ExitStack() as flood:
            clients = [
                flood.enter_context(socket.create_connection(("127.0.0.1", node.port)))
                for _ in range(count)
            ]
            for client in clients:
                client.sendall(head + b"x" * 30000)
                self.assertIn(b" 200 ", client.recv(100))
                client.sendall(head + b"x" * 20000)
            self.assertEqual(200, ask(node, "/readyz")[0])
        if e2e_case.SLOWER == 1:  # a sanitizer keeps what is freed
            self.assertLess((peak_kib() - before) / count, 5)

    def test_a_variable_opens_one_server_and_a_dead_web_server_fails_both_checks(self):
        first, second = self.farm.nodes
        web_port = ports.free_port()
        second.stop()
        second.variables["SYNCLINE_HEALTH_PORT"] = f"open+web:{web_port}"
        second.start()
        second.wait_ready()
        self.assertEqual(0, ask(first, "/readyz")[0])
        self.assertEqual((503, "the web server does not answer\n"), ask(second, "/readyz")[:2])
        self.assertIn(
            f"no web server answers on TCP 127.0.0.1:{web_port}", second.cli("status").stdout
        )
        with http.server.HTTPServer(("127.0.0.1", web_port), QuietHandler) as web_server:
            threading.Thread(target=web_server.serve_forever, daemon=True).start()
            self.await_status(second, 200)
            self.assertEqual(200, ask(second, "/healthz")[0])
            self.assertEqual([], second.status()["problems"])
            self.say("the web server hangs, but the kernel still accepts its connections")
            web_server.shutdown()
            self.await_status(second, 503)
            self.assertEqual(503, ask(second, "/healthz")[0])

    def test_a_port_that_another_program_has_is_a_problem_until_it_is_free(self):
        second = self.farm.nodes[1]

        def kinds():
            return [problem["kind"] for problem in second.status()["problems"]]

        with socket.create_server(("127.0.0.1", second.port)):
            self.set_health_port("open")
            self.until(lambda: kinds() == ["health_port"], lambda: f"a problem, not {kinds()}")
            self.assertIn(
                f"another program listens on TCP 127.0.0.1:{second.port}",
                second.cli("status").stdout,
            )
        self.await_status(second, 200)
        self.assertEqual([], kinds())


class Application(QuietHandler):
    """Answers with the server's `status`, once its event `may_answer` is set."""

    def do_GET(self):
        self.server.requests.append((self.command, self.headers["Host"], self.path))
        self.server.may_answer.wait()
        self.send_response(self.server.status)
        self.send_header("Location", "/elsewhere")
        self.end_headers()

    do_OPTIONS = do_GET


def start_site(test):
    site = http.server.ThreadingHTTPServer(("127.0.0.1", ports.free_port()), Application)
    site.status, site.requests, site.may_answer = 200, [], threading.Event()
    site.may_answer.set()
    threading.Thread(target=site.serve_forever, daemon=True).start()
    for cleanup in (site.server_close, site.shutdown, site.may_answer.set):
        test.addCleanup(cleanup)
    return site


class ApplicationCheck(NoBarrierTest):
    def setUp(self):
        super().setUp()
        self.site = start_site(self)
        self.host = f"www.example.com:{self.site.server_port}"
        self.set_health_port(f"open+web:http://{self.host}/up?a=1")
        self.node = self.farm.nodes[1]
        self.until(
            lambda: self.host in self.node.command("config", "get", "health_port"),
            "the setting arrives",
        )
        self.await_status(self.node, 200)

    def test_only_the_statuses_of_a_dead_application_fail(self):
        for dead, alive in ((502, 301), (503, 401), (504, 500)):
            self.site.status = dead
            self.await_status(self.node, 503)
            self.assertIn(f"/up?a=1 gets status {dead}", str(self.node.status()["problems"]))
            self.site.status = alive
            self.await_status(self.node, 200)
            self.assertEqual([], self.node.status()["problems"])
        self.assertEqual({("GET", self.host, "/up?a=1")}, set(self.site.requests))
        self.assertEqual(1, self.node.log.read_text().count("which passes"))

        self.say("the same port without a URL")
        self.set_health_port(f"open+web:{self.site.server_port}")
        self.until(
            lambda: ask(self.node, "/healthz") and self.site.requests[-1][0] == "OPTIONS",
            "OPTIONS is sent",
        )
        self.site.status = 503
        self.await_status(self.node, 503)

    def test_many_checks_cause_few_requests_and_a_slow_page_keeps_its_result(self):
        def assert_ready_for(seconds):
            """Returns the number of requests that the site got meanwhile, and the time taken."""
            began, before = time.monotonic(), len(self.site.requests)
            while time.monotonic() < began + seconds:
                self.assertEqual(200, ask(self.node, "/readyz?peek")[0])
                time.sleep(0.01)
            return len(self.site.requests) - before, time.monotonic() - began

        requests, seconds = assert_ready_for(2)
        self.assertLessEqual(requests, seconds + 1)
        self.site.may_answer.clear()
        before = len(self.site.requests)
        self.until(
            lambda: ask(self.node, "/healthz") and len(self.site.requests) > before,
            "a request hangs",
        )
        self.assertEqual(0, assert_ready_for(3)[0])

        self.say("a late answer still counts")
        self.site.status = 504
        self.site.may_answer.set()
        self.await_status(self.node, 503)


class SitePages(NoBarrierTest):
    """The shop has the folder uploads, and the forum has the folder avatars."""

    def setUp(self):
        super().setUp()
        self.shop, self.forum = start_site(self), start_site(self)
        self.node = self.farm.nodes[1]
        for node in self.farm.nodes:
            node.command("folder", "add", node.folder.with_name("avatars"))
        self.set_page("avatars", self.forum)
        self.until(lambda: self.forum.requests, "the forum's page is requested")
        self.node.wait_ready(self.deadline(30))

    def set_page(self, folder, site):
        page = f"http://{folder}.example.com:{site.server_port}/up"
        self.farm.nodes[0].command("config", "set", "health_page", page, "--folder", folder)
        self.until(
            lambda: page in self.node.command("config", "get", "health_page", "--folder", folder),
            "the setting arrives",
        )

    def await_checks(self, statuses):
        for folders, status in statuses.items():
            self.await_status(self.node, status, f"/readyz?folder={folders}&peek")

    def await_verdict(self, status, *options):
        self.until(
            lambda: self.node.cli("status", "--check", *options).returncode == status,
            lambda: self.node.cli("status", "--check", *options).stdout,
        )

    def test_a_dead_application_fails_only_its_own_site(self):
        self.set_health_port(f"open+web:http://shop.example.com:{self.shop.server_port}/")
        self.forum.status = 503
        self.await_checks({"avatars": 503, "uploads": 200, "uploads,avatars": 503})
        self.await_status(self.node, 200)

        self.say("the page in health_port counts only for a site without a page")
        self.forum.status, self.shop.status = 200, 502
        self.await_checks({"uploads": 503, "avatars": 200})
        self.shop.status = 200
        self.await_verdict(0)

        self.say("all pages of the named folders count")
        self.set_page("uploads", self.shop)
        self.shop.status = 502
        self.await_checks({"uploads,avatars": 503, "avatars": 200})
        self.farm.nodes[0].command("config", "unset", "health_page", "--folder", "uploads")
        self.set_health_port("open")
        self.await_checks({"uploads,avatars": 200})
        hosts = {host for _, host, _ in self.forum.requests}
        self.assertEqual({f"avatars.example.com:{self.forum.server_port}"}, hosts)

    def test_status_reports_a_dead_application_without_a_balancer(self):
        self.forum.status = 502
        self.await_verdict(1, "--folder", "avatars")
        self.until(
            lambda: "/up gets status 502" in self.node.cli("status", "--check").stdout,
            "status names the page",
        )
        self.await_verdict(0, "--folder", "uploads")

        self.say("a removed folder's page does not count")
        for node in self.farm.nodes:
            node.command("folder", "remove", "avatars", "--force")
        self.await_verdict(0)

    def test_a_page_must_be_a_plain_url(self):
        for value, why in (
            ("https://a.example/", "without TLS"),
            ("/up.php", "must be a page"),
            ("http:///up", "host name"),
            ("http://a.example/\r\nX: y", "special characters"),
        ):
            self.assert_refused(self.node.cli("config", "set", "health_page", value), 1, why)


class Stop(NoBarrierTest):
    def append(self, node, size):
        with open(node.folder / "video.part", "ab") as file:
            file.write(os.urandom(size))

    def assert_handed_over(self, node, to):
        self.assertEqual(0, node.process.wait(self.deadline(40)))
        self.assertNotIn("stopping, although", node.log.read_text())
        self.assert_contents(e2e_case.tree.contents(node.folder), to)

    def test_it_tells_the_balancer_and_takes_a_slow_chunk_along(self):
        first, second = self.farm.nodes
        self.set_health_port("open")
        self.await_status(first, 200, "/readyz")
        self.say("all is well in a farm without hooks")
        self.append(first, 1 << 20)
        self.wait_equal()
        for node in self.farm.nodes:
            self.assertEqual([], node.status()["problems"])
            self.assertNotIn("barrier", node.command("status").lower())

        first.process.terminate()
        signalled = time.monotonic()
        self.await_status(first, 503, "/readyz")
        # The chunk's request began just before the balancer noticed, and its body took 4 s.
        while time.monotonic() < signalled + BALANCER_SECONDS + 4:
            self.assertEqual((503, 200), (ask(first, "/readyz")[0], ask(first, "/healthz")[0]))
            time.sleep(0.1)
        self.append(first, 1 << 20)
        (first.folder / "thumbnail.jpg").write_bytes(b"small")
        self.assert_handed_over(first, second)

    def test_before_a_shutdown_it_hands_over_and_goes_on_syncing(self):
        first, second = self.farm.nodes
        self.set_health_port("open")
        self.await_status(first, 200, "/readyz")
        (first.folder / "early.jpg").write_bytes(b"early")
        began = time.monotonic()
        first.command("drain", "--for-shutdown")
        self.assertGreater(time.monotonic() - began, BALANCER_SECONDS)
        self.assertEqual(503, ask(first, "/readyz")[0])
        self.assertEqual(b"early", (second.folder / "early.jpg").read_bytes())

        self.assertEqual(1, first.cli("resume").returncode)

        self.say("the site writes on until it stops")
        self.append(first, 8 << 20)
        first.process.terminate()
        self.assert_handed_over(first, second)
        first.start()
        first.wait_ready(self.deadline(30))

    def test_it_waits_for_a_file_that_was_closed_but_is_being_appended_to(self):
        first, second = self.farm.nodes
        self.append(first, 20 << 20)
        self.wait_equal()
        # The node is frozen, so that it cannot read the file between the two chunks.
        first.process.send_signal(signal.SIGSTOP)
        self.append(first, 1 << 20)
        with open(first.folder / "video.part", "ab", buffering=0) as next_chunk:
            next_chunk.write(b"a slow chunk")
            first.process.terminate()
            first.process.send_signal(signal.SIGCONT)
            self.until(lambda: "stopping" in first.http("/readyz")[1], "it stays for the file")
            for _ in range(20):
                time.sleep(0.05)
                next_chunk.write(b" goes on")
        self.assert_handed_over(first, second)

    def test_it_hands_over_the_closed_chunks_of_a_file_that_goes_on_growing(self):
        first, second = self.farm.nodes
        self.append(first, 20 << 20)
        stopped = threading.Event()

        def upload():
            while not stopped.wait(0.2):
                self.append(first, 1 << 18)

        def size(node):
            return (node.folder / "video.part").stat().st_size

        with concurrent.futures.ThreadPoolExecutor() as pool:
            pool.submit(upload)
            try:
                self.until(lambda: size(first) > 23 << 20, "the file has grown for a while")
                closed = size(first) - (1 << 18)
                first.process.terminate()
                # On a busy machine no pause is long enough to copy the file, so the upload ends.
                with contextlib.suppress(subprocess.TimeoutExpired):
                    first.process.wait(BALANCER_SECONDS)
            finally:
                stopped.set()
        self.assertEqual(0, first.process.wait(self.deadline(40)))
        self.assertGreaterEqual(size(second), closed)
        self.assertTrue(
            (first.folder / "video.part")
            .read_bytes()
            .startswith((second.folder / "video.part").read_bytes())
        )


if __name__ == "__main__":
    e2e_case.main()
