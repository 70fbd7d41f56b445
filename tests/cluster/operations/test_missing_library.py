# SPDX-License-Identifier: Apache-2.0
"""A node that cannot load a library that a mount needs reports a finding, and does not lead."""
import json
import pathlib
from typing import Any

import pytest

from lib.client import Client
from lib.cluster import Cluster
from lib.fixtures import _Nodes
from lib.node import Node
from lib.process import wait_for

pytestmark = pytest.mark.coffer_only

SONAMES = ("libpq.so.5", "libmariadb.so.3", "liboath.so.0")  # not libldap, which Debian's libcurl needs


def hide_libraries(folder: pathlib.Path, sonames: tuple[str, ...]) -> dict[str, str]:
    """Returns an environment in which the loader finds empty files instead of these libraries."""
    folder.mkdir()
    for soname in sonames:
        (folder / soname).touch()
    return {"LD_LIBRARY_PATH": str(folder)}


def missing(node: Node, token: str) -> set[tuple[str, str]]:
    findings = json.loads(node.cli("status", "-format=json", token=token).stdout).get("findings", [])
    return {(finding["node_id"], finding["subject"]) for finding in findings if finding["kind"] == "library_missing"}


def add_connection(client: Client, plugin: str, url: str) -> None:
    client.write("sys/mounts/database", type="database").ok(204)
    client.write("database/config/db", plugin_name=f"{plugin}-database-plugin", connection_url=url, verify_connection=False).ok()


def autopilot(client: Client) -> dict[str, Any]:
    return client.read("sys/storage/raft/autopilot/state").data or {}


def test_a_leader_without_a_needed_library_hands_over_and_is_fit_again_once_it_is_installed(nodes: _Nodes, tmp_path: pathlib.Path) -> None:
    cluster = nodes.cluster(1, env=hide_libraries(tmp_path / "lib", SONAMES)).ready()
    lacking, complete = cluster.nodes[0], cluster.add_node("complete", env={})
    cluster.join(complete)
    cluster.wait_voters(2)
    cluster.root.write("sys/namespaces/team").ok()
    cluster.root.write("team/identity/mfa/method/totp", issuer="Coffer").ok()

    wait_for("the complete node leads", complete.is_leader)
    wait_for("only the needed library is reported", lambda: missing(complete, cluster.root_token) == {(lacking.node_id, "liboath")}, every=0.5)
    assert "install the package liboath0" in complete.cli("status", token=cluster.root_token).stdout
    cluster.root.write("sys/step-down", node_id=lacking.node_id).refused(503, "cannot serve all mounts")
    state = autopilot(cluster.root)
    assert not state["healthy"] and "missing_plugins" not in state["servers"][lacking.node_id] and "plugins_missing" not in lacking.status()

    (tmp_path / "lib/liboath.so.0").unlink()
    wait_for("the finding is gone", lambda: not missing(complete, cluster.root_token), every=0.5)
    cluster.root.write("sys/step-down", node_id=lacking.node_id).ok(204)


@pytest.mark.exhaustive
def test_each_kind_of_mount_needs_its_own_library_until_it_is_disabled(nodes: _Nodes, tmp_path: pathlib.Path) -> None:
    """All nodes lack the libraries, so no node would be a better leader."""
    cluster = nodes.cluster(2).ready()
    root, token, names = cluster.root, cluster.root_token, [node.node_id for node in cluster.nodes]
    add_connection(root, "postgresql", "postgresql://a:b@127.0.0.1:1/db")
    env = hide_libraries(tmp_path / "lib", SONAMES)
    for node in cluster.nodes:
        node.env.update(env)
    cluster.kill_all()
    cluster.revive(*cluster.nodes)
    leader = cluster.wait_leader()
    root, elections = cluster.root, leader.process.text().count("cannot serve all mounts")

    def expect(*libraries: str) -> None:
        wait_for(f"all nodes lack {libraries}", lambda: missing(leader, token) == {(name, one) for name in names for one in libraries}, every=0.5)

    expect("libpq")
    root.delete("sys/mounts/database").ok(204)
    add_connection(root, "mysql", "a:b@tcp(127.0.0.1:1)/")
    expect("libmariadb")
    root.write("sys/mounts/totp", type="totp").ok(204)
    expect("libmariadb", "liboath")
    assert autopilot(root)["healthy"]
    for path in ("mounts/database", "mounts/totp"):
        root.delete(f"sys/{path}").ok(204)
    expect()
    assert leader.is_leader() and leader.process.text().count("cannot serve all mounts") == elections


def lacking_cluster(nodes: _Nodes, folder: pathlib.Path) -> Cluster:
    """All nodes lack a library that a mount needs. The first one leads."""
    cluster: Cluster = nodes.cluster(3, env=hide_libraries(folder / "lib", ("libpq.so.5", "liboath.so.0")))
    add_connection(cluster.ready().root, "postgresql", "postgresql://a:b@127.0.0.1:1/db")
    return cluster


def wait_for_hand_overs(node: Node, token: str) -> None:
    """Waits for two more rounds of this leader's library check. By then, it has begun any hand-over that was due."""
    node.client(token).write("sys/mounts/totp", type="totp").ok(204)
    wait_for("it has noticed the new mount", lambda: (node.node_id, "liboath") in missing(node, token), every=0.5)


@pytest.mark.exhaustive
def test_a_restarted_standby_does_not_take_over_from_a_leader_with_the_same_lack(nodes: _Nodes, tmp_path: pathlib.Path) -> None:
    cluster = lacking_cluster(nodes, tmp_path)
    leader, standby, token = cluster.wait_leader(), cluster.standbys()[0], cluster.root_token
    wait_for("all lack it", lambda: len(missing(leader, token)) == 3, every=0.5)
    for _ in range(2):
        standby.restart()
        standby.unseal()
    wait_for_hand_overs(leader, token)
    assert "cannot serve all mounts" not in leader.process.text()
