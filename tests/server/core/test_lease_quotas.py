# SPDX-License-Identifier: Apache-2.0
"""How many leases there may be: counted exactly, whoever comes at once, and whoever leads."""
import concurrent.futures

import pytest

from lib.process import wait_for

LIMITS = "sys/quotas/lease-count"


def prepare(root):
    root.write("sys/auth/up", type="userpass").ok(204)
    for user in ("ann", "bob"):
        root.write(f"auth/up/users/{user}", password="p", token_ttl="1h").ok(204)


@pytest.fixture
def ready(node):
    node.ready()
    prepare(node.root)
    return node


def login(client, user="bob"):
    return client.write(f"auth/up/login/{user}", password="p")


def limit(client, name, **body):
    client.request("POST", f"{LIMITS}/{name}", body=body).ok(204)
    wait_for("the leases are counted", lambda: counter(client, name) is not None)


def counter(client, name):
    return client.read(f"{LIMITS}/{name}").ok(200).data["counter"]


def refused(answer, path="auth/up/login/bob"):
    answer.refused(429, f'1 error occurred:\n\t* request path "{path}": lease count quota exceeded\n\n')


def test_rules_are_kept_listed_and_deleted(ready):
    root = ready.root
    root.list(LIMITS).refused(404)
    root.read(f"{LIMITS}/a").refused(404)
    limit(root, "a", path="auth/up", max_leases=5)
    assert root.read(f"{LIMITS}/a").ok(200).data == {
        "counter": 0, "inheritable": False, "max_leases": 5, "name": "a", "path": "auth/up/", "role": "", "type": "lease-count"}
    assert root.list(LIMITS).ok(200).data["keys"] == ["a"]
    root.request("POST", f"{LIMITS}/b", body={"path": "auth/up", "max_leases": 1}).refused(
        400, 'quota rule with similar properties exists under the name "a"')
    root.request("POST", f"{LIMITS}/b", body={"path": "auth/up"}).refused(400, "'max_leases' is invalid")
    root.request("POST", f"{LIMITS}/b", body={"path": "nope/", "max_leases": 1}).refused(400, 'invalid mount path "nope/"')
    root.delete(f"{LIMITS}/a").ok(204)
    root.list(LIMITS).refused(404)


@pytest.mark.heavy
def test_of_many_logins_at_once_as_many_succeed_as_there_is_room_for(ready):
    login(ready.root).ok(200)
    limit(ready.root, "a", path="auth/up", max_leases=10)
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        answers = list(pool.map(lambda _: login(ready.client()), range(40)))
    assert sorted(answer.status for answer in answers) == [200] * 9 + [429] * 31
    assert counter(ready.root, "a") == 10
    refused(login(ready.root))


def test_what_ends_makes_room(ready):
    limit(ready.root, "a", path="auth/up", max_leases=1)
    token = login(ready.root).ok(200).json["auth"]["client_token"]
    refused(login(ready.root))
    ready.client(token).write("auth/token/revoke-self").ok(204)
    login(ready.root).ok(200)
    ready.root.request("PUT", "sys/leases/revoke-prefix/auth/up").ok(204)
    wait_for("the token is gone", lambda: counter(ready.root, "a") == 0)
    login(ready.root).ok(200)


def test_the_longest_path_counts_and_a_root_token_is_always_made(ready):
    limit(ready.root, "all", max_leases=1)
    limit(ready.root, "ann", path="auth/up/login/ann", max_leases=2)
    login(ready.root, "bob").ok(200)
    refused(login(ready.root, "bob"))
    for _ in range(2):
        login(ready.root, "ann").ok(200)
    refused(login(ready.root, "ann"), "auth/up/login/ann")
    refused(ready.root.write("auth/token/create", policies=["default"]), "auth/token/create")
    refused(ready.root.write("auth/token/create", policies=["default"], type="batch"), "auth/token/create")
    ready.root.write("auth/token/create", policies=["root"]).ok(200)
    assert (counter(ready.root, "all"), counter(ready.root, "ann")) == (2, 2)


def test_a_new_leader_counts_what_there_is(nodes):
    cluster = nodes.cluster(3).ready()
    prepare(cluster.root)
    limit(cluster.root, "a", path="auth/up", max_leases=3)
    for _ in range(2):
        login(cluster.root).ok(200)
    cluster.wait_leader().kill()
    root = cluster.wait_leader().root
    wait_for("the leases are counted", lambda: counter(root, "a") == 2)
    login(root).ok(200)
    refused(login(root))


@pytest.mark.heavy
def test_those_of_a_namespace_are_counted_there_and_below_it_only_if_the_limit_is_inheritable(ready):
    root, team, below = ready.root, ready.root.within("team"), ready.root.within("team/below")
    root.write("sys/namespaces/team").ok(200)
    team.write("sys/namespaces/below").ok(200)
    prepare(team)
    prepare(below)
    for client in (root, team, below):
        login(client).ok(200)
    limit(root, "a", path="team", max_leases=2)
    assert counter(root, "a") == 1
    login(team).ok(200)
    refused(login(team), "team/auth/up/login/bob")
    login(below).ok(200)
    limit(root, "a", path="team", max_leases=5, inheritable=True)
    assert counter(root, "a") == 4
    login(below).ok(200)
    refused(login(team), "team/auth/up/login/bob")
    below.request("PUT", "sys/leases/revoke-prefix/auth/up").ok(204)
    wait_for("the tokens are gone", lambda: counter(root, "a") == 2)
    login(root).ok(200)


@pytest.mark.coffer_only
def test_a_leader_stops_without_waiting_for_its_count_and_the_next_one_counts_all_leases(production):
    """The slowed count would take 30 s, which is longer than stop() waits."""
    cluster, root = production.cluster, production.root
    for _ in range(1300):
        root.write("auth/token/create-orphan", ttl="1h").ok(200)
    limit(root, "all", max_leases=2000)
    counted = wait_for("the leases are counted", lambda: counter(root, "all"))
    assert counted >= 1300
    slow = cluster.standbys()[0]
    slow.stop()
    slow.env["COFFER_FAILPOINTS"] = "txn.long_scan=sleep:3000"
    cluster.revive(slow)
    cluster.hand_over(slow)
    slow.root.write("auth/token/create-orphan", policies=["default"]).refused(503, "being counted")
    slow.stop()
    assert "cannot count" not in slow.process.text()
    heir = cluster.wait_leader().root
    wait_for("a lease is created again", lambda: heir.write("auth/token/create-orphan", policies=["default"]).status == 200)
    assert counter(heir, "all") == counted + 1
