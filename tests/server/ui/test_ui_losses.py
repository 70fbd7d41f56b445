# SPDX-License-Identifier: Apache-2.0
"""The web UI loses nothing that exists once, asks before it destroys, and shows a draft or a result only where it belongs."""
import re
from collections.abc import Callable

import pytest

from lib.administrator import admin_token
from lib.authenticator import App
from lib.browser import Browser
from lib.databases import PASSWORD, PostgreSQL
from lib.node import Node
from lib.pages import log_in, rules, token_of, token_with, visit
from lib.process import wait_for

pytestmark = pytest.mark.coffer_only

ALL = rules({"*": "create read update list"})


def asks_before_reload(browser: Browser) -> bool:
    """The driver accepts the browser's question by itself, so the event is sent by hand."""
    return not browser.driver.execute_script("return dispatchEvent(new Event('beforeunload', {cancelable: true}))")


def content(browser: Browser) -> str:
    """The page's text, with what is folded or hidden."""
    browser.waits()
    return str(browser.driver.execute_script("return document.querySelector('main').textContent"))


def wrapped(site: Node, path: str) -> str:
    return str(site.root.request("GET", path, headers={"X-Vault-Wrap-TTL": "1h"}).ok(200).json["wrap_info"]["token"])


def connect(site: Node, database: PostgreSQL, mount: str, **role: str) -> None:
    site.root.write(f"sys/mounts/{mount}", type="database").ok()
    site.root.write(f"{mount}/config/shop", plugin_name=PostgreSQL.plugin, connection_url=database.url, username="admin", password=PASSWORD, allowed_roles="*").ok()
    site.root.write(f"{mount}/roles/reader", db_name="shop", creation_statements=PostgreSQL.creation, **role).ok()


# ---- Shown once ----

def test_a_wrapping_token_in_the_login_form_stays_unused_until_it_is_opened(site: Node, browser: Browser) -> None:
    token = wrapped(site, "secret/data/app/db")
    browser.open(f"{site.address}/ui/")
    browser.fill(method="Tokens", token=token)
    browser.press("Log in")
    browser.waits()
    site.client().write("sys/wrapping/lookup", token=token).ok(200)
    browser.press("Open the secret")
    browser.press("Show password")
    browser.sees("s3cret")
    assert asks_before_reload(browser)


def test_a_wrapping_token_of_another_namespace_stays_unused_too(site: Node, browser: Browser) -> None:
    for name in ("sender", "reader"):
        site.root.write(f"sys/namespaces/{name}").ok()
    token = site.root.within("sender").request("POST", "sys/wrapping/wrap", {"a": "b"}, headers={"X-Vault-Wrap-TTL": "1h"}).ok(200).json["wrap_info"]["token"]
    for query in ("", "?namespace=reader", "?namespace=sender"):
        browser.open(f"{site.address}/ui/{query}")
        browser.fill(method="Tokens", token=token)
        browser.press("Log in")
        browser.sees("This token is no login")
    site.client().within("sender").write("sys/wrapping/lookup", token=token).ok(200)


def test_an_unwrapped_secret_with_the_keys_data_and_metadata_is_shown_whole(site: Node, browser: Browser) -> None:
    site.root.write("sys/mounts/flat", type="kv").ok()
    site.root.write("flat/odd", data="first", metadata="second").ok()
    browser.open(f"{site.address}/ui/#/unwrap/")
    browser.fill(token=wrapped(site, "flat/odd"))
    browser.press("Open")
    browser.press("Show all")
    assert re.findall(r"(\w+)\s+(first|second)", browser.text()) == [("data", "first"), ("metadata", "second")]


def test_a_private_key_outlasts_other_requests_and_pages_until_it_is_saved(site: Node, inside: Browser) -> None:
    site.root.write("sys/mounts/keys", type="pki").ok()
    visit(inside, "#/paths/keys/?at=/keys/generate/exported")
    keys = []
    for kind in ("ec", "ed25519"):
        inside.fill(key_type=kind)
        inside.press("Generate")
        keys = re.findall(r"BEGIN[ A-Z]* PRIVATE KEY-----([^-]+)", content(inside))
    inside.fill(key_bits="7", key_type="ec")
    inside.press("Generate")
    assert len(set(keys)) == 2 and all(key in content(inside) for key in keys)
    assert inside.errors_of_buttons()
    inside.press("Policies")
    inside.sees("New policy")
    assert all(key in content(inside) for key in keys)
    inside.press("Log out")
    inside.confirm("Cancel", "lose what was shown only once")
    for _ in keys:
        inside.press("Not saved yet, and shown only once: the response of keys/keys/generate/exported")
        inside.press("I have saved it")
    assert "PRIVATE KEY" not in content(inside)


