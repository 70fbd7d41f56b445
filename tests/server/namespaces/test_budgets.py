# SPDX-License-Identifier: Apache-2.0
"""A tenant's requests and subscriptions use bounded memory, and only a share of the event dispatcher's time."""
import contextlib
from typing import Any

import pytest

from lib.budgets import SEES_ALL, client_with, many_rules, many_types, tenant
from lib.client import Client
from lib.events import MAY_SUBSCRIBE, MAY_SUBSCRIBE_IN_VAIN, RawSubscriber, Subscriber, metadata, refusal, subscribe_rule
from lib.node import Node
from lib.process import wait_for
from lib.production import NAMESPACE, Production
from lib.strict_iam import StrictIam
from lib.tenants import administrator

pytestmark = [pytest.mark.coffer_only, pytest.mark.heavy]


@pytest.fixture(scope="module")
def small(shared_nodes: Any) -> Node:
    """A node with small budgets: 8 MiB for a request and 10 MiB for a tenant. A tenant's subscriptions may use 3 MiB, and
    existing ones may grow to 4 MiB. The dispatcher's time slices are very short."""
    node = shared_nodes.node(env={"COFFER_FAILPOINTS": "budget.small=error,events.short_slices=error"})
    node.start()
    return node.ready()


def test_subscribers_share_a_large_policy_although_each_has_its_own_too(small: Node, unique: str) -> None:
    admin = tenant(small.root, unique)
    admin.write("sys/policies/acl/large", policy=MAY_SUBSCRIBE + many_rules(3000)).ok()
    clients = [client_with(admin, "large", **{f"own{n}": subscribe_rule(f"kv/data/app-{n}")}) for n in range(30)]
    with contextlib.ExitStack() as stack:
        sockets = [stack.enter_context(RawSubscriber(client)) for client in clients]
        admin.write("sys/policies/acl/large", policy=MAY_SUBSCRIBE + many_rules(3001)).ok()
        for number, socket in enumerate(sockets):
            admin.write(f"kv/data/app-{number}", data={}).ok()
            assert metadata(socket.events(1)[0])["path"] == f"kv/data/app-{number}"


@pytest.mark.sanitized
def test_subscriptions_beyond_a_tenants_budget_are_refused_by_name_until_others_close(small: Node, unique: str) -> None:
    admin, other = tenant(small.root, unique), tenant(small.root, unique + "b")
    modest = client_with(admin, modest=SEES_ALL)
    with contextlib.ExitStack() as stack:
        growing = stack.enter_context(Subscriber(client_with(admin, growing=MAY_SUBSCRIBE_IN_VAIN)))
        for name in "abcd":
            socket = stack.enter_context(Subscriber(client_with(admin, **{name: many_types(name, 9000)})))
            admin.write("kv/data/a", data={}).ok()
            socket.next()
        assert refusal(modest) == (429, "tenant memory budget exceeded: its event subscriptions take more than 3 MiB")
        stack.enter_context(Subscriber(client_with(other, modest=SEES_ALL)))
        admin.write("sys/policies/acl/growing", policy=many_types("e", 9000)).ok()
        assert growing.closed() == (1013, "tenant memory budget exceeded: its event subscriptions take more than 4 MiB")
    with contextlib.ExitStack() as stack:
        wait_for("there is room again", lambda: stack.enter_context(RawSubscriber(modest)).status == 101)


def test_a_tenant_with_expensive_subscriptions_falls_behind_alone_and_loses_nothing(root: Client, unique: str) -> None:
    """The backlog would take minutes to deliver on any machine, until the expensive sockets are closed."""
    busy, other = tenant(root, unique), tenant(root, unique + "b")
    heavy = {name: MAY_SUBSCRIBE + subscribe_rule("kv/*", *["*" * 200 + name] * 2000) for name in "abcdfghijk"}
    expensive = client_with(busy, **heavy)
    with Subscriber(client_with(busy, all=SEES_ALL)) as own, Subscriber(client_with(other, all=SEES_ALL)) as others:
        with contextlib.ExitStack() as stack:
            assert {stack.enter_context(RawSubscriber(expensive)).status for _ in range(100)} == {101}
            for number in range(300):
                busy.write(f"kv/data/{number}", data={}).ok()
            other.write("kv/data/a", data={}).ok()
            assert others.paths(1) == [f"{unique}b/kv/data/a"]
        assert own.paths(300) == [f"{unique}/kv/data/{number}" for number in range(300)]


