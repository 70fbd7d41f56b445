# SPDX-License-Identifier: Apache-2.0
"""Disks that fill at different speeds: a node with free space leads, and the leadership settles."""
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from lib.client import Answer
from lib.cluster import Cluster
from lib.holds import Hold, holdable
from lib.node import Node
from lib.process import wait_for

pytestmark = [pytest.mark.coffer_only, pytest.mark.elections, pytest.mark.needs_root]

MIB = 1 << 20
SIZE = 320 * MIB
LOW, SCARCE = SIZE // 10, SIZE // 40
NAMES = ("node1", "node2", "node3")


@pytest.fixture
def disks(tmp_path: Path) -> Iterator[dict[str, Path]]:
    folders = {name: tmp_path / f"disk-{name}" for name in NAMES}
    for folder in folders.values():
        folder.mkdir()
        if subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={SIZE}", "tmpfs", folder], check=False).returncode != 0:
            pytest.skip("no file system can be mounted here")
    yield folders
    for folder in folders.values():
        subprocess.run(["umount", "-l", folder], check=False)


def start(nodes: Any, disks: dict[str, Path], **options: object) -> Cluster:
    cluster: Cluster = nodes.cluster(0, **options)
    for name in NAMES:
        cluster.add_node(name, data_dir=disks[name] / "data")
    cluster.ready()
    cluster.root.write("sys/auth/approle", type="approle").ok(204)
    cluster.root.write("auth/approle/role/app", role_id="app", bind_secret_id=False, token_bound_cidrs="127.0.0.0/8").ok()
    cluster.hand_over(cluster.nodes[0])
    return cluster


def leave(node: Node, free: int, state: str) -> None:
    """Resizes a filler file so that `free` bytes are left, and waits until the node notices."""
    with open(node.data_dir.parent / "filler", "ab") as file:
        disk = os.statvfs(file.name)
        size = file.tell() + disk.f_bavail * disk.f_frsize - free
        os.posix_fallocate(file.fileno(), 0, size)
        file.truncate(size)
    wait_for(f"{node.name} has {state} space", lambda: node.client().read("sys/health").json["disk_space"] == state)


def log_in(cluster: Cluster) -> int:
    return int(cluster.wait_leader().client().write("auth/approle/login", role_id="app").status)


def hand_overs(cluster: Cluster) -> int:
    return sum(node.process.text().count("handing leadership over: the disk is") for node in cluster.nodes)


def wait_unfit(cluster: Cluster, *unfit: Node) -> None:
    def is_known() -> bool:
        servers = (cluster.root.read("sys/storage/raft/autopilot/state").data or {}).get("servers", {})
        return {name for name, server in servers.items() if "cannot_take_over" in server} == {node.name for node in unfit}
    wait_for("the leader knows who is short of space", is_known)


def test_logins_work_while_any_node_has_room_and_three_disks_near_the_mark_cause_no_series_of_hand_overs(nodes: Any, disks: dict[str, Path]) -> None:
    cluster = start(nodes, disks)
    first = cluster.nodes[0]
    leave(first, LOW - 2 * MIB, "low")
    second = cluster.wait_leader(other_than=first)
    assert log_in(cluster) == 200
    cluster.root.write("sys/step-down", node_id=first.name).refused(503, "that node is short of disk space")

    leave(second, LOW - 2 * MIB, "low")
    third = cluster.wait_leader(other_than=second)
    assert third is not first and log_in(cluster) == 200
    wait_unfit(cluster, first, second)
    assert cluster.root.read("sys/storage/raft/autopilot/state").ok(200).data["failure_tolerance"] == 0
    cluster.root.write("sys/step-down").refused(503, "is short of disk space")

    leave(third, LOW - 2 * MIB, "low")
    wait_unfit(cluster)
    for free in LOW + MIB, LOW - MIB:
        for node in cluster.nodes:
            leave(node, free, "low")
    leave(second, SCARCE - MIB, "scarce")  # by then, each node has checked its disk again
    assert (cluster.wait_leader(), log_in(cluster), hand_overs(cluster)) == (third, 503, 2)
    cluster.root.read("auth/approle/role/app").ok(200)

    leave(second, 2 * LOW, "enough")
    assert (cluster.wait_leader(other_than=third), log_in(cluster), hand_overs(cluster)) == (second, 200, 3)


def test_the_failure_tolerance_does_not_count_a_standby_that_may_soon_store_nothing(nodes: Any, disks: dict[str, Path]) -> None:
    cluster = start(nodes, disks)
    for free, state, tolerance in (LOW - 2 * MIB, "low", 1), (SCARCE - MIB, "scarce", 0), (2 * LOW, "enough", 1):
        leave(cluster.nodes[1], free, state)
        wait_for(f"it is {tolerance}", lambda n=tolerance: cluster.root.read("sys/storage/raft/autopilot/state").data["failure_tolerance"] == n)


def use_up_inodes(node: Node, left: int = 0) -> None:
    disk = os.statvfs(node.data_dir)
    subprocess.run(["mount", "-o", f"remount,nr_inodes={disk.f_files - disk.f_ffree + left}", node.data_dir.parent], check=True)


