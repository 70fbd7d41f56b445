# SPDX-License-Identifier: Apache-2.0
"""Common tasks in the web UI other than editing secrets, performed in a real browser."""
import pathlib

import pytest

from lib.browser import Browser
from lib.key_devices import Ca, Kms
from lib.moto import ALLOW_ALL
from lib.node import Node
from lib.pages import visit
from lib.process import wait_for

pytestmark = pytest.mark.coffer_only


def test_an_engine_is_disabled_only_after_its_whole_name_is_typed(site, inside):
    site.root.write("sys/mounts/old", type="database").ok()
    visit(inside, "#/mount/old/")
    inside.fill_labelled("Type old to confirm", "ol")
    inside.press("Disable")
    assert "old/" in site.root.read("sys/mounts").ok(200).data
    inside.fill_labelled("Type old to confirm", "d")
    inside.press("Disable")
    wait_for("it is gone", lambda: "old/" not in site.root.read("sys/mounts").ok(200).data)


def test_a_login_method_is_enabled_and_offered_to_whoever_comes(tab, enters):
    enters("doorkeeper", 'path "*" { capabilities = ["create", "read", "update", "list", "sudo"] }')
    inside = tab
    inside.press("Login methods")
    inside.press("Enable a login method")
    inside.press("User name and password")
    inside.fill(path="guests")
    inside.fill_labelled("Show it on the login page", " ")
    inside.press("Enable")
    inside.sees("New user")
    inside.press("Log out")
    inside.fill(method="guests", username="nobody")


def test_credentials_of_aws_are_two_clicks_away_and_end_when_they_are_revoked(site, inside, moto):
    site.root.write("sys/mounts/cloud", type="aws").ok()
    site.root.write("cloud/config/root", **{**moto.root_config(), "iam_endpoint": moto.url, "sts_endpoint": moto.url}).ok()
    site.root.write("cloud/roles/deploy", credential_type="iam_user", policy_document=ALLOW_ALL).ok()
    visit(inside, "#/secrets/")
    inside.press("cloud/")
    inside.press("Get credentials for deploy")
    inside.sees("Expires in")
    inside.press("Show access_key")
    inside.sees("AKIA")
    inside.press("Revoke now")
    inside.confirm("Revoke", "cloud/creds/deploy")
    inside.sees("These credentials no longer work")
    assert not site.root.list("sys/leases/lookup/cloud/creds/deploy").data


def test_revoking_an_aws_session_says_that_it_keeps_working(site, inside, moto):
    site.root.write("sys/mounts/sessions", type="aws").ok()
    site.root.write("sessions/config/root", **moto.root_config()).ok()
    site.root.write("sessions/roles/look", credential_type="session_token").ok()
    visit(inside, "#/secrets/")
    inside.press("sessions/")
    inside.press("Get credentials for look")
    inside.press("Revoke now")
    inside.confirm("Revoke", "sessions/creds/look")
    inside.sees("the AWS session may still work until 20")
    inside.sees("attach the policy")


def test_leases_are_found_by_whom_they_are_for_and_revoked(site, inside):
    site.root.write("sys/auth/lessees", type="userpass").ok()
    site.root.write("auth/lessees/users/dora", password="p").ok()
    token = site.root.write("auth/lessees/login/dora", password="p").ok(200).auth["client_token"]
    inside.press("Leases")
    inside.fill_labelled("Filter by role, holder or path", "dora")
    inside.press("Logins of dora")
    inside.press("Revoke")
    inside.confirm("Revoke", "of dora?")
    badges = "return [...document.querySelectorAll('.badge')].map(badge => badge.textContent)"  # the filter of states has the word too
    wait_for("the row says so", lambda: "revoked" in inside.driver.execute_script(badges))
    assert site.client(token).read("auth/token/lookup-self").status == 403


