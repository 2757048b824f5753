#!/usr/bin/env python3
"""Checks for includes that only newer versions of a library need, so that no build here
misses them.
"""
import sys

from references import FILES, ROOT

HEADER_OF = {"fmt::join": "<fmt/ranges.h>", "fmt::streamed": "<fmt/ostream.h>"}


def complaints():
    for file in FILES:
        text = file.read_text() if file.suffix in (".h", ".cpp") else ""
        for name, header in HEADER_OF.items():
            if name in text and f"#include {header}" not in text:
                yield f"{file.relative_to(ROOT)}: {name} needs #include {header}"


if __name__ == "__main__":
    sys.exit("\n".join(complaints()) or 0)
