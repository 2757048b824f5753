"""What the removal of one huge directory costs both servers."""
import os
import pathlib
import struct
import subprocess
import threading
import time

import judge
import usage
from contestant import Failed, wait_until
from inputs import write
from rows import Goal, Row, at_most
from rows_million import YEARS_AGO, is_at_rest

STAGE = "removal"  # the row starts the nodes itself, with the loop's meter
SAMPLE_S = 0.1


class LoopMeter:
    """Reads the longest step of a node's event loop; see loop_meter.c."""

    def __init__(self, node, library):
        """Call before the node starts."""
        self._path = node.log.with_suffix(".meter")
        self._path.write_bytes(bytes(8))
        node.variables |= {"LD_PRELOAD": str(library), "SYNCLINE_LOOP_METER": str(self._path)}

    def reset(self):
        with open(self._path, "r+b") as file:
            file.write(bytes(8))

    def longest_ms(self):
        (nanoseconds,) = struct.unpack("=Q", self._path.read_bytes())
        if nanoseconds == 0:
            raise Failed("the meter has not seen a step of the event loop")
        return nanoseconds / 1e6


class Vitals:
    """Asks a node's health checks and reads its memory, ten times a second until stop()."""

    def __init__(self, node):
        self.failed_checks = 0
        self.anonymous_bytes = 0
        self.node = node
        self._stopped = threading.Event()
        self._thread = threading.Thread(target=self._watch, daemon=True)
        self._thread.start()

    def _watch(self):
        while not self._stopped.wait(SAMPLE_S):
            for check in ("/healthz", "/readyz?peek"):
                self.failed_checks += self.node.http(check)[0] != 200
            used = usage.anonymous_bytes(self.node.process.pid)
            self.anonymous_bytes = max(self.anonymous_bytes, used)

    def stop(self):
        self._stopped.set()
        self._thread.join()


class Removal(Row):
    """`rm -rf`, which the watcher reports file by file."""

    name = "removal"
    stage = STAGE
    time_factor = 6  # the measurement includes the first scan and the join
    goals = (
        Goal("no step of a loop over 100 ms", at_most("step_ms", 100)),
        Goal("also on the peer", at_most("peer_step_ms", 100)),
        Goal("no failed health check", at_most("checks_failed", 0)),
        Goal("<= 250 MB beside the index", at_most("rss", 250_000_000)),
    )

    def files(self):
        return self.sizes.million // 10

    def title(self):
        return f"`rm -rf` of one directory with {self.files():,} files"

    def remove(self, directory, elsewhere):
        subprocess.run(["rm", "-rf", directory], check=True)

    def prepare(self, contestant):
        """Runs before the measurement. Returns the nodes that have to stay ready."""
        return contestant.cluster.nodes

    def measure(self, bench, contestant, run):
        nodes = contestant.cluster.nodes
        library = pathlib.Path(bench.stages.binaries["syncline"]) / "loop-meter.so"
        if not library.exists():
            raise Failed(f"{library} is missing: build the target loop-meter")
        meters = [LoopMeter(node, library) for node in nodes]
        self._fill_and_start(contestant)
        serving = self.prepare(contestant)
        for meter in meters:
            meter.reset()
        vitals = [Vitals(node) for node in nodes]
        cpu, started = contestant.cpu(), time.perf_counter()
        try:
            self.remove(nodes[0].folder / "huge", contestant.directory / "elsewhere")
            ended = judge.wait_gone(nodes[1].folder / "huge", 3 * self.sizes.row_s)
            contestant.settle(self.sizes.row_s)
        finally:
            for each in vitals:
                each.stop()
        figures = {
            "s": ended - started,
            "step_ms": meters[0].longest_ms(),
            "peer_step_ms": meters[1].longest_ms(),
            "checks_failed": sum(each.failed_checks for each in vitals if each.node in serving),
            "cpu": contestant.cpu() - cpu,
            "rss": max(each.anonymous_bytes for each in vitals),
        }
        bench.stages.drop(contestant.name, self.stage)
        return figures

    def _fill_and_start(self, contestant):
        nodes = contestant.cluster.nodes
        write(nodes[0].folder / "stays.jpg", b"stays")
        (nodes[0].folder / "huge").mkdir()
        for number in range(self.files()):
            path = nodes[0].folder / f"huge/{number}.jpg"
            write(path, b"%d " % number * 8)
            os.utime(path, (YEARS_AGO, YEARS_AGO))
        contestant.start()
        wait_until(
            lambda: all(map(is_at_rest, nodes)), "the join", 3 * self.sizes.row_s, interval=0.5
        )
        contestant.settle(self.sizes.row_s)
        if (count := len(os.listdir(nodes[1].folder / "huge"))) != self.files():
            raise Failed(f"the second server has only {count:,} files")


class MillionRemoval(Removal):
    name = "removal-million"

    def files(self):
        return self.sizes.million


class RemovalAtOnce(Removal):
    """The directory is moved out of the folder, so that only one event reports it."""

    name = "removal-at-once"

    def title(self):
        return f"one directory with {self.files():,} files is moved out of the folder"

    def remove(self, directory, elsewhere):
        directory.rename(elsewhere)


class MillionRemovalAtOnce(RemovalAtOnce):
    name = "removal-at-once-million"

    def files(self):
        return self.sizes.million


class RemovalCatchUp(Removal):
    """The peer was down during the removal, so it gets the deletions as fast as it can take them.

    It is rightly not ready meanwhile, so only the other server's health checks count.
    """

    name = "removal-catch-up"

    def title(self):
        return f"a server comes back after `rm -rf` of {self.files():,} files"

    def prepare(self, contestant):
        writer, peer = contestant.cluster.nodes
        contestant.stop_node(peer)
        super().remove(writer.folder / "huge", None)
        wait_until(
            lambda: writer.status()["folders"][0]["files"] == 1,
            "the deletions are published",
            self.sizes.row_s,
            interval=0.5,
        )
        contestant.settle(self.sizes.row_s)
        contestant.start_node(peer)
        return [writer]

    def remove(self, directory, elsewhere):
        """prepare() has done that."""


ROWS = (Removal, RemovalAtOnce, RemovalCatchUp, MillionRemoval, MillionRemovalAtOnce)
