# SPDX-License-Identifier: Apache-2.0
"""operator import: secrets engines and auth methods of a running OpenBao go on as they were."""
from __future__ import annotations

import base64
import pathlib
from typing import TYPE_CHECKING, Any

import pytest
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from lib import certs
from lib.node import Bao
from lib.process import wait_for

if TYPE_CHECKING:
    from lib.client import Client
    from lib.node import Node

TEXT = base64.b64encode(b"hello").decode()

# Paths that are read on both servers. What OpenBao shows and Coffer has not, or shows in another way, stands beside them.
READS: dict[str, set[str]] = {
    "transit/keys/plain": {"restore_info", "backup_info"},
    "transit/keys/signs": set(),
    "transit/keys/rsa": set(),
    "totp/keys/one": set(),
    "ssh/config/ca": set(),
    "ssh/roles/sign": set(),
    "ssh/roles/otp": set(),
    "pki/cert/ca": set(),
    "pki/issuer/default": set(),
    "pki/config/urls": set(),
    "pki/config/crl": set(),
    "pki/config/issuers": set(),
    "pki/config/keys": set(),
    "pki/roles/web": set(),
    "auth/approle/role/web": set(),
    "auth/approle/role/web/role-id": set(),
    "auth/userpass/users/alice": set(),
    "auth/jwt/config": set(),
    "auth/jwt/role/ci": set(),
    "auth/kubernetes/config": set(),
    "auth/kubernetes/role/pod": set(),
    "auth/cert/certs/robot": set(),
}
LISTS = ["transit/keys", "pki/issuers", "pki/keys", "pki/certs", "pki/certs/revoked", "pki/roles", "ssh/roles", "totp/keys",
         "auth/approle/role", "auth/approle/role/web/secret-id", "auth/userpass/users"]


def fill_secrets(root: Client) -> dict[str, Any]:
    """Secrets engines; what is needed to see that they go on."""
    made: dict[str, Any] = {}
    for name in ("transit", "totp", "ssh", "pki"):
        root.write(f"sys/mounts/{name}", type=name, config={"max_lease_ttl": "87600h"}).ok(204)
    for name, kind in {"plain": "aes256-gcm96", "signs": "ecdsa-p256", "rsa": "rsa-2048"}.items():
        root.write(f"transit/keys/{name}", type=kind).ok(200, 204)
    made["ciphertext"] = root.write("transit/encrypt/plain", plaintext=TEXT).ok(200).data["ciphertext"]
    root.write("transit/keys/plain/rotate").ok(200, 204)
    made["signature"] = root.write("transit/sign/signs", input=TEXT).ok(200).data["signature"]
    made["rsa"] = root.write("transit/encrypt/rsa", plaintext=TEXT).ok(200).data["ciphertext"]
    root.write("totp/keys/one", key="JBSWY3DPEHPK3PXP", issuer="Example", account_name="me", algorithm="SHA256").ok(200, 204)
    root.write("ssh/config/ca", generate_signing_key=True, key_type="ed25519").ok(200)
    root.write("ssh/roles/sign", key_type="ca", allow_user_certificates=True, allowed_users="*", ttl="30m",
               default_extensions={"permit-pty": ""}).ok(200, 204)
    root.write("ssh/roles/otp", key_type="otp", default_user="ubuntu", cidr_list="10.0.0.0/8").ok(200, 204)
    root.write("pki/root/generate/internal", common_name="Example Root", ttl="8000h", issuer_name="root", key_type="ec",
               key_bits=256).ok(200)
    root.write("pki/config/urls", issuing_certificates=["https://example.org/ca"]).ok(200)
    root.write("pki/config/crl", expiry="48h").ok(200)
    root.write("pki/roles/web", allowed_domains=["example.org"], allow_subdomains=True, max_ttl="72h", key_type="ec",
               key_bits=256).ok(200)
    for name in ("good", "bad"):
        made[name] = root.write("pki/issue/web", common_name=f"{name}.example.org", ttl="1h").ok(200).data["serial_number"]
    root.write("pki/revoke", serial_number=made["bad"]).ok(200)
    return made


