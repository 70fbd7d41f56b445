# SPDX-License-Identifier: Apache-2.0
"""Plugins that crash, hang, flood or lie, and how the supervisor handles their processes."""
import concurrent.futures
import os
import pathlib
import signal
import threading

import pytest

from lib.client import Answer
from lib.holds import Hold, holdable
from lib.node import Node
from lib.probe import Probe, children, declare
from lib.process import wait_for
from lib.running import is_alive
from lib.tenants import create_sealable

pytestmark = [pytest.mark.coffer_only, pytest.mark.needs_root]

BAD_STARTS = {
    "exit": "exited with code 3. Its last words: no licence was found",
    "chatty": "printed something else than a plugin's handshake. Its last words: Usage: probe",
    "old": "speaks an unsupported version of the protocol",
    "elsewhere": "named a socket that is not in its own directory",
    "impostor": "showed another certificate",
}
FAULTS = {
    "crash": "exited with code 2. Its last words: panic: the probe was asked to crash",
    "exhaust": "out of memory",
    "flood": "flooded its output",
    "reply-huge": "sent a message of more than 32 MiB",
    "reply-endless": "sent a message of more than 32 MiB",
    "reply-truncated": "sent a malformed gRPC message",
    "reply-twice": "sent a malformed gRPC message",
    "reply-compressed": "sent a malformed gRPC message",
    "reply-protobuf": "malformed",
    "reply-http2": "violated the HTTP/2 protocol",
    "host-huge": "sent a message of more than 32 MiB",
    "host-truncated": "sent a malformed gRPC message",
}


@pytest.fixture(scope="module")
def server(shared_nodes) -> Node:
    starts = "".join(declare(name, env=[f"PROBE_START={name}"]) for name in [*BAD_STARTS, "single"])
    node = shared_nodes.node(config_extra=declare("probe", memory_limit_mb=256) + declare("bystander") + starts)
    node.start()
    return node.ready()


@pytest.fixture(scope="module")
def bystander(server: Node) -> Probe:
    return Probe(server.root, "bystander", "bystander")


@pytest.fixture
def probe(server: Node, unique: str) -> Probe:
    """A mount of the probe plugin, reloaded so that it has a new process and no recorded failures."""
    server.root.write("sys/plugins/reload/backend", plugin="probe").ok(200)
    return Probe(server.root, "probe", unique)


def metric(node: Node, name: str, plugin: str) -> float:
    text = node.root.read("sys/metrics", format="prometheus").ok(200).raw.decode()
    return next(float(line.split()[-1]) for line in text.splitlines() if line.startswith(f'coffer_plugin_{name}{{plugin="secret/{plugin}"'))


@pytest.mark.sanitized
@pytest.mark.parametrize("fault", FAULTS)
def test_a_faulty_plugin_is_replaced_and_others_go_on(probe: Probe, bystander: Probe, fault: str) -> None:
    pid, other = probe.pid(), bystander.pid()
    probe.ask(fault).refused(503, FAULTS[fault])
    assert probe.pid() != pid and not is_alive(pid)
    assert bystander.pid() == other


@pytest.mark.parametrize("start", BAD_STARTS)
def test_a_plugin_that_does_not_start_is_not_mounted(server: Node, start: str, unique: str) -> None:
    before = children(server)
    server.root.write(f"sys/mounts/{unique}", type=start).refused(400, BAD_STARTS[start])
    assert f"{unique}/" not in server.root.read("sys/mounts").ok(200).data and children(server) <= before


def test_the_pauses_before_restarts_grow_until_a_reload(server: Node, probe: Probe) -> None:
    failures = metric(server, "failures_total", "probe")

    def crash_when_it_runs() -> Answer:
        wait_for("it runs again", lambda: probe.ask("pid").status == 200)
        probe.ask("crash").refused(503, "panic")
        return probe.ask("pid")

    crash_when_it_runs().ok(200)
    crash_when_it_runs()
    crash_when_it_runs()
    crash_when_it_runs().refused(503, "asked to crash (next start in ")
    assert metric(server, "failures_total", "probe") == failures + 4
    server.root.write("sys/plugins/reload/backend", mounts=probe.path).ok(200)
    probe.ask("pid").ok(200)


