#!/usr/bin/env python3
"""Counts the RPC records that this host sends to bricks, from a capture of its interface eth0.

It prints "ready", and then answers each line of input with the number of records so far. It works with every client of
GlusterFS's protocol that does not use TLS. Start it before the client connects, so that it sees where records begin.
"""

import socket
import struct
import sys

_ALL_PROTOCOLS = 3  # only a socket for all protocols sees outgoing packets
_IPV4 = 0x0800
_SO_RCVBUFFORCE = 33
_SOL_PACKET, _PACKET_STATISTICS = 263, 6
_BUFFER_BYTES = 900 << 20  # packets wait here until the next question, so counting does not slow the client down
_GLUSTERD_PORT = 24007
_SYN = 2
_LAST_FRAGMENT, _HAS_CHECKSUMS, _CHECKSUM_BYTES = 0x80000000, 0x40000000, 8  # see rpc/codec/record_checksum.h


class Stream:
    """One direction of a TCP connection."""

    def __init__(self, sequence: int) -> None:
        self.records = 0
        self._next = sequence
        self._mark = b""
        self._left = 0  # bytes up to the next record mark

    def add(self, sequence: int, data: bytes) -> None:
        repeated = (self._next - sequence) % 2**32
        if data and repeated >= 2**31:
            sys.exit("count_calls: the capture has missed a packet")
        position = repeated
        self._next += max(0, len(data) - repeated)
        while position < len(data):
            if self._left:
                step = min(self._left, len(data) - position)
                self._left -= step
            else:
                step = 4 - len(self._mark)
                self._add_to_mark(data[position:position + step])
            position += step

    def _add_to_mark(self, part: bytes) -> None:
        self._mark += part
        if len(self._mark) < 4:
            return
        mark, self._mark = int.from_bytes(self._mark, "big"), b""
        self._left = mark % _HAS_CHECKSUMS + (_CHECKSUM_BYTES if mark & _HAS_CHECKSUMS else 0)
        self.records += bool(mark & _LAST_FRAGMENT)


def _read_packets(capture: socket.socket, streams: dict[bytes, Stream], ended: list[Stream]) -> None:
    while True:
        try:
            packet, (_, protocol, direction, *_) = capture.recvfrom(1 << 17, socket.MSG_DONTWAIT)
        except BlockingIOError:
            break
        if direction != socket.PACKET_OUTGOING or protocol != _IPV4 or packet[9] != socket.IPPROTO_TCP:
            continue
        segment = packet[4 * (packet[0] & 15):]
        port, sequence, offset, flags = struct.unpack_from("!2xHI4xBB", segment)
        connection = packet[16:20] + segment[:4]
        if flags & _SYN and port != _GLUSTERD_PORT:
            if connection in streams:
                ended.append(streams[connection])
            streams[connection] = Stream(sequence + 1)
        elif connection in streams:
            streams[connection].add(sequence, segment[4 * (offset >> 4):])
    if struct.unpack("II", capture.getsockopt(_SOL_PACKET, _PACKET_STATISTICS, 8))[1]:
        sys.exit("count_calls: the buffer of the capture has overflowed; use smaller sizes")


def main() -> None:
    capture = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM)
    capture.setsockopt(socket.SOL_SOCKET, _SO_RCVBUFFORCE, _BUFFER_BYTES)
    capture.bind(("eth0", _ALL_PROTOCOLS))
    streams: dict[bytes, Stream] = {}
    ended: list[Stream] = []
    print("ready", flush=True)
    for _ in sys.stdin:
        _read_packets(capture, streams, ended)
        print(sum(stream.records for stream in [*streams.values(), *ended]), flush=True)


if __name__ == "__main__":
    main()
