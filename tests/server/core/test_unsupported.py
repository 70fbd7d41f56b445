# SPDX-License-Identifier: Apache-2.0
"""A parameter of Vault or OpenBao that restricts or redirects is implemented or refused. The list is that of the manual."""
import pathlib
import re
from typing import Any

import pytest

from lib.client import Client
from lib.databases import PASSWORD, PostgreSQL
from lib.moto import Moto
from lib.node import Node

pytestmark = pytest.mark.coffer_only

PAGE = pathlib.Path(__file__).parents[3] / "docs" / "settings.md"


def listed() -> list[tuple[str, str, str]]:
    """Path, parameter and accepted value of each entry."""
    rows = [line.split("|")[1:3] for line in PAGE.read_text().split("## Parameters that are refused")[1].splitlines()
            if line.startswith("| `")]
    return [(path.replace("…", "a"), name, accepted) for paths, names in rows for path in re.findall("`(.+?)`", paths)
            for name, accepted in re.findall(r"`([\w.]+)`(?: other than `(.+?)`)?", names)]


@pytest.fixture(scope="module", autouse=True)
def mounts(server: Node) -> None:
    for path in ("auth/aws", "auth/cert", "auth/ldap", "mounts/aws", "mounts/database", "mounts/pki", "mounts/ssh", "mounts/transit"):
        server.root.write(f"sys/{path}", type=path.split("/")[1]).ok(204)


def body(name: str, value: Any) -> dict[str, Any]:
    outer, _, inner = name.partition(".")
    return {outer: {inner: value} if inner else value}


def test_each_parameter_of_the_list_is_refused(root: Client) -> None:
    assert len(listed()) > 40
    for path, name, _ in listed():
        for value in ("other", True, 7, *(() if "." in name else (["other"],))):
            root.request("POST", path, body=body(name, value)).refused(400, f"{name} is not supported: ")


def test_its_empty_value_and_its_default_are_accepted(root: Client) -> None:
    """A body that cannot succeed keeps the test from making keys; its other error shows that the request got further."""
    for path, name, accepted in listed():
        for value in ("", False, "false", 0, None, accepted, *(() if "." in name else ([],))):
            answer = root.request("POST", path, body={"key_type": "none", "type": "none", **body(name, value)})
            assert f"{name} is not supported" not in str(answer.errors), answer


def test_an_aws_role_is_not_stored_without_its_bounds(root: Client) -> None:
    role = {"bound_iam_principal_arn": "arn:aws:iam::123456789012:role/web", "resolve_aws_unique_ids": False}
    root.write("auth/aws/role/web", **role, inferred_entity_type="ec2_instance", bound_vpc_id="vpc-1").refused(400)
    assert root.read("auth/aws/role/web").status == 404
    root.write("auth/aws/role/web", **role, inferred_entity_type="", bound_vpc_id=[], disallow_reauthentication=False).ok()


def test_a_password_that_was_to_stay_is_not_changed(root: Client) -> None:
    database = PostgreSQL()
    try:
        database.do("CREATE ROLE shop LOGIN PASSWORD 'old'")
        root.write("database/config/db", plugin_name=database.plugin, connection_url=database.url, username="admin",
                   password=PASSWORD, allowed_roles="*").ok()
        root.write("database/static-roles/shop", db_name="db", username="shop", rotation_period="1h",
                   skip_import_rotation=True).refused(400)
        assert database.may("shop", "old")
    finally:
        database.close()


def test_a_user_of_coffers_own_account_is_not_taken_for_one_of_another(root: Client, moto: Moto) -> None:
    moto.iam.create_user(UserName="billing")
    keys = {moto.iam.create_access_key(UserName="billing")["AccessKey"]["AccessKeyId"] for _ in range(2)}
    root.write("aws/config/root", **moto.root_config()).ok()
    root.write("aws/static-roles/billing", username="billing", rotation_period="1h",
               assume_role_arn="arn:aws:iam::222222222222:role/keys").refused(400)
    assert {key["AccessKeyId"] for key in moto.iam.list_access_keys(UserName="billing")["AccessKeyMetadata"]} == keys
