# SPDX-License-Identifier: Apache-2.0
"""The per-route data for test_settings.py. The keys of the first three tables are regular expressions."""
import contextlib
import dataclasses
import functools
import itertools
import pathlib
import uuid
from collections.abc import Callable
from typing import Any

from joserfc.jwk import ECKey

from lib.databases import PASSWORD as DATABASE_PASSWORD
from lib.databases import PostgreSQL
from lib.moto import Moto
from lib.node import Node
from lib.slapd import BASE, PASSWORD, SERVICE, Slapd
from lib.web import Service

Values = dict[str, Any]

# Routes on which a write replaces the whole record. If only certain fields do that, the route's case lists them in `replacing`.
REPLACED = {
    r"pki/roles/{name}": "Vault documents POST as a replacement and PATCH as a change; clients reset a field by leaving it out",
    r"pki/issuer/{issuer_ref}": "as for pki/roles: it has PATCH",
    r"sys/policies/acl/{name}|sys/policy/{name}": "a policy is written whole, with its expiry; PATCH changes one option",
    r"auth/ldap/users/{name}": "Terraform takes away a user's last policy or group by leaving the field out",
    r"auth/cert/crls/{name}": "its two fields exclude each other",
    r"totp/keys/{name}": "a write makes or imports a key, and the other fields describe that key",
    r"sys/config/ui/headers/{header}": "the values are the only setting",
    r"sys/external-keys/configs/{config}(/keys/{key})?": "as in OpenBao, POST replaces and PATCH changes",
}

NO_SETTINGS = {
    r"auth/token/lookup|aws/(creds|sts)/{name}|identity/oidc/provider/{name}/authorize|sys/internal/specs/openapi":
        "a request that can be sent by GET or POST",
    r"kv2/data/{path}|sys/raw/{path}": "data",
    r"pki/config/ca|ssh/config/ca": "imports or generates a key",
    r"transit/keys/{name}": "creates a key, and leaves one that exists alone; keys/{name}/config changes it",
    r"sys/(mounts|auth)/{path}": "creates a mount, and refuses one that exists; tune changes it",
    r"sys/namespaces/{path}": "creates a namespace; custom_metadata is its only setting",
    r"sys/(init|replication/dr/secondary/generate-operation-token/attempt|generate-root.*|rekey.*|rotate/(root|recovery)/.*)": "a step of a ceremony",
    r"sys/loggers|pki/config/keys": "has one setting",
    r"sys/plugins/catalog/.*": "registers a plugin",
}

# Other routes to a record that already has a case.
PARTS = {
    r"auth/approle/role/{role_name}/[a-z-]+": "one setting of auth/approle/role/{role_name}",
    r"auth/oidc/(config|role/{name})": "auth/jwt by another name",
    r"sys/rotate/keyring/config": "sys/rotate/config by another name",
    r"sys/mounts/auth/{path}/tune": "sys/auth/{path}/tune by another name",
}
Fields = dict[str, dict[str, Any]]  # the schema of each field, by name


@dataclasses.dataclass
class Case:
    """How to test one route. Fields that the case does not name get a value based on their type, so a new field needs
    no entry."""
    create: Values = dataclasses.field(default_factory=dict)  # the body of the first write
    values: Values = dataclasses.field(default_factory=dict)  # for fields that take only certain values
    path: str = ""  # default: the route, with "walk" for each path parameter
    read_at: str = ""
    shown_as: dict[str, str] = dataclasses.field(default_factory=dict)
    replacing: dict[str, str] = dataclasses.field(default_factory=dict)  # fields that reset others, each with the reason
    linked: tuple[tuple[str, ...], ...] = ()  # groups of fields that exclude or change each other
    fixed: tuple[str, ...] = ()  # never written alone: they identify the record or the service to call
    never_empty: tuple[str, ...] = ()  # always have a value: an empty one keeps the old value or yields a new one
    secrets: tuple[str, ...] = ()  # write-only fields; a separate test uses each after writing another setting
    undo: Callable[[], object] = lambda: None


