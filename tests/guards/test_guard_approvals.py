# SPDX-License-Identifier: Apache-2.0
"""A request under a control group runs only after approval, at most once, and is seen only by those whom it concerns."""
import errno
import itertools
import json
import random
from collections.abc import Callable
from typing import Any

import pytest
from guards.team import HOUR, SECRET, Team, about, child, each_failure, idle, inline_login, rule

from lib.approvals import GONE, HIDDEN, NOT_YET, Held, Office, Person, controlled, factor, held
from lib.client import Answer, Client
from lib.events import MAY_SUBSCRIBE, Subscriber, metadata, refusal, subscribe_rule
from lib.holds import Hold, holdable
from lib.node import Node
from lib.process import wait_for
from lib.quarantine import two_sites
from lib.remount import move_mount
from lib.tenants import administrator, create_sealable

SNAPSHOT = "sys/storage/raft/snapshot"
READ_A = controlled("kv/a")
EVERYTHING = "create read update patch delete list scan sudo"
MAY_CREATE_TOKENS = rule("auth/token/create", "update")


@pytest.fixture
def office(team: Team) -> Office:
    return Office(team.admin)


@pytest.fixture
def alice(office: Office) -> Person:
    return office.person("alice", READ_A)


@pytest.fixture
def bob(office: Office) -> Person:
    return office.person("bob", groups="security")


def ask(requester: Person, path: str = "kv/a", **headers: str) -> Held:
    return held(requester.client.request("GET", path, headers={name.replace("_", "-"): text for name, text in headers.items()}))


def approved(answer: Answer, approver: Person) -> Held:
    request = held(answer)
    assert approver.approve(request).ok(200).data == {"approved": True}
    return request


def unwrap(team: Team, request: Held) -> Answer:
    """With the wrapping token as the only credential."""
    return team.client(request.token).write("sys/wrapping/unwrap")


def state(viewer: Person, request: Held) -> str:
    return viewer.show(request).ok(200).data["state"]


def denial(answer: Answer) -> dict:
    return json.loads(answer.refused(403).headers["X-Coffer-Denial"])


def with_token(person: Person, client: Client) -> Person:
    return Person(person.name, person.entity_id, client)


def own_server(nodes: Any, **options: object) -> Node:
    node = nodes.node(**options)
    node.start()
    return node.ready()


def set_up(root: Client, **user: object) -> tuple[Person, Person]:
    """For a server of the test's own: alice may read kv/a and write a new version of kv2/data/a, once bob approves."""
    root.write("sys/mounts/kv", type="kv").ok()
    root.write("sys/mounts/kv2", type="kv-v2").ok()
    root.write("kv/a", **SECRET).ok()
    root.write("kv2/data/a", data={}).ok()
    office = Office(root)
    return office.person("alice", READ_A + controlled("kv2/data/a", "update"), **user), office.person("bob", groups="security")


# ---- Policies ----

IDENTITY = 'identity { group_names = ["security"]\napprovals = 1 }'


@pytest.mark.parametrize("text", [
    f'path "kv/a" {{ capabilities = ["read"]\ncontrol_group {{ ttl = 7200\nfactor "a" {{ {IDENTITY} }} }} }}',
    controlled("kv/a", "read", factor("SECURITY"), group='ttl = "2h"'),
    json.dumps({"path": {"kv/a": {"capabilities": ["read"], "control_group": {"ttl": "2h", "factor": {"a": {"identity": {
        "group_names": ["security"], "approvals": 1}}}}}}}),
    json.dumps({"path": [{"kv/a": [{"capabilities": ["read"], "control_group": [{"ttl": "2h", "factor": [{"a": [{"identity": [{
        "group_names": ["security"], "approvals": "1"}]}]}]}]}]}]}),
], ids=["block", "assignment", "json", "json-with-lists"])
def test_each_spelling_of_a_control_group_holds_the_request(team: Team, office: Office, bob: Person, text: str) -> None:
    request = approved(office.person("alice", text).client.read("kv/a"), bob)
    assert request.ttl == 2 * HOUR
    assert unwrap(team, request).ok(200).data == SECRET


def test_a_malformed_control_group_is_refused(team: Team) -> None:
    def json_policy(factors: str) -> str:
        return '{"path": {"kv/a": {"capabilities": ["read"], "control_group": {"factor": {' + factors + "}}}}}"
    one = '"a": {"identity": {"group_names": ["x"], "approvals": 1}}'
    team.policy(json_policy(one))
    for text, error in [
        (rule("kv/a", "read", "control_group = {}"), 'factor "name"'),
        (rule("kv/a", "read", "control_group = true"), "one control_group block"),
        (rule("kv/a", "read", f"control_group {{ factor {{ {IDENTITY} }} }}"), 'factor "name"'),
        (rule("kv/a", "read", 'control_group { factor "a" {} }'), "one identity block"),
        (rule("kv/a", "read", f'control_group {{ factor "a" {{ {IDENTITY}\n{IDENTITY} }} }}'), "one identity block"),
        (READ_A.replace('["security"]', "[]"), "needs group_names or group_ids"),
        (READ_A.replace('["security"]', '"security"'), "list of names"),
        (READ_A.replace('["security"]', '[""]'), "list of names"),
        (READ_A.replace("approvals", "aprovals"), 'invalid key "aprovals"'),
        *((controlled("kv/a", "read", factor(approvals=count)), "approvals must be") for count in (0, -1, 101)),
        (controlled("kv/a", "read", factor(controls="reed")), 'invalid capability "reed"'),
        (controlled("kv/a", group="min_ttl = 1"), 'invalid key "min_ttl"'),
        (controlled("kv/a", group='max_ttl = "soon"'), "invalid max_ttl"),
        (controlled("kv/a", group='ttl = "soon"'), "invalid ttl"),
        (controlled("kv/a", group="ttl = -1"), "invalid ttl"),
        (controlled("kv/a", group='self_auth_allowed = "no"'), "true or false"),
        (json_policy(f"{one}, {one}"), "a key appears twice"),
        (rule("kv/a", "read", 'allowed_parameters = { a "x" {} a "y" {} }'), "appears twice"),
        (rule("kv/a", "read", 'mfa_methods = ["a"]'), "not supported"),
    ]:
        team.admin.write("sys/policies/acl/bad", policy=text).refused(400, error)


@pytest.mark.cve("N-060")
def test_each_factor_needs_its_number_of_different_people(team: Team, office: Office, bob: Person) -> None:
    alice = office.person("alice", controlled("kv/a", "read", factor("security leads", 2), factor("ops")))
    carol, dave = office.person("carol", groups="leads security"), office.person("dave", groups="ops")
    request = ask(alice)
    assert request.ttl == 24 * HOUR
    assert not carol.approve(request).ok(200).data["approved"]
    with_token(carol, office.log_in("carol")).approve(request).refused(400, "approver has already authorized")
    assert not dave.approve(request).ok(200).data["approved"]
    unwrap(team, request).refused(400, NOT_YET)
    assert bob.approve(request).ok(200).data["approved"]
    assert unwrap(team, request).ok(200).data == SECRET


def test_the_factors_of_several_policies_add_up_and_a_free_rule_for_the_same_path_removes_none(team: Team, office: Office, bob: Person) -> None:
    texts = rule("kv/a", "read"), controlled("kv/a", "list", group='ttl = "1h"'), controlled("kv/a", "read", factor("ops"))
    alice = office.person("alice", token_policies=[team.policy(text) for text in texts])
    request = ask(alice)
    assert request.ttl == HOUR
    assert not bob.approve(request).ok(200).data["approved"]
    assert office.person("carol", groups="ops").approve(request).ok(200).data["approved"]


def test_a_factor_applies_only_to_its_capabilities(team: Team, office: Office, bob: Person) -> None:
    alice = office.person("alice", controlled("kv/a", "read update delete", factor(controls="write"), factor("ops", controls="delete")))
    assert alice.client.read("kv/a").ok(200).data == SECRET
    removal = held(alice.client.delete("kv/a"))
    assert bob.approve(removal).ok(200).warnings
    request = approved(alice.client.write("kv/a", n=2**70), bob)
    assert team.admin.read("kv/a").data == SECRET
    unwrap(team, request).ok(204)
    unwrap(team, removal).refused(400, NOT_YET)
    assert team.admin.read("kv/a").data == {"n": 2**70}


