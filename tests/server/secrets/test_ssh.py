# SPDX-License-Identifier: Apache-2.0
"""ssh/: certificates that a real sshd lets in, and passwords that work once. What each request answers is compared with OpenBao in
scenarios/ssh.scenario."""
import concurrent.futures
import getpass
import json
import os
import pathlib
import re
import subprocess
import time
from base64 import b64encode
from collections.abc import Callable
from typing import Any

import pytest
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec

from lib import settings
from lib.client import Client
from lib.process import Process, wait_for

pytestmark = pytest.mark.sanitized

ME = getpass.getuser()
KINDS = {"ed25519": "ed25519", "rsa": "rsa", "ec": "ecdsa"}  # as the engine calls them, and as ssh-keygen does


def keygen(*words):
    return subprocess.run(["ssh-keygen", *map(str, words)], capture_output=True, text=True, check=True).stdout


def new_key(folder, kind="ed25519", name="id"):
    """Its file; the public key stands in another, beside it."""
    path = folder / f"{name}_{kind}"
    keygen("-q", "-t", kind, "-N", "", "-C", "me@here", "-f", path)
    return path


def public(path):
    return pathlib.Path(f"{path}.pub").read_text()


def shown(line, folder):
    """What ssh-keygen sees in a certificate."""
    path = folder / "shown-cert.pub"
    path.write_text(line)
    return keygen("-L", "-f", path)


@pytest.fixture
def ssh(root, unique):
    root.write(f"sys/mounts/{unique}", type="ssh").ok(204)
    root.write(f"{unique}/config/ca", key_type="ed25519").ok(200)
    return unique


def new_role(root, ssh, name="r", **options):
    options = {"key_type": "ca", "allow_user_certificates": True, "allowed_users": "*", **options}
    root.write(f"{ssh}/roles/{name}", **options).ok(204)
    return f"{ssh}/sign/{name}"


@pytest.fixture
def somebody(server, root, ssh, unique):
    """somebody(user="ann") is a client whose entity has this metadata, and who may do all at ssh/."""
    def log_in(**metadata):
        root.write(f"sys/auth/{unique}", type="userpass").ok(204)
        root.write(f"sys/policies/acl/{unique}", policy=f'path "{ssh}/*" {{ capabilities = ["create", "update"] }}').ok(204)
        root.write(f"auth/{unique}/users/jane", password="x", token_policies=unique).ok(204)
        auth = server.client().write(f"auth/{unique}/login/jane", password="x").ok(200).auth
        root.write(f"identity/entity/id/{auth['entity_id']}", metadata=metadata).ok(204)
        return server.client(auth["client_token"])
    return log_in


# ---- A real sshd ----

CONFIG = """
ListenAddress 127.0.0.1:{port}
HostKey {host_key}
HostCertificate {host_key}-cert.pub
TrustedUserCAKeys {folder}/trusted
AuthorizedKeysFile none
PasswordAuthentication no
KbdInteractiveAuthentication no
UsePAM no
StrictModes no
PidFile none
"""


class Sshd:
    def __init__(self, folder, trusted, host_line, host_key):
        self.folder, self.port = folder, settings.free_port()
        (folder / "trusted").write_text(trusted)
        pathlib.Path(f"{host_key}-cert.pub").write_text(host_line)
        (folder / "config").write_text(CONFIG.format(port=self.port, host_key=host_key, folder=folder))
        os.makedirs("/run/sshd", exist_ok=True)
        self.process = Process(["/usr/sbin/sshd", "-D", "-e", "-f", str(folder / "config")], folder / "log", {})

    def login(self, key, known_hosts, command="true"):
        """The command's output, or None when it is not let in."""
        done = subprocess.run(["ssh", "-F", "none", "-i", key, "-p", str(self.port), "-o", f"UserKnownHostsFile={known_hosts}",
                               "-o", "GlobalKnownHostsFile=none", "-o", "StrictHostKeyChecking=yes", "-o", "IdentitiesOnly=yes",
                               "-o", "IdentityAgent=none", "-o", "BatchMode=yes", f"{ME}@localhost", command],
                              capture_output=True, text=True, check=False)
        return done.stdout if done.returncode == 0 else None


