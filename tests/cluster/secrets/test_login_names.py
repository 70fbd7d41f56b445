# SPDX-License-Identifier: Apache-2.0
"""Two jobs share an alias. Other systems see each under its own name, also after a change of leader."""
import getpass
import os
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from lib import settings
from lib.client import Client
from lib.cluster import Cluster
from lib.moto import ALLOW_ALL
from lib.overlapping_logins import PLACES, Jobs, folders
from lib.process import Process, wait_for
from lib.strict_iam import StrictIam

pytestmark = [pytest.mark.coffer_only, pytest.mark.parametrize("method", ["jwt", "approle"])]

SSHD = """
ListenAddress 127.0.0.1:{port}
HostKey {folder}/host
TrustedUserCAKeys {folder}/trusted
AuthorizedPrincipalsFile {folder}/principals
AuthorizedKeysFile none
PasswordAuthentication no
KbdInteractiveAuthentication no
UsePAM no
StrictModes no
PidFile none
"""


def before_and_after_a_failover(cluster: Cluster, jobs: Jobs) -> Iterator[tuple[str, Client]]:
    tokens = jobs.overlap()
    yield from tokens
    former = cluster.leader()
    former.kill()
    leader = cluster.wait_leader(other_than=former)
    leader.wait_active()
    yield from ((place, leader.client(token.token)) for place, token in tokens)


@pytest.fixture
def ssh_name(tmp_path: Path) -> Iterator[Callable[[str], str]]:
    """Starts an sshd that trusts the CA in the file "trusted". The function logs in, and returns the principal that sshd accepted."""
    port = settings.free_port()
    for name in "host", "key":
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", tmp_path / name], check=True)
    (tmp_path / "principals").write_text("".join(f'command="echo {place}" {place}\n' for place in PLACES))
    (tmp_path / "known").write_text(f"[127.0.0.1]:{port} {(tmp_path / 'host.pub').read_text()}")
    (tmp_path / "config").write_text(SSHD.format(port=port, folder=tmp_path))
    os.makedirs("/run/sshd", exist_ok=True)
    process = Process(["/usr/sbin/sshd", "-D", "-e", "-f", tmp_path / "config"], tmp_path / "log")

    def login(certificate: str) -> str:
        (tmp_path / "key-cert.pub").write_text(certificate)
        return subprocess.run(["ssh", "-F", "none", "-i", tmp_path / "key", "-p", str(port), "-o", f"UserKnownHostsFile={tmp_path}/known",
                               "-o", "IdentitiesOnly=yes", "-o", "IdentityAgent=none", "-o", "BatchMode=yes", "-T",
                               f"{getpass.getuser()}@127.0.0.1"], stdin=subprocess.DEVNULL, capture_output=True, text=True, check=True).stdout.strip()
    try:
        wait_for("sshd listens", lambda: "Server listening" in (tmp_path / "log").read_text())
        yield login
    finally:
        process.kill()


def test_each_job_reads_its_own_folder_and_reaches_sts_under_its_own_name(cluster: Cluster, iam: StrictIam, method: str) -> None:
    jobs = Jobs(cluster.root, method)
    jobs.admin.write("sys/mounts/engine", type="aws").ok()
    jobs.admin.write("engine/config/root", **iam.root_config()).ok()
    jobs.admin.write("engine/roles/r", credential_type="assumed_role", role_arns=iam.roles.add("deploy", ALLOW_ALL).arn,
                     source_identity=jobs.template, session_tags={"place": jobs.template}).ok()
    for place, token in before_and_after_a_failover(cluster, jobs):
        assert folders(token) == [place]
        session = iam.roles.sessions[token.read("engine/creds/r").ok(200).data["access_key"]]
        assert (session.source_identity, session.tags) == (place, {"place": place})


@pytest.mark.skipif(not os.path.exists("/usr/sbin/sshd") or os.getuid() != 0, reason="sshd wants to be root's")
def test_sshd_admits_each_job_under_its_own_name(cluster: Cluster, ssh_name: Callable[[str], str], tmp_path: Path, method: str) -> None:
    jobs, key = Jobs(cluster.root, method), (tmp_path / "key.pub").read_text()
    jobs.admin.write("sys/mounts/engine", type="ssh").ok()
    (tmp_path / "trusted").write_text(jobs.admin.write("engine/config/ca", key_type="ed25519").ok(200).data["public_key"])
    jobs.admin.write("engine/roles/r", key_type="ca", allow_user_certificates=True, ttl="10m", allowed_users=jobs.template,
                     allowed_users_template=True, default_user=jobs.template, default_user_template=True).ok()
    for place, token in before_and_after_a_failover(cluster, jobs):
        assert ssh_name(token.write("engine/sign/r", public_key=key).ok(200).data["signed_key"]) == place
        token.write("engine/sign/r", public_key=key, valid_principals=PLACES[PLACES.index(place) - 1]).refused(400)