def test_members_of_subgroups_and_of_groups_named_by_id_count(team: Team, office: Office) -> None:
    carol = office.person("carol", groups="inner")
    inner = team.admin.read("identity/group/name/inner").data["id"]
    outer = team.admin.write("identity/group", name="outer", member_group_ids=[inner]).ok(200).data["id"]
    alice = office.person("alice", controlled("kv/a", "read", factor(outer).replace("group_names", "group_ids"), factor("outer")))
    approved(alice.client.read("kv/a"), carol)


def test_max_ttl_in_a_control_group_only_shortens_its_ttl(office: Office, alice: Person) -> None:
    for group, ttl in ('max_ttl = "2h"', 2 * HOUR), ('max_ttl = "72h"', 24 * HOUR), ('ttl = "3h"\nmax_ttl = 3600', HOUR), ('ttl = "1h"\nmax_ttl = "2h"', HOUR):
        office.set_policy("alice", controlled("kv/a", group=group))
        assert ask(alice).ttl == ttl, group


def test_a_request_with_too_few_possible_approvers_is_held_with_a_warning(team: Team, office: Office, bob: Person) -> None:
    def is_warned(*factors: str, group: str = "") -> bool:
        office.set_policy("alice", controlled("kv/a", "read", *factors, group=group))
        answer = alice.client.read("kv/a")
        held(answer)
        return any("cannot be approved yet" in warning for warning in answer.json["warnings"])

    alice, carol = office.person("alice", groups="security"), office.person("carol", groups="night leads")
    night = team.admin.read("identity/group/name/night").ok(200).data["id"]
    team.admin.write("identity/group/name/security", member_group_ids=[night]).ok()
    team.admin.write("identity/group", name="directory", type="external").ok()
    assert not is_warned(factor("security", 2)) and not is_warned(factor("securty leads")) and not is_warned(factor("directory", 5))
    assert is_warned(factor("securty")) and is_warned(factor("security leads", 3)) and is_warned(factor(), factor("leads", 2))
    assert not is_warned(factor("security", 3), group="self_auth_allowed = true")
    team.admin.write(f"identity/entity/id/{carol.entity_id}", disabled=True).ok()
    assert is_warned(factor("security", 2))


def test_max_ttl_limits_how_long_a_request_is_held_also_in_namespaces_below(team: Team, alice: Person, bob: Person) -> None:
    config = "sys/config/control-group"
    team.admin.write(config, max_ttl="2h").ok(204)
    assert (team.admin.read(config).ok(200).data, ask(alice).ttl) == ({"max_ttl": 2 * HOUR}, 2 * HOUR)
    team.node.root.write(config, max_ttl=60).ok(204)
    request = approved(alice.client.read("kv/a"), bob)
    team.node.root.delete(config).ok(204)
    team.admin.delete(config).ok(204)
    assert (request.ttl, ask(alice).ttl) == (60, 24 * HOUR)
    team.pass_time(62)
    unwrap(team, request).refused(400, GONE)
    assert request.accessor not in bob.inbox()


# ---- Approving and unwrapping ----

def test_only_somebody_else_from_the_groups_can_approve(team: Team, office: Office, alice: Person, bob: Person) -> None:
    office.join(alice, "security")
    request = ask(alice)
    authorize = "sys/control-group/authorize"
    ordinary = team.admin.request("GET", "kv/a", headers={"X-Vault-Wrap-TTL": "60"}).json["wrap_info"]
    for accessor, error in ("", "missing accessor"), ("x", "invalid accessor"), (ordinary["accessor"], "invalid wrapping token"):
        bob.client.write(authorize, accessor=accessor).refused(400, error)
    alice.approve(request).refused(400, "token owner cannot be approver")
    team.root.write(authorize, accessor=request.accessor).refused(400, "empty entity ID")
    assert office.person("mallory").approve(request).ok(200).warnings
    assert alice.show(request).ok(200).data["authorizations"] == []
    unwrap(team, request).refused(400, NOT_YET)


def test_self_auth_allowed_lets_a_requester_from_the_group_approve(office: Office) -> None:
    text = controlled("kv/a", group="self_auth_allowed = true")
    alice, mallory = office.person("alice", text, "security"), office.person("mallory", text)
    approved(alice.client.read("kv/a"), alice)
    mallory.approve(ask(mallory)).refused(400, "token owner cannot be approver")


def test_nobody_gets_a_second_identity_by_creating_a_token_for_another_entity(team: Team, office: Office) -> None:
    team.admin.write("auth/token/roles/any", allowed_entity_aliases="*", allowed_policies="approver,alice").ok()
    alice = office.person("alice", READ_A + rule("auth/token/create/any", "update"), "security")
    auth = alice.client.write("auth/token/create/any", entity_alias="puppet", policies=["approver", "alice"]).ok(200).auth
    puppet = Person("puppet", auth["entity_id"], team.client(auth["client_token"]))
    office.join(puppet, "security")
    puppet.approve(ask(alice)).refused(400, "somebody else has created")
    alice.approve(ask(puppet)).refused(400, "token owner cannot be approver")


def log_in_with_own_secret_id(team: Team, person: Person, policies: str) -> Person:
    team.admin.write("auth/approle/role/app", role_id="app", token_policies=policies).ok()
    secret_id = person.client.write("auth/approle/role/app/secret-id").ok(200).data["secret_id"]
    auth = team.anonymous.write("auth/approle/login", role_id="app", secret_id=secret_id).ok(200).auth
    return Person("app", auth["entity_id"], team.client(auth["client_token"]))


def test_whoever_created_the_requesters_secret_id_cannot_approve(team: Team, office: Office, bob: Person) -> None:
    kim = office.person("kim", rule("auth/approle/role/app/secret-id", "update"), "security")
    app = log_in_with_own_secret_id(team, kim, team.policy(READ_A + MAY_CREATE_TOKENS))
    for requester in app, with_token(app, child(app.client)):
        request = ask(requester)
        kim.approve(request).refused(400, "token owner")
        assert bob.approve(request).ok(200).data["approved"]


def test_a_login_with_the_requesters_secret_id_cannot_approve(team: Team, office: Office, alice: Person) -> None:
    kim = office.person("kim", READ_A + rule("auth/approle/role/app/secret-id", "update"))
    bot = log_in_with_own_secret_id(team, kim, "approver")
    office.join(bot, "security")
    bot.approve(ask(kim)).refused(400, "token owner")
    assert bot.approve(ask(alice)).ok(200).data["approved"]


def test_the_unwrap_returns_the_current_data_and_the_lease_ends_with_the_requesters_token(team: Team, office: Office, bob: Person) -> None:
    alice = office.person("alice", READ_A + controlled("ssh/creds/otp", "update"))
    request = approved(alice.client.read("kv/a"), bob)
    team.admin.write("kv/a", password="newer").ok()
    assert bob.unwrap(request).ok(200).data == {"password": "newer"}
    request = approved(alice.client.write("ssh/creds/otp", ip="127.0.0.1"), bob)
    team.admin.list("sys/leases/lookup/ssh/creds/otp/").refused(404)
    issued = unwrap(team, request).ok(200)
    assert team.has(issued)
    alice.client.write("auth/token/revoke-self").ok()
    team.wait_revoked(issued)


def test_a_request_for_wrapping_is_unwrapped_twice(team: Team, office: Office, bob: Person) -> None:
    alice = office.person("alice", controlled("kv/a", rule='min_wrapping_ttl = "10s"'))
    assert denial(alice.client.read("kv/a"))["reason"] == "wrapping"
    request = ask(alice, X_Vault_Wrap_TTL="60")
    bob.approve(request).ok(200)
    inner = held(unwrap(team, request))
    assert inner.ttl == 60 and unwrap(team, inner).ok(200).data == SECRET


def test_the_unwrapper_cannot_change_the_request(team: Team, office: Office, bob: Person) -> None:
    team.admin.write("sys/mounts/kv2", type="kv-v2").ok()
    for number in 1, 2:
        team.admin.write("kv2/data/a", data={"n": number}).ok()
    alice = office.person("alice", controlled("kv2/data/a"))
    request = approved(alice.client.read("kv2/data/a", version=1), bob)
    assert bob.show(request).data["request_data"] == {"version": "1"}
    answer = alice.client.request("POST", "sys/wrapping/unwrap?version=2", {"token": request.token, "version": 2})
    assert answer.ok(200).data["data"] == {"n": 1}


