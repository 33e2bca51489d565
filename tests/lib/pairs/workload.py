"""One tree and one series of changes, which a test applies both to a volume and to a local directory.

Each change can be repeated after it has failed, and ends with a sync, so that it is acknowledged when it returns.
"""

import contextlib
import errno
import os
import random
import struct

from lib import xattr_form
from lib.case import expect_errno

ANNA, BEN = 1001, 1002
MIB = 1 << 20
LATIN_1 = os.fsdecode(b"M\xfcller")
ODD_NAMES = ("two words", "new\nline", "-dash", "colon:", "üñï-☃", os.fsdecode(b"caf\xe9"), "x" * 255)
# It has two shards, and is small enough for the trash.
DELETED, DELETED_DATA = "anna/deleted", random.Random(0).randbytes(4 * MIB + 300_000)


@contextlib.contextmanager
def acting_as(uid):
    groups = os.getgroups()
    os.setgroups([])
    os.setegid(uid)
    os.seteuid(uid)
    try:
        yield
    finally:
        os.seteuid(0)
        os.setegid(0)
        os.setgroups(groups)


def sync(path):
    fd = os.open(path, os.O_RDONLY)
    try:
        os.fsync(fd)
    finally:
        os.close(fd)


def sync_all(tree):
    """Makes the tree durable in the only way that the manual promises: by an fsync of each file and directory."""
    for path in (tree, *tree.rglob("*")):
        if not path.is_symlink() and not path.is_fifo():
            sync(path)


def _stamp(path, version):
    time_ns = 10**18 + version * 10**9 + 123456789
    os.utime(path, ns=(time_ns, time_ns), follow_symlinks=False)


def _write(path, version, *extents, length=None, is_synced=True):
    """Writes random data that depends on `version` into each (offset, size), and then sets the length."""
    rng = random.Random(f"{version} {extents}")
    with open(os.open(path, os.O_WRONLY | os.O_CREAT, 0o644), "wb") as file:
        for offset, size in extents:
            file.seek(offset)
            file.write(rng.randbytes(size))
        file.flush()
        if length is not None:
            file.truncate(length)
        if is_synced:
            os.fsync(file.fileno())
    _stamp(path, version)


def _acl(owner, user, permissions):
    """The xattr of an ACL that admits the owner and one other user."""
    nobody = 0xFFFFFFFF
    entries = ((1, owner, nobody), (2, permissions, user), (4, 0, nobody), (16, permissions, nobody), (32, 0, nobody))
    return struct.pack("<I", 2) + b"".join(struct.pack("<HHI", *entry) for entry in entries)


def _build_annas(home):
    _write(home / "large", 1, (0, 14 * MIB + 17))
    _write(home / "shrinking", 2, (0, 5000), (5 * MIB, 5000), (13 * MIB, 5000))
    _write(home / "sparse", 3, (4 * MIB - 100, 5000), (17 * MIB, 300_000), length=24 * MIB)
    _write(home / "replaced", 4, (0, 5 * MIB))
    for folder in ("old name/deep", LATIN_1, "empty", "shared"):
        (home / folder).mkdir(parents=True)
    for number, name in enumerate(ODD_NAMES):
        _write(home / LATIN_1 / name, number, (0, 100 + number), is_synced=False)
    for number in range(12):
        _write(home / "old name/deep" / f"file{number}", number, (0, number * 23_456), is_synced=False)
    for name in ("linked", "private", "for-ben", "xattrs", "read-only"):
        _write(home / name, 5, (0, 40_000 + len(name)), is_synced=False)
    (home.parent / DELETED).write_bytes(DELETED_DATA)
    _stamp(home.parent / DELETED, 5)
    os.link(home / "linked", home / "old name/second")
    os.link(home / "linked", home / LATIN_1 / "third")
    (home / "private").chmod(0o600)
    (home / "read-only").chmod(0o444)
    os.setxattr(home / "for-ben", "system.posix_acl_access", _acl(6, BEN, 4))
    for kind in ("access", "default"):
        os.setxattr(home / "shared", f"system.posix_acl_{kind}", _acl(7, BEN, 7))
    for number in range(50):  # as many as fit on ext4
        os.setxattr(home / "xattrs", f"user.key{number}", bytes([number, 0, 255]))
    os.setxattr(home / "old name", "user.note", b"of a directory")
    if xattr_form.is_user():
        return
    (home / "symlink").symlink_to(f"{LATIN_1}/two words")
    os.mkfifo(home / "pipe", 0o640)
    for name in ("symlink", "pipe"):
        _stamp(home / name, 6)


