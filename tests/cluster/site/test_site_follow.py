# SPDX-License-Identifier: Apache-2.0
"""A secondary site copies and follows its primary, and the two change places."""
import shutil

import pytest

from lib.process import wait_for
from lib.sites import DR, Site

pytestmark = pytest.mark.coffer_only


def two_sites(nodes, size: int = 1, **options: object) -> tuple[Site, Site]:
    east, west = (Site(nodes.cluster(size, **options).ready(), name) for name in ("east", "west"))
    east.root.write("sys/mounts/kv", type="kv").ok()
    east.root.write("kv/copied", x="1").ok()
    east.dr("primary/enable").ok(204)
    west.join(east)
    return east, west


@pytest.mark.quick
def test_a_planned_switch_keeps_all_writes_and_the_way_back_needs_no_copy(nodes) -> None:
    east, west = two_sites(nodes, 3)
    east.root.write("kv/followed", x="2").ok()
    east.root.delete("kv/copied").ok()
    assert east.switch_to(west).data == {"copy": False}
    west.root.write("kv/later", x="3").ok()
    assert west.switch_to(east).data == {"copy": False}
    assert east.root.list("kv").ok(200).data["keys"] == ["followed", "later"]
    assert (east.copies(), west.copies()) == (0, 1)
    east.root.read("sys/storage/raft/quarantine").refused(404)


@pytest.mark.quick
def test_a_secondary_serves_no_secrets_and_says_what_it_is(nodes) -> None:
    east, west = two_sites(nodes)
    west.root.read("kv/copied").refused(400, "path disabled in replication DR secondary mode")
    health = west.root.read("sys/health", standbyok="true")
    assert (health.status, health.json["replication_dr_mode"]) == (472, "secondary")
    west.root.read("sys/health", drsecondarycode="200").ok(200)
    west.wait_status(state="stream-wals", connection_state="ready", secondary_id="west", cluster_id=east.status()["cluster_id"])
    wait_for("a digest is compared", lambda: west.status()["compared_slices"] > 0)
    assert "digest" not in west.problems()
    assert east.root.read("sys/replication/status").data["dr"]["known_secondaries"] == ["west"]


@pytest.mark.quick
def test_after_a_forced_promotion_the_old_primary_yields_and_its_data_is_saved_before_it_is_replaced(nodes) -> None:
    east, west = two_sites(nodes)
    west.cluster.stop()
    east.root.write("kv/lost", x="2").ok()
    east.cluster.kill_all()
    west.cluster.revive(*west.cluster.nodes)
    west.dr("secondary/promote").refused(400, "s old")
    west.leader().client().write(f"{DR}/secondary/promote", force=True, dr_operation_token=east.cluster.root_token).ok(200)
    east.cluster.revive(*east.cluster.nodes)
    east.wait_status(mode="secondary", state="idle")
    with open(east.join(west).data["saved_snapshot"], "rb") as saved:
        west.root.read("kv/lost").refused(404)
        west.root.request("POST", "sys/storage/raft/snapshot", raw=saved.read()).ok()
    assert west.root.read("kv/lost").ok(200).data == {"x": "2"}


def test_a_primary_that_returns_from_older_disks_does_not_overwrite_its_secondary(nodes, tmp_path) -> None:
    east, west = two_sites(nodes, env={"COFFER_FAILPOINTS": "raft.keep_little=error"})
    [node] = east.cluster.nodes
    node.stop()
    shutil.copytree(node.data_dir, tmp_path / "older")
    east.cluster.revive(node)
    east.root.write("kv/newer", x="2").ok()
    west.wait_level(east)
    west.cluster.stop()
    node.stop()
    shutil.rmtree(node.data_dir)
    shutil.copytree(tmp_path / "older", node.data_dir)
    east.cluster.revive(node)
    east.cluster.outrun_log()
    east.cluster.outrun_log()
    west.cluster.revive(*west.cluster.nodes)
    wait_for("the secondary notices", lambda: "diverged" in west.problems())
    west.dr("secondary/promote", force=True).ok(200)
    assert west.root.read("kv/newer").ok(200).data == {"x": "2"}
