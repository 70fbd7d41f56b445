# SPDX-License-Identifier: Apache-2.0
"""The AWS engine's configuration, and what it sends to AWS for sessions and static roles."""
import json
import re
import urllib.parse
from collections.abc import Iterator

import pytest

from lib.aws_secrets import ANY_POLICY, EC2_ONLY, TRUST, Mount, Stays
from lib.client import Client
from lib.moto import Moto
from lib.node import Node
from lib.strict_iam import StrictIam
from lib.web import Request, Response

pytestmark = pytest.mark.coffer_only


class Recorder(StrictIam):
    """Records how calls are signed, and percent-encodes policy documents as IAM does."""

    signature = ""

    def forward(self, request: Request) -> Response:
        self.signature = request.headers["Authorization"]
        status, answer, headers = super().forward(request)
        return status, re.sub(rb"(?s)(?<=<PolicyDocument>)\s*\{.*(?=</PolicyDocument>)",
                              lambda found: urllib.parse.quote(found[0].replace(b"&#34;", b'"').replace(b"&quot;", b'"')).encode(), answer), headers


@pytest.fixture
def wire(moto: Moto) -> Iterator[Recorder]:
    with Recorder(latency=0, upstream=moto) as made:
        yield made


@pytest.fixture
def aws(root: Client, moto: Moto, unique: str, wire: Recorder) -> Mount:
    return Mount(root, moto, unique, wire.url)


def assumable(aws: Mount) -> str:
    return aws.moto.iam.create_role(RoleName="app", AssumeRolePolicyDocument=json.dumps(TRUST))["Role"]["Arn"]


# ---- config/root ----

def test_a_write_of_one_setting_keeps_the_others_and_the_rotated_key(root: Client, aws: Mount) -> None:
    path = f"{aws.path}/config/root"
    root.write(path, region="eu-north-1", username_template="own-{{ random 20 }}", sts_fallback_regions="eu-west-1").ok(204)
    root.write(f"{aws.path}/config/rotate-root").ok(200)
    before = root.read(path).data
    root.write(path, max_retries=5).ok(204)
    assert root.read(path).data == {**before, "max_retries": 5} and before["region"] == "eu-north-1"
    root.write(path, **root.read(path).data).ok(204)
    aws.role().ok(204)
    assert aws.ec2(aws.creds().ok(200)) == "yes"


def test_an_empty_value_clears_a_setting(root: Client, aws: Mount) -> None:
    path = f"{aws.path}/config/root"
    before = root.read(path).data
    root.write(path, sts_region="eu-west-1", username_template="own-{{ random 20 }}", sts_fallback_regions="eu-west-1").ok(204)
    root.write(path, sts_region="", username_template="", sts_fallback_regions="", access_key="").ok(204)
    assert root.read(path).data == {**before, "access_key": ""}


@pytest.mark.parametrize("half", [{"access_key": "AKIAOTHER"}, {"secret_key": "other"}, {"secret_key": ""},
                                  {"access_key": "AKIAOTHER", "secret_key": ""}, {"access_key": "", "secret_key": "other"}])
def test_half_a_key_is_refused_and_the_stored_one_stays(root: Client, aws: Mount, half: dict[str, str]) -> None:
    root.write(f"{aws.path}/config/root", **half).refused(400, "must be given together")
    assert root.read(f"{aws.path}/config/root").data["access_key"] == aws.moto.access_key


def test_the_auth_method_refuses_an_empty_half_of_a_key(root: Client, unique: str) -> None:
    path = f"auth/{unique}/config/client"
    root.write(f"sys/auth/{unique}", type="aws").ok(204)
    root.write(path, access_key="AKIAX", secret_key="").refused(400, "must be given together")
    root.write(path, access_key="AKIAX", secret_key="s").ok(204)
    root.write(path, secret_key="").refused(400, "must be given together")
    root.write(path, max_retries=1).ok(204)
    assert root.read(path).data["access_key"] == "AKIAX"


