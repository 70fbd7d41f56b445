# SPDX-License-Identifier: Apache-2.0
"""`coffer operator rekey` tells the holders of recovery shares whether to keep them."""
import json
import pathlib
from typing import Any

import pytest

from lib.auto_seal import initialise
from lib.static_seal import StaticSeal

pytestmark = pytest.mark.coffer_only


def test_recovery_shares_are_called_invalid_only_when_they_were_replaced(nodes: Any, tmp_path: pathlib.Path) -> None:
    node = nodes.node(config_extra=StaticSeal(tmp_path, "one").stanza(), listener_extra="disable_unauthed_rekey_endpoints = false")
    node.start()
    keys = initialise(node)
    node.wait_active()

    def rekey(*options: str) -> str:
        begun = node.cli("operator", "rekey", *options, "-init", "-key-shares=1", "-key-threshold=1", "-format=json", token=keys.root_token)
        return node.cli("operator", "rekey", *options, f"-nonce={json.loads(begun.stdout)['nonce']}", keys.shares[0], token=keys.root_token).stdout
    printed = rekey()
    assert "shares stay valid" in printed and "no longer valid" not in printed
    assert "no longer valid" in rekey("-target=recovery")
