# SPDX-License-Identifier: Apache-2.0
"""Where Coffer grants more or less than OpenBao, and why that is accepted. The models describe Coffer in these cases too."""
import dataclasses
import json
import re
from collections.abc import Callable
from typing import Literal

from . import acme, approle, aws, kv, logins, pki, policies, ssh, tokens, transit
from .framework import Body, Case, Property


@dataclasses.dataclass(frozen=True)
class Difference:
    subject: type[Property]
    direction: Literal["more", "less"]
    applies: Callable[..., object]  # takes the parts of a case
    reason: str

    def explains(self, subject: type[Property], direction: str, case: Case) -> bool:
        return issubclass(subject, self.subject) and direction == self.direction and bool(self.applies(**case))


def has(pattern: str, *parts: object) -> bool:
    return bool(re.search(pattern, json.dumps(parts)))


def has_own_limit(role: Body | None, request: Body, **_: object) -> bool:
    return role is not None and bool(request.keys() & {"period", "explicit_max_ttl"})


DIFFERENCES = [
    Difference(policies.Paths, "less", lambda **case: policies.Paths.model(**case) != policies.Paths.model(**case, server="bao"),
               "A denial holds for the list of its directory, inside a grant that outranks it, and with an inner * as a wildcard."),
    Difference(tokens.Limits, "less", has_own_limit,
               "When OpenBao renews a role's token, it forgets the limits of the request that created it."),
    Difference(tokens.Limits, "more", has_own_limit,
               "For the same reason, OpenBao renews such a token by a shorter increment than its period."),
    Difference(tokens.Limits, "less", lambda role, request, **_: request.get("type") == "batch" and has("max_ttl|num_uses", role),
               "OpenBao ignores a role's maximum TTL and number of uses if the request asks for a batch token."),
    Difference(logins.TokenLimits, "less", lambda role, **_: role.keys() & {"period", "num_uses", "bound_cidrs"} or
               role.get("ttl", 0) > role.get("max_ttl", 0) > 0,
               "Under its former name, OpenBao does not check a field against the others, and its cert method ignores num_uses."),
    Difference(approle.Tokens, "less", lambda role, **_: role.get("token_strictly_bind_ip"),
               "OpenBao's AppRole ignores token_strictly_bind_ip."),
    Difference(acme.Orders, "less", lambda config, directory, **_: not directory and config.get("allow_role_ext_key_usage"),
               "Without a role, a certificate is for servers only. OpenBao's names no purpose, so it is for all."),
    Difference(acme.Orders, "less", lambda config, **_: "max_ttl" in config, "OpenBao's config/acme has no max_ttl."),
    Difference(pki.Domains, "more", lambda request, csr, **_: has(r"LOCALHOST|EXAMPLE", request, csr),
               "Domains are compared without regard to letter case, as in the DNS."),
    Difference(pki.Domains, "more", lambda role, request, csr, **_: has(r'["@.]\.|\.["@]', request, csr) and
               (role.get("enforce_hostnames") is False or role.get("cn_validations") == ["disabled"]),
               "A role that does not check host names accepts empty labels too."),
    Difference(pki.Domains, "less", lambda request, csr, **_: has(r'\*\.localhost"', request, csr),
               "*.localhost needs allow_subdomains, like any other name below localhost."),
    Difference(pki.OtherNames, "less", lambda role, request, **_: "user_ids" in request and has("ANN", role, request),
               "User IDs are case-sensitive."),
    *(Difference(pki.Validity, direction, lambda role, request, verb, **_: verb != "issue" and "not_before" in role | request,
                 "OpenBao ignores not_before beside a CSR. Coffer takes it, within the role's not_before_bound.")
      for direction in ("more", "less")),
    Difference(pki.Validity, "less", lambda role, verb,
               **_: verb == "sign-verbatim" and role.keys() & {"not_after_bound", "not_before_duration"},
               "A role's bounds on the validity hold for sign-verbatim too."),
    Difference(pki.Validity, "less", lambda role, **_: role.keys() >= {"not_after", "not_after_bound"},
               "A role's not_after_bound holds for its own not_after too."),
    Difference(pki.Validity, "less", lambda role, **_: role.keys() >= {"not_before", "not_before_bound"},
               "A role's not_before_bound holds for its own not_before too."),
    Difference(pki.Validity, "less", lambda role, request, **_: "not_after" in request and "not_after_bound" not in role,
               "The maximum TTL holds for a requested not_after too, unless the role has a not_after_bound."),
    Difference(pki.Domains, "less", lambda role, **_: role.get("require_cn") is False, "A role issues no certificate without any name."),
    Difference(acme.Orders, "less", lambda mount, **_: mount, "The mount's maximum TTL holds for a role without one."),
    *(Difference(ssh.Options, direction, lambda role, request: any(ssh.Options.imposed(role, field) for field in request),
                 "A request adds to the role's critical options and to its extensions with values. It may repeat them, and "
                 "change only those that the role names.") for direction in ("more", "less")),
    Difference(ssh.Validity, "less", lambda request, **_: request.get("cert_type") != "host",
               "A user certificate ends within its mount's maximum TTL, and without a lease it has short default TTLs."),
    *(Difference(ssh.Validity, direction, lambda request, **_: request.get("ttl") == 0, "A ttl of 0 means the role's, not the mount's.")
      for direction in ("more", "less")),
    Difference(ssh.Passwords, "less", lambda mount, **_: "default_lease_ttl" not in mount,
               "A one-time password lasts an hour, unless its mount has a default TTL."),
    Difference(aws.Sessions, "less", lambda mount, role, **_: "max_lease_ttl" in mount and "max_sts_ttl" in role,
               "The mount's maximum TTL holds for a role with a longer max_sts_ttl too."),
    Difference(ssh.Principals, "more", lambda role, entity, **_: has(r"\{\{", role) and entity.get("team") != "web",
               "A template without a usable value allows nobody, but the role's other names stay allowed."),
    Difference(kv.Versions, "less", lambda config, metadata,
               **_: metadata.get("max_versions", 10) < config.get("max_versions", 0),
               "A secret's own max_versions applies even if the mount's is larger."),
    Difference(transit.Versions, "more", lambda **case: not transit.Versions.model(**case)["read"],
               "Only min_encryption_version limits the versions that a client can choose to encrypt or sign with."),
]
