# SPDX-License-Identifier: Apache-2.0
"""After an outage, a primary changes nothing in a database or cloud by itself until it knows that it is still the primary."""
import contextlib
import time
from collections.abc import Iterator
from typing import Any

import pytest

from lib import released
from lib.client import Client, NoAnswer
from lib.databases import PASSWORD, PostgreSQL
from lib.incident import ALLOW_EC2
from lib.probe import seen
from lib.process import wait_for
from lib.quarantine import (
    HOUR,
    QUARANTINE,
    add_static_user,
    logs_in,
    mount_database,
    new_token,
    new_user,
    restart_at,
    two_sites,
    wait_dropped,
    with_plugin,
)
from lib.site_commands import run
from lib.sites import Site, site_metrics
from lib.strict_iam import StrictIam
from lib.tenants import ONE_SHARE
from lib.wired_sites import cut, heal, wired_sites

pytestmark = pytest.mark.coffer_only

COMMAND = "coffer operator raft quarantine revoke"
OUTAGE_S = 6


@pytest.fixture
def database() -> Iterator[PostgreSQL]:
    with contextlib.closing(PostgreSQL()) as made:
        yield made


def let_worker_pass(client: Client, database: PostgreSQL) -> None:
    """Waits for a new asynchronous revocation. By then, the expiry worker has visited everything that was due earlier."""
    user = new_user(client, "asked", default_ttl="9h")
    client.write("sys/leases/revoke", lease_id=user.lease_id, sync=False).ok()
    wait_dropped(database, user)


def is_waiting(site: Site) -> bool:
    return site.leader().status().get("quarantine", False)


@pytest.mark.parametrize("way", ["restart", "thaw", "late restart", "late thaw", "late restart with certificates"])
def test_a_primary_that_returns_locks_out_neither_the_new_one_nor_its_users(nodes: Any, database: PostgreSQL, way: str) -> None:
    east, west = wired_sites(nodes, "east", "west", faults=True, has_client_certificates="certificates" in way)
    mount_database(east.root, database)
    east.root.write("db/config/db", rotation_period=HOUR).ok()
    add_static_user(east.root, database, HOUR)
    token = new_token(east.root, ttl="1h")
    users = [new_user(east.root, "short", default_ttl="1h") for _ in range(5)] + [new_user(east.node.client(token), "long", default_ttl="9h")]
    west.wait_level(east)
    east.node.process.pause() if "thaw" in way else east.node.kill()
    west.dr("secondary/promote", force=True).ok(200)
    west.root.write("auth/token/renew", token=token, increment="9h").ok(200)
    for user in users:
        west.root.write("sys/leases/renew", lease_id=user.lease_id, increment="9h").ok(200)

    unreachable = [east] if "certificates" in way else [east, west] if "late" in way else []
    cut(*unreachable)
    if "thaw" in way:
        east.node.faults.skip(2 * HOUR)
        east.node.process.resume()
    else:
        restart_at(east, 2 * HOUR)
    if unreachable:
        let_worker_pass(east.root, database)
        heal(*unreachable)
    east.wait_status(mode="secondary")
    users += [west.root.read("db/static-creds/app").ok(200), west.root.read("db/creds/short").ok(200)]
    assert [logs_in(database, user) for user in users] == [True] * 8
    assert database.may("admin", PASSWORD)


@pytest.mark.parametrize("end", ["answer", "revoke", "extend", "revoke-secondary"])
def test_the_wait_is_reported_and_what_it_held_is_done_when_it_ends(nodes: Any, database: PostgreSQL, end: str) -> None:
    def done() -> list[bool]:
        return [not logs_in(database, static), not database.may("admin", PASSWORD), key not in iam.live_keys(), bool(seen(east.root, "plugin", "rollback"))]

    east, west = two_sites(nodes, faults=True, **with_plugin())
    mount_database(east.root, database)
    east.root.write("db/config/db", rotation_period=300).ok()
    add_static_user(east.root, database, 300)
    east.root.write("sys/mounts/plugin", type="scripted").ok()
    static, user = east.root.read("db/static-creds/app").ok(200), new_user(east.root, "short", default_ttl=300)
    with StrictIam(latency=0.01, visible_within=0.05) as iam:
        east.root.write("sys/mounts/aws", type="aws", config={"default_lease_ttl": "5m"}).ok()
        east.root.write("aws/config/root", **iam.root_config()).ok()
        east.root.write("aws/roles/app", credential_type="iam_user", policy_document=ALLOW_EC2).ok()
        key = east.root.read("aws/creds/app").ok(200).data["access_key"]
        west.cluster.stop()
        restart_at(east, 400)
        let_worker_pass(east.root, database)
        assert done() == [False] * 4 and logs_in(database, user)
        held = east.root.read(QUARANTINE).ok(200).data
        assert (held["awaits_secondaries"], len(held["leases"]), site_metrics(east.root)["awaited"]) == (True, 2, 1)
        assert COMMAND in run(east.leader(), "status", code=2) and COMMAND in east.leader().process.text()

        if end == "answer":
            west.cluster.nodes[0].start()  # sealed
        elif end == "revoke-secondary":
            east.dr("primary/revoke-secondary", id="west").ok()
        else:
            east.root.write(f"{QUARANTINE}/{end}").ok()
        wait_for("all is done", lambda: done() == [True, True, end != "extend", True] and logs_in(database, user) == (end == "extend"), every=0.2)
        assert not is_waiting(east)


