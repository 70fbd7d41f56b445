# SPDX-License-Identifier: Apache-2.0
"""transit/: keys that encrypt and sign for others. What each request answers is in scenarios/transit*.scenario; here is what
it is good for: that others can check it, and what went wrong elsewhere (cves.md)."""
import base64
import concurrent.futures
import itertools
import json
import os
import subprocess

import hvac
import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, padding, rsa
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

from lib.client import Client
from lib.process import wait_for
from lib.transit import AEAD, SIGNING, TEXT, TYPES, b64, new_key, wrap


@pytest.fixture
def transit(root, unique):
    root.write(f"sys/mounts/{unique}", type="transit").ok(204)
    return unique


@pytest.fixture(scope="module")
def importing(server):
    """One mount for all imports: its wrapping key takes seconds to generate."""
    server.root.write("sys/mounts/importing", type="transit").ok(204)
    return "importing"


# ---- What it is good for ----

def test_an_application_encrypts_rotates_and_reads_what_is_old_with_hvac(server, root, transit):
    client = hvac.Client(server.address, token=root.token, verify=str(server.authority.ca_file)).secrets.transit
    client.create_key("orders", mount_point=transit)
    old = client.encrypt_data("orders", plaintext=TEXT, mount_point=transit)["data"]["ciphertext"]
    client.rotate_key("orders", mount_point=transit)
    new = client.rewrap_data("orders", ciphertext=old, mount_point=transit)["data"]["ciphertext"]
    assert old.startswith("vault:v1:") and new.startswith("vault:v2:")
    for text in (old, new):
        assert client.decrypt_data("orders", ciphertext=text, mount_point=transit)["data"]["plaintext"] == TEXT
    client.update_key_configuration("orders", min_decryption_version=2, mount_point=transit)
    with pytest.raises(hvac.exceptions.InvalidRequest):
        client.decrypt_data("orders", ciphertext=old, mount_point=transit)


def test_who_may_not_create_makes_no_key_by_encrypting(server, root, transit, unique):
    rules = {"user": '"update"', "maker": '"create", "update"'}
    for name, allowed in rules.items():
        root.write(f"sys/policies/acl/{unique}-{name}",
                   policy=f'path "{transit}/encrypt/*" {{ capabilities = [{allowed}] }}').ok(204)
    user, maker = (server.client(root.write("auth/token/create", policies=[f"{unique}-{name}"]).ok(200).auth["client_token"])
                   for name in rules)
    assert user.write(f"{transit}/encrypt/new", plaintext=TEXT).status == 403
    assert root.read(f"{transit}/keys/new").status == 404
    maker.write(f"{transit}/encrypt/new", plaintext=TEXT).ok(200)
    user.write(f"{transit}/encrypt/new", plaintext=TEXT).ok(200)


def test_the_same_text_is_encrypted_to_the_same_by_a_convergent_key_and_only_in_one_context(root, transit):
    new_key(root, f"{transit}/keys/search", derived=True, convergent_encryption=True)

    def encrypt(context, text=TEXT):
        answer = root.write(f"{transit}/encrypt/search", plaintext=text, context=b64(context)).ok(200)
        return answer.data["ciphertext"]
    assert encrypt(b"one") == encrypt(b"one")
    assert len({encrypt(b"one"), encrypt(b"two"), encrypt(b"one", b64(b"something else"))}) == 3


def test_no_nonce_comes_twice_with_other_associated_data(root, transit):
    for kind in AEAD:
        new_key(root, f"{transit}/keys/{kind}", type=kind, derived=True, convergent_encryption=True)

        def encrypt(data, text=TEXT):
            body = {"context": b64(b"one"), **({"associated_data": b64(data)} if data else {})}
            sealed = root.write(f"{transit}/encrypt/{kind}", plaintext=text, **body).ok(200).data["ciphertext"]
            assert root.write(f"{transit}/decrypt/{kind}", ciphertext=sealed, **body).ok(200).data["plaintext"] == text
            return base64.b64decode(sealed.removeprefix("vault:v1:"))[:24 if kind.startswith("x") else 12]
        assert encrypt(b"a") == encrypt(b"a")
        assert len({encrypt(b""), encrypt(b"a"), encrypt(b"b"), encrypt(b"a", b64(b"else"))}) == 4


