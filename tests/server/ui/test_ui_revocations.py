# SPDX-License-Identifier: Apache-2.0
"""Logging out of the web UI, and deleting an application there, leave no token behind."""
import pytest

from lib.browser import Browser
from lib.client import Client
from lib.node import Node
from lib.pages import log_in, rules, token_with, visit
from lib.process import wait_for
from lib.tenants import ADMIN

pytestmark = pytest.mark.coffer_only


def works(client: Client) -> bool:
    return client.read("auth/token/lookup-self").ok(200, 403).status == 200


@pytest.fixture(scope="module", autouse=True)
def mounts(site: Node) -> None:
    site.root.write("sys/policies/acl/everything", policy=ADMIN).ok()
    site.root.write("sys/auth/staff", type="userpass", config={"listing_visibility": "unauth"}).ok()
    site.root.write("sys/auth/apps", type="approle").ok()
    site.root.write("sys/mounts/otp", type="ssh").ok()
    site.root.write("otp/roles/r", key_type="otp", default_user="u", cidr_list="127.0.0.0/8").ok()


# ---- Log out ----

def with_password(site: Node, browser: Browser, name: str, **user: object) -> Client:
    site.root.write(f"auth/staff/users/{name}", password="open sesame", **{"token_policies": "everything"} | user).ok()
    browser.open(f"{site.address}/ui/")
    browser.fill(method="staff – User name and password", username=name, password="open sesame")
    browser.press("Log in")
    browser.sees("Log out")
    return site.client(browser.driver.execute_script("return sessionStorage.getItem('token')"))


def ask(browser: Browser, path: str, **body: object) -> None:
    """Sends a request as every page does."""
    browser.driver.execute_async_script("""const [path, body, done] = arguments;
        import(new URL("base/api.js", document.querySelector("script[type=module]").src)).then(api => api.write(path, body)).then(done)""", path, body)


@pytest.mark.parametrize("user, stays, warns", [({}, False, False), ({"token_type": "batch"}, True, False),
                                                ({"token_policies": "default-less", "token_no_default_policy": True}, True, True)], ids=str)
def test_logging_out_revokes_the_pages_own_login_or_says_that_it_could_not(site: Node, browser: Browser, unique: str, user: dict[str, object], stays: bool, warns: bool) -> None:
    session = with_password(site, browser, unique, **user)
    browser.press("Log out")
    browser.sees("Log in to Coffer")
    assert (session.read("sys/internal/ui/mounts").status == 200, "has not revoked" in browser.text()) == (stays, warns)


@pytest.mark.parametrize("use, verb", [("copy", "Only log out"), ("copy", "Revoke and log out"), ("otp/creds/r", "Only log out"), ("auth/token/create", "Revoke and log out")])
def test_logging_out_asks_in_every_tab_once_others_may_depend_on_the_token(site: Node, browser: Browser, unique: str, use: str, verb: str) -> None:
    session, first = with_password(site, browser, unique), browser.driver.current_window_handle
    browser.driver.switch_to.new_window("tab")
    browser.open(f"{site.address}/ui/")
    browser.sees("Log out")
    if use == "copy":
        browser.driver.execute_cdp_cmd("Browser.grantPermissions", {"permissions": ["clipboardReadWrite", "clipboardSanitizedWrite"]})
        browser.press("Copy token")
        browser.sees("Copied")
    else:
        ask(browser, use, **{"ip": "127.0.0.1"} if use == "otp/creds/r" else {})
    browser.driver.close()
    browser.driver.switch_to.window(first)
    wait_for("this tab knows of it", lambda: browser.driver.execute_script("return JSON.parse(localStorage.loginsInUse ?? '[]').includes(sessionStorage.login)"))
    browser.press("Log out")
    browser.confirm("Cancel", "Revoke this session")
    browser.press("Log out")
    browser.confirm(verb, "Revoke this session")
    browser.sees("Log in to Coffer")
    assert works(session) == (verb == "Only log out")


# ---- Deleting an application ----

def application(site: Node, name: str) -> Client:
    site.root.write(f"auth/apps/role/{name}", role_id=f"id-{name}", bind_secret_id=False, secret_id_bound_cidrs="127.0.0.0/8", token_policies="everything").ok()
    return site.client(site.client().write("auth/apps/login", role_id=f"id-{name}").ok(200).auth["client_token"])


def delete(site: Node, browser: Browser, token: str, name: str, says: str) -> None:
    log_in(site, browser, token)
    visit(browser, f"#/people/application/apps/{name}")
    browser.press("Delete")
    browser.confirm("Delete", says)
    browser.sees("was deleted")


def test_deleting_an_application_revokes_what_it_holds_and_its_name_can_be_used_again(site: Node, browser: Browser, unique: str) -> None:
    earlier, other = application(site, unique), application(site, f"{unique}2")
    site.root.write(f"auth/apps/role/{unique}", role_id=f"new-{unique}", token_type="batch").ok()
    later = site.client(site.client().write("auth/apps/login", role_id=f"new-{unique}").ok(200).auth["client_token"])
    lease = earlier.write("otp/creds/r", ip="127.0.0.1").ok(200).lease_id
    delete(site, browser, site.root.token, unique, "Its tokens are revoked")
    assert [works(one) for one in (application(site, unique), earlier, later, other)] == [True, False, False, True]
    wait_for("its lease is gone", lambda: site.root.write("sys/leases/lookup", lease_id=lease).status == 400)


def test_a_deletion_that_succeeds_at_the_second_attempt_lifts_the_lock_of_the_first(site: Node, browser: Browser, unique: str) -> None:
    application(site, unique)
    log_in(site, browser, site.root.token, f"#/people/application/apps/{unique}")
    browser.driver.execute_script("""const real = fetch;
        fetch = (...given) => (given[1]?.method === "DELETE" ? (fetch = real, Promise.reject(new TypeError())) : real(...given));""")
    for result in ("The server is not responding", "was deleted"):
        browser.press("Delete")
        browser.confirm("Delete", "Its tokens are revoked")
        browser.sees(result)
    assert works(application(site, unique))


def test_deleting_an_application_spares_the_other_logins_of_its_entity(site: Node, browser: Browser, unique: str) -> None:
    laptop = application(site, unique)
    site.root.write("identity/entity-alias", name=unique, canonical_id=laptop.read("auth/token/lookup-self").data["entity_id"],
                    mount_accessor=site.root.read("sys/auth/staff").data["accessor"]).ok()
    site.root.write(f"auth/staff/users/{unique}", password="p").ok()
    person = site.client(site.client().write(f"auth/staff/login/{unique}", password="p").ok(200).auth["client_token"])
    delete(site, browser, site.root.token, unique, "Its tokens are revoked")
    assert (works(laptop), works(person)) == (False, True)


def test_the_dialog_says_that_the_tokens_stay_if_the_user_may_not_revoke_them(site: Node, browser: Browser, unique: str) -> None:
    running = application(site, unique)
    token = token_with(site, unique, rules({"auth/apps/*": "read list update delete"}))
    delete(site, browser, token, unique, "Its tokens and credentials stay valid")
    assert works(running)
