# SPDX-License-Identifier: Apache-2.0
"""Who may operate a secondary site: tokens of the copied state, and the operation token of the key holders."""
import base64

import pytest

from lib.process import wait_for
from lib.production import token_with_policy
from lib.sites import DR, Site, operation_token
from lib.terminal import Terminal

pytestmark = pytest.mark.coffer_only

CEREMONY = f"{DR}/secondary/generate-operation-token"
MEMBERS = "sys/storage/raft/configuration"


def audited_sites(nodes, secondary_size: int = 1) -> tuple[Site, Site]:
    east, west = Site(nodes.cluster(1).ready(3, 2), "east"), Site(nodes.cluster(secondary_size).ready(), "west")
    east.root.write("sys/audit/file", type="file", options={"file_path": "/proc/self/cwd/audit.log"}).ok()
    east.root.write("sys/mounts/kv", type="kv").ok()
    east.root.write("kv/a", x="1").ok()
    east.dr("primary/enable").ok()
    west.join(east)
    return east, west


@pytest.fixture(scope="module")
def sites(shared_nodes) -> tuple[Site, Site]:
    return audited_sites(shared_nodes, 2)


@pytest.mark.sanitized
def test_key_shares_alone_promote_a_restarted_secondary_and_the_token_is_worthless_afterwards(nodes) -> None:
    east, west = audited_sites(nodes)
    east.cluster.kill_all()
    token = operation_token(west.leader())
    west.cluster.kill_all()
    west.cluster.revive(*west.cluster.nodes)
    node = west.leader()
    assert "generate-root -dr-token" in node.cli("operator", "site", "promote", "-force").stderr
    done = node.cli("operator", "site", "promote", "-force", token=token)
    assert done.returncode == 0, done.stderr
    assert west.root.read("kv/a").ok(200).data == {"x": "1"}
    for path in ("kv/a", MEMBERS, "sys/metrics"):
        node.client(token).read(path).refused(403)
    west.dr("primary/demote").ok()
    west.wait_status(mode="secondary")
    node.client(token).read(MEMBERS).refused(403)
    node.client(operation_token(node)).read(MEMBERS).ok(200)


def test_key_holders_can_promote_although_the_audit_device_is_lost(nodes) -> None:
    east, west = audited_sites(nodes)
    node = west.leader()
    east.cluster.kill_all()
    node.stop()
    node.audit_file.unlink(missing_ok=True)
    node.audit_file.mkdir()
    west.cluster.revive(node)
    node.client(operation_token(west.leader())).write(f"{DR}/secondary/promote", force=True).ok(200)


def test_write_asks_before_it_promotes_a_secondary(sites) -> None:
    leader = sites[1].leader()
    with Terminal(leader, "write", "-f", f"{DR}/secondary/promote", token=operation_token(leader)) as terminal:
        terminal.wait_for(r"has not received are missing(.|\n)*\[y/N\]")
        terminal.type("n\n")
        assert terminal.finish()[0] == 1


def test_the_token_allows_only_what_a_secondary_serves_and_is_audited(sites) -> None:
    east, west = sites
    leader = west.leader()
    [standby] = set(west.cluster.nodes) - {leader}
    token = operation_token(standby)
    leader.client(token).read("sys/storage/raft/snapshot").ok(200)
    wait_for("a standby accepts it", lambda: standby.client(token).read("sys/metrics").status == 200)
    for path in ("kv/a", "sys/mounts", "auth/token/lookup-self", "sys/events/subscribe/*"):
        leader.client(token).read(path).refused(400, "path disabled")
    east.leader().client(token).read(MEMBERS).refused(403)
    leader.client(token[:-1] + "!").read(MEMBERS).refused(403)
    request_id = leader.client().write(MEMBERS, dr_operation_token=token).ok(200).json["request_id"]
    assert {entry["auth"]["display_name"] for entry in leader.audit_entries() if entry["request"].get("id") == request_id} == {"dr-operation-token"}
    assert f"{CEREMONY}/update" in {entry["request"]["path"] for entry in leader.audit_entries()}
    for file in (leader.audit_file, leader.log_file):
        assert token not in file.read_text() and leader.keys.shares[0] not in file.read_text()


