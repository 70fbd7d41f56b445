# SPDX-License-Identifier: Apache-2.0
"""auth/aws: logins with what AWS says who somebody is, against a local AWS that verifies signatures."""
import base64
import datetime
import json
import os
import subprocess
import time

import hvac
import pytest

from lib import settings
from lib.aws_auth import OTHER, FalseSts, Mount, encoded, signed
from lib.aws_metadata import Metadata

pytestmark = [pytest.mark.coffer_only, pytest.mark.sanitized]


@pytest.fixture
def aws(server, moto, unique):
    return Mount(server, moto, unique)


def test_a_user_logs_in_with_his_keys_and_nobody_else_does(aws):
    arn, keys = aws.user("ann")
    aws.role(arn).ok(204)
    auth = aws.login(keys)
    assert auth["policies"] == ["default", "own"] and auth["metadata"]["account_id"] == "123456789012"
    _, others = aws.user("bob")
    with pytest.raises(hvac.exceptions.InvalidRequest, match="does not belong to the role"):
        aws.login(others)
    with pytest.raises(hvac.exceptions.InvalidRequest, match="error making upstream request"):
        aws.login((keys[0], "wrong" * 8))


def test_a_machine_logs_in_by_its_role_and_is_known_by_its_session(server, aws):
    arn, keys = aws.assume("web")
    aws.role(arn).ok(204)
    token = aws.login(keys)["client_token"]
    assert server.client(token).read("auth/token/lookup-self").ok(200).data["display_name"] == f"{aws.name}-web/i-0123"


def test_the_clients_configuration_is_read_back_as_vault_shows_it(aws):
    """Programs compare: a list that nobody has set is null, and an endpoint may have a path."""
    endpoints = {"endpoint": "http://vault.test/ec2", "iam_endpoint": "http://vault.test/iam", "sts_endpoint": "http://vault.test/sts"}
    aws.root.write(f"{aws.path}/config/client", access_key=" AKIAX\n", sts_region="us-east-1", **endpoints).ok(204)
    assert aws.root.read(f"{aws.path}/config/client").ok(200).data == {
        "access_key": "AKIAX", "sts_region": "us-east-1", "allowed_sts_header_values": None, "iam_server_id_header_value": "",
        "max_retries": -1, "use_sts_region_from_client": False, **endpoints}
    aws.root.write(f"{aws.path}/config/client", allowed_sts_header_values="X-Own").ok(204)
    assert aws.root.read(f"{aws.path}/config/client").data["allowed_sts_header_values"] == ["X-Own"]


def test_one_session_of_a_role_is_not_bound_as_if_it_were_the_role(aws):
    """Its id would be the role's, by which all the others might log in as well."""
    aws.assume("web")
    aws.role("arn:aws:sts::123456789012:assumed-role/web/i-0123").refused(400, "arn:aws:iam::123456789012:role/web")
    aws.role("arn:aws:sts::123456789012:assumed-role/web/").refused(400, "fewer than 3 parts")
    assert aws.root.read(f"{aws.path}/role/app").status == 404


def test_who_is_made_anew_under_an_old_name_is_somebody_else(aws):
    arn, _ = aws.user("carl")
    aws.role(arn).ok(204)
    aws.role(arn, "by-name", resolve_aws_unique_ids=False).ok(204)
    for key in aws.moto.iam.list_access_keys(UserName="carl")["AccessKeyMetadata"]:
        aws.moto.iam.delete_access_key(UserName="carl", AccessKeyId=key["AccessKeyId"])
    aws.moto.iam.delete_user(UserName="carl")
    _, keys = aws.user("carl")
    with pytest.raises(hvac.exceptions.InvalidRequest, match="does not belong to the role"):
        aws.login(keys)
    assert aws.login(keys, "by-name")["client_token"]


@pytest.mark.cve("N-023")
@pytest.mark.parametrize("first", ["ours", "theirs"])
def test_a_role_of_the_same_name_in_another_account_is_another_role(aws, first):
    aws.role("arn:aws:iam::123456789012:role/*").ok(204)
    _, ours = aws.assume("app")
    _, theirs = aws.assume("app", account=OTHER)
    for who in (first, "theirs", "ours"):
        if who == "ours":
            assert aws.login(ours)["client_token"]
        else:
            with pytest.raises(hvac.exceptions.InvalidRequest, match="does not belong to the role"):
                aws.login(theirs)


