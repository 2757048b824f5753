"""The model site's photos on two to five servers, beside one rsync pull for each receiver.

Every clock stops when the last receiver has the last file. The pulls start at the best moment for
rsync: all at once, as soon as the files are complete on the first server.
"""
import json
import os
import shutil
import subprocess
import time

import judge
from contestant import Failed
from farm import model_site
from farm.arrivals import percentile
from farm.cluster import wait_until
from farm.model_site import KB, MB
from inputs import MIB
from rows import (
    Goal,
    Row,
    at_least,
    at_most,
    costs,
    flush,
    publish,
    ratio_at_most,
    remove,
    warm_memory,
)
from visitors import Visitors

PULL = "rsync-pull"
LINE_MBIT, LINE_RTT_MS = 200, 100
GRID_SERVERS, GRID_FILE_BYTES = (2, 3, 5), (100 * KB, 300 * KB, MB, 4 * MB)
NEAR_RSYNC = Goal("time <= 1.5 x rsync", ratio_at_most("s", PULL, 1.5))
# The stages of these rows, with their numbers of hosts.
FARMS = {f"farm-{servers}": servers for servers in GRID_SERVERS}
LINES = {f"line-{servers}": servers for servers in (2, 3)}
JOINS = {f"join-{joiners}": 1 + joiners for joiners in (1, 2)}
GIGABIT_FARM = "farm-3-gigabit"


def bytes_of(files):
    return sum(file.size for file in files)


def wait_files(contestant, files, patience, folders=None):
    """Returns perf_counter() at the moment when every receiver, or each of `folders`, has all the
    files.
    """
    expected = {}
    for file in files:
        directory, name = os.path.split(file.path)
        expected.setdefault(directory, set()).add(name)
    folders = folders or contestant.folders[1:]
    return max(judge.wait_listing(expected, folder, patience) for folder in folders)


def check(contestant, files):
    for folder in contestant.folders[1:]:
        if wrong := model_site.wrong(folder, files):
            raise Failed(f"{folder} has {len(wrong)} wrong files, the first: {wrong[0]}")


def stage_files(contestant, files):
    model_site.write(contestant.staging, files)
    flush()
    warm_memory(contestant, bytes_of(files))


class SiteRow(Row):
    contestants = quick_contestants = ("syncline", PULL)
    servers = 3

    def timed(self, contestant, files, begin):
        """Returns the figures of one transfer. `begin()` starts it, and returns perf_counter()."""
        figures = {}
        sent = contestant.network.uplink()
        with costs(contestant, figures):
            cpu = contestant.cpu()
            started = begin()
            figures["s"] = wait_files(contestant, files, self.sizes.row_s) - started
            figures["busy_cpu"] = contestant.cpu() - cpu
        figures["copies"] = (contestant.network.uplink() - sent) / bytes_of(files)
        del figures["wire"]
        check(contestant, files)
        return figures


class MovedAlbum(SiteRow):
    """The clock starts when the finished directory is renamed into the folder."""

    goals = (NEAR_RSYNC,)

    def files(self, name):
        return model_site.album(self.sizes.album_photos, name, name)

    def what(self):
        files = self.files("album")
        return f"{len(files):,} photos ({bytes_of(files) / MIB:,.0f} MiB)"

    def title(self):
        return f"{self.what()} moved into the folder, {self.servers} servers"

    def measure(self, bench, contestant, run):
        files = self.files(run)
        stage_files(contestant, files)
        figures = self.timed(contestant, files, lambda: self.begin(contestant, run))
        remove(contestant, run, self.sizes.row_s)
        return figures

    def begin(self, contestant, name):
        return publish(contestant, contestant.staging / name, name)


class Album(MovedAlbum):
    """The clock starts with `cp`. Syncline works beside the copy, and rsync after it."""

    def title(self):
        return f"{self.what()} copied into the folder, {self.servers} servers"

    def measure(self, bench, contestant, run):
        figures = super().measure(bench, contestant, run)
        shutil.rmtree(contestant.staging / run)
        return figures | {"written_s": contestant.notes.pop("written_s")}

    def begin(self, contestant, name):
        started = time.perf_counter()
        subprocess.run(["cp", "-r", contestant.staging / name, contestant.folders[0]], check=True)
        contestant.notes["written_s"] = time.perf_counter() - started
        if not contestant.watches:
            contestant.sync()
        return started


