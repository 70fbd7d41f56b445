# SPDX-License-Identifier: Apache-2.0
"""operator import: migrates a running OpenBao, from its snapshot and its unseal keys."""
import base64
import gzip
import hashlib
import io
import shutil
import struct
import tarfile

import pytest

from lib.auto_seal import initialise, wait_open
from lib.client import Answer, NoAnswer
from lib.import_data import fill, make_tokens
from lib.importing import without_unknown_authors
from lib.node import Bao, Node
from lib.process import wait_for
from lib.static_seal import StaticSeal
from lib.transit_seal import TransitSeal


def looked_up(server: Node, token: str) -> dict[str, object]:
    """Returns the token's lookup-self data, without the times, which OpenBao stores to the nanosecond."""
    data = server.client(token).read("auth/token/lookup-self").ok(200).data
    return {name: value for name, value in data.items() if name not in ("ttl", "issue_time", "expire_time", "last_renewal")}


def save(server: Node) -> bytes:
    return server.root.read("sys/storage/raft/snapshot").ok(200).raw


READS = ["identity/oidc/key/signs", "identity/oidc/role/who", "identity/oidc/assignment/her", "identity/oidc/scope/more",
         "identity/oidc/client/app", "sys/quotas/rate-limit/slow", "sys/quotas/config", "sys/config/cors", "sys/config/auditing/request-headers",
         "sys/config/ui/headers/X-Ui", "auth/token/roles/short", "identity/mfa/method?list=true",
         "identity/mfa/login-enforcement/all", "sys/audit",
         "identity/entity/name/carol", "identity/group/name/inner", "identity/group/name/outer",
         "kv1/a/b", "kv1/a?list=true", "kv2/data/app/db", "kv2/data/app/db?version=1", "kv2/data/app/db?version=2",
         "kv2/data/app/db?version=3", "kv2/metadata/app/db", "kv2/metadata/app?list=true", "kv2/config",
         "sys/policies/acl/dev", "sys/policies/password/short", "sys/policies/acl/default"]


@pytest.fixture(scope="module")
def old(shared_nodes, tmp_path_factory):
    """Returns an OpenBao with data, its responses before the import, and its snapshot file."""
    bao = shared_nodes.node(cls=Bao)
    bao.start()
    bao.ready(shares=3, threshold=2)
    fill(bao)
    bao.enable_audit(hmac_accessor="false")
    before = {path: bao.root.read(path) for path in READS}
    before["tokens"] = {name: (text, looked_up(bao, text)) for name, text in make_tokens(bao).items()}
    wrapped = bao.root.request("GET", "kv1/a/b", headers={"X-Vault-Wrap-TTL": "1h"}).ok(200)
    before["wrapped"] = wrapped.json["wrap_info"]["token"]
    file = tmp_path_factory.mktemp("import") / "old.snap"
    file.write_bytes(save(bao))
    return bao, before, file


@pytest.fixture(scope="module")
def moved(shared_nodes, old):
    """Returns the OpenBao, its responses before the import, and a Coffer that has imported its data."""
    bao, before, file = old
    coffer = shared_nodes.node()
    coffer.start()
    coffer.ready()
    keys = [option for share in bao.keys.shares[:2] for option in ("-unseal-key", share)]
    checked = coffer.cli("operator", "import", "-check", *keys, file, token=coffer.keys.root_token)
    done = coffer.cli("operator", "import", *keys, file, token=coffer.keys.root_token)
    print(checked.stdout, checked.stderr, done.stdout, done.stderr)
    assert done.returncode == 0
    own, coffer.keys = coffer.keys, bao.keys
    assert coffer.client(own.root_token).read("auth/token/lookup-self").ok(200).data["policies"] == ["root"]
    return bao, before, coffer


def test_reads_answer_as_before(moved):
    _bao, before, coffer = moved
    for path in READS:
        assert without_unknown_authors(coffer.root.read(path).data) == before[path].data, path


