# SPDX-License-Identifier: Apache-2.0
"""An init on a node that is configured to join must not create a second cluster beside the first."""
import socket
from typing import Any

import pytest

from lib.node import Node
from lib.process import wait_for

pytestmark = pytest.mark.coffer_only

DOWN = "https://127.0.0.1:1"


def retry_join(trusted: Node, *addresses: str) -> str:
    return "".join(f'retry_join {{\n leader_api_addr = "{one}"\n leader_ca_cert_file = "{trusted.authority.ca_file}"\n}}\n' for one in addresses)


def test_init_is_refused_while_a_sealed_peer_is_initialized_and_the_node_joins_later(nodes: Any) -> None:
    cluster = nodes.cluster(1).ready()
    [first] = cluster.nodes
    first.root.write("sys/seal").ok(204)
    second = cluster.add_node("node2", storage_extra=retry_join(first, DOWN, first.address))
    second.api("PUT", "sys/init", secret_shares=1, secret_threshold=1).refused(400, f"Vault is already initialized at {first.address}")
    assert not second.status()["initialized"]
    first.unseal()
    wait_for("it has found the cluster", lambda: second.status()["initialized"])
    second.unseal(cluster.keys)
    assert "node2" in cluster.members()


def test_the_first_init_works_while_peers_are_new_down_or_silent(nodes: Any) -> None:
    cluster = nodes.cluster(1)
    [new] = cluster.nodes
    with socket.create_server(("127.0.0.1", 0)) as silent:
        peers = retry_join(new, new.address, DOWN, f"https://127.0.0.1:{silent.getsockname()[1]}")
        cluster.add_node("node2", storage_extra=peers).api("PUT", "sys/init", secret_shares=1, secret_threshold=1).ok(200)