def autopilot(cluster: Cluster) -> Any:
    return cluster.root.read("sys/storage/raft/autopilot/state").ok(200).data


def write_megabytes(cluster: Cluster, n: int) -> None:
    for number in range(2 * n):
        cluster.root.write(f"cubbyhole/{number}", x=os.urandom(MIB // 4).hex()).ok(204)


def test_the_failure_tolerance_does_not_count_a_standby_that_is_out_of_inodes(nodes: Any, disks: dict[str, Path]) -> None:
    cluster = start(nodes, disks)
    standby = cluster.nodes[1]
    wait_for("one node may fail", lambda: autopilot(cluster)["failure_tolerance"] == 1)
    use_up_inodes(standby)
    wait_for("the standby needs a new file", lambda: write_megabytes(cluster, 4) or "No writes are acknowledged" in standby.process.text())
    wait_for("no node may fail", lambda: autopilot(cluster)["failure_tolerance"] == 0)
    cluster.root.write("sys/step-down", node_id=standby.name).refused(503, "that node ")
    wait_for("status names it", lambda: "inodes" in cluster.nodes[0].cli("status", token=cluster.root.token).stdout, every=0.5)
    state = autopilot(cluster)
    assert not state["healthy"] and state["servers"][standby.name]["cannot_take_over"] == "cannot write to its data directory"

    subprocess.run(["mount", "-o", "remount,nr_inodes=10000", standby.data_dir.parent], check=True)
    wait_for("one node may fail again", lambda: autopilot(cluster)["failure_tolerance"] == 1)


def test_a_lack_of_inodes_counts_as_a_full_disk_before_any_write_fails(nodes: Any, disks: dict[str, Path]) -> None:
    def wait_for_room(node: Node, state: str) -> None:
        wait_for(f"{node.name} is {state}", lambda: node.api("GET", "sys/health").json["disk_space"] == state)

    cluster = start(nodes, disks)
    leader, *standbys = cluster.nodes
    snapshot = cluster.root.read("sys/storage/raft/snapshot").ok(200).raw
    for left, state in ((20, "low"), (100, "enough"), (0, "scarce")):
        for standby in standbys:
            use_up_inodes(standby, left)
            wait_for_room(standby, state)
    wait_for("no node may fail", lambda: autopilot(cluster)["failure_tolerance"] == 0)
    cluster.root.request("POST", "sys/storage/raft/snapshot", raw=snapshot).refused(503, "too few standbys")
    wait_for("status names the cause", lambda: "0 inodes left" in leader.cli("status", token=cluster.root_token).stdout, every=0.5)

    use_up_inodes(standbys[0], 100)
    use_up_inodes(leader, 20)
    wait_for("the node with inodes leads", standbys[0].is_leader)


def test_a_restore_needs_room_on_a_majority_and_its_refusal_stops_no_writes(nodes: Any, disks: dict[str, Path]) -> None:
    def restore(snapshot: bytes) -> Answer:
        return cluster.root.request("POST", "sys/storage/raft/snapshot", raw=snapshot, timeout=30)

    cluster = start(nodes, disks)
    small = cluster.root.read("sys/storage/raft/snapshot").ok(200).raw
    write_megabytes(cluster, 20)
    large = cluster.root.read("sys/storage/raft/snapshot").ok(200).raw
    for standby in cluster.nodes[1:]:
        wait_for("its state is on disk", lambda node=standby: (node.data_dir / "state/data.mdb").stat().st_size > len(large))
        leave(standby, len(large), "low")
    wait_unfit(cluster, *cluster.nodes[1:])
    refusal = restore(large).refused(503, "nothing was changed: too few standbys")
    assert b"may have been done" not in refusal.raw
    cluster.root.write("cubbyhole/after", x="1").ok(204)
    leave(cluster.nodes[0], LOW + len(large) // 2, "enough")
    refusal = cluster.root.read("sys/storage/raft/snapshot").refused(503, "a snapshot needs up to")
    assert b"may have been done" not in refusal.raw
    leave(cluster.nodes[0], 5 * LOW, "enough")

    restore(small).ok(204)  # low space alone does not prevent a restore
    leave(cluster.nodes[2], 4 * LOW, "enough")
    wait_unfit(cluster, cluster.nodes[1])
    restore(large).ok(204)


@pytest.mark.exhaustive
def test_a_restore_is_abandoned_if_the_standbys_run_short_of_space_after_it_began(nodes: Any, disks: dict[str, Path]) -> None:
    cluster = start(nodes, disks, env=holdable("restore.records"))
    write_megabytes(cluster, 20)
    snapshot = cluster.root.read("sys/storage/raft/snapshot").ok(200).raw
    with Hold(cluster.nodes[0], "restore.records") as hold:
        restoring = hold.catch(cluster.root.request, "POST", "sys/storage/raft/snapshot", raw=snapshot, timeout=60)
        for standby in cluster.nodes[1:]:
            leave(standby, LOW - 2 * MIB, "low")
        wait_unfit(cluster, *cluster.nodes[1:])
    restoring.result().refused(503, "nothing was changed: too few standbys")
    cluster.root.write("cubbyhole/after", x="1").ok(204)