def test_tokens_go_on(moved):
    _bao, before, coffer = moved
    for name, (text, was) in before["tokens"].items():
        now = looked_up(coffer, text)
        if was["num_uses"] > 0:
            was["num_uses"] -= 1  # the lookup consumed one use
        assert now == was, name
        if name not in ("of a role", "parent", "child"):
            assert coffer.client(text).read("cubbyhole/mine").ok(200).data == {"of": name}
    tokens = {name: text for name, (text, _was) in before["tokens"].items()}
    assert coffer.client(tokens["periodic"]).write("auth/token/renew-self").ok(200).auth["lease_duration"] == 7200
    assert coffer.client(tokens["of a role"]).write("auth/token/renew-self").ok(200).auth["lease_duration"] == 7200
    coffer.client(tokens["parent"]).write("auth/token/revoke-self").ok(204)
    coffer.client(tokens["child"]).read("auth/token/lookup-self").refused(403)


def test_a_wrapped_response_can_be_opened_once(moved):
    _bao, before, coffer = moved
    data = coffer.client(before["wrapped"]).write("sys/wrapping/unwrap").ok(200).data
    assert data == {"password": "one", "number": 12}
    coffer.client(before["wrapped"]).write("sys/wrapping/unwrap").refused(400, "wrapping token is not valid")


def test_the_old_unseal_keys_open_the_cluster(moved):
    _bao, _before, coffer = moved
    coffer.restart()
    status = coffer.status()
    assert (status["sealed"], status["n"], status["t"]) == (True, 3, 2)
    coffer.unseal()
    coffer.wait_active()
    assert coffer.root.read("kv1/a/b").ok(200).data["password"] == "one"


# ---- Refused imports change nothing ----

IMPORT = "sys/storage/raft/snapshot-import"


def send(server: Node, snapshot: bytes, keys: list[str], path: str = IMPORT) -> Answer:
    headers = {"X-Coffer-Import-Key": ",".join(keys), "Content-Type": "application/octet-stream"}
    return server.root.request("POST", path, raw=snapshot, headers=headers)


def changed(snapshot: bytes, at: int) -> bytes:
    """Flips a bit in the snapshot's state and updates the plain checksum, so that only the sealed checksum no longer matches."""
    files = gzip.decompress(snapshot)
    with tarfile.open(fileobj=io.BytesIO(files)) as tar:
        member = tar.getmember("state.bin")
    start, end = member.offset_data, member.offset_data + member.size
    state = bytearray(files[start:end])
    before = hashlib.sha256(state).hexdigest().encode()
    state[at] ^= 1
    files = files[:start] + bytes(state) + files[end:]
    return gzip.compress(files.replace(before, hashlib.sha256(state).hexdigest().encode()))


@pytest.fixture(scope="module")
def new(shared_nodes):
    made = shared_nodes.node()
    made.start()
    made.ready()
    made.root.write("sys/policies/acl/own", policy='path "x" { capabilities = ["read"] }').ok(204)
    yield made
    made.root.read("sys/policies/acl/own").ok(200)


def test_wrong_keys_are_refused(old, new):
    bao, _before, file = old
    snapshot, shares = file.read_bytes(), bao.keys.shares
    send(new, snapshot, shares[:1]).refused(400, "takes 2 of its 3 unseal keys (given: 1)")
    send(new, snapshot, []).refused(400, "(given: 0)")
    send(new, snapshot, ["nonsense", shares[0]]).refused(400)
    # A share's last byte is its x coordinate, which OpenBao draws at random.
    same_x, wrong = (base64.b64encode(bytes(range(32)) + base64.b64decode(share)[-1:]).decode() for share in shares[:2])
    send(new, snapshot, [shares[0], wrong]).refused(400, "these unseal keys cannot decrypt the snapshot")
    send(new, snapshot, [shares[0], same_x]).refused(400, "failed to generate key from shares")


def test_damaged_files_are_refused(old, new):
    bao, _before, file = old
    snapshot, shares = file.read_bytes(), bao.keys.shares[:2]
    send(new, b"no snapshot at all", shares).refused(400, "not a gzip stream")
    send(new, snapshot[:-100], shares).refused(400, "the snapshot is damaged")
    send(new, changed(snapshot, -1), shares).refused(400, "was changed after the server had saved it")
    send(new, changed(snapshot, 0), shares).refused(400, "cannot be told apart")


