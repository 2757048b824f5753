"""Receivers that share an upload, on lines with a limit.

`copies` is what the writer sends. The rows with trouble and those without a limit show the price of
sharing, and need --old.
"""
import dataclasses
import os
import signal
import time

import rows_site
from farm import model_site
from farm.model_site import KB, MB
from inputs import MIB
from rows import Goal, at_most, publish, ratio_at_most, remove
from rows_site import PULL, Join, MovedAlbum, bytes_of


@dataclasses.dataclass(frozen=True)
class Lines:
    """The rate of each server's line in Mbit/s, both ways, or 0 for none."""

    mbit: tuple
    rtt_ms: int = 0

    def __str__(self):
        rates = " and ".join(str(rate) for rate in dict.fromkeys(self.mbit))
        limit = f"at {rates} Mbit/s" if any(self.mbit) else "without a limit"
        return f"{len(self.mbit)} servers {limit}" + (f", {self.rtt_ms} ms RTT" * bool(self.rtt_ms))


JOIN_STAGE = "share-join"
STAGES = {
    "share": Lines((100,) * 5),
    "share-gigabit": Lines((1000,) * 5),
    "share-10": Lines((100,) * 10),
    "share-7": Lines((250,) * 7),
    "share-40ms": Lines((100,) * 5, 40),
    "share-narrow": Lines((100,) * 4 + (20,)),
    "share-unlimited": Lines((0,) * 5),
    "share-pair": Lines((0,) * 2),
    JOIN_STAGE: Lines((100,) * 4),
}
FEW_COPIES = Goal("the writer sends <= 1.3 copies", at_most("copies", 1.3))


def time_goal(contestant, factor):
    name = "--old" if contestant == "old" else contestant
    return Goal(f"time <= {factor:g} x {name}", ratio_at_most("s", contestant, factor))


class SharedPhotos(MovedAlbum):
    """The sizes are a third of the album's, and an eighth of the large file's."""

    contestants = ("syncline", PULL, "syncthing")
    quick_contestants = ("syncline",)

    def files(self, name):
        return model_site.album(max(1, self.sizes.album_photos // 3), name, name)

    def title(self):
        return f"{self.what()} moved into the folder, {STAGES[self.stage]}"

    def timed(self, contestant, files, begin):
        figures = super().timed(contestant, files, begin)
        if mbit := STAGES[self.stage].mbit[0]:
            figures["copy_times"] = figures["s"] / (bytes_of(files) * 8 / (mbit * 1e6))
        return figures


class SharedVideo(SharedPhotos):
    def files(self, name):
        return [model_site.File(f"{name}/video.mp4", self.sizes.big_bytes // 8)]

    def what(self):
        return f"a video of {bytes_of(self.files('')) / MIB:,.0f} MiB"


class ScatteredPhotos(SharedPhotos):
    def files(self, name):
        return [
            dataclasses.replace(photo, path=f"{name}/{number}/photo.jpg")
            for number, photo in enumerate(super().files(name))
        ]

    def what(self):
        return f"{super().what()}, each in a directory of its own,"


class MixedUploads(SharedPhotos):
    """Small and large files together, as a site with thumbnails and documents has them."""

    def files(self, name):
        sizes = (90 * KB, 400 * KB, 650 * KB, 2 * MB, 7 * MB)
        return [
            model_site.File(f"{name}/{number % 7}/{number}.bin", sizes[number % len(sizes)])
            for number in range(max(1, self.sizes.album_photos // 5))
        ]

    def what(self):
        files = self.files("")
        return f"{len(files)} files of 90 kB to 7 MB ({bytes_of(files) / MIB:,.0f} MiB)"


class BesideSlowServer(SharedPhotos):
    """The clock stops when all but the last server have the files."""

    contestants = ("syncline",)

    def title(self):
        return f"{super().title()}, timed without the last server"

    def measure(self, bench, contestant, run):
        files = self.files(run)
        rows_site.stage_files(contestant, files)
        sent = contestant.network.uplink()
        started = publish(contestant, contestant.staging / run, run)
        figures = self.wait(contestant, files, started)
        figures["copies"] = (contestant.network.uplink() - sent) / bytes_of(files)
        rows_site.check(contestant, files)
        remove(contestant, run, self.sizes.row_s)
        return figures

    def wait_for_the_fast(self, contestant, files):
        return rows_site.wait_files(contestant, files, self.sizes.row_s, contestant.folders[1:-1])

    def wait(self, contestant, files, started):
        seconds = self.wait_for_the_fast(contestant, files) - started
        last_s = rows_site.wait_files(contestant, files, self.sizes.row_s) - started
        return {"s": seconds, "slowest_s": last_s}


class BesideFrozenServer(BesideSlowServer):
    """The last server stops half a second after the start, in the middle of its downloads."""

    def title(self):
        return f"{super().title()}, which freezes"

    def wait(self, contestant, files, started):
        time.sleep(0.5)
        frozen = contestant.cluster.nodes[-1].process.pid
        os.kill(frozen, signal.SIGSTOP)
        try:
            seconds = self.wait_for_the_fast(contestant, files) - started
        finally:
            os.kill(frozen, signal.SIGCONT)
        rows_site.wait_files(contestant, files, self.sizes.row_s)
        return {"s": seconds}


class SharedJoin(Join):
    name = stage = JOIN_STAGE
    contestants = ("syncline", PULL)
    quick_contestants = ("syncline",)
    goals = (Goal("the full server sends <= 1.5 copies", at_most("copies", 1.5)),)

    def files(self, run):
        return model_site.archive(max(1, self.sizes.album_photos // 3), run)

    def title(self):
        mib = bytes_of(self.files("")) / MIB
        return f"three empty servers join {mib:,.0f} MiB of photos, {STAGES[self.stage]}"


def _row(kind, name, stage, *goals, **more):
    return type(kind.__name__, (kind,), {"name": name, "stage": stage, "goals": goals, **more})


def _photos_and_video(stage, *goals, **more):
    yield _row(SharedPhotos, f"{stage}-photos", stage, *goals, **more)
    yield _row(SharedVideo, f"{stage}-video", stage, *goals, **more)


_LITTLE_MORE = (
    time_goal("old", 1.1),
    Goal("CPU <= 1.2 x --old", ratio_at_most("cpu", "old", 1.2)),
)
ROWS = (
    *_photos_and_video("share", time_goal("syncthing", 0.45), FEW_COPIES),
    _row(ScatteredPhotos, "share-directories", "share", time_goal("syncthing", 0.5)),
    _row(BesideFrozenServer, "share-frozen", "share", time_goal("old", 1)),
    _row(BesideSlowServer, "share-narrow", "share-narrow", time_goal("old", 1)),
    *_photos_and_video("share-gigabit", time_goal("old", 0.5)),
    *_photos_and_video("share-10", Goal("time <= 1.5 x one copy", at_most("copy_times", 1.5))),
    _row(MixedUploads, "share-mixed", "share-7", time_goal("syncthing", 0.5)),
    *_photos_and_video("share-40ms", time_goal("old", 1), time_goal("syncthing", 1)),
    SharedJoin,
    *_photos_and_video("share-unlimited", *_LITTLE_MORE, contestants=("syncline",)),
    *_photos_and_video("share-pair", time_goal("old", 1.05), contestants=("syncline",)),
)
