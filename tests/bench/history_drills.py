#!/usr/bin/env python3
"""Drills of the history and the mass-change alarm, on real nodes. The defaults are the full sizes.

  rewind    a program rewrites half of the files and deletes the rest; then `syncline rewind`
  kill      the same, with kill -9 of two nodes in the middle
  both      rewind, then kill, on the same files; needs 40 GB
  uploads   delay and CPU of uploads, with the history on and off in turns
  versions  `syncline history` and memory with many versions, on two nodes; needs 7 GB
  alarm     which changes to a site trip the default alarm
"""
import argparse
import concurrent.futures
import json
import os
import pathlib
import random
import re
import shutil
import statistics
import subprocess
import sys
import threading
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "scripts" / "lib"))

import usage  # noqa: E402
from farm import arrivals, cluster, tree  # noqa: E402  (the path is set above)
from farm.clock import mark  # noqa: E402

PATIENCE = 900  # seconds
NOISE = random.randbytes(16 << 20)  # more than any --size


def folder(node):
    return node.status()["folders"][0]


def alarms(node):
    return folder(node)["alarms"]


def configure(farm, **settings):
    """Restarts all nodes with other values in config.toml."""
    for node in farm.nodes:
        node.stop()
        config = node.home / "config.toml"
        for key, value in settings.items():
            config.write_text(re.sub(rf"(?m)^{key} = .*", f"{key} = {value}", config.read_text()))
        node.start()
    farm.wait_linked()


def write(path, size):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(random.randbytes(size))


def settle(farm):
    """Waits until all trees are equal in names, sizes and times."""

    def equal():
        if any(folder(node)["pending"] for node in farm.nodes):
            return False
        first = tree.snapshot(farm.nodes[0].folder)
        return all(tree.snapshot(node.folder) == first for node in farm.nodes[1:])

    cluster.wait_until(equal, "the trees are equal", PATIENCE, 0.1)


def content(number, size):
    """Returns incompressible bytes that differ for each number, at next to no cost."""
    start = number * 4099 % (len(NOISE) - size)
    return number.to_bytes(8, "big") + NOISE[start + 8 : start + size]


def overwrite(path, data):
    """Writes in place, as ransomware does. The file must not be longer than `data`."""
    file = os.open(path, os.O_WRONLY | os.O_CREAT, 0o644)
    os.write(file, data)
    os.close(file)


