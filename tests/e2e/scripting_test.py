"""What a script can rely on: no command waits for an answer, or loses its output unnoticed."""
import os
import subprocess

import e2e_case
from terminal import Terminal, confirmed


class Scripting(e2e_case.ClusterTest):
    nodes = 1

    def run_with(self, *words, **streams):
        command = [e2e_case.BINARIES / "syncline", *words, "--home", self.farm.nodes[0].home]
        done = subprocess.run(
            command, stderr=subprocess.PIPE, text=True, timeout=self.deadline(30), **streams
        )
        done.stdout = ""
        return done

    def delete_a_file(self):
        node = self.farm.nodes[0]
        (node.folder / "a").touch()  # a single server keeps no contents of its own deletions
        node.command("wait", "a")
        (node.folder / "a").unlink()
        e2e_case.wait_until(lambda: node.json("deleted"), "it is in the history", self.deadline(30))
        return node

    def test_a_pipe_is_not_asked_and_not_read(self):
        node = self.delete_a_file()
        script, writer = os.pipe()
        self.addCleanup(os.close, script)
        self.addCleanup(os.close, writer)
        self.assert_refused(
            self.run_with("history", "purge", "a", stdin=script), 1, "no terminal", "--yes"
        )
        os.write(writer, b"y\nthe next line\n")
        self.assert_refused(
            self.run_with("history", "purge", "a", stdin=script), 1, "no terminal", "--yes"
        )
        self.assertEqual(b"y\nthe next line\n", os.read(script, 100))
        self.assertTrue(node.json("deleted"))

    def test_a_terminal_is_asked(self):
        node = self.delete_a_file()
        self.assert_refused(
            Terminal(self, node, "history", "purge", "a").answer("n"), 1, "nothing was changed"
        )
        self.assertTrue(node.json("deleted"))
        self.assertIn("erased on all servers", confirmed(self, node, "history", "purge", "a"))
        self.assertFalse(node.json("deleted"))

    def test_output_that_cannot_be_written_is_a_failure(self):
        self.delete_a_file()
        commands = (
            "--help",
            "--version",
            "status",
            "status --json",
            "folder list",
            "wait",
            "wait --json",
            "deleted",
            "history a",
            "events",
            "members",
            "invite",
            "key issue",
            "config list",
            "monitoring alerts",
            "restore a --dry-run",
            "restore a",
        )
        with open("/dev/full", "w") as full:
            for words in commands:
                with self.subTest(words):
                    self.assert_refused(
                        self.run_with(*words.split(), stdout=full),
                        1,
                        "cannot write to standard output",
                    )
            self.assert_refused(self.run_with("status", "--check", stdout=full), 3, "cannot write")


if __name__ == "__main__":
    e2e_case.main()
