"""Things that keep the trees apart. While they last, a status must say so. Afterwards the trees
must become equal.

Each obstacle is a context manager. It gets a directory with the file "d/f" on two nodes, `here`
and `there`, and the second node.
"""
import contextlib
import os
import random
import shutil

from blackbox_status import wait_equal_or_explained

_IGNORED = "*.tmp"


@contextlib.contextmanager
def fifo(here, there, _node):
    os.mkfifo(there / "pipe")
    (here / "d/f").write_text("edited beside a FIFO")
    yield
    os.unlink(there / "pipe")


@contextlib.contextmanager
def ignored_file_in_a_replaced_directory(here, there, _node):
    (there / "d/upload.tmp").write_text("ignored")
    shutil.rmtree(here / "d")
    os.symlink("elsewhere", here / "d")
    yield
    os.unlink(there / "d/upload.tmp")


@contextlib.contextmanager
def paused_folder(here, _there, node):
    node.command("folder", "pause", node.folder.name)
    (here / "d/f").write_text("edited during a pause")
    yield
    node.command("folder", "resume", node.folder.name)


@contextlib.contextmanager
def cut_off_server(_here, there, node):
    node.cluster.isolate(node)
    (there / "d/f").write_text("edited in isolation")
    yield
    node.cluster.reunite(node)


@contextlib.contextmanager
def open_log(_here, there, _node):
    with open(there / "d/f", "ab", buffering=0) as log:
        log.write(b"one more line")
        yield


QUICK = (fifo, paused_folder, cut_off_server)
# A node reports these two only after many retries, or after a minute.
ALL = (*QUICK, ignored_file_in_a_replaced_directory, open_log)


def obstruct(farm, seed, obstacles, deadline):
    """Tries the obstacles one after the other, each on random nodes. Raises AssertionError."""
    rng = random.Random(seed)
    (farm.nodes[0].folder / ".synclineignore").write_text(_IGNORED + "\n")
    farm.wait_equal(
        deadline(30), also=lambda: all(node.status()["folders"][0]["rules"] for node in farm.nodes)
    )
    for obstacle in rng.sample(obstacles, len(obstacles)):
        writer, victim = rng.sample(farm.nodes, 2)
        here, there = (node.folder / obstacle.__name__ for node in (writer, victim))
        (here / "d").mkdir(parents=True)
        (here / "d/f").write_text("first")
        farm.wait_equal(deadline(30))
        with obstacle(here, there, victim):
            wait_equal_or_explained(farm, deadline(90), _IGNORED)
        farm.wait_linked(deadline(30))
        farm.wait_equal(deadline(60))
