# SPDX-License-Identifier: Apache-2.0
"""Counts how often a server passes a failpoint, so that a test can bound work without timing it.

    node = nodes.node(env=countable("cert.load_crl"))
    assert passes(node, "cert.load_crl", log_in) == 1
"""
from collections.abc import Callable

from .node import Node

START = 1_000_000


def countable(*places: str) -> dict[str, str]:
    """The environment of a node that counts these places. Each file is in the node's working directory."""
    return {"COFFER_FAILPOINTS": ",".join(f"{place}=countdown:{place}" for place in places)}


def passes(node: Node, place: str, work: Callable[[], object]) -> int:
    """Only one thread at a time may pass the place."""
    assert f"{place}=countdown:" in node.env["COFFER_FAILPOINTS"]
    file = node.folder / place
    file.write_bytes(bytes(START))
    work()
    left = file.stat().st_size
    file.unlink()
    return START - left
