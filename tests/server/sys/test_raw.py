# SPDX-License-Identifier: Apache-2.0
"""sys/raw: the storage's records, for whoever is allowed to look at them."""
import base64
import json

import pytest

pytestmark = pytest.mark.coffer_only


@pytest.fixture
def node(nodes):
    node = nodes.node(config_extra="raw_storage_endpoint = true")
    node.start()
    return node.ready()


def test_records_are_shown_as_they_are_stored(node):
    rules = 'path "a" { capabilities = ["read"] }'
    node.root.write("sys/policies/acl/mine", policy=rules).ok(204)
    assert {"core/", "token/"} <= set(node.root.list("sys/raw").ok(200).data["keys"])
    assert "mine" in node.root.list("sys/raw/core/policy").ok(200).data["keys"]
    value = node.root.read("sys/raw/core/policy/mine").ok(200).data["value"]
    assert json.loads(value)["text"] == rules
    encoded = node.root.read("sys/raw/core/policy/mine", encoding="base64").ok(200).data["value"]
    assert base64.b64decode(encoded).decode() == value
    node.root.read("sys/raw/core/policy/nothing").refused(404)
    node.root.list("sys/raw/nothing").refused(404)


@pytest.mark.parametrize("method, path", [("GET", "sys/mounts"), ("HELP", "aws/creds/a"), ("HELP", "sys/mounts")])
def test_a_token_leaves_no_cubbyhole_behind_whatever_its_last_use_is(node, method, path):
    node.root.write("sys/mounts/aws", type="aws").ok(204)

    token = node.client(node.root.write("auth/token/create", num_uses=2).ok(200).auth["client_token"])
    token.write("cubbyhole/a", x="1").ok(204)
    assert len(node.root.list("sys/raw/token/cubbyhole").ok(200).data["keys"]) == 1
    token.request(method, path).ok(200)
    node.root.list("sys/raw/token/cubbyhole").refused(404)


def test_nobody_becomes_a_node_by_what_is_shown(node):
    assert "join" in node.root.list("sys/raw/core").ok(200).data["keys"]
    node.root.read("sys/raw/core/join").refused(400, 'cannot access "core/join"')


def test_nothing_is_written_or_deleted(node):
    before = node.root.read("sys/raw/core/mounts").ok(200).data
    node.root.write("sys/raw/core/mounts", value="{}").refused(405)
    node.root.delete("sys/raw/core/mounts").refused(405)
    assert node.root.read("sys/raw/core/mounts").ok(200).data == before


def test_reading_needs_sudo(node):
    node.root.write("sys/policies/acl/plain", policy='path "sys/raw/*" { capabilities = ["read", "list"] }').ok(204)
    token = node.root.write("auth/token/create", policies=["plain"]).ok(200).auth["client_token"]
    node.client(token).read("sys/raw/core/mounts").refused(403)
    node.client(token).list("sys/raw/core").refused(403)
