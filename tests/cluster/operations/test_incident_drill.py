# SPDX-License-Identifier: Apache-2.0
"""The drill after a leak, verified in PostgreSQL and IAM."""
import base64
import json
import pathlib
import re
from collections.abc import Iterator
from typing import Any

import pytest

from lib import released
from lib.browser import Browser
from lib.databases import PostgreSQL
from lib.incident import Team, on_call_policy
from lib.process import wait_for
from lib.production import NAMESPACE, Production
from lib.strict_iam import StrictIam
from lib.terminal import Terminal

pytestmark = pytest.mark.coffer_only


@pytest.fixture(scope="module")
def database() -> Iterator[PostgreSQL]:
    made = PostgreSQL()
    yield made
    made.close()


def test_three_commands_end_a_leak_although_the_leader_dies(nodes: Any, iam: StrictIam, database: PostgreSQL, tmp_path: pathlib.Path) -> None:
    gate = tmp_path / "gate"
    production = nodes.production(env={"COFFER_FAILPOINTS": f"entity_sweep.before_page=hold:{gate}@2"})
    team, cluster = Team(production.admin, iam, database), production.cluster
    dev, batch, other = team.log_in("dev").take(90), team.log_in("dev", "batch").take(10), team.log_in("dev2").take(3)
    for _ in range(60):  # more than one page of the sweep
        dev.client.write("auth/token/create").ok(200)
    session = dev.client.read("aws/creds/session").ok(200).data["access_key"]
    for name, reader in {"seen": dev, "rotated": dev, "unseen": other}.items():
        team.admin.write(f"secret/data/{name}", data={"password": name}).ok()
        reader.client.read(f"secret/data/{name}").ok(200)
    team.admin.write("secret/data/rotated", data={"password": "new"}).ok()
    node = cluster.nodes[0]  # only for its certificate; requests go to the load balancer
    on_call = {"token": production.with_policy(on_call_policy()).token, "env": {"VAULT_ADDR": production.address, "VAULT_NAMESPACE": NAMESPACE}}

    found = node.cli("lease", "find", batch.keys[0], **on_call).stdout
    assert "auth/userpass/login/dev\n" in found
    gate.touch()
    with Terminal(node, *re.search(r"coffer (entity revoke .*)", found)[1].split(), **on_call) as terminal:
        terminal.wait_for(r"This disables the entity(?s:.*)Continue\?")
        with iam.hanging():
            terminal.type("y\n")
            wait_for("the sweep is half done", lambda: gate.stat().st_size, timeout=60)
            terminal.wait_for(r"#.*/262 ended")
            cluster.kill_leader()
            gate.unlink()
        wait_for("the command reports", lambda: re.search("see -help|Error", terminal.text()), timeout=120)
        status, report = terminal.finish()
    assert status == 0 and "Revoked 262 credentials" in report and not iam.roles.sessions[session].may("ec2:DescribeRegions")
    team.assert_only_works_for(other)

    production.wait_balanced()
    assert [person.client.read("secret/data/unseen").status for person in (dev, batch, other)] == [403, 403, 200]
    files = [one.audit_file for one in cluster.nodes if one.audit_file.exists()]
    to_rotate = node.cli(*re.search(r"coffer (audit search .*) FILE", report)[1].split(), *files, **on_call)
    assert re.findall(r"secret/(?:data/)?(\w+) +(\w+)", to_rotate.stdout) == [("rotated", "changed"), ("seen", "current")], to_rotate.stderr


def upgrade(production: Production) -> None:
    cluster = production.cluster
    cluster.stop()
    for node in cluster.nodes:
        node.binary = node.default_binary()
    cluster.revive(*cluster.nodes)
    cluster.read_after_election("sys/mounts")
    cluster.wait_level()
    production.wait_balanced()


