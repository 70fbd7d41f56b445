# SPDX-License-Identifier: Apache-2.0
"""How long requests for new RSA-2048 keys take, beside OpenBao. Run it with `run.sh rsa-keys`.

Each release of Coffer runs twice: with the system's OpenSSL, and with a newer one from conda-forge."""
import argparse
import contextlib
import os
import pathlib
import re
import statistics
import tempfile
import time
import uuid
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from bench import Bed, say, version
from burst import CONNECTIONS, cpu_seconds, wait_until_idle
from sections import publish

from lib import conda, released, settings
from lib.client import Client
from lib.node import Bao, Coffer

PATIENCE_S = 600

Work = Callable[[Client], None]
Times = tuple[float, float]  # clock time and the server's CPU time, in seconds


def issue(client: Client) -> None:
    assert client.write("pki/issue/web", common_name="a.example.com").ok(200).data["private_key_type"] == "rsa"


def create_key(client: Client) -> None:
    client.write(f"transit/keys/{uuid.uuid4()}", type="rsa-2048").ok(200)


def start(stack: contextlib.ExitStack, cls: type, program: str, libraries: pathlib.Path | None = None) -> Bed:
    """With LD_DEBUG, the server's log names the libraries that it has loaded."""
    env = {"OPENSSL_CONF": os.devnull, "LD_DEBUG": "libs"} | ({"LD_LIBRARY_PATH": str(libraries.resolve())} if libraries else {})
    folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="coffer-rsa-")))
    bed = Bed(cls, 1, folder, False, binary=os.path.abspath(program), env=env)
    stack.callback(bed.stop)
    root = bed.cluster.root
    root.write("sys/mounts/transit", type="transit").ok(204)
    root.write("sys/mounts/pki", type="pki").ok(204)
    root.write("pki/root/generate/internal", common_name="root", ttl="24h").ok(200)
    root.write("pki/roles/web", allow_any_name=True, ttl="1h").ok()
    wait_until_idle(bed)
    return bed


def loaded_openssl(bed: Bed) -> str:
    library = re.search(r"calling init: (\S+/libcrypto\.so\S*)", bed.cluster.nodes[0].process.text())[1]
    return re.search(rb"OpenSSL \d+\.\d+\.\d+", pathlib.Path(library).read_bytes())[0].decode()


def start_all(stack: contextlib.ExitStack, options: argparse.Namespace) -> dict[str, Bed]:
    programs = {"Coffer": settings.coffer_bin()}
    programs |= {released.VERSIONS[commit]: str(released.cached(commit, released.OPTIMIZED)) for commit in options.releases}
    beds = {}
    for libraries in None, options.openssl:
        for name, program in programs.items():
            bed = start(stack, Coffer, program, libraries)
            beds[f"{name}, {loaded_openssl(bed)}"] = bed
    assert len(beds) == 2 * len(programs), f"{options.openssl} has no other OpenSSL than the system's"
    return beds | {f"OpenBao {version(Bao.default_binary())}": start(stack, Bao, Bao.default_binary())}


def timed(bed: Bed, work: Work) -> Times:
    """The CPU time includes what the server does afterwards, such as replacing a ready key."""
    client = bed.cluster.wait_leader().client(bed.cluster.root_token, timeout=PATIENCE_S)
    began, cpu = time.monotonic(), cpu_seconds(bed)
    work(client)
    took = time.monotonic() - began
    wait_until_idle(bed)
    return took, cpu_seconds(bed) - cpu


def steady(beds: list[Bed], work: Work, count: int) -> list[str]:
    """The servers take turns within each second, so that a change of the machine's speed affects all alike."""
    rounds = []
    for _ in range(count):
        began = time.monotonic()
        rounds.append([timed(bed, work) for bed in beds])
        time.sleep(max(0, began + 1 - time.monotonic()))
    return [f"{1000 * statistics.median(clock for clock, _ in runs):.1f} ms ({1000 * statistics.mean(cpu for _, cpu in runs):.0f} ms)"
            for runs in zip(*rounds, strict=True)]


def burst(bed: Bed, count: int) -> str:
    def issue_all(client: Client) -> None:
        with ThreadPoolExecutor(CONNECTIONS) as threads:
            list(threads.map(issue, [client] * count))
    return "{:.1f} s ({:.1f} s)".format(*timed(bed, issue_all))


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--requests", type=int, default=25, help="for each figure at one a second")
    parser.add_argument("--burst", type=int, default=200, help="certificates that are requested at once")
    parser.add_argument("--openssl", type=pathlib.Path, metavar="FOLDER", help="with another libcrypto and libssl; without it, conda-forge's")
    parser.add_argument("--releases", nargs="+", default=[], metavar="COMMIT", help="earlier releases to build and measure too; they are not published")
    options = parser.parse_args()
    options.openssl = options.openssl or conda.install("openssl") / "lib"
    return options


def main() -> None:
    options = arguments()
    with contextlib.ExitStack() as stack:
        named = start_all(stack, options)
        beds = list(named.values())
        columns = [steady(beds, issue, options.requests), steady(beds, create_key, options.requests), [burst(bed, options.burst) for bed in beds]]
    caption = ("One node; RSA-2048. Clock time, and in parentheses the server's CPU time. At about one request a second, these are the median and\n"
               f"the mean of {options.requests}. The burst has {CONNECTIONS} connections. The search for primes takes a random time, so small differences are chance.")
    rows = [f"| {' | '.join(row)} |" for row in zip(named, *columns, strict=True)]
    current = [row for row in rows if row.startswith(("| Coffer", "| OpenBao"))]
    head = f"| | a default certificate, one a second | a `transit` key, one a second | a burst of {options.burst} certificates |"
    publish("rsa-keys", [caption, "", head, "|---|--:|--:|--:|", *current])
    say("\n".join(row for row in rows if row not in current))


if __name__ == "__main__":
    main()
