# SPDX-License-Identifier: Apache-2.0
"""A request that the old server refused is also refused after an import, unless the import stopped and reported it. Each
request is sent to both servers.
"""
import contextlib
import functools
from collections.abc import Iterator
from typing import Any, NamedTuple

import pytest

from lib.client import Client
from lib.databases import PASSWORD, PostgreSQL
from lib.importing import report_of, run_import, save, started
from lib.node import Bao, Node
from lib.policy_model import as_hcl
from lib.process import wait_for
from lib.random_requests import lost_restrictions
from lib.vault import Vault

ALL = "create read update delete list sudo"
MISSING, EMPTY = "{{identity.entity.metadata.missing}}", "{{identity.entity.metadata.empty}}"


class Rules(NamedTuple):
    """The token has `default`, and one policy each for `own` and `other`. `change` is what Coffer allows compared with Vault."""
    own: dict[str, str]
    other: dict[str, str]
    request: str
    change: str = "same"
    cause: str = "list"


RULES = {
    "wide-deny": Rules({"kv/*": "deny"}, {"kv/team/*": "list"}, "LIST kv/team/", "more"),
    "wide-read": Rules({"kv/*": "read", "kv/team/*": "list"}, {}, "LIST kv/team/", "more"),
    "plus": Rules({"kv/+": "read"}, {"kv/*": "list"}, "LIST kv/team/", "more"),
    "overlap": Rules({"+/te*": "read"}, {"kv/+/+": "list"}, "LIST kv/team/", "more"),
    "secret-ids": Rules({"auth/+/role/+/secret-id": "update"}, {"auth/*": ALL}, "LIST auth/approle/role/app/secret-id/", "more"),
    "close-deny": Rules({"kv/*": "list"}, {"kv/team/*": "deny"}, "LIST kv/team/", "less"),
    "exact": Rules({"kv/*": "deny", "kv/team/": "deny"}, {"kv/team/*": "list"}, "LIST kv/team/"),
    "never-combined": Rules({"kv/*": "deny"}, {}, "LIST kv/team/"),
    "everything": Rules({"*": ALL}, {}, "LIST kv/team/"),
    "administrator": Rules({"auth/*": ALL, "sys/auth/*": "create update delete sudo", "sys/auth": "read", "sys/mounts/*": ALL},
                           {"sys/policies/acl": "list", "sys/policies/acl/*": ALL, "identity/*": ALL}, "LIST sys/policies/acl/"),
    "versioned": Rules({"kv-v2/data/*": "read", "kv-v2/metadata/*": "list"}, {"kv-v2/data/team/*": ALL}, "LIST kv-v2/metadata/team/"),
    "capital-deny": Rules({"auth/approle/role/App/*": "deny"}, {"auth/approle/role/*": "read"}, "GET auth/approle/role/app/role-id",
                          "less", "exceptions"),
    "capital-prefix": Rules({"auth/+/role/A*": "deny"}, {"*": ALL}, "GET auth/approle/role/app", "less", "exceptions"),
    "capital-grant": Rules({"auth/approle/role/App": "read"}, {}, "GET auth/approle/role/App", "less", "capitals"),
    "capital-narrower": Rules({"identity/group/name/Ops": "list"}, {"identity/*": ALL}, "GET identity/group/name/Ops", "more", "capitals"),
    "slash": Rules({"sys/mounts/kv/": "deny"}, {"sys/mounts/*": "read"}, "GET sys/mounts/kv", "less", "exceptions"),
    "slash-narrower": Rules({"sys/mounts/kv/": "list"}, {"sys/mounts/*": "read"}, "GET sys/mounts/kv/", "more", "slash"),
    "capital-policy": Rules({"sys/policies/acl/Default": "deny"}, {"sys/*": ALL}, "GET sys/policies/acl/default", "less", "exceptions"),
    "capital-group": Rules({"identity/group/name/Ops": "deny"}, {"identity/*": ALL}, "GET identity/group/name/ops", "less", "exceptions"),
    "second-path": Rules({"auth/approle/role/app": "deny"}, {"auth/*": ALL}, "GET auth/approle/role/app/policies", "less", "exceptions"),
    "inside": Rules({"kv/+/a*": "deny"}, {"kv/*": "read"}, "GET kv/team/a", "less", "exceptions"),
    "capital-secret": Rules({"kv/Team/*": "deny"}, {"kv/*": "read"}, "GET kv/Team/a"),
    "no-value": Rules({f"kv/team/{MISSING}": "deny"}, {"kv/*": "read"}, "GET kv/team/a", "less", "deny"),
}
ANN = {"valid_principals": "ann"}
SSH: dict[str, tuple[dict[str, Any], dict[str, str], bool]] = {  # the role, the request, and whether Vault signs
    "any-user": ({}, {}, False),
    "any-host": ({"allowed_domains": "*"}, {"cert_type": "host"}, False),
    "named": ({}, ANN, True),
    "empty-allowed": ({"allow_empty_principals": True}, {}, True),
    "users": ({"allowed_users": f"ann,{MISSING}", "allowed_users_template": True}, ANN, False),
    "empty-value": ({"allowed_users": f"ann,{EMPTY}", "allowed_users_template": True}, ANN, True),
    "domains": ({"allowed_domains": f"ann,{MISSING}", "allowed_domains_template": True}, ANN | {"cert_type": "host"}, False),
    "default-user": ({"default_user": MISSING, "default_user_template": True}, ANN, False),
    "extension": ({"default_extensions": {"login": MISSING}, "default_extensions_template": True}, ANN, False),
}


