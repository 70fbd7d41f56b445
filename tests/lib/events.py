# SPDX-License-Identifier: Apache-2.0
"""Subscribers to events: one with Python's `websockets`, and one that handles frames itself."""
import base64
import itertools
import json
import socket
import ssl
import struct
import urllib.parse
from typing import Any, Self

import pytest
from websockets.exceptions import ConnectionClosed, InvalidStatus
from websockets.sync.client import connect

from .client import Client

TIMEOUT_S = 20
TEXT, BINARY, CLOSE, PING, PONG = 1, 2, 8, 9, 10
MAY_SUBSCRIBE = 'path "sys/events/subscribe/*" { capabilities = ["read"] }\n'

Event = dict[str, Any]


def subscribe_rule(path: str, *types: str) -> str:
    return f'path "{path}" {{\n capabilities = ["subscribe"]\n subscribe_event_types = {json.dumps(types or ["*"])}\n}}\n'


MAY_SUBSCRIBE_IN_VAIN = MAY_SUBSCRIBE + subscribe_rule("never-written")


def target(pattern: str, query: dict[str, Any]) -> str:
    return f"/v1/sys/events/subscribe/{pattern}?{urllib.parse.urlencode({'json': 'true', **query}, doseq=True)}"


def headers_of(client: Client) -> dict[str, str]:
    return {"X-Vault-Token": client.token or "", "X-Vault-Namespace": client.namespace or ""}


def metadata(event: Event) -> dict[str, str]:
    return event["data"]["event"]["metadata"]


def whole_path(event: Event) -> str:
    return event["data"].get("namespace", "") + metadata(event)["path"]


def last_event_id(client: Client) -> str:
    return client.read("sys/events/subscribe/kv*").ok(200).data["last_event_id"]


class Subscriber:
    """Subscribes with a client's address, token and namespace."""

    def __init__(self, client: Client, pattern: str = "kv*", **query: Any) -> None:
        self.socket = connect(client.address.replace("http", "ws") + target(pattern, query), proxy=None, max_size=32768,
                              ssl=ssl.create_default_context(cafile=client.ca_file), additional_headers=headers_of(client)).__enter__()
        self.last_id = self.socket.response.headers["X-Coffer-Last-Event-Id"]

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.socket.close()

    def next(self, timeout: float = TIMEOUT_S) -> Event:
        event = json.loads(self.socket.recv(timeout))
        assert event["id"] > self.last_id, "ids are in the order of the log"
        self.last_id = event["id"]
        return event

    def paths(self, count: int) -> list[str]:
        return [whole_path(self.next()) for _ in range(count)]

    def paths_before(self, last: str) -> list[str]:
        return list(iter(lambda: whole_path(self.next()), last))

    def closed(self) -> tuple[int, str]:
        """The close frame, which must come next."""
        with pytest.raises(ConnectionClosed) as closed:
            self.socket.recv(TIMEOUT_S)
        assert closed.value.rcvd is not None, "there was no close frame"
        return closed.value.rcvd.code, closed.value.rcvd.reason


def refusal(client: Client, pattern: str = "kv*", **query: Any) -> tuple[int, str]:
    """The status and the error of a subscription that must be refused."""
    with pytest.raises(InvalidStatus) as refused:
        Subscriber(client, pattern, **query)
    return refused.value.response.status_code, json.loads(refused.value.response.body)["errors"][0]


def frame(opcode: int, payload: bytes = b"") -> bytes:
    mask = b"\1\2\3\4"
    return bytes([0x80 | opcode, 0x80 | len(payload)]) + mask + bytes(byte ^ mask[i % 4] for i, byte in enumerate(payload))


class RawSubscriber:
    """A subscriber that reads only on demand, and can send arbitrary bytes."""

    def __init__(self, client: Client, pattern: str = "kv*", headers: dict[str, str] | None = None, **query: Any) -> None:
        address = urllib.parse.urlsplit(client.address)
        plain = socket.socket()
        plain.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16384)
        plain.settimeout(TIMEOUT_S)
        plain.connect((address.hostname, address.port))
        self.socket = ssl.create_default_context(cafile=client.ca_file).wrap_socket(plain, server_hostname=address.hostname)
        sent = {"Host": address.netloc, "Connection": "keep-alive, Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13",
                "Sec-WebSocket-Key": base64.b64encode(b"the sample nonce").decode(), **headers_of(client), **(headers or {})}
        self.socket.sendall("".join([f"GET {target(pattern, query)} HTTP/1.1\r\n", *(f"{n}: {v}\r\n" for n, v in sent.items()), "\r\n"]).encode())
        self.input = self.socket.makefile("rb")
        self.status = int(self.input.readline().split()[1])
        self.headers = dict(line.decode().strip().split(": ", 1) for line in iter(self.input.readline, b"\r\n"))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.input.close()
        self.socket.close()

    def refusal(self) -> tuple[int, str]:
        """The status and the error of a refused upgrade."""
        return self.status, json.loads(self.input.read(int(self.headers["Content-Length"])))["errors"][0]

    def next_frame(self) -> tuple[int, bytes]:
        first, length = self.input.read(2)
        if length == 126:
            length, = struct.unpack(">H", self.input.read(2))
        return first & 0x0f, self.input.read(length)

    def events(self, count: int) -> list[Event]:
        frames = (received for received in iter(self.next_frame, None) if received[0] != PING)
        return [json.loads(payload) for _, payload in itertools.islice(frames, count)]

    def until_closed(self) -> tuple[list[Event], int, str]:
        events = []
        while (received := self.next_frame())[0] != CLOSE:
            events += [json.loads(received[1])] if received[0] == TEXT else []
        return events, int.from_bytes(received[1][:2], "big"), received[1][2:].decode()
