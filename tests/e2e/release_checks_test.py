"""`scripts/test release` resumes, and never counts an old or a failed check as passed."""
import pathlib
import tempfile
import unittest

import e2e_case
import release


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


if __name__ == "__main__":
    e2e_case.main()
