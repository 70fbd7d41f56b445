# SPDX-License-Identifier: Apache-2.0
"""hvac's own integration tests for Azure and Google Cloud, unmodified."""
import os
import pathlib
import subprocess
import sys
from xml.etree import ElementTree

import pytest
from plugins.services.hvac_source import LIBRARIES, SOURCE

from lib.node import Node


@pytest.mark.parametrize("name", ["auth_methods/test_azure", "auth_methods/test_gcp", "secrets_engines/test_azure",
                                  "secrets_engines/test_gcp"])
def test_hvacs_tests_pass(server: Node, tmp_path: pathlib.Path, name: str) -> None:
    report = tmp_path / "report.xml"
    env = {**os.environ, "VAULT_ADDR": server.address, "VAULT_CACERT": str(server.authority.ca_file),
           "VAULT_TOKEN": server.keys.root_token, "PYTHONPATH": f"{LIBRARIES}:{pathlib.Path(__file__).parent}"}
    done = subprocess.run([sys.executable, "-m", "pytest", "-c", os.devnull, "--rootdir=.", "-p", "hvac_on_coffer", "--tb=short",
                           f"--junitxml={report}", f"tests/integration_tests/api/{name}.py"],
                          cwd=SOURCE, env=env, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    suite = ElementTree.parse(report).getroot()[0]
    assert int(suite.attrib["tests"]) > 0 and suite.attrib["skipped"] == "0"
    print(f"{name}: {suite.attrib['tests']} tests")
