# SPDX-License-Identifier: Apache-2.0
"""Tokens from before an upgrade can be renewed, with the rights that the how-to grants in a real Kubernetes API."""
import pathlib
import re

import pytest

from lib import released, settings
from lib.kubernetes_api import Kubernetes

pytestmark = pytest.mark.coffer_only


@pytest.mark.parametrize("release", [released.PREVIOUS, pytest.param("a75b8110", marks=pytest.mark.upgrades)])
def test_the_documented_reviewer_renews_and_the_configuration_warns_of_its_rights(nodes, tmp_path: pathlib.Path, authority, request, release: str) -> None:
    cluster = Kubernetes(tmp_path, authority)
    request.addfinalizer(cluster.close)
    page = (settings.TOP / "docs/using/how-to/kubernetes.md").read_text()
    for command in re.findall(r"^kubectl (.*create (?:namespace|serviceaccount|clusterrole).*)", page, re.MULTILINE):
        assert cluster.kubectl(*command.split()), command
    config = {"kubernetes_host": cluster.url, "kubernetes_ca_cert": authority.ca_file.read_text(), "disable_local_ca_jwt": True}
    reviewer = cluster.kubectl("-n", "kube-system", "create", "token", "coffer-reviewer")
    node = nodes.released(release)
    node.root.write("sys/auth/k", type="kubernetes").ok()
    node.root.write("auth/k/config", **config, token_reviewer_jwt=reviewer).ok(204)
    node.root.write("auth/k/role/web", bound_service_account_names="web", bound_service_account_namespaces="shop", token_period="1h").ok()
    login = node.client().write("auth/k/login", role="web", jwt=cluster.kubectl("-n", "shop", "create", "token", "web")).ok()
    node.upgrade()
    node.client(login.auth["client_token"]).write("auth/token/renew-self").ok(200)
    assert cluster.kubectl("auth", "can-i", "get", "pods", "-n", "shop", f"--token={reviewer.strip()}") == "yes\n"
    for given, warning in (reviewer, "if the reviewer may get serviceaccounts and pods"), ("", "only with a token_reviewer_jwt"):
        assert warning in node.root.write("auth/k/config", **config, token_reviewer_jwt=given).ok(204).headers["X-Coffer-Warning"]
