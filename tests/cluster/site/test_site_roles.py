# SPDX-License-Identifier: Apache-2.0
"""Promotions that are undone, repeated or too late leave one primary, and each site reports which one it is."""
from typing import Any

import pytest

from lib import released
from lib.process import wait_for
from lib.site_commands import run, wait_ready
from lib.site_readiness import appears
from lib.wired_sites import WiredSite, cut, heal, wired_sites

pytestmark = [pytest.mark.coffer_only, pytest.mark.usefixtures("same_namespace_rules")]


def pair(nodes: Any, older: str, **options: Any) -> tuple[WiredSite, WiredSite]:
    binaries = {name: released.binary(released.PREVIOUS) for name in older.split()}
    east = WiredSite(nodes, "east", binary=binaries.get("east"), **options)
    return east, WiredSite(nodes, "west", east, binary=binaries.get("west"), **options)


@pytest.mark.parametrize("older", [pytest.param("", marks=pytest.mark.sanitized), "east", "east west"])
def test_a_promotion_that_was_taken_back_deposes_nobody_and_is_not_recommended(nodes: Any, older: str) -> None:
    east, west = pair(nodes, older)
    cut(east, west)
    west.dr("secondary/promote", force=True).ok(200)
    east.root.write("cubbyhole/b", x="1").ok()
    west.dr("primary/demote").ok(204)
    if "west" in older:
        west.node.stop()
        west.node.binary = west.node.default_binary()
        west.cluster.revive(west.node)
    assert "no data is lost" not in run(west.node, "promote", code=1)
    heal(east, west)
    west.dr("secondary/promote").refused(400, "no primary has handed over")
    appears(west, "primary", f"{east.node.wired_address} serves")
    west.join(east)
    east.root.read("cubbyhole/b").ok(200)
    wait_ready(east, west)


@pytest.mark.parametrize("older", ["east", "west"])
def test_sites_of_two_releases_switch_and_yield_to_each_other_while_they_share_a_format(nodes: Any, older: str) -> None:
    east, west = pair(nodes, older, env={"COFFER_TEST_FORMAT": str(released.FORMATS[released.PREVIOUS])})
    east.switch_to(west)
    west.switch_to(east)
    for primary, secondary in ((east, west), (west, east)):
        secondary.dr("secondary/promote", force=True).ok(200)
        primary.wait_status(mode="secondary")
        primary.join(secondary)
        wait_ready(east, west)


@pytest.mark.sanitized
def test_a_demoted_site_says_that_its_successor_serves_and_later_confirms_that_it_lacks_nothing(nodes: Any) -> None:
    east, west = wired_sites(nodes, "east", "west")
    east.dr("primary/demote").ok(204)
    west.wait_status(handed_over=True)
    west.dr("secondary/promote").ok(200)
    appears(east, "primary", "serves as the primary")
    assert "site switch" in run(east.node, "promote", code=1)
    west.dr("primary/demote").ok(204)
    east.wait_status(site_to_promote=west.status()["site_id"])
    assert west.dr("secondary/promote").ok(200).data["forced"] is False
    appears(east, "primary", "serves as the primary")
    assert west.node.wired_address in east.dr("secondary/promote", force=True).ok(200).warnings[1]


def test_a_secondary_of_a_demoted_site_is_not_ready(nodes: Any) -> None:
    east, west, north = wired_sites(nodes, "east", "west", "north")
    west.dr("secondary/promote", force=True).ok(200)
    east.wait_status(mode="secondary")
    appears(north, "lag")
    assert f"{west.node.wired_address} serves" in run(north.node, "status", code=2)
    assert "would lose nothing" not in run(north.node, "promote", code=1)


@pytest.mark.parametrize("has_joined", [False, True])
def test_two_promoted_secondaries_hear_of_each_other_through_their_former_primary(nodes: Any, has_joined: bool) -> None:
    east, west, north = wired_sites(nodes, "east", "west", "north")
    east.node.kill()
    for site in (north, west):
        site.dr("secondary/promote", force=True).ok(200)
    north.node.kill()
    east.cluster.revive(east.node)
    east.wait_status(mode="secondary")
    if has_joined:
        east.join(west)
    north.cluster.revive(north.node)
    north.wait_status(mode="secondary", other_primary=west.status()["site_id"])
    assert west.status()["mode"] == "primary"


def test_a_revoked_site_cannot_depose_the_primary_through_a_third_one(nodes: Any) -> None:
    east, west, north = wired_sites(nodes, "east", "west", "north", config_extra='log_level = "debug"\n')
    east.switch_to(west)
    north.join(west)
    west.dr("primary/revoke-secondary", id="north").ok()
    wait_for("the third site refuses it", lambda: f"an announcement failed: {east.node.wired_address} answered 403" in north.node.process.text())
    north.dr("secondary/promote", force=True).ok(200)
    west.switch_to(east)
    assert east.status()["known_secondaries"] == ["west"]


def test_a_primary_that_has_demoted_itself_accepts_a_demotion(nodes: Any) -> None:
    east, west = wired_sites(nodes, "east", "west")
    west.dr("secondary/promote", force=True).ok(200)
    east.wait_status(mode="secondary")
    east.dr("primary/demote").ok(204)
    east.join(west)
    east.dr("primary/demote").refused(400, "this site is a secondary, not a primary")


def test_a_former_primary_of_the_last_release_follows_its_upgraded_successor_once_it_is_upgraded_too(nodes: Any) -> None:
    east = WiredSite(nodes, "east", binary=released.binary(released.PREVIOUS))
    west = WiredSite(nodes, "west", east)
    east.root.write("cubbyhole/a", x="1").ok()
    east.dr("primary/demote").ok(204)
    wait_for("it is promoted", lambda: west.dr("secondary/promote").status == 200)
    west.root.write("cubbyhole/newer", x="1").ok()
    east.use_token(west.token_for(east)).refused(400, "upgrade all nodes of this site")
    east.node.stop()
    east.node.binary = east.node.default_binary()
    east.cluster.revive(east.node)
    east.join(west)
    wait_ready(east, west)
    west.root.read("cubbyhole/a").ok(200)
