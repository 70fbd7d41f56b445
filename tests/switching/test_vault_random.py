# SPDX-License-Identifier: Apache-2.0
"""server/importing/test_import_random.py with a real Vault."""
import random
from fnmatch import fnmatchcase
from typing import Any

import pytest

from lib.importing import report_of, run_import, started
from lib.random_requests import BEHIND_PROXY, SEEDS, Request, Result, describe, lost_restrictions, observe, some_requests
from lib.random_tenants import PEOPLE, VaultTenant, add_rate_limits
from lib.vault import Vault, VaultOnFiles


def covers(example: str, path: str) -> bool:
    return example.count("/") == path.count("/") and fnmatchcase(path, example.replace("+", "*"))


def is_reported(tenant: VaultTenant, request: Request, reasons: dict[str, str]) -> bool:
    """Whether a row of the report names one of the client's policies, and a path that covers the request."""
    for policy in request.holder.policies:
        name = f"sys/policies/acl/{policy}"
        lists, denies = (reasons.get(f"{name}#{cause}", "").partition(": ")[2].split(", ") for cause in ("list", "deny"))
        if request.method == "LIST" and any(covers(path, request.path) for path in lists):
            return True
        if f"{name}#exceptions" in reasons and tenant.has_deny_inside_grant(request.holder, request.path.partition("?")[0]):
            return True
        if tenant.denies_by_template(request.holder, request.path):
            if f"{name}#templates" in reasons and tenant.has_forbidden_value(request.holder):
                return True
            if any(fnmatchcase(form, glob) for glob in denies for form in (request.path, request.path.rstrip("/"))):
                return True
    return False


def compare(tenant: VaultTenant, results: list[Result], report: dict[str, Any]) -> None:
    """A request may be granted more only where a reported restriction has stopped the import."""
    stopped = {row["name"]: row["reason"] for row in report["lost_restrictions"]}
    more = {name: reason for name, reason in stopped.items() if name.endswith("#list")}
    less = {name: stopped[name] for name in stopped.keys() - more} | {row["path"]: row["reason"] for row in report["left_out"]}
    unreported = [(request, old, new) for request, old, new in results
                  if old != new and not is_reported(tenant, request, more if new - old else less)]
    assert not unreported, f"{describe({'': tenant}, unreported)}\n{more}\n{less}"


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("kind", [Vault, VaultOnFiles], ids=["raft", "file"])
def test_a_request_fares_as_on_vault_unless_the_import_has_named_the_cause(nodes: Any, kind: type[Vault], seed: int) -> None:
    dice = random.Random(seed)
    vault, coffer = (started(nodes.node(cls=cls, listener_extra=BEHIND_PROXY)) for cls in (kind, None))
    tenant = VaultTenant(dice, vault.root, "", [""])
    limits = add_rate_limits(dice, vault.root, [""])
    requests = [request for holder in tenant.holders * 3 for request in some_requests(dice, holder, [""])]
    for request in requests:
        request.path = request.path.partition("?")[0]  # Vault's lists have no limit
    requests += [Request(holder, "", "LIST", f"kv/{name}/", None, None, 1, False) for holder in tenant.holders for name in PEOPLE]

    file = vault.export()
    before, rates_before = observe(vault, requests, [""])
    vault.kill()
    accepted = [f"-accept=sys/policies/acl/{name}#templates" for name in tenant.policies_that_lock_out()]
    accepted += [f"-accept={name}" for name in lost_restrictions(vault, coffer, file) if name.endswith("#list") or name in tenant.possible_slash_reports()]
    report = report_of(run_import(coffer, vault, file, "-format=json", *accepted))
    coffer.keys = vault.keys
    after, rates_after = observe(coffer, requests, [""])

    compare(tenant, list(zip(requests, before, after, strict=True)), report)
    assert rates_after == rates_before, limits
    assert any(after) and not all(before)
