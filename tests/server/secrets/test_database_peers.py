# SPDX-License-Identifier: Apache-2.0
"""Sessions on servers that Coffer does not connect to: it says so, and the reference's statements end them."""
import contextlib
import re
from collections.abc import Iterator

import pytest

from lib import settings
from lib.client import Client
from lib.databases import KINDS, PASSWORD
from lib.galera import GaleraNode, GroupMember, RoundRobin
from lib.hosted_database import MY_USER, PG_USER, Mount
from lib.process import wait_for
from lib.replicated import Standby

pytestmark = pytest.mark.coffer_only
PEERS = "other servers of this database cluster take writes too"
LOCK = "ALTER USER '{{name}}'@'%' ACCOUNT LOCK"


@pytest.fixture
def stack() -> Iterator[contextlib.ExitStack]:
    with contextlib.ExitStack() as made:
        yield made


def recipe(title: str) -> str:
    return re.search(rf"^-- {title}.*?\n(.*?)^```", (settings.TOP / "docs/reference/engines.md").read_text(), re.DOTALL | re.MULTILINE)[1]


def warnings_of_write(mount: Mount) -> str:
    return str(mount.client.write(f"{mount.path}/config/db", allowed_roles="*").ok(204).headers)


def test_galera_gets_a_warning_once_it_has_a_second_node(root: Client, unique: str, stack: contextlib.ExitStack) -> None:
    first = stack.enter_context(contextlib.closing(GaleraNode()))
    mount = Mount(root, unique).connect(first, "admin").role(MY_USER)
    assert PEERS not in warnings_of_write(mount) + mount.revoke(mount.user()[2])
    first.become_cluster()
    assert PEERS not in warnings_of_write(mount) + mount.revoke(mount.user()[2])
    earlier = mount.user()[2]
    second = stack.enter_context(contextlib.closing(GaleraNode(first)))
    second.wait_for_size(2)
    mount.connect(first, "admin", connection_url=stack.enter_context(RoundRobin(first, second)).url)
    assert PEERS in warnings_of_write(mount) and PEERS in mount.revoke(earlier)
    assert PEERS in str(root.write("sys/leases/revoke", lease_id=mount.user()[2], sync=False).ok(202).headers)

    name, password, lease = mount.user()
    wait_for("both nodes have the user", lambda: name in first.users() and name in second.users())
    sessions = [stack.enter_context(node.session(name, password)) for node in (first, second)]
    assert [session.ask("SELECT 7") for session in sessions] == ["7", "7"]
    assert PEERS in mount.revoke(lease)
    wait_for("both nodes have dropped the user", lambda: not first.users() + second.users())
    for node in first, second:
        node.do(" ".join([*node.do(recipe("Galera")), "SELECT 1"]))
    assert [session.ask("SELECT 7") for session in sessions] == [None, None]
    assert PEERS not in mount.revoke(mount.role(MY_USER, keep_sessions=True, revocation_statements=LOCK).user()[2])


@pytest.mark.exhaustive
@pytest.mark.parametrize("is_single_primary", [True, False])
def test_group_replication_gets_a_warning_only_with_several_primaries(root: Client, unique: str, is_single_primary: bool) -> None:
    with contextlib.closing(GroupMember(is_single_primary)) as member:
        member.do("START GROUP_REPLICATION")
        wait_for("it takes writes", lambda: member.do("SELECT @@super_read_only") == ["0"])
        mount = Mount(root, unique).connect(member, "admin").role(MY_USER)
        assert [PEERS in text for text in (warnings_of_write(mount), mount.revoke(mount.user()[2]))] == [not is_single_primary] * 2


def test_the_statement_for_a_postgresql_standby_ends_a_revoked_session_and_no_other(root: Client, unique: str,
                                                                                    stack: contextlib.ExitStack) -> None:
    primary = stack.enter_context(contextlib.closing(KINDS[0]()))
    mount = Mount(root, unique).connect(primary, "admin").role(PG_USER)
    name, password, lease = mount.user()
    standby = stack.enter_context(contextlib.closing(Standby(primary)))
    revoked, other = (stack.enter_context(standby.session(*login)) for login in ((name, password), ("admin", PASSWORD)))
    assert revoked.ask("SELECT 7") == other.ask("SELECT 7") == "7"
    mount.revoke(lease)
    wait_for("the standby has dropped the user", lambda: not standby.users())
    assert revoked.ask("SELECT 7") == "7"
    assert standby.do(recipe("PostgreSQL standby")) == ["t"]
    wait_for("the session has ended", lambda: revoked.ask("SELECT 7") is None)
    assert other.ask("SELECT 7") == "7"
