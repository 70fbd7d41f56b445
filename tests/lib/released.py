#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The programs of earlier releases, built from git's history, for tests that start from data that a release wrote.

    tests/lib/released.py          builds the previous release; a test is skipped if its release is not built
    tests/lib/released.py --all    builds them all, for the tests that are marked `upgrades`

Each takes minutes to compile, so all clones share them through the user's cache folder.
"""
import hashlib
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

TOP = pathlib.Path(__file__).resolve().parents[2]
RELEASES = [line for line in (TOP / "tests/releases.txt").read_text().splitlines() if not line.startswith("#")]
FIRST, PREVIOUS = RELEASES[0], RELEASES[-1]
# The newest storage format that each release reads.
FORMATS = {"58f3790": 1, "a75b8110": 4, "a63f8f64": 5, "a40ff679": 6, "0533ff59": 6, "30cebe31": 6, "0c1b5559": 7, "87dbc122": 8}
VERSIONS = {"58f3790": "2.0.0", "a75b8110": "2.1.0 (a75b8110)", "a63f8f64": "2.1.0", "a40ff679": "2.2.0", "0533ff59": "2.3.0",
            "30cebe31": "2.4.0", "0c1b5559": "2.5.0", "87dbc122": "2.6.0"}
BUILT = TOP / "build/released"
CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "coffer-tests"
# Without the warnings of newer compilers, and without optimization, which takes longer than it saves.
OPTIONS = ("-DCMAKE_BUILD_TYPE=Debug", "-DCOFFER_TESTS=OFF", "-DCOFFER_FAILPOINTS=ON", "-DCMAKE_C_FLAGS_DEBUG=-w",
           "-DCMAKE_C_STANDARD_LIBRARIES=-lm", "-DCMAKE_C_COMPILER_LAUNCHER=")
# For benchmarks: as the release preset builds.
OPTIMIZED = ("-DCMAKE_BUILD_TYPE=RelWithDebInfo", "-DCOFFER_TESTS=OFF", "-DCMAKE_C_COMPILER_LAUNCHER=")


def binary(release: str) -> pathlib.Path:
    assert release in RELEASES, f"{release} is not in tests/releases.txt"
    program = BUILT / release / "coffer"
    if not program.exists():
        raise unittest.SkipTest("a released program is not built: tests/lib/released.py")
    return program


def is_in_history(release: str) -> bool:
    """Returns whether git has the release's commit. A shallow clone or a source archive does not."""
    return subprocess.run(["git", "cat-file", "-e", release], cwd=TOP, capture_output=True, check=False).returncode == 0


def libraries() -> pathlib.Path:
    """A prefix with the pinned libraries. Releases before 2.2.0 cannot compile them."""
    folder = TOP / "build/released-libraries"
    subprocess.run(["cmake", "-S", TOP, "-B", folder, "-G", "Ninja", "-DCMAKE_BUILD_TYPE=Debug", "-DCOFFER_TESTS=OFF"],
                   stdout=subprocess.DEVNULL, check=True)
    subprocess.run(["cmake", "--build", folder, "--target", "pinned", "--", "--quiet"], check=True)
    return folder / "pinned"


def build(release: str, program: pathlib.Path, options: tuple[str, ...]) -> None:
    archive = subprocess.run(["git", "archive", release], cwd=TOP, capture_output=True, check=True).stdout
    program.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=program.parent) as source:
        subprocess.run(["tar", "-x", "-C", source], input=archive, check=True)
        subprocess.run(["cmake", "-B", "build", "-G", "Ninja", *options, f"-DCMAKE_PREFIX_PATH={libraries()}"],
                       cwd=source, stdout=subprocess.DEVNULL, check=True)
        subprocess.run(["cmake", "--build", "build", "--target", "coffer", "--", "--quiet"], cwd=source, check=True)
        os.replace(f"{source}/build/coffer", program)


def cached(release: str, options: tuple[str, ...] = OPTIONS) -> pathlib.Path:
    """Returns the cached program. It is rebuilt for another compiler or other options, or if a linked library is gone."""
    compiler = subprocess.run(["cc", "-v"], capture_output=True, check=True).stderr
    digest = hashlib.sha256(compiler + " ".join(options).encode() + (TOP / "deploy/sources.txt").read_bytes()).hexdigest()
    program = CACHE / "released" / f"{release}-{digest[:12]}"
    if not program.exists() or subprocess.run([program, "version"], capture_output=True, check=False).returncode != 0:
        build(release, program, options)
    return program


def install(release: str) -> None:
    """Copies the program, since some tests run it as a user who cannot enter the cache folder."""
    folder = BUILT / release
    folder.mkdir(parents=True, exist_ok=True)
    os.replace(shutil.copy(cached(release), folder / "partial"), folder / "coffer")


if __name__ == "__main__":
    for name in reversed(RELEASES) if "--all" in sys.argv else [PREVIOUS]:
        if not (BUILT / name / "coffer").exists() and is_in_history(name):
            install(name)
