"""A request sees the files of the last one, on any server, with only the lines of `syncline lb`.

Four nodes, each with another hook for the barrier: nginx, Apache, Caddy and PHP's own. Unless a
step says otherwise, HAProxy has no affinity and sends each request to the next server.
"""
import contextlib
import hashlib
import http.client
import itertools
import pathlib
import shutil
import time

import e2e_case
from farm.ports import free_port
from farm.web_server import WebServer, installed, parts_of
from lb_farm import Php, site_part

MIB = 1 << 20
SITES = {
    "nginx": r"""server {
    FIRST
    listen PORT; root ROOT; client_max_body_size 0;
    location /site.php/ {
        HOOK
        fastcgi_split_path_info ^(.+\.php)(/.*)$;
        include /etc/nginx/fastcgi.conf;
        fastcgi_param PATH_INFO $fastcgi_path_info;
        fastcgi_pass 127.0.0.1:FASTCGI;
    }
    include snippets/syncline-checks.conf;
}""",
    "apache": """Listen PORT
<VirtualHost *:PORT>
    DocumentRoot ROOT
    FIRST
    Include conf-available/syncline-checks.conf
    ProxyFCGIBackendType GENERIC
    <Files site.php>
        SetHandler proxy:fcgi://127.0.0.1:FASTCGI
    </Files>
</VirtualHost>""",
    "caddy": """http://:PORT {
    root * ROOT
    FIRST
    php_fastcgi 127.0.0.1:FASTCGI
}
import syncline-checks.caddy
END""",
}
# Caddy hides more of X-Forwarded-For from PHP than the others do.
WEB_SERVER_OF_HOOK = {"nginx": "nginx", "apache": "apache", "caddy": "caddy", "php": "caddy"}
_addresses = (f"127.8.0.{number}" for number in itertools.count(1))


def digest(data):
    return hashlib.md5(data).hexdigest()


def status_of(port, target, headers):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, 20)) as connection:
        connection.request("GET", target, headers=headers)
        return connection.getresponse().status


class Visitor:
    """A client with an address and a session of its own. `servers` are those that have answered."""

    def __init__(self, port):
        self.port, self.address, self.servers, self.cookie = port, next(_addresses), set(), {}

    def ask(self, action, name="", method="GET", body=None, headers=None):
        connection = http.client.HTTPConnection("127.0.0.1", self.port, 60, (self.address, 0))
        try:
            headers = {"Content-Type": "text/plain", **self.cookie, **(headers or {})}
            connection.request(method, f"/site.php/{action}?name={name}", body, headers)
            answer = connection.getresponse()
            text = answer.read().decode()
        finally:
            connection.close()
        if answer.status != 200:
            raise AssertionError(
                f"{action} {name}: status {answer.status} from {answer.getheader('X-Served-By')}"
            )
        if cookie := answer.getheader("Set-Cookie"):
            self.cookie = {"Cookie": cookie.partition(";")[0]}
        self.servers.add(answer.getheader("X-Served-By"))
        return text


