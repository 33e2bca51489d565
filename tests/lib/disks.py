"""Bricks on real file systems that can lose power, fail write-back and develop bad sectors."""

import fcntl
import os
import signal
import struct
import subprocess
from pathlib import Path
from xml.etree import ElementTree

from lib.shell import is_alive, run, wait_for
from lib.volume import Volume

FILE_SYSTEMS = ("xfs", "ext4", "btrfs")
# Volume type: the words for `volume create`, and the number of bricks.
FORMS = {
    "single": ((), 1),
    "distribute": ((), 2),
    "replica2": (("replica", "2"), 2),
    "replica3": (("replica", "3"), 3),
    "arbiter": (("replica", "3", "arbiter", "1"), 3),
    "disperse": (("disperse", "3", "redundancy", "1"), 3),
    "disperse6": (("disperse", "6", "redundancy", "2"), 6),
    "stripe": (("stripe", "2"), 2),
    "striped-replica": (("stripe", "2", "replica", "2"), 4),
    "2x3": (("replica", "3"), 6),
    "2xdisperse": (("disperse", "3", "redundancy", "1"), 6),
}
SHARDS = (("features.shard", "on"), ("features.shard-block-size", "4MB"))

_IN_MEMORY_MIB_MAX = 16384
_LOOP_SET_STATUS64, _LOOP_GET_STATUS64 = 0x4C04, 0x4C05
_LOOP_INFO_BYTES, _LOOP_SIZE_LIMIT_AT = 232, 32  # struct loop_info64
_MKFS = {
    "xfs": ["mkfs.xfs", "-q", "-K", "-i", "size=512"],
    "ext4": ["mkfs.ext4", "-q", "-b", "4096", "-E", "nodiscard,lazy_itable_init=0,lazy_journal_init=0"],
    "ext4-no-journal": ["mkfs.ext4", "-q", "-b", "4096", "-O", "^has_journal"],
    "xfs-64k": ["mkfs.xfs", "-q", "-K", "-b", "size=65536"],  # Linux mounts it from 6.12 on
    "btrfs": ["mkfs.btrfs", "-q"],
}


def is_in_memory(directory: Path) -> bool:
    return run(["stat", "--file-system", "--format=%T", directory]).stdout.strip() in ("tmpfs", "ramfs")


class LoopDisk:
    """A file system on a loop device. Its sparse image lies in a tmpfs of its own.

    A global sync(2) by any process on the machine writes this disk back too, and hides a loss.
    An image that is too large for memory lies in the scratch directory if that is on a disk, and then
    cannot fail write-back.
    """

    def __init__(self, box, kind, size_mib=400):
        self.kind = kind
        self.path = box.new_store(kind="dir")
        self._pool = box.new_store(kind="dir")
        self._size_mib = size_mib
        self._commits = 0
        # A tmpfs of its own ends with the namespace, so a run that is killed leaves nothing in memory.
        if size_mib <= _IN_MEMORY_MIB_MAX or is_in_memory(self._pool):
            run(["mount", "-t", "tmpfs", "-o", f"size={size_mib + 16}m", "tmpfs", self._pool])
        self.image = self._pool / "image"
        with open(self.image, "wb") as image:
            image.truncate(size_mib << 20)
        run([*_MKFS[kind], self.image])
        self.mount()

    def mount(self):
        run(["mount", "-o", "loop", self.image, self.path])

    def unmount(self):
        wait_for(f"the unmounting of {self.path}", lambda: run(["umount", self.path], check=False).returncode == 0)

    def sync(self):
        run(["sync", "-f", self.path])

    def commit_journal(self):
        """Makes metadata durable, but not file data, as the file system's own timer would."""
        self._commits += 1
        with open(self.path / f"commit{self._commits}", "wb", buffering=0) as file:
            file.write(b"x")
            os.fsync(file.fileno())

    def cut_power(self):
        """Shuts the file system down without writing anything back."""
        if self.kind != "btrfs":
            run(["xfs_io", "-x", "-c", "shutdown", self.path])
            return
        # Only some kernels can shut btrfs down. A device that has shrunk to one sector rejects all of its requests.
        with open(run(["findmnt", "-no", "SOURCE", self.path]).stdout.strip(), "rb") as device:
            status = bytearray(_LOOP_INFO_BYTES)
            fcntl.ioctl(device, _LOOP_GET_STATUS64, status)
            struct.pack_into("Q", status, _LOOP_SIZE_LIMIT_AT, 512)
            fcntl.ioctl(device, _LOOP_SET_STATUS64, status)

    def fail_writeback(self):
        """Exhausts the pool below the disk, so that writes to blocks never written before fail."""
        used = os.statvfs(self._pool)
        used_bytes = (used.f_blocks - used.f_bfree) * used.f_frsize
        run(["mount", "-o", f"remount,size={used_bytes}", self._pool])

    def restore_writeback(self):
        run(["mount", "-o", f"remount,size={self._size_mib + 16}m", self._pool])

    def damage(self, marker):
        """Makes each sector that holds the bytes `marker` unreadable, and returns their number.

        Only btrfs can do this: its checksums turn a changed byte of the image into EIO.
        """
        assert self.kind == "btrfs"
        self.sync()
        found = subprocess.run(["grep", "-abFo", "-e", marker, self.image], capture_output=True, check=False)
        assert found.returncode in (0, 1), found.stderr
        offsets = [int(line.split(b":")[0]) for line in found.stdout.splitlines()]
        with open(self.image, "r+b") as image:
            for offset in offsets:
                os.pwrite(image.fileno(), bytes([marker[0] ^ 0xFF]), offset)
        self.drop_cached_data()
        return len(offsets)

    def drop_cached_data(self):
        """Makes the next read of each file go to the disk."""
        for path in self.path.rglob("*"):
            if path.is_file() and not path.is_symlink():
                with open(path, "rb") as file:
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


