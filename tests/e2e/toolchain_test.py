"""Which of GCC, CMake and Node.js scripts/install-deps finds too old. Nothing is installed."""
import os
import pathlib
import subprocess
import tempfile
import unittest

import e2e_case


class LackingPrograms(unittest.TestCase):
    def lacking(self, groups, printed):
        """`printed` has the version that each program on PATH prints."""
        programs = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (programs / "sort").symlink_to("/usr/bin/sort")
        for name, version in printed.items():
            (programs / name).write_text(f"#!/bin/sh\necho '{version}'\n")
            (programs / name).chmod(0o755)
        return subprocess.check_output(
            ["/bin/bash", "-euc", f"source scripts/lib/toolchain.sh; lacking_programs {groups}"],
            cwd=e2e_case.ROOT,
            env={"PATH": str(programs), "toolchain": os.devnull},
            text=True,
        ).splitlines()

    def test_debians_versions_are_too_old(self):
        debian = {"c++": "12.2.0", "cmake": "cmake version 3.25.1", "node": "v18.20.4"}
        self.assertEqual(["GCC 16", "CMake 4.4", "Node.js 26"], self.lacking("build test", debian))

    def test_only_the_tests_need_node(self):
        self.assertEqual(["GCC 16", "CMake 4.4"], self.lacking("build demo", {}))
        self.assertEqual([], self.lacking("demo", {}))

    def test_the_required_versions_and_later_ones_are_accepted(self):
        required = {"c++": "16.1.0", "cmake": "cmake version 4.4.0", "node": "v26.0.0"}
        self.assertEqual([], self.lacking("build test", required))
        later = {"c++": "100.1.0", "cmake": "cmake version 4.10.2", "node": "v27.1.0"}
        self.assertEqual([], self.lacking("build test", later))


if __name__ == "__main__":
    e2e_case.main()