def leave_a_key(site: Node, browser: Browser, name: str) -> str:
    site.root.write(f"sys/mounts/{name}", type="pki").ok()
    visit(browser, f"#/paths/{name}/?at=/keys/generate/exported")
    browser.fill(key_type="ec")
    browser.press("Generate")
    browser.sees("I have saved it")
    return "I have saved it"


def leave_a_draft(_site: Node, browser: Browser, name: str) -> str:
    visit(browser, "#/kv/secret/?new=1")
    browser.fill(path=name)
    browser.fill_labelled("Key", "pin")
    return "Save"


@pytest.mark.parametrize("leave", [leave_a_key, leave_a_draft])
def test_a_logout_asks_while_another_tab_has_something_unsaved_and_not_once_it_is_saved(
        site: Node, inside: Browser, unique: str, leave: Callable[[Node, Browser, str], str]) -> None:
    saving_button = leave(site, inside, unique)
    first = inside.driver.current_window_handle
    inside.driver.switch_to.new_window("tab")
    second = inside.driver.current_window_handle
    try:
        inside.open(f"{site.address}/ui/")
        inside.press("Log out")
        inside.confirm("Cancel", "unsaved in another tab")
        inside.driver.switch_to.window(first)
        assert asks_before_reload(inside)
        inside.press(saving_button)
        wait_for("it is saved", lambda: not asks_before_reload(inside))
        inside.waits()
        inside.driver.switch_to.window(second)
        inside.press("Log out")
        inside.sees("Log in to Coffer")
    finally:
        inside.driver.switch_to.window(second)
        inside.driver.close()
        inside.driver.switch_to.window(first)


def test_the_token_of_a_handover_outlasts_a_click(site: Node, inside: Browser) -> None:
    visit(inside, "#/kv/secret/app/db")
    inside.press("Hand over once")
    inside.sees("Send this token")
    token = inside.driver.find_element("css selector", ".notice pre").text
    inside.press("Policies")
    inside.sees("shown only once: the token that hands over secret/app/db")
    assert token in content(inside)


def test_credentials_stay_when_more_are_fetched_or_arrive_after_their_page_is_left(site: Node, inside: Browser, site_database: PostgreSQL) -> None:
    connect(site, site_database, "twice")
    visit(inside, "#/database/twice/")
    for _ in range(2):
        inside.press("Get credentials for reader")
    assert content(inside).count("Credentials for reader") == 2
    inside.driver.execute_script("""const real = fetch;
        fetch = async (...given) => (given[0].includes("/creds/") && await new Promise(resolve => (window.release = resolve)), real(...given));""")
    inside.press("Get credentials for reader")
    visit(inside, "#/policies/")
    inside.driver.execute_script("release()")
    wait_for("all three are kept", lambda: inside.text().count("shown only once: the credentials for reader") == 3)


def test_the_key_shares_of_a_namespace_outlast_a_link(inside: Browser) -> None:
    visit(inside, "#/namespaces/")
    inside.fill(name="sealed")
    inside.fill_labelled("With unseal keys of its own", " ")
    inside.press("Create")
    inside.sees("Save these keys now")
    inside.press("Policies")
    inside.sees("New policy")
    assert "Unseal key 5 of sealed" in content(inside) and asks_before_reload(inside)


def test_a_reload_asks_until_the_keys_of_a_new_cluster_are_stored(nodes, browser: Browser) -> None:
    node = nodes.node(config_extra="ui = true")
    node.start()
    browser.open(node.address)
    browser.press("Initialize")
    browser.sees("Root token")
    assert asks_before_reload(browser)
    browser.fill_labelled("I have stored the keys and the token", " ")
    browser.press("Continue")
    browser.sees("This node is sealed")
    assert not asks_before_reload(browser) and "Root token" not in content(browser)


# ---- Replacing and destroying ----

def test_an_ssh_authority_is_neither_replaced_nor_deleted_by_a_slip(site: Node, inside: Browser) -> None:
    root = site.root
    root.write("sys/mounts/ssh", type="ssh").ok()
    key = root.write("ssh/config/ca", key_type="ed25519").ok(200).data["public_key"]
    root.write("ssh/issuers/import/next", key_type="ed25519").ok(200)
    visit(inside, "#/paths/ssh/?at=/config/ca")
    assert "Save" not in inside.text()
    inside.press("Delete all issuers and their keys")
    inside.sees("The private keys of all CAs are lost for good.")
    assert not inside.driver.find_element("css selector", "dialog .danger").is_enabled()
    inside.press("Cancel")
    visit(inside, "#/paths/ssh/?at=/config/issuers")
    inside.fill(default="next")
    inside.press("Save")
    inside.confirm("Cancel", "Servers that do not trust it refuse new certificates")
    assert root.read("ssh/config/ca").ok(200).data["public_key"] == key
    visit(inside, "#/paths/ssh/?at=/config/ca")
    inside.press("Delete all issuers and their keys")
    inside.type_in_dialog("ssh/config/ca\n")
    wait_for("it is deleted", lambda: root.read("ssh/config/ca").status == 400)


