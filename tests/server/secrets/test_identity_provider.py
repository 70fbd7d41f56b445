# SPDX-License-Identifier: Apache-2.0
"""The server as the identity provider of applications: a real one of them, and what must not be possible. The API itself:
tests/scenarios/identity_provider.scenario."""
import base64
import hashlib
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from urllib.parse import parse_qsl, urlsplit

import pytest
import requests
from joserfc import jwt
from joserfc.jwk import KeySet

from lib import released, settings
from lib.client import Client
from lib.node import Node
from lib.process import wait_for

pytestmark = [pytest.mark.coffer_only, pytest.mark.sanitized]

BACK = "http://localhost:8250/oidc/callback"


@pytest.fixture
def ann(server, root, unique):
    """Somebody who may do no more than everybody may."""
    root.write(f"sys/auth/{unique}", type="userpass").ok(204)
    root.write(f"auth/{unique}/users/ann", password="p").ok(204)
    auth = server.client().write(f"auth/{unique}/login/ann", password="p").ok(200).auth
    client = server.client(auth["client_token"])
    client.entity = auth["entity_id"]
    return client


@pytest.fixture
def application(root, unique):
    """A client of the default provider, that everybody may log in to."""
    root.write(f"identity/oidc/client/{unique}", redirect_uris=BACK, assignments="allow_all").ok(204)
    return root.read(f"identity/oidc/client/{unique}").ok(200).data


def code_for(person, application, **options):
    asked = {"scope": "openid", "response_type": "code", "client_id": application["client_id"], "redirect_uri": BACK, **options}
    return person.read("identity/oidc/provider/default/authorize", **asked).ok(200).json["code"]


def exchange(server, application, code):
    """As applications do it: a form, and the secret in the header."""
    return requests.post(f"{server.address}/v1/identity/oidc/provider/default/token", verify=str(server.authority.ca_file), timeout=20,
                         data={"grant_type": "authorization_code", "code": code, "redirect_uri": BACK},
                         auth=(application["client_id"], application["client_secret"]))


def test_openbao_lets_people_in_by_what_they_are_here(server, root, bao, ann, application, unique):
    root.write(f"identity/entity/id/{ann.entity}", name=f"{unique}-ann").ok(204)
    root.write(f"identity/oidc/scope/{unique}", template='{"who": {{identity.entity.name}}}').ok(204)
    root.write("identity/oidc/provider/default", scopes_supported=unique).ok(204)
    bao.root.write(f"sys/auth/{unique}", type="oidc").ok(204)
    bao.root.write(f"auth/{unique}/config", oidc_discovery_url=f"{server.address}/v1/identity/oidc/provider/default",
                   oidc_discovery_ca_pem=server.authority.ca_file.read_text(), oidc_client_id=application["client_id"],
                   oidc_client_secret=application["client_secret"]).ok(204)
    bao.root.write(f"auth/{unique}/role/staff", user_claim="sub", allowed_redirect_uris=BACK, oidc_scopes=unique,
                   claim_mappings={"who": "name"}, token_policies="ops").ok(204)
    url = urlsplit(bao.client().write(f"auth/{unique}/oidc/auth_url", role="staff", redirect_uri=BACK).ok(200).data["auth_url"])
    assert url.path == "/ui/vault/identity/oidc/provider/default/authorize"
    asked = dict(parse_qsl(url.query))
    brought = ann.read("identity/oidc/provider/default/authorize", **asked).ok(200).json
    auth = bao.client().read(f"auth/{unique}/oidc/callback", **brought, nonce=asked["nonce"]).ok(200).auth
    assert auth["metadata"] == {"role": "staff", "name": f"{unique}-ann"}
    assert "ops" in auth["policies"]


def test_the_identity_token_says_which_login_it_is_of(server, ann, application):
    code = code_for(ann, application, nonce="once", max_age=3600)
    told = exchange(server, application, code).json()
    known = server.client().read("identity/oidc/provider/default/.well-known/openid-configuration").ok(200).json
    keys = server.client().read(known["jwks_uri"].split("/v1/")[1]).ok(200).json
    claims = jwt.decode(told["id_token"], KeySet.import_key_set(keys), algorithms=["RS256"]).claims
    assert (claims["iss"], claims["aud"], claims["sub"]) == (known["issuer"], application["client_id"], ann.entity)
    assert claims["nonce"] == "once" and abs(claims["auth_time"] - claims["iat"]) < 60
    half = hashlib.sha256(told["access_token"].encode()).digest()[:16]
    assert claims["at_hash"] == base64.urlsafe_b64encode(half).decode().rstrip("=")


def test_a_code_is_good_for_one_of_many_who_show_it_at_once(server, ann, application):
    code = code_for(ann, application)
    with ThreadPoolExecutor(8) as pool:
        answers = list(pool.map(lambda _: exchange(server, application, code).status_code, range(8)))
    assert sorted(answers) == [200] + [400] * 7


def test_an_access_token_tells_who_it_is_and_opens_nothing_else(server, ann, application):
    token = exchange(server, application, code_for(ann, application)).json()["access_token"]
    holder = server.client(token)
    assert holder.read("identity/oidc/provider/default/userinfo").ok(200).json == {"sub": ann.entity}
    assert holder.read("auth/token/lookup-self").status == 403
    assert holder.read("identity/oidc/provider/default/authorize").status == 403


