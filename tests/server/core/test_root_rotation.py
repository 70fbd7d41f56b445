# SPDX-License-Identifier: Apache-2.0
"""Rotation of the root credentials that mounts use for AWS, databases and LDAP, both on request and on a schedule."""
import concurrent.futures
import contextlib
import pathlib
import time
from collections.abc import Iterator

import pytest

from lib import aws_auth, aws_secrets, database_mounts
from lib.aws_secrets import own_keys
from lib.certs import Authority
from lib.client import Answer, Client, NoAnswer
from lib.databases import KINDS, PostgreSQL
from lib.databases import PASSWORD as DATABASE_PASSWORD
from lib.moto import Moto
from lib.node import Node
from lib.process import wait_for
from lib.rotation import DAY, due_in_s, restart, started, timers
from lib.slapd import BASE, PASSWORD, SERVICE, Slapd
from lib.strict_iam import StrictIam

pytestmark = pytest.mark.coffer_only
FIELDS = {"rotation_period": 0, "rotation_schedule": "", "rotation_window": 0, "disable_automated_rotation": False}


def rotations(node: Node) -> int:
    return node.process.text().count("rotated a root credential")


# ---- The fields ----

@pytest.fixture(params=["aws", "database", "auth/aws", "auth/ldap"])
def config(request, root: Client, unique: str) -> Iterator[str]:
    """The path of a configuration that has a credential for an unreachable service."""
    nowhere = "http://127.0.0.1:9"
    key = {"access_key": "AKIAX", "secret_key": "s", "iam_endpoint": nowhere, "sts_endpoint": nowhere}
    mount, path, fields = {
        "aws": (f"mounts/{unique}", f"{unique}/config/root", key),
        "database": (f"mounts/{unique}", f"{unique}/config/db", {
            "plugin_name": "postgresql-database-plugin", "connection_url": "postgresql://{{username}}:{{password}}@127.0.0.1:9/x",
            "username": "u", "password": "p", "verify_connection": False}),
        "auth/aws": (f"auth/{unique}", f"auth/{unique}/config/client", key),
        "auth/ldap": (f"auth/{unique}", f"auth/{unique}/config", {"url": "ldap://127.0.0.1:9", "binddn": "cn=u", "bindpass": "p"}),
    }[request.param]
    root.write(f"sys/{mount}", type=request.param.removeprefix("auth/")).ok(204)
    root.write(path, **fields).ok(204)
    yield path
    root.delete(f"sys/{mount}").ok(204)
    assert timers(root, path) == []


def write(root: Client, path: str, **fields: object) -> Answer:
    return root.write(path, **fields, **({"verify_connection": False} if path.endswith("/db") else {}))


def shown(root: Client, path: str) -> tuple:
    data = root.read(path).ok(200).data
    return tuple(data.get(name, unset) for name, unset in FIELDS.items())


def test_a_period_and_a_schedule_replace_each_other_and_can_be_suspended(root: Client, config: str) -> None:
    before = root.read(config).data
    write(root, config, rotation_period="2400h").ok(204)
    assert shown(root, config) == (100 * DAY, "", 0, False) and due_in_s(root, config) > 99 * DAY
    write(root, config, rotation_schedule="0 4 * * *", rotation_window="2h").ok(204)
    assert shown(root, config) == (0, "0 4 * * *", 7200, False) and due_in_s(root, config) <= DAY
    write(root, config, disable_automated_rotation=True).ok(204)
    assert shown(root, config) == (0, "0 4 * * *", 7200, True) and timers(root, config) == []
    write(root, config, disable_automated_rotation=False, rotation_schedule="").ok(204)
    assert shown(root, config) == (0, "", 0, False) and timers(root, config) == []
    assert {name: value for name, value in root.read(config).data.items() if name not in FIELDS} == before
    write(root, config, rotation_period="1h").ok(204)  # so the fixture disables the mount while a rotation is scheduled


