# SPDX-License-Identifier: Apache-2.0
"""The container image as a replacement for Vault's, and the scripts of the Compose cluster. tests/compose.sh runs both with
Docker."""
import hashlib
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator

import pytest
import yaml

from lib import settings
from lib.container import DEPLOY, Service, make_image
from lib.node import Node
from lib.plugin_programs import install
from lib.process import Process, wait_for

pytestmark = [pytest.mark.coffer_only, pytest.mark.needs_root]

IN_LAYER = "is in the container's own file system"
MANUAL = DEPLOY.parent / "docs/operating"


@pytest.fixture(scope="module")
def image(tmp_path_factory: pytest.TempPathFactory) -> Iterator[pathlib.Path]:
    folder = tmp_path_factory.mktemp("image")
    yield make_image(folder)
    shutil.rmtree(folder)


@pytest.fixture
def service(image: pathlib.Path, tmp_path: pathlib.Path) -> Iterator[Service]:
    made = Service(image, tmp_path)
    yield made
    made.remove()


def configure(service: Service, path: str = "/vault/file") -> None:
    config = {"storage": {"file": {"path": path}}, "listener": {"tcp": {"address": "[::]:8300", "tls_disable": True}}, "disable_mlock": True}
    (service.add_volume("/vault/config") / "vault.json").write_text(json.dumps(config))


def vault(service: Service, *words: str, token: str = "") -> str:
    done = service.exec("env", "VAULT_ADDR=http://127.0.0.1:8300", f"VAULT_TOKEN={token}", "VAULT_MAX_RETRIES=5", "vault", *words)
    assert done.returncode == 0, done.stderr
    return done.stdout


def store_secret(service: Service) -> tuple[str, str]:
    keys = json.loads(vault(service, "operator", "init", "-key-shares=1", "-key-threshold=1", "-format=json"))
    key, token = keys["unseal_keys_b64"][0], keys["root_token"]
    vault(service, "operator", "unseal", key)
    vault(service, "write", "cubbyhole/a", "value=kept", token=token)
    return key, token


def read_secret(service: Service, key: str, token: str) -> str:
    vault(service, "operator", "unseal", key)
    return vault(service, "read", "-field=value", "cubbyhole/a", token=token)


# ---- Data ----

@pytest.mark.parametrize("path, user", [("/vault/file", "8200:8200"), ("/openbao/file/raft", "0:0"), ("/var/lib/coffer", "8200:8200")])
def test_data_and_logs_outlive_the_container_without_a_mount(service: Service, path: str, user: str) -> None:
    configure(service, path)
    service.user, service.env["SKIP_CHOWN"] = user, "1"
    assert IN_LAYER not in service.up("server", "-log-file=/vault/logs/first.log").text()
    keys = store_secret(service)
    service.up()
    assert read_secret(service, *keys) == "kept"
    assert "not initialized" in service.exec("cat", "/vault/logs/first.log").stdout


@pytest.mark.parametrize("mounted", ["/vault", "/vault/file"])
def test_data_goes_to_a_mount_and_outlives_the_anonymous_volume(service: Service, mounted: str) -> None:
    configure(service)
    service.add_volume(mounted)
    assert IN_LAYER not in service.up().text()
    keys = store_secret(service)
    service.add_volume("/var/lib/coffer")
    service.up()
    assert read_secret(service, *keys) == "kept"


def test_a_new_mount_over_kept_data_gets_a_warning(service: Service) -> None:
    service.run("touch", "/vault/file/node-id")
    service.add_volume("/vault/file")
    assert "contents of /vault/file are in /var/lib/coffer/vault-file" in service.run("true")[1]


def test_without_the_entry_point_the_server_warns_that_its_data_will_be_lost(service: Service) -> None:
    configure(service)
    service.entrypoint = ["vault"]
    process = service.up("server", "-config=/vault/config")
    wait_for("it warns", lambda: f"/vault/file {IN_LAYER}" in process.text())


def test_a_directory_of_root_is_refused_with_the_command_that_helps(service: Service) -> None:
    configure(service)
    os.chown(service.add_volume("/vault/file"), 0, 0)
    code, text = service.run()
    assert code == 1 and "belongs to user 0, and the server runs as user 8200" in text and "chown -R 8200:8200 /vault/file" in text


