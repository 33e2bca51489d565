"""Making clones, and measuring the space that they take."""

import collections
import fcntl
import os
import struct

from lib.gfapi_client import as_uid

_FS_IOC_FIEMAP, _FIEMAP_FLAG_SYNC = 0xC020660B, 1
_HEADER, _EXTENT = struct.Struct("=QQIIII"), struct.Struct("=QQQ16xI12x")


def clone(mount, *words, uid=0, check=True):
    return mount.node.run([*as_uid(uid), "gluster-clone", *words], check=check)


def _physical_ranges(path):
    """Where the file's data is on its disk. Space that XFS keeps beyond the end is left out."""
    with open(path, "rb") as file:
        size, start = os.fstat(file.fileno()).st_size, 0
        while start < size:
            request = _HEADER.pack(start, size - start, _FIEMAP_FLAG_SYNC, 0, 256, 0)
            buffer = bytearray(request + bytes(256 * _EXTENT.size))
            fcntl.ioctl(file, _FS_IOC_FIEMAP, buffer)
            count = _HEADER.unpack_from(buffer)[3]
            if count == 0:
                return
            for index in range(count):
                logical, physical, length, _ = _EXTENT.unpack_from(buffer, _HEADER.size + index * _EXTENT.size)
                yield physical, physical + min(length, size - logical)
                start = logical + length


def used_bytes(volume):
    """The space of all file data on the bricks. A shared extent counts once."""
    paths = [path for brick in volume.bricks for path in brick.rglob("*")
             if ".glusterfs" not in path.parts and path.is_file()]
    extents = [(*extent, path.stat().st_dev) for path in paths for extent in _physical_ranges(path)]
    total, reached = 0, collections.defaultdict(int)
    for begin, end, disk in sorted(extents):
        total += max(0, end - max(begin, reached[disk]))
        reached[disk] = max(reached[disk], end)
    return total


def clone_with_shared_extents(volume, mount, source, target, uid=0):
    """Makes a clone, and fails if that takes half as much space as the source's data. Nothing else may be writing."""
    before = used_bytes(volume)
    clone(mount, source, target, uid=uid)
    growth, data_bytes = used_bytes(volume) - before, source.stat().st_blocks * 512
    assert growth < data_bytes / 2, f"the clone of {data_bytes} bytes shares no extents: it takes {growth} bytes"
