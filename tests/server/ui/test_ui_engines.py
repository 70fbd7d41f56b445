# SPDX-License-Identifier: Apache-2.0
"""The engines' pages in the web UI claim only what is so, lose nothing, and have a way on from every state."""
import base64
import json
import re
from collections.abc import Iterator

import pytest

from lib.administrator import admin_token
from lib.aws_secrets import Mount
from lib.browser import Browser
from lib.moto import Moto
from lib.node import Node
from lib.pages import log_in, rules, token_with, visit
from lib.process import wait_for

pytestmark = pytest.mark.coffer_only

PUBLIC_KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f"
SEARCH = "Find a secret by its name"
# Gives the first request whose method and URL match a pattern a fate: "fails", "is lost" after the server has got it, or "waits" for release().
MISHAP = """const [pattern, fate] = arguments, send = fetch;
window.fetch = async (url, options) => {
  if (!new RegExp(pattern).test(`${options?.method} ${url}`)) return send(url, options);
  window.fetch = send;
  if (fate === "waits") return new Promise(resolve => (window.release = resolve)).then(() => send(url, options));
  if (fate === "is lost") await send(url, options);
  throw new TypeError();
};"""


@pytest.fixture(scope="module", autouse=True)
def mounts(site: Node) -> None:
    for kind in ("transit", "totp", "ssh", "pki", "aws"):
        site.root.write(f"sys/mounts/{kind}", type=kind).ok()
    site.root.write("ssh/config/ca", key_type="ed25519").ok()


def versions(site: Node, name: str, *all_data: dict[str, object]) -> None:
    for data in all_data:
        site.root.write(f"secret/data/{name}", data=data).ok()


def options_of(tab: Browser, name: str) -> list[str]:
    return [one.text for one in tab.driver.find_elements("css selector", f"[name={name}] option")]


def result_of(tab: Browser) -> str:
    tab.sees("vault:v1:")
    return tab.driver.find_element("css selector", "pre.result").text


# ---- Key/value ----

def test_compare_tells_a_number_from_a_string(site: Node, inside: Browser, unique: str) -> None:
    versions(site, unique, {"port": 5432}, {"port": "5432"})
    visit(inside, f"#/kv/secret/{unique}?view=versions")
    inside.press("Compare")
    inside.waits()
    assert inside.driver.find_element("css selector", ".compared").text.split() == ["port", "−", "5432", "+", '"5432"']


def test_a_long_key_in_compare_does_not_widen_a_phones_page(site: Node, inside: Browser, unique: str) -> None:
    versions(site, unique, {"K" * 90: "1"}, {"K" * 90: "2"})
    visit(inside, f"#/kv/secret/{unique}?view=versions")
    inside.press("Compare")
    inside.sees("+ 2")
    inside.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {"width": 390, "height": 700, "deviceScaleFactor": 1, "mobile": False})
    width = inside.driver.execute_script("return document.documentElement.scrollWidth")
    inside.driver.execute_cdp_cmd("Emulation.clearDeviceMetricsOverride", {})
    assert width <= 390


@pytest.fixture
def slow_clock(browser: Browser) -> Iterator[Browser]:
    browser.driver.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", {"source": "{const real = Date.now; Date.now = () => real() - 600000;}"})
    yield browser
    browser.new_tab()


def test_a_deleted_version_is_marked_although_the_browsers_clock_is_slow(site: Node, slow_clock: Browser, unique: str) -> None:
    versions(site, unique, {"a": "1"}, {"a": "2"})
    site.root.write(f"secret/delete/{unique}", versions=[1]).ok()
    log_in(site, slow_clock, admin_token(site), f"#/kv/secret/{unique}?view=versions")
    assert "deleted" in slow_clock.driver.find_elements("css selector", "[data-of=State]")[1].text


@pytest.mark.parametrize("end", ["delete", "destroy"])
def test_a_secret_without_values_gets_a_new_version(site: Node, inside: Browser, unique: str, end: str) -> None:
    versions(site, unique, {"a": "1"})
    site.root.write(f"secret/{end}/{unique}", versions=[1]).ok()
    visit(inside, f"#/kv/secret/{unique}")
    inside.press("New version")
    inside.fill_labelled("Key", "b")
    inside.press("Save")
    inside.sees("Version 2")
    assert site.root.read(f"secret/data/{unique}").ok(200).data["data"] == {"b": ""}


