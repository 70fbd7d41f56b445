# SPDX-License-Identifier: Apache-2.0
"""The kubernetes login. What each request answers is in scenarios/kubernetes.scenario; here is a cluster's API (lib/kubernetes.py)."""
import contextlib
import json
import re
import ssl
import subprocess

import hvac
import pytest
import yaml

from lib import settings
from lib.kubernetes import REVIEWS, UID, Cluster
from lib.process import wait_for

pytestmark = [pytest.mark.coffer_only, pytest.mark.sanitized]


@pytest.fixture
def kubernetes():
    cluster = Cluster()
    yield cluster
    cluster.close()


@pytest.fixture
def mount(root, unique, kubernetes):
    root.write(f"sys/auth/{unique}", type="kubernetes").ok(204)
    root.write(f"auth/{unique}/config", kubernetes_host=kubernetes.url, token_reviewer_jwt="reviewer").ok(204)
    root.write(f"auth/{unique}/role/web", bound_service_account_names="web", bound_service_account_namespaces="shop",
               token_policies="shop").ok(204)
    return f"auth/{unique}"


def login(server, mount, token, role="web"):
    return server.client().write(f"{mount}/login", role=role, jwt=token)


def test_without_a_ca_the_api_is_verified_with_those_of_the_system(server, nodes, authority, unique) -> None:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*authority.issue("kubernetes"))
    trusting = nodes.node(env={"SSL_CERT_FILE": str(authority.ca_file)})
    trusting.start()
    with contextlib.closing(Cluster(context)) as api:
        for node in server, trusting.ready():
            node.root.write(f"sys/auth/{unique}", type="kubernetes").ok(204)
            node.root.write(f"auth/{unique}/config", kubernetes_host=api.url, disable_local_ca_jwt=True).ok(204)
            node.root.write(f"auth/{unique}/role/web", bound_service_account_names="web", bound_service_account_namespaces="shop").ok(204)
            assert (login(node, f"auth/{unique}", api.token("web")).status == 200) == (node is trusting) == bool(api.reviews)


def test_a_pod_logs_in_with_hvac(server, root, mount, kubernetes, unique):
    token = kubernetes.token("web")
    client = hvac.Client(server.address, verify=str(server.authority.ca_file))
    auth = client.auth.kubernetes.login("web", token, mount_point=unique)["auth"]
    assert auth["policies"] == ["default", "shop"]
    assert auth["metadata"] == {"role": "web", "service_account_name": "web", "service_account_namespace": "shop",
                                "service_account_uid": UID, "service_account_secret_name": ""}
    assert kubernetes.reviews == [("Bearer reviewer", {"token": token, "audiences": ["https://kubernetes.default.svc"]})]
    seen = client.auth.token.lookup_self()["data"]
    assert seen["display_name"] == f"{unique}-shop-web" and seen["entity_id"]


def test_an_agent_logs_in_for_a_pod_and_renews_its_token(server, mount, kubernetes, tmp_path):
    token, sink, log = tmp_path / "token", tmp_path / "sink", tmp_path / "log"
    token.write_text(kubernetes.token("web"))
    (tmp_path / "agent.hcl").write_text(f"""
        vault {{ address = "{server.address}" ca_cert = "{server.authority.ca_file}" }}
        auto_auth {{
          method "kubernetes" {{ mount_path = "{mount}" config = {{ role = "web" token_path = "{token}" }} }}
          sink "file" {{ config = {{ path = "{sink}" }} }}
        }}""")
    with log.open("w") as out, subprocess.Popen([settings.bao_bin(), "agent", f"-config={tmp_path}/agent.hcl"],
                                                stdout=out, stderr=out) as agent:
        try:
            wait_for("the token is renewed", lambda: "renewed auth token" in log.read_text())
            assert server.client(sink.read_text()).read("auth/token/lookup-self").ok(200).data["policies"] == ["default", "shop"]
        finally:
            agent.terminate()


def test_what_the_cluster_does_not_confirm_is_refused(server, mount, kubernetes):
    gone = kubernetes.token("web")
    login(server, mount, gone).ok(200)
    del kubernetes.known[gone]
    login(server, mount, gone).refused(403)
    for said in ({"username": "system:serviceaccount:shop:web", "uid": "another"}, {"username": "system:serviceaccount:shop:other", "uid": UID},
                 {"username": "web", "uid": UID}, {}):
        kubernetes.known[gone] = said
        login(server, mount, gone).refused(403)


