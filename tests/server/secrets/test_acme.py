# SPDX-License-Identifier: Apache-2.0
"""pki: certificates for who proves that a name is his, by the protocol that web servers know (RFC 8555)."""
import concurrent.futures
import datetime
import hashlib
import pathlib
import time
import types

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.x509.oid import NameOID

from lib import addresses
from lib.acme import ADDRESS, Account, b64, certbot, csr_for, enable_acme, proved
from lib.client import Client
from lib.dns import NameServer
from lib.process import wait_for
from lib.web import Service
from lib.wire import server_tls

pytestmark = [pytest.mark.coffer_only, pytest.mark.needs_root, pytest.mark.sanitized]

SILENT = ADDRESS.replace("198.18.5.", "198.18.6.")  # nothing answers there
ACME_IDENTIFIER = x509.ObjectIdentifier("1.3.6.1.5.5.7.1.31")


@pytest.fixture(scope="module")
def address():
    """An address of this machine that is no loopback's. SILENT is another."""
    with addresses.local(ADDRESS), addresses.local(SILENT):
        yield ADDRESS


@pytest.fixture
def pki(server, unique, address, tmp_path):
    """A mount whose ACME is on, and the names that it asks for."""
    names = NameServer(address, tmp_path)
    yield types.SimpleNamespace(name=unique, directory=enable_acme(server, unique, dns_resolver=names.where), names=names)
    names.close()


@pytest.fixture
def account(server, pki):
    return Account(pki.directory, server.authority.ca_file).register()


def names_in(pem):
    return x509.load_pem_x509_certificate(pem).extensions.get_extension_for_class(x509.SubjectAlternativeName).value.get_values_for_type(x509.DNSName)


def test_the_servers_environment_can_require_bindings_of_all_accounts(nodes):
    node = nodes.node(env={"COFFER_DISABLE_PUBLIC_ACME": "false"})
    node.start()
    directory = enable_acme(node.ready())
    old = Account(directory, node.authority.ca_file).register()
    node.kill()
    del node.env["COFFER_DISABLE_PUBLIC_ACME"]
    node.env["VAULT_DISABLE_PUBLIC_ACME"] = "true"
    node.start()
    node.unseal(node.keys)
    new = Account(directory, node.authority.ca_file)
    assert new.known["meta"]["externalAccountRequired"]
    for answer in old.post(old.kid), new.post(new.known["newAccount"], {"termsOfServiceAgreed": True}):
        assert answer.json()["type"].endswith("externalAccountRequired")
    assert node.root.write("pki/config/acme", max_ttl="1h").ok(200).data["eab_policy"] == "not-required"


def test_certbot_gets_a_certificate_for_its_web_server(server, pki, tmp_path):
    certbot(server, pki.directory, tmp_path, "certonly", "--standalone", "--http-01-address", ADDRESS, "-d", "www.example.test", "-d", "example.test")
    chain = (tmp_path / "c/live/www.example.test/fullchain.pem").read_bytes()
    assert sorted(names_in(chain)) == ["example.test", "www.example.test"]
    assert chain.count(b"BEGIN CERTIFICATE") == 2


def test_certbot_gets_a_certificate_for_all_hosts_of_a_domain_by_the_dns(server, pki, tmp_path):
    hook = f'echo "$CERTBOT_VALIDATION" >>{tmp_path}/_acme-challenge.example.test'
    certbot(server, pki.directory, tmp_path, "certonly", "--manual", "--preferred-challenges", "dns", "--manual-auth-hook", hook, "-d", "*.example.test")
    assert names_in((tmp_path / "c/live/example.test/cert.pem").read_bytes()) == ["*.example.test"]


def write_alpn_certificate(pem: pathlib.Path, key: ec.EllipticCurvePrivateKey | rsa.RSAPrivateKey, answer: bytes) -> x509.Certificate:
    now, name = datetime.datetime.now(datetime.timezone.utc), x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "x")])
    certificate = x509.CertificateBuilder().subject_name(name).issuer_name(name).public_key(key.public_key()).serial_number(1) \
        .not_valid_before(now).not_valid_after(now + datetime.timedelta(days=1)) \
        .add_extension(x509.SubjectAlternativeName([x509.DNSName("tls.example.test")]), critical=False) \
        .add_extension(x509.UnrecognizedExtension(ACME_IDENTIFIER, b"\x04\x20" + hashlib.sha256(answer).digest()), critical=True).sign(key, hashes.SHA256())
    pem.write_bytes(certificate.public_bytes(serialization.Encoding.PEM) + key.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))
    return certificate


