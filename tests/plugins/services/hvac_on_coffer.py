# SPDX-License-Identifier: Apache-2.0
"""A pytest plugin for hvac's tests. They start a Vault; with this, they use the server that the environment names."""
import os
import sys
import types

import hvac
import requests

from tests import utils  # hvac's

PLUGINS_RELEASE = "1.21.0"  # of Vault; the tests choose their expectations by it


class ServerManager:
    def __init__(self, **_: object) -> None:
        session = requests.Session()
        session.trust_env = False
        session.verify = os.environ["VAULT_CACERT"]
        self.root_token = os.environ["VAULT_TOKEN"]
        self.client = hvac.Client(os.environ["VAULT_ADDR"], self.root_token, verify=session.verify, session=session)

    def start(self) -> None:
        """The server runs already."""

    initialize = unseal = stop = start


utils.get_vault_version_string.cache = PLUGINS_RELEASE
sys.modules["tests.utils.server_manager"] = types.SimpleNamespace(ServerManager=ServerManager)  # type: ignore[assignment]
