# SPDX-License-Identifier: Apache-2.0
"""While a user edits a secret or a policy, the web UI notices a colleague's change before the user saves."""
import pytest

from lib.browser import Browser
from lib.node import Node
from lib.pages import log_in, rules, token_with, visit
from lib.process import wait_for

pytestmark = pytest.mark.coffer_only

NOTICE = "Somebody else has just"


def subscriber(types: str, path: str) -> str:
    return rules({f"sys/events/subscribe/{types}": "read"}) + f"""
        path "{path}" {{
          capabilities          = ["read", "update", "subscribe"]
          subscribe_event_types = ["{types}"]
        }}"""


def wait_subscribed(browser: Browser) -> None:
    wait_for("the socket is open", lambda: browser.driver.execute_script("return document.querySelector('coffer-subscription')?.socket?.readyState === WebSocket.OPEN"))


def test_the_editor_of_a_secret_tells_of_a_colleagues_change_also_after_its_draft_was_put_aside(site: Node, browser: Browser) -> None:
    page = "#/kv/secret/app/db?edit=1"
    log_in(site, browser, token_with(site, "team", subscriber("kv*", "secret/data/app/*")), page)
    browser.fill_labelled("Value", " mine")
    browser.driver.execute_script("window.first = document.querySelector('coffer-subscription').socket")
    visit(browser, "#/secrets/")
    assert browser.driver.execute_script("return first.readyState >= WebSocket.CLOSING")
    visit(browser, page)
    wait_subscribed(browser)
    assert NOTICE not in browser.text()
    site.root.write("secret/data/app/db", data={"password": "theirs"}).ok()
    browser.sees(f"{NOTICE} changed the secret secret/app/db")
    browser.press("Save")
    browser.press("Show the values of password")
    browser.sees("− theirs")
    assert NOTICE not in browser.text()


def test_the_editor_of_a_policy_in_a_namespace_tells_of_its_deletion_but_not_of_ones_own_change(site: Node, browser: Browser) -> None:
    site.root.write("sys/namespaces/shop").ok()
    shop = site.root.within("shop")
    shop.write("sys/policies/acl/web", policy=rules({"a": "read"})).ok()
    shop.write("sys/policies/acl/author", policy=subscriber("policy/*", "sys/policies/acl/*")).ok()
    browser.open(f"{site.address}/ui/?namespace=shop")
    log_in(site, browser, shop.write("auth/token/create", policies=["author"]).ok(200).auth["client_token"], "#/policies/web")
    wait_subscribed(browser)
    browser.fill_labelled("Policy", " # mine")
    browser.press("Save")
    browser.sees("Version 2")
    wait_subscribed(browser)
    assert NOTICE not in browser.text()
    shop.delete("sys/policies/acl/web").ok()
    browser.sees(f"{NOTICE} deleted the policy web")


def test_without_the_right_to_subscribe_there_is_no_socket_and_no_error(site: Node, browser: Browser) -> None:
    log_in(site, browser, token_with(site, "plain", rules({"secret/data/app/*": "read update"})), "#/kv/secret/app/db?edit=1")
    browser.fill_labelled("Value", " mine")
    site.root.write("secret/data/app/db", data={"password": "newer"}).ok()
    assert not browser.driver.find_elements("css selector", ".notice")
    browser.press("Save")
    browser.press("Show the values of password")
    browser.sees("− newer")
    assert browser.driver.execute_script("return document.querySelector('coffer-subscription').socket") is None


def test_a_refused_subscription_shows_no_error_and_a_conflict_is_still_found(site: Node, browser: Browser) -> None:
    policy = rules({"secret/data/app/*": "read update", "sys/events/subscribe/*": "read"})
    log_in(site, browser, token_with(site, "in-vain", policy), "#/secrets/")
    browser.driver.execute_script("""window.sockets = [];
        window.WebSocket = class extends WebSocket { constructor(...given) { super(...given); sockets.push(this); } };""")
    visit(browser, "#/kv/secret/app/db?edit=1")
    browser.fill_labelled("Value", " mine")
    wait_for("the socket is refused", lambda: browser.driver.execute_script("return sockets[0]?.readyState === WebSocket.CLOSED"))
    site.root.write("secret/data/app/db", data={"password": "newest"}).ok()
    assert not browser.driver.find_elements("css selector", ".notice")
    browser.press("Save")
    browser.press("Show the values of password")
    browser.sees("− newest")
