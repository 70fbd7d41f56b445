# SPDX-License-Identifier: Apache-2.0
"""The jwt login: tokens that somebody else has signed. What each request answers is in scenarios/jwt.scenario; here is what it is
good for: keys that a service tells and changes, groups, and what went wrong elsewhere (cves.md)."""
import base64
import concurrent.futures
import gzip
import hmac
import itertools
import json
import time
from typing import Any

import hvac
import pytest
from joserfc import jws
from joserfc.jwk import KeySet

from lib.client import Client
from lib.jwt_auth import login, make_role, new_key, pem, signed
from lib.node import Node
from lib.process import wait_for
from lib.web import Service
from lib.wire import server_tls

pytestmark = pytest.mark.sanitized

ALGORITHMS = ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA"]
JOB = "repo:acme/shop:ref:refs/heads/main"


@pytest.fixture
def mount(root, unique):
    root.write(f"sys/auth/{unique}", type="jwt").ok(204)
    return f"auth/{unique}"


@pytest.fixture
def issuer():
    """A service that tells its keys: issuer.answers["/keys"] is what it says."""
    service = Service({"/keys": KeySet([]).as_dict()})
    service.answers["/.well-known/openid-configuration"] = {"issuer": service.url, "jwks_uri": f"{service.url}/keys"}
    yield service
    service.close()


# ---- Keys ----

def test_a_job_of_a_ci_server_logs_in_with_hvac(server, root, mount, issuer, unique):
    key = new_key("RS256")
    issuer.answers["/keys"] = KeySet([key]).as_dict(private=False)
    admin = hvac.Client(server.address, token=root.token, verify=str(server.authority.ca_file)).auth.jwt
    admin.configure(jwks_url=f"{issuer.url}/keys", bound_issuer=issuer.url, path=unique)
    admin.create_role("build", user_claim="project", allowed_redirect_uris=[], role_type="jwt", bound_audiences=["coffer"],
                      bound_claims={"branch": "main"}, token_policies=["deploy"], path=unique)
    job = hvac.Client(server.address, verify=str(server.authority.ca_file))
    token = signed(key, "RS256", iss=issuer.url, project="shop", branch="main")
    assert job.auth.jwt.jwt_login("build", token, path=unique)["auth"]["policies"] == ["default", "deploy"]
    with pytest.raises(hvac.exceptions.InvalidRequest):
        job.auth.jwt.jwt_login("build", signed(key, "RS256", iss=issuer.url, project="shop", branch="mine"), path=unique)


@pytest.mark.parametrize("algorithm", ALGORITHMS)
def test_each_way_of_signing_is_understood_by_pem_and_by_jwk(server, root, mount, issuer, algorithm):
    key, other = new_key(algorithm), new_key(algorithm)
    issuer.answers["/keys"] = {"keys": [{"kty": "new", "x": "y"}, "nonsense", *KeySet([key]).as_dict(private=False)["keys"]]}
    make_role(root, mount)
    for config in ({"jwt_validation_pubkeys": [pem(key)]}, {"jwks_url": f"{issuer.url}/keys"}, {"oidc_discovery_url": issuer.url}):
        root.write(f"{mount}/config", **config).ok(204)
        login(server, mount, signed(key, algorithm)).ok(200)
        login(server, mount, signed(other, algorithm)).refused(400, "no known key")


@pytest.mark.coffer_only
def test_keys_are_found_behind_redirects_in_gzip_and_among_hundreds(server, root, mount, issuer):
    keys = [new_key() for _ in range(150)]
    packed = gzip.compress(json.dumps(KeySet(keys).as_dict(private=False)).encode())
    issuer.answers |= {"/old": lambda _: (301, b"", {"Location": "/moved"}), "/moved": lambda _: (307, b"", {"Location": f"{issuer.url}/keys"}),
                       "/keys": lambda _: (200, packed, {"Content-Encoding": "gzip"})}
    root.write(f"{mount}/config", jwks_url=f"{issuer.url}/old").ok(204)
    make_role(root, mount)
    for key in (keys[0], keys[100], keys[-1]):
        login(server, mount, signed(key)).ok(200)


