# SPDX-License-Identifier: Apache-2.0
"""Registering, tuning, pinning, reloading and deregistering: a change that reports success leaves every mount serving."""
from __future__ import annotations

import concurrent.futures
from typing import TYPE_CHECKING, Any

import pytest

from lib import released
from lib.plugin_programs import WITHOUT_OVERRIDE, install_read_only, sha256, stanza
from lib.probe import Probe, declare

if TYPE_CHECKING:
    import pathlib

    from lib.client import Client
    from lib.node import Node

pytestmark = [pytest.mark.coffer_only, pytest.mark.needs_root]

CATALOG = "sys/plugins/catalog"
V1, V2 = "v1.0.0", "v2.0.0"


@pytest.fixture(scope="module")
def directory(tmp_path_factory: pytest.TempPathFactory) -> pathlib.Path:
    folder = tmp_path_factory.mktemp("plugins")
    for name in ("probe", "echo", "authorized-keys"):
        install_read_only(name, folder / name)
    return folder


@pytest.fixture(scope="module")
def server(shared_nodes: Any, directory: pathlib.Path) -> Node:
    node = shared_nodes.node(config_extra=f'plugin_directory = "{directory}"\n', launcher=WITHOUT_OVERRIDE)
    node.start()
    return node.ready()


@pytest.fixture
def probe(root: Client, directory: pathlib.Path, unique: str) -> Probe:
    """A mount that specifies no version and runs V1. Each version has its own file, and gets its version number as an
    argument."""
    def register(version: str) -> None:
        file = install_read_only("probe", directory / f"{unique}-{version}")
        root.write(f"{CATALOG}/secret/{unique}", command=file.name, sha256=sha256("probe"), version=version, args=[version]).ok(204)
    register(V1)
    mounted = Probe(root, unique, unique)
    register(V2)
    return mounted


@pytest.mark.sanitized
def test_a_mount_keeps_running_a_version_that_is_deregistered(root: Client, probe: Probe, unique: str) -> None:
    pid, entry = probe.pid(), f"{CATALOG}/secret/{unique}"
    deleted = root.delete(entry, version=V1).ok(204)
    assert probe.pid() == pid and f"still used by {unique}/" in deleted.headers["X-Coffer-Warning"]
    root.read(entry, version=V1).refused(404)
    root.write(f"sys/mounts/{unique}-new", type=unique, config={"plugin_version": V1}).refused(400, "not found in the catalog")
    probe.ask("crash").refused(503)
    assert probe.outcome("args") == [V1]
    root.write(f"sys/mounts/{unique}/tune", plugin_version=V2).ok(204)
    assert probe.outcome("args") == [V2] and "X-Coffer-Warning" not in root.delete(entry, version=V1).ok(204).headers


def test_a_database_connection_keeps_running_a_plugin_that_is_deregistered(root: Client, unique: str) -> None:
    root.write(f"{CATALOG}/database/{unique}", command="authorized-keys", sha256=sha256("authorized-keys")).ok(204)
    root.write(f"sys/mounts/{unique}", type="database").ok(204)
    root.write(f"{unique}/config/db", plugin_name=unique).ok(204)
    deleted = root.delete(f"{CATALOG}/database/{unique}").ok(204)
    root.write(f"{unique}/reset/db").ok(204)
    assert f"{unique}/config/db" in deleted.headers["X-Coffer-Warning"]


def test_a_version_that_does_not_start_is_not_switched_to(root: Client, probe: Probe, directory: pathlib.Path, unique: str) -> None:
    pid = probe.pid()
    (directory / f"{unique}-{V2}").unlink()
    root.write(f"sys/mounts/{unique}/tune", plugin_version=V2).refused(400, "No such file")
    root.write(f"sys/plugins/pins/secret/{unique}", version=V2).refused(400, "No such file")
    assert probe.pid() == pid and root.read(f"sys/mounts/{unique}").data["plugin_version"] == V1


def test_a_reload_that_cannot_start_the_plugin_keeps_its_process(root: Client, probe: Probe, directory: pathlib.Path, unique: str) -> None:
    pid, file = probe.pid(), directory / f"{unique}-{V1}"
    file.unlink()
    root.write("sys/plugins/reload/backend", plugin=unique).refused(400, "No such file")
    root.write("sys/plugins/reload/backend", mounts=unique).refused(400, "No such file")
    root.write(f"sys/plugins/reload/secret/{unique}").refused(400, "No such file")
    root.write(f"sys/plugins/reload/auth/{unique}").refused(400, "not found")
    assert probe.pid() == pid
    install_read_only("probe", file)
    assert root.write(f"sys/plugins/reload/secret/{unique}").ok(200).data["reload_id"] and probe.pid() != pid


