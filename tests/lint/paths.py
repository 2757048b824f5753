#!/usr/bin/env python3
"""Checks that no code opens, changes or resolves a path by its name, except where the site cannot
influence that path. Syncline runs as root, and the site can swap any of its names for a symlink
between a check and a use. Use open_file_system() in the node, and cli/site_files.h in the command.

Looking at a name, as with stat() or exists(), is allowed, but must not be what makes a use safe.

It also watches five means that have each let a site get around the checked walk (see INDIRECT).
"""
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
BY_NAME = re.compile(
    r"""
    (?<![\w>])::(open|creat|fopen|opendir|mkdir|rmdir|unlink|rename|link|symlink|chmod|l?chown
                 |truncate|chdir|realpath|setxattr)\(
  | \b(?:fs|filesystem|std)::(create_director\w+|create_\w+link|remove_all|remove(?=\()|rename
                              |copy_file|permissions|resize_file|\w*canonical|fopen|[io]?fstream)\b
  | \b(uv_fs_(?!req_cleanup|close|statfs|t\b)\w+|real_path|open_path|open_watcher)\(
""",
    re.VERBOSE,
)
# These count in all of the product, including the code that implements the walk.
INDIRECT = {
    # The shell may have followed the site's symlink to the current directory.
    "cwd": r'\b(current_path|getcwd|uv_cwd|absolute|absolute_path)\(|\bAT_FDCWD\b|"PWD"',
    # As a name, the link in /proc says where the site has moved an entry to.
    "proc": r"/proc/self/(fd|cwd)|\b(path_through|path_to_open_root|readlink"
    r"|(fs|filesystem)::read_symlink)\(",
    # The site can give its directories other parents.
    "dot-dot": r'(?<![=!]= )"(\.\.|[^"]*/\.\.)(/[^"]*)?"',
    # A bind mount has the same device as its source.
    "device": r"\b(st_dev|stx_dev_major|device_of)\b|-xdev",
    # The site can move anybody's directory below one that is being removed.
    "recursive-removal": r"\b(remove_all|nftw|fts_open)\(|\brm -\w*r",
}
FUNCTION = re.compile(r"^\w[^\n(]*?(\w+)\([^{};]*\{\n(.*?)^\}", re.MULTILINE | re.DOTALL)
# These follow a symlink that has taken the place of their operand.
IN_SCRIPTS = re.compile(r"\binstall,? +-d\b.* -o\b|\bchown +(?!-h)")

# For each file, the calls that it may make, and why the site cannot steer them.
EXCEPTIONS = {
    "node/home/home_file_posix.cpp": (
        "open unlink rename mkdir chmod canonical weakly_canonical real_path",
        "the state directory",
    ),
    "node/home/home_file_win32.cpp": (
        "open_path create_directory real_path uv_fs_realpath",
        "the state directory",
    ),
    "node/home/home_file.h": ("real_path", "its declaration"),
    "node/home/home_setup.cpp": (
        "remove remove_all rename ifstream",
        "the state directory, and the key file",
    ),
    "node/home/folder_owner.cpp": ("remove", "the state directory"),
    "node/home/home_folders.cpp": ("real_path", "only compared, to refuse folders that overlap"),
    "node/daemon/folders/command_paths.cpp": ("real_path", "only its last name is compared"),
    "node/daemon/folders/folders.cpp": (
        "real_path",
        "the state directory, and typed paths that are only compared",
    ),
    "node/server/control_socket_posix.cpp": ("chmod unlink", "the node's own sockets"),
    "node/server/control_socket_win32.cpp": ("open_path", "the state directory"),
    "cli/connect_win32.cpp": ("open_path", "the state directory"),
    "node/server/http_listener.cpp": ("create_directory", "the directory of the node's own socket"),
    "node/folder/folder_runner.cpp": ("open_watcher", "through path_to_open_root()"),
    "node/check/probes.cpp": ("open_watcher uv_fs_open", "through path_to_open_root()"),
    "node/main.cpp": (
        "create_directory uv_fs_lchown",
        "a pod's volume and one name in it, which is not followed",
    ),
    "cli/site_files_posix.cpp": ("open", "O_PATH first, and then the descriptor"),
    "cli/site_files_win32.cpp": (
        "open_path create_directories",
        "checked through the handle, or for links",
    ),
    "cli/service_posix.cpp": ("remove create_directory ofstream rename", "/etc/systemd"),
    "cli/setup/import/import.cpp": (
        "ifstream",
        "rsyncd.conf or a batch file, which the administrator names",
    ),
    "cli/setup/releases.cpp": ("canonical weakly_canonical", "only compared"),
    "cli/setup/import/rsync_jobs_posix.cpp": ("ifstream", "/proc"),
    "cli/status/doctor/web_workers_posix.cpp": ("ifstream", "/proc"),
    "cli/status/doctor/watches_posix.cpp": ("ifstream", "/proc"),
    "cli/status/doctor/bug_report.cpp": ("ifstream", "/etc/os-release"),
    "scripts/deploy/compose/web-server": (
        "install chown",
        "below directories of root's, before the site starts",
    ),
}
INDIRECT_EXCEPTIONS = {
    "cli/folders/folder.cpp": ("cwd", "after check_folder_argument()"),
    "cli/process.cpp": ("cwd", "defines absolute_path()"),
    "cli/process.h": ("cwd", "declares absolute_path()"),
    "cli/setup/import/rsync_jobs_posix.cpp": (
        "proc device",
        "only for a warning about other processes",
    ),
    "cli/setup/init_and_join.cpp": ("cwd", "after check_folder_argument()"),
    "cli/setup/releases.cpp": ("cwd", "after check_folder_argument()"),
    "cli/site_files_posix.cpp": ("cwd proc device", "reopens a descriptor; is_foreign_directory()"),
    "cli/status/doctor/command.cpp": ("cwd", "after check_folder_argument()"),
    "cli/status/doctor/site_user_posix.cpp": (
        "cwd device",
        "as the site's user; mountpoint(1) is asked, too",
    ),
    "cli/status/doctor/web_workers_posix.cpp": ("proc", "only for a note about other processes"),
    "cli/typed_paths.cpp": ("cwd", "the node takes only paths inside its folders"),
    "node/check/disk_check.cpp": ("proc", "reopens a descriptor"),
    "node/folder/folder_runner.cpp": ("proc", "reopens a descriptor"),
    "storage/folder/set_aside.cpp": (
        "recursive-removal",
        "a directory that the node has just made",
    ),
    "node/home/folder_directory.cpp": ("device", "the command enters no directory of the site's"),
    "node/home/home.cpp": ("cwd", "the state directory"),
    "node/home/home_file_posix.cpp": ("cwd", "only looks"),
    "node/home/home_folders.cpp": ("cwd", "after check_folder_argument()"),
    "node/home/home_setup.cpp": ("recursive-removal", "the state directory"),
    "node/home/new_folder.cpp": ("cwd", "after check_folder_argument()"),
    "node/loop/child_process_posix.cpp": ("proc", "lists the numbers of the descriptors"),
    "storage/disk/file_posix.cpp": ("device", "is_foreign_directory()"),
    "storage/disk/file_posix.h": ("device", "declares device_of()"),
    "storage/disk/file_system_posix.cpp": (
        "cwd proc device",
        "reopens a descriptor; the Resolver finds mounts",
    ),
    "storage/disk/file_system_win32.cpp": ("proc", "defines path_to_open_root()"),
    "storage/disk/label_posix.cpp": ("proc", "reaches the inode of a descriptor"),
    "storage/disk/resolver_posix.cpp": (
        "device",
        "finds subvolumes, besides the checks for mounts",
    ),
    "storage/disk/root_access.h": ("proc", "declares path_to_open_root()"),
    "storage/disk/store_posix.cpp": (
        "dot-dot device",
        "renames the open store back; finds subvolumes",
    ),
    "storage/folder/clean.cpp": (
        "recursive-removal",
        "keeps every file, and enters no private directory",
    ),
    "storage/kv/lmdb.cpp": ("cwd", "the state directory"),
    "storage/posix/access.h": ("proc", "reopens a descriptor"),
    "storage/posix/foreign_mount.h": ("device", "finds subvolumes, besides the checks for mounts"),
    "storage/posix/trusted_path.h": ("cwd device", "no folder of root's is relative; finds FUSE"),
    "storage/watch/watcher_directories_posix.cpp": ("device", "only decides what is watched"),
    "storage/watch/watcher_posix.cpp": ("proc", "watches a descriptor"),
}


