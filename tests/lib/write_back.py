# SPDX-License-Identifier: Apache-2.0
"""Reads every object of a server, writes it back, and compares the stored records.

The routes come from the OpenAPI document, and their objects from listing. The server needs the configuration RAW.
"""
import itertools
import json
import re
from collections.abc import Iterator
from typing import Any

from .client import Client
from .tenants import records

RAW = "raw_storage_endpoint = true"

# Routes that can be read and written, but hold no role or configuration.
NOT_SETTINGS = {
    r"auth/token/lookup(-self)?|sys/wrapping/lookup|[^/]+/(creds|sts|code)/{name}|identity/oidc/provider/{name}/(authorize|userinfo)"
    r"|sys/internal/specs/openapi": "GET and POST are requests of their own",
    r"(?!sys/)[^/]+/(data/)?{path}|sys/raw/{path}|sys/storage/raft/snapshot": "data",
    r"sys/(init|replication/dr/secondary/generate-operation-token/attempt|generate-root.*|rekey.*|rotate/(root|recovery)/.*)": "a step of a ceremony",
    r"sys/(mounts|auth)/{path}|[^/]+/config/ca|[^/]+/keys/{name}|auth/[^/]+/crls/{name}": "a write brings a new mount, key or list",
    r"sys/plugins/.*": "registers a program",
    r"sys/loggers.*": "not stored",
    r"sys/storage/raft/configuration": "the members of the cluster",
}

# What a write-back may do, as "route: result". The result is "refused", or "changes", "reorders" or "stores" with a member.
# The last means that the record lacked a member, and now has the value that the read showed.
EXCEPTIONS = {
    r".*: changes (updated|modified|version|metadata_version|index|issuers-changed)": "counts or dates the write",
    r".*: stores (token_type|renewable|bind_secret_id|username_template)": "a fixed default, which applied already",
    r".*/config(/root|/client|/{name})?: changes rotated": "while rotation is off, its period starts with each write",
    r".*/config/acme: changes key": "the first write creates the key for nonces",
    r"identity/oidc/(client|role)/{name}: changes (alg|e|n|kid|kty|use|der|is_public|next_rotation)":
        "an imported key gets a private key of Coffer's when it is first needed",
    r"sys/storage/raft/autopilot/configuration: changes (dead_after|last_contact|stabilization)_ms": "stores the defaults under other names",
    r"sys/config/cors: reorders allowed_headers": "their order has no meaning",
    r".*/static-roles/{name}: changes skips_trials": "a write is the way to resume trial logins",
    r"sys/.*/tune: stores (default|max)_lease_ttl|.*/config/auto-tidy: stores revoked_safety_buffer":
        "a read shows the inherited value, as in OpenBao; writing it stops the inheritance",
    r"sys/config/ui/headers/{header}: refused": "a read has other fields than a write, as in OpenBao",
    r"identity/group/(id/{id}|name/{name}): refused": "a read lists the members of an external group, which only logins set",
    r"[^/]+/metadata/{path}: refused": "with metadata_cas_required, a write must name the version",
    r"[^/]+/config/(issuers|keys): refused": "a mount without a CA shows an empty default, which cannot be set",
    r"ssh/issuer/{issuer_ref}: refused": "an issuer without a name shows an empty one, which cannot be set",
    r"sys/(policy|policies/acl)/{name}: refused|identity/oidc/assignment/{name}: refused": "root and allow_all are built in",
    r"sys/.*/tune: refused": "sys/ and token/ are built in, and an inherited default TTL may exceed the mount's maximum",
}


def flatten(value: Any, name: str) -> Iterator[tuple[str, Any]]:
    """Leaves out empty values: a read shows those for members that a record lacks."""
    if isinstance(value, list) and any(isinstance(item, dict) for item in value):
        value = dict(enumerate(value))
    if isinstance(value, dict):
        for key, member in value.items():
            yield from flatten(member, f"{name}.{key}")
    elif value:
        yield name, value


def parse_record(name: str, text: str) -> Any:
    """In kv's metadata, 0 is short for the creator or deleter of the previous version. An import does not abbreviate."""
    record = json.loads(text)
    versions = list(record.get("versions", {}).values()) if "/meta/" in name else []
    for previous, version in itertools.pairwise(versions):
        version[3:] = [previous[at] if who == 0 else who for at, who in enumerate(version[3:], 3)]
    return record


