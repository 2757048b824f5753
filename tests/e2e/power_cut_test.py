"""Cuts the power of real file systems under load. No confirmed upload may be lost, and no ready
server may show a torn file.

Each of three servers has a loop device. A cut shuts its file system down without a flush, and the
node starts again under a new boot id. KNOWN.md has the cases that are only counted. A server waits
only 3 s for bytes that a scanning server may have, so this test runs alone.

  power_cut_test.py             four cuts
  power_cut_test.py --cuts 60   every kind of cut in turn, on ext4 and XFS
"""
import argparse
import collections
import contextlib
import fcntl
import hashlib
import http.client
import json
import os
import pathlib
import random
import re
import signal
import struct
import subprocess
import sys
import tempfile
import threading
import time
import unittest
import uuid

import e2e_case
import needs

FS_IOC_SHUTDOWN, WITHOUT_FLUSH = 0x8004587D, struct.pack("I", 2)
INSIDE = "SYNCLINE_POWER_CUT_INSIDE"

# A disk that is `moved` starts on a machine that has been up for long. Uploads outlive the cut of
# all three servers only if they were confirmed as durable.
Cut = collections.namedtuple("Cut", "servers moved")
CUTS = [Cut(1, True), Cut(2, False), Cut(3, True), Cut(1, False), Cut(2, True)]


def run(*command):
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


def digest(data):
    return hashlib.sha1(data).hexdigest()


def wait_until(condition, what):
    deadline = time.monotonic() + 60 * e2e_case.SLOWER
    while not condition():
        if time.monotonic() > deadline:
            raise AssertionError(f"timed out: {what}")
        time.sleep(0.02)


class Server:
    def __init__(self, directory, number, file_system):
        self.name, self.port, self.process = f"web{number}", 7000 + 10 * number, None
        self.image, self.log = directory / f"{self.name}.img", directory / f"{self.name}.log"
        self.disk = directory / self.name
        self.home, self.folder = self.disk / "home", self.disk / "uploads"
        run("truncate", "--size=2G", self.image)
        run(f"mkfs.{file_system}", "-q", self.image)
        self.disk.mkdir()
        self.mount()
        self.folder.mkdir()

    def mount(self):
        run("mount", "-o", "loop", self.image, self.disk)
        self.is_mounted = True

    def syncline(self, *words):
        return run(e2e_case.BINARIES / "syncline", *words, "--home", self.home)

    def set_up(self, *words):
        self.syncline(
            *words,
            self.folder,
            "--name",
            self.name,
            "--listen",
            f"127.0.0.1:{self.port}",
            "--http",
            f"127.0.0.1:{self.port + 1}",
        )

    def start(self, moved=True):
        uptime = int(time.clock_gettime(time.CLOCK_BOOTTIME))
        prefix = [] if moved else ["unshare", "--time", "--fork", f"--boottime=-{uptime}"]
        with self.log.open("w") as log:
            self.process = subprocess.Popen(
                [*prefix, e2e_case.BINARIES / "syncline", "run", "--home", self.home],
                stdout=log,
                stderr=log,
                start_new_session=True,
            )

    def signal(self, number):
        if self.process and self.process.poll() is None:
            os.killpg(self.process.pid, number)

    def commit_journal(self):
        """As any program's fsync does: the latest names reach the disk, but not their bytes."""
        with open(self.disk / "database", "ab", buffering=0) as file:
            file.write(b"x")
            os.fsync(file.fileno())

    def shut_disk_down(self):
        descriptor = os.open(self.disk, os.O_RDONLY)
        fcntl.ioctl(descriptor, FS_IOC_SHUTDOWN, WITHOUT_FLUSH)
        os.close(descriptor)

    def unmount(self):
        self.signal(signal.SIGKILL)
        if self.process:
            self.process.wait()
        if self.is_mounted:
            command = ["umount", self.disk]
            wait_until(
                lambda: not subprocess.run(command, capture_output=True).returncode,
                f"the disk of {self.name} is unmounted",
            )
        self.is_mounted = False

    def answers_ok(self, method, url, body=None):
        try:
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port + 1, 8)) as c:
                c.request(
                    method, url, body and json.dumps(body), {"Content-Type": "application/json"}
                )
                return c.getresponse().status == 200
        except (OSError, http.client.HTTPException):
            return False

    def is_ready(self):
        return self.answers_ok("GET", "/readyz")

    def files(self):
        found = {}
        for directory, below, names in os.walk(self.folder):
            below[:] = [name for name in below if name != ".syncline"]
            for path in (pathlib.Path(directory, name) for name in names):
                with contextlib.suppress(FileNotFoundError):
                    found[str(path.relative_to(self.folder))] = digest(path.read_bytes())
        return found


