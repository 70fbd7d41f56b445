# SPDX-License-Identifier: Apache-2.0
"""How long a search among a million leases takes. Run it with `run.sh search`.

The previous release creates the leases, so that a copy of its data must be indexed. The leases are SSH one-time passwords of an
AppRole login. Those of `scale` are tokens, which `lease find` need not read. OpenBao has no such search."""
import argparse
import contextlib
import json
import pathlib
import shutil
import statistics
import tempfile
import time
from collections.abc import Callable

from bench import WORKS, Bed
from scale import disk_mb, make_leases
from sections import publish

from lib import released
from lib.browser import Browser
from lib.certs import Authority
from lib.node import Coffer, Keys
from lib.process import wait_for

MAKE = "make one-time passwords"
WORKS[MAKE] = ("POST", "/v1/ssh/creds/otp", json.dumps({"ip": "127.0.0.1"}), True)
HELD = 200
PATIENCE_S = 1800
IDLE_CPU = 0.05  # of a core
REPEATED_BELOW_S = 2
LOADED = "return performance.getEntriesByType('resource').reduce((n, one) => n + one.decodedBodySize, 0)"


def log_in(bed: Bed, name: str) -> dict:
    root = bed.cluster.root
    root.write(f"auth/approle/role/{name}", role_id=name, token_policies="ssh").ok()
    secret_id = root.write(f"auth/approle/role/{name}/secret-id").data["secret_id"]
    return root.write("auth/approle/login", role_id=name, secret_id=secret_id).ok(200).auth


def fill(bed: Bed, count: int) -> dict:
    """Returns what the measurements need to know about the data."""
    root = bed.cluster.root
    root.write("sys/mounts/ssh", type="ssh").ok()
    root.write("ssh/roles/otp", key_type="otp", default_user="u", cidr_list="127.0.0.0/8").ok()
    root.write("sys/policies/acl/ssh", policy='path "ssh/creds/otp" { capabilities = ["update"] }').ok()
    holder = log_in(bed, "holder")
    client = bed.cluster.wait_leader().client(holder["client_token"])
    leases = [client.write("ssh/creds/otp", ip="127.0.0.1").ok(200).lease_id for _ in range(HELD)]
    return {"keys": vars(bed.cluster.keys), "entity": holder["entity_id"], "lease": leases[0],
            "count": make_leases(bed, count, MAKE, log_in(bed, "others")["client_token"])}


def filled(folder: pathlib.Path, program: str, count: int) -> dict:
    """Fills a node in the folder, unless an earlier run has."""
    facts = folder / "facts.json"
    if not facts.exists():
        folder.mkdir(parents=True)
        bed = Bed(Coffer, 1, folder, False, binary=program)
        try:
            known = fill(bed, count)
            bed.restart()  # the first leader to find so many leases searches them for timers, once
            wait_idle(bed.cluster.wait_leader())
            facts.write_text(json.dumps(known))
        finally:
            bed.stop()
    return json.loads(facts.read_text())


def timed(node: Coffer, work: Callable[[], object]) -> tuple[float, float]:
    """Returns the clock time and the server's CPU time."""
    began, cpu = time.monotonic(), node.process.cpu_seconds()
    work()
    return time.monotonic() - began, node.process.cpu_seconds() - cpu


def shown(times: tuple[float, float]) -> str:
    return "{} ({})".format(*(f"{seconds:,.1f} s" if seconds >= 1 else f"{1000 * seconds:.0f} ms" for seconds in times))


def wait_idle(node: Coffer) -> None:
    """After a start, and after many writes, a node checks and compacts its state file."""
    wait_for("the node is idle", lambda: timed(node, lambda: time.sleep(5))[1] < 5 * IDLE_CPU, timeout=PATIENCE_S)


def command(node: Coffer, *words: str, repeats: int = 9) -> str:
    """A quick command is repeated, and its median taken."""
    def run() -> None:
        node.cli(*words, token=node.keys.root_token, timeout=PATIENCE_S).check_returncode()
    runs = [timed(node, run)]
    while len(runs) < repeats and runs[0][0] < REPEATED_BELOW_S:
        runs.append(timed(node, run))
    return shown((statistics.median(clock for clock, _ in runs), statistics.mean(cpu for _, cpu in runs)))


def leases_page(node: Coffer) -> dict[str, str]:
    with contextlib.closing(Browser()) as browser:
        browser.open(f"{node.address}/ui/")
        browser.sees("Log in")
        browser.driver.execute_script("sessionStorage.setItem('token', arguments[0]); performance.setResourceTimingBufferSize(1e6)", node.keys.root_token)

        def load() -> None:
            browser.driver.execute_script("performance.clearResourceTimings(); location.hash = '#/leases'")
            wait_for("the page is shown", lambda: "Credentials for otp" in browser.text(), timeout=PATIENCE_S, every=0.05)
        times = timed(node, load)
        return {"the Leases page": shown(times), "what that page loads": f"{browser.driver.execute_script(LOADED) / 1000:,.0f} KB"}


def first_indexing(node: Coffer) -> dict[str, str]:
    before = disk_mb(node)
    times = timed(node, lambda: wait_for("all is indexed", lambda: "existing credentials were indexed" in node.process.text(), timeout=PATIENCE_S, every=0.2))
    grown = disk_mb(node)
    wait_idle(node)
    return {"the first indexing": shown(times), "disk before it, at its end, and once idle": f"{before:,.0f}, {grown:,.0f} and {disk_mb(node):,.0f} MB"}


def measure(data: pathlib.Path, facts: dict) -> dict[str, str]:
    with tempfile.TemporaryDirectory(prefix="coffer-search-") as name:
        folder = pathlib.Path(name)
        node = Coffer(folder, Authority(folder), data_dir=shutil.copytree(data, folder / "data"), config_extra="ui = true", is_steady=True)
        try:
            node.unseal(Keys(**facts["keys"]))
            node.wait_active(PATIENCE_S)
            indexing = first_indexing(node)
            figures = {"`coffer lease find`": command(node, "lease", "find", facts["lease"]),
                       "`coffer entity revoke -dry-run`": command(node, "entity", "revoke", "-dry-run", facts["entity"]),
                       "`coffer entity revoke`": command(node, "entity", "revoke", facts["entity"], repeats=1)}
            node.root.write("sys/leases/lookup", lease_id=facts["lease"]).refused(400)
            return figures | leases_page(node) | indexing
        finally:
            node.stop()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--leases", type=int, default=1_000_000)
    parser.add_argument("--keep", type=pathlib.Path, metavar="FOLDER", help="where the filled node stays, for the next run")
    options, previous = parser.parse_args(), str(released.cached(released.PREVIOUS, released.OPTIMIZED))
    with tempfile.TemporaryDirectory(prefix="coffer-search-") as name:
        folder = options.keep or pathlib.Path(name, "filled")
        facts = filled(folder, previous, options.leases)
        figures = measure(folder / "node1/data", facts)
    publish("search", [f"One node and {facts['count']:,} leases. The entity holds {HELD} more. Clock time, and in parentheses the server's CPU time.", "",
                       "| | Coffer |", "|---|--:|", *(f"| {what} | {figure} |" for what, figure in figures.items())])


if __name__ == "__main__":
    main()
