# SPDX-License-Identifier: Apache-2.0
"""What forms of the web UI promise besides what test_ui_every_job.py shows."""
from typing import Any

import pytest

from lib.administrator import admin_token
from lib.browser import Browser
from lib.node import Node
from lib.pages import log_in, rules, token_with, visit

pytestmark = pytest.mark.coffer_only

READ = rules({"a": "read"})


@pytest.fixture(scope="module", autouse=True)
def mounts(site: Node) -> None:
    for path, kind in {"flat": "kv", "pki": "pki"}.items():
        site.root.write(f"sys/mounts/{path}", type=kind).ok()


def stored(site: Node, path: str) -> dict[str, Any]:
    return site.root.read(path).ok(200).data


def test_who_may_overwrite_a_name_but_not_see_it_is_asked(site: Node, tab: Browser) -> None:
    site.root.write("flat/unseen", password="old").ok()
    log_in(site, tab, token_with(site, "blind", rules({"flat/*": "create update"})), "#/kv/flat/unseen-folder/?new=1")
    tab.fill(path="unseen")
    tab.fill_labelled("Key", "key")
    tab.press("Save")
    tab.confirm("Cancel", "Overwrite the secret flat/unseen, if it exists?")
    assert stored(site, "flat/unseen") == {"password": "old"}


def test_a_record_that_a_write_replaces_keeps_the_settings_that_were_not_changed(site: Node, tab: Browser) -> None:
    site.root.write("pki/roles/web", allowed_domains="example.com", allow_subdomains=True, allow_localhost=False).ok()
    log_in(site, tab, admin_token(site), "#/paths/pki/?at=/roles/{name}&name=web")
    tab.fill(max_ttl="1h")
    site.root.patch("pki/roles/web", allow_ip_sans=False).ok()
    before = stored(site, "pki/roles/web")
    tab.type("\n")
    tab.sees("Saved.")
    assert stored(site, "pki/roles/web") == {**before, "max_ttl": 3600}


def test_a_policy_keeps_its_expiry_and_a_colleagues_denial_is_shown_before_it_is_overwritten(site: Node, tab: Browser) -> None:
    path, denial = "sys/policies/acl/on-call", rules({"a": "deny"})
    site.root.write(path, policy=READ, ttl="8h", cas_required=True, cas=-1).ok()
    expiration = stored(site, path)["expiration"]
    log_in(site, tab, token_with(site, "author", rules({path: "read update"})), "#/policies/on-call")
    tab.sees("expires in 8 hours")
    tab.fill_labelled("Policy", "\n# one")
    tab.press("Save")
    tab.sees("Version 2")
    assert stored(site, path).items() >= {"policy": f"{READ}\n# one", "expiration": expiration, "cas_required": True}.items()

    log_in(site, tab, admin_token(site), "#/policies/on-call")
    tab.fill_labelled("Policy", "\n# two")
    site.root.patch(path, policy=denial, cas=2).ok()
    tab.press("Save")
    tab.sees(f"− {denial}")
    tab.press("Continue with theirs")
    tab.sees("Version 3")
    assert stored(site, path)["policy"] == denial


def test_numbers_are_shown_and_saved_as_they_were_written(site: Node, tab: Browser) -> None:
    site.root.request("POST", "secret/data/bot", raw=b'{"data": {"guild_id": 1187654321098765432, "price": 1.50, "token": "old"}}').ok(200)
    log_in(site, tab, admin_token(site), "#/kv/secret/bot")
    tab.press("Show guild_id")
    tab.sees("1187654321098765432")
    tab.press("Edit")
    tab.fill_labelled("JSON", '\b\b\ber"}', number=1)
    tab.press("Save")
    tab.sees("Version 2")
    assert b'{"guild_id":1187654321098765432,"price":1.50,"token":"older"}' in site.root.read("secret/data/bot").raw


def test_errors_name_their_cause(site: Node, tab: Browser) -> None:
    log_in(site, tab, admin_token(site), "#/kv/secret/app/?new=1")
    for name in ("app//x", "../../sys/x"):
        tab.fill(path=name)
        tab.press("Save")
        tab.sees(f"{name} is not a valid path")
    visit(tab, "#/policies/default")
    tab.fill_labelled("Policy", "path “secret/*” {}")
    tab.press("Save")
    tab.sees("has typographic quotes")


def test_a_generated_form_asks_before_it_destroys(site: Node, tab: Browser) -> None:
    site.root.write("secret/data/kept", data={"a": "1"}).ok()
    log_in(site, tab, admin_token(site), "#/paths/secret/?at=/destroy/{path}&path=kept")
    tab.fill(versions="1")
    tab.press("Destroy versions permanently")
    tab.confirm("Cancel", "secret/destroy/kept")
    assert stored(site, "secret/data/kept")["data"] == {"a": "1"}
