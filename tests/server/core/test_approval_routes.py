# SPDX-License-Identifier: Apache-2.0
"""Every route, under a policy that controls `*`.

The routes come from the OpenAPI document, so new ones are covered automatically.
"""
import collections
import contextlib
import functools
import re
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from lib.approvals import Held, Office, controlled, held
from lib.client import Answer, Client
from lib.databases import PostgreSQL
from lib.furnished import MARKER, METHODS, Furnished, Route
from lib.process import wait_for
from lib.tenants import ADMIN, records

pytestmark = pytest.mark.coffer_only

EVERYTHING = controlled("*", "create read update patch delete list scan sudo")
# Besides the routes that need no token, only these answer without approval.
EXEMPT = {
    r"\w+ sys/approvals/.*": "The inbox needs no rule, and shows only the caller's own requests and those that they may approve.",
    r"post sys/wrapping/(unwrap|rewrap)": "They refuse a missing wrapping token before they look at the caller.",
}
# These need no token, and describe the mounts in which a token has any right, so that `kv get` can tell a mount's version.
SHOW_MOUNTS = ("sys/internal/ui/mounts", "sys/internal/ui/mounts/{path}", "sys/internal/specs/openapi")
# These are refused with 403, since they cannot be executed later.
REFUSED = {
    r"\w+ sys/(seal|step-down|metrics|in-flight-req|host-info|monitor|config/state/sanitized)": "They are about one node.",
    r"get sys/events/subscribe/.*": "A subscription is a stream.",
    r"\w+ sys/storage/raft/snapshot(-force|-verify|-import.*)?": "A snapshot is too large to store.",
    r"post sys/replication/dr/(primary/demote|secondary/(enable|update-primary|promote|disable))":
        "They end or replace the state that would hold the request.",
    r"post sys/((rekey|rotate|generate-root).*/(update|verify)|namespaces/.*/unseal)":
        "They take key shares, which are never stored.",
    r"post sys/control-group/(authorize|request)": "An approval would need an approval.",
}
# These are held like the others, but their responses are not compared after approval.
NOT_COMPARED = {
    r"post (auth/token/revoke-self|sys/namespaces/api-lock/lock)": "It would end the walk.",
    r"post sys/(capabilities-self|policies/explain-self|policies/who-can)": "They describe the control group.",
    r"get (identity/mfa/keys|sys/expiring)|post sys/leases/lookup":
        "They depend on rights on other paths, which an approval does not give.",
}
IN_MEMORY = ["sys/seal-status", "sys/loggers", "sys/rekey/init", "sys/rotate/root/init", "sys/generate-root/attempt",
             "sys/locked-users", "pki/tidy-status", "transit/cache-config"]
NO_ROUTE = re.compile("unsupported path|cannot write to a path ending in")
RANDOM = re.compile(r"\S*\d\S*|[A-Za-z]{20,}")


def is_in(table: dict[str, str], route: Route) -> bool:
    return any(re.fullmatch(pattern, str(route)) for pattern in table)


def is_held(answer: Answer) -> bool:
    return answer.status == 200 and isinstance(answer.json, dict) and bool(answer.json.get("wrap_info"))


class Site(Furnished):
    """A furnished server, on which Rita has one policy and Ann approves."""

    def __init__(self, nodes: Any, database: PostgreSQL, cleanup: contextlib.ExitStack, policy: str) -> None:
        super().__init__(nodes, database, cleanup)
        self.office = Office(self.root)
        self.ann = self.office.person("ann", groups="security")
        self.rita = self.office.person("rita", policy, token_policies="rita", token_no_default_policy=True)

    def state(self) -> dict[str, object]:
        """All stored records, the settings in memory, and what the outside services have received."""
        return {key: self.root.read(f"sys/raw/{key}").data for key in records(self.root)} | {
            path: (answer.status, answer.data or answer.json) for path in IN_MEMORY for answer in [self.root.read(path)]} | {
            "members": [(one["node_id"], one["voter"]) for one in self.root.read("sys/storage/raft/configuration").data["config"]["servers"]],
            "IAM": len(self.iam.calls()), "other services": self.recorder.received,
            "database": self.database.do("SELECT rolname, rolpassword FROM pg_authid ORDER BY 1")}

    def cancel(self, request: Held) -> None:
        self.root.write("auth/token/revoke-accessor", accessor=request.accessor).ok(204)

    def with_approval(self, answer: Answer) -> Answer:
        request = held(answer)
        assert self.ann.approve(request).ok(200).data["approved"]
        return self.node.client(request.token).write("sys/wrapping/unwrap")


@pytest.fixture(scope="module")
def new_site(shared_nodes: Any) -> Iterator[Callable[[str], Site]]:
    with contextlib.ExitStack() as cleanup:
        yield functools.partial(Site, shared_nodes, cleanup.enter_context(contextlib.closing(PostgreSQL())), cleanup)