class World:
    """A server with every engine and auth method, and the services behind them, which start when a case needs them."""

    def __init__(self, server: Node, folder: pathlib.Path, moto: Callable[[], Moto]) -> None:
        self.server, self.root, self.folder, self._moto = server, server.root, folder, moto
        self.numbers = itertools.count(1)
        self.started = contextlib.ExitStack()
        self.service = self.own(Service({}))
        self.certificate = pathlib.Path(server.authority.ca_file).read_text()
        self.mount_all()

    def mount_all(self) -> None:
        for kind, where in (("secret", "mounts"), ("auth", "auth")):
            for name in self.root.list(f"sys/plugins/catalog/{kind}").ok(200).data["keys"]:
                self.root.write(f"sys/{where}/{name}", type=name)  # fails harmlessly if the mount already exists
        self.root.write("sys/mounts/kv2", type="kv", options={"version": "2"}).ok(204)

    def own(self, service: Any) -> Any:
        self.started.callback(service.close)
        return service

    def close(self) -> None:
        self.started.close()

    @functools.cached_property
    def moto(self) -> Moto:
        moto = self._moto()
        moto.reset()
        return moto

    @functools.cached_property
    def postgresql(self) -> PostgreSQL:
        return self.own(PostgreSQL(self.server.authority))

    @functools.cached_property
    def directory(self) -> Slapd:
        return self.own(Slapd(self.server.authority, ["ann"], {"dev": ["ann"]}))

    def fresh(self, kind: str, where: str = "mounts") -> str:
        """Creates a mount of this type, and returns its path."""
        name = f"{kind}-{next(self.numbers)}"
        self.root.write(f"sys/{where}/{name}", type=kind).ok(204)
        return name if where == "mounts" else f"auth/{name}"

    def make(self, path: str, member: str, **values: Any) -> str:
        return self.root.write(path, **values).ok(200).data[member]

    def accessor(self, mount: str) -> str:
        return self.root.read("sys/auth").ok(200).data[mount.removeprefix("auth/") + "/"]["accessor"]

    def client_certificate(self) -> tuple[str, str]:
        certificate, key = self.server.authority.issue("client")
        return pathlib.Path(certificate).read_text(), pathlib.Path(key).read_text()

    def provider(self) -> Service:
        """A new OIDC provider that serves only its discovery document and its keys."""
        service = self.own(Service({"/keys": {"keys": [ECKey.generate_key("P-256").as_dict(private=False)]}}))
        service.answers["/.well-known/openid-configuration"] = {
            "issuer": service.url, "jwks_uri": f"{service.url}/keys", "authorization_endpoint": f"{service.url}/auth",
            "token_endpoint": f"{service.url}/token"}
        return service

    def ldap_config(self) -> Values:
        return {"url": self.directory.url, "userdn": f"ou=People,{BASE}", "userattr": "uid", "binddn": SERVICE, "bindpass": PASSWORD}

    def database_config(self) -> Values:
        return {"plugin_name": self.postgresql.plugin, "connection_url": self.postgresql.url, "username": "admin",
                "password": DATABASE_PASSWORD, "allowed_roles": "*"}

    def engine(self, kind: str, config_path: str, config: Values) -> str:
        mount = self.fresh(kind)
        self.root.request("POST", f"{mount}/{config_path}", body=config).ok()
        return mount


# ---- Auth methods ----

TOKENS = {"token_type": "service", "token_policies": ["dev"], "token_ttl": 600, "token_max_ttl": 7200}
ROTATION = ("rotation_period", "rotation_schedule", "rotation_window")
AWS_LOGIN = ("access_key", "secret_key", "role_arn", "identity_token_audience", "identity_token_ttl")
AWS_FIXED = ("iam_endpoint", "sts_endpoint", "access_key", "secret_key")  # a key ID or secret alone is refused


