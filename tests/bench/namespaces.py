# SPDX-License-Identifier: Apache-2.0
"""What a request costs in a namespace three levels deep, beside the same one in the root namespace, on one server, in turn.
Run it with `run.sh namespaces`."""
import argparse
import pathlib
import statistics
import tempfile

from bench import KEYS, POLICY, VALUE, WORKS, Bed, cpu_name, say

from lib.client import Client
from lib.node import Coffer
from lib.process import wait_for

DEEP = "payments/web/staging"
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


def measure(bed: Bed, work: str, rounds: int, seconds: int, tokens: dict[str, str]) -> None:
    """In turn, and each first in every other round, so that both have the same neighbours on the machine."""
    method, path, body, with_token = WORKS[work][:4]
    rates: dict[str, list[float]] = {place: [] for place in tokens}
    cpu: dict[str, list[float]] = {place: [] for place in tokens}
    for number in range(rounds):
        for place, token in list(tokens.items())[::(-1) ** number]:
            prefix = f"/v1/{place}/" if place else "/v1/"
            WORKS["asked"] = method, path.replace("/v1/", prefix), body, with_token
            bed.token = token
            run = bed.run("asked", 64, seconds)
            assert run["errors"] == 0
            rates[place].append(run["rate"])
            cpu[place].append(run["cpu"])
    for place in tokens:
        say(f"{work:12} in {place or 'the root namespace':22} {statistics.median(rates[place]):8.0f} a second "
            f"({min(rates[place]):.0f} to {max(rates[place]):.0f}), {statistics.median(cpu[place]):.1f} µs of CPU time each")
    more = [100 * (deep / top - 1) for top, deep in zip(cpu[""], cpu[DEEP], strict=True)]
    error = 2 * statistics.stdev(more) / rounds ** 0.5
    say(f"{work:12} takes {statistics.mean(more):+.1f} % of CPU time in the namespace (± {error:.1f}, twice the standard error)")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=10)
    parser.add_argument("--seconds", type=int, default=2, help="of each round")
    options = parser.parse_args()
    say(f"{cpu_name()}; one node, 64 connections, {options.rounds} rounds of {options.seconds} s")
    with tempfile.TemporaryDirectory() as folder:
        bed = Bed(Coffer, 1, pathlib.Path(folder), False)
        try:
            tokens = {"": bed.token, DEEP: fill(bed.cluster.root)}
            for work in ASKED:
                measure(bed, work, options.rounds, options.seconds, tokens)
        finally:
            bed.stop()


if __name__ == "__main__":
    main()
