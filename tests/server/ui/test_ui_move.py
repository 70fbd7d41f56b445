# SPDX-License-Identifier: Apache-2.0
"""Moving secrets and folders in the web UI."""
import pytest

from lib.administrator import admin_token
from lib.browser import Browser
from lib.node import Node
from lib.pages import log_in, rules, token_with

pytestmark = pytest.mark.coffer_only


def test_a_team_member_moves_a_secret_with_its_versions_where_the_policy_allows_it(site: Node, tab: Browser) -> None:
    for value in ("one", "two"):
        site.root.write("secret/data/team/old", data={"key": value}).ok()
    log_in(site, tab, token_with(site, "team", rules({"secret/data/team/*": "create read", "secret/metadata/team/*": "read list delete"})), "#/kv/secret/team/old")
    tab.press("Move")
    tab.fill(to="secret/other/")
    tab.press("Move")
    tab.confirm("Move", "secret/team/old to secret/other/old")
    tab.sees('this move needs "create" on secret/data/other/old')
    tab.fill(to="secret/team/new")
    tab.press("Move")
    tab.confirm("Move", "secret/team/old to secret/team/new")
    tab.sees("Versions (2)")
    assert site.root.list("secret/metadata/team").ok(200).data["keys"] == ["new"]


def test_a_folder_is_moved_but_for_a_name_that_exists_and_moving_again_finishes_it(site: Node, tab: Browser) -> None:
    for path in ("from/a", "from/deep/b", "from/taken", "to/taken"):
        site.root.write(f"secret/data/{path}", data={"at": path}).ok()
    log_in(site, tab, admin_token(site), "#/kv/secret/from/")
    tab.press("Move")
    tab.fill(to="secret/to")
    tab.press("Move")
    tab.confirm("Move", "3 secrets from secret/from/ to secret/to/")
    tab.sees("Moved 2 of 3 secrets")
    tab.sees("a secret already exists at secret/to/taken")
    assert site.root.read("secret/data/to/taken").ok(200).data["data"] == {"at": "to/taken"}
    site.root.delete("secret/metadata/to/taken").ok()
    tab.press("Move")
    tab.confirm("Move", "1 secret from")
    tab.sees("Moved 1 of 1 secret")
    assert site.root.read("secret/metadata/to", scan="true").ok(200).data["keys"] == ["a", "taken", "deep/b"]
    assert site.root.list("secret/metadata/from").status == 404


@pytest.mark.parametrize("rights", ["list", "list scan"])
def test_a_folder_is_listed_and_moved_whole_under_a_pagination_limit(site: Node, tab: Browser, unique: str, rights: str) -> None:
    names = ["a", "b", "c/d", "c/e", "c/f", "last"]
    for name in names:
        site.root.write(f"secret/data/{unique}/{name}", data={"at": name}).ok()
    policy = rules({"secret/data/*": "create read", "secret/metadata/*": f"read delete {rights}"}).removesuffix("}") + "\n pagination_limit = 2 }"
    log_in(site, tab, token_with(site, unique, policy), f"#/kv/secret/{unique}/")
    tab.sees("last")
    tab.press("Move")
    tab.fill(to=f"secret/{unique}-new")
    tab.press("Move")
    tab.confirm("Move", "6 secrets from")
    tab.sees("Moved 6 of 6 secrets")
    assert sorted(site.root.read(f"secret/metadata/{unique}-new", scan="true").ok(200).data["keys"]) == names
