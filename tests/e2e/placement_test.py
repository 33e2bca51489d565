"""Placing files other than by a rebalance: the xattr commands of distribute, and cluster.nufa."""

import errno
import os
import threading

from lib.case import as_user, expect_errno, timeout
from lib.pool import PoolVolume, make_pool
from lib.shell import wait_for

FIX_LAYOUT, MIGRATE = "distribute.fix.layout", "trusted.distribute.migrate-data"
NAMES = [f"file{number}" for number in range(16)]


def files_on(folder):
    """The names with data, as opposed to linkto files."""
    return {path.name for path in folder.glob("file*") if path.stat().st_size > 0}


def test_one_directory_is_rebalanced_through_a_mount(box):
    volume, mount = box.mounted_volume(form=("replica", "2"), bricks=2)
    folder = mount / "above/folder"
    folder.mkdir(parents=True)
    folder.chmod(0o777)
    for name in NAMES:
        (folder / name).write_text(name)
    added = [volume.brick.parent / name for name in ("new1", "new2")]
    volume.node.gluster("volume", "add-brick", "vol", *(f"{volume.node.address}:{path}" for path in added), "force")
    volume.wait_for_bricks(mount, 4)
    other = volume.node.mount(volume.node, volume.name) / "above/folder"
    as_user(1000, lambda: expect_errno(errno.EPERM, os.setxattr, folder, FIX_LAYOUT, b"yes"))
    expect_errno(errno.ENOTDIR, os.setxattr, folder / NAMES[0], FIX_LAYOUT, b"yes")
    expect_errno(errno.EISDIR, os.setxattr, folder, MIGRATE, b"force")
    os.setxattr(folder, FIX_LAYOUT, b"yes")
    assert not files_on(added[0] / "above/folder")
    assert [(other / name).read_text() for name in NAMES] == NAMES

    # Each file is open on both mounts while it migrates, and the other mount appends to it.
    moved = set()
    for name in NAMES:
        with open(folder / name, "ab", buffering=0) as own, open(other / name, "ab", buffering=0) as foreign:
            writer = threading.Thread(target=lambda: [(foreign.write(b"+"), os.fsync(foreign)) for _ in range(5)])
            writer.start()
            try:
                os.setxattr(folder / name, MIGRATE, b"force")
                moved.add(name)
            except FileExistsError:
                pass
            writer.join()
            own.write(b"!")
        expect_errno(errno.EEXIST, os.setxattr, folder / name, MIGRATE, b"force")
        assert (other / name).read_text() == name + "+++++!"
    assert moved and files_on(added[0] / "above/folder") == files_on(added[1] / "above/folder") == moved
    assert files_on(volume.brick / "above/folder") == set(NAMES) - moved


@timeout(180)
def test_nufa_creates_files_on_the_local_brick(box):
    nodes = make_pool(box, 2)
    volume = PoolVolume.across(nodes)
    volume.set("cluster.nufa", "on")
    mounts = [node.mount(nodes[0], volume.name) for node in nodes]
    for index, mount in enumerate(mounts):
        (mount / str(index)).mkdir()
        for name in NAMES:
            (mount / str(index) / name).write_text(name)
        assert files_on(volume.bricks[index] / str(index)) == set(NAMES)
        assert [(mounts[1 - index] / str(index) / name).read_text() for name in NAMES] == NAMES

    nodes[0].gluster("volume", "rebalance", volume.name, "start", "force")
    status = ("volume", "rebalance", volume.name, "status")
    wait_for("the rebalance", lambda: "in progress" not in nodes[0].gluster(*status).stdout)
    assert files_on(volume.bricks[1] / "0") and files_on(volume.bricks[0] / "0")

    volume.set("cluster.local-volume-name", "vol-client-1")
    mount = nodes[0].mount(nodes[0], volume.name)
    for name in NAMES:
        (mount / name).write_text(name)
    assert files_on(volume.bricks[1]) == set(NAMES)
