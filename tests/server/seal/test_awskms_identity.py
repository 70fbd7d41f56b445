# SPDX-License-Identifier: Apache-2.0
"""As whom, where and in which region an awskms seal calls KMS, and what it does if that fails."""
import json
import pathlib
import time
from collections.abc import Iterator
from typing import Any

import pytest

from lib import released
from lib.auto_seal import AutoUnsealed, initialise, restart_with, says, wait_open
from lib.aws_identities import IDENTITIES, POD, ROLE, STATIC, TOKEN_FILE, Identity, configure, signers
from lib.aws_metadata import Metadata
from lib.ceremony import begin
from lib.node import Node
from lib.process import wait_for
from lib.signed_aws import REGION, KmsAndSts, Refused

pytestmark = pytest.mark.coffer_only

BEFORE_2_6 = "0c1b5559"
FALLS_BACK = "falls back to the default AWS identity and endpoint"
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


def falling_back(node: Node) -> set[str]:
    """The nodes that have the finding."""
    answer = node.root.read("sys/storage/raft/configuration", findings="true")
    findings = answer.data["findings"] if answer.status == 200 else []
    return {finding["node_id"] for finding in findings if finding["kind"] == "seal_fallback"}


@pytest.mark.parametrize("name", [pytest.param(name, marks=[pytest.mark.exhaustive] * ("environment" in name or "AWS_" in name)) for name in IDENTITIES])
def test_kms_is_called_as_the_identity_that_is_configured(nodes: Any, aws: KmsAndSts, name: str) -> None:
    node = nodes.node(**configure(aws, IDENTITIES[name]))
    assert signers(aws, node) == {IDENTITIES[name].principal}
    assert FALLS_BACK not in node.process.text() and "unknown setting" not in node.process.text()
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


# ---- Falling back ----

@pytest.mark.parametrize("settings, env, reason", [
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
])
def test_a_node_that_ignored_a_setting_still_unseals_and_logs_why_it_cannot_use_it(
        nodes: Any, aws: KmsAndSts, settings: dict[str, str], env: dict[str, str], reason: str) -> None:
    aws.denied = {("machine", "AssumeRole"), ("role.sealer", "Decrypt")}
    aws.dead_hosts = {f"kms-fips.{REGION}.amazonaws.com", f"kms.{REGION}.api.aws"}
    node = node_with(nodes, aws, settings, env, binary=released.binary(BEFORE_2_6))
    assert signers(aws, node) == {"machine"}
    node.binary = node.default_binary()
    node.start()
    wait_for("it unseals", lambda: not node.status()["sealed"])
    says(node, f"{FALLS_BACK} for kms:Decrypt: {reason}")


def test_an_upgraded_cluster_unseals_with_a_role_that_cannot_be_assumed_and_says_so(nodes: Any, aws: KmsAndSts, tmp_path: pathlib.Path) -> None:
    aws.denied = {("machine", "AssumeRole")}
    options = configure(aws, Identity("", ROLE, CHECK_OFTEN))
    cluster = AutoUnsealed(tmp_path / "cluster", nodes.authority, binary=released.binary(BEFORE_2_6), is_steady=True, **options)
    nodes.made.append(cluster)
    cluster.ready().root.write("cubbyhole/a", x="1").ok(204)
    first = cluster.wait_leader()
    done = first.cli("operator", "upgrade-check", "-format=json", token=cluster.root_token, binary=first.default_binary())
    assert done.returncode == 0 and "awskms-identity" in [rule["id"] for rule in json.loads(done.stdout)["notices"]]
    for node in [*cluster.standbys(), first]:
        node.binary = node.default_binary()
        node.restart()
        wait_for(f"{node.name} unseals", lambda node=node: not node.status()["sealed"])
        says(node, f"{FALLS_BACK} for kms:Decrypt: cannot take on {ROLE['role_arn']}")
    assert cluster.read_after_election("cubbyhole/a").ok(200).data == {"x": "1"}
    wait_for("each node has the finding", lambda: len(falling_back(cluster.wait_leader())) == 3, timeout=30)
    assert "works only by ignoring the identity" in cluster.wait_leader().cli("status", token=cluster.root_token).stdout
    aws.denied.clear()
    wait_for("the findings end", lambda: not falling_back(cluster.wait_leader()), timeout=30)


