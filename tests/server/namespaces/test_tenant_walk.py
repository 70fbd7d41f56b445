# SPDX-License-Identifier: Apache-2.0
"""A namespace's administrator calls every route, with IDs from other namespaces and the address of a server that they control.

Canary values are planted in the server's environment, its home directory, its pod's token and the other namespaces. The routes
come from the OpenAPI document, so new routes are covered automatically.
"""
import json
import pathlib
import re
from collections.abc import Iterator
from typing import Any

import pytest

from lib.certs import Authority
from lib.client import Client
from lib.events import MAY_SUBSCRIBE, Subscriber, last_event_id, subscribe_rule
from lib.leaks import allow
from lib.node import Node
from lib.pod import TOKEN, PodApi
from lib.tenants import Recorder, account_jwt, administrator

pytestmark = [pytest.mark.coffer_only, pytest.mark.needs_root]

METHODS = {"post": "POST", "patch": "PATCH", "get": "GET", "delete": "DELETE"}
ADDRESS = re.compile(r"(^|_)(url|uri|endpoint|host)s?$")
PLAIN = "x"  # the name of every object that the test creates, so that one route finds what another has created
STATE = ["sys/mounts", "sys/auth", "sys/policies/acl/default", "sys/policies/acl/shared", "sys/policies/acl?list=true",
         "auth/token/accessors?list=true", "identity/entity/name/canary", "identity/group/name/canary", "identity/entity/id?list=true",
         "secret/shared", "sys/namespaces?list=true", "sys/audit", "sys/loggers", "sys/config/cors", "sys/quotas/config",
         "sys/quotas/rate-limit?list=true", "sys/rotate/config", "sys/generate-root/attempt", "sys/rotate/root/init"]


@pytest.fixture
def recorder() -> Iterator[Recorder]:
    with Recorder() as made:
        yield made


@pytest.fixture
def node(nodes: Any, authority: Authority, recorder: Recorder, tmp_path: pathlib.Path) -> Iterator[Node]:
    """A node that uses the recorder as its proxy, so that calls to default endpoints are recorded."""
    (tmp_path / ".pgpass").write_text("*:*:*:*:canary-pgpass\n")
    (tmp_path / ".pgpass").chmod(0o600)
    env = {"HOME": str(tmp_path), "PGOPTIONS": "-c canary=1", "AWS_ACCESS_KEY_ID": "AKIACANARY", "AWS_SECRET_ACCESS_KEY": "canary",
           "AWS_SESSION_TOKEN": "canary-session", "AWS_EC2_METADATA_DISABLED": "true", "http_proxy": recorder.url,
           "https_proxy": recorder.url, "no_proxy": "127.0.0.1"}
    api = PodApi(authority, {})
    made = nodes.node(config_extra="raw_storage_endpoint = true", **api.pod(env))
    made.start()
    yield made.ready()
    api.close()


def plant(owner: Client) -> dict[str, str]:
    """Puts canaries into a namespace, and returns the IDs that lead to them."""
    owner.write("sys/mounts/secret", type="kv", description="canary").ok(204)
    owner.write("secret/shared", value="canary").ok(204)
    owner.write("sys/policies/acl/shared", policy='path "canary" { capabilities = ["read"] }').ok(204)
    owner.write("sys/auth/canary", type="userpass").ok(204)
    owner.write("sys/mounts/before", type="kv").ok(204)
    accessor = owner.write("auth/token/create", policies=["shared"], meta={"note": "canary"}).ok(200).auth["accessor"]
    entity = owner.write("identity/entity", name="canary").ok(200).data["id"]
    return {"accessor": accessor, "lease_id": f"auth/token/create/~{accessor}", "entity_id": entity,
            "group_id": owner.write("identity/group", name="canary", member_entity_ids=[entity]).ok(200).data["id"],
            "mount_accessor": owner.read("sys/auth").data["canary/"]["accessor"],
            "migration_id": owner.write("sys/remount", **{"from": "before", "to": "canary-after"}).ok(200).data["migration_id"]}


def routes_of(tenant: Client) -> list[tuple[str, str, dict[str, Any]]]:
    """Mounts every engine and auth method. Returns (method, path, schemas of the body's fields) for each route, with
    configurations first and deletions last."""
    for kind, where in (("secret", "mounts"), ("auth", "auth")):
        for name in tenant.list(f"sys/plugins/catalog/{kind}").ok(200).data["keys"]:
            tenant.write(f"sys/{where}/{name}", type=name)  # fails harmlessly if the mount already exists
    tenant.write("sys/mounts/kv2", type="kv-v2").ok(204)
    routes = []
    for path, item in tenant.read("sys/internal/specs/openapi").ok(200).json["paths"].items():
        for method in METHODS.keys() & item.keys():
            schema = next(iter(item[method].get("requestBody", {}).get("content", {}).values()), {}).get("schema", {})
            routes.append((METHODS[method], path, schema.get("properties", {})))
    return sorted(routes, key=lambda route: (route[0] == "DELETE", route[0] != "POST", "/config" not in route[1], "/role" not in route[1],
                                             route[1]))


