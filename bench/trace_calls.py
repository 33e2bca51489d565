#!/usr/bin/env python3
"""Lists the RPC calls that this host sends to bricks, with one line for each round trip of a counting link.

    trace_calls.py COUNTER OUTPUT

COUNTER is the file in which tests/e2e/programs/slow_link.c counts. The link waits for this process as for any other, so
the count cannot change between the capture of a packet and the reading of the file. The program prints "ready", copies
each line of input to OUTPUT as a note, and ends with its input. Start it before the client connects.
"""

import collections
import os
import re
import select
import struct
import sys
from pathlib import Path

from count_calls import Capture

_FOP_PROGRAM = 1298437
_DEFINITIONS = (Path(__file__).resolve().parent.parent / "core" / "fops.h").read_text()
_FOPS = {41: "release", 42: "releasedir"} | {
    int(number): name for number, name in re.findall(r'ASHLAR_FOP\((\d+), "(\w+)"\)', _DEFINITIONS)}
# In other fops, bytes that look like a name are data or a gfid.
_HAS_NAMES = re.compile("lookup|create|put|mk.*|rmdir|.*link|rename|.*(inode|entry)lk|.*xattr")
# A short XDR string. Names of files have no NUL at their end, and keys of xdata have one.
_STRING = re.compile(rb"\0\0\0([\x01-\x7f])(?=([!-~]+))")


def _describe(call: bytes) -> str:
    """The fop, the names in its arguments, and the keys of Ashlar's extensions."""
    program, _, procedure, _, credential_bytes = struct.unpack_from("!5I", call, 12)
    if program != _FOP_PROGRAM:
        return f"program {program} procedure {procedure}"
    fop = _FOPS.get(procedure, str(procedure))
    words = []
    for length, text in _STRING.findall(call, 32 + credential_bytes):
        if len(text) == length[0] - 1 and text.startswith(b"ashlar."):
            words.append("+" + text.decode().removeprefix("ashlar.").split(".trusted.")[0])
        elif len(text) >= length[0] > 1 and _HAS_NAMES.fullmatch(fop):
            words.append(text[:length[0]].decode())
    return " ".join([fop.upper(), *dict.fromkeys(words)])


def main() -> None:
    counter, output = map(Path, sys.argv[1:])
    lines: dict[str, collections.Counter[str]] = collections.defaultdict(collections.Counter)

    def add(call: bytes) -> None:
        lines[f"{int.from_bytes(counter.read_bytes(), sys.byteorder) + 1}:"][_describe(call)] += 1

    capture = Capture(add)
    print("ready", flush=True)
    while True:
        ready = select.select([capture.socket, sys.stdin], [], [])[0]
        capture.read_packets()
        if sys.stdin in ready:
            if not (notes := os.read(sys.stdin.fileno(), 4096).decode()):
                break
            lines.update({f"# {note}": collections.Counter() for note in notes.splitlines() if note})
    with output.open("w") as file:
        for label, calls in lines.items():
            print(label, "; ".join(f"{count} x {call}" for call, count in calls.items()), file=file)


if __name__ == "__main__":
    main()