class Visitor:
    """Uploads, overwrites and removes files of its own, each time on another server."""

    def __init__(self, name, servers, seed):
        self.name, self.servers, self.random = name, servers, random.Random(seed)
        self.allowed = {}  # by path: its confirmed digest and all later ones; None: no file
        self.last_server = {}  # by path
        self.whole, self.confirmed_paths, self.confirmed = set(), set(), 0

    def act(self, durable, only_new):
        settled = [path for path, all in self.allowed.items() if len(all) == 1 and None not in all]
        choice = 1 if only_new or not settled else self.random.random()
        new = f"{self.name}/{self.random.randrange(8)}/{self.random.getrandbits(48):x}.jpg"
        path = self.random.choice(settled) if choice < 0.4 else new
        server = self.random.choice(self.servers)
        target, temporary = server.folder / path, server.disk / self.name
        if choice < 0.1:
            self.allowed[path].add(None)
            return target.unlink()
        data = self.random.randbytes(self.random.choice((3_000, 60_000, 60_000, 900_000)))
        self.whole.add(digest(data))
        self.allowed.setdefault(path, {None}).add(digest(data))
        target.parent.mkdir(parents=True, exist_ok=True)
        temporary.write_bytes(data)
        self.last_server[path] = server
        temporary.rename(target)
        if server.answers_ok("POST", "/v1/wait", {"path": path, "durable": durable}):
            self.allowed[path] = {digest(data)}
            self.confirmed_paths.add(path)
            self.confirmed += 1

    def work(self, durable, only_new, stop):
        while not stop.is_set():
            with contextlib.suppress(OSError):  # the disk is shut down
                self.act(durable, only_new.is_set())


class Farm:
    def __init__(self, stack, file_system, chance):
        directory = pathlib.Path(
            stack.enter_context(
                tempfile.TemporaryDirectory(prefix="power-cut-", dir=e2e_case.directory(True))
            )
        )
        self.random, self.servers, self.boot_id = chance, [], directory / "boot_id"
        self.boot_id.write_text(f"{uuid.uuid4()}\n")
        run("mount", "--bind", self.boot_id, "/proc/sys/kernel/random/boot_id")
        stack.callback(run, "umount", "/proc/sys/kernel/random/boot_id")
        for number in (1, 2, 3):
            server = Server(directory, number, file_system)
            stack.callback(server.unmount)
            if self.servers:
                invitation = self.servers[0].syncline("invite")
                server.set_up("join", re.search(r"syncline-[\w-]{40,}", invitation)[0])
            else:
                server.set_up("init")
            self.servers.append(server)
            server.start()
            wait_until(server.is_ready, f"{server.name} is ready")
        self.torn_for_good = set()  # uploads that were cut off before any server had synced them
        self.visitors = [Visitor(f"v{n}", self.servers, chance.random()) for n in range(3)]

    def confirmed(self):
        return sum(visitor.confirmed for visitor in self.visitors)

    def await_uploads(self, count):
        goal = self.confirmed() + count
        wait_until(lambda: self.confirmed() >= goal, f"{count} uploads are confirmed")

    def cut_under_load(self, victims, ends_with_new_files):
        only_new, stop = threading.Event(), threading.Event()
        threads = [
            threading.Thread(target=visitor.work, args=(len(victims) == 3, only_new, stop))
            for visitor in self.visitors
        ]
        for thread in threads:
            thread.start()
        try:
            self.await_uploads(self.random.randrange(15, 40))
            if ends_with_new_files:  # a large overwrite syncs the disk: less would be torn
                only_new.set()
                self.await_uploads(12)
            for server in victims:
                server.signal(signal.SIGSTOP)
            for step in (Server.commit_journal, Server.shut_disk_down):
                for server in victims:
                    step(server)
            for server in victims:
                server.signal(signal.SIGKILL)
        finally:
            stop.set()
            for thread in threads:
                thread.join()

    def restart(self, victims, moved):
        """Returns what each of the servers showed at the moment when it became ready."""
        self.boot_id.write_text(f"{uuid.uuid4()}\n")
        for server in victims:
            server.start(moved)
        shown = {}

        def look():
            shown.update({s: s.files() for s in victims if s not in shown and s.is_ready()})
            return len(shown) == len(victims)

        wait_until(look, "the servers are ready again")
        return list(shown.values())

    def settle(self):
        trees = []

        def are_equal():
            trees[:] = [server.files() for server in self.servers]
            return trees[0] == trees[1] == trees[2] and all(map(Server.is_ready, self.servers))

        wait_until(are_equal, "the trees are equal")
        return trees[0]

    def restore_confirmed(self, path, allowed):
        """The site has replaced a file without fsync, and all servers have forgotten that. Its torn
        file stays, as on a single server (KNOWN.md). The history must have the confirmed one.
        """
        server = self.servers[0]
        earlier = json.loads(server.syncline("history", server.folder / path, "--json"))[
            "versions"
        ][1]
        server.syncline("restore", server.folder / path, "--version", earlier["id"])
        restored = self.settle()[path]
        assert restored in allowed, f"lost: {path} is torn, and its history has {restored}"
        return restored

    def survive(self, cut, ends_with_new_files):
        """Returns the counts of this cut, and what went wrong."""
        victims, before = self.random.sample(self.servers, cut.servers), self.confirmed()
        self.cut_under_load(victims, ends_with_new_files)
        whole = set().union(*(visitor.whole for visitor in self.visitors))
        counts = collections.Counter({"cuts": 1, "confirmed": self.confirmed() - before})
        on_disk = {}
        for server in victims:
            server.unmount()
            server.mount()
            on_disk[server] = server.files()
            counts["torn on a disk"] += sum(
                found not in whole and path not in self.torn_for_good
                for path, found in on_disk[server].items()
            )
        shown = self.restart(victims, cut.moved)
        final = self.settle()
        faults = [
            f"{server.name} has not logged its recovery"
            for server in victims
            if "recovering from a power loss" not in server.log.read_text()
        ]
        counts["undone"] = sum(
            int(number)
            for server in victims
            for number in re.findall(r"reset (\d+) files? to", server.log.read_text())
        )
        for visitor in self.visitors:
            for path, allowed in list(visitor.allowed.items()):
                is_torn = path in final and final[path] not in whole
                if is_torn and path not in visitor.confirmed_paths:
                    counts["never confirmed, and torn for good"] += 1
                    self.torn_for_good.add(path)
                    del visitor.allowed[path]
                    continue
                if (
                    is_torn
                    and cut.servers == 3
                    and len(allowed) > 1
                    and on_disk[visitor.last_server[path]].get(path) == final[path]
                ):
                    counts["the site's own overwrite is torn"] += 1
                    visitor.allowed[path] = {self.restore_confirmed(path, allowed)}
                    continue
                if final.get(path) not in allowed:
                    history = self.servers[0].syncline("history", self.servers[0].folder / path)
                    faults.append(f"lost: {path} is {final.get(path)}, not {allowed}\n{history}")
                if any(tree.get(path) not in whole | {None, final.get(path)} for tree in shown):
                    if cut.servers == 3 and path in final and path not in visitor.confirmed_paths:
                        counts["never confirmed, and torn until a scan found it whole"] += 1
                    else:
                        faults.append(f"torn on a ready server: {path}, after {cut}")
                visitor.allowed[path] = {final.get(path)}
        return counts, faults