@pytest.mark.skipif(not os.path.exists("/usr/sbin/sshd") or os.getuid() != 0, reason="sshd wants to be root's")
@pytest.mark.parametrize("issuer", KINDS)
def test_a_host_and_who_logs_in_believe_each_other_by_their_certificates_alone(root, ssh, tmp_path, issuer):
    root.write(f"{ssh}/issuers/import", key_type=issuer, set_default=True).ok(200)
    trusted = root.read(f"{ssh}/public_key").ok(200).raw.decode()
    host_key, mine = new_key(tmp_path, name="host"), new_key(tmp_path, name="mine")
    host = root.write(new_role(root, ssh, "hosts", allow_host_certificates=True, allowed_domains="*"), public_key=public(host_key),
                      cert_type="host", valid_principals="localhost").ok(200).data["signed_key"]
    sshd = Sshd(tmp_path, trusted, host, host_key)
    (tmp_path / "known").write_text(f"@cert-authority * {trusted}")
    sign = new_role(root, ssh, "people", default_extensions={"permit-pty": ""})
    certificate = pathlib.Path(f"{mine}-cert.pub")
    try:
        certificate.write_text(root.write(sign, public_key=public(mine), valid_principals=ME).ok(200).data["signed_key"])
        wait_for("sshd lets in whoever has a certificate", lambda: sshd.login(mine, tmp_path / "known", "echo in") == "in\n")
        certificate.write_text(root.write(sign, public_key=public(mine), valid_principals="nobody").ok(200).data["signed_key"])
        assert sshd.login(mine, tmp_path / "known") is None, "a certificate is good for whom it names, and for nobody else"
        forced = root.write(sign, public_key=public(mine), valid_principals=ME, critical_options={"force-command": "echo forced"})
        certificate.write_text(forced.ok(200).data["signed_key"])
        assert sshd.login(mine, tmp_path / "known", "echo in") == "forced\n"
    finally:
        sshd.process.kill()


@pytest.fixture
def host(root, ssh, tmp_path):
    """An sshd with a certificate, which lets in whoever has one."""
    key = new_key(tmp_path, name="host")
    line = root.write(new_role(root, ssh, "hosts", allow_host_certificates=True, allowed_domains="*"), public_key=public(key),
                      cert_type="host", valid_principals="localhost").ok(200).data["signed_key"]
    made = Sshd(tmp_path, root.read(f"{ssh}/public_key").ok(200).raw.decode(), line, key)
    yield made
    made.process.kill()


def run_with(host: Sshd, key: pathlib.Path, certificate: str) -> str | None:
    """The output of `echo shell` on the host, or None if the certificate is refused."""
    (host.folder / "known").write_text(f"@cert-authority * {(host.folder / 'trusted').read_text()}")
    pathlib.Path(f"{key}-cert.pub").write_text(certificate)
    wait_for("sshd listens", lambda: "Server listening" in (host.folder / "log").read_text())
    return host.login(key, host.folder / "known", "echo shell")


@pytest.mark.skipif(not os.path.exists("/usr/sbin/sshd") or os.getuid() != 0, reason="sshd wants to be root's")
@pytest.mark.coffer_only
@pytest.mark.parametrize("allowed", ["", "source-address", "source-address,*"])
def test_no_request_gets_a_shell_from_a_role_with_a_forced_command(root: Client, ssh: str, tmp_path: pathlib.Path, host: Sshd, allowed: str) -> None:
    forced, here = {"force-command": "echo forced"}, {"source-address": "127.0.0.0/8"}
    sign = new_role(root, ssh, default_user=ME, default_critical_options=forced, allowed_critical_options=allowed)
    key = new_key(tmp_path)
    for options, output in ({}, "forced\n"), (here, "forced\n"), (here | forced, "forced\n"), ({"source-address": "10.0.0.0/8"}, None):
        signed = root.write(sign, public_key=public(key), critical_options=options).ok(200)
        assert run_with(host, key, signed.data["signed_key"]) == output, options
    for command in "", "sh", "echo forced; sh", "echo force", "ECHO FORCED":
        root.write(sign, public_key=public(key), critical_options=here | {"force-command": command}).refused(400, "sets another value")


@pytest.mark.skipif(not os.path.exists("/usr/sbin/sshd") or os.getuid() != 0, reason="sshd wants to be root's")
@pytest.mark.coffer_only
def test_sshd_refuses_a_certificate_without_a_lease_after_an_hour(nodes: Any, tmp_path: pathlib.Path, host: Sshd) -> None:
    """The server signs with its clock set back, so sshd sees certificates of that age."""
    node, key = nodes.node(faults=True), new_key(tmp_path)
    node.start()
    root = node.ready().root
    root.write("sys/mounts/ssh", type="ssh").ok(204)
    with (tmp_path / "trusted").open("a") as trusted:
        trusted.write(root.write("ssh/config/ca", key_type="ed25519").ok(200).data["public_key"])
    sign = new_role(root, "ssh", default_user=ME)
    for age, output in (3000, "shell\n"), (3601, None):
        node.restart_with_clock(-age)
        assert run_with(host, key, node.root.write(sign, public_key=public(key)).ok(200).data["signed_key"]) == output, age


