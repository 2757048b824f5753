"""A server that has passed the site's own health check, and whose Syncline is ready, stays in
service, whatever the application answers to a request that no visitor would send.

A site can also seem to work because the balancer has fallen back to all servers. So each test
drains a server, which only a working health check takes out.
"""
import contextlib
import http.client
import http.server
import itertools
import os
import re
import tempfile
import threading

import e2e_case
from farm.lb_changes import added, result
from farm.ports import free_port
from farm.web_server import WebServer, installed, parts_of
from lb_default_test import BALANCERS, Client, Farm
from lb_farm import SITE_FILES
from lb_own_balancers import with_own_check

SITE = "www.example.com"
HAPROXY_HEAD = """defaults
    mode http
    timeout connect 5s
    timeout client 30s
    timeout server 30s
frontend www
    bind 127.0.0.1:{port}
    default_backend app
backend app
"""
# Web servers that redirect all requests but those for /page to HTTPS, or ask them for a login.
NGINX = """server {{ listen {address}; include snippets/syncline-checks.conf; {rule}
    location = /page {{ add_header X-Served-By {name}; return 200; }} }}"""
APACHE = """LoadModule auth_basic_module /usr/lib/apache2/modules/mod_auth_basic.so
LoadModule authn_core_module /usr/lib/apache2/modules/mod_authn_core.so
LoadModule authz_user_module /usr/lib/apache2/modules/mod_authz_user.so
Listen {address}
<VirtualHost {address}>
    Include conf-available/syncline-checks.conf
    Header always set X-Served-By {name}
    Redirect 200 /page
    {rule}
</VirtualHost>"""
CADDY = """http://www.example.com:{port} {{
    bind {host}
    import syncline-checks.caddy
    @others not path /page /syncline-readyz /syncline-healthz
    {rule}
    header X-Served-By {name}
}}"""
CADDY_WITH_LOGIN = """http://www.example.com:{port} {{
    bind {host}
    @site host www.example.com
    @others not path /syncline-readyz /syncline-healthz
    redir @others /login
    {rule}
}}"""
GUARDED_SITES = (
    ("nginx", NGINX, "if ($uri != /page) { return 301 https://$host$request_uri; }"),
    ("nginx", NGINX, "auth_basic staff; auth_basic_user_file /dev/null;"),
    ("apache", APACHE, "RewriteEngine on\nRewriteRule !^/page https://%{HTTP_HOST}/ [R]"),
    (
        "apache",
        APACHE,
        "<LocationMatch ^/(?!page)>\nAuthType Basic\nAuthName staff\n"
        "Require valid-user\n</LocationMatch>",
    ),
    ("caddy", CADDY, "redir @others https://{host}{uri}"),
)
# These are not the paths of the checks, so the site's own rules must still answer them.
LOOKALIKES = (
    "/syncline-readyz%0a",
    "/syncline-healthz%0a",
    "/admin/..%2fsyncline-readyz%0a",
    "/admin/syncline-readyz",
)
# Sites that keep every answer for ten minutes, in the directory CACHE.
CACHING_SITES = (
    (
        "nginx",
        "proxy_cache_path CACHE keys_zone=site:1m;\n" + NGINX,
        "proxy_cache site; proxy_cache_valid any 10m;",
    ),
    (
        "apache",
        "LoadModule cache_module /usr/lib/apache2/modules/mod_cache.so\n"
        "LoadModule cache_disk_module /usr/lib/apache2/modules/mod_cache_disk.so\n" + APACHE,
        "CacheRoot CACHE\nCacheEnable disk /\nHeader always set Cache-Control max-age=600",
    ),
)
# Caddy removes X-Forwarded-For from a request that it gets through a Unix socket.
CADDY_BEHIND_A_SOCKET = """http://www.example.com:{port} {{
    bind {host}
    reverse_proxy unix/@site-{port}
}}
http://:1 {{
    bind unix/@site-{port}
    import syncline-checks.caddy
}}"""
NGINX_WITH_CAPTURES = r"""server {{ listen {address}; server_name ~^(www\.)?(.+)$;
    include snippets/syncline-checks.conf; location / {{ return 200 $2; }} }}"""