def test_keys_are_not_taken_from_a_loop_a_bomb_or_a_redirect_that_drops_tls(root, mount, issuer, authority):
    issuer.answers |= {"/loop": lambda _: (302, b"", {"Location": "/loop"}), "/file": lambda _: (302, b"", {"Location": "file:///etc/passwd"}),
                       "/bomb": lambda _: (200, gzip.compress(b'{"keys": []}' + b" " * (8 << 20)), {"Content-Encoding": "gzip"})}
    for path, why in (("loop", "redirects more than 5 times"), ("bomb", "cannot reach"), ("file", "error checking jwks URL")):
        root.write(f"{mount}/config", jwks_url=f"{issuer.url}/{path}").refused(400, why)
    with Service({"/keys": lambda _: (302, b"", {"Location": f"{issuer.url}/keys"})}, tls=server_tls(*authority.issue("issuer"))) as secure:
        root.write(f"{mount}/config", jwks_url=f"{secure.url}/keys", jwks_ca_pem=authority.ca_file.read_text()).refused(400, "without TLS")


def test_all_keys_in_a_pem_count_or_none_does(server, root, mount):
    old, new, other = new_key(), new_key("RS256"), new_key()
    root.write(f"{mount}/config", jwt_validation_pubkeys=f"until June\n{pem(old)}\nsince June\n{pem(new)}that is all\n").ok(204)
    make_role(root, mount)
    for key, algorithm in ((old, "ES256"), (new, "RS256")):
        login(server, mount, signed(key, algorithm)).ok(200)
    login(server, mount, signed(other)).refused(400, "no known key")
    damaged = pem(new).replace("\n", "\nAAAA", 1)
    root.write(f"{mount}/config", jwt_validation_pubkeys=pem(old) + damaged).refused(400, "PUBLIC KEY")
    root.write(f"{mount}/config", jwt_validation_pubkeys=pem(old) + pem(new)[:60]).refused(400, "block 2")


def test_a_token_is_one_though_a_file_put_blanks_around_it(server, root, mount):
    """As `jwt=@file` and `echo $JWT | … jwt=-` bring it."""
    key = new_key()
    root.write(f"{mount}/config", jwt_validation_pubkeys=pem(key)).ok(204)
    make_role(root, mount)
    login(server, mount, f" {signed(key)}\r\n").ok(200)
    login(server, mount, signed(key).replace(".", ".\n")).refused(400, "error verifying token signature")


def test_new_keys_of_a_service_are_found_and_known_ones_outlast_it(server, root, mount, issuer):
    old, new = new_key(), new_key()
    issuer.answers["/keys"] = KeySet([old]).as_dict(private=False)
    root.write(f"{mount}/config", oidc_discovery_url=issuer.url).ok(204)
    make_role(root, mount)
    login(server, mount, signed(old)).ok(200)
    issuer.answers["/keys"] = KeySet([new]).as_dict(private=False)
    wait_for("the new key is known", lambda: login(server, mount, signed(new)).status == 200, timeout=20)
    login(server, mount, signed(old)).refused(400, "error verifying token signature")
    issuer.close()
    login(server, mount, signed(new)).ok(200)


@pytest.mark.coffer_only
def test_a_withdrawn_key_is_refused_seconds_after_a_failed_refresh(nodes: object, issuer: Service) -> None:
    node, key, mount = nodes.node(faults=True), new_key(), "auth/jwt"
    node.start()
    node.ready()
    issuer.answers["/keys"] = KeySet([key]).as_dict(private=False)
    node.root.write("sys/auth/jwt", type="jwt").ok(204)
    node.root.write(f"{mount}/config", jwks_url=f"{issuer.url}/keys").ok(204)
    make_role(node.root, mount)
    login(node, mount, signed(key)).ok(200)
    issuer.answers["/keys"], asked = lambda request: (500, {}), len(issuer.asked)
    node.faults.suspend(-901)  # puts the steady clock forward
    login(node, mount, signed(key)).ok(200)
    assert len(issuer.asked) == asked + 1
    issuer.answers["/keys"] = KeySet([new_key()]).as_dict(private=False)
    node.faults.suspend(-907)
    login(node, mount, signed(key)).refused(400, "error verifying token signature")


def test_strangers_do_not_make_the_server_ask_for_keys_again_and_again(server, root, mount, issuer):
    root.write(f"{mount}/config", jwks_url=f"{issuer.url}/keys").ok(204)
    make_role(root, mount)
    before = time.monotonic()
    for _ in range(30):
        login(server, mount, signed(new_key())).refused(400, "error verifying token signature")
    assert len(issuer.asked) <= 2 + (time.monotonic() - before) / 5
    issuer.answers["/keys"] = lambda request: (500, {})  # and not of one that fails, either
    time.sleep(5.1)
    before, asked = time.monotonic(), len(issuer.asked)
    for _ in range(30):
        login(server, mount, signed(new_key())).refused(400, "error verifying token signature")
    assert len(issuer.asked) - asked <= 1 + (time.monotonic() - before) / 5


