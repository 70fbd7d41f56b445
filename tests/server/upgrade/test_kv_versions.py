# SPDX-License-Identifier: Apache-2.0
"""An upgrade destroys no version of a secret whose max_versions is below its mount's."""
import pytest

from lib.client import Client

pytestmark = [pytest.mark.coffer_only, pytest.mark.upgrades]


def write(root: Client, times: int) -> None:
    for _ in range(times):
        root.write("kv/data/a", data={"password": "x"}).ok(200)


def readable(root: Client) -> list[int]:
    return [number for number in range(1, 30) if root.read("kv/data/a", version=number).status == 200]


def upgraded_with_eight_writes(nodes, release: str) -> Client:
    node = nodes.released(release)
    node.root.write("sys/mounts/kv", type="kv-v2").ok()
    node.root.write("kv/config", max_versions=20).ok()
    node.root.write("kv/metadata/a", max_versions=2).ok()
    write(node.root, 8)
    node.upgrade()
    return node.root


def test_a_secret_that_kept_the_larger_limit_keeps_it_until_its_own_is_written_again(nodes) -> None:
    root = upgraded_with_eight_writes(nodes, "a75b8110")
    root.write("kv/metadata/a", custom_metadata={"owner": "shop"}).ok()
    write(root, 1)
    assert readable(root) == list(range(1, 10))
    write(root, 13)
    assert readable(root) == list(range(3, 23))
    root.write("kv/metadata/a", max_versions=2).ok()
    write(root, 1)
    assert readable(root) == [22, 23]


def test_a_secret_that_kept_its_own_limit_keeps_it(nodes) -> None:
    root = upgraded_with_eight_writes(nodes, "a63f8f64")
    write(root, 2)
    assert readable(root) == [9, 10]