class DiskVolume(Volume):
    """A volume in which each brick has a LoopDisk of its own, in `disks`."""

    @classmethod
    def on_disks(cls, node, form, file_system="xfs", options=(), name="vol", size_mib=400, checkpoints="periodic"):
        """Creates and starts the volume; `form` is a key of FORMS.

        `checkpoints` is the value of debug.checkpoints. With the product's default, little would be left to lose.
        """
        words, count = FORMS[form]
        disks = [LoopDisk(node.sandbox, file_system, size_mib) for _ in range(count)]
        volume = cls(node, name, *(disk.path / "brick" for disk in disks))
        volume.disks = disks
        node.gluster("volume", "create", name, *words, *map(volume.brick_name, range(count)), "force")
        if checkpoints != "all" and node.product.is_ashlar and node.product is node.sandbox.ours:
            volume.set("debug.checkpoints", checkpoints)
        for key, value in options:
            volume.set(key, value)
        volume.start()
        return volume

    def add_disks(self, count, size_mib=400):
        """Adds `count` bricks on new disks."""
        first = len(self.bricks)
        for _ in range(count):
            self.disks.append(LoopDisk(self.node.sandbox, self.disks[0].kind, size_mib))
            self.bricks.append(self.disks[-1].path / "brick")
        added = range(first, first + count)
        self.node.gluster("volume", "add-brick", self.name, *map(self.brick_name, added), "force")
        wait_for("the new bricks", lambda: all(map(self.is_brick_up, added)))

    def sync(self):
        for disk in self.disks:
            disk.sync()

    def lose_power(self, *indexes):
        """Cuts the power of these bricks. They stay down until restore_power()."""
        pids = [self.brick_pid(index) for index in indexes]
        # The disks stop one after another, and the later bricks must not accept changes meanwhile.
        for pid in pids[1:]:
            os.kill(pid, signal.SIGSTOP)
        for index in indexes:
            self.disks[index].cut_power()
        for pid in filter(is_alive, pids):
            os.kill(pid, signal.SIGKILL)
        for index in indexes:
            self.disks[index].unmount()

    def restore_power(self, *indexes):
        """Mounts the disks of these bricks again and starts the bricks."""
        for index in indexes:
            self.disks[index].mount()
        self.node.gluster("volume", "start", self.name, "force", check=False)  # others may still lack their disks
        wait_for("the bricks' return", lambda: all(map(self.is_brick_up, indexes)))

    def entries_to_heal(self):
        """The number of entries in `heal info` for each brick; None for a brick that does not answer."""
        out = self.node.gluster("volume", "heal", self.name, "info", "--xml").stdout
        counts = [brick.findtext("numberOfEntries") for brick in ElementTree.fromstring(out).iter("brick")]
        return [int(count) if count.isdigit() else None for count in counts]

    def wait_until_healed(self, timeout_s=60):
        try:
            wait_for("the end of heal", lambda: set(self.entries_to_heal()) == {0}, timeout_s=timeout_s, poll_s=0.3)
        except AssertionError as error:
            raise AssertionError(self.node.gluster("volume", "heal", self.name, "info").stdout) from error
