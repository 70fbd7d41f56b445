#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The program of an earlier release, built out of git's history: for tests that begin with what it wrote.

    tests/lib/released.py          builds it; a test skips where that was not done
"""
import pathlib
import subprocess

TOP = pathlib.Path(__file__).resolve().parents[2]
RELEASES = [line for line in (TOP / "tests/releases.txt").read_text().splitlines() if not line.startswith("#")]
RELEASE = RELEASES[0]
BUILT = TOP / "build/released"


def binary() -> pathlib.Path:
    """Where it is, or will be."""
    return BUILT / RELEASE / "coffer"


def build() -> None:
    source = BUILT / f"{RELEASE}.source"
    archive = subprocess.run(["git", "archive", RELEASE], cwd=TOP, capture_output=True, check=True).stdout
    source.mkdir(parents=True, exist_ok=True)
    subprocess.run(["tar", "-x", "-C", source], input=archive, check=True)
    # Warnings of newer compilers would end it; and nobody waits for what it does.
    subprocess.run(["cmake", "-S", source, "-B", binary().parent, "-G", "Ninja", "-DCMAKE_BUILD_TYPE=Debug", "-DCOFFER_TESTS=OFF",
                    "-DCMAKE_C_FLAGS_DEBUG=-w", "-DCMAKE_C_COMPILER_LAUNCHER="], stdout=subprocess.DEVNULL, check=True)
    subprocess.run(["cmake", "--build", binary().parent, "--target", "coffer", "--", "--quiet"], check=True)


if __name__ == "__main__":
    if not binary().exists():
        build()
