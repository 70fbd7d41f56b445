# SPDX-License-Identifier: Apache-2.0
"""Rotation of database passwords, verified by logging in."""
import concurrent.futures
import contextlib
import os
import pathlib
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from lib import settings
from lib.client import Answer, Client, NoAnswer
from lib.databases import KINDS, PASSWORD, Database, PgBouncer, PostgreSQL
from lib.node import Node
from lib.process import wait_for
from lib.production import Production
from lib.rotation import DAY, Mount, due_in_s, restart, started

pytestmark = pytest.mark.coffer_only
NO_CHANGE = "SELECT '{{password}}'"
# MariaDB has no RETAIN CURRENT PASSWORD.
RETAINING = "ALTER USER '{{name}}' IDENTIFIED BY '{{password}}' /*!80014 RETAIN CURRENT PASSWORD */"


class GermanPostgreSQL(PostgreSQL):
    def make(self) -> None:
        super().make()
        subprocess.run(["localedef", "-i", "de_DE", "-f", "UTF-8", self.folder / "de_DE.UTF-8"], check=True)

    def server(self) -> list[str]:
        return ["env", f"LOCPATH={self.folder}", *super().server(), "-c", "lc_messages=de_DE.UTF-8"]


@pytest.fixture(scope="module")
def postgresql() -> Iterator[Database]:
    with contextlib.closing(KINDS[0]()) as made:
        yield made


@pytest.fixture(scope="module")
def mariadb() -> Iterator[Database]:
    with contextlib.closing(KINDS[1]()) as made:
        yield made


@pytest.fixture
def admin(shared_production: Production) -> Client:
    return shared_production.at_standby(shared_production.admin)


@pytest.fixture
def mount(admin: Client, unique: str, postgresql: Database) -> Mount:
    return Mount(admin, unique, postgresql)


def in_parallel(n: int, write: Callable[[int], Answer]) -> None:
    with concurrent.futures.ThreadPoolExecutor(10) as pool:
        assert [answer.errors for answer in pool.map(write, range(n)) if answer.status != 204] == []


def revive(node: Node, later_s: int = 0) -> None:
    restart(node, later_s)
    node.wait_active()


# ---- One at a time ----

@pytest.mark.sanitized
def test_overlapping_root_rotations_of_a_shared_login_lock_nobody_out(mount: Mount) -> None:
    mount.connect("twin")
    for _ in range(3):
        in_parallel(10, lambda i: mount.write("rotate-root/" + ("db", "twin")[i % 2]))
        assert mount.issues("db") and mount.issues("twin")
    assert not mount.database.may(mount.login, PASSWORD)


def test_overlapping_static_rotations_leave_a_password_that_logs_in(mount: Mount) -> None:
    mount.static_role().ok(204)
    for _ in range(3):
        in_parallel(10, lambda _: mount.write("rotate-role/app"))
        assert mount.database.may(*mount.static())


def test_a_slow_rotation_does_not_undo_later_ones(nodes: Any, postgresql: Database, unique: str, tmp_path: pathlib.Path) -> None:
    gate = tmp_path / "gate"
    gate.touch()
    node = started(nodes, f"database.before_rotate=hold:{gate}@1")
    mount = Mount(node.root, unique, postgresql)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        slow = pool.submit(mount.write, "rotate-root/db")
        wait_for("the first is held", lambda: gate.stat().st_size)
        later = pool.submit(lambda: [mount.write("rotate-root/db").status for _ in range(2)])
        concurrent.futures.wait([later], timeout=2)  # give the later rotations a chance to overtake the first
        gate.unlink()
        assert [slow.result().status, *later.result()] == [204] * 3
    assert mount.issues() and "former password" not in node.process.text()


