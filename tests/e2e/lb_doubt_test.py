"""While members cannot be asked, no visitor gets a "no" that lasts.

Real web servers hand missing uploads to an application that answers like WordPress.
"""
import http.client
import subprocess

import e2e_case
from farm.cluster import die_with_parent
from farm.ports import free_port
from farm.web_server import WebServer, installed, parts_of, program
from lb_farm import site_part

APPLICATION = """<?php
header('Cache-Control: max-age=3600');
if (str_contains($_SERVER['REQUEST_URI'], '150x150')) exit('thumbnail');
if (str_ends_with($_SERVER['REQUEST_URI'], '.pdf')) http_response_code(404);
else header('Location: ' . $_SERVER['REQUEST_URI'] . '/', true, 301);
"""
SITES = {
    "nginx": r"""server {
        listen PORT; root ROOT;
        add_header X-Frame-Options DENY;
        location / { try_files $uri $uri/ /index.php?$args; }
        location ~ \.php$ { include /etc/nginx/fastcgi.conf; fastcgi_pass 127.0.0.1:FASTCGI; }
        LAST
    }""",
    "apache": r"""Listen PORT
    <VirtualHost *:PORT>
        DocumentRoot ROOT
        FIRST
        <Directory ROOT>
            RewriteEngine On
            RewriteCond %{REQUEST_FILENAME} !-f
            RewriteRule . /index.php [L]
        </Directory>
        ProxyFCGIBackendType GENERIC
        <FilesMatch \.php$>
            SetHandler proxy:fcgi://127.0.0.1:FASTCGI
        </FilesMatch>
    </VirtualHost>""",
    "caddy": """http://:PORT {
        root * ROOT
        LAST
        php_fastcgi 127.0.0.1:FASTCGI
        file_server
    }""",
}
MISSING = {"a.jpg": 301, "a-150x150.jpg": 200, "a.pdf": 404}


def ask(port, name):
    """Returns the status, and whether a cache may keep the answer."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=20)
    connection.request("GET", "/uploads/" + name)
    answer = connection.getresponse()
    connection.close()
    return answer.status, "no-store" not in answer.getheader("Cache-Control", "")


class Doubt(e2e_case.ClusterTest):
    links_can_be_cut = True

    def serve(self, name, kind, port, parts):
        server = WebServer(kind, self.farm.directory / name, parts)
        self.addCleanup(server.stop)
        server.start()
        for needed in (port, self.fastcgi):
            e2e_case.wait_until(server.listening(needed), server.log, self.deadline(15))
        self.sites[name] = port

    def start_site(self, name, kind, ours):
        port = free_port()
        site = site_part(
            kind,
            SITES[kind],
            ["--fetch-on-miss"] if ours else [],
            PORT=port,
            FASTCGI=self.fastcgi,
            ROOT=self.node.folder.parent,
        )
        self.serve(name, kind, port, [*ours, site])

    def printed(self, kind, *options):
        servers = [f"--server=web{n}=127.0.0.{n}" for n in (1, 2, 3)]
        printed = self.node.json(
            "lb", kind, "--fetch-on-miss", *servers, "--uri", "/uploads/", *options
        )
        return parts_of(printed, self.node.name)

    def setUp(self):
        super().setUp()
        self.node, self.fastcgi, self.sites = self.farm.nodes[0], free_port(), {}
        (self.node.folder.parent / "index.php").write_text(APPLICATION)
        (self.node.folder / "here.jpg").write_text("photo")
        php = subprocess.Popen(
            [program("php-cgi"), "-n", "-b", f"127.0.0.1:{self.fastcgi}"],
            env={"PHP_FCGI_MAX_REQUESTS": "0"},
            preexec_fn=die_with_parent,
        )
        self.addCleanup(php.wait)
        self.addCleanup(php.kill)
        self.start_site("backend", "nginx", [])
        backend = f"127.0.0.1:{self.sites.pop('backend')}"
        for kind in filter(installed, SITES):
            self.start_site(kind, kind, self.printed(kind))
            port = free_port()
            self.serve(
                f"{kind}-proxy",
                kind,
                port,
                self.printed(kind, "--app-port", port, "--app-backend", backend),
            )

    def assert_answers(self, check):
        for site, port in self.sites.items():
            self.assertEqual((200, True), ask(port, "here.jpg"), site)
            for name, status in MISSING.items():
                answer = ask(port, name)
                self.assertTrue(check(site, status, *answer), f"{site}: {name}: {answer}")

    def test_a_missing_upload(self):
        _, second, third = self.farm.nodes
        self.assert_answers(lambda site, usual, status, kept: status == usual and kept)
        self.say("one member is silent")
        self.farm.isolate(third)
        # In front of an application, our nginx site takes its 404 for a plain one.
        self.assert_answers(
            lambda site, usual, status, kept: not kept
            and status == (503 if (site, usual) == ("nginx-proxy", 404) else usual)
        )
        self.say("this server is cut off")
        self.farm.isolate(second)
        self.assert_answers(lambda site, usual, status, kept: status == 503)
        self.say("its node is stopped")
        self.node.stop()
        self.assert_answers(lambda site, usual, status, kept: status == 503)


if __name__ == "__main__":
    e2e_case.main()
