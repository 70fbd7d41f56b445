# SPDX-License-Identifier: Apache-2.0
"""What pages of lists and walks over all certificates cost, beside OpenBao. Run it with `run.sh paging`.

Both servers get exactly as many tokens, keys and certificates: first a tenth, and then the rest. Coffer alone
also gets a larger folder, which would take OpenBao minutes to fill."""
import argparse
import asyncio
import itertools
import json
import pathlib
import ssl
import statistics
import tempfile
import time
from collections.abc import Callable, Iterator
from typing import NamedTuple

from sections import publish

from lib.certs import Authority
from lib.client import Client
from lib.node import Bao, Coffer, Node
from lib.process import wait_for

PAGE, CONNECTIONS, PATIENCE_S = 100, 128, 600
REPEATS_MIN, REPEATS_MAX, ENOUGH_CPU_S = 3, 200, 1
IDLE_CPU = 0.03  # of a core


class Listing(NamedTuple):
    method: str
    path: str


LISTINGS = {"token accessors": Listing("LIST", "auth/token/accessors"), "a kv scan": Listing("SCAN", "kv/metadata/"),
            "`certs`": Listing("LIST", "pki/certs"), "`certs/detailed`": Listing("LIST", "pki/certs/detailed")}
type Figures = dict[str, float]  # seconds of CPU time, by row


# ---- Filling: wrk runs for whole seconds, so it cannot make an exact number ----

def writes(numbers: range) -> Iterator[tuple[str, dict]]:
    for number in numbers:
        yield "auth/token/create-orphan", {"ttl": "24h", "policies": ["default"]}
        yield f"kv/data/keys/key-{number}", {"data": {"x": "1"}}
        yield "pki/issue/web", {"common_name": f"host-{number}.example.com", "ttl": "20d"}


async def read_response(reader: asyncio.StreamReader) -> None:
    head = (await reader.readuntil(b"\r\n\r\n")).lower()
    assert head.startswith(b"http/1.1 200"), head
    if b"content-length:" in head:
        await reader.readexactly(int(head.split(b"content-length:")[1].split()[0]))
    else:
        await reader.readuntil(b"\r\n0\r\n\r\n")


