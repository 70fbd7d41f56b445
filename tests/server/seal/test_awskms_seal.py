# SPDX-License-Identifier: Apache-2.0
"""seal "awskms": a server that unseals itself with a key of AWS's, against a local KMS that verifies signatures."""
import concurrent.futures

import pytest

from lib.auto_seal import initialise, says, wait_open
from lib.ceremony import begin
from lib.kms import Kms
from lib.loose_kms import LooseKms
from lib.process import wait_for
from lib.wire import has_hung_up

pytestmark = pytest.mark.coffer_only


@pytest.fixture
def kms(moto):
    return Kms(moto)


@pytest.fixture
def loose_kms():
    made = LooseKms()
    yield made
    made.close()


@pytest.fixture
def node(nodes, kms):
    made = nodes.node()
    made.config_extra = kms.stanza(kms.new_key())
    made.start()
    initialise(made)
    made.wait_active()
    made.root.write("sys/mounts/kv", type="kv").ok(204)
    made.root.write("kv/a", x="1").ok(204)
    return made


def test_it_unseals_itself_and_says_by_what(node):
    assert node.status()["type"] == "awskms"
    node.kill()
    node.start()
    wait_open(node)
    assert node.root.read("kv/a").ok(200).data == {"x": "1"}


def test_while_kms_cannot_be_reached_it_stays_sealed_and_says_why(node, kms):
    key_id = node.config_extra.partition('kms_key_id = "')[2].partition('"')[0]
    node.stop()
    node.config_extra = kms.stanza(key_id, endpoint="http://127.0.0.1:9")
    node.start()
    wait_for("it says so", lambda: "cannot unseal yet: seal \"awskms\" with access_key, secret_key, endpoint: cannot reach http://127.0.0.1:9/"
             in node.process.text())
    assert node.status()["sealed"] is True
    node.stop()
    node.config_extra = kms.stanza(key_id)
    node.start()
    wait_open(node)


def test_another_key_takes_over_and_the_former_one_is_needed_no_more(node, kms):
    former = node.config_extra.partition('kms_key_id = "')[2].partition('"')[0]
    node.stop()
    node.config_extra = kms.stanza(kms.new_key())
    node.start()
    wait_open(node)
    wait_for("the unseal key is encrypted anew", lambda: "encrypted" in node.process.text())
    kms.client.disable_key(KeyId=former)
    node.kill()
    node.start()
    wait_open(node)


def test_another_key_behind_the_same_alias_takes_over_at_the_next_start(nodes, kms):
    former, newer = kms.new_key(), kms.new_key()
    kms.client.create_alias(AliasName="alias/coffer", TargetKeyId=former)
    node = nodes.node(config_extra=kms.stanza("alias/coffer"))
    node.start()
    initialise(node)
    node.stop()  # it may still be checking its key after the initialization
    kms.client.update_alias(AliasName="alias/coffer", TargetKeyId=newer)
    node.start()
    says(node, "encrypted with the seal's new key")
    kms.client.disable_key(KeyId=former)
    node.restart()
    wait_open(node)


def test_an_alias_that_stands_for_the_same_key_changes_nothing(nodes, kms):
    kms.client.create_alias(AliasName="alias/coffer", TargetKeyId=kms.new_key())
    node = nodes.node(config_extra=kms.stanza("alias/coffer"), env={"COFFER_FAILPOINTS": "rotator.look_often=error"})
    node.start()
    initialise(node)
    node.restart()
    wait_open(node)
    assert node.status()["migration"] is False and "encrypted with the seal's new key" not in node.process.text()


def test_a_change_that_fails_is_a_migration_in_progress_until_it_succeeds(nodes, loose_kms):
    node = nodes.node(config_extra=loose_kms.stanza("k1"), env={"COFFER_FAILPOINTS": "rotator.look_often=error"})
    node.start()
    initialise(node)
    node.stop()
    loose_kms.instead["Encrypt"] = 400, {"__type": "KMSInvalidStateException", "message": "k2 is pending import"}
    node.config_extra = loose_kms.stanza("k2")
    node.start()
    wait_open(node)
    wait_for("it says why", lambda: "k2 is pending import" in node.process.text())
    assert node.status()["migration"] is True
    del loose_kms.instead["Encrypt"]
    wait_for("it was tried again", lambda: "encrypted with the seal's new key" in node.process.text())
    assert node.status()["migration"] is False


# ---- A KMS that is not as it should be ----

def test_a_role_that_may_encrypt_but_not_decrypt_initialises_nothing(nodes, kms):
    node = nodes.node(config_extra=kms.stanza(kms.new_key()))
    node.start()
    kms.allow("kms:Encrypt")
    node.client().write("sys/init", recovery_shares=1, recovery_threshold=1).refused(502, "cannot decrypt what it has encrypted")
    assert node.api("GET", "sys/init").json == {"initialized": False}
    kms.allow("kms:Encrypt", "kms:Decrypt")
    initialise(node)


