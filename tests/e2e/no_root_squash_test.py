"""The mount option no-root-squash exempts root from squashing, and nobody from anything else."""

import errno
import os

from lib import users
from lib.case import expect_errno, timeout
from lib.disks import SHARDS
from lib.georep import Session
from lib.shell import wait_for
from lib.users import ROOT, User
from lib.volume import Volume

ALICE = User(5001)
OPTIONS = "no-root-squash,attribute-timeout=0,entry-timeout=0"


def write(path, offset=0):
    fd = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_SYNC)
    try:
        os.pwrite(fd, b"new", offset)
    finally:
        os.close(fd)


def fails(call, *arguments):
    try:
        call(*arguments)
    except OSError:
        return True
    return False


def with_file(box, options=(), **form):
    volume, mount = box.mounted_volume(OPTIONS, options, **form)
    mount.path.chmod(0o777)
    (mount / "file").write_text("old")
    (mount / "file").chmod(0o666)
    return volume, mount


def assert_unchangeable(mount):
    for user in (ROOT, ALICE):
        with user.acting():
            expect_errno(errno.EROFS, write, mount / "file")
            expect_errno(errno.EROFS, os.unlink, mount / "file")
            expect_errno(errno.EROFS, os.rename, mount / "file", mount / "other")
    assert (mount / "file").read_text() == "old"


def test_root_is_not_squashed_and_acls_hold(box):
    volume, mount = with_file(box, [("server.root-squash", "on")], bricks=2)
    assert (mount / "file").stat().st_uid == 0
    with_acls = volume.node.mount(volume.node, volume.name, f"acl,{OPTIONS}")
    os.setxattr(with_acls / "file", users.ACL_ACCESS, users.acl(6, 6, 6, 6, users={ALICE.uid: 0}))
    with ALICE.acting():
        expect_errno(errno.EACCES, (mount / "file").read_text)
        expect_errno(errno.EACCES, write, mount / "file")
    assert (mount / "file").read_text() == "old"
    assert "trusted.glusterfs.mdata" not in os.listxattr(mount / "file")


def test_a_read_only_volume_stays_unchanged(box):
    volume, mount = with_file(box, SHARDS, bricks=2)
    write(mount / "large", 5 << 20)
    with open(mount / "large", "r+b", buffering=0) as large:
        volume.set("features.read-only", "on")
        for name in ("probe0", "probe1", "probe2", "probe3"):
            wait_for("the option", lambda name=name: fails(write, mount / name))
        assert fails(lambda: (os.pwrite(large.fileno(), b"bad", 5 << 20), os.fsync(large.fileno())))
        fails(large.close)
    assert (mount / "large").read_bytes()[5 << 20:] == b"new"
    assert_unchangeable(mount)


def test_worm_holds(box):
    volume, mount = with_file(box)
    volume.set("features.worm", "on")
    wait_for("the option", lambda: fails(lambda: os.close(os.open(mount / "file", os.O_WRONLY))))
    assert_unchangeable(mount)


@timeout(180)
def test_a_geo_replication_secondary_stays_unchanged(box):
    session = Session.between_new_sites(box)
    session.source.path.chmod(0o777)
    (session.source / "file").write_text("old")
    (session.source / "file").chmod(0o666)
    session.wait_until_synced()
    node = session.secondary.node
    assert_unchangeable(node.mount(node, session.secondary.name, OPTIONS))


def test_the_trash_keeps_a_deleted_file(box):
    _, mount = with_file(box, [("features.trash", "on")])
    with ALICE.acting():
        os.unlink(mount / "file")
    assert [path.read_text() for path in (mount / ".trashcan").glob("file*")] == ["old"]


def test_the_reserve_is_not_available(box):
    node = box.node()
    volume = Volume.create(node, options=[("storage.reserve", "99")])
    mount = node.mount(node, volume.name, OPTIONS)
    wait_for("the full brick", lambda: fails(write, mount / "probe"))
    expect_errno(errno.ENOSPC, write, mount / "file")
