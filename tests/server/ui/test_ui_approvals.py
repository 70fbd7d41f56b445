# SPDX-License-Identifier: Apache-2.0
"""Approvals in the web UI: asking, approving, denying and collecting, and the other pages under a control group."""
import json
from collections.abc import Callable

import pytest

from lib.administrator import admin_token
from lib.approvals import PASSWORD, Held, Office, Person, controlled, factor, held
from lib.browser import Browser
from lib.every_page import PAGES, PERSON, complaints
from lib.fixtures import _Nodes
from lib.moto import ALLOW_ALL, Moto
from lib.node import Node
from lib.pages import log_in, rules, token_with, visit
from lib.process import wait_for
from lib.production import NAMESPACE

pytestmark = pytest.mark.coffer_only

MARKUP = "<img src=x onerror=alert(1)><b>größer</b> 100%"
LISTINGS = "return performance.getEntriesByType('resource').filter(one => one.name.includes('/v1/sys/approvals')).length"


@pytest.fixture(scope="module")
def office(site: Node) -> Office:
    return Office(site.root)


@pytest.fixture
def approver(office: Office, unique: str) -> Person:
    """The only member of the group named `unique`."""
    return office.person(f"bob-{unique}", groups=unique)


@pytest.fixture
def requester(site: Node, office: Office, unique: str) -> Callable[[str], Person]:
    """Returns a function that creates a person who may use secret/UNIQUE, and needs approval for the given capabilities."""
    site.root.write(f"secret/data/{unique}", data={"password": "s3cret"}).ok()

    def create(controls: str) -> Person:
        return office.person(f"ann-{unique}", controlled(f"secret/data/{unique}", "read update delete", factor(unique, controls=controls)))
    return create


def enter(site: Node, tab: Browser, person: Person, page: str | Held) -> None:
    tab.driver.execute_script("if (location.protocol.startsWith('http')) sessionStorage.clear()")
    log_in(site, tab, person.client.token, f"#/approvals/{page.accessor}" if isinstance(page, Held) else page)


def ask_for_approval(tab: Browser, reason: str = "") -> Held:
    """Returns the request without its token, which only the browser has."""
    tab.press("Ask for approval")
    if reason:
        tab.fill(reason=reason)
    tab.press("Send the request")
    tab.sees("Nothing has been read or changed yet")
    return Held("", tab.driver.current_url.rsplit("/", 1)[1], 0)


def count_in_menu(tab: Browser) -> str:
    return tab.driver.execute_script("return document.querySelector('.frame .count').firstChild?.textContent ?? ''")


def stored(tab: Browser, storage: str = "sessionStorage") -> str:
    return tab.driver.execute_script(f"return JSON.stringify({storage})")


# ---- Asking and collecting ----

def test_a_secret_is_shown_only_after_asking_approval_and_collecting(site: Node, tab: Browser, requester: Callable, approver: Person, unique: str) -> None:
    ann = requester("read")
    enter(site, tab, ann, f"#/kv/secret/{unique}")
    tab.sees(f"You need approval by 1 of {unique} to read secret/data/{unique}")
    assert ann.inbox() == {} and "no secret" not in tab.text() and "empty" not in tab.text()
    request = ask_for_approval(tab, MARKUP)
    assert approver.inbox()[request.accessor]["reason"] == MARKUP

    visit(tab, f"#/kv/secret/{unique}")
    tab.press("Open your request")
    tab.sees("0 of 1")
    approver.approve(request).ok(200)
    tab.sees(f"Approved by {approver.name}")
    assert count_in_menu(tab) == "1" and request.accessor in stored(tab)
    tab.press("Collect the answer")
    tab.press("Show password")
    tab.sees("s3cret")
    assert ann.inbox() == {} and count_in_menu(tab) == "" and '\\"token\\"' not in stored(tab)


def test_an_edit_is_not_called_saved_and_runs_only_when_its_requester_says(site: Node, tab: Browser, requester: Callable, approver: Person, unique: str) -> None:
    enter(site, tab, requester("update"), f"#/kv/secret/{unique}?edit=1")
    tab.fill_labelled("Value", "-a")
    tab.press("Save")
    tab.sees("You need approval")
    tab.fill_labelled("Value", "-b")
    assert "Ask for approval" not in tab.text(), "it would file the earlier value"
    tab.press("Save")
    request = ask_for_approval(tab)
    assert "saved" not in tab.text().lower()
    approver.approve(request).ok(200)
    tab.sees("The request has not run yet")
    assert site.root.read(f"secret/data/{unique}").data["data"] == {"password": "s3cret"}
    tab.press("Run the request")
    tab.sees("The request was executed")
    tab.press("Back to where you asked")
    tab.sees("You are editing version 2")
    assert site.root.read(f"secret/data/{unique}").data["data"] == {"password": "s3cret-a-b"}


