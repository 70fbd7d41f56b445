# SPDX-License-Identifier: Apache-2.0
"""database/config: what it says of TLS besides the url."""
import itertools
import pathlib
import shutil
import subprocess

import pytest

from lib import settings
from lib.certs import Authority
from lib.databases import KINDS, PASSWORD, MariaDB, PostgreSQL, require
from lib.wire import Wire

pytestmark = pytest.mark.coffer_only


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    return Authority(tmp_path_factory.mktemp("authority"))


@pytest.fixture(scope="module", params=KINDS, ids=lambda kind: kind.kind)
def database(request, authority):
    made = request.param(authority)
    yield made
    made.close()


@pytest.fixture(scope="module", params=KINDS, ids=lambda kind: kind.kind)
def without_tls(request):
    made = request.param()
    yield made
    made.close()


@pytest.fixture
def configure(root, unique):
    root.write(f"sys/mounts/{unique}", type="database").ok(204)

    def write(database, **options):
        fields = {"plugin_name": database.plugin, "connection_url": database.url.replace("?sslmode=disable", ""),
                  "username": "admin", "password": PASSWORD, "allowed_roles": "*", **options}
        return root.write(f"{unique}/config/db", **fields)
    return write


def clear_url(database):
    return database.url if database.kind == "postgresql" else database.url + "?tls=false"


def test_a_url_that_says_nothing_of_tls_uses_it_where_the_database_offers_it(configure, database):
    require(database, "encrypted")
    configure(database, username="encrypted").ok(204)


def test_a_database_is_spoken_to_in_tls_if_the_authority_of_its_configuration_vouches_for_it(
        root, unique, configure, database, authority, tmp_path):
    require(database, "careful")
    configure(database, username="careful", connection_url=clear_url(database)).refused(400)
    configure(database, username="careful", tls_ca=authority.ca_file.read_text()).ok(204)
    root.write(f"{unique}/roles/app", db_name="db", creation_statements=database.creation).ok(204)
    root.read(f"{unique}/creds/app").ok(200)
    stranger = Authority(tmp_path)
    configure(database, username="careful", tls_ca=stranger.ca_file.read_text()).refused(400, "certificate")


def test_a_certificate_is_shown_to_the_database_and_its_key_to_nobody(root, unique, configure, database, authority):
    require(database, "certified", client_certificate=True)
    certificate, key = (path.read_text() for path in authority.issue("coffer"))
    tls = {"username": "certified", "tls_ca": authority.ca_file.read_text()}
    configure(database, **tls).refused(400)
    for both in ({"tls_certificate_key": certificate + key}, {"tls_certificate": certificate, "private_key": key}):
        configure(database, **tls, **both).ok(204)
        shown = root.read(f"{unique}/config/db").ok(200)
        assert b"PRIVATE" not in shown.raw and shown.data["connection_details"]["tls_ca"] == tls["tls_ca"]
        root.delete(f"{unique}/config/db").ok(204)


def test_a_database_without_tls_is_not_spoken_to_if_its_configuration_has_any_of_it(configure, without_tls, authority):
    configure(without_tls).ok(204)
    for tls in ({"tls_ca": authority.ca_file.read_text()}, {"tls_skip_verify": True}):
        configure(without_tls, **tls).refused(400, "server")


def test_a_first_login_at_a_server_without_tls_works_and_does_not_send_the_password(configure, without_tls, request: pytest.FixtureRequest) -> None:
    """Only at a user's first login does MySQL ask for more than a hash."""
    without_tls.do(f"CREATE USER first {'PASSWORD' if without_tls.kind == 'postgresql' else 'IDENTIFIED BY'} '{PASSWORD}'")
    wire = Wire(without_tls.port)
    request.addfinalizer(wire.stop)
    configure(without_tls, username="first", connection_url=without_tls.url.replace(str(without_tls.port), str(wire.port))).ok(204)
    assert b"first" in wire.seen and PASSWORD.encode() not in wire.seen


