# SPDX-License-Identifier: Apache-2.0
"""Finding the entity that holds a credential, and revoking an entity. The tests with real targets are in tests/cluster."""
import json
import pathlib
import re
import shlex
import subprocess
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from urllib.parse import urlencode

import pytest

from lib import released, settings
from lib.client import Answer, Client
from lib.holds import Hold, holdable
from lib.incident import ALLOW_EC2, on_call_policy
from lib.node import Node
from lib.process import wait_for
from lib.strict_iam import StrictIam
from lib.tenants import ADMIN, below, create_sealable
from lib.terminal import Terminal

pytestmark = pytest.mark.coffer_only


class Tenant:
    """A namespace with AppRole logins, and SSH one-time passwords as cheap leases."""

    def __init__(self, node: Node, parent: Client, name: str, exists: bool = False) -> None:
        if not exists:
            parent.write(f"sys/namespaces/{name}").ok()
        self.node, self.root = node, below(parent, name)
        self.root.write("sys/policies/acl/admin", policy=ADMIN).ok()
        self.root.write("sys/auth/approle", type="approle").ok()
        self.root.write("sys/mounts/ssh", type="ssh").ok()
        self.root.write("ssh/roles/otp", key_type="otp", default_user="u", cidr_list="127.0.0.0/8").ok()

    def client(self, token: str) -> Client:
        return self.root.within(self.root.namespace, token)

    def log_in(self, name: str, token_type: str = "service") -> Client:
        self.root.write(f"auth/approle/role/{name}", role_id=name, token_policies="admin", token_type=token_type).ok()
        secret_id = self.root.write(f"auth/approle/role/{name}/secret-id").data["secret_id"]
        return self.client(self.root.write("auth/approle/login", role_id=name, secret_id=secret_id).ok(200).auth["client_token"])

    def with_policy(self, policy: str) -> Client:
        self.root.write("sys/policies/acl/own", policy=policy).ok()
        return self.client(self.root.write("auth/token/create-orphan", policies=["own"]).ok(200).auth["client_token"])

    def lease(self, holder: Client) -> str:
        return self.client(holder.token).write("ssh/creds/otp", ip="127.0.0.1").ok(200).lease_id

    def has(self, lease_id: str) -> bool:
        return self.root.write("sys/leases/lookup", lease_id=lease_id).status == 200

    def cli(self, *words: str, token: str | None = None, **options: Any) -> subprocess.CompletedProcess[str]:
        return self.node.cli(*words, token=token or self.root.token, env={"VAULT_NAMESPACE": self.root.namespace}, **options)

    def revoke(self, *words: str) -> list[str]:
        done = self.cli("entity", "revoke", "-format=json", *words)
        assert done.returncode == 0, done.stderr
        return sorted(f"{one['outcome']} {one['type']}" for one in json.loads(done.stdout)["credentials"])

    def enable_pki(self) -> None:
        self.root.write("sys/mounts/pki", type="pki").ok()
        self.root.write("pki/root/generate/internal", common_name="Root", key_type="ec").ok()
        self.root.write("pki/roles/web", allow_any_name=True, key_type="ec", ttl="1h").ok()


@pytest.fixture
def team(server: Node, unique: str) -> Tenant:
    return Tenant(server, server.root, unique)


def entity_of(client: Client) -> str:
    return client.read("auth/token/lookup-self").ok(200).data["entity_id"]


def works(client: Client) -> bool:
    return client.read("auth/token/lookup-self").ok(200, 403).status == 200


def find(client: Client, value: str) -> list[dict]:
    return client.write("sys/leases/find", value=value).ok(200).data["credentials"]


# ---- Revoking an entity ----

@pytest.mark.sanitized
def test_a_dry_run_lists_what_the_revocation_then_ends(team: Tenant) -> None:
    ann, batch, bob = team.log_in("ann"), team.log_in("ann", "batch"), team.log_in("bob")
    child = team.client(ann.write("auth/token/create").auth["client_token"])
    leases = {holder: team.lease(holder) for holder in (ann, batch, child, bob)}
    assert team.revoke("-dry-run", "ann") == ["would_revoke lease"] * 3 + ["would_revoke token"] * 2
    assert all(works(holder) and team.has(lease) for holder, lease in leases.items())
    assert team.revoke("ann") == ["revoked lease"] * 3 + ["revoked token"] * 2
    assert [(works(holder), team.has(lease)) for holder, lease in leases.items()] == [(False, False)] * 3 + [(True, True)]
    assert "Revoked 0 credentials" in team.cli("entity", "revoke", "ann").stdout


