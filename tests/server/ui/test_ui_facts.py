# SPDX-License-Identifier: Apache-2.0
"""Pages of the web UI say what is true: of leases, applications, certificates, the cluster and its seal."""
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from lib.browser import Browser
from lib.node import Node
from lib.pages import log_in, rules, token_with, visit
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
    tab.press("Show more")
    tab.sees("801 not shown yet")


def test_the_list_of_leases_names_holders_only_to_who_may_look_them_up(site: Node) -> None:
    site.root.write("sys/policies/acl/lister", policy=rules({"sys/leases/lookup/*": "list sudo"})).ok()
    token = site.root.write("auth/token/create-orphan", policies=["lister"], no_default_policy=True, display_name="named").ok(200).auth["client_token"]
    for client, holder in ((site.root, "token-named"), (site.client(token), None)):
        [lease] = client.list("sys/leases/lookup/auth/token/create-orphan/", detailed="true", holders="true").ok(200).data["leases"]
        assert lease.get("display_name") == holder


def test_an_application_is_called_by_its_role_and_has_that_roles_policies(site: Node, tab: Browser) -> None:
    logins(site, "billing", 1)
    log_in(site, tab, site.keys.root_token, "#/people")
    tab.press("billing approle/")
    tab.sees("for-billing role billing at approle/")
    assert "incomplete" not in tab.text()
    log_in(site, tab, token_with(site, "helpdesk", rules({"identity/*": "read list"})), "#/people")
    tab.press("billing approle/")
    tab.sees("You may not read auth/approle/role/billing")


def test_a_certificate_is_shown_with_all_its_names_and_the_warning_about_its_validity(site: Node, tab: Browser) -> None:
    names = [f"host{n}.example.com" for n in range(6)] + ["10.0.0.1", "2001:db8::1"]
    site.root.write("sys/mounts/pki", type="pki").ok()
    site.root.write("pki/root/generate/internal", common_name="Root", key_type="ec").ok()
    site.root.write("pki/roles/web", allow_any_name=True, key_type="ec", max_ttl="48h").ok()
    log_in(site, tab, site.keys.root_token, "#/pki/pki/")
    tab.fill(common_name=names[0], alt_names=", ".join(names[1:]), ttl="8760h")
    tab.press("Issue")
    tab.sees("the most that is allowed here")
    tab.press("View details")
    tab.sees(", ".join(names))


def test_the_cluster_page_follows_the_nodes_and_says_where_the_leader_went(nodes, tab: Browser) -> None:
    cluster = nodes.cluster(3, config_extra="ui = true").ready()
    leader = cluster.wait_leader()
    cluster.root.write("sys/storage/raft/autopilot/configuration", last_contact_threshold="1s").ok()
    log_in(leader, tab, cluster.root_token, "#/cluster")
    tab.sees("Hand over leadership")
    paused = cluster.standbys()[0]
    paused.process.pause()
    try:
        tab.sees(f"{paused.name} is not healthy")
    finally:
        paused.process.resume()
    cluster.wait_level()
    tab.press("Hand over leadership")
    tab.confirm("Hand over", leader.name)
    tab.sees(f"The leader is now {cluster.wait_leader(other_than=leader).address}")
    tab.sees("Go to the leader")
    assert "Seal this node" not in tab.text()
    visit(tab, "#/audit")  # its module comes from the former leader
    tab.sees("There is no audit device")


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
