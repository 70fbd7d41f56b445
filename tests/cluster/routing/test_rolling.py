# SPDX-License-Identifier: Apache-2.0
"""The short form of rolling.py, which is a command of its own for the long one."""
import pathlib
import shutil

import pytest

from cluster.routing.rolling import Rolling
from lib import released
from lib.certs import Authority

pytestmark = [pytest.mark.coffer_only,
              pytest.mark.skipif(shutil.which("haproxy") is None, reason="haproxy is not installed")]


@pytest.mark.long
@pytest.mark.parametrize("options", [{}, {"forwarding": True}, {"active": True}], ids=["redirects", "forwarding", "active"])
@pytest.mark.exhaustive
def test_a_rolling_restart_behind_haproxy_fails_no_request(tmp_path, authority, options):
    restart_under_load(Rolling(tmp_path, authority, **options))


@pytest.mark.long
def test_a_rolling_upgrade_with_forwarding_fails_no_request(tmp_path: pathlib.Path, authority: Authority) -> None:
    restart_under_load(Rolling(tmp_path, authority, forwarding=True, first_binary=released.binary(released.PREVIOUS)))


def restart_under_load(rolling: Rolling) -> None:
    try:
        rolling.ready()
        with rolling.load(4) as load:
            rolling.restart_all()
        assert rolling.lost(load) == set()
    finally:
        rolling.stop()
    assert load.failures == [] and load.done > 100
