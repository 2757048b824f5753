"""If the servers differ because of a hung job, a mount or a missed event, they say so."""
import ctypes
import os
import select
import struct
import subprocess
import threading

import e2e_case
import needs

FAN_CLOEXEC, FAN_CLASS_CONTENT, FAN_REPORT_TID = 0x1, 0x4, 0x100
FAN_OPEN_PERM, FAN_ONDIR = 0x10000, 0x40000000
FAN_MARK_ADD, FAN_ALLOW, AT_FDCWD = 1, 1, -100


class HungVirusScanner:
    """Blocks the nodes' worker threads that open a marked path, until the `with` block ends."""

    def __init__(self, nodes):
        self.libc = ctypes.CDLL(None)
        self.group = self.libc.fanotify_init(FAN_CLOEXEC | FAN_CLASS_CONTENT | FAN_REPORT_TID, 0)
        needs.that(self.group >= 0, "root, and a kernel with fanotify's permission events")
        self.main_threads = {node.process.pid for node in nodes}
        self.ended = threading.Event()
        self.thread = threading.Thread(target=self.answer_main_threads)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.ended.set()
        self.thread.join()
        os.close(self.group)

    def mark(self, path):
        mask = ctypes.c_uint64(FAN_OPEN_PERM | FAN_ONDIR)
        if self.libc.fanotify_mark(self.group, FAN_MARK_ADD, mask, AT_FDCWD, bytes(path)) != 0:
            raise OSError(f"fanotify cannot mark {path}")

    def answer_main_threads(self):
        unanswered = []  # the kernel tells the requests apart by their descriptors
        while not self.ended.is_set():
            if not select.select([self.group], [], [], 0.1)[0]:
                continue
            for fd, thread in struct.iter_unpack("16xii", os.read(self.group, 4096)):
                if thread in self.main_threads:
                    os.write(self.group, struct.pack("iI", fd, FAN_ALLOW))
                    os.close(fd)
                else:
                    unanswered.append(fd)
        for fd in unanswered:
            os.close(fd)


class SilentDifference(e2e_case.ClusterTest):
    nodes = 2

    def until_problems(self, node, wanted):
        def problems():
            return [(each["kind"], each["path"]) for each in node.status()["problems"]]

        e2e_case.wait_until(
            lambda: problems() == wanted, lambda: f"{node.name}: {problems()}", self.deadline(150)
        )

    def until_metric(self, node, line):
        e2e_case.wait_until(
            lambda: line in node.http("/metrics")[1].splitlines(), line, self.deadline(30)
        )

    def scan_often(self, node):
        node.cli("config", "set", "rescan_seconds", "10").check_returncode()

    def test_a_read_and_a_scan_that_hang(self):
        one, two = self.farm.nodes
        (one.folder / "photos").mkdir()
        self.wait_equal()
        self.scan_often(one)
        with HungVirusScanner(self.farm.nodes) as scanner:
            scanner.mark(two.folder / "photos")
            with open(one.folder / "upload.zip", "w") as upload:
                scanner.mark(one.folder / "upload.zip")
                upload.write("zip")
            self.until_problems(one, [("stalled", "upload.zip")])
            self.until_problems(two, [("stalled", "")])
            for node in (one, two):
                self.assertEqual(1, node.cli("status", "--check").returncode)
                self.until_metric(node, 'syncline_problems{kind="stalled"} 1')
        self.wait_equal()
        for node in (one, two):
            self.until_problems(node, [])

    def test_the_periodic_scan_counts_a_write_through_a_link_outside_the_folder(self):
        one, two = self.farm.nodes
        outside = one.folder.with_name("outside")
        for name in ("linked", "ordinary"):
            (one.folder / name).write_text("first")
        self.wait_equal()
        os.link(one.folder / "linked", outside)
        outside.write_text("second")
        (one.folder / "ordinary").write_text("second")
        self.scan_often(one)
        self.wait_equal()
        self.until_metric(one, 'syncline_folder_missed_changes_total{folder="uploads"} 1')
        line = "the periodic scan found 1 change that the watcher had missed, such as linked"
        e2e_case.wait_until(lambda: line in one.log.read_text(), line, self.deadline(30))
        self.assertEqual(0, two.status()["folders"][0]["missed_changes"])

    @e2e_case.own_folders
    def test_a_mount_that_hides_files(self):
        needs.user_namespaces()
        one, two = self.farm.nodes
        two.stop()
        with open(two.log, "ab") as log:
            command = [
                *needs.NAMESPACES,
                self.farm.binaries / "syncline",
                "run",
                "--home",
                two.home,
            ]
            two.process = two.host.popen(command, stdout=log, stderr=log)
        two.wait_ready(self.deadline(30))
        (one.folder / "old photos").mkdir()
        (one.folder / "old photos/a.jpg").write_text("photo")
        self.wait_equal()
        inside = [
            "nsenter",
            "--target",
            str(two.process.pid),
            "--user",
            "--mount",
            "--preserve-credentials",
        ]
        subprocess.run(
            [*inside, "mount", "-t", "tmpfs", "none", two.folder / "old photos"], check=True
        )
        self.until_problems(two, [("other_mount", "old photos")])
        self.assertTrue((one.folder / "old photos/a.jpg").exists())
        self.say("a file that cannot arrive there is not confirmed")
        (one.folder / "old photos/b.jpg").write_text("photo")
        for path in ("old photos", one.folder):
            self.assert_refused(
                one.cli("wait", path, "--strict", "--timeout", "50s"), 1, "not confirmed by web2"
            )
        self.assertEqual(3, one.cli("drain", "--timeout", "5s").returncode)
        self.say("an ignore rule ends the message, for as long as the rule exists")
        (one.folder / ".synclineignore").write_text("/old photos/\n")
        self.until_problems(two, [])
        (one.folder / ".synclineignore").write_text("/cache/\n")
        self.until_problems(two, [("other_mount", "old photos")])
        self.assertTrue((one.folder / "old photos/a.jpg").exists())


if __name__ == "__main__":
    e2e_case.main()
