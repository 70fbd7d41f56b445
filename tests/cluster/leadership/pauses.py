#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""How quickly three nodes replace a killed leader, and how many elections a leader causes that only pauses.

    build/venv/bin/python tests/cluster/leadership/pauses.py [--beside 87dbc122]

Ends with 1 if the median failover takes 0.5 s or more, or twenty pauses of 0.5 s cause more than three elections.
"""
import argparse
import contextlib
import pathlib
import statistics
import sys
import tempfile
import time

if __name__ == "__main__":
    sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))

from cluster.leadership.failover import CASES, measure

from lib import released, settings
from lib.certs import Authority
from lib.cluster import Cluster
from lib.node import Node

KILLS, PAUSES, ELECTIONS_MAX = 11, 20, 3
THIS = "this version"


def pause(node: Node, seconds: float) -> None:
    node.process.pause()
    time.sleep(seconds)
    node.process.resume()


def elections(cluster: Cluster) -> int:
    return sum(node.process.text().count("was elected leader") for node in cluster.nodes)


def pause_leader(cluster: Cluster, times: int, seconds: float) -> int:
    """Returns the number of elections that the pauses caused."""
    before = elections(cluster)
    for _ in range(times):
        pause(cluster.wait_leader(), seconds)
        time.sleep(0.6)
    return elections(cluster) - before


def start(stack: contextlib.ExitStack, binary: pathlib.Path) -> Cluster:
    folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="coffer-pauses-")))
    cluster = Cluster(folder, Authority(folder), 3, binary=binary)
    stack.callback(cluster.stop)
    return cluster.ready()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--beside", choices=released.RELEASES, help="a release to measure in turns with this version")
    given = parser.parse_args()
    binaries = {THIS: settings.coffer_bin()} | ({given.beside: released.binary(given.beside)} if given.beside else {})
    with contextlib.ExitStack() as stack:
        clusters = {name: start(stack, binary) for name, binary in binaries.items()}
        kills = [{name: measure(cluster, CASES["killed"]) for name, cluster in clusters.items()} for _ in range(KILLS)]
        counts = {name: pause_leader(cluster, PAUSES, 0.5) for name, cluster in clusters.items()}
    medians = {name: statistics.median(kill[name] for kill in kills) for name in binaries}
    for name in binaries:
        print(f"{name}: failover in {medians[name]:.2f} s (median of {KILLS}); elections in {PAUSES} pauses: {counts[name]}")
    return 0 if medians[THIS] < CASES["killed"].limit_s and counts[THIS] <= ELECTIONS_MAX else 1


if __name__ == "__main__":
    sys.exit(main())
