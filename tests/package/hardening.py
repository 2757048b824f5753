#!/usr/bin/env python3
"""Reads from programs whether they were built with Debian's hardening, and which libraries the
node loads.

    hardening.py [--debug] PROGRAM...    --debug: a debug build, which has only the linker's part
"""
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
# The node runs as root, and needs neither TLS nor compressed HTTP.
NOT_IN_THE_NODE = r"lib(?:ssl|crypto|gnutls|z|brotli\w*|cpp-httplib)\.so"


def complaints(programs, measures):
    for program in programs:
        shown = subprocess.check_output(["readelf", "--wide", "--segments", "--dynamic", "--dyn-syms", program],
                                        text=True)
        yield from (f"{program} lacks {name}" for name, sign in measures.items() if not re.search(sign, shown))
        if pathlib.Path(program).name == "synclined":
            loaded = subprocess.check_output(["ldd", program], text=True)  # also the libraries' libraries
            yield from (f"{program} loads {name}" for name in set(re.findall(NOT_IN_THE_NODE, loaded)))


if __name__ == "__main__":
    debug = sys.argv[1] == "--debug"
    sys.exit("\n".join(complaints(sys.argv[1 + debug:], LINKER if debug else LINKER | COMPILER)) or 0)
