# SPDX-License-Identifier: Apache-2.0
"""What a million leases change: failover, starting, memory and disk, beside OpenBao. Run it with
`run.sh scale`.

Leases are tokens' (an orphan's each, of a day), made over HTTP. OpenBao, which makes some thousand a second at most, gets
fewer by default; how many each had stands in the table."""
import argparse
import contextlib
import json
import pathlib
import random
import statistics
import tempfile
import threading
import time

from bench import Bed, KEYS, WORKS, percentile, say
from sections import publish
from lib.client import NoAnswer
from lib.node import Bao, Coffer

MAKE = "make tokens"
MAKERS = 512  # clients that fill it: the more wait for one write to the disk, the sooner it is full
LOAD_CLIENTS = 8  # that read during the failovers, and as many that write
WORKS[MAKE] = ("POST", "/v1/auth/token/create-orphan", json.dumps({"ttl": "24h", "policies": ["bench"]}), True)


def disk_mb(node):
    return sum(path.stat().st_blocks for path in pathlib.Path(node.folder).rglob("*") if path.is_file()) / 2048


def make_leases(bed, count, work=MAKE, token=None):
    """In portions, so that the way there can be seen."""
    bed.token, own = token or bed.cluster.root_token, bed.token
    made, rate = 0, 20_000
    while made < count:
        seconds = min(20, int((count - made) / rate / 2))
        if seconds == 0:  # wrk runs for whole seconds: a single client makes the last ones, so that there are not too many
            made += int(bed.run(work, 1, 1)["rate"])
            continue
        rate = max(1, bed.run(work, MAKERS, seconds)["rate"])
        made += int(rate * seconds)
        say(f"  {made:,} leases, {rate:,.0f}/s")
    bed.token = own
    return made


# ---- What others ask meanwhile ----

class Way:
    """To the leader, for all clients: one of them looks for it, not each."""

    def __init__(self, bed):
        self.cluster, self.lock, self.client = bed.cluster, threading.Lock(), None

    def find(self, lost=None):
        """Another one than the one that was lost."""
        with self.lock:
            if self.client is lost:
                self.client = self.cluster.wait_leader(timeout=60).client(self.cluster.root_token)
            return self.client


class Probe:
    """Clients that each ask one thing some hundred times a second; it knows how long each answer took. One that had to
    be asked for again, of a new leader, took from the first time on."""

    def __init__(self, way, clients, ask):
        self.way, self.ask, self.took, self.over = way, ask, [], threading.Event()
        self.threads = [threading.Thread(target=self._run) for _ in range(clients)]
        for thread in self.threads:
            thread.start()

    def stop(self):
        self.over.set()
        for thread in self.threads:
            thread.join()

    def _is_answered(self, client):
        with contextlib.suppress(NoAnswer):
            return self.ask(client).status == 200
        return False

    def _run(self):
        client = self.way.find()
        while not self.over.wait(0.005):
            began = time.monotonic()
            while not self._is_answered(client):
                client = self.way.find(client)
            self.took.append((began, time.monotonic() - began))

    def p99_ms(self, since, until):
        return 1000 * percentile([took for began, took in self.took if since <= began < until], 0.99)


def any_key():
    return f"kv/data/key-{random.randrange(KEYS)}"


@contextlib.contextmanager
def probing(bed, clients=1):
    """So many clients that read, and as many that write."""
    way = Way(bed)
    probes = {"read": Probe(way, clients, lambda client: client.read(any_key())),
              "write": Probe(way, clients, lambda client: client.write(any_key(), data={"value": "x"}))}
    try:
        yield probes
    finally:
        for probe in probes.values():
            probe.stop()


# ---- Failover ----