class NextRequest(e2e_case.ClusterTest):
    nodes = len(WEB_SERVER_OF_HOOK)

    def setUp(self):
        super().setUp()
        self.root = self.farm.directory / "html"
        self.root.mkdir()
        shutil.copy(
            pathlib.Path(__file__).with_name("next_request_site.php"), self.root / "site.php"
        )
        self.ports = {node.name: free_port() for node in self.farm.nodes}
        for node, (hook, kind) in zip(self.farm.nodes, WEB_SERVER_OF_HOOK.items()):
            self.start_site(node, kind if installed(kind) else "nginx", hook == "php")
        self.in_turn, self.with_affinity = self.balancer("--no-affinity"), self.balancer()

    def start_site(self, node, kind, uses_php_hook):
        parts = parts_of(self.printed(node, "haproxy", "--app-server", kind), node.name)
        settings = ["post_max_size=0", f"sys_temp_dir={self.farm.directory}"]
        if uses_php_hook:
            hook = self.farm.directory / "barrier.php"
            hook.write_text(next(part["text"] for part in parts if part["name"] == "php"))
            settings.append(f"auto_prepend_file={hook}")
        php = Php(settings, FOLDER=str(node.folder), SERVER=node.name)
        self.addCleanup(php.stop)
        port = self.ports[node.name]
        site = site_part(
            kind,
            SITES[kind],
            [] if uses_php_hook else ["--barrier"],
            PORT=port,
            FASTCGI=php.port,
            ROOT=self.root,
        )
        self.serve(kind, [*parts, site], port, php.port)
        self.wait_ready(node)

    def wait_ready(self, node):
        e2e_case.wait_until(
            lambda: status_of(self.ports[node.name], "/syncline-readyz", {"Host": "syncline-check"})
            == 200,
            f"{node.name} is ready",
            self.deadline(30),
        )

    def printed(self, node, balancer, *options):
        servers = [f"--server={name}=127.0.0.1:{port}" for name, port in self.ports.items()]
        return node.json("lb", balancer, "--barrier", "--checks=app", *servers, *options)

    def serve(self, kind, parts, *ports):
        server = WebServer(kind, self.farm.directory / str(ports[0]), parts)
        self.addCleanup(server.stop)
        server.start()
        for port in ports:
            e2e_case.wait_until(server.listening(port), server.log, self.deadline(15))

    def balancer(self, *options, kind="haproxy"):
        port = free_port()
        self.serve(
            kind, parts_of(self.printed(self.farm.nodes[0], kind, "--listen", port, *options)), port
        )

        def uses_all():
            visitor = Visitor(port)
            for number in range(30):
                visitor.ask("digest", "nothing", headers={"User-Agent": f"browser {number}"})
            return visitor.servers == set(self.ports)

        e2e_case.wait_until(uses_all, "the balancer uses every server", self.deadline(15))
        return port

    def appended_chunks(self):
        visitor, chunks = Visitor(self.in_turn), [self.random.randbytes(MIB) for _ in range(7)]
        chunks.append(b"a short last chunk")
        for chunk in chunks:
            visitor.ask("append", "video", "POST", chunk)
        visitor.ask("rename", "video", "POST", b"")
        self.assertEqual(digest(b"".join(chunks)), visitor.ask("digest", "video.done"))
        self.assertEqual(set(self.ports), visitor.servers)

    def chunks_with_offsets(self):
        visitor, data, size = Visitor(self.in_turn), self.random.randbytes(400_000), 50_000
        for offset in range(0, len(data), size):
            visitor.ask(
                "append",
                "resumable",
                "PATCH",
                data[offset : offset + size],
                {"Content-Type": "application/offset+octet-stream", "Upload-Offset": str(offset)},
            )
        self.assertEqual(digest(data), visitor.ask("digest", "resumable"))
        self.assertEqual(set(self.ports), visitor.servers)

    def second_requests(self):
        for number in range(4):
            visitor, name, data = (
                Visitor(self.in_turn),
                f"photo{number}",
                self.random.randbytes(3 * MIB),
            )
            visitor.ask("append", name, "POST", data)
            self.assertEqual(digest(data), visitor.ask("digest", name))
            visitor.ask("delete", name, "POST", b"")
            self.assertEqual("missing", visitor.ask("digest", name))

    def small_changes(self):
        visitor = Visitor(self.in_turn)
        for number in range(5):
            visitor.ask("append", f"note{number}", "POST", b"text")
            self.assertEqual(digest(b"text"), visitor.ask("digest", f"note{number}"))
            visitor.ask("delete", f"note{number}", "POST", b"")
            self.assertEqual("missing", visitor.ask("digest", f"note{number}"))

    def file_session(self):
        visitor = Visitor(self.in_turn)
        self.assertEqual(list(range(1, 31)), [int(visitor.ask("count")) for _ in range(30)])
        self.assertEqual(set(self.ports), visitor.servers)

    def behind_a_cdn(self):
        balancers = {"haproxy": self.in_turn}
        if installed("caddy"):
            balancers["caddy"] = self.balancer("--no-affinity", kind="caddy")
        for number, (kind, port) in enumerate(balancers.items()):
            visitor, chunks = Visitor(port), [self.random.randbytes(2 * MIB) for _ in range(8)]
            forwarded = {"X-Forwarded-For": f"192.0.2.{number}"}
            for chunk in chunks:
                visitor.address = next(_addresses)  # another edge of the CDN
                visitor.ask("append", kind, "POST", chunk, forwarded)
            self.assertEqual(
                digest(b"".join(chunks)), visitor.ask("digest", kind, headers=forwarded), kind
            )
            self.assertEqual(set(self.ports), visitor.servers)

    def through_restarts(self):
        """The chunks go straight to the servers, as from a balancer that has not noticed yet."""
        visitor, data, counts = Visitor(None), b"", itertools.count(1)

        def step(node):
            nonlocal data
            visitor.port, chunk = self.ports[node.name], self.random.randbytes(MIB)
            visitor.ask("append", "restarts", "POST", chunk, forwarded)
            data += chunk
            self.assertEqual(next(counts), int(visitor.ask("count", headers=forwarded)))

        forwarded = dict.fromkeys(("X-Forwarded-For", "Syncline-Forwarded-For"), "192.0.2.99")
        for node, other in zip(self.farm.nodes, self.farm.nodes[1:] + self.farm.nodes[:1]):
            step(other)
            node.kill9()
            self.assertRaisesRegex(AssertionError, "status 50[03] ", step, node)
            node.start()
            self.wait_ready(node)
            self.farm.wait_linked(self.deadline(30))
            step(node)
        self.assertEqual(digest(data), visitor.ask("digest", "restarts", headers=forwarded))

    def growing_upload(self):
        def written():
            counters = (
                pathlib.Path(f"/proc/{node.process.pid}/io").read_text() for node in self.farm.nodes
            )
            return sum(int(text.split("wchar:")[1].split()[0]) for text in counters)

        self.wait_equal()
        visitor, data, before = (
            Visitor(self.with_affinity),
            self.random.randbytes(32 * MIB),
            written(),
        )
        for offset in range(0, len(data), 2 * MIB):
            visitor.ask("append", "growing", "POST", data[offset : offset + 2 * MIB])
        self.assertEqual(1, len(visitor.servers))
        visitor.port = self.in_turn
        for _ in self.ports:
            self.assertEqual(digest(data), visitor.ask("digest", "growing"))
        self.assertEqual(set(self.ports), visitor.servers)
        self.assertLess(written() - before, 10 * len(data))

    def bystander(self):
        first, *others = self.farm.nodes
        self.wait_equal()
        first.command("config", "set", "upload", "1 MiB/s")
        e2e_case.wait_until(
            lambda: all(
                "at most 1048576 bytes/s" in node.log.read_text() for node in self.farm.nodes
            ),
            "the rate is limited",
            self.deadline(15),
        )
        Visitor(self.ports[first.name]).ask(
            "append", "film", "POST", self.random.randbytes(60 * MIB)
        )
        e2e_case.wait_until(
            lambda: all(node.status()["totals"]["pending"] for node in others),
            "the film is on its way",
            self.deadline(15),
        )
        reader, seconds = Visitor(self.in_turn), []
        for _ in range(15):
            began = time.monotonic()
            reader.ask("digest", "nothing")
            seconds.append(time.monotonic() - began)
        self.assertFalse(
            [node.name for node in others if (node.folder / "film").exists()],
            "the film is still on its way",
        )
        # Three of four reads are on a server that lacks the film. One that waited would take 0.9 s.
        self.assertLess(sorted(seconds)[len(seconds) // 2], 0.5)

    def test_on_one_farm(self):
        for step in (
            self.appended_chunks,
            self.chunks_with_offsets,
            self.second_requests,
            self.small_changes,
            self.file_session,
            self.growing_upload,
            self.behind_a_cdn,
            self.through_restarts,
            self.bystander,
        ):
            with self.subTest(step.__name__):
                step()
                self.say(step.__name__.replace("_", " "))


if __name__ == "__main__":
    e2e_case.main()
