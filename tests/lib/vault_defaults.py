# SPDX-License-Identifier: Apache-2.0
"""Sets up each built-in engine and auth method of a real Vault with default settings."""
import base64
import json
from typing import Any

from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ed25519

from lib.client import Client
from lib.company import Signer
from lib.databases import PASSWORD, PostgreSQL
from lib.import_data import POLICY
from lib.kubernetes import Cluster
from lib.moto import Moto
from lib.process import wait_for

TEXT = base64.b64encode(b"text").decode()
ENCRYPTING, SIGNING = ("aes256-gcm96", "aes128-gcm96", "chacha20-poly1305", "rsa-2048"), ("ed25519", "ecdsa-p256", "rsa-2048")
KEY = ed25519.Ed25519PrivateKey.generate()
NOWHERE = "https://127.0.0.1:1"


def jwt(**claims: object) -> str:
    def encoded(data: bytes) -> str:
        return base64.urlsafe_b64encode(data).rstrip(b"=").decode()
    text = ".".join(encoded(json.dumps(part).encode()) for part in ({"alg": "EdDSA"}, claims))
    return f"{text}.{encoded(KEY.sign(text.encode()))}"


class Move:
    """Each fill_ method sets something up in Vault, and keeps what its test needs. `root` is Vault's client, then Coffer's."""

    def __init__(self, root: Client, database: PostgreSQL, aws: Moto, kubernetes: Cluster) -> None:
        self.root, self.database, self.aws, self.kubernetes = root, database, aws, kubernetes
        self.report: dict[str, Any] = {}
        for engine in "kv", "kv-v2", "transit", "pki", "ssh", "totp", "database", "aws":
            self.write(f"sys/mounts/{engine}", type=engine)
        for method in "userpass", "approle", "jwt", "kubernetes", "cert", "ldap", "github", "aws":
            self.write(f"sys/auth/{method}", type=method)
        for name, fill in vars(Move).items():
            if name.startswith("fill_"):
                fill(self)

    def write(self, path: str, /, **body: object) -> Any:
        answer = self.root.write(path, **body).ok(200, 204)
        return answer.status == 200 and (answer.json.get("auth") or answer.data)

    def fill_kv(self) -> None:
        self.write("kv/a", x="plain")
        wait_for("the mount is ready", lambda: self.root.write("kv-v2/config", max_versions=5).status == 204)
        for number in range(1, 4):
            self.write("kv-v2/data/a", data={"x": number})
        self.root.patch("kv-v2/data/a", data={"y": 4}).ok(200)
        for action, versions in ("delete", [1, 3]), ("destroy", [2]), ("undelete", [3]):
            self.write(f"kv-v2/{action}/a", versions=versions)
        self.write("kv-v2/metadata/a", custom_metadata={"owner": "shop"})
        self.write("cubbyhole/a", x="own")

    def fill_transit(self) -> None:
        for kind in {*ENCRYPTING, *SIGNING}:
            self.write(f"transit/keys/{kind}", type=kind)
        self.ciphertexts = {kind: self.write(f"transit/encrypt/{kind}", plaintext=TEXT)["ciphertext"] for kind in ENCRYPTING}
        self.signatures = {kind: self.write(f"transit/sign/{kind}", input=TEXT)["signature"] for kind in SIGNING}
        self.write("transit/keys/aes256-gcm96/rotate")
        self.write("transit/keys/mac", type="hmac", key_size=32)
        self.write("transit/config/keys")
        self.root.read("transit/wrapping_key").ok(200)

    def fill_pki(self) -> None:
        self.ca = self.write("pki/root/generate/internal", common_name="Root", ttl="700h")["certificate"]
        self.write("pki/roles/web", allowed_domains="example.com", allow_subdomains=True, max_ttl="1h")
        self.write("pki/config/cluster", path=f"{NOWHERE}/v1/pki")
        for config in "urls", "crl", "auto-tidy", "acme":
            self.write(f"pki/config/{config}")
        self.write("pki/config/crl", auto_rebuild=True, enable_delta=True)
        self.revoked = self.write("pki/issue/web", common_name="a.example.com")["serial_number"]
        self.write("pki/revoke", serial_number=self.revoked)
        self.root.write("pki/tidy", tidy_cert_store=True).ok(202)
        self.write("sys/mounts/sub", type="pki")
        request = self.write("sub/intermediate/generate/internal", common_name="Sub")["csr"]
        self.write("sub/intermediate/set-signed", certificate=self.write("pki/root/sign-intermediate", csr=request, ttl="99h")["certificate"])

    def fill_ssh_and_totp(self) -> None:
        self.ssh_ca = self.write("ssh/config/ca", key_type="ed25519")["public_key"]
        self.write("ssh/roles/people", key_type="ca", allow_user_certificates=True, allowed_users="ann")
        self.write("ssh/roles/once", key_type="otp", default_user="ann", cidr_list="127.0.0.0/8")
        self.write("totp/keys/ann", generate=True, issuer="shop", account_name="ann")

    def fill_database(self) -> None:
        self.write("database/config/db", plugin_name=self.database.plugin, connection_url=self.database.url, username="admin",
                   password=PASSWORD, allowed_roles="*")
        self.write("database/roles/app", db_name="db", creation_statements=self.database.creation)
        self.user, fixed = (self.root.read("database/creds/app").ok(200) for _ in range(2))
        self.write("database/static-roles/fixed", db_name="db", username=fixed.data["username"], rotation_period="24h")

    def fill_aws(self) -> None:
        config = self.aws.root_config()
        self.write("aws/config/root", **config)
        self.write("aws/config/lease", lease="1h", lease_max="2h")
        self.write("aws/roles/app", credential_type="iam_user", policy_document=POLICY)
        self.aws_user = self.root.read("aws/creds/app").ok(200)
        self.write("auth/aws/config/client", endpoint=config["iam_endpoint"], **config)
        self.write("auth/aws/config/identity")
        self.write("auth/aws/role/app", bound_iam_principal_arn="arn:aws:iam::123456789012:role/app", resolve_aws_unique_ids=False)

    def fill_logins(self) -> None:
        pem = KEY.public_key().public_bytes(serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo).decode()
        self.write("sys/policies/acl/app", policy='path "kv/a" { capabilities = ["read"] }')
        self.write("auth/userpass/users/ann", password="secret", token_policies="app")
        self.write("auth/approle/role/app", token_policies="app", role_id="app")
        self.write("auth/jwt/config", jwt_validation_pubkeys=pem, jwt_supported_algs="EdDSA")
        self.write("auth/jwt/role/app", role_type="jwt", user_claim="sub", bound_audiences="shop", token_policies="app")
        self.write("auth/kubernetes/config", kubernetes_host=self.kubernetes.url, disable_local_ca_jwt=True, token_reviewer_jwt="reviewer")
        self.write("auth/kubernetes/role/app", bound_service_account_names="web", bound_service_account_namespaces="shop", token_policies="app")
        self.logins = {"userpass/login/ann": {"password": "secret"},
                       "approle/login": {"role_id": "app", "secret_id": self.write("auth/approle/role/app/secret-id")["secret_id"]},
                       "jwt/login": {"role": "app", "jwt": jwt(sub="ann", aud="shop", iat=1, exp=4_000_000_000)},
                       "kubernetes/login": {"role": "app", "jwt": self.kubernetes.token("web")}}
        self.auths = {path: self.write(f"auth/{path}", **body) for path, body in self.logins.items()}

    def fill_other_methods(self) -> None:
        self.write("auth/jwt/role/browser", user_claim="sub", allowed_redirect_uris=NOWHERE)
        self.write("auth/cert/config")
        self.write("auth/cert/certs/app", certificate=Signer("Clients").pem)
        self.write("auth/ldap/config", url="ldap://127.0.0.1:1", userdn="dc=example", binddn="cn=admin", bindpass="secret")
        self.write("auth/ldap/groups/staff", policies="app")
        self.write("auth/ldap/users/ann", groups="staff")
        self.write("auth/github/config", organization="shop", organization_id=1, base_url=NOWHERE)
        self.write("auth/github/map/teams/staff", value="app")
        self.write("auth/token/roles/app", allowed_policies="app")
        self.write("auth/token/create/app")

    def fill_identity(self) -> None:
        accessor = self.root.read("sys/auth").ok(200).data["ldap/"]["accessor"]
        entity = self.write("identity/entity", name="bob")["id"]
        self.write("identity/entity-alias", name="bob", canonical_id=entity, mount_accessor=accessor)
        self.write("identity/group", name="staff", member_entity_ids=[entity], policies="App")
        self.write("identity/group-alias", name="staff", canonical_id=self.write("identity/group", type="external")["id"], mount_accessor=accessor)
        method = self.write("identity/mfa/method/totp", issuer="shop")["method_id"]
        self.write("identity/mfa/method/totp/admin-generate", method_id=method, entity_id=entity)
        self.write("identity/mfa/login-enforcement/bob", mfa_method_ids=[method], identity_entity_ids=[entity])
        for kind in "key", "scope", "assignment", "client", "provider":
            self.write(f"identity/oidc/{kind}/shop")
        self.write("identity/oidc/role/shop", key="shop")

    def fill_system(self) -> None:
        self.write("sys/audit/former", type="file", options={"file_path": "/dev/null"})
        self.root.delete("sys/audit/former").ok()
        self.write("sys/audit/file", type="file", options={"file_path": "discard"})
        self.write("sys/config/auditing/request-headers/x-shop")
        self.write("sys/config/cors", allowed_origins=NOWHERE)
        self.write("sys/quotas/config")
        self.write("sys/quotas/rate-limit/all", rate=10000)
        self.write("sys/policies/password/short", policy='length = 8\nrule "charset" { charset = "abcdef" }')
        self.write("sys/mounts/kv/tune", max_lease_ttl="1h")
        self.write("sys/auth/userpass/tune", max_lease_ttl="100h", user_lockout_config={"lockout_threshold": "3"})
        self.write("sys/rotate")
        self.wrapping = self.root.request("GET", "kv/a", headers={"X-Vault-Wrap-TTL": "1h"}).ok(200).json["wrap_info"]["token"]
