# SPDX-License-Identifier: Apache-2.0
"""Recognizing the same person across namespaces, moved aliases, merged and deleted entities, and releases."""
import dataclasses
import json
import re
import shlex
import subprocess
import time
from typing import Any

import pytest
from joserfc import jwt
from joserfc.jwk import ECKey

from lib import settings
from lib.certs import Authority
from lib.client import Client
from lib.incident import merge, move_aliases
from lib.node import Node
from lib.process import wait_for
from lib.slapd import PASSWORD, Slapd, settings_for
from lib.tenants import ADMIN, below, create_sealable

pytestmark = pytest.mark.coffer_only

KEY = ECKey.generate_key("P-256")
WITHOUT_SEARCH = """path "identity/entity/id/+/*" { capabilities = ["read", "update", "sudo"] }
path "identity/lookup/entity" { capabilities = ["update"] }
path "sys/auth" { capabilities = ["read"] }"""


@dataclasses.dataclass
class Login:
    client: Client
    entity: str
    lease: str


class Office:
    """A namespace with two identity providers. Each login takes a lease."""

    def __init__(self, node: Node, parent: Client, name: str) -> None:
        parent.write(f"sys/namespaces/{name}").ok()
        self.node, self.root = node, below(parent, name)
        self.root.write("sys/policies/acl/staff", policy=ADMIN).ok()
        self.root.write("sys/mounts/ssh", type="ssh").ok()
        self.root.write("ssh/roles/otp", key_type="otp", default_user="u", cidr_list="127.0.0.0/8").ok()
        for mount in ("sso", "guests"):
            self.root.write(f"sys/auth/{mount}", type="jwt").ok()
            self.root.write(f"auth/{mount}/config", jwt_validation_pubkeys=KEY.as_pem(private=False).decode()).ok()
            self.root.write(f"auth/{mount}/role/staff", role_type="jwt", user_claim="sub", bound_audiences="c", token_policies="staff",
                            claim_mappings={"email": "address", "team": "team"}).ok()
        self.take_lease = lambda client: client.write("ssh/creds/otp", ip="127.0.0.1")

    def outlive_tokens(self) -> None:
        """Later logins take a lease that deleting their entity does not end."""
        self.root.write("ssh/config/ca", key_type="ed25519").ok()
        self.root.write("ssh/roles/job", key_type="ca", allow_user_certificates=True, allowed_users="u", default_user="u",
                        generate_lease=True, outlives_token=True, max_ttl="1h").ok()
        self.take_lease = lambda client: client.write("ssh/issue/job", key_type="ed25519")

    def log_in(self, name: str, mount: str = "sso", **claims: str) -> Login:
        proof = jwt.encode({"alg": "ES256"}, {"sub": name, "aud": "c", "iat": int(time.time()), "exp": int(time.time()) + 600, **claims}, KEY)
        auth = self.root.write(f"auth/{mount}/login", role="staff", jwt=proof).ok(200).auth
        client = self.root.within(self.root.namespace, auth["client_token"])
        return Login(client, auth["entity_id"], self.take_lease(client).ok(200).lease_id)

    def keeps(self, login: Login) -> bool:
        return self.root.write("sys/leases/lookup", lease_id=login.lease).status == 200

    def delete(self, entity: str) -> None:
        self.root.delete(f"identity/entity/id/{entity}").ok()

    def token(self, policy: str) -> str:
        self.root.write("sys/policies/acl/own", policy=policy).ok()
        return self.root.write("auth/token/create-orphan", policies=["own"]).auth["client_token"]

    def cli(self, *words: object, **options: Any) -> subprocess.CompletedProcess[str]:
        if "token" not in options:
            options["token"] = self.token(ADMIN)
        return self.node.cli(*words, **{"binary": settings.coffer_bin(), "env": {"VAULT_NAMESPACE": self.root.namespace}, **options})

    def revoke(self, *words: str, **options: Any) -> tuple[int, set[str]]:
        """Runs `entity revoke`. Returns the exit code, and the entities for which it prints a further command."""
        done = self.cli("entity", "revoke", *words, **options)
        return done.returncode, set(re.findall(r"coffer entity revoke .*?(\S+)\n", done.stdout + done.stderr))


