# SPDX-License-Identifier: Apache-2.0
"""The cert login where authorities themselves say what they have revoked: by OCSP, and by lists that are fetched."""
import datetime
import pathlib
from base64 import b64encode
from collections.abc import Callable
from typing import Any

import pytest
import requests
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.serialization import Encoding, load_pem_private_key
from cryptography.x509 import ocsp
from cryptography.x509.oid import ExtendedKeyUsageOID

from lib.client import Client
from lib.company import DAY, NOW, Identity, Signer
from lib.ocsp import Responder
from lib.process import wait_for
from lib.tenants import administrator
from lib.web import Request, Response, Service

pytestmark = [pytest.mark.coffer_only, pytest.mark.sanitized]

REVOKED = "no chain matching all constraints could be found for this login certificate"
UNKNOWN = f"{REVOKED}; additionally got errors during verification: "
NOWHERE = "http://127.0.0.1:1"


@pytest.fixture(scope="module")
def company():
    return Signer("Company")


@pytest.fixture
def responders():
    """Makes them, and ends them."""
    made = []

    def make(*args, **options):
        made.append(Responder(*args, **options))
        return made[-1]
    yield make
    for one in made:
        one.close()


@pytest.fixture
def mount(root, unique):
    root.write(f"sys/auth/{unique}", type="cert").ok(204)
    return f"auth/{unique}"


@pytest.fixture
def post(server, tmp_path):
    """Sends something with somebody's certificate: the answer's `auth`, or its error."""
    def call(identity, path, token=None):
        answer = requests.post(f"{server.address}/v1/{path}", json={}, cert=identity.files(tmp_path), timeout=60,
                               verify=str(server.authority.ca_file), headers={"X-Vault-Token": token} if token else {})
        return answer.json()["auth"] if answer.status_code == 200 else answer.json()["errors"][0]
    return call


@pytest.fixture
def login(mount, post):
    """What he is called, or why he is not let in."""
    def call(identity):
        said = post(identity, f"{mount}/login")
        return said if isinstance(said, str) else said["metadata"]["common_name"]
    return call


# ---- OCSP ----

def test_whom_the_responder_of_his_certificate_calls_revoked_is_let_in_no_more(root, mount, login, post, company, responders):
    responder = responders(company)
    shop = company.issue("shop", responder=responder.url)
    responder.know(shop)
    root.write(f"{mount}/certs/all", certificate=company.pem, ocsp_enabled=True, token_ttl="1h").ok(204)
    assert login(shop) == "shop"
    token = post(shop, f"{mount}/login")["client_token"]
    assert post(shop, "auth/token/renew-self", token)["renewable"]
    responder.revoke(shop)
    assert login(shop) == REVOKED
    assert "invalid certificate" in post(shop, "auth/token/renew-self", token)
    root.write(f"{mount}/certs/all", ocsp_fail_open=True).ok(204)
    assert login(shop) == REVOKED


def test_whom_nobody_knows_of_is_let_in_only_where_that_was_said(root, mount, login, company, responders):
    shop = company.issue("shop")
    root.write(f"{mount}/certs/all", certificate=company.pem, ocsp_enabled=True).ok(204)
    assert login(shop) == UNKNOWN + "no OCSP responder is named, neither by the certificate nor by ocsp_servers_override"
    for url, said in ((responders(company).url, "does not know the certificate"), (NOWHERE, f"cannot reach {NOWHERE}: ")):
        root.write(f"{mount}/certs/all", ocsp_servers_override=url, ocsp_fail_open=False).ok(204)
        assert login(shop).startswith(UNKNOWN) and said in login(shop)
        root.write(f"{mount}/certs/all", ocsp_fail_open=True).ok(204)
        assert login(shop) == "shop"


