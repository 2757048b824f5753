"""Runs the checks before a release, and prints one table. See `scripts/test --help`."""
import argparse
import hashlib
import json
import pathlib
import subprocess
import sys
import threading
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
# The checks use the programs that we ship, which also saves two builds. Each check that needs them
# calls scripts/package, so that it never runs old ones.
SHIPPED = "build/linux-$(dpkg --print-architecture)/bin"
WITH_SHIPPED = f"scripts/package && SYNCLINE_BIN=$PWD/{SHIPPED}"
SOAK = f"scripts/package && scripts/soak --binaries {SHIPPED}"
CHECKS = {
    "tidy": "scripts/test tidy",
    "sanitizer-builds": "scripts/test check --short --build-only && scripts/test fuzz --build-only",
    "packages": "scripts/test packages",
    "containers": "scripts/test containers",
    "windows": f"{WITH_SHIPPED} scripts/test --windows",
    "dotnet": f"{WITH_SHIPPED} scripts/test dotnet",
    "soak": f"{SOAK} --minutes 3",
    "soak-optional-steps": f"{SOAK} --minutes 3 --optional-steps",
    "year": f"{WITH_SHIPPED} scripts/soak year",
    "upgrade-from-1.8.0": f"{SOAK} --upgrade-from 1.8.0",
    "portable": "scripts/test portable",
    "kubernetes": "FOLDER_MB=200 scripts/test kubernetes",
    "selinux": "scripts/test selinux",
    "sanitizers": "scripts/test check --short",
    "sanitized-unit-tests": "scripts/test sanitized",
    "fuzz": "scripts/test fuzz --minutes 3",
}
# These only compute and have no deadlines, so they take the time in which the other checks wait.
IN_BACKGROUND = ("tidy", "sanitizer-builds")
# These use the same build directories.
AFTER_BACKGROUND = ("sanitizers", "sanitized-unit-tests", "fuzz")


def digest_of_files():
    """Returns a hash of the files that git tracks or would add, as they are on the disk."""
    listed = subprocess.check_output(
        ["git", "ls-files", "-zco", "--exclude-standard"], cwd=ROOT, text=True
    )
    digest = hashlib.sha256()
    for name in sorted(listed.split("\0")):
        if (ROOT / name).is_file():
            digest.update(name.encode() + hashlib.sha256((ROOT / name).read_bytes()).digest())
    return digest.hexdigest()


class Record:
    """The latest result of each check. It is saved after each one, so a run can be interrupted."""

    def __init__(self, directory, files):
        directory.mkdir(parents=True, exist_ok=True)
        self._directory = directory
        self._files = files

    def _result(self, name):
        try:
            return json.loads((self._directory / f"{name}.json").read_text())
        except (OSError, ValueError):
            return None

    def verdict(self, name):
        result = self._result(name)
        if not result:
            return "not run"
        word = "passed" if result["status"] == 0 else "FAILED"
        return word if result["files"] == self._files else f"{word} on other files"

    def minutes(self, name):
        result = self._result(name)
        return f"{result['seconds'] / 60:.1f}" if result else ""

    def run(self, name, command, niceness=0):
        """Returns the exit status, which is negative for a signal. Any thread may call this."""
        saved = self._directory / f"{name}.json"
        saved.unlink(missing_ok=True)
        started = time.monotonic()
        with open(self._directory / f"{name}.log", "wb") as log:
            print(f"== {command}; its output is in {log.name}", flush=True)
            status = subprocess.call(
                ["nice", "-n", str(niceness), "sh", "-c", command],
                cwd=ROOT,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )
        saved.write_text(
            json.dumps(
                {"status": status, "files": self._files, "seconds": time.monotonic() - started}
            )
        )
        return status


def run_checks(checks, wanted, record, again=False):
    """Returns whether all `wanted` checks have passed on today's files."""
    due = [name for name in wanted if again or record.verdict(name) != "passed"]

    def run_background_checks():
        for name in due:
            if name in IN_BACKGROUND and record.run(name, checks[name], niceness=19) < 0:
                return  # Ctrl-C has ended it

    background = threading.Thread(target=run_background_checks)
    background.start()
    try:
        for name in due:
            if name in AFTER_BACKGROUND:
                background.join()
            if name not in IN_BACKGROUND:
                record.run(name, checks[name])
        background.join()
    finally:
        print(f"{'check':21}{'result':23}{'minutes':>7}  command")
        for name, command in checks.items():
            print(f"{name:21}{record.verdict(name):23}{record.minutes(name):>7}  {command}")
    return all(record.verdict(name) == "passed" for name in wanted)


def main():
    parser = argparse.ArgumentParser(prog="scripts/test release")
    parser.add_argument("--again", action="store_true")
    parser.add_argument("checks", nargs="*", metavar="CHECK")
    arguments = parser.parse_args()
    for name in set(arguments.checks) - CHECKS.keys():
        parser.error(f"there is no check {name}; choose from: {' '.join(CHECKS)}")
    record = Record(ROOT / "build" / "release-checks", digest_of_files())
    try:
        return 0 if run_checks(CHECKS, arguments.checks or CHECKS, record, arguments.again) else 1
    except KeyboardInterrupt:
        return "interrupted; run the same command to resume"


if __name__ == "__main__":
    sys.exit(main())
