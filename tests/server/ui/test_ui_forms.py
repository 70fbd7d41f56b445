# SPDX-License-Identifier: Apache-2.0
"""Guarantees of the web UI's forms that test_ui_every_job.py does not cover."""
import re
from typing import Any

import pytest
from selenium.webdriver.remote.webelement import WebElement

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


def test_names_that_are_separated_by_commas_are_saved_as_several(site: Node, tab: Browser) -> None:
    site.root.write("pki/roles/commas", allow_subdomains=True, ou=["Sales, East"]).ok()
    log_in(site, tab, admin_token(site), "#/paths/pki/?at=/roles/{name}&name=commas")
    tab.fill(allowed_domains="a.test, b.test\nc.test")
    tab.press("Save")
    tab.sees("Saved.")
    assert stored(site, "pki/roles/commas").items() >= {"allowed_domains": ["a.test", "b.test", "c.test"], "ou": ["Sales, East"]}.items()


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
    tab.press("Destroy")
    tab.confirm("Cancel", "secret/destroy/kept")
    assert stored(site, "secret/data/kept")["data"] == {"a": "1"}


def field(tab: Browser, name: str) -> WebElement:
    return tab.driver.find_element("name", name)


def test_a_generated_form_opens_with_the_stored_values_and_folds_what_seldom_matters(site: Node, inside: Browser) -> None:
    site.root.write("pki/roles/shop", allowed_domains="a.test,b.test", ttl="90m", max_ttl="24h", key_type="ec").ok()
    visit(inside, "#/paths/pki/?at=/roles/{name}&name=shop")
    shown = {one.get_attribute("name"): one.get_attribute("value") for one in inside.driver.find_elements("css selector", "form > label > :is(input, select, textarea):not([type=checkbox])")}
    assert shown == {"allowed_domains": "a.test\nb.test", "key_type": "ec", "key_bits": "256", "ttl": "90m", "max_ttl": "24h"}
    assert field(inside, "key_type").text.split() == ["rsa", "ec", "ed25519", "any"]
    assert inside.driver.find_element("css selector", "h1").text == "Role shop" and not field(inside, "no_store").is_displayed()


def test_an_error_stands_at_its_field_even_a_folded_one_and_the_input_stays(site: Node, inside: Browser) -> None:
    visit(inside, "#/paths/pki/?at=/roles/{name}&verb=post")
    inside.press("Create")
    inside.sees('Fill in "Name".')
    inside.fill(name="typo", allowed_domains="example.com")
    inside.driver.execute_script("arguments[0].value = 'soon'", field(inside, "not_before_duration"))
    inside.press("Create")
    inside.sees("Enter a duration")
    wrong = inside.driver.find_elements("css selector", "[aria-invalid]")
    assert wrong == [field(inside, "not_before_duration")] == [inside.driver.switch_to.active_element]
    assert (wrong[0].get_attribute("value"), field(inside, "name").get_attribute("value"), len(inside.errors_of_buttons())) == ("soon", "typo", 1)


def test_secrets_are_masked_in_a_generated_form_and_in_what_is_stored(site: Node, inside: Browser) -> None:
    site.root.write("sys/auth/ldap", type="ldap").ok()
    visit(inside, "#/paths/auth/ldap/?at=/config")
    assert field(inside, "bindpass").get_attribute("type") == "password"
    assert field(inside, "client_tls_key").value_of_css_property("-webkit-text-security") == "disc"
    site.root.write("identity/oidc/client/shop").ok()
    client = stored(site, "identity/oidc/client/shop")
    visit(inside, "#/paths/identity/?at=/oidc/client/{name}&name=shop")
    inside.press("Stored now")
    inside.sees(client["client_id"])
    assert client["client_secret"] not in inside.driver.page_source


def test_a_key_that_is_returned_only_once_is_shown_after_its_creation(site: Node, inside: Browser) -> None:
    site.root.write("sys/mounts/totp", type="totp").ok()
    visit(inside, "#/paths/totp/?at=/keys/{name}")
    inside.fill(name="shop", issuer="Example", account_name="ann")
    field(inside, "generate").click()
    inside.press("Create")
    inside.sees("otpauth://")


