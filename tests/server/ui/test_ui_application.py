# SPDX-License-Identifier: Apache-2.0
"""From "New application" to a running program: in a namespace, behind a load balancer, and without a root token."""
import shlex
import subprocess
from pathlib import Path

import pytest

from lib import jwt_auth, settings
from lib.browser import Browser
from lib.databases import PASSWORD, PostgreSQL
from lib.fixtures import _Nodes
from lib.pages import rules, visit
from lib.process import wait_for
from lib.production import NAMESPACE, Production
from lib.running import Run, client_env

pytestmark = pytest.mark.coffer_only

ODD = "it's \"é\" $(id), #1 50%?"


@pytest.fixture(scope="module")
def team(shared_nodes: _Nodes, site_database: PostgreSQL) -> Production:
    made = shared_nodes.production(config_extra="ui = true\n")
    for path, kind in {"secret": "kv-v2", "flat": "kv", "db": "database"}.items():
        made.admin.write(f"sys/mounts/{path}", type=kind).ok()
    for key, name in {"shop/web": "WEB", "common/deep/mail": "MAIL", ODD: "ODD", "shop/other": "OTHER"}.items():
        assert made.cluster.nodes[0].cli("kv", "put", f"-namespace={NAMESPACE}", f"secret/{key}", f"{name}=yes", token=made.admin.token).returncode == 0
    made.admin.write("flat/old/one", FLAT="yes").ok()
    made.admin.write("db/config/shop", plugin_name=PostgreSQL.plugin, connection_url=site_database.url, username="admin", password=PASSWORD, allowed_roles="*").ok()
    made.admin.write("db/roles/reader", db_name="shop", creation_statements=PostgreSQL.creation).ok()
    return made


@pytest.fixture
def admin(team: Production, browser: Browser) -> Browser:
    browser.open(f"{team.address}/ui/?namespace={NAMESPACE}")
    browser.driver.execute_script("sessionStorage.setItem('token', arguments[0])", team.admin.token)
    visit(browser, "#/people/applications")
    assert "New application" in browser.text()
    browser.press("New application")
    return browser


def run_line(team: Production, line: str, home: Path) -> subprocess.CompletedProcess[str]:
    env = client_env(team.cluster.nodes[0], home, None)
    del env["VAULT_ADDR"]
    script = f'coffer() {{ "{settings.coffer_bin()}" "$@"; }}\n{line}'
    return subprocess.run(["sh", "-c", script], cwd=home, env=env, capture_output=True, text=True, check=False)


def test_the_command_of_a_new_application_gives_it_exactly_its_secrets(team: Production, admin: Browser, site_database: PostgreSQL, tmp_path: Path) -> None:
    admin.driver.execute_cdp_cmd("Browser.setDownloadBehavior", {"behavior": "allow", "downloadPath": str(tmp_path)})
    admin.fill(name="Shop", secrets=f"secret/shop/web\nsecret/common/\nsecret/{ODD}\nflat/old/*\ndb/creds/reader")
    admin.press("Create")
    admin.press("New secret ID")
    admin.press("Download shop.secret-id")
    wait_for("the secret ID is saved", lambda: any(file.stat().st_size for file in tmp_path.glob("shop.secret-id")))
    program, line = tmp_path / "your-program", admin.driver.find_element("css selector", "pre").text
    program.write_text(f'#!/bin/sh\necho "$WEB,$MAIL,$ODD,$FLAT,$OTHER"\n[ -z "$PGUSER" ] || psql -At -h 127.0.0.1 -p {site_database.port} -c "SELECT 7" postgres\n')
    program.chmod(0o700)
    assert "-splay=" in line
    done = run_line(team, line, tmp_path)
    assert (done.returncode, done.stdout, done.stderr) == (0, "yes,yes,yes,yes,\n7\n", "")
    assert "permission denied" in run_line(team, line.replace("shop/web", "shop/other"), tmp_path).stderr

    admin.press("Save")
    admin.sees("Nothing has changed.")
    admin.fill(secrets="secret/shop/other")
    admin.press("Save")
    admin.sees("-secret=secret/shop/other")
    assert run_line(team, admin.driver.find_element("css selector", "pre").text, tmp_path).stdout == ",,,,yes\n"
    assert "permission denied" in run_line(team, line, tmp_path).stderr

    admin.press("Delete")
    admin.confirm("Delete", "approle-shop is deleted too")
    admin.sees("was deleted")
    assert [team.admin.read(path).status for path in ("auth/approle/role/shop", "sys/policies/acl/approle-shop")] == [404, 404]


