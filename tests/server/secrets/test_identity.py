# SPDX-License-Identifier: Apache-2.0
"""Entities, their aliases and groups, and what they mean for a token. The API itself: tests/scenarios/identity*.scenario."""
import concurrent.futures
import os
import pathlib
import re
import subprocess

import pytest

from lib import settings

pytestmark = pytest.mark.serial


class Method:
    """An approle method whose roles need no secret: role_id is enough."""

    def __init__(self, root, name):
        self.root, self.path = root, f"auth/{name}"
        root.write(f"sys/auth/{name}", type="approle").ok(204)
        self.accessor = root.read(f"sys/auth/{name}").ok(200).data["accessor"]

    def role(self, name, **options):
        self.root.write(f"{self.path}/role/{name}", role_id=name, bind_secret_id=False, secret_id_bound_cidrs="127.0.0.0/8",
                        **options).ok(204)
        return name

    def login(self, client, name):
        return client.write(f"{self.path}/login", role_id=name).ok(200).auth


@pytest.fixture
def method(root, unique):
    return Method(root, f"{unique}-ar")


@pytest.fixture
def logged_in(server, method, unique):
    """logged_in(name, token_policies=…) is a client with the token of a login, and its entity's id."""
    def login(name, **options):
        auth = method.login(server.client(), method.role(f"{unique}-{name}", **options))
        return server.client(auth["client_token"]), auth["entity_id"]
    return login


@pytest.fixture
def kv(root, unique):
    root.write(f"sys/mounts/{unique}", type="kv").ok(204)
    return unique


def test_of_many_first_logins_at_the_same_time_one_makes_the_entity(server, method, unique):
    for number in range(5):
        role = method.role(f"{unique}-{number}")
        with concurrent.futures.ThreadPoolExecutor(12) as pool:
            auths = list(pool.map(lambda _, name=role: method.login(server.client(), name), range(12)))
        [entity] = {auth["entity_id"] for auth in auths}
        assert len(server.root.read(f"identity/entity/id/{entity}").ok(200).data["aliases"]) == 1
    aliases = server.root.list("identity/entity-alias/id").ok(200).data["key_info"].values()
    assert len([alias for alias in aliases if alias["mount_accessor"] == method.accessor]) == 5


def test_a_login_changes_nothing_of_an_entity_that_is_there(server, method, logged_in, unique):
    _, entity = logged_in("a")
    before = server.root.read(f"identity/entity/id/{entity}").ok(200).data
    for _ in range(3):
        assert method.login(server.client(), f"{unique}-a")["entity_id"] == entity
    assert server.root.read(f"identity/entity/id/{entity}").ok(200).data == before


@pytest.mark.parametrize("others", [0, 40])  # rights that come out of many records are kept
def test_what_is_taken_from_an_entity_or_a_group_its_tokens_lose_at_once(root, logged_in, kv, unique, others):
    root.write(f"{kv}/a", x="1").ok(204)
    root.write(f"sys/policies/acl/{unique}", policy=f'path "{kv}/a" {{ capabilities = ["read"] }}').ok(204)
    client, entity = logged_in("a")
    group = root.write("identity/group", policies=unique, member_entity_ids=entity).ok(200).data["id"]
    above = root.write("identity/group", member_group_ids=group).ok(200).data["id"]
    for _ in range(others):
        root.write("identity/group", policies=f"{unique}-none", member_entity_ids=entity).ok(200)
    client.read(f"{kv}/a").ok(200)
    for change, undo in ((dict(path=f"identity/group/id/{group}", policies=""), dict(path=f"identity/entity/id/{entity}", policies=unique)),
                         (dict(path=f"identity/entity/id/{entity}", policies=""), dict(path=f"identity/group/id/{above}", policies=unique)),
                         (dict(path=f"identity/group/id/{group}", member_entity_ids=""), None)):
        root.write(change.pop("path"), **change).ok(204)
        client.read(f"{kv}/a").refused(403)
        if undo:
            root.write(undo.pop("path"), **undo).ok(204)
            client.read(f"{kv}/a").ok(200)


