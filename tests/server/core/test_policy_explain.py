# SPDX-License-Identifier: Apache-2.0
"""Explaining policies: why a request is refused, who may send it, and whom a policy change affects."""
import json
from typing import Any

import pytest

from lib.client import Answer, Client
from lib.node import Node
from lib.pages import rules
from lib.plugin_programs import stanza
from lib.production import ADMIN_POLICY, NAMESPACE, Production
from lib.tenants import below, create_sealable

pytestmark = pytest.mark.coffer_only

HEADER = "X-Coffer-Denial"
SEES_RULES = rules({"sys/internal/ui/resultant-acl": "read"}) + "\n"


@pytest.fixture(scope="module")
def prod(shared_production: Production) -> Production:
    shared_production.admin.write("sys/mounts/kv", type="kv").ok()
    shared_production.admin.write("kv/there", a="1").ok()
    return shared_production


@pytest.fixture
def team(root: Client, unique: str) -> Client:
    """A client with the root token, in a new namespace."""
    root.write(f"sys/namespaces/{unique}").ok()
    root.within(unique).write("sys/mounts/kv", type="kv").ok()
    return root.within(unique)


def ask(client: Client, route: str, **body: Any) -> dict[str, Any]:
    return client.write(f"sys/policies/{route}", **body).ok(200).data


def names(data: dict[str, Any], kind: str) -> list[str]:
    return [row["name"] for row in data["principals"] if row["type"] == kind]


def put_policy(client: Client, name: str, capabilities: dict[str, str]) -> None:
    client.write(f"sys/policies/acl/{name}", policy=rules(capabilities)).ok()


def new_token(client: Client, *policies: str, **options: Any) -> Client:
    return client.within(client.namespace, client.write("auth/token/create", policies=policies, **options).ok().auth["client_token"])


def audited(prod: Production, path: str) -> dict[str, Any]:
    entries = [entry for entry in prod.audit_entries() if entry["type"] == "response" and entry["request"].get("path") == path]
    return max(entries, key=lambda entry: entry["time"])["auth"]["policy_results"]


@pytest.mark.parametrize(("reason", "rule", "body", "operation", "path"), [
    ("no_rule", "other", 'capabilities = ["read"]', "read", "kv/a"),
    ("denied", "kv/*", 'capabilities = ["deny"]', "read", "kv/b"),
    ("template", "kv/{{identity.entity.name}}", 'capabilities = ["deny"]', "read", "kv/c"),
    ("missing_capability", "kv/é*", 'capabilities = ["list"]', "read", "kv/é"),
    ("needs_sudo", "auth/*", 'capabilities = ["list"]', "list", "auth/token/accessors/"),
    ("parameter", "kv/+", 'capabilities = ["create"]\ndenied_parameters = {pin = []}', "create", "kv/e"),
    ("wrapping", "kv/f", 'capabilities = ["read"]\nmin_wrapping_ttl = "1m"', "read", "kv/f"),
    ("page_limit", "kv/*", 'capabilities = ["list"]\npagination_limit = 5\nrequired_parameters = ["limit"]', "list", "kv/g/"),
])
def test_the_header_the_audit_log_and_explain_give_the_same_reason(prod: Production, reason: str, rule: str, body: str, operation: str, path: str) -> None:
    client = prod.at_standby(prod.with_policy(f'{SEES_RULES}path "{rule}" {{\n{body}\n}}'))
    data = {"pin": "hunter2"} if operation == "create" else None
    answer = client.request({"read": "GET", "list": "LIST", "create": "POST"}[operation], path, data).refused(403)
    assert answer.json == {"errors": ["1 error occurred:\n\t* permission denied\n\n"]}
    denial, logged = json.loads(answer.headers[HEADER]), audited(prod, path)
    assert denial == ask(client, "explain-self", operation=operation, path=path, data=data)
    assert denial["reason"] == logged["reason"] == reason
    assert denial.get("rule") == logged.get("rule") == {"no_rule": None, "template": "kv/*"}.get(reason, rule)
    assert denial.get("parameter") == logged.get("parameter") == (data and "pin")
    assert "production-" not in str(denial) and ("production-" in str(logged)) == (reason != "no_rule")
    assert "hunter2" not in str([denial, logged])


