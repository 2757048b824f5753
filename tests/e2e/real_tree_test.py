"""A tree no one here wrote: npm installs on one node, upgrades on another, removes on the third.

The packages are made of files that every build machine has, so the test needs no registry.
"""
import io
import json
import pathlib
import subprocess
import sysconfig
import tarfile
import tempfile

import e2e_case
import needs
from farm import tree


def cmake_files():
    """Returns the directory of CMake's modules and manual, about 3,000 files."""
    with tempfile.NamedTemporaryFile("w", suffix=".cmake") as script:
        print('message("${CMAKE_ROOT}")', file=script, flush=True)
        done = subprocess.run(
            ["cmake", "-P", script.name], check=True, capture_output=True, text=True
        )
    return pathlib.Path(done.stderr.strip())


def pack(directory, name, major, source, pattern):
    """Returns the path of a package. Each major version leaves out, and edits, other files."""
    files = {"package.json": json.dumps({"name": name, "version": f"{major}.0.0"}).encode()}
    for number, file in enumerate(sorted(filter(pathlib.Path.is_file, source.rglob(pattern)))):
        if number % 20 != major and "site-packages" not in file.parts:
            edit = b"# edited\n" if number % 4 == major else b""
            files[file.relative_to(source)] = edit + file.read_bytes()
    package = directory / f"{name}-{major}.tgz"
    with tarfile.open(package, "w:gz", compresslevel=1) as archive:
        for path, data in files.items():
            entry = tarfile.TarInfo(f"package/{path}")
            entry.size = len(data)
            archive.addfile(entry, io.BytesIO(data))
    return str(package)


class RealTree(e2e_case.ClusterTest):
    many_files = True

    def setUp(self):
        needs.program("npm")
        super().setUp()
        self.downloads = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def packages(self, major):
        python = pathlib.Path(sysconfig.get_path("stdlib"))
        return [
            pack(self.downloads, "python-library", major, python, "*.py"),
            pack(self.downloads, "cmake-files", major, cmake_files(), "*"),
        ]

    def npm(self, node, *arguments):
        """Runs npm in the node's folder; returns what it left there, to be compared with what the
        node makes of it.
        """
        done = subprocess.run(
            [
                "npm",
                *arguments,
                "--ignore-scripts",
                "--no-audit",
                "--no-fund",
                "--offline",
                "--no-update-notifier",
                "--loglevel=error",
                "--cache",
                self.downloads / "cache",
            ],
            cwd=node.folder,
            capture_output=True,
            text=True,
            timeout=150,
        )
        self.assertEqual(0, done.returncode, f"npm {' '.join(arguments)} failed: {done.stderr}")
        return tree.contents(node.folder)

    def settle(self, what, expected):
        self.wait_equal(60)
        for node in self.farm.nodes:
            self.assert_contents(expected, node)
            self.assertEqual([], node.conflicts(), f"{what} is no conflict")
        self.say(f"{what}: {len(expected)} files are equal on all nodes")

    def test_install_upgrade_remove(self):
        first, second, third = self.farm.nodes
        (first.folder / "package.json").write_text(
            '{"name": "site", "version": "1.0.0", "private": true}\n'
        )
        installed = self.npm(first, "install", *self.packages(1))
        self.assertGreater(len(installed), 3000)
        self.settle("install", installed)

        upgraded = self.npm(second, "install", *self.packages(2))
        self.assertNotEqual(installed, upgraded)
        self.settle("upgrade", upgraded)

        reduced = self.npm(third, "uninstall", "cmake-files")
        self.assertLess(len(reduced), len(upgraded) / 2)
        self.settle("removal", reduced)


if __name__ == "__main__":
    e2e_case.main()