def test_a_new_secret_may_take_the_name_of_a_deleted_one(site: Node, inside: Browser, unique: str) -> None:
    versions(site, unique, {"a": "1"})
    site.root.delete(f"secret/data/{unique}").ok()
    visit(inside, "#/kv/secret/?new=1")
    inside.fill(path=unique)
    inside.fill_labelled("Key", "b")
    inside.press("Save")
    inside.confirm("Save", "become its version 2")
    inside.sees("Version 2")
    assert site.root.read(f"secret/data/{unique}").ok(200).data["data"] == {"b": ""}


@pytest.mark.parametrize(("undelete", "says"), [("update", "You can undo this."), ("deny", "You may not undo this.")])
def test_delete_promises_an_undo_only_to_those_who_may(site: Node, tab: Browser, unique: str, undelete: str, says: str) -> None:
    versions(site, unique, {"a": "1"})
    log_in(site, tab, token_with(site, unique, rules({"secret/data/*": "read delete", "secret/undelete/*": undelete})), f"#/kv/secret/{unique}")
    tab.press("Delete")
    tab.confirm("Cancel", says)


def test_a_repeated_save_is_not_blamed_on_somebody_else(site: Node, inside: Browser, unique: str) -> None:
    versions(site, unique, {"a": "1"})
    visit(inside, f"#/kv/secret/{unique}?edit=1")
    inside.fill_labelled("Value", "2")
    inside.driver.execute_script(MISHAP, "^POST .*/secret/data/", "is lost")
    inside.press("Save")
    inside.sees("The server is not responding")
    inside.press("Save")
    inside.sees("These values are saved already.")
    assert site.root.read(f"secret/metadata/{unique}").data["current_version"] == 2


def test_a_repeated_restore_is_not_blamed_on_somebody_else(site: Node, inside: Browser, unique: str) -> None:
    versions(site, unique, {"a": "1"}, {"a": "2"})
    visit(inside, f"#/kv/secret/{unique}?view=versions")
    inside.driver.execute_script(MISHAP, "^POST .*/secret/data/", "is lost")
    for says in ("The server is not responding", "Version 1 was restored as version 3."):
        inside.press("Restore version 1")
        inside.confirm("Restore", "Restore version 1")
        inside.sees(says)
    assert site.root.read(f"secret/metadata/{unique}").data["current_version"] == 3


# ---- The search ----

def test_the_search_recovers_from_a_failed_request(inside: Browser) -> None:
    inside.driver.execute_script(MISHAP, "scan=true", "fails")
    inside.fill_labelled(SEARCH, "/")
    inside.sees("the search failed in secret/")
    inside.press("Search again")
    inside.sees("secret/app/db")
    assert "failed" not in inside.text()


def test_the_search_shows_hits_while_it_walks_other_folders(site: Node, tab: Browser, unique: str) -> None:
    versions(site, "slow/db", {"a": "1"})
    log_in(site, tab, token_with(site, unique, rules({"secret/metadata/*": "list"})))
    tab.driver.execute_script(MISHAP, "/metadata/slow/", "waits")
    tab.fill_labelled(SEARCH, "db")
    tab.sees("secret/app/db")
    tab.sees("still searching")
    wait_for("the folder is asked for", lambda: tab.driver.execute_script("return Boolean(window.release)"))
    tab.driver.execute_script("release()")
    tab.sees("secret/slow/db")


def test_back_returns_to_the_search_and_a_link_to_an_empty_one(inside: Browser) -> None:
    inside.fill_labelled(SEARCH, "app/db")
    inside.press("secret/app/db")
    inside.sees("Hand over once")
    inside.driver.back()
    inside.sees("1 of ")
    inside.press("secret/app/db")
    inside.press("Secrets")
    inside.sees("Secrets engines")
    assert inside.driver.find_element("css selector", "[role=search] input").get_attribute("value") == ""


# ---- Transit ----

