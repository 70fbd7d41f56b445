# SPDX-License-Identifier: Apache-2.0
"""A web service that answers with what a test says, where the real one is out of reach."""
import http.server
import json
import threading


class Service:
    """answers: {path without its query: data, or a function of the request that gives (status, data) or (status, data, headers)}"""

    def __init__(self, answers):
        self.answers, self.asked = answers, []
        service = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                path = self.path.split("?")[0]
                self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                service.asked.append(self.path)
                answer = service.answers.get(path, lambda request: (404, {"message": "Not Found"}))
                status, data, *headers = answer(self) if callable(answer) else (200, answer)
                body = data if isinstance(data, bytes) else json.dumps(data).encode()
                self.send_response(status)
                self.send_header("Content-Length", str(len(body)))
                for name, value in headers[0].items() if headers else ():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(body)

            do_POST = do_PATCH = do_GET

            def log_message(self, *_):
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server.server_port}"
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def keep_connections(self):
        """For load: connections stay open, as those of a real service do, and many can be opened at once."""
        self.server.RequestHandlerClass.protocol_version = "HTTP/1.1"
        self.server.RequestHandlerClass.disable_nagle_algorithm = True
        self.server.socket.listen(128)

    def close(self):
        self.server.shutdown()
        self.server.server_close()