@pytest.mark.parametrize("length", [1, 2048, 2049, 100_000])
def test_a_context_of_any_length_derives_the_key_that_hkdf_says(root, transit, length):
    new_key(root, f"{transit}/keys/a", derived=True, exportable=True)
    context = os.urandom(length)
    sealed = root.write(f"{transit}/encrypt/a", plaintext=TEXT, context=b64(context)).ok(200).data["ciphertext"]
    secret = base64.b64decode(root.read(f"{transit}/export/encryption-key/a").ok(200).data["keys"]["1"])
    text = base64.b64decode(sealed.removeprefix("vault:v1:"))
    key = HKDF(hashes.SHA256(), 32, salt=None, info=context).derive(secret)
    assert AESGCM(key).decrypt(text[:12], text[12:], None) == base64.b64decode(TEXT)


def test_many_who_rotate_at_once_lose_no_version(root, transit):
    new_key(root, f"{transit}/keys/busy")

    def rotate_and_encrypt(_):
        root.write(f"{transit}/keys/busy/rotate").ok(200)
        return root.write(f"{transit}/encrypt/busy", plaintext=TEXT).ok(200).data["ciphertext"]
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        texts = list(pool.map(rotate_and_encrypt, range(40)))
    assert root.read(f"{transit}/keys/busy").data["latest_version"] == 41
    batch = [{"ciphertext": text} for text in texts]
    results = root.write(f"{transit}/decrypt/busy", batch_input=batch).ok(200).data["batch_results"]
    assert {result["plaintext"] for result in results} == {TEXT}


def test_a_key_whose_time_has_come_is_rotated_before_it_encrypts_again(root, transit):
    new_key(root, f"{transit}/keys/old", exportable=True, allow_plaintext_backup=True, auto_rotate_period="1h")
    assert root.write(f"{transit}/encrypt/old", plaintext=TEXT).ok(200).data["key_version"] == 1
    backup = json.loads(base64.b64decode(root.read(f"{transit}/backup/old").ok(200).data["backup"]))
    for entry in (backup["policy"]["keys"]["1"], backup["archived_keys"]["keys"][1]):
        entry["time"] = "2020-01-01T00:00:00Z"
    root.write(f"{transit}/restore", backup=b64(json.dumps(backup).encode()), force=True).ok(204)
    assert root.write(f"{transit}/encrypt/old", plaintext=TEXT).ok(200).data["key_version"] == 2
    assert root.write(f"{transit}/encrypt/old", plaintext=TEXT).ok(200).data["key_version"] == 2


def test_a_key_that_may_not_be_rotated_here_is_used_on_when_its_time_has_come(root, importing):
    root.write(f"{importing}/keys/due/import", ciphertext=wrap(root, importing, os.urandom(32)), exportable=True,
               allow_plaintext_backup=True).ok(204)
    root.write(f"{importing}/keys/due/config", auto_rotate_period="24h").ok(200)
    backup = json.loads(base64.b64decode(root.read(f"{importing}/backup/due").ok(200).data["backup"]))
    for entry in (backup["policy"]["keys"]["1"], backup["archived_keys"]["keys"][1]):
        entry["time"] = "2020-01-01T00:00:00Z"
    root.write(f"{importing}/restore", backup=b64(json.dumps(backup).encode()), force=True).ok(204)
    assert root.write(f"{importing}/encrypt/due", plaintext=TEXT).ok(200).data["key_version"] == 1


# ---- Others can check it ----

def check_signature(kind, public, signature, data):
    key = (ed25519.Ed25519PublicKey.from_public_bytes(base64.b64decode(public)) if kind == "ed25519"
           else serialization.load_pem_public_key(public.encode()))
    if kind == "ed25519":
        key.verify(signature, data)
    elif kind.startswith("rsa"):
        key.verify(signature, data, padding.PSS(padding.MGF1(hashes.SHA256()), padding.PSS.AUTO), hashes.SHA256())
    else:
        key.verify(signature, data, ec.ECDSA(hashes.SHA256()))