@pytest.mark.sanitized
def test_a_pin_overrides_the_version_of_mounts_until_it_is_removed(root: Client, probe: Probe, unique: str) -> None:
    pin, shown = f"sys/plugins/pins/secret/{unique}", {"name": unique, "type": "secret", "version": V2}
    root.write(pin, version="v3.0.0").refused(400, "not found")
    root.write(pin, version="2.0.0").ok(204)
    assert probe.outcome("args") == [V2] and root.read(pin).data == shown
    assert shown in root.read("sys/plugins/pins").ok(200).data["pinned_versions"]
    root.write(f"sys/mounts/{unique}-new", type=unique, config={"plugin_version": V1}).refused(400, "pinned")
    root.delete(f"{CATALOG}/secret/{unique}", version=V2).refused(400, "pinned")
    root.delete(f"{CATALOG}/secret/{unique}", version=V1).ok(204)
    root.write(f"sys/namespaces/{unique}-team").ok(200)
    root.within(f"{unique}-team").delete(pin).refused(400, "root namespace")
    root.delete(pin).ok(204)
    assert probe.outcome("args") == [V1] and root.read(pin).status == 404


def test_a_plugin_that_writes_as_it_is_set_up_can_be_tuned(root: Client, unique: str) -> None:
    root.write(f"{CATALOG}/secret/{unique}", command="echo", sha256=sha256("echo")).ok(204)
    root.write(f"sys/mounts/{unique}", type=unique).ok(204)
    root.write(f"sys/mounts/{unique}/tune", options={"write_at_setup": "salt"}).ok(204)
    assert root.read(f"{unique}/control/state").ok(200).data["config"]["write_at_setup"] == "salt"


def test_a_mount_with_a_version_follows_its_stanza_up_but_not_down(nodes: Any) -> None:
    node = nodes.released(released.PREVIOUS, config_extra=declare("up", version=V1) + declare("down", version=V2))
    for name, version in {"up": V1, "down": V2}.items():
        node.root.write(f"sys/mounts/{name}", type=name, config={"plugin_version": version}).ok(204)
    node.config_extra = declare("up", version=V2) + declare("down", version=V1)
    node.upgrade()
    node.root.write("up/pid").ok(200)
    assert node.root.read("sys/mounts/up").data["running_plugin_version"] == V2
    node.root.write("down/pid").refused(503, f"down {V2}")


@pytest.mark.parametrize(("kind", "command"), [("secret", "echo"), ("auth", "echo auth"), ("database", "authorized-keys")])
def test_a_plugin_that_is_registered_without_a_type_is_asked_for_it(server: Node, unique: str, kind: str, command: str) -> None:
    file, *args = command.split()
    done = server.cli("plugin", "register", f"-sha256={sha256(file)}", f"-command={command}", unique, token=server.keys.root_token)
    assert done.returncode == 0, done.stderr
    entry = server.root.read(f"{CATALOG}/{kind}/{unique}").ok(200).data
    assert (entry["command"], entry["args"]) == (file, args)


def test_a_command_with_spaces_is_split_unless_it_names_a_file(root: Client, directory: pathlib.Path, unique: str) -> None:
    install_read_only("probe", directory / "my probe")
    root.write(f"{CATALOG}/secret/{unique}", command="my probe", sha256=sha256("probe")).ok(204)
    root.write(f"{CATALOG}/{unique}", type=0, command="probe -a", sha256=sha256("probe")).ok(204)
    root.write(f"{CATALOG}/secret/{unique}", command="probe -a", args=["-b"], sha256=sha256("probe")).refused(400, "args in command")


def test_a_plugin_from_before_vault_1_12_is_refused_with_advice(root: Client, unique: str) -> None:
    root.write(f"{CATALOG}/secret/{unique}", command="echo", args=["legacy"], sha256=sha256("echo")).refused(
        400, "was built for Vault 1.11 or older. Build it with the SDK of Vault 1.12 or later: see docs/operating/plugins.md#old-plugins")


def test_a_stanza_lets_a_mount_have_a_hundred_requests_at_once(nodes: Any) -> None:
    node = nodes.node(config_extra=stanza("secret", "echo", "echo", max_concurrent_requests=100))
    node.start()
    node.ready().root.write("sys/mounts/echo", type="echo").ok(204)
    with concurrent.futures.ThreadPoolExecutor(100) as pool:
        assert set(pool.map(lambda _: node.root.write("echo/control/barrier", size=100).status, range(100))) == {204}
