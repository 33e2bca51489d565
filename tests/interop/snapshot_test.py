"""GlusterFS's client mounts a snapshot, and GlusterFS serves bricks that were restored from one."""

import os

from interop.bitrot_test import switch
from lib.case import timeout
from lib.snapshots import mount_snapshot, snapshot, take
from lib.trees import assert_same, make_tree, manifest
from lib.volume import Volume


@timeout(240)
def test_glusterfs_reads_a_snapshot_and_serves_restored_bricks(box):
    node = box.node(box.ours)
    volume = Volume.create(node, form=("replica", "2"), bricks=2)
    mount = node.mount(node, volume.name)
    make_tree(mount.path, 20)
    os.sync()
    expected = manifest(mount.path)
    take(volume, "s", activate=True)
    take(volume, "left-behind")
    (mount / "later").write_text("later")
    mount.unmount()
    theirs = mount_snapshot(volume, "s", box.node(box.theirs, glusterd=False))
    assert_same(expected, manifest(theirs.path))
    theirs.unmount()
    volume.stop()
    snapshot(node, "restore", "s")
    volume.start()
    assert_same(expected, manifest(switch(volume, box.theirs).path))