def test_a_server_whose_data_is_behind_a_link_says_where_it_is(service: Service) -> None:
    configure(service)
    assert "no volume is mounted at /vault/file, so the data is in /var/lib/coffer/vault-file" in service.up().text()
    service.add_volume("/vault/file")
    assert "no volume is mounted" not in service.up().text()


def owners(folder: pathlib.Path) -> dict[str, int]:
    return {str(path.relative_to(folder)): path.stat().st_uid for path in [folder, *folder.rglob("*")]}


@pytest.mark.parametrize("user", ["8200:8200", "100:1000", "0:0"])
@pytest.mark.parametrize("path", ["/vault/data", "/vault"])
def test_vaults_file_storage_is_refused_and_untouched_even_if_it_cannot_be_read(service: Service, user: str, path: str) -> None:
    configure(service, path)
    data = service.mounts[path] = service.folder / "data"
    for name in "core", "config", "logs":
        (data / name).mkdir(parents=True, mode=0o700)
    (data / "core/_keyring").touch(0o600)
    subprocess.run(["chown", "-R", "100:1000", data], check=True)
    data.chmod(0o777)
    logs = add_files(service, "/vault/logs", **{"audit.log": ""})
    service.user, before = user, owners(data)
    process = service.launch("server")
    wait_for("the server starts or ends", lambda: "server started!" in process.text() or not process.is_running(), timeout=60)
    assert "contains the data of OpenBao or Vault" in process.text() and owners(data) == before
    assert set(owners(logs).values()) == {0}


# ---- Users ----

def add_files(service: Service, path: str, **files: str) -> pathlib.Path:
    """Mounts a root-owned host directory with these files at `path`."""
    folder = service.mounts[path] = service.folder / f"host{len(service.mounts)}"
    folder.mkdir()
    for name, text in files.items():
        (folder / name).write_text(text)
    return folder


@pytest.mark.parametrize("user", ["8200:8200", "0:0"])
def test_pebbles_files_are_refused_and_keep_their_owner(service: Service, user: str) -> None:
    service.env["BAO_LOCAL_CONFIG"] = 'storage "pebbledb" { path = "/openbao/file" }\nlistener "tcp" { tls_disable = true }'
    data = add_files(service, "/openbao/file", **dict.fromkeys(["MANIFEST-000001", "CURRENT", "OPTIONS-000003", "LOCK", "000002.log"], ""))
    subprocess.run(["chown", "-R", "100:1000", data], check=True)
    data.chmod(0o777)
    service.user, before = user, owners(data)
    code, text = service.run("server")
    assert code == 1 and "contains the data of OpenBao or Vault" in text and owners(data) == before


def test_a_file_of_another_user_is_named_with_its_owner_and_the_user_that_helps(service: Service) -> None:
    keys = add_files(service, "/my keys", **{"tls.key": "", "tls.crt": "", "ca.pem": ""})
    for name in "tls.key", "ca.pem":
        os.chown(keys / name, 100, 1000)
        (keys / name).chmod(0o600)
    service.env["VAULT_LOCAL_CONFIG"] = json.dumps({
        "storage": {"raft": {"path": "/vault/file", "retry_join": {"leader_api_addr": "https://127.0.0.1:1", "leader_ca_cert_file": "/my keys/ca.pem"}}},
        "listener": {"tcp": {"tls_cert_file": "/my keys/tls.crt", "tls_key_file": "/my keys/tls.key"}}})
    code, text = service.run("server")
    owner = "belongs to user 100 and group 1000, with mode 0600, and the server runs as user 8200"
    assert code == 1 and f"Hint: /my keys/tls.key {owner}" in text and f"/my keys/ca.pem {owner}" in text and 'user: "100:1000"' in text
    assert "Hint: /my keys belongs to user 0" in service.run("server", "-log-file=/my keys/new.log")[1]
    keys.chmod(0o700)
    assert "Hint: /my keys belongs to user 0 and group 0, with mode 0700" in service.run("server")[1]


@pytest.mark.parametrize("user, expected", [("vault", "100 1000 /home/vault"), ("openbao:openbao", "100 1000 /home/openbao"),
                                            ("coffer:1000", "8200 1000 /var/lib/coffer"), ("root", "0 0 /root")])
