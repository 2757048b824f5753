#!/usr/bin/env python3
"""Checks that no `return` of the product has a comma operator, as in `return stop(), false;`."""
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
NOT_CODE = re.compile(r"""//.*|R"(\w*)\((?s:.*?)\)\1"|"(?:\\.|[^"\\\n])*"|(?<!\w)'(?:\\.|[^'\\\n])+'""")
# clang-format puts spaces around a comparison, and none before the arguments of a template.
TOKEN = re.compile(r"->|<<|[<>]=|(?<=\w)<|(?<! )>|[][(){},;]")


def has_comma_operator(code, start):
    """Reads one statement, and returns whether it has a comma outside all brackets."""
    brackets = []
    for token in TOKEN.finditer(code, start):
        if token[0] in ("(", "[", "{", "<"):
            brackets.append(token[0])
        elif token[0] in (")", "]", "}") or (token[0] == ">" and brackets[-1:] == ["<"]):
            del brackets[-1:]
        elif token[0] in (",", ";") and not brackets:
            return token[0] == ","
    return False


def violations(file):
    code = NOT_CODE.sub(lambda text: "0" + "\n" * text[0].count("\n"), file.read_text())
    for found in re.finditer(r"\breturn\b", code):
        if has_comma_operator(code, found.end()):
            line = code.count("\n", 0, found.start()) + 1
            yield f"{file.relative_to(ROOT)}:{line}: a return with a comma operator; write two statements"


if __name__ == "__main__":
    assert has_comma_operator("f(a, b), a < b;", 0) and not has_comma_operator("map<a, b>{c, d}; e, f", 0)
    files = [path for top in ("protocol", "storage", "node", "cli")
             for path in sorted((ROOT / top).rglob("*")) if path.suffix in (".h", ".cpp")]
    sys.exit("\n".join(line for file in files for line in violations(file)) or 0)
