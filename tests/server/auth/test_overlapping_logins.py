# SPDX-License-Identifier: Apache-2.0
"""A template on alias metadata gives the values of the token's own login, whoever logs in later."""
import base64
import json
from typing import Any

import pytest

from lib import released
from lib.approvals import Office, controlled, held
from lib.authenticator import App
from lib.client import Client
from lib.jwt_auth import make_role, pem, signed
from lib.node import Node
from lib.overlapping_logins import KEY, PLACES, Jobs, folders
from lib.tenants import administrator

pytestmark = pytest.mark.coffer_only


@pytest.fixture(params=["jwt", "approle"])
def jobs(request: pytest.FixtureRequest, root: Client, unique: str) -> Jobs:
    return Jobs(administrator(root, unique), request.param)


def claims_of(token: str) -> dict[str, Any]:
    return json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))


def entity_of(client: Client) -> str:
    return client.read("auth/token/lookup-self").ok(200).data["entity_id"]


def test_each_token_reads_only_the_folder_of_its_login(jobs: Jobs) -> None:
    tokens = jobs.overlap()
    assert len({entity_of(token) for _, token in tokens}) == 1
    for place, token in tokens + tokens[::-1]:
        assert folders(token) == [place]


def test_a_login_without_the_value_neither_gets_nor_removes_that_of_another(jobs: Jobs) -> None:
    before, staging, after = jobs.login(None), jobs.login("staging"), jobs.login(None)
    assert folders(staging) == ["staging"]
    jobs.login("production")
    claiming = jobs.client(after.write("auth/token/create", meta={"place": "production"}))
    assert folders(before) == folders(after) == folders(claiming) == []


def test_a_token_keeps_its_values_when_it_is_renewed_wrapped_or_loses_its_parent(jobs: Jobs) -> None:
    wrapped = jobs.anonymous().request("POST", "auth/jobs/login", jobs.credentials("staging"), headers={"X-Vault-Wrap-TTL": "1m"})
    jobs.login("production")
    staging = jobs.client(jobs.admin.write("sys/wrapping/unwrap", token=wrapped.ok(200).json["wrap_info"]["token"]))
    staging.write("auth/token/renew-self").ok(200)
    jobs.admin.write("auth/token/roles/r", allowed_policies="job").ok()
    child = jobs.client(staging.write("auth/token/create/r"))
    assert folders(staging) == ["staging"]
    jobs.admin.write("auth/token/revoke-orphan", token=staging.token).ok()
    assert folders(child) == ["staging"]


def test_a_login_keeps_its_values_while_it_waits_for_a_second_factor(jobs: Jobs) -> None:
    entity = entity_of(jobs.login("production"))
    method = jobs.admin.write("identity/mfa/method/totp", method_name="app", issuer="Example", period=86400, qr_size=0).ok(200).data["method_id"]
    app = App(jobs.admin.write("identity/mfa/method/totp/admin-generate", method_id=method, entity_id=entity).ok(200).data["url"])
    jobs.admin.write("identity/mfa/login-enforcement/jobs", mfa_method_ids=method, auth_method_accessors=jobs.accessor).ok()
    waiting, _ = (jobs.anonymous().write("auth/jobs/login", **jobs.credentials(place)).ok(200).auth["mfa_requirement"] for place in PLACES)
    answer = jobs.anonymous().write("sys/mfa/validate", mfa_request_id=waiting["mfa_request_id"], mfa_payload={method: [app.code()]})
    assert folders(jobs.client(answer)) == ["staging"]


def test_a_held_request_is_judged_by_the_values_of_its_login(jobs: Jobs) -> None:
    bob = Office(jobs.admin).person("bob", groups="security")
    jobs.admin.write("sys/policies/acl/job", policy=controlled(f"kv/{jobs.template}/*")).ok()
    staging = jobs.login("staging")
    request = held(staging.read("kv/staging/db"))
    jobs.login("production")
    bob.approve(request).ok(200)
    assert staging.write("sys/wrapping/unwrap", token=request.token).ok(200).data == {"value": "staging"}


def test_another_login_does_not_move_a_templated_denial(jobs: Jobs) -> None:
    jobs.admin.write("sys/policies/acl/job", policy='path "kv/*" { capabilities = ["read"] }'
                     f'path "kv/{jobs.template}/*" {{ capabilities = ["deny"] }}').ok()
    staging, production = map(jobs.login, PLACES)
    assert (folders(staging), folders(production)) == (["production"], ["staging"])


def test_reports_on_a_token_use_its_login_and_those_on_an_entity_the_alias(jobs: Jobs) -> None:
    staging, _ = map(jobs.login, PLACES)
    about = staging.read("auth/token/lookup-self").ok(200).data
    for place in PLACES:
        path, is_own = f"kv/{place}/db", place == "staging"
        assert jobs.admin.write("sys/capabilities", token=staging.token, path=path).ok(200).data[path] == ["read" if is_own else "deny"]
        assert jobs.admin.write("sys/policies/explain", accessor=about["accessor"], path=path).ok(200).data["allowed"] == is_own
        assert jobs.admin.write("sys/policies/explain", entity_id=about["entity_id"], policies="job", path=path).ok(200).data["allowed"] != is_own


