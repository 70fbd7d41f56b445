# SPDX-License-Identifier: Apache-2.0
"""pki: the validation of ACME challenges, when a response is late, the DNS fails, or a web server redirects."""
import dataclasses
import hashlib
import http.server
import pathlib
import socket
import threading
from collections.abc import Iterator
from typing import Any

import pytest

from lib import addresses
from lib.acme import ADDRESS, Account, b64, certbot, enable_acme, path_of
from lib.dns import NameServer
from lib.importing import started
from lib.node import Node
from lib.web import Request, Response, Service
from lib.wire import server_tls

pytestmark = [pytest.mark.coffer_only, pytest.mark.needs_root, pytest.mark.sanitized]

NAME = "www.example.test"
RECORD = f"_acme-challenge.{NAME}"
ADDRESS_6 = f"2001:2::{ADDRESS.rsplit('.', 1)[1]}"  # RFC 5180
LOOPBACK = ADDRESS.replace("198.18.", "127.0.")
IP_FREEBIND = 15


@dataclasses.dataclass
class Site:
    node: Node
    directory: str
    names: NameServer
    account: Account

    def start(self, kind: str = "http-01") -> tuple[dict[str, Any], dict[str, Any]]:
        order, challenges = self.account.order(NAME)
        return order, challenges[kind]

    def respond(self, challenge: dict[str, Any]) -> dict[str, Any]:
        return self.account.post(challenge["url"], {}).json()

    def poll(self, url: str, after_s: int = 3) -> dict[str, Any]:
        self.node.faults.skip(after_s)
        return self.account.post(url).json()

    def publish(self, challenge: dict[str, Any]) -> None:
        (self.names.folder / RECORD).write_text(b64(hashlib.sha256(self.account.answer_to(challenge)).digest()))


@pytest.fixture(scope="module")
def server(shared_nodes: Any) -> Iterator[Node]:
    with addresses.local(ADDRESS):
        yield started(shared_nodes.node(faults=True))


@pytest.fixture
def site(server: Node, unique: str, tmp_path: pathlib.Path) -> Iterator[Site]:
    names = NameServer(ADDRESS, tmp_path)
    directory = enable_acme(server, unique, dns_resolver=names.where)
    yield Site(server, directory, names, Account(directory, server.authority.ca_file).register())
    names.close()


def redirect_to(url: str, status: int = 301) -> Any:
    return lambda _: (status, b"moved " * 1000, {"Location": url})


# ---- Retries ----

@pytest.mark.parametrize("polled", ["challenge", "authorization", "order"])
@pytest.mark.parametrize("kind", ["http-01", "dns-01"])
def test_a_late_response_is_found_whatever_the_client_polls(site: Site, kind: str, polled: str) -> None:
    order, challenge = site.start(kind)
    url = {"challenge": challenge["url"], "authorization": order["authorizations"][0], "order": order["url"]}[polled]
    with Service(host=ADDRESS, port=80) as web:
        first = site.account.post(challenge["url"], {})
        assert first.json()["status"] == "processing" and first.json().keys() == {*challenge, "error"}
        assert first.headers["Retry-After"] == site.account.post(url).headers["Retry-After"] == "3"
        assert site.poll(url, 30)["status"] == ("processing" if polled == "challenge" else "pending")
        site.publish(challenge)
        web.answers[path_of(challenge)] = site.account.answer_to(challenge)
        assert site.poll(url)["status"] == ("ready" if polled == "order" else "valid")
    last = site.account.post(challenge["url"])
    assert last.json().keys() == {*challenge, "validated"} and "Retry-After" not in last.headers


def test_a_challenge_that_fails_for_a_minute_is_invalid_for_good(site: Site) -> None:
    order, challenge = site.start()
    with Service({path_of(challenge): b"wrong"}, host=ADDRESS, port=80) as web:
        site.respond(challenge)
        assert site.poll(challenge["url"], 45)["status"] == "processing"
        failed = site.poll(challenge["url"], 15)
        assert failed["status"] == "invalid" and "not with the expected content" in failed["error"]["detail"]
        web.answers[path_of(challenge)] = site.account.answer_to(challenge)
        assert site.poll(order["url"])["status"] == site.respond(challenge)["status"] == "invalid"


