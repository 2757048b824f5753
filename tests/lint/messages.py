#!/usr/bin/env python3
"""Checks that cli/manual/it-says.md explains the messages of `syncline status`, and only those.

A message is a text of four words or more, in a statement that SOURCES matches. The page quotes a
part of it in bold.
"""
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
PAGE = "cli/manual/it-says.md"
# By the start of a file's path: what a statement looks like whose text reaches `status`.
SOURCES = {
    "node/replica/": r"\breport(_stuck|_unreadable)?\(|on_obstacle\(|"
                     r"Verdict|verdict|reason =|departure|char\* k|_view k",
    "node/replica/peers/clock_guard": r"return|constexpr",
    "node/replica/peers/gossip": r"\breport\(|reason =|return fmt",
    "node/folder/change_detector": r"\bstop\(|return|constexpr",
    "node/daemon/": r"problem_? =",
    "node/daemon/alarms": r"return",
    "node/daemon/status_reporter": r".",
    "node/daemon/unset_owners": r"reason =",
    "node/daemon/sync_recovery": r".",
    "node/home/folder_owner": r"return fmt",
    "storage/": r"[pP]roblem_? =|Outcome::(busy|unsupported|failed)",
    "storage/disk/disk_traits": r"return(?! \(| true)",
    "storage/folder/marker": r"fail\(",
    "storage/watch/scanner": r".",
    "storage/watch/watcher": r"return|reason|lose|lost\(|fail\(",
    "protocol/ignore.cpp": r"problems_",
}
TOKEN = re.compile(r'//.*|(?<!\w)\'(?:\\.|[^\'])\'|(?:"(?:\\.|[^"\\\n])*"\s*)+|[^"\'/;]+|.')


def statements(file):
    """Yields (code, text) for each statement. The text joins its string literals."""
    code, texts = "", []
    for token in TOKEN.findall(re.sub(r"(?m)^#.*", "", file.read_text())):
        if token == ";":
            yield code, " ".join(texts)
            code, texts = "", []
        elif token.startswith('"'):
            texts.append("".join(re.findall(r'"((?:\\.|[^"\\])*)"', token)))
        elif not token.startswith("//"):
            code += token


def complaints():
    quotes = {" ".join(quote.split()) for quote in re.findall(r"\*\*([^*]+)\*\*", (ROOT / PAGE).read_text())}
    unused = set(quotes)
    for file in sorted(f for top in ("protocol", "storage", "node", "cli") for f in (ROOT / top).rglob("*")
                       if f.suffix in (".h", ".cpp")):
        name = file.relative_to(ROOT).as_posix()
        patterns = [pattern for start, pattern in SOURCES.items() if name.startswith(start)]
        for code, text in statements(file):
            explained = {quote for quote in quotes if quote in text} if text else set()
            unused -= explained
            if not explained and len(text.split()) >= 4 and any(re.search(p, code) for p in patterns):
                yield f'{name}: explain in {PAGE}: "{text}"'
    for quote in sorted(unused):
        yield f'{PAGE}: the program does not say "{quote}"'


if __name__ == "__main__":
    sys.exit("\n".join(complaints()) or 0)
