"""Operations on whole directories, which fill the nodes' queues, while a node dies or is cut off.

Two servers work at once, each in a directory of its own. The operations are rehearsed in a plain
directory first. In the end every tree must equal that twin, and no system call may have failed.
"""
import concurrent.futures
import itertools
import os
import random
import shutil
import time

from farm import tree

from blackbox_status import wait_equal_or_explained
from oracle_bursts import play, write


def _append(path, data):
    with open(path, "ab") as file:
        file.write(data)


class Site:
    """Makes up the operations in `twin`. Its directories have up to `files` files."""

    def __init__(self, twin, seed, files):
        self.twin, self.random, self.files = twin, random.Random(seed), files
        self.numbers = itertools.count()
        self.calls = []
        twin.mkdir(parents=True)

    def rehearse(self):
        """Returns the names of a few operations, and their calls for oracle_bursts.play()."""
        operations = (
            self.refill,
            self.move,
            self.move_and_back,
            self.move_and_make_again,
            self.move_and_link,
            self.nest,
            self.swap,
            self.deploy,
            self.chmod,
            self.append,
            self.replace_files,
            self.gather_files,
            self.rotate_files,
            self.files_to_directories,
            self.directory_to_file,
        )
        chosen = self.random.sample(operations, 3)
        self.calls = []
        for operation in chosen:
            while len(self.albums()) < 2:
                self.fill(self.fresh())
            operation(self.random.choice(self.albums()))
            self.pause()
        return [operation.__name__ for operation in chosen], self.calls

    def call(self, function, *paths, given=()):
        function(*(self.twin / path for path in paths), *given)
        self.calls.append((function, paths, given))

    def pause(self):
        """Lets the next call meet the node at varying stages of its work."""
        self.calls.append((time.sleep, (), [self.random.choice((0, 0, 0.02, 0.3))]))

    def fresh(self):
        """Scans go by name, so new names sort both before and after the old ones."""
        return f"{self.random.choice('akz')}{next(self.numbers)}"

    def data(self):
        return self.random.randbytes(self.random.choices((0, 300, 300_000), (3, 200, 1))[0])

    def files_in(self, album):
        return sorted(
            f"{album}/{path}" for path, entry in tree.walk(self.twin / album) if entry.is_file()
        )

    def albums(self):
        return sorted(
            entry.name
            for entry in os.scandir(self.twin)
            if entry.is_dir(follow_symlinks=False) and self.files_in(entry.name)
        )

    def fill(self, album):
        in_each = self.random.choice((5, 50, self.files))
        for number in range(self.random.randint(self.files // 2, self.files)):
            if number % in_each == 0:
                self.call(os.makedirs, f"{album}/{number // in_each}")
            self.call(write, f"{album}/{number // in_each}/{number}.jpg", given=[self.data()])

    def refill(self, album):
        self.call(shutil.rmtree, album)
        self.fill(album)

    def move(self, album):
        name = self.fresh()
        self.call(os.rename, album, name)
        return name

    def move_and_back(self, album):
        name = self.move(album)
        self.pause()
        self.call(os.rename, name, album)

    def move_and_make_again(self, album):
        name = self.move(album)
        self.call(os.mkdir, album)
        return name

    def move_and_link(self, album):
        name = self.move(album)
        self.call(lambda link: os.symlink(name, link), album)

    def nest(self, album):
        self.call(os.rename, self.move_and_make_again(album), f"{album}/0")

    def swap(self, album):
        other = next(name for name in self.albums() if name != album)
        aside = self.move(album)
        self.call(os.rename, other, album)
        self.call(os.rename, aside, other)

    def deploy(self, album):
        release = self.fresh()
        self.fill(release)
        self.pause()
        previous = self.move(album)
        self.call(os.rename, release, album)
        self.call(shutil.rmtree, previous)

    def chmod(self, album):
        mode = self.random.choice((0o600, 0o640, 0o664))
        for path in self.files_in(album):
            self.call(os.chmod, path, given=[mode])

    def append(self, album):
        for path in self.files_in(album):
            self.call(_append, path, given=[self.data()])

    def replace_files(self, album):
        for path in self.files_in(album):
            temporary = f"{album}/.{self.fresh()}.part"
            self.call(write, temporary, given=[self.data()])
            self.call(os.rename, temporary, path)

    def gather_files(self, album):
        target = self.fresh()
        self.call(os.mkdir, target)
        for path in self.files_in(album):
            self.call(os.rename, path, f"{target}/{self.fresh()}")

    def rotate_files(self, album):
        names = [f"{album}/{self.fresh()}", *self.files_in(album)]
        for free, path in zip(names, names[1:]):
            self.call(os.rename, path, free)

    def files_to_directories(self, album):
        for path in self.files_in(album)[::3]:
            self.nest(path)

    def directory_to_file(self, album):
        self.call(shutil.rmtree, album)
        self.call(write, album, given=[self.data()])


def _without_times(directory):
    digests = tree.contents(directory)
    return {
        path: (mode, target, digests.get(path))
        for path, (mode, _, _, target) in tree.snapshot(directory).items()
    }


def _work(directory, calls):
    failed = [
        (paths, outcome)
        for (_, paths, _), outcome in zip(calls, play(directory, calls))
        if outcome != "ok"
    ]
    if failed:
        raise AssertionError(f"{len(failed)} calls have failed in {directory}: {failed[:5]}")


def _play_round(farm, plans, rng, deadline):
    """`plans` is {directory: calls}. Returns when the trees are equal again."""
    victim = rng.choice(farm.nodes)
    fault = rng.choice((victim.kill9, lambda: farm.isolate(victim), lambda: None))
    calls = rng.choice(list(plans.values()))
    calls.insert(rng.randrange(len(calls)), (fault, (), ()))
    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(_work, plans, plans.values()))
    wait_equal_or_explained(farm, deadline(90))
    farm.reunite(victim)
    if not victim.running():
        victim.start()
    farm.wait_linked(deadline(90))
    farm.wait_equal(deadline(90))


def bulk(farm, seed, rounds, files, deadline):
    """Returns the names of the operations. Raises AssertionError, which names them too."""
    rng = random.Random(seed)
    sites = [
        Site(farm.directory / "twin" / name, rng.random(), files) for name in ("left", "right")
    ]
    for (
        node
    ) in farm.nodes:  # or a node that was down while its files were deleted would stop and ask
        node.command("config", "set", "mass_delete_percent", "100")
    for site in sites:
        (farm.nodes[0].folder / site.twin.name).mkdir()
    farm.wait_equal(deadline(30))
    played = []
    for _ in range(rounds):
        plans = {}
        for site, node in zip(sites, rng.sample(farm.nodes, len(sites))):
            names, plans[node.folder / site.twin.name] = site.rehearse()
            played += names
        try:
            _play_round(farm, plans, rng, deadline)
        except AssertionError as error:
            raise AssertionError(f"after {played}: {error}") from error
        wanted, found = _without_times(farm.directory / "twin"), _without_times(
            farm.nodes[0].folder
        )
        wrong = sorted(
            path for path in wanted.keys() | found.keys() if wanted.get(path) != found.get(path)
        )
        if wrong:
            raise AssertionError(
                f"after {played}: {len(wrong)} paths differ from the twin: {wrong[:8]}"
            )
    return played
