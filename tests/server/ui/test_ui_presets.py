# SPDX-License-Identifier: Apache-2.0
"""The generated forms take their facts from the route tables, and their presets guard against the usual mistakes."""
import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from lib.browser import Browser
from lib.node import Node
from lib.oidc import Provider
from lib.pages import visit
from lib.process import wait_for

pytestmark = pytest.mark.coffer_only

ENGINES = ("aws", "database", "pki", "ssh", "totp", "transit", "kv")
METHODS = ("approle", "aws", "cert", "github", "jwt", "kubernetes", "ldap", "userpass")
SECRET_NAME = re.compile(r"(^|_)(password|password_hash|passwd|bindpass|secret|secret_id|token|jwt|otp|pin|pem_bundle|(secret|secret_access|private|unlock|tls|tls_certificate)_key)$")
SECRET_HELP = re.compile(r"key share|to import, in base32|otpauth|^Backup of")


@pytest.fixture(scope="module")
def fields(site: Node) -> list[tuple[str, str, dict[str, Any]]]:
    """The path, name and schema of every field of every built-in engine and method."""
    for path, kind in [(f"mounts/{kind}", kind) for kind in ENGINES] + [(f"auth/{kind}", kind) for kind in METHODS]:
        site.root.write(f"sys/{path}", type=kind).ok()
    return [(path, *field) for path, item in site.root.read("sys/internal/specs/openapi").ok(200).json["paths"].items() for field in fields_in(item)]


def fields_in(item: dict[str, Any]) -> Iterator[tuple[str, dict[str, Any]]]:
    for part in [item, *(item[verb] for verb in ("get", "post", "patch", "delete") if verb in item)]:
        yield from ((one["name"], {**one["schema"], "description": one.get("description", "")}) for one in part.get("parameters", []))
        for content in part.get("requestBody", {}).get("content", {}).values():
            yield from content["schema"]["properties"].items()


def hints(schema: dict[str, Any]) -> dict[str, Any]:
    return schema.get("x-vault-displayAttrs", {})


def test_every_field_that_sounds_secret_is_declared_so(fields: list[tuple[str, str, dict[str, Any]]]) -> None:
    suspects = [(path, name, schema) for path, name, schema in fields if schema.get("type") == "string" and (SECRET_NAME.search(name) or SECRET_HELP.search(schema["description"]))]
    assert len(suspects) > 50
    assert [(path, name) for path, name, schema in suspects if not hints(schema).get("sensitive")] == []


def test_the_declared_defaults_and_choices_are_those_that_the_help_names(fields: list[tuple[str, str, dict[str, Any]]]) -> None:
    booleans = [(path, name, schema) for path, name, schema in fields if schema.get("type") == "boolean"]
    assert [(path, name) for path, name, schema in booleans if hints(schema).get("value", False) != bool(re.search(r"default:? true", schema["description"], re.IGNORECASE))] == []
    unnamed = {name for _, name, schema in fields for choice in schema.get("x-choices", []) if choice not in schema["description"]}
    assert unnamed == {"tls_min_version", "tls_max_version"}


def sign_in(browser: Browser, site: Node, role: str) -> None:
    browser.new_tab()
    browser.open(f"{site.address}/ui/")
    browser.driver.execute_cdp_cmd("Network.clearBrowserCookies", {})
    browser.fill(method="Single", role=role)
    browser.press("Log in")
    browser.fill(login="ann", password="x")
    browser.press("Sign-in")
    browser.press("Continue")


def test_a_role_for_one_group_refuses_an_outsider(site: Node, inside: Browser, tmp_path: Path, request: pytest.FixtureRequest) -> None:
    """Ann is in the provider's groups staff and operators."""
    provider = Provider(tmp_path, redirect=f"{site.address}/ui/vault/auth/oidc/oidc/callback")
    request.addfinalizer(provider.close)
    site.root.write("sys/auth/oidc", type="oidc", config={"listing_visibility": "unauth"}).ok()
    site.root.write("auth/oidc/config", **provider.config()).ok()
    visit(inside, "#/oidc/auth/oidc/")
    for group in ("finance", "operators"):
        inside.press("New role")
        inside.fill(name=group, oidc_scopes="email, groups")
        inside.press("Create")
        inside.sees("Say who may log in")
        inside.fill(groups=group)
        inside.press("Create")
        inside.sees(f"The role {group} was saved.")
    sign_in(inside, site, "finance")
    inside.sees('claim "groups" does not match')
    assert "Log out" not in inside.text()
    sign_in(inside, site, "operators")
    inside.sees("Log out")