@pytest.mark.exhaustive
def test_a_write_that_fails_after_approval_is_not_called_executed(site: Node, tab: Browser, requester: Callable, approver: Person, unique: str) -> None:
    enter(site, tab, requester("update"), f"#/kv/secret/{unique}?edit=1")
    tab.fill_labelled("Value", "-mine")
    tab.press("Save")
    approver.approve(ask_for_approval(tab)).ok(200)
    site.root.write(f"secret/data/{unique}", data={"password": "theirs"}).ok()
    tab.press("Run the request")
    tab.sees("This request cannot run again")
    assert "check-and-set" in tab.text() and "The request was executed" not in tab.text()


@pytest.mark.exhaustive
def test_a_cancelled_deletion_never_runs(site: Node, tab: Browser, requester: Callable, approver: Person, unique: str) -> None:
    enter(site, tab, requester("delete"), f"#/kv/secret/{unique}")
    tab.press("Delete")
    tab.confirm("Delete", "version 1")
    request = ask_for_approval(tab)
    tab.press("Cancel the request")
    tab.confirm("Cancel the request", "Cancel this request?")
    tab.sees("The requester withdrew the request")
    approver.approve(request).refused(400)
    site.root.read(f"secret/data/{unique}").ok(200)


@pytest.mark.exhaustive
def test_a_person_of_a_parent_namespace_asks_and_collects_in_the_child(site: Node, browser: Browser, office: Office, approver: Person, unique: str) -> None:
    site.root.write(f"sys/namespaces/{unique}").ok()
    site.root.within(unique).write("sys/mounts/kv", type="kv").ok()
    site.root.within(unique).write("kv/a", password="s3cret").ok()
    ann = office.person(f"ann-{unique}", controlled(f"{unique}/kv/a", "read", factor(unique)))
    browser.open(f"{site.address}/ui/?namespace={unique}")
    enter(site, browser, ann, "#/kv/kv/a")
    approver.approve(ask_for_approval(browser)).ok(200)
    browser.press("Collect the answer")
    browser.press("Show password")
    browser.sees("s3cret")


def test_a_request_from_elsewhere_is_collected_only_with_its_own_token(site: Node, tab: Browser, requester: Callable, approver: Person, unique: str) -> None:
    ann = requester("read delete")
    reading, deleting = held(ann.client.read(f"secret/data/{unique}")), held(ann.client.delete(f"secret/data/{unique}"))
    for request in (reading, deleting):
        approver.approve(request).ok(200)
    enter(site, tab, ann, reading)
    for token, says in ((deleting.token, "belongs to something else"), (reading.token, "The request was executed")):
        tab.press("Collect the answer")
        tab.fill(token=token)
        tab.press("Continue")
        tab.sees(says)
    assert list(ann.inbox()) == [deleting.accessor]


@pytest.mark.exhaustive
def test_the_page_for_wrapping_tokens_does_not_call_a_pending_request_used(site: Node, tab: Browser, requester: Callable, approver: Person, unique: str) -> None:
    ann = requester("delete")
    request = held(ann.client.delete(f"secret/data/{unique}"))
    enter(site, tab, ann, "#/unwrap")
    tab.fill(token=request.token)
    tab.press("Open")
    tab.sees("needs further approval")
    approver.approve(request).ok(200)
    tab.press("Open")
    tab.sees("Done.")


def test_a_wrapping_token_reaches_a_new_tab_and_ends_with_the_session(site: Node, browser: Browser, requester: Callable, unique: str) -> None:
    driver = browser.driver
    driver.execute_cdp_cmd("Network.clearBrowserCookies", {})  # other tests' providers set cookies for the same host
    enter(site, browser, requester("read"), f"#/kv/secret/{unique}")
    ask_for_approval(browser)
    first, address = driver.current_window_handle, driver.current_url
    driver.switch_to.new_window("tab")
    browser.open(address)
    browser.sees("Copy the wrapping token")
    assert "expires" not in stored(browser, "localStorage") and driver.get_cookies() == []
    browser.press("Log out")
    browser.confirm("Log out", "give up 1 request")
    browser.sees("Log in")
    driver.close()
    driver.switch_to.window(first)
    browser.sees("Log in")
    assert json.loads(stored(browser)) == {"loggedOut": "true"}


@pytest.mark.exhaustive
def test_a_request_that_is_held_although_the_page_forbade_it_is_no_success(site: Node, browser: Browser, requester: Callable, unique: str) -> None:
    enter(site, browser, requester("update"), f"#/kv/secret/{unique}?edit=1")
    browser.driver.execute_script("""const send = fetch; // like a proxy that drops unknown headers
        window.fetch = (url, options) => (delete options.headers["X-Coffer-No-Hold"], send(url, options));""")
    browser.fill_labelled("Value", "er")
    browser.press("Save")
    browser.sees("Nothing has been read or changed: the request is held")
    browser.press("Open the request")
    browser.sees("Copy the wrapping token")


