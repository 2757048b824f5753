#!/usr/bin/env python3
"""Lints the files that release 1.7.1 does not have, and checks the types of those outside tests/.

Without an argument, it checks all languages but C++. With a build directory, which supplies the
compiler's flags and need only be configured, it checks the C++. A build for Windows selects the
files that only Windows compiles, and any other build selects all the rest.
"""
import argparse
import concurrent.futures
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "scripts" / "lib"))

import clang_tidy  # noqa: E402  (the path is set above)

LAST_UNCHECKED_COMMIT = "c046256e"
PASSED, FAILED, SKIPPED = 0, 1, 77  # exit statuses; ctest knows the last one
FROM_NPM = ROOT / "build/linters/node_modules/.bin"  # scripts/install-deps fills it


def git(*words):
    """Returns the output's fields, which `words` must separate with -z."""
    output = subprocess.check_output(["git", *words], cwd=ROOT, text=True)
    return [field.strip("\n") for field in output.split("\0") if field.strip("\n")]


def new_files():
    old = set(git("ls-tree", "-rz", "--name-only", LAST_UNCHECKED_COMMIT))
    only_renames = ("-z", "-M", "--diff-filter=R", "--name-status")
    renames = git("log", "--reverse", "--format=", *only_renames, f"{LAST_UNCHECKED_COMMIT}..")
    renames += git("diff", *only_renames, "HEAD")
    for before, after in zip(renames[1::3], renames[2::3]):
        if before in old:
            old.add(after)
    files = set(git("ls-files", "-zco", "--exclude-standard")) - old
    return sorted(file for file in files if (ROOT / file).is_file())


def written_in(files, suffixes, interpreters):
    """Selects files by their suffix, or by the program in their first line."""

    def names_interpreter(file):
        with open(ROOT / file, "rb") as text:
            return re.match(rb"(#!|# shellcheck shell).*\b(%b)\b" % interpreters, text.readline())

    return [file for file in files if file.endswith(suffixes) or names_interpreter(file)]


def outside_tests(files):
    return [file for file in files if not file.startswith("tests/")]


def complaints(*command):
    """Returns the command's output if it fails, and otherwise ""."""
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True)
    return f"{command[0]}:\n{done.stdout}{done.stderr}" if done.returncode != 0 else ""


def flake8(files):
    # black writes what these two rules forbid.
    options = ["--isolated", "--max-line-length=100", "--extend-ignore=E203,W503"]
    return complaints("/usr/bin/flake8", *options, *files)


def mypy(files):
    options = ["--strict", "--follow-imports=silent", f"--cache-dir={os.devnull}"]
    # One run for each file, because names may repeat.
    return "".join(complaints("/usr/bin/mypy", *options, file) for file in files)


def eslint(files):
    return complaints(FROM_NPM / "eslint", "--config=tests/lint/eslint.config.mjs", *files)


def tsc(files):
    """The scripts of a directory share their names, as those of the web page do."""
    found = ""
    for directory in sorted({(ROOT / file).parent for file in files}):
        scripts = {str(script.relative_to(ROOT)) for script in directory.glob("*js")}
        options = ["--allowJs", "--checkJs", "--strict", "--noEmit", "--target", "es2022"]
        unchecked = tuple(f"{script}(" for script in scripts - set(files))
        said = complaints(FROM_NPM / "tsc", *options, *sorted(scripts))
        _, *errors = re.split(r"\n(?=\S)", said)
        found += "".join(f"tsc: {error}\n" for error in errors if not error.startswith(unchecked))
    return found


def shellcheck(files):
    return complaints("shellcheck", "--external-sources", "--source-path=SCRIPTDIR", *files)


def compiler_flags(build):
    """Returns the flags of all units, because a new file may belong to any of them."""
    units = json.loads((build / "compile_commands.json").read_text())
    cpp = (unit for unit in units if unit["file"].endswith((".cpp", ".cxx")))
    return list(dict.fromkeys(flag for unit in cpp for flag in clang_tidy.flags_of(unit)))


def units_of(files):
    """Groups files as the build does, because parsing the headers takes most of the time."""
    table = (ROOT / "scripts/cmake/SynclineUnits.cmake").read_text()
    patterns = re.findall(r'"\w+ \d+ (\^\S+)"', table)
    units = {}
    for file in files:
        directory = os.path.dirname(file)
        unit = next((pattern for pattern in patterns if re.match(pattern, directory)), directory)
        is_program = "\nint main(" in (ROOT / file).read_text()
        units.setdefault(file if is_program else unit, []).append(file)
    return units.values()


def tidy(files, flags):
    with tempfile.NamedTemporaryFile("w", suffix=".cpp") as unit:
        unit.write("".join(f'#include "{file}"\n' for file in files))
        unit.flush()
        return clang_tidy.findings(unit.name, f"/({'|'.join(map(re.escape, files))})$", flags)


def cpp_checks(files, build):
    """Yields a function and its arguments for each check."""
    flags = compiler_flags(build)
    is_for_windows = any("--target" in flag for flag in flags)
    cpp = [
        file
        for file in files
        if file.endswith((".cpp", ".h"))
        and bool(re.search(r"_win32\.|/win32/|^tests/windows/", file)) == is_for_windows
    ]
    yield from ((tidy, unit, flags) for unit in units_of(cpp))


def other_checks(files):
    python = written_in(files, ".py", b"python3")
    scripts = written_in(files, (".js", ".mjs"), b"node")
    yield from ((flake8, python), (mypy, outside_tests(python)))
    yield from ((eslint, scripts), (tsc, outside_tests(scripts)))
    yield shellcheck, written_in(files, ".sh", b"sh|bash")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=pathlib.Path, nargs="?")
    build = parser.parse_args().build
    if complaints("git", "cat-file", "-e", LAST_UNCHECKED_COMMIT):
        print("skipped: needs a clone with the project's history")
        return FAILED if os.environ.get("CI") == "true" else SKIPPED
    files = new_files()
    checks = cpp_checks(files, build) if build else other_checks(files)
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        running = [pool.submit(*check) for check in checks if check[1]]
        found = "".join(check.result() for check in running)
    print(found or f"no findings in {len(files)} new files")
    return FAILED if found else PASSED


if __name__ == "__main__":
    sys.exit(main())
