# SPDX-License-Identifier: Apache-2.0
"""What a role of the SSH engine signs, and for whom it makes one-time passwords (docs/using/secrets/ssh.md)."""
import time
from typing import ClassVar

import pytest
from cryptography.hazmat.primitives import serialization

from lib.client import Client

from . import lifetimes
from .framework import Body, Case, Dice, Grant, Property, Seconds, accepted, require
from .names import ADDRESSES, TEMPLATE, Caller, addresses_in, filled_in, near_domain, some_networks
from .pki import private_key

ROLE = "ssh/roles/{role}"


def split(text: str) -> list[str]:
    return [name for name in text.split(",") if name]


def listed(role: Body, field: str, entity: Body) -> list[str]:
    names = split(role.get(field, ""))
    if not role.get(f"{field}_template") or not names:
        return names
    refused = [sign for sign,
               kind in ((",", "commas"), ("*", "wildcards")) if not role.get(f"allow_{kind}_in_identity_templates")]
    filled = split(",".join(filled_in(names, entity, refused)))
    require(filled, f"{field} is empty")
    return filled if len(names) == 1 else [*filled, ""]  # a * means anybody only where it stands alone


class Ssh(Property):
    routes: ClassVar = {"role": ROLE}

    def set_up(self) -> None:
        self.path, self.caller = self.enable("ssh"), Caller(self)
        self.root.write(f"{self.path}/config/ca", key_type="ed25519").ok()

    def sign(self, role: Body, request: Body, client: Client | None = None,
             key: tuple[str, int] = ("ed25519", 0)) -> serialization.SSHCertificate:
        self.write(f"{self.path}/roles/r", {"key_type": "ca"} | role)
        public = private_key(*key).public_key().public_bytes(serialization.Encoding.OpenSSH, serialization.PublicFormat.OpenSSH)
        answer = accepted((client or self.root).write(f"{self.path}/sign/r", public_key=public.decode(), **request))
        return serialization.load_ssh_public_identity(answer.data["signed_key"].strip().encode())


class Principals(Ssh):
    """A certificate names only the users or hosts that its role allows, and nobody only if the role says so."""

    marks: ClassVar = [pytest.mark.cve("N-079")]
    cases = 220
    has_template = False

    @classmethod
    def generate(cls, dice: Dice) -> Case:
        kind, other = dice.sample(["user", "host"], 2)
        own = TEMPLATE if cls.has_template else "web"
        role = dice.fields(0.9, **{f"allow_{kind}_certificates": True}) | dice.fields(**{f"allow_{other}_certificates": True})
        role |= dice.fields(0.9, allowed_users=dice.one(own, f"ann,{own}", dice.one("*", "ann,*", "w*")),
                            allowed_domains=dice.one(f"{own}.com", f"example.org,{own}.com",
                                                     dice.one("*", "*.web.com", f"{own}.com")))
        role |= dice.fields(0.9 if cls.has_template else 0.6, allow_bare_domains=True, allow_subdomains=True)
        role |= dice.fields(0.3, default_user=dice.one(own, "root"), allow_empty_principals=True)
        if cls.has_template:
            role |= dice.fields(0.7, allowed_users_template=True, allowed_domains_template=True, default_user_template=True)
            role |= dice.fields(allow_commas_in_identity_templates=True, allow_wildcards_in_identity_templates=True)
        names = [near_domain(dice, "web.com") if kind == "host" else dice.one(dice.near("web"), "web", "ann")
                 for _ in range(dice.one(1, 1, 2))]
        entity = dice.fields(0.9, team=dice.one("web", "web", "web", "*", "ann,web")) if cls.has_template else {}
        return {"role": role, "entity": entity,
                "request": {"cert_type": kind} | dice.fields(0.8, valid_principals=",".join(names))}

    @classmethod
    def model(cls, role: Body, entity: Body, request: Body) -> Grant:
        is_host = request["cert_type"] == "host"
        require(role.get(f"allow_{request['cert_type']}_certificates"), "the type of certificate")
        allowed = listed(role, "allowed_domains" if is_host else "allowed_users", entity)
        asked = split(request.get("valid_principals", "")) or ([] if is_host else listed(role, "default_user", entity))
        require(asked or allowed == ["*"] or role.get("allow_empty_principals"), "no principals")
        for name in asked if allowed != ["*"] else ():
            is_listed = name in allowed and (not is_host or role.get("allow_bare_domains"))
            is_below = is_host and role.get("allow_subdomains") and any(name.endswith(f".{domain}")
                                                                        for domain in allowed if domain)
            require(is_listed or is_below, name)
        return {"type": request["cert_type"], "principals": set(asked) or "anybody"}

    def run(self, role: Body, entity: Body, request: Body) -> Grant:
        certificate = self.sign(role, request, self.caller.with_metadata(entity))
        return {"type": certificate.type.name.lower(),
                "principals": {name.decode() for name in certificate.valid_principals} or "anybody"}


