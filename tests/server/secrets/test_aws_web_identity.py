# SPDX-License-Identifier: Apache-2.0
"""AWS mounts that have no key, and assume a role with a token of the server's own OIDC issuer."""
import base64
import concurrent.futures
import json
import pathlib
import time
import urllib.parse
from collections.abc import Iterator
from typing import Any

import pytest
import requests
from joserfc import jwt
from joserfc.errors import JoseError
from joserfc.jwk import KeySet

from lib.aws_secrets import EC2_ONLY, TRUST
from lib.client import Answer, Client
from lib.iam_account import Refusal
from lib.moto import ALLOW_ALL, Moto
from lib.node import Node
from lib.process import wait_for
from lib.strict_iam import StrictIam, error_response
from lib.tenants import administrator
from lib.web import Request, Response

pytestmark = pytest.mark.coffer_only
ACTION, AUDIENCE = "AssumeRoleWithWebIdentity", "sts.amazonaws.com"
PAGE = (pathlib.Path(__file__).parents[3] / "docs/reference/engines.md").read_text()


class VerifyingSts(StrictIam):
    """A proxy in front of moto, which accepts any token. Verifies the token as STS does, against one provider and the trust
    policy from the manual."""

    def __init__(self, moto: Moto, node: Node) -> None:
        super().__init__(latency=0, upstream=moto)
        self.ca_file, self.origin = str(node.authority.ca_file), node.address
        self.provider, self.conditions = "", {}
        self.claims: dict[str, Any] = {}  # the claims of the last accepted token
        self.secret_keys: list[bytes] = []
        self.role = moto.iam.create_role(RoleName="coffer", AssumeRolePolicyDocument=json.dumps(TRUST))["Role"]["Arn"]
        moto.iam.put_role_policy(RoleName="coffer", PolicyName="all", PolicyDocument=ALLOW_ALL)

    def trust(self, accessor: str, kind: str = "secret") -> None:
        policy = PAGE.partition("## An `aws` mount with an identity token")[2].partition("```json\n")[2].partition("```")[0]
        policy = policy.replace("coffer.example.com", self.origin.removeprefix("https://")).replace("secret:aws_1a2b3c4d", f"{kind}:{accessor}")
        statement, = json.loads(policy)["Statement"]
        self.provider = statement["Principal"]["Federated"].partition(":oidc-provider/")[2]
        self.conditions = statement["Condition"]["StringEquals"]

    def _get(self, url: str) -> dict[str, Any]:
        return requests.get(url, verify=self.ca_file, timeout=30).json()

    def refusal(self, token: str) -> str | None:
        issuer = f"https://{self.provider}"
        discovery = self._get(f"{issuer}/.well-known/openid-configuration")
        try:
            claims = jwt.decode(token, KeySet.import_key_set(self._get(discovery["jwks_uri"])), ["RS256", "ES256"]).claims
        except (JoseError, ValueError):
            return "InvalidIdentityToken"
        audience = claims["aud"] if isinstance(claims["aud"], str) else claims["aud"][0]
        if not claims["iss"] == discovery["issuer"] == issuer or audience != AUDIENCE:
            return "InvalidIdentityToken"
        if claims["exp"] <= time.time():
            return "ExpiredTokenException"
        if self.conditions != {f"{self.provider}:aud": audience, f"{self.provider}:sub": claims["sub"]}:
            return "AccessDenied"
        self.claims = claims
        return None

    def forward(self, request: Request) -> Response:
        form = urllib.parse.parse_qs(request.body.decode())
        if form["Action"] != [ACTION]:
            return super().forward(request)
        if code := self.refusal(form["WebIdentityToken"][0]):
            return error_response(Refusal(400, code, "Not now"))
        status, answer, headers = super().forward(request)
        self.secret_keys.append(answer.partition(b"<SecretAccessKey>")[2].partition(b"<")[0])
        return status, answer, headers


@pytest.fixture
def issuer(nodes) -> Node:
    node = nodes.node(faults=True)
    node.start()
    node.ready().root.write("identity/oidc/config", issuer=node.address).ok(200)
    return node


@pytest.fixture
def sts(moto: Moto, issuer: Node) -> Iterator[VerifyingSts]:
    with VerifyingSts(moto, issuer) as made:
        yield made


def settings_for(sts: VerifyingSts) -> dict[str, str]:
    return {"role_arn": sts.role, "identity_token_audience": AUDIENCE, "iam_endpoint": sts.url, "sts_endpoint": sts.url}


def enable(client: Client, sts: VerifyingSts, path: str = "aws", **more: object) -> str:
    """Returns the mount's accessor."""
    client.write(f"sys/mounts/{path}", type="aws").ok(204)
    client.write(f"{path}/config/root", **settings_for(sts), **more).ok(204)
    client.write(f"{path}/roles/r", credential_type="iam_user", policy_document=json.dumps(EC2_ONLY)).ok(204)
    return client.read(f"sys/mounts/{path}").ok(200).data["accessor"]


def creds(client: Client, path: str = "aws") -> Answer:
    return client.read(f"{path}/creds/r")


@pytest.mark.sanitized
def test_a_mount_without_a_key_serves_many_clients_with_one_session(issuer: Node, sts: VerifyingSts, moto: Moto) -> None:
    root = issuer.root
    sts.trust(enable(root, sts, identity_token_ttl="10m"))
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        assert [answer.status for answer in pool.map(lambda _: creds(issuer.root), range(8))] == [200] * 8
    assert len(moto.users()) == 8 and sts.claims["exp"] - sts.claims["iat"] == 600
    root.write("sys/leases/revoke-prefix/aws", sync=True).ok(204)
    assert not moto.users() and sts.count(ACTION) == 1
    shown = root.read("aws/config/root").data
    assert (shown["access_key"], shown["role_arn"], shown["identity_token_ttl"]) == ("", sts.role, 600)


