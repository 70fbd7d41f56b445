# SPDX-License-Identifier: Apache-2.0
"""Fills a server with random namespaces, policies, identities, logins, tokens and rate limits.

Names are few and alike, and the same in each namespace, so that rules overlap and a mix-up of namespaces shows."""
import dataclasses
import fnmatch
import json
import random
import re
from typing import Any

from .client import Client
from .policy_model import Pattern, best, is_inside, merge

SECRETS = ("a/a", "a/b", "a/ab", "b/a", "b/b", "b/ab", "ab/a", "ab/b")
POLICIES = ("p0", "p1", "p2", "p3", "p4")
PEOPLE = ("a", "b", "ab")
ODD_TEAMS = ("a/b", "+")
NETWORKS = ("10.1.0.0/16", "10.2.0.0/16")
# The hash of "secret", at a low cost, since logins are most of the work.
SECRET_HASH = "$2a$05$abcdefghijklmnopqrstuuOQiyCxlgf/oeuTqixKmWdcYUh4Hjl0a"
RATES = (2, 3, 4, 5)
CAPABILITIES = ("create", "read", "update", "delete", "list")
NEEDS = {"GET": {"read"}, "LIST": {"list"}, "DELETE": {"delete"}, "POST": {"create", "update"}}
TEMPLATE = re.compile(r"\{\{.*?\}\}")
NAME, TEAM = "{{identity.entity.name}}", "{{identity.entity.metadata.team}}"
CONTROL_GROUP = """control_group = {
  ttl = "1h"
  factor "approval" {
    controlled_capabilities = ["read"]
    identity {
      group_names = ["outer"]
      approvals   = 1
    }
  }
}"""
EXPIRING, EXPIRED = 'expiration = "2099-01-01T00:00:00Z"', 'expiration = "2001-01-01T00:00:00Z"'
CONSTRAINTS = (
    EXPIRING, EXPIRED, "pagination_limit = 1", "pagination_limit = 2",
    'allowed_parameters = { "x" = ["one", "tw*"] }', 'allowed_parameters = { "x" = ["one"], "*" = [] }',
    'denied_parameters = { "y" = [] }', 'denied_parameters = { "x" = ["*o"] }', 'required_parameters = ["x"]',
    'min_wrapping_ttl = "1m"', 'max_wrapping_ttl = "10m"', 'min_wrapping_ttl = "1m"\n max_wrapping_ttl = "10m"')


@dataclasses.dataclass
class Rule:
    path: str
    capabilities: list[str]
    constraint: str = ""

    def __str__(self) -> str:
        return f'path "{self.path}" {{\n capabilities = {json.dumps(self.capabilities)}\n {self.constraint}\n}}\n'

    def denied_if_unfilled(self, values: dict[str, str], forbidden: tuple[str, ...]) -> str | None:
        """Returns a glob of the paths that Coffer denies if a template's value is missing or forbidden
        (docs/using/identity.md).
        """
        used = [values.get(template) for template in TEMPLATE.findall(self.path)]
        if self.constraint == EXPIRED or all(value and value not in forbidden for value in used):
            return None
        if self.capabilities == ["deny"]:
            return TEMPLATE.sub("*", self.path).replace("+", "*")
        return TEMPLATE.sub(lambda found: values[found[0]], self.path).replace("+", "*") if all(used) else None


@dataclasses.dataclass
class Holder:
    """A client that has a token, or the credentials to log in."""
    name: str
    namespace: str
    policies: list[str]  # including those of the entity and its groups
    values: dict[str, str] = dataclasses.field(default_factory=dict)  # the values that fill the templates
    token: str | None = None
    login: tuple[str, dict[str, str]] | None = None  # path and body


