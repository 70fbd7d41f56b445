# SPDX-License-Identifier: Apache-2.0
"""A login that may lack some of the user's groups lifts none of their restrictions."""
import copy
from typing import Any

import pytest

from lib.approvals import controlled
from lib.client import Answer, Client
from lib.jwt_auth import make_role, new_key, pem, signed
from lib.node import Node
from lib.tenants import administrator

pytestmark = pytest.mark.coffer_only

KEY = new_key()
DENY = 'path "kv/prod" { capabilities = ["deny"] }'
GRANT = 'path "kv/other" { capabilities = ["read"] }'
RESTRICTIONS = {
    "deny": DENY,
    "old syntax": 'path "kv/prod" { policy = "deny" }',
    "no capabilities": 'path "kv/prod" { capabilities = [] }',
    "template": 'path "kv/{{identity.entity.metadata.team}}" { capabilities = ["deny"] }',
    "narrower rule": 'path "kv/prod" { capabilities = ["list"] }',
    "narrower prefix": 'path "kv/pr*" { capabilities = ["update"] }',
    "wrapping": 'path "kv/*" {\n capabilities = ["read"]\n min_wrapping_ttl = "1m"\n}',
    "control group": controlled("kv/prod"),
}


class Company:
    """Bob has logged in with the role "staff", which grants kv/*. His external group has the policy "of-group"."""

    def __init__(self, admin: Client, policy: str = DENY, **role: Any) -> None:
        self.admin = admin
        admin.write("sys/mounts/kv", type="kv").ok()
        admin.write("kv/prod", password="secret").ok()
        admin.write("sys/policies/acl/staff", policy='path "kv/*" { capabilities = ["read"] }').ok()
        admin.write("sys/policies/acl/of-group", policy=policy).ok()
        self.group = admin.write("identity/group", name="trainees", type="external", policies="of-group").ok(200).data["id"]
        admin.write("identity/group-alias", name="interns", mount_accessor=self.mount("jwt"), canonical_id=self.group).ok()
        make_role(admin, "auth/jwt", "staff", groups_claim="groups", token_policies="staff", **role)
        auth = self.login("staff", groups=["interns"]).ok(200).auth
        self.bob, self.entity = self.client(auth["client_token"]), auth["entity_id"]

    def client(self, token: str | None = None) -> Client:
        client = copy.copy(self.admin)
        client.token = token
        return client

    def mount(self, name: str) -> str:
        """Enables a JWT mount with the role "plain", which has no groups_claim. Returns its accessor."""
        self.admin.write(f"sys/auth/{name}", type="jwt").ok()
        self.admin.write(f"auth/{name}/config", jwt_validation_pubkeys=pem(KEY)).ok()
        make_role(self.admin, f"auth/{name}", "plain")
        return self.admin.read(f"sys/auth/{name}").ok(200).data["accessor"]

    def login(self, role: str, mount: str = "jwt", sub: str = "bob", **claims: Any) -> Answer:
        return self.client().write(f"auth/{mount}/login", role=role, jwt=signed(KEY, sub=sub, **claims))

    def bob_reads(self) -> bool:
        answer = self.bob.read("kv/prod")
        return answer.status == 200 and answer.json["data"] is not None

    def is_member(self) -> bool:
        return self.group in self.admin.read(f"identity/entity/id/{self.entity}").ok(200).data["direct_group_ids"]


@pytest.fixture
def admin(root: Client, unique: str) -> Client:
    return administrator(root, unique)


@pytest.mark.parametrize("policy", RESTRICTIONS.values(), ids=RESTRICTIONS)
def test_a_role_without_groups_claim_lifts_no_restriction(admin: Client, policy: str) -> None:
    company = Company(admin, policy)
    assert not company.bob_reads()
    company.login("plain", groups=["interns"]).refused(400, 'restrictions of policy "of-group"')
    assert company.is_member() and not company.bob_reads()


@pytest.mark.parametrize("policy", ['path "kv/prod" { capabilities = ["read", "update"] }', 'path "kv/*" { capabilities = ["list"] }',
                                    'path "*" { capabilities = ["list"] }', 'path "kv2/prod" { capabilities = ["list"] }',
                                    controlled("kv2/prod"), DENY.replace("kv/", "kv2/") + 'path "kv2/*" { capabilities = ["read"] }'])
def test_a_rule_that_narrows_nothing_refuses_no_login(admin: Client, policy: str) -> None:
    company = Company(admin, policy)
    assert company.bob_reads() and not company.login("plain").ok(200).warnings


@pytest.mark.parametrize("way", ["alias", "token role"])
def test_any_denial_counts_if_the_users_tokens_may_have_other_policies(admin: Client, way: str) -> None:
    company = Company(admin, DENY.replace("kv/", "kv2/"))
    if way == "alias":
        admin.write("identity/entity-alias", name="bob", mount_accessor=company.mount("other"), canonical_id=company.entity).ok()
    else:
        admin.write("sys/policies/acl/staff", policy='path "auth/token/create/jobs" { capabilities = ["update"] }').ok()
    company.login("plain").refused(400, 'restrictions of policy "of-group"')


def test_the_denial_of_a_parent_group_is_not_lifted_either(admin: Client) -> None:
    company = Company(admin, GRANT)
    admin.write("sys/policies/acl/of-parent", policy=DENY).ok()
    admin.write("identity/group", policies="of-parent", member_group_ids=[company.group]).ok()
    company.login("plain").refused(400, '"of-parent"')
    assert not company.bob_reads()


def test_a_login_that_has_looked_at_groups_lifts_the_denial(admin: Client) -> None:
    company = Company(admin)
    assert not company.login("staff", groups=[]).ok(200).warnings
    assert company.bob_reads()
    assert not company.login("plain").ok(200).warnings


