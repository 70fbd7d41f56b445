# SPDX-License-Identifier: Apache-2.0
"""`coffer audit search`, on the logs that real servers wrote."""
import concurrent.futures
import dataclasses
import gzip
import json
import pathlib
import subprocess
import uuid
from typing import Any

import pytest

from lib import settings
from lib.client import Client
from lib.node import Node
from lib.process import wait_for
from lib.production import ADMIN_POLICY, NAMESPACE, Production

WRAPPED = {"X-Vault-Wrap-TTL": "60"}


@dataclasses.dataclass
class Scene:
    """A kv engine, and a person who may do anything."""
    node: Node
    admin: Client
    alice: Client
    entity: str
    kv: str

    def put(self, name: str, **fields: object) -> None:
        self.admin.write(f"{self.kv}/data/{name}", data=fields).ok()

    def expose(self, name: str, **fields: object) -> None:
        self.put(name, **fields)
        self.alice.read(f"{self.kv}/data/{name}").ok()

    def run(self, *args: object, stdin: str | None = None) -> subprocess.CompletedProcess[str]:
        return self.node.cli("audit", "search", *args, token=self.admin.token, stdin=stdin, binary=settings.coffer_bin())

    def search(self, *options: str, files: list[pathlib.Path] | None = None, stdin: str | None = None) -> dict[str, Any]:
        done = self.run("-format=json", *options, *(files or [self.node.audit_file]), stdin=stdin)
        assert done.returncode == 0, done.stderr
        return json.loads(done.stdout)

    def paths(self, *options: str, stdin: str | None = None) -> list[str]:
        return [entry["request"]["path"].removeprefix(f"{self.kv}/") for entry in self.search(*options, stdin=stdin)["entries"]]

    def to_rotate(self, *options: str, files: list[pathlib.Path] | None = None) -> dict[str, list[str]]:
        rows = self.search(f"-entity={self.entity}", "-to-rotate", *options, files=files)["secrets"]
        return {row["path"].removeprefix(f"{self.kv}/"): [row["state"], *row["fields"]] for row in rows}


def make_scene(node: Node, admin: Client) -> Scene:
    name = f"m{uuid.uuid4().hex[:8]}"
    admin.write(f"sys/mounts/{name}", type="kv-v2").ok()
    admin.write(f"sys/auth/{name}", type="userpass").ok()
    admin.write("sys/policies/acl/all", policy=ADMIN_POLICY).ok()
    admin.write(f"auth/{name}/users/alice", password="pw", token_policies="all").ok()
    anonymous = Client(admin.address, node.authority.ca_file, namespace=admin.namespace)
    auth = anonymous.write(f"auth/{name}/login/alice", password="pw").ok().auth
    return Scene(node, admin, admin.within(admin.namespace, auth["client_token"]), auth["entity_id"], name)


@pytest.fixture(scope="module")
def audited(shared_nodes: Any) -> Node:
    node = shared_nodes.node()
    node.start()
    node.ready().enable_audit()
    return node


@pytest.fixture
def scene(audited: Node) -> Scene:
    return make_scene(audited, audited.root)


@pytest.mark.quick
def test_a_secret_is_to_be_rotated_while_it_keeps_a_value_that_was_seen(scene: Scene) -> None:
    kv = scene.kv
    for name in ("same", "rotated", "half", "patched", "renamed", "restored", "moved", "deleted", "ä&b"):
        scene.expose(name, a="1", b={"deep": ["2"]})
    scene.put("unread", a="1")
    scene.alice.read(f"{kv}/metadata/unread").ok()
    scene.alice.read(f"{kv}/subkeys/unread").ok()
    scene.alice.read(f"{kv}/config").ok()
    scene.alice.read(f"{kv}/data/absent").refused(404)
    scene.alice.write(f"{kv}/data/written", data={"a": "1"}).ok()
    scene.put("rotated", a="3", b="4")
    scene.admin.read(f"{kv}/data/rotated", version=1).ok()
    scene.put("half", a="3", b={"deep": ["2", "5"]})
    scene.admin.patch(f"{kv}/data/patched", data={"b": None}).ok()
    scene.put("renamed", c="1")
    scene.put("restored", a="3")
    scene.put("restored", a="1")
    scene.admin.write("sys/kv/move", **{"from": f"{kv}/moved", "to": f"{kv}/there"}).ok()
    scene.admin.delete(f"{kv}/metadata/deleted").ok()
    assert scene.to_rotate() == {
        "same": ["current", "a", "b"], "half": ["current", "b"], "patched": ["current", "a"], "renamed": ["current", "c"],
        "restored": ["current", "a"], "there": ["current", "a", "b"], "deleted": ["deleted", "a", "b"], "written": ["current", "a"],
        "ä&b": ["current", "a", "b"]}
    assert "Secrets to rotate: 9" in scene.run(f"-display-name={kv}-alice", "-to-rotate", scene.node.audit_file).stdout


