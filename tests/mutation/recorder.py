# SPDX-License-Identifier: Apache-2.0
"""A pytest plugin that writes down the outcome of each test, its duration, and the mutants that it reached (switch.h)."""
import json
import os
from pathlib import Path

import pytest

REACHED = Path(os.environ["MUTANTS_REACHED"])
_reports: list[pytest.TestReport] = []


def pytest_runtest_logreport(report: pytest.TestReport) -> None:
    _reports.append(report)


def pytest_runtest_logfinish(nodeid: str) -> None:
    flags = REACHED.read_bytes()
    with REACHED.open("r+b") as file:  # in place: shared servers have it mapped
        file.write(bytes(len(flags)))
    outcome = next((report.outcome for report in _reports if not report.passed), "passed")
    with REACHED.with_suffix(".results").open("a") as file:
        print(json.dumps([nodeid, outcome, sum(report.duration for report in _reports), flags.hex()]), file=file)
    _reports.clear()
