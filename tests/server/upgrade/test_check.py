# SPDX-License-Identifier: Apache-2.0
"""`coffer operator upgrade-check` against the released programs."""
import json
from typing import Any

import pytest

from lib import released, settings
from lib.client import Client
from lib.databases import PASSWORD, PostgreSQL
from lib.node import Node
from lib.process import wait_for
from lib.tenants import ONE_SHARE

pytestmark = pytest.mark.coffer_only

URL = "postgresql://{{username}}:{{password}}@127.0.0.1/shop"
NOWHERE = "https://127.0.0.1:1"
DENY = 'path "kv/{{identity.entity.metadata.team}}/*" { capabilities = ["deny"] }'


def connection(url: str, kind: str = "postgresql") -> dict[str, Any]:
    return {"plugin_name": f"{kind}-database-plugin", "connection_url": url, "username": "u", "password": "p", "verify_connection": False}


# What is written, and the rules that must name it. No other rule of this table may.
RECORDS = [
    ("kv-v2/config", {"max_versions": 20}, ""),
    ("kv-v2/metadata/a b/c?/few", {"max_versions": 2}, "kv-max-versions"),
    ("kv-v2/metadata/many", {"max_versions": 30}, ""),
    ("kv-v2/data/plain", {"data": {"a": "b"}}, ""),
    ("sys/policies/acl/deny", {"policy": DENY}, "policy-templated-deny"),
    ("sys/policies/acl/json", {"policy": '{"path": {"kv/{{identity.entity.id}}": {"policy": "deny"}}}'}, "policy-templated-deny"),
    ("sys/policies/acl/grant", {"policy": DENY.replace("deny", "read") + '\npath "a" { capabilities = ["deny"] }'}, "policy-templated-grant"),
    ("sys/policies/acl/limits", {"policy": 'path "a" { capabilities = ["update"]\n denied_parameters { policies = [] } }'}, "policy-parameters"),
    ("pki/roles/moved", {"organization": "Shop", "locality": "Berlin"}, "pki-subject-order"),
    ("pki/roles/same", {"organization": "Shop", "country": "DE", "ou": "IT"}, ""),
    ("database/config/plain", connection(URL), ""),
    ("database/config/words", connection("host=127.0.0.1 dbname=shop sslrootcert=system"), ""),
    ("database/config/file", connection(URL + "?sslrootcert=ca.pem"), "namespace-files"),
    ("database/config/engine", connection(URL + "?sslkey=a:b"), "namespace-files database-url"),
    ("database/config/socket", connection("postgresql:///shop"), "namespace-sockets"),
    ("database/config/mysql", connection("u:p@unix(/none.sock)/", "mysql"), "namespace-sockets"),
    ("database/config/tcp", connection("u:p@tcp(127.0.0.1:1)/shop", "mysql"), ""),
    ("database/config/service", connection(URL + "?service=shop"), "namespace-environment"),
    ("database/roles/ends", {"db_name": "plain", "creation_statements": PostgreSQL.creation}, "database-expiration"),
    ("database/roles/stays", {"db_name": "plain", "creation_statements": 'CREATE ROLE "{{name}}"'}, ""),
    ("aws/config/root", {"access_key": "AKIAX", "secret_key": "s", "iam_endpoint": NOWHERE, "sts_endpoint": NOWHERE}, "aws-iam-region settings-aws"),
    ("aws/roles/session", {"credential_type": "assumed_role", "role_arns": "arn:aws:iam::123456789012:role/a"}, "aws-session-name"),
    ("aws/roles/user", {"credential_type": "iam_user", "iam_groups": "a"}, ""),
    ("auth/kubernetes/config", {"kubernetes_host": NOWHERE}, "kubernetes-renewal namespace-pod-token"),
    ("auth/ldap/config", {"url": "ldap://127.0.0.1:1", "userdn": "dc=a", "userfilter": "(&(uid={{.Username}})(ou=it))"}, "ldap-userfilter"),
]


def fill(client: Client) -> None:
    for path in "mounts/kv-v2", "mounts/pki", "mounts/database", "mounts/aws", "auth/kubernetes", "auth/ldap":
        client.write(f"sys/{path}", type=path.split("/")[1]).ok()
    for path, body, _ in RECORDS:
        client.write(path.replace("?", "%3F"), **body).ok()


def run(node: Node, *options: str, token: str | None = None) -> tuple[int, str]:
    done = node.cli("operator", "upgrade-check", *options, token=token or node.keys.root_token, binary=settings.coffer_bin())
    return done.returncode, done.stdout or done.stderr


def check(node: Node, *options: str, token: str | None = None) -> tuple[int, dict[str, Any]]:
    code, text = run(node, "-format=json", *options, token=token)
    return code, json.loads(text)


def findings(report: dict[str, Any]) -> set[tuple[str, str]]:
    return {(rule["id"], place["namespace"] + place["path"]) for rule in report["actions"] + report["notices"] for place in rule["affected"]}


def assert_names_records(report: dict[str, Any], *namespaces: str) -> None:
    known = {rule for _, _, rules in RECORDS for rule in rules.split()}
    assert report["unread"] == []
    assert {found for found in findings(report) if found[0] in known} == {
        (rule, namespace + path) for namespace in namespaces for path, _, rules in RECORDS for rule in rules.split()
        if namespace or not rule.startswith("namespace-")}


@pytest.mark.parametrize("release", released.RELEASES)
def test_each_release_is_recognised_with_any_token(nodes, release: str) -> None:
    node = nodes.released(release)
    code, report = check(node)
    assert (code, report["from_release"], findings(report)) == (0, release, set())
    code, report = check(node, token=node.root.write("auth/token/create", policies=["default"]).ok().auth["client_token"])
    assert (code, report["from_release"]) == (2, release)
    node.upgrade()
    assert "already runs" in run(node)[1]
    assert check(node, f"-from={release}")[1]["from_release"] == release
    assert run(node, "-from=2.1.0")[0] == 1


