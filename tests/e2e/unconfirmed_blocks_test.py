"""With default options, no crash and no late computation of checksums turns damage into good data."""

import errno
import os
import random

from lib import kinds
from lib.bitrot import BLOCK, bitrot, enable, flip, scrub, total
from lib.case import expect_errno, only_ashlar, quick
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
    volume.kill_brick()
    intact = damage(volume.brick)
    volume.restart_brick()
    assert_reads(mount_reading(volume, 0), files)
    wait_for_repair(intact)


def test_a_block_in_doubt_waits_for_the_replica_that_could_decide(box):
    volume = create(box, "arbiter")
    files = fill(volume)
    volume.kill_brick()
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
    volume.restart_brick()
    wait_for_repair({brick / "large": files["large"] for brick in volume.bricks[:2]})
    assert_reads(mount_reading(volume, 1), files)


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
