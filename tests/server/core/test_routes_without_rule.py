# SPDX-License-Identifier: Apache-2.0
"""Every route, called with a token that has no policy but belongs to a privileged entity.

The routes come from the OpenAPI document, which is made from the route tables. All of them are called, so a new one that needs
no rule is covered automatically, whichever flag frees it.
"""
import contextlib
import re
from collections.abc import Iterator
from typing import Any

import pytest

from lib.approvals import Office, Person, controlled, held
from lib.client import Answer, Client
from lib.databases import PostgreSQL
from lib.furnished import MARKER, METHODS, TEXT, Furnished, Route
from lib.tenants import records

pytestmark = pytest.mark.coffer_only

EVERYTHING = 'path "*" { capabilities = ["create", "read", "update", "patch", "delete", "list", "scan", "sudo"] }'
REFUSED_BY_POLICY = ["1 error occurred:\n\t* permission denied\n\n"]
# These may return the marker.
PUBLIC = {
    r"get pki/(ca|ca_chain|cert|crl|issuer/\{issuer_ref\}/(json|pem|der|crl))(/.*)?":
        "Certificates and revocation lists are public, and have it in their subject.",
}
# These records may change.
BOOKKEEPING = {
    r"logical/[^/]+/lockout/user/.*": "A failed login is counted.",
    r"logical/[^/]+/(lists|deltas|sizes)/.*": "Reading a revocation list that is out of date rebuilds it.",
}


class Site(Furnished):
    """Rita's write of a marked secret is held, and Ann may approve it. Both are administrators, and have a second factor."""

    def __init__(self, nodes: Any, cleanup: contextlib.ExitStack) -> None:
        super().__init__(nodes, cleanup.enter_context(contextlib.closing(PostgreSQL())), cleanup)
        office = Office(self.root)
        self.people = {name: office.person(name, EVERYTHING + controlled("kv/held", "create"), groups)
                       for name, groups in (("rita", ""), ("ann", "security"))}
        for person in self.people.values():
            person.client.write("cubbyhole/a", x=MARKER).ok()
            person.client.write("identity/mfa/method/totp/generate", method_id=self.fields["method_id"]).ok(200)
        self.request = held(self.people["rita"].client.write("kv/held", password=MARKER))

    def state(self) -> dict[str, object]:
        return {key: self.root.read(f"sys/raw/{key}").data for key in records(self.root)}

    def answers(self, client: Client, route: Route, person: Person) -> Iterator[Answer]:
        """Calls a route about other people's objects, and again about those of the token's entity."""
        own = {"accessor": self.request.accessor, "entity_id": person.entity_id}
        for method in METHODS[route.operation]:
            yield self.call(client, method, route)
        if route.operation == "post" and own.keys() & set(route.fields):
            yield client.write(self.path(route), **self.body(route) | {name: own[name] for name in own if name in route.fields})


@pytest.fixture(scope="module")
def site(shared_nodes: Any) -> Iterator[Site]:
    with contextlib.ExitStack() as cleanup:
        yield Site(shared_nodes, cleanup)


def has_marker(answer: Answer) -> bool:
    return MARKER.encode() in answer.raw or TEXT.encode() in answer.raw


def not_in(exceptions: dict[str, str], found: set[str]) -> list[str]:
    return sorted(name for name in found if not any(re.fullmatch(pattern, name) for pattern in exceptions))


@pytest.mark.parametrize("name", ["rita", "ann"], ids=["requester", "approver"])
def test_no_route_gives_a_token_without_policies_a_secret_or_lets_it_change_anything(site: Site, name: str) -> None:
    person = site.people[name]
    job = site.node.client(person.client.write("auth/token/create", policies=["none"], no_default_policy=True).ok(200).auth["client_token"])
    before, need_no_rule, leaks = site.state(), set(), set()
    for route in site.routes:
        for answer in site.answers(job, route, person):
            if answer.status not in (404, 405) and (answer.status, answer.errors) != (403, REFUSED_BY_POLICY):
                need_no_rule.add(str(route))
            assert b"PRIVATE KEY" not in answer.raw, route
            if has_marker(answer):
                leaks.add(str(route))
    after = site.state()
    assert {"post sys/approvals/lookup", "post sys/kv/move", "get identity/mfa/keys", "get sys/health"} <= need_no_rule
    changes = {key for key in before.keys() | after.keys() if before.get(key) != after.get(key)}
    assert (not_in(PUBLIC, leaks), not_in(BOOKKEEPING, changes)) == ([], [])
    assert leaks, "the public certificates show that a marker is noticed"