@pytest.mark.sanitized
def test_turns_that_end_within_an_event_neither_repeat_nor_skip_it(small: Node, unique: str) -> None:
    admin = tenant(small.root, unique)
    client = client_with(admin, slow=many_types("a", 500))
    with contextlib.ExitStack() as stack:
        sockets = [stack.enter_context(RawSubscriber(client)) for _ in range(15)]
        for number in range(10):
            admin.write("kv/data/a", data={}).ok()
            admin.write("sys/policies/acl/slow", policy=many_types("a", 500 + number)).ok()
            admin.write("sys/kv/move", **{"from": "kv/a", "to": f"kv/{number}"}).ok()
        for socket in sockets:
            assert [metadata(event)["path"] for event in socket.events(30)] == \
                [path for number in range(10) for path in ("kv/data/a", f"kv/data/{number}", "kv/metadata/a")]


def secret_with_versions(admin: Client, count: int) -> None:
    admin.write("sys/mounts/other", type="kv-v2").ok()
    admin.write("kv/metadata/a", max_versions=count).ok()
    for _ in range(count):
        admin.write("kv/data/a", data={"x": "x" * 900_000}).ok()


@pytest.mark.sanitized
def test_a_request_beyond_its_budget_is_refused_by_name_and_changes_nothing(small: Node, unique: str) -> None:
    admin = tenant(small.root, unique)
    secret_with_versions(admin, 12)
    for _ in range(2):  # twice, to show that the tenant gets the memory back
        admin.write("sys/kv/move", **{"from": "kv/a", "to": "other/a"}).refused(413, "request memory budget exceeded")
    admin.read("other/metadata/a").refused(404)
    with Subscriber(client_with(admin, **{name: many_types(name, 9000) for name in "ab"})) as socket:
        admin.write("kv/data/b", data={}).ok()
        socket.next()
        admin.write("sys/kv/move", **{"from": "kv/a", "to": "other/a"}).refused(429, "tenant memory budget exceeded")
    admin.write("kv/destroy/a", versions=list(range(1, 12))).ok()
    admin.write("sys/kv/move", **{"from": "kv/a", "to": "other/a"}).ok()


def test_a_move_that_fits_into_no_commit_is_refused_before_anything_is_copied(small: Node, unique: str) -> None:
    """Copying would exceed the request's budget first."""
    admin = tenant(small.root, unique)
    secret_with_versions(admin, 57)
    admin.write("sys/kv/move", **{"from": "kv/a", "to": "other/a"}).refused(413, "the change is too large: a request may write 48 MiB")
    admin.write("sys/kv/move", **{"from": "kv/a", "to": "kv/b"}).ok()


def test_the_largest_body_fits_into_the_budget(root: Client, unique: str) -> None:
    admin = tenant(root, unique)
    admin.write("kv/data/a", data={"x": "x" * (31 << 20)}).ok()
    admin.patch("kv/data/a", data={"y": "1"}).ok()


@pytest.mark.parametrize(("template", "status", "error"), [("other{{random 8}}", 400, "at most 20000 IAM users"),
                                                           ("user{{random 8}}", 413, "request memory budget exceeded")])
def test_a_search_for_orphans_keeps_only_matches_and_ends(small: Node, unique: str, template: str, status: int, error: str) -> None:
    admin = administrator(small.root, unique)
    with StrictIam(latency=0, synthetic_users=25_000) as iam:
        iam.mount(admin, username_template=template)
        admin.read("aws/orphans").refused(status, error)


@pytest.mark.sanitized
def test_a_large_list_of_orphans_is_forwarded_whole(shared_production: Production, unique: str) -> None:
    """Such a request is audited and answered by the thread that has called IAM."""
    shared_production.admin.write(f"sys/namespaces/{unique}").ok()
    admin = shared_production.at_standby(shared_production.admin.within(f"{NAMESPACE}/{unique}"))
    with StrictIam(latency=0, synthetic_users=3000) as iam:
        iam.mount(admin, username_template="user{{random 8}}")
        assert admin.read("aws/orphans").ok(200).data["usernames"] == [f"user{number:08}" for number in range(3000)]


def test_a_budget_does_not_leave_a_mount_halfway_between_namespaces(small: Node, unique: str) -> None:
    """The secret is written in the root namespace, because copying it needs more memory than a tenant's request may use."""
    admin = administrator(small.root, unique)
    admin.write("sys/namespaces/child").ok()
    small.root.write(f"sys/mounts/{unique}-kv", type="kv").ok()
    small.root.write(f"{unique}-kv/large", x="x" * (4 << 20)).ok()
    small.root.write("sys/remount", **{"from": f"{unique}-kv", "to": f"{unique}/kv"}).ok(200)
    admin.write("kv/small", a="b").ok()
    admin.write("sys/remount", **{"from": "kv", "to": "child/kv"}).ok(200)
    assert admin.read("child/kv/small").ok(200).data == {"a": "b"}
