# SPDX-License-Identifier: Apache-2.0
"""What is looked at in the end, as a table: each check tells world.violated(...) what it finds.

What can be seen only while it happens is looked at then: in load.py (uses, leases) and world.py (service, crashes).
Users and leases are compared after each round, too.
"""
import collections
import re
import subprocess
import time

from lib import settings

from . import damage, plugin_mount, subscribers
from . import load as clients
from .machine import ship_audit_log
from .targets import role_of
from .world import BUILT, World

AGREE = "users and leases agree"
ACTIVE = re.compile(r"this node is active, epoch (\d+)")
RESPONSE_ID = re.compile(r'"id":\s*"([0-9a-f-]{36})"')


def linearizable(world, load):
    """Every key's history, with what all keys hold in the end."""
    session = load.session(load.seed)
    for name in load.left_registers + [register.name for register in load.registers]:
        clients.read_register(load, session, 0, name)
    load.history.close()
    checked = subprocess.run([BUILT / "chaos" / "checker", world.folder / "history.jsonl"], text=True,
                             capture_output=True, check=False)
    *faults, summary = checked.stdout.splitlines() or [checked.stderr]
    print(f"  {summary}", flush=True)
    for fault in faults or ([summary] if checked.returncode else []):
        world.violated("every key is linearizable", fault)


def nothing_lost(world, load):
    for name, folder, lines in load.ledgers:
        answer = load.admin.list(folder).ok(200, 404)
        lost = lines - set(answer.data["keys"] if answer.status == 200 else ())
        print(f"  {len(lines)} lines acknowledged in {name}", flush=True)
        assert lines, f"{name} is empty"
        if lost:
            world.violated("no acknowledged write is lost", f"{len(lost)} lines of {name}, such as {sorted(lost)[:5]}")


def written_once(world: World, load: clients.Load) -> None:
    """The lines whose outcome was unknown; the others were checked when they were acknowledged."""
    for line in load.unsure_lines:
        answer = load.admin.read(f"kv/metadata/ledger/{line}").ok(200, 404)
        if answer.status == 200:
            clients.check_written_once(load, line, answer.data["current_version"])


def leases(world, load):
    """Those that ended are gone, those that last work, and each target has a user for each lease and no other."""
    limit = time.monotonic() + (clients.LEASE_S + clients.LATE_S) * settings.PATIENCE
    ending = [one for one in load.credentials if one.ends_by < limit]
    while ending and time.monotonic() < limit:
        ending = [one for one in ending if one.works()]
        time.sleep(0.2)
    for one in load.credentials:
        clients.check_credential(load, one)
    for target in world.targets.values():
        compare_users(world, target, limit + clients.LATE_S * settings.PATIENCE)


def keys_below(root, prefix):
    answer = root.list(f"sys/leases/lookup/{prefix}").ok(200, 404)
    return [key.rstrip("/") for key in answer.data["keys"]] if answer.status == 200 else []


def live_leases(root, target):
    """Their roles. Without those that have ended: one whose request failed half-way stays on record until nothing can come of it."""
    found = collections.Counter()
    for role in keys_below(root, f"{target.mount}/creds"):
        for name in keys_below(root, f"{target.mount}/creds/{role}"):
            lease = root.write("sys/leases/lookup", lease_id=f"{target.mount}/creds/{role}/{name}")
            if lease.status == 200 and lease.data["ttl"] > 0:
                found[role] += 1
    return found


def compare_users(world, target, limit):
    while True:
        users, live = collections.Counter(map(role_of, target.users())), live_leases(world.cluster.root, target)
        if users == live or time.monotonic() > limit:
            break
        time.sleep(1)
    print(f"  {users.total()} users in {target.name}, {live.total()} leases", flush=True)
    if users != live:
        world.violated(AGREE, f"{target.name} in the end: roles with a user but no live lease {sorted(users - live)}, "
                              f"with a live lease but no user {sorted(live - users)}")


