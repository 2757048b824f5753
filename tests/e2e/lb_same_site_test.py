"""Our lines change nothing else about a site, and give a stranger no power over it.

The same requests go to the same site, with and without the lines of `syncline lb`.
"""
import contextlib
import http.client
import http.server
import itertools
import socket
import threading

import e2e_case
import needs
from farm.ports import free_port
from farm.web_server import WebServer, installed, parts_of
from lb_farm import BOTH_STEPS, ScriptedNode, site_part

NGINX = r"""limit_req_zone $binary_remote_addr zone=once:1m rate=1r/m;
recursive_error_pages on;
server {
    FIRST
    listen PORT; root ROOT; client_max_body_size 64m;
    set $closed 0;
    if ($uri ~ /flagged/) { set $closed 1; }
    if ($arg_closed) { set $closed 1; }
    rewrite ^/store(/.*) /shop$1 last;
    rewrite ^/old(/.*) /new$1?from=old;
    error_page 403 /sorry.txt;
    proxy_http_version 1.1;
    MORE
    location / { try_files $uri @app; }
    location @app { HOOK if ($closed) { return 403; } PASS }
    location /job { HOOK proxy_ignore_client_abort on; PASS }
    location /shop/ { rewrite ^/shop(/.*) $1 break; try_files /none @app; }
    location /uploads/ { rewrite ^/uploads(/.*) $1 break; try_files /none @fetching; }
    location @fetching { FETCH HOOK PASS }
    location /moved/ { rewrite ^/moved(/.*) /page$1?moved=1 last; }
    location /protected/ { internal; }
    location /denied/ { HOOK deny all; PASS }
    location /members/ { HOOK auth_basic members; auth_basic_user_file /dev/null; PASS }
    location /limited/ { HOOK limit_req zone=once; PASS }
    location /checked/ { auth_request /check; try_files /none @app; }
    location = /check { internal; return 204; }
    LAST
}"""
APACHE = """Listen PORT
<VirtualHost *:PORT>
    DocumentRoot ROOT
    FIRST
    <LocationMatch ^/(denied|members|protected)/>
        Require all denied
    </LocationMatch>
    ProxyPass /a.pdf !
    ProxyPass / http://BACKEND/
</VirtualHost>"""
CADDY = """http://:PORT {
    FIRST
    LAST
    @closed path /denied/* /protected/*
    respond @closed 403
    basicauth /members/* {
    }
    reverse_proxy BACKEND
}
END"""
SITES = {"nginx": NGINX, "apache": APACHE, "caddy": CADDY}
KINDS = list(filter(installed, SITES))
FETCH = """if ($syncline_miss) {
    set $syncline_named @fetching; set $syncline_again $uri; rewrite ^ /syncline-fetch last; }"""
PAGES = [
    "/",
    "/page?a=%26&b",
    "/a%20b?c",
    "/shop/cart?a",
    "/store/cart?a",
    "/old/a?b",
    "/moved/a?b",
    "/checked/a",
    "/uploads/none",
]
CLOSED = [
    "/denied/",
    "/members/",
    "/flagged/",
    "/fl%61gged/",
    "/%3F/flagged/",
    "/page?closed=1",
    *(prefix + "/protected/a.txt" for prefix in ("", "/shop", "/store", "/uploads")),
    "/store/%70rotected/a.txt",
    "/shop/%70rotected/a.txt",
    "/store//protected/a.txt",
]
BODIES = [None, b"small", 20_000 * b"x"]
UPGRADE = {"Connection": "Upgrade", "Upgrade": "websocket"}


class Echo(http.server.ThreadingHTTPServer):
    """An application that answers with what it got."""

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_GET(self):
            self.server.paths.append(self.path)
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            text = f"{self.command} {self.path} {len(body)} {self.headers['X-Forwarded-Proto']}"
            upgrades = all(
                self.headers.get(name, "").lower() == value.lower()
                for name, value in UPGRADE.items()
            )
            self.send_response(101 if upgrades else 200)
            # Under load, Caddy sometimes cuts an answer without a length, also without our lines.
            plain = {"Connection": "close", "Content-Length": len(text.encode())}
            for header in (UPGRADE if upgrades else plain).items():
                self.send_header(*header)
            self.end_headers()
            self.wfile.write(text.encode())

        do_POST = do_GET

        def log_message(self, *_):
            pass

    def __init__(self):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.paths = []
        self.address = f"127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def handle_error(self, *_):
        """Some callers hang up."""

    def stop(self):
        self.shutdown()
        self.server_close()


