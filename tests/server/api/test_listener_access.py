# SPDX-License-Identifier: Apache-2.0
"""The routes that a listener serves, and the client certificate that it attributes to a request. Only a forwarding standby has
the listeners under test."""
import base64
import ssl
from pathlib import Path
from typing import Any
from urllib.parse import quote

import pytest
import urllib3

from lib.listeners import Site, name_of
from lib.process import wait_for

pytestmark = [pytest.mark.coffer_only, pytest.mark.sanitized, pytest.mark.guard]

FORWARDED = ("X-Forwarded-For", "192.0.2.1")


@pytest.fixture(scope="module")
def site(shared_nodes: Any) -> Site:
    return Site(shared_nodes)


# ---- Restrictions ----

def test_a_port_for_metrics_serves_nothing_else(site: Site) -> None:
    site.client("metrics", anonymous=True).read("sys/metrics").ok(200)
    for path in ("sys/mounts", "sys/health", "/ui/", "/", "sys/metrics/../mounts"):
        site.client("metrics").read(path).refused(404, "only serves the metrics")
    site.client("metrics").request("GET", "sys/metrics", headers={"X-Vault-Inline-Auth-Path": "auth/cert/login"}).refused(403)


def test_metrics_at_another_path_still_need_a_token(site: Site) -> None:
    assert b"# TYPE" in site.client("metrics-path").read("/metrics", format="prometheus").ok(200).raw
    site.client("metrics-path", anonymous=True).read("/metrics").refused(403)
    site.client("metrics-path").read("sys/metrics").refused(404)


def test_disallowed_metrics_are_refused_however_the_path_is_spelled(site: Site) -> None:
    client = site.client("no-metrics")
    client.read("sys/mounts").ok(200)
    for path in ("sys/metrics", "sys/metrics/", "sys/%6detrics", "sys%2fmetrics"):
        client.read(path).refused(403, "metrics endpoint is disabled")
    client.read("root/sys/metrics").refused(404)
    client.within("sys").read("metrics").refused(404)


def test_only_the_listed_key_exchanges_are_accepted(site: Site) -> None:
    site.login("groups", curve="secp384r1").ok(200)
    with pytest.raises(urllib3.exceptions.SSLError):
        site.login("groups", curve="prime256v1")


@pytest.mark.parametrize("setting", ["tls_key_exchange_preferences", "x_forwarded_for_client_cert_decoders"])
def test_an_unknown_name_in_a_list_keeps_the_server_from_starting(nodes: Any, setting: str) -> None:
    node = nodes.node(listener_extra=f'{setting} = ["Rot13"]')
    node.config_file.write_text(node.config())
    done = node.cli("operator", "validate-config", f"-config={node.config_file}")
    assert done.returncode != 0
    assert '"Rot13" is not supported' in done.stdout + done.stderr


@pytest.mark.parametrize("setting", ['tls_key_exchange_preferences = ["X25519MLKEM768"]',  # OpenSSL supports it since 3.5
                                     'tls_key_exchange_preferences = ["X25519MLKEM768", "X25519"]',
                                     'tls_min_version = "tls13"\ntls_max_version = "tls12"'])
def test_tls_settings_are_valid_exactly_if_the_server_starts_with_them(nodes: Any, setting: str) -> None:
    node = nodes.node(listener_extra=setting)
    node.launch()
    wait_for("it listens or exits", lambda: not node.process.is_running() or "server started!" in node.process.text())
    starts = node.process.is_running()
    diagnosis = node.cli("operator", "diagnose", f"-config={node.config_file}").stdout
    assert ("[ failure ] Check Listener TLS" not in diagnosis) == starts
    node.config_file.write_text(node.config().replace(str(node.key_file), str(node.folder / "on-another-machine")))
    assert node.cli("operator", "validate-config", f"-config={node.config_file}").returncode == (0 if starts else 1)


def test_requests_stay_below_a_listeners_namespace(site: Site) -> None:
    site.root.write("sys/namespaces/team").ok(200)
    client = site.client("chroot")
    client.write("sys/namespaces/inner").ok(200)
    client.within("inner").write("sys/mounts/mine", type="kv").ok(204)
    assert "mine/" in site.root.within("team/inner").read("sys/mounts").ok(200).data
    assert "cert/" not in client.within("root").read("sys/auth").ok(200).data
    for namespace in ("..", "inner/../..", "a../../.."):
        client.within(namespace).read("sys/auth").refused(404)
    client.read("sys/storage/raft/configuration").refused(400, "unavailable in namespaces")
    client.read("sys/health", standbyok="true").ok(200)