def test_all_logins_with_a_new_key_wait_for_the_one_fetch_of_it(server, root, mount, issuer) -> None:
    key = new_key()
    issuer.answers["/keys"] = KeySet([new_key()]).as_dict(private=False)
    root.write(f"{mount}/config", jwks_url=f"{issuer.url}/keys").ok(204)
    make_role(root, mount)
    issuer.answers["/keys"] = lambda request: time.sleep(3) or (200, KeySet([key]).as_dict(private=False))
    time.sleep(5.1)  # the least time between two fetches
    asked = len(issuer.asked)
    with concurrent.futures.ThreadPoolExecutor(20) as pool:
        for answer in pool.map(lambda _: login(server, mount, signed(key)), range(20)):
            answer.ok(200)
    assert len(issuer.asked) == asked + 1


def test_while_a_service_is_slow_to_tell_its_keys_one_login_waits_for_it(server, root, mount, issuer):
    key = new_key()
    issuer.answers["/keys"] = KeySet([key]).as_dict(private=False)
    root.write(f"{mount}/config", jwks_url=f"{issuer.url}/keys").ok(204)
    make_role(root, mount)
    login(server, mount, signed(key)).ok(200)
    issuer.answers["/keys"] = lambda request: time.sleep(2) or (500, {})
    time.sleep(5.1)
    asked = len(issuer.asked)
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        for answer in pool.map(lambda _: login(server, mount, signed(new_key())), range(8)):
            answer.refused(400, "error verifying token signature")
    assert len(issuer.asked) == asked + 1


@pytest.mark.coffer_only
def test_the_keys_of_a_hundred_mounts_are_remembered(server, root, mount, issuer, unique):
    key = new_key()
    issuer.answers["/keys"] = KeySet([key]).as_dict(private=False)
    mounts = [f"auth/{unique}-{number}" for number in range(100)]
    for one in mounts:
        root.write(f"sys/{one}", type="jwt").ok(204)
        root.write(f"{one}/config", jwks_url=f"{issuer.url}/keys").ok(204)
        make_role(root, one)
    asked = len(issuer.asked)
    for one in mounts:
        login(server, one, signed(key)).ok(200)
    assert len(issuer.asked) == asked


@pytest.mark.coffer_only
def test_an_authority_that_is_none_is_refused_before_somebody_logs_in(root, mount):
    root.write(f"{mount}/config", jwks_url="https://127.0.0.1:1/", jwks_ca_pem="/etc/ssl/ca.pem", skip_jwks_validation=True).refused(
        400, "invalid jwks_ca_pem: it has no certificate in PEM")


@pytest.mark.coffer_only
def test_several_services_can_tell_keys_and_one_that_is_away_keeps_nobody_out(server, root, mount, issuer):
    """As several clusters do; Terraform's provider calls it jwks_pairs."""
    ours, theirs, other = new_key(), new_key("RS256"), Service({})
    issuer.answers["/keys"], other.answers["/keys"] = (KeySet([key]).as_dict(private=False) for key in (ours, theirs))
    pairs = [{"jwks_url": f"{issuer.url}/keys"}, {"jwks_url": f"{other.url}/keys", "jwks_ca_pem": ""}]
    make_role(root, mount)
    for written in (pairs, json.dumps(pairs)):
        root.write(f"{mount}/config", jwks_pairs=written).ok(204)
        login(server, mount, signed(ours)).ok(200)
        login(server, mount, signed(theirs, "RS256")).ok(200)
        login(server, mount, signed(new_key())).refused(400, "no known key")
    assert [pair["jwks_url"] for pair in root.read(f"{mount}/config").ok(200).data["jwks_pairs"]] == [pair["jwks_url"] for pair in pairs]
    other.close()
    pairs[1]["jwks_url"] += "?never-asked"
    root.write(f"{mount}/config", jwks_pairs=pairs).refused(400, "error checking jwks URL")
    root.write(f"{mount}/config", jwks_pairs=pairs, skip_jwks_validation=True).ok(200)
    login(server, mount, signed(ours)).ok(200)
    login(server, mount, signed(theirs, "RS256")).refused(400, "no known key")


@pytest.mark.parametrize("pairs, why", [("x", "must be a list"), ({"jwks_url": "x"}, "must be a list"), (["x"], "must be an object"),
                                        ([{"jwks_url": "http://a", "jwks_ca_pem": "b"}], "invalid jwks_ca_pem of http://a"), ([], "exactly one of")])
