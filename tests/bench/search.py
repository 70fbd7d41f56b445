# SPDX-License-Identifier: Apache-2.0
"""How long a search among a million leases takes, and how it delays other clients. Run it with `run.sh search`.

The leases are SSH one-time passwords of an AppRole login. Those of `scale` are tokens, which `lease find` need not read.
OpenBao has no such search."""
import argparse
import json
import pathlib
import tempfile
import time

from bench import WORKS, Bed
from scale import make_leases, probing
from sections import publish

from lib.node import Coffer

MAKE = "make one-time passwords"
WORKS[MAKE] = ("POST", "/v1/ssh/creds/otp", json.dumps({"ip": "127.0.0.1"}), True)
IDLE_S = 5


def log_in(bed: Bed, name: str) -> dict:
    root = bed.cluster.root
    root.write(f"auth/approle/role/{name}", role_id=name, token_policies="ssh").ok()
    secret_id = root.write(f"auth/approle/role/{name}/secret-id").data["secret_id"]
    return root.write("auth/approle/login", role_id=name, secret_id=secret_id).ok(200).auth


def fill(bed: Bed, count: int) -> int:
    root = bed.cluster.root
    root.write("sys/mounts/ssh", type="ssh").ok()
    root.write("ssh/roles/otp", key_type="otp", default_user="u", cidr_list="127.0.0.0/8").ok()
    root.write("sys/policies/acl/ssh", policy='path "ssh/creds/otp" { capabilities = ["update"] }').ok()
    return make_leases(bed, count, MAKE, log_in(bed, "others")["client_token"])


def measure(bed: Bed, command: str = "", argument: str = "") -> str:
    with probing(bed) as probes:
        began = time.monotonic()
        if command:
            bed.cluster.wait_leader().cli(*command.split(), argument, token=bed.cluster.root_token, timeout=600).check_returncode()
        else:
            time.sleep(IDLE_S)
        ended = time.monotonic()
    delays = " | ".join(f"{probe.p99_ms(began, ended):.1f} ms" for probe in probes.values())
    return f"| `coffer {command}` | {ended - began:.1f} s | {delays} |" if command else f"| none | | {delays} |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--leases", type=int, default=1_000_000)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="coffer-search-") as folder:
        bed = Bed(Coffer, 3, pathlib.Path(folder), False)
        try:
            count, holder = fill(bed, options.leases), log_in(bed, "holder")
            client = bed.cluster.wait_leader().client(holder["client_token"])
            leases = [client.write("ssh/creds/otp", ip="127.0.0.1").ok(200).lease_id for _ in range(200)]
            rows = [measure(bed), measure(bed, "lease find", leases[0]),
                    *(measure(bed, command, holder["entity_id"]) for command in ("entity revoke -dry-run", "entity revoke"))]
            publish("search", [f"Three nodes and {count:,} leases. The entity holds {len(leases)} more.", "",
                               "| command | takes | p99 of other reads | p99 of other writes |", "|---|--:|--:|--:|", *rows])
        finally:
            bed.stop()


if __name__ == "__main__":
    main()
