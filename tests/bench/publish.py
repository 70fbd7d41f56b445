# SPDX-License-Identifier: Apache-2.0
"""Runs one benchmark or all, and replaces their figures in docs/developing/performance.md and the README. Run it with `run.sh publish`.

Each benchmark starts only when the machine is idle. Its tables are replaced when it has succeeded, and the page's table of runs
then says when, where and with which code they were measured."""
import argparse
import os
import pathlib
import platform
import re
import shutil
import subprocess
import sys
import tempfile
import time

from bench import BENCH, cpu_name, say, version
from sections import FOLDER_VARIABLE

from lib import settings
from lib.process import wait_for

BENCHMARKS = ("cpu", "defaults", "rsa-keys", "paging", "growth", "throughput", "writes", "credentials", "scale", "join", "search", "expiring", "tokens",
              "many-namespaces", "namespaces", "fair", "plugin", "fleet", "events", "sites", "budgets", "who-can", "first-page", "audit-search",
              "migration", "shares", "instructions")
PAGE, README = settings.TOP / "docs/developing/performance.md", settings.TOP / "README.md"
PICTURE = PAGE.with_suffix(".svg")
SECTION = re.compile(r"(<!-- ([\w-]+): begin -->\n)(.*?)(\n<!-- \2: end -->)", re.DOTALL)
CODE = ("src", "raft", "storage", "api")
IDLE_SHARE = 0.95
IDLE_S = 3


def idle_seconds() -> float:
    """Returns the idle time of all cores since boot, without the time spent waiting for the disk."""
    return int(pathlib.Path("/proc/stat").read_text().split()[4]) / os.sysconf("SC_CLK_TCK")


def is_idle() -> bool:
    before = idle_seconds()
    time.sleep(IDLE_S)
    return idle_seconds() - before >= IDLE_SHARE * IDLE_S * os.cpu_count()


def run(name: str, arguments: list[str]) -> dict[str, str]:
    """Runs a benchmark, and returns the sections that it has saved."""
    script = BENCH / f"{'bench' if name == 'throughput' else name.replace('-', '_')}.py"
    began = time.monotonic()
    with tempfile.TemporaryDirectory() as folder:
        status = subprocess.run([sys.executable, script, *arguments], env={**os.environ, FOLDER_VARIABLE: folder}, check=False).returncode
        sections = {file.name: file.read_text() for file in pathlib.Path(folder).iterdir()}
    if status or name not in sections:
        sys.exit(f"{name} has failed, or has no table to publish with these options")
    say(f"==== {name} took {time.monotonic() - began:.0f} s")
    return sections


def commit() -> str:
    """Returns the last commit that changed the program."""
    def git(*arguments: str) -> str:
        return subprocess.check_output(["git", *arguments, "--", *CODE], cwd=settings.TOP, text=True).strip()
    return git("log", "-1", "--format=%h") + (", modified" if git("status", "--porcelain") else "")


def conditions(is_busy: bool) -> str:
    """The cells of a row in the table of runs, after the benchmarks' names."""
    system = platform.freedesktop_os_release()["PRETTY_NAME"]
    openssl = subprocess.check_output(["pkg-config", "--modversion", "libcrypto"], text=True).strip()  # Python may have another
    machine = f"{os.cpu_count()} cores of an {cpu_name()}, {system}, OpenSSL {openssl}"
    return " | ".join([time.strftime("%Y-%m-%d"), commit(), version(settings.bao_bin()), machine, "busy" if is_busy else "idle"])


def with_run(table: str, name: str, cells: str) -> str:
    """Returns the table of runs with this benchmark moved to the row that has these cells."""
    lines = table.splitlines()
    runs = {other: rest for names, rest in (line.strip("| ").split(" | ", 1) for line in lines[2:]) for other in names.split(", ")}
    runs[name] = cells
    rows = {rest: [other for other in BENCHMARKS if runs.get(other) == rest] for rest in sorted(set(runs.values()), reverse=True)}
    return "\n".join([*lines[:2], *(f"| {', '.join(names)} | {rest} |" for rest, names in rows.items() if names)])


def write_docs(name: str, sections: dict[str, str], cells: str) -> None:
    def replace(found: re.Match) -> str:
        begin, section, text, end = found.groups()
        return begin + (with_run(text, name, cells) if section == "runs" else sections.get(section, text)) + end
    for page in (PAGE, README):
        page.write_text(SECTION.sub(replace, page.read_text()))
    if "picture" in sections:
        PICTURE.write_text(sections["picture"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, epilog="Other options go to the benchmark.", allow_abbrev=False)
    parser.add_argument("--busy", action="store_true", help="do not wait until the machine is idle; the page then says so")
    parser.add_argument("--from", dest="first", choices=BENCHMARKS, default=BENCHMARKS[0], metavar="NAME", help="with all: continue with this one")
    parser.add_argument("name", choices=["all", *BENCHMARKS])
    options, arguments = parser.parse_known_args()
    if options.name == "all" and not (shutil.which("valgrind") and shutil.which("perf")):
        sys.exit("valgrind and perf are needed: apt-get install valgrind linux-perf")
    cells = conditions(options.busy)
    for name in BENCHMARKS[BENCHMARKS.index(options.first):] if options.name == "all" else [options.name]:
        os.sync()
        if not options.busy:
            wait_for("the machine is idle", is_idle, timeout=120)
        write_docs(name, run(name, arguments), cells)


if __name__ == "__main__":
    main()
