# SPDX-License-Identifier: Apache-2.0
"""Subscriptions in a cluster: on standbys, across changes of leader, and during an upgrade."""
import contextlib
import pathlib
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest

from lib import released
from lib.cluster import Cluster
from lib.events import MAY_SUBSCRIBE, RawSubscriber, Subscriber, last_event_id, metadata, subscribe_rule
from lib.node import Node
from lib.process import wait_for
from lib.tenants import create_sealable

pytestmark = pytest.mark.coffer_only

FORWARDING = "request_forwarding = true"


def with_kv(cluster: Cluster) -> Cluster:
    cluster.ready().root.write("sys/mounts/kv", type="kv", options={"version": "2"}).ok(204)
    return cluster


def put(cluster: Cluster, name: str) -> None:
    cluster.root.write(f"kv/data/{name}", data={"x": "1"}).ok(200)


@pytest.fixture(scope="module")
def three(shared_nodes: Any) -> Cluster:
    return with_kv(shared_nodes.cluster(3, config_extra=FORWARDING))


@pytest.fixture
def subscribers(three: Cluster) -> Iterator[list[Subscriber]]:
    """One subscriber on each node, in the order of the nodes."""
    with contextlib.ExitStack() as stack:
        yield [stack.enter_context(Subscriber(node.root, namespaces="*")) for node in three.nodes]


@pytest.mark.sanitized
def test_every_node_tells_the_same_events_across_a_change_of_leader(three: Cluster, subscribers: list[Subscriber]) -> None:
    put(three, "before")
    three.step_down_to(heir := three.standbys()[0])
    heir.wait_active()
    put(three, "after")
    events = [[subscriber.next(), subscriber.next()] for subscriber in subscribers]
    assert [metadata(event)["path"] for event in events[0]] == ["kv/data/before", "kv/data/after"]
    assert [{event.pop("source") for event in told} for told in events] == [{f"vault://{node.name}"} for node in three.nodes]
    assert events[0] == events[1] == events[2]


def test_a_client_of_a_dead_leader_resumes_on_another_node(three: Cluster, subscribers: list[Subscriber]) -> None:
    put(three, "seen")
    assert [subscriber.paths(1) for subscriber in subscribers] == [["kv/data/seen"]] * 3
    dead = three.kill_leader()
    put(three, "missed")
    lost = subscribers.pop(three.nodes.index(dead))
    with Subscriber(three.standbys()[0].root, after=lost.last_id) as resumed:
        assert [subscriber.paths(1) for subscriber in (resumed, *subscribers)] == [["kv/data/missed"]] * 3
    three.revive(dead)
    three.wait_level()


def test_a_standby_takes_a_new_token_and_notices_its_revocation(three: Cluster) -> None:
    three.root.write("sys/policies/acl/listener", policy=MAY_SUBSCRIBE + subscribe_rule("kv/data/mine")).ok(204)
    standby = three.standbys()[0]
    token = standby.root.write("auth/token/create", policies=["listener"]).ok(200).auth["client_token"]
    with Subscriber(standby.client(token)) as subscriber:
        put(three, "others")
        put(three, "mine")
        assert subscriber.paths(1) == ["kv/data/mine"]
        three.root.write("auth/token/revoke", token=token).ok(204)
        assert subscriber.closed()[0] == 1008


def test_a_standby_follows_a_rotation_and_tells_the_events_of_a_namespace_with_its_own_seal(three: Cluster) -> None:
    create_sealable(three.root, "team")
    three.root.write("team/sys/mounts/kv", type="kv", options={"version": "2"}).ok(204)
    start = last_event_id(three.root)
    for namespace in ("", "team/"):
        three.root.write(f"{namespace}sys/rotate").ok(204)
        three.root.write(f"{namespace}kv/data/rotated", data={}).ok(200)
    with Subscriber(three.standbys()[0].root, namespaces="team", after=start) as subscriber:
        assert subscriber.paths(2) == ["kv/data/rotated", "team/kv/data/rotated"]


def test_a_standby_that_does_not_forward_redirects_to_wss_and_serves_only_browsers(nodes: Any) -> None:
    leader, standby = nodes.cluster(2).ready().nodes
    with RawSubscriber(standby.root, namespaces="a") as asked:
        assert asked.status == 307
        assert asked.headers["Location"] == f"wss://{leader.host}:{leader.port}/v1/sys/events/subscribe/kv*?json=true&namespaces=a"
    with RawSubscriber(standby.root, headers={"Sec-WebSocket-Protocol": "coffer.events"}) as browser:
        assert browser.status == 101


def test_a_standby_tells_nothing_that_the_leader_could_not_read_yet(nodes: Any, tmp_path: pathlib.Path) -> None:
    cluster = nodes.cluster(0, config_extra=FORWARDING)
    hold = tmp_path / "hold"
    leader = cluster.add_node("node1", env={"COFFER_FAILPOINTS": f"raft.applier=hold:{hold}"})
    standby = cluster.add_node("node2")
    with Subscriber(with_kv(cluster).standbys()[0].root) as subscriber, ThreadPoolExecutor() as pool:
        def applied(node: Node) -> int:
            return node.client().read("sys/leader").json["raft_applied_index"]
        hold.touch()
        write = pool.submit(leader.root.write, "kv/data/large", data={"x": "x" * 32768})  # too large for the raft thread to apply
        wait_for("the standby is ahead", lambda: applied(standby) > applied(leader))
        with pytest.raises(TimeoutError):
            subscriber.next(timeout=0.5)
        hold.unlink()
        assert subscriber.paths(1) == ["kv/data/large"]
        write.result().ok(200)
        leader.kill()
        assert subscriber.closed() == (1001, "this node has been out of touch with a leader for 10 s")


@pytest.mark.upgrades
def test_changes_to_the_data_of_a_release_without_events_have_events(nodes: Any) -> None:
    cluster = with_kv(nodes.cluster(1, binary=released.binary(released.FIRST)))
    put(cluster, "old")
    [new] = cluster.nodes
    new.upgrade()
    with Subscriber(new.root) as subscriber:
        put(cluster, "old")
        assert metadata(subscriber.next())["current_version"] == "2"
    assert new.root.read("kv/data/old", version=1).ok(200).data["data"] == {"x": "1"}
