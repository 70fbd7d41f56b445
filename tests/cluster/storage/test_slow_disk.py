# SPDX-License-Identifier: Apache-2.0
"""A disk that hangs or is slow, and stays so while requests arrive."""
import concurrent.futures
import contextlib
import pathlib
import subprocess
from collections.abc import Iterator
from typing import Any

import pytest

from lib import settings
from lib.client import NoAnswer
from lib.cluster import Cluster
from lib.node import Node
from lib.process import wait_for

pytestmark = [pytest.mark.coffer_only, pytest.mark.elections]

# Longer than any write may take before its disk counts as slow.
SLOW_MS = 1500 if settings.PATIENCE == 1 else 3000


@pytest.fixture
def ext4(tmp_path: pathlib.Path) -> Iterator[pathlib.Path]:
    """A file system of its own, which can be frozen."""
    image, folder = tmp_path / "ext4.img", tmp_path / "ext4"
    folder.mkdir()
    with open(image, "wb") as file:
        file.truncate(128 << 20)
    for command in (["mkfs.ext4", "-q", image], ["mount", "-o", "loop", image, folder]):
        if subprocess.run(command, capture_output=True, check=False).returncode != 0:
            pytest.skip("no ext4 can be mounted here")
    yield folder
    subprocess.run(["umount", "-l", folder], check=False)


@contextlib.contextmanager
def frozen(folder: pathlib.Path) -> Iterator[None]:
    assert folder.is_mount()
    subprocess.run(["fsfreeze", "--freeze", folder], check=True)
    try:
        yield
    finally:
        subprocess.run(["fsfreeze", "--unfreeze", folder], check=True)


def led_from(nodes, folder: pathlib.Path) -> tuple[Cluster, Node]:
    """Returns a cluster of three nodes, and its leader, whose data is in this folder."""
    cluster = nodes.cluster(0)
    leader = cluster.add_node("node1", data_dir=folder / "data")
    cluster.add_node("node2")
    cluster.add_node("node3")
    cluster.ready().hand_over(leader)
    cluster.root.write("cubbyhole/a", x="0").ok(204)
    return cluster, leader


def takes_write(node: Node) -> bool:
    with contextlib.suppress(NoAnswer):
        return node.health() == 200 and node.root.write("cubbyhole/a", x="2").status == 204
    return False


def successor(cluster: Cluster, old: Node, timeout: float) -> Node:
    others = [node for node in cluster.running() if node is not old]
    return wait_for("another node takes writes", lambda: next(filter(takes_write, others), None), timeout)


def slow_nodes(node: Node) -> set[str]:
    gauges = node.root.read("sys/metrics").ok(200).json["Gauges"]
    return {gauge["Labels"]["node_id"] for gauge in gauges if gauge["Name"] == "coffer.raft.disk_slow" and gauge["Value"]}


@pytest.mark.needs_root
def test_a_leader_whose_disk_is_frozen_hands_over_and_is_named(nodes, ext4: pathlib.Path) -> None:
    cluster, old = led_from(nodes, ext4)
    with concurrent.futures.ThreadPoolExecutor() as pool, frozen(ext4):
        written = pool.submit(old.root.write, "cubbyhole/a", x="1")
        new = successor(cluster, old, timeout=5)
        answer = written.result(timeout=5)
        assert answer.status == 503 and "may have been done" in answer.errors[0], answer
        health = old.client().read("sys/health", standbyok=True)
        assert health.status == 503 and health.json["disk_slow"] is True
        assert old.root.read("cubbyhole/a").status == 503
        assert "slow" in old.cli("status").stdout
        state = new.root.read("sys/storage/raft/autopilot/state").ok(200).data
        assert state["healthy"] is False and state["servers"]["node1"]["disk_slow"] is True
        assert slow_nodes(new) == {"node1"}
        assert "the disk of this node is slow" in old.process.text()
        assert "the disk of node node1 is slow" in new.process.text()
    wait_for("it is a standby", lambda: old.health() == 429)
    cluster.wait_level()


@pytest.mark.needs_root
def test_a_leader_with_a_frozen_disk_steps_down_when_it_is_told_to(nodes, ext4: pathlib.Path) -> None:
    cluster, old = led_from(nodes, ext4)
    with frozen(ext4):
        old.client(cluster.root_token, timeout=5).write("sys/step-down").ok(204)
        successor(cluster, old, timeout=5)
        wait_for("it fails its health check", lambda: old.health() == 503)


def test_a_leader_whose_flushes_are_slow_hands_over(nodes) -> None:
    cluster = nodes.cluster(3, faults=True).ready()
    old = cluster.wait_leader()
    old.faults.delay("sync", SLOW_MS, "/data/")
    old.root.write("cubbyhole/a", x="1")
    successor(cluster, old, timeout=5)
    old.faults.clear()


def test_a_leader_stays_where_all_disks_are_equally_slow(nodes) -> None:
    cluster = nodes.cluster(3, faults=True).ready()
    leader = cluster.wait_leader()
    for node in cluster.nodes:
        node.faults.delay("sync", SLOW_MS, "/data/")
    leader.root.write("cubbyhole/a", x="1").ok(204)
    assert cluster.leader() is leader and slow_nodes(leader) == set()
    for node in cluster.nodes:
        node.faults.clear()


def test_a_leader_is_elected_though_a_flush_takes_longer_than_an_election_timeout(nodes) -> None:
    cluster = nodes.cluster(3, faults=True).ready()
    old, others = cluster.wait_leader(), cluster.standbys()
    for node in others:
        node.faults.delay("sync", 500 if settings.PATIENCE == 1 else 1500, "/data/")
    old.kill()
    new = wait_for("one is elected", lambda: next((n for n in others if "was elected" in n.process.text()), None), 10)
    assert "flushing the vote to disk took" in new.process.text()
    successor(cluster, old, timeout=10)
    for node in others:
        node.faults.clear()


def test_a_slow_standby_gets_the_state_once_and_then_catches_up_from_the_log(nodes) -> None:
    cluster = nodes.cluster(3, env={"COFFER_FAILPOINTS": "raft.keep_little=error"}).ready()
    root, standby = cluster.root, cluster.standbys()[0]
    standby.stop()
    cluster.outrun_log()
    earlier = len(standby.process.text())
    standby.env["COFFER_FAILPOINTS"] = "raft.before_append=sleep:500"
    standby.start()

    def written() -> int:
        root.write("cubbyhole/a", x="1").ok(204)
        return root.read("sys/leader").json["raft_committed_index"]

    def confirmed() -> int:
        return root.read("sys/storage/raft/autopilot/state").ok(200).data["servers"][standby.name]["last_index"]
    wait_for("it gets the state", lambda: "receiving the state" in standby.process.text()[earlier:])
    goal = max(written() for _ in range(150))
    wait_for("it catches up", lambda: written() and confirmed() >= goal)
    assert standby.process.text()[earlier:].count("receiving the state") == 1


def test_a_sealed_node_on_a_slow_disk_closes_its_files_before_it_exits(nodes: Any) -> None:
    [node] = nodes.cluster(1, faults=True).ready().nodes
    node.faults.delay("sync", 2500, "state/data.mdb")  # longer than a sealed node waits for its work to end
    node.root.write("cubbyhole/a", x="1").ok(204)
    node.root.write("sys/seal").ok(204)
    node.stop()
    assert "Ended at once" not in node.process.text()
