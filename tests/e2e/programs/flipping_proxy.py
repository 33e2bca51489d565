"""flipping_proxy.py PORT TARGET_PORT BYTES: relays TCP on 127.0.0.1, and flips a bit every BYTES in each direction.

It prints "ready", and then the direction of each flip.
"""

import random
import socket
import sys
import threading

port, target_port, interval = map(int, sys.argv[1:])
until_flip = {"request": interval, "reply": interval}


def relay(source, sink, direction):
    try:
        while data := bytearray(source.recv(1 << 20)):
            until_flip[direction] -= len(data)
            if until_flip[direction] <= 0:
                until_flip[direction] = interval
                data[random.randrange(len(data))] ^= 1 << random.randrange(8)
                print(direction, flush=True)
            sink.sendall(data)
    except ConnectionError:
        pass  # an end has detected the damage
    for end in (source, sink):
        try:
            end.shutdown(socket.SHUT_RDWR)
        except OSError:
            pass  # the other direction was first


listener = socket.create_server(("127.0.0.1", port))
print("ready", flush=True)
while True:
    client = listener.accept()[0]
    brick = socket.create_connection(("127.0.0.1", target_port))
    for ends in ((client, brick, "request"), (brick, client, "reply")):
        ends[0].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        threading.Thread(target=relay, args=ends, daemon=True).start()
