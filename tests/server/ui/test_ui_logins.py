# SPDX-License-Identifier: Apache-2.0
"""Every failed login leads back to the form, and a provider's group gets its policies."""
from collections.abc import Callable, Iterator

import pytest

from lib.authenticator import App
from lib.browser import Browser
from lib.client import Client
from lib.node import Node
from lib.oidc import Provider
from lib.pages import rules, visit
from lib.process import wait_for

pytestmark = pytest.mark.coffer_only


@pytest.fixture(scope="module")
def sso(site: Node, tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """Everybody is in the provider's groups staff and operators."""
    folder = tmp_path_factory.mktemp("provider")
    back = f"{site.address}/ui/vault/auth/oidc/oidc/callback"
    provider = Provider(folder, redirect=back)
    site.root.write("sys/auth/oidc", type="oidc", config={"listing_visibility": "unauth"}).ok()
    site.root.write("auth/oidc/config", **provider.config()).ok()
    for group in ("staff", "finance"):
        site.root.write(f"auth/oidc/role/{group}", user_claim="sub", allowed_redirect_uris=back, oidc_scopes="groups", groups_claim="groups", bound_claims={"groups": group}).ok()
    yield
    provider.close()


def open_form(site: Node, browser: Browser) -> None:
    browser.new_tab()
    browser.open(f"{site.address}/ui/")
    browser.driver.execute_cdp_cmd("Network.clearBrowserCookies", {})


def sign_on(browser: Browser, role: str, person: str = "") -> None:
    """Without a person, the provider remembers the last one."""
    browser.fill(method="Single", role=role)
    browser.press("Log in")
    if person:
        browser.fill(login=person, password="x")
        browser.press("Sign-in")
        browser.press("Continue")


def require_code(root: Client, entity: str, name: str) -> App:
    method = root.write("identity/mfa/method/totp", method_name=name, issuer="Example").data["method_id"]
    root.write(f"identity/mfa/login-enforcement/{name}", mfa_method_ids=[method], identity_entity_ids=[entity]).ok()
    return App(root.write("identity/mfa/method/totp/admin-generate", method_id=method, entity_id=entity).ok(200).data["url"])


def enter_code(browser: Browser, code: str) -> None:
    browser.type_in_dialog(f"{code}\n")


def is_refused_at_the_form(browser: Browser, reason: str) -> bool:
    browser.sees("The login was refused: ")
    text = browser.text()
    return reason in text and "Log in to Coffer" in text and "administrator" not in text


@pytest.mark.usefixtures("sso")
def test_a_member_of_a_providers_group_gets_the_policy_that_the_form_gave_it(site: Node, inside: Browser) -> None:
    site.root.write("sys/policies/acl/on-call", policy=rules({"secret/data/app/*": "read"})).ok()
    visit(inside, "#/people/groups")
    inside.press("New group")
    inside.fill(name="ops", type="Those of a group", alias_mount_accessor="oidc/", alias_name="operator")
    inside.fill_labelled("on-call", " ")
    inside.press("Save")
    inside.sees("Its members come from your identity provider")
    assert inside.driver.find_element("name", "alias_name").get_attribute("value") == "operator"
    inside.fill(name="renamed", alias_name="operators")
    inside.press("Save")
    inside.sees("Nothing was saved")
    assert site.root.read("identity/group/name/ops").ok(200).data["alias"]["name"] == "operator"
    inside.fill(name="ops")
    inside.press("Save")
    inside.sees("Saved.")
    open_form(site, inside)
    sign_on(inside, "staff", "ann")
    inside.sees("Policies: default, on-call")


@pytest.mark.usefixtures("sso")
def test_a_group_whose_alias_is_taken_says_so_and_can_be_linked_afterwards(site: Node, inside: Browser) -> None:
    site.root.write("identity/group-alias", name="taken", mount_accessor=site.root.read("sys/auth/oidc").data["accessor"]).ok()
    visit(inside, "#/people/group/")
    inside.fill(name="second", type="Those of a group", alias_mount_accessor="oidc/", alias_name="taken")
    inside.press("Save")
    inside.sees("The group is not linked to taken: combination of mount and group alias name is already in use")
    inside.sees("Its members come from your identity provider")
    inside.fill(alias_mount_accessor="oidc/", alias_name="free")
    inside.press("Save")
    inside.sees("Saved.")
    assert site.root.read("identity/group/name/second").data["alias"]["name"] == "free"


@pytest.mark.parametrize("may_see", ["identity/group/id/*", "identity/group/name/*", "nothing"])
def test_a_new_group_overwrites_none_unasked_whatever_its_maker_may_see(site: Node, tab: Browser, enters: Callable[[str, str], str], may_see: str) -> None:
    site.root.write("identity/group", name="payments", policies=["ops"]).ok()
    enters("grouper", rules({"identity/group": "create update", may_see: "read list"}))
    visit(tab, "#/people/group/")
    tab.fill(name="Payments")
    tab.press("Save")
    if may_see == "nothing":
        tab.confirm("Cancel", "Overwrite the group Payments, if it exists?")
    else:
        tab.sees("The group Payments already exists")
    group = site.root.read("identity/group/name/payments").data
    assert (group["name"], group["policies"]) == ("payments", ["ops"])


@pytest.mark.usefixtures("sso")
def test_an_outsider_returns_to_the_form_and_can_try_another_role(site: Node, browser: Browser) -> None:
    open_form(site, browser)
    sign_on(browser, "finance", "bob")
    assert is_refused_at_the_form(browser, 'claim "groups" does not match')
    sign_on(browser, "staff")
    browser.sees("Log out")
    assert "refused" not in browser.text()


@pytest.mark.exhaustive
@pytest.mark.usefixtures("sso")
def test_cancelling_at_the_provider_or_a_stale_callback_returns_to_the_form(site: Node, browser: Browser) -> None:
    open_form(site, browser)
    sign_on(browser, "staff")
    browser.press("[ Cancel ]")
    assert is_refused_at_the_form(browser, "")
    browser.open(f"{site.address}/ui/vault/auth/oidc/oidc/callback?state=old&code=old")
    browser.sees("This login was not started in this browser tab")
    browser.sees("Log in to Coffer")


@pytest.mark.exhaustive
@pytest.mark.usefixtures("sso")
def test_a_wrong_code_after_single_sign_on_returns_to_the_form(site: Node, browser: Browser) -> None:
    entity = site.root.write("identity/entity", name="carol").data["id"]
    site.root.write("identity/entity-alias", name="carol", canonical_id=entity, mount_accessor=site.root.read("sys/auth/oidc").data["accessor"]).ok()
    app = require_code(site.root, entity, "carols")
    open_form(site, browser)
    sign_on(browser, "staff", "carol")
    enter_code(browser, app.code(away=9))
    assert is_refused_at_the_form(browser, "the code is wrong")
    sign_on(browser, "staff")
    enter_code(browser, app.code())
    browser.sees("Log out")


def enter_password(browser: Browser) -> None:
    browser.fill(method="people", username="eve", password="p")
    browser.press("Log in")


def sign_on_as_eve(browser: Browser) -> None:
    """With unsaved changes, the provider is shown in another window."""
    driver, first, has_window = browser.driver, browser.driver.current_window_handle, "Your session has ended" in browser.text()
    driver.execute_cdp_cmd("Network.clearBrowserCookies", {})
    sign_on(browser, "editors")
    if has_window:
        driver.switch_to.window(wait_for("a window opens", lambda: next(iter(set(driver.window_handles) - {first}), None)))
    browser.fill(login="eve", password="x")
    browser.press("Sign-in")
    browser.press("Continue")
    driver.switch_to.window(first)


@pytest.fixture(scope="module")
def eve(site: Node, sso: None) -> None:
    """Logs in at the root namespace in two ways, and may edit everything."""
    site.root.write("sys/policies/acl/editors", policy=rules({"*": "create read update list"})).ok()
    site.root.write("sys/auth/people", type="userpass", config={"listing_visibility": "unauth"}).ok()
    site.root.write("auth/people/users/eve", password="p", token_policies="editors").ok()
    site.root.write("auth/oidc/role/editors", **site.root.read("auth/oidc/role/staff").data | {"token_policies": "editors"}).ok()


@pytest.mark.usefixtures("eve")
@pytest.mark.parametrize("enter", [enter_password, sign_on_as_eve])
def test_a_login_at_the_root_returns_to_the_page_and_draft_of_a_namespace(site: Node, browser: Browser, unique: str, enter: Callable[[Browser], None]) -> None:
    def log_in_at_the_root() -> None:
        browser.fill(namespace="")
        browser.type("\t")
        browser.sees("people – ")
        enter(browser)
    site.root.write(f"sys/namespaces/{unique}").ok()
    team = site.root.within(unique)
    team.write("sys/mounts/secret", type="kv-v2").ok()
    for client, value in (site.root, "other"), (team, "old"):
        client.write(f"secret/data/{unique}", data={"key": value}).ok()
    browser.new_tab()
    browser.open(f"{site.address}/ui/?namespace={unique}#/kv/secret/{unique}?edit=1")
    log_in_at_the_root()
    browser.fill_labelled("Value", "er")
    site.root.write("auth/token/revoke", token=browser.driver.execute_script("return sessionStorage.token")).ok()
    browser.press("Save")
    browser.sees("Your session has ended")
    log_in_at_the_root()
    browser.press("Save")
    browser.sees("Version 2")
    assert [client.read(f"secret/data/{unique}").data["data"]["key"] for client in (site.root, team)] == ["other", "older"]


def test_a_wrong_code_after_a_password_stays_at_the_form(site: Node, browser: Browser) -> None:
    site.root.write("sys/auth/userpass", type="userpass").ok()
    site.root.write("auth/userpass/users/dan", password="p").ok()
    app = require_code(site.root, site.client().write("auth/userpass/login/dan", password="p").auth["entity_id"], "dans")
    browser.open(f"{site.address}/ui/")
    browser.fill(method="User name", username="dan", password="p")
    browser.press("Log in")
    enter_code(browser, app.code(away=9))
    assert is_refused_at_the_form(browser, "the code is wrong")
    browser.press("Log in")
    enter_code(browser, app.code())
    browser.sees("Log out")