def jwt_config(world: World) -> Case:
    sources = ("oidc_discovery_url", "jwks_url", "jwt_validation_pubkeys", "jwks_pairs")
    return Case({"oidc_discovery_url": world.provider().url, "oidc_client_id": "coffer", "oidc_client_secret": "secret"},
                {"jwt_supported_algs": ["ES256"], "oidc_response_mode": "query", "oidc_response_types": ["code"],
                 "oidc_discovery_ca_pem": world.certificate, "jwks_ca_pem": world.certificate, "bound_issuer": "https://issuer.test"},
                replacing=dict.fromkeys(sources, "a source of keys takes the place of another one, and of what belongs to that"),
                secrets=("oidc_client_secret",))


def kubernetes_config(world: World) -> Case:
    return Case({"kubernetes_host": world.service.url, "token_reviewer_jwt": "reviewer"},
                {"kubernetes_ca_cert": world.certificate, "pem_keys": [world.certificate]},
                replacing={"kubernetes_host": "the reviewer's token must not go to another cluster, and Terraform removes a "
                                              "setting by leaving it out"},
                linked=(("token_reviewer_jwt", "token_reviewer_jwt_set"),), fixed=("token_reviewer_jwt_set",), secrets=("token_reviewer_jwt",))


def kubernetes_role(_: World) -> Case:
    return Case({"bound_service_account_names": "web", "bound_service_account_namespaces": "shop"},
                {**TOKENS, "bound_service_account_namespace_selector": '{"matchLabels": {"team": "shop"}}',
                 "alias_name_source": "serviceaccount_name"},
                replacing={"bound_service_account_namespaces": "it removes the selector, or a new list would not narrow the role"})


AUTH: dict[str, Callable[[World], Case]] = {
    "auth/approle/role/{role_name}": lambda _: Case({"role_id": "walk"}, TOKENS, fixed=("local_secret_ids",)),
    "auth/aws/config/client": lambda world: Case(
        {"access_key": "AKIAWALK", "secret_key": "secret", "iam_endpoint": world.service.url, "sts_endpoint": world.service.url},
        {"sts_region": "eu-north-1"}, linked=(ROTATION, AWS_LOGIN), fixed=AWS_FIXED, secrets=("secret_key",)),
    "auth/aws/config/identity": lambda _: Case({"iam_alias": "role_id"}, {"iam_alias": "full_arn", "iam_metadata": ["canonical_arn"]}),
    "auth/aws/config/sts/{account_id}": lambda _: Case({"sts_role": "arn:aws:iam::123456789012:role/a"}, {"external_id": "walk"}),
    "auth/aws/role/{role}": lambda _: Case(
        {"bound_iam_principal_arn": "arn:aws:iam::123456789012:role/a", "resolve_aws_unique_ids": False}, TOKENS,
        fixed=("resolve_aws_unique_ids",)),
    "auth/cert/certs/{name}": lambda world: Case({"certificate": world.certificate}, {**TOKENS, "required_extensions": ["1.2.3:a"]}),
    "auth/cert/config": lambda _: Case(),
    "auth/github/config": lambda world: Case({"organization": "acme", "organization_id": 7, "base_url": world.service.url}, TOKENS,
                                             replacing={"organization": "the ID is that of the former one"}, fixed=("base_url",)),
    "auth/jwt/config": jwt_config,
    "auth/jwt/role/{name}": lambda _: Case({"role_type": "jwt", "user_claim": "sub", "bound_subject": "ann"},
                                           {**TOKENS, "bound_claims_type": "glob"}, never_empty=("role_type",),
                                           linked=(("groups_claim", "require_groups"),)),
    "auth/kubernetes/config": kubernetes_config,
    "auth/kubernetes/role/{name}": kubernetes_role,
    "auth/ldap/config": lambda world: Case(world.ldap_config(), {
        **TOKENS, "certificate": world.certificate, "tls_max_version": "tls13", "dereference_aliases": "always"},
        linked=(ROTATION,), fixed=("url",), secrets=("bindpass", "client_tls_key")),
    "auth/token/roles/{role_name}": lambda _: Case(values={"token_type": "service"}),
    "auth/userpass/users/{username}": lambda _: Case({"password": "secret"}, TOKENS, secrets=("password",)),
}


