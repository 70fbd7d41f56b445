# SPDX-License-Identifier: Apache-2.0
"""sys/expiring and its gauge: the rules that all kinds share, the core's own kinds, and who sees what."""
import datetime
import re
import time
from pathlib import Path

import pytest

from lib.client import Client
from lib.fixtures import _Nodes
from lib.node import Node
from lib.process import wait_for
from lib.tenants import create_sealable

pytestmark = pytest.mark.coffer_only

DAY = 86400
ASKS = 'path "sys/expiring" { capabilities = ["read"] }\n'


def report(client: Client, within: str = "1000d") -> dict:
    return client.read("sys/expiring", within=within).ok(200).data


def items(client: Client, kind: str, within: str = "1000d") -> list[dict]:
    return [item for item in report(client, within)["items"] if item["kind"] == kind]


def expect(client: Client, kind: str, member: str, *values: str, within: str = "1000d") -> None:
    def is_right() -> bool:
        found = report(client, within)
        is_scanned = not any("scanned" in gap["reason"] for gap in found["not_covered"])
        return is_scanned and [item[member] for item in found["items"] if item["kind"] == kind] == list(values)
    wait_for(f"the list has {values}", is_right)


def gauges(node: Node) -> dict[tuple[str, str, str], float]:
    text = node.root.read("sys/metrics", format="prometheus").raw.decode()
    found = re.findall(r'^coffer_earliest_expiry_timestamp_seconds{kind="(\w+)",namespace="(.*)",mount="(.*)"} (\S+)', text, re.MULTILINE)
    return {(kind, namespace, mount): float(value) for kind, namespace, mount, value in found if kind != "listener_certificate"}


def findings(node: Node) -> list[dict]:
    return node.root.read("sys/storage/raft/configuration", findings="true").ok(200).data["findings"]


def days_left(item: dict, elapsed_days: int = 0) -> int:
    return round((datetime.datetime.fromisoformat(item["expire_time"]).timestamp() - time.time()) / DAY) - elapsed_days


def token(client: Client, name: str, path: str = "create", **fields: object) -> dict:
    return client.write(f"auth/token/{path}", **{"display_name": name, "policies": ["default"], **fields}).ok(200).auth


def mount_pki(client: Client, path: str = "pki") -> None:
    client.write(f"sys/mounts/{path}", type="pki", config={"max_lease_ttl": "3650d"}).ok()
    client.write(f"{path}/root/generate/internal", common_name="ca", key_type="ec", ttl="3650d").ok(200)
    client.write(f"{path}/roles/r", allow_any_name=True, key_type="ec", ttl="1d").ok()


def issue(client: Client, name: str, ttl: str, path: str = "pki") -> str:
    return client.write(f"{path}/issue/r", common_name=name, ttl=ttl).ok(200).data["serial_number"]


def log_in(client: Client, name: str, policy: str) -> Client:
    client.write(f"sys/policies/acl/{name}", policy=policy).ok()
    client.write("sys/auth/approle", type="approle").ok(204, 400)
    client.write(f"auth/approle/role/{name}", role_id=name, bind_secret_id=False, secret_id_bound_cidrs="127.0.0.0/8", token_policies=name,
                 token_ttl="20d").ok()
    auth = client.write("auth/approle/login", role_id=name).ok(200).auth
    client.write(f"identity/entity/id/{auth['entity_id']}", name=name).ok()
    return client.within(client.namespace, auth["client_token"])


@pytest.fixture
def team(server: Node, unique: str) -> Client:
    server.root.write(f"sys/namespaces/{unique}").ok(200)
    return server.root.within(unique)


@pytest.fixture
def timed(nodes: _Nodes) -> Node:
    node = nodes.node(faults=True)
    node.start()
    return node.ready()


def set_day(node: Node, day: int, since_day: int = 0) -> None:
    node.process.pause()
    node.faults.shift_clock(day * DAY)
    node.faults.skip((day - since_day) * DAY)
    node.process.resume()


# ---- Tokens and policies ----