class Application(http.server.ThreadingHTTPServer):
    """Serves only /page, and only for the site's name. Everything else gets the status `refusal`,
    where None hangs up, as nginx's `return 444` does for a host name that it does not know.
    """

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            app, host = self.server, self.headers.get("Host", "").partition(":")[0]
            app.requests.add((host, self.path))
            if host != SITE and app.refusal is None:
                return
            status = 200 if (host, self.path) == (SITE, "/page") else app.refusal or 404
            self.send_response(502 if app.is_dead else status)
            self.send_header("Location", f"https://{SITE}{self.path}")
            self.send_header("X-Served-By", app.name)
            self.send_header("Content-Length", "0")
            self.end_headers()

        do_OPTIONS = do_POST = do_GET

        def log_message(self, *_):
            pass

    def __init__(self, node, port):
        super().__init__((node.host.address, port), self.Handler)
        self.name, self.refusal, self.is_dead, self.requests = node.name, 404, False, set()
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def handle_error(self, *_):
        """HAProxy ends its checks with a reset."""

    def stop(self):
        self.shutdown()
        self.server_close()


class Health(Farm):
    def setUp(self):
        super().setUp()
        self.add_nodes(2)

    def start_applications(self):
        self.applications = [Application(node, self.web_port) for node in self.farm.nodes]
        for application in self.applications:
            self.addCleanup(application.stop)

    def refuse_with(self, status):
        self.say(f"the application refuses other requests with {status}")
        for application in self.applications:
            application.refusal = status

    def follow_the_advice(self, kind, *options):
        first = self.farm.nodes[0]
        output = first.command("lb", kind, f"--app-port={self.web_port}", *options)
        for advice in re.findall(r"syncline (config set .*)", output):
            first.command(*advice.split())

    def serve(self, kind, parts):
        server = WebServer(kind, self.farm.directory / f"server-{free_port()}", parts)
        self.addCleanup(server.stop)
        server.start()
        return server

    def start_haproxy(self, name, lines):
        port = self.ports[name] = free_port()
        text = HAPROXY_HEAD.format(port=port) + lines
        server = self.serve("haproxy", [{"file": "haproxy.cfg", "text": text}])
        e2e_case.wait_until(server.listening(port), server.log, self.deadline(30))

    def users(self, kind):
        answers = [
            Client(self.ports[kind], self.any_address()).ask(path="/page", Host=SITE)
            for _ in range(24)
        ]
        return {answer.server if answer.status == 200 else answer.status for answer in answers}

    def check_a_drain(self):
        first = self.farm.nodes[0]
        first.command("drain")
        self.wait_for_users({"web2"})
        first.command("resume")
        self.wait_for_users({"web1", "web2"})

    def check_a_dead_application(self):
        self.applications[1].is_dead = True
        self.wait_for_users({"web1"})

    def test_haproxy_without_an_http_check_requests_no_page(self):
        self.start_applications()
        self.follow_the_advice("haproxy")
        changes = self.generate("haproxy")["parts"][0]["text"]
        self.start_haproxy("plain", result(changes, "backend").removeprefix("backend app\n"))
        self.check_a_drain()
        for application in self.applications:
            self.assertEqual({(SITE, "/page")}, application.requests)
        self.applications[1].stop()
        self.wait_for_users({"web1"})
        # HAProxy sends a refused request elsewhere, so only its log shows what the check has found.
        for backend in ("app", "app_syncline"):
            e2e_case.wait_until(
                lambda: f"Server {backend}/web2 is DOWN" in self.logs(),
                self.logs,
                self.deadline(30),
            )
        self.farm.nodes[0].kill9()
        e2e_case.wait_until(
            lambda: "Running on backup" in self.logs(), self.logs, self.deadline(30)
        )
        self.wait_for_users({"web1"})

    def test_haproxy_without_an_http_check_is_told_how_to_notice_a_dead_application(self):
        self.start_applications()
        self.follow_the_advice("haproxy", f"--site={SITE}")
        changes = self.generate("haproxy")["parts"][0]["text"]
        self.start_haproxy("plain", added(changes))
        self.check_a_drain()
        self.check_a_dead_application()

    def logs(self):
        return "".join(log.read_text() for log in self.farm.directory.glob("server-*/output.log"))

    def test_haproxy_keeps_the_check_that_the_site_had(self):
        self.start_applications()
        self.follow_the_advice("haproxy")
        part = self.generate("haproxy")["parts"][0]
        changes, notes = part["text"], "\n".join(part["notes"])
        send = f"http-check send meth GET uri /page ver HTTP/1.1 hdr Host {SITE}\n"
        self.start_haproxy("send", with_own_check(changes, notes, "option httpchk\n", send))
        self.start_haproxy(
            "expect",
            with_own_check(
                changes, notes, "option httpchk GET /\n", expect="http-check expect status 404\n"
            ),
        )
        old_form = rf"option httpchk GET /page HTTP/1.1\r\nHost:\ {SITE}" + "\n"
        self.start_haproxy("old form", with_own_check(changes, notes, old_form))
        own = r'tcp-check send "GET / HTTP/1.0\r\n\r\n"' + "\ntcp-check expect string 404\n"
        last = "tcp-check connect default\n"
        self.start_haproxy("tcp-check", added(changes).replace(last, last + own))
        self.check_a_drain()
        self.check_a_dead_application()

    def start_new_balancers(self, kinds, *options):
        self.follow_the_advice("caddy", *options)
        self.start_balancers(kinds, *options)

    def test_the_probe_passes_whatever_the_application_answers(self):
        self.start_applications()
        self.start_new_balancers([kind for kind in BALANCERS if kind != "apache"], f"--site={SITE}")
        for status in (404, 401, 301, None):
            self.refuse_with(status)
            self.check_a_drain()
        self.check_a_dead_application()

    def test_the_probe_guesses_no_host_name(self):
        self.start_applications()
        self.refuse_with(None)
        self.start_new_balancers([kind for kind in BALANCERS if kind != "apache"])
        self.check_a_drain()
        self.applications[1].stop()
        self.wait_for_users({"web1"})

    def test_checks_through_web_servers_that_redirect_or_ask_for_a_login(self):
        options = [f"--site={SITE}", "--checks=app"]
        for kind, site, rule in GUARDED_SITES:
            if not installed(kind):
                continue
            self.say(f"{kind}: {rule}")
            printed, servers = self.generate("haproxy", f"--app-server={kind}", *options), []
            for node in self.farm.nodes:
                host, port = node.host.address, self.web_port
                text = site.format(
                    address=f"{host}:{port}", host=host, port=port, name=node.name, rule=rule
                )
                own = {"file": SITE_FILES[kind], "text": text}
                servers.append(self.serve(kind, [*parts_of(printed, node.name), own]))
            if not self.balancers:
                self.start_balancers(BALANCERS, *options)
                self.start_haproxy("plain", added(printed["parts"][0]["text"]))
            self.check_a_drain()
            for server in servers:
                server.stop()

    def serve_on_first_node(self, kind, site, rule="", check_status=200):
        printed = self.generate("haproxy", f"--app-server={kind}", f"--site={SITE}", "--checks=app")
        node, port = self.farm.nodes[0], self.web_port
        host = node.host.address
        text = site.format(
            address=f"{host}:{port}", host=host, port=port, name=node.name, rule=rule
        )
        own = {"file": SITE_FILES[kind], "text": text}
        server = self.serve(kind, [*parts_of(printed, node.name), own])

        def is_ready():
            with contextlib.suppress(ConnectionError):
                return self.ask_first_node("/syncline-readyz")[0] == check_status

        e2e_case.wait_until(is_ready, server.log, self.deadline(30))
        return server

    def ask_first_node(self, path, method="GET", headers=None, body=None):
        address = self.farm.nodes[0].host.address
        with contextlib.closing(http.client.HTTPConnection(address, self.web_port, 30)) as web:
            web.request(method, path, body, {"Host": SITE, **(headers or {})})
            answer = web.getresponse()
            return answer.status, answer.read()

    def test_only_the_checks_are_exempt_from_the_sites_rules(self):
        for kind, site, rule in GUARDED_SITES:
            if not installed(kind):
                continue
            server = self.serve_on_first_node(kind, site, rule)
            refusal = self.ask_first_node("/admin")[0]
            self.assertIn(refusal, (301, 302, 401))
            for path in LOOKALIKES:
                if kind != "apache" or "%2f" not in path:  # Apache refuses that with 404
                    self.assertEqual(refusal, self.ask_first_node(path)[0], f"{rule}: {path}")
            server.stop()

    def start_backend(self):
        application = Application(self.farm.nodes[0], free_port())
        self.addCleanup(application.stop)
        return application, "http://{}:{}".format(*application.server_address)

    def test_nginx_lets_no_check_through_to_a_guarded_application(self):
        application, url = self.start_backend()
        site = f"""if ($uri != /page) {{ return 403; }} proxy_intercept_errors on;
            error_page 404 413 = @app; location @app {{ proxy_pass {url}; }}"""
        self.serve_on_first_node("nginx", NGINX, site)
        self.assertEqual(404, self.ask_first_node("/admin/../syncline-readyz?id=1", "POST")[0])
        too_large = {"Content-Length": str(1 << 30)}
        for path in ("/admin/../syncline-readyz?id=1", "/admin/../syncline-healthz?id=1"):
            self.assertEqual(413, self.ask_first_node(path, "POST", too_large)[0], path)
        self.assertEqual(set(), application.requests)

    def test_nginx_mirrors_no_check_to_a_guarded_application(self):
        application, url = self.start_backend()
        site = f"""deny all; mirror /copy; location = /public {{ allow all; }}
            location = /copy {{ internal; proxy_pass {url}$request_uri; }}"""
        self.serve_on_first_node("nginx", NGINX, site)
        for path in ("/admin", "/syncline-readyz?id=1", "/syncline-healthz?id=1", "/public"):
            self.ask_first_node(path)
        e2e_case.wait_until(
            lambda: any(path == "/public" for _, path in application.requests),
            "it mirrors",
            self.deadline(30),
        )
        self.assertEqual(["/public"], [path for _, path in application.requests])

    def test_no_cache_of_the_site_answers_a_check(self):
        first = self.farm.nodes[0]
        for kind, site, rule in CACHING_SITES:
            with self.subTest(kind), tempfile.TemporaryDirectory() as cache:
                os.chmod(cache, 0o777)
                server = self.serve_on_first_node(
                    kind, site.replace("CACHE", cache), rule.replace("CACHE", cache)
                )
                try:
                    for path in ("/syncline-readyz?id=1", "/syncline-healthz?id=1"):
                        self.assertNotEqual(200, self.ask_first_node(path, body=bytes(200_000))[0])
                        self.assertEqual(200, self.ask_first_node(path)[0], "after a visitor")
                    first.command("drain")
                    self.assertEqual(503, self.ask_first_node("/syncline-readyz")[0])
                finally:
                    server.stop()
                    first.cli("resume")

    def test_caddy_gives_no_failed_check_to_the_sites_error_handler(self):
        if not installed("caddy"):
            self.skipTest("needs caddy")
        application, url = self.start_backend()
        rule = f"""import syncline-checks.caddy
            error /broken 500
            handle_errors {{
                reverse_proxy {url}
            }}"""
        named = CADDY_WITH_LOGIN.replace("not path", "not path /broken")
        nameless = named.replace("http://www.example.com", "http://")
        fallback, first = "\nimport syncline-fallback.caddy", self.farm.nodes[0]
        for site, status in ((named + fallback, 503), (nameless + fallback, 503), (named, 502)):
            server = self.serve_on_first_node("caddy", site, rule)
            application.requests.clear()
            broken_body = {"Transfer-Encoding": "chunked"}
            answer = self.ask_first_node("/syncline-healthz", "POST", broken_body, b"x\r\n")
            self.assertEqual((200, b"ok\n"), answer, site)
            first.kill9()
            for path in ("/syncline-readyz?id=1", "/syncline-healthz?id=1"):
                self.assertEqual(status, self.ask_first_node(path)[0], site)
            self.ask_first_node("/broken")
            self.assertEqual({(SITE, "/broken")}, application.requests, site)
            server.stop()
            first.start()
            first.wait_ready()

    def test_both_ports_answer_haproxys_default_method_and_forbid_caching(self):
        first = self.farm.nodes[0]
        first.command("config", "set", "health_port", "open")
        ports = ((first.host.address, first.port), ("127.0.0.1", first.http_port))
        for command, ready in (("resume", 200), ("drain", 503)):
            first.cli(command)
            for port, method, (path, status) in itertools.product(
                ports, ("GET", "HEAD", "OPTIONS"), (("/readyz", ready), ("/healthz", 200))
            ):
                with contextlib.closing(http.client.HTTPConnection(*port, 30)) as node:
                    node.request(method, path)
                    answer = node.getresponse()
                found = (answer.status, answer.getheader("Cache-Control"))
                self.assertEqual((status, "no-store"), found, f"{port} {method} {path}")

    def test_caddy_lets_no_check_through_to_a_guarded_application(self):
        if not installed("caddy"):
            self.skipTest("needs caddy")
        application, url = self.start_backend()
        ours, block = "import syncline-checks.caddy", f"{{\nreverse_proxy {url}\n}}"
        for rule in (
            f"{ours}\nhandle @site {block}",
            f"handle /* {block}\n{ours}",
            f"handle_path /* {block}\n{ours}",
        ):
            server = self.serve_on_first_node("caddy", CADDY_WITH_LOGIN, rule)
            self.assertEqual(302, self.ask_first_node("/admin")[0])
            answer = self.ask_first_node("/admin/..%2fsyncline-healthz?id=1")
            self.assertEqual((200, b"ok\n"), answer, rule)
            server.stop()
        self.assertEqual(set(), application.requests)

    def test_the_manuals_replacement_for_try_files_lets_the_checks_pass(self):
        if not installed("caddy"):
            self.skipTest("needs caddy")
        manual = (e2e_case.ROOT / "cli" / "manual" / "balancer.md").read_text()
        lines = re.search(r"```\n(@try .*?)```", manual, re.DOTALL)[1]
        (self.farm.directory / "index.html").write_text("start page")
        self.serve_on_first_node(
            "caddy", CADDY, f'root * "{self.farm.directory}"\n{lines}file_server'
        )
        self.assertEqual((200, b"ready\n"), self.ask_first_node("/syncline-readyz"))
        self.assertEqual((200, b"start page"), self.ask_first_node("/missing"))

    def test_a_visitor_gets_no_details(self):
        for kind, site, rule in (
            ("nginx", NGINX, ""),
            ("apache", APACHE, "ProxyAddHeaders Off"),
            ("caddy", CADDY_BEHIND_A_SOCKET, ""),
        ):
            if not installed(kind):
                continue
            server = self.serve_on_first_node(kind, site, rule)
            for query in ("", "?", "?%", "?%00", "?peek", "?brief=%", "?a&brief"):
                with self.subTest(kind, query=query):
                    answer = self.ask_first_node("/syncline-readyz" + query)
                    self.assertEqual((200, b"ready\n"), answer)
            server.stop()

    def test_a_visitor_gets_no_details_through_the_lines_of_an_earlier_release(self):
        first = self.farm.nodes[0]
        for target in ("/readyz", "/readyz?peek"):
            self.assertIn("uploads", str(first.http(target)[1]))
        for query in ("%", "peek"):  # nginx appends the visitor's query to ours
            self.assertNotIn("uploads", str(first.http("/readyz?brief=1?" + query)[1]))

    def test_apache_rewrites_no_check_to_a_guarded_application(self):
        application, url = self.start_backend()
        rules = f"""RewriteEngine on
            RewriteCond %{{HTTP:Upgrade}} websocket
            RewriteRule .* {url}%{{REQUEST_URI}} [P]"""
        conditional = f"<If \"-n req('Upgrade')\">\n{rules}\n</If>"
        upgrade = {"Connection": "Upgrade", "Upgrade": "websocket"}
        nested = f'<If "true">\n{conditional}\n</If>'
        for inside, outside, status in (
            (rules, "", 200),
            (conditional, "", 200),
            ("", conditional, 200),
            ("", nested, 200),
            ("", f'<If "true">\n<If "true">\n{nested}\n</If>\n</If>', 403),
            ("", f"<Proxy *>\n{rules}\n</Proxy>", 200),
            (f"SetHandler proxy:{url}", "", 200),
        ):
            site = f"<Location />\nRequire all denied\n{inside}\n</Location>\n{outside}"
            server = self.serve_on_first_node("apache", APACHE, site)
            application.requests.clear()
            with self.subTest(site):
                self.assertEqual(403, self.ask_first_node("/admin", headers=upgrade)[0])
                for path in ("/syncline-readyz?id=1", "/syncline-healthz?id=1"):
                    self.assertEqual(status, self.ask_first_node(path, headers=upgrade)[0], path)
                self.assertEqual(set(), application.requests)
            server.stop()

    def test_apache_lets_no_check_through_to_a_guarded_application(self):
        application, url = self.start_backend()
        site = f"<Location />\nRequire all denied\nProxyPass {url}/\n</Location>"
        for engine, status in (("off", 403), ("on", 200)):
            server = self.serve_on_first_node(
                "apache", APACHE, f"RewriteEngine {engine}\n{site}", status
            )
            for path in ("/syncline-healthz", "/admin/../syncline-readyz?id=1"):
                self.assertEqual(status, self.ask_first_node(path)[0], path)
            server.stop()
        self.assertEqual(set(), application.requests)

    def test_caddy_passes_nothing_but_the_checks_on_to_the_node(self):
        if not installed("caddy"):
            self.skipTest("needs caddy")
        self.serve_on_first_node("caddy", CADDY)
        for path in ("/syncline-healthz", "/v1/fetch/..%2f..%2fsyncline-healthz"):
            self.assertEqual((200, b"ok\n"), self.ask_first_node(path), path)

    def test_nginx_keeps_the_captures_of_a_server_name(self):
        self.serve_on_first_node("nginx", NGINX_WITH_CAPTURES)
        self.assertEqual((200, b"example.com"), self.ask_first_node("/"))


if __name__ == "__main__":
    e2e_case.main()
