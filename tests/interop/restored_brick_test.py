"""GlusterFS serves a brick that Ashlar has restored from a snapshot."""

from lib import trees
from lib.case import timeout


@timeout(300)
def test_they_serve_a_restored_brick(box):
    volume, mount = box.mounted_volume(server=box.ours)
    node = volume.node
    (mount / "dir").mkdir()
    (mount / "dir/file").write_bytes(b"old" * 100_000)
    (mount / "link").hardlink_to(mount / "dir/file")
    (mount / "symlink").symlink_to("dir/file")
    expected = trees.manifest(mount.path)
    node.gluster("snapshot", "create", "snap", volume.name, "no-timestamp")
    (mount / "link").write_bytes(b"new")
    (mount / "dir").rename(mount / "moved")
    mount.unmount()
    volume.stop()
    node.gluster("snapshot", "restore", "snap")
    volume.start()
    volume.stop()
    node.kill_glusterd()
    node.become(box.theirs)
    node.start_glusterd()
    volume.start()
    trees.assert_same(expected, trees.manifest(node.mount(node, volume.name).path))