def test_polls_do_not_start_a_validation_and_do_not_multiply_its_attempts(site: Site) -> None:
    order, challenge = site.start()
    with Service(host=ADDRESS, port=80) as web:
        for url in challenge["url"], order["authorizations"][0], order["url"]:
            assert site.poll(url)["status"] == "pending"
        assert web.asked == []
        assert {site.respond(challenge)["status"] for _ in range(30)} == {"processing"}
        assert len(web.asked) < 15


@pytest.mark.parametrize("end", ["deactivated", "expired"])
def test_an_authorization_that_has_ended_is_not_validated_by_a_retry(site: Site, end: str) -> None:
    order, challenge = site.start("dns-01")
    assert site.respond(challenge)["status"] == "processing"
    if end == "deactivated":
        site.account.post(order["authorizations"][0], {"status": "deactivated"})
    site.publish(challenge)
    status = site.poll(order["authorizations"][0], 86400 if end == "expired" else 3)["status"]
    assert status == ("invalid" if end == "expired" else "deactivated")


@pytest.mark.parametrize(("kind", "name", "absent"), [("dns-01", RECORD, "there is no TXT record"),
                                                      ("http-01", NAME, "has no address"), ("tls-alpn-01", NAME, "has no address")])
@pytest.mark.parametrize("error", ["SERVFAIL", "REFUSED", "NXDOMAIN", "NOERROR"])
def test_a_failure_of_the_dns_is_not_taken_for_a_missing_record(site: Site, kind: str, name: str, absent: str, error: str) -> None:
    site.names.errors[name] = error
    answer = site.respond(site.start(kind)[1])
    assert answer["status"] == "processing"
    assert (absent if error in ("NXDOMAIN", "NOERROR") else "the DNS server failed") in answer["error"]["detail"]


def test_a_challenge_is_valid_once_the_dns_works_again(site: Site) -> None:
    order, challenge = site.start("dns-01")
    site.publish(challenge)
    site.names.errors[RECORD] = "SERVFAIL"
    site.respond(challenge)
    site.names.errors.clear()
    assert site.poll(order["url"])["status"] == "ready"


@pytest.mark.exhaustive
def test_certbot_waits_for_a_record_that_is_late(site: Site, tmp_path: pathlib.Path) -> None:
    hook = f'(sleep 4; echo "$CERTBOT_VALIDATION" >{tmp_path / RECORD}) >/dev/null 2>&1 &'
    certbot(site.node, site.directory, tmp_path, "certonly", "--manual", "--preferred-challenges", "dns",
            "--manual-auth-hook", hook, "--disable-hook-validation", "-d", NAME)
    assert (tmp_path / f"c/live/{NAME}/cert.pem").exists()


# ---- Redirects and addresses ----

@pytest.mark.parametrize("target", [f"https://{NAME}/there", "http://other.example.test/there", "/there",
                                    "https://OTHER.example.test.:443/there", f"https://{ADDRESS}/there"],
                         ids=["https", "other name", "relative", "other spelling", "address"])
def test_each_host_of_a_redirect_is_looked_up_with_the_mounts_resolver(site: Site, target: str) -> None:
    _, challenge = site.start()
    answers = {path_of(challenge): redirect_to(target), "/there": site.account.answer_to(challenge)}
    tls = server_tls(*site.node.authority.issue("web"))
    with Service(answers, host=ADDRESS, port=80), Service(answers, host=ADDRESS, port=443, tls=tls):
        assert site.respond(challenge)["status"] == "valid"


