"""The everyday work on a whole tree of small files, from the start of the command."""
import os
import pathlib
import random
import subprocess
import time
from typing import Any

import inputs
import judge
from contestant import Contestant
from rows import Goal, Row, costs, flush, publish, ratio_at_most, remove

FILE_BYTES = 4 * inputs.KIB
FILES_PER_DIRECTORY = 500
TREE = "tree"  # the key in `contestant.notes` of the name of the tree that is in the folders
A_THIRD_OF_THE_CPU = Goal("CPU <= 1/3 x release 1.8.0", ratio_at_most("cpu", "old", 1 / 3))


def write_tree(top: pathlib.Path, files: int, seed: str) -> None:
    """Makes the files, or overwrites them in place."""
    source = random.Random(seed)
    for number in range(files):
        directory = top / str(number // FILES_PER_DIRECTORY)
        if number % FILES_PER_DIRECTORY == 0:
            directory.mkdir(parents=True, exist_ok=True)
        inputs.write(directory / f"{number}.bin", source.randbytes(FILE_BYTES))


class Chore(Row):
    """Rows that follow each other share one tree, because it takes long to make."""

    contestants: tuple[str, ...] = ("syncline", "rsync", "rsync+ssh")
    goals: tuple[Goal, ...] = (
        Goal("time <= 0.75 x rsync over ssh", ratio_at_most("s", "rsync+ssh", 0.75)),
        A_THIRD_OF_THE_CPU,
    )
    what = ""

    def files(self) -> int:
        return int(3 * self.sizes.small_files)

    def title(self) -> str:
        return f"{self.files():,} files of 4 KiB: {self.what}"

    def measure(self, bench: Any, contestant: Contestant, run: str) -> dict[str, float]:
        self.prepare(contestant, run)
        contestant.settle(self.sizes.row_s)
        flush()
        source, target = contestant.folders[:2]
        figures: dict[str, float] = {}
        with costs(contestant, figures):
            started = time.perf_counter()
            name = self.act(contestant, source / contestant.notes.get(TREE, ""), run)
            figures["written_s"] = time.perf_counter() - started
            if not contestant.watches:
                contestant.sync()
            figures["s"] = self.wait(source / name, target / name) - started
        self.finish(contestant, name)
        return figures

    def prepare(self, contestant: Contestant, run: str) -> None:
        if TREE in contestant.notes:
            return
        write_tree(contestant.staging / TREE, self.files(), run)
        publish(contestant, contestant.staging / TREE, run)
        source, target = contestant.folders[:2]
        judge.wait_listing(judge.listing(source / run), target / run, self.sizes.row_s)
        contestant.notes[TREE] = run

    def act(self, contestant: Contestant, tree: pathlib.Path, run: str) -> str:
        """Does the work on the first host, and returns the name of the tree with the result."""
        raise NotImplementedError

    def wait(self, source: pathlib.Path, target: pathlib.Path) -> float:
        """Returns perf_counter() at the moment when the second host shows the result."""
        return float(judge.wait_each_file(source, target, self.sizes.row_s))

    def finish(self, contestant: Contestant, name: str) -> None:
        judge.check_equal(*(folder / name for folder in contestant.folders))
        contestant.notes[TREE] = name


class MoveIn(Chore):
    name = "tree-move"
    what = "the tree is moved in"

    def prepare(self, contestant: Contestant, run: str) -> None:
        if TREE in contestant.notes:
            remove(contestant, contestant.notes.pop(TREE), self.sizes.row_s)
        write_tree(contestant.staging / TREE, self.files(), run)

    def act(self, contestant: Contestant, tree: pathlib.Path, run: str) -> str:
        os.rename(contestant.staging / TREE, contestant.folders[0] / run)
        return run


class Copy(Chore):
    name = "tree-copy"
    what = "`cp -a` inside the folder"

    def act(self, contestant: Contestant, tree: pathlib.Path, run: str) -> str:
        inputs.copy(tree, tree.with_name(run))
        return run

    def finish(self, contestant: Contestant, name: str) -> None:
        judge.check_equal(*(folder / name for folder in contestant.folders))
        remove(contestant, name, self.sizes.row_s)


class Overwrite(Chore):
    name = "tree-overwrite"
    what = "every file is overwritten"

    def act(self, contestant: Contestant, tree: pathlib.Path, run: str) -> str:
        write_tree(tree, self.files(), f"new {run}")
        return tree.name


class Chmod(Chore):
    name = "tree-chmod"
    what = "`chmod -R`"
    goals = (
        Goal("time <= 2 x rsync over ssh", ratio_at_most("s", "rsync+ssh", 2)),
        A_THIRD_OF_THE_CPU,
    )

    def act(self, contestant: Contestant, tree: pathlib.Path, run: str) -> str:
        change = "g-w" if tree.stat().st_mode & 0o020 else "g+w"
        subprocess.run(["chmod", "-R", change, tree], check=True)
        return tree.name


class Rename(Chore):
    name = "tree-rename"
    what = "the directory is renamed"

    def act(self, contestant: Contestant, tree: pathlib.Path, run: str) -> str:
        self.old_name = tree.name
        tree.rename(tree.with_name(run))
        return run

    def wait(self, source: pathlib.Path, target: pathlib.Path) -> float:
        super().wait(source, target)
        return float(judge.wait_gone(target.with_name(self.old_name), self.sizes.row_s))


class Remove(Chore):
    name = "tree-remove"
    what = "`rm -rf`"

    def act(self, contestant: Contestant, tree: pathlib.Path, run: str) -> str:
        subprocess.run(["rm", "-rf", tree], check=True)
        return tree.name

    def wait(self, source: pathlib.Path, target: pathlib.Path) -> float:
        return float(judge.wait_gone(target, self.sizes.row_s))

    def finish(self, contestant: Contestant, name: str) -> None:
        del contestant.notes[TREE]


class Flush(Remove):
    """The goal is half of the CPU time of the row before."""

    name = "tree-flush"
    what = "`rm -rf` of a cache"
    contestants = ("syncline",)
    goals = ()

    def prepare(self, contestant: Contestant, run: str) -> None:
        super().prepare(contestant, run)
        first = getattr(contestant, "cluster").nodes[0]
        first.command("cache", "add", f"/{contestant.notes[TREE]}/", "--yes")


ROWS = (MoveIn, Copy, Overwrite, Chmod, Rename, Remove, Flush)
