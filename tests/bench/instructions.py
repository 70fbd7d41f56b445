# SPDX-License-Identifier: Apache-2.0
"""How many instructions each request of `cpu` costs the server, counted by valgrind. Run it with `run.sh instructions`.

Unlike times, the figures do not depend on the processor's speed, and show what a change of the code has done. Each is the least
of several batches, which leaves out work that the node does now and then, such as writing the state file. The kernel is not
counted. SHA-256 counts for more than it costs, since valgrind lacks the processor's instructions for it. --keep leaves valgrind's
files, for callgrind_annotate."""
import argparse
import concurrent.futures
import contextlib
import http.client
import itertools
import pathlib
import re
import shutil
import ssl
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable

import burst
from bench import POLICY, VALUE, Bed, say
from burst import Load
from lib import released
from lib.node import Coffer
from rows import ROWS, Site
from sections import publish

KEYS = 50
ADDRESS_SPACE = 64 << 30  # the server then chooses maps that valgrind has room for
WARM = 11 * KEYS  # requests before the first that counts: a write costs more once a secret has its ten versions
# Valgrind counts "rep stosb" once for each byte, so a block that grows past glibc's threshold would seem to cost thousands more.
NO_STRING_INSTRUCTIONS = "GLIBC_TUNABLES=glibc.cpu.x86_rep_stosb_threshold=0x7fffffff:glibc.cpu.x86_rep_movsb_threshold=0x7fffffff"
WARM_S = 15  # at most
BATCH_INSTRUCTIONS = 100_000_000
REVOKED = 1000


class Counter:
    """Counts the instructions of one process."""

    def __init__(self, process, folder):
        self.process, self.folder, self.dumps = process, folder, 0

    def tell(self, command):
        subprocess.run(["vgdb", f"--pid={self.process.pid}", *command.split()], check=True, capture_output=True)

    def count(self, name, work):
        """Instructions while work() ran."""
        self.tell("zero")
        work()
        self.tell(f"dump {name}")
        self.dumps += 1
        text = (self.folder / f"callgrind.{self.dumps}").read_text()
        return int(re.search(r"^(?:totals|summary): (\d+)", text, re.M).group(1))


def token_with_many_rules(bed: Bed) -> str:
    """The rules are on the mount that is read, in each form that a grant or a denial can have."""
    grants = ("kv/data/team{}/*", "kv/data/app{}/config", "kv/metadata/team{}/*", "kv/data/shared{}*")
    denials = ("kv/data/team{}/prod/*", "kv/data/+/prod{}/*", "kv/data/*/Keys{}", "kv/secret{}", "sys/mounts/keep{}/")
    rules = [(grants[n % len(grants)].format(n), "read") for n in range(1899)] + [(denials[n % len(denials)].format(n), "deny") for n in range(100)]
    root = bed.cluster.root
    root.write("sys/policies/acl/many", policy=POLICY + "".join(f'\npath "{path}" {{ capabilities = ["{given}"] }}' for path, given in rules)).ok()
    return str(root.write("auth/token/create", policies=["many"], ttl="24h").ok(200).auth["client_token"])


def many_rules(site: Site) -> Load:
    token = token_with_many_rules(site.bed)
    return Load([burst.http("GET", f"kv/data/key-{key}", token) for key in range(KEYS)], VALUE)


LOADS = {"kv v2 read, under 2,000 rules with 100 denies": many_rules, **ROWS}
del LOADS["pki re-sign a CRL, 100,000 entries"]  # under valgrind it outlasts the server's limit for a request


def asker(bed: Bed, load: Load) -> Callable[[int], None]:
    """Returns a function that sends so many of the load's requests, one after the other. Unlike wrk, it keeps its connection between calls."""
    leader, requests = bed.cluster.wait_leader(), itertools.cycle(load.requests[:KEYS])
    context = ssl.create_default_context(cafile=str(bed.authority.ca_file))
    context.set_ecdh_curve("prime256v1")  # a system may prefer slow curves
    if "BENCH_CERTIFICATE" in load.env:
        context.load_cert_chain(load.env["BENCH_CERTIFICATE"], load.env["BENCH_KEY"])
    connection = http.client.HTTPSConnection(leader.host, leader.port, context=context)

    def ask(count: int) -> None:
        for request in itertools.islice(requests, count):
            connection.send(request)
            answer = http.client.HTTPResponse(connection.sock)
            answer.begin()
            text = answer.read()
            assert answer.status == 200, text
            if answer.will_close:
                connection.close()
    return ask


