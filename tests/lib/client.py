# SPDX-License-Identifier: Apache-2.0
"""A client that hides nothing: every answer with its status and its body as they came.

    root.write("sys/mounts/kv", type="kv").ok(204)
    assert root.read("kv/missing").status == 404
"""
import functools
import json
import ssl
import time
import urllib.parse

import urllib3

from . import leaks, settings

NoAnswer = urllib3.exceptions.HTTPError  # no connection, or it broke, or took too long
ONCE = urllib3.Retry(total=None, connect=0, read=0, status=0, other=0, redirect=10)
WINDOW_S = 5


class Answer:
    def __init__(self, asked, response):
        self.asked = asked
        self.status = response.status
        self.headers = response.headers
        self.raw = response.data
        try:
            self.json = json.loads(self.raw) if self.raw else None
        except ValueError:
            self.json = None

    def __repr__(self):
        return f"<{self.asked}: {self.status} {self.raw[:2000]!r}>"

    def ok(self, *statuses):
        """Asserts success (or one of the given codes) and returns the answer."""
        expected = statuses or (200, 202, 204)
        assert self.status in expected, f"expected {expected}: {self!r}"
        return self

    def refused(self, status, text=None):
        """Asserts a status and that one of the errors is, or contains, a text."""
        assert self.status == status, f"expected {status}: {self!r}"
        assert isinstance(self.json, dict) and isinstance(self.json.get("errors"), list), f"no errors array: {self!r}"
        if text is not None:
            assert any(text in error for error in self.errors), f"no error says {text!r}: {self!r}"
        return self

    @property
    def errors(self):
        return (self.json or {}).get("errors", [])

    @property
    def data(self):
        return (self.json or {}).get("data")

    @property
    def auth(self):
        return (self.json or {}).get("auth")

    @property
    def lease_id(self):
        return (self.json or {}).get("lease_id")

    @property
    def warnings(self):
        return (self.json or {}).get("warnings") or []


@functools.lru_cache(maxsize=4)
def connections(ca_file, _window):
    """Those of all clients together: thousands of tests do not spend their time on handshakes. Other ones in each window of
    time: a server ends what is idle for long, perhaps at the very moment when it is used again."""
    context = ssl.create_default_context(cafile=ca_file)
    context.set_ecdh_curve("prime256v1")  # a system may prefer one that takes ten times as long
    # urllib3 sets ALPN for each connection. That frees the list while another thread copies it, and garbles a ClientHello.
    context.set_alpn_protocols(["http/1.1"])
    context.set_alpn_protocols = lambda _protocols: None
    return urllib3.PoolManager(num_pools=40, maxsize=64, ssl_context=context)


class Client:
    """Speaks for one token to one address; any number of threads may use it."""

    def __init__(self, address, ca_file, token=None, timeout=settings.HANG_S, namespace=None):
        self.address, self.ca_file, self.token, self.timeout = address, str(ca_file), token, timeout
        self.namespace = namespace

    def within(self, namespace, token=None):
        """The same client, or one with another token, that asks a namespace."""
        return type(self)(self.address, self.ca_file, token or self.token, self.timeout, namespace)

    def request(self, method, path, body=None, query=None, headers=None, raw=None, redirects=False, timeout=None):
        """path without /v1/, or starting with a slash as it is. body becomes JSON; raw goes out untouched."""
        send = {"X-Vault-Token": self.token} if self.token else {}
        if self.namespace:
            send["X-Vault-Namespace"] = self.namespace
        if body is not None:
            raw, send["Content-Type"] = json.dumps(body), "application/json"
        send.update(headers or {})
        url = self.address + (path if path.startswith("/") else "/v1/" + path)
        if query:
            url += ("&" if "?" in url else "?") + urllib.parse.urlencode(query, doseq=True)
        answer = Answer(f"{method} {url}", connections(self.ca_file, time.monotonic() // WINDOW_S).request(
            method, url, body=raw, headers=send, redirect=redirects, retries=ONCE, timeout=timeout or self.timeout))
        leaks.note_exchange(path, send.get("X-Vault-Token"), body, answer)
        return answer

    def read(self, path, **query):
        return self.request("GET", path, query=query)

    def write(self, path, /, **body):
        return self.request("POST", path, body=body)

    def delete(self, path, **query):
        return self.request("DELETE", path, query=query)

    def list(self, path, **query):
        return self.request("LIST", path, query=query)

    def patch(self, path, **body):
        return self.request("PATCH", path, body=body, headers={"Content-Type": "application/merge-patch+json"})
