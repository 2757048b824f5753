"""Applications that write in unusual ways get no error, lose no bytes and cost little reading.

SYNCLINE_E2E_RACE_SECONDS sets how long each race runs (default: 1.5).
"""
import os
import pathlib
import time

import e2e_case

RACE_SECONDS = float(os.environ.get("SYNCLINE_E2E_RACE_SECONDS", "1.5"))
MB = 1_000_000


def rounds():
    """Counts from 0 until the time of one race is over."""
    end = time.monotonic() + RACE_SECONDS
    number = 0
    while time.monotonic() < end:
        yield number
        number += 1


def write_like_vsftpd(path, pieces, flags=0):
    """Raises BlockingIOError if the node holds a lease on the file."""
    file = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_NONBLOCK | flags, 0o644)
    for piece in pieces:
        os.write(file, piece)
    os.close(file)


def bytes_read(node):
    return int(pathlib.Path(f"/proc/{node.process.pid}/io").read_text().split()[1])


class Writers(e2e_case.ClusterTest):
    nodes = 2

    def setUp(self):
        super().setUp()
        self.first, self.second = self.farm.nodes
        self.here, self.there = self.first.folder / "file", self.second.folder / "file"

    def until(self, condition, what):
        e2e_case.wait_until(condition, what, self.deadline(20))

    def wait_for(self, name):
        result = self.first.cli("wait", name, "--timeout", f"{self.deadline(5):.0f}s")
        self.assertEqual(0, result.returncode, result.stderr)

    def upload(self, content, name="file"):
        (self.first.folder / name).write_bytes(content)
        self.wait_for(name)

    def test_overwrites_are_never_refused_nor_published_in_part(self):
        self.upload(bytes(200_000))
        for number in rounds():
            piece = bytes([number % 256]) * 50_000
            write_like_vsftpd(self.here, [piece] * 4, self.random.choice([0, os.O_TRUNC]))
            published = self.there.read_bytes()
            self.assertEqual(200_000, published.count(published[:1]), f"round {number}")
        self.wait_equal()

    def test_a_file_that_is_being_replaced_can_be_opened(self):
        self.upload(b"first")
        for number in rounds():
            self.there.write_text(str(number))
            for _ in range(200):
                write_like_vsftpd(self.here, [])
        self.wait_equal()

    def test_the_close_of_a_second_writer_does_not_publish_half_a_file(self):
        self.upload(b"old")
        with open(self.here, "wb", buffering=0) as slow:
            slow.write(b"half")
            self.first.cli("wait", "file", "--timeout=5s")  # Makes the node look.
            write_like_vsftpd(self.here, [])
            self.first.cli("wait", "file", "--timeout=5s")
            self.assertEqual(b"old", self.there.read_bytes())
            slow.write(b" and half")
        self.until(lambda: self.there.read_bytes() == b"half and half", "the whole file arrives")

    def test_a_writer_that_has_written_nothing_yet_loses_no_bytes(self):
        self.upload(b"old")
        with open(self.here, "ab") as late:
            self.there.write_bytes(b"from the other server")
            self.until(
                lambda: "cannot be replaced yet" in self.first.cli("status").stdout,
                "the node tries to replace the file",
            )
            late.write(b" and late")
        self.until(lambda: self.there.read_bytes() == b"old and late", "the late write wins")
        self.wait_equal()

    def test_truncate_by_name(self):
        self.upload(b"many lines")
        os.truncate(self.here, 4)
        self.until(lambda: self.there.read_bytes() == b"many", "the shorter file arrives")

    def test_a_write_through_one_hard_link_updates_the_other_name(self):
        self.upload(b"old")
        os.link(self.here, self.first.folder / "link")
        self.wait_equal()
        self.upload(b"new", "link")
        self.until(lambda: self.there.read_bytes() == b"new", "the first name has the new bytes")

    def test_attributes_cost_no_reading(self):
        self.upload(os.urandom(3 * MB))
        before = bytes_read(self.first)
        for mode in (0o600, 0o640, 0o664):
            os.chown(self.here, os.getuid(), os.getgid())
            self.here.chmod(mode)
            self.until(lambda: self.there.stat().st_mode & 0o777 == mode, "the mode arrives")
        self.assertLess(bytes_read(self.first) - before, 5 * MB)  # The upload's look may be late.

    def test_an_upload_in_chunks_is_not_read_after_every_chunk(self):
        before = bytes_read(self.first)
        for _ in range(100):
            write_like_vsftpd(self.here, [os.urandom(MB)], os.O_APPEND)
            time.sleep(0.04)  # The pace of the browser.
        self.until(
            lambda: self.there.exists() and self.there.stat().st_size == 100 * MB,
            "the last chunk arrives without a wait",
        )
        read = bytes_read(self.first) - before
        self.say(f"read {read // MB} MB")
        self.assertLess(read, 1000 * MB)
        write_like_vsftpd(self.here, [b"x"], os.O_APPEND)
        self.wait_for("file")
        self.assertEqual(100 * MB + 1, self.there.stat().st_size)


if __name__ == "__main__":
    e2e_case.main()