def workable_body(path: str, fields: dict[str, Any], recorder: Recorder) -> dict[str, Any]:
    """Returns a body that is complete enough for configurations and roles to be accepted, and for logins and credential requests
    to make outgoing calls. It contains no credentials."""
    known = {"connection_url": f"host=127.0.0.1 port={recorder.port} user=walker", "plugin_name": "postgresql-database-plugin",
             "verify_connection": False, "allowed_roles": "*", "db_name": PLAIN, "creation_statements": "SELECT 1", "max_retries": 0,
             "credential_type": "iam_user", "policy_arns": "arn:aws:iam::aws:policy/ReadOnlyAccess", "role": PLAIN, "jwt": account_jwt(),
             "bound_service_account_names": "web", "bound_service_account_namespaces": "shop", "organization": "shop",
             "bound_iam_principal_arn": "arn:aws:iam::123456789012:user/ann", "userdn": "dc=x", "key_type": "ed25519", "algorithm": "ES256"}
    url = recorder.url.replace("http:", "ldap:") if "/ldap/" in path else recorder.url
    body = {name: url for name in fields if ADDRESS.search(name)} | {name: known[name] for name in fields if name in known}
    return body | ({"password": PLAIN} if "/login" in path else {})


def foreign_body(fields: dict[str, Any], ids: dict[str, str], own_lease: str) -> dict[str, Any]:
    """Returns a body in which each ID field has an ID from another namespace."""
    def value(name: str) -> str | None:
        if name in ids:
            return ids[name]
        return ids["group_id" if "group" in name else "entity_id"] if re.search(r"(^|_)ids?$", name) else None

    body = {name: value(name) for name in fields if value(name)}
    return body | ({"url_lease_id": body["lease_id"], "lease_id": own_lease} if "lease_id" in body else {})


def calls(route: tuple[str, str, dict[str, Any]], foreign: list[dict[str, str]], recorder: Recorder,
          own_lease: str) -> Iterator[tuple[str, dict[str, Any]]]:
    _, path, fields = route
    yield re.sub(r"\{\w+\}", PLAIN, path), workable_body(path, fields, recorder)
    for ids in foreign:
        body = foreign_body(fields, ids, own_lease)
        takes_id = re.search(r"\{\w*(id|accessor|prefix)\}", path) is not None
        for name in ids.values() if takes_id else [PLAIN] * bool(body):
            yield re.sub(r"\{\w+\}", name, path), body


def state_of(owners: list[Client]) -> dict[str, Any]:
    return {f"{owner.namespace} {path}": (answer.status, answer.data)
            for owner in owners for path in STATE for answer in [owner.read(path)]}


def test_no_route_gives_a_tenant_anything_of_others_or_changes_anything_outside(node: Node, recorder: Recorder) -> None:
    root = node.root
    tenant, owners = administrator(root, "a"), [root, administrator(root, "b")]
    foreign = [plant(owner) for owner in owners]
    allow(*(one for ids in foreign for one in ids.values()))  # the walk sends them as secret IDs too
    own_lease = "x." + root.read("sys/namespaces/a").data["id"]
    before, routes, leaks = state_of(owners), routes_of(tenant), []
    for route in routes:
        method = "LIST" if route[0] == "GET" and route[1].endswith("/") else route[0]
        for path, body in calls(route, foreign, recorder, own_lease):
            answer = tenant.request(method, f"/v1{path}", body if method in ("POST", "PATCH") else None,
                                    headers={"Content-Type": "application/merge-patch+json"} if method == "PATCH" else None)
            leaks += [answer] * (b"canary" in answer.raw.lower())
            if path.endswith("api-lock/lock"):
                root.write("sys/namespaces/api-lock/unlock/a").ok()
            if path.endswith("revoke-self"):
                tenant = administrator(root, "a")
        assert tenant.read("auth/token/lookup-self").status == 200, f"the walk has lost its token at {route[:2]}"
    assert len(routes) > 500 and b"walker" in recorder.received and b"HTTP/1.1" in recorder.received
    assert leaks == []
    assert b"canary" not in recorder.received.lower() and f"Bearer {TOKEN}".encode() not in recorder.received
    assert json.dumps(state_of(owners), indent=1, sort_keys=True) == json.dumps(before, indent=1, sort_keys=True)


def test_no_subscription_gives_a_tenant_an_event_of_others(node: Node) -> None:
    root, start = node.root, last_event_id(node.root)
    tenant = administrator(root, "a")
    for owner, name in ((root, "canary"), (administrator(root, "ab"), "canary"), (tenant, "own")):
        owner.write(f"sys/mounts/{name}", type="kv-v2").ok(204)
        owner.write(f"{name}/data/{name}", data={}).ok(200)
    tenant.write("sys/policies/acl/admin", policy=MAY_SUBSCRIBE + subscribe_rule("*") + subscribe_rule("../*")).ok(204)
    with Subscriber(tenant, "*", after=start, namespaces=["*", "..", "../*", "/", "root", "ab"]) as subscriber:
        assert all(path.startswith("a/") for path in subscriber.paths_before("a/own/data/own"))
