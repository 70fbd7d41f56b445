# SPDX-License-Identifier: Apache-2.0
"""The requests of `run.sh defaults`, as rows.py has those of `cpu`. Keys and roles have their default settings."""
import contextlib
import functools
import time
from collections.abc import Callable

from burst import Load, http, preload
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import rsa
from cryptography.x509 import ocsp
from joserfc import jwt
from joserfc.jwk import KeySet, RSAKey
from rows import DER, HOST, INPUT, LOGIN, PEM, Site, login, mount_transit, transit, verify

from lib import aws_auth, databases, slapd
from lib.company import Signer, name_of
from lib.web import Service

MANY = 200  # roles, groups or mounts
CALLER = "arn:aws:iam::123456789012:user/app"
CALLER_IDENTITY = ('<GetCallerIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><GetCallerIdentityResult>'
                   f"<Arn>{CALLER}</Arn><UserId>AIDAAPP</UserId><Account>123456789012</Account>"
                   "</GetCallerIdentityResult></GetCallerIdentityResponse>")


def rsa_key() -> rsa.RSAPrivateKey:
    return rsa.generate_private_key(65537, 2048)


def as_root(site: Site, method: str, path: str, expected: str, body: dict | bytes = b"") -> Load:
    return Load([http(method, path, site.root.token, body)], expected)


# ---- pki and ssh ----

@functools.cache
def mount_pki(site: Site) -> x509.Certificate:
    site.root.write("sys/mounts/pki", type="pki").ok(204)
    pem = site.root.write("pki/root/generate/internal", common_name="Root").ok(200).data["certificate"]
    site.root.write("pki/roles/web", allow_any_name=True, ttl="1h").ok()
    return x509.load_pem_x509_certificate(pem.encode())


def new_csr() -> str:
    return x509.CertificateSigningRequestBuilder().subject_name(name_of(HOST)).sign(rsa_key(), hashes.SHA256()).public_bytes(PEM).decode()


def sign_csr(site: Site) -> Load:
    mount_pki(site)
    return site.post("pki/sign/web", "BEGIN CERTIFICATE", csr=new_csr())


def ask_ocsp(site: Site) -> Load:
    ca = mount_pki(site)
    pem = site.root.write("pki/sign/web", csr=new_csr()).ok(200).data["certificate"]
    request = ocsp.OCSPRequestBuilder().add_certificate(x509.load_pem_x509_certificate(pem.encode()), ca, hashes.SHA1()).build()
    successful = b"\x0a\x01\x00\xa0"  # responseStatus, and the start of responseBytes
    return Load([http("POST", "pki/ocsp", None, request.public_bytes(DER), Content_Type="application/ocsp-request")], successful)


def sign_ssh(site: Site) -> Load:
    site.root.write("sys/mounts/ssh", type="ssh").ok(204)
    site.root.write("ssh/config/ca", generate_signing_key=True).ok()
    site.root.write("ssh/roles/user", key_type="ca", allow_user_certificates=True, allowed_users="*").ok()
    text = rsa_key().public_key().public_bytes(serialization.Encoding.OpenSSH, serialization.PublicFormat.OpenSSH).decode()
    return site.post("ssh/sign/user", '"signed_key"', public_key=text, valid_principals="deploy")


# ---- transit, totp and identity ----

@functools.cache
def transit_rsa(site: Site) -> str:
    mount_transit(site)
    site.root.write("transit/keys/rsa", type="rsa-2048").ok()
    return "rsa"


@functools.cache
def mount_totp(site: Site) -> str:
    site.root.write("sys/mounts/totp", type="totp").ok(204)
    site.root.write("totp/keys/shop", key="JBSWY3DPEHPK3PXP").ok()
    return "totp"


def identity_token(site: Site) -> Load:
    site.root.write("identity/oidc/key/app", allowed_client_ids="*").ok()
    site.root.write("identity/oidc/role/app", key="app").ok()
    site.root.write("sys/policies/acl/oidc", policy='path "identity/oidc/token/app" { capabilities = ["read"] }').ok()
    site.root.write("auth/approle/role/oidc", role_id="oidc", token_policies="oidc").ok()
    secret_id = site.root.write("auth/approle/role/oidc/secret-id").ok(200).data["secret_id"]
    token = site.root.write("auth/approle/login", role_id="oidc", secret_id=secret_id).ok(200).auth["client_token"]
    return Load([http("GET", "identity/oidc/token/app", token)], '"token"')


def database_user(site: Site) -> Load:
    database = site.stack.enter_context(contextlib.closing(databases.PostgreSQL()))
    site.root.write("sys/mounts/database", type="database").ok(204)
    site.root.write("database/config/shop", plugin_name=database.plugin, connection_url=database.url, username="admin",
                    password=databases.PASSWORD, allowed_roles="reader").ok()
    site.root.write("database/roles/reader", db_name="shop", creation_statements=database.creation).ok()
    return Load([http("GET", "database/creds/reader", site.token)], '"password"')


# ---- Logins ----

