# SPDX-License-Identifier: Apache-2.0
"""What a request costs in a namespace three levels deep, beside the same one in the root namespace. Run it with
`run.sh namespaces`.

The speed of a shared machine changes by more from one second to the next than the two differ. So both are measured at the same time,
on two servers that share one core and swap their parts in each round."""
import argparse
import concurrent.futures
import contextlib
import os
import pathlib
import statistics
import tempfile

from bench import KEYS, POLICY, VALUE, WORKS, Bed, cpu_name, say

from lib.client import Client
from lib.node import Coffer
from lib.process import wait_for

DEEP = "payments/web/staging"
CONNECTIONS = 32
ON_ONE_CORE = ["taskset", "--cpu-list", str(min(os.sched_getaffinity(0)))]
ASKED = ("kv v2 read", "kv v2 write")


def fill(root: Client) -> str:
    """The same secrets as in the root namespace; the token of one who may use them."""
    above = ""
    for name in DEEP.split("/"):
        root.within(above).write(f"sys/namespaces/{name}").ok(200)
        above = f"{above}/{name}"
    team = root.within(DEEP)
    team.write("sys/mounts/kv", type="kv", options={"version": "2"}).ok(204)
    wait_for("the mount is ready", lambda: team.read("kv/config").status == 200)
    for key in range(KEYS):
        team.write(f"kv/data/key-{key}", data={"value": VALUE}).ok(200)
    team.write("sys/policies/acl/bench", policy=POLICY).ok(204)
    return team.write("auth/token/create", policies=["bench"], ttl="24h").ok(200).auth["client_token"]


def cpu_time(bed: Bed, token: str, work: str, namespace: str, seconds: int) -> float:
    """Microseconds for one request."""
    method, path, body, with_token = WORKS[work][:4]
    asked = f"{work} in {namespace}"
    WORKS[asked] = method, path.replace("/v1/", f"/v1/{namespace}/") if namespace else path, body, with_token
    bed.token = token
    run = bed.run(asked, CONNECTIONS, seconds)
    assert run["errors"] == 0
    return run["cpu"]


def measure(servers: list[tuple[Bed, dict[str, str]]], work: str, rounds: int, seconds: int) -> None:
    pairs = []
    with concurrent.futures.ThreadPoolExecutor(len(servers)) as threads:
        for number in range(rounds):
            parts = zip(servers[::(-1) ** number], ("", DEEP), strict=True)
            runs = [threads.submit(cpu_time, bed, tokens[place], work, place, seconds) for (bed, tokens), place in parts]
            pairs.append([run.result() for run in runs])
    top, deep = (statistics.median(column) for column in zip(*pairs, strict=True))
    more = [100 * (in_deep / in_top - 1) for in_top, in_deep in pairs]
    error = 2 * statistics.stdev(more) / rounds ** 0.5
    say(f"{work:12} {top:.1f} µs of CPU time in the root namespace, {deep:.1f} in {DEEP}: "
        f"{statistics.mean(more):+.1f} % (± {error:.1f}, twice the standard error)")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=20)
    parser.add_argument("--seconds", type=int, default=2, help="of each round")
    options = parser.parse_args()
    say(f"{cpu_name()}; two single nodes, {CONNECTIONS} connections each, {options.rounds} rounds of {options.seconds} s")
    with contextlib.ExitStack() as stack:
        servers = []
        for _ in range(2):
            bed = Bed(Coffer, 1, pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory())), False, launcher=ON_ONE_CORE)
            stack.callback(bed.stop)
            servers.append((bed, {"": bed.token, DEEP: fill(bed.cluster.root)}))
        for work in ASKED:
            measure(servers, work, options.rounds, options.seconds)


if __name__ == "__main__":
    main()
