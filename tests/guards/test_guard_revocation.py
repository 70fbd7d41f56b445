# SPDX-License-Identifier: Apache-2.0
"""A revocation takes effect when it is acknowledged, even for requests that are under way."""
import pytest
from guards.team import Team, about, child, lease, many, works

from lib.holds import Hold
from lib.process import wait_for
from lib.strict_iam import StrictIam


def test_a_revoked_token_takes_its_descendants_and_their_leases_and_nothing_else(team: Team) -> None:
    parent, other = child(team.admin), child(team.admin)
    family = [parent, child(child(parent)), child(parent, type="batch")]
    leases, kept = [lease(member) for member in family], lease(other)
    parent.write("auth/token/revoke-self").ok(204)
    assert not any(map(works, family))
    for issued in leases:
        team.wait_revoked(issued)
    assert works(other) and team.has(kept)


@pytest.mark.parametrize("kind", ["service", "batch"])
def test_the_token_of_a_revoked_entity_is_refused_before_the_sweep_reaches_it(team: Team, kind: str) -> None:
    ann = team.log_in("ann", token_type=kind)
    entity = f"identity/entity/id/{about(ann)['entity_id']}"
    with Hold(team.node, "entity_sweep.before_page"):
        team.admin.write(f"{entity}/revoke").ok(202)
        team.admin.write(entity, disabled=False).ok()
        ann.read("kv/a").refused(403)
        team.log_in("ann").read("kv/a").ok(200)


@pytest.mark.parametrize("options", [{}, {"num_uses": 10}, {"type": "batch"}], ids=["service", "limited", "batch"])
def test_no_lease_is_begun_for_a_token_that_was_revoked_meanwhile(team: Team, iam: StrictIam, options: dict) -> None:
    parent = child(team.admin)
    with Hold(team.node, "aws.before_intent") as hold:
        asked = hold.catch(child(parent, **options).read, "aws/creds/user")
        parent.write("auth/token/revoke-self").ok(204)
    asked.result().refused(403)
    assert not iam.live_keys()


def test_no_lease_is_begun_for_a_token_that_was_revoked_with_its_last_use_meanwhile(team: Team, iam: StrictIam) -> None:
    """Such a request is authenticated no second time, so only the check of the lease's owner stops it."""
    client = child(team.admin, num_uses=2)
    with Hold(team.node, "aws.before_intent") as hold:
        asked = hold.catch(client.read, "aws/creds/user")
        client.write("auth/token/revoke-self").ok(204)
    asked.result().refused(403)
    assert not iam.live_keys()


def test_no_lease_is_activated_for_an_entity_that_was_revoked_meanwhile(team: Team, iam: StrictIam) -> None:
    ann = team.log_in("ann")
    with Hold(team.node, "entity_sweep.before_page"):
        with Hold(team.node, "lease.before_commit_active") as hold:
            asked = hold.catch(ann.read, "aws/creds/user")
            team.admin.write(f"identity/entity/id/{about(ann)['entity_id']}/revoke").ok(202)
        asked.result().refused(403)
    wait_for("the key is deleted", lambda: not iam.live_keys())


def test_a_lease_whose_revocation_is_queued_cannot_be_renewed(team: Team, iam: StrictIam) -> None:
    lease_id = team.admin.read("aws/creds/user").ok(200).lease_id
    with Hold(team.node, "revoke.before"):
        team.admin.write("sys/leases/revoke", lease_id=lease_id, sync=False).ok()
        team.admin.write("sys/leases/renew", lease_id=lease_id).refused(400, "lease expired")
    wait_for("the key is deleted", lambda: not iam.live_keys())


@pytest.mark.parametrize("by", ["token", "prefix"])
def test_more_leases_than_fit_into_a_transaction_are_all_revoked(team: Team, by: str) -> None:
    holder = child(team.admin)
    many(300, lease, holder)
    holder.write("auth/token/revoke-self" if by == "token" else "sys/leases/revoke-prefix/ssh", sync=False).ok()
    team.wait_empty("ssh")


def test_more_children_than_fit_into_a_transaction_all_lose_their_leases(team: Team) -> None:
    parent = child(team.admin)
    many(140, lambda holder: lease(child(holder)), parent)
    parent.write("auth/token/revoke-self").ok()
    team.wait_empty("ssh")
    team.wait_empty("auth/token/create")


@pytest.mark.parametrize("sync", [True, False])
def test_a_prefix_that_is_a_lease_id_revokes_that_lease_alone(team: Team, sync: bool) -> None:
    issued, other = lease(team.admin), lease(team.admin)
    team.admin.write(f"sys/leases/revoke-prefix/{issued.lease_id}", sync=sync).ok()
    team.wait_revoked(issued)
    assert team.has(other)
