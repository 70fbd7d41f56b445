# SPDX-License-Identifier: Apache-2.0
"""A request does only what its token's policies allow."""
from guards.team import SECRET, Team, about, rule

OPERATIONS = {"read": ("GET", "kv/a"), "update": ("POST", "kv/a"), "create": ("POST", "kv/new"), "list": ("LIST", "kv/"),
              "delete": ("DELETE", "kv/a")}


def test_nothing_is_served_without_a_valid_token(team: Team) -> None:
    for client in team.anonymous, team.client("wrong"), team.client(about(team.admin)["accessor"]):
        for method, path in OPERATIONS.values():
            client.request(method, path, SECRET).refused(403)


def test_a_capability_allows_its_own_operation_and_no_other(team: Team) -> None:
    for capability in OPERATIONS:
        client = team.with_policies(rule("kv/*", capability))
        assert [name for name, request in OPERATIONS.items() if client.request(*request, SECRET).status != 403] == [capability]


def test_a_protected_path_needs_sudo_besides_its_capability(team: Team) -> None:
    for capabilities, status in ("list", 403), ("sudo", 403), ("list sudo", 200):
        team.with_policies(rule("auth/token/accessors/*", capabilities)).list("auth/token/accessors").ok(status)
