# SPDX-License-Identifier: Apache-2.0
"""A request does only what its token's policies allow."""
import pytest
from guards.team import SECRET, Team, about, child, inline_login, rule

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


@pytest.mark.parametrize(("first", "second", "listed"), [('"a"', '"b"', "ab"), ("", '"b"', "abc"), ('"a"', "", "abc")])
def test_the_parameter_lists_of_two_policies_add_up(team: Team, first: str, second: str, listed: str) -> None:
    for kind, status in ("allowed", 204), ("denied", 403):
        client = team.with_policies(*(rule("kv/a", "update", f"{kind}_parameters = {{x = [{values}]}}") for values in (first, second)))
        assert "".join(value for value in "abc" if client.write("kv/a", x=value).status == status) == listed


def test_the_limits_of_two_policies_both_hold(team: Team) -> None:
    client = team.with_policies(rule("kv/a", "update", 'denied_parameters = {a = []}\nrequired_parameters = ["c"]'),
                                rule("kv/a", "update", 'denied_parameters = {b = []}\nrequired_parameters = ["d"]'))
    assert [names for names in ("acd", "bcd", "c", "d", "cd") if client.write("kv/a", **dict.fromkeys(names, "1")).status != 403] == ["cd"]


def test_a_denied_parameter_is_denied_in_a_patch(team: Team) -> None:
    team.admin.write("sys/mounts/v2", type="kv-v2").ok()
    team.admin.write("v2/data/a", data=SECRET).ok()
    client = team.with_policies(rule("v2/metadata/a", "patch", "denied_parameters = {max_versions = []}"))
    client.patch("v2/metadata/a", max_versions=1).refused(403)
    client.patch("v2/metadata/a", cas_required=True).ok()


def test_a_denied_object_is_found_inside_objects_and_lists(team: Team) -> None:
    client = team.with_policies(rule("kv/a", "update", 'denied_parameters = {x = [{users = [{role = "admin"}]}]}'))
    for role, status in ("admin", 403), ("guest", 204):
        client.write("kv/a", x={"more": 1, "users": [{"role": "other"}, {"role": role, "name": "ann"}]}).ok(status)


def test_a_policy_with_a_limit_that_cannot_be_read_is_refused(team: Team) -> None:
    long = "x" * 256
    for limit in ('denied_parameters = "a"', 'denied_parameters = {a = "b"}', f"denied_parameters = {{{long} = []}}",
                  'required_parameters = "a"', "required_parameters = [1]", f'required_parameters = ["{long}"]',
                  "min_wrapping_ttl = true", 'min_wrapping_ttl = "soon"', "policy = 1", 'pagination_limit = ""',
                  "pagination_limit = -1", "list_scan_response_keys_filter_path = 1", "expiration = true"):
        assert team.admin.write("sys/policies/acl/bad", policy=rule("kv/*", "list", limit)).status == 400, limit
    for text in 'path "a" "b" { capabilities = ["read"] }', "name { a = 1 }", "#" * (1 << 20) + "\n":
        team.admin.write("sys/policies/acl/bad", policy=text).refused(400)
    team.with_policies('name = "good"\n' + rule("kv/*", "list", 'expiration = ""')).list("kv/").ok(200)


def test_a_change_of_one_of_many_policies_holds_for_the_next_request(team: Team) -> None:
    names = [team.policy(rule("kv/a", "read")) for _ in range(6)]
    client = child(team.admin, policies=names)
    for capability, status in ("read", 200), ("deny", 403), ("read", 200):
        team.admin.write(f"sys/policies/acl/{names[-1]}", policy=rule("kv/a", capability)).ok()
        assert [client.read("kv/a").status for _ in range(3)] == [status] * 3


def test_no_login_yields_a_root_token_or_a_wrapping_token(team: Team) -> None:
    team.log_in("ann")
    for policy in "root", "response-wrapping":
        if team.admin.write("auth/approle/role/ann", token_policies=policy).ok(200, 204, 400).status != 400:
            team.anonymous.write("auth/approle/login", role_id="ann").refused(400, policy)


def test_an_inline_login_has_the_rights_of_its_role_and_gets_no_lease(team: Team) -> None:
    team.log_in("ann", token_policies=team.policy(rule("kv/a", "read") + rule("ssh/*", "update")))
    team.anonymous.request("GET", "kv/a", headers=inline_login("ann")).ok(200)
    team.anonymous.request("DELETE", "kv/a", headers=inline_login("ann")).refused(403)
    team.anonymous.request("GET", "kv/a", headers=inline_login("nobody")).refused(400)
    team.anonymous.request("POST", "ssh/creds/otp", {"ip": "127.0.0.1"}, headers=inline_login("ann")).refused(400, "leases")
    team.anonymous.request("POST", "auth/approle/login", {"role_id": "ann"}, headers=inline_login("nobody")).ok(200)


def test_a_refusal_that_is_too_long_to_explain_has_no_explanation(team: Team) -> None:
    client = team.with_policies(rule("sys/internal/ui/resultant-acl", "read") + rule("kv/short", "list") + rule("kv/" + "x" * 1000, "list"))
    short, long = (set(client.read(f"kv/{name}").refused(403).headers) for name in ("short", "x" * 1000))
    assert long < short