def fill_logins(root: Client, authority: certs.Authority) -> dict[str, Any]:
    """Auth methods, a token and a secret id of them."""
    made: dict[str, Any] = {}
    pem = authority.ca_file.read_text()
    public = authority.key.public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo).decode()
    for name in ("approle", "userpass", "jwt", "kubernetes", "cert"):
        root.write(f"sys/auth/{name}", type=name).ok(204)
    root.write("auth/approle/role/web", token_policies=["dev"], token_ttl="20m", secret_id_num_uses=5,
               secret_id_ttl="24h").ok(204)
    made["role_id"] = root.read("auth/approle/role/web/role-id").ok(200).data["role_id"]
    made["secret_id"] = root.write("auth/approle/role/web/secret-id", metadata='{"team": "a"}').ok(200).data["secret_id"]
    root.write("auth/userpass/users/alice", password="correct horse", token_policies=["dev"], token_max_ttl="9h").ok(204)
    made["token"] = root.write("auth/userpass/login/alice", password="correct horse").ok(200).json["auth"]["client_token"]
    root.write("auth/jwt/config", jwt_validation_pubkeys=[public], bound_issuer="https://ci").ok(200, 204)
    root.write("auth/jwt/role/ci", role_type="jwt", user_claim="sub", bound_audiences=["coffer"], token_ttl="10m",
               bound_claims={"project": ["a", "b"]}).ok(200, 204)
    root.write("auth/kubernetes/config", kubernetes_host="https://127.0.0.1:1", kubernetes_ca_cert=pem,
               disable_local_ca_jwt=True).ok(200, 204)
    root.write("auth/kubernetes/role/pod", bound_service_account_names="app", bound_service_account_namespaces="prod",
               audience="coffer", token_policies="dev").ok(200, 204)
    root.write("auth/cert/certs/robot", certificate=pem, allowed_common_names=["robot"], token_ttl="1h",
               token_policies="dev").ok(200, 204)
    return made


def fill_many(root: Client) -> list[str]:
    """Secrets, people and their rights; returns the paths that they are read at."""
    paths = []
    root.write("sys/mounts/kv", type="kv", options={"version": "2"}).ok(204)
    wait_for("the mount is ready", lambda: root.read("kv/config").status == 200)
    for number in range(50):
        for version in range(1 + number % 3):
            root.write(f"kv/data/team-{number % 7}/app-{number}", data={"version": version, "nested": {"list": [number, None, "ä"]}}).ok(200)
        paths += [f"kv/{kind}/team-{number % 7}/app-{number}" for kind in ("data", "metadata")]
    for number in range(20):
        root.write(f"sys/policies/acl/policy-{number}", policy=f'path "kv/data/team-{number}/*" {{ capabilities = ["read"] }}').ok(204)
        root.write(f"auth/token/roles/role-{number}", allowed_policies=[f"policy-{number}"], token_period=f"{number + 1}h").ok(204)
        entity = root.write("identity/entity", name=f"person-{number}", policies=[f"policy-{number}"]).ok(200).data["id"]
        group = root.write("identity/group", name=f"group-{number}", member_entity_ids=[entity]).ok(200).data["id"]
        paths += [f"sys/policies/acl/policy-{number}", f"auth/token/roles/role-{number}", f"identity/entity/id/{entity}",
                  f"identity/group/id/{group}"]
    return paths


