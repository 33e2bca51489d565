"""Kills and power losses raise no false alarm of corruption (docs/internals/checksums.md)."""

import errno
import os
import random
import signal
import threading
import time

from lib.bitrot import BLOCK, flip, read_direct
from lib.case import expect_errno, only_ashlar, timeout
from lib.disks import LoopDisk
from lib.mount import Mount
from lib.shell import is_alive, run

# The graph of a brick, mounted directly, with epochs of one second.
VOLFILE = """volume posix
  type storage/posix
  option directory {brick}
  option ashlar.bitrot on
  option ashlar.scrub-throttle aggressive
end-volume
volume index
  type features/index
  option index-base {brick}/.glusterfs/indices
  option checkpoint-interval 1
  subvolumes posix
end-volume
"""
SIZE = 64 * BLOCK
KILLS, POWER_LOSSES = 20, 10


def change_until_it_fails(path):
    try:
        with open(path, "r+b", buffering=0) as file, open(path, "ab", buffering=0) as appender:
            while True:
                fd, offset, size = file.fileno(), random.randrange(SIZE), random.randrange(1, 5 * BLOCK)
                kind = random.randrange(10)
                if kind == 0:
                    os.ftruncate(fd, offset)
                elif kind == 1:
                    os.posix_fallocate(fd, offset, size)
                elif kind == 2:
                    appender.write(random.randbytes(size))
                elif kind == 3:
                    read_direct(fd, offset, size)
                else:
                    os.pwrite(fd, random.randbytes(size), offset)
                time.sleep(0.001)
    except OSError:
        pass  # the crash; the log shows whether a block was taken for bad


@timeout(400)
def test_crashes_raise_no_false_alarm_and_older_damage_is_still_found(box):
    node = box.node(glusterd=False)
    only_ashlar(node, "has no block checksums")
    disk, local = LoopDisk(box, "xfs"), box.local("graph")
    brick = disk.path / "brick"
    brick.mkdir()
    (local / "brick.vol").write_text(VOLFILE.format(brick=brick))

    def start():
        mount = Mount(node, box.new_mount_point())
        words = ["--volfile", local / "brick.vol", "--log-file", local / "log", "--direct-io-mode=yes", mount.path]
        node.run([node.product.program("glusterfs"), *words])
        box.mounts.append(mount)
        return mount

    mount = start()
    names = ["busy0", "busy1", "untouched", *(f"cold{number}" for number in range(POWER_LOSSES))]
    for name in names:
        (mount / name).write_bytes(random.randbytes(SIZE))
    time.sleep(5)
    for crash in range(KILLS + POWER_LOSSES):
        writers = [threading.Thread(target=change_until_it_fails, args=(mount / f"busy{n % 2}",)) for n in range(3)]
        for writer in writers:
            writer.start()
        time.sleep(random.uniform(0.1, 4 if crash % 10 == 0 else 1.2))
        pid, loses_power = mount.client_pid(), crash % 3 == 0
        if loses_power:
            # The new data reaches the disk; its checksum and the file's times do not.
            cold = f"cold{crash // 3}"
            with open(mount / cold, "r+b") as file:
                file.write(random.randbytes(SIZE))
            commands = ["-c", "sync_range -w -a 0 0", "-c", "shutdown"]
            run(["xfs_io", "-x", *commands, brick / cold])
        if is_alive(pid):
            os.kill(pid, signal.SIGKILL)
        for writer in writers:
            writer.join()
        mount.abandon()
        if loses_power:
            disk.unmount()
            disk.mount()
        mount = start()
        for name in names:
            (mount / name).read_bytes()
    assert "is corrupt" not in (local / "log").read_text()
    for name in ("untouched", "cold0"):
        flip(brick / name, 20 * BLOCK)
        expect_errno(errno.EIO, (mount / name).read_bytes)