class PrincipalTemplates(Principals):
    """A template allows the caller's own name, and a value with a comma or a star allows more only if the role says so."""

    marks: ClassVar = [pytest.mark.cve("N-046", "N-081")]
    has_template = True


ANY_USER = {"allow_user_certificates": True, "allowed_users": "*", "default_user": "ann"}


class Options(Ssh):
    """A certificate has only the options, extensions and key ID that its role allows, and all that its role imposes."""

    cases = 300
    NAMES: ClassVar = {"critical_options": ("force-command", "source-address"), "extensions": ("permit-pty", "login@example.com")}

    @classmethod
    def generate(cls, dice: Dice) -> Case:
        role, request = {}, dice.fields(0.1, key_id="chosen")
        for field, names in cls.NAMES.items():
            role |= dice.fields(0.6, **{f"allowed_{field}": dice.one(dice.near(dice.choice(names)), ",".join(names), "*",
                                                                     dice.one("*", "permit-*"))})
            role |= dice.fields(0.7, **{f"default_{field}": {name: dice.one("own", "own", "") for name in dice.some(*names)}})
        field, names = dice.choice(list(cls.NAMES.items()))
        request |= dice.fields(0.9, **{field: {dice.one(name, name, dice.near(name)): dice.one(dice.near("own"), "own", "")
                                               for name in dice.some(*names)}})
        return {"role": role | dice.fields(allow_user_key_ids=dice.flag()), "request": request}

    @staticmethod
    def imposed(role: Body, field: str) -> Body:
        return {name: value for name, value in role.get(f"default_{field}", {}).items()
                if field == "critical_options" or (value and not name.startswith("permit-"))}

    @classmethod
    def model(cls, role: Body, request: Body) -> Grant:
        require("key_id" not in request or role.get("allow_user_key_ids"), "key_id")
        granted = {}
        for field, means_any in ("critical_options", ""), ("extensions", "*"):
            allowed, imposed = role.get(f"allowed_{field}", ""), cls.imposed(role, field)
            for name, value in request.get(field, {}).items():
                require(name in split(allowed) or (imposed[name] == value if name in imposed else allowed == means_any), name)
            granted[field] = set((imposed | (request.get(field) or role.get(f"default_{field}", {}))).items())
        return granted | {"has_chosen_id": "key_id" in request}

    def run(self, role: Body, request: Body) -> Grant:
        certificate = self.sign(ANY_USER | role, request)
        return {field: {(name.decode(), value.decode()) for name, value in getattr(certificate, field).items()}
                for field in ("critical_options", "extensions")} | {"has_chosen_id": certificate.key_id == b"chosen"}


class Keys(Ssh):
    """A role signs only keys of a kind and size that it lists, under any name of that kind."""

    cases = 80
    KEYS = (("ed25519", 0), ("ec", 256), ("ec", 384), ("rsa", 2048))
    NAMES: ClassVar = {"ed25519": ("ed25519", "ssh-ed25519"), "ec": ("ec", "ecdsa"), "rsa": ("rsa", "ssh-rsa")}

    @classmethod
    def generate(cls, dice: Dice) -> Case:
        sizes = dice.fields(0.5, ed25519=[0], ec=dice.some(256, 384, 521), rsa=dice.some(2047, 2048, 3072))
        return {"role": {"allowed_user_key_lengths": {dice.choice(cls.NAMES[kind]): bits for kind, bits in sizes.items()}},
                "key": dice.randrange(len(cls.KEYS))}

    @classmethod
    def model(cls, role: Body, key: int) -> Grant:
        (kind, bits), sizes = cls.KEYS[key], role.get("allowed_user_key_lengths")
        require(not sizes or any(bits in sizes.get(name, ()) for name in cls.NAMES[kind]), "the key")
        return True

    def run(self, role: Body, key: int) -> Grant:
        self.sign(ANY_USER | role, {}, key=self.KEYS[key])
        return True


