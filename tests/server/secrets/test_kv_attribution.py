# SPDX-License-Identifier: Apache-2.0
"""created_by and deleted_by of kv's versions. The expected values are those of Vault 1.21.4."""
import json
import os
import subprocess
from collections.abc import Callable
from typing import Any

import pytest

from lib.client import Client
from lib.node import Node
from lib.process import wait_for

pytestmark = pytest.mark.coffer_only
EVERYTHING = 'path "*" { capabilities = ["create", "read", "update", "patch", "delete"] }'


def mount(client: Client, path: str = "kv", version: str = "2") -> None:
    client.write(f"sys/mounts/{path}", type="kv", options={"version": version}).ok()


def log_in_bob(root: Client) -> tuple[Client, dict[str, str]]:
    """Also returns how he is shown."""
    root.write("sys/policies/acl/everything", policy=EVERYTHING).ok()
    root.write("sys/auth/userpass", type="userpass").ok()
    root.write("auth/userpass/users/bob", password="secret", policies="everything").ok()
    auth = root.write("auth/userpass/login/bob", password="secret").ok().auth
    bob = root.within(root.namespace, auth["client_token"])
    name = bob.read("auth/token/lookup-self").data["display_name"]
    return bob, {"actor": name, "entity_id": auth["entity_id"], "client_id": auth["entity_id"]}


@pytest.fixture(scope="module")
def user(server: Node) -> tuple[Client, dict[str, str]]:
    mount(server.root)
    return log_in_bob(server.root)


def history(client: Client, path: str, field: str = "created_by") -> list[Any]:
    versions = client.read(path).ok(200).data["versions"]
    return [versions[number][field] for number in sorted(versions, key=int)]


def test_each_version_names_its_writer_and_its_deleter(root: Client, user: Any, unique: str) -> None:
    (bob, shown), metadata = user, f"kv/metadata/{unique}"
    root.write(f"kv/data/{unique}", data={"n": 1}).ok()
    bob.write(f"kv/data/{unique}", data={"n": 2}).ok()
    bob.patch(f"kv/data/{unique}", data={"n": 3}).ok()
    bob.delete(f"kv/data/{unique}").ok()
    root.write(f"kv/delete/{unique}", versions=[2, 3]).ok()
    root.write(f"kv/destroy/{unique}", versions=[1]).ok()
    assert history(root, metadata) == [{"actor": "root", "operation": "create"}, {**shown, "operation": "update"}, {**shown, "operation": "patch"}]
    assert history(root, metadata, "deleted_by") == [None, {"actor": "root", "operation": "update"}, {**shown, "operation": "delete"}]
    root.write(f"kv/undelete/{unique}", versions=[2, 3]).ok()
    assert history(root, metadata, "deleted_by") == [None] * 3


def test_writers_stay_with_their_versions_through_pruning_and_a_move(root: Client, user: Any, unique: str) -> None:
    writers = "bbbrbbrrrbrbbb"
    for letter in writers:
        (user[0] if letter == "b" else root).write(f"kv/data/{unique}", data={}).ok()
    mount(root, unique)
    root.write("sys/kv/move", **{"from": f"kv/{unique}", "to": f"{unique}/a"}).ok()
    assert [by["actor"] for by in history(root, f"{unique}/metadata/a")] == [{"b": "userpass-bob", "r": "root"}[x] for x in writers[-10:]]


def test_converting_a_mount_makes_nobody_the_writer(root: Client, unique: str) -> None:
    mount(root, unique, "1")
    root.write(f"{unique}/a", n=1).ok()
    root.write(f"sys/mounts/{unique}/tune", options={"version": "2"}).ok()
    wait_for("the mount is converted", lambda: root.read(f"{unique}/metadata/a").status == 200)
    assert history(root, f"{unique}/metadata/a") == [None]


def test_who_may_only_list_or_read_data_learns_no_name(user: Any, policy_token: Callable, unique: str) -> None:
    user[0].write(f"kv/data/{unique}/a", data={}).ok()
    other = policy_token('path "kv/*" { capabilities = ["list", "scan"] }\npath "kv/data/*" { capabilities = ["read"] }')
    for answer in other.list(f"kv/detailed-metadata/{unique}"), other.read(f"kv/detailed-metadata/{unique}", scan="true"), other.read(f"kv/data/{unique}/a"):
        assert "created_time" in json.dumps(answer.ok(200).data) and "bob" not in json.dumps(answer.data)


def test_a_tenant_does_not_learn_the_names_of_the_namespace_above(root: Client, unique: str) -> None:
    root.write(f"sys/namespaces/{unique}").ok()
    above = root.within(unique)
    mount(above)
    tenant, shown = log_in_bob(above)
    above.write("kv/data/a", data={}).ok()
    tenant.write("kv/data/a", data={}).ok()
    assert history(tenant, "kv/metadata/a") == [None, {**shown, "operation": "update"}]
    assert history(above, "kv/metadata/a") == [{"actor": "root", "operation": "create"}, {**shown, "operation": "update"}]


def test_a_long_name_is_cut(root: Client, user: Any, unique: str) -> None:
    token = root.write("auth/token/create", display_name="x" * 1000).ok().auth["client_token"]
    root.within(None, token).write(f"kv/data/{unique}", data={}).ok()
    assert history(root, f"kv/metadata/{unique}")[0]["actor"] == "token-" + "x" * 250


def test_the_command_line_adds_its_rows_below_those_of_a_version(server: Node, user: Any, unique: str) -> None:
    user[0].write(f"kv/data/{unique}", data={}).ok()
    env = {"PATH": os.environ["PATH"], "VAULT_ADDR": server.root.address, "VAULT_CACERT": str(server.root.ca_file), "VAULT_TOKEN": server.root.token}
    lines = subprocess.run([server.binary, "kv", "metadata", "get", f"kv/{unique}"], env=env, capture_output=True, text=True, check=True).stdout.splitlines()
    assert [line[:17].strip() for line in lines[-5:]] == ["---", "created_time", "deletion_time", "destroyed", "created_by"]
    assert json.loads(lines[-1][17:]) == {**user[1], "operation": "create", "person_name": "bob"}


@pytest.mark.upgrades
def test_a_version_that_2_5_wrote_has_no_writer_but_gets_a_deleter(nodes: Any) -> None:
    node = nodes.released("0c1b5559")
    root = node.root
    mount(root)
    root.write("kv/data/a", data={"n": 1}).ok()
    node.upgrade()
    root.delete("kv/data/a").ok()
    assert (history(root, "kv/metadata/a"), history(root, "kv/metadata/a", "deleted_by")) == ([None], [{"actor": "root", "operation": "delete"}])
