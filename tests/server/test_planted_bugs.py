# SPDX-License-Identifier: Apache-2.0
"""The list of planted bugs still matches the source. "sh tests/run.sh planted" runs the tests against them."""
import subprocess
import sys

import pytest
from mutation.planted_bugs import BUGS
from mutation.targets import TOP, UNIT_TESTS

pytestmark = pytest.mark.coffer_only


def test_each_planted_bug_has_one_place_in_the_source() -> None:
    problems = []
    for bug in (bug for bug in BUGS.values() if "right" in bug.entry):
        try:
            bug.place()
        except SystemExit as problem:
            problems.append(f"{problem}. Adapt its `right`, `before` and `after` to the source.")
    assert not problems, "\n".join(problems)


def test_each_planted_bug_has_its_test() -> None:
    for bug in (bug for bug in BUGS.values() if "test" in bug.entry):
        assert bug.tests(), f"tests/mutation/planted/{bug.group}.toml: the test of [{bug.name}] does not exist"
        assert "[" not in bug.entry["test"] or len(bug.tests()) == 1, f"[{bug.name}]: several tests have that name"


def test_the_quick_run_has_the_test_of_each_bug_that_it_must_catch() -> None:
    bugs = [bug for bug in BUGS.values() if bug.group == "quick" and "test" in bug.entry and bug.entry["test"] not in UNIT_TESTS]
    files = {test.partition("::")[0] for bug in bugs for test in bug.tests()}
    listed = subprocess.check_output([sys.executable, "-m", "pytest", "-q", "--collect-only", "--quick", *files], cwd=TOP / "tests", text=True)
    quick = {name for test in listed.splitlines() for name in (test, test.partition("[")[0])}
    assert [bug.name for bug in bugs if quick.isdisjoint(bug.tests())] == []
