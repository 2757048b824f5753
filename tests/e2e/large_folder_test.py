"""What reads a whole folder, and what happens meanwhile. Sparse files stand for a large folder."""
import mmap
import os
import pathlib
import signal
import subprocess

import e2e_case

MIB = 1 << 20


def bytes_read(node):
    return int(pathlib.Path(f"/proc/{node.process.pid}/io").read_text().split()[1])


def make_video(path, size):
    with open(path, "wb") as file:
        file.truncate(size)
    os.utime(path, (1e9, 1e9))


class LargeFolderTest(e2e_case.ClusterTest):
    def until(self, condition, what):
        return e2e_case.wait_until(condition, what, self.deadline(120))

    def scan(self, node):
        """Does what the timer does every hour."""
        node.command("folder", "resume")
        self.until(lambda: node.status()["folders"][0]["state"] == "ok", "the scan has ended")


class ChangedCtime(LargeFolderTest):
    nodes = 2

    def test_a_backup_that_restores_access_times_has_nothing_read_again(self):
        first = self.farm.nodes[0]
        make_video(first.folder / "video", 16 * MIB)
        self.wait_equal()
        for node in self.farm.nodes:
            self.scan(node)
            before = bytes_read(node)
            subprocess.run(
                ["tar", "--atime-preserve", "-C", node.folder, "-c", "video"],
                check=True,
                capture_output=True,
            )
            self.scan(node)
            self.assertLess(bytes_read(node) - before, 8 * MIB)

    def test_a_write_that_keeps_size_and_mtime_is_replicated(self):
        first, second = self.farm.nodes
        path, outside = first.folder / "file", first.folder.with_name("outside")
        make_video(path, 5 * MIB)  # more than a scan hashes without a suspicion

        def write(name=path):
            with open(name, "r+b") as file:
                file.write(os.urandom(8))
            os.utime(name, (1e9, 1e9))

        def through_a_mapping():
            with open(path, "r+b") as file, mmap.mmap(file.fileno(), 0) as mapping:
                mapping[:8] = os.urandom(8)
            os.utime(path, (1e9, 1e9))

        def while_stopped():
            first.stop()
            write()
            first.start()
            first.wait_answering()

        def while_paused():
            first.command("folder", "pause")
            write()

        def while_events_are_lost():
            first.process.send_signal(signal.SIGSTOP)
            for _ in range(int(pathlib.Path("/proc/sys/fs/inotify/max_queued_events").read_text())):
                for each in (path, first.folder):  # the kernel merges equal events
                    each.chmod(each.stat().st_mode)
            write()
            first.process.send_signal(signal.SIGCONT)

        def through_a_link_outside():
            os.link(path, outside)
            write(outside)

        self.wait_equal()
        for change in (
            write,
            through_a_mapping,
            while_stopped,
            while_paused,
            while_events_are_lost,
            through_a_link_outside,
        ):
            self.scan(first)  # so that the index trusts the file's timestamps
            change()
            written = path.read_bytes()
            self.scan(first)
            self.until(lambda: (second.folder / "file").read_bytes() == written, change.__name__)

    def test_a_write_through_a_link_that_is_gone_is_replicated(self):
        first, second = self.farm.nodes
        path, link = first.folder / "file", first.folder.with_name("link")
        make_video(path, 8)
        self.wait_equal()
        self.scan(first)
        os.link(path, link)
        link.write_bytes(b"new text")
        os.utime(link, (1e9, 1e9))
        link.unlink()
        self.scan(first)
        self.until(
            lambda: (second.folder / "file").read_bytes() == b"new text", "the write has arrived"
        )


class ReplacedDirectory(LargeFolderTest):
    """A symlink takes the place of a directory, so that one read finds all of its files gone."""

    nodes = 0
    many_files = True
    files = 6000  # a scan counts them in several slices

    def test_the_start_publishes_it_in_slices_and_asks_nobody(self):
        first, second = self.farm.form(2)
        for number in range(self.files):
            (first.folder / f"old/{number // 1000}").mkdir(parents=True, exist_ok=True)
            (first.folder / f"old/{number // 1000}/{number}").touch()
        self.wait_equal(240)
        first.stop()
        (first.folder / "old").rename(first.folder.with_name("elsewhere"))
        (first.folder / "old").symlink_to("new")
        first.start()
        first.wait_ready(self.deadline(120))
        first.command("wait", first.folder, "--timeout", f"{self.deadline(50)}s")
        self.assertTrue((second.folder / "old").is_symlink())
        self.assertEqual(first.status()["folders"][0]["state"], "ok")
        self.assertEqual(first.conflicts(), [])


