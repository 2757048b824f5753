"""Syncline nodes as processes: made, joined, started, killed, cut off and looked at."""
import contextlib
import json
import os
import pathlib
import re
import shutil
import socket
import subprocess
import tempfile
import time
import urllib.error
import urllib.request

from . import ports, tree
from .host import LOOPBACK, die_with_parent  # noqa: F401  (re-exported)
from .relay import Relay

_SANITIZER_REPORT = re.compile(
    r"((WARNING|ERROR): \w+Sanitizer|\S+: runtime error: ).{,30000}", re.DOTALL
)

# The default timeout of `syncline wait` is five seconds, which a busy machine can miss.
WAIT_SECONDS = round(60 * float(os.environ.get("SYNCLINE_E2E_SLOWER", "1")))


def with_long_wait(arguments):
    """Gives `wait` a long timeout. A test that is about the timeout names its own."""
    if arguments[:1] != ("wait",) or any(str(word).startswith("--timeout") for word in arguments):
        return arguments
    return (*arguments, f"--timeout={WAIT_SECONDS}s")


def give_to_site(path):
    """A real folder is the site's. Only root can give it away, and not in every user namespace."""
    with contextlib.suppress(OSError, LookupError):
        shutil.chown(path, "www-data", "www-data")


class Timeout(AssertionError):
    """A condition did not come true in time."""


def wait_until(condition, what, timeout, interval=0.02):
    """Returns the first true value of condition(); raises Timeout naming `what`, with the last text
    it returned.
    """
    deadline = time.monotonic() + timeout
    while True:
        started = time.monotonic()
        value = condition()
        if value:
            return value
        now = time.monotonic()
        if now > deadline:
            raise Timeout(f"not within {timeout:.0f} s: {what() if callable(what) else what}")
        # Expensive polling must not starve the nodes.
        time.sleep(max(interval, 2 * (now - started)))


class CommandFailed(AssertionError):
    """A command that was to succeed did not."""


