"""Real balancers accept the output of `syncline lb`, and behave as promised.

Here the web servers have all optional parts. tests/e2e/lb_default_test.py covers the default.
"""
import contextlib
import http.client
import re
import socket
import tomllib
import urllib.parse
import uuid
import xml.etree.ElementTree

import e2e_case
import needs
from farm.ports import free_port
from farm.web_server import WebServer, installed, parts_of
from lb_farm import BOTH_STEPS, Application, SlowNode

NAMES = [
    "plain.jpg",
    "with a space.jpg",
    "100%.jpg",
    "käse.jpg",
    "a+b&c=d.jpg",
    "sub/folder/x.jpg",
    "semi;colon.jpg",
]


BALANCERS = ("nginx", "haproxy", "apache", "caddy")
ALL_PARTS = (*BOTH_STEPS, "--checks=app")
APP_SERVERS = {"web1": "nginx", "web2": "apache", "web3": "caddy"}


class Printed(e2e_case.ClusterTest):
    links_can_be_cut = True

    def setUp(self):
        super().setUp()
        self.running = []
        self.addCleanup(self.stop_all)

    def stop_all(self):
        failed = any(test is self for test, _ in self.result.failures + self.result.errors)
        for each in reversed(self.running):
            each.stop()
            if failed and isinstance(each, WebServer):
                print(each.log())

    def lb(self, balancer, *options):
        return self.farm.nodes[0].json("lb", balancer, "--uri", "/upload/", *options)

    def run_server(self, kind, name, parts):
        server = WebServer(kind, self.farm.directory / "servers" / name, parts)
        self.running.append(server)
        server.start()
        return server

    def app_servers(self):
        """One of each kind, with the demo application behind it; the options that tell a balancer
        where they are.
        """
        options = []
        for node in self.farm.nodes:
            kind, port, app = APP_SERVERS[node.name], free_port(), Application(node)
            self.running.append(app)
            kind = kind if installed(kind) else "nginx"
            others = [
                f"--server={other.name}=127.0.0.1:{9000 + other.number}"
                for other in self.farm.nodes
                if other is not node
            ]
            printed = self.lb(
                "nginx",
                *ALL_PARTS,
                "--app-server",
                kind,
                "--app-backend",
                f"127.0.0.1:{app.port}",
                f"--server={node.name}=127.0.0.1:{port}",
                f"--folder={node.folder}",
                *others,
            )
            self.run_server(kind, node.name, parts_of(printed, node.name))
            options.append(f"--server={node.name}=127.0.0.1:{port}")
        return options

    def test_what_programs_and_parsers_say(self):
        here = [f"--server=web{n}=127.0.0.1:{9100 + n}" for n in (1, 2, 3)]
        for number, options in enumerate(
            ([], [*ALL_PARTS, "--site", "www.example.org", "--app-backend", "127.0.0.1:8080"])
        ):
            for kind in filter(installed, BALANCERS):
                printed = self.lb(kind, *here, *options, "--listen", "9180")
                self.assert_accepted(kind, f"{kind}{number}", parts_of(printed))
                if kind != "haproxy" and number:
                    self.assert_accepted(kind, f"{kind}-app{number}", parts_of(printed, "web1"))
            self.assert_traefik(self.lb("traefik", *here, *options, "--listen", "80"), options)
            self.assert_iis(self.lb("iis", *here, *BOTH_STEPS, *options), options)
        for text in (
            self.farm.nodes[0].command("lb", kind, *here) for kind in (*BALANCERS, "traefik", "iis")
        ):
            for name in ("web1", "web2", "web3", "balancer"):
                self.assertIn(name, text)

    def assert_accepted(self, kind, name, parts):
        status, said = WebServer(kind, self.farm.directory / "checked" / name, parts).check()
        self.assertEqual(0, status, f"{name}: {said}\n{parts}")

    def assert_traefik(self, printed, options):
        fixed, dynamic = (tomllib.loads(part["text"]) for part in parts_of(printed))
        self.assertEqual(":80", fixed["entryPoints"]["web"]["address"])
        services, router = dynamic["http"]["services"], dynamic["http"]["routers"]["syncline"]
        self.assertNotIn("Method", router["rule"])
        failover = services[router["service"].removesuffix("@file")]["failover"]
        groups = [services[failover[name]]["loadBalancer"] for name in ("service", "fallback")]
        self.assertEqual(
            ["/syncline-readyz", None],
            [group.get("healthCheck", {}).get("path") for group in groups],
        )
        for group in groups:
            self.assertIn("cookie", group["sticky"])
            self.assertEqual(
                [f"http://127.0.0.1:910{n}" for n in (1, 2, 3)],
                [server["url"] for server in group["servers"]],
            )
        self.assertEqual("--site" in options, "www.example.org" in str(dynamic))

    def assert_iis(self, printed, options):
        """Well-formed, and no element or attribute that the documentation of ARR and URL Rewrite
        does not have.
        """
        known = {
            "configuration": set(),
            "webFarms": set(),
            "system.webServer": set(),
            "rewrite": set(),
            "globalRules": set(),
            "rules": set(),
            "webFarm": {"name", "enabled"},
            "server": {"address", "enabled"},
            "applicationRequestRouting": {"httpPort"},
            "protocol": {"preserveHostHeader", "timeout"},
            "affinity": {"useCookie"},
            "loadBalancing": {"algorithm"},
            "healthCheck": {"url", "interval", "timeout"},
            "rule": {"name", "patternSyntax", "stopProcessing"},
            "match": {"url"},
            "conditions": {"logicalGrouping"},
            "add": {"input", "pattern", "matchType", "negate", "name", "type"},
            "modules": set(),
            "serverVariables": set(),
            "set": {"name", "value"},
            "action": {"type", "url", "statusCode", "statusReason", "statusDescription"},
        }
        balancer, script, app, checks = (part["text"] for part in printed["parts"][:4])
        balancer, app, checks = map(xml.etree.ElementTree.fromstring, (balancer, app, checks))
        self.assertIn(f"class {app.find('.//modules/add').get('type')} : IHttpModule", script)
        for element in (*balancer.iter(), *app.iter(), *checks.iter()):
            self.assertIn(element.tag, known)
            self.assertLessEqual(set(element.attrib), known[element.tag], element.tag)
        farm = balancer.find("webFarms/webFarm")
        self.assertGreater(
            farm.find(".//protocol").get("timeout"), "00:00:35", "a barrier may wait that long"
        )
        self.assertEqual("true", farm.find(".//affinity").get("useCookie"))
        self.assertEqual(
            [("127.0.0.1", f"910{n}") for n in (1, 2, 3)],
            [
                (s.get("address"), s.find("applicationRequestRouting").get("httpPort"))
                for s in farm.iter("server")
            ],
        )
        self.assertTrue(farm.find(".//healthCheck").get("url").endswith("/syncline-readyz"))
        self.assertEqual(
            "http://syncline/{R:0}", balancer.find(".//globalRules/rule/action").get("url")
        )
        self.assertEqual(
            ["readyz?brief=1", "healthz?brief=1"],
            [
                a.get("url").rpartition("/")[2]
                for part in (app, checks)
                for a in part.iterfind(".//action[@url]")
            ],
            "nothing but the checks bypasses the site",
        )
        text = self.farm.nodes[0].command(
            "lb", "iis", *[f"--server=web{n}=h{n}" for n in (1, 2, 3)]
        )
        whole = xml.etree.ElementTree.fromstring(
            "<all>" + re.sub(r"(?ms)^// ==.*?(?=^<!--)", "", text) + "</all>"
        )  # without the C#
        self.assertEqual(
            4 if len({part["for"] for part in printed["parts"]}) > 2 else 2,
            len(whole.findall("configuration")),
        )

    def test_misses_are_the_nodes_business(self):
        node = self.farm.nodes[0]
        for name in NAMES:
            (node.folder / name).parent.mkdir(parents=True, exist_ok=True)
            (node.folder / name).write_text(f"bytes of {name}")
        app = Application(node)
        self.running.append(app)
        for kind in filter(installed, APP_SERVERS.values()):
            slow, self.ports = SlowNode(node, self.farm.directory / kind), {kind: free_port()}
            self.running.append(slow)
            slow.directory.mkdir()
            printed = self.lb(
                kind,
                *ALL_PARTS,
                "--app-backend",
                f"127.0.0.1:{app.port}",
                "--serve-files",
                "--http-port",
                slow.port,
                "--app-port",
                self.ports[kind],
                "--folder",
                slow.directory,
                "--server=web2=b",
                "--server=web3=c",
            )
            self.run_server(kind, kind, parts_of(printed, node.name))
            e2e_case.wait_until(
                lambda: self.takers(kind, "GET", 1) == {node.name},
                f"{kind} serves",
                self.deadline(15),
            )
            with self.subTest(kind):
                self.misses(kind, slow)
            self.say(f"{kind} asks its node for what it has not")

    def misses(self, kind, slow):
        for name in NAMES:
            path = "/upload/" + urllib.parse.quote(name)
            self.assertEqual((200, b""), self.request(kind, "HEAD", path)[::2], name)
            (slow.directory / name).unlink()
            for _ in range(2):
                self.assertEqual(
                    (200, f"bytes of {name}".encode()), self.request(kind, "GET", path)[::2], name
                )
            self.assertEqual(2, slow.asked.count(name), "what is here is served without the node")
        self.assertEqual(404, self.request(kind, "GET", "/upload/.syncline/folder")[0])
        self.assertEqual(404, self.request(kind, "GET", "/upload/nobody-has-it")[0])
        slow.asked.clear()
        self.assertEqual(
            (201, "web1"), self.request(kind, "POST", f"/upload/{kind}.txt", b"new")[:2]
        )
        self.assertEqual("new", (slow.node.folder / f"{kind}.txt").read_text())
        self.assertEqual(
            (200, b"ready\n"),
            self.request(kind, "GET", "/syncline-readyz", None, {"Host": "syncline-check"})[::2],
        )
        self.assertEqual([], slow.asked)
        slow.status_of = lambda name: 504
        self.assertEqual(503, self.request(kind, "GET", "/upload/a-silent-member-may-have-it")[0])

    def test_each_part_goes_to_its_own_file(self):
        node, out = self.farm.nodes[0], self.farm.directory / "out"
        command = [
            "lb",
            "haproxy",
            "--fetch-on-miss",
            "--listen=80",
            "--server=web2=127.0.0.2",
            "--server=web3=127.0.0.3",
        ]
        node.command(*command, "--output-dir", out)
        text = node.command(*command, "--part", "balancer")
        written = (out / "balancer/etc/haproxy/haproxy.cfg").read_text()
        # The first line has the command.
        self.assertEqual(text.splitlines()[1:], written.splitlines()[1:])
        self.assertIn("user haproxy", text)
        self.assert_accepted("haproxy", "part", [{"file": "haproxy.cfg", "text": text}])
        for each in self.farm.nodes:
            self.assertIn(
                f":{each.http_port}",
                (out / "app" / each.name / "etc/nginx/snippets/syncline.conf").read_text(),
            )
        self.assert_refused(node.cli(*command, "--part", "snippet"), 1, "--output-dir")
        self.assert_refused(node.cli(*command, "--part", "x"), 1, "balancer, http, snippet")
        self.assert_refused(node.cli(*command, "--part", "php"), 1, "--barrier")
        for name in ("snippet", "barrier", "php", "checks"):
            text = node.command(*command, *ALL_PARTS, "--http-port=7441", "--part", name)
            self.assertIn(f"Part: {name}", text)
        node.command(*command, "--output-dir", out)
        mine = out / "app/web3/etc/nginx/snippets/syncline.conf"
        mine.write_text("edited")
        self.assert_refused(node.cli(*command, "--output-dir", out), 1, str(mine), "--output-dir")
        self.assertEqual("edited", mine.read_text())

    def test_balancers_at_work(self):
        servers = self.app_servers()
        self.ports = {}
        for kind in filter(installed, (*BALANCERS, "traefik")):
            self.ports[kind] = free_port()
            self.run_server(
                kind,
                "balancer-" + kind,
                parts_of(self.lb(kind, *ALL_PARTS, *servers, "--listen", self.ports[kind])),
            )
        first, second, third = self.farm.nodes
        everyone = {"web1", "web2", "web3"}
        for kind in self.ports:
            for method in ("GET", "POST"):
                e2e_case.wait_until(
                    lambda: self.takers(kind, method, 9) == everyone,
                    lambda: f"{kind} spreads {method}; it went to {self.takers(kind, method, 9)}",
                    self.deadline(15),
                )
            name = f"{kind} read back.txt".replace(" ", "%20")
            status, taker, _ = self.request(
                kind, "POST", f"/upload/{name}", b"x" * 70000, {"User-Agent": "photographer"}
            )
            self.assertEqual(201, status)
            next(node for node in self.farm.nodes if node.name == taker).command(
                "wait", f"{kind} read back.txt"
            )
            for _ in range(4):
                status, _, body = self.request(kind, "GET", f"/upload/{name}")
                self.assertEqual((200, 70000), (status, len(body)))
            self.assertEqual(404, self.request(kind, "GET", "/upload/.syncline/folder")[0])
        self.say("every balancer spreads every method")
        third.kill9()
        self.nobody_but({"web1", "web2"}, "the server whose node was killed")
        self.farm.isolate(first)
        e2e_case.wait_until(
            lambda: not first.ready() and not second.ready(), "no node is ready", self.deadline(30)
        )
        self.served_by(everyone, "none is ready")
        first.kill9()
        second.kill9()
        self.served_by(everyone, "no node at all: whoever answers")

    def request(self, kind, method, path, body=None, headers=None):
        connection = http.client.HTTPConnection("127.0.0.1", self.ports[kind], timeout=20)
        try:
            connection.request(
                method, path, body, {"User-Agent": uuid.uuid4().hex, **(headers or {})}
            )
            answer = connection.getresponse()
            return answer.status, answer.getheader("X-Served-By"), answer.read()
        finally:
            connection.close()

    def takers(self, kind, method, count):
        """Who answered, by the application's own header; a failure is a name of its own."""
        seen = set()
        for number in range(count):
            path, body = ("/", None) if method == "GET" else (f"/upload/{kind}-{number}", b"body")
            try:
                status, server, _ = self.request(kind, method, path, body)
            except OSError as error:
                seen.add(str(error))
                continue
            seen.add(server if status in (200, 201) else f"status {status}")
        return seen

    def nobody_but(self, wanted, why):
        for kind in self.ports:
            for method in ("GET", "POST"):
                e2e_case.wait_until(
                    lambda: self.takers(kind, method, 24) == wanted,
                    lambda: f"{kind} leaves out {why}; "
                    f"{method} went to {self.takers(kind, method, 24)}",
                    self.deadline(15),
                )
        self.say(f"every balancer leaves out {why}")

    def served_by(self, wanted, why):
        for kind in self.ports:
            for method in ("GET", "POST"):
                e2e_case.wait_until(
                    lambda: self.takers(kind, method, 6) <= wanted,
                    lambda: f"{kind}: {why}; it answers {method}: {self.takers(kind, method, 6)}",
                    self.deadline(15),
                )
        self.say(f"every balancer serves: {why}")


