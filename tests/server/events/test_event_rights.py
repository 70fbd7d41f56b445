# SPDX-License-Identifier: Apache-2.0
"""Compares random policies, namespaces and subscriptions with a model: each subscriber gets exactly the events that it may see.

COFFER_EVENT_SEEDS=1-200 tries more seeds than the usual ones.
"""
import contextlib
import dataclasses
import fnmatch
import json
import random

import pytest

from lib import policy_model
from lib.client import Client
from lib.events import MAY_SUBSCRIBE, Subscriber, subscribe_rule, whole_path
from lib.seeds import seeds

pytestmark = pytest.mark.coffer_only

SEEDS = seeds("EVENT", "1-3")
NAMESPACES = ["", "a/", "a/b/", "ab/"]
KEYS = ["x", "xy", "x/y", "y"]
WRITE, PATCH = "kv-v2/data-write", "kv-v2/data-patch"
END = "kv/data/end"  # the end marker, which every subscriber may see in its own namespace

Rule = tuple[str, list[str], list[str]]  # path, capabilities, event types
Change = tuple[str, str, str]  # namespace, path, event type


def random_rule(chance: random.Random) -> Rule:
    path = chance.choice(["", "", "", "a/", "b/", "a/b/", "+/", "+/+/"]) + chance.choice(["kv/data/", "kv/data/", "kv/+/", "+/data/"])
    path = chance.choice(["*", "a*", "kv/*", path + "*", *(path + key + star for key in KEYS for star in ("", "*"))])
    capabilities = chance.choice([["subscribe"]] * 4 + [["subscribe", "read"], ["read", "list"], ["deny"]])
    return path, capabilities, chance.choice([["*"], ["*"], ["kv*"], [WRITE], ["*patch", "lease/*"], []])


def as_hcl(rules: list[Rule]) -> str:
    return MAY_SUBSCRIBE + subscribe_rule(END) + "".join(
        f'path "{path}" {{\n capabilities = {json.dumps(capabilities)}\n subscribe_event_types = {json.dumps(types)}\n}}\n'
        for path, capabilities, types in rules)


def denials_below_data(policies: list[list[tuple[str, list[str]]]], path: str) -> list[tuple[str, list[str]]]:
    """A denial of kv/+/NAME is also one of kv/data/NAME, unless the rule that wins on the path lies inside it."""
    rules, depth = policy_model.merge(policies), path.split("/").index("data")
    winner = policy_model.deciding(rules, path, denies_bare=True)
    return [("/".join([*rule.segments[:depth], "data", *rule.segments[depth + 1:]]) + "*" * rule.has_star, ["deny"]) for rule, given in rules
            if winner and "deny" in given and rule.segments[depth:depth + 1] == ["+"] and set(rule.segments[depth:]) - {"+", ""} and
            not policy_model.is_inside(winner[0], rule)]


@dataclasses.dataclass
class Listener:
    name: str
    namespace: str
    pattern: str
    namespaces: list[str]
    policies: list[list[Rule]] = dataclasses.field(default_factory=list)

    def asks_for(self, namespace: str, kind: str) -> bool:
        relative = namespace.removeprefix(self.namespace).rstrip("/")
        is_named = any(fnmatch.fnmatchcase(relative, pattern.strip("/")) for pattern in self.namespaces)
        return namespace.startswith(self.namespace) and (relative == "" or is_named) and fnmatch.fnmatchcase(kind, self.pattern)

    def may_see(self, path: str, kind: str) -> bool:
        """The policy model merges the capabilities of rules, so event types are passed to it as extra capabilities."""
        policies = [policy_model.whole([(rule, capabilities + [f"type {one}" for one in types]) for rule, capabilities, types in policy],
                                       self.namespace) for policy in self.policies]
        words = policy_model.capabilities([*policies, denials_below_data(policies, path)], path)
        return "subscribe" in words and any(fnmatch.fnmatchcase(f"type {kind}", word) for word in words if word.startswith("type "))

    def expects(self, changes: list[Change]) -> list[tuple[str, str]]:
        return [(namespace + path, kind) for namespace, path, kind in changes
                if self.asks_for(namespace, kind) and self.may_see(namespace + path, kind)]

    def draw_policies(self, root: Client, chance: random.Random) -> list[str]:
        self.policies = [[random_rule(chance) for _ in range(chance.randint(1, 3))] for _ in range(2)]
        for number, rules in enumerate(self.policies):
            root.write(f"{self.namespace}sys/policies/acl/{self.name}-{number}", policy=as_hcl(rules)).ok(204)
        return [f"{self.name}-0", f"{self.name}-1"]

    def log_in(self, root: Client, chance: random.Random) -> Client:
        answer = root.write(f"{self.namespace}auth/token/create-orphan", policies=self.draw_policies(root, chance))
        return root.within(self.namespace, answer.ok(200).auth["client_token"])

    def received(self, subscriber: Subscriber) -> list[tuple[str, str]]:
        events = []
        while whole_path(event := subscriber.next()) != self.namespace + END:
            events += [] if whole_path(event).endswith(END) else [(whole_path(event), event["data"]["event_type"])]
        return events