def test_static_roles_written_ten_at_a_time_all_succeed(mount: Mount) -> None:
    n = int(os.environ.get("COFFER_STATIC_ROLES", "100"))
    mount.database.do(";".join(f"CREATE ROLE {mount.user}_{i} LOGIN" for i in range(n)))
    in_parallel(n, lambda i: mount.static_role(f"r{i}", username=f"{mount.user}_{i}"))
    assert all(mount.database.may(*mount.static(f"r{i}")) for i in range(0, n, 10))


def test_of_roles_created_at_once_for_one_user_only_one_gets_it(mount: Mount) -> None:
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        statuses = list(pool.map(lambda i: mount.static_role(f"r{i}").status, range(6)))
    assert sorted(statuses) == [204] + [400] * 5 and mount.database.may(*mount.static(f"r{statuses.index(204)}"))


# ---- The new password is tried ----

def test_mysql_rotates_the_account_that_coffer_logs_in_as(admin: Client, mariadb: Database, unique: str) -> None:
    mount = Mount(admin, unique, mariadb)
    account = f"{mount.login}@'127.0.0.1'"
    mariadb.do(f"CREATE USER {account} IDENTIFIED BY '{PASSWORD}'; GRANT ALL ON *.* TO {account} WITH GRANT OPTION")
    mount.write("reset/db").ok(204)
    mount.write("rotate-root/db").ok(204)
    assert not mariadb.may(mount.login, PASSWORD) and mount.issues()


def test_a_static_rotation_of_the_wrong_mysql_account_keeps_the_working_password(admin: Client, mariadb: Database, unique: str) -> None:
    mount = Mount(admin, unique, mariadb)
    mount.static_role().ok(204)
    before = mount.static()
    mariadb.do(f"CREATE USER {mount.user}@'127.0.0.1' IDENTIFIED BY '{before[1]}'")
    mount.write("rotate-role/app").refused(400, "only the old password logs in")
    assert mariadb.may(*mount.static())
    mount.static_role(rotation_statements="ALTER USER '{{name}}'@'127.0.0.1' IDENTIFIED BY '{{password}}'").ok(204)
    mount.write("rotate-role/app").ok(204)
    assert mariadb.may(*mount.static()) and not mariadb.may(*before)


def test_root_statements_that_change_nothing_are_an_error(mount: Mount) -> None:
    mount.write("config/db", root_rotation_statements=NO_CHANGE).ok(204)
    mount.write("rotate-root/db").refused(400, "only the old password logs in")
    assert mount.issues()
    mount.write("config/db", root_rotation_statements=[]).ok(204)
    mount.write("rotate-root/db").ok(204)
    assert mount.issues() and not mount.database.may(mount.login, PASSWORD)


def test_a_user_that_cannot_log_in_from_coffer_is_rotated_with_a_warning(mount: Mount) -> None:
    mount.database.do(f"ALTER ROLE {mount.user} NOLOGIN")
    assert "not verified" in mount.static_role().ok(204).headers["X-Coffer-Warning"]
    assert "not verified" in mount.write("rotate-role/app").ok(204).headers["X-Coffer-Warning"]
    assert "not verified" in mount.read("static-creds/app").warnings[0]
    mount.static_role(verify_password=False).ok(204)
    assert "X-Coffer-Warning" not in mount.write("rotate-role/app").ok(204).headers
    mount.database.do(f"ALTER ROLE {mount.user} LOGIN")
    assert mount.database.may(*mount.static()) and not mount.read("static-creds/app").warnings


def test_a_role_that_the_database_refuses_leaves_nothing(mount: Mount) -> None:
    mount.static_role(username="missing").refused(400, "does not exist")
    assert mount.read("static-roles/app").status == mount.client.list(f"sys/leases/lookup/{mount.path}/static-roles").status == 404
    mount.static_role().ok(204)


