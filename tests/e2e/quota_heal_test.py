"""A brick that returns does not distort the usage, neither before its heal nor after it."""

import os
import random

from lib.disks import SHARDS, DiskVolume
from lib.kinds import create, for_kinds
from lib.quota import MIB, quota, used, wait_until_counted

NO_HEAL = [(f"cluster.{name}", "off")
           for name in ("self-heal-daemon", "data-self-heal", "metadata-self-heal", "entry-self-heal")]


def mount_with_limit(volume):
    quota(volume, "enable")
    quota(volume, "limit-usage", "/", "1GB")
    mount = volume.node.mount(volume.node, volume.name)
    volume.wait_for_bricks(mount, len(volume.bricks))
    return mount


def test_a_sharded_file_shrinks_before_a_replica_has_seen_it_grow(box):
    volume = create(box.node(), "replica3", (*SHARDS, *NO_HEAL))
    mount = mount_with_limit(volume)
    (mount / "file").write_bytes(b"small")
    volume.kill_brick()
    (mount / "file").write_bytes(b"x" * MIB)
    volume.restart_brick()
    volume.wait_for_bricks(mount, 3)
    wait_until_counted(volume)
    os.truncate(mount / "file", 0)
    sizes = {os.getxattr(brick / "file", "trusted.glusterfs.shard.file-size")[:8] for brick in volume.bricks}
    assert sizes == {bytes(8)}, "the stale replica must not subtract what it has never added"
    assert (mount / "file").stat().st_blocks == 0
    assert used(volume, "/") == 0
    (mount / "other").write_bytes(b"x" * MIB)


@for_kinds("replica3", "disperse", "disperse6")
def heal_keeps_a_file_sparse(box, kind):
    created = create(box.node(), kind)
    volume = DiskVolume(created.node, created.name, *created.bricks)
    mount, content = mount_with_limit(volume), bytearray(48 * MIB)

    def rewrite(*offsets):
        content[:] = bytes(len(content))
        with open(mount / "image", "wb") as file:
            file.truncate(len(content))
            for offset in offsets:
                content[offset:offset + 70_000] = random.randbytes(70_000)
                os.pwrite(file.fileno(), content[offset:offset + 70_000], offset)
            os.fsync(file.fileno())

    rewrite(4 * MIB - 100, 17 * MIB, 18 * MIB, 48 * MIB - 70_000)
    volume.kill_brick()
    rewrite(0, 9 * MIB + 1, 17 * MIB + 5000, 30 * MIB)
    volume.restart_brick()
    volume.wait_until_healed()
    wait_until_counted(volume)
    assert used(volume, "/") < 4 * MIB
    volume.kill_brick(index=1)
    assert (volume.node.mount(volume.node, volume.name) / "image").read_bytes() == content