@pytest.fixture(scope="module", autouse=True)
def _mounts(server) -> None:
    for namespace in NAMESPACES:
        parent, _, name = namespace.rstrip("/").rpartition("/")
        if name:
            server.root.within(parent).write(f"sys/namespaces/{name}").ok(200)
        server.root.write(f"{namespace}sys/mounts/kv", type="kv", options={"version": "2"}).ok(204)


def change_everything(root: Client) -> list[Change]:
    """Changes every key, then writes the end markers: children before their parents, and the root namespace last."""
    changes = [(namespace, f"kv/data/{key}", kind) for kind in (WRITE, PATCH) for namespace in NAMESPACES for key in KEYS]
    for namespace, path, kind in changes + [(namespace, END, WRITE) for namespace in reversed(NAMESPACES)]:
        (root.write if kind == WRITE else root.patch)(namespace + path, data={"x": "1"}).ok(200)
    return changes


@pytest.mark.parametrize("seed", SEEDS)
def test_a_subscriber_gets_exactly_the_events_that_the_model_allows(root: Client, seed: int) -> None:
    chance, seen = random.Random(seed), 0
    listeners = [Listener(f"s{seed}-{number}", chance.choice(NAMESPACES[:2] + NAMESPACES), chance.choice(["kv*", "*/data-*", WRITE]),
                          chance.choice([[], ["*"], ["*"], ["a"], ["a*"], ["b/", "a/*"], ["../*"]])) for number in range(12)]
    clients = [listener.log_in(root, chance) for listener in listeners]
    with contextlib.ExitStack() as stack:
        def subscribe(number: int, **query: str) -> Subscriber:
            return stack.enter_context(Subscriber(clients[number], listeners[number].pattern, namespaces=listeners[number].namespaces, **query))

        subscribers = [subscribe(number) for number in range(len(listeners))]
        for _ in range(2):  # the second pass uses different policies on the same sockets
            starts, changes = [subscriber.last_id for subscriber in subscribers], change_everything(root)
            for number, listener in enumerate(listeners):
                assert listener.received(subscribers[number]) == listener.expects(changes), listener
                assert listener.received(subscribe(number, after=starts[number])) == listener.expects(changes), listener
                seen += len(listener.expects(changes))
                listener.draw_policies(root, chance)
    assert 0 < seen < 2 * len(listeners) * len(changes)


@pytest.mark.parametrize("denied", ["kv/prod/*", "kv/data/+/db*", "kv/data/*/db"])
def test_a_denial_hides_events_as_it_was_meant(root: Client, unique: str, denied: str) -> None:
    root.write(f"sys/policies/acl/{unique}", policy=as_hcl([("kv/data/*", ["subscribe"], ["*"]), (denied, ["deny"], [])])).ok(204)
    client = root.within("", root.write("auth/token/create", policies=unique).ok(200).auth["client_token"])
    with Subscriber(client, WRITE) as subscriber:
        for key in "prod/db", "test/web":
            root.write(f"kv/data/{key}", data={"x": "1"}).ok(200)
        assert whole_path(subscriber.next()) == "kv/data/test/web"
