"""An upload overtakes a deploy. Files are counted, not timed, so a busy machine matters little."""
import contextlib
import os
import shutil
import sys

import e2e_case

sys.path.insert(0, str(e2e_case.ROOT / "tests" / "bench"))
from hook import Hook  # noqa: E402  (the path is set above)

FILES = 6000
UPLOAD_DIRECTORIES = ("photos", "2027/01")
# The push window, the allowances and the receiver's queue together hold about 500 of these files.
MOST_PASSING = 1500


class Burst(e2e_case.ClusterTest):
    nodes = 2
    many_files = True

    def assert_uploads_overtake(self):
        writer, reader = self.farm.nodes
        for directory in UPLOAD_DIRECTORIES:
            (writer.folder / directory).mkdir(parents=True)
        self.wait_equal()
        pages, names = self.farm.directory / "pages", [f"{n // 100}/{n}.html" for n in range(FILES)]
        for name in names:
            (pages / name).parent.mkdir(parents=True, exist_ok=True)
            (pages / name).write_text(150 * f"page {name} ")  # compresses well, as real pages do
        pages.rename(writer.folder / "2027/cache")
        missing, uploads = [reader.folder / "2027/cache" / name for name in names], []

        def upload_until_all_have_arrived():
            for directory in UPLOAD_DIRECTORIES:
                uploads.append(f"{directory}/{len(uploads)}.jpg")
                (writer.folder / uploads[-1]).write_bytes(os.urandom(2000))
            while missing and missing[-1].exists():
                missing.pop()
            return not missing

        e2e_case.wait_until(
            upload_until_all_have_arrived, "the burst has arrived", self.deadline(120), interval=0.2
        )
        self.wait_equal()
        arrivals = [file.stat().st_ctime_ns for file in reader.folder.glob("2027/cache/*/*")]
        for upload in uploads:
            written, there = (
                (node.folder / upload).stat().st_ctime_ns for node in (writer, reader)
            )
            self.assertLess(sum(written < each < there for each in arrivals), MOST_PASSING, upload)

    def test_without_the_barrier(self):
        self.assert_uploads_overtake()

    def test_with_the_barrier(self):
        for node in self.farm.nodes:
            with contextlib.closing(Hook(node)) as hook:
                self.assertIn(hook.enter("a visitor"), ("current", "stale"))
        self.assert_uploads_overtake()


class WaitingDeletion(e2e_case.ClusterTest):
    """The site has deleted most of its files, and that waits behind an import on a slow line."""

    nodes = 2
    many_files = True

    def setUp(self):
        super().setUp()
        self.writer, self.reader = self.farm.nodes
        for directory in ("old", "import", "other"):
            (self.writer.folder / directory).mkdir()
        for number in range(1000):
            (self.writer.folder / f"old/{number}").write_text(str(number))
        self.wait_equal()
        self.writer.command("config", "set", "upload", "100 KiB/s")
        for number in range(400):
            (self.writer.folder / f"import/{number}").write_bytes(os.urandom(50_000))
        shutil.rmtree(self.writer.folder / "old")
        (self.writer.folder / "other/last").write_text("the watcher has reported all before this")
        self.writer.command("wait", "other/last", "--nodes", "1", "--durable", "--timeout", "1m")
        self.assertGreater(self.writer.status()["totals"]["files"], 900, "the deletion waits")

    def assert_deletion_arrives(self):
        self.writer.command("config", "unset", "upload")
        self.wait_equal()
        self.assertFalse((self.reader.folder / "old").exists())

    def test_a_pause_does_not_stop_the_folder(self):
        self.writer.command("folder", "pause")
        self.writer.command("folder", "resume")
        self.assert_deletion_arrives()

    def test_a_crash_does_not_stop_the_folder_but_a_later_loss_of_files_does(self):
        self.writer.kill9()
        self.writer.start()
        self.writer.wait_answering()
        self.assert_deletion_arrives()
        self.writer.wait_ready(self.deadline(30))
        self.writer.stop()
        shutil.rmtree(self.writer.folder / "import")
        self.writer.start()
        e2e_case.wait_until(
            lambda: "400 of 401 files have disappeared" in self.writer.cli("status").stdout,
            "the folder stops",
            self.deadline(30),
        )


if __name__ == "__main__":
    e2e_case.main()
