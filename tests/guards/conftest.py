# SPDX-License-Identifier: Apache-2.0
"""The tests of a file share one server, whose time they may move forward. Each has a namespace of its own."""
from collections.abc import Iterator
from typing import Any

import pytest
from guards.team import FAILPOINTS, HOUR, Team

from lib.incident import ALLOW_EC2
from lib.node import Node
from lib.strict_iam import StrictIam


@pytest.fixture(scope="module")
def server(shared_nodes: Any) -> Node:
    node = shared_nodes.node(env=FAILPOINTS, faults=True)
    node.start()
    node.ready().enable_audit()
    return node


@pytest.fixture
def team(server: Node, unique: str) -> Team:
    return Team(server, server.root, unique)


@pytest.fixture
def iam(team: Team) -> Iterator[StrictIam]:
    """The team's aws/creds/user has renewable leases of an hour."""
    with StrictIam(latency=0, visible_within=0) as made:
        team.admin.write("sys/mounts/aws", type="aws", config={"default_lease_ttl": HOUR, "max_lease_ttl": 3 * HOUR}).ok()
        team.admin.write("aws/config/root", **made.root_config()).ok()
        team.admin.write("aws/roles/user", credential_type="iam_user", policy_document=ALLOW_EC2).ok()
        yield made
        team.root.write("sys/leases/revoke-force/aws").ok()
