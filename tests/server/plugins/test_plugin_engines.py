# SPDX-License-Identifier: Apache-2.0
"""Secrets engines that are plugins: tests/plugins/scripted responds as each test instructs it, and kv is Vault's own plugin."""
from __future__ import annotations

import base64
import concurrent.futures
import json
from typing import TYPE_CHECKING, Any

import pytest
from plugins.recipes.run import RECIPES

from lib.events import Subscriber, metadata
from lib.plugin_mounts import children, metric
from lib.plugin_programs import sha256, stanza
from lib.probe import secret, seen
from lib.process import wait_for

if TYPE_CHECKING:
    from collections.abc import Callable

    from lib.client import Client
    from lib.node import Node

pytestmark = pytest.mark.coffer_only

NAMESPACES = "".join(f'namespace "{name}/" {{\n  trusted_plugins = ["scripted"]\n}}\n' for name in ("team", "moved"))


def start(nodes: Any, extra: str = "", **options: Any) -> Node:
    config = (stanza("secret", "scripted", "scripted", version="v1.0.0") + stanza("secret", "scripted", "scripted", version="v1.1.0")
              + stanza("secret", "kv", "vault-secrets-kv", version="v0.25.0") + stanza("secret", "no-engine", "scripted", args=["auth"]))
    node = nodes.node(config_extra=config + extra, **options)
    node.start()
    return node.ready()


@pytest.fixture(scope="module")
def server(shared_nodes: Any) -> Node:
    node = start(shared_nodes, NAMESPACES)
    node.root.write("sys/mounts/keeps-it-running", type="scripted").ok(204)
    return node


@pytest.fixture
def at(root: Client, unique: str) -> str:
    root.write(f"sys/mounts/{unique}", type="scripted").ok(204)
    return unique


def encoded(value: bytes) -> str:
    return base64.b64encode(value).decode()


# ---- Mounts ----

@pytest.mark.sanitized
def test_a_mount_follows_the_newest_stanza_unless_it_is_tuned_to_a_version(root: Client, at: str) -> None:
    def versions() -> list[str]:
        root.write(f"{at}/anything").ok(204)
        mount = root.read(f"sys/mounts/{at}").ok(200).data
        assert (mount["type"], mount["running_sha256"]) == ("scripted", sha256("scripted"))
        return [mount["plugin_version"], mount["running_plugin_version"]]
    assert versions() == ["", "v1.1.0"]
    root.write(f"sys/mounts/{at}/tune", plugin_version="v1.0.0").ok(204)
    assert versions() == ["v1.0.0", "v1.0.0"]
    root.write(f"sys/mounts/{at}/tune", plugin_version="v9.0.0").refused(400, "not found in the catalog: scripted, version=v9.0.0")


def test_a_well_known_type_that_is_not_installed_says_where_to_get_it(root: Client) -> None:
    root.write("sys/mounts/azure", type="azure").refused(400, "Install the package coffer-plugin-secret-azure")
    assert root.write("sys/mounts/other", type="other").refused(400).errors == ["plugin not found in the catalog: other"]


def test_each_type_that_has_a_recipe_is_refused_with_the_name_of_its_package(root: Client, unique: str) -> None:
    root.write(f"sys/mounts/{unique}", type="database").ok(204)
    paths = {"secret": f"sys/mounts/{unique}-new", "auth": f"sys/auth/{unique}", "database": f"{unique}/config/db"}
    assert {"auth-okta", "database-mssql"} <= RECIPES.keys()
    for name, recipe in RECIPES.items():
        package = "database-valkey" if name == "database-redis" else name  # the package that a release ships
        root.write(paths[recipe.kind], type=recipe.name, plugin_name=recipe.name).refused(400, f"package coffer-plugin-{package} on each")


def test_a_plugin_that_cannot_be_set_up_leaves_no_mount(root: Client) -> None:
    root.write("sys/mounts/wrong", type="no-engine").refused(400, "is not a secrets engine")
    assert "wrong/" not in root.read("sys/mounts").ok(200).data


