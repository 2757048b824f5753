"""`scripts/test release` resumes, and never counts an old or a failed check as passed.
`scripts/package --publish` attaches the files to a draft.
"""
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

import e2e_case
import release

# Stands in for GitHub's command, which finds a draft only once GitHub lists it.
GH = """#!/bin/sh
[ "$2" = create ] || [ -e listed ] || exit 1
echo "$*" >last-call
"""


class ReleaseChecks(unittest.TestCase):
    def test_only_what_has_passed_on_these_files_is_left_out(self):
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        ran, fix = directory / "ran", directory / "fix"
        checks = {"a": f"printf a >> {ran}; test -e {fix}", "b": f"printf b >> {ran}"}

        def run(files):
            ran.write_text("")
            return (
                release.run_checks(checks, checks, release.Record(directory, files)),
                ran.read_text(),
            )

        self.assertEqual((False, "ab"), run("first"))
        fix.touch()
        self.assertEqual((True, "a"), run("first"))
        self.assertEqual((True, ""), run("first"))
        self.assertEqual((True, "ab"), run("edited"))

    def test_the_background_runs_beside_other_checks_and_ends_before_the_sanitizers(self):
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

        def after(name):
            return f"timeout 30 sh -c 'until test -e {directory}/{name}; do sleep .01; done'"

        checks = {
            "sanitizer-builds": f"{after('soak.json')} && seq 3000000 | cksum",
            "soak": after("sanitizer-builds.log"),
            "sanitizers": f"test -e {directory}/sanitizer-builds.json",
        }
        self.assertTrue(release.run_checks(checks, checks, release.Record(directory, "files")))
        failing = {"tidy": "false"}
        self.assertFalse(release.run_checks(failing, failing, release.Record(directory, "files")))


class Publish(unittest.TestCase):
    def test_a_new_draft_gets_its_files_before_github_lists_it_and_a_listed_one_again(self):
        top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(e2e_case.ROOT / "scripts/lib", top / "scripts/lib")
        shutil.copy(e2e_case.ROOT / "scripts/package", top / "scripts")
        (top / "gh").write_text(GH)
        (top / "gh").chmod(0o755)
        downloads = top / "build/downloads"
        downloads.mkdir(parents=True)
        make = "echo package >syncline.deb; sha256sum syncline.deb >SHA256SUMS"
        subprocess.run(make, shell=True, cwd=downloads, check=True)
        for command in ("create", "upload"):
            subprocess.run(
                [top / "scripts/package", "--publish", "v1.0.0"],
                env=os.environ | {"PATH": f"{top}:{os.environ['PATH']}"},
                check=True,
            )
            self.assertRegex(
                (downloads / "last-call").read_text(),
                f"^release {command} v1.0.0 .* -- syncline.deb SHA256SUMS$",
            )
            (downloads / "listed").touch()


if __name__ == "__main__":
    e2e_case.main()
