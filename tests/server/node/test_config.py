# SPDX-License-Identifier: Apache-2.0
"""The configuration file, and the signals that a server obeys."""
import contextlib
import json
import re
import signal
import socket
import ssl
import stat
import subprocess
import threading
import time
from pathlib import Path

import pytest

from lib import settings
from lib.client import Client, NoAnswer
from lib.node import Coffer
from lib.process import Process, wait_for
from lib.raw import Raw
from lib.static_seal import StaticSeal

pytestmark = pytest.mark.coffer_only


def refuses(node, config, *args):
    """Starts a server with this text as its configuration; returns what it said. It must end, with status 1."""
    node.config_file.write_text(config)
    done = subprocess.run([node.binary, "server", *(args or [f"-config={node.config_file}"])], text=True, timeout=30 * settings.PATIENCE,
                          capture_output=True, check=False, stdin=subprocess.DEVNULL)
    assert done.returncode == 1, f"status {done.returncode}: {done.stdout}{done.stderr}"
    return done.stdout + done.stderr


@pytest.fixture
def idle(nodes):
    """A node with a configuration, not started."""
    return nodes.node(cls=Coffer)


# ---- What is refused, with file and line ----

@pytest.mark.parametrize("broken, line", [
    ('storage "raft" {\n  path = \n}\n', 3), ('storage "raft" {\n', None), ('listener "tcp" {\n  address = "x\n}\n', 2),
    ("api_addr = = 1\n", 1), ("}\n", 1), ('api_addr = "a"\n\n\n@\n', 4), ('{"storage": {"raft": {', None),
])
def test_broken_hcl_is_refused_with_its_file_and_line(idle, broken, line):
    said = refuses(idle, broken)
    assert str(idle.config_file) in said or idle.config_file.name in said
    if line:
        assert re.search(rf"\b{line}\b", said), said


@pytest.mark.parametrize("change, said", [
    (lambda text: text.replace('storage "raft"', 'storage "etched-in-stone"'), "etched-in-stone"),
    (lambda text: re.sub(r'listener "tcp" \{.*?\}', "", text, flags=re.S), "listener"),
    (lambda text: re.sub(r'storage "raft" \{.*?\}', "", text, flags=re.S), "storage"),
    (lambda text: text.replace("node1.pem", "no-such.pem"), "no-such.pem: No such file or directory"),
    (lambda text: re.sub(r'tls_cert_file = .*', 'tls_cert_file = "/etc/passwd"', text), "/etc/passwd: it contains none in PEM format"),
    (lambda text: re.sub(r'tls_key_file = .*', 'tls_key_file = "/etc/passwd"', text), "/etc/passwd: it contains none in PEM format"),
    (lambda text: text + 'default_lease_ttl = "soon"\n', "default_lease_ttl"),
    (lambda text: text + 'max_lease_ttl = "1h"\ndefault_lease_ttl = "2h"\n', "lease_ttl"),
    (lambda text: text + 'user_lockout "github" {}\n', "user_lockout"),
    (lambda text: text + 'user_lockout "all" {\n  lockout_duration = "soon"\n}\n', "lockout_duration"),
    (lambda text: text.replace('node_id', 'retry_join {\n  auto_join = "provider=gce"\n}\nnode_id', 1), 'set "leader_api_addr"'),
    (lambda text: re.sub(r'node_id = ".*"', 'node_id = "no spaces, please"', text), "node_id"),
])
def test_a_wrong_setting_is_refused_and_named(idle, change, said):
    assert said in refuses(idle, change(idle.config()))


def test_a_configuration_that_is_not_there_is_refused(idle):
    assert "no-such.hcl" in refuses(idle, "", "-config=/no/such/no-such.hcl")


def test_a_server_without_a_configuration_is_refused(idle):
    assert "-config" in refuses(idle, "", "-log-level=info")


def test_a_port_that_is_taken_is_refused_and_named(node, idle):
    taken = idle.config().replace(f":{idle.port}", f":{node.port}")
    assert str(node.port) in refuses(idle, taken)


def test_a_data_directory_in_use_is_refused(node, idle):
    said = refuses(idle, idle.config().replace(str(idle.data_dir), str(node.data_dir)))
    assert str(node.data_dir) in said


# ---- What is taken ----

