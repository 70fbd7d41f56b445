# SPDX-License-Identifier: Apache-2.0
"""What the upgrade check says about the previous release's tokens and logins."""
from typing import Any

import pytest

from lib import released
from lib.jwt_auth import login, new_key, pem, signed
from lib.node import Node
from lib.upgrade_check import check, findings, named_by

pytestmark = pytest.mark.coffer_only

KEY = new_key()
GITHUB = "https://token.actions.githubusercontent.com"
METADATA, CUSTOM = ("{{identity.entity.aliases.auth_jwt_1." + name + ".team}}" for name in ("metadata", "custom_metadata"))
SUBJECT = "repo:acme/shop:ref:main"
JWT = {"role_type": "jwt", "user_claim": "sub", "bound_audiences": "coffer"}
SSH = {"key_type": "ca", "allow_user_certificates": True, "allowed_users_template": True}
MOUNTS = {"auth/ci": "jwt", "auth/own": "jwt", "auth/sso": "jwt", "auth/ldap": "ldap", "auth/strict": "ldap", "mounts/ssh": "ssh"}
# Each record to write, with the rule that must name it.
RECORDS: list[tuple[str, dict[str, Any], str]] = [
    ("sys/policies/acl/creator", {"policy": 'path "auth/token/*" { capabilities = ["update"] }'}, "child-token-policies"),
    ("sys/policies/acl/orphans", {"policy": 'path "auth/token/create-orphan" { capabilities = ["update"] }'}, ""),
    ("sys/policies/acl/login", {"policy": f'path "kv/{CUSTOM}/{METADATA}" {{ capabilities = ["read"] }}'}, "alias-metadata-policies"),
    ("sys/policies/acl/custom", {"policy": f'path "kv/{CUSTOM}" {{ capabilities = ["read"] }}'}, ""),
    ("auth/token/roles/child", {"allowed_policies": "app"}, "token-role-policies"),
    ("auth/token/roles/orphan", {"allowed_policies": "app", "orphan": True}, ""),
    ("ssh/roles/login", SSH | {"allowed_users": METADATA}, "alias-metadata-roles"),
    ("ssh/roles/custom", SSH | {"allowed_users": CUSTOM}, ""),
    ("identity/oidc/scope/login", {"template": f'{{"team": {METADATA}}}'}, "alias-metadata-claims"),
    ("auth/ldap/config", {"url": "ldap://127.0.0.1:1"}, "hidden-groups"),
    ("auth/strict/config", {"url": "ldap://127.0.0.1:1", "require_groups": True}, ""),
    ("auth/sso/role/optional", JWT | {"groups_claim": "groups"}, "missing-groups-claim"),
    ("auth/sso/role/required", JWT | {"groups_claim": "groups", "require_groups": True}, ""),
    ("auth/sso/role/plain", JWT, "missing-groups-claim"),
    ("auth/ci/config", {"jwt_validation_pubkeys": pem(KEY), "bound_issuer": GITHUB}, ""),
    ("auth/ci/role/open", JWT, "jwt-public-issuer"),
    ("auth/ci/role/issuer", JWT | {"bound_claims": {"iss": GITHUB}}, "jwt-public-issuer"),
    ("auth/ci/role/branch", JWT | {"bound_claims": {"ref": "main"}}, "jwt-public-issuer"),
    ("auth/ci/role/prefix", JWT | {"bound_claims": {"repository": "acme*"}, "bound_claims_type": "glob"}, "jwt-public-issuer"),
    ("auth/ci/role/job", JWT | {"bound_subject": "environment:prod"}, "jwt-public-issuer"),
    ("auth/ci/role/owner", JWT | {"bound_claims": {"repository": "acme/*"}, "bound_claims_type": "glob"}, ""),
    ("auth/ci/role/subject", JWT | {"bound_subject": SUBJECT}, ""),
    ("auth/ci/role/glob", JWT | {"bound_claims": {"sub": "*"}, "bound_claims_type": "glob"}, ""),
    ("auth/own/config", {"jwt_validation_pubkeys": pem(KEY), "bound_issuer": f"{GITHUB}/my-enterprise"}, ""),
    ("auth/own/role/open", JWT, ""),
]


def test_the_check_names_the_affected_records_and_exactly_the_roles_that_stop_working(nodes: Any) -> None:
    node: Node = nodes.released(released.PREVIOUS)
    for path, kind in MOUNTS.items():
        node.root.write(f"sys/{path}", type=kind).ok()
    for path, body, _ in RECORDS:
        node.root.write(path, **body).ok()
    code, report = check(node)
    rules = {rule for _, _, rule in RECORDS}
    assert (code, report["unread"]) == (3, [])
    assert {found for found in findings(report) if found[0] in rules} == {(rule, path) for path, _, rule in RECORDS if rule}

    def refused() -> set[str]:
        return {f"auth/ci/role/{role}" for role in ("open", "issuer", "branch", "prefix", "job", "owner", "subject", "glob")
                if login(node, "auth/ci", signed(KEY, iss=GITHUB, sub="environment:prod" if role == "job" else SUBJECT, ref="main", repository="acme/shop"), role).status != 200}
    assert not refused()
    node.upgrade()
    assert refused() == named_by(report, "jwt-public-issuer")


def test_the_check_names_a_browser_role_that_admits_every_google_account(nodes: Any) -> None:
    node: Node = nodes.released(released.PREVIOUS)
    node.root.write("sys/auth/sso", type="oidc").ok()
    node.root.write("auth/sso/config", jwt_validation_pubkeys=pem(KEY), bound_issuer="https://accounts.google.com").ok()
    for name, claims in {"open": {}, "staff": {"hd": "example.com"}}.items():
        node.root.write(f"auth/sso/role/{name}", user_claim="sub", allowed_redirect_uris="http://localhost/back", bound_claims=claims).ok()
    assert named_by(check(node)[1], "jwt-public-issuer") == {"auth/sso/role/open"}


def test_the_check_names_the_ways_to_create_a_token_that_a_left_out_policy_restricts(nodes: Any) -> None:
    node: Node = nodes.released(released.PREVIOUS)
    for name in "create", "create-orphan", "lookup":
        node.root.write(f"sys/policies/acl/{name}", policy=f'path "auth/token/{name}" {{ capabilities = ["update"] }}').ok()
    for field in "allowed_policies", "allowed_policies_glob", "disallowed_policies":
        node.root.write(f"auth/token/roles/{field}", orphan=True, **{field: "app"}).ok()
    _, report = check(node)
    assert named_by(report, "left-out-policies") == {"sys/policies/acl/create", "sys/policies/acl/create-orphan"}
    assert named_by(report, "left-out-policies-roles") == {"auth/token/roles/disallowed_policies"}


def test_the_check_names_the_mounts_whose_logins_now_end_with_a_user_or_certificate(nodes: Any) -> None:
    node: Node = nodes.released(released.PREVIOUS)
    for kind in "userpass", "cert", "approle":
        node.root.write(f"sys/auth/{kind}", type=kind).ok()
    code, report = check(node)
    assert (code, named_by(report, "userpass-logins"), named_by(report, "cert-own-revocations")) == (0, {"auth/userpass/"}, {"auth/cert/"})
