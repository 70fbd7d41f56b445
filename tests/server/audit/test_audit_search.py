# SPDX-License-Identifier: Apache-2.0
"""`coffer audit search`, on the logs that real servers wrote."""
import concurrent.futures
import dataclasses
import datetime
import gzip
import json
import os
import pathlib
import random
import re
import subprocess
import time
import uuid
from typing import Any

import pytest

from lib import settings
from lib.client import Client
from lib.databases import PASSWORD, PostgreSQL
from lib.incident import ALLOW_EC2
from lib.node import Node
from lib.process import wait_for
from lib.production import ADMIN_POLICY, NAMESPACE, Production
from lib.strict_iam import StrictIam

pytestmark = pytest.mark.heavy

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


@pytest.mark.sanitized
def test_a_secret_is_current_while_it_keeps_a_value_that_was_seen(scene: Scene) -> None:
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
        "ä&b": ["current", "a", "b"], "rotated": ["changed"]}
    assert "Secrets to rotate: 10" in scene.run(f"-display-name={kv}-alice", "-to-rotate", scene.node.audit_file).stdout


def test_a_wrapped_read_is_current_until_the_log_shows_that_its_values_are_gone(scene: Scene) -> None:
    for name in ("same", "compared", "blind"):
        scene.put(name, a="1")
        scene.alice.request("GET", f"{scene.kv}/data/{name}", headers=WRAPPED).ok()
    scene.admin.read(f"{scene.kv}/data/compared").ok()
    scene.put("compared", a="2")
    scene.put("blind", a="2")
    assert scene.to_rotate() == {"same": ["current"], "compared": ["changed"], "blind": ["unknown"]}


def test_secrets_of_kv_version_1_and_passwords_of_other_mounts_are_listed(scene: Scene) -> None:
    scene.admin.write("sys/mounts/v1", type="kv").ok()
    names = ["v1/config", "v1/data/x", "v1/metadata/x"]
    for name in [*names, "v1/rotated"]:
        scene.admin.write(name, a="1").ok()
        scene.alice.read(name).ok()
    scene.admin.write("v1/rotated", a="2").ok()
    scene.alice.write(f"auth/{scene.kv}/users/bob", password="known").ok()
    assert scene.to_rotate() == {name: ["current", "a"] for name in names} | {f"auth/{scene.kv}/users/bob": ["unknown", "password"], "v1/rotated": ["changed"]}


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


@pytest.mark.sanitized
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


@pytest.mark.sanitized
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


@pytest.mark.sanitized
def test_a_directory_stands_for_all_files_below_it(scene: Scene, tmp_path: pathlib.Path) -> None:
    for month, line in enumerate(scene.node.audit_file.read_bytes().splitlines(keepends=True)[-4:]):
        (tmp_path / "logs" / str(month)).mkdir(parents=True)
        (tmp_path / "logs" / str(month) / "audit.log").write_bytes(line)
    (tmp_path / "logs/0/loop").symlink_to("..")
    assert scene.search(files=[tmp_path / "logs"])["coverage"]["entries"] == 4
    (tmp_path / "empty").mkdir()
    assert "there is no file in" in scene.run(tmp_path / "empty").stderr


@pytest.mark.sanitized
def test_damage_is_reported_and_the_rest_is_searched(scene: Scene, tmp_path: pathlib.Path) -> None:
    lines = scene.node.audit_file.read_text().splitlines()[-4:]
    torn = f"{lines[0][:200]}\n@cee: {lines[1]}\r\n\n{lines[2][:300]}{lines[3]}\n{lines[0][:-1]}"
    found = scene.search(files=[pathlib.Path("-")], stdin=torn)
    assert found["entries"] == [json.loads(lines[1]), json.loads(lines[3])]
    assert [warning.split(":")[1] for warning in found["coverage"]["warnings"]] == ["1", "4", "5"]
    (tmp_path / "cut.gz").write_bytes(gzip.compress(scene.node.audit_file.read_bytes())[:-30])
    assert "cut.gz is cut off" in scene.run(tmp_path / "cut.gz").stderr


