# SPDX-License-Identifier: Apache-2.0
"""Records every credential that a person and her application received, while identities, secrets and logs change at random.
Then responds to a leak as the how-tos say, and tries each credential at its target. Whatever still works must be in a
report, and nobody else may lose access. Her directory alias is a DN, and her single sign-on alias is a subject ID, so only
the reports' suggestions lead to them.
"""
import dataclasses
import gzip
import itertools
import json
import random
import re
import shlex
import signal
import subprocess
from collections.abc import Callable, Iterator
from typing import Any

import pytest
from cryptography import x509

from lib import jwt_auth, slapd
from lib.certs import Authority
from lib.client import Client
from lib.databases import PASSWORD, PostgreSQL
from lib.incident import Team, merge, move_aliases, on_call_policy
from lib.process import wait_for
from lib.production import ADMIN_POLICY, NAMESPACE, Production
from lib.seeds import seeds
from lib.strict_iam import StrictIam
from lib.tenants import below

pytestmark = pytest.mark.coffer_only

STEPS = 150
LEAKED = ("ann", "job")
ENTITY_ID = r"[0-9a-f-]{36}\.\w+"


@dataclasses.dataclass
class Account:
    owner: str
    admin: Client  # the administrator of the account's namespace
    path: str
    proof: dict[str, str]
    client: Client | None = None
    entity: str = ""
    events: list[str] = dataclasses.field(default_factory=list)

    @property
    def prefix(self) -> str:
        return f"{self.admin.namespace}/".removeprefix(f"{NAMESPACE}/")


@dataclasses.dataclass
class Item:
    account: Account
    kind: str
    name: str | None  # the text that identifies the item in a report
    works: Callable[[], object]
    n_events: int

    def __str__(self) -> str:
        return f"{self.kind} of {self.account.prefix}{self.account.path}, after {self.account.events[self.n_events:]}"


