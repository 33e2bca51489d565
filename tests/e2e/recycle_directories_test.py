"""What a directory has when it comes back from the recycle bin, and what a user cannot learn or forge that way."""

import errno
import os

from e2e.recycle_test import ALICE, BOB, other_mount, remove, with_bin
from lib.case import expect_errno, timeout
from lib.pool import PoolVolume, kill_host, make_pool
from lib.quota import MIB, fill, quota, rows, wait_until_counted
from lib.recycle import BIN, ON, listed, recycle
from lib.shell import wait_for
from lib.users import ACL_ACCESS, ACL_DEFAULT, acl

LABEL = b"system_u:object_r:samba_share_t:s0\0"
MAKE = "glusterfs.recycle.make-directory"


def attributes(directory):
    status = directory.stat()
    xattrs = {name: os.getxattr(directory, name) for name in os.listxattr(directory)}
    return status.st_mode, status.st_uid, status.st_gid, status.st_mtime_ns, xattrs


def attributes_below(top):
    return {directory: attributes(type(top)(directory)) for directory, _, _ in os.walk(top)}


def limits(volume, verb):
    return {row["path"]: (row["hard_limit"], row["soft_limit_percent"]) for row in rows(volume, verb)}


def size_in_df(path):
    disk = os.statvfs(path)
    return disk.f_blocks * disk.f_frsize


def gfid_of(path):
    return os.getxattr(path, "glusterfs.gfid.string").decode()


@timeout(600)
def test_a_user_restores_all_attributes_of_directories(box):
    for form in ("distribute", "disperse", "stripe"):
        print(form)
        volume, _ = with_bin(box, form)
        admin = volume.node.mount(volume.node, volume.name, "acl,selinux")
        top = admin / "home/top"
        with ALICE.acting():
            for name in ("", "plain", "acl", "acl/inner", "long", "bobs"):
                (top / name).mkdir()
                for number in range(6):
                    (top / name / f"file{number}").write_text("data")
            for name in (ACL_ACCESS, ACL_DEFAULT):
                os.setxattr(top / "acl", name, acl(7, 5, 0, 7, users={BOB.uid: 7}))
            os.setxattr(top / "long", "user.long", bytes(2500))
        (top / "roots").mkdir(0o750)
        os.chown(top / "bobs", BOB.uid, ALICE.uid)
        (top / "bobs").chmod(0o2770)
        os.chown(top / "plain", ALICE.uid, 4242)
        (top / "plain").chmod(0o2755)
        for name in ("", "bobs", "roots", "long"):
            os.setxattr(top / name, "security.selinux", LABEL)
            os.setxattr(top / name, "security.NTACL", b"descriptor")
            os.setxattr(top / name, "trusted.backup", name.encode() + b"-weekly")
            os.setxattr(top / name, "user.note", b"note")
        expected = attributes_below(top)
        mount = volume.node.mount(volume.node, volume.name, "negative-timeout=60")  # without acl and selinux
        remove(mount, "home/top")
        recycle(mount, "restore", mount / "home/top", uid=ALICE.uid)
        admin.unmount()
        admin = volume.node.mount(volume.node, volume.name, "acl,selinux")
        found = attributes_below(admin / "home/top")
        assert sorted(found.values(), key=str) == sorted(expected.values(), key=str), (found, expected)
        assert all(os.getxattr(admin / "home/top" / name, "security.selinux") == LABEL for name in ("", "roots"))
        assert listed(mount, uid=ALICE.uid) == []


def test_a_directory_gets_the_mtime_that_applications_saw(box):
    volume, mount = box.mounted_volume("acl", ON, bricks=3)
    for number in range(12):
        directory = mount / f"top/{number}"
        directory.mkdir(parents=True)
        for name in range(number, number + 4):
            (directory / str(name)).write_text("data")
        (directory / str(number)).rename(directory / "renamed")
        directory.chmod(0o750)  # all copies now have one ctime, but each has its own mtime
    expected = attributes_below(mount / "top")
    remove(other_mount(volume), "top", uid=0)
    recycle(mount, "restore", mount / "top")
    assert attributes_below(mount / "top") == expected


def test_a_record_shows_no_more_than_the_user_could_read(box):
    _, mount = with_bin(box)
    closed = mount / "home/closed"
    closed.mkdir(0o700)
    os.setxattr(closed, "user.secret", b"first-secret")
    os.setxattr(closed, "trusted.secret", b"second-secret")
    expected = attributes(closed)
    with ALICE.acting():
        closed.rmdir()
        record, = (mount / BIN / str(ALICE.uid)).glob("*/*")
        seen = record.read_bytes() + b"".join(os.getxattr(record, name) for name in os.listxattr(record))
        assert b"closed" in seen and b"secret" not in seen
    # Elsewhere, the user gets a directory of her own with none of root's attributes.
    path_in_bin = str(record.relative_to(mount / BIN)).encode()
    with ALICE.acting():
        (mount / "home/elsewhere").mkdir()
        expect_errno(errno.EPERM, os.setxattr, mount / "home/elsewhere", MAKE, path_in_bin)
    (mount / "home").chmod(0o777)
    with BOB.acting():
        expect_errno(errno.EACCES, os.setxattr, mount / "home", MAKE, path_in_bin)
        expect_errno(errno.EINVAL, os.setxattr, mount / "home", MAKE, b"../home")
    recycle(mount, "restore", closed, uid=ALICE.uid)
    assert attributes(closed) == expected