def test_an_encrypted_key_is_refused_and_nobody_asked_for_its_password(configure, database):
    configure(database, tls_certificate_key="-----BEGIN ENCRYPTED PRIVATE KEY-----\n").refused(400, "must not be encrypted")


def test_a_url_that_allows_postgresql_to_speak_in_clear_contradicts_tls_ca(configure, authority):
    database = PostgreSQL(authority)
    try:
        for mode in ("disable", "prefer"):
            configure(database, connection_url=database.url.replace("disable", mode),
                      tls_ca=authority.ca_file.read_text()).refused(400, "sslmode in connection_url must be")
        configure(database, tls_server_name="localhost").refused(400, "hostaddr")
    finally:
        database.close()


def test_the_name_in_the_certificate_of_a_mysql_server_can_be_another_than_its_address(configure, authority):
    database = MariaDB(authority, host="192.0.2.1")
    ca = authority.ca_file.read_text()
    try:
        require(database, "careful")
        names = (("", False), ("other", False), ("127.0.0.1", False), ("::1", True), ("localhost", True))
        for host, (name, is_right) in itertools.product(("127.0.0.1", "127.0.0.2"), names):
            url = database.url.replace("127.0.0.1", host)
            answer = configure(database, username="careful", tls_ca=ca, connection_url=url, tls_server_name=name)
            why = "Hostname verification failed" if b"Hostname" in answer.raw else "certificate"  # libmariadb 3.4, and before
            _ = answer.ok(204) if is_right else answer.refused(400, why)
        configure(database, username="careful", tls_server_name="", tls_ca="", tls_skip_verify=True).ok(204)
    finally:
        database.close()


def test_a_mysql_certificate_for_another_name_is_refused_whatever_the_size_of_the_login(configure, authority):
    """After a refusal, libmariadb looks at the first byte in its buffer, which is then the size of the packet that it has sent."""
    database = MariaDB(authority, host="192.0.2.1")
    try:
        for size in range(1, 129):
            answer = configure(database, username="u" * size, tls_ca=authority.ca_file.read_text())
            answer.refused(400, "certificate")
    finally:
        database.close()


@pytest.mark.parametrize("database, variable", [(KINDS[0], "SSL_CERT_FILE"), (KINDS[1], "SSL_CERT_FILE"), (KINDS[1], "SSL_CERT_DIR")], indirect=["database"])
def test_without_tls_ca_the_authorities_that_the_system_knows_count(nodes, database, authority, tmp_path, variable):
    always = "?sslmode=verify-full" if database.kind == "postgresql" else "?tls=true"
    config = {"plugin_name": database.plugin, "username": "admin", "password": PASSWORD,
              "connection_url": database.url.replace("?sslmode=disable", "") + always}
    for known, is_right in ((authority.ca_file, True), (Authority(tmp_path).ca_file, False)):
        folder = tmp_path / f"known-{is_right}"
        folder.mkdir()
        file = shutil.copy(known, folder / "ca.pem")
        subprocess.run(["openssl", "rehash", folder], check=True)
        node = nodes.node(env={variable: str(file if variable == "SSL_CERT_FILE" else folder)})
        node.start()
        root = node.ready().root
        root.write("sys/mounts/database", type="database").ok(204)
        answer = root.write("database/config/db", **config)
        _ = answer.ok(204) if is_right else answer.refused(400, "certificate")


def test_a_library_that_cannot_do_tls_is_no_way_to_speak_in_clear(nodes, tmp_path):
    shutil.copy(pathlib.Path(settings.faults_library()).with_name("libno_tls.so"), tmp_path / "libmariadb.so.3")
    node = nodes.node(env={"LD_LIBRARY_PATH": str(tmp_path)})
    node.start()
    root = node.ready().root
    root.write("sys/mounts/database", type="database").ok(204)
    root.write("database/config/db", plugin_name="mysql-database-plugin", connection_url="u:p@tcp(127.0.0.1:9)/?tls=true").refused(
        400, "this libmariadb refuses the option for TLS: not implemented")
