# SPDX-License-Identifier: Apache-2.0
"""The administrator of a namespace cannot reach into another one, nor shake off what was set above."""
import pytest

from lib.client import Client
from lib.tenants import administrator

pytestmark = pytest.mark.coffer_only


@pytest.fixture
def a(root: Client, unique: str) -> Client:
    return administrator(root, f"{unique}-a")


@pytest.fixture
def b(root: Client, unique: str) -> Client:
    return administrator(root, f"{unique}-b")


def id_of(root: Client, tenant: Client) -> str:
    return root.read(f"sys/namespaces/{tenant.namespace}").ok(200).data["id"]


# ---- IDs in requests ----

@pytest.mark.parametrize("route", ["sys/leases/revoke", "sys/revoke"])
def test_a_token_of_another_namespace_is_not_revoked_by_its_accessor(root: Client, a: Client, b: Client, route: str) -> None:
    for owner in root, b:
        auth = owner.write("auth/token/create", policies=["default"]).ok(200).auth
        lease_id = f"auth/token/create/~{auth['accessor']}"
        a.write(f"{route}/{lease_id}", lease_id=f"x.{id_of(root, a)}").refused(403)
        a.write(route, url_lease_id=lease_id).refused(403)
        owner.write("auth/token/lookup", token=auth["client_token"]).ok(200)
        owner.write(f"{route}/{lease_id}").ok(204)
        owner.write("auth/token/lookup", token=auth["client_token"]).refused(403)


def test_a_request_that_names_its_subject_otherwise_stays_in_its_namespace(a: Client) -> None:
    assert a.write("auth/token/lookup", token="").ok(200).data["id"] == a.token
    accessor = a.write("auth/token/create").ok(200).auth["accessor"]
    a.write("sys/leases/lookup", url_lease_id=f"auth/token/create/~{accessor}").ok(200)
