"""`syncline lb` adds to a farm that has a balancer and several named sites, and `lb check` tells
whether that has worked. The web servers are real, and our site is never their default one.
"""
import http.client
import http.server
import os
import signal
import subprocess
import threading
import uuid

import e2e_case
from farm.lb_changes import result
from farm.ports import free_port
from farm.web_server import WebServer, installed, parts_of

SITE, OTHER = "www.example.com", "shop.example.com"
# For each program: the file that was there, with the lines that our parts' heads ask for.
APP_SERVERS = {
    "nginx": (
        "site.conf",
        """
server { listen PORT; server_name shop.example.com; return 200 shop; }
server {
    listen PORT; server_name www.example.com; root ROOT;
    location = /who { }
    include snippets/syncline-checks.conf;
}""",
    ),
    "apache": (
        "sites-available/site.conf",
        """Listen PORT
<VirtualHost *:PORT>
    ServerName shop.example.com
    ErrorDocument 200 shop
    Redirect 200 /
</VirtualHost>
<VirtualHost *:PORT>
    ServerName www.example.com
    DocumentRoot ROOT
    Include conf-available/syncline-checks.conf
</VirtualHost>""",
    ),
    "caddy": (
        "Caddyfile",
        """http://shop.example.com:PORT {
    respond shop
}
http://www.example.com:PORT {
    root * ROOT
    file_server
    import syncline-checks.caddy
}""",
    ),
}
BALANCERS = {
    "haproxy": (
        "haproxy.cfg",
        """defaults
    mode http
    timeout connect 5s
    timeout client 9s
    timeout server 9s
frontend all
    bind 127.0.0.1:PORT
    use_backend shop if { hdr(host) shop.example.com }
    default_backend app
backend shop
    server first FIRST
BACKENDS""",
    ),
    "nginx": (
        "site.conf",
        """
server {
    listen PORT; server_name shop.example.com;
    location / { proxy_pass http://FIRST; }
}
server {
    listen PORT; server_name www.example.com;
    proxy_set_header Host $host;
    include snippets/syncline-route.conf;
}""",
    ),
    "apache": (
        "sites-available/site.conf",
        """Listen PORT
<VirtualHost *:PORT>
    ServerName shop.example.com
    ProxyPass / http://FIRST/
</VirtualHost>
<VirtualHost *:PORT>
    ServerName www.example.com
    ProxyPreserveHost On
    Include conf-available/syncline-route.conf
</VirtualHost>""",
    ),
    "caddy": (
        "Caddyfile",
        """http://shop.example.com:PORT {
    reverse_proxy FIRST
}
http://www.example.com:PORT {
    import syncline-route.caddy
}
import syncline-balancer.caddy""",
    ),
}


