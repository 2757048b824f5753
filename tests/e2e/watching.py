"""What the tests of status, events and the web page share."""
import http.client
import json
import os
import re
import time

import e2e_case


def configure(node, **values):
    """Replaces the values of these keys in config.toml."""
    file = node.home / "config.toml"
    text = file.read_text()
    for key, value in values.items():
        text, count = re.subn(rf"(?m)^{key} = .*$", lambda _: f"{key} = {json.dumps(value)}", text)
        assert count == 1, key
    file.write_text(text)


def request(node, path, token=None, body=None, **headers):
    """Returns the status and the body."""
    connection = http.client.HTTPConnection("127.0.0.1", node.http_port, timeout=60)
    try:
        if token:
            headers["Authorization"] = f"Bearer {token}"
        connection.request("POST" if body else "GET", path, body and json.dumps(body), headers)
        response = connection.getresponse()
        return response.status, response.read().decode()
    finally:
        connection.close()


def http_token(node):
    return (node.home / "http-token").read_text().strip()


class WatchingTest(e2e_case.ClusterTest):
    nodes = 2

    def until(self, condition, what):
        return e2e_case.wait_until(condition, what, self.deadline(30), interval=0.1)

    def until_match(self, pattern, text):
        """Waits until text() matches, and returns the match."""
        return self.until(lambda: re.search(pattern, text()), lambda: f"{pattern} in:\n{text()}")

    def restart(self, node, **settings):
        node.stop()
        configure(node, **settings)
        node.start()
        self.farm.wait_linked(self.deadline(30))

    def restart_days_ahead(self, days, nodes):
        """Restarts these nodes with wall clocks that are so far ahead of the real time."""
        for node in nodes:
            if node.running():
                node.stop()
        for node in nodes:
            node.variables = {
                "LD_PRELOAD": str(self.farm.binaries / "shifted-clock.so"),
                "SHIFTED_CLOCKS": str(self.farm.directory),
                "ASAN_OPTIONS": "verify_asan_link_order=0",
            }
            shift = f'truncate -s {days * 86400} "$SHIFTED_CLOCKS/$$" && exec "$@"'
            with open(node.log, "ab") as log:
                node.process = node.host.popen(
                    [
                        "sh",
                        "-c",
                        shift,
                        "sh",
                        self.farm.binaries / "syncline",
                        "run",
                        "--home",
                        node.home,
                    ],
                    stdout=log,
                    stderr=log,
                    env=os.environ | node.variables,
                )

    def upload(self, node, path, content=b"x", nodes="all"):
        draft = self.farm.directory / "draft"
        draft.write_bytes(content)
        (node.folder / path).parent.mkdir(parents=True, exist_ok=True)
        draft.rename(node.folder / path)
        node.command("wait", f"./{path}", "--nodes", nodes, "--timeout", "50s")

    def make_conflicts(self, versions, others=0):
        """`versions` is {path: (loser, winner)}. web2 writes the losers, and web1 the winners.
        `others` is the number of conflicts that are open already.
        """
        first, second = self.farm.nodes[:2]
        second.stop()
        for path, (loser, _) in versions.items():
            (second.folder / path).write_bytes(loser)
        written = time.time()  # within one millisecond, chance would pick the winner
        self.until(lambda: time.time() > written + 0.02, "the clock has moved on")
        for path, (_, winner) in versions.items():
            self.upload(first, path, winner, nodes=1)
        second.start()

        def kept():
            shown = [first.ask("show", id=c["id"]) for c in first.conflicts()]
            return sum(bool(conflict["loser_file"]) for conflict in shown) == len(versions) + others

        self.until(kept, "web1 has the losers")
        self.farm.wait_linked(self.deadline(30))