# ---- Secrets engines ----

def aws_static_role(world: World) -> Case:
    mount = world.engine("aws", "config/root", world.moto.root_config())
    world.moto.iam.create_user(UserName=mount)
    return Case({"username": mount, "rotation_period": "1h"}, {"rotation_period": 7200}, f"{mount}/static-roles/walk", fixed=("username",))


def database_static_role(world: World) -> Case:
    mount = world.engine("database", "config/db", world.database_config())
    user = f"billing_{uuid.uuid4().hex[:8]}"
    world.postgresql.do(f"CREATE ROLE {user} LOGIN PASSWORD 'old'")
    return Case({"db_name": "db", "username": user, "rotation_period": "1h"}, {"rotation_schedule": "0 0 1 1 *"},
                f"{mount}/static-roles/walk", linked=(ROTATION,), fixed=("username", "db_name"), secrets=("password",))


def pki_issuers(world: World) -> Case:
    mount = world.fresh("pki")
    first, second = (world.make(f"{mount}/root/generate/internal", "issuer_id", common_name=name, key_type="ec") for name in "ab")
    return Case({"default": first}, {"default": second, "default_follows_latest_issuer": True}, f"{mount}/config/issuers")


def transit_key(world: World) -> Case:
    for path in ("transit/keys/walk", "transit/keys/walk/rotate"):
        world.root.write(path).ok()
    return Case(values={"min_decryption_version": 2, "min_encryption_version": 2}, read_at="transit/keys/walk",
                never_empty=("exportable", "allow_plaintext_backup"))


def pki_acme(world: World) -> Case:
    mount = world.engine("pki", "config/cluster", {"path": world.service.url})
    return Case(values={"eab_policy": "always-required", "default_directory_policy": "forbid", "dns_resolver": "127.0.0.1:53",
                        "challenge_permitted_ip_ranges": ["10.0.0.0/8"], "challenge_excluded_ip_ranges": ["10.1.0.0/16"]},
                path=f"{mount}/config/acme")


ENGINES: dict[str, Callable[[World], Case]] = {
    "aws/config/lease": lambda _: Case({"lease": "1h", "lease_max": "24h"}, {"lease": 600, "lease_max": 7200}),
    "aws/config/root": lambda world: Case(
        {"access_key": "AKIAWALK", "secret_key": "secret", "iam_endpoint": world.service.url, "sts_endpoint": world.service.url},
        {"region": "eu-north-1", "sts_region": "eu-west-1"}, linked=(ROTATION, AWS_LOGIN), fixed=AWS_FIXED, secrets=("secret_key",)),
    "aws/roles/{name}": lambda _: Case(
        {"credential_type": "iam_user", "policy_arns": ["arn:aws:iam::aws:policy/a"]},
        {"user_path": "/walk/", "permissions_boundary_arn": "arn:aws:iam::aws:policy/b",
         "policy_document": '{"Version": "2012-10-17", "Statement": []}'},
        replacing=dict.fromkeys(("arn", "policy"), "the former way of defining a whole role")),
    "aws/static-roles/{name}": aws_static_role,
    "database/config/{name}": lambda world: Case(
        world.database_config(), {"password_authentication": "scram-sha-256"}, linked=(ROTATION,), fixed=("connection_url",),
        shown_as={"root_rotation_statements": "root_credentials_rotate_statements"},
        secrets=("password", "private_key", "tls_certificate_key")),
    "database/roles/{name}": lambda _: Case({"db_name": "db", "creation_statements": ["SELECT 1"]}),
    "database/static-roles/{name}": database_static_role,
    "kv2/config": lambda _: Case(),
    "kv2/metadata/{path}": lambda _: Case({"max_versions": 5}, fixed=("metadata_cas_required", "metadata_cas")),
    "pki/config/acme": pki_acme,
    "pki/config/auto-tidy": lambda _: Case({"tidy_revocation_queue": False}, {"pause_duration": "1s"}),
    "pki/config/cluster": lambda world: Case(values=dict.fromkeys(("path", "aia_path"), world.service.url)),
    "pki/config/crl": lambda _: Case(values={"expiry": "100h", "ocsp_expiry": "2h", "auto_rebuild_grace_period": "3h",
                                             "delta_rebuild_interval": "20m"}),
    "pki/config/issuers": pki_issuers,
    "pki/config/urls": lambda world: Case(values={name: [world.service.url] for name in (
        "crl_distribution_points", "delta_crl_distribution_points", "issuing_certificates", "ocsp_servers")}),
    "ssh/roles/{role}": lambda _: Case({"key_type": "ca", "allow_user_certificates": True},
                                       {"algorithm_signer": "rsa-sha2-512", "allowed_user_key_lengths": {"rsa": [4096]}},
                                       replacing={"key_type": "Terraform takes a permission away by leaving it out"}),
    "transit/keys/{name}/config": transit_key,
}


