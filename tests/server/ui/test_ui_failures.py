# SPDX-License-Identifier: Apache-2.0
"""Every page, for something that does not exist and with a server that fails: none offers what cannot work, or shows a script's error."""
import re
from typing import Any

import pytest

from lib import settings
from lib.administrator import admin_token
from lib.browser import Browser
from lib.node import Node
from lib.pages import log_in

pytestmark = pytest.mark.coffer_only

ENGINES = ("aws", "database", "pki", "ssh", "totp", "transit")
EXISTING = [
    "secrets/", "enable/secret", "leases/", "expiring/", "trace/", "people/", "people/groups", "people/applications", "policies/", "policies/default",
    "logins/", "logins/userpass/", "cluster/", "namespaces/", "mount/secret/", "paths/secret/", "paths/secret/?at=/config", "unwrap/", "audit/",
    "snapshots/", "oidc/auth/oidc/", "mfa/", "account/", "approvals/", "kv/secret/", "kv/secret/app/db", "kv/secret/app/db?edit=1",
    "cubbyhole/cubbyhole/", "transit/transit/key", "totp/totp/key", *(f"{kind}/{kind}/" for kind in ENGINES)]
MISSING = [
    *(f"{kind}/gone/" for kind in (*ENGINES, "kv", "cubbyhole", "mount", "paths", "logins")), *(f"{kind}/secret/" for kind in ENGINES),
    "kv/gone/a?new=1", "totp/gone/?new=1", "paths/gone/?at=/roles/{name}&verb=post", "mount/auth/gone/", "oidc/auth/gone/", "oidc/secret/", "kv/transit/",
    "transit/transit/gone", "totp/totp/gone", "pki/pki/00:11", "approvals/gone", "paths/pki/?at=/gone", "kv/secret/gone?move=1",
    "people/entity/gone", "people/group/gone", "people/credentials/gone", "people/user/userpass/gone", "people/application/approle/gone",
    "gone/", "totp/", "totp/gone", "kv/%"]
# These offer to create what is missing, or to open another record.
CREATABLE = ["policies/gone", "kv/secret/gone", "kv/secret/gone/", "paths/transit/?at=/keys/{name}/config&name=gone", "paths/pki/?at=/roles/{name}&name=gone"]
WAYS_BACK = {"All requests"}
RAW = re.compile(r"Failed to fetch|Unexpected|Cannot (read|destructure|convert)|is not (iterable|a function|valid JSON)|undefined|\bnull\b|\[object |URI malformed"
                 r"|no handler for route|Vault is sealed|preflight", re.IGNORECASE)

# How the server fails: [status, type, body] of its answer; null: there is none.
FAILURES = {
    "silent": None, "a proxy's error": [502, "text/html", "<h1>Bad Gateway</h1>"], "a proxy's login page": [200, "text/html", "<h1>Sign in</h1>"],
    "a proxy's refusal": [404, "text/plain", "no backend"], "an error": [500, "application/json", '{"errors": ["internal error"]}'],
    "sealed": [503, "application/json", '{"errors": ["Vault is sealed"]}'],
}
# The look-ups that come before a page's own requests still work, or no page would get as far as those.
FAIL = r"""const [answer] = arguments, real = fetch;
window.failed = 0;
window.fetch = async (address, options) => {
  if (/^\/v1\/sys\/(internal\/ui\/(mounts\/.|resultant)|capabilities-self|approvals$)/.test(address)) return real(address, options);
  failed++;
  if (!answer) throw new TypeError("Failed to fetch");
  return new Response(answer[2], {status: answer[0], headers: {"Content-Type": answer[1]}});
};"""
SURVEY = """const [page, done] = arguments, main = document.querySelector("main"), before = window.failed;
(async () => {
  history.pushState(null, "", `#/${page}`);
  dispatchEvent(new Event("hashchange"));
  while (main.ariaBusy) await new Promise(resolve => setTimeout(resolve, 5));
  const actions = [...main.querySelectorAll("button, a.button")].filter(one => one.checkVisibility()).map(one => one.textContent);
  done({text: main.innerText, actions, hasFailed: window.failed > before, complains: Boolean(main.querySelector(".notice:is(.bad, .warn), .empty"))});
})();"""


@pytest.fixture(scope="module", autouse=True)
def mounts(site: Node) -> None:
    for kind in ENGINES:
        site.root.write(f"sys/mounts/{kind}", type=kind).ok()
    for kind in ("userpass", "oidc", "approle"):
        site.root.write(f"sys/auth/{kind}", type=kind).ok()
    site.root.write("transit/keys/key").ok()
    site.root.write("totp/keys/key", key="JBSWY3DPEHPK3PXP").ok()


def survey(browser: Browser, pages: list[str]) -> dict[str, Any]:
    return {page: browser.driver.execute_async_script(SURVEY, page) for page in pages}


def faults(seen: dict[str, Any], *expected: str) -> str:
    """Of pages that cannot work: those that do not say so, say it in a program's words, or offer an action that is not expected."""
    return "\n".join(f"{page} offers {one['actions']}: {one['text'][:200]!r}" for page, one in seen.items()
                     if set(one["actions"]) - {*WAYS_BACK, *expected} or RAW.search(one["text"]) or not one["complains"])


def test_every_page_is_in_the_survey() -> None:
    ui = settings.TOP / "api/ui"
    pages = re.findall(r'"(\w+)"', re.findall(r"const PAGES = (.*)", (ui / "main.js").read_text())[0])
    assert {page.split("/")[0] for page in EXISTING} == {*pages, *(file.stem for file in ui.glob("engines/*.js"))}


def test_what_does_not_exist_is_said_to_be_missing_and_offers_nothing(inside: Browser) -> None:
    found = faults(survey(inside, MISSING))
    assert not found, found


def test_what_can_be_created_is_not_offered_for_deletion_before(inside: Browser) -> None:
    seen = survey(inside, CREATABLE)
    assert [page for page, one in seen.items() if {"Delete", "Edit", "Move"} & set(one["actions"]) or RAW.search(one["text"])] == []


def test_the_last_slash_of_a_mount_may_be_left_out(inside: Browser) -> None:
    pages = [*(f"{kind}/{kind}" for kind in ENGINES), "kv/secret", "mount/secret", "paths/secret", "oidc/auth/oidc", "logins/userpass"]
    seen = survey(inside, [*pages, *(f"{page}/" for page in pages)])
    assert [page for page in pages if seen[page]["text"] != seen[f"{page}/"]["text"]] == []


@pytest.mark.parametrize("failure", FAILURES)
def test_a_failing_server_is_reported_in_plain_words_and_only_another_attempt_is_offered(site: Node, browser: Browser, failure: str) -> None:
    log_in(site, browser, admin_token(site))
    browser.driver.execute_script(FAIL, FAILURES[failure])
    seen = survey(browser, EXISTING)
    assert {page for page, one in seen.items() if not one["hasFailed"]} == {"trace/", "unwrap/"}  # these ask nothing before a button is pressed
    found = faults({page: one for page, one in seen.items() if one["hasFailed"]}, "Try again")
    assert not found, found

    browser.driver.execute_script("sessionStorage.clear(); location.hash = '#/unwrap/'")
    browser.fill(token="any")
    browser.press("Open")
    browser.waits()
    assert [bool(RAW.search(text)) for text in browser.errors_of_buttons()] == [False]