def test_su_exec_and_dumb_init_run_a_command_as_a_user_with_a_writable_home(service: Service, user: str, expected: str) -> None:
    service.user, service.entrypoint = "0:0", ["dumb-init", "--", "su-exec"]
    assert service.run(user, "sh", "-c", "touch ~/.vault-token && echo $(id -u) $(id -G) $HOME") == (0, f"{expected}\n")


@pytest.mark.parametrize("user, target, words", [("0:0", "nobody", "no user or group"), ("0:0", "vault:none", "no user or group"),
                                                 ("8200:8200", "vault", "user: root")])
def test_su_exec_runs_nothing_if_it_cannot_change_the_user(service: Service, user: str, target: str, words: str) -> None:
    service.user, service.entrypoint = user, ["su-exec"]
    code, text = service.run(target, "echo", "has run")
    assert code == 1 and words in text and "has run" not in text


def test_the_user_of_the_charts_can_write_logs_and_files(service: Service) -> None:
    configure(service, "/vault/data")
    service.add_volume("/vault/data")
    service.user = "100:1000"
    service.up("server")
    token = store_secret(service)[1]
    vault(service, "audit", "enable", "file", "file_path=/vault/logs/audit.log", token=token)
    assert service.exec("touch", "/vault/copied", "/openbao/file/copied", "/openbao/logs/audit.log").returncode == 0


def test_another_user_gets_no_empty_server_in_place_of_data_that_it_cannot_read(service: Service) -> None:
    configure(service)
    service.up()
    service.user = "100:1000"
    code, text = service.run("server")
    assert code == 1 and "nothing is mounted at /vault/file" in text


def test_a_configuration_directory_that_cannot_be_read_is_named(service: Service) -> None:
    configure(service)
    service.mounts["/vault/config"].chmod(0)
    assert "User 8200 may not read /vault/config" in service.run("server")[1]


def test_an_init_script_that_is_started_as_root_stays_root_and_changes_no_owner(service: Service) -> None:
    workspace = add_files(service, "/workspace", init='# after vault server -dev\necho "Waiting for the vault server $VAULT_ADDR" && vault version && touch /workspace/keys')
    scripts = add_files(service, "/vault/scripts", other="")
    service.user = "0:0"
    assert service.run("sh", "/workspace/init")[0] == 0
    assert (workspace / "keys").exists() and set(owners(scripts).values()) == {0}


@pytest.mark.parametrize("keys", ["/vault/keys", "/etc/coffer", "/shared"])
def test_an_init_container_that_is_started_as_root_prepares_volumes_for_a_server_that_is_not(service: Service, keys: str) -> None:
    configure(service, "/vault/data/raft")
    (service.mounts["/vault/config"] / "seal.hcl").write_text(f'seal "static" {{\ncurrent_key_id = "a"\ncurrent_key = "file://{keys}/seal"\n}}')
    volume = service.add_volume(keys) if keys == "/etc/coffer" else add_files(service, keys)
    volume.chmod(0o777 if keys == "/shared" else 0o755)
    add_files(service, "/vault/data")
    service.user = "0:0"
    assert service.run("sh", "-c", f"umask 077; mkdir /vault/data/raft; openssl rand -out {keys}/seal 32; exit 3")[0] == 3
    service.user = "8200:8200"
    service.up("server")
    vault(service, "operator", "init")


def test_an_init_container_gives_away_nothing_that_is_usable_or_meant_for_others(service: Service) -> None:
    folders = {path: add_files(service, path, old="") for path in ("/vault/data", "/vault/plugins", "/vault/scripts", "/workspace", "/shared", "/host-tmp")}
    folders["/shared"].chmod(0o777)
    folders["/host-tmp"].chmod(0o1777)
    (folders["/shared"] / "old").chmod(0o600)
    os.utime(folders["/shared"] / "old", (0, 0))
    service.user = "0:0"
    script = "touch /vault/scripts/new; umask 077; touch /vault/plugins/new /workspace/new /host-tmp/new; chown -R vault:vault /vault/data"
    assert service.run("sh", "-ec", script)[0] == 0
    assert {path: set(owners(folder).values()) for path, folder in folders.items()} == {path: {0} for path in folders} | {"/vault/data": {100}}


