# SPDX-License-Identifier: Apache-2.0
"""operator import: the secrets engines and auth methods of a running OpenBao keep working as before."""
from __future__ import annotations

import pathlib
from typing import TYPE_CHECKING, Any

import pytest

from lib import certs
from lib.import_data import TEXT, fill_logins, fill_secrets
from lib.importing import without_unknown_authors
from lib.node import Bao
from lib.process import wait_for

if TYPE_CHECKING:
    from lib.client import Client
    from lib.node import Node


# Paths that are read on both servers, each with the fields of OpenBao's response that Coffer omits or shows differently.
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
    "pki/roles/web": {"not_after_bound"},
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


def fill_many(root: Client) -> list[str]:
    """Creates secrets, users and their rights. Returns the paths at which they can be read."""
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
    """A Coffer that has imported an OpenBao, and that OpenBao's responses before the import."""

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


def test_the_permit_that_a_pki_role_had_unasked_becomes_the_default_bound(moved: Moved) -> None:
    assert moved.before["pki/roles/web"]["not_after_bound"] == "permit"
    assert moved.root.read("pki/roles/web").ok(200).data["not_after_bound"] == "max-ttl"


def test_hundreds_of_secrets_people_and_rights_are_as_they_were(moved: Moved) -> None:
    for path in moved.many:
        before, after = moved.before[path], without_unknown_authors(moved.root.read(path).ok(200).data)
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
