"""A disk of one server's own. Needs root."""
import subprocess


def run(*words):
    """Raises OSError with what the command said, unless it succeeds."""
    done = subprocess.run([str(word) for word in words], capture_output=True, text=True)
    if done.returncode != 0:
        raise OSError(f"{' '.join(done.args)}: {done.stderr.strip()}")


class LoopDisk:
    """An ext4 file system of `size` bytes on a loop device. It is mounted at first."""

    def __init__(self, image, size, mount_point):
        self.image, self.mount_point = image, mount_point
        with open(image, "wb") as file:
            file.truncate(size)
        run("mkfs.ext4", "-q", "-m", "0", "-b", "4096", "-E", "lazy_journal_init=1", image)
        mount_point.mkdir(parents=True)
        self.mount()
        (mount_point / "lost+found").rmdir()

    def mount(self):
        run("mount", "-o", "loop,noinit_itable", self.image, self.mount_point)

    def unmount(self):
        run("umount", self.mount_point)