@pytest.mark.parametrize("kind", SIGNING)
def test_a_signature_is_good_for_who_has_the_public_key(root, transit, kind):
    key = new_key(root, f"{transit}/keys/{kind}", type=kind).data["keys"]["1"]
    signature = root.write(f"{transit}/sign/{kind}", input=TEXT).ok(200).data["signature"]
    check_signature(kind, key["public_key"], base64.b64decode(signature.removeprefix("vault:v1:")), base64.b64decode(TEXT))


@pytest.fixture
def sign(root, unique):
    """An authority that makes a certificate of what a CSR says."""
    root.write(f"sys/mounts/{unique}-pki", type="pki").ok(204)
    root.write(f"{unique}-pki/root/generate/internal", common_name="Root", ttl="100h", key_type="ec").ok(200)
    return lambda csr: root.write(f"{unique}-pki/sign-verbatim", csr=csr, ttl="1h").ok(200).data["certificate"]


@pytest.mark.parametrize("kind", SIGNING)
def test_a_key_proves_itself_to_an_authority_and_keeps_the_certificate_in_its_backup(root, transit, sign, kind):
    new_key(root, f"{transit}/keys/mine", type=kind, exportable=True, allow_plaintext_backup=True)
    csr = root.write(f"{transit}/keys/mine/csr").ok(200).data["csr"]
    assert x509.load_pem_x509_csr(csr.encode()).is_signature_valid
    certificate = sign(csr)
    root.write(f"{transit}/keys/mine/set-certificate", certificate_chain=certificate).ok(200)
    root.write(f"{transit}/restore/copy", backup=root.read(f"{transit}/backup/mine").ok(200).data["backup"]).ok(204)
    for name in ("mine", "copy"):
        assert root.read(f"{transit}/keys/{name}").ok(200).data["keys"]["1"]["certificate_chain"] == certificate
    root.write(f"{transit}/keys/mine/rotate").ok(200)
    root.write(f"{transit}/keys/mine/set-certificate", certificate_chain=certificate).refused(400, "for another key")


# ---- Keys come and go ----

def pkcs8(key):
    return key.private_bytes(serialization.Encoding.DER, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())


def test_a_key_that_was_brought_along_is_the_one_that_encrypts(root, importing):
    secret = os.urandom(32)
    root.write(f"{importing}/keys/mine/import", ciphertext=wrap(root, importing, secret), exportable=True).ok(204)
    assert root.read(f"{importing}/export/encryption-key/mine").ok(200).data["keys"] == {"1": b64(secret)}
    assert root.write(f"{importing}/keys/mine/rotate").status == 400  # allow_rotation was not said
    root.write(f"{importing}/keys/mine/import_version", ciphertext=wrap(root, importing, os.urandom(32))).ok(204)
    assert root.write(f"{importing}/encrypt/mine", plaintext=TEXT).ok(200).data["key_version"] == 2
    assert root.write(f"{importing}/keys/x/import", ciphertext=wrap(root, importing, b"too short")).status == 400


def test_an_imported_key_leaves_only_if_the_import_allowed_it(root, importing):
    for name, (exportable, backup) in enumerate(itertools.product((False, True), repeat=2)):
        root.write(f"{importing}/keys/{name}/import", ciphertext=wrap(root, importing, os.urandom(32)), exportable=exportable,
                   allow_plaintext_backup=backup).ok(204)
        assert (root.read(f"{importing}/export/encryption-key/{name}").status == 200) == exportable
        assert (root.read(f"{importing}/backup/{name}").status == 200) == (exportable and backup)


def test_a_private_key_with_the_public_part_of_another_is_not_taken(root, importing):
    stranger = ec.generate_private_key(ec.SECP256R1()).public_key()
    point = stranger.public_bytes(serialization.Encoding.X962, serialization.PublicFormat.UncompressedPoint)
    forged = (bytes.fromhex("30770201010420") + (1).to_bytes(32, "big") + bytes.fromhex("a00a06082a8648ce3d030107a144034200") + point)
    root.write(f"{importing}/keys/forged/import", type="ecdsa-p256", ciphertext=wrap(root, importing, forged)).refused(
        400, "its public part belongs to another")


