# SPDX-License-Identifier: Apache-2.0
"""operator import: policies keep their control groups, and pending requests are dropped."""
from typing import Any

import pytest

from lib.approvals import GONE, NOT_YET, Held, Office, Person, controlled, factor, held
from lib.client import Client
from lib.importing import report_of, run_import, save, started
from lib.node import Bao, Node

pytestmark = pytest.mark.coffer_only

POLICY = controlled("kv/*", "create read update", factor("security", approvals=2, controls="create read"), group='ttl = "4h"')


class Team:
    """A namespace of OpenBao with a request that is pending, and one that is approved."""

    def __init__(self, admin: Client) -> None:
        self.namespace, office = admin.namespace, Office(admin)
        admin.write("sys/mounts/kv", type="kv").ok()
        admin.write("kv/a", x="secret").ok()
        ann, bob = (office.person(name, groups="security") for name in ("ann", "bob"))
        rita = office.person("rita", POLICY)
        self.people = rita, ann, bob
        self.requests: list[Held] = [held(rita.client.read("kv/a")), held(rita.client.write("kv/new", x="1"))]
        assert [person.approve(self.requests[1]).ok(200).data["approved"] for person in (ann, bob)] == [False, True]

    def people_at(self, node: Node) -> list[Person]:
        return [Person(one.name, one.entity_id, node.client(one.client.token).within(self.namespace)) for one in self.people]


def test_imported_policies_keep_their_control_groups_and_pending_requests_are_dropped(nodes: Any) -> None:
    bao, coffer = started(nodes.node(cls=Bao)), started(nodes.node())
    bao.root.write("sys/namespaces/team").ok()
    teams = [Team(bao.root), Team(bao.root.within("team"))]
    report = report_of(run_import(coffer, bao, save(bao), "-format=json"))
    assert report["lost_restrictions"] == [] and "waits for approval" in str(report)
    coffer.keys = bao.keys
    for team in teams:
        admin, (rita, ann, bob) = coffer.root.within(team.namespace), team.people_at(coffer)
        assert admin.read("sys/policies/acl/rita").ok(200).data["policy"] == POLICY
        for request in team.requests:
            ann.approve(request).refused(400, "invalid accessor")
            rita.unwrap(request).refused(400, GONE)
        assert ann.inbox() == {} and admin.list("kv").ok(200).data["keys"] == ["a"]

        request = held(rita.client.read("kv/a"))
        assert request.ttl == 4 * 3600
        ann.approve(request).ok(200)
        rita.unwrap(request).refused(400, NOT_YET)
        bob.approve(request).ok(200)
        assert rita.unwrap(request).ok(200).data == {"x": "secret"}
        rita.client.write("kv/a", x="not controlled").ok(204)
