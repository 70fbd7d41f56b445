# SPDX-License-Identifier: Apache-2.0
"""operator import of a random OpenBao: the same requests are sent before and after, and must fare the same.

    COFFER_IMPORT_SEEDS=100-199 build/venv/bin/python -m pytest -c tests/pytest.ini tests/server/importing/test_import_random.py
"""
import dataclasses
import itertools
import random
from collections.abc import Iterator
from typing import Any

import pytest
from server.importing.test_import_limits import report_of, run_import, save

from lib.client import Answer
from lib.node import Bao, Node
from lib.random_tenants import NAME, PEOPLE, RATES, SECRETS, Holder, Tenant, add_rate_limits, add_tenants
from lib.seeds import seeds

pytestmark = pytest.mark.coffer_only

SEEDS = seeds("IMPORT", "1-2")
REQUESTS_PER_HOLDER = 14
BEHIND_PROXY = 'x_forwarded_for_authorized_addrs = "127.0.0.1"\n x_forwarded_for_reject_not_present = false'
BODIES = ({"x": "one"}, {"x": "two"}, {"x": "three"}, {"y": "one"}, {"x": "one", "y": "two"})
OTHER_READS = ("sys/mounts", "sys/policies/acl/p0", "auth/userpass/users/a", "auth/token/roles/bound")
RATED = ("kv/a/a", "kv/a/b", "kv/b/a", "sys/mounts", "auth/userpass/users/a")

# What a request got: nothing if it was refused, else "allowed" and the names that a list has shown.
Grant = frozenset[str]


@dataclasses.dataclass
class Request:
    holder: Holder
    namespace: str
    method: str
    path: str
    body: dict[str, str] | None
    wrap_ttl: str | None
    network: int  # the client is in 10.N.0.0/16
    by_header: bool  # else the namespace is in the path

    def __str__(self) -> str:
        return (f"{self.holder.name} from 10.{self.network}/16: {self.method} {self.path} in {self.namespace!r}, "
                f"body {self.body}, wrapping {self.wrap_ttl}")


Result = tuple[Request, Grant, Grant]  # before and after the import


def some_action(dice: random.Random) -> tuple[str, str, dict[str, str] | None]:
    secret, directory = f"kv/{dice.choice(SECRETS)}", f"kv/{dice.choice(PEOPLE)}/"
    limit = dice.choice(["", "", "?limit=1", "?limit=2", "?limit=3"])
    return dice.choice([
        ("GET", secret, None), ("GET", secret, None), ("POST", secret, dice.choice(BODIES)), ("POST", secret, dice.choice(BODIES)),
        ("POST", directory + "absent", dice.choice(BODIES)), ("DELETE", secret, None), ("LIST", directory + limit, None),
        ("LIST", "auth/userpass/users/" + limit, None), ("GET", dice.choice(OTHER_READS), None)])


def some_requests(dice: random.Random, holder: Holder, namespaces: list[str]) -> Iterator[Request]:
    """Most are to the holder's own namespace and those below it, the others to any."""
    reachable = [path for path in namespaces if path.startswith(holder.namespace)]
    for _ in range(REQUESTS_PER_HOLDER):
        namespace = dice.choice(dice.choice([[holder.namespace], [holder.namespace], reachable, reachable, namespaces]))
        yield Request(holder, namespace, *some_action(dice), wrap_ttl=dice.choice([None] * 9 + ["30s", "5m", "1h"]),
                      network=dice.choice([1, 1, 1, 2, 3]), by_header=dice.random() < 0.5)
    yield Request(holder, holder.namespace, "POST", "auth/token/renew-self", {}, None, dice.choice([1, 3]), True)


class Clients:
    """Sends requests to one server. Each comes from an address of its own, so that no rate limit refuses it."""

    def __init__(self, node: Node) -> None:
        self.node, self.hosts = node, itertools.count(256)
        self.logins: dict[tuple[str, bool], str | None] = {}

    def new_address(self, network: int) -> dict[str, str]:
        return {"X-Forwarded-For": "10.{}.{}.{}".format(network, *divmod(next(self.hosts), 256))}

    def log_in(self, holder: Holder, network: int) -> str | None:
        assert holder.login
        path, body = holder.login
        answer = self.node.client().request("POST", holder.namespace + path, body, headers=self.new_address(network))
        return answer.auth["client_token"] if answer.ok(200, 400, 403).status == 200 else None

    def token_for(self, request: Request) -> str | None:
        """A client in the third network logs in there. Those in the second use the token of a login from the first."""
        key = request.holder.name, request.network == 3
        if request.holder.login and key not in self.logins:
            self.logins[key] = self.log_in(request.holder, 3 if request.network == 3 else 1)
        return request.holder.token or self.logins[key]

    def undo(self, request: Request) -> None:
        """Whether a write needs `create` or `update` must not depend on the requests before it."""
        path = request.namespace + request.path
        if request.method == "DELETE":
            self.node.root.request("POST", path, BODIES[0], headers=self.new_address(9)).ok(204)
        elif path.endswith("/absent"):
            self.node.root.request("DELETE", path, headers=self.new_address(9)).ok(204)

    def send(self, request: Request) -> Answer:
        headers = self.new_address(request.network) | ({"X-Vault-Wrap-TTL": request.wrap_ttl} if request.wrap_ttl else {})
        client = self.node.client(self.token_for(request))
        if request.by_header:
            return client.within(request.namespace).request(request.method, request.path, request.body, headers=headers)
        return client.request(request.method, request.namespace + request.path, request.body, headers=headers)

    def grant(self, request: Request) -> Grant:
        answer = self.send(request).ok(200, 204, 400, 403)
        if answer.status >= 400:
            return frozenset()
        self.undo(request)
        return frozenset(["allowed", *(answer.data or {}).get("keys", [])])

    def passed_of_burst(self, path: str) -> int:
        """How many requests from one address get through: one more than the highest rate if the path has no limit."""
        address = self.new_address(9)
        return sum(self.node.root.request("GET", path, headers=address).ok(200, 429).status == 200 for _ in range(max(RATES) + 1))