def test_a_batch_token_can_ask_until_it_expires(team: Team, office: Office, bob: Person) -> None:
    alice = office.person("alice", READ_A, token_type="batch", token_ttl=60)
    first, second = (approved(alice.client.read("kv/a"), bob) for _ in range(2))
    assert unwrap(team, first).ok(200).data == SECRET
    team.pass_time(62)
    assert state(bob, second) == "lapsed"
    unwrap(team, second).refused(403)


def test_asking_and_executing_each_take_a_use_of_the_token(team: Team, office: Office, bob: Person) -> None:
    alice = office.person("alice", READ_A, token_num_uses=2)
    request = ask(alice)
    unwrap(team, request).refused(400, NOT_YET)
    bob.approve(request).ok(200)
    assert unwrap(team, request).ok(200).data == SECRET
    alice.client.read("auth/token/lookup-self").refused(403)
    office.person("carol", READ_A, token_num_uses=1).client.read("kv/a").refused(403, "no use left")
    assert bob.inbox() == {}


def test_the_bound_cidrs_of_the_requesters_token_apply_to_the_unwrapper(nodes: Any) -> None:
    node = own_server(nodes, listener_extra='x_forwarded_for_authorized_addrs = "127.0.0.0/8"\nx_forwarded_for_reject_not_present = false')
    alice, bob = set_up(node.root, token_bound_cidrs="127.0.0.0/8")
    request = approved(alice.client.read("kv/a"), bob)
    node.client(request.token).request("POST", "sys/wrapping/unwrap", headers={"X-Forwarded-For": "192.0.2.1"}).refused(403)
    assert alice.unwrap(request).ok(200).data == SECRET


def test_the_groups_are_those_of_the_policys_namespace(team: Team, office: Office, bob: Person) -> None:
    inner = administrator(team.admin, "inner")
    inner.write("sys/mounts/kv", type="kv").ok()
    inner.write("kv/a", **SECRET).ok()
    tenant = Office(inner).person("bob", groups="security")
    alice = office.person("alice", controlled("inner/kv/a"))
    request = held(alice.client.within(inner.namespace).read("kv/a"))
    assert tenant.inbox() == {} and tenant.approve(request).ok(200).data == {"approved": False}
    tenant.show(request).refused(403)
    assert bob.inbox()[request.accessor]["request_path"] == "inner/kv/a"
    bob.approve(request).ok(200)
    assert team.node.client(request.token).write("sys/wrapping/unwrap").ok(200).data == SECRET


# ---- An approved request runs at most once ----

def approved_write(alice: Person, bob: Person) -> Held:
    return approved(alice.client.write("kv2/data/a", data={}), bob)


def writes(answer: Answer) -> int:
    """answer: of reading kv2/metadata/a."""
    return answer.ok(200).data["current_version"] - 1


def test_a_second_unwrap_finds_nothing_even_if_the_request_has_failed(team: Team, office: Office, bob: Person) -> None:
    alice = office.person("alice", controlled("kv/*"))
    for path, status in ("kv/a", 200), ("kv/missing", 404):
        request = approved(alice.client.read(path), bob)
        unwrap(team, request).ok(status)
        alice.unwrap(request).refused(400, GONE)
    assert bob.inbox() == {}


def test_what_commits_first_wins_against_an_unwrap(nodes: Any) -> None:
    node = own_server(nodes, env=holdable("approval.before_spend"))
    alice, bob = set_up(node.root)
    office_group = "identity/group/name/security"
    changes: list[tuple[Callable[[Held], Answer], int]] = [
        (bob.deny, 403),
        (lambda request: node.root.write("auth/token/revoke-accessor", accessor=request.accessor), 400),
        (lambda _: node.root.write(office_group, member_entity_ids=[]), 400),
        (lambda _: node.root.write("sys/policies/acl/alice", policy=rule("kv2/data/a", "deny")), 403),
    ]
    for change, status in changes:
        node.root.write(office_group, member_entity_ids=[bob.entity_id]).ok()
        request = approved_write(alice, bob)
        with Hold(node, "approval.before_spend") as hold:
            answer = hold.catch(alice.unwrap, request)
            change(request).ok()
        answer.result().refused(status)
    assert writes(node.root.read("kv2/metadata/a")) == 0


def test_the_next_leader_executes_an_approved_request_but_not_one_that_its_predecessor_has_begun(nodes: Any) -> None:
    cluster = nodes.cluster(3, config_extra="request_forwarding = true", env=holdable("approval.after_spend")).ready()
    alice, bob = set_up(cluster.root)
    begun, waiting = approved_write(alice, bob), approved_write(alice, bob)
    leader, standby = cluster.wait_leader(), cluster.standbys()[0]
    alice = with_token(alice, standby.client(alice.client.token))
    wait_for("the standby forwards", lambda: standby.root.read("kv/a").status == 200)
    with Hold(leader, "approval.after_spend") as hold:
        answer = hold.catch(alice.unwrap, begun)
        leader.kill()
    answer.result().refused(502, "may or may not have taken effect")
    wait_for("another node serves", lambda: standby.root.read("kv/a").status == 200)
    alice.unwrap(begun).refused(400, GONE)
    alice.unwrap(waiting).ok(200)
    assert writes(standby.root.read("kv2/metadata/a")) == 1


def assert_dropped(root: Client, alice: Person, bob: Person, *requests: Held) -> None:
    """Also that new requests work."""
    assert bob.inbox() == {}
    for request in requests:
        bob.approve(request).refused(400)
        alice.unwrap(request).refused(400, GONE)
    assert writes(root.read("kv2/metadata/a")) == 0
    alice.unwrap(approved_write(alice, bob)).ok(200)


def test_each_restore_drops_the_requests_of_its_snapshot(nodes: Any) -> None:
    node = own_server(nodes)
    alice, bob = set_up(node.root)
    for _ in range(2):  # the second snapshot is of a restored state
        node.root.delete("kv2/metadata/a").ok()
        node.root.write("kv2/data/a", data={}).ok()
        executed, pending = approved_write(alice, bob), ask(alice)
        snapshot = node.root.read(SNAPSHOT).ok(200).raw
        alice.unwrap(executed).ok(200)
        node.root.request("POST", SNAPSHOT, raw=snapshot).ok()
        wait_for("the node serves", lambda: node.root.read("kv/a").status == 200)
        assert_dropped(node.root, alice, bob, executed, pending)


def test_a_recovery_with_peers_json_drops_held_requests_but_a_restart_keeps_them(nodes: Any) -> None:
    node = own_server(nodes)
    alice, bob = set_up(node.root)
    request = approved_write(alice, bob)
    peer, = node.root.read("sys/storage/raft/configuration").ok(200).data["config"]["servers"]
    for has_peers in False, True:
        node.stop()
        if has_peers:
            (node.data_dir / "raft" / "peers.json").write_text(json.dumps([{"id": peer["node_id"], "address": peer["address"]}]))
        node.start()
        node.unseal()
        node.wait_active()
        assert (request.accessor in bob.inbox()) != has_peers
    assert_dropped(node.root, alice, bob, request)


def test_a_promotion_drops_held_requests(nodes: Any) -> None:
    east, west = two_sites(nodes)
    alice, bob = set_up(east.root)
    request = approved_write(alice, bob)
    west.wait_level(east)
    east.cluster.kill_all()
    west.dr("secondary/promote", force=True).ok(200)
    wait_for("the promoted site serves", lambda: west.root.read("kv/a").status == 200)
    alice, bob = (with_token(person, west.leader().client(person.client.token)) for person in (alice, bob))
    assert_dropped(west.root, alice, bob, request)


# ---- Everything is evaluated again at the unwrap ----

def test_an_approval_counts_only_while_its_approver_is_eligible(team: Team, office: Office, alice: Person) -> None:
    changes: list[Callable[[Person], object]] = [
        lambda person: office.leave(person, "security"),
        lambda person: team.admin.write(f"identity/entity/id/{person.entity_id}", disabled=True).ok(),
        lambda person: team.admin.delete(f"identity/entity/id/{person.entity_id}").ok(),
        lambda person: (team.admin.write(f"identity/entity/id/{person.entity_id}/revoke").ok(),
                        team.admin.write(f"identity/entity/id/{person.entity_id}", disabled=False).ok()),
    ]
    for number, change in enumerate(changes):
        approver = office.person(f"approver{number}", groups="security")
        request = approved(alice.client.read("kv/a"), approver)
        change(approver)
        unwrap(team, request).refused(400, NOT_YET)