def test_who_is_disabled_here_is_nobody_there(server, root, ann, application):
    late = code_for(ann, application)
    token = exchange(server, application, code_for(ann, application)).json()["access_token"]
    root.write(f"identity/entity/id/{ann.entity}", disabled=True).ok(204)
    assert exchange(server, application, late).json()["error"] == "invalid_grant"
    assert server.client(token).read("identity/oidc/provider/default/userinfo").status == 401


def test_a_code_is_no_access_token_and_the_other_way_round(server, ann, application):
    code = code_for(ann, application)
    token = exchange(server, application, code_for(ann, application)).json()["access_token"]
    assert server.client(code).read("identity/oidc/provider/default/userinfo").status == 401
    assert exchange(server, application, token).json()["error"] == "invalid_grant"


def test_each_of_many_codes_that_are_exchanged_at_once_is_good_once(server: Node, ann: Client, application: dict[str, str]) -> None:
    codes = [code_for(ann, application) for _ in range(30)]
    with ThreadPoolExecutor(8) as pool:
        answers = list(pool.map(lambda code: exchange(server, application, code).status_code, codes * 2))
    assert [sorted(pair) for pair in zip(answers[:30], answers[30:], strict=True)] == [[200, 400]] * 30


def test_a_code_of_the_previous_release_is_good_once_after_an_upgrade(nodes: Any) -> None:
    node = nodes.node(binary=released.binary(released.PREVIOUS))
    node.start()
    node.ready()
    node.root.write("sys/auth/userpass", type="userpass").ok(204)
    node.root.write("auth/userpass/users/ann", password="p").ok(204)
    ann = node.client(node.client().write("auth/userpass/login/ann", password="p").ok(200).auth["client_token"])
    node.root.write("identity/oidc/client/app", redirect_uris=BACK, assignments="allow_all").ok(204)
    application = node.root.read("identity/oidc/client/app").ok(200).data
    used, unused = code_for(ann, application), code_for(ann, application)
    assert exchange(node, application, used).status_code == 200
    node.stop()
    node.binary = settings.coffer_bin()
    node.start()
    node.unseal()
    node.wait_active()
    assert [exchange(node, application, code).status_code for code in (used, unused, unused)] == [400, 200, 400]


def test_enabling_a_revoked_entity_revives_neither_its_code_nor_its_access_token(server: Node, root: Client, ann: Any, application: dict, unique: str) -> None:
    def access_of(person: Client) -> Client:
        return server.client(exchange(server, application, code_for(person, application)).json()["access_token"])
    code, before = code_for(ann, application), access_of(ann)
    root.write(f"identity/entity/id/{ann.entity}/revoke").ok(202)
    root.write(f"identity/entity/id/{ann.entity}", disabled=False).ok()
    after = access_of(server.client(server.client().write(f"auth/{unique}/login/ann", password="p").auth["client_token"]))
    assert [one.read("identity/oidc/provider/default/userinfo").status for one in (before, after)] == [401, 200]
    assert exchange(server, application, code).json()["error"] == "invalid_grant"


def authorize(person: Client, application: dict[str, str], provider: str, **options: object) -> dict[str, str]:
    return person.read(f"identity/oidc/provider/{provider}/authorize", scope="openid", response_type="code", redirect_uri=BACK,
                       client_id=application["client_id"], **options).json


def test_a_provider_gives_codes_only_to_the_clients_that_it_allows(root: Client, application: dict[str, str], ann: Client, unique: str) -> None:
    own = application["client_id"]
    for allowed, is_allowed in ([], False), ([own[:-1], own + "x"], False), (["other", own], True), (["*"], True):
        root.write(f"identity/oidc/provider/{unique}", allowed_client_ids=allowed).ok()
        assert ("code" in authorize(ann, application, unique)) == is_allowed, allowed


def test_a_login_older_than_max_age_gets_no_code(ann: Client, application: dict[str, str]) -> None:
    wait_for("the login is too old", lambda: authorize(ann, application, "default", max_age=1).get("error") == "max_age_violation", every=0.3)
    assert "code" in authorize(ann, application, "default", max_age=3600)


def test_verify_redirect_needs_no_token_and_accepts_only_the_clients_addresses(server: Node, application: dict[str, str]) -> None:
    def error_of(client_id: str, uri: str) -> str | None:
        return server.client().read("identity/oidc/provider/default/verify-redirect", client_id=client_id, redirect_uri=uri).ok(200, 400).json.get("error")
    own = application["client_id"]
    assert error_of(own, BACK) is None
    assert {error_of(own, uri) for uri in (f"{BACK}/", f"{BACK}?a", BACK.replace("localhost", "localhost.test"))} == {"invalid_redirect_uri"}
    assert (error_of(own, ""), error_of("other", BACK), error_of("", BACK)) == ("invalid_request", "invalid_client_id", "invalid_client_id")


def test_userinfo_takes_the_scheme_in_any_case(server: Node, ann: Client, application: dict[str, str]) -> None:
    token = exchange(server, application, code_for(ann, application)).json()["access_token"]
    headers = {f"bearer {token}": 200, f"BEARER {token}": 200, f"bearer{token}": 401, "bearer": 401, f"basic {token}": 401}
    for header, status in headers.items():
        server.client().request("GET", "identity/oidc/provider/default/userinfo", headers={"Authorization": header}).ok(status)


def test_discovery_names_pkce_and_both_grants(server: Node) -> None:
    known = server.client().read("identity/oidc/provider/default/.well-known/openid-configuration").ok(200).json
    assert (known["code_challenge_methods_supported"], known["grant_types_supported"]) == (["S256", "plain"], ["authorization_code", "client_credentials"])
