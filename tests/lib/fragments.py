"""Bricks of a disperse group: whether each has the fragments, names and marks that it should have.

An implementation of the code for itself (docs/internals/erasure-coding.md), as plain as can be.
"""

import os
import stat

from lib import xattr_form

CHUNK = 512
_PLANE = 64
_MARKS = ("trusted.ec.version", "trusted.ec.size", "trusted.ec.dirty")


def _double(planes):
    """A chunk times 2 in the field of x^8+x^4+x^3+x^2+1; planes[b] has bit b of all symbols."""
    top = planes[7]
    return [top, planes[0], planes[1] ^ top, planes[2] ^ top, planes[3] ^ top, *planes[4:7]]


def _times(planes, factor):
    total = [0] * 8
    while factor:
        if factor & 1:
            total = [a ^ b for a, b in zip(total, planes)]
        planes, factor = _double(planes), factor >> 1
    return total


def fragment(data, number, width):
    """What brick `number` (from 0) has of `data`, where `width` fragments make a file."""
    stripe = width * CHUNK
    data = data.ljust(-(-len(data) // stripe) * stripe, b"\0")
    out = bytearray()
    for at in range(0, len(data), CHUNK):
        chunk = [int.from_bytes(data[at + i : at + i + _PLANE], "little") for i in range(0, CHUNK, _PLANE)]
        if at % stripe == 0:
            total = chunk
        else:
            total = [a ^ b for a, b in zip(_times(total, number + 1), chunk)]
        if (at + CHUNK) % stripe == 0:
            out += b"".join(plane.to_bytes(_PLANE, "little") for plane in total)
    return bytes(out)


def _names(root):
    """Without what bricks hide from clients."""
    for folder, folders, files in os.walk(root):
        if folder == str(root):
            folders[:] = [name for name in folders if not name.startswith(".glusterfs")]
        for name in folders + files:
            yield os.path.relpath(os.path.join(folder, name), root)


def _mark(path, key):
    """Without zeros in front; what is absent counts as zero."""
    try:
        return xattr_form.get(path, key).hex().lstrip("0")
    except OSError:
        return ""


def differences(mount, bricks, redundancy):
    """What is wrong on the bricks of one group, beside what the mount shows, as lines of text."""
    width, wrong = len(bricks) - redundancy, []
    expected = set(_names(mount))
    for number, brick in enumerate(bricks):
        found = set(_names(brick))
        wrong += [f"{brick} lacks {name}" for name in sorted(expected - found)]
        wrong += [f"{brick} still has {name}" for name in sorted(found - expected)]
    for name in sorted(expected):
        paths = [os.path.join(brick, name) for brick in bricks]
        if not all(os.path.lexists(path) for path in paths):
            continue
        for key in _MARKS:
            marks = {_mark(path, key) for path in paths}
            if len(marks) > 1 or (key == _MARKS[2] and marks != {""}):
                wrong.append(f"{name}: {key} is {[_mark(path, key) for path in paths]}")
        status = os.lstat(os.path.join(mount, name))
        modes = {(os.lstat(path).st_mode, os.lstat(path).st_uid, os.lstat(path).st_gid) for path in paths}
        if modes != {(status.st_mode, status.st_uid, status.st_gid)}:
            wrong.append(f"{name}: modes and owners are {modes}")
        if not stat.S_ISREG(status.st_mode):
            continue
        wrong += _wrong_fragments(os.path.join(mount, name), paths, width)
    return wrong


def _wrong_fragments(name, paths, width):
    """Of long files only the first and the last stripes are compared: this is slow."""
    size, part = os.path.getsize(name), 16 * width * CHUNK
    stripes = -(-size // (width * CHUNK))
    wrong = [f"{path} has {os.path.getsize(path)} bytes" for path in paths if os.path.getsize(path) != stripes * CHUNK]
    for at in {0, size // part * part}:
        with open(name, "rb") as file:
            data = os.pread(file.fileno(), part, at)
        for number, path in enumerate(paths):
            with open(path, "rb") as file:
                if os.pread(file.fileno(), part // width, at // width) != fragment(data, number, width):
                    wrong.append(f"{path} is not fragment {number} of {size} bytes, from {at}")
    return wrong


def assert_right(mount, bricks, redundancy):
    wrong = differences(mount, bricks, redundancy)
    assert not wrong, f"{len(wrong)} differences, first:\n" + "\n".join(wrong[:10])


def waiting(bricks):
    """What the bricks' indices name: it waits for heal, or is being changed."""
    found = []
    for brick in bricks:
        index = os.path.join(brick, ".glusterfs", "indices", "xattrop")
        found += [f"{brick}: {name}" for name in os.listdir(index) if not name.startswith("xattrop-")]
    return found
