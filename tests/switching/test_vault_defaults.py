# SPDX-License-Identifier: Apache-2.0
"""A real Vault that uses each built-in engine and auth method with default settings is imported without -accept."""
import contextlib
from collections.abc import Iterator
from typing import Any
from urllib.parse import quote

import pytest

from lib.aws_auth import Mount
from lib.company import Caller, Signer
from lib.databases import PostgreSQL
from lib.importing import report_of, run_import, started
from lib.kubernetes import Cluster
from lib.moto import Moto
from lib.process import wait_for
from lib.vault import Vault, VaultOnFiles
from lib.vault_defaults import TEXT, Move


@pytest.fixture(scope="module", params=[Vault, VaultOnFiles], ids=["raft", "file"])
def move(request: pytest.FixtureRequest, shared_nodes: Any, _moto: Moto) -> Iterator[Move]:
    with contextlib.closing(PostgreSQL()) as database, contextlib.closing(Cluster()) as kubernetes, _moto.fresh():
        vault, coffer = started(shared_nodes.node(cls=request.param)), started(shared_nodes.node())
        made = Move(vault.root, database, _moto, kubernetes)
        file = vault.export()
        vault.kill()
        made.report = report_of(run_import(coffer, vault, file, "-format=json"))
        made.root = coffer.client(vault.keys.root_token)
        yield made


def test_nothing_is_reported_as_lost(move: Move) -> None:
    assert move.report["lost_restrictions"] == move.report["left_out"] == []


def test_the_report_warns_that_the_tokens_of_pods_may_end_with_their_leases(move: Move) -> None:
    assert {row["path"] for row in move.report["warnings"]} == {"auth/kubernetes/"}
    assert [row["count"] for row in move.report["warnings"] if "their leases, such as database users" in row["reason"]] == [1]


def test_secrets_keep_their_versions_and_deleted_ones_stay_deleted(move: Move) -> None:
    assert [move.root.read("kv-v2/data/a", version=number).status for number in range(1, 5)] == [404, 404, 200, 200]
    assert move.root.read("kv-v2/data/a").data["data"] == {"x": 3, "y": 4}
    assert move.root.read("cubbyhole/a").data == {"x": "own"}
    assert move.write("sys/wrapping/unwrap", token=move.wrapping) == {"x": "plain"}


def test_versions_keep_who_created_and_deleted_them(move: Move) -> None:
    versions = move.root.read("kv-v2/metadata/a").data["versions"].values()
    assert [version["created_by"]["operation"] for version in versions] == ["create", "update", "update", "patch"]
    assert [version["deleted_by"] for version in versions] == [{"actor": "root", "operation": "update"}, None, None, None]


def test_keys_decrypt_and_verify_but_cannot_be_exported(move: Move) -> None:
    for kind, ciphertext in move.ciphertexts.items():
        assert move.write(f"transit/decrypt/{kind}", ciphertext=ciphertext)["plaintext"] == TEXT
        move.root.read(f"transit/export/encryption-key/{kind}").refused(400)
    for kind, signature in move.signatures.items():
        assert move.write(f"transit/verify/{kind}", input=TEXT, signature=signature)["valid"]


def test_the_cas_issue_only_what_their_roles_allow(move: Move) -> None:
    assert move.write("pki/issue/web", common_name="b.example.com")["issuing_ca"] == move.ca
    move.root.write("pki/issue/web", common_name="example.org").refused(400)
    assert move.root.read(f"pki/cert/{move.revoked}").data["revocation_time"] > 0
    assert move.root.read("ssh/config/ca").data["public_key"] == move.ssh_ca
    move.write("ssh/sign/people", public_key=move.ssh_ca, valid_principals="ann")
    for principals in "root", "":
        move.root.write("ssh/sign/people", public_key=move.ssh_ca, valid_principals=principals).refused(400)


def test_leases_are_revoked_at_their_targets(move: Move) -> None:
    fixed = move.root.read("database/static-creds/fixed").ok(200).data
    assert move.database.may(fixed["username"], fixed["password"])
    assert move.database.may(move.user.data["username"], move.user.data["password"]) and move.aws.users()
    for lease in move.user, move.aws_user:
        move.write("sys/leases/revoke", lease_id=lease.lease_id)
    assert not move.database.may(move.user.data["username"], move.user.data["password"])
    wait_for("the IAM user is gone", lambda: not move.aws.users())
    for engine in "database", "aws":
        move.root.read(f"{engine}/creds/app").ok(200)