def test_an_unknown_key_is_only_warned_of(idle):
    idle.config_extra = 'colour = "green"\n'
    idle.start()
    line = next(number for number, text in enumerate(idle.config().splitlines(), start=1) if "colour" in text)
    warning = next(text for text in idle.process.text().splitlines() if "colour" in text)
    assert idle.config_file.name in warning and str(line) in warning


def test_json_is_as_good_as_hcl(idle):
    config = {"storage": {"raft": {"path": str(idle.data_dir), "node_id": "j"}},
              "listener": [{"tcp": {"address": f"127.0.0.1:{idle.port}", "tls_cert_file": str(idle.cert_file),
                                    "cluster_address": f"127.0.0.1:{idle.cluster_port}",
                                    "tls_key_file": str(idle.key_file)}}],
              "api_addr": idle.address, "cluster_addr": f"https://127.0.0.1:{idle.cluster_port}"}
    idle.config = lambda: json.dumps(config)
    idle.start()
    idle.ready()


def test_a_folder_of_files_is_one_configuration(idle):
    folder = idle.folder / "conf.d"
    folder.mkdir()
    text = idle.config()
    cut = text.index("api_addr")
    (folder / "10-first.hcl").write_text(text[:cut])
    (folder / "20-second.hcl").write_text(text[cut:])
    (folder / "notes.txt").write_text("this is no { configuration")
    idle.process = Process([idle.binary, "server", f"-config={folder}"], idle.log_file)
    wait_for("it answers", idle.answers)
    idle.ready()


def test_the_scheme_of_cluster_addr_is_not_looked_at(idle):
    """Many a guide writes http:// there; between nodes it is TLS all the same."""
    text = idle.config().replace('cluster_addr = "https://', 'cluster_addr = "http://')
    assert "http://" in text
    idle.config = lambda: text
    idle.start()
    idle.ready()


def test_a_node_that_nobody_can_be_sent_to_says_so(idle):
    text = re.sub(r"api_addr = .*\n", "", idle.config()).replace(f'address = "127.0.0.1:{idle.port}"', f'address = "0.0.0.0:{idle.port}"')
    idle.config = lambda: text
    idle.start()
    assert "api_addr is not set" in idle.process.text() and "cluster_addr is not set" not in idle.process.text()


@pytest.mark.needs_root
@pytest.mark.parametrize("template, found", [
    ("{{ GetPrivateIP }}", "10.9.8.7"),
    ("{{ GetPublicInterfaces | include `name` `(?i)^LO` | attr `address` }}", "8.8.4.4"),
    ("{{ GetPublicInterfaces | attr `address` }}", "8.8.4.4"),
    ("{{ GetPrivateInterfaces | include `network` `10.9.0.0/16|192.168.0.0/16` | attr `address` }}", "10.9.8.7"),
    ("{{ GetPrivateInterfaces | exclude `address` `^10[.]9` | attr `address` }}", "172.16.3.1"),
    ("{{ GetAllInterfaces | include `name` `^lo` | include `flags` `forwardable|up` | exclude `type` `ipv6` | include `rfc` `1918` "
     "| sort `-size,address` | limit 2 | offset 1 | attr `address` }}", "172.16.3.1"),
])
def test_a_node_finds_its_address_by_itself(idle, template, found):
    """In a network of its own, with addresses of all kinds."""
    idle.config_file.write_text(idle.config().replace(f'api_addr = "{idle.address}"', f'api_addr = "https://{template}:8200"'))
    network = "ip link set lo up && for one in 8.8.4.4/24 10.9.8.7/24 172.16.3.1/16; do ip address add $one dev lo; done"
    idle.process = Process(["unshare", "--net", "sh", "-c", f'{network}; exec "$@"', "sh", idle.binary, "server", f"-config={idle.config_file}"],
                           idle.log_file)
    wait_for("it says where it is", lambda: f"Api Address: https://{found}:8200\n" in idle.process.text())


@pytest.mark.parametrize("storage", ['backend "raft"', 'storage "file"', 'storage "inmem"'])
def test_other_names_of_storage_are_one_node(idle, storage):
    text = idle.config().replace('storage "raft"', storage)
    idle.config = lambda: text
    idle.env["TMPDIR"] = str(idle.folder)  # "inmem" is there, and stays after a kill
    idle.start()
    idle.ready()
    idle.root.write("sys/mounts/kv", type="kv").ok(204)


