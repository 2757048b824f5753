#!/usr/bin/env python3
"""Drills of the history and the brake, on three real nodes. The defaults are the full sizes.

  rewind    a program rewrites half of the files and deletes the rest; then `syncline rewind`
  kill      the same, with kill -9 of two nodes in the middle
  uploads   delay and CPU of uploads, with the history on and off in turns
  versions  `syncline history` and memory with many versions
  brake     which changes to a site trip the default brake
"""
import argparse
import concurrent.futures
import datetime
import os
import pathlib
import random
import re
import shutil
import statistics
import sys
import threading
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "scripts" / "lib"))

import usage  # noqa: E402
from farm import arrivals, cluster, tree  # noqa: E402  (the path is set above)

PATIENCE = 900  # seconds


def mark():
    """Returns the time in RFC 3339. No change falls into the same millisecond."""
    time.sleep(0.005)
    now = datetime.datetime.now(datetime.timezone.utc).isoformat()
    time.sleep(0.005)
    return now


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


def upload_until(stop, node):
    """Uploads empty files as a site does. Returns how many it made, and how many were refused."""
    made = refused = 0
    while not stop.wait(0.1):
        made += 1
        write(node.folder / f"new/{made}", 0)
        refused += node.http("/v1/wait", {"path": f"new/{made}", "timeout_ms": 9000})[0] != 200
    return made, refused