@pytest.mark.sanitized
def test_a_password_that_fails_its_trial_is_handed_out_since_the_old_one_is_gone(mount: Mount) -> None:
    for change in lambda: mount.static_role(verify_password=True), lambda: mount.write("rotate-role/app"):
        mount.database.do(f"ALTER ROLE {mount.user} NOLOGIN")
        change().refused(400, "to verify the password")
        mount.database.do(f"ALTER ROLE {mount.user} LOGIN")
        assert mount.database.may(*mount.static()) and "not verified" in mount.read("static-creds/app").warnings[0]


def test_a_user_at_its_connection_limit_is_verified(mount: Mount) -> None:
    mount.static_role(verify_password=True).ok(204)
    mount.database.do(f"ALTER ROLE {mount.user} CONNECTION LIMIT 0")
    assert "X-Coffer-Warning" not in mount.write("rotate-role/app").ok(204).headers
    mount.database.do(f"ALTER ROLE {mount.user} CONNECTION LIMIT 1")
    assert mount.database.may(*mount.static())


def test_two_users_need_no_access_to_the_database_of_the_url(admin: Client, postgresql: Database, mariadb: Database, unique: str) -> None:
    postgresql.do("CREATE DATABASE closed")
    postgresql.do("REVOKE CONNECT ON DATABASE closed FROM PUBLIC")
    for database, url in (postgresql, postgresql.url.replace("/postgres?", "/closed?")), (mariadb, mariadb.url + "mysql"):
        mount = Mount(admin, unique + database.kind, database, connection_url=url, username="admin")
        mount.static_role(alternate_username=mount.second_user()).ok(204)
        first = mount.static()
        mount.write("rotate-role/app").ok(204)
        assert first[0] != mount.static()[0] and database.may(*first) and database.may(*mount.static())


def test_a_password_that_was_accepted_but_is_not_in_use_can_be_read_until_the_next_rotation(mount: Mount) -> None:
    second = mount.second_user()
    mount.database.do(f"ALTER ROLE {second} CONNECTION LIMIT 0")
    mount.static_role(alternate_username=second, disable_automated_rotation=True).ok(204)
    mount.write("rotate-role/app").refused(400, "too many connections")
    answer = mount.read("static-creds/app")
    assert mount.database.may(*mount.static()) and "next_password" in answer.warnings[0]
    staged = answer.data["next_username"], answer.data["next_password"]
    assert "too many connections" in mount.database.ask(*staged, "SELECT 1").stderr
    mount.static_role(verify_password=False).ok(204)
    mount.write("rotate-role/app").ok(204)
    mount.database.do(f"ALTER ROLE {second} CONNECTION LIMIT -1")
    assert mount.static()[0] == second and mount.database.may(*mount.static()) and not mount.database.may(*staged)


def test_a_role_whose_creation_is_interrupted_has_its_password(nodes: Any, postgresql: Database, unique: str) -> None:
    node = started(nodes, "database.after_static_create=kill")
    mount = Mount(node.root, unique, postgresql)
    with pytest.raises(NoAnswer):
        mount.static_role()
    revive(node)
    wait_for("the timer has finished it", lambda: mount.read("static-creds/app").status == 200)
    assert postgresql.may(*mount.static())


@pytest.fixture
def pooler(mount: Mount) -> Iterator[PgBouncer]:
    """With its own list of passwords, between `mount` and its database."""
    with contextlib.closing(PgBouncer(mount.database)) as made:
        made.learn(mount.login, PASSWORD)
        mount.connect("db", connection_url=mount.database.url.replace(str(mount.database.port), str(made.port)))
        yield made


@pytest.mark.parametrize("fields", [{}, {"verify_password": False}, {"rotation_statements": "ALTER USER {{name}} PASSWORD '{{password}}'"}])
def test_behind_a_pooler_clients_get_the_password_that_the_database_has(mount: Mount, pooler: PgBouncer, fields: dict) -> None:
    mount.static_role(**fields).ok(204)
    pooler.learn(*mount.static())
    answer = mount.write("rotate-role/app").ok(204)
    assert mount.database.may(*mount.static()) and ("X-Coffer-Warning" in answer.headers) == fields.get("verify_password", True)


