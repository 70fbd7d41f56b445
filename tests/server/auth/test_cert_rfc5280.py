# SPDX-License-Identifier: Apache-2.0
"""`cert` logins follow RFC 5280: policy constraints, the issuer of a CRL, and holds that a delta CRL lifts."""
import itertools
import json
import pathlib
import subprocess
from collections.abc import Sequence
from typing import Any

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509 import ReasonFlags

from lib.company import DAY, NOW, PEM, Caller, Identity, Signer, name_of
from lib.node import Node
from lib.process import wait_for
from lib.web import Service
from lib.wire import server_tls

pytestmark = pytest.mark.coffer_only

ONE, TWO, ANY = "1.2.3.1", "1.2.3.2", "2.5.29.32.0"
EXPLICIT = x509.PolicyConstraints(require_explicit_policy=0, inhibit_policy_mapping=None)
MAPS_ONE_TO_TWO = x509.UnrecognizedExtension(x509.ObjectIdentifier("2.5.29.33"), bytes.fromhex("300c300a06032a030106032a0302"))
HOLD, RELEASE, COMPROMISE = ReasonFlags.certificate_hold, ReasonFlags.remove_from_crl, ReasonFlags.key_compromise


class Mount:
    def __init__(self, node: Node, name: str, folder: pathlib.Path) -> None:
        self.node, self.path, self.folder = node, f"auth/{name}", folder
        node.root.write(f"sys/{self.path}", type="cert").ok()

    def trust(self, name: str) -> Signer:
        ca = Signer(name)
        self.node.root.write(f"{self.path}/certs/{name}", certificate=ca.pem).ok()
        return ca

    def upload(self, name: str, *lists: str) -> None:
        self.node.root.write(f"{self.path}/crls/{name}", crl="".join(lists)).ok()

    def admits(self, identity: Identity, *above: Signer) -> bool:
        answer = Caller(self.node, self.folder, identity, *above).post(f"{self.path}/login")
        assert answer.status_code in (200, 400), answer.text
        return answer.ok


@pytest.fixture
def mount(server: Node, unique: str, tmp_path: pathlib.Path) -> Mount:
    return Mount(server, unique, tmp_path)


def policies(*oids: str) -> list[x509.ExtensionType]:
    return [x509.CertificatePolicies([x509.PolicyInformation(x509.ObjectIdentifier(oid), None) for oid in oids])] if oids else []


def signed(by: Signer, name: str, key: ec.EllipticCurvePrivateKey, extensions: Sequence[x509.ExtensionType], serial: int | None = None) -> x509.Certificate:
    builder = by.builder(name_of(name), key, serial)
    for extension in extensions:
        builder = builder.add_extension(extension, critical=isinstance(extension, x509.BasicConstraints | x509.PolicyConstraints))
    return builder.sign(by.key, hashes.SHA256())


def intermediate(root: Signer, extensions: Sequence[x509.ExtensionType], serial: int | None = None) -> Signer:
    ca = Signer("Intermediate", above=root)
    ca.certificate = signed(root, "Intermediate", ca.key, [x509.BasicConstraints(ca=True, path_length=None), *extensions], serial)
    ca.pem = ca.certificate.public_bytes(PEM).decode()
    return ca


def leaf(ca: Signer, extensions: Sequence[x509.ExtensionType]) -> Identity:
    key = ec.generate_private_key(ec.SECP256R1())
    return Identity(signed(ca, "shop", key, extensions), key)


def crl(issuer: x509.Name, entries: dict[int, ReasonFlags], number: int = 1, *extensions: x509.ExtensionType) -> str:
    rows = [x509.RevokedCertificateBuilder().serial_number(serial).revocation_date(NOW).add_extension(x509.CRLReason(reason), critical=False).build()
            for serial, reason in entries.items()]
    builder = x509.CertificateRevocationListBuilder(issuer, NOW, NOW + DAY, [], rows).add_extension(x509.CRLNumber(number), critical=False)
    for extension in extensions:
        builder = builder.add_extension(extension, critical=True)
    return builder.sign(ec.generate_private_key(ec.SECP256R1()), hashes.SHA256()).public_bytes(PEM).decode()


def delta(issuer: x509.Name, entries: dict[int, ReasonFlags], number: int) -> str:
    return crl(issuer, entries, number, x509.DeltaCRLIndicator(1))


# ---- Policies ----

def test_a_path_logs_in_exactly_if_openssl_finds_its_policies_valid(mount: Mount, tmp_path: pathlib.Path) -> None:
    root, verdicts = mount.trust("root"), []
    constraints = [[], [EXPLICIT], [EXPLICIT, MAPS_ONE_TO_TWO], [EXPLICIT, x509.InhibitAnyPolicy(0)]]
    (tmp_path / "root.pem").write_text(root.pem)
    for constraint, allowed, claimed in itertools.product(constraints, [ONE, ANY], [[], [ONE], [TWO], [ANY]]):
        ca = intermediate(root, [*policies(allowed), *constraint])
        client = leaf(ca, policies(*claimed))
        chain, _ = client.files(tmp_path, ca)
        judged = subprocess.run(["openssl", "verify", "-policy_check", "-policy", ANY, "-CAfile", tmp_path / "root.pem", "-untrusted", chain, chain],
                                capture_output=True, check=False)
        verdicts.append(judged.returncode == 0)
        assert mount.admits(client, ca) == verdicts[-1], (constraint, allowed, claimed)
    assert verdicts.count(False) >= 8 <= verdicts.count(True)


