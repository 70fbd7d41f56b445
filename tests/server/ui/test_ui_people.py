# SPDX-License-Identifier: Apache-2.0
"""The pages about people and what they hold say who somebody is, and claim nothing that is not so."""
from concurrent.futures import ThreadPoolExecutor

import pytest
from selenium.webdriver.common.by import By

from lib.approvals import APPROVER, PASSWORD_HASH, controlled, factor, held
from lib.aws_secrets import Mount
from lib.browser import Browser
from lib.fixtures import _Nodes
from lib.node import Node
from lib.pages import log_in, rules, visit
from lib.people import Logins
from lib.process import wait_for
from lib.strict_iam import StrictIam

pytestmark = pytest.mark.coffer_only

SUBJECT = "d46a881a-5c1f-4a57-9d0e-3c7b2f6e8a10"
SAMPLE = 100  # the leases of one path that the overview reads


@pytest.fixture
def logins(site: Node, unique: str) -> Logins:
    return Logins(site, unique)


@pytest.fixture
def admin(site: Node, tab: Browser) -> Browser:
    log_in(site, tab, site.keys.root_token)
    return tab


def policy(site: Node, name: str, text: str) -> str:
    site.root.write(f"sys/policies/acl/{name}", policy=text).ok()
    return name


def main_text(tab: Browser) -> str:
    tab.waits()
    return tab.driver.find_element(By.TAG_NAME, "main").text


# ---- One name ----

def test_a_person_has_the_same_name_in_approvals_and_on_every_page(site: Node, tab: Browser, logins: Logins, unique: str) -> None:
    asking = policy(site, unique, controlled(f"secret/data/{unique}", "read", factor(unique, approvals=2)))
    ann, anns_name = logins.with_claims(SUBJECT, asking, email="ann@example.com"), f"ann@example.com ({logins.sso}/{SUBJECT})"
    bob, carol = (logins.with_password(f"{name}-{unique}", policy(site, "approver", APPROVER)) for name in ("bob", "carol"))
    site.root.write("identity/group", name=unique, member_entity_ids=[bob.entity_id, carol.entity_id]).ok()
    site.root.write(f"identity/entity/id/{ann.entity_id}", policies=[asking]).ok()
    request = held(ann.client.read(f"secret/data/{unique}"))
    bob.approve(request).ok(200)

    log_in(site, tab, carol.client.token, f"#/approvals/{request.accessor}")
    tab.sees(f"{anns_name} asks for your approval")
    tab.sees(f"Approved by {bob.name}")
    assert tab.driver.find_element(By.CSS_SELECTOR, ".who b").text == carol.name
    carol.deny(request).ok()
    tab.sees(f"Denied by {carol.name}")

    log_in(site, tab, site.keys.root_token)
    for page in "people", f"people/entity/{ann.entity_id}", f"people/credentials/{ann.entity_id}", f"policies/{asking}?view=holders", f"leases/auth/{logins.sso}/":
        visit(tab, f"#/{page}")
        assert anns_name in main_text(tab) and "entity_" not in main_text(tab), page
    visit(tab, "#/trace")
    tab.fill(value=ann.client.token)
    tab.press("Trace")
    tab.sees(f"Held by {anns_name}")


def test_a_secret_and_a_pending_approval_show_their_persons_name(site: Node, admin: Browser, logins: Logins, unique: str) -> None:
    path = f"secret/data/{unique}"
    ann = logins.with_claims(SUBJECT, policy(site, unique, controlled(path, "create read", factor(unique, controls="read"))), email=f"{unique}@example.com")
    name = f"{unique}@example.com ({logins.sso}/{SUBJECT})"
    ann.client.write(path, data={"a": "1"}).ok()
    held(ann.client.read(path))
    for page in f"kv/secret/{unique}", f"kv/secret/{unique}?view=versions":
        visit(admin, f"#/{page}")
        assert f"by {name}" in main_text(admin), page
    visit(admin, f"#/leases/?filter={ann.entity_id}")
    assert f"Requests for approval {name}" in " ".join(main_text(admin).split())