def test_the_settings_of_a_transit_key_can_be_changed(site: Node, inside: Browser) -> None:
    site.root.write("sys/mounts/transit", type="transit").ok()
    site.root.write("transit/keys/orders", auto_rotate_period="24h").ok()
    visit(inside, "#/transit/transit/orders")
    inside.press("Settings")
    inside.fill(auto_rotate_period="48h")
    inside.press("Save")
    inside.sees("Saved.")
    assert stored(site, "transit/keys/orders")["auto_rotate_period"] == 48 * 3600


@pytest.mark.exhaustive
def test_new_namespaces_of_a_kubernetes_role_leave_its_selector(site: Node, inside: Browser) -> None:
    path = "auth/kubernetes/role/web"
    site.root.write("sys/auth/kubernetes", type="kubernetes").ok()
    site.root.write(path, bound_service_account_names="web", bound_service_account_namespaces="a", bound_service_account_namespace_selector='{"matchLabels": {"a": "b"}}').ok()
    before = stored(site, path)
    visit(inside, "#/logins/kubernetes/")
    inside.press("web")
    inside.fill(bound_service_account_namespaces="a\nb")
    inside.press("Save")
    inside.sees("Saved.")
    assert stored(site, path) == {**before, "bound_service_account_namespaces": ["a", "b"]}


def test_a_secret_gets_its_first_metadata(site: Node, inside: Browser) -> None:
    visit(inside, "#/kv/secret/app/db")
    inside.press("Add metadata")
    inside.fill(custom_metadata="owner=payments\nquery=a=b")
    inside.press("Save")
    inside.sees("Saved.")
    inside.press("secret/app/db")
    inside.sees("Custom metadata")
    assert stored(site, "secret/metadata/app/db")["custom_metadata"] == {"owner": "payments", "query": "a=b"}


def test_generated_values_are_long_and_differ(site: Node, inside: Browser) -> None:
    for name in ("one", "two"):
        visit(inside, "#/kv/secret/?new=1")
        inside.fill(path=name)
        inside.fill_labelled("Key", "password")
        inside.press("Generate a value")
        inside.press("Save")
        inside.sees("Version 1")
    one, two = (stored(site, f"secret/data/{name}")["data"]["password"] for name in ("one", "two"))
    assert one != two and re.fullmatch(r"[A-Za-z0-9]{64}", one + two)


@pytest.mark.exhaustive
def test_a_form_that_only_changes_records_asks_for_one_and_opens_with_its_values(site: Node, inside: Browser) -> None:
    method = site.root.write("identity/mfa/method/totp", method_name="phone", issuer="Example").data["method_id"]
    visit(inside, "#/paths/identity/?at=/mfa/method/totp/{method_id}")
    for name, says in {"mistyped": "There is nothing at", method: "MFA method phone"}.items():
        inside.fill(method_id=name)
        inside.press("Open")
        inside.sees(says)
    assert [field(inside, name).get_attribute("value") for name in ("method_name", "period")] == ["phone", "30s"]


def test_deleting_from_the_form_of_a_secrets_metadata_says_that_all_versions_go(site: Node, inside: Browser) -> None:
    site.root.write("secret/data/doomed", data={"a": "1"}).ok()
    visit(inside, "#/paths/secret/?at=/metadata/{path}&path=doomed")
    inside.press("Delete a key and all its versions permanently")
    inside.type_in_dialog("secret/metadata/doomed\n")
    inside.sees("was deleted.")
    site.root.read("secret/metadata/doomed").refused(404)


def test_json_with_a_repeated_key_is_refused_in_a_field_of_mixed_type(site: Node, inside: Browser, unique: str) -> None:
    site.root.write(f"sys/mounts/{unique}", type="pki").ok()
    site.root.write(f"{unique}/roles/r", allow_any_name=True).ok()
    visit(inside, f"#/paths/{unique}/?at=/roles/{{name}}&name=r")
    inside.driver.execute_script("for (const fold of document.querySelectorAll('main details')) fold.open = true")
    inside.fill(policy_identifiers='[{"oid": "1.2.3", "oid": "1.2.4"}]')
    inside.press("Save")
    inside.sees('The key "oid" appears twice.')
    assert not site.root.read(f"{unique}/roles/r").ok(200).data["policy_identifiers"]
