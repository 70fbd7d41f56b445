#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Writes the reference's page of limits, and those of name_tables.py and credential_table.py: generate.py docs/reference

Each table of the TOML files in limits/ is a topic, and each key in it something that is limited. In the text,
{path/of/file.c:CONSTANT:unit} stands for the value of that #define. The unit is the constant's own: count, bytes, ms or s.
"""
import argparse
import ast
import operator
import pathlib
import re
import tomllib
from collections.abc import Callable

import credential_table
import name_tables

HERE = pathlib.Path(__file__).resolve().parent
TOP = HERE.parents[1]
PARTS = ("using", "operating")
INTRODUCTION = """# Limits

This page is generated from `src/reference/limits` and the constants in the source.
[Configuration](configuration.md) lists the server's settings, some of which are limits too.
"""

PLACEHOLDER = re.compile(r"\{([\w./-]+):(\w+):(\w+)\}")
CAST_OR_SUFFIX = re.compile(r"\(\w+_t\)|\bU?INT\d+_C|(?<=\d)[uUL]+\b")
OPERATORS: dict[type[ast.operator], Callable[[int, int], int]] = {
    ast.Add: operator.add, ast.Sub: operator.sub, ast.Mult: operator.mul, ast.Div: operator.floordiv, ast.LShift: operator.lshift,
}
SIZES = {"TiB": 1 << 40, "GiB": 1 << 30, "MiB": 1 << 20, "KiB": 1 << 10, "bytes": 1}
TIMES = {"years": 365 * 86_400_000, "days": 86_400_000, "hours": 3_600_000, "minutes": 60_000, "seconds": 1000, "milliseconds": 1}


def definitions(source: pathlib.Path, name: str) -> list[str]:
    return re.findall(rf"^#define {name} +(.+?) *(?:/[*/].*)?$", source.read_text(), re.MULTILINE)


def constant(source: pathlib.Path, name: str) -> int:
    found = definitions(source, name)
    if len(found) != 1:
        raise SystemExit(f"{source}: expected one #define of {name}, found {len(found)}")
    return evaluate(ast.parse(CAST_OR_SUFFIX.sub("", found[0]), mode="eval").body, source)


def defining_file(source: pathlib.Path, name: str) -> pathlib.Path:
    """Returns the file that defines a constant: the source file itself, or else the only header that does."""
    if definitions(source, name):
        return source
    headers = [header for folder in ("api", "raft", "src", "storage") for header in (TOP / folder).rglob("*.h")
               if definitions(header, name)]
    if len(headers) != 1:
        raise SystemExit(f"{source}: expected one header that defines {name}, found {len(headers)}")
    return headers[0]


def evaluate(expression: ast.expr, source: pathlib.Path) -> int:
    match expression:
        case ast.Constant(int(value) | float(value)) if value == int(value):
            return int(value)
        case ast.Name(name):
            return constant(defining_file(source, name), name)
        case ast.BinOp(left, operation, right) if type(operation) in OPERATORS:
            return OPERATORS[type(operation)](evaluate(left, source), evaluate(right, source))
    raise SystemExit(f"{source}: cannot evaluate {ast.unparse(expression)}")


def in_largest_unit(value: int, units: dict[str, int]) -> str:
    """Nothing is rounded: 90,000 milliseconds are 90 seconds."""
    name, size = next((name, size) for name, size in units.items() if value % size == 0)
    return f"{value // size:,} {name.removesuffix('s') if value == size else name}"


def expand(placeholder: re.Match[str]) -> str:
    path, name, unit = placeholder.groups()
    value = constant(TOP / path, name)
    match unit:
        case "count":
            return f"{value:,}"
        case "bytes":
            return in_largest_unit(value, SIZES)
        case "ms":
            return in_largest_unit(value, TIMES)
        case "s":
            return in_largest_unit(value * 1000, TIMES)
    raise SystemExit(f"{placeholder[0]}: the unit must be count, bytes, ms or s")


def limits_page() -> str:
    # Parsed as one document, so that a topic in both files, whose anchors would collide, is an error.
    topics = tomllib.loads("\n".join((HERE / f"limits/{part}.toml").read_text() for part in PARTS))
    text = INTRODUCTION
    for topic in sorted(topics, key=str.lower):
        text += f"\n## {topic}\n\n| what is limited | limit |\n|---|---|\n"
        text += "".join(f"| {what} | {PLACEHOLDER.sub(expand, limit)} |\n" for what, limit in topics[topic].items())
    if malformed := re.search(r"\{[\w./-]+\.[ch]\b.*", text):
        raise SystemExit(f"malformed placeholder: {malformed[0]}")
    return text


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=pathlib.Path, help="where to write the pages")
    output = parser.parse_args().folder
    (output / "limits.md").write_text(limits_page())
    (output / "credentials.md").write_text(credential_table.page())
    for file in HERE.glob("names/*.toml"):
        (output / f"{file.stem}.md").write_text(name_tables.page(file))
