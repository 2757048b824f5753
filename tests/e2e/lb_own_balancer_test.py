"""Our lines choose a server, and change nothing else about a site that has a balancer already.

Each balancer of lb_own_balancers.py runs twice before the same three servers, with and without our
lines, and both get the same requests.
"""
import contextlib
import csv
import http.client
import http.server
import itertools
import re
import resource
import signal
import socket
import ssl
import subprocess
import threading
import time
import urllib.parse
import uuid

import e2e_case
import lb_own_balancers as own
import needs
from farm.lb_changes import added
from farm.ports import free_port
from farm.web_server import WebServer, parts_of
from lb_default_test import Farm
from lb_farm import SITE_FILES

COMPARED_HEADERS = (
    "Strict-Transport-Security",
    "X-Frame-Options",
    "Content-Security-Policy",
    "Cache-Control",
    "Location",
)
UPGRADE = {
    "Connection": "Upgrade",
    "Upgrade": "websocket",
    "Sec-WebSocket-Key": 22 * "A" + "==",
    "Sec-WebSocket-Accept": "ICX+Yqv66kxgM0FcWaLWlFLwTAI=",
}
BURST = 500  # connections to one health port from one address
TRUSTING = ssl._create_unverified_context()


def seen_in(answer):
    return answer.status, answer.content, [answer.getheader(name) for name in COMPARED_HEADERS]


class Service(http.server.ThreadingHTTPServer):
    """Gives each request to `answer`, which returns the status and the body, or None to hang up."""

    request_queue_size = 1024

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_GET(self):
            self.body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
            self.close_connection = True
            if not (answer := self.server.answer(self)):
                return
            status, body = answer
            self.send_response(status)
            headers = {
                "Connection": "close",
                "Content-Length": len(body),
                "X-Served-By": self.server.name,
                "Content-Security-Policy": "default-src 'self'",
                "Cache-Control": "max-age=600" if "/cached/" in self.path else "no-store",
            }
            if "sets-cookie" in self.path:
                headers["Set-Cookie"] = "form=token"
            for header in (UPGRADE if status == 101 else headers).items():
                self.send_header(*header)
            self.end_headers()
            self.wfile.write(self.rfile.readline() if status == 101 else body.encode())
            self.close_connection = True

        do_POST = do_PUT = do_GET

        def log_message(self, *_):
            pass

    def __init__(self, name, address, answer, certificate=None):
        super().__init__(address, self.Handler)
        self.name, self.answer = name, answer
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate)
            self.socket = context.wrap_socket(
                self.socket, server_side=True, do_handshake_on_connect=False
            )
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def handle_error(self, *_):
        """A balancer may hang up at any time."""

    def stop(self):
        self.shutdown()
        self.server_close()