def test_the_command_locks_the_entity_out_before_it_searches(team: Tenant) -> None:
    ann = team.log_in("ann", "batch")
    with ThreadPoolExecutor(8) as pool:
        lease, *_ = pool.map(team.lease, [ann] * 251)
    first_page_only = team.with_policy("""
        path "identity/entity/id/+/revoke" { capabilities = ["update", "sudo"] }
        path "identity/entity/id/+/credentials" {
            capabilities = ["read", "sudo"]
            denied_parameters = {cursor = []}
        }""")
    done = team.cli("entity", "revoke", entity_of(ann), token=first_page_only.token)
    assert done.returncode == 2 and "The revocation continues" in done.stderr and not works(ann)
    wait_for("the lease is gone", lambda: not team.has(lease))


@pytest.mark.sanitized
def test_a_delayed_revocation_ends_tokens_at_once_and_leases_without_a_further_request(team: Tenant) -> None:
    ann = team.log_in("ann")
    lease, path = team.lease(ann), f"identity/entity/id/{entity_of(ann)}/revoke"
    team.root.write(path, delay="61s").refused(400, "delay")
    for _ in range(2):
        team.root.write(path, delay="1s").ok(202)
        assert not works(ann)
    wait_for("the lease is gone", lambda: not team.has(lease))


def test_enabling_the_entity_before_the_sweep_revives_nothing_and_loses_nothing_new(nodes: Any, tmp_path: pathlib.Path) -> None:
    gate = tmp_path / "gate"
    node = nodes.node(env={"COFFER_FAILPOINTS": f"entity_sweep.before_page=hold:{gate}"})
    node.start()
    team = Tenant(node, node.ready().root, "team")
    old = [team.log_in("ann"), team.log_in("ann", "batch")]
    old_lease, path = team.lease(old[1]), f"identity/entity/id/{entity_of(old[0])}"
    gate.touch()
    team.root.write(f"{path}/revoke").ok(202)
    team.root.write(path, disabled=False).ok()
    new = [team.log_in("ann"), team.log_in("ann", "batch")]
    new_leases = [team.lease(holder) for holder in new]
    assert not any(map(works, old))
    gate.unlink()
    wait_for("the old lease is gone", lambda: not team.has(old_lease))
    assert all(map(works, new)) and all(map(team.has, new_leases))
    team.root.write("auth/token/lookup", token=old[1].token).refused(403)


@pytest.mark.parametrize("role", ["user", "session"])
def test_a_credential_that_is_being_created_is_not_handed_out(team: Tenant, role: str) -> None:
    with StrictIam(latency=0, visible_within=0) as iam, ThreadPoolExecutor() as pool:
        team.root.write("sys/mounts/aws", type="aws").ok()
        team.root.write("aws/config/root", **iam.root_config()).ok()
        team.root.write("aws/roles/user", credential_type="iam_user", policy_document=ALLOW_EC2).ok()
        team.root.write("aws/roles/session", credential_type="assumed_role", role_arns=iam.roles.add("r", ALLOW_EC2).arn).ok()
        ann = team.log_in("ann", "batch")
        with iam.hanging():
            asked = pool.submit(ann.read, f"aws/creds/{role}")
            wait_for("AWS is called", lambda: iam.connections)
            team.root.write(f"identity/entity/id/{entity_of(ann)}/revoke").ok(202)
        assert asked.result().data is None
        wait_for("no key works", lambda: not iam.live_keys(), timeout=60)


def test_merging_neither_hides_credentials_nor_revives_them(team: Tenant) -> None:
    def merge(entity: str) -> str:
        into = team.root.write("identity/entity").data["id"]
        team.root.write("identity/entity/merge", from_entity_ids=[entity], to_entity_id=into).ok()
        return into
    ann = team.log_in("ann", "batch")
    lease, first = team.lease(ann), entity_of(ann)
    second = merge(first)
    assert find(team.root, lease)[0]["holder"]["entity_id"] == second
    team.root.write(f"identity/entity/id/{first}/revoke").refused(400, f"merged into {second}")
    assert team.revoke(second) == ["revoked lease"]
    merge(second)
    assert not works(ann) and works(team.log_in("ann"))


