# SPDX-License-Identifier: Apache-2.0
"""Passwords, authenticators and lockouts: in a namespace that inherits its MFA method, and without a root token."""
import re

import pytest

from lib.authenticator import App
from lib.browser import Browser
from lib.client import Answer, Client
from lib.node import Node
from lib.pages import rules, visit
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
    browser.press("Enrol")
    browser.sees("Scan this")
    browser.press("Show")
    app = App(re.findall(r"otpauth://\S+", browser.text())[0])
    browser.press("Done")
    browser.sees("Example (phone)")
    assert "not enrolled" not in browser.text()
    return app


def test_people_change_their_own_password_and_enrol_an_authenticator(site: Node, browser: Browser, team: Client, method: str) -> None:
    enter(site, browser, team, "ann", "#/secrets/")
    browser.press("My account")
    for repeated, says in {"typo": "passwords differ", "new": "Your password was changed"}.items():
        browser.fill(password="new", repeated=repeated)
        browser.press("Change password")
        browser.sees(says)
    browser.waits()
    app = enrol(browser)
    team.write("identity/mfa/login-enforcement/all", mfa_method_ids=[method], auth_method_types=["userpass"]).ok()
    login(team, "ann").refused(400)
    assert login(team, "ann", "new", app.code()).auth["client_token"]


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
