# SPDX-License-Identifier: Apache-2.0
"""What one pass through a how-to (test_docs.py) does not show: the hours afterwards, and the other branch of a page."""
import dataclasses
import pathlib
import re
import shutil
from typing import Any

import pytest
from test_docs import HOW_TO, TOP, Example, blocks_of, examples_of, follow, machine, new_server, place  # noqa: F401 (fixtures)

from lib.auto_seal import initialise, wait_open
from lib.databases import PASSWORD, PostgreSQL
from lib.node import Node
from lib.process import wait_for
from lib.static_seal import StaticSeal

pytestmark = pytest.mark.coffer_only


@pytest.mark.parametrize("page", sorted(TOP.glob("docs/*/how-to/*.md")), ids=lambda page: page.name)
def test_a_how_to_has_no_hidden_setup(page: pathlib.Path) -> None:
    text = page.read_text()
    assert "<!-- first:" not in text
    assert not re.search(r"^coffer kv \w+ .*secret/", text, re.MULTILINE) or "- a kv engine at `secret/`" in text


def test_the_database_how_to_shows_the_sql_with_which_the_tests_prepare_the_database() -> None:
    shown = next(block["text"] for _, block in blocks_of(HOW_TO / "database-credentials.md") if block["language"] == "sql")
    assert shown.replace("'…'", f"'{PASSWORD}'") == PostgreSQL.least_rights


def test_the_agent_still_updates_the_file_after_its_first_token_has_reached_the_maximum(
        nodes: Any, request: pytest.FixtureRequest, place: pathlib.Path) -> None:  # noqa: F811
    page, hours = HOW_TO / "agent.md", "token_ttl=20m token_max_ttl=4h"
    assert hours in page.read_text()
    examples = [dataclasses.replace(example, text=example.text.replace(hours, "token_ttl=3s token_max_ttl=3s").replace('"10s"', '"1s"'))
                for example in examples_of(page)]
    first_token_ends = Example(0, 'LEASES=sys/leases/lookup/auth/approle/login\n'
                                  'until FIRST=$(coffer list -format=json $LEASES | jq -er ".[0]"); do sleep 0.5; done\n'
                                  'while coffer list $LEASES | grep -q "$FIRST"; do sleep 0.5; done\n')
    change = next(index for index, example in enumerate(examples) if "db_password=changed" in example.text)
    follow(page, [*examples[:change], first_token_ends, *examples[change:]], new_server(nodes), request, place)


@pytest.fixture
def seal(tmp_path: pathlib.Path) -> StaticSeal:
    return StaticSeal(tmp_path / "keys", "2026-1")


@pytest.fixture
def auto_unsealed(nodes: Any, seal: StaticSeal) -> Node:
    node = nodes.node(config_extra=seal.stanza())
    node.start()
    initialise(node)
    node.wait_active()
    node.root.write("sys/mounts/secret", type="kv", options={"version": "2"}).ok()
    return node


@pytest.mark.usefixtures("machine")
def test_the_restore_drill_works_for_a_cluster_with_auto_unseal(
        auto_unsealed: Node, seal: StaticSeal, request: pytest.FixtureRequest, place: pathlib.Path) -> None:  # noqa: F811
    page = TOP / "docs/operating/how-to/backup-and-restore.md"
    drill = next(Example(line, block["text"]) for line, block in blocks_of(page) if 'seal "static"' in block["text"])
    shutil.copy(seal.file, "/etc/coffer/unseal-2026-1.key")
    follow(page, [drill if "$KEY1" in example.text else example for example in examples_of(page)], auto_unsealed, request, place)


def test_a_restore_without_the_snapshots_seal_names_it_and_adding_it_is_enough(auto_unsealed: Node, seal: StaticSeal, node: Node,
                                                                               tmp_path: pathlib.Path) -> None:
    snapshot = tmp_path / "backup.snap"
    snapshot.write_bytes(auto_unsealed.root.read("sys/storage/raft/snapshot").ok(200).raw)
    restore = node.cli("operator", "raft", "snapshot", "restore", "-force", snapshot, token=node.ready().keys.root_token)
    wait_for("it is sealed", lambda: node.status()["sealed"])
    status, unseal = node.cli("status"), node.cli("operator", "unseal", auto_unsealed.keys.shares[0])
    for done in (restore, status, unseal):
        assert 'the data needs seal "static"' in done.stderr and "operator unseal" not in done.stderr
    assert restore.returncode == 0 and node.status()["missing_seal"] == "static"
    node.stop()
    node.config_extra, node.keys = seal.stanza(), auto_unsealed.keys
    node.start()
    wait_open(node)
    assert "missing_seal" not in node.status()
