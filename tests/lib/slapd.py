# SPDX-License-Identifier: Apache-2.0
"""A real directory for tests: OpenLDAP's slapd, with people and groups. Everybody's password is PASSWORD.

It accepts an empty password for any DN, as an anonymous login."""
import pathlib
import re
import shutil
import subprocess
import tempfile

from . import settings
from .process import Process, wait_for

PASSWORD = "first-Password.1"
BASE = "dc=example,dc=org"
SERVICE = f"cn=service,{BASE}"

CONFIG = """
include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/inetorgperson.schema
include /etc/ldap/schema/nis.schema
allow bind_anon_dn
modulepath /usr/lib/ldap
moduleload back_mdb
pidfile {folder}/pid
TLSCertificateFile {certificate}
TLSCertificateKeyFile {key}
TLSCACertificateFile {ca}
{tls_versions}
TLSVerifyClient {verify_client}
sizelimit {limit}
database mdb
suffix "{base}"
rootdn "{service}"
rootpw {password}
directory {folder}/data
access to attrs=userPassword by self write by anonymous auth by * none
access to * by users read by * none
"""
GNUTLS_ONLY = "TLSCipherSuite NORMAL:-VERS-ALL:+VERS-TLS{0}"
OPENSSL_ONLY = "openssl_conf = all\n[all]\nssl_conf = ssl\n[ssl]\nsystem_default = usual\n[usual]\nMinProtocol = TLSv{0}\nMaxProtocol = TLSv{0}\n"


def has_gnutls():
    """As in Debian 12; in 13 it has OpenSSL."""
    return "gnutls" in subprocess.run(["ldd", "/usr/sbin/slapd"], capture_output=True, text=True, check=True).stdout


def entry(dn, kind, **attributes):
    lines = [f"dn: {dn}", *(f"objectClass: {name}" for name in kind.split())]
    for name, values in attributes.items():
        lines += [f"{name}: {value}" for value in ([values] if isinstance(values, str) else values)]
    return "\n".join(lines) + "\n\n"


class Slapd:
    """people: names. groups: {name: names of people}. only_tls: the one version that it speaks, "1.2" or "1.3"."""

    def __init__(self, authority, people, groups, limit="unlimited", only_tls=None, verify_client="never"):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="coffer-slapd-"))
        self.port, self.tls_port = settings.free_port(), settings.free_port()
        certificate, key = authority.issue("slapd")
        (self.folder / "data").mkdir()
        (self.folder / "slapd.conf").write_text(CONFIG.format(
            folder=self.folder, certificate=certificate, key=key, ca=authority.ca_file, base=BASE, service=SERVICE,
            password=PASSWORD, limit=limit, verify_client=verify_client, tls_versions=GNUTLS_ONLY.format(only_tls) if only_tls and has_gnutls() else ""))
        (self.folder / "openssl.cnf").write_text(OPENSSL_ONLY.format(only_tls) if only_tls else "")
        text = entry(BASE, "dcObject organization", dc="example", o="Example")
        text += "".join(entry(f"ou={name},{BASE}", "organizationalUnit", ou=name) for name in ("People", "Groups"))
        text += "".join(entry(self.dn(name), "inetOrgPerson", uid=name, cn=name.title(), sn=name, userPassword=PASSWORD) for name in people)
        text += "".join(entry(f"cn={name},ou=Groups,{BASE}", "groupOfNames", cn=name, member=[self.dn(one) for one in members])
                        for name, members in groups.items())
        (self.folder / "data.ldif").write_text(text)
        subprocess.run(["/usr/sbin/slapadd", "-f", self.folder / "slapd.conf", "-l", self.folder / "data.ldif"], check=True,
                       capture_output=True)
        self.process = Process(["/usr/sbin/slapd", "-f", str(self.folder / "slapd.conf"), "-d", "stats", "-h", f"{self.url} {self.tls_url}"],
                               self.folder / "log", {"OPENSSL_CONF": str(self.folder / "openssl.cnf")})
        wait_for("slapd answers", lambda: self.may(SERVICE, PASSWORD) or self.process.check())

    @staticmethod
    def dn(name):
        return f"uid={name},ou=People,{BASE}"

    @property
    def url(self):
        return f"ldap://127.0.0.1:{self.port}"

    @property
    def tls_url(self):
        return f"ldaps://127.0.0.1:{self.tls_port}"

    def _run(self, program, who, text=None, password=PASSWORD):
        return subprocess.run([program, "-x", "-H", self.url, "-D", who, "-w", password], input=text, text=True, capture_output=True,
                              check=False)

    def may(self, who, password):
        return self._run("ldapwhoami", who, password=password).returncode == 0

    def modify(self, text):
        """Changes entries, as LDIF says."""
        done = self._run("ldapmodify", SERVICE, text)
        assert done.returncode == 0, done.stderr

    def binds(self):
        """How many passwords it was asked about so far."""
        return (self.folder / "log").read_text().count(" method=128")

    def tls_versions(self):
        """Of the connections so far, in order: "1.2" or "1.3"."""
        return re.findall(r"tls_proto=TLSv?(\S+)", (self.folder / "log").read_text())

    def close(self):
        self.process.kill()
        shutil.rmtree(self.folder, ignore_errors=True)


def settings_for(directory, **options):
    return {"url": directory.url, "userdn": f"ou=People,{BASE}", "userattr": "uid", "groupdn": f"ou=Groups,{BASE}", "binddn": SERVICE,
            "bindpass": PASSWORD, **options}
