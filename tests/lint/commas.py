#!/usr/bin/env python3
"""Checks that no C++ statement uses the comma operator, or `?:` in the place of `if`.

Three uses of the comma are allowed: a codec's list of fields, the head of a `for`, and a fold.
The check relies on the spaces and line breaks that clang-format sets.
"""
import dataclasses
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
NOT_CODE = re.compile(
    r"""//.*|/\*(?s:.*?)\*/|^\#(?:.*\\\n)*.*|R"(\w*)\((?s:.*?)\)\1"|"""
    r""""(?:\\.|[^"\\\n])*"|\bL'.+?'|(?<!\w)'(?:\\.|[^'\\\n])+'""",
    re.M,
)
# A comparison has spaces around it, and the arguments of a template have none before them.
BRACKET = re.compile(r"->|<<|<=>|[<>]=(?= )|(?<=\w)<|(?<=template )<|(?<!\s)>|[][(){}]")
CONTROL = r"\b(?:if|if constexpr|for|while|switch) \(_*\)"
# What can stand before a statement. A block's `}` ends its line, and no operator follows it.
BOUNDARY = re.compile(
    rf";|{CONTROL}|\belse\b|\bdo\b|\bcase .*?[^:]:(?!:)|\bdefault:|"
    r"\b(?:public|protected|private):|\}(?= *\n\s*(?:[\w(*~\[{]|\+\+|--|::))"
)
DECLARATION = re.compile(
    r"(?!return\b|delete\b|throw\b)(?:\[_*\]\s*)?"
    r"(?:template\b|(?:[\w:]|<_*>)+[*&]*\s+[*&]*[\w\[])"
)
FIELD = re.compile(
    r"\bio(?:\.\w+)?\(|\b[wr]\.\w+[(<]|\((?:[wr]|in|out)[,)]|"
    r"\.(?:u8|u16|u32|u64|varint|bytes|id|raw)[(<][^)]|\bin\.\w+\("
)


@dataclasses.dataclass
class Span:
    start: int  # in the file
    flat: str  # the code, with underscores for all that is inside brackets


def without_texts(source):
    """Blanks comments and directives, and turns literals into digits. Offsets stay the same."""
    return NOT_CODE.sub(lambda m: re.sub(r".", " " if m[0][0] in "/#" else "0", m[0]), source)


def groups(code):
    """Yields (opening bracket, Span of its contents) for each pair of brackets."""
    stack = [(-1, [])]
    for token in BRACKET.finditer(code):
        if token[0] in ("(", "[", "{", "<"):
            stack.append((token.start(), []))
        elif token[0] in (")", "]", "}") or (token[0] == ">" and code[stack[-1][0]] == "<"):
            start, inner = stack.pop()
            flat, done = "", start + 1
            for first, end in inner:
                flat += code[done:first] + "_" * (end - first)
                done = end
            yield code[start], Span(start + 1, flat + code[done : token.start()])
            stack[-1][1].append((start + 1, token.start()))


def statements(block):
    """Yields the statements of a block that are not declarations, without their semicolons."""
    start = 0
    for boundary in BOUNDARY.finditer(block.flat):
        text = block.flat[start : boundary.start()].lstrip()
        if boundary[0] == ";" and not DECLARATION.match(text):
            yield Span(block.start + boundary.start() - len(text), text)
        start = boundary.end()


def is_field_list(code, statement):
    parts = re.finditer(r"[^,]+", statement.flat)
    return all(
        FIELD.search(code, statement.start + p.start(), statement.start + p.end()) for p in parts
    )


def is_choice(statement):
    condition, mark, _ = statement.flat.partition("?")
    return bool(mark) and not re.search(r"^return\b|\s(?:[-+*/%|&^]|<<|>>)?=\s", condition)


def is_comma_in_parentheses(code, group):
    before = code[max(0, group.start - 40) : group.start - 1]
    is_call = re.search(r"(?:[\w\])}>]|operator\S+)$|\bfor $", before)
    last = group.flat.rpartition(";")[2].strip()  # `if (int a, b; ...)` declares
    return not is_call and "," in last and "..." not in last and not DECLARATION.match(last)


def findings(source):
    """Yields (Span, what is wrong)."""
    code = without_texts(source)
    for bracket, group in groups(code):
        if bracket == "(" and is_comma_in_parentheses(code, group):
            yield group, "a comma operator in parentheses; write two statements"
        for statement in statements(group) if bracket == "{" else ():
            if "," in statement.flat and not is_field_list(code, statement):
                yield statement, "a comma operator; write two statements"
            elif is_choice(statement):
                yield statement, "`?:` as a statement; write `if` and `else`"


def check_the_check():
    for bad in (
        "a = 1, b = 2;",
        "if (a) f(), ++b;",
        "return f(), false;",
        "a ? f() : g();",
        "f([&] { g(), h(); });",
        "x = (f(), 1);",
        "if (a) {\n}\nf(), g();",
    ):
        assert list(findings(f"void f() {{ {bad} }}")), bad
    for good in (
        "int a = 1, b;",
        "std::map<a, b> c, d;",
        "f<a, b>(c, d);",
        "a = b ? c : d;",
        "w.u8(a), w.u8(b);",
        "for (;; ++a, ++b) f();",
        'f("a"); // b, c;',
    ):
        assert not list(findings(f"void f() {{ {good} }}")), good


def complaints():
    for top in ("protocol", "storage", "node", "cli", "tests"):
        for file in sorted(f for f in (ROOT / top).rglob("*") if f.suffix in (".h", ".cpp")):
            source = file.read_text()
            for span, what in findings(source):
                line = source.count("\n", 0, span.start) + 1
                yield f"{file.relative_to(ROOT)}:{line}: {what}"


if __name__ == "__main__":
    check_the_check()
    sys.exit("\n".join(complaints()) or 0)