def test_strangers_do_not_find_out_which_names_there_are(aws, false_aws):
    """Neither by what they are told, nor by what AWS logs of us."""
    aws.assume("known")
    aws.role("arn:aws:iam::*").ok(204)
    told = set()
    for name in ("known", "unknown"):
        _, keys = aws.assume(name, account=OTHER)
        with pytest.raises(hvac.exceptions.InvalidRequest) as refusal:
            aws.login(keys)
        told.add(str(refusal.value).replace(f"role/{name} ", ""))
    assert len(told) == 1, told
    aws.role(["arn:aws:iam::123456789012:role/*", f"arn:aws:iam::{OTHER}:user/*", f"arn:aws-cn:iam::{OTHER}:role/*"]).ok(204)
    aws.root.write(f"{aws.path}/config/client", iam_endpoint=false_aws.url).ok(204)
    with pytest.raises(hvac.exceptions.InvalidRequest, match="does not belong to the role"):
        aws.login(keys)
    assert not false_aws.asked


def test_a_login_that_was_meant_for_another_server_is_refused(aws):
    arn, keys = aws.user("fred")
    aws.role(arn).ok(204)
    aws.configure(iam_server_id_header_value="coffer.example.com")
    for given in (None, "vault.example.com"):
        with pytest.raises(hvac.exceptions.InvalidRequest, match="X-Vault-AWS-IAM-Server-ID"):
            aws.login(keys, header_value=given)
    assert aws.login(keys, header_value="coffer.example.com")["client_token"]


def test_a_token_is_not_renewed_for_whom_the_role_is_no_longer(server, aws):
    arn, keys = aws.user("gina")
    aws.role(arn).ok(204)
    client = server.client(aws.login(keys)["client_token"])
    client.write("auth/token/renew-self").ok(200)
    aws.role(aws.user("hans")[0]).ok(204)
    client.write("auth/token/renew-self").refused(400, "does not belong to the role")


# ---- What else could be sent, or answered ----

IDENTITY = ("<GetCallerIdentityResult><Arn>arn:aws:iam::123456789012:user/%s</Arn><UserId>AIDA%s</UserId>"
            "<Account>123456789012</Account></GetCallerIdentityResult>")


@pytest.fixture
def false_aws():
    made = FalseSts()
    yield made
    made.close()


@pytest.fixture
def false_sts(aws, false_aws):
    aws.role("arn:aws:iam::123456789012:user/ann", resolve_aws_unique_ids=False).ok(204)
    aws.configure(sts_endpoint=false_aws.url)
    return false_aws


@pytest.mark.cve("N-022")
@pytest.mark.parametrize("answer, content_type", [
    (f"<GetCallerIdentityResponse>{IDENTITY}{IDENTITY}</GetCallerIdentityResponse>" % ("ann", "1", "bob", "2"), "text/xml"),
    (f"<GetCallerIdentityResponse>{IDENTITY}</GetCallerIdentityResponse>" % ("ann", "1"), "application/json"),
    (f"<Other>{IDENTITY}</Other>" % ("ann", "1"), "text/xml"),
    (f"<a><GetCallerIdentityResponse>{IDENTITY}</GetCallerIdentityResponse></a>" % ("ann", "1"), "text/xml"),
    (json.dumps({"GetCallerIdentityResponse": {"GetCallerIdentityResult": {"Arn": "arn:aws:iam::123456789012:user/ann"}}}), "text/xml"),
    (json.dumps({"x": f"<GetCallerIdentityResponse>{IDENTITY}</GetCallerIdentityResponse>" % ("ann", "1")}), "text/xml"),
])
def test_what_sts_would_not_answer_is_no_identity(server, aws, false_sts, answer, content_type):
    login = f"{aws.path}/login"
    false_sts.answer = f"<GetCallerIdentityResponse>{IDENTITY}</GetCallerIdentityResponse>" % ("ann", "1")
    server.client().write(login, **signed()).ok(200)
    false_sts.answer, false_sts.content_type = answer, content_type
    server.client().write(login, **signed()).refused(400, "body of GetCallerIdentity is invalid")


