"""The limits of a brick's file system: room for xattrs on ext4, a full disk and a frozen one."""

import contextlib
import errno
import os
import subprocess
import tempfile
import time

from lib.case import expect_errno, timeout
from lib.disks import DiskVolume, LoopDisk
from lib.shell import is_alive, run, wait_for
from lib.volume import Volume


def make(box, form, file_system, options=()):
    volume = DiskVolume.on_disks(box.node(), form, file_system, options, size_mib=320)
    return volume, volume.node.mount(volume.node, volume.name)


def fill_xattrs(path, prefix):
    """Sets xattrs of decreasing size until not even an empty one fits. Returns their bytes."""
    number = total = 0
    for size in (512, 64, 8, 0):
        try:
            while True:
                os.setxattr(path, f"{prefix}{number:016x}", b"x" * size)
                number, total = number + 1, total + size
        except OSError as error:
            assert error.errno == errno.ENOSPC, error
    return total


def changes_and_heals_while_a_brick_is_down(volume, mount, names):
    volume.kill_brick(index=0)
    for name in names:
        (mount / name).chmod(0o640)
        with open(mount / name, "ab") as file:
            file.write(b" more")
            file.flush()
            os.fsync(file.fileno())
    volume.start("force")
    volume.node.gluster("volume", "heal", volume.name, check=False)  # the daemon may not be connected yet
    volume.wait_until_healed()
    for name in names:
        assert (mount / name).read_bytes() == b"text more", name
        assert (volume.brick / name).stat().st_mode & 0o777 == 0o640, name


def xattrs_leave_room(box, form):
    volume, mount = make(box, form, "ext4", [("cluster.heal-timeout", "5")])
    names = ("links", "user", "filled-earlier")
    for name in names:
        (mount / name).write_bytes(b"text")
    for number in range(70):
        os.link(mount / "links", mount / f"a long name for another link to the same file {number}")
    os.setxattr(mount / "links", "user.large", b"x" * 2500)
    assert fill_xattrs(mount / "user", "user.") > 2500
    os.setxattr(mount / "user", f"user.{0:016x}", b"y" * 512)
    expect_errno(errno.ENOSPC, os.setxattr, mount / "user", f"user.{0:016x}", b"y" * 1024)
    for brick in volume.bricks:
        fill_xattrs(brick / "filled-earlier", "trusted.gfid2path.")
    changes_and_heals_while_a_brick_is_down(volume, mount, names)


@timeout(180)
def test_ext4_keeps_room_for_blame(box):
    xattrs_leave_room(box, "replica3")


@timeout(180)
def test_ext4_keeps_room_for_the_xattrs_of_disperse(box):
    xattrs_leave_room(box, "disperse")


def fill(disk):
    with open(disk.path / "ballast", "ab", buffering=0) as ballast:
        for size in (1 << 20, 1 << 16, 4096, 4096):
            with contextlib.suppress(OSError):
                while True:
                    ballast.write(bytes(size))
            disk.sync()
    # Use up what the file system has left for metadata.
    for create in (tempfile.mkdtemp, lambda dir: os.close(tempfile.mkstemp(dir=dir)[0])):
        with contextlib.suppress(OSError):
            for _ in range(2000):
                create(dir=disk.path)


def survives_full_disks(box, form, file_system):
    volume, mount = make(box, form, file_system, [("storage.health-check-interval", "1")])
    (mount / "d").mkdir()
    for name in ("first", "second"):
        (mount / "d" / name).write_bytes(b"x" * (4 << 20))
    pids = [volume.brick_pid(index) for index in range(len(volume.bricks))]
    for disk in volume.disks:
        fill(disk)
    for number in range(10):
        with contextlib.suppress(OSError):
            (mount / f"new{number}").write_bytes(b"x" * 8192)
        volume.sync()
    assert all(map(is_alive, pids))
    volume.stop()
    for disk in volume.disks:
        fill(disk)
    volume.start()
    mount = volume.node.mount(volume.node, volume.name)
    assert (mount / "d" / "first").read_bytes() == b"x" * (4 << 20)
    time.sleep(1.5)  # a health check runs
    (mount / "d" / "first").unlink()
    (mount / "d" / "second").unlink()
    (mount / "d").rmdir()
    assert not any((brick / "d").exists() for brick in volume.bricks)


@timeout(240)
def test_full_xfs_replicated(box):
    survives_full_disks(box, "replica3", "xfs")


@timeout(240)
def test_full_ext4_replicated(box):
    survives_full_disks(box, "replica3", "ext4")


@timeout(240)
def test_full_btrfs_replicated(box):
    survives_full_disks(box, "replica3", "btrfs")


@timeout(240)
def test_full_xfs_dispersed(box):
    survives_full_disks(box, "disperse", "xfs")


@timeout(240)
def test_full_btrfs_dispersed(box):
    survives_full_disks(box, "disperse", "btrfs")


@contextlib.contextmanager
def frozen(path):
    run(["fsfreeze", "--freeze", path])
    try:
        yield
    finally:
        run(["fsfreeze", "--unfreeze", path])


def answers_while_frozen(box, form, file_system):
    options = [("storage.health-check-interval", "1"), ("storage.health-check-timeout", "3")]
    volume, mount = make(box, form, file_system, options)
    reader = volume.node.mount(volume.node, volume.name)
    (mount / "old").write_text("old")
    for number in range(80):
        (mount / f"d{number}").mkdir()
    log = next(volume.node.file("/var/log/glusterfs/bricks").glob(f"*-{volume.disks[0].path.name}-brick.log"))
    file = os.open(mount / "open", os.O_CREAT | os.O_WRONLY)
    for _ in range(8):
        os.write(file, bytes(1 << 17))
    os.fstat(file)  # the writes reach the brick, whose times are then due to be written
    with frozen(volume.disks[0].path):
        writers = [subprocess.Popen(["cp", __file__, mount / f"d{number}" / "new"]) for number in range(80)]
        wait_for("the health check's warning", lambda: "may be frozen" in log.read_text())
        volume.set("storage.reserve", "2")
        volume.node.gluster("volume", "status", volume.name, "clients", timeout_s=30)
        assert run(["cat", reader / "old"], timeout_s=30).stdout == "old"
        assert "old" in run(["ls", reader.path], timeout_s=30).stdout.split()
    assert all(writer.wait(60) == 0 for writer in writers)
    os.close(file)
    assert "goes down" not in log.read_text()


@timeout(240)
def test_frozen_xfs(box):
    answers_while_frozen(box, "single", "xfs")


@timeout(240)
def test_frozen_ext4_replicated(box):
    answers_while_frozen(box, "replica3", "ext4")


@timeout(240)
def test_frozen_btrfs_dispersed(box):
    answers_while_frozen(box, "disperse", "btrfs")


def test_a_frozen_log_file_does_not_stall_the_brick(box):
    node, disk = box.node(), LoopDisk(box, "ext4")
    volume = Volume.create(node)
    volume.stop()
    log = next(node.file("/var/log/glusterfs/bricks").iterdir())
    log.unlink()
    log.symlink_to(disk.path / "log")
    volume.start()
    accepted = (disk.path / "log").read_text().count("accepted client")
    with frozen(disk.path):
        mount = node.mount(node, volume.name)  # the brick logs the new client
        run(["touch", mount / "f"], timeout_s=30)
    wait_for("the delayed line", lambda: (disk.path / "log").read_text().count("accepted client") > accepted)
