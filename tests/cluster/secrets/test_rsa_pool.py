# SPDX-License-Identifier: Apache-2.0
"""RSA keys that are generated in advance: every engine gets them, and none is handed out twice."""
import os
import pathlib
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.serialization import load_pem_private_key, load_pem_public_key

from lib.client import Client
from lib.holds import Hold, holdable
from lib.node import Node
from lib.plugin_programs import stanza
from lib.process import wait_for
from lib.tenants import create_sealable

pytestmark = pytest.mark.coffer_only

DEPTH = 4
GENERATING, COMMITTING = "rsa_pool.generating", "request.before_commit"
# At its own priority, the refill would hardly run beside other tests.
ENV = {"COFFER_FAILPOINTS": holdable(GENERATING, COMMITTING)["COFFER_FAILPOINTS"] + ",rsa_pool.normal_priority=error"}


def metric(node: Node, name: str) -> int:
    lines = node.root.read("sys/metrics", format="prometheus").ok(200).raw.decode().splitlines()
    return next(int(float(line.split()[-1])) for line in lines if line.startswith(f"coffer_{name} "))


def ready(node: Node) -> int:
    return metric(node, "rsa_keys_ready")


def taken(node: Node) -> int:
    return metric(node, "rsa_keys_taken_total")


def wait_ready(node: Node, count: int) -> None:
    wait_for(f"{count} keys are ready", lambda: ready(node) >= count, timeout=120)


def with_pki(node: Node) -> Node:
    node.root.write("sys/mounts/pki", type="pki").ok(204)
    node.root.write("pki/root/generate/internal", common_name="root", key_type="ec", ttl="24h").ok(200)
    node.root.write("pki/roles/web", allow_any_name=True, ttl="1h").ok()
    return node


def started(nodes: Any, env: dict[str, str] = ENV, **options: Any) -> Node:
    node = nodes.node(env=env, **options)
    node.start()
    return with_pki(node.ready())


def modulus_of(issued: dict[str, str]) -> int:
    """Loading a private key checks that its numbers fit together."""
    public = load_pem_private_key(issued["private_key"].encode(), None).public_key()
    assert public == x509.load_pem_x509_certificate(issued["certificate"].encode()).public_key()
    return public.public_numbers().n


def issue(client: Client) -> int:
    return modulus_of(client.write("pki/issue/web", common_name="a.example.com").ok(200).data)


def issue_and_leave_one(node: Node) -> list[int]:
    """Uses the node's pool, which must be empty, and leaves a key in it."""
    assert ready(node) == 0
    before, first = taken(node), issue(node.root)
    assert taken(node) == before
    wait_ready(node, 2)
    second = issue(node.root)
    assert taken(node) == before + 1
    return [first, second]


def assert_distinct(moduli: list[int]) -> None:
    assert len(set(moduli)) == len(moduli)


def test_pki_transit_ssh_and_databases_share_the_ready_keys(nodes: Any, tmp_path: pathlib.Path) -> None:
    (users := tmp_path / "users").mkdir()
    node = started(nodes, config_extra=stanza("database", "keys", "authorized-keys", write_paths=[str(users)]))
    root = node.root
    for kind in "transit", "ssh", "database":
        root.write(f"sys/mounts/{kind}", type=kind).ok(204)
    root.write("database/config/db", plugin_name="keys", allowed_roles="*", folder=str(users)).ok()
    root.write("database/roles/app", db_name="db", credential_type="rsa_private_key").ok(204)
    root.write("ssh/config/ca", key_type="ed25519").ok(200)
    root.write("ssh/roles/app", key_type="ca", allow_user_certificates=True, default_user="u", allowed_users="u").ok(204)
    assert ready(node) == 0
    moduli = [issue(root)]
    wait_ready(node, DEPTH)
    moduli.append(issue(root))
    root.write("transit/keys/k", type="rsa-2048").ok(200)
    keys = [load_pem_public_key(root.read("transit/keys/k").data["keys"]["1"]["public_key"].encode()),
            load_pem_private_key(root.write("ssh/issue/app", key_type="rsa", key_bits=2048).ok(200).data["private_key"].encode(), None).public_key(),
            load_pem_private_key(root.read("database/creds/app").ok(200).data["rsa_private_key"].encode(), None).public_key()]
    assert taken(node) == DEPTH
    assert_distinct(moduli + [key.public_numbers().n for key in keys])


