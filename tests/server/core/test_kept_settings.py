# SPDX-License-Identifier: Apache-2.0
"""A write that may be meant as a whole configuration warns of the settings that it keeps or still lacks."""
import concurrent.futures
from typing import Any

import pytest
from joserfc.jwk import ECKey

from lib.client import Client
from lib.node import Node

pytestmark = pytest.mark.coffer_only

WARNING = "X-Coffer-Warning"
KEYS = [ECKey.generate_key("P-256").as_pem(private=False).decode()]
# A path, a definition, and a setting that only the first write has.
DEFINITIONS = [("auth/jwt/config", {"jwt_validation_pubkeys": KEYS}, {"bound_issuer": "old"}),
               ("aws/config/root", {"region": "eu-west-1"}, {"access_key": "AKIAX", "secret_key": "s"}),
               ("sys/config/cors", {"allowed_origins": "https://shop.example"}, {"allow_credentials": True})]


@pytest.fixture(scope="module", autouse=True)
def configured(server: Node) -> None:
    for path in "mounts/aws", "auth/jwt", "auth/aws":
        server.root.write(f"sys/{path}", type=path.split("/")[1]).ok()
    for path, definition, more in DEFINITIONS:
        server.root.write(path, **definition, **more).ok(204)


def test_an_aws_key_can_be_written_in_two_requests(root: Client) -> None:
    assert "until secret_key" in root.write("auth/aws/config/client", access_key="AKIAX").ok(204).headers[WARNING]
    assert WARNING not in root.write("auth/aws/config/client", secret_key="s").ok(204).headers


@pytest.mark.sanitized
@pytest.mark.parametrize(("path", "definition", "more"), DEFINITIONS)
def test_a_whole_definition_names_what_it_keeps(root: Client, path: str, definition: dict[str, Any], more: dict[str, Any]) -> None:
    assert f"values: {', '.join(more)}." in root.write(path, **definition).ok(204).headers[WARNING]
    assert WARNING not in root.write(path, **definition, **more).ok(204).headers


def test_conflicting_writes_through_a_standby_get_one_warning_each(production: Any) -> None:
    admin = production.at_standby(production.admin)
    admin.write("sys/mounts/aws", type="aws").ok()
    admin.write("aws/config/root", access_key="AKIAX", secret_key="s").ok()
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        for answer in pool.map(lambda number: admin.write("aws/config/root", max_retries=number % 10), range(64)):
            assert len(answer.ok(204).headers.getlist(WARNING)) == 1
    done = production.cluster.standbys()[0].cli("write", f"-namespace={admin.namespace}", "aws/config/root", "max_retries=1", token=admin.token)
    assert done.returncode == 0 and "access_key" in done.stderr
