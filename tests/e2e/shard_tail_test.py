"""Data beyond the end of a sharded file, whose size a power loss has undone, never becomes part of the file."""

import os

from lib.volume import Volume

BLOCK = 4 << 20
SIZES = "trusted.glusterfs.shard.file-size"


def test_a_gap_reads_as_zeros(box):
    volume = Volume.create(box.node(), options=[("features.shard", "on"), ("features.shard-block-size", "4MB")])
    extensions = {
        "write": lambda fd, end: os.pwrite(fd, b"\0", end - 1),
        "fallocate": lambda fd, end: os.posix_fallocate(fd, end - 4096, 4096),
        "fallocate-all": lambda fd, end: os.posix_fallocate(fd, 0, end),
    }
    sizes = [(100, 5000), (BLOCK + 100, 5000), (100, 2 * BLOCK), (BLOCK, BLOCK + 5000)]
    files = {f"{way}-{kept}-{lost}": (extend, kept, lost) for way, extend in extensions.items() for kept, lost in sizes}
    mount = volume.node.mount(volume.node, "vol")
    for name, (_, kept, lost) in files.items():
        (mount / name).write_bytes(b"k" * kept)
        synced = os.getxattr(volume.bricks[0] / name, SIZES)
        with open(mount / name, "ab") as file:
            file.write(b"x" * lost)
        os.setxattr(volume.bricks[0] / name, SIZES, synced)
    mount.unmount()

    mount = volume.node.mount(volume.node, "vol")
    for name, (extend, kept, lost) in files.items():
        assert (mount / name).stat().st_size == kept
        with open(mount / name, "r+b") as file:
            extend(file.fileno(), kept + lost + 8192)
        assert (mount / name).read_bytes() == b"k" * kept + bytes(lost + 8192), name