@pytest.mark.sanitized
def test_mounts_share_a_process_only_if_it_multiplexes_and_it_ends_with_the_last(server: Node, unique: str) -> None:
    def mount_four(plugin: str) -> list[Probe]:
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            return list(pool.map(lambda i: Probe(server.root, plugin, f"{unique}-{plugin}-{i}"), range(4)))

    shared, single = mount_four("probe"), mount_four("single")
    pids = {probe.pid() for probe in single}
    assert len({probe.pid() for probe in shared}) == 1 and len(pids) == 4
    assert all(probe.outcome("host-store") for probe in shared + single) and shared[0].outcome("host-unknown") == "12"
    folders = [pathlib.Path(f"/proc/{pid}/cwd").resolve() for pid in pids]
    for probe in single:
        server.root.delete(f"sys/mounts/{probe.path}").ok(204)
    wait_for("nothing is left of them", lambda: not pids & children(server) and not any(folder.exists() for folder in folders))


@pytest.mark.sanitized
def test_reloading_under_load_fails_no_request(server: Node, probe: Probe, unique: str) -> None:
    probes, pids, is_over = [probe, Probe(server.root, "probe", f"{unique}-other")], set(), threading.Event()

    def keep_asking(asked: Probe) -> None:
        while not is_over.is_set():
            pids.add(asked.pid())

    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        clients = [pool.submit(keep_asking, asked) for asked in probes * 2]
        try:
            for _ in range(5):
                server.root.write("sys/plugins/reload/backend", plugin="probe").ok(200)
                pid = probe.pid()
                wait_for("the clients reach the new process", lambda pid=pid: pid in pids)
        finally:
            is_over.set()
    assert [client.result() for client in clients] == [None] * 4 and len(pids) >= 5
    wait_for("the old processes have ended", lambda: pids & children(server) == {pid})


def test_a_plugins_log_is_passed_on_within_limits(server: Node, probe: Probe) -> None:
    probe.outcome("log")
    wait_for("the limit is reached", lambda: "secret/probe logs too much" in server.process.text())
    text = server.process.text()
    assert "secret/probe: probing forged line=999" in text and "line=1000" not in text


def start(nodes, config: str, **options: object) -> Node:
    node = nodes.node(config_extra=config, **options)
    node.start()
    return node.ready()


def test_a_plugin_that_hangs_or_freezes_is_replaced_while_others_answer(nodes) -> None:
    config = declare("probe") + declare("frozen") + declare("bystander") + declare("silent", env=["PROBE_START=silent"])
    node = start(nodes, config, env={"COFFER_FAILPOINTS": "plugin.short_calls=error,plugin.short_start=error@4"})
    hanging, frozen, bystander = (Probe(node.root, name, name) for name in ("probe", "frozen", "bystander"))
    hanging_pid, frozen_pid, other = hanging.pid(), frozen.pid(), bystander.pid()
    os.kill(frozen_pid, signal.SIGSTOP)
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        waits = [pool.submit(lambda: [hanging.ask("hang") for _ in range(3)]), pool.submit(lambda: [node.root.read("frozen/pid")]),
                 pool.submit(lambda: [node.root.write("sys/mounts/silent", type="silent")])]
        wait_for("all are answered", lambda: bystander.pid() == other and all(wait.done() for wait in waits), timeout=30, every=0.2)
    for answer in waits[0].result() + waits[1].result():
        assert "last words" not in answer.refused(503, "did not answer within").errors[0]
    assert "did not get ready in time" in waits[2].result()[0].errors[0]
    wait_for("both are killed", lambda: children(node) == {other})
    assert metric(node, "timeouts_total", "probe") == 3 and metric(node, "processes", "probe") == 0
    assert hanging.pid() != hanging_pid and frozen.pid() != frozen_pid
    assert "hung: three calls in a row timed out" in node.process.text() and "stopped answering" in node.process.text()


