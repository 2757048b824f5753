"""By default, `syncline lb` changes only the balancer, and each real balancer does what it says.

The first class scripts the web servers and the health checks, so that every case is certain. The
second runs real nodes beside web servers that know nothing of Syncline. nginx has its subrequest,
unless a test says otherwise.
"""
import collections
import concurrent.futures
import http.client
import http.server
import re
import socket
import threading
import urllib.parse
import uuid

import e2e_case
from farm.host import Host
from farm.lb_changes import added
from farm.ports import free_port
from farm.web_server import WebServer, installed, parts_of
from lb_farm import Application

BALANCERS = [kind for kind in ("haproxy", "nginx", "apache", "caddy", "traefik") if installed(kind)]
HASHING = [kind for kind in BALANCERS if kind != "traefik"]
RETRYING = [kind for kind in BALANCERS if kind not in ("apache", "traefik")]
MOST_DIRECTIVES = {"haproxy": 35, "nginx": 16}


class Listener(http.server.ThreadingHTTPServer):
    """Gives each request to `answer`, which returns the status."""

    request_queue_size = 128

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            self.send_response(self.server.answer(self))
            self.send_header("X-Served-By", self.server.node.name)
            self.send_header("Syncline-Node", self.server.tag)
            for name in ("Cookie", "X-Forwarded-For", "Syncline-Forwarded-For"):
                self.send_header("Got-" + name, "|".join(self.headers.get_all(name, [])))
            self.send_header("Content-Length", "4")
            self.end_headers()
            self.wfile.write(b"page" * (self.command != "HEAD"))

        do_HEAD = do_POST = do_PUT = do_PATCH = do_GET

        def log_message(self, *_):
            pass

    def __init__(self, node, port, answer):
        super().__init__((node.host.address, port), self.Handler)
        self.node, self.answer, self.tag = node, answer, node.status()["id"][:8]
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def handle_error(self, *_):
        """A balancer may close the connection after the status line."""

    def stop(self):
        self.shutdown()
        self.server_close()


class ScriptedServer:
    """A web server, and a stand-in for its node's health port."""

    def __init__(self, node, web_port):
        self.name, self.is_ready, self.uploads, self.requests = node.name, True, set(), []
        self.failed_checks = 0
        self.web = Listener(node, web_port, self.answer)
        self.health = Listener(node, node.port, self.check)

    def check(self, _):
        self.failed_checks += not self.is_ready
        return 200 if self.is_ready else 503

    def answer(self, request):
        path = urllib.parse.urlsplit(request.path).path  # Apache's checks send a whole URL
        if path == "/syncline-readyz":
            return self.check(request)
        self.requests.append((request.command, request.path, request.body))
        if "broken" in path:
            return 503
        is_missing = path.startswith(("/uploads/", "/nowhere")) and path not in self.uploads
        return 404 if is_missing else 200

    def stop(self):
        self.web.stop()
        self.health.stop()


class Client:
    """A browser with an address, a name and cookies of its own."""

    def __init__(self, port, address="127.1.0.1", keeps_cookies=True):
        self.port, self.address, self.keeps_cookies = port, address, keeps_cookies
        self.headers = {"User-Agent": f"a (b, {uuid.uuid4().hex})"}

    def ask(self, method="GET", path="/", body=None, **headers):
        connection = http.client.HTTPConnection("127.0.0.1", self.port, 30, (self.address, 0))
        try:
            headers = {name.replace("_", "-"): value for name, value in headers.items()}
            connection.request(method, path, body, self.headers | headers)
            answer = connection.getresponse()
            answer.content = answer.read()
        finally:
            connection.close()
        answer.server, answer.cookie = answer.getheader("X-Served-By"), answer.getheader(
            "Set-Cookie"
        )
        if answer.cookie and self.keeps_cookies:
            self.headers["Cookie"] = answer.cookie.partition(";")[0]
        return answer


