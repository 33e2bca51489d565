"""Ordinary users work through either product's client on the other product's bricks."""

import errno
import os

from lib import users
from lib.case import expect_errno
from lib.users import User

STAFF = 6001


def _work_as_users(box, server, client):
    _, mount = box.mounted_volume("acl", server=server, client=client, bricks=3)
    mount.path.chmod(0o1777)
    # The last two make Ashlar's client use its extensions, which GlusterFS's bricks must ignore.
    for user in (User(5001), User(5002, (STAFF, *range(7000, 7200))), User(5003).having(users.CAP_CHOWN)):
        home = mount / str(user.uid)
        with user.acting():
            home.mkdir(0o700)
            for number in range(8):
                first, second = home / f"a{number}", home / f"b{number}"
                first.write_text("text")
                os.setxattr(first, "user.note", b"1")
                first.chmod(0o444)
                first.rename(second)
                os.link(second, home / f"c{number}")
                os.utime(second, (1, 2))
                assert second.read_text() == "text"
                assert os.listxattr(second) == ["user.note"]
            assert len(os.listdir(home)) == 16
        with User(5004).acting():
            expect_errno(errno.EACCES, os.listdir, home)


def test_our_client_on_their_bricks(box):
    _work_as_users(box, box.theirs, box.ours)


def test_their_client_on_our_bricks(box):
    _work_as_users(box, box.ours, box.theirs)


def test_a_lookup_gives_their_client_no_private_content(box):
    volume, ours = box.mounted_volume(server=box.ours)
    ours.path.chmod(0o755)
    for name, mode in (("private", 0o600), ("public", 0o644)):
        (ours / name).write_text("text")
        (ours / name).chmod(mode)
    # With these options, GlusterFS's client leaves every check to the bricks.
    theirs = box.node(box.theirs, glusterd=False).mount(volume.node, volume.name, "acl,root-squash=no")
    with User(5001).acting():
        expect_errno(errno.EACCES, (theirs / "private").read_text)
        assert (theirs / "public").read_text() == "text"
    assert (theirs / "private").read_text() == "text"
