"""GET /v1/fetch: an upload to any member can be read on any other member at once."""
import contextlib
import hashlib
import http.client
import os
import time
import urllib.parse

import e2e_case
from farm import ports
from farm.web_server import WebServer, parts_of

MIB = 1 << 20
LARGE = 200 * MIB
NAMES = (
    "plain.jpg",
    "two words.png",
    "100%.txt",
    "a+b.css",
    "größe.pdf",
    "q?u#e.js",
    "deep/er/still/x.json",
)


def ask(port, path, method="GET", headers=None, timeout=30):
    """(status, headers, body) of one request."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=timeout)
    try:
        connection.request(method, urllib.parse.quote(path), headers=headers or {})
        answer = connection.getresponse()
        return answer.status, answer.headers, answer.read()
    finally:
        connection.close()


class FetchOnMiss(e2e_case.ClusterTest):
    many_files = True  # or rather 600 MB, to be removed again

    def get(self, node, path):
        """Fetches a file, and returns its bytes or None. Retries like a balancer."""
        deadline = time.monotonic() + self.deadline(30)
        while (status := ask(node.http_port, "/v1/fetch/uploads/" + path)[0]) != 204:
            self.assertIn(status, (503, 504))
            self.assertLess(time.monotonic(), deadline, path)
            self.unavailable += 1
            time.sleep(0.1)
        return (node.folder / path).read_bytes() if (node.folder / path).is_file() else None

    def setUp(self):
        super().setUp()
        self.unavailable = 0

    def counted(self, result):
        """Requests of this result at all nodes."""
        total = 0
        for node in self.farm.nodes:
            line = f'syncline_file_requests_total{{result="{result}"}} '
            total += sum(
                int(found[len(line) :])
                for found in node.http("/metrics")[1].splitlines()
                if found.startswith(line)
            )
        return total

    def upload(self, node, path, data, in_place):
        target = node.folder / path
        target.parent.mkdir(parents=True, exist_ok=True)
        if in_place:
            target.write_bytes(data)
            return
        part = target.with_name(target.name + ".part")
        part.write_bytes(data)
        part.rename(target)

    def test_fetch_brings_a_file_to_the_disk_and_tells_nothing(self):
        writer, reader, third = self.farm.nodes
        for name in NAMES:
            data = os.urandom(2 * MIB)
            self.upload(writer, name, data, in_place=True)
            self.assertEqual((204, b""), ask(reader.http_port, "/v1/fetch/uploads/" + name)[::2])
            self.assertEqual(data, (reader.folder / name).read_bytes())
        before = self.counted("served")
        for name in NAMES:
            reader.http("/v1/fetch/?" + urllib.parse.urlencode({"path": "uploads/" + name}))
        self.assertEqual(
            before + len(NAMES), self.counted("served"), "the query names the same files"
        )
        for name in ("nowhere", "deep", "../home/config.toml", ".syncline/folder", ""):
            self.assertEqual(
                (204, b""), ask(reader.http_port, "/v1/fetch/uploads/" + name)[::2], name
            )
        third.kill9()
        self.assertEqual(504, ask(reader.http_port, "/v1/fetch/uploads/unknown")[0])

    def test_uploads_read_elsewhere_at_once(self):
        wrong, slowest = [], 0.0
        for i in range(400):
            writer, reader = self.farm.nodes[i % 3], self.farm.nodes[(i + 1 + i // 3 % 2) % 3]
            path = f"d{i // 40}/{i}-{NAMES[i % len(NAMES)]}"
            data = os.urandom(self.random.choice((0, 1, 3000, 65536, 300_000)))
            self.upload(writer, path, data, in_place=i % 2 == 0)
            began = time.monotonic()
            body = self.get(reader, path)
            slowest = max(slowest, time.monotonic() - began)
            if body != data:
                wrong.append((path, body and len(body), len(data)))
        self.assertEqual([], wrong)
        fetched = self.counted("fetched")
        self.say(
            f"400 uploads read elsewhere at once: {fetched} fetched, "
            f"{self.counted('served')} there already, "
            f"{self.unavailable} put off, slowest {slowest * 1000:.0f} ms"
        )
        self.assertGreater(fetched, 0)
        self.assertEqual(0, self.counted("missed"))
        self.wait_equal(30)

    def test_large_file(self):
        first, second, _ = self.farm.nodes
        block = os.urandom(MIB)
        expected = hashlib.blake2b()
        with open(first.folder / "video.part", "wb") as file:
            for i in range(LARGE // MIB):
                piece = i.to_bytes(8, "big") + block[8:]
                file.write(piece)
                expected.update(piece)
        os.rename(first.folder / "video.part", first.folder / "video.mp4")
        began = time.monotonic()
        body = self.get(second, "video.mp4")
        self.assertEqual(expected.hexdigest(), hashlib.blake2b(body).hexdigest())
        self.say(
            f"{LARGE // MIB} MiB fetched by the request in {time.monotonic() - began:.1f} s, "
            f"{self.unavailable} times put off"
        )
        memory = [
            line for line in open(f"/proc/{second.process.pid}/status") if line.startswith("VmRSS")
        ]
        self.say(f"the reader's node after it: {memory[0].split()[1]} kB")

    def test_who_could_not_be_asked(self):
        first, _, third = self.farm.nodes
        (first.folder / "dir").mkdir()
        for path in ("nothing", "dir"):
            self.assertEqual(204, ask(first.http_port, "/v1/fetch/uploads/" + path)[0])
        (third.folder / "only-there").write_bytes(b"x")
        third.kill9()  # perhaps before anybody has heard of it
        for path in ("nothing", "nothing-else"):
            status, headers, _ = ask(first.http_port, "/v1/fetch/uploads/" + path)
            self.assertEqual((504, "no-store"), (status, headers["Cache-Control"]))
        (first.folder / "here").write_bytes(b"nobody needs to be asked")
        self.assertEqual(204, ask(first.http_port, "/v1/fetch/uploads/here")[0])
        self.say("a member is dead: 504")
        third.start()
        self.assertEqual(b"x", self.get(first, "only-there"))
        self.say(f"it is back: 204, after having been put off {self.unavailable} times")
        self.farm.wait_linked(self.deadline(30))
        self.assertIsNone(self.get(first, "nothing"))

    def test_each_form_of_request_brings_a_new_upload(self):
        writer, reader, _ = self.farm.nodes
        upload = {
            "Syncline-Client": "192.0.2.7, 10.0.0.1",
            "Syncline-Agent": "Firefox",
            "Syncline-Method": "POST",
            "Syncline-Type": "multipart/form-data",
            "Syncline-Length": "chunked",
        }

        def answer(node, target, resume):
            with contextlib.closing(
                http.client.HTTPConnection("127.0.0.1", node.http_port, 60)
            ) as connection:
                connection.request(
                    "GET",
                    target,
                    headers={**upload, **({"Syncline-Resume": resume} if resume else {})},
                )
                got = connection.getresponse()
                # nginx would copy these two into the site's answer.
                self.assertEqual(
                    (None, None), (got.getheader("Content-Type"), got.getheader("Cache-Control"))
                )
                return got.status, got.getheader("X-Accel-Redirect")

        for name, target, resume in (
            ("barrier", "/v1/barrier?long=1", None),
            ("nginx-fetch", "/v1/fetch/uploads/nginx-fetch", "@syncline_resume"),
            ("caddy-fetch", "/v1/fetch/?path=uploads%2Fcaddy-fetch", None),
        ):
            self.assertEqual(204, answer(writer, "/v1/barrier?long=1", None)[0])
            self.upload(writer, name, os.urandom(4 * MIB), in_place=True)
            self.assertEqual((204, resume), answer(reader, target, resume), name)
            self.assertEqual(4 * MIB, (reader.folder / name).stat().st_size, name)

    def test_nginx_in_front_of_a_folder(self):
        first, second, _ = self.farm.nodes
        sites = {node.name: ports.free_port() for node in self.farm.nodes}
        port = sites[second.name]
        printed = second.json(
            "lb",
            "nginx",
            "--fetch-on-miss",
            "--serve-files",
            "--app-backend",
            f"127.0.0.1:{ports.free_port()}",
            *(f"--server={name}=127.0.0.1:{each}" for name, each in sites.items()),
        )
        front = WebServer("nginx", self.farm.directory / "nginx", parts_of(printed, second.name))
        front.start()
        self.addCleanup(front.stop)
        e2e_case.wait_until(front.listening(port), "nginx listens", self.deadline(10))
        wrong = []
        for i in range(200):
            path, data = f"n{i // 20}/{i} {NAMES[i % len(NAMES)]}", os.urandom(20_000)
            self.upload(first, path, data, in_place=True)
            status, _, body = ask(port, "/uploads/" + path)
            if (status, body) != (200, data):
                wrong.append((path, status, len(body)))
        self.assertEqual([], wrong)
        self.say(f"200 uploads read through nginx at once: {self.counted('fetched')} fetched")
        for path in ("/nothing", "/.syncline/folder", "/.syncline/", "/n1/%2e%2e/x"):
            self.assertEqual(404, ask(port, "/uploads" + path)[0], path)


if __name__ == "__main__":
    e2e_case.main()
