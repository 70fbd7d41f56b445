# SPDX-License-Identifier: Apache-2.0
"""Subscriptions on one node: the wire format, which events are sent to which subscribers, and resuming."""
import base64
import json
import ssl
import time
import uuid
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
from websockets.sync.client import connect

from lib.approvals import Office
from lib.budgets import client_with
from lib.client import Client
from lib.events import (
    CLOSE,
    MAY_SUBSCRIBE,
    MAY_SUBSCRIBE_IN_VAIN,
    PING,
    PONG,
    TEXT,
    RawSubscriber,
    Subscriber,
    frame,
    last_event_id,
    metadata,
    refusal,
    subscribe_rule,
)
from lib.node import Node
from lib.process import wait_for
from lib.tenants import below, create_sealable

pytestmark = pytest.mark.coffer_only

PolicyToken = Callable[..., Client]


def mount(client: Client, path: str) -> str:
    client.write(f"sys/mounts/{path}", type="kv", options={"version": "2"}).ok(204)
    return path


def put(client: Client, *paths: str) -> None:
    for path in paths:
        client.write(path, data={"password": "the-secret-value"}).ok(200)


def metric(root: Client, name: str) -> float:
    lines = root.read("sys/metrics", format="prometheus").ok(200).raw.decode().splitlines()
    return next(float(line.split()[-1]) for line in lines if line.startswith(f"coffer_events_{name}"))


@pytest.fixture
def kv(root: Client, unique: str) -> str:
    return mount(root, unique) + "/data"


# ---- Which events are sent ----

@pytest.mark.sanitized
def test_a_write_is_told_in_the_form_that_vault_has(server: Node, root: Client, unique: str, kv: str) -> None:
    with Subscriber(root, "kv%2A") as subscriber:
        put(root, f"{kv}/app")
        message = subscriber.socket.recv(20)
    event = json.loads(message)
    assert message.endswith("}\n") and "the-secret-value" not in message
    assert base64.b64decode(metadata(event).pop("vault_index")).startswith(b"v1:") and event.pop("time").endswith("Z")
    assert event == {
        "id": str(uuid.UUID(event["id"])), "source": f"vault://{server.name}", "specversion": "1.0", "type": "*",
        "datacontentype": "application/cloudevents",
        "data": {"event": {"id": event["id"], "metadata": {"path": f"{kv}/app", "data_path": f"{kv}/app", "operation": "data-write",
                                                           "modified": "true", "current_version": "1", "oldest_version": "0"}},
                 "event_type": "kv-v2/data-write",
                 "plugin_info": {"mount_class": "secret", "mount_accessor": root.read(f"sys/mounts/{unique}").data["accessor"],
                                 "mount_path": f"{unique}/", "plugin": "kv", "version": "2"}}}


def test_only_types_that_fit_the_pattern_are_told(root: Client, kv: str) -> None:
    with Subscriber(root, "kv-v2/*-patch") as subscriber:
        put(root, f"{kv}/a", f"{kv}/b")
        root.patch(f"{kv}/b", data={"more": "1"}).ok(200)
        assert subscriber.paths(1) == [f"{kv}/b"]


@pytest.mark.sanitized
def test_writes_that_conflict_are_told_once_in_order_and_those_that_fail_are_not(root: Client, kv: str) -> None:
    def write(number: int) -> None:
        root.write(f"{kv}/app", data={}, options={"cas": 999}).refused(400)
        root.write(f"{kv}/app", data={"n": number}).ok(200)

    with Subscriber(root) as subscriber, ThreadPoolExecutor(8) as pool:
        list(pool.map(write, range(80)))
        put(root, f"{kv}/last")
        assert [metadata(subscriber.next())["current_version"] for _ in range(80)] == [str(n) for n in range(1, 81)]
        assert subscriber.paths(1) == [f"{kv}/last"]


def test_a_path_of_the_greatest_length_fits_into_a_message(root: Client, kv: str) -> None:
    path = f"{kv}/{'<' * 1000}/{'&' * 1000}"
    with Subscriber(root) as subscriber:
        put(root, path)
        assert subscriber.paths(1) == [path]


def test_the_data_directory_has_no_event_in_plaintext(server: Node, root: Client, kv: str) -> None:
    put(root, f"{kv}/a-telling-name")
    assert not [file for file in server.data_dir.rglob("*.log") if b"a-telling-name" in file.read_bytes()]


