# SPDX-License-Identifier: Apache-2.0
"""database/config: a connection_url has the same meaning as in the Go drivers that it was written for."""
import pytest

from lib.databases import PASSWORD, MariaDB, PgBouncer, PostgreSQL

pytestmark = pytest.mark.coffer_only


@pytest.fixture(scope="module")
def postgresql():
    made = PostgreSQL()
    yield made
    made.close()


@pytest.fixture(scope="module")
def mariadb():
    made = MariaDB()
    yield made
    made.close()


@pytest.fixture
def configure(root, unique):
    root.write(f"sys/mounts/{unique}", type="database").ok(204)

    def write(database, url, **options):
        return root.write(f"{unique}/config/db", plugin_name=database.plugin, connection_url=url, username="admin", password=PASSWORD,
                          allowed_roles="*", **options)
    yield write
    root.write(f"sys/leases/revoke-force/{unique}").ok(204)


def what_it_sees(root, unique, statements):
    """Issues a credential with these creation statements, and fails the test if they fail."""
    root.write(f"{unique}/roles/app", db_name="db", creation_statements=statements).ok(204)
    return root.read(f"{unique}/creds/app").ok(200)


@pytest.mark.parametrize("as_pairs", [False, True])
def test_parameters_that_libpq_does_not_know_are_settings_of_the_session(root, unique, configure, postgresql, as_pairs):
    settings = {"search_path": "shop,public", "TimeZone": "Asia/Tokyo", "statement_timeout": "9000",
                "default_query_exec_mode": "simple_protocol", "pool_max_conns": "4"}
    url = postgresql.url + "".join(f"&{name}={value.replace(',', '%2C')}" for name, value in settings.items())
    if as_pairs:
        url = (f"host=127.0.0.1 port={postgresql.port} dbname=postgres user='{{{{username}}}}' password={{{{password}}}} "
               + " ".join(f"{name} = '{value}'" for name, value in settings.items()))
    configure(postgresql, url).ok(204)
    postgresql.do("CREATE SCHEMA IF NOT EXISTS shop")
    postgresql.do("CREATE TABLE IF NOT EXISTS shop.seen (zone text, timeout text)")
    postgresql.do("DELETE FROM shop.seen")
    what_it_sees(root, unique, "INSERT INTO seen SELECT current_setting('TimeZone'), current_setting('statement_timeout')")
    assert postgresql.do("SELECT * FROM shop.seen") == ["Asia/Tokyo|9s"]
    configure(postgresql, postgresql.url + "&no_such_setting=1").refused(400, "no_such_setting")


def test_a_pooler_that_refuses_settings_in_the_first_message_is_no_hindrance(root, unique, configure, postgresql):
    pooler = PgBouncer(postgresql)
    try:
        configure(postgresql, postgresql.url.replace(str(postgresql.port), str(pooler.port))).ok(204)
        root.write(f"{unique}/roles/app", db_name="db", creation_statements=postgresql.creation).ok(204)
        user = root.read(f"{unique}/creds/app").ok(200)
        assert postgresql.may(user.data["username"], user.data["password"])
        root.write("sys/leases/revoke", lease_id=user.lease_id, sync=True).ok(204)
        assert user.data["username"] not in postgresql.users()
    finally:
        pooler.close()


def test_localhost_is_reached_by_tcp(configure, mariadb):
    configure(mariadb, mariadb.url.replace("127.0.0.1", "localhost")).ok(204)


def test_an_address_of_ipv6_stands_in_brackets(configure, mariadb):
    configure(mariadb, "{{username}}:{{password}}@tcp([::1]:1)/").refused(400, "'::1'")


def test_other_parameters_are_variables_of_the_session(root, unique, configure, mariadb):
    configure(mariadb, mariadb.url + "?parseTime=true&time_zone=%27%2B03:00%27&no_such_variable=1").ok(204)
    mariadb.do("CREATE DATABASE shop; CREATE TABLE shop.seen (zone text)")
    what_it_sees(root, unique, "INSERT INTO shop.seen SELECT @@time_zone")
    assert mariadb.do("SELECT * FROM shop.seen") == ["+03:00"]


def test_a_username_that_is_escaped_already_can_be_left_as_it_is(root, unique, configure, postgresql):
    postgresql.do(f"CREATE ROLE \"a b\" SUPERUSER LOGIN PASSWORD '{PASSWORD}'")
    configure(postgresql, postgresql.url).ok(204)
    escaped = {"plugin_name": postgresql.plugin, "connection_url": postgresql.url, "username": "a%20b", "password": PASSWORD}
    root.write(f"{unique}/config/escaped", **escaped).refused(400)
    root.write(f"{unique}/config/escaped", **escaped, disable_escaping=True).ok(204)
    assert root.read(f"{unique}/config/escaped").ok(200).data["connection_details"]["disable_escaping"] is True
