# SPDX-License-Identifier: Apache-2.0
"""operator import: nothing that OpenBao refused is allowed afterwards, and nothing is lost silently."""
import json
import pathlib
import re
from collections.abc import Iterator
from typing import Any

import pytest
from cryptography import x509

from lib import certs
from lib.authenticator import App
from lib.company import Caller, Signer
from lib.databases import PASSWORD, PostgreSQL
from lib.fake import Fake
from lib.foreign import read_varint, uncompressed, varint
from lib.import_data import TEXT, fill, fill_logins, fill_secrets, make_tokens
from lib.importing import report_of, run_import, save, started
from lib.node import Bao, Keys, Node
from lib.process import wait_for
from lib.static_seal import StaticSeal

SUBJECT = {"country": "DE", "province": "BY", "locality": "Munich", "street_address": "Way 1", "postal_code": "80331",
           "organization": "Example", "ou": "Shop"}


def edit(records: dict[str, bytes], suffix: str, **members: object) -> None:
    [path] = [path for path in records if path.endswith(suffix)]
    records[path] = json.dumps(json.loads(records[path]) | members).encode()


# ---- One server with everything that can be imported ----

class Move:
    """Each fill_ method sets something up in OpenBao, and saves the values that its test needs."""

    def __init__(self, bao: Node, coffer: Node, provider: Fake, database: PostgreSQL) -> None:
        self.bao, self.coffer, self.provider, self.database, self.old = bao, coffer, provider, database, bao.root
        self.old.write("sys/namespaces/team").ok(200)
        self.old.write("sys/mounts/auth/token/tune", max_lease_ttl="24h").ok(204)
        for part in self.fill_oidc, self.fill_cert, self.fill_approle, self.fill_mfa, self.fill_kv, self.fill_pki, self.fill_rest:
            part()
        self.fill_database()
        self.old.request("POST", "sys/quotas/rate-limit/team", {"path": "team/", "rate": 1000, "interval": "1m"}).ok(204)
        self.old.request("POST", "sys/quotas/rate-limit/kv", {"path": "team/kv/", "rate": 1000}).ok(204)
        self.before = {path: self.old.read(path).ok(200).data for path in self.READS}
        file = save(bao, self.make_older)
        bao.kill()
        provider.requests.clear()
        self.report = report_of(run_import(coffer, bao, file, "-format=json"))
        self.calls, coffer.keys = list(provider.requests), bao.keys
        self.root = coffer.root

    READS = ("sys/quotas/rate-limit/team", "sys/quotas/rate-limit/kv", "auth/oidc/config", "empty/config", "pki/roles/web",
             "pki/config/auto-tidy", "ssh/roles/sign", "auth/approle/role/batch")

    def fill_oidc(self) -> None:
        self.old.write("sys/auth/oidc", type="oidc").ok(204)
        self.old.write("auth/oidc/config", oidc_discovery_url=self.provider.address, oidc_client_id="a", oidc_client_secret="b").ok()

    def fill_cert(self) -> None:
        company = Signer("Company")
        self.robot, self.other, self.stolen = (company.issue(name) for name in ("robot", "other", "stolen"))
        self.old.write("sys/auth/cert", type="cert").ok(204)
        self.old.write("auth/cert/certs/shop", certificate=company.pem, token_ttl="1h").ok()
        self.old.write("auth/cert/crls/company", crl=company.list_of(self.stolen)).ok()
        self.cert_token = Caller(self.bao, self.bao.folder, self.robot).post("auth/cert/login").json()["auth"]["client_token"]

    def fill_approle(self) -> None:
        self.old.write("sys/auth/approle", type="approle").ok(204)
        self.old.write("auth/approle/role/batch", token_type="batch").ok(204)
        self.old.write("auth/approle/role/batch/custom-secret-id", secret_id="chosen").ok(200)

    def fill_mfa(self) -> None:
        self.old.write("sys/auth/userpass", type="userpass").ok(204)
        self.old.write("auth/userpass/users/ann", password="secret").ok(204)
        entity = self.old.write("auth/userpass/login/ann", password="secret").ok(200).auth["entity_id"]
        self.method = self.old.write("identity/mfa/method/totp", issuer="Company").ok(200).data["method_id"]
        self.app = App(self.old.write("identity/mfa/method/totp/admin-generate", method_id=self.method, entity_id=entity).ok(200).data["url"])
        self.old.write(f"identity/mfa/method/totp/{self.method}", issuer="Company", digits=8, algorithm="SHA256").ok()
        self.old.write("identity/mfa/login-enforcement/ann", mfa_method_ids=[self.method], identity_entity_ids=[entity]).ok(204)

    def fill_kv(self) -> None:
        self.old.within("team").write("sys/mounts/kv", type="kv").ok(204)
        self.old.write("sys/mounts/secret", type="generic").ok(204)
        self.old.write("secret/a", b="c").ok(204)
        self.old.write("sys/mounts/empty", type="kv", options={"version": "2"}).ok(204)
        wait_for("the mount is ready", lambda: self.old.write("empty/config", cas_required=True, max_versions=3).status == 204)

    def fill_pki(self) -> None:
        for mount in "pki", "legacy", "tidy":
            self.old.write(f"sys/mounts/{mount}", type="pki").ok(204)
        self.pki_uuid, self.legacy_uuid = (self.old.read(f"sys/mounts/{mount}").ok(200).data["uuid"] for mount in ("pki", "legacy"))
        self.old.write("tidy/config/auto-tidy", enabled=True, tidy_cert_store=True).ok(200)
        for name in "stays", "goes":
            self.ca = self.old.write("pki/root/generate/exported", common_name=name, issuer_name=name, key_type="ec", ttl="9h").ok(200).data
        self.old.write("pki/roles/web", allow_any_name=True, key_type="ec", ttl="1h", allowed_ip_sans_cidr="10.1.0.0/16,fd00::/8",
                       not_before_duration=0, **SUBJECT).ok(200)
        self.leaf = self.old.write("pki/issuer/goes/issue/web", common_name="a").ok(200).data
        self.old.write("pki/revoke", serial_number=self.leaf["serial_number"]).ok(200)
        self.old.delete("pki/issuer/goes").ok()
        self.old.write("pki/config/auto-tidy", enabled=True, tidy_cert_store=True, pause_duration="1500ms").ok(200)

    def fill_rest(self) -> None:
        self.old.write("sys/mounts/transit", type="transit").ok(204)
        self.ciphertext = self.old.write("transit/encrypt/hidden", plaintext=TEXT).ok(200).data["ciphertext"]
        self.old.delete("transit/keys/hidden/soft-delete").ok()
        self.old.write("transit/keys/mac", type="hmac", key_size=32).ok()
        self.hmac = self.old.write("transit/hmac/mac", input=TEXT).ok(200).data["hmac"]
        self.old.write("sys/mounts/ssh", type="ssh").ok(204)
        self.old.write("ssh/roles/sign", key_type="ca", allow_user_certificates=True, not_before_duration=0).ok()
        self.old.write("sys/storage/raft/autopilot/configuration", cleanup_dead_servers=True, min_quorum=3).ok()
        self.old.write("sys/rotate/config", interval="2400h").ok()
        self.bao.enable_audit()

    def fill_database(self) -> None:
        self.database.do("CREATE ROLE billing LOGIN")
        self.old.write("sys/mounts/database", type="database").ok(204)
        self.old.write("database/config/db", plugin_name=self.database.plugin, connection_url=self.database.url, username="admin",
                       password=PASSWORD, allowed_roles="*").ok()
        self.old.write("database/static-roles/billing", db_name="db", username="billing", rotation_period="24h").ok()
        self.password = self.old.read("database/static-creds/billing").ok(200).data["password"]

    def make_older(self, records: dict[str, bytes]) -> None:
        """Edits the records into the form in which Vault, or an old version, stores them."""
        edit(records, "/policy/mac", type=11)
        edit(records, f"{self.pki_uuid}/config/auto-tidy", revocation_queue_safety_buffer=172800 * 10**9)
        edit(records, "/role/batch", token_type="batch")
        [static] = [json.loads(value)["static_account"] for path, value in records.items() if path.endswith("/static-role/billing")]
        edit(records, "/static-role/billing", static_account=static | {"last_vault_rotation": "2020-01-01T00:00:00Z"})
        for path in [path for path in records if path.startswith((f"logical/{self.legacy_uuid}/", "audit/"))]:
            del records[path]
        bundle = {"private_key_type": "ec", "private_key": self.ca["private_key"], "certificate": self.ca["certificate"]}
        records |= {f"logical/{self.legacy_uuid}/{name}": value for name, value in
                    {"config/ca_bundle": json.dumps(bundle).encode(), "ca": b"der", "crl": b"der"}.items()}