def test_only_the_audit_log_tells_why_a_token_or_login_is_refused(prod: Production) -> None:
    admin = prod.admin
    admin.write("sys/auth/userpass", type="userpass").ok()
    admin.write("auth/userpass/users/ann", password="p").ok()
    admin.write("auth/userpass/users/far", password="p", token_bound_cidrs="192.0.2.0/24").ok()
    ann = admin.write("auth/userpass/login/ann", password="p").ok().auth
    admin.write(f"identity/entity/id/{ann['entity_id']}", disabled=True).ok()
    admin.write("auth/token/roles/far", token_bound_cidrs="192.0.2.0/24").ok()
    far = admin.write("auth/token/create/far").ok().auth
    tokens = {"token_missing": None, "token_invalid": "hvs.wrong", "entity_disabled": ann["client_token"], "bound_cidr": far["client_token"]}
    clients = {reason: Client(admin.address, admin.ca_file, token, namespace=NAMESPACE) for reason, token in tokens.items()}
    for reason, client in {**clients, "namespace": admin.within("company")}.items():
        assert HEADER not in client.read(f"kv/{reason}").refused(403).headers
        assert audited(prod, f"kv/{reason}") == {"allowed": False, "reason": reason}
    for user, auth, reason in ("ann", ann, "entity_disabled"), ("far", far, "bound_cidr"):
        admin.write(f"auth/userpass/login/{user}", password="p").refused(403)
        assert audited(prod, f"auth/userpass/login/{user}")["reason"] == reason
        assert ask(admin, "explain", path="kv/a", accessor=auth["accessor"], remote_address="127.0.0.1")["reason"] == reason


def test_only_the_audit_log_tells_that_a_user_is_locked_out(prod: Production) -> None:
    prod.admin.write("sys/auth/locking", type="userpass").ok()
    prod.admin.write("auth/locking/users/ann", password="p").ok()
    for _ in range(5):
        prod.admin.write("auth/locking/login/ann", password="wrong").refused(400)
    answer = prod.admin.write("auth/locking/login/ann", password="p").refused(403)
    assert HEADER not in answer.headers and b"lock" not in answer.raw
    assert audited(prod, "auth/locking/login/ann")["reason"] == "locked_out"


def test_a_namespace_with_its_own_seal_is_reviewed_only_while_it_is_unsealed(team: Client) -> None:
    share, inner = create_sealable(team, "inner"), below(team, "inner")
    put_policy(inner, "p", {"kv/a": "read"})
    entity = inner.write("identity/entity", name="ann", policies=["p"]).ok().data["id"]
    inner.write("sys/auth/userpass", type="userpass").ok()
    inner.write("auth/userpass/users/bob", password="p", token_policies="p").ok()
    inner.write("auth/userpass/login/bob", password="p").ok()
    team.write("sys/namespaces/inner/seal").ok()
    for route in "who-can", "explain":
        team.write(f"sys/policies/{route}", path="inner/kv/a", policies=["p"]).refused(503, "sealed")
    team.write("sys/namespaces/inner/unseal", key=share).ok()
    for found in ask(team, "who-can", path="inner/kv/a"), ask(inner, "who-can", path="kv/a"):
        assert [row["type"] for row in found["principals"] if row["namespace"]] == ["entity", "role", "token"]
    assert ask(inner, "explain", path="kv/a", entity_id=entity)["policies"] == ["p"]


def test_answers_about_a_plugin_agree_with_its_requests_and_name_what_is_unknown(nodes: Any) -> None:
    node = nodes.node(config_extra=stanza("secret", "echo", "echo") + stanza("auth", "echo", "echo", args=["auth"]))
    node.start()
    root = node.ready().root
    for table in "mounts", "auth":
        root.write(f"sys/{table}/echo", type="echo").ok()
    put_policy(root, "p", {"echo/*": "read create"})
    client = new_token(root, "p", display_name="ann")
    for method, operation, path, reason in [("GET", "read", "echo/a", "allowed"), ("GET", "read", "echo/sudo", "needs_sudo"),
                                            ("PUT", "create", "echo/new", "allowed"), ("PUT", "update", "echo/a", "missing_capability")]:
        is_allowed = client.request(method, path).status != 403
        assert ask(client, "explain-self", operation=operation, path=path)["reason"] == reason
        found = ask(root, "who-can", operation=operation, path=path)
        assert ("token-ann" in names(found, "token")) == is_allowed == (reason == "allowed")
        assert "The roles of the plugin at auth/echo/." in found["unknown"]
    assert ask(root, "who-can", path="echo/login")["unauthenticated"]
    put_policy(root, "p", {"echo/*": "read"})
    assert len({client.write(path).refused(403).headers[HEADER] for path in ("echo/a", "echo/new")}) == 1


