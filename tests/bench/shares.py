# SPDX-License-Identifier: Apache-2.0
"""How the CPU time of a request is divided among Coffer, its libraries and the kernel. Run it with `run.sh shares`; it needs perf."""
import argparse
import collections
import contextlib
import pathlib
import re
import subprocess
import tempfile

from bench import Bed
from cpu import profile
from sections import publish

from lib.node import Coffer

WORKS = ("kv v2 read", "health, new connections", "kv v2 write", "approle login")
CONNECTIONS = 128
# By the name of the shared object; the first match counts. The pinned libraries are part of Coffer's.
PARTS = {"kernel": r"\[kernel", "Coffer": "coffer", "C library": r"libc\.", "OpenSSL": "libssl|libcrypto", "others": ""}


def measure(bed: Bed, work: str, seconds: int) -> dict[str, float]:
    """Returns the percentage of each of PARTS."""
    file = bed.folder / "perf.data"
    with profile(bed, file):
        assert bed.run(work, CONNECTIONS, seconds)["errors"] == 0
    report = subprocess.check_output(["perf", "report", "-q", "-i", file, "--no-children", "-g", "none", "--sort", "dso"], text=True)
    shares: dict[str, float] = collections.defaultdict(float)
    for percent, name in re.findall(r"([\d.]+)%\s+(\S+)", report):
        shares[next(part for part, pattern in PARTS.items() if re.match(pattern, name))] += float(percent)
    assert sum(shares.values()) > 99, report
    return shares


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=int, default=5, help="for each request")
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        bed = Bed(Coffer, 3, pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="coffer-shares-"))), False)
        stack.callback(bed.stop)
        columns = [measure(bed, work, options.seconds) for work in WORKS]
    publish("shares", [f"Shares of the CPU time of three nodes, sampled by `perf`; {CONNECTIONS} connections.", "",
                       f"| part | {' | '.join(WORKS)} |", "|---|" + "--:|" * len(WORKS),
                       *(f"| {part} | {' | '.join(f'{shares[part]:.0f} %' for shares in columns)} |" for part in PARTS)])


if __name__ == "__main__":
    main()
