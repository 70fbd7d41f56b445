# SPDX-License-Identifier: Apache-2.0
"""`coffer operator upgrade-check` against the previous release."""
import pathlib
import re
from typing import Any

import pytest

from lib import released, settings
from lib.approvals import controlled
from lib.auto_seal import initialise
from lib.aws_identities import ROLE, Identity, configure
from lib.client import Client
from lib.node import Node
from lib.process import wait_for
from lib.signed_aws import KmsAndSts
from lib.tenants import ONE_SHARE
from lib.upgrade_check import check, findings, named_by, run

pytestmark = pytest.mark.coffer_only

VERSION = released.VERSIONS[released.PREVIOUS]
NOWHERE = "https://127.0.0.1:1"


def rule(path: str, *capabilities: str) -> str:
    return f'path "{path}" {{ capabilities = {list(capabilities)} }}\n'.replace("'", '"')


LOOKUP = rule("identity/lookup/entity", "update")
SESSION = {"credential_type": "assumed_role", "role_arns": "arn:aws:iam::123456789012:role/a"}
MOUNTS = ["mounts/kv", "mounts/aws"]
# Each record to write, with the rules that must name it. No other rule in this table may name it.
RECORDS: list[tuple[str, dict[str, Any], str]] = [
    # Policies
    ("sys/policies/acl/lookup", {"policy": LOOKUP}, "entity-lookup"),
    ("sys/policies/acl/lookup-json", {"policy": '{"path": {"identity/+/entity": {"capabilities": ["update"]}}}'}, "entity-lookup"),
    ("sys/policies/acl/lookup-no-sudo", {"policy": rule("*", "update", "sudo") + rule("identity/*", "update")}, "entity-lookup"),
    ("sys/policies/acl/lookup-both", {"policy": LOOKUP + rule("identity/lookup/entities", "update", "sudo")}, ""),
    ("sys/policies/acl/lookup-wide", {"policy": LOOKUP + rule("*", "update", "sudo")}, ""),
    ("sys/policies/acl/lookup-denied", {"policy": rule("*", "update") + rule("identity/*", "deny")}, ""),
    ("sys/policies/acl/lookup-near", {"policy": rule("identity/lookup/entit", "update") + rule("identity/lookup/entity/*", "update")}, ""),
    *((f"sys/policies/acl/exception-{number}", {"policy": text}, rules) for number, (text, rules) in enumerate([
        (rule("secret/*", "delete") + rule("secret/data/prod/*", "deny"), "policy-exceptions"),
        (rule("secret/*", "read", "update") + rule("secret/data/prod/*", "read"), "policy-exceptions"),
        (rule("secret/data/*", "update") + rule("secret/destroy/*", "update") + rule("secret/data/prod/*", "read"), "policy-exceptions"),
        (rule("secret/metadata/*", "update") + rule("secret/data/prod/*", "deny"), "policy-exceptions"),
        (rule("identity/*", "read", "delete") + rule("identity/group", "read", "list"), ""),
        (rule("secret/*", "read") + rule("secret/prod", "deny"), "policy-exceptions"),
        (rule("secret/data/*", "read") + rule("secret/data/+/prod/*", "deny"), "policy-exceptions"),
        (rule("sys/mounts/*", "read") + rule("sys/mounts/keep/", "deny"), "policy-exceptions"),
        (rule("auth/people/*", "read") + rule("auth/people/users/Admin", "deny"), "policy-exceptions"),
        (rule("secret/data/prod/*", "deny"), "policy-guards"),
        (rule("secret/+/team/restricted/*", "deny"), "policy-guards"),
        (rule("secret/data/*", "read") + rule("secret/+/prod/*", "deny"), "policy-exceptions"),
        (rule("secret/*", "read", "update") + rule("secret/+/prod/*", "read"), "policy-exceptions"),
        (rule("aws/creds/admin", "deny"), "policy-guards"),
        ('{"path": {"kv/a": {"capabilities": ["deny"]}}, "path": {"kv/*": {"capabilities": ["read"]}}}', "policy-repeated-keys"),
        ('{"path": {"kv/a": {"capabilities": ["list"]}}, "path": {"kv/*": {"capabilities": ["read"]}}}', ""),
        (rule("kv/*", "read", "delete") + rule("kv/data/prod/*", "deny") + rule("kv/prod/", "deny"), ""),
        (rule("secret/*", "deny") + rule("secret/data/app/*", "read") + rule("secret/metadata/*", "delete"), "policy-guards"),
        (rule("kv/+/prod/*", "deny"), "policy-guards"),
        (controlled("secret/*", "read update"), "held-kv-values policy-guards"),
        (controlled("secret/*", "read") + controlled("transit/*", "update"), "policy-guards"),
        (rule("*", "update", "sudo", "read") + rule("secret/config", "read"), "policy-exceptions"),
        ((settings.TOP / "src/cli/setup/templates/admin-policy.hcl").read_text(), "")])),

    # Tokens and logins

    # Secrets engines
    ("kv/secret", {"password": "hidden"}, ""),
    ("aws/config/root", {"access_key": "AKIAX", "secret_key": "s", "iam_endpoint": NOWHERE, "sts_endpoint": NOWHERE}, ""),
    ("aws/roles/default-name", SESSION, ""),
]