@pytest.fixture(scope="module")
def move(shared_nodes: Any) -> Iterator[Move]:
    provider, database = Fake(), PostgreSQL()
    provider.answers = [(200, {"Content-Type": "application/json"}, {"issuer": provider.address, "jwks_uri": f"{provider.address}/keys"})]
    try:
        yield Move(started(shared_nodes.node(cls=Bao)), started(shared_nodes.node()), provider, database)
    finally:
        provider.close()
        database.close()


@pytest.mark.parametrize("path", Move.READS)
def test_settings_are_as_before(move: Move, path: str) -> None:
    after = move.root.read(path).ok(200).data
    expected = {name: "max-ttl" if (name, value) == ("not_after_bound", "permit") else value
                for name, value in move.before[path].items() if value or value == 0}
    assert {name: after.get(name) for name in expected} == expected


def test_an_oidc_provider_is_not_called(move: Move) -> None:
    assert move.calls == []


def test_a_token_of_a_cert_login_stays_bound_to_its_certificate_and_entry(move: Move, tmp_path: pathlib.Path) -> None:
    def renews(*identity: Any) -> bool:
        return Caller(move.coffer, tmp_path, *identity).post("auth/token/renew-self", move.cert_token).ok

    assert [renews(), renews(move.other), renews(move.robot)] == [False, False, True]
    assert [Caller(move.coffer, tmp_path, who).post("auth/cert/login").ok for who in (move.other, move.stolen)] == [True, False]
    move.root.delete("auth/cert/certs/shop").ok(204)
    assert not renews(move.robot)


