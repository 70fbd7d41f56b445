# SPDX-License-Identifier: Apache-2.0
"""The systemd unit's sandbox allows what the server needs, and the server reports what the sandbox blocks."""
import pathlib
import re
import shutil
import subprocess
import tempfile
from typing import Any

import pytest

from lib import settings

pytestmark = pytest.mark.coffer_only


def unit_file() -> str:
    return (settings.TOP / "deploy/package/coffer.service.in").read_text()


def system_calls(name: str) -> set[str]:
    """Resolves a system call name, or a group such as @privileged, to a set of calls as systemd does."""
    if not name.startswith("@"):
        return {name}
    listed = subprocess.run(["systemd-analyze", "syscall-filter", name], capture_output=True, text=True, check=True).stdout
    return set().union(*map(system_calls, re.findall(r"^ +([@\w-]+)$", listed, re.MULTILINE)))


@pytest.mark.skipif(not shutil.which("systemd-analyze"), reason="systemd is not installed")
def test_the_unit_allows_the_system_calls_that_socket_group_needs() -> None:
    allowed: set[str] = set()
    for denies, names in re.findall(r"^SystemCallFilter=(~?)(.*)$", unit_file(), re.MULTILINE):
        calls = set().union(*map(system_calls, names.split()))
        allowed = allowed - calls if denies else allowed | calls
    assert {"lchown", "fchownat"} <= allowed and "setuid" not in allowed


@pytest.mark.needs_root
def test_a_socket_group_outside_of_the_user_namespace_is_refused_with_the_setting_that_helps(nodes: Any) -> None:
    with tempfile.TemporaryDirectory() as folder:
        listener = f'listener "unix" {{\n  address = "{pathlib.Path(folder) / "api.sock"}"\n  socket_group = "4242"\n}}'
        node = nodes.node(config_extra=listener, launcher=["unshare", "--map-root-user"])
        node.launch()
        assert node.process.wait() == 1
    assert "set PrivateUsers=no" in node.process.text()


def test_the_unit_does_not_hide_the_files_in_proc_that_host_info_reads() -> None:
    assert "ProcSubset=pid" not in unit_file()


def test_the_unit_keeps_all_memory_out_of_swap() -> None:
    assert re.findall(r"^MemorySwapMax=(.*)$", unit_file(), re.MULTILINE) == ["0"]


def test_the_unit_starts_after_the_time_service() -> None:
    assert {"time-set.target", "time-sync.target"} <= set(" ".join(re.findall(r"^After=(.*)$", unit_file(), re.MULTILINE)).split())
