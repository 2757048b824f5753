"""How long a photo and a video take to replicate while an archive is being unpacked."""
import concurrent.futures
import contextlib
import os
import subprocess
import time

import inputs
import judge
from contestant import Failed, wait_until
from farm import model_site
from farm.arrivals import Arrivals
from hook import hooks_of
from rows import Goal, Row, at_most, flush, remove
from rows_site import GIGABIT_FARM, check, stage_files

UPLOADS = {"photo": 3 * inputs.MIB, "video": 40 * model_site.MB}


class Burst(Row):
    """Each upload is timed from the start of its write until both other servers have it. It is
    written when tar has almost ended, because the queues are longest then. A reader asks the second
    server for it, and nobody asks the third.
    """

    name = "burst"
    stage = "farm-3"
    key = "delay_s"
    goals = (
        Goal("at most 1 s later than on an idle farm", at_most("delay_s", 1)),
        Goal("no fetch fails", at_most("misses_failed", 0)),
    )

    def count(self):
        return max(1, self.sizes.small_files // 2)

    def title(self):
        return (
            f"a photo of 3 MiB and a video of 40 MB while tar unpacks {self.count():,} files, "
            "3 servers"
        )

    def measure(self, bench, contestant, run):
        figures = {"misses_failed": 0}
        top = contestant.folders[0] / run
        top.mkdir()
        wait_until(
            lambda: all((folder / run).exists() for folder in contestant.folders),
            "the directory is on all servers",
            self.sizes.row_s,
        )
        for kind, size in UPLOADS.items():
            idle, beside = (
                model_site.File(f"{run}/upload-{kind}-{when}", size) for when in ("idle", "beside")
            )
            stock = bench.inputs.small_files(self.count(), f"{kind}-{run}")
            subprocess.run(
                ["tar", "-cf", contestant.staging / "burst.tar", "--sort=name", "-C", stock, "."],
                check=True,
            )
            stage_files(contestant, [idle, beside])
            contestant.settle()
            figures[f"idle_{kind}_s"] = self._upload(contestant, idle, figures)
            flush()
            with self._unpacking(contestant, stock, f"{run}/{kind}", figures):
                figures[f"{kind}_s"] = self._upload(contestant, beside, figures)
            check(contestant, [idle, beside])
        remove(contestant, run, self.sizes.row_s)
        return figures | {
            "delay_s": max(figures[f"{kind}_s"] - figures[f"idle_{kind}_s"] for kind in UPLOADS)
        }

    @contextlib.contextmanager
    def _unpacking(self, contestant, stock, name, figures):
        """Enters when tar has reached its last directory. Ends when all servers have all files."""
        expected, target = judge.listing(stock), contestant.folders[0] / name
        last = target / max(os.listdir(stock))
        target.mkdir()
        started = time.perf_counter()
        with subprocess.Popen(
            ["tar", "-xf", contestant.staging / "burst.tar", "-C", target]
        ) as tar:
            wait_until(last.exists, "tar has reached the last directory", self.sizes.row_s, 0.002)
            yield
        if tar.returncode != 0:
            raise Failed(f"tar has ended with {tar.returncode}")
        figures["burst_s"] = (
            max(
                judge.wait_listing(expected, folder / name, self.sizes.row_s)
                for folder in contestant.folders[1:]
            )
            - started
        )

    def _upload(self, contestant, file, figures):
        """Returns the seconds until the file is on all servers."""
        directory, name = os.path.split(file.path)
        with contextlib.ExitStack() as stack:
            watches = [
                stack.enter_context(contextlib.closing(Arrivals(folder / directory)))
                for folder in contestant.folders[1:]
            ]
            reader = stack.enter_context(concurrent.futures.ThreadPoolExecutor(1))
            started = time.perf_counter()
            inputs.copy(contestant.staging / file.path, contestant.folders[0] / file.path)
            answer = reader.submit(
                contestant.cluster.nodes[1].http,
                f"/v1/fetch/uploads/{file.path}",
                timeout=self.sizes.row_s,
            )
            ends = [watch.wait(name, self.sizes.row_s) for watch in watches]
        if None in ends:
            raise Failed(f"{file.path} was not on all servers within {self.sizes.row_s:.0f} s")
        figures["misses_failed"] += answer.result()[0] != 204
        (contestant.staging / file.path).unlink()
        return max(ends) - started


class BurstWithBarrier(Burst):
    """A server that answers barriers has its peers pace their bursts, so other queues fill."""

    name = "burst-barrier"

    def title(self):
        return f"{super().title()} that answer barriers"

    def measure(self, bench, contestant, run):
        with hooks_of(contestant.cluster.nodes) as hooks:
            for number, hook in enumerate(hooks):
                hook.enter(number)
        return super().measure(bench, contestant, run)


class GigabitBurst(Burst):
    """The line is slower than the servers, so the queues are at the link."""

    name = "burst-gigabit"
    stage = GIGABIT_FARM

    def title(self):
        return f"{super().title()}, each on a line of 1 Gbit/s"


ROWS = (GigabitBurst, Burst, BurstWithBarrier)
