"""Every command's --help explains it, with examples that work. The man page says the same."""
import functools
import re
import subprocess

import completion_test
import e2e_case
import machines
import needs

PARSER_NOISE = r"\b(TEXT|U?INT|BOOLEAN|REQUIRED|SUBCOMMAND)\b|Positionals|Excludes:|Needs:| in \["
HOLD_THE_HTTP_PORT = """import os, signal, socket
listener = socket.create_server(("", 7441))
if os.fork() == 0:
    signal.pause()"""


def help_of(command):
    program, *words = command.split()
    return subprocess.check_output([e2e_case.BINARIES / program, *words, "--help"], text=True)


def section(page, title):
    """Returns the lines below a title, without their indentation and without wrapped parts."""
    found = re.search(rf"(?m)^{title}:\n((  .*\n)+)", page)
    return re.findall(r"(?m)^  (\S.*)", found[1]) if found else []


def long_form(command):
    return re.sub(r"^syncline (?=invite|join|members)", "syncline cluster ", command)


@functools.cache
def pages():
    """Returns the help of each command, by its full name."""
    names = {long_form(" ".join(("syncline", *words))) for words in completion_test.commands()}
    names |= {"synclined " + row.split()[0] for row in section(help_of("synclined"), "Commands")}
    return {name: help_of(name) for name in sorted({*names, "synclined"})}


def squeezed(text):
    return " ".join(text.replace("`", "").split())


class Help(e2e_case.ClusterTest):
    nodes = 0

    def test_the_man_page_has_all_that_help_says_and_every_option(self):
        needs.program("groff")
        source = subprocess.check_output([e2e_case.BINARIES / "syncline", "__man"], text=True)
        groff = ["groff", "-man", "-ww", "-Tascii", "-P-cbou", "-rLL=2000n", "-rHY=0"]
        done = subprocess.run(groff, input=source, capture_output=True, text=True, check=True)
        self.assertEqual("", done.stderr)
        _, *parts = re.split(r"(?m)^   (syncline [a-z ]+)\n", done.stdout.split("\nOPTIONS\n")[0])
        entries = dict(zip(parts[::2], map(squeezed, parts[1::2])))
        self.assertCountEqual([name for name in pages() if name.startswith("syncline ")], entries)
        for name, entry in entries.items():
            with self.subTest(name):
                self.assertIn(squeezed(pages()[name].split("\nUsage:")[0]), entry)
                if shared := re.search(r"The options are those of (.*)\.$", entry):
                    entry = entries[shared[1]]
                above = entries.get(name.rpartition(" ")[0], "")
                options = set(completion_test.offers(*name.split()[1:], "--"))
                options -= {"--help", "--home", "--json", "--version"}
                self.assertEqual(set(), options - set(re.findall(r"--[\w-]+", above + entry)))
        self.assertIn("gets 3.5 seconds", entries["syncline drain"])
        self.assertNotIn("gets 3.5 seconds", squeezed(pages()["syncline drain"]))

    def test_there_is_one_text_for_each_command(self):
        texts = "".join((e2e_case.ROOT / top / "help.txt").read_text() for top in ("cli", "node"))
        self.assertCountEqual(pages(), re.findall(r"(?m)^\[(.*)\]$", texts))

    def test_each_command_has_a_paragraph_and_an_example(self):
        for name, page in pages().items():
            with self.subTest(name):
                self.assertRegex(page, r"\A[A-Z](.+\n)+.*\.\n\n")
                self.assertNotRegex(page, PARSER_NOISE)
                self.assertNotRegex(page, r".{101}")
                self.assertTrue(section(page, "Examples?"))
                for example in section(page, "Examples?"):
                    self.assertIn(name, long_form(example))

    def test_usage_values_and_defaults(self):
        self.assertIn("rewind PATH --to TIME [OPTIONS]\n", help_of("syncline rewind"))
        self.assertIn("restore PATH... [OPTIONS]\n", help_of("syncline restore"))
        self.assertIn("--mode send-receive|receive-only|send-only", help_of("syncline folder add"))
        self.assertRegex(help_of("syncline invite"), r"--uses N .*\n  --ttl TIME .*\(default: 1h\)")

    def test_the_programs_accept_the_examples(self):
        needs.machines()
        server = machines.Server("web1", self.farm.directory / "web1")
        self.addCleanup(server.close)
        server.run("apt install ./syncline_1_amd64.deb")
        # With its port taken and without a state directory, even `relay` and `run` end at once.
        server.run("python3 >/dev/null 2>&1", HOLD_THE_HTTP_PORT)

        def complaint(command):
            done = server.attempt(f"export SYNCLINE_HOME=/dev/null/state; {command}")
            is_accepted = done.returncode in (0, 1) or "CRITICAL" in done.stdout
            return "" if is_accepted else f"exit status {done.returncode}: {done.stdout}"

        for wrong in (
            "syncline rewind uploads",
            "syncline status --check --typo",
            "syncline deleted --since noon",
            "synclined relay",
        ):
            self.assertTrue(complaint(wrong), wrong)
        for page in pages().values():
            for example in section(page, "Examples?"):
                with self.subTest(example):
                    self.assertEqual("", complaint(example))


if __name__ == "__main__":
    e2e_case.main()
