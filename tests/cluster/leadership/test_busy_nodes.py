# SPDX-License-Identifier: Apache-2.0
"""A node that pauses is not considered dead, and elections do not keep a dead node in the cluster."""
import time
from typing import Any

import pytest
from cluster.leadership.pauses import elections, pause, pause_leader

from lib.cluster import Cluster
from lib.process import wait_for

pytestmark = [pytest.mark.coffer_only, pytest.mark.elections]


def test_repeated_pauses_of_the_leader_cause_at_most_three_elections(cluster: Cluster) -> None:
    assert pause_leader(cluster, times=6, seconds=0.7) <= 3


def test_a_pause_of_a_standby_that_the_majority_needs_does_not_end_the_term(cluster: Cluster) -> None:
    dead, needed = cluster.standbys()
    dead.kill()
    before = elections(cluster)
    pause(needed, 0.8)
    cluster.root.write("cubbyhole/a", x="1").ok(204)
    assert elections(cluster) == before


def test_a_dead_voter_is_replaced_although_no_term_lasts_as_long_as_the_thresholds(nodes: Any) -> None:
    cluster = nodes.cluster(3, env={"COFFER_FAILPOINTS": "autopilot.any_threshold=error"}).ready()
    cluster.root.write("sys/storage/raft/autopilot/configuration", cleanup_dead_servers=True, min_quorum=3, last_contact_threshold="2s",
                       dead_server_last_contact_threshold="8s", server_stabilization_time="6s").ok()
    dead = cluster.standbys()[0]
    dead.kill()
    cluster.join(cluster.add_node("node4"), through=cluster.wait_leader())

    def is_replaced() -> bool:
        cluster.root.write("sys/step-down")
        time.sleep(3)
        return dead.name not in cluster.members()
    wait_for("the dead voter is removed", is_replaced, timeout=40)
    cluster.kill_leader()
    cluster.root.write("cubbyhole/a", x="1").ok(204)