@pytest.fixture
def office(server: Node, unique: str) -> Office:
    return Office(server, server.root, unique)


@pytest.mark.sanitized
def test_an_equal_login_in_another_namespace_is_named_until_it_is_revoked(office: Office) -> None:
    pay = Office(office.node, office.root, "pay")
    here, there = office.log_in("ann@example.com"), pay.log_in("ann@example.com")
    done = office.cli("entity", "revoke", "ann@example.com")
    assert done.returncode == 0 and not office.keeps(here) and pay.keeps(there)
    printed = re.search("which has the same name\n +coffer (entity revoke .*)", done.stdout)[1]
    assert office.cli(*shlex.split(printed)).returncode == 0 and pay.keeps(there)
    assert office.cli(*shlex.split(printed.replace(" -dry-run", ""))).returncode == 0 and not pay.keeps(there)
    assert office.revoke("ann@example.com") == (0, set())
    for disabled in (False, True):
        office.root.write(f"identity/entity/id/{here.entity}", disabled=disabled).ok()
        assert office.revoke(there.entity) == (0, {here.entity})
    assert pay.revoke(there.entity, token=office.token(ADMIN)) == (0, {here.entity})


def test_a_name_that_matches_only_below_is_not_revoked_but_its_id_is(office: Office) -> None:
    pay = Office(office.node, office.root, "pay")
    ann = pay.log_in("ann")
    assert office.revoke("ann") == (2, {ann.entity}) and pay.keeps(ann)
    assert office.revoke(ann.entity) == (0, set()) and not pay.keeps(ann)


@pytest.mark.sanitized
@pytest.mark.parametrize("change", ["move", "delete", "delete alias"])
@pytest.mark.parametrize("returns", [True, False])
def test_what_a_login_received_under_a_former_entity_is_revoked(office: Office, change: str, returns: bool) -> None:
    office.outlive_tokens()
    ann, bob = office.log_in("ann"), office.log_in("bob")
    alias = office.root.read(f"identity/entity/id/{ann.entity}").data["aliases"][0]["id"]
    {"move": lambda: move_aliases(office.root, ann.entity), "delete": lambda: office.delete(ann.entity),
     "delete alias": lambda: office.root.delete(f"identity/entity-alias/id/{alias}").ok()}[change]()
    if returns:
        office.log_in("ann")
    assert office.revoke("ann") == (0, set()) and not office.keeps(ann) and office.keeps(bob)
    ann.client.read("auth/token/lookup-self").refused(403)


@pytest.mark.sanitized
@pytest.mark.parametrize("which", [0, 1])
def test_a_merge_outlasts_the_deletion_of_the_entity(office: Office, which: int) -> None:
    office.outlive_tokens()
    logins = [office.log_in("ann"), office.log_in("a.smith", "guests")]
    office.delete(merge(office.root, logins[1].entity, logins[0].entity))
    assert office.revoke(logins[which].entity) == (0, set()) and not any(map(office.keeps, logins))


def test_an_entity_that_somebody_else_has_used_too_is_only_named(office: Office) -> None:
    bob = office.log_in("bob", "guests")
    alias = office.root.write("identity/entity-alias", name="ann", canonical_id=bob.entity, mount_accessor=office.root.read("sys/auth/sso").data["accessor"]).data["id"]
    office.root.delete(f"identity/entity-alias/id/{alias}").ok()
    assert office.revoke("ann") == (2, {bob.entity})
    office.log_in("ann")
    move_aliases(office.root, bob.entity)
    assert office.revoke("ann") == (2, {bob.entity}) and office.keeps(bob)


def test_another_spelling_at_a_case_sensitive_mount_is_only_named(office: Office) -> None:
    office.outlive_tokens()
    office.root.write("sys/auth/sso/tune", case_sensitive_alias=True).ok()
    other, _ = office.log_in("Ann"), office.log_in("ann")
    office.delete(other.entity)
    assert office.revoke("ann")[1] == {other.entity} and office.keeps(other)


