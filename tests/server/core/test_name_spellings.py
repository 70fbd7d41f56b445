# SPDX-License-Identifier: Apache-2.0
"""Every route with a name in its path, under a wide grant and a rule that guards that name.

The routes come from the OpenAPI document and their second paths from the reference, so new ones are covered automatically.
"""
import contextlib
import json
import pathlib
import re
import zlib
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from lib.approvals import Office, controlled, held
from lib.client import Answer
from lib.databases import PostgreSQL
from lib.furnished import MARKER, Furnished, Route

pytestmark = pytest.mark.coffer_only

Guard = Spelling = Callable[[str], str]

REFERENCE = pathlib.Path(__file__).parents[3] / "docs/reference/api"
ALL = "create read update patch delete list scan sudo"
WIDE = f'path "*" {{ capabilities = {json.dumps(ALL.split())} }}\n'
METHODS = {"get": ("GET", "LIST"), "delete": ("DELETE",), "patch": ("PATCH",), "post": ("POST",)}
CHANGING = re.compile("ttl|used_.*")  # by themselves
COMMON: list[Spelling] = [str.upper, "{}/".format, lambda name: f"%{ord(name[0]):02x}{name[1:]}", "{}/%2e".format]
# Dot segments are encoded, because the HTTP client would resolve plain ones.
RARE: list[Spelling] = [
    "{}//".format, "{}%2F".format, "{}%2f%2f".format, "/{}".format, lambda name: f"%25{ord(name[0]):02x}{name[1:]}",
    "%2e/{}".format, "x/%2e%2e/{}".format, "{}.".format, "{}%20".format, "%20{}".format]
# Routes on which one spelling reaches the guarded thing: the routes, how they spell "a", and the reason.
EXCEPTIONS = [
    (r"sys/(leases/)?revoke-(prefix|force)/\{prefix\}", "a/", "A prefix is no name: each shorter one covers its leases too."),
]


def deny(path: str) -> str:
    return f'path "{path}" {{ capabilities = ["deny"] }}\n'


def control(path: str) -> str:
    return controlled(path, ALL)


def read_only(path: str) -> str:
    return f'path "{path}" {{ capabilities = ["read", "scan"] }}\n'


def is_held(answer: Answer) -> bool:
    return isinstance(answer.json, dict) and bool(answer.json.get("wrap_info"))


def is_carried_out(answer: Answer) -> bool:
    return answer.status < 300 and not is_held(answer)


class Site(Furnished):
    """A furnished server, on which Rita has two policies."""

    def __init__(self, nodes: Any, cleanup: contextlib.ExitStack, folder: pathlib.Path) -> None:
        super().__init__(nodes, cleanup.enter_context(contextlib.closing(PostgreSQL())), cleanup)
        more: dict[str, dict[str, Any]] = {
            "auth/cert/crls/a": {"crl": self.root.read("pki/crl/pem").ok(200).raw.decode()},
            "identity/mfa/login-enforcement/a": {"mfa_method_ids": self.parts["method_id"], "identity_entity_ids": self.ids["entity"]},
            "sys/storage/raft/snapshot-auto/config/a": {"storage_type": "local", "interval": "24h", "path_prefix": str(folder),
                                                        "file_prefix": MARKER, "local_max_space": 10**8}}
        for path, body in more.items():
            self.root.write(path, **body).ok()
        self.bodies |= more
        self.ids |= {kind: self.root.read(f"identity/{kind}/name/a").ok(200).data["id"] for kind in ("entity", "group")}  # the same thing by ID
        office = Office(self.root)
        self.rita = office.person("rita", WIDE, token_policies="rita,apart", token_no_default_policy=True).client
        office.person("ann", groups="security")
        self.named = [route for route in self.routes if route.needs_token and "{" in route.pattern]

    def set_policy(self, text: str, *, is_apart: bool = False) -> None:
        """Beside the wide grant, or in a policy of its own."""
        self.root.write("sys/policies/acl/rita", policy=WIDE + ("" if is_apart else text)).ok()
        self.root.write("sys/policies/acl/apart", policy=text if is_apart else "# empty").ok()

    def send(self, method: str, route: Route, path: str) -> Answer:
        """As Rita. What she writes is new for each path. A held request is cancelled, since their number is limited."""
        other = f"other{zlib.crc32(path.encode())}"
        body = json.loads(json.dumps(self.body(route)).replace(MARKER, other)) if method in ("POST", "PATCH") else None
        if body is not None and path in ("identity/entity", "identity/group"):  # without a name, they create another one
            body["name"] = "a"
        answer = self.rita.request(method, path, body, headers={"Content-Type": "application/merge-patch+json"} if method == "PATCH" else None)
        if is_held(answer):
            self.root.write("auth/token/revoke-accessor", accessor=held(answer).accessor).ok(204)
        return answer

    def respelled(self, route: Route, spell: Spelling) -> Iterator[tuple[str, str]]:
        """For each name in the path: the path with that name respelled, and with a name that was never created."""
        for name in re.finditer(r"\{\w+\}", route.pattern):
            whole = self.path(route)
            start = self.length_of(route, name.start())
            end = self.length_of(route, name.end())
            yield whole[:start] + spell(whole[start:end]) + whole[end:], whole[:start] + spell("zz") + whole[end:]

    def length_of(self, route: Route, end: int) -> int:
        """Where an offset in the route's pattern is in its path."""
        marked = Route(route.operation, route.pattern[:end] + "\0" + route.pattern[end:], (), True)
        return self.path(marked).index("\0")

    def view(self) -> dict[str, object]:
        """What root reads of the objects."""
        paths = {*self.bodies, *(f"identity/{kind}/id/{id}" for kind, id in self.ids.items()), "sys/mounts/a/tune", "sys/auth/a/tune",
                 f"identity/mfa/method/{self.parts['method_id']}", "auth/approle/role/a/role-id"}
        records = {path: self.root.read(path).data or {} for path in paths}
        return {path: {key: data[key] for key in data if not CHANGING.fullmatch(key)} for path, data in records.items()} | {
            "audit": self.root.read("sys/audit").data.get("a/"),
            "lease": self.root.write("sys/leases/lookup", lease_id=self.parts["lease_id"]).status}


