# SPDX-License-Identifier: Apache-2.0
"""Tries the cells of docs/reference/credentials.md: each kind of credential against each way to end it.

Every cell has a namespace with one credential. All share one server, whose clocks are moved together with those of the far ends.
"""
import contextlib
import dataclasses
import pathlib
import time
import tomllib
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest

from .client import Answer, Client
from .faults import Faults
from .node import Node
from .process import WaitTimeout, wait_for
from .tenants import administrator

TABLE = tomllib.loads((pathlib.Path(__file__).parents[2] / "src/reference/credentials.toml").read_text())
MINUTE = 60
STEP = 10 * MINUTE
HASH_OF_X = "$2b$04$CofferCofferCofferCofecnNsApePItjH/RvhRu38hn9ovqyTtBC"  # of the lowest cost, since every cell logs in


@dataclasses.dataclass(frozen=True)
class Life:
    ttl: int
    max_ttl: int


SHORT, LONG = Life(25 * MINUTE, 45 * MINUTE), Life(6 * 60 * MINUTE, 8 * 60 * MINUTE)
PAST_TTL, PAST_MAX_TTL = 30 * MINUTE, 60 * MINUTE


class Kind:
    """One credential, with its mount and role. A subclass names its row, and has `configure`, `issue` and `works`."""

    row: str
    engine: str | None = None  # the type of the mount at `mount`, unless that always exists
    mount = "sys/mounts/m"
    role: str | None = "m/roles/r"
    path = "m"  # the last segment of the mount's path, which a move changes
    user = "auth/people/users/ann"  # whose login requests the credential
    is_single_use = False
    is_short_lived = False  # it lasts for minutes, whatever the role says
    has_failed = False  # Coffer has reported that a revocation failed
    issued: Answer

    def __init__(self, node: Node, name: str, services: dict[str, Any]) -> None:
        self.node, self.name, self.services = node, name, services
        self.admin = administrator(node.root, name)
        self.admin.write("sys/auth/people", type="userpass").ok()
        self.admin.write(Kind.user, password_hash=HASH_OF_X, token_policies="admin").ok()
        self.act_as(self.client().write("auth/people/login/ann", password="x").ok(200))
        if self.engine:
            self.admin.write(self.mount, type=self.engine).ok()
        self.set_up()

    def client(self, token: str | None = None) -> Client:
        return self.node.client(token).within(self.name)

    def act_as(self, login: Answer) -> None:
        self.holder, self.entity = self.client(login.auth["client_token"]), login.auth["entity_id"]

    def set_up(self) -> None:
        pass

    def configure(self, life: Life) -> None:
        """Creates or changes the role."""

    def issue(self) -> Answer:
        raise NotImplementedError

    def after_issue(self) -> None:
        """What the far end does while the credential is new."""

    def after_move(self) -> None:
        """What an operator and the client do once the mount is at `path`."""

    def works(self) -> bool:
        """Whether the far end accepts the credential."""
        raise NotImplementedError

    def renew(self) -> None:
        if self.issued.lease_id:
            self.holder.write("sys/leases/renew", lease_id=self.issued.lease_id, increment=LONG.ttl).ok(200, 400)

    def catch_up(self) -> None:
        """Waits for scheduled work that has become due."""

    def lease_prefix(self) -> str:
        return self.issued.lease_id or self.issued.asked.partition("/v1/")[2].partition("?")[0]

    def cli(self, *words: str) -> str:
        done = self.node.cli(*words, token=self.admin.token, env={"VAULT_NAMESPACE": self.name})
        assert done.returncode in (0, 2), f"{self.row}: {done.stdout}{done.stderr}"
        self.has_failed = done.returncode == 2
        return " ".join((done.stdout + done.stderr).split())


def warnings_of(answer: Answer) -> str:
    return " ".join([*answer.warnings, *answer.errors, answer.headers.get("X-Coffer-Warning", "")])


def revoke_lease(kind: Kind) -> str:
    answer = kind.admin.write(f"sys/leases/revoke-prefix/{kind.lease_prefix()}", sync=True).ok(204, 502)
    kind.has_failed = answer.status == 502
    return warnings_of(answer)


def hand_back(kind: Kind) -> str:
    return warnings_of(kind.holder.write("sys/leases/revoke", lease_id=kind.issued.lease_id).ok(204)) if kind.issued.lease_id else ""


def move_mount(kind: Kind) -> str:
    old = kind.mount.removeprefix("sys/").removeprefix("mounts/")
    answer = kind.admin.write("sys/remount", **{"from": old, "to": f"{old}2"}).ok(200, 400)
    if answer.status == 200:
        status = f"sys/remount/status/{answer.data['migration_id']}"
        wait_for("the mount has moved", lambda: kind.admin.read(status).ok(200).data["migration_info"]["status"] == "success")
        kind.path += "2"
        kind.after_move()
    return warnings_of(answer)


def delete_role(kind: Kind) -> str:
    return warnings_of(kind.admin.delete(kind.role).ok()) if kind.role else ""


@dataclasses.dataclass(frozen=True)
class Way:
    life: Life = LONG
    act: Callable[[Kind], str | None] = lambda _: None  # returns what Coffer has said
    due: int = 0  # when the credential should have ended
    renews: bool = False