class Verify(LargeFolderTest):
    nodes = 0
    total = 4200 * MIB

    def test_uploads_go_first_and_the_reading_ends_with_its_client(self):
        first, second = self.farm.form(2)
        videos = first.folder.with_name("videos")  # a folder that the second server need not fetch
        videos.mkdir()
        count = min(max(os.cpu_count(), 2), 8)  # one for each worker that may read large files
        for number in range(count):
            make_video(videos / str(number), self.total // count)
        first.command("folder", "add", videos)
        self.until(
            lambda: first.status()["totals"]["files"] == count and first.ready(),
            "the videos are read",
        )

        before = bytes_read(first)
        with subprocess.Popen(
            [e2e_case.BINARIES / "syncline", "verify", "--home", first.home]
        ) as client:
            try:
                self.until(lambda: bytes_read(first) > before + 16 * MIB, "verify reads")
                run = first.ask("verify", timeout_ms=0)["run"]  # joins the client's run
                (first.folder / "photo").write_bytes(os.urandom(MIB))
                self.until((second.folder / "photo").exists, "the photo has arrived")
                self.assertLess(bytes_read(first) - before, self.total // 2)
            finally:
                client.kill()

        def is_idle():
            earlier = bytes_read(first)
            first.ask("events", timeout_ms=300)  # the interval of the measurement
            return bytes_read(first) - earlier < MIB

        self.until(is_idle, "the reading has ended")
        self.assertLess(bytes_read(first) - before, self.total)
        self.until(
            lambda: first.ask("verify", run=run, timeout_ms=500)["bytes"] >= self.total,
            "a late client has had the rest read, with the interrupted file",
        )


class FirstScan(LargeFolderTest):
    nodes = 0

    def add_videos(self, folder):
        (folder / "2020").mkdir(parents=True)
        for number in range(8):
            make_video(folder / "2020" / str(number), 60 << 30)

    def fill(self, folder):
        """The scan reaches the logo only after minutes, or when the videos are removed."""
        self.add_videos(folder)
        self.write_logo(folder, "live")
        os.utime(folder / "theme/logo", (1e9, 1e9))

    def write_logo(self, folder, text):
        (folder / "theme").mkdir(parents=True)
        (folder / "theme/logo").write_text(text)

    def end_scan(self, folder):
        for video in (folder / "2020").iterdir():
            video.unlink()

    def start_scanning(self):
        first = self.farm.new_node()
        self.fill(first.folder)
        first.found()
        first.start()
        first.wait_answering()
        return first

    def test_status_shows_the_progress_within_a_file(self):
        first = self.start_scanning()
        self.until(
            lambda: first.status()["folders"][0]["scan"]["read_bytes"] > 16 * MIB, "the scan reads"
        )
        first.command("folder", "resume")  # a second scan finds the same files
        self.until(
            lambda: first.status()["folders"][0]["scan"]["total_bytes"], "the total is known"
        )
        self.assertRegex(first.command("status"), r"iB of 480 GiB read at .*iB/s, about .* left")

    def test_only_a_server_without_files_joins(self):
        first, empty, checkout = self.start_scanning(), self.farm.new_node(), self.farm.new_node()
        self.write_logo(checkout.folder, "placeholder")

        def join(inviter):
            return checkout.cli(
                "join", "-", checkout.folder, *checkout._addresses(), input=inviter.invite() + "\n"
            )

        self.assert_refused(join(first), 1, "still being scanned", first.name)
        (empty.folder / "lost+found").mkdir()
        empty.join(first.invite())
        empty.start()
        empty.wait_answering()
        self.until(
            lambda: "waits for a server that is scanning" in empty.status()["reason"],
            "it says why it waits",
        )
        self.assert_refused(join(empty), 1, "still being scanned")
        self.end_scan(first.folder)
        self.assertIn("1 file that would replace", join(first).stderr)

    def test_the_scan_after_a_restart_keeps_nobody_from_joining(self):
        first, checkout = self.farm.new_node(), self.farm.new_node()
        self.write_logo(first.folder, "live")
        os.utime(first.folder / "theme/logo", (1e9, 1e9))
        first.found()
        first.start()
        first.wait_ready(self.deadline(30))
        first.stop()
        self.add_videos(first.folder)
        first.start()
        first.wait_answering()
        self.write_logo(checkout.folder, "placeholder")
        join = ("join", "-", checkout.folder, *checkout._addresses())
        said = checkout.cli(*join, input=first.invite() + "\n").stderr
        self.assertEqual("scanning", first.status()["folders"][0]["state"])
        self.end_scan(first.folder)
        self.assertIn("1 file that would replace", said)

    def test_only_a_folder_without_files_is_added(self):
        first, second, third = self.farm.form(3)
        live, empty, checkout = (
            self.farm.directory / name for name in ("live", "empty", "checkout")
        )
        self.fill(live)
        empty.mkdir()
        self.write_logo(checkout, "placeholder")
        first.command("folder", "add", live, "--name", "media")
        second.command("folder", "add", empty, "--name", "media")
        add = ("folder", "add", checkout, "--name", "media")
        self.assert_refused(third.cli(*add), 1, "still being scanned", first.name)
        self.end_scan(live)
        self.assertIn("1 file that would replace", third.cli(*add).stdout)


if __name__ == "__main__":
    e2e_case.main()