def test_the_command_outlives_a_maximum_ttl_and_a_rotation(team: Production, admin: Browser, site_database: PostgreSQL, tmp_path: Path) -> None:
    user = team.admin.read("db/creds/reader").data["username"]
    team.admin.write("db/static-roles/fixed", db_name="shop", username=user, rotation_period="1h").ok()
    team.admin.write("db/roles/brief", db_name="shop", creation_statements=PostgreSQL.creation, default_ttl=2, max_ttl=2).ok()
    admin.fill(name="lasting", secrets="secret/common/\nflat/old/one\ndb/creds/brief\ndb/static-creds/fixed")
    admin.press("Create")
    admin.sees("-secret=db/static-creds/fixed")
    options = shlex.split(admin.driver.find_element("css selector", "pre").text.replace("\\\n", ""))[2:-2]
    (tmp_path / "lasting.secret-id").write_text(team.admin.write("auth/approle/role/lasting/secret-id").data["secret_id"])
    env, program = client_env(team.cluster.nodes[0], tmp_path, None), ("sh", "-c", "echo $PGPASSWORD; exec sh")
    with Run(env, *options, program=program) as run:
        assert run.line() == run.line()
    team.admin.write("db/roles/brief", default_ttl="1h", max_ttl="1h").ok()
    with Run(env, *options, program=program) as run:
        run.line()
        team.admin.write("db/rotate-role/fixed").ok()
        assert site_database.may(user, run.line())


def test_a_mistake_in_the_form_creates_and_overwrites_nothing(team: Production, admin: Browser) -> None:
    theirs = rules({"a": "deny"})
    team.admin.write("sys/policies/acl/approle-taken", policy=theirs).ok()
    for secrets, says in {"secret/+/web": "is a pattern", "nowhere/a": "in no secrets engine", "db/config/shop": "is neither", "secret/shop/web": "approle-taken already exists"}.items():
        admin.fill(name="taken", secrets=secrets)
        admin.press("Create")
        admin.sees(says)
    admin.fill(secrets="secret/data/shop/web\ndb/creds/typo")
    admin.press("Create")
    admin.confirm("Cancel", "nothing at secret/data/shop/web, db/creds/typo")
    admin.press("Cancel")
    assert team.admin.read("auth/approle/role/taken").status == 404 and team.admin.read("sys/policies/acl/approle-taken").data["policy"] == theirs


def test_a_save_that_would_take_two_writes_makes_none(team: Production, admin: Browser) -> None:
    team.admin.write("sys/policies/acl/extra", policy=rules({"a": "read"})).ok()
    admin.fill(name="half", secrets="secret/shop/web")
    admin.press("Create")
    admin.sees("Run it")
    paths = ("auth/approle/role/half", "sys/policies/acl/approle-half")
    before = [team.admin.read(path).data for path in paths]
    admin.fill(secrets="secret/shop/other")
    admin.fill_labelled("extra", " ")
    admin.press("Save")
    admin.sees("Nothing was saved")
    assert [team.admin.read(path).data for path in paths] == before
    admin.fill(secrets="secret/shop/web")
    admin.press("Save")
    admin.sees("Saved.")
    assert team.admin.read(paths[0]).data["token_policies"] == ["approle-half", "extra"]


def test_creating_goes_on_if_only_the_same_policy_is_there_already(team: Production, admin: Browser) -> None:
    """So it is after the policy's write was held and approved."""
    for _ in range(2):
        team.admin.delete("auth/approle/role/resumed")
        visit(admin, "#/people/application/")
        admin.fill(name="resumed", secrets="secret/shop/web")
        admin.press("Create")
        admin.sees("-secret=secret/shop/web")
    assert team.admin.read("sys/policies/acl/approle-resumed").data["version"] == 1


def test_a_policy_that_was_changed_by_hand_is_no_longer_written_by_the_form(team: Production, admin: Browser) -> None:
    path = "sys/policies/acl/approle-mail"
    admin.fill(name="mail", secrets="secret/common/")
    admin.press("Create")
    admin.sees("Run it")
    team.admin.write(path, policy=team.admin.read(path).data["policy"] + rules({"secret/data/common/private": "deny"})).ok()
    visit(admin, "#/people/application/approle/mail")
    assert "approle-mail" in admin.text() and "Secrets that it needs" not in admin.text()


def test_a_command_quotes_the_name_of_its_namespace(team: Production, browser: Browser) -> None:
    team.root.write("sys/namespaces/r&d").ok()
    entity = team.root.write("r&d/identity/entity", name="dev").ok(200).data["id"]
    browser.open(f"{team.address}/ui/?namespace=r%26d")
    browser.driver.execute_script("sessionStorage.setItem('token', arguments[0])", team.root.token)
    visit(browser, f"#/people/credentials/{entity}")
    browser.press("Revoke all that they hold")
    browser.confirm("Revoke", "Lock out dev")
    browser.sees(f"coffer audit search '-namespace=r&d' -entity={entity}")


