# SPDX-License-Identifier: Apache-2.0
"""Each Vault or OpenBao parameter that restricts or redirects something is either implemented or refused."""
from typing import Any

import pytest

from lib.client import Answer, Client
from lib.moto import Moto
from lib.node import Node

pytestmark = pytest.mark.coffer_only

# Paths, and the parameters that each of them refuses. A value after = is accepted.
REFUSED = [
    ("auth/aws/role/a",
     ("inferred_entity_type bound_account_id bound_ami_id bound_ec2_instance_id bound_iam_instance_profile_arn "
      "bound_iam_role_arn bound_region bound_subnet_id bound_vpc_id role_tag disallow_reauthentication")),
    ("auth/cert/certs/a", "allowed_organizations"),
    ("auth/ldap/config", "rotation_url"),
    ("auth/token/create auth/token/create-orphan", "role_name"),
    ("aws/static-roles/a", "assume_role_arn external_id"),
    ("database/config/a",
     "skip_static_role_import_rotation self_managed auth_type service_account_json use_private_ip use_psc"),
    ("database/static-roles/a", "self_managed_password"),
    ("kv/metadata/a kv/detailed-metadata/a", "exclude_deleted"),
    ("pki/root/generate/a pki/root/rotate/a pki/intermediate/generate/a pki/keys/generate/kms", "managed_key_name managed_key_id"),
    ("sys/external-keys/configs/a", "role_arn web_identity_token_file shared_creds_profile"),
    ("pki/keys/generate/internal pki/keys/generate/exported ssh/config/ca transit/keys/a transit/keys/a/rotate",
     "managed_key_name managed_key_id external_key_ref"),
    ("pki/roles/a", "serial_number_source=json-csr"),
    ("pki/issuer/a", "enable_time_checks"),
    ("pki/root/sign-self-issued", "require_matching_certificate_algorithms"),
    ("transit/keys/a/config", "key_usages"),
    ("transit/encrypt/a transit/decrypt/a transit/datakey/plaintext/a", "padding_scheme=oaep"),
    ("transit/rewrap/a", "encrypt_padding_scheme=oaep decrypt_padding_scheme=oaep"),
    ("transit/encrypt/a", "iv"),
    ("transit/sign/a transit/verify/a", "signature_context"),
    ("transit/verify/a", "cmac"),
    ("sys/quotas/rate-limit/a", "group_by=ip secondary_rate"),
    ("sys/policies/password/a", "entropy_source=platform"),
    ("sys/plugins/catalog/a sys/plugins/catalog/secret/a", "runtime"),
    ("sys/capabilities-self", "namespace"),
    ("sys/audit/a", "options.filter options.exclude options.fallback"),
]


def listed() -> list[tuple[str, str, str]]:
    """Path, parameter and accepted value of each entry."""
    return [(path, name, accepted) for paths, entries in REFUSED for path in paths.split()
            for name, _, accepted in (entry.partition("=") for entry in entries.split())]


@pytest.fixture(scope="module", autouse=True)
def mounts(server: Node) -> None:
    for path in ("auth/aws", "auth/cert", "auth/ldap", "mounts/aws", "mounts/database", "mounts/pki", "mounts/ssh", "mounts/transit"):
        server.root.write(f"sys/{path}", type=path.split("/")[1]).ok(204)
    server.root.write("sys/mounts/kv", type="kv-v2").ok(204)
    server.root.write("sys/mounts/kv1", type="kv").ok(204)


def body(name: str, value: Any) -> dict[str, Any]:
    outer, _, inner = name.partition(".")
    return {outer: {inner: value} if inner else value}


def send(client: Client, path: str, parameters: dict[str, Any]) -> Answer:
    if "metadata/" in path:
        return client.request("LIST", path, query={name: value for name, value in parameters.items() if value is not None})
    return client.request("POST", path, body=parameters)


def test_each_parameter_of_the_list_is_refused(root: Client) -> None:
    assert len(listed()) > 40
    for path, name, _ in listed():
        for value in ("other", True, 7, *(() if "." in name else (["other"],))):
            send(root, path, body(name, value)).refused(400, f"{name} is not supported: ")


def test_its_empty_value_and_its_default_are_accepted(root: Client) -> None:
    """The body is invalid on purpose, so that no keys are generated. A different error shows that the parameter was accepted."""
    for path, name, accepted in listed():
        for value in ("", False, "false", 0, None, accepted, *(() if "." in name else ([],))):
            answer = send(root, path, {"key_type": "none", "type": "none", **body(name, value)})
            assert f"{name} is not supported" not in str(answer.errors), answer


def test_a_parameter_is_refused_in_an_item_of_a_batch(root: Client) -> None:
    root.write("transit/keys/batch", type="ed25519").ok()
    root.write("transit/sign/batch", batch_input=[{"input": "", "signature_context": ""}]).ok(200)
    root.write("transit/sign/batch", batch_input=[{"input": ""}, {"input": "", "signature_context": "YQ=="}]).refused(
        400, "signature_context is not supported: ")


def test_a_read_of_a_snapshot_is_not_answered_with_live_data(root: Client) -> None:
    root.write("kv1/a", read_snapshot_id="live").ok(204)
    for method, path in (("GET", "kv1/a"), ("LIST", "kv1/")):
        root.request(method, path, query={"read_snapshot_id": "1"}).refused(400, "read_snapshot_id is not supported: ")
    assert root.request("GET", "kv1/a", query={"read_snapshot_id": ""}).ok(200).data == {"read_snapshot_id": "live"}