@pytest.mark.parametrize("file, setting", [("vault.db", "A"), ("core/_keyring", "A"), ("state/data.mdb", "A"), ("other", "SKIP_CHOWN")])
def test_a_root_script_changes_no_owner_beside_the_storage_of_a_root_server_or_on_request(service: Service, file: str, setting: str) -> None:
    data = add_files(service, "/vault/data")
    service.user, service.env[setting] = "0:0", "1"
    assert service.run("sh", "-ec", f"mkdir -p $(dirname /vault/data/{file}); touch /vault/data/{file}")[0] == 0
    assert set(owners(data).values()) == {0}


def test_a_root_script_gets_the_signal_to_stop(service: Service) -> None:
    service.user = "0:0"
    process = service.launch("sh", "-c", "trap 'exit 7' TERM; sleep 600 & echo ready; wait")
    wait_for("it is ready", lambda: "ready" in process.text())
    service.signal(signal.SIGTERM)
    assert process.wait() == 7


@pytest.mark.parametrize("command", [["server"], ["sh", "-c", "umask 077; cp -r /vault/config /tmp; exec vault server -config=/tmp/config"],
                                     ["sh", "/scripts/wrapper", "-config=/tmp/config"], ["sh", "/scripts/outer"], ["sh", "/scripts/outermost"],
                                     ["sh", "-c", "mv /vault/config/* /tmp/a; chmod 600 /tmp/a; exec docker-entrypoint.sh server -config=/tmp/a"]],
                         ids=["itself", "sh -c", "script", "nested script", "deeply nested script", "wrapper"])
def test_a_server_that_is_started_as_root_runs_as_its_own_user(service: Service, command: list[str]) -> None:
    configure(service)
    data = add_files(service, "/vault/file")
    add_files(service, "/scripts", outer="exec sh /scripts/wrapper -config=/tmp/config",
              outermost="exec sh /scripts/middle", middle="exec sh /scripts/inner", inner="exec /bin/vault server -config=/vault/config",
              wrapper='umask 077; cp -r /vault/config /tmp; exec vault server "$@"')
    service.user = "0:0"
    service.up(*command)
    store_secret(service)
    assert set(owners(data).values()) == {8200}


@pytest.mark.parametrize("command", ["server", "sh /entry/run"])
def test_a_server_that_is_started_as_root_gets_only_the_files_that_it_needs(service: Service, command: str) -> None:
    add_files(service, "/entry", run='exec vault server -config="/vault/config"')
    configure(service, "/vault/store")
    (service.mounts["/vault/config"] / "seal.hcl").write_text('seal "static" {\ncurrent_key_id = "a"\ncurrent_key = "file:///vault/keys/seal"\n}')
    folders = {name: add_files(service, f"/vault/{name}", **files) for name, files in
               {"store": {"README": ""}, "keys": {"seal": "k" * 32}, "trail": {".gitkeep": "", "lost+found": ""}, "scripts": {"init": ""}, "plugins": {},
                "data": {"vault.db": ""}}.items()}
    (folders["keys"] / "seal").chmod(0o600)
    service.user = "0:0"
    service.up(*command.split())
    assert {name: set(owners(folder).values()) for name, folder in folders.items()} == {
        "store": {8200}, "keys": {8200}, "trail": {8200}, "scripts": {0}, "plugins": {0}, "data": {0}}


@pytest.mark.parametrize("command, text", [("operator import -check /vault/copy/old.snap", "Cannot prompt for the unseal keys"),
                                           ("status", "Error checking seal status")], ids=["import", "status"])
def test_a_client_that_is_started_as_root_takes_nothing_from_a_running_vault(service: Service, command: str, text: str) -> None:
    volume = add_files(service, "/vault")
    for name in "file/core/_keyring", "logs/audit.log", "copy/old.snap":
        (volume / name).parent.mkdir(parents=True)
        (volume / name).touch(0o600)
    shutil.copyfile(DEPLOY.parent / "tests/server/importing/samples/vault-1.21.4.snap", volume / "copy/old.snap")
    subprocess.run(["chown", "-R", "100:1000", volume], check=True)
    service.user = "0:0"
    assert text in service.run(*command.split())[1]
    assert set(owners(volume).values()) == {100}