def test_a_responder_that_the_namespace_may_not_call_does_not_fail_open(
        nodes: Any, company: Signer, responders: Callable[..., Responder], tmp_path: pathlib.Path) -> None:
    node = nodes.node(config_extra='namespace "team" { denied_addresses = ["127.0.0.0/8"] }')
    node.start()
    admin = administrator(node.ready().root, "team")
    admin.write("sys/auth/cert", type="cert").ok(204)
    admin.write("auth/cert/certs/all", certificate=company.pem, ocsp_enabled=True, ocsp_fail_open=True).ok(204)
    shop = company.issue("shop", responder=responders(company).url)

    def log_in() -> requests.Response:
        return requests.post(f"{node.address}/v1/team/auth/cert/login", cert=shop.files(tmp_path), verify=str(node.authority.ca_file), timeout=60)
    assert log_in().status_code == 400
    admin.write("auth/cert/certs/all", ocsp_enabled=False).ok(204)
    assert log_in().status_code == 200


def test_the_first_responder_who_knows_decides_unless_all_are_to_agree(root, mount, login, company, responders):
    shop = company.issue("shop")
    good, bad, other = responders(company, [shop]), responders(company, [], [shop]), responders(company, [shop])
    root.write(f"{mount}/certs/all", certificate=company.pem, ocsp_enabled=True).ok(204)

    def with_servers(*urls, **options):
        root.write(f"{mount}/certs/all", ocsp_servers_override=list(urls), **options).ok(204)
        return login(shop)
    assert with_servers(NOWHERE, good.url, bad.url) == "shop"
    assert with_servers(good.url, bad.url, ocsp_query_all_servers=True) == REVOKED
    assert with_servers(good.url, NOWHERE).startswith(UNKNOWN)
    assert with_servers(good.url, other.url) == "shop"


def test_an_answer_is_believed_of_the_authority_and_of_whom_it_or_the_entry_has_charged(root, mount, login, company, responders):
    shop, stranger = company.issue("shop"), Signer("Company")
    charged = company.issue("ocsp", use=ExtendedKeyUsageOID.OCSP_SIGNING)
    foreign = stranger.issue("ocsp", use=ExtendedKeyUsageOID.OCSP_SIGNING)
    root.write(f"{mount}/certs/all", certificate=company.pem, ocsp_enabled=True).ok(204)

    def answered_by(signer, **options):
        root.write(f"{mount}/certs/all", ocsp_servers_override=responders(company, [shop], signer=signer).url, **options).ok(204)
        return login(shop)
    assert answered_by(charged) == "shop"
    for signer in (shop, company.issue("other"), foreign, stranger):
        assert "not signed by the CA or on its behalf" in answered_by(signer)
        assert "not signed by the CA or on its behalf" in answered_by(signer, ocsp_ca_certificates=company.pem)
    assert answered_by(foreign, ocsp_ca_certificates=foreign.pem) == "shop"
    der = x509.load_pem_x509_certificate(foreign.pem.encode()).public_bytes(Encoding.DER)
    for form in (foreign.pem.encode(), der):  # as Vault documents it, and as its clients also send it
        assert answered_by(foreign, ocsp_ca_certificates=b64encode(form).decode()) == "shop"


def test_an_answer_that_does_not_say_how_long_it_holds_is_good_while_it_is_new(root, mount, login, company, responders):
    shop = company.issue("shop")
    root.write(f"{mount}/certs/all", certificate=company.pem, ocsp_enabled=True,
               ocsp_servers_override=responders(company, [shop], valid_min=0).url).ok(204)
    assert login(shop) == "shop"


def test_of_who_is_trusted_himself_the_entry_has_to_name_the_authority(root, mount, login, company, responders):
    shop = company.issue("shop")
    responder = responders(company, [shop])
    root.write(f"{mount}/certs/one", certificate=shop.pem, ocsp_enabled=True, ocsp_servers_override=responder.url).ok(204)
    assert "ocsp_ca_certificates can name the authority" in login(shop)
    root.write(f"{mount}/certs/one", ocsp_ca_certificates=company.pem).ok(204)
    assert login(shop) == "shop"
    assert "invalid certificate" in login(company.issue("other")), "who vouches for answers does not vouch for clients"
    responder.revoke(shop)
    assert login(shop) == REVOKED