def test_a_soft_deleted_key_stays_unusable_until_it_is_restored(move: Move) -> None:
    move.root.write("transit/decrypt/hidden", ciphertext=move.ciphertext).refused(400, "soft-deleted")
    move.root.write("transit/keys/hidden/soft-delete-restore").ok()
    assert move.root.write("transit/decrypt/hidden", ciphertext=move.ciphertext).ok(200).data["plaintext"] == TEXT


def test_vaults_hmac_keys_are_imported(move: Move) -> None:
    assert move.root.write("transit/hmac/mac", input=TEXT).ok(200).data["hmac"] == move.hmac


def test_an_overdue_static_role_is_rotated_only_once_the_quarantine_ends(move: Move) -> None:
    held = wait_for("the rotation is held", lambda: (data := move.root.read("sys/storage/raft/quarantine").ok(200).data)["rotations"] and data)
    assert move.database.may("billing", move.password) and held["leases"] == [], "the server's own timers are no leases"
    move.root.write("sys/storage/raft/quarantine/extend").ok(200)
    wait_for("the old password stops working", lambda: not move.database.may("billing", move.password))


def test_an_imported_secret_id_cannot_be_registered_again(move: Move) -> None:
    move.root.write("auth/approle/role/batch/custom-secret-id", secret_id="chosen").refused(500, "already registered")


def test_the_root_namespaces_limit_for_tokens_holds_below_it(move: Move) -> None:
    assert move.root.within("team").write("auth/token/create", ttl="1000h", policies=["default"]).ok(200).auth["lease_duration"] == 86400


def test_a_revocation_whose_issuer_was_deleted_stays_on_the_crl(move: Move) -> None:
    crl = x509.load_der_x509_crl(move.root.read("pki/crl").ok(200).raw)
    assert [entry.serial_number for entry in crl] == [int(move.leaf["serial_number"].replace(":", ""), 16)]


def test_a_new_certificate_has_the_subject_of_the_old_one(move: Move) -> None:
    old, new = (x509.load_pem_x509_certificate(data["certificate"].encode())
                for data in (move.leaf, move.root.write("pki/issue/web", common_name="a").ok(200).data))
    assert new.subject.rfc4514_string() == old.subject.rfc4514_string()