def test_a_stricter_rule_applies_to_a_request_that_is_already_approved(team: Team, office: Office, alice: Person, bob: Person) -> None:
    request = approved(alice.client.read("kv/a"), bob)
    office.set_policy("alice", controlled("kv/a", "read", factor(approvals=2)))
    unwrap(team, request).refused(400, NOT_YET)
    office.person("carol", groups="security").approve(request).ok(200)
    office.set_policy("alice", controlled("kv/a", rule='required_parameters = ["x"]'))
    unwrap(team, request).refused(403)
    office.set_policy("alice", READ_A)
    assert unwrap(team, request).ok(200).data == SECRET


def test_a_requester_who_has_lost_access_gets_nothing(team: Team, office: Office, bob: Person) -> None:
    changes: list[Callable[[Person], object]] = [
        lambda person: person.client.write("auth/token/revoke-self").ok(),
        lambda person: team.admin.write(f"identity/entity/id/{person.entity_id}", disabled=True).ok(),
        lambda person: team.admin.write(f"identity/entity/id/{person.entity_id}/revoke").ok(),
        lambda person: office.set_policy(person.name, rule("kv/a", "deny")),
        lambda person: team.admin.delete(f"sys/policies/acl/{person.name}").ok(),
    ]
    for number, change in enumerate(changes):
        requester = office.person(f"requester{number}", READ_A)
        request = approved(requester.client.read("kv/a"), bob)
        change(requester)
        unwrap(team, request).refused(403)


def test_merged_entities_count_once_and_not_for_their_own_request(team: Team, office: Office, bob: Person) -> None:
    def merge(source: Person, target: Person) -> None:
        alias, = team.admin.read(f"identity/entity/id/{source.entity_id}").data["aliases"]
        team.admin.delete(f"identity/entity-alias/id/{alias['id']}").ok()
        team.admin.write("identity/entity/merge", from_entity_ids=[source.entity_id], to_entity_id=target.entity_id).ok()
    alice = office.person("alice", controlled("kv/a", "read", factor(approvals=2)), "security")
    request = ask(alice)
    bob.approve(request).ok(200)
    for name, target in ("carol", bob), ("dave", alice):
        double = office.person(name, groups="security")
        assert double.approve(request).ok(200).data["approved"]
        merge(double, target)
        unwrap(team, request).refused(400, NOT_YET)


def test_no_storage_error_lets_a_request_pass_without_approval(team: Team, office: Office, bob: Person) -> None:
    alice = office.person("alice", controlled("kv/a", "read", factor(approvals=2)), "security")
    request = ask(alice)
    bob.approve(request).ok(200)
    with idle(team):
        for attempt in lambda: alice.client.read("kv/a"), lambda: alice.approve(request), lambda: alice.unwrap(request):
            for failing in each_failure(team):
                with failing:
                    assert attempt().data is None
    assert len(bob.show(request).data["authorizations"]) == 1


# ---- Nothing goes around the control ----

def test_a_token_without_an_entity_is_refused(team: Team, bob: Person) -> None:
    assert denial(team.with_policies(READ_A).read("kv/a"))["reason"] == "needs_entity"
    assert bob.inbox() == {}


def test_a_templated_control_group_closes_its_paths_to_a_token_without_the_value(team: Team, office: Office, bob: Person) -> None:
    text = rule("kv/*", "read") + controlled("kv/{{identity.entity.metadata.secret}}")
    alice = office.person("alice", text)
    for client in alice.client, team.with_policies(text):
        assert denial(client.read("kv/a"))["reason"] == "template"
    team.admin.write(f"identity/entity/id/{alice.entity_id}", metadata={"secret": "a"}).ok()
    assert unwrap(team, approved(alice.client.read("kv/a"), bob)).ok(200).data == SECRET


def test_what_cannot_be_collected_later_is_refused(team: Team, alice: Person, bob: Person) -> None:
    refused = alice.client.request("GET", "kv/a", headers={"X-Coffer-No-Hold": "true"})
    assert denial(refused.refused(403, "this request needs approval by 1 of security"))["reason"] == "needs_approval"
    assert alice.client.request("HEAD", "kv/a").status == 403
    team.log_in("inline", token_policies="alice")
    team.anonymous.request("GET", "kv/a", headers=inline_login("inline")).refused(403, "inline login")
    assert bob.inbox() == {}


def test_a_key_share_is_never_held(team: Team, office: Office) -> None:
    share = create_sealable(team.admin, "inner")
    alice = office.person("alice", controlled("*", EVERYTHING))
    assert denial(alice.client.write("sys/namespaces/inner/unseal", key=share))["reason"] == "cannot_wait"


def test_a_child_token_is_controlled_like_its_parent(office: Office, bob: Person) -> None:
    alice = office.person("alice", READ_A + MAY_CREATE_TOKENS, "security")
    offspring = with_token(alice, child(alice.client))
    offspring.approve(ask(alice)).refused(400, "token owner")
    alice.approve(ask(offspring)).refused(400, "token owner")


ESCAPES = 'you need approval for "'
MAY_CREATE_ANY_TOKEN = rule("auth/token/create*", "update")


def test_no_way_of_creating_a_token_sheds_the_control_group_of_a_group(team: Team, office: Office) -> None:
    alice = office.person("alice", rule("kv/*", "read") + rule("auth/token/create*", "update sudo"), "staff")
    team.admin.write("identity/group/name/staff", policies=[team.policy(READ_A)]).ok()
    team.admin.write("auth/token/roles/orphan", orphan=True).ok()
    team.admin.write("auth/token/roles/alias", allowed_entity_aliases="*").ok()
    for kind in "service", "batch":
        for path, options in ("create-orphan", {}), ("create", {"no_parent": True}), ("create/orphan", {}), ("create/alias", {"entity_alias": "x"}):
            alice.client.write(f"auth/token/{path}", type=kind, **options).refused(403, f'{ESCAPES}{team.name}/kv/a"')
        held(child(alice.client, type=kind).read("kv/a"))
        held(child(alice.client, type=kind, policies=["alice"]).read("kv/a"))
        alice.client.write("auth/token/create-orphan", type=kind, policies=["approver"]).ok(200)


def test_a_new_token_keeps_every_factor_and_every_closed_template(team: Team, office: Office) -> None:
    wide, one, other = team.policy(rule("kv/*", "read")), team.policy(READ_A), team.policy(controlled("kv/a", "read", factor("leads")))
    unfilled = team.policy(controlled("kv/b/{{identity.entity.metadata.none}}"))
    alice = office.person("alice", MAY_CREATE_TOKENS, token_policies=["alice", wide, one, other, unfilled])
    child(alice.client, policies=[wide, one, other, unfilled])
    for policies in [wide], [one], [wide, one, unfilled], [wide, one, other]:
        alice.client.write("auth/token/create", policies=policies).refused(403, ESCAPES)


def test_a_control_group_is_not_shed_in_two_steps(team: Team, office: Office) -> None:
    wide, narrow = team.policy(rule("kv/*", "read")), team.policy(rule("kv/a*", "list"))
    sudo, by_role = team.policy(rule("auth/token/create", "update sudo")), team.policy(rule("auth/token/create/first", "update"))
    team.admin.write("auth/token/roles/first", allowed_policies=team.policy(rule("auth/token/create/second", "update"))).ok()
    team.admin.write("auth/token/roles/second", allowed_policies=narrow).ok()
    alice = office.person("alice", MAY_CREATE_TOKENS, token_policies=["alice", wide, narrow, sudo, by_role, team.policy(READ_A)])
    for policies in ["alice"], [by_role], [wide, narrow]:
        child(alice.client, policies=policies)
    team.admin.write("auth/token/roles/second", allowed_policies=wide).ok()
    for policies in ["alice", wide, narrow], [sudo], [by_role]:
        alice.client.write("auth/token/create", policies=policies).refused(403, "could create a token")
        child(alice.client, policies=policies, num_uses=5)


