# SPDX-License-Identifier: Apache-2.0
"""The web UI's list of certificates, which loads by page, and a certificate's chain."""
from pathlib import Path
from typing import Any

import pytest

from lib.administrator import admin_token
from lib.browser import Browser
from lib.node import Node
from lib.pages import log_in, rules, token_with, visit
from lib.process import wait_for

pytestmark = pytest.mark.coffer_only

PAGE = 500
SEARCH = "Find a certificate by name"
LISTS = "return performance.getEntriesByType('resource').map(({name}) => name).filter(name => name.includes('/certs/')).map(name => name.split('/certs/')[1])"


def authority(site: Node, mount: str) -> None:
    site.root.write(f"sys/mounts/{mount}", type="pki").ok()
    site.root.write(f"{mount}/root/generate/internal", common_name="Root", key_type="ec").ok()
    site.root.write(f"{mount}/roles/web", allow_any_name=True, key_type="ec", ttl="10d").ok()


def issue(site: Node, mount: str, name: str) -> dict[str, Any]:
    return site.root.write(f"{mount}/issue/web", common_name=name).ok(200).data


def rows(tab: Browser) -> list[str]:
    return tab.driver.execute_script("return [...document.querySelectorAll('.side > :first-child .long a')].map(row => row.textContent)")


@pytest.fixture(scope="module")
def last(site: Node) -> str:
    """Fills the mount many/ with more than a page. Returns the name of the last certificate in the server's order, which is revoked."""
    authority(site, "many")
    names = {issue(site, "many", name)["serial_number"]: name for name in (f"host{n:03}.test" for n in range(PAGE + 9))}
    site.root.write("many/revoke", serial_number=max(names)).ok()
    return names[max(names)]


def test_the_list_loads_one_page_and_a_search_covers_the_others(site: Node, browser: Browser, last: str) -> None:
    log_in(site, browser, admin_token(site), "#/pki/many/")
    assert browser.driver.execute_script(LISTS) == [f"{name}?list=true&limit={PAGE}" for name in ("detailed", "revoked")]
    browser.sees("Only 500 certificates are loaded")
    browser.fill_labelled(SEARCH, last)
    wait_for("the search has found it", lambda: rows(browser) == [f"{last} revoked"])
    browser.type("x")
    browser.sees("None of the 510 matches.")


def test_a_search_that_fails_claims_no_result_and_goes_on_where_it_stopped(site: Node, inside: Browser, last: str) -> None:
    visit(inside, "#/pki/many/")
    inside.driver.execute_script("const send = fetch; window.fetch = () => ((window.fetch = send), Promise.reject(new TypeError()));")
    inside.fill_labelled(SEARCH, "z")
    inside.sees("The server is not responding")
    assert "None of" not in inside.text()
    inside.press("Load all")
    inside.sees("None of the 510 matches.")


def test_a_policy_that_allows_only_small_pages_still_gets_the_whole_list(site: Node, tab: Browser, last: str) -> None:
    policy = 'path "many/certs/*" {\n capabilities = ["list"]\n pagination_limit = 200\n}'
    log_in(site, tab, token_with(site, "small-pages", policy), "#/pki/many/")
    tab.fill_labelled(SEARCH, last)
    wait_for("the search has found it", lambda: rows(tab) == [f"{last} revoked"])


def test_a_new_certificate_is_listed_while_its_key_is_still_shown(site: Node, browser: Browser, unique: str) -> None:
    authority(site, unique)
    log_in(site, browser, admin_token(site), f"#/pki/{unique}/")
    browser.fill(common_name="fresh.test")
    browser.press("Issue")
    browser.sees("The private key is shown only once")
    wait_for("it is the first in the list", lambda: rows(browser)[0].startswith("fresh.test"))
    browser.press("I have saved it")


def test_a_private_key_survives_a_refused_issue_and_a_click_on_its_details(site: Node, browser: Browser, unique: str) -> None:
    authority(site, unique)
    log_in(site, browser, admin_token(site), f"#/pki/{unique}/")
    browser.fill(common_name="first.test")
    browser.press("Issue")
    browser.sees("The private key is shown only once")
    browser.fill(ttl="soon")
    browser.press("Issue")
    browser.waits()
    assert "The private key is shown only once" in browser.text()
    browser.press("View details")
    browser.sees("Serial number")
    for name in ("Not saved yet, and shown only once: the private key of first.test", "As text", "Show private_key"):
        browser.press(name)
    browser.sees("BEGIN EC PRIVATE KEY")
    browser.press("I have saved it")


def test_a_certificate_comes_with_its_own_chain_after_the_root_was_rotated(site: Node, tab: Browser, unique: str, tmp_path: Path) -> None:
    authority(site, unique)
    issued = issue(site, unique, "old.test")
    site.root.write(f"{unique}/root/rotate/internal", common_name="Root", key_type="ec", issuer_name="next").ok()
    site.root.write(f"{unique}/root/replace", default="next").ok()
    log_in(site, tab, token_with(site, unique, rules({f"{unique}/issue/web": "update"})), f"#/pki/{unique}/{issued['serial_number']}")
    tab.driver.execute_cdp_cmd("Browser.setDownloadBehavior", {"behavior": "allow", "downloadPath": str(tmp_path)})
    tab.press("With its chain")
    saved = wait_for("the chain is saved", lambda: next(tmp_path.glob("*-chain.pem"), None))
    assert saved.read_text().split() == "\n".join([issued["certificate"], *issued["ca_chain"]]).split()
    site.root.delete(f"{unique}/issuer/{next(one for one, info in site.root.list(f'{unique}/issuers').data['key_info'].items() if not info['is_default'])}").ok()
    tab.press("With its chain")
    tab.sees("The issuer of this certificate is no longer in")
