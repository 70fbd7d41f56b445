# SPDX-License-Identifier: Apache-2.0
"""When a server cannot be reached, coffer and bao print the words on which scripts match, and exit with the same code."""
import contextlib
import datetime
import os
import pathlib
import socket
import ssl
import struct
import subprocess
from collections.abc import Iterator, Sequence
from typing import Any

import pytest
from cryptography import x509

from lib import settings
from lib.certs import Authority
from lib.wire import Hole, Listener, server_tls

pytestmark = pytest.mark.coffer_only
X509 = "tls: failed to verify certificate: x509: certificate"
# failure: the address, the words of Go's client, and those that Coffer's releases have printed, with their hint
FAILURES = {
    "nothing listens": ("http://127.0.0.1:{closed}", "dial tcp 127.0.0.1:{closed}: connect: connection refused", ["onnect to server", "server is running"]),
    "no socket": ("unix://{folder}/none", "dial unix {folder}/none: connect: no such file or directory", ["server is running"]),
    "https to http": ("https://127.0.0.1:{plain}", "http: server gave HTTP response to HTTPS client", ["uses http://"]),
    "http to https": ("http://127.0.0.1:{coffer}", "Client sent an HTTP request to an HTTPS server", ["uses https://"]),
    "unknown CA": ("https://127.0.0.1:{foreign}", f"{X509} signed by unknown authority", ["SSL certificate", "set VAULT_CACERT"]),
    "expired": ("https://127.0.0.1:{expired}", f"{X509} has expired or is not yet valid", ["renew the server's certificate"]),
    "wrong name": ("https://127.0.0.1:{misnamed}", f"{X509} is valid for ", ["subject name", ", not 127.0.0.1\n", "VAULT_TLS_SERVER_NAME"]),
    "no answer": ("http://127.0.0.1:{silent}", "context deadline exceeded", ["timed out"]),
    "closed": ("http://127.0.0.1:{closing}", ": EOF\n", ["Empty reply from server"]),
    "closed in the handshake": ("https://127.0.0.1:{closing}", ": EOF\n", []),
    "reset": ("http://127.0.0.1:{resetting}", "read: connection reset by peer", ["Connection reset by peer"]),
}
# The same in a network namespace with only 127.0.0.1, where names come from a hosts file alone.
ISOLATED = {
    "unknown name": ("http://vault.invalid:8200", "dial tcp: lookup vault.invalid: no such host", ["Could not resolve host", "set VAULT_ADDR"]),
    "IPv6 is off": ("http://localhost:8200", "dial tcp 127.0.0.1:8200: connect: connection refused", ["onnect to server"]),
    "no route": ("http://192.0.2.1:8200", "dial tcp 192.0.2.1:8200: connect: network is unreachable", ["onnect to server"]),
}


class Answering(Listener):
    reply = b""

    def handle(self, connection: socket.socket) -> None:
        connection.recv(65536)
        connection.sendall(self.reply)


class Plain(Answering):
    reply = b"HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n"


class Resetting(Listener):
    def handle(self, connection: socket.socket) -> None:
        connection.recv(65536)
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))


def issue_expired(authority: Authority, monkeypatch: pytest.MonkeyPatch) -> Any:
    set_end = x509.CertificateBuilder.not_valid_after
    an_hour_ago = datetime.datetime.now(datetime.UTC) - datetime.timedelta(hours=1)
    monkeypatch.setattr(x509.CertificateBuilder, "not_valid_after", lambda builder, _: set_end(builder, an_hour_ago))
    return authority.issue("expired")


@pytest.fixture(scope="module")
def places(server: Any, tmp_path_factory: pytest.TempPathFactory) -> Iterator[dict[str, object]]:
    folder = tmp_path_factory.mktemp("far")
    trusted, foreign = Authority(folder), Authority(tmp_path_factory.mktemp("foreign"))
    with pytest.MonkeyPatch.context() as monkeypatch:
        expired = issue_expired(trusted, monkeypatch)
    listeners = {"plain": Plain(), "silent": Hole(), "closing": Answering(), "resetting": Resetting(),
                 "foreign": Answering(tls=server_tls(*foreign.issue("foreign"))), "expired": Answering(tls=server_tls(*expired)),
                 "misnamed": Answering(tls=server_tls(*trusted.issue("misnamed", "127.0.0.2")))}
    with contextlib.ExitStack() as stack:
        ports = {name: stack.enter_context(listener).port for name, listener in listeners.items()}
        yield {"folder": folder, "closed": settings.free_port(), "coffer": server.port, **ports}


def check(row: tuple[str, str, list[str]], places: dict[str, object], launcher: Sequence[str] = ()) -> None:
    address, words, own_words = row
    env = {"PATH": os.environ["PATH"], "HOME": str(places["folder"]), "VAULT_ADDR": address.format(**places), "VAULT_TOKEN": "none",
           "VAULT_CACERT": f"{places['folder']}/ca.pem", "VAULT_MAX_RETRIES": "0", "VAULT_CLIENT_TIMEOUT": "1s" if "silent" in address else "60s"}
    for command, code in (["status"], 1), (["read", "secret/a"], 2):
        for program, expected in (settings.bao_bin(), []), (settings.coffer_bin(), own_words):
            done = subprocess.run([*launcher, program, *command], env=env, capture_output=True, text=True, check=False)
            missing = [part for part in (words.format(**places), *expected) if part not in done.stderr]
            assert (done.returncode, missing) == (code, []), f"{program}: {done.stderr}"


@pytest.mark.parametrize("failure", FAILURES)
def test_a_failure_has_the_words_and_exit_codes_of_bao(places: dict[str, object], failure: str) -> None:
    check(FAILURES[failure], places)


def test_a_server_that_requires_a_client_certificate_is_not_taken_for_down(tmp_path: pathlib.Path) -> None:
    authority = Authority(tmp_path)
    tls = server_tls(*authority.issue("strict"), clients=authority.ca_file)
    tls.maximum_version = ssl.TLSVersion.TLSv1_2  # which refuses within the handshake
    with Answering(tls=tls) as strict:
        env = {"HOME": str(tmp_path), "VAULT_ADDR": f"https://127.0.0.1:{strict.port}", "VAULT_CACERT": str(authority.ca_file), "VAULT_MAX_RETRIES": "0"}
        done = subprocess.run([settings.coffer_bin(), "status"], env=env, capture_output=True, text=True, check=False)
    assert done.returncode == 1 and "set VAULT_CLIENT_CERT" in done.stderr, done.stderr


@pytest.mark.needs_root
@pytest.mark.parametrize("failure", ISOLATED)
def test_a_failure_without_a_network_has_them_too(places: dict[str, object], tmp_path: pathlib.Path, failure: str) -> None:
    (tmp_path / "nsswitch.conf").write_text("hosts: files\n")
    (tmp_path / "hosts").write_text("127.0.0.1 localhost\n::1 localhost\n")
    script = (f"ip link set lo up; ip -6 address flush dev lo; mount --bind {tmp_path}/nsswitch.conf /etc/nsswitch.conf; "
              f'mount --bind {tmp_path}/hosts /etc/hosts; exec "$@"')
    check(ISOLATED[failure], places, ["unshare", "--net", "--mount", "sh", "-ec", script, "sh"])