def thousands(counter: Counter, ask: Callable[[int], None], name: str, options: argparse.Namespace) -> float:
    """The more a request costs, the fewer are sent."""
    def each(requests: int) -> float:
        return counter.count(re.sub(r"\W+", "-", name), lambda: ask(requests)) / requests
    cost = each(1)
    requests = min(options.requests, int(BATCH_INSTRUCTIONS / cost))
    counts = [each(requests) for _ in range(options.batches)] if requests else [cost]
    say(f"{name}: " + " ".join(f"{count / 1000:.1f}" for count in counts))
    return min(counts) / 1000


def measure_row(site: Site, counter: Counter, name: str, options: argparse.Namespace) -> str:
    counter.tell("instrumentation off")
    ask, until = asker(site.bed, LOADS[name](site)), time.monotonic() + WARM_S
    for _ in itertools.takewhile(lambda _: time.monotonic() < until, range(WARM)):
        ask(1)
    counter.tell("instrumentation on")
    return f"{thousands(counter, ask, name, options):,.1f}"


def column(binary, options, folder):
    folder.mkdir(exist_ok=True)
    launcher = ["env", NO_STRING_INSTRUCTIONS, "prlimit", f"--as={ADDRESS_SPACE}", "valgrind", "--tool=callgrind", "--instr-atstart=no", f"--callgrind-out-file={folder}/callgrind"]
    with contextlib.ExitStack() as stack:
        services = stack.enter_context(contextlib.ExitStack())
        bed = Bed(Coffer, 1, folder, options.audit, binary=binary, launcher=launcher)
        stack.callback(bed.stop)
        site, counter = Site(bed, services, REVOKED), Counter(bed.cluster.nodes[0].process, folder)
        return [measure_row(site, counter, name, options) for name in options.rows]


def measure(options, folder):
    programs = {"Coffer": None} | {released.VERSIONS[commit]: str(released.cached(commit, released.OPTIMIZED)) for commit in options.releases}
    with concurrent.futures.ThreadPoolExecutor() as threads:
        columns = list(threads.map(lambda name: column(programs[name], options, folder / name), programs))
    publish("instructions", [f"One node; one connection at a time; the least of {options.batches} batches of up to {options.requests} requests.",
                             "Thousands of instructions per request:", "", f"| request | {' | '.join(programs)} |", "|---|" + "--:|" * len(programs),
                             *(f"| {' | '.join(row)} |" for row in zip(options.rows, *columns))])


def arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--requests", type=int, default=100, help="in each batch")
    parser.add_argument("--batches", type=int, default=5, help="of each kind of request")
    parser.add_argument("--rows", nargs="+", default=[""], metavar="TEXT", help="only the rows whose name contains one of these")
    parser.add_argument("--releases", nargs="+", default=[], metavar="COMMIT", help="earlier releases to build and measure too")
    parser.add_argument("--audit", action="store_true", help="with an audit file")
    parser.add_argument("--keep", type=pathlib.Path, metavar="FOLDER", help="where valgrind's files are to stay")
    options = parser.parse_args()
    options.rows = [name for name in LOADS if any(text in name for text in options.rows)]
    return options


def main():
    options = arguments()
    if not shutil.which("valgrind"):
        sys.exit("valgrind is needed: apt-get install valgrind")
    if options.keep:
        options.keep.mkdir(parents=True, exist_ok=True)
        measure(options, options.keep.resolve())
        return
    with tempfile.TemporaryDirectory(prefix="coffer-instructions-") as folder:
        measure(options, pathlib.Path(folder))


if __name__ == "__main__":
    main()