def test_tokens_and_logins_keep_their_entities_and_rights(move: Move) -> None:
    for path, old in move.auths.items():
        new = move.write(f"auth/{path}", **move.logins[path])
        assert new["entity_id"] == old["entity_id"]
        for auth in old, new:
            client = move.root.within("", auth["client_token"])
            assert (client.read("kv/a").status, client.read("kv-v2/data/a").status) == (200, 403)
            client.write("auth/token/renew-self").ok(200)
    move.root.write("auth/userpass/login/ann", password="wrong").refused(400)


def test_policy_names_and_unset_lockout_settings_keep_their_meaning(move: Move) -> None:
    assert move.root.read("identity/group/name/staff").data["policies"] == ["app"]
    move.write("auth/userpass/users/eve", password="secret")
    assert [move.root.write("auth/userpass/login/eve", password="wrong").status for _ in range(4)] == [400, 400, 400, 403]


def test_a_value_above_the_usual_limit_of_raft_is_copied_from_file_storage(nodes: Any) -> None:
    vault, coffer = started(nodes.node(cls=VaultOnFiles)), started(nodes.node())
    vault.root.write("sys/mounts/kv", type="kv").ok()
    large = dict.fromkeys("abcd", "x" * 500_000)
    vault.root.write("kv/large", **large).ok()
    report_of(run_import(coffer, vault, vault.export(), "-format=json"))
    assert coffer.root.read("kv/large").ok(200).data == large


def test_a_deny_for_everything_does_not_stop_the_import_for_the_cubbyhole(nodes: Any) -> None:
    vault, coffer = started(nodes.node(cls=Vault)), started(nodes.node())
    vault.root.write("sys/policies/acl/nothing", policy='path "*" { capabilities = ["deny"] }').ok()
    vault.root.write("auth/token/create", policies=["default", "nothing"]).ok()
    assert report_of(run_import(coffer, vault, vault.export(), "-format=json"))["lost_restrictions"] == []


def test_tokens_of_certificates_are_reported_as_not_renewable(nodes: Any) -> None:
    vault, coffer, signer = started(nodes.node(cls=Vault)), started(nodes.node()), Signer("Clients")
    vault.root.write("sys/auth/cert", type="cert").ok()
    vault.root.write("auth/cert/certs/app", certificate=signer.pem).ok()
    robot = signer.issue("robot")
    token = Caller(vault, vault.folder, robot).post("auth/cert/login").json()["auth"]["client_token"]
    [row] = report_of(run_import(coffer, vault, vault.export(), "-format=json"))["warnings"]
    assert (row["path"], row["count"]) == ("auth/cert/", 1) and "cannot be renewed" in row["reason"]
    assert not Caller(coffer, coffer.folder, robot).post("auth/token/renew-self", token).ok


def test_a_restriction_that_a_user_has_set_stops_the_import_under_its_name_in_the_api(nodes: Any) -> None:
    vault, coffer = started(nodes.node(cls=Vault)), started(nodes.node())
    vault.root.write("sys/mounts/pki", type="pki").ok()
    vault.root.write("pki/roles/web", serial_number_source="json").ok()
    vault.root.write("pki/root/generate/internal", common_name="Root", key_type="ec").ok()
    vault.root.patch("pki/issuer/default", leaf_not_after_behavior="always_enforce_err").ok()
    vault.root.write("sys/auth/cert", type="cert").ok()
    vault.root.write("auth/cert/certs/app", certificate=Signer("Clients").pem, allowed_organizations="shop", ocsp_this_update_max_age="1h").ok()
    file = vault.export()
    assert "nothing was imported" in run_import(coffer, vault, file).stderr
    lost = report_of(run_import(coffer, vault, file, "-check", "-format=json"))["lost_restrictions"]
    assert {row["name"]: row["advice"].split()[2] for row in lost} == {"pki/roles#serial_number_source": "serial_number_source",
                                                                      "pki/issuer#leaf_not_after_behavior": "leaf_not_after_behavior",
                                                                      "auth/cert/certs#AllowedOrganizations": "allowed_organizations"}
    report_of(run_import(coffer, vault, file, "-format=json", *(f"-accept={row['name']}" for row in lost)))
    assert coffer.root.read("auth/cert/certs/app").data["ocsp_this_update_max_age"] == 3600


