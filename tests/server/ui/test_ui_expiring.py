# SPDX-License-Identifier: Apache-2.0
"""The page of the web UI that lists what expires."""
import re

import pytest

from lib import settings
from lib.browser import Browser
from lib.client import Client
from lib.expiring_samples import authority, child_namespace, listed, one_of_each, sealed_namespace
from lib.node import Node
from lib.pages import log_in, rules, token_with, visit
from lib.process import wait_for

pytestmark = pytest.mark.coffer_only

MARKUP = "<img src=x onerror=alert(1)>"


@pytest.fixture(scope="module")
def team(site: Node, tmp_path_factory: pytest.TempPathFactory) -> Client:
    """The namespace team/. Its items are in its child shop/."""
    team = child_namespace(site.root, "team")
    shop = child_namespace(team, "shop")
    one_of_each(shop, MARKUP, tmp_path_factory.mktemp("ca"))
    listed(team, 6, "90d")
    return team


def open_page(site: Node, tab: Browser, namespace: str, query: str = "") -> None:
    log_in(site, tab, site.keys.root_token)
    tab.open(f"{site.address}/ui/?namespace={namespace}#/expiring/{query}")
    tab.sees("What will stop working")


def names(tab: Browser) -> list[str]:
    return list(tab.driver.execute_script("return [...document.querySelectorAll('tbody th')].map(one => one.firstChild.textContent)"))


def test_items_come_soonest_first_within_the_chosen_period(site: Node, tab: Browser, team: Client) -> None:
    open_page(site, tab, "team")
    assert names(tab) == ["www.example.com", "token-backup", "billing", "guest", "machines"]
    tab.sees("Certificate in shop/pki/")
    tab.sees("in 10 days")
    tab.sees(listed(team, 5)[0]["advice"])
    tab.press("90 days")
    tab.sees("root-ca")
    tab.fill_labelled("Filter by name, kind, path or holder", "secret id")
    assert names(tab) == ["billing"]
    tab.press("7 days")
    tab.sees("Nothing that you may see expires within 7 days.")


@pytest.mark.usefixtures("team")
@pytest.mark.parametrize("name, title, text", [
    ("www.example.com", "www.example.com", "Valid until"), ("root-ca", "Issuer root-ca", "pki/issuer/"), ("billing", "billing", "secret ID"),
    ("guest", "guest", "visitors/*"), ("machines", "machines", "auth/cert/certs/machines")])
def test_an_item_leads_to_its_own_page_in_its_namespace(site: Node, tab: Browser, name: str, title: str, text: str) -> None:
    open_page(site, tab, "team", "?within=90d")
    tab.press(name)
    wait_for("the item's page is open", lambda: title in tab.driver.title)
    tab.sees(text)
    assert "?namespace=team/shop#" in tab.driver.current_url and not tab.driver.find_elements("css selector", ".notice.bad")


@pytest.mark.usefixtures("team")
def test_a_name_stays_text(site: Node, tab: Browser) -> None:
    open_page(site, tab, "team/shop")
    tab.sees(MARKUP)
    assert not tab.driver.find_elements("css selector", "main img")


def test_a_sealed_namespace_is_not_taken_for_an_empty_one(site: Node, tab: Browser) -> None:
    sealed_namespace(child_namespace(site.root, "bank"), "vault")
    open_page(site, tab, "bank")
    tab.sees("Not covered: vault/: the namespace is sealed")
    tab.sees("Nothing that could be checked expires")


@pytest.mark.exhaustive
def test_a_list_that_is_cut_says_so(site: Node, tab: Browser) -> None:
    many = child_namespace(site.root, "many")
    for n in range(1001):
        many.write(f"sys/policies/acl/p{n}", policy=rules({"a": "read"}), ttl="300d").ok()
    open_page(site, tab, "many", "?within=365d")
    tab.sees("Only the first 1,000 of 1,001 items")
    site.root.delete("sys/namespaces/many").ok()


def test_the_menu_and_a_finding_lead_there_only_if_the_list_may_be_read(site: Node, tab: Browser) -> None:
    authority(site.root, days=20)
    site.root.write("pki/roles/long", allow_any_name=True, ttl="25d").ok()
    watching = {"sys/storage/raft/autopilot/state": "read", "pki/issuer/*": "read"}
    log_in(site, tab, token_with(site, "watcher", rules(watching)))
    wait_for("the finding is shown", lambda: visit(tab, "#/cluster") or "A CA will stop issuing" in tab.text())
    assert "A CA will stop issuing on" not in tab.text()  # a node's ID would read like a date
    assert not re.search("View what expires|Expiring", tab.driver.find_element("css selector", "body").text)
    log_in(site, tab, token_with(site, "lister", rules({**watching, "sys/expiring": "read"})), "#/cluster")
    tab.press("View what expires")
    tab.sees("Issuer in pki/")
    assert tab.driver.find_element("css selector", "nav[aria-label=Pages] [aria-current]").text == "Expiring"


def test_each_kind_of_the_server_has_a_title() -> None:
    kinds = re.findall(r'\.name = "(\w+)"', (settings.TOP / "src/core/node/expiring/kinds.c").read_text())
    assert kinds and re.findall(r'^  (\w+): \["', (settings.TOP / "api/ui/pages/expiring.js").read_text(), re.MULTILINE) == kinds
