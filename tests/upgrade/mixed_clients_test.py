"""Clients and bricks of the previous release beside current ones: internal requests and shards."""

import errno
import os
import shutil

from e2e.no_root_squash_test import ALICE, OPTIONS, fails, write
from e2e.shard_mounts_test import FRESH, data
from lib import kinds, rolling
from lib.case import expect_errno, timeout
from lib.pool import connected, probe
from lib.shell import wait_for
from lib.volume import Volume
from upgrade.previous import previous_release


def lose_directory(brick, name):
    gfid = os.getxattr(brick / name, "trusted.gfid").hex()
    for handle in (brick / ".glusterfs" / gfid[:2] / gfid[2:4]).glob(f"{gfid[:8]}-*"):
        handle.unlink()
    shutil.rmtree(brick / name)


def check_heal_of_a_directory(box, server, client, option):
    """A lookup restores a directory that one subvolume has lost, with its owner."""
    nodes = box.node(server), box.node(client)
    # Only the mounts on a node of the pool are trusted. An older node cannot join a newer pool.
    probe(*(reversed(nodes) if server is box.ours else nodes))
    wait_for("the pool", lambda: all(connected(node) == 1 for node in nodes))
    volume = Volume.create(nodes[0], bricks=2)
    first = volume.node.mount(volume.node, volume.name)
    (first / "directory").mkdir()
    os.chown(first / "directory", 0, ALICE.uid)
    (first / "file").write_text("old")
    first.unmount()
    volume.stop()
    lose_directory(next(brick for brick in volume.bricks
                        if "trusted.glusterfs.dht.mds" not in os.listxattr(brick / "directory")), "directory")
    volume.set(option, "on")
    volume.start()
    mount = nodes[1].mount(nodes[1], volume.name, OPTIONS if option == "features.read-only" else FRESH)
    os.listdir(mount / "directory")
    for brick in volume.bricks:
        assert ((brick / "directory").stat().st_uid, (brick / "directory").stat().st_gid) == (0, ALICE.uid)
    return mount


def test_a_previous_brick_does_not_squash_a_heal(box):
    check_heal_of_a_directory(box, previous_release(), box.ours, "server.root-squash")


def test_a_previous_client_heals_a_read_only_volume_but_cannot_write_to_it(box):
    mount = check_heal_of_a_directory(box, box.ours, previous_release(), "features.read-only")
    expect_errno(errno.EROFS, write, mount / "file")
    assert fails(os.mkdir, mount / "new")


def upgraded(box, kind, prepare):
    """Returns a volume on which `prepare(mount)` has run with the previous release."""
    node = box.node(previous_release())
    volume = kinds.create(node, kind)
    mounts = []

    def mount(directory=""):
        mounts.append(node.mount(node, f"{volume.name}/{directory}".rstrip("/"), FRESH))
        return mounts[-1]

    prepare(mount)
    for one in mounts:
        one.unmount()
    rolling.power_off([node])
    node.become(box.ours)
    node.start_glusterd()
    for index in range(len(volume.bricks)):
        wait_for("the brick", lambda index=index: volume.is_brick_up(index))
    return volume


@timeout(180)
def test_shards_that_were_created_in_a_subdirectory_stay_readable(box):
    def prepare(mount):
        (mount() / "a").mkdir()
        (mount("a") / "old").write_bytes(data(1))

    volume = upgraded(box, "sharded-distribute", prepare)
    node = volume.node
    whole, part = node.mount(node, volume.name, FRESH), node.mount(node, f"{volume.name}/a", FRESH)
    (whole / "outside").write_bytes(data(2))
    (whole / "a" / "removed").write_bytes(data(3))
    (whole / "a" / "removed").unlink()
    assert (whole / "a" / "old").read_bytes() == (part / "old").read_bytes() == data(1)
    assert os.listdir(whole / "a") == ["old"]
    part.unmount()
    shutil.rmtree(whole / "a")
    assert (node.mount(node, volume.name, FRESH) / "outside").read_bytes() == data(2)


@timeout(180)
def test_shards_that_a_second_directory_has_hidden_come_back(box):
    def prepare(mount):
        whole = mount()
        (whole / "a").mkdir()
        (whole / "a" / "hidden").write_bytes(data(1))
        part = mount("a")
        (part / "removed").write_bytes(data(2))
        (part / "removed").unlink()

    volume = upgraded(box, "sharded-distribute", prepare)
    node = volume.node
    assert (node.mount(node, f"{volume.name}/a", FRESH) / "hidden").read_bytes() == data(1)
    assert (node.mount(node, volume.name, FRESH) / "a" / "hidden").read_bytes() == data(1)


def test_a_previous_subdirectory_mount_finds_the_shards_in_the_root(box):
    volume = kinds.create(box.node(), "sharded-distribute")
    whole = volume.node.mount(volume.node, volume.name, FRESH)
    (whole / "a").mkdir()
    old = box.node(previous_release(), glusterd=False).mount(volume.node, f"{volume.name}/a", FRESH)
    (old / "first").write_bytes(data(1))
    (whole / "a" / "second").write_bytes(data(2))
    assert (whole / "a" / "first").read_bytes() == data(1) and (old / "second").read_bytes() == data(2)
    assert all((brick / ".shard").is_dir() for brick in volume.bricks)