def test_options_that_the_plugin_refuses_are_not_stored(root: Client, at: str) -> None:
    root.write(f"{at}/x").ok(204)
    root.write(f"sys/mounts/{at}/tune", options={"refuse": "a bad option"}).refused(400, "a bad option")
    assert len(seen(root, at, "update")) == 1 and not root.read(f"sys/mounts/{at}").data["options"]


@pytest.mark.upgrades
def test_a_mount_that_its_plugin_refuses_says_why_to_those_who_may_use_it_until_it_is_tuned_back(nodes: Any) -> None:
    node, at = nodes.released("a63f8f64", config_extra=stanza("secret", "scripted", "scripted")), "refused"
    for path in (at, "keeps-it-running"):
        node.root.write(f"sys/mounts/{path}", type="scripted").ok(204)
    node.root.write(f"sys/mounts/{at}/tune", options={"refuse": "a bad option"}).ok(204)
    node.upgrade()
    root = node.root
    root.read(f"{at}/x").refused(503, "a bad option")
    root.write("keeps-it-running/x").ok(204)
    other = node.client(root.write("auth/token/create", policies=["default"]).ok(200).auth["client_token"])
    assert other.read(f"{at}/", help=1).refused(503).errors == ["the plugin of this mount is not available"]
    root.write(f"sys/mounts/{at}/tune", options={"refuse": ""}).ok(204)
    wait_for("it is set up again", lambda: root.write(f"{at}/x").status == 204)


def test_a_mount_moves_into_a_namespace_with_its_records_and_goes_with_it(root: Client, at: str) -> None:
    root.write("sys/namespaces/moved").ok(200)
    root.write(f"{at}/put", key="a//b", value=encoded(b"1")).ok(204)
    root.write(f"{at}/x", response=secret()).ok(200)
    root.write("sys/remount", **{"from": at, "to": "moved/m"}).ok(200)
    moved = root.within("moved")
    assert wait_for("it has arrived", lambda: moved.write("m/get", key="a//b").data)["entry"]["Value"] == encoded(b"1")
    assert root.list(f"sys/leases/lookup/{at}").status == 404
    moved.write("m/x", response=secret()).ok(200)
    root.delete("sys/namespaces/moved").ok(200)
    wait_for("the namespace is gone", lambda: root.read("sys/namespaces/moved").status == 404)


def test_a_plugin_with_the_name_of_a_built_in_engine_is_mounted_by_its_version(root: Client, unique: str) -> None:
    root.write(f"sys/mounts/{unique}-own", type="kv").ok(204)
    assert root.read(f"sys/mounts/{unique}-own").data["running_sha256"] == ""
    root.write(f"sys/mounts/{unique}-own/tune", plugin_version="v0.25.0").refused(400, "runs a built-in engine")
    root.write(f"sys/mounts/{unique}", type="kv", config={"plugin_version": "v0.25.0"}).ok(204)
    assert root.read(f"sys/mounts/{unique}").data["running_sha256"] == sha256("vault-secrets-kv")
    root.write(f"{unique}/a/b", x="1").ok(204)
    answer = root.read(f"{unique}/a/b").ok(200)
    assert (answer.data, answer.lease_id, root.list(f"{unique}/a").data) == ({"x": "1"}, "", {"keys": ["b"]})
    root.write(f"sys/mounts/{unique}/tune", options={"version": "2"}).ok(200, 204)
    wait_for("the plugin has upgraded its data", lambda: root.read(f"{unique}/data/a/b").status == 200)
    assert root.read(f"{unique}/data/a/b").data["data"] == {"x": "1"}


def test_a_reload_sets_the_mount_up_anew_and_its_records_stay(root: Client, at: str) -> None:
    root.write(f"{at}/put", key="a", value=encoded(b"1")).ok(204)
    for what in ({"mounts": [at]}, {"plugin": "scripted"}):
        root.write(f"{at}/anything").ok(204)
        root.write("sys/plugins/reload/backend", **what).ok(200)
        assert seen(root, at, "update") == []
    assert root.write(f"{at}/get", key="a").data["entry"]["Value"] == encoded(b"1")


