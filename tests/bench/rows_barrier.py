"""What the barrier costs a request: with nothing pending, and beside somebody's large upload."""
import selectors
import shutil
import subprocess
import time

from contestant import Failed
from farm import model_site
from hook import UPLOAD, Probe, hooks_of, probing
from inputs import MIB
from rows import Goal, Row, at_least, at_most, remove
from rows_site import bytes_of, check, stage_files, wait_files

TEN, OWN_DISKS = "farm-10", "disks-3"  # stages


class IdleBarrier(Row):
    name = "barrier-idle-3"
    stage = "farm-3"
    servers = 3
    contestants = quick_contestants = ("syncline",)
    key = "p50_ms"
    goals = (
        Goal("p50 <= 0.15 ms", at_most("p50_ms", 0.15)),
        Goal(">= 2,000 a second", at_least("barriers_s", 2000)),
    )
    AT_ONCE = 30  # visitors, spread evenly over the servers

    def title(self):
        return (
            f"a barrier with nothing pending on {self.servers} servers: one visitor, "
            f"then {self.AT_ONCE} at once"
        )

    def measure(self, bench, contestant, run):
        nodes = contestant.cluster.nodes
        with hooks_of(nodes * (self.AT_ONCE // len(nodes))) as hooks:
            for number, hook in enumerate(hooks):  # every server takes visitors
                hook.enter(number)
            reader = Probe(lambda _: hooks[0].enter("reader") == "current")
            for _ in range(10 * self.sizes.uploads):
                reader.once()
            cpu = contestant.cpu()
            good, stale = self._as_many_as_possible(hooks)
        if not good:
            raise Failed("no barrier has succeeded")
        return {
            "p50_ms": reader.ms(50),
            "p99_ms": reader.ms(99),
            "barriers_s": good / self.sizes.barriers_s,
            "cpu_us_each": (contestant.cpu() - cpu) / good * 1e6,
            "gave_up": reader.failed + stale,
        }

    def _as_many_as_possible(self, hooks):
        """Returns the numbers of barriers that kept the promise, and of the others."""
        outcomes = []
        with selectors.DefaultSelector() as selector:
            end = time.perf_counter() + self.sizes.barriers_s
            for number, hook in enumerate(hooks):
                selector.register(hook.socket, selectors.EVENT_READ, number)
                hook.send(number)
            while (left := end - time.perf_counter()) > 0:
                for key, _ in selector.select(left):
                    outcomes.append(hooks[key.data].receive())
                    hooks[key.data].send(key.data)
        return outcomes.count("current"), len(outcomes) - outcomes.count("current")


class IdleBarrierOfTen(IdleBarrier):
    name = "barrier-idle-10"
    stage = TEN
    servers = 10


class Session:
    """A counter in a file that each request rewrites in place, on the next server each time."""

    def __init__(self, name, hooks, folders):
        self._name, self._hooks, self._folders = name, hooks, folders
        self._count = 0

    def step(self, turn):
        """Returns False if an update was lost."""
        server = turn % len(self._hooks)
        self._hooks[server].enter(self._name)
        path = self._folders[server] / self._name
        found = int(path.read_text()) if path.exists() else 0
        path.write_text(f"{found + 1:400}")
        is_right = found == self._count
        self._count = found + 1
        return is_right


class BesideVideo(Row):
    """The probes run from the start of `cp` until every server has the files."""

    name = "barrier-video"
    stage = OWN_DISKS
    contestants = quick_contestants = ("syncline",)
    key = "p99_ms"
    goals = (
        Goal("reader p99 <= 200 ms", at_most("p99_ms", 200)),
        Goal("session p99 <= 200 ms", at_most("session_p99_ms", 200)),
        Goal("no lost update", at_most("lost_updates", 0)),
        Goal("staying uploader p99 <= 20 ms", at_most("staying_p99_ms", 20)),
    )
    ENOUGH_SAMPLES, MOST_UPLOADS, MOST_S = 100, 3, 30

    def files(self, name):
        return [model_site.File(f"{name}/video.mp4", self.sizes.big_bytes)]

    def title(self):
        files = self.files("any")
        what = "a video" if len(files) == 1 else f"{len(files):,} photos"
        return (
            f"a reader and a session beside {what} ({bytes_of(files) / MIB:,.0f} MiB), "
            "3 servers with an ext4 disk each"
        )

    def measure(self, bench, contestant, run):
        nodes, end = contestant.cluster.nodes, time.monotonic() + self.MOST_S
        with hooks_of(nodes) as reading, hooks_of(nodes) as counting, hooks_of(nodes[1:2]) as (
            own,
        ):
            staying = Probe(lambda _: own.enter("staying", UPLOAD) == "current")
            reader = Probe(lambda turn: reading[turn % len(nodes)].enter("reader") == "current")
            session = Probe(Session(f"sess_{run}", counting, contestant.folders).step)
            for number in range(self.MOST_UPLOADS):
                self._upload(contestant, f"{run}-{number}", reader, session, staying)
                if len(session.seconds) >= self.ENOUGH_SAMPLES or time.monotonic() > end:
                    break
        bench.stages.drop(contestant.name, self.stage)  # the history has filled the disks
        return {
            "p50_ms": reader.ms(50),
            "p99_ms": reader.ms(99),
            "gave_up": reader.failed,
            "samples": len(reader.seconds),
            "session_p50_ms": session.ms(50),
            "session_p99_ms": session.ms(99),
            "lost_updates": session.failed,
            "session_steps": len(session.seconds),
            "staying_p99_ms": staying.ms(99),
            "staying_gave_up": staying.failed,
        }

    def _upload(self, contestant, name, *probes):
        files = self.files(name)
        stage_files(contestant, files)
        with probing(*probes), hooks_of(contestant.cluster.nodes[:1]) as (hook,):
            if (outcome := hook.enter(name, UPLOAD)) != "current":
                raise Failed(f"the uploader's barrier says {outcome}")
            subprocess.run(
                ["cp", "-r", contestant.staging / name, contestant.folders[0]], check=True
            )
            wait_files(contestant, files, self.sizes.row_s)
        check(contestant, files)
        shutil.rmtree(contestant.staging / name)
        remove(contestant, name, self.sizes.row_s)


class BesideAlbum(BesideVideo):
    name = "barrier-album"

    def files(self, name):
        return model_site.album(self.sizes.album_photos, name, name)


def disk_bytes(sizes):
    """Returns the size of each disk of OWN_DISKS. The images are sparse."""
    return (BesideVideo.MOST_UPLOADS + 1) * sizes.big_bytes + 4096 * MIB


ROWS = (IdleBarrier, IdleBarrierOfTen, BesideVideo, BesideAlbum)