# ---- Approving and denying ----

def test_an_approver_sees_reason_and_parameters_as_text_and_denies_with_a_reason(site: Node, tab: Browser, requester: Callable, approver: Person, unique: str) -> None:
    site.root.write(f"sys/policies/acl/{approver.name}", policy=f'path "secret/data/{unique}" {{ capabilities = ["read"] }}').ok()
    ann = requester("update")
    request = held(ann.client.request("POST", f"secret/data/{unique}", {"data": {"note": "<i>a\u202eb</i>"}}, headers={"X-Coffer-Reason": "<b>urgent</b>"}))
    enter(site, tab, approver, "#/secrets/")
    wait_for("the menu counts the request", lambda: count_in_menu(tab) == "1")
    tab.press("Approvals1 waiting for you")
    tab.sees("<b>urgent</b>")
    tab.press(f"Update secret/data/{unique}")
    tab.sees(f"{ann.name} asks for your approval")
    assert "<b>urgent</b>" in tab.text() and "data.note" in tab.text() and "<i>a" not in tab.text()
    tab.press("Show")
    tab.sees("<i>aU+202Eb</i>")
    tab.press("Deny")
    tab.fill(reason=MARKUP)
    tab.confirm("Deny", ann.name)
    tab.sees(f"Denied by {approver.name}. Reason: {MARKUP}")
    assert count_in_menu(tab) == "" and not tab.driver.find_elements("css selector", "main :is(img, i)")
    ann.unwrap(request).refused(403, MARKUP)


@pytest.mark.exhaustive
def test_an_outsider_sees_nothing_of_a_request(site: Node, tab: Browser, office: Office, requester: Callable, unique: str) -> None:
    request = held(requester("read").client.read(f"secret/data/{unique}"))
    enter(site, tab, office.person(f"eve-{unique}"), request)
    tab.sees("Only the requester and those who may approve")
    tab.press("Approvals")
    tab.sees("There are no requests")


def test_the_menu_lists_once_for_many_pages_and_never_for_a_token_without_an_entity(site: Node, browser: Browser, approver: Person) -> None:
    browser.open(f"{site.address}/ui/")
    browser.sees("Log in")  # a token that appears while the first page is drawn gets a menu for an unknown user
    for token, listings in ((token_with(site, "plain", rules({"secret/*": "list"})), 0), (approver.client.token, 1)):
        log_in(site, browser, token)
        for page in ("kv/cubbyhole/", "secrets", "account"):
            visit(browser, f"#/{page}")
        wait_for("the listing has ended", lambda listings=listings: browser.driver.execute_script(LISTINGS) >= listings)
        assert browser.driver.execute_script(LISTINGS) == listings


@pytest.mark.exhaustive
def test_a_requester_who_may_not_approve_finds_the_page_in_the_menu(site: Node, tab: Browser, office: Office, unique: str) -> None:
    ann = office.person(unique, controlled("secret/data/app/db"), token_policies=[unique])
    enter(site, tab, ann, "#/kv/secret/app/db")
    assert "Approvals" not in tab.text()
    ask_for_approval(tab)
    visit(tab, "#/secrets/")
    tab.press("Approvals")
    tab.sees("Your requests")


@pytest.mark.parametrize("width, scheme", [(1280, "light"), pytest.param(320, "dark", marks=pytest.mark.exhaustive)])
def test_the_pages_break_no_rule_of_accessibility(site: Node, tab: Browser, requester: Callable, approver: Person, unique: str,
                                                  axe: str, screen: Callable, width: int, scheme: str) -> None:
    ann = requester("read update")
    request = held(ann.client.write(f"secret/data/{unique}", data={"a": "b"}))
    for person, page in ((ann, f"#/kv/secret/{unique}"), (approver, "#/approvals"), (approver, request)):
        screen(1280, scheme)  # a narrow screen hides the menu, for which enter() waits
        enter(site, tab, person, page)
        screen(width, scheme)
        assert complaints(tab, axe) == [] and tab.driver.execute_script("return document.documentElement.scrollWidth") <= width


# ---- The other pages ----