class Node:
    """One server of the farm. `number` counts from 1."""

    def __init__(self, cluster, number):
        self.cluster = cluster
        self.number = number
        self.name = f"web{number}"
        self.host = cluster.hosts[number - 1] if number <= len(cluster.hosts) else LOOPBACK
        self.home = cluster.directory / self.name / "home"
        self.folder = cluster.directory / self.name / "uploads"
        self.log = cluster.directory / self.name / "node.log"
        self.port = ports.free_port()
        self.front_port = ports.free_port() if cluster.relay else self.port
        self.http_port = ports.free_port()
        self.process = None
        self.binaries = None  # a directory, if this node runs other programs than the cluster
        self.variables = {}  # for `syncline run`
        self.folder.mkdir(parents=True)
        if cluster.sites_folders:
            give_to_site(self.folder)

    def store(self):
        """The directory of the first folder's working files and history, as the log names it."""
        named = rf"{re.escape(str(self.folder.resolve()))}: the history directory is (/.*)"
        paths = re.findall(named, self.log.read_text(errors="replace"))
        return pathlib.Path(paths[-1]) if paths else self.folder / ".syncline"

    # Commands.

    def cli(self, *arguments, **options):
        """Runs `syncline ARGUMENTS --home ...`. Returns the process, even if it failed."""
        if arguments[:1] == ("wait",):
            options.setdefault("timeout", WAIT_SECONDS + 30)
        arguments = with_long_wait(arguments)
        return self.cluster.syncline(
            *arguments, "--home", self.home, host=self.host, binaries=self.binaries, **options
        )

    def command(self, *arguments, **options):
        """The standard output of a command that must succeed."""
        done = self.cli(*arguments, **options)
        if done.returncode != 0:
            raise CommandFailed(
                f"{self.name}: syncline {' '.join(map(str, arguments))}: "
                f"exit status {done.returncode}: "
                f"{done.stderr.strip()}"
            )
        return done.stdout

    def json(self, *arguments):
        return json.loads(self.command(*arguments, "--json"))

    def ask(self, request, **fields):
        """Returns the node's reply to a request of protocol/CONTROL.md, which must succeed.

        This costs a small fraction of a command, so it suits what a test repeats very often.
        Raises OSError if the node does not answer.
        """
        with socket.socket(socket.AF_UNIX) as control:
            control.settimeout(30)  # as long as a command waits
            control.connect(str(self.home / "control.sock"))
            control.sendall(json.dumps({"request": request, **fields}).encode() + b"\n")
            with control.makefile("rb") as lines:
                line = lines.readline()
        if not line.endswith(b"\n"):
            raise ConnectionResetError(f"{self.name} has hung up")
        reply = json.loads(line)
        if not reply.pop("ok"):
            raise CommandFailed(f"{self.name}: the request {request} {fields}: {reply['error']}")
        return reply

    def status(self):
        """Returns what `syncline status --json` prints."""
        try:
            return self.ask("status")
        except TimeoutError as error:
            raise CommandFailed(f"{self.name} does not tell its status") from error
        except OSError:  # the command says why, and also reaches the named pipe of a Windows node
            return self.json("status")

    def conflicts(self):
        return self.json("conflicts")

    def found(self):
        self.command("init", self.folder, *self._addresses())
        self._use_real_port()

    def join(self, token):
        """Confirms the join if it asks for that."""
        words = ("cluster", "join", "-", self.folder, *self._addresses())
        try:
            self.command(*words, input=token + "\n")
        except CommandFailed as refusal:
            if "add --yes" not in str(refusal):
                raise
            self.command(*words, "--yes", input=token + "\n")
        self._use_real_port()

    def invite(self, *arguments):
        return self.json("cluster", "invite", *arguments)["token"]

    def use_key(self, key_file, discover):
        """Makes start() run with a key, at the real port. `discover` is a list of HOST:PORT."""
        self.variables |= {
            "SYNCLINE_KEY_FILE": str(key_file),
            "SYNCLINE_DISCOVER": ",".join(discover),
            "SYNCLINE_FOLDER": str(self.folder),
            "SYNCLINE_NAME": self.name,
            "SYNCLINE_LISTEN": f"{self.host.address}:{self.port}",
            "SYNCLINE_HTTP": f"127.0.0.1:{self.http_port}",
        }

    def _addresses(self):
        # The relay's port: what the other members are told. The relay takes it over once the
        # command has run.
        return (
            "--name",
            self.name,
            "--listen",
            f"{self.host.address}:{self.front_port}",
            "--http",
            f"127.0.0.1:{self.http_port}",
        )

    def _use_real_port(self):
        if self.front_port == self.port:
            return
        config = self.home / "config.toml"
        text = re.sub(r"(?m)^\s*#?\s*advertise\s*=.*\n", "", config.read_text())
        lines = f'listen = "127.0.0.1:{self.port}"\nadvertise = ["127.0.0.1:{self.front_port}"]\n'
        text, count = re.subn(r"(?m)^listen\s*=.*\n", lines, text)
        if count != 1:
            raise AssertionError(f"{config} has no line `listen = ...`")
        config.write_text(text)
        self.cluster.relay.add(self.number, self.front_port, self.port)

    # The process.

    def start(self, prefix=()):
        binaries = self.binaries or self.cluster.binaries
        with open(self.log, "ab") as log:
            self.process = self.host.popen(
                [*prefix, binaries / "syncline", "run", "--home", self.home],
                stdout=log,
                stderr=log,
                env=os.environ | self.variables,
            )

    def running(self):
        return self.process is not None and self.process.poll() is None

    def kill9(self):
        self.process.kill()
        self.process.wait()

    def stop(self, timeout=40):
        """SIGTERM, as systemd stops it. Returns the exit status."""
        self.process.terminate()
        return self.process.wait(timeout)

    def http(self, path, body=None, timeout=10, token=None):
        """(status code, body as text); (0, reason) where nobody answers.

        Unless `token` says otherwise, sends the token as an administrator's script does, to get the
        details of the node's state, and leaves it out of an application's requests.
        """
        if token is None:
            token = path in ("/v1/status", "/readyz", "/healthz")
        data = json.dumps(body).encode() if body is not None else None
        request = urllib.request.Request(
            f"http://127.0.0.1:{self.http_port}{path}",
            data=data,
            headers={"Content-Type": "application/json"} if data else {},
        )
        if token:
            request.add_header("Authorization", f"Bearer {self._http_token()}")
        try:
            with self.host.inside(), urllib.request.urlopen(request, timeout=timeout) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()
        except OSError as error:
            return 0, str(error)

    def _http_token(self):
        """Empty before the node's first start. The node may have a mount namespace of its own."""
        for root in (f"/proc/{self.process.pid}/root" if self.running() else "", ""):
            with contextlib.suppress(OSError):
                return pathlib.Path(f"{root}{self.home}/http-token").read_text().strip()
        return ""

    def ready(self):
        if not self.running():
            raise AssertionError(f"{self.name} ended with exit status {self.process.returncode}")
        # Without the query, the node would take the test for a balancer, and its stop would wait.
        return self.http("/readyz?peek")[0] == 200

    def wait_answering(self, timeout=60):
        """After start(), for a node that need not become ready."""
        wait_until(lambda: self.cli("status", "--json").stdout, f"{self.name} answers", timeout)

    def wait_ready(self, timeout=30):
        wait_until(
            self.ready,
            lambda: f"{self.name} is ready; /readyz says {self.http('/readyz')}",
            timeout,
        )

    def wire_bytes(self):
        """(sent, received) over all links since this process started."""
        totals = self.status()["totals"]
        return totals["sent_bytes"], totals["received_bytes"]