@pytest.mark.parametrize(("path", "fields"), [("sys/health", "version cluster_name"), ("sys/seal-status", "version build_date cluster_name"),
                                              ("sys/leader", "leader_address leader_cluster_address")])
def test_a_listener_redacts_the_status(site: Site, path: str, fields: str) -> None:
    for field in fields.split():
        assert site.client("redacted", anonymous=True).read(path).json[field] == ""
    assert site.client("pem", anonymous=True).read(path).json[fields.split()[0]] != ""
    site.client("redacted").read("sys/replication/status").refused(404)


def test_anybody_learns_the_addresses_of_the_nodes_unless_they_are_redacted(site: Site) -> None:
    plain, redacted = (site.client(name, anonymous=True).read("sys/leader", api_addresses="true").json for name in ("pem", "redacted"))
    assert plain["leader_address"] in plain["api_addresses"] and redacted["api_addresses"] == []


@pytest.mark.parametrize(("path", "field"), [("sys/seal-status", "version"), ("sys/%6ceader", "leader_address")])
def test_a_listener_redacts_a_status_that_was_forwarded_but_no_secret(site: Site, unique: str, path: str, field: str) -> None:
    site.root.write(f"sys/namespaces/{unique}").ok(200)
    assert site.client("pem").read(f"{unique}/{path}").ok(200).json[field] != ""
    assert site.client("redacted").read(f"{unique}/{path}").ok(200).json[field] == ""
    site.root.write(f"cubbyhole/{path}", **{field: "1"}).ok(204)
    assert site.client("redacted").read(f"cubbyhole/{path}").ok(200).data == {field: "1"}


# ---- Certificates in headers ----

def test_the_certificate_in_each_kind_of_header_logs_in(site: Site) -> None:
    pem, ca = Path(site.files["app"][0]).read_text(), Path(site.ca_file).read_text()
    for listener, header in (("pem", quote(pem + ca, safe="+=/")),  # as an AWS ALB sends it
                             ("vault", site.escaped()),
                             ("rfc9440", f":{base64.b64encode(ssl.PEM_cert_to_DER_cert(pem)).decode()}:"),
                             ("traefik", ",".join(base64.b64encode(ssl.PEM_cert_to_DER_cert(one)).decode() for one in (pem, ca))),
                             ("envoy", f'Hash=00;Cert="{quote(pem)}";Subject="CN=a,O=\\";Cert=x";URI=spiffe://a/b'),
                             ("envoy", f'Cert="{quote(pem)}";Chain="{quote(pem + ca)}"')):
        assert name_of(site.login(listener, FORWARDED, ("Client-Cert", header))) == "app"


def test_a_proxys_own_certificate_is_not_the_clients(site: Site) -> None:
    for headers in ([], [FORWARDED], [FORWARDED, ("Client-Cert", "")]):
        site.login("pem", *headers).refused(400, "no client certificate found")


def test_the_header_needs_x_forwarded_for_unless_the_listener_waives_it(site: Site) -> None:
    site.login("pem", ("Client-Cert", site.escaped())).refused(400, "no client certificate found")
    assert name_of(site.login("vault", ("Client-Cert", site.escaped()))) == "app"


@pytest.mark.parametrize("listener", ["elsewhere", "no-metrics"])
def test_the_header_of_anybody_but_a_proxy_is_ignored(site: Site, listener: str) -> None:
    assert name_of(site.login(listener, FORWARDED, ("Client-Cert", site.escaped()))) == "proxy"


def test_an_ambiguous_or_malformed_header_is_refused(site: Site) -> None:
    app, other = site.escaped(), site.escaped("proxy")
    site.login("pem", FORWARDED, ("Client-Cert", app), ("Client-Cert", app)).refused(400, "too many values")
    for listener, header in (("pem", "%zz"), ("pem", app[:-30]), ("pem", f"{app},{app}"), ("pem", app * 11), ("rfc9440", ":"), ("traefik", ","),
                             ("envoy", f'Cert="{app}",Hash=00'), ("envoy", f'Cert="{app}";Cert="{other}"'),
                             ("envoy", f'Cert="{app}";URI=a;Chain={other}'), ("envoy", f'Cert="{app}')):
        site.login(listener, FORWARDED, ("Client-Cert", header)).refused(400, "error decoding client certificate header")
