# SPDX-License-Identifier: Apache-2.0
"""Measures Coffer beside OpenBao: same machine, same TLS, same audit setting, one after the other.
Run it with run.sh."""
import argparse
import contextlib
import json
import os
import pathlib
import platform
import re
import resource
import statistics
import subprocess
import sys
import tempfile
import threading
import time

from lib import settings
from lib.certs import Authority
from lib.client import NoAnswer
from lib.cluster import Cluster
from lib.distance import far_apart
from lib.node import Bao, Coffer
from lib.process import wait_for
from sections import publish

BENCH = pathlib.Path(__file__).parent
VALUE = "x" * 200
KEYS = 1000
HEADLINE_CONNECTIONS = 32
HANDSHAKERS = 8  # enough to keep the cores busy: waking up costs CPU time, too

# name: method, path, body, needs a token? What writes comes last: the servers go on with that for a while after the response.
WORKS = {
    "kv v2 read": ("GET", "/v1/kv/data/key-%d", "", True),
    "token lookup": ("GET", "/v1/auth/token/lookup-self", "", True),
    "health, new connections": ("GET", "/v1/sys/health", "", False),
    "kv v2 write": ("POST", "/v1/kv/data/key-%d", json.dumps({"data": {"value": VALUE}}), True),
    "approle login": ("POST", "/v1/auth/approle/login", None, False),
    "approle login, new connections": ("POST", "/v1/auth/approle/login", None, False),
}
ANEW = {work for work in WORKS if work.endswith("new connections")}  # each request over a connection of its own
NEW_SESSIONS = settings.TOP / "build" / "new_sessions.so"
POLICY = 'path "kv/*" { capabilities = ["create", "read", "update"] }'


def say(text=""):
    print(text, flush=True)