@pytest.mark.coffer_only
def test_what_is_no_list_of_services_is_refused(root, mount, pairs, why):
    root.write(f"{mount}/config", jwks_pairs=pairs).refused(400, why)


def test_an_issuer_that_calls_itself_otherwise_is_not_believed(root, mount, issuer):
    issuer.answers["/.well-known/openid-configuration"]["issuer"] = "https://somebody.else"
    root.write(f"{mount}/config", oidc_discovery_url=issuer.url).refused(400, "issuer did not match")


# ---- Groups ----

def test_a_group_s_policies_come_and_go_with_what_a_login_says(server, root, mount, unique):
    key = new_key()
    root.write(f"{mount}/config", jwt_validation_pubkeys=pem(key)).ok(204)
    make_role(root, mount, groups_claim="groups")
    accessor = root.read("sys/auth").data[f"{unique}/"]["accessor"]
    group = root.write("identity/group", name=unique, type="external", policies="of-ops").ok(200).data["id"]
    root.write("identity/group-alias", name="ops", mount_accessor=accessor, canonical_id=group).ok(200)
    inner = root.write("identity/group", name=f"{unique}-own", policies="own").ok(200).data["id"]

    first = login(server, mount, signed(key, groups=["dev"])).ok(200).auth
    root.write(f"identity/group/id/{inner}", member_entity_ids=first["entity_id"]).ok(204)
    assert login(server, mount, signed(key, groups=["dev", "ops"])).ok(200).auth["identity_policies"] == ["of-ops", "own"]
    seen = server.client(first["client_token"]).read("auth/token/lookup-self").ok(200).data
    assert seen["identity_policies"] == ["of-ops", "own"], "it is somebody's, not a token's"
    assert login(server, mount, signed(key, groups="dev")).ok(200).auth["identity_policies"] == ["own"]


def test_a_group_without_its_alias_is_left_at_the_next_login(server, root, mount, unique):
    key = new_key()
    root.write(f"{mount}/config", jwt_validation_pubkeys=pem(key)).ok(204)
    make_role(root, mount, groups_claim="groups")
    accessor = root.read("sys/auth").data[f"{unique}/"]["accessor"]
    group = root.write("identity/group", name=unique, type="external", policies="of-ops").ok(200).data["id"]
    alias = root.write("identity/group-alias", name="ops", mount_accessor=accessor, canonical_id=group).ok(200).data["id"]
    assert login(server, mount, signed(key, groups=["ops"])).ok(200).auth["identity_policies"] == ["of-ops"]
    root.delete(f"identity/group-alias/id/{alias}").ok(204)
    assert not login(server, mount, signed(key, groups=["ops"])).ok(200).auth.get("identity_policies")


@pytest.mark.coffer_only
@pytest.mark.parametrize("groups", [None, [], ["", "ops"]])
def test_who_is_in_no_group_logs_in_without_one(server, root, mount, groups):
    """Many providers leave the claim out then."""
    key = new_key()
    root.write(f"{mount}/config", jwt_validation_pubkeys=pem(key)).ok(204)
    make_role(root, mount, groups_claim="groups")
    login(server, mount, signed(key, groups=groups)).ok(200)
    login(server, mount, signed(key, groups={"ops": True})).refused(400, "groups")


@pytest.mark.parametrize("provider, groups", [("ibmisam", "dev ops"), ("secureauth", "dev,ops")])
def test_groups_that_a_provider_sends_as_one_text_are_several(server, root, mount, unique, provider, groups):
    key = new_key()
    root.write(f"{mount}/config", jwt_validation_pubkeys=pem(key), provider_config={"provider": provider}).ok(204)
    make_role(root, mount, groups_claim="groups", bound_claims={"groups": "dev"})
    accessor = root.read("sys/auth").data[f"{unique}/"]["accessor"]
    group = root.write("identity/group", name=unique, type="external", policies="of-ops").ok(200).data["id"]
    root.write("identity/group-alias", name="ops", mount_accessor=accessor, canonical_id=group).ok(200)
    assert login(server, mount, signed(key, groups=groups)).ok(200).auth["identity_policies"] == ["of-ops"]


@pytest.mark.coffer_only
@pytest.mark.parametrize("config", [{"provider": "none"}, {"fetch_groups": True}, {"provider": "azure", "x": "y"}])
def test_a_provider_that_is_not_known_is_refused(root, mount, config):
    root.write(f"{mount}/config", jwt_validation_pubkeys=pem(new_key()), provider_config=config).refused(400, "invalid provider_config")


