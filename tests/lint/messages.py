#!/usr/bin/env python3
"""Checks that cli/manual/messages.md has the program's kinds of problems, and that each message in
its code blocks is a whole message of the program, with example values filled in.
"""
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
PAGE = "cli/manual/messages.md"
TABLE = "protocol/problem_kind.cpp"
KIND = re.compile(r'"(\w+)",\s+Severity::(\w+),')
TOKEN = re.compile(r'//.*|(?<!\w)\'(?:\\.|[^\'])\'|(?:"(?:\\.|[^"\\\n])*"\s*)+|[^"\'/;]+|.')
MOST_WORDS_OF_A_VALUE = 4  # "syncline folder resume uploads"


def templates():
    """Yields the fixed parts of each string literal of the program, between its placeholders."""
    for top in ("protocol", "storage", "node", "cli"):
        for file in (ROOT / top).rglob("*"):
            if file.suffix not in (".h", ".cpp"):
                continue
            for token in TOKEN.findall(re.sub(r"(?m)^#.*", "", file.read_text())):
                if token.startswith('"'):
                    text = "".join(re.findall(r'"((?:\\.|[^"\\])*)"', token)).replace('\\"', '"')
                    parts = re.split(r"\{[^}]*\}", text)
                    if len("".join(parts).split()) >= 3:
                        yield parts


def is_whole(message, known):
    """Whether the message consists of whole literals, and of short values in and between them."""
    rest = list(message)
    for parts in known:
        if max(parts, key=len) not in message:
            continue
        if found := re.search(".+?".join(f"({re.escape(part)})" for part in parts), message):
            for start, end in found.regs[1:]:
                rest[start:end] = "\n" * (end - start)
    values = "".join(rest).split("\n")
    return len(values) > 1 and all(
        len(re.findall(r"\S*\w\S*", value)) <= MOST_WORDS_OF_A_VALUE for value in values
    )


def complaints():
    page = (ROOT / PAGE).read_text()
    listed = {
        (kind, severity)
        for severity, kinds in re.findall(r"(?m)^\| (\w+) \| (`.*)", page)
        for kind in re.findall(r"`(\w+)`", kinds)
    }
    for kind, severity in sorted(listed ^ set(KIND.findall((ROOT / TABLE).read_text()))):
        yield f"{PAGE} and {TABLE} differ in the kind {kind} with the severity {severity}"
    known = list(templates())
    for language, block in re.findall(r"(?ms)^```(\w*)\n(.*?)^```", page):
        for message in [] if language else block.replace("\n  ", " ").splitlines():
            if not is_whole(message, known):
                yield f'{PAGE}: the program has no whole message like "{message}"'


if __name__ == "__main__":
    sys.exit("\n".join(complaints()) or 0)
