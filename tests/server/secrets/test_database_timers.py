# SPDX-License-Identifier: Apache-2.0
"""What operators see of scheduled rotations and of revocations: in the list of leases, and in the log."""
import contextlib
import re
from collections.abc import Iterator
from typing import Any

import pytest

from lib.client import Client
from lib.databases import KINDS, Database
from lib.hosted_database import Relay
from lib.importing import started
from lib.process import wait_for
from lib.rotation import Mount

pytestmark = pytest.mark.coffer_only


@pytest.fixture(scope="module")
def postgresql() -> Iterator[Database]:
    with contextlib.closing(KINDS[0]()) as made:
        yield made


def timers(client: Client, path: str) -> list[str]:
    answer = client.list(f"sys/leases/lookup/{path}/static-roles/app")
    return answer.data["keys"] if answer.status == 200 else []


def test_the_log_names_the_namespace_mount_and_role_and_does_not_call_a_rotation_a_revocation(nodes: Any, postgresql: Database, unique: str) -> None:
    node = started(nodes.node(faults=True))
    node.root.write("sys/namespaces/team").ok()
    with Relay(postgresql, lambda data: data) as relay:
        mount = Mount(node.root.within("team"), unique, postgresql, connection_url=relay.url)
        mount.static_role().ok(204)
        lease = mount.read("creds/db").ok(200).lease_id
    mount.client.write("sys/leases/revoke", lease_id=lease, sync=False).ok(202)
    node.faults.skip(3601)
    node.root.write("auth/token/create", ttl=1).ok()  # wakes the expiry worker
    wait_for("the rotation has failed", lambda: f"rotation or tidy of team/{unique}/static-roles/app failed" in node.log_file.read_text())
    lines = wait_for("the revocation has failed", lambda: [line for line in node.log_file.read_text().splitlines() if "cannot revoke" in line])
    assert all(f"team/{unique}/creds/db: " in line for line in lines)


@pytest.mark.parametrize("moves", [["b"], ["b/c", "d"], ["b", "team/e"], ["team/b", "team/c"]], ids=" ".join)
def test_a_timer_is_listed_below_its_mount_after_moves_and_its_role_still_finds_it(nodes: Any, postgresql: Database, unique: str,
                                                                                   moves: list[str]) -> None:
    node = started(nodes.node())
    node.root.write("sys/namespaces/team").ok()
    Mount(node.root, unique, postgresql).static_role().ok(204)
    for old, new in zip([unique, *moves], moves, strict=False):
        node.root.write("sys/remount", **{"from": old, "to": new}).ok(200)
    client, path = (node.root.within("team"), new[5:]) if new.startswith("team/") else (node.root, new)
    [timer] = timers(client, path)
    assert not timers(client, unique) and not timers(node.root, unique) and not timers(node.root, "b/c")
    client.write(f"{path}/static-roles/app", rotation_period="2h").ok(204)
    lease = f"{path}/static-roles/app/{timer}"
    wait_for("the timer has the new period", lambda: client.write("sys/leases/lookup", lease_id=lease).ok(200).data["ttl"] > 3600)
    assert timers(client, path) == [timer]


def test_trial_logins_resume_by_themselves_in_postgresql(root: Client, postgresql: Database, unique: str) -> None:
    is_lagging = True  # the server does not have the new password yet, as at a replica

    def lag(data: bytes) -> bytes:
        return re.sub(rb"(?<=PASSWORD ')[^']+", lambda found: b"x" * len(found[0]), data) if is_lagging else data
    with Relay(postgresql, lag) as relay:
        mount = Mount(root, unique, postgresql, connection_url=relay.url)
        mount.static_role().ok(204)
        assert "not verified" in mount.read("static-creds/app").warnings[0]
        is_lagging = False
        mount.write("rotate-role/app").ok()
        assert not mount.read("static-creds/app").warnings and postgresql.may(*mount.static())
