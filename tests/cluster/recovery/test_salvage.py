# SPDX-License-Identifier: Apache-2.0
"""`coffer operator salvage` makes a snapshot from the intact records of damaged data directories."""
import pathlib
import random
import shutil
import tarfile
from typing import Any

import pytest

from lib.damage import KEY, PAGE, SECRET, copies_of_secret, flip, state_file
from lib.node import Node
from lib.process import wait_for
from lib.repair import REPAIRED, says, with_secret, write_secret

pytestmark = pytest.mark.coffer_only

LOSSES = "sys/storage/raft/salvage"
IN_VALUE = KEY + 500


@pytest.fixture
def snapshot(tmp_path: pathlib.Path) -> pathlib.Path:
    return tmp_path / "salvaged.snap"


def salvage(node: Node, snapshot: pathlib.Path, *dirs: pathlib.Path, code: int) -> str:
    result = node.cli("operator", "salvage", f"-output={snapshot}", *map(str, dirs))
    assert result.returncode == code, result.stdout + result.stderr
    return " ".join(result.stdout.split())


def restored(nodes: Any, snapshot: pathlib.Path, keys: Any) -> Node:
    node: Node = nodes.node(name="restored", listener_extra="disable_unauthed_generate_root_endpoints = false")
    node.start()
    result = node.ready().cli("operator", "raft", "snapshot", "restore", "-force", str(snapshot), token=node.keys.root_token)
    assert result.returncode == 0, result.stderr
    wait_for("it is sealed", lambda: node.status()["sealed"])
    node.keys = keys
    node.unseal()
    node.wait_active()
    return node


def forget_log(node: Node) -> None:
    """Restores the node's own snapshot, so that earlier log entries no longer say anything about the state."""
    node.root.request("POST", "sys/storage/raft/snapshot", raw=node.root.read("sys/storage/raft/snapshot").ok(200).raw).ok(204)
    node.wait_active()


def resume(node: Node) -> None:
    node.start()
    node.unseal()
    node.wait_active()


def overwrite(path: pathlib.Path, offset: int) -> None:
    with open(path, "r+b") as file:
        file.seek(offset)
        file.write(b"rubbish")


@pytest.fixture
def single(nodes: Any) -> Node:
    node: Node = nodes.node()
    node.start()
    return node.ready()


