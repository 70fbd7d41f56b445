# SPDX-License-Identifier: Apache-2.0
"""An IAM endpoint whose list of users never ends."""
import http.server
import threading
import urllib.parse

from .client import Client


class Page(http.server.BaseHTTPRequestHandler):
    server: "EndlessIam"

    def do_POST(self) -> None:
        body = "<GetUserResponse><GetUserResult><User><UserName>coffer</UserName></User></GetUserResult></GetUserResponse>"
        form = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        if form["Action"] == "ListUsers":
            first = int(form.get("Marker", 0))
            users = "".join(f"<member><UserName>user{number:08}</UserName><Path>/</Path><CreateDate>2026-01-01T00:00:00Z</CreateDate></member>"
                            for number in range(first, min(first + 500, self.server.total)))
            body = (f"<ListUsersResponse><ListUsersResult><IsTruncated>{'true' if users else 'false'}</IsTruncated><Marker>{first + 500}</Marker>"
                    f"<Users>{users}</Users></ListUsersResult></ListUsersResponse>")
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())

    def log_message(self, *_: object) -> None:
        pass


class EndlessIam(http.server.ThreadingHTTPServer):
    """`total` ends the list after all, so that a server without a limit survives a test."""

    def __init__(self, total: int = 10**8) -> None:
        super().__init__(("127.0.0.1", 0), Page)
        self.total = total
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def mount(self, client: Client, template: str = "user{{random 8}}") -> None:
        url = f"http://127.0.0.1:{self.server_port}"
        client.write("sys/mounts/aws", type="aws").ok()
        client.write("aws/config/root", access_key="AKIAEXAMPLE", secret_key="secret", region="us-east-1", iam_endpoint=url, sts_endpoint=url,
                     username_template=template).ok()
        client.write("aws/roles/r", credential_type="iam_user", policy_arns="arn:aws:iam::aws:policy/ReadOnlyAccess").ok()

    def server_close(self) -> None:
        self.shutdown()
        super().server_close()