DELETIONS: dict[str, Callable[[Client, str], Answer]] = {
    "by ID": lambda admin, entity: admin.delete(f"identity/entity/id/{entity}"),
    "by name": lambda admin, entity: admin.delete(f"identity/entity/name/{admin.read(f'identity/entity/id/{entity}').data['name']}"),
    "in a batch": lambda admin, entity: admin.write("identity/entity/batch-delete", entity_ids=["none", admin.write("identity/entity").data["id"], entity]),
}


def wait_for_no_tokens(team: Tenant) -> None:
    """A sweep takes tokens last, so it has seen all leases by then."""
    wait_for("no token of a login is left", lambda: team.root.list("sys/leases/lookup/auth/approle/login/").status == 404)


@pytest.mark.sanitized
@pytest.mark.parametrize("how", DELETIONS)
def test_deleting_an_entity_ends_the_leases_of_all_its_tokens_and_no_others(team: Tenant, how: str) -> None:
    ann, batch, merged, bob = team.log_in("ann"), team.log_in("ann", "batch"), team.log_in("smith"), team.log_in("bob", "batch")
    team.root.write("auth/token/roles/as", allowed_entity_aliases="*").ok()
    child, orphan = (team.client(ann.write(f"auth/token/{path}", **body).ok(200).auth["client_token"])
                     for path, body in [("create/as", {"entity_alias": "service"}), ("create-orphan", {})])
    hers, others = [team.lease(one) for one in (ann, batch, merged, child)], [team.lease(one) for one in (bob, orphan)]
    former = entity_of(merged)
    team.root.delete(f"identity/entity-alias/id/{team.root.read(f'identity/entity/id/{former}').data['aliases'][0]['id']}").ok()
    team.root.write("identity/entity/merge", from_entity_ids=[former], to_entity_id=entity_of(ann)).ok()
    assert all(map(team.has, hers))
    DELETIONS[how](team.root, entity_of(ann)).ok(204)
    wait_for("her leases are gone", lambda: not any(map(team.has, hers)))
    wait_for_no_tokens(team)
    assert all(map(team.has, others)) and [works(one) for one in (child, orphan, bob)] == [False, True, True]


def test_deleting_an_entity_warns_that_its_leases_stay_while_a_node_runs_the_previous_release(nodes: Any) -> None:
    cluster = nodes.cluster(2, binary=released.binary(released.PREVIOUS))
    current = cluster.add_node("node3", binary=settings.coffer_bin())
    cluster.ready().hand_over(current)
    team = Tenant(current, current.root, "team")
    ann = team.log_in("ann")
    lease, entity = team.lease(ann), entity_of(ann)
    assert "entity revoke" in team.root.delete(f"identity/entity/id/{entity}").ok(204).headers["X-Coffer-Warning"]
    assert team.has(lease) and team.revoke(entity) == ["revoked lease", "revoked token"]


def test_a_lease_that_outlives_its_token_outlives_its_deleted_entity_and_can_be_revoked(team: Tenant) -> None:
    team.enable_pki()
    team.root.write("pki/roles/job", allow_any_name=True, key_type="ec", generate_lease=True, outlives_token=True, max_ttl="1h").ok()
    ann = team.log_in("ann")
    lease, entity = ann.write("pki/issue/job", common_name="a").ok(200).lease_id, entity_of(ann)
    team.root.delete(f"identity/entity/id/{entity}").ok()
    wait_for_no_tokens(team)
    assert team.revoke(find(team.root, lease)[0]["holder"]["entity_id"]) == ["revoked lease"]
    assert not team.has(lease) and team.revoke(entity) == []
    assert "Nothing was revoked" in team.cli("entity", "revoke", "00000000" + entity[8:]).stderr


