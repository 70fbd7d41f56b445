# SPDX-License-Identifier: Apache-2.0
"""Features that an a75b8110 member would ignore are refused until it is upgraded."""
import pytest

from lib import released
from lib.node import Node
from lib.plugin_programs import stanza
from lib.process import wait_for

pytestmark = pytest.mark.coffer_only

ARN = "arn:aws:iam::123456789012:role/a"
ENDPOINTS = {"iam_endpoint": "https://127.0.0.1:1", "sts_endpoint": "https://127.0.0.1:1"}
RULES = ['capabilities = ["subscribe"]', 'capabilities = ["recover"]', 'policy = "read"\n subscribe_event_types = ["*"]',
         'policy = "read"\n pagination_limit = 5', 'policy = "read"\n expiration = "2099-01-01T00:00:00Z"']
FEATURES = [
    *[("sys/policies/acl/p", {"policy": f'path "a" {{ {rule} }}'}) for rule in RULES],
    ("aws/roles/session", {"credential_type": "assumed_role", "role_arns": ARN, "iam_groups": "a"}),
    ("aws/roles/user", {"credential_type": "iam_user", "iam_groups": "a", "expires_in_aws": True}),
    ("aws/config/root", {"access_key": "AKIAX", "secret_key": "s", "rotation_period": "24h", **ENDPOINTS}),
    ("auth/aws/config/client", {"role_arn": ARN, "identity_token_audience": "sts", **ENDPOINTS}),
    ("sys/auth/aws/tune", {"case_sensitive_alias": True}),
    ("sys/rotate/batch-tokens", {}),
    ("sys/mounts/plugin", {"type": "scripted"}),
    ("pki/roles/r", {"subject_order": "legacy"}),
]


def upgrade(node: Node) -> None:
    node.binary = node.default_binary()
    node.restart()
    node.unseal()


def test_new_features_wait_for_the_last_member(nodes) -> None:
    cluster = nodes.cluster(3, binary=released.binary("a75b8110"), config_extra=stanza("secret", "scripted", "scripted")).ready()
    last = cluster.wait_leader()
    for node in cluster.standbys():
        upgrade(node)
    last.stop()
    root = cluster.wait_leader().root
    for path in "mounts/aws", "mounts/pki", "auth/aws":
        root.write(f"sys/{path}", type=path.split("/")[1]).ok()
    root.write("aws/roles/plain", credential_type="iam_user", iam_groups="a", expires_in_aws=False).ok()
    for path, body in FEATURES:
        root.write(path, **body).refused(400, "runs an older version")
    upgrade(last)
    wait_for("the leader knows of the upgrade", lambda: cluster.wait_leader().root.write("pki/roles/r", subject_order="legacy").status == 200)
    for path, body in FEATURES:
        cluster.wait_leader().root.write(path, **body).ok()