def compare_under_load(world, load, target):
    """A lease is on record for as long as its user exists, and what a client was given has both until its end. Only what was so
    both before and after the leases were listed counts. False if they could not be listed."""
    before, given = target.users(), clients.sample(load, target.credential, len(load.credentials))
    reply = load.session(load.seed).ask("LIST", f"sys/leases/lookup/{target.mount}/creds", timeout=5)
    if reply.outcome != "ok" or reply.status not in (200, 404):
        return False
    leased = {key.rstrip("/") for key in reply.json["data"]["keys"]} if reply.status == 200 else set()
    users = target.users()
    twice = [role for role, times in collections.Counter(map(role_of, before | users)).items() if times > 1]
    if twice:  # each role is asked for once
        world.violated(clients.ONCE, f"{target.name}: roles with several users: {sorted(twice)}")
    lasting = {one.name for one in given if one.ends_at > time.monotonic()}
    for what, names in (("users without a lease", {user for user in before & users if role_of(user) not in leased}),
                        ("roles whose lease is gone early", lasting - leased),
                        ("roles whose user is gone early", lasting - set(map(role_of, users)))):
        if names:
            world.violated(AGREE, f"{target.name}: {what}: {sorted(names)}")
    return True


def digests(world, _load):
    """All nodes at the same index, then all down."""
    for _ in range(3):
        world.check_alive()
        world.wait_level()
        for node in world.nodes:
            node.process.was_killed = True
            node.process.proc.kill()
        for node in world.nodes:
            node.kill()
        seen = world.take_digests()
        if len({index for index, _ in seen}) <= 1:
            break
        world.mend()  # something was still written: again
        world.cluster.wait_leader(60)
    else:
        world.violated("equal state at equal index", f"the nodes' indexes do not meet: {seen}")
    print(f"  {len(world.digests)} states compared, each node at index {seen[0][0] if seen else '?'}", flush=True)


def epochs(world, _load):
    active = collections.defaultdict(set)
    for node in world.nodes:
        for epoch in ACTIVE.findall(node.process.text()):
            active[epoch].add(node.name)
    print(f"  {len(active)} epochs", flush=True)
    for epoch, names in active.items():
        if len(names) > 1:
            world.violated("one active node in an epoch", f"in epoch {epoch} {sorted(names)} were active")


def audited(world, load):
    """Each answer that a client has is in one audit log, once; and no other answer is there twice."""
    answers = collections.Counter()
    for node in world.nodes:
        ship_audit_log(node)
        if not node.audit_file.exists():
            continue
        with open(node.audit_file, encoding="utf-8") as lines:
            answers.update(request_of(line) for line in lines if '"type":"response"' in line.replace(": ", ":"))
    print(f"  {len(answers)} answers in the audit logs", flush=True)
    twice = [request for request, times in answers.items() if times > 1]
    missing = [request for request in load.request_ids if request not in answers]
    if twice:
        world.violated("each answer is in the audit log once", f"{len(twice)} twice, such as {twice[:3]}")
    if missing:
        world.violated("each answer is in the audit log once", f"{len(missing)} not at all, such as {missing[:3]}")


def forwarded(world: World, _load: clients.Load) -> None:
    """Otherwise the history of the registers would say nothing about forwarding."""
    count = 0
    for file in (node.audit_file for node in world.nodes if node.audit_file.exists()):
        with open(file, encoding="utf-8") as lines:
            count += sum('"forwarded_from"' in line and '"kv/data/r' in line and '"type":"response"' in line for line in lines)
    print(f"  {count} operations on registers were forwarded", flush=True)
    assert count > 0 or not world.forwards, "none was forwarded"


def request_of(line):
    """Without reading all of the JSON: the request's id is the first that is a UUID after "request"."""
    found = RESPONSE_ID.search(line, line.find('"request"'))
    return found.group(1) if found else None


CHECKS = (
    ("registers and policies are linearizable", linearizable, ("coffer", "bao")),
    ("acknowledged writes are there", nothing_lost, ("coffer", "bao")),
    ("no write has happened twice", written_once, ("coffer", "bao")),
    ("events", subscribers.check, ("coffer",)),
    ("leases and users", leases, ("coffer", "bao")),
    ("the plugin's mount", plugin_mount.check_ledger, ("coffer",)),
    ("states", digests, ("coffer",)),
    ("the plugin's processes", plugin_mount.check_none_left, ("coffer",)),
    ("repairs", damage.check_repairs, ("coffer",)),
    ("epochs", epochs, ("coffer",)),
    ("audit logs", audited, ("coffer", "bao")),
    ("registers were used through standbys", forwarded, ("coffer",)),
)


def check_all(world, load, table=CHECKS):
    for name, check, servers in table:
        if world.server in servers:
            print(f"checking: {name}", flush=True)
            try:
                check(world, load)
            except AssertionError as problem:
                world.violated(name, f"cannot be checked: {problem}")
