#!/usr/bin/env python3
"""Checks the README and the manual, and that one picture is the only binary file."""
import re
import sys

from references import FILES, ROOT

INDEX = ROOT / "cli/manual/README.md"
PICTURE, MOST_BYTES = ROOT / "cli/manual/web-page.png", 100_000
OVERWRITES = re.compile(r" > (?!/dev/)[\w/]|Set-Content")


def overwriting_commands(page):
    for block in page.read_text().split("```")[1::2]:
        yield from (
            line for line in block.splitlines() if OVERWRITES.search(line) and "set -C" not in line
        )


def complaints():
    for page in (ROOT / "README.md", *sorted(INDEX.parent.glob("*.md"))):
        for line in overwriting_commands(page):
            yield (
                f"{page.relative_to(ROOT)}: use set -C or -NoClobber, "
                f"or this can overwrite a file: {line}"
            )
    listed = set(re.findall(r"\]\(([\w-]+\.md)\)", INDEX.read_text()))
    for page in sorted(INDEX.parent.glob("*.md")):
        if page != INDEX and page.name not in listed:
            yield f"{INDEX.relative_to(ROOT)}: add a line for {page.name}"
    if PICTURE.stat().st_size > MOST_BYTES:
        yield f"{PICTURE.relative_to(ROOT)} has more than {MOST_BYTES} bytes"
    for file in FILES:
        if file != PICTURE and b"\0" in file.read_bytes():
            yield (
                f"{file.relative_to(ROOT)} is a binary file; "
                "keep it as text, or let a script make it"
            )


if __name__ == "__main__":
    sys.exit("\n".join(complaints()) or 0)
