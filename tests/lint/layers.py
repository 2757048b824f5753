#!/usr/bin/env python3
"""Checks that each folder of the product includes only the folders that this table allows."""
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
STORAGE = ["storage/disk", "storage/kv", "storage/index", "storage/folder", "storage/watch"]

# Every folder may also include protocol/, storage/posix/ and storage/win32/.
# A sub-folder without a row counts as its parent.
MAY_INCLUDE = {
    "protocol": [],
    "storage/posix": [],
    "storage/win32": [],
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
    "node/folder": [*STORAGE, "node/loop", "node/replica"],
    "node/server": [*STORAGE, "node/loop"],
    "node/relay": ["node/loop", "node/server"],
    "node/home": ["storage/disk", "storage/folder", "node/link", "node/replica", "node/membership"],
    "node/daemon": [
        *STORAGE,
        "node/loop",
        "node/link",
        "node/replica",
        "node/folder",
        "node/membership",
        "node/server",
        "node/home",
    ],
    "node/check": ["storage/disk", "storage/watch", "node/loop"],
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
]
# The same for node/daemon.
DAEMON_PARTS = ["drivers", "cluster", "folders", "monitoring", "commands", "traffic"]
PARTS = {("node", "replica"): REPLICA_PARTS, ("node", "daemon"): DAEMON_PARTS}


def points_up(file, included):
    parts = PARTS.get(file.parts[:2])
    if not parts or file.parts[:2] != included.parts[:2] or len(file.parts) == 3:
        return False
    return included.parts[2] in parts[parts.index(file.parts[2]) + 1 :]


def layer_of(file):
    """Returns the row of the table that a file belongs to, or None."""
    return next((str(path) for path in (file, *file.parents) if str(path) in MAY_INCLUDE), None)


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
        allowed = layer_of(included) in (
            layer,
            "protocol",
            "storage/posix",
            "storage/win32",
            *MAY_INCLUDE[layer],
        )
        if not allowed or points_up(file, included):
            yield f"{file}:{number}: {file.parent} may not include {included}"


if __name__ == "__main__":
    files = [
        path.relative_to(ROOT)
        for top in ("protocol", "storage", "node", "cli")
        for path in sorted((ROOT / top).rglob("*"))
        if path.suffix in (".h", ".cpp")
    ]
    sys.exit("\n".join(line for file in files for line in violations(file)) or 0)
