"""Reads the virtual xattr glusterfs.locations."""

import os

XATTR = "glusterfs.locations"


def page(path, offset=None):
    """One reply, as a list of (offset, length, kind, [host])."""
    text = os.getxattr(path, XATTR if offset is None else f"{XATTR}.{offset}").decode()
    rows = (line.split(" ") for line in text.splitlines())
    return [(int(start), int(length), kind, hosts.split(",")) for start, length, kind, hosts in rows]


def of(path):
    """All lines of a file."""
    lines = more = page(path)
    while more:
        more = page(path, lines[-1][0] + lines[-1][1])
        lines = lines + more
    return lines
