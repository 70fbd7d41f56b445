# SPDX-License-Identifier: Apache-2.0
"""As whom, where and in which region an awskms seal calls KMS, and what it does if that fails."""
import json
import pathlib
from collections.abc import Iterator
from typing import Any

import pytest

from lib import released
from lib.auto_seal import initialise, restart_with, says, wait_open
from lib.aws_identities import IDENTITIES, POD, ROLE, STATIC, TOKEN_FILE, Identity, configure, signers
from lib.aws_metadata import Metadata
from lib.node import Node
from lib.process import wait_for
from lib.signed_aws import REGION, KmsAndSts

pytestmark = pytest.mark.coffer_only

WITH_FALLBACK = "87dbc122"  # the release that tried the default identity and endpoint after the configured ones
CHECK_OFTEN = {"COFFER_FAILPOINTS": "seal.check_often=error"}
FIPS, DUAL_STACK = {"AWS_USE_FIPS_ENDPOINT": "true"}, {"AWS_USE_DUALSTACK_ENDPOINT": "true"}
NO_ENDPOINT = {"endpoint": ""}


@pytest.fixture
def aws(tmp_path: pathlib.Path) -> Iterator[KmsAndSts]:
    with KmsAndSts(tmp_path / "aws") as made:
        yield made


def node_with(nodes: Any, aws: KmsAndSts, settings: dict[str, str], env: dict[str, str] | None = None, **options: Any) -> Node:
    node: Node = nodes.node(**configure(aws, Identity("", settings, env or {})), **options)
    return node


@pytest.mark.parametrize("name", [pytest.param(name, marks=[pytest.mark.exhaustive] * ("environment" in name or "AWS_" in name)) for name in IDENTITIES])
def test_kms_is_called_as_the_identity_that_is_configured(nodes: Any, aws: KmsAndSts, name: str) -> None:
    node = nodes.node(**configure(aws, IDENTITIES[name]))
    assert signers(aws, node) == {IDENTITIES[name].principal}
    assert "unknown setting" not in node.process.text()
    assert ("role_arn has no effect" in node.process.text()) == (name.startswith("role and") and "token" not in name)


def test_a_role_is_assumed_under_its_session_name_and_not_for_each_call(nodes: Any, aws: KmsAndSts) -> None:
    node = node_with(nodes, aws, ROLE | {"role_session_name": "unsealing"}, CHECK_OFTEN)
    node.start()
    initialise(node)
    wait_for("sessions are used again", lambda: len(aws.kms_calls()) >= len(aws.session_names) + 3)
    assert set(aws.session_names) == {"unsealing"}


def test_two_seals_do_not_share_a_session(nodes: Any, aws: KmsAndSts) -> None:
    stanzas = "".join(aws.stanza(name=name, role_arn=f"{ROLE['role_arn']}-{name}") for name in "ab")
    assert signers(aws, nodes.node(config_extra=stanzas, env=aws.env())) == {"role.sealer-a", "role.sealer-b"}


# ---- Endpoints and regions. AWS's host names lead to the stand-in, which is the node's proxy. ----

@pytest.mark.parametrize("env, kms, sts", [
    ({}, f"kms.{REGION}.amazonaws.com", f"sts.{REGION}.amazonaws.com"),
    (FIPS, f"kms-fips.{REGION}.amazonaws.com", f"sts-fips.{REGION}.amazonaws.com"),
    (DUAL_STACK, f"kms.{REGION}.api.aws", f"sts.{REGION}.api.aws"),
    (FIPS | DUAL_STACK, f"kms-fips.{REGION}.api.aws", f"sts-fips.{REGION}.api.aws"),
    ({"AWS_ENDPOINT_URL": f"https://all.{REGION}.api.aws"}, f"all.{REGION}.api.aws", f"all.{REGION}.api.aws"),
    ({"AWS_ENDPOINT_URL": f"https://all.{REGION}.api.aws", "AWS_ENDPOINT_URL_KMS": f"https://own.{REGION}.api.aws/"},
     f"own.{REGION}.api.aws", f"all.{REGION}.api.aws"),
    ({"AWS_ENDPOINT_URL_KMS": f"https://own.{REGION}.api.aws", "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS": "true"},
     f"kms.{REGION}.amazonaws.com", f"sts.{REGION}.amazonaws.com"),
])
def test_the_variables_of_aws_choose_the_endpoints(nodes: Any, aws: KmsAndSts, env: dict[str, str], kms: str, sts: str) -> None:
    signers(aws, node_with(nodes, aws, ROLE | NO_ENDPOINT, env))
    assert {(call.action, call.host) for call in aws.calls} == {("AssumeRole", sts), ("Encrypt", kms), ("Decrypt", kms)}


