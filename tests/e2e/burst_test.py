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


class DeletionDuringAnImport(e2e_case.ClusterTest):
    """The site deletes most of its files, while an import that takes minutes fills a slow line."""

    nodes = 2
    many_files = True

    def setUp(self):
        super().setUp()
        self.writer, self.reader = self.farm.nodes
        for directory in ("old", "import"):
            (self.writer.folder / directory).mkdir()
        for number in range(1000):
            (self.writer.folder / f"old/{number}").write_text(str(number))
        self.wait_equal()
        self.writer.command("config", "set", "upload", "200 KiB/s")
        for number in range(1500):
            (self.writer.folder / f"import/{number}").write_bytes(os.urandom(50_000))

    def assert_deletions_overtake(self):
        e2e_case.wait_until(
            lambda: not any(self.reader.folder.glob("old/*")),
            "the deletions have arrived",
            self.deadline(60),
        )
        self.assertLess(len(os.listdir(self.reader.folder / "import")), 750)
        self.writer.command("config", "unset", "upload")
        self.wait_equal()

    def test_the_files_of_a_directory_that_stays(self):
        for file in list((self.writer.folder / "old").iterdir()):
            file.unlink()
        self.assert_deletions_overtake()

    def test_a_directory_that_is_made_again(self):
        shutil.rmtree(self.writer.folder / "old")
        (self.writer.folder / "old").mkdir()
        self.assert_deletions_overtake()


if __name__ == "__main__":
    e2e_case.main()