HOUR, DAY = 3600, 86400


def short_default(mount: Body) -> int:
    return mount.get("default_lease_ttl", HOUR)


class Validity(Ssh):
    """A certificate is valid for no longer than its role and mount allow, and briefly if it is a user's and has no lease."""

    routes: ClassVar = {"role": ROLE, "mount": lifetimes.TUNE}
    cases = 300

    @classmethod
    def generate(cls, dice: Dice) -> Case:
        def duration() -> int:
            return dice.one(HOUR, DAY, DAY, 2 * DAY, lifetimes.SYSTEM_TTL) + dice.one(-1, 0, 0, 1)

        def limits(probability: float, *names: str) -> Body:
            return dice.fields(probability, **dict(zip(names, sorted([duration(), duration()], reverse=dice.chance(0.05)), strict=True)))

        mount = limits(0.25, "default_lease_ttl", "max_lease_ttl")
        if lifetimes.mount_default(mount) > lifetimes.mount_max(mount):
            mount.pop("default_lease_ttl", None)
        return {"mount": mount, "request": dice.fields(0.6, ttl=dice.one(duration(), duration(), duration(), 0)) | dice.fields(0.25, cert_type="host"),
                "role": limits(0.4, "ttl", "max_ttl") | dice.fields(0.2, not_before_duration=600, generate_lease=True)}

    @classmethod
    def model(cls, mount: Body, role: Body, request: Body) -> Grant:
        lifetimes.require_order(role, "ttl", "max_ttl")
        is_host = request.get("cert_type") == "host"
        is_short = not is_host and not role.get("generate_lease")
        usual = role.get("ttl") or (short_default(mount) if is_short else lifetimes.mount_default(mount))
        most = role.get("max_ttl") or mount.get("max_lease_ttl") or (max(DAY, usual) if is_short else lifetimes.SYSTEM_TTL)
        most = most if is_host else min(most, lifetimes.mount_max(mount))
        require(request.get("ttl", 0) <= most, "ttl is above the maximum")
        return {"before": Seconds(role.get("not_before_duration", 30)), "after": Seconds(request.get("ttl") or min(usual, most))}

    def run(self, mount: Body, role: Body, request: Body) -> Grant:
        lifetimes.tune(self, self.path, mount)
        began = int(time.time())
        self.root.delete(f"{self.path}/roles/r")  # a write would keep its generate_lease
        certificate = self.sign(ANY_USER | {"allow_host_certificates": True, "allowed_domains": "*"} | role,
                                request | {"valid_principals": "ann"})
        return {"before": Seconds(began - certificate.valid_after), "after": Seconds(certificate.valid_before - int(time.time()))}


class Passwords(Ssh):
    """A one-time password is only for a user and a host that its role allows, and for an hour unless its mount says otherwise."""

    cases = 120

    @classmethod
    def generate(cls, dice: Dice) -> Case:
        role = dice.fields(0.95, cidr_list=",".join(some_networks(dice))) | dice.fields(
            exclude_cidr_list=",".join(some_networks(dice)), allowed_users=dice.one("web", "bob,web", "*", "w*"))
        request = {"ip": dice.choice(ADDRESSES[:4])} | dice.fields(0.5, username=dice.near(dice.one("ann", "web")))
        return {"mount": lifetimes.some_mount(dice), "role": role, "request": request}

    @classmethod
    def model(cls, mount: Body, role: Body, request: Body) -> Grant:
        inside, excluded = (addresses_in(split(role[field])) if field in role else set()
                            for field in ("cidr_list", "exclude_cidr_list"))
        require(request["ip"] in inside - excluded, "the address")
        user, allowed = request.get("username", "ann"), split(role.get("allowed_users", ""))
        require(user in ("ann", *allowed) or allowed == ["*"], "the user")
        return {"username": user, "ip": request["ip"], "ttl": lifetimes.Terms(mount, short_default(mount)).lifetime()}

    def run(self, mount: Body, role: Body, request: Body) -> Grant:
        lifetimes.tune(self, self.path, mount)
        self.write(f"{self.path}/roles/r", {"key_type": "otp", "default_user": "ann"} | role)
        issued = self.write(f"{self.path}/creds/r", request)
        verified = self.node.client().write(f"{self.path}/verify", otp=issued.data["key"]).ok(200).data
        return {"username": verified["username"], "ip": verified["ip"], "ttl": Seconds(issued.json["lease_duration"])}
