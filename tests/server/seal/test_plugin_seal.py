# SPDX-License-Identifier: Apache-2.0
"""Seals that are plugins."""
import pathlib
import signal
from typing import Any

import pytest

from lib.auto_seal import initialise, restart_with, says, wait_open
from lib.node import Bao, Node
from lib.plugin_programs import install
from lib.plugin_seal import PluginSeal
from lib.process import wait_for
from lib.static_seal import StaticSeal

pytestmark = pytest.mark.coffer_only

RENEWED = "the unseal key was replaced"


@pytest.fixture
def seal(tmp_path: pathlib.Path) -> PluginSeal:
    return PluginSeal(tmp_path)


def started(nodes: Any, config: str, **options: Any) -> Node:
    node: Node = nodes.node(config_extra=config, **options)
    node.start()
    initialise(node)
    wait_open(node)
    return node


def opens_with(node: Node, config: str) -> None:
    restart_with(node, config)
    wait_open(node)
    node.root.read("auth/token/lookup-self").ok(200)


def children_of(node: Node) -> str:
    return "".join(task.read_text() for task in pathlib.Path(f"/proc/{node.process.pid}/task").glob("*/children"))


def wait_health(node: Node, **wanted: bool) -> None:
    wait_for(f"the seals are {wanted}", lambda: {seal["name"]: seal["healthy"] for seal in node.status().get("seals", [])} == wanted)


@pytest.mark.sanitized
def test_a_plugin_unseals_the_node_and_does_not_keep_running(nodes: Any, seal: PluginSeal) -> None:
    node = started(nodes, seal.stanza() + seal.plugin())
    assert (node.status()["type"], node.status()["recovery_seal"]) == ("wrapper", True)
    wait_health(node, wrapper=True)
    wait_for("the plugin has ended", lambda: children_of(node) == "")
    opens_with(node, node.config_extra)


def test_the_unseal_key_moves_to_a_new_key_and_the_old_one_opens_nothing(nodes: Any, seal: PluginSeal) -> None:
    node = started(nodes, seal.plugin() + seal.stanza("k1"))
    opens_with(node, seal.plugin() + seal.stanza("k2", previous="k1"))
    says(node, RENEWED)
    opens_with(node, seal.plugin() + seal.stanza("k2"))
    restart_with(node, seal.plugin() + seal.stanza("k1"))
    says(node, 'cannot unseal yet: seal "wrapper": ')
    assert node.status()["sealed"] is True and node.process.text().count(RENEWED) == 1


def test_a_cluster_migrates_from_shares_to_a_plugin_and_on_to_a_built_in_seal(nodes: Any, seal: PluginSeal,
                                                                              tmp_path: pathlib.Path) -> None:
    def migrate(config: str) -> None:
        key = seal.file()
        # If the key were readable, a migration between automatic seals would finish at once.
        hidden = key.rename(tmp_path / "hidden")
        restart_with(node, config)
        assert node.status()["migration"] is True
        hidden.rename(key)
        node.api("PUT", "sys/unseal", key=node.keys.shares[0], migrate=True).ok(200)
        wait_for("the seal is changed", lambda: node.status()["migration"] is False)
    node: Node = nodes.node()
    node.start()
    node.initialise()
    migrate(seal.plugin() + seal.stanza())
    opens_with(node, node.config_extra)
    static = StaticSeal(tmp_path, "static")
    migrate(seal.plugin() + seal.stanza(disabled=True) + static.stanza())
    opens_with(node, static.stanza())


def test_status_names_a_broken_plugin_and_another_seal_opens_the_node(nodes: Any, seal: PluginSeal, tmp_path: pathlib.Path) -> None:
    file, static = install("kms-static", tmp_path / "plugins"), StaticSeal(tmp_path, "static")
    config = seal.plugin(command=str(file)) + seal.stanza() + static.stanza()
    node = started(nodes, config)
    file.rename(tmp_path / "aside")
    opens_with(node, config)
    wait_health(node, wrapper=False, static=True)
    says(node, f"cannot open {file}")
    assert 'Seal "wrapper" cannot unseal this node' in " ".join(node.cli("status").stdout.split())
    (tmp_path / "aside").rename(file)
    static.file.unlink()
    opens_with(node, config)
    wait_health(node, wrapper=True, static=False)


def test_diagnose_tries_the_plugin_and_quotes_its_refusal(nodes: Any, seal: PluginSeal) -> None:
    def diagnose() -> str:
        return " ".join(node.cli("operator", "diagnose", f"-config={node.config_file}").stdout.split())
    node: Node = nodes.node(config_extra=seal.plugin() + seal.stanza())
    node.config_file.write_text(node.config())
    assert 'seal "wrapper" can encrypt and decrypt' in diagnose()
    seal.file().write_text("short")
    assert 'seal "wrapper": unknown encoding for AES-256 key' in diagnose()


def test_a_seal_without_its_plugin_is_refused(nodes: Any, seal: PluginSeal) -> None:
    node: Node = nodes.node(config_extra=seal.stanza())
    node.config_file.write_text(node.config())
    done = node.cli("operator", "validate-config", f"-config={node.config_file}")
    assert done.returncode != 0 and 'needs a stanza plugin "kms" "wrapper"' in " ".join((done.stdout + done.stderr).split())


def test_a_plugin_opens_the_snapshot_of_an_openbao_with_the_same_key(nodes: Any, seal: PluginSeal, tmp_path: pathlib.Path) -> None:
    key = seal.file().read_text().strip()
    bao = started(nodes, f'seal "static" {{\n current_key_id = "k1"\n current_key = "{key}"\n}}\n', cls=Bao)
    bao.root.write("cubbyhole/a", x="1").ok(204)
    (tmp_path / "old.snap").write_bytes(bao.root.read("sys/storage/raft/snapshot").ok(200).raw)
    coffer = started(nodes, seal.plugin() + seal.stanza())
    done = coffer.cli("operator", "import", tmp_path / "old.snap", token=coffer.keys.root_token)
    assert done.returncode == 0, done.stdout + done.stderr
    assert coffer.client(bao.keys.root_token).read("cubbyhole/a").ok(200).data == {"x": "1"}


def test_a_plugin_that_renames_its_key_when_it_encrypts_ends_its_migration(nodes: Any, seal: PluginSeal) -> None:
    node = started(nodes, seal.stanza("aws-1") + seal.plugin())
    node.config_extra = seal.stanza("aws-2", "aws-1") + seal.plugin()
    node.config_file.write_text(node.config())
    node.process.proc.send_signal(signal.SIGHUP)
    says(node, RENEWED)
    wait_for("the migration ends", lambda: node.status()["migration"] is False)
    opens_with(node, seal.stanza("aws-2") + seal.plugin())
    wait_health(node, wrapper=True)
    assert node.status()["migration"] is False and RENEWED not in node.process.text_since_start()