def test_a_token_that_could_write_itself_a_role_sheds_no_control_group(team: Team, office: Office) -> None:
    uses, writes = team.policy(rule("auth/token/create/new", "update")), team.policy(rule("auth/token/roles/*", "create"))
    alice = office.person("alice", MAY_CREATE_TOKENS, token_policies=["alice", uses, writes, team.policy(READ_A)])
    for policies in [uses], [writes]:
        child(alice.client, policies=policies)
    alice.client.write("auth/token/create", policies=[uses, writes]).refused(403, "could create a token")


def test_a_token_for_a_namespace_below_sheds_no_control_group(team: Team, office: Office) -> None:
    team.admin.write("sys/namespaces/inner").ok()
    inner = f"{team.name}/inner"
    for name, text in ("wide", rule("kv/*", "read")), ("same", READ_A), ("other", rule("kv/b", "read")):
        team.admin.within(inner, team.admin.token).write(f"sys/policies/acl/{name}", policy=text).ok()
    alice = office.person("alice", controlled("inner/kv/a") + rule("inner/auth/token/create", "update sudo"))
    below = alice.client.within(inner, alice.client.token)
    for name in "wide", "same":
        below.write("auth/token/create", policies=[name]).refused(403, ESCAPES)
    child(below, policies=["other"])


def test_an_approved_creation_hands_out_more_rights(team: Team, office: Office, bob: Person) -> None:
    team.admin.write("auth/token/roles/more", allowed_policies=team.policy(rule("kv/*", "read")), orphan=True).ok()
    alice = office.person("alice", READ_A + controlled("auth/token/create/more", "update"))
    token = alice.unwrap(approved(alice.client.write("auth/token/create/more"), bob)).ok(200).auth["client_token"]
    assert team.client(token).read("kv/a").ok(200).data == SECRET


@pytest.mark.parametrize("path", ["kv/a", "kv/{{identity.entity.metadata.none}}"])
def test_an_approved_creation_sheds_only_what_its_approvers_could_approve(team: Team, office: Office, bob: Person, path: str) -> None:
    wide = team.policy(rule("kv/*", "read"))
    team.admin.write("auth/token/roles/direct", allowed_policies=wide, orphan=True).ok()
    team.admin.write("auth/token/roles/indirect", allowed_policies=team.policy(rule("auth/token/create/direct", "update")), orphan=True).ok()
    alice = office.person("alice", controlled(path, "read", factor(approvals=2)) + controlled("auth/token/create/*", "update", factor("peers")))
    peer, carol = office.person("peer", groups="peers"), office.person("carol", groups="peers security")
    office.join(bob, "peers")
    for role, (approvers, status) in itertools.product(["direct", "indirect"], [([peer], 403), ([bob], 403), ([bob, peer], 403), ([bob, carol], 200)]):
        request = held(alice.client.write(f"auth/token/create/{role}"))
        for approver in approvers:
            approver.approve(request).ok(200)
        answer = alice.unwrap(request)
        assert answer.status == status and (status == 200 or ESCAPES in answer.errors[0]), (role, approvers, answer)


def test_an_administrator_of_a_namespace_below_escapes_only_control_groups_that_reach_there(team: Team, office: Office) -> None:
    team.admin.write("sys/namespaces/inner").ok()
    inner = f"{team.name}/inner"
    team.admin.within(inner, team.admin.token).write("sys/policies/acl/all", policy=rule("*", EVERYTHING)).ok()
    team.admin.within(inner, team.admin.token).write("sys/policies/acl/roles", policy=rule("auth/token/*", "update")).ok()
    alice = office.person("alice")
    for path, status in ("kv/a", 200), ("innermost/kv/a", 200), ("inner/kv/a", 403), ("+/kv/a", 403), ("inner/deep/kv/*", 403):
        office.set_policy("alice", rule("*", EVERYTHING) + controlled(path))
        for policy in "all", "roles":
            assert alice.client.within(inner, alice.client.token).write("auth/token/create", policies=[policy]).status == status, (path, policy)


@pytest.mark.parametrize("capability", ["update", "patch"])
def test_a_role_with_globs_or_exclusions_gives_the_policies_that_fit_it(team: Team, office: Office, capability: str) -> None:
    for name, text in ("job-a", rule("kv/b", "read")), ("wide", rule("kv/*", "read")), ("server", rule("auth/token/create/jobs", "update")), (
            "writer", rule("sys/policies/acl/job-*", capability)):
        office.set_policy(name, text)
    alice = office.person("alice", READ_A + rule("auth/token/create-orphan", "update"), token_policies=["alice", "server", "writer"])
    for role, policies, status in [
        ({"allowed_policies_glob": "job-*"}, ["server"], 200),
        ({"allowed_policies_glob": "job-*"}, ["server", "writer"], 403),
        ({"allowed_policies_glob": "job-*,wi*"}, ["server"], 403),
        ({"allowed_policies_glob": "job-*", "allowed_policies": "wide"}, ["server"], 403),
        ({"allowed_policies_glob": "job-*,wi*", "disallowed_policies": "wide"}, ["server"], 200),
        ({"allowed_policies_glob": "job-*", "allowed_entity_aliases": "x"}, ["server"], 403),
        ({"disallowed_policies": "server,admin,writer,wide"}, ["server"], 200),  # "alice" keeps its control group
        ({"disallowed_policies": "server,admin,writer"}, ["server"], 403),
        ({"disallowed_policies_glob": "w*"}, ["server"], 403),
    ]:
        team.admin.delete("auth/token/roles/jobs").ok()
        team.admin.write("auth/token/roles/jobs", **role).ok()
        assert alice.client.write("auth/token/create-orphan", policies=policies).status == status, (role, policies)


def test_of_random_rules_exactly_those_that_free_a_controlled_path_are_refused(team: Team, office: Office) -> None:
    """The oracle is the server's verdict on every path of up to four segments. No rule names "z" or ends in it."""
    rng = random.Random(1)
    paths = ["kv/" + "/".join(names) for depth in range(1, 5) for names in itertools.product(["a", "ab", "az", "abz", "z"], repeat=depth)
             if depth < 4 or names[3] == "z"]

    def pattern() -> str:
        names = rng.choices(["a", "ab", "+"], k=rng.randint(1, 2))
        return "kv/" + "/".join(names) + rng.choice(["", "/*"] if names[-1] == "+" else ["", "*", "/*"])

    def readable(client: Client) -> set[str]:
        verdicts = client.write("sys/capabilities-self", paths=paths).ok(200).data
        return {path for path in paths if "read" in verdicts[path]}

    alice = office.person("alice", MAY_CREATE_ANY_TOKEN, token_policies=["alice", "creator"])
    team.admin.write("auth/token/roles/new", allowed_policies="new").ok()
    office.set_policy("new", rule("kv/a", "deny"))
    office.set_policy("plain", rule("kv/a", "deny"))
    new, plain = child(team.admin, policies=["new"]), child(team.admin, policies=["plain"])
    refusals = 0
    for _ in range(60):
        guarded, free = pattern(), rule(pattern(), "read") + rule(pattern(), "read")
        text = rule(pattern(), "read") + rule(pattern(), rng.choice(["read", "deny"]))
        for name, policy in ("creator", controlled(guarded) + free), ("plain", rule(guarded, "deny") + free), ("new", text):
            office.set_policy(name, policy)
        needs_approval = readable(alice.client) - readable(plain)  # capabilities include those after approval
        escapes = bool(needs_approval & readable(new))
        assert alice.client.write("auth/token/create/new").status == (403 if escapes else 200), (guarded, free, text)
        refusals += escapes
    assert 5 < refusals < 55


def test_the_wrapping_token_reveals_no_stored_record(team: Team, office: Office, bob: Person) -> None:
    alice = office.person("alice", controlled("kv/a", "update"))
    for path in "response", "request", "approval", "wrapinfo":
        request = approved(alice.client.write("kv/a", password="from-the-body"), bob)
        lookup = team.anonymous.write("sys/wrapping/lookup", token=request.token).ok(200)
        assert lookup.data["approval"]["state"] == "approved" and b"from-the-body" not in lookup.raw
        assert team.client(request.token).read(f"cubbyhole/{path}").status in (403, 404)
    assert team.admin.read("kv/a").data == SECRET