def test_a_path_is_given_only_to_users_who_can_reach_it(box):
    _, mount = with_bin(box, "distribute")
    (mount / "private/project").mkdir(parents=True)
    (mount / "private/project/plan").write_text("plan")
    (mount / "private").chmod(0o700)
    gfids = [gfid_of(mount / "private/project"), gfid_of(mount / "private/project/plan")]

    def paths_for(user):
        with user.acting():
            return [os.getxattr(mount.path, f"glusterfs.recycle.path.{gfid}").decode() for gfid in gfids]

    assert paths_for(ALICE) == ["", ""]
    os.link(mount / "private/project/plan", mount / "home/plan")
    assert paths_for(ALICE) == ["", "/home/plan"]
    os.setxattr(mount / "private", ACL_ACCESS, acl(7, 0, 0, 1, users={ALICE.uid: 1}))
    (mount / "home/plan").unlink()
    assert paths_for(ALICE) == ["/private/project", "/private/project/plan"] and paths_for(BOB) == ["", ""]


def test_hard_links_come_back_whatever_separates_the_paths(box):
    for separator in (":", "::-"):
        _, mount = with_bin(box, options=(("storage.gfid2path-separator", separator),))
        home = mount / "home"
        with ALICE.acting():
            for name in ("C:", "D:"):
                (home / name).mkdir()
            (home / "C:/file:").write_text("data")
            for name in ("D:/file", "deleted"):
                os.link(home / "C:/file:", home / name)
            (home / "deleted").unlink()
        recycle(mount, "restore", home / "deleted", uid=ALICE.uid)
        assert (home / "deleted").stat().st_nlink == 3


def test_restore_creates_the_directory_of_its_option_to(box):
    _, mount = with_bin(box)
    with ALICE.acting():
        (mount / "home/file").write_text("data")
        (mount / "home/file").unlink()
    refused = recycle(mount, "restore", "--to", mount / "new", mount / "home/file", uid=ALICE.uid, check=False)
    assert refused.returncode == 1 and "cannot create the directory" in refused.stderr, refused
    outside = box.local("outside") / "new"
    assert "same mount" in recycle(mount, "restore", "--user", "1000", "--to", outside, mount.path, check=False).stderr
    assert not outside.exists()
    recycle(mount, "restore", "--to", mount / "home/old/monday", mount / "home/file", uid=ALICE.uid)
    assert (mount / "home/old/monday/file").read_text() == "data"


def make_limited_project(volume, mount):
    with ALICE.acting():
        (mount / "home/project/mail").mkdir(parents=True)
        (mount / "home/project/mail/letter").write_text("data")
    quota(volume, "enable")
    quota(volume, "limit-usage", "/home/project", "4MB", "70")
    quota(volume, "limit-objects", "/home/project/mail", "5")
    wait_until_counted(volume)
    return limits(volume, "list"), limits(volume, "list-objects")


def assert_limits_hold(project):
    with ALICE.acting():
        for number in range(3):
            (project / f"mail/{number}").touch()
        expect_errno(errno.EDQUOT, (project / "mail/one-too-many").touch)
        assert fill(project / "big", 20 * MIB) <= 4 * MIB


@timeout(300)
def test_limits_come_back_with_their_directories(box):
    volume, mount = with_bin(box)
    expected = make_limited_project(volume, mount)
    project = mount / "home/project"
    for _ in range(2):
        remove(mount, "home/project")
        quota(volume, "recount")
        assert limits(volume, "list") == {}
        recycle(mount, "restore", project, uid=ALICE.uid)
        wait_until_counted(volume)
        assert (limits(volume, "list"), limits(volume, "list-objects")) == expected
    # A directory that only holds a file from the bin leaves the limits to the real one.
    with ALICE.acting():
        (project / "mail/draft").write_text("draft")
        (project / "mail/draft").unlink()
    remove(mount, "home/project")
    recycle(mount, "restore", "--to", mount / "home/old", project / "mail/draft", uid=ALICE.uid)
    recycle(mount, "restore", project, uid=ALICE.uid)
    assert (limits(volume, "list"), limits(volume, "list-objects")) == expected
    wait_for("the bricks to know the limits", lambda: size_in_df(project) == 4 * MIB)
    assert_limits_hold(project)
    quota(volume, "remove", "/home/project")
    assert limits(volume, "list") == {}


@timeout(600)
def test_limits_come_back_while_a_node_is_down(box):
    nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes, "replica", "3")
    for key, value in ON:
        volume.set(key, value)
    mount = nodes[1].mount(nodes[1], volume.name, "acl")
    (mount / "home").mkdir()
    os.chown(mount / "home", ALICE.uid, ALICE.uid)
    make_limited_project(volume, mount)
    kill_host(nodes[0])
    project = mount / "home/project"
    remove(mount, "home/project")
    recycle(mount, "restore", project, uid=ALICE.uid)
    wait_for("the limit", lambda: size_in_df(project) == 4 * MIB, timeout_s=60)
    assert_limits_hold(project)
