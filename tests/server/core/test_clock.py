# SPDX-License-Identifier: Apache-2.0
"""Time: what ends is decided by the cluster's, whatever is done to the wall clock of the machine."""
import datetime
import time

import pytest
import requests
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ed25519
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat, load_ssh_public_identity
from joserfc import jwt
from joserfc.jwk import ECKey, KeySet

from lib.company import DAY, NOW, Signer
from lib.process import wait_for

pytestmark = pytest.mark.coffer_only

HOUR = 3600


@pytest.fixture
def moved(nodes):
    """A server whose wall clock can be moved, with a token that lives for an hour, at first."""
    node = nodes.node()
    node.faults.clear()
    node.start()
    return node.ready()


def new_token(node, ttl):
    answer = node.root.write("auth/token/create", ttl=ttl, policies=["default"]).ok(200)
    return node.client(answer.auth["client_token"])


def lives(token):
    return token.read("auth/token/lookup-self").status == 200


def ttl_left(token):
    return token.read("auth/token/lookup-self").ok(200).data["ttl"]


def test_a_clock_that_jumps_forward_ends_nothing_early(moved):
    hour, day = new_token(moved, "1h"), new_token(moved, "24h")
    moved.faults.shift_clock(2 * HOUR)
    assert lives(hour) and ttl_left(hour) > HOUR - 60
    moved.root.write("sys/policies/acl/x", policy='path "a" { capabilities = ["read"] }').ok(204)
    assert lives(hour) and ttl_left(day) > 24 * HOUR - 60


def test_a_token_made_after_the_jump_lives_as_long_as_it_says(moved):
    moved.faults.shift_clock(HOUR)
    began = time.monotonic()
    token = new_token(moved, "3s")
    wait_for("it ends", lambda: not lives(token), timeout=20)
    assert time.monotonic() - began >= 2


def test_a_clock_that_jumps_back_keeps_nothing_alive(moved):
    short = new_token(moved, "3s")
    moved.faults.shift_clock(-HOUR)
    wait_for("the token ends", lambda: not lives(short), timeout=20)
    wait_for("its record goes", lambda: len(moved.root.list("auth/token/accessors").ok(200).data["keys"]) == 1, timeout=20)


def test_a_secret_id_and_a_version_end_by_the_same_time(moved):
    root = moved.root
    root.write("sys/auth/approle", type="approle").ok(204)
    root.write("auth/approle/role/r", secret_id_ttl="1h").ok(204)
    role_id = root.read("auth/approle/role/r/role-id").ok(200).data["role_id"]
    secret_id = root.write("auth/approle/role/r/secret-id").ok(200).data["secret_id"]
    root.write("sys/mounts/kv", type="kv", options={"version": "2"}).ok(204)
    root.write("kv/metadata/x", delete_version_after="1h").ok(204)
    root.write("kv/data/x", data={"a": "b"}).ok(200)
    moved.faults.shift_clock(2 * HOUR)
    assert root.read("kv/data/x").ok(200).data["data"] == {"a": "b"}
    moved.client().write("auth/approle/login", role_id=role_id, secret_id=secret_id).ok(200)


def test_time_does_not_go_back_over_a_restart(moved):
    first = moved.root.write("auth/token/create", ttl="1h").ok(200).auth["client_token"]
    created = moved.client(first).read("auth/token/lookup-self").ok(200).data["creation_time"]
    moved.faults.shift_clock(-HOUR)
    moved.restart()
    moved.unseal()
    moved.wait_active()
    second = new_token(moved, "1h")
    assert second.read("auth/token/lookup-self").ok(200).data["creation_time"] >= created
    assert ttl_left(moved.client(first)) > HOUR - 60


def test_what_ended_while_the_server_was_off_has_ended(moved):
    hour, weeks = new_token(moved, "1h"), new_token(moved, "336h")
    moved.stop()
    moved.faults.shift_clock(7 * 24 * HOUR)
    moved.start()
    moved.unseal()
    moved.wait_active()
    assert not lives(hour)
    assert 6 * 24 * HOUR < ttl_left(weeks) <= 7 * 24 * HOUR


