# SPDX-License-Identifier: Apache-2.0
"""`coffer operator upgrade-check` against the released programs."""
import re
from typing import Any

import pytest

from lib import released, settings
from lib.client import Client
from lib.databases import PASSWORD, PostgreSQL
from lib.moto import Moto
from lib.node import Node
from lib.process import wait_for
from lib.tenants import ONE_SHARE
from lib.upgrade_check import check, findings, named_by, run

pytestmark = pytest.mark.coffer_only

URL = "postgresql://{{username}}:{{password}}@127.0.0.1/shop"
NOWHERE = "https://127.0.0.1:1"
DENY = 'path "kv/{{identity.entity.metadata.team}}/*" { capabilities = ["deny"] }'


def connection(url: str, kind: str = "postgresql") -> dict[str, Any]:
    return {"plugin_name": f"{kind}-database-plugin", "connection_url": url, "username": "u", "password": "p", "verify_connection": False}


# Each record to write, with the rules that must report it. No other rule in this table may report it.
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
    ("pki/roles/signs", {"key_usage": "DigitalSignature,EncipherOnly"}, "pki-key-usage"),
    ("pki/roles/agrees", {"key_usage": "KeyAgreement,EncipherOnly"}, ""),
    ("pki/config/cluster", {"path": "https://coffer.example.com/v1/pki"}, ""),
    ("pki/config/acme", {"enabled": True, "allow_role_ext_key_usage": True}, "pki-acme-accounts pki-acme-validation"),
    ("pki/roles/clients", {"server_flag": False}, "pki-acme-server-auth"),
    ("pki/roles/both", {"server_flag": False, "ext_key_usage": "serverauth"}, ""),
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
    ("database/roles/drops", {"db_name": "plain", "revocation_statements": 'DROP ROLE "{{name}}"'}, "database-lockout"),
    ("database/roles/mysql", {"db_name": "tcp", "revocation_statements": "DROP USER '{{name}}'"}, ""),
    ("aws/config/root", {"access_key": "AKIAX", "secret_key": "s", "iam_endpoint": NOWHERE, "sts_endpoint": NOWHERE}, "aws-iam-region settings-aws"),
    ("aws/roles/session", {"credential_type": "assumed_role", "role_arns": "arn:aws:iam::123456789012:role/a"}, "aws-session-name"),
    ("aws/roles/user", {"credential_type": "iam_user", "iam_groups": "a"}, "aws-user-ttl aws-locked-out"),
    ("aws/roles/several", {"credential_type": "iam_user", "iam_groups": "a,b"}, "aws-user-ttl aws-locked-out aws-deny-policy"),
    ("auth/kubernetes/config", {"kubernetes_host": NOWHERE}, "kubernetes-renewal namespace-pod-token"),
    ("auth/ldap/config", {"url": "ldap://127.0.0.1:1", "userdn": "dc=a", "userfilter": "(&(uid={{.Username}})(ou=it))"}, "ldap-userfilter"),
    ("auth/domain/config", {"url": "ldap://127.0.0.1:1", "upndomain": "a.org", "deny_null_bind": False, "groupdn": "dc=a"},
     "ldap-upndomain ldap-empty-password ldap-member-spelling"),
    ("auth/jwt/role/groups", {"role_type": "jwt", "user_claim": "sub", "bound_subject": "a", "groups_claim": "groups"}, "oidc-unknown-groups"),
    ("auth/jwt/role/plain", {"role_type": "jwt", "user_claim": "sub", "bound_subject": "a"}, ""),
]


def fill(client: Client) -> None:
    for path in "mounts/kv-v2", "mounts/pki", "mounts/database", "mounts/aws", "auth/kubernetes", "auth/ldap", "auth/jwt":
        client.write(f"sys/{path}", type=path.split("/")[1]).ok()
    client.write("sys/auth/domain", type="ldap").ok()
    for path, body, _ in RECORDS:
        client.write(path.replace("?", "%3F"), **body).ok()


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
    assert check(node, "-from=2.2.0")[1]["from_release"] == "a40ff679"


def test_a_quarantine_that_was_never_ended_needs_action(nodes) -> None:
    node = nodes.released("0533ff59")
    node.root.request("POST", "sys/storage/raft/snapshot", raw=node.root.read("sys/storage/raft/snapshot").ok(200).raw).ok(204)
    node.wait_active()
    assert [rule["id"] for rule in check(node)[1]["actions"]] == ["quarantine-open"]