def test_the_ca_of_a_version_without_issuers_is_imported(move: Move) -> None:
    move.root.write("legacy/roles/web", allow_any_name=True, key_type="ec", ttl="1h").ok(200)
    assert move.root.write("legacy/issue/web", common_name="a").ok(200).data["issuing_ca"] == move.ca["certificate"]


def test_an_audit_device_without_a_salt_is_imported(move: Move) -> None:
    assert "file/" in move.root.read("sys/audit").ok(200).data


def test_a_generic_mount_is_imported_as_kv(move: Move) -> None:
    assert move.root.read("secret/a").ok(200).data == {"b": "c"}


def test_a_second_factor_keeps_the_parameters_of_its_enrollment(move: Move) -> None:
    move.coffer.client().request("POST", "auth/userpass/login/ann", {"password": "secret"},
                                 headers={"X-Vault-MFA": f"{move.method}:{move.app.code()}"}).ok(200)


def test_only_the_settings_of_the_old_cluster_are_reported(move: Move) -> None:
    advice = {row["examples"][0]: row["advice"] for row in move.report["left_out"]}
    assert sorted(advice) == ["sys/rotate/config", "sys/storage/raft/autopilot/configuration"]
    for text in advice.values():
        assert move.coffer.cli(*text.partition(": coffer ")[2].split(), token=move.coffer.keys.root_token).returncode == 0
    assert move.root.read("sys/rotate/config").ok(200).data["interval"] == "2400h0m0s"
    assert move.root.read("sys/storage/raft/autopilot/configuration").ok(200).data["min_quorum"] == 3


# ---- What cannot be imported ----

def test_the_import_stops_until_each_lost_restriction_is_accepted_by_name(nodes: Any) -> None:
    bao, coffer = nodes.node(cls=Bao), started(nodes.node())
    bao.config_extra = "unsafe_cross_namespace_identity = true"
    root = started(bao).root
    team = root.within("team")
    root.write("sys/namespaces/team").ok(200)
    for number in range(8):
        team.write(f"sys/policies/acl/p{number},x", policy='path "a" { capabilities = ["read"]\n mfa_methods = ["duo"] }').ok(204)
    root.write("sys/auth/staff", type="userpass").ok(204)
    duo = root.write("identity/mfa/method/duo", secret_key="a", integration_key="b", api_hostname="127.0.0.1:1").ok(200).data["method_id"]
    root.write("identity/mfa/login-enforcement/duo-for-admins", mfa_method_ids=[duo],
               auth_method_accessors=[root.read("sys/auth").ok(200).data["staff/"]["accessor"]]).ok(204)
    team.write("identity/group", name="mixed", member_entity_ids=[root.write("identity/entity", name="ann").ok(200).data["id"]]).ok(200)
    file = save(bao)

    lost = {row["name"]: row["reason"] for row in report_of(run_import(coffer, bao, file, "-check", "-format=json"))["lost_restrictions"]}
    assert sorted(lost) == ["identity/mfa/login-enforcement/duo-for-admins", "team/identity/group/name/mixed",
                            *(f"team/sys/policies/acl/p{number},x" for number in range(8))]
    assert "auth/staff/" in lost["identity/mfa/login-enforcement/duo-for-admins"] and "mfa_methods" in lost["team/sys/policies/acl/p7,x"]
    checked = run_import(coffer, bao, file, "-check").stdout
    assert all(name in checked for name in lost) and "would be refused" in checked
    *others, last = lost
    for accepted in [], others:
        refused = run_import(coffer, bao, file, "-force", *(f"-accept={name}" for name in accepted))
        assert refused.returncode == 2 and "nothing was imported" in refused.stderr
    assert last in refused.stderr and "staff/" not in coffer.root.read("sys/auth").ok(200).data
    assert "Success!" in run_import(coffer, bao, file, *(f"-accept={name}" for name in lost)).stdout
    assert "staff/" in coffer.root.read("sys/auth").ok(200).data


