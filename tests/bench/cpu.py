# SPDX-License-Identifier: Apache-2.0
"""The CPU time that three nodes need for each common request, without and with an audit device. Run it with `run.sh cpu`.

Coffer's peers are OpenBao and, if it is installed or VAULT_BIN names it, Vault. All clusters run all the time and take turns, row by
row, so that a change of the machine's speed affects all alike."""
import argparse
import contextlib
import os
import pathlib
import re
import signal
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Iterator

from bench import Bed, say, version
from burst import CONNECTIONS, Failed, Load, cpu_us, send
from figure import draw
from rows import ROWS, Site
from sections import save

from lib import conda, released
from lib.node import Bao, Coffer
from lib.vault import Vault

WARM_UP_S = 0.2
UNSUPPORTED = {("Vault", "OIDC provider token")}  # Vault has no client credentials grant
VAULT_LISTENER = "max_json_string_value_length = 33554432"  # Vault's default refuses the long CRL

Row = list[dict[str, float]]  # without and with an audit device: the µs of each server


def servers(options: argparse.Namespace) -> dict[str, tuple[type, str | None]]:
    """Returns the class and program of each server, Coffer first."""
    found = {"Coffer": (Coffer, options.binary)}
    if options.against in ("peers", "openbao"):
        found["OpenBao"] = Bao, Bao.default_binary()
    elif options.against != "none":
        found["other"] = Coffer, options.against
    if options.against == "peers" and (os.environ.get("VAULT_BIN") or conda.is_installed("vault")):
        found["Vault"] = Vault, Vault.default_binary()
    return found | {released.VERSIONS[commit]: (Coffer, str(released.cached(commit, released.OPTIMIZED))) for commit in options.releases}


def start(stack: contextlib.ExitStack, cls: type, binary: str | None, options: argparse.Namespace) -> Site:
    folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="coffer-bench-")))
    services = stack.enter_context(contextlib.ExitStack())
    bed = Bed(cls, 3, folder, False, binary=binary and os.path.abspath(binary), listener_extra=VAULT_LISTENER if cls is Vault else "")
    stack.callback(bed.stop)
    return Site(bed, services, options.revoked)


@contextlib.contextmanager
def audit_device(bed: Bed) -> Iterator[None]:
    bed.audit(True)
    yield
    bed.audit(False)
    file = bed.cluster.wait_leader().audit_file
    assert file.stat().st_size > 0
    file.unlink()


@contextlib.contextmanager
def profile(bed: Bed, file: pathlib.Path) -> Iterator[None]:
    file.parent.mkdir(parents=True, exist_ok=True)
    pids = ",".join(str(node.process.pid) for node in bed.cluster.running())
    command = ["perf", "record", "-q", "-g", "--delay=-1", "--control=fd:0,1", "-p", pids, "-o", file]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as perf:
        perf.stdin.write(b"enable\n")
        perf.stdout.readline()  # wait until perf is recording
        try:
            yield
        finally:
            perf.send_signal(signal.SIGINT)
            perf.wait()


def measure(site: Site, load: Load, is_audited: bool, seconds: float, perf_file: pathlib.Path | None) -> float:
    with contextlib.ExitStack() as stack:
        if is_audited:
            stack.enter_context(audit_device(site.bed))
        if perf_file:
            stack.enter_context(profile(site.bed, perf_file))
        return cpu_us(site.bed, load, seconds)


def measure_in_turns(loads: dict[Site, Load], name: str, is_audited: bool, options: argparse.Namespace) -> list[float]:
    """Each cluster's mean over the rounds. The order alternates, so that none always runs first."""
    sites = list(loads)
    stem = re.sub(r"\W+", "-", name) + ("-audit" if is_audited else "")
    samples: dict[Site, list[float]] = {site: [] for site in sites}
    for number in range(options.rounds):
        for site in reversed(sites) if number % 2 else sites:
            perf_file = options.perf / f"{stem}.data" if options.perf and site is sites[0] else None
            samples[site].append(measure(site, loads[site], is_audited, options.seconds, perf_file))
    return [statistics.mean(times) for times in samples.values()]


