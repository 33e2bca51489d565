"""Data beyond the end of a sharded file, from a power loss or a truncation, never becomes part of the file."""

import os

from lib.volume import Volume
from lib.volume_check import assert_clean, check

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


def test_a_repair_removes_what_an_interrupted_truncation_has_left(box):
    options = [("features.shard", "on"), ("features.shard-block-size", "4MB"), ("features.trash", "on")]
    volume = Volume.create(box.node(), options=options)
    brick, mount = volume.bricks[0], volume.node.mount(volume.node, "vol")
    for name in "checked", "grown":
        (mount / name).write_bytes(b"x" * (2 * BLOCK + 100))
    mount.unmount()
    for name in "checked", "grown":  # the commit point: 10 bytes, and one truncation
        sizes = os.getxattr(brick / name, SIZES)
        os.setxattr(brick / name, SIZES, (10).to_bytes(8, "big") + sizes[8:24] + (1).to_bytes(8, "big"))

    mount = volume.node.mount(volume.node, "vol")
    os.truncate(mount / "grown", 3 * BLOCK)
    assert (mount / "grown").read_bytes() == b"x" * 10 + bytes(3 * BLOCK - 10)
    mount.unmount()
    check(volume, "repair", status=0)
    assert_clean(volume)
    assert (brick / "checked").read_bytes() == b"x" * 10
    assert not [path for path in (brick / ".trashcan").rglob("*") if path.is_file()]
    mount = volume.node.mount(volume.node, "vol")
    assert all((mount / name).stat().st_blocks * 512 < BLOCK for name in ("checked", "grown"))
