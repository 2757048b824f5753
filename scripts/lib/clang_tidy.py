"""Runs Debian's clang-tidy on code that a build with GCC has configured."""
import functools
import os
import pathlib
import re
import shlex
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2]


@functools.cache
def _library_flags(compiler: str) -> list[str]:
    """By itself, clang would read Debian's libstdc++, which lacks much of C++23."""
    command = [compiler, "-xc++", "-E", "-v", os.devnull]
    listed = subprocess.run(command, capture_output=True, text=True)
    searched = re.findall(r"(?m)^ (/\S+)$", listed.stderr)
    flags = ["-nostdinc++", *(f"-isystem{path}" for path in searched if "/c++" in path)]
    if "mingw" not in compiler:
        return flags
    system = [f"-idirafter{path}" for path in searched if "/sysroot/" in path]
    return [*flags, "-nostdlibinc", *system, "--target=x86_64-w64-mingw32"]


def flags_of(unit: dict[str, str]) -> list[str]:
    """Returns the flags that decide what an entry of compile_commands.json means."""
    compiler, *words = shlex.split(unit["command"].replace("-isystem ", "-isystem"))
    for word in words:
        if word.startswith("@"):  # a file with the include paths
            listed = pathlib.Path(unit["directory"], word[1:]).read_text()
            words += shlex.split(listed.replace("-isystem ", "-isystem"))
    kept = [word for word in words if word.startswith(("-D", "-I", "-isystem", "-std="))]
    return kept + _library_flags(compiler)


def findings(file: str, headers: str, flags: list[str]) -> str:
    """Returns "" if `file` and the headers that match the expression `headers` are clean."""
    options = ["--quiet", f"--config-file={ROOT}/.clang-tidy", f"--header-filter={headers}"]
    # clang refuses the compile-time checks of Debian 12's fmt. GCC still checks our formats.
    command = ["clang-tidy-22", *options, file, "--", "-w", "-DFMT_CONSTEVAL=", *flags]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True)
    return f"clang-tidy:\n{done.stdout}{done.stderr}" if done.returncode != 0 else ""
