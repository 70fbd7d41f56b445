# SPDX-License-Identifier: Apache-2.0
"""A switch, a join or a promotion either preserves a feature, or warns beforehand that it would break."""
import contextlib
from pathlib import Path
from typing import Any

import pytest

from lib import released
from lib.certs import Authority
from lib.databases import PostgreSQL
from lib.process import wait_for
from lib.quarantine import HOUR, add_static_user, mount_database
from lib.site_commands import joined_sites, new_site, run, wait_ready
from lib.site_readiness import audit_stanza, joined
from lib.tenants import create_sealable
from lib.terminal import Terminal
from lib.wired_sites import cut, wired_sites

pytestmark = pytest.mark.coffer_only


def test_the_audit_logs_of_both_sites_stay_searchable_across_switches(nodes: Any, tmp_path: Path) -> None:
    east, west = joined(*(nodes.cluster(1, config_extra=audit_stanza(name, tmp_path / name), binary=binary).ready()
                          for name, binary in (("east", released.binary(released.PREVIOUS)), ("west", None))))
    (tmp_path / "west").write_text("")  # joining replaced the audit key that hashed the earlier lines
    east.root.write("kv/first", password="leaked").ok()
    east.leader().upgrade()
    written = [("east", "kv/first")]
    for number, (old, new) in enumerate([(east, west), (west, east), (east, west)]):
        old.switch_to(new)
        new.root.write(f"kv/{number}", password="leaked").ok()
        written.append((new.name, f"kv/{number}"))
        for log, path in written:
            done = new.leader().cli("audit", "search", "-value=-", str(tmp_path / log), token=east.cluster.root_token, stdin="leaked")
            assert path in done.stdout and "HMAC key" not in done.stderr, done.stderr
    west.root.write("sys/audit-hash/north", input="x").refused(400, "unknown audit backend")


def test_a_promotion_says_how_to_mend_a_static_role_whose_rotation_was_lost(nodes: Any) -> None:
    east, west = wired_sites(nodes, "east", "west")
    with contextlib.closing(PostgreSQL()) as database:
        mount_database(east.root, database)
        add_static_user(east.root, database, 720 * HOUR)
        west.wait_level(east)
        cut(east)
        east.root.write("db/rotate-role/app").ok()
        east.node.kill()
        assert "rotate-role" in run(west.node, "promote", "-force")
        west.root.write("db/rotate-role/app").ok()
        assert database.may("app", west.root.read("db/static-creds/app").data["password"])


def test_a_switch_that_seals_a_namespace_asks_a_person_and_warns_a_script(nodes: Any) -> None:
    east, west = joined_sites(nodes)
    create_sealable(east.root, "tenant")
    wait_for("the status warns", lambda: "Warning (namespace-seal)" in run(west.leader(), "status"))
    with Terminal(west.leader(), "operator", "site", "switch", token=east.root.token) as terminal:
        terminal.wait_for("(?s)namespace-seal.*Switch all the same")
        terminal.type("n\n")
        assert terminal.finish()[0] == 2
    east.root.write("kv/a", x="2").ok()
    printed = run(west.leader(), "switch")
    assert "Warning (namespace-seal)" in printed and "tenant/ is sealed" in printed
    run(east.leader(), "switch")  # east still has the namespace's keys
    east.root.write("sys/namespaces/tenant/seal").ok()
    run(west.leader(), "switch", "-ignore=namespace-seal")


def test_joining_again_stores_a_new_ca(nodes: Any, tmp_path: Path) -> None:
    east, west = joined_sites(nodes)
    node, both = east.leader(), tmp_path / "both.pem"
    (tmp_path / "ca").mkdir()
    authority = Authority(tmp_path / "ca")
    both.write_text(nodes.authority.ca_file.read_text() + authority.ca_file.read_text())
    run(west.leader(), "join", f"-primary-ca-cert={both}", node.address)
    node.stop()
    wait_for("the secondary notices", lambda: "link" in west.problems())
    node.authority = authority
    node.cert_file, node.key_file = authority.issue(node.name)
    east.cluster.revive(node)
    west.wait_level(east)
    assert west.copies() == 1


def test_a_join_with_swapped_addresses_changes_neither_cluster(nodes: Any) -> None:
    east, west = new_site(nodes, "east"), new_site(nodes, "west")
    east.root.write("sys/mounts/kv", type="kv").ok()
    run(east.leader(), "join", west.leader().address, env={"COFFER_PRIMARY_TOKEN": west.cluster.root_token}, code=2)
    run(west.leader(), "join", east.leader().address, env={"COFFER_PRIMARY_TOKEN": east.cluster.root_token})


def test_the_status_says_how_to_forget_a_destroyed_primary(nodes: Any) -> None:
    east, west = joined_sites(nodes)
    east.cluster.kill_all()
    west.dr("secondary/promote", force=True).ok(200)
    assert "id=former-primary to sys/replication/dr/primary/revoke-secondary" in run(west.leader(), "status", code=2)
    west.dr("primary/revoke-secondary", id="former-primary").ok()
    run(west.leader(), "status", code=3)


def test_a_missing_client_certificate_is_reported_before_a_switch(nodes: Any) -> None:
    east, west = wired_sites(nodes, "east", "west", has_client_certificates=True)
    wait_ready(east, west)
    link = east.node.link
    switch = ("switch", f"-address={west.node.wired_address}", f"-client-cert={link['client_cert_file']}", f"-client-key={link['client_key_file']}")
    assert "-link client_cert_file" in run(west.node, *switch, code=2)
    wait_for("the primary says that it cannot call", lambda: "cannot call this site" in run(east.node, "status"), every=0.2)
    run(west.node, *switch, *(f"-link={name}={file}" for name, file in link.items()))