def ended_cpu_seconds():
    """Of the processes that this one has started and that have ended."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


# ---- One server, or three ----

class Bed:
    """A group of servers with the data that the requests need."""

    def __init__(self, cls, size, folder, with_audit, settle_s=0, round_trip_ms=0, **node_options):
        self.folder = folder
        self.authority = Authority(folder)
        self.delays = contextlib.ExitStack()
        cluster = Cluster(folder, self.authority, 0 if round_trip_ms else size, cls=cls, **node_options)
        self.cluster = self.delays.enter_context(far_apart(cluster, round_trip_ms, size)) if round_trip_ms else cluster.ready()
        time.sleep(settle_s)
        self.new_mb = self.memory_mb()
        self._fill(with_audit)

    def _fill(self, with_audit):
        root = self.cluster.root
        if with_audit:
            self.audit(True)
        root.write("sys/mounts/kv", type="kv", options={"version": "2"}).ok(204)
        wait_for("the mount is ready", lambda: root.read("kv/config").status == 200)
        for key in range(KEYS):
            root.write(f"kv/data/key-{key}", data={"value": VALUE}).ok(200)
        root.write("sys/policies/acl/bench", policy=POLICY).ok(204)
        self.token = root.write("auth/token/create", policies=["bench"], ttl="24h").ok(200).auth["client_token"]
        root.write("sys/auth/approle", type="approle").ok(204)
        root.write("auth/approle/role/app", token_policies="bench", token_ttl="10m").ok(204)
        self.login = json.dumps({"role_id": root.read("auth/approle/role/app/role-id").data["role_id"],
                                 "secret_id": root.write("auth/approle/role/app/secret-id").data["secret_id"]})

    def audit(self, is_on):
        """To a file, or to none."""
        if is_on:
            self.cluster.wait_leader().enable_audit()
        else:
            self.cluster.root.delete("sys/audit/file").ok(204)

    def cpu_seconds(self):
        return sum(node.process.cpu_seconds() for node in self.cluster.running())

    def memory_mb(self, kind="VmRSS"):
        return max(node.process.memory_kb(kind) for node in self.cluster.running()) / 1024

    def run(self, work, connections, seconds, keys=KEYS, **env):
        """env: more of what work.lua goes by."""
        method, path, body, with_token = WORKS[work][:4]
        leader = self.cluster.wait_leader()
        env = {**os.environ, **env, "BENCH_METHOD": method, "BENCH_PATH": path, "BENCH_KEYS": str(keys),
               "BENCH_BODY": self.login if body is None else body, "BENCH_TOKEN": self.token if with_token else "",
               **({"BENCH_CLOSE": "1", "LD_PRELOAD": str(NEW_SESSIONS)} if work in ANEW else {}),
               "OPENSSL_CONF": os.devnull}  # a system may prefer slow curves
        cpu, client_cpu = self.cpu_seconds(), ended_cpu_seconds()
        done = subprocess.run(["wrk", f"-t{min(2, connections)}", f"-c{connections}", f"-d{seconds}s", "--timeout", "20s",
                               "-s", str(BENCH / "work.lua"), leader.address], env=env, capture_output=True, text=True,
                              check=True)
        cpu, client_cpu = self.cpu_seconds() - cpu, ended_cpu_seconds() - client_cpu
        result = json.loads(done.stdout.strip().splitlines()[-1])
        served = result["requests"] - result["errors"]
        return {"rate": served / (result["us"] / 1e6), "p50": result["p50_us"] / 1000, "p99": result["p99_us"] / 1000,
                "cpu": cpu * 1e6 / max(1, served), "client_cpu": client_cpu * 1e6 / max(1, served),
                "errors": result["errors"]}

    def handshake_cpu(self, seconds):
        """Microseconds of CPU time for a connection that ends after a full TLS handshake."""
        leader = self.cluster.wait_leader()
        command = ["openssl", "s_time", "-new", "-time", str(seconds), "-connect", f"{leader.host}:{leader.port}"]
        cpu = self.cpu_seconds()
        clients = [subprocess.Popen(command, env={**os.environ, "OPENSSL_CONF": os.devnull}, stdout=subprocess.PIPE, text=True)
                   for _ in range(HANDSHAKERS)]
        connections = sum(int(re.search(r"(\d+) connections in", client.communicate()[0])[1]) for client in clients)
        return (self.cpu_seconds() - cpu) * 1e6 / connections

    def time_to_serving(self):
        """From exec to the first answer of sys/health, and from the last share to serving, of a node with data."""
        node = self.cluster.wait_leader()
        node.stop()
        began = time.monotonic()
        node.launch()
        wait_for("it answers", node.answers, every=0.002)
        answered = time.monotonic() - began
        node.unseal(self.cluster.keys)
        wait_for("it serves", lambda: node.root.read("kv/data/key-1").status == 200, every=0.002)
        return answered, time.monotonic() - began

    def failover(self):
        """Seconds from kill -9 of the leader to the first write that goes through."""
        self.cluster.wait_level()
        old = self.cluster.wait_leader()
        clients = [node.client(self.cluster.root_token, timeout=2) for node in self.cluster.nodes if node is not old]
        for client in clients:
            client.read("sys/health")
        done = threading.Event()

        def write(client):
            while not done.is_set():
                try:
                    if client.write("kv/data/failover", data={"x": "1"}).status == 200:
                        done.set()
                except NoAnswer:
                    pass
                time.sleep(0.005)
        threads = [threading.Thread(target=write, args=(client,)) for client in clients]
        began = time.monotonic()
        old.kill()
        for thread in threads:
            thread.start()
        done.wait(120)
        took = time.monotonic() - began
        done.set()
        for thread in threads:
            thread.join()
        self.cluster.revive(old)
        self.cluster.wait_voters(len(self.cluster.nodes))
        return took

    def restart(self):
        """Seconds from the start of all nodes, with kill -9 before, to the first read. Each is unsealed when it answers."""
        def unseal(node):
            wait_for(f"{node.name} answers", node.answers, timeout=60, every=0.005)
            node.unseal(self.cluster.keys)
        self.cluster.kill_all()
        began = time.monotonic()
        for node in self.cluster.nodes:
            node.launch()
        threads = [threading.Thread(target=unseal, args=(node,)) for node in self.cluster.nodes]
        for thread in threads:
            thread.start()
        leader = self.cluster.wait_leader(timeout=120)
        wait_for("it serves", lambda: leader.client(self.cluster.root_token).read("kv/data/key-1").status == 200, every=0.005)
        took = time.monotonic() - began
        for thread in threads:
            thread.join()
        return took

    def stop(self):
        with self.delays:
            self.cluster.stop()


# ---- What is measured ----

def measure_work(bed, options, connections):
    """{(work, connections): what run() says}"""
    figures = {}
    for work in options.work:
        for number in connections:
            result = figures[work, number] = bed.run(work, number, options.seconds)
            say(f"  {work:14} {number:4} connections: {result['rate']:9.0f}/s  p50 {result['p50']:8.2f} ms"
                f"  p99 {result['p99']:8.2f} ms  {result['cpu']:6.0f} µs CPU  {result['errors']} errors")
    return figures


def measure_audited(bed, options):
    say("  with an audit file:")
    bed.audit(True)
    figures = measure_work(bed, options, [max(options.connections)])
    bed.audit(False)
    return figures


def measure(cls, size, options, folder):
    say(f"\n{cls.__name__}, {nodes(size)}")
    bed = Bed(cls, size, folder, False, settle_s=3)
    try:
        time.sleep(3)
        figures = {"new": bed.new_mb, "memory": bed.memory_mb()}
        say(f"  idle: {bed.new_mb:.0f} MB a node, with {KEYS} secrets {figures['memory']:.0f} MB")
        if size == 1:
            figures["start"] = bed.time_to_serving()
            say("  start: answers after %.2f s, serves after %.2f s" % figures["start"])
            figures["handshake"] = bed.handshake_cpu(options.seconds)
            say(f"  a TLS handshake: {figures['handshake']:.0f} µs CPU")
        figures["work"] = measure_work(bed, options, options.connections)
        figures["audited"] = measure_audited(bed, options) if options.audit else {}
        if size > 1:
            # OpenBao counts a voter as settled after ten seconds, and is stuck if its leader dies before.
            time.sleep(15 if cls is Bao else 0)
            figures["failover"] = []
            for _ in range(options.failovers):
                figures["failover"].append(bed.failover())
                say(f"  failover: {figures['failover'][-1]:.2f} s")
                time.sleep(12 if cls is Bao else 0.5)
        return figures
    finally:
        bed.stop()


def percentile(values, part):
    values = sorted(values)
    return values[min(len(values) - 1, int(len(values) * part))]


# ---- What is reported ----

def table(ours, theirs):
    lines = ["| work | connections | Coffer /s | OpenBao /s | times | Coffer p50 / p99 | OpenBao p50 / p99 |",
             "|---|--:|--:|--:|--:|--:|--:|"]
    for (work, connections), a in ours.items():
        b = theirs[work, connections]
        errors = f" ({a['errors']} errors)" if a["errors"] else ""
        lines.append(f"| {work}{errors} | {connections} | {a['rate']:,.0f} | {b['rate']:,.0f} | **{a['rate'] / max(1, b['rate']):.1f}** | "
                     f"{a['p50']:.2f} / {a['p99']:.2f} | {b['p50']:.2f} / {b['p99']:.2f} |")
    return lines + [""]


def nodes(size):
    return f"{size} node{'s' if size > 1 else ''}"


def report(ours, theirs, options):
    lines = [f"{options.seconds} s a figure. "
             f"The client itself needs {client_us(ours, options)} µs of CPU time for a request.", ""]
    for size in options.sizes:
        lines += [f"### {nodes(size)}", "", *table(ours[size]["work"], theirs[size]["work"])]
        if options.audit:
            lines += ["With an audit file on both:", "", *table(ours[size]["audited"], theirs[size]["audited"])]
    def row(what, show):
        lines.append(f"| {what} | {show(ours)} | {show(theirs)} |")
    lines += ["### Memory, start and failover", "", "| what | Coffer | OpenBao |", "|---|--:|--:|"]
    for size in options.sizes:
        for key, what in (("new", "empty"), ("memory", f"{KEYS:,} secrets")):
            row(f"resident memory of an idle node, {nodes(size)}, {what}", lambda f, size=size, key=key: f"{f[size][key]:.0f} MB")
    if 1 in options.sizes:
        row("from the start to the first response", lambda f: f"{f[1]['start'][0]:.2f} s")
        row("from the start to serving, unsealed", lambda f: f"{f[1]['start'][1]:.2f} s")
        row("CPU time for a new TLS connection without a request", lambda f: f"{f[1]['handshake']:.0f} µs")
    if 3 in options.sizes and options.failovers:
        for what, pick in (("median", statistics.median), ("worst", max)):
            row(f"`kill -9` of the leader to the first write, {what} of {options.failovers}",
                lambda f, pick=pick: f"{pick(f[3]['failover']):.2f} s")
    return lines


def client_us(figures, options):
    """CPU time that the client needs for a request, with the most connections: the least and the most of any work."""
    times = [figures[size]["work"][work, max(options.connections)]["client_cpu"] for size in options.sizes for work in options.work]
    return f"{min(times):.0f} to {max(times):.0f}"


def cpu_name():
    for line in pathlib.Path("/proc/cpuinfo").read_text().splitlines():
        if line.startswith("model name"):
            return line.split(":", 1)[1].strip()
    return platform.machine()


def version(program: str) -> str:
    return re.search(r"v([\d.]+)", subprocess.check_output([program, "version"], text=True))[1]


def rounded(value: float) -> str:
    """To two significant digits."""
    return f"{float(f'{value:.2g}'):,g}"


def headline_column(figures: dict) -> list[str]:
    rates = [rounded(figures[1]["work"][work, HEADLINE_CONNECTIONS]["rate"]) for work in ("kv v2 read", "kv v2 write")]
    return [*rates, f"{rounded(figures[1]['new'])} MB", f"{rounded(statistics.median(figures[3]['failover']))} s"]


def headline(ours, theirs):
    """For the README."""
    rows = (f"reads per second (one node, {HEADLINE_CONNECTIONS} connections)", "writes per second", "memory of an idle node",
            "pause in writes when the leader is killed")
    return [f"| on {os.cpu_count()} cores ([all figures](docs/developing/performance.md)) | Coffer | OpenBao |", "|---|--:|--:|",
            *(f"| {' | '.join(cells)} |" for cells in zip(rows, headline_column(ours), headline_column(theirs)))]


def arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=int, default=3, help="for each figure")
    parser.add_argument("--connections", type=int, nargs="+", default=[1, HEADLINE_CONNECTIONS, 128])
    parser.add_argument("--sizes", type=int, nargs="+", default=[1, 3], help="nodes")
    parser.add_argument("--work", nargs="+", default=list(WORKS), choices=list(WORKS))
    parser.add_argument("--failovers", type=int, default=5)
    parser.add_argument("--audit", action="store_true", help="measure with an audit file, too")
    return parser.parse_args()


def main():
    options = arguments()
    ours, theirs = {}, {}
    with tempfile.TemporaryDirectory(prefix="coffer-bench-") as folder:
        for size in options.sizes:
            for cls, figures in ((Coffer, ours), (Bao, theirs)):
                place = pathlib.Path(folder) / f"{cls.kind}{size}"
                place.mkdir()
                figures[size] = measure(cls, size, options, place)
    publish("throughput", report(ours, theirs, options))
    if not sys.argv[1:]:  # options may leave out what it needs
        publish("headline", headline(ours, theirs))


if __name__ == "__main__":
    main()
