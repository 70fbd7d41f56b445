# SPDX-License-Identifier: Apache-2.0
"""operator import of a random OpenBao: the same requests are sent before and after, and must have the same outcome.

COFFER_IMPORT_SEEDS=100-199 build/venv/bin/python -m pytest -c tests/pytest.ini tests/server/importing/test_import_random.py
"""
import random
from typing import Any

import pytest

from lib.importing import report_of, run_import, save
from lib.node import Bao, Node
from lib.random_requests import BEHIND_PROXY, SEEDS, Grant, Request, Result, describe, lost_restrictions, observe, some_requests
from lib.random_tenants import NAME, RATES, Tenant, add_rate_limits, add_tenants

pytestmark = pytest.mark.coffer_only


def deliberate_difference(tenant: Tenant, request: Request, after: Grant, warned: set[str]) -> str | None:
    """Returns the reason why Coffer may grant less than OpenBao for this request, or None if it may not."""
    path = request.namespace + request.path.partition("?")[0]
    if after and request.method == "LIST" and request.path.startswith("kv/"):
        return "OpenBao's kv version 1 ignores the limit of a list"
    if request.method == "LIST" and tenant.has_deny_for(request.holder, path.rstrip("/")):
        return "a deny for a directory without its slash holds for its list too (lib/policy_model.py)"
    if tenant.has_deny_inside_grant(request.holder, path):
        return "a deny that lies wholly inside a grant beats it (docs/using/policies.md)"
    if tenant.denies_by_template(request.holder, path):
        return "a rule whose template cannot be filled fails closed (docs/using/identity.md)"
    if any(f"{tenant.path}sys/policies/acl/{name}#exceptions" in warned for name in tenant.policies_with_an_exception(request.holder, path, request.method)):
        return "an exception that had no effect now has one, and the import has warned of its policy"
    return None


def disable_the_locked_out(bao: Node, coffer: Node, tenants: list[Tenant]) -> list[str]:
    """Checks that the import names each policy whose template locks a user out, and disables those users as it advises. Returns
    the lost restrictions to accept."""
    names = sorted(f"{tenant.path}sys/policies/acl/{name}#templates" for tenant in tenants for name in tenant.policies_that_lock_out())
    lost = lost_restrictions(bao, coffer, save(bao))
    assert [name for name in lost if not any(name in tenant.possible_slash_reports() for tenant in tenants)] == names
    for tenant in tenants:
        for holder in filter(tenant.is_locked_out, tenant.holders):
            tenant.admin.write(f"identity/entity/name/{holder.values[NAME]}", disabled=True).ok()
    return lost


def compare(tenants: dict[str, Tenant], requests: list[Request], before: list[Grant], after: list[Grant], warned: set[str]) -> list[Result]:
    results = list(zip(requests, before, after, strict=True))
    widened = [(request, old, new) for request, old, new in results if new - old]
    assert not widened, describe(tenants, widened)
    narrowed = [(request, old, new) for request, old, new in results
                if old - new and not deliberate_difference(tenants[request.holder.namespace], request, new, warned)]
    assert not narrowed, f"{describe(tenants, narrowed)}\nWarnings: {sorted(warned)}"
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
        for tenant in dice.sample(list(tenants.values()), 2):
            tenant.add_control_group()
    accepted = [f"-accept={name}" for name in disable_the_locked_out(bao, coffer, list(tenants.values()))]
    limits = add_rate_limits(dice, bao.root, namespaces)
    requests = [request for tenant in tenants.values() for holder in tenant.holders for request in some_requests(dice, holder, namespaces)]

    file = save(bao)
    before, rates_before = observe(bao, requests, namespaces)
    bao.kill()
    report = report_of(run_import(coffer, bao, file, "-format=json", *accepted))
    coffer.keys = bao.keys
    after, rates_after = observe(coffer, requests, namespaces)

    results = compare(tenants, requests, before, after, {row["path"] for row in report["left_out"]})
    assert rates_after == rates_before, limits

    allowed = [request for request, old, new in results if old and new]
    print(f"{len(requests)} requests: {sum(map(bool, before))} allowed before, {len(allowed)} of them after; accepted: {len(accepted)}")
    assert len(allowed) > 0.15 * len(requests)
    assert before.count(frozenset()) > 0.15 * len(requests)
    assert any(request.namespace != request.holder.namespace for request in allowed)
    assert min(rates_before.values()) <= max(RATES)