# ---- Whose it is ----

@pytest.mark.parametrize("new_token", [token_of, token_with], ids=["entities", "bare tokens"])
def test_a_draft_and_a_key_are_not_shown_to_the_next_person(site: Node, browser: Browser, new_token: Callable[[Node, str, str], str]) -> None:
    token = new_token(site, "ann", ALL)
    log_in(site, browser, token, "#/paths/auth/token/?at=/create")
    browser.press("Create")
    browser.sees("client_token")
    visit(browser, "#/kv/secret/?new=1")
    browser.fill(path="anns")
    site.root.write("auth/token/revoke", token=token).ok()
    visit(browser, "#/kv/secret/?new=1")
    browser.sees("Your session has ended")
    assert "shown only once" not in browser.text()
    browser.fill(method="Tokens", token=new_token(site, "bob", ALL))
    browser.press("Log in")
    browser.sees("Path in secret/")
    assert browser.driver.find_element("name", "path").get_attribute("value") == ""
    assert "client_token" not in content(browser) and not asks_before_reload(browser)


@pytest.mark.parametrize("pages", [[], ["#/policies/"]], ids=["on its page", "in the tray"])
def test_an_unsaved_token_is_not_in_the_login_pages_source_and_returns_with_its_person(site: Node, browser: Browser, pages: list[str]) -> None:
    token = token_of(site, "ann", ALL)
    log_in(site, browser, token, "#/kv/secret/app/db")
    browser.press("Hand over once")
    browser.sees("Send this token")
    handed_over = browser.driver.find_element("css selector", ".notice pre").text
    for page in pages:
        visit(browser, page)
    site.root.write("auth/token/revoke", token=token).ok()
    visit(browser, "#/secrets/")
    browser.sees("Your session has ended")
    assert handed_over not in browser.driver.page_source and asks_before_reload(browser)
    browser.fill(method="Tokens", token=token_of(site, "ann", ALL))
    browser.press("Log in")
    browser.sees("shown only once: the token that hands over secret/app/db")
    assert handed_over in content(browser)


def test_a_secret_that_was_opened_between_two_sessions_outlasts_the_next_login(site: Node, browser: Browser) -> None:
    token = token_of(site, "ann", ALL)
    log_in(site, browser, token)
    site.root.write("auth/token/revoke", token=token).ok()
    visit(browser, "#/secrets/")
    browser.press("Open a secret that somebody handed to you")
    browser.sees("This works only once")
    browser.fill(token=wrapped(site, "secret/data/app/db"))
    browser.press("Open")
    browser.sees("Your secret")
    log_in(site, browser, token_of(site, "bob", ALL))
    assert "shown only once: the secret that you opened" in browser.text()


def test_a_result_goes_when_its_input_changes(site: Node, inside: Browser) -> None:
    site.root.write("sys/mounts/transit", type="transit").ok()
    site.root.write("transit/keys/signer", type="ed25519").ok()
    signature = site.root.write("transit/sign/signer", input="YQ==").ok(200).data["signature"]
    visit(inside, "#/transit/transit/signer")
    inside.fill_labelled("Text", "a", number=1)
    inside.fill(signature=signature)
    inside.press("Verify")
    inside.sees("The signature is valid.")
    inside.fill_labelled("Text", "b", number=1)
    assert "The signature is valid." not in inside.text()
    inside.type("\ue003")  # Backspace
    inside.driver.execute_script("""const real = fetch, text = document.activeElement;
        fetch = (...given) => (text.value += "b", text.dispatchEvent(new Event("input", {bubbles: true})), (fetch = real)(...given));""")
    inside.press("Verify")
    inside.sees("The request was sent before your latest change")
    assert "The signature is valid." not in inside.text()