class Moved:
    """A Coffer that has taken over an OpenBao, and what that had answered."""

    def __init__(self, bao: Node, coffer: Node, folder: pathlib.Path) -> None:
        bao.start()
        bao.ready(shares=3, threshold=2)
        self.made = fill_secrets(bao.root) | fill_logins(bao.root, certs.Authority(folder))
        self.many = fill_many(bao.root)
        self.before = {path: bao.root.read(path).ok(200).data for path in [*READS, *self.many]}
        self.lists = {path: bao.root.list(path).ok(200).data for path in LISTS}
        file = folder / "old.snap"
        file.write_bytes(bao.root.read("sys/storage/raft/snapshot").ok(200).raw)
        coffer.start()
        coffer.ready()
        keys = [option for share in bao.keys.shares[:2] for option in ("-unseal-key", share)]
        done = coffer.cli("operator", "import", *keys, file, token=coffer.keys.root_token)
        print(done.stdout, done.stderr)
        assert done.returncode == 0
        self.report = done.stdout
        coffer.keys = bao.keys
        self.root = coffer.root
        self.coffer = coffer


@pytest.fixture(scope="module")
def moved(shared_nodes: Any, tmp_path_factory: pytest.TempPathFactory) -> Moved:
    return Moved(shared_nodes.node(cls=Bao), shared_nodes.node(), tmp_path_factory.mktemp("import"))


@pytest.mark.parametrize("path", READS)
def test_a_read_answers_what_it_answered_before(moved: Moved, path: str) -> None:
    before, after = moved.before[path], moved.root.read(path).ok(200).data
    shown = {name: value for name, value in before.items() if name not in READS[path]}
    assert {name: after.get(name) for name in shown} == shown


def test_hundreds_of_secrets_people_and_rights_are_as_they_were(moved: Moved) -> None:
    for path in moved.many:
        before, after = moved.before[path], moved.root.read(path).ok(200).data
        assert {name: after.get(name) for name in before} == before, path


@pytest.mark.parametrize("path", LISTS)
def test_a_list_has_the_names_that_it_had_before(moved: Moved, path: str) -> None:
    assert sorted(moved.root.list(path).ok(200).data["keys"]) == sorted(moved.lists[path]["keys"])


def test_what_transit_encrypted_and_signed_before_is_read_and_verified(moved: Moved) -> None:
    for key, text in {"plain": "ciphertext", "rsa": "rsa"}.items():
        answer = moved.root.write(f"transit/decrypt/{key}", ciphertext=moved.made[text]).ok(200)
        assert answer.data["plaintext"] == TEXT
    answer = moved.root.write("transit/verify/signs", input=TEXT, signature=moved.made["signature"]).ok(200)
    assert answer.data["valid"] is True


def test_authorities_go_on_signing_and_revoking(moved: Moved) -> None:
    issued = moved.root.write("pki/issue/web", common_name="new.example.org", ttl="1h").ok(200).data
    assert issued["issuing_ca"] == moved.before["pki/cert/ca"]["certificate"].strip()
    assert moved.root.read(f"pki/cert/{moved.made['bad']}").ok(200).data["revocation_time"] > 0
    assert moved.root.read(f"pki/cert/{moved.made['good']}").ok(200).data["revocation_time"] == 0
    moved.root.write("pki/revoke", serial_number=moved.made["good"]).ok(200)


def test_a_role_id_and_secret_id_of_before_log_in_as_often_as_was_left(moved: Moved) -> None:
    login = {"role_id": moved.made["role_id"], "secret_id": moved.made["secret_id"]}
    for _ in range(5):
        auth = moved.coffer.client().write("auth/approle/login", **login).ok(200).json["auth"]
        assert auth["token_policies"] == ["default", "dev"]
        assert auth["metadata"] == {"role_name": "web", "team": "a"}
    moved.coffer.client().write("auth/approle/login", **login).ok(400)


def test_a_user_logs_in_with_the_password_of_before(moved: Moved) -> None:
    moved.coffer.client().write("auth/userpass/login/alice", password="correct horse").ok(200)
    moved.coffer.client().write("auth/userpass/login/alice", password="wrong").ok(400)


def test_a_token_of_a_login_of_before_can_be_renewed(moved: Moved) -> None:
    answer = moved.coffer.client(token=moved.made["token"]).write("auth/token/renew-self", increment="1h").ok(200)
    assert answer.json["auth"]["lease_duration"] > 0
