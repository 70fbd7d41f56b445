# SPDX-License-Identifier: Apache-2.0
"""operator import: IAM users that Vault has created are deleted when their leases end.

OpenBao has no AWS engine, so the test adds to its snapshot the records that Vault 1.14 writes for one.
"""
from __future__ import annotations

import base64
import datetime
import json
from typing import TYPE_CHECKING, Any

from lib.foreign import Snapshot, write_snapshot
from lib.import_data import POLICY
from lib.node import Bao
from lib.process import wait_for

if TYPE_CHECKING:
    import pathlib

    from lib.moto import Moto
    from lib.node import Node

SOON = datetime.timedelta(seconds=20)


def lease(name: str, user: str, ends: datetime.datetime, token: str) -> tuple[str, dict[str, Any]]:
    lease_id = f"aws/creds/reader/{name}"
    return f"sys/expire/id/{lease_id}", {
        "lease_id": lease_id, "client_token": token, "path": "aws/creds/reader", "data": {"access_key": "AKIA", "secret_key": "x"},
        "secret": {"lease": 3600 * 10**9, "max_ttl": 0, "renewable": True,
                   "internal_data": {"secret_type": "access_keys", "username": user, "policy": "", "is_sts": False}},
        "issue_time": "2026-12-01T00:00:00Z", "expire_time": ends.isoformat().replace("+00:00", "Z"),
        "last_renewal_time": "0001-01-01T00:00:00Z", "version": 1, "loginRole": ""}


def add_engine(snapshot: Snapshot, aws: Moto, leases: dict[str, dict[str, Any]]) -> dict[str, bytes]:
    """Turns the mount aws/ into a mount of Vault's AWS engine."""
    mount, row = next((path, row) for path, row in snapshot.below("core/mounts/").items() if b'"aws/"' in row)
    storage = f"logical/{json.loads(row)['uuid']}"
    records = {
        mount: {**json.loads(row), "type": "aws"},
        f"{storage}/config/root": aws.root_config(max_retries=-1),
        f"{storage}/role/reader": {"credential_types": ["iam_user"], "policy_document": POLICY},
        **leases}
    return {**snapshot.stored, **{path: snapshot.close(path, json.dumps(record).encode()) for path, record in records.items()}}


def create_user(aws: Moto, name: str) -> None:
    config = aws.root_config()
    iam = aws.client("iam", config["access_key"], config["secret_key"])
    iam.create_user(UserName=name)
    iam.create_access_key(UserName=name)
    iam.put_user_policy(UserName=name, PolicyName="reader", PolicyDocument=POLICY)


def test_users_of_before_are_deleted_when_their_leases_end_or_are_revoked(nodes: Any, moto: Moto, tmp_path: pathlib.Path) -> None:
    bao: Node = nodes.node(cls=Bao)
    bao.start()
    bao.ready()
    bao.root.write("sys/mounts/aws", type="kv").ok(204)
    snapshot = Snapshot(bao.root.read("sys/storage/raft/snapshot").ok(200).raw, base64.b64decode(bao.keys.shares[0]))
    now = datetime.datetime.now(datetime.UTC)
    token = bao.keys.root_token
    leases = dict([lease("a", "vault-token-ends", now + SOON, token), lease("b", "vault-token-stays", now + 100 * SOON, token)])
    for user in ("vault-token-ends", "vault-token-stays"):
        create_user(moto, user)
    write_snapshot(snapshot, add_engine(snapshot, moto, leases), tmp_path / "old.snap")

    coffer: Node = nodes.node()
    coffer.start()
    coffer.ready()
    done = coffer.cli("operator", "import", "-unseal-key", bao.keys.shares[0], tmp_path / "old.snap", token=coffer.keys.root_token)
    assert done.returncode == 0, done.stderr
    root = coffer.client(token)
    assert root.list("sys/leases/lookup/aws/creds/reader").ok(200).data["keys"] == ["a", "b"]
    assert moto.users() == {"vault-token-ends", "vault-token-stays"}
    root.write("sys/storage/raft/quarantine/revoke").ok(204)
    wait_for("the user whose lease has ended is gone", lambda: moto.users() == {"vault-token-stays"}, timeout=60)
    root.write("sys/leases/revoke", lease_id="aws/creds/reader/b", sync=True).ok(204)
    assert not moto.users()
    assert root.read("aws/creds/reader").ok(200).data["access_key"]