def busy_log(scene: Scene) -> list[str]:
    """The person acts directly, through orphans that name no entity, and through a token that was handed over."""
    began = scene.node.audit_file.stat().st_size
    scene.expose("plain", key="a")
    scene.expose("gr\u00fc\u00df", key="b")
    orphan = scene.alice.within("", scene.alice.write("auth/token/create-orphan", policies=["all"]).ok().auth["client_token"])
    wrapped = scene.admin.request("POST", "auth/token/create-orphan", {"policies": ["all"]}, headers=WRAPPED).ok().json["wrap_info"]["token"]
    handed_over = scene.alice.within("", orphan.write("sys/wrapping/unwrap", token=wrapped).ok().auth["client_token"])
    for client in (scene.admin, orphan, handed_over, scene.admin):
        client.read(f"{scene.kv}/data/plain").ok()
    return scene.node.audit_file.read_bytes()[began:].decode().splitlines()


def torn(lines: list[str], chance: random.Random) -> str:
    """Some lines lose their beginning, and some their end with the newline."""
    return "".join(chance.choices([f"{line}\n", line[:chance.randrange(len(line))], f"{line[chance.randrange(len(line)):]}\n"], [8, 1, 1])[0]
                   for line in lines)


@pytest.mark.sanitized
def test_skipping_the_lines_that_cannot_match_changes_no_result_and_hides_no_damage(scene: Scene) -> None:
    lines, pipe = busy_log(scene), [pathlib.Path("-")]
    since = f"-since={json.loads(lines[-6])['time']}"
    choices = [[f"-entity={scene.entity}"], [f"-entity={scene.entity}", since], [f"-entity={scene.entity}", "-requests"], [since], ["-display-name="],
               [f"-display-name={scene.kv}-alice"], ["-display-name=root"], [f"-path={scene.kv}/plain", since]]
    assert scene.paths(*choices[1])[-2:] == ["data/plain", "data/plain"]
    for seed, options in enumerate(choices * 3):
        log = torn(lines, random.Random(seed)) if seed >= len(choices) else "\n".join(lines)
        parsed = log.replace(',"sequence":{', ', "sequence":{')  # only lines that end as the server writes them are skipped
        assert scene.search(*options, files=pipe, stdin=log) == scene.search(*options, files=pipe, stdin=parsed), (seed, options)


def test_the_requests_of_others_are_not_parsed(scene: Scene) -> None:
    """Each line loses a colon, which only parsing can notice."""
    lines = [line.replace('"request":{', '"request"{') for line in busy_log(scene) if line.isascii() and "\\" not in line]
    coverage = scene.search("-display-name=nobody", "-requests", files=[pathlib.Path("-")], stdin="\n".join(lines))["coverage"]
    assert (coverage["entries"], coverage["skipped_lines"]) == (len(lines), 0)


def test_a_mistake_is_not_taken_for_an_empty_result(scene: Scene) -> None:
    for argument, words in {"-since=2026": "not a time", "-since=01/02/2026": "not a time", "-entity=nobody": "No entity", "-entity=": "empty",
                            "-unused=sys": "kv engine", "absent.log": "cannot open"}.items():
        done = scene.run(argument, scene.node.audit_file)
        assert done.returncode != 0 and words in done.stderr and not done.stdout, argument
    device_test = scene.node.audit_file.read_text().partition("\n")[0]
    assert "no audit entries" in scene.run("-to-rotate", "-", stdin=f"{device_test}\nhello\n").stderr


