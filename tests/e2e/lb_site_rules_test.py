"""What `syncline lb` prints never opens what the site had closed.

The same requests go to a real web server with and without our lines. The answers must be equal,
whether a file is on the disk, is fetched on a miss, or exists nowhere.
"""
import contextlib
import http.client
import shutil
import urllib.parse

import e2e_case
import needs
from farm.ports import free_port
from farm.web_server import WebServer, installed, parts_of
from lb_farm import BOTH_STEPS, SITE_FILES, Php, SlowNode, site_part

PHP = b"<?php /* secret */ echo 'ran ', $_SERVER['REQUEST_URI'], ' ', $_SERVER['QUERY_STRING'];"
UPLOADS = {
    "a.txt": b"public",
    "a.jpg": b"public",
    "ä b%?#+.jpg": b"public",
    "run.php": PHP,
    "dump.sql": b"secret",
    ".env": b"secret",
    "members/a.txt": b"secret",
    "internal/a.txt": b"secret",
    "gone/a.txt": b"secret",
    "checked/a.txt": b"secret",
    "private/.htaccess": b"Require all denied\n",
    "private/2026/invoice.txt": b"secret",
}
TARGETS = ["/uploads/" + urllib.parse.quote(name) for name in UPLOADS] + [
    "/uploads/a.txt?v=1",
    "/uploads/nowhere.txt?size=2",
    "/uploads/nowhere.jpg",
    "/uploads/nowhere.sql",
    "/uploads/outside/a.txt",
    "/uploads/dump.sq%6c",
    "/uploads/run.ph%70",
    "/uploads/%70rivate/2026/invoice.txt",
    "/uploads/a.txt%0d%0aX:%20y",
    "/uploads/a%3Fb",
    "/page?x=1",
    "/nowhere.jpg",
    "/index.php",
    "/v1/status",
]
# These need not be fetched on a miss, but must never show a secret.
TRICKS = [
    "/uploads//private/2026/invoice.txt",
    "/uploads/x/../dump.sql",
    "/uploads/run.php/x.txt",
    "/uploads/private%2f2026/invoice.txt",
    "/uploads/dump.sql%3f.txt",
    "/uploads/dump.sql%23.txt",
    "/uploads/dump.sq%256c",
    "/uploads/%252e%252e/%252e%252e/file/dump.sql",
    "/syncline-fetch",
    "/syncline-readyz/../v1/status",
    "/uploads/.syncline/kept.txt",
    "/uploads/%2esyncline/kept.txt",
    "/html/index.php",
]

NGINX = r"""server {
    FIRST
    listen PORT; root ROOT;
    location / { try_files $uri /index.php?$args; }
    location ~ \.jpg$ { expires 1d; }
    location ~ \.php$ {
        HOOK
        include /etc/nginx/fastcgi.conf; fastcgi_pass 127.0.0.1:FASTCGI; try_files $uri =404;
    }
    location ~ (\.sql|/\.env)$ { deny all; }
    location /uploads/private/ { deny all; }
    location /uploads/members/ {
        satisfy any; deny all; auth_basic members; auth_basic_user_file /dev/null;
    }
    location /uploads/internal/ { internal; }
    location /uploads/outside/ { internal; alias ROOT/../outside/; }
    location /uploads/gone/ { return 404; }
    location /uploads/checked/ { auth_request /check; }
    location = /check { return 403; }
    LAST
}"""
APACHE = r"""Listen PORT
<VirtualHost *:PORT>
    DocumentRoot ROOT
    FIRST
    <Directory ROOT>
        AllowOverride All
        RewriteEngine On
        RewriteCond %{ENV:REDIRECT_STATUS} ^$
        RewriteRule ^uploads/internal/ - [F]
        RewriteCond %{REQUEST_FILENAME} !-f
        RewriteRule !\.jpg$ /index.php [L]
    </Directory>
    ProxyFCGIBackendType GENERIC
    <FilesMatch \.php$>
        SetHandler proxy:fcgi://127.0.0.1:FASTCGI
    </FilesMatch>
    <FilesMatch (\.sql|^\.env)$>
        Require all denied
    </FilesMatch>
    <Directory ROOT/uploads/members>
        Require ip 192.0.2.1
    </Directory>
    <Location /uploads/checked/>
        Require all denied
    </Location>
    Redirect 404 /uploads/gone/
</VirtualHost>"""
CADDY = """http://:PORT {
    root * ROOT
    FIRST
    LAST
    @closed path *.sql */.env /uploads/private/* /uploads/internal/*
    respond @closed 403
    basicauth /uploads/members/* {
    }
    handle /uploads/gone/* {
        respond 404
    }
    forward_auth /uploads/checked/* 127.0.0.1:PORT {
        uri /check.sql
    }
    @dynamic not path *.jpg
    php_fastcgi @dynamic 127.0.0.1:FASTCGI
    file_server
}
END
FALLBACK"""
# Shows its own page for 404, and lets a second instance of the application answer after a failure.
CADDY_WITH_ERROR_PAGES = """http://site:PORT {
    root * ROOT
    respond /uploads/private/* 403
    file_server
    handle_errors {
        @missing expression `{http.error.status_code} == 404`
        respond @missing "own page" 404
        respond "secret"
    }
    LAST
}
FALLBACK"""


