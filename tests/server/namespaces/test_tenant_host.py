# SPDX-License-Identifier: Apache-2.0
"""A namespace can use nothing on the server's host unless the configuration allows it.

tests/unit/base/host_access_test.c covers link-local and metadata addresses, without connecting to them.
"""
import base64
import json
import pathlib
import subprocess
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from lib import settings
from lib.certs import Authority
from lib.client import Answer, Client
from lib.databases import KINDS, PASSWORD, Database, MariaDB, PostgreSQL
from lib.node import Node
from lib.pod import TOKEN, PodApi
from lib.tenants import PRIVATE_PAGE, Recorder, account_jwt, administrator, below, create_sealable

pytestmark = [pytest.mark.coffer_only, pytest.mark.needs_root]

AWS_KEY = "AKIACANARY"
REVIEWS = "/apis/authentication.k8s.io/v1/tokenreviews"
RULES = """
namespace "*" { max_namespaces = 3 }
namespace "lent" {
  lend              = ["aws_identity", "pod_token", "files", "sockets", "environment", "loopback"]
  trusted_endpoints = ["TRUSTED"]
}
namespace "lent/plain" { lend = ["loopback"] }
namespace "lent/child" { allowed_auth_methods = [] }
namespace "closed" { denied_addresses = ["127.0.0.0/8", "::1"] }
namespace "unlent" { lend = [] }
namespace "narrow" {
  allowed_secrets_engines = ["kv"]
  allowed_auth_methods    = ["approle"]
}
"""


@pytest.fixture
def recorder() -> Iterator[Recorder]:
    with Recorder() as made:
        yield made


@pytest.fixture(scope="module")
def trusted() -> Iterator[Recorder]:
    with Recorder() as made:
        yield made


@pytest.fixture(scope="module")
def api(authority: Authority) -> Iterator[PodApi]:
    """The Kubernetes API of the pod's cluster. `tokens` records the tokens that it received."""
    made = PodApi(authority, {REVIEWS: lambda request: made.tokens.append(request.headers["Authorization"]) or (201, {})})
    made.tokens = []
    yield made
    made.close()


@pytest.fixture(scope="module")
def home(tmp_path_factory: pytest.TempPathFactory) -> pathlib.Path:
    folder = tmp_path_factory.mktemp("home")
    (folder / ".pg_service.conf").write_text("[platform]\npassword=canary-service\n")
    (folder / ".pgpass").write_text("*:*:*:*:canary-pgpass\n")
    (folder / ".pgpass").chmod(0o600)
    return folder


@pytest.fixture(scope="module")
def server(shared_nodes: Any, api: PodApi, home: pathlib.Path, trusted: Recorder) -> Node:
    env = {"HOME": str(home), "PGPASSWORD": "canary-variable", "PGOPTIONS": "-c canary=1", "AWS_ACCESS_KEY_ID": AWS_KEY,
           "AWS_SECRET_ACCESS_KEY": "canary", "AWS_SESSION_TOKEN": "canary-session", "AWS_EC2_METADATA_DISABLED": "true"}
    made = shared_nodes.node(config_extra=RULES.replace("TRUSTED", trusted.url), **api.pod(env))
    made.start()
    return made.ready()


@pytest.fixture
def tenant(root: Client, unique: str) -> Client:
    return administrator(root, unique)


@pytest.fixture(scope="module")
def lent(server: Node) -> Client:
    return administrator(server.root, "lent")


@pytest.fixture(scope="module")
def closed(server: Node) -> Client:
    return administrator(server.root, "closed")


# ---- AWS ----

def aws_user(client: Client, path: str, url: str, **config: object) -> Answer:
    client.write(f"sys/mounts/{path}", type="aws").ok(204)
    client.write(f"{path}/config/root", iam_endpoint=url, sts_endpoint=url, max_retries=0, **config).ok(204)
    client.write(f"{path}/roles/r", credential_type="iam_user", policy_arns="arn:aws:iam::aws:policy/ReadOnlyAccess").ok()
    return client.read(f"{path}/creds/r")