@pytest.fixture(scope="module")
def site(new_site: Callable[[str], Site]) -> Site:
    return new_site(EVERYTHING)


# ---- Before approval ----

def outcome(site: Site, method: str, route: Route) -> str:
    """Sends a request as Rita, and cancels it if it is held."""
    answer = site.call(site.rita.client, method, route)
    assert MARKER.encode() not in answer.raw, answer
    if is_held(answer):
        site.cancel(held(answer))
        return "held"
    if answer.status == 405 or NO_ROUTE.search(str(answer.errors)) or (method, answer.status) == ("HEAD", 404):
        return "no route"
    return "refused" if answer.status == 403 else repr(answer)


def leaves(value: object, place: str = "") -> Iterator[str]:
    """Yields the values of a body with their places. Of those that may be random or a time, only the type remains."""
    if isinstance(value, dict) and value:
        for key, member in value.items():
            yield from leaves(member, f"{place}.{RANDOM.sub('*', key)}")
    elif isinstance(value, list) and value:
        for member in value:
            yield from leaves(member, f"{place}[]")
    elif place == ".errors[]" or MARKER in str(value):
        yield f"{place} = {RANDOM.sub('*', str(value))}"
    else:
        is_stable = not isinstance(value, str | int | float) or isinstance(value, bool) or place.endswith("version")
        yield f"{place} = {value if is_stable else type(value).__name__}"


def comparable(answer: Answer) -> dict[str, object]:
    if answer.json and "exceeded the effective max_ttl" in str(answer.json.get("warnings")):  # that depends on the second
        answer.json["warnings"] = None
    body = leaves(answer.json) if answer.json is not None else ["raw" if answer.raw else "empty"]
    return {"status": answer.status, "type": answer.headers.get("Content-Type"), **collections.Counter(body)}


def differences(before: dict[str, object], after: dict[str, object]) -> dict[str, object]:
    return {key: (before.get(key), after.get(key)) for key in before.keys() | after.keys() if before.get(key) != after.get(key)}


def as_lines(found: dict[str, Any]) -> str:
    return "\n".join(f"{key}: {value}" for key, value in found.items())


def test_no_route_reads_or_changes_anything_before_approval(site: Site) -> None:
    before, unexpected = site.state(), {}
    routes = [route for route in site.routes if route.needs_token and not is_in(EXEMPT, route)]
    for route in routes:
        outcomes = {outcome(site, method, route) for method in METHODS[route.operation]} - {"no route"}
        if outcomes != {"refused" if is_in(REFUSED, route) else "held"}:
            unexpected[str(route)] = outcomes
    assert len(routes) > 600
    assert not unexpected, as_lines(unexpected)
    assert not (changes := differences(before, site.state())), as_lines(changes)
    site.with_approval(site.rita.client.write("kv/approved", x="1")).ok(204)
    assert len(differences(before, site.state())) == 1, "the comparison must notice a change"


@pytest.mark.exhaustive
def test_no_undocumented_method_reads_or_changes_anything_before_approval(site: Site) -> None:
    before, documented, unexpected = site.state(), set(map(str, site.routes)), {}
    for route in {route.pattern: route for route in site.routes if route.needs_token and not is_in(EXEMPT, route)}.values():
        methods = [method for operation, methods in METHODS.items() if f"{operation} {route.pattern}" not in documented
                   for method in methods]
        unexpected |= {f"{method} {route.pattern}": found for method in [*methods, "HEAD"]
                       if (found := outcome(site, method, route)) not in ("held", "refused", "no route")}
    assert not unexpected, as_lines(unexpected)
    assert not (changes := differences(before, site.state())), as_lines(changes)


def test_the_exempt_routes_give_a_controlled_token_no_more_than_a_token_without_rights(site: Site) -> None:
    nobody, unexpected = site.office.person("nobody", token_policies="none", token_no_default_policy=True), {}
    for route in (route for route in site.routes if not route.needs_token or is_in(EXEMPT, route)):
        if route.pattern in SHOW_MOUNTS:
            continue
        for method in METHODS[route.operation]:
            answers = [site.call(person.client, method, route) for person in (nobody, site.rita)]
            if is_held(answers[1]):
                site.cancel(held(answers[1]))
            elif answers[1].status < 400 and (found := differences(*map(comparable, answers))):
                unexpected[f"{method} {route.pattern}"] = found
    assert not unexpected, as_lines(unexpected)


def test_each_listed_exception_is_a_route(site: Site) -> None:
    assert [pattern for pattern in EXEMPT | REFUSED if not any(is_in({pattern: ""}, route) for route in site.routes)] == []


# ---- After approval ----