@pytest.mark.upgrades
def test_leases_of_version_2_1_are_found_and_revoked(nodes: Any, iam: StrictIam, database: PostgreSQL) -> None:
    production = nodes.production(binary=released.binary("a63f8f64"))
    team, token = Team(production.admin, iam, database), production.with_policy(on_call_policy()).token
    dev, batch, other = team.log_in("dev").take(2), team.log_in("dev", "batch").take(1), team.log_in("dev2").take(1)
    upgrade(production)

    def run(*arguments: str, token: str = token) -> str:
        return production.cluster.standbys()[0].cli(*arguments, token=token, env={"VAULT_NAMESPACE": NAMESPACE}).stdout

    for value in (dev.keys[0], iam.live_keys()[dev.keys[0]], *dev.users):
        assert run("lease", "find", "-field=entity_id", value) == dev.entity_id
    assert "not recorded" in run("lease", "find", batch.keys[0])
    assert re.search(rf"\bdev2 +{other.keys[0]}", run("lease", "list", "-holders", "aws", token=team.admin.token))
    admin = production.at_standby(team.admin)
    assert len(admin.list("sys/leases/lookup/", detailed="true", credential=other.keys[0]).data["leases"]) == 1

    report = json.loads(run("entity", "revoke", "-format=json", "dev"))
    assert [one["outcome"] for one in report["credentials"]] == ["revoked"] * 5 and report["unattributed"] == 2
    team.assert_only_works_for(batch, other)
    admin.write(f"identity/entity/id/{dev.entity_id}", disabled=False).ok()
    production.at_standby(batch.client).read("auth/token/lookup-self").refused(403)


def test_a_refused_revocation_is_reported_and_a_user_that_stays_is_locked(server: Any, iam: StrictIam, database: PostgreSQL) -> None:
    team = Team(server.root, iam, database)
    server.root.write("db/roles/app", revocation_statements="SELECT 1").ok()
    dev = team.log_in("dev").take(1)
    server.root.write("auth/token/roles/as", allowed_entity_aliases="*").ok()
    child = server.client(dev.client.write("auth/token/create/as", entity_alias="service").ok(200).auth["client_token"])
    key_of_child = child.read("aws/creds/app").ok(200).data["access_key"]
    iam.allowed = set()
    done = server.cli("entity", "revoke", "dev", token=server.keys.root_token)
    assert done.returncode == 2 and re.search(rf"(?s)NOT REVOKED YET.*{dev.keys[0]}.*AccessDenied.*Revoked 3 credentials", done.stdout)
    assert re.search(rf"{key_of_child}.*AccessDenied", done.stdout) and "Created by" not in done.stdout
    [(user, password)] = dev.users.items()
    assert user in database.users() and not database.may(user, password)


def test_an_on_call_engineer_ends_a_leak_in_the_browser(nodes: Any, browser: Browser, iam: StrictIam, database: PostgreSQL, tmp_path: pathlib.Path) -> None:
    production = nodes.production(config_extra="ui = true\n")
    team = Team(production.admin, iam, database)
    dev, other = team.log_in("dev").take(100), team.log_in("dev2").take(1)
    session = dev.client.read("aws/creds/session").ok(200).data["access_key"]
    dev.client.write("auth/token/create-orphan").ok(200)
    team.admin.write("sys/policies/acl/on-call", policy=on_call_policy()).ok()
    browser.open(f"{production.address}/ui/?namespace={NAMESPACE}")
    browser.driver.execute_script("sessionStorage.setItem('token', arguments[0])", team.admin.write("auth/token/create", policies=["on-call"]).ok(200).auth["client_token"])
    browser.driver.refresh()

    def sees(text: str, picture: str) -> None:
        browser.sees(text)
        whole = browser.driver.execute_cdp_cmd("Page.captureScreenshot", {"captureBeyondViewport": True})
        (tmp_path / f"{picture}.png").write_bytes(base64.b64decode(whole["data"]))

    browser.press("Trace a key")
    browser.fill(value=dev.keys[0])
    browser.press("Trace")
    sees("auth/userpass/login/dev", "found")
    browser.press("Everything that its holder has")
    sees("Held (202)", "held")
    with iam.hanging():
        browser.press("Revoke all that they hold")
        browser.confirm("Revoke", "Lock out dev and revoke 202 credentials?")
        sees("of 202 revoked", "progress")
        production.cluster.kill_leader()
    wait_for("the page reports", lambda: "Revoked 202 credentials" in browser.text(), timeout=120)
    sees("Revoked 202 credentials", "done")
    assert re.search(rf"(?s)-entity={dev.entity_id} -to-rotate.*Created by them", browser.text())
    assert not iam.roles.sessions[session].may("ec2:DescribeRegions")
    team.assert_only_works_for(other)
