"""A brick tells a disk that is busy from one that hangs, and keeps the disk's queue short."""

import contextlib
import errno
import os
import subprocess
import time

from lib.case import expect_errno, timeout
from lib.disks import DiskVolume
from lib.lagging import delayed_calls, frozen, suspended, write_synced
from lib.shell import wait_for

MIB = 1 << 20
IMPATIENT = [("storage.health-check-interval", "1"), ("storage.health-check-timeout", "2")]


def make(box, file_system="xfs", options=()):
    volume = DiskVolume.on_disks(box.node(), "single", file_system, options)
    return volume, next(volume.node.file("/var/log/glusterfs/bricks").glob("*.log"))


@contextlib.contextmanager
def traced(box, pid, calls):
    """Yields the file in which strace lists these system calls."""
    path = box.scratch / "calls"
    with subprocess.Popen(["strace", "-fy", "-o", path, "-e", calls, "-p", str(pid)], stderr=subprocess.PIPE) as tracer:
        try:
            assert b"attached" in tracer.stderr.readline()
            yield path
        finally:
            tracer.terminate()
            tracer.communicate()


def check_health_follows_the_disk(box, file_system):
    volume, log = make(box, file_system, IMPATIENT)
    with delayed_calls(volume.brick_pid(), "pread64", 100):
        for _ in range(50):
            write_synced(volume.disks[0].path / "load", b"x")
            time.sleep(0.2)
        assert "goes down" not in log.read_text()
        with suspended(volume.brick_pid()):
            time.sleep(7)
        time.sleep(1)
        assert "goes down" not in log.read_text()
        wait_for("the failure of the idle disk", lambda: "completed no request" in log.read_text(), timeout_s=60)


@timeout(180)
def test_the_health_check_waits_while_xfs_completes_requests(box):
    check_health_follows_the_disk(box, "xfs")


@timeout(180)
def test_the_health_check_waits_while_btrfs_completes_requests(box):
    check_health_follows_the_disk(box, "btrfs")


def test_the_probe_finds_a_stall_without_creating_a_file(box):
    volume, log = make(box, options=[("network.lag-timeout", "1")])
    mount = volume.node.mount(volume.node, "vol")
    with traced(box, volume.brick_pid(), "openat") as calls:
        with frozen(volume.disks[0].path):
            writer = subprocess.Popen(["mkdir", mount / "d"])
            wait_for("the stall", lambda: "completed no write" in log.read_text())
        assert writer.wait() == 0
    assert "disk-probe" not in calls.read_text()


def test_a_stream_is_written_back_in_pieces_and_scattered_writes_are_not(box):
    volume, _ = make(box)
    path = volume.node.mount(volume.node, "vol") / "f"

    def pieces(offsets):
        with traced(box, volume.brick_pid(), "sync_file_range") as calls:
            fd = os.open(path, os.O_WRONLY | os.O_CREAT)
            for offset in offsets:
                os.pwrite(fd, bytes(MIB // 16), offset * MIB // 16)
            os.close(fd)
        return calls.read_text().count("WAIT_BEFORE")

    assert 4 <= pieces(range(1024)) <= 8
    assert 4 <= pieces(range(1024)) <= 8
    assert pieces(number * 397 % 1024 for number in range(256)) == 0


def test_fsync_reports_a_failed_write_back_of_a_piece(box):
    volume, log = make(box)
    fd = os.open(volume.node.mount(volume.node, "vol") / "f", os.O_WRONLY | os.O_CREAT)
    os.fsync(fd)
    volume.sync()
    volume.disks[0].fail_writeback()
    os.write(fd, os.urandom(28 * MIB))
    wait_for("the failure", lambda: "write-back of <gfid" in log.read_text())
    volume.disks[0].restore_writeback()
    expect_errno((errno.EIO, errno.ENOSPC), os.fsync, fd)
