"""What a programmer gets from CMake. These tests only configure, and compile no source of ours."""
import json
import os
import pathlib
import subprocess
import tempfile
import unittest

import e2e_case
import needs


class Configure(unittest.TestCase):
    def setUp(self):
        self.build = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def configure(self, *options, status=0, **environment):
        done = subprocess.run(
            ["cmake", "-S", e2e_case.ROOT, "-B", self.build, *options],
            env={**os.environ, **environment},
            capture_output=True,
            text=True,
        )
        self.assertEqual(status, done.returncode, done.stderr)
        return done.stderr

    def test_the_conventional_commands_register_only_the_unit_tests(self):
        self.configure()
        listed = subprocess.run(
            ["ctest", "--test-dir", self.build, "-N"], check=True, capture_output=True, text=True
        ).stdout
        for layer in ("protocol", "storage", "node", "cli"):
            self.assertIn(f": {layer}_tests", listed)
        self.assertNotIn("e2e.", listed)

    def test_one_error_names_all_missing_libraries(self):
        enet = self.build / "older-enet"
        (enet / "include/enet").mkdir(parents=True)
        (enet / "protocol.c").touch()
        (enet / "include/enet/enet.h").write_text(
            "".join(f"#define ENET_VERSION_{part}\n" for part in ("MAJOR 1", "MINOR 3", "PATCH 17"))
        )
        error = self.configure(
            "-DCMAKE_DISABLE_FIND_PACKAGE_CLI11=ON",
            "-DCMAKE_DISABLE_FIND_PACKAGE_GTest=ON",
            f"-DSYNCLINE_ENET_SOURCES={enet}",
            status=1,
            PKG_CONFIG_LIBDIR=str(self.build),
            PKG_CONFIG_PATH="",
        )
        self.assertEqual(1, error.count("CMake Error"), error)
        for name in ("CLI11", "libsodium", "lmdb", "ENet 1.3.18", "GoogleTest"):
            self.assertIn(name, error)

    def test_an_older_gcc_is_refused_with_the_version_to_install(self):
        needs.program("/usr/bin/g++")
        if int(subprocess.check_output(["/usr/bin/g++", "-dumpversion"]).split(b".")[0]) >= 16:
            self.skipTest("the system's own compiler is new enough")
        self.assertIn("needs GCC 16", self.configure(status=1, CXX="/usr/bin/g++"))

    def test_the_preset_for_editors_lists_every_source_file(self):
        self.configure("--preset", "editor")
        commands = json.loads((self.build / "compile_commands.json").read_text())
        sources = {
            file
            for folder in ("protocol", "storage", "node", "cli", "tests/unit")
            for file in (e2e_case.ROOT / folder).rglob("*.cpp")
            if not file.name.endswith("_win32.cpp")
        }
        self.assertTrue(sources)
        self.assertEqual(set(), sources - {pathlib.Path(entry["file"]) for entry in commands})


if __name__ == "__main__":
    e2e_case.main()