@pytest.mark.sanitized
def test_a_tenant_learns_no_name_from_outside(office: Office) -> None:
    ours, theirs = (Office(office.node, office.root, name) for name in ("ours", "theirs"))
    ours.log_in("ann")
    admin = ours.root.within(ours.root.namespace, ours.token(ADMIN))

    def answers() -> list[object]:
        reports = [ours.cli("entity", "revoke", "-dry-run", "-format=json", name, token=admin.token) for name in ("ann", "bob")]
        return [(done.returncode, done.stdout, done.stderr) for done in reports] + [admin.write("identity/lookup/entities", name=name).ok(200).data for name in ("ann", "bob")]
    before = answers()
    outside = [place.log_in(name) for place in (office, theirs) for name in ("ann", "bob")]
    create_sealable(office.root, "closed")
    office.root.write("sys/namespaces/closed/seal").ok()
    assert answers() == before
    for login in outside:
        assert admin.write("identity/lookup/entities", name=login.entity).data == {"entities": {}, "related": {}, "related_partial": False}
    delegate = office.token(ADMIN.replace('"*"', '"ours/*"'))
    report = json.loads(ours.cli("entity", "revoke", "-format=json", "ann", token=delegate).stdout)
    assert report["related"] == {} and report["related_partial"]


@pytest.mark.parametrize("name", ["", "a" * 9000, "a" * 5000, "a/../b\n", "0" * 36 + ".", "0" * 36 + ".a/b/cd", "0" * 36 + ".abcdefabcdef"], ids=range(7))
def test_an_odd_name_is_refused_or_matches_nobody(root: Client, name: str) -> None:
    answer = root.write("identity/lookup/entities", name=name).ok(200, 400)
    assert answer.status == 400 or answer.data["entities"] == {}


def test_explain_takes_a_login_name(office: Office) -> None:
    office.root.write(f"identity/entity/id/{office.log_in('ann').entity}", policies="staff").ok()
    office.log_in("bob")
    assert office.cli("policy", "explain", "-entity=bob", "read", "ssh/roles/otp").returncode == 0
    office.root.write("auth/sso/role/staff", role_type="jwt", token_policies="default").ok()
    assert [office.cli("policy", "explain", f"-entity={name}", "read", "ssh/roles/otp").returncode for name in ("ann", "bob", "eve")] == [0, 3, 2]


def test_a_diff_shows_the_loss_of_somebody_who_is_not_logged_in(office: Office) -> None:
    ann = office.log_in("ann")
    ann.client.write("auth/token/revoke-self").ok()
    office.root.write("sys/policies/acl/staff", policy='path "wiki/*" { capabilities = ["read"] }').ok()
    office.root.write("sys/policies/acl/writers", policy='path "secret/data/*" { capabilities = ["read", "update"] }').ok()
    office.root.write("identity/group", name="writers", policies="writers", member_entity_ids=ann.entity).ok()
    changes = office.root.write("sys/policies/diff", name="staff", policy='path "secret/data/shared/*" { capabilities = ["read"] }').data["changes"]
    assert [[one["id"] for one in change["principals"]] for change in changes if change["lost"] == ["update"]] == [[ann.entity]]


def test_a_token_that_may_not_search_entities_revokes_by_id_only_and_is_told_of_the_others(office: Office) -> None:
    ann, there = office.log_in("ann"), Office(office.node, office.root, "pay").log_in("ann")
    token = office.token(WITHOUT_SEARCH)
    done = office.cli("entity", "revoke", "ann", token=token)
    assert done.returncode == 2 and "identity/lookup/entities" in done.stderr and office.keeps(ann)
    assert office.revoke(ann.entity, token=token) == (0, {there.entity}) and not office.keeps(ann)


@pytest.mark.upgrades
def test_what_an_earlier_release_moved_merged_or_deleted_is_named(nodes: Any) -> None:
    node = nodes.released("a40ff679")
    node.enable_audit()
    office = Office(node, node.root, "team")
    ann, bob, cat = map(office.log_in, ("ann", "bob", "cat"))
    moved, merged = move_aliases(office.root, ann.entity), merge(office.root, cat.entity)
    for entity in (bob.entity, merged):
        office.delete(entity)
    office.log_in("bob")
    node.upgrade()
    assert office.revoke("-dry-run", ann.entity) == (0, {moved})
    assert f"add -entity={ann.entity}" in office.cli("audit", "search", "-entity=ann", node.audit_file).stderr
    for name, login in {"ann": ann, "bob": bob, merged: cat}.items():
        assert office.revoke(name) == (2, {login.entity})
        office.revoke(login.entity)
        assert not office.keeps(login)