def test_a_rotation_that_cannot_be_is_refused(root: Client, config: str) -> None:
    nothing_to_rotate = {"root": "access_key", "client": "access_key", "db": "username", "config": "bindpass"}[config.rpartition("/")[2]]
    for fields, why in [({"rotation_period": 4}, "5 seconds or more"),
                        ({"rotation_period": 60, "rotation_schedule": "@daily"}, "mutually exclusive"),
                        ({"rotation_period": 60, "rotation_window": 3600}, "rotation_window is invalid"),
                        ({"rotation_schedule": "0 0 31 2 *"}, "could not parse"),
                        ({"rotation_schedule": "@daily", "rotation_window": 60}, "3600 seconds or more"),
                        ({"rotation_period": 60, nothing_to_rotate: ""}, "automatic rotation is not possible")]:
        write(root, config, **fields).refused(400, why)
    assert timers(root, config) == [] and "rotation_period" not in root.read(config).data


# ---- AWS ----

def test_the_aws_key_is_rotated_when_due_and_the_old_one_lasts_for_requests_under_way(nodes, moto: Moto) -> None:
    node = started(nodes)
    aws = aws_secrets.Mount(node.root, moto, "aws")
    aws.role().ok(204)
    node.root.write("aws/config/root", rotation_period="24h").ok(204)
    assert due_in_s(node.root, "aws/config/root") > DAY - 60 and own_keys(moto) == {moto.access_key}
    restart(node, DAY)
    wait_for("it is rotated", lambda: rotations(node) == 1)
    new = node.root.read("aws/config/root").data["access_key"]
    assert new != moto.access_key and own_keys(moto) == {moto.access_key, new}
    assert due_in_s(node.root, "aws/config/root") > DAY - 60
    restart(node, DAY + 200)
    wait_for("the old key is deleted", lambda: own_keys(moto) == {new})
    assert node.root.read("aws/config/root").data["access_key"] == new


def test_the_key_of_the_auth_method_is_rotated_on_request_and_when_due(server: Node, root: Client, moto: Moto, unique: str) -> None:
    aws = aws_auth.Mount(server, moto, unique)
    first = root.write(f"{aws.path}/config/rotate-root").ok(200).data["access_key"]
    assert own_keys(moto) == {first} != {moto.access_key}
    root.write(f"{aws.path}/config/client", rotation_period="5s").ok(204)
    wait_for("it is rotated", lambda: server.process.text().count(f"rotated a root credential of {aws.path}/"))
    second = root.read(f"{aws.path}/config/client").data["access_key"]
    aws.role(aws.user("ann")[0]).ok(204)  # writing the role looks the user up in IAM
    root.delete(f"sys/auth/{unique}").ok(204)
    assert own_keys(moto) == {second} != {first}


def test_a_new_key_is_stored_only_once_iam_accepts_it(nodes, moto: Moto, faulty_moto: StrictIam) -> None:
    node = nodes.node()
    node.start()
    aws_secrets.Mount(node.ready().root, moto, "aws", faulty_moto.url)
    faulty_moto.on("GetUser", "pass")
    faulty_moto.on("GetUser", "InvalidClientTokenId")
    faulty_moto.on("GetUser", "AccessDenied")
    node.root.write("aws/config/rotate-root").refused(400, "trying the new access key: AccessDenied")
    wait_for("the new key is deleted", lambda: own_keys(moto) == {moto.access_key})
    assert node.root.read("aws/config/root").data["access_key"] == moto.access_key


@pytest.mark.parametrize("point", ["aws.before_root_key", "aws.after_create_key", "aws.after_store_root_key"])
def test_a_death_amid_an_automatic_rotation_leaves_one_aws_key_that_works(nodes, moto: Moto, point: str) -> None:
    node = started(nodes, f"{point}=kill")
    aws = aws_secrets.Mount(node.root, moto, "aws")
    aws.role(credential_type="session_token").ok(204)
    node.root.write("aws/config/root", rotation_period="5s").ok(204)
    wait_for("it is dead", lambda: not node.process.is_running())
    restart(node, 0)
    node.wait_active()
    key = node.root.read("aws/config/root").data["access_key"]
    assert (key != moto.access_key) == (point == "aws.after_store_root_key")
    wait_for("there is no other key", lambda: own_keys(moto) == {key})
    node.root.read("aws/creds/r").ok(200)
    assert len(timers(node.root, "aws/config/root")) == 1


