# SPDX-License-Identifier: Apache-2.0
"""What clients do meanwhile: a table of workers, each a loop of one step that yields the pause after it, in seconds.
They note what they were told.

An answer is "ok" (the server's word, whatever it is), "nothing" (it certainly did nothing) or "unknown".
"""
import concurrent.futures
import contextlib
import dataclasses
import functools
import itertools
import json
import math
import random
import ssl
import threading
import time
from collections.abc import Iterator

import urllib3

from lib.client import Client
from lib.damage import SECRET

from . import plugin_mount
from .go_client import GoClient
from .machine import AUDIT_FILE
from .targets import LEASE_S, Aws, Postgres

NOTHING_DONE = ("no active Vault instance found", "Vault is sealed")
UNCERTAIN = "may have been done"  # Coffer: without these words a 503 did nothing
ONCE = "no request is executed twice"
CAS_REFUSED = "check-and-set parameter did not match"
WRONG_CLOCK = "Signature expired"  # IAM, to a node whose clock is an hour off
LATE_S = 30  # after the end and after healing
USES = 5
HURRY_S = 0.4
GO_TICK_S = 0.1
GO_PAUSE_S = 0.3
READ_GATE = 'path "kv/data/gate" { capabilities = ["%s"] }'
READER = 'path "kv/data/gate" { capabilities = ["read"] }'


@dataclasses.dataclass
class Reply:
    outcome: str
    status: int = 0
    json: dict = None
    call: int = 0
    back: int = 0  # time.monotonic_ns()

    def says(self, text):
        return any(text in error for error in (self.json or {}).get("errors", []))


class Session:
    """One client: keeps to a node while that answers, follows 307, tries again what certainly did nothing."""

    def __init__(self, load, seed):
        self.load, self.world, self.choose = load, load.world, random.Random(seed)
        self.http = urllib3.PoolManager(ssl_context=ssl.create_default_context(cafile=self.world.authority.ca_file), retries=False)
        self.node = self.choose.choice(self.world.nodes)

    def ask(self, method, path, body=None, token=None, patience=3.0, timeout=1.0):
        """Answers that take longer than timeout are unknown: a client that hangs sees nothing of what it should."""
        call = time.monotonic_ns()
        until = time.monotonic() + patience
        while True:
            if self.choose.random() < 0.1:
                self.node = self.choose.choice(self.world.nodes)
            reply = self._follow(method, f"{self.node.address}/v1/{path}", body, token, timeout)
            if reply.outcome != "ok":
                self.node = self.choose.choice(self.world.nodes)
            if reply.outcome != "nothing" or time.monotonic() > until or self.load.over.is_set():
                break
            time.sleep(0.02 * self.load.slowdown)
        reply.call, reply.back = call, time.monotonic_ns()
        self.load.count(reply)
        return reply

    def headers(self, token: str | None = None) -> dict[str, str]:
        return {"X-Vault-Token": token or self.world.cluster.root_token}

    def _follow(self, method, url, body, token, timeout):
        headers = self.headers(token)
        data = None if body is None else json.dumps(body)
        try:
            for _ in range(4):
                answer = self.http.request(method, url, body=data, headers=headers, redirect=False,
                                           timeout=urllib3.Timeout(connect=1, read=timeout))
                if answer.status != 307:
                    return self._judge(answer)
                url = answer.headers["Location"]
        except (urllib3.exceptions.ConnectTimeoutError, urllib3.exceptions.NewConnectionError):
            return Reply("nothing")
        except urllib3.exceptions.HTTPError:
            return Reply("unknown")
        return Reply("nothing")

    def _judge(self, answer):
        try:
            said = json.loads(answer.data) if answer.data else {}
        except ValueError:
            return Reply("unknown", answer.status)
        reply = Reply("ok", answer.status, said)
        if answer.status >= 500:
            reply.outcome = "nothing" if self._did_nothing(reply) else "unknown"
        return reply

    def _did_nothing(self, reply):
        if self.world.server == "coffer":
            return reply.status == 503 and not reply.says(UNCERTAIN)
        return any(map(reply.says, NOTHING_DONE))


