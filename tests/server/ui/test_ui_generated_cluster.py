# SPDX-License-Identifier: Apache-2.0
"""The web UI in a cluster that was created by the initialize.hcl from `coffer operator setup`."""
import subprocess
from pathlib import Path

import pytest

from lib import settings
from lib.browser import Browser
from lib.fixtures import _Nodes
from lib.node import Node
from lib.oidc import Provider
from lib.pages import log_in, scan_key, visit
from lib.process import wait_for
from lib.slapd import PASSWORD as LDAP_PASSWORD
from lib.slapd import Slapd, settings_for
from lib.static_seal import StaticSeal

pytestmark = pytest.mark.coffer_only

PASSWORD = "correct-horse"


@pytest.fixture(scope="module")
def generated(shared_nodes: _Nodes, tmp_path_factory: pytest.TempPathFactory) -> Node:
    folder = tmp_path_factory.mktemp("setup")
    subprocess.run([settings.coffer_bin(), "operator", "setup", f"-dir={folder}", "-admin-password-file=/dev/stdin", "a"], input=PASSWORD.encode(), check=True)
    stanza = (folder / "nodes/a/initialize.hcl").read_text().replace("/var/backups/coffer", str(folder))
    node = shared_nodes.node(config_extra=f"ui = true\n{stanza}{StaticSeal(folder, '1').stanza()}")
    node.start()
    return node


def login(node: Node, name: str = "admin") -> dict[str, str]:
    return node.client().write(f"auth/userpass/login/{name}", password=PASSWORD).ok(200).auth


def test_the_login_page_asks_for_a_password(generated: Node, browser: Browser) -> None:
    browser.open(f"{generated.address}/ui/")
    browser.fill(username="admin", password=PASSWORD)
    browser.press("Log in")
    browser.sees("Log out")


def test_a_new_person_can_change_their_own_password_and_nobody_elses(generated: Node, browser: Browser) -> None:
    admin = login(generated)["client_token"]
    log_in(generated, browser, admin, "#/people/new")
    browser.fill(username="ann", password=PASSWORD)
    browser.press("Create")
    browser.sees("Has not logged in yet")
    ann = login(generated, "ann")["client_token"]
    generated.client(ann).write("auth/userpass/users/ann/password", password="another-one").ok()
    program = generated.client(admin).write("auth/token/create", policies=["default"]).ok(200).auth["client_token"]
    for token in (ann, program):
        generated.client(token).write("auth/userpass/users/admin/password", password="another-one").refused(403)


def press_all(browser: Browser, *names: str) -> None:
    for name in names:
        browser.press(name)


def log_in_again(browser: Browser, **fields: str) -> None:
    browser.press("Log out")
    browser.fill(**fields)
    browser.press("Log in")


@pytest.fixture
def administrator(generated: Node, browser: Browser) -> Browser:
    log_in(generated, browser, login(generated)["client_token"])
    return browser


def test_the_administrator_sets_up_ldap_and_a_member_of_a_group_gets_its_policy(generated: Node, administrator: Browser, request: pytest.FixtureRequest) -> None:
    directory = Slapd(generated.authority, ["dan"], {"dev": ["dan"]})
    request.addfinalizer(directory.close)
    press_all(administrator, "Login methods", "Enable a login method", "LDAP", "Enable", "Configure")
    administrator.fill(**settings_for(directory))
    press_all(administrator, "Save", "ldap/", "New group")
    administrator.fill(name="dev")
    administrator.fill_labelled("my-account", " ")
    press_all(administrator, "Create", "dev")
    administrator.sees("Group dev")
    log_in_again(administrator, method="LDAP", username="dan", password=LDAP_PASSWORD)
    administrator.sees("Policies: default, my-account")