@pytest.mark.parametrize("release", ["a75b8110", "a63f8f64"])
def test_releases_with_the_same_version_are_told_apart_during_an_upgrade(nodes, release: str) -> None:
    cluster = nodes.cluster(1, binary=released.binary(release))
    new = cluster.add_node("new", binary=settings.coffer_bin())
    cluster.ready().root.write("sys/namespaces/team").ok()
    for leader in cluster.nodes:
        cluster.hand_over(leader)
        for node in cluster.nodes:
            assert check(node, token=cluster.root_token)[1]["from_release"] == release
        assert check(new, "-namespace=team", token=cluster.root_token)[1]["from_release"] == release


@pytest.mark.sanitized
def test_undetectable_changes_that_need_action_are_shown_but_leave_the_exit_code(server: Node, unique: str) -> None:
    server.root.write(f"sys/namespaces/{unique}").ok()
    options = "-from=a63f8f64", f"-namespace={unique}"
    code, text = run(server, *options)
    shown = set(re.findall(r"^Check yourself: (.*)", text, re.MULTILINE))
    assert shown >= {"run-inputs", "listener-restrictions", "plugin-deregistration", "events-mount-changes"}
    report = check(server, *options)[1]
    assert shown == {rule["id"] for rule in report["undetectable"] if rule["needs_action"]}
    assert (code, report["actions"]) == (0, [])


@pytest.mark.parametrize("release", released.RELEASES)
def test_every_rule_on_databases_rotation_or_aws_says_what_it_concerns(server: Node, release: str) -> None:
    undetectable = [rule["id"] for rule in check(server, f"-from={release}")[1]["undetectable"]]
    assert [rule for rule in undetectable if re.search("database|rotation|aws", rule)] == []


def test_only_aws_roles_that_revoke_sessions_are_named_for_that(server: Node, unique: str) -> None:
    server.root.write(f"sys/mounts/{unique}", type="aws").ok()
    for name in "true", "false":
        server.root.write(f"{unique}/roles/{name}", credential_type="assumed_role", role_arns="arn:aws:iam::123456789012:role/a", revoke_sessions=name).ok()
    named = named_by(check(server, "-from=a40ff679")[1], "aws-foreign-sessions")
    assert f"{unique}/roles/true" in named and f"{unique}/roles/false" not in named


def test_the_reference_gives_a_commit_only_where_a_version_is_ambiguous(server: Node, tmp_path) -> None:
    assert server.cli(f"-write-reference={tmp_path}").returncode == 0
    rules = re.findall(r"^\| `(.*?)`.*?\| (.*?) \|", (tmp_path / "upgrades.md").read_text(), re.MULTILINE)
    releases = dict(rules)
    assert len(releases) == len(rules), "two rules have the same ID"
    assert [releases[rule] for rule in ("promotion", "redirects", "run-inputs")] == ["2.0.0, 2.1.0", "2.0.0, 2.1.0 (a75b8110)", "2.1.0 (a63f8f64)"]


@pytest.mark.sanitized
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


@pytest.mark.sanitized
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


def test_a_token_that_may_not_read_static_roles_gets_a_warning_and_no_failure(nodes) -> None:
    node = nodes.released("a40ff679", listener_extra="disable_replication_status_endpoints = true")
    node.root.write("sys/mounts/db", type="database").ok()
    node.root.write("sys/policies/acl/older", policy='path "*" { policy = "read" }\npath "db/static-roles*" { policy = "deny" }').ok()
    token = node.root.write("auth/token/create", policies=["older"]).ok().auth["client_token"]
    code, report = check(node, token=token)
    assert (code, report["unread"]) == (check(node)[0], []) and code != 2
    assert re.search(r"WARNING!.*not checked:\n(- .*\n)*- db/static-roles/", run(node, token=token)[1])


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


