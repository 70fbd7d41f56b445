# SPDX-License-Identifier: Apache-2.0
"""Policies and configuration files may be written as loosely as OpenBao allows."""
import json
from pathlib import Path

import pytest

from lib.client import Client
from lib.node import Node

TWICE = 'path "a" {{\n  capabilities = {}\n  capabilities = {}\n}}'
PASSWORD_POLICY = '{"length": 20, "rule": [{"charset": {"charset": "ab,]",}},],}'


def token_with(root: Client, name: str, policy: str) -> str:
    root.write(f"sys/policies/acl/{name}", policy=policy).ok()
    assert root.read(f"sys/policies/acl/{name}").ok(200).data["policy"] == policy
    return root.write("auth/token/create", policies=[name]).ok(200).auth["client_token"]


@pytest.mark.parametrize("policy, path, granted", [
    (TWICE.format('["read"]', '["list"]'), "a", ["list", "read"]),
    (TWICE.format('["read"]', "[]"), "a", ["read"]),
    (TWICE.format('["deny"]', '["read"]'), "a", ["deny"]),
    (TWICE.format('["read"]', '["deny"]'), "a", ["deny"]),
    ('{"path": {"a": {"capabilities": ["read",\r\n],},},},', "a", ["read"]),
    ('{"path": [{"a,}": {"comment": "\\",]\\\\", "capabilities": ["read"]}},]}', "a,}", ["read"])])
def test_a_loosely_written_policy_grants_what_it_says(root: Client, unique: str, policy: str, path: str, granted: list[str]) -> None:
    token = token_with(root, unique, policy)
    assert root.write("sys/capabilities", token=token, paths=[path]).ok(200).data["capabilities"] == granted


def test_required_parameters_that_are_listed_twice_are_all_required(server: Node, unique: str) -> None:
    server.root.write(f"sys/mounts/{unique}", type="kv").ok()
    policy = f'path "{unique}/a" {{ capabilities = ["create"], required_parameters = ["x"], required_parameters = ["y"] }}'
    client = server.client(token_with(server.root, unique, policy))
    client.write(f"{unique}/a", x=1).refused(403)
    client.write(f"{unique}/a", y=1).refused(403)
    client.write(f"{unique}/a", x=1, y=1).ok()


@pytest.mark.parametrize("policy", [TWICE.format('["read"]', '"list"'), TWICE.format('"read"', '["list"]'),
                                    TWICE.format('["read"]', '["nonsense"]'), '{"path": {"a": {,}}}', '{"path": "\\'])
def test_other_mistakes_are_still_refused(root: Client, unique: str, policy: str) -> None:
    root.write(f"sys/policies/acl/{unique}", policy=policy).refused(400, "failed to parse policy")


def test_a_password_policy_may_have_trailing_commas(root: Client, unique: str) -> None:
    root.write(f"sys/policies/password/{unique}", policy=PASSWORD_POLICY).ok()
    assert set(root.read(f"sys/policies/password/{unique}/generate").ok(200).data["password"]) <= set("ab,]")


@pytest.mark.coffer_only
def test_a_configuration_file_may_have_trailing_commas(server: Node, tmp_path: Path) -> None:
    config = {"storage": {"raft": {"path": str(tmp_path), "node_id": "a"}}, "api_addr": "http://127.0.0.1:8200",
              "cluster_addr": "https://127.0.0.1:8201", "listener": [{"tcp": {"address": "127.0.0.1:8200", "tls_disable": True}}]}
    (tmp_path / "a.json").write_text(json.dumps(config).replace("}", ",}").replace("]", ",]"))
    done = server.cli("operator", "validate-config", f"-config={tmp_path}/a.json")
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.coffer_only
def test_a_key_that_a_json_policy_has_twice_gets_a_warning(server: Node, unique: str) -> None:
    once = '{"path": {"a": {"capabilities": ["deny"],}}}'
    assert server.cli("policy", "write", unique, "-", token=server.keys.root_token, stdin=once).stderr == ""
    done = server.cli("policy", "write", unique, "-", token=server.keys.root_token, stdin=once.replace(",", ', "capabilities": ["read"],'))
    assert done.returncode == 0 and "a key appears twice. Only its last value grants" in done.stderr