def test_a_mount_whose_plugin_is_gone_fails_alone_and_can_be_disabled(nodes: Any) -> None:
    node = start(nodes, stanza("auth", "scripted", "scripted", args=["auth"]))
    node.root.write("sys/mounts/gone", type="scripted").ok(204)
    node.root.write("sys/auth/gone", type="scripted").ok(204)
    node.config_extra = ""
    node.restart()
    node.unseal()
    node.wait_active()
    node.root.write("cubbyhole/a", x="1").ok(204)
    for answer in (node.root.read("gone/a"), node.root.write("gone/a")):
        assert "may have been done" not in answer.refused(503, "neither in the configuration").errors[0]
    node.client().read("gone/a").refused(403)
    node.client().write("auth/gone/login").refused(503, "the plugin of this mount is not available")
    node.root.delete("sys/mounts/gone").ok(204)


def test_a_restore_restarts_plugins_and_a_seal_ends_them(nodes: Any) -> None:
    node = start(nodes, env={"COFFER_FAILPOINTS": "plugin.roll_back_often=error"})
    node.root.write("sys/mounts/m", type="scripted").ok(204)
    node.root.write("m/put", key="a", value=encoded(b"old")).ok(204)
    snapshot = node.root.read("sys/storage/raft/snapshot").ok(200).raw
    node.root.write("m/put", key="a", value=encoded(b"new")).ok(204)
    node.root.request("POST", "sys/storage/raft/snapshot", raw=snapshot).ok(204)
    node.wait_active()
    wait_for("it is started without a request", lambda: node.root.read("sys/mounts/m").data["running_sha256"])
    wait_for("it is told to roll back", lambda: seen(node.root, "m", "rollback"))
    assert seen(node.root, "m", "update") == []
    assert node.root.write("m/get", key="a").data["entry"]["Value"] == encoded(b"old")
    assert children(node.process.pid)
    node.root.write("sys/seal").ok(204)
    wait_for("no plugin runs", lambda: not children(node.process.pid))


# ---- Requests ----

def test_policies_tell_create_from_update_and_the_plugin_is_not_asked_for_others(root: Client, at: str,
                                                                                policy_token: Callable[..., Client]) -> None:
    creator = policy_token(f'path "{at}/stored/*" {{ capabilities = ["create"] }}')
    creator.write(f"{at}/stored/a").ok(204)
    root.write(f"{at}/put", key="a").ok(204)
    creator.write(f"{at}/stored/a").refused(403)
    policy_token(f'path "{at}/*" {{ capabilities = ["read"] }}').write(f"{at}/stored/b").refused(403)
    assert [entry["path"] for entry in seen(root, at, "exists") + seen(root, at, "create")] == ["stored/a"] * 3


def test_the_plugin_says_which_paths_need_sudo_and_which_no_token(server: Node, at: str, policy_token: Callable[..., Client]) -> None:
    policy_token(f'path "{at}/*" {{ capabilities = ["update"] }}').write(f"{at}/admin/x").refused(403)
    policy_token(f'path "{at}/*" {{ capabilities = ["update", "sudo"] }}').write(f"{at}/admin/x").ok(204)
    statuses = [server.client().write(f"{at}/{path}").status for path in ("open/a/door", "open/a/b/door", "open/a/doors", "other")]
    assert statuses == [204, 403, 403, 403]


@pytest.mark.sanitized
@pytest.mark.parametrize(("script", "status", "text"), [
    ({"response": {"data": {"error": "no such role"}}}, 400, "no such role"),
    ({"error": "it broke"}, 500, "1 error occurred:\n\t* it broke\n\n"),
    ({"error": "taken", "code": 409}, 409, "1 error occurred:\n\t* taken\n\n"),
    ({"error": "fine", "code": 200}, 500, "1 error occurred:\n\t* fine\n\n"),
    ({"response": {"auth": {"policies": ["admin"]}}}, 502, "the plugin asked for a token on a path that is no login"),
    ({"response": {"data": {"http_status_code": 200, "http_content_type": "a\r\nb: c"}}}, 502,
     "the plugin sent a raw response without a valid status or content type"),
])
def test_an_error_has_the_status_that_the_plugin_means(root: Client, script: dict[str, Any], status: int, text: str) -> None:
    assert root.write("keeps-it-running/x", **script).refused(status).errors == [text]