def test_a_snapshot_of_coffer_is_to_be_restored(old, new):
    send(new, save(new), old[0].keys.shares).refused(400, "a snapshot of Coffer: restore it")


def test_a_cluster_in_use_is_refused_unless_forced(old, shared_nodes):
    bao, _before, file = old
    used = shared_nodes.node()
    used.start()
    used.ready()
    used.root.write("sys/mounts/own", type="kv").ok(204)
    used.root.write("own/a", b="c").ok(204)
    send(used, file.read_bytes(), bao.keys.shares).refused(400, "in use: there is a mount at own/")
    send(used, file.read_bytes(), bao.keys.shares, IMPORT + "-check").ok(200)
    assert used.root.read("own/a").ok(200).data == {"b": "c"}
    send(used, file.read_bytes(), bao.keys.shares, IMPORT + "-force").ok(200)
    assert used.root.read("own/a").status == 404
    assert used.root.read("kv1/a/b").ok(200).data["password"] == "one"


def test_it_needs_sudo(old, new):
    bao, _before, file = old
    new.root.write("sys/policies/acl/some", policy=f'path "{IMPORT}*" {{ capabilities = ["update"] }}').ok(204)
    token = new.root.write("auth/token/create", policies=["some"]).ok(200).auth["client_token"]
    headers = {"X-Coffer-Import-Key": ",".join(bao.keys.shares)}
    for kind in ("", "-check", "-force"):
        assert new.client(token).request("POST", IMPORT + kind, raw=file.read_bytes(), headers=headers).status == 403


@pytest.mark.parametrize("point", ["beside.commit=kill@3", "restore.records=kill", "restore.end=kill"])
def test_a_server_that_dies_amid_an_import_has_what_it_had(old, nodes, point):
    bao, _before, file = old
    node = nodes.node(env={"COFFER_FAILPOINTS": point})
    node.start()
    node.ready()
    node.root.write("sys/policies/acl/own", policy='path "x" { capabilities = ["read"] }').ok(204)
    with pytest.raises(NoAnswer):
        send(node, file.read_bytes(), bao.keys.shares)
    node.process.wait()
    del node.env["COFFER_FAILPOINTS"]
    node.start()
    node.unseal()
    node.wait_active()
    node.root.read("sys/policies/acl/own").ok(200)
    assert not (node.data_dir / "beside").exists()
    send(node, file.read_bytes(), bao.keys.shares).ok(200)


def test_a_full_disk_is_named(old, nodes, small_disk):
    bao, _before, file = old
    node = nodes.node(data_dir=small_disk / "data")
    node.start()
    node.ready()
    with open(small_disk / "filler", "wb") as filler:
        filler.write(bytes(shutil.disk_usage(small_disk).free - (1 << 20)))
    send(node, file.read_bytes(), bao.keys.shares).refused(503, "which has only")
    assert node.root.read("sys/mounts").ok(200)


# ---- Servers that unseal themselves ----

@pytest.mark.parametrize("kind", ["static", "transit"])
def test_a_seal_opens_its_snapshot(kind, nodes, server, new, tmp_path):
    """The node has the old server's seal in its configuration, and people keep their recovery keys."""
    seal = StaticSeal(tmp_path / "keys", "k1") if kind == "static" else TransitSeal(server, tmp_path)
    if isinstance(seal, TransitSeal):
        seal.file.write_text(seal.token)  # without a newline, which OpenBao would treat as part of the token
    bao = nodes.node(cls=Bao)
    bao.config_extra = seal.stanza()
    bao.start()
    initialise(bao, shares=3, threshold=2)
    bao.wait_active()
    bao.root.write("sys/mounts/kv", type="kv").ok(204)
    bao.root.write("kv/a", b="c").ok(204)
    snapshot = save(bao)
    send(new, snapshot, []).refused(400, f'this node has no seal \\"{kind}\\" in its configuration'.replace("\\", ""))

    alike = nodes.node()
    alike.config_extra = seal.stanza()
    alike.start()
    initialise(alike)
    wait_open(alike)
    send(alike, snapshot, []).ok(200)
    alike.keys = bao.keys
    alike.restart()
    wait_open(alike)
    assert alike.root.read("kv/a").ok(200).data == {"b": "c"}
    assert alike.status()["n"] == 3

    by_people = nodes.node()
    by_people.config_extra = seal.stanza(disabled=True)
    by_people.start()
    by_people.ready()
    send(by_people, snapshot, []).ok(200)
    by_people.restart()
    by_people.unseal(bao.keys)
    by_people.wait_active()
    assert by_people.root.read("kv/a").ok(200).data == {"b": "c"}


