# SPDX-License-Identifier: Apache-2.0
"""Nodes that unseal themselves, whatever their seal."""
from typing import Any

from .cluster import Cluster
from .node import Keys, Node
from .process import wait_for


def initialise(node, shares=1, threshold=1):
    """The node is unsealed when this returns."""
    answer = node.api("PUT", "sys/init", recovery_shares=shares, recovery_threshold=threshold).ok(200)
    node.keys = Keys(answer.json["recovery_keys_base64"], threshold, answer.json["root_token"])
    return node.keys


def wait_open(node):
    wait_for(f"{node.name} unseals itself", lambda: node.status()["sealed"] is False)
    node.wait_active()


def restart_with(node, stanza):
    node.stop()
    node.config_extra = stanza
    node.start()


def says(node, text):
    wait_for(f"it says: {text}", lambda: text in node.process.text_since_start())


class AutoUnsealed(Cluster):
    def ready(self, shares: int = 1, threshold: int = 1) -> "AutoUnsealed":
        self.keys = initialise(self.nodes[0], shares, threshold)
        for node in self.nodes[1:]:
            self.join(node)
        self.wait_voters(len(self.nodes))
        return self

    def join(self, node: Node, through: Node | None = None, **extra: Any) -> None:
        node.keys = self.keys
        node.api("POST", "sys/storage/raft/join", leader_api_addr=(through or self.wait_leader()).address,
                 leader_ca_cert=self.authority.ca_file.read_text(), **extra).ok(200)
        wait_for(f"{node.name} has joined", lambda: node.health() in (200, 429, 472), timeout=60)