@pytest.mark.parametrize(("pattern", "query", "error"), [
    ("kv*", {"json": "perhaps"}, "json"),
    ("kv*", {"after": "yesterday"}, "must be the id of an event"),
    ("kv*", {"after": str(uuid.UUID(int=0))}, "must be the id of an event"),
    ("kv*", {"namespaces": [f"n{n}" for n in range(33)]}, "at most 32 namespaces"),
    ("kv*", {"namespaces": "n" * 257}, "at most 256 bytes"),
    ("k" * 257, {}, "at most 256 bytes"),
], ids=["json", "after", "other uuid", "many namespaces", "long namespace", "long pattern"])
def test_a_bad_query_is_refused_before_the_upgrade(root: Client, pattern: str, query: dict[str, Any], error: str) -> None:
    status, said = refusal(root, pattern, **query)
    assert status == 400 and error in said


# ---- Who receives events ----

def test_subscribing_takes_a_token_that_may_read_the_pattern(server: Node, policy_token: PolicyToken) -> None:
    client = policy_token('path "sys/events/subscribe/kv*" { capabilities = ["read"] }\n' + subscribe_rule("*"))
    assert [refusal(server.client())[0], refusal(client, "*")[0]] == [403, 403]
    Subscriber(client, "kv-v2/*").socket.close()


@pytest.mark.parametrize(("rules", "pattern", "namespaces", "status"), [
    ("", "kv*", [], 403),
    ('path "kv/*" { capabilities = ["subscribe"] }', "kv*", [], 403),
    ('path "kv/*" {\ncapabilities = ["read"]\nsubscribe_event_types = ["*"]\n}', "kv*", [], 403),
    (subscribe_rule("kv/*") + 'path "kv/*" { capabilities = ["deny"] }', "kv*", [], 403),
    (subscribe_rule("kv/{{identity.entity.name}}"), "kv*", [], 403),
    (subscribe_rule("kv/*", "kv-v1/*", "lease/*"), "kv-v2/*", [], 403),
    (subscribe_rule("kv/*", "*-write"), "*-patch", [], 403),
    (subscribe_rule("kv/*", "*-write"), "kv*", [], 101),
    (subscribe_rule("kv/*", "lease/*", "kv-v2/data-write"), "*/data-*", [], 101),
    (subscribe_rule("not-mounted-yet/*", "kv*"), "kv-v2/data-write", [], 101),
    (subscribe_rule("a/kv/*"), "kv*", [], 403),
    (subscribe_rule("a/kv/*"), "kv*", ["ab", "b*"], 403),
    (subscribe_rule("a/b/kv/*"), "kv*", ["a"], 403),
    (subscribe_rule("a/kv/*"), "kv*", ["/a/"], 101),
    (subscribe_rule("a/*"), "kv*", ["*/b"], 101),
    (subscribe_rule("a/+/kv/*"), "kv*", ["a/b"], 101),
    (subscribe_rule("a*"), "kv*", [], 101)])
def test_a_subscription_is_refused_only_if_no_event_could_reach_it(root: Client, unique: str, rules: str, pattern: str, namespaces: list[str],
                                                                   status: int) -> None:
    for parent, name in ("", unique), (unique, "a"), (f"{unique}/a", "b"):
        root.within(parent).write(f"sys/namespaces/{name}").ok(200)
    with RawSubscriber(client_with(root.within(unique), listener=MAY_SUBSCRIBE + rules), pattern, namespaces=namespaces) as subscriber:
        assert subscriber.status == status
        assert status == 101 or f'"subscribe" and with subscribe_event_types that match "{pattern}"' in subscriber.refusal()[1]


def test_a_rule_for_the_parent_or_a_sibling_does_not_open_a_subscription_in_a_namespace(root: Client, policy_token: PolicyToken, unique: str) -> None:
    root.write(f"sys/namespaces/{unique}").ok(200)
    may_subscribe = MAY_SUBSCRIBE.replace("sys/", f"{unique}/sys/")
    for path, status in ("kv/*", 403), (f"{unique}b/kv/*", 403), ("+/kv/*", 101), (f"{unique}/kv/a", 101):
        with RawSubscriber(root.within(unique, policy_token(may_subscribe + subscribe_rule(path)).token)) as subscriber:
            assert subscriber.status == status, path