class Load:
    def __init__(self, world, seed, slowdown=1.0, workers=None):
        self.world, self.seed, self.slowdown = world, seed, slowdown
        self.hurry_until = 0.0
        self.over, self.lock = threading.Event(), threading.Lock()
        self.ids = itertools.count(1)
        self.history = open(world.folder / "history.jsonl", "w", encoding="utf-8")
        self.statuses, self.request_ids = {}, set()
        self.registers = [Register(f"r{number}-0") for number in range(5)]
        self.left_registers, self.subscribers = [], []
        self.ledger, self.go_ledger, self.credentials = set(), set(), []
        self.ledgers = [("the ledger", "kv/metadata/ledger", self.ledger), ("the Go clients' ledger", "go", self.go_ledger)]
        self.unsure_lines = set()  # of the ledger
        self.plugin_ledger, self.plugin_refused = set(), set()
        workers = workers or WORKERS[world.server]
        self.turns = [threading.Lock() for _ in workers]  # each worker's own, for a step
        self.threads = [threading.Thread(target=self._work, args=(worker, number), daemon=True)
                        for number, worker in enumerate(workers)]
        world.load = self

    def session(self, seed: int) -> Session:
        return Session(self, seed)

    @property
    def admin(self) -> Client:
        """At the active node, in the clients' namespace."""
        return self.world.cluster.root

    def prepare(self):
        root = self.world.cluster.root
        root.write("sys/mounts/kv", type="kv", options={"version": "2"}).ok()
        while root.write("kv/data/gate", data={"open": "yes"}).status not in (200, 204):
            time.sleep(0.1)  # OpenBao: the engine is still being set up
        root.write("sys/mounts/go", type="kv").ok()
        root.write("go/secret", **SECRET).ok()
        root.write("sys/audit/file", type="file", options={"file_path": f"data/{AUDIT_FILE}"}).ok()
        root.write("sys/policies/acl/reader", policy=READER).ok()
        for target in self.world.targets.values():
            target.configure(root)
        if self.world.server == "coffer":
            plugin_mount.prepare(root)

    def start(self):
        for thread in self.threads:
            thread.start()

    def stop(self):
        self.over.set()
        for thread in self.threads:
            thread.join()

    @contextlib.contextmanager
    def held(self):
        """Nobody asks for anything, and nobody waits for an answer."""
        with contextlib.ExitStack() as stack:
            for turn in self.turns:
                stack.enter_context(turn)
            yield

    def hurry(self) -> None:
        """The Go clients write without pauses for a moment: a second redirect needs a request amid a change of leader."""
        self.hurry_until = time.monotonic() + HURRY_S
        time.sleep(GO_TICK_S)

    def _work(self, worker, number):
        session = self.session(self.seed * 1000 + number)
        steps = worker(self, session, number)
        try:
            while not self.over.is_set():
                with self.turns[number]:
                    pause = next(steps)
                time.sleep(pause * self.slowdown)  # even with 0, whoever waits for the turn gets it
        except Exception as problem:  # whatever it is: a check that has ended must not look like one that found nothing
            self.world.violated("the suite itself works", f"{worker.__name__}: {problem!r}")

    # ---- What is kept ----

    def count(self, reply):
        what = f"{reply.status} {reply.outcome}" if reply.status else reply.outcome
        with self.lock:
            self.statuses[what] = self.statuses.get(what, 0) + 1
            if reply.outcome == "ok" and (reply.json or {}).get("request_id"):
                self.request_ids.add(reply.json["request_id"])

    def record(self, key, client, kind, reply, **more):
        """An operation of the history: checker/main.go says what it means."""
        operation = {"key": key, "client": client, "kind": kind, "call": reply.call, "return": reply.back, **more}
        operation.setdefault("outcome", "ok" if reply.outcome == "ok" else "unknown")
        with self.lock:
            self.history.write(json.dumps(operation) + "\n")

    def odd(self, what, reply):
        self.world.violated("answers are as the API has them", f"{what}: {reply.status} {str(reply.json)[:300]}")

    def leave_register(self, register):
        """Each unknown outcome doubles what the checker has to think of, so that after a few another key is used."""
        with self.lock:
            if register in self.registers:
                self.left_registers.append(register.name)
                name, number = register.name.split("-")
                self.registers[self.registers.index(register)] = Register(f"{name}-{int(number) + 1}")


