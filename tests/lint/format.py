#!/usr/bin/env python3
"""Checks the formatting of the C++ with clang-format, and of the Python with black.

Versions of a formatter disagree, so a language is skipped unless Debian 12's version is installed.
"""
import argparse
import os
import pathlib
import shutil
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
CLANG_FORMAT = "clang-format-22"
BLACK_VERSION = "23.1.0"
COLUMNS = 100
PASSED, FAILED, SKIPPED = 0, 1, 77  # exit statuses; ctest knows the last one


def sources(*suffixes):
    tops = ("protocol", "storage", "node", "cli", "scripts", "tests")
    return sorted(f for top in tops for f in (ROOT / top).rglob("*") if f.suffix in suffixes)


def skip(program, fix):
    print(f"skipped: needs {program}")
    return FAILED if fix else SKIPPED


def run_formatter(*command):
    if subprocess.run(command).returncode == 0:
        return PASSED
    print("to format these files, run: tests/lint/format.py --fix", file=sys.stderr)
    return FAILED


def format_cpp(fix):
    if not shutil.which(CLANG_FORMAT):
        return skip(CLANG_FORMAT, fix)
    options = ["-i"] if fix else ["--dry-run", "--Werror", "--ferror-limit=1"]
    return run_formatter(CLANG_FORMAT, *options, *sources(".h", ".cpp"))


def find_black():
    """Tries Debian's program first, because another version from pip may precede it in PATH."""
    for program in filter(shutil.which, ("/usr/bin/black", "black")):
        answer = subprocess.run([program, "--version"], capture_output=True, text=True)
        if BLACK_VERSION in answer.stdout.split():
            return program
    return None


def long_lines(files):
    for file in files:
        for number, line in enumerate(file.read_text().splitlines(), 1):
            if len(line) > COLUMNS:
                yield f"{file.relative_to(ROOT)}:{number}: this line has over {COLUMNS} columns"


def format_python(fix):
    files = sources(".py")
    if black := find_black():
        # The empty configuration hides the user's own.
        options = [f"--config={os.devnull}", f"--line-length={COLUMNS}"]
        status = run_formatter(black, *options, *([] if fix else ["--check"]), *files)
    else:
        status = skip(f"black {BLACK_VERSION}", fix)
    if complaints := list(long_lines(files)):
        advice = "black does not wrap strings and comments, so split those by hand"
        print(*complaints, advice, sep="\n", file=sys.stderr)
        return FAILED
    return status


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--fix", action="store_true", help="format the files")
    fix = parser.parse_args().fix
    statuses = {format_cpp(fix), format_python(fix)}
    if FAILED in statuses:
        return FAILED
    return PASSED if PASSED in statuses else SKIPPED


if __name__ == "__main__":
    sys.exit(main())
