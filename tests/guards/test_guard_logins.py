# SPDX-License-Identifier: Apache-2.0
"""The roles of auth methods, and what a login returns."""
import pytest
from guards.team import Team, child

from lib.client import Client
from lib.company import Signer

ROLES: dict[str, tuple[str, dict[str, str]]] = {
    "approle": ("role", {}),
    "cert": ("certs", {"certificate": Signer("Company").pem}),
    "jwt": ("role", {"role_type": "jwt", "user_claim": "sub", "bound_subject": "app"}),
    "userpass": ("users", {"password": "secret"}),
}
BAD_LIMITS = [{"token_bound_cidrs": "10.0.0.0/99"}, {"token_num_uses": -1}, {"token_type": "other"},
              {"token_ttl": "2h", "token_max_ttl": "1h"}, {"token_type": "batch", "token_num_uses": 1}]


@pytest.mark.parametrize("method", ROLES)
def test_a_role_with_an_invalid_limit_is_not_stored(team: Team, method: str) -> None:
    folder, fields = ROLES[method]
    team.admin.write("sys/auth/m", type=method).ok()
    for limit in BAD_LIMITS:
        team.admin.write(f"auth/m/{folder}/app", **fields, **limit).refused(400)
        team.admin.read(f"auth/m/{folder}/app").refused(404)
    team.admin.write(f"auth/m/{folder}/app", **fields).ok()
    stored = team.admin.read(f"auth/m/{folder}/app").ok(200).data
    for limit in BAD_LIMITS:
        team.admin.write(f"auth/m/{folder}/app", **fields, **limit).refused(400)
        assert team.admin.read(f"auth/m/{folder}/app").ok(200).data == stored


def test_a_login_names_the_policies_of_its_token(team: Team) -> None:
    team.log_in("app")
    assert team.anonymous.write("auth/approle/login", role_id="app").ok(200).auth["token_policies"] == ["admin", "default"]


def test_only_the_deprecated_name_of_a_role_field_is_warned_of(team: Team) -> None:
    team.log_in("app")
    assert "deprecated" in team.admin.read("auth/approle/role/app/bound-cidr-list").ok(200).warnings[0]
    assert not team.admin.read("auth/approle/role/app/secret-id-bound-cidrs").ok(200).warnings


@pytest.mark.parametrize(("limit", "within", "beyond", "status", "reason"), [
    ("num_uses", 2, 3, 400, "cannot be higher"), ("num_uses", 1, 0, 400, "cannot be higher"),
    ("ttl", "1h", "61m", 400, "cannot be longer"), ("ttl", "1m", 0, 400, "cannot be longer"),
    ("cidr_list", "127.0.0.0/16", "10.0.0.0/16", 500, "subset"), ("token_bound_cidrs", "127.0.0.0/16", "0.0.0.0/0", 500, "subset")])
def test_a_secret_id_cannot_exceed_the_limits_of_its_role(team: Team, limit: str, within: object, beyond: object, status: int, reason: str) -> None:
    team.admin.write("auth/approle/role/app", secret_id_num_uses=2, secret_id_ttl="1h", secret_id_bound_cidrs="127.0.0.0/8",
                     token_bound_cidrs="127.0.0.0/8").ok()
    team.admin.write("auth/approle/role/app/secret-id", **{limit: beyond}).refused(status, reason)
    team.admin.write("auth/approle/role/app/secret-id", **{limit: within}).ok(200)


@pytest.mark.parametrize("route", ["ann/password", "ann", "ANN/password"])
def test_only_a_recent_login_changes_its_own_password(team: Team, route: str) -> None:
    def log_in(password: str) -> Client:
        return team.client(team.anonymous.write("auth/userpass/login/ann", password=password).ok(200).auth["client_token"])

    team.admin.write("sys/auth/userpass", type="userpass").ok()
    team.admin.write("auth/userpass/users/ann", password="first-password", token_policies="admin").ok()
    team.admin.write("auth/userpass/users/bob", password="first-password").ok()
    path, stale = f"auth/userpass/users/{route}", log_in("first-password")
    team.pass_time(290)
    stale.write(path, password="second-password").ok(204)
    team.pass_time(20)
    for token in stale, child(stale), child(stale, type="batch"):
        token.write(path, password="third-password").refused(400, "log in again")
        token.write(path, password_hash="$2a$10$" + "a" * 53).refused(400, "log in again")
    stale.write("auth/userpass/users/ann", password="second-password", token_ttl="1h").ok(204)
    stale.write("auth/userpass/users/bob/password", password="third-password").ok(204)
    log_in("second-password").write(path, password="third-password").ok(204)
    log_in("third-password")
