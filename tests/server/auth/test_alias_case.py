# SPDX-License-Identifier: Apache-2.0
"""Names that differ only in case are different people, unless the auth method or its mount says otherwise."""
import time
from typing import Any

import pytest
from joserfc import jwt
from joserfc.jwk import ECKey

from lib.client import Client
from lib.node import Node

pytestmark = pytest.mark.coffer_only


class Provider:
    """A jwt mount, and the key that it trusts."""

    def __init__(self, server: Node, path: str, **config: object) -> None:
        self.server, self.root, self.path, self.key = server, server.root, path, ECKey.generate_key("P-256")
        self.root.write(f"sys/auth/{path}", type="jwt", config=config).ok(204)
        self.root.write(f"auth/{path}/config", jwt_validation_pubkeys=[self.key.as_pem(private=False).decode()]).ok(204)
        self.root.write(f"auth/{path}/role/r", role_type="jwt", user_claim="sub", groups_claim="groups", bound_audiences="coffer").ok(204)
        self.accessor = self.root.read(f"sys/auth/{path}").ok(200).data["accessor"]

    def login(self, name: str, *groups: str) -> dict[str, Any]:
        token = jwt.encode({"alg": "ES256"}, {"sub": name, "aud": "coffer", "iat": int(time.time()), "groups": groups}, self.key)
        return self.server.client().write(f"auth/{self.path}/login", role="r", jwt=token).ok(200).auth

    def entity(self, name: str) -> str:
        return self.login(name)["entity_id"]

    def tune(self, is_sensitive: bool) -> None:
        self.root.write(f"sys/auth/{self.path}/tune", case_sensitive_alias=is_sensitive).ok(204)

    def alias_id(self, name: str) -> str:
        return self.root.write("identity/lookup/entity", alias_name=name, alias_mount_accessor=self.accessor).ok(200).data["aliases"][0]["id"]


def test_a_subject_in_another_case_does_not_get_the_entity_or_its_policies(server: Node, root: Client, unique: str) -> None:
    provider = Provider(server, unique)
    boss = provider.entity("kQ7xBoss")
    root.write(f"identity/entity/id/{boss}", policies="boss").ok()
    other = provider.login("kq7xboss")
    assert other["entity_id"] != boss and other["policies"] == ["default"]
    assert provider.entity("kq7xboss") == other["entity_id"]
    assert provider.login("kQ7xBoss")["policies"] == ["boss", "default"]


def test_a_group_claim_in_another_case_does_not_join_the_group(server: Node, root: Client, unique: str) -> None:
    provider = Provider(server, unique)
    for name, policy in (("Admins", "admin"), ("admins", "guest")):
        group = root.write("identity/group", type="external", policies=policy).ok(200).data["id"]
        root.write("identity/group-alias", name=name, mount_accessor=provider.accessor, canonical_id=group).ok(200)
    assert [provider.login("ann", claim).get("identity_policies") for claim in ("aDMINS", "Admins", "admins")] == [None, ["admin"], ["guest"]]


def test_role_ids_that_differ_in_case_are_two_entities(server: Node, root: Client, unique: str) -> None:
    root.write(f"sys/auth/{unique}", type="approle").ok(204)
    entities = set()
    for role, role_id in (("a", "Deploy"), ("b", "deploy")):
        root.write(f"auth/{unique}/role/{role}", role_id=role_id, bind_secret_id=False, secret_id_bound_cidrs="127.0.0.0/8").ok()
        entities.add(server.client().write(f"auth/{unique}/login", role_id=role_id).ok(200).auth["entity_id"])
    assert len(entities) == 2


def test_tuning_changes_the_rule_and_everybody_keeps_their_entity(server: Node, root: Client, unique: str) -> None:
    provider = Provider(server, unique, case_sensitive_alias=False)
    first = provider.entity("Ann")
    root.write(f"sys/auth/{unique}/tune", description="another setting").ok(204)
    assert provider.entity("ann") == first
    provider.tune(True)
    second = provider.entity("ann")
    assert second != first and provider.entity("Ann") == first
    provider.tune(False)
    assert [provider.entity(name) for name in ("Ann", "ann", "ANN")] == [first, second, first]


@pytest.mark.parametrize(("gone", "stays"), [("Ann", "ann"), ("ann", "Ann")])
def test_deleting_or_renaming_an_alias_leaves_the_other_spelling_alone(server: Node, root: Client, unique: str, gone: str, stays: str) -> None:
    provider = Provider(server, unique)
    entities = {name: provider.entity(name) for name in ("Ann", "ann")}
    alias = f"identity/entity-alias/id/{provider.alias_id(gone)}"
    root.write(alias, name=stays).refused(400, "already exists")
    root.write(alias, name="ANN").ok(200)
    assert (provider.entity("ANN"), provider.entity(stays)) == (entities[gone], entities[stays])
    root.delete(alias).ok(204)
    root.write(f"identity/entity-alias/id/{provider.alias_id(stays)}", custom_metadata={"a": "b"}).ok(200)
    assert provider.entity(stays) == entities[stays]
    assert not {provider.entity("ANN"), provider.entity(gone)} & set(entities.values())


def test_new_mounts_are_case_sensitive_unless_their_method_ignores_case(root: Client, unique: str) -> None:
    for method in root.read("sys/plugins/catalog").ok(200).data["auth"]:
        if method == "token":
            continue
        root.write(f"sys/auth/{unique}-{method}", type=method).ok(204)
        tune, ignores_case = f"sys/auth/{unique}-{method}/tune", method in ("userpass", "ldap", "github")
        assert root.read(tune).ok(200).data.get("case_sensitive_alias", False) is not ignores_case, method
        root.write(tune, case_sensitive_alias=False).ok(204)
        assert root.write(tune, case_sensitive_alias=True).status == (400 if ignores_case else 204), method


def test_the_command_line_sets_it(server: Node, root: Client, unique: str) -> None:
    for words, wanted in ((["enable", "-case-sensitive-alias=false", f"-path={unique}", "cert"], False), (["tune", "-case-sensitive-alias", unique], True),
                          (["tune", "-description=x", unique], True)):
        assert server.cli("auth", *words, token=root.token).returncode == 0
        assert root.read(f"sys/auth/{unique}/tune").ok(200).data["case_sensitive_alias"] is wanted