@pytest.mark.parametrize("proving", ["ec", "rsa", "neither"])
def test_a_host_with_two_key_types_proves_itself_in_the_handshake_of_tls_with_either(pki, account, tmp_path, proving):
    order, challenges = account.order("tls.example.test")
    challenge, keys = challenges["tls-alpn-01"], {"ec": ec.generate_private_key(ec.SECP256R1()), "rsa": rsa.generate_private_key(65537, 2048)}
    made = {kind: write_alpn_certificate(tmp_path / kind, key, account.answer_to(challenge) if kind == proving else b"") for kind, key in keys.items()}
    context = server_tls(tmp_path / "ec")
    context.load_cert_chain(tmp_path / "rsa")
    context.set_alpn_protocols(["acme-tls/1"])
    with Service(host=ADDRESS, port=443, tls=context):
        answer = account.post(challenge["url"], {}).json()
    if proving == "neither":
        assert f"acmeIdentifier (SHA-256 fingerprint {made['ec'].fingerprint(hashes.SHA256()).hex()})" in answer["error"]["detail"]
    else:
        assert (answer["status"], account.post(order["url"]).json()["status"]) == ("valid", "ready")


def test_a_host_is_found_though_its_first_address_does_not_answer(pki, account):
    pki.names.address = f"{SILENT} {ADDRESS}"
    proved(account, "two.example.test")


def test_of_a_csr_s_subject_nothing_is_taken_but_the_name_that_was_proved(account):
    claims = [x509.NameAttribute(kind, "root") for kind in (
        NameOID.USER_ID, NameOID.SERIAL_NUMBER, NameOID.ORGANIZATION_NAME, NameOID.ORGANIZATIONAL_UNIT_NAME, NameOID.GIVEN_NAME)]
    name = x509.NameAttribute(NameOID.COMMON_NAME, "claims.example.test")
    done = account.post(proved(account, name.value)["finalize"], {"csr": csr_for(name.value, subject=[*claims, name])}).json()
    certificate = x509.load_pem_x509_certificate(account.post(done["certificate"]).content)
    assert list(certificate.subject) == [name]


def test_without_a_proof_there_is_no_certificate(account):
    order, challenges = account.order("no.example.test")
    assert account.post(order["finalize"], {"csr": csr_for("no.example.test")}).json()["type"].endswith(":orderNotReady")
    with Service({f"/.well-known/acme-challenge/{challenges['http-01']['token']}": b"wrong"}, host=ADDRESS, port=80):
        assert account.post(challenges["http-01"]["url"], {}).json()["status"] == "processing"
        assert account.post(order["finalize"], {"csr": csr_for("no.example.test")}).json()["type"].endswith(":orderNotReady")


@pytest.mark.cve("N-069")
def test_nobody_has_the_server_ask_itself_or_what_only_it_can_reach(server, pki, account):
    pki.names.address = "127.0.0.1"
    _, challenges = account.order("loop.example.test")
    assert "does not go to" in account.post(challenges["http-01"]["url"], {}).json()["error"]["detail"]
    pki.names.address = ADDRESS
    _, challenges = account.order("redirected.example.test")
    path = f"/.well-known/acme-challenge/{challenges['http-01']['token']}"
    with Service() as trap, Service({path: lambda _: (302, b"", {"Location": f"{trap.url}/"})}, host=ADDRESS, port=80):
        assert account.post(challenges["http-01"]["url"], {}).json()["status"] == "invalid"
    assert trap.asked == []


def test_a_request_is_good_once_and_where_it_was_meant_for(account):
    url, nonce = account.known["newOrder"], account.nonce()
    wanted = {"identifiers": [{"type": "dns", "value": "a.example.test"}]}
    assert account.post(url, wanted, nonce=nonce).status_code == 201
    assert account.post(url, wanted, nonce=nonce).json()["type"].endswith(":badNonce")
    assert account.post(url, wanted, url=account.known["newAccount"]).json()["type"].endswith(":unauthorized")