def test_a_token_from_another_mount_or_without_a_login_reads_the_alias(jobs: Jobs) -> None:
    entity = entity_of(jobs.login("staging"))
    jobs.admin.write("sys/auth/other", type="jwt").ok()
    jobs.admin.write("auth/other/config", jwt_validation_pubkeys=pem(KEY)).ok()
    make_role(jobs.admin, "auth/other", claim_mappings={"environment": "place"}, token_policies="job")
    jobs.admin.write("auth/token/roles/r", allowed_policies="job", allowed_entity_aliases="shop").ok()
    for mount in "other/", "token/":
        accessor = jobs.admin.read("sys/auth").ok(200).data[mount]["accessor"]
        jobs.admin.write("identity/entity-alias", name="shop", mount_accessor=accessor, canonical_id=entity).ok()
    other = jobs.client(jobs.anonymous().write("auth/other/login", role="r", jwt=signed(KEY, sub="shop", environment="production")))
    created = jobs.client(jobs.admin.write("auth/token/create/r", entity_alias="shop", meta={"place": "production"}))
    assert folders(other) == folders(created) == ["staging"]


def test_deleting_the_alias_takes_its_values_from_all_tokens(jobs: Jobs) -> None:
    staging = jobs.login("staging")
    assert folders(staging) == ["staging"]
    alias, = jobs.admin.read(f"identity/entity/id/{entity_of(staging)}").ok(200).data["aliases"]
    jobs.admin.delete(f"identity/entity-alias/id/{alias['id']}").ok()
    assert folders(staging) == []


def test_an_identity_token_names_the_login_that_asked_for_it(jobs: Jobs) -> None:
    jobs.admin.write("identity/oidc/key/k", allowed_client_ids="*", algorithm="ES256").ok()
    whole = jobs.template.replace(".place", "")
    jobs.admin.write("identity/oidc/role/r", key="k", template=f'{{"place": {jobs.template}, "all": {whole}}}').ok()
    for place, token in jobs.overlap():
        claims = claims_of(token.read("identity/oidc/token/r").ok(200).data["token"])
        assert claims["place"] == claims["all"]["place"] == place


def test_an_application_is_told_of_the_login_that_it_got_its_code_from(jobs: Jobs) -> None:
    provider, back = "identity/oidc/provider/default", "http://localhost/back"
    jobs.admin.write("identity/oidc/scope/place", template=f'{{"place": {jobs.template}}}').ok()
    jobs.admin.write(provider, scopes_supported="place").ok()
    jobs.admin.write("identity/oidc/client/wiki", redirect_uris=back, assignments="allow_all").ok()
    wiki = jobs.admin.read("identity/oidc/client/wiki").ok(200).data
    staging, _ = map(jobs.login, PLACES)
    code = staging.read(f"{provider}/authorize", scope="openid place", response_type="code", client_id=wiki["client_id"], redirect_uri=back).ok(200).json["code"]
    told = jobs.anonymous().write(f"{provider}/token", grant_type="authorization_code", code=code, redirect_uri=back,
                                  client_id=wiki["client_id"], client_secret=wiki["client_secret"]).ok(200).json
    assert claims_of(told["id_token"])["place"] == "staging"
    assert staging.within(staging.namespace, told["access_token"]).read(f"{provider}/userinfo").ok(200).json["place"] == "staging"


def test_a_certificate_has_only_the_name_of_the_login_that_asked_for_it(jobs: Jobs) -> None:
    jobs.admin.write("sys/mounts/engine", type="pki").ok()
    jobs.admin.write("engine/root/generate/internal", common_name="CA", key_type="ec", ttl="24h").ok(200)
    jobs.admin.write("engine/roles/r", allowed_domains=f"{jobs.template}.example.com", allowed_domains_template=True,
                     allow_bare_domains=True, key_type="ec", ttl="1h").ok()
    for place, token in jobs.overlap():
        assert [name for name in PLACES if token.write("engine/issue/r", common_name=f"{name}.example.com").ok(200, 400).data] == [place]


def test_a_batch_token_has_room_for_as_much_metadata_as_before(jobs: Jobs) -> None:
    jobs.set_role(token_type="batch")
    assert len(jobs.login(2400 * "a").token) > 3600


def test_a_token_of_the_previous_release_reads_the_alias(nodes: Any) -> None:
    node: Node = nodes.released(released.PREVIOUS)
    jobs = Jobs(node.root, "jwt")
    old = jobs.login("staging")
    node.upgrade()
    new = jobs.login("staging")
    assert folders(old) == ["staging"]
    jobs.login("production")
    assert (folders(old), folders(new)) == (["production"], ["staging"])


def test_until_all_nodes_know_a_logins_values_it_works_as_in_the_previous_release(nodes: Any) -> None:
    node: Node = nodes.node(env={"COFFER_TEST_FORMAT": str(released.FORMATS[released.PREVIOUS])})
    node.start()
    staging, _ = map(Jobs(node.ready().root, "jwt").login, PLACES)
    assert folders(staging) == ["production"]