class Farm(e2e_case.ClusterTest):
    """Each server has an address of its own and the same ports, as in a real farm."""

    nodes = 0

    def setUp(self):
        super().setUp()
        self.node_port, self.web_port = free_port(), free_port()
        self.ports, self.balancers = {}, []
        self.addCleanup(self.stop_balancers)

    def add_nodes(self, count):
        for _ in range(count):
            node = self.farm.new_node()
            node.host = Host()
            node.host.address = f"127.0.0.{10 + node.number}"
            node.port = node.front_port = self.node_port
            if node.number == 1:
                node.found()
            else:
                node.join(self.farm.nodes[0].invite())
            node.start()
            node.wait_ready()
        self.farm.wait_linked()

    def generate(self, kind, *options):
        return self.farm.nodes[0].json(
            "lb", kind, "--uri=/uploads/", f"--app-port={self.web_port}", *options
        )

    def start_balancers(self, kinds, *options, subrequest=True):
        self.stop_balancers()
        self.ports = {kind: free_port() for kind in kinds}
        for kind, port in self.ports.items():
            form = ["--subrequest"] if kind == "nginx" and subrequest else []
            parts = parts_of(self.generate(kind, "--listen", port, *form, *options))
            self.balancers.append(WebServer(kind, self.farm.directory / str(port), parts))
            self.balancers[-1].start()
        for balancer, port in zip(self.balancers, self.ports.values()):
            e2e_case.wait_until(balancer.listening(port), balancer.log, self.deadline(30))
        self.wait_for_users({node.name for node in self.farm.nodes})

    def stop_balancers(self):
        while self.balancers:
            self.balancers.pop().stop()

    def any_address(self):
        return f"127.4.{self.random.randrange(250)}.{self.random.randrange(1, 250)}"

    def users(self, kind):
        """Returns who answers new clients. A failure counts as a server of its own."""
        answers = [
            Client(self.ports[kind], self.any_address()).ask(Accept=accept)
            for accept in 6 * len(self.farm.nodes) * ["text/html", "image/png"]
        ]
        return {answer.server if answer.status == 200 else answer.status for answer in answers}

    def wait_for_users(self, names):
        for kind in self.ports:
            e2e_case.wait_until(
                lambda: self.users(kind) == names,
                lambda: f"{kind} uses {names}, not {self.users(kind)}",
                self.deadline(30),
            )

    def client_of(self, kind, name):
        """Returns a client that has sent a POST to this server."""

        def find():
            client = Client(self.ports[kind], self.any_address())
            return client if client.ask("POST", body=b"x").server == name else None

        return e2e_case.wait_until(
            find, f"{kind} sends a POST to {name}", self.deadline(20), interval=0
        )


