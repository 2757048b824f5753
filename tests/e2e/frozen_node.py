"""The disk of a stopped node as text: its home, its index, its store and its folder.

To write the sample of a new release: tests/e2e/frozen_node.py > tests/frozen/RELEASE/node.json
"""
import base64
import ctypes.util
import hashlib
import json
import os
import pathlib
import stat
import subprocess

import e2e_case

PLACE = "@NODE@"  # stands for the directory that holds the home and the folder
OF_THIS_MACHINE = ("mapsize=", "maxreaders=", "db_pagesize=")  # in the header of mdb_dump
LEFT_OUT = ("index", "lock", "http-token")
QUESTIONS = (
    "conflicts",
    "history page.html",
    "deleted --since 2026-01-01T00:00:00Z",
    "members",
    "config list",
    "key list",
)
LOSER, WINNER, DELETED = "by web1\n", "by web2, later\n", "deleted by mistake\n"


def write_key(path):
    """Writes a permanent key whose secrets are all one letter. See MEMBERSHIP.md, "Token"."""
    cluster, seed, hash_key, psk = b"c" * 16, b"s" * 32, b"h" * 32, b"p" * 32
    join_key = ctypes.create_string_buffer(32)
    ctypes.CDLL(ctypes.util.find_library("sodium")).crypto_scalarmult_base(
        join_key, hashlib.blake2b(b"syncline door", key=psk, digest_size=32).digest()
    )
    body = b"\2" + cluster + join_key.raw + seed + bytes(8) + hash_key + psk + b"\7uploads"
    body += hashlib.blake2b(body, digest_size=16).digest()[:4]
    path.write_bytes(b"syncline-" + base64.urlsafe_b64encode(body).rstrip(b"="))
    return path


def answers(node):
    return {question: node.json(*question.split()) for question in QUESTIONS}


def _entry(path, top):
    status = path.lstat()
    entry = {"mode": f"{stat.S_IMODE(status.st_mode):o}", "mtime_ns": status.st_mtime_ns}
    if path.is_symlink():
        entry["link"] = os.readlink(path)
    elif path.is_file():
        entry["lines"] = path.read_text().replace(str(top), PLACE).splitlines(keepends=True)
    return entry


def freeze(node):
    top = node.home.parent
    paths = [
        path
        for path in sorted([*node.home.rglob("*"), *node.folder.rglob("*")])
        if path.relative_to(top).parts[1] not in LEFT_OUT
        and not (path.is_dir() and path.parent.name == "staging")
        and path.name != "reserve"
    ]
    index = subprocess.check_output(["mdb_dump", "-a", node.home / "index"], text=True)
    return {
        "files": {str(path.relative_to(top)): _entry(path, top) for path in paths},
        "index": [line for line in index.splitlines() if not line.startswith(OF_THIS_MACHINE)],
    }


def thaw(sample, node):
    top = node.home.parent
    node.home.mkdir(0o700)
    for name, entry in sample["files"].items():
        path = top / name
        if "link" in entry:
            path.symlink_to(entry["link"])
            continue
        if "lines" in entry:
            path.write_text("".join(entry["lines"]).replace(PLACE, str(top)))
        else:
            path.mkdir()
        path.chmod(int(entry["mode"], 8))
    for name, entry in sample["files"].items():
        os.utime(top / name, ns=(entry["mtime_ns"],) * 2, follow_symlinks=False)
    if os.geteuid() != 0:  # the sample's folder was root's, so tell the node of its new owner
        record = node.home / "directory-00000001"
        record.touch(0o600)
        record.write_text(f"{os.geteuid()} {os.getegid()} 755 0 0 0 {node.folder.owner()}\n\n")
    (node.home / "index").mkdir(0o700)
    subprocess.run(
        ["mdb_load", node.home / "index"],
        input="\n".join(sample["index"]) + "\n",
        text=True,
        check=True,
        umask=0o077,
    )


def _write(node, path, text):
    (node.folder / path).write_text(text)
    node.command("wait", path, "--nodes", "1")


def _live_a_little(farm, first, second):
    """Leaves files, a past, a deletion, a conflict, settings, keys and a former member."""
    first.command("config", "set", "days", "3650")
    (first.folder / "2026").mkdir(0o750)
    (first.folder / "latest").symlink_to("2026/photo.txt")
    (first.folder / "2026/photo.txt").write_text("a photo\n")
    os.setxattr(first.folder / "2026/photo.txt", "user.title", b"the sea")
    _write(first, "page.html", "the first version\n")
    _write(first, "gone.txt", DELETED)
    second.join(first.invite())
    second.start()
    farm.wait_linked()
    farm.wait_equal()
    (second.folder / "gone.txt").unlink()
    farm.wait_equal()
    second.stop()
    _write(first, "page.html", LOSER)
    (second.folder / "page.html").write_text(WINNER)
    second.start()
    farm.wait_equal(also=first.conflicts)
    first.command("key", "issue")
    second.command("cluster", "leave")


def make_sample():
    with e2e_case.Cluster(e2e_case.BINARIES) as farm:
        farm.sites_folders = False  # any user must be able to unpack the sample
        first, second = farm.new_node(), farm.new_node()
        key = write_key(farm.directory / "key")
        subprocess.run(
            [e2e_case.BINARIES / "frozen-samples", "home", first.home, first.folder],
            input=key.read_bytes(),
            check=True,
        )
        first.use_key(key, [])
        first.variables["SYNCLINE_BOOTSTRAP"] = "true"
        first.start()
        first.wait_ready()
        _live_a_little(farm, first, second)
        said = answers(first)
        first.stop()
        return {"answers": said, **freeze(first)}


def samples():
    return sorted(pathlib.Path(e2e_case.ROOT, "tests/frozen").glob("*/node.json"))


if __name__ == "__main__":
    print(json.dumps(make_sample(), indent=1))
