"""Reads the before-and-after of `syncline lb haproxy` and `syncline lb nginx`.

Both functions take the lines from the one that begins with `start` up to the one that begins with
`end`, and return them without their first column.
"""
import re


def _lines(changes, marks, start, end):
    changes = changes[re.search(rf"(?m)^[-+ ] *{re.escape(start)}", changes).start() :]
    if end:
        changes = changes[: re.search(rf"(?m)^[-+ ] *{re.escape(end)}", changes).start()]
    return "".join(line[1:] for line in changes.splitlines(keepends=True) if line[0] in marks)


def added(changes, start="", end=None):
    """Returns the lines that an administrator adds."""
    return _lines(changes, "+", start, end)


def result(changes, start="", end=None):
    """Returns the example's configuration after the changes."""
    return _lines(changes, "+ ", start, end)
