# SPDX-License-Identifier: Apache-2.0
"""Logins whose groups cannot be looked up in the usual way: userinfo fails, or a directory has no userPrincipalName."""
import contextlib
from collections.abc import Iterator
from typing import Any
from urllib.parse import parse_qsl, urlsplit

import pytest

from lib import jwt_auth
from lib.client import Answer
from lib.importing import report_of, run_import, save, started
from lib.node import Bao, Node
from lib.oidc import CLIENT_ID, SECRET, Liar, begin, finish, make_role
from lib.relay import UpnRelay
from lib.slapd import BASE, PASSWORD, Slapd, entry

pytestmark = pytest.mark.coffer_only

ROLE = "auth/oidc/role/staff"


@pytest.fixture
def node(nodes: Any) -> Node:
    return started(nodes.node())


@pytest.fixture
def provider() -> Iterator[Liar]:
    """Its userinfo always answers 401."""
    liar = Liar()
    liar.service.answers["/info"] = lambda _: (401, {})
    with contextlib.closing(liar.service):
        yield liar


def set_up_oidc(node: Node, provider: Liar) -> None:
    node.root.write("sys/auth/oidc", type="oidc").ok()
    node.root.write("auth/oidc/config", oidc_discovery_url=provider.url, oidc_client_id=CLIENT_ID, oidc_client_secret=SECRET).ok()
    make_role(node.root, "auth/oidc", groups_claim="groups")


def log_in(node: Node, provider: Liar, **claims: Any) -> Answer:
    query = dict(parse_qsl(urlsplit(begin(node, "auth/oidc")).query))
    provider.nonce, provider.claims = query["nonce"], claims
    return finish(node, "auth/oidc", {"state": query["state"], "code": "c"})


def test_an_imported_role_that_is_written_back_still_admits_when_userinfo_fails(nodes: Any, provider: Liar) -> None:
    bao, node = started(nodes.node(cls=Bao)), started(nodes.node())
    set_up_oidc(bao, provider)
    report_of(run_import(node, bao, save(bao), "-format=json"))
    node.keys = bao.keys
    role = node.root.read(ROLE).ok(200).data
    role["allowed_redirect_uris"].append("http://localhost:8251/oidc/callback")
    node.root.write(ROLE, **role).ok()
    log_in(node, provider, groups=["a"]).ok(200)
    log_in(node, provider).refused(400, "claim not found in token")
    node.root.write(ROLE, require_groups=True).ok()
    log_in(node, provider, groups=["a"]).refused(400, "userinfo failed")
    node.root.write(ROLE, **node.root.read(ROLE).data).ok()
    log_in(node, provider, groups=["a"]).refused(400, "userinfo failed")


def test_an_explicit_require_groups_false_admits_a_user_without_groups_when_userinfo_fails(node: Node, provider: Liar) -> None:
    set_up_oidc(node, provider)
    node.root.write(ROLE, require_groups=False).ok()
    assert log_in(node, provider).ok(200).warnings


def test_writing_back_a_role_does_not_waive_its_groups(node: Node, provider: Liar) -> None:
    set_up_oidc(node, provider)
    node.root.write(ROLE, **node.root.read(ROLE).data).ok()
    log_in(node, provider).refused(400, "userinfo failed")


def test_a_waiver_lifts_no_denial_where_another_role_requires_groups(node: Node, provider: Liar) -> None:
    set_up_oidc(node, provider)
    node.root.write(ROLE, require_groups=False).ok()
    jwt_auth.make_role(node.root, "auth/oidc", groups_claim="groups", require_groups=True, token_policies="yes")
    node.root.write("sys/policies/acl/yes", policy='path "kv/a" { capabilities = ["read"] }').ok()
    node.root.write("sys/policies/acl/no", policy='path "kv/*" { capabilities = ["deny"] }').ok()
    group = node.root.write("identity/group", type="external", policies="no").ok(200).data["id"]
    node.root.write("identity/group-alias", name="a", canonical_id=group, mount_accessor=node.root.read("sys/auth/oidc").data["accessor"]).ok()
    log_in(node, provider).ok(200)
    log_in(node, provider, groups=["a"]).ok(200)
    log_in(node, provider).refused(400, 'restrictions of policy "no"')


def test_with_upndomain_a_userfilter_finds_the_users_own_entry_and_no_other(node: Node) -> None:
    with contextlib.closing(Slapd(node.authority, ["ann", "bob", "eve"], {})) as directory, contextlib.closing(UpnRelay(directory)) as relay:
        directory.modify(entry(f"cn=dev,ou=Groups,{BASE}", "posixGroup", cn="dev", gidNumber="1", memberUid="ann").replace("\n", "\nchangetype: add\n", 1))
        for name, mail in ("ann", "ann"), ("bob", "eve"):
            directory.modify(f"dn: {directory.dn(name)}\nchangetype: modify\nadd: mail\nmail: {mail}@example.org\n")
        directory.modify(f"dn: {directory.dn('bob')}\nchangetype: modify\nreplace: userPassword\nuserPassword: another\n")
        node.root.write("sys/auth/ldap", type="ldap").ok()
        node.root.write("auth/ldap/groups/dev", policies="dev").ok()

        def login(name: str, userfilter: str, password: str = PASSWORD) -> Answer:
            node.root.write("auth/ldap/config", url=relay.url, upndomain="example.org", userdn=f"ou=People,{BASE}", userfilter=userfilter,
                            groupdn=f"ou=Groups,{BASE}", groupfilter="(memberUid={{.Username}})").ok()
            return node.client().write(f"auth/ldap/login/{name}", password=password)

        by_mail = "(mail={{.Username}})"
        auth = login("ann", by_mail).ok(200).auth
        assert auth["policies"] == ["default", "dev"]
        node.client(auth["client_token"]).write("auth/token/renew-self").ok(200)
        aliases = node.root.read(f"identity/entity/id/{auth['entity_id']}").data["aliases"]
        assert [alias["name"] for alias in aliases] == ["ann@example.org"]
        login("eve", by_mail).refused(400, "failed to bind as user")  # the entry is bob's
        login("bob", by_mail, "another").refused(400, "failed to bind as user")  # no entry matches
        login("ann", "(|(mail={{.Username}})(uid=eve))").refused(400, "failed to bind as user")  # two match
        login("eve", "(uid=ann)").refused(400, "failed to bind as user")  # it does not name the user
