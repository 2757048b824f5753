"""`syncline lb check` on configurations that an administrator has written. What it cannot test is
neither a problem nor "ok".
"""
import os
import subprocess

import e2e_case
from farm.ports import free_port
from farm.web_server import WebServer, parts_of

HAPROXY = """defaults
    mode http
    timeout connect 30s
    timeout client 30s
    timeout server 30s
listen site
    bind 127.0.0.1:{port}
    balance source
    option httpchk GET /readyz
    timeout check 10s
    cookie {cookie}
    {rule}
{servers}
"""
NGINX = """upstream site {{ {method}; {servers} }}
server {{ listen {port}; {rule}
    location / {{ proxy_pass http://site; proxy_next_upstream http_404; }} }}
"""
OUR_COOKIE = "syncline_server insert postonly"
NO_NAME = "proxy_hide_header X-Served-By;"


class OwnConfiguration(e2e_case.ClusterTest):
    nodes = 2

    def setUp(self):
        super().setUp()
        self.web = {node: free_port() for node in self.farm.nodes}
        for node, port in self.web.items():
            self.serve(
                "nginx",
                port,
                f"""server {{ listen {port}; root {node.folder.parent};
                add_header X-Served-By {node.name} always; location = / {{ return 200; }} }}""",
            )

    def serve(self, kind, port, text):
        server = WebServer(
            kind, self.farm.directory / str(port), [{"file": "site.conf", "text": text}]
        )
        self.addCleanup(server.stop)
        server.start()
        e2e_case.wait_until(server.listening(port), server.log, self.deadline(15))
        return port

    def haproxy(self, cookie, rule="", prefix="", checks=False):
        port = free_port()
        servers = [
            f"server {node.name} 127.0.0.1:{web} cookie {prefix}{node.name}"
            + (f" check inter 1s fall 2 rise 1 port {node.port}" if checks else "")
            for node, web in self.web.items()
        ]
        rule += "\nhttp-response del-header X-Served-By"
        return self.serve(
            "haproxy",
            port,
            HAPROXY.format(port=port, cookie=cookie, rule=rule, servers="\n".join(servers)),
        )

    def nginx(self, method, rule=""):
        port, servers = free_port(), " ".join(
            f"server 127.0.0.1:{web};" for web in self.web.values()
        )
        return self.serve(
            "nginx", port, NGINX.format(port=port, method=method, rule=rule, servers=servers)
        )

    def check(self, port, status=0, prefix="/uploads/", timeout="1s"):
        done = self.farm.nodes[0].cli(
            "lb", "check", f"http://127.0.0.1:{port}{prefix}", "--timeout", timeout
        )
        self.assertEqual(status, done.returncode, done.stdout + done.stderr)
        return done.stdout

    def test_haproxy_that_hashes_the_address(self):
        self.say("the cookie does not tell which server is which")
        self.assertRegex(
            self.check(self.haproxy(OUR_COOKIE, prefix="x")), "unclear +cannot tell .* one address"
        )
        self.say("a forgotten rule for POST")
        for cookie in (OUR_COOKIE, "SERVERID insert indirect"):
            report = self.check(
                self.haproxy(cookie, "use-server web1 if METH_POST"),
                status=int(cookie != OUR_COOKIE),
            )
            self.assertRegex(report, "unclear +method pinning: .* no rule for POST")
        self.assertRegex(report, "problem +health checks: web1 got requests while it was drained")
        self.say("the site's own cookie leads to each server")
        self.farm.nodes[0].command("config", "set", "health_port", "open")
        report = self.check(
            self.haproxy("SERVERID insert indirect nocache", checks=True), timeout="30s"
        )
        self.assertRegex(report, "ok +health checks: web1 got no request while it was drained")
        self.assertRegex(report, "ok +no method pinning")

    def test_the_default_lines_for_nginx_before_web_servers_that_send_no_name(self):
        port, servers = free_port(), [
            f"--server={node.name}=127.0.0.1:{web}" for node, web in self.web.items()
        ]
        (part,) = parts_of(
            self.farm.nodes[0].json("lb", "nginx", "--uri=/uploads/", f"--listen={port}", *servers)
        )
        report = self.check(self.serve("nginx", port, f"{NO_NAME}\n{part['text']}"))
        self.assertRegex(report, "unclear +cannot tell which servers")
        self.assertRegex(report, "unclear +health checks: cannot tell, because nginx does not ask")
        self.assertRegex(report, "ok +12 of 12 uploads")

    def test_https_loads_the_certificates_once_and_results_come_early(self):
        pem, port, calls = (
            self.farm.directory / "site.pem",
            free_port(),
            self.farm.directory / "calls",
        )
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
                pem,
                "-out",
                pem,
            ],
            check=True,
            capture_output=True,
        )
        self.nginx(
            "random", f"listen {port} ssl; ssl_certificate {pem}; ssl_certificate_key {pem};"
        )
        subprocess.run(
            [
                "strace",
                "-o",
                calls,
                "-e",
                "trace=openat,connect,write",
                "-s",
                "200",
                e2e_case.BINARIES / "syncline",
                "lb",
                "check",
                f"https://127.0.0.1:{port}/uploads/",
                "--timeout=1ms",
                "--home",
                self.farm.nodes[0].home,
            ],
            env=os.environ | {"SSL_CERT_FILE": str(pem)},
            capture_output=True,
            timeout=120,
        )
        trace = calls.read_text()
        self.assertEqual(1, trace.count(f'"{pem}"'))
        self.assertRegex(
            trace,
            rf"(?s)write\(1, [^\n]*requests went to.*htons\({port}\).*"
            rf"write\(1, [^\n]*12 uploads.*htons\({port}\).*write\(2, [^\n]*the page",
        )

    def test_nginx(self):
        for rule in ("", NO_NAME):
            report = self.check(self.nginx("ip_hash", rule))
            self.assertRegex(report, "unclear +method pinning: cannot tell")
            self.assertNotRegex(report, "ok +(requests|health)")
        self.assertRegex(report, "unclear +12 of 12 uploads .* cannot tell")

        port = self.nginx(
            "hash $cookie_syncline_key consistent", "rewrite ^([^.]*[^/])$ $1/ permanent;"
        )
        report = self.check(port, timeout="30s")
        self.assertRegex(report, r"ok +requests went to web1 \d+, web2 \d+")
        self.assertRegex(report, "unclear +health checks: cannot tell, because nginx does not ask")
        self.assertRegex(report, "ok +12 of 12 uploads")
        self.assertRegex(
            self.check(port, prefix="/attachments/"), "unclear +reading uploads: cannot tell"
        )

    def requests_for_test_files(self):
        logs = (self.farm.directory / str(port) / "access.log" for port in self.web.values())
        return sum(log.read_text().count("/syncline-check-") for log in logs)

    def assert_no_test_file_is_left(self):
        def left():
            return [
                (list(node.folder.rglob("*.bin")), ".bin" in node.command("deleted"))
                for node in self.farm.nodes
            ]

        e2e_case.wait_until(lambda: left() == 2 * [([], False)], left, self.deadline(20))

    def test_it_gives_up_on_files_that_are_never_served(self):
        report = self.check(self.haproxy(OUR_COOKIE, prefix="x"), prefix="/attachments/")
        self.assertRegex(report, "unclear +reading uploads: cannot tell")
        self.assertNotIn("barrier", report)
        self.assertEqual(5, self.requests_for_test_files())
        self.assert_no_test_file_is_left()

    def test_the_url_of_a_subdirectory(self):
        # The first name is that of the folder, too, so that the URL fits two directories.
        for directory in ("uploads/2026/10", "2026/10"):
            (self.farm.nodes[0].folder / directory).mkdir(parents=True)
        self.wait_equal()
        port = self.nginx("hash $cookie_syncline_key consistent")
        for prefix in ("/uploads/2026/10/", "/uploads/"):
            report = self.check(port, prefix=prefix, timeout="30s")
            self.assertRegex(report, "ok +12 of 12 uploads")
            self.assert_no_test_file_is_left()


if __name__ == "__main__":
    e2e_case.main()