WAYS = {
    "ttl": Way(SHORT, due=PAST_TTL),
    "max_ttl": Way(SHORT, due=PAST_MAX_TTL, renews=True),
    "lowered": Way(LONG, lambda kind: kind.configure(SHORT), PAST_MAX_TTL, renews=True),
    "raised": Way(SHORT, lambda kind: kind.configure(LONG), PAST_MAX_TTL, renews=True),
    "lease": Way(act=revoke_lease),
    "back": Way(act=hand_back),
    "logout": Way(act=lambda kind: warnings_of(kind.holder.write("auth/token/revoke-self").ok(204, 400))),
    "entity": Way(act=lambda kind: kind.cli("entity", "revoke", kind.entity)),
    "created": Way(act=lambda kind: kind.cli("entity", "revoke", "-created", kind.entity)),
    "role": Way(act=delete_role),
    "mount": Way(act=lambda kind: warnings_of(kind.admin.delete(kind.mount).ok(204, 400))),
    "move": Way(act=move_mount),
    "user": Way(act=lambda kind: warnings_of(kind.admin.delete(kind.user).ok(204))),
    "password": Way(act=lambda kind: warnings_of(kind.admin.write(f"{kind.user}/password", password="y").ok(204))),
}
EXPLICIT = ("lease", "entity", "created")
CONTROL = "nothing"  # shows that the far end accepts a credential which nothing has ended


class Cell:
    def __init__(self, kind: Kind, way: str) -> None:
        self.kind, self.way, self.label = kind, WAYS.get(way, Way()), f"{kind.row} ({type(kind).__name__}) / {way}"
        self.outcome = dict(zip(WAYS, TABLE["kinds"][kind.row].split(), strict=True)).get(way, CONTROL)
        self.is_explicit = way in EXPLICIT
        kind.configure(self.way.life)
        kind.issued = kind.issue().ok(200)
        kind.after_issue()
        self.said = self.way.act(kind) or ""

    @property
    def due(self) -> int:
        """What goes on is judged as late as possible, so that a late revocation is seen."""
        return self.way.due or (0 if self.outcome == "ends" or self.kind.is_short_lived else PAST_MAX_TTL)

    def has_ended(self) -> bool:
        if self.outcome != "ends" or self.kind.is_single_use:
            return not self.kind.works()
        with contextlib.suppress(WaitTimeout):
            return wait_for("it ends", lambda: not self.kind.works(), timeout=10)
        return False

    def fault(self) -> str | None:
        if self.has_ended() != (self.outcome == "ends"):
            return f"{self.label}: {'goes on' if self.outcome == 'ends' else 'ends'}, but the table has `{self.outcome}`"
        note = TABLE["notes"].get(self.outcome, {})
        if self.is_explicit and self.kind.issued.lease_id and self.outcome != "ends" and not self.kind.has_failed:
            return f"{self.label}: it has a lease and goes on, but the revocation is reported as a success"
        if self.kind.has_failed != note.get("fails", False):
            return f"{self.label}: the revocation {'fails' if self.kind.has_failed else 'succeeds'}, unlike in the table: {self.said}"
        warning = note.get("warning", "")
        return None if warning in self.said else f"{self.label}: no warning says `{warning}`: {self.said}"


class Trial:
    def __init__(self, nodes: Any, monkeypatch: pytest.MonkeyPatch) -> None:
        self.node = nodes.node(faults=True)
        self.node.start()
        self.node.ready()
        self.clocks: list[Faults] = [self.node.faults]  # a far end in another process adds its own
        self.elapsed, real_time = 0, time.time
        monkeypatch.setattr(time, "time", lambda: real_time() + self.elapsed)

    def _pass_time(self) -> None:
        self.node.process.pause()  # so that it sees all clocks move at once
        self.elapsed += STEP
        for clock in self.clocks:
            clock.shift_clock(self.elapsed)
        self.node.faults.skip(STEP)
        self.node.process.resume()
        self.node.root.write("auth/token/create", ttl=1).ok(200)  # wakes the expiry worker

    def _judge(self, cells: list[Cell], pool: ThreadPoolExecutor) -> list[str]:
        """Waiting for what ends comes first: it gives the expiry worker the time to end too much."""
        due = [cell for cell in cells if cell.due == self.elapsed]
        rounds = ([cell for cell in due if (cell.outcome == "ends") == ends] for ends in (True, False))
        return [fault for some in rounds for fault in pool.map(Cell.fault, some) if fault]

    def faults_in_table(self, kinds: Iterable[type[Kind]], **services: Any) -> list[str]:
        """Returns the cells of these kinds in which the far end disagrees with the table."""
        assert list(WAYS) == [way for part in TABLE["parts"] for way in part["ways"]]
        pairs = [(kind, way) for kind in kinds for way in (*WAYS, CONTROL)]
        with ThreadPoolExecutor(4) as pool:
            cells = list(pool.map(lambda n: Cell(pairs[n][0](self.node, f"cell{n}", services), pairs[n][1]), range(len(pairs))))
            faults = self._judge(cells, pool)
            while self.elapsed < PAST_MAX_TTL:
                self._pass_time()
                for cell in cells:
                    cell.kind.catch_up()
                    if cell.way.renews:
                        cell.kind.renew()
                faults += self._judge(cells, pool)
        return faults