def test_a_namespace_with_its_own_seal_is_reported_with_its_children_and_leases(nodes: Any) -> None:
    bao, coffer = started(nodes.node(cls=Bao)), started(nodes.node())
    [share] = bao.root.write("sys/namespaces/own", seal='seal "shamir" { shares = 1\n threshold = 1 }').ok(200).data["key_shares"]
    bao.root.write("sys/namespaces/own/unseal", key=share).ok(200)
    sub, child = bao.root.within("own/sub"), bao.root.within("own").write("sys/namespaces/sub").ok(200).data["uuid"]
    sub.write("sys/mounts/ssh", type="ssh").ok(204)
    sub.write("ssh/roles/otp", key_type="otp", default_user="a", cidr_list="10.0.0.0/8").ok()
    lease_id = sub.write("ssh/creds/otp", ip="10.0.0.1").ok(200).lease_id
    left_out = report_of(run_import(coffer, bao, save(bao), "-check", "-format=json"))["left_out"]
    assert {example for row in left_out if row["path"] == "own/" for example in row["examples"]} == {"own/", child, lease_id}


@pytest.mark.parametrize("form", ["table", "json"])
def test_the_new_unseal_key_is_shown_if_the_old_server_had_no_recovery_keys(nodes: Any, tmp_path: pathlib.Path, form: str) -> None:
    seal, bao, coffer = StaticSeal(tmp_path / "keys", "k1"), nodes.node(cls=Bao), nodes.node()
    bao.config_extra, coffer.config_extra = seal.stanza(), seal.stanza(disabled=True)
    bao.start()
    bao.keys = Keys([], 0, bao.client().request("PUT", "sys/init", {"recovery_shares": 0, "recovery_threshold": 0}).ok(200).json["root_token"])
    bao.wait_active()
    coffer.start()
    done = coffer.cli("operator", "import", f"-format={form}", save(bao))
    key = report_of(done)["unseal_key"] if form == "json" else re.search("Unseal Key: (.*)", done.stdout)[1]
    coffer.restart()
    assert coffer.client().write("sys/unseal", key=key).ok(200).json["sealed"] is False


# ---- Every member of every record ----

# COPIED matches records that are copied whole, including unknown members. MADE_ANEW matches indexes and keys that are
# regenerated.
COPIED = r"(logical/[^/]+/(a/b|[^/]+/mine|config/(keys|issuers))|sys/audited-headers-config/.*)"
MADE_ANEW = r"""core/(cluster|versions|raft|leader|wrapping|root-key|shamir-kek).* | sys/(token/accessor|counters|uiconfig).* |
    auth/[^/]+/(accessor|role_id)/.* | sys/policy/response-wrapping | logical/[^/]+/(archive/.* | crls/config | config/.*[mM]igration.* |
    [^/]+/(policy|archive)/metadata | oidc_tokens/public_keys/.* | oidc_provider/assignment/allow_all)"""


# Protobuf records, with the path of field numbers to each nested message. The message of a bucket's item is at (2, 2).
MESSAGES = {"packer/buckets/": [(2, 2, 2), (2, 2, 2, 1), (2, 2, 2, 10, 2), (2, 2, 2, 10, 2, 2)], "packer/group/buckets/": [(2, 2, 2)],
            "login-mfa/method/": [(), (6,)], "login-mfa/enforcement/": [()],
            "-[0-9a-f]{12}/metadata/": [(), (2, 2)], "-[0-9a-f]{12}/versions/": [()]}


def with_field(message: bytes, route: tuple[int, ...], number: int) -> bytes:
    """Adds the field `number` to the nested messages that the field numbers in `route` lead to."""
    if not route:
        return message + varint(number << 3) + b"\1"
    changed, at = b"", 0
    while at < len(message):
        tag, at = read_varint(message, at)
        value, at = read_varint(message, at)
        block = b""
        if tag & 7 == 2:
            block, at = message[at:at + value], at + value
            block = with_field(block, route[1:], number) if tag >> 3 == route[0] else block
            value = len(block)
        changed += varint(tag) + varint(value) + block
    return changed


# Objects that hold no settings: maps whose names the user chose, tables of other objects, the numbers of a key, and the
# description of a past login.
NO_SETTINGS = r""".*/(meta|metadata|custom_metadata|options|data|internal_data|bound_claims|provider_config|default_extensions|
                      default_critical_options|allowed_user_key_types_lengths) |
                  core/(local-)?audit: | .*:/keys | .*/(rsa_key|signing_key|next_signing_key|auth/alias).*"""


