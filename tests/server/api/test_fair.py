# SPDX-License-Identifier: Apache-2.0
"""Fair scheduling: one client's load does not make other clients wait."""
import base64
import concurrent.futures
import contextlib
import hashlib
import json
import select
import time

import pytest

from lib.process import wait_for
from lib.raw import Raw

pytestmark = pytest.mark.coffer_only
MANY = 24


@pytest.fixture(scope="module")
def slow(shared_nodes):
    """A server whose requests are slowed down by a failpoint."""
    node = shared_nodes.node(env={"COFFER_FAILPOINTS": "request.before_answer=sleep:5"})
    node.start()
    return node.ready()


@pytest.fixture
def gated(nodes):
    """A server whose long requests wait while the file "gate" exists, and then take 150 ms each."""
    node = nodes.node()
    gate = node.folder / "gate"
    node.env["COFFER_FAILPOINTS"] = f"request.long=hold:{gate},request.work=hold:{gate},request.before_answer=sleep:150"
    node.start()
    return node.ready()


def new_client(node):
    token = node.root.write("auth/token/create", policies=["sign"]).ok(200).auth["client_token"]
    return node.client(token)


def answered_before(node, last, others, path, body):
    """Counts the `others` who are answered before `last`, who asks after them. The gate opens once all wait, however slowly they arrive."""
    def wait_until_there(count):
        wait_for(f"{count} requests wait", lambda: sum(one["request_path"].endswith(path) for one in node.root.read("sys/in-flight-req").ok(200).json.values()) == count)
    (node.folder / "gate").touch()
    with concurrent.futures.ThreadPoolExecutor(len(others) + 1) as pool:
        asked = [pool.submit(client.write, path, **body) for client in others]
        wait_until_there(len(others))
        asked.append(pool.submit(last.write, path, **body))
        wait_until_there(len(asked))
        (node.folder / "gate").unlink()
        order = list(concurrent.futures.as_completed(asked))
    for answer in order:
        answer.result().ok(200)
    return order.index(asked[-1])


@pytest.mark.parametrize(("path", "body"), [("sys/tools/hash", {"input": "A" * 400_000}),
                                            ("transit/sign/slow", {"input": "AAAA"})], ids=["large bodies", "signatures"])
def test_what_takes_long_is_done_in_turn_for_each_client(gated, path, body):
    gated.root.write("sys/mounts/transit", type="transit").ok(204)
    gated.root.write("transit/keys/slow", type="rsa-2048").ok(200)
    gated.root.write("sys/policies/acl/sign", policy='path "transit/sign/*" { capabilities = ["update"] }').ok(204)
    assert answered_before(gated, new_client(gated), [new_client(gated)] * MANY, path, body) <= MANY * 3 / 4


def tenants_clients(node, name, count):
    """Yields `count` clients, each with its own token and its own child namespace of the tenant `name`."""
    node.root.write(f"sys/namespaces/{name}").ok(200)
    for number in range(count):
        node.root.within(name).write(f"sys/namespaces/n{number}").ok(200)
        below = node.root.within(f"{name}/n{number}")
        yield node.client(below.write("auth/token/create", policies=["default"]).ok(200).auth["client_token"]).within(below.namespace)


def test_a_tenant_with_many_tokens_and_namespaces_does_not_make_another_wait_for_all_of_them(gated):
    many, [one] = list(tenants_clients(gated, "large", MANY)), tenants_clients(gated, "small", 1)
    assert answered_before(gated, one, many, "sys/tools/hash", {"input": "A" * 100_000}) <= MANY * 3 / 4


def test_who_has_many_connections_is_served_in_turn_with_who_has_one(slow):
    def request(client):
        return f"GET /v1/auth/token/lookup-self HTTP/1.1\r\nHost: x\r\nX-Vault-Token: {client.token}\r\n\r\n".encode()
    hers, his = request(new_client(slow)), request(new_client(slow))
    with contextlib.ExitStack() as stack:
        *many, one = [stack.enter_context(Raw(slow.port, slow.authority.ca_file)) for _ in range(65)]
        for raw in (*many, one):  # warm up, so that the server has seen the tokens and has read all data after the handshakes
            raw.send(his if raw is one else hers)
            assert b" 200 " in raw.receive()
        for raw in many[:8]:
            raw.send(hers)
        one.send(his)
        for raw in many[8:]:
            raw.send(hers)
        assert b" 200 " in one.receive()
        answered, _, _ = select.select([raw.socket for raw in many], [], [], 0)
        assert len(answered) < 48


def test_a_body_of_many_values_is_worked_on_where_it_holds_up_nobody(nodes):
    node = nodes.node()
    gate = node.folder / "gate"
    node.env["COFFER_FAILPOINTS"] = f"request.long=hold:{gate}"
    node.start()
    node.ready()
    gate.touch()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        asked = [pool.submit(node.root.write, "sys/capabilities-self", paths=[f"a/{n}" for n in range(9900)]) for _ in range(3)]
        wait_for("they are there", lambda: len(node.root.read("sys/in-flight-req").ok(200).json) > 3)
        assert not any(answer.done() for answer in asked)
        gate.unlink()
        assert all(answer.result().ok(200).data["a/9899"] == ["root"] for answer in asked)


def hash_request(token, size):
    """Returns a raw HTTP request to hash `size` bytes, and the expected digest."""
    data = (str(size) * size)[:size].encode()
    body = json.dumps({"input": base64.b64encode(data).decode()}).encode()
    head = f"POST /v1/sys/tools/hash HTTP/1.1\r\nHost: x\r\nX-Vault-Token: {token}\r\nContent-Length: {len(body)}\r\n\r\n"
    return head.encode() + body, hashlib.sha256(data).hexdigest().encode()


@pytest.mark.parametrize("pause", [0, 0.03], ids=["at once", "slowly"])
def test_large_bodies_of_one_connection_arrive_whole(server, pause):
    with Raw(server.port, server.authority.ca_file) as raw:
        for size in (300_000, 700_000, 10, 300_000, 2_000_000, 20_000):
            request, wanted = hash_request(server.keys.root_token, size)
            for at in range(0, len(request), 100_000):
                assert raw.send(request[at:at + 100_000])
                time.sleep(pause)
            assert wanted in raw.receive()
        both = [hash_request(server.keys.root_token, size) for size in (400_000, 30)]
        assert raw.send(b"".join(request for request, _ in both))
        answers = b""
        while not all(wanted in answers for _, wanted in both):
            more = raw.socket.recv(65536)
            assert more
            answers += more


def test_who_has_no_token_costs_no_more_than_a_login(server, root, unique, measuring):
    root.write(f"sys/auth/{unique}", type="approle").ok(204)
    root.write(f"auth/{unique}/role/app").ok(204)
    login = json.dumps({"role_id": root.read(f"auth/{unique}/role/app/role-id").data["role_id"],
                        "secret_id": root.write(f"auth/{unique}/role/app/secret-id").data["secret_id"]})
    stranger = server.client()

    def cost(status, body, token=None, path=f"auth/{unique}/login"):
        before = server.process.cpu_seconds()
        for _ in range(200 if measuring else 1):
            stranger.request("POST", path, raw=body, headers={"X-Vault-Token": token} if token else {}).refused(status) \
                if status != 200 else stranger.request("POST", path, raw=body).ok(200)
        return server.process.cpu_seconds() - before
    values = json.dumps({f"{number:04}": "" for number in range(9990)})
    of_login = cost(200, login)
    of_refusals = cost(413, values), cost(403, values, "hvs.none", "sys/capabilities-self")
    if measuring:
        assert max(of_refusals) <= 1.5 * of_login
