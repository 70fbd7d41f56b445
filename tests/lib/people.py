# SPDX-License-Identifier: Apache-2.0
"""People whose entities their first login has created, and which so have generated names."""
from .approvals import PASSWORD, PASSWORD_HASH, Person
from .jwt_auth import login, make_role, new_key, pem, signed
from .node import Node


class Logins:
    """Enables userpass at auth/NAME/ and JWT at auth/NAME-sso/."""

    def __init__(self, server: Node, name: str) -> None:
        self.server, self.name, self.sso, self.key = server, name, f"{name}-sso", new_key()
        server.root.write(f"sys/auth/{name}", type="userpass").ok()
        server.root.write(f"sys/auth/{self.sso}", type="jwt").ok()
        server.root.write(f"auth/{self.sso}/config", jwt_validation_pubkeys=[pem(self.key)]).ok()

    def _person(self, name: str, auth: dict) -> Person:
        return Person(name, auth["entity_id"], self.server.client(auth["client_token"]))

    def with_password(self, name: str, *policies: str) -> Person:
        self.server.root.write(f"auth/{self.name}/users/{name}", password_hash=PASSWORD_HASH, token_policies=policies).ok()
        return self._person(name, self.server.client().write(f"auth/{self.name}/login/{name}", password=PASSWORD).ok(200).auth)

    def with_claims(self, subject: str, *policies: str, **claims: str) -> Person:
        """Logs in with a role named "staff"."""
        mapped = {claim: claim for claim in claims}
        make_role(self.server.root, f"auth/{self.sso}", "staff", token_policies=policies, claim_mappings=mapped)
        return self._person(subject, login(self.server, f"auth/{self.sso}", signed(self.key, sub=subject, **claims), "staff").ok(200).auth)

    def accessor(self, mount: str) -> str:
        return self.server.root.read("sys/auth").ok(200).data[f"{mount}/"]["accessor"]
