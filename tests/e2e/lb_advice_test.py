"""Follows the advice in the comments of the generated files, for sites that need more than the
generated lines. The tests also show the damage that the advice prevents.
"""
import re
import socket

import e2e_case
import needs
from farm.lb_changes import added, result
from farm.ports import free_port
from farm.web_server import WebServer, parts_of
from lb_default_test import RETRYING, Client, Farm, ScriptedServer
from lb_farm import SITE_FILES
from lb_health_test import HAPROXY_HEAD, SITE, Application

APACHE_SITE = """{outside}
Listen {port}
<VirtualHost *:{port}>
    {inside}
</VirtualHost>"""


class Advice(Farm):
    def setUp(self):
        super().setUp()
        self.add_nodes(2)

    def start_web_servers(self):
        self.servers = [ScriptedServer(node, self.web_port) for node in self.farm.nodes]
        for server in self.servers:
            self.addCleanup(server.stop)

    def advised(self, words, kind, *options, node=None):
        """Returns the generated parts, whose comments must have these words."""
        parts = parts_of(self.generate(kind, *options), node)
        comments = " ".join(note for part in parts for note in part["notes"])
        for word in words:
            self.assertIn(word, comments)
        return parts

    def serve(self, kind, port, parts):
        server = WebServer(kind, self.farm.directory / f"server-{free_port()}", parts)
        self.addCleanup(server.stop)
        server.start()
        e2e_case.wait_until(server.listening(port), server.log, self.deadline(30))
        return server

    def test_one_folder_is_retried_under_both_of_its_urls(self):
        self.start_web_servers()
        self.start_balancers(RETRYING, "--uri=uploads=/nowhere/", subrequest=False)
        for path in ("/uploads/a.jpg", "/nowhere/a.jpg"):
            self.servers[1].uploads.add(path)
            for kind in self.ports:
                answer = self.client_of(kind, "web1").ask(path=path)
                self.assertEqual((200, "web2"), (answer.status, answer.server), f"{kind}: {path}")

    def test_nginx_fails_over_without_a_connect_timeout_in_the_location(self):
        self.start_web_servers()
        self.servers[1].web.stop()
        # Linux does not answer a connection while the listener's queue is full.
        address = (self.farm.nodes[1].host.address, self.web_port)
        silent = self.enterContext(socket.create_server(address, backlog=0))
        self.enterContext(socket.create_connection(silent.getsockname()))
        (part,) = self.advised(["Remove proxy_connect_timeout"], "nginx", "--no-affinity")
        for own, statuses in (("proxy_connect_timeout 3s;", {200, 504}), ("", {200})):
            port = free_port()
            text = result(part["text"]).replace("server {", f"server {{ listen {port};")
            text = text.replace("location / {", "location / {" + own)
            self.serve("nginx", port, [{"file": "site.conf", "text": text}])
            self.assertEqual(statuses, {Client(port).ask().status for _ in range(2)})

    def test_haproxy_falls_back_with_the_default_server_in_both_backends(self):
        (part,) = self.advised(["`default-server`", "app_syncline must be UP"], "haproxy")
        site = f"server {{ listen {self.web_port} proxy_protocol; return 200; }}"
        self.serve("nginx", self.web_port, [{"file": "site.conf", "text": site}])
        option = "default-server send-proxy\n"
        own_check = "option httpchk\n"
        for repeated, log, status in (
            ("", "backend 'app' has no server available", 503),
            (option, "Running on backup", 200),
        ):
            # The health ports are closed, so Syncline is ready nowhere.
            lines = added(part["text"]).replace(
                "backend app_syncline\n", "backend app_syncline\n" + own_check + repeated
            )
            port = free_port()
            text = HAPROXY_HEAD.format(port=port) + option + lines
            server = self.serve("haproxy", port, [{"file": "haproxy.cfg", "text": text}])
            e2e_case.wait_until(lambda: log in server.log(), server.log, self.deadline(30))
            self.assertEqual(status, Client(port).ask().status)
            self.assertEqual(not repeated, "app_syncline/web1 is DOWN" in server.log())

    def test_caddy_takes_a_server_out_for_503_and_not_for_500(self):
        needs.program("caddy")
        self.advised(["health_uri", "503"], "caddy")
        applications = [Application(node, self.web_port) for node in self.farm.nodes]
        for application, status in zip(applications, (500, 503)):
            self.addCleanup(application.stop)
            application.refusal = status
        page = f"open+web:http://{SITE}:{self.web_port}/up"
        self.farm.nodes[0].command("config", "set", "health_port", page)
        port = free_port()
        self.serve("caddy", port, parts_of(self.generate("caddy", "--listen", port)))
        e2e_case.wait_until(
            lambda: {Client(port).ask(path="/page", Host=SITE).server for _ in range(24)}
            == {"web1"},
            "only web1 gets requests",
            self.deadline(30),
        )

    def test_apache_keeps_encoded_slashes_while_it_falls_back(self):
        self.start_web_servers()
        for server in self.servers:
            server.is_ready = False
        parts = self.advised(["`nocanon`", "AllowEncodedSlashes"], "apache")
        option, path = "AllowEncodedSlashes NoDecode", "/a%2Fb%41"
        for is_carried_over in (False, True):
            port, changed = free_port(), []
            for part in parts:
                text = part["text"]
                if is_carried_over or part["name"] == "route":
                    text = re.sub(r"(?m)^ *ProxyPass .*", rf"\g<0> nocanon\n{option}", text)
                changed.append({**part, "text": text})
            inside = "Include conf-available/syncline-route.conf"
            site = APACHE_SITE.format(outside="", port=port, inside=inside)
            server = self.serve(
                "apache", port, [*changed, {"file": SITE_FILES["apache"], "text": site}]
            )
            e2e_case.wait_until(
                lambda: all(each.failed_checks > 1 for each in self.servers),
                "Apache has checked both servers",
                self.deadline(30),
            )
            self.assertEqual(200 if is_carried_over else 404, Client(port).ask(path=path).status)
            server.stop()
            for each in self.servers:
                each.failed_checks = 0
        asked = [request[1] for server in self.servers for request in server.requests]
        self.assertEqual([path], [each for each in asked if each != "/"])

    def test_apache_keeps_its_global_rewrite_settings(self):
        (checks,) = self.advised(["RewriteMap", "InheritDown"], "apache", node="web1")
        rest, section = re.split(r'(?m)^(?=<If ")', checks["text"])
        rest = re.sub(r"(?m)^ *RewriteRule .*\n", "", rest)
        with_map = """RewriteEngine on
            RewriteMap lower int:tolower
            <Location /PAGE>
                RewriteEngine on
                RewriteCond ${lower:%{REQUEST_URI}} =/page
                RewriteRule .* - [G]
            </Location>"""
        inherited = "RewriteEngine on\nRewriteOptions InheritDown\nRewriteRule ^/PAGE - [G]"

        def statuses(outside, ours):
            port = free_port()
            inside = f"{ours}\n<Location /syncline-readyz>\nRequire all denied\n</Location>"
            site = APACHE_SITE.format(outside=outside, port=port, inside=inside)
            server = self.serve("apache", port, [{"file": SITE_FILES["apache"], "text": site}])
            found = [Client(port).ask(path=path).status for path in ("/PAGE", "/syncline-readyz")]
            server.stop()
            return found

        for outside in (with_map, inherited):
            before, check = statuses(outside, "")
            self.assertEqual(403, check)
            self.assertNotEqual(before, statuses(outside, checks["text"])[0], outside)
            self.assertEqual([before, 200], statuses(f"{outside}\n{section}", rest), outside)


if __name__ == "__main__":
    e2e_case.main()