def test_only_long_lived_created_tokens_that_renewing_cannot_save_are_listed(team: Client) -> None:
    log_in(team, "login", ASKS)
    token(team, "week", ttl="7d", renewable=False)
    token(team, "periodic", period="10d")
    fixed = token(team, "fixed", ttl="8d", renewable=False)
    token(team, "bounded", "create-orphan", period="10d", explicit_max_ttl="20d")
    token(team, "renewable", ttl="10d")
    expect(team, "token", "name", "token-fixed", "token-bounded", "token-renewable")
    assert [days_left(item) for item in items(team, "token")] == [8, 20, 32]
    expect(team, "token", "id", fixed["accessor"], within="9d")
    team.write("auth/token/revoke-accessor", accessor=fixed["accessor"]).ok()
    team.write("sys/auth/token/tune", max_lease_ttl="15d").ok()
    expect(team, "token", "name", "token-renewable", "token-bounded")


def test_a_token_ends_with_its_parent(team: Client) -> None:
    team.write("sys/policies/acl/creates", policy='path "auth/token/create" { capabilities = ["update"] }').ok()
    for name, ttl in ("brief", "1h"), ("parent", "9d"):
        parent = token(team, name, ttl=ttl, renewable=False, policies=["creates"])
        token(team.within(team.namespace, parent["client_token"]), f"child-of-{name}", ttl="30d")
    wait_for("they are listed", lambda: {item["name"]: days_left(item) for item in items(team, "token")} == {"token-parent": 9, "token-child-of-parent": 9})


def test_a_periodic_token_counts_while_nobody_renews_it(timed: Node) -> None:
    accessor = token(timed.root, "job", period="12d")["accessor"]
    expect(timed.root, "token", "id")
    set_day(timed, 10)
    expect(timed.root, "token", "id", accessor)
    assert days_left(items(timed.root, "token")[0], 10) == 2
    timed.root.write("auth/token/renew-accessor", accessor=accessor).ok(200)
    expect(timed.root, "token", "id")


def test_a_token_whose_last_renewal_was_short_counts_once_renewing_stops(timed: Node) -> None:
    accessor = token(timed.root, "job", ttl="20d")["accessor"]
    timed.root.write("auth/token/renew-accessor", accessor=accessor, increment="5d").ok(200)
    expect(timed.root, "token", "id", within="10d")
    set_day(timed, 4)
    expect(timed.root, "token", "id", accessor, within="2d")


def test_a_policy_is_a_finding_near_its_end_unless_it_was_written_for_a_week_or_less(timed: Node) -> None:
    for name, ttl in ("team/a b", "20d"), ("brief", "7d"), ("lasting", None):
        timed.root.write(f"sys/policies/acl/{name}", policy=ASKS, ttl=ttl).ok()
    expect(timed.root, "policy", "name", "brief", "team/a b")
    set_day(timed, 6)
    report(timed.root)
    assert 'coffer_findings{kind="policy_expiring"} 0' in timed.root.read("sys/metrics", format="prometheus").raw.decode()
    set_day(timed, 17, 6)
    expect(timed.root, "policy", "name", "team/a b")
    [finding] = wait_for("it is a finding", lambda: [one for one in findings(timed) if one["kind"] == "policy_expiring"], every=0.3)
    assert "team" not in str(finding)
    timed.root.delete("sys/policies/acl/team/a b").ok()
    expect(timed.root, "policy", "name")


# ---- The shared rules ----

def test_an_earlier_certificate_counts_again_when_the_later_one_is_revoked(team: Client) -> None:
    mount_pki(team)
    first = issue(team, "web", "20d")
    issue(team, "web", "1d")
    expect(team, "certificate", "id", first)
    second = issue(team, "web", "40d")
    expect(team, "certificate", "id", second)
    expect(team, "certificate", "id", within="30d")
    team.write("pki/revoke", serial_number=second).ok(200)
    expect(team, "certificate", "id", first)


def test_a_short_lived_secret_id_replaces_a_long_lived_one_only_if_it_outlasts_it(timed: Node) -> None:
    root = timed.root
    root.write("sys/auth/approle", type="approle").ok()
    root.write("auth/approle/role/r", secret_id_ttl="10d").ok()
    accessor = root.write("auth/approle/role/r/secret-id").ok(200).data["secret_id_accessor"]
    set_day(timed, 8)
    root.write("auth/approle/role/r/secret-id", ttl="1d").ok(200)
    expect(root, "secret_id", "id", accessor)
    root.write("auth/approle/role/r/secret-id", ttl="3d").ok(200)
    expect(root, "secret_id", "id")