class PowerCutTest(unittest.TestCase):
    series = [("ext4", CUTS[0:3:2]), ("xfs", CUTS[1:3])]

    def test_no_upload_is_lost_and_no_file_is_torn(self):
        for program in ("mkfs.ext4", "mkfs.xfs", "ip"):
            needs.program(program)
        needs.that(INSIDE in os.environ, "root, namespaces and loop devices")
        run("ip", "link", "set", "lo", "up")
        seed = int(os.environ.get("SYNCLINE_E2E_SEED", random.randrange(1 << 32)))
        chance, totals, faults = random.Random(seed), collections.Counter(), []
        for file_system, cuts in self.series:
            with contextlib.ExitStack() as stack:
                farm = Farm(stack, file_system, chance)
                for cut in cuts:
                    counts, found = farm.survive(cut, cut == cuts[0] or chance.random() < 0.5)
                    print(f"{file_system}, {cut}: {dict(counts)} {found}", flush=True)
                    totals, faults = totals + counts, faults + found
        print(f"seed {seed}: {dict(totals)}; {len(faults)} lost or torn")
        self.assertEqual([], faults)
        self.assertGreater(totals["torn on a disk"], 0, "else this shows nothing")


def main():
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--cuts", type=int, help="the long form, with so many cuts")
    options, sys.argv[1:] = parser.parse_known_args(arguments := sys.argv[1:])
    # Mounts, ports and processes end with these namespaces, however the test ends.
    isolated = ["unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
    if (
        INSIDE not in os.environ
        and os.access("/dev/loop-control", os.W_OK)
        and subprocess.run([*isolated, "--time", "true"], capture_output=True).returncode == 0
    ):
        os.environ[INSIDE] = "1"
        os.execvp("unshare", [*isolated, sys.executable, sys.argv[0], *arguments])
    if options.cuts:
        PowerCutTest.series = [
            (("ext4", "xfs")[done // len(CUTS) % 2], CUTS[: options.cuts - done])
            for done in range(0, options.cuts, len(CUTS))
        ]
    e2e_case.main()


if __name__ == "__main__":
    main()