def test_no_explanation_shows_a_sibling_or_the_parent(team: Client) -> None:
    for name in "ours", "theirs":
        team.write(f"sys/namespaces/{name}").ok()
    below(team, "ours").write("sys/policies/acl/admin", policy=ADMIN_POLICY).ok()
    admin = new_token(below(team, "ours"), "admin")
    for name in "theirs", "absent":
        assert HEADER not in admin.within(team.namespace).read(f"{name}/kv/a").refused(403).headers
        admin.within(team.namespace).write("sys/policies/explain-self", path=f"{name}/kv/a").refused(403)
    for other in team, below(team, "theirs"):
        accessor = other.write("auth/token/create", policies=["default"]).ok().auth["accessor"]
        assert ask(admin, "explain", path="kv/a", accessor=accessor) == ask(admin, "explain", path="kv/a", accessor="absent")
        for route in "explain-self", "explain":
            answer = admin.write(f"sys/policies/{route}", operation="update", path="auth/token/lookup-accessor", policies=["admin"], data={"accessor": accessor})
            assert b"theirs" not in answer.raw


def test_a_token_that_may_not_read_its_rules_learns_nothing(prod: Production) -> None:
    client = prod.with_policy(rules({"kv/*": "deny"}))
    assert HEADER not in client.read("kv/there").refused(403).headers
    for route in ("explain-self", "explain", "who-can", "holders", "diff", "lint"):
        client.write(f"sys/policies/{route}", path="kv/there").refused(403)


@pytest.mark.parametrize("capability", ["read", "create", "update"])
def test_a_refusal_does_not_show_whether_a_secret_exists(prod: Production, capability: str) -> None:
    client = prod.with_policy(f'{SEES_RULES}path "kv/*" {{\ncapabilities = ["{capability}"]\nrequired_parameters = ["b"]\n}}')
    assert len({client.write(path, a="1").refused(403).headers[HEADER] for path in ("kv/there", "kv/absent")}) == 1


def test_an_explanation_does_not_show_whether_a_mount_exists(prod: Production) -> None:
    there, absent = (prod.with_policy(SEES_RULES).write("sys/policies/explain-self", path=path).ok() for path in ("kv/a", "absent/a"))
    assert (there.data, there.warnings) == (absent.data, absent.warnings)


def test_names_of_a_namespace_go_only_to_those_who_may_ask_there(prod: Production) -> None:
    parent = prod.root.within("company")
    put_policy(parent, "above", {"team/kv/*": "read", "team/sys/policies/*": "update sudo"})
    boss = parent.write("identity/entity", name="boss", policies=["above"]).ok().data["id"]
    everything = ask(prod.root.within(NAMESPACE), "who-can", path="kv/there")
    assert names(everything, "entity") == ["boss"] and "root" in names(everything, "token")
    for client in prod.admin, new_token(parent, "above").within(NAMESPACE):
        found = ask(client, "who-can", path="kv/there")
        assert {row["namespace"] for row in found["principals"]} == {f"{NAMESPACE}/"} and "Other namespaces" in str(found["unknown"])
        client.write("sys/policies/explain", path="kv/there", entity_id=boss).refused(400, "no entity")
    put_policy(parent, "only-here", {"sys/policies/*": "update sudo"})
    assert {row["namespace"] for row in ask(new_token(parent, "only-here"), "who-can", path="team/kv/there")["principals"]} == {"company/"}


@pytest.mark.sanitized
def test_explain_names_overridden_rules_and_uses_drafts(team: Client) -> None:
    put_policy(team, "dev", {"kv/*": "read"})
    put_policy(team, "browse", {"kv/pay*": "list"})
    question = {"path": "kv/payments", "policies": ["dev", "browse"]}
    assert ask(team, "explain", **question, drafts={"browse": ""})["allowed"]
    found = ask(team, "explain", **question, drafts={"unheld": rules({"kv/payments": "read"})})
    assert (found["reason"], found["rule"], found["policies"]) == ("missing_capability", "kv/pay*", ["browse"])
    assert found["overridden"] == [{"rule": "kv/*", "policy": "dev", "capabilities": ["read"]}]


