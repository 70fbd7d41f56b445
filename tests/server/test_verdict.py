# SPDX-License-Identifier: Apache-2.0
"""A green run means that nothing went wrong: these tests inject faults into the functions that decide the result of
tests/run.sh."""
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys

import pytest

from lib import settings

PYTEST = f"judge_pytest 1 {sys.executable} -m pytest -p lib.outcomes -p xdist test_planted.py"
PLANTED = """
import os, pathlib, pytest
from lib import released
from lib.process import Crashed, wait_for

def crash():
    raise Crashed("it did not stop within 20 s")

def time_out():
    wait_for("nothing", bool, timeout=0)

@pytest.fixture
def slow_once():
    if os.path.exists("slow"):
        os.remove("slow")
        time_out()

def test_planted(request, slow_once):
    if not os.path.exists("tried"):
        pathlib.Path("tried").touch()
        {first_try}
"""


def run(folder: pathlib.Path, part: str, ci: str = "true") -> subprocess.CompletedProcess:
    env = {**os.environ, "TOP": str(settings.TOP), "LOGS": str(folder / "logs"), "CI": ci,
           "PYTHONPATH": str(settings.TOP / "tests"), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTEST_DEBUG_TEMPROOT": str(folder)}
    script = f'. "$TOP/tests/lib/verdict.sh"; planted() {{ {part}; }}; step planted planted; summary'
    return subprocess.run(["sh", "-uc", script], cwd=folder, env=env, capture_output=True, text=True, check=False)


def run_pytest(folder: pathlib.Path, first_try: str, ci: str = "true") -> subprocess.CompletedProcess:
    (folder / "test_planted.py").write_text(PLANTED.format(first_try=first_try))
    return run(folder, PYTEST, ci)


@pytest.mark.parametrize("first_try", [
    "assert False, 'an acknowledged write was lost'",
    "request.addfinalizer(crash); time_out()",
    "try: assert False\n        finally: time_out()",
    "os._exit(1)",
    "time_out()",
], ids=["wrong result", "hung stop after a timeout", "timeout after a wrong result", "dead worker", "awaited result"])
def test_a_test_that_fails_once_fails_the_run(tmp_path: pathlib.Path, first_try: str) -> None:
    done = run_pytest(tmp_path, first_try, ci="")
    assert (tmp_path / "tried").exists()
    assert done.returncode == 1 and "failed: planted" in done.stdout


def test_a_test_whose_fixture_timed_out_once_is_repeated_and_named(tmp_path: pathlib.Path) -> None:
    (tmp_path / "slow").touch()
    done = run_pytest(tmp_path, "pass")
    assert done.stdout.endswith("tests: 1 ran, 0 skipped\n")
    assert done.returncode == 0 and "after a fixture had timed out:\n  test_planted.py::test_planted" in done.stdout


@pytest.mark.parametrize(("ci", "status"), [("true", 1), ("", 0)])
def test_a_missing_counterpart_is_counted_and_fails_the_run_in_ci(tmp_path: pathlib.Path, ci: str, status: int) -> None:
    done = run_pytest(tmp_path, "released.BUILT = pathlib.Path(); released.binary(released.PREVIOUS)", ci)
    assert done.returncode == status and "1 a released program is not built" in done.stdout


def test_a_listed_skip_is_counted_and_passes_in_ci(tmp_path: pathlib.Path) -> None:
    done = run_pytest(tmp_path, "pytest.skip('root may write everywhere')")
    assert done.returncode == 0 and "1 root may write everywhere" in done.stdout and done.stdout.endswith("0 ran, 1 skipped\n")


@pytest.mark.parametrize(("program", "ending"), [
    ("true", "parts: 2 passed, 0 failed\ntests: 1 ran, 0 skipped"),
    ("test -e tried || { touch tried && kill -ABRT $$; }", "failed: planted"),
    ("echo '[  SKIPPED ] a_case'", "failed: unlisted_skips"),
])
def test_a_unit_test_that_aborts_once_or_skips_fails_the_run_in_ci(tmp_path: pathlib.Path, program: str, ending: str) -> None:
    (tmp_path / "CTestTestfile.cmake").write_text(f'add_test(planted sh -c "{program}")')
    done = run(tmp_path, "judge_ctest . ctest")
    assert ending in done.stdout and (done.returncode == 0) == (program == "true")


def test_the_summary_repeats_a_failed_unit_assertion_that_scrolled_away(tmp_path: pathlib.Path) -> None:
    assertion = "[  ERROR   ] --- sent >= bound\n[   LINE   ] --- test_planted.c:83: error: Failure!"
    done = run(tmp_path, f"echo '{assertion}'; seq 100; false")
    assert done.returncode == 1 and assertion in done.stdout.partition("all that failed in planted:")[2]


def test_a_part_that_fails_in_the_background_fails_the_run(tmp_path: pathlib.Path) -> None:
    done = run(tmp_path, "step false beside & wait")
    assert done.returncode == 1 and "failed: false\n" in done.stdout


def test_the_summary_counts_the_cpu_time_of_a_parts_processes(tmp_path: pathlib.Path) -> None:
    done = run(tmp_path, f"{sys.executable} -c 'import time\nwhile time.process_time() < 1.1: pass'")
    assert re.search(r"^planted +\d+ s +1 s$", done.stdout, re.MULTILINE)


def test_a_cached_pass_of_the_linter_hides_no_finding(tmp_path: pathlib.Path) -> None:
    def lint(*headers: str) -> bool:
        env = {**os.environ, "PYTHONPATH": str(settings.TOP / "tests"), "XDG_CACHE_HOME": str(tmp_path)}
        done = subprocess.run([sys.executable, "-m", "lib.tidy", "a.c", *headers], cwd=tmp_path, env=env, capture_output=True, text=True, check=False)
        assert done.returncode == 0 or "bugprone-macro-parentheses" in done.stdout, done.stderr
        return done.returncode == 0

    source, build = tmp_path / "a.c", tmp_path / "build/test"
    build.mkdir(parents=True)
    (build / "compile_commands.json").write_text(json.dumps([{"directory": str(build), "file": str(source), "command": f"cc -o a.o -c {source}"}]))
    shutil.copy(settings.TOP / ".clang-tidy", tmp_path)
    source.write_text('#include "outer.h"\n')
    (tmp_path / "outer.h").write_text('#include "inner.h"\n')
    (tmp_path / "inner.h").write_text("#define TWICE(x) (2 * (x))\n")
    assert lint("inner.h") and any((tmp_path / "coffer-tests/tidy").iterdir())
    (tmp_path / "inner.h").write_text("#define TWICE(x) 2 * x\n")
    assert lint("outer.h"), "a header that is not named is not judged"
    assert not lint("inner.h") and not lint("inner.h")