def test_an_imported_key_for_hmacs_can_be_rotated_if_that_was_said(root, importing):
    root.write(f"{importing}/keys/mac/import", ciphertext=wrap(root, importing, os.urandom(48)), type="hmac", allow_rotation=True,
               exportable=True).ok(204)
    assert root.write(f"{importing}/keys/mac/rotate").ok(200).data["key_size"] == 48
    keys = root.read(f"{importing}/export/hmac-key/mac").ok(200).data["keys"]
    assert [len(base64.b64decode(key)) for key in keys.values()] == [48, 48]


@pytest.mark.parametrize("kind", ["aes256-gcm96", "ed25519", "ecdsa-p256", "rsa-2048", "hmac"])
def test_a_key_goes_to_another_mount_encrypted_for_it_alone(root, transit, kind):
    other = f"{transit}-other"
    root.write(f"sys/mounts/{other}", type="transit").ok(204)
    wrapping = root.read(f"{other}/wrapping_key").ok(200).data["public_key"]
    root.write(f"{transit}/keys/other/import", type="rsa-4096", public_key=wrapping).ok(204)
    new_key(root, f"{transit}/keys/mine", type=kind, exportable=True)
    sealed = root.read(f"{transit}/byok-export/other/mine").ok(200).data["keys"]["1"]
    root.write(f"{other}/keys/mine/import", type=kind, ciphertext=sealed, exportable=True).ok(204)
    part = {"aes256-gcm96": "encryption-key", "hmac": "hmac-key"}.get(kind, "signing-key")
    here, there = (root.read(f"{mount}/export/{part}/mine").ok(200).data["keys"]["1"] for mount in (transit, other))
    assert here == there
    root.write(f"{transit}/keys/stays").ok(200)
    root.read(f"{transit}/byok-export/other/stays").refused(400, "key is not exportable")


def test_the_command_line_brings_a_key_along(server, root, transit, tmp_path):
    secret = b64(os.urandom(32))
    (tmp_path / "key").write_text(secret + "\n")

    def run(*words):
        env = {"PATH": os.environ["PATH"], "HOME": str(tmp_path), "COFFER_ADDR": server.address, "COFFER_TOKEN": root.token,
               "COFFER_CACERT": str(server.authority.ca_file)}
        return subprocess.run([server.binary, "transit", *words], env=env, capture_output=True, text=True, check=False)
    done = run("import", f"{transit}/keys/mine", f"@{tmp_path}/key", "type=chacha20-poly1305", "exportable=true")
    assert (done.returncode, done.stderr) == (0, "") and done.stdout.startswith("Success!")
    assert root.read(f"{transit}/export/encryption-key/mine").ok(200).data["keys"] == {"1": secret}
    assert run("import-version", f"{transit}/keys/mine", b64(os.urandom(32))).returncode == 0
    assert root.read(f"{transit}/keys/mine").data["latest_version"] == 2
    for words, code in ((("import", "nowhere", secret), 1), (("import", f"{transit}/keys/x", "%%"), 1),
                        (("import", "nowhere/keys/x", secret), 2), (("import", f"{transit}/keys/mine", secret), 2)):
        done = run(*words)
        assert done.returncode == code and done.stderr, done


def test_a_public_key_verifies_and_signs_when_its_private_one_follows(root, importing):
    private = ec.generate_private_key(ec.SECP256R1())
    public = private.public_key().public_bytes(serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo)
    signature = b64(private.sign(base64.b64decode(TEXT), ec.ECDSA(hashes.SHA256())))
    root.write(f"{importing}/keys/half/import", type="ecdsa-p256", public_key=public.decode()).ok(204)
    assert root.write(f"{importing}/verify/half", input=TEXT, signature=f"vault:v1:{signature}").ok(200).data["valid"]
    assert root.write(f"{importing}/sign/half", input=TEXT).status == 400
    root.write(f"{importing}/keys/half/import_version", ciphertext=wrap(root, importing, pkcs8(private))).ok(204)
    assert root.write(f"{importing}/sign/half", input=TEXT).ok(200).data["key_version"] == 1
    other = rsa.generate_private_key(65537, 2048)
    assert root.write(f"{importing}/keys/half/import_version", ciphertext=wrap(root, importing, pkcs8(other))).status == 400


