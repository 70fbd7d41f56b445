# SPDX-License-Identifier: Apache-2.0
"""A namespace cannot log in to a database with the server's Kerberos ticket, unless the configuration allows it.

Each test first shows that the ticket works where it is allowed. That also leaves a ticket for the database in the server's cache.
"""
import contextlib
import itertools
from collections.abc import Iterator
from typing import Any

import pytest

from lib.client import Answer, Client
from lib.databases import PASSWORD, Database
from lib.kerberos import USER, KerberosMariaDB, KerberosPostgreSQL, Realm
from lib.node import Node
from lib.tenants import administrator

pytestmark = pytest.mark.coffer_only

NUMBERS = itertools.count()


@pytest.fixture(scope="module")
def realm(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Realm]:
    with contextlib.closing(Realm(tmp_path_factory.mktemp("realm"))) as made:
        yield made


@pytest.fixture(scope="module")
def server(shared_nodes: Any, realm: Realm) -> Node:
    made = shared_nodes.node(config_extra='namespace "lent" { lend = ["environment", "loopback"] }', env=realm.env)
    made.start()
    return made.ready()


@pytest.fixture(scope="module")
def lent(server: Node) -> Client:
    return administrator(server.root, "lent")


@pytest.fixture(scope="module")
def tenant(server: Node) -> Client:
    return administrator(server.root, "tenant")


@pytest.fixture(scope="module")
def postgresql(realm: Realm) -> Iterator[Database]:
    with contextlib.closing(KerberosPostgreSQL(realm)) as made:
        made.do(f"CREATE ROLE {USER} LOGIN; CREATE ROLE encrypted LOGIN PASSWORD '{PASSWORD}'")
        yield made


@pytest.fixture(scope="module")
def mariadb(realm: Realm) -> Iterator[Database]:
    with contextlib.closing(KerberosMariaDB(realm)) as made:
        made.do(f"CREATE USER {USER} IDENTIFIED VIA gssapi; CREATE USER curve IDENTIFIED VIA ed25519 USING PASSWORD('{PASSWORD}')")
        yield made


def connect(client: Client, database: Database, username: str, parameters: str = "") -> Answer:
    """Configures the connection in a new mount, so that no existing connection is reused."""
    path, url = f"db{next(NUMBERS)}", database.url.replace("127.0.0.1", "localhost") + parameters
    client.write(f"sys/mounts/{path}", type="database").ok(204)
    return client.write(f"{path}/config/c", plugin_name=database.plugin, connection_url=url, username=username, password=PASSWORD)


def test_postgresql_is_not_shown_the_servers_ticket_when_it_asks_for_one(root: Client, lent: Client, tenant: Client,
                                                                         postgresql: Database) -> None:
    for client in root, lent:
        connect(client, postgresql, USER, "&gssencmode=disable").ok()
    connect(tenant, postgresql, USER, "&gssencmode=disable").refused(400, "GSSAPI")
    connect(tenant, postgresql, USER, "&gssencmode=disable&krbsrvname=postgres").refused(400, 'lend = ["environment"]')
    connect(tenant, postgresql, "admin").ok()


@pytest.mark.parametrize("parameters", ["", "&gssencmode=prefer"])
def test_a_connection_to_postgresql_is_not_encrypted_with_the_servers_ticket(lent: Client, tenant: Client, postgresql: Database,
                                                                             parameters: str) -> None:
    connect(lent, postgresql, "encrypted", parameters).ok()
    connect(tenant, postgresql, "encrypted", parameters).refused(400, "no encryption")


def test_mariadb_cannot_choose_the_client_plugin_that_shows_the_servers_ticket(root: Client, lent: Client, tenant: Client,
                                                                               mariadb: Database) -> None:
    for client in root, lent:
        connect(client, mariadb, USER).ok()
    connect(tenant, mariadb, USER).refused(400, "restricted_auth")


def test_mariadb_can_choose_a_client_plugin_that_uses_only_the_password(tenant: Client, mariadb: Database) -> None:
    connect(tenant, mariadb, "curve").ok()