class Cluster:
    """Nodes with one folder each, in a private directory. Use as a context manager to clean up.

    `hosts` places the first nodes; the rest run on loopback. Only loopback links can be cut.
    """

    def __init__(
        self, binaries, links_can_be_cut=False, prefix="syncline-e2e-", parent=None, hosts=()
    ):
        self.binaries = pathlib.Path(binaries)
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix=prefix, dir=parent))
        self.directory.chmod(0o755)
        self.relay = Relay() if links_can_be_cut else None
        self.nodes = []
        self.hosts = hosts
        self.sites_folders = True  # for new nodes; see give_to_site()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self, keep_files=False):
        """Raises if a sanitizer has reported in a node's log: no exit status may have shown it."""
        for node in self.nodes:
            if node.running():
                node.kill9()
        if self.relay:
            self.relay.close()
            self.relay = None
        logs = "".join(
            node.log.read_text(errors="replace") for node in self.nodes if node.log.exists()
        )
        if not keep_files:
            shutil.rmtree(self.directory, ignore_errors=True)
        if report := _SANITIZER_REPORT.search(logs):
            raise AssertionError(report[0])

    def syncline(self, *arguments, timeout=60, host=LOOPBACK, binaries=None, **options):
        options.setdefault("input", "")
        program = (binaries or self.binaries) / "syncline"
        return host.run([program, *map(_argument, arguments)], timeout, **options)

    def new_node(self):
        node = Node(self, len(self.nodes) + 1)
        self.nodes.append(node)
        return node

    def form(self, count):
        """The first node founds, the others join; all are running and ready in the end."""
        founder = self.new_node()
        founder.found()
        founder.start()
        founder.wait_ready()
        for _ in range(count - 1):
            node = self.new_node()
            node.join(founder.invite())
            node.start()
        self.wait_linked()
        return self.nodes

    def wait_linked(self, timeout=30):
        """Every running node is ready and linked to every other running node."""
        names = {node.name for node in self.nodes if node.running()}

        def linked(node):
            return node.ready() and names - {node.name} <= {
                p["name"] for p in node.status()["peers"] if p["linked"]
            }

        for node in self.nodes:
            if node.running():
                wait_until(
                    lambda: linked(node),
                    lambda: f"{node.name} is linked; it says {node.status()['peers']}",
                    timeout,
                )

    def isolate(self, node):
        for other in self.nodes:
            if other is not node:
                self.relay.cut(node.number, other.number)

    def reunite(self, node):
        for other in self.nodes:
            if other is not node:
                self.relay.heal(node.number, other.number)

    def wait_equal(self, timeout=60, also=lambda: True):
        """Waits until rsync and diff find all folders equal, and `also` holds."""
        found = []

        def equal():
            found[:] = ["the trees differ in names, sizes, modes or times"]
            first, *others = [tree.snapshot(node.folder) for node in self.nodes]
            if any(other != first for other in others):
                found.extend(_some_differences(first, others))
                return False
            found[:] = [
                line
                for node in self.nodes[1:]
                for line in tree.differences(self.nodes[0].folder, node.folder)
            ]
            return not found and also()

        wait_until(
            equal, lambda: "the folders are equal: " + "; ".join(found[:10]), timeout, interval=0.1
        )

    def report(self, lines=40):
        """The ends of the logs and every node's status, for a failed test's output."""
        parts = []
        for node in self.nodes:
            if node.log.exists():
                parts.append(f"--- {node.log}")
                parts += node.log.read_text(errors="replace").splitlines()[-lines:]
            if node.running():
                try:
                    parts.append(f"--- status of {node.name}\n{json.dumps(node.status())[:4000]}")
                except (AssertionError, OSError, subprocess.TimeoutExpired, ValueError) as error:
                    parts.append(f"--- no status of {node.name}: {error}")
        return "\n".join(parts)


def _argument(value):
    return value if isinstance(value, (str, bytes, os.PathLike)) else str(value)


def _some_differences(first, others):
    for number, other in enumerate(others, 2):
        for path in sorted(first.keys() | other.keys()):
            if first.get(path) != other.get(path):
                yield f"{path!r}: 1 has {first.get(path)}, {number} has {other.get(path)}"