def ask(port, target, body=None, headers=None):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, 60)) as connection:
        method = "POST" if body else "GET"
        connection.request(method, target, body, {"Host": "site", **(headers or {})})
        answer = connection.getresponse()
        return answer.status, answer.read()


def first_status(port, start, headers):
    """Sends the head of a request, and never its body."""
    with socket.create_connection(("127.0.0.1", port), 60) as connection:
        connection.sendall(f"{start} HTTP/1.1\r\nHost: site\r\n{headers}\r\n\r\n".encode())
        return int(connection.recv(100).split()[1])


class SameSite(e2e_case.ClusterTest):
    nodes = 1

    def setUp(self):
        super().setUp()
        self.node = self.farm.nodes[0]
        self.root = self.farm.directory / "html"
        (self.root / "protected").mkdir(parents=True)
        (self.root / "protected/a.txt").write_text("secret")
        (self.root / "sorry.txt").write_text("sorry")
        self.application = self.keep(Echo())

    def keep(self, running):
        self.addCleanup(running.stop)
        return running

    def serve(self, kind, port, parts):
        server = self.keep(WebServer(kind, self.farm.directory / str(port), parts))
        server.start()
        e2e_case.wait_until(server.listening(port), server.log, self.deadline(15))
        return port

    def parts(self, kind, port, node_port, text, more=""):
        """With the port of a node, the site has the lines of both optional steps."""
        site = site_part(
            kind,
            text,
            BOTH_STEPS if node_port else [],
            MORE=more,
            FETCH=FETCH if node_port else "",
            PASS="proxy_pass http://BACKEND;",
            BACKEND=self.application.address,
            PORT=port,
            ROOT=self.root,
        )
        if not node_port:
            return [site]
        printed = self.node.json(
            "lb", kind, *BOTH_STEPS, "--http-port", node_port, "--app-port", port
        )
        return [*parts_of(printed, "web1"), site]

    def site(self, kind, node_port=None, more=""):
        port = free_port()
        return self.serve(kind, port, self.parts(kind, port, node_port, SITES[kind], more))

    def test_the_answers_are_equal(self):
        for kind in KINDS:
            node = self.keep(ScriptedNode())
            before = self.site(kind)
            after = self.site(kind, node.server_port)
            for node.short, target, body in itertools.product((204, 202), PAGES + CLOSED, BODIES):
                with self.subTest(kind, node=node.short, target=target, bytes=len(body or "")):
                    node.asked.clear()
                    self.assertEqual(ask(before, target, body), ask(after, target, body))
                    if target in PAGES:
                        self.assertEqual(1, [each[1] for each in node.asked].count("/v1/barrier"))

    def test_nginx_refuses_a_site_whose_rules_the_barrier_would_change(self):
        text = (
            "IN_HTTP server { FIRST listen PORT; IN_SERVER location / { HOOK IN_LOCATION PASS } }"
        )
        places = ("IN_HTTP", "IN_SERVER", "IN_LOCATION")
        for place, rule in itertools.product(places, ("satisfy any;", "auth_request /login;", "")):
            site = text
            for each in places:
                site = site.replace(each, rule if each == place else "")
            port = free_port()
            nginx = WebServer(
                "nginx",
                self.farm.directory / str(port),
                self.parts("nginx", port, self.node.http_port, site),
            )
            self.assertIn("is duplicate" if rule else "is successful", nginx.check()[1], site)

    def test_nginx_asks_the_node_whatever_else_the_site_does_with_a_request(self):
        for more in (
            "if (!-e $request_filename) { rewrite ^ /job last; }",
            "if ($uri !~ ^/page) { return 204; }",
            "error_page 500 502 503 =200 /sorry.txt; proxy_intercept_errors on;",
            "proxy_cache pages; proxy_cache_key same; proxy_cache_valid any 1h;",
        ):
            node, port = self.keep(ScriptedNode()), free_port()
            text = "proxy_cache_path ROOT/../cache keys_zone=pages:1m;" + NGINX
            self.serve("nginx", port, self.parts("nginx", port, node.server_port, text, more))
            self.application.paths.clear()
            ask(port, "/page")
            node.short = 503
            ask(port, "/page", b"refused")
            node.short, node.long = 202, 503
            ask(port, "/page", b"refused later")
            self.assertEqual((4, 1), (len(node.asked), len(self.application.paths)), more)

    def test_a_denied_visitor_is_not_asked_for_its_body(self):
        lengths = ("Content-Length: 50000000", "Transfer-Encoding: chunked", "Content-Length: 5")
        for kind in KINDS:
            port = self.site(kind, self.node.http_port)
            for start, length in itertools.product(("POST /denied/", "PUT /members/"), lengths):
                status = first_status(port, start, f"{length}\r\nExpect: 100-continue")
                self.assertIn(status, (401, 403), f"{kind}: {start}, {length}")

    def test_nginx_stores_no_body_before_its_rules(self):
        port = self.site("nginx", self.node.http_port)
        self.assertEqual(200, ask(port, "/limited/")[0])
        for target, status in {"/denied/": 403, "/flagged/": 403, "/limited/": 503}.items():
            got = first_status(port, f"POST {target}", "Content-Length: 50000000")
            self.assertEqual(status, got, target)

    def test_an_error_page_opens_no_internal_location(self):
        ports = [
            self.site("nginx", each, "error_page 404 = @app;")
            for each in (None, self.node.http_port)
        ]
        for target, body in itertools.product(("/protected/a.txt", "/page"), BODIES):
            before, after = (ask(port, target, body) for port in ports)
            self.assertEqual(before, after)
            self.assertNotIn(b"secret", after[1])

    def test_a_recursive_internal_location_stays_closed(self):
        lines = "internal; alias ROOT/protected/; recursive_error_pages on;"
        more = f"""error_page 404 = @app;
            location /vault/ {{ {lines} }}
            location /uploads/vault/ {{ {lines} error_page 404 = @fetching; }}
            location /direct/ {{ {lines} error_page 404 = /job; }}"""
        ports = [self.site("nginx", each, more) for each in (None, self.node.http_port)]
        for prefix, body in itertools.product(("/vault", "/uploads/vault", "/direct"), BODIES):
            with self.subTest(prefix, bytes=len(body or "")):
                before, after = (ask(port, prefix + "/a.txt?b", body) for port in ports)
                self.assertEqual(before, after)

    def test_our_sub_request_changes_no_variable_of_the_site(self):
        more = """if ($uri !~ ^/staff/) { set $public 1; }
            location /staff/ { HOOK if ($public != 1) { return 403; } PASS }
            location /staff/later/ { HOOK try_files /none @staff; }
            location @staff { if ($public != 1) { return 403; } PASS }
            if ($uri ~ ^/former/) { set $closed 1; }
            rewrite ^/former(/.*) /page$1;
            auth_request_set $permit $upstream_status;
            location /permitted/ { HOOK if ($permit = "") { return 403; } PASS }"""
        node = self.keep(ScriptedNode())
        ports = [self.site("nginx", each, more) for each in (None, node.server_port)]
        for target, body in itertools.product(
            ("/staff/", "/staff/later/", "/former/", "/permitted/"), BODIES
        ):
            with self.subTest(target=target, bytes=len(body or "")):
                self.assertEqual([403, 403], [ask(port, target, body)[0] for port in ports])
        node.short = 503
        self.assertEqual(500, ask(ports[1], "/page", BODIES[-1])[0], "the barrier still holds")

    def test_nginx_mirrors_no_denied_request(self):
        more = "mirror /copy; location = /copy { internal; PASS }"
        port = self.site("nginx", self.node.http_port, more)
        headers = "Content-Length: 50000000\r\nExpect: 100-continue"
        self.assertEqual(401, first_status(port, "POST /members/", headers))
        self.assertEqual(401, ask(port, "/members/")[0])
        self.assertEqual([], self.application.paths)

    def test_a_missing_upload_keeps_the_limit_of_its_fallback(self):
        more = """limit_req zone=once burst=100 nodelay;
            location /uploads/lost/ { error_page 418 = /limited/; return 418; }"""
        for node_port in (None, self.node.http_port):
            port = self.site("nginx", node_port, more)
            self.assertEqual([200, 503], [ask(port, "/uploads/lost/a")[0] for _ in range(2)])

    def test_a_caller_that_hangs_up_starts_its_job(self):
        for kind in ("nginx", "apache"):  # Caddy drops such a call without our lines, too
            port = self.site(kind, self.node.http_port)
            with socket.create_connection(("127.0.0.1", port)) as caller:
                caller.sendall(f"GET /job/{kind} HTTP/1.0\r\nHost: site\r\n\r\n".encode())
            e2e_case.wait_until(
                lambda: f"/job/{kind}" in self.application.paths,
                f"{kind} calls the application",
                self.deadline(15),
            )

    def test_apache_sends_all_of_a_file_that_arrives_at_the_barrier(self):
        node = self.keep(ScriptedNode())
        (self.root / "a.pdf").write_text("old")
        node.meanwhile = lambda: (self.root / "a.pdf").write_text("new and longer")
        port = self.site("apache", node.server_port)
        self.assertEqual((200, b"new and longer"), ask(port, "/a.pdf"))

    def test_the_printed_site_keeps_the_scheme_and_websockets(self):
        for kind in KINDS:
            site = free_port()
            balancer = free_port()
            printed = self.node.json(
                "lb",
                kind,
                *BOTH_STEPS,
                "--checks=app",
                "--app-port",
                site,
                "--listen",
                balancer,
                "--app-backend",
                self.application.address,
            )
            self.serve(kind, site, parts_of(printed, "web1"))
            self.serve(kind, balancer, parts_of(printed))
            self.assertEqual(
                (200, b"GET / 0 https"),
                ask(site, "/", headers={"X-Forwarded-Proto": "https"}),
                kind,
            )
            self.assertEqual(101, ask(balancer, "/", headers=UPGRADE)[0], kind)

    def test_a_stranger_cannot_order_a_failure(self):
        tricks = [
            {"User-Agent": "syncline-lb-check/refuse"},
            {f"Junk-{number}": 4000 * "a" for number in range(10)},
            {"User-Agent": "{http.request.uri.query.a}"},
            {"X-Forwarded-For": "{http.request.uri.query.a}"},
            {"Expect": "100-continue"},
        ]
        for kind in KINDS:
            port = self.site(kind, self.node.http_port)
            for target, headers in itertools.product(("/?a=%0a", "/uploads/none?a=%0a"), tricks):
                with self.subTest(kind, target=target, trick=str(headers)[:60]):
                    self.assertLess(ask(port, target, headers=headers)[0], 500)

    def test_odd_framing_turns_the_barrier_off_for_nobody_else(self):
        tricks = ("Trailer: a b", "Connection: upgrade\r\nUpgrade: \xe4", "Te: trailers")
        for kind in KINDS:
            port = self.site(kind, self.node.http_port)
            for start, trick in itertools.product(("GET /", "POST /", "GET /uploads/none"), tricks):
                first_status(port, start, f"{trick}\r\nTransfer-Encoding: chunked\r\n\r\n0")
                probe = ask(port, "/", headers={"User-Agent": "syncline-lb-check/refuse"})
                self.assertIn(probe[0], (403, 409), f"{kind}: {start} {trick}")

    def test_caddy_gives_its_node_no_body(self):
        needs.program("caddy")
        node = self.keep(ScriptedNode())
        node.short = 202
        port = self.site("caddy", node.server_port)
        for target in ("/", "/v1/barrier", "/v1/barrier?long=1"):
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, 60)) as visitor:
                visitor.request("GET", target, b"body", {"Host": "site"})
                self.assertEqual(f"GET {target} 4 http", visitor.getresponse().read().decode())
        self.assertEqual({None}, {told["Content-Length"] for _, _, told in node.asked})

    def test_the_web_server_passes_on_the_two_checks_and_nothing_else(self):
        lines = {
            "nginx": ("include snippets/syncline-checks.conf;", ""),
            "apache": ("Include conf-available/syncline-checks.conf", ""),
            "caddy": ("import syncline-checks.caddy", "import syncline-checks.caddy"),
        }
        for kind, host in itertools.product(KINDS, ("site", "syncline-check")):
            port = free_port()
            named = ["--site=site"] if host == "site" else []
            printed = self.node.json("lb", kind, "--checks=app", "--app-port", port, *named)
            inside, outside = lines[kind]
            text = (
                SITES[kind].replace("END", outside)
                if outside and not named
                else SITES[kind].replace("FIRST", inside)
            )
            self.serve(
                kind, port, [*parts_of(printed, "web1"), *self.parts(kind, port, None, text)]
            )
            headers = {"Host": host, "X-Forwarded-For": "192.0.2.7"}
            with self.subTest(kind, host=host):
                self.assertEqual((200, b"ready\n"), ask(port, "/syncline-readyz", headers=headers))
                self.assertEqual((200, b"ok\n"), ask(port, "/syncline-healthz", headers=headers))
                for target in (
                    "/syncline-metrics",
                    "/syncline-readyz/../metrics",
                    "/syncline-readyz/%2e%2e/metrics",
                ):
                    self.assertNotIn(b"syncline_", ask(port, target, headers=headers)[1], target)


if __name__ == "__main__":
    e2e_case.main()