@pytest.mark.coffer_only
def test_a_claim_that_is_no_text_becomes_metadata_as_it_is_written(server, root, mount):
    key = new_key()
    root.write(f"{mount}/config", jwt_validation_pubkeys=pem(key)).ok(204)
    make_role(root, mount, claim_mappings={"email_verified": "verified", "level": "level", "team": "team"})
    auth = login(server, mount, signed(key, email_verified=True, level=5, team="web")).ok(200).auth
    assert auth["metadata"] == {"verified": "true", "level": "5", "team": "web", "role": "r"}
    login(server, mount, signed(key, team=["web"])).refused(400, "team")


@pytest.mark.coffer_only
def test_an_older_token_s_renewal_does_not_undo_what_a_newer_login_says_of_groups(server, root, mount, unique):
    key = new_key()
    root.write(f"{mount}/config", jwt_validation_pubkeys=pem(key)).ok(204)
    make_role(root, mount, groups_claim="groups")
    accessor = root.read("sys/auth").data[f"{unique}/"]["accessor"]
    for name in ("old", "new"):
        group = root.write("identity/group", name=f"{unique}-{name}", type="external", policies=f"of-{name}").ok(200).data["id"]
        root.write("identity/group-alias", name=name, mount_accessor=accessor, canonical_id=group).ok(200)
    before = server.client(login(server, mount, signed(key, groups=["old"])).ok(200).auth["client_token"])
    now = server.client(login(server, mount, signed(key, groups=["new"])).ok(200).auth["client_token"])
    before.write("auth/token/renew-self").ok(200)
    for client in (before, now):
        assert client.read("auth/token/lookup-self").ok(200).data["identity_policies"] == ["of-new"]


@pytest.mark.coffer_only
@pytest.mark.parametrize("way", ["disabled", "told of elsewhere"])
def test_nobody_stays_in_a_group_of_a_mount_that_can_say_nothing_of_him(server, root, mount, unique, way):
    key = new_key()
    root.write(f"{mount}/config", jwt_validation_pubkeys=pem(key)).ok(204)
    make_role(root, mount, groups_claim="groups")
    root.write(f"sys/auth/{unique}-up", type="userpass").ok(204)
    root.write(f"auth/{unique}-up/users/ann", password="pw").ok(204)
    root.write(f"sys/auth/{unique}-other", type="jwt").ok(204)
    accessors = {path: row["accessor"] for path, row in root.read("sys/auth").data.items()}
    group = root.write("identity/group", name=unique, type="external", policies="of-ops").ok(200).data["id"]
    alias = {"name": "ops", "mount_accessor": accessors[f"{unique}/"], "canonical_id": group}
    alias_id = root.write("identity/group-alias", **alias).ok(200).data["id"]
    entity = login(server, mount, signed(key, groups=["ops"])).ok(200).auth["entity_id"]
    root.write("identity/entity-alias", name="ann", mount_accessor=accessors[f"{unique}-up/"], canonical_id=entity).ok(200)

    def policies():
        auth = server.client().write(f"auth/{unique}-up/login/ann", password="pw").ok(200).auth
        assert auth["entity_id"] == entity
        return auth.get("identity_policies")
    assert policies() == ["of-ops"], "this method does not know the group, and says nothing of it"
    if way == "disabled":
        root.delete(f"sys/auth/{unique}").ok(204)
    else:
        root.write(f"identity/group-alias/id/{alias_id}", **alias | {"mount_accessor": accessors[f"{unique}-other/"]}).ok(200)
    assert not policies()


def test_who_is_in_a_thousand_groups_logs_in_all_the_same(server, root, mount):
    key = new_key()
    root.write(f"{mount}/config", jwt_validation_pubkeys=pem(key)).ok(204)
    make_role(root, mount, groups_claim="groups")
    login(server, mount, signed(key, groups=[f"/company/department/team-{number:04}" for number in range(1000)])).ok(200)


def test_a_token_is_renewed_though_its_entity_was_merged_into_another(server, root, mount):
    key = new_key()
    root.write(f"{mount}/config", jwt_validation_pubkeys=pem(key)).ok(204)
    make_role(root, mount, groups_claim="groups")
    auth = login(server, mount, signed(key, groups=["ops"])).ok(200).auth
    other = root.write("identity/entity").ok(200).data["id"]
    root.write("identity/entity/merge", from_entity_ids=[auth["entity_id"]], to_entity_id=other).ok(204)
    server.client(auth["client_token"]).write("auth/token/renew-self").ok(200)