class Tenant:
    """One namespace and its contents. `path` is like "" or "one/two/"."""

    def __init__(self, dice: random.Random, root: Client, path: str, namespaces: list[str]) -> None:
        self.dice, self.path, self.admin = dice, path, root.within(path)
        self.below = [other.removeprefix(path) for other in namespaces if other.startswith(path) and other != path]
        self.holders: list[Holder] = []
        self.forbidden_teams = dice.choice([(), ODD_TEAMS])  # team names that templates must not accept
        self.policies = {name: [self.some_rule() for _ in range(dice.randint(3, 6))] for name in POLICIES}
        self.policies["broad"] = [Rule(f"{start}kv/*", list(CAPABILITIES)) for start in ("", *self.below)]
        self.policies["broad"].append(Rule("auth/userpass/users/*", ["list"]))
        self.policies[dice.choice(POLICIES)].append(Rule("auth/userpass/users/*", ["list"], f"pagination_limit = {dice.randint(1, 2)}"))
        self.add_mounts()
        for name in self.policies:
            self.write_policy(name)
        self.add_people()
        self.add_machines()
        self.add_tokens()

    # ---- Policies ----

    def some_rule_path(self) -> str:
        choice = self.dice.choice
        start = choice([*self.below, "+/"]) if self.below and self.dice.random() < 0.35 else ""
        if self.dice.random() < 0.15:
            return start + choice(["*", "sys/*", "sys/policies/acl/+", "sys/mounts", "auth/token/*", "auth/+/users/a*"])
        first = choice(["a", "b", "ab", "+", "+", NAME, TEAM])
        return start + choice(["kv/", "kv/", "kv/", "+/"]) + first + choice(["/a", "/b", "/+", "/*", "/*", "/a*", "/", "/" + NAME])

    def some_rule(self) -> Rule:
        path, dice = self.some_rule_path(), self.dice
        if dice.random() < 0.2:
            return Rule(path, ["deny"], dice.choice(["", "", EXPIRING, EXPIRED]))
        return Rule(path, dice.sample(CAPABILITIES, dice.randint(2, 5)), dice.choice(CONSTRAINTS) if dice.random() < 0.5 else "")

    def write_policy(self, name: str, more: str = "") -> None:
        self.admin.write(f"sys/policies/acl/{name}", policy="".join(map(str, self.policies[name])) + more,
                         allow_slashes_in_identity_templates=not self.forbidden_teams,
                         allow_wildcards_in_identity_templates=not self.forbidden_teams).ok(204)

    def add_control_group(self) -> None:
        self.write_policy("broad", str(Rule(f"kv/{self.dice.choice(SECRETS)}", ["read"], CONTROL_GROUP)))

    def some_policies(self, broad: float = 0.0) -> list[str]:
        return self.dice.sample(POLICIES, self.dice.randint(1, 2)) + ["broad"] * (self.dice.random() < broad)

    def rules_of(self, holder: Holder) -> list[Rule]:
        return [rule for name in sorted(set(holder.policies)) for rule in self.policies[name]]

    def has_forbidden_value(self, holder: Holder) -> bool:
        return holder.values.get(TEAM) in self.forbidden_teams

    def is_locked_out(self, holder: Holder) -> bool:
        """Returns whether OpenBao locks the holder out. OpenBao also fills the templates of expired rules."""
        return self.has_forbidden_value(holder) and any(TEAM in rule.path for rule in self.rules_of(holder))

    def policies_that_lock_out(self) -> list[str]:
        """Returns the policies that would lock some entity out of OpenBao. The import ignores expired rules."""
        if not any(map(self.has_forbidden_value, self.holders)):
            return []
        return [name for name, rules in self.policies.items() if any(TEAM in rule.path and rule.constraint != EXPIRED for rule in rules)]

    def possible_slash_reports(self) -> set[str]:
        """Returns the reports that the import may make: a rule like "+/+/b/" also matches sys/mounts/b/, where Coffer ignores
        the slash.
        """
        return {f"{self.path}sys/policies/acl/{name}#slash" for name, rules in self.policies.items()
                if any(rule.path.startswith("+/") and rule.path.endswith("/") for rule in rules)}

    def has_deny_for(self, holder: Holder, path: str) -> bool:
        denies = [rule.path for rule in self.rules_of(holder) if rule.capabilities == ["deny"] and rule.constraint != EXPIRED]
        filled = [TEMPLATE.sub(lambda found: holder.values.get(found[0], found[0]), deny) for deny in denies]
        return any(Pattern(self.path + deny).fits(path) for deny in filled)

    def has_deny_inside_grant(self, holder: Holder, path: str) -> bool:
        filled = [(self.path + TEMPLATE.sub(lambda found: holder.values.get(found[0], found[0]), rule.path), rule.capabilities)
                  for rule in self.rules_of(holder) if rule.constraint != EXPIRED]
        rules = merge([filled])
        return any("deny" in given and pattern.fits(form) and is_inside(pattern, winner[0])
                   for form in (path, path.rstrip("/")) if (winner := best(rules, form)) for pattern, given in rules)

    def policies_with_an_exception(self, holder: Holder, path: str, method: str) -> set[str]:
        """Returns the holder's policies with a rule that refuses this request only in Coffer (docs/reference/access.md): a deny
        that fits without its last slash, or a narrower rule with a name behind a "+".
        """
        def refuses(rule: Rule, others: list[Rule]) -> bool:
            own = pattern(rule)
            if rule.capabilities == ["deny"]:
                return rule.path.endswith("/") and own.fits(f"{path}/")
            has_name_behind_plus = own.has_plus and own.text.partition("+")[2].strip("+/") != ""
            return (has_name_behind_plus and own.fits(path) and not NEEDS[method] <= set(rule.capabilities)
                    and any(other is not rule and is_inside(own, pattern(other)) for other in others))

        def pattern(rule: Rule) -> Pattern:
            return Pattern(self.path + TEMPLATE.sub(lambda found: holder.values.get(found[0], found[0]), rule.path))

        live = {name: [rule for rule in self.policies[name] if rule.constraint != EXPIRED] for name in holder.policies}
        return {name for name, rules in live.items() if any(refuses(rule, rules) for rule in rules)}

    def denies_by_template(self, holder: Holder, path: str) -> bool:
        """Whether a rule whose template the holder cannot fill denies this path, which begins at the root namespace."""
        globs = [rule.denied_if_unfilled(holder.values, self.forbidden_teams) for rule in self.rules_of(holder)]
        return any(fnmatch.fnmatchcase(form, self.path + glob) for glob in globs if glob for form in (path, path.rstrip("/")))

    # ---- Mounts, identities and tokens ----

    def add_mounts(self) -> None:
        self.admin.write("sys/mounts/kv", type="kv").ok(204)
        for secret in SECRETS:
            self.admin.write(f"kv/{secret}", x="one").ok(204)
        for method in "userpass", "approle":
            self.admin.write(f"sys/auth/{method}", type=method).ok(204)

    def some_token_fields(self) -> dict[str, Any]:
        return {"token_policies": self.some_policies(broad=0.7), "token_no_default_policy": self.dice.random() < 0.3,
                "token_bound_cidrs": self.dice.choice([[], [], [NETWORKS[0]], list(NETWORKS)])}

    def add_holder(self, name: str, policies: list[str], values: dict[str, str], **how: Any) -> None:
        self.holders.append(Holder(self.path + name, self.path, policies, values, **how))

    def add_login(self, name: str, policies: list[str], values: dict[str, str], path: str, body: dict[str, str]) -> None:
        """Adds two holders: one keeps the token that it gets now, and the other logs in on demand."""
        answer = self.admin.request("POST", path, body, headers={"X-Forwarded-For": "10.1.0.1", "X-Vault-Token": ""})
        self.add_holder(f"{name}'s token", policies, values, token=answer.ok(200).auth["client_token"])
        self.add_holder(f"{name}'s login", policies, values, login=(path, body))

    def add_groups(self, entities: dict[str, str]) -> dict[str, list[str]]:
        """Adds one group nested in another. Returns the policies that each person gets from them."""
        inner, outer = self.dice.sample(PEOPLE, 2)
        policies = {"inner": [self.dice.choice(POLICIES)], "outer": [self.dice.choice(POLICIES)]}
        made = self.admin.write("identity/group", name="inner", policies=policies["inner"], member_entity_ids=[entities[inner]])
        self.admin.write("identity/group", name="outer", policies=policies["outer"], member_entity_ids=[entities[outer]],
                         member_group_ids=[made.ok(200).data["id"]]).ok(200)
        return {inner: policies["inner"] + policies["outer"], outer: policies["outer"]}

    def add_people(self) -> None:
        accessor = self.admin.read("sys/auth").ok(200).data["userpass/"]["accessor"]
        teams = {name: self.dice.choice([None, None, *PEOPLE, *ODD_TEAMS]) for name in PEOPLE}
        own = {name: self.dice.sample(POLICIES, self.dice.randint(0, 1)) for name in PEOPLE}
        entities = {name: self.admin.write("identity/entity", name=name, policies=own[name],
                                           metadata={"team": team} if team else {}).ok(200).data["id"] for name, team in teams.items()}
        of_groups = self.add_groups(entities)
        for name, team in teams.items():
            fields = self.some_token_fields()
            self.admin.write("identity/entity-alias", name=name, canonical_id=entities[name], mount_accessor=accessor).ok(200)
            self.admin.write(f"auth/userpass/users/{name}", password_hash=SECRET_HASH, **fields).ok(204)
            self.add_login(f"user {name}", fields["token_policies"] + own[name] + of_groups.get(name, []),
                           {NAME: name} | ({TEAM: team} if team else {}), f"auth/userpass/login/{name}", {"password": "secret"})
        if self.dice.random() < 0.3:
            self.admin.write(f"identity/entity/id/{entities[self.dice.choice(PEOPLE)]}", disabled=True).ok()

    def add_machines(self) -> None:
        for role in "r0", "r1":
            path, fields = f"auth/approle/role/{role}", self.some_token_fields()
            self.admin.write(path, **fields).ok(204)
            bound = self.dice.choice([{}, {"cidr_list": NETWORKS[0]}, {"token_bound_cidrs": NETWORKS[0]}])
            body = {"role_id": self.admin.read(f"{path}/role-id").ok(200).data["role_id"],
                    "secret_id": self.admin.write(f"{path}/secret-id", **bound).ok(200).data["secret_id"]}
            self.add_login(f"role {role}", fields["token_policies"], {NAME: "generated"}, "auth/approle/login", body)

    def add_tokens(self) -> None:
        self.admin.write("auth/token/roles/bound", token_bound_cidrs=[self.dice.choice(NETWORKS)], orphan=True,
                         allowed_policies=list(self.policies)).ok(204)
        for number, how in enumerate(["create", "create-orphan", "create/bound", "create"]):
            policies = self.some_policies(broad=0.7)
            made = self.admin.write(f"auth/token/{how}", policies=policies, ttl="5h", renewable=self.dice.random() < 0.5,
                                    no_default_policy=self.dice.random() < 0.3).ok(200)
            self.add_holder(f"token {number}", policies, {}, token=made.auth["client_token"])
        if self.dice.random() < 0.5:
            self.admin.write("auth/token/revoke", token=self.holders[-1].token).ok(204)


