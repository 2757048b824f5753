"""What a large folder costs while nothing happens, after a cut and after a restart."""
import datetime
import json
import os
import pathlib
import time

import judge
import usage
from contestant import Failed, wait_until
from inputs import KIB, MIB, write
from rows import Goal, Row, at_least, at_most

MISSED = 100
YEARS_AGO = 1_600_000_000
UPLOADS = (
    "uploads/2026/12"  # a node that starts reaches it after the ten thousand other directories
)


def status_of(node):
    code, text = node.http("/v1/status")
    return json.loads(text) if code == 200 else {}


def linked(node):
    peers = status_of(node).get("peers", [])
    return bool(peers) and all(peer["linked"] for peer in peers)


def linked_at(node):
    """Reads from the log when the last link came up. Asking would take longer than the catch-up."""
    lines = [
        line
        for line in node.log.read_text(errors="replace").splitlines()
        if " connected to " in line
    ]
    return datetime.datetime.fromisoformat(lines[-1].split()[0]).timestamp()


class CatchUp(Row):
    name = "catch-up"
    stage = "million"
    goals = (
        Goal("<= 100 ms from the link on", at_most("s", 0.1)),
        Goal("wire <= 100 KiB", at_most("wire", 100 * KIB)),
    )

    def title(self):
        return (
            f"{MISSED} changes of 16 bytes missed while the plug was out, "
            f"among {self.sizes.million:,} files"
        )

    def measure(self, bench, contestant, run):
        network, node = contestant.network, contestant.cluster.nodes[0]
        if not hasattr(network, "set_link"):
            raise Failed("needs network namespaces: only there is a plug to pull")
        contestant.settle()
        network.set_link(False)
        try:
            wait_until(
                lambda: not linked(node), "the first node notices that the link is gone", 120
            )
            names = frozenset(f"missed-{run}-{number}" for number in range(MISSED))
            for name in names:
                write(contestant.folders[0] / name, f"{name:16}".encode())
            contestant.settle()
        finally:
            network.set_link(True)
        wire, plugged = network.wire(), time.time()
        judge.wait_listing({".": names}, contestant.folders[1], self.sizes.row_s)
        ended, at_link = time.time(), linked_at(contestant.cluster.nodes[1])
        wire = network.wire() - wire
        for name in names:
            judge.check_equal(*(folder / name for folder in contestant.folders))
        return {"s": ended - at_link, "redial_s": at_link - plugged, "wire": wire}


class Restart(Row):
    name = "restart"
    stage = "million"
    goals = (
        Goal("serving and linked in <= 1 s", at_most("s", 1)),
        Goal("check scan >= 200,000 files/s", at_least("files_s", 200_000)),
    )

    def title(self):
        return f"restart of a node with {self.sizes.million:,} unchanged files"

    def measure(self, bench, contestant, run):
        node = contestant.cluster.nodes[0]
        contestant.settle()
        contestant.stop_node(node)
        started = time.perf_counter()
        contestant.start_node(node)
        wait_until(
            lambda: node.ready() and linked(node),
            "the node is ready and linked",
            self.sizes.row_s,
            interval=0.005,
        )
        ready = time.perf_counter()
        wait_until(
            lambda: all(f["state"] == "ok" for f in status_of(node)["folders"]),
            "the check scan has ended",
            self.sizes.row_s,
            interval=0.02,
        )
        contestant.settle(60)
        scanned = time.perf_counter() - started
        (folder,) = status_of(node)["folders"]
        if folder["files"] < self.sizes.million:
            raise Failed(f"the node knows {folder['files']:,} files only")
        return {
            "s": ready - started,
            "scan_s": scanned,
            "files_s": folder["files"] / scanned,
            "rss": contestant.rss(),
        }


class Idle(Row):
    name = "idle"
    stage = "million-farm"
    key = "cpu_percent"
    goals = (
        Goal("<= 0.1 % of a core", at_most("cpu_percent", 0.1)),
        Goal("<= 100 bytes/s a peer", at_most("peer_bytes_s", 100)),
        Goal("RSS <= 150 MiB", at_most("rss", 150 * MIB)),
    )

    def title(self):
        return (
            f"nothing happens, {self.sizes.million:,} files, {self.sizes.idle_peers} peers; "
            "figures of one node"
        )

    def measure(self, bench, contestant, run):
        contestant.settle(60)
        nodes = len(contestant.folders)
        cpu, wire, begin = contestant.idle_cpu(), contestant.wire(), time.perf_counter()
        time.sleep(self.sizes.idle_s)  # the figure is about time that passes
        seconds = time.perf_counter() - begin
        return {
            "cpu_percent": (contestant.idle_cpu() - cpu) / nodes / seconds * 100,
            "peer_bytes_s": (contestant.wire() - wire) / seconds / (nodes - 1),
            "rss": contestant.rss() / nodes,
        }


