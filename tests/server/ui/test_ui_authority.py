# SPDX-License-Identifier: Apache-2.0
"""The web UI makes no CA certificate that the engine's maximum TTL would cut short without a word."""
from collections.abc import Callable

import pytest

from lib.browser import Browser
from lib.node import Node
from lib.pages import rules, visit

pytestmark = pytest.mark.coffer_only


def create_root(browser: Browser, mount: str, **fields: str) -> None:
    visit(browser, f"#/pki/{mount}/")
    browser.fill(common_name="Example Root", **fields)
    browser.press("Create a root certificate")
    browser.settles()


def test_a_root_beyond_the_limit_is_refused_until_the_limit_is_raised(site: Node, inside: Browser, unique: str) -> None:
    site.root.write(f"sys/mounts/{unique}", type="pki").ok()
    create_root(inside, unique)
    assert "at most 32 days" in inside.text() and "max_lease_ttl" in inside.text()
    site.root.list(f"{unique}/issuers").refused(404)
    inside.press("Open its settings")
    inside.fill(max_lease_ttl="87600h")
    inside.press("Save")
    inside.sees("Saved.")
    create_root(inside, unique)
    inside.sees("Issue a certificate")


@pytest.mark.parametrize(("ttl", "fits"), [("2d", True), ("47h60m", True), ("172800", True), ("2d1s", False), ("48.5h", False), ("172801", False)])
def test_the_limit_counts_for_who_may_not_read_the_settings(site: Node, tab: Browser, enters: Callable[[str, str], str], unique: str, ttl: str, fits: bool) -> None:
    site.root.write(f"sys/mounts/{unique}", type="pki", config={"max_lease_ttl": "48h"}).ok()
    enters(unique, rules({f"{unique}/*": "read list update"}))
    create_root(tab, unique, ttl=ttl)
    assert ("at most 2 days" not in tab.text(), site.root.list(f"{unique}/issuers").status == 200) == (fits, fits)


def test_who_cannot_learn_the_limit_is_asked(site: Node, tab: Browser, enters: Callable[[str, str], str], unique: str) -> None:
    site.root.write(f"sys/mounts/{unique}", type="pki").ok()
    enters(unique, rules({f"{unique}/*": "read list update"}))
    create_root(tab, unique)
    site.root.list(f"{unique}/issuers").refused(404)
    tab.confirm("Create it anyway", "32 days")
    tab.sees("Issue a certificate")


@pytest.mark.parametrize("at", ["/root/sign-intermediate", "/issuer/{issuer_ref}/sign-intermediate"])
def test_an_intermediate_beyond_the_limit_is_not_signed(site: Node, inside: Browser, unique: str, at: str) -> None:
    site.root.write(f"sys/mounts/{unique}", type="pki").ok()
    site.root.write(f"{unique}/root/generate/internal", common_name="Root", key_type="ec").ok()
    csr = site.root.write(f"{unique}/intermediate/generate/internal", common_name="Issuing", key_type="ec").ok().data["csr"]
    visit(inside, f"#/paths/{unique}/?at={at}&issuer_ref=default")
    inside.fill(csr=csr, ttl="43800h")
    inside.driver.find_element("css selector", "main form button.main").click()
    inside.settles()
    assert "at most 32 days" in inside.text()
    assert len(site.root.list(f"{unique}/certs").data["keys"]) == 1