@pytest.mark.upgrades
def test_the_log_of_2_1_is_searched_and_a_new_hmac_key_is_no_rotation(nodes: Any) -> None:
    node = nodes.released("a63f8f64")
    node.enable_audit()
    scene = make_scene(node, node.root)
    scene.expose("kept", a="old")
    scene.expose("rotated", a="1")
    node.upgrade()
    scene.put("rotated", a="2")
    assert scene.to_rotate() == {"kept": ["current", "a"], "rotated": ["changed"]}
    assert scene.paths("-value=old") == ["data/kept"] * 2
    assert "without sequence numbers" in scene.run(node.audit_file).stderr
    node.root.delete("sys/audit/file").ok()
    node.enable_audit()
    scene.put("kept", a="old")
    assert scene.to_rotate() == {"kept": ["unknown"], "rotated": ["changed"]}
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
    assert scene.to_rotate(f"-namespace={NAMESPACE}", files=files) == {"kept": ["current", "a"], "rotated": ["changed"]}
    assert list(scene.to_rotate(files=files)) == [f"{NAMESPACE}/{scene.kv}/{name}" for name in ("kept", "rotated")]
    found = scene.search(f"-namespace={NAMESPACE}", f"-unused={scene.kv}", files=files)
    assert [row["path"] for row in found["secrets"]] == [f"{scene.kv}/idle"]
    assert len(found["coverage"]["nodes"]) >= 2 and {tuple(gap) for gap in found["coverage"]["gaps"]} == {("from", "to")}
    scene.admin = production.root
    assert len(scene.search(f"-namespace={NAMESPACE}", "-value=2", f"-path={scene.kv}", files=files)["entries"]) == 1


@pytest.mark.sanitized
def test_an_edited_split_or_copied_secret_stays_listed_with_its_copies(scene: Scene) -> None:
    scene.put("earlier", a="copied")
    for name, fields in {"env": {"file": "PW=hunter2\nLOG=info"}, "both": {"db": "old", "stripe": "sk"}, "original": {"a": "copied"}}.items():
        scene.expose(name, **fields)
    assert scene.node.cli("kv", "cp", f"{scene.kv}/original", f"{scene.kv}/copy", token=scene.admin.token).returncode == 0
    for name, fields in {"env": {"file": "PW=hunter2\nLOG=debug"}, "both": {"db": "new"}, "stripe": {"key": "sk"}, "original": {"a": "new"},
                         "other": {"a": "unrelated"}}.items():
        scene.put(name, **fields)
    scene.admin.patch(f"{scene.kv}/data/stripe", data={"note": "x"}).ok()
    assert scene.to_rotate() == {name: ["changed"] for name in ("env", "both", "original")}
    assert [row["path"] for row in scene.search(f"-entity={scene.entity}", "-to-rotate")["copies"]] == [f"{scene.kv}/{name}" for name in ("copy", "earlier", "stripe")]


def test_a_restored_snapshot_puts_a_change_in_doubt(scene: Scene, tmp_path: pathlib.Path) -> None:
    scene.expose("a", a="1")
    assert scene.node.cli("operator", "raft", "snapshot", "save", tmp_path / "snap", token=scene.admin.token).returncode == 0
    scene.put("a", a="2")
    assert scene.node.cli("operator", "raft", "snapshot", "restore", tmp_path / "snap", token=scene.admin.token).returncode == 0
    scene.node.wait_active()
    assert scene.to_rotate() == {"a": ["unknown"]}
    scene.admin.read(f"{scene.kv}/data/a").ok(200)
    assert scene.to_rotate() == {"a": ["current", "a"]}


def test_totp_keys_and_connection_urls_are_listed(scene: Scene) -> None:
    for kind in ("totp", "database"):
        scene.admin.write(f"sys/mounts/{kind}", type=kind).ok()
    scene.alice.write("totp/keys/made", generate=True, issuer="a", account_name="b").ok()
    scene.alice.write("totp/keys/stored", key="JBSWY3DPEHPK3PXP").ok()
    for name, writer in {"written": scene.alice, "read": scene.admin}.items():
        writer.write(f"database/config/{name}", plugin_name="postgresql-database-plugin", connection_url="postgresql://a:pw@127.0.0.1:1/a", verify_connection=False).ok()
    scene.alice.read("database/config/read").ok(200)
    assert scene.to_rotate() == {"totp/keys/made": ["unknown", "url"], "totp/keys/stored": ["unknown", "key"], "database/config/written": ["unknown", "connection_url"]}