def test_the_server_stays_root_on_request(service: Service) -> None:
    configure(service)
    data = add_files(service, "/vault/file")
    service.user, service.env["VAULT_SKIP_DROP_ROOT"] = "0:0", "1"
    service.up("server")
    assert set(owners(data).values()) == {0}


# ---- Commands ----

def test_a_root_token_alone_starts_a_healthy_development_server_each_time(service: Service) -> None:
    service.env["VAULT_DEV_ROOT_TOKEN_ID"] = "root"
    for _ in range(2):
        process = service.up()
        wait_for("the token is stored", lambda process=process: "Root Token: root" in process.text())
        assert service.is_healthy() and IN_LAYER not in process.text()


@pytest.mark.parametrize("volume, file", [("/vault/file", "core/_keyring"), ("/openbao", "raft/vault.db"), ("/vault/config", "vault.conf"),
                                          ("/var/lib/coffer", "state/data.mdb"), ("/var/lib/coffer", "vault-file/state/data.mdb")])
@pytest.mark.parametrize("mode", [0o755, 0], ids=["readable", "unreadable"])
def test_no_development_server_starts_beside_data_or_a_configuration(service: Service, volume: str, file: str, mode: int) -> None:
    service.env["VAULT_DEV_ROOT_TOKEN_ID"] = "root"
    path = service.add_volume(volume) / file
    path.parent.mkdir(parents=True, exist_ok=True)
    path.touch()
    path.parent.chmod(mode)
    code, text = service.run()
    assert code == 1 and "No configuration files found" in text


def test_no_development_server_starts_unasked(service: Service) -> None:
    assert service.run()[0] == 1
    service.env["VAULT_DEV_ROOT_TOKEN_ID"] = "root"
    assert service.run("server")[0] == 1
    service.env["VAULT_LOCAL_CONFIG"] = "ui = true"
    assert service.run()[0] == 1


@pytest.mark.parametrize("command", ["server", "vault server -config=/vault/config/local.json", "server -config /vault/config/"])
def test_the_local_configuration_is_found_where_vaults_image_writes_it(service: Service, command: str) -> None:
    config = {"storage": {"file": {"path": "/vault/file"}}, "listener": {"tcp": {"address": "127.0.0.1:8300", "tls_disable": True}}}
    service.user = "0:0"
    service.env |= {"SKIP_CHOWN": "1", "VAULT_LOCAL_CONFIG": json.dumps(config | {"disable_mlock": True})}
    service.up(*command.split())
    vault(service, "read", "sys/seal-status")


def leave_local_json(service: Service) -> str:
    configure(service)
    folder = service.mounts["/vault/config"]
    return (folder / "vault.json").rename(folder / "local.json").read_text()


@pytest.mark.parametrize("command", ["server", "vault server -config=/vault/config/local.json", "vault server -config /vault/config"])
def test_a_listener_in_a_stale_local_json_does_not_share_its_port_with_a_changed_one(service: Service, command: str) -> None:
    service.env["VAULT_LOCAL_CONFIG"] = leave_local_json(service).replace('"tls_disable"', '"redact_version": true, "tls_disable"')
    code, text = service.run(*command.split())
    assert code == 1 and "two listeners on [::]:8300" in text and "does not replace /vault/config/local.json" in text


def test_an_error_in_the_local_configuration_names_the_variable(service: Service) -> None:
    service.env["VAULT_LOCAL_CONFIG"] = '{"ui": true, "ui": false}'
    code, text = service.run("server")
    assert code == 1 and 'VAULT_LOCAL_CONFIG.hcl: line 1: a key appears twice: "ui"' in text


def test_a_local_json_that_equals_the_variable_is_read_once(service: Service) -> None:
    service.env["VAULT_LOCAL_CONFIG"] = leave_local_json(service)
    text = service.up("server").text()
    assert "Listener 1" in text and "Listener 2" not in text


def test_files_in_a_subdirectory_do_not_hide_the_local_configuration(service: Service) -> None:
    service.env["VAULT_LOCAL_CONFIG"] = leave_local_json(service)
    os.renames(service.mounts["/vault/config"] / "local.json", service.mounts["/vault/config"] / "policies/a.json")
    service.up("server")


def test_a_directory_in_place_of_a_configuration_file_is_skipped(service: Service) -> None:
    (service.add_volume("/vault/config") / "vault.hcl").mkdir()
    assert "/vault/config/vault.hcl is a directory" in service.up("server", "-dev").text()


