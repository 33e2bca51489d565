"""Sends every request that it can form to one port of a test's node, and prints the answers as JSON.

usage: ask_everything.py HOST PORT <PLAN
PLAN is a JSON object with "programs" (pairs of number and version), "operations" (of the CLI protocol), "protocols"
(names for TLS), "certificate" and "key" (paths), "volume", "brick" and "volfile_ids". The output maps the name of
each request that was not refused outright to its replies, in Latin-1.
"""

import json
import socket
import ssl
import struct
import sys

PROCEDURES, DUMP = range(128), (123451501, 1)
ADDRESS, PLAN = (sys.argv[1], int(sys.argv[2])), json.load(sys.stdin)
answers = {}


def opaque(data):
    return struct.pack(">I", len(data)) + data + bytes(-len(data) % 4)


def dictionary(pairs):
    body = b"".join(struct.pack(">II", len(key), len(value) + 1) + f"{key}\0{value}\0".encode()
                    for key, value in pairs.items())
    return opaque(struct.pack(">I", len(pairs)) + body)


def arguments():
    """Zeros decode as most messages, and the root's gfid comes first in most fops."""
    login = {"remote-subvolume": PLAN["brick"], "process-uuid": "stranger", "fops-version": "1298437",
             "volname": PLAN["volume"], "flags": "1"}
    versions = dictionary({"min-op-version": "1", "max-op-version": "100000"})
    return [bytes(512), bytes(15) + b"\1" + bytes(512), dictionary(login), opaque(PLAN["brick"].encode()) + bytes(16),
            opaque(PLAN["volume"].encode()) + bytes(8),
            *(bytes(4) + opaque(key.encode()) + versions for key in PLAN["volfile_ids"])]


class Line:
    """Connects again when the server has hung up."""

    def __init__(self, protocol=None):
        self.protocol, self.peer = protocol, None

    def connect(self):
        peer = socket.create_connection(ADDRESS, timeout=20)
        if self.protocol is None:
            return peer
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.load_cert_chain(PLAN["certificate"], PLAN["key"])
        context.set_alpn_protocols([self.protocol])
        return context.wrap_socket(peer)

    def exchange(self, message, mark):
        """Returns None if the server hangs up instead of a reply. A server that has hung up earlier is asked again."""
        for is_new in (self.peer is None, True):
            self.peer = self.peer or self.connect()
            try:
                self.peer.sendall(struct.pack(">I", mark | len(message)) + message)
                with self.peer.makefile("rb") as stream:
                    return stream.read(struct.unpack(">I", stream.read(4))[0] & 0x7fffffff)
            except (struct.error, ConnectionError, ssl.SSLError):
                self.peer = None
                if is_new:
                    return None


def call(line, program, procedure, body):
    """Returns the result, or None unless the server has accepted and executed the call."""
    reply = line.exchange(struct.pack(">10I", 1, 0, 2, *program, procedure, 0, 0, 0, 0) + body, 0x80000000)
    return reply[24:] if reply is not None and reply[8:24] == bytes(16) else None


def announced_programs(line):
    rest, programs = call(line, DUMP, 1, bytes(8))[16:], set()
    while rest[:4] != bytes(4):
        length = int.from_bytes(rest[4:8], "big")
        rest = rest[8 + length + -length % 4:]
        programs.add(struct.unpack(">QQ", rest[:16]))
        rest = rest[16:]
    return programs


def ask_programs():
    line = Line()
    for program in announced_programs(line) | set(map(tuple, PLAN["programs"])):
        for procedure in PROCEDURES:
            for body in arguments():
                if (result := call(line, program, procedure, body)) is not None:
                    answers.setdefault(f"{program[0]}/{procedure}", []).append(result.decode("latin-1"))


def ask_operations(protocol):
    line = Line(protocol)
    for operation in PLAN["operations"]:
        for volume in ("", PLAN["volume"]):
            request = {"version": 1, "op": operation, "command": operation, "args": {"volname": volume, "key": volume}}
            if reply := line.exchange(json.dumps(request).encode(), 0):
                name = f"{protocol or 'cli'}/{operation}" if json.loads(reply)["op_ret"] == 0 else "refusals"
                answers.setdefault(name, []).append(reply.decode("latin-1"))


ask_programs()
for each in [None, *PLAN["protocols"]] if PLAN["protocols"] else []:
    ask_operations(each)
json.dump(answers, sys.stdout)
