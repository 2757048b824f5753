"""What stands behind the web servers in the tests of `syncline lb`: nodes and applications."""
import contextlib
import http.client
import http.server
import re
import shutil
import socket
import subprocess
import sys
import threading
import time
import urllib.parse

import e2e_case
from farm.cluster import die_with_parent
from farm.ports import free_port
from farm.web_server import program

BOTH_STEPS = ("--barrier", "--fetch-on-miss")
# The lines that an administrator adds to a site, by the word that stands for them in a test's site.
# FIRST and LAST are in the site's block, HOOK is in the application's location, and END and
# FALLBACK are outside.
BARRIER_LINES = {
    "nginx": {
        "FIRST": "include snippets/syncline-barrier-server.conf;",
        "HOOK": "include snippets/syncline-barrier.conf;",
    },
    "apache": {"FIRST": "Include conf-available/syncline.conf"},
    "caddy": {
        "FIRST": "import syncline-barrier.caddy",
        "END": "import syncline-barrier-server.caddy",
    },
}
FETCH_LINES = {
    "nginx": {"LAST": "include snippets/syncline.conf;"},
    "apache": {"FIRST": "Include conf-available/syncline.conf"},
    "caddy": {"LAST": "import syncline.caddy", "FALLBACK": "import syncline-fallback.caddy"},
}
SITE_FILES = {"nginx": "site.conf", "apache": "sites-available/site.conf", "caddy": "Caddyfile"}


def site_part(kind, text, steps=(), **words):
    """Returns a site as a part for WebServer, with the lines for these options of `syncline lb`.
    Each of `words` is replaced by its value first.
    """
    lines = dict.fromkeys(("FIRST", "HOOK", "LAST", "END", "FALLBACK"), "")
    for option, added in zip(BOTH_STEPS, (BARRIER_LINES, FETCH_LINES)):
        lines.update(added[kind] if option in steps else {})
    for word, value in (*words.items(), *lines.items()):
        text = re.sub(rf"\b{word}\b", lambda _: str(value), text)
    return {"file": SITE_FILES[kind], "text": text}


class SlowNode(http.server.ThreadingHTTPServer):
    """Stands before a real node and makes every miss certain: a file of the node's folder reaches
    `directory` only when the web server asks for it. `status_of(name)` may name a failure instead.
    """

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            failure = self.server.bring(self.path)
            connection = http.client.HTTPConnection("127.0.0.1", self.server.node.http_port)
            connection.request("GET", self.path, headers=dict(self.headers))
            answer = connection.getresponse()
            self.send_response(failure or answer.status)
            for header in answer.getheaders():
                self.send_header(*header)
            self.end_headers()
            self.wfile.write(answer.read())
            connection.close()

        do_HEAD = do_GET

        def log_message(self, *_):
            pass

    def __init__(self, node, directory, folder="uploads", source=None):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.node, self.directory, self.port = node, directory, self.server_port
        self.prefix, self.source = f"/v1/fetch/{folder}/", source or node.folder
        self.asked, self.status_of = [], lambda name: None
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def bring(self, target):
        path, _, query = target.partition("?")
        path = urllib.parse.unquote(path) + urllib.parse.parse_qs(query).get("path", [""])[0]
        if not path.startswith(self.prefix):
            return None
        name = path.removeprefix(self.prefix)
        self.asked.append(name)
        failure = self.status_of(name)
        if not failure and not {"", ".."} & set(name.split("/")) and (self.source / name).is_file():
            (self.directory / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(self.source / name, self.directory / name)
        return failure

    def stop(self):
        self.shutdown()
        self.server_close()


def told_by(headers):
    """Returns what a hook says about a request, in whichever of the two forms it has asked."""
    names = ("Method", "Length", "Type", "Forwarded-For", "Client", "Agent")
    if headers["Syncline-Request"]:
        return dict(zip(names, headers["Syncline-Request"].split("|")))
    return {name: headers.get("Syncline-" + name, "") for name in names}


class ScriptedNode(http.server.ThreadingHTTPServer):
    """Answers /v1/barrier with the statuses `short` and `long`. None: it is frozen.

    `asked` gets the method, the path and the headers of each request. The path of a long question
    ends with "?long".
    """

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_GET(self):
            node = self.server
            path, _, query = self.path.partition("?")
            is_long = "long" in urllib.parse.parse_qs(query)
            node.asked.append((self.command, path + is_long * "?long", self.headers))
            node.meanwhile()
            node.connections.add(self.connection)
            status = node.long if is_long else node.short
            if path.startswith("/v1/fetch/"):
                status = 204
            if status is None:
                node.stopped.wait()
                return
            time.sleep(node.long_seconds if is_long else 0)
            reason = b"secret reason\n" if status >= 400 else b""
            if self.headers["Syncline-Request"]:
                status, reason = {202: 425, 409: 403}.get(status, status), b""
            self.send_response(status)
            if self.headers["Syncline-Resume"]:
                self.send_header("X-Accel-Redirect", self.headers["Syncline-Resume"])
            self.send_header("Content-Length", str(len(reason)))
            self.end_headers()
            self.wfile.write(reason)

        def log_message(self, *_):
            pass

    def __init__(self):
        super().__init__(("127.0.0.1", free_port()), self.Handler)
        self.short, self.long, self.long_seconds = 204, 204, 0
        self.meanwhile = lambda: None
        self.asked, self.connections, self.stopped = [], set(), threading.Event()
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def handle_error(self, *_):
        """A hook may close its connection after the status line."""

    def stop(self):
        self.shutdown()
        self.server_close()
        for connection in self.connections:
            with contextlib.suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)
        self.stopped.set()


class Php:
    """PHP behind FastCGI, on the loopback port `port`."""

    def __init__(self, settings=(), **env):
        self.port = free_port()
        self.process = subprocess.Popen(
            [
                program("php-cgi"),
                "-n",
                "-b",
                f"127.0.0.1:{self.port}",
                *(f"-d{each}" for each in settings),
            ],
            env={"PHP_FCGI_MAX_REQUESTS": "0", **env},
            preexec_fn=die_with_parent,
        )

    def stop(self):
        self.process.kill()
        self.process.wait()


class Application:
    """scripts/lib/demo_app.py of one server."""

    def __init__(self, node, waits=False):
        self.node, self.port = node, free_port()
        waiting = ["--wait-at", f"http://127.0.0.1:{node.http_port}"] if waits else []
        self.process = subprocess.Popen(
            [
                sys.executable,
                "-B",
                e2e_case.ROOT / "scripts/lib/demo_app.py",
                "--name",
                node.name,
                "--folder",
                node.folder,
                "--port",
                str(self.port),
                *waiting,
            ],
            start_new_session=True,
            preexec_fn=die_with_parent,
        )

    def stop(self):
        self.process.kill()
        self.process.wait()
