#!/usr/bin/env python3
"""Reads from programs whether they were built with Debian's hardening, and which libraries they
need.

    hardening.py [--debug | --shipped] PROGRAM...

--debug: a debug build, which has only the linker's part. --shipped: the programs may need nothing
but glibc, and no newer one than `hardening.py --glibc` prints. They may be for another processor.
"""
import os
import pathlib
import re
import subprocess
import sys

# What readelf shows of each measure.
LINKER = {
    "position-independent code": r"\(FLAGS_1\).* PIE",
    "RELRO": r"GNU_RELRO",
    "immediate binding": r"\(FLAGS\).* BIND_NOW",
    "a stack that is not executable": r"GNU_STACK.* RW +0",
}
COMPILER = {
    "the stack protector": r"UND __stack_chk_fail",
    "_FORTIFY_SOURCE": r"UND __\w+_chk@",
}
# -fcf-protection puts this instruction at the start of main(). The ELF note cannot tell,
# because the linker drops it if one object lacks it, as Debian 12's start files do.
ENDBR64 = bytes.fromhex("f30f1efa")
LEA_RDI = bytes.fromhex("488d3d")
# The node runs as root, and needs neither TLS nor compressed HTTP. A shared libenet may ignore our
# socket functions.
NOT_IN_THE_NODE = r"lib(?:ssl|crypto|gnutls|z|brotli\w*|cpp-httplib|enet)\.so"
OWN_GLIBC = tuple(map(int, os.confstr("CS_GNU_LIBC_VERSION").split()[1].split(".")[:2]))
# 2.34 is that of RHEL 9 and Amazon Linux 2023. Headers after Debian 12's call newer functions.
OLDEST_GLIBC = (2, 34) if OWN_GLIBC <= (2, 36) else OWN_GLIBC
PARTS_OF_GLIBC = {"libc.so.6", "libm.so.6", "ld-linux-x86-64.so.2", "ld-linux-aarch64.so.1"}


def needs_beyond_glibc(shown):
    """Yields what a system with only the oldest glibc would lack."""
    yield from set(re.findall(r"\(NEEDED\).*\[(.*)\]", shown)) - PARTS_OF_GLIBC
    yield from (
        f"the directory {path}" for path in re.findall(r"\(R(?:UN)?PATH\).*\[(.*)\]", shown)
    )
    if "TEXTREL" in shown:
        yield "to write to its code, which the systemd unit forbids"
    for version in set(re.findall(r"Name: (\S+) +Flags", shown)):
        number = re.fullmatch(r"GLIBC_(\d+)\.(\d+)[.\d]*", version)
        if not number or (int(number[1]), int(number[2])) > OLDEST_GLIBC:
            symbols = re.findall(rf"UND (\S+)@{re.escape(version)} ", shown)
            yield f"{version} ({', '.join(symbols[:5])})"


def unwanted_in_node(program, shipped, shown):
    if shipped and "ld-linux-aarch64" in shown:  # takes AES from libcrypto
        return ["libssl"] if b"ssl/ssl_lib.c" in pathlib.Path(program).read_bytes() else []
    if shipped:
        return ["OpenSSL"] if b"OpenSSL" in pathlib.Path(program).read_bytes() else []
    loaded = subprocess.check_output(["ldd", program], text=True)  # also the libraries' libraries
    return set(re.findall(NOT_IN_THE_NODE, loaded))


def offset_of_main(code):
    """Works for a stripped x86-64 program, too: its entry point loads the address of main()."""
    entry = int.from_bytes(code[24:32], "little")  # GNU ld puts code at the offset of its address
    end = code.index(LEA_RDI, entry) + len(LEA_RDI) + 4
    return end + int.from_bytes(code[end - 4 : end], "little", signed=True)


def missing_from_code(program, shown):
    """Yields the measures that show only in the program's bytes."""
    code = pathlib.Path(program).read_bytes()
    if b"__n < this->size()" not in code:  # the assertion of std::vector's operator[]
        yield "_GLIBCXX_ASSERTIONS"
    if "ld-linux-x86-64" in shown and not code.startswith(ENDBR64, offset_of_main(code)):
        yield "-fcf-protection"


def complaints(program, level):
    shown = subprocess.check_output(
        ["readelf", "--wide", "--segments", "--dynamic", "--dyn-syms", "--version-info", program],
        text=True,
        env={"LC_ALL": "C"},
    )
    measures = LINKER if level == "--debug" else LINKER | COMPILER
    yield from (f"lacks {name}" for name, sign in measures.items() if not re.search(sign, shown))
    if level != "--debug":
        yield from (f"lacks {name}" for name in missing_from_code(program, shown))
    if level == "--shipped":
        yield from (f"needs {what}" for what in needs_beyond_glibc(shown))
    if pathlib.Path(program).name == "synclined":
        # See scripts/cmake/SynclineSteadyClock.cmake. A sanitizer has its own copy of the function.
        if not re.search(r" pthread_cond_clockwait\b", shown):
            yield "has timed waits that follow the wall clock"
        unwanted = unwanted_in_node(program, level == "--shipped", shown)
        yield from (f"loads {name}" for name in unwanted)


def main(arguments):
    if arguments == ["--glibc"]:
        print(*OLDEST_GLIBC, sep=".")
        return 0
    level = arguments.pop(0) if arguments[0] in ("--debug", "--shipped") else None
    return (
        "\n".join(
            f"{program} {complaint}"
            for program in arguments
            for complaint in complaints(program, level)
        )
        or 0
    )


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
