# SPDX-License-Identifier: Apache-2.0
"""Lists: page by page, and of very many names; and who waits for what is long."""
import concurrent.futures
import json

import pytest

from lib.bulk import write_all

MANY, LONG = 10_000, 400  # names, and how long they are: together an answer of 4 MB
NAMES = sorted(f"{number:06}".ljust(LONG, "n") for number in range(MANY))


@pytest.fixture(scope="module")
def crowded(shared_nodes):
    """A server with many names in one folder of kv version 1. While its file `gate` is there, no long request goes on."""
    node = shared_nodes.node()
    node.env["COFFER_FAILPOINTS"] = f"request.long=hold:{node.folder / 'gate'}"
    node.start()
    node.ready()
    node.root.write("sys/mounts/kv", type="kv").ok(204)
    write_all(node, [f"kv/many/{name}" for name in NAMES])
    return node


def peak(node, ask):
    """By how many bytes the server grew at most while it answered."""
    node.process.forget_peak()
    before = node.process.memory_kb()
    answer = ask().ok(200)
    return (node.process.memory_kb("VmHWM") - before) << 10, answer


def test_a_long_list_takes_no_more_memory_than_three_times_its_answer(crowded, measuring):
    crowded.root.list("kv/many", limit=1).ok(200)  # the state's pages are mapped by now
    grown, answer = peak(crowded, lambda: crowded.root.list("kv/many"))
    assert answer.data["keys"] == NAMES
    if measuring:
        assert grown <= 3 * len(answer.raw)


def test_of_a_long_list_a_filter_leaves_what_its_asker_may_read(crowded, measuring):
    crowded.root.write("sys/policies/acl/some", policy="""
        path "kv/*" { capabilities = ["list"] list_scan_response_keys_filter_path = "{{ .path }}{{ .key }}" }
        path "kv/many/000*" { capabilities = ["read"] }""").ok(204)
    client = crowded.client(crowded.root.write("auth/token/create", policies="some").ok(200).auth["client_token"])
    grown, answer = peak(crowded, lambda: client.list("kv/many"))
    assert answer.data["keys"] == NAMES[:1000]
    if measuring:
        assert grown <= 3 * MANY * LONG


def test_a_page_of_a_long_list_takes_memory_for_no_more_than_the_page(crowded, measuring):
    crowded.root.list("kv/many", limit=1).ok(200)
    grown, answer = peak(crowded, lambda: crowded.root.list("kv/many", after=NAMES[4999], limit=100))
    assert answer.data["keys"] == NAMES[5000:5100]
    if measuring:
        assert grown <= 1 << 20


@pytest.mark.coffer_only
def test_a_long_list_holds_up_nobody(crowded):
    gate = crowded.folder / "gate"
    gate.touch()
    try:
        with concurrent.futures.ThreadPoolExecutor() as pool:
            lists = [pool.submit(crowded.root.list, "kv/many") for _ in range(5)]
            for _ in range(20):  # connections of their own: each of the server's threads has some
                crowded.client(crowded.keys.root_token).read("kv/many/" + NAMES[0]).ok(200)
            assert not any(answer.done() for answer in lists)
            gate.unlink()
            assert all(answer.result().data["keys"] == NAMES for answer in lists)
    finally:
        gate.unlink(missing_ok=True)


@pytest.mark.coffer_only
@pytest.mark.heavy
def test_a_large_body_holds_up_nobody(crowded):
    crowded.root.write("sys/mounts/transit", type="transit").ok(204)
    crowded.root.write("transit/keys/a").ok(200)
    gate, text = crowded.folder / "gate", "A" * (1 << 20)
    gate.touch()
    try:
        with concurrent.futures.ThreadPoolExecutor() as pool:
            large = [pool.submit(crowded.root.write, "transit/encrypt/a", plaintext=text) for _ in range(5)]
            for _ in range(20):
                crowded.client(crowded.keys.root_token).write("transit/encrypt/a", plaintext="AAAA").ok(200)
            assert not any(answer.done() for answer in large)
            gate.unlink()
            sealed = [answer.result().ok(200).data["ciphertext"] for answer in large]
            assert crowded.root.write("transit/decrypt/a", ciphertext=sealed[0]).ok(200).data["plaintext"] == text
    finally:
        gate.unlink(missing_ok=True)


@pytest.mark.coffer_only
@pytest.mark.parametrize("kind", ["ed25519", "ecdsa-p256"])
def test_a_quick_signature_waits_for_nothing_long(crowded, kind):
    crowded.root.write(f"sys/mounts/{kind}", type="transit").ok(204)
    crowded.root.write(f"{kind}/keys/a", type=kind).ok(200)
    gate = crowded.folder / "gate"
    gate.touch()
    try:
        client = crowded.client(crowded.keys.root_token, timeout=10)
        signature = client.write(f"{kind}/sign/a", input="AAAA").ok(200).data["signature"]
        assert client.write(f"{kind}/verify/a", input="AAAA", signature=signature).ok(200).data["valid"]
    finally:
        gate.unlink(missing_ok=True)


def test_a_long_list_is_on_record_in_full_or_as_a_number(crowded):
    crowded.enable_audit("full")
    crowded.root.write("sys/audit/short", type="file",
                       options={"file_path": str(crowded.folder / "short.log"), "elide_list_responses": "true"}).ok(204)
    crowded.root.list("kv/many").ok(200)
    full = crowded.audit_entries()[-1]
    short = json.loads((crowded.folder / "short.log").read_text().splitlines()[-1])
    expected = crowded.root.write("sys/audit-hash/full", input=NAMES[7]).ok(200).data["hash"]
    assert len(full["response"]["data"]["keys"]) == MANY and full["response"]["data"]["keys"][7] == expected
    assert short["response"]["data"] == {"keys": MANY}
    assert full["response"]["mount_point"] == "kv/"