# ---- Identity ----

def entity(world: World) -> str:
    return world.make("identity/entity", "id")


def entity_alias(world: World) -> Case:
    alias = world.make("identity/entity-alias", "id", name="ann", canonical_id=entity(world), mount_accessor=world.accessor("userpass"))
    values = {"name": "bob", "canonical_id": entity(world), "mount_accessor": world.accessor("ldap")}
    return Case({"custom_metadata": {"a": "b"}}, values, f"identity/entity-alias/id/{alias}", fixed=("entity_id",),
                never_empty=tuple(values))


def group_alias(world: World) -> Case:
    first, second = (world.make("identity/group", "id", type="external") for _ in range(2))
    create = {"name": f"dev-{first}", "canonical_id": first, "mount_accessor": world.accessor("ldap")}
    return Case(create, {"name": f"ops-{second}", "canonical_id": second, "mount_accessor": world.accessor("github")},
                f"identity/group-alias/id/{world.make('identity/group-alias', 'id', **create)}", never_empty=("canonical_id",))


def group(world: World, path: str) -> Case:
    members = {"member_entity_ids": [entity(world)], "member_group_ids": [world.make("identity/group", "id")]}
    return Case({"policies": ["dev"]}, members, path, fixed=("id",), never_empty=("name",))


def mfa_method(world: World) -> str:
    return world.make("identity/mfa/method/totp", "method_id", issuer="Coffer")


def enforcement(world: World) -> Case:
    return Case({"mfa_method_ids": [mfa_method(world)], "auth_method_types": ["github"]},
                {"mfa_method_ids": [mfa_method(world)], "auth_method_types": ["cert"], "identity_entity_ids": [entity(world)],
                 "auth_method_accessors": [world.accessor("github")], "identity_group_ids": [world.make("identity/group", "id")]})


def oidc_key(world: World) -> str:
    world.root.write("identity/oidc/key/signing", algorithm="ES256").ok()
    return "signing"


def oidc_provider(world: World) -> Case:
    world.root.write("identity/oidc/scope/mail").ok()
    return Case(values={"scopes_supported": ["mail"]})