@pytest.mark.parametrize(("prefixes", "at_least"), [
    pytest.param(("kv", "aws/", "database/", "auth/token/", "pki/crl", "sys/leases", "sys/wrapping"), 80, id="some"),
    pytest.param(("",), 450, id="all", marks=pytest.mark.exhaustive)])
def test_an_approved_request_gets_the_response_of_a_server_without_control_groups(
        new_site: Callable[[str], Site], prefixes: tuple[str, ...], at_least: int) -> None:
    free, site = new_site(ADMIN), new_site(EVERYTHING)
    free.rita.client.write("cubbyhole/a", x=MARKER).ok(204)
    site.with_approval(site.rita.client.write("cubbyhole/a", x=MARKER)).ok(204)
    routes = [route for route in site.routes if route.needs_token and route.pattern.startswith(prefixes)
              and not is_in(EXEMPT | REFUSED | NOT_COMPARED, route)]
    unexpected, succeeded = {}, 0
    for route in sorted(routes, key=lambda route: list(METHODS).index(route.operation)):
        for method in METHODS[route.operation]:
            expected, answer = free.call(free.rita.client, method, route), site.call(site.rita.client, method, route)
            answer = site.with_approval(answer) if is_held(answer) else answer
            succeeded += expected.status < 300
            if found := differences(comparable(expected), comparable(answer)):
                unexpected[f"{method} {route.pattern}"] = found
    assert not unexpected, as_lines(unexpected)
    assert succeeded >= at_least


def exactly(answer: Answer) -> tuple[int, str | None, bytes]:
    return answer.status, answer.headers.get("Content-Type"), re.sub(rb'"request_id":"[^"]*"', b"", answer.raw)


@pytest.mark.parametrize(("method", "path"), [
    ("GET", "kv/a"), ("GET", "kv/missing"), ("GET", "kv2/data/a?version=1"), ("GET", "kv2/data/a?version=9"),
    ("LIST", "kv2/metadata"), ("LIST", "kv2/metadata/?after=a&limit=1"), ("SCAN", "kv2/metadata"), ("LIST", "kv/missing"),
    ("GET", "transit/export/encryption-key/a"), ("GET", "transit/export/unknown/a"), ("GET", "sys/mounts"),
    ("GET", "sys/rekey/init"), ("GET", "kv/?list=true"), ("GET", "team/sys/mounts"), ("GET", "auth/userpass/users/A"),
    ("GET", "pki/issuer/default")])
def test_an_approved_read_returns_the_same_bytes_as_an_uncontrolled_one(site: Site, method: str, path: str) -> None:
    assert exactly(site.with_approval(site.rita.client.request(method, path))) == exactly(site.root.request(method, path))


@pytest.mark.parametrize(("content_type", "body"), [
    ("application/json", b'{"n": 1234567890123456789012, "f": 0.10, "e": 1e400, "s": "\\u0000\\ud83d\\ude00", "z": null}'),
    ("application/x-www-form-urlencoded", b"a=1&b=%C3%A9")], ids=["json", "form"])
def test_an_approved_write_stores_the_same_bytes_as_an_uncontrolled_one(
        site: Site, unique: str, content_type: str, body: bytes) -> None:
    def write(client: Client, name: str) -> Answer:
        return client.request("POST", f"kv/{unique}/{name}", raw=body, headers={"Content-Type": content_type})

    write(site.root, "free").ok(204)
    site.with_approval(write(site.rita.client, "approved")).ok(204)
    assert exactly(site.root.read(f"kv/{unique}/approved")) == exactly(site.root.read(f"kv/{unique}/free"))


def test_an_approved_patch_is_merged_into_the_data_of_that_moment(site: Site, unique: str) -> None:
    path = f"kv2/data/{unique}"
    site.root.write(path, data={"removed": "1", "kept": "1"}).ok(200)
    answer = site.rita.client.patch(path, data={"removed": None, "added": "1"})
    site.root.patch(path, data={"kept": "2"}).ok(200)
    assert site.with_approval(answer).ok(200).data["version"] == 3
    assert site.root.read(path).data["data"] == {"kept": "2", "added": "1"}


def test_an_approved_lease_and_token_end_with_the_requester_s_token(site: Site) -> None:
    requester = site.office.log_in("rita")
    lease_id = site.with_approval(requester.write("ssh/creds/a", ip="127.0.0.1")).ok(200).lease_id
    child = site.with_approval(requester.write("auth/token/create")).ok(200).auth
    assert child["entity_id"] == site.rita.entity_id
    site.root.write("sys/leases/lookup", lease_id=lease_id).ok(200)
    site.with_approval(requester.write("auth/token/revoke-self")).ok(204)
    wait_for("the lease is revoked", lambda: site.root.write("sys/leases/lookup", lease_id=lease_id).status == 400)
    site.root.write("auth/token/lookup", token=child["client_token"]).refused(403)
