# SPDX-License-Identifier: Apache-2.0
"""What a mount calls may be dead: then whoever asks for it waits, and nobody else."""
import concurrent.futures
import contextlib
import socket
import subprocess
import time

import pytest

from lib.process import wait_for
from lib.wire import Hole

pytestmark = pytest.mark.coffer_only

WAITING = 100  # more than there are threads


@pytest.fixture
def hole():
    with Hole() as server:
        yield server


@pytest.fixture
def node(nodes):
    node = nodes.node()
    node.start()
    node.ready()
    return node


@contextlib.contextmanager
def all_wait(node, hole, ask):
    """Many ask for what is in the hole; within, they all wait."""
    with concurrent.futures.ThreadPoolExecutor(WAITING) as asking:
        for number in range(WAITING):
            asking.submit(ask, number)
        try:
            wait_for("all of them wait", lambda: len(node.root.read("sys/in-flight-req").ok(200).json) > WAITING, timeout=10)
            yield
            assert not hole.has_lost_a_client(), "it had to wait until a call timed out"
        finally:
            hole.close()


def test_a_dead_database_holds_up_no_other_mount_and_no_operator(node, hole):
    node.root.write("sys/mounts/database", type="database").ok(204)
    node.root.write("sys/mounts/kv", type="kv").ok(204)
    node.root.write("kv/a", x="1").ok(204)
    url = f"postgresql://{{{{username}}}}:{{{{password}}}}@127.0.0.1:{hole.port}/postgres?sslmode=disable"
    config = {"plugin_name": "postgresql-database-plugin", "connection_url": url, "username": "a", "password": "b"}
    with all_wait(node, hole, lambda number: node.root.write(f"database/config/db{number}", **config)):
        assert node.root.read("kv", scan="true").ok(200).data == {"keys": ["a"]}
        node.root.read("sys/seal-status").ok(200)
        node.root.write("sys/seal").ok(204)


def test_a_dead_directory_holds_up_no_other_login(node, hole):
    for kind in "ldap", "userpass":
        node.root.write(f"sys/auth/{kind}", type=kind).ok(204)
    node.root.write("auth/ldap/config", url=f"ldap://127.0.0.1:{hole.port}", userdn="ou=people").ok(204)
    node.root.write("auth/userpass/users/ann", password="pw").ok(204)
    with all_wait(node, hole, lambda number: node.client().write(f"auth/ldap/login/user{number}", password="pw")):
        node.client().write("auth/userpass/login/ann", password="pw").ok(200)


@pytest.fixture
def in_silence(tmp_path):
    """The beginning of a command line whose name server takes questions and says nothing."""
    here, there = "127.53.53.53", tmp_path / "resolv.conf"
    there.write_text(f"nameserver {here}\noptions timeout:30 attempts:5\n")  # longer than a client or a stop waits
    launcher = ["unshare", "--mount", "sh", "-c", f'mount --bind {there} "$(readlink -f /etc/resolv.conf)" && exec "$@"', "sh"]
    if subprocess.run([*launcher, "true"], capture_output=True).returncode:
        pytest.skip("nothing can be mounted here")
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as server:
        server.bind((here, 53))
        yield launcher


@pytest.mark.needs_root
def test_a_dead_name_server_holds_up_a_call_no_longer_than_a_dead_service_and_no_stop(nodes, in_silence, measuring):
    node = nodes.node(launcher=in_silence)
    node.start()
    node.ready()
    node.root.write("sys/auth/jwt", type="jwt").ok(204)
    start = time.monotonic()
    node.root.write("auth/jwt/config", jwks_url="http://keys.example.com/").refused(400, "cannot reach")
    node.stop()
    if measuring:
        assert time.monotonic() - start < 15


@pytest.mark.needs_root
def test_a_dead_name_server_holds_up_a_database_no_longer_than_a_dead_one(nodes, in_silence, measuring):
    node = nodes.node(launcher=in_silence)
    node.start()
    node.ready()
    node.root.write("sys/mounts/database", type="database").ok(204)
    urls = {"postgresql": "postgresql://{{username}}:{{password}}@db.example.com/postgres",
            "mysql": "{{username}}:{{password}}@tcp(db.example.com:3306)/"}

    def configure(kind):
        return node.root.write(f"database/config/{kind}", plugin_name=f"{kind}-database-plugin", connection_url=urls[kind], username="a", password="b")

    start = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(2) as people:
        for answer in people.map(configure, urls):
            answer.refused(400, "no name server knows the address of db.example.com")
    if measuring:
        assert time.monotonic() - start < 20