@pytest.mark.parametrize("claims", [{"groups": "staff"}, {"groups": ["a"], "hd": "example.com"}, {"groups": [" odd\n"]}, {}])
def test_a_change_of_another_field_keeps_who_may_log_in(site: Node, inside: Browser, unique: str, claims: dict[str, Any]) -> None:
    site.root.write(f"sys/auth/{unique}", type="oidc").ok()
    site.root.write(f"auth/{unique}/role/r", user_claim="sub", allowed_redirect_uris="http://localhost/", bound_claims=claims).ok()
    visit(inside, f"#/paths/auth/{unique}/?at=/role/{{name}}&name=r")
    inside.fill(token_ttl="5m")
    inside.press("Save")
    inside.sees("Saved.")
    assert (site.root.read(f"auth/{unique}/role/r").data["bound_claims"] or {}) == claims


@pytest.mark.usefixtures("fields")
def test_a_pki_role_that_would_refuse_all_its_names_is_not_saved(site: Node, inside: Browser) -> None:
    visit(inside, "#/paths/pki/?at=/roles/{name}&verb=post")
    inside.fill(name="web", allowed_domains="example.com")
    inside.driver.find_element("name", "allow_subdomains").click()
    inside.press("Create")
    inside.sees("This role would refuse every name in its domains.")
    assert site.root.read("pki/roles/web").status == 404


@pytest.mark.usefixtures("fields")
def test_the_ldap_form_shows_how_long_logins_last_and_says_that_it_has_tested_nothing(inside: Browser) -> None:
    visit(inside, "#/paths/auth/ldap/?at=/config")
    inside.sees("32 days")
    inside.fill(url="ldaps://127.0.0.1:1", binddn="cn=coffer", bindpass="wrong")
    inside.press("Save")
    inside.sees("The directory was not contacted")


@pytest.mark.usefixtures("fields")
def test_an_aws_role_changes_its_type_once_the_settings_of_the_old_type_are_cleared(site: Node, inside: Browser) -> None:
    site.root.write("aws/roles/changing", credential_type="assumed_role", role_arns="arn:aws:iam::123456789012:role/r", iam_groups="g").ok()
    visit(inside, "#/paths/aws/?at=/roles/{name}&name=changing")
    inside.fill(credential_type="A new IAM user for each lease", role_arns="")
    inside.press("Save")
    inside.sees("Saved.")
    assert site.root.read("aws/roles/changing").data["credential_type"] == "iam_user"


@pytest.mark.usefixtures("fields")
def test_the_default_user_of_an_ssh_role_changes_only_when_it_is_typed(site: Node, inside: Browser) -> None:
    visit(inside, "#/paths/ssh/?at=/roles/{role}&verb=post")
    inside.fill(role="people", default_user="ops", allowed_users="web, ops")
    inside.press("Create")
    assert wait_for("it is saved", lambda: site.root.read("ssh/roles/people").data)["default_user"] == "ops"
    visit(inside, "#/paths/ssh/?at=/roles/{role}&role=people")
    inside.fill(allowed_users="web, db")
    inside.press("Save")
    inside.sees("ops is the default user, but would no longer be among the allowed users")
    assert site.root.read("ssh/roles/people").data["allowed_users"] == "web,ops"
    inside.fill(default_user="db")
    inside.press("Save")
    inside.sees("Saved.")
    assert site.root.read("ssh/roles/people").data["default_user"] == "db"


