"""Runs clang-tidy over the product. Usage: tidy.py BUILD_DIR [PART_OF_A_FILE_NAME...]

Takes the commands of a build that g++ has configured, so nothing has to be built for it.
"""
import concurrent.futures
import json
import os
import pathlib
import re
import shlex
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
LAYERS = ("protocol", "storage", "node", "cli")


def flags_of(command):
    """Returns the flags that decide what the code means. Warnings and the PCH are g++'s own."""
    words = shlex.split(command.replace("-std=c++23", "-std=c++2b"))  # clang 16's name for it
    flags = [word for word in words if word.startswith(("-D", "-I", "-std="))]
    return flags + [f"-isystem{path}" for flag, path in zip(words, words[1:]) if flag == "-isystem"]


def product_units(build):
    for unit in json.loads((build / "compile_commands.json").read_text()):
        file = pathlib.Path(unit["file"])
        layer = file.relative_to(build if file.is_relative_to(build) else file.anchor).parts[0]
        is_main = file.name == "main.cpp" and file.parent.name in LAYERS
        if is_main or (layer in LAYERS and file.name.startswith("unity_")):
            yield unit


def check(unit):
    ours = f"^{re.escape(str(ROOT))}/({'|'.join(LAYERS)})/"
    return subprocess.run(
        [
            "clang-tidy-16",
            "--quiet",
            f"--config-file={ROOT}/.clang-tidy",
            f"--header-filter={ours}",
            unit["file"],
            "--",
            "-w",
            *flags_of(unit["command"]),
        ],
        capture_output=True,
        text=True,
        check=False,
    )


def main(build, *parts):
    units = [
        unit
        for unit in product_units(pathlib.Path(build).resolve())
        if not parts or any(part in unit["file"] for part in parts)
    ]
    failed = 0
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        for result in pool.map(check, units):
            if result.returncode != 0:
                failed += 1
                print(result.stdout or result.stderr, flush=True)
    print(f"clang-tidy: {failed} of {len(units)} translation units have findings")
    return 1 if failed or not units else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
