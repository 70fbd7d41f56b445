# SPDX-License-Identifier: Apache-2.0
"""lib/quick.py chooses the tests of the quick run, here among those of quick_samples.py."""
import importlib
import subprocess
import sys

import pytest

from lib import quick

pytestmark = pytest.mark.coffer_only


def run_samples(*options: str) -> str:
    command = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", "server/quick_samples.py", *options]
    return subprocess.run(command, cwd=quick.TESTS, capture_output=True, text=True, check=False).stdout


def selected(*options: str) -> set[str]:
    return {line.partition("::")[2] for line in run_samples("--collect-only", *options).splitlines() if "::" in line}


def test_a_light_test_of_a_guarantee_is_quick_and_ci_selects_all_others() -> None:
    every = selected()
    light = {test for test in every if "light" in test}
    assert len(light) == 5 and selected("--quick") == light
    assert selected("-m", "not quick") == every - light


def test_a_quick_test_that_starts_another_program_fails_in_the_quick_run_only() -> None:
    assert "Failed: a quick test uses true" in run_samples("-k", "hidden_program", "--quick")
    assert "1 passed" in run_samples("-k", "hidden_program")


def test_the_quick_run_has_only_openssl_in_its_path() -> None:
    assert "1 passed" in run_samples("-k", "light_with_a_bare_path", "--quick")


@pytest.mark.parametrize("name", sorted(name for name in quick.HEAVY_NAMES if not name.startswith(".")))
def test_each_heavy_module_class_and_function_exists(name: str) -> None:
    package, module, *member = name.split(".")
    imported = importlib.import_module(f"{package}.{module}")
    assert all(getattr(imported, one).__module__ == imported.__name__ for one in member)


def test_each_folder_of_guarantees_exists() -> None:
    assert [folder for folder in quick.FOLDERS if not (quick.TESTS / folder).is_dir()] == []
