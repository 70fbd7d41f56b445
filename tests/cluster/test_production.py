# SPDX-License-Identifier: Apache-2.0
"""The production set-up of the tests."""
import pytest
from lib.production import NAMESPACE, Production

pytestmark = pytest.mark.coffer_only


def test_a_request_is_forwarded_and_audited_in_the_namespace_without_the_root_policy(production: Production) -> None:
    production.at_standby(production.admin).write("sys/mounts/kv", type="kv").ok(204)
    [entry] = [entry for entry in production.audit_entries() if entry["type"] == "response" and entry["request"]["path"] == "sys/mounts/kv"]
    assert entry["forwarded_from"]
    assert entry["request"]["namespace"]["path"] == f"{NAMESPACE}/"
    assert "root" not in entry["auth"]["policies"]
