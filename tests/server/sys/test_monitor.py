# SPDX-License-Identifier: Apache-2.0
"""sys/monitor: a node's log, for who cannot look at its standard error."""
import contextlib
import json
import os
import signal
import subprocess
import tarfile
import time

import pytest
import requests

from lib import settings
from lib.node import SAID
from lib.process import wait_for
from lib.raw import Raw

pytestmark = pytest.mark.coffer_only


@contextlib.contextmanager
def watching(node, **query):
    with requests.get(f"{node.address}/v1/sys/monitor", params=query, headers={"X-Vault-Token": node.keys.root_token},
                      verify=str(node.authority.ca_file), stream=True, timeout=20) as answer:
        assert answer.status_code == 200
        lines = answer.iter_lines(chunk_size=1, decode_unicode=True)
        assert "the log follows, from" in next(lines)
        yield lines


def test_a_watcher_sees_what_is_logged_from_then_on_though_the_log_leaves_it_out(node):
    node.ready()
    with watching(node) as lines, watching(node, log_format="json") as objects, watching(node, log_level="error") as errors:
        node.root.write("sys/loggers", level="error").ok(204)
        node.process.signal(signal.SIGHUP)
        assert next(line for line in lines if "  core: " not in line).endswith(f"[INFO]  server: {SAID}")  # background jobs log too
        told = next(entry for entry in map(json.loads, objects) if entry["@module"] != "core")
        assert (told["@level"], told["@module"], told["@message"]) == ("INFO", "server", SAID)
        node.stop()
        assert not any(SAID in line for line in errors)
        list(lines), list(objects)  # both come to their end, or raise
    assert SAID not in node.process.text()


def wait_for_room(node):
    def is_free():
        with contextlib.suppress(AssertionError), watching(node, log_level="error"):
            return True
    wait_for("one has room", is_free)


def test_a_watcher_that_has_left_makes_room_for_another(node):
    node.ready()
    with contextlib.ExitStack() as watchers:
        for _ in range(16):
            watchers.enter_context(watching(node, log_level="error"))
        assert "16 others watch" in node.root.read("sys/monitor").refused(429).errors[0]
    wait_for_room(node)


def test_watchers_behind_an_old_proxy_leave_without_harm(node):
    """HTTP/1.0, as nginx speaks to servers unless it is told otherwise, has no chunks: such an answer ends with its connection."""
    node.ready()
    with contextlib.ExitStack() as watchers:
        for _ in range(16):
            raw = watchers.enter_context(Raw(node.port, node.authority.ca_file))
            raw.send(f"GET /v1/sys/monitor?log_level=error HTTP/1.0\r\nX-Vault-Token: {node.keys.root_token}\r\n\r\n".encode())
            assert raw.socket.recv(65536).startswith(b"HTTP/1.1 200 ")
    wait_for_room(node)


def test_the_command_prints_the_log_until_the_server_stops(node):
    node.ready()
    env = dict(os.environ, COFFER_ADDR=node.address, COFFER_CACERT=str(node.authority.ca_file), COFFER_TOKEN=node.keys.root_token)
    with subprocess.Popen([settings.coffer_bin(), "monitor"], env=env, stdout=subprocess.PIPE, text=True) as watcher:
        assert 'the log follows, from "info" on' in watcher.stdout.readline()
        node.process.signal(signal.SIGHUP)
        assert SAID in watcher.stdout.readline()
        node.stop()
        watcher.stdout.read()
        assert watcher.wait(10) == 0


@pytest.mark.parametrize("options", [[], ["-compress=false", "-log-format=json", "-metrics-interval=10s"]])
def test_debug_takes_the_log_of_its_time(node, tmp_path, options):
    node.ready()
    env = dict(os.environ, COFFER_ADDR=node.address, COFFER_CACERT=str(node.authority.ca_file), COFFER_TOKEN=node.keys.root_token)
    archive = tmp_path / "debug.tar.gz"
    with subprocess.Popen([settings.coffer_bin(), "debug", f"-output={archive}", "-duration=2s", "-interval=1s", *options],
                          env=env, stdout=subprocess.DEVNULL) as collector:
        while collector.poll() is None:
            node.process.signal(signal.SIGHUP)
            time.sleep(0.2)
    assert collector.returncode == 0
    with tarfile.open(archive) as files:
        answers = json.load(files.extractfile("server_status.json"))
        log = files.extractfile("coffer.log").read().decode()
    assert len(answers["sys/seal-status"]) == 3
    assert SAID in log and log.startswith("{") == bool(options)
    assert (archive.read_bytes()[:2] == b"\x1f\x8b") != bool(options), "it is compressed unless that is not wanted"
