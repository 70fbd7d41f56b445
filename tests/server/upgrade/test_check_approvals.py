# SPDX-License-Identifier: Apache-2.0
"""What the upgrade from 2.5.0 changes for control groups."""
import json
from typing import Any

import pytest

from lib import released, settings
from lib.approvals import APPROVER, Office, controlled, held
from lib.process import wait_for

pytestmark = pytest.mark.coffer_only


def may_update(path: str) -> str:
    return f'path "{path}" {{ capabilities = ["update"] }}\n'


# Each policy, with the rules that must name it.
POLICIES = {
    "plain": (may_update("kv/*"), ""),
    "approver": (APPROVER, ""),
    "wide": (may_update("sys/control-group/*"), ""),
    "admin": (may_update("*"), ""),
    "blind": (may_update("sys/control-group/authorize"), "approval-body"),
    "blind-below": (may_update("team/sys/+/authorize"), "approval-body"),
    "requester": (controlled("kv/a"), "approval-body approval-secret-id"),
    "both": (controlled("kv/a") + APPROVER, "approval-secret-id"),
    "creator": (controlled("auth/token/create/ci", "update") + APPROVER, "approval-secret-id approval-token-creation"),
    "auth": (controlled("auth/*", "update") + APPROVER, "approval-secret-id approval-token-creation"),
}


@pytest.mark.sanitized
def test_the_check_names_the_policies_that_the_corrections_of_approvals_affect(nodes: Any) -> None:
    node = nodes.released("0c1b5559")
    node.root.write("sys/namespaces/team").ok()
    for namespace in "", "team":
        for name, (text, _) in POLICIES.items():
            node.root.within(namespace).write(f"sys/policies/acl/{name}", policy=text).ok()
    done = node.cli("operator", "upgrade-check", "-format=json", token=node.keys.root_token, binary=settings.coffer_bin())
    report = json.loads(done.stdout)
    found = {(rule["id"], place["namespace"] + place["path"]) for rule in report["actions"] + report["notices"]
             for place in rule["affected"] if rule["id"].startswith("approval-")}
    assert found == {(rule, f"{namespace}sys/policies/acl/{name}") for namespace in ("", "team/")
                     for name, (_, rules) in POLICIES.items() for rule in rules.split()}


def test_a_request_that_2_5_has_held_is_shown_to_its_token_and_executed_after_the_upgrade(nodes: Any) -> None:
    node = nodes.released("0c1b5559")
    node.root.write("sys/mounts/kv", type="kv").ok()
    office = Office(node.root)
    ann, bob = office.person("ann", controlled("kv/a", "create"), token_policies="ann"), office.person("bob", groups="security")
    request = held(ann.client.write("kv/a", x="1"))
    node.upgrade()
    assert ann.client.write("sys/approvals/lookup", accessor=request.accessor).ok(200).data["request_data"] == {"x": "1"}
    bob.approve(request).ok(200)
    ann.unwrap(request).ok(204)


def test_max_ttl_in_a_control_group_is_refused_until_the_last_2_5_member_is_upgraded(nodes: Any) -> None:
    cluster = nodes.cluster(1, binary=released.binary("0c1b5559"))
    old, new = cluster.nodes[0], cluster.add_node("new", binary=cluster.nodes[0].default_binary())
    cluster.ready().hand_over(new)
    policy = controlled("kv/a", group='max_ttl = "1h"')
    cluster.root.write("sys/policies/acl/p", policy=policy).refused(400, "runs an older version")
    old.stop()
    old.binary = old.default_binary()
    old.start()
    old.unseal()
    wait_for("the leader knows of the upgrade", lambda: cluster.root.write("sys/policies/acl/p", policy=policy).status < 300)
