# SPDX-License-Identifier: Apache-2.0
"""A namespace's administrator, and a server that records what a mount sends to it."""
import base64
import contextlib
import json
import socket
import socketserver
import struct
import threading

from .client import Client

ADMIN = 'path "*" { capabilities = ["create", "read", "update", "patch", "delete", "list", "scan", "sudo"] }'
ONE_SHARE = 'seal "shamir" { shares = 1 threshold = 1 }'
PRIVATE_PAGE = "a page for the server alone"


def below(parent: Client, name: str) -> Client:
    """The same token in a child namespace."""
    return parent.within(f"{parent.namespace}/{name}" if parent.namespace else name)


def administrator(parent: Client, name: str) -> Client:
    """Creates a namespace. The client has a token of that namespace, which may do everything there."""
    parent.write(f"sys/namespaces/{name}").ok(200)
    inside = below(parent, name)
    inside.write("sys/policies/acl/admin", policy=ADMIN).ok(204)
    token = inside.write("auth/token/create-orphan", policies=["admin"]).ok(200).auth["client_token"]
    return inside.within(inside.namespace, token)


def create_sealable(parent: Client, name: str) -> str:
    """Creates a namespace with a seal of its own, and unseals it. Returns its key share."""
    share = parent.write(f"sys/namespaces/{name}", seal=ONE_SHARE).ok(200).data["key_shares"][0]
    parent.write(f"sys/namespaces/{name}/unseal", key=share).ok(200)
    return share


def account_jwt() -> str:
    """Looks like the token of the Kubernetes service account shop/web."""
    claims = {"kubernetes.io": {"namespace": "shop", "serviceaccount": {"name": "web", "uid": "u"}}}
    parts = (json.dumps({"alg": "ES256"}), json.dumps(claims), "signature")
    return ".".join(base64.urlsafe_b64encode(part.encode()).decode().rstrip("=") for part in parts)


class Recording(socketserver.BaseRequestHandler):
    server: "Recorder"

    def take(self) -> bytes:
        data = self.request.recv(65536)
        self.server.received += data
        return data

    def ask_for_password(self, first: bytes) -> None:
        while len(first) == 8:  # PostgreSQL's client asks for GSSAPI or TLS
            self.request.sendall(b"N")
            first = self.take()
        self.request.sendall(b"R" + struct.pack(">II", 8, 3))
        self.take()

    def handle(self) -> None:
        self.server.connections += 1
        self.request.settimeout(0.5)  # a MySQL client waits for a greeting
        with contextlib.suppress(OSError):
            first = self.take()
            if first.startswith(b"\0"):
                self.ask_for_password(first)
            elif first[:1].isupper():
                self.request.sendall(f"HTTP/1.0 403 No\r\nContent-Length: {len(PRIVATE_PAGE)}\r\n\r\n{PRIVATE_PAGE}".encode())
                self.request.shutdown(socket.SHUT_WR)
                self.take()


class Recorder(socketserver.ThreadingTCPServer):
    """Refuses HTTP requests with a page, asks PostgreSQL clients for a plaintext password, and hangs up on others."""

    daemon_threads = True

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Recording)
        self.port, self.received, self.connections = self.server_address[1], b"", 0
        self.url = f"http://127.0.0.1:{self.port}"
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def server_close(self) -> None:
        self.shutdown()
        super().server_close()