def test_what_was_used_is_forgotten_when_it_is_too_old_anyhow(nodes):
    node = nodes.node(config_extra="raw_storage_endpoint = true", env={"COFFER_FAILPOINTS": "rotator.look_often=error"})
    node.faults.clear()
    node.start()
    root = node.ready().root
    directory = enable_acme(node)
    used = f"sys/raw/logical/{root.read('sys/mounts/pki').ok(200).data['uuid']}/acme/spent"
    Account(directory, node.authority.ca_file).register()
    assert root.list(used).ok(200).data["keys"]
    node.stop()
    node.faults.shift_clock(3600)
    node.start()
    node.unseal()
    node.wait_active()
    wait_for("they are gone", lambda: root.list(used).status == 404, timeout=30)


def test_an_answer_has_each_header_once_beside_those_of_a_rate_limit_and_though_its_request_began_anew(nodes):
    node = nodes.node(env={"COFFER_FAILPOINTS": "raft.before_append=sleep:200"})
    node.start()
    root = node.ready().root
    directory = enable_acme(node)
    root.write("sys/quotas/config", enable_rate_limit_response_headers=True).ok(204)
    root.request("POST", "sys/quotas/rate-limit/pki", body={"path": "pki", "rate": 1000}).ok(204)
    account = Account(directory, node.authority.ca_file)
    url = account.known["newAccount"]
    with concurrent.futures.ThreadPoolExecutor(6) as pool:  # one makes the account; the others find it when they begin anew
        answers = list(pool.map(lambda _: account.post(url, {"termsOfServiceAgreed": True}), range(6)))
    assert sorted(answer.status_code for answer in answers) == [200] * 5 + [201]
    for answer in answers:
        for name in ["Replay-Nonce", "Link", "Location", "X-Ratelimit-Limit"]:
            assert len(answer.raw.headers.getlist(name)) == 1, answer.headers


def test_orders_are_their_accounts_own(server, pki, account):
    order, challenges = account.order("mine.example.test")
    other = Account(pki.directory, server.authority.ca_file).register()
    for url in (order["url"], order["authorizations"][0], challenges["http-01"]["url"]):
        assert other.post(url).status_code == 400
    other.kid = account.kid
    assert other.post(order["url"]).json()["detail"] == "the signature is not the key's"


def test_a_role_says_what_its_directory_gives(server, root, pki):
    root.write(f"{pki.name}/roles/web", allowed_domains="example.test", allow_subdomains=True, key_type="any", ttl="1h").ok()
    account = Account(pki.directory.replace("/acme/", "/roles/web/acme/"), server.authority.ca_file).register()
    refused = account.post(account.known["newOrder"], {"identifiers": [{"type": "dns", "value": "www.other.test"}]})
    assert refused.json()["type"].endswith(":rejectedIdentifier")
    done = account.post(proved(account, "www.example.test")["finalize"], {"csr": csr_for("www.example.test")}).json()
    certificate = x509.load_pem_x509_certificate(account.post(done["certificate"]).content)
    assert certificate.not_valid_after_utc - certificate.not_valid_before_utc < datetime.timedelta(hours=2)


@pytest.mark.parametrize("prefix", ["roles/acme", "roles/web-acme", "issuer/acme", "issuer/acme/roles/acme"])
def test_a_role_or_issuer_whose_name_ends_in_acme_issues_certificates(server, root, pki, prefix):
    root.request("PATCH", f"{pki.name}/issuer/default", {"issuer_name": "acme"}, headers={"Content-Type": "application/merge-patch+json"}).ok()
    for role in ("acme", "web-acme"):
        root.write(f"{pki.name}/roles/{role}", allow_any_name=True, key_type="any", ttl="1h").ok()
    account = Account(pki.directory.replace("/acme/", f"/{prefix}/acme/"), server.authority.ca_file)
    assert account.known["newOrder"].endswith(f"/{prefix}/acme/new-order")
    account.register()
    done = account.post(proved(account, "www.example.test")["finalize"], {"csr": csr_for("www.example.test")}).json()
    assert done["status"] == "valid"