def test_nothing_is_404_for_a_read_or_a_list(root: Client, at: str) -> None:
    assert [root.read(f"{at}/x").status, root.list(f"{at}/x").status, root.delete(f"{at}/x").status] == [404, 404, 204]


@pytest.mark.sanitized
def test_a_raw_answer_keeps_its_bytes_and_cannot_use_the_origin_of_the_ui(root: Client, at: str) -> None:
    raw = {"http_status_code": 201, "http_content_type": "text/html", "http_raw_body": encoded(b"a\0\xff")}
    answer = root.write(f"{at}/x", response={"data": raw}).ok(201)
    assert (answer.raw, answer.headers["Content-Type"]) == (b"a\0\xff", "text/html")
    assert answer.headers["Content-Security-Policy"].startswith("sandbox")


def test_only_the_headers_that_the_mount_names_pass_and_never_the_token(root: Client, at: str) -> None:
    root.write(f"sys/mounts/{at}/tune", passthrough_request_headers=["x-trace", "authorization", "x-vault-token"],
               allowed_response_headers=["x-out", "content-length"]).ok(204)
    script = {"response": {"headers": {"X-Out": ["1", "a\nb"], "X-Other": ["2"], "Content-Length": ["1"]}, "data": {"a": "b"}}}
    answer = root.request("POST", f"{at}/x", script, headers={"X-Trace": "t", "X-More": "m", "Authorization": f"Bearer {root.token}"})
    assert (answer.ok(200).data, answer.headers["X-Out"], answer.headers.get("X-Other")) == ({"a": "b"}, "1", None)
    entry, = seen(root, at, "update")
    assert {name: values for name, values in entry["headers"].items() if values} == {"X-Trace": ["t"]}
    assert entry["client_token"] and root.token not in json.dumps(entry)


def test_help_and_the_openapi_document_have_the_plugins_paths(root: Client, unique: str) -> None:
    root.write(f"sys/mounts/{unique}", type="kv-v2", config={"plugin_version": "v0.25.0"}).ok(204)
    assert "/data/{path}" in root.read(f"{unique}/", help=1).ok(200).json["openapi"]["paths"]
    document = root.read("sys/internal/specs/openapi").ok(200).json
    schema = document["paths"][f"/{unique}/config"]["post"]["requestBody"]["content"]["application/json"]["schema"]
    assert "max_versions" in document["components"]["schemas"][schema["$ref"].rpartition("/")[2]]["properties"]


def test_requests_beyond_the_limit_of_a_mount_wait_and_each_is_sent_once(root: Client, at: str) -> None:
    token = root.write("auth/token/create", num_uses=100).auth["client_token"]
    client = root.within(None, token)
    with concurrent.futures.ThreadPoolExecutor(40) as pool:
        answers = list(pool.map(lambda n: client.write(f"{at}/x", n=n, sleep_ms=100, response=secret()), range(40)))
    assert len({answer.ok(200).lease_id for answer in answers}) == 40
    assert sorted(entry["data"]["n"] for entry in seen(root, at, "update")) == list(range(40))
    assert client.read("auth/token/lookup-self").data["num_uses"] == 59


def test_the_audit_log_has_both_entries_and_no_secret(server: Node, at: str) -> None:
    server.enable_audit()
    lease_id = server.root.write(f"{at}/x", response={**secret(), "data": {"password": "in-clear"}}).ok(200).lease_id
    server.root.delete("sys/audit/file").ok(204)
    asked, answered = (entry for entry in server.audit_entries() if entry["request"]["path"] == f"{at}/x")
    assert (asked["request"]["mount_type"], answered["response"]["secret"]["lease_id"]) == ("scripted", lease_id)
    assert "in-clear" not in server.audit_file.read_text()