@pytest.mark.skipif(not os.path.exists("/usr/sbin/sshd") or os.getuid() != 0, reason="sshd wants to be root's")
@pytest.mark.coffer_only
@pytest.mark.parametrize("role", [{"default_extensions": {"permit-pty": ""}}, {"allowed_extensions": "*"}])
def test_the_command_line_gets_a_certificate_and_logs_in_with_it(server, root, ssh, tmp_path, host, role):
    new_role(root, ssh, "people", **role)
    mine, scratch = new_key(tmp_path, name="mine"), tmp_path / "scratch"
    scratch.mkdir()

    def log_in(*options):
        return server.cli("ssh", "-mode=ca", "-role=people", f"-mount-point={ssh}",
                          f"-public-key-path={mine}.pub", f"-host-key-mount-point={ssh}", *options,
                          f"{ME}@localhost", "-F", "none", "-p", str(host.port), "-o", "IdentityAgent=none", "echo in; exit 7", token=root.token,
                          env={"TMPDIR": str(scratch)})
    wait_for("sshd lets it in", lambda: log_in().stdout == "in\n")
    done = log_in()
    assert (done.returncode, done.stdout) == (7, "in\n"), done.stderr
    assert log_in("-valid-principals=nobody").returncode == 255
    assert log_in("-no-exec", "-field=signed_key").stdout.startswith("ssh-ed25519-cert-v01@openssh.com ")
    assert not list(scratch.iterdir()), "the certificate is removed"
    scratch.rmdir()
    assert f"cannot create the directory {scratch}" in log_in().stderr, "the certificate is kept there, and nowhere else"


@pytest.fixture
def by_password(server, root, ssh, tmp_path):
    """by_password(script, *words) runs `coffer ssh` with an sshpass that is this script; returns its lines."""
    root.write(f"{ssh}/roles/old", key_type="otp", default_user="ann", cidr_list="127.0.0.0/8", port=2222).ok(204)
    sshpass = tmp_path / "sshpass"

    def run(script, *words, token=root.token):
        sshpass.write_text(f"#!/bin/sh\n{script}\nexit 7\n")
        sshpass.chmod(0o755)
        done = server.cli("ssh", "-mode=otp", "-role=old", f"-mount-point={ssh}", *words, token=token,
                          env={"PATH": f"{tmp_path}:{os.environ['PATH']}"})
        assert (done.returncode, done.stderr) == (7, ""), done
        return done.stdout.splitlines()
    return run


@pytest.mark.coffer_only
@pytest.mark.parametrize("words, added", [
    (["ann@127.0.0.1", "-v"], "-p 2222 "), (["-p", "22022", "ann@127.0.0.1"], ""), (["127.0.0.1", "-oUser=ann", "-o", "Port=5"], ""),
    (["-l", "ann", "localhost", "mkdir", "-p", "x"], "-p 2222 "),
])
@pytest.mark.heavy
def test_a_password_is_for_the_user_and_the_host_that_ssh_is_told(server, ssh, by_password, words, added):
    verify = f'{server.binary} write -format=json {ssh}/verify otp="$SSHPASS" | tr -d " \\n"; echo; echo "$*"'
    verified, given = by_password(verify, *words)
    assert json.loads(verified)["data"] == {"ip": "127.0.0.1", "role_name": "old", "username": "ann"}
    assert given == f"-e ssh {added}{' '.join(words)}"


@pytest.mark.coffer_only
@pytest.mark.heavy
def test_a_password_ends_with_the_session_if_its_owner_may_end_it(server, ssh, by_password, policy_token):
    [password] = by_password('echo "$SSHPASS"', "ann@localhost")
    server.client().write(f"{ssh}/verify", otp=password).refused(400, "OTP not found")
    somebody = policy_token(f'path "{ssh}/creds/old" {{ capabilities = ["update"] }}')
    [password] = by_password('echo "$SSHPASS"', "ann@localhost", token=somebody.token)
    server.client().write(f"{ssh}/verify", otp=password).ok(200)


