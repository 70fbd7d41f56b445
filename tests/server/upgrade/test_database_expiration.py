# SPDX-License-Identifier: Apache-2.0
"""A database login lasts as long as its lease, with the roles and leases of earlier releases."""
from collections.abc import Iterator

import pytest

from lib import released
from lib.client import Answer, Client
from lib.databases import KINDS, PASSWORD, PostgreSQL

pytestmark = pytest.mark.coffer_only

BY_FUNCTION = "SELECT create_user('{{name}}', '{{password}}', '{{expiration}}')"
HOUR = 3600


def releases(*older: str) -> pytest.MarkDecorator:
    return pytest.mark.parametrize("release", [released.PREVIOUS, *(pytest.param(one, marks=pytest.mark.upgrades) for one in older)])


@pytest.fixture(scope="module")
def database() -> Iterator[PostgreSQL]:
    made = KINDS[0]()
    made.do(f"""CREATE ROLE caller LOGIN PASSWORD '{PASSWORD}'; CREATE TABLE renewed (name text);
        CREATE FUNCTION create_user(text, text, text) RETURNS void LANGUAGE plpgsql SECURITY DEFINER AS
        $$ BEGIN EXECUTE format('CREATE ROLE %I LOGIN PASSWORD %L VALID UNTIL %L', $1, $2, $3); END $$""")
    yield made
    made.close()


def users_across_upgrade(nodes, release: str, database: PostgreSQL, login: str, **role: str) -> tuple[Client, list[Answer]]:
    node = nodes.released(release)
    node.root.write("sys/mounts/db", type="database").ok()
    node.root.write("db/config/db", plugin_name=database.plugin, connection_url=database.url, username=login, password=PASSWORD,
                    allowed_roles="*").ok()
    node.root.write("db/roles/app", db_name="db", default_ttl="1h", max_ttl="24h", **role).ok()
    before = node.root.read("db/creds/app").ok(200)
    node.upgrade()
    return node.root, [before, node.root.read("db/creds/app").ok(200)]


def hours_valid(database: PostgreSQL, user: Answer) -> int:
    [left] = database.do(f"SELECT extract(epoch FROM rolvaliduntil - now()) FROM pg_roles WHERE rolname = '{user.data['username']}'")
    return round(float(left) / HOUR)


@releases("a75b8110", "a63f8f64")
def test_a_renewal_extends_the_login_although_the_roles_statements_do_not(nodes, database: PostgreSQL, release: str) -> None:
    root, users = users_across_upgrade(nodes, release, database, "admin", creation_statements=database.creation,
                                       renew_statements="INSERT INTO renewed VALUES ('{{name}}')")
    for user in users:
        root.write("sys/leases/renew", lease_id=user.lease_id, increment="5h").ok(200)
        assert hours_valid(database, user) == 5
        assert user.data["username"] in database.do("SELECT name FROM renewed")


@releases("a75b8110")
def test_a_user_that_coffer_may_not_alter_is_valid_for_all_renewals(nodes, database: PostgreSQL, release: str) -> None:
    root, users = users_across_upgrade(nodes, release, database, "caller", creation_statements=BY_FUNCTION)
    for user in users:
        root.write("sys/leases/renew", lease_id=user.lease_id, increment="5h").ok(200)
        assert hours_valid(database, user) == 24
    root.write("db/roles/app", max_ttl="48h").ok()
    for user in users:
        root.write("sys/leases/renew", lease_id=user.lease_id, increment="40h").refused(502, "permission denied")


@releases("a63f8f64")
def test_a_user_of_a_function_still_ends_with_its_lease_if_coffer_may_alter_it(nodes, database: PostgreSQL, release: str) -> None:
    root, users = users_across_upgrade(nodes, release, database, "admin", creation_statements=BY_FUNCTION)
    for user in users:
        assert hours_valid(database, user) == 1
        root.write("sys/leases/renew", lease_id=user.lease_id, increment="5h").ok(200)
        assert hours_valid(database, user) == 5


@pytest.mark.upgrades
def test_a_user_that_was_issued_for_one_ttl_is_renewed_only_once_the_role_can_extend_it(nodes, database: PostgreSQL) -> None:
    root, (old, new) = users_across_upgrade(nodes, "a63f8f64", database, "caller", creation_statements=BY_FUNCTION)
    root.write("sys/leases/renew", lease_id=new.lease_id, increment="5h").ok(200)
    root.write("sys/leases/renew", lease_id=old.lease_id, increment="5h").refused(502, "renew_statements that set {{expiration}}")
    assert root.write("sys/leases/lookup", lease_id=old.lease_id).ok(200).data["ttl"] <= HOUR
    assert (hours_valid(database, old), hours_valid(database, new)) == (1, 24)
    database.do("""CREATE FUNCTION extend_user(text, text) RETURNS void LANGUAGE plpgsql SECURITY DEFINER AS
        $$ BEGIN EXECUTE format('ALTER ROLE %I VALID UNTIL %L', $1, $2); END $$""")
    root.write("db/roles/app", renew_statements="SELECT extend_user('{{name}}', '{{expiration}}')").ok()
    root.write("sys/leases/renew", lease_id=old.lease_id, increment="5h").ok(200)
    assert hours_valid(database, old) == 5


@releases("a75b8110")
def test_a_lease_does_not_outlast_its_login_when_the_database_is_read_only(nodes, database: PostgreSQL, release: str) -> None:
    root, users = users_across_upgrade(nodes, release, database, "admin", creation_statements=database.creation)
    for user in users:
        root.write("sys/leases/renew", lease_id=user.lease_id, increment="2h").ok(200)
    root.write("db/config/db", connection_url=database.url + "&default_transaction_read_only=on").ok()
    for user in users:
        assert hours_valid(database, user) == 2
        root.write("sys/leases/renew", lease_id=user.lease_id, increment="5h").refused(502, "read-only")
