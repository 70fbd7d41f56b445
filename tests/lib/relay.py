# SPDX-License-Identifier: Apache-2.0
"""Relays in front of an HTTP service or an LDAP directory. They record a client's calls, and can make one call fail."""
import http.client
import socket
import threading
from collections.abc import Callable, Iterator
from typing import BinaryIO
from urllib.parse import urlsplit

from .slapd import Slapd
from .web import Request, Response, Service
from .wire import Listener


class Recorder:
    """Records calls by name. A call in `spoiled` fails every time, so that the client's retries do not hide the fault."""

    def __init__(self) -> None:
        self.calls: list[str] = []
        self.spoiled: dict[str, str] = {}  # name of a call -> name of its fault
        self.is_closed = threading.Event()

    def fault_of(self, call: str) -> str | None:
        self.calls.append(call)
        return self.spoiled.get(call)


# ---- HTTP ----

Healthy = tuple[int, bytes, dict[str, str]]
JSON = {"Content-Type": "application/json"}
SIGN_IN = "/a-proxys-sign-in-page"
HTTP_FAULTS: dict[str, Callable[[Healthy], Response]] = {
    "401": lambda _: (401, {"message": "Unauthorized"}, JSON),
    "429": lambda _: (429, {"message": "Too Many Requests"}, JSON),
    "500": lambda _: (500, {"message": "Internal Server Error"}, JSON),
    "missing page": lambda _: (404, {"message": "Not Found"}, JSON),
    "accepted for later": lambda healthy: (202, b"[]" if healthy[1].startswith(b"[") else b"{}", JSON),
    "referral": lambda _: (302, b"", {"Location": SIGN_IN}),
    "empty body": lambda healthy: (healthy[0], b"", healthy[2]),
    "empty object": lambda healthy: (healthy[0], b"{}", healthy[2]),
    "cut-off body": lambda healthy: (healthy[0], healthy[1][:len(healthy[1]) // 2], healthy[2]),
    "cut-off connection": lambda healthy: (healthy[0], healthy[1][:-1], healthy[2] | {"Content-Length": str(len(healthy[1]))}),
    "dropped connection": lambda _: None,
    "timeout": lambda _: None,
}


class HttpRelay(Service):
    def __init__(self, behind: str = "") -> None:
        super().__init__()
        self.behind, self.recorder, self.faults = behind, Recorder(), dict(HTTP_FAULTS)

    def respond(self, request: Request) -> Response:
        if request.path == SIGN_IN:
            return 200, b"<html>Please sign in</html>", {"Content-Type": "text/html"}
        # The Action of an AWS request.
        action = request.body.partition(b"&")[0].decode() if request.body.startswith(b"Action=") else ""
        fault = self.recorder.fault_of(f"{request.command} {request.path} {action}".strip())
        if fault == "timeout":
            self.recorder.is_closed.wait()
        healthy = self._forward(request)
        return self.faults[fault](healthy) if fault else healthy

    def _forward(self, request: Request) -> Healthy:
        connection = http.client.HTTPConnection(urlsplit(self.behind).netloc)
        try:
            connection.request(request.command, request.path, request.body or None, dict(request.headers))
            answer = connection.getresponse()
            return answer.status, answer.read(), {name: answer.headers[name] for name in ("Content-Type", "Link") if name in answer.headers}
        finally:
            connection.close()

    def close(self) -> None:
        super().close()
        self.recorder.is_closed.set()


# ---- LDAP (RFC 4511) ----

BIND, BIND_DONE, UNBIND, SEARCH, ENTRY, SEARCH_DONE = 0x60, 0x61, 0x42, 0x63, 0x64, 0x65
LDAP_RESULTS = {"401": 49, "403": 50, "429": 51, "500": 80, "unwilling": 53, "referral": 10, "no such object": 32, "size limit": 4}
LDAP_FAULTS = [*LDAP_RESULTS, "missing page", "empty body", "cut-off connection", "dropped connection", "timeout"]


def _encode(tag: int, content: bytes) -> bytes:
    return bytes([tag, 0x84]) + len(content).to_bytes(4, "big") + content


def _elements(data: bytes) -> Iterator[tuple[int, bytes]]:
    while data:
        start = 2 + (data[1] & 0x7f if data[1] & 0x80 else 0)
        end = start + (int.from_bytes(data[2:start], "big") if data[1] & 0x80 else data[1])
        yield data[0], data[start:end]
        data = data[end:]


class Message:
    """An LDAP message. `has_controls` is true if it carries controls, such as the one for paging."""

    def __init__(self, stream: BinaryIO) -> None:
        head = stream.read(2)
        if len(head) < 2:
            raise ConnectionError
        length = int.from_bytes(stream.read(head[1] & 0x7f), "big") if head[1] & 0x80 else head[1]
        content = stream.read(length)
        (_, self.id), (self.kind, self.body), *controls = _elements(content)
        self.bytes, self.has_controls = _encode(0x30, content), bool(controls)

    def result(self, code: int) -> bytes:
        """An answer to this request."""
        referral = _encode(0xa3, _encode(4, b"ldap://elsewhere.invalid/")) if code == LDAP_RESULTS["referral"] else b""
        body = _encode(0x0a, bytes([code])) + 2 * _encode(4, b"") + referral
        return _encode(0x30, _encode(2, self.id) + _encode(BIND_DONE if self.kind == BIND else SEARCH_DONE, body))

    def __str__(self) -> str:
        parts = [content for _, content in _elements(self.body)]
        if self.kind == BIND:
            return f"bind {parts[1].decode()}"
        return f"search {parts[0].decode() or 'the root'} for {next(_elements(parts[-1]))[1].decode()}"


class LdapRelay(Listener):
    """A call's name begins with its number in the connection."""

    def __init__(self, behind: str) -> None:
        super().__init__()
        self.behind, self.url, self.recorder, self.faults = urlsplit(behind), f"ldap://127.0.0.1:{self.port}", Recorder(), LDAP_FAULTS

    def handle(self, connection: socket.socket) -> None:
        with socket.create_connection((self.behind.hostname, self.behind.port or 389)) as directory, \
                connection.makefile("rb") as requests, directory.makefile("rb") as answers:
            n_pages = 0
            while (request := Message(requests)).kind != UNBIND:
                n_pages += request.has_controls
                fault = self.recorder.fault_of(f"{int.from_bytes(request.id, 'big')} {request}")
                directory.sendall(self.rewrite(request))
                healthy = [Message(answers)]
                while healthy[-1].kind not in (BIND_DONE, SEARCH_DONE):
                    healthy.append(Message(answers))
                if fault == "timeout":
                    self.recorder.is_closed.wait()
                is_lost = fault == "missing page" and n_pages > 1  # the search ends, as if the server had forgotten it
                connection.sendall(request.result(0) if is_lost else self._answer(request, healthy, fault))
                if fault in ("cut-off connection", "dropped connection"):
                    return

    def rewrite(self, request: Message) -> bytes:
        return request.bytes

    @staticmethod
    def _answer(request: Message, healthy: list[Message], fault: str | None) -> bytes:
        whole = b"".join(message.bytes for message in healthy)
        if fault in LDAP_RESULTS:
            return request.result(LDAP_RESULTS[fault])
        return {"empty body": _encode(0x30, b""), "cut-off connection": whole[:-1], "dropped connection": b"", "timeout": b""}.get(fault or "", whole)

    def close(self) -> None:
        super().close()
        self.recorder.is_closed.set()


class UpnRelay(LdapRelay):
    """A proxy that accepts name@domain as a bind name, for a directory without userPrincipalName."""

    def __init__(self, directory: Slapd) -> None:
        super().__init__(directory.url)

    def rewrite(self, request: Message) -> bytes:
        parts = list(_elements(request.body))
        if request.kind != BIND or b"@" not in parts[1][1]:
            return request.bytes
        parts[1] = 4, Slapd.dn(parts[1][1].decode().partition("@")[0]).encode()
        return _encode(0x30, _encode(2, request.id) + _encode(BIND, b"".join(_encode(*part) for part in parts)))
