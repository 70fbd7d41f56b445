# SPDX-License-Identifier: Apache-2.0
"""What has expired stops working, whether or not the expiry worker has reached it."""
import pytest
from guards.team import HOUR, Team, child, lease, works

from lib.holds import Hold
from lib.process import wait_for
from lib.strict_iam import StrictIam


@pytest.mark.parametrize("kind", ["service", "batch"])
def test_an_expired_token_is_refused_before_the_worker_reaches_it(team: Team, kind: str) -> None:
    client = child(team.admin, ttl=HOUR, type=kind)
    team.pass_time(HOUR - 300)
    assert works(client)
    with Hold(team.node, "expiry.before_tokens"):
        team.pass_time(302)
        client.read("kv/a").refused(403)
        client.write("auth/token/renew-self").refused(403)


def test_an_expired_lease_cannot_be_renewed_before_the_worker_reaches_it(team: Team, iam: StrictIam) -> None:
    lease_id = team.admin.read("aws/creds/user").ok(200).lease_id
    team.admin.write("sys/leases/renew", lease_id=lease_id).ok(200)
    with Hold(team.node, "expiry.before_walk") as worker:
        team.pass_time(0)
        worker.wait()
        team.pass_time(HOUR + 2)
        team.admin.write("sys/leases/renew", lease_id=lease_id).refused(400, "lease expired")
    wait_for("the key is deleted", lambda: not iam.live_keys())


def test_a_lease_is_revoked_when_it_expires_and_a_later_one_is_not(team: Team) -> None:
    early = lease(team.admin)
    team.pass_time(300)
    late = lease(team.admin)
    team.pass_time(HOUR - 298)
    team.wait_revoked(early)
    team.anonymous.write("ssh/verify", otp=late.data["key"]).ok(200)


@pytest.mark.parametrize("kind", ["service", "batch"])
def test_a_lease_ends_when_its_token_expires(team: Team, kind: str) -> None:
    issued = lease(child(team.admin, ttl=300, type=kind))
    team.pass_time(302)
    team.wait_revoked(issued)