def test_lease_times_come_from_the_configuration(idle):
    idle.config_extra = 'default_lease_ttl = "1h"\nmax_lease_ttl = "2h"\n'
    idle.start()
    idle.ready()
    assert idle.root.write("auth/token/create", policies=["default"]).ok(200).auth["lease_duration"] == 3600
    assert idle.root.write("auth/token/create", policies=["default"], ttl="5h").ok(200).auth["lease_duration"] == 7200


def test_a_request_that_may_take_years_is_not_cut_short(nodes):
    """115964117 s are 8 ms, to whoever counts milliseconds in 32 bits."""
    node = nodes.node(cls=Coffer, faults=True, listener_extra="max_request_duration = 115964117")
    node.start()
    node.ready()
    node.faults.delay("write", 1500, "raft/log/")
    node.root.write("sys/mounts/kv", type="kv").ok(204)


def test_the_log_can_be_json_and_holds_no_secret(idle):
    idle.config_extra = 'log_format = "json"\nlog_level = "trace"\n'
    idle.start()
    idle.ready()
    idle.root.write("sys/mounts/kv", type="kv").ok(204)
    idle.root.write("kv/a", x="planted-secret").ok(204)
    lines = [line for line in idle.process.text().splitlines() if line.startswith("{")]
    assert lines and all(json.loads(line)["@level"] if "@level" in line else json.loads(line) for line in lines)
    for secret in ("planted-secret", idle.keys.root_token, *idle.keys.shares):
        assert secret not in idle.process.text()


def test_tls_may_be_off(idle):
    text = re.sub(r"tls_cert_file = .*\n", "tls_disable = true\n", idle.config())
    text = re.sub(r"tls_key_file = .*\n", "", text).replace(idle.address, f"http://127.0.0.1:{idle.port}")
    idle.config = lambda: text
    idle.launch()
    client = Client(f"http://127.0.0.1:{idle.port}", idle.authority.ca_file)

    def answers():
        try:
            return client.read("sys/health").status == 501
        except NoAnswer:
            return False
    wait_for("it answers in clear", answers)


@pytest.mark.cve("N-120")
def test_old_tls_is_refused(node):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.set_ciphers("ALL:@SECLEVEL=0")
    context.minimum_version = context.maximum_version = ssl.TLSVersion.TLSv1_1
    with Raw(node.port) as raw, pytest.raises((ssl.SSLError, ConnectionError)):
        context.wrap_socket(raw.socket)


@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
def test_tls_1_2_and_1_3_are_spoken(node, version):
    context = ssl.create_default_context(cafile=str(node.authority.ca_file))
    context.minimum_version = context.maximum_version = version
    with Raw(node.port) as raw:
        assert context.wrap_socket(raw.socket, server_hostname="127.0.0.1").version() in ("TLSv1.2", "TLSv1.3")


def test_a_listener_offers_no_cipher_suites_of_tls_1_2_but_those_that_it_names(nodes):
    node = nodes.node(cls=Coffer, listener_extra='tls_cipher_suites = "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"\n  max_request_size = -1')
    node.start()
    for name, is_offered in (("ECDHE-ECDSA-AES256-GCM-SHA384", True), ("ECDHE-ECDSA-AES128-GCM-SHA256", False)):
        context = ssl.create_default_context(cafile=str(node.authority.ca_file))
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        context.set_ciphers(name)
        with Raw(node.port) as raw, contextlib.nullcontext() if is_offered else pytest.raises(ssl.SSLError):
            assert context.wrap_socket(raw.socket, server_hostname="127.0.0.1").cipher()[0] == name


def test_a_configuration_with_weak_cipher_suites_and_two_storage_blocks_still_starts_and_is_warned_of(nodes):
    node = nodes.node(cls=Coffer, listener_extra='tls_cipher_suites = "TLS_ECDHE_RSA_WITH_NULL_SHA,TLS_RSA_WITH_AES_128_CBC_SHA"')
    unused = node.folder / "unused"
    whole = node.config()
    node.config = lambda: f'storage "raft" {{ path = "{unused}" }}\n' + whole
    node.start()
    log = node.process.text()
    assert "TLS_ECDHE_RSA_WITH_NULL_SHA is not offered" in log and "replaces the one in line 1" in log
    assert not unused.exists()