class Folder(Service):
    """What lies in a folder; to a POST, the file "answer", but for as many as there are files "silent…": these get none."""

    def __init__(self, folder: pathlib.Path) -> None:
        super().__init__()
        self.folder = folder

    def respond(self, request: Request) -> Response:
        is_post = request.command == "POST"
        if is_post and (silent := next(self.folder.glob("silent*"), None)):
            silent.unlink()
            return None
        file = self.folder / ("answer" if is_post else request.path.lstrip("/"))
        return (200, file.read_bytes()) if file.is_file() else (404, b"")


@pytest.fixture
def published(tmp_path):
    """A folder, and the URL where it can be read."""
    folder = tmp_path / "published"
    folder.mkdir()
    with Folder(folder) as service:
        yield folder, service.url


def test_coffers_own_authority_is_asked_by_https_with_whom_the_entry_believes(server, root, mount, login, unique):
    root.write(f"sys/mounts/{unique}", type="pki").ok(204)
    company = root.write(f"{unique}/root/generate/internal", common_name="Company", ttl="1h").ok(200).data["certificate"]
    root.write(f"{unique}/config/urls", ocsp_servers=f"{server.address}/v1/{unique}/ocsp").ok(200)
    root.write(f"{unique}/roles/apps", allow_any_name=True, enforce_hostnames=False, ttl="10m").ok(200)
    made = root.write(f"{unique}/issue/apps", common_name="shop").ok(200).data
    shop = Identity(x509.load_pem_x509_certificate(made["certificate"].encode()), load_pem_private_key(made["private_key"].encode(), None))
    root.write(f"{mount}/certs/all", certificate=company, ocsp_enabled=True).ok(204)
    assert f"cannot reach {server.address}" in login(shop)
    root.write(f"{mount}/certs/all", ocsp_ca_certificates=server.authority.ca_file.read_text()).ok(204)
    assert login(shop) == "shop"
    root.write(f"{unique}/revoke", serial_number=made["serial_number"]).ok(200)
    assert login(shop) == REVOKED


def answer_about(certificate, authority, ends=NOW + DAY):
    """That it is good; signed by its authority."""
    return (ocsp.OCSPResponseBuilder()
            .add_response(certificate, authority.certificate, hashes.SHA1(), ocsp.OCSPCertStatus.GOOD, NOW - 2 * DAY, ends, None, None)
            .responder_id(ocsp.OCSPResponderEncoding.HASH, authority.certificate)
            .sign(authority.key, hashes.SHA256()).public_bytes(Encoding.DER))


@pytest.mark.cve("N-013")
def test_an_answer_counts_only_for_the_certificate_that_was_asked_about_and_while_it_holds(root, mount, login, company, published):
    folder, url = published
    shop, namesake = company.issue("shop"), Signer("Company")
    twin = namesake.issue("shop", serial=shop.certificate.serial_number)
    root.write(f"{mount}/certs/all", certificate=company.pem, ocsp_enabled=True, ocsp_servers_override=url).ok(204)

    def after(answer):
        (folder / "answer").write_bytes(answer)
        return login(shop)
    assert after(answer_about(shop.certificate, company)) == "shop"
    assert "about another certificate" in after(answer_about(company.issue("shop").certificate, company))
    assert "not signed by the CA or on its behalf" in after(answer_about(twin.certificate, namesake))
    assert "is not valid now" in after(answer_about(shop.certificate, company, ends=NOW - DAY))
    assert "did not respond with a valid status" in after(b"") and "did not respond with a valid status" in after(b"{}")


def test_an_answer_is_no_older_than_an_entry_allows(root, mount, login, company, published):
    folder, url = published
    shop = company.issue("shop")
    (folder / "answer").write_bytes(answer_about(shop.certificate, company))  # of two days ago
    root.write(f"{mount}/certs/all", certificate=company.pem, ocsp_enabled=True, ocsp_servers_override=url, ocsp_this_update_max_age="72h").ok(204)
    assert login(shop) == "shop"
    root.write(f"{mount}/certs/all", ocsp_this_update_max_age="24h").ok(204)
    assert "is older than ocsp_this_update_max_age" in login(shop)
    assert root.read(f"{mount}/certs/all").ok(200).data["ocsp_this_update_max_age"] == 86400
    root.write(f"{mount}/certs/all", ocsp_this_update_max_age=-1).refused(400, "cannot provide negative value")


