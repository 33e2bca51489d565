"""How bricks copy themselves for a snapshot, on real file systems (docs/internals/snapshots.md).

ASHLAR_CAPTURE_FILES and ASHLAR_CAPTURE_MIB set the sizes. `tools/bench --costs --rows snapshot` measures how long
writers wait.
"""

import concurrent.futures
import hashlib
import os
import stat
import struct

from lib.case import only_ashlar, timeout
from lib.disks import DiskVolume
from lib.shell import wait_for
from lib.snapshots import changes_during_a_snapshot, write_random

MIB = 1 << 20
FILES = int(os.environ.get("ASHLAR_CAPTURE_FILES", "1000"))
IMAGE_MIB = int(os.environ.get("ASHLAR_CAPTURE_MIB", "64"))
ACL = struct.pack("<I" + "HHi" * 5, 2, 1, 6, -1, 2, 4, 1000, 4, 4, -1, 16, 4, -1, 32, 0, -1)


def make(box, file_system, size_mib):
    node = box.node()
    only_ashlar(node, "needs thin LVM for snapshots")
    volume = DiskVolume.on_disks(node, "single", file_system, size_mib=size_mib)
    return volume, node.mount(node, volume.name, "acl")


def create(volume, name="snap", check=True):
    return volume.node.gluster("snapshot", "create", name, volume.name, "no-timestamp", check=check, timeout_s=900)


def copies(volume):
    return list(volume.bricks[0].glob(".glusterfs/snaps/*"))


def free_mib(volume):
    volume.sync()
    space = os.statvfs(volume.bricks[0])
    return space.f_bavail * space.f_frsize / MIB


def describe(brick):
    found = {}
    for path in [brick, *brick.rglob("*")]:
        name = path.relative_to(brick)
        if name.parts[:1] == (".glusterfs",):
            continue
        st = path.lstat()
        keys = os.listxattr(path, follow_symlinks=False)
        xattrs = {key: os.getxattr(path, key, follow_symlinks=False) for key in keys}
        found[name] = [st.st_mode, st.st_uid, st.st_gid, st.st_nlink, st.st_mtime_ns, xattrs]
        if stat.S_ISREG(st.st_mode):
            found[name].append(hashlib.sha256(path.read_bytes()).digest())
        elif stat.S_ISLNK(st.st_mode):
            found[name].append(os.readlink(path))
    return found


def attributes_and_holes_survive(box, file_system):
    """Returns the MiB that the snapshot takes."""
    volume, mount = make(box, file_system, 320 + 2 * IMAGE_MIB)
    write_random(mount / "image", IMAGE_MIB)
    (mount / "dir").mkdir()
    with open(mount / "dir/sparse", "wb") as file:
        file.seek(50 * MIB + 17)
        file.write(b"data")
        file.truncate(100 * MIB)
    os.link(mount / "dir/sparse", mount / "link")
    os.symlink("/etc", mount / "dir/outside")
    os.mkfifo(mount / "dir/pipe")
    os.chown(mount / "link", 1000, 1000)
    os.setxattr(mount / "link", "system.posix_acl_access", ACL)
    os.setxattr(volume.bricks[0] / "link", "security.capability", struct.pack("<5I", 0x02000000, 1, 0, 0, 0))
    os.setxattr(mount / "dir", "system.posix_acl_default", ACL)
    os.chmod(mount / "link", 0o4750)
    os.utime(mount / "link", ns=(1, 1_000_000_002))
    os.chmod(mount / "dir", 0o2750)
    # A clean stop writes the cached times, and lets the file system free what it has preallocated.
    volume.stop()
    volume.start()
    before = free_mib(volume)
    create(volume)
    (copy,) = copies(volume)
    assert describe(copy) == describe(volume.bricks[0])
    assert (copy / "link").stat().st_blocks * 512 < MIB
    return before - free_mib(volume)


@timeout(600)
def test_a_snapshot_on_xfs_shares_the_data(box):
    assert attributes_and_holes_survive(box, "xfs") < 20


@timeout(600)
def test_a_snapshot_on_btrfs_shares_the_data(box):
    assert attributes_and_holes_survive(box, "btrfs") < 20


@timeout(600)
def test_a_snapshot_on_ext4_keeps_holes(box):
    assert attributes_and_holes_survive(box, "ext4") < IMAGE_MIB + 20


def writers_go_on(box, file_system):
    volume, mount = make(box, file_system, 400 + 3 * IMAGE_MIB + FILES // 16)
    for change in changes_during_a_snapshot(volume, mount, FILES, IMAGE_MIB):
        change()
    (copy,) = copies(volume)
    assert len(os.listdir(copy / "many")) + (copy / "aside").exists() == FILES


@timeout(1800)
def test_writers_go_on_during_a_snapshot_on_xfs(box):
    writers_go_on(box, "xfs")


@timeout(1800)
def test_writers_go_on_during_a_snapshot_on_btrfs(box):
    writers_go_on(box, "btrfs")


@timeout(1800)
def test_writers_go_on_during_a_snapshot_on_ext4(box):
    writers_go_on(box, "ext4")


@timeout(300)
def test_a_full_disk_fails_the_snapshot_and_no_write(box):
    volume, mount = make(box, "ext4", 160)
    write_random(mount / "image", int(free_mib(volume) * 0.55))
    before = free_mib(volume)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        created = pool.submit(create, volume, check=False)
        while not created.done():
            write_random(mount / "busy", int(before * 0.6))
    result = created.result()
    assert result.returncode != 0 and "space" in result.stdout + result.stderr, result
    wait_for("the removal of the copy", lambda: not copies(volume))
    (mount / "image").unlink()
    wait_for("the space of the image", lambda: free_mib(volume) > before)
    (mount / "busy").unlink()
    create(volume)
