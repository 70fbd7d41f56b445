# SPDX-License-Identifier: Apache-2.0
"""Operators can distinguish this build from every released version."""
import pytest

from lib import released

pytestmark = pytest.mark.coffer_only


def numbers(version: str) -> list[int]:
    return [int(part) for part in version.split(".")]


def test_the_version_is_higher_than_that_of_the_previous_release(nodes) -> None:
    node = nodes.released(released.PREVIOUS)
    before = node.status()["version"]
    node.upgrade()
    after = node.status()["version"]
    assert numbers(after) > numbers(before), "raise the version with deploy/version.sh"
    assert f"v{after}" in node.cli("version").stdout


def test_the_version_history_shows_an_upgrade(nodes) -> None:
    node = nodes.released(released.PREVIOUS)
    before = node.status()["version"]
    node.upgrade()
    assert node.root.list("sys/version-history").ok(200).data["keys"] == [before, node.status()["version"]]