def test_a_socket_closes_when_its_last_rule_for_events_is_removed(root: Client, policy_token: PolicyToken, unique: str, kv: str) -> None:
    with Subscriber(policy_token(MAY_SUBSCRIBE + subscribe_rule(f"{kv}/a"))) as subscriber:
        root.write(f"sys/policies/acl/{unique}-p1", policy=MAY_SUBSCRIBE + subscribe_rule(f"{kv}/a", "lease/*")).ok(204)
        assert subscriber.closed()[0] == 1008


@pytest.mark.sanitized
def test_a_change_of_policy_counts_from_the_next_event_on(root: Client, policy_token: PolicyToken, unique: str, kv: str) -> None:
    client = policy_token(MAY_SUBSCRIBE + subscribe_rule(f"{kv}/a"))
    assert root.write("sys/capabilities", token=client.token, paths=[f"{kv}/a"]).data["capabilities"] == ["subscribe"]
    with Subscriber(client) as subscriber:
        put(root, f"{kv}/b", f"{kv}/a")
        assert subscriber.paths(1) == [f"{kv}/a"]
        root.write(f"sys/policies/acl/{unique}-p1", policy=MAY_SUBSCRIBE + subscribe_rule(f"{kv}/b")).ok(204)
        put(root, f"{kv}/a", f"{kv}/b")
        assert subscriber.paths(1) == [f"{kv}/b"]
        root.delete(f"sys/policies/acl/{unique}-p1").ok(204)
        assert subscriber.closed()[0] == 1008


def test_a_rule_that_expires_allows_no_further_event(root: Client, policy_token: PolicyToken, kv: str) -> None:
    ending = subscribe_rule(f"{kv}/a").replace("}", f"expiration = {int(time.time()) + 3}\n}}")
    client = policy_token(MAY_SUBSCRIBE + ending + subscribe_rule(f"{kv}/b"))
    with Subscriber(client) as subscriber:
        wait_for("it expires", lambda: root.write("sys/capabilities", token=client.token, paths=[f"{kv}/a"]).data["capabilities"] == ["deny"],
                 every=0.3)
        put(root, f"{kv}/a", f"{kv}/b")
        assert subscriber.paths(1) == [f"{kv}/b"]


def test_groups_and_templates_count_as_they_are_at_each_event(server: Node, root: Client, unique: str, kv: str) -> None:
    root.write(f"sys/policies/acl/{unique}", policy=MAY_SUBSCRIBE_IN_VAIN).ok(204)
    root.write(f"sys/policies/acl/{unique}-own", policy=subscribe_rule(kv + "/{{identity.entity.name}}")).ok(204)
    root.write(f"sys/auth/{unique}", type="userpass").ok(204)
    root.write(f"auth/{unique}/users/ann", password="a password", policies=unique).ok(204)
    auth = server.client().write(f"auth/{unique}/login/ann", password="a password").ok(200).auth
    with Subscriber(server.client(auth["client_token"])) as subscriber:
        root.write("identity/group", policies=[f"{unique}-own"], member_entity_ids=[auth["entity_id"]]).ok(200)
        for name in ("ann", "anna"):
            root.write(f"identity/entity/id/{auth['entity_id']}", name=name).ok()
            put(root, f"{kv}/ann", f"{kv}/anna", f"{kv}/bob")
            assert subscriber.paths(1) == [f"{kv}/{name}"]
        root.write(f"identity/entity/id/{auth['entity_id']}", disabled=True).ok()
        assert subscriber.closed()[0] == 1008


def test_a_template_in_the_policy_of_a_group_opens_a_subscription(root: Client, unique: str, kv: str) -> None:
    root.write(f"sys/namespaces/{unique}-people").ok(200)
    office = Office(root.within(f"{unique}-people"))
    ann = office.person("ann", MAY_SUBSCRIBE)
    assert refusal(ann.client)[0] == 403
    office.set_policy("own", subscribe_rule(kv + "/{{identity.entity.name}}"))
    office.admin.write("identity/group", policies=["own"], member_entity_ids=[ann.entity_id]).ok(200)
    Subscriber(ann.client).socket.close()