def test_who_is_not_of_the_role_is_refused_without_asking(server, mount, kubernetes):
    login(server, mount, kubernetes.token("db")).refused(403, "service account name not authorized")
    login(server, mount, kubernetes.token("web", "elsewhere")).refused(403, "namespace not authorized")
    assert kubernetes.reviews == []


def test_a_login_from_outside_token_bound_cidrs_is_refused_without_asking(server, root, mount, kubernetes):
    root.write(f"{mount}/role/web", token_bound_cidrs="10.0.0.0/8").ok(204)
    login(server, mount, kubernetes.token("web")).refused(403, "permission denied")
    assert kubernetes.reviews == []
    root.write(f"{mount}/role/web", token_bound_cidrs="10.0.0.0/8,127.0.0.0/8").ok(204)
    login(server, mount, kubernetes.token("web")).ok(200)


def test_tokens_may_come_out_of_files_with_an_end_of_line(server, root, mount, kubernetes):
    root.write(f"{mount}/config", kubernetes_host=kubernetes.url, token_reviewer_jwt="reviewer\n").ok(204)
    token = kubernetes.token("web")
    login(server, mount, f"{token}\n").ok(200)
    assert [(who, spec["token"]) for who, spec in kubernetes.reviews] == [("Bearer reviewer", token)]


def test_a_role_can_want_tokens_that_were_made_for_it(server, root, mount, kubernetes):
    root.write(f"{mount}/role/web", audience="coffer").ok(204)
    login(server, mount, kubernetes.token("web")).refused(403, "audience")
    login(server, mount, kubernetes.token("web", audience="coffer")).ok(200)
    kubernetes.heeds_audiences = False
    login(server, mount, kubernetes.token("web", audience="coffer")).refused(403)


def test_who_may_not_ask_the_cluster_is_told_so(server, root, mount, kubernetes):
    root.write(f"{mount}/config", kubernetes_host=kubernetes.url, token_reviewer_jwt="unknown").ok(204)
    login(server, mount, kubernetes.token("web")).refused(502, "tokenreviews is forbidden")
    root.write(f"{mount}/config", kubernetes_host=kubernetes.url, token_reviewer_jwt="ended").ok(204)
    login(server, mount, kubernetes.token("web")).refused(502, "401: Unauthorized")
    root.write(f"{mount}/config", kubernetes_host=kubernetes.url).ok(204)
    token = kubernetes.token("web")
    login(server, mount, token).ok(200)
    assert kubernetes.reviews[-1][0] == f"Bearer {token}", "without one of its own, Coffer asks with the pod's"


SELECTOR = "bound_service_account_namespace_selector"


@pytest.mark.parametrize("selector, is_in", [('{"matchLabels": {"stage": "prod"}}', True), ('matchLabels:\n  stage: prod\n  tier: "1"', True), ("{}", True),
                                             ('{"matchLabels": {"stage": "test"}}', False), ('{"matchLabels": {"stage": "prod", "team": "a"}}', False)])
def test_a_role_can_choose_namespaces_by_their_labels(server, root, mount, kubernetes, selector, is_in):
    root.write(f"{mount}/role/labels", bound_service_account_names="*", **{SELECTOR: selector}).ok(204)
    answer = login(server, mount, kubernetes.token("web"), "labels")
    answer.ok(200) if is_in else answer.refused(403, "namespace not authorized")
    root.write(f"{mount}/role/labels", bound_service_account_namespaces="elsewhere,sho*", **{SELECTOR: selector}).ok(204)
    login(server, mount, kubernetes.token("web"), "labels").ok(200)


def test_labels_are_asked_for_only_of_whom_the_cluster_has_confirmed(server, root, mount, kubernetes):
    root.write(f"{mount}/role/labels", bound_service_account_names="*", **{SELECTOR: "{}"}).ok(204)
    token = kubernetes.token("web", "../../secrets")
    kubernetes.known.clear()
    login(server, mount, token, "labels").refused(403)
    assert kubernetes.asked == [REVIEWS]


def test_who_may_not_read_namespaces_is_told_so(server, root, mount, kubernetes):
    root.write(f"{mount}/config", kubernetes_host=kubernetes.url).ok(204)
    root.write(f"{mount}/role/labels", bound_service_account_names="*", **{SELECTOR: "{}"}).ok(204)
    login(server, mount, kubernetes.token("web"), "labels").refused(502, "namespaces is forbidden")