def test_a_root_password_that_a_pooler_cannot_learn_is_taken_back(mount: Mount, pooler: PgBouncer) -> None:
    mount.write("rotate-root/db").refused(400, "only the old password logs in")
    pooler.restart()
    assert mount.issues()


@pytest.mark.parametrize(("fields", "failures"), [({}, 1), ({"verify_password": False}, 0)])
def test_trial_logins_do_not_pile_up_at_another_account(admin: Client, mariadb: Database, unique: str, fields: dict, failures: int) -> None:
    def refused_logins() -> int:
        return int(mariadb.do("SHOW GLOBAL STATUS LIKE 'Aborted_connects'")[1])

    mount, before = Mount(admin, unique, mariadb), refused_logins()
    mariadb.do(f"CREATE USER {mount.user}@'127.0.0.1' IDENTIFIED BY 'its own'")
    mount.static_role(**fields).ok(204)
    in_parallel(3, lambda _: mount.write("rotate-role/app"))
    mount.write("static-roles/app", rotation_period="2h").ok()  # changes nothing that could make a trial login work
    mount.write("rotate-role/app").ok(204)
    assert refused_logins() - before == failures


@pytest.mark.parametrize(("mode", "prefix"), [("", ""), ("NO_BACKSLASH_ESCAPES", ""), ("NO_BACKSLASH_ESCAPES", "SET sql_mode = '';")])
def test_passwords_with_backslashes_work_in_each_sql_mode(admin: Client, mariadb: Database, unique: str, mode: str, prefix: str) -> None:
    admin.write(f"sys/policies/password/{unique}", policy=r"""length = 12
        rule "charset" { charset = "n'" min-chars = 2 }
        rule "charset" { charset = "\\" min-chars = 3 }""").ok(204)
    mount = Mount(admin, unique, mariadb, password_policy=unique, connection_url=f"{mariadb.url}?sql_mode='{mode}'")
    mount.write("roles/db", creation_statements=[prefix + "SELECT '{{password}}' -- first", mariadb.creation]).ok(204)
    mount.write("rotate-root/db").ok(204)
    mount.static_role().ok(204)
    assert mount.issues() and mount.issues() and "\\" in mount.static()[1] and mariadb.may(*mount.static())


@pytest.mark.skipif(KINDS[1].kind != "mariadb", reason="only MariaDB")
def test_a_static_role_keeps_the_ed25519_plugin(admin: Client, mariadb: Database, unique: str) -> None:
    mount = Mount(admin, unique, mariadb)
    mariadb.do(f"""INSTALL SONAME 'auth_ed25519'; ALTER USER {mount.user} IDENTIFIED VIA ed25519 USING PASSWORD('old');
        REVOKE ALL, GRANT OPTION FROM {mount.login}; GRANT CREATE USER ON *.* TO {mount.login}; GRANT SELECT ON mysql.* TO {mount.login}""")
    mount.write("reset/db").ok(204)
    assert "X-Coffer-Warning" not in mount.static_role().ok(204).headers
    assert mariadb.may(*mount.static()) and mariadb.do(f"SELECT plugin FROM mysql.user WHERE User = '{mount.user}'") == ["ed25519"]


def test_trial_logins_are_made_again_once_they_can_reach_no_other_account(admin: Client, mariadb: Database, unique: str) -> None:
    mount = Mount(admin, unique, mariadb)
    mariadb.do(f"CREATE USER {mount.user}@'127.0.0.1' IDENTIFIED BY 'its own'")
    assert "not verified" in mount.static_role().ok(204).headers["X-Coffer-Warning"]
    mariadb.do(f"DROP USER {mount.user}@'127.0.0.1'")
    mount.write("rotate-role/app").ok(204)
    assert not mount.read("static-creds/app").warnings


