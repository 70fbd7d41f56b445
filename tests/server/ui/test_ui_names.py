# SPDX-License-Identifier: Apache-2.0
"""Menus and lists of the web UI name each thing once."""
import pytest

from lib.browser import Browser
from lib.node import Node
from lib.pages import rules, visit

pytestmark = pytest.mark.coffer_only


def texts(browser: Browser, selector: str) -> list[str]:
    return browser.driver.execute_script("return [...document.querySelectorAll(arguments[0])].map(one => one.textContent.trim())", selector)


@pytest.fixture(scope="module")
def logins(site: Node) -> None:
    """Bob and the application shop-web have logged in."""
    root = site.root
    root.write("sys/policies/acl/pay", policy=rules({"pay/key": "read"})).ok()
    root.write("sys/auth/staff", type="userpass").ok()
    root.write("auth/staff/users/bob", password="p", token_policies="pay").ok()
    site.client().write("auth/staff/login/bob", password="p").ok(200)
    root.write("sys/auth/apps", type="approle").ok()
    root.write("auth/apps/role/shop-web", role_id="shop").ok()
    secret = root.write("auth/apps/role/shop-web/secret-id").ok(200).data["secret_id"]
    site.client().write("auth/apps/login", role_id="shop", secret_id=secret).ok(200)


def test_a_group_offers_people_by_their_one_name_and_only_other_groups(site: Node, inside: Browser, logins: None) -> None:
    own, _ = (site.root.write("identity/group", name=name).ok(200).data["id"] for name in ("own", "other"))
    visit(inside, f"#/people/group/{own}")
    assert set(texts(inside, "main label")) & {"bob", "shop-web (apps)", "own", "other"} == {"bob", "shop-web (apps)", "other"}


def test_check_access_does_not_repeat_a_name(inside: Browser, logins: None) -> None:
    visit(inside, "#/policies/?view=access&operation=read&path=pay/key")
    assert {name for name in texts(inside, "main tbody th") if "bob" in name} == {"bob", "auth/staff/users/bob"}


def test_the_menu_of_databases_has_each_kind_once(site: Node, inside: Browser, unique: str) -> None:
    site.root.write(f"sys/mounts/{unique}", type="database").ok()
    visit(inside, f"#/paths/{unique}/?at=/config/{{name}}&verb=post")
    assert texts(inside, "[name=plugin_name] option") == ["PostgreSQL", "MariaDB or MySQL"]


def test_new_credentials_of_an_application_survive_a_click(inside: Browser, logins: None) -> None:
    visit(inside, "#/people/applications")
    inside.press("New credentials for shop-web")
    inside.sees("Credentials for shop-web")
    visit(inside, "#/secrets/")
    assert "Not saved yet, and shown only once: the secret ID of shop-web" in inside.text()
