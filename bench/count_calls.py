#!/usr/bin/env python3
"""Counts the RPC records that this host sends to bricks, from a capture of its interface eth0.

It prints "ready", and then answers each line of input with the number of records so far. It works with every client of
GlusterFS's protocol that does not use TLS. Start it before the client connects, so that it sees where records begin.
"""

import socket
import struct
import sys
from collections.abc import Callable

_ALL_PROTOCOLS = 3  # only a socket for all protocols sees outgoing packets
_IPV4 = 0x0800
_SO_RCVBUFFORCE = 33
_SOL_PACKET, _PACKET_STATISTICS = 263, 6
_BUFFER_BYTES = 900 << 20  # packets wait here until the next question, so counting does not slow the client down
_GLUSTERD_PORT = 24007
_SYN = 2
_HEAD_BYTES = 2048
_LAST_FRAGMENT, _HAS_CHECKSUMS, _CHECKSUM_BYTES = 0x80000000, 0x40000000, 8  # see rpc/codec/record_checksum.h


class Stream:
    """One direction of a TCP connection. `on_record` gets the beginning of each record that is complete."""

    def __init__(self, sequence: int, on_record: Callable[[bytes], None]) -> None:
        self._on_record = on_record
        self._next = sequence
        self._mark = b""
        self._left = 0  # bytes up to the next record mark
        self._head = b""
        self._checksum_bytes = 0
        self._is_last = False

    def add(self, sequence: int, data: bytes) -> None:
        repeated = (self._next - sequence) % 2**32
        if data and repeated >= 2**31:
            sys.exit("count_calls: the capture has missed a packet")
        position = repeated
        self._next += max(0, len(data) - repeated)
        while position < len(data):
            if self._left:
                step = min(self._left, len(data) - position)
                self._add_to_fragment(data[position:position + min(step, _HEAD_BYTES - len(self._head))], step)
            else:
                step = 4 - len(self._mark)
                self._add_to_mark(data[position:position + step])
            position += step

    def _add_to_mark(self, part: bytes) -> None:
        self._mark += part
        if len(self._mark) < 4:
            return
        mark, self._mark = int.from_bytes(self._mark, "big"), b""
        self._checksum_bytes = _CHECKSUM_BYTES if mark & _HAS_CHECKSUMS else 0
        self._left = mark % _HAS_CHECKSUMS + self._checksum_bytes
        self._is_last = bool(mark & _LAST_FRAGMENT)

    def _add_to_fragment(self, head: bytes, size: int) -> None:
        self._head += head
        self._left -= size
        if self._is_last and not self._left:
            self._on_record(self._head[self._checksum_bytes:])
            self._head = b""


class Capture:
    """The connections to bricks that this host opens from now on."""

    def __init__(self, on_record: Callable[[bytes], None]) -> None:
        self.socket = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM)
        self.socket.setsockopt(socket.SOL_SOCKET, _SO_RCVBUFFORCE, _BUFFER_BYTES)
        self.socket.bind(("eth0", _ALL_PROTOCOLS))
        self._on_record = on_record
        self._streams: dict[bytes, Stream] = {}

    def read_packets(self) -> None:
        """Handles the packets that have been captured so far."""
        while True:
            try:
                packet, (_, protocol, direction, *_) = self.socket.recvfrom(1 << 17, socket.MSG_DONTWAIT)
            except BlockingIOError:
                break
            if direction != socket.PACKET_OUTGOING or protocol != _IPV4 or packet[9] != socket.IPPROTO_TCP:
                continue
            segment = packet[4 * (packet[0] & 15):]
            port, sequence, offset, flags = struct.unpack_from("!2xHI4xBB", segment)
            connection = packet[16:20] + segment[:4]
            if flags & _SYN and port != _GLUSTERD_PORT:
                self._streams[connection] = Stream(sequence + 1, self._on_record)
            elif connection in self._streams:
                self._streams[connection].add(sequence, segment[4 * (offset >> 4):])
        if struct.unpack("II", self.socket.getsockopt(_SOL_PACKET, _PACKET_STATISTICS, 8))[1]:
            sys.exit("count_calls: the buffer of the capture has overflowed; use smaller sizes")


def main() -> None:
    records = 0

    def count(_: bytes) -> None:
        nonlocal records
        records += 1

    capture = Capture(count)
    print("ready", flush=True)
    for _ in sys.stdin:
        capture.read_packets()
        print(records, flush=True)


if __name__ == "__main__":
    main()
