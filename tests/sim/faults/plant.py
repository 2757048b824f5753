#!/usr/bin/env python3
"""Applies edits.txt to a copy of the product's sources, which the preset dev compiles.

  plant.py                 checks that every edit still finds its place
  plant.py FOLDER OUTPUT   writes FOLDER's edited .cpp files as one translation unit
"""
import dataclasses
import pathlib
import re
import sys

TABLE = pathlib.Path(__file__).resolve().with_name("edits.txt")
ROOT = TABLE.parents[3]


@dataclasses.dataclass
class Edit:
    line: int
    folder: str
    find: str
    replace: str = ""


def read_edits():
    edits, folder = [], None
    for number, line in enumerate(TABLE.read_text().splitlines(), 1):
        word, _, rest = line.partition(" ")
        if word == "in":
            folder = rest
        elif word == "-" and folder:
            edits.append(Edit(number, folder, rest))
        elif word == "+" and edits:
            edits[-1].replace += " " + rest
        elif line and word != "#":
            sys.exit(f"{TABLE}:{number}: error: expected 'in FOLDER', '- OLD' or '+ NEW'")
    return edits


def apply(edit, sources):
    """Changes the one text in `sources` ({path: text}) that matches. Keeps its line numbers."""
    pattern = r"\s*".join(map(re.escape, re.findall(r"\w+|\S", edit.find)))
    matches = [
        (path, match) for path, text in sources.items() for match in re.finditer(pattern, text)
    ]
    if len(matches) != 1:
        sys.exit(
            f"{TABLE}:{edit.line}: error: '{edit.find}' occurs {len(matches)} times in "
            f"{edit.folder}/*.cpp, but must occur once: adapt this edit to the code"
        )
    path, match = matches[0]
    new = edit.replace.replace("@", edit.find) + "\n" * match[0].count("\n")
    sources[path] = match.string[: match.start()] + new + match.string[match.end() :]


def translation_unit(folder, edits):
    # Only the preset dev plants faults, and it builds for Linux.
    paths = [path for path in (ROOT / folder).glob("*.cpp") if not path.stem.endswith("_win32")]
    sources = {path: path.read_text("utf-8") for path in sorted(paths)}
    for edit in edits:
        if edit.folder == folder:
            apply(edit, sources)
    parts = [f'#line 1 "{path.relative_to(ROOT)}"\n{text}' for path, text in sources.items()]
    return '#include "tests/sim/faults/planted_fault.h"\n' + "".join(parts)


def main(arguments):
    edits = read_edits()
    if len(arguments) == 2:
        output, text = pathlib.Path(arguments[1]), translation_unit(arguments[0], edits)
        if not output.exists() or output.read_text("utf-8") != text:  # else nothing is recompiled
            output.write_text(text, "utf-8")
    elif arguments:
        sys.exit(__doc__)
    else:
        for folder in sorted({edit.folder for edit in edits}):
            translation_unit(folder, edits)
        print(f"all {len(edits)} edits apply")


if __name__ == "__main__":
    main(sys.argv[1:])
