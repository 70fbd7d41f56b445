# SPDX-License-Identifier: Apache-2.0
"""operator import: database users that OpenBao has created are dropped when their leases end."""
from __future__ import annotations

from typing import TYPE_CHECKING, Any

import pytest

from lib.databases import PASSWORD, MariaDB, PostgreSQL
from lib.node import Bao
from lib.process import wait_for
from lib.quarantine import QUARANTINE

if TYPE_CHECKING:
    import pathlib

    from lib.node import Node


@pytest.mark.parametrize("kind", [PostgreSQL, MariaDB], ids=lambda kind: kind.kind)
def test_users_of_before_are_dropped_once_the_quarantine_ends_and_new_ones_are_created(nodes: Any, kind: type, tmp_path: pathlib.Path) -> None:
    database = kind()
    try:
        bao: Node = nodes.node(cls=Bao)
        bao.start()
        bao.ready()
        bao.root.write("sys/mounts/database", type="database").ok(204)
        bao.root.write("database/config/db", plugin_name=database.plugin, connection_url=database.url, username="admin",
                       password=PASSWORD, allowed_roles="*").ok(200, 204)
        for role, ttl in {"short": "25s", "long": "1h"}.items():
            bao.root.write(f"database/roles/{role}", db_name="db", creation_statements=database.creation, default_ttl=ttl,
                           max_ttl="24h").ok(200, 204)
        before = database.users()
        short, long = (bao.root.read(f"database/creds/{role}").ok(200) for role in ("short", "long"))
        (tmp_path / "old.snap").write_bytes(bao.root.read("sys/storage/raft/snapshot").ok(200).raw)
        bao.kill()  # otherwise OpenBao would drop the users itself

        coffer: Node = nodes.node()
        coffer.start()
        coffer.ready()
        done = coffer.cli("operator", "import", "-unseal-key", bao.keys.shares[0], tmp_path / "old.snap",
                          token=coffer.keys.root_token)
        assert done.returncode == 0, done.stderr
        root = coffer.client(bao.keys.root_token)
        assert database.may(long.data["username"], long.data["password"])
        assert "coffer operator raft quarantine extend" in done.stdout
        wait_for("the lease that has ended is held", lambda: root.read(QUARANTINE).ok(200).data["leases"], timeout=60)
        assert short.data["username"] in database.users()
        root.write(f"{QUARANTINE}/revoke").ok(204)
        wait_for("the user whose lease has ended is gone",
                 lambda: not database.may(short.data["username"], short.data["password"]), timeout=60)
        root.write("sys/leases/revoke", lease_id=long.lease_id, sync=True).ok(204)
        assert database.users() == before
        new = root.read("database/creds/long").ok(200)
        assert database.may(new.data["username"], new.data["password"])
    finally:
        database.close()
