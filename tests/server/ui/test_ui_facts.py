# SPDX-License-Identifier: Apache-2.0
"""The web UI shows correct facts about leases, applications, certificates, the cluster and its seal."""
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from lib.administrator import admin_token
from lib.browser import Browser
from lib.cluster import Cluster
from lib.moto import Moto
from lib.node import Node
from lib.pages import log_in, rules, token_with, visit
from lib.process import wait_for
from lib.static_seal import StaticSeal

pytestmark = pytest.mark.coffer_only

PAGE_OF_LEASES = 1000


@pytest.fixture(scope="module", autouse=True)
def approle(site: Node) -> None:
    site.root.write("sys/auth/approle", type="approle").ok()


def logins(site: Node, role: str, count: int) -> list[str]:
    root = site.root
    root.write(f"auth/approle/role/{role}", token_policies=f"for-{role}").ok()
    given = {"role_id": root.read(f"auth/approle/role/{role}/role-id").data["role_id"], "secret_id": root.write(f"auth/approle/role/{role}/secret-id").data["secret_id"]}
    with ThreadPoolExecutor(8) as pool:
        return list(pool.map(lambda _: root.write("auth/approle/login", **given).ok(200).auth["client_token"], range(count)))


def test_a_whole_holder_or_lease_id_in_the_filter_selects_nothing_similar(site: Node, tab: Browser) -> None:
    site.root.write("auth/token/roles/staff").ok()
    for name in ("dev", "dev", "dev2"):
        site.root.write("auth/token/create/staff", display_name=name).ok()
    first = site.root.list("sys/leases/lookup/auth/token/create/staff").data["keys"][0]
    log_in(site, tab, admin_token(site), "#/leases/?filter=token-dev")
    tab.sees("Revoke these 2")
    visit(tab, f"#/leases/?filter=auth/token/create/staff/{first}")
    tab.sees("Revoke these 1")


def test_the_warning_of_a_response_without_a_body_is_shown(site: Node, tab: Browser, unique: str) -> None:
    site.root.write(f"sys/mounts/{unique}", type="aws").ok()
    site.root.write(f"{unique}/roles/brief", credential_type="assumed_role", role_arns="arn:aws:iam::123456789012:role/brief").ok()
    log_in(site, tab, admin_token(site), f"#/paths/{unique}/?at=/roles/{{name}}&name=brief")
    tab.fill(max_sts_ttl="60")
    tab.type("\n")
    tab.sees("max_sts_ttl is below its minimum")


def test_the_filter_finds_the_lease_of_an_access_key(site: Node, tab: Browser, moto: Moto, unique: str) -> None:
    site.root.write(f"sys/mounts/{unique}", type="aws").ok()
    site.root.write(f"{unique}/config/root", **moto.root_config()).ok()
    site.root.write(f"{unique}/roles/look", credential_type="iam_user",
                    policy_document='{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "ec2:*", "Resource": "*"}]}').ok()
    keys = [site.root.read(f"{unique}/creds/look").ok(200).data["access_key"] for _ in range(2)]
    log_in(site, tab, admin_token(site), f"#/leases/?filter={keys[0]}")
    tab.sees("Revoke these 1")
    site.root.delete(f"sys/mounts/{unique}").ok()


def test_the_logins_of_one_role_are_found_among_all_and_revoked_together(site: Node, tab: Browser) -> None:
    others, leaked = logins(site, "usual", PAGE_OF_LEASES + 1), logins(site, "leaked", 5)
    log_in(site, tab, token_with(site, "responder", rules({"sys/leases/lookup/*": "list sudo", "sys/leases/revoke": "update"})), "#/leases")
    tab.sees("1,001")
    tab.fill_labelled("Filter by role, holder or path", "leaked")
    tab.press("Revoke these 5: Logins with the role leaked")
    tab.confirm("Revoke", "revoke 5 leases")
    tab.sees("Revoked 5 of 5 leases")
    assert [site.client(token).read("auth/token/lookup-self").status for token in [*leaked, others[0]]] == [403] * 5 + [200]
    tab.press("Logins with the role usual")
    tab.sees("1,001 leases")


def test_the_list_of_leases_names_holders_only_to_who_may_look_them_up(site: Node) -> None:
    site.root.write("sys/policies/acl/lister", policy=rules({"sys/leases/lookup/*": "list sudo"})).ok()
    site.root.write("auth/token/roles/lister").ok()
    token = site.root.write("auth/token/create/lister", policies=["lister"], no_default_policy=True, display_name="named").ok(200).auth["client_token"]
    for client, holder in ((site.root, "token-named"), (site.client(token), None)):
        [lease] = client.list("sys/leases/lookup/auth/token/create/lister/", detailed="true", holders="true").ok(200).data["leases"]
        assert lease.get("display_name") == holder