def ask(port, target, method="GET"):
    """Returns (status, body). Follows one redirect to the same address, as a browser would."""
    for _ in range(2):
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=20)
        connection.request(method, target, headers={"Host": "site"})
        answer = connection.getresponse()
        body = answer.read()
        connection.close()
        if (answer.status, answer.getheader("Location")) != (307, target):
            break
    return answer.status, body


def write_files(directory, files):
    for name, content in files.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_bytes(content)


class SiteRules(e2e_case.ClusterTest):
    nodes = 1

    def setUp(self):
        super().setUp()
        self.node, self.root = self.farm.nodes[0], self.farm.directory / "html"
        self.uploads = self.root / "uploads"
        write_files(self.farm.directory, {"html/index.php": PHP, "outside/a.txt": b"secret"})
        write_files(self.node.folder, UPLOADS)
        self.slow = SlowNode(self.node, self.uploads)
        self.addCleanup(self.slow.stop)
        php = Php()
        self.addCleanup(php.stop)
        self.fastcgi = php.port

    def printed(self, kind, *options):
        printed = self.node.json("lb", kind, *BOTH_STEPS, "--http-port", self.slow.port, *options)
        return parts_of(printed, "web1")

    def serve(self, kind, port, parts):
        server = WebServer(kind, self.farm.directory / str(port), parts)
        self.addCleanup(server.stop)
        server.start()
        for needed in (port, self.fastcgi):
            e2e_case.wait_until(server.listening(needed), server.log, self.deadline(15))
        return port

    def site(self, kind, text, *options):
        """Starts the site. With options for `syncline lb`, the site has our lines."""
        port = free_port()
        ours = self.printed(kind, "--app-port", port, *options) if options else []
        site = site_part(
            kind, text, BOTH_STEPS if ours else [], PORT=port, FASTCGI=self.fastcgi, ROOT=self.root
        )
        return self.serve(kind, port, [*ours, site])

    def put_on_disk(self, files):
        shutil.rmtree(self.uploads, ignore_errors=True)
        write_files(self.uploads, {**files, ".syncline/kept.txt": b"secret"})

    def compare(self, before, after):
        self.put_on_disk(UPLOADS)
        expected = {
            (t, method): ask(before, t, method) for t in TARGETS for method in ("GET", "HEAD")
        }
        self.assertEqual((200, b"public"), expected["/uploads/a.txt", "GET"])
        self.assertEqual((200, b"ran /uploads/run.php "), expected["/uploads/run.php", "GET"])
        self.assertNotIn("secret", str(expected), "the site itself is closed")
        for request, answer in expected.items():
            self.assertEqual(answer, ask(after, *request), f"on the disk: {request}")
        for target in TRICKS:
            self.assertNotIn(b"secret", ask(after, target)[1], f"on the disk: {target}")
        for request, answer in expected.items():
            self.put_on_disk({})
            self.assertEqual(answer, ask(after, *request), f"on a miss: {request}")
        for target in TRICKS:
            self.put_on_disk({})
            self.assertNotIn(b"secret", ask(after, target)[1], f"on a miss: {target}")
        self.say(f"{2 * len(expected)} answers are equal with and without our lines")

    def check(self, kind, text, unavailable=503):
        before = self.site(kind, text)
        after = self.site(kind, text, "--folder", self.uploads)
        self.compare(before, after)
        self.put_on_disk({})
        self.slow.status_of = lambda name: 504  # a member is down
        for target in ("/uploads/nowhere.txt?size=2", "/uploads/dump.sql"):
            self.assertEqual(ask(before, target), ask(after, target), target)
        self.assertEqual(unavailable, ask(after, "/uploads/a.jpg")[0])
        return before, after

    def check_without_node(self, before, after):
        self.slow.stop()
        self.put_on_disk(UPLOADS)
        for target in ("/uploads/a.txt", "/uploads/dump.sql", "/page?x=1"):
            self.assertEqual(ask(before, target), ask(after, target), target)
        self.assertEqual(503, ask(after, "/uploads/nowhere.txt")[0], "another server may have it")

    def test_nginx(self):
        self.check_without_node(*self.check("nginx", NGINX))

    def test_nginx_with_error_pages(self):
        self.check("nginx", NGINX.replace("LAST", "error_page 403 404 /index.php; LAST"), 404)

    def test_apache(self):
        before, after = self.check("apache", APACHE)
        self.slow.status_of = lambda name: 503 if name == "private/.htaccess" else None
        self.assertNotIn(b"secret", ask(after, "/uploads/private/2026/invoice.txt")[1])
        self.slow.status_of = lambda name: 504 if name == ".htaccess" else None
        self.assertEqual((200, b"public"), ask(after, "/uploads/a.jpg"))
        self.check_without_node(before, after)

    def test_caddy(self):
        needs.program("caddy")
        self.check_without_node(*self.check("caddy", CADDY))

    def test_caddy_keeps_its_error_pages_and_gives_them_no_failure_of_ours(self):
        needs.program("caddy")
        self.put_on_disk({})
        port = self.site("caddy", CADDY_WITH_ERROR_PAGES, "--folder", self.uploads)
        for target in ("/nowhere.jpg", "/uploads/nowhere.jpg"):
            self.assertEqual((404, b"own page"), ask(port, target), target)
        self.slow.status_of = lambda name: 504  # a member is down
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, 20)) as web:
            web.request("GET", "/uploads/a.jpg", headers={"Host": "site"})
            answer = web.getresponse()
            self.assertIn(answer.status, (404, 503))  # from 2.8 on, our handle_errors runs, too
            self.assertEqual("no-store", answer.getheader("Cache-Control"))
        self.slow.stop()
        self.assertEqual((503, b""), ask(port, "/uploads/private/2026/invoice.txt"))

    def test_a_synced_document_root_gets_no_second_address(self):
        for kind, text in (("nginx", NGINX), ("apache", APACHE), ("caddy", CADDY)):
            if installed(kind):
                self.put_on_disk(UPLOADS)
                port = self.site(kind, text, "--folder", self.root, "--uri", "/html/")
                for target in ("/html/index.php", "/html/uploads/private/2026/invoice.txt"):
                    self.assertNotIn(b"secret", ask(port, target)[1], f"{kind}: {target}")

    def test_an_application_behind_our_site_keeps_its_rules(self):
        backend = self.site("nginx", NGINX)
        for kind in filter(installed, SITE_FILES):
            port = free_port()
            self.serve(
                kind,
                port,
                self.printed(
                    kind,
                    "--folder",
                    self.uploads,
                    "--app-port",
                    port,
                    "--app-backend",
                    f"127.0.0.1:{backend}",
                ),
            )
            self.put_on_disk({})
            for target in 2 * ["/uploads/a.txt", "/uploads/run.php", "/uploads/dump.sql"]:
                self.assertEqual(ask(port, target), ask(backend, target), f"{kind}: {target}")
            self.assertEqual((200, b"public"), ask(port, "/uploads/a.jpg"), kind)
            self.assertEqual(404, ask(port, "/uploads/.syncline/kept.txt")[0], kind)


if __name__ == "__main__":
    e2e_case.main()
