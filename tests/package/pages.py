"""Follows the README and the manual literally.

In a code block, "web1# COMMAND" runs on that server, and "each# COMMAND" on every web server. The
lines below a command must be part of its output. A block that begins with a path in a comment is
that file.
"""
import re

from containers import ROOT

TOKEN = "syncline-AeppP7sH..."  # stands for the token that an earlier command has printed
_REAL_TOKEN = r"syncline-[\w-]{100,}"


def blocks(page, heading):
    section = (ROOT / page).read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return re.findall(r"^```\w*\n(.*?)^```", section, re.M | re.S)


def steps(page, heading):
    """Returns a list of (server's name, command, expected lines)."""
    found = []
    for line in "".join(blocks(page, heading)).splitlines():
        if command := re.fullmatch(r"(\w+)# (.+)", line):
            found.append((command[1], command[2], []))
        elif line:
            found[-1][2].append(line)
    assert found, f"no commands in {page}, {heading}"
    return found


def write_files(page, heading, server):
    for block in blocks(page, heading):
        server.write(block.splitlines()[0].split()[-1], block)


def _comparable(text):
    """Evens out tokens, durations and the widths of columns."""
    return " ".join(re.sub(r"\b(\d+[ms]\s+)+", "TIME ", re.sub(_REAL_TOKEN, TOKEN, text)).split())


class Reader:
    """Somebody who types the steps into these servers, and pastes the token."""

    def __init__(self, servers):
        self.servers, self.token = servers, TOKEN

    def follow(self, steps):
        """Returns all output."""
        return "".join(self._type(server, command, expected)
                       for name, command, expected in steps for server in self._named(name))

    def _named(self, name):
        servers = [s for s in self.servers if s.name.startswith("web" if name == "each" else name)]
        assert servers, f"there is no server {name}"
        return servers

    def _type(self, server, command, expected):
        run = server.install if command.startswith("apt install") else server.run
        output = run(command.replace(TOKEN, self.token))
        for line in expected:
            assert _comparable(line) in _comparable(output), f"{command}: no {line!r} in:\n{output}"
        if token := re.search(_REAL_TOKEN, output):
            self.token = token[0]
        return output
