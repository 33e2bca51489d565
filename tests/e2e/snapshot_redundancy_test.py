"""A redundant volume takes, serves and restores snapshots although a brick or a node is lost."""

import os
import shutil
import subprocess

from e2e.snapshot_commands_test import refusal
from e2e.snapshot_crash_test import SNAPSHOTS, Writer, check_prefix
from lib.case import timeout
from lib.pool import PoolVolume, connected, kill_host, make_pool
from lib.rolling import healed
from lib.shell import wait_for
from lib.snapshots import copies, mount_snapshot, snapshot, take, wait_for_copies
from lib.trees import assert_same, make_tree, manifest
from lib.volume import Volume

USS = (("features.uss", "on"),)


def lose_brick(volume, index):
    volume.kill_brick(index=index)
    wait_for("the loss of the brick", lambda: not volume.is_brick_up(index))


def sync_tree(root):
    for path in root.rglob("*"):
        descriptor = os.open(path, os.O_RDONLY)
        os.fsync(descriptor)
        os.close(descriptor)


def fill(mount):
    (mount / "tree").mkdir()
    make_tree(mount / "tree", 20)
    (mount / "tree/large").write_bytes(os.urandom(3 << 20))
    sync_tree(mount.path)
    return manifest(mount.path)


def spoil(mount):
    """Makes the changes that the restore must undo, below the root and in it."""
    (mount / "tree/large").write_text("newer")
    (mount / "tree/newer").write_text("newer")
    (mount / "newer").mkdir()
    os.setxattr(mount.path, "user.newer", b"newer")
    sync_tree(mount.path)
    mount.unmount()


def check_refilled(volume, expected, other):
    """Checks a restored volume, and then again without the brick `other`, so that a refilled one is needed."""
    node = volume.node
    volume.start()
    mount = node.mount(node, volume.name)
    assert_same(expected, manifest(mount.path))
    mount.unmount()
    wait_for("the heal", lambda: healed(volume), timeout_s=120, poll_s=1)
    for brick in volume.bricks:
        assert not list(brick.glob("**/newer")) and "user.newer" not in os.listxattr(brick), brick
    lose_brick(volume, other)
    assert_same(expected, manifest(node.mount(node, volume.name).path))


def check_with_a_brick_down(box, form, bricks):
    node = box.node()
    volume = Volume.create(node, form=form.split(), bricks=bricks, options=USS)
    mount = node.mount(node, volume.name)
    lose_brick(volume, 0)
    expected = fill(mount)
    assert volume.brick_name(0) in snapshot(node, "create", "s", volume.name, "no-timestamp").stderr
    assert copies(volume.bricks[0]) == []
    snapshot(node, "activate", "s")
    wait_for(".snaps", (mount / ".snaps/s/tree").exists)
    assert_same(expected, manifest(mount / ".snaps/s"))
    assert "a clone needs all bricks" in refusal(node, "snapshot", "clone", "copy", "s")
    volume.start("force")
    wait_for("the heal", lambda: healed(volume), timeout_s=120, poll_s=1)
    spoil(mount)
    volume.stop()
    assert volume.brick_name(0) in snapshot(node, "restore", "s").stderr
    wait_for_copies(volume, 0)
    check_refilled(volume, expected, 1)


@timeout(400)
def test_a_distributed_replicated_volume_with_a_brick_down(box):
    check_with_a_brick_down(box, "replica 2", 4)


@timeout(400)
def test_an_arbiter_volume_with_a_brick_down(box):
    check_with_a_brick_down(box, "replica 3 arbiter 1", 3)


@timeout(400)
def test_a_dispersed_volume_with_a_brick_down(box):
    check_with_a_brick_down(box, "disperse 3 redundancy 1", 3)


def check_after_a_new_disk(box, form, is_in_place):
    node = box.node()
    volume = Volume.create(node, form=form.split(), bricks=3)
    mount = node.mount(node, volume.name)
    expected = fill(mount)
    take(volume, "s")
    lose_brick(volume, 2)
    old = volume.brick_name(2)
    if is_in_place:
        shutil.rmtree(volume.bricks[2])
    else:
        volume.bricks[2] = volume.bricks[2].with_name("new")
    verb = "reset-brick" if is_in_place else "replace-brick"
    done = node.gluster("volume", verb, volume.name, old, volume.brick_name(2), "commit", "force")
    assert "1 snapshot(s)" in done.stderr
    wait_for("the heal", lambda: (volume.bricks[2] / "tree/large").exists() and healed(volume), timeout_s=120, poll_s=1)
    spoil(mount)
    snapshot(node, "activate", "s")
    old_files = mount_snapshot(volume, "s")
    assert_same(expected, manifest(old_files.path))
    old_files.unmount()
    volume.stop()
    snapshot(node, "restore", "s")
    wait_for_copies(volume, 0)
    wait_for("the removal of the old copy", lambda: copies(volume.brick.with_name("brick3")) == [])
    check_refilled(volume, expected, 0)


@timeout(400)
def test_a_dispersed_volume_is_restored_after_replace_brick(box):
    check_after_a_new_disk(box, "disperse 3 redundancy 1", is_in_place=False)


@timeout(400)
def test_a_replicated_volume_is_restored_after_reset_brick(box):
    check_after_a_new_disk(box, "replica 3", is_in_place=True)


