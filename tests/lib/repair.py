# SPDX-License-Identifier: Apache-2.0
"""Nodes with the secret that damage.py finds, and what becomes of them when it is damaged."""
from .cluster import Cluster
from .damage import SECRET
from .node import Node
from .process import wait_for

HURRY = {"COFFER_FAILPOINTS": "scrub.hurry=error"}
REPAIRED = "the state is repaired"


def write_secret(node: Node) -> None:
    node.root.write("sys/mounts/kv", type="kv").ok(204)
    node.root.write("kv/secret", **SECRET).ok(204)


def with_secret(nodes, size: int = 3, **options) -> Cluster:
    """The secret is older than the members, and so has gone to every node's file with them."""
    cluster = nodes.cluster(1, **options).ready()
    write_secret(cluster.nodes[0])
    for number in range(2, size + 1):
        cluster.join(cluster.add_node(f"node{number}"))
    cluster.wait_voters(size)
    return cluster


def alone_with_secret(nodes, **options) -> Node:
    node = nodes.node(**options)
    node.start()
    write_secret(node.ready())
    node.restart()
    node.unseal()
    node.wait_active()
    return node


def says(node: Node, text: str) -> None:
    wait_for(f"{node.name} logs '{text}'", lambda: text in node.process.text(), timeout=20)


def exits(node: Node) -> str:
    wait_for(f"{node.name} stops", lambda: not node.process.is_running(), timeout=20)
    assert node.process.wait() == 1
    return node.process.text()


def serves_secret(cluster: Cluster, node: Node) -> bool:
    cluster.hand_over(node)
    return node.root.read("kv/secret").ok(200).data == SECRET