@pytest.mark.parametrize("redirects", [5, 6])
def test_five_redirects_are_followed(site: Site, redirects: int) -> None:
    _, challenge = site.start()
    paths = [path_of(challenge), *(f"/{number}" for number in range(redirects))]
    answers = {path: redirect_to(paths[number + 1], (301, 302, 303, 307, 308, 301)[number]) for number, path in enumerate(paths[:-1])}
    with Service(answers | {paths[-1]: site.account.answer_to(challenge)}, host=ADDRESS, port=80):
        assert (site.respond(challenge)["status"] == "valid") == (redirects == 5)


@pytest.mark.cve("N-069")
@pytest.mark.parametrize(("host", "port"), [(LOOPBACK, 80), (ADDRESS, None)], ids=["loopback", "other port"])
def test_a_redirect_by_name_does_not_lead_to_a_forbidden_address_or_port(site: Site, host: str, port: int | None) -> None:
    _, challenge = site.start()
    with Service({"/there": site.account.answer_to(challenge)}, host=host, port=port) as trap:
        def redirect(_: Request) -> Response:
            site.names.address = host
            return 302, b"", {"Location": f"http://other.example.test:{trap.port}/there"}

        with Service({path_of(challenge): redirect}, host=ADDRESS, port=80):
            answer = site.respond(challenge)
    assert answer["status"] == "invalid" and "does not go to" in answer["error"]["detail"] and trap.connections == 0


def test_a_redirect_may_lead_to_a_name_that_only_the_system_resolves(nodes: Any, site: Site, tmp_path: pathlib.Path) -> None:
    """A resolv.conf setting stops c-ares, which queries dns_resolver, from reading the server's /etc/hosts, unless nsswitch.conf overrides it."""
    (tmp_path / "hosts").write_text(f"{ADDRESS} central.example.test\n{LOOPBACK} inner.example.test\n")
    (tmp_path / "resolv.conf").write_text("nameserver 127.0.0.1\nlookup bind\n")
    (tmp_path / "nsswitch.conf").write_text("")
    mounts = "".join(f"mount --bind {tmp_path}/{name} /etc/{name} && " for name in ("hosts", "resolv.conf", "nsswitch.conf")) + 'exec "$@"'
    node = started(nodes.node(launcher=["unshare", "--mount", "sh", "-c", mounts, "sh"]))
    account = Account(enable_acme(node, dns_resolver=site.names.where), node.authority.ca_file).register()
    site.names.errors |= {"central.example.test": "REFUSED", "inner.example.test": "NXDOMAIN"}
    for name, target, status in (NAME, "central", "valid"), (NAME, "inner", "invalid"), ("central.example.test", "www", "processing"):
        challenge = account.order(name)[1]["http-01"]
        answers = {path_of(challenge): redirect_to(f"http://{target}.example.test/there"), "/there": account.answer_to(challenge)}
        with Service(answers, host=ADDRESS, port=80), Service(answers, host=LOOPBACK, port=80):
            assert account.post(challenge["url"], {}).json()["status"] == status


class WebServer6(http.server.HTTPServer):
    """Returns `body` for any path. Its IPv6 address is local only through a route, and is not assigned to an interface."""

    address_family = socket.AF_INET6

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n" + self.server.body)

    def server_bind(self) -> None:
        self.socket.setsockopt(socket.IPPROTO_IP, IP_FREEBIND, 1)
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self.socket.bind(self.server_address)


@pytest.mark.parametrize("identifier", [{"type": "ip", "value": ADDRESS_6}, {"type": "dns", "value": NAME}], ids=["ip", "dns"])
def test_a_host_is_validated_over_ipv6(site: Site, identifier: dict[str, str]) -> None:
    site.names.address = ADDRESS_6
    order = site.account.post(site.account.known["newOrder"], {"identifiers": [identifier]}).json()
    challenge = site.account.post(order["authorizations"][0]).json()["challenges"][0]
    with addresses.local(ADDRESS_6), WebServer6((ADDRESS_6, 80), WebServer6.Handler) as web:
        web.body, web.timeout = site.account.answer_to(challenge), 10
        threading.Thread(target=web.handle_request, daemon=True).start()
        answer = site.respond(challenge)
    assert answer["status"] == "valid", answer