def test_an_authority_that_is_none_is_noticed_before_somebody_logs_in(root, mount):
    for nonsense in ("/var/run/secrets/kubernetes.io/serviceaccount/ca.crt", "LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCg=="):
        root.write(f"{mount}/config", kubernetes_host="https://10.0.0.1", kubernetes_ca_cert=nonsense).refused(400, "invalid kubernetes_ca_cert")
    dots = "-----BEGIN CERTIFICATE-----\n.....\n-----END CERTIFICATE-----"  # of Vault's documentation; hvac's tests use it, too
    answer = root.write(f"{mount}/config", kubernetes_host="https://10.0.0.1", kubernetes_ca_cert=dots).ok(200)
    assert "nobody can log in" in answer.warnings[0] and root.read(f"{mount}/config").ok(200).data["kubernetes_ca_cert"] == dots


@pytest.mark.needs_root
def test_an_authority_that_the_pod_has_and_that_cannot_be_read_is_not_as_good_as_none(nodes, kubernetes):
    """Else the account's token would go to whomever this machine believes."""
    folder = "/run/secrets/kubernetes.io/serviceaccount"
    in_pod = f'mount -t tmpfs none /run && mkdir -p {folder}/ca.crt && printf reviewer >{folder}/token && exec "$@"'
    node = nodes.node(launcher=["unshare", "--mount", "sh", "-c", in_pod, "pod"])
    node.start()
    root = node.ready().root
    root.write("sys/auth/kubernetes", type="kubernetes").ok(204)
    root.write("auth/kubernetes/config", kubernetes_host=kubernetes.url).ok(204)
    root.write("auth/kubernetes/role/web", bound_service_account_names="web", bound_service_account_namespaces="shop").ok(204)
    login(node, "auth/kubernetes", kubernetes.token("web")).refused(500, "ca.crt")
    root.write("auth/kubernetes/config", kubernetes_host=kubernetes.url, disable_local_ca_jwt=True, token_reviewer_jwt="reviewer",
               kubernetes_ca_cert=node.authority.ca_file.read_text()).ok(204)
    login(node, "auth/kubernetes", kubernetes.token("web")).ok(200)


# ---- Annotations ----

MARK = "vault.hashicorp.com/alias-metadata-"


def test_policies_can_use_what_an_account_s_annotations_say(server, root, mount, kubernetes, unique):
    accessor = root.read(f"sys/{mount}").ok(200).data["accessor"]
    root.write(f"sys/mounts/{unique}-kv", type="kv").ok(204)
    root.write(f"sys/policies/acl/{unique}", policy=f"""path "{unique}-kv/{{{{identity.entity.aliases.{accessor}.metadata.env}}}}" {{
        capabilities = ["create"] }}""").ok(204)
    root.write(f"{mount}/role/web", token_policies=unique).ok(204)
    kubernetes.annotations = {f"{MARK}env": "prod", f"{MARK}service_account_name": "admin", "other": "x", MARK: "x"}

    def metadata(is_wanted):
        root.write(f"{mount}/config", kubernetes_host=kubernetes.url, token_reviewer_jwt="reviewer", use_annotations_as_alias_metadata=is_wanted).ok(204)
        assert root.read(f"{mount}/config").ok(200).data["use_annotations_as_alias_metadata"] is is_wanted
        auth = login(server, mount, kubernetes.token("web")).ok(200).auth
        assert "env" not in auth["metadata"]
        server.client(auth["client_token"]).write(f"{unique}-kv/prod", x="y").ok(*([204] if is_wanted else [403]))
        return root.read(f"identity/entity/id/{auth['entity_id']}").ok(200).data["aliases"][0]["metadata"]
    usual = metadata(False)
    assert metadata(True) == usual | {"env": "prod"} and usual["service_account_name"] == "web"
    kubernetes.annotations = None
    assert login(server, mount, kubernetes.token("web")).ok(200)


def test_who_is_gone_is_refused_though_the_cluster_still_confirms_the_token(server, root, mount, kubernetes):
    root.write(f"{mount}/config", kubernetes_host=kubernetes.url, token_reviewer_jwt="reviewer", use_annotations_as_alias_metadata=True).ok(204)
    del kubernetes.answers["/api/v1/namespaces/shop/serviceaccounts/web"]
    login(server, mount, kubernetes.token("web")).refused(403, "permission denied")


def test_annotations_that_cannot_be_had_are_not_left_out(server, root, mount, kubernetes):
    kubernetes.annotations = {f"{MARK}env": 513 * "x"}
    root.write(f"{mount}/config", kubernetes_host=kubernetes.url, token_reviewer_jwt="reviewer", use_annotations_as_alias_metadata=True).ok(204)
    login(server, mount, kubernetes.token("web")).refused(400, "alias-metadata-env is longer than 512 bytes")
    root.write(f"{mount}/config", kubernetes_host=kubernetes.url, use_annotations_as_alias_metadata=True).ok(204)
    login(server, mount, kubernetes.token("web")).refused(502, "serviceaccounts is forbidden")


