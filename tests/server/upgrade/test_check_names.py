# SPDX-License-Identifier: Apache-2.0
"""The upgrade check names the policies whose results are corrected, and the upgrade corrects them."""
import json
from typing import Any

import pytest

from lib import settings
from lib.approvals import controlled

pytestmark = pytest.mark.coffer_only

WIDE = 'path "sys/namespaces/*" { capabilities = ["read"] }\n'
POLICIES = {
    "wide": WIDE,
    "namespace": WIDE + 'path "sys/namespaces/prod" { capabilities = ["deny"] }',
    "header": 'path "sys/config/ui/headers/X-Team" { capabilities = ["deny"] }',
    "controlled": controlled("sys/leases/renew", "update"),
    "repeated": '{"path": {"a": {"capabilities": ["deny"]}}, "path": {"b": {"capabilities": ["read"]}}}',
}


def test_the_check_names_the_policies_with_a_corrected_result(nodes: Any) -> None:
    node = nodes.released("0c1b5559")
    node.root.write("sys/namespaces/prod").ok()
    for name, text in POLICIES.items():
        node.root.write(f"sys/policies/acl/{name}", policy=text).ok(204)
    token = node.root.write("auth/token/create", policies="namespace").ok(200).auth["client_token"]
    node.client(token).read("sys/namespaces/prod/").ok(200)
    done = node.cli("operator", "upgrade-check", "-format=json", token=node.keys.root_token, binary=settings.coffer_bin())
    report = json.loads(done.stdout)
    named = {rule["id"]: {place["path"].split("/")[-1] for place in rule["affected"]} for rule in report["actions"] + report["notices"]}
    assert named["policy-name-spellings"] == {"namespace", "header"}
    assert named["policy-write-warnings"] == {"controlled", "repeated"}
    node.upgrade()
    node.client(token).read("sys/namespaces/prod/").refused(403)
    assert {name for name, text in POLICIES.items() if node.root.write(f"sys/policies/acl/{name}", policy=text).status == 200} == {
        "controlled", "repeated"}