# ---- Calls from a plugin to the server ----

@pytest.mark.sanitized
def test_storage_takes_any_key_and_any_bytes_and_lists_in_order(root: Client, at: str) -> None:
    keys = ["", "%", "%2E", ".", "..", "../lockout", "/a", "a", "a/", "a//b", "a/b", "ab", "é", "\n"]
    for key in keys:
        root.write(f"{at}/put", key=key, value=encoded(b"\0\xff" + key.encode())).ok(204)
    for key in keys:
        assert root.write(f"{at}/get", key=key).data["entry"]["Value"] == encoded(b"\0\xff" + key.encode())

    def page(prefix: str, **more: Any) -> list[str]:
        return root.write(f"{at}/page", key=prefix, **more).ok(200).data["names"]
    assert page("") == ["", "\n", "%", "%2E", ".", "..", "../", "/", "a", "a/", "ab", "é"]
    assert (page("a/"), page("a"), page("", after="/", limit=2)) == (["", "/", "b"], ["", "/", "b"], ["a", "a/"])
    root.write(f"{at}/delete", key="a").ok(204)
    assert root.write(f"{at}/get", key="a").data["entry"] is None
    root.write(f"{at}/put", key="x" * 2000).refused(500, "a name has at most 1024 bytes")
    root.write(f"{at}/put", key="x", value=encoded(bytes((1 << 20) + 1))).refused(500, "too large")


def test_a_plugin_learns_its_ttls_passwords_and_entities(root: Client, at: str) -> None:
    root.write(f"sys/mounts/{at}/tune", default_lease_ttl=5, max_lease_ttl=9).ok(204)
    assert root.write(f"{at}/ttls").data["ttls"] == [5, 9]
    root.write(f"sys/policies/password/{at}", policy='length = 8\nrule "charset" { charset = "01" }').ok(204)
    assert set(root.write(f"{at}/password", policy=at).data["password"]) <= {"0", "1"}
    entity = root.write("identity/entity", name=at, metadata={"team": "a"}).data["id"]
    root.write("identity/entity-alias", name="al", canonical_id=entity, mount_accessor=root.read("sys/auth/token").data["accessor"]).ok()
    root.write("identity/group", name=at, member_entity_ids=[entity]).ok(200)
    found = root.write(f"{at}/entity", key=entity).data["entity"]
    assert (found["name"], found["metadata"], found["aliases"][0]["mount_type"]) == (at, {"team": "a"}, "token")
    assert [group["name"] for group in root.write(f"{at}/groups", key=entity).data["groups"]] == [at]
    assert root.write(f"{at}/entity", key="nobody").data["entity"] is None


def test_a_plugins_event_is_an_event_of_its_mount(root: Client, unique: str) -> None:
    root.write(f"sys/mounts/{unique}", type="kv", config={"plugin_version": "v0.25.0"}).ok(204)
    with Subscriber(root, "kv-v1/write") as subscriber:
        root.write(f"{unique}/a", x="1").ok(204)
        event = subscriber.next()
    assert metadata(event).items() >= {"path": f"{unique}/a", "data_path": f"{unique}/a", "modified": "true", "operation": "write"}.items()
    assert event["data"]["plugin_info"]["plugin_version"] == "v0.25.0"


def test_in_a_namespace_a_plugin_needs_permission_and_is_subject_to_its_quota(root: Client) -> None:
    for name in ("team", "other"):
        root.write(f"sys/namespaces/{name}").ok(200)
    team, other = root.within("team"), root.within("other")
    other.write("sys/mounts/m", type="scripted").refused(400, "namespace")
    team.write("sys/mounts/m", type="scripted").ok(204)
    lease_id = team.write("m/x", response=secret()).ok(200).lease_id
    team.write("sys/leases/revoke", lease_id=lease_id).ok(204)
    assert [(entry["mount_point"], entry["path"]) for entry in seen(team, "m", "revoke")] == [("team/m/", "x")]
    assert team.write("m/entity", key=other.write("identity/entity").data["id"]).data["entity"] is None
    root.request("POST", "sys/quotas/storage/team", {"path": "team/", "max_bytes": 100_000}).ok(204)
    wait_for("the quota holds", lambda: "quota exceeded" in str(team.write("m/put", key="a", value=encoded(bytes(200_000))).errors))


