# SPDX-License-Identifier: Apache-2.0
"""A node that needs the whole state gets it once."""
import pathlib
import time
from typing import Any

import pytest

from lib.cluster import Cluster
from lib.node import Node
from lib.process import wait_for

pytestmark = pytest.mark.coffer_only

RECEIVING = "receiving the state"


def left_behind(nodes: Any) -> tuple[Cluster, Node]:
    cluster = nodes.cluster(3, faults=True, env={"COFFER_FAILPOINTS": "raft.keep_little=error"}).ready()
    standby = cluster.standbys()[0]
    standby.stop()
    cluster.outrun_log()
    return cluster, standby


def test_a_standby_that_answers_late_while_it_installs_the_state_does_not_get_it_again(nodes: Any, tmp_path: pathlib.Path) -> None:
    cluster, standby = left_behind(nodes)
    gate = tmp_path / "gate"
    gate.touch()
    standby.env["COFFER_FAILPOINTS"] = f"raft.before_append=hold:{gate}"
    standby.start()
    wait_for("the state has arrived", lambda: "is complete" in standby.process.text_since_start())
    for _ in range(10):
        standby.process.pause()
        time.sleep(0.15)
        standby.process.resume()
        time.sleep(0.15)
    gate.unlink()
    standby.unseal()
    cluster.wait_level()
    assert standby.process.text_since_start().count(RECEIVING) == 1
