"""Reads the commands of the README and the manual, so that tests can follow them literally.

In a code block, "web1# COMMAND" runs on that server, and "each# COMMAND" on every web server. The
lines below a command are parts of its output, and a line "..." stands for omitted lines.
"""
import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parents[3]
TOKEN = "syncline-AeppP7sH..."  # stands for the token that an earlier command has printed
REAL_TOKEN = re.compile(r"syncline-[\w-]{100,}")
_VARYING = re.compile(
    r"""\d{4}-?\d\d-?\d\d[ T][\d:.]{5,}\d(Z|[+-]\d\d:\d\d)?  # a date with its time
                          | \b(\d+[ms]\s+)+ | \b\d+[ ]s\b     # a duration
                          | \b[0-9a-f]{12}\b                  # the ID of a version""",
    re.VERBOSE,
)


def section(page, heading):
    """Returns the text below a heading of any level, with its subsections.

    "MediaWiki > Sync the uploads" selects one of several headings with the same words.
    """
    text = (ROOT / page).read_text()
    for title in heading.split(" > "):
        found = list(re.finditer(rf"(?m)^(##+) {re.escape(title)}\n", text))
        assert len(found) == 1, f"{page} has the heading {title} {len(found)} times"
        text = re.split(rf"(?m)^#{{2,{len(found[0][1])}}} ", text[found[0].end() :])[0]
    return text


def blocks(page, heading):
    found = re.findall(r"^```(\w*)\n(.*?)^```", section(page, heading), re.M | re.S)
    return [text for language, text in found if language not in ("powershell", "haproxy", "diff")]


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


def _comparable(text):
    """Evens out tokens, times, durations, IDs and the widths of columns."""
    return " ".join(_VARYING.sub("X ", REAL_TOKEN.sub(TOKEN, text)).split())


def shows(output, lines):
    return all(_comparable(line) in _comparable(output) for line in lines if line != "...")
