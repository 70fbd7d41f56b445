# SPDX-License-Identifier: Apache-2.0
"""Builds a scratch copy of the source with all mutants in it, and runs tests on it."""
import collections
import contextlib
import functools
import json
import os
import shutil
import signal
import subprocess
import tempfile
import threading
import time
from collections.abc import Collection
from pathlib import Path

from lib.settings import PATIENCE

from .mutants import Mutant, instrument
from .targets import TOP, WORK

TREE = WORK / "tree"
BUILD = TREE / "build/test"
PYTEST = [TOP / "build/venv/bin/python", "-m", "pytest", "-c", "tests/pytest.ini", "-q", "-p", "no:cacheprovider"]
MEMORY_MAX = 8 << 30  # a mutant may allocate in an endless loop
HANG_S = 90 * PATIENCE
FAILURES = ("failed", "timed out")
OUTCOME_OF_STATUS = {0: "passed", 124: "timed out"}  # of timeout(1)

Result = collections.namedtuple("Result", "test outcome seconds reached")


@functools.cache
def own_network() -> list[str]:
    command = ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
    return command if subprocess.run([*command, "true"], capture_output=True, check=False).returncode == 0 else []


def is_unit_test(test: str) -> bool:
    return ".py" not in test


def _log() -> Path:
    return WORK / f"{threading.current_thread().name}.log"


def _execute(command: list[str | Path], env: dict[str, str], *, is_alone: bool = True) -> int:
    with _log().open("w") as log:
        process = subprocess.Popen([*(own_network() if is_alone else ()), "prlimit", "--core=0", f"--data={MEMORY_MAX}",
                                    *command],
                                   env=os.environ | env, stdout=log, stderr=log, start_new_session=True)
    try:
        return process.wait()
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)  # kills servers that hang


class Program:
    def __init__(self, mutants: list[Mutant]) -> None:
        self.mutants = mutants
        self.numbers = {mutant.name: number for number, mutant in enumerate(mutants)}

    def _copy_source(self) -> None:
        numbers: dict[Path, dict[Mutant, int]] = collections.defaultdict(dict)
        for number, mutant in enumerate(self.mutants):
            numbers[mutant.file][mutant] = number
        names = subprocess.check_output(["git", "ls-files", "-zco", "--exclude-standard"], text=True).split("\0")
        for file in filter(Path.is_file, (TOP / name for name in names)):
            content = instrument(file.read_bytes(), numbers[file]) if file in numbers else file.read_bytes()
            copy = TREE / file.relative_to(TOP)
            if not copy.exists() or copy.read_bytes() != content:
                copy.parent.mkdir(parents=True, exist_ok=True)
                copy.write_bytes(content)
                shutil.copymode(file, copy)

    def build(self, unit_tests: Collection[str]) -> None:
        self._copy_source()
        env = dict(os.environ)
        if shutil.which("ccache"):  # shares the objects of unchanged files with tests/run.sh
            env |= {"CMAKE_C_COMPILER_LAUNCHER": "ccache", "CCACHE_NOHASHDIR": "1", "CCACHE_DEPEND": "1",
                    "CCACHE_BASEDIR": str(TREE)}
        run = functools.partial(subprocess.run, cwd=TREE, env=env, check=True)
        if not (BUILD / "build.ninja").exists():
            run(["cmake", "--preset", "test", "-DCMAKE_C_FLAGS_RELWITHDEBINFO=-O1 -g1"], stdout=subprocess.DEVNULL)
        run(["ninja", "-C", BUILD, "--quiet", f"-j{os.cpu_count()}", "coffer", "coffer_sim", "coffer_digest",
             "tests/lib/preload/all", *(f"test_{test}" for test in unit_tests)])

    def _environment(self, active: Collection[str]) -> dict[str, str]:
        return {"MUTANTS": " ".join(str(self.numbers[name]) for name in active), "COFFER_BIN": str(BUILD / "coffer")}

    def output_of(self, command: str, active: Collection[str]) -> str:
        """Returns the command's output. The command creates its own network namespaces if it needs any."""
        _execute(["sh", "-c", command], self._environment(active), is_alone=False)
        return _log().read_text()

    def run(self, tests: list[str], active: Collection[str] = ()) -> list[Result]:
        """Runs one unit test program, or Python tests. With active mutants, it stops at the first failure."""
        with tempfile.TemporaryDirectory(prefix="mutation") as folder:
            os.chmod(folder, 0o755)  # some tests start servers as other users
            reached = Path(folder, "reached")
            reached.write_bytes(bytes(len(self.mutants)))
            env = self._environment(active) | {"MUTANTS_REACHED": str(reached), "OPENSSL_CONF": "/dev/null", "TMPDIR": folder}
            if is_unit_test(tests[0]):
                return [self._run_unit(tests[0], env, reached)]
            options = ["-x", f"--timeout={HANG_S}"] if active else []
            options += [] if "::" in tests[0] else ["-m", "not exhaustive"]  # of a whole file, run only the tests that CI runs
            return self._run_python([*options, *(f"tests/{test}" for test in tests)], env, reached)

    def _run_unit(self, test: str, env: dict[str, str], reached: Path) -> Result:
        start = time.monotonic()
        status = _execute(["timeout", str(HANG_S), next(BUILD.glob(f"tests/**/test_{test}"))], env)
        return Result(test, OUTCOME_OF_STATUS.get(status, "failed"), time.monotonic() - start, self._names(reached.read_bytes()))

    def _run_python(self, arguments: list[str], env: dict[str, str], reached: Path) -> list[Result]:
        if _execute([*PYTEST, "-p", "mutation.recorder", *arguments], env) not in (0, 1):
            raise SystemExit(f"pytest could not run the tests: see {_log()}")
        rows = map(json.loads, reached.with_suffix(".results").read_text().splitlines())
        return [Result(*row, self._names(bytes.fromhex(flags))) for *row, flags in rows]

    def _names(self, flags: bytes) -> list[str]:
        return [mutant.name for mutant, flag in zip(self.mutants, flags, strict=True) if flag]