@pytest.mark.usefixtures("engines")
def test_under_a_policy_that_controls_everything_no_page_files_a_request_or_looks_empty(site: Node, tab: Browser, office: Office, unique: str) -> None:
    ann = office.person(unique, controlled("*", "create read update patch delete list scan sudo"))
    enter(site, tab, ann, "#/secrets/")
    empty = {}
    for page in [*PAGES, "account", "audit", "snapshots", "leases/cloudy/"]:
        visit(tab, f"#/{page}".replace(PERSON, ann.entity_id))
        if text := tab.driver.execute_script("return document.querySelector('.empty, .notice.bad, .messages .notice')?.innerText"):
            empty[page] = text.splitlines()[0]
    assert '"sys/leases/lookup", does not allow list' in empty.pop("leases")  # the default policy's rule is more specific
    assert empty == {"ssh/shell/": "This engine has no certificate authority yet."}  # which is public
    assert ann.inbox() == {}


@pytest.mark.exhaustive
def test_a_token_without_an_entity_is_not_told_to_ask_for_a_rule_that_skips_approval(site: Node, tab: Browser) -> None:
    log_in(site, tab, token_with(site, "nobody", controlled("secret/data/*")), "#/kv/secret/app/db")
    tab.press("What to ask an administrator for")
    tab.sees("Log in with your own account")
    assert "capabilities" not in tab.text() and "Ask for approval" not in tab.text()


def test_answers_about_access_name_the_approvers(site: Node, tab: Browser, requester: Callable, unique: str) -> None:
    ann, verdict = requester("read"), f"after approval by 1 of {unique}"
    log_in(site, tab, admin_token(site), f"#/policies/?view=access&path=secret/data/{unique}")
    tab.sees(verdict)
    visit(tab, f"#/policies/?view=access&path=secret/data/{unique}&subject=policies&which={ann.name}")
    tab.sees("Needs approval: ")
    assert verdict in tab.text()


def test_the_policy_editor_tries_and_saves_a_control_group(site: Node, tab: Browser, office: Office, unique: str) -> None:
    office.person(unique, rules({"secret/data/pay": "read"}))
    log_in(site, tab, admin_token(site), f"#/policies/{unique}")
    tab.fill_labelled("Policy", controlled("secret/data/pay", "read", factor("finance", 2)))
    tab.fill(tried="secret/data/pay")
    tab.press("Try")
    tab.sees("read after approval by 2 of finance")
    tab.press("Save")
    tab.confirm("Save", "read after approval by 2 of finance")
    tab.sees("Version 2")


# ---- In production ----

def log_in_with_password(browser: Browser, node: Node, name: str) -> None:
    browser.open(f"{node.address}/ui/?namespace={NAMESPACE}")
    browser.fill(method="people", username=name, password=PASSWORD)
    browser.press("Log in")
    browser.sees("Secrets engines")


def test_two_colleagues_approve_an_aws_key_that_is_created_once_although_the_leader_dies(nodes: _Nodes, browser: Browser, moto: Moto) -> None:
    production = nodes.production(config_extra="ui = true\n")
    admin, cluster, driver = production.admin, production.cluster, browser.driver
    admin.write("sys/mounts/aws", type="aws").ok()
    admin.write("aws/config/root", **moto.root_config()).ok()
    admin.write("aws/roles/admin", credential_type="iam_user", policy_document=ALLOW_ALL).ok()
    office = Office(admin)
    admin.write("sys/auth/people/tune", listing_visibility="unauth").ok()
    office.person("alice", controlled("aws/creds/admin", "read", factor("security", 2)))
    for name in ("bob", "carol"):
        office.person(name, groups="security")
    for_alice, for_approvers = cluster.standbys()  # each is an origin of its own, so the tabs do not share their login

    log_in_with_password(browser, for_alice, "alice")
    browser.press("aws/")
    browser.press("Get credentials for admin")
    ask_for_approval(browser, "The shop is down")
    alices_tab = driver.current_window_handle
    driver.switch_to.new_window("tab")
    for count, name in enumerate(("bob", "carol"), 1):
        log_in_with_password(browser, for_approvers, name)
        browser.press("Approvals1 waiting for you")
        browser.press("Read aws/creds/admin")
        browser.sees("alice asks for your approval")
        assert "The shop is down" in browser.text()
        browser.press("Approve")
        browser.sees(f"{count} of 2")
        browser.press("Log out")
        browser.sees("Log in")
    driver.close()
    driver.switch_to.window(alices_tab)
    assert moto.users() == set()

    cluster.kill_leader()
    cluster.wait_leader()
    wait_for("her node serves again", lambda: for_alice.client(cluster.root_token).read("sys/mounts").status == 200)
    browser.press("Collect the answer")
    browser.press("Show access_key")
    (user,) = moto.users()
    browser.sees(moto.iam.list_access_keys(UserName=user)["AccessKeyMetadata"][0]["AccessKeyId"])
    assert driver.current_url.startswith(for_alice.address)
    (executed,) = [entry for entry in production.audit_entries() if entry["type"] == "response" and "secret" in (entry.get("response") or {})]
    approval = json.dumps(executed)
    assert all(text in approval for text in ("alice", "bob", "carol", "unwrapped_by"))
