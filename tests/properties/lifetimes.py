# SPDX-License-Identifier: Apache-2.0
"""The model of lifetimes and renewals that tokens, leases and certificates share (docs/using/leases.md)."""
import dataclasses
import math
from collections.abc import Callable

from lib.client import Client
from lib.process import wait_for
from lib.tenants import ADMIN

from .framework import Body, Dice, Grant, Property, Seconds, require, unless_refused

SYSTEM_TTL = 768 * 3600
TUNE = "sys/mounts/{path}/tune"


def duration(dice: Dice) -> int:
    """Picks from few values, so that a request is often at a limit, or one second from it."""
    return dice.one(1800, 3600, 5400) + dice.one(-1, 0, 0, 1)


def some_mount(dice: Dice) -> Body:
    default, most = sorted([duration(dice), duration(dice)])
    return dice.fields(0.3, default_lease_ttl=default, max_lease_ttl=most)


def some_limits(dice: Dice, default: str, most: str) -> Body:
    """A role's default and maximum, mostly in the right order."""
    values = [duration(dice), duration(dice)]
    return dice.fields(0.5, **dict(zip((default, most), sorted(values) if dice.chance(0.9) else values, strict=True)))


def some_renewals(dice: Dice) -> list[Body]:
    """No sum of these waits is within 200 s of a sum of durations, so a slow run cannot change whether something has expired."""
    return [{"after": dice.one(1300, 1300, 2500) if dice.moves_clock else 0} | dice.fields(increment=duration(dice))
            for _ in range(dice.one(1, 2, 3))]


def least(*limits: float | None) -> float:
    """Zero and None mean no limit."""
    return min(filter(None, limits), default=math.inf)


def mount_default(mount: Body) -> int:
    return mount.get("default_lease_ttl", SYSTEM_TTL)


def mount_max(mount: Body) -> int:
    return mount.get("max_lease_ttl", SYSTEM_TTL)


def require_order(role: Body, default: str, most: str) -> None:
    require(role.get(default, 0) <= least(role.get(most)), f"{default} is above {most}")


@dataclasses.dataclass
class Terms:
    """The limits of a token or a lease, in addition to those of its mount."""

    mount: Body
    ttl: float | None = None
    max_ttl: float | None = None
    period: float | None = None
    explicit_max_ttl: float | None = None
    repeats_latest: bool = False  # a renewal without an increment asks for what was granted last, not for `ttl`

    def lifetime(self, age: int = 0, increment: int | None = None) -> Seconds:
        most = least(mount_max(self.mount), self.max_ttl, self.explicit_max_ttl)
        if self.period and self.period < math.inf:
            left = min(self.period, most, least(self.explicit_max_ttl) - age)
        else:
            left = min(increment or self.ttl or mount_default(self.mount), most - age)
        require(left > 0, "past the maximum")
        return Seconds(left)

    def renewed(self, first: int, renewals: list[Body]) -> list[Grant]:
        """The lifetime after each renewal, or None. A refused renewal leaves the end as it was."""
        age, end, latest, granted = 0, first, first, []
        for renewal in renewals:
            age += renewal["after"]
            increment = renewal.get("increment") or (latest if self.repeats_latest else None)
            granted.append(unless_refused(self.lifetime, age, increment) if age < end else None)
            if granted[-1]:
                end, latest = age + granted[-1], granted[-1]
        return granted


def tune(subject: Property, path: str, mount: Body) -> None:
    subject.root.write(TUNE.format(path=path), **{"default_lease_ttl": "system", "max_lease_ttl": "system"} | mount).ok()


def renew(subject: Property, renewals: list[Body], send: Callable[[Body], int]) -> list[Grant]:
    """send() renews once, and returns the new lifetime."""
    granted = []
    for renewal in renewals:
        if renewal["after"]:
            subject.node.faults.skip(renewal["after"])
        granted.append(unless_refused(lambda body: Seconds(send(body)), {"increment": renewal.get("increment", 0)}))
    return granted


def renew_token(subject: Property, token: str, renewals: list[Body]) -> list[Grant]:
    return renew(subject, renewals,
                 lambda body: subject.write("auth/token/renew", body | {"token": token}).auth["lease_duration"])


def renew_lease(subject: Property, lease_id: str, renewals: list[Body]) -> list[Grant]:
    return renew(subject, renewals,
                 lambda body: subject.write("sys/leases/renew", body | {"lease_id": lease_id}).json["lease_duration"])


def outlives_token(role: Body, most: str) -> bool:
    """Whether a lease of the role stays when its token is revoked."""
    require(not role.get("outlives_token") or role.get(most), f"outlives_token needs {most}")
    return bool(role.get("outlives_token"))


def new_person(subject: Property) -> Callable[[], Client]:
    """Returns a function that logs in somebody who has an entity, and may do everything."""
    path = subject.enable("auth/approle")
    subject.root.write("sys/policies/acl/admin", policy=ADMIN).ok()
    subject.root.write(f"{path}/role/person", role_id="person", bind_secret_id=False, token_bound_cidrs="127.0.0.0/8",
                       token_policies="admin").ok()
    return lambda: subject.node.client(subject.root.write(f"{path}/login", role_id="person").ok(200).auth["client_token"])


def survives_logout(subject: Property, person: Client, lease_id: str) -> bool:
    """Revokes the person's token. The leases of a token end a moment after it, so this waits for one that is not marked to stay."""
    def is_active(lease: str) -> bool:
        answer = subject.root.write("sys/leases/lookup", lease_id=lease)
        return answer.status == 200 and answer.data["ttl"] > 0
    outlives = "outlives_token" in subject.root.write("sys/leases/lookup", lease_id=lease_id).ok(200).data
    person.write("auth/token/revoke-self").ok(204)
    if not outlives:
        wait_for("the lease has ended with its token", lambda: not is_active(lease_id), every=0.002)
    return is_active(lease_id)