class GigabitAlbum(MovedAlbum):
    name = "album-gigabit-3"
    stage = GIGABIT_FARM
    goals = ()

    def title(self):
        return f"{super().title()}, each on a line of 1 Gbit/s"


class DistantAlbum(MovedAlbum):
    """The writer is behind the line, and the receivers are next to each other. 100 % of the line is
    the time for one copy.
    """

    key = "line_percent"
    goals = (Goal(">= 75 % of the line", at_least("line_percent", 75)),)

    def title(self):
        return f"{super().title()}, the writer behind {LINE_MBIT} Mbit/s and {LINE_RTT_MS} ms RTT"

    def measure(self, bench, contestant, run):
        figures = super().measure(bench, contestant, run)
        return figures | {
            "line_percent": bytes_of(self.files(run)) * 8 / (LINE_MBIT * 1e6) / figures["s"] * 100
        }


class GridCell(MovedAlbum):
    """Finds waiting: a transfer may take little longer than its CPU time explains."""

    file_bytes = MB
    quick_contestants = ("syncline",)
    goals = (Goal("time <= 1 s + 1.3 x CPU / cores", at_most("over_bound_s", 0)),)

    def files(self, name):
        count = max(1, self.sizes.grid_bytes // self.file_bytes)
        return [model_site.File(f"{name}/{number}.jpg", self.file_bytes) for number in range(count)]

    def what(self):
        return f"{self.sizes.grid_bytes // MIB} MiB in files of {self.file_bytes / MB:g} MB"

    def measure(self, bench, contestant, run):
        figures = super().measure(bench, contestant, run)
        figures["bound_s"] = 1 + 1.3 * figures["busy_cpu"] / len(os.sched_getaffinity(0))
        return figures | {"over_bound_s": figures["s"] - figures["bound_s"]}


class VisitedAlbum(MovedAlbum):
    """What visitors notice meanwhile. One album gives few samples, so several follow each other."""

    name = "album-visitors"
    stage = "farm-3"
    contestants = quick_contestants = ("syncline",)
    key = "p99_ms"
    goals = (
        Goal("all servers stay ready", at_least("stay_ready", 3)),
        Goal("upload p99 <= 100 ms", at_most("p99_ms", 100)),
        Goal("fetch on miss p99 <= 200 ms", at_most("miss_p99_ms", 200)),
        Goal("no fetch fails", at_most("misses_failed", 0)),
    )
    ENOUGH_SAMPLES, MOST_ALBUMS, MOST_S = 100, 6, 30

    def title(self):
        return (
            f"readiness, 64 KiB uploads and fetch on miss while {self.what()} reach "
            f"{self.servers} servers"
        )

    def measure(self, bench, contestant, run):
        visitors = Visitors(contestant.cluster.nodes, self.sizes.row_s)
        end = time.monotonic() + self.MOST_S
        for number in range(self.MOST_ALBUMS):
            self._one_album(contestant, visitors, f"{run}-{number}")
            if (
                min(len(visitors.uploads), len(visitors.misses)) >= self.ENOUGH_SAMPLES
                or time.monotonic() > end
            ):
                break
        figures = {
            "stay_ready": self.servers - len(visitors.unready),
            "misses_failed": visitors.failed_misses,
            "samples": len(visitors.uploads),
            "miss_samples": len(visitors.misses),
        }
        for prefix, delays in (("", visitors.uploads), ("miss_", visitors.misses)):
            if delays:
                figures |= {
                    f"{prefix}p{share}_ms": percentile(delays, share) * 1000 for share in (50, 99)
                }
        return figures

    def _one_album(self, contestant, visitors, name):
        files = self.files(name)
        stage_files(contestant, files)
        self.begin(contestant, name)
        with visitors.during(name, files):
            wait_files(contestant, files, self.sizes.row_s)
        check(contestant, files)
        remove(contestant, name, self.sizes.row_s)


class Chown(SiteRow):
    """What visitors notice while a deployment script gives all photos to another user."""

    contestants = quick_contestants = ("syncline",)
    key = "p99_ms"
    goals = (Goal("upload p99 <= 200 ms", at_most("p99_ms", 200)),)
    writers = 1
    PHOTO_BYTES = 20 * KB  # the size does not matter, because no photo is read
    UPLOADS_UNDER_WAY, CALM_S = 10, 0.5

    def title(self):
        return (
            f"64 KiB uploads during chown -R of {self.sizes.small_files:,} photos on "
            f"{self.writers} of 3 servers"
        )

    def measure(self, bench, contestant, run):
        files = [
            model_site.File(f"{run}/{number // 500}/{number}.jpg", self.PHOTO_BYTES)
            for number in range(self.sizes.small_files)
        ]
        stage_files(contestant, files)
        publish(contestant, contestant.staging / run, run)
        wait_files(contestant, files, self.sizes.row_s)
        contestant.settle(self.sizes.row_s)
        visitors = Visitors(contestant.cluster.nodes, self.sizes.row_s)
        with visitors.during(run, []):
            for chown in [
                subprocess.Popen(["chown", "-R", "daemon", folder / run])
                for folder in contestant.folders[: self.writers]
            ]:
                if chown.wait() != 0:
                    raise Failed("chown has failed; it needs root")
            for folder in contestant.folders:
                judge.wait_owner([folder / file.path for file in files], "daemon", self.sizes.row_s)
            self._wait_digested(contestant.cluster.nodes)
        remove(contestant, run, self.sizes.row_s)
        delays = {f"p{share}_ms": percentile(visitors.uploads, share) * 1000 for share in (50, 99)}
        return delays | {"samples": len(visitors.uploads)}

    def _wait_digested(self, nodes):
        """Where every server runs `chown`, the nodes' work begins when all owners are right."""
        busy_at = time.monotonic()

        def is_digested():
            nonlocal busy_at
            peers = [
                peer for node in nodes for peer in json.loads(node.http("/v1/status")[1])["peers"]
            ]
            if any(peer["behind"] + peer["pending"] > self.UPLOADS_UNDER_WAY for peer in peers):
                busy_at = time.monotonic()
            return time.monotonic() > busy_at + self.CALM_S

        wait_until(is_digested, "the nodes have exchanged the changes", self.sizes.row_s, 0.1)


class Join(SiteRow):
    """The clock starts with the first `syncline cluster join`, or with the pulls. The first server
    has scanned its folder before.
    """

    goals = (NEAR_RSYNC,)

    def files(self, run):
        return model_site.archive(self.sizes.join_photos, run)

    def title(self):
        files = self.files("")
        who = "one empty server joins" if self.servers == 2 else "two empty servers join"
        return f"{who} {len(files):,} photos ({bytes_of(files) / MIB:,.0f} MiB)"

    def measure(self, bench, contestant, run):
        files = self.files(run)
        model_site.write(contestant.folders[0], files)
        contestant.start_first()
        flush()
        contestant.settle(self.sizes.row_s)

        def begin():
            started = time.perf_counter()
            contestant.join_others()
            return started

        figures = self.timed(contestant, files, begin)
        bench.stages.drop(contestant.name, self.stage)  # the next run needs empty servers again
        return figures | {"joined_files_s": len(files) / figures["s"]}


def _row(kind, name, stage, servers, **more):
    return type(kind.__name__, (kind,), {"name": name, "stage": stage, "servers": servers, **more})


def _rows_of_farm(stage, servers):
    if servers <= 3:
        yield _row(Album, f"album-{servers}", stage, servers)
        yield _row(MovedAlbum, f"album-moved-{servers}", stage, servers)
    if stage == VisitedAlbum.stage:
        yield VisitedAlbum
        yield from (
            _row(Chown, f"chown-{writers}", stage, servers, writers=writers)
            for writers in (1, servers)
        )
    for size in GRID_FILE_BYTES:
        yield _row(GridCell, f"grid-{servers}-{size / MB:g}", stage, servers, file_bytes=size)


ROWS = (
    *(row for stage, servers in FARMS.items() for row in _rows_of_farm(stage, servers)),
    GigabitAlbum,
    *(
        _row(DistantAlbum, f"album-wan-{servers}", stage, servers)
        for stage, servers in LINES.items()
    ),
    *(_row(Join, stage, stage, servers) for stage, servers in JOINS.items()),
)
