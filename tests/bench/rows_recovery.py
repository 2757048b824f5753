"""What the recovery commands cost with many files, and with many conflicts."""
import contextlib
import datetime
import pathlib
import resource
import shutil
import time

import judge
from contestant import Failed, wait_until
from inputs import write
from rows import Goal, Row, at_most

FILES_OF_A_DIRECTORY = 100
NAMED_PATHS = 1_000
SINGLE_DROPS = 30


def numbered_paths(directory, count):
    return [f"{directory}/{n // FILES_OF_A_DIRECTORY}/{n}.jpg" for n in range(count)]


def write_files(folder, paths, text):
    for path in paths:
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        write(folder / path, f"{text} {path}".encode())


def moment():
    """Returns a time that lies clearly between the changes before and after the call."""
    time.sleep(0.5)
    now = datetime.datetime.now(datetime.timezone.utc).isoformat()
    time.sleep(0.5)
    return now


class RecoveryRow(Row):
    """Each measurement gets new nodes, because it leaves a large history behind."""

    stage = "recovery"
    time_factor = 3

    def measure(self, bench, contestant, run):
        try:
            return self.measure_once(contestant)
        finally:
            bench.stages.drop(contestant.name, self.stage)

    def measure_once(self, contestant):
        raise NotImplementedError

    def command(self, node, *words):
        return node.command(*words, timeout=self.sizes.row_s)

    def sync(self, node, *options):
        self.command(node, "wait", node.folder, "--timeout", f"{self.sizes.row_s:.0f}s", *options)

    def upload(self, node, paths):
        self.command(node, "config", "set", "mass_change", "off", "--yes")
        write_files(node.folder, paths, "photo")
        self.sync(node)

    def cpu_of(self, contestant, *words):
        """Returns the CPU seconds of a command of the first node, and of all nodes meanwhile."""

        def used():
            own = resource.getrusage(resource.RUSAGE_CHILDREN)
            return own.ru_utime + own.ru_stime + contestant.idle_cpu()

        contestant.settle(self.sizes.row_s)
        before = used()
        self.command(contestant.cluster.nodes[0], *words)
        return used() - before


