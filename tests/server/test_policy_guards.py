# SPDX-License-Identifier: Apache-2.0
"""Rules that restrict hold whatever their templates are filled with, and for as long and as far as they say."""
from collections.abc import Callable

import pytest

from lib.client import Client
from lib.node import Node

pytestmark = pytest.mark.coffer_only

PolicyToken = Callable[..., Client]
PLACE = "{{identity.entity.metadata.k}}"


@pytest.fixture
def kv(root: Client, unique: str) -> str:
    root.write(f"sys/mounts/{unique}", type="kv").ok(204)
    return unique


def rule(path: str, *capabilities: str, more: str = "") -> str:
    return f'path "{path}" {{ capabilities = {list(capabilities)} {more} }}\n'.replace("'", '"')


# ---- Templates ----

def person(server: Node, name: str, policy: str, value: str | None, **options: bool) -> Client:
    """A token with the policy, of an entity whose metadata k is the value."""
    root = server.root
    root.write(f"sys/policies/acl/{name}", policy=policy, **options).ok(204)
    root.write(f"auth/token/roles/{name}", allowed_entity_aliases=name, allowed_policies=name).ok()
    auth = root.write(f"auth/token/create/{name}", entity_alias=name).ok(200).auth
    root.write(f"identity/entity/id/{auth['entity_id']}", metadata={"other": "1"} if value is None else {"k": value}).ok()
    return server.client(auth["client_token"])


@pytest.mark.parametrize("value", ["c+d", "+", "*", "c/d", "c{{d", "", None])
def test_a_denial_whose_template_cannot_be_filled_denies_all_that_it_could_match(server: Node, kv: str, value: str | None) -> None:
    client = person(server, kv, rule(f"{kv}/*", "read", "list") + rule(f"{kv}/{PLACE}/private", "deny"), value)
    for place in ("c+d", "c/d", "e"):
        client.read(f"{kv}/{place}/private").refused(403)
        client.list(f"{kv}/{place}/private").refused(403)
        client.read(f"{kv}/{place}/public").refused(404)
    assert client.write("sys/capabilities-self", paths=f"{kv}/e/private").ok(200).data["capabilities"] == ["deny"]


def test_a_denial_whose_template_is_filled_denies_that_place_alone(server: Node, root: Client, kv: str) -> None:
    client = person(server, kv, rule(f"{kv}/*", "read") + rule(f"{kv}/{PLACE}/*", "deny"), "e")
    entity = client.read("auth/token/lookup-self").ok(200).data["entity_id"]
    for value, statuses in (("e", [403, 404]), ("c+d", [403, 403]), ("f", [404, 403])):
        root.write(f"identity/entity/id/{entity}", metadata={"k": value}).ok()
        assert [client.read(f"{kv}/{place}/x").status for place in "ef"] == statuses


def test_a_token_without_an_entity_does_not_escape_a_denial(policy_token: PolicyToken, kv: str) -> None:
    client = policy_token(rule(f"{kv}/*", "read") + rule(f"{kv}/{PLACE}/*", "deny"))
    assert [client.read(f"{kv}/{path}").status for path in ("e/x", "e")] == [403, 404]


@pytest.mark.parametrize(("value", "status"), [("c+d", 403), (None, 204)])
def test_a_narrower_rule_with_a_refused_value_does_not_give_way_to_a_wider_one(server: Node, kv: str, value: str | None, status: int) -> None:
    client = person(server, kv, rule(f"{kv}/*", "create", "update") + rule(f"{kv}/{PLACE}/*", "read"), value)
    assert client.write(f"{kv}/c+d/x", a="1").status == status
    client.write(f"{kv}/e/x", a="1").ok(204)


def test_a_policy_that_accepts_slashes_denies_that_place_alone(server: Node, kv: str) -> None:
    client = person(server, kv, rule(f"{kv}/*", "read") + rule(f"{kv}/{PLACE}/*", "deny"), "c/d", allow_slashes_in_identity_templates=True)
    assert [client.read(f"{kv}/{place}/x").status for place in ("c/d", "e")] == [403, 404]