@pytest.mark.sanitized
def test_three_nodes_with_different_damage_lose_nothing(nodes: Any, snapshot: pathlib.Path) -> None:
    cluster = with_secret(nodes)
    for number in range(20):
        cluster.root.write(f"kv/{number}", **SECRET).ok(204)
    forget_log(cluster.wait_leader())
    cluster.wait_level()
    cluster.standbys()[0].stop()
    cluster.root.delete("kv/secret").ok(204)
    cluster.root.write("kv/later", x="1").ok(204)
    for node in cluster.nodes:
        if node.process.is_running():
            node.kill()
    keys = sorted({record[:KEY] for _, record in copies_of_secret(state_file(cluster.nodes[0]))})
    for node, key, at in zip(cluster.nodes, keys[::8], (IN_VALUE, 0, None), strict=False):
        for offset in [offset for offset, record in copies_of_secret(state_file(node)) if record[:KEY] == key]:
            overwrite(state_file(node), offset // PAGE * PAGE if at is None else offset + at)
    before = [state_file(node).read_bytes() for node in cluster.nodes]
    salvage(cluster.nodes[0], snapshot, *(node.data_dir for node in cluster.nodes), code=0)
    assert [state_file(node).read_bytes() for node in cluster.nodes] == before
    root = restored(nodes, snapshot, cluster.keys).root
    assert all(root.read(f"kv/{number}").ok(200).data == SECRET for number in range(20))
    assert (root.read("kv/secret").status, root.read("kv/later").status) == (404, 200)
    assert root.read(LOSSES).ok(200).data["locked"] is False


@pytest.mark.upgrades
def test_a_damaged_record_of_version_2_1_is_taken_from_its_log(nodes: Any, single: Node, snapshot: pathlib.Path) -> None:
    old = nodes.released("a63f8f64", name="old")
    write_secret(old)
    old.stop()
    flip(state_file(old), IN_VALUE)
    assert "damaged records or pages: 1" in salvage(single, snapshot, old.data_dir, code=0)
    assert restored(nodes, snapshot, old.keys).root.read("kv/secret").ok(200).data == SECRET


@pytest.mark.sanitized
@pytest.mark.parametrize("at", [IN_VALUE, KEY - 1], ids=["value", "key"])
def test_a_lost_deny_policy_gives_no_access_and_is_reported(nodes: Any, single: Node, snapshot: pathlib.Path, at: int) -> None:
    deny = 'path "kv/a" { capabilities = ["deny"] }'
    single.root.write("sys/mounts/kv", type="kv").ok(204)
    single.root.write("kv/a", x="1").ok(204)
    single.root.write("sys/policies/acl/wide", policy='path "kv/*" { capabilities = ["read"] }').ok(204)
    single.root.write("sys/policies/acl/narrow", policy=f"{deny} #{'x' * 1750}").ok(204)  # as large as the secret that flip() finds
    single.root.write("sys/auth/userpass", type="userpass").ok(204)
    single.root.write("auth/userpass/users/ann", password="pw", token_policies="wide,narrow").ok(204)
    token = single.client().write("auth/userpass/login/ann", password="pw").ok(200).json["auth"]["client_token"]
    forget_log(single)
    single.stop()
    flip(state_file(single), at)
    assert "that no directory has: 1" in salvage(single, snapshot, single.data_dir, code=2)
    node = restored(nodes, snapshot, single.keys)
    node.client(token).read("kv/a").refused(503, "only root tokens")
    node.client(token).write(f"{LOSSES}/accept").refused(503, "only root tokens")
    node.client().write("auth/userpass/login/ann", password="pw").refused(503, "only root tokens")
    nonce = node.client().write("sys/generate-root/attempt").ok(200).json["nonce"]
    assert node.client().write("sys/generate-root/update", nonce=nonce, key=node.keys.shares[0]).ok(200).json["complete"]
    losses = node.root.read(LOSSES).ok(200).data
    if at == IN_VALUE:
        assert [path.split("/")[-1] for path in losses["lost_records"]] == ["narrow"] and not losses["incomplete_directories"]
    else:
        assert any("polic" in path for path in losses["incomplete_directories"])
    node.root.write("sys/policies/acl/narrow", policy=deny).ok(204)
    node.root.write(f"{LOSSES}/accept").ok(204)
    assert (node.client(token).read("kv/a").status, node.client(token).read("kv/b").status) == (403, 404)


def test_an_older_copy_does_not_stand_in_for_a_lost_record(nodes: Any, single: Node, snapshot: pathlib.Path) -> None:
    write_secret(single)
    single.stop()
    older = shutil.copytree(single.data_dir, snapshot.with_name("older"))
    resume(single)
    single.root.write("kv/secret", value="y" * 1900).ok(204)
    forget_log(single)
    single.stop()
    flip(state_file(single), IN_VALUE)
    assert "older is left out" in salvage(single, snapshot, older, single.data_dir, code=2)
    assert restored(nodes, snapshot, single.keys).root.read("kv/secret").status == 404


@pytest.mark.sanitized
def test_a_state_that_a_repair_replaced_is_kept_with_its_latest_writes(nodes: Any, snapshot: pathlib.Path) -> None:
    cluster = with_secret(nodes)
    node = cluster.standbys()[0]
    cluster.root.write("kv/later", x="1").ok(204)
    cluster.wait_level()
    flip(state_file(node), IN_VALUE, unnoticeably=True)
    says(node, REPAIRED)
    (kept,) = node.data_dir.glob("state/replaced-*")
    assert "any writes after entry" in salvage(node, snapshot, kept, code=2)
    root = restored(nodes, snapshot, cluster.keys).root
    assert (root.read("kv/later").status, root.read("kv/secret").status) == (200, 500)
    assert root.read(LOSSES).ok(200).data["latest_writes_lost"] is True


def test_what_cannot_be_salvaged_is_refused_and_no_file_is_overwritten(nodes: Any, single: Node, snapshot: pathlib.Path) -> None:
    other = nodes.node(name="other")
    other.start()
    other.ready().stop()
    assert "stop its server" in salvage(single, snapshot, single.data_dir, code=1)
    single.stop()
    assert "one at a time" in salvage(single, snapshot, single.data_dir, other.data_dir, code=1)
    assert "not a data directory" in salvage(single, snapshot, snapshot.parent, code=1)
    overwrite(state_file(other), 0)
    assert "no directory has a state" in salvage(single, snapshot, other.data_dir, code=1)
    salvage(single, snapshot, code=3)
    assert not snapshot.exists()
    snapshot.write_text("backup")
    salvage(single, snapshot, single.data_dir, code=1)
    assert snapshot.read_text() == "backup"


def state_in(snapshot: pathlib.Path) -> bytes:
    with tarfile.open(snapshot) as archive:
        return archive.extractfile("state.bin").read()


def test_whatever_bit_flips_a_snapshot_is_called_complete_only_if_it_is(single: Node, snapshot: pathlib.Path) -> None:
    write_secret(single)
    for number in range(10):
        single.root.write(f"kv/{number}", x="x" * 500 * number).ok(204)
    forget_log(single)
    single.stop()
    salvage(single, snapshot, single.data_dir, code=0)
    whole, sound, dice = state_in(snapshot), state_file(single).read_bytes(), random.Random(1)
    for page in range(0, len(sound), PAGE):
        for offset in (dice.randrange(24), dice.randrange(PAGE), PAGE - 1 - dice.randrange(90)):
            damaged = bytearray(sound)
            damaged[page + offset] ^= 1 << dice.randrange(8)
            state_file(single).write_bytes(damaged)
            snapshot.unlink(missing_ok=True)
            code = single.cli("operator", "salvage", f"-output={snapshot}", str(single.data_dir)).returncode
            assert code in (1, 2) or (code == 0 and state_in(snapshot) == whole), page + offset


def test_a_log_beside_an_unreadable_state_continues_the_state_of_another_node(nodes: Any, snapshot: pathlib.Path) -> None:
    cluster = with_secret(nodes)
    forget_log(cluster.wait_leader())
    cluster.wait_level()
    behind = cluster.standbys()[0]
    behind.stop()
    cluster.root.delete("kv/secret").ok(204)
    cluster.root.write("kv/later", x="1").ok(204)
    ahead = cluster.wait_leader()
    cluster.kill_all()
    overwrite(state_file(ahead), 0)
    assert "has all records" in salvage(ahead, snapshot, ahead.data_dir, behind.data_dir, code=2)
    root = restored(nodes, snapshot, cluster.keys).root
    assert (root.read("kv/secret").status, root.read("kv/later").status) == (404, 200)


def test_the_records_below_a_lost_branch_page_are_saved_or_the_damage_is_named(single: Node, snapshot: pathlib.Path) -> None:
    write_secret(single)
    for number in range(20):
        single.root.write(f"kv/{number}", x="x" * 500).ok(204)
    forget_log(single)
    single.stop()
    salvage(single, snapshot, single.data_dir, code=0)
    whole, data, branch = state_in(snapshot), state_file(single).read_bytes(), b"\x01\x00"
    for page in range(0, len(data), PAGE):
        if data[page + 10:page + 12] == branch:
            overwrite(state_file(single), page)
    snapshot.unlink()
    salvage(single, snapshot, single.data_dir, code=0)
    assert state_in(snapshot) == whole

    for offset, _ in copies_of_secret(state_file(single)):
        overwrite(state_file(single), offset // PAGE * PAGE)
    snapshot.unlink()
    assert "branch page" in salvage(single, snapshot, single.data_dir, code=1)
