# SPDX-License-Identifier: Apache-2.0
"""Which messages a primary accepts from another site. The test plays that other site."""
import base64
import hmac
import json
import os

import pytest
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from guards.team import HOUR

from lib.client import Answer
from lib.node import Node
from lib.sites import DR

LINK = {"link": "l" * 24, "secret": "s" * 43}


@pytest.fixture(scope="module")
def primary(server: Node) -> Node:
    server.root.write(f"{DR}/primary/enable").ok(204)
    return server


def activation_token(primary: Node) -> dict[str, str]:
    token = primary.root.write(f"{DR}/primary/secondary-token", id="west", ttl=HOUR).ok(200).json["wrap_info"]["token"]
    return json.loads(base64.urlsafe_b64decode(token.removeprefix("dra.") + "=="))


def send(primary: Node, over: dict[str, str], **head: object) -> Answer:
    """Sends a message that is encrypted as by site_message_seal()."""
    salt, nonce, text = os.urandom(32), bytes(12), json.dumps(head).encode()
    sealed = AESGCM(hmac.digest(over["secret"].encode(), salt, "sha256")).encrypt(nonce, len(text).to_bytes(4, "big") + text, b"")
    return primary.client().write(f"{DR}/link", link=over["link"], message=base64.b64encode(salt + nonce + sealed).decode())


def test_an_expired_activation_token_is_refused(primary: Node) -> None:
    token = activation_token(primary)
    send(primary, token, kind="hello").ok(200)
    primary.faults.skip(HOUR + 1)
    send(primary, token, kind="activate", site="w" * 24, **LINK).refused(403, "has expired")


def test_the_secret_of_a_link_is_not_enough_to_demote_the_primary(primary: Node) -> None:
    send(primary, activation_token(primary), kind="activate", site="w" * 24, **LINK).ok(200)
    promoted = {"id": "w" * 24, "role": "primary", "generation": 9, "promoted_ms": 1, "changed_ms": 1 << 50}
    for mac in "", "0" * 64:
        send(primary, LINK, kind="announce", sites=json.dumps([promoted]), mac=mac).ok(200)
        assert primary.root.read(f"{DR}/status").ok(200).data["mode"] == "primary"