def objects_in(value: Any, place: str) -> Iterator[tuple[str, dict[str, Any]]]:
    """Each object of a record at any depth, with the names that lead to it."""
    if isinstance(value, dict) and not re.fullmatch(NO_SETTINGS, place, re.VERBOSE):
        yield place, value
    inner = value.items() if isinstance(value, dict) else enumerate(value) if isinstance(value, list) else ()
    for name, member in inner:
        yield from objects_in(member, f"{place}/{name}")


def test_a_member_that_is_not_used_is_reported(nodes: Any, tmp_path: pathlib.Path) -> None:
    """Adds an unknown JSON member or protobuf field to each record, and to each object and message nested in it."""
    bao, coffer, planted = started(nodes.node(cls=Bao)), started(nodes.node()), {}
    missing = {(kind, route) for kind, routes in MESSAGES.items() for route in routes}
    fill(bao)
    make_tokens(bao)
    fill_secrets(bao.root)
    fill_logins(bao.root, certs.Authority(tmp_path))
    bao.root.write("sys/namespaces/team").ok(200)
    bao.root.write("sys/auth/locking", type="userpass").ok(204)
    bao.root.write("sys/auth/locking/tune", user_lockout_config={"lockout_threshold": "3"}).ok(204)
    bao.enable_audit()

    def plant(records: dict[str, bytes]) -> None:
        for path, value in records.items():
            text, inner = uncompressed(value), re.sub("^namespaces/[^/]+/", "", path)
            if text.startswith(b'{"') and not re.fullmatch(f"{COPIED}|{MADE_ANEW}", inner, re.VERBOSE):
                record = json.loads(text)
                for place, part in list(objects_in(record, inner + ":")):
                    planted[member := f"unheard_of_{len(planted)}"] = place
                    part[member] = 1
                records[path] = json.dumps(record).encode()
            for kind, route in [(name, one) for name, routes in MESSAGES.items() if re.search(name, path) for one in routes]:
                changed = with_field(text, route, number := 1000 + len(planted))
                if changed != text:  # not every entity has an alias or a second factor
                    planted[str(number)], records[path], text = path, changed, changed
                    missing.discard((kind, route))

    assert report_of(run_import(coffer, bao, save(bao), "-check", "-format=json"))["lost_restrictions"] == []
    lost = report_of(run_import(coffer, bao, save(bao, plant), "-check", "-format=json"))["lost_restrictions"]
    reported = {re.split("[#.]", row["name"])[-1] for row in lost}
    assert len(planted) > 60 and not missing and [path for member, path in planted.items() if member not in reported] == []


def test_a_mount_with_case_sensitive_aliases_keeps_them(nodes: Any) -> None:
    bao, coffer = started(nodes.node(cls=Bao)), started(nodes.node())
    for mount in "exact", "loose":
        bao.root.write(f"sys/auth/{mount}", type="jwt").ok(204)
    uuid = bao.root.read("sys/auth").ok(200).data["exact/"]["uuid"]
    file = save(bao, lambda records: edit(records, f"core/auth/{uuid}", config={"case_sensitive_alias": True}))
    assert report_of(run_import(coffer, bao, file, "-format=json"))["lost_restrictions"] == []
    assert [bool(coffer.root.read(f"sys/auth/{mount}/tune").ok(200).data.get("case_sensitive_alias"))
            for mount in ("exact", "loose")] == [True, False]


def test_a_template_that_locks_somebody_out_of_the_old_server_stops_the_import(nodes: Any) -> None:
    bao, coffer = started(nodes.node(cls=Bao)), started(nodes.node())
    for name in "team", "site":
        rule = 'path "kv/{{identity.entity.metadata.' + name + '}}/*" { capabilities = ["read"] }'
        bao.root.write(f"sys/policies/acl/{name}", policy=rule).ok(204)
    entity = bao.root.write("identity/entity", metadata={"team": "a/b", "site": "north"}).ok(200).data["id"]
    file = save(bao)
    [lost] = report_of(run_import(coffer, bao, file, "-check", "-format=json"))["lost_restrictions"]
    assert lost["name"] == "sys/policies/acl/team#templates" and entity in lost["reason"]
    assert run_import(coffer, bao, file).returncode == 2
    report_of(run_import(coffer, bao, file, "-format=json", f"-accept={lost['name']}"))
    assert "metadata.team" in coffer.root.read("sys/policies/acl/team").ok(200).data["policy"]
