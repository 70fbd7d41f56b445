# SPDX-License-Identifier: Apache-2.0
"""The one name of a person, which nobody can choose so as to pass for somebody else; and the policies of their logins."""
import re

import pytest

from lib.approvals import Person, controlled, factor, held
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


def test_who_can_names_the_person_of_a_token_and_of_an_entity(server: Node, logins: Logins, unique: str) -> None:
    server.root.write(f"sys/mounts/{unique}", type="kv").ok()
    server.root.write(f"sys/policies/acl/{unique}", policy=rules({f"{unique}/a": "read"})).ok()
    ann = logins.with_claims("d46a", unique, email=f"{unique}@example.com")
    server.root.write(f"identity/entity/id/{ann.entity_id}", policies=[unique]).ok()
    for question in ("holders", unique), ("who-can", "read", f"{unique}/a"), ("who-can", f"{unique}/"):
        shown = server.cli("policy", *question, token=server.keys.root_token).stdout
        for kind in "entity +", "token .* of ":
            assert re.search(f"^{kind}{re.escape(name_of(ann))}", shown, re.MULTILINE), shown


def test_explain_takes_the_claim_in_a_name_if_only_one_person_is_shown_with_it(server: Node, logins: Logins, unique: str) -> None:
    def ask(name: str) -> str:
        done = server.cli("policy", "explain", f"-entity={name}", "read", "secret/a", token=server.keys.root_token)
        return done.stdout + done.stderr

    server.root.write(f"sys/policies/acl/{unique}", policy=rules({"secret/a": "read"})).ok()
    email = f"{unique}@example.com"
    ann = logins.with_claims("d46a", unique, email=email, team=f"team-{unique}")
    assert "Allowed" in ask(email.upper()) and name_of(ann) in ask(email)
    assert "No entity named" in ask(f"team-{unique}")
    other = Logins(server, f"{unique}-2").with_claims("e57b", email=email)
    assert all(part in ask(email) for part in ("No entity named", ann.entity_id, other.entity_id))


def test_a_secrets_writer_is_named_on_request_and_only_to_those_who_may_learn_the_name(server: Node, logins: Logins, unique: str) -> None:
    def names(reader: Person, headers: dict[str, str]) -> list[str | None]:
        version = reader.client.request("GET", f"kv-{unique}/metadata/a", headers=headers).ok(200).data["versions"]["1"]
        return [version[field].get("person_name") for field in ("created_by", "deleted_by")]

    def reader(name: str, policy: str) -> Person:
        server.root.write(f"sys/policies/acl/{name}-{unique}", policy=policy).ok()
        return logins.with_password(name, unique, f"{name}-{unique}")

    server.root.write(f"sys/mounts/kv-{unique}", type="kv", options={"version": "2"}).ok()
    server.root.write(f"sys/policies/acl/{unique}", policy=rules({f"kv-{unique}/*": "create read delete"})).ok()
    ann = logins.with_claims("d46a", unique, email=f"{unique}@example.com")
    ann.client.write(f"kv-{unique}/data/a", data={}).ok()
    ann.client.delete(f"kv-{unique}/data/a").ok()
    entity = f"identity/entity/id/{ann.entity_id}"
    for person in ann, reader("reads", rules({entity: "read"})), reader("lists", rules({"identity/entity/id/*": "list"})):
        assert names(person, WITH_NAMES) == [name_of(ann)] * 2 and names(person, {}) == [None] * 2
    denied = reader("denied", rules({entity: "read", "identity/entity/name/*": "deny"}))
    for person in logins.with_password("stranger", unique), reader("asks", controlled(entity)), denied:
        assert names(person, WITH_NAMES) == [None] * 2
    assert name_of(ann) in server.cli("kv", "metadata", "get", f"kv-{unique}/a", token=ann.client.token).stdout
    assert "person_name" not in server.cli("kv", "metadata", "get", "-format=json", f"kv-{unique}/a", token=ann.client.token).stdout


def test_the_lease_of_a_pending_approval_names_its_requester(server: Node, logins: Logins, unique: str) -> None:
    server.root.write(f"sys/policies/acl/{unique}", policy=controlled("sys/mounts", "read", factor(unique))).ok()
    ann = logins.with_claims("d46a", unique, email=f"{unique}@example.com")
    held(ann.client.read("sys/mounts"))
    lease, = server.root.list(f"sys/leases/lookup/sys/control-group/pending/{ann.entity_id}", detailed="true", holders="true").ok(200).data["leases"]
    assert lease["person_name"] == name_of(ann)
    assert "person_name" not in logins.with_password("bob").client.write("sys/leases/lookup", lease_id=lease["lease_id"]).ok(200).data
