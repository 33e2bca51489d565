"""The names in the root of a volume that belong to the filesystem itself."""

import errno
import os
import uuid

from lib.case import expect_errno
from lib.disks import FORMS
from lib.pool import PoolVolume, make_pool
from lib.recycle import BIN, listed
from lib.users import ROOT, User

ALICE = User(1000)
CLOSED_TO_ALL = (BIN, ".georep", ".landfill", ".glusterfs-x", ".glusterfs-anonymous-inode-1")
OPEN_TO_ROOT = (".shard", ".trashcan")


def test_no_fop_takes_a_reserved_name(box):
    for form in ("distribute", "disperse"):
        words, count = FORMS[form]
        _, mount = box.mounted_volume(form=words, bricks=count)
        mount.path.chmod(0o777)
        with ALICE.acting():
            (mount / "file").write_text("data")
            (mount / "directory").mkdir()
        for user, names in ((ALICE, CLOSED_TO_ALL + OPEN_TO_ROOT), (ROOT, CLOSED_TO_ALL)):
            for name in names:
                with user.acting():
                    for make in (os.mkdir, os.mkfifo, lambda path: open(path, "w")):
                        expect_errno(errno.EPERM, make, mount / name)
                    for give_name in (os.symlink, os.link, os.rename):
                        expect_errno(errno.EPERM, give_name, mount / "file", mount / name)
                    expect_errno(errno.EPERM, os.rename, mount / "directory", mount / name)
        assert sorted(os.listdir(mount.path)) == ["directory", "file"]
        assert (mount / "file").read_text() == "data" and (mount / "file").stat().st_nlink == 1
        with ALICE.acting():
            for name in CLOSED_TO_ALL + OPEN_TO_ROOT:
                (mount / "directory" / name).mkdir()


def test_a_feature_needs_its_name_and_existing_data_stays_accessible(box):
    nodes = make_pool(box, 2)
    volume = PoolVolume.across(nodes)
    mount = nodes[0].mount(nodes[0], volume.name)
    gfid = uuid.uuid4().bytes
    for brick in volume.bricks:  # as an earlier release has allowed
        (brick / BIN).mkdir()
        os.setxattr(brick / BIN, "trusted.gfid", gfid)
    (mount / BIN / "mine").write_text("data")
    for name in OPEN_TO_ROOT:
        (mount / name).write_text("root's file")  # which only one of the nodes has
    settings = {
        BIN: ("features.recycle-days", "7"),
        ".shard": ("features.shard", "on"),
        ".trashcan": ("features.trash", "on"),
    }
    for name, setting in settings.items():
        for node in nodes:
            refused = node.gluster("volume", "set", volume.name, *setting, check=False)
            assert refused.returncode != 0 and f"needs the name /{name}" in refused.stderr, refused
    for name in settings:
        (mount / name).rename(mount / f"old{name}")
    for setting in settings.values():
        volume.set(*setting)
    mount = nodes[0].mount(nodes[0], volume.name)
    assert (mount / f"old{BIN}/mine").read_text() == "data"
    (mount / f"old{BIN}/mine").unlink()
    assert listed(mount) == [f"/old{BIN}/mine"]


def test_nothing_is_deleted_while_a_users_directory_has_the_name_of_the_bin(box):
    volume, mount = box.mounted_volume()
    (mount / "file").write_text("data")
    mount.unmount()
    volume.stop()
    volume.set("features.recycle-days", "7")
    (volume.brick / BIN).mkdir()
    os.setxattr(volume.brick / BIN, "trusted.gfid", uuid.uuid4().bytes)
    volume.start()
    mount = volume.node.mount(volume.node, volume.name)
    assert sorted(os.listdir(mount.path)) == [BIN, "file"]
    expect_errno(errno.EPERM, (mount / "file").unlink)
    (mount / BIN).rename(mount / "renamed")
    (mount / "file").unlink()
    assert listed(mount) == ["/file"]
