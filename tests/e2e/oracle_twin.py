"""The oracles' judge: a twin of the synced folder, which gets the same operations but has no node.
"""
import os
import stat

from e2e_case import tree


def describe(folder):
    """Returns {path: (type and mode, digest or link target)}. Times differ between twins."""
    result = {}
    for path, (mode, _, _, target) in tree.snapshot(folder).items():
        if stat.S_ISREG(mode):
            with open(os.path.join(folder, path), "rb") as file:
                target = tree.digest(file.read())
        result[path] = (stat.filemode(mode), target)
    return result


def assert_same(expected, found, what):
    """Raises an AssertionError that lists the first differences of two {path: anything}."""
    lines = [
        f"{path}: expected {expected.get(path)}, found {found.get(path)}"
        for path in sorted(expected.keys() | found.keys())
        if expected.get(path) != found.get(path)
    ]
    if lines:
        raise AssertionError("\n  ".join([f"{what}: {len(lines)} paths differ", *lines[:10]]))
