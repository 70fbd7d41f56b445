# SPDX-License-Identifier: Apache-2.0
"""What an ACME directory issues (docs/using/secrets/pki.md#acme). Names are proved by dns-01, at a name server of the test."""
import hashlib
import time
from typing import Any, ClassVar

from cryptography import x509
from cryptography.hazmat.primitives import serialization

from lib.acme import Account, b64
from lib.dns import NameServer
from lib.process import wait_for

from . import lifetimes, pki
from .framework import Body, Case, Dice, Grant, Seconds, require
from .names import CLIENT, near_domain

DEFAULTS = {"allowed_roles": ["*"], "allowed_issuers": ["*"], "allow_role_ext_key_usage": False,
            "default_directory_policy": "sign-verbatim", "max_ttl": 90 * 86400}


def succeeded(response: Any) -> Any:
    require(response.ok, f"{response.status_code} {response.text}")
    return response


class Orders(pki.Pki):
    """A certificate is for exactly the names that were proved, if the mount and the directory's role allow them."""

    routes: ClassVar = {"config": "pki/config/acme", "role": pki.ROLE, "mount": lifetimes.TUNE}
    cases = 80

    @classmethod
    def generate(cls, dice: Dice) -> Case:
        config = dice.fields(0.6, allow_role_ext_key_usage=True)
        config |= dice.fields(0.3, allowed_roles=dice.some("r", "r2"), allowed_issuers=dice.some("lasting", "other"),
                             default_directory_policy=dice.one("role:r", "role:r", "forbid"), max_ttl=lifetimes.duration(dice))
        role = {"allowed_domains": ["example.com"]} | dice.fields(0.85, allow_subdomains=True, allow_bare_domains=True)
        role |= dice.fields(0.2, allow_wildcard_certificates=False) | pki.some_purposes(dice)
        role |= dice.fields(server_flag=False, max_ttl=lifetimes.duration(dice))
        ordered = sorted({near_domain(dice, "example.com").lower() for _ in range(dice.one(1, 1, 2))})
        other = dice.one({"names": ordered[1:]}, {"names": [*ordered, "b.example.com"]}, {"common_name": "b.example.com"})
        return {"mount": dice.fields(max_lease_ttl=lifetimes.duration(dice)), "config": config, "role": role, "directory": dice.one("", "roles/r/", "roles/r/", "issuer/other/roles/r/"),
                "ordered": ordered, "csr": {"names": ordered} | (other if dice.chance(0.25) else {})}

    @classmethod
    def model(cls, mount: Body, config: Body, role: Body, directory: str, ordered: list[str], csr: Body) -> Grant:
        config = DEFAULTS | config
        policy = "role:r" if directory else config["default_directory_policy"]
        require(policy != "forbid", "the default directory")
        require(policy != "role:r" or {"*", "r"} & set(config["allowed_roles"]), "the role")
        require({"*", "other" if "issuer" in directory else "lasting"} & set(config["allowed_issuers"]), "the issuer")
        role = role if policy == "role:r" else {"allow_any_name": True, "client_flag": False}
        for name in ordered:
            require(pki.HOSTNAME.fullmatch(name) and pki.allows_name(role, role.get("allowed_domains", []), name), name)
        require(ordered and {*csr["names"], csr.get("common_name")} - {None} == set(ordered), "the names of the CSR")
        purposes = pki.purposes_of(role) if config["allow_role_ext_key_usage"] else {"ServerAuth"}
        return {"names": set(ordered), "purposes": purposes,
                "ttl": Seconds(lifetimes.least(config["max_ttl"], role.get("max_ttl") or lifetimes.mount_max(mount)))}

    def set_up(self) -> None:
        super().set_up()
        self.add_issuer("other", "2100-01-01T00:00:00Z")
        self.dns = NameServer(CLIENT, self.node.folder)
        self.cleanup.callback(self.dns.close)
        self.root.write(f"{self.path}/config/cluster", path=f"{self.node.address}/v1/{self.path}").ok()
        self.root.write(f"{self.path}/roles/r2").ok()
        self.root.write(f"sys/mounts/{self.path}/tune", allowed_response_headers=["Replay-Nonce", "Link", "Location"]).ok()

    def prove(self, account: Account, url: str) -> None:
        authorization = account.post(url).json()
        challenge = next(one for one in authorization["challenges"] if one["type"] == "dns-01")
        proof = b64(hashlib.sha256(f"{challenge['token']}.{account.thumbprint}".encode()).digest())
        (self.dns.folder / f"_acme-challenge.{authorization['identifier']['value']}").write_text(proof)
        succeeded(account.post(challenge["url"], {}))
        wait_for("the name is proved", lambda: account.post(url).json()["status"] == "valid", every=0.05)

    def run(self, mount: Body, config: Body, role: Body, directory: str, ordered: list[str], csr: Body) -> Grant:
        lifetimes.tune(self, self.path, mount)
        self.write_role(role | {"no_store": False})
        self.write(f"{self.path}/config/acme", DEFAULTS | config | {"enabled": True, "dns_resolver": self.dns.where})
        account = Account(f"{self.node.address}/v1/{self.path}/{directory}acme/directory", self.node.authority.ca_file)
        with account.session:
            require("newOrder" in account.known, str(account.known))
            identifiers = [{"type": "dns", "value": name} for name in ordered]
            order = succeeded(account.register().post(account.known["newOrder"], {"identifiers": identifiers})).json()
            for url in order["authorizations"]:
                self.prove(account, url)
            der = pki.make_csr(csr.get("common_name", ""),
                               [*map(x509.DNSName, csr["names"])]).public_bytes(serialization.Encoding.DER)
            done = succeeded(account.post(order["finalize"], {"csr": b64(der)})).json()
            certificate = x509.load_pem_x509_certificate(account.post(done["certificate"]).content)
        return {"names": pki.names_in(certificate), "purposes": pki.purposes_in(certificate),
                "ttl": Seconds(certificate.not_valid_after_utc.timestamp() - int(time.time()))}
