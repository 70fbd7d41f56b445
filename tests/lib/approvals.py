# SPDX-License-Identifier: Apache-2.0
"""People, groups and policies for the tests of approvals. It uses only routes that OpenBao has too.

    office = Office(root)                  # in the client's namespace
    alice = office.person("alice", controlled("kv/a", "read", factor("security", approvals=2)))
    bob, carol = office.person("bob", groups="security"), office.person("carol", groups="security")
    request = held(alice.client.read("kv/a"))
    bob.approve(request).ok(200), carol.approve(request).ok(200)
    alice.unwrap(request).ok(200)
"""
import json
from dataclasses import dataclass

from .client import Answer, Client

PASSWORD = "a password for tests"
PASSWORD_HASH = "$2b$05$bwKmjNpnEhJP9Zyb/ejYw.YYz8e6UM0vajBpl2Bn.eIS2nsfONzL2"  # of low cost, so that logins are quick
NOT_YET = "request needs further approval"
GONE = "wrapping token is not valid or does not exist"
HIDDEN = "(hidden: you may not read this path)"
APPROVER = """
path "sys/control-group/authorize" { capabilities = ["update"] }
path "sys/control-group/request" { capabilities = ["update"] }
"""


def factor(groups: str = "security", approvals: int = 1, controls: str = "", name: str = "") -> str:
    """groups and controls: words with spaces between them."""
    capabilities = f"controlled_capabilities = {json.dumps(controls.split())}" if controls else ""
    return f"""
    factor "{name or groups.replace(" ", "-")}" {{
      {capabilities}
      identity {{
        group_names = {json.dumps(groups.split())}
        approvals   = {approvals}
      }}
    }}"""


def controlled(path: str, capabilities: str = "read", *factors: str, group: str = "", rule: str = "") -> str:
    """A rule with a control group; by default, one of "security" must approve. group and rule: more lines for either block."""
    return f"""
path "{path}" {{
  capabilities = {json.dumps(capabilities.split())}
  {rule}
  control_group = {{
    {group}{"".join(factors or [factor()])}
  }}
}}
"""


@dataclass(frozen=True)
class Held:
    """The wrapping token of a request that is held for approval."""
    token: str
    accessor: str
    ttl: int


def held(answer: Answer) -> Held:
    """Asserts that a request was held, and has returned nothing else."""
    info = answer.ok(200).json["wrap_info"]
    assert info and answer.data is None and answer.auth is None and not answer.lease_id, f"not held: {answer!r}"
    return Held(info["token"], info["accessor"], info["ttl"])


@dataclass
class Person:
    name: str
    entity_id: str
    client: Client

    def approve(self, request: Held) -> Answer:
        return self.client.write("sys/control-group/authorize", accessor=request.accessor)

    def deny(self, request: Held, reason: str = "") -> Answer:
        return self.client.write("sys/approvals/deny", accessor=request.accessor, reason=reason)

    def show(self, request: Held) -> Answer:
        return self.client.write("sys/control-group/request", accessor=request.accessor)

    def inbox(self) -> dict[str, dict]:
        """By accessor."""
        return self.client.list("sys/approvals").ok(200).data["key_info"]

    def unwrap(self, request: Held) -> Answer:
        return self.client.write("sys/wrapping/unwrap", token=request.token)


class Office:
    """Enables userpass at auth/people/. Each person has the policies "default", "approver", and one of their own name."""

    def __init__(self, admin: Client) -> None:
        self.admin = admin
        admin.write("sys/auth/people", type="userpass").ok()
        admin.write("sys/policies/acl/approver", policy=APPROVER).ok()
        self.mount_accessor = admin.read("sys/auth").ok(200).data["people/"]["accessor"]

    def person(self, name: str, policy: str = "", groups: str = "", **user: object) -> Person:
        """Creates a user and an entity of that name, and logs in. user: more fields of the user, such as token_type."""
        if policy:
            self.set_policy(name, policy)
        self.admin.write(f"auth/people/users/{name}", **{"password_hash": PASSWORD_HASH, "token_policies": ["approver", name]} | user).ok()
        entity_id = self.admin.write("identity/entity", name=name).ok(200).data["id"]
        self.admin.write("identity/entity-alias", name=name, canonical_id=entity_id, mount_accessor=self.mount_accessor).ok(200)
        person = Person(name, entity_id, self.log_in(name))
        for group in groups.split():
            self.join(person, group)
        return person

    def log_in(self, name: str) -> Client:
        anonymous = Client(self.admin.address, self.admin.ca_file, namespace=self.admin.namespace)
        token = anonymous.write(f"auth/people/login/{name}", password=PASSWORD).ok(200).auth["client_token"]
        return self.admin.within(self.admin.namespace, token)

    def set_policy(self, name: str, policy: str) -> None:
        self.admin.write(f"sys/policies/acl/{name}", policy=policy).ok()

    def members(self, group: str) -> list[str]:
        return (self.admin.read(f"identity/group/name/{group}").ok(200, 404).data or {}).get("member_entity_ids") or []

    def join(self, person: Person, group: str) -> None:
        """Creates the group if it does not exist."""
        self.admin.write(f"identity/group/name/{group}", member_entity_ids=[*self.members(group), person.entity_id]).ok()

    def leave(self, person: Person, group: str) -> None:
        others = [member for member in self.members(group) if member != person.entity_id]
        self.admin.write(f"identity/group/name/{group}", member_entity_ids=others).ok()
