# SPDX-License-Identifier: Apache-2.0
"""A real Kerberos realm for tests: MIT's KDC on loopback, and databases that accept its tickets."""
import os
import pathlib
import subprocess

from . import settings
from .databases import MariaDB, PostgreSQL
from .process import Process, wait_for

REALM = "COFFER.TEST"
USER = "platform"

CONFIG = """
[libdefaults]
default_realm = {realm}
dns_lookup_kdc = false
dns_lookup_realm = false
dns_canonicalize_hostname = false
rdns = false
qualify_shortname = ""
[realms]
{realm} = {{
  kdc = 127.0.0.1:{port}
  kdc_listen = 127.0.0.1:{port}
  kdc_tcp_listen = 127.0.0.1:{port}
  database_name = {folder}/principals
  key_stash_file = {folder}/stash
}}
[logging]
kdc = STDERR
"""


class Realm:
    """A process with `env` in its environment has a ticket of USER. `keytab` has the keys of both databases on localhost."""

    def __init__(self, folder: pathlib.Path) -> None:
        self.config, self.keytab = folder / "krb5.conf", folder / "keytab"
        self.config.write_text(CONFIG.format(realm=REALM, port=settings.free_port(), folder=folder))
        self.env = {"KRB5_CONFIG": str(self.config), "KRB5_KDC_PROFILE": str(self.config), "KRB5CCNAME": f"FILE:{folder}/tickets"}
        self.run("/usr/sbin/kdb5_util", "create", "-s", "-P", "master")
        for principal in USER, "postgres/localhost", "mariadb/localhost":
            self.run("/usr/sbin/kadmin.local", "addprinc", "-randkey", principal)
            self.run("/usr/sbin/kadmin.local", "ktadd", "-k", str(self.keytab), principal)
        self.process = Process(["/usr/sbin/krb5kdc", "-n"], folder / "log", self.env)
        wait_for("the KDC listens", lambda: "commencing operation" in self.process.text() or self.process.check())
        self.run("kinit", "-k", "-t", str(self.keytab), USER)

    def run(self, *words: str) -> None:
        subprocess.run(words, env={**os.environ, **self.env}, check=True, capture_output=True)

    def close(self) -> None:
        self.process.kill()


def with_keys(database: PostgreSQL | MariaDB, realm: Realm, words: list[str]) -> list[str]:
    config, keytab = database.own(realm.config, realm.keytab)
    return ["env", f"KRB5_CONFIG={config}", f"KRB5_KTNAME={keytab}", "KRB5RCACHETYPE=none", *words]


class KerberosPostgreSQL(PostgreSQL):
    """USER logs in by Kerberos. The user `encrypted` logs in by password, but only with GSSAPI encryption."""

    def __init__(self, realm: Realm) -> None:
        self.realm = realm
        super().__init__()

    def make(self) -> None:
        super().make()
        (self.folder / "data/pg_hba.conf").write_text(
            f"host all {USER} 127.0.0.1/32 gss include_realm=0\nhostgssenc all encrypted 127.0.0.1/32 scram-sha-256\n"
            "host all admin 127.0.0.1/32 scram-sha-256\n")

    def server(self) -> list[str]:
        return with_keys(self, self.realm, [*super().server(), "-c", f"krb_server_keyfile={self.folder}/keytab"])


class KerberosMariaDB(MariaDB):
    """Has the plugins gssapi and ed25519."""

    def __init__(self, realm: Realm) -> None:
        self.realm = realm
        super().__init__()

    def server(self) -> list[str]:
        return with_keys(self, self.realm, [*super().server(), "--plugin-load-add=auth_gssapi", "--plugin-load-add=auth_ed25519",
                                            f"--gssapi-principal-name=mariadb/localhost@{REALM}"])