@pytest.mark.sanitized
def test_what_an_entity_created_is_revoked_only_on_request(team: Tenant) -> None:
    team.enable_pki()
    ann = team.log_in("ann")
    orphan = team.client(ann.write("auth/token/create-orphan").auth["client_token"])
    second, batch = (team.client(orphan.write("auth/token/create-orphan", type=kind).auth["client_token"]) for kind in ("service", "batch"))
    team.root.write("auth/approle/role/app", role_id="app").ok()
    secret_ids = [maker.write("auth/approle/role/app/secret-id").data["secret_id"] for maker in (second, team.root)]
    serial, lease = ann.write("pki/issue/web", common_name="a").data["serial_number"], team.lease(batch)

    def alive() -> list[bool]:
        return [*map(works, (orphan, second, batch)), team.has(lease), not team.root.read(f"pki/cert/{serial}").data["revocation_time"],
                *(team.root.write("auth/approle/login", role_id="app", secret_id=one).status == 200 for one in secret_ids)]
    kinds = ["certificate", "lease", "secret_id", "token", "token"]
    assert team.revoke("ann") == [*(f"kept {kind}" for kind in kinds), "revoked token"] and all(alive())
    assert team.revoke("-created", "ann") == [f"revoked {kind}" for kind in kinds] and alive() == [False] * 6 + [True]
    assert b"approle" not in team.root.read(f"pki/cert/{serial}").raw


def test_child_namespaces_are_covered_over_several_pages_and_a_sealed_one_is_named(server: Node, team: Tenant) -> None:
    share = create_sealable(team.root, "vault")
    child, sealed, ann = Tenant(server, team.root, "child"), Tenant(server, team.root, "vault", exists=True), team.log_in("ann", "batch")
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda tenant: tenant.lease(ann), [child] * 260 + [team, sealed]))
    team.root.write("sys/namespaces/vault/seal").ok()
    done = team.cli("entity", "revoke", "ann")
    assert done.returncode == 2 and "Revoked 261 credentials" in done.stdout and "vault/ is sealed" in done.stderr
    team.root.write("sys/namespaces/vault/unseal", key=share).ok()
    assert team.revoke("ann") == ["revoked lease"]
    sealed.lease(sealed.log_in("bob"))
    assert sealed.revoke("bob") == ["revoked lease", "revoked token"]
    assert [tenant.root.list("sys/leases/lookup/ssh").status for tenant in (team, child, sealed)] == [404] * 3


def test_a_name_that_matches_two_entities_or_none_revokes_nothing(team: Tenant) -> None:
    ann = team.log_in("ann")
    team.root.write("identity/entity", name="ann").ok()
    for name in ("ann", "nobody"):
        done = team.cli("entity", "revoke", name)
        assert done.returncode == 2 and "Nothing was revoked" in done.stderr
    assert team.cli("entity", "revoke", "\udcff").returncode != 0 and works(ann)
    assert team.cli("entity", "revoke", "-detach", "-mount=approle", "ann").returncode == 0 and not works(ann)


@pytest.mark.sanitized
def test_a_chain_of_entity_aliases_does_not_hide_who_began_it(team: Tenant) -> None:
    team.root.write("auth/token/roles/as", allowed_entity_aliases="*", orphan=True).ok()
    chain = [team.log_in("ann")]
    for number in range(10):
        chain.append(team.client(chain[-1].write("auth/token/create/as", entity_alias=f"service{number}").ok(200).auth["client_token"]))
    chain += [team.client(chain[-1].write("auth/token/create-orphan", type=kind).auth["client_token"]) for kind in ("service", "batch")]
    assert team.revoke("ann") == ["kept token"] * 11 + ["revoked token"] and all(map(works, chain[1:]))
    assert team.revoke("-created", "ann") == ["revoked token"] * 11 and not any(map(works, chain))


@pytest.mark.sanitized
def test_the_secret_ids_that_it_logs_in_with_are_listed_and_destroyed_on_request(team: Tenant) -> None:
    for name in ("app", "app", "app", "other"):
        team.log_in(name)
    report = team.cli("entity", "revoke", "app").stdout
    assert report.count("secret-id-accessor/destroy") == 3
    assert team.cli("write", *shlex.split(report.split("    coffer write ")[1].splitlines()[0])).returncode == 0
    refused = team.cli("entity", "revoke", "-secret-ids", "app", token=team.with_policy('path "identity/*" { capabilities = ["read", "update", "sudo"] }').token)
    assert refused.returncode == 2 and refused.stdout.count("secret-id-accessor/destroy") == 2
    assert team.revoke("-secret-ids", "-dry-run", "app") == ["would_revoke secret_id"] * 2
    assert team.revoke("-secret-ids", "app") == ["revoked secret_id"] * 2
    assert [team.root.list(f"auth/approle/role/{name}/secret-id").status for name in ("app", "other")] == [404, 200]


