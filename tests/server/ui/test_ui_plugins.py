# SPDX-License-Identifier: Apache-2.0
"""The web UI generates forms from a plugin's own OpenAPI document."""
from typing import Any

import pytest

from lib.administrator import admin_token
from lib.browser import Browser
from lib.jwt_auth import new_key, pem
from lib.pages import log_in, token_with, visit
from lib.plugin_mounts import LDAP_ROLE
from lib.plugin_programs import stanza

pytestmark = pytest.mark.coffer_only


def test_a_role_of_the_ldap_plugin_is_listed_and_changed_in_a_form(nodes: Any, tab: Browser) -> None:
    site = nodes.node(config_extra="ui = true\n" + stanza("secret", "ldap", "vault-secrets-openldap"))
    site.start()
    site.ready().root.write("sys/mounts/ldap", type="ldap").ok(204)
    site.root.write("ldap/role/reporting", **LDAP_ROLE).ok(204)
    log_in(site, tab, admin_token(site), "#/paths/ldap/")
    tab.sees("creds/{name}")
    visit(tab, "#/paths/ldap/?at=/role/{name}")
    tab.sees("reporting")
    visit(tab, "#/paths/ldap/?at=/role/{name}&name=reporting")
    tab.sees("Stored now")
    tab.fill(max_ttl="1h")
    tab.type("\n")
    tab.sees("Saved.")
    assert site.root.read("ldap/role/reporting").data["max_ttl"] == 3600
    visit(tab, "#/paths/ldap/?at=/config")
    tab.sees("More settings")
    assert {tab.driver.find_element("name", name).tag_name for name in ("certificate", "client_tls_key")} == {"textarea"}


def test_a_form_keeps_the_other_settings_of_a_plugin_that_replaces_its_records(nodes: Any, tab: Browser) -> None:
    site = nodes.node(config_extra="ui = true\n" + stanza("auth", "vault-jwt", "vault-auth-jwt"))
    site.start()
    site.ready().root.write("sys/auth/ci", type="vault-jwt").ok(204)
    site.root.write("auth/ci/config", jwt_validation_pubkeys=pem(new_key()), bound_issuer="https://mine").ok()
    site.root.write("auth/ci/role/r", role_type="jwt", user_claim="sub", bound_claims={"ref": "a*"}, bound_claims_type="glob").ok()
    log_in(site, tab, admin_token(site), "#/paths/auth/ci/")
    for path, page, change in ("config", "/config", {"default_role": "r"}), ("role/r", "/role/{name}&name=r", {"token_ttl": 60}):
        before = site.root.read(f"auth/ci/{path}").data
        visit(tab, f"#/paths/auth/ci/?at={page}")
        assert ("Some plugins drop a stored secret" in tab.text()) == (path == "config")
        tab.fill(**{name: str(value) for name, value in change.items()})
        tab.press("Save")
        tab.sees("Saved.")
        assert site.root.read(f"auth/ci/{path}").data == before | change


def test_who_may_write_only_some_parameters_of_a_plugin_can_change_those(nodes: Any, tab: Browser) -> None:
    site = nodes.node(config_extra="ui = true\n" + stanza("secret", "ldap", "vault-secrets-openldap"))
    site.start()
    site.ready().root.write("sys/mounts/ldap", type="ldap").ok(204)
    site.root.write("ldap/role/r", **LDAP_ROLE).ok(204)
    policy = 'path "ldap/role/*" { capabilities = ["read", "list", "update"] denied_parameters = { creation_ldif = [] } }'
    log_in(site, tab, token_with(site, "narrow", policy), "#/paths/ldap/?at=/role/{name}&name=r")
    tab.fill(max_ttl="1h")
    tab.press("Save")
    tab.confirm("Send", "Send only your changes?")
    tab.sees("Saved.")
    assert site.root.read("ldap/role/r").data["max_ttl"] == 3600
