# SPDX-License-Identifier: Apache-2.0
"""Subscriptions that a node refuses or closes: too many sockets, a log that is too short, a restore, a seal, a shutdown."""
import contextlib
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest

from lib.events import MAY_SUBSCRIBE_IN_VAIN, RawSubscriber, Subscriber, last_event_id, metadata, refusal
from lib.node import Node
from lib.process import wait_for
from lib.tenants import administrator

pytestmark = pytest.mark.coffer_only


def start(nodes: Any, failpoints: str = "") -> Node:
    node = nodes.node(env={"COFFER_FAILPOINTS": failpoints})
    node.start()
    node.ready().root.write("sys/mounts/kv", type="kv", options={"version": "2"}).ok(204)
    return node


def test_sockets_are_limited_for_each_client_each_tenant_and_the_node(nodes: Any) -> None:
    root = start(nodes, "events.few_sockets=error").root
    first, other = administrator(root, "a"), administrator(root, "b")
    second = administrator(first, "below")
    for admin in first, other, second:
        admin.write("sys/policies/acl/admin", policy=MAY_SUBSCRIBE_IN_VAIN).ok(204)
    with contextlib.ExitStack() as sockets:
        for client, count, error in ((first, 2, "a client may have at most 2 "), (second, 1, "a tenant may have at most 3 "),
                                     (other, 2, "a client may have at most 2 "), (root, 1, "a node serves at most 6 ")):
            opened = [sockets.enter_context(Subscriber(client)) for _ in range(count)]
            status, said = refusal(client)
            assert status == 429 and said.startswith(error)
        opened[0].socket.close()
        wait_for("its place is free", lambda: sockets.enter_context(RawSubscriber(root)).status == 101)


@pytest.mark.sanitized
def test_clients_that_resume_from_near_and_far_while_others_write_get_each_event_once(nodes: Any) -> None:
    """The messages are so large that queues fill up, even in the middle of a log entry."""
    root, writes = start(nodes, "events.short_near=error").root, 150
    first = last_event_id(root)

    def write(number: int) -> None:
        root.write(f"kv/data/{'<' * 1000}/{number}", data={}).ok(200)

    def follow(events_on_a_socket: int) -> list[int]:
        after, numbers = first, []
        while len(numbers) < writes:
            with RawSubscriber(root, after=after) as subscriber:
                for event in subscriber.events(min(events_on_a_socket, writes - len(numbers))):
                    after = event["id"]
                    numbers.append(int(metadata(event)["path"].rpartition("/")[2]))
        return numbers

    with ThreadPoolExecutor(3) as readers, ThreadPoolExecutor(8) as writers:
        list(writers.map(write, range(writes // 2)))
        told = readers.map(follow, (10, 40, writes))
        list(writers.map(write, range(writes // 2, writes)))
        one, *others = told
    assert sorted(one) == list(range(writes)) and others == [one, one]


def test_an_event_that_the_log_no_longer_has_is_gone(nodes: Any) -> None:
    root = start(nodes, "raft.keep_little=error").root
    old = last_event_id(root)

    def is_gone() -> bool:
        for _ in range(20):
            root.write("cubbyhole/filler", x="1").ok(204)
        with RawSubscriber(root, after=old) as subscriber:
            return subscriber.status == 410
    wait_for("the log is trimmed", is_gone)
    assert "no longer reaches back" in refusal(root, after=old)[1]


@pytest.mark.sanitized
def test_replay_goes_on_across_a_restart_and_a_rotation_but_not_across_a_restore(nodes: Any) -> None:
    node = start(nodes)
    snapshot = node.root.read("sys/storage/raft/snapshot").ok(200).raw
    with Subscriber(node.root) as subscriber:
        before = subscriber.last_id
        node.root.write("kv/data/a", data={}).ok(200)
        node.root.write("sys/rotate").ok(204)
        node.root.write("kv/data/b", data={}).ok(200)
        assert subscriber.paths(2) == ["kv/data/a", "kv/data/b"]
        node.restart()
        assert subscriber.closed()[0] == 1001
    node.unseal()
    node.wait_active()
    with Subscriber(node.root, after=before) as subscriber:
        assert subscriber.paths(2) == ["kv/data/a", "kv/data/b"]
        node.root.request("POST", "sys/storage/raft/snapshot", raw=snapshot).ok(204)
        assert subscriber.closed() == (4410, "a snapshot was restored")
    node.wait_active()
    assert refusal(node.root, after=subscriber.last_id)[0] == 410
    node.restart()
    node.unseal()
    node.wait_active()
    with Subscriber(node.root, after=subscriber.last_id) as subscriber:
        assert subscriber.closed() == (4410, "a snapshot was restored")


@pytest.mark.needs_root
def test_a_seal_closes_the_sockets_and_wipes_their_tokens_and_events(nodes: Any) -> None:
    node = start(nodes)
    node.root.write("sys/policies/acl/listener", policy=MAY_SUBSCRIBE_IN_VAIN).ok(204)
    batch = node.root.write("auth/token/create", type="batch", policies=["listener"]).ok(200).auth["client_token"]
    with Subscriber(node.root) as subscriber, Subscriber(node.client(batch)) as other:
        node.root.write("kv/data/a-telling-name", data={}).ok(200)
        subscriber.next()
        node.root.write("sys/seal").ok(204)
        assert [subscriber.closed(), other.closed()] == [(1001, "the node is sealed")] * 2
        assert not node.process.find_in_memory([batch.encode(), b'"data_path":"kv/data/a-telling-name'])
    assert refusal(node.root)[0] == 503
