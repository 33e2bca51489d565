"""Replicated volumes on disks that fail: write-back errors and sectors that cannot be read."""

import errno
import os

from lib.case import as_user, expect_errno, timeout
from lib.disks import SHARDS, DiskVolume
from lib.shell import wait_for

MIB = 1 << 20
NO_DAEMON = (("cluster.self-heal-daemon", "off"),)


def make(box, form, file_system, options=()):
    volume = DiskVolume.on_disks(box.node(), form, file_system, (*NO_DAEMON, *options))
    return volume, volume.node.mount(volume.node, volume.name)


def start_healing(volume):
    volume.set("cluster.self-heal-daemon", "on")
    launch = ("volume", "heal", volume.name)
    wait_for("the daemon", lambda: volume.node.gluster(*launch, check=False).returncode == 0, poll_s=0.3)


def stored(volume, index, name):
    """The file's content on a brick, with its shards, read from the disk."""
    volume.disks[index].sync()
    volume.disks[index].drop_cached_data()
    brick = volume.bricks[index]
    shards = sorted(brick.glob(".shard/*.[0-9]"))
    return b"".join(path.read_bytes() for path in [brick / name, *shards])


def data_bricks(form):
    return range(3 if form == "replica3" else 2)


def write_unsynced(volume, mount, content):
    """Returns two descriptors of a new file whose content is in the bricks' page caches, and under no lock."""
    fds = [os.open(mount / "f", os.O_WRONLY | os.O_CREAT) for _ in range(2)]
    # The blocks that hold the journal, the inodes and the index exist from here on.
    os.ftruncate(fds[0], 0)
    volume.sync()
    assert os.write(fds[0], content) == len(content)

    def is_idle():
        paths = [path for brick in volume.bricks for path in [brick / "f", *brick.glob(".shard/*.[0-9]")]]
        has_arrived = sum(path.stat().st_size for path in paths) >= 2 * len(content)
        return has_arrived and not any(any(os.getxattr(path, "trusted.afr.dirty")) for path in paths)

    wait_for("the end of the write", is_idle)
    return fds


def check_write_back_failure_everywhere(box, form, options=()):
    volume, mount = make(box, form, "xfs", options)
    fds = write_unsynced(volume, mount, os.urandom(7 * MIB))
    for index in data_bricks(form):
        volume.disks[index].fail_writeback()
    for fd in fds[: 1 if options else 2]:
        expect_errno((errno.ENOSPC, errno.EIO), os.fsync, fd)


def check_write_back_failure_on_one_brick(box, form, options=()):
    volume, mount = make(box, form, "xfs", options)
    content = os.urandom(7 * MIB)
    fds = write_unsynced(volume, mount, content)
    volume.disks[0].fail_writeback()
    os.fsync(fds[0])
    assert volume.entries_to_heal()[1] > 0
    volume.disks[0].restore_writeback()
    volume.lose_power(0)
    volume.restore_power(0)
    assert (volume.node.mount(volume.node, volume.name) / "f").read_bytes() == content
    start_healing(volume)
    volume.wait_until_healed()
    assert stored(volume, 0, "f") == content


def with_markers(*markers):
    """7 MiB with each marker in a sector of its own. On a sharded volume, the last one is in a shard."""
    content = bytearray(os.urandom(7 * MIB + 100))
    for marker, offset in zip(markers, (MIB + 70000, 2 * MIB + 9000, 5 * MIB + 300)):
        content[offset:offset + len(marker)] = marker
    return bytes(content)


def check_bad_sectors(box, form, options=()):
    volume, mount = make(box, form, "btrfs", options)
    markers = [b"BAD-SECTOR-ONE", b"BAD-SECTOR-TWO", b"BAD-SECTOR-THREE"]
    content = with_markers(*markers)
    with open(mount / "f", "wb") as file:
        file.write(content)
        os.fsync(file.fileno())
    os.chmod(mount / "f", 0o444)
    before = (mount / "f").stat()
    for index, marker in zip((0, 1, 0), markers):
        assert volume.disks[index].damage(marker) > 0
    reader = volume.node.mount(volume.node, volume.name, "ro").path
    directory = os.open(reader, os.O_RDONLY)

    def read():
        with open(os.open("f", os.O_RDONLY, dir_fd=directory), "rb") as file:
            assert file.read() == content

    as_user(1000, read)
    os.close(directory)
    assert min(volume.entries_to_heal()) > 0
    start_healing(volume)
    volume.wait_until_healed()
    for index in data_bricks(form):
        assert stored(volume, index, "f") == content
    after = (volume.node.mount(volume.node, volume.name) / "f").stat()
    assert (after.st_mtime_ns, after.st_ctime_ns) == (before.st_mtime_ns, before.st_ctime_ns)


def for_each_form(check):
    """Defines one test for each kind of replica set, with and without shards."""
    for form in ("replica2", "replica3", "arbiter"):
        for suffix, options in (("", ()), ("_with_shards", SHARDS)):
            def test(box, form=form, options=options):
                check(box, form, options)

            test.__name__ = f"test_{check.__name__.removeprefix('check_')}_{form}{suffix}"
            globals()[test.__name__] = timeout(240)(test)


for_each_form(check_write_back_failure_everywhere)
for_each_form(check_write_back_failure_on_one_brick)
for_each_form(check_bad_sectors)


def test_a_small_file_with_a_bad_last_sector_is_served_and_rewritten(box):
    """Its content would come with the lookup, and its last page cannot be overwritten in place."""
    volume, mount = make(box, "replica3", "btrfs")
    content = os.urandom(3 * 4096) + b"BAD-LAST-SECTOR"
    with open(mount / "f", "wb") as file:
        file.write(content)
        os.fsync(file.fileno())
    assert volume.disks[0].damage(b"BAD-LAST-SECTOR") > 0
    assert (volume.node.mount(volume.node, volume.name) / "f").read_bytes() == content
    assert min(volume.entries_to_heal()) > 0
    start_healing(volume)
    volume.wait_until_healed()
    assert stored(volume, 0, "f") == content


def test_heal_does_not_succeed_while_its_only_source_has_a_bad_sector(box):
    volume, mount = make(box, "replica2", "btrfs")
    volume.kill_brick(index=1)
    content = with_markers(b"BAD-SECTOR")
    with open(mount / "f", "wb") as file:
        file.write(content)
        os.fsync(file.fileno())
    assert volume.disks[0].damage(b"BAD-SECTOR") > 0
    volume.start("force")
    start_healing(volume)
    copy = volume.bricks[1] / "f"
    wait_for("the readable rest", lambda: copy.read_bytes().endswith(content[3 * MIB:]), expects_eio=True)

    def has_failed():
        lines = volume.node.gluster("volume", "heal", volume.name, "statistics").stdout.splitlines()
        return any("heal failed" in line and not line.endswith(": 0") for line in lines)

    wait_for("a failure in the statistics", has_failed, poll_s=0.3)
    assert volume.entries_to_heal()[0] > 0
    expect_errno(errno.EIO, (volume.node.mount(volume.node, volume.name) / "f").read_bytes)
