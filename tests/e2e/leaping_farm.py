"""A healthy farm with uploads and sessions, whose clocks can leap by hours or months.

Nothing in these tests is restored, cloned or damaged, so no safeguard (INVARIANTS.md) may act.
"""
import json
import os
import re
import signal
import struct
import subprocess
import tempfile
import time
import unittest.mock

import e2e_case
import needs
from farm import cluster, tree

MINUTE, HOUR, DAY = 60, 3600, 86400
_CALENDAR_BYTES = 4 << 20
_LEAP = struct.Struct("qq")
# The keys of a connection outlast a leap of this many seconds.
_SHORT_LEAP = 100
# Every safeguard logs a warning when it acts, except the repair of an unproven fork.
_ACTION = re.compile(
    r"^\S+ (?:(?:warning|error|critical) (?!no connection to ).*|.*revert to a snapshot.*)$", re.M
)


class Calendar:
    """Sets the clocks of all programs that start from now on; see leaping_clock.c."""

    def __init__(self, test):
        needs.program("cc")
        directory = test.enterContext(tempfile.TemporaryDirectory())
        os.chmod(directory, 0o755)
        library = f"{directory}/leaping-clock.so"
        subprocess.run(
            [
                "cc",
                "-O1",
                "-Wall",
                "-shared",
                "-fPIC",
                "-o",
                library,
                e2e_case.ROOT / "tests/e2e/leaping_clock.c",
            ],
            check=True,
        )
        self._file = test.enterContext(open(f"{directory}/calendar", "wb", buffering=0))
        self._file.truncate(_CALENDAR_BYTES)
        self._leaps = self._ahead = 0
        self.leap(30 * DAY, [])
        test.enterContext(
            unittest.mock.patch.dict(
                os.environ,
                LD_PRELOAD=library,
                LEAPING_CLOCK=self._file.name,
                ASAN_OPTIONS="verify_asan_link_order=0",
            )
        )

    def leap(self, seconds, processes):
        """Stops the processes meanwhile, so that file times they have read keep their meaning."""
        for process in processes:
            process.send_signal(signal.SIGSTOP)
        for process in processes:
            os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        self._ahead += seconds
        os.pwrite(
            self._file.fileno(),
            _LEAP.pack(time.time_ns(), self._ahead),
            8 + self._leaps * _LEAP.size,
        )
        self._leaps += 1
        os.pwrite(self._file.fileno(), struct.pack("q", self._leaps), 0)
        time.sleep(0.012)  # the kernel dates files by a clock that is up to 10 ms late
        for process in processes:
            process.send_signal(signal.SIGCONT)


class LeapingFarmTest(e2e_case.ClusterTest):
    """A path such as "uploads/a.jpg" begins with its folder. `expected` has the digest of each."""

    nodes = 0
    many_files = True

    def setUp(self):
        self.calendar = Calendar(self)
        super().setUp()
        self.expected, self._changed, self._log_offsets = {}, set(), {}
        first, *_ = self.farm.form(3)
        for node in self.farm.nodes:
            self.add_sessions(node)
        for setting in (("days", "0", "--yes"), ("mass_change", "off"), ("disposable", "true")):
            first.command("config", "set", *setting, "--folder", "sessions")
        self.until(
            lambda: all(
                folder["disposable"] == (folder["name"] == "sessions")
                for node in self.running()
                for folder in self.status(node)["folders"]
            ),
            "all servers have the settings",
        )

    def add_sessions(self, node):
        sessions = node.folder.with_name("sessions")
        sessions.mkdir()
        cluster.give_to_site(sessions)
        node.command("folder", "add", sessions)

    def until(self, condition, what):
        return e2e_case.wait_until(condition, what, self.deadline(90))

    def running(self):
        return [node for node in self.farm.nodes if node.running()]

    def status(self, node):
        """Asks by HTTP, because a command would take most of the time of a day."""
        code, text = self.until(
            lambda: (answer := node.http("/v1/status"))[0] and answer, f"{node.name} answers"
        )
        self.assertEqual(200, code, text)
        return json.loads(text)

    # The site.

    def write(self, node, path, size=300):
        data = self.random.randbytes(size)
        file = node.folder.parent / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(data)
        self.expected[path] = tree.digest(data)
        self._changed.add(path)

    def delete(self, node, path):
        (node.folder.parent / path).unlink()
        del self.expected[path]
        self._changed.add(path)

    def wait_replicated(self):
        """Waits until the running servers show what the site has done, and have confirmed it."""

        def digest(file):
            try:
                return tree.digest(file.read_bytes())
            except FileNotFoundError:
                return None

        for path in self._changed:
            for node in self.running():
                self.until(
                    lambda: digest(node.folder.parent / path) == self.expected.get(path),
                    f"{node.name} has the right {path}",
                )
        self._changed.clear()
        self.wait_calm()

    # Time.

    def wait_calm(self):
        def is_calm(node):
            status = self.status(node)
            linked = [peer for peer in status["peers"] if peer["linked"]]
            return (
                len(linked) == len(self.running()) - 1
                and all(peer["behind"] == 0 for peer in linked)
                and all(
                    folder["state"] == "ok" and folder["pending"] == 0
                    for folder in status["folders"]
                )
            )

        self.until(
            lambda: all(map(is_calm, self.running())),
            "the servers are connected and have caught up",
        )

    def leap(self, seconds):
        self.calendar.leap(seconds, [node.process for node in self.running()])
        self.wait_calm()

    def pass_time(self, seconds):
        """A long leap breaks the connections. So the last minutes pass in short ones, because the
        nodes erase old records only every ten minutes, and only while they are connected.
        """
        short_leaps = 8
        self.wait_replicated()
        self.leap(_SHORT_LEAP)
        self.leap(seconds - (short_leaps + 1) * _SHORT_LEAP)
        for _ in range(short_leaps):
            self.leap(_SHORT_LEAP)

    def start(self, node):
        node.start()
        self.wait_calm()
        node.wait_ready(self.deadline(90))

    def has_forgotten(self, node, path):
        """True if the node has erased the tombstone of a deleted file."""
        answer = json.loads(node.cli("explain", node.folder.parent / path, "--json").stdout)
        return [
            server["reason"] for server in answer["servers"] if server["server"] == node.name
        ] == ["unknown"]

    # The verdict.

    def assert_safeguards_kept_still(self):
        for node in self.farm.nodes:
            with open(node.log, errors="replace") as log:
                log.seek(self._log_offsets.get(node, 0))
                self.assertEqual([], _ACTION.findall(log.read()), f"in the log of {node.name}")
                self._log_offsets[node] = log.tell()
        for node in self.running():
            status = self.status(node)
            self.assertEqual([], status["problems"], node.name)
            self.assertEqual(
                [], [alarm for folder in status["folders"] for alarm in folder["alarms"]], node.name
            )
            self.assertEqual(0, status["totals"]["conflicts"], node.name)

    def assert_files_are_right(self):
        for node in self.running():
            found = {
                f"{folder}/{path}": digest
                for folder in ("uploads", "sessions")
                for path, digest in tree.contents(node.folder.with_name(folder)).items()
            }
            self.assertEqual(
                [], sorted({path for path, _ in found.items() ^ self.expected.items()}), node.name
            )

    def assert_healthy_after_return(self):
        """A node checks a difference between two logs a second time before it acts, which short
        leaps bring forward.
        """
        for _ in range(3):
            self.leap(3)
        self.assert_safeguards_kept_still()
        self.assert_files_are_right()
