# SPDX-License-Identifier: Apache-2.0
"""With the same awskms stanza, files and environment, Coffer calls KMS as the same principal as a real Vault."""
import pathlib
from typing import Any

import pytest

from lib.aws_identities import ENV_KEYS, IDENTITIES, POD, STATIC, Identity, configure, signers
from lib.process import wait_for
from lib.signed_aws import KmsAndSts
from lib.vault import Vault

pytestmark = [pytest.mark.coffer_only, pytest.mark.exhaustive]


def principals(nodes: Any, folder: pathlib.Path, identity: Identity) -> tuple[set[str], set[str]]:
    """Those of Vault and of Coffer."""
    with KmsAndSts(folder / "aws") as aws:
        vault = nodes.node(Vault, **configure(aws, identity))
        vault.launch()
        of_vault = wait_for("Vault tries its seal", lambda: {call.principal for call in aws.calls if call.action == "DescribeKey"})
        vault.kill()
        return of_vault, signers(aws, nodes.node(**configure(aws, identity)))


@pytest.mark.parametrize("name", IDENTITIES)
def test_both_sign_as_the_same_principal(nodes: Any, tmp_path: pathlib.Path, name: str) -> None:
    identity = IDENTITIES[name]
    assert principals(nodes, tmp_path, identity) == ({identity.principal}, {identity.principal})


@pytest.mark.parametrize("identity, of_vault", [
    (Identity("stanza", STATIC, ENV_KEYS), "environment"),
    (Identity("role.pod", env=POD, has_default_profile=True), "home.default"),
])
def test_where_two_sources_compete_coffer_keeps_the_order_of_its_releases(nodes: Any, tmp_path: pathlib.Path, identity: Identity, of_vault: str) -> None:
    assert principals(nodes, tmp_path, identity) == ({of_vault}, {identity.principal})
