# SPDX-License-Identifier: Apache-2.0
"""Knows which tests reach which mutants, and looks for a test that catches one."""
import collections
import hashlib
import itertools
import json
import subprocess
from collections.abc import Collection, Iterator
from pathlib import Path

from .mutants import Mutant
from .program import FAILURES, PYTEST, Program, Result
from .targets import TOP, UNIT_TESTS, WORK

START_S = 0.5  # the assumed overhead of each test


def file_of(test: str) -> str:
    return test.partition("::")[0]


def quick_tests() -> list[str]:
    """Returns the tests that tests/run.sh runs without arguments."""
    listed = subprocess.check_output([*PYTEST, "--collect-only", "--quick", "tests"], text=True)
    return UNIT_TESTS + [line for line in listed.splitlines() if "::" in line]


def _files_of(test_file: Path) -> list[Path]:
    """The property tests are defined in the other modules of their folder, so those count too."""
    return sorted(test_file.parent.glob("*.py")) if test_file.parent.name == "properties" else [test_file]


def measure(program: Program, file: str, keep: bool) -> list[Result]:
    """Returns the coverage of each test in a file. It is cached until the file changes or, without `keep`, the set of mutants
    does.
    """
    if file in UNIT_TESTS:
        return program.run([file])
    cache = WORK / "coverage" / f"{file}.json"
    tests = hashlib.sha256(b"".join(map(Path.read_bytes, _files_of(TOP / "tests" / file)))).hexdigest()
    mutants = sorted(mutant.name for mutant in program.mutants)
    known = json.loads(cache.read_text()) if cache.exists() else {}
    if known.get("tests") != tests or not (keep or known["mutants"] == mutants):
        print("measuring", file)
        known = {"tests": tests, "mutants": mutants, "results": program.run([file])}
        cache.parent.mkdir(parents=True, exist_ok=True)
        cache.write_text(json.dumps(known))
    return [Result(*row) for row in known["results"]]


def _first_failure(program: Program, tests: list[str], active: Collection[str]) -> Result | None:
    return next((result for result in program.run(tests, active) if result.outcome in FAILURES), None)


def confirmed_failure(program: Program, tests: list[str], active: Collection[str]) -> Result | None:
    """A test that fails twice with the active mutants, and passes without them."""
    while tests and (failed := _first_failure(program, tests, active)):
        if (again := _first_failure(program, [failed.test], active)) and not _first_failure(program, [failed.test], ()):
            return failed if failed.outcome == "timed out" else again
        print(f"  not confirmed: {failed.test}")
        tests = tests[tests.index(failed.test) + 1:] if failed.test in tests else []
    return None


class Judges:
    def __init__(self, program: Program, coverage: list[Result]) -> None:
        self.program = program
        self.reaching: dict[str, list[Result]] = collections.defaultdict(list)
        for result in coverage:
            for name in result.reached if result.outcome == "passed" else ():
                self.reaching[name].append(result)

    def _nearest_first(self, mutant: Mutant) -> list[Result]:
        """A test is near if it takes branches of the mutant's function, or at least of its file, that few others take."""
        nearness: dict[str, float] = collections.defaultdict(float)
        for other in self.program.mutants:
            for result in self.reaching[other.name] if other.file == mutant.file else ():
                nearness[result.test] += (10 if other.function == mutant.function else 1) / len(self.reaching[other.name])
        return sorted(self.reaching[mutant.name], key=lambda result: -nearness[result.test] / (result.seconds + START_S))

    def _batches(self, mutant: Mutant, seconds: float) -> Iterator[list[str]]:
        """Tests of one file run together, so that they share their servers."""
        results = self._nearest_first(mutant)
        yield from ([result.test] for result in results if result.test in UNIT_TESTS)
        results = [result for result in results if result.test not in UNIT_TESTS]
        starts = itertools.accumulate((result.seconds + START_S for result in results), initial=0)
        tests = [result.test for result, start in zip(results, starts) if start < seconds]
        files = [file_of(test) for test in tests]
        yield sorted(tests, key=lambda test: files.index(file_of(test)))

    def catch(self, mutant: Mutant, seconds: float) -> Result | None:
        failures = (confirmed_failure(self.program, tests, [mutant.name]) for tests in self._batches(mutant, seconds))
        return next(filter(None, failures), None)
