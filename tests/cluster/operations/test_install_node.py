# SPDX-License-Identifier: Apache-2.0
"""The package's install-node and the generated haproxy.cfg, on a host of their own."""
import pathlib
import shutil
import subprocess
import sys
from collections.abc import Iterator

import pytest

from lib import own_machine, released, settings
from lib.hosts import Host, Network
from lib.process import wait_for

pytestmark = [pytest.mark.coffer_only, pytest.mark.needs_root]

TOOLS = "/usr/libexec/coffer"
OWN = "coffer-cluster/nodes/a"
SETUP = "echo password | coffer operator setup -admin-password-file=/dev/stdin"
SNAPSHOT = "find /etc/coffer /run/coffer* -type f | sort | xargs sha256sum"
UNSEALED = "State: running, unsealed"


def new_host(folder: pathlib.Path) -> Iterator[Host]:
    """A host with copies of the package's files, which is cheaper than building the package."""
    if not own_machine.is_possible():
        pytest.skip("only root can give a test its own hosts and system folders")
    network = Network(folder, {"a": "10.0.0.1"})
    try:
        host = network.boot("a")
        shutil.copy(settings.coffer_bin(), host.root / "usr/bin/coffer")
        shutil.copytree(settings.TOP / "deploy/package", f"{host.root}{TOOLS}", dirs_exist_ok=True)
        host.run(f"""chmod -R 0755 {TOOLS} /usr/bin/coffer; {TOOLS}/set-up
                     sed s,@PREFIX@,/usr, {TOOLS}/coffer.service.in >/usr/lib/systemd/system/coffer.service
                     rm -f /etc/resolv.conf; echo nameserver 127.0.0.1 >/etc/resolv.conf""")
        yield host
        print(host.attempt("tail -n 30 /var/log/coffer.out").stdout)
    finally:
        network.close()


@pytest.fixture
def host(tmp_path: pathlib.Path) -> Iterator[Host]:
    yield from new_host(tmp_path)


@pytest.fixture(scope="module")
def serving(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Host]:
    for host in new_host(tmp_path_factory.mktemp("host")):
        host.run(f"{SETUP} a; cp -r coffer-cluster grown; {SETUP} -dir=grown b; {SETUP} -dir=other a")
        start(host)
        yield host


def install(host: Host, folder: str = OWN, options: str = "", code: int = 0) -> str:
    done = host.attempt(f"tar -C {folder} -c . | {TOOLS}/install-node {options} 2>&1")
    assert done.returncode == code, done.stdout + done.stderr
    return done.stdout


def until_it_succeeds(host: Host, script: str) -> None:
    wait_for(script, lambda: host.attempt(script).returncode == 0, timeout=60, every=0.3)


def start(host: Host, folder: str = OWN) -> None:
    install(host, folder)
    until_it_succeeds(host, "coffer status")


def add_release_2_3(host: Host) -> None:
    shutil.copy(released.binary("0533ff59"), host.root / "root/coffer-2.3")
    script = subprocess.check_output(["git", "show", "0533ff59:deploy/package/install-node"], cwd=settings.TOP)
    pathlib.Path(f"{host.root}{TOOLS}/install-node-2.3").write_bytes(script)


