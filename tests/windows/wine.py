"""A Windows machine under Wine, with its node and its application."""
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))

import e2e_case  # noqa: E402  (the path is set above)
from farm import cluster, ports  # noqa: E402
from farm.host import LOOPBACK  # noqa: E402

BUILD = pathlib.Path(os.environ.get("SYNCLINE_WINDOWS_BUILD", e2e_case.ROOT / "build/windows"))
BINARIES = BUILD.resolve() / "bin"
PATIENCE = 60 * e2e_case.SLOWER  # seconds, for anything
# Debian's wrapper scripts print advice about 32-bit Wine.
_LOADER, _SERVER = "/usr/lib/wine/wine64", "/usr/lib/wine/wineserver64"
_ACCESS_DENIED, _SHARING_VIOLATION = 5, 32


def windows_word(value):
    return "Z:" + str(value).replace("/", "\\") if isinstance(value, os.PathLike) else str(value)


def command(*words):
    return [_LOADER, *map(windows_word, words)]


def wait_until(condition, what):
    return cluster.wait_until(condition, what, PATIENCE)


class Machine:
    """A new Wine prefix with its own server. Use as a context manager: nothing is left behind."""

    def __init__(self):
        self.prefix = pathlib.Path(tempfile.mkdtemp(prefix="syncline-wine-"))
        self.drive_c = self.prefix / "drive_c"
        self.log = self.prefix / "system.log"  # Wine writes the event log here
        self.environment = {
            "PATH": os.defpath,
            "HOME": str(self.prefix),
            "TMPDIR": str(self.prefix),
            "LC_ALL": "C.UTF-8",
            "WINEPREFIX": str(self.prefix),
            "WINEDEBUG": "-all,+eventlog",
            "WINEDLLOVERRIDES": "mscoree,mshtml,winemenubuilder.exe,winedbg.exe=",
        }

    def __enter__(self):
        try:
            self.boot()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.power_off()
        shutil.rmtree(self.prefix, ignore_errors=True)

    def boot(self):
        # The system's processes inherit the output of the first program, so that must be no pipe.
        # The server ends by itself after five idle minutes, should this process be killed.
        with open(self.log, "ab") as log:
            for words in ([_SERVER, "-p300"], [_LOADER, "cmd", "/c", "exit"]):
                subprocess.run(
                    words,
                    env=self.environment,
                    stdin=subprocess.DEVNULL,
                    stdout=log,
                    stderr=log,
                    timeout=5 * PATIENCE,
                    check=True,
                )

    def power_off(self):
        """Ends the server of this prefix, and every process that it serves."""
        for option in ("-k", "-w"):
            subprocess.run([_SERVER, option], env=self.environment, timeout=PATIENCE)

    def run(self, *words, **options):
        options.setdefault("input", "")
        return LOOPBACK.run(
            command(*words), 3 * PATIENCE, env=self.environment, encoding="utf-8", **options
        )

    def popen(self, *words, **options):
        return LOOPBACK.popen(command(*words), env=self.environment, **options)


class Node(cluster.Node):
    """A Windows node of a farm. Its folder and home are on the drive Z:, which is Linux's root."""

    def __init__(self, farm, machine):
        super().__init__(farm, len(farm.nodes) + 1)
        self.machine = machine
        farm.nodes.append(self)

    def cli(self, *words, **options):
        words = cluster.with_long_wait(words)
        return self.machine.run(BINARIES / "syncline.exe", *words, "--home", self.home, **options)

    def start(self):
        with open(self.log, "ab") as log:
            self.process = self.machine.popen(
                BINARIES / "synclined.exe", "run", "--home", self.home, stdout=log, stderr=log
            )

    def kill9(self):
        """The node gets new ports for its next start.

        Wine 8's server holds the sockets, and never closes one whose process was killed in the
        middle of a poll. A reboot would close it, but the node would take that for a power loss.
        """
        super().kill9()
        self.port = self.front_port = self._replace_port(self.port)
        self.http_port = self._replace_port(self.http_port)

    def _replace_port(self, old):
        """Puts a free port into the node's settings, and returns it."""
        new = ports.free_port()
        config = self.home / "config.toml"
        text = config.read_bytes()
        assert b':%d"' % old in text, f"{config} does not name the port {old}"
        config.write_bytes(text.replace(b':%d"' % old, b':%d"' % new))
        return new


class Application:
    """application.cpp, working in `folder`. Use as a context manager."""

    def __init__(self, machine, folder):
        self.process = machine.popen(
            BINARIES / "application.exe",
            cwd=folder,
            encoding="utf-8",
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
        )

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.communicate(timeout=PATIENCE)

    def __call__(self, *words):
        """Wine has no oplocks, so a call in the instant of a node's read fails. It is repeated."""

        def succeeds():
            print(*words, sep="\t", file=self.process.stdin, flush=True)
            error = int(self.process.stdout.readline())
            assert error in (0, _ACCESS_DENIED, _SHARING_VIOLATION), f"{words[:2]}: error {error}"
            return error == 0

        wait_until(succeeds, f"the application can {words[:2]}")