@pytest.mark.coffer_only
def test_keys_are_looked_for_at_home(server, root, ssh, tmp_path):
    mine = new_key(tmp_path, name="mine")
    new_role(root, ssh, "people", allowed_extensions="*")
    for option in ("-public-key-path=~/mine_ed25519.pub", "-private-key-path=~/mine_ed25519"):
        done = server.cli("ssh", "-mode=ca", "-role=people", f"-mount-point={ssh}", "-no-exec", "-field=signed_key", option, "-l", "ann",
                          "localhost", token=root.token, env={"HOME": str(tmp_path)})
        assert re.search(r"Principals: \n +ann\n", shown(done.stdout, tmp_path)), done.stderr
        assert keygen("-l", "-f", f"{mine}.pub").split()[1] in shown(done.stdout, tmp_path)


@pytest.mark.coffer_only
@pytest.mark.parametrize("options, said", [([], "-mode is required"), (["-mode=ca"], "-role is required"),
                                           (["-mode=ca", "-role=x", "-public-key-path=/none"], "/none")])
def test_the_command_line_says_what_it_lacks_for_a_login(server, options, said):
    done = server.cli("ssh", *options, "localhost", token=server.keys.root_token)
    assert done.returncode == 1 and said in done.stderr


# ---- Keys ----

@pytest.mark.parametrize("kind", KINDS)
def test_a_key_that_is_made_here_can_be_used_by_ssh(root, ssh, tmp_path, kind):
    new_role(root, ssh)
    made = root.write(f"{ssh}/issue/r", key_type=kind, valid_principals="ann").ok(200).data
    path = tmp_path / "made"
    path.write_text(made["private_key"])
    path.chmod(0o600)
    path.with_name("made.pub").write_text(keygen("-y", "-f", path))
    fingerprint = keygen("-l", "-f", path).split()[1]
    assert made["private_key_type"] == kind and fingerprint in shown(made["signed_key"], tmp_path)


@pytest.mark.parametrize("form", ["PEM", "PKCS8", "RFC4716"])
@pytest.mark.parametrize("kind", KINDS.values())
def test_an_authority_that_ssh_keygen_has_made_can_be_brought(root, ssh, tmp_path, kind, form):
    if kind == "ed25519" and form != "RFC4716":
        pytest.skip("ssh-keygen has one form for these")
    key = new_key(tmp_path, kind)
    if form != "RFC4716":
        keygen("-p", "-N", "", "-m", form, "-f", key)
    root.write(f"{ssh}/issuers/import/mine", public_key=public(key), private_key=key.read_text()).ok(200)
    sign = new_role(root, ssh, issuer_ref="mine")
    answer = root.write(sign, public_key=public(new_key(tmp_path, name="user")), valid_principals="ann").ok(200)
    assert keygen("-l", "-f", f"{key}.pub").split()[1] in shown(answer.data["signed_key"], tmp_path)


@pytest.mark.parametrize("change", ["other", "password", "cut", "nonsense"])
def test_a_private_key_that_cannot_sign_for_the_public_one_is_refused(root, ssh, tmp_path, change):
    key, other = new_key(tmp_path), new_key(tmp_path, name="other")
    private = (other if change == "other" else key).read_text()
    if change == "password":
        keygen("-p", "-N", "secret", "-f", key)
        private = key.read_text()
    private = {"cut": private[:200] + private[-40:], "nonsense": "nonsense"}.get(change, private)
    root.write(f"{ssh}/config/ca", public_key=public(key), private_key=private).refused(400, "key")


@pytest.mark.coffer_only
def test_a_second_write_to_config_ca_does_not_replace_the_ca(root, ssh):
    key = root.read(f"{ssh}/config/ca").ok(200).data["public_key"]
    root.write(f"{ssh}/config/ca", key_type="ed25519").refused(400, "keys are already configured; delete them before reconfiguring")
    assert root.read(f"{ssh}/config/ca").data["public_key"] == key and len(root.list(f"{ssh}/issuers").data["keys"]) == 1
    root.delete(f"{ssh}/issuer/default").ok()
    assert root.write(f"{ssh}/config/ca", key_type="ed25519").ok(200).data["public_key"] != key