def test_a_wrapped_read_counts_until_the_log_shows_that_its_values_are_gone(scene: Scene) -> None:
    for name in ("same", "compared", "blind"):
        scene.put(name, a="1")
        scene.alice.request("GET", f"{scene.kv}/data/{name}", headers=WRAPPED).ok()
    scene.admin.read(f"{scene.kv}/data/compared").ok()
    scene.put("compared", a="2")
    scene.put("blind", a="2")
    assert scene.to_rotate() == {"same": ["current"], "blind": ["unknown"]}


def test_secrets_of_kv_version_1_and_passwords_of_other_mounts_are_listed(scene: Scene) -> None:
    scene.admin.write("sys/mounts/v1", type="kv").ok()
    names = ["v1/config", "v1/data/x", "v1/metadata/x"]
    for name in [*names, "v1/rotated"]:
        scene.admin.write(name, a="1").ok()
        scene.alice.read(name).ok()
    scene.admin.write("v1/rotated", a="2").ok()
    scene.alice.write(f"auth/{scene.kv}/users/bob", password="known").ok()
    assert scene.to_rotate() == {name: ["current", "a"] for name in names} | {f"auth/{scene.kv}/users/bob": ["unknown", "password"]}


def test_the_orphan_tokens_of_an_entity_are_followed_but_not_those_that_it_renewed(scene: Scene) -> None:
    wrapper = scene.alice.request("POST", "auth/token/create-orphan", headers=WRAPPED).ok().json["wrap_info"]["token"]
    answers = {"orphan": scene.alice.write("auth/token/create-orphan"), "batch": scene.alice.write("auth/token/create-orphan", type="batch"),
               "wrapped": scene.node.client(wrapper).write("sys/wrapping/unwrap"), "other": scene.admin.write("auth/token/create", policies=["all"])}
    scene.alice.write("auth/token/renew", token=answers["other"].auth["client_token"]).ok()
    since = scene.node.audit_entries()[-1]["time"]
    for name, answer in answers.items():
        scene.node.client(answer.ok().auth["client_token"]).read(f"{scene.kv}/data/{name}")
    scene.admin.write(f"identity/entity/id/{scene.entity}", name="alice").ok()
    assert scene.paths("-entity=alice", f"-path={scene.kv}", f"-since={since}") == ["data/orphan", "data/batch", "data/wrapped"]
    assert scene.paths("-entity=alice", f"-path={scene.kv}", f"-until={since}") == []


@pytest.mark.quick
def test_a_path_follows_its_secret_and_a_value_is_found_by_its_hash(scene: Scene) -> None:
    scene.expose("db", a="leaked <1>")
    scene.put("db2", a="pem\n")
    scene.admin.write("sys/kv/move", **{"from": f"{scene.kv}/db", "to": f"{scene.kv}/new"}).ok()
    scene.alice.read(f"{scene.kv}/data/new").ok()
    assert scene.paths(f"-path={scene.kv}/db", "-since=1d") == ["data/db", "data/db", "sys/kv/move", "data/new"]
    assert scene.paths("-value=-", stdin="leaked <1>\r\n") == scene.paths("-value=leaked <1>") == ["data/db", "data/db", "data/new"]
    assert scene.paths("-value=-", stdin="pem\n") == ["data/db2"]


def test_a_secret_that_was_read_under_another_name_is_not_unused(scene: Scene) -> None:
    scene.expose("a/read", a="1")
    scene.expose("a/moved", a="1")
    scene.put("a/idle", a="1")
    scene.alice.read(f"{scene.kv}/metadata/a/idle").ok()
    scene.admin.write("sys/kv/move", **{"from": f"{scene.kv}/a/moved", "to": f"{scene.kv}/a/there"}).ok()
    assert [row["path"] for row in scene.search(f"-unused={scene.kv}")["secrets"]] == [f"{scene.kv}/a/idle"]
    scene.admin.write("sys/remount", **{"from": scene.kv, "to": "remounted"}).ok()
    wait_for("the engine has moved", lambda: "remounted/" in scene.admin.read("sys/mounts").data)
    assert [row["path"] for row in scene.search("-unused=remounted/a")["secrets"]] == ["remounted/a/idle"]


@pytest.mark.quick
def test_rotated_compressed_and_copied_files_give_the_same_and_a_missing_one_is_a_gap(scene: Scene, tmp_path: pathlib.Path) -> None:
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda n: scene.put(f"n{n}", a="1"), range(40)))
    for _ in range(6):
        scene.put("last", a="1")
    lines = scene.node.audit_file.read_bytes().splitlines(keepends=True)
    files = []
    for program, part in {"cat": lines[-4:], "xz": lines[-8:-4], "gzip": lines[:-8]}.items():
        files.append(tmp_path / program)
        files[-1].write_bytes(subprocess.run([program], input=b"".join(part), capture_output=True, check=True).stdout)
    whole = scene.search()
    assert whole["coverage"] | {"from": 0, "to": 0} == {"from": 0, "to": 0, "entries": len(lines) - 1, "gaps": [], "warnings": [],
                                                        "nodes": [scene.node.node_id], "skipped_lines": 0, "unnumbered_entries": 0}
    assert scene.search(files=[*files, files[1]]) == whole
    assert [gap["missing_entries"] for gap in scene.search(files=files[::2])["coverage"]["gaps"]] == [4]
    assert f"missing entries of {scene.node.node_id}: 4" in scene.run(*files[::2]).stderr


