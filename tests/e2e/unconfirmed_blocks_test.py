"""With default options, no crash and no late computation of checksums turns damage into good data."""

import errno
import os
import random

from lib import kinds
from lib.bitrot import BLOCK, bitrot, enable, flip, scrub, total
from lib.case import expect_errno, only_ashlar, quick, timeout
from lib.clones import clone
from lib.disks import DiskVolume
from lib.kinds import for_kinds
from lib.shell import wait_for

SIZES = {"one block": 3000, "folded": 30_000, "large": 400 * BLOCK + 5}


def create(box, kind, options=()):
    volume = kinds.create(box.node(), kind, [("cluster.brick-restart", "off"), *options])
    only_ashlar(volume, "has no block checksums")
    return volume


def fill(volume):
    """Returns the content of each file."""
    mount = volume.node.mount(volume.node, volume.name)
    files = {name: random.randbytes(size) for name, size in SIZES.items()}
    for name, data in files.items():
        (mount / name).write_bytes(data)
    mount.unmount()
    return files


def damage(brick):
    """Changes a byte near the end of each file, and returns what the brick had."""
    intact = {brick / name: (brick / name).read_bytes() for name in SIZES}
    for path, data in intact.items():
        flip(path, len(data) * 9 // 10)
    return intact


def kill_during_changes(volume):
    """Kills the first brick, and removes from each file's stamp the flag which says that no change was in progress."""
    volume.kill_brick()
    for path in map(volume.brick.joinpath, SIZES):
        record = bytearray(os.getxattr(path, "trusted.glusterfs.sums.stime"))
        record[8] &= ~1
        os.setxattr(path, "trusted.glusterfs.sums.stime", record)


def mount_reading(volume, index):
    return volume.node.mount(volume.node, volume.name, f"xlator-option=*-replicate-*.read-subvolume-index={index}")


def assert_reads(mount, files):
    for name, data in files.items():
        assert (mount / name).read_bytes() == data, name


def wait_for_repair(intact):
    wait_for("the repair", lambda: all(path.read_bytes() == data for path, data in intact.items()), timeout_s=60)


@quick
def test_a_new_volume_repairs_damage_that_precedes_a_kill(box):
    a_killed_brick_does_not_accept_damage(box, "replica3")


@for_kinds("replica2", "arbiter", "disperse", "disperse6")
def a_killed_brick_does_not_accept_damage(box, kind):
    volume = create(box, kind)
    files = fill(volume)
    kill_during_changes(volume)
    intact = damage(volume.brick)
    volume.restart_brick()
    assert_reads(mount_reading(volume, 0), files)
    wait_for_repair(intact)


def test_a_block_in_doubt_waits_for_the_replica_that_could_decide(box):
    volume = create(box, "arbiter")
    files = fill(volume)
    kill_during_changes(volume)
    intact = damage(volume.brick)
    volume.set("cluster.self-heal-daemon", "off")
    volume.restart_brick()
    volume.kill_brick(index=1)
    mount = mount_reading(volume, 0)
    for name in files:
        expect_errno(errno.EIO, (mount / name).read_bytes)
    volume.set("cluster.self-heal-daemon", "on")
    volume.restart_brick()
    wait_for_repair(intact)
    assert_reads(mount_reading(volume, 0), files)


@for_kinds("replica2", "arbiter")
def a_stale_replica_supplies_the_blocks_that_have_not_changed(box, kind):
    volume = create(box, kind)
    files = fill(volume)
    mount = mount_reading(volume, 0)
    volume.kill_brick(index=1)
    files["large"] = b"new" + files["large"][3:]
    with open(mount / "large", "r+b") as file:
        file.write(b"new")
    flip(volume.brick / "large", 200 * BLOCK)
    volume.kill_brick()  # the checksums must outlast this
    volume.restart_brick()
    wait_for_repair({brick / "large": files["large"] for brick in volume.bricks[:2]})
    assert_reads(mount_reading(volume, 1), files)


def test_a_killed_brick_serves_no_damage_while_no_fragment_is_to_spare(box):
    volume = create(box, "disperse", [("cluster.disperse-self-heal-daemon", "disable")])
    files = fill(volume)
    volume.kill_brick()
    intact = damage(volume.brick)
    volume.restart_brick()
    volume.kill_brick(index=1)
    mount = mount_reading(volume, 0)
    for name in files:
        expect_errno(errno.EIO, (mount / name).read_bytes)
    volume.node.gluster("volume", "heal", volume.name, "enable")
    volume.restart_brick()
    wait_for_repair(intact)
    assert_reads(mount_reading(volume, 0), files)


def test_a_killed_brick_does_not_spread_a_surplus(box):
    volume = create(box, "replica3")
    files = fill(volume)
    volume.kill_brick()
    for name in files:
        with open(volume.brick / name, "ab") as file:
            file.write(b"x" * 5000)
    volume.restart_brick()
    assert_reads(mount_reading(volume, 0), files)
    wait_for_repair({brick / name: data for brick in volume.bricks for name, data in files.items()})


def use_before_the_comparison(volume, action):
    """The file "large" has damage from before its checksums. On a large brick, the comparison takes hours."""
    volume.node.gluster("volume", "heal", volume.name, "disable")
    bitrot(volume, "disable")
    data = fill(volume)["large"]
    flip(volume.brick / "large", 20 * BLOCK)
    enable(volume)
    action(mount_reading(volume, 0), data)
    volume.node.gluster("volume", "heal", volume.name, "enable")
    return data


def test_a_small_write_does_not_encode_old_damage_again(box):
    def rewrite_one_byte(mount, data):
        last = 4 * (20 * BLOCK + 512) - 1  # of the damaged stripe
        with open(mount / "large", "r+b", buffering=0) as file:
            os.pwrite(file.fileno(), data[last:last + 1], last)

    volume = create(box, "disperse6")
    data = use_before_the_comparison(volume, rewrite_one_byte)
    wait_for("the right data", lambda: (mount_reading(volume, 0) / "large").read_bytes() == data, poll_s=2)


def test_a_tie_is_an_error_in_a_clone_too(box):
    volume = create(box, "replica2")
    data = use_before_the_comparison(volume, lambda mount, _: clone(mount, mount / "large", mount / "copy"))
    wait_for("the comparison", lambda: total(volume, "errorCount") == 4, timeout_s=60, poll_s=0.5)
    expect_errno(errno.EIO, (mount_reading(volume, 0) / "copy").read_bytes)
    assert (volume.bricks[1] / "copy").read_bytes() == data


@for_kinds("replica3", "disperse6")
def computed_checksums_yield_to_the_majority(box, kind):
    volume = create(box, kind)
    bitrot(volume, "disable")
    files = fill(volume)
    intact = damage(volume.brick)
    enable(volume)
    wait_for_repair(intact)
    assert_reads(mount_reading(volume, 0), files)
    kept = list((volume.brick / ".glusterfs/checksums/outvoted").iterdir())
    assert len(kept) == len(files) and all(path.read_bytes().strip(b"\0") for path in kept)
    scrub(volume)
    assert total(volume, "errorCount") == 0


@for_kinds("replica2", "arbiter", "disperse")
def a_tie_of_computed_checksums_is_an_error(box, kind):
    volume = create(box, kind)
    bitrot(volume, "disable")
    files = fill(volume)
    intact = damage(volume.bricks[1])
    before = {path: path.read_bytes() for brick in volume.bricks for path in map(brick.joinpath, files)}
    enable(volume)
    wait_for("the comparison", lambda: total(volume, "errorCount") >= 2 * len(files), timeout_s=60, poll_s=0.5)
    mount = mount_reading(volume, 1)
    for name in files:
        expect_errno(errno.EIO, (mount / name).read_bytes)
    with open(mount / "large", "rb", buffering=0) as file:
        assert os.pread(file.fileno(), BLOCK, 0) == files["large"][:BLOCK]
    assert all(path.read_bytes() == data for path, data in before.items()), intact.keys()
    for name, data in files.items():
        (mount / name).write_bytes(data)
    assert_reads(mount_reading(volume, 1), files)


def check_synced_file_after_a_power_loss(box, form):
    volume = DiskVolume.on_disks(box.node(), form, options=[("cluster.brick-restart", "off")])
    only_ashlar(volume, "has no block checksums")
    mount = volume.node.mount(volume.node, volume.name)
    files = {name: random.randbytes(100 * BLOCK) for name in ("flipped", "zeroed")}
    for name, data in files.items():
        with open(mount / name, "wb", buffering=0) as file:
            file.write(data)
            os.fsync(file.fileno())
    every_brick = range(len(volume.bricks))
    volume.lose_power(*every_brick)
    mount.abandon()
    volume.disks[0].mount()
    flip(volume.brick / "flipped", 20 * BLOCK)
    with open(volume.brick / "zeroed", "r+b") as file:
        os.pwrite(file.fileno(), bytes(BLOCK), 20 * BLOCK)
    volume.disks[0].unmount()
    volume.restore_power(*every_brick)
    assert_reads(volume.node.mount(volume.node, volume.name), files)
    volume.wait_until_healed()
    assert_reads(volume.node.mount(volume.node, volume.name), files)


@timeout(200)
def test_a_synced_file_keeps_its_checksums_through_a_power_loss_beside_an_arbiter(box):
    check_synced_file_after_a_power_loss(box, "arbiter")


@timeout(200)
def test_a_synced_file_keeps_its_checksums_through_a_power_loss_of_all_fragments(box):
    check_synced_file_after_a_power_loss(box, "disperse")
