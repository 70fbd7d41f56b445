# SPDX-License-Identifier: Apache-2.0
"""A cluster of a released version is upgraded to this version, node by node, with all its data."""
import re

import pytest

from lib import released, settings
from lib.faults import Faults
from lib.levels import exhaustive_except
from lib.process import wait_for

pytestmark = [pytest.mark.coffer_only, pytest.mark.long]
only_first = pytest.mark.parametrize("release", [pytest.param(released.FIRST, marks=pytest.mark.exhaustive)])


@pytest.fixture(params=exhaustive_except(released.MIXED, released.PREVIOUS))
def release(request):
    return request.param


@pytest.fixture
def old(nodes, release):
    cluster = nodes.cluster(3, binary=released.binary(release), config_extra="request_forwarding = true").ready()
    cluster.root.write("sys/mounts/kv", type="kv").ok(204)
    cluster.root.write("sys/mounts/transit", type="transit").ok(204)
    cluster.root.write("transit/keys/k").ok()
    return cluster


def upgrade(cluster, node):
    run(cluster, node, settings.coffer_bin())


def run(cluster, node, binary):
    node.stop()
    node.binary = binary
    node.start()
    node.unseal(cluster.keys)
    wait_for("it follows", lambda: node.health() in (200, 429))


def test_a_released_cluster_is_upgraded_node_by_node_and_keeps_all_it_has(old):
    sealed = old.root.write("transit/encrypt/k", plaintext="YQ==").ok(200).data["ciphertext"]
    token = old.root.write("auth/token/create", policies=["default"], ttl="1h").ok(200).auth["client_token"]
    for number, node in enumerate(old.nodes):
        old.root.write(f"kv/{number}", value=number).ok(204)
        upgrade(old, node)
        assert [old.root.read(f"kv/{n}").ok(200).data["value"] for n in range(number + 1)] == list(range(number + 1))
    assert old.root.write("transit/decrypt/k", ciphertext=sealed).ok(200).data["plaintext"] == "YQ=="
    assert old.wait_leader().client(token).read("auth/token/lookup-self").ok(200).data["policies"] == ["default"]


def test_old_and_new_nodes_lead_in_turn_and_forward_to_each_other(old):
    former, upgraded = old.wait_leader(), old.standbys()[0]
    upgrade(old, upgraded)
    for turn, leader in enumerate((upgraded, former)):
        old.hand_over(leader)
        for node in old.nodes:
            wait_for("it knows the leader", lambda n=node, to=leader: n.api("GET", "sys/leader").json["leader_address"] == to.address)
            node.root.write(f"kv/{node.name}", value=turn).ok(204)
            assert [other.root.read(f"kv/{node.name}").ok(200).data["value"] for other in old.nodes] == [turn] * 3


@only_first
def test_there_are_no_namespaces_before_the_last_node_is_upgraded(old):
    for node in old.nodes:
        assert old.root.write("sys/namespaces/team1").status != 200
        upgrade(old, node)
    wait_for("the cluster knows namespaces", lambda: old.root.write("sys/namespaces/team1").status == 200)
    old.root.write("team1/sys/mounts/kv", type="kv").ok(204)
    old.root.write("team1/kv/a", value=1).ok(204)
    old.wait_leader().kill()
    assert old.root.read("team1/kv/a").ok(200).data["value"] == 1


def test_until_the_last_node_is_upgraded_each_can_go_back_with_its_log(old, release):
    first, second = old.standbys()
    for node in (first, second):
        upgrade(old, node)
    old.root.write("kv/a", value=1).ok(204)
    assert list((first.data_dir / "raft/log").glob("*.log"))
    for node in (first, second):
        run(old, node, released.binary(release))
    old.root.write("kv/b", value=2).ok(204)
    old.wait_leader().kill()  # now only the logs of `first` and `second` remain
    assert [old.root.read(f"kv/{name}").ok(200).data["value"] for name in "ab"] == [1, 2]
    upgrade(old, first)
    old.root.write("kv/c", value=3).ok(204)


@only_first
def test_a_node_that_was_killed_goes_back_once_the_new_version_has_stopped_by_itself(old, release):
    node = old.standbys()[0]
    upgrade(old, node)
    node.kill()
    node.binary = released.binary(release)
    node.launch()
    wait_for("it refuses", lambda: not node.process.is_running())
    assert re.search(r"raft/log/data.mdb is missing", node.log_file.read_text())
    upgrade(old, node)
    run(old, node, released.binary(release))


@only_first
def test_a_sealed_node_on_a_slow_disk_leaves_its_log_for_the_old_version(old, release) -> None:
    node = old.standbys()[0]
    node.stop()
    faults = Faults(node.folder)
    node.env.update(faults.env())
    node.binary = settings.coffer_bin()
    node.start()
    faults.delay("sync", 2500, "raft/log/former")
    node.stop()
    faults.clear()
    assert "Ended at once" not in node.process.text()
    run(old, node, released.binary(release))


def test_after_the_upgrade_a_removed_node_is_out_and_the_old_program_refuses_only_a_newer_format(old, release):
    for node in old.nodes:
        upgrade(old, node)
    wait_for("members are listed with their keys", lambda: old.root.write("kv/exact", value=1.5).status == 204)
    removed = old.standbys()[0]
    old.root.write("sys/storage/raft/remove-peer", server_id=removed.name).ok(204)
    peers = old.root.read("sys/storage/raft/configuration").ok(200).data["config"]["servers"]
    assert removed.name not in [peer["node_id"] for peer in peers]
    stays = next(node for node in old.standbys() if node is not removed)
    written, readable = max(peer["format"] for peer in peers), released.FORMATS[release]
    if written == readable:
        run(old, stays, released.binary(release))
        old.hand_over(stays)
        assert old.read_after_election("kv/exact").data == {"value": 1.5}
        return
    stays.stop()
    stays.binary = released.binary(release)
    stays.launch()
    wait_for("it ends", lambda: not stays.process.is_running())
    assert re.search(rf"form(at)? {written}.*reads form(at)?s up to {readable}", stays.log_file.read_text())
