# SPDX-License-Identifier: Apache-2.0
"""`policy who-can` for folders. tests/properties/who_can.py compares its verdicts on kv with real requests."""
import csv
import io
import itertools
import json
import pathlib
import subprocess
from typing import Any

import pytest

from lib.approvals import Office, controlled
from lib.client import Client
from lib.counts import countable, passes
from lib.node import Node
from lib.pages import rules
from lib.plugin_programs import stanza
from lib.tenants import below, create_sealable

pytestmark = pytest.mark.coffer_only


@pytest.fixture
def team(root: Client, unique: str) -> Client:
    root.write(f"sys/namespaces/{unique}").ok()
    root.within(unique).write("sys/mounts/secret", type="kv-v2").ok()
    return root.within(unique)


def ask(client: Client, *paths: str, **body: Any) -> dict[str, Any]:
    return client.write("sys/policies/who-can", paths=paths, **body).ok(200).data


def give(client: Client, name: str, policy: dict[str, str] | str) -> None:
    client.write(f"sys/policies/acl/{name}", policy=policy if isinstance(policy, str) else rules(policy)).ok()
    client.write("identity/entity", name=name, policies=[name]).ok()


def row_of(data: dict[str, Any], name: str, kind: str = "entity") -> dict[str, Any]:
    return next((row for row in data["principals"] if (row["type"], row["name"]) == (kind, name)), {"access": []})


def places(data: dict[str, Any], name: str, kind: str = "entity") -> set[str]:
    return {" but ".join([f"{','.join(entry['operations'])} {entry['where']}", *entry["except"]]) for entry in row_of(data, name, kind)["access"]}


def who_can(server: Node, team: Client, *words: str) -> subprocess.CompletedProcess:
    return server.cli("policy", "who-can", f"-namespace={team.namespace}", *words, token=team.token)


def read_csv(text: str, delimiter: str = ",") -> list[list[str]]:
    assert text.startswith("\ufeff")
    return list(csv.reader(io.StringIO(text[1:], newline=""), delimiter=delimiter, strict=delimiter == ","))


@pytest.mark.parametrize(("policy", "folder", "wanted"), [
    ({"secret/data/*": "read update"}, "secret/prod/", {"read,update secret/data/prod/*"}),
    ({"secret/data/*": "read"}, "secret/prod/*", {"read secret/data/prod/*"}),
    ({"secret/data/*": "read"}, "/", {"read secret/data/*"}),
    ({"secret/*": "read"}, "secret", {"read secret/*"}),
    ({"secret/data/pro": "read", "secret/data/production/*": "read", "secret/prod/*": "read"}, "secret/prod/", set()),
    ({"secret/metadata/prod": "list"}, "secret/prod/", {"list secret/metadata/prod/"}),
    ({"secret/data/prod/*": "read", "secret/data/prod/pay*": "deny"}, "secret/prod/", {"read secret/data/prod/* but secret/data/prod/pay*"}),
    ({"secret/data/prod/*": "read", "secret/prod/*/key": "deny"}, "secret/prod/", {"read secret/data/prod/* but secret/data/prod/+/key"}),
    ({"secret/data/+/+/db": "read", "secret/data/prod/a*": "deny"}, "secret/prod/", {"read secret/data/prod/+/db but secret/data/prod/a+/db"}),
    ({"secret/data/*": "read", "secret/data/prod/*": "deny", "secret/data/prod/web": "read"}, "secret/prod/", {"read secret/data/prod/web"}),
    ({"secret/destroy/*": "update", "secret/data/prod/db": "deny"}, "secret/prod/", {"update secret/destroy/prod/* but secret/destroy/prod/db"}),
    ({"secret/data/prod/*": "read", "secret/data/prod/z*": "deny"}, "secret/prod/", {"read secret/data/prod/* but secret/data/prod/z*"}),
    ({"secret/data/{{identity.entity.name}}/*": "read"}, "secret/", {"read secret/data/ann/*"}),
    ({"secret/metadata/prod/*": "list", "secret/metadata/prod/{{identity.entity.metadata.none}}/": "deny"}, "secret/prod/", {"list secret/metadata/prod/"}),
    ({"secret/data/*": "read"}, "secret/prod/db", {"read secret/data/prod/db"}),
])
def test_the_answer_says_where_in_a_folder_with_its_exceptions(team: Client, policy: dict[str, str], folder: str, wanted: set[str]) -> None:
    give(team, "ann", policy)
    assert {place for place in places(ask(team, folder), "ann") if " secret/" in place} == wanted