@pytest.mark.exhaustive
def test_a_role_that_cannot_encrypt_has_the_finding_until_it_can(nodes: Any, aws: KmsAndSts) -> None:
    aws.denied = {("role.sealer", "Encrypt")}
    node = node_with(nodes, aws, ROLE, CHECK_OFTEN)
    node.start()
    initialise(node)
    wait_for("it has the finding", lambda: falling_back(node), timeout=30)
    aws.denied.clear()
    wait_for("the finding ends", lambda: not falling_back(node), timeout=30)


def test_a_fallback_does_not_move_the_unseal_key_to_the_key_that_the_alias_names_for_the_role(nodes: Any, aws: KmsAndSts) -> None:
    aws.denied, aws.aliases["role.sealer"] = {("role.sealer", "Decrypt")}, "k2"
    node = node_with(nodes, aws, {})
    node.start()
    keys = initialise(node)
    restart_with(node, aws.stanza(**ROLE))
    wait_open(node)
    nonce = begin(node, secret_shares=1, secret_threshold=1)
    node.api("PUT", "sys/rekey/update", keys.root_token, key=keys.shares[0], nonce=nonce).ok(200)
    assert {call.principal for call in aws.kms_calls()} == {"machine"}


def test_a_throttled_call_does_not_move_the_unseal_key_to_the_machines_key(nodes: Any, aws: KmsAndSts, monkeypatch: pytest.MonkeyPatch) -> None:
    aws.aliases["role.sealer"], answer = "k2", aws._kms
    node = node_with(nodes, aws, ROLE)
    node.start()
    keys = initialise(node)

    def throttle(request: Any) -> dict[str, Any]:
        reply = answer(request)
        if aws.calls[-1].action == "Encrypt" and aws.calls[-1].principal == "role.sealer":
            raise Refused("Throttling")
        return reply
    monkeypatch.setattr(aws, "_kms", throttle)
    nonce = begin(node, secret_shares=1, secret_threshold=1)
    assert "Throttling" in node.api("PUT", "sys/rekey/update", keys.root_token, key=keys.shares[0], nonce=nonce).errors[0]
    assert {call.principal for call in aws.kms_calls()} == {"role.sealer"}


def test_the_unseal_key_stays_with_its_kms_key_while_an_earlier_version_is_a_member(nodes: Any, aws: KmsAndSts, tmp_path: pathlib.Path) -> None:
    aws.aliases["role.sealer"] = "k2"
    cluster = AutoUnsealed(tmp_path / "cluster", nodes.authority, binary=released.binary(BEFORE_2_6), is_steady=True,
                           **configure(aws, Identity("", ROLE, {})))
    nodes.made.append(cluster)
    old = cluster.ready().wait_leader()
    upgraded = cluster.standbys()
    for node in upgraded:
        node.binary = node.default_binary()
        node.restart()
        wait_for(f"{node.name} unseals", lambda node=node: not node.status()["sealed"])
    old.stop()
    says(cluster.wait_leader(), "moving the unseal key to another KMS key")
    assert not any("the unseal key was replaced" in node.process.text_since_start() for node in upgraded)


def test_a_role_that_fails_slowly_is_not_tried_at_each_call(nodes: Any, aws: KmsAndSts, monkeypatch: pytest.MonkeyPatch) -> None:
    tries: list[float] = []

    def hang(request: object) -> bytes:
        tries.append(time.monotonic())
        time.sleep(2)
        raise Refused("AccessDenied")
    node = node_with(nodes, aws, {})
    node.start()
    keys = initialise(node)
    monkeypatch.setattr(aws, "_sts", hang)
    restart_with(node, aws.stanza(**ROLE))
    wait_open(node)
    n_tries, nonce = len(tries), begin(node, secret_shares=1, secret_threshold=1)
    node.api("PUT", "sys/rekey/update", keys.root_token, key=keys.shares[0], nonce=nonce).ok(200)
    assert len(tries) == n_tries > 0


def test_if_both_identities_fail_the_error_has_both_reasons(nodes: Any, aws: KmsAndSts) -> None:
    aws.denied = {("machine", "AssumeRole"), ("machine", "Encrypt")}
    node = node_with(nodes, aws, ROLE)
    node.start()
    error, = node.api("PUT", "sys/init", recovery_shares=1, recovery_threshold=1).errors
    assert "cannot take on" in error and "KMS refuses: AccessDeniedException" in error
