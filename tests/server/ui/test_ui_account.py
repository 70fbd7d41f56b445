# SPDX-License-Identifier: Apache-2.0
"""Passwords, authenticators and lockouts: in a namespace that inherits its MFA method, and without a root token."""
import pytest

from lib.authenticator import App
from lib.browser import Browser
from lib.client import Answer, Client
from lib.node import Node
from lib.pages import rules, scan_key, visit
from lib.production import ADMIN_POLICY

pytestmark = pytest.mark.coffer_only


@pytest.fixture(scope="module")
def method(site: Node) -> str:
    return site.root.write("identity/mfa/method/totp", method_name="phone", issuer="Example").data["method_id"]


@pytest.fixture
def team(site: Node, unique: str, method: str) -> Client:
    site.root.write(f"sys/namespaces/{unique}").ok()
    team = site.root.within(unique)
    team.write("sys/auth/staff", type="userpass").ok()
    own = "auth/staff/users/{{identity.entity.aliases." + team.read("sys/auth").data["staff/"]["accessor"] + ".name}}/password"
    for name, policy in {"ann": rules({own: "update", "identity/mfa/method/totp/generate": "update"}), "bob": rules({"a": "read"}), "admin": ADMIN_POLICY}.items():
        team.write(f"sys/policies/acl/{name}", policy=policy).ok()
        team.write(f"auth/staff/users/{name}", password="old", token_policies=name).ok()
    return team


def login(team: Client, name: str, password: str = "old", code: str = "") -> Answer:
    return team.request("POST", f"auth/staff/login/{name}", body={"password": password}, headers={"X-Vault-MFA": f"phone:{code}"} if code else None)


def enter(site: Node, browser: Browser, team: Client, name: str, page: str) -> None:
    browser.open(f"{site.address}/ui/?namespace={team.namespace}")
    browser.driver.execute_script("sessionStorage.setItem('token', arguments[0])", login(team, name).auth["client_token"])
    visit(browser, page)


def enrol(browser: Browser) -> App:
    """Enrols an authenticator for another user, and returns the authenticator app."""
    app = scan_key(browser)
    browser.press("Done")
    browser.sees("Example (phone)")
    assert "not enrolled" not in browser.text()
    return app


def test_people_change_their_own_password(site: Node, browser: Browser, team: Client) -> None:
    enter(site, browser, team, "ann", "#/secrets/")
    browser.press("My account")
    for repeated, says in {"typo": "passwords differ", "new": "Your password was changed"}.items():
        browser.fill(password="new", repeated=repeated)
        browser.press("Change password")
        browser.sees(says)
    login(team, "ann").refused(400)
    assert login(team, "ann", "new").auth["client_token"]


def test_a_key_counts_only_once_a_code_has_confirmed_it(site: Node, browser: Browser, team: Client, method: str) -> None:
    enter(site, browser, team, "ann", "#/account/")
    team.write("identity/mfa/login-enforcement/all", mfa_method_ids=[method], auth_method_types=["userpass"]).ok()
    abandoned = scan_key(browser)
    visit(browser, "#/account/")
    browser.sees("not enrolled")
    login(team, "ann", code=abandoned.code()).refused(403)
    app = scan_key(browser)
    browser.fill(code=abandoned.code())
    browser.press("Confirm")
    browser.sees("does not match")
    browser.fill(code=app.code())
    browser.press("Confirm")
    browser.sees("Example (phone) enrolled")
    assert login(team, "ann", code=app.code(away=1)).auth["client_token"]


def test_a_pending_key_replaces_no_key_that_counts(team: Client, method: str) -> None:
    auth = login(team, "ann").auth
    ann, path = team.within(team.namespace, auth["client_token"]), "identity/mfa/method/totp/generate"
    ann.write(path, method_id=method, pending_code="123456").refused(400)
    pending = App(ann.write(path, method_id=method, pending=True).ok(200).data["url"])
    real = App(team.write("identity/mfa/method/totp/admin-generate", method_id=method, entity_id=auth["entity_id"]).ok(200).data["url"])
    ann.write(path, method_id=method, pending_code=pending.code()).refused(400)
    assert not ann.write(path, method_id=method, pending=True).ok(200).data
    team.write("identity/mfa/login-enforcement/all", mfa_method_ids=[method], auth_method_types=["userpass"]).ok()
    assert login(team, "ann", code=real.code()).auth["client_token"]


