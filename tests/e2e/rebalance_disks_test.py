"""Rebalance and remove-brick on real file systems that lose power, fail write-back, or have bad sectors."""

import errno
import os
import random
import stat

from lib.case import expect_errno, timeout
from lib.disks import SHARDS, DiskVolume
from lib.rebalance import data_files, wait_until_done
from lib.trees import assert_same, manifest

MARKER = b"THIS-SECTOR-GOES-BAD"
LIMIT = timeout(400)


def fill(mount):
    """Makes enough objects of every type that some of each have to move, and returns their manifest."""
    rng = random.Random(1)
    for number in range(8):
        folder = mount / f"d{number % 2}" / f"e{number}"
        (folder / "empty-directory").mkdir(parents=True)
        (folder / "large").write_bytes(rng.randbytes(5 << 20))
        (folder / "small").write_bytes(rng.randbytes(3000))
        (folder / "empty").touch()
        (folder / "linked").write_text(f"two names {number}")
        os.link(folder / "linked", mount / f"second-name-{number}")
        (folder / "symlink").symlink_to(f"target {number}")
        os.mkfifo(folder / "fifo", 0o640)
        os.mknod(folder / "device", 0o660 | stat.S_IFCHR, os.makedev(1, 3))
        for name in ("large", "small", "empty", "empty-directory"):
            os.setxattr(folder / name, "user.note", name.encode())
            (folder / name).chmod(0o750)
        for name in ("large", "small", "symlink", "fifo"):
            os.lchown(folder / name, 1234, 2345)
    return manifest(mount.path)


def filled_volume(box, form, file_system, options=()):
    volume = DiskVolume.on_disks(box.node(), form, file_system, options)
    mount = volume.node.mount(volume.node, volume.name)
    expected = fill(mount)
    # A dispersed file returns to the state that a client has synced, even if its fragments are on disk.
    for path in mount.path.rglob("*"):
        if path.is_file():
            with open(path, "rb") as file:
                os.fsync(file.fileno())
    mount.unmount()
    volume.sync()
    return volume, expected


def rebalance(volume):
    volume.node.gluster("volume", "rebalance", volume.name, "start", "force")
    return wait_until_done(volume, "rebalance", volume.name)


def drain(volume, indexes):
    """Runs `remove-brick start` to its end. Returns its report and the words of the command."""
    words = ["remove-brick", volume.name, *map(volume.brick_name, indexes)]
    volume.node.gluster("volume", *words, "start")
    return wait_until_done(volume, *words), words


def assert_succeeded(done):
    assert (done["statusStr"], done["failures"]) == ("completed", "0") and int(done["files"]) > 0, done


def check_power_loss_after_rebalance(box, form, file_system, options=()):
    """The new bricks lose power, and then the old ones, which may bring sources back."""
    volume, expected = filled_volume(box, form, file_system, options)
    count = len(volume.bricks)
    volume.add_disks(count)
    assert_succeeded(rebalance(volume))
    volume.lose_power(*range(count, 2 * count))
    volume.restore_power(*range(count, 2 * count))
    mount = volume.node.mount(volume.node, volume.name)
    assert_same(expected, manifest(mount.path))
    moved = [name for name in data_files(volume.bricks[count]) if name.endswith(("large", "small"))]
    for name in moved:
        with open(mount / name, "r+b", buffering=0) as file:
            file.write(b"changed since")
            os.fsync(file.fileno())
    expected = manifest(mount.path)
    mount.unmount()
    volume.lose_power(*range(count))
    volume.restore_power(*range(count))
    assert_same(expected, manifest(volume.node.mount(volume.node, volume.name).path))
    assert moved and not set(moved) & data_files(volume.bricks[0]).keys()


def check_power_loss_after_remove_brick(box, form, file_system, options=()):
    volume, expected = filled_volume(box, form, file_system, options)
    old = range(len(volume.bricks))
    volume.add_disks(len(old))
    new = range(len(old), len(volume.bricks))
    done, words = drain(volume, old)
    assert_succeeded(done)
    volume.node.gluster("volume", *words, "commit")
    volume.lose_power(*new)
    volume.restore_power(*new)
    assert_same(expected, manifest(volume.node.mount(volume.node, volume.name).path))


