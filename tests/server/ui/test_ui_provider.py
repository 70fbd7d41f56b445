# SPDX-License-Identifier: Apache-2.0
"""The OIDC provider's page, as an application built on openid-client meets it: prompt, max_age and refusals."""
import time
from collections.abc import Iterator
from urllib.parse import urlencode

import pytest
import requests
from clients.build import Unavailable, build

from lib import settings
from lib.browser import Browser
from lib.node import Node
from lib.process import Process, wait_for

pytestmark = pytest.mark.coffer_only


def answers(url: str) -> bool:
    try:
        return requests.get(url, timeout=5).ok
    except requests.ConnectionError:
        return False


@pytest.fixture(scope="module")
def application(site: Node, tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """The address of tests/clients/relying-party."""
    try:
        command = build("relying-party")
    except Unavailable as why:
        pytest.skip(f"there is no relying party: {why}")
    port = settings.free_port()
    url = f"http://127.0.0.1:{port}"
    site.root.write("sys/auth/userpass", type="userpass").ok()
    site.root.write("auth/userpass/users/ann", password="p").ok()
    site.root.write("identity/oidc/client/wiki", redirect_uris=f"{url}/callback", assignments="allow_all").ok()
    client = site.root.read("identity/oidc/client/wiki").data
    arguments = [port, f"{site.address}/v1/identity/oidc/provider/default", client["client_id"], client["client_secret"]]
    process = Process(["env", f"NODE_EXTRA_CA_CERTS={site.authority.ca_file}", *command, *arguments], tmp_path_factory.mktemp("application") / "log")
    wait_for("the application answers", lambda: answers(url), timeout=30)
    yield url
    process.kill()


def begin(browser: Browser, application: str, **parameters: str | int) -> None:
    browser.open(f"{application}/login?{urlencode(parameters)}")


def log_in(browser: Browser, reason: str) -> None:
    browser.sees(reason)
    browser.fill(method="User name", username="ann", password="p")
    browser.press("Log in")
    browser.sees("Welcome, ")


@pytest.fixture
def ann(browser: Browser, application: str) -> Browser:
    """A tab that has logged in to the application."""
    begin(browser, application)
    log_in(browser, "Log in to continue to the application")
    return browser


def test_prompt_login_and_max_age_0_ask_for_a_new_login_each_time(ann: Browser, application: str) -> None:
    for parameters in ({"prompt": "login"}, {"max_age": 0}, {"prompt": "consent login", "max_age": 3600}):
        begin(ann, application, **parameters)
        log_in(ann, "This application asks for a new login")


def test_a_login_older_than_max_age_leads_to_the_form_or_to_login_required(ann: Browser, application: str) -> None:
    def is_too_old() -> bool:
        begin(ann, application, max_age=1, prompt="none")
        wait_for("the browser is back", lambda: ann.driver.current_url.startswith(f"{application}/callback") and ann.text())
        return "got: login_required" in ann.text()
    wait_for("the login is too old", is_too_old, every=1)
    begin(ann, application, max_age=3600)
    ann.sees("Welcome, ")
    begin(ann, application, max_age=1)
    log_in(ann, "Your login is too old for this application")


def test_prompt_none_without_a_valid_login_is_login_required(site: Node, browser: Browser, application: str) -> None:
    begin(browser, application, prompt="none")
    browser.sees("got: login_required")
    browser.open(f"{site.address}/ui/")
    browser.driver.execute_script("sessionStorage.setItem('token', 'ended')")
    begin(browser, application, prompt="none")
    browser.sees("got: login_required")


@pytest.mark.exhaustive
def test_another_tabs_login_counts_for_prompt_none_but_not_for_prompt_login(site: Node, ann: Browser, application: str) -> None:
    ann.open(f"{site.address}/ui/")
    ann.sees("Log out")
    first = ann.driver.current_window_handle
    ann.driver.switch_to.new_window("tab")
    begin(ann, application, prompt="none")
    ann.sees("Welcome, ")
    begin(ann, application, prompt="login")
    ann.sees("This application asks for a new login")
    ann.driver.refresh()
    log_in(ann, "This application asks for a new login")
    ann.driver.close()
    ann.driver.switch_to.window(first)
    ann.sees("Log out")


def test_logging_out_reaches_a_tab_that_an_application_made_log_in_again(site: Node, ann: Browser, application: str) -> None:
    ann.open(f"{site.address}/ui/")
    ann.sees("Log out")
    first = ann.driver.current_window_handle
    ann.driver.switch_to.new_window("tab")
    second = ann.driver.current_window_handle
    begin(ann, application, prompt="login")
    log_in(ann, "This application asks for a new login")
    ann.open(f"{site.address}/ui/")
    ann.sees("Log out")
    ann.driver.switch_to.window(first)
    ann.press("Log out")
    ann.driver.switch_to.window(second)
    wait_for("it has no token", lambda: ann.driver.execute_script("return !sessionStorage.getItem('token')"))
    ann.driver.close()
    ann.driver.switch_to.window(first)


@pytest.mark.parametrize("shares_login", [True, False])
def test_logging_out_reaches_a_tab_that_shows_the_application(site: Node, ann: Browser, application: str, shares_login: bool) -> None:
    first = ann.driver.current_window_handle
    if shares_login:
        ann.open(f"{site.address}/ui/")
    ann.driver.switch_to.new_window("tab")
    second = ann.driver.current_window_handle
    ann.open(f"{site.address}/ui/")
    if not shares_login:
        ann.fill(method="User name", username="ann", password="p")
        ann.press("Log in")
    ann.sees("Log out")
    ann.driver.switch_to.window(first)
    begin(ann, application)
    ann.sees("Welcome, ")
    ann.driver.switch_to.window(second)
    ann.press("Log out")
    ann.sees("Log in to Coffer")
    ann.driver.close()
    ann.driver.switch_to.window(first)
    begin(ann, application)
    log_in(ann, "Log in to continue to the application")
    begin(ann, application)
    ann.sees("Welcome, ")


def test_a_session_of_another_namespace_leads_to_the_form(site: Node, browser: Browser, application: str, unique: str) -> None:
    site.root.write(f"sys/namespaces/{unique}").ok()
    token = site.root.within(unique).write("auth/token/create", policies=["default"]).ok(200).auth["client_token"]
    browser.open(f"{site.address}/ui/?namespace={unique}")
    browser.driver.execute_script("sessionStorage.setItem('token', arguments[0])", token)
    begin(browser, application, prompt="none")
    browser.sees("got: login_required")
    begin(browser, application)
    log_in(browser, "Your login is for another namespace")


def test_a_new_tab_whose_borrowed_login_is_too_old_always_shows_the_form(site: Node, ann: Browser, application: str) -> None:
    ann.open(f"{site.address}/ui/")
    ann.sees("Log out")
    first = ann.driver.current_window_handle
    time.sleep(3.5)  # the age of a login is counted in whole seconds
    for _ in range(6):  # the tab renders twice, in either order
        ann.driver.switch_to.new_window("tab")
        begin(ann, application, max_age=1)
        ann.sees("Your login is too old for this application")
        ann.driver.close()
        ann.driver.switch_to.window(first)


def test_refusals_go_back_to_the_application(ann: Browser, application: str) -> None:
    refusals = [({"scope": "profile"}, "invalid_request"), ({"code_challenge": "short"}, "invalid_request"), ({"prompt": "none login"}, "invalid_request"),
                ({"max_age": "soon"}, "invalid_request"), ({"response_type": "token"}, "unsupported_response_type"), ({"request": "x"}, "request_not_supported")]
    for parameters, error in refusals:
        begin(ann, application, **parameters)
        ann.sees(f"got: {error}")


def test_nothing_is_sent_to_an_address_that_is_not_the_applications(site: Node, ann: Browser, application: str) -> None:
    for parameters in ({}, {"prompt": "none login"}, {"prompt": "none", "max_age": 0}, {"request": "x"}):
        begin(ann, application, redirect_uri=f"{application}/other", **parameters)
        ann.sees("redirect_uri is not allowed for the client")
        assert ann.driver.current_url.startswith(site.address)