def test_a_development_server_runs_as_any_user(service: Service) -> None:
    service.user = "12345:0"
    process = service.up("server", "-dev")
    wait_for("it prints its token", lambda: "Root Token:" in process.text())
    assert service.is_healthy()


def test_a_development_server_registers_the_plugins_of_its_directory(service: Service, tmp_path: pathlib.Path) -> None:
    service.mounts["/plugins"] = install("bao-auth-userpass", tmp_path / "plugins").rename(tmp_path / "plugins/mine").parent
    (tmp_path / "plugins/README").write_text("no plugin")
    process = service.up("server", "-dev", "-dev-root-token-id=root", "-dev-listen-address=:8300", "-dev-plugin-dir=plugins")
    vault(service, "auth", "enable", "mine", token="root")
    vault(service, "write", "auth/mine/users/ann", "password=secret", token="root")
    assert "README" in process.text()


@pytest.mark.parametrize("command", ["server", "vault server -config=/mine/vault.json", "vault server"])
def test_the_plugins_of_a_derived_image_are_added_to_any_configuration(service: Service, tmp_path: pathlib.Path, command: str) -> None:
    configure(service)
    service.mounts["/mine"], service.env["VAULT_CONFIG_PATH"] = service.mounts.pop("/vault/config"), "/mine"
    program = install("bao-auth-userpass", tmp_path / "plugins")
    service.mounts["/usr/lib/coffer/plugins"] = program.parent
    program.with_name("mine.hcl").write_text(f'plugin "auth" "mine" {{\ncommand = "/usr/lib/coffer/plugins/{program.name}"\n'
                                             f'sha256sum = "{hashlib.sha256(program.read_bytes()).hexdigest()}"\n}}')
    service.up(*command.split())
    vault(service, "auth", "enable", "mine", token=store_secret(service)[1])


def test_the_agent_gets_advice_and_other_programs_run(service: Service) -> None:
    code, text = service.run("agent", "-config=/agent.hcl")
    assert code == 127 and "coffer run" in text
    assert service.run("echo", "hello") == (0, "hello\n")


def test_scripts_can_wait_for_a_port_and_find_the_server(service: Service) -> None:
    configure(service)
    service.up("server")
    expected = {"nc -z 127.0.0.1 8300": 0, "nc -z 127.0.0.1 8299": 1, "nc -vzw1 127.0.0.1 8300": 0, "nc 127.0.0.1 8300 -w 1 -z": 0,
                "nc 127.0.0.1 8300 </dev/null": 0, "nc 127.0.0.1 8300 -e true -z": 0, "pgrep -x coffer": 0, "pkill -HUP -x none": 1}
    folder = "" if "COFFER_IMAGE_ROOT" in os.environ else "/usr/bin/"  # the shell of a static Busybox prefers its own nc
    assert {command: service.exec("timeout", "5", "sh", "-c", folder + command).returncode for command in expected} == expected


# ---- Health ----

@pytest.mark.parametrize("user, command", [("8200:8200", ["server"]), ("0:0", ["server"]), ("0:0", ["sh", "-c", "s=server; exec vault $s -config=/vault/config"])])
def test_orphans_of_health_checks_are_reaped_and_the_server_stops_on_a_signal(service: Service, user: str, command: list[str]) -> None:
    configure(service)
    service.user = user
    process = service.up(*command)
    orphan = service.exec("sh", "-c", "sleep 0.1 >/dev/null 2>&1 & echo $!").stdout.strip()
    wait_for("it is reaped", lambda: service.exec("test", "-e", f"/proc/{orphan}").returncode == 1, timeout=5)
    service.signal(signal.SIGTERM)
    assert process.wait() == 0


def test_a_read_only_container_on_plain_http_is_healthy_once_it_is_unsealed(service: Service) -> None:
    configure(service, "/var/lib/coffer")
    service.read_only, service.env["VAULT_DEV_ROOT_TOKEN_ID"] = True, "ignored"
    service.up()
    assert not service.is_healthy()
    store_secret(service)
    assert service.is_healthy()


def test_a_development_server_with_tls_is_healthy(service: Service) -> None:
    service.up("server", "-dev-tls")
    assert service.is_healthy()


# ---- The Compose cluster ----

