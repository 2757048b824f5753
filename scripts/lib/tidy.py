"""Runs clang-tidy over the product. Usage: tidy.py BUILD_DIR [PART_OF_A_FILE_NAME...]

Takes the commands of a build that g++ has configured, so nothing has to be built for it.
"""
import concurrent.futures
import json
import os
import pathlib
import re
import sys

import clang_tidy

ROOT = pathlib.Path(__file__).resolve().parents[2]
LAYERS = ("protocol", "storage", "node", "cli")


def product_units(build):
    for unit in json.loads((build / "compile_commands.json").read_text()):
        file = pathlib.Path(unit["file"])
        layer = file.relative_to(build if file.is_relative_to(build) else file.anchor).parts[0]
        is_main = file.name == "main.cpp" and file.parent.name in LAYERS
        if is_main or (layer in LAYERS and file.name.startswith("unity_")):
            yield unit


def check(unit):
    ours = f"^{re.escape(str(ROOT))}/({'|'.join(LAYERS)})/"
    return clang_tidy.findings(unit["file"], ours, clang_tidy.flags_of(unit))


def main(build, *parts):
    units = [
        unit
        for unit in product_units(pathlib.Path(build).resolve())
        if not parts or any(part in unit["file"] for part in parts)
    ]
    failed = 0
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        for found in filter(None, pool.map(check, units)):
            failed += 1
            print(found, flush=True)
    print(f"clang-tidy: {failed} of {len(units)} translation units have findings")
    return 1 if failed or not units else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
