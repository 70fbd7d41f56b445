# SPDX-License-Identifier: Apache-2.0
"""Reads targets.toml."""
import tomllib
from pathlib import Path

HERE = Path(__file__).resolve().parent
TOP = HERE.parents[1]
WORK = TOP / "build/mutation"

_TARGETS = tomllib.loads((HERE / "targets.toml").read_text())
UNIT_TESTS: list[str] = _TARGETS["unit_tests"]


def expand(folder: Path, patterns: list[str]) -> list[Path]:
    for pattern in patterns:
        if not any(folder.glob(pattern)):
            raise SystemExit(f"no file matches {pattern}")
    return sorted({file for pattern in patterns for file in folder.glob(pattern)})


def sources() -> list[Path]:
    return [file for file in expand(TOP, _TARGETS["sources"]) if not any(map(file.match, _TARGETS["except"]))]


def other_tests() -> list[Path]:
    return expand(TOP / "tests", _TARGETS["other_tests"])
