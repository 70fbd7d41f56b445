# SPDX-License-Identifier: Apache-2.0
"""The administrator of the manual and of `coffer operator setup`."""
from . import settings
from .node import Node

POLICY = (settings.TOP / "src/cli/setup/templates/admin-policy.hcl").read_text()


def admin_token(node: Node) -> str:
    node.root.write("sys/policies/acl/admin", policy=POLICY).ok()
    return node.root.write("auth/token/create-orphan", policies=["admin"]).ok(200).auth["client_token"]
