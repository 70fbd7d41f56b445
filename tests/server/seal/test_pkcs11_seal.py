# SPDX-License-Identifier: Apache-2.0
"""seal "pkcs11": a server that unseals itself with a key in an HSM, against SoftHSM."""
import os
import pathlib
import signal

import pytest

from lib import settings
from lib.auto_seal import initialise, restart_with, says, wait_open
from lib.ceremony import begin
from lib.softhsm import SoftHsm

pytestmark = pytest.mark.coffer_only


@pytest.fixture
def hsm(tmp_path):
    made = SoftHsm(tmp_path)
    made.new_aes("unseal-1")
    return made


@pytest.fixture
def idle(nodes, hsm):
    """A node with the seal in its configuration, not started."""
    return nodes.node(config_extra=hsm.stanza(key_label="unseal-1"), env=dict(hsm.env))


@pytest.fixture
def node(idle):
    idle.start()
    initialise(idle)
    idle.wait_active()
    return idle


def opens_with(node, stanza):
    """A new node, with this in its configuration."""
    node.config_extra = stanza
    node.start()
    initialise(node)
    node.restart()
    wait_open(node)
    assert node.status()["type"] == "pkcs11" and node.root.read("auth/token/lookup-self").status == 200


# ---- Keys ----

def test_a_key_of_aes_unseals_it(node, hsm):
    node.root.write("sys/mounts/kv", type="kv").ok(204)
    node.root.write("kv/a", x="1").ok(204)
    assert node.status()["type"] == "pkcs11"
    with hsm.between_writes():
        node.kill()
    node.start()
    wait_open(node)
    assert node.root.read("kv/a").ok(200).data == {"x": "1"}


def test_so_does_a_key_of_rsa(idle, hsm):
    hsm.new_rsa("pair")
    opens_with(idle, hsm.stanza(key_label="pair", rsa_oaep_hash="sha1"))  # SoftHSM knows no other


def test_an_hsm_that_takes_no_initialisation_vector_of_others_makes_one(idle, hsm):
    """As AWS CloudHSM."""
    library = pathlib.Path(settings.faults_library()).with_name("libown_iv.so")
    opens_with(idle, hsm.stanza(lib=library, key_label="unseal-1"))


def test_a_key_is_found_by_its_id_and_a_token_by_its_slot(idle, hsm):
    hsm.new_aes("twin")
    key_id = hsm.new_aes("twin")
    idle.config_extra = hsm.stanza(key_label="twin")
    idle.start()
    idle.client().write("sys/init", recovery_shares=1, recovery_threshold=1).refused(400, "more than one key")
    idle.stop()
    opens_with(idle, hsm.stanza(key_label="twin", key_id=f"0x{key_id}", token_label=None, slot=hsm.slot()))


def test_no_initialisation_vector_comes_twice(node):
    """It would give the key away."""
    def stored():
        return node.client().write("sys/storage/raft/bootstrap/challenge", server_id="x").ok(200).data["seal_config"]["stored"]
    vectors = {stored()["iv"]}
    for _ in range(2):
        nonce = begin(node, secret_shares=1, secret_threshold=1)
        node.root.write("sys/rekey/update", key=node.keys.shares[0], nonce=nonce).ok(200)
        vectors.add(stored()["iv"])
    assert len(vectors) == 3


def test_another_key_takes_over_by_being_named_and_the_former_one_is_needed_no_more(node, hsm, tmp_path):
    hsm.new_aes("unseal-2")
    restart_with(node, hsm.stanza(key_label="unseal-2"))
    says(node, "encrypted with the seal's new key")
    other = SoftHsm(tmp_path / "other")
    other.new_aes("unseal-1")  # not the one that it was
    node.restart()
    wait_open(node)
    node.stop()
    node.env.update(other.env)
    node.start()
    says(node, 'the HSM has no key with the label "unseal-2"')


# ---- What goes wrong ----

