# SPDX-License-Identifier: Apache-2.0
"""A namespace that may no longer reach the server's loopback can still revoke what it has issued there, and nothing else."""
from collections.abc import Iterator
from typing import Any

import pytest

from lib import addresses, database_mounts, released
from lib.acme import ADDRESS
from lib.databases import PostgreSQL
from lib.strict_iam import StrictIam
from lib.tenants import Recorder, administrator
from lib.upgrade_check import check, named_by

pytestmark = pytest.mark.coffer_only

LEND = 'lend = ["loopback"]'


@pytest.fixture
def postgresql() -> Iterator[PostgreSQL]:
    made = PostgreSQL()
    yield made
    made.close()


def test_leases_of_the_previous_release_are_revoked_at_loopback_and_their_connections_serve_nothing_else(nodes: Any, postgresql: PostgreSQL) -> None:
    node = nodes.released(released.PREVIOUS)
    team = administrator(node.root, "team")
    database_mounts.configure(team, "db", postgresql)
    with StrictIam(latency=0, visible_within=0) as iam:
        iam.mount(team)
        leases = {path: team.read(path).ok(200).lease_id for path in ("db/creds/app", "aws/creds/r")}
        report = check(node)[1]
        assert [named_by(report, f"loopback-{kind}") for kind in ("database", "aws")] == [{"team/db/config/db"}, {"team/aws/config/root"}]
        node.lends_loopback = False
        node.upgrade()
        for path, lease in leases.items():
            team.write("sys/leases/revoke", lease_id=lease, sync=True).ok(204)
            refused = team.read(path)
            assert refused.status in (400, 502) and LEND in refused.errors[0], refused
        assert postgresql.users() == []


@pytest.mark.needs_root
def test_revoking_a_lease_that_was_issued_without_loopback_does_not_reach_it(nodes: Any) -> None:
    node = nodes.node()
    node.lends_loopback = False
    node.start()
    team = administrator(node.ready().root, "team")
    with addresses.local(ADDRESS), StrictIam(latency=0, visible_within=0, host=ADDRESS) as iam, Recorder() as recorder:
        iam.mount(team)
        lease = team.read("aws/creds/r").ok(200).lease_id
        team.write("aws/config/root", **iam.root_config(iam_endpoint=recorder.url)).ok()
        assert LEND in team.write("sys/leases/revoke", lease_id=lease, sync=True).errors[0]
        assert recorder.connections == 0
