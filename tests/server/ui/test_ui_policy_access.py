# SPDX-License-Identifier: Apache-2.0
"""The web UI says why a request was refused, who has access, and whom a change of a policy affects."""
import pytest

from lib.browser import Browser
from lib.node import Node
from lib.pages import log_in, rules, token_with

pytestmark = pytest.mark.coffer_only


@pytest.fixture(scope="module")
def reviewer(site: Node) -> str:
    """Returns a non-root token. Also creates Ann, who may use secret/ except for prod/."""
    root = site.root
    root.write("sys/policies/acl/developers", policy=rules({"secret/data/*": "read update"})).ok()
    root.write("sys/policies/acl/no-prod", policy=rules({"secret/data/prod/*": "deny"})).ok()
    ann = root.write("identity/entity", name="ann").ok().data["id"]
    root.write("identity/group", name="shop-team", policies=["developers", "no-prod"], member_entity_ids=[ann]).ok()
    return token_with(site, "reviewer", rules({"sys/policies/*": "create read update delete list sudo", "secret/*": "read list", "identity/*": "read"}))


def test_no_rule_is_offered_that_would_outrank_a_deny(site: Node, tab: Browser) -> None:
    log_in(site, tab, token_with(site, "fenced", rules({"secret/data/*": "read", "secret/data/app/*": "deny"})), "#/kv/secret/app/db")
    tab.sees('the rule for "secret/data/app/*" denies all access')
    tab.press("What to ask an administrator for")
    tab.sees("denied on purpose")
    assert "capabilities" not in tab.text()


def test_the_offered_rule_keeps_present_capabilities(site: Node, tab: Browser) -> None:
    log_in(site, tab, token_with(site, "writer", rules({"secret/data/app/*": "update"})), "#/kv/secret/app/db")
    tab.press("What to ask an administrator for")
    tab.sees('capabilities = ["update", "read"]')


def test_a_secret_leads_to_its_readers_and_a_policy_to_its_holders(site: Node, tab: Browser, reviewer: str) -> None:
    log_in(site, tab, reviewer, "#/kv/secret/app/db")
    tab.press("Who can read it")
    tab.sees("shop-team")
    tab.press("developers")
    tab.press("Who has it")
    tab.sees("Found 1 entity, 1 group.")


def test_a_refusal_of_somebody_else_is_explained(site: Node, tab: Browser, reviewer: str) -> None:
    log_in(site, tab, reviewer, "#/policies")
    tab.press("Check access")
    tab.fill(path="secret/data/prod/db", subject="A person, by name", which="ann")
    tab.press("Check")
    tab.sees("overridden")
    assert "no-prod" in tab.text()


def test_deleting_a_policy_that_denies_shows_who_gains(site: Node, tab: Browser, reviewer: str) -> None:
    log_in(site, tab, reviewer, "#/policies/no-prod")
    tab.press("Delete")
    tab.sees("gains read")
    assert "loses" not in tab.text()
    tab.press("Cancel")


def test_losses_and_useless_rules_are_shown_before_a_policy_is_saved(site: Node, tab: Browser, reviewer: str) -> None:
    log_in(site, tab, reviewer, "#/policies/developers")
    tab.fill_labelled("Policy", "\n" + rules({"secret/data/pay": "read", "secret/shop/*": "read"}))
    tab.press("Save")
    tab.sees("loses update")
    assert 'The rule for "secret/shop/*" has no effect' in tab.text()
    assert site.root.read("sys/policies/acl/developers").data["version"] == 1
    tab.confirm("Save", "developers")
    tab.sees("Version 2")
