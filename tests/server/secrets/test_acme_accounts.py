# SPDX-License-Identifier: Apache-2.0
"""pki: ACME accounts live as long as their certificates, across a tidy, an upgrade and an import. Also tests the
limit on orders."""
import base64
import json
import pathlib
import shutil
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import serialization

from lib import addresses
from lib.acme import ADDRESS, Account, b64, certbot, enable_acme, issued, lego
from lib.dns import NameServer
from lib.importing import report_of, run_import, save, started, switch_over
from lib.node import Bao, Node
from lib.process import wait_for
from lib.vault import Vault

pytestmark = [pytest.mark.coffer_only, pytest.mark.needs_root, pytest.mark.sanitized]

DAY = 86400
RAW = "raw_storage_endpoint = true"


@pytest.fixture(scope="module")
def resolver(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    with addresses.local(ADDRESS):
        names = NameServer(ADDRESS, tmp_path_factory.mktemp("dns"))
        yield names.where
        names.close()


def go_to_day(node: Node, day: float) -> None:
    """Restarts the node with its clock `day` days from now. A single node sets the cluster time from its clock when it starts."""
    node.stop()
    node.faults.shift_clock(day * DAY)
    node.start()
    node.unseal()
    node.wait_active()


def tidy(node: Node, **options: object) -> dict[str, Any]:
    node.root.write("pki/tidy", **{"tidy_acme": True, "tidy_cert_store": True, **options}).ok(202)
    return node.root.read("pki/tidy-status").ok(200).data


def register(node: Node, directory: str) -> Account:
    return Account(directory, node.authority.ca_file).register()


def exists(account: Account) -> bool:
    answer = account.post(account.kid)
    assert answer.status_code == 200 or answer.json()["type"].endswith(":accountDoesNotExist"), answer.text
    return answer.status_code == 200


def raw_folder(node: Node) -> str:
    return f"sys/raw/logical/{node.root.read('sys/mounts/pki').ok(200).data['uuid']}/acme"


def stored(node: Node) -> set[str]:
    """Returns the kinds of stored records that belong to accounts."""
    return set(node.root.list(raw_folder(node)).ok(200).data["keys"]) - {"key", "spent/", "places/", "backfill"}


# ---- Real clients ----

@pytest.mark.parametrize("issuer", ["coffer", "openbao", pytest.param("30cebe31", marks=pytest.mark.upgrades),
                                    pytest.param("vault", marks=pytest.mark.exhaustive)])
def test_certbot_and_lego_renew_on_day_60_after_a_tidy(nodes: Any, resolver: str, tmp_path: pathlib.Path, issuer: str) -> None:
    """Each client has used up its external account binding, so neither could register again."""
    if shutil.which("lego") is None:
        pytest.skip("there is no lego")
    old_server = {"openbao": Bao, "vault": Vault}.get(issuer)
    node = nodes.released(issuer, faults=True) if issuer == "30cebe31" else nodes.node(faults=True)
    first = started(nodes.node(cls=old_server)) if old_server else node if node.process else started(node)
    directory = enable_acme(first, dns_resolver=resolver, eab_policy="always-required")
    one, two = (first.root.write("pki/acme/new-eab").ok(200).data for _ in range(2))
    certbot(first, directory, tmp_path, "certonly", "--standalone", "--http-01-address", ADDRESS, "-d", "certbot.example.test",
            f"--eab-kid={one['id']}", f"--eab-hmac-key={one['key']}")
    options = ["--eab", f"--kid={two['id']}", f"--hmac={two['key']}", "-d", "lego.example.test"]
    lego(first, directory, tmp_path, *options, "run")
    files = [tmp_path / "c/live/certbot.example.test/cert.pem", tmp_path / "lego/certificates/lego.example.test.crt"]
    before = [x509.load_pem_x509_certificate(file.read_bytes()) for file in files]

    node.binary = node.default_binary()
    if old_server:
        assert switch_over(first, node, tmp_path / "old.snap")["left_out"] == []
    go_to_day(node, 60)
    tidy(node)

    # Only the server's clock has moved, so the clients must be forced to renew.
    certbot(node, directory, tmp_path, "renew", "--force-renewal", "--no-random-sleep-on-renew")
    lego(node, directory, tmp_path, *options, "renew", "--days=91", "--no-random-sleep")
    for old, file in zip(before, files, strict=True):
        new = x509.load_pem_x509_certificate(file.read_bytes())
        assert new.issuer == old.issuer and (new.not_valid_before_utc - old.not_valid_before_utc).days in (59, 60)


# ---- Tidy ----

@pytest.mark.parametrize("release", [None, pytest.param("30cebe31", marks=pytest.mark.upgrades), pytest.param("58f3790", marks=pytest.mark.upgrades)])
def test_an_account_is_deleted_a_buffer_after_its_last_certificate_expires(nodes: Any, resolver: str, release: str | None) -> None:
    options = {"faults": True, "config_extra": RAW}
    node = nodes.released(release, **options) if release else started(nodes.node(**options))
    directory = enable_acme(node, dns_resolver=resolver)
    long, short, idle = (register(node, directory) for _ in range(3))
    issued(long)
    node.root.write("sys/mounts/pki/tune", default_lease_ttl="240h").ok(204)
    issued(long)
    issued(short)
    node.binary = node.default_binary()

    go_to_day(node, 39)
    assert tidy(node, tidy_acme=False)["cert_store_deleted_count"] == 2
    assert tidy(node)["acme_account_deleted_count"] == 1
    assert [exists(long), exists(short), exists(idle)] == [True, True, False]
    go_to_day(node, 119)
    assert tidy(node)["cert_store_deleted_count"] == 1
    assert [exists(long), exists(short)] == [True, False]
    tidy(node, acme_account_safety_buffer=28 * DAY)
    assert not exists(long) and stored(node) == set()


@pytest.mark.upgrades
def test_a_tidy_that_is_cancelled_amid_the_certificates_deletes_no_account_and_is_resumed(nodes: Any, resolver: str) -> None:
    node = nodes.released("30cebe31", faults=True, config_extra=RAW, env={"COFFER_FAILPOINTS": "pki.amid_tidying=sleep:2000"})
    directory = enable_acme(node, dns_resolver=resolver)
    accounts, idle = [register(node, directory) for _ in range(20)], register(node, directory)
    for account in accounts:
        issued(account)
    node.root.write("pki/roles/any", allow_any_name=True, key_type="ec").ok()
    with ThreadPoolExecutor(8) as pool:  # more than one page of them
        list(pool.map(lambda _: node.root.write("pki/issue/any", common_name="a.test").ok(200), range(900)))
    node.binary = node.default_binary()
    go_to_day(node, 60)
    progress = f"{raw_folder(node)}/backfill"
    with ThreadPoolExecutor() as pool:
        run = pool.submit(node.root.write, "pki/tidy", tidy_acme=True)
        wait_for("a page has been read", lambda: node.root.read(progress).status == 200, timeout=30)
        node.root.write("pki/tidy-cancel").ok(200)
    run.result().ok(202)
    assert "after" in node.root.read(progress).data["value"] and all(map(exists, [*accounts, idle]))
    del node.env["COFFER_FAILPOINTS"]
    go_to_day(node, 61)
    tidy(node)
    assert all(map(exists, accounts)) and not exists(idle)


# ---- Import ----

def test_imported_accounts_keep_their_state_their_certificates_and_their_lifetime(nodes: Any, resolver: str,
                                                                                  tmp_path: pathlib.Path) -> None:
    bao, node = started(nodes.node(cls=Bao)), nodes.node(faults=True)
    directory = enable_acme(bao, dns_resolver=resolver)
    bao.root.write("pki/roles/web", allow_any_name=True, key_type="any").ok()
    owner = Account(directory, bao.authority.ca_file).register(contact=["mailto:ann@example.com"])
    closed, of_role = register(bao, directory), register(bao, directory.replace("/acme/", "/roles/web/acme/"))
    certificate = x509.load_pem_x509_certificate(owner.post(issued(owner)["certificate"]).content)
    assert closed.post(closed.kid, {"status": "deactivated"}).status_code == 200
    report = switch_over(bao, node, tmp_path / "old.snap")
    assert [row["counts"]["ACME accounts"] for row in report["imported"] if row["path"] == "pki/"] == [3]

    found = owner.post(owner.known["newAccount"], {"onlyReturnExisting": True}, kid=None, jwk=owner.jwk)
    assert (found.headers["Location"], found.json()["contact"]) == (owner.kid, ["mailto:ann@example.com"])
    assert "deactivated" in closed.post(closed.kid).json()["detail"]
    assert "another directory" in of_role.post(owner.known["newOrder"], {}).json()["detail"]
    revocation = {"certificate": b64(certificate.public_bytes(serialization.Encoding.DER))}
    assert of_role.post(of_role.known["revokeCert"], revocation).json()["type"].endswith(":unauthorized")
    assert owner.post(owner.known["revokeCert"], revocation).status_code == 200
    node.root.write("pki/config/acme", eab_policy="always-required").ok(200)
    assert owner.post(owner.kid).json()["type"].endswith(":externalAccountRequired")
    assert tidy(node)["acme_account_deleted_count"] == 0
    go_to_day(node, 119)
    assert tidy(node)["acme_account_deleted_count"] == 2
    assert tidy(node, acme_account_safety_buffer=28 * DAY)["acme_account_deleted_count"] == 1


def test_an_account_whose_key_cannot_be_imported_is_reported(nodes: Any, resolver: str) -> None:
    bao = started(nodes.node(cls=Bao))
    account = register(bao, enable_acme(bao, dns_resolver=resolver))
    issued(account)
    path = "acme/accounts/" + account.kid.rsplit("/", 1)[1]

    def replace_key(records: dict[str, bytes]) -> None:
        [name] = [name for name in records if name.endswith(path)]
        records[name] = json.dumps(json.loads(records[name]) | {"jwk": base64.b64encode(b'{"kty":"AKP"}').decode()}).encode()

    [row] = report_of(run_import(started(nodes.node()), bao, save(bao, replace_key), "-format=json"))["left_out"]
    assert row["examples"] == [path] and "Register it again" in row["advice"]


# ---- Orders ----

@pytest.mark.parametrize(("limit", "failed"), [(5, 2), pytest.param(500, 150, marks=pytest.mark.exhaustive)])
def test_only_open_orders_count_towards_an_accounts_limit(nodes: Any, resolver: str, limit: int, failed: int) -> None:
    env = {"COFFER_FAILPOINTS": "pki.few_orders=error"} if limit == 5 else {}
    node = started(nodes.node(faults=True, config_extra=RAW, env=env))
    account = register(node, enable_acme(node, dns_resolver=resolver))
    wanted = {"identifiers": [{"type": "dns", "value": "www.example.test"}]}
    valid = [issued(account) for _ in range(3)]
    answers = [account.post(account.known["newOrder"], wanted) for _ in range(limit + 1)]
    assert [answer.status_code for answer in answers] == [201] * limit + [429]
    assert int(answers[-1].headers["Retry-After"]) > 0
    for answer in answers[:failed]:
        assert account.post(answer.json()["authorizations"][0], {"status": "deactivated"}).status_code == 200
    assert [account.post(account.known["newOrder"], wanted).status_code for _ in range(failed + 1)] == [201] * failed + [429]

    total = len(valid) + limit + failed
    assert len(set(account.post(f"{account.kid}/orders").json()["orders"])) == total
    assert account.post(answers[0].headers["Location"]).json()["status"] == "invalid"
    for order in valid:
        assert account.post(order["url"]).json()["status"] == "valid"
        assert b"BEGIN CERTIFICATE" in account.post(order["certificate"]).content
    assert tidy(node)["acme_orders_deleted_count"] == 0
    go_to_day(node, 2)
    assert tidy(node)["acme_orders_deleted_count"] == total
    assert stored(node) == {"accounts/", "thumbprints/", "lifetimes/"}


def test_new_orders_remove_expired_ones_without_a_tidy(nodes: Any, resolver: str) -> None:
    node = started(nodes.node(faults=True))
    account = register(node, enable_acme(node, dns_resolver=resolver))
    for _ in range(3):
        issued(account)
    node.faults.skip(2 * DAY)
    order, _ = account.order("www.example.test")
    assert account.post(f"{account.kid}/orders").json()["orders"] == [order["url"]]