@pytest.mark.parametrize("kind", ["service", "batch"])
def test_the_socket_closes_when_the_parent_of_its_token_is_revoked(server: Node, root: Client, policy_token: PolicyToken, kv: str,
                                                                   kind: str) -> None:
    parent = policy_token(MAY_SUBSCRIBE + subscribe_rule("*") + 'path "auth/token/create" { capabilities = ["update"] }')
    with Subscriber(server.client(parent.write("auth/token/create", type=kind).ok(200).auth["client_token"])) as subscriber:
        put(root, f"{kv}/before")
        assert subscriber.paths(1) == [f"{kv}/before"]
        root.write("auth/token/revoke", token=parent.token).ok(204)
        put(root, f"{kv}/after")
        assert subscriber.closed() == (1008, "the token has ended, or may no longer subscribe")


@pytest.mark.parametrize("options", [{"ttl": "2s", "type": "batch"}, {"num_uses": 1}])
def test_the_socket_closes_when_its_token_runs_out(policy_token: PolicyToken, options: dict[str, Any]) -> None:
    with Subscriber(policy_token(MAY_SUBSCRIBE_IN_VAIN, **options)) as subscriber:
        assert subscriber.closed()[0] == 1008


def test_a_browser_sends_its_token_as_a_subprotocol_and_the_audit_log_has_it_hashed(server: Node, root: Client, unique: str) -> None:
    root.write(f"sys/namespaces/{unique}").ok(200)
    mount(below(root, unique), "kv")
    server.enable_audit()
    root.write("sys/config/auditing/request-headers/Sec-WebSocket-Protocol", hmac=False).ok(204)
    encoded = base64.urlsafe_b64encode(root.token.encode()).decode().rstrip("=")
    with connect(f"wss://{server.host}:{server.port}/v1/{unique}/sys/events/subscribe/kv*?json=true", proxy=None, origin=server.address,
                 ssl=ssl.create_default_context(cafile=root.ca_file), subprotocols=["coffer.events", f"coffer.token.{encoded}"]) as socket:
        put(root, f"{unique}/kv/data/app")
        assert socket.subprotocol == "coffer.events" and json.loads(socket.recv(20))["data"]["namespace"] == f"{unique}/"
    root.delete("sys/audit/file").ok(204)
    entries = [entry for entry in server.audit_entries() if entry["request"]["path"] == "sys/events/subscribe/kv*"]
    assert [(entry["type"], entry["auth"]["policies"]) for entry in entries] == [("request", ["root"]), ("response", ["root"])]
    assert entries[0]["request"]["headers"]["sec-websocket-protocol"][0].startswith("hmac-sha256:")
    logs = server.audit_file.read_text() + server.log_file.read_text()
    assert encoded not in logs and root.token not in logs


# ---- Namespaces ----

def test_a_new_namespace_cannot_replay_the_events_of_a_deleted_one_of_its_name(root: Client, unique: str) -> None:
    start, inside = last_event_id(root), below(root, unique)
    root.write(f"sys/namespaces/{unique}").ok(200)
    put(inside, mount(inside, "kv") + "/data/old")
    root.delete(f"sys/namespaces/{unique}").ok()
    wait_for("it is gone", lambda: root.read(f"sys/namespaces/{unique}").status == 404)
    root.write(f"sys/namespaces/{unique}").ok(200)
    put(inside, mount(inside, "kv") + "/data/new")
    with Subscriber(inside, after=start) as tenant, Subscriber(root, after=start, namespaces=unique) as operator:
        assert tenant.paths(1) == [f"{unique}/kv/data/new"]
        assert operator.paths(2) == [f"{unique}/kv/data/old", f"{unique}/kv/data/new"]


def test_the_events_of_a_sealed_namespace_cannot_be_read_and_nobody_misses_them_unawares(root: Client, unique: str, kv: str) -> None:
    share, inside = create_sealable(root, f"{unique}n"), below(root, f"{unique}n")
    with Subscriber(inside) as subscriber:
        start = subscriber.last_id
        put(inside, mount(inside, "kv") + "/data/app")
        put(root, f"{kv}/outside")
        assert subscriber.paths(1) == [f"{unique}n/kv/data/app"]
        root.write(f"sys/namespaces/{unique}n/seal").ok()
        assert subscriber.closed() == (1001, "the namespace is sealed or locked")
    with Subscriber(root, after=start, namespaces="*") as concerned, Subscriber(root, after=start, namespaces="other") as unconcerned:
        assert concerned.closed()[0] == 4410
        assert unconcerned.paths(1) == [f"{kv}/outside"]
    root.write(f"sys/namespaces/{unique}n/unseal", key=share).ok(200)
    with Subscriber(inside, after=start) as subscriber:
        assert subscriber.paths(1) == [f"{unique}n/kv/data/app"]