class IPv6(e2e_case.ClusterTest):
    nodes = 1

    def setUp(self):
        try:
            socket.create_server(("::1", 0), family=socket.AF_INET6).close()
        except OSError:
            needs.that(False, "IPv6 on the loopback interface")
        super().setUp()

    def serve(self, kind, name, parts):
        server = WebServer(kind, self.farm.directory / name, parts)
        self.addCleanup(server.stop)
        server.start()

    def test_complete_files_listen_on_ipv6_if_the_web_servers_do(self):
        node, web = self.farm.nodes[0], free_port()
        (node.folder / "photo").write_text("photo")
        options = ("--uri", "/uploads/", "--server", f"web1=[::1]:{web}", "--checks", "node")
        site = ("--app-server", "nginx", "--app-backend", "127.0.0.1:9", "--serve-files")
        node.command("config", "set", "health_port", "open")
        self.serve("nginx", "web", parts_of(node.json("lb", "nginx", *options, *site), "web1"))
        for kind in ("haproxy", "nginx"):
            port = free_port()
            printed = node.json("lb", kind, *options, "--listen", str(port))
            self.serve(kind, kind, parts_of(printed))

            def read():
                with contextlib.suppress(OSError), contextlib.closing(
                    http.client.HTTPConnection("::1", port, timeout=10)
                ) as client:
                    client.request("GET", "/uploads/photo")
                    return client.getresponse().read() == b"photo"

            e2e_case.wait_until(read, f"{kind} serves the photo", self.deadline(20))
        self.say("the check takes an address with hexadecimal digits")
        done = node.cli("lb", "check", f"http://[::ffff:7f00:1]:{port}/uploads/")
        self.assertIn("12 of 12 uploads", done.stdout, done.stderr)


