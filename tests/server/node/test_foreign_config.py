# SPDX-License-Identifier: Apache-2.0
"""Configurations and commands that were written for Vault or OpenBao work, or are told what to change."""
import pathlib
import socket
from collections.abc import Iterator

import pytest

from lib import settings
from lib.node import Node
from lib.process import Process, wait_for
from lib.wire import Listener

pytestmark = pytest.mark.coffer_only


class Peer(Listener):
    def handle(self, connection: socket.socket) -> None:
        """Hangs up."""


def tcp(port: int) -> str:
    return f'"tcp": {{"address": "127.0.0.1:{port}", "tls_disable": true}}'


@pytest.fixture
def started() -> Iterator[list[Process]]:
    processes: list[Process] = []
    yield processes
    for process in processes:
        process.kill()


def start(started: list[Process], folder: pathlib.Path, members: str) -> str:
    (folder / "c.json").write_text(f'{{"cluster_addr": "https://127.0.0.1:{settings.free_port()}", {members}}}')
    process = Process([settings.coffer_bin(), "server", f"-config={folder}/c.json"], folder / "log", cwd=folder)
    started.append(process)
    wait_for("the server starts or ends", lambda: "server started!" in process.text() or not process.is_running())
    return str(process.text())


def listener() -> str:
    return f'"listener": {{"tcp": {{"address": "127.0.0.1:{settings.free_port()}", "cluster_address": "127.0.0.1:{settings.free_port()}", "tls_disable": true}}}}'


def test_repeated_blocks_in_json_add_up_as_in_vault(started: list[Process], tmp_path: pathlib.Path) -> None:
    ports = [settings.free_port() for _ in range(3)]
    with Peer() as one, Peer() as two:
        joins = ", ".join(f'"retry_join": {{"leader_api_addr": "http://127.0.0.1:{peer.port}"}}' for peer in (one, two))
        text = start(started, tmp_path, f'{listener()}, "listener": {{{tcp(ports[0])}, {tcp(ports[1])},}}, "listener": [{{{tcp(ports[2])}}}], '
                                        f'"storage": {{"raft": {{"path": "data", {joins}}}}}')
        assert "server started!" in text and all(f"127.0.0.1:{port}" in text for port in ports), text
        wait_for("both peers are asked", lambda: one.connections and two.connections)


@pytest.mark.parametrize("members, key", [
    ('"storage": {"inmem": {}}, "storage": {"inmem": {}}', "storage"), ('"telemetry": {}, "telemetry": {}', "telemetry"),
    ('"listener": {"tcp": {"address": "a", "addres\\u0073": "b"}}', "addres\\u0073"), ('"listener": {}, "listener": 1', "listener"),
    ('"listener": [], "listener": {}', "listener"), ('"seal": {}, "seal": {}, "x": [1, [], {"ui": 1.5, "ui": null}]', "ui")])
def test_any_other_repeated_key_is_refused_by_name(started: list[Process], tmp_path: pathlib.Path, members: str, key: str) -> None:
    assert f'c.json: line 2: a key appears twice: "{key}"' in start(started, tmp_path, f"\n{members}")


@pytest.mark.parametrize("path, is_kept", [("data", True), (":memory:", False)])
def test_pebbledb_is_a_directory_or_memory(started: list[Process], tmp_path: pathlib.Path, path: str, is_kept: bool) -> None:
    assert "server started!" in start(started, tmp_path, f'{listener()}, "storage": {{"pebbledb": {{"path": "{path}"}}}}')
    assert (tmp_path / path).exists() == is_kept


@pytest.mark.parametrize("command, code, words", [("server -dev -dev-skip-init", 1, "keeps no data"), ("pki health-check pki", 127, '"bao pki"')])
def test_what_coffer_lacks_is_explained(server: Node, command: str, code: int, words: str) -> None:
    done = server.cli(*command.split())
    assert done.returncode == code and words in done.stderr
