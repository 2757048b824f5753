"""Plays a month of the model site on three servers, behind the configuration of `syncline lb`.

Visitors upload and read all the time. Exit status 0 says that no request failed, that no change
was held and no alarm needed a command, that the history kept the optimiser's originals, and that
the trees are equal. No server in service was ever unready. Only the replacement of a server needs
commands. Needs root.

It also says that no upload in chunks came out short, that no form was refused, and that no request
missed its visitor's last upload or session step. Only the visitors of a server that is killed or
cut off are excused. What they upload meanwhile may be missed until that server is back, but no
cache may keep that answer. Requests that overlap must meet on one server, unless a server comes or
goes.

By default, the web servers have no line of Syncline's. A visitor whom a reboot moves is then
excused as well, and the upload that only an unreachable server has gets a plain 404.
--optional-steps adds the barrier and fetch on miss, and excuses neither.

Each disk is 60 % full at the start. The folder is so small a part of that, that what the month
replaces fits the history's default quota. With a larger --folder-percent, expect an alarm. If the
visitors will add more than the folder has at the start, the disks are sized for that amount.

With --upgrade-from, the month has other events: the servers begin with an older release, and are
upgraded one at a time. The lines that the older release has generated stay in place. No request may
get 503 then, and the older release's history must be kept.
"""
import argparse
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "scripts" / "lib"))

from farm.arrivals import percentile  # noqa: E402  (the path is set above)
from farm.host import die_with_parent  # noqa: E402
from soak_farm import FULL_PERCENT, Farm  # noqa: E402
from soak_month import DAYS, Month, Site  # noqa: E402
from soak_upgrade import Upgrade  # noqa: E402
from soak_visitors import Visitors  # noqa: E402
from soak_watch import Watch  # noqa: E402