def stored(root: Client, folders: list[str]) -> dict[str, dict[str, Any]]:
    """Returns the members of each record. The status of automatic snapshots changes by itself."""
    names = [name for folder in folders for name in records(root, folder) if not name.startswith("core/snapshot-auto/status/")]
    texts = {name: (root.read(f"sys/raw/{name}").data or {}).get("value") for name in names}
    return {name: dict(flatten(parse_record(name, text), name)) for name, text in texts.items() if text}


def folders_by_mount(root: Client) -> dict[str, list[str]]:
    mounts = root.read("sys/mounts").ok(200).data | {f"auth/{path}": row for path, row in root.read("sys/auth").ok(200).data.items()}
    of_core = {"sys/": ["core/"], "identity/": ["identity/"]}
    return {path: [f"logical/{row['uuid']}/", *of_core.get(path, [])] for path, row in mounts.items()}


def differences(before: dict[str, Any] | None, after: dict[str, Any], read: dict[str, Any]) -> Iterator[tuple[str, str]]:
    """Settings that were never written have no record. It may be created with the defaults that the read showed."""
    for name in (before or {}) | after:
        old, new, member = (before or {}).get(name), after.get(name), re.split(r"[./]", name)[-1]
        is_shown = old is None and new == read.get(member)
        if old != new and not (is_shown and before is None):
            is_reordered = isinstance(old, list) and isinstance(new, list) and sorted(old, key=repr) == sorted(new, key=repr)
            yield f"{'stores' if is_shown else 'reorders' if is_reordered else 'changes'} {member}", f"{name}: {old!r} became {new!r}"


def routes_of(root: Client) -> dict[str, str]:
    """Maps each route to write to the route at which it is read."""
    paths = {path[1:]: item for path, item in root.read("sys/internal/specs/openapi").ok(200).json["paths"].items()}
    routes = {path: path if "get" in item else path.replace("}/config", "}") for path, item in paths.items() if "post" in item}
    return {path: read_at for path, read_at in routes.items()
            if "get" in paths.get(read_at, {}) and not any(re.fullmatch(one, path) for one in NOT_SETTINGS)}


def names_in(root: Client, folder: str) -> list[str]:
    if folder in ("sys/mounts", "sys/auth", "sys/mounts/auth"):
        return [name.rstrip("/") for name in root.read(folder.replace("mounts/auth", "auth")).ok(200).data]
    if folder == "sys/config/auditing/request-headers":
        return list(root.read(folder).ok(200).data["headers"])
    answers = (root.list(one) for one in (folder, folder + "s"))
    return next(([name.rstrip("/") for name in answer.data["keys"]] for answer in answers if answer.status == 200), [])


def objects_of(root: Client, route: str, read_at: str) -> Iterator[tuple[str, str]]:
    folder, has_name, _ = route.partition("/{")
    for name in names_in(root, folder) if has_name else [""]:
        yield re.sub(r"\{\w+\}", name, route), re.sub(r"\{\w+\}", name, read_at)


class WriteBack:
    """`faults` maps "route: what changed" to the details, and `tried` has the routes that had an object."""

    def __init__(self, root: Client) -> None:
        self.root, self.folders = root, folders_by_mount(root)
        self.faults: dict[str, str] = {}
        self.tried: set[str] = set()
        for route, read_route in routes_of(root).items():
            for path, read_at in objects_of(root, route, read_route):
                self.write_back(route, path, read_at)

    def write_back(self, route: str, path: str, read_at: str) -> None:
        read = self.root.read(read_at)
        if read.status != 200:
            return
        self.tried.add(route)
        folders = next(folders for mount, folders in self.folders.items() if path.startswith(mount))
        before = stored(self.root, folders)
        answer = self.root.request("POST", path, body=read.data)
        after = stored(self.root, folders)
        changes = dict(pair for name in before | after for pair in differences(before.get(name), after.get(name, {}), read.data))
        if answer.status >= 300:
            changes["refused"] = f"{path}: {answer.errors}"
        self.faults |= {f"{route}: {name}": details for name, details in changes.items()}

    def check(self) -> None:
        unexpected = [f"{fault} ({details[:300]})" for fault, details in self.faults.items()
                      if not any(re.fullmatch(one, fault) for one in EXCEPTIONS)]
        assert not unexpected, "\n".join(unexpected)
