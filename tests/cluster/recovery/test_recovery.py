# SPDX-License-Identifier: Apache-2.0
"""What is left of a cluster whose majority is lost for good: raft/peers.json, as docs/operating/recovery.md says."""
import json
import shutil
import subprocess
import time

import pytest

from lib.cluster import Cluster
from lib.node import Node
from lib.process import wait_for

pytestmark = pytest.mark.coffer_only


def peers_file(node):
    return node.data_dir / "raft" / "peers.json"


def entry(node, **more):
    return {"id": node.name, "address": f"127.0.0.1:{node.cluster_port}", "non_voter": False, **more}


def test_the_last_of_three_goes_on_with_all_that_was_acknowledged(cluster):
    cluster.root.write("sys/mounts/kv", type="kv").ok(204)
    for number in range(20):
        cluster.root.write(f"kv/{number}", x=str(number)).ok(204)
    cluster.wait_level()
    lost = [cluster.wait_leader(), cluster.standbys()[0]]
    last = [node for node in cluster.nodes if node not in lost][0]
    for node in lost:
        node.kill()
    last.stop()
    peers_file(last).write_text(json.dumps([entry(last)]))
    last.start()
    last.unseal(cluster.keys)
    last.wait_active()
    assert not peers_file(last).exists()
    assert set(cluster.members()) == {last.name}
    for number in range(20):
        assert last.root.read(f"kv/{number}").ok(200).data == {"x": str(number)}
    again = lost[0]
    shutil.rmtree(again.data_dir)
    again.data_dir.mkdir()
    again.start()
    cluster.join(again, through=last)
    cluster.wait_voters(2)
    last.root.write("kv/more", x="1").ok(204)
    last.restart()  # and it is still so after a start without the file
    last.unseal(cluster.keys)
    assert set(cluster.members()) == {last.name, again.name}


def test_a_recovery_puts_expired_leases_in_quarantine_once(cluster) -> None:
    root = cluster.root
    root.write("sys/mounts/ssh", type="ssh").ok(204)
    root.write("ssh/roles/r", key_type="otp", default_user="u", cidr_list="10.0.0.0/8").ok(204)
    survivors = cluster.standbys()
    root.write("sys/mounts/ssh/tune", default_lease_ttl="4s").ok(204)
    lease_id = root.write("ssh/creds/r", ip="10.0.0.1").ok(200).lease_id
    expired_at = time.time() + 5
    cluster.wait_level()
    cluster.kill_all()
    for node in survivors:
        peers_file(node).write_text(json.dumps([entry(one) for one in survivors]))
        node.start()
        node.restart()  # still sealed, and peers.json is gone
    wait_for("the lease has expired", lambda: time.time() > expired_at)
    for node in survivors:
        node.unseal(cluster.keys)
    first = cluster.wait_leader()
    assert first.status()["quarantine"] is True
    assert [lease["lease_id"] for lease in first.root.read("sys/storage/raft/quarantine").ok(200).data["leases"]] == [lease_id]

    first.root.write("sys/storage/raft/quarantine/revoke").ok(204)
    wait_for("it is revoked", lambda: first.root.write("sys/leases/lookup", lease_id=lease_id).status == 400)
    for node in (*cluster.standbys(), first):
        cluster.hand_over(node)
        assert "quarantine" not in node.status()


def test_two_of_five_go_on_and_the_one_with_more_of_the_log_leads(nodes):
    cluster = nodes.cluster(3).ready()
    cluster.root.write("sys/storage/raft/autopilot/configuration", server_stabilization_time="0s").ok(204)
    for name in ("node4", "node5"):
        cluster.join(cluster.add_node(name))
    cluster.wait_voters(5)
    cluster.root.write("sys/mounts/kv", type="kv").ok(204)
    behind, ahead = cluster.standbys()[:2]
    behind.kill()
    cluster.root.write("kv/late", x="1").ok(204)
    cluster.wait_level()
    cluster.kill_all()
    for node in (behind, ahead):
        peers_file(node).write_text(json.dumps([entry(ahead), entry(behind)]))
        node.start()
        node.unseal(cluster.keys)
    assert cluster.wait_leader() is ahead
    assert ahead.root.read("kv/late").ok(200).data == {"x": "1"}
    cluster.wait_voters(2)


@pytest.mark.parametrize("text, why", [
    ("{", "peers.json"),
    ("{}", "must be an array"),
    ("[]", "is not in it"),
    ('[{"id": "node9", "address": "127.0.0.1:1"}]', "was not a member"),
    ('[{"id": "node1", "address": "nowhere"}]', "host:port"),
    ('[{"id": "node1", "address": "127.0.0.1:1", "non_voter": true}]', "no voter"),
    ('[{"id": "node1", "address": "127.0.0.1:1"}, {"id": "node1", "address": "127.0.0.1:2"}]', "twice"),
])
def test_a_list_that_cannot_be_right_changes_nothing(node, text, why):
    node.ready()
    node.stop()
    peers_file(node).write_text(text)
    node.launch()
    wait_for("it refuses to start", lambda: not node.process.is_running())
    assert why in node.log_file.read_text()
    peers_file(node).unlink()
    node.start()
    node.unseal()
    node.wait_active()


def writes_format_9(cluster: Cluster) -> bool:
    """Deleting a user revokes its tokens only from that format on. Each new format needs another sign here."""
    cluster.root.write("auth/userpass/users/ann", password="secret").ok(204)
    token = cluster.root.write("auth/userpass/login/ann", password="secret").ok(200).auth["client_token"]
    cluster.root.delete("auth/userpass/users/ann").ok(204)
    return cluster.root.write("auth/token/lookup", token=token).status == 403


def test_a_cluster_keeps_its_format_while_a_node_is_down_and_the_others_were_restarted(cluster: Cluster) -> None:
    cluster.root.write("sys/auth/userpass", type="userpass").ok(204)
    wait_for("the newest format is written", lambda: writes_format_9(cluster))
    cluster.kill_all()
    cluster.revive(*cluster.nodes[:2])
    assert writes_format_9(cluster)


@pytest.mark.needs_root
def test_a_node_does_not_start_with_a_list_that_it_cannot_delete(node: Node) -> None:
    node.ready()
    node.stop()
    file = peers_file(node)
    file.write_text(json.dumps([entry(node)]))
    if subprocess.run(["mount", "--bind", file, file], check=False).returncode != 0:
        pytest.skip("no file can be mounted here")
    try:
        node.launch()
        assert node.process.wait(5) != 0 and "peers.json: it cannot be deleted" in node.process.text()
    finally:
        subprocess.run(["umount", "-l", file], check=True)
    node.start()
    node.unseal()
    node.wait_active()
    assert not file.exists()


def test_a_list_beside_the_raft_directory_is_reported(node: Node) -> None:
    node.ready()
    (node.data_dir / "peers.json").write_text("[]")
    node.restart()
    assert f"{node.data_dir}/peers.json is ignored" in node.process.text()