class WithToken(e2e_case.ClusterTest):
    """A node that listens on every interface wants its token of strangers, but not on loopback."""

    nodes = 0

    def test_the_web_server_needs_no_token(self):
        node = self.farm.new_node()
        node.found()
        config = node.home / "config.toml"
        config.write_text(
            config.read_text().replace(
                f'http = "127.0.0.1:{node.http_port}"', f'http = "0.0.0.0:{node.http_port}"'
            )
        )
        node.start()
        node.wait_ready()
        self.assertEqual(
            [f"0.0.0.0:{node.http_port}"],
            [member["http"] for member in node.json("cluster", "members")["members"]],
        )
        for kind in filter(installed, ("nginx", "apache", "caddy")):
            self.assertEqual(
                404,
                self.status_of_a_miss(node, kind),
                f"{kind}: the node says that it has no such file",
            )
        for path, status in (("/metrics", 200), ("/v1/status", 200), ("/v1/fetch/uploads/a", 204)):
            self.assertEqual(status, node.http(path)[0])
            stranger = http.client.HTTPConnection("127.0.0.1", node.http_port, 10, ("127.9.9.9", 0))
            self.addCleanup(stranger.close)
            stranger.request("GET", path)
            self.assertEqual(401, stranger.getresponse().status, path)

    def status_of_a_miss(self, node, kind):
        port = free_port()
        printed = node.json(
            "lb",
            "nginx",
            "--fetch-on-miss",
            "--app-server",
            kind,
            f"--server={node.name}=127.0.0.1:{port}",
            "--app-backend",
            f"127.0.0.1:{free_port()}",
            "--serve-files",
        )
        server = WebServer(kind, self.farm.directory / kind, parts_of(printed, node.name))
        server.start()
        try:
            return e2e_case.wait_until(
                lambda: status_at(port, "/uploads/nothing.jpg"),
                f"{kind} answers",
                self.deadline(15),
            )
        finally:
            server.stop()