@pytest.mark.usefixtures("fields")
@pytest.mark.parametrize("page", ["mount/pki/", "paths/sys/?at=/mounts/{path}/tune&path=pki"])
def test_an_emptied_ttl_of_a_mount_becomes_the_servers_default(site: Node, inside: Browser, page: str) -> None:
    site.root.write("sys/mounts/pki/tune", default_lease_ttl="1h").ok()
    visit(inside, f"#/{page}")
    inside.fill(default_lease_ttl=" ")
    inside.press("Save")
    inside.sees("Saved.")
    assert site.root.read("sys/mounts/pki/tune").data["default_lease_ttl"] == 32 * 86400


@pytest.mark.usefixtures("fields")
def test_an_option_that_is_removed_from_a_mounts_form_is_removed_from_the_mount(site: Node, inside: Browser) -> None:
    site.root.write("sys/mounts/ssh/tune", options={"a": "1", "b": "2"}).ok()
    visit(inside, "#/mount/ssh/")
    inside.unfold("More settings")
    inside.fill(options="b=2")
    inside.press("Save")
    inside.sees("Saved.")
    assert site.root.read("sys/mounts/ssh/tune").data["options"] == {"b": "2"}


@pytest.mark.usefixtures("fields")
def test_a_login_methods_form_shows_its_lockout_as_it_can_be_written(site: Node, inside: Browser) -> None:
    site.root.write("sys/auth/userpass/tune", user_lockout_config={"lockout_threshold": "3", "lockout_duration": "1m"}).ok()
    visit(inside, "#/mount/auth/userpass/")
    inside.unfold("More settings")
    shown = json.loads(inside.driver.find_element("name", "user_lockout_config").get_attribute("value"))
    inside.fill(user_lockout_config=json.dumps(shown | {"lockout_threshold": shown["lockout_threshold"] + 1}))
    inside.press("Save")
    inside.sees("Saved.")
    stored = site.root.read("sys/auth/userpass/tune").data
    assert (stored["user_lockout_threshold"], stored["user_lockout_duration"]) == (4, 60)


def test_the_issuer_of_a_provider_is_shown_as_it_can_be_written(site: Node, inside: Browser) -> None:
    site.root.write("identity/oidc/provider/own", issuer="https://a.test:8200").ok()
    visit(inside, "#/paths/identity/?at=/oidc/provider/{name}&name=own")
    assert inside.driver.find_element("name", "issuer").get_attribute("value") == "https://a.test:8200"


@pytest.mark.usefixtures("fields")
def test_help_does_not_repeat_the_label_and_is_not_part_of_a_fields_name(inside: Browser) -> None:
    visit(inside, "#/paths/pki/?at=/roles/{name}&verb=post")
    assert "Allow their subdomains\nallow_subdomains" in inside.text()
    assert [inside.driver.find_element("name", name).accessible_name for name in ("allow_subdomains", "ttl")] == ["Allow their subdomains", "Valid for"]


@pytest.mark.usefixtures("fields")
def test_a_jwt_role_is_not_saved_until_it_says_who_may_log_in(site: Node, inside: Browser) -> None:
    visit(inside, "#/paths/auth/jwt/?at=/role/{name}&verb=post")
    inside.fill(name="ci", bound_audiences="coffer")
    inside.press("Create")
    inside.sees("Say who may log in")
    inside.fill(bound_claims='{"repository_id": "74"}')
    inside.press("Create")
    role = wait_for("it is saved", lambda: site.root.read("auth/jwt/role/ci").data)
    assert (role["role_type"], role["bound_claims"]) == ("jwt", {"repository_id": "74"})


@pytest.mark.usefixtures("fields")
def test_the_fields_that_write_a_connection_url_are_disabled_while_it_is_typed_by_hand(inside: Browser) -> None:
    visit(inside, "#/paths/database/?at=/config/{name}&verb=post")
    inside.fill(host="db", connection_url="postgresql://elsewhere/shop")
    safety = inside.driver.find_element("name", "safety")
    assert not safety.is_enabled()
    inside.fill(connection_url="")
    assert safety.is_enabled()