def test_an_aws_session_that_has_outlived_its_token_is_listed_until_it_expires(scene: Scene, iam: StrictIam) -> None:
    scene.admin.write("sys/mounts/aws", type="aws").ok()
    scene.admin.write("aws/config/root", **iam.root_config()).ok()
    scene.admin.write("aws/roles/s", credential_type="assumed_role", role_arns=iam.roles.add("r", ALLOW_EC2).arn).ok()
    session = iam.roles.sessions[scene.alice.read("aws/sts/s").ok(200).data["access_key"]]
    scene.alice.write("auth/token/revoke-self").ok()
    [row] = scene.search(f"-entity={scene.entity}", "-to-rotate")["unexpired"]
    assert row["path"] == "aws/sts/s" and datetime.datetime.fromisoformat(row["expire_time"]).timestamp() == pytest.approx(session.expires, abs=60)
    assert re.search(r"aws/sts/s .* aws_session, expires 2", scene.run(f"-entity={scene.entity}", "-to-rotate", scene.node.audit_file).stdout)
    old = "\n".join(json.dumps(entry | {"time": "2020" + entry["time"][4:]}, separators=(",", ":")) for entry in scene.node.audit_entries())
    assert scene.search("-to-rotate", files=[pathlib.Path("-")], stdin=old)["unexpired"] == []


def test_an_orphan_that_is_older_than_the_files_is_found(scene: Scene, tmp_path: pathlib.Path) -> None:
    orphan = scene.node.client(scene.alice.write("auth/token/create-orphan").auth["client_token"])
    scene.put("a", a="1")
    orphan.read(f"{scene.kv}/data/a").ok(200)
    (tmp_path / "log").write_text(scene.node.audit_file.read_text().splitlines(keepends=True)[-1])
    assert scene.to_rotate(files=[tmp_path / "log"]) == {"a": ["current", "a"]}


def test_unwrapping_names_the_recipient_and_takes_nothing_from_their_token(scene: Scene) -> None:
    scene.put("a", a="handed over")
    once = scene.alice.write("auth/token/create", num_uses=1).auth["client_token"]
    for token in (once, "expired", None):
        wrapper = scene.admin.request("GET", f"{scene.kv}/data/a", headers=WRAPPED).json["wrap_info"]["token"]
        assert "handed over" in scene.node.cli("unwrap", wrapper, token=token).stdout
    assert scene.paths(f"-entity={scene.entity}", "-path=sys/wrapping") == ["sys/wrapping/unwrap"]
    assert scene.search(f"-entity={scene.entity}", "-to-rotate")["copies"] == [{"path": f"{scene.kv}/a", "fields": ["a"]}]
    assert scene.node.client(once).read("auth/token/lookup-self").status == 200 and once not in scene.node.audit_file.read_text()


def test_a_path_leads_back_to_its_earlier_names_but_not_to_their_successors(scene: Scene) -> None:
    scene.expose("a", a="1")
    for old, new in ("ab", "bc"):
        scene.admin.write("sys/kv/move", **{"from": f"{scene.kv}/{old}", "to": f"{scene.kv}/{new}"}).ok()
    scene.expose("a", a="2")
    assert scene.paths(f"-path={scene.kv}/c") == ["data/a"] * 2 + ["sys/kv/move"] * 2
    assert "not in a pipe" in scene.run(f"-path={scene.kv}/c", "-", stdin=scene.node.audit_file.read_text()).stderr


@pytest.mark.parametrize("release", [None, pytest.param("a40ff679", marks=pytest.mark.upgrades)])
def test_a_moved_mount_is_followed(scene: Scene, nodes: Any, release: str | None) -> None:
    if release:
        node = nodes.released(release)
        node.enable_audit()
        scene = make_scene(node, node.root)
    for name in "ab":
        scene.expose(name, a="1")
    scene.admin.write("sys/remount", **{"from": scene.kv, "to": "new"}).ok()
    assert ("a mount was moved" in scene.run("-path=new/a", scene.node.audit_file).stderr) if release else scene.paths("-path=new/a")
    scene.admin.write("new/data/b", data={"a": "2"}).ok()
    assert scene.paths("-path=new/a") == ["data/a"] * 2
    assert scene.to_rotate() == {"new/a": ["current", "a"], "new/b": ["changed"]}


@pytest.mark.parametrize("count", [4, 1000])
def test_a_file_with_the_newest_lines_first_is_refused(scene: Scene, count: int) -> None:
    done = scene.run("-to-rotate", "-", stdin="".join(scene.node.audit_file.read_text().splitlines(keepends=True)[::-1][:count]))
    assert done.returncode == 1 and "time runs backwards" in done.stderr and not done.stdout


