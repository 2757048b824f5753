"""Two sites share the servers. Each has folders, a health check and a `syncline lb` of its own."""
import functools
import http.server
import re
import shlex
import threading

import e2e_case
from farm.cluster import give_to_site
from farm.lb_changes import result
from farm.ports import free_port
from farm.web_server import WebServer, installed, parts_of
from lb_default_test import BALANCERS, Client, Farm, Listener
from lb_farm import SITE_FILES

HAPROXY_HEAD = """defaults
    mode http
    timeout connect 5s
    timeout client 30s
    timeout server 30s
"""
SITES = {"forum": ("uploads", "avatars"), "gallery": ("photos",)}
WEB_SERVERS = {
    "nginx": "server {{ listen {address}; include snippets/syncline-checks.conf; }}",
    "apache": "Listen {address}\n<VirtualHost {address}>\n"
    "Include conf-available/syncline-checks.conf\n</VirtualHost>",
}


class QuietFiles(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


class TwoSites(Farm):
    def setUp(self):
        super().setUp()
        self.add_nodes(2)
        self.one, self.two = self.farm.nodes
        for node in self.farm.nodes:
            for name in ("avatars", "photos"):
                node.folder.with_name(name).mkdir()
                give_to_site(node.folder.with_name(name))
                node.command("folder", "add", node.folder.with_name(name))
        self.one.command("config", "set", "health_port", "open")
        for node in self.farm.nodes:
            node.wait_ready(self.deadline(60))

    def until(self, condition, what):
        return e2e_case.wait_until(condition, what, self.deadline(60), interval=0.1)

    def lb(self, kind, site, *options):
        folders = [f"--folder={name}" for name in SITES[site]]
        return self.one.json("lb", kind, f"--app-port={self.web_port}", *folders, *options)

    def serve(self, kind, parts):
        server = WebServer(kind, self.farm.directory / f"server-{free_port()}", parts)
        self.addCleanup(server.stop)
        server.start()
        return server

    def start_applications(self):
        for node in self.farm.nodes:
            self.addCleanup(Listener(node, self.web_port, lambda _: 200).stop)

    def stop_folder(self, node, name):
        folder = node.folder.with_name(name)
        folder.rename(folder.with_name(name + "-lost"))
        self.until(lambda: node.http("/healthz")[0] == 503, "the folder has stopped")

    def expect_users(self, balancer, *names):
        self.until(lambda: self.users(balancer) == set(names), lambda: f"{self.users(balancer)}")

    def test_one_haproxy_keeps_using_a_server_for_the_site_whose_folders_work(self):
        self.start_applications()
        text = "global\n    log /dev/log local0\n" + HAPROXY_HEAD + "    log global\n"
        for site in SITES:
            self.ports[site] = free_port()
            text += f"frontend to_{site}\n    bind 127.0.0.1:{self.ports[site]}\n"
            text += f"    default_backend {site}\n"
            changes = self.lb("haproxy", site, "--backend", site)["parts"][0]["text"]
            text += result(changes, "backend")
        haproxy = self.serve("haproxy", [{"file": "haproxy.cfg", "text": text}])
        for site, port in self.ports.items():
            self.until(haproxy.listening(port), haproxy.log)
            self.expect_users(site, "web1", "web2")

        self.stop_folder(self.two, "avatars")
        self.expect_users("forum", "web1")
        self.stop_folder(self.one, "avatars")
        self.until(lambda: "Server forum/web1 is DOWN" in haproxy.log(), haproxy.log)
        self.assertNotRegex(haproxy.log(), r"Server gallery\S* is DOWN")
        self.expect_users("gallery", "web1", "web2")
        # The check still works: a fallback to all servers would go on using web2.
        self.stop_folder(self.two, "photos")
        self.expect_users("gallery", "web1")

    def test_the_other_balancers_check_only_the_named_folders(self):
        self.start_applications()
        kinds = [kind for kind in BALANCERS if kind not in ("haproxy", "apache")]
        self.stop_folder(self.one, "avatars")
        self.stop_folder(self.two, "photos")
        for kind in kinds:
            self.ports[kind] = free_port()
            form = ["--subrequest"] if kind == "nginx" else []
            parts = parts_of(self.lb(kind, "gallery", "--listen", self.ports[kind], *form))
            balancer = self.serve(kind, parts)
            self.until(balancer.listening(self.ports[kind]), balancer.log)
            self.expect_users(kind, "web1")

    def test_web_servers_pass_the_folders_of_a_check_on(self):
        self.stop_folder(self.one, "avatars")
        for kind in filter(installed, ("nginx", "apache", "caddy")):
            with self.subTest(kind):
                self.web_port = free_port()
                printed = self.lb("apache", "gallery", "--app-server", kind)
                route = "".join(part["text"] for part in parts_of(printed))
                self.assertIn("/syncline-readyz?folder=photos ", route)
                whole = self.lb("apache", "gallery", "--listen", free_port())
                balancer = WebServer("apache", self.farm.directory / kind, parts_of(whole))
                self.assertEqual(0, balancer.check()[0], balancer.check()[1])
                site = WEB_SERVERS.get(kind, "import syncline-checks.caddy")
                text = site.format(address=f"127.0.0.1:{self.web_port}") + "\n"
                parts = parts_of(printed, "web1") + [{"file": SITE_FILES[kind], "text": text}]
                server = self.serve(kind, parts)
                self.until(server.listening(self.web_port), server.log)
                for query, status in (("", 503), ("?folder=photos", 200), ("?folder=x", 404)):
                    answer = Client(self.web_port).ask(
                        path="/syncline-readyz" + query, Host="syncline-check"
                    )
                    self.assertEqual(status, answer.status, query)
                    self.assertNotIn(b"behind", answer.content)

    def test_the_output_begins_with_a_command_that_repeats_it(self):
        for kind in ("haproxy", "nginx", "apache", "caddy", "traefik", "iis"):
            output = self.one.command("lb", kind, "--folder=photos", "--uri", "photos=/a~b/")
            words = shlex.split(output.splitlines()[0])
            self.assertEqual(["#", "syncline", "lb", kind], words[:4])
            self.assertEqual(output, self.farm.syncline(*words[2:]).stdout)
        out = self.farm.directory / "out"
        self.one.command("lb", "haproxy", "--barrier", "--output-dir", out)
        for file in (file for file in out.glob("*/**/*") if file.is_file()):
            self.assertRegex(file.read_text(), r"\A(<\?php\n)?# syncline lb haproxy --barrier ")

    def test_one_of_several_sites_is_advised_a_page_of_its_own(self):
        page = "open+web:http://forum.example.com/"
        all_folders = [f"--folder={name}" for names in SITES.values() for name in names]
        for kind in ("haproxy", "caddy"):
            words = ("lb", kind, "--site=forum.example.com")
            self.assertIn(page, self.one.command(*words, *all_folders))
            self.assertNotIn(page, self.one.command(*words, "--folder=avatars"))
        self.one.command("config", "set", "health_port", page)
        words = ("lb", "haproxy", "--folder=photos", "--site=gallery.example.com")
        advice = re.findall("syncline (config set .*)", self.one.command(*words))
        self.assertEqual(
            ["config set health_page http://gallery.example.com/ --folder photos"], advice
        )
        self.one.command(*shlex.split(advice[0]))
        self.assertNotIn("config set", self.one.command(*words))

        self.say("checks through the web server go to the health port, which knows the page")
        self.one.command("config", "set", "health_port", "open")
        out = self.farm.directory / "out"
        self.one.command(*words, "--checks=app", "--output-dir", out)
        checks = "".join(file.read_text() for file in out.rglob("*checks*") if file.is_file())
        self.assertIn(f":{self.one.port}/readyz", checks)

    def test_fetch_on_miss_for_one_site_says_how_to_cover_all(self):
        advice = "generate those files once, without --folder"
        words = ("lb", "haproxy", "--fetch-on-miss")
        self.assertIn(advice, self.one.command(*words, "--folder=photos"))
        for_all = self.one.command(*words)
        self.assertNotIn(advice, for_all)
        for name in ("uploads", "avatars", "photos"):
            self.assertIn(str(self.one.folder.with_name(name)), for_all)

    def test_lb_check_finds_the_folder_that_its_url_serves(self):
        root = self.farm.directory / "www"
        root.mkdir()
        for url in ("photos", "i"):
            (root / url).symlink_to(self.one.folder.with_name("photos"))
        site = http.server.ThreadingHTTPServer(
            ("127.0.0.1", 0), functools.partial(QuietFiles, directory=root)
        )
        threading.Thread(target=site.serve_forever, daemon=True).start()
        self.addCleanup(site.server_close)
        self.addCleanup(site.shutdown)

        def check(path, *options):
            url = f"http://127.0.0.1:{site.server_port}/{path}/"
            words = ("lb", "check", url, "--no-drain", "--probes=2", "--timeout=1s", *options)
            return self.one.cli(*words, "--server", url, timeout=self.deadline(120)).stdout

        self.assertIn("/photos/ serves the folder photos", check("photos"))
        self.assertNotRegex(self.one.command("events"), "(uploads|avatars)/syncline-check")
        (advice,) = re.findall(r"run `syncline lb` with (.*)", check("i", "--fetch-on-miss"))
        self.assertEqual("--fetch-on-miss --uri 'photos=/i/'", advice)
        self.one.command("lb", "nginx", *shlex.split(advice))
        self.assertIn("or in 2 other folders", check("nothing"))
        self.one.command("folder", "pause", "photos")
        unserved = check("i")
        self.assertIn("paused, stopped or receive-only here: photos.", unserved)
        self.assertNotIn("That is normal", unserved)
        self.assertEqual([], list(self.one.folder.parent.glob("*/syncline-check*")))


if __name__ == "__main__":
    e2e_case.main()