# ---- kv v2: registers with check-and-set ----

@dataclasses.dataclass(eq=False)
class Register:
    name: str
    version: int = 0  # the last that anybody saw
    unknown: int = 0
    operations: int = 0


def read_register(load, session, number, name):
    reply = session.ask("GET", f"kv/data/{name}")
    if reply.outcome != "ok":
        return None
    found = (reply.json.get("data") or {}) if reply.status == 200 else {}
    if reply.status not in (200, 404):
        load.odd("reading a register", reply)
        return None
    version = found["metadata"]["version"] if found else 0
    load.record(name, number, "read", reply, value=found["data"]["x"] if found else "", version=version)
    return version


def write_register(load, session, number, register, expected):
    """With expected, the version that must be there; with None, on top of whatever is."""
    value = str(next(load.ids))
    options = {} if expected is None else {"options": {"cas": expected}}
    reply = session.ask("POST", f"kv/data/{register.name}", {"data": {"x": value}, **options})

    def record(**more):
        what = {"kind": "put"} if expected is None else {"kind": "cas", "expected": expected}
        load.record(register.name, number, reply=reply, value=value, **what, **more)
    if reply.outcome == "nothing":
        return
    if reply.outcome == "unknown":
        register.unknown += 1
        record(version=-1)
        session.ask("GET", "kv/data/gate")  # not one unknown outcome after the other while nobody serves
    elif reply.status == 200:
        version = reply.json["data"]["version"]
        register.version = max(register.version, version)
        record(version=version)
    elif reply.status == 400 and reply.says(CAS_REFUSED):
        record(outcome="refused")
    else:
        load.odd("writing a register", reply)


def use_registers(load, session, number):
    while True:
        register = session.choose.choice(load.registers)
        what = session.choose.random()
        if what < 0.5:
            register.version = max(register.version, read_register(load, session, number, register.name) or 0)
        elif what < 0.9:
            # Now and then on top of a version that is not there.
            write_register(load, session, number, register, register.version + (session.choose.random() < 0.1))
        else:
            write_register(load, session, number, register, None)
        register.operations += 1
        if register.unknown >= 3 or register.operations > 600:
            load.leave_register(register)
        yield 0.01


# ---- kv v2: a ledger, in which each line is written once ----

def keep_ledger(load, session, _number):
    while True:
        line = str(next(load.ids))
        reply = session.ask("POST", f"kv/data/ledger/{line}", {"data": {"line": line}})
        if reply.outcome == "ok" and reply.status == 200:
            load.ledger.add(line)
            check_written_once(load, line, reply.json["data"]["version"])
        elif reply.outcome == "unknown":
            load.unsure_lines.add(line)
        elif reply.outcome == "ok":
            load.odd("writing into the ledger", reply)
        yield 0.05


def check_written_once(load: Load, line: str, version: int) -> None:
    if version != 1:
        load.world.violated(ONCE, f"line {line} of the ledger has {version} versions")


def keep_ledger_in_go(load: Load, session: Session, _number: int) -> Iterator[float]:
    """Whatever the library reports as written counts. It begins at any node, and follows redirects in its own way."""
    client, due = GoClient(load.world.authority.ca_file, load.world.cluster.root_token), 0.0
    while True:
        now = time.monotonic()
        if now >= due or now < load.hurry_until:
            line, due = str(next(load.ids)), now + GO_PAUSE_S * load.slowdown
            if client.write(session.choose.choice(load.world.nodes).address, f"go/{line}"):
                load.go_ledger.add(line)
        yield 0 if now < load.hurry_until else GO_TICK_S / load.slowdown


