"""The slowest of many uploads during a deploy or an import, and what that burst itself takes."""
import contextlib
import itertools
import os
import subprocess
import threading
import time

import inputs
import judge
from contestant import Failed, wait_until
from farm import model_site
from farm.arrivals import Arrivals
from hook import hooks_of
from rows import Goal, Row, at_most, flush, ratio_at_most, remove
from rows_links import GIGABIT
from rows_site import GIGABIT_FARM

# The stages of these rows, with each host's rate in Mbit/s; 0 is as fast as the machine.
RATES = {"farm-10-gigabit": (GIGABIT,) * 10, "one-slow-of-3": (0, 0, 50)}
# The stages with a line between two data centres, and the arguments of their network.Wan.
LINES = {
    f"two-centres-{mbit}": {"mbit": mbit, "rtt_ms": 20, "loss_percent": 0, "count": 4, "near": 2}
    for mbit in (10, 30)
}
LINES["lossy-line"] = {"mbit": 100, "rtt_ms": 80, "loss_percent": 1}
HARDLY_SLOWER = Goal(
    "it takes at most 1.1 x as long as with --old", ratio_at_most("burst_s", "old", 1.1)
)
NO_SLOWER = Goal(
    "the burst takes at most 1.15 x as long as with --old", ratio_at_most("burst_s", "old", 1.15)
)


class Uploader:
    """Writes a file into `directory` of the first folder at each interval, from start() to stop().
    Measures until it has arrived in each of the other `folders`.
    """

    def __init__(self, folders, directory, size, interval_s):
        self._target, self._size, self._interval_s = folders[0] / directory, size, interval_s
        self._watches = [Arrivals(folder / directory) for folder in folders[1:]]
        self._written, self._stopping = {}, threading.Event()
        self._thread = threading.Thread(target=self._write, daemon=True)
        self._noise = os.urandom(size)

    def start(self):
        self._thread.start()

    def _write(self):
        for number in itertools.count():
            if self._stopping.wait(self._interval_s if number else min(self._interval_s, 0.1)):
                return
            self._written[f"{number}.jpg"] = time.perf_counter()
            (self._target / f"{number}.jpg").write_bytes(os.urandom(16) + self._noise)

    def stop(self):
        self._stopping.set()
        if self._thread.is_alive():
            self._thread.join()

    def slowest_s(self, timeout):
        delays = [0.0]
        for (name, written), watch in itertools.product(self._written.items(), self._watches):
            if (arrived := watch.wait(name, timeout)) is None:
                raise Failed(f"the upload {name} was not on all servers within {timeout:.0f} s")
            delays.append(arrived - written)
        return max(delays)

    def close(self):
        self.stop()
        for watch in self._watches:
            watch.close()