# ---- What went wrong elsewhere ----

@pytest.mark.cve("N-017")
@pytest.mark.parametrize("said, fits", [(None, False), ("coffer", True), ("other", False), ("", False), ([], False), (["coffer"], True),
                                        (["other"], False), (["other", "coffer"], True), (7, False), ([["coffer"]], False)])
def test_a_token_is_for_whom_the_role_says_however_it_says_so(server, root, mount, said, fits):
    key = new_key()
    root.write(f"{mount}/config", jwt_validation_pubkeys=pem(key)).ok(204)
    make_role(root, mount)
    make_role(root, mount, "for-nobody", bound_audiences=[], bound_subject="ann")
    claims = {"sub": "ann", "iat": int(time.time())} | ({} if said is None else {"aud": said})
    token = jws.serialize_compact({"alg": "ES256"}, json.dumps(claims), key)
    assert login(server, mount, token).status == (200 if fits else 400)
    # Nobody was named: then only a token for nobody in particular will do.
    assert login(server, mount, token, "for-nobody").status == (200 if said in (None, []) else 400)


def part(data):
    return base64.urlsafe_b64encode(data if isinstance(data, bytes) else json.dumps(data).encode()).rstrip(b"=").decode()


@pytest.mark.cve("N-018")
def test_whatever_is_wrong_with_a_token_the_answer_is_the_same(server, root, mount):
    key = new_key("RS256")
    root.write(f"{mount}/config", jwt_validation_pubkeys=pem(key)).ok(204)
    make_role(root, mount)
    good = signed(key, "RS256")
    login(server, mount, good).ok(200)
    header, payload, signature = good.split(".")
    now, secretly = int(time.time()), f"{part({'alg': 'HS256'})}.{payload}"
    bad = {
        "not signed": f"{part({'alg': 'none'})}.{payload}.",
        "none, with a signature": f"{part({'alg': 'none'})}.{payload}.{signature}",
        "the public key as a secret": f"{secretly}.{part(hmac.digest(pem(key).encode(), secretly.encode(), 'sha256'))}",
        "a key from somewhere": signed(new_key("RS256"), "RS256", {"kid": "../../../dev/null"}),
        "a key of its own": signed(other := new_key("RS256"), "RS256", {"jwk": other.as_dict(private=False)}),
        "what must be understood": jws.serialize_compact({"alg": "RS256", "crit": ["b64"], "b64": True}, payload_of(payload), key),
        "said twice": jws.serialize_compact({"alg": "RS256"}, f'{{"sub":"bob","aud":"coffer","iat":{now},"sub":"ann"}}', key),
        "an end beyond all numbers": jws.serialize_compact({"alg": "RS256"}, f'{{"sub":"ann","aud":"coffer","exp":{2 ** 70}}}', key),
        "another payload": f"{header}.{part({'sub': 'root', 'aud': 'coffer', 'iat': now})}.{signature}",
        "two parts": f"{header}.{payload}",
        "four parts": f"{good}.{signature}",
        "no text": "." * 20000,
    }
    answers = {what: login(server, mount, token) for what, token in bad.items()}
    assert {what: (answer.status, *answer.errors) for what, answer in answers.items()} == dict.fromkeys(
        bad, (400, *login(server, mount, "x").errors))


def payload_of(text):
    return base64.urlsafe_b64decode(text + "==")


@pytest.mark.parametrize("times", [{"exp": -5}, {"exp": "soon"}, {"iat": 1e300}, {"iat": 4102444800}, {"nbf": 4102444800}, {"exp": 1}, {"iat": 1}])
def test_a_token_is_good_in_its_time_only(server, root, mount, times):
    key = new_key()
    root.write(f"{mount}/config", jwt_validation_pubkeys=pem(key)).ok(204)
    make_role(root, mount)
    token = jws.serialize_compact({"alg": "ES256"}, json.dumps({"sub": "ann", "aud": "coffer", "iat": int(time.time())} | times), key)
    login(server, mount, token).refused(400, "error validating token")