def read_secret(load: Load, session: Session, _number: int) -> Iterator[float]:
    """The one in which bits are flipped (damage.py)."""
    while True:
        reply = session.ask("GET", "go/secret")
        if reply.outcome == "ok" and reply.json.get("data") != SECRET:
            load.world.violated("damage is never served", f"{reply.status} {str(reply.json)[:200]}")
        yield 0.05


# ---- Policies: a token may read, or may not ----

def change_policies(load, session, number):
    for name in itertools.count():
        policy, key = f"gate-{name}", f"policy gate-{name}"
        first = session.ask("POST", f"sys/policies/acl/{policy}", {"policy": READ_GATE % "deny"})
        made = session.ask("POST", "auth/token/create", {"policies": [policy], "no_default_policy": True})
        if first.outcome != "ok" or made.status != 200:
            yield 0
            continue
        load.record(key, number, "put", first, value="deny", version=-1)
        token, told = made.json["auth"]["client_token"], "ok"
        for turn in range(60):
            if turn % 4 == 0:
                told = change_policy(load, session, number, policy, allow=turn % 8 == 0)
            else:
                check_policy(load, session, number, key, token)
            yield 0.03
            if told == "unknown":
                break


def change_policy(load, session, number, policy, allow):
    reply = session.ask("POST", f"sys/policies/acl/{policy}", {"policy": READ_GATE % ("read" if allow else "deny")})
    if reply.outcome != "nothing":
        load.record(f"policy {policy}", number, "put", reply, value="allow" if allow else "deny", version=-1)
    return reply.outcome


def check_policy(load, session, number, key, token):
    reply = session.ask("GET", "kv/data/gate", token=token)
    if reply.outcome == "ok" and reply.status in (200, 403):
        load.record(key, number, "read", reply, value="allow" if reply.status == 200 else "deny", version=-1)
    elif reply.outcome == "ok":
        load.odd("a token with a policy", reply)


# ---- Tokens with a number of uses ----

def use_up_tokens(load, session, _number):
    helpers = [load.session(load.seed * 1000 + 500 + helper) for helper in range(3)]
    with concurrent.futures.ThreadPoolExecutor(len(helpers)) as pool:
        while True:
            made = session.ask("POST", "auth/token/create",
                               {"policies": ["reader"], "num_uses": USES, "no_default_policy": True})
            if made.status == 200:
                token = made.json["auth"]["client_token"]
                used = sum(pool.map(lambda helper, token=token: spend(helper, token), helpers))
                if used > USES:
                    load.world.violated("a token is used no more often than it may", f"{used} times instead of {USES}")
            yield 0.1


def spend(helper, token):
    """How often it worked; of three helpers, more often than it may."""
    return sum(helper.ask("GET", "kv/data/gate", token=token, patience=1).status == 200 for _ in range(USES - 2))


# ---- Leases: IAM users, database users, and tokens that end ----

@dataclasses.dataclass(eq=False)
class Credential:
    what: str
    name: str
    works: object  # works() → True, False, or None when nobody can say now
    ends_at: float  # time.monotonic(), at the earliest
    ends_by: float  # and at the latest: infinite, when a renewal's outcome is unknown


def ask_for_keys(load, session, _number):
    return ask_for_users(load, session, load.world.targets[Aws])


def ask_for_logins(load, session, _number):
    return ask_for_users(load, session, load.world.targets[Postgres])


def ask_for_users(load, session, target):
    while True:
        role = f"r{next(load.ids)}"
        reply = session.ask("POST", f"{target.mount}/roles/{role}", target.role)
        if reply.outcome == "ok" and reply.status < 300:
            ask_for_user(load, session, target, role)
        elif reply.outcome == "ok":
            load.odd("writing a role", reply)
        yield 0.7