class Deploy(Row):
    """tar unpacks into a top-level directory. Photos and thumbnails go to another one, and further
    thumbnails into the same one, beside the burst's own directories.
    """

    name = "deploy"
    stage = "farm-3"
    key = "burst_s"
    where = "3 servers"
    goals = (
        Goal(
            "the slowest photo takes half as long as with --old",
            ratio_at_most("photo_s", "old", 0.5),
        ),
        NO_SLOWER,
    )
    # figure: directory below the folder, bytes, and seconds between two uploads
    uploads = {
        "photo_s": ("{}-photos", 3 * inputs.MIB, 0.4),
        "thumbnail_s": ("{}-thumbnails", 20_000, 0.1),
        "sibling_s": ("{}/01", 20_000, 0.1),
    }

    def count(self):
        return max(1, self.sizes.small_files // 2)

    def title(self):
        return f"the slowest uploads while tar unpacks {self.count():,} files, {self.where}"

    def stock(self, bench, run):
        return bench.inputs.small_files(self.count(), run)

    def timed_folders(self, contestant):
        return contestant.folders

    def measure(self, bench, contestant, run):
        stock, folders = self.stock(bench, run), self.timed_folders(contestant)
        subprocess.run(
            ["tar", "-cf", contestant.staging / "burst.tar", "--sort=name", "-C", stock, "."],
            check=True,
        )
        directories = [
            f"{run}/burst",
            *(directory.format(run) for directory, _, _ in self.uploads.values()),
        ]
        for directory in directories:
            (folders[0] / directory).mkdir(parents=True)
        wait_until(
            lambda: all(
                (folder / name).exists() for folder in contestant.folders for name in directories
            ),
            "the directories are on all servers",
            self.sizes.row_s,
        )
        contestant.settle()
        flush()
        with contextlib.ExitStack() as stack:
            uploaders = {
                figure: stack.enter_context(
                    contextlib.closing(Uploader(folders, directory.format(run), *pace))
                )
                for figure, (directory, *pace) in self.uploads.items()
            }
            figures = {
                "burst_s": self._unpack(contestant, stock, f"{run}/burst", uploaders.values())
            }
            figures |= {
                figure: uploader.slowest_s(self.sizes.row_s)
                for figure, uploader in uploaders.items()
            }
        for folder in contestant.folders[len(folders) :]:
            judge.wait_listing(judge.listing(stock), folder / run / "burst", self.sizes.row_s)
        for top in {directory.partition("/")[0] for directory in directories}:
            remove(contestant, top, self.sizes.row_s)
        return figures

    def _unpack(self, contestant, stock, name, uploaders):
        """Returns the seconds until the timed folders have all files. Uploads go on that long."""
        expected, started = judge.listing(stock), time.perf_counter()
        for uploader in uploaders:
            uploader.start()
        subprocess.run(
            ["tar", "-xf", contestant.staging / "burst.tar", "-C", contestant.folders[0] / name],
            check=True,
        )
        ended = max(
            judge.wait_listing(expected, folder / name, self.sizes.row_s)
            for folder in self.timed_folders(contestant)[1:]
        )
        for uploader in uploaders:
            uploader.stop()
        return ended - started


class DeployWithBarrier(Deploy):
    name = "deploy-barrier"
    where = "3 servers that answer barriers"
    goals = (NO_SLOWER,)

    def measure(self, bench, contestant, run):
        with hooks_of(contestant.cluster.nodes) as hooks:
            for number, hook in enumerate(hooks):
                hook.enter(number)
        return super().measure(bench, contestant, run)


class ThumbnailDeploy(Deploy):
    """Files of about 100 KB, so that the lines are slower than the servers."""

    name = "deploy-thumbnails"
    stage = GIGABIT_FARM
    where = "3 servers on lines of 1 Gbit/s"

    def count(self):
        return max(1, self.sizes.small_files // 8)

    def stock(self, bench, run):
        return bench.inputs.small_files(self.count(), run, 100_000)


class DeployToTen(Deploy):
    name = "deploy-10"
    stage = "farm-10-gigabit"
    where = "10 servers on lines of 1 Gbit/s"
    goals = (Goal("the slowest thumbnail takes 0.6 s", at_most("thumbnail_s", 0.6)), NO_SLOWER)
    uploads = {figure: Deploy.uploads[figure] for figure in ("thumbnail_s", "sibling_s")}


class DeployBesideSlowServer(Deploy):
    name = "deploy-slow-third"
    stage = "one-slow-of-3"
    where = "at the second server, while a third has 50 Mbit/s"
    goals = (NO_SLOWER,)
    uploads = DeployToTen.uploads

    def timed_folders(self, contestant):
        return contestant.folders[:2]


class DistantDeploy(Deploy):
    name = "deploy-distant"
    stage = "line-2"
    where = "2 servers, 200 Mbit/s and 100 ms apart"
    goals = (NO_SLOWER,)
    uploads = DeployToTen.uploads


class SlowImport(Deploy):
    """Photos and thumbnails that keep the line between two data centres busy for about 40 s."""

    mbit = 10
    name, stage = "import-10", "two-centres-10"
    goals = (Goal("no server goes out of service", at_most("unready_s", 0)), HARDLY_SLOWER)
    uploads = {
        figure: (directory, size, 1.0)
        for figure, (directory, size, _) in DeployToTen.uploads.items()
    }
    uploads["photo_s"] = ("{}-photos", 1_000_000, 5.0)

    def title(self):
        return f"an import of photos with thumbnails, 2 and 2 servers, {self.mbit} Mbit/s apart"

    def stock(self, bench, run):
        top = bench.inputs.directory / f"import-{run}"
        if not top.exists():
            photos = max(1, self.mbit * 3 * self.sizes.album_photos // 600)
            model_site.write(top, model_site.with_thumbnails(model_site.archive(photos, run)))
        return top

    def measure(self, bench, contestant, run):
        interval_s, unready, stopping = 0.5, [], threading.Event()

        def check_health():
            while not stopping.wait(interval_s):
                unready.append(
                    any(node.http("/readyz?peek")[0] != 200 for node in contestant.cluster.nodes)
                )

        checker = threading.Thread(target=check_health, daemon=True)
        checker.start()
        try:
            figures = super().measure(bench, contestant, run)
        finally:
            stopping.set()
            checker.join()
        return figures | {"unready_s": interval_s * sum(unready)}


class FasterSlowImport(SlowImport):
    mbit = 30
    name, stage = "import-30", "two-centres-30"
    goals = (Goal("the slowest photo takes 2.5 s", at_most("photo_s", 2.5)), *SlowImport.goals)


class SlowVideo(FasterSlowImport):
    name = "import-video"

    def title(self):
        return f"photos beside a video, 2 and 2 servers, {self.mbit} Mbit/s apart"

    def stock(self, bench, run):
        return bench.inputs.equal_files(1, self.sizes.big_bytes // 16, run)


class LossyVideo(Deploy):
    name, stage = "import-lossy", "lossy-line"
    goals = (HARDLY_SLOWER,)
    uploads = {}

    def title(self):
        return "a video alone, at 100 Mbit/s, 80 ms and 1 % loss"

    def stock(self, bench, run):
        return bench.inputs.equal_files(1, self.sizes.big_bytes // 8, run)


class GigabitImport(Deploy):
    name, stage = "import-gigabit", GIGABIT_FARM
    goals = (Goal("the slowest photo takes 0.5 s", at_most("photo_s", 0.5)), HARDLY_SLOWER)
    uploads = {"photo_s": ("{}-photos", 3 * inputs.MIB, 2.0)}

    def count(self):
        return max(1, 5 * self.sizes.big_bytes // (3 * inputs.MIB))

    def title(self):
        return f"photos beside an import of {self.count():,} photos, 3 servers on lines of 1 Gbit/s"

    def stock(self, bench, run):
        return bench.inputs.equal_files(self.count(), 3 * inputs.MIB, run)


ROWS = (
    Deploy,
    DeployWithBarrier,
    ThumbnailDeploy,
    DeployToTen,
    DeployBesideSlowServer,
    DistantDeploy,
    SlowImport,
    FasterSlowImport,
    SlowVideo,
    LossyVideo,
    GigabitImport,
)
