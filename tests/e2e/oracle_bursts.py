"""Random bursts of file operations on a few names, so that old names are used again and again."""
import errno
import os
import shutil
import stat
import time
from random import Random

from e2e_case import tree

NAMES = ("a", "b", "c", "old", "new", ".a.tmp")
MODES = (0o745, 0o755, 0o775)  # readable by all: a hard link to a private file is not synced
PATHS_MAX = 300  # above this the application removes everything
LARGE_BYTES = 300_000  # a file of this size changes by a delta


def write(path, data):
    # Always a new file where there are hard links: a write is not seen under the other names.
    if os.path.islink(path) or (os.path.isfile(path) and os.stat(path).st_nlink > 1):
        os.unlink(path)
    with open(path, "wb") as file:
        file.write(data)


def rewrite(path, data, pause):
    """Replaces a file's bytes by as many others, and puts its mtime back after `pause` seconds."""
    old = os.lstat(path)
    if not stat.S_ISREG(old.st_mode) or old.st_nlink > 1:
        return
    with open(path, "wb") as file:
        file.write(Random(data).randbytes(old.st_size))
    time.sleep(pause)
    os.utime(path, ns=(old.st_atime_ns, old.st_mtime_ns))


def remove(path):
    if os.path.isdir(path) and not os.path.islink(path):
        shutil.rmtree(path)
    elif os.path.lexists(path):
        os.unlink(path)


def unpack(path, data):
    for directory in ("a/b", "b", "c/old/a"):
        os.makedirs(f"{path}/{directory}", exist_ok=True)
        write(f"{path}/{directory}/c", data)


def choose(random, existing):
    """Returns one thing that an application does, as [(function, paths, other arguments)]."""
    fresh = "/".join(random.choices(NAMES, k=random.choice((1, 1, 2, 3))))
    path = random.choice(existing) if existing and random.random() < 0.6 else random.choice(NAMES)
    old, new = (os.path.join(os.path.dirname(path), name) for name in ("old", "new"))
    data = random.randbytes(LARGE_BYTES if random.random() < 0.05 else random.randrange(200))

    def on(function, *paths, given=()):
        return function, paths, given

    move_aside = [on(remove, old), on(os.rename, path, old)]
    return random.choice(
        (
            [on(write, fresh, given=[data])],
            [on(write, path, given=[data])],
            [on(write, new, given=[data]), on(os.rename, new, path)],
            [on(unpack, fresh, given=[data])],
            [on(os.rename, path, fresh)],
            [on(remove, path)],
            [on(remove, path), on(write, path, given=[data])],
            [on(remove, path), on(unpack, path, given=[data])],
            [*move_aside, on(remove, old)],
            [*move_aside, on(os.rename, old, path)],
            [*move_aside, on(os.mkdir, path)],
            [on(unpack, new, given=[data]), *move_aside, on(os.rename, new, path), on(remove, old)],
            [on(remove, path), on(lambda link: os.symlink("nowhere", link), path)],
            [on(rewrite, path, given=[data, 0])],
            [on(os.link, path, fresh)],
            [on(os.chmod, path, given=[random.choice(MODES)])],
            [on(time.sleep, given=[random.random() / 200])],
        )
    )


def play(root, operations):
    """Runs the operations below `root`. Returns "ok" or the name of the error for each."""
    outcomes = []
    for function, paths, given in operations:
        try:
            function(*(os.path.join(root, path) for path in paths), *given)
            outcomes.append("ok")
        except OSError as error:
            outcomes.append(errno.errorcode[error.errno])
    return outcomes


def rehearse(random, twin):
    """Makes up a burst and plays it in `twin`. Returns its operations and their outcomes."""
    operations, outcomes = [], []
    for _ in range(random.randrange(5, 40)):
        existing = sorted(path for path, _ in tree.walk(twin))
        if len(existing) > PATHS_MAX:
            more = [(remove, [name], ()) for name in NAMES]
        else:
            more = choose(random, existing)
        operations += more
        outcomes += play(twin, more)
    return operations, outcomes


def edits(random, count):
    """Returns about `count` operations on a few files. A third of them keep size and mtime."""
    names = [f"{directory}/{name}" for directory in "de" for name in "abcdefgh"]
    operations = [(os.makedirs, [directory], [0o755, True]) for directory in "de"]
    for _ in range(count):
        path, other = random.sample(names, 2)
        data = random.randbytes(random.choice((100, LARGE_BYTES)))
        hidden = (rewrite, [path], [data[:16], random.choice((0, 0, random.random() / 50))])
        operations.append(
            random.choice(
                (
                    hidden,
                    hidden,
                    hidden,
                    (write, [path], [data]),
                    (write, [path], [data]),
                    (os.rename, [path, other], []),
                    (os.chmod, [path], [random.choice(MODES)]),
                    (time.sleep, [], [random.random() / 50]),
                    random.choice(((remove, [path], []), (os.utime, [path], []))),
                )
            )
        )
    return operations
