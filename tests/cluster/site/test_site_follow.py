# SPDX-License-Identifier: Apache-2.0
"""A secondary site copies and follows its primary, and the two change places."""
import shutil

import pytest

from lib import released
from lib.process import wait_for
from lib.sites import DR, Site

pytestmark = pytest.mark.coffer_only

AUTOPILOT = "sys/storage/raft/autopilot/configuration"


def two_sites(nodes, size: int = 1, **options: object) -> tuple[Site, Site]:
    east, west = (Site(nodes.cluster(size, **options).ready(), name) for name in ("east", "west"))
    east.root.write("sys/mounts/kv", type="kv").ok()
    east.root.write("kv/copied", x="1").ok()
    east.dr("primary/enable").ok(204)
    west.join(east)
    return east, west


@pytest.mark.sanitized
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


@pytest.mark.sanitized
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


@pytest.mark.sanitized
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


def test_a_sealed_secondary_catches_up_by_a_copy_when_the_log_is_gone_and_follows_on(nodes) -> None:
    east, west = two_sites(nodes, env={"COFFER_FAILPOINTS": "raft.keep_little=error"})
    [node] = west.cluster.nodes
    node.stop()
    east.cluster.kill_all()  # the primary forgets the secondary, and retains no log for it
    east.cluster.revive(*east.cluster.nodes)
    east.root.write("kv/missed", x="2").ok()
    east.cluster.outrun_log()
    node.start()
    west.wait_level(east)
    east.root.write("kv/sealed", x="3").ok()
    west.wait_level(east)
    assert (node.status()["sealed"], west.copies()) == (True, 2)
    node.unseal()
    east.switch_to(west)
    assert west.root.list("kv").data["keys"] == ["copied", "missed", "sealed"]


def test_the_log_is_held_while_a_copy_of_several_slices_runs(nodes, tmp_path) -> None:
    hold = tmp_path / "hold"
    hold.touch()
    east = Site(nodes.cluster(1, env={"COFFER_FAILPOINTS": "raft.keep_little=error"}).ready(), "east")
    west = Site(nodes.cluster(1, env={"COFFER_FAILPOINTS": f"restore.records=hold:{hold}"}).ready(), "west")
    root = east.root
    root.write("sys/mounts/kv", type="kv").ok()
    for number in range(20):
        root.write(f"kv/large/{number}", x="x" * 500_000).ok()
    east.dr("primary/enable").ok(204)
    west.use_token(east.token_for(west)).ok(200)
    wait_for("the copy has begun", lambda: hold.stat().st_size)
    west.dr("secondary/promote", force=True).refused(400, "no complete copy")
    for number in range(100):
        root.write(f"kv/small/{number}", x="1").ok()
    assert west.status()["state"] == "merkle-sync"
    hold.unlink()
    west.take_keys(east)
    east.switch_to(west)
    assert [len(west.root.list(f"kv/{name}").data["keys"]) for name in ("large", "small")] == [20, 100]
    assert west.copies() == 1


def test_a_restored_primary_leaves_the_secondary_its_data_and_says_to_join_it_again(nodes, tmp_path) -> None:
    east, west = two_sites(nodes)
    (snapshot := tmp_path / "east.snap").write_bytes(east.root.read("sys/storage/raft/snapshot").ok(200).raw)
    east.root.write("kv/newer", x="2").ok()
    west.wait_level(east)
    restored = east.leader().cli("operator", "raft", "snapshot", "restore", str(snapshot), token=east.root.token)
    assert restored.returncode == 0 and "Join each of them again" in restored.stderr
    west.wait_status(state="idle")
    assert east.status()["known_secondaries"] == ["west"]
    west.dr("secondary/promote", force=True).ok(200)
    assert west.root.list("kv").data["keys"] == ["copied", "newer"]


def test_a_secondary_replaces_a_dead_node_while_the_primary_is_gone_and_keeps_its_own_autopilot(nodes) -> None:
    east, west = Site(nodes.cluster(1).ready(), "east"), Site(nodes.cluster(3).ready(), "west")
    east.root.write(AUTOPILOT, max_trailing_logs=111).ok()
    east.dr("primary/enable").ok(204)
    west.join(east)
    east.root.write("sys/rotate/root").ok()  # this also replaces the nodes' CA
    west.wait_level(east)
    east.cluster.kill_all()
    dead = west.leader()
    dead.kill()
    wait_for("the dead node is removed", lambda: west.root.write("sys/storage/raft/remove-peer", server_id=dead.name).status == 204)
    assert west.root.read(AUTOPILOT).ok(200).data["max_trailing_logs"] == 1000
    west.root.write(AUTOPILOT, max_trailing_logs=222).ok()
    new = west.cluster.add_node("node4")
    new.api("POST", "sys/storage/raft/join", leader_api_addr=west.leader().address,
            leader_ca_cert=west.cluster.authority.ca_file.read_text()).ok(200)
    new.unseal()
    wait_for("the new node takes over", lambda: west.root.write("sys/step-down", node_id=new.name).status == 204, every=0.2)
    wait_for("the new node leads", lambda: west.leader() is new)
    west.dr("secondary/promote", force=True).ok(200)
    assert west.root.read(AUTOPILOT).ok(200).data["max_trailing_logs"] == 222


def test_only_the_named_successor_is_promoted_without_force_and_the_other_follows_it_without_a_copy(nodes) -> None:
    east, west = two_sites(nodes)
    north = Site(nodes.cluster(1).ready(), "north")
    north.join(east)
    east.dr("primary/demote").refused(400, "name one as successor")
    east.dr("primary/demote", successor="south").refused(400, "no secondary named")
    east.dr("primary/demote", successor="west").ok(204)
    north.wait_status(last_remote_wal=east.status()["last_remote_wal"], handed_over=False)
    east.dr("secondary/promote").refused(400, "no primary has handed over")
    west.wait_status(handed_over=True)
    west.dr("secondary/promote").ok(200)
    assert north.join(west).data == {"copy": False}


def test_the_data_of_the_last_release_is_copied_and_a_newer_format_pauses_the_secondary(nodes) -> None:
    east = Site(nodes.cluster(1, binary=released.binary(released.PREVIOUS)).ready(), "east")
    west = Site(nodes.cluster(1).ready(), "west")
    east.root.write("cubbyhole/old", x="1").ok()
    east.leader().upgrade()
    east.dr("primary/enable").ok(204)
    west.join(east)
    for site in (east, west):
        [node] = site.cluster.nodes
        node.stop()
        node.env["COFFER_TEST_FORMAT"] = "99"
        site.cluster.revive(node)
        wait_for("only an older secondary pauses", lambda s=site: ("format" in west.problems()) == (s is east))
    east.switch_to(west)
    assert west.root.read("cubbyhole/old").ok(200).data == {"x": "1"}