@pytest.mark.parametrize("name", ["SSL_CERT_FILE", "SSL_CERT_DIR"])
@pytest.mark.parametrize("proxy", [{}, {"https_proxy": "https://127.0.0.1:1", "no_proxy": "*"}], ids=["shared CAs", "CAs per call"])
def test_a_server_believes_the_authorities_that_its_environment_names(nodes, fake, authority, tmp_path, name, proxy):
    company = fake((200, {}, {"keys": []}), certificate=authority.issue("keys"))
    (tmp_path / "trusted").mkdir()
    place = tmp_path / "trusted" / "company.crt"
    place.write_text(authority.ca_file.read_text())
    node = nodes.node(env={name: str(place if name == "SSL_CERT_FILE" else place.parent), **proxy})
    node.start()
    node.ready()
    node.root.write("sys/auth/jwt", type="jwt").ok(204)
    node.root.write("auth/jwt/config", jwks_url=f"{company.address}/keys").ok(204)
    assert company.requests


# ---- Issuers that serve everybody ----

GITHUB = "https://token.actions.githubusercontent.com"


def trust(root, unique, key, **config):
    root.write(f"sys/auth/{unique}-ci", type="jwt").ok(204)
    root.write(f"auth/{unique}-ci/config", jwt_validation_pubkeys=pem(key), **config).ok(204)
    return f"auth/{unique}-ci"


@pytest.mark.coffer_only
@pytest.mark.parametrize("issuer", [GITHUB, "https://gitlab.com", "https://accounts.google.com", "accounts.google.com",
                                    "https://agent.buildkite.com", "https://app.terraform.io", "https://app.eu.terraform.io"])
def test_a_role_for_a_public_issuer_must_bind_more_than_an_audience(server, root, unique, issuer):
    key, role = new_key(), {"role_type": "jwt", "user_claim": "sub", "bound_audiences": "coffer"}
    mount = trust(root, unique, key, bound_issuer=issuer)
    for loose in {}, {"bound_claims": {}}, {"bound_subject": ""}, {"token_bound_cidrs": "127.0.0.0/8"}, {"bound_claims_type": "glob"}:
        root.write(f"{mount}/role/r", **role, **loose).refused(400, "bound_subject or bound_claims")
    for claims in {"aud": "coffer"}, {"iss": issuer}, {"/aud": "coffer", "/iss": issuer}, {"/aud/0": "coffer"}:
        root.write(f"{mount}/role/r", **role, bound_claims=claims).refused(400, "name an owner")
    for number, bound in enumerate([{"bound_subject": JOB}, {"bound_claims": {"iss": issuer, "sub": JOB}},
                                    {"bound_claims": {"sub": JOB}}, {"bound_claims": {"sub": "*"}, "bound_claims_type": "glob"}]):
        make_role(root, mount, f"r{number}", **bound)
        login(server, mount, signed(key, iss=issuer, sub=JOB), f"r{number}").ok(200)
    root.write(f"{mount}/role/r0", bound_subject="").refused(400, "bound_subject or bound_claims")


GITLAB, GOOGLE, BUILDKITE, TERRAFORM = "https://gitlab.com", "https://accounts.google.com", "https://agent.buildkite.com", "https://app.terraform.io"
# For each issuer: the claims that a stranger's token can fit, and those that it cannot.
BOUNDS: dict[str, tuple[list[dict[str, Any]], list[dict[str, Any]]]] = {
    GITHUB: ([{"ref": "refs/heads/main", "environment": "prod"}, {"actor": "ann"}, {"job_workflow_ref": "acme/ci/deploy.yml@main"},
              {"project_id": "74"}, {"repository": "*/shop"}, {"repository": "*"}, {"repository_owner": "acme*"}, {"sub": "repo:acme*"},
              {"sub": "repo:*:ref:refs/heads/main"}, {"repository": ["acme/shop", "*/web"]}, {"sub": "environment:prod:*"},
              {"sub": "environment:prod:repository_owner:acme*"}, {"sub": [JOB, "environment:prod"]}, {"/sub/0": "ann"}],
             [{"repository_id": "74", "ref": "*"}, {"/repository_owner": "acme"}, {"repository": ["acme/*", "other/web-*"]},
              {"sub": "repo:acme/*:environment:prod"}, {"sub": "repo:acme@*"}, {"sub": "repository_owner_id:65:*"},
              {"repository": "*/shop", "repository_owner_id": "65"}, {"sub": "*", "ref": "refs/heads/main"}]),
    GITLAB: ([{"ref_protected": "true"}, {"name": "Ann"}, {"namespace_path": "acme*"}, {"groups": "*"}],
             [{"namespace_id": "72"}, {"project_path": "acme/*"}, {"groups_direct": ["acme", "acme/*"]},
              {"https://gitlab.org/claims/groups/owner": "acme"}]),
    GOOGLE: ([{"email_verified": "true"}, {"groups": "staff"}, {"hd": "*"}, {"hd": "*.com"}, {"email": "*example.com"}, {"email": "ann@*"},
              {"/google/compute_engine/zone": "europe-north1-a"}],
             [{"hd": "example.com"}, {"email": "*@example.com"}, {"hd": "*.example.com"}, {"/google/compute_engine/project_id": "shop"}]),
    BUILDKITE: ([{"pipeline_slug": "shop"}, {"sub": "organization:*:pipeline:shop:*"}],
                [{"organization_slug": "acme"}, {"sub": "organization:acme:pipeline:*"}]),
    TERRAFORM: ([{"terraform_workspace_name": "prod"}, {"terraform_workspace_id": "ws-*"}],
                [{"terraform_organization_name": "acme"}, {"sub": "organization:acme:project:*:workspace:prod:run_phase:*"}]),
}