def test_a_responder_that_does_not_answer_is_asked_again_as_often_as_an_entry_says(root, mount, login, company, published):
    folder, url = published
    shop = company.issue("shop")
    (folder / "answer").write_bytes(answer_about(shop.certificate, company))
    root.write(f"{mount}/certs/all", certificate=company.pem, ocsp_enabled=True, ocsp_servers_override=url).ok(204)
    for retries, said in ((1, f"cannot reach {url}"), (2, "shop")):
        for number in range(2):
            (folder / f"silent{number}").touch()
        root.write(f"{mount}/certs/all", ocsp_max_retries=retries).ok(204)
        assert said in login(shop)
    root.write(f"{mount}/certs/all", ocsp_max_retries=-1).refused(400, "ocsp_max_retries can not be a negative number")


# ---- Lists that are fetched ----

def test_a_list_is_fetched_where_it_is_published_and_again_when_it_ends(root, mount, login, company, published):
    folder, url = published
    shop, stock = company.issue("shop"), company.issue("stock")
    soon = (datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(seconds=3)).replace(microsecond=0)
    (folder / "a.crl").write_text(company.list_of(shop, ends=soon))
    root.write(f"{mount}/certs/all", certificate=company.pem).ok(204)
    root.write(f"{mount}/crls/A", url=f"{url}/a.crl").ok(204)
    assert root.read(f"{mount}/crls/a").ok(200).data == {
        "serials": {str(shop.certificate.serial_number): {}}, "cdp": {"url": f"{url}/a.crl", "valid_until": f"{soon:%Y-%m-%dT%H:%M:%SZ}"}}
    assert (login(shop), login(stock)) == (REVOKED, "stock")
    (folder / "a.crl").write_text(company.list_of(stock))
    wait_for("the next list is known", lambda: login(stock) == REVOKED)
    assert login(shop) == "shop"


def test_what_is_no_list_or_nobodys_who_is_known_here_is_refused(root, mount, company, published):
    folder, url = published
    (folder / "text").write_text("nothing")
    (folder / "a.crl").write_text(Signer("Company").list_of())
    root.write(f"{mount}/certs/all", certificate=company.pem).ok(204)
    root.write(f"{mount}/crls/a", url=f"{url}/text").refused(502, "is not a certificate revocation list")
    root.write(f"{mount}/crls/a", url=f"{url}/none").refused(502, "HTTP status 404")
    root.write(f"{mount}/crls/a", url=NOWHERE).refused(502, f"cannot reach {NOWHERE}")
    root.write(f"{mount}/crls/a", url="file:///etc/passwd").refused(502)
    root.write(f"{mount}/crls/a", url=f"{url}/a.crl").refused(400, "is not signed by a CA that has an entry here")
    root.list(f"{mount}/crls").refused(404)


def test_a_list_of_another_issuer_is_refused_though_a_trusted_key_signed_it(
        root: Client, mount: str, company: Signer, published: tuple[pathlib.Path, str]) -> None:
    folder, url = published
    (folder / "a.crl").write_text(Signer("Other", key=company.key).list_of())
    root.write(f"{mount}/certs/all", certificate=company.pem).ok(204)
    root.write(f"{mount}/crls/a", url=f"{url}/a.crl").refused(400, "is not signed by a CA that has an entry here")


def test_a_list_that_somebody_brings_is_followed_no_more(root, mount, login, company, published):
    folder, url = published
    shop = company.issue("shop")
    soon = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(seconds=2)
    (folder / "a.crl").write_text(company.list_of(ends=soon))
    root.write(f"{mount}/certs/all", certificate=company.pem).ok(204)
    root.write(f"{mount}/crls/a", url=f"{url}/a.crl").ok(204)
    assert login(shop) == "shop"
    root.write(f"{mount}/crls/a", crl=company.list_of(shop)).ok(204)
    wait_for("nobody cares for it", lambda: root.list(f"sys/leases/lookup/{mount}/crls/a").status == 404)
    assert login(shop) == REVOKED