def test_a_file_with_the_newest_lines_first_is_searched_where_the_order_does_not_matter(scene: Scene) -> None:
    scene.expose("a", a="1")
    lines = scene.node.audit_file.read_text().splitlines(keepends=True)[1:]
    in_order, found = (scene.search(f"-path={scene.kv}/a", files=[pathlib.Path("-")], stdin="".join(lines[::step])) for step in (1, -1))
    assert [entry["request"]["operation"] for entry in found["entries"]] == ["read", "create"]
    assert found["coverage"]["gaps"] == in_order["coverage"]["gaps"] and "oldest line first" in str(found["coverage"]["warnings"])


def run_from_manual(node: Node, page: str, variable: str, value: str, token: str | None = None) -> str:
    """Runs the shell example on the manual's page that uses `variable`, and returns its output."""
    [example] = (text for text in re.findall(r"```sh\n(.*?)```", (settings.TOP / "docs/operating" / page).read_text(), re.DOTALL) if f"${variable}" in text)
    env = {"PATH": os.environ["PATH"], "HOME": str(node.folder), "VAULT_ADDR": node.address, "VAULT_CACERT": str(node.authority.ca_file), "VAULT_TOKEN": token or node.root.token, variable: value}
    script = f'coffer() {{ "{settings.coffer_bin()}" "$@"; }}\n{example}'
    return subprocess.run(["sh", "-ec", script], env=env, cwd=node.audit_file.parent, stdout=subprocess.PIPE, text=True, check=True).stdout


def test_a_leaked_token_leads_to_its_orphans_and_to_what_its_tokens_have_read(scene: Scene) -> None:
    leaked, other = (scene.admin.write("auth/token/create-orphan", policies=["all"]).auth for _ in range(2))
    service = scene.node.client(leaked["client_token"])
    tokens = {"own": leaked, "other": other, "child": service.write("auth/token/create").auth, "orphan": service.write("auth/token/create", no_parent=True).auth}
    for name, auth in tokens.items():
        scene.put(name, a=name)
        scene.node.client(auth["client_token"]).read(f"{scene.kv}/data/{name}").ok(200)
    report = scene.search(f"-value={leaked['accessor']}", "-to-rotate")
    assert [row["path"] for row in report["secrets"]] == [f"{scene.kv}/{name}" for name in ("child", "orphan", "own")]
    _, orphan = report["independent"]  # the first entry is the leaked token
    run_from_manual(scene.node, "audit.md", "HASH", orphan["id"])
    assert [scene.node.client(auth["client_token"]).read("auth/token/lookup-self").status for auth in tokens.values()] == [200, 200, 200, 403]


def test_each_credential_that_was_handed_over_is_listed_by_its_source(scene: Scene) -> None:
    scene.admin.write("sys/mounts/ssh", type="ssh").ok()
    scene.admin.write("ssh/roles/r", key_type="otp", default_user="u", cidr_list="127.0.0.0/8").ok()
    scene.admin.write("sys/auth/approle", type="approle").ok()
    scene.admin.write("auth/approle/role/r", role_id="r").ok()
    kinds = {"auth/token/create-orphan": "token", "ssh/creds/r": "lease", "auth/approle/role/r/secret-id": "secret_id", "sys/wrapping/wrap": "response"}
    token, lease, *others = (scene.admin.request("POST", path, body={"ip": "127.0.0.1"}, headers=WRAPPED).json["wrap_info"]["token"] for path in kinds)
    received = scene.node.client(scene.node.cli("unwrap", "-field=token", token, token=scene.alice.token).stdout)
    rewrapped = scene.admin.write("sys/wrapping/rewrap", token=lease).json["wrap_info"]["token"]
    answers = [received.write("sys/wrapping/unwrap", token=wrapper).ok(200) for wrapper in (rewrapped, *others)]
    assert {row["path"]: row["type"] for row in scene.search(f"-entity={scene.entity}", "-to-rotate")["independent"]} == kinds
    assert answers[0].lease_id in scene.run(f"-entity={scene.entity}", "-to-rotate", scene.node.audit_file).stdout