class Scripted(Farm):
    def setUp(self):
        super().setUp()
        self.servers = []
        self.add_servers(3)

    def add_servers(self, count):
        self.add_nodes(count)
        for node in self.farm.nodes[-count:]:
            self.servers.append(ScriptedServer(node, self.web_port))
            self.addCleanup(self.servers[-1].stop)

    def requests_for(self, path):
        return [
            (server.name, *request)
            for server in self.servers
            for request in server.requests
            if request[1] == path
        ]

    def test_three_servers_and_then_five(self):
        self.check_the_size()
        self.start_balancers(BALANCERS)
        self.check_every_balancer()
        cookies = {
            (kind, server.name): self.client_of(kind, server.name).headers["Cookie"]
            for kind in BALANCERS
            for server in self.servers
        }
        self.add_servers(2)
        self.start_balancers(BALANCERS)
        self.check_every_balancer()
        for (kind, name), cookie in cookies.items():
            self.assertEqual(
                name,
                Client(self.ports[kind]).ask(Cookie=cookie).server,
                f"{kind}: a cookie outlives new servers",
            )

    def test_the_same_command_after_a_join(self):
        def generate(kind):
            out = self.farm.directory / kind
            self.farm.nodes[0].command("lb", kind, "--output-dir", out)
            return "".join(file.read_text() for file in out.glob("balancer/**/*") if file.is_file())

        kinds = ("haproxy", "nginx", "apache", "caddy", "traefik", "iis")
        for kind in kinds:
            self.assertNotIn("127.0.0.14", generate(kind))
        self.add_nodes(1)
        for kind in kinds:
            self.assertIn("127.0.0.14", generate(kind))

    def test_nginx_without_the_subrequest(self):
        for more in (0, 2):
            if more:
                self.add_servers(more)
            self.start_balancers(["nginx"], subrequest=False)
            for check in (self.check_the_cookie, self.check_the_header, self.check_the_hash):
                check("nginx")
            # nginx takes PUT for safe to repeat, and also asks its backup lines.
            self.check_the_retry("nginx", other_write="PATCH", extra_requests=len(self.servers) - 1)
        client = self.client_of("nginx", "web1")
        self.servers[0].web.stop()
        self.assertEqual(200, client.ask("POST", body=b"chunk").status)

    def check_the_size(self):
        for kind in ("haproxy", "nginx", "caddy", "traefik"):
            for options in ([], ["--site=www.example.com"]):
                parts = self.generate(kind, *options)["parts"]
                self.assertEqual(
                    [],
                    [part["name"] for part in parts if part["nodes"]],
                    f"{kind}: nothing for web servers",
                )
        for kind, most in MOST_DIRECTIVES.items():
            lines = added(self.generate(kind)["parts"][0]["text"])
            self.assertLessEqual(len(re.findall(r"(?m)^ *\w", lines)), most, kind)
        # tutorial_test.py does the same for HAProxy's lines.
        self.assert_the_page_shows(
            self.generate("nginx")["parts"][0]["text"], "cli/manual/balancer.md"
        )

    def assert_the_page_shows(self, real, page):
        for old, new in (
            (f":{self.web_port}", ":80"),
            (f"port {self.node_port}", "port 7440"),
            ("127.0.0.1", "10.0.0."),
        ):
            real = real.replace(old, new)
        self.assertTrue(
            f"```diff\n{real}```" in (e2e_case.ROOT / page).read_text(), f"{page} lacks:\n{real}"
        )

    def check_every_balancer(self):
        for kind in BALANCERS:
            with self.subTest(kind, servers=len(self.servers)):
                self.check_the_cookie(kind)
                self.check_the_header(kind)
                if kind in HASHING:
                    self.check_the_hash(kind)
                if kind in RETRYING:
                    self.check_the_retry(kind)

    def check_the_cookie(self, kind):
        for path in ("/uploads/a.jpg", "/theme/logo.png"):
            self.assertIsNone(
                Client(self.ports[kind]).ask(path=path).cookie, "a CDN can cache a picture"
            )
        for server in self.servers:
            server.uploads.add("/uploads/everywhere.jpg")
        for server in self.servers:
            client = self.client_of(kind, server.name)
            for number in range(2, 8):
                client.address = f"127.1.0.{number}"
                self.assertEqual(
                    server.name, client.ask("POST", body=b"chunk").server, "the address has changed"
                )
                picture = client.ask(path="/uploads/everywhere.jpg")
                self.assertEqual((server.name, None), (picture.server, picture.cookie))
            site = Client(self.ports[kind], "127.3.0.1")
            self.assertEqual(
                server.name,
                site.ask(Cookie=client.ask().getheader("Got-Cookie")).server,
                "the site calls itself with the client's cookies",
            )
        self.assertEqual(200, Client(self.ports[kind]).ask(Cookie="syncline_server=nobody").status)

    def check_the_header(self, kind):
        for path in ("/", "/uploads/a.jpg"):
            for forwarded, chain in (
                ({}, []),
                ({"X_Forwarded_For": "192.0.2.7, 192.0.2.8"}, ["192.0.2.7", "192.0.2.8"]),
            ):
                answer = Client(self.ports[kind], "127.2.0.9").ask(
                    path=path, Syncline_Forwarded_For="forged", **forwarded
                )
                self.assertEqual(
                    [""] if kind == "traefik" else [*chain, "127.2.0.9"],
                    re.split(", ?", answer.getheader("Got-Syncline-Forwarded-For")),
                )
                self.assertTrue(
                    answer.getheader("Got-X-Forwarded-For").endswith("127.2.0.9"), answer.headers
                )

    def check_the_hash(self, kind):
        for plain, with_port in (
            ("192.0.2.{}", "192.0.2.{}:{}"),
            ("2001:db8::{}", "[2001:db8::{}]:{}"),
        ):
            client, used = Client(self.ports[kind], keeps_cookies=False), set()
            for number in range(1, 21):
                servers = {client.ask(X_Forwarded_For=plain.format(number)).server}
                for edge, method, more in ((1, "GET", ""), (2, "POST", ", 198.51.100.1:80")):
                    client.address = f"127.2.0.{edge}"
                    servers.add(
                        client.ask(
                            method, X_Forwarded_For=with_port.format(number, 40000 + edge) + more
                        ).server
                    )
                offset = client.ask(
                    "HEAD", "/uploads/everywhere.jpg", X_Forwarded_For=plain.format(number)
                )
                self.assertIn(
                    offset.server, servers, "a client of the tus protocol asks how much has arrived"
                )
                self.assertEqual(
                    1,
                    len(servers),
                    f"neither a port nor the CDN's edge moves {plain.format(number)}",
                )
                used |= servers
            self.assertGreater(len(used), 1, plain)

    def check_the_retry(self, kind, other_write="PUT", extra_requests=1):
        def read(path, client=None):
            return (client or Client(self.ports[kind])).ask(path=path).status

        clients = [self.client_of(kind, server.name) for server in self.servers]
        for server in self.servers:
            path = f"/uploads/only%20{server.name}%3F.jpg"
            server.uploads.add(path)
            with concurrent.futures.ThreadPoolExecutor(8) as pool:
                statuses = set(
                    pool.map(lambda client: read(path + "?v=1", client), clients + 16 * [None])
                )
            self.assertEqual({200}, statuses, f"only {server.name} has it")
        for client in (clients[0], Client(self.ports[kind])):
            path = f"/uploads/{uuid.uuid4().hex}"
            answer = client.ask(path=path)
            self.assertEqual(
                (404, b"page", None),
                (answer.status, answer.content, answer.cookie),
                "the site's own answer",
            )
            self.assertLessEqual(len(self.requests_for(path)), len(self.servers) + extra_requests)
        for method, start, status in (
            ("GET", "/nowhere", 404),
            ("POST", "/uploads/", 404),
            (other_write, "/uploads/", 404),
            ("POST", "/uploads/broken", 503),
            (other_write, "/broken", 503),
        ):
            path, body = start + uuid.uuid4().hex, b"" if method == "GET" else b"body"
            answer = clients[0].ask(method, path, body or None)
            self.assertEqual((status, b"page"), (answer.status, answer.content))
            self.assertEqual(
                [("web1", method, path, body)], self.requests_for(path), "it is sent once"
            )

    def test_servers_that_come_and_go(self):
        self.start_balancers(BALANCERS)
        first, second, third = self.servers
        clients = {kind: self.client_of(kind, "web3") for kind in BALANCERS}

        self.say("a server that is not ready gets nothing, not even a retry")
        third.is_ready = False
        third.uploads.add("/uploads/deleted.jpg")
        self.wait_for_users({"web1", "web2"})
        replacements = {}
        for kind, client in clients.items():
            # A balancer may check each of its groups by itself.
            e2e_case.wait_until(
                lambda: client.ask(path="/uploads/deleted.jpg").status == 404
                and client.ask().server != "web3",
                f"{kind} leaves web3 out",
                self.deadline(15),
            )
            replacements[kind] = client.ask("POST", body=b"chunk").server
            self.assertIn(replacements[kind], ("web1", "web2"), kind)

        self.say("its return moves no client in the middle of an upload")
        third.is_ready = True
        self.wait_for_users({"web1", "web2", "web3"})
        self.assertEqual(
            replacements,
            {kind: client.ask("POST", body=b"chunk").server for kind, client in clients.items()},
        )

        self.say("if no server is ready, all are used")
        first.is_ready = second.is_ready = False
        self.wait_for_users({"web3"})
        third.is_ready = False
        self.wait_for_users({"web1", "web2", "web3"})
        for kind, port in self.ports.items():

            def posts():
                return Client(port, "127.9.9.9").ask("POST", f"/{kind}", b"body")

            e2e_case.wait_until(
                lambda: posts().server == "web1", f"{kind} sends a POST to web1", self.deadline(15)
            )
            self.assertEqual(
                "127.9.9.9", posts().getheader("Got-X-Forwarded-For").split("|")[-1], kind
            )
            self.assertEqual({b"body"}, {request[-1] for request in self.requests_for(f"/{kind}")})

        self.say("a dead web server is left out even while its node says ready")
        first.is_ready = second.is_ready = True
        self.wait_for_users({"web1", "web2"})
        clients = {kind: self.client_of(kind, "web1") for kind in BALANCERS if kind != "traefik"}
        first.web.stop()
        for kind, client in clients.items():
            self.assertEqual(200, client.ask().status, kind)
            if kind != "caddy":  # which cannot send a body twice
                self.assertEqual(200, client.ask("POST", body=b"chunk").status, kind)

    def test_no_server_is_ready_and_one_is_switched_off(self):
        self.start_balancers(["nginx"])
        client = self.client_of("nginx", "web1")
        for server in self.servers:
            server.is_ready = False
        self.servers[0].web.stop()
        # Linux ignores new connections while the queue of a listening socket is full.
        address = self.servers[0].web.server_address
        with socket.create_server(address, backlog=0), socket.create_connection(address):
            self.assertEqual(200, client.ask("POST", body=b"chunk").status)

    def test_other_options(self):
        self.say("--no-affinity")
        self.start_balancers(BALANCERS, "--no-affinity")
        self.servers[0].uploads.add("/uploads/a.jpg")
        for kind, port in self.ports.items():
            client = Client(port)
            self.assertEqual(
                {(server.name, None) for server in self.servers},
                {((answer := client.ask("POST")).server, answer.cookie) for _ in range(9)},
                kind,
            )
            if kind in RETRYING:
                self.assertEqual(
                    {200}, {client.ask(path="/uploads/a.jpg").status for _ in range(9)}, kind
                )

        self.say("servers that are given by host names")
        # The resolver takes 0x7f00000b for 127.0.0.11.
        self.start_balancers(
            ["nginx"], *(f"--server=web{n}=0x7f0000{10 + n:02x}" for n in (1, 2, 3))
        )
        self.check_the_cookie("nginx")
        self.servers[0].is_ready = False
        self.wait_for_users({"web2", "web3"})
        self.servers[0].is_ready = True

        self.say("--fetch-on-miss and --checks app")
        for server in self.servers:
            server.health.stop()
        self.start_balancers(BALANCERS, "--fetch-on-miss", "--checks=app")
        for kind, port in self.ports.items():
            self.assertEqual(404, Client(port).ask(path=f"/uploads/{kind}").status)
            self.assertEqual(
                1,
                len(self.requests_for(f"/uploads/{kind}")),
                "the first server has asked the others",
            )
        self.servers[1].is_ready = False
        self.wait_for_users({"web1", "web3"})