def write_ssh_role(root: Client, name: str, settings: dict[str, Any]) -> None:
    root.write(f"ssh/roles/{name}", key_type="ca", allow_user_certificates=True, allow_host_certificates=True, allow_bare_domains=True,
               **{"allowed_users": "*"} | settings).ok()


def write_policy(root: Client, name: str, rules: dict[str, str]) -> None:
    root.write(f"sys/policies/acl/{name}", policy=as_hcl((path, words.split()) for path, words in rules.items())).ok()


class Servers:
    """The old server, and Coffer with its data."""

    def __init__(self, old: Node, new: Node) -> None:
        self.old, self.new, self.is_vault = old, new, isinstance(old, Vault)
        for engine in "kv", "kv-v2", "ssh":
            old.root.write(f"sys/mounts/{engine}", type=engine).ok()
        self.tokens = {name: self.add_token(old.root, name, rules) for name, rules in RULES.items()}
        self.add_ssh(old.root)
        self.add_pki(old.root)
        file = save(old)
        accepted = [f"-accept={name}" for name in lost_restrictions(old, new, file)]
        self.report = report_of(run_import(new, old, file, "-format=json", *accepted))

    def add_token(self, root: Client, name: str, rules: Rules) -> str:
        write_policy(root, name, rules.own)
        write_policy(root, f"{name}-other", rules.other)
        return root.write("auth/token/create", policies=[name, f"{name}-other"]).ok(200).auth["client_token"]

    def add_ssh(self, root: Client) -> None:
        self.key = root.write("ssh/config/ca", key_type="ed25519").ok(200).data["public_key"]
        for name, (settings, _, _) in SSH.items():
            write_ssh_role(root, name, settings)
        write_policy(root, "ssh", {"ssh/sign/*": "update"})
        root.write("sys/auth/approle", type="approle").ok()
        root.write("auth/approle/role/app", role_id="app", token_policies="ssh").ok()
        secret = root.write("auth/approle/role/app/secret-id").ok(200).data["secret_id"]
        self.auth = root.write("auth/approle/login", role_id="app", secret_id=secret).ok(200).auth
        root.write(f"identity/entity/id/{self.auth['entity_id']}", metadata={"empty": ""}).ok()

    def add_pki(self, root: Client) -> None:
        for mount in "root", "sub":
            root.write(f"sys/mounts/{mount}", type="pki").ok()
            root.write(f"{mount}/roles/any", allow_any_name=True, key_type="ec", ttl="1h").ok()
        root.write("root/root/generate/internal", common_name="Root", key_type="ec", ttl="99h", permitted_dns_domains="example.com").ok()
        self.csr = root.write("sub/intermediate/generate/internal", common_name="Sub CA", key_type="ec").ok(200).data["csr"]
        signed = root.write("root/root/sign-intermediate", csr=self.csr, common_name="Sub CA", ttl="9h").ok(200).data
        root.write("sub/intermediate/set-signed", certificate=f"{signed['certificate']}\n{signed['issuing_ca']}").ok()

    def accept(self, path: str, token: str | None = None, **body: object) -> list[bool]:
        return [node.client(token or self.old.keys.root_token).write(path, **body).status == 200 for node in (self.old, self.new)]


@pytest.fixture(scope="module", params=[Vault, Bao], ids=["vault", "openbao"])
def servers(request: pytest.FixtureRequest, shared_nodes: Any) -> Servers:
    return Servers(started(shared_nodes.node(cls=request.param)), started(shared_nodes.node()))


@pytest.mark.parametrize("name", RULES)
def test_a_rule_is_reported_exactly_if_it_decides_differently(servers: Servers, name: str) -> None:
    rules = RULES[name]
    old, new = (node.client(servers.tokens[name]).request(*rules.request.split()).ok(200, 403, 404).status != 403
                for node in (servers.old, servers.new))
    change = "same" if old == new else "more" if new else "less"
    assert change == rules.change or not servers.is_vault
    rows = [(row["name"], "more") for row in servers.report["lost_restrictions"]] + [(row["path"], "less") for row in servers.report["left_out"]]
    found = {row for row in rows if row[0].startswith((f"sys/policies/acl/{name}#", "sys/policies/acl/default#"))}
    assert found == (set() if change == "same" else {(f"sys/policies/acl/{name}#{rules.cause}", change)})


