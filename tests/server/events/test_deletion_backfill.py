# SPDX-License-Identifier: Apache-2.0
"""`delete_version_after` sends its event once, also for secrets of an earlier release, an import or a moved mount."""
import pytest

from lib import released
from lib.client import Client
from lib.events import Subscriber, last_event_id
from lib.importing import run_import, save, started
from lib.node import Bao, Node
from lib.process import wait_for
from lib.remount import move_mount

pytestmark = pytest.mark.coffer_only

HOUR = 3600
ONE_RECORD_A_SECOND = {"COFFER_FAILPOINTS": "events.short_backfill=error"}


def fill(client: Client, keys: list[str]) -> None:
    """Writes `keys`, which will be deleted in an hour, and two more secrets for which no deletion event is pending."""
    client.write("sys/mounts/kv", type="kv-v2").ok()
    wait_for("the mount is ready", lambda: client.write("kv/data/stays", data={}).status == 200)
    client.write("kv/config", delete_version_after="1h").ok()
    for key in *keys, "deleted":
        client.write(f"kv/data/{key}", data={"x": "1"}).ok()
    client.delete("kv/data/deleted").ok()


def restart(members: list[Node], clock_ahead_s: int) -> None:
    """Restarts the nodes with the binary under test. Cluster time follows a clock jump only if all nodes are down during it."""
    for node in members:
        node.stop()
    for node in members:
        node.binary = node.default_binary()
        node.faults.shift_clock(clock_ahead_s)
        node.start()
    for node in members:
        node.unseal()


def assert_deletions(root: Client, after: str, paths: list[str]) -> None:
    with Subscriber(root, "kv-v2/data-delete", namespaces="*", after=after) as subscriber:
        assert sorted(subscriber.paths(len(paths))) == sorted(paths)
        root.read(paths[0]).ok(404)
        last = paths[0].split("/data/")[0] + "/data/stays"
        root.delete(last).ok()
        assert subscriber.paths_before(last) == []


@pytest.mark.upgrades
def test_secrets_of_an_earlier_release_are_told_at_a_full_quota_and_behind_a_seal(nodes) -> None:
    node, many = nodes.released("a63f8f64", faults=True), [f"{i % 3}/{i}" for i in range(300)]
    root = node.root
    root.write("sys/namespaces/team").ok()
    [share] = root.write("sys/namespaces/own", seal='seal "shamir" { shares = 1 threshold = 1 }').ok().data["key_shares"]
    root.write("sys/namespaces/own/unseal", key=share).ok()
    root.within("own").write("sys/namespaces/below").ok()
    keys = {"": ["a", "rewritten"], "team/": many, "own/": ["a"], "own/below/": ["a"]}
    for namespace, names in keys.items():
        fill(root.within(namespace), names)
    root.write("sys/quotas/storage/team", path="team/", max_bytes=1).ok()
    node.upgrade()
    root.write("team/kv/data/more", data={}).refused(429)
    root.write("kv/data/rewritten", data={}).ok()
    after = last_event_id(root)
    restart([node], 2 * HOUR)
    node.wait_active()
    root.write("sys/namespaces/own/unseal", key=share).ok()
    assert_deletions(root, after, [f"{namespace}kv/data/{name}" for namespace, names in keys.items() for name in names])


@pytest.mark.upgrades
def test_the_next_leader_completes_the_scan(nodes) -> None:
    cluster = nodes.cluster(binary=released.binary("a63f8f64"), faults=True, env=ONE_RECORD_A_SECOND,
                            config_extra="request_forwarding = true").ready()
    keys = list("abcdef")
    cluster.root.write("sys/namespaces/team").ok()
    fill(cluster.root.within("team"), keys)
    restart(cluster.nodes, 0)
    after = cluster.read_after_election("sys/events/subscribe/kv*").ok(200).data["last_event_id"]
    restart(cluster.nodes, 2 * HOUR)
    cluster.read_after_election("team/kv/data/a").ok(404)
    with Subscriber(cluster.root, namespaces="team", after=after) as subscriber:
        subscriber.next(timeout=60)
    cluster.kill_leader()
    cluster.read_after_election("team/kv/data/stays").ok(200)
    assert_deletions(cluster.root, after, [f"team/kv/data/{key}" for key in keys])


@pytest.mark.sanitized
@pytest.mark.parametrize("stops", [["team/kv"], ["team/kv", "back"]], ids=["away", "and back"])
def test_secrets_of_a_moved_mount_are_told_at_their_new_path(nodes, stops: list[str]) -> None:
    node = started(nodes.node(faults=True))
    node.root.write("sys/namespaces/team").ok()
    fill(node.root, ["a", "b/c"])
    for source, destination in zip(["kv", *stops], stops, strict=False):
        move_mount(node.root, source, destination)
    after = last_event_id(node.root)
    restart([node], 2 * HOUR)
    node.wait_active()
    assert_deletions(node.root, after, [f"{stops[-1]}/data/{key}" for key in ("a", "b/c")])


def test_imported_secrets_are_told(nodes) -> None:
    bao, node = started(nodes.node(cls=Bao)), started(nodes.node(faults=True))
    fill(bao.root, ["a"])
    done = run_import(node, bao, save(bao))
    assert done.returncode == 0, done.stderr
    node.keys = bao.keys
    node.wait_active()
    after = last_event_id(node.root)
    restart([node], 2 * HOUR)
    node.wait_active()
    assert_deletions(node.root, after, ["kv/data/a"])