def test_a_policy_is_written_tried_and_saved_and_its_mistake_is_shown_at_its_line(site, inside):
    inside.press("Policies")
    inside.press("New policy")
    inside.fill(name="shop", tried="secret/data/my-app/db")
    inside.press("Try")
    inside.sees("read")
    inside.fill_labelled("Policy", "\npath \"x\" {\n  capabilities = [\"raed\"]\n}")
    inside.press("Save")
    inside.sees('invalid capability "raed"')
    assert "raed" in inside.driver.find_element("css selector", ".wrong").text
    inside.driver.find_element("css selector", ".editor textarea").clear()
    inside.press("data/{path} Read a version of a secret.")
    inside.press("Save")
    inside.press("Delete")
    inside.press("Cancel")
    policy = site.root.read("sys/policies/acl/shop").ok(200).data["policy"]
    assert policy.startswith('path "secret/data/*"')
    assert not [name for name in site.root.list("sys/policies/acl").ok(200).data["keys"] if name.startswith("try-")]


def test_a_policy_that_somebody_has_as_a_file_is_saved_by_its_name(site, inside, tmp_path):
    file = tmp_path / "reports.hcl"
    file.write_text('path "secret/data/reports" {\n  capabilities = ["read"]\n}\n')
    inside.press("Policies")
    inside.press("New policy")
    inside.fill(file=str(file))
    inside.press("Save")
    inside.press("Delete")
    inside.press("Cancel")
    assert site.root.read("sys/policies/acl/reports").ok(200).data["policy"] == file.read_text()


def test_somebody_new_can_log_in_and_one_sees_what_they_may_do_and_through_what(site, inside):
    site.root.write("sys/auth/userpass", type="userpass")
    for name in ("readers", "writers"):
        site.root.write(f"sys/policies/acl/{name}", policy='path "a" { capabilities = ["read"] }').ok()
    inside.press("People")
    inside.press("New person")
    inside.fill(username="eve", password="open sesame")
    inside.fill_labelled("readers", " ")
    inside.press("Create")
    inside.sees("Has not logged in yet")
    assert site.root.write("auth/userpass/login/eve", password="open sesame").ok(200).auth["token_policies"] == ["default", "readers"]
    visit(inside, "#/people/groups")
    inside.press("New group")
    inside.fill(name="platform")
    inside.fill_labelled("eve", " ")
    inside.fill_labelled("writers", " ")
    inside.press("Save")
    inside.press("Delete")
    inside.press("Cancel")
    visit(inside, "#/people")
    inside.press("eve userpass/")
    inside.sees("login at userpass/")
    inside.sees("group platform")


def test_an_application_gets_new_credentials(site, inside):
    site.root.write("sys/auth/approle", type="approle").ok()
    site.root.write("auth/approle/role/ci", token_policies="default").ok()
    visit(inside, "#/people/applications")
    inside.press("New credentials for ci")
    inside.press("Show all")
    role = site.root.read("auth/approle/role/ci/role-id").ok(200).data["role_id"]
    inside.sees(role)
    secret = next(code.text for code in inside.driver.find_elements("css selector", "code") if code.text not in (role, ""))
    site.root.write("auth/approle/login", role_id=role, secret_id=secret).ok(200)


def test_a_ca_is_created_with_a_key_in_kms(site: Node, inside: Browser, tmp_path: pathlib.Path, request: pytest.FixtureRequest) -> None:
    kms = Kms(tmp_path)
    request.addfinalizer(kms.close)
    ca = Ca(site.root, "audited").grant(kms.config, kms.new_key())
    visit(inside, "#/pki/audited/")
    inside.fill(common_name="Example Root", ttl="720h", external_key_ref="audited:other")
    inside.press("Create a root certificate")
    inside.sees("does not exist")
    inside.fill(external_key_ref=ca.ref)
    inside.press("Create a root certificate")
    inside.sees("Issue a certificate")
    assert site.root.read("audited/key/default").data["external_key_ref"] == ca.ref
    site.root.delete("sys/mounts/audited").ok(204)