@pytest.mark.sanitized
def test_the_roles_of_every_auth_method_are_found(server: Node, team: Client) -> None:
    jwt = {"role_type": "jwt", "user_claim": "sub", "bound_subject": "a"}
    roles: dict[str, dict[str, Any]] = {
        "approle/role/a": {}, "userpass/users/a": {"password": "p"}, "jwt/role/a": jwt, "oidc/role/a": jwt,
        "aws/role/a": {"bound_iam_principal_arn": "arn:aws:iam::123456789012:role/a", "resolve_aws_unique_ids": False},
        "kubernetes/role/a": {"bound_service_account_names": "a", "bound_service_account_namespaces": "a"},
        "cert/certs/a": {"certificate": server.authority.ca_file.read_text()}, "token/roles/a": {"allowed_policies": "p"},
        "ldap/groups/a/b": {"policies": "p"}, "ldap/users/a": {"policies": "p"}, "ldap/config": {"url": "ldap://127.0.0.1:1"},
        "github/map/teams/a": {"value": "x, P"}, "github/map/users/a": {"value": "p"},
    }
    put_policy(team, "p", {"kv/a": "read"})
    for method in {path.split("/")[0] for path in roles} - {"token"}:
        team.write(f"sys/auth/{method}", type=method).ok()
    for path, body in roles.items():
        team.write(f"auth/{path}", token_policies="p", **body).ok()
    assert names(ask(team, "who-can", path="kv/a"), "role") == names(ask(team, "holders", name="p"), "role") == sorted(f"auth/{path}" for path in roles)


def test_a_templated_role_is_uncertain_until_its_entity_exists_and_its_role_id_is_not_shown(team: Client) -> None:
    put_policy(team, "own", {"kv/{{identity.entity.name}}": "read"})
    team.write("sys/auth/approle", type="approle").ok()
    team.write("auth/approle/role/web", role_id="the-role-id", bind_secret_id=False, token_bound_cidrs="127.0.0.1", token_policies="own").ok()
    assert ask(team, "who-can", path="kv/a")["principals"][0]["condition"] == "identity"
    team.write("auth/approle/login", role_id="the-role-id").ok()
    assert names(ask(team, "who-can", path="kv/a"), "role") == []
    holders = ask(team, "holders", name="default")
    assert holders["principals"][0]["logins"] == ["approle/web"] and "the-role-id" not in str(holders)


def test_more_entities_than_fit_a_page_are_each_counted_once(team: Client) -> None:
    put_policy(team, "p", {"kv/a": "read"})
    for number in range(261):
        team.write("identity/entity", policies=["p"], disabled=number == 0).ok()
    found = ask(team, "who-can", path="kv/a", limit=3)
    assert (found["counts"]["entity"], len(names(found, "entity")), found["truncated"]) == (260, 3, True)


@pytest.mark.sanitized
@pytest.mark.parametrize(("before", "after", "changes"), [
    ({"kv/shop/prod/*": "deny"}, "", [("kv/shop/prod/*", ["read", "update"], [], False)]),
    ({"x": "deny"}, rules({"kv/shop/db": "read"}), [("kv/shop/db", [], ["update"], False)]),
    ({"kv/shop/*": "read"}, "", []),
    ({"apps/+/prod": "deny"}, "", [("apps/web/prod", ["read"], [], False)]),
    ({"x": "deny"}, rules({"kv/{{identity.entity.name}}": "read"}), [("kv/{{identity.entity.name}}", ["read"], [], False)]),
    ({"kv/{{identity.entity.name}}*": "read", "kv/ann": "read"}, rules({"kv/{{identity.entity.name}}*": "read"}), []),
    ({"x": "deny"}, rules({"kv/{{identity.entity.metadata.unset}}p/*": "deny"}), [("kv/shop/*", [], ["read", "update"], False)]),
    ({"x": "deny"}, 'path "kv/shop/*" {\ncapabilities = ["read"]\nmin_wrapping_ttl = 5\n}', [("kv/shop/*", [], [], True)]),
])
def test_diff_considers_the_other_policies_of_each_holder(team: Client, before: dict[str, str], after: str, changes: list[tuple]) -> None:
    put_policy(team, "other", {"kv/shop/*": "read update", "+/web/*": "read"})
    put_policy(team, "p", before)
    team.write("identity/entity", name="ann", policies=["other", "p"]).ok()
    team.write("identity/entity", name="bob", policies=["other"]).ok()
    found = ask(team, "diff", name="p", policy=after)["changes"]
    assert [(one["path"], one["gained"], one["lost"], one["restrictions_changed"]) for one in found] == changes
    assert all(names(one, "entity") == ["ann"] for one in found)
    assert team.read("sys/policies/acl/p").data["version"] == 1


