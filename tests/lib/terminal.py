# SPDX-License-Identifier: Apache-2.0
"""The command line on a terminal of its own, whose output a test reads while the command runs."""
import fcntl
import os
import pty
import re
import select
import struct
import subprocess
import termios
from typing import Self

from . import settings
from .node import Node
from .process import wait_for


class ProgramTerminal:
    def __init__(self, command: list[str], env: dict[str, str] | None, columns: int = 120) -> None:
        self.fd, inner = pty.openpty()
        fcntl.ioctl(inner, termios.TIOCSWINSZ, struct.pack("HHHH", 24, columns, 0, 0))
        self.process = subprocess.Popen(["env", "--default-signal=INT", "setsid", "--ctty", *command],
                                        stdin=inner, stdout=inner, stderr=inner, env=env)
        os.close(inner)
        self.output = b""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.wait()
        os.close(self.fd)

    def text(self) -> str:
        """All output so far, with each redrawing of a line as a line of its own."""
        try:
            while select.select([self.fd], [], [], 0)[0] and (more := os.read(self.fd, 65536)):
                self.output += more
        except OSError:  # the command has ended
            pass
        return self.output.decode().replace("\x1b[K", "").replace("\r\n", "\n").replace("\r", "\n").lstrip("\n")

    def wait_for(self, pattern: str) -> None:
        wait_for(f"the terminal shows {pattern}", lambda: re.search(pattern, self.text()), timeout=30)

    def type(self, text: str) -> None:
        os.write(self.fd, text.encode())

    def interrupt(self) -> None:
        os.write(self.fd, b"\x03")

    def finish(self) -> tuple[int, str]:
        """Waits for the end; returns the exit status and all output."""
        wait_for("the command ends", lambda: (self.text(), self.process.poll())[1] is not None, timeout=60)
        return self.process.returncode, self.text()


class Terminal(ProgramTerminal):
    """Runs coffer as a client of the node."""

    def __init__(self, node: Node, *words: str, token: str | None = None, columns: int = 120,
                 env: dict[str, str] | None = None, launcher: tuple[str, ...] = ()) -> None:
        env = {**{name: value for name, value in os.environ.items() if name != "CI" and not name.startswith(("VAULT_", "BAO_", "COFFER_"))},
               "HOME": str(node.folder), "TERM": "xterm", "VAULT_ADDR": node.address, "VAULT_CACERT": str(node.authority.ca_file),
               "VAULT_TOKEN": token or node.keys.root_token, **(env or {})}
        super().__init__([*launcher, settings.coffer_bin(), *words], env, columns)