@pytest.mark.coffer_only
@pytest.mark.parametrize("kind", ["jwt", "oidc"])
@pytest.mark.parametrize("issuer", BOUNDS)
def test_a_role_for_a_public_issuer_is_written_only_if_it_names_an_owner(root: Client, unique: str, issuer: str, kind: str) -> None:
    mount, (loose, tight) = trust(root, unique, new_key(), bound_issuer=issuer), BOUNDS[issuer]
    role = {"role_type": kind, "user_claim": "sub", "bound_claims_type": "glob", "allowed_redirect_uris": "http://localhost:8250/oidc/callback"}
    for claims in loose:
        root.write(f"{mount}/role/r", **role, bound_claims=claims).refused(400, "name an owner")
    for claims in tight:
        root.write(f"{mount}/role/r", **role, bound_claims=claims).ok(204)


@pytest.mark.coffer_only
def test_a_github_subject_counts_only_if_one_of_its_pairs_names_an_owner(root: Client, unique: str) -> None:
    mount, role = trust(root, unique, new_key(), bound_issuer=GITHUB), {"role_type": "jwt", "user_claim": "sub"}
    loose = ["environment:prod", "ref:refs/heads/main", "pull_request", "actor:ann", "job_workflow_ref:acme/ci/deploy.yml@main", "myrepo:acme/shop",
             "environment:enterprise", "environment:repo", "environment:pull_request"]
    tight = ["repo:acme/shop", "repository_owner:acme", "repository_id:74"]
    for count in 1, 2:
        for pairs in itertools.permutations(loose + tight, count):
            subject = ":".join(pairs)
            for bound in {"bound_subject": subject}, {"bound_claims": {"sub": subject}}, {"bound_claims": {"sub": f"{subject}/*"}, "bound_claims_type": "glob"}:
                answer = root.write(f"{mount}/role/r", **role | {"bound_subject": "", "bound_claims": {}, "bound_claims_type": "string"} | bound)
                assert answer.status == (204 if set(pairs) & set(tight) else 400), bound


@pytest.mark.coffer_only
def test_a_role_that_binds_only_a_branch_admits_no_job_of_a_public_issuer(server: Node, root: Client, unique: str) -> None:
    key = new_key()
    mount, job = trust(root, unique, key), signed(key, iss=GITHUB, ref="refs/heads/main", repository_id="74")
    make_role(root, mount, bound_claims={"ref": "refs/heads/main"})
    login(server, mount, job).refused(400, "name an owner")
    make_role(root, mount, bound_claims={"ref": "refs/heads/main", "repository_id": "74"})
    login(server, mount, job).ok(200)


@pytest.mark.coffer_only
def test_a_role_that_was_written_before_the_issuer_was_known_admits_and_renews_nobody(server, root, unique):
    key = new_key()
    mount = trust(root, unique, key)
    make_role(root, mount, bound_subject=JOB)
    earlier = server.client(login(server, mount, signed(key, iss=GITHUB, sub=JOB)).ok(200).auth["client_token"])
    make_role(root, mount, bound_subject="")
    login(server, mount, signed(key, iss=GITHUB)).refused(400, "bound_subject or bound_claims")
    earlier.write("auth/token/renew-self").refused(400, "bound_subject or bound_claims")


@pytest.mark.parametrize("issuer", [f"{GITHUB}/my-enterprise", "https://gitlab.com.example.com", "https://gitlab.example.com", "https://nomad.example.com"])
def test_an_audience_is_enough_for_a_private_issuer(server, root, unique, issuer):
    key = new_key()
    mount = trust(root, unique, key, bound_issuer=issuer)
    make_role(root, mount)
    login(server, mount, signed(key, iss=issuer)).ok(200)