@pytest.mark.sanitized
def test_the_session_is_replaced_shortly_before_its_end_and_used_while_sts_is_down(issuer: Node, sts: VerifyingSts) -> None:
    sts.trust(enable(issuer.root, sts, max_retries=0))
    creds(issuer.root).ok(200)
    issuer.faults.shift_clock(3400)
    sts.on(ACTION, "fail")
    creds(issuer.root).ok(200)
    assert (sts.count(ACTION), len(sts.secret_keys)) == (2, 1)
    creds(issuer.root).ok(200)
    assert len(sts.secret_keys) == 2


@pytest.mark.needs_root
def test_a_seal_wipes_the_session(issuer: Node, sts: VerifyingSts) -> None:
    sts.trust(enable(issuer.root, sts))
    creds(issuer.root).ok(200)
    assert issuer.process.find_in_memory(sts.secret_keys)
    issuer.root.write("sys/seal").ok(204)
    wait_for("it is wiped", lambda: not issuer.process.find_in_memory(sts.secret_keys))
    issuer.unseal()
    issuer.wait_active()
    creds(issuer.root).ok(200)
    assert sts.count(ACTION) == 2


@pytest.mark.sanitized
def test_no_other_mount_namespace_or_client_gets_a_token_that_the_role_trusts(issuer: Node, sts: VerifyingSts) -> None:
    root = issuer.root
    sts.trust(enable(root, sts))
    creds(root).ok(200)  # creates a session that another mount might wrongly reuse
    enable(root, sts, "other")
    creds(root, "other").refused(400, "identity token: AccessDenied")

    tenant = administrator(root, "team")
    tenant.write("identity/oidc/config", issuer=issuer.address).ok(200)
    enable(tenant, sts)
    creds(tenant).refused(400, "InvalidIdentityToken")
    claims = json.loads(base64.urlsafe_b64decode(sts.forms[ACTION]["WebIdentityToken"].split(".")[1] + "=="))
    assert claims["iss"] == f"{issuer.address}/v1/team/identity/oidc/plugins" and not claims["sub"].startswith("plugin-identity:root:")

    for claim in ("iss", "sub"):
        root.write("identity/oidc/role/r", key="default", template=json.dumps({claim: sts.claims[claim]})).refused(400, "not allowed")
    root.write("identity/oidc/role/r", key="default", client_id=AUDIENCE).ok(204)
    root.write("sys/policies/acl/token", policy='path "identity/oidc/token/r" { capabilities = ["read"] }').ok(204)
    root.write("sys/auth/userpass", type="userpass").ok(204)
    root.write("auth/userpass/users/ann", password="secret", token_policies="token").ok(204)
    ann = issuer.client(issuer.client().write("auth/userpass/login/ann", password="secret").auth["client_token"])
    assert sts.refusal(ann.read("identity/oidc/token/r").ok(200).data["token"]) == "InvalidIdentityToken"


@pytest.mark.sanitized
def test_the_key_that_a_mount_is_tuned_to_signs_if_it_allows_the_audience(issuer: Node, sts: VerifyingSts) -> None:
    root = issuer.root
    sts.trust(enable(root, sts))
    root.write("sys/mounts/aws/tune", identity_token_key="own").ok(204)
    creds(root).refused(400, 'identity_token_key "own" does not exist')
    root.write("identity/oidc/key/own", algorithm="ES256", allowed_client_ids="another", verification_ttl="20m").ok(204)
    creds(root).refused(400, "allowed_client_ids")
    root.write("identity/oidc/key/own", allowed_client_ids=AUDIENCE).ok(204)
    creds(root).ok(200)
    assert sts.claims["exp"] - sts.claims["iat"] == 1200
    assert root.read("identity/oidc/.well-known/keys").json["keys"] == []


@pytest.mark.sanitized
def test_the_auth_method_looks_principals_up_as_its_role(issuer: Node, sts: VerifyingSts, moto: Moto) -> None:
    root = issuer.root
    root.write("sys/auth/aws", type="aws").ok(204)
    root.write("auth/aws/config/client", **settings_for(sts)).ok(204)
    sts.trust(root.read("sys/auth").data["aws/"]["accessor"], "auth")
    ann = moto.iam.create_user(UserName="ann")["User"]
    root.write("auth/aws/role/app", bound_iam_principal_arn=ann["Arn"]).ok(204)
    assert root.read("auth/aws/role/app").data["bound_iam_principal_id"] == [ann["UserId"]]


@pytest.mark.sanitized
def test_an_audience_needs_a_role_and_a_role_excludes_a_key(root: Client, unique: str) -> None:
    path, role = f"{unique}/config/root", {"role_arn": "arn:aws:iam::123456789012:role/r", "identity_token_audience": AUDIENCE}
    root.write(f"sys/mounts/{unique}", type="aws").ok(204)
    root.write(path, role_arn=role["role_arn"], access_key="AKIAX", secret_key="s").refused(400, "needs identity_token_audience")
    root.write(path, identity_token_audience=AUDIENCE).refused(400, "missing required 'role_arn'")
    root.write(path, **{**role, "role_arn": "coffer"}).refused(400, "not an ARN of a role")
    root.write(path, access_key="AKIAX", secret_key="s").ok(204)
    root.write(path, **role).refused(400, "only one of")
    root.write(path, **role, access_key="").ok()
    root.write(f"{unique}/config/rotate-root").refused(400, "no access_key")
