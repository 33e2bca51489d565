"""Runs `gluster volume check`, and plants what it must find on the bricks of a stopped volume."""

import itertools
import json
import os
import stat
import struct
import uuid

from lib import xattr_form

SIZES, LINKTO, MOVE = ("trusted.glusterfs." + name for name in ("shard.file-size", "dht.linkto", "dht.move"))


def check(volume, *words, status=None, min_age="0"):
    """Returns the JSON report, with `status` and `error` added. The exit status must be `status`, if that is given."""
    age = ("min-age", min_age) if min_age else ()
    result = volume.node.gluster("volume", "check", volume.name, *words, *age, "--json", check=False)
    assert result.stdout.startswith("{"), result
    document = json.loads(result.stdout)
    report = {"status": result.returncode, "error": document["opErrstr"], **document.get("volCheck", {})}
    left = [one for one in report.get("finding", ()) if not one["repaired"]]
    assert status in (None, result.returncode), {**report, "finding": left[:3]}
    return report


def listed(report, **having):
    """The kind and path of each finding that has these members."""
    return sorted((one["kind"], one["path"]) for one in report["finding"] if having.items() <= one.items())


def assert_clean(volume):
    report = check(volume, status=0)
    assert report["finding"] == [] and report["complete"] and report["objects"] > 0, report


def gfid_of(path):
    return str(uuid.UUID(bytes=xattr_form.get(path, "trusted.gfid")))


def handle(brick, gfid):
    return brick / ".glusterfs" / gfid[:2] / gfid[2:4] / gfid


class Bricks:
    """The bricks of a volume with two subvolumes. Each change is made on all bricks of a subvolume."""

    def __init__(self, volume, subvolume_type):
        half = len(volume.bricks) // 2
        self.sets = [volume.bricks[:half], volume.bricks[half:]]
        self.names = [f"{volume.name}-{subvolume_type}-{number}" for number in range(2)]

    def side(self, name):
        """The number of the subvolume that has the data."""
        paths = [bricks[0] / name for bricks in self.sets]
        modes = {n: stat.S_IMODE(path.lstat().st_mode) for n, path in enumerate(paths) if os.path.lexists(path)}
        (side,) = (n for n, mode in modes.items() if mode != stat.S_ISVTX)
        return side

    def holders(self, name):
        return self.sets[self.side(name)]

    def gfid(self, name):
        return gfid_of(self.holders(name)[0] / name)

    def write_on(self, mount, side, prefix, data):
        """Creates a file whose name hashes to this subvolume, and returns the name."""
        for name in (f"{prefix}{number}" for number in itertools.count()):
            (mount / name).write_bytes(data)
            if self.side(name) == side:
                return name
            (mount / name).unlink()

    def write_behind_linkto(self, mount, prefix, data):
        """Creates a file on the first subvolume with a linkto file on the second, and returns the name."""
        name = self.write_on(mount, 0, prefix + "-first", data)
        for number in itertools.count():
            os.rename(mount / name, mount / (name := f"{prefix}{number}"))
            if (self.sets[1][0] / name).exists():
                return name

    def remove(self, bricks, name, keep_handle=False):
        for brick in bricks:
            if not keep_handle:
                handle(brick, gfid_of(brick / name)).unlink()
            (brick / name).unlink()

    def remove_handle(self, bricks, name):
        for brick in bricks:
            handle(brick, gfid_of(brick / name)).unlink()

    def rename(self, name, new_name, gfid=None):
        for brick in self.holders(name):
            os.rename(brick / name, brick / new_name)
            if gfid:
                handle(brick, gfid).parent.mkdir(exist_ok=True)
                os.rename(handle(brick, gfid_of(brick / new_name)), handle(brick, gfid))
                os.setxattr(brick / new_name, xattr_form.stored("trusted.gfid"), uuid.UUID(gfid).bytes)

    def make_linkto(self, side, name, move=None):
        """Gives a file the mode and the xattrs of a linkto file, but leaves its data."""
        for brick in self.sets[side]:
            os.chmod(brick / name, stat.S_ISVTX)
            os.setxattr(brick / name, xattr_form.stored(LINKTO), self.names[1 - side].encode() + b"\0")
            if move:
                os.setxattr(brick / name, xattr_form.stored(MOVE), move + b"\0")

    def empty(self, name):
        for brick in self.holders(name):
            os.truncate(brick / name, 0)
            if "trusted.ec.size" in xattr_form.listed(brick / name):
                os.setxattr(brick / name, xattr_form.stored("trusted.ec.size"), bytes(8))

    def set_sizes(self, name, size, blocks):
        for brick in self.holders(name):
            os.setxattr(brick / name, xattr_form.stored(SIZES), struct.pack(">4q", size, 0, blocks, 0))