def test_one_service_builds_each_image_and_none_is_pulled() -> None:
    services = yaml.safe_load((DEPLOY / "docker-compose.yml").read_text())["services"].values()
    assert sorted(service["image"] for service in services if "build" in service) == sorted({service["image"] for service in services})
    assert {service.get("pull_policy") for service in services} == {"never"}


def verify_strictly(ca: pathlib.Path, certificate: pathlib.Path) -> None:
    subprocess.run(["openssl", "verify", "-x509_strict", "-purpose", "sslserver", "-CAfile", ca, certificate], check=True)


def test_the_certificate_of_the_cluster_passes_strict_checks_and_stays(service: Service) -> None:
    tls, script = service.add_volume("/run/coffer-tls"), (DEPLOY / "compose/prepare.sh").read_text()
    assert service.run("sh", "-c", script)[0] == 0
    verify_strictly(tls / "ca.pem", tls / "node.pem")
    assert service.run("sh", "-c", script) == (0, "")


def test_the_certificate_of_the_quickstart_passes_strict_checks(tmp_path: pathlib.Path) -> None:
    [recipe] = re.findall(r"openssl req -x509.*?-out server.pem", (DEPLOY / "quickstart.sh").read_text(), re.DOTALL)
    subprocess.run(["sh", "-ec", recipe], cwd=tmp_path, env={"PATH": os.environ["PATH"]}, check=True)
    verify_strictly(tmp_path / "ca.pem", tmp_path / "server.pem")


def start_aws(folder: pathlib.Path, port: int) -> Process:
    command = " ".join(yaml.safe_load((DEPLOY / "docker-compose.yml").read_text())["services"]["aws"]["command"])
    places = {"/opt/aws/bin/python": sys.executable, "/compose": DEPLOY / "compose", "/run/aws": folder, "0.0.0.0": "127.0.0.1", "5000": port}
    process = Process(re.sub("|".join(places), lambda found: str(places[found[0]]), command).split(), folder / "aws.log")
    subprocess.run([sys.executable, DEPLOY / "aws.py", f"http://127.0.0.1:{port}", "wait"], check=False)
    return process


def follow_manual(node: Node, heading: str, folder: pathlib.Path, port: int = 0) -> None:
    """Runs the first shell block below the manual's heading, with local programs instead of containers and `folder` instead of
    volumes."""
    block = (MANUAL / "docker-compose.md").read_text().split(f"## {heading}\n")[1].split("```sh\n")[1].split("```")[0]
    block = re.sub(r"docker compose run --rm (?:-T )?(?:--entrypoint (\w+) )?\S+", lambda found: found[1] or str(node.binary), block)
    block = re.sub(r"/run/[\w-]+", str(folder), block.replace("aws:5000", f"127.0.0.1:{port}"))
    done = node.cli("-ec", f"cd {folder}\n{block}", binary="sh", token=node.keys.root_token)
    assert done.returncode == 0, done.stderr


def test_the_manual_gets_aws_keys_also_after_the_local_aws_has_restarted(server: Node, tmp_path: pathlib.Path) -> None:
    port = settings.free_port_pair()[0]
    aws = start_aws(tmp_path, port)
    try:
        follow_manual(server, "AWS credentials", tmp_path, port)
        aws.kill()
        aws = start_aws(tmp_path, port)
        for _ in range(3):
            server.root.read("aws/creds/ec2").ok(200)
        server.root.write("sys/leases/revoke-prefix/aws").ok()
        server.root.write("aws/config/root", access_key="AKIAUNKNOWNUNKNOWN00", secret_key="wrong", iam_endpoint=f"http://127.0.0.1:{port}",
                          sts_endpoint=f"http://127.0.0.1:{port}").ok()
        assert "InvalidClientTokenId" in server.root.read("aws/creds/ec2").errors[0]
    finally:
        aws.kill()


def test_the_backup_leaves_one_private_file_outside_the_checkout(server: Node, tmp_path: pathlib.Path) -> None:
    (tmp_path / "unseal.key").write_text("key")
    follow_manual(server, "Backup", tmp_path)
    assert [file.name for file in tmp_path.iterdir()] == ["unseal.key"]
    assert [file.stat().st_mode & 0o777 for file in (server.folder / "home").iterdir()] == [0o600]
