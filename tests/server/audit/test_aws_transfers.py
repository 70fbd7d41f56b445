# SPDX-License-Identifier: Apache-2.0
"""The AWS module's scripts delete nothing, and report no success, unless S3 has confirmed the transfer."""
import contextlib
import gzip
import io
import json
import os
import pathlib
import signal
import subprocess
import tarfile
from collections.abc import Iterator

import pytest

from lib import settings
from lib.aws_module import BUCKET, MODULE, Bucket, Shell, cells
from lib.certs import Authority
from lib.node import Node
from lib.process import wait_for

pytestmark = pytest.mark.coffer_only

KEY = "arn:aws:kms:eu-north-1:123456789012:key/1"
NODES = ("10.0.1.10", "10.0.2.10")


@pytest.fixture
def shell(tmp_path: pathlib.Path, authority: Authority) -> Iterator[Shell]:
    with Bucket(authority) as bucket:
        yield Shell(tmp_path, bucket)


# ---- archive ----

@contextlib.contextmanager
def archive(shell: Shell, server_pid: int = 0, part_bytes: int = 1 << 30) -> Iterator[None]:
    """Runs the script on the folder logs/, with shorter pauses."""
    script = (MODULE / "archive").read_text()
    for old, new in {"=/var/log/coffer": f"={shell.folder}/logs", "sleep 10": "sleep 0.2", "sleep 2": "sleep 0.2", "1 << 30": str(part_bytes)}.items():
        assert old in script
        script = script.replace(old, new)
    shell.add_program("systemctl", f"echo {server_pid}")
    env = {**shell.env, "BUCKET": BUCKET, "ADDRESS": NODES[0], "STATE_DIRECTORY": str(shell.folder)}
    with subprocess.Popen(["bash", "-c", script, MODULE / "archive"], env=env, start_new_session=True) as process:
        try:
            yield
        finally:
            os.killpg(process.pid, signal.SIGKILL)


def outbox(shell: Shell) -> list[pathlib.Path]:
    return list(shell.folder.glob("*/outbox/*"))


def uploaded(shell: Shell) -> list[bytes]:
    return [gzip.decompress(data) for _, data in sorted(shell.bucket.objects.items())]


def wait_until_archived(shell: Shell) -> None:
    wait_for("all files are uploaded and deleted", lambda: shell.bucket.objects and not outbox(shell), timeout=60)


@pytest.mark.parametrize(("call", "fault"), cells(("PUT audit/",), {("PUT audit/", "closed"), ("PUT audit/", "200-page")}))
def test_no_audit_entry_is_lost_while_the_bucket_fails(shell: Shell, node: Node, call: str, fault: str) -> None:
    log = shell.folder / "logs/audit.log"
    log.parent.mkdir()
    node.ready().enable_audit(file_path=str(log))
    for number in range(20):
        node.root.write(f"cubbyhole/{number}", a="b").ok()
    entries = log.read_bytes()
    shell.fail((call, fault))
    with archive(shell, node.process.pid):
        wait_for("the upload is repeated or given up", lambda: shell.bucket.failed >= 2 or (shell.bucket.failed and not outbox(shell)), timeout=60)
        assert [file.read_bytes() for file in outbox(shell)] == [entries]
        shell.fail(None)
        wait_until_archived(shell)
    assert uploaded(shell) == [entries]


@pytest.mark.parametrize("name", ["audit.log", pytest.param("audit.log.2.gz", marks=pytest.mark.exhaustive)])
def test_a_large_file_is_uploaded_in_whole_lines_and_kept_until_its_last_part_is_confirmed(shell: Shell, name: str) -> None:
    lines = [os.urandom(300).hex().encode() + b"\n" for _ in range(2)]
    (shell.folder / "logs").mkdir()
    file = shell.folder / "logs" / name
    file.write_bytes(gzip.compress(b"".join(lines)) if name.endswith(".gz") else b"".join(lines))
    os.utime(file, (0, 0))
    shell.fail((f"PUT audit/1970-01/1970-01-01T000000.000000Z-{NODES[0]}-{file.stat().st_ino}-{name.removesuffix('.gz')}.01.gz", "200-empty"))
    with archive(shell, part_bytes=620):
        wait_for("the upload is repeated", lambda: len(shell.bucket.asked) >= 3, timeout=60)
        assert len(outbox(shell)) == 1 and uploaded(shell) == lines[:1]
        shell.fail(None)
        wait_until_archived(shell)
    assert uploaded(shell) == lines


@pytest.mark.exhaustive
@pytest.mark.parametrize("uses_kms", [True, False])
def test_compressed_files_and_names_with_spaces_arrive_unchanged(shell: Shell, uses_kms: bool) -> None:
    shell.bucket.uses_kms = uses_kms
    for name, data in {"logs/audit.log.2.gz": gzip.compress(b"old\n"), "logs/a 'team' $HOME.log": b"new\n"}.items():
        (shell.folder / name).parent.mkdir(exist_ok=True)
        (shell.folder / name).write_bytes(data)
    with archive(shell):
        wait_until_archived(shell)
    assert sorted(uploaded(shell)) == [b"new\n", b"old\n"]


