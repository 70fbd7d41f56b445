# SPDX-License-Identifier: Apache-2.0
"""A write of one setting keeps the others, and an empty value clears it.

The routes and their fields come from the OpenAPI document. Each route that may hold settings must be listed in settings_cases.py,
either with a case, which is then tested field by field, or with the reason why the rule does not apply.
"""
import base64
import json
import re
from collections.abc import Iterator
from urllib.parse import parse_qs, urlsplit

import pytest
from server.core.settings_cases import CASES, NO_SETTINGS, PARTS, REPLACED, Fields, World, fields_of
from server.core.settings_walk import Values, Walk

from lib import slapd
from lib.aws_secrets import TRUST
from lib.databases import require
from lib.kubernetes import Cluster
from lib.moto import ALLOW_ALL
from lib.node import Node
from lib.oidc import begin, finish, make_role
from lib.process import wait_for

pytestmark = pytest.mark.coffer_only


@pytest.fixture(scope="module")
def world(server: Node, tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest) -> Iterator[World]:
    made = World(server, tmp_path_factory.mktemp("settings"), lambda: request.getfixturevalue("_moto"))
    yield made
    made.close()


@pytest.fixture(scope="module")
def routes(world: World) -> dict[str, Fields]:
    """Every route that takes two fields or more, and can be read back or is named like a configuration."""
    paths = world.root.read("sys/internal/specs/openapi").ok(200).json["paths"]
    return {path[1:]: fields_of(item) for path, item in paths.items()
            if "post" in item and len(fields_of(item)) > 1 and ("get" in item or re.search("config|tune", path))}


def test_every_route_with_settings_is_tried_or_listed_with_its_reason(routes: dict[str, Fields]) -> None:
    listed = [*REPLACED, *NO_SETTINGS, *PARTS]
    assert not [path for path in routes if path not in CASES and not any(re.fullmatch(one, path) for one in listed)]
    assert not [one for one in listed if not any(re.fullmatch(one, path) for path in routes)], "these routes are gone"


@pytest.mark.parametrize("route", CASES)
def test_a_write_of_one_setting_keeps_the_others_and_an_empty_value_clears_it(world: World, routes: dict[str, Fields],
                                                                              route: str) -> None:
    walk = Walk(world, route, routes[route])
    try:
        walk.set_each()
        walk.set_each()  # the second pass writes the first fields while the last ones are set too
        walk.clear_each()
    finally:
        walk.case.undo()
    assert not walk.faults, "\n".join(sorted(walk.faults))
    assert walk.changed, "no write had an effect, so nothing was shown"
    assert walk.hidden_secrets() <= set(walk.case.secrets), "a test below must show that these are kept"


# ---- Write-only secrets ----

def test_a_users_password_is_kept(world: World) -> None:
    world.root.write("auth/userpass/users/ann", password="secret").ok()
    world.root.write("auth/userpass/users/ann", token_ttl=600).ok()
    world.server.client().write("auth/userpass/login/ann", password="secret").ok(200)


def test_the_password_and_the_key_for_a_directory_are_kept(world: World) -> None:
    mount, (certificate, key) = world.fresh("ldap", "auth"), world.client_certificate()
    world.root.write(f"{mount}/config", **world.ldap_config(), certificate=world.certificate, starttls=True,
                     client_tls_cert=certificate, client_tls_key=key).ok()
    world.root.write(f"{mount}/config", token_ttl=600).ok()  # a certificate without its key would be refused
    world.server.client().write(f"{mount}/login/ann", password=slapd.PASSWORD).ok(200)


@pytest.mark.parametrize("is_one_pem", [True, False])
def test_the_password_and_the_key_for_a_database_are_kept(world: World, is_one_pem: bool) -> None:
    user, (certificate, key) = f"careful{is_one_pem:d}", world.client_certificate()
    require(world.postgresql, user, client_certificate=True)
    pems = {"tls_certificate_key": certificate + key} if is_one_pem else {"tls_certificate": certificate, "private_key": key}
    mount = world.engine("database", "config/db", {
        **world.database_config(), **pems, "username": user, "tls_ca": world.certificate,
        "connection_url": world.postgresql.url.replace("?sslmode=disable", "")})
    world.root.write(f"{mount}/config/db", allowed_roles="app", verify_connection=False).ok()
    world.root.write(f"{mount}/reset/db").ok()  # the reset connects with the stored credentials


