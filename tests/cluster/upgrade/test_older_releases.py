# SPDX-License-Identifier: Apache-2.0
"""Releases before the previous one do not run beside this version. Their clusters are stopped, and started as this version.

In CI, the previous release plays an older one: it reports, writes and decodes one format less."""
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import pytest

from lib import released, settings
from lib.client import Answer
from lib.cluster import Cluster
from lib.node import Node
from lib.process import wait_for
from lib.sites import Site

pytestmark = [pytest.mark.coffer_only, pytest.mark.long]

FLOOR = released.FORMATS[released.PREVIOUS]
BOTH_WAYS = f"Either upgrade in steps, all nodes to {released.VERSIONS[released.PREVIOUS]} first, or stop all nodes"
SECRETS = 50


@dataclass
class Old:
    commit: str

    @property
    def options(self) -> dict[str, Any]:
        pretended = {"COFFER_TEST_FORMAT": str(FLOOR - 1)} if self.commit == released.PREVIOUS else {}
        return {"binary": released.binary(self.commit), "env": pretended}


def releases(*versions: str) -> Callable[..., Any]:
    commits = {version: commit for commit, version in released.VERSIONS.items()}
    real = [pytest.param(Old(commits[version]), id=version, marks=pytest.mark.upgrades) for version in versions]
    return pytest.mark.parametrize("old", [pytest.param(Old(released.PREVIOUS), id="pretended"), *real])


def filled(nodes: Any, old: Old, size: int = 3) -> Cluster:
    cluster: Cluster = nodes.cluster(size, **old.options).ready()
    cluster.root.write("sys/mounts/kv", type="kv").ok(204)
    for number in range(SECRETS):
        cluster.root.write(f"kv/{number}", value=number).ok(204)
    return cluster


def assert_whole(cluster: Cluster) -> None:
    assert [cluster.read_after_election(f"kv/{n}").ok(200).data["value"] for n in range(SECRETS)] == list(range(SECRETS))


def start_as(cluster: Cluster, old: Old | None, *stopped: Node) -> None:
    """Starts the nodes with an old release, or with this version."""
    for node in stopped:
        node.env = {name: value for name, value in node.env.items() if name != "COFFER_TEST_FORMAT"} | (old.options["env"] if old else {})
        node.binary = old.options["binary"] if old else settings.coffer_bin()
    cluster.revive(*stopped)


def wait_refusal(node: Node, of: Node) -> None:
    def is_logged() -> bool:
        return any(f"node {of.name} (version " in line and BOTH_WAYS in line for line in node.process.text().splitlines())
    wait_for(f"{node.name} refuses {of.name}", is_logged)


def applied(node: Node) -> int:
    return int(node.api("GET", "sys/leader").json["raft_applied_index"])


def try_to_join(cluster: Cluster, node: Node) -> Answer:
    node.start()
    node.api("POST", "sys/storage/raft/join", leader_api_addr=cluster.nodes[0].address,
             leader_ca_cert=cluster.authority.ca_file.read_text()).ok(200)
    return node.client(timeout=120).write("sys/unseal", key=cluster.keys.shares[0])


@releases("2.0.0", "2.4.0")
def test_three_stopped_nodes_start_as_this_version_and_each_has_all_data(nodes: Any, old: Old) -> None:
    cluster = filled(nodes, old)
    cluster.root.write("sys/mounts/transit", type="transit").ok(204)
    cluster.root.write("transit/keys/k").ok()
    ciphertext = cluster.root.write("transit/encrypt/k", plaintext="YQ==").ok(200).data["ciphertext"]
    token = cluster.root.write("auth/token/create", policies=["default"], ttl="1h").ok(200).auth["client_token"]
    cluster.stop()
    start_as(cluster, None, *cluster.nodes)
    for node in cluster.nodes:
        cluster.hand_over(node)
        assert_whole(cluster)
        assert cluster.root.write("transit/decrypt/k", ciphertext=ciphertext).ok(200).data["plaintext"] == "YQ=="
        assert node.client(token).read("auth/token/lookup-self").ok(200).data["policies"] == ["default"]
    for node in cluster.nodes:
        wait_for("the members' keys are listed", lambda n=node: b" key=" in (n.data_dir / "raft/log/00000001.log").read_bytes())


@releases("2.0.0", "2.4.0")
def test_a_node_that_missed_the_stop_and_start_is_refused_until_it_is_upgraded(nodes: Any, old: Old) -> None:
    cluster = filled(nodes, old)
    late, *others = cluster.nodes
    cluster.stop()
    start_as(cluster, None, *others)
    cluster.root.write("kv/new", value=1).ok(204)
    start_as(cluster, old, late)
    wait_refusal(cluster.wait_leader(), of=late)
    before = applied(late)
    cluster.hand_over(next(node for node in others if node is not cluster.wait_leader()))
    cluster.root.write("kv/new", value=2).ok(204)
    assert 0 < cluster.members()[late.name]["format"] < FLOOR
    assert applied(late) == before and late.health() != 200
    late.stop()
    start_as(cluster, None, late)
    cluster.hand_over(late)
    assert_whole(cluster)
    assert cluster.root.read("kv/new").ok(200).data == {"value": 2}


