#!/usr/bin/env python3
"""Checks that each folder of the product includes only the folders that this table allows, that
those come before it, and that ARCHITECTURE.md lists the folders in the same order.
"""
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
STORAGE = ["storage/disk", "storage/kv", "storage/index", "storage/folder", "storage/watch"]

# Every folder that comes after one of these may include it, without naming it below.
COMMON = [
    "protocol/text",
    "protocol",
    "protocol/crypto",
    "protocol/delta",
    "protocol/control",
    "storage/posix",
    "storage/win32",
]
FOLDER = ["node/folder/context", "node/folder/recovery", "node/folder"]

# The lowest layer comes first. A sub-folder without a row counts as its parent.
MAY_INCLUDE = {
    **{layer: [] for layer in COMMON},
    "storage/disk": [],
    "storage/kv": [],
    "storage/index": ["storage/kv", "storage/disk"],
    "storage/folder": ["storage/disk"],
    "storage/watch": ["storage/disk", "storage/index"],
    "node/loop": [],
    "node/link": ["node/loop"],
    # The replica uses their value types, never a Folder or a Watcher: it does no IO.
    "node/replica": ["storage/disk", "storage/index", "storage/folder", "storage/watch"],
    # No IO either: the simulator runs it.
    "node/membership": ["storage/index", "node/replica"],
    **{layer: [*STORAGE, "node/loop", "node/replica", *FOLDER] for layer in FOLDER},
    "node/server": [*STORAGE, "node/loop"],
    "node/home": ["storage/disk", "storage/folder", "node/link", "node/replica", "node/membership"],
    "node/relay": ["node/loop", "node/server"],
    "node/check": ["storage/disk", "storage/watch", "node/loop"],
    "node/daemon": [
        *STORAGE,
        "node/loop",
        "node/link",
        "node/replica",
        *FOLDER,
        "node/membership",
        "node/server",
        "node/home",
    ],
    "node/main.cpp": [
        "node/check",
        "node/loop",
        "node/link",
        "node/home",
        "node/daemon",
        "node/relay",
    ],
    "cli": [],
}

# The parts of node/replica, lowest first. A part may include only the parts before it.
REPLICA_PARTS = [
    "api",
    "base",
    "ledger",
    "peers",
    "contents",
    "observer",
    "applier",
    "tree",
    "retention",
    "archive",
    "mass_change",
    "history",
    "health",
    "barrier",
    "queries",
    "dispatcher.h",
    "replica.h",
    "runs",
]
# The same for node/daemon.
DAEMON_PARTS = ["drivers", "cluster", "folders", "monitoring", "commands", "traffic"]
PARTS = {("node", "replica"): REPLICA_PARTS, ("node", "daemon"): DAEMON_PARTS}


def points_up(file, included):
    parts = PARTS.get(file.parts[:2])
    if not parts or file.parts[:2] != included.parts[:2] or len(file.parts) == 3:
        return False
    # The files directly in the folder own the parts, and so come after all of them.
    return included.parts[2] not in parts[: parts.index(file.parts[2]) + 1]


def layer_of(file):
    """Returns the row of the table that a file belongs to, or None."""
    return next((str(path) for path in (file, *file.parents) if str(path) in MAY_INCLUDE), None)


def may_include(layer, other):
    order = list(MAY_INCLUDE)
    is_named = other in (layer, *COMMON, *MAY_INCLUDE[layer])
    return is_named and order.index(other) <= order.index(layer)


def differences_from_the_map():
    rows = re.findall(r"(?m)^\| `([\w/]+)` \|", (ROOT / "ARCHITECTURE.md").read_text())
    for names in (MAY_INCLUDE, *PARTS.values()):
        folders = [name for name in names if "." not in name]
        if [row for row in rows if row in folders] != folders:
            yield f"ARCHITECTURE.md: a table must have these rows, in order: {', '.join(folders)}"


def violations(file):
    layer = layer_of(file)
    if layer is None:
        yield f"{file}: its folder has no row in tests/lint/layers.py"
        return
    for number, line in enumerate((ROOT / file).read_text().splitlines(), 1):
        found = re.match(r'#include "(.+/.+)"', line)
        if not found:
            continue
        included = pathlib.Path(found[1])
        if not may_include(layer, layer_of(included)) or points_up(file, included):
            yield f"{file}:{number}: {file.parent} may not include {included}"


if __name__ == "__main__":
    files = [
        path.relative_to(ROOT)
        for top in ("protocol", "storage", "node", "cli")
        for path in sorted((ROOT / top).rglob("*"))
        if path.suffix in (".h", ".cpp")
    ]
    lines = [line for file in files for line in violations(file)]
    sys.exit("\n".join([*lines, *differences_from_the_map()]) or 0)