def test_the_adopted_password_of_a_static_role_is_kept(world: World) -> None:
    mount = world.engine("database", "config/db", world.database_config())
    world.postgresql.do("CREATE ROLE adopted LOGIN PASSWORD 'present'")
    world.root.write(f"{mount}/static-roles/app", db_name="db", username="adopted", rotation_period="1h",
                     skip_import_rotation=True, password="present").ok()
    world.root.write(f"{mount}/static-roles/app", rotation_period="2h").ok()
    assert world.root.read(f"{mount}/static-creds/app").ok(200).data["password"] == "present"
    assert world.postgresql.may("adopted", "present")


def test_the_key_of_the_aws_engine_is_kept(world: World) -> None:
    mount = world.engine("aws", "config/root", world.moto.root_config())
    world.root.write(f"{mount}/config/root", max_retries=2).ok()
    assert world.root.read(f"{mount}/config/root").data["iam_endpoint"] == world.moto.url
    world.root.write(f"{mount}/roles/app", credential_type="iam_user", policy_document=ALLOW_ALL).ok()
    world.root.read(f"{mount}/creds/app").ok(200)


def test_the_key_of_the_aws_auth_method_is_kept(world: World) -> None:
    mount, aws = world.fresh("aws", "auth"), world.moto.root_config()
    world.root.write(f"{mount}/config/client", **{name: aws[name] for name in aws if name != "region"}).ok()
    world.root.write(f"{mount}/config/client", max_retries=2).ok()
    assert world.root.read(f"{mount}/config/client").data["iam_endpoint"] == world.moto.url
    arn = world.moto.iam.create_user(UserName="resolved")["User"]["Arn"]
    world.root.write(f"{mount}/role/app", bound_iam_principal_arn=arn).ok()  # writing the role asks IAM for the user's ID


def test_the_temporary_key_for_snapshots_in_s3_is_kept(world: World) -> None:
    moto, path = world.moto, "sys/storage/raft/snapshot-auto/config/s3"
    arn = moto.iam.create_role(RoleName="saver", AssumeRolePolicyDocument=json.dumps(TRUST))["Role"]["Arn"]
    moto.iam.put_role_policy(RoleName="saver", PolicyName="s3", PolicyDocument=ALLOW_ALL.replace("iam:*", "s3:*"))
    key = moto.client("sts", moto.access_key, moto.secret_key).assume_role(RoleArn=arn, RoleSessionName="saver")["Credentials"]
    s3 = moto.client("s3", key["AccessKeyId"], key["SecretAccessKey"], key["SessionToken"])
    s3.create_bucket(Bucket="backups")
    world.root.write(path, storage_type="aws-s3", aws_s3_bucket="backups", aws_s3_region="us-east-1", aws_s3_endpoint=moto.url,
                     aws_s3_force_path_style=True, path_prefix="before", interval="1h", aws_access_key_id=key["AccessKeyId"],
                     aws_secret_access_key=key["SecretAccessKey"], aws_session_token=key["SessionToken"]).ok()
    world.root.write(path, path_prefix="after", interval=1).ok()
    wait_for("a snapshot is saved", lambda: s3.list_objects_v2(Bucket="backups", Prefix="after")["KeyCount"])
    world.root.delete(path).ok()


def test_the_reviewers_token_is_kept_and_does_not_follow_to_another_cluster(world: World) -> None:
    mount, first, second = world.fresh("kubernetes", "auth"), world.own(Cluster()), world.own(Cluster())
    alone = {"disable_local_ca_jwt": True, "kubernetes_ca_cert": world.certificate}
    world.root.write(f"{mount}/config", kubernetes_host=first.url, token_reviewer_jwt="reviewer", **alone).ok()
    world.root.write(f"{mount}/role/web", bound_service_account_names="web", bound_service_account_namespaces="shop").ok()
    world.root.write(f"{mount}/config", issuer="https://issuer.test").ok()
    world.server.client().write(f"{mount}/login", role="web", jwt=first.token("web")).ok(200)
    world.root.write(f"{mount}/config", kubernetes_host=second.url, **alone).ok()
    token = second.token("web")
    world.server.client().write(f"{mount}/login", role="web", jwt=token).ok(200)
    assert (first.reviews[0][0], second.reviews[0][0]) == ("Bearer reviewer", f"Bearer {token}")