def test_a_client_without_the_certificate_that_is_wanted_is_told_so_and_stands_in_the_log(nodes):
    node = nodes.node(cls=Coffer)
    node.listener_extra = f'tls_require_and_verify_client_cert = true\n  tls_client_ca_file = "{node.authority.ca_file}"'
    node.launch()
    wait_for("it listens", lambda: socket.socket().connect_ex(("127.0.0.1", node.port)) == 0)
    for version, alert in ((ssl.TLSVersion.TLSv1_2, "handshake failure"), (ssl.TLSVersion.TLSv1_3, "certificate required")):
        context = ssl.create_default_context(cafile=str(node.authority.ca_file))
        context.minimum_version = context.maximum_version = version
        with Raw(node.port) as raw, pytest.raises(ssl.SSLError, match=f"(?i)alert {alert}"):
            with context.wrap_socket(raw.socket, server_hostname="127.0.0.1") as tls:
                tls.sendall(b"GET /v1/sys/health HTTP/1.1\r\nHost: a\r\n\r\n")
                tls.recv(100)
    wait_for("it is said", lambda: "peer did not return a certificate" in node.process.text())


# ---- Signals ----

def served_serial(node):
    context = ssl.create_default_context(cafile=str(node.authority.ca_file))
    with Raw(node.port) as raw, context.wrap_socket(raw.socket, server_hostname="127.0.0.1") as tls:
        return tls.getpeercert()["serialNumber"]


def test_sighup_takes_a_new_certificate_without_dropping_anybody(node):
    node.ready()
    client = node.root
    client.read("sys/mounts").ok(200)
    before = served_serial(node)
    node.authority.issue(node.name)
    node.process.signal(signal.SIGHUP)
    wait_for("the new certificate is served", lambda: served_serial(node) != before, timeout=5)
    client.read("sys/mounts").ok(200)


def test_sighup_keeps_the_old_certificate_when_the_new_one_is_bad(node):
    before = served_serial(node)
    node.cert_file.write_text("no certificate at all")
    node.process.signal(signal.SIGHUP)
    wait_for("it says so", lambda: node.cert_file.name in node.process.text(), timeout=5)
    assert served_serial(node) == before


@pytest.mark.coffer_only
def test_tls_auto_reload_serves_a_new_certificate_once_its_key_has_arrived(idle) -> None:
    idle.listener_extra = 'tls_auto_reload = true\n  tls_auto_reload_interval = "1s"'
    idle.start()
    before = served_serial(idle)
    certificate, key = idle.authority.issue("renewed")
    idle.cert_file.write_bytes(certificate.read_bytes())
    wait_for("it says that they do not fit", lambda: "does not belong to the certificate" in idle.process.text(), timeout=5)
    assert served_serial(idle) == before
    idle.key_file.write_bytes(key.read_bytes())
    wait_for("the new certificate is served", lambda: served_serial(idle) != before, timeout=5)


def test_sigterm_ends_it_with_status_0(node):
    node.ready()
    node.process.signal(signal.SIGTERM)
    assert node.process.wait(15) == 0


def blocks(process, number):
    mask = re.search(r"SigBlk:\s+(\w+)", Path(f"/proc/{process.pid}/status").read_text()).group(1)
    return int(mask, 16) >> (number - 1) & 1


def test_sigterm_ends_a_server_that_still_reads_its_state(node):
    node.ready()
    node.stop()
    gate = node.folder / "gate"
    gate.touch()
    node.env["COFFER_FAILPOINTS"] = f"store.check_later=hold:{gate}"
    node.launch()
    wait_for("it waits for signals", lambda: blocks(node.process, signal.SIGTERM))
    node.process.signal(signal.SIGTERM)
    assert node.process.wait(5) == 0
    del node.env["COFFER_FAILPOINTS"]
    node.start()
    node.unseal()
    node.wait_active()


def test_sigterm_lets_running_requests_end(node):
    node.ready()
    node.root.write("sys/auth/userpass", type="userpass").ok(204)
    node.root.write("auth/userpass/users/bob", password="p").ok(204)
    statuses = []

    def login():
        try:
            statuses.append(node.client().write("auth/userpass/login/bob", password="p").status)
        except NoAnswer as problem:
            statuses.append(problem)
    threads = [threading.Thread(target=login) for _ in range(4)]
    for thread in threads:
        thread.start()
    time.sleep(0.15)  # bcrypt takes longer than that
    node.process.signal(signal.SIGTERM)
    for thread in threads:
        thread.join()
    assert node.process.wait(15) == 0
    assert statuses.count(200) >= 1, statuses


