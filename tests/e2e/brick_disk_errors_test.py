"""Bad sectors, failing write-back and power loss under a brick: the application learns of every loss."""

import contextlib
import errno
import os
import random
import stat
import sys
import time
import uuid
from pathlib import Path

from lib import gfapi
from lib.case import expect_errno, timeout
from lib.disks import FILE_SYSTEMS, SHARDS, DiskVolume
from lib.shell import run

MARKER = b"THIS-SECTOR-GOES-BAD"
WRITE_ERRORS = (errno.EIO, errno.ENOSPC, errno.EROFS)  # EROFS: the failure has also aborted the journal


def make(box, file_system, form="single", options=()):
    volume = DiskVolume.on_disks(box.node(), form, file_system, options, name=file_system)
    return volume, volume.node.mount(volume.node, volume.name)


def through_gfapi(volume, action, path):
    program = Path(__file__).parent / "programs" / "gfapi_disk_errors.py"
    variables = [f"{key}={value}" for key, value in gfapi.environment(volume.node).items()]
    argv = ["env", *variables, sys.executable, program, volume.node.address, volume.name, action, path]
    return volume.node.run(argv).stdout.strip()


def brick_log(volume):
    return "".join(path.read_text() for path in volume.node.file("/var/log/glusterfs/bricks").iterdir())


def gfid_of(path):
    return str(uuid.UUID(bytes=os.getxattr(path, "trusted.gfid", follow_symlinks=False)))


def has_handle(volume, path):
    gfid = gfid_of(path)
    handle = volume.brick / ".glusterfs" / gfid[:2] / gfid[2:4] / gfid
    return os.path.samestat(handle.stat() if stat.S_ISDIR(path.lstat().st_mode) else handle.lstat(), path.lstat())


def crash(volume):
    volume.lose_power(0)
    volume.restore_power(0)


def sync_directory(path):
    directory = os.open(path, os.O_RDONLY)
    os.fsync(directory)
    os.close(directory)


def test_a_bad_sector_is_an_error_and_not_the_end_of_the_file(box):
    volume, mount = make(box, "btrfs", options=[("storage.health-check-interval", "1")])
    (mount / "large").write_bytes(random.randbytes((1 << 20) + 20480) + MARKER + random.randbytes(1 << 20))
    (mount / "small").write_bytes(random.randbytes(20480) + MARKER + random.randbytes(8192))
    mount.unmount()
    assert volume.disks[0].damage(MARKER) == 2
    mount = volume.node.mount(volume.node, volume.name)
    for name in ("large", "small"):
        expect_errno(errno.EIO, (mount / name).read_bytes)
        assert through_gfapi(volume, "read", name) == through_gfapi(volume, "async", name) == "EIO"
    # After some reads the client reads the brick's file itself.
    file = os.open(mount / "large", os.O_RDONLY | os.O_DIRECT)
    for _ in range(100):
        assert len(os.pread(file, 4096, 0)) == 4096
    expect_errno(errno.EIO, os.pread, file, 65536, 1 << 20)
    os.close(file)
    assert f"read of <gfid:{gfid_of(volume.brick / 'large')}>" in brick_log(volume)
    assert "Input/output error" in brick_log(volume)
    time.sleep(2)
    assert "goes down" not in brick_log(volume)


def test_failing_write_back_fails_fsync(box):
    volume, mount = make(box, "ext4")
    for name in ("by-mount", "by-library"):
        (mount / name).write_bytes(b"")
    volume.sync()
    volume.disks[0].fail_writeback()
    data = random.randbytes(1 << 20)
    file = os.open(mount / "by-mount", os.O_WRONLY)
    os.write(file, data)
    expect_errno(WRITE_ERRORS, os.fsync, file)
    with contextlib.suppress(OSError):  # the blocks may be unreadable
        assert (volume.brick / "by-mount").read_bytes() != data, "the cache shows data that is not on the disk"
    assert through_gfapi(volume, "write", "by-library") in ("EIO", "ENOSPC")
    assert f"fsync of <gfid:{gfid_of(volume.brick / 'by-mount')}>" in brick_log(volume)


def test_each_client_of_a_shard_learns_of_failing_write_back(box):
    """All clients write to a shard through one descriptor of the brick."""
    volume, first = make(box, "ext4", options=SHARDS)
    second = volume.node.mount(volume.node, volume.name)
    with open(first / "f", "wb") as file:
        file.seek((8 << 20) - 1)
        file.write(b"x")
    volume.sync()
    volume.disks[0].fail_writeback()
    files = [os.open(mount / "f", os.O_RDWR | os.O_DIRECT) for mount in (first, second)]
    for number, file in enumerate(files):
        os.pwrite(file, random.randbytes(1 << 20), (5 + number) << 20)
        os.pread(file, 4096, (5 + number) << 20)  # waits until the write has reached the brick
    for file in files:
        expect_errno(WRITE_ERRORS, os.fsync, file)