# ---- Mistakes of others ----

@pytest.mark.cve("N-072", "N-074")
def test_nobody_chooses_a_nonce_and_none_comes_twice(root, transit):
    new_key(root, f"{transit}/keys/a")
    root.write(f"{transit}/encrypt/a", plaintext=TEXT, nonce=b64(b"x" * 12)).refused(400, "nonce provided when not allowed")
    batch = [{"plaintext": TEXT}] * 1000
    nonces = set()
    for _ in range(100):
        results = root.write(f"{transit}/encrypt/a", batch_input=batch).ok(200).data["batch_results"]
        nonces |= {base64.b64decode(result["ciphertext"].removeprefix("vault:v1:"))[:12] for result in results}
    assert len(nonces) == 100_000


def test_an_error_names_the_item_that_it_is_about(root, transit):
    new_key(root, f"{transit}/keys/rsa", type="rsa-2048")
    items = [{"plaintext": b64(b"a")}, {"plaintext": b64(b"a"), "associated_data": b64(b"b")}]
    results = root.write(f"{transit}/encrypt/rsa", batch_input=items).ok(400).data["batch_results"]
    assert "error" not in results[0] and "'[1].associated_data'" in results[1]["error"]


@pytest.mark.cve("N-073")
@pytest.mark.heavy
def test_no_mix_of_type_and_options_is_more_than_the_clients_mistake(root, transit):
    operations = {"encrypt": {"plaintext": TEXT}, "decrypt": {"ciphertext": "vault:v1:" + b64(bytes(40))}, "sign": {"input": TEXT},
                  "verify": {"input": TEXT, "signature": "vault:v1:" + TEXT}, "hmac": {"input": TEXT},
                  "rewrap": {"ciphertext": "vault:v1:" + TEXT}, "datakey/plaintext": {}}
    kinds = [kind for kind in TYPES if not kind.startswith("rsa-")] + ["rsa-2048"]
    for number, (kind, derived, convergent, exportable) in enumerate(itertools.product(kinds, *[(False, True)] * 3)):
        key = f"{transit}/keys/k{number}"
        options = {"type": kind, "derived": derived, "convergent_encryption": convergent, "exportable": exportable}
        made = root.write(key, **options, **({"key_size": 32} if kind == "hmac" else {}))
        assert made.status in (200, 400), made
        for (operation, body), context in itertools.product(operations.items(), ({}, {"context": TEXT})):
            answer = root.write(f"{transit}/{operation}/k{number}", **body, **context)
            assert answer.status in (200, 400), answer


@pytest.mark.cve("N-075")
def test_a_ciphertext_of_any_length_or_version_is_refused_with_a_reason(root, transit):
    new_key(root, f"{transit}/keys/a")
    bad = ["vault:v1:" + b64(bytes(length)) for length in range(65)]
    bad += [f"vault:v{version}:{TEXT}" for version in ("0", "-1", "99999999999", "99999999999999999999", "1x", "")]
    bad += ["vault:v1:====", "vault:v1:\x00", "vault:", "v1:", "vault:v1"]
    for text in bad:
        assert root.write(f"{transit}/decrypt/a", ciphertext=text).refused(400).errors[0]


@pytest.mark.cve("N-078", "N-092")
def test_a_key_that_must_not_leave_does_not_and_no_text_is_on_record(nodes):
    node = nodes.node()
    node.start()
    node.ready()
    node.enable_audit()
    root = node.root
    root.write("sys/mounts/transit", type="transit").ok(204)
    for kind in ("aes256-gcm96", "rsa-2048", "ed25519"):
        new_key(root, f"transit/keys/{kind}", type=kind)
        for part in ("encryption-key", "signing-key", "hmac-key"):
            root.read(f"transit/export/{part}/{kind}").refused(400, "not exportable")
        root.read(f"transit/backup/{kind}").refused(400, "disallowed")
    sealed = root.write("transit/encrypt/aes256-gcm96", plaintext=TEXT).ok(200).data["ciphertext"]
    root.write("transit/decrypt/aes256-gcm96", ciphertext=sealed).ok(200)
    new_key(root, "transit/keys/derived", type="ed25519", derived=True)
    signed = root.write("transit/sign/derived", input=TEXT, context=TEXT).ok(200).data
    log = node.audit_file.read_text()
    assert "transit/sign/derived" in log
    assert not [text for text in (TEXT, sealed, signed["signature"], signed["public_key"]) if text in log]


