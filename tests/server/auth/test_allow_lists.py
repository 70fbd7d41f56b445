# SPDX-License-Identifier: Apache-2.0
"""Lists of allowed values in logins refuse the near misses of what they list."""
import pytest

from lib.client import Client
from lib.jwt_auth import login, make_role, new_key, pem, signed
from lib.node import Node

BACK = "https://app.example.com/callback"


def test_a_jwt_is_accepted_only_with_a_supported_algorithm(server: Node, root: Client, unique: str) -> None:
    mount, key, algorithms = f"auth/{unique}", new_key("RS256"), ("RS256", "RS384", "PS256")
    root.write(f"sys/auth/{unique}", type="jwt").ok(204)
    make_role(root, mount)
    for supported in algorithms:
        root.write(f"{mount}/config", jwt_validation_pubkeys=[pem(key)], jwt_supported_algs=["ES256", supported]).ok(204)
        assert [used for used in algorithms if login(server, mount, signed(key, used)).status == 200] == [supported]


@pytest.mark.coffer_only
def test_a_provider_sends_codes_only_to_the_clients_redirect_uris(server: Node, root: Client, unique: str) -> None:
    root.write(f"sys/auth/{unique}", type="userpass").ok(204)
    root.write(f"auth/{unique}/users/ann", password="p").ok(204)
    ann = server.client(server.client().write(f"auth/{unique}/login/ann", password="p").ok(200).auth["client_token"])
    root.write(f"identity/oidc/client/{unique}", redirect_uris=BACK, assignments="allow_all").ok(204)
    asked = {"scope": "openid", "response_type": "code", "client_id": root.read(f"identity/oidc/client/{unique}").data["client_id"]}
    near = [BACK + "x", BACK + "/", BACK + "?a=1", BACK[:-1], BACK.replace("https", "http"), BACK.replace(".com", ".com.example.org"),
            BACK.replace(".com", ".com:8443")]
    granted = [uri for uri in (BACK, *near) if "code" in ann.read("identity/oidc/provider/default/authorize", redirect_uri=uri, **asked).json]
    assert granted == [BACK]
