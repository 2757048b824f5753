#!/usr/bin/env python3
"""Checks that no C++ file uses assert(), which the release build would leave out, and that only
tests run the expensive check_invariants() methods.
"""
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
ASSERT = re.compile(r"\bassert *\(|<cassert>|<assert\.h>")
# The methods need a report, so a program that creates none cannot call them.
NEW_REPORT = re.compile(r"(?<!struct )\bInvariantReport\b(?!&)")


def violations(file):
    for number, line in enumerate(file.read_text().splitlines(), 1):
        if ASSERT.search(line):
            yield f"{file.relative_to(ROOT)}:{number}: use CHECK of protocol/check.h, not assert"
        if NEW_REPORT.search(line) and not file.is_relative_to(ROOT / "tests"):
            yield f"{file.relative_to(ROOT)}:{number}: only tests may create an InvariantReport"


if __name__ == "__main__":
    files = [
        path
        for top in ("protocol", "storage", "node", "cli", "tests/sim")
        for path in sorted((ROOT / top).rglob("*"))
        if path.suffix in (".h", ".cpp")
    ]
    sys.exit("\n".join(line for file in files for line in violations(file)) or 0)