def test_other_engines_count_with_their_routes_sudo_and_case(team: Client) -> None:
    team.write("sys/mounts/pki", type="pki").ok()
    team.write("sys/auth/people", type="userpass").ok()
    give(team, "ann", {"pki/roles/*": "create read", "pki/issue/web": "update", "pki/nothing/*": "read", "sys/auth/*": "delete",
                       "auth/people/users/*": "read", "auth/people/users/Bob": "deny"})
    found = ask(team, "pki/", "auth/people/users/", "sys/auth/")
    assert places(found, "ann") == {"read pki/roles/*", "update pki/issue/web",
                                    "read auth/people/users/* but auth/people/users/Bob but auth/people/users/bob"}
    assert any("need no token" in text for text in found["unknown"])
    assert places(ask(team, "pki/issue/", operations=["create"]), "ann") == {"update pki/issue/web"}


def test_an_operation_includes_the_second_paths_that_do_its_job(team: Client) -> None:
    give(team, "ann", {"secret/destroy/prod/*": "update", "secret/data/prod/*": "read"})
    found = ask(team, "secret/prod/", operations="delete")
    assert places(found, "ann") == {"update secret/destroy/prod/*"} and row_of(found, "ann")["access"][0]["is_second_path"]


def test_the_answer_names_the_rule_the_policy_and_who_passes_it_on(team: Client) -> None:
    office = Office(team)
    office.person("ann", rules({"secret/data/prod/web": "update"}), groups="ops")
    office.set_policy("prod", rules({"secret/data/prod/*": "read"}) + controlled("secret/data/prod/db"))
    team.write("identity/group", name="staff", policies=["prod"], member_group_ids=[team.read("identity/group/name/ops").data["id"]]).ok()
    found = ask(team, "secret/prod/")
    user, staff = row_of(found, "auth/people/users/ann", "role"), [{"type": "group", "name": "staff", "via": "ops"}]
    assert {(entry["rule"], *entry["policies"], entry.get("approval")) for entry in user["access"]} == {
        ("secret/data/prod/*", "prod", None), ("secret/data/prod/db", "prod", "1 of security"), ("secret/data/prod/web", "ann", None)}
    assert user["entity_name"] == "ann" and user["through"] == {"prod": staff, "ann": [{"type": "role", "name": "auth/people/users/ann"}]}
    assert row_of(found, "ann")["through"] == row_of(found, "ops", "group")["through"] == {"prod": staff}


def test_a_role_with_a_template_is_listed_as_depending_on_the_login(team: Client) -> None:
    team.write("sys/auth/people", type="userpass").ok()
    team.write("sys/policies/acl/home", policy=rules({"secret/data/{{identity.entity.metadata.stage}}/app/*": "read"})).ok()
    team.write("auth/people/users/new", password="a password", token_policies="home").ok()
    for folder, where in {"secret/prod/": "secret/data/prod/app/*", "secret/": "secret/data/+/app/*"}.items():
        (entry,) = row_of(ask(team, folder), "auth/people/users/new", "role")["access"]
        assert (entry["where"], entry["condition"]) == (where, "identity")


@pytest.mark.parametrize(("path", "wanted"), [
    ("secert/prod/", "Nothing is mounted at secert/prod/"), ("secret/prod", "ask about secret/prod/"), ("secret/data/prod/", "ask about secret/prod/"),
    ("identity/nothing/", "no endpoint"), ("/", "namespaces below"), ("secret/prod/", "Batch tokens")])
def test_what_a_path_leaves_out_is_named(team: Client, path: str, wanted: str) -> None:
    assert any(wanted in text for text in ask(team, path)["unknown"])


def test_a_sealed_namespace_is_named_and_the_other_paths_are_answered(team: Client) -> None:
    create_sealable(team, "inner")
    give(team, "ann", {"secret/data/*": "read"})
    team.write("sys/namespaces/inner/seal").ok()
    found = ask(team, "inner/kv/", "secret/")
    assert places(found, "ann") and any(text.startswith("inner/kv/") and "sealed" in text for text in found["unknown"])


def test_a_plugin_is_judged_by_the_policies_and_named(nodes: Any) -> None:
    node = nodes.node(config_extra=stanza("secret", "echo", "echo"))
    node.start()
    root = node.ready().root
    root.write("sys/mounts/echo", type="echo").ok()
    give(root, "ann", {"echo/a/*": "read create"})
    found = ask(root, "echo/")
    assert places(found, "ann") == {"read,create echo/a/*"} and any("plugin at echo/" in text for text in found["unknown"])