def test_repeated_policies_log_in_where_no_ca_constrains_them(mount: Mount) -> None:
    assert mount.admits(leaf(mount.trust("root"), policies(ONE, ONE)))


def test_a_server_that_violates_its_cas_policy_constraints_is_not_trusted(server: Node, unique: str, tmp_path: pathlib.Path) -> None:
    root = Signer("Root")
    ca = intermediate(root, [*policies(ONE), EXPLICIT])
    server.root.write(f"sys/auth/{unique}", type="jwt").ok()
    for policy in ONE, TWO:
        files = leaf(ca, [*policies(policy), x509.SubjectAlternativeName([x509.DNSName("localhost")])]).files(tmp_path, ca)
        asked = []
        keys = {"/keys": lambda request, asked=asked: (asked.append(request), (200, json.dumps({"keys": []}).encode(), {}))[1]}
        with Service(keys, tls=server_tls(*files)) as service:
            server.root.write(f"auth/{unique}/config", jwks_url=f"https://localhost:{service.port}/keys", jwks_ca_pem=root.pem)
        assert bool(asked) == (policy == ONE)


# ---- CRLs ----

def test_a_list_revokes_only_the_certificates_of_its_issuer(mount: Mount) -> None:
    a, b = mount.trust("a"), mount.trust("b")
    clients = [ca.issue("shop", serial=serial) for ca in (a, b) for serial in (2, 22)]
    everybodys = x509.IssuingDistributionPoint(None, None, False, False, None, indirect_crl=True, only_contains_attribute_certs=False)
    for lists, admitted in [([crl(a.name, {2: COMPROMISE})], [False, True, True, True]),
                            ([crl(name_of(" A "), {2: HOLD})], [False, True, True, True]),
                            ([crl(a.name, {2: COMPROMISE}), crl(b.name, {22: COMPROMISE})], [False, True, True, False]),
                            ([crl(name_of("c"), {2: COMPROMISE})], [True] * 4),
                            ([crl(name_of("c"), {2: COMPROMISE}, 1, everybodys)], [False, True, False, True])]:
        mount.upload("list", *lists)
        assert [mount.admits(client) for client in clients] == admitted
    assert mount.node.root.read(f"{mount.path}/crls/list").data == {"serials": {"2": {}}}


def test_an_intermediate_is_revoked_by_its_root_and_not_by_a_leaf_with_its_number(mount: Mount) -> None:
    root = mount.trust("root")
    ca = intermediate(root, [], serial=2)
    mount.upload("list", crl(ca.name, {2: COMPROMISE}))
    assert mount.admits(ca.issue("shop", serial=3), ca) and not mount.admits(ca.issue("shop", serial=2), ca)
    mount.upload("list", crl(root.name, {2: COMPROMISE}))
    assert not mount.admits(ca.issue("shop", serial=3), ca)


@pytest.mark.parametrize("is_bundled", [True, False])
def test_only_a_later_delta_of_the_same_issuer_lifts_a_hold_and_none_lifts_a_revocation(mount: Mount, is_bundled: bool) -> None:
    ca = mount.trust("a")
    client, name = ca.issue("shop", serial=7), ca.name
    held, nothing = crl(name, {7: HOLD}, 5), crl(name, {})
    for lists, is_admitted in [([held, delta(name, {7: RELEASE}, 6), nothing], True),
                               ([nothing, delta(name, {7: RELEASE}, 6), nothing], True),
                               ([held, delta(name, {7: RELEASE}, 4), nothing], False),
                               ([held, delta(name, {77: RELEASE}, 6), nothing], False),
                               ([held, delta(name_of("b"), {7: RELEASE}, 6), nothing], False),
                               ([held, crl(name, {7: RELEASE}, 6), nothing], False),
                               ([held, delta(name, {7: RELEASE}, 6), delta(name, {7: HOLD}, 7)], False),
                               ([crl(name, {7: COMPROMISE}, 2), delta(name, {7: RELEASE}, 6), held], False)]:
        for number, part in enumerate([lists] if is_bundled else [[one] for one in lists]):
            mount.upload(f"list{number}", *part)
        assert mount.admits(client) == is_admitted, lists


@pytest.mark.upgrades
def test_a_list_of_0c1b5559_counts_for_all_issuers_until_it_is_written_again(nodes: Any, tmp_path: pathlib.Path) -> None:
    mount = Mount(nodes.released("0c1b5559"), "cert", tmp_path)
    a, b = mount.trust("a"), mount.trust("b")
    clients = [ca.issue("shop", serial=2) for ca in (a, b)]
    mount.upload("list", a.list_of(clients[0]))
    mount.node.upgrade()
    assert [mount.admits(client) for client in clients] == [False, False]
    wait_for("the format is raised", lambda: mount.upload("list", a.list_of(clients[0])) or mount.admits(clients[1]))
    assert not mount.admits(clients[0])
