"""Mounts with the option `immutable`, and mounts of snapshots (docs/guide/mounting.md)."""

import errno
import fcntl
import mmap
import os
import random
import re

from lib.case import as_user, expect_errno, quick
from lib.request_counts import RequestCounts, fresh_statedump
from lib.shell import CommandFailed, run, wait_for
from lib.snapshots import mount_snapshot, take
from lib.users import ACL_ACCESS, acl

FILES = 100


def fill(mount):
    for number in range(FILES):
        (mount / str(number)).write_bytes(b"%4096d" % number)


def requests_of_a_warm_read(volume, mount):
    def read_all():
        assert all((mount / str(number)).read_bytes() == b"%4096d" % number for number in range(FILES))

    read_all()
    with RequestCounts(volume, mount) as counts:
        read_all()
    return counts.fuse / FILES


def immutable(volume, options=""):
    return volume.node.mount(volume.node, volume.name, f"ro,immutable,{options}")


@quick
def test_a_warm_read_sends_no_request(box):
    volume, writer = box.mounted_volume()
    fill(writer)
    assert requests_of_a_warm_read(volume, immutable(volume)) <= 0.1


def test_a_mount_of_a_snapshot_is_immutable_unless_told_otherwise(box):
    volume, writer = box.mounted_volume(form=("replica", "3"), bricks=3)
    fill(writer)
    take(volume, "s", activate=True)
    assert requests_of_a_warm_read(volume, mount_snapshot(volume, "s")) <= 0.1
    assert requests_of_a_warm_read(volume, mount_snapshot(volume, "s", options="immutable=no")) >= 2


def test_it_cannot_be_made_writable(box):
    volume, writer = box.mounted_volume()
    (writer / "file").write_text("old")
    try:
        volume.node.mount(volume.node, volume.name, "immutable")
        raise AssertionError("a writable mount has accepted the option")
    except CommandFailed as error:
        assert "must be read-only" in str(error), error
    mount = immutable(volume)
    run(["mount", "-i", "-o", "remount,rw", "none", mount.path])
    for name in ("file", "new"):
        expect_errno(errno.EROFS, (mount / name).write_text, "new")
    fd = os.open(mount / "file", os.O_WRONLY)
    expect_errno(errno.EROFS, os.write, fd, b"new")
    os.close(fd)
    expect_errno(errno.EROFS, os.unlink, mount / "file")
    assert os.listdir(writer.path) == ["file"] and (writer / "file").read_text() == "old"


def test_an_open_file_works_as_on_any_mount_and_is_closed_when_idle(box):
    volume, writer = box.mounted_volume(form=("disperse", "3", "redundancy", "1"), bricks=3)
    data = random.randbytes(8 << 20)
    (writer / "large").write_bytes(data)
    mount = immutable(volume)
    with open(mount / "large", "rb", buffering=0) as file, open(mount / "large", "rb") as second:
        assert file.read(1000) == data[:1000]
        volume.set("performance.quick-read", "off")  # a new graph
        with mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as mapping:
            assert mapping[4 << 20:5 << 20] == data[4 << 20:5 << 20]
        assert os.lseek(file.fileno(), 0, os.SEEK_DATA) == 0
        os.fsync(file.fileno())
        fcntl.flock(file, fcntl.LOCK_EX)
        expect_errno(errno.EAGAIN, fcntl.flock, second, fcntl.LOCK_EX | fcntl.LOCK_NB)
        with open(writer / "large", "rb") as elsewhere:
            fcntl.flock(elsewhere, fcntl.LOCK_EX | fcntl.LOCK_NB)
        pid = mount.client_pid()
        wait_for("the close", lambda: re.search(r"^open_handles=0$", fresh_statedump(volume, pid), re.M))
        volume.kill_brick(index=1)
        volume.wait_for_bricks(mount, 2)  # reads .meta
        assert file.read() == data


def test_changes_appear_after_the_timeouts(box):
    volume, writer = box.mounted_volume()
    for name in ("changed", "replaced"):
        (writer / name).write_text("old")
    mount = immutable(volume, "attribute-timeout=0.2,entry-timeout=0.2")
    assert (mount / "changed").read_text() == (mount / "replaced").read_text() == "old"
    (writer / "changed").write_text("new")
    (writer / "next").write_text("newer")
    (writer / "next").rename(writer / "replaced")
    wait_for("the change", lambda: (mount / "changed").read_text() == "new")
    wait_for("the new file", lambda: (mount / "replaced").read_text() == "newer")


def test_modes_and_acls_apply_to_cached_files(box):
    volume, writer = box.mounted_volume("acl")
    for name, mode in (("private", 0o600), ("denied", 0o644), ("granted", 0o600)):
        (writer / name).write_text("text")
        (writer / name).chmod(mode)
    os.setxattr(writer / "denied", ACL_ACCESS, acl(6, 4, 4, 4, users={500: 0}))
    os.setxattr(writer / "granted", ACL_ACCESS, acl(6, 0, 0, 4, users={500: 4}))
    mount = immutable(volume)
    with open(mount / "private", "rb") as inherited:

        def read_inherited():
            assert inherited.read() == b"text"

        as_user(500, read_inherited)
    assert (mount / "denied").read_text() == "text"

    def read_as_user():
        assert (mount / "granted").read_text() == "text"
        for name in ("private", "denied"):
            expect_errno(errno.EACCES, (mount / name).read_text)

    as_user(500, read_as_user)
