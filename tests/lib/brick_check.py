#!/usr/bin/env python3
"""Checks a brick directory against the on-disk format (docs/internals/on-disk-format.md).

    tests/lib/brick_check.py BRICK        prints what is wrong; exit 1 when anything is

Every object has a gfid and a handle of the right kind; every handle has its object; link counts,
gfid2path and mdata xattrs fit; nothing unknown lies in .glusterfs. Files that a client holds open
after their removal are the only ones with a handle in .glusterfs/unlink.
"""

import os
import stat
import sys
import uuid
from pathlib import Path

if __name__ == "__main__":
    sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

from lib import xattr_form
from lib.xxh64 import xxh64  # noqa: E402

ROOT = uuid.UUID(int=1)
_LINKS_WITH_GFID2PATH = 500  # beyond that many names no more gfid2path xattrs are written
_KNOWN = {"indices", "last-changes", "unlink", "landfill", "health_check", "leases", "journal", "changelogs",
          "quarantine"}
_KNOWN |= {"quota", "quota.new", "salvage", "claimed", "former", "checksums"}


class BrickCheck:
    """Collects what is wrong with one brick; `problems` is empty for a sound one.

    is_ctime_on  objects must carry trusted.glusterfs.mdata (the root and internal objects need not)
    """

    def __init__(self, brick, is_ctime_on=True):
        self.brick = Path(brick)
        self.private = self.brick / ".glusterfs"
        self.is_ctime_on = is_ctime_on
        self.problems = []
        self.names = {}  # gfid: [(gfid of the parent, name)]
        self._check_root()
        self._walk(self.brick, ROOT)
        for gfid, names in self.names.items():
            self._check_object(gfid, names)
        self._check_private()

    def _bad(self, path, text):
        self.problems.append(f"{path}: {text}")

    def _xattr(self, path, name):
        try:
            return xattr_form.get(path, name)
        except OSError:
            return None

    def handle(self, gfid):
        text = str(gfid)
        return self.private / text[0:2] / text[2:4] / text

    def _check_root(self):
        if self._xattr(self.brick, "trusted.gfid") != ROOT.bytes:
            self._bad(self.brick, "trusted.gfid is not that of the root")
        if len(self._xattr(self.brick, "trusted.glusterfs.volume-id") or b"") != 16:
            self._bad(self.brick, "no trusted.glusterfs.volume-id of 16 bytes")
        if os.readlink(self.handle(ROOT)) != "../../..":
            self._bad(self.handle(ROOT), "does not point to the root as ../../..")

    def _walk(self, folder, parent):
        """Collects the names of all objects below `folder`; follows no symlink."""
        with os.scandir(folder) as entries:
            for entry in entries:
                if folder == self.brick and entry.name == ".glusterfs":
                    continue
                raw = self._xattr(entry.path, "trusted.gfid")
                if raw is None or len(raw) != 16 or raw == bytes(16):
                    self._bad(entry.path, f"trusted.gfid is {raw!r}")
                    continue
                gfid = uuid.UUID(bytes=raw)
                self.names.setdefault(gfid, []).append((parent, entry.name, Path(entry.path)))
                if entry.is_dir(follow_symlinks=False):
                    self._walk(Path(entry.path), gfid)

    # -- one object ---------------------------------------------------------------------------

    def _check_object(self, gfid, names):
        path = names[0][2]
        status = path.lstat()
        inodes = {other.lstat().st_ino for _, _, other in names}
        if len(inodes) > 1:
            self._bad(path, f"different objects share the gfid {gfid}: {[str(n[2]) for n in names]}")
        if stat.S_ISDIR(status.st_mode):
            self._check_directory(gfid, names)
        else:
            self._check_hard_handle(gfid, path, status, len(names))
            self._check_gfid2path(path, names)
        self._check_mdata(path)

    def _check_directory(self, gfid, names):
        parent, name, path = names[0]
        text = str(parent)
        expected = f"../../{text[0:2]}/{text[2:4]}/{text}/{name}"
        try:
            found = os.readlink(os.fsencode(self.handle(gfid)))
        except OSError as error:
            self._bad(path, f"no handle symlink: {error}")
            return
        if found != os.fsencode(expected):
            self._bad(path, f"handle points to {found!r}, not {expected!r}")
        if any(key.startswith("trusted.gfid2path") for key in xattr_form.listed(path)):
            self._bad(path, "a directory with gfid2path")

    def _check_hard_handle(self, gfid, path, status, count):
        try:
            handle = self.handle(gfid).lstat()
        except OSError as error:
            self._bad(path, f"no handle: {error}")
            return
        if (handle.st_dev, handle.st_ino) != (status.st_dev, status.st_ino):
            self._bad(path, "its handle is another object")
        if status.st_nlink != count + 1:
            self._bad(path, f"link count {status.st_nlink} with {count} names and a handle")

    def _check_gfid2path(self, path, names):
        keys = xattr_form.listed(path)
        found = {key: self._xattr(path, key) for key in keys if key.startswith("trusted.gfid2path.")}
        expected = {}
        for parent, name, _ in names:
            value = os.fsencode(f"{parent}/{name}")
            expected[f"trusted.gfid2path.{xxh64(value):016x}"] = value
        if len(names) <= _LINKS_WITH_GFID2PATH and found != expected:
            many = "too many " if expected.items() <= found.items() else ""
            self._bad(path, f"{many}gfid2path {found}, expected {expected}")

    def _check_mdata(self, path):
        value = self._xattr(path, "trusted.glusterfs.mdata")
        if value is None:
            # GlusterFS's heal daemon makes this directory, and has no clock for it.
            if self.is_ctime_on and not path.name.startswith(".glusterfs-anonymous-inode-"):
                self._bad(path, "no trusted.glusterfs.mdata")
            return
        if len(value) != 57 or value[0] != 1 or any(value[1:9]):
            self._bad(path, f"malformed mdata {value.hex()}")
        elif any(int.from_bytes(value[at : at + 8], "big") >= 10**9 for at in (17, 33, 49)):
            self._bad(path, f"mdata with a billion nanoseconds or more: {value.hex()}")

    # -- .glusterfs ---------------------------------------------------------------------------

    def _check_private(self):
        for entry in os.scandir(self.private):
            is_handles = len(entry.name) == 2 and all(c in "0123456789abcdef" for c in entry.name)
            if is_handles:
                for second in os.scandir(entry.path):
                    self._check_handles(entry.name, second)
            elif entry.name not in _KNOWN and not entry.name.endswith(".db"):
                self._bad(entry.path, "unknown in .glusterfs")
        for entry in os.scandir(self.private / "unlink"):
            if entry.name not in ("journal-closed", "recent-complete", "quota-count", "name-records.0",
                                  "name-records.1", "undo-slots", "recent-complete-2", "ashlar-lead",
                                  "checksum-epochs"):
                self._bad(entry.path, "an unlinked file is still held")
        for entry in os.scandir(self.private / "landfill"):
            self._bad(entry.path, "left in the landfill")
        self._check_indices()

    def _check_indices(self):
        for kind in ("xattrop", "dirty"):
            folder = self.private / "indices" / kind
            for entry in os.scandir(folder) if folder.is_dir() else ():
                if not entry.name.startswith(f"{kind}-"):
                    self._bad(entry.path, "a pending heal on a volume of one brick")

    def _check_handles(self, first, second):
        for entry in os.scandir(second.path):
            try:
                gfid = uuid.UUID(entry.name)
            except ValueError:
                self._bad(entry.path, "not named by a gfid")
                continue
            if (entry.name[0:2], entry.name[2:4]) != (first, second.name) or str(gfid) != entry.name:
                self._bad(entry.path, "in the wrong folder or not in canonical form")
            if gfid != ROOT and gfid not in self.names:
                target = f" -> {os.readlink(entry.path)}" if entry.is_symlink() else ""
                self._bad(entry.path, f"a handle without an object{target}")


def assert_sound(brick, **options):
    problems = BrickCheck(brick, **options).problems
    assert not problems, f"{len(problems)} problems of {brick}, first:\n" + "\n".join(problems[:15])


if __name__ == "__main__":
    if len(sys.argv) != 2 or not os.path.isdir(os.path.join(sys.argv[1], ".glusterfs")):
        sys.exit("usage: brick_check.py BRICK    (a directory with .glusterfs in it)")
    found = BrickCheck(sys.argv[1]).problems
    print("\n".join(found) if found else "sound")
    sys.exit(bool(found))
