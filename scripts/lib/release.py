"""Runs the checks before a release, and prints one table. See `scripts/test --help`."""
import argparse
import hashlib
import json
import pathlib
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
CHECKS = {
    "tidy": "scripts/test tidy",
    "windows": "scripts/test --windows",
    "packages": "scripts/test packages",
    "containers": "scripts/test containers",
    "portable": "scripts/test portable",
    "kubernetes": "scripts/test kubernetes",
    "dotnet": "scripts/test dotnet",
    "soak": "scripts/soak --minutes 8 --photos 1000",
    "soak-optional-steps": "scripts/soak --minutes 8 --photos 1000 --optional-steps",
    "upgrade": "scripts/soak --upgrade-from 1.2.0",
    "fuzz": "scripts/test fuzz",
    "sanitizers": "scripts/test check",
}


def digest_of_files():
    """Returns a hash of the files that git tracks or would add, as they are on the disk."""
    listed = subprocess.check_output(["git", "ls-files", "-zco", "--exclude-standard"], cwd=ROOT, text=True)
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

    def run(self, name, command):
        saved = self._directory / f"{name}.json"
        saved.unlink(missing_ok=True)
        started = time.monotonic()
        with open(self._directory / f"{name}.log", "wb") as log:
            print(f"== {command}; its output is in {log.name}", flush=True)
            status = subprocess.call(command, shell=True, cwd=ROOT, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        saved.write_text(json.dumps({"status": status, "files": self._files, "seconds": time.monotonic() - started}))


def run_checks(checks, wanted, record, again=False):
    """Returns whether all `wanted` checks have passed on today's files."""
    try:
        for name in wanted:
            if again or record.verdict(name) != "passed":
                record.run(name, checks[name])
    finally:
        print(f"{'check':12}{'result':23}{'minutes':>7}  command")
        for name, command in checks.items():
            print(f"{name:12}{record.verdict(name):23}{record.minutes(name):>7}  {command}")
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
