# SPDX-License-Identifier: Apache-2.0
"""Two jobs, "staging" and "production", that log in under one alias with different metadata."""
from typing import Any

from .client import Answer, Client
from .jwt_auth import make_role, new_key, pem, signed

KEY = new_key()
PLACES = ("staging", "production")
POLICY = """
path "kv/%s/*" { capabilities = ["read"] }
path "auth/token/create*" { capabilities = ["update"] }
path "identity/oidc/token/*" { capabilities = ["read"] }
path "engine/*" { capabilities = ["read", "update"] }
"""


class Jobs:
    """A job may read the folder of its place in kv/, and use whatever a test mounts at engine/."""

    def __init__(self, admin: Client, method: str) -> None:
        self.admin, self.method = admin, method
        admin.write("sys/auth/jobs", type=method).ok()
        self.accessor = admin.read("sys/auth/jobs").ok(200).data["accessor"]
        self.template = "{{identity.entity.aliases." + self.accessor + ".metadata.place}}"
        admin.write("sys/policies/acl/job", policy=POLICY % self.template).ok()
        admin.write("sys/mounts/kv", type="kv").ok()
        for place in PLACES:
            admin.write(f"kv/{place}/db", value=place).ok()
        if method == "jwt":
            admin.write("auth/jobs/config", jwt_validation_pubkeys=pem(KEY)).ok()
        self.set_role()

    def set_role(self, **fields: Any) -> None:
        if self.method == "jwt":
            make_role(self.admin, "auth/jobs", claim_mappings={"environment": "place"}, token_policies="job", **fields)
        else:
            self.admin.write("auth/jobs/role/r", role_id="shop", token_policies="job", **fields).ok()

    def credentials(self, place: str | None) -> dict[str, str]:
        if self.method == "jwt":
            return {"role": "r", "jwt": signed(KEY, sub="shop", environment=place)}
        metadata = {"metadata": f'{{"place": "{place}"}}'} if place else {}
        return {"role_id": "shop", "secret_id": self.admin.write("auth/jobs/role/r/secret-id", **metadata).ok(200).data["secret_id"]}

    def anonymous(self) -> Client:
        return Client(self.admin.address, self.admin.ca_file, namespace=self.admin.namespace)

    def client(self, answer: Answer) -> Client:
        return self.admin.within(self.admin.namespace, answer.ok(200).auth["client_token"])

    def login(self, place: str | None) -> Client:
        return self.client(self.anonymous().write("auth/jobs/login", **self.credentials(place)))

    def family(self, place: str) -> list[Client]:
        """Tokens of every kind. Each child claims in its own metadata to be of the other place."""
        self.set_role(token_type="batch")
        batch = self.login(place)
        self.set_role(token_type="service")
        service, meta = self.login(place), {"place": PLACES[PLACES.index(place) - 1]}
        child = self.client(service.write("auth/token/create", meta=meta))
        return [service, batch, child, self.client(child.write("auth/token/create", policies=["job"], meta=meta)),
                self.client(child.write("auth/token/create", type="batch", meta=meta))]

    def overlap(self) -> list[tuple[str, Client]]:
        return [(place, token) for place in PLACES for token in self.family(place)]


def folders(client: Client) -> list[str]:
    return [place for place in PLACES if client.read(f"kv/{place}/db").ok(200, 403).data]