def test_a_failing_rotation_is_logged_and_retried_and_the_old_key_stays(server: Node, root: Client, moto: Moto, unique: str) -> None:
    aws_secrets.Mount(root, moto, unique)
    second = moto.iam.create_access_key(UserName="coffer")["AccessKey"]["AccessKeyId"]
    root.write(f"{unique}/config/root", rotation_period="5s").ok(204)
    wait_for("it is logged", lambda: f"automatic root rotation in {unique}/ failed: Error creating the new access key: LimitExceeded"
             in server.process.text())
    assert own_keys(moto) == {moto.access_key, second}
    moto.iam.delete_access_key(UserName="coffer", AccessKeyId=second)
    wait_for("it is rotated", lambda: f"rotated a root credential of {unique}/" in server.process.text())
    root.delete(f"sys/mounts/{unique}").ok(204)


# ---- Databases ----

def die_when_due(node: Node, point: str) -> None:
    with contextlib.suppress(NoAnswer):  # the node may die before it answers the unseal request
        restart(node, DAY, f"{point}=kill")
    wait_for("it is dead", lambda: not node.process.is_running())


@pytest.mark.parametrize("kind", KINDS, ids=lambda kind: kind.kind)
def test_the_database_password_is_rotated_when_due_though_the_node_dies_at_each_step(nodes, kind: type) -> None:
    database = kind()
    try:
        node = started(nodes)
        database_mounts.configure(node.root, "database", database, rotation_period="24h")
        due_in_s(node.root, "database/config/db")
        die_when_due(node, "database.before_rotate")
        assert database.may("admin", DATABASE_PASSWORD)
        die_when_due(node, "database.after_rotate")
        assert not database.may("admin", DATABASE_PASSWORD)
        restart(node, DAY + 60)
        wait_for("it is finished", lambda: rotations(node) == 1)
        assert due_in_s(node.root, "database/config/db") > DAY - 60
        node.root.read("database/creds/app").ok(200)
        node.root.delete("database/config/db").ok(204)
        assert timers(node.root, "database/config/db") == []
    finally:
        database.close()


def test_a_request_that_a_rotation_overtakes_logs_in_with_the_new_password(nodes, tmp_path: pathlib.Path) -> None:
    database, gate = PostgreSQL(), tmp_path / "gate"
    gate.touch()
    try:
        node = started(nodes, f"database.before_log_in=hold:{gate}@1")
        database_mounts.configure(node.root, "database", database, verify_connection=False)
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            slow = pool.submit(node.client(node.keys.root_token).read, "database/creds/app")
            wait_for("it is held", lambda: 'coffer_target_running{target="database/config/db"} 1'
                     in node.root.read("sys/metrics", format="prometheus").raw.decode())
            node.root.write("database/rotate-root/db").ok(204)
            gate.unlink()
            slow.result().ok(200)
    finally:
        gate.unlink(missing_ok=True)
        database.close()


# ---- LDAP ----

@pytest.fixture
def slapd(authority: Authority) -> Iterator[Slapd]:
    made = Slapd(authority, ["ann", "coffer"], {"dev": ["ann"]})
    yield made
    made.close()


def enable_ldap(root: Client, name: str, slapd: Slapd, **more: object) -> None:
    root.write(f"sys/auth/{name}", type="ldap").ok(204)
    root.write(f"auth/{name}/config", **{"url": slapd.url, "userdn": f"ou=People,{BASE}", "userattr": "uid", "groupdn": f"ou=Groups,{BASE}",
                                         "binddn": slapd.dn("coffer"), "bindpass": PASSWORD, **more}).ok(204)


def log_in(node: Node, mount: str = "ldap", namespace: str | None = None) -> Answer:
    return node.client().within(namespace).write(f"auth/{mount}/login/ann", password=PASSWORD)


def test_logins_go_on_while_the_bind_password_is_rotated(server: Node, root: Client, slapd: Slapd, unique: str) -> None:
    enable_ldap(root, unique, slapd)
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        logins = [pool.submit(log_in, server, unique) for _ in range(60)]
        while not logins[-1].done():
            root.write(f"auth/{unique}/config/rotate-root").ok(204)
            time.sleep(0.2)
    assert [login.result().errors for login in logins if login.result().status != 200] == []
    assert not slapd.may(slapd.dn("coffer"), PASSWORD)
    assert "bindpass" not in str(root.read(f"auth/{unique}/config").data)


def test_the_new_bind_password_follows_the_password_policy(root: Client, slapd: Slapd, unique: str) -> None:
    root.write(f"sys/policies/password/{unique}", policy='length = 12\nrule "charset" { charset = "a" }').ok(204)
    enable_ldap(root, unique, slapd, password_policy=unique)
    root.write(f"auth/{unique}/config/rotate-root").ok(204)
    assert slapd.may(slapd.dn("coffer"), "a" * 12)