MISTAKES = {
    "another CA": "cp ~/other/nodes/a/tls/* tls",
    "seal.key was changed here": "cp -r ~/other/nodes/a/* .",
    "has expired": "openssl req -new -key tls/node.key -subj /CN=a -addext subjectAltName=DNS:a |"
                   "openssl x509 -req -copy_extensions copy -CA tls/ca.pem -CAkey ~/grown/ca.key -days -1 -out tls/node.pem",
    "does not belong": "cp ~/other/nodes/a/tls/node.key tls",
    "hostname mismatch": "cp ~/grown/nodes/b/tls/* tls",
    "bad end line": "head -n 3 tls/ca.pem >>tls/node.pem",
    "tls/ca.pem: not usable": ": >tls/ca.pem",
    "data of another node": "cp -r ~/grown/nodes/b/* .",
    "coffer.hcl:": "echo 'ui = {' >>coffer.hcl",
    "/missing.key": "sed -i s/node.key/missing.key/ coffer.hcl",
    "not an AES-256 key": "echo short >new.key; sed -i s/seal.key/new.key/ seal.hcl",
    "would stay sealed": "openssl rand -out new.key 32; sed -i s/seal.key/new.key/ seal.hcl",
    "no seal of the directory": "rm seal.hcl initialize.hcl",
    "address must be given": """echo 'seal "transit" {}' >>seal.hcl""",
    "may not write": """sed -i -e 's/"file" "file"/"file" "big"/' -e s,/var/log/coffer,/srv/audit, coffer.hcl""",
    "coffer cannot write": "sed -i s,/var/log/coffer,/var/backups/coffer/a, coffer.hcl; install -d -m 0700 /var/backups/coffer/a",
    "audit device central/": """printf 'audit "socket" "central" {\\noptions {\\naddress = "127.0.0.1:1"\\n}\\n}' >audit.hcl""",
    "not a regular file": "mv coffer.hcl shared; ln -s shared coffer.hcl",
}


@pytest.mark.parametrize("reason", MISTAKES)
def test_a_mistake_is_refused_and_leaves_the_node_as_it_was(serving: Host, reason: str) -> None:
    serving.run(f"rm -rf wrong; cp -r {OWN} wrong; cd wrong; {MISTAKES[reason]}")
    before = serving.run(SNAPSHOT)
    assert reason in install(serving, "wrong", code=1)
    assert serving.run(SNAPSHOT) == before


def test_a_fresh_volume_is_not_taken_for_the_data_of_another_node(host: Host) -> None:
    host.run(f"mkdir -p /var/lib/coffer/lost+found; {SETUP} a")
    assert "Installed a." in install(host)


@pytest.mark.parametrize("setting", ["ReadWritePaths=/srv/a -/srv/audit", "ProtectSystem=full"])
def test_an_audit_file_may_be_wherever_the_unit_was_allowed_to_write(host: Host, setting: str) -> None:
    host.run(f"{SETUP} a")
    start(host)
    host.run(f"""sed -i s,/var/log/coffer,/srv/audit/new, {OWN}/coffer.hcl; mount -t tmpfs tmpfs /srv; install -d -o coffer /srv/audit
                 mkdir /etc/systemd/system/coffer.service.d; printf '[Service]\n{setting}\n' >/etc/systemd/system/coffer.service.d/audit.conf""")
    assert "Installed a." in install(host)


def test_a_waiting_first_node_takes_a_corrected_configuration(host: Host) -> None:
    host.run(f"{SETUP} a; cp -r coffer-cluster mistyped; {SETUP} -dir=mistyped b")
    printed = install(host, "mistyped/nodes/a")
    until_it_succeeds(host, "grep Waiting /var/log/coffer.out")
    start(host)
    assert "State: not answering yet" in printed


def test_a_server_that_exits_is_reported(host: Host) -> None:
    host.run(f"{SETUP} a; sed -i s,/var/lib/coffer,/usr/read-only, {OWN}/node.hcl")
    assert "the server does not start" in install(host, code=1)


@pytest.mark.upgrades
def test_on_a_node_of_2_3_only_the_installers_own_configuration_files_are_removed(host: Host) -> None:
    add_release_2_3(host)
    host.run(f"""{SETUP.replace("coffer", "./coffer-2.3")} a; echo key >{OWN}/old.key
                 tar -C {OWN} -c . | sh {TOOLS}/install-node-2.3""")
    until_it_succeeds(host, "coffer status")
    host.run(f"echo 'log_level = \"info\"' >/etc/coffer/mine.hcl; rm {OWN}/old.key {OWN}/initialize.hcl; coffer operator setup")
    pid, printed = host.run("cat /run/coffer.pid"), install(host)
    assert host.run("cd /etc/coffer; echo *.* former/*") == "coffer.hcl mine.hcl node.hcl old.key seal.hcl seal.key former/initialize.hcl\n"
    assert UNSEALED in printed and "mine.hcl also applies" in printed and host.run("cat /run/coffer.pid") == pid
    assert "need a restart" in printed and "need a restart" in install(host)
    host.run("echo '# edited' >>/etc/coffer/coffer.hcl")
    assert "coffer.hcl was changed here" in install(host, code=1)