@pytest.mark.exhaustive
def test_the_administrator_sets_up_single_sign_on_and_somebody_logs_in_with_it(generated: Node, administrator: Browser, tmp_path: Path, request: pytest.FixtureRequest) -> None:
    provider = Provider(tmp_path, redirect=f"{generated.address}/ui/vault/auth/oidc/oidc/callback")
    request.addfinalizer(provider.close)
    press_all(administrator, "Login methods", "Enable a login method", "Single sign-on (OIDC)", "Enable")
    administrator.fill(**provider.config())
    administrator.press("Save")
    administrator.sees("config was saved.")
    administrator.press("New role")
    administrator.fill(who="Everybody")
    administrator.fill_labelled("my-account", " ")
    administrator.press("Create")
    administrator.sees("The role staff was saved.")
    log_in_again(administrator, method="Single")
    administrator.fill(login="eve", password="x")
    press_all(administrator, "Sign-in", "Continue")
    administrator.sees("Policies: default, my-account")


def test_the_administrator_sets_up_mfa_and_logs_in_with_a_code(generated: Node, administrator: Browser, request: pytest.FixtureRequest) -> None:
    admin = generated.client(login(generated)["client_token"])
    request.addfinalizer(lambda: admin.delete("identity/mfa/login-enforcement/people"))
    press_all(administrator, "MFA", "New MFA method")
    administrator.fill(issuer="Example", method_name="phone")
    press_all(administrator, "Create", "New enforcement")
    administrator.fill(name="people")
    administrator.driver.find_element("xpath", "//main//label[normalize-space()='admin']")
    for label in ("Example (phone)", "userpass/"):
        administrator.fill_labelled(label, " ")
    administrator.press("Create")
    administrator.confirm("Cancel", "You have not enrolled")
    press_all(administrator, "People", "admin userpass/", "Enrol")
    administrator.sees("Code from the app")  # on their own page too, a key counts only once it is confirmed
    administrator.press("My account")
    app = scan_key(administrator)
    administrator.fill(code=app.code())
    administrator.press("Confirm")
    administrator.sees("Example (phone) enrolled")
    press_all(administrator, "MFA", "New enforcement", "Create")  # the form has restored the earlier draft
    administrator.confirm("Require it", "Require a code from now on?")
    administrator.sees("The enforcement people was saved.")
    log_in_again(administrator, username="admin", password=PASSWORD)
    administrator.type_in_dialog(f"{app.code(away=1)}\n")
    administrator.sees("Log out")


def test_the_administrator_sets_up_a_pki_role_and_issues_a_certificate(generated: Node, administrator: Browser) -> None:
    press_all(administrator, "Enable an engine", "Certificates", "Enable")
    administrator.fill(common_name="Example Root")
    press_all(administrator, "Create a root certificate", "New role")
    administrator.fill(name="web", allowed_domains="example.com", key_type="ec", ttl="24h")
    administrator.press("Create")
    administrator.fill(common_name="shop.example.com")
    administrator.press("Issue")
    administrator.sees("private key")
    role = generated.client(login(generated)["client_token"]).read("pki/roles/web").data
    assert (role["key_type"], role["ttl"], role["allow_localhost"]) == ("ec", 86400, True)


@pytest.mark.parametrize("page, button", [("entity", "Lock out"), ("credentials", "Revoke all that they hold")])
def test_the_administrator_is_warned_before_locking_out_themselves(generated: Node, browser: Browser, page: str, button: str) -> None:
    auth = login(generated)
    log_in(generated, browser, auth["client_token"], f"#/people/{page}/{auth['entity_id']}")
    browser.press(button)
    browser.sees("This is your own account")


def test_missing_recovery_keys_are_reported_until_they_are_created(generated: Node, browser: Browser) -> None:
    token = login(generated)["client_token"]
    wait_for("the finding is shown", lambda: "Without recovery keys" in generated.cli("status", token=token).stdout, every=0.3)
    log_in(generated, browser, token)
    visit(browser, "#/cluster/")
    browser.sees("Recovery keys are missing")
    generated.client(token).write("sys/rotate/recovery/init", secret_shares=5, secret_threshold=3).ok(200)
    wait_for("the finding is gone", lambda: "Without recovery keys" not in generated.cli("status", token=token).stdout, every=0.3)
