"""Runs `scripts/test on-windows` under Wine, with stand-ins for what Git Bash provides."""
import os
import shlex
import subprocess
import unittest

import wine
import e2e_case
from farm.ports import free_port

CYGPATH = r"""case $1 in
  --folder) echo "$WINEPREFIX/drive_c/ProgramData" ;;
  --windows) echo "Z:$3" | tr / '\\' ;;
esac"""


class OnWindows(unittest.TestCase):
    def setUp(self):
        self.machine = self.enterContext(wine.Machine())
        self.state = self.machine.drive_c / "ProgramData/Syncline"
        self.stand_ins = self.machine.prefix / "stand-ins"
        self.stand_ins.mkdir()
        self.stand_in("cygpath", CYGPATH)
        for program in ("reg.exe", *wine.BINARIES.glob("*.exe")):
            self.stand_in(
                os.path.basename(program), f'exec {shlex.join(wine.command(program))} "$@"'
            )

    def stand_in(self, name, code):
        (self.stand_ins / name).write_text(f"#!/bin/sh\n{code}\n")
        (self.stand_ins / name).chmod(0o755)

    def run_script(self):
        # windows.unit runs the other unit tests.
        environment = {
            **self.machine.environment,
            "PATH": f"{self.stand_ins}:{os.defpath}",
            "SYNCLINE_TEST_PORTS": f"{free_port()} {free_port()}",
            "GTEST_FILTER": "WindowsArguments.*",
        }
        return subprocess.run(
            [e2e_case.ROOT / "scripts/test", "on-windows", self.stand_ins],
            env=environment,
            stdin=subprocess.DEVNULL,
        ).returncode

    def test_two_nodes_replicate_and_nothing_is_left(self):
        self.assertEqual(0, self.run_script())
        self.assertIn("server first syncs", self.machine.log.read_text(), "the service has run")
        self.assertFalse(self.state.exists())

    def test_a_server_that_is_in_use_is_left_alone(self):
        self.state.mkdir()
        (self.state / "identity").write_text("its key")
        self.assertNotEqual(0, self.run_script())
        self.assertEqual("its key", (self.state / "identity").read_text())


if __name__ == "__main__":
    e2e_case.main()
