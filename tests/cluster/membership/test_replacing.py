# SPDX-License-Identifier: Apache-2.0
"""Machines that are replaced, are started twice, or come back at other addresses."""
import pathlib
import shutil
import socket
from typing import Any

import pytest

from lib import released, settings
from lib.auto_seal import initialise, says
from lib.cluster import Cluster
from lib.node import Node
from lib.process import wait_for
from lib.static_seal import StaticSeal

pytestmark = pytest.mark.coffer_only

AUTOPILOT = "sys/storage/raft/autopilot/configuration"
ANY_THRESHOLD = {"COFFER_FAILPOINTS": "autopilot.any_threshold=error"}
TAKEN = "belongs to a member that is running"


def retry_join(*targets: Node) -> str:
    return "".join(f'retry_join {{\n leader_api_addr = "{node.address}"\n leader_ca_cert_file = "{node.authority.ca_file}"\n}}\n'
                   for node in targets)


def members(cluster: Cluster, field: str) -> dict[str, Any]:
    """Returns {node ID: field}, which is empty during a change of leader."""
    answer = cluster.root.read("sys/storage/raft/configuration")
    return {one["node_id"]: one[field] for one in answer.data["config"]["servers"]} if answer.status == 200 else {}


def wait_serving(cluster: Cluster) -> None:
    wait_for("a write succeeds", lambda: cluster.root.write("cubbyhole/a", x="1").status == 204)


# ---- A new name ----

@pytest.mark.exhaustive
def test_a_node_that_was_down_while_all_others_were_replaced_logs_a_remedy_that_works(nodes: Any) -> None:
    cluster = nodes.cluster(3).ready()
    cluster.root.write(AUTOPILOT, server_stabilization_time="0s").ok(204)
    leader, (stranded, other) = cluster.wait_leader(), cluster.standbys()
    stranded.kill()
    for name in "node4", "node5":
        cluster.join(cluster.add_node(name), through=leader)
    cluster.wait_voters(5)
    for gone in other, leader:
        cluster.root.write("sys/storage/raft/remove-peer", server_id=gone.name).ok(204)
        gone.kill()
    stranded.start()
    wait_for("it says what to do", lambda: "empty its data directory" in stranded.process.text(), timeout=40)
    stranded.kill()
    shutil.rmtree(stranded.data_dir)
    stranded.data_dir.mkdir()
    stranded.start()
    wait_for("the leader has noticed", lambda: cluster.root.read("sys/storage/raft/autopilot/state").data["failure_tolerance"] == 0)
    cluster.join(stranded, through=cluster.wait_leader())
    cluster.wait_voters(3)


@pytest.mark.sanitized
def test_a_replacement_gets_its_vote_while_a_voter_is_dead_and_the_cluster_survives_another_failure(nodes: Any) -> None:
    cluster = nodes.cluster(3, env=ANY_THRESHOLD).ready()
    cluster.root.write(AUTOPILOT, cleanup_dead_servers=True, min_quorum=3, dead_server_last_contact_threshold="3s",
                       server_stabilization_time="1s").ok(204)
    cluster.kill_leader()
    cluster.join(cluster.add_node("node4"), through=cluster.wait_leader())
    wait_for("the live nodes are the voters", lambda: members(cluster, "voter") == {node.name: True for node in cluster.running()})
    cluster.kill_leader()
    wait_serving(cluster)


def test_the_log_says_why_a_dead_voter_stays(nodes: Any) -> None:
    cluster = nodes.cluster(3, env=ANY_THRESHOLD).ready()
    cluster.root.write(AUTOPILOT, cleanup_dead_servers=True, min_quorum=3, dead_server_last_contact_threshold="1s").ok(204)
    why = f"the removal of member {cluster.kill_leader().name} is waiting for a new voter, because of min_quorum"
    wait_for("it is logged", lambda: any(why in node.process.text() for node in cluster.running()))


def test_a_node_of_the_previous_release_can_be_promoted_beside_a_dead_one_and_takes_part_in_elections(nodes: Any) -> None:
    cluster = nodes.cluster(3, binary=released.binary(released.PREVIOUS)).ready()
    upgraded, dead = cluster.standbys()
    cluster.join(cluster.add_node("node4"), non_voter=True)
    upgraded.stop()
    upgraded.binary = settings.coffer_bin()
    cluster.revive(upgraded)
    dead.kill()
    cluster.hand_over(upgraded)
    cluster.root.write("sys/storage/raft/promote", server_id="node4").ok(204)
    cluster.kill_all()
    cluster.revive(upgraded, dead, cluster.nodes[3])
    wait_serving(cluster)


