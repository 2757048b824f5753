"""Shell completion knows every command of the parser."""
import functools
import re
import subprocess
import unittest

import e2e_case


def offers(*words):
    lines = subprocess.check_output(
        [e2e_case.BINARIES / "syncline", "__complete", *words], text=True
    )
    return [line.split("\t")[0] for line in lines.splitlines()]


def commands(*above):
    """Yields every command as a tuple of words."""
    for word in offers(*above, ""):
        yield (*above, word)
        if word not in offers(*above, word, ""):  # else it is a choice, and no command
            yield from commands(*above, word)


class Completion(unittest.TestCase):
    def test_offers(self):
        self.assertEqual(["init", "invite"], offers("in"))
        self.assertEqual(["pause"], offers("--home", "status", "folder", "p"))
        self.assertEqual(["--dry-run"], offers("join", "--d"))
        self.assertEqual(["--home"], offers("folder", "add", "--json", "--ho"))
        self.assertEqual(["send-only", "send-receive"], offers("folder", "add", "--mode", "s"))
        self.assertEqual([], offers("init", ""))
        self.assertEqual(["backlog", "bootstrap"], offers("b"))
        self.assertEqual(["test"], offers("hook", ""))
        self.assertEqual(["usage"], offers("history", "u"))

    def test_help_names_every_command_and_begins_with_those_for_newcomers(self):
        def help_of(*words):
            return subprocess.check_output(
                [e2e_case.BINARIES / "syncline", *words, "--help"], text=True
            )

        text = help_of()
        first = (
            "init invite join import lb status ui explain backlog doctor conflicts deleted "
            "restore rewind"
        ).split()
        self.assertEqual(first, re.findall(r"(?m)^  (\w+) ", text)[: len(first)])
        named = set(re.findall(r"(?m)(?:^  |[:,]\s)(\w+)", text))
        self.assertEqual(set(), set(offers("")) - named)
        self.assertNotIn("--durability", help_of("folder", "add"))
        self.assertIn("--mode", help_of("folder", "add"))

    def test_every_command_that_a_message_names_exists(self):
        known = functools.cache(lambda *words: set(offers(*words)))
        named = set()
        for top in ("protocol", "storage", "node", "cli"):
            for file in (e2e_case.ROOT / top).rglob("*.cpp"):
                code = re.sub(r'(?m)^\s*//.*|"\s*\n\s*"', "", file.read_text())
                named.update(
                    re.findall(
                        r"(?:`|: |  )syncline ((?:[a-z]+ ?)+)((?:(?:[A-Z{}]+|--[a-z-]+) ?)*)", code
                    )
                )
        self.assertIn(("verify ", "--repair"), named)
        for command, rest in sorted(named):
            words = command.split()[:2]
            if words[0] in ("help", "version"):
                continue
            self.assertIn(words[0], known(""))
            if len(words) == 2 and known(words[0], ""):
                self.assertIn(words[1], known(words[0], ""), command)
            for option in re.findall(r"--[a-z-]+", rest):
                self.assertIn(option, known(*words, "--"), command)


if __name__ == "__main__":
    e2e_case.main()