def fill(client: Client) -> None:
    client.write("sys/mounts/secret", type="kv-v2").ok()
    client.write("sys/auth/people", type="userpass").ok()
    for path in MOUNTS:
        client.write(f"sys/{path}", type=path.split("/")[1]).ok()
    for path, body, _ in RECORDS:
        client.write(path, **body).ok()


def assert_names_records(report: dict[str, Any], *namespaces: str) -> None:
    written = {namespace + path for namespace in namespaces for path, _, _ in RECORDS}
    known = {name for _, _, rules in RECORDS for name in rules.split()} | {"aws-session-name"}
    assert report["unread"] == []
    assert {(name, path) for name, path in findings(report) if name in known and path in written} == {
        (name, namespace + path) for namespace in namespaces for path, _, rules in RECORDS for name in rules.split()}


def token_with(node: Node, policy: str) -> str:
    node.root.write("sys/policies/acl/check", policy=policy).ok()
    return str(node.root.write("auth/token/create", policies=["check"], display_name="check").ok().auth["client_token"])


@pytest.fixture
def old(nodes: Any) -> Node:
    node: Node = nodes.released(released.PREVIOUS)
    return node


# ---- Which servers it covers ----

def test_the_previous_release_is_recognised_with_any_token(old: Node) -> None:
    code, report = check(old)
    assert (code, report["from_version"], report["from_release"], findings(report)) == (0, VERSION, released.PREVIOUS, set())
    code, report = check(old, token=token_with(old, rule("nothing", "read")))
    assert (code, report["from_release"]) == (2, released.PREVIOUS)


def test_an_upgraded_server_is_checked_only_on_request(old: Node) -> None:
    old.root.write("sys/policies/acl/lookup", policy=LOOKUP).ok()
    old.upgrade()
    assert "already runs" in run(old)[1]
    code, report = check(old)
    assert (code, report["from_release"], findings(report)) == (0, None, set())
    for name in VERSION, released.PREVIOUS:
        assert named_by(check(old, f"-from={name}")[1], "entity-lookup") == {"sys/policies/acl/lookup"}


def test_a_cluster_is_checked_until_its_last_node_is_upgraded(nodes: Any) -> None:
    cluster = nodes.cluster(1, binary=released.binary(released.PREVIOUS))
    new = cluster.add_node("new", binary=settings.coffer_bin())
    cluster.ready().root.write("sys/namespaces/team").ok()
    for leader in cluster.nodes:
        cluster.hand_over(leader)
        for node in cluster.nodes:
            assert check(node, token=cluster.root_token)[1]["from_release"] == released.PREVIOUS
        assert check(new, "-namespace=team", token=cluster.root_token)[1]["from_release"] == released.PREVIOUS


@pytest.mark.parametrize("name", ["2.5.0", "0c1b5559", "2.6", "latest"])
def test_from_refuses_any_other_release_and_says_what_to_do(server: Node, name: str) -> None:
    code, text = run(server, f"-from={name}")
    assert code == 1 and f"first run the check of Coffer {VERSION}" in text


@pytest.mark.upgrades
@pytest.mark.parametrize("release", [released.FIRST, released.RELEASES[-2]])
def test_an_older_server_is_refused_with_the_ways_to_upgrade(nodes: Any, release: str) -> None:
    code, text = run(nodes.released(release))
    assert code == 2 and f"A node runs version {released.VERSIONS[release]}" in text and "stop all nodes" in text


# ---- How it reads and reports ----

def test_a_policy_is_checked_against_the_mounts_of_the_namespaces_that_it_names(old: Node) -> None:
    old.root.write("sys/namespaces/a").ok()
    old.root.within("a").write("sys/namespaces/b").ok()
    old.root.within("a/b").write("sys/mounts/secret", type="kv-v2").ok()
    old.root.within("a/b").write("sys/auth/people", type="userpass").ok()
    for name, path in {"kv": "a/b/secret/data/prod/*", "user": "a/b/auth/people/users/admin", "unmounted": "a/secret/data/prod/*"}.items():
        old.root.write(f"sys/policies/acl/{name}", policy=rule("a/*", "update") + rule(path, "deny")).ok()
    assert named_by(check(old)[1], "policy-exceptions") == {"sys/policies/acl/kv", "sys/policies/acl/user"}