class World:
    def __init__(self, production: Production, iam: StrictIam, database: PostgreSQL, directory: slapd.Slapd, seed: int) -> None:
        self.production, self.iam, self.database, self.random = production, iam, database, random.Random(seed)
        self.admin, self.numbers = production.admin, itertools.count()
        self.items: list[Item] = []
        self.owners: dict[str, str] = {}  # by entity ID
        self.secrets: list[str] = []
        self.seen: set[str] = set()  # passwords
        self.copies: set[str] = set()  # copies of secrets, which the person has not read herself
        self.admin.write("sys/namespaces/pay").ok()
        top, pay = self.set_up(self.admin), self.set_up(below(self.admin, "pay"))
        pay.write("sys/auth/guests", type="userpass").ok()
        self.accounts = [self.user("ann", top, "userpass", "ann"), self.user("ann", pay, "userpass", "ann"), self.application("job", pay),
                         self.directory_user(top, directory), self.single_sign_on(pay),
                         self.user("bob", top, "userpass", "bob"), self.user("namesake", pay, "guests", "ann"), self.application("shop", pay)]

    def set_up(self, admin: Client) -> Client:
        Team(admin, self.iam, self.database)
        admin.write("sys/policies/acl/all", policy=ADMIN_POLICY).ok()
        admin.write("sys/auth/approle", type="approle").ok()
        admin.write("auth/approle/role/made", role_id="made").ok()
        admin.write("auth/token/roles/as", allowed_entity_aliases="*").ok()
        admin.write("sys/mounts/pki", type="pki").ok()
        admin.write("pki/root/generate/internal", common_name="Root", key_type="ec").ok()
        for role in ("stored", "unstored"):
            admin.write(f"pki/roles/{role}", allow_any_name=True, key_type="ec", ttl="1h", no_store=role == "unstored").ok()
        return admin

    def user(self, owner: str, admin: Client, mount: str, name: str) -> Account:
        admin.write(f"auth/{mount}/users/{name}", password=PASSWORD, token_policies="all").ok()
        return Account(owner, admin, f"auth/{mount}/login/{name}", {"password": PASSWORD})

    def directory_user(self, admin: Client, directory: slapd.Slapd) -> Account:
        admin.write("sys/auth/ldap", type="ldap").ok()
        admin.write("auth/ldap/config", **slapd.settings_for(directory, binddn="", bindpass="", token_policies="all")).ok()
        return Account("ann", admin, "auth/ldap/login/ann", {"password": slapd.PASSWORD})

    def single_sign_on(self, admin: Client) -> Account:
        key = jwt_auth.new_key()
        admin.write("sys/auth/sso", type="jwt").ok()
        admin.write("auth/sso/config", jwt_validation_pubkeys=jwt_auth.pem(key)).ok()
        admin.write("auth/sso/role/staff", role_type="jwt", user_claim="sub", bound_audiences="coffer", token_policies="all",
                    claim_mappings={"email": "email", "preferred_username": "username"}).ok()
        proof = jwt_auth.signed(key, sub="00uc88a", aud="coffer", email="ann@example.com", preferred_username="ann", exp=2 ** 32)
        return Account("ann", admin, "auth/sso/login", {"role": "staff", "jwt": proof})

    def application(self, name: str, admin: Client) -> Account:
        admin.write(f"auth/approle/role/{name}", role_id=name, token_policies="all").ok()
        account = Account(name, admin, "auth/approle/login", {"role_id": name, "secret_id": admin.write(f"auth/approle/role/{name}/secret-id").data["secret_id"]})
        self.keep(account, "own secret ID", None, lambda: admin.write(account.path, **account.proof).status == 200)
        return account

    # ---- Receiving ----

    def keep(self, account: Account, kind: str, name: str | None, works: Callable[[], object]) -> None:
        self.items.append(Item(account, kind, name, works, len(account.events)))

    def keep_token(self, account: Account, kind: str, auth: dict, name: str | None = None) -> Client:
        client = account.admin.within(account.admin.namespace, auth["client_token"])
        self.keep(account, kind, auth["accessor"] or name, lambda: client.read("auth/token/lookup-self").status == 200)
        return client

    def log_in(self, account: Account) -> None:
        auth = Client(self.admin.address, self.admin.ca_file, namespace=account.admin.namespace).write(account.path, **account.proof).ok(200).auth
        account.client, account.entity = self.keep_token(account, "login", auth), auth["entity_id"]
        self.owners[account.entity] = account.owner

    def token(self, account: Account) -> None:
        path, body = self.random.choice([("create", {}), ("create-orphan", {"period": "1h"}), ("create/as", {"entity_alias": f"service{next(self.numbers)}"})])
        account.client = self.keep_token(account, f"token by {path}", account.client.write(f"auth/token/{path}", **body).ok(200).auth)

    def batch_token(self, account: Account) -> None:
        auth = account.client.write(f"auth/token/{self.random.choice(['create', 'create-orphan'])}", type="batch").ok(200).auth
        self.keep_token(account, "batch token", auth, None if auth["entity_id"] in self.owners else f"\n{account.prefix}auth/token/create")

    def secret_id(self, account: Account) -> None:
        made = account.client.write("auth/approle/role/made/secret-id").ok(200).data
        self.keep(account, "secret ID", made["secret_id_accessor"], lambda: account.admin.write("auth/approle/role/made/secret-id/lookup", secret_id=made["secret_id"]).status == 200)

    def key(self, account: Account) -> str:
        key = account.client.read("aws/creds/app").ok(200).data["access_key"]
        self.keep(account, "key", key, lambda: key in self.iam.live_keys())
        return key

    def session(self, account: Account) -> None:
        """Gets an AWS session like a CI job that logs out afterwards."""
        job = account.admin.within(account.admin.namespace, account.client.write("auth/token/create").auth["client_token"])
        session = self.iam.roles.sessions[job.read("aws/creds/session").ok(200).data["access_key"]]
        job.write("auth/token/revoke-self").ok()
        self.keep(account, "session", f"\n{account.prefix}aws/creds/session ", lambda: session.may("ec2:RunInstances"))

    def database_user(self, account: Account) -> None:
        made = account.client.read("db/creds/app").ok(200).data
        self.keep(account, "database user", made["username"], lambda: self.database.may(made["username"], made["password"]))

    def certificate(self, account: Account) -> None:
        role = self.random.choice(["stored", "unstored"])
        serial = account.client.write(f"pki/issue/{role}", common_name="a").ok(200).data["serial_number"]
        self.keep(account, f"{role} certificate", serial if role == "stored" else f"\n{account.prefix}pki/issue/{role} ",
                  lambda: x509.load_der_x509_crl(account.admin.read("pki/crl").raw).get_revoked_certificate_by_serial_number(int(serial.replace(":", ""), 16)) is None)

    def secret(self, account: Account) -> None:
        name = f"s{next(self.numbers)}"
        self.secrets.append(f"{account.prefix}secret/data/{name}")
        self.admin.write(self.secrets[-1], data={"env": f"{name}-password\nLOG=info"}).ok()
        text = account.client.read(f"secret/data/{name}").ok(200).data["data"]["env"]
        if account.owner in LEAKED:
            self.seen.add(text.split()[0])

    # ---- Changing ----

    def change_identity(self, account: Account) -> None:
        account.events.append(self.random.choice(["move", "merge", "delete", "merge and delete"]))
        if account.events[-1] != "delete":
            account.entity = (move_aliases if account.events[-1] == "move" else merge)(account.admin, account.entity)
            self.owners[account.entity] = account.owner
        if "delete" in account.events[-1]:
            self.delete_entity(account)

    def delete_entity(self, account: Account) -> None:
        """Waits for what the deletion ends, so that no later loss is taken for the responder's."""
        path = f"identity/entity/id/{account.entity}"
        ids = [account.entity, *(account.admin.read(path).ok(200).data["merged_entity_ids"] or [])]
        account.admin.delete(path).ok()
        account.client = None

        def is_ending(one: dict) -> bool:
            return one["state"] == "revoking" or (one["type"] == "token" and one["holder"].get("entity_id") in ids)
        wait_for("its tokens and leases have ended", lambda: not any(map(is_ending, account.admin.read(f"{path}/credentials").ok(200).data["credentials"])))

    def change_secret(self, _: Account) -> None:
        path, how = self.random.choice(self.secrets), self.random.choice(["edit", "rotate", "cp", "mv"])
        (prefix, name), other = path.split("secret/data/"), f"s{next(self.numbers)}"
        if how in ("cp", "mv"):
            assert self.cli(self.admin.token, "kv", how, f"-namespace={NAMESPACE}/{prefix}", f"secret/{name}", f"secret/{other}").returncode == 0
            if how == "cp" or path in self.copies:
                self.copies.add(f"{prefix}secret/data/{other}")
            self.secrets = [one for one in self.secrets if one != path or how == "cp"] + [f"{prefix}secret/data/{other}"]
        else:
            self.admin.write(path, data={"env": f"{self.password(path) if how == 'edit' else other}\nLOG={other}"}).ok()

    def rotate_log(self) -> None:
        node = self.production.cluster.wait_leader()
        old = node.audit_file.rename(f"{node.audit_file}.{next(self.numbers)}")
        node.process.signal(signal.SIGHUP)
        wait_for("the log is reopened", lambda: self.admin.read("sys/mounts").ok() and node.audit_file.exists() and node.audit_file.stat().st_size)
        old.write_bytes(gzip.compress(old.read_bytes()))

    def live(self) -> None:
        actions = [self.log_in, self.token, self.batch_token, self.secret_id, self.key, self.session, self.database_user, self.certificate,
                   self.secret, self.change_identity, self.change_secret, self.change_secret]
        for account in self.accounts:
            self.log_in(account)
            self.secret(account)
        for step in range(STEPS):
            [account] = self.random.choices(self.accounts, [4, 3, 2, 2, 2, 1, 1, 1])
            if account.client is None:
                self.log_in(account)
            self.random.choice(actions)(account)
            if step % 60 == 59:
                self.rotate_log()
        if self.accounts[0].client:
            self.change_identity(self.accounts[0])  # a last change, with no login after it

    def password(self, path: str) -> str:
        return self.admin.read(path).ok(200).data["data"]["env"].split()[0]

    def is_exposed(self, path: str) -> bool:
        """The audit log's hashes cannot reveal a password in a copy whose text was edited."""
        return self.password(path) in self.seen and (path not in self.copies or self.admin.read(path).data["data"]["env"].endswith("LOG=info"))

    def cli(self, token: str, *words: object) -> subprocess.CompletedProcess[str]:
        return self.production.cluster.nodes[0].cli(*words, token=token, env={"VAULT_ADDR": self.production.address, "VAULT_NAMESPACE": NAMESPACE})


