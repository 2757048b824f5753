#!/usr/bin/env python3
"""Checks that no code opens, changes or resolves a path by its name, except where the site cannot
influence that path. Syncline runs as root, and the site can swap any of its names for a symlink
between a check and a use. Use open_file_system() in the node, and cli/site_files.h in the command.

Looking at a name, as with stat() or exists(), is allowed, but must not be what makes a use safe.
"""
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
BY_NAME = re.compile(r"""
    (?<![\w>])::(open|creat|fopen|opendir|mkdir|rmdir|unlink|rename|link|symlink|chmod|l?chown|truncate
                 |chdir|realpath|setxattr)\(
  | \b(?:fs|filesystem|std)::(create_director\w+|create_\w+link|remove_all|remove(?=\()|rename|copy_file
                              |permissions|resize_file|\w*canonical|fopen|[io]?fstream)\b
  | \b(uv_fs_(?!req_cleanup|close|statfs|t\b)\w+|real_path|open_path|open_watcher)\(
""", re.VERBOSE)
# These follow a symlink that has taken the place of their operand.
IN_SCRIPTS = re.compile(r"\binstall,? +-d\b.* -o\b|\bchown +(?!-h)")

# For each file, the calls that it may make, and why the site cannot steer them.
EXCEPTIONS = {
    "node/home/home_file_posix.cpp": ("open unlink rename mkdir chmod canonical weakly_canonical real_path", "the state directory"),
    "node/home/home_file_win32.cpp": ("open_path create_directory real_path uv_fs_realpath", "the state directory"),
    "node/home/home_file.h": ("real_path", "its declaration"),
    "node/home/home_setup.cpp": ("remove remove_all rename ifstream", "the state directory, and the key file"),
    "node/home/folder_owner.cpp": ("remove", "the state directory"),
    "node/home/home_folders.cpp": ("real_path", "only compared, to refuse folders that overlap"),
    "node/daemon/folders/folders.cpp": ("real_path", "the state directory, and typed paths that are only compared"),
    "node/server/control_socket_posix.cpp": ("chmod unlink", "the node's own sockets"),
    "node/server/control_socket_win32.cpp": ("open_path", "the state directory"),
    "cli/connect_win32.cpp": ("open_path", "the state directory"),
    "node/server/http_listener.cpp": ("create_directory", "the directory of the node's own socket"),
    "node/folder/folder_runner.cpp": ("open_watcher", "through path_to_open_root()"),
    "node/check/probes.cpp": ("open_watcher uv_fs_open", "through path_to_open_root()"),
    "node/main.cpp": ("create_directory uv_fs_lchown", "a pod's volume and one name in it, which is not followed"),
    "cli/site_files_posix.cpp": ("open", "O_PATH first, and then the descriptor"),
    "cli/site_files_win32.cpp": ("open_path create_directories", "checked through the handle, or for links"),
    "cli/service_posix.cpp": ("remove create_directory ofstream rename", "/etc/systemd"),
    "cli/setup/import/import.cpp": ("ifstream", "rsyncd.conf or a batch file, which the administrator names"),
    "cli/setup/releases.cpp": ("canonical weakly_canonical", "only compared"),
    "cli/setup/import/rsync_jobs_posix.cpp": ("ifstream", "/proc"),
    "cli/status/doctor/web_workers_posix.cpp": ("ifstream", "/proc"),
    "cli/status/doctor/watches_posix.cpp": ("ifstream", "/proc"),
    "cli/status/doctor/bug_report.cpp": ("ifstream", "/etc/os-release"),
    "scripts/deploy/compose/web-server": ("install chown", "below directories of root's, before the site starts"),
}


def calls(file):
    """Yields (line number, name of the call)."""
    is_code = file.suffix in (".h", ".cpp")
    for number, line in enumerate(file.read_text(errors="replace").splitlines(), 1):
        if is_code:
            yield from ((number, found[found.lastindex]) for found in BY_NAME.finditer(line.split("//")[0]))
        elif found := IN_SCRIPTS.search(line.split("#")[0]):
            yield number, re.match(r"\w+", found[0])[0]


def complaints():
    files = [path for top in ("node", "cli", "storage/folder") for path in (ROOT / top).rglob("*") if path.suffix in (".h", ".cpp")]
    files += [path for top in ("scripts/packaging", "scripts/deploy") for path in (ROOT / top).rglob("*")
              if path.is_file() and path.suffix not in (".1", ".8", ".cpp", ".pyc")]
    unused = {(name, call) for name, (allowed, _) in EXCEPTIONS.items() for call in allowed.split()}
    allowed = set(unused)
    for file in sorted(files):
        name = str(file.relative_to(ROOT))
        for number, call in calls(file):
            unused.discard((name, call))
            if (name, call) not in allowed:
                yield f"{name}:{number}: {call} uses a path by its name; see tests/lint/paths.py"
    yield from (f"tests/lint/paths.py: {name} no longer needs its exception for {call}" for name, call in sorted(unused))


if __name__ == "__main__":
    sys.exit("\n".join(complaints()) or 0)
