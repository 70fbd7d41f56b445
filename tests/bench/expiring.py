# SPDX-License-Identifier: Apache-2.0
"""What the index of what expires costs: the list, a scrape and the background work. Run it with `run.sh expiring`.

The short-lived leases are those that the index must read to
rule them out: a tenth are SSH one-time passwords, and the rest created tokens. The certificates are valid for 20 days, so all are listed."""
import argparse
import json
import math
import pathlib
import shutil
import statistics
import tempfile
import time
from collections.abc import Callable

import scale
import search
from bench import WORKS, Bed
from search import PATIENCE_S, shown, timed, wait_idle
from sections import publish

from lib.certs import Authority
from lib.node import Coffer, Keys
from lib.process import wait_for

ISSUE = "issue certificates"
LISTER = 'path "sys/expiring" { capabilities = ["read"] }\npath "pki/certs/" { capabilities = ["list"] }'
REPEATS, SCRAPES, IDLE_S, ISSUED = 21, 1000, 10, 100


def make_certificates(bed: Bed, count: int) -> int:
    """Each has a name of its own: wrk's two threads get ranges that they cannot exhaust in a second."""
    root, made, span = bed.cluster.root, 0, 20_000
    root.write("sys/mounts/pki", type="pki", config={"max_lease_ttl": "3650d"}).ok()
    root.write("pki/root/generate/internal", common_name="ca", key_type="ec", ttl="3650d").ok(200)
    root.write("pki/roles/r", allow_any_name=True, key_type="ec").ok()
    bed.token = root.token
    while made < count:
        WORKS[ISSUE] = ("POST", "/v1/pki/issue/r", json.dumps({"common_name": f"host-%d.{made}.example.com", "ttl": "20d"}), True)
        made += int(bed.run(ISSUE, 16, 1, keys=2 * span, BENCH_APART=str(span))["rate"])
    return made


def fill(folder: pathlib.Path, leases: int, certificates: int) -> dict:
    bed = Bed(Coffer, 1, folder, False)
    try:
        root = bed.cluster.root
        root.write("sys/mounts/ssh", type="ssh").ok()
        root.write("ssh/roles/otp", key_type="otp", default_user="u", cidr_list="127.0.0.0/8").ok()
        root.write("sys/mounts/ssh/tune", default_lease_ttl="24h").ok()
        root.write("sys/policies/acl/lister", policy=LISTER).ok()
        return {"leases": scale.make_leases(bed, leases - leases // 10) + scale.make_leases(bed, leases // 10, search.MAKE),
                "certificates": make_certificates(bed, certificates), "keys": vars(bed.cluster.keys)}
    finally:
        bed.stop()


def median(node: Coffer, work: Callable[[], object]) -> str:
    runs = [timed(node, work) for _ in range(REPEATS)]
    return f"{1000 * statistics.median(clock for clock, _ in runs):.1f} ms"


def index_cpu_seconds(node: Coffer) -> float:
    threads = pathlib.Path(f"/proc/{node.process.proc.pid}/task").iterdir()
    return next(int((one / "schedstat").read_text().split()[0]) / 1e9 for one in threads if comm(one) == "expiring")


def comm(thread: pathlib.Path) -> str:
    try:
        return (thread / "comm").read_text().strip()
    except OSError:  # it has ended
        return ""


def background(node: Coffer, work: Callable[[], object]) -> str:
    """The share of a core that the index's thread takes meanwhile."""
    began, cpu = time.monotonic(), index_cpu_seconds(node)
    work()
    return f"{100 * (index_cpu_seconds(node) - cpu) / (time.monotonic() - began):.2f} %"


def issue_slowly(node: Coffer) -> None:
    for number in range(ISSUED):
        node.root.write("pki/issue/r", common_name=f"new-{number}", ttl="20d").ok(200)
        time.sleep(IDLE_S / ISSUED)


def scrape(node: Coffer) -> str:
    return node.root.read("sys/metrics", format="prometheus").ok(200).raw.decode()


def scrape_cpu(node: Coffer) -> str:
    return f"{1000 * timed(node, lambda: [scrape(node) for _ in range(SCRAPES)])[1] / SCRAPES:.2f} ms"


def first_scan(node: Coffer) -> dict[str, str]:
    clock_s, _ = timed(node, lambda: wait_for("it has scanned", lambda: "\ncoffer_expiry_scan_complete 1" in scrape(node), timeout=PATIENCE_S, every=0.1))
    return {"the first scan (its thread's CPU time)": shown((clock_s, index_cpu_seconds(node)))}


def of_index(node: Coffer, certificates: int) -> dict[str, str]:
    lister = node.client(node.root.write("auth/token/create", policies=["lister"], ttl="1h").ok(200).auth["client_token"])
    total = lister.read("sys/expiring").ok(200).data["total"]
    assert math.isclose(total, certificates, rel_tol=0.1), (total, certificates)
    return {"the list, if nothing is due": median(node, lambda: lister.read("sys/expiring", within="1d").ok(200)),
            "the list, if all certificates are due": median(node, lambda: lister.read("sys/expiring").ok(200)),
            "the index's share of a core, idle": background(node, lambda: time.sleep(IDLE_S)),
            f"the same with {ISSUED // IDLE_S} new certificates a second": background(node, lambda: issue_slowly(node))}


def measure(data: pathlib.Path, facts: dict) -> dict[str, str]:
    with tempfile.TemporaryDirectory(prefix="coffer-expiring-") as name:
        folder = pathlib.Path(name)
        node = Coffer(folder, Authority(folder), data_dir=shutil.copytree(data, folder / "data"), is_steady=True)
        try:
            node.unseal(Keys(**facts["keys"]))
            node.wait_active(PATIENCE_S)
            figures = first_scan(node)
            wait_idle(node)
            figures |= {"memory without files": f"{node.process.memory_kb('RssAnon') / 1024:,.0f} MB", "the server's CPU time for a scrape": scrape_cpu(node)}
            return figures | of_index(node, facts["certificates"])
        finally:
            node.stop()


def column(leases: int, certificates: int) -> dict[str, str]:
    with tempfile.TemporaryDirectory(prefix="coffer-expiring-") as name:
        facts = fill(pathlib.Path(name), leases, certificates)
        return {"": f"{facts['leases']:,} leases, {facts['certificates']:,} certificates"} | measure(pathlib.Path(name, "node1/data"), facts)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--leases", type=int, nargs="+", default=[100_000, 1_000_000], help="one column for each number")
    parser.add_argument("--certificates", type=int, help="by default, a tenth of the leases")
    options = parser.parse_args()
    columns = [column(leases, options.certificates or leases // 10) for leases in options.leases]
    head, *rows = (f"| {' | '.join([what, *(one[what] for one in columns)])} |" for what in columns[0])
    publish("expiring", [head, "|---|" + "--:|" * len(columns), *rows])


if __name__ == "__main__":
    main()