def login_cert(site: Site, mount: str, other_roles: int = 0, revoked: int = 0) -> Load:
    """The login names no role, so the server looks for the one that fits."""
    ca = Signer("Clients", key=rsa_key())
    site.root.write(f"sys/auth/{mount}", type="cert").ok(204)
    for number in range(other_roles):
        site.root.write(f"auth/{mount}/certs/app{number}", certificate=ca.pem, allowed_common_names=f"app{number}.example.com").ok()
    site.root.write(f"auth/{mount}/certs/web", certificate=ca.pem, **LOGIN).ok()
    if revoked:
        site.root.write(f"auth/{mount}/crls/clients", crl=ca.list_of(others=revoked)).ok()
    certificate, key = ca.issue(HOST, key=rsa_key()).files(site.bed.folder)
    return login(site, f"{mount}/login", {}, BENCH_CERTIFICATE=certificate, BENCH_KEY=key, **preload("client_certificate"))


def login_jwt(site: Site, mount: str, groups: int) -> Load:
    key, names = RSAKey.generate_key(2048, {"kid": "first"}), [f"{mount}-{number}" for number in range(groups)]
    provider = site.stack.enter_context(contextlib.closing(Service({"/keys": KeySet([key]).as_dict(private=False)})))
    site.root.write(f"sys/auth/{mount}", type="jwt").ok(204)
    site.root.write(f"auth/{mount}/config", jwks_url=f"{provider.url}/keys").ok()
    site.root.write(f"auth/{mount}/role/staff", role_type="jwt", user_claim="sub", groups_claim="groups", bound_audiences="vault", **LOGIN).ok()
    accessor = site.root.read("sys/auth").ok(200).data[f"{mount}/"]["accessor"]
    for name in names:
        group = site.root.write("identity/group", name=name, type="external").ok(200).data["id"]
        site.root.write("identity/group-alias", name=name, mount_accessor=accessor, canonical_id=group).ok()
    claims = {"sub": "ann", "aud": "vault", "iat": int(time.time()), "exp": int(time.time()) + 3600, "groups": names}
    return login(site, f"{mount}/login", {"role": "staff", "jwt": jwt.encode({"alg": "RS256", "kid": "first"}, claims, key)})


def login_ldap(site: Site, mount: str, **trust: object) -> Load:
    directory = site.stack.enter_context(contextlib.closing(slapd.Slapd(site.bed.authority, ["ann"], {f"team{n}": ["ann"] for n in range(5)})))
    site.root.write(f"sys/auth/{mount}", type="ldap").ok(204)
    site.root.write(f"auth/{mount}/config", **slapd.settings_for(directory, url=directory.tls_url, **trust)).ok()
    return login(site, f"{mount}/login/ann", {"password": slapd.PASSWORD})


def login_aws(site: Site) -> Load:
    sts = site.stack.enter_context(contextlib.closing(aws_auth.FalseSts()))
    sts.answer, sts.keep_alive = CALLER_IDENTITY, True
    site.root.write("sys/auth/aws", type="aws").ok(204)
    site.root.write("auth/aws/config/client", sts_endpoint=sts.url, iam_endpoint=sts.url, access_key="unused", secret_key="unused").ok()
    site.root.write("auth/aws/role/app", bound_iam_principal_arn=CALLER, resolve_aws_unique_ids=False, **LOGIN).ok()
    return login(site, "aws/login", aws_auth.signed())


ROWS: dict[str, Callable[[Site], Load]] = {
    "pki sign, RSA-2048": sign_csr,
    "pki OCSP, RSA-2048": ask_ocsp,
    "ssh sign, RSA-4096": sign_ssh,
    "transit sign, RSA-2048": lambda site: transit(site, f"sign/{transit_rsa(site)}", '"signature"', input=INPUT),
    "transit verify, RSA-2048": lambda site: verify(site, transit_rsa(site)),
    "transit read a key, RSA-2048": lambda site: Load([http("GET", f"transit/keys/{transit_rsa(site)}", site.token)], "BEGIN PUBLIC KEY"),
    "transit data key": lambda site: transit(site, "datakey/plaintext/aes256-gcm96", '"ciphertext"'),
    "transit HMAC": lambda site: transit(site, "hmac/aes256-gcm96", '"hmac"', input=INPUT),
    "totp code": lambda site: as_root(site, "GET", f"{mount_totp(site)}/code/shop", '"code"'),
    "totp new key with QR code": lambda site: as_root(site, "POST", f"{mount_totp(site)}/keys/new", '"barcode"',
                                                      {"generate": True, "issuer": "Shop", "account_name": "ann"}),
    "identity token, RS256": identity_token,
    "kv v2 list, 1,000 keys": lambda site: as_root(site, "GET", "kv/metadata/?list=true", '"key-999"'),
    "database user, PostgreSQL": database_user,
    "approle secret ID": lambda site: as_root(site, "POST", "auth/approle/role/app/secret-id", '"secret_id"', {}),
    "cert login, RSA-2048": lambda site: login_cert(site, "cert"),
    f"cert login, {MANY} roles": lambda site: login_cert(site, "cert-roles", other_roles=MANY - 1),
    "cert login, a CRL of 10,000": lambda site: login_cert(site, "cert-crl", revoked=10_000),
    "jwt login, JWKS, 20 groups": lambda site: login_jwt(site, "jwt", 20),
    f"jwt login, JWKS, {MANY} groups": lambda site: login_jwt(site, "jwt-groups", MANY),
    "ldap login over TLS, its own CA": lambda site: login_ldap(site, "ldap", certificate=site.bed.authority.ca_file.read_text()),
    # The machine's CAs are loaded, but none of them has signed the directory's certificate.
    "ldap login over TLS, the machine's CAs": lambda site: login_ldap(site, "ldap-machine", insecure_tls=True),
    "aws login": login_aws,
}
