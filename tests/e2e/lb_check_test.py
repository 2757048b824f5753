"""`syncline lb check` tells a good balancer from one that pins POST, with real nginx and HAProxy in
front of real nodes.
"""
import http.server
import itertools
import json
import threading
import time
import urllib.parse

import e2e_case
import terminal
from examples_test import Example
from farm.ports import free_port
from farm.web_server import WebServer, parts_of
from lb_farm import BOTH_STEPS, Application

NGINX = """
map $request_method $pool {{ POST pinned; default all; }}
upstream pinned {{ server {first}; }}
upstream all {{ {servers} }}
server {{ listen {port}; location / {{ proxy_pass http://$pool; {more} }} }}
"""


def in_turn(addresses):
    return " ".join(f"server {address} max_fails=0;" for address in addresses)


class LaggingBalancer(http.server.HTTPServer):
    """Sends pages to the ready servers. It reads uploads from the first server, but learns of that
    server's return one health check later, as one of Caddy's groups can.
    """

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            status, name, body = self.server.answer(urllib.parse.urlsplit(self.path).path)
            self.send_response(status)
            self.send_header("Syncline-Node", name)
            self.send_header("Content-Length", len(body))
            self.end_headers()
            self.wfile.write(body)

        do_POST = do_GET

        def log_message(self, *_):
            pass

    def __init__(self, nodes):
        super().__init__(("127.0.0.1", free_port()), self.Handler)
        self.first, self.turns = nodes[0], itertools.cycle(nodes)
        self.was_ready, self.reads_from = True, 0  # which stays 0 without a drain
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def answer(self, path):
        is_ready = self.first.ready()
        if not self.was_ready:
            self.reads_from = time.monotonic() + 1
        self.was_ready = is_ready
        name = next(node.name for node in self.turns if is_ready or node is not self.first)
        if not path.startswith("/uploads/"):
            return 200, name, b"page"
        file = self.first.folder / path.removeprefix("/uploads/")
        is_found = time.monotonic() >= self.reads_from and file.is_file()
        return (200, name, file.read_bytes()) if is_found else (404, name, b"")

    def stop(self):
        self.shutdown()
        self.server_close()