@pytest.mark.cve("N-022")
@pytest.mark.parametrize("changes", [
    {"iam_request_body": encoded("Action=GetSessionToken&Version=2011-06-15")},
    {"iam_request_body": encoded("Action=GetCallerIdentity&Action=AssumeRole")},
    {"iam_request_body": encoded("Action=GetCallerIdentity&Other=1")},
    {"iam_request_url": encoded("https://sts.amazonaws.com/?Action=GetSessionToken")},
    {"iam_request_url": encoded("https://sts.amazonaws.com/elsewhere")},
    {"iam_request_url": encoded("https://sts.amazonaws.com/\r\nX: y")},
    {"iam_http_request_method": "GET"},
    {"headers": {"X-Amz-Date": "a\r\nX-Amz-Target: b"}},
    {"headers": {"X-Amz-Date": ["a", "b"]}},
    {"headers": {"Authorization": "AWS4-HMAC-SHA256 Credential=A/1/r/sts/aws4_request, SignedHeaders=host;transfer-encoding, Signature=0",
                 "Transfer-Encoding": "chunked"}},
    {"headers": {"Authorization": "AWS4-HMAC-SHA256 Credential=A/1/r/sts/aws4_request, SignedHeaders=host;x-amz-target, Signature=0",
                 "X-Amz-Target": "x"}},
])
def test_nothing_but_the_question_who_one_is_is_passed_on(server, aws, false_sts, changes):
    server.client().write(f"{aws.path}/login", **signed(**changes)).refused(400)
    assert not false_sts.asked


SIGNED_FOR_ANOTHER = "AWS4-HMAC-SHA256 %sCredential=A/1/us-east-1/sts/aws4_request, %sSignedHeaders=host;x-amz-date, Signature=0%s"
SERVER_ID = "SignedHeaders=host;x-amz-date;x-vault-aws-iam-server-id"


@pytest.mark.parametrize("before, between, behind", [
    (f"X-{SERVER_ID}, ", "", ""), (f"{SERVER_ID}, ", "", ""), ("", f"X{SERVER_ID}, ", ""), ("", f"{SERVER_ID}, ", ""), ("", "", f", {SERVER_ID}"),
])
def test_a_server_id_that_was_put_beside_a_signature_is_not_signed(server, aws, false_sts, before, between, behind):
    """STS passes over what it does not know: a login for another server would be good here."""
    aws.configure(sts_endpoint=false_sts.url, iam_server_id_header_value="coffer.example.com")
    headers = {"Authorization": SIGNED_FOR_ANOTHER % (before, between, behind), "X-Vault-AWS-IAM-Server-ID": "coffer.example.com"}
    server.client().write(f"{aws.path}/login", **signed(headers=headers)).refused(400, "invalid Authorization header")
    assert not false_sts.asked


def test_only_signed_headers_are_passed_on_to_where_the_configuration_says(server, aws, false_sts):
    false_sts.answer = f"<GetCallerIdentityResponse>{IDENTITY}</GetCallerIdentityResponse>" % ("ann", "1")
    server.client().write(f"{aws.path}/login", **signed(headers={"X-Own": "1", "Connection": "upgrade"},
                                                        iam_request_url=encoded("https://inner.example.com/"))).ok(200)
    [(path, headers, body)] = false_sts.asked
    assert path == "/" and body == "Action=GetCallerIdentity&Version=2011-06-15"
    assert headers["Host"] == "inner.example.com" and "X-Own" not in headers and "Connection" not in headers


def presigned(more="", server_id=None, sent=None):
    """A login as terraform-provider-vault 5.7 sends it."""
    from botocore import auth, awsrequest, credentials
    headers = {"X-Vault-AWS-IAM-Server-ID": server_id} if server_id else {}
    asked = awsrequest.AWSRequest("GET", "https://sts.amazonaws.com/", headers, params={"Action": "GetCallerIdentity", "Version": "2011-06-15"})
    auth.SigV4QueryAuth(credentials.Credentials("AKIAX", "s", "a+token/="), "sts", "us-east-1").add_auth(asked)
    return {"role": "app", "iam_http_request_method": "GET", "iam_request_url": encoded(asked.url + more), "iam_request_body": "",
            "iam_request_headers": {"Host": ["sts.amazonaws.com"], **{name: [text] for name, text in (sent or headers).items()}}}