def test_an_oidc_clients_secret_is_kept_and_does_not_follow_to_another_provider(world: World) -> None:
    mount, provider, shown = world.fresh("oidc", "auth"), world.provider(), []
    provider.answers["/token"] = lambda request: (shown.append(request.headers["Authorization"]), (400, {}))[1]
    world.root.write(f"{mount}/config", oidc_discovery_url=provider.url, oidc_client_id="coffer", oidc_client_secret="secret").ok()
    make_role(world.root, mount)
    world.root.write(f"{mount}/config", default_role="staff").ok()
    world.root.write(f"{mount}/config", oidc_discovery_url=provider.url).ok()
    world.root.write(f"{mount}/config", oidc_discovery_url=world.provider().url).refused(400, "the stored secret is not sent")
    finish(world.server, mount, {"code": "a", "state": parse_qs(urlsplit(begin(world.server, mount)).query)["state"][0]})
    assert shown[0] == "Basic " + base64.b64encode(b"coffer:secret").decode()


# ---- Fields that replace others ----

def test_a_new_source_of_keys_replaces_the_former_and_keeps_the_bounds(world: World) -> None:
    path, url = f"{world.fresh('jwt', 'auth')}/config", world.provider().url
    sources = {"jwks_url": f"{url}/keys", "jwks_pairs": [{"jwks_url": f"{url}/keys", "jwks_ca_pem": ""}],
               "jwt_validation_pubkeys": [world.certificate.strip()], "oidc_discovery_url": url}
    world.root.write(path, oidc_discovery_url=url, oidc_client_id="coffer", oidc_client_secret="secret", bound_issuer=url).ok()
    for name, value in sources.items():
        world.root.write(path, **{name: value}).ok()
        world.root.write(path, default_role="web").ok()
        data = world.root.read(path).data
        assert {one: data[one] for one in sources if data.get(one)} == {name: value}
        assert (data["bound_issuer"], data["oidc_client_id"]) == (url, "")


@pytest.mark.parametrize("path, whole, setting", [
    ("ssh/roles/whole", {"key_type": "ca", "allow_user_certificates": True}, {"allowed_users": "root"}),
    ("auth/kubernetes/config", {"kubernetes_host": "https://127.0.0.1:1"}, {"issuer": "https://issuer.test"}),
    ("auth/kubernetes/role/whole", {"bound_service_account_names": "web", "bound_service_account_namespaces": "shop"},
     {"bound_service_account_namespace_selector": '{"matchLabels": {"team": "shop"}}'}),
    ("auth/ldap/users/whole", {"groups": "dev"}, {"policies": ["admin"]}),
    ("sys/quotas/rate-limit/whole", {"path": "auth/oidc/", "rate": 100}, {"role": "web"}),
])
def test_a_whole_definition_removes_what_it_leaves_out_as_terraform_expects(world: World, path: str, whole: Values,
                                                                            setting: Values) -> None:
    (name, value), = setting.items()
    world.root.request("POST", path, body={**whole, **setting}).ok()
    assert world.root.read(path).data[name] == value
    world.root.request("POST", path, body=whole).ok()
    assert not world.root.read(path).data[name]


@pytest.mark.parametrize("kind, limit", [("rate-limit", "rate"), ("lease-count", "max_leases")])
def test_raising_the_quota_of_a_mount_does_not_put_it_on_the_whole_server(world: World, kind: str, limit: str) -> None:
    mount, path = world.fresh("userpass", "auth"), f"sys/quotas/{kind}/raised"
    world.root.request("POST", path, body={"path": mount, limit: 1000}).ok(204)
    world.root.write(path, **{limit: 2000}).ok(204)
    data = world.root.read(path).data
    assert (data["path"], data[limit], data["inheritable"]) == (f"{mount}/", 2000, False)
