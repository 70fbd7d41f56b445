# SPDX-License-Identifier: Apache-2.0
"""docs/reference/credentials.md is true. server/secrets/test_credential_table.py has the rows that need another server."""
from typing import Any

import pytest

from lib.credential_kinds import KINDS, Aws
from lib.endings import Trial

pytestmark = pytest.mark.coffer_only


def test_each_credential_ends_or_goes_on_as_the_reference_says(nodes: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    with Aws(latency=0, visible_within=0) as aws:
        faults = Trial(nodes, monkeypatch).faults_in_table(KINDS, aws=aws)
    assert not faults, "\n".join(faults)