class Responder:
    """Runs the commands that the reports print. It learns who owns an entity only once a report names that entity."""

    def __init__(self, world: World, flags: list[str]) -> None:
        self.world, self.flags, self.token = world, flags, world.production.with_policy(on_call_policy()).token
        self.reports, self.revoked, self.listed = "", set[str](), set[str]()

    def run(self, *words: object) -> str:
        done = self.world.cli(self.token, *words)
        self.reports += done.stdout
        return done.stdout + done.stderr

    def follow(self, report: str) -> None:
        for command in re.findall("coffer (write .*/destroy .*)", report):
            self.run(*shlex.split(command))
        for flags, entity in re.findall(f"coffer entity revoke (.*?)({ENTITY_ID})", report):
            if self.world.owners.get(entity) in LEAKED and entity not in self.revoked:
                self.revoke(*shlex.split(flags.replace("-dry-run", "")), entity)

    def revoke(self, *words: str) -> bool:
        report = self.run("entity", "revoke", *self.flags, *words)
        self.revoked.update(found := re.findall(f"-entity=({ENTITY_ID})", report))
        if "lists all" in report:
            self.run("entity", "revoke", "-format=json", *self.flags, *words)
        self.follow(report)
        return bool(found)

    def search(self) -> None:
        files = [file for node in self.world.production.cluster.nodes for file in node.audit_file.parent.glob("audit.log*")]
        words = ["-to-rotate", *(f"-entity={entity}" for entity in self.revoked), *files]
        report = json.loads(self.world.cli(self.token, "audit", "search", "-format=json", *words).stdout)
        self.listed.update(row["path"] for row in report["secrets"] + report["copies"])
        self.run("audit", "search", *words)