@pytest.mark.quick
def test_the_records_of_the_first_release_are_named_with_advice(nodes) -> None:
    node = nodes.released(released.FIRST)
    fill(node.root)
    assert_names_records(check(node)[1], "")
    code, text = run(node, "-all")
    assert code == 3
    for part in "Action needed: pki-subject-order", "subject_order=legacy", "\n- pki/roles/moved\n", "Not detectable: redirects":
        assert part in text


def test_a_read_only_token_checks_all_namespaces_through_a_standby_and_reads_no_secret(nodes) -> None:
    production = nodes.production(binary=released.binary("a75b8110"))
    for client in production.root, production.admin:
        fill(client)
        client.write("sys/mounts/keyless", type="aws").ok()
        client.write("sys/auth/keyless", type="aws").ok()
    policy = 'path "*" { capabilities = ["read", "list"] }'
    production.root.write("sys/policies/acl/check", policy=policy).ok()
    token = production.root.write("auth/token/create", policies=["check"], display_name="check").ok().auth["client_token"]
    standby = production.cluster.standbys()[0]
    report = check(standby, token=token)[1]
    assert_names_records(report, "", "company/team/")
    assert {path for rule, path in findings(report) if rule.startswith("namespace-aws")} == {"company/team/keyless/", "company/team/auth/keyless/"}
    sent = [entry["request"] for entry in production.audit_entries() if (entry.get("auth") or {}).get("display_name") == "token-check"]
    assert {request["operation"] for request in sent} - {"help"} == {"read", "list"}
    assert not [request for request in sent if "/data/" in request["path"]]
    assert_names_records(check(standby, "-namespace=company/team", token=production.with_policy(policy).token)[1], "company/team/")


def test_changes_that_the_server_already_has_are_not_reported(nodes) -> None:
    node = nodes.released("a63f8f64")
    node.root.write("sys/policies/acl/deny", policy=DENY).ok()
    assert findings(check(node)[1]) == set()


@pytest.mark.quick
def test_what_cannot_be_read_is_listed_and_the_rest_is_checked(nodes) -> None:
    node = nodes.released("a75b8110")
    node.root.write("sys/namespaces/sealed", seal=ONE_SHARE).ok()
    node.root.write("sys/policies/acl/visible", policy=DENY).ok()
    node.root.write("sys/policies/acl/hidden", policy='path "*" { policy = "read" }\npath "sys/policies/acl/hidden" { policy = "deny" }').ok()
    token = node.root.write("auth/token/create", policies=["hidden"]).ok().auth["client_token"]
    code, report = check(node, token=token)
    unread = {place["namespace"] + place["path"]: place["error"] for place in report["unread"]}
    assert (code, unread["sys/policies/acl/hidden"]) == (2, "403 permission denied")
    assert "sealed/sys/mounts" in unread
    assert findings(report) == {("policy-templated-deny", "sys/policies/acl/visible")}
    assert "sealed/sys/mounts" in run(node)[1]
    assert run(node, "-namespace=none")[0] == 2


def test_the_advice_on_an_mfa_enforcement_keeps_users_below_logging_in(nodes) -> None:
    node = nodes.released("a75b8110")
    node.root.write("sys/namespaces/team").ok()
    for client in node.root, node.root.within("team"):
        client.write("sys/auth/userpass", type="userpass").ok()
        client.write("auth/userpass/users/ann", password="p").ok()
    method = node.root.write("identity/mfa/method/totp", issuer="shop").ok().data["method_id"]
    path = "identity/mfa/login-enforcement/all"
    node.root.write(path, mfa_method_ids=[method], auth_method_types=["userpass"]).ok()
    assert ("namespace-mfa", path) in findings(check(node)[1])
    accessor = node.root.read("sys/auth").data["userpass/"]["accessor"]
    node.root.write(path, mfa_method_ids=[method], auth_method_types=[], auth_method_accessors=[accessor]).ok()
    assert ("namespace-mfa", path) not in findings(check(node)[1])
    node.upgrade()
    assert node.client().within("team").write("auth/userpass/login/ann", password="p").ok().auth["client_token"]


def test_the_advice_on_a_connection_keeps_revocations_working_and_leaves_no_session(nodes, authority, request) -> None:
    database = PostgreSQL(authority)
    request.addfinalizer(database.close)
    node = nodes.released("a75b8110")
    node.root.write("sys/namespaces/team").ok()
    team = node.root.within("team")
    team.write("sys/mounts/db", type="database").ok()
    team.write("db/config/a", plugin_name=database.plugin, username="admin", password=PASSWORD, allowed_roles="*",
               connection_url=database.url.replace("disable", f"verify-ca&sslrootcert={authority.ca_file}")).ok()
    team.write("db/roles/r", db_name="a", creation_statements=database.creation).ok()
    user = team.read("db/creds/r").ok(200)
    assert {("namespace-files", "team/db/config/a"), ("database-connections", "team/db/config/a")} <= findings(check(node)[1])
    team.write("db/config/a", max_open_connections=-1, max_idle_connections=-1).ok()
    node.config_extra = 'namespace "team" { lend = ["files"] }'
    node.upgrade()
    team.write("sys/leases/revoke", lease_id=user.lease_id, sync=True).ok()
    assert not database.may(user.data["username"], user.data["password"])
    wait_for("no session stays", lambda: database.do("SELECT count(*) FROM pg_stat_activity WHERE client_addr IS NOT NULL") == ["1"])
