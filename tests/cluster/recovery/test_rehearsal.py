# SPDX-License-Identifier: Apache-2.0
"""A copy of another cluster's data leaves that cluster's credentials and snapshots alone until its quarantine ends."""
import contextlib
import pathlib
from collections.abc import Iterator
from typing import Any

import pytest

from lib import released
from lib.client import Answer, Client
from lib.databases import PostgreSQL
from lib.process import wait_for
from lib.quarantine import QUARANTINE, SNAPSHOT, child_token, logs_in, mount_database, new_user, restart_at, wait_dropped
from lib.sites import Site

pytestmark = pytest.mark.coffer_only

SCHEDULE = "sys/storage/raft/snapshot-auto"
SOON, LATER = 400, 850  # seconds from the start


class Rehearsal:
    def __init__(self, nodes: Any, database: PostgreSQL) -> None:
        self.nodes, self.database = nodes, database
        self.start()

    def start(self, **options: object) -> None:
        self.options = options
        self.site = Site(self.nodes.cluster(1, faults=True, **options).ready(), "original")
        mount_database(self.root, self.database)

    @property
    def root(self) -> Client:
        return self.site.root

    def copy(self) -> None:
        """Goes on with a spare cluster. The original stops, so that every change from now on is the copy's."""
        snapshot, original = self.root.read(SNAPSHOT).ok(200).raw, self.site.cluster
        original.kill_all()
        self.site = Site(self.nodes.cluster(1, faults=True, **self.options).ready(), "spare")
        [node] = self.site.cluster.nodes
        self.root.request("POST", f"{SNAPSHOT}-force", raw=snapshot).ok(204)
        wait_for("it is sealed", lambda: node.status()["sealed"])
        self.site.cluster.keys = node.keys = original.keys
        node.unseal()
        self.wait_active()

    def wait_active(self) -> None:
        wait_for("it serves", lambda: self.root.read("sys/mounts").status == 200)

    def pass_time(self, ahead_s: int = LATER) -> None:
        restart_at(self.site, ahead_s)
        self.wait_active()

    def wait_held(self, *users: Answer) -> None:
        def held() -> set[str]:
            return {lease["lease_id"] for lease in self.root.read(QUARANTINE).ok(200).data["leases"]}

        wait_for("the leases are held", lambda: held() == {user.lease_id for user in users})
        assert all(logs_in(self.database, user) for user in users)


@pytest.fixture
def rehearsal(nodes: Any) -> Iterator[Rehearsal]:
    with contextlib.closing(PostgreSQL()) as database:
        yield Rehearsal(nodes, database)


@pytest.mark.parametrize("ending", ["revoke", "extend"])
def test_a_copy_revokes_only_its_own_leases_until_the_quarantine_ends(rehearsal: Rehearsal, ending: str) -> None:
    parent = child_token(rehearsal.root, f"{SOON}s")
    inherited = [new_user(rehearsal.root, "soon", default_ttl=SOON)]
    inherited += [new_user(client, "long", default_ttl="9h") for client in (parent, child_token(parent, "9h"))]
    rehearsal.copy()
    own = [new_user(rehearsal.root, "soon"), new_user(child_token(rehearsal.root, f"{SOON}s"), "long")]
    rehearsal.pass_time()
    wait_dropped(rehearsal.database, *own)
    rehearsal.wait_held(*inherited)
    rehearsal.root.within("", parent.token).read("auth/token/lookup-self").refused(403)

    ended = rehearsal.root.write(f"{QUARANTINE}/{ending}", **({"ttl": "1h"} if ending == "extend" else {})).ok()
    if ending == "extend":
        assert (ended.data["leases"], ended.data["not_extended"]) == (3, [])
        marker = new_user(rehearsal.root, "soon")
        rehearsal.pass_time(2 * LATER)
        wait_dropped(rehearsal.database, marker)
        assert all(logs_in(rehearsal.database, user) for user in inherited)
        rehearsal.pass_time(10 * 3600)
    wait_dropped(rehearsal.database, *inherited)