def test_a_rotation_of_two_users_finishes_by_itself_once_the_password_logs_in(admin: Client, mariadb: Database, unique: str) -> None:
    mount = Mount(admin, unique, mariadb)
    mount.static_role(alternate_username=(second := mount.second_user())).ok(204)
    mariadb.do(f"CREATE USER {second}@'127.0.0.1' IDENTIFIED BY 'its own'")
    mount.write("rotate-role/app").refused(400, "retries this rotation by itself")
    mariadb.do(f"DROP USER {second}@'127.0.0.1'")
    wait_for("it is finished", lambda: mount.static()[0] == second, timeout=60)
    assert mariadb.may(*mount.static())


def test_a_namespace_with_a_static_role_is_deleted_and_leaves_its_password(server: Node, mariadb: Database, unique: str) -> None:
    server.root.write(f"sys/namespaces/{unique}").ok()
    mount = Mount(server.root.within(unique), unique, mariadb)
    mount.static_role().ok(204)
    login = mount.static()
    server.root.delete(f"sys/namespaces/{unique}").ok()
    wait_for("it is gone", lambda: server.root.read(f"sys/namespaces/{unique}").status == 404)
    assert mariadb.may(*login)


def changes_begun(mariadb: Database) -> int:
    return int(mariadb.do("SHOW GLOBAL STATUS LIKE 'Com_alter_user'")[-1])


def test_a_change_that_retains_the_current_password_is_not_queued_twice(server: Node, mariadb: Database, unique: str) -> None:
    mount = Mount(server.root, unique, mariadb)
    mount.static_role(rotation_statements=RETAINING).ok(204)
    before = mount.static()
    with mariadb.session("admin", PASSWORD) as backup:
        assert backup.ask("FLUSH TABLES WITH READ LOCK; SELECT 7") == "7"
        begun = changes_begun(mariadb)
        mount.write("rotate-role/app").refused(503)
        # MariaDB drops a waiting statement within a second once its client has gone, which may be before the retry.
        wait_for("there was a retry", lambda: "is still running" in server.process.text() or changes_begun(mariadb) > begun + 1)
        assert len(mariadb.do("SELECT id FROM information_schema.processlist WHERE info LIKE 'ALTER USER%'")) <= 1
    wait_for("it is finished", lambda: mount.static() != before, timeout=60)
    assert mariadb.may(*mount.static()) and mariadb.may(*before) == (mariadb.kind == "mysql")


def test_a_read_only_user_is_verified_although_the_url_asks_for_a_primary(mount: Mount) -> None:
    mount.connect("db", connection_url=mount.database.url + "&target_session_attrs=read-write")
    mount.database.do(f"ALTER ROLE {mount.user} SET default_transaction_read_only = on")
    assert "X-Coffer-Warning" not in mount.static_role(verify_password=True).ok(204).headers


def test_an_interrupted_rotation_that_retains_the_current_password_is_not_repeated(nodes: Any, mariadb: Database, unique: str) -> None:
    node = started(nodes, "database.after_static_rotate=kill")
    mount = Mount(node.root, unique, mariadb)
    mount.static_role(rotation_statements=RETAINING).ok(204)
    first = mount.static()
    with pytest.raises(NoAnswer):
        mount.write("rotate-role/app")
    changes = mariadb.do("SHOW GLOBAL STATUS LIKE 'Com_alter_user'")
    revive(node)
    wait_for("it is finished", lambda: mount.static() != first)
    assert mariadb.may(*mount.static()) and mariadb.do("SHOW GLOBAL STATUS LIKE 'Com_alter_user'") == changes


def test_an_interrupted_rotation_is_survived_in_any_language(nodes: Any) -> None:
    with contextlib.closing(GermanPostgreSQL()) as database:
        assert "fehlgeschlagen" in database.ask("admin", "wrong", "SELECT 1").stderr
        node = started(nodes, "database.after_rotate=kill")
        mount = Mount(node.root, "db", database)
        with pytest.raises(NoAnswer):
            mount.write("rotate-root/db")
        revive(node)
        assert mount.issues()


