# SPDX-License-Identifier: Apache-2.0
"""operator import: a stored value keeps the meaning that it had on the old server, even if Coffer would interpret it
differently."""
import json
from typing import Any

import pytest
from joserfc.jwk import ECKey

from lib.client import Client
from lib.foreign import uncompressed
from lib.importing import report_of, run_import, save, started
from lib.jwt_auth import login, make_role, pem, signed
from lib.node import Bao, Node
from lib.policy_model import as_hcl
from lib.production import token_with_policy

pytestmark = pytest.mark.coffer_only

KEY = ECKey.generate_key("P-256")
LOCKOUTS = {"threshold": {"lockout_threshold": "2"}, "duration": {"lockout_duration": "1h"}}


def fill(root: Client) -> None:
    root.write("sys/auth/jwt", type="jwt").ok()
    root.write("auth/jwt/config", jwt_validation_pubkeys=pem(KEY)).ok()
    make_role(root, "auth/jwt", groups_claim="groups", token_policies="staff")
    for name, path, capability in ("staff", "kv/p*", "read"), ("nopayroll", "kv/payroll", "deny"), ("devops", "kv/ops", "read"):
        root.write(f"sys/policies/acl/{name}", policy=f'path "{path}" {{ capabilities = ["{capability}"] }}').ok()
    entity = root.write("auth/jwt/login", role="r", jwt=signed(KEY, groups=[])).ok(200).auth["entity_id"]
    root.write(f"identity/entity/id/{entity}", policies="DevOps").ok()
    root.write("identity/group", policies="NoPayroll", member_entity_ids=[entity]).ok()
    for name, config in LOCKOUTS.items():
        root.write(f"sys/auth/{name}", type="approle").ok()
        root.write(f"sys/auth/{name}/tune", user_lockout_config=config).ok()
        root.write(f"auth/{name}/role/app", role_id="app").ok()


def as_vault_stores_it(records: dict[str, bytes]) -> None:
    for path in [path for path in records if "/packer/" in path]:
        records[path] = uncompressed(records[path]).replace(b"nopayroll", b"NoPayroll").replace(b"devops", b"DevOps")
    device = {"path": "file/", "type": "file", "uuid": "none", "options": {"file_path": "discard", "hmac_accessor": "False"}}
    capitals = device | {"path": "capitals/", "options": {"file_path": "STDOUT", "format": "JSON"}}
    records["core/audit"] = json.dumps({"type": "audit", "entries": [device, capitals]}).encode()


@pytest.fixture(scope="module")
def imported(shared_nodes: Any) -> Node:
    bao, coffer = started(shared_nodes.node(cls=Bao)), started(shared_nodes.node())
    fill(bao.root)
    login(bao, "auth/jwt", signed(KEY)).refused(400, "claim not found in token")
    report_of(run_import(coffer, bao, save(bao, as_vault_stores_it), "-format=json"))
    coffer.keys = bao.keys
    return coffer


def test_a_narrower_rule_that_would_no_longer_match_stops_the_import_in_any_namespace_but_a_deny_does_not(nodes: Any) -> None:
    bao, coffer = started(nodes.node(cls=Bao)), started(nodes.node())
    bao.root.write("sys/namespaces/Team").ok()
    for name, given in ("staff", "list"), ("denied", "deny"):
        rules = [("*", ["read"]), ("identity/group/name/Ops", [given]), ("sys/mounts/kv/", [given])]
        token_with_policy(bao.root.within("Team"), name, as_hcl(rules))
    assert "these: Team/sys/policies/acl/staff#capitals, Team/sys/policies/acl/staff#slash." in run_import(coffer, bao, save(bao)).stderr


def test_a_narrower_rule_under_a_repeated_json_key_stops_the_import(nodes: Any) -> None:
    bao, coffer = started(nodes.node(cls=Bao)), started(nodes.node())
    bao.root.write("sys/policies/acl/once", policy='{"path": {"kv/a": {"capabilities": ["deny"]}}}').ok()
    bao.root.write("sys/policies/acl/twice", policy='{"path": {"kv/a": {"capabilities": ["list"]}}, "path": {"kv/*": {"capabilities": ["read"]}}}').ok()
    assert "these: sys/policies/acl/twice#duplicate." in run_import(coffer, bao, save(bao)).stderr


def test_policies_named_with_capitals_still_grant_and_deny(imported: Node) -> None:
    client = imported.client(login(imported, "auth/jwt", signed(KEY, groups=[])).ok(200).auth["client_token"])
    rights = client.write("sys/capabilities-self", paths=["kv/payroll", "kv/ops"]).ok(200).data
    assert (rights["kv/payroll"], rights["kv/ops"]) == (["deny"], ["read"])


@pytest.mark.parametrize("mount, attempts", [("threshold", 2), ("duration", 5)])
def test_lockout_settings_that_were_not_tuned_keep_their_defaults(imported: Node, mount: str, attempts: int) -> None:
    statuses = [imported.client().write(f"auth/{mount}/login", role_id="app", secret_id="wrong").status for _ in range(attempts + 1)]
    assert statuses == [400] * attempts + [403]


def test_only_an_imported_role_refuses_a_token_without_its_groups_claim(imported: Node) -> None:
    for name in "r", "new":
        make_role(imported.root, "auth/jwt", name, groups_claim="groups")
    login(imported, "auth/jwt", signed(KEY)).refused(400, "claim not found in token")
    login(imported, "auth/jwt", signed(KEY), "new").ok(200)
    assert [imported.root.read(f"auth/jwt/role/{name}").data.get("require_groups") for name in ("r", "new")] == [True, None]
    token = login(imported, "auth/jwt", signed(KEY, groups=["a"])).ok(200).auth["client_token"]
    imported.client(token).write("auth/token/renew-self").ok(200)


def test_an_audit_device_keeps_a_flag_that_is_spelled_with_a_capital(imported: Node) -> None:
    assert imported.root.read("sys/audit").ok(200).data["file/"]["options"]["hmac_accessor"] == "false"


def test_an_audit_device_keeps_keywords_that_are_spelled_in_capitals(imported: Node) -> None:
    assert imported.root.read("sys/audit").ok(200).data["capitals/"]["options"] == {"file_path": "stdout", "format": "json"}
