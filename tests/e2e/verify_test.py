"""`syncline verify` reads everything again.

A test cannot damage a real file without changing its timestamps, so repair_test.cpp covers bit rot
in live files. Kept versions are verified regardless of timestamps.
"""
import concurrent.futures
import ctypes
import itertools
import json
import os
import pathlib
import re
import threading

import e2e_case
import needs


def read(path):
    with open(path, "rb") as file:
        return file.read()


def rot(path):
    """Flips a bit in a copy. A write in place to a just-replaced file would count as an edit."""
    data = read(path)
    with open(path + ".rot", "wb") as file:
        file.write(bytes([data[0] ^ 1]) + data[1:])
    os.replace(path + ".rot", path)


def remove_watch(pid, directory):
    """Takes an inotify watch away from another process, through a copy of its descriptor."""
    libc, pidfd_getfd = ctypes.CDLL(None), 438
    for info in pathlib.Path(f"/proc/{pid}/fdinfo").iterdir():
        try:
            watch = re.search(rf"wd:(\w+) ino:{directory.stat().st_ino:x} ", info.read_text())
        except FileNotFoundError:
            continue
        if watch:
            with open(os.pidfd_open(pid), "rb") as process:
                inotify = libc.syscall(pidfd_getfd, process.fileno(), int(info.name), 0)
            assert libc.inotify_rm_watch(inotify, int(watch[1], 16)) == 0
            return os.close(inotify)
    raise AssertionError(f"{directory} is not watched")


class Verify(e2e_case.ClusterTest):
    def set_up_files(self, node):
        files = {f"picture-{i}": os.urandom(1 + 20_000 * i) for i in range(20)}
        for name, data in files.items():
            (node.folder / name).write_bytes(data)
        for name in files:
            node.command("wait", name)
        self.wait_equal()
        return files

    def test_a_sound_tree(self):
        first = self.farm.nodes[0]
        files = self.set_up_files(first)
        found = first.json("verify")
        self.assertEqual(
            (True, 0, 0, 0),
            (found["done"], found["damaged_count"], found["unreadable_count"], found["pending"]),
        )
        self.assertEqual(
            (len(files), sum(map(len, files.values()))), (found["files"], found["bytes"])
        )
        # What they have is told a moment after it is there.
        e2e_case.wait_until(
            lambda: sorted(first.json("verify")["agree"]) == ["web2", "web3"],
            "both agree",
            self.deadline(20),
        )
        self.assertIn("20 files", first.command("verify", "--repair"))
        self.farm.nodes[2].stop()
        e2e_case.wait_until(
            lambda: "not connected" in first.cli("verify").stdout,
            "web3 is missed",
            self.deadline(20),
        )
        self.assert_refused_with_output(
            first.cli("verify"), "not connected: web3", "could not be compared"
        )

    def test_a_farm_that_is_never_at_rest_passes(self):
        stop = threading.Event()

        def upload(node):
            for number in itertools.count():
                (node.folder / f"{node.name}-{number}").write_bytes(os.urandom(2000))
                (node.folder / f"{node.name}-counter").write_text(str(number))
                if stop.wait(0.02):
                    return

        with concurrent.futures.ThreadPoolExecutor() as pool:
            writers = [pool.submit(upload, node) for node in self.farm.nodes]
            try:
                for node in self.farm.nodes:
                    self.assertEqual(2, len(node.json("verify")["agree"]))
                    node.command("wait", node.folder, "--strict", "--timeout", "50s")
            finally:
                stop.set()
        for writer in writers:
            writer.result()

    def test_a_rotten_kept_version(self):
        first, second, third = self.farm.nodes
        # Two at once: one of them loses.
        for attempt in range(20):
            for node in (first, third):
                (node.folder / f"both-{attempt}").write_text(f"{node.name} {attempt}" * 50)
            e2e_case.wait_until(
                lambda: len(
                    {
                        (n.folder / f"both-{attempt}").read_text()
                        for n in self.farm.nodes
                        if (n.folder / f"both-{attempt}").exists()
                    }
                )
                == 1,
                "one wins",
                self.deadline(20),
            )
            if first.conflicts():
                break
        self.assertTrue(first.conflicts(), "no conflict came of 20 attempts")
        self.wait_equal(also=lambda: all(node.conflicts() for node in self.farm.nodes))
        identity = second.conflicts()[0]["id"]

        def kept():
            return second.json("conflicts", "show", identity)["loser_file"]

        e2e_case.wait_until(kept, "the loser's bytes are here", self.deadline(20))
        path = kept()
        before = read(path)
        rot(path)
        self.assert_refused_with_output(second.cli("verify"), "damaged: both", "--repair")
        rotten = read(path)
        self.assertNotEqual(before, rotten)
        done = second.cli("verify", "--repair", "--json")
        self.assertEqual(0, done.returncode, done.stderr)
        self.assertEqual(1, json.loads(done.stdout)["repaired"])
        self.assertEqual(before, read(path))
        self.assertEqual(
            [rotten], [read(copy) for copy in os.scandir(json.loads(done.stdout)["directories"][0])]
        )

    def test_a_change_that_the_watcher_cannot_see_is_replicated(self):
        """The kernel reports a write only to the directory of the name that was opened."""
        first = self.farm.nodes[0]
        files = self.set_up_files(first)
        outside = first.folder.with_name("outside")
        os.link(first.folder / "picture-1", outside)
        outside.write_bytes(b"edited")
        outside.unlink()
        found = first.json("verify")
        self.assertEqual((len(files), 0), (found["files"], found["changed"]))
        self.wait_equal()

    def test_uploads_into_a_directory_without_a_watch_are_replicated(self):
        needs.root()
        first = self.farm.nodes[0]
        (first.folder / "2026").mkdir()
        first.command("wait", "2026")
        first.command("verify")  # ends the scan of the new directory
        remove_watch(first.process.pid, first.folder / "2026")
        (first.folder / "2026/a.jpg").write_text("unseen")
        self.assertEqual(1, first.json("verify")["files"])
        self.wait_equal()

    def assert_refused_with_output(self, done, text, hint):
        self.assertEqual(1, done.returncode, done.stdout + done.stderr)
        self.assertIn(text, done.stdout)
        self.assert_one_line(done.stderr)
        self.assertIn(hint, done.stderr)


if __name__ == "__main__":
    e2e_case.main()
