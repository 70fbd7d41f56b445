# SPDX-License-Identifier: Apache-2.0
"""HashiCorp Vault's released program, as the server whose data is imported. VAULT_BIN names another version."""
import os
import pathlib
import re
import unittest

from . import conda
from .node import Node

MANUAL = pathlib.Path(__file__).resolve().parents[2] / "docs/operating/migrating.md"


class Vault(Node):
    kind = "vault"

    @staticmethod
    def default_binary() -> str:
        try:
            return os.environ.get("VAULT_BIN") or str(conda.install("vault") / "bin/vault")
        except conda.Unavailable as why:
            raise unittest.SkipTest(f"there is no Vault here: {why}") from None

    def config(self) -> str:
        return super().config().replace("node_id =", "performance_multiplier = 1\n  node_id =")

    def export(self) -> pathlib.Path:
        """Returns a file for `operator import`. The server is running afterwards."""
        file = self.folder / "old.snap"
        file.write_bytes(self.root.read("sys/storage/raft/snapshot").ok(200).raw)
        return file


class VaultOnFiles(Vault):
    def config(self) -> str:
        return re.sub(r'storage "raft" \{.*?\}', f'storage "file" {{ path = "{self.data_dir}" }}', super().config(), flags=re.DOTALL)

    def export(self) -> pathlib.Path:
        """Exports with the manual's own migrate.hcl."""
        copy, file = self.folder / "copy", self.folder / "migrate.hcl"
        text = MANUAL.read_text().split("<<END\n")[1].split("END\n")[0]
        file.write_text(text.replace("/vault/file", str(self.data_dir)).replace("$PWD", str(self.folder)))
        copy.mkdir()
        self.stop()
        done = self.cli("operator", "migrate", f"-config={file}")
        assert done.returncode == 0, done.stderr
        self.start()
        self.unseal()
        self.wait_active()
        return copy / "vault.db"