def test_the_mount_says_how_long_certificates_are_good_at_most(root, pki, account):
    root.write(f"{pki.name}/config/acme", max_ttl="2h").ok(200)
    assert root.read(f"{pki.name}/config/acme").ok(200).data["max_ttl"] == 7200
    done = account.post(proved(account, "short.example.test")["finalize"], {"csr": csr_for("short.example.test")}).json()
    certificate = x509.load_pem_x509_certificate(account.post(done["certificate"]).content)
    assert certificate.not_valid_after_utc - certificate.not_valid_before_utc < datetime.timedelta(hours=3)
    root.write(f"{pki.name}/config/acme", max_ttl=0).refused(400, "max_ttl must be greater than 0")


@pytest.mark.parametrize("ranges", [{"challenge_excluded_ip_ranges": f"10.0.0.0/8,{ADDRESS}/32"}, {"challenge_permitted_ip_ranges": ["192.0.2.0/24"]}])
def test_the_mount_says_which_addresses_are_looked_at(root, pki, account, ranges):
    answer = root.write(f"{pki.name}/config/acme", **ranges).ok(200)
    assert ranges.keys() <= answer.data.keys()
    _, challenges = account.order("far.example.test")
    assert "does not go to" in account.post(challenges["http-01"]["url"], {}).json()["error"]["detail"]
    root.write(f"{pki.name}/config/acme", **{name: [] for name in ranges}).ok(200)
    proved(account, "near.example.test")
    root.write(f"{pki.name}/config/acme", **{name: "here" for name in ranges}).refused(400, "invalid CIDR address: here")


@pytest.mark.parametrize("resolver", ["10.0.0.53", "dns.example.com:53", "10.0.0.53:port"])
def test_a_resolver_that_cannot_be_asked_is_refused(root, pki, resolver):
    root.write(f"{pki.name}/config/acme", dns_resolver=resolver).refused(400, "dns_resolver")


def test_accounts_without_a_certificate_make_room_for_newer_ones(nodes, address, tmp_path):
    node = nodes.node(env={"COFFER_FAILPOINTS": "pki.few_places=error"})
    node.start()
    names = NameServer(address, tmp_path)
    directory = enable_acme(node.ready(), dns_resolver=names.where)
    owner = Account(directory, node.authority.ca_file).register()
    done = owner.post(proved(owner, "www.example.test")["finalize"], {"csr": csr_for("www.example.test")}).json()
    assert done["status"] == "valid"
    others = []
    for number in range(12):
        others.append(Account(directory, node.authority.ca_file).register())
        others[-1].order(f"www{number}.example.test")
    there = [one.post(one.kid).status_code == 200 for one in others]
    assert there[-1] and 1 <= sum(there) <= 2
    assert owner.post(done["certificate"]).status_code == 200
    names.close()


def test_one_account_cannot_order_for_more_names_than_it_proves(account):
    names = [{"type": "dns", "value": f"n{number}.example.test"} for number in range(100)]
    answers = [account.post(account.known["newOrder"], {"identifiers": names}) for _ in range(6)]
    assert [answer.status_code for answer in answers] == [201] * 5 + [429]
    assert int(answers[-1].headers["Retry-After"]) > 0


def test_who_has_ordered_a_certificate_can_revoke_it_and_others_cannot(server, root, pki, account):
    done = account.post(proved(account, "old.example.test")["finalize"], {"csr": csr_for("old.example.test")}).json()
    certificate = x509.load_pem_x509_certificate(account.post(done["certificate"]).content)
    wanted = {"certificate": b64(certificate.public_bytes(serialization.Encoding.DER))}
    other = Account(pki.directory, server.authority.ca_file).register()
    assert other.post(other.known["revokeCert"], wanted).json()["type"].endswith(":unauthorized")
    assert account.post(account.known["revokeCert"], wanted).status_code == 200
    assert account.post(account.known["revokeCert"], wanted).json()["type"].endswith(":alreadyRevoked")
    assert len(root.request("LIST", f"{pki.name}/certs/revoked").ok(200).data["keys"]) == 1