def check_access(tab: Browser, path: str, name: str) -> str:
    visit(tab, "#/policies/?view=access")
    tab.fill(path=path, subject="A person", which=name)
    tab.press("Check")
    wait_for("it has answered", lambda: tab.driver.find_elements(By.CSS_SELECTOR, "main .notice"))
    return main_text(tab)


def test_check_access_finds_people_by_name_and_counts_the_policies_of_their_login(site: Node, admin: Browser, logins: Logins, unique: str) -> None:
    path = f"secret/data/{unique}"
    reader = policy(site, unique, rules({path: "read"}))
    logins.with_password(f"ann-{unique}", reader), logins.with_password(f"bob-{unique}"), logins.with_claims(SUBJECT, reader, email=f"{unique}@example.com")
    site.root.write(f"auth/{unique}/users/new-{unique}", password_hash=PASSWORD_HASH, token_policies=[reader]).ok()
    visit(admin, f"#/policies/?view=access&path={path}&subject=entity&which=ann-{unique}")
    assert "Allowed" in main_text(admin) and f"auth/{unique}/users/ann-{unique}" in main_text(admin)
    for name in f"new-{unique}", f"{unique}@example.com", f"{unique}@example.com ({logins.sso}/{SUBJECT})":
        assert "Allowed" in check_access(admin, path, name), name
    assert "Refused" in check_access(admin, path, f"bob-{unique}")
    assert "Nobody named" in check_access(admin, path, f"eve-{unique}")


@pytest.mark.parametrize("change", [{"path": "secret/data/b"}, {"operation": "delete"}, {"subject": "Myself"}, {"which": "bob"}], ids=lambda change: next(iter(change)))
def test_the_answer_of_check_access_goes_when_the_question_changes(admin: Browser, logins: Logins, unique: str, change: dict[str, str]) -> None:
    logins.with_password(unique)
    assert "Refused" in check_access(admin, "secret/data/a", unique)
    admin.fill(**change)
    assert "Refused" not in main_text(admin)


# ---- Trace ----

def trace(tab: Browser, value: str) -> None:
    visit(tab, "#/trace")
    tab.fill(value=value)
    tab.press("Trace")


def test_trace_says_what_ends_with_a_token_and_what_outlives_it(site: Node, admin: Browser) -> None:
    parent = site.client(site.root.write("auth/token/create").ok(200).auth["client_token"])
    child, orphan = (site.client(parent.write(f"auth/token/{how}").ok(200).auth["client_token"]) for how in ("create", "create-orphan"))
    trace(admin, parent.token)
    admin.waits()
    admin.driver.find_element(By.CSS_SELECTOR, "main button.danger").click()
    admin.settles()
    assert "Its child tokens end too" in admin.text() and "orphan tokens keep working" in admin.text()
    admin.confirm("Revoke", "Revoke")
    admin.sees("State revoked")
    child.read("auth/token/lookup-self").refused(403)
    orphan.read("auth/token/lookup-self").ok(200)


def test_the_result_of_a_trace_goes_when_the_value_changes(site: Node, admin: Browser) -> None:
    trace(admin, site.root.write("auth/token/create").ok(200).auth["client_token"])
    admin.sees("Revoke this token")
    admin.fill(value="another")
    assert "Revoke this token" not in main_text(admin)


def test_a_trace_that_ends_after_the_value_has_changed_is_not_shown(site: Node, admin: Browser) -> None:
    visit(admin, "#/trace")
    admin.fill(value=site.root.write("auth/token/create").ok(200).auth["client_token"])
    admin.driver.execute_script("const send = fetch, gate = Promise.withResolvers(); window.release = gate.resolve;"
                                "window.fetch = (...request) => gate.promise.then(() => send(...request))")
    admin.driver.find_element(By.CSS_SELECTOR, "main button.main").click()
    admin.driver.find_element(By.NAME, "value").send_keys("x")
    admin.driver.execute_script("release()")
    admin.settles()
    assert "Revoke this token" not in main_text(admin)


