# SPDX-License-Identifier: Apache-2.0
"""SSH certificates from a mount, and OpenSSH's own reading of a revocation list."""
import pathlib
import re
import subprocess

from .client import Answer, Client

DEPLOY = pathlib.Path(__file__).parents[2] / "deploy/ssh"
PUBLIC_KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8g"
ROLE = {"key_type": "ca", "allow_user_certificates": True, "allowed_users": "*", "default_user": "deploy", "ttl": "1h", "max_ttl": "12h"}


def mount(admin: Client, path: str = "ssh", **role: object) -> None:
    """Enables the engine with a CA and the role `ops`."""
    admin.write(f"sys/mounts/{path}", type="ssh").ok(204)
    admin.write(f"{path}/config/ca", key_type="ed25519").ok(200)
    admin.write(f"{path}/roles/ops", **ROLE | role).ok(204)


def sign(client: Client, path: str = "ssh", **fields: object) -> Answer:
    return client.write(f"{path}/sign/ops", **{"public_key": PUBLIC_KEY} | fields).ok(200)


def serial(signed: Answer) -> int:
    return int(signed.data["serial_number"], 16)


def serials_in(krl: bytes) -> set[int]:
    shown = subprocess.run(["ssh-keygen", "-Qlf", "/dev/stdin"], input=krl, capture_output=True, check=True).stdout.decode()
    ranges = re.findall(r"^serial: (\d+)(?:-(\d+))?$", shown, re.MULTILINE)
    return {number for first, last in ranges for number in range(int(first), int(last or first) + 1)}


def listed(client: Client, path: str = "ssh") -> set[int]:
    return serials_in(client.read(f"{path}/krl").ok(200).raw)
