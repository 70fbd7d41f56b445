# SPDX-License-Identifier: Apache-2.0
"""The CPU time that three nodes need for each common request, without and with an audit device. Run it with `run.sh cpu`.

Both clusters run all the time and take turns, row by row, so that a change of the machine's speed affects both alike."""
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

from bench import Bed, say
from burst import CONNECTIONS, Failed, Load, cpu_us, send
from figure import draw
from rows import ROWS, Site
from sections import save

from lib.node import Bao, Coffer

WARM_UP_S = 0.2

Figures = dict[str, list[list[float]]]  # by row: without and with an audit device, the µs of each cluster


def start(stack: contextlib.ExitStack, cls: type, binary: str | None, options: argparse.Namespace) -> Site:
    folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="coffer-bench-")))
    services = stack.enter_context(contextlib.ExitStack())
    bed = Bed(cls, 3, folder, False, binary=binary and os.path.abspath(binary))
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
        perf.stdout.readline()  # it is recording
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
    """Each cluster's mean over the rounds. The order alternates, so that neither always runs first."""
    sites = list(loads)
    stem = re.sub(r"\W+", "-", name) + ("-audit" if is_audited else "")
    samples: dict[Site, list[float]] = {site: [] for site in sites}
    for number in range(options.rounds):
        for site in reversed(sites) if number % 2 else sites:
            perf_file = options.perf / f"{stem}.data" if options.perf and site is sites[0] else None
            samples[site].append(measure(site, loads[site], is_audited, options.seconds, perf_file))
    return [statistics.mean(times) for times in samples.values()]


def measure_row(sites: list[Site], name: str, options: argparse.Namespace) -> list[list[float]]:
    loads = {site: ROWS[name](site) for site in sites}
    for site, load in loads.items():
        send(site.bed, load, WARM_UP_S)
    return [measure_in_turns(loads, name, is_audited, options) for is_audited in (False, True)]


def label(name: str, options: argparse.Namespace) -> str:
    return f"{name}, {options.revoked:,} entries" if name == "pki CRL download" else name


def table_head(other: str | None) -> list[str]:
    columns = ["Coffer", *([other, "ratio"] if other else [])]
    columns += [f"audited: {column}" for column in columns]
    return [f"| request | {' | '.join(columns)} |", "|---|" + "--:|" * len(columns)]


def table_row(name: str, figures: list[list[float]]) -> str:
    def cells(ours: float, theirs: float | None = None) -> str:
        return f"{ours:,.0f}" + (f" | {theirs:,.0f} | **{theirs / ours:.1f}**" if theirs else "")
    return f"| {name} | {' | '.join(cells(*times) for times in figures)} |"


def measure_all(sites: list[Site], options: argparse.Namespace) -> Figures:
    """Prints each row as soon as it is measured. One that fails is left out."""
    figures = {}
    for name in options.rows:
        try:
            row = figures[label(name, options)] = measure_row(sites, name, options)
            say(table_row(label(name, options), row))
        except Failed as failure:
            say(f"| {name} | failed: {failure} |")
    return figures


def save_sections(figures: Figures, options: argparse.Namespace) -> None:
    seconds = options.seconds * options.rounds
    save("cpu", "\n".join([f"Three nodes; {CONNECTIONS} connections; {seconds:g} s a figure. CPU time per request, in µs:", "",
                           *table_head("OpenBao"), *(table_row(*row) for row in figures.items())]))
    save("picture", draw("OpenBao's CPU time divided by Coffer's; in brackets, Coffer's first", figures))


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, epilog="The rows: " + "; ".join(ROWS))
    parser.add_argument("--rows", nargs="+", default=[""], metavar="TEXT", help="only the rows whose name contains one of these")
    parser.add_argument("--seconds", type=float, default=2, help="for each figure and round")
    parser.add_argument("--rounds", type=int, default=1, help="a figure is their mean; a difference of 10 %% needs about 20")
    parser.add_argument("--binary", help="the Coffer program; without it, run.sh builds a release")
    parser.add_argument("--against", default="openbao", metavar="openbao|none|PROGRAM", help="PROGRAM: another build of Coffer")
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
        sites = [start(stack, Coffer, options.binary, options)]
        if options.against == "openbao":
            sites.append(start(stack, Bao, None, options))
        elif options.against != "none":
            sites.append(start(stack, Coffer, options.against, options))
        say("\n".join(table_head({"openbao": "OpenBao", "none": None}.get(options.against, "other"))))
        figures = measure_all(sites, options)
    if len(figures) < len(options.rows):
        sys.exit("some responses were not successes")
    if options.against == "openbao":
        save_sections(figures, options)


if __name__ == "__main__":
    main()