def test_the_search_after_a_restore_shows_revoked_entities_and_new_passwords(scene: Scene) -> None:
    paths = {f"identity/entity/id/{scene.entity}/revoke", f"auth/{scene.kv}/users/alice/password"}
    for path in paths:
        scene.admin.write(path, password="new").ok(200, 202, 204)
    assert paths <= set(run_from_manual(scene.node, "snapshots.md", "TIME", "1h").split())


def test_an_id_that_no_entity_has_is_warned_of_and_tried_as_a_login_name(scene: Scene) -> None:
    name = str(uuid.UUID(int=1))
    scene.admin.write(f"auth/{scene.kv}/users/{name}", password="pw").ok()
    entity = scene.node.client().write(f"auth/{scene.kv}/login/{name}", password="pw").auth["entity_id"]
    warnings = scene.run(f"-entity={name}", "-to-rotate", scene.node.audit_file).stderr
    assert f"no entity has the ID {name}" in warnings and f"add -entity={entity}" in warnings


def test_a_list_of_credentials_or_capabilities_is_no_secret(scene: Scene) -> None:
    scene.alice.read(f"identity/entity/id/{scene.entity}/credentials").ok(200)
    scene.alice.write("sys/capabilities-self", paths="a/password").ok(200)
    assert scene.to_rotate() == {}


def test_the_password_of_another_account_is_no_rotation(scene: Scene, request: pytest.FixtureRequest) -> None:
    database = PostgreSQL()
    request.addfinalizer(database.close)
    database.do("CREATE USER rotated; CREATE USER replaced; CREATE USER successor; CREATE USER repointed")
    scene.admin.write("sys/mounts/db", type="database").ok()
    for name in ("db", "other"):
        scene.admin.write(f"db/config/{name}", plugin_name=database.plugin, connection_url=database.url, username="admin", password=PASSWORD, allowed_roles="*").ok()
    seen = {}
    for name in ("rotated", "replaced", "repointed"):
        scene.admin.write(f"db/static-roles/{name}", db_name="db", username=name, rotation_period="24h").ok()
        seen[name] = scene.alice.read(f"db/static-creds/{name}").ok(200).data["password"]
    for name, connection in {"rotated": "db", "repointed": "other"}.items():
        scene.admin.write(f"db/static-roles/{name}", db_name=connection).ok()
        scene.admin.write(f"db/rotate-role/{name}").ok()
    scene.admin.delete("db/static-roles/replaced").ok()
    scene.admin.write("db/static-roles/replaced", db_name="db", username="successor", rotation_period="24h").ok()
    for name in seen:
        scene.admin.read(f"db/static-creds/{name}").ok(200)
    assert [name for name, password in seen.items() if database.may(name, password)] == ["replaced"]
    assert scene.to_rotate() == {"db/static-creds/replaced": ["unknown"], "db/static-creds/repointed": ["unknown"]}


def test_the_manuals_loop_revokes_nothing_without_hashes(scene: Scene) -> None:
    scene.admin.write("sys/policies/acl/tokens", policy='path "auth/token/*" { capabilities = ["list", "update", "sudo"] }').ok()
    token = scene.admin.write("auth/token/create", policies=["tokens"]).auth["client_token"]
    assert run_from_manual(scene.node, "audit.md", "HASH", "", token) == ""
    scene.alice.read("auth/token/lookup-self").ok(200)


def test_an_accessor_leads_to_what_its_token_unwrapped_first(scene: Scene, tmp_path: pathlib.Path) -> None:
    leaked = scene.admin.write("auth/token/create", policies=["all"]).auth
    created_at = scene.node.audit_file.stat().st_size
    scene.put("seen", a="1")
    wrapper = scene.admin.request("POST", "auth/token/create-orphan", body={"policies": ["all"]}, headers=WRAPPED).json["wrap_info"]["token"]
    scene.node.client(scene.node.cli("unwrap", "-field=token", wrapper, token=leaked["client_token"]).stdout).read(f"{scene.kv}/data/seen").ok(200)
    scene.node.client(leaked["client_token"]).read("auth/token/lookup-self").ok(200)
    later = tmp_path / "later.log"
    later.write_bytes(scene.node.audit_file.read_bytes()[created_at:])
    [advised] = re.findall(r"add (-value=\S+)", scene.run(f"-value={leaked['accessor']}", "-to-rotate", later).stderr)
    for report in (scene.search(f"-value={leaked['accessor']}", "-to-rotate"), scene.search(advised, "-to-rotate", files=[later])):
        assert f"{scene.kv}/seen" in [row["path"] for row in report["secrets"]]