@pytest.mark.sanitized
def test_a_host_that_missed_the_rotation_is_reached_and_errors_name_every_host(mount: Mount) -> None:
    database, dead = mount.database, settings.free_port()
    mount.write("config/db", connection_url=database.url.replace("@", f"@127.0.0.1:{dead},")).ok(204)
    mount.write("rotate-root/db").ok(204)
    database.do(f"ALTER ROLE {mount.login} PASSWORD '{PASSWORD}'")
    assert mount.issues()
    mount.write("rotate-root/db").ok(204)
    assert mount.issues() and not database.may(mount.login, PASSWORD) and PASSWORD not in str(mount.read("config/db").data)
    database.do(f"ALTER ROLE {mount.login} PASSWORD 'unknown'")
    error, = mount.write("reset/db").errors
    assert f"port {dead}" in error and f"port {database.port}" in error


def test_a_deleted_connection_still_revokes_after_its_login_was_rotated(mount: Mount) -> None:
    mount.connect("twin")
    user = mount.read("creds/twin").ok(200)
    mount.client.delete(f"{mount.path}/config/twin").ok(204)
    mount.write("rotate-root/db").ok(204)
    mount.client.write("sys/leases/revoke", lease_id=user.lease_id, sync=True).ok(204)
    assert not mount.database.may(**user.data)


# ---- Time, and upgrades ----

@pytest.mark.parametrize("release", [None, pytest.param("a63f8f64", marks=pytest.mark.upgrades)])
def test_a_static_role_that_missed_its_window_waits_for_the_next(nodes: Any, postgresql: Database, unique: str, release: str | None) -> None:
    node = nodes.released(release, faults=True) if release else started(nodes)
    mount, due = Mount(node.root, unique, postgresql), time.gmtime(time.time() + 7200)
    mount.static_role(rotation_period=0, rotation_schedule=f"{due.tm_min} {due.tm_hour} * * *", rotation_window="1h").ok(204)
    before = mount.static()
    postgresql.do(f"ALTER ROLE {mount.login} NOLOGIN")
    revive(node, 7300)
    wait_for("the rotation has failed", lambda: "cannot be reached" in node.process.text())
    node.kill()
    postgresql.do(f"ALTER ROLE {mount.login} LOGIN")
    node.binary = node.default_binary()
    revive(node, 8 * 3600)
    due_in_s(node.root, f"{unique}/static-roles/app")
    assert mount.static() == before and postgresql.may(*before)
    revive(node, DAY + 7300)
    wait_for("it is rotated", lambda: mount.static() != before)
    assert postgresql.may(*mount.static())


@pytest.mark.upgrades
@pytest.mark.parametrize(("point", "path"), [("before_rotate", "rotate-root/db"), ("after_rotate", "rotate-root/db"),
                                             ("after_static_rotate", "rotate-role/app")])
def test_a_rotation_that_2_1_began_is_finished(nodes: Any, postgresql: Database, unique: str, point: str, path: str) -> None:
    node = nodes.released("a63f8f64", faults=True, env={"COFFER_FAILPOINTS": f"database.{point}=kill"})
    mount = Mount(node.root, unique, postgresql)
    mount.static_role(rotation_period=0, rotation_schedule=f"0 {(time.gmtime().tm_hour + 12) % 24} * * *", rotation_window="1h").ok(204)
    with pytest.raises(NoAnswer):
        mount.write(path)
    node.binary = node.default_binary()
    revive(node)
    wait_for("the static password logs in", lambda: postgresql.may(*mount.static()))
    assert mount.issues()
    mount.write("rotate-root/db").ok(204)
    assert mount.issues() and not postgresql.may(mount.login, PASSWORD)
    second = mount.second_user()
    mount.static_role("new", username=second, verify_password=True).ok(204)
    mount.static_role("again").refused(400, "the static role app takes care")