# ---- Resuming ----

@pytest.mark.sanitized
def test_a_client_that_resumes_misses_nothing_even_if_it_has_seen_no_event(root: Client, kv: str) -> None:
    with Subscriber(root) as first:
        pass
    put(root, f"{kv}/1", f"{kv}/2")
    with Subscriber(root, after=first.last_id) as second:
        assert second.paths(1) == [f"{kv}/1"]
    with Subscriber(root, after=second.last_id) as third:
        put(root, f"{kv}/3")
        assert third.paths(2) == [f"{kv}/2", f"{kv}/3"]


def test_an_id_of_another_cluster_or_history_is_gone(root: Client) -> None:
    now = last_event_id(root)
    for other in (now[:-8] + "00000000", now[:24] + "ffff" + now[28:], "7" + now[1:]):
        status, error = refusal(root, after=other)
        assert status == 410 and "not in this cluster's log" in error


def test_a_slow_client_is_closed_and_never_skipped_and_holds_up_nobody(root: Client, policy_token: PolicyToken, kv: str) -> None:
    """Also tests that a ping gives an idle client its position in the event stream, because that takes ten seconds too."""
    paths = [f"{kv}/{'<' * 1000}/{n}" for n in range(80)]
    closed = metric(root, "too_slow_total")
    with RawSubscriber(root) as never, Subscriber(root) as quick, RawSubscriber(policy_token(MAY_SUBSCRIBE_IN_VAIN)) as quiet:
        put(root, *paths)
        assert quick.paths(len(paths)) == paths
        opcode, position = quiet.next_frame()
        assert opcode == PING and position.decode() > quick.last_id
        wait_for("it is closed", lambda: metric(root, "too_slow_total") == closed + 1)
        events, code, _ = never.until_closed()
    assert code == 1013
    with Subscriber(root, after=events[-1]["id"]) as resumed:
        assert [metadata(event)["path"] for event in events] + resumed.paths(len(paths) - len(events)) == paths
    wait_for("nothing is left", lambda: metric(root, "subscriptions") == 0 and metric(root, "queued_bytes") == 0)


# ---- Frames ----

@pytest.mark.sanitized
@pytest.mark.parametrize(("sent", "code", "reason"), [
    (frame(CLOSE, b"\x03\xe8"), 1000, ""),
    (frame(TEXT, b"hello"), 1003, "takes no messages"),
    (b"\x82\xff" + b"\x7f" * 8, 1003, "takes no messages"),
    (b"\x89\x00", 1002, "must be masked"),
    (frame(3), 1002, "malformed"),
    (b"\x09\x80mask", 1002, "malformed"),
    (b"\x89\xfe\xff\xff" + b"x" * 60000, 1009, "at most 125 bytes"),
    (frame(PONG) * 101, 1008, "at most 100 frames"),
], ids=["close", "message", "huge message", "unmasked", "unknown opcode", "fragment", "large ping", "flood"])
def test_a_client_may_send_only_a_few_control_frames(root: Client, sent: bytes, code: int, reason: str) -> None:
    with RawSubscriber(root) as subscriber:
        subscriber.socket.sendall(sent)
        _, closed_with, said = subscriber.until_closed()
        assert closed_with == code and reason in said and subscriber.input.read() == b""


def test_a_ping_is_answered_though_it_comes_byte_by_byte(root: Client) -> None:
    with RawSubscriber(root) as subscriber:
        assert subscriber.headers["Sec-WebSocket-Accept"] == "s3pPLMBiTxaQ9kYGzzhZRbK+xOo="  # the example of RFC 6455
        for byte in frame(PING, b"are you there"):
            subscriber.socket.sendall(bytes([byte]))
        assert subscriber.next_frame() == (PONG, b"are you there")


@pytest.mark.parametrize("headers", [{"Sec-WebSocket-Version": "8"}, {"Sec-WebSocket-Key": "short"}, {"X-Vault-Wrap-TTL": "60"}])
def test_a_bad_handshake_is_refused(root: Client, headers: dict[str, str]) -> None:
    with RawSubscriber(root, headers=headers) as subscriber:
        assert subscriber.status == 400
