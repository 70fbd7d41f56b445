# SPDX-License-Identifier: Apache-2.0
"""What a login does not repeat: verifying a chain for each role, decrypting CRLs, and parsing the machine's CAs."""
import contextlib
import pathlib
from collections.abc import Iterator
from typing import Any

import pytest

from lib.certs import Authority
from lib.company import Caller, Signer
from lib.counts import countable, passes
from lib.node import Node
from lib.slapd import PASSWORD, Slapd, settings_for

pytestmark = [pytest.mark.coffer_only, pytest.mark.sanitized]

CHAINS, CRLS, CONTEXTS = "cert.verify_chain", "cert.load_crl", "ldap.new_tls_context"
REFUSED = "no chain matching all constraints could be found for this login certificate"
UNTRUSTED = "invalid certificate or no client certificate supplied"


@pytest.fixture
def machine_cas(tmp_path: pathlib.Path, authority: Authority) -> pathlib.Path:
    file = tmp_path / "machine.pem"
    file.write_text(authority.ca_file.read_text())
    return file


@pytest.fixture
def counted(nodes: Any, machine_cas: pathlib.Path) -> Node:
    node = nodes.node(env=countable(CHAINS, CRLS, CONTEXTS) | {"SSL_CERT_FILE": str(machine_cas)})
    node.start()
    return node.ready()


# ---- cert ----

def log_in(caller: Caller) -> str:
    """Returns the name of the role, or the error."""
    answer = caller.post("auth/cert/login").json()
    return answer["auth"]["metadata"]["cert_name"] if "auth" in answer else answer["errors"][0]


def test_a_cert_login_verifies_no_more_chains_for_more_roles_that_refuse_its_name(counted: Node, tmp_path: pathlib.Path) -> None:
    company = Signer("Company")
    counted.root.write("sys/auth/cert", type="cert").ok()
    for number in range(30):
        counted.root.write(f"auth/cert/certs/app{number:02}", certificate=company.pem, allowed_common_names=f"host{number}").ok()
    last, unlisted = (Caller(counted, tmp_path, company.issue(name)) for name in ("host29", "other"))
    results: list[str] = []
    assert passes(counted, CHAINS, lambda: results.append(log_in(last))) == 2
    assert passes(counted, CHAINS, lambda: results.append(log_in(unlisted))) == 1
    assert results == ["app29", REFUSED]
    assert log_in(Caller(counted, tmp_path, Signer("Company").issue("host29"))) == UNTRUSTED


def test_cert_logins_decrypt_a_crl_once_until_it_changes(counted: Node, tmp_path: pathlib.Path) -> None:
    company = Signer("Company")
    clients = [company.issue("host", serial=number) for number in range(1, 9)]
    callers = [Caller(counted, tmp_path, client) for client in clients]
    counted.root.write("sys/auth/cert", type="cert").ok()
    counted.root.write("auth/cert/certs/app", certificate=company.pem).ok()
    counted.root.write("auth/cert/crls/company", crl=company.list_of(others=500)).ok()
    results: list[str] = []
    assert passes(counted, CRLS, lambda: results.extend(map(log_in, callers))) == 1
    assert results == ["app"] * 8
    counted.root.write("auth/cert/crls/company", crl=company.list_of(*clients[::2], others=500)).ok()
    assert list(map(log_in, callers)) == [REFUSED, "app"] * 4
    counted.root.write("auth/cert/crls/company", crl=company.list_of(*clients[1::2], others=500)).ok()
    assert list(map(log_in, callers)) == ["app", REFUSED] * 4


# ---- ldap ----

@pytest.fixture
def directory(authority: Authority) -> Iterator[Slapd]:
    with contextlib.closing(Slapd(authority, ["ann"], {})) as made:
        yield made


def mount_ldap(node: Node, name: str, directory: Slapd, **options: object) -> None:
    node.root.write(f"sys/auth/{name}", type="ldap").ok()
    node.root.write(f"auth/{name}/config", **settings_for(directory, url=directory.tls_url, **options)).ok()


def ldap_status(node: Node, mount: str) -> int:
    return node.client().write(f"auth/{mount}/login/ann", password=PASSWORD).status


def test_ldap_logins_parse_the_machine_s_cas_once_until_they_change(counted: Node, directory: Slapd, machine_cas: pathlib.Path) -> None:
    mount_ldap(counted, "ldap", directory)
    statuses: list[int] = []
    assert passes(counted, CONTEXTS, lambda: statuses.extend(ldap_status(counted, "ldap") for _ in range(5))) == 1
    assert statuses == [200] * 5
    machine_cas.write_text(Signer("Other").pem)
    assert ldap_status(counted, "ldap") == 502


def test_an_ldap_mount_gets_no_other_mount_s_trust(counted: Node, directory: Slapd, machine_cas: pathlib.Path) -> None:
    machine_cas.write_text(Signer("Other").pem)
    mount_ldap(counted, "insecure", directory, insecure_tls=True)
    mount_ldap(counted, "own", directory, certificate=counted.authority.ca_file.read_text())
    mount_ldap(counted, "machine", directory)
    assert [ldap_status(counted, mount) for mount in ("insecure", "own", "machine") * 2] == [200, 200, 502] * 2


def test_an_ldap_mount_gets_no_other_mount_s_client_certificate(counted: Node, authority: Authority) -> None:
    certificate, key = (path.read_text() for path in authority.issue("client"))
    with contextlib.closing(Slapd(authority, ["ann"], {}, verify_client="demand")) as directory:
        mount_ldap(counted, "without", directory)
        mount_ldap(counted, "with", directory, client_tls_cert=certificate, client_tls_key=key)
        assert [ldap_status(counted, mount) for mount in ("without", "with") * 2] == [502, 200] * 2