def measure_row(sites: dict[str, Site], name: str, options: argparse.Namespace) -> Row:
    able = {server: site for server, site in sites.items() if (server, name) not in UNSUPPORTED}
    loads = {site: ROWS[name](site) for site in able.values()}
    for site, load in loads.items():
        send(site.bed, load, WARM_UP_S)
    return [dict(zip(able, measure_in_turns(loads, name, is_audited, options), strict=True)) for is_audited in (False, True)]


def label(name: str, options: argparse.Namespace) -> str:
    return f"{name}, {options.revoked:,} entries" if name == "pki CRL download" else name


def ratios(times: dict[str, float]) -> dict[str, float]:
    return {server: us / times["Coffer"] for server, us in times.items() if server != "Coffer"}


def table_head(names: list[str]) -> list[str]:
    columns = [*names, *(f"audited: {name}" for name in names)]
    return [f"| request | {' | '.join(columns)} |", "|---|" + "--:|" * len(columns)]


def table_row(name: str, row: Row, names: list[str]) -> str:
    def cell(times: dict[str, float], server: str) -> str:
        if server not in times:
            return "n/a"
        return f"{times[server]:,.0f}" + (f" (**{ratios(times)[server]:.1f}**)" if server != "Coffer" else "")
    return f"| {name} | {' | '.join(cell(times, server) for times in row for server in names)} |"


def measure_all(sites: dict[str, Site], options: argparse.Namespace) -> dict[str, Row]:
    """Prints each row as soon as it is measured. A row that fails is left out."""
    figures = {}
    say("\n".join(table_head(list(sites))))
    for name in options.rows:
        try:
            row = figures[label(name, options)] = measure_row(sites, name, options)
            say(table_row(label(name, options), row, list(sites)))
        except Failed as failure:
            say(f"| {name} | failed: {failure} |")
    return figures


def save_sections(figures: dict[str, Row], options: argparse.Namespace) -> None:
    peers = {name: f"{name} {version(program)}" for name, (cls, program) in servers(options).items() if cls is not Coffer}
    names = ["Coffer", *peers]
    caption = (f"Three nodes; {CONNECTIONS} connections; {options.seconds * options.rounds:g} s a figure; {' and '.join(peers.values())}.\n"
               "CPU time per request in µs, and in brackets as a multiple of Coffer's:")
    save("cpu", "\n".join([caption, "", *table_head(names), *(table_row(name, row, names) for name, row in figures.items())]))
    bars = {name: {peers[peer]: ratio for peer, ratio in ratios(row[0]).items() if peer in peers} for name, row in figures.items()}
    save("picture", draw("CPU time per request, as a multiple of Coffer's (dashed line)", list(peers.values()), bars))


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, epilog="The rows: " + "; ".join(ROWS))
    parser.add_argument("--rows", nargs="+", default=[""], metavar="TEXT", help="only the rows whose name contains one of these")
    parser.add_argument("--seconds", type=float, default=2, help="for each figure and round")
    parser.add_argument("--rounds", type=int, default=1, help="a figure is their mean; a difference of 10 %% needs about 20")
    parser.add_argument("--binary", help="the Coffer program; without it, run.sh builds a release")
    parser.add_argument("--against", default="peers", metavar="peers|openbao|none|PROGRAM", help="PROGRAM: another build of Coffer")
    parser.add_argument("--releases", nargs="+", default=[], metavar="COMMIT", help="earlier releases to build and measure too")
    parser.add_argument("--revoked", type=int, default=1000, help="entries of the CRL that is downloaded")
    parser.add_argument("--perf", type=pathlib.Path, metavar="FOLDER", help="records a profile of Coffer for each figure")
    options = parser.parse_args()
    options.rows = [name for name in ROWS if any(text in name for text in options.rows)]
    if not options.rows:
        parser.error("no row has such a name: see --help")
    return options


def main() -> None:
    options = arguments()
    with contextlib.ExitStack() as stack:
        sites = {name: start(stack, cls, program, options) for name, (cls, program) in servers(options).items()}
        figures = measure_all(sites, options)
    if len(figures) < len(options.rows):
        sys.exit("some responses were not successes")
    if "OpenBao" in sites:
        save_sections(figures, options)


if __name__ == "__main__":
    main()