def test_a_presigned_url_is_passed_on_as_it_was_signed(server, aws, false_sts):
    aws.configure(sts_endpoint=false_sts.url, iam_server_id_header_value="coffer.example.com")
    false_sts.answer = f"<GetCallerIdentityResponse>{IDENTITY}</GetCallerIdentityResponse>" % ("ann", "1")
    login = presigned(server_id="coffer.example.com")
    server.client().write(f"{aws.path}/login", **login).ok(200)
    [(path, headers, body)] = false_sts.asked
    assert f"https://sts.amazonaws.com{path}" == base64.b64decode(login["iam_request_url"]).decode() and body == ""
    assert headers["Host"] == "sts.amazonaws.com" and headers["X-Vault-AWS-IAM-Server-ID"] == "coffer.example.com"


@pytest.mark.parametrize("more", ["&Action=AssumeRole", "&RoleArn=x", "&X-Amz-SignedHeaders=host", "&x-amz-signedheaders=host", "#", " ", "&a"])
def test_a_presigned_url_is_refused_when_it_says_more(server, aws, false_sts, more):
    server.client().write(f"{aws.path}/login", **presigned(more)).refused(400, "error parsing iam_request_url")
    assert not false_sts.asked


def test_a_presigned_url_must_have_the_server_id_signed(server, aws, false_sts):
    aws.configure(sts_endpoint=false_sts.url, iam_server_id_header_value="coffer.example.com")
    login = presigned(sent={"X-Vault-AWS-IAM-Server-ID": "coffer.example.com"})
    server.client().write(f"{aws.path}/login", **login).refused(400, "or it wasn't signed")
    assert not false_sts.asked


@pytest.mark.parametrize("region", ["s3", "s3-us-west-2", "", "us-east-1.example", "us-east-"])
def test_a_client_chooses_a_region_of_sts_and_no_other_service(server, aws, region):
    aws.configure(use_sts_region_from_client=True)
    headers = {"Authorization": f"AWS4-HMAC-SHA256 Credential=A/1/{region}/sts/aws4_request, SignedHeaders=host, Signature=0"}
    server.client().write(f"{aws.path}/login", **signed(headers=headers)).refused(400, "is not a region")


def log_in_from_another_account(mount, false_aws):
    """The headers with which its role is taken on, and those with which it is looked into. The local AWS has other accounts, but
    nobody who may do anything in them."""
    false_aws.answers = {
        "GetCallerIdentity": "<GetCallerIdentityResponse><GetCallerIdentityResult><UserId>AROA1:i-1</UserId><Account>%s</Account>"
                             "<Arn>arn:aws:sts::%s:assumed-role/shop/i-1</Arn></GetCallerIdentityResult></GetCallerIdentityResponse>"
                             % (OTHER, OTHER),
        "AssumeRole": "<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>ASIA1</AccessKeyId><SecretAccessKey>s"
                      "</SecretAccessKey><SessionToken>a-session</SessionToken></Credentials></AssumeRoleResult></AssumeRoleResponse>",
        "GetRole": f"<GetRoleResponse><GetRoleResult><Role><Arn>arn:aws:iam::{OTHER}:role/apps/shop</Arn><RoleId>AROA1</RoleId></Role>"
                   "</GetRoleResult></GetRoleResponse>"}
    mount.root.write(f"{mount.path}/config/client", iam_endpoint=false_aws.url, sts_endpoint=false_aws.url).ok(204)
    mount.root.write(f"{mount.path}/config/sts/{OTHER}", sts_role=f"arn:aws:iam::{OTHER}:role/look", external_id="e").ok(204)
    mount.role(f"arn:aws:iam::{OTHER}:role/apps/*").ok(204)
    assert mount.server.client().write(f"{mount.path}/login", **signed()).ok(200).auth["metadata"]["account_id"] == OTHER
    [_, (_, taken_on, body), (_, looked, _)] = false_aws.asked
    assert "role%2Flook" in body and "ExternalId=e" in body
    return taken_on, looked


def test_another_account_is_looked_into_by_a_role_there(aws, false_aws):
    _, looked = log_in_from_another_account(aws, false_aws)
    assert looked["X-Amz-Security-Token"] == "a-session" and "x-amz-security-token" in looked["Authorization"]