def test_trace_shows_a_revoked_certificate_as_revoked(site: Node, admin: Browser, unique: str) -> None:
    site.root.write(f"sys/mounts/{unique}", type="pki").ok()
    site.root.write(f"{unique}/root/generate/internal", common_name="CA", key_type="ec", ttl="2h").ok(200)
    site.root.write(f"{unique}/roles/web", allow_any_name=True, key_type="ec", ttl="1h").ok()
    serial = site.root.write(f"{unique}/issue/web", common_name="web.test").ok(200).data["serial_number"]
    site.root.write(f"{unique}/revoke", serial_number=serial).ok(200)
    for spelling in serial, serial.replace(":", "").upper():
        trace(admin, spelling)
        assert f"Certificate at {unique}/" in main_text(admin) and "may still work" not in main_text(admin)
        admin.sees("State revoked")


# ---- Leases ----

def test_a_revoked_lease_does_not_return_when_the_filter_changes(site: Node, admin: Browser, unique: str) -> None:
    site.root.write(f"sys/mounts/{unique}", type="ssh").ok()
    site.root.write(f"{unique}/roles/otp", key_type="otp", default_user="u", cidr_list="127.0.0.0/8").ok()
    site.root.write(f"{unique}/creds/otp", ip="127.0.0.1").ok(200)
    visit(admin, f"#/leases/{unique}/creds/otp/?role=")
    admin.press("Revoke")
    admin.confirm("Revoke", "revoke the lease")
    admin.sees("revoked")
    admin.driver.find_element(By.CSS_SELECTOR, "main input[type=search]").send_keys("root")
    wait_for("it has searched", lambda: "Searching" not in admin.text())
    assert "No lease matches" in main_text(admin)


def test_the_overview_counts_a_failing_revocation_outside_its_sample(site: Node, admin: Browser, iam: StrictIam, unique: str) -> None:
    aws = Mount(site.root, iam, unique)
    aws.role("web").ok(204)
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda _: aws.creds("web").ok(200), range(SAMPLE + 3)))
    last = site.root.list(f"sys/leases/lookup/{unique}", detailed="true").ok(200).data["leases"][-1]["lease_id"]
    iam.on("DeleteAccessKey", "AccessDenied", times=1000)
    site.root.write("sys/leases/revoke", lease_id=last, sync=False).ok(202)
    wait_for("it fails", lambda: site.root.write("sys/leases/lookup", lease_id=last).data.get("revoke_error"))
    visit(admin, f"#/leases/{unique}/")
    text = main_text(admin)
    site.root.write(f"sys/leases/revoke-force/{unique}").ok(204)
    assert "1 cannot be revoked" in text


# ---- Leavers ----

def test_a_login_whose_user_is_gone_is_not_offered_as_a_way_to_log_in(site: Node, admin: Browser, logins: Logins, unique: str) -> None:
    """Earlier releases kept the alias of a deleted user."""
    entity = site.root.write("identity/entity", name=unique).ok(200).data["id"]
    site.root.write("identity/entity-alias", name="gone", canonical_id=entity, mount_accessor=logins.accessor(unique)).ok(200)
    visit(admin, f"#/people/entity/{entity}")
    assert "Change password" not in main_text(admin) and "They have no login" in main_text(admin)
    visit(admin, "#/people")
    admin.press(f"{unique} has no login {unique}/")


