# SPDX-License-Identifier: Apache-2.0
"""Logging in to and out of the web UI, and the state that survives each."""
from collections.abc import Callable
from pathlib import Path

import pytest

from lib.administrator import admin_token
from lib.browser import Browser
from lib.node import Node
from lib.oidc import Provider
from lib.pages import log_in, rules, token_of, visit
from lib.process import wait_for

pytestmark = pytest.mark.coffer_only

Enters = Callable[[str, str], str]


def is_valid(site: Node, token: str) -> bool:
    return site.client(token).read("auth/token/lookup-self").ok(200, 403).status == 200


def test_logging_out_leaves_a_token_valid_that_was_typed_in(site: Node, browser: Browser, enters: Enters) -> None:
    token = enters("reader", rules({"secret/*": "read"}))
    browser.press("Log out")
    browser.fill(method="Tokens", token=f"{token}x")
    assert is_valid(site, token)
    browser.press("Log in")
    browser.sees("This token is not valid")
    browser.fill(token=f" {token} ")
    browser.press("Log in")
    browser.sees("Copy token")


@pytest.mark.parametrize("policy, is_second", [("root", False), ("default", False), ("default", True)])
def test_revoking_the_token_asks_first(site: Node, tab: Browser, policy: str, is_second: bool) -> None:
    token = site.root.write("auth/token/create", policies=[policy]).ok(200).auth["client_token"]
    log_in(site, tab, token)
    tab.press("Revoke token")
    tab.settles()
    if policy == "root":
        tab.type_in_dialog("root")
    if is_second:
        site.root.write("auth/token/revoke", token=token).ok()
    tab.confirm("Revoke", "all tokens and credentials that were created with it")
    tab.sees("Log in to Coffer")
    assert not is_valid(site, token)


def test_a_token_without_the_default_policy_stays_logged_in(site: Node, browser: Browser) -> None:
    site.root.write("sys/policies/acl/bare", policy=rules({"secret/data/app/db": "read"})).ok()
    token = site.root.write("auth/token/create", policies=["bare"], no_default_policy=True).ok(200).auth["client_token"]
    browser.open(f"{site.address}/ui/#/kv/secret/app/db")
    browser.fill(method="Tokens", token=token)
    browser.press("Log in")
    browser.press("Show password")
    browser.sees("s3cret")


def test_a_second_tab_shares_the_login_and_its_end(site: Node, inside: Browser) -> None:
    first = inside.driver.current_window_handle
    inside.driver.switch_to.new_window("tab")
    try:
        inside.open(f"{site.address}/ui/#/kv/secret/app/db")
        inside.sees("Version 1")
        token = inside.driver.execute_script("return sessionStorage.getItem('token')")
        assert token not in inside.driver.execute_script("return JSON.stringify(localStorage) + document.cookie")
        inside.press("Log out")
        inside.sees("Log in to Coffer")
    finally:
        inside.driver.close()
        inside.driver.switch_to.window(first)
    inside.sees("Log in to Coffer")


def test_drafts_outlast_other_pages_and_a_login(site: Node, browser: Browser) -> None:
    policy = rules({"*": "create read update list"})
    token = token_of(site, "writer", policy)
    log_in(site, browser, token, "#/kv/secret/?new=1")
    browser.fill(path="drafted")
    browser.fill_labelled("Key", "key")
    browser.fill_labelled("Value", "typed")
    browser.press("Policies")
    browser.sees("Your unsaved changes are kept in this tab: New secret")
    browser.press("New policy")
    browser.fill(name="drafted")
    browser.fill_labelled("Policy", "# typed")
    site.root.write("auth/token/revoke", token=token).ok()
    browser.press("Save")
    browser.sees("your unsaved changes are kept")
    browser.fill(method="Tokens", token=token_of(site, "writer", policy))
    browser.press("Log in")
    browser.press("Save")
    browser.sees("Version 1")
    assert site.root.read("sys/policies/acl/drafted").ok(200).data["policy"].endswith("# typed")
    browser.press("Log out")
    browser.confirm("Cancel", "discard your unsaved changes")
    visit(browser, "#/kv/secret/?new=1")
    browser.press("Save")
    browser.sees("Version 1")
    assert site.root.read("secret/data/drafted").ok(200).data["data"] == {"key": "typed"}


def test_single_sign_on_is_set_up_with_the_forms_and_a_draft_outlasts_a_login_with_it(site: Node, browser: Browser, enters: Enters, tmp_path: Path) -> None:
    provider = Provider(tmp_path, redirect=f"{site.address}/ui/vault/auth/oidc/oidc/callback")
    config, first = provider.config(), browser.driver.current_window_handle
    try:
        enters("admin", rules({"*": "create read update list sudo"}))
        visit(browser, "#/enable/auth?type=oidc")
        browser.press("Enable")
        browser.fill(**config)
        browser.press("Save")
        browser.sees("Leave empty to keep the stored one")
        assert browser.driver.find_element("name", "oidc_discovery_url").get_attribute("value") == provider.url
        browser.press("New role")
        browser.fill(who="Everybody")
        browser.fill_labelled("admin", " ")
        browser.press("Create")
        browser.sees("3. Create a role")

        def signs_in() -> None:
            browser.fill(login="ann", password="x")
            browser.press("Sign-in")
            browser.press("Continue")

        browser.press("Log out")
        browser.fill(method="Single")
        browser.press("Log in")
        signs_in()
        browser.sees("Log out")
        browser.driver.execute_cdp_cmd("Network.clearBrowserCookies", {})  # so that the provider asks again
        visit(browser, "#/policies/?new=1")
        browser.fill(name="after-sso")
        site.root.write("auth/token/revoke", token=browser.driver.execute_script("return sessionStorage.token")).ok()
        browser.press("Save")
        browser.fill(method="Single")
        browser.press("Log in")
        browser.driver.switch_to.window(wait_for("a window opens", lambda: next(iter(set(browser.driver.window_handles) - {first}), None)))
        signs_in()
        browser.driver.switch_to.window(first)
        browser.press("Save")
        browser.sees("Version 1")
        site.root.read("sys/policies/acl/after-sso").ok(200)
        wait_for("that window closes", lambda: browser.driver.window_handles == [first])

        log_in(site, browser, admin_token(site), "#/people")
        browser.press("ann@example.com (oidc/ann) oidc/")
        browser.sees("admin role staff at oidc/")
        browser.sees("only the role of their latest login is shown")
    finally:
        provider.close()
