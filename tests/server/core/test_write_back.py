# SPDX-License-Identifier: Apache-2.0
"""Writing back what was read changes no stored record, and so no behaviour. lib/write_back.py lists the exceptions."""
import contextlib
import pathlib
import re
from typing import Any
from urllib.parse import parse_qsl, urlsplit

import pytest
from server.core.settings_cases import CASES, World, fields_of
from server.core.settings_walk import Walk

from lib import import_data, jwt_auth, oidc, slapd
from lib.client import Client
from lib.importing import report_of, run_import, save, started
from lib.key_devices import Kms
from lib.kubernetes import Cluster
from lib.node import Bao, Node
from lib.write_back import RAW, WriteBack, routes_of

pytestmark = pytest.mark.coffer_only

# Objects for the routes that have no case in settings_cases.py.
MORE = {
    "auth/github/map/teams/a": {"value": "dev"},
    "auth/github/map/users/a": {"value": "dev"},
    "auth/ldap/groups/a": {"policies": "dev"},
    "auth/ldap/users/a": {"policies": "dev", "groups": "a"},
    "auth/oidc/role/a": {"user_claim": "sub", "allowed_redirect_uris": oidc.BACK, "groups_claim": "groups"},
    "pki/root/generate/internal": {"common_name": "root", "key_type": "ec"},
    "pki/roles/a": {"allowed_domains": "a.test"},
    "ssh/config/ca": {"key_type": "ed25519"},
    "ssh/roles/otp": {"key_type": "otp", "default_user": "ann"},
    "ssh/config/zeroaddress": {"roles": "otp"},
    "sys/config/auditing/request-headers/X-A": {"hmac": True},
    "sys/config/ui/headers/X-A": {"values": ["a"]},
    "sys/policies/acl/a": {"policy": 'path "a" { capabilities = ["read"] }', "ttl": "8h"},
    "sys/policies/password/a": {"policy": 'length = 12\nrule "charset" { charset = "abcdef" }'},
}


@pytest.mark.parametrize("is_filled", [False, pytest.param(True, marks=pytest.mark.exhaustive)], ids=["defaults", "every field"])
def test_writing_back_any_object_changes_no_record(nodes: Any, tmp_path: pathlib.Path, request: pytest.FixtureRequest, is_filled: bool) -> None:
    node = started(nodes.node(config_extra=RAW))
    with contextlib.closing(World(node, tmp_path, lambda: request.getfixturevalue("_moto"))) as world:
        routes, paths = routes_of(node.root), node.root.read("sys/internal/specs/openapi").ok(200).json["paths"]
        for path, body in {**MORE, "auth/oidc/config": {"jwt_validation_pubkeys": world.certificate}}.items():
            node.root.write(path, **body).ok()
        kms = Kms(tmp_path)
        request.addfinalizer(kms.close)
        node.root.write("sys/external-keys/configs/a", **kms.config).ok()
        node.root.write("sys/external-keys/configs/a/keys/a", **kms.new_key()).ok()
        walks = [Walk(world, route, fields_of(paths[f"/{route}"])) for route in CASES]
        for walk in walks if is_filled else []:
            walk.set_each()
        result = WriteBack(node.root)
    result.check()
    tried = {re.sub(r"-\d+/", "/", route) for route in result.tried}  # some cases have mounts of their own
    assert set(routes) - tried == set(), "these routes need an object in MORE"


def fill_oidc(root: Client, provider: oidc.Liar) -> None:
    root.write("sys/auth/oidc", type="oidc").ok()
    root.write("auth/oidc/config", oidc_discovery_url=provider.url, oidc_client_id=oidc.CLIENT_ID, oidc_client_secret=oidc.SECRET).ok()
    oidc.make_role(root, "auth/oidc", groups_claim="groups")
    jwt_auth.make_role(root, "auth/oidc", policies="dev", ttl="1h")