class TwoFolders(e2e_case.ClusterTest):
    """Each folder has a prefix of its own; what its directory lacks, the node fetches by the
    folder's name.
    """

    nodes = 0

    def test_every_folder_is_served(self):
        node = self.farm.new_node()
        node.found()
        node.start()
        media, empty = (self.farm.directory / name for name in ("media", "empty"))
        media.mkdir(), empty.mkdir()
        (node.folder / "a.txt").write_text("first")
        node.wait_ready()
        node.json("folder", "add", media, "--name", "my média")
        self.assert_refused(node.cli("lb", "nginx"), 1, "--uri 'my média=/prefix/'")
        (media / "a b.txt").write_text("second")
        node.wait_ready()
        e2e_case.wait_until(
            lambda: node.status()["totals"]["files"] == 2,
            "both files are noticed",
            self.deadline(15),
        )
        slow = SlowNode(node, empty, "my média", media)
        self.addCleanup(slow.stop)
        for kind in filter(installed, ("nginx", "apache", "caddy")):
            port = free_port()
            printed = node.json(
                "lb",
                "nginx",
                "--fetch-on-miss",
                "--app-server",
                kind,
                f"--server={node.name}=127.0.0.1:{port}",
                "--app-backend",
                f"127.0.0.1:{free_port()}",
                "--folder",
                f"my média={empty}",
                "--uri",
                "my média=/m/",
                "--serve-files",
                "--http-port",
                slow.port,
            )
            (empty / "a b.txt").unlink(missing_ok=True)
            server = WebServer(kind, self.farm.directory / kind, parts_of(printed, node.name))
            server.start()
            try:
                e2e_case.wait_until(
                    lambda: status_at(port, "/uploads/a.txt"), f"{kind} answers", self.deadline(15)
                )
                for path, wanted in (
                    ("/uploads/a.txt", (200, b"first")),
                    ("/m/a%20b.txt", (200, b"second")),
                ):
                    self.assertEqual(wanted, answer_at(port, path), f"{kind}: {path}")
                for path in (
                    "/uploads/nothing",
                    "/m/nothing",
                    "/m/.syncline/marker",
                    "/uploads/.syncline/marker",
                ):
                    self.assertEqual(404, status_at(port, path), f"{kind}: {path}")
            finally:
                server.stop()
            self.say(f"{kind} serves both folders")


def answer_at(port, path):
    """The status and the body of a GET; None where nobody listens yet."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=20)
    try:
        connection.request("GET", path)
        answer = connection.getresponse()
        return answer.status, answer.read()
    except OSError:
        return None
    finally:
        connection.close()


def status_at(port, path):
    answer = answer_at(port, path)
    return answer and answer[0]


if __name__ == "__main__":
    e2e_case.main()