@pytest.mark.parametrize("others", [0, 40])
def test_a_change_of_a_policy_or_of_its_holder_counts_at_once(root, logged_in, kv, unique, others):
    root.write(f"{kv}/a", x="1").ok(204)
    client, entity = logged_in("a")
    for name in [unique, *(f"{unique}-{number}" for number in range(others))]:
        root.write("identity/group", policies=name, member_entity_ids=entity).ok(200)
    client.read(f"{kv}/a").refused(403)
    policy = f"sys/policies/acl/{unique}"
    for path, lost, back in ((policy, dict(policy='path "none" {}'), dict(policy=f'path "{kv}/a" {{ capabilities = ["read"] }}')),
                             (f"identity/entity/id/{entity}", dict(disabled=True), dict(disabled=False))):
        root.write(path, **back).ok(204)
        client.read(f"{kv}/a").ok(200)
        root.write(path, **lost).ok(204)
        client.read(f"{kv}/a").refused(403)
        root.write(path, **back).ok(204)
    client.read(f"{kv}/a").ok(200)
    root.delete(policy).ok(204)
    client.read(f"{kv}/a").refused(403)


def test_who_is_in_hundreds_of_groups_may_do_what_each_of_them_may(root, logged_in, kv, unique):
    client, entity = logged_in("a")
    for number in range(300):
        root.write(f"sys/policies/acl/{unique}-{number}", policy=f'path "{kv}/{number}" {{ capabilities = ["create"] }}').ok(204)
        root.write("identity/group", policies=f"{unique}-{number}", member_entity_ids=entity).ok(200)
    for number in (0, 127, 299):
        client.write(f"{kv}/{number}", x="1").ok(204)


def test_who_may_write_some_names_changes_no_other_entity(root, logged_in, policy_token, unique):
    _, victim = logged_in("a")
    client = policy_token(f'path "identity/entity/name/{unique}-*" {{ capabilities = ["create", "update"] }}')
    client.write(f"identity/entity/name/{unique}-new", id=victim, policies="admin").refused(400, "another entity's")
    client.write(f"identity/entity/name/{unique}-new", policies="reader").ok(200)
    assert not root.read(f"identity/entity/id/{victim}").ok(200).data["policies"]


def test_each_sees_its_own_through_one_policy(root, logged_in, kv, unique):
    policy = "\n".join(f'path "{kv}/{{{{{name}}}}}/*" {{ capabilities = ["create", "read", "list"] }}'
                       for name in ("identity.entity.id", " identity.entity.metadata.team "))
    root.write(f"sys/policies/acl/{unique}", policy=policy).ok(204)
    people = [logged_in(name, token_policies=unique) for name in ("a", "b")]
    for number, (client, entity) in enumerate(people):
        root.write(f"identity/entity/id/{entity}", metadata={"team": f"team{number}"}).ok(204)
        for place in (entity, f"team{number}"):
            client.write(f"{kv}/{place}/x", k="v").ok(204)
            client.list(f"{kv}/{place}").ok(200)
            told = client.write("sys/capabilities-self", paths=[f"{kv}/{place}/x"]).ok(200).data["capabilities"]
            assert told == ["create", "list", "read"]
    (one, first), (_, second) = people
    for place in (second, "team1", "{{identity.entity.id}}"):
        one.read(f"{kv}/{place}/x").refused(403)
    root.write(f"identity/entity/id/{first}", metadata={"team": "team1"}).ok(204)
    one.read(f"{kv}/team1/x").ok(200)
    one.read(f"{kv}/team0/x").refused(403)