@pytest.mark.sanitized
def test_affected_records_are_named_with_advice_and_other_changes_only_with_all(old: Node) -> None:
    fill(old.root)
    assert_names_records(check(old)[1], "")
    text = run(old)[1]
    assert re.search(r"Notice: entity-lookup\n(  .*\n)+  What to do: .*\n(  .*\n)*- sys/policies/acl/lookup\n", text)
    assert "awskms-fallback" not in text and "Nothing found: awskms-fallback" in run(old, "-all")[1]


def test_a_read_only_token_checks_all_namespaces_through_a_standby_and_reads_no_secret(nodes: Any) -> None:
    production = nodes.production(binary=released.binary(released.PREVIOUS))
    for client in production.root, production.admin:
        fill(client)
    policy = rule("*", "read", "list")
    production.root.write("sys/policies/acl/check", policy=policy).ok()
    token = production.root.write("auth/token/create", policies=["check"], display_name="check").ok().auth["client_token"]
    standby = production.cluster.standbys()[0]
    assert_names_records(check(standby, token=token)[1], "", "company/team/")
    sent = [entry["request"] for entry in production.audit_entries() if (entry.get("auth") or {}).get("display_name") == "token-check"]
    assert {request["operation"] for request in sent} == {"read", "list"}
    assert not [request for request in sent if "kv/" in request["path"]]
    assert_names_records(check(standby, "-namespace=company/team", token=production.with_policy(policy).token)[1], "company/team/")


@pytest.mark.sanitized
def test_what_cannot_be_read_is_listed_and_the_rest_is_checked(old: Node) -> None:
    old.root.write("sys/namespaces/sealed", seal=ONE_SHARE).ok()
    old.root.write("sys/policies/acl/visible", policy=LOOKUP).ok()
    code, report = check(old, token=token_with(old, rule("*", "read", "list") + rule("sys/policies/acl/check", "deny")))
    unread = {place["namespace"] + place["path"]: place["error"] for place in report["unread"]}
    assert (code, unread["sys/policies/acl/check"]) == (2, "403 permission denied")
    assert "sealed/sys/mounts" in unread
    assert findings(report) == {("entity-lookup", "sys/policies/acl/visible")}
    assert "sealed/sys/mounts" in run(old)[1]
    assert run(old, "-namespace=none")[0] == 2


def test_a_token_without_sudo_gets_a_warning_and_no_failure(old: Node) -> None:
    code, text = run(old, token=token_with(old, rule("*", "read", "list")))
    assert code == 0 and re.search(r"WARNING!.*not checked:\n- sys/storage/raft/snapshot-auto/config/ +403", text)


# ---- Rules that need more than one record ----

def test_roles_whose_sessions_have_two_names_need_action_until_one_is_chosen(nodes: Any) -> None:
    node = nodes.released(released.PREVIOUS, env={"COFFER_TEST_FORMAT": "5"})  # from format 6 on, writing a template chooses a name
    for mount, template in ("typed", "{{ .Type }}-{{ random 8 }}"), ("plain", "app-{{ random 8 }}"), ("default", ""):
        node.root.write(f"sys/mounts/{mount}", type="aws").ok()
        node.root.write(f"{mount}/config/root", access_key="AKIAX", secret_key="s", iam_endpoint=NOWHERE, sts_endpoint=NOWHERE,
                        username_template=template).ok()
        node.root.write(f"{mount}/roles/session", **SESSION).ok()
        node.root.write(f"{mount}/roles/user", credential_type="iam_user", iam_groups="a").ok()
    node.env.clear()
    node.restart()
    node.unseal()
    node.wait_active()
    code, report = check(node)
    assert (code, named_by(report, "aws-session-name")) == (3, {"typed/roles/session"})
    wait_for("the setting is accepted", lambda: node.root.write("typed/config/root", session_name_type="STS").status == 204)
    assert check(node)[0] == 0


@pytest.mark.parametrize("is_denied", [True, False])
def test_a_node_needs_action_only_if_its_seal_falls_back(nodes: Any, tmp_path: pathlib.Path, is_denied: bool) -> None:
    with KmsAndSts(tmp_path / "aws") as aws:
        aws.denied = {("machine", "AssumeRole")} if is_denied else set()
        node = nodes.node(binary=released.binary(released.PREVIOUS), **configure(aws, Identity("", ROLE)))
        node.start()
        initialise(node)
        wait_for("the node has reported", lambda: bool(node.root.read("sys/storage/raft/configuration", findings="true").data["findings"]) == is_denied)
        code, text = run(node)
    assert code == (3 if is_denied else 0)
    assert (f"- sys/storage/raft/configuration: {node.name} (seal awskms)" in text) == is_denied