@pytest.mark.parametrize("region, signed_for", [("eu-north-1", "us-east-1"), ("us-gov-east-1", "us-gov-west-1"), ("ceph", "ceph")])
def test_calls_through_an_iam_endpoint_are_signed_for_the_partitions_home(aws: Mount, wire: Recorder, region: str, signed_for: str) -> None:
    aws.configure(wire.url, region=region)
    aws.root.write(f"{aws.path}/static-roles/r", username="nobody", rotation_period="1h").refused(400)
    assert f"/{signed_for}/iam/aws4_request" in wire.signature


def test_awss_error_code_is_logged_once_however_many_clients_get_it(server: Node, aws: Mount, wire: Recorder) -> None:
    aws.role().ok(204)
    for code in ["AccessDenied"] * 5 + ["LimitExceeded"]:
        wire.on("CreateUser", code)
        aws.creds().refused(400, code)
    logged = re.findall(rf"the mount {aws.path}/ with (\w+) while creating IAM user", server.process.text())
    assert logged == ["AccessDenied", "LimitExceeded"]


# ---- Static roles ----

def test_a_static_role_keeps_the_active_key_and_not_a_newer_inactive_one(aws: Mount) -> None:
    user = Stays(aws)
    for key, status in zip(user.own, ("Active", "Inactive"), strict=True):
        user.iam.update_access_key(UserName="billing", AccessKeyId=key, Status=status)
    user.take_care().ok(200)
    assert user.ids() == {user.own[0], user.key()["access_key"]}


# ---- Sessions ----

def test_the_session_of_an_assumed_role_says_who_asked(root: Client, aws: Mount) -> None:
    aws.role("deploy", credential_type="assumed_role", role_arns=assumable(aws)).ok(204)
    ann = root.within(None, root.write("auth/token/create", display_name="ann").ok(200).auth["client_token"])
    assert re.search(r"/app/vault-token-ann-deploy-\d+-\w{20}$", ann.read(f"{aws.path}/creds/deploy").ok(200).data["arn"])


def test_a_session_name_is_sent_as_aws_allows_it(aws: Mount) -> None:
    aws.role(credential_type="assumed_role", role_arns=assumable(aws)).ok(204)
    assert aws.creds(role_session_name="build job/ci:7").ok(200).data["arn"].endswith("/app/build_job_ci_7")
    assert "/app/vault-" in aws.creds(role_session_name="").ok(200).data["arn"]
    for allowed, refused in (2, 1), (64, 65):
        aws.creds(role_session_name="x" * allowed).ok(200)
        aws.creds(role_session_name="x" * refused).refused(400, "2 to 64 characters")


@pytest.mark.parametrize("kind, action", [("assumed_role", "AssumeRole"), ("federation_token", "GetFederationToken")])
def test_a_session_is_limited_to_the_policies_of_its_groups(aws: Mount, wire: Recorder, kind: str, action: str) -> None:
    iam, deny = aws.moto.iam, {"Effect": "Deny", "Action": "s3:*", "Resource": "arn:aws:s3:::a+b/100%"}
    managed = iam.create_policy(PolicyName="look", PolicyDocument=json.dumps(ANY_POLICY))["Policy"]["Arn"]
    for group in ("one", "two"):
        iam.create_group(GroupName=group)
        iam.attach_group_policy(GroupName=group, PolicyArn=managed)
    iam.put_group_policy(GroupName="two", PolicyName="p", PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": {"Sid": "a", **deny}}))
    more = {"role_arns": assumable(aws)} if kind == "assumed_role" else {}
    aws.role(credential_type=kind, iam_groups="one,two", policy_document=json.dumps(EC2_ONLY), **more).ok(204)
    aws.creds().ok(200)
    sent = wire.forms[action]
    assert json.loads(sent["Policy"])["Statement"] == [*EC2_ONLY["Statement"], deny]
    assert [value for name, value in sent.items() if name.startswith("PolicyArns")] == [managed]


def test_groups_that_limit_nothing_give_no_session(aws: Mount, wire: Recorder) -> None:
    aws.role(credential_type="assumed_role", role_arns=assumable(aws), iam_groups="empty").ok(204)
    aws.creds().refused(400, "reading the policies of iam_groups")
    aws.moto.iam.create_group(GroupName="empty")
    aws.creds().refused(400, "nothing would limit the session")
    assert wire.count("AssumeRole") == 0
