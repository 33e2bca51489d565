"""The names in the root of a volume that belong to the filesystem itself."""

import errno
import os
import uuid

from lib import quota, rebalance
from lib.case import expect_errno, timeout
from lib.disks import FORMS
from lib.georep import Session, gluster
from lib.pool import PoolVolume, make_pool
from lib.recycle import BIN, listed
from lib.snapshots import mount_snapshot, take
from lib.users import ROOT, User

ALICE = User(1000)
CLOSED_TO_ALL = (BIN, ".georep", ".landfill", ".glusterfs-x", ".glusterfs-anonymous-inode-1")
OPEN_TO_ROOT = (".shard", ".trashcan")
# A brick empties .landfill when it starts, so that name never has a user's data.
STAY_ON_PRIMARY = (".georep", ".trashcan", ".glusterfs-anonymous-inode-1", ".glusterfs-stripe-piece-1")
REPLICATED = (BIN, ".shard", ".glusterfs-x")
WITH_USER_DATA = STAY_ON_PRIMARY + REPLICATED
FILES = 12


def make_reserved_directory(volume, name):
    """Gives the name to a user's directory, as an earlier release has allowed."""
    gfid = uuid.uuid4().bytes
    for brick in volume.bricks:
        (brick / name).mkdir()
        os.setxattr(brick / name, "trusted.gfid", gfid)


def fill_reserved_directories(volume, mount, names):
    """Returns the paths of the new files."""
    for name in names:
        make_reserved_directory(volume, name)
    paths = [f"{name}/{number}" for name in names for number in range(FILES)]
    for path in paths:
        (mount / path).write_text(path)
    return paths


def missing(mount, paths):
    return [path for path in paths if not (mount / path).exists() or (mount / path).read_text() != path]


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
    make_reserved_directory(volume, BIN)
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


@timeout(300)
def test_a_users_data_under_a_reserved_name_survives_the_removal_of_a_brick(box):
    volume, mount = box.mounted_volume(bricks=2)
    paths = fill_reserved_directories(volume, mount, WITH_USER_DATA)
    words = ("remove-brick", volume.name, volume.brick_name(0))
    volume.node.gluster("volume", *words, "start")
    assert rebalance.wait_until_done(volume, *words)["failures"] == "0"
    assert rebalance.data_files(volume.brick) == {}
    volume.node.gluster("volume", *words, "commit")
    assert missing(volume.node.mount(volume.node, volume.name), paths) == []


@timeout(300)
def test_quota_snapshots_and_glusterfind_with_a_users_data_under_reserved_names(box):
    volume, mount = box.mounted_volume()
    volume.node.run(["glusterfind", "create", "nightly", volume.name])
    paths = fill_reserved_directories(volume, mount, WITH_USER_DATA)

    quota.quota(volume, "enable")
    quota.quota(volume, "limit-objects", "/", "1000")
    quota.wait_until_counted(volume)
    assert int(quota.rows(volume, "list-objects", "/")[0]["file_count"]) == len(paths)

    take(volume, "before", activate=True)
    assert missing(mount_snapshot(volume, "before"), paths) == []

    for options in ((), ("--full",)):
        volume.node.run(["glusterfind", "pre", "nightly", volume.name, "/run/changes", "--regenerate-outfile",
                         *options])
        lines = volume.node.file("/run/changes").read_text().splitlines()
        assert {line.split(" ")[1].split("/")[0] for line in lines} == {".glusterfs-x"}, options


@timeout(400)
def test_geo_replication_with_a_users_data_under_reserved_names(box):
    session = Session.between_new_sites(box, secondary={"options": (("features.trash", "on"),)}, start=False)
    gluster(session.secondary, "accept", session.primary.node.name)
    for name in REPLICATED:  # the session would delete it
        make_reserved_directory(session.secondary, name)
        refused = session.command("create", check=False)
        assert refused.returncode != 0 and "is not empty" in refused.stderr, (name, refused)
        (session.secondary.brick / name).rmdir()
    kept = fill_reserved_directories(session.primary, session.source, STAY_ON_PRIMARY)
    copied = fill_reserved_directories(session.primary, session.source, REPLICATED)
    xattrs = ("trusted.gfids", "trusted.raid.stripe-width")  # they only resemble internal ones
    for key in xattrs:
        os.setxattr(session.source / copied[-1], key, b"value")
    session.command("create")
    session.command("start")
    session.wait_until_synced()
    assert missing(session.target, kept + copied) == kept
    assert [os.getxattr(session.target / copied[-1], key) for key in xattrs] == [b"value"] * 2
