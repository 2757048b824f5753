"""Runs a command as an administrator at a terminal does, who can be asked for a confirmation."""
import os
import pty
import select
import subprocess
import tty

import e2e_case

QUESTION = "[y/N] "


class Terminal:
    """A running `syncline WORDS` of a node. Only its standard error is not the terminal."""

    def __init__(self, test, node, *words, **options):
        self.screen = ""
        self._keyboard, theirs = pty.openpty()
        test.addCleanup(os.close, self._keyboard)
        tty.setraw(theirs)
        self._process = subprocess.Popen(
            [e2e_case.BINARIES / "syncline", *words, "--home", node.home],
            stdin=theirs,
            stdout=theirs,
            stderr=subprocess.PIPE,
            text=True,
            **options,
        )
        test.addCleanup(self._process.kill)
        os.close(theirs)

    def _read(self):
        """Returns False once the program has ended."""
        assert select.select([self._keyboard], [], [], 60 * e2e_case.SLOWER)[
            0
        ], f"it hangs: {self.screen}"
        try:
            self.screen += os.read(self._keyboard, 4096).decode()
        except OSError:
            return False
        return True

    def await_question(self):
        """Returns the screen."""
        while not self.screen.endswith(QUESTION):
            assert self._read(), f"it has not asked: {self.screen}"
        return self.screen

    def answer(self, line):
        """Returns the ended process, with the whole screen as its standard output."""
        self.await_question()
        os.write(self._keyboard, line.encode() + b"\n")
        while self._read():
            pass
        errors = self._process.communicate()[1]
        return subprocess.CompletedProcess(
            self._process.args, self._process.returncode, self.screen, errors
        )


def confirmed(test, node, *words, **options):
    """Returns the screen of a command that must ask, and succeed after a yes."""
    done = Terminal(test, node, *words, **options).answer("y")
    test.assertEqual(0, done.returncode, done.stdout + done.stderr)
    return done.stdout
