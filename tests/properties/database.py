# SPDX-License-Identifier: Apache-2.0
"""Which roles get a database user, and for how long (docs/using/secrets/database.md)."""
from typing import ClassVar

from lib.databases import PASSWORD, PostgreSQL
from lib.process import wait_for

from . import lifetimes
from .framework import Body, Case, Dice, Grant, Property, Seconds, accepted, matches, require


class Users(Property):
    """Only a role that its connection allows gets a user, for as long as the role and the mount allow, after renewals too."""

    routes: ClassVar = {"mount": lifetimes.TUNE, "config": "database/config/{name}", "role": "database/roles/{name}"}
    cases = 40
    in_openbao = is_quick = False

    @classmethod
    def generate(cls, dice: Dice) -> Case:
        return {"mount": lifetimes.some_mount(dice),
                "config": {"allowed_roles": dice.one(["*"], ["other", "app"], [dice.pattern("app")])},
                "role": lifetimes.some_limits(dice, "default_ttl", "max_ttl"), "renewals": lifetimes.some_renewals(dice)}

    @classmethod
    def model(cls, mount: Body, config: Body, role: Body, renewals: list[Body]) -> Grant:
        require(matches(config.get("allowed_roles", []), "app"), "the role")
        terms = lifetimes.Terms(mount, role.get("default_ttl"), role.get("max_ttl"))
        return {"ttl": terms.lifetime(), "renewed": terms.renewed(terms.lifetime(), renewals)}

    def set_up(self) -> None:
        self.database = PostgreSQL()
        self.cleanup.callback(self.database.close)
        self.path = self.enable("database")

    def run(self, mount: Body, config: Body, role: Body, renewals: list[Body]) -> Grant:
        lifetimes.tune(self, self.path, mount)
        self.write(f"{self.path}/config/db",
                   {"plugin_name": self.database.plugin, "connection_url": self.database.url, "username": "admin",
                                              "password": PASSWORD, "allowed_roles": [], "verify_connection": False} | config)
        self.write(f"{self.path}/roles/app",
                   {"db_name": "db", "creation_statements": self.database.creation, "default_ttl": 0, "max_ttl": 0} | role)
        issued = accepted(self.root.read(f"{self.path}/creds/app"))
        return {"ttl": Seconds(issued.json["lease_duration"]), "renewed": lifetimes.renew_lease(self, issued.lease_id, renewals)}


class Logouts(Users):
    """A user can log in after its token was revoked exactly if its role has outlives_token."""

    routes: ClassVar = {"role": "database/roles/{name}"}
    cases = 12

    @classmethod
    def generate(cls, dice: Dice) -> Case:
        return {"role": dice.fields(0.7, max_ttl=3600, outlives_token=dice.chance(0.7))}

    @classmethod
    def model(cls, role: Body) -> Grant:
        return {"survives": lifetimes.outlives_token(role, "max_ttl")}

    def set_up(self) -> None:
        super().set_up()
        self.log_in = lifetimes.new_person(self)
        self.root.write(f"{self.path}/config/db", plugin_name=self.database.plugin, connection_url=self.database.url, username="admin",
                        password=PASSWORD, allowed_roles="*").ok()

    def run(self, role: Body) -> Grant:
        name, person = self.new_name(), self.log_in()
        self.write(f"{self.path}/roles/{name}", {"db_name": "db", "creation_statements": self.database.creation} | role)
        issued = accepted(person.read(f"{self.path}/creds/{name}"))
        if not lifetimes.survives_logout(self, person, issued.lease_id):
            wait_for("the user is locked out", lambda: not self.database.may(**issued.data))
        return {"survives": self.database.may(**issued.data)}
