#!/usr/bin/env python3
"""Checks that every saved scenario names a rule, and that a test guards every rule."""
import collections
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
UNIT_TABLE = "tests/unit/rules.txt"
CLAIM = re.compile(r"^(reaches|guards) (\w+)$", re.M)
EXPECTATION = re.compile(r"^ *\d+ n\d+ (?:expect|shows|conflicts?) ", re.M)


def marked_rules():
    """Returns how often each name is given to a rule."""
    return collections.Counter(
        name
        for top in ("protocol", "storage", "node")
        for path in (ROOT / top).rglob("*.cpp")
        for name in re.findall(r"\bRULE\(\s*(\w+),", path.read_text())
    )


def violations():
    rules = marked_rules()
    yield from (f"two rules have the name {name}" for name, count in rules.items() if count > 1)
    guarded = set(re.findall(r"^(\w+) ", (ROOT / UNIT_TABLE).read_text(), re.M))
    yield from (f"{UNIT_TABLE}: there is no rule {name}" for name in guarded - set(rules))
    for path in sorted(
        [*ROOT.glob("tests/regress/*.txt"), *ROOT.glob("tests/sim/scenarios/*.txt")]
    ):
        text, file = path.read_text(), path.relative_to(ROOT)
        claims = CLAIM.findall(text)
        if not claims and not EXPECTATION.search(text):
            yield f"{file}: names no rule; see: scripts/sim --file {file} --rules"
        yield from (f"{file}: there is no rule {name}" for _, name in claims if name not in rules)
        guarded |= {name for verb, name in claims if verb == "guards"}
    for name in sorted(set(rules) - guarded):
        yield f"no test guards the rule {name}; see 'Name a rule' in CONTRIBUTING.md"


if __name__ == "__main__":
    sys.exit("\n".join(violations()) or 0)
