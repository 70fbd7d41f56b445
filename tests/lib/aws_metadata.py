# SPDX-License-Identifier: Apache-2.0
"""What AWS tells an EC2 instance of its role (version 2 of its metadata service), or a container.

    with Metadata((access_key, secret_key, token)) as instance:
        env = {"AWS_EC2_METADATA_SERVICE_ENDPOINT": instance.url}
"""
from __future__ import annotations

import datetime
import http.server
import json
import threading


class Handler(http.server.BaseHTTPRequestHandler):
    server: Metadata

    def do_PUT(self) -> None:
        assert self.path == "/latest/api/token" and self.headers["X-aws-ec2-metadata-token-ttl-seconds"]
        self.answer("a-token")

    def do_GET(self) -> None:
        is_instance = self.path.startswith("/latest/")
        assert not is_instance or self.headers["X-aws-ec2-metadata-token"] == "a-token"
        keys = dict(zip(("AccessKeyId", "SecretAccessKey", "Token"), self.server.keys))
        end = datetime.datetime.now(datetime.UTC) + datetime.timedelta(hours=6)
        keys["Expiration"] = end.strftime("%Y-%m-%dT%H:%M:%SZ")
        is_region = self.path == "/latest/meta-data/placement/region"
        self.answer(self.server.region if is_region else json.dumps(keys) if self.path.endswith("/web") else "web")

    def answer(self, text: str) -> None:
        self.server.asked.append(self.path)
        self.server.failures -= 1
        self.send_response(200 if self.server.failures < 0 else 500)
        self.end_headers()
        self.wfile.write(text.encode())

    def log_message(self, *_: object) -> None:
        pass


class Metadata(http.server.ThreadingHTTPServer):
    """The role is called `web`. As many answers as `failures` says are none."""

    def __init__(self, keys: tuple[str, ...]) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.keys, self.failures, self.region = keys, 0, "us-east-1"
        self.asked: list[str] = []
        self.url = f"http://127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()