def failovers(bed, runs, pause):
    """{"took": seconds of each, "asked": how many requests of others a second were answered meanwhile}"""
    took, began = [], time.monotonic()
    with probing(bed, clients=LOAD_CLIENTS) as probes:
        for _ in range(runs):
            took.append(bed.failover())
            time.sleep(pause)
        asked = sum(len(probe.took) for probe in probes.values()) / (time.monotonic() - began)
    say(f"  {runs} failovers: median {statistics.median(took):.2f} s, worst {max(took):.2f} s; meanwhile {asked:,.0f} requests/s")
    say(f"    the longest: {', '.join(f'{seconds:.2f}' for seconds in sorted(took)[-5:])} s")
    return {"took": took, "asked": asked}


def measure(cls, leases, runs, folder, figures):
    """Fills in the figures, one after the other: a part that fails takes nothing from those before it."""
    say(f"\n{cls.__name__}, 3 nodes")
    pause = 12 if cls is Bao else 0.5  # OpenBao counts a voter as settled after ten seconds
    bed = Bed(cls, 3, folder, False)
    try:
        time.sleep(15 if cls is Bao else 1)
        figures["few"] = failovers(bed, runs, pause)
        figures["leases"] = make_leases(bed, leases)
        time.sleep(5)
        figures["memory"], figures["own"] = bed.memory_mb(), bed.memory_mb("RssAnon")
        figures["disk"] = max(disk_mb(node) for node in bed.cluster.running())
        say(f"  {figures['own']:.0f} MB of memory, {figures['memory']:.0f} with what is mapped of its files; {figures['disk']:.0f} MB of disk")
        figures["many"] = failovers(bed, runs, pause)
        figures["start"] = bed.restart()
        say(f"  all killed and started anew: serves after {figures['start']:.2f} s")
    finally:
        bed.stop()


def times(failovers):
    took = failovers["took"]
    return f"{len(took)} | {statistics.median(took):.2f} s | {max(took):.2f} s | {failovers['asked']:,.0f}"


def report(ours, theirs):
    both = {name: figures for name, figures in (("Coffer", ours), ("OpenBao", theirs)) if figures}

    def cell(show, figures):
        try:
            return show(figures)
        except KeyError:
            return "–"

    def head(*columns):
        return ["", f"| {' | '.join(columns)} |", "|---|" + "--:|" * (len(columns) - 1)]

    def row(what, show):
        return f"| {what} | " + " | ".join(cell(show, figures) for figures in both.values()) + " |"

    def rows(show, **kinds):
        return [f"| {name}, {what} | {show(figures[key])} |" for name, figures in both.items() for key, what in kinds.items()
                if key in figures]
    return ["Three nodes.",
            *head("what", *both),
            row("leases", lambda f: f"{f['leases']:,}"),
            row("all nodes killed, to serving", lambda f: f"{f['start']:.2f} s"),
            row("private memory of the largest node", lambda f: f"{f['own']:.0f} MB"),
            row("resident memory of the largest node", lambda f: f"{f['memory']:.0f} MB"),
            row("disk of the largest node", lambda f: f"{f['disk']:.0f} MB"),
            *head("`kill -9` of the leader to the first write", "failovers", "median", "worst", "other requests /s"),
            *rows(times, few="without leases", many="with leases")]


def arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--leases", type=int, default=1_000_000)
    parser.add_argument("--bao-leases", type=int, default=100_000, help="0: without OpenBao")
    parser.add_argument("--failovers", type=int, default=10)
    parser.add_argument("--bao-failovers", type=int, default=3, help="each takes it a quarter of a minute")
    return parser.parse_args()


def main():
    options = arguments()
    with tempfile.TemporaryDirectory(prefix="coffer-scale-") as folder:
        places = [pathlib.Path(folder) / name for name in ("coffer", "bao")]
        for place in places:
            place.mkdir()
        ours, theirs = {}, {}
        measure(Coffer, options.leases, options.failovers, places[0], ours)
        publish("scale", report(ours, theirs))
        if options.bao_leases:
            try:
                measure(Bao, options.bao_leases, options.bao_failovers, places[1], theirs)
            finally:
                publish("scale", report(ours, theirs))


if __name__ == "__main__":
    main()
