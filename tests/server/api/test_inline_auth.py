# SPDX-License-Identifier: Apache-2.0
"""A login in the headers of the request that it is for. What is answered is in tests/scenarios/inline_auth.scenario."""
import base64
import json

import pytest

pytestmark = [pytest.mark.coffer_only, pytest.mark.sanitized, pytest.mark.guard]


def headers(user, password):
    parameter = json.dumps({"key": "password", "value": password}).encode()
    return {"X-Vault-Inline-Auth-Path": f"auth/up/login/{user}",
            "X-Vault-Inline-Auth-Parameter-Password": base64.urlsafe_b64encode(parameter).decode().rstrip("=")}


@pytest.fixture(scope="module")
def server(shared_nodes):
    node = shared_nodes.node()
    node.start()
    node.ready()
    node.root.write("sys/auth/up", type="userpass").ok(204)
    node.root.write("sys/policies/acl/all", policy='path "*" { capabilities = ["read", "update", "create"] }').ok(204)
    node.root.write("auth/up/users/ann", password="pw", token_policies="all", token_num_uses=1).ok(204)
    node.root.write("sys/mounts/kv", type="kv").ok(204)
    return node


def test_nothing_of_the_login_is_stored(server):
    def count():
        return server.root.read("sys/internal/counters/tokens").ok(200).data["counters"]["service_tokens"]["total"]
    before = count()
    for number in range(3):
        server.client().request("PUT", f"kv/{number}", body={"x": "1"}, headers=headers("ann", "pw")).ok(204)
    assert count() == before


def test_whoever_guesses_is_locked_out_this_way_too(server):
    server.root.write("auth/up/users/bob", password="pw", token_policies="all").ok(204)
    for _ in range(5):
        server.client().request("GET", "kv/0", headers=headers("bob", "wrong")).refused(400, "invalid username or password")
    server.client().request("GET", "kv/0", headers=headers("bob", "pw")).refused(403)


def test_nothing_is_leased_to_a_login_that_ends_with_the_request(server):
    server.root.write("sys/mounts/aws", type="aws").ok(204)
    server.root.write("aws/config/root", access_key="a", secret_key="b", region="eu-north-1", iam_endpoint="http://127.0.0.1:9").ok()
    server.root.write("aws/roles/r", credential_type="iam_user", policy_arns="arn:aws:iam::aws:policy/ReadOnlyAccess").ok()
    answer = server.client().request("GET", "aws/creds/r", headers=headers("ann", "pw"))
    answer.refused(400, "requests with inline authentication cannot generate leases")


def test_a_standby_has_the_active_node_log_in(nodes):
    cluster = nodes.cluster(3, config_extra="request_forwarding = true").ready()
    cluster.root.write("sys/auth/up", type="userpass").ok(204)
    cluster.root.write("auth/up/users/ann", password="pw").ok(204)
    cluster.wait_level()
    for node in cluster.standbys():
        answer = node.client().request("PUT", "sys/capabilities-self", body={"paths": ["a"]}, headers=headers("ann", "pw"))
        assert answer.ok(200).data["capabilities"] == ["deny"]


@pytest.mark.cve("N-032", "N-033")
def test_no_header_turns_a_request_into_another_or_logs_in(server, root, unique):
    root.write(f"sys/mounts/{unique}", type="kv").ok(204)
    root.write(f"{unique}/a", x="1").ok(204)
    headers = {"X-HTTP-Method-Override": "DELETE", "X-Method-Override": "DELETE", "X-Vault-Operation": "delete",
               "X-Original-URL": f"/v1/{unique}/b", "X-Rewrite-URL": "/v1/sys/seal", "X-Vault-Policy-Override": "true",
               "X-Vault-Request": "true"}
    assert root.request("GET", f"{unique}/a", headers=headers).ok(200).data == {"x": "1"}
    server.client().request("GET", f"{unique}/a", headers=headers).refused(403)
    assert root.read(f"{unique}/a").ok(200).data == {"x": "1"}


@pytest.mark.cve("N-032")
@pytest.mark.coffer_only  # OpenBao calls what the client got wrong its own fault
@pytest.mark.parametrize("path, operation, status", [
    ("auth/token/create", "update", 403), ("auth/token/create-orphan", "create", 403), ("sys/mounts", "read", 403),
    ("sys/seal-status", "read", 400), ("sys/wrapping/lookup", "update", 403),
    *(("auth/userpass/login/alice", operation, 400) for operation in ("delete", "revoke", "renew", "rollback", "help", "resolve-role"))])
def test_a_login_in_headers_reaches_logins_and_nothing_else(server, root, path, operation, status):
    before = root.list("auth/token/accessors").data["keys"]
    headers = {"X-Vault-Inline-Auth-Path": path, "X-Vault-Inline-Auth-Operation": operation}
    server.client().request("GET", "cubbyhole/a", headers=headers).refused(status)
    assert root.list("auth/token/accessors").data["keys"] == before