def test_a_copy_revokes_what_a_client_asks_for(rehearsal: Rehearsal) -> None:
    expired, live = child_token(rehearsal.root, f"{SOON}s"), child_token(rehearsal.root, "9h")
    by_id, by_prefix, by_mount = (new_user(rehearsal.root, role, default_ttl=SOON) for role in ("id", "prefix", "mount"))
    of_expired, of_live = (new_user(client, "long", default_ttl="9h") for client in (expired, live))
    rehearsal.copy()
    rehearsal.pass_time()
    rehearsal.wait_held(by_id, by_prefix, by_mount, of_expired)
    rehearsal.root.write("sys/leases/revoke", lease_id=by_id.lease_id).ok()
    rehearsal.root.write("sys/leases/revoke-prefix/db/creds/prefix", sync=False).ok(202, 204)
    for client in expired, live:
        rehearsal.root.write("auth/token/revoke", token=client.token).ok()
    wait_dropped(rehearsal.database, by_id, by_prefix, of_expired, of_live)
    rehearsal.wait_held(by_mount)
    rehearsal.root.delete("sys/mounts/db").ok(204)
    wait_dropped(rehearsal.database, by_mount)


@pytest.mark.parametrize(("lease_ttl", "token_ttl"), [(SOON, "9h"), ("9h", SOON)])
def test_a_quota_of_a_copy_has_a_reserve_only_once_a_lease_is_held(rehearsal: Rehearsal, lease_ttl: int | str, token_ttl: int | str) -> None:
    inherited = new_user(child_token(rehearsal.root, str(token_ttl)), "app", default_ttl=lease_ttl)
    rehearsal.root.write("sys/quotas/lease-count/db", path="db/", max_leases=1).ok()
    rehearsal.copy()
    assert wait_for("the leases are counted", lambda: (status := rehearsal.root.read("db/creds/app").status) != 503 and status) == 429
    rehearsal.pass_time()
    rehearsal.wait_held(inherited)
    wait_for("there is room for one more", lambda: rehearsal.root.read("db/creds/app").status == 200)
    assert rehearsal.root.read("db/creds/app").status == 429


def test_a_copy_neither_saves_nor_deletes_scheduled_snapshots_and_says_so(rehearsal: Rehearsal, tmp_path: pathlib.Path) -> None:
    def status() -> dict[str, Any]:
        return dict(rehearsal.root.read(f"{SCHEDULE}/status/often").ok(200).data)

    folder = tmp_path / "backups"
    rehearsal.root.write(f"{SCHEDULE}/config/often", storage_type="local", path_prefix=str(folder), interval=SOON, retain=1,
                         local_max_space=10**8).ok(204)
    wait_for("the original has saved one", lambda: status()["last_snapshot_url"])
    saved = set(folder.glob("*.snap"))
    rehearsal.copy()
    rehearsal.pass_time()
    wait_dropped(rehearsal.database, new_user(rehearsal.root, "brief", default_ttl=2))  # the schedule is checked each second
    assert set(folder.glob("*.snap")) == saved and "quarantine" in status()["last_snapshot_error"]
    wait_for("a finding says so", lambda: "scheduled snapshots" in rehearsal.site.leader().cli("status", token=rehearsal.root.token).stdout)

    rehearsal.root.write(f"{QUARANTINE}/extend").ok(200)
    wait_for("a new one replaces the old", lambda: not saved & set(folder.glob("*.snap")))
    assert len(list(folder.glob("*.snap"))) == 1 and status()["last_snapshot_error"] == ""


def test_a_quarantine_of_the_last_release_holds_no_more_after_the_upgrade(rehearsal: Rehearsal) -> None:
    rehearsal.start(binary=released.binary(released.PREVIOUS))
    user = new_user(rehearsal.root, "soon", default_ttl=SOON)
    rehearsal.copy()
    rehearsal.site.leader().upgrade()
    rehearsal.pass_time()
    wait_dropped(rehearsal.database, user)
    assert "Since a forced restore" in rehearsal.root.read(QUARANTINE).ok(200).data["summary"]
