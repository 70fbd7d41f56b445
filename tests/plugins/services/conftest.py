# SPDX-License-Identifier: Apache-2.0
import socket
from collections.abc import Iterator
from typing import Any

import pytest
from plugins.services.azure_cloud import AzureCloud
from plugins.services.google_cloud import GoogleCloud

from lib.node import Node
from lib.plugin_programs import stanza


@pytest.fixture(scope="session", autouse=True)
def _no_route_out() -> None:
    assert [name for _, name in socket.if_nameindex()] == ["lo"], "these tests need a network namespace: use run.py"


@pytest.fixture(scope="session")
def google(tmp_path_factory: pytest.TempPathFactory) -> Iterator[GoogleCloud]:
    cloud = GoogleCloud(tmp_path_factory.mktemp("google"))
    yield cloud
    cloud.close()


@pytest.fixture(scope="session")
def azure(tmp_path_factory: pytest.TempPathFactory) -> Iterator[AzureCloud]:
    cloud = AzureCloud(tmp_path_factory.mktemp("azure"))
    yield cloud
    cloud.close()


@pytest.fixture(scope="module")
def server(shared_nodes: Any, google: GoogleCloud, azure: AzureCloud) -> Node:
    """A server with the plugins of both clouds, each pointed at its stand-in."""
    node: Node = shared_nodes.node(config_extra="".join(
        stanza(kind, name, f"vault-{prefix}-{name}", **cloud.grants())
        for kind, prefix in (("auth", "auth"), ("secret", "secrets")) for name, cloud in (("gcp", google), ("azure", azure))))
    node.start()
    node.ready()
    return node