def test_the_reason_of_a_revocation_is_on_the_list(root, pki, account):
    done = account.post(proved(account, "stolen.example.test")["finalize"], {"csr": csr_for("stolen.example.test")}).json()
    certificate = x509.load_pem_x509_certificate(account.post(done["certificate"]).content)
    wanted = {"certificate": b64(certificate.public_bytes(serialization.Encoding.DER))}
    for reason in (7, 8, "1", 1.5):
        assert account.post(account.known["revokeCert"], {**wanted, "reason": reason}).json()["type"].endswith(":badRevocationReason")
    assert account.post(account.known["revokeCert"], {**wanted, "reason": 1}).status_code == 200
    here = root.read(f"{pki.name}/cert/crl").ok(200).data["certificate"]
    both = root.write(f"{pki.name}/issuer/default/resign-crls", crl_number=9, crls=[here]).ok(200).data["crl"]
    for text in (here, both):
        revoked = x509.load_pem_x509_crl(text.encode()).get_revoked_certificate_by_serial_number(certificate.serial_number)
        assert revoked.extensions.get_extension_for_class(x509.CRLReason).value.reason == x509.ReasonFlags.key_compromise


def test_an_authorization_says_whether_it_is_for_a_wildcard_only_if_it_is(account):
    order, _ = account.order("*.example.test", "example.test")
    said = [account.post(url).json().get("wildcard", "nothing") for url in order["authorizations"]]
    assert said == [True, "nothing"]


def test_accounts_that_nobody_uses_are_tidied_up(server, root, pki):
    idle, busy = (Account(pki.directory, server.authority.ca_file).register() for _ in range(2))
    busy.order("busy.example.test")
    time.sleep(2.1)  # nothing is tidied up that is younger than a second
    root.write(f"{pki.name}/tidy", tidy_acme=True, acme_account_safety_buffer=1).ok()
    wait_for("it is done", lambda: root.read(f"{pki.name}/tidy-status").ok().data["state"] == "Finished")
    assert root.read(f"{pki.name}/tidy-status").ok().data["acme_account_deleted_count"] == 1
    assert idle.post(idle.kid).json()["type"].endswith(":accountDoesNotExist")
    assert busy.post(busy.kid).json()["status"] == "valid"


def test_who_wants_another_s_key_is_told_whose_it_is(server, pki, account):
    other = Account(pki.directory, server.authority.ca_file).register()
    signed = other.signed({"account": account.kid, "oldKey": account.jwk}, kid=None, jwk=other.jwk, url=account.known["keyChange"])
    refused = account.post(account.known["keyChange"], signed)
    assert (refused.status_code, refused.headers["Location"]) == (409, other.kid)


def test_an_account_goes_on_with_another_key(server, pki, account):
    new = Account(pki.directory, server.authority.ca_file)
    signed = new.signed({"account": account.kid, "oldKey": account.jwk}, url=account.known["keyChange"])
    assert account.post(account.known["keyChange"], signed).status_code == 200
    assert account.post(account.kid).json()["detail"] == "the signature is not the key's"
    new.kid = account.kid
    assert new.post(new.kid).json()["status"] == "valid"


def test_of_an_account_s_key_nothing_is_kept_but_the_key(server, pki):
    account, new = (Account(pki.directory, server.authority.ca_file) for _ in range(2))
    key = account.jwk
    account.jwk = {**key, "n": "x" * 30_000, "note": "x" * 30_000}
    account.register()
    signed = new.signed({"account": account.kid, "oldKey": key}, url=account.known["keyChange"])
    assert account.post(account.known["keyChange"], signed).status_code == 200


@pytest.mark.parametrize("ordered, asked", [("WEB01.example.test", "WEB01.example.test"), ("a.example.test", "A.Example.test")])
def test_the_case_of_a_name_does_not_matter(account: Account, ordered: str, asked: str) -> None:
    subject = [x509.NameAttribute(NameOID.COMMON_NAME, asked)]
    done = account.post(proved(account, ordered)["finalize"], {"csr": csr_for(asked, subject=subject)}).json()
    assert done.get("status") == "valid", done
    assert [name.lower() for name in names_in(account.post(done["certificate"]).content)] == [ordered.lower()]


def test_a_name_that_the_issuer_may_not_sign_for_is_refused(root: Client, unique: str, account: Account) -> None:
    made = root.write(f"{unique}/root/generate/internal", common_name="Constrained", key_type="ec", permitted_dns_domains="b.test")
    root.write(f"{unique}/config/issuers", default=made.ok(200).data["issuer_id"]).ok(200)
    refused = account.post(proved(account, "a.example.test")["finalize"], {"csr": csr_for("a.example.test")}).json()
    assert "name constraints" in refused.get("detail", ""), refused