@pytest.mark.sanitized
def test_logins_with_a_secret_id_that_it_created_are_listed_and_stay(team: Tenant) -> None:
    def log_in(creator: Client, role: str, token_type: str) -> Client:
        team.root.write(f"auth/approle/role/{role}", role_id=role, token_policies="admin", token_type=token_type).ok()
        secret_id = creator.write(f"auth/approle/role/{role}/secret-id", num_uses=1).data["secret_id"]
        return team.client(team.root.write("auth/approle/login", role_id=role, secret_id=secret_id).auth["client_token"])
    eve, _ = team.log_in("eve"), team.log_in("ci")
    entity, ci = entity_of(eve), log_in(eve, "ci", "service")
    child = team.client(ci.write("auth/token/create").auth["client_token"])
    lease = team.lease(log_in(child, "next", "batch"))
    unused = child.write("auth/approle/role/next/secret-id").data["secret_id_accessor"]
    done = team.cli("entity", "revoke", "-created", "-secret-ids", "eve")
    assert "approle, role ci" in done.stdout
    assert re.search(rf"(?s)\d\. From logins with a secret ID or certificate that this entity created \(4\):\n.*{lease}.*\n\n-created does not", done.stdout)
    expected = {lease, unused, *(token.read("auth/token/lookup-self").ok(200).data["accessor"] for token in (ci, child))}
    assert done.returncode == 0 and all(one in done.stdout for one in expected) and team.has(lease)
    assert {one["id"] for one in team.root.read(f"identity/entity/id/{entity}/credentials").data["secret_id_logins"]} == expected


def test_what_it_created_is_named_and_one_of_it_is_revoked_with_the_listed_permissions(team: Tenant) -> None:
    team.enable_pki()
    ann, on_call = team.log_in("ann"), team.with_policy(on_call_policy()).token
    serials = [ann.write("pki/issue/web", common_name=name).data["serial_number"] for name in ("vpn.ann.test", "www.shop.test")]
    team.root.write("auth/approle/role/billing").ok()
    ann.write("auth/approle/role/billing/secret-id").ok()
    for name in ["worker"] * 60 + ["jenkins"]:
        ann.write("auth/token/create-orphan", display_name=name).ok()
    report = team.cli("entity", "revoke", "ann", token=on_call).stdout
    assert report.startswith("To do for ann at ") and len(report.splitlines()) <= 40
    assert all(name in report for name in ("www.shop.test", "role billing", "token-jenkins"))
    found = team.cli("lease", "find", report.partition("vpn.ann.test")[2].split()[0], token=on_call).stdout
    assert "vpn.ann.test" in found and team.cli(*shlex.split(found.split("    coffer ")[1].splitlines()[0]), token=on_call).returncode == 0
    assert [team.root.read(f"pki/cert/{serial}").data["revocation_time"] > 0 for serial in serials] == [True, False]


# ---- Finding ----

@pytest.mark.sanitized
def test_a_secret_id_of_a_role_without_logins_is_found_and_destroyed_with_the_listed_permissions(team: Tenant) -> None:
    on_call = team.with_policy(on_call_policy()).token
    team.log_in("another")
    team.root.write("auth/approle/role/ci", role_id="ci").ok()
    leaked, other = (team.root.write("auth/approle/role/CI/secret-id").data["secret_id"] for _ in range(2))
    found = team.cli("lease", "find", leaked, token=on_call).stdout
    assert leaked not in found and team.cli(*shlex.split(found.split("    coffer ")[1].splitlines()[0]), token=on_call).returncode == 0
    refused, accepted = (team.root.write("auth/approle/login", role_id="ci", secret_id=one) for one in (leaked, other))
    assert refused.status == 400 and team.cli("lease", "find", "-field=entity_id", other).stdout == accepted.auth["entity_id"]