def numbered_paths(node, files):
    """Returns relative paths, and makes their directories."""
    for n in range(0, files, 500):
        (node.folder / str(n // 500)).mkdir(exist_ok=True)
    return [f"{n // 500}/{n}.jpg" for n in range(files)]


def wait_for_bytes(farm, total):
    """Waits until every node has applied files of that total size. Walks no tree."""

    def has_all(node):
        state = folder(node)
        return state["bytes"] == total and state["pending"] == 0

    for node in farm.nodes:
        cluster.wait_until(lambda: has_all(node), f"{node.name} has {total} bytes", PATIENCE, 0.2)


def cpu_seconds(farm):
    return usage.cpu_seconds([node.process.pid for node in farm.nodes])


def times_unready(farm):
    return sum(node.log.read_text().count("this server is not ready") for node in farm.nodes)


def upload_until(stop, node):
    """Uploads empty files as a site does. Returns (start, end, refusal or None) of each."""
    made = []
    while not stop.wait(0.1):
        path, start = f"new/{time.monotonic_ns()}", time.monotonic()
        write(node.folder / path, 0)
        status, text = node.http("/v1/wait", {"path": path, "timeout_ms": 9000})
        made.append((start, time.monotonic(), None if status == 200 else f"{status} {text}"))
    return made


def check_bytes(farm, paths, size, uploads):
    """Fails unless each node has exactly the original files, and that many uploads."""

    def check(node, first):
        for n, path in enumerate(paths[first : first + 500], first):
            with open(f"{node.folder}/{path}", "rb", buffering=0) as file:
                assert file.read(size + 1) == content(n, size), f"{node.name}: {path} differs"

    def count(node):
        return sum(not entry.is_dir() for _, entry in tree.walk(node.folder))

    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        for node in farm.nodes:
            cluster.wait_until(
                lambda: count(node) == len(paths) + uploads,
                f"{node.name} has all files and no others",
                60,
            )
            list(pool.map(lambda first: check(node, first), range(0, len(paths), 500)))


def fill_and_damage(farm, paths, size):
    """Returns a time at which all was well. An earlier drill may have made the files."""
    root = farm.nodes[0].folder
    if not (root / paths[0]).exists():
        for n, path in enumerate(paths):
            overwrite(f"{root}/{path}", content(n, size))
    wait_for_bytes(farm, len(paths) * size)
    then = mark()
    for n, path in enumerate(paths):
        if n % 2:
            os.unlink(f"{root}/{path}")
        else:
            overwrite(f"{root}/{path}", content(len(paths) + n, size + 16))
    wait_for_bytes(farm, len(paths[::2]) * (size + 16))
    farm.wait_linked(PATIENCE)
    os.sync()
    return then


def rewind(farm, files=100_000, size=50_000, kill=False):
    one, two, three = farm.nodes
    paths = numbered_paths(one, files)
    then = fill_and_damage(farm, paths, size)
    earlier_uploads = len(list(three.folder.glob("new/*")))
    unready, cpu, down, up = times_unready(farm), cpu_seconds(farm), 0, 0
    stop, start = threading.Event(), time.monotonic()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        site = pool.submit(upload_until, stop, three)
        try:
            command = pool.submit(
                one.cli, "rewind", one.folder, "--to", then, "--yes", timeout=PATIENCE
            )
            if kill:
                middle = one.folder / sorted(paths[1::2])[files // 6]
                cluster.wait_until(middle.exists, "a third is back", PATIENCE, 0.002)
                down = time.monotonic()
                for action in (one.kill9, two.kill9, one.start, two.start):
                    action()
                farm.wait_linked(PATIENCE)
                up = time.monotonic()
            assert kill or command.result().returncode == 0, command.result()
            wait_for_bytes(farm, files * size)
            seconds, cpu = time.monotonic() - start, cpu_seconds(farm) - cpu
        finally:
            stop.set()
    made, unready = site.result(), times_unready(farm) - unready
    check_bytes(farm, paths, size, earlier_uploads + len(made))
    refused = [upload for upload in made if upload[2]]
    for begin, end, refusal in refused:
        print(f"refused from {begin - start:.1f} to {end - start:.1f} s: {refusal.strip()}")
    slowest = max((end - begin for begin, end, _ in made), default=0)
    in_outage = sum(begin < up and end > down for begin, end, _ in refused)
    return (
        f"{files} files of {size} bytes are back on three servers in {seconds:.1f} s; "
        f"{len(one.conflicts())} conflicts\n"
        f"{len(refused)} of {len(made)} uploads refused, slowest {slowest * 1e3:.0f} ms; "
        + (
            f"{in_outage} of them in the {up - down:.1f} s until all were ready again"
            if kill
            else f"a node became unready {unready} times; {cpu:.1f} s of CPU"
        )
    )


def kill(farm, **sizes):
    return rewind(farm, kill=True, **sizes)


def time_uploads(farms, names, size):
    """Uploads each file to the farms in turns, so that noise hits them alike.

    Returns for each farm the median delay, and its CPU time per upload, in milliseconds.
    """

    def cpu(farm):
        return usage.idle_cpu_seconds([node.process.pid for node in farm.nodes])

    watches = {farm: arrivals.Arrivals(farm.nodes[1].folder) for farm in farms}
    delays, before = {farm: [] for farm in farms}, {farm: cpu(farm) for farm in farms}
    for name in names:
        data = random.randbytes(size)
        for farm in random.sample(farms, len(farms)):
            start = time.perf_counter()
            overwrite(farm.nodes[0].folder / name, data)
            delays[farm].append(watches[farm].wait(name, PATIENCE, start) - start)
            time.sleep(0.003)
    time.sleep(3)  # replaced files are filed or removed later
    for watch in watches.values():
        watch.close()
    return [
        (statistics.median(delays[farm]) * 1e3, (cpu(farm) - before[farm]) / len(names) * 1e3)
        for farm in farms
    ]


def uploads(farm, files=1000, size=65_536):
    lines = []
    with cluster.Cluster(farm.binaries, parent=farm.directory) as without:
        without.form(3)
        configure(without, days=0, mass_change='"off"')
        for kind in ("new files", "overwrites"):
            figures = time_uploads([farm, without], list(map(str, range(files))), size)
            lines += [
                f"{kind}, {name}: {on:.2f} ms on, {off:.2f} ms off ({on / off - 1:+.0%})"
                for name, on, off in zip(("visible p50", "CPU"), *figures)
            ]
    return "\n".join(lines)


def versions(farm, files=1_000_000, size=100, rounds=50):
    one, two = farm.nodes
    paths = numbered_paths(one, files // rounds)

    def memory():
        time.sleep(15)  # after 10 s an idle node gives back its free memory, except 32 MiB
        own = usage.anonymous_bytes(two.process.pid)
        return f"{own >> 20} + {usage.resident_bytes([two.process.pid]) - own >> 20}"

    def rewrite(turns):
        for turn in turns:
            for n, path in enumerate(paths):
                overwrite(f"{one.folder}/{path}", content(n, size + turn))
            wait_for_bytes(farm, len(paths) * (size + turn))
        used = memory()
        configure(farm)  # tells what the node needs from what its allocator has kept
        return (
            f"{folder(two)['history']['versions']} versions: {used} MiB, restarted {memory()} MiB"
        )

    few, many, times = rewrite(range(4)), rewrite(range(4, rounds + 1)), []
    for path in random.choices(paths, k=21):
        start = time.perf_counter()
        # Not one.json(): its fork of this process takes as long as the command.
        text = subprocess.check_output(
            [farm.binaries / "syncline", "history", path, "--json", "--home", one.home]
        )
        times.append((time.perf_counter() - start) * 1e3)
        listed = json.loads(text)["versions"]
        assert sum(version["restorable"] for version in listed) > rounds, listed
    return (
        f"memory of a node (its own + mapped files) with {few}; with {many}\n"
        f"history PATH: median {statistics.median(times):.0f} ms, slowest {max(times):.0f} ms"
    )


def alarm(farm, files=1000, size=100_000):
    """The site has `files` images, three thumbnails of each, and as many static assets."""
    one, two, _ = farm.nodes
    root = one.folder

    def fill(directory, count, mean):
        for n in range(count):
            write(root / f"{directory}/{n}", int(mean * random.uniform(0.2, 1.8)))

    def rewrite(directory, new_size):
        for path in list((root / directory).iterdir()):
            write(path, int(new_size(path.stat().st_size)))

    cases = [
        ("deployment", False, lambda: fill("assets", files, size / 8)),
        (
            "image optimiser",
            False,
            lambda: rewrite("images", lambda n: n * random.uniform(0.3, 0.99)),
        ),
        ("cache purge", False, lambda: shutil.rmtree(root / "cache")),
        ("renamed directory", False, lambda: (root / "images").rename(root / "media")),
        ("encryption", True, lambda: rewrite("images", lambda n: n + 16)),
        ("rm -rf", True, lambda: [shutil.rmtree(root / d) for d in ("assets", "cache", "images")]),
    ]
    fill("images", files, size), fill("cache", 3 * files, size / 12), fill(
        "assets", files, size / 8
    )
    settle(farm)
    whole, then, lines = folder(two), mark(), []
    for name, is_bad, change in cases:
        configure(farm)  # a new window
        before = tree.snapshot(root)
        change()
        settle(farm)
        after, raised = tree.snapshot(root), alarms(two)
        sizes = [old[1] for path, old in before.items() if old[1] and after.get(path) != old]
        lines.append(
            f"{name}: {len(sizes) / whole['files']:.0%} of the files, "
            f"{sum(sizes) / whole['bytes']:.0%} of the bytes: "
            + (f"alarm about {raised[0]['files']} files" if raised else "no alarm")
        )
        assert bool(raised) == is_bad, lines
        undo = ["reject"] if raised else ["rewind", two.folder, "--to", then, "--remove-new"]
        two.command(*undo, "--yes", timeout=PATIENCE)
        settle(farm)
        assert folder(one)["bytes"] == whole["bytes"] and not alarms(two), lines
    return "\n".join(lines)


def main():
    drills = {drill.__name__: drill for drill in (rewind, kill, uploads, versions, alarm)}
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("drill", choices=[*drills, "both"])
    parser.add_argument("--files", type=int, help="how many files, uploads, or versions")
    parser.add_argument("--size", type=int, help="bytes per file")
    parser.add_argument("--bin", default=ROOT / "build/release/bin", type=pathlib.Path)
    parser.add_argument("--dir", help="where to make the folders")
    parser.add_argument("--keep", action="store_true", help="leave the folders behind")
    options = parser.parse_args()
    sizes = {key: vars(options)[key] for key in ("files", "size") if vars(options)[key]}
    farm = cluster.Cluster(options.bin.resolve(), parent=options.dir)
    try:
        farm.form(2 if options.drill == "versions" else 3)
        configure(farm, max_disk_percent=90, min_free_percent=1)  # all nodes share one disk
        for name in ("rewind", "kill") if options.drill == "both" else (options.drill,):
            print(drills[name](farm, **sizes), flush=True)
    finally:
        farm.close(keep_files=options.keep)


if __name__ == "__main__":
    main()
