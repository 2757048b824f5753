"""The handlers in scripts/examples answer when every server has the file, and always keep it."""
import contextlib
import http.client
import http.server
import json
import os
import socket
import subprocess
import sys
import threading

import e2e_case
from farm.cluster import die_with_parent
from farm.ports import free_port

EXAMPLES = e2e_case.ROOT / "scripts" / "examples"
BYTES = bytes(range(256)) * 300


def form(name, data):
    boundary = "----a-boundary"
    head = f'--{boundary}\r\nContent-Disposition: form-data; name="file"; filename="{name}"\r\n\r\n'
    return (
        head.encode() + data + f"\r\n--{boundary}--\r\n".encode(),
        f"multipart/form-data; boundary={boundary}",
    )


class Example:
    """One of the handlers, running. It is tried as its README says."""

    def __init__(self, file, folder, node_url):
        self.file, self.port = EXAMPLES / file, free_port()
        self.process = subprocess.Popen(
            self.command(),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            env={**os.environ, "UPLOAD_FOLDER": str(folder), "SYNCLINE_URL": node_url},
            start_new_session=True,
            preexec_fn=die_with_parent,
        )

    def command(self):
        return {
            ".php": ["php", "-S", f"127.0.0.1:{self.port}", self.file],
            ".py": [sys.executable, "-B", self.file, str(self.port)],
            ".js": ["node", self.file, str(self.port)],
        }[self.file.suffix]

    def __enter__(self):
        e2e_case.wait_until(self.listens, f"{self.file.name} listens", 20)
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.output = self.process.communicate()[0].decode(errors="replace")

    def listens(self):
        if self.process.poll() is not None:
            raise AssertionError(f"{self.file.name} ended: {self.process.communicate()[0]}")
        with contextlib.closing(socket.socket()) as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def upload(self, name, data=BYTES):
        body, kind = (
            form(name, data) if self.file.suffix == ".php" else (data, "application/octet-stream")
        )
        return self.post("/" if self.file.suffix == ".php" else f"/{name}", body, kind)

    def post(self, target, body=b"", kind="application/octet-stream"):
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=20)
        try:
            connection.request("POST", target, body, {"Content-Type": kind})
            answer = connection.getresponse()
            answer.read()
            return answer.status
        finally:
            connection.close()


class StandIn(http.server.BaseHTTPRequestHandler):
    """A fake node that takes its status from the path: wait504.bin gets 504."""

    asked = []

    def read_body(self):
        if "Content-Length" in self.headers:
            return self.rfile.read(int(self.headers["Content-Length"]))
        body = b""
        while size := int(self.rfile.readline(), 16):  # .NET sends JSON in chunks
            body += self.rfile.read(size + 2)[:-2]
        self.rfile.readline()
        return body

    def do_POST(self):
        request = json.loads(self.read_body())
        self.asked.append((self.path, request))
        status = int(request["path"][4:7])
        body = json.dumps(
            {"ok": False, "have": ["web1"], "lacking": ["web2"], "absent": []}
        ).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


@contextlib.contextmanager
def stand_in():
    """Runs a fake node, and yields its URL."""
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), StandIn) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


class Examples(e2e_case.ClusterTest):
    def test_each(self):
        for file in ("upload.php", "upload.py", "upload.js"):
            with self.subTest(file):
                self.answers_when_everybody_has_it(file)
                self.keeps_the_file_whatever_the_node_says(file)
                self.say(f"{file} does what its README says")

    def test_chunks_sent_to_the_servers_in_turn_give_the_whole_file(self):
        chunks, upload = [os.urandom(1 << 20) for _ in range(12)], "/?id=" + 32 * "a"
        with contextlib.ExitStack() as stack:
            servers = [
                stack.enter_context(
                    Example("chunks.php", node.folder, f"http://127.0.0.1:{node.http_port}")
                )
                for node in self.farm.nodes
            ]
            join = f"{upload}&chunks={len(chunks)}&name=video.mp4"
            for number, chunk in enumerate(chunks):
                if number == len(chunks) - 1:
                    self.assertEqual(409, servers[0].post(join), "a chunk is missing")
                    self.assertFalse((self.farm.nodes[0].folder / "video.mp4").exists())
                self.assertEqual(202, servers[number % 3].post(f"{upload}&chunk={number}", chunk))
            self.assertEqual(201, servers[0].post(join))
            self.assertEqual(400, servers[0].post("/?id=../x&chunk=0"))
        self.wait_equal()
        for node in self.farm.nodes:
            self.assertTrue(b"".join(chunks) == (node.folder / "video.mp4").read_bytes(), node.name)
            self.assertEqual(([], []), (os.listdir(node.folder / ".chunks"), node.conflicts()))

    def answers_when_everybody_has_it(self, file):
        first, *others = self.farm.nodes
        with Example(file, first.folder, f"http://127.0.0.1:{first.http_port}") as example:
            for number in range(3):
                name = f"{file}-{number}.bin"
                self.assertEqual(201, example.upload(name))
                for node in others:
                    self.assertEqual(
                        BYTES,
                        (node.folder / name).read_bytes(),
                        "there when the user has the answer",
                    )
            self.assertEqual(400, example.upload(".hidden"))

    def keeps_the_file_whatever_the_node_says(self, file):
        folder = self.farm.directory / f"alone-{file}"
        folder.mkdir()
        with stand_in() as url, Example(file, folder, url) as example:
            for said, wanted in ((200, 201), (504, 202), (503, 202), (409, 409), (404, 500)):
                self.assertEqual(wanted, example.upload(f"wait{said}.bin"), said)
                self.assertEqual(BYTES, (folder / f"wait{said}.bin").read_bytes())
        self.assertIn("web2", example.output, "the log names who lacks it")
        path, request = StandIn.asked[-1]
        self.assertEqual(
            ("/v1/wait", "wait404.bin", "all"), (path, request["path"], request["nodes"])
        )
        with Example(file, folder, f"http://127.0.0.1:{free_port()}") as example:
            self.assertEqual(202, example.upload("nobody.bin"))
        self.assertEqual(BYTES, (folder / "nobody.bin").read_bytes())


if __name__ == "__main__":
    e2e_case.main()