# Mounts, loop devices, networks and processes end with the soak, however that ends.
NAMESPACES = ["unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
PHOTOS_A_MINUTE, LEAST_PHOTOS = 50, 30
# Three nodes that share two slow cores keep up with the cache flush of a site with
# DEFAULT_PHOTOS_MAX photos. With OVERLOAD_PHOTOS, they fall behind even on two fast cores.
DEFAULT_PHOTOS_MAX, OVERLOAD_PHOTOS = 150, 1000
MONTH_MINUTES, UPGRADE_MINUTES = 20, 2
# What the visitors' documents and their index entries add to a disk, however few photos there are.
GROWTH_BYTES_A_MINUTE = 35 << 20
FAILURES_SHOWN = 10  # of each event


class Diary:
    """Prints what happens, and counts the failures. Any thread may call fail()."""

    def __init__(self):
        self.failures = []
        self._started = time.monotonic()
        self._before_event = 0

    def say(self, text):
        print(f"{time.monotonic() - self._started:7.1f} s  {text}", flush=True)

    def fail(self, text):
        self.failures.append(text)
        if len(self.failures) - self._before_event <= FAILURES_SHOWN:
            self.say(f"  FAILED: {text}")

    def play(self, title, event):
        """Returns whether the event came to its end."""
        self._before_event = len(self.failures)
        self.say(title)
        started = time.monotonic()
        try:
            event()
        except (AssertionError, OSError, subprocess.SubprocessError) as error:
            self.fail(str(error))
            return False
        self.say(f"  done in {time.monotonic() - started:.1f} s")
        return True


def play_month(month, diary):
    started = time.monotonic()

    def wait_for(day):
        time.sleep(max(0, started + day * month.day_s - time.monotonic()))

    for day, title, event in month.events():
        wait_for(day)
        diary.play(f"day {day}: {title}", event)
    wait_for(DAYS)


def disks(farm):
    return "disks: " + ", ".join(
        f"{server.name} {server.disk.used_percent():.0f} % full" for server in farm.nodes
    )


def summarise(farm, visitors, watch):
    for kind, seconds in sorted(visitors.seconds.items()):
        times = ", ".join(
            f"{name} {percentile(seconds, share) * 1000:.0f} ms"
            for name, share in (("p50", 50), ("p99", 99), ("most", 100))
        )
        print(f"{kind}s: {len(seconds):,} good; {times}")
    print(
        "excused: "
        + (
            ", ".join(f"{kind} {count:,}" for kind, count in sorted(visitors.excused.items()))
            or "nothing"
        )
    )
    print(
        "answered by: "
        + ", ".join(f"{name} {count:,}" for name, count in sorted(visitors.served_by.items()))
    )
    print(
        "unready while in service: "
        + (", ".join(f"{name} {s:.1f} s" for name, s in watch.unready_s.items()) or "none")
    )
    print(disks(farm))
    for server in filter(lambda server: server.running(), farm.nodes):
        status = json.loads(server.http("/v1/status")[1])
        folder = status["folders"][0]
        print(f"{server.name}: barriers since its start: {status.get('barriers', 'none')}")
        print(
            f"{server.name}: {folder['files']:,} files, {folder['conflicts']:,} conflicts, "
            f"history of {folder['history']['versions']:,} versions and "
            f"{100 * folder['history']['bytes'] / farm.disk_bytes:.1f} % of the disk"
        )


def soak(arguments, diary):
    seconds = arguments.minutes * 60
    default_photos = min(int(arguments.minutes * PHOTOS_A_MINUTE), DEFAULT_PHOTOS_MAX)
    site = Site(arguments.photos or max(LEAST_PHOTOS, default_photos))
    folder_bytes = sum(file.size for file in site.at_start())
    growth_bytes = int(arguments.minutes * GROWTH_BYTES_A_MINUTE)
    disk_bytes = max(folder_bytes, growth_bytes) * 100 // arguments.folder_percent
    first_binaries = arguments.upgrade_from or arguments.binaries
    farm = Farm(first_binaries, arguments.inside, disk_bytes, folder_bytes, arguments.patience)
    farm.affinity = arguments.affinity
    farm.optional_steps = (
        arguments.optional_steps or not arguments.affinity or bool(arguments.upgrade_from)
    )
    if arguments.upgrade_from:
        month = Upgrade(farm, site, seconds / DAYS, arguments.binaries)
    else:
        month = Month(farm, site, seconds / DAYS)
    if not diary.play(
        f"three servers get {len(site.at_start()):,} files, {folder_bytes >> 20:,} MiB",
        month.set_up,
    ):
        return
    diary.say(disks(farm))
    visitors = month.visitors = Visitors(
        month.catalogue, site.uploads(), seconds, diary.fail, farm.affinity, farm.optional_steps
    )
    watch = Watch(farm, diary.fail)
    watch.start()
    visitors.start()
    play_month(month, diary)
    diary.play("`verify` passes while the visitors upload", watch.check_verify_passes)
    visitors.stop()
    diary.play("the history has the album's originals", month.check_history)
    diary.play("the uploads in chunks are whole", month.check_appended)
    diary.play("the trees are equal", month.check_trees)
    diary.play("all is well", watch.check_all_is_well)
    watch.stop()
    summarise(farm, visitors, watch)


def in_namespaces(arguments):
    """Runs this program again in NAMESPACES. Keeps the logs of a failed run."""
    scratch = pathlib.Path(tempfile.mkdtemp(prefix="syncline-soak-", dir=arguments.directory))
    scratch.chmod(0o755)
    try:
        status = subprocess.call(
            [*NAMESPACES, sys.executable, "-B", __file__, *sys.argv[1:], "--inside", scratch],
            env={**os.environ, "PATH": os.environ["PATH"] + ":/usr/sbin:/sbin"},
            preexec_fn=die_with_parent,
        )
        if status != 0:
            keep_logs(scratch, arguments.output)
        return status
    finally:
        shutil.rmtree(scratch, ignore_errors=True)


def keep_logs(scratch, output):
    output.mkdir(parents=True, exist_ok=True)
    for pattern in ("*/*.log", "*/web*/*.log", "*/web*/nginx/*.log"):
        for log in scratch.glob(pattern):
            shutil.copy(log, output / "-".join(log.relative_to(scratch).parts[1:]))
    print(f"The logs are in {output}")


def arguments_of():
    parser = argparse.ArgumentParser(
        prog="scripts/soak",
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument(
        "--binaries",
        type=lambda text: pathlib.Path(text).resolve(),
        metavar="DIR",
        default=ROOT / "build" / "release" / "bin",
        help="use the programs in this directory, and build nothing",
    )
    parser.add_argument(
        "--upgrade-from",
        type=lambda text: pathlib.Path(text).resolve(),
        metavar="RELEASE|DIR",
        help="begin with this release, or with the programs in this directory",
    )
    parser.add_argument(
        "--minutes",
        type=float,
        help="length of the month; late events prolong it "
        f"(default: {MONTH_MINUTES}, and {UPGRADE_MINUTES} for an upgrade)",
    )
    parser.add_argument(
        "--photos",
        type=int,
        help="in the folder at the start "
        f"(default: {PHOTOS_A_MINUTE} a minute, up to {DEFAULT_PHOTOS_MAX})",
    )
    parser.add_argument(
        "--overload",
        dest="photos",
        action="store_const",
        const=OVERLOAD_PHOTOS,
        help=f"{OVERLOAD_PHOTOS} photos, which is known to fail on two cores",
    )
    parser.add_argument(
        "--folder-percent",
        type=int,
        default=10,
        metavar="N",
        help="the folder's share of each disk (default: 10)",
    )
    parser.add_argument(
        "--patience",
        type=float,
        default=300,
        metavar="SECONDS",
        help="for the farm to digest an event (default: 300)",
    )
    parser.add_argument(
        "--optional-steps", action="store_true", help="add the barrier and fetch on miss"
    )
    parser.add_argument(
        "--no-affinity",
        dest="affinity",
        action="store_false",
        help="send each request to the next server; implies --optional-steps",
    )
    parser.add_argument("--directory", help="where the disks' images go (default: TMPDIR)")
    parser.add_argument(
        "--output",
        type=pathlib.Path,
        default=ROOT / "build" / "soak",
        help="where the logs of a failed run go",
    )
    parser.add_argument("--inside", help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if arguments.minutes is None:
        arguments.minutes = UPGRADE_MINUTES if arguments.upgrade_from else MONTH_MINUTES
    if arguments.upgrade_from and not (arguments.upgrade_from / "synclined").exists():
        parser.error(f"--upgrade-from: {arguments.upgrade_from} has no synclined")
    if not 1 <= arguments.folder_percent <= FULL_PERCENT:
        parser.error(f"--folder-percent must be 1 to {FULL_PERCENT}")
    if arguments.minutes <= 0 or (arguments.photos is not None and arguments.photos < LEAST_PHOTOS):
        parser.error(f"--minutes must be more than 0, and --photos at least {LEAST_PHOTOS}")
    if os.geteuid() != 0:
        parser.error("namespaces and loop devices need root: run it with sudo")
    return arguments


def main():
    arguments = arguments_of()
    if not arguments.inside:
        return in_namespaces(arguments)
    os.umask(0o022)
    diary = Diary()
    soak(arguments, diary)
    print(f"FAILED {len(diary.failures):,} times" if diary.failures else "passed")
    return 1 if diary.failures else 0


if __name__ == "__main__":
    sys.exit(main())
