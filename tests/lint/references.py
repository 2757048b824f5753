#!/usr/bin/env python3
"""Checks that the source files and pages named in documents, scripts and comments exist, and that
the headings exist to which documents link.
"""
import functools
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
FILES = sorted(
    [
        *ROOT.glob("*.md"),
        ROOT / "CMakeLists.txt",
        *(
            path
            for top in ("protocol", "storage", "node", "cli", "scripts", "tests")
            for path in (ROOT / top).rglob("*")
            if path.is_file() and path.suffix != ".pyc"
        ),
    ]
)
# A file may be named by any tail of its path.
KNOWN = {"/".join(file.parts[start:]) for file in FILES for start in range(len(file.parts))}
NAME = re.compile(r"(?<![\w./*<>{}-])[A-Za-z][\w/-]*\.(?:cpp|h|py|md)(?![\w*])")
LINK = re.compile(r"\]\(([^):#]+)[^):]*\)")
LINK_TO_HEADING = re.compile(r"\]\(([^):#]*)#([^)]+)\)")


@functools.cache
def anchors(page):
    """Returns the names that GitHub gives to the page's headings."""
    outside_code = "".join(page.read_text().split("```")[::2])
    names = [
        re.sub(r"[^\w -]", "", heading).lower().replace(" ", "-")
        for heading in re.findall(r"(?m)^#+ (.+)", outside_code)
    ]
    repeated = {f"{name}-{number}" for name in names for number in range(1, names.count(name))}
    return {*names, *repeated}


def missing_headings(file, line):
    for link, anchor in LINK_TO_HEADING.findall(line):
        page = file.parent / link if link else file
        if page.is_file() and anchor not in anchors(page):
            yield f"heading {link}#{anchor}"


def prose(file, line):
    """Returns the part of a line that is written for people."""
    if file.suffix == ".md":
        return line
    return line.partition("//" if file.suffix in (".h", ".cpp") else "# ")[2]


def stale_references(file):
    for number, line in enumerate(file.read_text(errors="replace").splitlines(), 1):
        missing = [name for name in NAME.findall(prose(file, line)) if name not in KNOWN]
        if file.suffix == ".md":
            missing += [link for link in LINK.findall(line) if not (file.parent / link).exists()]
            missing += missing_headings(file, line)
        for name in missing:
            yield f"{file.relative_to(ROOT)}:{number}: there is no {name}"


if __name__ == "__main__":
    current = [file for file in FILES if file.suffix != ".png"]
    sys.exit("\n".join(line for file in current for line in stale_references(file)) or 0)