@pytest.mark.coffer_only
def test_a_change_of_what_a_template_stands_for_counts_at_once(root, method, logged_in, kv, unique):
    def policy(template: str) -> dict[str, str]:
        return {"policy": f'path "{kv}/{{{{identity.{template}}}}}" {{ capabilities = ["read"] }}'}

    def readable() -> list[str]:
        first, again = ([name for name in ("red", "blue") if client.read(f"{kv}/{name}").status != 403] for _ in range(2))
        assert first == again
        return first
    client, entity = logged_in("a", token_policies=unique)
    alias = root.read(f"identity/entity/id/{entity}").ok(200).data["aliases"][0]["id"]
    group, of_group = f"identity/group/name/{unique}", policy(f"groups.names.{unique}.metadata.color")
    for path, change, expected in (
            (f"sys/policies/acl/{unique}", of_group, []),
            (group, {"metadata": {"color": "red"}, "member_entity_ids": [entity]}, ["red"]),
            (group, {"metadata": {"color": "blue"}}, ["blue"]),
            (f"sys/policies/acl/{unique}", policy(f"entity.aliases.{method.accessor}.custom_metadata.color"), []),
            (f"identity/entity-alias/id/{alias}", {"custom_metadata": {"color": "red"}}, ["red"]),
            (f"sys/policies/acl/{unique}", of_group, ["blue"]),
            (f"identity/entity/id/{entity}", {"disabled": True}, []),
            (f"identity/entity/id/{entity}", {"disabled": False}, ["blue"]),
            (group, {"member_entity_ids": []}, [])):
        root.write(path, **change).ok()
        assert readable() == expected, (path, change)


@pytest.mark.coffer_only
def test_a_value_with_capitals_fits_where_names_are_one_in_any_case(root, logged_in, kv, unique):
    users = f"auth/{unique}-Up/users"
    root.write(f"sys/auth/{unique}-Up", type="userpass").ok(204)
    root.write(f"sys/policies/acl/{unique}", policy=f"""
        path "{users}/{{{{identity.entity.metadata.login}}}}" {{ capabilities = ["read"] }}
        path "{kv}/{{{{identity.entity.metadata.login}}}}" {{ capabilities = ["create"] }}""").ok(204)
    client, entity = logged_in("a", token_policies=unique)
    root.write(f"identity/entity/id/{entity}", metadata={"login": "Ann"}).ok(204)
    root.write(f"{users}/ann", password="pw").ok(204)
    for spelling in "ann", "Ann", "ANN":
        client.read(f"{users}/{spelling}").ok(200)
    client.write(f"{kv}/Ann", x="1").ok(204)
    client.write(f"{kv}/ann", x="1").refused(403)


@pytest.mark.parametrize("template, path", [
    ("identity.entity.name", "{name}"), ("identity.entity.aliases.{accessor}.name", "{role}"),
    ("identity.entity.aliases.{accessor}.id", "{alias}"), ("identity.entity.aliases.{accessor}.metadata.role_name", "{role}"),
    ("identity.entity.aliases.{accessor}.custom_metadata.desk", "d1"), ("identity.groups.ids.{group}.name", "{groupname}"),
    ("identity.groups.names.{groupname}.id", "{group}"), ("identity.groups.names.{groupname}.metadata.color", "red")])
def test_a_template_can_name_all_that_is_known(root, method, logged_in, kv, unique, template, path):
    client, entity = logged_in("a", token_policies=unique)
    groupname = f"{unique}-g"
    alias = root.read(f"identity/entity/id/{entity}").ok(200).data["aliases"][0]["id"]
    root.write(f"identity/entity-alias/id/{alias}", custom_metadata={"desk": "d1"}).ok(200)
    group = root.write("identity/group", name=groupname, metadata={"color": "red"}, member_entity_ids=entity).ok(200).data["id"]
    known = {"accessor": method.accessor, "alias": alias, "role": f"{unique}-a", "group": group, "groupname": groupname,
             "name": root.read(f"identity/entity/id/{entity}").data["name"]}
    place = f"{kv}/{path.format(**known)}/x"
    root.write(f"sys/policies/acl/{unique}",
               policy=f'path "{kv}/{{{{{template.format(**known)}}}}}/x" {{ capabilities = ["read"] }}').ok(204)
    root.write(place, k="v").ok(204)
    client.read(place).ok(200)
    client.read(f"{kv}/other/x").refused(403)


