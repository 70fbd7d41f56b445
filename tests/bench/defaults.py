# SPDX-License-Identifier: Apache-2.0
"""The CPU time of requests with default settings that `cpu` lacks, and of commands, beside OpenBao. Run it with `run.sh defaults`."""
import argparse
import contextlib
import dataclasses
import pathlib
import statistics
import tempfile
from collections.abc import Iterator

import who_can
from bench import Bed, ended_cpu_seconds, rounded, say
from burst import cpu_seconds, send, wait_until_idle
from cpu import WARM_UP_S, measure_in_turns
from defaults_rows import ROWS
from rows import Site
from sections import publish

from lib.node import Bao, Coffer
from lib.process import wait_for

CONNECTIONS = 4  # few, so that their handshakes do not count in a short burst
REPEATS = 3
PLUGINS = ("ldap login", "aws login")  # OpenBao has these only as separate programs
COMMANDS = ["status", "token lookup", "kv get kv/key-1", "kv put kv/key-1 a=b", "kv list kv", "secrets list"]
REVIEWS = ["policy who-can read secret/data/team0/app0/db", "policy who-can secret/team0/", "policy who-can -format=csv secret/",
           "policy holders staff", "config export DIR", "config diff DIR", "expiring"]  # OpenBao has none of these


@contextlib.contextmanager
def new_site(cls: type) -> Iterator[Site]:
    with tempfile.TemporaryDirectory(prefix="coffer-bench-") as folder, contextlib.ExitStack() as stack:
        bed = Bed(cls, 1, pathlib.Path(folder), False)
        try:
            yield Site(bed, stack, 0)
        finally:
            bed.stop()


def compared(name: str, ours: float, theirs: float | None = None) -> str:
    line = f"| {name} | {rounded(ours)} | " + (f"{rounded(theirs)} | **{theirs / ours:.1f}** |" if theirs else "n/a | |")
    say(line)
    return line


def is_asleep(bed: Bed) -> bool:
    """CPU time would not tell: on a busy machine, a thread of idle priority has work but gets no time."""
    threads = pathlib.Path(f"/proc/{bed.cluster.nodes[0].process.pid}/task").glob("*/stat")
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # a thread has ended
        return all(thread.read_text().rpartition(") ")[2][0] != "R" for thread in threads)
    return False


def request_row(sites: list[Site], name: str, options: argparse.Namespace) -> str:
    able = sites[:1] if name.startswith(PLUGINS) else sites
    loads = {site: dataclasses.replace(ROWS[name](site), connections=CONNECTIONS) for site in able}
    for site, load in loads.items():
        send(site.bed, load, WARM_UP_S)
    wait_for("Coffer has made its spare RSA keys", lambda: is_asleep(sites[0].bed), timeout=600)
    return compared(name, *measure_in_turns(loads, name, False, options))


def run_command(bed: Bed, command: str) -> tuple[float, float]:
    """Returns the CPU milliseconds of the command and of the server."""
    words = [bed.folder / "export" if word == "DIR" else word for word in command.split()]
    wait_until_idle(bed)
    own, server = ended_cpu_seconds(), cpu_seconds(bed)
    bed.cluster.wait_leader().cli(*words, token=bed.cluster.root.token).check_returncode()
    return (ended_cpu_seconds() - own) * 1000, (cpu_seconds(bed) - server) * 1000


def command_row(sites: list[Site], command: str) -> str:
    return compared(f"`{command}`", *(statistics.median(run_command(site.bed, command)[0] for _ in range(REPEATS)) for site in sites))


def review_column(people: int) -> list[str]:
    with new_site(Coffer) as site:
        who_can.populate_folders(site.root, people // 10, people)
        return [" + ".join(map(rounded, run_command(site.bed, command))) for command in REVIEWS]


def review_table(sizes: list[int]) -> list[str]:
    return ["With a policy and a group for every ten people. CPU time of the command + that of the server, in ms:", "",
            f"| command | {' | '.join(f'{people:,} people' for people in sizes)} |", "|---|" + "--:|" * len(sizes),
            *(f"| `{command}` | {' | '.join(cells)} |" for command, *cells in zip(REVIEWS, *map(review_column, sizes), strict=True))]


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, epilog="The rows: " + "; ".join(ROWS))
    parser.add_argument("--rows", nargs="+", metavar="TEXT", help="only the requests whose name contains one of these, and no commands")
    parser.add_argument("--seconds", type=float, default=0.7, help="for each figure and round")
    parser.add_argument("--rounds", type=int, default=1, help="a figure is their mean")
    parser.add_argument("--people", type=int, nargs="+", default=[1_000, 10_000], help="for the questions about access")
    parser.add_argument("--perf", type=pathlib.Path, metavar="FOLDER", help="records a profile of Coffer for each request")
    return parser.parse_args()


def main() -> None:
    options = arguments()
    with new_site(Coffer) as ours, new_site(Bao) as theirs:
        requests = [request_row([ours, theirs], name, options) for name in ROWS if any(text in name for text in options.rows or [""])]
        if options.rows:
            return
        commands = [command_row([ours, theirs], command) for command in COMMANDS]
    head = ["| Coffer | OpenBao | times |", "|---|--:|--:|--:|"]
    publish("defaults", [f"One node; {CONNECTIONS} connections; {options.seconds * options.rounds:g} s a figure. The server's CPU time per request, in µs:", "",
                         f"| request {head[0]}", head[1], *requests, "",
                         "CPU time of the command's own process, in ms:", "", f"| command {head[0]}", head[1], *commands, "", *review_table(options.people)])


if __name__ == "__main__":
    main()