def test_the_recovery_of_an_ssh_ca_does_not_generate_another(root: Client, unique: str) -> None:
    root.write(f"sys/mounts/{unique}", type="ssh").ok(204)
    path, wanted = f"{unique}/config/ca", {"key_type": "ed25519"}
    root.request("POST", path, body=wanted, query={"recover_snapshot_id": "1"}).refused(400, "recover_snapshot_id is not supported: ")
    root.request("POST", path, body=wanted, headers={"X-Vault-Recover-Snapshot-Id": "1"}).refused(400, "X-Vault-Recover-Snapshot-Id is not supported: ")
    root.read(path).refused(400, "no default issuer")


def test_the_lockout_counter_is_tuned_by_its_documented_name(root: Client, unique: str) -> None:
    root.write(f"sys/auth/{unique}", type="userpass").ok(204)
    root.write(f"sys/auth/{unique}/tune", user_lockout_config={"lockout_counter_reset": "24h"}).ok(204)
    assert root.read(f"sys/auth/{unique}/tune").ok(200).data["user_lockout_counter_reset_duration"] == 86400


def test_a_value_of_pki_that_is_not_implemented_is_refused(root: Client, unique: str) -> None:
    root.write(f"sys/mounts/{unique}", type="pki").ok(204)
    root.write(f"{unique}/root/generate/internal", common_name="root", key_type="ec").ok(200)
    root.write(f"{unique}/roles/r", allow_any_name=True, key_type="ec", ttl="1h").ok()
    root.write(f"{unique}/issuer/default", leaf_not_after_behavior="always_enforce_err").refused(400, "leaf_not_after_behavior")
    for policy in "external-policy", "external-policy:web":
        root.write(f"{unique}/config/acme", default_directory_policy=policy).refused(400, "default_directory_policy")
    for bundle in "pkcs12", "jks":
        root.write(f"{unique}/issue/r", common_name="a", format=f"{bundle}_bundle", **{f"{bundle}_password": "p"}).refused(400, "format")


@pytest.mark.parametrize("method", ["duo", "okta", "pingid"])
def test_a_second_factor_that_is_not_implemented_cannot_be_created_or_enforced(root: Client, method: str) -> None:
    method_id = "0f8fad5b-d9cb-469f-a165-70867728950e"
    for path in f"identity/mfa/method/{method}", f"identity/mfa/method/{method}/{method_id}", f"sys/mfa/method/{method}/a":
        assert root.write(path, username_format="{{identity.entity.name}}").status in (404, 405)
    root.write("identity/mfa/login-enforcement/a", mfa_method_ids=[method_id], auth_method_types=["userpass"]).refused(400)


def test_seal_wrap_is_accepted_without_a_warning_which_would_change_the_status(root: Client, unique: str) -> None:
    for path, kind in (f"sys/mounts/{unique}", "kv"), (f"sys/auth/{unique}", "userpass"):
        root.write(path, type=kind, seal_wrap=True).ok(204)
        assert root.read(path).ok(200).data["seal_wrap"] is True


def test_an_aws_role_is_not_stored_without_its_bounds(root: Client) -> None:
    role = {"bound_iam_principal_arn": "arn:aws:iam::123456789012:role/web", "resolve_aws_unique_ids": False}
    root.write("auth/aws/role/web", **role, inferred_entity_type="ec2_instance", bound_vpc_id="vpc-1").refused(400)
    assert root.read("auth/aws/role/web").status == 404
    root.write("auth/aws/role/web", **role, inferred_entity_type="", bound_vpc_id=[], disallow_reauthentication=False).ok()


def test_a_user_of_coffers_own_account_is_not_taken_for_one_of_another(root: Client, moto: Moto) -> None:
    moto.iam.create_user(UserName="billing")
    keys = {moto.iam.create_access_key(UserName="billing")["AccessKey"]["AccessKeyId"] for _ in range(2)}
    root.write("aws/config/root", **moto.root_config()).ok()
    root.write("aws/static-roles/billing", username="billing", rotation_period="1h",
               assume_role_arn="arn:aws:iam::222222222222:role/keys").refused(400)
    assert {key["AccessKeyId"] for key in moto.iam.list_access_keys(UserName="billing")["AccessKeyMetadata"]} == keys


def test_padding_scheme_and_namespace_are_refused_only_where_they_matter(root: Client) -> None:
    root.write("transit/keys/rsa", type="rsa-2048").ok()
    root.write("transit/encrypt/aes", plaintext="YQ==", padding_scheme="pkcs1v15").ok(200)
    root.write("transit/encrypt/rsa", plaintext="YQ==", padding_scheme="OAEP").ok(200)
    root.write("sys/capabilities-self", path="a", namespace="root").ok(200)
    item = {"plaintext": "YQ==", "padding_scheme": "PKCS1v15"}
    for path, given in ("encrypt", item), ("encrypt", {"batch_input": [item]}), ("datakey/wrapped", item):
        root.write(f"transit/{path}/rsa", **given).refused(400, "padding_scheme is not supported")
    root.write("sys/namespaces/team").ok()
    root.within("team").write("sys/capabilities-self", path="a", namespace="root").refused(400, "namespace is not supported")
