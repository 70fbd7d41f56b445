# SPDX-License-Identifier: Apache-2.0
"""Vault's login plugin for Azure, at a stand-in."""
import time

import pytest
from plugins.services.azure_cloud import SUBSCRIPTION, AzureCloud
from plugins.services.stand_in import SigningKey

from lib.client import Answer, Client
from lib.node import Node


@pytest.fixture
def mount(root: Client, azure: AzureCloud, unique: str) -> str:
    """Its role admits the machine shop/web."""
    root.write(f"sys/auth/{unique}", type="azure").ok(204)
    root.write(f"auth/{unique}/config", **azure.add_client()).ok(200, 204)
    root.write(f"auth/{unique}/role/web", bound_service_principal_ids=azure.add_machine("shop", "web"), bound_resource_groups="shop",
               bound_subscription_ids=SUBSCRIPTION, token_policies="shop", token_ttl="1h").ok(200, 204)
    return f"auth/{unique}"


def log_in(server: Node, mount: str, token: str, name: str = "web") -> Answer:
    return server.client().write(f"{mount}/login", role="web", jwt=token, subscription_id=SUBSCRIPTION, resource_group_name="shop",
                                 vm_name=name)


def test_a_machine_logs_in_gets_its_groups_policies_and_renews(server: Node, azure: AzureCloud, mount: str) -> None:
    group = server.root.write("identity/group", type="external", policies=["operations"]).ok(200).data["id"]
    accessor = server.root.read(f"sys/{mount}").ok(200).data["accessor"]
    server.root.write("identity/group-alias", name="ops", mount_accessor=accessor, canonical_id=group).ok(200)
    auth = log_in(server, mount, azure.key.sign(**azure.claims_of("shop", "web"), groups=["ops"])).ok(200).auth
    assert auth["policies"] == ["default", "operations", "shop"] and auth["metadata"]["vm_name"] == "web"
    assert server.client(auth["client_token"]).write("auth/token/renew-self", increment="2h").ok(200).auth["lease_duration"] == 7200


def test_a_forged_expired_or_foreign_token_is_refused(server: Node, azure: AzureCloud, mount: str) -> None:
    claims = azure.claims_of("shop", "web")
    log_in(server, mount, SigningKey(azure.key.id).sign(**claims)).refused(500, "failed to verify signature")
    log_in(server, mount, azure.key.sign(**claims, exp=int(time.time()) - 600)).refused(500, "token is expired")
    log_in(server, mount, azure.key.sign(**{**claims, "aud": "https://other.example"})).refused(500, "expected audience")
    azure.add_machine("shop", "other")
    log_in(server, mount, azure.key.sign(**azure.claims_of("shop", "other")), "other").refused(500, "not authorized")


def test_a_login_fails_if_azure_refuses_the_mount_or_the_machine_is_gone(server: Node, azure: AzureCloud, mount: str) -> None:
    token = azure.key.sign(**azure.claims_of("shop", "web"))
    for settings, reason in (({**azure.add_client(), "client_secret": "wrong"}, "401"), (azure.add_client(may_read=False), "403")):
        server.root.write(f"{mount}/config", **settings).ok(200, 204)
        log_in(server, mount, token).refused(500, reason)
    server.root.write(f"{mount}/config", **azure.add_client()).ok(200, 204)
    log_in(server, mount, token).ok(200)
    del azure.machines["shop", "web"]
    log_in(server, mount, token).refused(500, "404")
