# SPDX-License-Identifier: Apache-2.0
"""The reference's page of what ends each kind of credential, from credentials.toml."""
import pathlib
import tomllib

from name_tables import table_row

TABLE = tomllib.loads(pathlib.Path(__file__).with_name("credentials.toml").read_text())
WAYS = [way for part in TABLE["parts"] for way in part["ways"]]
NUMBERS = {note: number for number, note in enumerate(TABLE["notes"], 1)}


def cell(outcome: str) -> str:
    return outcome if outcome == "ends" else f"**goes&nbsp;on**&nbsp;({NUMBERS[outcome]})"


def section(title: str, text: str, ways: dict[str, str]) -> str:
    table = table_row(["credential", *ways.values()]) + "|---" * (len(ways) + 1) + "|\n"
    for kind, row in TABLE["kinds"].items():
        outcomes = dict(zip(WAYS, row.split(), strict=True))
        table += table_row([kind, *(cell(outcomes[way]) for way in ways)])
    return f"\n## {title}\n\n{text.strip()}\n\n{table}"


def notes() -> str:
    return "".join(f"{NUMBERS[name]}. {note['text']}{' The output reminds you.' if 'warning' in note else ''}\n"
                   for name, note in TABLE["notes"].items())


def page() -> str:
    sections = "".join(section(**part) for part in TABLE["parts"])
    return f"# {TABLE['title']}\n\n{TABLE['text'].strip()}\n{sections}\n## Why a credential goes on\n\n{notes()}"
