"""Each hook that `syncline lb` prints obeys the node's barrier, and leaves the request as it was.

Real web servers and PHP stand before a scripted node, which can give every answer, or none.
"""
import collections
import concurrent.futures
import hashlib
import http.client
import json
import subprocess
import time

import e2e_case
from farm.ports import free_port
from farm.web_server import WebServer, installed, parts_of, program
from lb_farm import Php, ScriptedNode, site_part, told_by

PAGE = """<?php
$names = ['REQUEST_METHOD', 'REQUEST_URI', 'QUERY_STRING', 'SCRIPT_NAME', 'PATH_INFO'];
ksort($_SERVER);
echo json_encode(array_intersect_key($_SERVER, array_flip($names)) + [
    'body' => md5(file_get_contents('php://input')), 'error' => error_get_last(),
    'globals' => array_keys($GLOBALS), 'functions' => get_defined_functions()['user']]);
"""
NGINX = r"""limit_req_zone $uri zone=loose:1m rate=10000r/s;
limit_req_zone $uri zone=strict:1m rate=1r/m;
server {
    FIRST
    listen PORT; root ROOT; client_max_body_size 100k;
    limit_req zone=loose burst=1000 nodelay;
    include /etc/nginx/fastcgi_params;
    fastcgi_param SCRIPT_FILENAME ROOT/index.php;
    fastcgi_split_path_info ^(.+\.php)(/.*)$;
    fastcgi_param PATH_INFO $fastcgi_path_info;
    location / { try_files $uri /index.php$is_args$args; }
    location /index.php { APP }
    location /named/ { try_files $uri @app; }
    location @app { APP }
    location /members/ {
        PASS satisfy any; deny all; auth_basic members; auth_basic_user_file ROOT/../passwords;
    }
    location /denied/ { APP deny all; }
    location /internal/ { APP internal; }
    location /checked/ { PASS auth_request /check; }
    location = /check { if ($http_authorization) { return 204; } return 403; }
    location /small/ { APP client_max_body_size 1k; }
    location /large/ { APP client_max_body_size 1m; }
    location /limited/ { APP limit_req zone=strict; }
    location /gone/ { error_page 404 /index.php; return 404; }
    location ~ ^/captured/(\w+) { APP add_header X-Captured $1; }
}"""
APACHE = r"""Listen PORT
<VirtualHost *:PORT>
    DocumentRoot ROOT
    AllowEncodedSlashes NoDecode
    FIRST
    <Directory ROOT>
        RewriteEngine On
        RewriteCond %{REQUEST_FILENAME} !-f
        RewriteRule ^ /index.php [L]
    </Directory>
    ProxyFCGIBackendType GENERIC
    <FilesMatch \.php$>
        SetHandler proxy:fcgi://127.0.0.1:FASTCGI
    </FilesMatch>
    <LocationMatch ^/(denied|members|internal)/>
        Require all denied
    </LocationMatch>
</VirtualHost>"""
CADDY = """http://:PORT {
    root * ROOT
    FIRST
    @closed path /denied/* /members/* /internal/*
    respond @closed 403
    php_fastcgi 127.0.0.1:FASTCGI
    file_server
}
END"""
SITES = {"nginx": NGINX, "apache": APACHE, "caddy": CADDY}
USES_AUTH_REQUEST = ("nginx", "proxy_pass")  # which turns each refusal but 403 into 500

Request = collections.namedtuple(
    "Request", "target method body headers", defaults=("GET", None, {})
)
ANN = {"Authorization": "Basic YW5uOnB3"}
READ, WRITE = Request("/index.php"), Request("/index.php", "POST", 65535 * b"x")
UPLOADS = [
    Request("/index.php", "POST", 65536 * b"x"),
    Request("/page", "PUT", [b"of unknown ", b"length"]),
    Request("/index.php", "PATCH", b"x", {"Content-Type": "application/offset+octet-stream"}),
    Request("/index.php", "PUT", b"the last chunk", {"Content-Type": "video/mp4"}),
    Request(
        "/index.php", "POST", b"--a--\r\n", {"Content-Type": "Multipart/form-data; boundary=a"}
    ),
]
TOUR = [
    READ,
    WRITE,
    *UPLOADS,
    Request("/index.php", "HEAD"),
    Request("/index.php", "DELETE"),
    *map(
        Request,
        [
            "/index.php/a%2Fb/c%20d%3F?x=%26&y=a+b",
            "/page/a%2Fb?long=1",
            "/named/a?b",
            "/index.php/a.css",
            "/a.css",
            "/denied/",
            "/internal/",
            "/members/",
            "/checked/",
            "/gone/",
            "/captured/word",
            "/syncline-barrier",
        ],
    ),
    Request("/members/", headers=ANN),
    Request("/checked/", headers=ANN),
    Request("/named/", "POST", b"a=b"),
    Request("/small/", "POST", 2000 * b"x"),
    Request("/small/", "POST", [2000 * b"x"]),
    Request("/large/", "POST", 200_000 * b"x"),
]
# Each might make the node refuse the hook's question, or make the hook think that it has asked.
TRICKS = [
    Request(
        "/index.php?long=1",
        headers={
            "Syncline-Resume": "/internal/",
            "Syncline-Method": "PUT",
            "Syncline-Client": "::2",
            "Syncline-Request": "PUT|",
        },
    ),
    Request("/index.php", headers={"User-Agent": 7000 * "a", "X-Forwarded-For": 7000 * "1"}),
    Request("/index.php/a.css", headers={"Syncline-Waited": "GET"}),
    Request("/index.php/syncline-readyz"),
    Request("/v1/barrier"),
]