def test_a_private_key_with_a_public_part_that_is_not_its_own_is_refused(root, ssh):
    stranger = ec.generate_private_key(ec.SECP256R1()).public_key()
    point = stranger.public_bytes(serialization.Encoding.X962, serialization.PublicFormat.UncompressedPoint)
    forged = (bytes.fromhex("30770201010420") + (1).to_bytes(32, "big") + bytes.fromhex("a00a06082a8648ce3d030107a144034200") + point)
    pem = f"-----BEGIN EC PRIVATE KEY-----\n{b64encode(forged).decode()}\n-----END EC PRIVATE KEY-----\n"
    line = stranger.public_bytes(serialization.Encoding.OpenSSH, serialization.PublicFormat.OpenSSH).decode()
    root.write(f"{ssh}/config/ca", public_key=line, private_key=pem).refused(400, "public_key is not that of private_key")


def test_more_than_sshd_reads_is_refused_before_it_costs_anything(root, ssh, tmp_path):
    sign, key = new_role(root, ssh), public(new_key(tmp_path))
    root.write(sign, public_key=key, valid_principals="," * 1_000_000).refused(400, "at most 256")
    root.write(sign, public_key=key, valid_principals="ann", extensions={f"{number:0200}": "" for number in range(9000)}).refused(
        400, "not on allowed list")


@pytest.mark.parametrize("text", ["", "nonsense", "ssh-rsa AAAA", "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIA==",
                                  "AAAAB3NzaC1kc3MAAAAA", "AAAAB3NzaC1yc2EAAAABAQAAAAEB////", "/" * 50000])
def test_what_is_no_key_is_refused(root, ssh, text):
    root.write(new_role(root, ssh), public_key=text, valid_principals="ann").refused(400, "public_key")


def test_a_key_in_hardware_can_be_signed(root, ssh, tmp_path):
    """Such a key's public part is what ssh-keygen writes; there need be no device to sign it."""
    def block(data):
        return len(data).to_bytes(4, "big") + data
    name = b"sk-ssh-ed25519@openssh.com"
    line = f"{name.decode()} {b64encode(block(name) + block(b'k' * 32) + block(b'ssh:')).decode()} me"
    answer = root.write(new_role(root, ssh), public_key=line, valid_principals="ann").ok(200)
    assert "sk-ssh-ed25519-cert-v01@openssh.com user certificate" in shown(answer.data["signed_key"], tmp_path)


# ---- What a role allows ----

def test_a_certificate_says_what_was_allowed_and_for_how_long(root, ssh, tmp_path):
    sign = new_role(root, ssh, ttl="10m", max_ttl="1h", default_user="ann", allowed_users="ann,bob", key_id_format="{{role_name}}!",
                    default_extensions={"permit-pty": "", "permit-user-rc": ""}, default_critical_options={"source-address": "10.0.0.0/8"})
    text = shown(root.write(sign, public_key=public(new_key(tmp_path))).ok(200).data["signed_key"], tmp_path)
    assert 'Key ID: "r!"' in text and re.search(r"Principals: \n +ann\n +Critical Options: \n +source-address 10.0.0.0/8\n +Extensions: \n"
                                                r" +permit-pty\n +permit-user-rc", text)


@pytest.mark.coffer_only
def test_no_ttl_gets_more_than_a_day_from_a_role_with_only_a_default(root: Client, ssh: str, tmp_path: pathlib.Path) -> None:
    sign, key = new_role(root, ssh, ttl="30m", default_user="ann"), public(new_key(tmp_path))
    for ttl, granted in ("", 1800), (0, 1800), (None, 1800), ("24h", 86400):
        assert root.write(sign, public_key=key, ttl=ttl).ok(200).data["expiration"] - time.time() == pytest.approx(granted, abs=60)
    for ttl in "86401", "768h", -1:
        assert root.write(sign, public_key=key, ttl=ttl).status == 400, ttl


@pytest.mark.coffer_only
def test_no_request_drops_or_forges_the_login_in_an_extension(root: Client, ssh: str, somebody: Callable, tmp_path: pathlib.Path) -> None:
    key, ann = public(new_key(tmp_path)), somebody(login="ann")
    sign = new_role(root, ssh, default_user="git", allowed_extensions="*", default_extensions_template=True,
                    default_extensions={"login@github.com": "{{identity.entity.metadata.login}}", "permit-user-rc": ""})
    for asked in {}, {"login@github.com": "ann"}:
        line = ann.write(sign, public_key=key, extensions={"permit-pty": ""} | asked).ok(200).data["signed_key"]
        assert serialization.load_ssh_public_identity(line.strip().encode()).extensions == {b"login@github.com": b"ann", b"permit-pty": b""}
    for client in ann, root:  # root has no value for the template
        for login in "", "admin", "Ann", "{{identity.entity.metadata.login}}":
            client.write(sign, public_key=key, extensions={"login@github.com": login}).refused(400, "sets another value")


