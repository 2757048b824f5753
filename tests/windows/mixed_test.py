"""A Linux node and a Windows node in one cluster, as real processes."""
import os
import shutil
import time
import urllib.request

import wine
import e2e_case
from farm import arrivals, tree


def state(folder):
    """What both systems can keep: names, bytes, and the times of files to 100 ns."""
    digests = tree.contents(folder)
    return {
        path: (digests[path], facts[2] // 100) if path in digests else None
        for path, facts in tree.snapshot(folder).items()
    }


class Mixed(e2e_case.ClusterTest):
    nodes = 1

    @classmethod
    def setUpClass(cls):
        cls.machine = cls.enterClassContext(wine.Machine())

    def setUp(self):
        super().setUp()
        self.linux, self.windows = self.farm.nodes[0], wine.Node(self.farm, self.machine)
        self.windows.join(self.linux.invite())
        self.restart(self.windows)
        self.app = self.enterContext(wine.Application(self.machine, self.windows.folder))
        self.expected = {}

    def restart(self, node):
        node.start()
        self.farm.wait_linked(wine.PATIENCE)

    def on_linux(self, path, data):
        (self.linux.folder / path).parent.mkdir(parents=True, exist_ok=True)
        (self.linux.folder / path).write_bytes(data)
        self.expected[path] = tree.digest(data)

    def on_windows(self, path, text, times=1):
        self.app("write", path, text, times)
        self.expected[path] = tree.digest(text.encode() * times)

    def renamed(self, old, new):
        self.expected = {
            new + path[len(old) :] if (path + "/").startswith(old + "/") else path: data
            for path, data in self.expected.items()
        }

    def settle(self, only_on_linux=()):
        """Waits until Linux has exactly the expected files, and Windows has the same tree."""

        def differences():
            try:
                here, there = state(self.linux.folder), state(self.windows.folder)
            except FileNotFoundError as error:  # a node is replacing that file
                return {error.filename}
            here = {path: facts for path, facts in here.items() if path not in only_on_linux}
            return (
                here.items() ^ there.items()
                or tree.contents(self.linux.folder).items() ^ self.expected.items()
            )

        wine.wait_until(lambda: not differences(), lambda: f"equal trees: {differences()}")

    def status_line(self, node, *words):
        def lines():
            return [
                line
                for line in node.command("status").splitlines()
                if all(word in line for word in words)
            ]

        (line,) = wine.wait_until(lines, f"the status of {node.name} says {words}")
        self.say(f"{node.name}: {line}")

    def test_changes_on_linux(self):
        large = self.random.randbytes(5 << 20)
        long_path = "/".join(["n" * 120] * 3)
        for path, data in {
            "a/b/ä 漢.jpg": b"1",
            "large": large,
            "empty": b"",
            long_path: b"2",
        }.items():
            self.on_linux(path, data)
        self.settle()
        self.on_linux("a/b/ä 漢.jpg", b"edited")
        self.on_linux("large", large[:1000] + b"edited" + large[1000:])
        self.settle()
        for old, new in (("large", "a/moved"), ("a", "z"), ("empty", "EMPTY"), ("z", "Z")):
            os.rename(self.linux.folder / old, self.linux.folder / new)
            self.renamed(old, new)
            self.settle()
        shutil.rmtree(self.linux.folder / "Z")
        del self.expected["Z/moved"], self.expected["Z/b/ä 漢.jpg"]
        self.settle()
        self.assertEqual([], self.windows.conflicts())
        self.assertNotIn("chown", self.windows.command("status"))
        self.windows.command("verify")

    def test_the_directories_at_the_top_of_a_volume_stay_on_windows(self):
        self.app("mkdir", "a")
        for name in ("System Volume Information", "$RECYCLE.BIN"):
            self.app("mkdir", name)
            self.app("write", f"{name}/own", "1", 1)
            self.app("mkdir", f"a/{name}")
            self.on_windows(f"a/{name}/upload", "2")
        for _ in ("the watcher", "the scan after a start"):
            self.windows.command("wait", self.windows.folder, "--timeout", "1m")
            self.assertEqual(self.expected, tree.contents(self.linux.folder))
            self.windows.kill9()
            self.restart(self.windows)

    def test_changes_on_windows(self):
        self.app("mkdir", "a")
        self.app("mkdir", "a/b")
        self.on_windows("a/b/ä 漢.jpg", "1")
        self.on_windows("large", "0123456789", 500_000)
        self.windows.command("wait", self.windows.folder / "a/b/ä 漢.jpg", "--timeout", "1m")
        self.assertEqual(b"1", (self.linux.folder / "a/b/ä 漢.jpg").read_bytes())
        self.settle()
        for old, new in (("large", "a/moved"), ("a", "z")):
            self.app("rename", old, new)
            self.renamed(old, new)
            self.settle()
        self.on_windows("z/b/ä 漢.jpg", "2")
        self.on_windows("z/moved", "0123456789", 600_000)
        self.settle()
        self.app("remove", "z/b/ä 漢.jpg")
        del self.expected["z/b/ä 漢.jpg"]
        self.settle()
        self.app("rmdir", "z/b")
        self.settle()
        self.assertEqual([], self.linux.conflicts())

    def test_an_edit_on_windows_keeps_the_mode(self):
        self.on_linux("script", b"1")
        (self.linux.folder / "script").chmod(0o750)
        self.linux.command("wait", "script", "--timeout", "1m")
        self.on_windows("script", "2")
        self.settle()
        self.assertEqual(0o750, (self.linux.folder / "script").stat().st_mode & 0o777)

    def test_a_file_travels_only_when_it_is_closed(self):
        self.app("create", "slow")
        self.app("append", "slow", "half", 1)
        self.on_windows("later", "1")
        self.windows.command("wait", "later", "--timeout", "1m")
        self.assertFalse((self.linux.folder / "slow").exists())
        self.app("append", "slow", " and half", 1)
        self.app("close", "slow")
        self.expected["slow"] = tree.digest(b"half and half")
        self.settle()

    def test_a_barrier_sees_a_close_that_windows_does_not_report(self):
        def ask(node):
            url = f"http://127.0.0.1:{node.http_port}/v1/barrier"
            with urllib.request.urlopen(url, timeout=wine.PATIENCE) as answer:
                return answer.headers["Syncline-Barrier"] == "current"

        wine.wait_until(lambda: ask(self.windows), "the visitor has come to Windows")
        self.app("create", "chunk")
        self.app("append", "chunk", "first", 1)
        wine.wait_until(
            lambda: "open for writing" in self.linux.command("explain", "chunk"), "the file is seen"
        )
        self.app("close", "chunk")
        wine.wait_until(lambda: ask(self.linux), "a barrier succeeds")
        self.assertEqual(b"first", (self.linux.folder / "chunk").read_bytes())

    def test_a_conflict_keeps_both_versions(self):
        self.on_linux("page", b"first")
        self.settle()
        self.linux.stop()
        self.on_windows("page", "from Windows")
        self.windows.command("wait", "page", "--nodes", 1, "--timeout", "1m")
        self.windows.kill9()
        self.restart(self.linux)
        self.on_linux("page", b"from Linux, later")
        self.restart(self.windows)
        self.settle()
        (conflict,) = wine.wait_until(self.windows.conflicts, "the conflict is listed")
        for typed, cwd in ((self.windows.folder / "page", None), ("page", self.windows.folder)):
            shown = self.windows.cli("conflicts", "show", typed, cwd=cwd)
            self.assertIn(conflict["id"], shown.stdout, shown.stderr)
        restore = ("conflicts", "restore", conflict["id"], "--as", "loser")
        wine.wait_until(lambda: self.windows.cli(*restore).returncode == 0, "the loser is restored")
        self.expected["loser"] = tree.digest(b"from Windows")
        self.settle()

    def test_a_deleted_file_is_kept_in_private(self):
        self.on_linux("page", b"old")
        self.settle()
        (self.linux.folder / "page").unlink()
        history = self.windows.folder / ".syncline/history"
        (kept,) = wine.wait_until(lambda: list(history.glob("*/*")), "the version is kept")
        self.assertEqual(b"old", kept.read_bytes())
        wine.wait_until(lambda: kept.stat().st_mode & 0o007 == 0, "it is closed to others")

    def test_the_folder_can_be_named_with_a_final_backslash_or_a_dot(self):
        self.on_linux("page", b"old")
        self.settle()
        (self.linux.folder / "page").unlink()
        wine.wait_until(lambda: "page" in self.windows.command("deleted"), "the deletion is listed")
        for typed in (wine.windows_word(self.windows.folder) + "\\", "."):
            self.assertIn(
                "page", self.windows.cli("deleted", typed, cwd=self.windows.folder).stdout
            )
            self.windows.command("wait", typed, "--timeout", "1m", cwd=self.windows.folder)

    def test_kill_of_either_node_among_uploads(self):
        self.on_linux("old/deep/file", b"1")
        self.settle()
        for victim in (self.windows, self.linux, self.windows):
            last = self.random.randrange(5, 25)
            self.on_linux("large", self.random.randbytes(4 << 20))
            for n in range(30):
                self.on_linux(f"from-linux/{n}", self.random.randbytes(20_000))
                self.on_windows(f"old/deep/{n}", str(self.random.random()), 1000)
                if n == last:
                    victim.kill9()
            self.restart(victim)
            self.settle()

    def test_names_that_windows_cannot_hold(self):
        self.on_linux("Cat.jpg", b"first")
        self.settle()
        odd = ("cat.jpg", "12:30.jpg", "nul.txt")
        for path in odd:
            self.on_linux(path, path.encode())
        for path in odd:
            for node in self.farm.nodes:
                self.status_line(node, path)
            self.assertIn("does not support", self.linux.command("explain", path))
        self.windows.kill9()  # the scan at the start must not take them for deleted
        self.restart(self.windows)
        self.on_windows("later", "1")
        self.settle(only_on_linux=odd)
        (self.linux.folder / "Cat.jpg").unlink()
        del self.expected["Cat.jpg"]
        self.settle(only_on_linux=odd[1:])

    def test_a_locked_file_is_replaced_when_it_is_closed(self):
        self.on_linux("locked.pdf", b"old")
        self.settle()
        self.app("hold", "locked.pdf")
        self.on_linux("locked.pdf", b"new")
        self.status_line(self.windows, "locked.pdf", "is open in")
        self.assertEqual(b"old", (self.windows.folder / "locked.pdf").read_bytes())
        self.app("close", "locked.pdf")
        self.settle()
        self.assertEqual([], self.linux.conflicts())

    def test_private_files_stay_private(self):
        self.on_linux("page", b"text")
        self.linux.command("wait", "page", "--timeout", "1m")
        self.assert_refused(self.windows.cli("run"), 1, "another synclined")
        self.windows.kill9()
        self.assert_refused(self.windows.cli("status"), 1, "not running")
        for name in (".", "identity", "cluster", "control.sock"):
            self.assertEqual(0, (self.windows.home / name).stat().st_mode & 0o007, name)
        self.windows.home.chmod(0o777)
        self.assert_refused(self.windows.cli("run"), 1, "may enter it")
        (self.windows.home / "identity").chmod(0o644)
        self.assert_refused(self.windows.cli("run"), 1, "others may read")

    def test_doctor(self):
        print(self.windows.command("doctor", self.windows.folder))
        findings = self.windows.json("doctor", self.windows.folder)
        grades = {finding["check"]: finding["grade"] for finding in findings}
        wanted = {
            "half-written files": "ok",
            "replacing a file": "note",
            "times": "ok",
            "case": "note",
            "modes": "note",
            "unusual names": "note",
        }
        self.assertEqual(wanted, {question: grades[question] for question in wanted})
        self.assertEqual([], list(self.windows.folder.glob(".syncline/folder.check-*")))

    def test_latency(self):
        """Prints the time from the start of a 64 KiB upload until the other server shows it."""
        source = self.farm.directory / "upload"
        directions = (
            (
                "Linux to Windows",
                lambda path: shutil.copyfile(source, self.linux.folder / path),
                self.windows,
            ),
            (
                "Windows to Linux",
                lambda path: self.app("copy", wine.windows_word(source), path),
                self.linux,
            ),
        )
        for name, upload, target in directions:
            watch, times, writing = arrivals.Arrivals(target.folder), [], []
            for n in range(100):
                source.write_bytes(self.random.randbytes(64 << 10))
                started = time.perf_counter()
                upload(f"{name} {n}")
                writing.append(1000 * (time.perf_counter() - started))
                arrived = watch.wait(f"{name} {n}", wine.PATIENCE)
                self.assertIsNotNone(arrived)
                times.append(1000 * (arrived - started))
                time.sleep(0.02)  # single uploads, not a burst
            watch.close()
            p50, p90 = (arrivals.percentile(times, percent) for percent in (50, 90))
            self.say(
                f"64 KiB, {name}: p50 {p50:.1f} ms, p90 {p90:.1f} ms, of which the "
                f"application writes for {arrivals.percentile(writing, 50):.1f} ms"
            )


if __name__ == "__main__":
    e2e_case.main()
