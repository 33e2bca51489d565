"""The control socket of a brick refuses an action that it does not know."""

import errno
import json
import socket
import struct
from pathlib import Path

from lib.volume import Volume

PROGRAM, VERSION = 4867634, 2
XLATOR_INFO, XLATOR_OP, BRICK_OPERATION, NODE_BITROT = 2, 3, 5, 11


def opaque(data):
    return struct.pack(">I", len(data)) + data + bytes(-len(data) % 4)


def ask(path, procedure, question):
    """Returns the errno of the reply."""
    value = json.dumps(question).encode() + b"\0"
    dictionary = struct.pack(">III", 1, len("question"), len(value)) + b"question\0" + value
    call = struct.pack(">10I", 1, 0, 2, PROGRAM, VERSION, procedure, 0, 0, 0, 0)
    call += opaque(b"") + struct.pack(">i", 0) + opaque(dictionary) + opaque(b"")
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(30)
        connection.connect(str(path))
        connection.sendall(struct.pack(">I", 1 << 31 | len(call)) + call)
        reply = connection.makefile("rb").read(36)
    return struct.unpack(">9i", reply)[8]


def test_an_unknown_action_fails(box):
    volume = Volume.create(box.node())
    words = Path(f"/proc/{volume.brick_pid()}/cmdline").read_text().split("\0")
    path = volume.node.file(words[words.index("-S") + 1].replace("/var/run/", "/run/"))
    for procedure in (XLATOR_INFO, XLATOR_OP, BRICK_OPERATION, NODE_BITROT):
        assert ask(path, procedure, {"action": "unknown"}) == errno.EOPNOTSUPP, procedure
    assert ask(path, BRICK_OPERATION, {"action": "statedump"}) == 0
