"""Sharded volumes between the products: one format on the bricks, and clients of both on one volume."""

import os
import random

from interop import pairs
from lib.case import alone, timeout
from lib.shell import wait_for

MIB = 1 << 20


def sharded_pair(box, server):
    """Both clients, once the volume is sharded."""
    node = box.node(server)
    volume = pairs.Volume.create(
        node,
        options=(*pairs.VOLUME_OPTIONS, ("features.shard", "on"), ("features.shard-block-size", "4MB")),
        bricks=2,
    )
    mounts = [
        box.node(product, glusterd=False).mount(node, volume.name, pairs.MOUNT_OPTIONS)
        for product in (box.ours, box.theirs)
    ]
    return volume, mounts


def shards(volume):
    found = []
    for brick in volume.bricks:
        for _, _, files in os.walk(brick / ".shard"):
            found += files
    return found


def cuts_of(volume):
    """How often our clients have cut the file: a word that GlusterFS's clients must leave as it is."""
    paths = [brick / "image" for brick in volume.bricks if (brick / "image").exists()]
    sizes = [os.getxattr(path, "trusted.glusterfs.shard.file-size") for path in paths if path.stat().st_size > 0]
    assert len(sizes) == 1, paths
    return int.from_bytes(sizes[0][24:], "big")


def check_files(box, server):
    volume, (ours, theirs) = sharded_pair(box, server)
    for writer, reader in ((ours, theirs), (theirs, ours)):
        data = bytearray(random.Random(7).randbytes(11 * MIB + 77))
        mine, other = writer / "image", reader / "image"
        mine.write_bytes(data)
        assert other.stat().st_size == len(data)
        assert other.read_bytes() == data
        with open(other, "r+b") as file:  # the one that did not make it writes across blocks
            file.seek(8 * MIB - 100)
            file.write(b"y" * 200)
        data[8 * MIB - 100 : 8 * MIB + 100] = b"y" * 200
        writer.drop_caches()  # GlusterFS's clients tell nobody that they changed a file, but for its first piece
        assert mine.read_bytes() == data
        with open(other, "ab") as file:
            file.write(b"z" * 5 * MIB)
        data += b"z" * 5 * MIB
        assert mine.stat().st_size == len(data) and mine.read_bytes() == data
        os.truncate(mine, 5 * MIB + 3)
        assert other.read_bytes() == data[: 5 * MIB + 3]
        assert cuts_of(volume) == (2 if writer is ours else 0)  # with the new size, and after the shards have gone
        os.truncate(other, 30 * MIB)
        assert cuts_of(volume) == (2 if writer is ours else 1)  # our extension first discards data beyond the end
        assert mine.stat().st_size == 30 * MIB
        assert mine.read_bytes() == data[: 5 * MIB + 3] + bytes(25 * MIB - 3)
        assert sorted(os.listdir(reader.path)) == ["image"]
        os.unlink(other)
        assert not mine.exists()
        wait_for("the end of the pieces", lambda: not shards(volume), timeout_s=60)


@timeout(200)
@alone
def test_clients_on_our_volume(box):
    check_files(box, box.ours)


@timeout(200)
@alone
def test_clients_on_their_volume(box):
    check_files(box, box.theirs)