def indirect_uses(file):
    """Yields (line number, key of INDIRECT)."""
    text = re.sub(r"//.*", "", file.read_text(errors="replace"))
    places = [
        (found, kind) for kind, pattern in INDIRECT.items() for found in re.finditer(pattern, text)
    ]
    places += [
        (function, "recursive-removal")
        for function in FUNCTION.finditer(text)
        if re.search(r"\blist\(|directory_iterator|readdir", function[2])
        and re.search(r"[.>]remove_directory\(|AT_REMOVEDIR|rmdir\(", function[2])
    ]
    for found, kind in places:
        yield text.count("\n", 0, found.start()) + 1, kind


def calls(file):
    """Yields (line number, name of the call)."""
    is_code = file.suffix in (".h", ".cpp")
    for number, line in enumerate(file.read_text(errors="replace").splitlines(), 1):
        if is_code:
            yield from (
                (number, found[found.lastindex]) for found in BY_NAME.finditer(line.split("//")[0])
            )
        elif found := IN_SCRIPTS.search(line.split("#")[0]):
            yield number, re.match(r"\w+", found[0])[0]


def sources(*tops):
    return [
        path for top in tops for path in (ROOT / top).rglob("*") if path.suffix in (".h", ".cpp")
    ]


def complaints():
    scripts = [
        path
        for top in ("scripts/packaging", "scripts/deploy")
        for path in (ROOT / top).rglob("*")
        if path.is_file() and path.suffix not in (".1", ".8", ".cpp", ".pyc")
    ]
    yield from check(
        sources("node", "cli", "storage/folder") + scripts,
        calls,
        EXCEPTIONS,
        "uses a path by its name",
    )
    yield from check(
        sources("node", "cli", "storage"),
        indirect_uses,
        INDIRECT_EXCEPTIONS,
        "may be steered by the site",
    )


def check(files, find, exceptions, fault):
    unused = {(name, call) for name, (allowed, _) in exceptions.items() for call in allowed.split()}
    allowed = set(unused)
    for file in sorted(files):
        name = str(file.relative_to(ROOT))
        for number, call in find(file):
            unused.discard((name, call))
            if (name, call) not in allowed:
                yield f"{name}:{number}: {call} {fault}; see tests/lint/paths.py"
    yield from (
        f"tests/lint/paths.py: {name} no longer needs its exception for {call}"
        for name, call in sorted(unused)
    )


if __name__ == "__main__":
    sys.exit("\n".join(complaints()) or 0)