def test_the_pid_file_comes_and_goes(idle):
    pid_file = idle.folder / "pid"
    idle.config_extra = f'pid_file = "{pid_file}"\n'
    idle.start()
    wait_for("the file is written, once the server listens", pid_file.exists)
    assert int(pid_file.read_text()) == idle.process.pid
    refuses(idle, idle.config())  # a second one in the same directory
    assert int(pid_file.read_text()) == idle.process.pid
    idle.stop()
    assert not pid_file.exists()


@pytest.mark.parametrize("as_flag", [True, False])
def test_the_log_goes_to_a_file_too_which_logrotate_can_take_away(idle, as_flag):
    log = idle.folder / "vault.log"
    if as_flag:
        flags = ["-log-file", f"{idle.folder}/", "-log-rotate-bytes=1000", "-log-rotate-duration=24h", "-log-rotate-max-files", "7",
                 "-exit-on-core-shutdown"]
        idle.config_file.write_text(idle.config())
        idle.process = Process([idle.binary, "server", f"-config={idle.config_file}", *flags], idle.log_file)
        wait_for("it answers", idle.answers)
    else:
        idle.config_extra = f'log_file = "{idle.folder}/vault"\nlog_rotate_max_files = 7\n'
        idle.start()
    wait_for("it says what it waits for", lambda: "not initialized" in log.read_text())
    lines = log.read_text()
    assert "leave that to logrotate" in lines and all(line in idle.process.text() for line in lines.splitlines())
    log.rename(idle.folder / "vault.log.1")
    idle.process.signal(signal.SIGHUP)
    wait_for("there is a new file", lambda: log.exists() and "reloading" in log.read_text())
    assert (idle.folder / "vault.log.1").read_text() == lines


def test_a_log_that_cannot_be_written_is_refused(idle):
    assert "/no/such/vault.log" in refuses(idle, idle.config() + 'log_file = "/no/such/vault.log"\n')


def test_the_ipv6_wildcard_serves_ipv4_on_a_system_without_ipv6_and_other_addresses_are_refused(idle):
    idle.env |= {"LD_PRELOAD": str(Path(settings.faults_library()).with_name("libno_ipv6.so")), "ASAN_OPTIONS": "verify_asan_link_order=0"}
    config = idle.config()
    idle.config_file.write_text(config.replace(f'address = "{idle.host}:', 'address = "[::1]:'))
    assert "Address family not supported" in idle.cli("server", f"-config={idle.config_file}", env=idle.env).stderr
    idle.config = lambda: config.replace(f'address = "{idle.host}:', 'address = "[::]:')
    idle.config_file.write_text(idle.config())
    assert "not supported" not in idle.cli("operator", "diagnose", f"-config={idle.config_file}", env=idle.env).stdout
    idle.start()
    idle.ready().root.write("cubbyhole/a", b="c").ok(204)
    socket.create_connection(("127.0.0.1", idle.cluster_port)).close()


# ---- Dev mode ----

def test_dev_mode_leaves_its_cluster_port_to_a_listener(idle):
    host = f"127.77.{idle.port >> 8}.{idle.port & 255}"  # where no other test has a port
    idle.config_file.write_text(f'listener "tcp" {{ address = "{host}:8201"\ntls_disable = true }}\n')
    idle.process = Process([idle.binary, "server", "-dev", f"-config={idle.config_file}", f"-dev-listen-address={host}:8200"], idle.log_file,
                           {"HOME": str(idle.folder)})
    wait_for("it starts or ends", lambda: "Root Token:" in idle.process.text() or not idle.process.is_running())
    Client(f"http://{host}:8201", idle.authority.ca_file).read("sys/health").ok(200)

def test_dev_mode_is_ready_to_use(idle):
    idle.process = Process([idle.binary, "server", "-dev", "-dev-root-token-id=my-root",
                            f"-dev-listen-address=127.0.0.1:{idle.port}"], idle.log_file, {"HOME": str(idle.folder)})
    client = Client(f"http://127.0.0.1:{idle.port}", idle.authority.ca_file, "my-root")
    wait_for("it says its root token", lambda: "Root Token: my-root" in idle.process.text())
    assert "Unseal Key: " in idle.process.text()
    wait_for("it is active", lambda: client.read("sys/health").status == 200)
    client.write("secret/data/a", data={"x": "1"}).ok(200)
    assert client.read("secret/data/a").data["data"] == {"x": "1"}
    mine = client.read("auth/token/lookup-self").ok(200).data
    assert mine["renewable"] is False and mine["issue_time"] and (mine["path"], mine["ttl"]) == ("auth/token/create", 0)
    client.write("auth/token/renew-self").refused(400, "lease is not renewable")