def test_a_new_token_replaces_the_previous_one_until_it_is_deleted(sites) -> None:
    node = sites[1].leader()
    first, second = operation_token(node), operation_token(node)
    node.client().write(f"{DR}/secondary/operation-token/delete", dr_operation_token=first).refused(403)
    node.client().write(f"{DR}/secondary/operation-token/delete", dr_operation_token=second).ok(204)
    node.client(second).read(MEMBERS).refused(403)


@pytest.mark.sanitized
def test_the_ceremony_needs_the_right_shares_and_a_secondary(sites) -> None:
    primary, secondary = (site.leader().client() for site in sites)
    shares = sites[0].cluster.keys.shares
    for method, part in (("GET", "attempt"), ("PUT", "attempt"), ("DELETE", "attempt"), ("PUT", "update")):
        primary.request(method, f"{CEREMONY}/{part}").refused(400, "only a secondary")
    nonce = secondary.write(f"{CEREMONY}/attempt").ok(200).json["nonce"]
    secondary.write(f"{CEREMONY}/update", nonce=nonce, key=shares[0]).ok(200)
    wrong = bytes(8) + base64.b64decode(shares[1])[8:]
    secondary.write(f"{CEREMONY}/update", nonce=nonce, key=wrong.hex()).refused(400)
    secondary.delete(f"{CEREMONY}/attempt").ok(204)


def test_raft_routes_and_commands_take_the_token_without_warnings(sites) -> None:
    node = sites[1].leader()
    token = operation_token(node)
    autopilot = "sys/storage/raft/autopilot"
    node.client().write(f"{autopilot}/configuration", max_trailing_logs=77, dr_operation_token=token).ok(204)
    for path in (MEMBERS, f"{autopilot}/state", f"{autopilot}/configuration"):
        assert not node.client().read(path, dr_operation_token=token).ok(200).warnings
    for command, shown in {"list-peers": "node2", "autopilot state": "node2", "autopilot set-config -min-quorum=3": "",
                           "autopilot get-config": "77"}.items():
        done = node.cli("operator", "raft", *command.split(), f"-dr-token={token}", token="expired")
        assert (done.returncode, done.stderr) == (0, "") and shown in done.stdout
    assert "node2" in node.cli("operator", "members", token=token).stdout


def test_commands_say_that_they_have_reached_a_secondary(sites) -> None:
    node, token = sites[1].leader(), sites[1].cluster.root_token
    status = node.cli("status", token=token)
    assert status.returncode == 0 and "secondary: serves no secrets" in status.stdout and "Node node2" in status.stdout
    for words in (["kv", "get", "kv/a"], ["read", "kv/a"], ["login", token], ["whoami"], ["events", "subscribe", "*"]):
        assert "Hint: this is a secondary site" in node.cli(*words, token=token).stderr, words
    assert "Add -dr-token" in node.cli("operator", "generate-root", "-init").stderr


def test_a_batch_token_with_a_narrow_policy_promotes_but_no_limited_or_unauthorized_token(nodes) -> None:
    east, west = audited_sites(nodes)
    promote = f"{DR}/secondary/promote"
    policy = f'path "{promote}" {{ capabilities = ["update"] }}'
    batch, limited = (token_with_policy(east.root, "promote", policy, **options) for options in ({"type": "batch"}, {"num_uses": 5}))
    other = token_with_policy(east.root, "kv", 'path "kv/*" { capabilities = ["read"] }')
    west.wait_level(east)
    east.cluster.kill_all()
    anybody = west.leader().client()
    anybody.write(promote, force=True, dr_operation_token=limited).refused(400, "limited number of uses")
    anybody.write(promote, force=True, dr_operation_token=other).refused(403)
    anybody.write(f"{DR}/secondary/disable", dr_operation_token=batch).refused(403)
    anybody.write(promote, force=True, dr_operation_token=batch).ok(200)