@pytest.mark.parametrize("same_key", [False, True])
def test_saving_a_secret_keeps_a_colleagues_other_changes_and_a_conflict_hides_its_values(site: Node, inside: Browser, unique: str, same_key: bool) -> None:
    site.root.write(f"secret/data/{unique}", data={"a": "first", "b": "old", "dropped": "x"}).ok()
    visit(inside, f"#/kv/secret/{unique}")
    inside.press("Edit")
    inside.fill_labelled("Value", "-mine")
    site.root.write(f"secret/data/{unique}", data={"a": "rotated" if same_key else "first", "b": "new", "added": None}).ok()
    inside.press("Save")
    if same_key:
        inside.sees("Somebody else has saved version 2")
        assert "rotated" not in inside.text()
        inside.press("Show the values of a")
        inside.sees("− rotated\n+ first-mine")
        inside.press("Save mine as version 3")
    inside.sees("Version 3")
    assert site.root.read(f"secret/data/{unique}").ok(200).data["data"] == {"a": "first-mine", "b": "new", "added": None}


@pytest.mark.parametrize(("page", "path", "kept"), [("at=/metadata/{path}&path=x", "metadata/x", 3), ("at=/config", "config", 10)])
def test_a_limit_of_versions_asks_only_if_it_will_destroy_some(site: Node, inside: Browser, unique: str, page: str, path: str, kept: int) -> None:
    site.root.write(f"sys/mounts/{unique}", type="kv-v2").ok()
    for n in range(3):
        site.root.write(f"{unique}/data/x", data={"n": n}).ok()
    visit(inside, f"#/paths/{unique}/?{page}")
    inside.fill(max_versions=str(kept - 1))
    inside.press("Save")
    inside.confirm("Cancel", "Keep fewer versions")
    inside.fill(max_versions=str(kept))
    inside.press("Save")
    inside.sees("Saved.")
    assert site.root.read(f"{unique}/{path}").ok(200).data["max_versions"] == kept


def test_a_page_that_failed_can_be_tried_again_and_its_menu_item_refreshes_it(site: Node, browser: Browser, unique: str) -> None:
    log_in(site, browser, admin_token(site))
    browser.driver.execute_script("window.real = fetch; fetch = () => Promise.reject(new TypeError())")
    browser.press("Policies")
    browser.sees("The server is not responding")
    browser.driver.execute_script("fetch = real")
    browser.press("Try again")
    browser.sees("New policy")
    site.root.write(f"sys/policies/acl/a-{unique}", policy=ALL).ok()
    browser.press("Policies")
    browser.sees(f"a-{unique}")


def test_what_is_typed_during_a_slow_save_stays_a_draft_and_revoking_the_token_asks_about_it(site: Node, browser: Browser, unique: str) -> None:
    log_in(site, browser, admin_token(site), "#/kv/secret/?new=1")
    browser.fill(path=unique)
    browser.fill_labelled("Key", "pin")
    browser.fill_labelled("Value", "1")
    browser.driver.execute_script("""const real = fetch, value = document.activeElement;
        fetch = (...given) => (given[1]?.method === "POST" && given[0].includes("/data/")
          && (fetch = real, value.value += "2", value.dispatchEvent(new Event("input", {bubbles: true}))), real(...given));""")
    browser.press("Save")
    browser.sees("Version 1")
    browser.sees("Your unsaved changes are kept in this tab")
    assert site.root.read(f"secret/data/{unique}").ok(200).data["data"] == {"pin": "1"}
    browser.press("Revoke token")
    browser.confirm("Revoke", "Revoke the token of")
    browser.confirm("Cancel", "discard your unsaved changes")


def test_a_mount_that_is_half_disabled_offers_only_to_finish_that(site: Node, inside: Browser, site_database: PostgreSQL) -> None:
    connect(site, site_database, "half", revocation_statements="SELECT * FROM half_gate")
    site.root.read("half/creds/reader").ok(200)
    assert site.root.delete("sys/mounts/half").status >= 400
    for page in ("#/database/half/", "#/paths/half/?at=/roles/{name}&verb=post"):
        visit(inside, page)
        assert "half/ is being disabled" in inside.text() and "New role" not in inside.text()
    site_database.do("CREATE TABLE half_gate (n int)")
    inside.press("Finish disabling it")
    inside.fill_labelled("Type half to confirm", "half")
    inside.press("Disable")
    inside.sees("half/ was disabled.")


# ---- Sessions ----

def test_typing_on_one_page_renews_the_token(site: Node, browser: Browser) -> None:
    site.root.write("sys/policies/acl/typist", policy=ALL).ok()
    token = site.root.write("auth/token/create", policies=["typist"], ttl="1h").ok(200).auth["client_token"]
    log_in(site, browser, token, "#/policies/?new=1")
    browser.fill(name="early")
    assert "last_renewal" not in site.root.write("auth/token/lookup", token=token).ok(200).data
    browser.driver.execute_script("const real = Date.now; Date.now = () => real() + 40 * 60000")
    browser.fill(name="late")
    wait_for("it is renewed", lambda: "last_renewal" in site.root.write("auth/token/lookup", token=token).data)


