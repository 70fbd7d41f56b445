# SPDX-License-Identifier: Apache-2.0
"""CRLs, CA certificates and OCSP as verifiers fetch them, in a namespace and through a standby."""
import json
import uuid
from typing import Any

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.serialization import Encoding
from cryptography.x509 import ocsp

from lib import settings
from lib.client import Answer, Client
from lib.company import Signer
from lib.node import Node
from lib.process import wait_for
from lib.production import Production

pytestmark = [pytest.mark.coffer_only, pytest.mark.sanitized]


class Pki:
    def __init__(self, client: Client, **root: Any) -> None:
        self.client, self.mount = client, f"pki-{uuid.uuid4().hex[:8]}"
        client.write(f"sys/mounts/{self.mount}", type="pki").ok(204)
        made = self.write("root/generate/internal", common_name="CA", issuer_name="old", key_name="key", ttl="9h", **(root or {"key_type": "ec"}))
        self.root = x509.load_pem_x509_certificate(made["certificate"].encode())
        self.write("roles/any", allow_any_name=True, key_type="ec", ttl="1h")

    def write(self, path: str, **body: Any) -> dict[str, Any]:
        return self.client.write(f"{self.mount}/{path}", **body).ok(200).data

    def get(self, path: str, since: str = "") -> Answer:
        return self.client.request("GET", f"{self.mount}/{path}", headers={"If-Modified-Since": since} if since else {})

    def crl(self, path: str = "crl") -> x509.CertificateRevocationList:
        return x509.load_der_x509_crl(self.get(path).ok(200).raw)

    def revoked(self) -> x509.Certificate:
        issued = self.write("issue/any", common_name="a")
        self.write("revoke", serial_number=issued["serial_number"])
        return x509.load_pem_x509_certificate(issued["certificate"].encode())

    def pass_conditions(self) -> None:
        self.client.write(f"sys/mounts/{self.mount}/tune", passthrough_request_headers="If-Modified-Since",
                          allowed_response_headers="Last-Modified").ok()

    def date_of(self, path: str) -> str:
        """Returns an If-Modified-Since date for which the path answers 304."""
        def found() -> str | None:
            date = self.get(path).ok(200).headers.get("Last-Modified")
            return date if date and self.get(path, date).status == 304 else None
        return wait_for(f"{path} is not modified", found)


@pytest.fixture
def client(shared_production: Production) -> Client:
    return shared_production.at_standby(shared_production.admin)


def test_a_retired_issuer_has_a_crl_while_its_reissue_may_sign(client: Client) -> None:
    pki = Pki(client)
    serial = pki.revoked().serial_number
    pki.write("issuers/generate/root/existing", common_name="CA", key_ref="key", issuer_name="new")
    pki.write("issuers/generate/root/internal", common_name="CA", key_type="ec")
    client.patch(f"{pki.mount}/issuer/old", usage="read-only").ok(200)
    key: Any = pki.root.public_key()
    for path in ("crl", "issuer/old/crl/der"):
        assert [entry.serial_number for entry in pki.crl(path)] == [serial]
        assert pki.crl(path).is_signature_valid(key)
    client.patch(f"{pki.mount}/issuer/new", usage="read-only").ok(200)
    pki.get("issuer/old/crl/der").refused(400, "unable to find CRL")


def test_only_what_is_unchanged_gets_304(client: Client) -> None:
    pki = Pki(client)
    pki.write("issuers/generate/root/internal", common_name="Other", key_type="ec", issuer_name="other")
    pki.crl("issuer/other/crl/der")
    pki.get("crl", "Fri, 01 Jan 2100 00:00:00 GMT").ok(200)
    pki.pass_conditions()
    pki.get("crl", "yesterday").ok(200)
    date = pki.date_of("crl")
    pki.revoked()
    pki.get("crl", date).ok(200)
    dates = {path: pki.date_of(path) for path in ("crl", "cert/crl", "ca", "ca/pem", "issuer/default/json")}
    pki.write("config/issuers", default="other")
    for path, date in dates.items():
        pki.get(path, date).ok(200)


@pytest.mark.upgrades
def test_a_mount_of_an_earlier_release_gets_304(nodes: Any) -> None:
    node = nodes.released("a63f8f64")
    pki = Pki(node.root)
    pki.pass_conditions()
    pki.crl()
    node.upgrade()
    assert pki.date_of("ca")
    assert pki.date_of("crl")


def test_a_full_crl_names_its_delta_crls(client: Client) -> None:
    pki = Pki(client)
    pki.write("config/urls", delta_crl_distribution_points="http://ca.example.com/delta")
    (point,) = pki.crl().extensions.get_extension_for_class(x509.FreshestCRL).value
    assert point.full_name == [x509.UniformResourceIdentifier("http://ca.example.com/delta")]
    assert x509.FreshestCRL.oid not in [one.oid for one in pki.crl("crl/delta").extensions]
    pki.revoked()
    pki.write("config/urls", delta_crl_distribution_points="{{cluster_path}}/delta", enable_templating=True)
    assert x509.FreshestCRL.oid not in [one.oid for one in pki.crl().extensions]


def test_ocsp_uses_the_issuers_hash_and_gives_no_unspecified_reason(client: Client) -> None:
    pki = Pki(client, key_type="rsa", signature_bits=384)
    question = ocsp.OCSPRequestBuilder().add_certificate(pki.revoked(), pki.root, hashes.SHA256()).build().public_bytes(Encoding.DER)
    answer = client.request("POST", f"{pki.mount}/ocsp", raw=question, headers={"Content-Type": "application/ocsp-request"})
    response = ocsp.load_der_ocsp_response(answer.ok(200).raw)
    assert response.certificate_status == ocsp.OCSPCertStatus.REVOKED
    assert (response.signature_algorithm_oid, response.revocation_reason) == (x509.SignatureAlgorithmOID.RSA_WITH_SHA384, None)


def test_the_health_check_of_bao_passes_over_an_issuer_whose_key_is_elsewhere(server: Node, root: Client) -> None:
    pki = Pki(root)
    pki.write("issuers/import/cert", pem_bundle=Signer("Elsewhere").pem)
    checked = server.cli("pki", "health-check", "-format=json", pki.mount, token=root.token, binary=settings.bao_bin())
    assert "crl_validity_period" in json.loads(checked.stdout), checked.stderr
