# SPDX-License-Identifier: Apache-2.0
"""Fixtures for the web UI: a server that serves it, and a real browser."""
from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING

import pytest

from .administrator import admin_token
from .authenticator import App
from .databases import PostgreSQL
from .node import Node

if TYPE_CHECKING:
    from .browser import Browser


@pytest.fixture(scope="session")
def chromium() -> Iterator[Browser]:
    from .browser import Browser  # the quick run has no Selenium
    made = Browser()
    yield made
    made.close()


@pytest.fixture
def browser(chromium: Browser) -> Iterator[Browser]:
    """A browser with a new tab. At the end, it must have no complaints about the pages."""
    chromium.new_tab()
    yield chromium
    assert chromium.complaints() == []


@pytest.fixture(scope="module")
def site(shared_nodes) -> Node:
    """A server with the user interface and a secret."""
    node = shared_nodes.node(config_extra="ui = true")
    node.start()
    node.ready()
    node.root.write("sys/mounts/secret", type="kv", options={"version": "2"}).ok()
    node.root.write("secret/data/app/db", data={"user": "app", "password": "s3cret"}).ok()
    return node


@pytest.fixture(scope="session")
def site_database() -> Iterator[PostgreSQL]:
    made = PostgreSQL()
    made.do("CREATE TABLE orders (n int)")
    yield made
    made.close()


def log_in(site: Node, browser: Browser, token: str, page: str = "#/secrets/") -> None:
    """Logs in without the login page. If the web UI is already open, it is not reloaded."""
    if not browser.driver.current_url.startswith(f"{site.address}/ui/"):
        browser.open(f"{site.address}/ui/")
    browser.driver.execute_script("sessionStorage.setItem('token', arguments[0])", token)
    visit(browser, page)
    browser.sees("Log out")


def token_with(site: Node, name: str, policy: str) -> str:
    site.root.write(f"sys/policies/acl/{name}", policy=policy).ok()
    return site.root.write("auth/token/create", policies=[name]).ok(200).auth["client_token"]


def token_of(site: Node, person: str, policy: str) -> str:
    """A new token that belongs to this person's entity."""
    site.root.write(f"sys/policies/acl/{person}", policy=policy).ok()
    site.root.write("auth/token/roles/people", allowed_entity_aliases=["*"], orphan=True).ok()
    return site.root.write("auth/token/create/people", policies=[person], entity_alias=person).ok(200).auth["client_token"]


def rules(capabilities: dict[str, str]) -> str:
    """A policy: {"secret/*": "read list"}."""
    return "\n".join(f'path "{path}" {{ capabilities = {json.dumps(names.split())} }}' for path, names in capabilities.items())


# Clears the page, and reports whether the tab can be reused: it must show this site's UI and hold nothing unsaved of other pages.
# After a logout, its reload may still be to come; and a button that is still at work may render the next test's page again.
RESET = """const [address, done] = arguments;
    if (location.href.split("#")[0] !== address || sessionStorage.getItem("loggedOut") || document.querySelector("[aria-busy]")) return done(false);
    document.querySelector("dialog")?.close();
    document.querySelector(".messages")?.replaceChildren();
    document.querySelector("main").replaceChildren();
    Promise.all(["drafts", "once"].map(name => import(new URL(`base/${name}.js`, document.querySelector("script").src))))
      .then(([{hasDrafts}, {unsavedOnce}]) => done(!hasDrafts() && unsavedOnce().length === 0), () => done(false));"""


@pytest.fixture
def tab(site: Node, chromium: Browser) -> Iterator[Browser]:
    """Reuses the previous test's tab where possible, which saves loading the web UI again. Tests begin with log_in()."""
    if not chromium.driver.execute_async_script(RESET, f"{site.address}/ui/"):
        chromium.new_tab()
    yield chromium
    assert chromium.complaints() == []


@pytest.fixture
def inside(site: Node, tab: Browser) -> Browser:
    """A tab that is logged in as an administrator."""
    log_in(site, tab, admin_token(site))
    return tab


@pytest.fixture
def enters(site: Node, tab: Browser) -> Callable[[str, str], str]:
    """A function that logs in with a new token that has the given policy, and returns the token."""
    def enter(name: str, policy: str) -> str:
        token = token_with(site, name, policy)
        log_in(site, tab, token)
        return token
    return enter


def visit(browser: Browser, page: str) -> None:
    """Shows a page, rendering it again if it is already open, and waits until it is ready."""
    browser.driver.execute_async_script("""const [page, done] = arguments;
        history.pushState(null, "", page);
        dispatchEvent(new Event("hashchange"));
        const check = () => (document.querySelector("main[aria-busy]") ? setTimeout(check, 10) : done());
        check();""", page)


def scan_key(browser: Browser) -> App:
    """Begins an enrolment."""
    browser.press("Enrol")
    browser.sees("Scan this")
    browser.press("Show url")
    return App(re.findall(r"otpauth://\S+", browser.text())[0])
