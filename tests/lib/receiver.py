"""An HTTP server for glusterd's posts, on the loopback interface of each given node."""

import ctypes
import json
import os
import threading
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import NamedTuple


class Post(NamedTuple):
    path: str
    authorization: str
    body: object


def _listen(node, port, handler):
    """A socket belongs to the network namespace of the thread that creates it."""
    def in_node():
        namespace = os.open(node.file("/").parent / "ns/net", os.O_RDONLY)
        assert ctypes.CDLL(None).setns(namespace, 0) == 0
        os.close(namespace)
        return ThreadingHTTPServer(("127.0.0.1", port), handler)
    with ThreadPoolExecutor(1) as thread:
        return thread.submit(in_node).result()


class Receiver:
    """Records each post, and answers with the next of `statuses`, or 200. A post to /hang gets no answer.

    tls  an ssl.SSLContext makes it an HTTPS server
    """

    def __init__(self, *nodes, statuses=(), tls=None):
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

        self._scheme, self._port, self._servers = "https" if tls else "http", 0, []
        for node in nodes:
            server = _listen(node, self._port, Handler)
            if tls:
                server.socket = tls.wrap_socket(server.socket, server_side=True)
            self._port = server.server_port
            self._servers.append(server)

    def __enter__(self):
        for server in self._servers:
            threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self._closed.set()
        for server in self._servers:
            server.shutdown()
            server.server_close()

    def url(self, path):
        return f"{self._scheme}://127.0.0.1:{self._port}{path}"

    def at(self, path):
        return [post for post in self.posts if post.path == path]