def test_no_key_is_handed_out_twice_across_threads_a_seal_a_restore_and_a_change_of_leader(nodes: Any) -> None:
    cluster = nodes.cluster(3, env=ENV).ready()
    first = with_pki(cluster.wait_leader())
    moduli = issue_and_leave_one(first)
    snapshot = first.root.read("sys/storage/raft/snapshot").ok(200).raw
    wait_ready(first, 2)
    with ThreadPoolExecutor(DEPTH + 1) as threads:
        moduli += threads.map(issue, [first.root] * (DEPTH + 1))
    assert taken(first) >= 3

    wait_ready(first, 1)
    cluster.root.request("POST", "sys/storage/raft/snapshot", raw=snapshot).ok(204)
    cluster.read_after_election("pki/roles/web").ok(200)
    moduli += issue_and_leave_one(restored := cluster.wait_leader())

    cluster.hand_over(heir := cluster.standbys()[0])
    moduli += issue_and_leave_one(heir)

    heir.root.write("sys/seal").ok(204)
    heir.unseal(cluster.keys)
    cluster.hand_over(restored)
    assert ready(restored) == 0
    cluster.hand_over(heir)
    assert_distinct(moduli + issue_and_leave_one(heir))


def test_a_request_that_starts_again_after_a_conflict_takes_another_key(nodes: Any) -> None:
    node = started(nodes)
    node.root.write("sys/mounts/transit", type="transit").ok(204)
    node.root.write("transit/keys/k", type="rsa-2048").ok(200)
    wait_ready(node, 3)
    with Hold(node, COMMITTING) as hold:
        rotations = [hold.catch(node.root.write, "transit/keys/k/rotate") for _ in range(2)]
        wait_for("both rotations have a key", lambda: taken(node) == 2)
    for rotation in rotations:
        rotation.result().ok(200)
    assert taken(node) == 3
    assert len({version["public_key"] for version in node.root.read("transit/keys/k").data["keys"].values()}) == 3


def test_a_seal_does_not_wait_for_the_key_in_progress(nodes: Any) -> None:
    node = started(nodes)
    with Hold(node, GENERATING) as hold:
        moduli = [issue(node.root)]
        hold.wait()
        node.root.write("sys/seal").ok(204)
        node.unseal()
        node.wait_active()
    assert_distinct(moduli + issue_and_leave_one(node))


def test_sealing_a_namespace_wipes_the_ready_keys(nodes: Any) -> None:
    node = started(nodes)
    create_sealable(node.root, "team")
    issue(node.root)
    wait_ready(node, 1)
    node.root.write("sys/namespaces/team/seal").ok(204)
    assert ready(node) == 0


def priorities(node: Node) -> dict[str, int]:
    return {(task / "comm").read_text().strip(): os.getpriority(os.PRIO_PROCESS, int(task.name))
            for task in pathlib.Path(f"/proc/{node.process.pid}/task").iterdir()}


def test_the_refill_has_the_lowest_priority(nodes: Any) -> None:
    node = started(nodes, holdable(GENERATING))
    with Hold(node, GENERATING) as hold:
        issue(node.root)
        hold.wait()
        assert priorities(node)["rsa keys"] == 19


@pytest.mark.needs_root
@pytest.mark.parametrize("kib, has_pool", [(64, False), (1024, True)])
def test_a_server_that_may_lock_little_memory_generates_each_key_on_request(nodes: Any, kib: int, has_pool: bool) -> None:
    node = nodes.node(env=ENV, launcher=["setpriv", "--bounding-set=-ipc_lock", "prlimit", f"--memlock={kib << 10}"])
    config = node.config().replace("disable_mlock = true", "disable_mlock = false")
    node.config = lambda: config
    node.start()
    issue(with_pki(node.ready()).root)
    assert ("rsa keys" in priorities(node)) == has_pool