def aws_login(client: Client, path: str, url: str) -> Answer:
    client.write(f"sys/auth/{path}", type="aws").ok(204)
    client.write(f"auth/{path}/config/client", sts_endpoint=url).ok(204)
    client.write(f"auth/{path}/role/r", bound_iam_principal_arn="arn:aws:iam::123456789012:user/ann", resolve_aws_unique_ids=False).ok()
    headers = {"Authorization": ["AWS4-HMAC-SHA256 Credential=AKIA1/20260101/us-east-1/sts/aws4_request, SignedHeaders=host, Signature=0"]}
    parts = {"iam_request_url": "https://sts.amazonaws.com/", "iam_request_body": "Action=GetCallerIdentity&Version=2011-06-15",
             "iam_request_headers": json.dumps(headers)}
    return client.write(f"auth/{path}/login", role="r", iam_http_request_method="POST",
                        **{name: base64.b64encode(text.encode()).decode() for name, text in parts.items()})


def test_the_aws_engine_does_not_sign_with_the_servers_keys(tenant: Client, recorder: Recorder) -> None:
    aws_user(tenant, "aws", recorder.url).refused(400, 'lend = ["aws_identity"]')
    assert recorder.connections == 0


def test_the_aws_auth_method_does_not_sign_with_the_servers_keys(tenant: Client, recorder: Recorder) -> None:
    tenant.write("sys/auth/aws", type="aws").ok(204)
    tenant.write("auth/aws/config/client", iam_endpoint=recorder.url, sts_endpoint=recorder.url, max_retries=0).ok(204)
    tenant.write("auth/aws/role/r", bound_iam_principal_arn="arn:aws:iam::123456789012:user/ann").refused(400, "aws_identity")
    assert recorder.connections == 0


def test_a_lent_aws_identity_goes_to_trusted_endpoints_only(lent: Client, unique: str, recorder: Recorder, trusted: Recorder) -> None:
    aws_user(lent, f"{unique}-a", recorder.url).refused(400, "trusted_endpoints")
    aws_user(lent, f"{unique}-b", trusted.url, sts_fallback_endpoints=[recorder.url]).refused(400, "trusted_endpoints")
    assert recorder.connections == 0
    aws_user(lent, f"{unique}-c", trusted.url)
    assert AWS_KEY.encode() in trusted.received


def test_the_root_namespace_keeps_the_servers_aws_identity(root: Client, unique: str, recorder: Recorder) -> None:
    aws_user(root, unique, recorder.url)
    assert AWS_KEY.encode() in recorder.received


def test_a_page_that_is_not_from_sts_is_not_repeated(tenant: Client, recorder: Recorder) -> None:
    assert PRIVATE_PAGE not in aws_login(tenant, "aws", recorder.url).refused(400, "received error code 403").errors[0]


# ---- Kubernetes ----

def kubernetes_login(client: Client, path: str, url: str, **config: object) -> Answer:
    client.write(f"sys/auth/{path}", type="kubernetes").ok(204)
    client.write(f"auth/{path}/config", kubernetes_host=url, **config).ok(204)
    client.write(f"auth/{path}/role/r", bound_service_account_names="web", bound_service_account_namespaces="shop").ok(204)
    return client.write(f"auth/{path}/login", role="r", jwt=account_jwt())


def test_the_pods_token_is_not_sent_to_a_tenant(tenant: Client, recorder: Recorder) -> None:
    kubernetes_login(tenant, "k", recorder.url).refused(400, 'lend = ["pod_token"]')
    assert recorder.connections == 0
    kubernetes_login(tenant, "own", recorder.url, token_reviewer_jwt="own")
    assert b"Bearer own" in recorder.received


def test_a_lent_pod_token_goes_to_the_pods_api_only(lent: Client, unique: str, recorder: Recorder, api: PodApi) -> None:
    kubernetes_login(lent, f"{unique}-a", recorder.url).refused(400, "trusted_endpoints")
    assert recorder.connections == 0
    kubernetes_login(lent, f"{unique}-b", api.url.replace("http:", "https:"))
    assert api.tokens == [f"Bearer {TOKEN}"]


# ---- Databases ----

def connect(client: Client, path: str, url: str, plugin: str = PostgreSQL.plugin, **config: object) -> Answer:
    client.write(f"sys/mounts/{path}", type="database").ok(204)
    return client.write(f"{path}/config/c", plugin_name=plugin, connection_url=url, allowed_roles="*", **config)


def test_libpq_takes_nothing_from_the_environment_or_the_home_directory(tenant: Client, recorder: Recorder) -> None:
    connect(tenant, "a", f"host=127.0.0.1 port={recorder.port} user=ann").refused(400)
    connect(tenant, "b", f"host=127.0.0.1 port={recorder.port} user=bob password='' passfile=''").refused(400)
    connect(tenant, "c", f"host=127.0.0.1 port={recorder.port} user=eve password=''").refused(400)
    assert b"ann" in recorder.received and b"eve" in recorder.received
    assert b"canary" not in recorder.received