# ---- The workstation ----

def run(shell: Shell, *command: object) -> subprocess.CompletedProcess[str]:
    return subprocess.run(list(map(str, command)), cwd=shell.folder, env=shell.env, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          check=False)


def apply_module(shell: Shell, nodes: tuple[str, ...] = NODES[:1]) -> None:
    outputs = {"address": "https://lb", "architecture": "amd64", "bucket": BUCKET, "debian_release": None, "key": KEY, "region": "eu-north-1",
               "groups": dict.fromkeys(nodes, "group"), "target_group": "group"}
    shell.add_program("tofu", f"echo '{json.dumps(outputs)}'")


def set_up(shell: Shell, nodes: tuple[str, ...] = NODES[:1]) -> pathlib.Path:
    """Writes coffer-cluster/ and a package. Returns the CA's file."""
    apply_module(shell, nodes)
    shell.add_program("coffer", f'exec {pathlib.Path(settings.coffer_bin()).resolve()} "$@"')
    (shell.folder / "deb/DEBIAN").mkdir(0o755, parents=True)
    (shell.folder / "deb/DEBIAN/control").write_text("Package: coffer\nVersion: 1\nArchitecture: amd64\n")
    (shell.folder / "password").write_text("correct horse")
    run(shell, "dpkg-deb", "--build", "deb", "coffer.deb").check_returncode()
    run(shell, "coffer", "operator", "setup", "-admin-password-file=password", "-balancer=lb", "-balancer-type=nlb", f"-seal={KEY}",
        f"-aws-bucket={BUCKET}", *nodes).check_returncode()
    return shell.folder / "coffer-cluster/ca.pem"


def published_files(shell: Shell, node: str) -> list[str]:
    with tarfile.open(fileobj=io.BytesIO(shell.bucket.objects[f"nodes/{node}.tar"])) as tar:
        return tar.getnames()


@pytest.mark.parametrize(("call", "fault"), cells(("LIST ca.pem", "GET ca.pem", "PUT nodes/", "PUT ca.pem"), {("PUT nodes/", "closed")}))
def test_publish_fails_if_a_call_fails_and_succeeds_when_repeated(shell: Shell, authority: Authority, call: str, fault: str) -> None:
    ca_file = set_up(shell)
    new_ca, old_ca = ca_file.read_bytes(), authority.ca_file.read_bytes()
    shell.bucket.objects["ca.pem"] = old_ca
    shell.fail((call, fault))
    done = run(shell, MODULE / "publish", "-new-ca", "coffer.deb")
    assert shell.bucket.failed and done.returncode != 0 and "Published" not in done.stdout and "S3 did not" in done.stderr, done.stderr
    assert shell.bucket.objects["ca.pem"] == old_ca

    shell.fail(None)
    done = run(shell, MODULE / "publish", "-new-ca", "coffer.deb")
    assert done.returncode == 0 and "Published" in done.stdout, done.stderr
    assert shell.bucket.objects["ca.pem"] == ca_file.read_bytes() == new_ca + old_ca and "coffer.deb" in published_files(shell, NODES[0])


def test_an_empty_response_does_not_let_a_new_cluster_overwrite_the_published_one(shell: Shell) -> None:
    set_up(shell)
    shell.env["COFFER_AWS_TIMEOUT"] = "1"
    shell.fail(("LIST", "200-empty"))
    assert run(shell, MODULE / "publish", "-new-cluster", "coffer.deb").returncode != 0
    assert shell.bucket.asked == ["LIST ca.pem"]


@pytest.mark.exhaustive
def test_a_failed_upload_for_one_node_leaves_no_initialize_stanza_for_another(shell: Shell) -> None:
    set_up(shell, NODES)
    shell.fail((f"PUT nodes/{NODES[0]}", "closed"))
    done = run(shell, MODULE / "publish", "-new-cluster", "coffer.deb")
    assert done.returncode != 0 and f"{NODES[0]} are not published" in done.stderr, done.stderr
    assert "node/initialize.hcl" not in published_files(shell, NODES[1]) and "ca.pem" not in shell.bucket.objects


@pytest.mark.parametrize(("call", "fault"), cells(("LIST audit/", "GET audit/2026-02/c"), {("GET audit/2026-02/c", "closed")}))
def test_download_fails_unless_every_file_has_arrived(shell: Shell, call: str, fault: str) -> None:
    apply_module(shell)
    files = {name: os.urandom(500) for name in ("audit/2026-01/a.gz", "audit/2026-01/b b.gz", "audit/2026-02/c.gz")}
    shell.bucket.objects.update(files)
    shell.fail((call, fault))
    assert run(shell, MODULE / "download", "audit").returncode != 0 and shell.bucket.failed

    shell.fail(None)
    done = run(shell, MODULE / "download", "audit")
    assert done.returncode == 0, done.stderr
    assert {name: (shell.folder / name).read_bytes() for name in files} == files
