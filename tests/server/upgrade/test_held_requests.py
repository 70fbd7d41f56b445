# SPDX-License-Identifier: Apache-2.0
"""A request that awaits approval outlasts an upgrade."""
from typing import Any

import pytest

from lib import released
from lib.approvals import Office, controlled, held

pytestmark = pytest.mark.coffer_only


@pytest.mark.parametrize("release", [released.PREVIOUS, pytest.param("0c1b5559", marks=pytest.mark.upgrades)])
def test_a_request_that_a_release_has_held_is_shown_to_its_token_and_executed_after_the_upgrade(nodes: Any, release: str) -> None:
    node = nodes.released(release)
    node.root.write("sys/mounts/kv", type="kv").ok()
    office = Office(node.root)
    ann, bob = office.person("ann", controlled("kv/a", "create"), token_policies="ann"), office.person("bob", groups="security")
    request = held(ann.client.write("kv/a", x="1"))
    node.upgrade()
    assert ann.client.write("sys/approvals/lookup", accessor=request.accessor).ok(200).data["request_data"] == {"x": "1"}
    bob.approve(request).ok(200)
    ann.unwrap(request).ok(204)
