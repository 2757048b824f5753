"""Runs windows_tests.exe under Wine. The arguments are GoogleTest's."""
import sys

import wine

with wine.Machine() as machine:
    sys.exit(machine.popen(wine.BINARIES / "windows_tests.exe", *sys.argv[1:]).wait())