async def send(node: Node, context: ssl.SSLContext, requests: Iterator[tuple[str, dict]]) -> None:
    reader, writer = await asyncio.open_connection(node.host, node.port, ssl=context)
    head = f"Host: {node.host}\r\nX-Vault-Token: {node.keys.root_token}"
    for path, fields in requests:
        body = json.dumps(fields)
        writer.write(f"POST /v1/{path} HTTP/1.1\r\n{head}\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
        await read_response(reader)
    writer.close()


def fill(node: Node, requests: Iterator[tuple[str, dict]]) -> None:
    async def send_all() -> None:
        await asyncio.gather(*(send(node, context, requests) for _ in range(CONNECTIONS)))
    context = ssl.create_default_context(cafile=node.root.ca_file)
    asyncio.run(send_all())


def set_up(root: Client) -> None:
    for mount in "kv", "large":
        root.write(f"sys/mounts/{mount}", type="kv", options={"version": "2"}).ok()
        wait_for("the mount is ready", lambda mount=mount: root.read(f"{mount}/config").status == 200)
    root.write("sys/mounts/pki", type="pki", config={"max_lease_ttl": "3650d"}).ok()
    root.write("pki/root/generate/internal", common_name="Example CA", organization="Example, Inc.", key_type="ec", ttl="3650d").ok(200)
    root.write("pki/roles/web", allow_any_name=True, key_type="ec").ok()


# ---- Measuring ----

def cpu_of(node: Node, work: Callable[[], object]) -> float:
    """Reads the process's CPU clock, as clock_getcpuclockid() names it: /proc counts in steps of 10 ms."""
    clock = ~node.process.pid << 3 | 2
    before = time.clock_gettime(clock)
    work()
    return time.clock_gettime(clock) - before


def median_cpu(node: Node, work: Callable[[], object]) -> float:
    runs: list[float] = []
    while len(runs) < REPEATS_MIN or (len(runs) < REPEATS_MAX and sum(runs) < ENOUGH_CPU_S):
        runs.append(cpu_of(node, work))
    return statistics.median(runs)


def wait_idle(node: Node) -> None:
    wait_for("the node is idle", lambda: cpu_of(node, lambda: time.sleep(1)) < IDLE_CPU, timeout=PATIENCE_S)


def names_of(root: Client, listing: Listing, **query: object) -> list[str]:
    return root.request(listing.method, listing.path, query=query).ok(200).data["keys"]


def later_page(node: Node, root: Client, listing: Listing) -> float:
    """The pages are spread over the list. A server that ignores `after` or `limit` pays for what it returns."""
    names = sorted(names_of(root, listing))
    names_of(root, listing, limit=PAGE)
    starts = itertools.cycle(names[PAGE:-PAGE:len(names) // 20])
    return median_cpu(node, lambda: names_of(root, listing, limit=PAGE, after=next(starts)))


def first_pages(node: Node, root: Client, mount: str, size: int) -> Figures:
    """Nothing has listed this folder since a restart, so it has no index yet."""
    listing, names = Listing("LIST", f"{mount}/metadata/keys/"), []
    first = cpu_of(node, lambda: names.extend(names_of(root, listing, limit=PAGE)))
    second = cpu_of(node, lambda: names_of(root, listing, limit=PAGE, after=names[-1]))
    return {f"a folder of {size:,} keys: the first page": first, f"a folder of {size:,} keys: the second page": second}


def tidy(root: Client) -> None:
    def last_run() -> dict:
        return root.read("pki/tidy-status").ok(200).data
    previous = last_run()["time_started"]
    root.write("pki/tidy", tidy_cert_store=True, tidy_revoked_certs=True).ok()
    wait_for("the tidy ends", lambda: (run := last_run())["state"] == "Finished" and run["time_started"] != previous, timeout=PATIENCE_S, every=0.25)
    assert last_run()["cert_store_deleted_count"] == 0


def walks(node: Node, root: Client, size: int) -> Figures:
    def list_all() -> None:
        assert len(names_of(root, LISTINGS["`certs/detailed`"])) == size + 1  # with the CA
    return {f"`certs/detailed`, all {size:,} certificates": median_cpu(node, list_all),
            "a tidy of them, with nothing to delete": median_cpu(node, lambda: tidy(root))}


def restart(node: Node) -> None:
    node.stop()
    node.start()
    node.unseal()
    node.wait_active(PATIENCE_S)


def measure(node: Node, size: int, large: int) -> tuple[Figures, Figures, Figures]:
    """Returns the later pages at a tenth of the size and at all of it, and the other rows."""
    root = node.ready().client(node.keys.root_token, timeout=PATIENCE_S)
    set_up(root)
    fill(node, writes(range(size // 10)))
    wait_idle(node)
    small = {name: later_page(node, root, listing) for name, listing in LISTINGS.items()}
    fill(node, writes(range(size // 10, size)))
    fill(node, ((f"large/data/keys/key-{number}", {"data": {"x": "1"}}) for number in range(large)))
    restart(node)
    wait_idle(node)
    root.read("kv/config").ok(200)  # opens the connection
    others = first_pages(node, root, "kv", size) | (first_pages(node, root, "large", large) if large else {}) | walks(node, root, size)
    return small, {name: later_page(node, root, listing) for name, listing in LISTINGS.items()}, others


def run(cls: type[Node], size: int, large: int = 0) -> tuple[Figures, Figures, Figures]:
    with tempfile.TemporaryDirectory(prefix="coffer-paging-") as name:
        node = cls(pathlib.Path(name, "node"), Authority(pathlib.Path(name)))
        try:
            return measure(node, size, large)
        finally:
            node.stop()


def table(head: list[str], *columns: Figures) -> list[str]:
    def shown(seconds: float | None) -> str:
        if seconds is None:
            return "–"
        return f"{1000 * seconds:,.{0 if seconds >= 0.01 else 1 if seconds >= 0.001 else 2}f} ms"
    return ["", f"| {' | '.join(head)} |", "|---|" + "--:|" * len(columns),
            *(f"| {row} | {' | '.join(shown(column.get(row)) for column in columns)} |" for row in columns[0])]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--size", type=int, default=20_000, help="tokens, keys and certificates, of each; at least 3,000")
    parser.add_argument("--large", type=int, default=100_000, help="keys in the folder that only Coffer gets")
    options = parser.parse_args()
    size = options.size
    ours, theirs = run(Coffer, size, options.large), run(Bao, size)
    sized = [f"{name}, {count:,}" for name in ("Coffer", "OpenBao") for count in (size // 10, size)]
    publish("paging", [f"One node; the server's CPU time. A page has {PAGE} names, and the certificates have P-256 keys.",
                       *table(["what", "Coffer", "OpenBao"], ours[2], theirs[2]),
                       *table(["a later page of", *sized], *ours[:2], *theirs[:2])])


if __name__ == "__main__":
    main()
