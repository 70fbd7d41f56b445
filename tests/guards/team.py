# SPDX-License-Identifier: Apache-2.0
"""A namespace on the shared server, with a secret, logins, and SSH one-time passwords as cheap leases."""
import base64
import contextlib
import itertools
import json
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

from lib.client import Answer, Client
from lib.holds import Hold, holdable
from lib.node import Node
from lib.process import wait_for
from lib.tenants import administrator

SECRET = {"password": "canary-4f1c"}
HOUR = 3600
FAILPOINTS = holdable("aws.before_activate", "aws.before_intent", "entity_sweep.before_page", "expiry.before_tokens", "expiry.before_walk",
                      "lease.before_commit_active", "realm.amid_wipe", "request.after_commit", "revoke.before", "wrap.before_keep")
# In the foreground only, or a periodic job could take a failure that was meant for the request.
FAILPOINTS["COFFER_FAILPOINTS"] += ",txn.access=foreground:countdown:txn.access,txn.write=foreground:countdown:txn.write"


def rule(path: str, capabilities: str, more: str = "") -> str:
    return f'path "{path}" {{\ncapabilities = {json.dumps(capabilities.split())}\n{more}\n}}\n'


def works(client: Client) -> bool:
    return client.read("auth/token/lookup-self").ok(200, 403).status == 200


def about(client: Client) -> dict:
    return client.read("auth/token/lookup-self").ok(200).data


def child(parent: Client, **options: object) -> Client:
    return parent.within(parent.namespace, parent.write("auth/token/create", **options).ok(200).auth["client_token"])


def lease(holder: Client) -> Answer:
    return holder.write("ssh/creds/otp", ip="127.0.0.1").ok(200)


def many(count: int, make: Callable[[Client], object], client: Client) -> None:
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(make, [client] * count))


def inline_login(role: str) -> dict[str, str]:
    parameter = base64.urlsafe_b64encode(json.dumps({"key": "role_id", "value": role}).encode()).decode().rstrip("=")
    return {"X-Vault-Inline-Auth-Path": "auth/approle/login", "X-Vault-Inline-Auth-Parameter-Role": parameter}


class Team:
    def __init__(self, node: Node, parent: Client, name: str) -> None:
        self.node, self.admin, self.policies = node, administrator(parent, name), 0
        self.name = self.admin.namespace
        self.root, self.anonymous = node.root.within(self.name), node.client().within(self.name)
        self.admin.write("sys/auth/approle", type="approle").ok()
        self.admin.write("sys/mounts/kv", type="kv").ok()
        self.admin.write("kv/a", **SECRET).ok()
        self.admin.write("sys/mounts/ssh", type="ssh", config={"default_lease_ttl": HOUR}).ok()
        self.admin.write("ssh/roles/otp", key_type="otp", default_user="u", cidr_list="127.0.0.0/8").ok()

    def client(self, token: str) -> Client:
        return self.admin.within(self.name, token)

    def policy(self, text: str) -> str:
        self.policies += 1
        self.admin.write(f"sys/policies/acl/p{self.policies}", policy=text).ok()
        return f"p{self.policies}"

    def with_policies(self, *texts: str, **options: object) -> Client:
        return child(self.admin, policies=[self.policy(text) for text in texts], **options)

    def log_in(self, role: str, **options: object) -> Client:
        options = {"role_id": role, "bind_secret_id": False, "secret_id_bound_cidrs": "127.0.0.0/8", "token_policies": "admin"} | options
        self.admin.write(f"auth/approle/role/{role}", **options).ok()
        return self.client(self.anonymous.write("auth/approle/login", role_id=role).ok(200).auth["client_token"])

    def has(self, issued: Answer) -> bool:
        return self.admin.write("sys/leases/lookup", lease_id=issued.lease_id).ok(200, 400).status == 200

    def wait_revoked(self, issued: Answer) -> None:
        wait_for("the lease is gone", lambda: not self.has(issued), every=0.01)
        self.anonymous.write("ssh/verify", otp=issued.data["key"]).refused(400)

    def wait_empty(self, prefix: str) -> None:
        wait_for(f"{prefix} has no leases", lambda: self.admin.list(f"sys/leases/lookup/{prefix}/").status == 404, timeout=30)

    def pass_time(self, seconds: int) -> None:
        self.node.faults.skip(seconds)
        child(self.admin, ttl=1)  # wakes the expiry worker


def each_failure(team: Team, place: str = "txn.access") -> Iterator[contextlib.AbstractContextManager[None]]:
    """Yields contexts; within the nth, the nth storage access fails. Stops after a context that had too few accesses to fail."""
    file, unused = team.node.folder / place, 0

    @contextlib.contextmanager
    def failing(nth: int) -> Iterator[None]:
        nonlocal unused
        file.write_bytes(bytes(nth))
        try:
            yield
        finally:
            unused = file.stat().st_size
            file.unlink()

    for nth in itertools.count(1):
        yield failing(nth)
        if unused:
            assert nth > 1, "nothing has failed"
            return


@contextlib.contextmanager
def idle(team: Team) -> Iterator[None]:
    """Pauses the expiry worker, so that only the request accesses the storage."""
    with Hold(team.node, "expiry.before_walk") as worker:
        team.pass_time(0)
        worker.wait()
        yield
