"""The work for a range of a file depends on the data in it, and not on its length."""

import errno
import os
import resource
from pathlib import Path

from lib.case import expect_errno, timeout
from lib.disks import SHARDS, DiskVolume
from lib.shell import wait_for
from lib.syscalls import FALLOC_KEEP_SIZE, FALLOC_PUNCH_HOLE, FALLOC_ZERO_RANGE, fallocate

HUGE = 1 << 60
PLACES = (0, 5 << 20, HUGE // 4, HUGE // 2, HUGE - 4)


def limit_memory(pid):
    """A client that lists the parts of a huge range must not take the memory of the host."""
    limit = int(Path(f"/proc/{pid}/statm").read_text().split()[5]) * resource.getpagesize() + (500 << 20)
    resource.prlimit(pid, resource.RLIMIT_CORE, (0, 0))
    resource.prlimit(pid, resource.RLIMIT_DATA, (limit, limit))


def check(box, form, options=()):
    volume = DiskVolume.on_disks(box.node(), form, options=options)
    mount = volume.node.mount(volume.node, "vol", "direct-io-mode=yes")
    limit_memory(mount.client_pid())

    def contents():
        return [os.pread(fd, 4, place).replace(b"\0", b".").decode() for place in PLACES]

    fd = os.open(mount / "sparse", os.O_RDWR | os.O_CREAT)
    for place in PLACES:
        os.pwrite(fd, b"data", place)
    os.fsync(fd)
    fallocate(fd, FALLOC_PUNCH_HOLE | FALLOC_KEEP_SIZE, 1, HUGE // 4 + 1)
    assert contents() == ["d...", "....", "..ta", "data", "data"]
    assert 1 << 30 <= os.lseek(fd, 1 << 30, os.SEEK_DATA) <= HUGE // 4 + 2
    os.ftruncate(fd, HUGE // 4 + 3)
    os.ftruncate(fd, HUGE)
    assert contents() == ["d...", "....", "..t.", "....", "...."]
    os.pwrite(fd, b"data", PLACES[1])
    fallocate(fd, FALLOC_ZERO_RANGE, 1, PLACES[1] + 1)
    assert contents()[:2] == ["d...", "..ta"]
    os.close(fd)
    (mount / "sparse").unlink()
    wait_for("the removal of the shards", lambda: not any(any(brick.glob(".shard/*-*")) for brick in volume.bricks))

    for mode in (0, FALLOC_ZERO_RANGE):
        with open(mount / "full", "wb") as file:
            if mode and options == SHARDS:
                fallocate(file.fileno(), mode, 0, HUGE)  # a missing shard reads as zeros
            else:
                expect_errno((errno.ENOSPC, errno.EFBIG), fallocate, file.fileno(), mode, 0, HUGE)
    (mount / "full").unlink()


@timeout(120)
def test_sharded(box):
    check(box, "distribute", SHARDS)


@timeout(120)
def test_dispersed(box):
    check(box, "disperse")


@timeout(120)
def test_striped(box):
    check(box, "stripe")


@timeout(120)
def test_striped_without_coalescing(box):
    check(box, "stripe", [("cluster.stripe-coalesce", "off")])