@pytest.mark.parametrize("change", ["new role ID", "new role", "merge"])
def test_the_secret_ids_of_a_former_role_are_only_named(team: Tenant, change: str) -> None:
    entity, role = entity_of(team.log_in("app")), "auth/approle/role/app"
    if change == "new role":
        team.root.delete(role).ok()
    if change == "merge":
        into = team.root.read(f"identity/entity/id/{entity_of(team.log_in('other'))}").data
        team.root.write("identity/entity/merge", from_entity_ids=entity, to_entity_id=into["id"], conflicting_alias_ids_to_keep=into["aliases"][0]["id"]).ok()
        entity = into["id"]
    else:
        team.root.write(role, role_id="renewed").ok()
    accessor = team.root.write(f"{role}/secret-id").data["secret_id_accessor"]
    done = team.cli("entity", "revoke", "-secret-ids", entity)
    assert done.returncode == 2 and accessor in done.stdout.partition("STILL LOG IN")[2]
    assert accessor in team.root.list(f"{role}/secret-id").data["keys"]


def test_a_lease_leads_to_its_one_token(team: Tenant) -> None:
    other = team.log_in("app")
    for holder in (team.with_policy(ADMIN), team.log_in("app")):
        shown = team.cli("lease", "find", team.lease(holder)).stdout
        assert team.cli("token", *shlex.split(shown.partition("    coffer token ")[2].partition("\n")[0])).returncode == 0
        assert works(other) and not works(holder)


def test_a_leased_certificate_is_one_credential_for_a_script(team: Tenant) -> None:
    team.enable_pki()
    team.root.patch("pki/roles/web", generate_lease=True).ok()
    ann = team.log_in("ann")
    assert team.cli("lease", "find", "-field=entity_id", ann.write("pki/issue/web", common_name="a").data["serial_number"]).stdout == entity_of(ann)


def test_the_server_says_that_a_leased_certificate_counts_once(team: Tenant) -> None:
    team.enable_pki()
    ann = team.log_in("ann")
    plain = ann.write("pki/issue/web", common_name="plain").data["serial_number"]
    team.root.patch("pki/roles/web", generate_lease=True).ok()
    leased = ann.write("pki/issue/web", common_name="leased").ok(200)
    listed = team.root.read(f"identity/entity/id/{entity_of(ann)}/credentials").ok(200).data["credentials"]
    assert {one["id"]: one["counts"] for one in listed if one["mount"] == "pki/"} == {plain: True, leased.data["serial_number"]: False, leased.lease_id: True}
    assert "Give the new CRL of" in team.cli("entity", "revoke", "-dry-run", entity_of(ann)).stdout
    assert team.revoke("-yes", "-created", entity_of(ann)) == ["revoked certificate", "revoked lease", "revoked token"]


@pytest.mark.sanitized
def test_each_kind_is_found_with_a_command_that_revokes_it(team: Tenant) -> None:
    team.enable_pki()
    ann = team.log_in("ann")
    tokens = [ann.write("auth/token/create").auth for _ in range(2)]
    serial = ann.write("pki/issue/web", common_name="a").data["serial_number"].replace(":", "").upper()
    for value in (serial, team.lease(ann), tokens[0]["client_token"], tokens[1]["accessor"], ann.write("auth/approle/role/ann/secret-id").data["secret_id_accessor"]):
        shown = team.cli("lease", "find", "-", stdin=f"{value}\n").stdout
        assert entity_of(ann) in shown and tokens[0]["client_token"] not in shown
        assert team.cli(*shlex.split(shown.split("    coffer ")[1].splitlines()[0])).returncode == 0
        assert team.cli("lease", "find", value).returncode == 2


@pytest.mark.parametrize(("is_leased", "path"), [(False, "pki/revoke"), (True, "pki/revoke"), (True, "sys/leases/revoke")])
def test_a_revoked_certificate_is_reported_as_revoked(team: Tenant, is_leased: bool, path: str) -> None:
    team.enable_pki()
    team.root.patch("pki/roles/web", generate_lease=is_leased).ok()
    issued = team.root.write("pki/issue/web", common_name="a").ok(200)
    serial = issued.data["serial_number"]
    assert "was revoked" not in team.cli("lease", "find", serial).stderr
    team.root.write(path, **({"serial_number": serial} if path == "pki/revoke" else {"lease_id": issued.lease_id, "sync": True})).ok()
    done = team.cli("lease", "find", serial)
    assert f"The certificate {serial} of {team.root.namespace.strip('/')}/pki/ was revoked at 2" in done.stderr and "No credential" not in done.stderr