def test_a_key_is_restored_with_all_its_versions_however_many(root, transit):
    new_key(root, f"{transit}/keys/a", exportable=True, allow_plaintext_backup=True)
    sealed = root.write(f"{transit}/encrypt/a", plaintext=TEXT).ok(200).data["ciphertext"]
    backup = json.loads(base64.b64decode(root.read(f"{transit}/backup/a").ok(200).data["backup"]))
    entry = backup["policy"]["keys"]["1"]
    backup["policy"].update(keys={str(number): entry for number in range(1, 1001)}, latest_version=1000, archive_version=1000)
    backup["archived_keys"]["keys"][1:] = [entry] * 1000
    root.write(f"{transit}/restore/b", backup=b64(json.dumps(backup).encode())).ok(204)
    last = sealed.replace("vault:v1:", "vault:v1000:")
    assert root.write(f"{transit}/decrypt/b", ciphertext=last).ok(200).data["plaintext"] == TEXT


def test_a_key_costs_the_same_however_often_it_was_rotated(server, root, transit, measuring):
    def cpu_of_using(name):
        before = server.process.cpu_seconds()
        for _ in range(300 if measuring else 1):
            root.write(f"{transit}/encrypt/{name}", plaintext=b64(b"x")).ok(200)
        return server.process.cpu_seconds() - before
    new_key(root, f"{transit}/keys/young", exportable=True, allow_plaintext_backup=True)
    backup = json.loads(base64.b64decode(root.read(f"{transit}/backup/young").ok(200).data["backup"]))
    policy, archive = backup["policy"], backup["archived_keys"]["keys"]
    policy.update(latest_version=1000, archive_version=1000, keys={str(n): policy["keys"]["1"] for n in range(1, 1001)})
    archive.extend(archive[-1] for _ in range(999))
    root.write(f"{transit}/restore/old", backup=b64(json.dumps(backup).encode())).ok(204)
    old, young = cpu_of_using("old"), cpu_of_using("young")
    if measuring:
        assert old < 2 * young + 0.3


@pytest.mark.upgrades
def test_a_key_that_was_stored_in_one_piece_is_used_rotated_and_taken_apart(nodes):
    node = nodes.released("58f3790", config_extra="raw_storage_endpoint = true")
    root = node.root
    root.write("sys/mounts/transit", type="transit").ok(204)
    stored = f"sys/raw/logical/{root.read('sys/mounts/transit').ok(200).data['uuid']}"
    texts = {}

    def use(name):
        texts.setdefault(name, []).append(root.write(f"transit/encrypt/{name}", plaintext=b64(b"x")).ok(200).data["ciphertext"])
        root.write(f"transit/keys/{name}/rotate").ok(200)
        for text in texts[name]:
            assert root.write(f"transit/decrypt/{name}", ciphertext=text).ok(200).data["plaintext"] == b64(b"x")
    for name in ("idle", "busy") * 3:
        new_key(root, f"transit/keys/{name}")
        use(name)
    assert root.list(f"{stored}/versions").status == 404
    node.stop()
    node.binary = node.default_binary()
    node.env["COFFER_FAILPOINTS"] = "rotator.look_often=error"
    node.start()
    node.unseal()
    node.wait_active()
    use("busy")
    wait_for("what is idle is taken apart, too", lambda: root.list(f"{stored}/versions/idle").status == 200, timeout=30)
    use("idle")
    root.write("transit/keys/idle/config", min_decryption_version=3, min_encryption_version=3).ok(200)
    root.write("transit/keys/idle/trim", min_available_version=3).ok(200)
    assert root.list(f"{stored}/versions/idle").ok(200).data["keys"] == ["3", "4"]
    root.write("transit/keys/busy/config", deletion_allowed=True).ok(200)
    root.delete("transit/keys/busy").ok(204)
    assert root.list(f"{stored}/versions/busy").status == 404


