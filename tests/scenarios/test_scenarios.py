# SPDX-License-Identifier: Apache-2.0
"""Each scenario file is played on Coffer and on OpenBao; see README.md beside this file.

    COFFER_BIN=… pytest -c tests/pytest.ini tests/scenarios -k kv2
"""
import pytest

from compare import WantedList, play_both
from lib.node import Bao, node_class
from lib.process import wait_for
from scenario import Player, all_scenarios

SCENARIOS = all_scenarios()
REQUESTS_AT_LEAST = 600

# What is always there; the rest is taken away after each scenario.
_MOUNTS = {"cubbyhole/", "identity/", "sys/"}
_POLICIES = {"default", "root", "response-wrapping"}


def _pair(nodes):
    pair = [nodes.node(cls=cls) for cls in (node_class(), Bao)]
    for node in pair:
        node.start()
    return pair


@pytest.fixture(scope="module")
def shared_pair(shared_nodes):
    return [node.ready() for node in _pair(shared_nodes)]


def _delete_namespaces(root):
    """The lowest first: one with others in it stays."""
    found = (root.request("SCAN", "sys/namespaces").data or {}).get("keys", [])
    for path in sorted(found, key=len, reverse=True):
        # OpenBao fails to end wrapping tokens with the namespace. What a scenario has deleted may be on its way out.
        revoked = root.write(f"{path}sys/leases/revoke-prefix/sys")
        parent, _, name = path.strip("/").rpartition("/")
        at = f"{parent}/sys/namespaces/{name}".lstrip("/")
        if revoked.status == 503:  # only delete-sealed removes it, which the scenario must have asked for
            revoked.refused(503, "namespace is sealed")
        else:
            revoked.ok(200, 204, 404)
            root.delete(at).ok()
        wait_for(f"the namespace {path} is gone", lambda at=at: root.read(at).status == 404)


def _clean(node):
    root = node.root
    _delete_namespaces(root)
    for path in set(root.read("sys/mounts").ok(200).data) - _MOUNTS:
        root.delete(f"sys/mounts/{path}").ok()
    for kind in ("login-enforcement", "method/totp"):
        for key in (root.list(f"identity/mfa/{kind}").data or {}).get("keys", []):
            root.delete(f"identity/mfa/{kind}/{key}").ok()
    for path in set(root.read("sys/auth").ok(200).data) - {"token/"}:
        root.delete(f"sys/auth/{path}").ok()
    for name in set(root.list("sys/policies/acl").ok(200).data["keys"]) - _POLICIES:
        root.delete(f"sys/policies/acl/{name}").ok()
    for path in root.read("sys/audit").ok(200).data:
        root.delete(f"sys/audit/{path}").ok()
    for key in (root.list("cubbyhole").data or {}).get("keys", []):
        root.delete(f"cubbyhole/{key}").ok()
    for kind in ("group", "entity"):
        for key in (root.list(f"identity/{kind}/id").data or {}).get("keys", []):
            root.delete(f"identity/{kind}/id/{key}").ok()
    for path in ("auth/token/create", "auth/token/create-orphan"):
        root.write(f"sys/leases/revoke-prefix/{path}").ok()


@pytest.fixture
def pair(request, scenario):
    if scenario.wants_new_servers:
        yield _pair(request.getfixturevalue("nodes"))
        return
    pair = request.getfixturevalue("shared_pair")
    yield pair
    for node in pair:
        _clean(node)


@pytest.mark.parametrize("scenario", SCENARIOS, ids=lambda scenario: scenario.name)
def test_coffer_answers_as_openbao(scenario, pair):
    problems = play_both(scenario, [Player(node) for node in pair], WantedList())
    assert not problems, "\n" + "\n".join(problems)


def test_there_are_enough_requests():
    assert sum(scenario.requests for scenario in SCENARIOS) >= REQUESTS_AT_LEAST