def test_all_spellings_of_a_name_are_named(office: Office) -> None:
    logins = [office.log_in("klee"), office.log_in("Klee"), office.log_in("KLee", "guests"), office.log_in("KLEE", "guests")]
    office.log_in("kleene")
    assert office.revoke(logins[0].entity) == (0, {login.entity for login in logins[1:]}) and all(map(office.keeps, logins[1:]))


@pytest.mark.parametrize("has_another", [False, True])
def test_a_login_without_an_alias_is_reported_as_not_blocked(office: Office, has_another: bool) -> None:
    ann = office.log_in("ann")
    alias = office.root.read(f"identity/entity/id/{ann.entity}").data["aliases"][0]["id"]
    if has_another:
        merge(office.root, office.log_in("a.smith", "guests").entity, ann.entity)
    office.root.delete(f"identity/entity-alias/id/{alias}").ok()
    report = " ".join(office.cli("entity", "revoke", ann.entity).stdout.split())
    assert re.findall(r'"(\S+)" at \S+ is NOT BLOCKED', report) == ["ann"] and "blocks: ann" not in report


@pytest.mark.parametrize("is_kept", [False, True])
def test_what_an_earlier_owner_of_the_name_created_is_revoked_only_by_their_id(office: Office, is_kept: bool) -> None:
    earlier = office.log_in("jo")
    orphan = office.root.within(office.root.namespace, earlier.client.write("auth/token/create-orphan").auth["client_token"])
    if is_kept:
        office.revoke("jo")
        alias = office.root.read(f"identity/entity/id/{earlier.entity}").data["aliases"][0]["id"]
        office.root.delete(f"identity/entity-alias/id/{alias}").ok()
    else:
        office.delete(earlier.entity)
    office.log_in("jo")
    assert office.revoke("-created", "jo") == (2, {earlier.entity})
    orphan.read("auth/token/lookup-self").ok(200)
    assert office.revoke("-created", earlier.entity) == (0, set())
    orphan.read("auth/token/lookup-self").refused(403)


@pytest.mark.parametrize("is_moved", [False, True])
def test_a_login_whose_auth_method_is_gone_is_reported_as_not_blocked(office: Office, is_moved: bool) -> None:
    ann, accessor = office.log_in("ann"), office.root.read("sys/auth/sso").data["accessor"]
    if is_moved:
        office.root.write("sys/namespaces/pay").ok()
        office.root.write("sys/remount", **{"from": "auth/sso", "to": "pay/auth/sso"}).ok()
    else:
        office.root.delete("sys/auth/sso").ok()
    wait_for("the method is gone", lambda: "sso/" not in office.root.read("sys/auth").data)
    assert f"{accessor} is NOT BLOCKED" in " ".join(office.cli("entity", "revoke", ann.entity).stdout.split())


def test_revoking_an_accessor_from_above_works_and_a_second_time_warns(office: Office) -> None:
    accessor = office.root.write("auth/token/create-orphan", policies=["staff"]).auth["accessor"]
    revoked, missed = office.cli("token", "revoke", "-accessor", accessor, token=office.node.root.token, env={}), office.cli("token", "revoke", "-accessor", accessor)
    assert (missed.returncode, missed.stdout) == (0, revoked.stdout)
    assert "No token found with this accessor" in missed.stderr and not revoked.stderr


def test_a_directory_login_is_suggested_by_the_name_that_was_typed(office: Office, authority: Authority, request: pytest.FixtureRequest) -> None:
    directory = Slapd(authority, ["dan"], {})
    request.addfinalizer(directory.close)
    office.root.write("sys/auth/ldap", type="ldap").ok()
    office.root.write("auth/ldap/config", **settings_for(directory, binddn="", bindpass="")).ok()
    entity = office.root.write("auth/ldap/login/dan", password=PASSWORD).ok(200).auth["entity_id"]
    assert office.root.read(f"identity/entity/id/{entity}").data["aliases"][0]["name"] == directory.dn("dan")
    other = office.log_in("dan")
    assert "an alias named dan at the auth method ldap" in office.cli("entity", "revoke", "-mount=ldap", "dan").stderr
    assert office.revoke("-dry-run", "dan") == (0, {entity}) and office.revoke("-dry-run", entity) == (0, {other.entity})
    assert f"  {directory.dn('dan')} (name=dan) at {office.root.namespace}/auth/ldap/, because of the metadata name=dan\n" in office.cli("entity", "revoke", "dan").stdout