class VaultTenant(Tenant):
    """The only namespace of a Vault. Its policies use no features that only OpenBao has."""

    def write_policy(self, name: str, more: str = "") -> None:
        self.forbidden_teams = ODD_TEAMS  # Coffer forbids them, since no Vault policy can allow them
        for rule in self.policies[name]:
            if rule.constraint.startswith(("expiration", "pagination_limit")):
                rule.constraint = ""
        self.admin.write(f"sys/policies/acl/{name}", policy="".join(map(str, self.policies[name])) + more).ok(200, 204)


def add_tenants(dice: random.Random, root: Client) -> dict[str, Tenant]:
    """The root namespace and three more, of which at least one is nested."""
    namespaces = ["", "one/", "one/two/", dice.choice(["two/", "one/one/", "one/two/one/"])]
    for path in namespaces[1:]:
        parent, _, name = path.rstrip("/").rpartition("/")
        root.within(parent).write(f"sys/namespaces/{name}").ok(200)
    return {path: Tenant(dice, root, path, namespaces) for path in namespaces}


def add_rate_limits(dice: random.Random, root: Client, namespaces: list[str]) -> list[dict[str, Any]]:
    """Each limit has an interval of an hour, so that none ends while a test counts. No limit covers the whole server."""
    paths = [namespace + rest for namespace in namespaces for rest in ("", "kv/", "kv/a/a", "kv/b/*", "auth/userpass/")]
    limits = [{"path": path, "rate": dice.choice(RATES), "interval": "1h", "inheritable": path in namespaces and dice.random() < 0.5}
              for path in dice.sample(paths[1:], min(7, len(paths) - 2))]
    for number, limit in enumerate(limits):
        root.request("POST", f"sys/quotas/rate-limit/q{number}", limit).ok(204)
    return limits
