# SPDX-License-Identifier: Apache-2.0
"""What tokens that nobody gives back cost one node, beside OpenBao: its memory and its disk. Run it with `run.sh tokens`."""
import argparse
import pathlib
import tempfile
import time

from bench import Bed, say
from sections import publish
from lib.node import Bao, Coffer
from scale import disk_mb, make_leases

REST_S = 60  # for what is written anew, or given back, when it is quiet


def measure(cls, tokens, folder):
    say(f"\n{cls.__name__}, 1 node")
    bed = Bed(cls, 1, folder, False)
    try:
        made = make_leases(bed, tokens)
        time.sleep(REST_S)
        figures = {"tokens": made, "own": bed.memory_mb("RssAnon"), "memory": bed.memory_mb(), "disk": disk_mb(bed.cluster.running()[0])}
    finally:
        bed.stop()
    say("  {tokens:,} tokens: {own:.0f} MB of memory, {memory:.0f} with what is mapped of its files; {disk:.0f} MB of disk".format(**figures))
    return figures


def report(ours, theirs):
    def row(what, show):
        return f"| {what} | {show(ours)} | {show(theirs)} |"
    return ["One node.", "",
            "| what | Coffer | OpenBao |", "|---|--:|--:|",
            row("tokens", lambda f: f"{f['tokens']:,}"),
            row("private memory", lambda f: f"{f['own']:.0f} MB"),
            row("resident memory", lambda f: f"{f['memory']:.0f} MB"),
            row("disk", lambda f: f"{f['disk']:.0f} MB")]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--tokens", type=int, default=120_000)
    options = parser.parse_args()
    figures = []
    with tempfile.TemporaryDirectory(prefix="coffer-tokens-") as folder:
        for cls in (Coffer, Bao):
            place = pathlib.Path(folder) / cls.kind
            place.mkdir()
            figures.append(measure(cls, options.tokens, place))
    publish("tokens", report(*figures))


if __name__ == "__main__":
    main()
