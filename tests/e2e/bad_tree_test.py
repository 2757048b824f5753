"""Names and kinds of files that are not everyday: synced where the platform can, else named in
`status`.
"""
import os
import shutil
import socket
import stat

import e2e_case
import needs
from farm import tree

CONTROL_NAMES = [
    b"line\nbreak",
    b"tab\tname",
    b"escape\x1b[31mred",
    b"bell\x07",
    b"back\\slash",
    b"quote\"'`$",
    b"-rf",
    b" ",
    b"...",
    b"trailing ",
    b"trailing.",
]
NOT_UTF8 = [b"latin-\xe9\xe8", b"\xff\xfe", b"half-\xc3"]
LONG = [b"x" * 255, "é".encode() * 127]
MAX_DEPTH = 128


class BadTree(e2e_case.ClusterTest):
    nodes = 2

    def test_odd_names(self):
        first, second = self.farm.nodes
        root = os.fsencode(first.folder)
        deep = b"/".join([b"d" * 250] * 12)  # 3,011 bytes: within the limit of a path
        os.makedirs(os.path.join(root, deep))
        for name in [*CONTROL_NAMES, *NOT_UTF8, *LONG, deep + b"/leaf"]:
            with open(os.path.join(root, name), "wb") as file:
                file.write(b"content of " + name)
        os.symlink(b"nowhere/\xff\n", os.path.join(root, b"dangling"))
        os.symlink(b"/etc/passwd", os.path.join(root, b"outside"))
        os.symlink(b".", os.path.join(root, b"loop"))
        os.mkdir(os.path.join(root, b"\xe9mpty"), 0o2751)
        self.wait_equal(30)
        # The judge must have seen them: rsync would be silent about names that neither side has.
        self.assertEqual(set(os.listdir(root)), set(os.listdir(os.fsencode(second.folder))))
        self.assertEqual(b"content of line\nbreak", (second.folder / "line\nbreak").read_bytes())

    def test_a_tree_is_synced_down_to_the_limit_of_depth(self):
        first, second = self.farm.nodes
        deepest = "/".join(["d"] * MAX_DEPTH)
        os.makedirs(first.folder / deepest / "d/d/d")

        def problems():
            return [problem["path"] for problem in first.status()["problems"]]

        e2e_case.wait_until(
            (second.folder / deepest).exists, "the rest is synced", self.deadline(60)
        )
        e2e_case.wait_until(
            lambda: problems() == [deepest + "/d"],
            "status names the first one beyond",
            self.deadline(60),
        )
        self.assertEqual([], os.listdir(second.folder / deepest))
        shutil.rmtree(first.folder / "d")
        e2e_case.wait_until(
            lambda: not (second.folder / "d").exists(), "it is removed", self.deadline(60)
        )

    def test_attributes(self):
        first, second = self.farm.nodes
        for mode in (0o400, 0o644, 0o755, 0o666):
            path = first.folder / f"mode-{mode:o}"
            path.write_text("x")
            path.chmod(mode)
            os.utime(path, ns=(0, 1_000_000_007 * 10**9 + mode))
        os.utime(first.folder / "mode-644", ns=(0, -5 * 10**9))  # before 1970
        empty = first.folder / "empty"
        empty.write_bytes(b"")
        self.wait_equal(30)
        (second.folder / "mode-755").chmod(0o700)
        os.utime(second.folder / "empty", ns=(0, 77 * 10**9))
        self.wait_equal(30)
        self.assertEqual(0o700, stat.S_IMODE((first.folder / "mode-755").stat().st_mode))
        self.assertEqual(77 * 10**9, empty.stat().st_mtime_ns)

    def test_the_right_to_run_as_its_owner_stays_where_a_file_is(self):
        """Its owner elsewhere is another one: with a node that is root, that of the directory."""
        first, second = self.farm.nodes
        program = first.folder / "program"
        program.write_text("x")
        program.chmod(0o6755)
        self.assertEqual(0, first.cli("wait", "program").returncode)
        self.assertEqual(0o755, stat.S_IMODE((second.folder / "program").stat().st_mode))
        self.assertEqual(0o6755, stat.S_IMODE(program.stat().st_mode))

    def test_a_slow_writer_whom_no_lease_tells(self):
        needs.root()
        first, second = self.farm.nodes
        first.stop()
        with open(first.log, "ab") as log:
            first.process = first.host.popen(
                [
                    "setpriv",
                    "--bounding-set",
                    "-lease",
                    "--inh-caps",
                    "-lease",
                    self.farm.binaries / "syncline",
                    "run",
                    "--home",
                    first.home,
                ],
                stdout=log,
                stderr=log,
            )
        first.wait_ready(self.deadline(30))
        with open(first.folder / "upload", "w") as upload:
            os.fchown(upload.fileno(), 65534, 65534)
            upload.write("half")
            upload.flush()
            e2e_case.wait_until(
                lambda: "CAP_LEASE" in first.log.read_text(),
                "it has looked, and says what it cannot see",
                self.deadline(20),
            )
            (first.folder / "picture").write_text("complete")
            self.assertEqual(0, first.cli("wait", "picture").returncode)
            self.assertEqual(["picture"], list(tree.contents(second.folder)))
            upload.write(" and half")
        e2e_case.wait_until(
            (second.folder / "upload").exists, "it comes when it is closed", self.deadline(5)
        )
        self.assertEqual("half and half", (second.folder / "upload").read_text())

    def test_kinds_that_are_not_synced(self):
        first, second = self.farm.nodes
        os.mkfifo(first.folder / "fifo")
        with socket.socket(socket.AF_UNIX) as listener:
            listener.bind(os.fspath(first.folder / "socket"))
            (first.folder / "picture").write_text("goes on")

            def named():
                return {"fifo", "socket"} <= {
                    problem["path"] for problem in first.status()["problems"]
                }

            e2e_case.wait_until(
                named,
                lambda: f"status names them; it says {first.status()['problems']}",
                self.deadline(20),
            )
        e2e_case.wait_until(
            (second.folder / "picture").exists, "the rest is synced", self.deadline(20)
        )
        self.assertEqual({"picture"}, set(tree.contents(second.folder)))
        self.assertFalse((second.folder / "fifo").exists() or (second.folder / "socket").exists())
        os.unlink(first.folder / "fifo")
        os.unlink(first.folder / "socket")
        e2e_case.wait_until(
            lambda: not first.status()["problems"], "the problems are gone", self.deadline(20)
        )

    def test_a_directory_replaces_a_file_and_back(self):
        first, second = self.farm.nodes
        (first.folder / "thing").write_text("file")
        self.wait_equal(30)
        (second.folder / "thing").unlink()
        (second.folder / "thing").mkdir()
        (second.folder / "thing" / "inside").write_text("in a directory")
        self.wait_equal(30)
        self.assertEqual("in a directory", (first.folder / "thing" / "inside").read_text())
        (first.folder / "thing" / "inside").unlink()
        (first.folder / "thing").rmdir()
        os.symlink("elsewhere", first.folder / "thing")
        self.wait_equal(30)
        self.assertEqual("elsewhere", os.readlink(second.folder / "thing"))


if __name__ == "__main__":
    e2e_case.main()