def test_only_schedules_in_s3_without_an_endpoint_are_named(nodes: Any, tmp_path: pathlib.Path) -> None:
    s3 = {"storage_type": "aws-s3", "aws_s3_bucket": "backups", "aws_access_key_id": "AKIAX", "aws_secret_access_key": "s", "path_prefix": "a"}
    schedules = {"aws": s3, "own": s3 | {"aws_s3_endpoint": "127.0.0.1:1"},
                 "local": {"storage_type": "local", "path_prefix": str(tmp_path), "local_max_space": 10**9}}
    old = nodes.released(released.PREVIOUS, env={"AWS_ENDPOINT_URL_S3": NOWHERE})
    for name, schedule in schedules.items():
        old.root.write(f"sys/storage/raft/snapshot-auto/config/{name}", interval="24h", **schedule).ok()
    code, report = check(old)
    assert (code, findings(report)) == (0, {("snapshot-s3-endpoint", "sys/storage/raft/snapshot-auto/config/aws")})


def test_database_connections_that_may_have_nodes_and_roles_that_only_revoke_are_named(old: Node) -> None:
    old.root.write("sys/mounts/db", type="database").ok()
    for name, kind, url in (("one", "postgresql", "postgresql://a/shop?search_path=x,y"), ("two", "postgresql", "postgresql://a,b/shop"),
                            ("maria", "mariadb", "u@tcp(a)/")):
        old.root.write(f"db/config/{name}", plugin_name=f"{kind}-database-plugin", connection_url=url, verify_connection=False).ok()
    for name, statements in {"default": [], "revokes": ["revoke a FROM b"], "drops": ["REVOKE a FROM b", "DROP ROLE b"]}.items():
        old.root.write(f"db/roles/{name}", db_name="one", revocation_statements=statements).ok()
    report = check(old)[1]
    assert named_by(report, "database-nodes") == {"db/config/two", "db/config/maria"}
    assert named_by(report, "database-remaining-users") == {"db/roles/revokes"}


def test_mysql_connections_that_verify_a_loopback_address_are_named(old: Node) -> None:
    old.root.write("sys/mounts/db", type="database").ok()
    ca = {"tls_ca": old.authority.ca_file.read_text()}
    connections = {"four": ("tcp(127.0.0.1:1)/?tls=true", {}), "six": ("tcp([::1]:1)/", ca), "hostless": ("/", ca), "unverified": ("tcp(127.0.0.1:1)/", {}),
                   "named": ("tcp(127.0.0.1:1)/", {**ca, "tls_server_name": "db"}), "far": ("tcp(10.127.0.1:1)/", ca), "by-name": ("tcp(localhost:1)/", ca)}
    for name, (url, more) in connections.items():
        old.root.write(f"db/config/{name}", plugin_name="mysql-database-plugin", connection_url=f"u:p@{url}", verify_connection=False, **more).ok()
    assert named_by(check(old)[1], "mysql-loopback-name") == {"db/config/four", "db/config/six", "db/config/hostless"}


def test_loopback_is_named_only_in_namespaces_and_mysql_only_without_tls(old: Node) -> None:
    old.root.write("sys/namespaces/team").ok()
    urls = {"local": "u:p@tcp(LocalHost:1)/?tls=true", "hostless": "u:p@/", "far": "u:p@tcp(10.127.0.1:1)/", "far-tls": "u:p@tcp(db:1)/?tls=true"}
    for client in old.root, old.root.within("team"):
        client.write("sys/mounts/db", type="database").ok()
        for name, url in urls.items():
            client.write(f"db/config/{name}", plugin_name="mysql-database-plugin", connection_url=url, verify_connection=False).ok()
        for name, url in {"local": "ldap://[::1]", "far": "ldap://directory"}.items():
            client.write(f"sys/auth/{name}", type="ldap").ok()
            client.write(f"auth/{name}/config", url=url, token_bound_cidrs="127.0.0.1").ok()
    report = check(old)[1]
    assert named_by(report, "loopback-database") == {"team/db/config/local", "team/db/config/hostless"}
    assert named_by(report, "loopback-login") == {"team/auth/local/config"}
    assert named_by(report, "mysql-tls") == {f"{at}db/config/{name}" for at in ("", "team/") for name in ("hostless", "far")}