def test_work_that_was_unfinished_at_the_outage_waits_unless_a_client_asks_for_it(nodes: Any, database: PostgreSQL) -> None:
    east, west = two_sites(nodes, faults=True, env={"COFFER_FAILPOINTS": "database.after_static_rotate=stop"})
    node = east.leader()
    mount_database(east.root, database)
    add_static_user(east.root, database, HOUR)
    parent = new_token(east.root, ttl="9h")
    of_child = new_user(node.client(new_token(node.client(parent), ttl="9h")), "long", default_ttl="9h")
    asked_before, failing, asked_later = (new_user(east.root, name, default_ttl="10m") for name in ("before", "failing", "later"))
    database.stop()
    east.root.write("sys/leases/revoke", lease_id=asked_before.lease_id, sync=False).ok()
    restart_at(east, 700)
    for user in (failing, asked_later):
        wait_for("its revocation fails", lambda u=user: "revoke_error" in east.root.write("sys/leases/lookup", lease_id=u.lease_id).data)
    west.cluster.stop()
    restart_at(east, 800)
    database.start()

    def is_interrupted() -> bool:
        with contextlib.suppress(NoAnswer):
            node.client(east.cluster.root_token, timeout=1).write("db/rotate-role/app")
        return node.process.is_paused()
    wait_for("a rotation is interrupted", is_interrupted)
    database.do("ALTER ROLE app PASSWORD 'of-west'")
    node.env.clear()
    restart_at(east, 2 * HOUR)
    east.root.write("auth/token/revoke", token=parent).ok()
    east.root.write("sys/leases/revoke-prefix/db/creds/later", sync=False).ok()
    wait_dropped(database, asked_before, asked_later, of_child)
    assert logs_in(database, failing) and database.may("app", "of-west")


@pytest.mark.parametrize("is_lost", [False, True])
def test_a_clients_revocation_that_was_failing_at_the_outage_goes_on(nodes: Any, database: PostgreSQL, is_lost: bool) -> None:
    east, west = two_sites(nodes, faults=True)
    node = east.leader()
    mount_database(east.root, database)
    east.root.write("auth/token/roles/person", allowed_entity_aliases="*").ok()
    east.root.write("sys/policies/acl/db", policy='path "db/*" { capabilities = ["create", "update", "read"] }').ok()
    person = east.root.write("auth/token/create/person", entity_alias="ann", policies=["db"]).ok(200).auth
    parent = new_token(east.root, ttl="9h")
    holders = [parent, new_token(node.client(parent), ttl="9h"), person["client_token"]]
    users = [*(new_user(node.client(token), "long", default_ttl="9h") for token in holders), new_user(east.root, "other")]
    database.stop()
    east.root.write("auth/token/revoke", token=parent).ok()
    east.root.write(f"identity/entity/id/{person['entity_id']}/revoke").ok()
    east.root.write("sys/leases/revoke-prefix/db/creds/other", sync=False).ok()
    for user in users:
        wait_for("its revocation fails", lambda u=user: "revoke_error" in east.root.write("sys/leases/lookup", lease_id=u.lease_id).data)
    west.wait_level(east)
    west.cluster.stop()
    node.kill()
    database.start()
    restart_at(site := west if is_lost else east, HOUR)
    if is_lost:
        west.dr("secondary/promote", force=True).ok(200)
    wait_dropped(database, *users)
    assert is_waiting(site)


@pytest.mark.parametrize("event", ["outage", "restore"])
def test_a_clients_revocation_goes_on_although_the_expiry_had_failed_before_it(nodes: Any, database: PostgreSQL, event: str) -> None:
    east, west = two_sites(nodes, faults=True)
    mount_database(east.root, database)
    asked, expired = (new_user(east.root, name, default_ttl="10m") for name in ("asked", "expired"))
    database.stop()
    restart_at(east, 700)
    for user in (asked, expired):
        wait_for("its revocation fails", lambda u=user: "revoke_error" in east.root.write("sys/leases/lookup", lease_id=u.lease_id).data)
    east.root.write("sys/leases/revoke-prefix/db/creds/asked", sync=False).ok()
    snapshot = east.root.read("sys/storage/raft/snapshot").ok(200).raw
    if event == "outage":
        west.cluster.stop()
    restart_at(east, HOUR)
    if event == "restore":
        east.root.request("POST", "sys/storage/raft/snapshot", raw=snapshot).ok(204)
    database.start()
    wait_dropped(database, asked)
    assert is_waiting(east) and expired.data["username"] in database.users()