def test_no_process_outlasts_a_seal_a_stop_or_a_killed_server(nodes) -> None:
    node = start(nodes, declare("probe"))
    probe = Probe(node.root, "probe", "probe")
    pid = probe.pid()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        hanging = pool.submit(Probe(node.root, "probe", "other").ask, "hang")
        wait_for("the call is under way", lambda: "secret/probe: hanging" in node.process.text())
        node.root.write("sys/seal").ok(204)
        hanging.result().refused(503)
    wait_for("it has ended", lambda: not is_alive(pid))
    for end in (node.stop, node.kill):
        node.unseal()
        node.wait_active()
        pid = probe.pid()
        end()
        wait_for("it has ended", lambda pid=pid: not is_alive(pid))
        node.start()


def test_sealing_a_namespace_ends_its_processes_alone(nodes) -> None:
    node = start(nodes, declare("probe") + 'namespace "*" { trusted_plugins = ["probe"] }')
    create_sealable(node.root, "team")
    inside, outside = Probe(node.root.within("team"), "probe", "a").pid(), Probe(node.root, "probe", "a").pid()
    assert children(node) == {inside, outside}
    node.root.write("sys/namespaces/team/seal").ok(204)
    wait_for("only the other is left", lambda: children(node) == {outside})


def test_a_process_that_a_request_starts_just_after_its_namespace_was_sealed_is_ended_too(nodes, tmp_path: pathlib.Path) -> None:
    hold, due = tmp_path / "hold", tmp_path / "due"
    failpoints = f"plugin.before_acquire=hold:{hold},realm.drop_now=countdown:{due}"
    node = start(nodes, declare("probe") + 'namespace "*" { trusted_plugins = ["probe"] }', env={"COFFER_FAILPOINTS": failpoints})
    for name in ("team", "other"):
        create_sealable(node.root, name)
    probe = Probe(node.root.within("team"), "probe", "a")
    bystanders = {Probe(client, "probe", "a").pid() for client in (node.root, node.root.within("other"))}
    hold.touch()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        pool.submit(probe.ask, "pid")
        wait_for("the request is held", lambda: hold.stat().st_size)
        node.root.write("sys/namespaces/team/seal").ok(204)
        wait_for("the first process has ended", lambda: children(node) == bystanders)
        hold.unlink()
    assert children(node) > bystanders
    due.write_text("1")
    wait_for("the late process has ended", lambda: children(node) == bystanders)


def test_the_number_of_processes_is_limited_and_a_namespace_gets_only_its_share(nodes) -> None:
    rules = 'plugin_max_processes = 4\nnamespace "*" {\n trusted_plugins = ["single"]\n lend = ["environment"]\n}\n'
    node = start(nodes, declare("single", env=["PROBE_START=single"]) + rules)
    node.root.write("sys/namespaces/team").ok(200)
    for client in (node.root.within("team"), node.root):
        Probe(client, "single", "a")
        Probe(client, "single", "b")
        client.write("sys/mounts/c", type="single").refused(400, "plugin_max_processes")
    assert len(children(node)) == 4


def test_a_server_without_mounts_of_plugins_starts_no_thread_for_them(nodes) -> None:
    node = start(nodes, declare("probe"))
    process = pathlib.Path(f"/proc/{node.process.pid}")

    def threads() -> set[str]:
        return {(task / "comm").read_text().strip() for task in (process / "task").iterdir()}

    assert "plugin" not in threads()
    Probe(node.root, "probe", "probe")
    assert "plugin" in threads()


def test_a_plugin_starts_although_its_new_directory_is_swept_away(nodes, tmp_path: pathlib.Path) -> None:
    node = nodes.node(config_extra=f'plugin_tmpdir = "{tmp_path}"\n' + declare("probe"), env=holdable("plugin.before_lock"))
    node.start()
    root = node.ready().root
    with Hold(node, "plugin.before_lock") as hold:
        mounting = hold.catch(root.write, "sys/mounts/probe", type="probe")
        [directory] = tmp_path.glob("coffer-plugin-*")
        directory.rmdir()
    mounting.result().ok(204)
    assert "cannot be started" not in node.process.text_since_start()