def test_the_endpoint_of_the_stanza_wins_over_the_variables_and_may_end_in_a_slash(nodes: Any, aws: KmsAndSts) -> None:
    signers(aws, node_with(nodes, aws, {"endpoint": f"{aws.url}/"}, FIPS | {"AWS_ENDPOINT_URL": f"https://all.{REGION}.api.aws"}))
    assert {call.host for call in aws.calls} == {f"127.0.0.1:{aws.port}"}


def test_a_ca_is_trusted_only_if_aws_ca_bundle_or_the_machine_has_it(nodes: Any, aws: KmsAndSts, authority: Any) -> None:
    other_ca = {"SSL_CERT_FILE": str(authority.ca_file)}
    node = node_with(nodes, aws, ROLE | NO_ENDPOINT, other_ca)
    node.start()
    node.api("PUT", "sys/init", recovery_shares=1, recovery_threshold=1).refused(502, "certificate")
    node = node_with(nodes, aws, ROLE | NO_ENDPOINT, other_ca | {"AWS_CA_BUNDLE": str(aws.authority.ca_file)})
    assert signers(aws, node) == {"role.sealer"}


@pytest.mark.parametrize("bundle", ["~/missing", "~/token"])
def test_a_bad_aws_ca_bundle_is_reported_and_skipped(nodes: Any, aws: KmsAndSts, bundle: str) -> None:
    node = node_with(nodes, aws, NO_ENDPOINT, {"AWS_CA_BUNDLE": bundle})
    assert signers(aws, node) == {"machine"} and "AWS_CA_BUNDLE is ignored" in node.process.text()


@pytest.mark.parametrize("profile, region", [("", "eu-north-1"), ("ops", "eu-south-2"), ("seal", "ap-east-1")])
def test_without_a_region_that_of_the_profile_or_else_the_instance_is_used(nodes: Any, aws: KmsAndSts, profile: str, region: str) -> None:
    with Metadata(("", "", "")) as instance:
        instance.region = "ap-east-1"
        node = node_with(nodes, aws, STATIC | {"region": ""}, {"AWS_REGION": "", "AWS_PROFILE": profile, "AWS_EC2_METADATA_DISABLED": "false",
                                                              "AWS_EC2_METADATA_SERVICE_ENDPOINT": instance.url})
        (aws.authority.folder / ".aws/config").write_text("[default]\nregion = eu-north-1 # Stockholm\n[profile ops]\nregion=eu-south-2\n")
        signers(aws, node)
    assert {call.region for call in aws.calls} == {region}


# ---- Identities and endpoints that cannot be used ----

UNUSABLE = [
    (ROLE, {}, "cannot take on arn:aws:iam::123456789012:role/sealer: AccessDenied"),
    (ROLE | TOKEN_FILE, {}, "KMS refuses: AccessDeniedException"),
    (ROLE | {"web_identity_token_file": "~/missing"}, {}, "web_identity_token_file: "),
    (TOKEN_FILE, {}, "web_identity_token_file needs role_arn"),
    ({"access_key": "half"}, {}, "access_key and secret_key must be given together"),
    ({"shared_creds_filename": "~/missing"}, {}, 'cannot read keys of the profile "default"'),
    ({"shared_creds_profile": "missing"}, {}, 'cannot read keys of the profile "missing"'),
    ({}, {"AWS_PROFILE": "missing"}, 'cannot read keys of the profile "missing"'),
    ({}, {"AWS_ROLE_ARN": POD["AWS_ROLE_ARN"]}, "cannot take on"),
    (NO_ENDPOINT, FIPS, "cannot reach https://kms-fips."),
    (NO_ENDPOINT, DUAL_STACK, f"cannot reach https://kms.{REGION}.api.aws"),
    (NO_ENDPOINT, {"AWS_ENDPOINT_URL": f"https://kms.{REGION}.api.aws"}, f"cannot reach https://kms.{REGION}.api.aws"),
]