def test_writing_back_an_imported_object_changes_no_record(nodes: Any) -> None:
    bao, node, provider = started(nodes.node(cls=Bao)), started(nodes.node(config_extra=RAW)), oidc.Liar()
    with contextlib.closing(provider.service):
        import_data.fill(bao)
        import_data.fill_secrets(bao.root)
        import_data.fill_logins(bao.root, bao.authority)
        fill_oidc(bao.root, provider)
        bao.root.write("kv2/config", max_versions=5).ok()
        bao.root.write("kv2/metadata/few", max_versions=1).ok()
        for number in range(3):
            bao.root.write("kv2/data/few", data={"n": number}).ok()
        report_of(run_import(node, bao, save(bao), "-format=json"))
        node.keys = bao.keys
        result = WriteBack(node.root)
    result.check()
    assert result.tried >= {"auth/oidc/role/{name}", "auth/kubernetes/config", "pki/roles/{name}", "ssh/roles/{role}"}
    node.root.write("kv2/data/few", data={"n": 3}).ok()
    assert len(node.root.read("kv2/metadata/few").data["versions"]) == 4


# ---- The behaviour behind the records ----

def write_back(root: Client, path: str, **changes: Any) -> None:
    root.write(path, **root.read(path).ok(200).data | changes).ok()


def test_the_reviewers_token_is_kept_by_a_write_back_but_not_for_another_cluster(server: Node) -> None:
    server.root.write("sys/auth/kubernetes", type="kubernetes").ok()
    server.root.write("auth/kubernetes/role/web", bound_service_account_names="web", bound_service_account_namespaces="shop").ok()
    with contextlib.closing(Cluster()) as first, contextlib.closing(Cluster()) as second:
        server.root.write("auth/kubernetes/config", kubernetes_host=first.url, token_reviewer_jwt="reviewer", disable_local_ca_jwt=True).ok()
        for cluster in first, second:
            write_back(server.root, "auth/kubernetes/config", kubernetes_host=cluster.url)
            server.client().write("auth/kubernetes/login", role="web", jwt=cluster.token("web")).ok(200)
        assert [cluster.reviews[0][0] == "Bearer reviewer" for cluster in (first, second)] == [True, False]


def test_a_write_back_does_not_begin_to_enforce_the_default_tls_max_version(server: Node) -> None:
    server.root.write("sys/auth/ldap", type="ldap").ok()
    with contextlib.closing(slapd.Slapd(server.authority, ["ann"], {}, only_tls="1.3")) as directory:
        server.root.write("auth/ldap/config", **slapd.settings_for(directory, url=directory.tls_url, insecure_tls=True)).ok()
        write_back(server.root, "auth/ldap/config", token_ttl=600)
        server.client().write("auth/ldap/login/ann", password=slapd.PASSWORD).ok(200)
        server.root.write("auth/ldap/config", tls_max_version="tls12").ok()
        write_back(server.root, "auth/ldap/config")
        server.client().write("auth/ldap/login/ann", password=slapd.PASSWORD).refused(502, "tls_max_version")


@pytest.mark.parametrize("changes, status", [({}, 200), ({"oidc_client_secret": "another"}, 400)])
def test_a_login_in_progress_survives_a_write_back_but_not_a_change(server: Node, unique: str, changes: dict[str, str], status: int) -> None:
    mount, provider = f"auth/{unique}", oidc.Liar()
    server.root.write(f"sys/{mount}", type="oidc").ok()
    with contextlib.closing(provider.service):
        server.root.write(f"{mount}/config", oidc_discovery_url=provider.url, oidc_client_id=oidc.CLIENT_ID, oidc_client_secret=oidc.SECRET).ok()
        oidc.make_role(server.root, mount)
        query = dict(parse_qsl(urlsplit(oidc.begin(server, mount)).query))
        provider.nonce = query["nonce"]
        write_back(server.root, f"{mount}/config", **changes)
        assert oidc.finish(server, mount, {"state": query["state"], "code": "c"}).status == status


def test_local_secret_ids_can_be_repeated_but_not_changed(server: Node) -> None:
    server.root.write("sys/auth/approle", type="approle").ok()
    for is_local in False, True:
        path = f"auth/approle/role/{is_local:d}"
        server.root.write(path, local_secret_ids=is_local).ok()
        write_back(server.root, path)
        server.root.write(path, local_secret_ids=not is_local).refused(400, "only be modified during role creation")
