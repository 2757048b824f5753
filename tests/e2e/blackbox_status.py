"""The check that holds whatever has happened to a cluster: once the writes have stopped, the trees
are equal, or some server's status says why not.
"""
import pathlib

from farm import tree
from farm.cluster import wait_until

# "Catching up" is not among them, because it must end. Nor does a conflict or a mass-change alarm
# explain a difference.
_STATES_WITHOUT_REPLICATION = {"down", "stopped", "paused"}


def _entries(node):
    digests = tree.contents(node.folder)
    return {path: (facts, digests.get(path)) for path, facts in tree.snapshot(node.folder).items()}


def silent_differences(farm, ignored=None):
    """Returns the paths that differ although no status names them, or a directory above them.

    A server that the others report as down, stopped or paused is not compared. `ignored` is the
    pattern in .synclineignore.
    """
    statuses = [node.status() for node in farm.nodes if node.running()]
    excused = {
        node.name
        for node in farm.nodes
        if all(
            peer["state"] in _STATES_WITHOUT_REPLICATION
            for status in statuses
            for peer in status["peers"]
            if peer["name"] == node.name
        )
    }
    named = [
        problem["path"] for status in statuses for problem in status["problems"] if problem["path"]
    ]
    trees = [_entries(node) for node in farm.nodes if node.name not in excused]
    differing = [
        pathlib.PurePath(path)
        for path in set().union(*trees)
        if len({entries.get(path) for entries in trees}) > 1
    ]
    return sorted(
        str(path)
        for path in differing
        if not (ignored and path.match(ignored)) and not any(map(path.is_relative_to, named))
    )


def wait_equal_or_explained(farm, timeout, ignored=None):
    """Raises Timeout if a silent difference remains."""
    silent = []

    def holds():
        try:
            silent[:] = silent_differences(farm, ignored)
        except (
            FileNotFoundError,
            NotADirectoryError,
            IsADirectoryError,
        ):  # a node is changing its tree
            return False
        return not silent

    wait_until(
        holds,
        lambda: f"some status says why {len(silent)} paths differ: {silent[:8]}",
        timeout,
        interval=0.1,
    )