def test_what_kms_gives_back_as_something_else_initialises_nothing(nodes, loose_kms):
    node = nodes.node(config_extra=loose_kms.stanza("k1"))
    node.start()
    loose_kms.instead["Decrypt"] = 200, {"Plaintext": "A" * 43 + "="}
    node.client().write("sys/init", recovery_shares=1, recovery_threshold=1).refused(502, "does not decrypt to what was encrypted")
    assert node.api("GET", "sys/init").json == {"initialized": False}


def test_an_answer_without_what_was_encrypted_does_not_replace_the_unseal_key(nodes, loose_kms):
    node = nodes.node(config_extra=loose_kms.stanza("k1"))
    node.start()
    keys = initialise(node)
    loose_kms.instead["Encrypt"] = 200, {"KeyId": "k1"}
    nonce = begin(node, secret_shares=1, secret_threshold=1)
    node.api("PUT", "sys/rekey/update", keys.root_token, key=keys.shares[0], nonce=nonce).refused(500, "the seal cannot decrypt what it has encrypted")
    loose_kms.instead.clear()
    node.restart()
    wait_open(node)


@pytest.mark.parametrize("action", ["Decrypt", "Encrypt"])
def test_while_kms_hangs_everything_else_is_answered(nodes, loose_kms, action):
    node = nodes.node(config_extra=loose_kms.stanza("k1"))
    node.start()
    keys = initialise(node)
    node.wait_active()
    nonce = begin(node, secret_shares=1, secret_threshold=1)
    loose_kms.hanging.add(action)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        rekey = pool.submit(node.api, "PUT", "sys/rekey/update", keys.root_token, key=keys.shares[0], nonce=nonce)
        wait_for("the share is taken", lambda: not node.root.read("sys/rekey/init").ok(200).json["started"])
        call = wait_for("KMS is called", lambda: loose_kms.held)[0]
        assert node.root.read("sys/seal-status").ok(200).json["sealed"] is False
        node.root.write("sys/seal").ok(204)
        assert not rekey.done() and not has_hung_up(call)
        loose_kms.hanging.clear()
        rekey.result().refused(503, "Vault is sealed")


def test_while_kms_hangs_a_sealed_node_says_that_it_is_sealed(nodes, loose_kms):
    node = nodes.node(config_extra=loose_kms.stanza("k1"))
    node.start()
    initialise(node)
    node.stop()  # first, or a check of the seal that is under way is held too
    loose_kms.hanging.add("Decrypt")
    node.start()
    call = wait_for("KMS is called", lambda: loose_kms.held)[-1]
    assert node.status()["sealed"] is True and not has_hung_up(call)
    loose_kms.hanging.clear()
    wait_open(node)


# ---- Its settings ----

def test_a_long_session_token_arrives_whole(nodes, loose_kms):
    token = "t" * 6000
    node = nodes.node(config_extra=loose_kms.stanza("k1", session_token=token))
    node.start()
    initialise(node)
    assert loose_kms.tokens == {token}


def test_it_is_in_aws_who_its_environment_says(nodes, kms):
    node = nodes.node(env={"AWS_ACCESS_KEY_ID": kms.keys[0], "AWS_SECRET_ACCESS_KEY": kms.keys[1]})
    node.config_extra = kms.stanza(kms.new_key(), access_key=None, secret_key=None)
    node.start()
    initialise(node)
    node.wait_active()


def test_the_environment_says_which_key_and_where_and_not_the_file(nodes, kms):
    key_id = kms.new_key()
    node = nodes.node(env={"VAULT_AWSKMS_SEAL_KEY_ID": key_id, "AWS_KMS_ENDPOINT": kms.moto.url})
    node.config_extra = kms.stanza("no-such-key", endpoint="http://127.0.0.1:9")
    node.start()
    initialise(node)
    node.wait_active()


def test_an_endpoint_without_a_scheme_is_asked_over_tls(nodes, loose_kms):
    node = nodes.node(config_extra=loose_kms.stanza("k1", endpoint=loose_kms.service.url.removeprefix("http://")))
    node.start()
    node.client().write("sys/init", recovery_shares=1, recovery_threshold=1).refused(502, "cannot reach https://127.0.0.1")


@pytest.mark.parametrize("missing, why", [("kms_key_id", "kms_key_id must be given"), ("region", "region must be given")])
def test_settings_that_cannot_work_are_refused_at_the_start(nodes, kms, missing, why):
    node = nodes.node()
    node.config_extra = kms.stanza(**{"key_id": "x", missing.replace("kms_key_id", "key_id"): None})
    node.launch()
    assert node.process.wait() == 1 and why in node.process.text()