def test_a_move_neither_reads_nor_writes_a_controlled_path(team: Team, office: Office, bob: Person) -> None:
    team.admin.write("sys/mounts/kv2", type="kv-v2").ok()
    team.admin.write("kv2/data/a", data=SECRET).ok()
    team.admin.write("kv/free", x="1").ok()
    reads = "".join(controlled(path, EVERYTHING, factor(controls="read")) for path in ("kv/a", "kv2/data/a"))
    alice = office.person("alice", rule("kv*", EVERYTHING) + reads + controlled("kv/guarded", "create"))
    for source, target in ("kv/a", "kv/b"), ("kv2/a", "kv2/b"), ("kv/free", "kv/guarded"):
        alice.client.write("sys/kv/move", **{"from": source, "to": target}).refused(403)
    for path in "kv2/subkeys/a", "kv2/metadata/a":
        assert SECRET["password"].encode() not in alice.client.read(path).ok(200).raw
    office.set_policy("alice", controlled("*", EVERYTHING, factor(controls="update"), factor("ops", controls="read")))
    unwrap(team, approved(alice.client.write("sys/kv/move", **{"from": "kv/a", "to": "kv/b"}), bob)).refused(403)


def test_an_approved_move_may_touch_the_paths_that_its_approvers_control(team: Team, office: Office, bob: Person) -> None:
    alice = office.person("alice")
    move = {"from": "kv/a", "to": "kv/b"}
    office.set_policy("alice", controlled("*", EVERYTHING) + controlled("kv/a", "read delete", factor(approvals=2)))
    unwrap(team, approved(alice.client.write("sys/kv/move", **move), bob)).refused(403, "this move needs")
    office.set_policy("alice", controlled("*", EVERYTHING))
    unwrap(team, approved(alice.client.write("sys/kv/move", **move), bob)).ok(204)
    assert team.admin.read("kv/b").ok(200).data == SECRET


def test_a_filtered_list_omits_controlled_names_and_a_controlled_folder_is_not_listed(team: Team, office: Office) -> None:
    for path in "kv/b", "kv/x/private/c", "kv/x/public/c":
        team.admin.write(path, x="1").ok()
    filtered = rule("kv/", "list", 'list_scan_response_keys_filter_path = "{{ .path }}{{ .key }}"')
    alice = office.person("alice", filtered + rule("kv/*", "read list") + READ_A + controlled("kv/+/private", "list") + controlled("kv/+/public"))
    assert alice.client.list("kv").ok(200).data["keys"] == ["b", "x/"]
    held(alice.client.list("kv/x/private"))
    assert alice.client.list("kv/x/public").ok(200).data["keys"] == ["c"]


def test_a_controlled_path_sends_no_events_and_a_controlled_subscription_is_refused(team: Team, office: Office) -> None:
    guarded = controlled("kv/a", "subscribe", rule='subscribe_event_types = ["*"]')
    with Subscriber(office.person("alice", MAY_SUBSCRIBE + subscribe_rule("kv/*") + guarded).client) as subscriber:
        for path in "kv/a", "kv/b":
            team.admin.write(path, x="1").ok()
        assert metadata(subscriber.next())["path"] == "kv/b"
    assert refusal(office.person("carol", controlled("sys/events/subscribe/*")).client)[0] == 403


# ---- Who sees a request ----

def test_only_the_requester_and_possible_approvers_see_a_request(team: Team, office: Office, bob: Person) -> None:
    alice = office.person("alice", controlled("kv/a", "update delete", factor(controls="update"), factor("ops", controls="delete")))
    request = held(alice.client.request("POST", "kv/a", {"x": "1"}, headers={"X-Coffer-Reason": "St%C3%B6rung 7"}))
    office.set_policy("bob", rule("kv/a", "read"))
    for viewer, is_own in (alice, True), (bob, False):
        shown, listed = viewer.show(request).ok(200).data, viewer.inbox()[request.accessor]
        assert (shown["request_operation"], shown["request_path"], shown["request_data"]) == ("update", "kv/a", {"x": "1"})
        assert shown["request_entity"]["ID"] == shown["request_entity"]["id"] == alice.entity_id
        assert (listed["own"], listed["can_approve"], listed["reason"]) == (is_own, not is_own, "Störung 7")
        assert "request_data" not in listed
    for outsider in office.person("mallory", groups="ops"), office.person("boss", token_policies="admin"), Person("", "", team.admin):
        assert outsider.inbox() == {}
        outsider.show(request).refused(403)
        outsider.client.write("sys/approvals/lookup", accessor=request.accessor).refused(403)
        outsider.deny(request).refused(403)
    office.leave(bob, "security")
    bob.show(request).refused(403)


def body_for(client: Client, request: Held) -> dict | None:
    data = client.write("sys/approvals/lookup", accessor=request.accessor).ok(200).data
    assert data.get("request_data_hidden", False) == (data["request_data"] is None)
    return data["request_data"]


@pytest.mark.parametrize("kind", ["service", "batch"])
def test_the_body_is_shown_only_to_the_token_that_asked_and_to_tokens_with_the_rule(team: Team, office: Office, kind: str) -> None:
    alice = office.person("alice", controlled("kv/a", "update") + MAY_CREATE_TOKENS, token_policies="alice")
    bob = office.person("bob", MAY_CREATE_TOKENS + rule("kv/a", "read"), "security")
    asker, sibling = child(alice.client, type=kind), child(alice.client, type=kind)
    request = held(asker.write("kv/a", **SECRET))
    others = [sibling, alice.client, office.log_in("alice"), child(bob.client, policies=["bob"]),
              office.person("carol", rule("sys/control-group/request", "deny"), "security").client,
              office.person("dave", controlled("sys/control-group/request", "update"), "security").client]
    for _ in "pending", "denied":
        assert [body_for(client, request) for client in (asker, bob.client, team.root)] == [SECRET] * 3
        assert [body_for(client, request) for client in others] == [None] * len(others)
        bob.deny(request)


@pytest.mark.parametrize(("method", "path", "body", "hidden"), [
    ("POST", "kv/a", {"data": {"a": "1"}, "n": 5}, {"data": HIDDEN, "n": HIDDEN}),
    ("POST", "v2/data/a", {"data": {"a": "1", "b": {"c": "2"}}, "options": {"cas": 1}}, {"data": {"a": HIDDEN, "b": HIDDEN}, "options": {"cas": 1}}),
    ("POST", "inner/v2/data/new", {"data": {"a": "1"}, "stray": "2"}, {"data": {"a": HIDDEN}, "stray": HIDDEN}),
    ("PATCH", "v2/data/a", {"data": {"a": "2", "b": None}}, {"data": {"a": HIDDEN, "b": None}})])
def test_the_values_of_a_held_secret_are_shown_only_to_its_readers(team: Team, office: Office, bob: Person, method: str, path: str, body: dict,
                                                                   hidden: dict) -> None:
    team.admin.write("sys/namespaces/inner").ok()
    for namespace in "", "inner/":
        team.admin.write(f"{namespace}sys/mounts/v2", type="kv-v2").ok()
    team.admin.write("v2/data/a", data={"a": "1"}).ok()
    alice = office.person("alice", controlled(path, "create update patch"))
    request = held(alice.client.patch(path, **body) if method == "PATCH" else alice.client.write(path, **body))
    readers = [alice.client, team.root, office.person("carol", rule(path, "read"), "security").client]
    others = [bob.client, office.log_in("alice"), office.person("dave", controlled(path), "security").client]
    assert [body_for(client, request) for client in readers] == [body] * len(readers)
    assert [body_for(client, request) for client in others] == [hidden] * len(others)
    assert bob.show(request).ok(200).data["request_data"] == hidden


@pytest.mark.parametrize("change", ["move", "replace", "upgrade"])
def test_the_values_of_a_held_secret_stay_hidden_when_its_mount_changes(team: Team, office: Office, bob: Person, change: str) -> None:
    request = held(office.person("alice", controlled("kv/keys/a", "create")).client.write("kv/keys/a", **SECRET))
    if change == "upgrade":
        team.admin.write("sys/mounts/kv/tune", options={"version": "2"}).ok()
    else:
        move_mount(team.admin, "kv", "old")
    if change == "replace":
        team.admin.write("sys/mounts/kv", type="transit").ok()
    assert body_for(bob.client, request) == dict.fromkeys(SECRET, HIDDEN)