def test_the_row_of_an_unwrap_names_its_recipient(scene: Scene) -> None:
    wrapper = scene.admin.request("POST", "sys/wrapping/wrap", body={"key": scene.kv}, headers=WRAPPED).json["wrap_info"]["token"]
    scene.node.cli("unwrap", wrapper, token=scene.alice.token)
    assert f"(received by {scene.kv}-alice, entity {scene.entity})" in scene.run(f"-value={scene.kv}", scene.node.audit_file).stdout


def test_a_copy_under_another_name_is_shown_with_its_field(scene: Scene) -> None:
    scene.put("n0", token=scene.kv)
    scene.put("n1", token=scene.kv)
    scene.put("n2", STRIPE_SECRET=scene.kv, token="unrelated")
    scene.alice.read(f"{scene.kv}/data/n1").ok(200)
    report = scene.run(f"-entity={scene.entity}", "-to-rotate", scene.node.audit_file).stdout
    assert re.search(r"\ntoken +(.*)", report)[1] == f"{scene.kv}/n0, {scene.kv}/n2#STRIPE_SECRET"


def test_a_copy_of_many_fields_does_not_hide_a_shared_key(scene: Scene) -> None:
    for name in ("big", "staging"):
        scene.put(name, **{f"K{n}": f"{scene.kv}-{n}" for n in range(45)})
    for number in range(12):
        scene.put(f"pay{number}", key=scene.kv)
    for name in ("big", "pay1"):
        scene.alice.read(f"{scene.kv}/data/{name}").ok(200)
    report = scene.run(f"-entity={scene.entity}", "-to-rotate", scene.node.audit_file).stdout
    assert re.search(rf"\nK0 and 44 more .* {scene.kv}/staging\nkey +{scene.kv}/pay0 and 10 more", report)


@pytest.mark.heavy
def test_the_reports_for_somebody_who_read_3_of_360_similar_secrets_fit_on_a_screen(nodes: Any) -> None:
    node = nodes.node()
    node.start()
    node.ready().enable_audit()
    scene = make_scene(node, node.root)
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda n: scene.put(f"app{n}/db", password=f"p{n}", port=5432, host=f"db{n % 9}", LOG_LEVEL="info"), range(360)))
        for number in range(5):
            scene.put(f"backup{number}", port=5432, password="p1")
        scene.admin.write("auth/token/roles/ci").ok()
        list(pool.map(lambda _: scene.alice.write("auth/token/create/ci").ok(), range(200)))
    for number in range(3):
        scene.alice.list(f"{scene.kv}/metadata/app{number}").ok()
        assert node.cli("kv", "get", f"{scene.kv}/app{number}/db", token=scene.alice.token).returncode == 0
    reports = [node.cli("entity", "revoke", *flags, "alice", token=scene.admin.token) for flags in (["-dry-run"], [])]
    reports.append(scene.run("-entity=alice", "-to-rotate", node.audit_file))
    for done in reports:
        assert done.returncode == 0 and len((done.stdout + done.stderr).splitlines()) <= 40
    assert reports[-1].stdout.startswith("Secrets to rotate: 3") and "hmac" not in reports[-1].stdout
    assert re.findall(rf"^{scene.kv}/(app\d+)/db ", reports[-1].stdout, re.MULTILINE) == ["app0", "app1", "app2"]
    assert re.search(r"-\npassword +(.*)", reports[-1].stdout)[1] == ", ".join(f"{scene.kv}/backup{number}" for number in range(5))


