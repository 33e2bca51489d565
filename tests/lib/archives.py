"""The archives of tests/data/releases, each of which has the disks and glusterd's directories of a pool."""

import hashlib
import json
import os
import stat
from pathlib import Path

from lib.disks import LoopDisk
from lib.pool import PoolVolume, connected
from lib.shell import run, wait_for

DIRECTORY = Path(__file__).resolve().parent.parent / "data/releases"
# Where each node has its disk. glusterd stores the paths of bricks, so they must be the same in each sandbox.
DISK = Path("/run/disk")
DISK_MIB = 96


def digest(data):
    return hashlib.sha256(data).hexdigest()[:16]


def describe(path):
    """The archives have the results, so the meaning of a key must not change."""
    status = path.lstat()
    names = os.listxattr(path, follow_symlinks=False)
    facts = {"mode": status.st_mode, "owner": [status.st_uid, status.st_gid],
             "xattrs": {name: os.getxattr(path, name).hex() for name in names if name.startswith(("user.", "system."))}}
    if stat.S_ISREG(status.st_mode):
        facts |= {"content": digest(path.read_bytes()), "links": status.st_nlink, "mtime_ns": status.st_mtime_ns}
    elif stat.S_ISLNK(status.st_mode):
        facts["target"] = os.readlink(path)
    return facts


def state_of(folder):
    return {str(path.relative_to(folder)): describe(path) for path in folder.rglob("*")}


def matches(found, expected):
    """An expected state has all names, but may leave out some of their facts."""
    return found.keys() == expected.keys() and all(expected[name].items() <= found[name].items() for name in found)


class Site:
    """Three nodes, each with one disk for all its bricks.

    notes  what the archive says of itself: the bricks of each volume, and the states that its folders may have
    """

    def __init__(self, box, release):
        self.box = box
        self.nodes = [box.node(release, glusterd=False) for _ in range(3)]
        self.disks = [LoopDisk(box, "ext4", DISK_MIB) for _ in self.nodes]
        self.notes = {"bricks": {}, "states": {}}
        for disk in self.disks:
            disk.unmount()

    def power_on(self):
        for node, disk in zip(self.nodes, self.disks):
            disk.mount()
            node.run(["mount", "--mkdir", "--bind", disk.path, DISK])
            node.start_glusterd()

    def wait_for_pool(self):
        wait_for("the pool", lambda: all(connected(node) == 2 for node in self.nodes), timeout_s=60, poll_s=0.5)

    def unmount_disks(self):
        for node, disk in zip(self.nodes, self.disks):
            wait_for("a free disk", lambda node=node: node.run(["umount", DISK], check=False).returncode == 0)
            disk.unmount()

    def volume(self, name):
        """Its `bricks` are the paths on the nodes, and its `seen` the same directories as the test sees them."""
        places = [(number % 3, f"{name}{number}") for number in range(self.notes["bricks"][name])]
        volume = PoolVolume(self.nodes[0], name, *(DISK / folder for _, folder in places))
        volume.nodes = [self.nodes[index] for index, _ in places]
        volume.seen = [self.disks[index].path / folder for index, folder in places]
        return volume

    def pack(self, archive):
        """The disks must not be mounted. An image keeps the inode numbers and ctimes, which recovery reads."""
        folder = self.box.local("archive")
        for node, disk in zip(self.nodes, self.disks):
            run(["cp", "--archive", node.state, folder / node.name])
            # The kernel replays the journal, whose old records would fill most of the archive.
            disk.mount()
            disk.unmount()
            run(["tune2fs", "-O", "^has_journal", disk.image])
            run(["e2image", "-ra", disk.image, folder / f"{node.name}.ext4"])
        (folder / "notes.json").write_text(json.dumps(self.notes, indent=1))
        run(["tar", "--create", "--sparse", "--sort=name", "--use-compress-program=xz -9e", "--file", archive,
             "--directory", folder, "."])

    def unpack(self, archive):
        folder = self.box.local("archive")
        run(["tar", "--extract", "--file", archive, "--directory", folder])
        self.notes = json.loads((folder / "notes.json").read_text())
        for node, disk in zip(self.nodes, self.disks):
            run(["cp", "--archive", "--no-target-directory", folder / node.name, node.state])
            run(["cp", folder / f"{node.name}.ext4", disk.image])
            run(["tune2fs", "-j", disk.image])