@pytest.mark.parametrize("value, option, path", [
    ("a/b", "allow_slashes_in_identity_templates", "a/b"),
    ("+", "allow_wildcards_in_identity_templates", "any"),
    ("a*", "allow_wildcards_in_identity_templates", "a-and-more"),
])
def test_what_a_value_may_mean_in_a_path_is_said_by_the_policy(root, logged_in, kv, unique, value, option, path):
    client, entity = logged_in("a", token_policies=unique)
    root.write(f"identity/entity/id/{entity}", metadata={"team": value}).ok(204)
    root.write(f"{kv}/{path}", k="v").ok(204)
    policy = f'path "{kv}/{{{{identity.entity.metadata.team}}}}" {{ capabilities = ["read"] }}'
    root.write(f"sys/policies/acl/{unique}", policy=policy).ok(204)
    client.read(f"{kv}/{path}").refused(403)
    root.write(f"sys/policies/acl/{unique}", policy=policy, **{option: True}).ok(204)
    client.read(f"{kv}/{path}").ok(200)


def test_children_and_batch_tokens_belong_to_the_same_entity(server, logged_in, root, unique):
    root.write(f"sys/policies/acl/{unique}", policy='path "auth/token/create*" { capabilities = ["update", "sudo"] }').ok(204)
    client, entity = logged_in("a", token_policies=unique)
    for options, expected in (({}, entity), ({"type": "batch"}, entity), ({"no_parent": True}, "")):
        auth = client.write("auth/token/create", **options).ok(200).auth
        assert auth["entity_id"] == expected
        assert server.client(auth["client_token"]).read("auth/token/lookup-self").ok(200).data["entity_id"] == expected


def test_lists_are_given_page_by_page(root, unique):
    names = [f"{unique}-{letter}" for letter in "aBcDe"]
    ids = sorted(root.write("identity/entity", name=name).ok(200).data["id"] for name in names)
    page = root.list("identity/entity/name", after=names[0], limit=3).ok(200).data["keys"]
    assert page == names[1:4]
    assert root.list("identity/entity/id", after=ids[2], limit=1).ok(200).data["keys"][0] > ids[2]
    assert root.list("identity/entity/id", after="g").status == 404


def test_a_group_of_hundreds_is_deleted_and_nobody_is_left_in_it(root, unique):
    ids = [root.write("identity/entity", name=f"{unique}-{number}").ok(200).data["id"] for number in range(450)]
    group = root.write("identity/group", name=unique, member_entity_ids=ids).ok(200).data["id"]
    assert root.list("identity/group/id").data["key_info"][group]["num_member_entities"] == 450
    root.delete(f"identity/group/name/{unique}").ok(204)
    assert root.read(f"identity/group/id/{group}").status == 404
    assert all(root.read(f"identity/entity/id/{one}").ok(200).data["group_ids"] == [] for one in ids[::50])
    root.write("identity/entity/batch-delete", entity_ids=ids).ok(204)
    assert root.read(f"identity/entity/name/{unique}-7").status == 404


@pytest.mark.coffer_only
def test_audit_entries_say_whose_token_it_is(node):
    node.ready()
    node.enable_audit()
    method = Method(node.root, "ar")
    auth = method.login(node.client(), method.role("r"))
    node.root.write(f"identity/entity/id/{auth['entity_id']}", policies="extra").ok(204)
    node.client(auth["client_token"]).read("auth/token/lookup-self").ok(200)
    by_path = {entry["request"]["path"]: entry for entry in node.audit_entries() if entry["type"] == "response"}
    assert by_path["auth/ar/login"]["response"]["auth"]["entity_id"] == auth["entity_id"]
    told = by_path["auth/token/lookup-self"]["auth"]
    assert (told["entity_id"], told["identity_policies"]) == (auth["entity_id"], ["extra"])
    assert (told["token_policies"], told["policies"]) == (["default"], ["default", "extra"])
    token = method.login(node.client(), method.role("r", token_policies="z,b,extra"))["client_token"]
    node.root.write(f"identity/entity/id/{auth['entity_id']}", policies="extra,a,c").ok(204)
    assert node.client(token).read("auth/token/lookup-self").ok(200).data["identity_policies"] == ["a", "c", "extra"]
    assert node.audit_entries()[-1]["auth"]["policies"] == ["a", "b", "c", "default", "extra", "z"]


