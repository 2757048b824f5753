"""A slow command shows its progress on a terminal, and nowhere else."""
import os
import pty
import re
import select
import signal
import subprocess

import e2e_case


class Command:
    """A running `syncline WORDS`, whose standard error is a terminal or a pipe."""

    def __init__(self, test, node, *words, on_terminal=True):
        self._test = test
        self.errors = ""
        self._ours, theirs = pty.openpty() if on_terminal else os.pipe()
        test.addCleanup(os.close, self._ours)
        self._process = subprocess.Popen(
            [e2e_case.BINARIES / "syncline", *words, "--home", node.home],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=theirs,
            text=True,
        )
        test.addCleanup(self._process.kill)
        os.close(theirs)

    def _read(self):
        """Returns False once the program has ended."""
        is_ready = select.select([self._ours], [], [], self._test.deadline(20))[0]
        self._test.assertTrue(is_ready, f"it is silent after: {self.errors!r}")
        try:
            piece = os.read(self._ours, 4096).decode()
        except OSError:
            return False
        self.errors += piece
        return bool(piece)

    def await_line(self, pattern):
        while not re.search(pattern, self.errors):
            self._test.assertTrue(self._read(), f"it has ended with: {self.errors!r}")

    def output(self):
        while self._read():
            pass
        return self._process.communicate()[0]


class Progress(e2e_case.ClusterTest):
    nodes = 1

    def freeze(self, node):
        """Returns the function that lets the node go on."""

        def thaw():
            node.process.send_signal(signal.SIGCONT)

        node.process.send_signal(signal.SIGSTOP)
        self.addCleanup(thaw)
        return thaw

    def test_verify_and_doctor_show_a_line_only_on_a_terminal_and_erase_it(self):
        (node,) = self.farm.nodes
        thaw = self.freeze(node)
        unseen = [
            Command(self, node, "verify", on_terminal=False),
            Command(self, node, "verify", "--json"),
        ]
        verify, doctor = Command(self, node, "verify"), Command(self, node, "doctor")
        verify.await_line(r"\rchecking files \([2-9]s\)")
        doctor.await_line(r"\rchecking \(\d+s\)")
        thaw()
        self.assertRegex(verify.output(), r"\Achecked 0 files")
        self.assertRegex(verify.errors, r"\r {19,}\r\Z")
        self.assertNotIn("\r", doctor.output())
        for command in unseen:
            self.assertIn("files", command.output())
            self.assertEqual("", command.errors)

    def test_join_shows_a_line_while_the_other_server_is_slow(self):
        (first,) = self.farm.nodes
        token, second = first.invite(), self.farm.new_node()
        thaw = self.freeze(first)
        join = Command(self, second, "join", token, second.folder, *second._addresses())
        join.await_line(r"\rjoining \(\d+s\)")
        thaw()
        self.assertIn("Joined web1", join.output())


if __name__ == "__main__":
    e2e_case.main()