def test_a_password_change_that_the_directory_refuses_changes_nothing(server: Node, root: Client, slapd: Slapd, unique: str) -> None:
    enable_ldap(root, unique, slapd, binddn=SERVICE)  # this DN's password is set in slapd's configuration file
    root.write(f"auth/{unique}/config/rotate-root").refused(400, "LDAP password change failed")
    log_in(server, unique).ok(200)
    root.write(f"auth/{unique}/config", bindpass="").ok(204)
    root.write(f"auth/{unique}/config/rotate-root").refused(400, "no binddn and bindpass")


@pytest.mark.parametrize("point", ["ldap.before_rotate", "ldap.after_rotate"])
def test_a_death_amid_a_rotation_of_the_bind_password_locks_nobody_out(nodes, slapd: Slapd, point: str) -> None:
    node = started(nodes, f"{point}=kill")
    enable_ldap(node.root, "ldap", slapd)
    with pytest.raises(NoAnswer):
        node.root.write("auth/ldap/config/rotate-root")
    restart(node, 0)
    node.wait_active()
    node.root.write("auth/ldap/config", bindpass=PASSWORD).ok(204)  # like a tool that rewrites the whole configuration
    log_in(node).ok(200)
    node.root.write("auth/ldap/config/rotate-root").ok(204)
    assert not slapd.may(slapd.dn("coffer"), PASSWORD)
    log_in(node).ok(200)


def test_a_missed_time_is_made_up_for_only_within_the_window(nodes, slapd: Slapd) -> None:
    node = started(nodes)
    due = time.gmtime(time.time() + DAY // 2)
    enable_ldap(node.root, "ldap", slapd, rotation_schedule=f"{due.tm_min} {due.tm_hour} * * *", rotation_window="1h")
    due_in_s(node.root, "auth/ldap/config")
    restart(node, DAY // 2 + 7200)
    node.wait_active()
    assert DAY - 7400 < due_in_s(node.root, "auth/ldap/config") < DAY - 7000 and slapd.may(slapd.dn("coffer"), PASSWORD)
    restart(node, DAY + DAY // 2 + 1800)
    wait_for("it is rotated", lambda: rotations(node) == 1)
    assert not slapd.may(slapd.dn("coffer"), PASSWORD)
    log_in(node).ok(200)


def test_rotation_follows_a_mount_that_is_moved_and_does_not_hold_up_its_namespace(nodes, slapd: Slapd) -> None:
    node = started(nodes)
    root = node.root
    enable_ldap(root, "ldap", slapd, rotation_period="24h")
    root.write("sys/namespaces/team").ok(200)
    root.write("sys/leases/revoke-prefix/auth/ldap").ok(204)
    for source, target in [("auth/ldap", "auth/moved"), ("auth/moved", "team/auth/there")]:
        move = root.write("sys/remount", **{"from": source, "to": target}).ok(200).data["migration_id"]
        wait_for("it is moved", lambda move=move: root.read(f"sys/remount/status/{move}").data["migration_info"]["status"] == "success")
    restart(node, DAY + 60)
    wait_for("it is rotated", lambda: "rotated a root credential of team/auth/there/" in node.process.text())
    assert not slapd.may(slapd.dn("coffer"), PASSWORD)
    log_in(node, "there", "team").ok(200)
    node.root.delete("sys/namespaces/team").ok(200, 204)
    wait_for("the namespace is gone", lambda: node.root.read("sys/namespaces/team").status == 404)


def test_a_mount_can_be_disabled_before_its_new_timer_has_run_once(nodes, tmp_path) -> None:
    hold = tmp_path / "hold"
    hold.touch()
    node = nodes.node(env={"COFFER_FAILPOINTS": f"revoke.before=hold:{hold}@1"})
    node.start()
    root = node.ready().root
    root.write("sys/mounts/aws", type="aws").ok(204)
    root.write("aws/config/root", access_key="AKIAX", secret_key="s", iam_endpoint="http://127.0.0.1:9", rotation_period="1h").ok(204)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        disabling = pool.submit(root.delete, "sys/mounts/aws")
        wait_for("the mount serves no more", lambda: root.read("aws/config/root").status == 404)
        hold.unlink()
        disabling.result().ok(204)
