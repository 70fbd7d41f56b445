# SPDX-License-Identifier: Apache-2.0
"""How many instructions a request costs the server, counted by valgrind. Run it with `run.sh instructions`.

Unlike times, the figures do not depend on the processor's speed, and show what a change of the code has done. Each is the median
of several batches, which leaves out work that the node does now and then, such as writing the state file. The kernel is not
counted. SHA-256 counts for more than it costs, since valgrind lacks the processor's instructions for it. --keep leaves valgrind's
files, for callgrind_annotate."""
import argparse
import http.client
import pathlib
import re
import shutil
import ssl
import statistics
import subprocess
import sys
import tempfile

from bench import ANEW, POLICY, WORKS, Bed, say
from lib import released
from lib.node import Coffer
from sections import publish

KEYS = 50
ADDRESS_SPACE = 64 << 30  # the server then chooses maps that valgrind has room for
WARM = 11 * KEYS  # requests before the first that counts: a write costs more once a secret has its ten versions
UNDER_MANY_RULES = "kv v2 read, under 2,000 rules with 100 denies"


class Counter:
    """Counts the instructions of one process."""

    def __init__(self, process, folder):
        self.process, self.folder, self.dumps = process, folder, 0
        self._tell("instrumentation on")

    def _tell(self, command):
        subprocess.run(["vgdb", f"--pid={self.process.pid}", *command.split()], check=True, capture_output=True)

    def count(self, name, work):
        """Instructions while work() ran."""
        self._tell("zero")
        work()
        self._tell(f"dump {name}")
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


def asker(bed, work):
    """A function that asks this n times, over one connection."""
    method, path, body, with_token = WORKS["kv v2 read" if work == UNDER_MANY_RULES else work][:4]
    token = token_with_many_rules(bed) if work == UNDER_MANY_RULES else bed.token
    leader = bed.cluster.wait_leader()
    context = ssl.create_default_context(cafile=str(bed.authority.ca_file))
    context.set_ecdh_curve("prime256v1")  # a system may prefer slow curves
    connection = http.client.HTTPSConnection(leader.host, leader.port, context=context)
    headers = {**({"X-Vault-Token": token} if with_token else {}), **({"Connection": "close"} if work in ANEW else {})}

    def ask(n):
        for number in range(n):
            connection.request(method, path.replace("%d", str(number % KEYS)), bed.login if body is None else body or None, headers)
            answer = connection.getresponse()
            text = answer.read()
            assert answer.status == 200, text
    return ask


def thousands(counter, bed, work, options):
    ask = asker(bed, work)
    ask(KEYS if work in ANEW else WARM)
    counts = [counter.count(work.replace(" ", "-"), lambda: ask(options.requests)) / options.requests / 1000
              for _ in range(options.batches)]
    say(f"{work}: " + " ".join(f"{count:.1f}" for count in counts))
    return statistics.median(counts)


def column(binary, options, folder):
    folder.mkdir(exist_ok=True)
    launcher = ["prlimit", f"--as={ADDRESS_SPACE}", "valgrind", "--tool=callgrind", "--instr-atstart=no", f"--callgrind-out-file={folder}/callgrind"]
    bed = Bed(Coffer, 1, folder, options.audit, binary=binary, launcher=launcher)
    try:
        counter = Counter(bed.cluster.nodes[0].process, folder)
        return [f"{thousands(counter, bed, work, options):,.1f}" for work in options.work]
    finally:
        bed.stop()


def measure(options, folder):
    programs = {"Coffer": None} | {released.VERSIONS[commit]: str(released.cached(commit, released.OPTIMIZED)) for commit in options.releases}
    columns = [column(binary, options, folder / name) for name, binary in programs.items()]
    publish("instructions", [f"One node; one connection at a time; the medians of {options.batches} batches of {options.requests} requests.",
                             "Thousands of instructions per request:", "", f"| request | {' | '.join(programs)} |", "|---|" + "--:|" * len(programs),
                             *(f"| {' | '.join(row)} |" for row in zip(options.work, *columns))])


def arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--requests", type=int, default=100, help="in each batch")
    parser.add_argument("--batches", type=int, default=15, help="of each kind of request")
    parser.add_argument("--work", nargs="+", default=[*WORKS, UNDER_MANY_RULES], choices=[*WORKS, UNDER_MANY_RULES])
    parser.add_argument("--releases", nargs="+", default=[], metavar="COMMIT", help="earlier releases to build and measure too")
    parser.add_argument("--audit", action="store_true", help="with an audit file")
    parser.add_argument("--keep", type=pathlib.Path, metavar="FOLDER", help="where valgrind's files are to stay")
    return parser.parse_args()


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