def test_a_tenant_learns_nothing_of_its_parent_or_its_siblings(server: Node, team: Tenant) -> None:
    ours, theirs = Tenant(server, team.root, "ours"), Tenant(server, team.root, "theirs")
    boss, ann, bob = team.log_in("boss"), ours.log_in("ann"), theirs.log_in("bob")
    assert "holder" not in find(ann, ours.lease(boss))[0]
    for tenant, other in ((team, boss), (theirs, bob)):
        assert find(ann, tenant.lease(other)) == find(ann, other.token) == []
        ann.write(f"identity/entity/id/{entity_of(other)}/revoke").refused(400, "not the ID of an entity of this namespace")
        ann.read(f"identity/entity/id/{entity_of(other)}/credentials").refused(400, "not the ID of an entity of this namespace")
    finder, lease = team.with_policy('path "sys/leases/find" { capabilities = ["update", "sudo"] }'), ours.lease(ann)
    assert find(finder, lease) == find(finder, ann.token) == [] and find(boss, lease)[0]["holder"]["role"] == "ann"


@pytest.mark.parametrize("body", [{}, {"value": " "}, {"value": "a" * 9000}, {"value": "a", "cursor": "x"}], ids=["none", "blank", "long", "cursor"])
def test_a_bad_search_is_refused(root: Client, body: dict[str, str]) -> None:
    root.write("sys/leases/find", **body).refused(400)


# ---- Leases ----

def test_a_lookup_names_the_holder_only_to_the_holder_and_to_who_may_list(team: Tenant) -> None:
    lease = team.lease(team.log_in("ann"))
    login = "auth/approle/login/" + team.root.list("sys/leases/lookup/auth/approle/login").data["keys"][0]
    own, stranger = (team.client(team.log_in(name).write("auth/token/create", policies=["default"]).auth["client_token"]) for name in ("ann", "bob"))
    lister = team.with_policy('path "sys/leases/lookup/*" { capabilities = ["list", "sudo"] }')
    for lease_id in (lease, login):
        shown = [client.write("sys/leases/lookup", lease_id=lease_id).ok(200).data.keys() for client in (own, lister, stranger)]
        assert [len(keys & {"display_name", "entity_id", "meta"}) for keys in shown] == [3, 3, 0]


@pytest.mark.parametrize("rule", ["*", "sys/leases/lookup/*"])
def test_a_wildcard_rule_is_enough_to_list_all_mounts(team: Tenant, rule: str) -> None:
    lease = team.lease(team.root)
    lister = team.with_policy(f'path "{rule}" {{ capabilities = ["list", "sudo"] }}\npath "sys/leases/lookup/auth/*" {{ capabilities = ["deny"] }}')
    listed = team.cli("lease", "list", token=lister.token).stdout
    assert lease in listed and "auth/" not in listed


def test_a_revocation_says_how_many_leases_it_ended(team: Tenant) -> None:
    for _ in range(3):
        team.lease(team.root)
    said = team.cli("lease", "revoke", "-sync", "-prefix", "ssh").stderr
    assert said.endswith("Revoked 3 leases.\n") and said.count("Open sessions go on") == 1
    assert "0 leases match" in team.cli("lease", "revoke", "-sync", "-prefix", "ssh").stderr


@pytest.mark.parametrize("flag", ["-sync", "-prefix"])
def test_revoking_a_key_id_is_no_success_and_points_to_the_search(server: Node, flag: str) -> None:
    with Terminal(server, "lease", "revoke", flag, "AKIAIOSFODNN7EXAMPLE") as terminal:
        _, text = terminal.finish()
    assert "coffer lease find" in text and "success" not in text.lower() and "-prefix" not in text


# ---- While the command waits, it looks up what it has listed, because a search without the index reads all credentials ----

