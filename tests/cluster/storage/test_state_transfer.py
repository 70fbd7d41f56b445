# SPDX-License-Identifier: Apache-2.0
"""A node that needs the whole state gets it once."""
import os
import pathlib
import time
from typing import Any

import pytest

from lib.cluster import Cluster
from lib.node import Node
from lib.process import wait_for

pytestmark = [pytest.mark.coffer_only, pytest.mark.elections]

RECEIVING = "receiving the state"


def left_behind(nodes: Any) -> tuple[Cluster, Node]:
    cluster = nodes.cluster(3, env={"COFFER_FAILPOINTS": "raft.keep_little=error"}).ready()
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


def hold_transfer(standby: Node, gate: pathlib.Path) -> None:
    gate.touch()
    standby.env["COFFER_FAILPOINTS"] = f"store.import_chunk=hold:{gate}"
    standby.start()
    wait_for("the transfer has begun", lambda: RECEIVING in standby.process.text_since_start())


def transfer_niceness(node: Node) -> list[int]:
    """How much nicer than the node's main thread each thread is that transfers the state."""
    pid = node.process.pid
    threads = [int(task.name) for task in pathlib.Path(f"/proc/{pid}/task").iterdir() if (task / "comm").read_text() == "snapshot\n"]
    return [os.getpriority(os.PRIO_PROCESS, thread) - os.getpriority(os.PRIO_PROCESS, pid) for thread in threads]


@pytest.mark.parametrize("votes", [True, False])
def test_only_the_state_for_a_non_voter_is_sent_at_a_low_priority(nodes: Any, tmp_path: pathlib.Path, votes: bool) -> None:
    cluster, standby = left_behind(nodes)
    if not votes:
        cluster.root.write("sys/storage/raft/demote", server_id=standby.name).ok()
    hold_transfer(standby, tmp_path / "gate")
    wait_for("the sender has its priority", lambda: [nicer > 0 for nicer in transfer_niceness(cluster.wait_leader())] == [not votes])
    assert transfer_niceness(standby) == [0]
    (tmp_path / "gate").unlink()


def test_a_transfer_outlasts_a_change_of_leader(nodes: Any, tmp_path: pathlib.Path) -> None:
    cluster, standby = left_behind(nodes)
    (heir,) = cluster.standbys()
    hold_transfer(standby, tmp_path / "gate")
    cluster.hand_over(heir)
    wait_for("it knows the new leader", lambda: f"following {heir.name}" in standby.process.text_since_start())
    (tmp_path / "gate").unlink()
    standby.unseal()
    cluster.wait_level()
    assert standby.process.text_since_start().count(RECEIVING) == 1
    assert "sending the state" not in heir.process.text_since_start()


def test_a_former_leader_that_falls_silent_amid_a_transfer_is_not_waited_for(nodes: Any, tmp_path: pathlib.Path) -> None:
    cluster, standby = left_behind(nodes)
    for number in range(40):  # more than the sockets buffer
        cluster.root.write(f"cubbyhole/{number}", x="x" * 500_000).ok(204)
    sender, (heir,) = cluster.wait_leader(), cluster.standbys()
    hold_transfer(standby, tmp_path / "gate")
    sender.process.pause()
    (tmp_path / "gate").unlink()
    wait_for("the next leader sends its state", lambda: f"{RECEIVING} from {heir.name}" in standby.process.text_since_start(), timeout=25)
    sender.kill()
    standby.unseal()
    cluster.wait_level()