def ask_for_user(load, session, target, role):
    """One in ten is kept until tomorrow."""
    asked = time.monotonic()
    reply = session.ask("GET", f"{target.mount}/creds/{role}", timeout=5)  # with several calls to the target
    if reply.outcome == "ok" and reply.status == 200:
        duration = reply.json["lease_duration"]
        ends = asked + duration, time.monotonic() + duration
        if session.choose.random() < 0.1:
            ends = lengthen(session, reply.json["lease_id"], ends)
        note_credential(load, Credential(target.credential, role, functools.partial(target.works, reply.json["data"]), *ends))
    elif reply.outcome == "ok" and not reply.says(WRONG_CLOCK):
        load.odd(f"asking for a user in {target.name}", reply)


def lengthen(session, lease_id, ends):
    """Until tomorrow."""
    asked = time.monotonic()
    reply = session.ask("PUT", "sys/leases/renew", {"lease_id": lease_id, "increment": "24h"}, timeout=5)
    if reply.status == 200 and reply.outcome == "ok":
        return asked + reply.json["lease_duration"], time.monotonic() + reply.json["lease_duration"]
    return (ends[0], math.inf) if reply.outcome == "unknown" else ends


def ask_for_tokens(load, session, number):
    checker = load.session(load.seed * 1000 + 900 + number)

    def check(token):
        reply = checker.ask("GET", "auth/token/lookup-self", token=token)
        return {200: True, 403: False}.get(reply.status) if reply.outcome == "ok" else None
    while True:
        asked = time.monotonic()
        reply = session.ask("POST", "auth/token/create", {"ttl": f"{LEASE_S}s"})
        if reply.outcome == "ok" and reply.status == 200:
            auth = reply.json["auth"]
            note_credential(load, Credential("token", auth["accessor"], lambda token=auth["client_token"]: check(token),
                                             asked + auth["lease_duration"], time.monotonic() + auth["lease_duration"]))
        for credential in sample(load, "token", 3):
            check_credential(load, credential)
        yield 0.5


def check_keys(load, _session, _number):
    while True:
        for credential in sample(load, Aws.credential, 3):
            check_credential(load, credential)
        yield 0.2


def check_logins(load, _session, _number):
    while True:
        for credential in sample(load, Postgres.credential, 1):  # each takes a process and a password hash
            check_credential(load, credential)
        yield 0.5


def note_credential(load, credential):
    with load.lock:
        load.credentials.append(credential)


def sample(load, what, count):
    with load.lock:
        mine = [credential for credential in load.credentials if credential.what == what]
        return random.sample(mine, min(count, len(mine)))


def check_credential(load, credential):
    """It works until its end, and no longer than some seconds after that in which all was well."""
    asked, works, now = time.monotonic(), credential.works(), time.monotonic()
    if works is None:
        return
    if not works:
        if now < credential.ends_at:
            load.world.violated("no lease is revoked early", f"{credential.what} {credential.name} is dead "
                                f"{credential.ends_at - now:.1f} s before its end")
        with load.lock:
            load.credentials.remove(credential)
    elif asked > credential.ends_by and load.world.calm_since(credential.ends_by) > LATE_S:
        load.world.violated("no lease is revoked late", f"{credential.what} {credential.name} still works "
                            f"{now - credential.ends_by:.1f} s after its end")
        credential.ends_by = math.inf  # once is enough: repeats would push other violations out of the report


COMMON = (use_registers, use_registers, use_registers, use_registers, keep_ledger, change_policies, use_up_tokens,
          ask_for_tokens, read_secret, keep_ledger_in_go, keep_ledger_in_go, keep_ledger_in_go)
WITH_TARGETS = (ask_for_keys, ask_for_keys, check_keys, ask_for_logins, ask_for_logins, check_logins, plugin_mount.keep_plugin_ledger)
WORKERS = {"coffer": COMMON + WITH_TARGETS, "bao": COMMON}
