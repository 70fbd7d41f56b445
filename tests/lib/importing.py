# SPDX-License-Identifier: Apache-2.0
"""Saves another server's snapshot and imports it; fills and reads a namespace to compare the two."""
import base64
import json
import pathlib
from collections.abc import Callable
from subprocess import CompletedProcess
from typing import Any

from cryptography.exceptions import InvalidTag

from .client import Client
from .foreign import Snapshot, write_snapshot
from .node import Node
from .process import wait_for

Change = Callable[[dict[str, bytes]], None]
READS = ["sys/namespaces?list=true", "kv/a", "kv2/data/a/b", "sys/policies/acl/reader", "sys/policies/password/short",
         "auth/token/roles/short", "identity/entity/name/carol", "identity/group/name/staff", "sys/quotas/config"]


def started(node: Node) -> Node:
    node.start()
    return node.ready()


def plain_records(snapshot: Snapshot) -> dict[str, bytes]:
    """Returns all records that the server's own keys decrypt."""
    records = {}
    for path in snapshot.stored:
        try:
            records[path] = snapshot.open(path)
        except (InvalidTag, ValueError):
            pass
    return records


def save(bao: Node, change: Change | None = None) -> pathlib.Path:
    """Saves the server's snapshot. `change` edits the decrypted records, to imitate another version."""
    file, raw = bao.folder / "old.snap", bao.root.read("sys/storage/raft/snapshot").ok(200).raw
    file.write_bytes(raw)
    if change:
        snapshot = Snapshot(raw, base64.b64decode(bao.keys.shares[0]))
        before = plain_records(snapshot)
        records = dict(before)
        change(records)
        kept = {path: value for path, value in snapshot.stored.items() if path in records or path not in before}
        write_snapshot(snapshot, kept | {path: snapshot.close(path, value) for path, value in records.items()
                                         if before.get(path) != value}, file)
    return file


def run_import(coffer: Node, bao: Node, file: pathlib.Path, *options: str) -> CompletedProcess[str]:
    return coffer.cli("operator", "import", *options, "-unseal-key", bao.keys.shares[0], file, token=coffer.keys.root_token)


def without_unknown_authors(data: Any) -> Any:
    """OpenBao does not record who wrote or deleted a version, which Coffer shows as null."""
    if not isinstance(data, dict):
        return data
    return {name: without_unknown_authors(value) for name, value in data.items() if value is not None or name not in ("created_by", "deleted_by")}


def report_of(done: CompletedProcess[str]) -> dict[str, Any]:
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def switch_over(bao: Node, coffer: Node, file: pathlib.Path) -> dict[str, Any]:
    """Follows docs/operating/migrating.md: the old server stops once its data is saved, and the new one takes its address.

    Returns the import's report.
    """
    coffer.start()
    coffer.ready()
    file.write_bytes(bao.root.read("sys/storage/raft/snapshot").ok(200).raw)
    bao.stop()
    report = report_of(run_import(coffer, bao, file, "-format=json"))
    coffer.stop()
    coffer.port = bao.port
    coffer.start()
    coffer.unseal(bao.keys)
    coffer.wait_active()
    return report


def read_all(team: Client) -> dict[str, object]:
    """Reads all of READS. Normalizes custom_metadata, for which OpenBao returns {} on a new alias and null after a restart."""
    answers = {read: team.read(read).data for read in READS}
    for alias in answers["identity/entity/name/carol"]["aliases"]:
        alias["custom_metadata"] = alias["custom_metadata"] or None
    return answers


def fill(team: Client) -> None:
    team.write("sys/mounts/kv", type="kv").ok(204)
    team.write("sys/mounts/kv2", type="kv", options={"version": "2"}).ok(204)
    wait_for("the mount is ready", lambda: team.read("kv2/config").status == 200)
    team.write("kv/a", of=team.namespace).ok(204)
    team.write("kv2/data/a/b", data={"n": 1}).ok(200)
    team.write("sys/policies/acl/reader", policy='path "kv/*" { capabilities = ["read"] }').ok(204)
    team.write("sys/policies/password/short", policy='length = 12\nrule "charset" { charset = "abcdef" }').ok(204)
    team.write("auth/token/roles/short", allowed_policies=["reader"], token_period="2h").ok(204)
    team.write("sys/auth/userpass", type="userpass").ok(204)
    team.write("auth/userpass/users/carol", password="p", policies="default").ok(204)
    entity = team.write("identity/entity", name="carol", policies=["reader"]).ok(200).data["id"]
    accessor = team.read("sys/auth").ok(200).data["userpass/"]["accessor"]
    team.write("identity/entity-alias", name="carol", canonical_id=entity, mount_accessor=accessor).ok(200)
    team.write("identity/group", name="staff", member_entity_ids=[entity]).ok(200)
