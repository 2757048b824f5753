"""`syncline check` reports what the disk does, and leaves the folder as it was."""
import json
import os

import e2e_case


class Check(e2e_case.ClusterTest):
    nodes = 0

    def test_a_plain_and_a_synced_folder(self):
        node = self.farm.new_node()
        self.assertIn("'a' and 'A' are two files", node.command("check", node.folder))
        self.assertEqual([], os.listdir(node.folder))
        node.found()
        before = (node.folder.stat().st_mtime_ns, sorted(node.folder.rglob("*")))
        findings = json.loads(node.command("check", node.folder, "--json"))
        grades = {finding["question"]: finding["grade"] for finding in findings}
        for question in ("replacing a file", "files being read", "modes", "symlinks", "flush"):
            self.assertEqual("ok", grades[question], findings)
        self.assertEqual(before, (node.folder.stat().st_mtime_ns, sorted(node.folder.rglob("*"))))

    def test_a_missing_folder(self):
        self.assert_refused(self.farm.syncline("check", self.farm.directory / "typo"), 1, "typo")


if __name__ == "__main__":
    e2e_case.main()
