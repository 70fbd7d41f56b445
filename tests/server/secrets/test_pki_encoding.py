# SPDX-License-Identifier: Apache-2.0
"""Certificates and keys of every type, as Python's cryptography and Go's crypto/x509 read them."""
import json
import random
import subprocess
from typing import Any

import pytest
from clients.build import Unavailable, build
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, load_pem_private_key

from lib.client import Client
from lib.company import name_of
from lib.node import Node

pytestmark = pytest.mark.coffer_only

TYPES = [("rsa", 2048), ("ec", 224), ("ec", 256), ("ec", 384), ("ec", 521), ("ed25519", 0)]
CURVES = [ec.SECP224R1(), ec.SECP256R1(), ec.SECP384R1(), ec.SECP521R1()]
NAME = "a.example.com"


def csr_of(key: Any) -> str:
    digest = None if isinstance(key, ed25519.Ed25519PrivateKey) else hashes.SHA256()
    return x509.CertificateSigningRequestBuilder().subject_name(name_of(NAME)).sign(key, digest).public_bytes(Encoding.PEM).decode()


def keys_with_leading_zeroes() -> list[Any]:
    """Returns three keys for each curve: with a leading zero byte in the scalar, in x, and in y."""
    draw = random.Random(1)
    keys: list[Any] = [ed25519.Ed25519PrivateKey.from_private_bytes(bytes(2) + draw.randbytes(30))]
    for curve in CURVES:
        bits = (curve.key_size - 1) // 8 * 8
        keys.append(ec.derive_private_key(draw.getrandbits(bits), curve))
        for coordinate in ("x", "y"):
            candidates = (ec.derive_private_key(draw.getrandbits(curve.key_size - 1), curve) for _ in range(10000))
            keys.append(next(key for key in candidates if getattr(key.public_key().public_numbers(), coordinate) < 1 << bits))
    return keys


def new_authority(root: Client, kind: str, bits: int) -> str:
    mount = f"encoding-{kind}-{bits}"
    root.write(f"sys/mounts/{mount}", type="pki").ok(204)
    root.write(f"{mount}/root/generate/internal", common_name="Company", key_type=kind, key_bits=bits, ttl="2h").ok(200)
    root.write(f"{mount}/roles/any", allow_any_name=True, key_type="any", no_store=True, ttl="1h").ok(200)
    return mount


@pytest.fixture(scope="module")
def issued(server: Node) -> list[dict[str, Any]]:
    """For each key type, creates a CA and issues a certificate in both private key formats. Then signs CSRs, and adds their
    private keys to the results."""
    root, made = server.root, []
    for kind, bits in TYPES:
        mount = new_authority(root, kind, bits)
        made += [root.write(f"{mount}/issue/any", common_name=NAME, key_type=kind, key_bits=bits, private_key_format=form).ok(200).data
                 for form in ("der", "pkcs8")]
    for key in (rsa.generate_private_key(65537, 2048), *keys_with_leading_zeroes()):
        signed = root.write(f"{mount}/sign/any", csr=csr_of(key)).ok(200).data
        made.append({**signed, "private_key": key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()).decode()})
    return made


def test_python_accepts_each_certificate_and_writes_its_key_the_same_way(issued: list[dict[str, Any]]) -> None:
    for one in issued:
        certificate = x509.load_pem_x509_certificate(one["certificate"].encode())
        certificate.verify_directly_issued_by(x509.load_pem_x509_certificate(one["issuing_ca"].encode()))
        key = load_pem_private_key(one["private_key"].encode(), None)
        assert certificate.public_key() == key.public_key()
        assert (certificate.extensions.get_extension_for_class(x509.SubjectKeyIdentifier).value
                == x509.SubjectKeyIdentifier.from_public_key(key.public_key()))
        form = PrivateFormat.PKCS8 if "BEGIN PRIVATE KEY" in one["private_key"] else PrivateFormat.TraditionalOpenSSL
        assert key.private_bytes(Encoding.PEM, form, NoEncryption()).decode().strip() == one["private_key"].strip()


def test_go_accepts_each_certificate_with_its_key(issued: list[dict[str, Any]]) -> None:
    try:
        command = build("go-x509")
    except Unavailable as why:
        pytest.skip(f"go-x509: {why}")
    done = subprocess.run(command, input=json.dumps(issued), capture_output=True, text=True, timeout=60, check=False)
    assert done.stdout.strip() == str(len(issued)), done.stderr


@pytest.fixture
def pki(root: Client, unique: str) -> str:
    root.write(f"sys/mounts/{unique}", type="pki").ok(204)
    root.write(f"{unique}/root/generate/internal", common_name="root", key_type="ec").ok(200)
    return unique


@pytest.mark.sanitized
def test_a_role_can_keep_the_legacy_order_of_its_subject(root: Client, pki: str) -> None:
    path, legacy = f"{pki}/roles/r", ["DE", "Shop", "IT", "Berlin", "BE", "Main", "1", "a"]
    role = {"allow_any_name": True, "key_type": "ec", "ttl": "1h", "country": "DE", "province": "BE", "locality": "Berlin",
            "organization": "Shop", "ou": "IT", "street_address": "Main", "postal_code": "1"}

    def subject() -> list[object]:
        pem = root.write(f"{pki}/issue/r", common_name="a").ok().data["certificate"]
        return [part.value for part in x509.load_pem_x509_certificate(pem.encode()).subject]
    root.write(path, **role).ok()
    standard = subject()
    root.patch(path, subject_order="legacy").ok()
    assert subject() == legacy != standard
    root.write(path, **role).ok()
    assert subject() == legacy
    root.patch(path, subject_order="other").refused(400, "standard or legacy")
    root.patch(path, subject_order="standard").ok()
    assert subject() == standard


@pytest.mark.sanitized
def test_the_key_usage_is_requested_in_the_csr_and_can_be_signed(root: Client, pki: str) -> None:
    pem = root.write(f"{pki}/intermediate/generate/internal", common_name="ca", key_type="ec", key_usage="CertSign,CRLSign").ok().data["csr"]
    signed = root.write(f"{pki}/root/sign-intermediate", csr=pem, use_csr_values=True, ttl="1h").ok().data["certificate"]
    for document in x509.load_pem_x509_csr(pem.encode()), x509.load_pem_x509_certificate(signed.encode()):
        usage = document.extensions.get_extension_for_class(x509.KeyUsage).value
        assert (usage.key_cert_sign, usage.crl_sign, usage.digital_signature) == (True, True, False)