def test_a_leaked_secret_id_is_ended_from_its_application_or_its_holder(team: Production, admin: Browser) -> None:
    role = "auth/machines/role/leaky"
    team.admin.write("sys/auth/machines", type="approle").ok()
    team.admin.write(role, role_id="leaky").ok()
    team.admin.write("identity/entity", name="leaky").ok()
    leaked, other = (team.admin.write(f"{role}/secret-id", ttl=ttl).data for ttl in (0, 3600))
    visit(admin, "#/people/application/machines/leaky")
    admin.press(f"Revoke the secret ID {leaked['secret_id_accessor']}")
    admin.confirm("Revoke", leaked["secret_id_accessor"])
    wait_for("its row is gone", lambda: leaked["secret_id_accessor"] not in admin.text())
    team.admin.write("auth/machines/login", role_id="leaky", secret_id=leaked["secret_id"]).refused(400)
    admin.press("New secret ID")
    admin.sees("Earlier secret IDs stay valid")
    admin.sees("Revoke all")

    entity = team.admin.write("auth/machines/login", role_id="leaky", secret_id=other["secret_id"]).ok(200).auth["entity_id"]
    visit(admin, f"#/people/credentials/{entity}")
    admin.sees("Possibly the same person")
    late = team.admin.write(f"{role}/secret-id").data["secret_id_accessor"]
    admin.press("Revoke all 2 secret IDs")
    admin.confirm("Revoke", "all 2 secret IDs")
    admin.sees(late)
    visit(admin, "#/people/application/machines/leaky")
    admin.press(f"Revoke the secret ID {late}")
    later = team.admin.write(f"{role}/secret-id").data["secret_id_accessor"]
    admin.confirm("Revoke", late)
    admin.press(f"Revoke the secret ID {later}")
    admin.confirm("Revoke", later)
    admin.sees("There is no secret ID.")
    team.admin.list(f"{role}/secret-id").refused(404)
    team.admin.delete("sys/auth/machines").ok()


def test_opening_a_wrapped_secret_names_the_recipient_in_the_audit_log(team: Production, admin: Browser) -> None:
    wrapper = team.admin.request("GET", "flat/old/one", headers={"X-Vault-Wrap-TTL": "600"}).json["wrap_info"]["token"]
    visit(admin, "#/unwrap")
    admin.fill(token=wrapper)
    admin.press("Open")
    admin.sees("Your secret")
    assert any("received_by" in entry.get("auth", {}) for entry in team.audit_entries())


def test_a_leavers_certificate_is_named_and_revoked_alone(team: Production, admin: Browser) -> None:
    key = jwt_auth.new_key()
    team.admin.write("sys/auth/staff", type="jwt").ok()
    team.admin.write("auth/staff/config", jwt_validation_pubkeys=jwt_auth.pem(key)).ok()
    team.admin.write("sys/policies/acl/issuer", policy=rules({"vpn/issue/any": "update"})).ok()
    team.admin.write("auth/staff/role/r", role_type="jwt", user_claim="sub", bound_audiences="c", token_policies="issuer", claim_mappings={"email": "email"}).ok()
    team.admin.write("sys/mounts/vpn", type="pki").ok()
    team.admin.write("vpn/root/generate/internal", common_name="Root", key_type="ec").ok()
    team.admin.write("vpn/roles/any", allow_any_name=True, key_type="ec", ttl="1h").ok()
    auth = team.admin.write("auth/staff/login", role="r", jwt=jwt_auth.signed(key, sub="00uc88a", aud="c", email="yan@corp.test")).ok(200).auth
    yan = team.admin.within(team.admin.namespace, auth["client_token"])
    serials = [yan.write("vpn/issue/any", common_name=name).ok(200).data["serial_number"] for name in ("yan.test", "shop.test")]
    visit(admin, "#/people")
    admin.sees("yan@corp.test")
    visit(admin, f"#/people/credentials/{auth['entity_id']}")
    admin.sees("Credentials of yan@corp.test")
    admin.press(f"Revoke Certificate yan.test at {team.admin.namespace}/vpn/ ({serials[0]})")
    admin.confirm("Revoke", "yan.test")
    wait_for("it is revoked", lambda: team.admin.read(f"vpn/cert/{serials[0]}").data["revocation_time"])
    assert not team.admin.read(f"vpn/cert/{serials[1]}").data["revocation_time"]