def ask(port, host, path):
    """Returns (status, body); (0, reason) where nobody answers."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=20)
    try:
        connection.request("GET", path, headers={"Host": host, "User-Agent": uuid.uuid4().hex})
        answer = connection.getresponse()
        return answer.status, answer.read().decode()
    except OSError as error:
        return 0, str(error)
    finally:
        connection.close()


def filled(text, **words):
    for word, value in words.items():
        text = text.replace(word, str(value))
    return text


class RenamingPage(http.server.ThreadingHTTPServer):
    """An upload page that stores a body in `directory` under a name of its own, and redirects.

    It is hostile, and also writes the body over the file "0".
    """

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            body = self.rfile.read(int(self.headers["Content-Length"]))
            if self.path == "/upload":
                (self.server.directory / f"{os.urandom(4).hex()}.dat").write_bytes(body)
                (self.server.directory / "0").write_bytes(body)
            self.send_response(303)
            self.end_headers()

        def log_message(self, *_):
            pass

    def __init__(self, directory):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.directory = directory
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()


class ExistingFarm(e2e_case.ClusterTest):
    def setUp(self):
        super().setUp()
        self.places = {node.name: free_port() for node in self.farm.nodes}

    def printed(self, node, balancer, *options):
        servers = [f"--server={name}=127.0.0.1:{port}" for name, port in self.places.items()]
        return node.json("lb", balancer, "--checks=app", f"--site={SITE}", *servers, *options)

    def serve(self, kind, port, parts, file, text):
        server = WebServer(
            kind, self.farm.directory / str(port), [*parts, {"file": file, "text": text}]
        )
        self.addCleanup(server.stop)
        server.start()
        e2e_case.wait_until(server.listening(port), server.log, self.deadline(15))

    def start_app_server(self, node, kind, change=lambda text: text):
        (file, text), port = APP_SERVERS[kind], self.places[node.name]
        (node.folder.parent / "who").write_text(node.name)
        parts = parts_of(self.printed(node, "haproxy", "--app-server", kind), node.name)
        self.serve(
            kind, port, parts, file, change(filled(text, PORT=port, ROOT=node.folder.parent))
        )

    def start_balancer(self, kind, *options, change=lambda text: text):
        (file, text), port = BALANCERS[kind], free_port()
        parts = parts_of(self.printed(self.farm.nodes[0], kind, *options))
        text = filled(text, PORT=port, FIRST=f"127.0.0.1:{self.places['web1']}")
        if kind == "haproxy":
            text, parts = filled(text, BACKENDS=result(parts[0]["text"], "backend")), []
        self.serve(kind, port, parts, file, change(text))
        return port

    def wait_for_users(self, port, names):
        def users():
            return {ask(port, SITE, "/who")[1] for _ in range(30)}

        e2e_case.wait_until(
            lambda: users() == names,
            lambda: f"{names} answer at {port}, not {users()}",
            self.deadline(20),
        )

    def check_of(self, port, *options):
        return [
            "lb",
            "check",
            f"http://127.0.0.1:{port}/uploads/",
            f"--header=Host: {SITE}",
            "--app-path=/who",
            *options,
        ]

    def assert_nothing_is_left(self):
        def left():
            return [
                name
                for node in self.farm.nodes
                for name in (*node.folder.rglob("*.bin"), *node.folder.rglob("*.dat"))
            ]

        def listed():
            return [text for node in self.farm.nodes if ".bin" in (text := node.command("deleted"))]

        e2e_case.wait_until(
            lambda: not left() and not listed(), lambda: f"{left()} {listed()}", self.deadline(20)
        )
        for node in self.farm.nodes:
            node.wait_ready()

    def test_every_balancer_before_every_web_server(self):
        for node, kind in zip(self.farm.nodes, APP_SERVERS):
            self.start_app_server(node, kind if installed(kind) else "nginx")
        ports = {kind: self.start_balancer(kind) for kind in filter(installed, BALANCERS)}
        for port in self.places.values():
            self.assertEqual((200, "ready\n"), ask(port, SITE, "/syncline-readyz"))
        for port in ports.values():
            self.wait_for_users(port, set(self.places))
            self.assertEqual((200, "shop"), ask(port, OTHER, "/who"))
        last = self.farm.nodes[-1]
        done = last.cli(*self.check_of(ports["haproxy"], "--timeout=30s", "--probes=48"))
        self.assertEqual(
            (0, {"ok"}),
            (done.returncode, {line.split()[0] for line in done.stdout.splitlines()}),
            done.stdout,
        )
        self.assertIn("web3 got no request while it was drained", done.stdout)
        self.assertRegex(done.stdout, r"POST went to web1 \d+, web2 \d+, web3 \d+")
        self.assert_nothing_is_left()
        last.kill9()
        for port in ports.values():
            self.wait_for_users(port, {"web1", "web2"})

    def test_checks_that_reach_another_site_and_a_rule_for_post(self):
        def spoil(text):
            return filled(
                text, **{f"Host: {SITE}": "Host: localhost", "shop if {": "shop if METH_POST or {"}
            )

        for node in self.farm.nodes:
            self.start_app_server(node, "nginx")
        first, port = self.farm.nodes[0], self.start_balancer("haproxy", change=spoil)
        done = first.cli(*self.check_of(port, "--timeout=1ms"))
        self.assertEqual(1, done.returncode, done.stdout + done.stderr)
        self.assertRegex(
            done.stdout, r"(?m)^problem +health checks: web1 got requests while it was drained"
        )
        self.assertRegex(done.stdout, r"(?m)^problem +method pinning: every POST went to web1")
        self.assert_nothing_is_left()

        self.say("Ctrl-C does not leave the server drained")
        # Before it drains, the check waits its whole timeout for POSTs to reach the other servers.
        timeout = f"--timeout={self.deadline(3):.0f}s"
        check = first.host.popen(
            [self.farm.binaries / "syncline", *self.check_of(port, timeout), "--home", first.home],
            stderr=subprocess.PIPE,
            text=True,
        )
        with check:
            for step in ("may drain web1", "--no-drain", "Sending requests", "Draining web1"):
                self.assertIn(step, check.stderr.readline())
            check.send_signal(signal.SIGINT)
            self.assertIn("interrupted", check.stderr.read())
        self.assert_nothing_is_left()

    def test_what_our_nginx_lines_must_not_change(self):
        first = self.farm.nodes[0]
        for number, (outer, rule) in enumerate(
            (("", "satisfy any;"), ("", "auth_request /login;"), ("auth_request /login;", ""))
        ):
            site = {
                "file": "site.conf",
                "text": f"{outer} server {{ listen {free_port()}; "
                f"{rule} include snippets/syncline-route.conf; }}",
            }
            balancer = WebServer(
                "nginx",
                self.farm.directory / f"closed{number}",
                [*parts_of(self.printed(first, "nginx")), site],
            )
            self.assertIn(
                "is duplicate", balancer.check()[1], "our sub-request would open this site"
            )

    def test_an_upload_page_that_renames(self):
        first = self.farm.nodes[0]
        (first.folder / "2026").mkdir()
        (first.folder / "2026/0").write_text("logo")
        self.wait_equal()
        page, port = RenamingPage(first.folder / "2026"), self.places["web1"]
        self.addCleanup(page.server_close)
        self.addCleanup(page.shutdown)
        location = (
            "location ~ ^/(upload|login)$ "
            f"{{ proxy_pass http://127.0.0.1:{page.server_port}; }} location"
        )
        self.start_app_server(first, "nginx", lambda text: text.replace("location", location))
        alone = ["--except=web2", "--except=web3"]
        done = first.cli(*self.check_of(port, "--upload-path=/upload", "--timeout=1ms", *alone))
        self.assertEqual(0, done.returncode, done.stdout + done.stderr)
        self.assertRegex(
            done.stdout, r"(?m)^ok +an upload \(POST\) was accepted, and stored as 2026/\w+\.dat$"
        )
        self.assertIn("12 of 12 uploads were there", done.stdout)
        self.assert_nothing_is_left()
        sizes = [
            version["size"]
            for version in first.json("history", "2026/0")["versions"]
            if version["restorable"]
        ]
        self.assertIn(len("logo"), sizes, "the site has made root purge a file")
        done = first.cli(*self.check_of(port, "--upload-path=/login", "--timeout=1ms"))
        self.assertRegex(
            done.stdout,
            r"(?m)^problem +an upload \(POST\) got status 303, but the file did not appear",
        )
        done = first.cli(
            "lb",
            "check",
            f"http://127.0.0.1:{port}/wrong/",
            f"--header=Host: {SITE}",
            "--timeout=1ms",
            *alone,
        )
        self.assertRegex(
            done.stdout,
            r"(?m)^unclear +reading uploads: cannot tell, because \S+/wrong/ does not serve the "
            r"test files in \S+ \(status 404\)",
        )
        self.assertEqual(0, done.returncode, done.stdout)


if __name__ == "__main__":
    e2e_case.main()
