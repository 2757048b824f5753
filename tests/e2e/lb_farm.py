"""What stands behind the web servers in the tests of `syncline lb`: a slow node, an application."""
import http.client
import http.server
import shutil
import subprocess
import sys
import threading
import urllib.parse

import e2e_case
from farm.cluster import die_with_parent
from farm.ports import free_port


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


class Application:
    """scripts/lib/demo_app.py of one server."""

    def __init__(self, node, waits=False):
        self.node, self.port = node, free_port()
        waiting = ["--wait-at", f"http://127.0.0.1:{node.http_port}"] if waits else []
        self.process = subprocess.Popen(
            [sys.executable, "-B", e2e_case.ROOT / "scripts/lib/demo_app.py", "--name", node.name, "--folder", node.folder,
             "--port", str(self.port), *waiting], start_new_session=True, preexec_fn=die_with_parent)

    def stop(self):
        self.process.kill()
        self.process.wait()