def test_a_server_starts_though_its_certificate_among_the_nodes_has_ended_and_renews_it(moved):
    def certificate():
        return x509.load_pem_x509_certificate((moved.data_dir / "raft" / "node.crt").read_bytes())
    before = certificate()
    moved.stop()
    moved.faults.shift_clock(11 * 366 * 24 * HOUR)
    moved.start()
    moved.unseal()
    moved.wait_active()
    wait_for("the certificate is renewed", lambda: certificate() != before)
    assert certificate().public_key() == before.public_key()
    assert certificate().not_valid_after_utc > before.not_valid_after_utc + datetime.timedelta(days=10 * 365)


def test_health_and_log_say_that_the_clock_is_off(moved):
    assert abs(moved.client().read("sys/health").ok(200).json["clock_skew_ms"]) < 1000
    moved.faults.shift_clock(-90)
    assert -91_000 < moved.client().read("sys/health").ok(200).json["clock_skew_ms"] < -89_000
    wait_for("the log says so", lambda: "s behind the cluster's time" in moved.process.text())
    nodes = moved.root.read("sys/ha-status").ok(200).data["nodes"]
    wait_for("ha-status says so", lambda: moved.root.read("sys/ha-status").ok(200).data["nodes"][0]["clock_skew_ms"] < -89_000)
    assert len(nodes) == 1
    moved.faults.shift_clock(0)
    wait_for("the log says that it is well", lambda: "agrees with the cluster's time again" in moved.process.text())


# ---- What others have signed, and what is signed for them ----

@pytest.fixture
def ahead(nodes):
    """A server that began with a wall clock two hours ahead, which is right by now: the cluster's time is not."""
    node = nodes.node()
    node.faults.clear()
    node.faults.shift_clock(2 * HOUR)
    node.start()
    node.ready()
    node.faults.shift_clock(0)
    wait_for("it has looked at its clock", lambda: "behind the cluster's time" in node.process.text())
    return node


def test_a_token_of_somebody_else_s_ends_by_the_wall_clock_and_so_does_one_for_others(ahead):
    root, key, now = ahead.root, ECKey.generate_key("P-256"), int(time.time())
    root.write("sys/policies/acl/p", policy='path "identity/oidc/token/r" { capabilities = ["read"] }').ok(204)
    root.write("sys/auth/jwt", type="jwt").ok(204)
    root.write("auth/jwt/config", jwt_validation_pubkeys=key.as_pem(private=False).decode()).ok(204)
    root.write("auth/jwt/role/r", role_type="jwt", user_claim="sub", bound_subject="ann", token_policies="p").ok(204)
    token = jwt.encode({"alg": "ES256"}, {"sub": "ann", "iat": now, "exp": now + 300}, key)
    ann = ahead.client(ahead.client().write("auth/jwt/login", role="r", jwt=token).ok(200).auth["client_token"])
    root.write("identity/oidc/key/k", allowed_client_ids="*", algorithm="ES256").ok(204)
    root.write("identity/oidc/role/r", key="k", template='{"soon": {{time.now.plus.1h}}}').ok(204)
    made = ann.read("identity/oidc/token/r").ok(200).data["token"]
    claims = jwt.decode(made, ECKey.import_key(root.read("identity/oidc/.well-known/keys").ok(200).json["keys"][0])).claims
    assert abs(claims["iat"] - now) < 60 and claims["soon"] == claims["iat"] + HOUR
    assert root.write("identity/oidc/introspect", token=made).ok(200).json == {"active": True}


def test_a_client_s_certificate_ends_by_the_wall_clock(ahead, tmp_path):
    company = Signer("Company")
    ahead.root.write("sys/auth/cert", type="cert").ok(204)
    for name in ("apps", "one"):
        shown = company.issue("shop", ends=NOW + DAY / 24)
        ahead.root.write(f"auth/cert/certs/{name}", certificate=company.pem if name == "apps" else shown.pem).ok(204)
        answer = requests.post(f"{ahead.address}/v1/auth/cert/login", json={"name": name}, cert=shown.files(tmp_path),
                               verify=str(ahead.authority.ca_file), timeout=30)
        assert answer.status_code == 200, answer.text


