# SPDX-License-Identifier: Apache-2.0
"""A running node's state is damaged, or differs from its peers' states. This is detected, and repaired from a peer."""
import contextlib
import functools
import os
import pathlib
import re
import subprocess
import threading
from collections.abc import Iterator

import pytest

from lib.client import NoAnswer
from lib.cluster import Cluster
from lib.damage import CHECKSUM, KEY, SECRET, copies_of_secret, flip, state_file
from lib.node import Node
from lib.process import wait_for
from lib.repair import HURRY, REPAIRED, alone_with_secret, exits, read_from, says, serves_secret, with_secret

pytestmark = pytest.mark.coffer_only


def metric(node: Node, name: str) -> float:
    lines = node.root.read("sys/metrics", format="prometheus").ok(200).raw.decode().splitlines()
    return next(float(line.split()[-1]) for line in lines if line.startswith(f"coffer_raft_{name} "))


def compares(cluster: Cluster, slices: int) -> None:
    leader = cluster.wait_leader()
    goal = metric(leader, "state_comparisons_total") + slices
    wait_for("slices are compared", lambda: metric(leader, "state_comparisons_total") >= goal, timeout=30, every=0.2)


@contextlib.contextmanager
def writing(cluster: Cluster) -> Iterator[list[int]]:
    """Writes in the background. Yields the numbers of the acknowledged writes."""
    acknowledged: list[int] = []
    stop = threading.Event()

    def write(first: int) -> None:
        client = cluster.root
        for number in range(first, 10**9, 3):
            if stop.wait(0.01):
                return
            with contextlib.suppress(NoAnswer):
                if client.write(f"kv/n/{number}", n=number).status == 204:
                    acknowledged.append(number)
                else:
                    client = cluster.root
    threads = [threading.Thread(target=write, args=(first,)) for first in range(3)]
    for thread in threads:
        thread.start()
    try:
        wait_for("writes are acknowledged", lambda: acknowledged)
        yield acknowledged
    finally:
        stop.set()
        for thread in threads:
            thread.join()


# ---- Damage ----

@pytest.mark.sanitized
def test_a_leader_with_a_damaged_key_never_says_not_found_and_is_repaired_under_load(nodes) -> None:
    cluster = with_secret(nodes)
    leader = cluster.wait_leader()
    with writing(cluster) as acknowledged:
        flip(state_file(leader))

        def is_repaired() -> bool:
            assert leader.root.read("kv/secret").status != 404
            return REPAIRED in leader.process.text()
        wait_for("it is repaired", is_repaired)
    assert "handing leadership over: the state is damaged" in leader.process.text()
    assert serves_secret(cluster, leader)
    assert set(acknowledged) <= set(map(int, read_from(cluster, leader, "kv/n", list="true")["keys"]))
    assert metric(leader, "state_repairs_total") == 1


def test_a_damaged_node_is_named_and_does_not_vote_and_heals_without_a_leader(nodes, tmp_path: pathlib.Path) -> None:
    hold = tmp_path / "hold"
    cluster = with_secret(nodes, env={"COFFER_FAILPOINTS": f"store.import_chunk=hold:{hold}"})
    leader, (damaged, other) = cluster.wait_leader(), cluster.standbys()
    hold.touch()
    flip(state_file(damaged))
    says(leader, f"the state of node {damaged.name} is damaged")
    health = damaged.client().read("sys/health", standbyok=True)
    assert health.status == 503 and health.json["state_damaged"] is True
    assert "damaged" in damaged.cli("status").stdout
    wait_for("it is unhealthy", lambda: not leader.root.read("sys/storage/raft/autopilot/state").ok(200).data["healthy"])
    assert metric(leader, f'state_damaged{{node_id="{damaged.name}"}}') == 1
    leader.kill()
    says(damaged, "the state of this node is damaged")  # its reason for refusing its vote
    assert other.health() != 200
    hold.unlink()
    says(damaged, REPAIRED)
    assert serves_secret(cluster, damaged)


@pytest.mark.parametrize("at", [KEY - 1, 0, KEY + 100], ids=["name", "directory", "value"])
@pytest.mark.parametrize("method", ["read", "list"])
def test_a_single_node_that_meets_damage_stops_and_says_why(nodes, at: int, method: str) -> None:
    node = alone_with_secret(nodes, env={"COFFER_FAILPOINTS": "scrub.skip_state=error"})
    flip(state_file(node), at if method == "read" or at < KEY else KEY + CHECKSUM)
    with contextlib.suppress(NoAnswer):
        assert (node.root.read("kv/secret") if method == "read" else node.root.list("kv")).status == 500
    log = exits(node)
    assert "data.mdb is damaged" in log and "no other node to take the state from" in log


def test_damage_that_nobody_reads_is_found_but_not_in_pages_that_are_free(nodes) -> None:
    node = alone_with_secret(nodes, env=HURRY)
    former = copies_of_secret(state_file(node))[0][1]
    node.root.write("kv/secret", **SECRET).ok(204)
    node.restart()
    node.unseal()
    node.wait_active()
    offsets = [offset for offset, record in copies_of_secret(state_file(node)) if record == former]
    with open(state_file(node), "r+b", buffering=0) as file:
        assert [os.pwrite(file.fileno(), b"rubbish", offset + 100) for offset in offsets]
    passes = metric(node, "state_scrubs_total")
    wait_for("the file is checked", lambda: metric(node, "state_scrubs_total") >= passes + 2)
    flip(state_file(node), KEY + 100)
    assert "a record does not fit its checksum" in exits(node)


