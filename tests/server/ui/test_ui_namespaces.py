# SPDX-License-Identifier: Apache-2.0
"""Creating, entering and leaving namespaces in the web UI, in a real browser."""
from collections.abc import Callable

import pytest

from lib.browser import Browser
from lib.client import Client
from lib.databases import PASSWORD, PostgreSQL
from lib.node import Node
from lib.pages import log_in, rules, token_with, visit
from lib.process import wait_for

pytestmark = pytest.mark.coffer_only


@pytest.fixture
def team(site: Node) -> Callable[[str], Client]:
    """A function that creates a namespace with a secret and a user ann who may read it, and returns a client in that
    namespace."""
    def make(name: str) -> Client:
        client = site.root
        client.write(f"sys/namespaces/{name}").ok(200)
        client.write(f"{name}/sys/mounts/secret", type="kv").ok()
        client.write(f"{name}/secret/app", password="theirs").ok()
        client.write(f"{name}/sys/policies/acl/reader", policy='path "secret/*" { capabilities = ["read", "list"] }').ok()
        client.write(f"{name}/sys/auth/userpass", type="userpass").ok()
        client.write(f"{name}/auth/userpass/users/ann", password="p", token_policies="reader").ok()
        return client
    return make


def test_a_server_without_namespaces_says_nothing_of_them(nodes, browser: Browser):
    node = nodes.node(config_extra="ui = true")
    node.start()
    node.ready()
    browser.open(node.address)
    browser.fill(method="Tokens", token=node.keys.root_token)
    browser.press("Log in")
    browser.sees("Secrets engines")
    assert "amespace" not in browser.text() and not browser.driver.find_elements("css selector", ".where")


def test_a_namespace_is_created_filled_and_deleted(site: Node, inside: Browser):
    inside.press("Cluster")
    inside.press("Namespaces")
    inside.fill(name="payments")
    inside.press("Create")
    inside.press("payments/")
    inside.press("Enable an engine")
    inside.press("Key/value")
    inside.press("Enable")
    inside.press("New secret")
    inside.fill(path="card/key")
    inside.fill_labelled("Key", "pin")
    inside.fill_labelled("Value", "1234")
    inside.press("Save")
    inside.sees("Version 1")
    assert site.root.read("payments/kv/data/card/key").ok(200).data["data"] == {"pin": "1234"}
    assert "kv/" not in site.root.read("sys/mounts").ok(200).data
    inside.press("Namespace: payments")
    inside.press("↑ Root")
    inside.press("Namespace: root")
    inside.press("All namespaces")
    inside.press("Delete payments/")
    inside.type_in_dialog("payments")
    inside.press("Delete")
    inside.sees("The namespace payments/ was deleted")
    assert site.root.read("sys/namespaces/payments").status == 404


def test_a_link_leads_into_a_namespace_and_to_its_login(site: Node, browser: Browser, team):
    team("shop")
    browser.open(f"{site.address}/ui/?namespace=shop#/kv/secret/app")
    browser.fill(method="User name", username="ann", password="p")
    browser.press("Log in")
    browser.press("Show password")
    browser.sees("theirs")
    assert "↑ Root" not in browser.text()  # ann has no access to the root namespace


def test_somebody_names_the_namespace_at_the_login(site: Node, browser: Browser, team):
    team("warehouse")
    browser.open(site.address)
    browser.press("Another path or namespace")
    browser.fill(namespace="warehouse")
    browser.fill(method="User name", username="ann", password="p")
    browser.press("Log in")
    browser.sees("warehouse/")
    browser.press("secret/")
    browser.press("app")
    browser.press("Show password")
    browser.sees("theirs")


def test_the_token_of_a_namespace_leads_to_it(site: Node, browser: Browser, team):
    token = team("office").write("office/auth/userpass/login/ann", password="p").ok(200).auth["client_token"]
    browser.open(site.address)
    browser.fill(method="Tokens", token=token)
    browser.press("Log in")
    browser.sees("office/")
    browser.press("secret/")
    browser.sees("app")