def test_a_token_of_an_aws_login_is_renewed_while_its_role_admits_the_caller(nodes: Any, moto: Moto) -> None:
    vault, coffer = started(nodes.node(cls=Vault)), started(nodes.node())
    aws = Mount(vault, moto, "aws")
    arn, keys = aws.assume("web")
    aws.role(arn, "by-id").ok()
    aws.role(arn, "by-arn", resolve_aws_unique_ids=False).ok()
    tokens = [aws.login(keys, role)["client_token"] for role in ("by-id", "by-arn")]
    report_of(run_import(coffer, vault, vault.export(), "-format=json"))
    for token in tokens:
        coffer.client(token).write("auth/token/renew-self").ok(200)
    coffer.root.write("auth/aws/role/by-arn", bound_iam_principal_arn=f"{arn}-other").ok()
    coffer.client(tokens[1]).write("auth/token/renew-self").refused(400, "does not belong to the role")


def test_names_whose_case_would_begin_to_matter_stop_the_import(nodes: Any) -> None:
    vault, coffer = started(nodes.node(cls=Vault)), started(nodes.node())
    for mount in "ldap", "exact":
        vault.root.write(f"sys/auth/{mount}", type="ldap").ok()
        vault.root.write(f"auth/{mount}/config", url="ldap://127.0.0.1", case_sensitive_names=mount == "exact").ok()
        for name in "groups/Équipe externe", "groups/Staff", "groups/開発", "users/Özil":
            vault.root.write(f"auth/{mount}/{quote(name)}", policies="app").ok()
    vault.root.write(quote("sys/policies/acl/Ärzte"), policy='path "kv/*" { capabilities = ["deny"] }').ok()
    accessor = vault.root.read("sys/auth").data["ldap/"]["accessor"]
    group = vault.root.write("identity/group", type="external").data["id"]
    vault.root.write("identity/group-alias", name="админы", canonical_id=group, mount_accessor=accessor).ok()
    vault.root.write("identity/entity-alias", name="Émile", mount_accessor=accessor).ok()
    file = vault.export()
    assert "nothing was imported" in run_import(coffer, vault, file).stderr
    names = {"auth/ldap/groups/équipe externe#case", "auth/ldap/users/özil#case", "sys/policies/acl/ärzte#case",
             "identity/group-alias/админы#case", "identity/entity-alias#case"}
    report = report_of(run_import(coffer, vault, file, "-format=json", *(f"-accept={name}" for name in names)))
    assert {row["name"] for row in report["lost_restrictions"]} == names
    coffer.root.read(quote("auth/ldap/groups/équipe externe")).ok(200)


def test_ldap_groups_that_vault_names_by_their_dn_stop_the_import(nodes: Any) -> None:
    vault, coffer = started(nodes.node(cls=Vault)), started(nodes.node())
    mounts = {"mapped": (True, "cn", "cn=staff,dc=a"), "aliases": (True, "memberOf", "staff"), "same": (True, "cn", "staff"),
              "off": (False, "memberOf", "cn=staff,dc=a")}
    for mount, (is_on, attribute, group) in mounts.items():
        vault.root.write(f"sys/auth/{mount}", type="ldap").ok()
        vault.root.write(f"auth/{mount}/config", url="ldap://127.0.0.1", use_pre111_group_cn_behavior=is_on, groupattr=attribute).ok()
        vault.root.write(f"auth/{mount}/groups/{group}", policies="deny").ok()
    file, names = vault.export(), {f"auth/{mount}/use_pre111_group_cn_behavior" for mount in ("mapped", "aliases")}
    assert "nothing was imported" in run_import(coffer, vault, file).stderr
    report = report_of(run_import(coffer, vault, file, "-format=json", *(f"-accept={name}" for name in names)))
    assert {row["name"] for row in report["lost_restrictions"]} == names