def test_a_short_lived_certificate_replaces_a_long_lived_one_only_if_it_outlasts_it(timed: Node) -> None:
    mount_pki(timed.root)
    old, other = issue(timed.root, "moved", "9d"), issue(timed.root, "other", "10d")
    set_day(timed, 8)
    issue(timed.root, "other", "1d")
    expect(timed.root, "certificate", "id", old, other)
    issue(timed.root, "moved", "3d")
    expect(timed.root, "certificate", "id", other)


def test_an_expired_certificate_leaves_the_gauge_after_three_days_but_an_issuer_stays(timed: Node) -> None:
    timed.root.write("sys/mounts/pki", type="pki").ok()
    timed.root.write("pki/root/generate/internal", common_name="ca", key_type="ec", ttl="10d").ok(200)
    timed.root.write("pki/roles/r", allow_any_name=True, key_type="ec", ttl="1d").ok()
    serial = issue(timed.root, "web", "9d")
    set_day(timed, 11)
    expect(timed.root, "certificate", "id", serial, within="0")
    set_day(timed, 13, 11)
    wait_for("only the issuer is left", lambda: list(gauges(timed)) == [("issuer", "", "pki/")])


def test_the_limit_keeps_the_soonest_of_many_pages(team: Client) -> None:
    team.write("sys/auth/token/tune", max_lease_ttl="400d").ok()
    for days in range(310, 10, -1):
        token(team, str(days), ttl=f"{days}d", renewable=False)
    team.write("sys/auth/token/tune", max_lease_ttl="500d").ok()  # so that they are scanned too
    wait_for("all are counted", lambda: report(team)["total"] == 300)
    found = team.read("sys/expiring", within="100d", limit=2).ok(200).data
    assert [item["name"] for item in found["items"]] == ["token-11", "token-12"] and found["total"] in (89, 90)
    for limit in 0, -1, 10001:
        team.read("sys/expiring", limit=limit).refused(400, "limit must be between")


# ---- Mounts and namespaces ----

def test_the_gauge_follows_moves_and_deletions(node: Node) -> None:
    root = node.ready().root
    root.write("sys/namespaces/team").ok(200)
    mount_pki(root)
    issue(root, "web", "20d")

    def expect_at(*places: tuple[str, str]) -> None:
        wait_for(f"it is at {places}", lambda: [key[1:] for key in gauges(node) if key[0] == "certificate"] == list(places))
    expect_at(("", "pki/"))
    assert gauges(node)["certificate", "", "pki/"] == datetime.datetime.fromisoformat(items(root, "certificate")[0]["expire_time"]).timestamp()
    for source, target, place in ("pki", "ca", ("", "ca/")), ("ca", "team/ca", ("team/", "ca/")):
        wait_for("it may move", lambda source=source, target=target: root.write("sys/remount", **{"from": source, "to": target}).status == 200)
        expect_at(place)
    token(root.within("team"), "t", ttl="9d")
    wait_for("it is disabled", lambda: root.within("team").delete("sys/mounts/ca").status == 204)
    expect_at()
    root.delete("sys/namespaces/team").ok()
    wait_for("nothing is left", lambda: not gauges(node))


def test_a_sealed_or_locked_namespace_is_named_as_not_covered(node: Node) -> None:
    root = node.ready().root
    share = create_sealable(root, "vault")
    root.within("vault").write("sys/namespaces/inner").ok(200)
    token(root.within("vault/inner"), "t", ttl="9d")
    expect(root, "token", "namespace", "vault/inner/")
    expect(root.within("vault"), "token", "namespace", "inner/")
    root.write("sys/namespaces/vault/seal").ok()
    assert (items(root, "token"), report(root)["not_covered"]) == ([], [{"path": "vault/", "reason": "the namespace is sealed"}])
    wait_for("its names have left the metrics", lambda: not gauges(node))
    root.write("sys/namespaces/vault/unseal", key=share).ok(200)
    expect(root, "token", "namespace", "vault/inner/")
    root.within("vault").write("sys/namespaces/api-lock/lock/inner").ok(200)
    assert (items(root, "token"), report(root)["not_covered"]) == ([], [{"path": "vault/inner/", "reason": "the namespace is locked"}])


