# SPDX-License-Identifier: Apache-2.0
"""What the upgrade check shows without -all."""
import re

import pytest

from lib.node import Node

pytestmark = pytest.mark.coffer_only


@pytest.mark.parametrize(("release", "rules"), [
    ("0c1b5559", {"format-8", "site-switch-format", "terraform-uploads"}),
    ("30cebe31", {"format-8", "site-switch-format", "missing-library", "import-repeated-keys"}),
])
def test_the_end_of_the_way_back_and_changed_exit_codes_are_shown_by_default(server: Node, unique: str, release: str, rules: set[str]) -> None:
    server.root.write(f"sys/namespaces/{unique}").ok()
    done = server.cli("operator", "upgrade-check", f"-from={release}", f"-namespace={unique}", token=server.keys.root_token)
    assert done.returncode == 0, done.stdout + done.stderr
    assert set(re.findall(r"^(?:Changed exit code|Check yourself): (.*)", done.stdout, re.MULTILINE)) >= rules