@pytest.mark.sanitized
def test_extending_keeps_all_that_would_end_with_an_expired_token_and_a_bare_one_is_not_held(nodes: Any, database: PostgreSQL) -> None:
    east, west = two_sites(nodes, faults=True)
    node = east.leader()
    [key] = east.root.write("sys/namespaces/own", seal=ONE_SHARE).ok().data["key_shares"]
    east.root.write("sys/namespaces/own/unseal", key=key).ok()
    for client in east.root, east.root.within("own"):
        mount_database(client, database)
    parent, abroad, _bare = (node.client(new_token(east.root, ttl="10m")) for _ in range(3))
    grandchild = node.client(new_token(node.client(new_token(parent, ttl="9h")), ttl="9h"))
    users = [new_user(client, "long", default_ttl="9h") for client in (grandchild, abroad.within("own"))]
    west.cluster.stop()
    restart_at(east, HOUR)
    east.root.write("sys/namespaces/own/unseal", key=key).ok()
    tokens = "sys/leases/lookup/auth/token/create"
    wait_for("the bare token is removed", lambda: len(east.root.list(tokens).ok(200).data["keys"]) == 4)
    assert {lease["lease_id"] for lease in east.root.read(QUARANTINE).ok(200).data["leases"]} == {user.lease_id for user in users}
    assert east.root.write(f"{QUARANTINE}/extend").ok(200).data["leases"] == 2
    wait_for("all tokens are removed", lambda: east.root.list(tokens).status == 404)
    let_worker_pass(east.root, database)
    assert all(logs_in(database, user) for user in users)


def test_the_wait_lists_the_leases_of_namespaces_and_lets_none_fill_a_quota(nodes: Any, database: PostgreSQL) -> None:
    east, west = two_sites(nodes, faults=True)
    east.root.write("sys/namespaces/team").ok()
    east.root.write("sys/namespaces/closed", seal=ONE_SHARE).ok()
    mount_database(team := east.root.within("team"), database)
    user = new_user(team, "short", default_ttl="10m")
    east.root.write("sys/quotas/lease-count/one", path="team/db", max_leases=1).ok()
    west.cluster.stop()
    restart_at(east, HOUR)
    held = east.root.read(QUARANTINE).ok(200)
    assert [(lease["namespace_path"], lease["lease_id"]) for lease in held.data["leases"]] == [("team/", user.lease_id)]
    assert "not listed" in held.warnings[0] and logs_in(database, team.read("db/creds/short").ok(200))
    assert "such as closed/" in east.root.write(f"{QUARANTINE}/extend").ok(200).warnings[0]
    team.read("db/creds/short").refused(429)


def test_elections_and_rolling_restarts_are_no_outage_and_do_not_end_the_wait_after_one(nodes: Any, database: PostgreSQL) -> None:
    production = nodes.production()
    east, west = Site(production.cluster, "east"), Site(nodes.cluster(1).ready(), "west")
    mount_database(production.admin, database)
    east.dr("primary/enable").ok(204)
    west.join(east)
    west.cluster.stop()
    for node in east.cluster.nodes:
        node.stop()
        east.cluster.revive(node)
        east.cluster.hand_over(node)
    assert not is_waiting(east)
    wait_dropped(database, new_user(production.at_standby(production.admin), "short", default_ttl="1s"))

    for node in east.cluster.nodes:
        node.process.pause()
    time.sleep(OUTAGE_S)
    for node in east.cluster.nodes:
        node.process.resume()
    wait_for("it waits", lambda: is_waiting(east))
    east.cluster.hand_over(east.cluster.standbys()[0])
    admin = production.at_standby(production.admin)
    user = new_user(admin, "short", default_ttl="1s")
    expiry = time.monotonic() + 3
    wait_for("a later lease has expired", lambda: time.monotonic() > expiry)
    let_worker_pass(admin, database)
    assert user.data["username"] in database.users()
    east.root.write(f"{QUARANTINE}/revoke").ok()
    wait_dropped(database, user)


def test_a_rolling_upgrade_is_no_outage(nodes: Any) -> None:
    east, west = two_sites(nodes, 3, binary=released.binary(released.PREVIOUS))
    west.cluster.stop()
    for node in [*east.cluster.standbys(), east.leader()]:
        node.stop()
        node.binary = node.default_binary()
        east.cluster.revive(node)
        east.cluster.wait_level()
    assert not is_waiting(east)


@pytest.mark.sanitized
def test_no_site_waits_for_a_lost_primary_and_a_switch_does_not_bypass_a_wait(nodes: Any) -> None:
    east, west, north = wired_sites(nodes, "east", "west", "north", faults=True)
    east.node.kill()
    west.dr("secondary/promote", force=True).ok(200)
    west.root.write(f"{QUARANTINE}/revoke").ok()
    restart_at(west, 0)
    assert not is_waiting(west)
    west.node.kill()
    restart_at(east, 0)
    assert "west may have been promoted" in run(north.node, "switch", code=2)