# ---- A name that is taken ----

def add_namesake(cluster: Cluster, member: Node, **options: Any) -> Node:
    namesake = cluster.add_node("namesake", start=False, **options)
    namesake.name = member.name
    namesake.start()
    return namesake


@pytest.mark.sanitized
def test_a_copied_configuration_does_not_throw_out_the_running_member(nodes: Any, tmp_path: pathlib.Path) -> None:
    cluster = nodes.cluster(1, config_extra=StaticSeal(tmp_path / "seal", "k1").stanza())
    cluster.keys = initialise(cluster.nodes[0])
    for name in ("node2", "node3"):
        cluster.add_node(name, storage_extra=retry_join(cluster.nodes[0]))
    cluster.wait_voters(3)
    before = wait_for("the members are listed", lambda: members(cluster, "address"))
    leader, (member, third) = cluster.wait_leader(), cluster.standbys()
    third.kill()
    namesake = add_namesake(cluster, member, storage_extra=retry_join(leader))
    says(namesake, f'the node_id "{member.name}" {TAKEN} at {before[member.name]}')
    assert f"refused to let the node at 127.0.0.1:{namesake.cluster_port} join" in leader.process.text() + member.process.text()
    wait_serving(cluster)
    assert members(cluster, "address") == before


def test_a_member_that_returns_while_its_namesake_is_being_added_keeps_its_place(nodes: Any) -> None:
    cluster = nodes.cluster(3).ready()
    before, leader, member = members(cluster, "address"), cluster.wait_leader(), cluster.standbys()[0]
    member.kill()
    namesake = add_namesake(cluster, member, storage_extra=retry_join(leader))
    wait_for("it has found the cluster", lambda: namesake.status()["initialized"])
    with socket.create_server(("127.0.0.1", namesake.cluster_port)):  # it is admitted, but cannot listen for the leader
        namesake.api("PUT", "sys/unseal", key=cluster.keys.shares[0]).refused(400, "Address already in use")
    cluster.revive(member)
    says(leader, f"{member.name} could not join the cluster")
    namesake.kill()
    cluster.kill_leader()
    wait_serving(cluster)
    assert members(cluster, "address") == before


# ---- New addresses ----

def move(cluster: Cluster, ports: list[tuple[int, int]], targets: list[Node]) -> None:
    cluster.kill_all()
    for node, (port, cluster_port) in zip(cluster.nodes, ports, strict=True):
        node.port, node.cluster_port, node.cluster_addr_port = port, cluster_port, cluster_port
    for node in cluster.nodes:
        node.storage_extra = retry_join(*targets)
    cluster.revive(*cluster.nodes)
    moved = {node.name: f"127.0.0.1:{node.cluster_port}" for node in cluster.nodes}
    wait_for("the new addresses are listed", lambda: members(cluster, "address") == moved)


@pytest.mark.sanitized
def test_nodes_that_all_return_at_new_addresses_find_each_other_through_one_target(cluster: Cluster) -> None:
    move(cluster, [settings.free_port_pair() for _ in cluster.nodes], cluster.nodes[:1])
    _, second, third = cluster.nodes
    says(second, f"the link to node {third.name} at 127.0.0.1:{third.cluster_port} is up")
    cluster.nodes[0].kill()
    wait_serving(cluster)


def test_nodes_that_have_swapped_addresses_find_each_other(cluster: Cluster) -> None:
    ports = [(node.port, node.cluster_port) for node in cluster.nodes]
    move(cluster, ports[1:] + ports[:1], cluster.nodes)
    wait_serving(cluster)


@pytest.mark.sanitized
def test_a_sealed_node_tells_its_own_cluster_address_and_nothing_else(node: Node) -> None:
    node.initialise()
    told = node.client().read("sys/storage/raft/bootstrap/address").ok(200).json
    assert told == {"node_id": node.name, "cluster_addr": f"127.0.0.1:{node.cluster_port}"}