def test_the_role_in_another_account_is_taken_on_once_while_it_counts(aws, false_aws):
    log_in_from_another_account(aws, false_aws)
    end = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(hours=1)
    false_aws.answers["AssumeRole"] = false_aws.answers["AssumeRole"].replace(
        "</Credentials>", end.strftime("<Expiration>%Y-%m-%dT%H:%M:%SZ</Expiration></Credentials>"))
    false_aws.asked.clear()
    for _ in range(3):
        aws.server.client().write(f"{aws.path}/login", **signed()).ok(200)
    assert sum("Action=AssumeRole" in body for _, _, body in false_aws.asked) == 1
    aws.root.write(f"{aws.path}/config/client", access_key="AKIAOTHER").ok(204)
    aws.server.client().write(f"{aws.path}/login", **signed()).ok(200)
    assert sum("Action=AssumeRole" in body for _, _, body in false_aws.asked) == 2


def test_a_revoked_session_in_another_account_is_replaced(aws: Mount, false_aws: FalseSts) -> None:
    log_in_from_another_account(aws, false_aws)
    lasting = false_aws.answers["AssumeRole"].replace("</Credentials>", "<Expiration>2100-01-01T00:00:00Z</Expiration></Credentials>")
    false_aws.answers["AssumeRole"] = lasting
    aws.server.client().write(f"{aws.path}/login", **signed()).ok(200)
    false_aws.revoked.add("a-session")
    false_aws.answers["AssumeRole"] = lasting.replace("ASIA1", "ASIA2").replace("a-session", "another")
    time.sleep(5)  # a new session is not replaced
    aws.server.client().write(f"{aws.path}/login", **signed()).ok(200)
    assert false_aws.asked[-1][1]["X-Amz-Security-Token"] == "another"


def test_another_account_is_looked_into_with_temporary_keys_as_well(nodes, moto, false_aws):
    """Two tokens in a call, the server's and the role's, would be refused."""
    node = nodes.node(env={"AWS_ACCESS_KEY_ID": "ASIA0", "AWS_SECRET_ACCESS_KEY": "s", "AWS_SESSION_TOKEN": "own"})
    node.start()
    own = Mount(node.ready(), moto, "aws")
    own.root.write(f"{own.path}/config/client", access_key="").ok(204)
    taken_on, looked = log_in_from_another_account(own, false_aws)
    assert [taken_on.get_all("X-Amz-Security-Token"), looked.get_all("X-Amz-Security-Token")] == [["own"], ["a-session"]]


def test_instances_documents_are_refused_with_what_to_do_instead(server, aws):
    server.client().write(f"{aws.path}/login", pkcs7="x").refused(400, "logs in with iam")
    aws.role("x", auth_type="ec2").refused(400, "logs in with iam")


# ---- The command line ----

def log_in_by_command(env, path):
    return subprocess.run([settings.coffer_bin(), "login", "-method=aws", f"-path={path}", "-token-only", "role=app",
                           "header_value=coffer.example.com"], env=env, capture_output=True, text=True, timeout=60, check=False)


@pytest.mark.parametrize("place", ["environment", "pod", "file", "instance"])
def test_coffer_login_finds_the_keys_where_tools_of_aws_find_them(server, aws, tmp_path, place):
    arn, keys = aws.assume("web")
    aws.role(arn).ok(204)
    aws.configure(iam_server_id_header_value="coffer.example.com")
    env = {"PATH": os.environ["PATH"], "HOME": str(tmp_path), "VAULT_ADDR": server.address, "VAULT_CACERT": str(server.authority.ca_file)}
    names = ("aws_access_key_id", "aws_secret_access_key", "aws_session_token")
    if place == "environment":
        env |= {name.upper(): value for name, value in zip(names, keys)}
    elif place == "pod":
        (tmp_path / "token").write_text("a-token\n")
        env |= {"AWS_ROLE_ARN": arn, "AWS_WEB_IDENTITY_TOKEN_FILE": str(tmp_path / "token"), "AWS_ENDPOINT_URL_STS": aws.moto.url}
    elif place == "file":
        (tmp_path / ".aws").mkdir()
        lines = "\n".join(f"{name} = {value}" for name, value in zip(names, keys))
        (tmp_path / ".aws/credentials").write_text(f"[other]\naws_access_key_id=x\n\n[default]\n{lines}\n")
    with Metadata(keys) as instance:
        if place == "instance":
            env["AWS_EC2_METADATA_SERVICE_ENDPOINT"] = instance.url
        done = log_in_by_command(env, aws.name)
    assert done.returncode == 0, done.stderr
    server.client(done.stdout.strip()).read("auth/token/lookup-self").ok(200)