def test_a_login_that_lifts_nothing_works_and_leaves_the_groups(admin: Client) -> None:
    company = Company(admin, GRANT)
    admin.write(f"identity/group/id/{company.group}", policies="of-group,missing").ok()
    assert not company.login("plain").ok(200).warnings
    assert not company.is_member()
    assert not company.login("plain", sub="newcomer").ok(200).warnings


@pytest.mark.parametrize("holder", ["entity", "group"])
def test_a_denial_that_the_user_keeps_anyway_refuses_no_login(admin: Client, holder: str) -> None:
    company = Company(admin)
    if holder == "entity":
        admin.write(f"identity/entity/id/{company.entity}", policies="of-group").ok()
    else:
        admin.write("identity/group", policies="of-group", member_entity_ids=[company.entity]).ok()
    assert not company.login("plain").ok(200).warnings
    assert not company.is_member() and not company.bob_reads()


@pytest.mark.parametrize("policy", RESTRICTIONS.values(), ids=RESTRICTIONS)
def test_a_token_without_the_groups_claim_is_refused_if_a_group_restricts(admin: Client, policy: str) -> None:
    company = Company(admin, policy)
    for user in "bob", "newcomer":
        for claims in {}, {"group": ["interns"]}:
            company.login("staff", sub=user, **claims).refused(400, 'without the group "trainees"')
    assert company.is_member() and not company.bob_reads()
    assert not company.login("plain", sub="newcomer").ok(200).warnings
    assert not company.login("staff", sub="newcomer", groups=[]).ok(200).warnings


def test_a_token_without_the_groups_claim_is_refused_if_a_parent_group_restricts(admin: Client) -> None:
    company = Company(admin, GRANT)
    admin.write("sys/policies/acl/of-parent", policy=DENY).ok()
    admin.write("identity/group", policies="of-parent", member_group_ids=[company.group]).ok()
    company.login("staff", sub="newcomer").refused(400, '"of-parent"')


def test_a_token_without_the_groups_claim_is_admitted_if_the_mounts_groups_only_grant(admin: Client) -> None:
    company = Company(admin, GRANT)
    admin.write("sys/policies/acl/elsewhere", policy=DENY).ok()
    admin.write("identity/group", policies="elsewhere").ok()
    group = admin.write("identity/group", type="external", policies="elsewhere").ok(200).data["id"]
    admin.write("identity/group-alias", name="interns", mount_accessor=company.mount("other"), canonical_id=group).ok()
    warning, = company.login("staff").ok(200).warnings
    assert "groups may be missing" in warning and not company.is_member()


def test_require_groups_refuses_such_a_token_even_if_no_group_restricts(admin: Client) -> None:
    Company(admin, GRANT, require_groups=True).login("staff").refused(400, '"groups" claim not found in token')


def test_without_required_groups_only_a_known_member_needs_the_claim(admin: Client) -> None:
    company = Company(admin, require_groups=False)
    company.login("staff", sub="newcomer").ok(200)
    company.login("staff").refused(400, 'without the group "trainees"')
    assert not company.bob_reads()


@pytest.mark.parametrize("path", ["kv2/data/prod/*", "kv2/prod/*"])
def test_a_login_without_groups_lifts_no_denial_that_holds_on_a_second_path(admin: Client, path: str) -> None:
    company = Company(admin, DENY.replace("kv/prod", path))
    admin.write("sys/mounts/kv2", type="kv-v2").ok()
    admin.write("sys/policies/acl/staff", policy='path "kv2/metadata/*" { capabilities = ["delete"] }').ok()
    company.login("plain").refused(400, 'without the group "trainees"')


def test_a_login_at_another_mount_works_and_keeps_the_denial(admin: Client) -> None:
    company = Company(admin)
    admin.write("sys/auth/userpass", type="userpass").ok()
    admin.write("auth/userpass/users/bob", password="secret").ok()
    for accessor in company.mount("other"), admin.read("sys/auth/userpass").data["accessor"]:
        admin.write("identity/entity-alias", name="bob", mount_accessor=accessor, canonical_id=company.entity).ok()
    for answer in company.login("plain", "other"), company.client().write("auth/userpass/login/bob", password="secret"):
        assert answer.ok(200).auth["entity_id"] == company.entity and not answer.warnings
        company.client(answer.auth["client_token"]).write("auth/token/renew-self").ok(200)
    assert not company.bob_reads()


def test_renewing_an_earlier_token_of_the_plain_role_keeps_the_denial(admin: Client) -> None:
    company = Company(admin)
    company.login("staff", groups=[]).ok(200)
    earlier = company.client(company.login("plain").ok(200).auth["client_token"])
    company.login("staff", groups=["interns"]).ok(200)
    earlier.write("auth/token/renew-self").ok(200)
    assert not company.bob_reads()


def test_a_token_that_the_role_does_not_admit_learns_no_policy_name(admin: Client) -> None:
    company = Company(admin)
    make_role(admin, "auth/jwt", "plain", bound_claims={"team": "a"})
    assert "of-group" not in "".join(company.login("plain", team="b").refused(400).errors)
    admin.write(f"identity/entity/id/{company.entity}", disabled=True).ok()
    company.login("plain", team="a").refused(403)


def test_the_root_namespace_has_the_same_guard(server: Node) -> None:
    company = Company(server.root)
    company.login("plain").refused(400, "the role has no groups_claim")
    assert not company.bob_reads()


@pytest.mark.exhaustive
def test_the_login_is_refused_in_production(production: Any) -> None:
    company = Company(production.at_standby(production.with_policy('path "*" { capabilities = ["create", "read", "update", "sudo"] }')))
    company.login("plain").refused(400, "the role has no groups_claim")
    assert not company.bob_reads()
