# SPDX-License-Identifier: Apache-2.0
"""What anybody may read of a PKI mount, besides single certificates and their status."""
import pytest
from cryptography import x509

from lib.client import Client

pytestmark = [pytest.mark.coffer_only, pytest.mark.sanitized]


@pytest.fixture(scope="module")
def root_ca(server) -> x509.Certificate:
    root = server.root
    root.write("sys/mounts/public", type="pki", config={"allowed_response_headers": ["Replay-Nonce"]}).ok(204)
    made = root.write("public/root/generate/internal", common_name="Company", key_type="ec").ok(200)
    root.write("public/roles/web", allow_any_name=True).ok(200)
    root.write("public/config/cluster", path="https://coffer.example.com/v1/public").ok(200)
    root.write("public/config/acme", enabled=True).ok(200)
    root.write("public/config/crl", auto_rebuild=True, enable_delta=True).ok(200)
    return x509.load_pem_x509_certificate(made.data["certificate"].encode())


@pytest.fixture
def anybody(server) -> Client:
    return server.client()


def test_both_forms_of_the_chain_have_the_authority(anybody: Client, root_ca: x509.Certificate) -> None:
    assert x509.load_pem_x509_certificates(anybody.read("public/ca_chain").ok(200).raw) == [root_ca]
    assert x509.load_pem_x509_certificates(anybody.read("public/cert/ca_chain").ok(200).data["certificate"].encode()) == [root_ca]


def test_the_delta_crl_in_json_is_signed_by_the_authority(anybody: Client, root_ca: x509.Certificate) -> None:
    delta = x509.load_pem_x509_crl(anybody.read("public/cert/delta-crl").ok(200).data["certificate"].encode())
    assert delta.is_signature_valid(root_ca.public_key())
    assert delta.extensions.get_extension_for_class(x509.DeltaCRLIndicator).critical


@pytest.mark.usefixtures("root_ca")
@pytest.mark.parametrize("directory", ["", "roles/web/", "issuer/default/", "issuer/default/roles/web/"])
def test_each_acme_directory_gives_a_new_nonce_each_time(anybody: Client, directory: str) -> None:
    assert len({anybody.read(f"public/{directory}acme/new-nonce").ok(204).headers["Replay-Nonce"] for _ in range(2)}) == 2