def rewind(farm, files=100_000, size=50_000, kill=False):
    one, two, three = farm.nodes
    paths = [one.folder / f"{n // 500}/{n}.jpg" for n in range(files)]
    for path in paths:
        write(path, size)
    settle(farm)
    good, then = tree.contents(one.folder), mark()
    for n, path in enumerate(paths):
        path.unlink() if n % 2 else write(path, size + 16)
    settle(farm)
    os.sync()

    def is_back(node):
        state = folder(node)
        return state["bytes"] == files * size and state["files"] >= files and state["pending"] == 0

    stop, start = threading.Event(), time.monotonic()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        site = pool.submit(upload_until, stop, three)
        try:
            command = pool.submit(one.cli, "rewind", one.folder, "--to", then, "--yes",
                                  timeout=PATIENCE)
            if kill:
                cluster.wait_until(paths[files // 3 | 1].exists, "a third is back", PATIENCE, 0.002)
                for action in (one.kill9, two.kill9, one.start, two.start):
                    action()
                farm.wait_linked(PATIENCE)
            assert kill or command.result().returncode == 0, command.result()
            cluster.wait_until(lambda: all(map(is_back, farm.nodes)), "all is back", PATIENCE, 0.2)
            seconds = time.monotonic() - start
        finally:
            stop.set()
    made, refused = site.result()
    settle(farm)
    good.update({f"new/{n + 1}": tree.digest(b"") for n in range(made)})
    for node in farm.nodes:
        assert tree.contents(node.folder) == good, f"{node.name} has other bytes"
    return (f"{files} files of {size} bytes are back on three servers in {seconds:.1f} s; "
            f"{refused} of {made} uploads refused; {len(one.conflicts())} conflicts")


def kill(farm, **sizes):
    return rewind(farm, kill=True, **sizes)


def time_uploads(farm, names, size):
    """Returns the median delay, and the CPU time of all nodes per upload, in milliseconds."""
    pids = [node.process.pid for node in farm.nodes]
    watch, delays = arrivals.Arrivals(farm.nodes[1].folder), []
    cpu = usage.idle_cpu_seconds(pids)
    for name in names:
        start = time.perf_counter()
        write(farm.nodes[0].folder / name, size)
        delays.append(watch.wait(name, PATIENCE, start) - start)
        time.sleep(0.005)
    time.sleep(3)  # replaced files are filed or removed later
    watch.close()
    return statistics.median(delays) * 1e3, (usage.idle_cpu_seconds(pids) - cpu) / len(names) * 1e3


def uploads(farm, files=500, size=65_536, turns=5):
    results = {}
    with cluster.Cluster(farm.binaries, parent=farm.directory) as without:
        without.form(3)
        configure(without, days=0, brake='"off"')
        for turn in range(turns):
            for kind in ("new files", "overwrites"):
                for each in (farm, without)[::-1 if turn % 2 else 1]:
                    figures = time_uploads(each, [f"{turn}-{n}" for n in range(files)], size)
                    results.setdefault(kind, {}).setdefault(each, []).append(figures)
    lines = []
    for kind, runs in results.items():
        for i, name in enumerate(("visible p50", "CPU")):
            on, off = (statistics.median(run[i] for run in runs[each]) for each in (farm, without))
            lines.append(f"{kind}, {name}: {on:.2f} ms on, {off:.2f} ms off ({on / off - 1:+.0%})")
    return "\n".join(lines)


def versions(farm, files=1_000_000, size=100, rounds=50):
    one, two, _ = farm.nodes
    paths = [f"{n // 500}/{n}" for n in range(files // rounds)]

    def memory():
        time.sleep(15)  # after 10 s an idle node gives back its free memory, except 32 MiB
        return usage.resident_bytes([two.process.pid]) >> 20

    def rewrite(times):
        for _ in range(times):
            for path in paths:
                write(one.folder / path, size)
            settle(farm)
        used = memory()
        configure(farm)
        return f"{folder(two)['history']['versions']} versions: {used} MiB, restarted {memory()} MiB"

    few, many, times = rewrite(2), rewrite(rounds - 1), []
    for path in random.choices(paths, k=21):
        start = time.perf_counter()
        listed = one.json("history", path)["versions"]
        times.append((time.perf_counter() - start) * 1e3)
        assert sum(version["restorable"] for version in listed) > rounds, listed
    return (f"memory of a node with {few}; with {many}\n"
            f"history PATH: median {statistics.median(times):.0f} ms, slowest {max(times):.0f} ms")


def brake(farm, files=1000, size=100_000):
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
        ("image optimiser", False, lambda: rewrite("images", lambda n: n * random.uniform(.3, .99))),
        ("cache purge", False, lambda: shutil.rmtree(root / "cache")),
        ("renamed directory", False, lambda: (root / "images").rename(root / "media")),
        ("encryption", True, lambda: rewrite("images", lambda n: n + 16)),
        ("rm -rf", True, lambda: [shutil.rmtree(root / d) for d in ("assets", "cache", "images")]),
    ]
    fill("images", files, size), fill("cache", 3 * files, size / 12), fill("assets", files, size / 8)
    settle(farm)
    whole, then, lines = folder(two), mark(), []
    for name, is_bad, change in cases:
        configure(farm)  # a new window
        before = tree.snapshot(root)
        change()
        settle(farm)
        after, raised = tree.snapshot(root), alarms(two)
        sizes = [old[1] for path, old in before.items() if old[1] and after.get(path) != old]
        lines.append(f"{name}: {len(sizes) / whole['files']:.0%} of the files, "
                     f"{sum(sizes) / whole['bytes']:.0%} of the bytes: "
                     + (f"alarm after {raised[0]['files']} files" if raised else "no alarm"))
        assert bool(raised) == is_bad, lines
        undo = ["reject"] if raised else ["rewind", two.folder, "--to", then, "--remove-new"]
        two.command(*undo, "--yes", timeout=PATIENCE)
        settle(farm)
        assert folder(one)["bytes"] == whole["bytes"] and not alarms(two), lines
    return "\n".join(lines)


def main():
    drills = {drill.__name__: drill for drill in (rewind, kill, uploads, versions, brake)}
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("drill", choices=drills)
    parser.add_argument("--files", type=int, help="how many files, uploads per turn, or versions")
    parser.add_argument("--size", type=int, help="bytes per file")
    parser.add_argument("--bin", default=ROOT / "build/release/bin", type=pathlib.Path)
    parser.add_argument("--dir", help="where to make the folders")
    options = parser.parse_args()
    sizes = {key: vars(options)[key] for key in ("files", "size") if vars(options)[key]}
    with cluster.Cluster(options.bin.resolve(), parent=options.dir) as farm:
        farm.form(3)
        print(drills[options.drill](farm, **sizes), flush=True)


if __name__ == "__main__":
    main()
