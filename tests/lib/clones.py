"""Making clones, and measuring the space that they take."""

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
    """The space of all file data on the bricks, which must share one disk. A shared extent counts once."""
    paths = [path for brick in volume.bricks for path in brick.rglob("*")
             if ".glusterfs" not in path.parts and path.is_file()]
    total = reached = 0
    for begin, end in sorted(extent for path in paths for extent in _physical_ranges(path)):
        total += max(0, end - max(begin, reached))
        reached = max(reached, end)
    return total