@LIMIT
def test_power_loss_after_rebalance_on_xfs(box):
    check_power_loss_after_rebalance(box, "single", "xfs")


@LIMIT
def test_power_loss_after_rebalance_on_ext4(box):
    check_power_loss_after_rebalance(box, "single", "ext4")


@LIMIT
def test_power_loss_after_rebalance_on_btrfs(box):
    check_power_loss_after_rebalance(box, "single", "btrfs")


@LIMIT
def test_power_loss_after_rebalance_of_replicas(box):
    check_power_loss_after_rebalance(box, "replica3", "xfs")


@LIMIT
def test_power_loss_after_rebalance_of_fragments(box):
    check_power_loss_after_rebalance(box, "disperse", "ext4")


@LIMIT
def test_power_loss_after_remove_brick_on_xfs(box):
    check_power_loss_after_remove_brick(box, "single", "xfs")


@LIMIT
def test_power_loss_after_remove_brick_of_shards_on_ext4(box):
    check_power_loss_after_remove_brick(box, "single", "ext4", SHARDS)


@LIMIT
def test_power_loss_after_remove_brick_on_btrfs(box):
    check_power_loss_after_remove_brick(box, "single", "btrfs")


@LIMIT
def test_power_loss_after_remove_brick_of_stripes(box):
    check_power_loss_after_remove_brick(box, "stripe", "xfs")


def damaged_volume(box, form):
    """A volume with new bricks, whose old files each have an unreadable sector, and the names of these."""
    volume = DiskVolume.on_disks(box.node(), form, "btrfs")
    mount = volume.node.mount(volume.node, volume.name)
    rng = random.Random(2)
    names = [f"f{number}" for number in range(16)]
    for number, name in enumerate(names):
        (mount / name).write_bytes(rng.randbytes(1200 << 10) + MARKER + rng.randbytes((1 + number % 2 * 4) << 20))
    mount.unmount()
    assert sum(disk.damage(MARKER) for disk in volume.disks) >= len(names)
    volume.add_disks(len(volume.bricks))
    return volume, names


def assert_unreadable_and_in_place(volume, names):
    assert set(data_files(volume.bricks[0])) == set(names)
    mount = volume.node.mount(volume.node, volume.name)
    for name in names:
        expect_errno(errno.EIO, (mount / name).read_bytes)


def assert_commit_is_refused(volume, done, words):
    assert done["statusStr"] == "failed" or int(done["failures"]) > 0, done
    refusal = volume.node.gluster("volume", *words, "commit", check=False)
    assert refusal.returncode != 0 and "start' again" in refusal.stderr and "force" not in refusal.stderr, refusal


@LIMIT
def test_rebalance_leaves_files_with_bad_sectors(box):
    volume, names = damaged_volume(box, "single")
    done = rebalance(volume)
    assert int(done["failures"]) > 0 and done["files"] == "0", done
    assert_unreadable_and_in_place(volume, names)


@LIMIT
def test_stripes_with_bad_sectors_are_not_removed(box):
    volume, names = damaged_volume(box, "stripe")
    assert_commit_is_refused(volume, *drain(volume, [0, 1]))
    assert_unreadable_and_in_place(volume, names)


@LIMIT
def test_a_brick_is_not_removed_when_the_target_fails_write_back(box):
    volume, expected = filled_volume(box, "single", "xfs")
    volume.add_disks(1)
    volume.sync()
    volume.disks[1].fail_writeback()
    done, words = drain(volume, [0])
    assert done["skipped"] == "0", done
    assert_commit_is_refused(volume, done, words)
    volume.lose_power(1)
    volume.disks[1].restore_writeback()
    volume.restore_power(1)
    assert_same(expected, manifest(volume.node.mount(volume.node, volume.name).path))
