# SPDX-License-Identifier: Apache-2.0
"""outlives_token: a credential belongs to the caller's entity, and not to the token that has requested it."""
import contextlib
import json
import pathlib
import subprocess
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from lib import aws_secrets, rotation
from lib.client import Answer, Client
from lib.databases import PostgreSQL
from lib.moto import Moto
from lib.process import wait_for
from lib.production import NAMESPACE, Production
from lib.running import Run, client_env
from lib.terminal import Terminal

pytestmark = pytest.mark.coffer_only
IAM_USER = {"credential_type": "iam_user", "policy_document": json.dumps(aws_secrets.EC2_ONLY)}
SESSION = {"credential_type": "federation_token", "policy_document": json.dumps(aws_secrets.EC2_ONLY)}
POLICY = 'path "+/creds/*" { capabilities = ["read"] }'
PATIENCE_S = 40


class Scene:
    """A mount with the roles `bound`, and `free` and `other` with outlives_token; and people who read their credentials."""

    def __init__(self, production: Production, path: str, role: dict[str, Any], works: Callable[[Answer], bool]) -> None:
        self.production, self.admin, self.path, self.works = production, production.admin, path, works
        self.admin.write(f"{path}/roles/bound", **role).ok(204)
        for name in ("free", "other"):
            self.admin.write(f"{path}/roles/{name}", **role, outlives_token=True, max_ttl="2h").ok(204)
        self.admin.write("sys/policies/acl/reader", policy=POLICY).ok(204)
        self.admin.write(f"sys/auth/{path}", type="userpass").ok(204)

    def log_in(self, name: str = "ann", **token: object) -> tuple[Client, dict[str, Any]]:
        self.admin.write(f"auth/{self.path}/users/{name}", password="secret", token_policies="reader", **token).ok(204)
        auth = self.admin.write(f"auth/{self.path}/login/{name}", password="secret").ok(200).auth
        return self.admin.within(NAMESPACE, auth["client_token"]), auth

    def issue(self, client: Client, role: str = "free") -> Answer:
        return client.read(f"{self.path}/creds/{role}").ok(200)

    def look_up(self, credential: Answer) -> Answer:
        return self.admin.write("sys/leases/lookup", lease_id=credential.lease_id)

    def wait_dead(self, credential: Answer) -> None:
        wait_for("its lease is gone", lambda: self.look_up(credential).status == 400, PATIENCE_S)
        assert not self.works(credential)

    def is_alive(self, credential: Answer) -> bool:
        return self.look_up(credential).ok(200).data["ttl"] > 0 and self.works(credential)

    def cli(self, *words: object) -> subprocess.CompletedProcess[str]:
        cluster = self.production.cluster
        done = cluster.leader().cli(*words, token=cluster.root_token, env={"VAULT_NAMESPACE": NAMESPACE})
        assert done.returncode == 0, done.stdout + done.stderr
        return done


@pytest.fixture(scope="module")
def postgresql() -> Iterator[PostgreSQL]:
    with contextlib.closing(PostgreSQL()) as made:
        yield made


def database_scene(production: Production, path: str, database: PostgreSQL) -> Scene:
    rotation.Mount(production.admin, path, database)
    role = {"db_name": "db", "creation_statements": database.creation, "default_ttl": "1h"}
    return Scene(production, path, role, lambda credential: database.may(**credential.data))


def aws_scene(production: Production, path: str, moto: Moto) -> Scene:
    mount = aws_secrets.Mount(production.admin, moto, path)
    return Scene(production, path, {**IAM_USER, "ttl": "1h"}, lambda credential: mount.ec2(credential) == "yes")


@pytest.fixture(params=[(database_scene, "postgresql"), (aws_scene, "moto")], ids=["database", "aws"])
def make_scene(request: pytest.FixtureRequest, unique: str) -> Callable[[Production], Scene]:
    make, target = request.param
    return lambda production: make(production, unique, request.getfixturevalue(target))


@pytest.fixture
def scene(shared_production: Production, make_scene: Callable[[Production], Scene]) -> Scene:
    return make_scene(shared_production)