# ---- docs/using/how-to/kubernetes.md: what its manifests make others do ----

def manifests():
    """The SecretStore, the ExternalSecret, and a pod's annotations."""
    page = (settings.TOP / "docs/using/how-to/kubernetes.md").read_text()
    return [part for block in re.findall(r"^```yaml\n(.*?)^```", page, re.S | re.M) for part in yaml.safe_load_all(block)]


@pytest.fixture
def shop(nodes, kubernetes):
    """Set up as the page says."""
    node = nodes.node()
    node.start()
    root = node.ready().root
    root.write("sys/mounts/secret", type="kv", options={"version": "2"}).ok(204)
    root.write("secret/data/shop/web", data={"db_password": "s3cret"}).ok(200)
    root.write("sys/policies/acl/shop-web", policy='path "secret/data/shop/web" { capabilities = ["read"] }').ok(204)
    root.write("sys/auth/kubernetes", type="kubernetes").ok(204)
    root.write("auth/kubernetes/config", kubernetes_host=kubernetes.url, token_reviewer_jwt="reviewer").ok(204)
    root.write("auth/kubernetes/role/shop-web", bound_service_account_names="web", bound_service_account_namespaces="shop",
               token_policies="shop-web").ok(204)
    return node


def test_external_secrets_finds_what_the_manifests_of_the_page_name(shop, kubernetes):
    """By the calls of its provider (pkg/provider/vault of v0.16)."""
    store, wanted, _ = manifests()
    vault, remote = store["spec"]["provider"]["vault"], wanted["spec"]["data"][0]["remoteRef"]
    login = vault["auth"]["kubernetes"]
    jwt = kubernetes.token(login["serviceAccountRef"]["name"], store["metadata"]["namespace"])
    token = shop.client().write(f"auth/{login['mountPath']}/login", role=login["role"], jwt=jwt).ok(200).json["auth"]["client_token"]
    shop.client(token).read("auth/token/lookup-self").ok(200)
    secret = shop.client(token).read(f"{vault['path']}/data/{remote['key']}").ok(200).data["data"]
    assert secret[remote["property"]] == "s3cret"


def test_an_injected_agent_writes_the_file_that_the_annotations_of_the_page_name(shop, kubernetes, tmp_path):
    """The agent itself, with what OpenBao's injector makes of annotations (agent-inject/agent/config.go of openbao-k8s)."""
    said = {key.removeprefix("vault.hashicorp.com/"): value for key, value in manifests()[2]["metadata"]["annotations"].items()}
    name = next(key for key in said if key.startswith("agent-inject-secret-")).removeprefix("agent-inject-secret-")
    (tmp_path / "jwt").write_text(kubernetes.token("web"))
    (tmp_path / "agent.json").write_text(json.dumps({
        "auto_auth": {"method": {"type": "kubernetes", "mount_path": "auth/kubernetes",
                                 "config": {"role": said["role"], "token_path": f"{tmp_path}/jwt"}},
                      "sink": [{"type": "file", "config": {"path": f"{tmp_path}/token"}}]},
        "exit_after_auth": True, "pid_file": f"{tmp_path}/pid",
        "vault": {"address": shop.address, "ca_cert": str(shop.authority.ca_file)},
        "template": [{"destination": f"{tmp_path}/{name}", "contents": said[f"agent-inject-template-{name}"], "left_delimiter": "{{",
                      "right_delimiter": "}}"}],
        "template_config": {"exit_on_retry_failure": True}}))
    done = subprocess.run([settings.bao_bin(), "agent", f"-config={tmp_path}/agent.json"], capture_output=True, text=True,
                          timeout=60 * settings.PATIENCE, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    assert (tmp_path / "app.env").read_text().strip() == "DB_PASSWORD=s3cret"


@pytest.mark.parametrize("status", [400, 404])
def test_a_host_that_is_no_cluster_api_is_not_taken_for_an_invalid_token(server, mount, kubernetes, status):
    kubernetes.answers[REVIEWS] = lambda _: (status, {"message": f"no reviews at {mount}"})
    login(server, mount, kubernetes.token("web")).refused(502, f"HTTP status {status}")
    assert f"no reviews at {mount}" in server.log_file.read_text()