@releases("2.5.0")
def test_nothing_is_written_in_an_older_format_while_a_member_is_silent(nodes: Any, old: Old) -> None:
    cluster = filled(nodes, old)
    cluster.stop()
    start_as(cluster, None, *cluster.nodes[:2])
    cluster.root.write("kv/new", value=1).ok(204)
    writer = cluster.wait_leader()
    cluster.stop()
    writer.binary, writer.env = old.options["binary"], writer.env | old.options["env"]
    writer.launch()
    wait_for("the old release ends", lambda: not writer.process.is_running())
    assert f"in format {FLOOR}; this version reads formats up to" in writer.process.text()


@releases("2.5.0")
@pytest.mark.elections
def test_one_new_node_among_old_ones_is_refused_never_leads_and_can_go_back(nodes: Any, old: Old) -> None:
    cluster = filled(nodes, old)
    new, behind, third = cluster.wait_leader(), *cluster.standbys()
    behind.stop()
    cluster.root.write("kv/last", value=1).ok(204)
    cluster.stop()
    start_as(cluster, None, new)
    start_as(cluster, old, behind)  # of these two, only the new node has the log to be elected
    wait_refusal(new, of=behind)
    time.sleep(3)  # ten election timeouts
    assert cluster.leader() is None
    start_as(cluster, old, third)
    before = applied(new)
    cluster.root.write("kv/beside", value=2).ok(204)
    wait_refusal(new, of=third)
    assert applied(new) == before and new.api("GET", "sys/leader").json["leader_address"] == ""
    new.stop()
    start_as(cluster, old, new)
    cluster.hand_over(new)
    assert_whole(cluster)
    assert [cluster.root.read(f"kv/{name}").ok(200).data["value"] for name in ("last", "beside")] == [1, 2]


@releases("2.0.0", "2.5.0")
def test_a_new_node_does_not_join_old_ones(nodes: Any, old: Old) -> None:
    cluster = nodes.cluster(1, **old.options).ready()
    try_to_join(cluster, nodes.node(name="late")).refused(400, BOTH_WAYS)
    assert list(cluster.members()) == ["node1"]


@releases("2.0.0", "2.5.0")
def test_an_old_node_does_not_join_new_ones(nodes: Any, old: Old) -> None:
    cluster = nodes.cluster(1).ready()
    assert BOTH_WAYS in try_to_join(cluster, nodes.node(name="late", **old.options)).errors[0]
    assert BOTH_WAYS in cluster.nodes[0].process.text() and list(cluster.members()) == ["node1"]


@releases()
def test_a_refused_member_is_replaced_under_its_name(nodes: Any, old: Old) -> None:
    cluster = filled(nodes, old)
    late, *others = cluster.nodes
    cluster.stop()
    start_as(cluster, None, *others)
    start_as(cluster, old, late)
    wait_refusal(cluster.wait_leader(), of=late)
    late.stop()
    fresh = nodes.node(name=late.name)
    fresh.start()
    cluster.join(fresh, through=cluster.wait_leader())
    wait_for("it is the member", lambda: cluster.members()[late.name]["format"] > FLOOR)


@releases("2.0.0", "2.4.0")
def test_a_snapshot_of_an_old_release_is_restored(nodes: Any, old: Old) -> None:
    cluster = filled(nodes, old, size=1)
    [node] = cluster.nodes
    snapshot = node.folder / "old.snap"
    assert node.cli("operator", "raft", "snapshot", "save", str(snapshot), token=cluster.root_token).returncode == 0
    node.stop()
    start_as(cluster, None, node)
    cluster.root.delete("kv/0").ok(204)
    assert node.cli("operator", "raft", "snapshot", "restore", str(snapshot), token=cluster.root_token).returncode == 0
    assert_whole(cluster)


@releases("2.5.0")
def test_a_secondary_refuses_an_old_primary_until_that_is_upgraded(nodes: Any, old: Old) -> None:
    east, west = Site(filled(nodes, old, size=1), "east"), Site(nodes.cluster(1, **old.options).ready(), "west")
    east.dr("primary/enable").ok(204)
    north = Site(nodes.cluster(1).ready(), "north")
    north.use_token(east.token_for(north)).refused(400, BOTH_WAYS)
    west.join(east)
    for site in (west, east):
        site.cluster.stop()
        start_as(site.cluster, None, *site.cluster.nodes)
        wait_for("only an old primary is refused", lambda s=site: ("format" in west.problems()) == (s is west))
    assert BOTH_WAYS in west.leader().process.text()
    east.switch_to(west)
    assert_whole(west.cluster)