@pytest.fixture
def db(shared_production: Production, unique: str, postgresql: PostgreSQL) -> Scene:
    return database_scene(shared_production, unique, postgresql)


# ---- Its life ----

@pytest.mark.parametrize("end", ["expiry", "revoke-self"])
def test_a_credential_works_after_its_token_has_ended(scene: Scene, end: str) -> None:
    client, _ = scene.log_in(token_ttl="1h")
    free, bound = scene.issue(client), scene.issue(client, "bound")
    if end == "expiry":
        client.write("auth/token/renew-self", increment=1).ok(200)
    else:
        client.write("auth/token/revoke-self").ok(204)
    scene.wait_dead(bound)
    assert scene.is_alive(free)


def test_a_new_leader_ends_it_by_its_ttl_its_id_its_prefix_its_entity_and_its_mount(production: Production, make_scene: Callable[[Production], Scene]) -> None:
    scene = make_scene(production)
    (ann, auth), (bob, _) = scene.log_in("ann"), scene.log_in("bob")
    anns, bound = scene.issue(ann), scene.issue(bob, "bound")
    by_ttl, by_id, by_mount, by_prefix = (scene.issue(bob, role) for role in ("free", "free", "free", "other"))
    for client in (ann, bob):
        client.write("auth/token/revoke-self").ok(204)
    scene.wait_dead(bound)
    production.cluster.kill_leader()
    scene.admin = production.cluster.wait_leader().client(scene.admin.token).within(NAMESPACE)
    ends = [(by_ttl, lambda: scene.admin.write("sys/leases/renew", lease_id=by_ttl.lease_id, increment=1).ok(200)),
            (by_id, lambda: scene.admin.write("sys/leases/revoke", lease_id=by_id.lease_id).ok()),
            (by_prefix, lambda: scene.admin.write(f"sys/leases/revoke-prefix/{scene.path}/creds/other").ok()),
            (anns, lambda: scene.cli("entity", "revoke", auth["entity_id"])),
            (by_mount, lambda: scene.admin.delete(f"sys/mounts/{scene.path}").ok())]
    for credential, end in ends:
        assert scene.is_alive(credential)
        end()
        scene.wait_dead(credential)


def test_a_batch_token_neither_shortens_it_nor_keeps_it_from_being_renewed(db: Scene) -> None:
    client, auth = db.log_in(token_type="batch", token_ttl="5m")
    free, bound = db.issue(client), db.issue(client, "bound")
    assert (free.json["lease_duration"], free.json["renewable"]) == (3600, True)
    assert bound.json["lease_duration"] <= 300 and not bound.json["renewable"]
    db.cli("entity", "revoke", auth["entity_id"])
    db.wait_dead(free)


def test_the_last_use_of_a_token_gets_one_without_a_warning(db: Scene) -> None:
    client, _ = db.log_in(token_num_uses=1, token_ttl="5m")
    free = db.issue(client)
    client.read("auth/token/lookup-self").refused(403)
    assert not free.json["warnings"] and db.is_alive(free)


@pytest.mark.parametrize("later", [0, "600h"])
def test_it_keeps_its_maximum_ttl_when_its_role_loses_or_raises_that(db: Scene, later: int | str) -> None:
    free = db.issue(db.log_in()[0])
    db.admin.write(f"{db.path}/roles/free", outlives_token=False, max_ttl=later).ok(204)
    assert 3600 < db.admin.write("sys/leases/renew", lease_id=free.lease_id, increment="9h").ok(200).json["lease_duration"] <= 7200


def test_the_lease_of_an_aws_session_outlives_its_token_too(shared_production: Production, unique: str, moto: Moto) -> None:
    scene = aws_scene(shared_production, unique, moto)
    scene.admin.write(f"{unique}/roles/session", **SESSION, outlives_token=True, max_ttl="1h").refused(400, "needs a max_sts_ttl")
    scene.admin.write(f"{unique}/roles/session", **SESSION, outlives_token=True, max_sts_ttl="1h").ok(204)
    client, _ = scene.log_in()
    session, bound = scene.issue(client, "session"), scene.issue(client, "bound")
    client.write("auth/token/revoke-self").ok(204)
    scene.wait_dead(bound)
    assert scene.look_up(session).ok(200).data["outlives_token"] is True


