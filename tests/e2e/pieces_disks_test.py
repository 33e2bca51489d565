"""Files that lie on several bricks (shards, stripe pieces, linkto files) on disks that fail or lose power."""

import errno
import os
import random

from lib.case import expect_errno, timeout
from lib.disks import SHARDS, DiskVolume
from lib.shell import wait_for

MIB = 1 << 20
MARKER = b"THIS-SECTOR-GOES-BAD"
LIMIT = timeout(300)
CONTENT = random.Random(1).randbytes(22 * MIB)


def mounted(box, kind, file_system, mount_options=""):
    """A volume of two bricks, and a mount of it. `kind` is shard, stripe or distribute."""
    form, options = ("distribute", SHARDS) if kind == "shard" else (kind, ())
    volume = DiskVolume.on_disks(box.node(), form, file_system, options)
    volume.sync()
    return volume, volume.node.mount(volume.node, volume.name, mount_options)


def power_cycle(volume, mount, *indexes):
    """These bricks lose power and the client dies. Returns a new mount."""
    volume.lose_power(*indexes)
    mount.abandon()
    volume.restore_power(*indexes)
    return volume.node.mount(volume.node, volume.name)


def write(path, content, flags=0, sync=None):
    fd = os.open(path, os.O_WRONLY | os.O_CREAT | flags)
    try:
        for offset in range(0, len(content), MIB):
            os.write(fd, content[offset:offset + MIB])
        if sync:
            sync(fd)
    finally:
        os.close(fd)


def check_bad_sectors(box, kind):
    volume, mount = mounted(box, kind, "btrfs")
    offsets = [MIB + 70000, 5 * MIB + 200000, 9 * MIB + 10000]
    for offset in offsets:
        write(mount / str(offset), CONTENT[:offset] + MARKER + CONTENT[:2 * MIB], sync=os.fsync)
    mount.unmount()
    assert sum(disk.damage(MARKER) for disk in volume.disks) >= len(offsets)
    mount = volume.node.mount(volume.node, volume.name)
    for offset in offsets:
        expect_errno(errno.EIO, (mount / str(offset)).read_bytes)


def check_failed_write_back(box, kind):
    """Whichever brick fails, and whether or not it has the first piece."""
    volume, mount = mounted(box, kind, "xfs")
    fd = os.open(mount / "file", os.O_WRONLY | os.O_CREAT)
    os.ftruncate(fd, 100 * MIB)
    for offset in range(0, 100 * MIB, 4 * MIB):
        os.pwrite(fd, b"x", offset)
    os.fsync(fd)
    volume.sync()
    volume.disks[1].fail_writeback()

    def write_and_sync():
        try:
            for offset in range(MIB, 100 * MIB, 4 * MIB):
                os.pwrite(fd, CONTENT[:MIB], offset)
            os.fsync(fd)
        except OSError:
            return False
        return True

    assert not write_and_sync()
    mount.abandon()


def check_synced_data(box, kind, file_system):
    """Each way to sync is the last thing that happens before a power loss of its own."""
    volume, mount = mounted(box, kind, file_system, "direct-io-mode=enable")
    write(mount / "dsync", CONTENT[:9 * MIB], flags=os.O_DSYNC)
    mount = power_cycle(volume, mount, 0, 1)
    assert (mount / "dsync").read_bytes() == CONTENT[:9 * MIB]

    (mount / "new").mkdir()
    write(mount / "new" / "fdatasync", CONTENT, sync=os.fdatasync)
    write(mount / "new" / "fdatasync", b"appended", flags=os.O_APPEND, sync=os.fdatasync)
    mount = power_cycle(volume, mount, 0, 1)
    assert (mount / "new" / "fdatasync").read_bytes() == CONTENT + b"appended"

    write(mount / "elsewhere", CONTENT)
    mount.unmount()
    mount = volume.node.mount(volume.node, volume.name)
    write(mount / "elsewhere", b"", sync=os.fsync)
    mount = power_cycle(volume, mount, 0, 1)
    assert (mount / "elsewhere").read_bytes() == CONTENT


def check_truncation(box, kind):
    volume, mount = mounted(box, kind, "xfs")
    write(mount / "file", CONTENT, sync=os.fsync)
    with open(mount / "file", "r+b", buffering=0) as file:
        file.truncate(MIB)
        os.fsync(file.fileno())
    mount = power_cycle(volume, mount, 0, 1)
    with open(mount / "file", "r+b", buffering=0) as file:
        os.pwrite(file.fileno(), b"end", len(CONTENT))
    assert (mount / "file").read_bytes() == CONTENT[:MIB] + bytes(len(CONTENT) - MIB) + b"end"


def check_lost_removal(box, kind):
    """The brick with the file's name loses power after the other one has removed its pieces."""
    volume, mount = mounted(box, kind, "xfs")
    content = CONTENT * 3
    write(mount / "file", content, sync=os.fsync)
    volume.sync()
    first = 0 if (volume.bricks[0] / "file").exists() else 1
    (mount / "file").unlink()
    other = volume.bricks[1 - first]
    wait_for("the removal of the pieces", lambda: not [*other.glob("file"), *other.glob(".shard/*-*")])
    volume.disks[1 - first].sync()
    mount = power_cycle(volume, mount, first)
    assert not (mount / "file").exists() or (mount / "file").read_bytes() == content


@LIMIT
def test_a_bad_sector_in_a_shard_is_an_error(box):
    check_bad_sectors(box, "shard")


@LIMIT
def test_a_bad_sector_in_a_stripe_piece_is_an_error(box):
    check_bad_sectors(box, "stripe")


@LIMIT
def test_failed_write_back_of_a_shard_is_an_error(box):
    check_failed_write_back(box, "shard")


@LIMIT
def test_failed_write_back_of_a_stripe_piece_is_an_error(box):
    check_failed_write_back(box, "stripe")


@LIMIT
def test_synced_shards_survive_on_xfs(box):
    check_synced_data(box, "shard", "xfs")


@LIMIT
def test_synced_shards_survive_on_ext4(box):
    check_synced_data(box, "shard", "ext4")


@LIMIT
def test_synced_shards_survive_on_btrfs(box):
    check_synced_data(box, "shard", "btrfs")


@LIMIT
def test_synced_stripe_pieces_survive_on_ext4(box):
    check_synced_data(box, "stripe", "ext4")


@LIMIT
def test_a_synced_truncation_leaves_no_old_shards(box):
    check_truncation(box, "shard")


@LIMIT
def test_a_synced_truncation_leaves_no_old_stripe_chunks(box):
    check_truncation(box, "stripe")


@LIMIT
def test_a_removed_file_does_not_return_without_its_shards(box):
    check_lost_removal(box, "shard")


@LIMIT
def test_a_removed_file_does_not_return_without_its_stripe_pieces(box):
    check_lost_removal(box, "stripe")


@LIMIT
def test_a_replaced_file_is_the_old_or_the_new_one_after_power_loss(box):
    volume, mount = mounted(box, "distribute", "xfs")
    names = [f"name{number}" for number in range(16)]
    for lost in (0, 1):
        for name in names:
            write(mount / name, b"old", flags=os.O_TRUNC)
            write(mount / f"{lost}-{name}-new", b"new")
        mount.unmount()
        volume.sync()
        mount = volume.node.mount(volume.node, volume.name)
        for name in names:
            (mount / f"{lost}-{name}-new").rename(mount / name)
        volume.disks[1 - lost].sync()
        mount = power_cycle(volume, mount, lost)
        for name in names:
            assert (mount / name).read_bytes() == b"new" or (mount / f"{lost}-{name}-new").read_bytes() == b"new"