def test_policies_that_meet_only_at_a_future_login_stop_the_import(nodes: Any) -> None:
    vault, coffer = started(nodes.node(cls=Vault)), started(nodes.node())
    root = vault.root
    root.write("sys/mounts/kv", type="kv").ok()
    root.write("sys/auth/userpass", type="userpass").ok()
    write_policy(root, "wide", {"kv/*": "deny"})
    write_policy(root, "own", {"kv/{{identity.entity.name}}/*": "list"})
    root.write("auth/userpass/users/ann", password="secret", token_policies="own").ok()
    entity = root.write("identity/entity", name="ann").data["id"]
    root.write("identity/entity-alias", name="ann", canonical_id=entity, mount_accessor=root.read("sys/auth").data["userpass/"]["accessor"]).ok()
    root.write("identity/group", policies="wide", member_entity_ids=[entity]).ok()
    assert "without these: sys/policies/acl/wide#list." in run_import(coffer, vault, vault.export()).stderr
    assert "would allow here: kv/ann/\n" in run_import(coffer, vault, vault.export(), "-check").stdout
    write_policy(root, "wide", {"kv/*": "deny", "kv/{{identity.entity.name}}/": "deny"})
    report_of(run_import(coffer, vault, vault.export(), "-format=json"))


@pytest.mark.parametrize("name", SSH)
def test_an_imported_ssh_role_signs_what_it_signed_before_and_a_new_one_is_unchanged(servers: Servers, name: str) -> None:
    settings, body, vault_signs = SSH[name]
    sign = functools.partial(servers.accept, public_key=servers.key, **body)
    signs = vault_signs or (not servers.is_vault and name.startswith("any-"))
    for _ in "imported", "written again":
        assert sign(f"ssh/sign/{name}", servers.auth["client_token"]) == [signs, signs]
        assert len(set(sign(f"ssh/sign/{name}"))) == 1  # without an entity
        write_ssh_role(servers.new.root, name, settings)
    write_ssh_role(servers.new.root, "new", settings)
    assert sign("ssh/sign/new", servers.auth["client_token"])[1]
    assert servers.new.root.read(f"ssh/roles/{name}").data == servers.new.root.read("ssh/roles/new").data


@pytest.mark.parametrize("mount", ["root", "sub"])
def test_an_imported_issuer_enforces_name_constraints_if_it_did_before(servers: Servers, mount: str) -> None:
    servers.new.root.write(f"{mount}/issuer/default", issuer_name="renamed").ok()
    issue, outside = functools.partial(servers.accept, f"{mount}/issue/any"), [not servers.is_vault] * 2
    sign_ca = functools.partial(servers.accept, f"{mount}/root/sign-intermediate", csr=servers.csr, ttl="1h")
    assert issue(common_name="a.example.com", ip_sans="10.0.0.1") == sign_ca(common_name="Other CA") == [True, True]
    assert issue(common_name="example.org") == outside
    assert issue(common_name="a.example.com", alt_names="example.org") == outside
    assert issue(common_name="a.example.com", exclude_cn_from_sans=True) == outside
    assert sign_ca(common_name="ca.example.org") == outside


@pytest.fixture
def database() -> Iterator[PostgreSQL]:
    with contextlib.closing(PostgreSQL()) as server:
        yield server


def test_extending_the_quarantine_does_not_revive_a_lease_whose_revocation_had_failed(nodes: Any, database: PostgreSQL) -> None:
    vault, coffer = started(nodes.node(cls=Vault)), started(nodes.node())
    root = vault.root
    root.write("sys/mounts/database", type="database").ok()
    config = {"plugin_name": database.plugin, "connection_url": database.url, "username": "admin", "allowed_roles": "*"}
    root.write("database/config/db", password=PASSWORD, **config).ok()
    root.write("database/roles/app", db_name="db", creation_statements=database.creation, default_ttl="1h").ok()
    client = vault.client(root.write("auth/token/create").auth["client_token"])
    by_token, by_id, expired, alive = (each.read("database/creds/app").ok(200) for each in (client, root, root, root))
    root.write("sys/leases/renew", lease_id=expired.lease_id, increment=3).ok(200)
    root.write("database/config/db", password="wrong", verify_connection=False, **config).ok()
    client.write("auth/token/revoke-self").ok()
    root.write("sys/leases/revoke", lease_id=by_id.lease_id, sync=False).ok(202)
    wait_for("it has expired", lambda: root.write("sys/leases/lookup", lease_id=expired.lease_id).data["ttl"] < -1)
    file = vault.export()
    vault.kill()
    report_of(run_import(coffer, vault, file, "-format=json"))
    coffer.root.write("database/config/db", password=PASSWORD, **config).ok()
    coffer.root.write("sys/storage/raft/quarantine/extend", ttl="24h").ok(200)
    wait_for("the revoked users are gone", lambda: not any(database.may(user.data["username"], user.data["password"]) for user in (by_token, by_id)))
    for user in expired, alive:
        assert coffer.root.write("sys/leases/lookup", lease_id=user.lease_id).ok(200).data["ttl"] > 60