def test_the_connections_and_roles_that_a_database_rule_concerns_are_named(nodes, authority, request) -> None:
    database = PostgreSQL(authority)
    request.addfinalizer(database.close)
    node = nodes.released("a63f8f64")
    root = node.root
    root.write("sys/mounts/db", type="database").ok()
    root.write("db/config/a", plugin_name=database.plugin, username="admin", password=PASSWORD, allowed_roles="*", connection_url=database.url).ok()
    root.write("db/config/b", **connection("u:p@tcp(127.0.0.1:1)/shop", "mysql")).ok()
    root.write("db/roles/a", db_name="a", creation_statements=database.creation).ok()
    root.write("db/roles/b", db_name="b").ok()
    root.write("db/roles/unconnected", db_name="none", creation_statements=database.creation).ok()
    static = {"db_name": "a", "username": root.read("db/creds/a").ok().data["username"], "rotation_period": "1h", "disable_automated_rotation": True}
    root.write("db/static-roles/s", **static).ok()
    code, report = check(node)
    assert (code, report["unread"]) == (3, [])
    assert named_by(report, "database-owned-objects") == {"db/config/a", "db/config/b", "db/roles/a", "db/roles/b"}
    assert named_by(report, "database-revocation") == {"db/roles/a", "db/roles/b"}
    assert named_by(report, "database-fixed-expiration") == {"db/roles/a"}
    assert named_by(report, "rotation-verified") == {"db/config/a", "db/config/b", "db/static-roles/s"}
    assert named_by(report, "database-primary") == {"db/config/a", "db/config/b"}
    assert named_by(report, "database-grantors") == {"db/config/a", "db/roles/a"}
    assert named_by(report, "database-mysql-sessions") == {"db/config/b"}
    assert named_by(report, "database-static-roles") == {"db/static-roles/s"}
    node.upgrade()
    assert "ttl" in root.read("db/static-creds/s").ok().data
    root.write("db/static-roles/s", **static).ok()
    assert "ttl" not in root.read("db/static-creds/s").ok().data
    root.write("db/roles/a", object_owner="app").ok()
    assert "db/roles/a" not in named_by(check(node, "-from=a63f8f64")[1], "database-owned-objects")


def test_database_settings_of_2_2_that_need_action_give_exit_code_3_until_they_are_decided(nodes) -> None:
    node = nodes.released("a40ff679")
    root = node.root
    root.write("sys/mounts/db", type="database").ok()
    root.write("db/config/a", **connection(URL), allowed_roles="*").ok()
    root.write("db/roles/drops", db_name="a", revocation_statements='DROP ROLE "{{name}}"').ok()
    assert check(node)[0] == 0
    root.write("db/config/b", **connection("u:p@tcp(127.0.0.1:1)/shop", "mysql")).ok()
    root.write("db/roles/locks", db_name="a", revocation_statements='ALTER ROLE "{{name}}" NOLOGIN').ok()
    root.write("db/static-roles/s", db_name="a", username="s", rotation_period="1h", skip_import_rotation=True, verify_password=False,
               rotation_statements="SET TRANSACTION READ WRITE; SELECT 1").ok()
    code, report = check(node)
    assert (code, {rule["id"]: named_by(report, rule["id"]) for rule in report["actions"]}) == (3, {
        "database-read-only": {"db/config/b"}, "database-sessions": {"db/roles/locks"}, "rotation-unverified": {"db/static-roles/s"},
        "rotation-read-only": {"db/static-roles/s"}})
    node.upgrade()
    root.write("db/config/b", allow_read_only=False, verify_connection=False).ok()
    root.write("db/roles/locks", keep_sessions=True).ok()
    root.delete("db/static-roles/s").ok()
    assert check(node, "-from=a40ff679")[0] == 0


def test_changed_exit_codes_are_shown_without_all(server: Node) -> None:
    shown = re.findall(r"^(?:Changed exit code|Check yourself): (.*)", run(server, "-from=a40ff679")[1], re.MULTILINE)
    assert set(shown) >= {"cli-upgrade-check", "cli-validate-config", "entity-revoke-related", "step-down"}


def test_static_aws_roles_and_mounts_without_a_region_are_named(nodes, moto: Moto) -> None:
    node = nodes.released("a63f8f64")
    for mount, region in ("named", "us-east-1"), ("unnamed", ""):
        node.root.write(f"sys/mounts/{mount}", type="aws").ok()
        node.root.write(f"{mount}/config/root", **moto.root_config(region=region)).ok()
    moto.iam.create_user(UserName="app")
    node.root.write("named/static-roles/app", username="app", rotation_period="1h").ok()
    code, report = check(node)
    assert (code, named_by(report, "aws-static-roles"), named_by(report, "aws-default-region")) == (0, {"named/static-roles/app"}, {"unnamed/"})


def test_the_advice_on_a_passed_namespace_keeps_whole_paths_working(server: Node, unique: str) -> None:
    server.root.write(f"sys/namespaces/{unique}").ok()
    server.root.write(f"{unique}/sys/mounts/kv", type="kv").ok()
    server.root.write(f"{unique}/kv/a", x="1").ok()
    command = "run", f"-namespace={unique}", "-pass-token", "-env=VAULT_NAMESPACE=", "--", server.binary, "read", "-field=x", f"{unique}/kv/a"
    for binary in released.binary("a63f8f64"), server.binary:
        assert server.cli(*command, token=server.keys.root_token, binary=binary).stdout == "1"