IDENTITY: dict[str, Callable[[World], Case]] = {
    "identity/entity/id/{id}": lambda world: Case(values={"name": "renamed"}, path=f"identity/entity/id/{entity(world)}",
                                                  never_empty=("name",)),
    "identity/entity/name/{name}": lambda _: Case(fixed=("id",)),
    "identity/entity-alias/id/{id}": entity_alias,
    "identity/group/id/{id}": lambda world: group(world, f"identity/group/id/{world.make('identity/group', 'id')}"),
    "identity/group/name/{name}": lambda world: group(world, "identity/group/name/by-name"),
    "identity/group-alias/id/{id}": group_alias,
    "identity/mfa/login-enforcement/{name}": enforcement,
    "identity/mfa/method/totp/{method_id}": lambda world: Case(
        {"issuer": "Coffer"}, {"algorithm": "SHA256", "digits": 8, "skew": 0, "key_size": 32, "period": 60},
        f"identity/mfa/method/totp/{mfa_method(world)}", shown_as={"method_name": "name"}),
    "identity/oidc/assignment/{name}": lambda world: Case(
        values={"entity_ids": [entity(world)], "group_ids": [world.make("identity/group", "id")]}),
    "identity/oidc/client/{name}": lambda world: Case(
        {"key": oidc_key(world)}, {"assignments": ["allow_all"], "redirect_uris": [world.service.url]}),
    "identity/oidc/key/{name}": lambda _: Case({"algorithm": "ES256"}, {"algorithm": "ES384"}),
    "identity/oidc/provider/{name}": oidc_provider,
    "identity/oidc/role/{name}": lambda world: Case({"key": oidc_key(world)}, {"template": '{"a": "b"}'}, never_empty=("client_id",)),
    "identity/oidc/scope/{name}": lambda _: Case(values={"template": '{"a": "b"}'}),
}


# ---- sys ----

def until_deleted(world: World, path: str, create: Values, values: Values, **more: Any) -> Case:
    return Case(create, values, path, undo=lambda: world.root.delete(path).ok(), **more)


def quota(world: World, kind: str, limit: str, **values: Any) -> Case:
    """A write with both path and limit replaces the quota, because Terraform removes a role or a block_interval by
    omitting it."""
    return until_deleted(world, f"sys/quotas/{kind}/walk", {"path": "auth/jwt/", limit: 1000},
                         {"path": "auth/approle/", limit: 2000, **values})


def storage_quota(world: World) -> Case:
    for name in ("first", "second"):
        world.root.write(f"sys/namespaces/{name}").ok()
    return Case({"path": "first", "max_bytes": 1 << 20}, {"path": "second/", "max_bytes": 1 << 30})


def snapshots(world: World) -> Case:
    return until_deleted(world, "sys/storage/raft/snapshot-auto/config/walk",
                         {"storage_type": "local", "path_prefix": str(world.folder), "interval": "1h", "local_max_space": 1 << 30}, {},
                         fixed=("storage_type", "path_prefix"), secrets=("aws_secret_access_key", "aws_session_token"))


def tune(path: str) -> Case:
    """Vault's Go client sends empty TTLs and options with every tune. The word "system" clears a TTL."""
    return Case(values={"default_lease_ttl": 600, "max_lease_ttl": 7200, "listing_visibility": "unauth"}, path=f"{path}/tune",
                never_empty=("default_lease_ttl", "max_lease_ttl", "options"))


SYS: dict[str, Callable[[World], Case]] = {
    "sys/auth/{path}/tune": lambda world: tune(f"sys/{world.fresh('userpass', 'auth')}"),
    "sys/mounts/{path}/tune": lambda world: tune(f"sys/mounts/{world.fresh('ssh')}"),
    "sys/config/cors": lambda world: until_deleted(world, "sys/config/cors", {"allowed_origins": ["https://a.test"]},
                                                   {"allowed_origins": ["https://b.test"], "allowed_headers": ["X-Walk"]}),
    "sys/quotas/config": lambda _: Case(),
    "sys/quotas/lease-count/{name}": lambda world: quota(world, "lease-count", "max_leases"),
    "sys/quotas/rate-limit/{name}": lambda world: quota(world, "rate-limit", "rate", role="web"),
    "sys/quotas/storage/{name}": storage_quota,
    "sys/rotate/config": lambda _: Case(values={"interval": "48h", "max_operations": 2_000_000}),
    "sys/storage/raft/autopilot/configuration": lambda _: Case(),
    "sys/storage/raft/snapshot-auto/config/{name}": snapshots,
}

CASES = {**AUTH, **ENGINES, **IDENTITY, **SYS}


def fields_of(item: dict[str, Any]) -> Fields:
    return item["post"].get("requestBody", {}).get("content", {}).get("application/json", {}).get("schema", {}).get("properties", {})