def test_diff_says_when_it_leaves_out_changes(team: Client) -> None:
    team.write("identity/entity", policies=["p"]).ok()
    found = ask(team, "diff", name="p", policy=rules({f"kv/{number}": "read" for number in range(501)}))
    assert len(found["changes"]) == 500 and found["changes_truncated"]


@pytest.mark.upgrades
def test_users_and_tokens_of_2_1_are_found_and_get_explanations(nodes: Any) -> None:
    node = nodes.released("a63f8f64")
    put_policy(node.root, "p", {"kv/a": "read"})
    node.root.write("sys/auth/userpass", type="userpass").ok()
    node.root.write("auth/userpass/users/ann", password="p", policies="p").ok()
    token = node.root.write("auth/userpass/login/ann", password="p").ok().auth["client_token"]
    node.upgrade()
    assert [row["name"] for row in ask(node.root, "who-can", path="kv/a")["principals"]] == ["auth/userpass/users/ann", "root", "userpass-ann"]
    assert ask(node.client(token), "explain-self", path="kv/a")["allowed"]


@pytest.mark.sanitized
def test_invalid_questions_are_refused(team: Client) -> None:
    def post(route: str, body: dict[str, Any]) -> Answer:
        return team.write(f"sys/policies/{route}", **{"path": "kv/a", "policies": ["p"], "name": "p", **body})

    for route in "explain", "explain-self", "who-can":
        for path in "", "/", "a//b", "../a", "a\n", "a" * 3000, "sys/audit":
            post(route, {"path": path}).refused(400)
        post(route, {"operation": "sudo"}).refused(400, "operation must be")
    for drafts in {"p": 1}, {"a": "", "p": "path {"}, {"root": ""}, {f"p{n}": "" for n in range(17)}:
        post("explain", {"drafts": drafts}).refused(400)
    post("explain", {"accessor": "a"}).refused(400, "either")
    post("who-can", {"limit": 0}).refused(400, "limit")
    post("holders", {"name": ""}).refused(400, "name")
    post("diff", {"name": "root"}).refused(400, "root")
    post("lint", {"policy": "path {"}).refused(400, "failed to parse")


@pytest.mark.sanitized
def test_paths_that_would_mislead_are_pointed_out(root: Client, team: Client) -> None:
    team.write("sys/mounts/v2", type="kv-v2").ok()
    for path, warning in {"v2/app": "v2/data/app", "nothing/a": "No endpoint", "kv/*": "literally"}.items():
        assert warning in str(team.write("sys/policies/who-can", path=path).ok().warnings)
    assert ask(root, "who-can", path="sys/health")["unauthenticated"]


@pytest.mark.sanitized
def test_the_command_line_names_the_rule_without_spending_a_use(server: Node, root: Client) -> None:
    put_policy(root, "fenced", {"kv/*": "deny"})
    token = new_token(root, "fenced", num_uses=2).token
    assert 'Hint: the rule for "kv/*" denies all access.' in server.cli("read", "kv/a", token=token).stderr
    done = server.cli("policy", "explain", "read", "kv/a", token=token)
    assert done.returncode == 3 and "kv/* [deny]" in done.stdout
    assert "the token or login itself was refused" in server.cli("read", "kv/a", token=token).stderr


@pytest.mark.sanitized
def test_the_commands_pass_on_their_options(server: Node, team: Client) -> None:
    def policy(command: str, *words: str, stdin: str = "") -> str:
        return server.cli("policy", command, f"-namespace={team.namespace}", *words, token=team.token, stdin=stdin).stdout

    team.write("identity/entity", name="ann", policies=["p"]).ok()
    draft = 'path "kv/a" {\ncapabilities = ["update"]\nmin_wrapping_ttl = 5\nrequired_parameters = ["b"]\n}'
    assert policy("explain", "-entity=ann", "-draft=p=-", "-wrap-ttl=1m", "update", "kv/a", "b=1", stdin=draft).startswith("Allowed")
    assert json.loads(policy("diff", "-format=json", "p", "-", stdin=ADMIN_POLICY))["changes"][0]["path"] == "*"
    assert "Found 1 entity." in policy("holders", "-limit=1", "p")