def test_all_nodes_of_a_cluster_have_it(old, cluster):
    """The nodes stay unsealed, can fail over to each other, and unseal with the new keys from then on."""
    bao, _before, file = old
    leader = cluster.wait_leader()
    send(leader, file.read_bytes(), bao.keys.shares).ok(200)
    root = bao.keys.root_token
    standby = next(node for node in cluster.nodes if node is not leader)
    assert [node.status()["sealed"] for node in cluster.nodes] == [False] * 3
    standby.restart()
    standby.unseal(bao.keys)
    leader.kill()
    wait_for("another node leads", lambda: any(node.is_leader() for node in cluster.nodes if node is not leader))
    leads = cluster.wait_leader()
    assert leads.client(root).read("kv1/a/b").ok(200).data["password"] == "one"


# ---- A server that no longer starts ----

def test_a_stopped_servers_own_file_will_do(nodes, new):
    bao = nodes.node(cls=Bao)
    bao.start()
    bao.ready()
    bao.root.write("sys/mounts/kv", type="kv").ok(204)
    for number in range(300):
        bao.root.write(f"kv/{number}", text=str(number) * 100).ok(204)
    bao.stop()
    file = bao.data_dir / "vault.db"
    coffer = nodes.node()
    coffer.start()
    coffer.ready()
    done = coffer.cli("operator", "import", "-unseal-key", bao.keys.shares[0], file, token=coffer.keys.root_token)
    assert done.returncode == 0, done.stderr
    for number in range(300):
        assert coffer.client(bao.keys.root_token).read(f"kv/{number}").ok(200).data == {"text": str(number) * 100}
    damaged = bytearray(file.read_bytes())
    damaged[8192:] = bytes(len(damaged) - 8192)
    send(new, bytes(damaged), bao.keys.shares).refused(400, "vault.db is damaged")


def test_a_file_whose_branches_share_their_pages_is_refused_without_a_long_search(old: tuple, new: Node) -> None:
    size, fan_out = 65536, 4000
    meta = struct.pack("<4I5Q", 0xED0CDAED, 2, size, 0, 2, 0, 0, 0, 1)  # the root is page 2
    checksum = 0xCBF29CE484222325
    for byte in meta:
        checksum = (checksum ^ byte) * 0x100000001B3 % 2**64
    branches = [struct.pack("<QHHI", page, 1, fan_out, 0) + struct.pack("<IIQ", 0, 0, page + 1) * fan_out for page in (2, 3, 4)]
    pages = [bytes(16) + meta + struct.pack("<Q", checksum), b"", *branches, struct.pack("<QHHI", 5, 2, fan_out, 0)]
    send(new, b"".join(page.ljust(size, b"\0") for page in pages), old[0].keys.shares[:2]).refused(400, "vault.db is damaged")


def test_a_server_without_a_cluster_gets_one(old, nodes):
    bao, _before, file = old
    node = nodes.node()
    node.start()
    keys = [option for share in bao.keys.shares[:2] for option in ("-unseal-key", share)]
    refused = node.cli("operator", "import", "-check", *keys, file)
    assert refused.returncode != 0 and "Initialize it first" in refused.stderr
    done = node.cli("operator", "import", *keys, file)
    assert done.returncode == 0, done.stderr
    assert node.client(bao.keys.root_token).read("kv1/a/b").ok(200).data["password"] == "one"
    node.restart()
    node.unseal(bao.keys)