def test_who_is_refused_in_a_namespace_is_told_the_rule_as_it_is_written_where_the_token_is_from(site: Node, tab: Browser, enters, team):
    team("bank")
    enters("visitor", 'path "secret/*" { capabilities = ["read"] }')
    tab.open(f"{site.address}/ui/?namespace=bank#/policies")
    tab.press("What to ask an administrator for")
    tab.sees('path "bank/sys/policies/acl"')
    visit(tab, "#/namespaces")
    tab.sees("permission denied")


def test_a_namespace_that_is_gone_is_not_taken_for_an_empty_one(site: Node, inside: Browser):
    inside.open(f"{site.address}/ui/?namespace=nowhere#/leases")
    inside.sees("There is no namespace nowhere/")


def test_a_namespace_with_keys_of_its_own_is_unsealed_by_those_who_have_them(site: Node, inside: Browser) -> None:
    visit(inside, "#/namespaces")
    inside.fill(name="vault-team")
    inside.fill_labelled("With unseal keys of its own", " ")
    inside.fill(shares="3", threshold="2")
    inside.press("Create")
    inside.sees("2 of 3 are needed")
    inside.press("Show all")
    keys = [code.text for code in inside.driver.find_elements("css selector", "code.value")]
    inside.fill_labelled("I have stored the keys", " ")
    inside.press("Continue")
    inside.press("Unseal vault-team/")
    for number, key in enumerate(keys[1:]):
        inside.sees(f"{number} of 2 entered")
        inside.type(key)
        inside.press("Continue")
    inside.press("Seal vault-team/")
    inside.press("Seal")
    inside.sees("sealed")
    assert site.root.read("sys/namespaces/vault-team").ok(200).data["sealed"] is True
    inside.press("Delete vault-team/")
    inside.sees("its leases cannot be revoked")
    inside.type("vault-team")
    inside.press("Delete")
    wait_for("it is gone", lambda: site.root.read("sys/namespaces/vault-team").status == 404)


def test_a_namespace_whose_deletion_is_stuck_says_why_and_can_be_retried_by_who_may_not_read_it(
        site: Node, tab: Browser, site_database: PostgreSQL, unique: str) -> None:
    site.root.write(f"sys/namespaces/{unique}").ok()
    team = site.root.within(unique)
    team.write("sys/mounts/db", type="database").ok()
    team.write("db/config/shop", plugin_name=PostgreSQL.plugin, connection_url=site_database.url, username="admin", password=PASSWORD, allowed_roles="*").ok()
    team.write("db/roles/reader", db_name="shop", creation_statements=PostgreSQL.creation, revocation_statements=f"SELECT * FROM {unique}").ok()
    team.read("db/creds/reader").ok(200)
    log_in(site, tab, token_with(site, unique, rules({"sys/namespaces/*": "list delete"})), "#/namespaces/")
    tab.press(f"Delete {unique}/")
    tab.type_in_dialog(unique)
    tab.press("Delete")
    tab.sees(f"The namespace {unique}/ is being deleted")
    assert site.root.read(f"sys/namespaces/{unique}").ok(200).data["tainted"]
    tab.sees("does not exist")
    site_database.do(f"CREATE TABLE {unique} (n int)")
    tab.press(f"Retry {unique}/")
    tab.sees(f"The namespace {unique}/ was deleted")


@pytest.mark.parametrize("verb", ["Unseal", "Unlock"])
def test_the_page_of_a_closed_namespace_leads_to_where_it_is_opened(site: Node, inside: Browser, unique: str, verb: str) -> None:
    site.root.write(f"sys/namespaces/{unique}").ok(200)
    parent = site.root.within(unique)
    if verb == "Unseal":
        parent.write("sys/namespaces/team", seal='seal "shamir" { shares = 1 threshold = 1 }').ok(200)
    else:
        parent.write("sys/namespaces/team").ok(200)
        parent.write("sys/namespaces/api-lock/lock/team").ok()
    inside.open(f"{site.address}/ui/?namespace={unique}/team")
    inside.sees("This page cannot be shown")
    assert "Open the parent namespace" in inside.text()
    inside.press("Open the parent namespace")
    inside.sees(f"Namespaces in {unique}/")
    assert inside.driver.find_elements("css selector", f"button[aria-label='{verb} team/']")