def test_the_list_of_people_marks_those_who_are_locked_out_or_have_no_login(site: Node, admin: Browser, logins: Logins, unique: str) -> None:
    locked, removed, _ = (logins.with_password(f"{name}-{unique}") for name in ("locked", "removed", "active"))
    site.root.write(f"identity/entity/id/{locked.entity_id}", disabled=True).ok()
    site.root.delete(f"auth/{unique}/users/{removed.name}").ok()
    visit(admin, "#/people")
    rows = {row.text.split("-")[0]: row.text for row in admin.driver.find_elements(By.CSS_SELECTOR, "main li a") if f"-{unique}" in row.text}
    assert "locked out" in rows["locked"] and "has no login" in rows["removed"] and rows["active"].split() == [f"active-{unique}", f"{unique}/"]


def test_a_user_name_that_the_server_cannot_take_is_answered_with_the_characters_that_it_can(admin: Browser, logins: Logins) -> None:
    visit(admin, "#/people/new")
    admin.fill(username=" ", password="a password")
    admin.press("Create")
    admin.sees('Fill in "User name"')
    admin.fill(username="ann@example.com")
    admin.press("Create")
    admin.sees("A name here can have only A-Z, a-z, 0-9")


# ---- Applications ----

def test_a_secret_id_survives_a_second_one_and_another_page(site: Node, browser: Browser, unique: str) -> None:
    site.root.write(f"sys/auth/{unique}", type="approle").ok()
    site.root.write(f"auth/{unique}/role/shop", token_policies="default").ok()
    log_in(site, browser, site.keys.root_token, f"#/people/application/{unique}/shop")
    browser.press("New secret ID")
    browser.press("New secret ID")
    browser.waits()
    visit(browser, "#/people")
    assert browser.text().count("shown only once: a secret ID of shop") == 2


# ---- A provider's groups ----

def test_an_external_group_says_that_no_role_reads_groups_and_then_lists_its_members(site: Node, admin: Browser, logins: Logins, unique: str) -> None:
    group = site.root.write("identity/group", name=unique, type="external").ok(200).data["id"]
    site.root.write("identity/group-alias", name="ops", canonical_id=group, mount_accessor=logins.accessor(logins.sso)).ok(200)
    logins.with_claims("ann", groups="ops")
    visit(admin, f"#/people/group/{group}")
    assert "Nobody can join this group" in main_text(admin) and "Nobody has joined yet" in main_text(admin)
    site.root.write(f"auth/{logins.sso}/role/staff", role_type="jwt", groups_claim="groups").ok()
    logins.with_claims("ann", groups="ops")
    visit(admin, f"#/people/group/{group}")
    assert "Nobody can join" not in main_text(admin)
    admin.press(f"ann ({logins.sso})")
    admin.sees(f"group {unique}")


def test_a_new_role_for_single_sign_on_reads_the_claim_with_groups(site: Node, admin: Browser, unique: str) -> None:
    site.root.write(f"sys/auth/{unique}", type="oidc").ok()
    visit(admin, f"#/logins/{unique}/")
    admin.press("New role")
    admin.sees("Claim with their groups")
    assert admin.driver.find_element(By.NAME, "groups_claim").get_attribute("value") == "groups"


# ---- The quorum ----

def test_removing_a_healthy_node_while_another_is_down_warns_of_the_quorum(nodes: _Nodes, browser: Browser) -> None:
    cluster = nodes.cluster(3, config_extra="ui = true")
    cluster.ready()
    down, healthy = cluster.standbys()
    down.kill()
    wait_for("it is missed", lambda: not cluster.root.read("sys/storage/raft/autopilot/state").data["servers"][down.name]["healthy"])
    log_in(cluster.wait_leader(), browser, cluster.root_token, "#/cluster")
    browser.press(f"Remove {healthy.name}")
    browser.sees("The cluster would lose its quorum")
    assert not browser.driver.find_element(By.CSS_SELECTOR, "dialog button.danger").is_enabled()
    browser.press("Cancel")
    browser.press(f"Remove {down.name}")
    browser.sees(f"Remove {down.name} from the cluster?")
    assert "Not healthy" not in browser.text()
