"""Streams over the network, whose payloads the client and the bricks copy in their thread pools."""

import random
import re
from pathlib import Path

from lib.case import only_ashlar, quick
from lib.certificates import Authority
from lib.volume import Volume

MIB = 1 << 20


def stream_while_a_brick_dies(box, options=()):
    server, client = box.node(), box.node(glusterd=False)
    if options:
        authority = Authority(box)
        authority.equip(server)
        authority.equip(client)
    volume = Volume.create(server, form=("replica", "3"), bricks=3, options=options)
    only_ashlar(volume, "has other threads")
    mount = client.mount(server, volume.name)
    data = random.Random(1).randbytes(24 * MIB)
    with open(mount / "stream", "wb", buffering=0) as file:
        for offset in range(0, len(data), MIB):
            assert file.write(data[offset:offset + MIB]) == MIB
            if offset == 12 * MIB:
                volume.kill_brick(index=1)
    assert (client.mount(server, volume.name) / "stream").read_bytes() == data
    for brick in (volume.bricks[0], volume.bricks[2]):
        assert (brick / "stream").read_bytes() == data
    return volume, mount


@quick
def test_a_stream_survives_the_loss_of_a_brick(box):
    volume, mount = stream_while_a_brick_dies(box)
    names = {path.read_text().strip() for path in Path(f"/proc/{mount.client_pid()}/task").glob("*/comm")}
    assert {"glusterfs", "ashlar-pool"} <= names
    dump = volume.statedump(volume.brick_pid(0))
    for key in ("lane-cpu-time-us", "pool-cpu-time-us"):
        assert re.search(rf"^{key}=[1-9]\d*$", dump, re.MULTILINE), key


def test_an_encrypted_stream_survives_the_loss_of_a_brick(box):
    stream_while_a_brick_dies(box, (("client.ssl", "on"), ("server.ssl", "on")))
