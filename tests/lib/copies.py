"""Bricks of a replica set: whether they are equal, and what still waits to be healed."""

import hashlib
import os
import stat

from lib import xattr_form

_BLOCK = 1 << 16
# Each brick's own, or written by each brick on its own clock.
_OWN_XATTRS = ("trusted.glusterfs.volume-id", "trusted.SGI_ACL_", "security.selinux", "trusted.afr.",
               "trusted.ashlar.posix-locks", "trusted.ashlar.replicas", "trusted.glusterfs.sums.")
_MDATA = "trusted.glusterfs.mdata"
_HIDDEN = (".glusterfs", ".glusterfs-anonymous-inode-")


def _content(path, status):
    """Digest of what is not zero: copies may differ in where they have holes."""
    digest = hashlib.sha256(str(status.st_size).encode())
    with open(path, "rb") as file:
        at = 0
        while at < status.st_size:
            try:
                at = os.lseek(file.fileno(), at, os.SEEK_DATA) // _BLOCK * _BLOCK
            except OSError:
                break  # nothing but a hole
            block = os.pread(file.fileno(), _BLOCK, at)
            if block.strip(b"\0"):
                digest.update(str(at).encode() + block.rstrip(b"\0"))
            at += _BLOCK
    return digest.hexdigest()


def _xattrs(path):
    found = {}
    for name in xattr_form.listed(path):
        if not name.startswith(_OWN_XATTRS):
            value = xattr_form.get(path, name)
            # Of the stamps only the modification time, which users set, must be the same.
            found[name] = (value[25:41] if name == _MDATA else value).hex()
    return found


def _facts(path, has_data, has_time):
    status = os.lstat(path)
    facts = {"mode": oct(status.st_mode), "owner": (status.st_uid, status.st_gid), "xattrs": _xattrs(path)}
    if not has_time or (stat.S_ISREG(status.st_mode) and not has_data):
        facts["xattrs"].pop(_MDATA, None)  # a brick without data does not see writes
    if not stat.S_ISDIR(status.st_mode):
        facts["links"] = status.st_nlink
    if stat.S_ISREG(status.st_mode) and has_data:
        facts["content"] = _content(path, status)
    elif stat.S_ISLNK(status.st_mode):
        facts["target"] = os.readlink(path)
    elif stat.S_ISCHR(status.st_mode) or stat.S_ISBLK(status.st_mode):
        facts["device"] = status.st_rdev
    return facts


def _walk(brick):
    """All objects of the brick by their path in it, the root as "."."""
    yield "."
    for folder, folders, files in os.walk(brick):
        if folder == os.fspath(brick):
            folders[:] = [name for name in folders if not name.startswith(_HIDDEN)]
        for name in folders + files:
            yield os.path.relpath(os.path.join(folder, name), brick)


def picture(brick, has_data=True, timeless="/"):
    """{path: everything that all copies must have in common}, without data as an arbiter has none.

    timeless  prefix of names whose modification time does not count
    """
    return {
        name: _facts(os.path.join(brick, name), has_data, not name.startswith(timeless))
        for name in _walk(brick)
    }


def blames(brick):
    """Counters of the brick that are not zero, as lines of text."""
    lines = []
    for name in _walk(brick):
        path = os.path.join(brick, name)
        for key in xattr_form.listed(path):
            value = xattr_form.get(path, key) if key.startswith("trusted.afr.") else b""
            if value.strip(b"\0"):
                lines.append(f"{path}: {key} = {value.hex()}")
    return lines


def waiting(brick):
    """What waits to be healed: objects and changed names in the brick's index, and what heal set aside."""
    aside = (name for name in os.listdir(brick) if name.startswith(_HIDDEN[1]))
    found = [f"{folder}/{name}" for folder in aside for name in os.listdir(os.path.join(brick, folder))]
    for kind in ("xattrop", "dirty", "entry-changes"):
        indices = os.path.join(brick, ".glusterfs", "indices")
        for folder, _, files in os.walk(os.path.join(indices, kind)):
            inside = os.path.relpath(folder, indices)
            found += [f"{inside}/{name}" for name in files if not name.startswith(f"{kind}-")]
    return found


def assert_equal(bricks, arbiter=None, timeless="/"):
    """Fails with the first differences between the bricks of one replica set, or blames left on them.

    arbiter   index of the brick that has no data
    timeless  prefix of names whose modification time does not count
    """
    left = [line for brick in bricks for line in blames(brick)]
    assert not left, f"{len(left)} counters are not zero, first:\n" + "\n".join(left[:10])
    with_data = [brick for index, brick in enumerate(bricks) if index != arbiter]
    _compare(with_data, True, timeless)
    if arbiter is not None:
        _compare([with_data[0], bricks[arbiter]], False, timeless)


def _compare(bricks, *how):
    wrong = differences(bricks, *how)
    assert not wrong, f"{len(wrong)} differences, first:\n" + "\n".join(wrong[:10])


def differences(bricks, *how):
    """Lines of text, one for each object that is not alike on all bricks; `how` as for picture()."""
    first, wrong = picture(bricks[0], *how), []
    for brick in bricks[1:]:
        other = picture(brick, *how)
        for name in sorted(first.keys() | other.keys()):
            left, right = first.get(name), other.get(name)
            if left != right:
                if left and right:
                    fields = [key for key in left.keys() | right.keys() if left.get(key) != right.get(key)]
                    left, right = ({key: side.get(key) for key in fields} for side in (left, right))
                wrong.append(f"{name!r}: {bricks[0]} has {left}, {brick} has {right}")
    return wrong
