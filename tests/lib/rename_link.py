"""A TCP proxy between a client and one brick, which can delay or withhold RENAME requests."""

import contextlib
import random
import socket
import struct
import threading
import time

ADDRESS = "10.98.0.254"  # of the test itself, on the network of its nodes
OPTIONS = [("client.near-links", "off"), ("network.checksums", "off")]  # the volume must use plain records on TCP
_RENAME = struct.pack(">III", 1298437, 400, 8)  # the program, its version and the procedure
UNLINK = struct.pack(">III", 1298437, 400, 5)


class RenameLink:
    """`brick_port` returns the present port of the brick. `withheld` has the requests that it has not received."""

    def __init__(self, address, brick_port, seed):
        self.share_withheld = self.delay_s = 0
        self.withheld = []
        self.withheld_call = _RENAME
        self._address, self._brick_port = address, brick_port
        self._random = random.Random(seed)
        self._connections = []
        self._listener = socket.create_server((ADDRESS, 0))
        self.port = self._listener.getsockname()[1]
        self._start(self._accept)

    def cut(self):
        connections, self._connections = self._connections, []
        self._shut_down(*connections)

    def close(self):
        self._shut_down(self._listener)
        self._listener.close()
        self.cut()

    @staticmethod
    def _shut_down(*sockets):
        for one in sockets:
            with contextlib.suppress(OSError):  # its peer may have closed it
                one.shutdown(socket.SHUT_RDWR)

    def _start(self, work, *sockets):
        def until_closed():
            with contextlib.suppress(OSError):
                work(*sockets)
            self._shut_down(*sockets)

        threading.Thread(target=until_closed, daemon=True).start()

    def _accept(self):
        while True:
            self._start(self._forward_requests, self._listener.accept()[0])

    def _forward_requests(self, client):
        with socket.create_connection((self._address, self._brick_port())) as brick, client.makefile("rb") as stream:
            for one in (client, brick):
                one.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                self._connections.append(one)
            self._start(self._forward_replies, brick, client)
            try:
                while header := stream.read(4):
                    request = stream.read(int.from_bytes(header, "big") & 0x7FFFFFFF)
                    if request[12:24] == self.withheld_call and self._random.random() < self.share_withheld:
                        self.withheld.append(request)
                    else:
                        time.sleep(self.delay_s if request[12:24] == _RENAME else 0)
                        brick.sendall(header + request)
            finally:
                self._shut_down(brick)

    @staticmethod
    def _forward_replies(brick, client):
        while data := brick.recv(65536):
            client.sendall(data)
