# SPDX-License-Identifier: Apache-2.0
"""The one name of a person, which nobody can choose so as to pass for somebody else; and the policies of their logins."""
import pytest

from lib.approvals import Person
from lib.node import Node
from lib.pages import rules
from lib.people import Logins

pytestmark = pytest.mark.coffer_only

WITH_NAMES = {"Prefer": "return=representation"}


@pytest.fixture
def logins(server: Node, unique: str) -> Logins:
    return Logins(server, unique)


def name_of(person: Person) -> str:
    return person.client.request("GET", "auth/token/lookup-self", headers=WITH_NAMES).ok(200).data["person_name"]


def test_an_entitys_own_name_comes_before_its_login(server: Node, logins: Logins, unique: str) -> None:
    ann = logins.with_password(unique)
    assert name_of(ann) == unique and "person_name" not in ann.client.read("auth/token/lookup-self").ok(200).data
    server.root.write(f"identity/entity/id/{ann.entity_id}", name="Ann Smith").ok()
    assert name_of(ann) == "Ann Smith"


def test_a_user_name_that_somebody_else_has_gets_its_mount(server: Node, logins: Logins, unique: str) -> None:
    first, second = logins.with_password(unique), Logins(server, f"{unique}-2").with_password(unique)
    assert (name_of(first), name_of(second)) == (f"{unique} ({unique})", f"{unique} ({unique}-2)")
    server.root.write("identity/entity", name=f"BOB-{unique}").ok(200)
    assert name_of(logins.with_password(f"bob-{unique}")) == f"bob-{unique} ({unique})"


@pytest.mark.parametrize("claim", ["bob", "BOB", "bob ", "bob\u200b", "bob (sso/1)", "carol, bob", "\u202ebob", "b" * 81])
def test_a_claim_that_could_pass_for_somebody_else_is_not_shown(logins: Logins, claim: str) -> None:
    bob = logins.with_claims("1", name="bob")
    assert name_of(bob) == f"bob ({logins.sso}/1)"
    assert name_of(logins.with_claims("2", name=claim)) == f"2 ({logins.sso})"


def test_a_chosen_login_name_keeps_its_mount_and_cannot_imitate_another(logins: Logins, unique: str) -> None:
    bob = logins.with_password(unique)
    assert name_of(logins.with_claims(unique)) == f"{unique} ({logins.sso})" and name_of(bob) == unique
    assert name_of(logins.with_claims("bob (ldap), \u202ex")) == f"bob ?ldap?? ?x ({logins.sso})"


def test_an_application_is_named_by_its_role_and_never_by_its_role_id(server: Node, unique: str) -> None:
    server.root.write(f"sys/auth/{unique}", type="approle").ok()
    server.root.write(f"auth/{unique}/role/shop", role_id="the-role-id", bind_secret_id=False, token_bound_cidrs="127.0.0.0/8").ok()
    auth = server.client().write(f"auth/{unique}/login", role_id="the-role-id").ok(200).auth
    assert name_of(Person("", "", server.client(auth["client_token"]))) == f"shop ({unique})"
    assert explain(server, auth["entity_id"], "secret/a")["login"] == f"auth/{unique}/role/shop"


def test_a_stranger_who_looks_a_lease_up_does_not_learn_its_holders_name(server: Node, logins: Logins, unique: str) -> None:
    ann, bob = logins.with_password(f"ann-{unique}"), logins.with_password(f"bob-{unique}")
    lease, = server.root.list(f"sys/leases/lookup/auth/{unique}/login/{ann.name}", detailed="true", holders="true").ok(200).data["leases"]
    assert lease["person_name"] == ann.name
    assert "person_name" not in bob.client.write("sys/leases/lookup", lease_id=lease["lease_id"]).ok(200).data


def explain(server: Node, entity_id: str, path: str) -> dict:
    return server.root.write("sys/policies/explain", entity_id=entity_id, path=path).ok(200).data


def test_each_login_of_an_entity_is_judged_by_itself(server: Node, logins: Logins, unique: str) -> None:
    server.root.write(f"sys/policies/acl/allow-{unique}", policy=rules({"secret/a": "read"})).ok()
    server.root.write(f"sys/policies/acl/deny-{unique}", policy=rules({"secret/a": "deny"})).ok()
    ann, second = logins.with_password(unique, f"deny-{unique}"), logins.with_claims("ann", f"allow-{unique}")
    assert not explain(server, ann.entity_id, "secret/a")["allowed"]
    server.root.write("identity/entity/merge", to_entity_id=ann.entity_id, from_entity_ids=[second.entity_id]).ok()
    answer = server.root.write("sys/policies/explain", entity_id=ann.entity_id, path="secret/a").ok(200)
    assert answer.data["allowed"] and answer.data["login"] == f"auth/{logins.sso}/role/staff"
    assert any(f"auth/{logins.sso}/ can have policies that are not included" in warning for warning in answer.json["warnings"])
    assert len(set(answer.json["warnings"])) == len(answer.json["warnings"])


def test_the_command_line_shows_and_takes_the_same_name(server: Node, logins: Logins, unique: str) -> None:
    server.root.write(f"sys/policies/acl/{unique}", policy=rules({"secret/a": "read"})).ok()
    ann, name = logins.with_claims("d46a", unique, email=f"{unique}@example.com"), f"{unique}@example.com ({logins.sso}/d46a)"
    server.root.write(f"identity/entity/id/{ann.entity_id}", policies=[f"own-{unique}"]).ok()
    assert name in server.cli("whoami", token=ann.client.token).stdout
    for arguments in ("policy", "holders", f"own-{unique}"), ("lease", "find", ann.client.token):
        assert name in server.cli(*arguments, token=server.keys.root_token).stdout
    assert f"auth/{logins.sso}/role/staff" in server.cli("policy", "explain", f"-entity={name}", "read", "secret/a", token=server.keys.root_token).stdout
