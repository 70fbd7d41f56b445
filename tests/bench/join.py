# SPDX-License-Identifier: Apache-2.0
"""How long an empty node takes to get a cluster's data, and what clients notice, beside OpenBao. Run it with `run.sh join`.

Both have the same number of leases. Whether the leader sends its log or a snapshot is its own choice."""
import argparse
import contextlib
import pathlib
import shutil
import tempfile
import time

from bench import Bed
from burst import Load, cpu_seconds, http, send, wait_until_idle
from scale import probing
from sections import publish

from lib.node import Bao, Coffer, Node
from lib.process import wait_for

BEFORE_S = 4
MAKERS = 256
VOTING_S = 120


def emptied_standby(bed: Bed) -> Node:
    lost = bed.cluster.standbys()[0]
    bed.cluster.root.write("sys/storage/raft/remove-peer", server_id=lost.name).ok()
    lost.kill()
    shutil.rmtree(lost.data_dir)
    lost.data_dir.mkdir()
    lost.start()
    return lost


def applied(node: Node) -> int:
    return int(node.client().read("sys/leader").json.get("raft_applied_index", 0))


def join(bed: Bed) -> dict[str, str]:
    empty, leader = emptied_standby(bed), bed.cluster.wait_leader()
    wait_until_idle(bed)
    with probing(bed) as probes:
        before = time.monotonic()
        time.sleep(BEFORE_S)
        index, cpu, began = applied(leader), cpu_seconds(bed), time.monotonic()
        bed.cluster.join(empty, through=leader)
        wait_for("it has everything", lambda: applied(empty) >= index, timeout=VOTING_S)
        cpu, ended = cpu_seconds(bed) - cpu, time.monotonic()
    return {"it has everything after": f"{ended - began:.1f} s", "CPU time of all nodes meanwhile": f"{cpu:.1f} s",
            **{f"p99 of a {name}: before / meanwhile": f"{probe.p99_ms(before, began):.1f} / {probe.p99_ms(began, ended):.1f} ms" for name, probe in probes.items()}}


def measure(cls: type, leases: int) -> dict[str, str]:
    with tempfile.TemporaryDirectory(prefix="coffer-join-") as folder, contextlib.ExitStack() as stack:
        bed = Bed(cls, 3, pathlib.Path(folder), False)
        stack.callback(bed.stop)
        create = http("POST", "auth/token/create-orphan", bed.cluster.root_token, {"ttl": "24h", "policies": ["bench"]})
        send(bed, Load([create] * leases, '"client_token"', connections=MAKERS), 0)
        bed.cluster.wait_voters(3, timeout=VOTING_S)
        return join(bed)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--leases", type=int, default=50_000)
    leases = parser.parse_args().leases
    ours, theirs = measure(Coffer, leases), measure(Bao, leases)
    publish("join", [f"| an empty third node joins; {leases:,} leases | Coffer | OpenBao |", "|---|--:|--:|",
                     *(f"| {what} | {figure} | {theirs[what]} |" for what, figure in ours.items())])


if __name__ == "__main__":
    main()