class Unchanged(Farm):
    """Real nodes, and on each server an nginx with the demo's application and no line of ours."""

    SITE = """server {{ listen {address}:{port};
        location / {{ proxy_pass http://127.0.0.1:{app}/; }}
        location /uploads/ {{ alias {folder}/; add_header X-Served-By {name}; }} }}"""

    def start_web_server(self, node):
        app = Application(node)
        self.addCleanup(app.stop)
        text = self.SITE.format(
            address=node.host.address,
            port=self.web_port,
            app=app.port,
            folder=node.folder,
            name=node.name,
        )
        server = WebServer(
            "nginx",
            self.farm.directory / node.name / "nginx",
            [{"file": "site.conf", "text": text}],
        )
        self.addCleanup(server.stop)
        server.start()
        return server

    def check(self, kind, *options):
        return self.farm.nodes[0].cli(
            "lb", "check", f"http://127.0.0.1:{self.ports[kind]}/uploads/", *options
        )

    def test_a_rolling_restart(self):
        self.add_nodes(3)
        web_servers = [self.start_web_server(node) for node in self.farm.nodes]
        self.start_balancers([kind for kind in BALANCERS if kind != "apache"])
        done = self.check("haproxy", "--timeout=1ms")
        self.assertEqual(1, done.returncode, "the health port is still closed:\n" + done.stdout)

        command = re.search(
            r"syncline (config set .*)",
            self.farm.nodes[0].command("lb", "caddy", f"--app-port={self.web_port}"),
        )
        self.farm.nodes[0].command(*command[1].split())
        for kind in self.ports:
            done = self.check(kind, "--timeout=30s")
            self.assertEqual(0, done.returncode, f"{kind}: {done.stdout}{done.stderr}")
            self.assertIn("web1 got no request while it was drained", done.stdout)
            if kind in RETRYING:
                self.assertEqual(
                    {"ok"}, {line.split()[0] for line in done.stdout.splitlines()}, done.stdout
                )
            self.say(f"{kind} passes the check")

        self.restart_under_load()

        self.say("a dead web server")
        web_servers[2].stop()
        self.wait_for_users({"web1", "web2"})

        def check_with_test_files():
            """Within so short a timeout, the check's test files may not have been replicated."""
            done = self.check("haproxy", "--timeout=1ms", "--barrier", "--fetch-on-miss")
            return "does not serve the test files" not in done.stdout and done

        done = e2e_case.wait_until(check_with_test_files, "it reads its files", self.deadline(60))
        self.assertEqual(1, done.returncode, done.stdout)
        for problem in ("health checks: web3 is ready, but", "barrier: ", "fetch on miss: "):
            self.assertRegex(done.stdout, rf"(?m)^problem +{problem}")

    def restart_under_load(self):
        stop = threading.Event()
        restarted = set()
        early_reads = collections.Counter()  # by balancer and server

        def is_early_read(kind, server, path, body):
            """A known limit (tests/sim/KNOWN.md): the balancer stops or starts asking the only
            server that has the upload. That happens twice in a restart, and ends by itself.
            """
            early_reads[kind, server] += 1
            e2e_case.wait_until(
                lambda: Client(self.ports[kind]).ask(path=path).content == body,
                f"{kind} serves {path}",
                self.deadline(10),
            )
            return early_reads[kind, server] <= 2

        def upload_and_read(kind):
            uploader, wrong, count = Client(self.ports[kind]), [], 0
            while not stop.wait(0.1) and count < 2000:
                # From 64 KiB on, each stop would wait 15 s for further chunks.
                name, body, count = uuid.uuid4().hex, self.random.randbytes(60_000), count + 1
                uploader = uploader if count % 3 else Client(self.ports[kind])
                stored = uploader.ask("POST", f"/upload/{name}", body)
                read = Client(self.ports[kind]).ask(path=f"/uploads/{name}")
                is_missing = (stored.status, read.status) == (
                    201,
                    404,
                ) and stored.server in restarted
                if is_missing and is_early_read(kind, stored.server, f"/uploads/{name}", body):
                    continue
                if (stored.status, read.status) != (201, 200) or read.content != body:
                    wrong.append(
                        (kind, stored.status, stored.server, read.status, len(read.content))
                    )
            self.say(f"{kind}: {len(wrong)} of {count} uploads went wrong")
            return wrong

        with concurrent.futures.ThreadPoolExecutor() as pool:
            loads = [pool.submit(upload_and_read, kind) for kind in RETRYING]
            try:
                for node in self.farm.nodes:
                    restarted.add(node.name)
                    self.assertEqual(0, node.stop())
                    node.start()
                    self.farm.wait_linked()
                    self.wait_for_users({node.name for node in self.farm.nodes})
            finally:
                stop.set()
            self.say(f"{early_reads.total()} reads came too early")
            self.assertEqual([], [each for load in loads for each in load.result()])


if __name__ == "__main__":
    e2e_case.main()
