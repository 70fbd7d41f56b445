# SPDX-License-Identifier: Apache-2.0
"""Logins at a stand-in that has a public issuer's name, on the test's own machine. test_jwt.py has the rules for roles."""
import pathlib
from collections.abc import Iterator
from typing import Any
from urllib.parse import parse_qsl, urlsplit

import pytest

from lib import jwt_auth, oidc, own_machine
from lib.certs import Authority
from lib.client import Answer
from lib.github_actions import ISSUER, ActionsIssuer
from lib.node import Node

pytestmark = pytest.mark.coffer_only

MOUNT = "auth/sso"


@pytest.fixture(scope="module")
def authority(tmp_path_factory: pytest.TempPathFactory) -> Authority:
    return Authority(tmp_path_factory.mktemp("tls"), names=[own_machine.GITHUB_ISSUER])


@pytest.fixture
def issuer(tmp_path: pathlib.Path, authority: Authority) -> Iterator[ActionsIssuer]:
    if not own_machine.is_possible():
        pytest.skip("only root can give a test its own hosts and system folders")
    with own_machine.entered(tmp_path / "machine", authority.ca_file):
        service = ActionsIssuer(authority)
        yield service
        service.close()


@pytest.fixture
def node(issuer: ActionsIssuer, nodes: Any) -> Node:
    made: Node = nodes.node()
    made.start()
    made.ready()
    made.root.write(f"sys/{MOUNT}", type="oidc").ok()
    return made


def test_a_browser_login_at_a_public_issuer_needs_a_role_that_names_an_owner(issuer: ActionsIssuer, node: Node) -> None:
    issuer.answers["/.well-known/openid-configuration"] |= {"authorization_endpoint": f"{ISSUER}/login", "token_endpoint": f"{ISSUER}/token"}

    def log_in() -> Answer:
        asked = dict(parse_qsl(urlsplit(oidc.begin(node, MOUNT)).query))
        issuer.answers["/token"] = {"id_token": issuer.id_token(aud=oidc.CLIENT_ID, nonce=asked["nonce"])}
        return oidc.finish(node, MOUNT, {"state": asked["state"], "code": "c"})
    oidc.make_role(node.root, MOUNT)
    node.root.write(f"{MOUNT}/config", oidc_discovery_url=ISSUER, oidc_client_id=oidc.CLIENT_ID, oidc_client_secret=oidc.SECRET).ok()
    log_in().refused(400, "name an owner")
    node.root.write(f"{MOUNT}/role/staff", bound_claims={"ref_type": "branch"}).refused(400, "name an owner")
    oidc.make_role(node.root, MOUNT, bound_claims={"repository_owner": "acme"})
    node.client(log_in().ok(200).auth["client_token"]).write("auth/token/renew-self").ok(200)


@pytest.mark.parametrize("source", [{"oidc_discovery_url": ISSUER}, {"jwks_url": f"{ISSUER}/.well-known/jwks"}], ids=["discovery", "keys"])
def test_an_enterprise_counts_as_public_unless_it_is_the_bound_issuer(issuer: ActionsIssuer, node: Node, source: dict[str, str]) -> None:
    job = issuer.id_token(iss=f"{ISSUER}/enterprise", aud="coffer")
    jwt_auth.make_role(node.root, MOUNT)
    node.root.write(f"{MOUNT}/config", **source).ok()
    jwt_auth.login(node, MOUNT, job).refused(400, "name an owner")
    node.root.write(f"{MOUNT}/config", **source, bound_issuer=f"{ISSUER}/enterprise").ok()
    jwt_auth.login(node, MOUNT, job).ok(200)
