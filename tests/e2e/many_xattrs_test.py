"""Files whose xattr names approach or exceed what listxattr(2) can return (docs/guide/bricks.md)."""

import errno
import os
import signal

from e2e.bitrot_test import fresh_mount, pending_heals
from lib import rebalance
from lib.case import expect_errno, only_ashlar, timeout
from lib.disks import DiskVolume
from lib.shell import wait_for

NAMES = [f"user.{number:03}" + "x" * 240 for number in range(300)]


def start(box, form, file_system="xfs", options=()):
    volume = DiskVolume.on_disks(box.node(), form, file_system, options)
    only_ashlar(volume, "does not limit the names of xattrs")
    return volume, fresh_mount(volume)


def overfill(path):
    """As an earlier release allowed."""
    for name in NAMES:
        os.setxattr(path, name, name[5:8].encode())


def has_all(path):
    try:
        return all(os.getxattr(path, name) == name[5:8].encode() for name in NAMES)
    except OSError:
        return False


def test_neither_xattrs_nor_links_make_a_file_unlistable(box):
    volume, mount = start(box, "replica3", options=[("storage.build-pgfid", "on")])
    path = mount / "f"
    path.touch()
    for name in NAMES[:246]:
        os.setxattr(path, name, b"v")
    expect_errno(errno.ENOSPC, os.setxattr, path, NAMES[246], b"v")
    os.setxattr(path, NAMES[0], b"a longer value")
    for number in range(90):
        (mount / f"d{number}").mkdir()
        os.link(path, mount / f"d{number}/link")
    assert sorted(os.listxattr(path)) == NAMES[:246]
    for brick in volume.bricks:
        assert set(os.listxattr(brick / "f")) > set(NAMES[:246])
    wait_for("clean bricks", lambda: pending_heals(volume) == 0, poll_s=0.5)


def fall_behind(box, form, file_system):
    volume, mount = start(box, form, file_system)
    volume.kill_brick(signal.SIGTERM, index=2)
    (mount / "f").write_text("data")
    (mount / "d").mkdir()
    mount.unmount()
    for brick in volume.bricks[:2]:
        overfill(brick / "f")
        overfill(brick / "d")
    volume.restart_brick()
    return volume


def check_heal(box, form):
    volume = fall_behind(box, form, "xfs")
    wait_for("the heal", lambda: pending_heals(volume) == 0, timeout_s=90, poll_s=1)
    assert has_all(volume.bricks[2] / "f") and has_all(volume.bricks[2] / "d")
    mount = fresh_mount(volume)
    assert sorted(os.listdir(mount.path)) == ["d", "f"] and has_all(mount / "f")
    expect_errno(errno.E2BIG, os.listxattr, mount / "f")
    expect_errno(errno.ENOSPC, os.setxattr, mount / "f", "user.more", b"v")


@timeout(180)
def test_heal_copies_all_xattrs_of_a_replica(box):
    check_heal(box, "replica3")


@timeout(180)
def test_heal_copies_all_xattrs_of_a_fragment(box):
    check_heal(box, "disperse")


@timeout(180)
def test_where_they_cannot_be_listed_heal_waits_until_some_are_removed(box):
    volume = fall_behind(box, "replica3", "btrfs")
    behind = volume.bricks[2] / "f"
    wait_for("the heal of the data", lambda: behind.exists() and behind.read_text() == "data", timeout_s=60, poll_s=1)
    mount = fresh_mount(volume)
    assert pending_heals(volume) > 0 and has_all(mount / "f")
    for name in NAMES[200:]:
        os.removexattr(mount / "f", name)
        os.removexattr(mount / "d", name)
    volume.node.gluster("volume", "heal", volume.name)
    wait_for("the heal", lambda: pending_heals(volume) == 0, timeout_s=60, poll_s=1)
    assert set(os.listxattr(behind)) > set(NAMES[:200])


def migrate(box, file_system):
    """Removes a brick with overfull files. Returns the number of failures, and of those files."""
    volume, mount = start(box, "distribute", file_system)
    for number in range(16):
        (mount / f"f{number}").write_bytes(bytes(1000 if number % 2 else 2 << 20))
    mount.unmount()
    leaving = [path.name for path in volume.brick.glob("f*")]
    for name in leaving:
        overfill(volume.brick / name)
    words = ("remove-brick", volume.name, volume.brick_name(0))
    volume.node.gluster("volume", *words, "start")
    failures = int(rebalance.wait_until_done(volume, *words)["failures"])
    mount = fresh_mount(volume)
    assert all(has_all(mount / name) for name in leaving)
    return failures, len(leaving)


@timeout(180)
def test_rebalance_moves_all_xattrs(box):
    assert migrate(box, "xfs")[0] == 0


@timeout(180)
def test_rebalance_leaves_a_file_whose_xattrs_cannot_be_listed(box):
    failures, files = migrate(box, "btrfs")
    assert failures >= files