@pytest.mark.sanitized
@pytest.mark.parametrize("is_deleted", [False, True])
def test_a_subject_id_is_suggested_by_its_address_but_not_by_its_team(office: Office, is_deleted: bool) -> None:
    office.outlive_tokens()
    yan, guest = (office.log_in(name, mount, email="yan@corp.test", team="pay") for name, mount in [("00uc88a", "sso"), ("1187", "guests")])
    office.log_in("00uc99b", email="zoe@corp.test", team="pay")
    if is_deleted:
        office.delete(yan.entity)
    assert office.revoke("yan@corp.test") == (2, {yan.entity, guest.entity})
    assert f"{guest.entity}  1187 (address=yan@corp.test) at " in office.cli("audit", "search", "-entity=yan@corp.test", "-").stderr
    assert office.revoke(guest.entity) == (0, {yan.entity}) and office.keeps(yan)
    assert office.revoke(office.log_in("Yan@corp.test").entity) == (0, {yan.entity})


def test_a_project_is_not_suggested_under_the_name_of_its_latest_user(office: Office) -> None:
    office.log_in("shop/web", "guests", email="gus@corp.test")
    assert "  shop/web (address=gus@corp.test) at " in office.cli("entity", "revoke", office.log_in("gus@corp.test").entity).stdout


def test_a_suggestion_shows_the_key_that_matched(office: Office) -> None:
    amy, zed = office.log_in("amy@corp.test"), office.log_in("00u2", email="zed@corp.test", team="amy@corp.test")
    office.log_in("zed@corp.test", "guests")
    assert re.search(r"00u2 .*, because of the metadata team=amy@corp.test\n", office.cli("entity", "revoke", "-dry-run", amy.entity).stdout)
    assert re.search(r"guests/, because of the metadata address=zed@corp.test\n", office.cli("entity", "revoke", "-dry-run", zed.entity).stdout)


def test_an_application_is_not_suggested_by_the_metadata_of_its_secret_id(office: Office) -> None:
    office.root.write("sys/auth/approle", type="approle").ok()
    office.root.write("auth/approle/role/web", role_id="web-id").ok()
    secret_id = office.root.write("auth/approle/role/web/secret-id", metadata=json.dumps({"email": "dan@corp.test", "requested_by": "dan"})).data["secret_id"]
    web = office.root.write("auth/approle/login", role_id="web-id", secret_id=secret_id).ok(200).auth["entity_id"]
    office.log_in("dan", email="dan@corp.test")
    assert office.revoke("-dry-run", web) == office.revoke("-secret-ids", "dan") == (0, set())


def test_a_suggestion_by_metadata_does_not_fail_the_command(office: Office) -> None:
    ned = office.log_in("ned", email="ned@corp.test")
    others = {office.log_in("shop/web", "guests", team="ned").entity, office.log_in("ned@corp.test", "guests").entity}
    assert office.revoke("ned") == (0, others) and not office.keeps(ned)


def test_a_namesake_does_not_fail_the_command(office: Office) -> None:
    alex, namesake = office.log_in("alex"), office.log_in("alex", "guests")
    assert office.revoke(alex.entity) == office.revoke("-mount=sso", "alex") == (0, {namesake.entity}) and office.keeps(namesake)
    assert "may be the same person" in office.cli("entity", "revoke", "-format=json", alex.entity).stderr


@pytest.mark.upgrades
def test_an_entity_that_an_earlier_release_revoked_counts_as_revoked_until_it_is_enabled(nodes: Any) -> None:
    node = nodes.released("a40ff679")
    office = Office(node, node.root, "team")
    gone, other = office.log_in("alex"), office.log_in("alex", "guests")
    office.revoke(gone.entity, binary=node.binary)
    node.upgrade()
    assert office.revoke(other.entity) == (0, set())
    for disabled in (False, True):
        office.root.write(f"identity/entity/id/{gone.entity}", disabled=disabled).ok()
    assert office.revoke(other.entity) == (0, {gone.entity})