# ---- Leases ----

@pytest.mark.sanitized
def test_the_plugin_gets_back_what_it_said_of_a_lease(root: Client, at: str) -> None:
    answer = root.write(f"{at}/creds/a", response=secret()).ok(200)
    assert (answer.data, answer.json["lease_duration"], answer.json["renewable"]) == ({"password": "p"}, 60, True)
    assert root.write("sys/leases/renew", lease_id=answer.lease_id, increment=600).ok(200).json["lease_duration"] == 600
    assert [entry["increment"] for entry in seen(root, at, "renew")] == [600]
    root.write("sys/leases/revoke", lease_id=answer.lease_id).ok(204)
    entry, = seen(root, at, "revoke")
    assert (entry["path"], entry["data"], entry["internal"]) == ("creds/a", {"password": "p"}, {"n": 1, "renewed": True})


def test_a_wrapped_secret_has_its_lease(root: Client, at: str) -> None:
    wrapped = root.request("POST", f"{at}/x", {"response": secret()}, headers={"X-Vault-Wrap-TTL": "60"}).ok(200)
    answer = root.write("sys/wrapping/unwrap", token=wrapped.json["wrap_info"]["token"]).ok(200)
    assert (wrapped.data, answer.data) == (None, {"password": "p"})
    assert root.write("sys/leases/lookup", lease_id=answer.lease_id).ok(200).data["ttl"] > 0


def test_a_mount_stays_until_its_leases_are_revoked(root: Client, at: str) -> None:
    root.write(f"{at}/x", response=secret(irrevocable=True)).ok(200)
    root.delete(f"sys/mounts/{at}").refused(400, "this one stays")
    root.write(f"sys/leases/revoke-force/{at}").ok(204)
    root.delete(f"sys/mounts/{at}").ok(204)


@pytest.mark.sanitized
def test_a_secret_that_gets_no_lease_is_revoked_before_the_answer(server: Node, root: Client, at: str) -> None:
    last_use = server.client(root.write("auth/token/create", num_uses=1).auth["client_token"])
    last_use.write(f"{at}/last-use", response=secret()).refused(400, "token had one use left")
    root.write(f"{at}/with-error", response=secret(), error="it broke").refused(500)
    server.client().write(f"{at}/login", response=secret()).refused(502, "cannot have one")
    root.request("POST", f"sys/quotas/lease-count/{at}", {"path": f"{at}/", "max_leases": 1}).ok(204)
    wait_for("the leases are counted", lambda: root.write(f"{at}/first", response=secret()).status == 200)
    root.write(f"{at}/over-quota", response=secret()).refused(429, "lease count quota exceeded")
    revoked = [entry["path"] for entry in seen(root, at, "revoke") if entry["path"] != "first"]
    assert revoked == ["last-use", "with-error", "login", "over-quota"]
    assert root.list(f"sys/leases/lookup/{at}").data["keys"] == ["first/"]


def test_credentials_that_may_have_no_lease_are_logged_and_counted(nodes: Any) -> None:
    node = start(nodes)
    node.root.write("sys/mounts/m", type="scripted").ok(204)
    node.root.write("m/x", response=secret(irrevocable=True), error="it broke").refused(500, "it broke")
    node.root.write("m/exit").refused(503, "may have been done")
    assert [metric(node, "unleased_credentials_total"), metric(node, "unanswered_requests_total")] == [1, 1]
    assert "a credential of m/ has no lease" in node.process.text()
    assert "the plugin of m/ did not answer the request" in node.process.text()
    wait_for("the plugin is restarted", lambda: node.root.write("m/x").status == 204)