def test_a_wrong_pin_is_tried_once_and_a_right_one_in_its_file_is_taken(node, hsm):
    right = hsm.pin_file.read_text()
    node.stop()
    hsm.pin_file.write_text("wrong")
    node.start()
    says(node, "cannot unseal yet: seal \"pkcs11\": the HSM refuses the PIN")
    says(node, "the HSM has refused the PIN; it is not tried again")
    assert node.process.text().count("the HSM refuses the PIN") == 1
    hsm.pin_file.write_text(right)
    wait_open(node)


def test_while_the_hsm_hangs_everything_else_is_answered(node, hsm):
    """SoftHSM reads its settings when it starts: out of a pipe that says nothing, for ever."""
    node.stop()
    kept = hsm.settings.with_suffix(".kept")
    hsm.settings.rename(kept)
    os.mkfifo(hsm.settings)
    pipe = os.open(hsm.settings, os.O_RDWR)
    node.start()
    assert node.status()["sealed"] is True and "the HSM did not respond" not in node.process.text()
    node.process.signal(signal.SIGTERM)
    assert node.process.wait(6) == 0, "it ends without the HSM's answer"
    node.env["COFFER_FAILPOINTS"] = "seal.hsm_soon=error"
    node.start()
    says(node, "the HSM did not respond")
    node.restart()  # it can be stopped, too
    kept.rename(hsm.settings)
    os.close(pipe)
    wait_open(node)


@pytest.mark.parametrize("change, why", [
    ({"lib": "/no/such/lib.so"}, "/no/such/lib.so"), ({"lib": "libz.so.1"}, "is not a PKCS#11 library"),
    ({"token_label": "other"}, 'the HSM has no token with the label "other"'), ({"slot": "7"}, "in slot 7"),
    ({"key_label": "other"}, 'the HSM has no key with the label "other"'),
    ({"mechanism": "RSA_PKCS_OAEP"}, 'the HSM has no key with the label "unseal-1"'),
])
def test_what_the_hsm_does_not_have_initialises_nothing_and_is_named(idle, hsm, change, why):
    idle.config_extra = hsm.stanza(**{"key_label": "unseal-1", **change})
    idle.start()
    idle.client().write("sys/init", recovery_shares=1, recovery_threshold=1).refused(400, why)
    assert idle.api("GET", "sys/init").json == {"initialized": False}


@pytest.mark.parametrize("change, why", [
    ({"lib": None}, "lib must be given"), ({"token_label": None}, "slot or token_label must be given"),
    ({"pin": None}, "pin must be given"), ({"key_label": None}, "key_label or key_id must be given"),
    pytest.param({"mechanism": "CKM_AES_CBC_PAD"}, 'mechanism "CKM_AES_CBC_PAD" is not supported', marks=pytest.mark.cve("N-077")),
    ({"rsa_oaep_hash": "md5"}, "rsa_oaep_hash must be sha1"),
])
def test_settings_that_cannot_work_are_refused_at_the_start(idle, hsm, change, why):
    idle.config_extra = hsm.stanza(**{"key_label": "unseal-1", **change})
    idle.launch()
    assert idle.process.wait() == 1 and why in idle.process.text()


def test_the_environment_can_say_all_of_it(idle, hsm):
    idle.env |= {"BAO_SEAL_TYPE": "pkcs11", "BAO_HSM_LIB": "/usr/lib/softhsm/libsofthsm2.so", "VAULT_HSM_PIN": "123456",
                 "BAO_HSM_SLOT": hsm.slot(), "VAULT_HSM_KEY_LABEL": "unseal-1", "BAO_HSM_MECHANISM": "0x1087"}
    opens_with(idle, "")


def test_diagnose_tries_it(idle, hsm):
    def diagnose():
        idle.config_file.write_text(idle.config())
        return idle.cli("operator", "diagnose", f"-config={idle.config_file}", env=hsm.env).stdout
    assert 'seal "pkcs11" can encrypt and decrypt' in diagnose()
    idle.config_extra = hsm.stanza(key_label="other")
    assert 'the HSM has no key with the label "other"' in diagnose()
