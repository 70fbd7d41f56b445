# SPDX-License-Identifier: Apache-2.0
"""Pages of a folder that is large enough for an index. tests/unit/storage/test_paging.c checks what they cost."""
import pytest

from lib.bulk import write_all
from lib.client import Client
from lib.node import Node
from lib.process import wait_for

pytestmark = pytest.mark.coffer_only

NAMES = [f"paged-name-{number:05}" for number in range(2500)]


@pytest.fixture
def large(node: Node) -> Node:
    node.ready().root.write("sys/mounts/kv", type="kv").ok(204)
    write_all(node, [f"kv/{name}" for name in NAMES])
    return node


def page(client: Client, after: str = "") -> list[str]:
    answer = client.list("kv", after=after, limit=250).ok(200, 404)
    return answer.data["keys"] if answer.status == 200 else []


def test_pages_follow_writes_and_a_restore(large: Node) -> None:
    root, expected, seen = large.root, set(NAMES), [""]
    snapshot = root.read("sys/storage/raft/snapshot").ok(200).raw
    while names := page(root, seen[-1]):
        seen += names
        if following := min((name for name in expected if name > seen[-1]), default=None):
            root.delete(f"kv/{following}").ok(204)
            root.write(f"kv/{following}-new/below", x=1).ok(204)
            expected ^= {following, f"{following}-new/"}
    assert seen[1:] == sorted(expected)
    root.request("POST", "sys/storage/raft/snapshot", raw=snapshot).ok()
    wait_for("the node serves again", lambda: root.read(f"kv/{NAMES[250]}").status == 200)
    assert page(root, NAMES[200]) == NAMES[201:451]


@pytest.mark.needs_root
def test_the_names_of_later_pages_are_in_memory_until_the_node_is_sealed(large: Node) -> None:
    later = {name.encode() for name in NAMES[1000::500]}
    large.restart()
    large.unseal()
    large.wait_active()
    assert page(large.root) == NAMES[:250] and page(large.root, NAMES[249]) == NAMES[250:500]
    assert large.process.find_in_memory(later) == later
    large.root.write("sys/seal").ok(204)
    wait_for("the names are wiped", lambda: not large.process.find_in_memory(later))