@pytest.mark.parametrize(("path", "body"), [("v2/destroy/a", {"versions": [1]}), ("v2/metadata/a", {"max_versions": 1}),
                                            ("sys/policies/acl/a", {"policy": "# nothing"}), ("auth/token/create", {"ttl": "1h"})])
def test_an_approver_who_may_not_read_sees_the_parameters_that_are_no_secret(team: Team, office: Office, bob: Person, path: str, body: dict) -> None:
    team.admin.write("sys/mounts/v2", type="kv-v2").ok()
    assert body_for(bob.client, held(office.person("alice", controlled(path, "create update")).client.write(path, **body))) == body


def test_a_request_waits_only_for_tokens_that_may_approve_it_from_either_namespace(team: Team, office: Office, bob: Person) -> None:
    team.admin.write("sys/namespaces/inner").ok()
    request = held(office.person("alice", controlled("kv/a", "update")).client.write("kv/a", **SECRET))
    assert not office.person("carol", groups="security", token_policies="default").inbox()[request.accessor]["can_approve"]
    office.set_policy("bob", rule("kv/a", "read"))
    dave = office.person("dave", rule("inner/sys/control-group/*", "update") + rule("kv/a", "read"), "security", token_policies="dave")
    for approver in bob, dave:
        below = with_token(approver, approver.client.within(f"{team.name}/inner", approver.client.token))
        assert below.inbox()[request.accessor]["can_approve"] and body_for(below.client, request) == SECRET


def test_another_login_withdraws_a_request_but_a_token_for_another_job_does_not(team: Team, office: Office) -> None:
    alice = office.person("alice", READ_A + MAY_CREATE_TOKENS, token_policies=["alice", "ci"])
    request = ask(alice)
    with_token(alice, child(alice.client, policies=["ci"])).deny(request).refused(403)
    with_token(alice, office.log_in("alice")).deny(request).ok(204)


def test_the_inbox_needs_no_rule_but_obeys_a_denial(office: Office) -> None:
    for name, text in ("none", ""), ("wide", rule("sys/*", "update")), ("controlled", controlled("*", EVERYTHING)):
        person = office.person(name, READ_A + text, token_policies=[name])
        request = ask(person)
        assert list(person.inbox()) == [request.accessor]
        person.client.write("sys/approvals/lookup", accessor=request.accessor).ok(200)
    office.person("denied", rule("sys/approvals/*", "deny")).client.list("sys/approvals").refused(403)


def test_an_approver_does_not_learn_the_role_id_of_the_requester(team: Team, alice: Person, bob: Person) -> None:
    team.admin.write("auth/approle/role/app", role_id="the-role-id", bind_secret_id=False, secret_id_bound_cidrs="127.0.0.0/8", token_policies="alice").ok()
    app = team.client(team.anonymous.write("auth/approle/login", role_id="the-role-id").ok(200).auth["client_token"])
    assert b"the-role-id" not in bob.show(held(app.read("kv/a"))).ok(200).raw


# ---- Denying ----

def test_a_denial_is_final_and_tells_the_requester_why(team: Team, office: Office, alice: Person, bob: Person) -> None:
    carol = office.person("carol", groups="security")
    request = approved(alice.client.read("kv/a"), bob)
    carol.deny(request, "not on Fridays").ok(204)
    office.leave(carol, "security")
    office.set_policy("alice", rule("kv/a", "read"))
    unwrap(team, request).refused(403, "carol has denied the request: not on Fridays")
    assert alice.show(request).data["denial"]["reason"] == "not on Fridays"
    office.set_policy("alice", READ_A)
    office.person("dave", groups="security").approve(request).refused(400, "has been denied")
    bob.deny(request).refused(400, "has been denied")


def test_denying_needs_the_right_to_approve_but_withdrawing_needs_none(team: Team, office: Office) -> None:
    alice = office.person("alice", READ_A, token_policies="alice")
    own, other = ask(alice), ask(alice)
    office.person("carol", groups="security", token_policies="default").deny(own).refused(403, "sys/control-group/authorize")
    alice.deny(own).ok(204)
    unwrap(team, own).refused(403, "alice has denied the request")
    team.root.write("sys/approvals/deny", accessor=other.accessor).ok(204)
    unwrap(team, other).refused(403, "a root token has denied the request")


def test_a_reason_is_one_short_line_of_visible_text(team: Team, alice: Person, bob: Person) -> None:
    for encoded in "x" * 501, "a%1B[2Jb", "a%0Ab", "a%E2%80%AEb":
        alice.client.request("GET", "kv/a", headers={"X-Coffer-Reason": encoded}).refused(400, "a reason")
    request = ask(alice, X_Coffer_Reason="100% sure")
    assert bob.inbox()[request.accessor]["reason"] == "100% sure"
    for reason in "x" * 501, "a\x1b[2Jb", "a\u202eb":
        bob.deny(request, reason).refused(400)
    for reason in "ö" * 250, "x" + "ö" * 249:  # an error message is cut short, once within a character
        request = ask(alice)
        bob.deny(request, reason).ok(204)
        unwrap(team, request).refused(403, "bob has denied the request")


# ---- The target must be the one that was approved ----

def test_an_approval_does_not_carry_over_to_a_new_mount(team: Team, alice: Person, bob: Person) -> None:
    request = approved(alice.client.read("kv/a"), bob)
    team.admin.delete("sys/mounts/kv").ok()
    unwrap(team, request).refused(404)
    team.admin.write("sys/mounts/kv", type="kv").ok()
    team.admin.write("kv/a", **SECRET).ok()
    unwrap(team, request).refused(400, "the mount has been replaced")


def test_an_approval_does_not_carry_over_to_a_new_namespace(team: Team, office: Office, bob: Person) -> None:
    team.admin.write("sys/namespaces/inner").ok(200)
    request = approved(office.person("alice", controlled("inner/sys/mounts")).client.read("inner/sys/mounts"), bob)
    team.admin.delete("sys/namespaces/inner").ok()
    wait_for("the namespace is gone", lambda: team.admin.read("sys/namespaces/inner").status == 404)
    team.admin.write("sys/namespaces/inner").ok(200)
    unwrap(team, request).refused(400, "the mount has been replaced")


def test_an_approved_create_does_not_become_an_update_nor_the_reverse(team: Team, office: Office, bob: Person) -> None:
    alice = office.person("alice", controlled("kv/*", "create update"))
    create, update = (approved(alice.client.write(path, x="alice"), bob) for path in ("kv/new", "kv/a"))
    team.admin.write("kv/new", **SECRET).ok()
    team.admin.delete("kv/a").ok()
    unwrap(team, create).refused(400, "a request to create was approved")
    unwrap(team, update).refused(400, "a request to update was approved")
    assert (team.admin.read("kv/new").data, team.admin.read("kv/a").status) == (SECRET, 404)


def test_the_token_cannot_be_rewrapped_or_renewed_but_can_be_revoked(team: Team, alice: Person, bob: Person) -> None:
    request = approved(alice.client.read("kv/a"), bob)
    team.admin.write("sys/wrapping/rewrap", token=request.token).refused(400, "cannot be rewrapped")
    team.admin.write("auth/token/renew-accessor", accessor=request.accessor).refused(400)
    assert state(bob, request) == "approved"
    team.admin.write("auth/token/revoke-accessor", accessor=request.accessor).ok()
    unwrap(team, request).refused(400, GONE)


# ---- The audit log and events ----

def test_the_audit_log_names_the_requester_the_approvers_and_the_unwrapper(team: Team, office: Office, bob: Person) -> None:
    alice, carol = office.person("alice", controlled("kv/a", "update")), office.person("carol")
    before = len(team.node.audit_entries())
    request = approved(alice.client.write("kv/a", password="from-the-body"), bob)
    bob.show(request).ok(200)
    carol.unwrap(request).ok(204)
    entries = team.node.audit_entries()[before:]
    asked, pending, *executed = (entry for entry in entries if entry["request"]["path"] == "kv/a")
    assert pending["auth"]["approval"]["state"] == "pending"
    assert [entry["type"] for entry in executed] == ["request", "response"]
    for entry in executed:
        approval = entry["auth"]["approval"]
        assert entry["auth"]["entity_id"] == approval["requester"]["entity_id"] == alice.entity_id
        assert [approver["entity_name"] for approver in approval["approvers"]] == ["bob"]
        assert approval["unwrapped_by"]["entity_id"] == carol.entity_id
        assert approval["request_id"] == asked["request"]["id"] != entry["request"]["id"]
        assert entry["request"]["data"] == asked["request"]["data"]
    assert not any(secret in json.dumps(entries) for secret in ("from-the-body", request.token, alice.client.token))


