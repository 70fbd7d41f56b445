# SPDX-License-Identifier: Apache-2.0
from typing import Any

import pytest

from lib.node import Node


@pytest.fixture
def coffer(nodes: Any) -> Node:
    """A server for each property, since cases move its clock by weeks."""
    node = nodes.node(faults=True)
    node.start()
    return node.ready()
