# SPDX-License-Identifier: Apache-2.0
"""Lists that go into directories. How they answer is in tests/scenarios; here is what bounds them."""
import pytest

pytestmark = [pytest.mark.coffer_only, pytest.mark.sanitized]


@pytest.fixture(scope="module")
def root(shared_nodes):
    """Of a server whose scans may have five names, directories among them."""
    node = shared_nodes.node(env={"COFFER_FAILPOINTS": "kv.scan_few=error"})
    node.start()
    return node.ready().root


@pytest.mark.parametrize("version, at", [("1", "one"), ("2", "two/metadata")])
def test_a_scan_of_more_names_than_fit_is_refused_and_one_of_as_many_is_not(root, version, at):
    mount = at.split("/")[0]
    root.write(f"sys/mounts/{mount}", type="kv", options={"version": version}).ok(204)
    write = f"{mount}/data" if version == "2" else mount
    for key in ("a", "b", "dir/c", "dir/d"):
        root.write(f"{write}/{key}", data={"x": "1"}).ok()
    assert root.request("SCAN", at).ok(200).data["keys"] == ["a", "b", "dir/c", "dir/d"]
    root.write(f"{write}/dir/e", data={"x": "1"}).ok()
    root.request("SCAN", at).refused(400, "too many keys")
    assert root.request("SCAN", f"{at}/dir").ok(200).data["keys"] == ["c", "d", "e"]


@pytest.mark.parametrize("version, at", [("1", "paged1"), ("2", "paged2/metadata"), ("2", "paged3/detailed-metadata")])
def test_only_the_names_of_its_page_count_against_the_bound_of_a_scan(root, version, at):
    mount = at.split("/")[0]
    root.write(f"sys/mounts/{mount}", type="kv", options={"version": version}).ok(204)
    keys = [f"{folder}/{name}" for folder in "abc" for name in "0123456789"]
    for key in keys:
        root.write(f"{mount}/data/{key}" if version == "2" else f"{mount}/{key}", data={"x": "1"}).ok()
    assert root.request("SCAN", at, query={"limit": 4}).ok(200).data["keys"] == keys[:4]
    assert root.request("SCAN", at, query={"limit": 3, "after": "b/8"}).ok(200).data["keys"] == ["b/9", "c/0", "c/1"]
    assert root.request("SCAN", at, query={"after": "c/5"}).ok(200).data["keys"] == keys[-4:]
    root.request("SCAN", at, query={"limit": 5}).refused(400, "too many keys")
    root.request("SCAN", at, query={"after": "b/8"}).refused(400, "too many keys")