@pytest.mark.parametrize(("words", "resource"), [
    ("passfile=HOME/.pgpass password=''", "files"), ("sslcert=HOME/c sslkey=HOME/k", "files"), ("sslrootcert=HOME/ca", "files"),
    ("service=platform", "environment"), ("gssencmode=require", "environment"),
    ("host=HOME", "sockets"), ("host=@abstract", "sockets"), ("host=''", "sockets"), ("host=,HOME", "sockets")])
def test_a_connection_string_names_nothing_of_the_machine(tenant: Client, recorder: Recorder, home: pathlib.Path, words: str,
                                                          resource: str) -> None:
    url = f"host=127.0.0.1 port={recorder.port} user=ann {words.replace('HOME', str(home))}"
    connect(tenant, "db", url).refused(400, f'lend = ["{resource}"]')
    assert recorder.connections == 0


def test_parameters_are_checked_after_the_username_is_filled_in(tenant: Client, recorder: Recorder, home: pathlib.Path) -> None:
    connect(tenant, "db", f"host=127.0.0.1 port={recorder.port} password='' user={{{{username}}}}", disable_escaping=True,
            username=f"ann passfile={home}/.pgpass").refused(400, 'lend = ["files"]')


def test_what_is_lent_can_be_used_and_is_inherited_unless_a_nearer_block_says_otherwise(lent: Client, unique: str,
                                                                                        recorder: Recorder) -> None:
    url = f"host=127.0.0.1 port={recorder.port} user=ann service=platform"
    connect(administrator(lent, "plain"), unique, url).refused(400, 'lend = ["environment"]')
    connect(administrator(lent, "child"), unique, url).refused(400)
    assert b"canary-service" in recorder.received


def test_no_namespace_can_have_libpq_load_an_engine(root: Client, unique: str, recorder: Recorder) -> None:
    connect(root, unique, f"host=127.0.0.1 port={recorder.port} sslkey=/nowhere/l.so:k").refused(400, "without a colon")


def test_no_namespace_can_give_libmariadb_options_as_a_host(root: Client, unique: str, recorder: Recorder) -> None:
    connect(root, unique, f"a:b@tcp(host=127.0.0.1;port={recorder.port};local_infile=1:{recorder.port})/", MariaDB.plugin).refused(400)
    assert recorder.connections == 0


def test_mysql_uses_no_socket(tenant: Client, home: pathlib.Path) -> None:
    connect(tenant, "db", f"ann:x@unix({home}/socket)/", MariaDB.plugin).refused(400, 'lend = ["sockets"]')


@pytest.fixture(scope="module", params=KINDS, ids=lambda kind: kind.kind)
def database(request: pytest.FixtureRequest, authority: Authority) -> Iterator[Database]:
    """A database whose certificate is valid for localhost, but not for its IP address."""
    made = request.param(authority, "192.0.2.1")
    yield made
    made.close()


def test_a_tenant_reaches_its_database_by_name_and_the_certificate_is_checked_for_that_name(
        tenant: Client, database: Database, authority: Authority) -> None:
    url = database.url.replace("?sslmode=disable", "")
    config = {"username": "admin", "password": PASSWORD, "tls_ca": authority.ca_file.read_text()}
    connect(tenant, "address", url, database.plugin, **config).refused(400)
    connect(tenant, "db", url.replace("127.0.0.1", "localhost"), database.plugin, **config).ok()
    tenant.write("db/roles/r", db_name="c", creation_statements=database.creation).ok()
    lease = tenant.read("db/creds/r").ok(200)
    assert database.users() == [lease.data["username"]]
    tenant.write("sys/leases/revoke", lease_id=lease.lease_id).ok(204)
    assert database.users() == []


def test_a_tenant_may_list_several_postgresql_hosts(tenant: Client, recorder: Recorder) -> None:
    connect(tenant, "db", f"postgresql://ann:own@localhost:{settings.free_port()},localhost:{recorder.port}/db").refused(400)
    assert b"own" in recorder.received


# ---- Addresses ----

def jwt_config(client: Client, path: str, url: str) -> Answer:
    client.write(f"sys/auth/{path}", type="jwt").ok(204)
    return client.write(f"auth/{path}/config", oidc_discovery_url=url)


def ldap_login(client: Client, path: str, url: str) -> Answer:
    client.write(f"sys/auth/{path}", type="ldap").ok(204)
    client.write(f"auth/{path}/config", url=url.replace("http:", "ldap:"), userdn="dc=x").ok()
    return client.write(f"auth/{path}/login/ann", password="x")


