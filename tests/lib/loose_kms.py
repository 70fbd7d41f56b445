# SPDX-License-Identifier: Apache-2.0
"""A KMS that keeps nothing secret, and does what a test wants: it refuses, answers nonsense, or hangs.

    kms = LooseKms()
    node.config_extra = kms.stanza("k1")
    kms.instead["Encrypt"] = 400, {"__type": "AccessDeniedException"}
"""
import json
import time

from .moto import REGION
from .web import Service

GONE = {action: (400, {"__type": "NotFoundException", "message": "the key does not exist"}) for action in ("Encrypt", "Decrypt")}


class LooseKms:
    def __init__(self):
        self.instead = {}  # {action: what is answered in the place of the right thing}
        self.hanging = set()  # actions that are not answered as long as they are in it
        self.held = []  # the connections of such calls
        self.tokens = set()  # that came with a call
        self.service = Service({"/": self._answer})

    def _answer(self, request):
        action, body = request.headers["X-Amz-Target"].removeprefix("TrentService."), json.loads(request.body)
        self.tokens.add(request.headers.get("X-Amz-Security-Token"))
        if action in self.hanging:
            self.held.append(request.connection)
        while action in self.hanging:
            time.sleep(0.05)
        if action in self.instead:
            return self.instead[action]
        if action == "Encrypt":
            key = f"arn:aws:kms:{REGION}:123456789012:key/{body['KeyId']}"
            return 200, {"KeyId": key, "CiphertextBlob": body["Plaintext"]}
        return 200, {"Plaintext": body["CiphertextBlob"]}

    def stanza(self, key_id, **more):
        settings = {"region": REGION, "endpoint": self.service.url, "access_key": "a", "secret_key": "s",
                    "kms_key_id": key_id, **more}
        return 'seal "awskms" {\n' + "".join(f'  {name} = "{value}"\n' for name, value in settings.items()) + "}\n"

    def close(self):
        self.hanging.clear()
        self.service.close()
