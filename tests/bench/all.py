# SPDX-License-Identifier: Apache-2.0
"""Runs every benchmark, and then replaces all figures in docs/developing/performance.md and the README. Run it with `run.sh all`.

Each benchmark starts only when the machine is idle. The docs are changed only when all have succeeded."""
import argparse
import hashlib
import os
import pathlib
import platform
import re
import shutil
import ssl
import subprocess
import sys
import time

from bench import BENCH, cpu_name, say
from sections import FOLDER_VARIABLE

from lib import settings
from lib.process import wait_for

BENCHMARKS = ("cpu", "growth", "bench", "writes", "credentials", "scale", "search", "tokens", "many_namespaces", "namespaces", "fair", "plugin",
              "fleet", "events", "sites", "budgets", "who_can", "first_page", "audit_search", "migration", "shares", "instructions")
PAGES = (settings.TOP / "docs/developing/performance.md", settings.TOP / "README.md")
PICTURE = settings.TOP / "docs/developing/performance.svg"
SECTION = re.compile(r"(<!-- ([\w-]+): begin -->\n).*?(<!-- \2: end -->)", re.DOTALL)
IDLE_SHARE = 0.95
IDLE_S = 3


def idle_seconds() -> float:
    """Of all cores since the boot; time spent waiting for the disk does not count."""
    return int(pathlib.Path("/proc/stat").read_text().split()[4]) / os.sysconf("SC_CLK_TCK")


def is_idle() -> bool:
    before = idle_seconds()
    time.sleep(IDLE_S)
    return idle_seconds() - before >= IDLE_SHARE * IDLE_S * os.cpu_count()


def run(name: str, folder: pathlib.Path) -> None:
    os.sync()
    wait_for("the machine is idle", is_idle, timeout=120)
    began = time.monotonic()
    if subprocess.run([sys.executable, BENCH / f"{name}.py"], env={**os.environ, FOLDER_VARIABLE: str(folder)}, check=False).returncode:
        sys.exit(f"{name} failed; `run.sh all --resume` continues with it")
    say(f"==== {name} took {time.monotonic() - began:.0f} s")


def machine() -> str:
    bao = re.search(r"v([\d.]+)", subprocess.check_output([settings.bao_bin(), "version"], text=True))[1]
    system = platform.freedesktop_os_release()["PRETTY_NAME"]
    return (f"The benchmark results are from one run of `sh tests/bench/run.sh all` on {time.strftime('%Y-%m-%d')}, on an otherwise idle machine:\n"
            f"{os.cpu_count()} cores of an {cpu_name()}, {system}, OpenSSL {ssl.OPENSSL_VERSION.split()[1]}. The peer is OpenBao {bao}.")


def write_docs(folder: pathlib.Path) -> None:
    (folder / "machine").write_text(machine())
    texts = [SECTION.sub(lambda found: f"{found[1]}{(folder / found[2]).read_text()}\n{found[3]}", page.read_text()) for page in PAGES]
    for page, text in zip(PAGES, texts, strict=True):
        page.write_text(text)
    shutil.copy(folder / "picture", PICTURE)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--resume", action="store_true", help="continue a run of the same program that was interrupted")
    options = parser.parse_args()
    if not shutil.which("valgrind") or not shutil.which("perf"):
        sys.exit("valgrind and perf are needed: apt-get install valgrind linux-perf")
    folder = settings.TOP / "build/bench" / hashlib.sha256(pathlib.Path(settings.coffer_bin()).read_bytes()).hexdigest()[:12]
    if not options.resume:
        shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True, exist_ok=True)
    for name in BENCHMARKS:
        if not (done := folder / f"{name}.done").exists():
            run(name, folder)
            done.touch()
    write_docs(folder)


if __name__ == "__main__":
    main()
