# SPDX-License-Identifier: Apache-2.0
"""`operator site switch` between sites of different releases."""
import json
from typing import Any

import pytest

from lib import released
from lib.production import token_with_policy
from lib.site_commands import new_site, run, wait_ready
from lib.sites import DR, Site

pytestmark = [pytest.mark.coffer_only, pytest.mark.usefixtures("same_namespace_rules")]

SWITCH_RIGHTS = {f"{DR}/*": ["update", "sudo"], "sys/capabilities-self": ["update"], "auth/token/lookup-self": ["read"]}


def join(primary: Site, secondary: Site) -> str:
    """Returns a token that may switch, but may not list the members."""
    policy = "\n".join(f'path "{path}" {{ capabilities = {json.dumps(rights)} }}' for path, rights in SWITCH_RIGHTS.items())
    token: str = token_with_policy(primary.root, "switch", policy)
    primary.dr("primary/enable").ok()
    secondary.join(primary)
    wait_ready(secondary)
    return token


def modes(*sites: Site) -> list[str]:
    return [site.status()["mode"] for site in sites]


def test_a_switch_to_a_newer_secondary_is_refused_until_the_primary_is_upgraded(nodes: Any) -> None:
    east, west = new_site(nodes, "east", binary=released.binary(released.PREVIOUS)), new_site(nodes, "west")
    token = join(east, west)
    for one in (token, east.cluster.root_token):
        text = run(west.leader(), "switch", token=one, code=2)
        assert "Upgrade the primary first" in text and "Nothing was changed" in text
    assert modes(east, west) == ["primary", "secondary"]
    east.leader().upgrade()
    wait_ready(west)
    run(west.leader(), "switch", token=token)
    assert modes(east, west) == ["secondary", "primary"]


@pytest.mark.exhaustive
def test_an_ignored_format_lets_the_switch_finish_after_the_upgrade(nodes: Any) -> None:
    east, west = new_site(nodes, "east", binary=released.binary(released.PREVIOUS)), new_site(nodes, "west")
    token = join(east, west)
    assert "upgrade it first" in run(west.leader(), "switch", "-ignore=format", token=token, code=2)
    old = east.leader()
    old.binary = old.default_binary()
    old.restart()
    old.unseal()
    east.wait_status(mode="secondary")
    run(west.leader(), "switch", token=token)
    wait_ready(east)


@pytest.mark.exhaustive
@pytest.mark.parametrize(("east_has", "west_has", "code"), [(("new", "old"), ("new",), 2), (("old",), ("new", "old"), 0), (("old",), ("old",), 0)])
def test_the_oldest_node_of_each_site_decides(nodes: Any, east_has: tuple[str, ...], west_has: tuple[str, ...], code: int) -> None:
    def site(name: str, ages: tuple[str, ...]) -> Site:
        cluster = nodes.cluster(0)
        for number, age in enumerate(ages):
            cluster.add_node(f"{name}{number}", binary=released.binary(released.PREVIOUS) if age == "old" else None)
        return Site(cluster.ready(), name)

    east, west = site("east", east_has[::-1]), site("west", west_has[::-1])
    for one in (east, west):
        one.cluster.hand_over(one.cluster.nodes[-1])
    token = join(east, west)
    for one in (token, east.cluster.root_token) if code else (token,):
        text = run(west.leader(), "switch", token=one, code=code, binary=west.leader().default_binary())
        assert ("Upgrade the primary first" in text) == bool(code)