def diagnosis(node: Node) -> dict[str, tuple[str, str]]:
    """The status and message of each check of the seal, by the program under test in the node's environment."""
    done = node.cli("operator", "diagnose", f"-config={node.config_file}", "-format=json", env=node.env, binary=node.default_binary())
    seal, = (group for group in json.loads(done.stdout)["children"] if group["name"] == "Check Seal")
    assert (done.returncode == 1) == (seal["status"] == "fail"), done.stdout
    return {check["name"]: (check["status"], check["message"]) for check in seal["children"]}


def with_data(node: Node) -> Node:
    node.start()
    initialise(node)
    node.wait_active()
    node.root.write("sys/mounts/kv", type="kv").ok(204)
    for number in range(20):
        node.root.write(f"kv/{number}", x=str(number)).ok(204)
    return node


def stored_values(node: Node) -> list[str]:
    wait_open(node)
    return [node.root.read(f"kv/{number}").ok(200).data["x"] for number in range(20)]


def break_choices(aws: KmsAndSts) -> None:
    aws.denied = {("machine", "AssumeRole"), ("role.sealer", "Encrypt"), ("role.sealer", "Decrypt")}
    aws.dead_hosts = {f"kms-fips.{REGION}.amazonaws.com", f"kms.{REGION}.api.aws"}


def names_in(error: str) -> set[str]:
    return set(error.partition('seal "awskms" with ')[2].partition(":")[0].split(", "))


@pytest.mark.parametrize("settings, env, reason", UNUSABLE)
def test_a_seal_that_cannot_be_used_as_configured_calls_kms_in_no_other_way(
        nodes: Any, aws: KmsAndSts, settings: dict[str, str], env: dict[str, str], reason: str) -> None:
    break_choices(aws)
    node = node_with(nodes, aws, settings, env)
    node.start()
    error, = node.api("PUT", "sys/init", recovery_shares=1, recovery_threshold=1).errors
    assert reason in error and names_in(error) == {name for name, value in ({"endpoint": aws.url} | settings | env).items() if value}
    assert not aws.kms_calls() and not node.status()["initialized"]


@pytest.mark.parametrize("settings, env, reason", [UNUSABLE[0], *(pytest.param(*case, marks=pytest.mark.exhaustive) for case in UNUSABLE[1:])])
def test_a_node_that_depended_on_the_fallback_stays_sealed_until_the_setting_is_removed(
        nodes: Any, aws: KmsAndSts, settings: dict[str, str], env: dict[str, str], reason: str) -> None:
    break_choices(aws)
    node = with_data(node_with(nodes, aws, settings, env, binary=released.binary(WITH_FALLBACK)))
    assert {call.principal for call in aws.kms_calls()} == {"machine"}
    status, message = diagnosis(node)["Check Automatic Unsealing"]
    assert status == "fail" and reason in message and names_in(message) >= {*settings, *env} - {"endpoint"}

    node.stop()
    aws.calls.clear()
    node.binary = node.default_binary()
    node.start()
    says(node, f"cannot unseal yet: {message.partition(reason)[0]}{reason}")
    assert node.status()["sealed"] and not aws.kms_calls()

    node.env = {name: value for name, value in node.env.items() if name not in env}
    restart_with(node, aws.stanza())
    assert stored_values(node) == list(map(str, range(20)))
    assert {status for status, _ in diagnosis(node).values()} == {"ok"}


def test_diagnose_fails_if_a_role_can_use_its_own_key_but_not_the_one_of_the_data(nodes: Any, aws: KmsAndSts) -> None:
    aws.denied = {("machine", "AssumeRole")}
    node = with_data(node_with(nodes, aws, ROLE, binary=released.binary(WITH_FALLBACK)))
    aws.denied, aws.aliases["role.sealer"] = {("role.sealer", "k1")}, "k2"
    node.restart()
    wait_open(node)
    wait_for("the state's file has the key", lambda: diagnosis(node)["Check Stored Unseal Key"][0] != "skipped", timeout=30)
    checks = diagnosis(node)
    assert [status for status, _ in checks.values()] == ["ok", "fail"]
    assert "role_arn" in names_in(checks["Check Stored Unseal Key"][1])
    node.binary = node.default_binary()
    node.restart()
    says(node, 'cannot unseal yet: seal "awskms" with role_arn, endpoint: KMS refuses')