def test_the_ca_and_the_seals_key_can_be_changed_on_purpose(host: Host) -> None:
    host.run(f"{SETUP} a; cp -r {OWN} first; {SETUP} -dir=other a; for x in pem key; do cp other/nodes/a/tls/node.$x other/a.$x; done")
    start(host)
    host.run("cat other/ca.pem >>coffer-cluster/ca.pem; coffer operator setup -certificates=other")
    assert "restart" not in install(host)
    host.run("cmp first/tls/node.key /etc/coffer/former/tls/node.key")
    assert "another CA" in install(host, "first", code=1)
    assert UNSEALED in install(host, "first", "-new-ca")
    host.run(r"""cd first; openssl rand -out 'new [1].key' 32
        sed -i -e s/current_/previous_/ -e '1a current_key_id = "2"\ncurrent_key = "file:///etc/coffer/new [1].key"' seal.hcl""")
    assert UNSEALED in install(host, "first")


def test_a_lost_directory_can_be_rebuilt_from_the_node(host: Host) -> None:
    host.run(f"{SETUP} a")
    start(host)
    host.run(f"rm -r coffer-cluster; {SETUP} a; tar -C /etc/coffer --exclude=./tls -c . | tar -C {OWN} -x")
    assert "another CA" in install(host, code=1)
    assert UNSEALED in install(host, options="-new-ca")
    until_it_succeeds(host, "coffer status -ca-cert=coffer-cluster/ca.pem")


def test_a_kms_that_fails_is_refused_at_first_but_does_not_hold_up_a_renewal(host: Host) -> None:
    stanza = {"endpoint": "http://127.0.0.1:1", "region": "eu-north-1", "kms_key_id": "k", "access_key": "a", "secret_key": "s"}
    (host.root / "root/kms.hcl").write_text('seal "awskms" {\n' + "".join(f'{name} = "{value}"\n' for name, value in stanza.items()) + "}\n")
    host.run(f"{SETUP} -seal=kms.hcl a; rm {OWN}/initialize.hcl")
    assert "the seal does not work" in install(host, code=1)
    install(host, options="-skip-seal")
    assert "nor did the installed one" in install(host)


def test_a_seal_that_needs_the_units_environment_is_not_refused(host: Host) -> None:
    host.run(f"{SETUP} a; sed -i s,file:///etc/coffer/seal.key,env://KEY, {OWN}/seal.hcl")
    assert "the seal does not work" in install(host, code=1)
    host.run(f"mkdir /etc/systemd/system/coffer.service.d; printf '[Service]\nEnvironment=KEY={'a' * 64}\n' >/etc/systemd/system/coffer.service.d/key.conf")
    assert "The seal was not tried" in host.run(f"tar -C {OWN} -c . | KEY={'a' * 64} {TOOLS}/install-node 2>&1")


def test_haproxy_finds_a_node_in_etc_hosts_and_also_by_a_dns_that_starts_after_it(host: Host) -> None:
    host.run(f"{SETUP} a")
    start(host)
    through_haproxy = "coffer status -address=https://127.0.0.1 -ca-cert=coffer-cluster/ca.pem"
    host.run("cp coffer-cluster/haproxy/* /etc/haproxy; systemctl start haproxy")
    until_it_succeeds(host, through_haproxy)
    host.run("systemctl stop haproxy; : >/etc/hosts; systemctl start haproxy")
    name_server = [sys.executable, "-m", "dnslib.fixedresolver", "--address=127.0.0.1", "--response=. 60 IN A 10.0.0.1"]
    with subprocess.Popen(["nsenter", f"--target={host.pid}", "--net", *name_server], stdout=subprocess.DEVNULL) as process:
        try:
            until_it_succeeds(host, through_haproxy)
        finally:
            process.kill()