CALLERS: dict[str, Callable[[Client, str, str], Answer]] = {
    "aws": lambda client, path, url: aws_user(client, path, url, access_key="AKIA1", secret_key="s"),
    "aws-login": aws_login,
    "jwt": jwt_config,
    "kubernetes": lambda client, path, url: kubernetes_login(client, path, url, token_reviewer_jwt="own"),
    "ldap": ldap_login,
    "postgresql": lambda client, path, url: connect(client, path, url.replace("http://", "postgresql://a:b@")),
    "mysql": lambda client, path, url: connect(client, path, f"a:b@tcp({url.removeprefix('http://')})/", MariaDB.plugin),
}


@pytest.mark.parametrize("caller", CALLERS)
def test_no_mount_connects_to_a_denied_address(closed: Client, tenant: Client, unique: str, recorder: Recorder, caller: str) -> None:
    for n, host in enumerate(["127.0.0.1", "localhost"]):
        answer = CALLERS[caller](closed, f"{unique}-{n}", f"http://{host}:{recorder.port}")
        assert answer.status in (400, 502) and recorder.connections == 0, answer
        assert "denied_addresses" in answer.errors[0]
    CALLERS[caller](tenant, unique, recorder.url)
    assert recorder.connections > 0


@pytest.fixture(scope="module")
def unlent(server: Node) -> Client:
    return administrator(server.root, "unlent")


@pytest.mark.parametrize("caller", CALLERS)
def test_no_mount_connects_to_loopback_unless_it_is_lent(unlent: Client, unique: str, recorder: Recorder, caller: str) -> None:
    for n, host in enumerate(["127.0.0.1", "localhost"]):
        answer = CALLERS[caller](unlent, f"{unique}-{n}", f"http://{host}:{recorder.port}")
        assert answer.status in (400, 502) and recorder.connections == 0, answer
        assert 'lend = ["loopback"]' in answer.errors[0]


# ---- Types of mounts, and numbers of namespaces ----

def test_only_the_allowed_types_are_enabled_or_moved_there(root: Client) -> None:
    narrow = administrator(root, "narrow")
    for inside in narrow, administrator(narrow, "child"):
        inside.write("sys/mounts/kv", type="kv-v2").ok(204)
        inside.write("sys/auth/approle", type="approle").ok(204)
        inside.write("sys/mounts/db", type="database").refused(400, "allowed_secrets_engines")
        inside.write("sys/mounts/db", type="plugin", plugin_name="database").refused(400, "allowed_secrets_engines")
        inside.write("sys/auth/ldap", type="ldap").refused(400, "allowed_auth_methods")
    root.write("sys/mounts/moved", type="transit").ok(204)
    root.write("sys/remount", **{"from": "moved", "to": "narrow/moved"}).refused(400, "allowed_secrets_engines")
    root.list("moved/keys").refused(404)


def test_the_limit_on_namespaces_counts_those_in_sealed_ones(tenant: Client, root: Client, unique: str) -> None:
    create_sealable(tenant, "s")
    create_sealable(below(tenant, "s"), "inner")
    below(tenant, "s/inner").write("sys/namespaces/deep").ok(200)
    below(tenant, "s").write("sys/namespaces/more").refused(400, "max_namespaces")
    tenant.write("sys/namespaces/s/seal").ok()
    tenant.write("sys/namespaces/more").refused(400, "at most 3 namespaces")
    administrator(root, f"{unique}-other").write("sys/namespaces/more").ok(200)


@pytest.mark.parametrize(("block", "error"), [
    ('namespace "a" { denied_adresses = ["10.0.0.0/8"] }', "no such setting"), ('namespace "a" { lend = ["all"] }', "is none of"),
    ('namespace "a" { allowed_addresses = ["db"] }', "neither an address"), ('namespace "a" { lend = "files" }', "list of strings"),
    ('namespace "a" { max_namespaces = -1 }', "0 or more"), ('namespace "a/*" { lend = [] }', "write it as")])
def test_a_server_does_not_start_with_a_rule_that_it_cannot_apply(nodes: Any, block: str, error: str) -> None:
    node = nodes.node(config_extra=block)
    node.config_file.write_text(node.config())
    done = subprocess.run([node.binary, "operator", "validate-config", f"-config={node.config_file}"], capture_output=True, text=True,
                          check=False)
    assert done.returncode != 0 and error in done.stdout + done.stderr
