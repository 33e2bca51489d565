"""An HTTP server for glusterd's posts, on the sandbox's bridge."""

import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import NamedTuple

ADDRESS = "10.98.0.254"


class Post(NamedTuple):
    path: str
    authorization: str
    body: object


class Receiver:
    """Records each post, and answers with the next of `statuses`, or 200. A post to /hang gets no answer."""

    def __init__(self, statuses=()):
        self.posts = []
        pending, closed = list(statuses), threading.Event()
        posts, self._closed = self.posts, closed

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self):
                body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                posts.append(Post(self.path, self.headers.get("Authorization", ""), body))
                if self.path == "/hang":
                    closed.wait()
                    return
                self.send_response(pending.pop(0) if pending else 200)
                self.send_header("Location", "/redirected")
                self.send_header("Content-Length", "0")
                self.end_headers()

            def log_message(self, *_):
                pass

        self._server = ThreadingHTTPServer((ADDRESS, 0), Handler)

    def __enter__(self):
        threading.Thread(target=self._server.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self._closed.set()
        self._server.shutdown()
        self._server.server_close()

    def url(self, path):
        return f"http://{ADDRESS}:{self._server.server_port}{path}"

    def at(self, path):
        return [post for post in self.posts if post.path == path]