@pytest.mark.parametrize("program", ["gzip", "xz", "zstd", "bzip2"])
def test_all_streams_of_a_compressed_file_are_read_and_a_cut_one_is_reported(scene: Scene, tmp_path: pathlib.Path, program: str) -> None:
    lines, file = scene.node.audit_file.read_bytes().splitlines(keepends=True)[-4:], tmp_path / "log"
    packed = b"".join(subprocess.run([program], input=line, capture_output=True, check=True).stdout for line in lines)
    for content, entries, is_cut in (packed, 4, False), (packed[:-100], 3, True):
        file.write_bytes(content)
        coverage = scene.search(files=[file])["coverage"]
        assert (coverage["entries"], str(file) in str(coverage["warnings"])) == (entries, is_cut)


@pytest.mark.quick
def test_damage_is_reported_and_the_rest_is_searched(scene: Scene, tmp_path: pathlib.Path) -> None:
    lines = scene.node.audit_file.read_text().splitlines()[-4:]
    torn = f"{lines[0][:200]}\n@cee: {lines[1]}\r\n\n{lines[2][:300]}{lines[3]}\n{lines[0][:-1]}"
    found = scene.search(files=[pathlib.Path("-")], stdin=torn)
    assert found["entries"] == [json.loads(lines[1]), json.loads(lines[3])]
    assert [warning.split(":")[1] for warning in found["coverage"]["warnings"]] == ["1", "4", "5"]
    (tmp_path / "cut.gz").write_bytes(gzip.compress(scene.node.audit_file.read_bytes())[:-30])
    assert "cut.gz is cut off" in scene.run(tmp_path / "cut.gz").stderr


def test_a_mistake_is_not_taken_for_an_empty_result(scene: Scene) -> None:
    for argument, words in {"-since=2026": "not a time", "-since=01/02/2026": "not a time", "-entity=nobody": "No entity", "-entity=": "empty",
                            "-unused=sys": "kv engine", "absent.log": "cannot open", str(scene.node.folder): "directory"}.items():
        done = scene.run(argument, scene.node.audit_file)
        assert done.returncode != 0 and words in done.stderr and not done.stdout, argument
    device_test = scene.node.audit_file.read_text().partition("\n")[0]
    assert "no audit entries" in scene.run("-to-rotate", "-", stdin=f"{device_test}\nhello\n").stderr


def test_the_log_of_the_last_release_is_searched_and_a_new_hmac_key_is_no_rotation(nodes: Any) -> None:
    node = nodes.released("a63f8f64")
    node.enable_audit()
    scene = make_scene(node, node.root)
    scene.expose("kept", a="old")
    scene.expose("rotated", a="1")
    node.upgrade()
    scene.put("rotated", a="2")
    assert scene.to_rotate() == {"kept": ["current", "a"]}
    assert scene.paths("-value=old") == ["data/kept"] * 2
    assert "without sequence numbers" in scene.run(node.audit_file).stderr
    node.root.delete("sys/audit/file").ok()
    node.enable_audit()
    scene.put("kept", a="old")
    assert scene.to_rotate() == {"kept": ["unknown"]}
    assert "does not have its HMAC key" in scene.run("-value=old", node.audit_file).stderr


def test_the_files_of_all_nodes_are_one_history(production: Production) -> None:
    cluster = production.cluster
    scene = make_scene(cluster.wait_leader(), production.admin)
    scene.expose("rotated", a="1")
    scene.node = cluster.standbys()[0]
    cluster.hand_over(scene.node)
    wait_for("all nodes follow", lambda: all(node.client(cluster.root_token).read("sys/mounts").status == 200 for node in cluster.nodes))
    production.wait_balanced()
    scene.put("rotated", a="2")
    scene.expose("kept", a="1")
    scene.put("idle", a="1")
    files = [node.audit_file for node in reversed(cluster.nodes) if node.audit_file.exists()]
    assert scene.to_rotate(f"-namespace={NAMESPACE}", files=files) == {"kept": ["current", "a"]}
    assert list(scene.to_rotate(files=files)) == [f"{NAMESPACE}/{scene.kv}/kept"]
    found = scene.search(f"-namespace={NAMESPACE}", f"-unused={scene.kv}", files=files)
    assert [row["path"] for row in found["secrets"]] == [f"{scene.kv}/idle"]
    assert len(found["coverage"]["nodes"]) >= 2 and {tuple(gap) for gap in found["coverage"]["gaps"]} == {("from", "to")}
    scene.admin = production.root
    assert len(scene.search(f"-namespace={NAMESPACE}", "-value=2", f"-path={scene.kv}", files=files)["entries"]) == 1