class OwnBalancer(Farm):
    status_when_dead = 502
    seconds_for_checks = 0  # how long the application takes to answer HAProxy's check

    def setUp(self):
        super().setUp()
        self.add_nodes(3)
        self.certificate = self.farm.directory / "site.pem"
        subprocess.run(
            [
                "openssl",
                "req",
                "-x509",
                "-newkey",
                "ec",
                "-pkeyopt",
                "ec_paramgen_curve:P-256",
                "-nodes",
                "-subj",
                "/CN=site",
                "-addext",
                "subjectAltName=IP:127.0.0.1",
                "-keyout",
                self.certificate,
                "-out",
                self.certificate,
            ],
            check=True,
            capture_output=True,
        )
        self.runs, self.dead, self.ended = [], set(), threading.Event()
        self.addCleanup(self.ended.set)
        self.tls_port, self.login_port = free_port(), free_port()
        self.addresses = (
            f"127.1.{number // 200}.{1 + number % 200}" for number in itertools.count()
        )
        self.web_servers = [
            self.serve(node.name, (node.host.address, port), self.application, certificate)
            for node in self.farm.nodes
            for port, certificate in ((self.web_port, None), (self.tls_port, self.certificate))
        ]
        self.start_login()

    def serve(self, *arguments):
        service = Service(*arguments)
        self.addCleanup(service.stop)
        return service

    def start_login(self):
        self.login = self.serve(
            "login",
            (own.ADDRESSES[0], self.login_port),
            lambda request: (200 if request.headers["X-User"] == "ann" else 401, ""),
        )

    def application(self, request):
        name, path = request.server.name, urllib.parse.urlsplit(request.path).path
        if path == "/syncline-readyz":  # stands for the part `checks`
            url = urllib.parse.urlsplit(self.ready_urls[name])
            with contextlib.closing(http.client.HTTPConnection(url.netloc, timeout=30)) as node:
                node.request("GET", url.path)
                return node.getresponse().status, ""
        if request.request_version == "HTTP/1.0":
            self.ended.wait(self.seconds_for_checks)
        self.runs.append(request.path)
        if name in self.dead:
            return self.status_when_dead, "PHP is not running"
        if "/crash/" in path:
            return 502, "PHP has died"
        if "/slow/" in path:
            self.ended.wait()
        for word, answer in (
            ("/slow/", None),
            ("/late/", (504, "too slow")),
            ("/drop/", None),
            ("/busy/", (503, "busy")),
            ("/health", (200, "healthy")),
            ("/socket/", (101, "")),
        ):
            if word in path:
                return answer
        if "only-" in request.path and f"only-{name}" not in request.path:
            return 404, "the site's own page for a missing file"
        told = [request.headers[name] for name in ("Host", "X-Forwarded-Proto", "X-Forwarded-For")]
        return 200, f"{request.command} {request.path} {request.body} {told}"

    def start(self, kind, text, parts=()):
        port = free_port()
        words = {
            "PORT": port,
            "WEB": self.web_port,
            "TLS_PORT": self.tls_port,
            "LOGIN": self.login_port,
            "HERE": self.farm.directory,
        }
        text = re.sub(rf"\b({'|'.join(words)})\b", lambda word: str(words[word[0]]), text)
        server = WebServer(
            kind,
            self.farm.directory / str(port),
            [*parts, {"file": SITE_FILES.get(kind, "haproxy.cfg"), "text": text}],
        )
        self.balancers.append(server)
        server.start()
        e2e_case.wait_until(server.listening(port), server.log, self.deadline(30))
        return port

    def start_both(self, kind, before, change, *options, uri="/uploads/", port=None):
        first = self.farm.nodes[0]
        command = [
            "lb",
            kind,
            "--site=site",
            f"--uri={uri}",
            f"--app-port={port or self.web_port}",
            *options,
        ]

        def advised():
            output = first.command(*command)
            if "option httpchk" in before:
                output = re.sub(r"If your backend lacks that option.*\n.*", "", output)
            return re.findall(r"syncline (config set .*)", output)

        for advice in advised():
            first.command(*advice.split())
        self.assertEqual([], advised(), "that has been done")
        printed = first.json(*command)
        self.ready_urls = {
            name: re.search(r"http://\S+/readyz", part["text"])[0]
            for part in printed["parts"]
            for name in part["nodes"]
        }
        parts = parts_of(printed)
        texts = {part["name"]: part["text"] for part in parts}
        texts["notes"] = "\n".join(parts[0]["notes"])
        after = change(texts)
        self.plain = self.start(kind, before)
        self.ours = self.start(
            kind,
            after,
            [part | {"text": texts[part["name"]]} for part in parts if part["name"] in texts],
        )
        self.wait_for_servers({"web1", "web2", "web3"})

    def ask(self, port, path, method="GET", headers={}, address=None):
        connection = http.client.HTTPSConnection(
            "127.0.0.1",
            port,
            timeout=60,
            context=TRUSTING,
            source_address=(address or next(self.addresses), 0),
        )
        with contextlib.closing(connection):
            connection.request(
                method,
                path,
                None if method == "GET" else "form",
                {"Host": "site", "X-User": "ann"} | headers,
            )
            answer = connection.getresponse()
            if answer.status == 101:
                connection.sock.sendall(b"echo\n")
            answer.content = answer.fp.readline() if answer.status == 101 else answer.read()
        answer.server = answer.getheader("X-Served-By") if answer.status == 200 else answer.status
        return answer

    def wait_for_servers(self, names, path="/"):
        def servers():
            return {self.ask(self.ours, path, method).server for method in 15 * ("GET", "POST")}

        e2e_case.wait_until(
            lambda: servers() == names,
            lambda: f"{names} answer, not {servers()}",
            self.deadline(40),
        )

    def assert_same(self, *request, address=None):
        """Returns the status."""
        address = address or next(self.addresses)
        plain, ours = [
            seen_in(self.ask(port, *request, address=address)) for port in (self.plain, self.ours)
        ]
        self.assertEqual(plain, ours, request)
        return ours[0]

    def assert_kept_out(self, headers):
        mark = uuid.uuid4().hex
        for path, method in itertools.product(("/", "/uploads/a.jpg"), ("GET", "POST")):
            self.assertGreater(self.assert_same(f"{path}?{mark}", method, headers), 400, headers)
        self.assertEqual(
            [], [path for path in self.runs if mark in path], "it has reached a web server"
        )

    def check_a_good_day(self, has_cache=True):
        for path, method in itertools.product(
            ("/", "/admin/", "/old/a/?b=%20", "/a.css", "/uploads", "/uploads/a%20b.jpg"),
            ("GET", "POST"),
        ):
            self.assertEqual(200, self.assert_same(path, method), path)
        for path, status in (
            ("/about", 301),
            ("/only-nobody/", 404),
            ("/uploads/only-nobody.jpg", 404),
        ):
            self.assertEqual(status, self.assert_same(path), path)
        self.assertEqual(101, self.assert_same("/socket/", "GET", UPGRADE))
        for _ in range(3):
            self.assertEqual(200, self.assert_same("/cached/"))
        self.assertEqual(2 if has_cache else 6, self.runs.count("/cached/"))
        self.assert_kept_out({"X-Banned": "yes"})
        self.assert_kept_out({"X-Closed": "yes"})
        first = self.ask(self.ours, "/", "POST")
        cookie = {"Cookie": first.getheader("Set-Cookie").partition(";")[0]}
        self.assertEqual(
            {first.server},
            {
                self.ask(self.ours, path, "GET", cookie).server
                for path in 4 * ("/", "/admin/", "/a.css")
            },
        )

    def check_nginx_rules(self):
        for path in ("/", "/uploads/a.jpg"):
            self.assertEqual(403, self.assert_same(path + "?hotlink=1"))
            self.assertEqual(403, self.assert_same(path, "PUT", address="127.9.0.1"))
            self.assertEqual(200, self.assert_same(path, "PUT"))
            self.assertEqual(200, self.assert_same(path, address="127.9.0.2"))
        self.assertEqual(403, self.assert_same("/admin/", address="127.9.0.2"))
        self.assertEqual(200, self.assert_same("/admin/", "GET", {"X-Banned": "yes"}))
        for path in ("/uploads/small/a.jpg", "/frame/SAMEORIGIN/"):
            self.assertEqual(200, self.assert_same(path))

    def check_the_host_is_the_web_server(self, host="site"):
        for port in (self.plain, self.ours):
            self.assertIn(
                f":{self.web_port}'", self.ask(port, "/", "GET", {"Host": host}).content.decode()
            )

    def check_the_login(self):
        def wait_until_open(is_open):
            for port in (self.plain, self.ours):
                e2e_case.wait_until(
                    lambda: (self.ask(port, "/").status == 200) == is_open,
                    "the site is open only while the login service runs",
                    self.deadline(20),
                )

        self.assert_kept_out({"X-User": "eve"})
        self.login.stop()
        wait_until_open(False)
        self.assert_kept_out({"X-User": "eve"})
        self.start_login()
        wait_until_open(True)

    def check_the_retry(self, start="/uploads/"):
        def statuses():
            return {
                self.ask(self.ours, f"{start}only-{node.name}.jpg").status
                for node in 8 * self.farm.nodes
            }

        e2e_case.wait_until(lambda: statuses() == {200}, statuses, self.deadline(20))

    def check_a_dead_application(self):
        self.dead.add("web2")
        self.wait_for_servers({"web1", "web3"})
        self.dead.clear()

    def check_a_drain(self):
        self.farm.nodes[0].command("drain")
        self.wait_for_servers({"web2", "web3"}, "/admin/")
        self.farm.nodes[0].command("resume")

    def check_bad_pages(self, **most_runs):
        """These come last, because they make the plain nginx give up on all its servers."""
        for page in ("busy", "late", "uploads/late", "uploads/crash", "crash", "slow", "drop"):
            plain, ours = self.ask(self.plain, f"/{page}/"), self.ask(
                self.ours, f"/{page}/?counted"
            )
            self.assertEqual(seen_in(plain), seen_in(ours), page)
            self.assertIn(
                self.runs.count(f"/{page}/?counted"), range(1, 1 + most_runs.get(page, 1)), page
            )
            self.assertEqual(
                {200},
                {self.ask(self.ours, "/", method).status for method in 5 * ("GET", "POST")},
                f"other visitors, after /{page}/",
            )

    def check_the_error_page(self):
        for server in self.web_servers:
            server.stop()
        for path in ("/", "/uploads/a.jpg"):
            self.assert_same(path)
            self.assertEqual(b"sorry", self.ask(self.ours, path).content)

    def test_haproxy(self):
        self.start_both(
            "haproxy", own.HAPROXY, own.change_haproxy, "--backend=site", port=self.tls_port
        )
        self.check_a_good_day()
        self.check_the_login()
        self.check_the_retry()
        writers = {
            address: self.ask(self.ours, "/", "PUT", address=address).server
            for address in itertools.islice(self.addresses, 20)
        }
        self.dead.add("web2")
        self.wait_for_servers({"web1", "web3"})
        for address, server in writers.items():
            self.assertIn(
                server,
                ("web2", self.ask(self.ours, "/", "PUT", address=address).server),
                "another server's failure has moved a client without cookies",
            )
        self.dead.clear()
        self.check_a_drain()
        self.check_bad_pages()
        self.say("without Syncline, the site's own check still decides")
        for node in self.farm.nodes:
            node.kill9()
        e2e_case.wait_until(
            lambda: "Running on backup" in self.balancers[-1].log(),
            "no node is ready",
            self.deadline(20),
        )
        self.check_a_dead_application()
        self.check_the_error_page()

    def test_nginx(self):
        self.start_both("nginx", own.NGINX, own.change_nginx, "--backend=site")
        self.check_nginx_rules()
        self.check_a_good_day()
        self.check_the_login()
        self.check_the_retry()
        self.check_a_dead_application()
        self.check_bad_pages(crash=2, drop=2)
        self.check_the_error_page()

    def test_nginx_with_the_subrequest(self):
        self.start_both(
            "nginx", own.NGINX_WITHOUT_LOGIN, own.change_nginx_with_subrequest, "--subrequest"
        )
        self.check_nginx_rules()
        self.check_a_good_day()
        self.check_the_retry()
        self.check_a_dead_application()
        self.check_a_drain()
        self.check_bad_pages(drop=3)  # as often as without our lines
        self.check_the_error_page()

    def test_caddy(self):
        needs.program("caddy")
        self.start_both("caddy", own.CADDY, own.change_caddy)
        self.check_a_good_day(has_cache=False)
        self.check_the_login()
        self.check_the_retry()
        self.check_a_dead_application()
        self.check_a_drain()
        self.check_bad_pages()
        self.check_the_error_page()

    def test_apache(self):
        (self.farm.directory / "login.lua").write_text(
            own.APACHE_LOGIN.replace("LOGIN", str(self.login_port))
        )
        self.start_both("apache", own.APACHE, own.change_apache)
        self.assertEqual(403, self.assert_same("/staff/"))
        self.check_a_good_day()
        self.check_the_login()
        self.check_a_dead_application()
        self.check_a_drain()
        self.check_bad_pages()
        self.check_the_error_page()

    def test_haproxy_with_a_cookie_weights_and_a_maintenance_page(self):
        self.start_both(
            "haproxy", own.HAPROXY_WEIGHTED, own.change_weighted_haproxy, "--backend=site"
        )
        self.check_the_retry()
        self.assertRegex(
            self.ask(self.ours, "/", "POST").getheader("Set-Cookie"),
            "place=at-.*Secure; SameSite=None",
        )
        picture = self.ask(self.ours, "/uploads/only-web2.jpg", "GET", {"Cookie": "place=at-web1"})
        self.assertEqual(("web2", None), (picture.server, picture.getheader("Set-Cookie")))
        self.assertRegex(
            self.ask(self.ours, "/").getheader("Set-Cookie"), "place=at-", "also without a POST"
        )
        form = self.ask(self.ours, "/uploads/sets-cookie", "GET", {"Cookie": "place=at-web1"})
        self.assertEqual(
            "form=token", form.getheader("Set-Cookie"), "only a retry loses its cookies"
        )
        self.check_a_dead_application()
        for node, suffix in itertools.product(self.farm.nodes, ("", ":any")):
            with socket.socket(socket.AF_UNIX) as admin:
                admin.connect(str(self.balancers[-1].directory / "s"))
                admin.sendall(f"disable server site/{node.name}{suffix}\n".encode())
                self.assertEqual(b"\n", admin.recv(100))
        self.wait_for_servers({"login"})

    def test_haproxy_waits_for_a_slow_check_as_long_as_before(self):
        self.start_both(
            "haproxy", own.HAPROXY_SLOW, own.change_haproxy_with_a_slow_check, "--backend=site"
        )
        self.seconds_for_checks = 2.5

        def checks():
            with socket.socket(socket.AF_UNIX) as admin, admin.makefile() as table:
                admin.connect(str(self.balancers[-1].directory / "s"))
                admin.sendall(b"show stat\n")
                rows = list(csv.DictReader(table))
            return [row for row in rows if row["check_duration"]]

        e2e_case.wait_until(
            lambda: all(int(row["check_duration"]) > 1900 for row in checks()),
            checks,
            self.deadline(20),
        )
        self.assertEqual(6 * ["L7OK"], [row["check_status"].lstrip("* ") for row in checks()])

    def test_caddy_notices_the_death_of_a_second_application_but_not_a_crashing_page(self):
        needs.program("caddy")
        self.farm.nodes[0].command(
            "config",
            "set",
            "health_port",
            f"open+web:http://first:{self.start_first_application()}/",
        )
        self.start_both("caddy", own.CADDY_ALONE, own.change_caddy_alone)
        cookies = {}
        while len(cookies) < 3:
            answer = self.ask(self.ours, "/", "POST")
            cookies[answer.server] = {"Cookie": answer.getheader("Set-Cookie").partition(";")[0]}
        for (name, cookie), method in itertools.product(cookies.items(), ("GET", "POST")):
            self.assertEqual(502, self.ask(self.ours, "/drop/", method, cookie).status)
            self.assertEqual(name, self.ask(self.ours, "/", "POST", cookie).server)
        self.web_servers[0].stop()
        self.assertEqual(
            [502, 200, 200],
            [self.ask(self.ours, "/", "POST", cookies["web1"]).status for _ in range(3)],
        )

    def start_first_application(self):
        port = free_port()
        for node in self.farm.nodes:
            self.serve(node.name, (node.host.address, port), lambda _: (200, ""))
        return port

    def test_other_forms_of_nginx(self):
        second_site = added(
            self.generate("nginx", "--backend=my-shop.example")["parts"][0]["text"], "", "upstream"
        )
        for before, change in (
            (own.NGINX_WITH_PATH, own.change_nginx_with_path),
            (own.NGINX_WITH_TRY_FILES, own.change_nginx_with_try_files),
        ):
            self.start_both(
                "nginx",
                before,
                lambda parts: change(parts) + second_site,
                "--backend=site",
                "--app-server=apache",
            )
            for path in ("/", "/uploads/a.jpg", "/uploads-old/a.jpg"):
                self.assertEqual(200, self.assert_same(path))
            self.assertIn(
                "syncline_key=", self.ask(self.ours, "/", "POST").getheader("Set-Cookie", "")
            )
            self.ask(self.ours, "/crash/")
            for node in 4 * self.farm.nodes:
                self.assertEqual(
                    node.name,
                    self.ask(self.ours, f"/uploads/only-{node.name}.jpg").server,
                    "the crash has left one server out, but not its uploads",
                )
        self.status_when_dead = 503  # as from Apache and IIS
        self.check_a_dead_application()
        self.dead.update(node.name for node in self.farm.nodes)
        for _ in range(5):
            self.assertEqual(503, self.assert_same("/"), "the application's maintenance page")

    def test_two_caddy_sites_that_replace_the_host(self):
        needs.program("caddy")
        self.start_both("caddy", own.CADDY_TWO_SITES, own.change_two_caddy_sites)
        for host in ("site", "127.0.0.1"):
            self.check_the_host_is_the_web_server(host)

    def test_apache_leaves_the_host_to_the_site(self):
        def without(words, text):
            return re.sub(f"({words}) .*", "", text)

        self.start_both(
            "apache",
            without("LuaHookAccessChecker", own.APACHE),
            lambda parts: without("LuaHookAccessChecker", own.change_apache_to_standby(parts)),
        )
        self.assertEqual(200, self.assert_same("/"))
        words = "LuaHookAccessChecker|ProxyPreserveHost"
        self.start_both(
            "apache",
            without(words, own.APACHE),
            lambda parts: without(words, own.change_apache_to_standby(parts)),
        )
        self.check_the_host_is_the_web_server()

    def test_a_script_sends_the_uploads(self):
        for kind, before, change, port in (
            ("haproxy", own.HAPROXY, own.change_haproxy, self.tls_port),
            ("nginx", own.NGINX, own.change_nginx, self.web_port),
        ):
            self.start_both(kind, before, change, "--backend=site", uri="/download.php", port=port)
            self.check_the_retry("/download.php?file=")

    def test_a_new_haproxy_keeps_users_on_a_server_whose_node_is_busy(self):
        first, port = self.farm.nodes[0], free_port()
        first.command("config", "set", "health_port", "open")
        parts = parts_of(self.generate("haproxy", "--listen", port))
        balancer = WebServer("haproxy", self.farm.directory / "busy", parts)
        self.balancers.append(balancer)
        balancer.start()
        e2e_case.wait_until(balancer.listening(port), balancer.log, self.deadline(30))

        def all_have_passed_a_check():
            with socket.socket(socket.AF_UNIX) as admin:
                admin.connect(str(balancer.directory / "s"))
                admin.sendall(b"show stat\n")
                with admin.makefile() as table:
                    return len(re.findall(",UP,.*L7OK", table.read())) == len(self.farm.nodes)

        e2e_case.wait_until(all_have_passed_a_check, balancer.log, self.deadline(30))
        first.process.send_signal(signal.SIGSTOP)
        self.addCleanup(first.process.send_signal, signal.SIGCONT)
        time.sleep(4)  # long enough for two checks to fail, if each waits only for its interval
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, 60)) as visitor:
            visitor.request("GET", "/", headers={"Cookie": "syncline_server=web1"})
            self.assertEqual("web1", visitor.getresponse().getheader("X-Served-By"))

    def test_the_subrequest_bears_a_burst(self):
        resource.setrlimit(
            resource.RLIMIT_NOFILE, 2 * resource.getrlimit(resource.RLIMIT_NOFILE)[1:]
        )
        first, port = self.farm.nodes[0], free_port()
        first.command("config", "set", "health_port", "open")
        parts = parts_of(self.generate("nginx", "--subrequest", "--listen", port))
        # The node is held up until the whole burst waits for it, however long that takes.
        parts[0]["text"] = re.sub(r"(proxy_\w+_timeout) \ds", r"\1 60s", parts[0]["text"])
        balancer = WebServer("nginx", self.farm.directory / "burst", parts)
        self.balancers.append(balancer)
        balancer.start()
        e2e_case.wait_until(balancer.listening(port), balancer.log, self.deadline(30))
        cookie = "syncline_server=" + re.search(r"web1~\d+", parts[0]["text"])[0]
        visitors = [http.client.HTTPConnection("127.0.0.1", port, 60) for _ in range(BURST)]
        first.process.send_signal(signal.SIGSTOP)
        for visitor in visitors:
            self.addCleanup(visitor.close)
            visitor.request("GET", "/", headers={"Cookie": cookie})
        first.process.send_signal(signal.SIGCONT)
        self.assertEqual(
            {"web1"}, {visitor.getresponse().getheader("X-Served-By") for visitor in visitors}
        )


if __name__ == "__main__":
    e2e_case.main()