SWEEP = "entity_sweep.before_page"
NO_LOOKUPS = """
    path "identity/entity/id/+/revoke" { capabilities = ["update", "sudo"] }
    path "identity/entity/id/+/credentials" {
        capabilities = ["read", "sudo"]
        denied_parameters = {ids = []}
    }"""


def requests_of(node: Node) -> list[str]:
    """The requests for an entity's credentials so far. Here, each search has one page."""
    entries = [json.loads(line) for line in node.audit_file.read_bytes().split(b"\n")[:-1]]
    return ["lookup" if "ids" in (entry["request"].get("data") or {}) else "search"
            for entry in entries if entry["type"] == "request" and entry["request"]["path"].endswith("/credentials")]


def audited_team(node: Node) -> Tenant:
    node.enable_audit()
    return Tenant(node, node.root, "team")


@pytest.fixture
def holdable_team(nodes: Any) -> Tenant:
    node = nodes.node(env=holdable(SWEEP))
    node.start()
    return audited_team(node.ready())


def revoke_slowly(team: Tenant, entity: str, policy: str, has_waited: Callable[[list[str]], bool]) -> list[str]:
    """Holds the server's revocation until the command has waited for some rounds. Returns the outcomes."""
    token = team.with_policy(policy).token
    with ThreadPoolExecutor() as pool, Hold(team.node, SWEEP):
        command = pool.submit(team.cli, "entity", "revoke", "-format=json", entity, token=token)
        wait_for("the command has waited", lambda: command.done() or has_waited(requests_of(team.node)))
        assert not command.done(), command.result()
    assert (command.result().returncode, command.result().stderr) == (0, "")
    return sorted(f"{one['outcome']} {one['type']}" for one in json.loads(command.result().stdout)["credentials"])


def look_up(client: Client, entity: str, *ids: str) -> Answer:
    return client.read(f"identity/entity/id/{entity}/credentials?{urlencode({'ids': ids}, doseq=True)}")


def test_the_command_searches_twice_however_long_it_waits(holdable_team: Tenant) -> None:
    team = holdable_team
    child, ann = Tenant(team.node, team.root, "child"), team.log_in("ann")
    for tenant in [team] * 45 + [child]:
        tenant.lease(ann)
    outcomes = revoke_slowly(team, entity_of(ann), on_call_policy(), lambda requests: len(requests) >= 10)
    assert outcomes == ["revoked lease"] * 46 + ["revoked token"]
    requests = requests_of(team.node)[1:]  # the first only reads the entity's name
    assert requests == ["search", *["lookup"] * (len(requests) - 2), "search"]


def test_a_refused_lookup_does_not_count_as_revoked(holdable_team: Tenant) -> None:
    team = holdable_team
    ann = team.log_in("ann", "batch")
    team.lease(ann)
    assert revoke_slowly(team, entity_of(ann), NO_LOOKUPS, lambda requests: requests.count("search") >= 5) == ["revoked lease"]


def test_a_lookup_returns_what_a_search_does_and_nothing_of_others(team: Tenant, unique: str) -> None:
    ann, bob = team.log_in("ann"), team.log_in("bob")
    team.lease(ann)
    listed = team.root.read(f"identity/entity/id/{entity_of(ann)}/credentials").data["credentials"]
    sibling = Tenant(team.node, team.node.root, f"{unique}-sibling")
    others = [team.lease(bob), sibling.lease(sibling.log_in("ann")), "ssh/creds/otp/none", "none", "/", "a//../b", "x" * 2000 + "/y"]
    found = look_up(team.root, entity_of(ann), *(one["id"] for one in listed), *others).ok(200).data
    assert len(listed) == 2 and found == {"credentials": listed, "looked_up": 2 + len(others)}
    look_up(team.root, entity_of(ann), *["a"] * 251).refused(400)


def test_a_lease_in_a_sealed_namespace_is_not_reported_as_gone(team: Tenant) -> None:
    create_sealable(team.root, "vault")
    ann = team.log_in("ann", "batch")
    lease = Tenant(team.node, team.root, "vault", exists=True).lease(ann)
    team.root.write("sys/namespaces/vault/seal").ok()
    look_up(team.root, entity_of(ann), lease).refused(400)