def test_nothing_is_shown_of_a_namespace_in_which_the_caller_may_not_ask(team: Client) -> None:
    def asker(client: Client, policy: dict[str, str]) -> Client:
        client.write("sys/policies/acl/asker", policy=rules(policy)).ok()
        return client.within(client.namespace, client.write("auth/token/create", policies=["asker"]).ok().auth["client_token"])

    team.write("sys/namespaces/inner").ok()
    inner = below(team, "inner")
    inner.write("sys/mounts/hidden", type="kv").ok()
    give(inner, "insider", {"hidden/*": "read"})
    give(team, "outsider", {"inner/hidden/*": "read"})
    assert places(ask(team, "inner/"), "insider") >= places(ask(team, "inner/"), "outsider") >= {"read inner/hidden/*"}
    from_above = json.dumps(ask(asker(team, {"sys/policies/who-can": "update sudo"}), "inner/"))
    assert "hidden" not in from_above and "insider" not in from_above and "may not ask" in from_above
    from_inside = json.dumps(ask(asker(inner, {"sys/policies/who-can": "update sudo"}), "hidden/"))
    assert "insider" in from_inside and "outsider" not in from_inside and "may not ask" in from_inside
    asker(inner, {"sys/policies/who-can": "update"}).write("sys/policies/who-can", paths=["hidden/"]).refused(403)


def test_somebody_whose_rules_are_too_intricate_is_named_instead_of_left_out(team: Client) -> None:
    give(team, "ann", {f"secret/data/{path}": "read" for n in range(50) for path in (f"a{n}/+", f"+/b{n}")})
    found = ask(team, "secret/")
    assert not places(found, "ann") and any(text.startswith("The entity ") and "ann, whose rules" in text for text in found["unknown"])
    assert "read secret/data/a1/+" in places(ask(team, "secret/a1/"), "ann")


@pytest.mark.sanitized
def test_invalid_questions_about_folders_are_refused(team: Client) -> None:
    for paths in [], [""], ["a//b/"], ["../"], ["a\x01/"], ["a" * 3000], ["secret/+/db"], ["secret/pro*"], ["secret/"] * 33, [{}]:
        team.write("sys/policies/who-can", paths=paths).refused(400)
    team.write("sys/policies/who-can", paths=["secret/"], operations=["sudo"]).refused(400, "operation must be")
    team.write("sys/policies/who-can", paths=["secret/"], operation="read").refused(400, "either")
    for number in range(150):
        team.write(f"sys/mounts/many/{number}", type="kv-v2").ok()
    team.write("sys/policies/who-can", paths=["many/"]).refused(400, "fewer mounts")


@pytest.mark.sanitized
def test_odd_rules_and_every_built_in_route_can_be_surveyed(root: Client, team: Client) -> None:
    odd = ["secret/data//a", "secret/data/../*", "secret/data/" + "a" * 3000, "secret/data/a**b/*", "sys/audit", "+", "secret/data/+/"]
    give(team, "ann", dict.fromkeys(odd, "read list") | {path + "x": "deny" for path in odd} | {"secret/data/ok": "read"})
    assert "read secret/data/ok" in places(ask(team, "/"), "ann")
    assert "read,list,scan,create,update,patch,delete secret/*" in places(ask(team, "/"), "root", "token")
    assert any(place.endswith(" sys/*") for place in places(ask(root, "sys/", "auth/", "identity/"), "root", "token"))


def test_those_beyond_the_limit_are_counted_exactly(team: Client) -> None:
    for number in range(3):
        give(team, f"may{number}", {"secret/data/prod/*": "deny", f"secret/data/prod/{number}": "read"})
        give(team, f"not{number}", {"secret/data/*": "read", "secret/data/prod/*": "deny", f"secret/prod/{number}": "read"})
    for path in "secret/prod/", "secret/data/prod/":
        assert ask(team, path, limit=1)["counts"]["entity"] == ask(team, path)["counts"]["entity"] == 3


@pytest.mark.parametrize("form", ["table", "json", "yaml", "csv"])
def test_every_format_says_what_is_not_covered_and_that_the_list_is_cut(server: Node, team: Client, form: str) -> None:
    for name in "ann", "bob":
        give(team, name, {"secret/data/prod/*": "read"})
    text = " ".join(who_can(server, team, f"-format={form}", "-limit=1", "read,list", "secret/prod/", "nothing/").stdout.split())
    assert all(part in text for part in ("Batch tokens", "Nothing is mounted at nothing/", "only counted", "secret/data/prod/*"))


