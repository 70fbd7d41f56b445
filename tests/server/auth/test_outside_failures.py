# SPDX-License-Identifier: Apache-2.0
"""If any outgoing call of a login or renewal fails in any way, the request is either refused or grants exactly the usual rights.

The test records the calls of a successful login. It then injects each fault of lib/relay.py into each call, on a separate mount.
"""
import concurrent.futures
import contextlib
import fnmatch
from collections.abc import Iterator
from dataclasses import dataclass

import pytest

from lib import outside_logins as logins
from lib.certs import Authority
from lib.client import Answer
from lib.company import Caller, Signer
from lib.moto import Moto
from lib.node import Node
from lib.ocsp import Responder
from lib.outside_logins import Login, World
from lib.slapd import Slapd

pytestmark = pytest.mark.coffer_only

METHODS = [logins.Ldap, logins.LdapWithoutBindDn, logins.TokenGroups, logins.Oidc, logins.OidcWithOptionalClaim, logins.Entra, logins.Jwt,
           logins.GitHubMember, logins.Pod, logins.PodOfAnotherStage, logins.IamUser, logins.IamUserOfAnotherPath, logins.Ocsp,
           logins.OcspRevoked, logins.CrlRevoked]

# Without require_groups, these (call, fault) pairs admit the user with a warning: a healthy service can give the same response, and
# it hides only the group that grants.
EXEMPT = {logins.TokenGroups: [("* search <SID=*-2000> *", "no such object")]}

# Refusals that need no line in the log, because the service has given a definite answer about the user.
DEFINITE = [("* bind uid=ann*", "401"), ("* bind ann@*", "401"), ("* bind *ann*", "no such object"), ("* bind *ann*", "unwilling"),
            ("GET /user*", "401"), ("GET /api/v1/*", "missing page"), ("GET /keys", "empty object")]


@pytest.fixture(scope="module")
def world(server: Node, authority: Authority, _moto: Moto, tmp_path_factory: pytest.TempPathFactory) -> Iterator[World]:
    for name, policy in (("grant", logins.GRANT), ("deny", logins.DENY)):
        server.root.write(f"sys/policies/acl/outside-{name}", policy=policy).ok(204)
    company, folder = Signer("Company"), tmp_path_factory.mktemp("outside")
    people = {name: company.issue(name) for name in ("ann", "eve")}
    with _moto.fresh(), contextlib.closing(Slapd(authority, ["ann"], {group: ["ann"] for group in logins.GROUPS})) as directory, \
            contextlib.closing(Responder(company, good=[people["ann"]], revoked=[people["eve"]], valid_min=60)) as responder:
        yield World(server, folder, directory, _moto, company, responder, {name: Caller(server, folder, one) for name, one in people.items()})


@dataclass(frozen=True)
class Cell:
    call: str
    fault: str

    def is_in(self, patterns: list[tuple[str, str]]) -> bool:
        return any(fnmatch.fnmatchcase(self.call, call) and self.fault == fault for call, fault in patterns)


def log_lines(login: Login) -> int:
    return login.world.server.log_file.read_text().count(f"a lookup of {login.accessor} ")


def judge(login: Login, cell: Cell, answer: Answer, earlier: str | None) -> str | None:
    """Returns a description of what is wrong with the outcome, or None if it is correct."""
    if answer.status == 200 and login.rights_of(answer.auth["client_token"]) != login.rights:
        return "other rights, with a warning" if "groups may be missing" in "".join(answer.warnings) else "other rights"
    if earlier and login.rights_of(earlier) != login.rights:
        return "an earlier token has other rights"
    if answer.status != 200 and login.rights and not cell.is_in(DEFINITE) and not log_lines(login):
        return f"nothing is logged of {answer}"
    return None


def run_cell(world: World, method: type[Login], options: dict[str, bool], action: str, cell: Cell) -> str | None:
    with method(world, **options) as login:
        healthy = login.login()
        assert (healthy.status == 200) == bool(login.rights), healthy
        earlier = healthy.auth["client_token"] if login.rights else None
        assert not earlier or (login.rights_of(earlier) == login.rights and not healthy.warnings and not log_lines(login))
        login.relay.recorder.calls.clear()
        login.relay.recorder.spoiled[cell.call] = cell.fault
        answer = login.login() if action == "login" else login.renew(earlier)
        assert cell.call in login.relay.recorder.calls
        return judge(login, cell, answer, earlier)


def record_cells(world: World, method: type[Login], action: str) -> list[Cell]:
    with method(world) as login:
        auth = login.login().auth
        if action == "renewal":
            login.relay.recorder.calls.clear()
            login.renew(auth["client_token"]).ok(200)
        return [Cell(call, fault) for call in dict.fromkeys(login.relay.recorder.calls) for fault in login.relay.faults]


def wrong_cells(world: World, method: type[Login], options: dict[str, bool], action: str, cells: list[Cell]) -> dict[Cell, str]:
    """Runs the cells in parallel, since some wait for a timeout. Returns the verdicts of those that failed."""
    with concurrent.futures.ThreadPoolExecutor(12) as pool:
        cells = sorted(cells, key=lambda cell: cell.fault != "timeout")
        verdicts = pool.map(lambda cell: run_cell(world, method, options, action, cell), cells)
        return {cell: verdict for cell, verdict in zip(cells, verdicts, strict=True) if verdict}


def cases() -> Iterator[object]:
    """Yields a login case for each method, and a renewal case where it applies. JWT and OIDC make no outgoing call at
    a renewal."""
    for method in METHODS:
        yield pytest.param(method, "login", id=f"{method.__name__}-login")
        if method.rights and not issubclass(method, logins.Oidc):
            yield pytest.param(method, "renewal", id=f"{method.__name__}-renewal")


@pytest.mark.parametrize("method, action", list(cases()))
@pytest.mark.parametrize("waits", [False, pytest.param(True, marks=pytest.mark.exhaustive)], ids=["failures", "timeouts"])
def test_an_outside_failure_refuses_or_changes_no_rights(world: World, method: type[Login], action: str, waits: bool) -> None:
    cells = record_cells(world, method, action)
    assert cells
    cells = [cell for cell in cells if (cell.fault == "timeout") == waits]
    exempt = [cell for cell in cells if cell.is_in(EXEMPT.get(method, []))]
    wrong = wrong_cells(world, method, {}, action, cells)
    assert wrong == dict.fromkeys(exempt, "other rights, with a warning"), "\n".join(f"{cell}: {why}" for cell, why in wrong.items())
    assert wrong_cells(world, method, {"require_groups": True}, action, exempt) == {}


def test_ocsp_fail_open_admits_a_revoked_certificate_while_the_responder_fails_and_logs_that(world: World) -> None:
    with logins.OcspRevoked(world, ocsp_fail_open=True) as login:
        login.login().refused(400)
        login.relay.recorder.spoiled[login.relay.recorder.calls[0]] = "500"
        login.login().ok(200)
        assert log_lines(login) == 1
