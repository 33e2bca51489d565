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


def test_every_spelling_exempts_root(box):
    volume, _ = with_file(box, [("server.root-squash", "on")])
    exempt = ["no-root-squash"]
    exempt += [f"no-root-squash={word}" for word in ("yes", "on", "true", "enable")]
    exempt += [f"root-squash={word}" for word in ("no", "off", "false", "disable")]
    for option in (*exempt, "no-root-squash=no", "root-squash=yes"):
        mount = volume.node.mount(volume.node, volume.name, option)
        (mount / option).touch()
        assert ((mount / option).stat().st_uid == 0) == (option in exempt), option
        mount.unmount()


def assert_private(mount):
    with ALICE.acting():
        for path in (mount / "small", mount / "large", mount / "private" / "inner"):
            # A lock needs an open file, so these checks cover locks too.
            for flags in (os.O_RDONLY, os.O_WRONLY, os.O_RDWR):
                expect_errno(errno.EACCES, os.open, path, flags)
            expect_errno(errno.EACCES, os.truncate, path, 0)
            expect_errno(errno.EACCES, os.getxattr, path, "user.note")
            expect_errno(errno.EACCES, os.setxattr, path, "user.note", b"new")
            assert not os.access(path, os.R_OK, effective_ids=True)
        expect_errno(errno.EACCES, os.stat, mount / "private" / "inner")
        expect_errno(errno.EACCES, os.listdir, mount / "private")
        assert (mount / "shared").read_bytes() == b"secret"


def check_private_files(box, delegations):
    volume, first = box.mounted_volume("acl", [("performance.delegations", delegations)])
    first.path.chmod(0o755)
    (first / "private").mkdir(0o700)
    files = {"small": b"secret", "large": b"secret" * 500_000, "private/inner": b"secret", "shared": b"secret"}
    for name, data in files.items():
        (first / name).write_bytes(data)
        (first / name).chmod(0o666 if name == "private/inner" else 0o600)
        os.setxattr(first / name, "user.note", b"secret")
    os.setxattr(first / "shared", users.ACL_ACCESS, users.acl(6, 0, 0, 4, users={ALICE.uid: 4}))
    first.unmount()
    for options in ("acl,root-squash=no", f"acl,{OPTIONS}"):
        mount = volume.node.mount(volume.node, volume.name, options)
        assert_private(mount)
        # Root fills the caches of the client and the kernel.
        assert os.listdir(mount / "private") == ["inner"]
        for name, data in files.items():
            assert (mount / name).read_bytes() == data
            assert os.getxattr(mount / name, "user.note") == b"secret"
        assert_private(mount)
        mount.unmount()


def test_private_files_stay_private_without_delegations(box):
    check_private_files(box, "off")


def test_private_files_stay_private_with_read_delegations(box):
    check_private_files(box, "read")


def test_private_files_stay_private_with_write_delegations(box):
    check_private_files(box, "write")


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