def test_an_unwrap_that_cannot_be_audited_executes_nothing(team: Team, office: Office, bob: Person) -> None:
    request = approved(office.person("alice", controlled("kv/a", "delete")).client.delete("kv/a"), bob)
    team.node.faults.fail("write", errno.EIO, "audit.log")
    try:
        unwrap(team, request).refused(500)
    finally:
        team.node.faults.clear()
    assert team.admin.read("kv/a").data == SECRET
    unwrap(team, request).ok(204)


def test_events_report_requests_approvals_and_denials_without_the_body(team: Team, office: Office, bob: Person) -> None:
    alice = office.person("alice", controlled("kv/*", "create update"))
    with Subscriber(team.with_policies(MAY_SUBSCRIBE + subscribe_rule("sys/approvals/kv/a")), "approval/*") as bot:
        held(alice.client.write("kv/other", x="1"))
        request = approved(alice.client.request("POST", "kv/a", SECRET, headers={"X-Coffer-Reason": "outage"}), bob)
        bob.deny(request, "it is over").ok(204)
        events = [bot.next() for _ in range(3)]
    assert [(event["data"]["event_type"], *map(metadata(event).get, ("state", "by", "reason"))) for event in events] == [
        ("approval/request", "pending", None, "outage"), ("approval/approve", "approved", "bob", "outage"), ("approval/deny", "denied", "bob", "it is over")]
    assert {(metadata(event)["accessor"], metadata(event)["requester"]) for event in events} == {(request.accessor, "alice")}
    assert SECRET["password"] not in json.dumps(events) and request.token not in json.dumps(events)


# ---- Limits ----

def test_a_large_or_malformed_request_is_not_held(office: Office, bob: Person) -> None:
    alice = office.person("alice", controlled("*", EVERYTHING))
    alice.client.write("kv/a", x="x" * 65536).refused(413, "at most 65536 bytes")
    alice.client.write("ssh/roles/otp", port="many").refused(400)
    alice.client.read("nowhere/a").refused(404)
    assert bob.inbox() == {}
    held(alice.client.write("kv/a", x="x" * 65000))


def test_an_entity_has_at_most_100_pending_requests_with_all_its_tokens(office: Office, alice: Person) -> None:
    first, *_ = (ask(alice) for _ in range(100))
    office.log_in("alice").read("kv/a").refused(429, "100 requests")
    ask(office.person("carol", READ_A))
    alice.deny(first).ok(204)
    ask(alice)
    alice.client.read("kv/a").refused(429)
    assert len(alice.inbox()) == 100


def test_a_rate_limit_applies_to_the_execution_and_leaves_the_approval_unused(team: Team, alice: Person, bob: Person) -> None:
    quota = f"sys/quotas/rate-limit/{team.name}"
    team.node.root.write(quota, path=f"{team.name}/kv/a", rate=1, interval=HOUR).ok()
    request = approved(alice.client.read("kv/a"), bob)
    unwrap(team, request).refused(429)
    team.node.root.delete(quota).ok()
    assert unwrap(team, request).ok(200).data == SECRET


def test_a_control_group_adds_no_storage_access_to_other_paths(team: Team, office: Office) -> None:
    def accesses(person: Person) -> int:
        person.client.read("kv/a").ok(200)  # fills the caches
        count = 0
        for failing in each_failure(team):
            with failing:
                count += person.client.read("kv/a").status != 200
        return count
    people = [office.person(name, rule("kv/a", "read") + other("kv/b", "read")) for name, other in (("alice", controlled), ("carol", rule))]
    with idle(team):
        assert accesses(people[0]) == accesses(people[1])


# ---- Questions about access ----

def test_explain_and_capabilities_say_whose_approval_is_needed(team: Team, alice: Person) -> None:
    own = alice.client.write("sys/policies/explain-self", operation="read", path="kv/a").ok(200).data
    other = team.admin.write("sys/policies/explain", operation="read", path="kv/a", accessor=about(alice.client)["accessor"]).ok(200).data
    for verdict in own, other:
        assert (verdict["allowed"], verdict["reason"], verdict["approval"]) == (False, "needs_approval", "1 of security")
        assert "after approval by 1 of security" in verdict["message"]
    assert denial(alice.client.delete("kv/a"))["restricted"]
    answer = alice.client.write("sys/capabilities-self", paths=["kv/a", "sys/control-group/request"]).ok(200)
    assert (answer.data["kv/a"], answer.warnings) == (["read"], ["kv/a: read only after approval by 1 of security"])
    assert alice.inbox() == {}


def test_who_can_lists_those_who_need_approval(team: Team, alice: Person) -> None:
    principals = team.admin.write("sys/policies/who-can", operation="read", path="kv/a").ok(200).data["principals"]
    assert {(principal["rule"], principal.get("approval")) for principal in principals} == {("kv/a", "1 of security"), ("*", None)}


@pytest.mark.parametrize("path", ["kv/a", "kv/{{identity.entity.name}}"])
def test_a_diff_shows_every_change_of_approvers(team: Team, office: Office, path: str) -> None:
    def changes(text: str) -> list[object]:
        return [change.get("approvals") for change in team.admin.write("sys/policies/diff", name="alice", policy=text).ok(200).data["changes"]]
    office.person("alice", controlled(path))
    assert changes(controlled(path)) == []
    assert changes(rule(path, "read")) == [{"read": {"before": "1 of security", "after": None}}]
    assert changes(controlled(path, "read", factor("ops", 2))) == [{"read": {"before": "1 of security", "after": "2 of ops"}}]


def test_the_linter_finds_ways_around_a_control_group(team: Team) -> None:
    team.admin.write("sys/mounts/aws", type="aws").ok()
    team.admin.write("sys/mounts/ca", type="pki").ok()
    admin = controlled("aws/creds/admin")
    for text, finding in [
        (controlled("sys/mounts/*", "create update", factor(controls="create")), "allows update without"),
        (controlled("kv/*", "create update", factor(controls="create")), None),
        (controlled("sys/policies/acl/*", "update") + rule("sys/*", "update"), None),
        (controlled("sys/policies/acl/*", "update") + rule("sys/policy/*", "update"), 'allows "sys/policy/*" without approval'),
        (controlled("ca/issue/a", "update") + rule("ca/*", "update"), None),
        (controlled("ca/issue/*", "update") + rule("ca/issuer/*", "update"), '"ca/issuer/+/issue/'),
        (controlled("ca/issue/a", "update") + rule("ca/*", "update") + rule("ca/issuer/*", "deny") + rule("ca/sign*", "deny"), None),
        (controlled("kv/*") + rule("kv/a", "read"), 'it is more specific than "kv/*"'),
        (controlled("kv/+/a") + rule("kv/x/a", "read"), 'it is more specific than "kv/+/a"'),
        (controlled("kv/a", "update patch", factor(controls="update")), "allows patch without"),
        (controlled("kv/", "list scan", factor(controls="list")), "allows scan without"),
        (controlled("aws/creds/admin", "read update", factor(controls="read")), None),
        (admin + rule("aws/*", "read"), None),
        (admin + rule("aws/sts/admin", "read"), 'allows "aws/sts/admin" without approval'),
        (admin + rule("aws/*", "read") + rule("aws/sts/*", "deny"), None),
        (admin + rule("aws/*", "read") + controlled("aws/sts/admin"), None),
        (controlled("kv/*") + controlled("kv/a") + rule("kv/b", "deny") + rule("kv/a", "read"), None),
        (controlled("kv/a", "read update patch", factor(controls="write")) + rule("kv/*", "read"), None),
    ]:
        findings = team.admin.write("sys/policies/lint", policy=text).ok(200).data["findings"]
        assert [finding in found for found in findings if finding] == [True] if finding else findings == [], (text, findings)
    allowed = team.admin.write("sys/policies/lint", policy=controlled("kv/a", "read list", factor(controls="read")), path="kv/a").data
    assert (allowed["capabilities"], allowed["approvals"]) == (["list", "read"], {"read": "1 of security"})