def check_consistency(box, form, is_lost_later=False):
    """Takes snapshots while clients write, and reads them without the first brick."""
    node = box.node()
    volume = Volume.create(node, form=form.split(), bricks=3)
    if not is_lost_later:
        lose_brick(volume, 0)
    mount = node.mount(node, volume.name)
    writers = [Writer(mount / name, pause_s=0) for name in "abc"]
    done = []
    try:
        for index in range(SNAPSHOTS):
            wait_for("more files", lambda index=index: all(one.error or one.count > index for one in writers))
            done.append([one.count for one in writers])
            take(volume, f"s{index}")
    finally:
        for one in writers:
            one.is_stopping = True
            one.join()
    assert [one.error for one in writers] == [None] * 3
    if is_lost_later:
        shutil.rmtree(volume.brick / ".glusterfs/snaps")
    for index, counts in enumerate(done):
        snapshot(node, "activate", f"s{index}")
        old = mount_snapshot(volume, f"s{index}")
        for name, least in zip("abc", counts):
            check_prefix(old / name, least)
        old.unmount()
        if not is_lost_later:
            wait_for("the end of the snapshot's self-heal daemon", lambda: len(node.pids("glusterfs")) == 2)
        snapshot(node, "deactivate", f"s{index}")


@timeout(900)
def test_snapshots_of_two_of_three_replicas_are_consistent(box):
    check_consistency(box, "replica 3")


@timeout(900)
def test_snapshots_of_two_of_three_fragments_are_consistent(box):
    check_consistency(box, "disperse 3 redundancy 1")


@timeout(900)
def test_snapshots_that_lose_a_fragment_later_are_consistent(box):
    check_consistency(box, "disperse 3 redundancy 1", is_lost_later=True)


@timeout(300)
def test_a_snapshot_is_refused_if_only_the_absent_brick_has_the_data(box):
    node = box.node()
    volume = Volume.create(node, form="replica 3 arbiter 1".split(), bricks=3,
                           options=[("cluster.self-heal-daemon", "off")])
    mount = node.mount(node, volume.name)
    (mount / "file").write_text("old")
    lose_brick(volume, 1)
    (mount / "file").write_text("only on the first brick")
    sync_tree(mount.path)
    mount.unmount()
    lose_brick(volume, 0)
    assert "is not running" in refusal(node, "snapshot", "create", "s", volume.name)
    volume.start("force")
    lose_brick(volume, 0)
    assert "needs heal" in refusal(node, "snapshot", "create", "s", volume.name)


@timeout(400)
def test_a_pool_without_the_node_that_a_client_has_mounted_from(box):
    nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes, "replica", "3")
    volume.set(*USS[0])
    absent, node = nodes[0], nodes[1]
    client = box.node(glusterd=False)
    mount = client.mount(absent, volume.name)
    fill(mount)
    take(volume, "before", activate=True)
    large = (mount / "tree/large").read_bytes()
    wait_for(".snaps", (mount / ".snaps/before/tree").exists)
    with open(mount / ".snaps/before/tree/large", "rb") as file:
        start = file.read(1000)
        kill_host(absent)
        assert start + file.read() == large
    wait_for("the loss", lambda: connected(node) == 1)

    volume.node = node
    (mount / "second").write_text("second")
    sync_tree(mount.path)
    expected = manifest(mount.path)
    wait_for("a snapshot", lambda: snapshot(node, "create", "s", "vol", "no-timestamp", check=False).returncode == 0)
    snapshot(node, "activate", "s")
    wait_for(".snaps", (mount / ".snaps/s/second").exists)
    assert_same(expected, manifest(mount / ".snaps/s"))
    assert subprocess.check_output(["ls", mount / ".snaps"], text=True).split() == ["before", "s"]

    # The node gets newer files, and then misses the restore as well.
    absent.start_glusterd()
    wait_for("the heal", lambda: (volume.brick / "second").exists() and healed(volume), timeout_s=120, poll_s=1)
    volume.wait_for_bricks(mount, 3)
    spoil(mount)
    kill_host(absent)
    wait_for("the loss", lambda: connected(node) == 1)
    volume.stop()
    assert "have yet to restore" in snapshot(node, "restore", "s").stderr
    node.gluster("volume", "start", volume.name)
    mount = client.mount(node, volume.name)
    assert (volume.brick / "tree/newer").exists()
    absent.start_glusterd()

    def is_refilled():
        assert not (mount / "tree/newer").exists()
        return not (volume.brick / "newer").exists() and (volume.brick / "second").exists() and healed(volume)

    wait_for("the heal", is_refilled, timeout_s=120, poll_s=0.5)
    assert_same(expected, manifest(mount.path))
    assert (volume.brick / "tree/large").read_bytes() == large and not (volume.brick / "tree/newer").exists()


@timeout(200)
def test_a_listing_in_a_snapshot_continues_on_another_node(box):
    nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes, "replica", "3", kind="ext4")  # each disk lists in another order
    volume.set(*USS[0])
    mount = box.node(glusterd=False).mount(nodes[0], volume.name)
    names = [f"{number:0200}" for number in range(1000)]
    for name in names:
        (mount / name).touch()
    take(volume, "before", activate=True)
    wait_for(".snaps", (mount / ".snaps/before").exists)
    with os.scandir(mount / ".snaps/before") as listing:
        seen = [next(listing).name]
        kill_host(nodes[0])
        seen += [entry.name for entry in listing]
    assert sorted(seen) == names