@pytest.mark.needs_root
def test_damage_on_the_disk_is_found_although_the_page_cache_hides_it(nodes, tmp_path: pathlib.Path) -> None:
    image, folder = tmp_path / "ext4.img", tmp_path / "ext4"
    folder.mkdir()
    with open(image, "wb") as file:
        file.truncate(64 << 20)
    for command in (["mkfs.ext4", "-q", "-b", "4096", image], ["mount", "-o", "loop", image, folder]):
        if subprocess.run(command, capture_output=True, check=False).returncode != 0:
            pytest.skip("no ext4 can be mounted here")
    try:
        node = alone_with_secret(nodes, env=HURRY, data_dir=folder / "data")
        cached = copies_of_secret(state_file(node))
        with open(image, "r+b", buffering=0) as file:
            for copy in re.finditer(re.escape(cached[-1][1]), image.read_bytes()):  # some are in unused parts of pages
                os.pwrite(file.fileno(), b"rubbish", copy.start() + 100)
        assert copies_of_secret(state_file(node)) == cached
        assert "a record does not fit its checksum" in exits(node)
    finally:
        subprocess.run(["umount", "-l", folder], check=False)


def test_a_member_that_starts_with_a_damaged_state_takes_that_of_a_peer(nodes) -> None:
    cluster = with_secret(nodes)
    standby = cluster.standbys()[0]
    wait_for("the secret is in the file", lambda: copies_of_secret(state_file(standby)))
    standby.kill()
    flip(state_file(standby))
    cluster.root.write("kv/later", x="1").ok(204)
    cluster.revive(standby)
    assert REPAIRED in standby.process.text()
    assert serves_secret(cluster, standby) and standby.root.read("kv/later").status == 200


def test_a_leader_that_nobody_can_relieve_is_repaired_from_a_non_voter_and_serves_again(nodes) -> None:
    cluster = with_secret(nodes, size=1)
    cluster.join(cluster.add_node("node2"), non_voter=True)
    leader = cluster.nodes[0]
    with writing(cluster) as acknowledged:
        flip(state_file(leader))
        says(leader, REPAIRED)
        before = len(acknowledged)
        wait_for("it takes writes again", lambda: len(acknowledged) > before + 5)
    assert serves_secret(cluster, leader)
    assert set(acknowledged) <= set(map(int, read_from(cluster, leader, "kv/n", list="true")["keys"]))


def test_nodes_that_are_all_damaged_stop_and_say_so(nodes) -> None:
    cluster = with_secret(nodes, size=2, env={"COFFER_FAILPOINTS": "scrub.hurry=error,raft.no_repair=error"})
    for node in cluster.nodes:
        wait_for("the secret is in the file", functools.partial(copies_of_secret, state_file(node)))
    for node in cluster.nodes:
        flip(state_file(node))
    for node in cluster.nodes:
        assert "no node has a sound state" in exits(node)


# ---- States that differ ----

def test_a_leader_that_differs_from_the_majority_hands_over_and_is_repaired(nodes) -> None:
    cluster = with_secret(nodes)
    leader = cluster.wait_leader()
    flip(state_file(leader), KEY + 100, unnoticeably=True)  # in the value: a changed key might not belong in its page
    with writing(cluster):
        says(leader, REPAIRED)
    assert "differs from that of a majority" in leader.process.text()
    assert serves_secret(cluster, leader)
    assert [node for node in cluster.nodes if "receiving the state" in node.process.text()] == [leader]


def test_a_sealed_standby_of_an_idle_cluster_that_differs_is_repaired_despite_a_restart(nodes) -> None:
    cluster = with_secret(nodes)
    standby = cluster.standbys()[0]
    standby.stop()
    flip(state_file(standby), KEY + 100, unnoticeably=True)
    standby.env["COFFER_FAILPOINTS"] = "raft.no_repair=error"
    standby.start()
    says(standby, "differs from that of a majority")
    wait_for("that is written down", (standby.data_dir / "raft/differs").exists)
    standby.restart()
    assert standby.status()["state_damaged"] is True
    del standby.env["COFFER_FAILPOINTS"]
    standby.restart()
    says(standby, REPAIRED)
    standby.unseal(cluster.keys)
    assert serves_secret(cluster, standby) and not (standby.data_dir / "raft/differs").exists()


def test_without_a_majority_nothing_is_decided_until_all_have_answered_and_then_standbys_stop(nodes) -> None:
    cluster = with_secret(nodes)
    leader, (first, second) = cluster.wait_leader(), cluster.standbys()
    second.stop()
    flip(state_file(second), KEY + 100, unnoticeably=True)
    flip(state_file(first), KEY + 200, unnoticeably=True)
    says(leader, "Which is right is decided when more voters take part")
    leader.root.write("kv/more", x="1").ok(204)
    second.launch()
    for node in (first, second):
        assert "no majority of the voters agrees" in exits(node)
    first.launch()
    assert "raft/diverged" in exits(first)


def test_equal_states_raise_no_alarm_whatever_happens_to_them(nodes) -> None:
    failpoints = "scrub.hurry=error,store.compact_always=error,raft.keep_little=error"
    cluster = with_secret(nodes, env={"COFFER_FAILPOINTS": failpoints})
    for number in range(4):  # several slices
        cluster.root.write(f"kv/large/{number}", x="x" * 400_000).ok(204)
    snapshot = cluster.root.read("sys/storage/raft/snapshot").ok(200).raw
    with writing(cluster):
        cluster.outrun_log()
        cluster.join(cluster.add_node("node4"), non_voter=True)
        compares(cluster, 2)
        cluster.root.request("POST", "sys/storage/raft/snapshot", raw=snapshot).ok(204)
        cluster.hand_over(cluster.nodes[1])
        compares(cluster, 4)
    for node in cluster.nodes:
        assert "differ" not in node.process.text() and "damaged" not in node.process.text()
