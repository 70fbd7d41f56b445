# SPDX-License-Identifier: Apache-2.0
"""server/importing/test_import_random.py with a real Vault."""
import random
from typing import Any

import pytest
from server.importing.test_import_limits import report_of, run_import, started
from server.importing.test_import_random import BEHIND_PROXY, SEEDS, Request, compare, observe, some_requests

from lib.policy_model import best, deciding, merge
from lib.production import token_with_policy
from lib.random_tenants import TEMPLATE, VaultTenant, add_rate_limits
from lib.vault import Vault, VaultOnFiles


def is_decided_by_another_rule(tenant: VaultTenant, request: Request) -> bool:
    """The difference in lists that docs/operating/migrating.md describes."""
    values = request.holder.values
    rules = merge([[(TEMPLATE.sub(lambda found: values.get(found[0], found[0]), rule.path), rule.capabilities)
                    for rule in tenant.rules_of(request.holder)]])
    ours, theirs = deciding(rules, request.path, denies_bare=True), best(rules, request.path.rstrip("/"))
    return request.method == "LIST" and theirs is not None and theirs is not ours and not ours[0].is_exact


def test_for_a_list_vault_prefers_the_wider_rule_and_coffer_the_closer_one(nodes: Any) -> None:
    for kind, statuses in (Vault, [403, 200]), (None, [200, 403]):
        node = started(nodes.node(cls=kind))
        node.root.write("sys/mounts/kv", type="kv").ok()
        node.root.write("kv/team/a", x=1).ok()
        for (wide, close), status in zip([("deny", "list"), ("list", "deny")], statuses, strict=True):
            policy = f'path "kv/*" {{ capabilities = ["{wide}"] }}\npath "kv/team/*" {{ capabilities = ["{close}"] }}'
            assert node.client(token_with_policy(node.root, wide, policy)).list("kv/team/").status == status


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("kind", [Vault, VaultOnFiles], ids=["raft", "file"])
def test_the_import_allows_nothing_that_vault_refused_and_keeps_what_it_allowed(nodes: Any, kind: type[Vault], seed: int) -> None:
    dice = random.Random(seed)
    vault, coffer = (started(nodes.node(cls=cls, listener_extra=BEHIND_PROXY)) for cls in (kind, None))
    tenant = VaultTenant(dice, vault.root, "", [""])
    limits = add_rate_limits(dice, vault.root, [""])
    requests = [request for holder in tenant.holders * 3 for request in some_requests(dice, holder, [""])]
    for request in requests:
        request.path = request.path.partition("?")[0]  # Vault's lists have no limit
    requests = [request for request in requests if not is_decided_by_another_rule(tenant, request)]

    file = vault.export()
    before, rates_before = observe(vault, requests, [""])
    vault.kill()
    accepted = [f"-accept=sys/policies/acl/{name}#templates" for name in tenant.policies_that_lock_out()]
    report_of(run_import(coffer, vault, file, "-format=json", *accepted))
    coffer.keys = vault.keys
    after, rates_after = observe(coffer, requests, [""])

    compare({"": tenant}, requests, before, after)
    assert rates_after == rates_before, limits
    assert any(after) and not all(before)
