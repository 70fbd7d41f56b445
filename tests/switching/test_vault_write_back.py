# SPDX-License-Identifier: Apache-2.0
"""Writing back an object that was imported from a real Vault changes no stored record."""
import contextlib
from typing import Any

from lib.databases import PostgreSQL
from lib.importing import report_of, run_import, started
from lib.kubernetes import Cluster
from lib.moto import Moto
from lib.vault import Vault
from lib.vault_defaults import Move
from lib.write_back import RAW, WriteBack


def test_writing_back_an_imported_object_changes_no_record(nodes: Any, moto: Moto) -> None:
    with contextlib.closing(PostgreSQL()) as database, contextlib.closing(Cluster()) as kubernetes:
        vault, coffer = started(nodes.node(cls=Vault)), started(nodes.node(config_extra=RAW))
        Move(vault.root, database, moto, kubernetes)
        file = vault.export()
        vault.kill()
        report_of(run_import(coffer, vault, file, "-format=json"))
        result = WriteBack(coffer.client(vault.keys.root_token))
    result.check()
    assert result.tried >= {"auth/ldap/config", "auth/github/config", "auth/aws/role/{role}", "aws/config/root", "database/config/{name}"}