def test_braces_in_a_key_id_that_are_not_closed_stand_in_it_as_they_are(root, ssh, tmp_path):
    sign = new_role(root, ssh, default_user="ann", key_id_format="{{role_name}}}}{{x")
    assert 'Key ID: "r}}{{x"' in shown(root.write(sign, public_key=public(new_key(tmp_path))).ok(200).data["signed_key"], tmp_path)


def test_a_role_for_keys_that_there_are_none_of_is_refused(root, ssh):
    role = {"key_type": "ca", "allow_user_certificates": True}
    root.write(f"{ssh}/roles/r", **role, allowed_user_key_lengths={"dsa": 1024}).refused(400, "dsa")
    assert "dsa" in root.write(f"{ssh}/roles/r", **role, allowed_user_key_lengths={"dsa": 1024, "rsa": 2048}).ok(200).warnings[0]


@pytest.mark.parametrize(("option", "said"), [
    ({"algorithm_signer": "rsa-sha2-256"}, "needs an RSA key"), ({"issuer_ref": "second"}, "no issuer second"),
    ({"default_critical_options": {"source-address": "10.0.0.0/8,here"}}, '"here"'),
    ({"default_user": ",".join(map(str, range(300)))}, "256")])
def test_a_role_that_does_not_work_yet_or_with_every_request_gets_a_warning(root, ssh, option, said):
    answer = root.write(f"{ssh}/roles/r", key_type="ca", allow_user_certificates=True, **option).ok(200)
    assert len(answer.warnings) == 1 and said in answer.warnings[0]


def test_who_came_by_one_of_two_logins_is_allowed_his_name_at_that_one(root, ssh, unique, somebody, tmp_path):
    client = somebody()
    accessors = [root.read("sys/auth").ok(200).data[f"{path}/"]["accessor"] for path in ("token", unique)]
    names = ",".join(["*", *(f"{{{{identity.entity.aliases.{accessor}.name}}}}" for accessor in accessors)])
    sign = new_role(root, ssh, allowed_users=names, allowed_users_template=True)
    key = public(new_key(tmp_path))
    client.write(sign, public_key=key, valid_principals="jane").ok(200)
    client.write(sign, public_key=key, valid_principals="root").refused(400, "root is not a valid value for valid_principals")


def test_a_role_of_passwords_allows_each_his_own_name(root, ssh, somebody):
    client = somebody(user="jane")
    root.write(f"{ssh}/roles/otp", key_type="otp", default_user="guest", cidr_list="10.0.0.0/8",
               allowed_users="{{identity.entity.metadata.user}}", allowed_users_template=True).ok(204)
    assert client.write(f"{ssh}/creds/otp", ip="10.1.2.3", username="jane").ok(200).data["username"] == "jane"
    client.write(f"{ssh}/creds/otp", ip="10.1.2.3", username="root").refused(400, "Username is not present")


# ---- Passwords ----

@pytest.fixture
def otp(root, ssh):
    root.write(f"{ssh}/roles/otp", key_type="otp", default_user="ann", cidr_list="10.0.0.0/8").ok(204)
    return f"{ssh}/creds/otp"


@pytest.mark.cve("N-080")
def test_a_password_works_once_and_says_for_which_host(server, root, ssh, otp):
    made = root.write(otp, ip="10.1.2.3").ok(200)
    helper = server.client()  # a host has no token
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        answers = list(pool.map(lambda _: helper.write(f"{ssh}/verify", otp=made.data["key"]), range(8)))
    [good] = [answer for answer in answers if answer.status == 200]
    assert good.data == {"username": "ann", "ip": "10.1.2.3", "role_name": "otp"}
    assert {answer.errors[0] for answer in answers if answer is not good} == {"OTP not found"}


def test_a_password_that_is_revoked_works_no_more(server, root, ssh, otp):
    made = root.write(otp, ip="10.1.2.3").ok(200)
    root.write("sys/leases/revoke", lease_id=made.lease_id, sync=True).ok(204)
    server.client().write(f"{ssh}/verify", otp=made.data["key"]).refused(400, "OTP not found")


def test_passwords_that_are_revoked_at_the_same_time_are_all_revoked(root, ssh, otp):
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        for _ in range(5):
            leases = [root.write(otp, ip="10.1.2.3").ok(200).lease_id for _ in range(8)]
            list(pool.map(lambda lease: root.write("sys/leases/revoke", lease_id=lease, sync=True).ok(204), leases))