class LbCheck(e2e_case.ClusterTest):
    def setUp(self):
        super().setUp()
        self.running = []
        self.addCleanup(lambda: [each.stop() for each in reversed(self.running)])
        self.fronts, self.apps, options = [], [], []
        for node in self.farm.nodes:
            app, port = Application(node, waits=True), free_port()
            self.running.append(app)
            self.apps.append(f"127.0.0.1:{app.port}")
            others = [
                f"--server={other.name}=127.0.0.1:{9000 + other.number}"
                for other in self.farm.nodes
                if other is not node
            ]
            printed = self.printed(
                "nginx",
                f"--server={node.name}=127.0.0.1:{port}",
                f"--folder={node.folder}",
                "--app-backend",
                self.apps[-1],
                *others,
            )
            self.serve("nginx", node.name, parts_of(printed, node.name))
            self.fronts.append(f"http://127.0.0.1:{port}/upload/")
            options.append(f"--server={node.name}=127.0.0.1:{port}")
        self.members = options

    def printed(self, kind, *options):
        return self.farm.nodes[0].json(
            "lb", kind, *BOTH_STEPS, "--checks=app", "--uri", "/upload/", *options
        )

    def serve(self, kind, name, parts):
        server = WebServer(kind, self.farm.directory / "servers" / name, parts)
        self.running.append(server)
        server.start()

    def balancer(self, kind):
        port = free_port()
        self.serve(
            kind, "balancer-" + kind, parts_of(self.printed(kind, *self.members, "--listen", port))
        )
        return f"http://127.0.0.1:{port}/upload/"

    def check(self, url, *options, servers=None):
        named = [f"--server={server}" for server in (self.fronts if servers is None else servers)]
        return self.farm.syncline("lb", "check", url, *named, *options, timeout=60)

    def wait_for(self, url, *options):
        e2e_case.wait_until(
            lambda: self.check(url, "--probes", "2", *options).returncode == 0,
            lambda: f"{url} answers",
            self.deadline(15),
        )

    def test_what_lb_printed_passes(self):
        for kind in ("nginx", "haproxy"):
            url = self.balancer(kind)
            self.wait_for(url)
            done = self.check(url, "--probes", "48")  # affinity sends each to a random server
            self.assertEqual(0, done.returncode, done.stdout + done.stderr)
            self.assertRegex(
                done.stdout,
                r"(?m)^ok +no method pinning: POST went to web1 \d+, web2 \d+, web3 \d+$",
            )
            self.assertRegex(
                done.stdout, r"(?m)^ok +48 of 48 uploads were there when read back at once"
            )
            for where in ("through the balancer", "on web1", "on web2", "on web3"):
                self.assertRegex(done.stdout, rf"(?m)^ok +barrier: requests {where} ask Syncline")
            self.assertNotIn("problem", done.stdout)
            self.assertNotIn("could not be removed", done.stdout)
            e2e_case.wait_until(
                lambda: not any(
                    path.is_file() for node in self.farm.nodes for path in node.folder.iterdir()
                ),
                "nothing of it is left anywhere",
                self.deadline(15),
            )
            self.say(f"{kind} as printed passes")

    def test_pinned_post_is_reported(self):
        port = free_port()
        text = NGINX.format(
            first=self.apps[0],
            servers=in_turn(self.apps),
            port=port,
            more="limit_except GET POST PUT { deny all; }",
        )
        self.serve("nginx", "pinned", [{"file": "pinned.conf", "text": text}])
        url = f"http://127.0.0.1:{port}/upload/"
        e2e_case.wait_until(
            lambda: "2 uploads (POST) were accepted" in self.check(url, "--probes", "2").stdout,
            "uploads are taken",
            self.deadline(15),
        )
        done = self.check(url, "--json")
        self.assertEqual(1, done.returncode, done.stdout + done.stderr)
        bad = [
            finding["text"]
            for finding in json.loads(done.stdout)["findings"]
            if finding["grade"] == "problem"
        ]
        self.assertTrue(
            any("method pinning: every POST" in text and "web1 (12 times)" in text for text in bad),
            bad,
        )
        put = self.check(url, "--method", "PUT", "--probes", "48", servers=[])
        self.assertIn("no method pinning: PUT went to web1", put.stdout)
        self.assertIn(
            "48 test files could not be removed: syncline-check-", put.stdout, "said, not hidden"
        )

    def test_two_servers_in_turn_are_not_pinned(self):
        port = free_port()
        fronts = [urllib.parse.urlsplit(front).netloc for front in self.fronts]
        text = NGINX.format(first=self.apps[0], servers=in_turn(fronts[:2]), port=port, more="")
        self.serve("nginx", "two", [{"file": "two.conf", "text": text.replace("POST pinned;", "")}])
        url = f"http://127.0.0.1:{port}/upload/"
        self.wait_for(url, "--except=web3")
        done = self.check(url)
        self.assertEqual(1, done.returncode, done.stdout + done.stderr)
        self.assertRegex(
            done.stdout, r"(?m)^problem +requests reached only 2 of the 3 ready servers"
        )
        self.assertRegex(
            self.check(url, servers=[]).stdout,
            r"no method pinning: POST went to web1 \d+, web2 \d+\n",
        )

        self.say("one of two servers lacks the barrier")
        port, servers = free_port(), in_turn([fronts[0], self.apps[1]])
        text = NGINX.format(first=self.apps[0], servers=servers, port=port, more="").replace(
            "POST pinned;", ""
        )
        self.serve("nginx", "half", [{"file": "half.conf", "text": text}])
        e2e_case.wait_until(self.running[-1].listening(port), "nginx listens", self.deadline(15))
        done = self.check(f"http://127.0.0.1:{port}/upload/", servers=[])
        self.assertEqual(1, done.returncode, done.stdout + done.stderr)
        self.assertRegex(done.stdout, r"(?m)^problem +barrier: 12 of 24 requests .* --barrier")

    def test_a_server_that_is_not_ready_and_asked_nevertheless(self):
        apps = [Application(node) for node in self.farm.nodes]
        self.running += apps
        port, servers = free_port(), in_turn(f"127.0.0.1:{app.port}" for app in apps)
        text = NGINX.format(first=self.apps[0], servers=servers, port=port, more="").replace(
            "POST pinned;", ""
        )
        self.serve("nginx", "careless", [{"file": "careless.conf", "text": text}])
        url = f"http://127.0.0.1:{port}/upload/"
        self.farm.nodes[2].kill9()
        e2e_case.wait_until(
            lambda: "web3 is not ready (502)"
            in self.check(url, "--timeout", "200ms", "--probes", "2").stdout,
            "web3's web server knows that its node is gone",
            self.deadline(15),
        )
        done = self.check(url, "--timeout", "500ms")
        self.assertEqual(1, done.returncode, done.stdout + done.stderr)
        self.assertRegex(
            done.stdout,
            r"(?m)^problem +missing health check: web3 is not ready \(502\), "
            r"and the load balancer sent it \d+ req",
        )
        self.assertRegex(
            done.stdout,
            r"(?m)^problem +stale reads: web3 was still missing \d+ of 12 uploads after 500 ms$",
        )

    def test_its_own_drain_makes_no_upload_seem_missing(self):
        balancer = LaggingBalancer(self.farm.nodes)
        self.running.append(balancer)
        done = self.farm.nodes[0].cli(
            "lb", "check", f"http://127.0.0.1:{balancer.server_port}/uploads/"
        )
        self.assertIn("web1 got no request while it was drained", done.stdout, done.stderr)
        self.assertRegex(done.stdout, r"(?m)^ok +12 of 12 uploads were there")

    def test_the_drain_is_announced_and_can_be_left_out(self):
        balancer = LaggingBalancer(self.farm.nodes)
        self.running.append(balancer)
        first = self.farm.nodes[0]
        words = ("lb", "check", f"http://127.0.0.1:{balancer.server_port}/uploads/", "--probes=2")
        declined = terminal.Terminal(self, first, *words).answer("n")
        self.assertRegex(declined.stderr, r"\AThis check may drain web1, which logs its users out")
        for done in (declined, first.cli(*words, "--no-drain")):
            self.assertEqual(0, done.returncode, done.stdout + done.stderr)
            self.assertIn("cannot tell, because the drain was left out", done.stdout)
            self.assertIn("2 of 2 uploads were there", done.stdout)
        self.assertEqual(0, balancer.reads_from)
        self.assertIn("while it was drained", terminal.confirmed(self, first, *words))

    def test_a_form_to_a_php_handler(self):
        node, port = self.farm.nodes[0], free_port()
        with Example("upload.php", node.folder, f"http://127.0.0.1:{node.http_port}") as handler:
            others = [
                f"--server={other.name}=127.0.0.1:{9000 + other.number}"
                for other in self.farm.nodes[1:]
            ]
            printed = self.printed(
                "nginx",
                f"--server={node.name}=127.0.0.1:{port}",
                f"--folder={node.folder}",
                "--app-backend",
                f"127.0.0.1:{handler.port}",
                "--serve-files",
                *others,
            )
            self.serve("nginx", "php", parts_of(printed, node.name))
            url, how = f"http://127.0.0.1:{port}/upload/", ["--form", "file", "--upload-path", "/"]
            e2e_case.wait_until(
                lambda: self.check(url, *how, servers=[]).returncode == 0,
                "uploads are taken",
                self.deadline(15),
            )
            done = self.check(url, *how, "--except=web2", "--except=web3")
            self.assertEqual(0, done.returncode, done.stdout + done.stderr)
            self.assertIn("12 of 12 uploads were there when read back at once", done.stdout)

    def test_a_site_with_a_log_in_that_takes_no_post(self):
        node = self.farm.nodes[0]
        for prefix, status, verdict in (("/uploads/", 0, "ok"), ("/wrong/", 1, "problem")):
            port = free_port()
            printed = node.json(
                "lb", "nginx", "--fetch-on-miss", "--checks=app", "--uri", prefix, *self.members
            )
            site = (
                f"server {{ listen {port}; root {node.folder.parent};"
                "if ($cookie_user != ann) { return 403; }"
                "include snippets/syncline-checks.conf; include snippets/syncline.conf; }"
            )
            self.serve(
                "nginx",
                str(port),
                [*parts_of(printed, node.name), {"file": "site.conf", "text": site}],
            )
            e2e_case.wait_until(
                self.running[-1].listening(port), "nginx listens", self.deadline(15)
            )
            done = node.cli(
                "lb",
                "check",
                f"http://127.0.0.1:{port}/uploads/",
                "--header",
                "Cookie: user=ann",
                "--timeout=1ms",
                *BOTH_STEPS,
                "--except=web2",
                "--except=web3",
            )
            self.assertEqual(status, done.returncode, done.stdout + done.stderr)
            self.assertRegex(done.stdout, rf"(?m)^{verdict} +fetch on miss")
            self.assertRegex(
                done.stdout, r"(?m)^unclear +barrier: / gives status 403 .* --app-path"
            )
            self.assertIn("12 of 12 uploads were there", done.stdout)
            self.assertEqual([], list(node.folder.glob("syncline-check-*")))

    def test_bad_input(self):
        self.assert_refused(
            self.check(f"http://127.0.0.1:{free_port()}/", servers=[]), 1, "no answer from"
        )
        self.assert_refused(self.check("ftp://127.0.0.1/", servers=[]), 1, "http://HOST")
        self.assertEqual(2, self.check("http://127.0.0.1/", "--probes", "1").returncode)


if __name__ == "__main__":
    e2e_case.main()