def deliberate_difference(tenant: Tenant, request: Request, after: Grant) -> str | None:
    """Why Coffer may grant less than OpenBao."""
    path = request.namespace + request.path.partition("?")[0]
    if after and request.method == "LIST" and request.path.startswith("kv/"):
        return "OpenBao's kv version 1 ignores the limit of a list"
    if request.method == "LIST" and tenant.has_deny_for(request.holder, path.rstrip("/")):
        return "a deny for a directory without its slash holds for its list too (lib/policy_model.py)"
    if tenant.denies_by_template(request.holder, path):
        return "a rule whose template cannot be filled fails closed (docs/using/identity.md)"
    return None


def describe(tenants: dict[str, Tenant], found: list[Result]) -> str:
    lines = [f"{request}: {sorted(before) or 'refused'} before, {sorted(after) or 'refused'} after" for request, before, after in found]
    holder = found[0][0].holder
    rules = (" ".join(str(rule).split()) for rule in tenants[holder.namespace].rules_of(holder))
    return "\n".join([f"{len(found)} requests", *lines[:10], f"The rules of {holder.name}, with {holder.values}:", *rules])


def lost_restrictions(bao: Node, coffer: Node, file: Any) -> list[str]:
    return sorted(row["name"] for row in report_of(run_import(coffer, bao, file, "-check", "-format=json"))["lost_restrictions"])


def disable_the_locked_out(bao: Node, coffer: Node, tenants: list[Tenant]) -> list[str]:
    """The import must name each policy whose template locks somebody out. Follows its advice, and returns those names."""
    names = sorted(f"{tenant.path}sys/policies/acl/{name}#templates" for tenant in tenants for name in tenant.policies_that_lock_out())
    assert lost_restrictions(bao, coffer, save(bao)) == names
    for tenant in tenants:
        for holder in tenant.holders:
            if tenant.has_forbidden_value(holder) and set(holder.policies) & set(tenant.policies_that_lock_out()):
                tenant.admin.write(f"identity/entity/name/{holder.values[NAME]}", disabled=True).ok()
    return names


def stop_at_control_groups(bao: Node, coffer: Node, tenants: list[Tenant]) -> None:
    """Coffer has no control groups, so the import must refuse. They are then removed from OpenBao, not accepted."""
    controlled = [(tenant, tenant.add_control_group()) for tenant in tenants]
    file, names = save(bao), sorted(f"{tenant.path}sys/policies/acl/{name}" for tenant, name in controlled)
    refused = run_import(coffer, bao, file)
    assert refused.returncode == 2 and "nothing was imported" in refused.stderr, refused.stdout + refused.stderr
    assert "kv/" not in coffer.root.read("sys/mounts").ok(200).data
    assert [name for name in lost_restrictions(bao, coffer, file) if not name.endswith("#templates")] == names
    for tenant, name in controlled:
        tenant.write_policy(name)


def observe(node: Node, requests: list[Request], namespaces: list[str]) -> tuple[list[Grant], dict[str, int]]:
    clients = Clients(node)
    grants = [clients.grant(request) for request in requests]
    return grants, {namespace + path: clients.passed_of_burst(namespace + path) for namespace in namespaces for path in RATED}


def compare(tenants: dict[str, Tenant], requests: list[Request], before: list[Grant], after: list[Grant]) -> list[Result]:
    results = list(zip(requests, before, after, strict=True))
    widened = [(request, old, new) for request, old, new in results if new - old]
    assert not widened, describe(tenants, widened)
    narrowed = [(request, old, new) for request, old, new in results
                if old - new and not deliberate_difference(tenants[request.holder.namespace], request, new)]
    assert not narrowed, describe(tenants, narrowed)
    return results


@pytest.mark.parametrize("seed", SEEDS)
def test_the_import_allows_nothing_that_was_refused_and_keeps_what_was_allowed(nodes: Any, seed: int) -> None:
    dice = random.Random(seed)
    bao, coffer = nodes.node(cls=Bao, listener_extra=BEHIND_PROXY), nodes.node(listener_extra=BEHIND_PROXY)
    for node in bao, coffer:
        node.start()
        node.ready()
    tenants = add_tenants(dice, bao.root)
    namespaces = list(tenants)
    if seed % 2:
        stop_at_control_groups(bao, coffer, dice.sample(list(tenants.values()), 2))
    accepted = [f"-accept={name}" for name in disable_the_locked_out(bao, coffer, list(tenants.values()))]
    limits = add_rate_limits(dice, bao.root, namespaces)
    requests = [request for tenant in tenants.values() for holder in tenant.holders for request in some_requests(dice, holder, namespaces)]

    file = save(bao)
    before, rates_before = observe(bao, requests, namespaces)
    bao.kill()
    report_of(run_import(coffer, bao, file, "-format=json", *accepted))
    coffer.keys = bao.keys
    after, rates_after = observe(coffer, requests, namespaces)

    results = compare(tenants, requests, before, after)
    assert rates_after == rates_before, limits

    allowed = [request for request, old, new in results if old and new]
    print(f"{len(requests)} requests: {sum(map(bool, before))} allowed before, {len(allowed)} of them after; accepted: {len(accepted)}")
    assert len(allowed) > 0.15 * len(requests)
    assert before.count(frozenset()) > 0.15 * len(requests)
    assert any(request.namespace != request.holder.namespace for request in allowed)
    assert min(rates_before.values()) <= max(RATES)