def test_a_restore_brings_back_the_items_of_its_snapshot(node: Node) -> None:
    root = node.ready().root
    accessor = token(root, "saved", ttl="9d")["accessor"]
    snapshot = root.read("sys/storage/raft/snapshot").ok(200).raw
    root.write("auth/token/revoke-accessor", accessor=accessor).ok()
    token(root, "later", ttl="9d")
    expect(root, "token", "name", "token-later")
    root.request("POST", "sys/storage/raft/snapshot", raw=snapshot).ok()
    node.wait_active()
    expect(root, "token", "name", "token-saved")


def test_what_is_not_scanned_yet_is_not_taken_for_nothing(nodes: _Nodes, tmp_path: Path) -> None:
    gate = tmp_path / "gate"
    node = nodes.node(env={"COFFER_FAILPOINTS": f"expiring.scan=ration:{gate},expiring.impatient=error"})
    node.start()
    token(node.ready().root, "t", ttl="9d")
    gate.touch()
    node.root.write("sys/seal").ok()
    node.unseal()
    node.wait_active()
    wait_for("it is named", lambda: {"path": "auth/token/", "reason": "it has not been scanned yet"} in report(node.root)["not_covered"])
    assert "coffer_expiry_scan_complete 0" in node.root.read("sys/metrics", format="prometheus").raw.decode()
    wait_for("it is a finding", lambda: "expiry_unknown" in [one["kind"] for one in findings(node)], every=0.3)
    gate.unlink()
    expect(node.root, "token", "name", "token-t")
    wait_for("it is complete", lambda: "\ncoffer_expiry_scan_complete 1" in node.root.read("sys/metrics", format="prometheus").raw.decode())


# ---- Who sees what ----

def test_a_caller_learns_only_what_its_policies_allow(team: Client) -> None:
    mount_pki(team)
    mount_pki(team, "other")
    create_sealable(team, "hidden")
    team.write("sys/namespaces/hidden/seal").ok()
    serial = issue(log_in(team, "ann", 'path "pki/issue/r" { capabilities = ["update"] }'), "web", "20d")
    issue(team, "other", "21d", "other")
    accessor = token(team, "t", ttl="9d")["accessor"]
    token(team, "u", ttl="9d", explicit_max_ttl="10d")
    team.write("sys/policies/acl/ending", policy=ASKS, ttl="9d").ok()
    wait_for("all are there", lambda: report(team, "40d")["total"] == 5)
    assert items(team, "certificate")[0]["holder"] == "ann"

    lists = ASKS + 'path "pki/certs/" { capabilities = ["list"] }\n'
    log_in(team, "outsider", 'path "pki/*" { capabilities = ["read", "list"] }').read("sys/expiring").refused(403)
    assert report(log_in(team, "nobody", ASKS)) == {"items": [], "total": 0, "not_covered": []}
    seen = report(log_in(team, "lister", lists))
    assert [(item["id"], item["holder"], item["holder_id"]) for item in seen["items"]] == [(serial, "", "")]
    assert (seen["total"], seen["not_covered"]) == (1, [])
    expect(log_in(team, "reader", lists + 'path "identity/entity/id/*" { capabilities = ["read"] }'), "certificate", "holder", "ann")
    expect(log_in(team, "tokens", ASKS + 'path "auth/token/lookup-accessor" { capabilities = ["update"] }'), "token", "name", "token-u", "token-t")
    one = f'path "auth/token/lookup-accessor" {{ capabilities = ["update"]\n allowed_parameters = {{ accessor = ["{accessor}"] }} }}'
    expect(log_in(team, "one", ASKS + one), "token", "name", "token-t")
    filtered = 'path "pki/certs/" { capabilities = ["list"]\n list_scan_response_keys_filter_path = "pki/cert/{{ .key }}" }'
    assert report(log_in(team, "filtered", ASKS + filtered))["total"] == 0


def test_listeners_are_shown_only_to_those_who_may_read_the_cluster(server: Node, team: Client, unique: str) -> None:
    server.root.write(f"sys/policies/acl/{unique}", policy=ASKS).ok()
    asker = server.client(token(server.root, "t", policies=[unique], ttl="1h")["client_token"])
    assert [item["name"] for item in items(server.root, "listener_certificate")] == [f"{server.cert_file} on {server.node_id}"]
    assert items(team, "listener_certificate") == items(asker, "listener_certificate") == []
