# SPDX-License-Identifier: Apache-2.0
"""A page is a slice of the sorted list, and does not scan the folder that it comes from."""
import functools
import random
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest

from lib.budgets import client_with, tenant
from lib.client import Client
from lib.holds import holdable, reaches
from lib.node import Node

pytestmark = pytest.mark.coffer_only

SCAN = "txn.long_scan"
INDEXED = 2100  # a folder of 2,000 names gets an index
PARTS = ["a", "a-b", "a.", "a.b", "a.ü", "a0", "a b", "ab", "b", "~", "ü"]  # "-" and "." sort before "/", and "0" after it
ODD_STARTS = ["/", "//", "a//", "../", "a/../b", "a/./", ".", "a.\U0010ffff", "\U0010ffff", "a/" * 3000, "a\n/"]


def page(client: Client, method: str, path: str, **query: Any) -> list[str]:
    answer = client.request(method, path, query=query).ok(200, 404)
    data = answer.data if answer.status == 200 else {}
    assert list(data.get("key_info", data.get("keys", []))) == data.get("keys", [])
    return data.get("keys", [])


def joined(read: Callable[..., list[str]], limit: int) -> list[str]:
    names = read(limit=limit)
    while more := read(limit=limit, after=names[-1]):
        assert len(more) <= limit and more[0] > names[-1]
        names += more
    return names


def assert_pages_are_slices(read: Callable[..., list[str]], names: list[str], starts: list[str]) -> None:
    for limit in 1, 2, 7, len(names), len(names) + 1:
        assert joined(read, limit) == names, limit
    for after in starts:
        later = [name for name in names if name > after]
        assert read(after=after, limit=3) == later[:3], after
        assert read(after=after) == later, after


def random_paths(seed: int, count: int) -> list[str]:
    rng = random.Random(seed)
    return sorted({"/".join(rng.choices(PARTS[:rng.choice((2, 4, len(PARTS)))], k=rng.randint(1, 4))) for _ in range(count)})


def quoted(key: str) -> str:
    return key.replace(" ", "%20").replace("ü", "%C3%BC")


@pytest.mark.parametrize("version, place", [("1", ""), ("2", "metadata/"), ("2", "detailed-metadata/")])
def test_the_pages_of_a_scan_are_slices_of_the_sorted_keys(server: Node, version: str, place: str) -> None:
    root, mount, keys = server.root, f"kv{len(place)}", random_paths(len(place), 90)
    root.write(f"sys/mounts/{mount}", type="kv", options={"version": version}).ok(204)
    for key in keys:
        root.write(f"{mount}/{'data/' if place else ''}{quoted(key)}", data={"x": "1"}).ok()
    for key in keys[::4]:
        root.delete(f"{mount}/{'metadata/' if place else ''}{quoted(key)}").ok()
    del keys[::4]
    starts = [*ODD_STARTS, *(path + end for path in random_paths(99, 40) for end in ("", "/"))]
    for folder in "", "a/":
        read = functools.partial(page, root, "SCAN", f"{mount}/{place}{folder}")
        below = [key.removeprefix(folder) for key in keys if key.startswith(folder)]
        assert sorted(root.request("SCAN", f"{mount}/{place}{folder}").ok(200).data["keys"]) == below
        assert_pages_are_slices(read, below, starts)


@pytest.mark.parametrize("place", ["metadata", "detailed-metadata"])
def test_a_policy_filters_each_page_of_a_scan_after_it_is_cut(server: Node, place: str) -> None:
    admin, keys = tenant(server.root, place), ["a", "a-b", "a.b/c", "a/b", "a/c/d", "a0"]
    for key in keys:
        admin.write(f"kv/data/{key}", data={"x": "1"}).ok(200)
    client = client_with(admin, filtered="""
        path "kv/detailed-metadata/*" { capabilities = ["scan"] }
        path "kv/metadata/*" { capabilities = ["list", "scan"] list_scan_response_keys_filter_path = "kv/data/{{ .key }}" }
        path "kv/data/a/*" { capabilities = ["read"] }""")
    for at, after in enumerate(["", *keys]):
        assert page(client, "SCAN", f"kv/{place}/", after=after, limit=2) == [key for key in keys[at:at + 2] if key.startswith("a/")]


def test_the_pages_of_accessors_merge_both_kinds_of_token(server: Node) -> None:
    """A token whose ID was chosen is stored in another folder."""
    root = server.root
    made = [root.write("auth/token/create", **fields).ok(200).auth["accessor"] for n in range(12) for fields in ({}, {"id": f"chosen-token-{n}"})]
    read = functools.partial(page, root, "LIST", "auth/token/accessors")
    names = read()
    assert names == sorted(names) and set(made) < set(names)
    assert_pages_are_slices(read, names, ["~", f"~{names[0]}", "0", "Z", "/", *(name[:3] for name in made)])


def test_the_pages_of_namespaces_are_slices_of_the_sorted_list(server: Node) -> None:
    """They are stored without the slash with which they are sorted."""
    admin = tenant(server.root, "parent")
    stored = ["a", "a-b", "a-b-c", "a-b.d", "a.", "a.b", "a0", "ab", "b", *(f"a-{number}" for number in range(9))]
    for name in stored:
        admin.write(f"sys/namespaces/{name}").ok(200)
    names = sorted(f"{name}/" for name in stored)
    assert_pages_are_slices(functools.partial(page, admin, "LIST", "sys/namespaces"), names, [*ODD_STARTS, *stored, "a-", "a-b-", "a-" * 3000])


@pytest.mark.heavy
@pytest.mark.parametrize("method, path, fill", [("LIST", "auth/token/accessors", "auth/token/create"), ("SCAN", "kv/", "kv/a/{}/b")])
def test_only_the_first_page_scans_a_large_folder(nodes: Any, method: str, path: str, fill: str) -> None:
    node = nodes.node(env=holdable(SCAN))
    node.start()
    root = node.ready().root
    root.write("sys/mounts/kv", type="kv").ok(204)
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda number: root.write(fill.format(number), ttl="1h").ok(), range(INDEXED)))
    read = functools.partial(page, root, method, path)
    names = sorted(read())
    assert reaches(node, SCAN, lambda: read(limit=10))
    assert not reaches(node, SCAN, lambda: read(limit=10, after=names[9]))
    assert not reaches(node, SCAN, lambda: read(limit=10, after=names[-100]))
    assert joined(read, 300) == names