def ask(port, request):
    connection = http.client.HTTPConnection("127.0.0.1", port, 20, ("127.9.9.9", 0))
    try:
        connection.request(
            request.method, request.target, request.body, {"Host": "site", **request.headers}
        )
        answer = connection.getresponse()
        names = ("Content-Type", "Cache-Control", "Retry-After", "X-Captured")
        return answer.status, answer.read(), {name: answer.getheader(name) for name in names}
    finally:
        connection.close()


class Hooks(e2e_case.ClusterTest):
    nodes = 1

    def setUp(self):
        super().setUp()
        self.root = self.farm.directory / "html"
        self.root.mkdir()
        (self.root / "index.php").write_text(PAGE)
        (self.root / "a.css").write_text("a {}")
        (self.farm.directory / "passwords").write_text("ann:{PLAIN}pw\n")

    def keep(self, running):
        self.addCleanup(running.stop)
        return running

    def serve(self, kind, port, parts, *more_ports):
        server = self.keep(WebServer(kind, self.farm.directory / str(port), parts))
        server.start()
        for needed in (port, *more_ports):
            e2e_case.wait_until(server.listening(needed), server.log, self.deadline(15))
        return port

    def site(self, kind, php, port, ours=()):
        site = site_part(
            kind,
            SITES[kind],
            ["--barrier"] if ours else [],
            APP="HOOK PASS",
            PASS="fastcgi_pass 127.0.0.1:FASTCGI;",
            PORT=port,
            FASTCGI=php.port,
            ROOT=self.root,
        )
        return self.serve(kind, port, [*ours, site], php.port)

    def sites(self, hook, node):
        """Returns the ports of one site without and with the hook."""
        kind, port, php = hook if hook in SITES else "nginx", free_port(), self.keep(Php())
        before = self.site(kind, php, free_port())
        options = ["lb", kind, "--barrier", "--http-port", node.server_port, "--app-port", port]
        printer = self.farm.nodes[0]
        if hook == "proxy_pass":
            printed = printer.json(*options, "--app-backend", f"127.0.0.1:{before}")
            return before, self.serve(kind, port, parts_of(printed, "web1"))
        if hook == "php":
            file = self.farm.directory / "barrier.php"
            file.write_text(printer.command(*options, "--part", "php"))
            on_the_command_line = subprocess.run(
                [program("php"), "-n", file],
                env={"REQUEST_METHOD": "GET"},
                capture_output=True,
                check=True,
            )
            self.assertEqual((b"", []), (on_the_command_line.stdout, node.asked))
            php = self.keep(
                Php([f"auto_prepend_file={file}", f"sys_temp_dir={self.farm.directory}"])
            )
            return before, self.site(kind, php, port)
        return before, self.site(kind, php, port, parts_of(printer.json(*options), "web1"))

    def check_tour(self, hook, node, before, after):
        # Apache and Caddy do not reliably pass a chunked body to FastCGI, with or without a hook.
        tour = [
            each
            for each in TOUR
            if hook not in ("apache", "caddy") or not isinstance(each.body, list)
        ]
        expected = [(request, ask(before, request)) for request in tour]
        self.assertEqual(
            hashlib.md5(WRITE.body).hexdigest(), json.loads(ask(before, WRITE)[1])["body"]
        )
        for node.short in (204, 202):
            for request, answer in expected:
                self.assertEqual(
                    answer, ask(after, request), f"{node.short}: {request.method} {request.target}"
                )
        node.short = 204
        return expected

    def check_question(self, node, port):
        node.asked.clear()
        headers = {
            "X-Forwarded-For": "192.0.2.7, 10.0.0.1",
            "User-Agent": "a/1 (b, c)",
            "Content-Type": "a/b",
            "Syncline-Forwarded-For": "192.0.2.8, 10.0.0.2",
            "Cookie": "secret",
            "Authorization": "secret",
            "Syncline-Client": "::2",
            "Syncline-Request": "GET||||::2|",
        }
        ask(port, Request("/page?long=1", "PUT", b"12345", headers))
        ((method, target, sent),) = node.asked
        self.assertEqual(("GET", "/v1/barrier"), (method, target))
        self.assertNotRegex(str(sent), "secret|::2")
        told = told_by(sent)
        self.assertRegex(told.pop("Client"), r"^192\.0\.2\.7, 10\.0\.0\.1, ?127\.9\.9\.9$")
        self.assertEqual(
            {
                "Agent": "a/1 (b, c)",
                "Method": "PUT",
                "Type": "a/b",
                "Length": "5",
                "Forwarded-For": "192.0.2.8, 10.0.0.2",
            },
            told,
        )
        # A forger must not be able to hide the address that the balancer has added.
        for padding in (300 * " ", 300 * ",", "\t", "\xe4"):
            forged = dict.fromkeys(
                ("X-Forwarded-For", "Syncline-Forwarded-For"), f"192.0.2.7{padding}, 10.0.0.1"
            )
            ask(port, Request("/page", headers=forged))
            told = told_by(node.asked[-1][2])
            self.assertRegex(told["Client"], r"10\.0\.0\.1, ?127\.9\.9\.9$")
            self.assertRegex(told["Forwarded-For"], r"10\.0\.0\.1$")

    def assert_refused(self, hook, port, request):
        status, body, _ = ask(port, request)
        self.assertEqual(
            500 if hook in USES_AUTH_REQUEST else 503, status, f"{request.method} {request.target}"
        )
        self.assertNotRegex(body, b"secret|REQUEST_URI")

    def check_refusals(self, hook, node, port):
        node.short = 409
        self.assertEqual(
            409 if hook in ("apache", "php") else 403, ask(port, READ)[0], "for lb check"
        )
        node.short = 503
        node.asked.clear()
        for request in (READ, WRITE, *UPLOADS, *TRICKS):
            self.assert_refused(hook, port, request)
        self.assertEqual({("GET", "/v1/barrier")}, {asked[:2] for asked in node.asked})
        self.assertNotIn(
            "PUT", [told_by(sent)["Method"] for _, _, sent in node.asked[-len(TRICKS) :]]
        )
        if hook in ("apache", "php"):
            self.assertEqual("1", ask(port, WRITE)[2]["Retry-After"])
        node.short, node.long, node.long_seconds = (
            202,
            503,
            1.2,
        )  # longer than the first question may take
        self.assert_refused(hook, port, WRITE)
        first, second = node.asked[-2:]
        self.assertEqual(("/v1/barrier?long", told_by(first[2])), (second[1], told_by(second[2])))

    def check_failures(self, hook, node, port, expected):
        node.short, node.long_seconds = None, 0
        for request in (READ, WRITE):
            began = time.monotonic()
            self.assertEqual(200, ask(port, request)[0])
            self.assertLess(
                time.monotonic() - began, self.deadline(2.5), "a frozen node holds no read"
            )
        if hook in ("apache", "php"):
            self.assertEqual(
                [WRITE.method, READ.method],
                [told_by(sent)["Method"] for _, _, sent in node.asked[-2:]],
                "a frozen node costs one pause",
            )
        self.assert_refused(hook, port, UPLOADS[0])
        node.stop()
        for request in UPLOADS:
            self.assert_refused(hook, port, request)
        for request, answer in expected:
            if request.method in ("GET", "DELETE") or request is WRITE:
                self.assertEqual(answer, ask(port, request), f"dead: {request.target}")

    def check(self, hook, node, before, after):
        expected = self.check_tour(hook, node, before, after)
        if hook == "nginx":
            self.assertEqual([200, 503], [ask(after, Request("/limited/"))[0] for _ in range(2)])
        self.check_question(node, after)
        if hook in SITES:
            node.asked.clear()
            ask(after, Request("/a.css"))
            self.assertEqual([], node.asked, "a static file does not wait")
        self.check_refusals(hook, node, after)
        self.check_failures(hook, node, after, expected)
        self.say(f"{hook} obeys the node")

    def test_every_hook(self):
        hooks = [hook for hook in (*SITES, "proxy_pass", "php") if installed(hook)]
        nodes = [self.keep(ScriptedNode()) for _ in hooks]
        sites = [self.sites(hook, node) for hook, node in zip(hooks, nodes)]
        # Side by side, because each waits for time-outs.
        with concurrent.futures.ThreadPoolExecutor(len(hooks)) as pool:
            checks = [
                pool.submit(self.check, hook, node, *ports)
                for hook, node, ports in zip(hooks, nodes, sites)
            ]
        for hook, check in zip(hooks, checks):
            with self.subTest(hook):
                check.result()


if __name__ == "__main__":
    e2e_case.main()