def test_certificates_are_good_at_once_wherever_they_are_shown(ahead):
    root, now = ahead.root, datetime.datetime.now(datetime.timezone.utc)
    root.write("sys/mounts/pki", type="pki").ok(204)
    root.write("pki/root/generate/internal", common_name="Company", ttl="24h").ok(200)
    root.write("pki/roles/r", allow_any_name=True, ttl="1h", generate_lease=True, key_type="ec").ok(200)
    issued = root.write("pki/issue/r", common_name="shop.example.com").ok(200)
    certificate = x509.load_pem_x509_certificate(issued.data["certificate"].encode())
    assert certificate.not_valid_before_utc < now < certificate.not_valid_after_utc < now + datetime.timedelta(minutes=61)
    assert abs(issued.json["lease_duration"] - HOUR) < 60
    assert x509.load_der_x509_crl(root.read("pki/crl").raw).last_update_utc <= datetime.datetime.now(datetime.timezone.utc)
    root.write("sys/mounts/ssh", type="ssh").ok(204)
    root.write("ssh/config/ca", generate_signing_key=True, key_type="ed25519").ok(200)
    root.write("ssh/roles/r", key_type="ca", allow_user_certificates=True, allowed_users="*", default_user="ann", ttl="1h").ok(204)
    key = ed25519.Ed25519PrivateKey.generate().public_key().public_bytes(Encoding.OpenSSH, PublicFormat.OpenSSH).decode()
    signed = load_ssh_public_identity(root.write("ssh/sign/r", public_key=key).ok(200).data["signed_key"].encode())
    assert signed.valid_after < now.timestamp() < signed.valid_before < now.timestamp() + HOUR + 60


def test_who_logs_in_to_an_application_has_done_so_by_the_wall_clock(ahead):
    root, back, now = ahead.root, "http://localhost:8250/oidc/callback", int(time.time())
    root.write("sys/auth/userpass", type="userpass").ok(204)
    root.write("auth/userpass/users/ann", password="p").ok(204)
    ann = ahead.client(ahead.client().write("auth/userpass/login/ann", password="p").ok(200).auth["client_token"])
    root.write("identity/oidc/client/app", redirect_uris=back, assignments="allow_all").ok(204)
    client = root.read("identity/oidc/client/app").ok(200).data
    provider = "identity/oidc/provider/default"
    code = ann.read(f"{provider}/authorize", scope="openid", response_type="code", client_id=client["client_id"], redirect_uri=back,
                    max_age=HOUR).ok(200).json["code"]
    told = ahead.client().write(f"{provider}/token", grant_type="authorization_code", code=code, redirect_uri=back,
                                client_id=client["client_id"], client_secret=client["client_secret"]).ok(200).json
    claims = jwt.decode(told["id_token"], KeySet.import_key_set(root.read(f"{provider}/.well-known/keys").ok(200).json),
                        algorithms=["RS256"]).claims
    assert abs(claims["iat"] - now) < 60 and abs(claims["auth_time"] - now) < 60


def test_what_is_revoked_stays_on_the_list_until_it_has_ended_by_the_wall_clock(ahead):
    root = ahead.root
    root.write("sys/mounts/pki", type="pki").ok(204)
    root.write("pki/root/generate/internal", common_name="Company", ttl="24h").ok(200)
    root.write("pki/roles/r", allow_any_name=True, ttl="1h", key_type="ec").ok(200)
    certificate = root.write("pki/issue/r", common_name="shop.example.com").ok(200).data
    root.write("pki/revoke", serial_number=certificate["serial_number"]).ok(200)
    root.write("pki/tidy", tidy_cert_store=True, tidy_revoked_certs=True, safety_buffer="1s").ok(202)
    wait_for("it is tidy", lambda: root.read("pki/tidy-status").ok(200).data["state"] == "Finished")
    revoked, = x509.load_der_x509_crl(root.read("pki/crl").raw)
    assert f"{revoked.serial_number:x}" == certificate["serial_number"].replace(":", "").lstrip("0")
    assert revoked.revocation_date_utc <= datetime.datetime.now(datetime.timezone.utc)
