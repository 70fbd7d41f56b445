# SPDX-License-Identifier: Apache-2.0
"""Runs the scripts of deploy/aws with a real AWS CLI, against a bucket that fails on request.

The CLI is the pinned one. With COFFER_TEST_AWS_IMAGE, it is that of the Debian system in this folder (tests/aws/image.sh).
"""
import base64
import hashlib
import io
import os
import pathlib
import time
import urllib.parse
from collections.abc import Callable

import pytest

from . import conda, settings, web, wire
from .certs import Authority

MODULE = settings.TOP / "deploy/aws"
BUCKET = "coffer-test"
PAGE_SIZE = 2


def error(status: int, code: str) -> web.Response:
    return status, f"<Error><Code>{code}</Code><Message>{code}</Message></Error>".encode()


def stall(request: web.Request) -> web.Response:
    while not wire.has_hung_up(request.connection):
        time.sleep(0.05)
    return None


FAULTS: dict[str, Callable[[web.Request], web.Response]] = {
    "403": lambda _: error(403, "AccessDenied"),
    "404": lambda _: error(404, "NoSuchBucket"),
    "503": lambda _: error(503, "SlowDown"),
    "closed": lambda _: None,
    "stall": stall,
    "200-empty": lambda _: (200, b""),
    "200-error": lambda _: error(200, "InternalError"),
    "200-page": lambda _: (200, b"<html><body>Please log in</body></html>", {"Content-Type": "text/html", "ETag": f'"{"5e" * 16}"'}),
}


def cells(calls: tuple[str, ...], in_ci: set[tuple[str, str]]) -> list[object]:
    """Each fault at each call, as parameters of a test."""
    return [pytest.param(call, fault, marks=() if (call, fault) in in_ci else pytest.mark.exhaustive) for call in calls for fault in FAULTS]


def read_chunks(stream: io.BufferedIOBase) -> bytes:
    """Decodes HTTP's chunked encoding, or aws-chunked, and skips the trailer."""
    data = b""
    while size := int(stream.readline().split(b";")[0], 16):
        data += stream.read(size + 2)[:-2]
    while stream.readline().strip():
        pass
    return data


class Bucket(web.Service):
    """Uses TLS and KMS, like the module's bucket. Calls are named like "PUT nodes/a.tar", "GET ca.pem" and "LIST audit/"."""

    keep_alive = True

    def __init__(self, authority: Authority) -> None:
        self.objects: dict[str, bytes] = {}
        self.ca_file, self.uses_kms = authority.ca_file, True
        self.fault: tuple[str, str] | None = None  # the beginning of the calls that fail, and a key of FAULTS
        self.failed = 0
        super().__init__(tls=wire.server_tls(*authority.issue("s3", "127.0.0.1")))

    def read_body(self, request: web.Request) -> bytes:
        body = read_chunks(request.rfile) if request.headers["Transfer-Encoding"] == "chunked" else super().read_body(request)
        return read_chunks(io.BytesIO(body)) if request.headers["Content-Encoding"] == "aws-chunked" else body

    def respond(self, request: web.Request) -> web.Response:
        url = urllib.parse.urlsplit(request.path)
        key, query = urllib.parse.unquote(url.path).removeprefix(f"/{BUCKET}").removeprefix("/"), dict(urllib.parse.parse_qsl(url.query))
        call = f"LIST {query['prefix']}" if "list-type" in query else f"{request.command} {key}"
        self.asked.append(call)
        if (fault := self.fault) and call.startswith(fault[0]):
            self.failed += 1
            return FAULTS[fault[1]](request)
        if "list-type" in query:
            return self._list(query["prefix"], query.get("continuation-token", ""))
        if request.command == "PUT":
            return self._put(key, request)
        return (200, self.objects[key], self._headers(key)) if key in self.objects else error(404, "NoSuchKey")

    def _headers(self, key: str) -> dict[str, str]:
        """With KMS, the ETag is not the object's MD5."""
        etag = hashlib.md5(self.objects[key] + b"kms" * self.uses_kms).hexdigest()
        return {"ETag": f'"{etag}"', "x-amz-server-side-encryption": "aws:kms" if self.uses_kms else "AES256"}

    def _put(self, key: str, request: web.Request) -> web.Response:
        if request.headers["Content-MD5"] not in (None, base64.b64encode(hashlib.md5(request.body).digest()).decode()):
            return error(400, "BadDigest")
        self.objects[key] = request.body
        return 200, b"", self._headers(key)

    def _list(self, prefix: str, after: str) -> web.Response:
        keys = sorted(key for key in self.objects if key.startswith(prefix) and key > after)
        more = f"<IsTruncated>true</IsTruncated><NextContinuationToken>{keys[PAGE_SIZE - 1]}</NextContinuationToken>" if keys[PAGE_SIZE:] else ""
        contents = "".join(f"<Contents><Key>{key}</Key><Size>{len(self.objects[key])}</Size><ETag>{self._headers(key)['ETag']}</ETag>"
                           "<LastModified>2026-01-01T00:00:00Z</LastModified></Contents>" for key in keys[:PAGE_SIZE])
        return 200, f"<ListBucketResult><Name>{BUCKET}</Name>{more}{contents}</ListBucketResult>".encode()


def cli_command() -> str:
    if image := os.environ.get("COFFER_TEST_AWS_IMAGE"):
        root = pathlib.Path(image).resolve()
        (loader,) = root.glob("usr/lib/*/ld-linux-*.so.?")
        return f"env PYTHONHOME={root}/usr {loader} --library-path {loader.parent} {root}/usr/bin/python3 {root}/usr/bin/aws"
    try:
        return str(conda.install("awscli") / "bin/aws")
    except conda.Unavailable as why:
        pytest.skip(f"the AWS CLI cannot be installed: {why}")


class Shell:
    """The environment of a script. Its CLI reaches only the bucket, and gives up on a stall soon."""

    def __init__(self, folder: pathlib.Path, bucket: Bucket) -> None:
        self.folder, self.bucket = folder, bucket
        (folder / "bin").mkdir()
        self.add_program("aws", f'exec {cli_command()} --endpoint-url={bucket.url} --cli-read-timeout="$(cat {folder}/timeout)" "$@"')
        self.fail(None)
        self.env = {"PATH": f"{folder}/bin:/usr/bin:/bin", "HOME": str(folder), "AWS_CA_BUNDLE": str(bucket.ca_file), "AWS_MAX_ATTEMPTS": "1",
                    "AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test", "AWS_EC2_METADATA_DISABLED": "true", "AWS_REGION": "eu-north-1"}

    def add_program(self, name: str, script: str) -> None:
        (self.folder / "bin" / name).write_text(f"#!/bin/sh\n{script}\n")
        (self.folder / "bin" / name).chmod(0o755)

    def fail(self, fault: tuple[str, str] | None) -> None:
        (self.folder / "timeout").write_text("2" if fault and fault[1] == "stall" else "60")
        self.bucket.fault = fault