def test_encrypt_does_not_create_a_key_that_was_deleted_meanwhile(site: Node, inside: Browser, unique: str) -> None:
    site.root.write(f"transit/keys/{unique}").ok()
    visit(inside, f"#/transit/transit/{unique}")
    site.root.write(f"transit/keys/{unique}/config", deletion_allowed=True).ok()
    site.root.delete(f"transit/keys/{unique}").ok()
    inside.press("Encrypt")
    inside.waits()
    assert site.root.read(f"transit/keys/{unique}").status == 404
    inside.sees("This key does not exist.")


def test_a_policy_that_allows_only_the_plaintext_still_encrypts(site: Node, tab: Browser, unique: str) -> None:
    site.root.write(f"transit/keys/{unique}").ok()
    policy = f'path "transit/encrypt/{unique}" {{\n capabilities = ["create", "update"]\n allowed_parameters = {{"plaintext" = []}}\n}}\n'
    log_in(site, tab, token_with(site, unique, policy + rules({"transit/keys/*": "read"})), f"#/transit/transit/{unique}")
    tab.press("Encrypt")
    tab.sees("vault:v1:")


def test_a_ciphertext_survives_a_rotation_but_not_a_change_of_its_text(site: Node, inside: Browser, unique: str) -> None:
    site.root.write(f"transit/keys/{unique}").ok()
    visit(inside, f"#/transit/transit/{unique}")
    inside.fill(plain="one")
    inside.press("Encrypt")
    ciphertext = result_of(inside)
    inside.press("Rotate")
    inside.confirm("Rotate", f"Rotate {unique}?")
    inside.sees("version 2")
    assert ciphertext in inside.text()
    inside.fill(plain="two")
    assert ciphertext not in inside.text()
    inside.fill(plain="one")


def test_a_derived_key_takes_a_context(site: Node, inside: Browser, unique: str) -> None:
    site.root.write(f"transit/keys/{unique}", derived=True).ok()
    visit(inside, f"#/transit/transit/{unique}")
    inside.fill(plain="a", context="tenant 7")
    inside.press("Encrypt")
    answer = site.root.write(f"transit/decrypt/{unique}", ciphertext=result_of(inside), context=base64.b64encode(b"tenant 7").decode())
    assert answer.ok(200).data["plaintext"] == "YQ=="


# ---- TOTP ----

def test_a_missing_totp_key_offers_nothing(inside: Browser) -> None:
    visit(inside, "#/totp/totp/missing")
    assert "There is no key missing in totp/." in inside.text()
    assert inside.driver.find_elements("css selector", "main button") == []


def test_an_expired_code_goes_for_those_who_may_only_read_codes(site: Node, tab: Browser, unique: str) -> None:
    site.root.write(f"totp/keys/{unique}", key="JBSWY3DPEHPK3PXP", period=2).ok()
    log_in(site, tab, token_with(site, unique, rules({f"totp/code/{unique}": "read"})), f"#/totp/totp/{unique}")
    tab.press("Show the code")
    tab.waits()
    wait_for("the code is gone", lambda: not tab.driver.find_elements("css selector", ".otp"))
    tab.sees("The code has expired.")


def test_a_generated_totp_key_survives_a_click_on_a_link(inside: Browser, unique: str) -> None:
    visit(inside, "#/totp/totp/?new=1")
    inside.fill(name=unique, source="Verify", issuer="Shop", account_name="ann")
    inside.press("Create")
    inside.sees("Scan this")
    inside.press("totp/")
    inside.press(f"Not saved yet, and shown only once: the key {unique}")
    inside.press("Continue")
    inside.sees("Current code")
    assert "Not saved yet" not in inside.text()


# ---- SSH ----

