# SPDX-License-Identifier: Apache-2.0
"""What a million leases change: failover, starting, memory, disk, lists, and a new node, beside OpenBao. Run it with
`run.sh scale`.

Leases are tokens' (an orphan's each, of a day), made over HTTP. OpenBao, which makes some thousand a second at most, gets
fewer by default; how many each had stands in the table. As many keys are written for the lists."""
import argparse
import contextlib
import json
import pathlib
import random
import re
import shutil
import statistics
import tempfile
import threading
import time

from bench import Bed, KEYS, WORKS, percentile, say
from sections import publish
from lib.client import NoAnswer
from lib.node import Bao, Coffer
from lib.process import wait_for

MAKE = "make tokens"
PORTION = 20_000  # keys: each of wrk's requests is made before it begins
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


# ---- Lists: how much memory they take beside the answer ----

def make_portion(bed, number, keys):
    """Two threads, each with half of the keys, and as often as it takes."""
    name, done = f"keys {number}", 0
    WORKS[name] = ("POST", f"/v1/flat/data/all/key-{number}-%d", json.dumps({"data": {"x": "1"}}), True)
    while done < keys:
        result = bed.run(name, MAKERS, 4, keys=keys, BENCH_APART=str(keys // 2), BENCH_FIRST=str(done // 2))
        done += int(4 * result["rate"] * 0.95)  # what was under way at the end is not counted on
        assert result["rate"] > 0


def make_keys(bed, count):
    """Writes so many keys, a few less perhaps, into one folder of kv version 2, whose lists come page by page."""
    root = bed.cluster.root
    root.write("sys/mounts/flat", type="kv", options={"version": "2"}).ok(204)
    wait_for("the mount is ready", lambda: root.read("flat/config").status == 200)
    bed.token, own = bed.cluster.root_token, bed.token
    for first in range(0, count, PORTION):
        make_portion(bed, first // PORTION, min(PORTION, count - first))
    bed.token = own
    say(f"  {count:,} keys in one folder")


@contextlib.contextmanager
def peak_of(process):
    """A list of which the only item becomes, in the end, by how many bytes the process grew at most meanwhile."""
    grown, before, over = [0], process.memory_kb("RssAnon"), threading.Event()

    def look():
        while not over.wait(0.002):
            grown[0] = max(grown[0], (process.memory_kb("RssAnon") - before) << 10)
    thread = threading.Thread(target=look)
    thread.start()
    try:
        yield grown
    finally:
        over.set()
        thread.join()


def list_keys(bed, **query):
    """{"seconds", "keys", "bytes" of the answer, "grown" by the server}; as the first thing that a server is asked."""
    bed.restart()
    leader = bed.cluster.wait_leader()
    client = leader.client(bed.cluster.root_token, timeout=600)
    client.read("sys/health").ok(200)
    with peak_of(leader.process) as grown:
        began = time.monotonic()
        answer = client.list("flat/metadata/all", **query).ok(200)
        seconds = time.monotonic() - began
    listed = {"seconds": seconds, "keys": len(answer.data["keys"]), "bytes": len(answer.raw), "grown": grown[0]}
    say(f"  list {query or 'of all'}: {seconds:.2f} s for {listed['keys']:,} keys, {listed['bytes'] / 1e6:.1f} MB, "
        f"and {listed['grown'] / 1e6:.1f} MB of memory")
    return listed


# ---- An empty node is given everything ----

def state_mb(node):
    """How large the state was that it was sent; None: the log's entries were enough, as they are when there is little."""
    sent = re.findall(r"the snapshot from node \S+ is complete: (\d+) bytes", node.process.text())
    return int(sent[-1]) / 1e6 if sent else None


def settle(bed):
    """Waits until no node has written its file anew for most of a minute: before it does it reads all of it. Nodes that
    were killed a hundred times in a row could not, and all do it after that."""
    quiet_since = time.monotonic()

    def is_quiet():
        nonlocal quiet_since
        if any(any(node.data_dir.rglob("compact")) for node in bed.cluster.running()):
            quiet_since = time.monotonic()
        return time.monotonic() - quiet_since > 45
    wait_for("no node writes its file anew", is_quiet, timeout=600, every=0.2)


def join_empty(bed):
    """{"seconds", "state", "read" and "write": p99 in ms before and meanwhile} of a member that comes back without its
    disk."""
    lost = bed.cluster.standbys()[0]
    bed.cluster.root.write("sys/storage/raft/remove-peer", server_id=lost.name).ok()
    lost.kill()
    shutil.rmtree(lost.data_dir)
    lost.data_dir.mkdir()
    lost.log_file.unlink(missing_ok=True)
    lost.start()
    with probing(bed) as probes:
        time.sleep(1)
        before = time.monotonic()
        time.sleep(10)
        began = time.monotonic()
        bed.cluster.join(lost, through=bed.cluster.wait_leader())
        ended = time.monotonic()
    figures = {name: (probe.p99_ms(before, began), probe.p99_ms(began, ended)) for name, probe in probes.items()}
    figures["seconds"], figures["state"] = ended - began, state_mb(lost)
    bed.cluster.wait_voters(3)
    sent = "no state, only entries," if figures["state"] is None else f"a state of {figures['state']:.0f} MB"
    say(f"  an empty node is sent {sent} and has everything after {figures['seconds']:.1f} s; p99 before and meanwhile: "
        + ", ".join(f"{name} {figures[name][0]:.1f} and {figures[name][1]:.1f} ms" for name in probes))
    return figures


def measure(cls, leases, runs, options, folder, figures):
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
        settle(bed)
        figures["join"] = join_empty(bed)
        make_keys(bed, options.keys or leases)
        figures["page"], figures["list"] = list_keys(bed, limit=1000), list_keys(bed)
    finally:
        bed.stop()


def times(failovers):
    took = failovers["took"]
    return f"{len(took)} | {statistics.median(took):.2f} s | {max(took):.2f} s | {failovers['asked']:,.0f}"


def listed(figures):
    seconds = f"{figures['seconds']:.2f}" if figures["seconds"] >= 0.005 else "< 0.01"
    return f"{figures['keys']:,} | {seconds} s | {figures['bytes'] / 1e6:.2f} MB | {figures['grown'] / 1e6:.1f} MB"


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
            *rows(times, few="without leases", many="with leases"),
            *head("an empty node joins", *both),
            row("it has everything after", lambda f: f"{f['join']['seconds']:.1f} s"),
            *(row(f"p99 of a {what} {when}", lambda f, what=what, at=at: f"{f['join'][what][at]:.1f} ms")
              for what in ("read", "write") for at, when in enumerate(("before", "meanwhile"))),
            *head("list of a folder", "keys returned", "time", "response", "extra memory"),
            *rows(listed, list="all keys", page="`limit=1000`")]


def arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--leases", type=int, default=1_000_000)
    parser.add_argument("--bao-leases", type=int, default=100_000, help="0: without OpenBao")
    parser.add_argument("--keys", type=int, help="for the lists; as many as leases")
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
        measure(Coffer, options.leases, options.failovers, options, places[0], ours)
        publish("scale", report(ours, theirs))
        if options.bao_leases:
            try:
                measure(Bao, options.bao_leases, options.bao_failovers, options, places[1], theirs)
            finally:
                publish("scale", report(ours, theirs))


if __name__ == "__main__":
    main()