def build(tree):
    """Fills the empty directory `tree`."""
    for name, uid in (("anna", ANNA), ("ben", BEN)):
        (tree / name).mkdir()
        os.chown(tree / name, uid, uid)
    with acting_as(ANNA):
        _build_annas(tree / "anna")
    with acting_as(BEN):
        _write(tree / "ben/log", 7, (0, 70_001))
        _write(tree / "anna/shared/of-ben", 8, (0, 9000))
    sync(tree)


def _rename(old, new):
    if os.path.lexists(old):
        os.rename(old, new)


def _link(old, new):
    if not os.path.lexists(new):
        os.link(old, new)


def unpack(folder):
    """A series of small changes without a sync, such as a client can make under a write delegation."""
    folder.mkdir(exist_ok=True)
    for number in range(8):
        _write(folder / f"part{number}", number, (0, 700 * number), is_synced=False)


# (user, change of the tree)
CHANGES = (
    (BEN, lambda tree: unpack(tree / "ben/first")),
    (ANNA, lambda tree: _write(tree / "anna/large", 10, (4 * MIB - 1000, 3000), (14 * MIB, MIB))),
    (ANNA, lambda tree: _write(tree / "anna/shrinking", 11, length=100)),
    (ANNA, lambda tree: _write(tree / "anna/sparse", 12, (9 * MIB + 1, 70_000))),
    (ANNA, lambda tree: _write(tree / "anna/replaced.tmp", 13, (0, 4 * MIB + 99))),
    (ANNA, lambda tree: _rename(tree / "anna/replaced.tmp", tree / "anna/replaced")),
    (ANNA, lambda tree: _rename(tree / "anna/old name", tree / "anna/new name")),
    (ANNA, lambda tree: _rename(tree / "anna/read-only", tree / "anna/new name/read-only")),
    (ANNA, lambda tree: (tree / "anna/new name/later").mkdir(exist_ok=True)),
    (ANNA, lambda tree: _write(tree / "anna/new name/later/file", 14, (0, 200_000))),
    (ANNA, lambda tree: unpack(tree / "anna/new name/second half")),
    (ANNA, lambda tree: _link(tree / "anna/large", tree / "anna/new name/later/large")),
    (ANNA, lambda tree: (tree / "anna" / LATIN_1 / "third").unlink(missing_ok=True)),
    (ANNA, lambda tree: _write(tree / "anna/linked", 15, (30_000, 30_000))),
    (ANNA, lambda tree: (tree / DELETED).unlink(missing_ok=True)),
    (ANNA, lambda tree: os.setxattr(tree / "anna/xattrs", "user.key7", b"changed")),
    (ANNA, lambda tree: (tree / "anna/new name/deep/file3").chmod(0o755)),
    (BEN, lambda tree: _write(tree / "ben/log", 16, (70_001, 50_000))),
    (BEN, lambda tree: _write(tree / "anna/shared/also-of-ben", 17, (0, 1))),
)
HALVES = CHANGES[:9], CHANGES[9:]


def change(tree, changes, attempt=lambda step: step()):
    """`attempt` runs each of the changes, and may repeat it."""
    for uid, function in changes:
        def step(uid=uid, function=function):
            with acting_as(uid):
                function(tree)
            sync(tree)

        attempt(step)


def check_permissions(tree):
    with acting_as(BEN):
        assert (tree / "anna/for-ben").read_bytes()
        expect_errno(errno.EACCES, (tree / "anna/private").read_bytes)