def test_an_ssh_certificate_is_revoked_where_it_was_signed(site: Node, inside: Browser, unique: str) -> None:
    visit(inside, "#/ssh/ssh/")
    inside.sees(f"{site.address}/v1/ssh/krl")
    inside.press("New role")
    inside.fill(role=unique, allowed_users="ops")
    inside.driver.find_element("name", "generate_lease").click()
    inside.press("Create")
    inside.fill(public_key=PUBLIC_KEY, role=unique)
    inside.press("Sign")
    inside.sees("Expires in 8 hours")
    serial = int(re.findall(r"(\d+) in sshd's log", inside.text())[0]).to_bytes(8)
    assert serial not in site.root.read("ssh/krl").raw
    inside.press("Revoke")
    inside.confirm("Revoke", "Revoke this certificate?")
    inside.sees("The certificate was revoked.")
    assert serial in site.root.read("ssh/krl").raw


def test_the_ssh_menu_offers_only_roles_that_sign_users_keys(site: Node, inside: Browser, unique: str) -> None:
    site.root.write(f"sys/mounts/{unique}", type="ssh").ok()
    site.root.write(f"{unique}/config/ca", key_type="ed25519").ok()
    site.root.write(f"{unique}/roles/hosts", key_type="ca", allow_host_certificates=True, allowed_domains="a.test").ok()
    site.root.write(f"{unique}/roles/otp", key_type="otp", default_user="ops", cidr_list="127.0.0.0/8").ok()
    visit(inside, f"#/ssh/{unique}/")
    inside.sees("No role signs the keys of users.")
    site.root.write(f"{unique}/roles/people", key_type="ca", allow_user_certificates=True, allowed_users="ops", default_user="ops").ok()
    visit(inside, f"#/ssh/{unique}/")
    assert options_of(inside, "role") == ["people"]
    inside.fill(public_key=PUBLIC_KEY)
    inside.press("Sign")
    inside.sees("this role gives its certificates no lease")


# ---- AWS ----

def test_credentials_come_from_the_chosen_aws_role(site: Node, inside: Browser, moto: Moto, unique: str) -> None:
    trust = json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": {"AWS": "*"}, "Action": "sts:AssumeRole"}]})
    arns = [moto.iam.create_role(RoleName=name, AssumeRolePolicyDocument=trust)["Role"]["Arn"] for name in ("reader", "writer")]
    Mount(site.root, moto, unique).role("both", credential_type="assumed_role", role_arns=arns).ok()
    visit(inside, f"#/aws/{unique}/")
    inside.press("Get credentials for both")
    inside.fill(role_arn=arns[1])
    assert options_of(inside, "role_arn") == arns
    inside.confirm("Get credentials", "several AWS roles")
    inside.sees("assumed-role/writer/")
    inside.press("I have saved it")


def test_a_second_set_of_credentials_does_not_replace_the_first(site: Node, inside: Browser, moto: Moto, unique: str) -> None:
    Mount(site.root, moto, unique).role("web").ok()
    visit(inside, f"#/aws/{unique}/")
    for _ in range(2):
        inside.press("Get credentials for web")
    inside.waits()
    assert inside.text().count("Credentials for web") == 2
    for _ in range(2):
        inside.press("I have saved it")
    site.root.delete(f"sys/mounts/{unique}").ok()


def test_policy_arns_may_be_separated_by_commas(site: Node, inside: Browser, unique: str) -> None:
    arns = ["arn:aws:iam::aws:policy/ReadOnlyAccess", "arn:aws:iam::123456789012:policy/a,b", "arn:aws:iam::123456789012:policy/c"]
    visit(inside, "#/paths/aws/?at=/roles/{name}&verb=post")
    inside.fill(name=unique, policy_arns=f"{arns[0]}, {arns[1]},{arns[2]}")
    inside.press("Create")
    inside.sees("was saved")
    assert site.root.read(f"aws/roles/{unique}").ok(200).data["policy_arns"] == arns


# ---- PKI ----

def test_a_pki_role_that_could_issue_for_no_host_is_not_saved_unasked(site: Node, inside: Browser, unique: str) -> None:
    visit(inside, "#/paths/pki/?at=/roles/{name}&verb=post")
    inside.fill(name=unique, allowed_domains="*.example.com")
    inside.press("Create")
    inside.sees("*.example.com would match no name.")
    inside.fill(allowed_domains="")
    inside.press("Create")
    inside.sees("Save a role without domains?")
    assert site.root.read(f"pki/roles/{unique}").status == 404
    inside.press("Save anyway")
    inside.sees("was saved")
