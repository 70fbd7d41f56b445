# SPDX-License-Identifier: Apache-2.0
"""The rows of docs/reference/credentials.md that need another server: sshd, PostgreSQL, or a web and a name server for ACME."""
import contextlib
import getpass
import ipaddress
import itertools
import os
import pathlib
import subprocess
import threading
from collections.abc import Iterator
from typing import Any

import pytest

from lib import acme, addresses, credential_kinds, openssh, settings
from lib.client import Answer
from lib.credential_kinds import AcmeAccount, Certificate, Static
from lib.database_mounts import make_user
from lib.databases import PASSWORD, PostgreSQL
from lib.dns import NameServer
from lib.endings import TABLE, Kind, Life, Trial
from lib.faults import Faults
from lib.process import Process, wait_for

pytestmark = pytest.mark.coffer_only


# ---- SSH ----

class Host:
    """An sshd that gets its revocation list from the script in deploy/ssh."""

    def __init__(self, folder: pathlib.Path) -> None:
        self.folder, self.port, self.clock = folder, settings.free_port(), Faults(folder)
        self.key, self.trusted, self.attempts = folder / "key", folder / "trusted", itertools.count()
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", self.key], check=True)
        subprocess.run(["ssh-keygen", "-q", "-k", "-f", folder / "revoked.krl"], check=True)
        options = {"ListenAddress": f"127.0.0.1:{self.port}", "HostKey": self.key, "TrustedUserCAKeys": self.trusted,
                   "RevokedKeys": folder / "revoked.krl", "AuthorizedKeysFile": "none", "PidFile": "none",
                   "KexAlgorithms": "curve25519-sha256"}
        os.makedirs("/run/sshd", exist_ok=True)
        self.process = Process(["/usr/sbin/sshd", "-D", "-e", "-f", "/dev/null", *(f"-o{name}={value}" for name, value in options.items())],
                               folder / "sshd.log", self.clock.env())
        wait_for("sshd listens", lambda: "Server listening" in self.process.text())

    def fetch(self, url: str, ca_file: pathlib.Path) -> None:
        env = {"PATH": os.environ["PATH"], "KRL_FOLDER": str(self.folder), "CURL_CA_BUNDLE": str(ca_file)}
        subprocess.run([openssh.DEPLOY / "coffer-fetch-krl", url], env=env, capture_output=True, check=False)

    def admits(self, certificate: pathlib.Path) -> bool:
        source = ipaddress.IPv4Address("127.1.0.1") + next(self.attempts)  # since 9.8, sshd blocks an address after a few refusals
        options = (f"CertificateFile={certificate}", "IdentitiesOnly=yes", "BatchMode=yes", "StrictHostKeyChecking=no",
                   "UserKnownHostsFile=/dev/null", f"BindAddress={source}")
        done = subprocess.run(["ssh", "-F", "none", "-i", self.key, "-p", str(self.port), *(f"-o{option}" for option in options),
                               "127.0.0.1", "true"], stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        assert done.returncode == 0 or "Permission denied" in done.stderr, done.stderr
        return done.returncode == 0


class SshCertificate(Kind):
    row, engine, options = "SSH certificate", "ssh", {}

    def set_up(self) -> None:
        self.host: Host = self.services["host"]
        with self.host.trusted.open("a") as trusted:
            trusted.write(self.admin.write("m/config/ca", key_type="ed25519").ok(200).data["public_key"])

    def configure(self, life: Life) -> None:
        self.admin.write(self.role, **openssh.ROLE | {"ttl": life.ttl, "max_ttl": life.max_ttl} | self.options).ok()

    def issue(self) -> Answer:
        return self.holder.write("m/sign/r", public_key=self.host.key.with_suffix(".pub").read_text(), valid_principals=getpass.getuser())

    def works(self) -> bool:
        certificate = self.host.folder / f"{self.name}-cert.pub"
        certificate.write_text(self.issued.data["signed_key"])
        self.host.fetch(f"{self.node.address}/v1/{self.name}/m/krl", self.node.authority.ca_file)
        return self.host.admits(certificate)


class LeasedSshCertificate(SshCertificate):
    row, options = "SSH certificate, `generate_lease`", {"generate_lease": True}


class OutlivingSshCertificate(SshCertificate):
    row, options = "SSH certificate, `outlives_token`", {"generate_lease": True, "outlives_token": True}


# ---- Databases ----

class DatabaseLogin(Kind):
    engine, options = "database", {}

    def set_up(self) -> None:
        self.database: PostgreSQL = self.services["database"]
        self.admin.write("m/config/db", plugin_name=self.database.plugin, connection_url=self.database.url, username="admin",
                         password=PASSWORD, allowed_roles="*", max_open_connections=1).ok()

    def configure(self, life: Life) -> None:
        self.admin.write(self.role, db_name="db", creation_statements="CREATE ROLE \"{{name}}\" LOGIN PASSWORD '{{password}}'",
                         default_ttl=life.ttl, max_ttl=life.max_ttl, **self.options).ok()

    def issue(self) -> Answer:
        return self.holder.read("m/creds/r")

    def works(self) -> bool:
        done = self.database.ask(self.issued.data["username"], self.issued.data["password"], "SELECT 1")
        assert done.returncode == 0 or "authentication failed" in done.stderr or "not permitted to log in" in done.stderr, done.stderr
        return done.returncode == 0


class OpenSession(DatabaseLogin):
    def after_issue(self) -> None:
        self.session = self.database.session(self.issued.data["username"], self.issued.data["password"])
        self.services["sessions"].enter_context(self.session)
        assert self.session.ask("SELECT 1") == "1"

    def works(self) -> bool:
        return self.session.ask("SELECT 1") == "1" or super().works()


class DatabaseUser(OpenSession):
    row = "database user"


class OutlivingDatabaseUser(DatabaseUser):
    row, options = "database user, `outlives_token`", {"outlives_token": True}


class StaticPassword(Static, DatabaseLogin):
    row = "database static role's password"

    def set_up(self) -> None:
        super().set_up()
        for user in self.users().values():
            make_user(self.database, user)

    def users(self) -> dict[str, str]:
        return {"username": self.name}

    def role_fields(self) -> dict[str, object]:
        return {"db_name": "db", **self.users()}


class FormerStaticPassword(StaticPassword):
    row, is_former = "database static role's former password, `alternate_username`", True

    def users(self) -> dict[str, str]:
        return {"username": self.name, "alternate_username": f"{self.name}_b"}


class StaticSession(OpenSession, StaticPassword):
    row = "open session of a database static role"


# ---- ACME ----

class AcmeCertificate(AcmeAccount):
    row, port_80 = "ACME certificate", threading.Lock()

    def after_issue(self) -> None:
        super().after_issue()
        with self.port_80:
            self.order = acme.issued(self.account)
        self.chain = self.account.post(self.order["certificate"]).text

    def pem(self) -> str:
        return self.chain

    works = Certificate.works


SSH = [SshCertificate, LeasedSshCertificate, OutlivingSshCertificate]
DATABASE = [DatabaseUser, OutlivingDatabaseUser, StaticPassword, FormerStaticPassword, StaticSession]


@pytest.fixture
def trial(nodes: Any, monkeypatch: pytest.MonkeyPatch) -> Trial:
    return Trial(nodes, monkeypatch)


@pytest.fixture
def host(tmp_path: pathlib.Path) -> Iterator[Host]:
    made = Host(tmp_path)
    yield made
    made.process.kill()


@pytest.fixture
def database() -> Iterator[PostgreSQL]:
    made = PostgreSQL()
    yield made
    made.close()


@pytest.fixture
def names(tmp_path: pathlib.Path) -> Iterator[NameServer]:
    with addresses.local(acme.ADDRESS):
        made = NameServer(acme.ADDRESS, tmp_path)
        yield made
        made.close()


def test_every_row_is_tried() -> None:
    assert {kind.row for kind in (*credential_kinds.KINDS, *SSH, *DATABASE, AcmeCertificate)} == set(TABLE["kinds"])


@pytest.mark.needs_root
def test_sshd_agrees_with_the_reference(trial: Trial, host: Host) -> None:
    trial.clocks.append(host.clock)
    faults = trial.faults_in_table(SSH, host=host)
    assert not faults, "\n".join(faults)


def test_postgresql_agrees_with_the_reference(database: PostgreSQL, trial: Trial) -> None:
    with contextlib.ExitStack() as sessions:
        faults = trial.faults_in_table(DATABASE, database=database, sessions=sessions)
    assert not faults, "\n".join(faults)


@pytest.mark.needs_root
def test_acme_certificates_end_as_the_reference_says(trial: Trial, names: NameServer) -> None:
    faults = trial.faults_in_table([AcmeCertificate], dns=names.where)
    assert not faults, "\n".join(faults)