def test_an_administrator_unlocks_a_person_and_replaces_their_authenticator(site: Node, browser: Browser, team: Client, method: str) -> None:
    enter(site, browser, team, "admin", "#/secrets/")
    team.write("identity/mfa/login-enforcement/all", mfa_method_ids=[method], auth_method_types=["userpass"]).ok()
    assert login(team, "bob").auth["mfa_requirement"]
    for _ in range(5):
        login(team, "bob", "wrong").refused(400)
    visit(browser, "#/people/user/staff/bob")
    lost = enrol(browser)
    browser.press("Reset")
    browser.confirm("Reset", "Reset the authenticator")
    app = enrol(browser)
    browser.press("Unlock")
    browser.waits()
    login(team, "bob", code=lost.code()).refused(403)
    assert login(team, "bob", code=app.code()).auth["client_token"]


def test_only_who_may_enrol_somebody_learns_whether_they_have_a_key(team: Client) -> None:
    ann, bob = (login(team, name).auth for name in ("ann", "bob"))
    team.within(team.namespace, ann["client_token"]).read("identity/mfa/keys").ok(200)
    team.within(team.namespace, ann["client_token"]).read("identity/mfa/keys", entity_id=bob["entity_id"]).refused(403)
    team.within(team.namespace, bob["client_token"]).read("identity/mfa/keys").refused(403)
    team.read("identity/mfa/keys").refused(400)


def folds(browser: Browser) -> list[str]:
    return [one.text for one in browser.driver.find_elements("css selector", ".tray > details > summary")]


def test_a_key_that_an_administrator_enrols_stays_until_it_is_done_with(site: Node, browser: Browser, team: Client) -> None:
    login(team, "bob").ok(200)
    enter(site, browser, team, "admin", "#/people/user/staff/bob")
    app = scan_key(browser)
    visit(browser, "#/people/")
    assert folds(browser) == ["Not saved yet, and shown only once: the authenticator key of bob"]
    browser.press(folds(browser)[0])
    assert app.key[0] in browser.text()
    browser.press("Done")
    assert folds(browser) == []


def test_an_own_key_can_be_confirmed_on_a_later_page(site: Node, browser: Browser, team: Client) -> None:
    enter(site, browser, team, "ann", "#/account/")
    app = scan_key(browser)
    visit(browser, "#/secrets/")
    assert folds(browser) == ["Not saved yet, and shown only once: your authenticator key"]
    browser.press(folds(browser)[0])
    browser.fill(code=app.code())
    browser.press("Confirm")
    browser.sees("Your authenticator is enrolled")
    visit(browser, "#/account/")
    assert folds(browser) == [] and "Example (phone) enrolled" in browser.text()


def test_a_key_that_was_replaced_reset_or_cancelled_is_not_kept(site: Node, browser: Browser, team: Client) -> None:
    login(team, "bob").ok(200)
    enter(site, browser, team, "admin", "#/account/")
    scan_key(browser)
    visit(browser, "#/account/")
    assert len(folds(browser)) == 1
    scan_key(browser)
    assert folds(browser) == []
    browser.press("Cancel")
    visit(browser, "#/people/user/staff/bob")
    scan_key(browser)
    visit(browser, "#/people/user/staff/bob")
    assert len(folds(browser)) == 1
    browser.press("Reset")
    browser.confirm("Reset", "Reset the authenticator")
    browser.sees("not enrolled")
    assert folds(browser) == []


def test_the_app_shows_the_name_of_the_person(site: Node, browser: Browser, team: Client) -> None:
    enter(site, browser, team, "ann", "#/account/")
    scan_key(browser)
    assert "otpauth://totp/Example:ann?" in browser.text()


@pytest.mark.parametrize(("name", "prefer"), [("ann", "return=minimal"), ("a:b", "return=representation"), ("a" * 65, "return=representation")])
def test_the_label_is_the_id_unless_a_name_is_asked_for_and_fits(team: Client, method: str, name: str, prefer: str) -> None:
    entity = team.write("identity/entity", name=name).ok(200).data["id"]
    made = team.request("POST", "identity/mfa/method/totp/admin-generate", body={"method_id": method, "entity_id": entity}, headers={"Prefer": prefer})
    assert made.ok(200).data["url"].startswith(f"otpauth://totp/Example:{entity}?")


def test_the_page_of_a_newcomer_says_when_they_can_be_enrolled(site: Node, browser: Browser, team: Client) -> None:
    enter(site, browser, team, "admin", "#/people/user/staff/bob")
    assert "add them to groups and enrol their authenticator" in browser.text()
    visit(browser, "#/people/group/")
    assert "People are listed after their first login" in browser.text()
