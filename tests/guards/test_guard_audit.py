# SPDX-License-Identifier: Apache-2.0
"""Nothing is done or returned that no audit device has recorded."""
import errno
from collections.abc import Iterator

import pytest
from guards.team import SECRET, Team

from lib.holds import Hold
from lib.node import Node


@pytest.fixture(autouse=True)
def repaired_disk(server: Node) -> Iterator[None]:
    yield
    server.faults.clear()


def test_a_request_is_not_executed_if_no_device_takes_its_entry(team: Team) -> None:
    team.node.faults.fail("write", errno.EIO, "audit.log")
    team.admin.write("kv/a", password="changed").refused(500)
    team.node.faults.clear()
    assert team.admin.read("kv/a").ok(200).data == SECRET


def test_a_secret_is_withheld_if_no_device_takes_the_entry_of_the_response(team: Team) -> None:
    with Hold(team.node, "request.after_commit") as hold:
        asked = hold.catch(team.admin.read, "kv/a")
        last = team.node.audit_entries()[-1]
        assert (last["type"], last["request"]["path"]) == ("request", "kv/a")
        team.node.faults.fail("write", errno.EIO, "audit.log")
    assert SECRET["password"].encode() not in asked.result().refused(500).raw