def write_unsynced(path, offset):
    file = os.open(path, os.O_RDWR | os.O_DIRECT)
    os.pwrite(file, b"u" * 4096, offset)
    os.pread(file, 4096, offset)  # waits until the write has reached the brick
    return file


@timeout(180)
def test_fsync_fails_after_a_crash_of_the_file_system_only(box):
    volume, mount = make(box, "xfs", options=SHARDS)
    for name in ("open", "closed", "sharded", "synced"):
        with open(mount / name, "wb") as file:
            file.write(bytes(5 << 20))
            os.fsync(file.fileno())

    file = write_unsynced(mount / "open", 0)
    volume.kill_brick()
    volume.restart_brick()
    os.fsync(file)
    os.close(file)

    file = write_unsynced(mount / "open", 0)
    volume.stop()
    volume.disks[0].unmount()
    volume.disks[0].mount()
    volume.start()
    os.fsync(file)
    os.close(file)

    synced = write_unsynced(mount / "synced", 0)
    os.fsync(synced)
    lost = [write_unsynced(mount / "open", 8192), write_unsynced(mount / "sharded", 4 << 20)]
    os.close(write_unsynced(mount / "closed", 0))
    (mount / "new").symlink_to("nowhere")
    crash(volume)
    for file in [*lost, os.open(mount / "closed", os.O_WRONLY)]:
        expect_errno(errno.EIO, os.fsync, file)
        os.fsync(file)
    expect_errno(errno.EIO, sync_directory, mount.path)
    os.fsync(synced)


@timeout(240)
def test_a_synced_file_survives_with_its_xattrs_and_handle(box):
    for file_system in FILE_SYSTEMS:
        volume, mount = make(box, file_system)
        # The first file is in new directories, the others in directories that are on the disk.
        (mount / "a" / "b").mkdir(parents=True)
        for name, flags, sync in (("fsync", 0, os.fsync), ("fdatasync", 0, os.fdatasync), ("dsync", os.O_DSYNC, None)):
            file = os.open(mount / "a" / "b" / name, os.O_CREAT | os.O_WRONLY | flags)
            os.setxattr(file, "user.note", b"kept")
            os.write(file, b"data")
            if sync:
                sync(file)
            os.close(file)
        crash(volume)
        for path in (volume.brick / "a", volume.brick / "a" / "b"):
            assert has_handle(volume, path), (file_system, path)
        for name in ("fsync", "fdatasync", "dsync"):
            path = volume.brick / "a" / "b" / name
            assert path.read_bytes() == b"data" and os.getxattr(path, "user.note") == b"kept", (file_system, name)
            assert has_handle(volume, path), (file_system, name)


@timeout(240)
def test_a_synced_directory_keeps_names_of_every_type(box):
    makers = {
        "file": Path.touch,
        "directory": Path.mkdir,
        "link": lambda path: path.symlink_to("nowhere"),
        "pipe": os.mkfifo,
        "device": lambda path: os.mknod(path, stat.S_IFCHR | 0o640, os.makedev(1, 3)),
    }
    for file_system in FILE_SYSTEMS:
        volume, mount = make(box, file_system)
        (mount / "d").mkdir()
        (mount / "d" / "removed").touch()
        volume.sync()
        (mount / "d" / "removed").unlink()
        for name, make_object in makers.items():
            make_object(mount / "d" / name)
        time.sleep(1.5)  # the brick writes the directory's times
        volume.disks[0].commit_journal()
        for name in makers:
            os.lchown(mount / "d" / name, 1234, 5678)
        sync_directory(mount / "d")
        folder = volume.brick / "d"
        before = {name: (gfid_of(folder / name), (folder / name).lstat().st_mode) for name in makers}
        crash(volume)
        assert sorted(os.listdir(folder)) == sorted(makers), file_system
        for name in makers:
            status = (folder / name).lstat()
            assert (gfid_of(folder / name), status.st_mode) == before[name], (file_system, name)
            assert (status.st_uid, status.st_gid) == (1234, 5678), (file_system, name)
            assert has_handle(volume, folder / name), (file_system, name)


def test_the_sync_of_a_directory_covers_its_entries_on_ext4_without_a_journal(box):
    volume, mount = make(box, "ext4-no-journal")
    (mount / "d").mkdir()
    volume.sync()
    for number in range(40):
        (mount / f"d/link{number}").symlink_to("target")
        (mount / f"d/empty{number}").mkdir(0o700)
    run(["sync", mount / "d"])
    image = box.scratch / "after-power-loss"
    run(["cp", "--sparse=always", volume.disks[0].image, image])
    run(["e2fsck", "-fy", image], check=False)
    listing = run(["debugfs", "-R", "ls -p /brick/d", image]).stdout
    assert (listing.count("/120777/0/0/link"), listing.count("/040700/0/0/empty")) == (40, 40), listing
