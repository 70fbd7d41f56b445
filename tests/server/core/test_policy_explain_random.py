# SPDX-License-Identifier: Apache-2.0
"""Over random policies, groups, templates and namespaces, `explain` and `who-can` agree with real requests.

COFFER_EXPLAIN_SEEDS=1-200 runs more seeds.
"""
import json
import random
from typing import Any, NamedTuple

import pytest

from lib.client import Client
from lib.seeds import seeds

pytestmark = [pytest.mark.coffer_only, pytest.mark.heavy]

SEEDS = seeds("EXPLAIN", "1-4")
POLICIES = ["p0", "p1", "p2", "p3", "p4"]
NAMES = ["a", "b", "C"]
TEMPLATES = ["{{identity.entity.name}}", "{{identity.entity.metadata.team}}", "{{identity.groups.names.g0.metadata.team}}"]
METHODS = {"read": "GET", "list": "LIST", "scan": "SCAN", "create": "POST", "update": "POST", "delete": "DELETE"}
FOLDED, SUDO = "auth/spare/role", "sys/leases/lookup"
RESTRICTIONS: list[dict[str, Any]] = [{"denied_parameters": {"k": ["1"]}}, {"allowed_parameters": {"k": ["2"]}}, {"required_parameters": ["k"]},
                                      {"min_wrapping_ttl": 30}, {"pagination_limit": 3}]


class Login(NamedTuple):
    namespace: str
    role: str
    auth: dict[str, Any]


class Question(NamedTuple):
    operation: str
    path: str  # relative to the root namespace
    data: dict[str, str]
    wrap_ttl: int


def random_policy(rng: random.Random, prefixes: list[str]) -> str:
    paths = {}
    for _ in range(rng.randint(3, 8)):
        segments = [rng.choice(["kv", "kv", "+", FOLDED, SUDO]), *rng.choices([*NAMES, "+", *TEMPLATES], k=rng.choice([0, 1, 1, 2]))]
        path = rng.choice(prefixes) + "/".join(segments) + rng.choice(["", "/*", "*"])
        capabilities = ["deny"] if rng.random() < 0.12 else rng.sample([*METHODS, "sudo"], rng.randint(2, 7))
        paths[path.replace("+*", "*")] = {"capabilities": capabilities, **(rng.choice(RESTRICTIONS) if rng.random() < 0.25 else {})}
    return json.dumps({"path": paths})


def random_identity(rng: random.Random) -> dict[str, Any]:
    return {"policies": rng.sample(POLICIES, rng.randint(0, 1)), "metadata": rng.choice([{}, *({"team": team} for team in [*NAMES, "a/b", "*"])])}


def log_in(rng: random.Random, admin: Client, name: str) -> Login:
    role = f"auth/approle/role/{name.lower()}"
    admin.write(role, role_id=name, bind_secret_id=False, token_bound_cidrs="127.0.0.1", token_policies=rng.sample(POLICIES, rng.randint(1, 2)),
                token_type=rng.choice(["service", "service", "batch"]), token_no_default_policy=rng.random() < 0.3).ok()
    auth = admin.write("auth/approle/login", role_id=name).ok().auth
    admin.write(f"identity/entity/id/{auth['entity_id']}", name=name, disabled=rng.random() < 0.1, **random_identity(rng)).ok()
    return Login(f"{admin.namespace}/", role, auth)


def populate(rng: random.Random, admin: Client, prefixes: list[str]) -> list[Login]:
    for path, kind in {"mounts/kv": "kv", "auth/approle": "approle", "auth/spare": "approle"}.items():
        admin.write(f"sys/{path}", type=kind).ok()
    for name in POLICIES:
        admin.write(f"sys/policies/acl/{name}", policy=random_policy(rng, prefixes), allow_slashes_in_identity_templates=rng.random() < 0.3).ok()
    logins = [log_in(rng, admin, name) for name in NAMES]
    groups: list[str] = []
    for number in range(3):
        members = {"member_entity_ids": [rng.choice(logins).auth["entity_id"]], "member_group_ids": rng.sample(groups, rng.randint(0, len(groups)))}
        groups.append(admin.write("identity/group", name=f"g{number}", **members, **random_identity(rng)).ok().data["id"])
    return logins


def random_question(rng: random.Random, namespace: str) -> Question:
    base, operations, depth = rng.choice([("kv", list(METHODS), 1), ("kv", list(METHODS), 2), (FOLDED, ["read", "delete"], 1), (SUDO, ["list"], 1)])
    operation = rng.choice(operations)
    data = {} if operation == "delete" else {rng.choice(["k", "limit"]): rng.choice("125")}
    return Question(operation, "/".join([namespace, base, *rng.choices(NAMES, k=depth)]), data, rng.choice([0, 0, 60]))


def really_allowed(root: Client, login: Login, question: Question) -> bool:
    operation, path, data, wrap_ttl = question
    if operation == "create":
        root.delete(path).ok()
    elif operation == "update":
        root.write(path, k="0").ok()
    body, query = (data, None) if METHODS[operation] == "POST" else (None, data)
    headers = {"X-Vault-Wrap-TTL": str(wrap_ttl)} if wrap_ttl else {}
    return root.within("", login.auth["client_token"]).request(METHODS[operation], path, body, query, headers).ok(200, 204, 403, 404).status != 403


def check(root: Client, login: Login, question: Question, principals: list[dict[str, Any]]) -> bool:
    allowed, auth = really_allowed(root, login, question), login.auth
    rows = [row for row in principals if row["namespace"] == login.namespace and (row["name"] == login.role or row.get("id") == auth["accessor"])]
    if allowed:
        assert len(rows) == (2 if auth["accessor"] else 1), (login, question)
    elif not question.path.startswith(login.namespace):
        assert not rows, (login, question)
        return False
    subject = {"accessor": auth["accessor"]} if auth["accessor"] else {"entity_id": auth["entity_id"], "policies": auth["token_policies"]}
    body = question._replace(path=question.path.removeprefix(login.namespace))._asdict()
    explained = root.write(f"{login.namespace}sys/policies/explain", **subject, **body).ok().data
    assert explained["allowed"] == allowed, (login, question, explained)
    for second in (row["second_path"] for row in rows if "second_path" in row and row["type"] == "token" and "condition" not in row):
        path = question.path.split("auth/")[0].removeprefix(login.namespace) + second["path"]
        assert root.write(f"{login.namespace}sys/policies/explain", **subject, operation=second["operation"], path=path).ok().data["allowed"]
    assert allowed or all("condition" in row or "second_path" in row for row in rows) or explained["restricted"], (login, question, rows)
    return allowed


@pytest.mark.parametrize("seed", SEEDS)
def test_explain_agrees_with_real_requests_and_who_can_misses_nobody(root: Client, seed: int) -> None:
    rng, parent, child = random.Random(seed), f"seed{seed}", f"seed{seed}/child"
    root.write(f"sys/namespaces/{parent}").ok()
    root.write(f"{parent}/sys/namespaces/child").ok()
    logins = populate(rng, root.within(parent), ["", "child/", "+/"]) + populate(rng, root.within(child), [""])
    outcomes: set[bool] = set()
    for _ in range(40):
        question = random_question(rng, rng.choice([parent, child, child]))
        principals = root.write("sys/policies/who-can", operation=question.operation, path=question.path).ok().data["principals"]
        outcomes.update(check(root, login, question, principals) for login in logins)
    assert outcomes == {True, False}