@pytest.mark.sanitized
def test_paths_that_no_rule_knows_are_listed(scene: Scene) -> None:
    scene.admin.write(f"sys/mounts/{scene.kv}-transit", type="transit").ok()
    scene.admin.write(f"{scene.kv}-transit/keys/k").ok()
    scene.admin.write(f"sys/auth/{scene.kv}-apps", type="approle").ok()
    writes = [f"{scene.kv}-transit/datakey/plaintext/k", *(f"auth/{scene.kv}-apps/role/r{number}" for number in range(4))]
    for path in writes:
        scene.alice.write(path, bind_secret_id=False, token_bound_cidrs="127.0.0.1").ok()
    scene.alice.read("sys/storage/raft/snapshot").ok(200)
    for letter in "äöüéè":  # in UTF-8, these all begin with the same byte
        scene.alice.read(f"{scene.kv}/data/absent{letter}").refused(404)
    report = scene.run(f"-entity={scene.entity}", "-to-rotate", scene.node.audit_file).stdout
    assert all(f"\n{path} " in report for path in [*writes, "sys/storage/raft/snapshot", f"{scene.kv}/data/absent* (5 paths)"])
    assert len(scene.search(f"-entity={scene.entity}", "-to-rotate")["paths"]) == 12  # including the login path


def test_the_reads_of_a_login_with_their_secret_id_are_listed(scene: Scene) -> None:
    mount = f"auth/{scene.kv}-apps"
    scene.admin.write(f"sys/{mount}", type="approle").ok()
    scene.admin.write(f"{mount}/role/ci", role_id="ci", token_policies="all").ok()
    for name, creator in {"hers": scene.alice, "other": scene.admin}.items():
        scene.put(name, a=name)
        auth = scene.node.client().write(f"{mount}/login", role_id="ci", secret_id=creator.write(f"{mount}/role/ci/secret-id").data["secret_id"]).auth
        scene.node.client(auth["client_token"]).read(f"{scene.kv}/data/{name}").ok(200)
    assert scene.paths(f"-entity={scene.entity}", f"-path={scene.kv}") == ["data/hers"]


def test_an_ssh_certificate_is_listed_with_its_end_and_with_its_serial_number_if_that_is_logged(scene: Scene) -> None:
    mount = f"{scene.kv}-ssh"
    scene.admin.write(f"sys/mounts/{mount}", type="ssh", config={"audit_non_hmac_response_keys": ["serial_number"]}).ok()
    key = scene.admin.write(f"{mount}/config/ca", key_type="ed25519").data["public_key"]
    scene.admin.write(f"{mount}/roles/r", key_type="ca", allow_user_certificates=True, allowed_users="*").ok()
    signed = scene.alice.write(f"{mount}/sign/r", public_key=key, valid_principals="alice").ok(200).data
    end = time.strftime("%FT%TZ", time.gmtime(signed["expiration"]))
    assert re.search(f"{signed['serial_number']}.*, expires {end}", scene.run(f"-entity={scene.entity}", "-to-rotate", scene.node.audit_file).stdout)


def test_a_search_names_the_nodes_that_it_saw_and_claims_nothing_beyond_its_period(scene: Scene) -> None:
    summary = scene.run(f"-entity={scene.entity}", "-to-rotate", scene.node.audit_file).stderr
    assert f"logged by {scene.node.node_id}" in summary and "before and after is unknown" in summary


def test_a_search_for_a_path_finds_its_second_paths(scene: Scene, unique: str) -> None:
    scene.admin.write(f"sys/mounts/{unique}", type="aws").ok()
    for role in "deploy", "other":
        scene.alice.write(f"{unique}/sts/{role}").refused(400)  # there is no such role
    scene.alice.write("sys/policy/Searched", policy="# empty").ok()
    scene.alice.write(f"{scene.kv}/destroy/a", versions=[1]).ok()
    scene.alice.write("identity/group", name=unique).ok()
    assert scene.paths(f"-path={unique}/creds/deploy") == [f"{unique}/sts/deploy"]
    assert scene.paths("-path=sys/policies/acl/searched") == ["sys/policy/Searched"]
    assert scene.paths(f"-path={scene.kv}/data/a") == ["destroy/a"]
    assert "identity/group" in scene.paths(f"-path=identity/group/name/{unique}")