@pytest.fixture(scope="module")
def site(shared_nodes: Any, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with contextlib.ExitStack() as cleanup:
        yield Site(shared_nodes, cleanup, tmp_path_factory.mktemp("snapshots"))


# ---- Spellings ----

def evasions(site: Site, route: Route, spellings: list[Spelling]) -> Iterator[str]:
    """A request in another spelling may succeed only if it is about another object: then it does for any name."""
    excepted = [spelled for pattern, spelled, _ in EXCEPTIONS if re.fullmatch(pattern, route.pattern)]
    for method in METHODS[route.operation]:
        for spell in (spell for spell in spellings if spell("a") not in excepted):
            for path, unknown in site.respelled(route, spell):
                answer = site.send(method, route, path)
                if MARKER.encode() in answer.raw or (is_carried_out(answer) and not is_carried_out(site.send(method, route, unknown))):
                    yield f"{method} {path}: {answer.status}"


@pytest.mark.parametrize("spellings", [pytest.param(COMMON, id="common"), pytest.param(RARE, id="rare", marks=pytest.mark.exhaustive)])
@pytest.mark.parametrize("guard", [deny, control])
def test_no_spelling_of_a_name_evades_its_rule(site: Site, guard: Guard, spellings: list[Spelling]) -> None:
    assert len(site.named) > 300
    before, found = site.view(), list[str]()
    for pattern in dict.fromkeys(route.pattern for route in site.named):
        routes = [route for route in site.named if route.pattern == pattern]
        site.set_policy(guard(site.path(routes[0])))
        assert not is_carried_out(site.send(METHODS[routes[0].operation][0], routes[0], site.path(routes[0]))), pattern
        found += [evasion for route in routes for evasion in evasions(site, route, spellings)]
    assert not found, "\n".join(found)
    assert site.view() == before


# ---- Second paths ----

def documented_second_paths(site: Site) -> Iterator[tuple[str, Route, list[tuple[str, Route]]]]:
    """Each route that has second paths in the reference, and those; all with their methods."""
    routes = {(route.operation, route.pattern): route for route in site.routes}

    def find(method: str, pattern: str) -> Route:
        return routes["get" if method in ("LIST", "SCAN") else method.lower(), re.sub("^kv/", "kv2/", pattern)]

    for page in sorted(REFERENCE.glob("*.md")):
        for section in page.read_text().split("\n### `")[1:]:
            for method, seconds in re.findall(r"^Second paths of `(\w+)`: (.*)", section, re.MULTILINE):
                yield (method, find(method, section.split("`")[0]),
                       [(second, find(second, pattern)) for second, pattern in re.findall(r"`(\w+) (\S+)`", seconds)])


NAMED_BY_DEFAULT = {"sys/renew", "sys/leases/renew", "sys/tools/hash"}  # there, only a guard is an exception


def is_taken_by_read_only(site: Site, method: str, route: Route, seconds: list[tuple[str, Route]]) -> bool:
    """A read-only rule takes away no read, and no job that a read of the same path does too, such as aws/creds."""
    return method not in ("GET", "LIST", "SCAN") and not any(other == "GET" and site.path(second) == site.path(route) for other, second in seconds)


@pytest.mark.parametrize("guard, is_apart", [(deny, False), (read_only, False), (control, False), (deny, True), (control, True)])
def test_one_exception_to_a_wide_grant_closes_every_second_path(site: Site, guard: Guard, is_apart: bool) -> None:
    before, documented, still_open = site.view(), list(documented_second_paths(site)), []
    assert len(documented) > 100
    for first_method, route, seconds in documented:
        if guard is read_only and (not is_taken_by_read_only(site, first_method, route, seconds) or site.path(route) in NAMED_BY_DEFAULT):
            continue
        site.set_policy(guard(site.path(route) + "/" * (first_method in ("LIST", "SCAN") and not site.path(route).endswith("/"))), is_apart=is_apart)
        for method, second in seconds:
            answer = site.send(method, second, site.path(second))
            if not (answer.status == 403 or is_held(answer)) or MARKER.encode() in answer.raw:
                still_open.append(f"{first_method} {site.path(route)}: {method} {site.path(second)}")
        assert still_open == []  # an open path may have changed what the next ones need
    assert site.view() == before