def test_a_certificate_of_no_bytes_in_a_backup_harms_nobody(root, transit):
    new_key(root, f"{transit}/keys/a", exportable=True, allow_plaintext_backup=True, type="ecdsa-p256")
    backup = json.loads(base64.b64decode(root.read(f"{transit}/backup/a").ok(200).data["backup"]))
    backup["policy"]["keys"]["1"]["certificate_chain"] = ["=="]
    root.write(f"{transit}/restore/b", backup=b64(json.dumps(backup).encode())).ok(204)
    assert root.read(f"{transit}/keys/b").ok(200).data["keys"]["1"]["certificate_chain"] == ""


def test_what_is_no_backup_restores_nothing(root, transit):
    new_key(root, f"{transit}/keys/a", exportable=True, allow_plaintext_backup=True, type="ecdsa-p256")
    good = json.loads(base64.b64decode(root.read(f"{transit}/backup/a").ok(200).data["backup"]))

    def changed(change):
        tree = json.loads(json.dumps(good))
        change(tree)
        return tree
    bad = [[], {}, {"policy": None}, {"policy": {"name": "b", "type": 0, "latest_version": 1 << 60}},
           changed(lambda tree: tree["policy"].update(type=99)),
           changed(lambda tree: tree["policy"].update(type=3)),
           changed(lambda tree: tree["policy"].update(latest_version=3)),
           changed(lambda tree: tree["policy"]["keys"]["1"].update(ec_x=tree["policy"]["keys"]["1"]["ec_y"])),
           changed(lambda tree: tree["policy"]["keys"]["1"].update(ec_d=12345678901234567890123)),
           changed(lambda tree: tree["policy"]["keys"]["1"].update(ec_d="text"))]
    for tree in bad:
        root.write(f"{transit}/restore/b", backup=b64(json.dumps(tree).encode())).refused(400)
    for name in ("../a", "a/b", "", "..", "-a", "a."):
        tree = changed(lambda tree, name=name: tree["policy"].update(name=name))
        root.write(f"{transit}/restore", backup=b64(json.dumps(tree).encode())).refused(400, "does not name a key")
    assert root.list(f"{transit}/keys").data["keys"] == ["a"]


@pytest.mark.coffer_only
def test_a_key_version_beside_a_batch_is_for_the_items_that_name_none(root: Client, transit: str) -> None:
    for path in ("keys/k", "keys/k/rotate", "keys/k/rotate"):
        root.write(f"{transit}/{path}").ok()
    items = [{"plaintext": TEXT}, {"plaintext": TEXT, "key_version": 2}]
    made = root.write(f"{transit}/encrypt/k", batch_input=items, key_version=1).ok(200).data["batch_results"]
    assert [one["ciphertext"][:9] for one in made] == ["vault:v1:", "vault:v2:"]
    again = root.write(f"{transit}/rewrap/k", batch_input=[{"ciphertext": made[0]["ciphertext"]}], key_version=2).ok(200)
    assert again.data["batch_results"][0]["ciphertext"].startswith("vault:v2:")


@pytest.mark.coffer_only
@pytest.mark.parametrize("verb", ["encrypt", "decrypt"])
def test_associated_data_beside_a_batch_is_refused_unless_it_is_empty(root: Client, transit: str, verb: str) -> None:
    [made] = root.write(f"{transit}/encrypt/k", batch_input=[{"plaintext": TEXT}]).ok(200).data["batch_results"]
    for item in {}, {"associated_data": TEXT}, {"associated_data": ""}:
        batch = [made | {"plaintext": TEXT} | item]
        root.write(f"{transit}/{verb}/k", batch_input=batch, associated_data=TEXT).refused(400, "give it in each item")
    for empty in "", None:
        root.write(f"{transit}/{verb}/k", batch_input=[made | {"plaintext": TEXT}], associated_data=empty).ok(200)