def test_dev_mode_goes_by_a_configuration_and_has_all_it_offers_from_its_first_answer_on(idle):
    data = idle.folder / "kept"
    idle.config_file.write_text(f'default_lease_ttl = "33m"\nstorage "raft" {{ path = "{data}" }}\n'
                                f'listener "tcp" {{ address = "127.0.0.1:{idle.port}"\ntls_disable = true }}\n')
    idle.process = Process([idle.binary, "server", "-dev", "-dev-root-token-id=r", f"-config={idle.config_file}",
                            f"-dev-listen-address=127.0.0.1:{idle.port}"], idle.log_file, {"HOME": str(idle.folder)})
    client = Client(f"http://127.0.0.1:{idle.port}", idle.authority.ca_file, "r")
    wait_for("it listens", lambda: socket.socket().connect_ex(("127.0.0.1", idle.port)) == 0)
    client.write("secret/data/a", data={"x": "1"}).ok(200)
    assert client.read("sys/mounts/secret/tune").ok(200).data["default_lease_ttl"] == 33 * 60
    assert not data.exists() and "nothing is stored in dev mode" in idle.process.text()


@pytest.mark.parametrize("flags", [[], ["-dev-tls"]])
def test_dev_mode_gives_its_root_token_to_the_program_that_keeps_tokens(idle, flags):
    helper, home = idle.folder / "helper", {"HOME": str(idle.folder)}
    helper.write_text('#!/bin/sh\necho "$1 $VAULT_ADDR $(cat)" >>"$0.log"\n')
    helper.chmod(0o755)
    (idle.folder / ".vault").write_text(f'token_helper = "{helper}"')
    idle.process = Process([idle.binary, "server", "-dev", "-dev-root-token-id=my-root", *flags,
                            f"-dev-listen-address=127.0.0.1:{idle.port}"], idle.log_file, home)
    wait_for("it says its root token", lambda: "Root Token: my-root" in idle.process.text())
    scheme = "https" if flags else "http"
    assert (idle.folder / "helper.log").read_text() == f"store {scheme}://127.0.0.1:{idle.port} my-root\n"
    assert not (idle.folder / ".vault-token").exists()


def test_dev_mode_keeps_its_root_token_in_the_file_that_the_command_line_reads(idle):
    kept = idle.folder / "token"
    idle.process = Process([idle.binary, "server", "-dev", "-dev-root-token-id=my-root", f"-dev-listen-address=127.0.0.1:{idle.port}"],
                           idle.log_file, {"HOME": str(idle.folder), "COFFER_TOKEN_PATH": str(kept)})
    wait_for("it says its root token", lambda: "Root Token: my-root" in idle.process.text())
    assert kept.read_text() == "my-root" and kept.stat().st_mode & 0o77 == 0


def test_a_flag_that_says_nothing_is_none(idle):
    """Scripts that start containers have such."""
    idle.process = Process([idle.binary, "server", "-dev", "-dev-root-token-id=", "-config", "", f"-dev-listen-address=127.0.0.1:{idle.port}",
                            "-log-level="], idle.log_file, {"HOME": str(idle.folder)})
    wait_for("it has made a root token", lambda: "Root Token: hvs." in idle.process.text())


def test_dev_mode_speaks_tls_with_a_certificate_that_it_made(idle, tmp_path):
    folder = tmp_path / "certificates"
    idle.process = Process([idle.binary, "server", "-dev-tls", f"-dev-tls-cert-dir={folder}", "-dev-root-token-id=my-root",
                            f"-dev-listen-address=127.0.0.1:{idle.port}"], idle.log_file, {"HOME": str(idle.folder)})
    wait_for("it says where the authority is", lambda: f"export VAULT_CACERT='{folder}/vault-ca.pem'" in idle.process.text())
    for host in ("localhost", "127.0.0.1"):
        client = Client(f"https://{host}:{idle.port}", folder / "vault-ca.pem", "my-root")
        wait_for("it is active", lambda: client.read("sys/health").status == 200)
    assert {path.name for path in folder.iterdir()} == {"vault-ca.pem", "vault-cert.pem", "vault-key.pem"}
    assert (folder / "vault-key.pem").stat().st_mode & 0o77 == 0


# ---- A socket in the file system ----