def let_expire(site: Node, browser: Browser, token: str) -> None:
    """Ends the token, and the page's countdown. From then on, window.calls counts the page's requests."""
    site.root.write("auth/token/revoke", token=token).ok()
    browser.driver.execute_script("""const real = Date.now, send = fetch;
        Date.now = () => real() + 40 * 86400000;
        window.calls = 0;
        window.fetch = (...given) => (calls++, send(...given));""")


def test_an_idle_tab_hides_its_secret_once_the_token_has_expired(site: Node, browser: Browser) -> None:
    token = token_with(site, "idle", ALL)
    log_in(site, browser, token, "#/kv/secret/app/db")
    browser.press("Show password")
    browser.sees("s3cret")
    let_expire(site, browser, token)
    browser.sees("Your session has ended")
    assert "s3cret" not in browser.driver.page_source


def test_an_idle_tab_keeps_a_draft_that_no_later_login_would_get_back(site: Node, browser: Browser) -> None:
    token = token_with(site, "idle", ALL)
    log_in(site, browser, token, "#/policies/?new=1")
    browser.fill(name="unsaved")
    browser.waits()
    let_expire(site, browser, token)
    browser.sees("Session has expired")
    assert browser.driver.execute_script("return calls") == 0
    assert browser.driver.find_element("name", "name").get_attribute("value") == "unsaved"


def test_times_are_those_of_the_server_although_the_browsers_clock_is_slow(site: Node, browser: Browser) -> None:
    site.root.write("secret/data/fresh", data={"a": "b"}).ok()
    browser.open(f"{site.address}/ui/")
    browser.driver.execute_script("const real = Date.now; Date.now = () => real() - 3 * 86400000")
    log_in(site, browser, admin_token(site), "#/kv/secret/fresh")
    assert re.search(r"saved (just now|(in )?\d+ seconds?)", browser.text())


def test_everybody_finds_the_namespaces_that_they_may_use(site: Node, browser: Browser) -> None:
    for name in ("team", "other"):
        site.root.write(f"sys/namespaces/{name}").ok()
    log_in(site, browser, token_with(site, "visitor", rules({"team/secret/*": "read"})))
    browser.press("Namespace: root")
    assert "team/" in browser.text() and "other/" not in browser.text()

    token = site.root.within("team").write("auth/token/create", policies=["default"]).ok(200).auth["client_token"]
    log_in(site, browser, token, "#/kv/secret/app/db")
    assert "You are logged in to the namespace team/" in browser.text() and "Audit devices" not in browser.text()
    browser.open(f"{site.address}/ui/")
    browser.sees("Secrets engines")
    assert browser.driver.current_url == f"{site.address}/ui/?namespace=team"


def test_a_login_needs_a_name_and_takes_a_code_in_groups(site: Node, browser: Browser) -> None:
    root = site.root
    root.write("sys/auth/userpass", type="userpass").ok()
    root.write("auth/userpass/users/dan", password="p").ok()
    entity = site.client().write("auth/userpass/login/dan", password="p").auth["entity_id"]
    method = root.write("identity/mfa/method/totp", issuer="Example").data["method_id"]
    root.write("identity/mfa/login-enforcement/dans", mfa_method_ids=[method], identity_entity_ids=[entity]).ok()
    code = App(root.write("identity/mfa/method/totp/admin-generate", method_id=method, entity_id=entity).ok(200).data["url"]).code()
    browser.open(f"{site.address}/ui/")
    browser.fill(method="User name", password="p")
    browser.press("Log in")
    browser.sees('Fill in "User name".')
    for outcome in ("Log out", "or has been used already"):
        browser.fill(method="User name", username="dan", password="p")
        browser.press("Log in")
        browser.type_in_dialog(f"{code[:3]} {code[3:]}\n")
        browser.sees(outcome)
        if outcome == "Log out":
            browser.press("Log out")
            browser.sees("Log in to Coffer")


def test_a_write_that_may_not_be_read_back_does_not_look_refused(site: Node, tab: Browser) -> None:
    log_in(site, tab, token_with(site, "blind", rules({"secret/data/blind": "create"})), "#/kv/secret/?new=1")
    tab.fill(path="blind")
    tab.fill_labelled("Key", "key")
    tab.press("Save")
    tab.sees("you may not read")
    assert "was saved" in tab.text() and not tab.driver.find_elements("css selector", "main .notice.bad")