def test_one_operation_on_one_path_is_about_that_request_alone(server: Node, team: Client) -> None:
    give(team, "ann", {"secret/metadata/prod/app/*": "list read"})
    for form in "table", "csv":
        assert "ann" not in who_can(server, team, f"-format={form}", "list", "secret/metadata/prod/").stdout.replace("cannot", "")
        assert "secret/metadata/prod/app/*" in who_can(server, team, f"-format={form}", "read", "secret/prod/").stdout
    assert "secret/metadata/prod" in who_can(server, team, "list", "secret/prod/").stderr
    assert who_can(server, team, "read").returncode == 1
    assert server.cli("policy", "holders", "-format=csv", "ann").returncode == 1


@pytest.mark.heavy
def test_a_csv_file_keeps_names_and_has_no_formulas(server: Node, team: Client, tmp_path: pathlib.Path) -> None:
    plain = ["zoë, \"the boss\"", "山田", "a=b"]
    formulas = ["=1+1", "+1", "-1", "@sum(a1)", "\u3000=1", "\u00a0 -1", "＝1", "＋1", "－1", "＠a"]
    changed = {"a;=1": "a;'=1"}
    team.write("sys/policies/acl/p", policy=controlled("secret/data/prod/*").replace('["security"]', r'["a\r\n=1\t=2"]') +
               rules({"secret/data/prod/ä": "deny"})).ok()
    names = {team.write("identity/entity", name=name, policies=["p"]).ok(200).data["id"]: name for name in [*plain, *formulas, *changed]}
    server.cli("-c", '"$0" policy who-can -format=csv secret/prod/ >"$1"', server.binary, tmp_path / "a.csv",
               binary="sh", token=team.token, env={"VAULT_NAMESPACE": team.namespace}).check_returncode()
    text = (tmp_path / "a.csv").read_bytes().decode()
    header, *lines = read_csv(text)
    assert text.count("\r\n") == text.count("\n") == len(lines) + 1
    rows = [dict(zip(header, line, strict=True)) for line in lines]
    assert rows[0]["type"] == "not covered" and rows[0]["note"]
    assert {names[row["id"]]: row["name"] for row in rows if row["type"] == "entity"} == (
        {name: name for name in plain} | {name: "'" + name for name in formulas} | changed)
    assert {(row["operations"], row["where"], row["except"], row["rule"], row["conditions"]) for row in rows if row["type"] == "entity"} == {
        ("read", "secret/data/prod/*", "secret/data/prod/ä", "secret/data/prod/*", r"after approval by 1 of a\u000d\u000a=1\u0009=2")}
    for delimiter in ",", ";":
        assert [cell for line in read_csv(text, delimiter) for cell in line if cell.lstrip().startswith((*"=+-@＝＋－＠",)) or cell[:1] in (*"\t\r",)] == []


@pytest.mark.parametrize("way", ["scan a folder further up", "subscribe to events"])
def test_the_ways_to_learn_of_a_folder_without_a_request_to_it_are_named_as_not_covered(team: Client, way: str) -> None:
    unknown = ask(team, "secret/prod/")["unknown"]
    assert any(way in sentence for sentence in unknown)


# ---- Cost ----

def test_a_folder_is_divided_once_for_all_who_have_the_same_rules_in_it(nodes: Any) -> None:
    """No two of the 28 people have the same policies."""
    node = nodes.node(env=countable("survey.partition"))
    node.start()
    root, teams = node.ready().root, [f"team{number}" for number in range(8)]
    root.write("sys/mounts/secret", type="kv-v2").ok()
    for name in teams:
        root.write(f"sys/policies/acl/{name}", policy=rules({f"secret/data/teams/{name}/*": "read", f"secret/data/teams/{name}/admin": "deny"})).ok()
    for pair in itertools.combinations(teams, 2):
        root.write("identity/entity", name="-".join(pair), policies=pair).ok()
    found: dict[str, Any] = {}
    divisions = passes(node, "survey.partition", lambda: found.update(ask(root, "secret/data/", operations="read")))
    for pair in itertools.combinations(teams, 2):
        assert places(found, "-".join(pair)) == {f"read secret/data/teams/{name}/* but secret/data/teams/{name}/admin" for name in pair}
    assert divisions == len(teams) + len(row_of(found, "root", "token")["access"])
