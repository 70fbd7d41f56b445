# SPDX-License-Identifier: Apache-2.0
"""operator import: the namespaces of OpenBao move in, with their tokens, users, leases and identities."""
import json

import pytest

from lib.client import Client
from lib.node import Bao
from lib.process import wait_for

pytestmark = pytest.mark.coffer_only

READS = ["sys/namespaces?list=true", "kv/a", "kv2/data/a/b", "sys/policies/acl/reader", "sys/policies/password/short",
         "auth/token/roles/short", "identity/entity/name/carol", "identity/group/name/staff", "sys/quotas/config"]


def read_all(team: Client) -> dict[str, object]:
    """What it answers; of an alias that it has just made, OpenBao says {} for what is null once it was started anew."""
    answers = {read: team.read(read).data for read in READS}
    for alias in answers["identity/entity/name/carol"]["aliases"]:
        alias["custom_metadata"] = alias["custom_metadata"] or None
    return answers


def fill(team: Client) -> None:
    team.write("sys/mounts/kv", type="kv").ok(204)
    team.write("sys/mounts/kv2", type="kv", options={"version": "2"}).ok(204)
    wait_for("the mount is ready", lambda: team.read("kv2/config").status == 200)
    team.write("kv/a", of=team.namespace).ok(204)
    team.write("kv2/data/a/b", data={"n": 1}).ok(200)
    team.write("sys/policies/acl/reader", policy='path "kv/*" { capabilities = ["read"] }').ok(204)
    team.write("sys/policies/password/short", policy='length = 12\nrule "charset" { charset = "abcdef" }').ok(204)
    team.write("auth/token/roles/short", allowed_policies=["reader"], token_period="2h").ok(204)
    team.write("sys/auth/userpass", type="userpass").ok(204)
    team.write("auth/userpass/users/carol", password="p", policies="default").ok(204)
    entity = team.write("identity/entity", name="carol", policies=["reader"]).ok(200).data["id"]
    accessor = team.read("sys/auth").ok(200).data["userpass/"]["accessor"]
    team.write("identity/entity-alias", name="carol", canonical_id=entity, mount_accessor=accessor).ok(200)
    team.write("identity/group", name="staff", member_entity_ids=[entity]).ok(200)


@pytest.fixture(scope="module")
def moved(shared_nodes, tmp_path_factory):
    """What each namespace answered in OpenBao, its tokens, and a Coffer that has its data."""
    bao = shared_nodes.node(cls=Bao)
    bao.start()
    bao.ready()
    bao.root.write("sys/namespaces/team1", custom_metadata={"owner": "me"}).ok(200)
    bao.root.within("team1").write("sys/namespaces/web").ok(200)
    before = {}
    for path in ("team1", "team1/web"):
        team = bao.root.within(path)
        fill(team)
        reads = read_all(team)
        tokens = {"made": team.write("auth/token/create", policies=["reader"], ttl="5h").ok(200).auth["client_token"],
                  "logged in": team.write("auth/userpass/login/carol", password="p").ok(200).auth["client_token"]}
        before[path] = reads, tokens
    for path in (None, "team1", "team1/web"):
        bao.root.within(path).write("cubbyhole/mine", of=path).ok(204)
    file = tmp_path_factory.mktemp("import") / "old.snap"
    file.write_bytes(bao.root.read("sys/storage/raft/snapshot").ok(200).raw)
    coffer = shared_nodes.node()
    coffer.start()
    coffer.ready()
    done = coffer.cli("operator", "import", "-unseal-key", bao.keys.shares[0], file, token=coffer.keys.root_token)
    print(done.stdout, done.stderr)
    assert done.returncode == 0
    coffer.keys = bao.keys
    return before, coffer, done.stdout


def test_each_namespace_answers_as_before(moved) -> None:
    before, coffer, _report = moved
    for path, (reads, _tokens) in before.items():
        assert read_all(coffer.root.within(path)) == reads


def test_tokens_and_users_go_on_in_their_namespace(moved) -> None:
    before, coffer, _report = moved
    for path, (_reads, tokens) in before.items():
        for name, token in tokens.items():
            holder = coffer.root.within(path, token)
            assert holder.read("kv/a").ok(200).data == {"of": path}, name
            holder.write("kv/a", of="me").refused(403)
            assert holder.write("auth/token/renew-self").ok(200).auth["client_token"] == token
        login = coffer.root.within(path).write("auth/userpass/login/carol", password="p").ok(200)
        assert login.auth["identity_policies"] == ["reader"]
    coffer.root.within("team1/web", before["team1"][1]["made"]).read("kv/a").refused(403)


def test_a_token_finds_what_it_kept_in_each_namespace(moved) -> None:
    _before, coffer, _report = moved
    for path in (None, "team1", "team1/web"):
        assert coffer.root.within(path).read("cubbyhole/mine").ok(200).data == {"of": path}


def test_the_report_says_what_came(moved) -> None:
    _before, _coffer, report = moved
    assert "team1/web/kv/" in report and "Coffer has no namespaces" not in json.dumps(report)
