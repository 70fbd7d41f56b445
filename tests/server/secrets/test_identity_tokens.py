# SPDX-License-Identifier: Apache-2.0
"""identity/oidc: tokens that others can check, by another project's library. The API itself: tests/scenarios/identity_oidc.scenario."""
import base64
import json

import pytest
from joserfc import jwt
from joserfc.errors import JoseError
from joserfc.jwk import KeySet

pytestmark = [pytest.mark.serial, pytest.mark.sanitized]

ALGORITHMS = ["RS256", "RS384", "RS512", "ES256", "ES384", "ES512", "EdDSA"]


@pytest.fixture
def person(server, root, unique):
    """The client of somebody with an entity, who may have any identity token."""
    root.write(f"sys/auth/{unique}", type="approle").ok(204)
    root.write(f"sys/policies/acl/{unique}", policy='path "identity/oidc/token/*" { capabilities = ["read"] }').ok(204)
    root.write(f"auth/{unique}/role/r", role_id=unique, bind_secret_id=False, secret_id_bound_cidrs="127.0.0.0/8",
               token_policies=unique).ok(204)
    auth = server.client().write(f"auth/{unique}/login", role_id=unique).ok(200).auth
    client = server.client(auth["client_token"])
    client.entity = auth["entity_id"]
    return client


def make_role(root, name, **options):
    root.write(f"identity/oidc/key/{name}", allowed_client_ids="*", **options).ok(204)
    root.write(f"identity/oidc/role/{name}", key=name, ttl="1h", client_id="me").ok(204)


def checked(server, token):
    """The claims, by what anybody can read."""
    client = server.client()
    known = client.read("identity/oidc/.well-known/openid-configuration").ok(200).json
    keys = client.read(known["jwks_uri"].split("/v1/")[1]).ok(200).json
    decoded = jwt.decode(token, KeySet.import_key_set(keys), algorithms=ALGORITHMS)
    assert decoded.claims["iss"] == known["issuer"]
    return decoded.claims


@pytest.mark.parametrize("algorithm", ALGORITHMS)
def test_others_can_check_whose_a_token_is(server, root, person, unique, algorithm):
    make_role(root, unique, algorithm=algorithm)
    root.write(f"identity/entity/id/{person.entity}", name=unique, metadata={"team": 'a "b"'}).ok(204)
    group = root.write("identity/group", name=f"{unique}-g", member_entity_ids=person.entity).ok(200).data["id"]
    root.write(f"identity/oidc/role/{unique}", template="""{"name": {{identity.entity.name}}, "all": {{identity.entity.metadata}},
        "team": {{identity.entity.metadata.team}}, "none": {{identity.entity.metadata.none}}, "soon": {{time.now.plus.1h}},
        "groups": {"names": {{identity.entity.groups.names}}, "ids": {{identity.entity.groups.ids}}}}""").ok(204)
    claims = checked(server, person.read(f"identity/oidc/token/{unique}").ok(200).data["token"])
    assert (claims["sub"], claims["aud"], claims["exp"] - claims["iat"]) == (person.entity, "me", 3600)
    assert abs(claims["soon"] - claims["exp"]) <= 2
    assert {name: claims[name] for name in ("name", "all", "team", "none", "groups")} == {
        "name": unique, "all": {"team": 'a "b"'}, "team": 'a "b"', "none": "", "groups": {"names": [f"{unique}-g"], "ids": [group]}}


@pytest.mark.coffer_only
def test_whom_another_entity_has_taken_in_others_know_as_that(server, root, person, unique):
    make_role(root, unique, algorithm="ES256")
    stays = root.write("identity/entity").ok(200).data["id"]
    root.write("identity/entity/merge", from_entity_ids=person.entity, to_entity_id=stays).ok(204)
    assert checked(server, person.read(f"identity/oidc/token/{unique}").ok(200).data["token"])["sub"] == stays


def test_a_token_outlives_its_key_s_turn_to_sign_but_not_a_key_that_is_given_up(server, root, person, unique):
    make_role(root, unique, algorithm="ES256")
    token = person.read(f"identity/oidc/token/{unique}").ok(200).data["token"]
    root.write(f"identity/oidc/key/{unique}/rotate").ok(204)
    checked(server, token)
    newer = person.read(f"identity/oidc/token/{unique}").ok(200).data["token"]
    assert newer.split(".")[0] != token.split(".")[0]  # its header names another key
    root.write(f"identity/oidc/key/{unique}/rotate", verification_ttl=0).ok(204)
    checked(server, token)
    with pytest.raises((JoseError, ValueError)):
        checked(server, newer)
    assert root.write("identity/oidc/introspect", token=newer).ok(200).json["active"] is False


def part(data):
    return base64.urlsafe_b64encode(json.dumps(data).encode()).rstrip(b"=").decode()


@pytest.mark.cve("N-018")
def test_a_token_that_nobody_here_has_signed_is_not_taken(server, root, person, unique):
    make_role(root, unique, algorithm="RS256")
    token = person.read(f"identity/oidc/token/{unique}").ok(200).data["token"]
    assert root.write("identity/oidc/introspect", token=token).ok(200).json == {"active": True}
    header, payload, signature = token.split(".")
    kid = json.loads(base64.urlsafe_b64decode(header + "=="))["kid"]
    claims = json.loads(base64.urlsafe_b64decode(payload + "=="))
    other = part({**claims, "sub": "another"})
    for forged in (f"{header}.{other}.{signature}", f"{part({'alg': 'none'})}.{other}.", f"{part({'alg': 'none', 'kid': kid})}.{payload}.",
                   f"{part({'alg': 'HS256', 'kid': kid})}.{payload}.{signature}", f"{header}.{payload}.AAAA", f"{header}.{payload}", "..",
                   f"{header}.{payload}.{signature}.{signature}", "." * 20000, "é.é.é"):
        assert root.write("identity/oidc/introspect", token=forged).ok(200).json["active"] is False, forged
    root.write(f"identity/entity/id/{person.entity}", disabled=True).ok(204)
    assert root.write("identity/oidc/introspect", token=token).ok(200).json["active"] is False


def test_no_private_key_is_told_to_anybody(server, root, person, unique):
    make_role(root, unique, algorithm="RS256")
    keys = server.client().read("identity/oidc/.well-known/keys").ok(200).json["keys"]
    assert keys and all(set(key) <= {"kty", "kid", "alg", "use", "n", "e", "crv", "x", "y"} for key in keys)
    assert set(root.read(f"identity/oidc/key/{unique}").ok(200).data) == {"algorithm", "rotation_period", "verification_ttl", "allowed_client_ids"}
