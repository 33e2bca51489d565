"""No file is stored with less redundancy than its class has (docs/guide/storage-classes.md)."""

import errno
import os
import struct

from lib import classes, rebalance
from lib.case import expect_errno
from lib.classes import DISPERSE3, add_class, class_of, classes_on_bricks, command
from lib.disks import SHARDS
from lib.kinds import for_kinds
from lib.shell import run, wait_for
from lib.volume import Volume

MIB = 1 << 20
REPLICA2, PLAIN = ("replica", "2"), ("replica", "1")
NAMES = [f"file{number}" for number in range(20)]


def mount(volume):
    return volume.node.mount(volume.node, volume.name)


def fill(store, left_mib):
    space = os.statvfs(store)
    run(["fallocate", "-l", str(space.f_bavail * space.f_frsize - left_mib * MIB), store / "filler"])


def make_files(directory):
    for name in NAMES:
        (directory / name).write_text(name)


def remove(volume, indexes):
    leaving = [volume.brick_name(index) for index in indexes]
    volume.node.gluster("volume", "remove-brick", "vol", *leaving, "start")
    rebalance.wait_until_done(volume, "remove-brick", "vol", *leaving)
    volume.node.gluster("volume", "remove-brick", "vol", *leaving, "commit")


def test_a_full_class_overflows_only_to_enough_redundancy(box):
    store = box.new_store(size_mib=400, kind="xfs")
    volume = Volume.create(box.node(), store=store, form=REPLICA2, bricks=2)
    roomy = box.new_store()
    add_class(volume, "scratch", 1, PLAIN, roomy)
    fill(store, 20)
    top = mount(volume)
    make_files(top)
    assert set(classes_on_bricks(volume).values()) == {"default"}
    assert "no other class has enough redundancy" in volume.node.gluster("health", check=False).stdout

    def grow():
        with open(top / "large", "wb") as file:
            file.write(bytes(30 * MIB))
            os.fsync(file.fileno())
    expect_errno(errno.ENOSPC, grow)
    assert class_of(top / "large") == "default"
    (top / "large").unlink()

    add_class(volume, "cold", 3, DISPERSE3, roomy)
    top = mount(volume)
    (top / "later").write_text("x")
    assert class_of(top / "later") == "cold"


@for_kinds("full", "deleted")
def remove_brick_keeps_the_redundancy_of_files(box, kind):
    store = box.new_store(size_mib=400, kind="xfs")
    volume = Volume.create(box.node(), store=store, form=REPLICA2, bricks=2, options=[("features.recycle-days", "1")])
    roomy = box.new_store()
    add_class(volume, "scratch", 1, PLAIN, roomy)
    old = add_class(volume, "old", 2, REPLICA2, roomy)
    top = mount(volume)
    (top / "dir").mkdir()
    command(volume, "set", "/dir", "old")
    make_files(top / "dir")
    command(volume, "unset", "/dir")
    if kind == "full":
        fill(store, 20)
    else:
        for name in NAMES:
            (top / "dir" / name).unlink()

    remove(volume, old)
    assert rebalance.data_files(volume.bricks[2]) == {}
    assert len(rebalance.data_files(volume.brick)) == len(NAMES)


def test_a_root_without_a_class_has_the_most_redundant_ones(box):
    volume = Volume.create(box.node(), form=REPLICA2, bricks=2)
    add_class(volume, "scratch", 1, PLAIN)
    make_files(mount(volume))
    replicas = [volume.brick_name(0), volume.brick_name(1)]
    command(volume, "label", "hdd", *replicas)
    assert classes.run(volume)["files"] == 0
    assert class_of(mount(volume).path) == "hdd"

    refused = volume.node.gluster("volume", "remove-brick", "vol", *replicas, "start", check=False)
    assert "less redundancy" in refused.stderr and "set / CLASS" in refused.stderr
    command(volume, "set", "/", "scratch")
    remove(volume, (0, 1))
    assert sorted(rebalance.data_files(volume.bricks[2])) == sorted(NAMES)


def test_a_directory_that_an_older_client_has_spread_over_all_classes(box):
    volume = Volume.create(box.node(), form=REPLICA2, bricks=2)
    add_class(volume, "scratch", 1, PLAIN)
    (mount(volume) / "spread").mkdir()
    lower, upper = (0, (1 << 31) - 1), (1 << 31, (1 << 32) - 1)
    for brick, bounds in zip(volume.bricks, (lower, lower, upper)):
        os.setxattr(brick / "spread", "trusted.glusterfs.dht", struct.pack(">4I", 1, 0, *bounds))
    spread = mount(volume) / "spread"
    assert class_of(spread) == "default,scratch"

    make_files(spread)
    (spread / "below").mkdir()
    for name in NAMES:
        (spread / f"link to {name}").symlink_to(name)
    assert class_of(spread / "below") == "default"
    assert rebalance.data_files(volume.bricks[2]) == {}
    other = mount(volume) / "spread"
    assert [(other / f"link to {name}").read_text() for name in NAMES] == NAMES


def test_shards_hash_to_the_most_redundant_class(box):
    """Older clients create each shard on its hashed subvolume, whatever the class of its file is."""
    volume = Volume.create(box.node(), options=SHARDS)
    add_class(volume, "safe", 2, REPLICA2)
    top = mount(volume)
    (top / "large").write_bytes(bytes(9 * MIB))
    wait_for("the shards", lambda: len(classes_on_bricks(volume)) == 3)
    assert set(classes_on_bricks(volume).values()) == {"default"}
    ranges = [os.getxattr(brick / ".shard", "trusted.glusterfs.dht")[8:] for brick in volume.bricks]
    assert [bounds != bytes(8) for bounds in ranges] == [False, True, True]
