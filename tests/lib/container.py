# SPDX-License-Identifier: Apache-2.0
"""Containers without an engine: an overlay on the image's files in new namespaces, set up as deploy/Dockerfile says.

The files are this system's Busybox, other tools and libraries, with the program under test. COFFER_IMAGE_ROOT names those that
deploy/image/root.sh has made instead.
"""
import contextlib
import json
import os
import pathlib
import re
import shlex
import shutil
import signal
import subprocess

from . import settings
from .process import Process, wait_for

DEPLOY = pathlib.Path(__file__).resolve().parents[2] / "deploy"


def instructions(name: str) -> list[str]:
    return re.findall(rf"(?m)^{name} (.*)$", (DEPLOY / "Dockerfile").read_text().split(" AS coffer\n")[1])


def _output(*command: object) -> str:
    return subprocess.run(list(map(str, command)), capture_output=True, text=True, check=True).stdout


def make_image(root: pathlib.Path, program: pathlib.Path | None = None) -> pathlib.Path:
    if not program and (given := os.environ.get("COFFER_IMAGE_ROOT")):
        return pathlib.Path(given)
    program = program or pathlib.Path(settings.coffer_bin())
    root.chmod(0o755)
    for folder in "usr/bin", "proc", "dev":
        (root / folder).mkdir(parents=True)
    (root / "bin").symlink_to("usr/bin")
    curl = re.findall(r"=> (\S+/libcurl\.so\.4)\n", _output("ldconfig", "-p"))[0]  # a build of 2.6.0 loads it at run time
    tools = [f"/usr/bin/{name}" for name in ("openssl", "nc.openbsd", "pgrep", "pkill", "tini", "dumb-init")]
    libraries = {curl, *re.findall(r"(/\S+) \(0x", _output("ldd", program, *tools, curl))}
    _output("cp", "--parents", "-L", "/usr/bin/busybox", *tools, *libraries, root)
    _output("install", "-D", "/etc/ssl/openssl.cnf", root / "usr/lib/ssl/openssl.cnf")
    for tool in set(_output("busybox", "--list").split()) - {"busybox"}:
        (root / "usr/bin" / tool).symlink_to("busybox")
    _output("sh", DEPLOY / "image/add-coffer.sh", program, root)
    return root


class Service:
    """Like a service of Compose: each up() makes a new container, and the volumes stay."""

    def __init__(self, image: pathlib.Path, folder: pathlib.Path) -> None:
        self.image, self.folder = image, folder
        self.user, self.read_only = instructions("USER")[0], False
        self.entrypoint: list[str] = json.loads(instructions("ENTRYPOINT")[0])
        self.env = dict(line.split("=", 1) for line in instructions("ENV"))
        self.mounts: dict[str, pathlib.Path] = {}
        self.namespaces = ["unshare", "--mount", "--net", "--pid", "--fork"]
        self.process: Process | None = None
        for path in instructions("VOLUME"):
            self.add_volume(path)

    def add_volume(self, path: str) -> pathlib.Path:
        """Adds a volume that starts as a copy of the image's files at that path."""
        self.mounts[path] = self.folder / f"volume{len(self.mounts)}"
        _output("cp", "-a", f"{self.image}{path}", self.mounts[path])
        return self.mounts[path]

    def _enter(self) -> list[str]:
        home = {"8200:8200": "/var/lib/coffer", "0:0": "/root"}.get(self.user, "/")
        return ["chroot", f"--userspec={self.user}", str(self.folder / "layer/root"), "/usr/bin/env", "-i", f"HOME={home}",
                *(f"{name}={value}" for name, value in self.env.items())]

    def _set_up(self) -> list[str]:
        return ["ip link set lo up", "mkdir upper work root",
                f"mount -t overlay overlay -o lowerdir={shlex.quote(str(self.image))},upperdir=upper,workdir=work root",
                "mount -t proc proc root/proc", "mount -t tmpfs -o mode=755 tmpfs root/dev", "cp -a /dev/null /dev/urandom root/dev",
                "mkdir -m 1777 root/dev/shm",
                *(f"mount --mkdir --bind {shlex.quote(str(source))} root{shlex.quote(path)}" for path, source in sorted(self.mounts.items())),
                *["mount -o remount,bind,ro root"] * self.read_only]

    def launch(self, *command: str) -> Process:
        self.remove()
        layer = self.folder / "layer"
        layer.mkdir()
        script = "\n".join([*self._set_up(), 'exec "$@"'])
        self.process = Process([*self.namespaces, "sh", "-ec", script, "sh", *self._enter(), *self.entrypoint, *command],
                               layer / "log", cwd=layer)
        return self.process

    def up(self, *command: str) -> Process:
        process = self.launch(*command)
        wait_for("the server starts or ends", lambda: "server started!" in process.text() or not process.is_running(), timeout=60)
        assert process.is_running(), process.text()
        return process

    def run(self, *command: str) -> tuple[int, str]:
        process = self.launch(*command)
        return process.proc.wait(settings.HANG_S), process.text()

    def exec_prefix(self) -> list[str]:
        assert self.process
        pid = self.process.pid
        return ["nsenter", f"--target={pid}", "--mount", "--net", f"--pid=/proc/{pid}/ns/pid_for_children", *self._enter()]

    def exec(self, *command: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([*self.exec_prefix(), *command], capture_output=True, text=True, check=False)

    def is_healthy(self) -> bool:
        return self.exec(*json.loads(instructions("HEALTHCHECK")[0].split(" CMD ")[1])).returncode == 0

    def is_running(self) -> bool:
        return self.process is not None and self.process.is_running()

    def signal(self, number: int) -> None:
        """Signals the container's first process, which is the child of unshare."""
        if self.process and self.is_running():
            with contextlib.suppress(OSError):
                for pid in pathlib.Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text().split():
                    os.kill(int(pid), number)

    def remove(self) -> None:
        if self.process:
            wait_for("it ends", lambda: self.signal(signal.SIGKILL) or not self.is_running())
            self.process.kill()
            shutil.rmtree(self.folder / "layer")
        self.process = None