# ---- What it needs ----

def test_it_needs_a_maximum_ttl_and_a_caller_with_an_entity(scene: Scene) -> None:
    scene.admin.write(f"{scene.path}/roles/bound", outlives_token=True).refused(400, "outlives_token needs a max_ttl")
    scene.admin.write(f"{scene.path}/roles/free", max_ttl=0).refused(400, "outlives_token needs a max_ttl")
    scene.admin.read(f"{scene.path}/creds/free").refused(400, "needs a token with an entity")
    scene.admin.list(f"sys/leases/lookup/{scene.path}/creds/free").refused(404)
    assert scene.admin.read(f"{scene.path}/roles/free").data["outlives_token"] is True
    scene.admin.write(f"{scene.path}/roles/free", outlives_token=False).ok(204)
    assert "outlives_token" not in scene.admin.read(f"{scene.path}/roles/free").data
    assert scene.works(scene.issue(scene.admin))


# ---- Finding it ----

def test_lookups_and_the_report_on_a_leaked_token_name_it(db: Scene) -> None:
    client, auth = db.log_in()
    free, bound = db.issue(client), db.issue(client, "bound")
    assert "outlives_token" not in db.look_up(bound).ok(200).data
    client.write("auth/token/revoke-self").ok(204)
    seen = db.look_up(free).ok(200).data
    assert (seen["outlives_token"], seen["entity_id"]) == (True, auth["entity_id"])
    found = db.cli("lease", "find", free.data["username"]).stdout
    assert "outlives_token" in found and auth["entity_id"] in found and "token revoke" not in found
    search = [f"-value={auth['accessor']}", "-to-rotate", db.production.cluster.leader().audit_file]
    rows = json.loads(db.cli("audit", "search", "-format=json", *search).stdout)["independent"]
    assert [(row["type"], row["id"], row["outlives_token"]) for row in rows] == [("lease", free.lease_id, True)]
    report = db.cli("audit", "search", *search).stdout
    assert "coffer entity revoke" in report and free.lease_id in report and bound.lease_id not in report


# ---- The command line ----

def test_coffer_run_ends_it_although_it_has_logged_in_by_itself_and_may_only_renew_leases(db: Scene, tmp_path: pathlib.Path) -> None:
    db.log_in()
    (tmp_path / "password").write_text("secret")
    env = client_env(db.production.cluster.leader(), tmp_path, None) | {"VAULT_NAMESPACE": NAMESPACE}
    with Run(env, "-method=userpass", f"-login=mount={db.path}", "-login=username=ann", "-login=password=@password",
             f"-secret={db.path}/creds/free") as run:
        run.ask("echo $PGUSER")
        [lease] = db.admin.list(f"sys/leases/lookup/{db.path}/creds/free").ok(200).data["keys"]
        assert run.finish() == 0 and run.errors() == ""
    wait_for("its lease is gone", lambda: db.admin.write("sys/leases/lookup", lease_id=f"{db.path}/creds/free/{lease}").status == 400)


def test_coffer_run_warns_if_two_database_secrets_set_the_same_variables(db: Scene, tmp_path: pathlib.Path) -> None:
    env = client_env(db.production.cluster.leader(), tmp_path, db.log_in()[1]["client_token"]) | {"VAULT_NAMESPACE": NAMESPACE}
    for second, warns in (f"-secret={db.path}/creds/bound", True), (f"-env=OTHER=coffer://{db.path}/creds/bound#username", False):
        with Run(env, f"-secret={db.path}/creds/free", second) as run:
            assert run.finish() == 0 and ("overwrites the user and password" in run.errors()) == warns


def test_finding_and_revoking_a_token_name_the_exception(db: Scene) -> None:
    token, cluster = db.log_in()[1]["client_token"], db.production.cluster
    assert "outlives_token" in db.cli("lease", "find", token).stdout
    with Terminal(cluster.leader(), "token", "revoke", token, token=cluster.root_token, env={"VAULT_NAMESPACE": NAMESPACE}) as terminal:
        assert "outlives_token" in terminal.finish()[1]
    assert db.cli("token", "revoke", token).stderr == ""
