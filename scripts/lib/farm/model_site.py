"""The model site: the files of a WordPress-like upload folder, for the benchmark and the soak.

A file is a description, and its bytes follow from that. So the same seed gives the same site, and
a reader can check any answer without keeping a copy.
"""
import dataclasses
import functools
import hashlib
import math
import os
import pathlib
import random
import statistics

KB, MB = 1000, 1000_000

# Sizes of photos are log-normal. With these figures 300 photos have 321 MiB.
PHOTO_MEDIAN, PHOTO_LEAST, PHOTO_MOST = 700 * KB, 300 * KB, 8 * MB
_PHOTO_SIGMA = 0.972
# The suffix of each thumbnail, and its size as a share of the photo's.
THUMBNAILS = {
    "150x150": 0.008,
    "300x200": 0.02,
    "768x512": 0.08,
    "1024x683": 0.13,
    "1536x1024": 0.25,
}
VIDEO_BYTES = 40 * MB
PHOTOS_A_VIDEO = 200
PHOTOS_A_MONTH = 100
CACHE, SESSIONS = "cache", "sessions"  # directories of the folder

_NOISE_BYTES = 32 * MB


@functools.cache
def _noise():
    return memoryview(random.Random("noise").randbytes(_NOISE_BYTES))


@dataclasses.dataclass(frozen=True)
class File:
    """One version of a file. `path` is relative to the folder, and `size` is in bytes."""

    path: str
    size: int
    version: str = ""

    def pieces(self):
        """Yields the bytes: a head that no other file has, then slices of noise.

        Slicing is ten times as fast as new random numbers, and the result is as incompressible.
        """
        head = hashlib.sha256(f"{self.path} {self.size} {self.version}".encode()).digest()
        yield head[: self.size]
        source = random.Random(head)
        for done in range(len(head), self.size, MB):
            offset = source.randrange(_NOISE_BYTES - MB)
            yield _noise()[offset : offset + min(MB, self.size - done)]

    def content(self):
        return b"".join(self.pieces())

    def rewritten(self, version, factor=1.0):
        """Returns another version at the same path, with `factor` times the size."""
        return File(self.path, max(1, int(self.size * factor)), version)


def photo_sizes(count, seed):
    """Returns sizes in random order. They are evenly spaced quantiles, so their sum depends on the
    count alone.
    """
    normal = statistics.NormalDist(0, _PHOTO_SIGMA)
    sizes = [
        int(
            min(
                PHOTO_MOST,
                max(PHOTO_LEAST, PHOTO_MEDIAN * math.exp(normal.inv_cdf((i + 0.5) / count))),
            )
        )
        for i in range(count)
    ]
    random.Random(seed).shuffle(sizes)
    return sizes


def month(number):
    """Returns the directory of a month. The first is number 0."""
    return f"{2020 + number // 12}/{number % 12 + 1:02d}"


def album(count, directory, seed):
    """Returns photos in one directory, without thumbnails."""
    return [
        File(f"{directory}/IMG_{number:04d}.jpg", size, seed)
        for number, size in enumerate(photo_sizes(count, seed))
    ]


def archive(count, seed):
    """Returns photos in directories by month, without thumbnails."""
    return [
        File(f"{month(number // PHOTOS_A_MONTH)}/photo-{number}.jpg", size, seed)
        for number, size in enumerate(photo_sizes(count, seed))
    ]


def thumbnails(photo):
    stem = photo.path.removesuffix(".jpg")
    return [
        File(f"{stem}-{suffix}.jpg", int(photo.size * share), photo.version)
        for suffix, share in THUMBNAILS.items()
    ]


def with_thumbnails(files):
    """Returns the files, and after each photo its thumbnails."""
    return [
        made
        for file in files
        for made in (file, *(thumbnails(file) if file.path.endswith(".jpg") else ()))
    ]


def is_thumbnail(file):
    return file.path.removesuffix(".jpg").rpartition("-")[2] in THUMBNAILS


def videos(photos):
    """Returns the few videos that lie among these photos."""
    return [
        File(photo.path.removesuffix(".jpg") + ".mp4", VIDEO_BYTES, photo.version)
        for photo in photos[PHOTOS_A_VIDEO // 2 :: PHOTOS_A_VIDEO]
    ]


def cached_page(number):
    """Returns a page of a caching plugin, which gives each page a directory."""
    return File(f"{CACHE}/page-{number}/index.html", 20 * KB + number * 997 % (60 * KB))


def session(name):
    return File(f"{SESSIONS}/sess_{name}", 400)


def write(folder, files):
    """Writes the files in place, as PHP does, and makes their directories."""
    for file in files:
        path = pathlib.Path(folder, file.path)
        os.makedirs(path.parent, exist_ok=True)
        with open(path, "wb") as target:
            target.writelines(file.pieces())


def wrong(folder, files):
    """Returns the paths of the files that the folder lacks, or has with other bytes."""

    def is_right(file):
        try:
            return pathlib.Path(folder, file.path).read_bytes() == file.content()
        except FileNotFoundError:
            return False

    return [file.path for file in files if not is_right(file)]
