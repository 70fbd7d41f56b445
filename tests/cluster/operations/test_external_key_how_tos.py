# SPDX-License-Identifier: Apache-2.0
"""The how-tos on CA keys in an HSM and in KMS, word for word: on three audited nodes, through a standby, in a namespace."""
import json
import pathlib
import shutil
from collections.abc import Iterator
from typing import Any

import pytest
from cryptography import x509

from lib import addresses
from lib.acme import ADDRESS, certbot
from lib.auto_seal import AutoUnsealed
from lib.cluster import Cluster
from lib.dns import NameServer
from lib.key_devices import Ca
from lib.manual import HOW_TO, Example, blocks_of, ends_as, examples_of, place, run, session_env  # noqa: F401 (fixture)
from lib.process import wait_for
from lib.production import ADMIN_POLICY, CONFIG, NAMESPACE, set_up_audit_and_namespace, token_with_policy
from lib.signing_kms import SigningKms
from lib.softhsm import PIN, SoftHsm

pytestmark = [pytest.mark.coffer_only, pytest.mark.needs_root]


@pytest.fixture
def resolver(tmp_path: pathlib.Path) -> Iterator[str]:
    with addresses.local(ADDRESS):
        names = NameServer(ADDRESS, tmp_path)
        yield names.where
        names.close()


def config_of(page: pathlib.Path) -> str:
    """The stand-in for KMS is on loopback."""
    stanzas = "".join(block["text"] for _, block in blocks_of(page) if block["language"] == "hcl")
    return CONFIG + stanzas.replace("lend = [", 'lend = ["loopback", ')


def type_in(examples: list[Example], folder: pathlib.Path, env: dict[str, str]) -> None:
    output, errors, code = run("set -eu\n" + "".join(example.text for example in examples), folder, session_env(folder, None) | env)
    assert code == 0 and (not examples[-1].shown or ends_as(examples[-1].shown, output)), output + errors


def follow_at_standby(cluster: Cluster, examples: list[Example], folder: pathlib.Path, env: dict[str, str]) -> Ca:
    set_up_audit_and_namespace(cluster.root)
    token, standby = token_with_policy(cluster.root.within(NAMESPACE), "admin", ADMIN_POLICY), cluster.standbys()[0]
    type_in(examples, folder, env | {"VAULT_ADDR": standby.address, "VAULT_CACERT": str(cluster.authority.ca_file), "VAULT_TOKEN": token,
                                     "VAULT_NAMESPACE": NAMESPACE})
    return Ca(standby.client(token).within(NAMESPACE), "pki").load()


def check_across_a_change_of_leader(cluster: Cluster, ca: Ca, resolver: str, folder: pathlib.Path) -> None:
    url = f"{ca.client.address}/v1/{NAMESPACE}/pki"
    ca.client.write("pki/roles/web", allow_any_name=True, key_type="any", max_ttl="2160h").ok()
    ca.client.request("POST", "pki/config/cluster", body={"path": url}).ok()
    ca.client.write("pki/config/acme", enabled=True, default_directory_policy="role:web", dns_resolver=resolver).ok()
    certbot(cluster.nodes[0], f"{url}/acme/directory", folder, "certonly", "--standalone", "--http-01-address", ADDRESS, "-d", "shop.example.test")
    leaf = x509.load_pem_x509_certificate((folder / "c/live/shop.example.test/cert.pem").read_bytes())
    assert ca.status_by_openssl(leaf, folder) == ("good", "good")

    cluster.hand_over(next(node for node in cluster.standbys() if node.address != ca.client.address))
    wait_for("the standby follows the new leader", lambda: ca.client.read("pki/roles/web").status == 200)
    assert ca.status_by_openssl(leaf, folder) == ("good", "good")
    ca.revoke(leaf)
    assert ca.status_by_openssl(leaf, folder) == ("revoked", "revoked")
    audit = "".join(node.audit_file.read_text() for node in cluster.nodes if node.audit_file.exists())
    assert "pki/root/generate/kms" in audit and f'"{PIN}"' not in audit


def failing(cluster: Cluster) -> set[tuple[str, str]]:
    findings = json.loads(cluster.leader().cli("status", "-format=json", token=cluster.root_token).stdout).get("findings", [])
    return {(finding["node_id"], finding["subject"]) for finding in findings if finding["kind"] == "external_key_failing"}


def test_a_ca_works_with_its_key_in_the_token_that_is_also_the_seal(nodes: Any, resolver: str, place: pathlib.Path) -> None:  # noqa: F811
    page, hsm, cluster = HOW_TO / "hsm-ca.md", SoftHsm(place), nodes.cluster(0)
    create_key, *rest = examples_of(page)
    hsm.new_aes("unseal")
    type_in([create_key], place, hsm.env | {"PIN": PIN})
    cluster.__class__ = AutoUnsealed
    for name in ("node1", "node2", "node3"):  # each has a copy of the token, because SoftHSM rewrites it at every login
        shutil.copytree(hsm.folder / "tokens", place / name)
        (place / f"{name}.conf").write_text(f"directories.tokendir = {place / name}\n")
        cluster.add_node(name, config_extra=config_of(page) + hsm.stanza(key_label="unseal"), env={"SOFTHSM2_CONF": str(place / f"{name}.conf")})
    ca = follow_at_standby(cluster.ready(), rest, place, {"PIN": PIN})
    check_across_a_change_of_leader(cluster, ca, resolver, place)

    cluster.add_node("node4", config_extra=CONFIG + hsm.stanza(key_label="unseal"), env=hsm.env)
    cluster.join(cluster.nodes[-1])  # the leader's seal uses the token between two signatures
    ca.client.write("pki/issue/web", common_name="a.example.test", key_type="ec").ok(200)
    wait_for("the node without the library is reported", lambda: failing(cluster) == {("node4", f"{NAMESPACE}/hsm:root")}, every=0.5)


def test_a_ca_works_with_its_key_in_kms(nodes: Any, resolver: str, place: pathlib.Path) -> None:  # noqa: F811
    page, kms = HOW_TO / "kms-ca.md", SigningKms(place / "kms")
    cluster = nodes.cluster(3, config_extra=config_of(page), env=kms.env() | {"COFFER_FAILPOINTS": "external_key.test_often=error"}).ready()
    operator = {"AWS_ACCESS_KEY_ID": "AKIA.ann", "AWS_SECRET_ACCESS_KEY": "secret-of-ann", "AWS_ENDPOINT_URL_KMS": kms.url}
    ca = follow_at_standby(cluster, examples_of(page), place, operator)
    check_across_a_change_of_leader(cluster, ca, resolver, place)
    assert {(call.principal, call.action) for call in kms.calls} == {("ann", "CreateKey"), ("machine", "GetPublicKey"), ("machine", "Sign")}

    kms.faults["Sign"] = "denied"
    wait_for("all nodes report the key", lambda: len(failing(cluster)) == 3, every=0.5)
    kms.heal()
    wait_for("the findings are gone", lambda: not failing(cluster), every=0.5)
    kms.close()
