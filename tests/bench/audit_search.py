# SPDX-License-Identifier: Apache-2.0
"""Speed and memory of `coffer audit search`, compared with jq. Run it with `run.sh audit-search`."""
import argparse
import json
import pathlib
import shutil
import subprocess
import tempfile
import time
import uuid

from sections import publish

from lib import released, settings
from lib.certs import Authority
from lib.node import Coffer

ENTITIES = [str(uuid.UUID(int=n)) for n in range(101)]
SECRETS = 1000


def real_reads(folder: pathlib.Path) -> list[dict]:
    node = Coffer(folder / "node", Authority(folder))
    try:
        node.ready().root.write("sys/mounts/secret", type="kv-v2").ok()
        node.enable_audit()
        for n in range(SECRETS):
            node.root.write(f"secret/data/app/{n}", data={"user": f"u{n}", "password": f"p{n}"}).ok()
            node.root.read(f"secret/data/app/{n}").ok()
        return [entry for entry in node.audit_entries() if entry["request"]["operation"] == "read"]
    finally:
        node.stop()


def write_log(path: pathlib.Path, entries: list[dict], megabytes: int) -> None:
    with path.open("wb") as log:
        n = 0
        while log.tell() < megabytes * 1e6:
            entry = entries[n % len(entries)]
            entry["auth"]["entity_id"] = ENTITIES[n // 2 % len(ENTITIES)]
            n = entry["sequence"]["number"] = n + 1
            log.write(json.dumps(entry, separators=(",", ":")).encode() + b"\n")
    subprocess.run(["gzip", "-kf", path], check=True)


def measure(command: list[str], folder: pathlib.Path, megabytes: int) -> str:
    """Reads the peak memory from /proc, because wait4() also counts this program's memory before the exec."""
    began, peak_kb = time.monotonic(), 0
    with subprocess.Popen(command, cwd=folder, env={"HOME": str(folder)}, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        while process.poll() is None:
            _, found, rest = pathlib.Path(f"/proc/{process.pid}/status").read_text().partition("VmHWM:")
            peak_kb = int(rest.split()[0]) if found else peak_kb
            time.sleep(0.005)
    assert process.returncode == 0, command
    return f"{megabytes / (time.monotonic() - began):,.0f} MB/s in {peak_kb / 1000:.0f} MB"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--megabytes", type=int, nargs="+", default=[100, 1000])
    parser.add_argument("--releases", nargs="+", default=[], metavar="COMMIT", help="earlier releases to build and measure too")
    options = parser.parse_args()
    sizes = options.megabytes
    search = [str(settings.coffer_bin()), "audit", "search", f"-entity={ENTITIES[0]}"]
    commands = {"`-entity`": [*search, "log"], "`-entity`, gzip": [*search, "log.gz"], "`-entity -to-rotate`": [*search, "-to-rotate", "log"]}
    commands["`-since`, after the last entry"] = [*search[:-1], "-since=1ms", "log"]
    commands |= {f"`-entity`, {released.VERSIONS[commit]}": [str(released.cached(commit, released.OPTIMIZED)), *search[1:], "log"] for commit in options.releases}
    if jq := shutil.which("jq"):
        commands["`jq`, selecting the entity"] = [jq, "-c", f'select(.auth.entity_id == "{ENTITIES[0]}")', "log"]
    rows = [f"| {name} |" for name in commands]
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        entries = real_reads(folder)
        for size in sizes:
            write_log(folder / "log", entries, size)
            rows = [f"{row} {measure(command, folder, size)} |" for row, command in zip(rows, commands.values(), strict=True)]
    publish("audit-search", [f"Reads of {SECRETS:,} kv secrets by {len(ENTITIES)} entities; speed and peak memory.", "",
                             "| |" + "".join(f" a log of {size:,} MB |" for size in sizes), "|---|" + "--:|" * len(sizes), *rows])


if __name__ == "__main__":
    main()
