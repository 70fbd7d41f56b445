# SPDX-License-Identifier: Apache-2.0
"""Only a leader with a majority answers, and a change of leader repeats nothing. tests/unit/raft tests the counting."""
from typing import Any

import pytest
from guards.team import SECRET, child

from lib.cluster import Cluster
from lib.holds import Hold, holdable
from lib.process import wait_for

HERE = {"X-Vault-No-Request-Forwarding": "true"}


@pytest.fixture
def cluster(nodes: Any) -> Cluster:
    made = nodes.cluster(3, config_extra="request_forwarding = true", storage_extra="performance_multiplier = 5",
                         env=holdable("request.before_answer", "core.before_deactivate")).ready()
    made.root.write("cubbyhole/a", **SECRET).ok()
    return made


def test_a_leader_without_a_majority_acknowledges_no_write_and_then_serves_no_read(cluster: Cluster) -> None:
    leader = cluster.wait_leader()
    with Hold(leader, "core.before_deactivate") as hold:
        for standby in cluster.standbys():
            standby.kill()
        leader.root.request("POST", "cubbyhole/b", SECRET, headers=HERE).refused(503)
        hold.wait()
        leader.root.request("GET", "cubbyhole/a", headers=HERE).refused(503)


def test_a_read_that_took_a_use_of_its_token_is_not_forwarded_again_to_the_next_leader(cluster: Cluster) -> None:
    leader, standby = cluster.wait_leader(), cluster.standbys()[0]
    token = child(leader.root, num_uses=5).token
    wait_for("the standby forwards", lambda: standby.root.read("cubbyhole/a").status == 200)
    cluster.wait_level()
    before = standby.client().read("sys/leader").json["raft_applied_index"]
    with Hold(leader, "request.before_answer") as hold:
        asked = hold.catch(standby.client(token).read, "sys/mounts")
        # Any request to the leader trips the failpoint, so that alone does not show that this one has arrived.
        wait_for("the use is committed", lambda: standby.client().read("sys/leader").json["raft_applied_index"] > before)
        leader.kill()
    asked.result().refused(502, "may or may not have taken effect")
    assert cluster.read_after_election("cubbyhole/a").data == SECRET
    assert cluster.root.write("auth/token/lookup", token=token).ok(200).data["num_uses"] == 4


def test_a_standby_refuses_a_token_whose_uses_it_cannot_count(cluster: Cluster) -> None:
    standby, token = cluster.standbys()[0], child(cluster.root, num_uses=2).token
    cluster.wait_level()
    standby.client(token).write("sys/seal").refused(503, "does not accept tokens with a limited number of uses")
    assert not standby.status()["sealed"]


def test_a_leader_that_is_not_active_yet_redirects_nobody_to_itself(nodes: Any) -> None:
    node = nodes.node(env=holdable("core.before_keyring_check"))
    node.start()
    snapshot = node.ready().root.read("sys/storage/raft/snapshot").ok(200).raw
    with Hold(node, "core.before_keyring_check") as hold:
        hold.catch(node.root.request, "POST", "sys/storage/raft/snapshot", raw=snapshot)
        node.root.request("GET", "sys/mounts", headers=HERE).refused(503, "no active")