def test_an_application_is_called_by_its_role_and_has_that_roles_policies(site: Node, tab: Browser) -> None:
    logins(site, "billing", 1)
    log_in(site, tab, admin_token(site), "#/people")
    tab.press("billing (approle) approle/")
    tab.sees("for-billing role billing at approle/")
    assert "incomplete" not in tab.text()
    log_in(site, tab, token_with(site, "helpdesk", rules({"identity/*": "read list"})), "#/people")
    tab.press("billing (approle) approle/")
    tab.sees("You may not read auth/approle/role/billing")


def test_a_certificate_is_shown_with_all_its_names_and_the_warning_about_its_validity(site: Node, tab: Browser) -> None:
    names = [f"host{n}.example.com" for n in range(6)] + ["10.0.0.1", "2001:db8::1"]
    site.root.write("sys/mounts/pki", type="pki").ok()
    site.root.write("pki/root/generate/internal", common_name="Root", key_type="ec").ok()
    site.root.write("pki/roles/web", allow_any_name=True, key_type="ec", max_ttl="48h").ok()
    log_in(site, tab, admin_token(site), "#/pki/pki/")
    tab.fill(common_name=names[0], alt_names=", ".join(names[1:]), ttl="8760h")
    tab.press("Issue")
    tab.sees("the most that is allowed here")
    tab.press("View details")
    tab.sees(", ".join(names))


@pytest.fixture(scope="module")
def five(shared_nodes) -> Cluster:
    return shared_nodes.cluster(5, config_extra="ui = true").ready()


def test_the_cluster_page_follows_the_nodes(five: Cluster, tab: Browser) -> None:
    five.root.write("sys/storage/raft/autopilot/configuration", last_contact_threshold="1s").ok()
    log_in(five.wait_leader(), tab, admin_token(five.wait_leader()), "#/cluster")
    tab.sees("Hand over leadership")
    paused = five.standbys()[0]
    paused.process.pause()
    try:
        tab.sees(f"{paused.name} is not healthy")
    finally:
        paused.process.resume()
    five.wait_level()


@pytest.mark.parametrize("way", ["root", "team member", "second"])
def test_the_leadership_is_handed_over_and_nodes_are_removed_and_sealed(five: Cluster, tab: Browser, way: str) -> None:
    """Each value of `way` removes one of the five nodes."""
    leader = five.wait_leader()
    policy = {"sys/storage/raft/autopilot/state": "read", "sys/storage/raft/remove-peer": "update sudo", "sys/step-down": "update sudo", "sys/seal": "update sudo", "sys/audit": "read sudo"}
    token = token_with(leader, "operator", rules(policy)) if way == "team member" else five.root_token

    def do(button: str, verb: str, node: Node, path: str, **body: str) -> None:
        tab.press(button)
        if way == "second":
            five.root.write(path, **body).ok()
            wait_for("the colleague's step-down has taken effect", lambda: path != "sys/step-down" or five.wait_leader(other_than=node))
        tab.confirm(verb, node.name)
        tab.waits()

    log_in(leader, tab, token, "#/cluster")
    leaving = five.standbys()[0]
    do(f"Remove {leaving.name}", "Remove", leaving, "sys/storage/raft/remove-peer", server_id=leaving.name)
    assert leaving.name not in five.members()
    leaving.kill()

    do("Hand over leadership", "Hand over", leader, "sys/step-down")
    heir = five.wait_leader(other_than=leader)
    tab.sees(f"The leader is now {heir.address}")
    tab.sees("Go to the leader")
    wait_for("it offers to seal only the leader", lambda: "Seal this node" not in tab.text())
    visit(tab, "#/audit")  # the page's JavaScript module is loaded from the former leader
    tab.sees("There is no audit device")

    log_in(heir, tab, token, "#/cluster")
    do("Seal this node", "Seal", heir, "sys/seal")
    tab.sees("This node is sealed")
    heir.unseal()
    five.wait_leader()
    five.wait_level()


def test_a_node_that_unseals_itself_takes_recovery_keys_after_it_was_sealed_by_hand(nodes, tab: Browser, tmp_path: Path) -> None:
    node = nodes.node(config_extra="ui = true" + StaticSeal(tmp_path, "k1").stanza())
    node.start()
    keys = node.api("PUT", "sys/init", recovery_shares=1, recovery_threshold=1).ok(200).json
    node.wait_active()
    log_in(node, tab, keys["root_token"], "#/cluster")
    tab.press("Seal this node")
    tab.confirm("Seal", node.name)
    tab.sees("it stays sealed until enough recovery keys are entered")
    tab.fill(key=f"{keys['recovery_keys_base64'][0]} ")
    tab.press("Unseal")
    tab.sees("There is only one node")
