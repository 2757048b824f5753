#!/usr/bin/env python3
"""Checks that the names of C++ tests and their suites are CamelCase without underscores.

GoogleTest joins the two with an underscore to name a class, so further underscores can make two
tests collide.
"""
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
MACRO = r"(?:TYPED_)?TEST(?:_[FP])?|RC_GTEST_\w*PROP|INSTANTIATE_\w*TEST_SUITE_P"
DEFINITION = re.compile(rf"\b(?:{MACRO})\(\s*(\w+),\s*(\w+)")
# GoogleTest runs a test with this prefix only on request.
GOOD_NAME = re.compile(r"(?:DISABLED_)?[A-Z][A-Za-z0-9]*")


def bad_names(source):
    """Yields (line number, name)."""
    for definition in DEFINITION.finditer(source):
        for name in definition.groups():
            if not GOOD_NAME.fullmatch(name):
                yield source.count("\n", 0, definition.start()) + 1, name


def check_the_check():
    for bad in ("TEST(A, b)", "TEST_F(A,\n  B_c)", "TYPED_TEST(a, B)", "RC_GTEST_PROP(A, b, ())"):
        assert list(bad_names(bad)), bad
    for good in ("TEST(A, Ipv6Works)", "TEST_P(A, DISABLED_B)", "TYPED_TEST_SUITE(A, types)"):
        assert not list(bad_names(good)), good


def complaints():
    for file in sorted(f for f in (ROOT / "tests").rglob("*") if f.suffix in (".h", ".cpp")):
        for line, name in bad_names(file.read_text()):
            yield f"{file.relative_to(ROOT)}:{line}: write {name} in CamelCase, without underscores"


if __name__ == "__main__":
    check_the_check()
    sys.exit("\n".join(complaints()) or 0)