def is_at_rest(node):
    status = status_of(node)
    return (
        status.get("ready")
        and all(f["state"] == "ok" for f in status["folders"])
        and not any(peer["behind"] for peer in status["peers"])
    )


def longest_upload(contestant, directory, is_over, timeout, at_least_uploads=10):
    """Uploads five times a second, and returns the longest time to reach the second server."""
    seconds = []
    while len(seconds) < at_least_uploads or not is_over():
        name = f"{directory}/upload-{time.time_ns()}"
        started = time.perf_counter()
        write(contestant.folders[0] / name, name.encode() * 200)
        wait_until(
            (contestant.folders[1] / name).exists, f"{name} arrives", timeout, interval=0.005
        )
        seconds.append(time.perf_counter() - started)
        time.sleep(0.2)
    return max(seconds)


def forget_cached_files():
    """Empties the kernel's page, inode and dentry caches, as a reboot does. Needs root."""
    os.sync()
    pathlib.Path("/proc/sys/vm/drop_caches").write_text("3")


class JoinWithCopy(Row):
    name = "million-join"
    stage = "million-join"
    time_factor = 6  # the measurement includes the first scan, the whole join and three restarts
    goals = (
        Goal("an upload arrives in <= 1 s", at_most("s", 1)),
        Goal("also with a cold cache", at_most("cold_join_s", 1)),
        Goal("also after a restart", at_most("restart_s", 1)),
        Goal("also after a restart with a cold cache", at_most("cold_restart_s", 1)),
        Goal("CPU <= 2 first scans", at_most("first_scans", 2)),
        Goal("<= 211 MiB beside the index", at_most("rss", 211 * MIB)),
    )

    def title(self):
        return (
            f"slowest upload while a server joins with a copy of {self.sizes.million:,} files, "
            "and after a restart"
        )

    def measure(self, bench, contestant, run):
        first, second = contestant.cluster.nodes
        (first.folder / UPLOADS).mkdir(parents=True)
        contestant.start_first()
        contestant.settle(self.sizes.row_s)
        scan_cpu = usage.cpu_seconds([first.process.pid])

        self._restart_first(contestant, is_cold=True)
        contestant.join_others()
        figures = {"cold_join_s": self._longest_of_first_uploads(contestant)}
        figures["s"] = longest_upload(
            contestant, UPLOADS, lambda: is_at_rest(second), 3 * self.sizes.row_s
        )
        contestant.settle(self.sizes.row_s)
        figures["cpu"] = usage.cpu_seconds([second.process.pid])
        figures["first_scans"] = figures["cpu"] / scan_cpu
        figures["rss"] = max(usage.anonymous_bytes(node.process.pid) for node in (first, second))

        for key, is_cold in (("restart_s", False), ("cold_restart_s", True)):
            contestant.settle(self.sizes.row_s)
            self._restart_first(contestant, is_cold)
            figures[key] = self._longest_of_first_uploads(contestant)
        bench.stages.drop(contestant.name, self.stage)
        return figures

    def _restart_first(self, contestant, is_cold):
        node = contestant.cluster.nodes[0]
        contestant.stop_node(node)
        if is_cold:
            forget_cached_files()
        contestant.start_node(node)
        wait_until(node.ready, "the first server is ready", self.sizes.row_s, interval=0.005)

    def _longest_of_first_uploads(self, contestant):
        wait_until(lambda: linked(contestant.cluster.nodes[1]), "the connection", self.sizes.row_s)
        return longest_upload(contestant, UPLOADS, lambda: True, self.sizes.row_s, 40)


class RenameBesideUploads(Row):
    name = "rename-beside-uploads"
    goals = (Goal("<= 1 s", at_most("s", 1)),)

    def title(self):
        return f"slowest upload while a directory of {self.sizes.million // 10:,} files is renamed"

    def measure(self, bench, contestant, run):
        folder, nodes = contestant.folders[0], contestant.cluster.nodes
        (folder / "uploads").mkdir()
        for number in range(self.sizes.million // 10):
            path = folder / f"year/{number // 1600}/{number // 25}/{number}.jpg"
            path.parent.mkdir(parents=True, exist_ok=True)
            write(path, b"%d " % number * 40)
            os.utime(path, (YEARS_AGO, YEARS_AGO))
        contestant.settle(self.sizes.row_s)
        (folder / "year").rename(folder / "old")
        seconds = longest_upload(
            contestant, "uploads", lambda: all(map(is_at_rest, nodes)), self.sizes.row_s
        )
        judge.wait_gone(contestant.folders[1] / "year", self.sizes.row_s)
        bench.stages.drop(contestant.name, self.stage)
        return {"s": seconds}


ROWS = (RenameBesideUploads, JoinWithCopy, CatchUp, Restart, Idle)
