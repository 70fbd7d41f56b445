# SPDX-License-Identifier: Apache-2.0
"""`whoami`, `logout`, and the alternatives that `agent` points users to."""
import json
import pathlib

import pytest

from lib.client import Client
from lib.node import Node

pytestmark = [pytest.mark.coffer_only, pytest.mark.sanitized]


@pytest.fixture
def home(tmp_path: pathlib.Path) -> dict[str, str]:
    return {"HOME": str(tmp_path)}


@pytest.fixture
def token(server: Node, root: Client, unique: str, home: dict[str, str]) -> str:
    """Logs a user in with the command line, and returns the token."""
    root.write(f"sys/auth/{unique}", type="userpass").ok()
    root.write(f"auth/{unique}/users/ann", password="s3cret", token_policies="shop", token_ttl="1h").ok()
    return server.cli("login", "-field=token", "-method=userpass", f"-path={unique}", "username=ann", "password=s3cret", env=home).stdout


def test_whoami_names_the_person_and_all_policies_but_not_the_token(server: Node, root: Client, unique: str, home: dict[str, str],
                                                                    token: str) -> None:
    entity = server.cli("whoami", "-field=entity_id", env=home).stdout
    root.write("identity/group", name=unique, policies=["team"], member_entity_ids=[entity]).ok()
    facts = json.loads(server.cli("whoami", "-format=json", env=home).stdout)
    assert (facts["name"], facts["policies"], facts["token_from"]) == (f"{unique}-ann", ["default", "shop", "team"], "coffer login")
    assert facts["person"] == "ann"
    table = server.cli("whoami", env=home).stdout
    assert server.address in table and token not in table + str(facts)
    facts = json.loads(server.cli("whoami", "-format=json", env=home, token=server.keys.root_token).stdout)
    assert (facts["name"], facts["expires_in"], facts["token_from"]) == ("root", "never", "VAULT_TOKEN")


def test_logout_forgets_the_token_and_leaves_it_valid(server: Node, home: dict[str, str], token: str) -> None:
    assert server.cli("logout", env=home).returncode == 0
    done = server.cli("whoami", env=home)
    assert done.returncode == 2 and "coffer login" in done.stderr
    server.client(token).read("auth/token/lookup-self").ok(200)
    assert server.cli("logout", env=home).stdout == "No token is stored.\n"


def test_logout_revokes_the_stored_token_on_request_and_never_the_environments(server: Node, root: Client, home: dict[str, str],
                                                                               token: str) -> None:
    assert server.cli("logout", "-revoke", "-address=https://127.0.0.1:1", env=home).returncode == 2
    done = server.cli("logout", "-revoke", env=home, token=server.keys.root_token)
    assert done.returncode == 0 and "VAULT_TOKEN" in done.stderr
    server.client(token).read("auth/token/lookup-self").refused(403)
    root.read("auth/token/lookup-self").ok(200)


def test_logout_tells_a_token_helper_to_erase(server: Node, home: dict[str, str], tmp_path: pathlib.Path) -> None:
    helper = tmp_path / "helper"
    helper.write_text(f'#!/bin/sh\necho "$1" >>{tmp_path}/calls\n[ "$1" != get ] || echo token\n')
    helper.chmod(0o700)
    (tmp_path / ".vault").write_text(f'token_helper = "{helper}"\n')
    assert server.cli("logout", env=home).returncode == 0
    assert (tmp_path / "calls").read_text().split() == ["get", "erase"]


def test_agent_points_to_run_and_to_openbaos(server: Node) -> None:
    done = server.cli("agent", "-config=agent.hcl")
    assert done.returncode == 127 and '"coffer run"' in done.stderr and '"bao agent"' in done.stderr