@pytest.fixture(scope="module")
def database() -> Iterator[PostgreSQL]:
    made = PostgreSQL()
    yield made
    made.close()


@pytest.fixture(scope="module")
def directory(authority: Authority) -> Iterator[slapd.Slapd]:
    made = slapd.Slapd(authority, ["ann"], {})
    yield made
    made.close()


@pytest.mark.parametrize("seed", seeds("LEAK", "1-2"))
def test_what_still_works_was_reported_and_nobody_else_has_lost_anything(nodes: Any, iam: StrictIam, database: PostgreSQL, directory: slapd.Slapd, seed: int) -> None:
    world = World(nodes.production(), iam, database, directory, seed)
    world.live()
    ann, _, job, *_ = world.accounts
    world.log_in(job)
    key = world.key(job)
    of_others = [item for item in world.items if item.account.owner not in LEAKED and item.works()]

    responder = Responder(world, ["-created"] * (seed % 2))
    assert responder.revoke("ann") or responder.revoke(ann.entity) or ann.client is None
    responder.follow(world.cli(responder.token, "lease", "find", key).stdout)
    responder.search()
    for account in world.accounts[:5]:
        account.admin.write(f"identity/entity/id/{account.entity}", disabled=False).ok(204, 400)

    reports = responder.reports
    unnamed = [item for item in world.items if item.account.owner in LEAKED and (item.name is None or item.name not in reports)]
    violations = [f"works, and is in no report: {item}" for item in unnamed if item.works()]
    violations += [f"has a known password, and is in no report: {path}" for path in world.secrets
                   if world.is_exposed(path) and path.replace("data/", "") not in responder.listed]
    violations += [f"somebody else has lost it: {item}" for item in of_others if not item.works()]
    assert not violations, "\n".join(["", *violations])