@pytest.mark.coffer_only
def test_a_key_is_created_again_only_as_the_kind_that_it_is(root: Client, transit: str) -> None:
    kinds = [{"type": "aes256-gcm96"}, {"type": "aes128-gcm96"}, {"type": "ed25519"}, {"type": "aes256-gcm96", "derived": True},
             {"type": "aes256-gcm96", "derived": True, "convergent_encryption": True}]
    for number, kind in enumerate(kinds):
        path = f"{transit}/keys/kind{number}"
        made = root.write(path, **kind).ok(200).data
        for again in [*kinds, {}]:
            answer = root.write(path, **{"derived": False} | again)
            assert answer.status == (200 if again.items() <= kind.items() else 400), (kind, again)
        assert root.read(path).ok(200).data == made


@pytest.mark.coffer_only
def test_a_context_beside_a_batch_is_named_in_a_warning(root: Client, transit: str) -> None:
    name = "context"
    warning = f"{name} is ignored beside batch_input: give it in each item"
    made = root.write(f"{transit}/encrypt/k", batch_input=[{"plaintext": TEXT}], **{name: TEXT}).ok(200)
    opened = root.write(f"{transit}/decrypt/k", batch_input=made.data["batch_results"], **{name: TEXT}).ok(200)
    assert made.warnings == opened.warnings == [warning]
    assert not root.write(f"{transit}/encrypt/k", batch_input=[{"plaintext": TEXT}], **{name: ""}).ok(200).warnings


@pytest.mark.parametrize("kind", ["aes128-gcm96", "aes256-gcm96", "chacha20-poly1305", "xchacha20-poly1305"])
def test_each_item_of_a_batch_has_its_own_key_and_nonce_whatever_came_before_it(root: Client, transit: str, kind: str) -> None:
    root.write(f"{transit}/keys/k", type=kind, derived=True).ok(200)
    root.write(f"{transit}/keys/k/rotate").ok(200)
    items = [{"plaintext": b64(b"x" * (i % 7)), "context": b64(b"ab"[:1 + i // 2 % 2]), "key_version": 1 + i // 3 % 2,
              "associated_data": b64(b"a" * (i % 5))} for i in range(300)]
    made = root.write(f"{transit}/encrypt/k", batch_input=items).ok(200).data["batch_results"]
    assert len({base64.b64decode(one["ciphertext"][9:])[:12] for one in made}) == len(items)
    sealed = [{**item, **one} for item, one in zip(items, made, strict=True)]
    for one in sealed[:12]:
        alone = root.write(f"{transit}/decrypt/k", **{name: one[name] for name in ("ciphertext", "context", "associated_data")})
        assert alone.ok(200).data["plaintext"] == one["plaintext"]
    forged = [{**one, "associated_data": b64(b"other")} if i % 4 == 1 else one for i, one in enumerate(sealed)]
    opened = root.write(f"{transit}/decrypt/k", batch_input=forged).ok(400).data["batch_results"]
    assert [("error" in one, one["plaintext"]) for one in opened] == [
        (True, "") if i % 4 == 1 else (False, item["plaintext"]) for i, item in enumerate(items)]


def test_an_rsa_pss_key_is_imported_as_an_rsa_key(root, importing):
    pem = subprocess.check_output(["openssl", "genpkey", "-quiet", "-algorithm", "RSA-PSS", "-pkeyopt", "rsa_keygen_bits:2048"])
    der = base64.b64decode(b"".join(pem.splitlines()[1:-1]))
    root.write(f"{importing}/keys/pss/import", type="rsa-2048", ciphertext=wrap(root, importing, der)).ok(204)
    public = root.read(f"{importing}/keys/pss").data["keys"]["1"]["public_key"]
    assert serialization.load_pem_public_key(public.encode()) == serialization.load_pem_private_key(pem, None).public_key()
    root.write(f"{importing}/sign/pss", input=TEXT).ok(200)


def test_an_ed25519_key_is_imported_from_version_2_of_pkcs8(root, importing):
    key = ed25519.Ed25519PrivateKey.generate()
    public = key.public_key().public_bytes_raw()
    der = bytes.fromhex("3051020101300506032b657004220420") + key.private_bytes_raw() + bytes.fromhex("812100") + public
    root.write(f"{importing}/keys/v2/import", type="ed25519", ciphertext=wrap(root, importing, der)).ok(204)
    assert root.read(f"{importing}/keys/v2").data["keys"]["1"]["public_key"] == b64(public)
