# SPDX-License-Identifier: Apache-2.0
"""A web service that answers with what a test says, where the real one is out of reach."""
import http.server
import json
import socket
import ssl
from typing import Any

from .wire import Listener

# A status, a body (bytes, or data for JSON) and optionally headers. None hangs up without an answer.
Response = tuple[int, Any] | tuple[int, Any, dict[str, str]] | None


class Request(http.server.BaseHTTPRequestHandler):
    """Has `command`, `path`, `headers` and `body`."""

    server: "Service"

    @property
    def protocol_version(self) -> str:
        return "HTTP/1.1" if self.server.keep_alive else "HTTP/1.0"

    def do_GET(self) -> None:
        self.body = self.server.read_body(self)
        if response := self.server.respond(self):
            self._send(*response)
        else:
            self.close_connection = True

    do_POST = do_PUT = do_PATCH = do_DELETE = do_CONNECT = do_GET

    def _send(self, status: int, data: Any, headers: dict[str, str] | None = None) -> None:
        body = data if isinstance(data, bytes) else json.dumps(data).encode()
        self.send_response_only(status)
        for name, value in ({"Content-Length": str(len(body))} | (headers or {})).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass


class Service(Listener):
    """answers: {path without its query: a body, or a function from a Request to a Response}. Or override respond()."""

    keep_alive = False

    def __init__(self, answers: dict[str, Any] | None = None, *, host: str = "127.0.0.1", port: int | None = None,
                 tls: ssl.SSLContext | None = None) -> None:
        self.answers, self.asked = {} if answers is None else answers, []
        super().__init__(host, port, tls)
        self.url = f"{'https' if tls else 'http'}://{host}:{self.port}"

    def handle(self, connection: socket.socket) -> None:
        Request(connection, None, self)

    def read_body(self, request: Request) -> bytes:
        return request.rfile.read(int(request.headers.get("Content-Length", 0)))

    def respond(self, request: Request) -> Response:
        self.asked.append(request.path)
        answer = self.answers.get(request.path.split("?")[0], lambda _: (404, {"message": "Not Found"}))
        return answer(request) if callable(answer) else (200, answer)