class SearchGrowth(RecoveryRow):
    name = "recovery-search"
    key = "deleted_times"
    goals = (
        Goal("deleted <= 13 times", at_most("deleted_times", 13)),
        Goal("restore <= 13 times", at_most("restore_times", 13)),
        Goal("rewind <= 13 times", at_most("rewind_times", 13)),
    )

    def title(self):
        files = self.sizes.resident_files
        return f"CPU of `deleted PATTERN` and of dry runs, from {files // 10:,} to {files:,} files"

    def measure_once(self, contestant):
        node, files = contestant.cluster.nodes[0], self.sizes.resident_files
        few = self._search(contestant, node, "a", files // 10)
        self.command(node, "history", "purge", node.folder / "a", "--yes")
        many = self._search(contestant, node, "b", files)
        return {f"{name}_times": many[name] / few[name] for name in few} | {
            "cpu": sum(many.values())
        }

    def _search(self, contestant, node, directory, count):
        self.upload(node, numbered_paths(directory, count))
        before, target = moment(), node.folder / directory
        shutil.rmtree(target)
        judge.wait_gone(contestant.folders[1] / directory, self.sizes.row_s)
        self.sync(node)
        return {
            "deleted": self.cpu_of(contestant, "deleted", "*.jpg"),
            "restore": self.cpu_of(contestant, "restore", target, "--dry-run"),
            "rewind": self.cpu_of(contestant, "rewind", target, "--to", before, "--dry-run"),
        }


class RestoreSelection(RecoveryRow):
    name = "recovery-selection"
    goals = (
        Goal("a period <= 2 times a directory", at_most("period_times", 2)),
        Goal("named paths <= 2 times a directory", at_most("named_times", 2)),
    )

    def title(self):
        return f"restore of {self._count():,} files as a directory, by a period and by their paths"

    def _count(self):
        return min(NAMED_PATHS, self.sizes.small_files // 10)

    def measure_once(self, contestant):
        node = contestant.cluster.nodes[0]
        whole, period, named = (numbered_paths(name, self._count()) for name in "abc")
        others = [f"{pathlib.PurePath(path).parent}/other" for path in period]
        others = sorted(set(others))
        self.upload(node, whole + period + named + others)
        start = moment()
        self._delete(contestant, whole + period + named)
        until = moment()
        self._delete(contestant, others)
        seconds = self._restore(contestant, whole, node.folder / "a")
        options = ("--deleted-from", start, "--deleted-until", until)
        by_period = self._restore(contestant, period, node.folder / "b", *options)
        if any((node.folder / path).exists() for path in others):
            raise Failed("a file that was deleted after the period is back")
        by_name = self._restore(contestant, named, *(node.folder / path for path in named))
        return {"s": seconds, "period_times": by_period / seconds, "named_times": by_name / seconds}

    def _delete(self, contestant, paths):
        for path in paths:
            (contestant.folders[0] / path).unlink()
        for path in paths:
            judge.wait_gone(contestant.folders[1] / path, self.sizes.row_s)

    def _restore(self, contestant, paths, *words):
        contestant.settle(self.sizes.row_s)
        started = time.perf_counter()
        self.command(contestant.cluster.nodes[0], "restore", *words, "--yes")
        seconds = time.perf_counter() - started
        for path in paths:
            judge.check_equal(*(folder / path for folder in contestant.folders))
        return seconds


def open_conflicts(node):
    return node.ask("conflicts", limit=1)["total"]


class ConflictsRow(RecoveryRow):
    def count(self):
        return 2 * self.sizes.small_files

    @contextlib.contextmanager
    def _stopped(self, contestant, node):
        contestant.stop_node(node)
        yield
        contestant.start_node(node)
        node.wait_answering(self.sizes.row_s)

    def make_conflicts(self, contestant, directory, count):
        """Each server writes the files while the other one is stopped."""
        nodes = first, second = contestant.cluster.nodes
        paths, expected = numbered_paths(directory, count), open_conflicts(first) + count
        with self._stopped(contestant, second):
            write_files(first.folder, paths, "loser")
            self.sync(first, "--nodes", "1")
            with self._stopped(contestant, first):
                write_files(second.folder, paths, "winner")
        wait_until(
            lambda: all(open_conflicts(node) == expected for node in nodes),
            f"{expected:,} conflicts",
            self.sizes.row_s,
            interval=0.25,
        )
        self.sync(first)
        contestant.settle(self.sizes.row_s)


class DropOne(ConflictsRow):
    name = "conflict-drop"
    key = "cpu_ms_each"
    goals = (Goal("<= 2 times", at_most("drop_times", 2)),)

    def title(self):
        return f"CPU of the nodes for one `conflicts drop` among {self.count():,}, and among 200"

    def measure_once(self, contestant):
        self.make_conflicts(contestant, "a", 200)
        few = self._cpu_of_a_drop(contestant)
        self.make_conflicts(contestant, "b", self.count() - 200 + SINGLE_DROPS)
        many = self._cpu_of_a_drop(contestant)
        return {"cpu_ms_each": many * 1000, "drop_times": many / few}

    def _cpu_of_a_drop(self, contestant):
        """Returns the median, because the nodes also have periodic work."""
        node, costs = contestant.cluster.nodes[0], []
        for conflict in node.ask("conflicts", limit=SINGLE_DROPS)["conflicts"]:
            before = contestant.idle_cpu()
            self.command(node, "conflicts", "drop", conflict["id"])
            costs.append(contestant.idle_cpu() - before)
        return sorted(costs)[len(costs) // 2]


class DropAll(ConflictsRow):
    name = "conflict-drop-all"
    goals = (Goal("<= 10 s", at_most("s", 10)),)

    def title(self):
        return f"`conflicts drop --all` of {self.count():,}, until no server lists one"

    def measure_once(self, contestant):
        nodes = contestant.cluster.nodes
        self.make_conflicts(contestant, "a", self.count())
        cpu, started = contestant.cpu(), time.perf_counter()
        self.command(nodes[0], "conflicts", "drop", "--all")
        wait_until(
            lambda: not any(map(open_conflicts, nodes)), "no conflict is left", self.sizes.row_s
        )
        seconds = time.perf_counter() - started
        contestant.settle(self.sizes.row_s)
        return {"s": seconds, "cpu": contestant.cpu() - cpu}


ROWS = (SearchGrowth, RestoreSelection, DropOne, DropAll)