# ---- Without an outage ----

@pytest.mark.sanitized
def test_a_client_that_fetches_once_a_period_never_fails_to_log_in(mount: Mount) -> None:
    """The client fetches at the worst time, just before each rotation. With COFFER_ROTATION_PERIOD=5, the timer triggers the
    rotations."""
    period_s = int(os.environ.get("COFFER_ROTATION_PERIOD", "0"))
    mount.static_role(alternate_username=mount.second_user(), rotation_period=period_s or "1h").ok(204)
    fetched, logins, done = [mount.static()], [], threading.Event()

    def reconnect() -> None:
        while not done.is_set():
            logins.append(mount.database.may(*fetched[-1]))

    def await_login() -> None:
        goal = len(logins) + 2
        wait_for("a whole login was made", lambda: len(logins) >= goal, every=0.01)

    with concurrent.futures.ThreadPoolExecutor() as pool, contextlib.ExitStack() as stack:
        stack.callback(done.set)
        pool.submit(reconnect)
        while len(set(fetched)) <= 20:
            if period_s:
                time.sleep(period_s - time.monotonic() % period_s)
            else:
                await_login()
                mount.write("rotate-role/app").ok(204)
                await_login()
            fetched.append(mount.static())
    assert all(logins) and not mount.database.may(*list(dict.fromkeys(fetched))[-3])


def test_a_second_user_can_be_added_once_and_has_no_other_owner(mount: Mount) -> None:
    mount.static_role().ok(204)
    first, second = mount.static(), mount.second_user()
    mount.static_role(alternate_username=mount.user).refused(400, "must differ")
    mount.static_role(alternate_username=mount.login).refused(400, "logs in as this user")
    mount.static_role(alternate_username=second).ok(204)
    mount.static_role(alternate_username="").refused(400, "cannot update")
    mount.static_role("other", username=second).refused(400, "takes care")
    mount.write("rotate-role/app").ok(204)
    assert mount.static()[0] == second and mount.database.may(*mount.static()) and mount.database.may(*first)


def test_clients_do_not_get_a_second_user_that_cannot_log_in(mount: Mount) -> None:
    second = mount.second_user()
    mount.database.do(f"ALTER ROLE {second} NOLOGIN")
    mount.static_role(alternate_username=second).ok(204)
    mount.write("rotate-role/app").refused(400, f"cannot log in as {second}")
    assert mount.database.may(*mount.static())


@pytest.mark.sanitized
def test_an_adopted_password_stays_until_it_is_rotated_by_hand(nodes: Any, postgresql: Database, unique: str) -> None:
    node = started(nodes)
    mount = Mount(node.root, unique, postgresql)
    fields = {"skip_import_rotation": True, "disable_automated_rotation": True, "rotation_period": 0}
    mount.static_role(password="wrong", **fields).refused(400, "to verify the password")
    mount.static_role(password="old", **fields).ok(204)
    revive(node, 3 * DAY)
    due_in_s(node.root, f"{unique}/static-roles/app")
    assert mount.static() == (mount.user, "old") and postgresql.may(mount.user, "old")
    assert "password" not in mount.read("static-roles/app").data
    mount.write("rotate-role/app").ok(204)
    assert "ignored" in mount.static_role(password="old", **fields).ok(200).warnings[0]
    assert postgresql.may(*mount.static()) and not postgresql.may(mount.user, "old")


def test_a_password_that_was_to_stay_is_not_changed(mount: Mount) -> None:
    mount.static_role(skip_import_rotation=True).ok(204)
    mount.read("static-creds/app").refused(400, "not known until")
    assert mount.database.may(mount.user, "old")
    mount.write("rotate-role/app").ok(204)
    assert mount.database.may(*mount.static())