@pytest.mark.coffer_only
def test_in_a_cluster_of_an_older_version_logins_find_entities_when_the_new_one_leads(nodes):
    node = nodes.node(env={"COFFER_FAILPOINTS": "mount.as_of_old=error"})
    node.start()
    node.ready()
    assert "identity/" not in node.root.read("sys/mounts").data
    method = Method(node.root, "ar")
    before = node.client(method.login(node.client(), method.role("r"))["client_token"])
    node.env = {}
    node.restart()
    node.unseal(node.keys)
    node.wait_active()
    assert node.root.read("sys/mounts").ok(200).data["identity/"]["type"] == "identity"
    before.address = node.address
    before.read("auth/token/lookup-self").ok(200)
    entity = method.login(node.client(), "r")["entity_id"]
    assert node.root.read(f"identity/entity/id/{entity}").ok(200).data["aliases"][0]["name"] == "r"


def test_hvac_manages_entities_aliases_and_groups(server, method, unique):
    identity = server.hvac(server.root.token).secrets.identity
    entity = identity.create_or_update_entity(name=unique, metadata={"a": "b"})["data"]["id"]
    identity.create_or_update_entity_by_name(name=unique, policies=["p"])
    assert identity.read_entity(entity)["data"]["policies"] == ["p"]
    assert identity.read_entity_by_name(unique)["data"]["metadata"] == {"a": "b"}
    identity.update_entity(entity, metadata={"c": "d"})
    assert entity in identity.list_entities()["data"]["keys"] and unique in identity.list_entities_by_name()["data"]["keys"]
    alias = identity.create_or_update_entity_alias(name="x", canonical_id=entity, mount_accessor=method.accessor)["data"]["id"]
    assert identity.read_entity_alias(alias)["data"]["canonical_id"] == entity
    assert identity.lookup_entity(alias_name="x", alias_mount_accessor=method.accessor)["data"]["id"] == entity
    identity.update_entity_alias(alias, name="y", canonical_id=entity, mount_accessor=method.accessor)
    assert alias in identity.list_entity_aliases()["data"]["keys"]
    group = identity.create_or_update_group(name=f"{unique}-g", member_entity_ids=[entity])["data"]["id"]
    assert identity.read_group(group)["data"]["member_entity_ids"] == [entity]
    assert identity.lookup_group(name=f"{unique}-g")["data"]["id"] == group
    outside = identity.create_or_update_group(name=f"{unique}-x", group_type="external")["data"]["id"]
    called = identity.create_or_update_group_alias(name="g", mount_accessor=method.accessor, canonical_id=outside)["data"]["id"]
    assert identity.read_group_alias(called)["data"]["name"] == "g"
    other = identity.create_or_update_entity(name=f"{unique}-2")["data"]["id"]
    identity.merge_entities(from_entity_ids=other, to_entity_id=entity)
    assert identity.read_entity(entity)["data"]["merged_entity_ids"] == [other]
    identity.delete_group_alias(called)
    identity.delete_group(group)
    identity.delete_group_by_name(f"{unique}-x")
    identity.delete_entity_alias(alias)
    identity.delete_entity(entity)
    assert identity.lookup_entity(entity_id=entity).status_code == 204


@pytest.mark.coffer_only
def test_what_the_page_tells_to_type_works(node, tmp_path):
    node.ready()
    (tmp_path / "coffer").symlink_to(pathlib.Path(settings.coffer_bin()).resolve())
    page = (settings.TOP / "docs/using/identity.md").read_text()
    script = "\n".join(re.findall(r"```sh\n(.*?)```", page, re.S))
    env = {"PATH": f"{tmp_path}:{os.environ['PATH']}", "HOME": str(tmp_path), "VAULT_ADDR": node.address,
           "VAULT_CACERT": str(node.authority.ca_file), "VAULT_TOKEN": node.root.token}
    done = subprocess.run(["sh", "-c", script], env=env, text=True, capture_output=True, check=False,
                          timeout=60 * settings.PATIENCE)
    assert done.returncode == 0 and "anns-laptop" not in done.stderr, done.stdout + done.stderr
    assert done.stderr.count("Error writing") == done.stderr.count("permission denied") == 1, done.stderr
    assert node.root.read("team/desk-1/note").ok(200).data == {"text": "mine"}
    assert len(node.root.read("identity/entity/name/ann").ok(200).data["aliases"]) == 2
