"""Shell completion and the man page both know every command of the parser."""
import re
import subprocess
import unittest

import e2e_case

PACKAGING = e2e_case.ROOT / "scripts" / "packaging"


def offers(*words):
    lines = subprocess.check_output([e2e_case.BINARIES / "syncline", "__complete", *words], text=True)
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

    def test_the_man_page_names_every_command_and_option(self):
        page = re.sub(r"\\f.|\\", "", (PACKAGING / "syncline.1").read_text())
        synopsis = page.split(".SH SYNOPSIS")[1].split(".SH")[0]
        entries = [set(re.findall(r"[\w-]+", entry)) for entry in synopsis.split(".br")]
        known = list(commands())
        self.assertIn(("folder", "pause"), known)
        self.assertEqual([], [words for words in known if not any(set(words) <= e for e in entries)])
        options = {option for words in known for option in offers(*words, "--")}
        self.assertEqual(set(), options - set(re.findall(r"--[\w-]+", page)))


if __name__ == "__main__":
    e2e_case.main()