def through_socket(node, extra=""):
    """Gives the node a second listener, first in its file: what it is called by must come from the other one. Returns its path."""
    path = node.folder / "socket"
    text = re.sub(r"api_addr = .*\n", "", node.config())
    node.config = lambda: f'listener "unix" {{\n  address = "{path}"\n  socket_mode = "0640"\n  {extra}}}\n{text}'
    return path


@pytest.mark.parametrize("program", [settings.coffer_bin, settings.bao_bin])
def test_a_socket_in_the_file_system_takes_requests(idle, program):
    path = through_socket(idle)
    idle.start()
    idle.ready()
    idle.enable_audit()
    assert stat.S_IMODE(path.stat().st_mode) == 0o640
    assert f"Api Address: {idle.address}\n" in idle.process.text()
    said = idle.cli("token", "lookup", "-format=json", token=idle.root.token, env={"VAULT_ADDR": f"unix://{path}"}, binary=program())
    assert said.returncode == 0, said.stderr
    request = next(entry["request"] for entry in idle.audit_entries() if entry["request"]["path"] == "auth/token/lookup-self")
    assert "remote_address" not in request and "remote_port" not in request


def test_a_socket_is_left_by_a_server_that_was_killed_and_by_no_other(idle):
    path = through_socket(idle)
    idle.start()
    idle.kill()
    assert path.is_socket()
    idle.start()
    assert idle.cli("status", env={"VAULT_ADDR": f"unix://{path}"}).returncode == 2  # sealed
    idle.stop()
    assert not path.exists()


def test_a_socket_does_not_take_the_place_of_what_is_in_use(idle):
    path = through_socket(idle)
    path.write_text("a file of somebody's")
    assert "there is a file that is not a socket" in refuses(idle, idle.config())
    assert path.read_text() == "a file of somebody's"
    path.unlink()
    with socket.socket(socket.AF_UNIX) as other:
        other.bind(str(path))
        other.listen()
        assert "another server does" in refuses(idle, idle.config())
    assert path.is_socket()


@pytest.mark.parametrize(("second", "code"), [
    ('tls_disable = "true"\nmax_request_duration = 60\ntelemetry { unauthenticated_metrics_access = "1" }\nredact_version = false', 0),
    ('tls_disable = 1\nmax_request_duration = "2m"\ntelemetry { unauthenticated_metrics_access = true }', 1),
    ('tls_disable = 1\nmax_request_duration = "1m"', 1),
], ids=["other spelling", "other duration", "other telemetry"])
def test_two_listeners_on_one_address_conflict_only_if_they_behave_differently(server: Coffer, tmp_path: Path, second: str, code: int) -> None:
    first = 'tls_disable = 1\nmax_request_duration = "1m"\ntelemetry { unauthenticated_metrics_access = true }'
    listeners = "".join(f'listener "tcp" {{\naddress = "127.0.0.1:8200"\n{body}\n}}\n' for body in (first, second))
    (tmp_path / "twice.hcl").write_text(f'storage "raft" {{\npath = "{tmp_path}"\n}}\n{listeners}')
    done = server.cli("operator", "validate-config", f"-config={tmp_path}/twice.hcl")
    assert (done.returncode, "two listeners" in done.stdout + done.stderr) == (code, code == 1)


@pytest.mark.parametrize(("name", "more", "warning"), [("kms.eu", "", "ignored for a single seal"),
                                                       (None, 'plugin "secret" "a" { command = "a" }', "checksum")], ids=["seal", "plugin"])
def test_an_invalid_name_of_a_single_seal_or_a_plugin_without_a_checksum_is_only_a_warning(
        idle: Coffer, tmp_path: Path, name: str | None, more: str, warning: str) -> None:
    idle.config_extra = StaticSeal(tmp_path, "k").stanza(name=name) + more
    idle.start()
    idle.api("PUT", "sys/init", recovery_shares=1, recovery_threshold=1).ok()
    idle.wait_active()
    assert warning in idle.log_file.read_text()


@pytest.mark.parametrize("pattern", [r"\<lo", r"lo\>", r"(l)\1"])
def test_an_address_template_refuses_word_boundaries_and_back_references_of_posix(idle: Coffer, pattern: str) -> None:
    template = json.dumps(f"https://{{{{ GetAllInterfaces | exclude `name` `{pattern}` | attr `address` }}}}:8200")
    assert "is not a valid name" in refuses(idle, idle.config().replace(f'"{idle.address}"', template))