def test_a_certificate_is_issued_looked_at_and_revoked(site, inside):
    site.root.write("sys/mounts/certificates", type="pki", config={"max_lease_ttl": "87600h"}).ok()
    visit(inside, "#/pki/certificates/")
    inside.fill(common_name="Example Root")
    inside.press("Create a root certificate")
    inside.sees("Issue a certificate")
    site.root.write("certificates/roles/web", allowed_domains="example.com", allow_subdomains=True).ok()
    visit(inside, "#/secrets/")
    inside.press("certificates/")
    inside.fill(common_name="shop.example.com", ttl="24h")
    inside.press("Issue")
    inside.sees("The private key is shown only once")
    details = inside.driver.find_element("link text", "View details").get_attribute("hash")
    inside.press("Secrets")
    inside.press("certificates/")
    inside.sees("One certificate expires within a week")
    visit(inside, details)
    inside.sees("CN=Example Root")
    inside.press("Revoke")
    inside.press("Revoke")
    inside.sees("revoked")
    assert len(site.root.list("certificates/certs/revoked").ok(200).data["keys"]) == 1
    visit(inside, "#/pki/certificates/")
    inside.sees("revoked")
    assert "within a week" not in inside.text()


def test_a_text_is_encrypted_and_decrypted_and_signed_and_verified(site, inside):
    site.root.write("sys/mounts/crypto", type="transit").ok()
    site.root.write("crypto/keys/signing", type="ed25519").ok()
    visit(inside, "#/transit/crypto/")
    inside.fill(name="letters")
    inside.press("Create")
    inside.fill_labelled("Text", "Grüße")
    inside.press("Encrypt")
    inside.sees("vault:v1:")
    ciphertext = inside.driver.find_element("css selector", ".result").text
    inside.fill_labelled("Encrypted text", ciphertext)
    inside.press("Decrypt")
    wait_for("it is decrypted", lambda: "Grüße" in [one.text for one in inside.driver.find_elements("css selector", ".result")])
    visit(inside, "#/transit/crypto/signing")
    inside.fill_labelled("Text", "agreed")
    inside.press("Sign")
    inside.sees("vault:v1:")
    signature = inside.driver.find_element("css selector", ".result").text
    inside.fill_labelled("Text", "disagreed", number=1)
    inside.fill_labelled("Signature", signature)
    inside.press("Verify")
    inside.sees("The signature does not match this text and key")


def test_the_clusters_page_says_what_needs_looking_at(site, inside):
    inside.press("Cluster")
    inside.sees("There is only one node")
    inside.sees("There is no audit log")
    inside.press("Snapshots")
    inside.press("Restore a snapshot")
    inside.press("Restore")
    inside.sees("Choose a snapshot file first")


@pytest.mark.parametrize("page", ["leases", "policies", "cluster", "policies/x", "people/entity/x", "pki/closed-pki/", "aws/closed-aws/", "transit/closed-transit/"])
def test_who_may_not_do_something_is_told_what_to_ask_for(site, tab, enters, page):
    kind, _, mount = page.partition("/")
    if mount.startswith("closed-"):
        site.root.write(f"sys/mounts/closed-{kind}", type=kind).ok()
    if kind == "pki":
        site.root.write("closed-pki/root/generate/internal", common_name="Root", key_type="ec").ok()
    enters("hardly", f'path "closed-{kind}/nothing" {{ capabilities = ["read"] }}')
    visit(tab, f"#/{page}")
    tab.sees("permission denied")
    tab.press("What to ask an administrator for")
    tab.sees("capabilities = [")


def test_the_rule_that_somebody_needs_is_whole(tab, enters):
    """Listing leases also needs "sudo", so the rule that the page suggests must include it."""
    enters("curious", 'path "x" { capabilities = ["read"] }')
    visit(tab, "#/leases")
    tab.press("What to ask an administrator for")
    tab.sees('capabilities = ["list", "sudo"]')
