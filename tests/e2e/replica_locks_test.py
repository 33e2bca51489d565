"""Mandatory locks, fencing and client.strict-locks on replicated volumes."""

import errno
import fcntl
import os
import subprocess
import threading

from lib.case import expect_errno, timeout
from lib.shell import wait_for
from lib.volume import Volume

UNCACHED = [(f"performance.{name}", "off") for name in ("write-behind", "quick-read")]

# Reads "lock" or "write TEXT" from each line, and answers with an errno or 0.
PROGRAM = """
import ctypes, os, struct, sys
from ctypes import c_long, c_void_p
lib = ctypes.CDLL("libgfapi.so.0", use_errno=True)
lib.glfs_new.restype = lib.glfs_open.restype = c_void_p
fs = c_void_p(lib.glfs_new(b"vol"))
lib.glfs_set_volfile_server(fs, b"tcp", sys.argv[1].encode(), 24007)
assert lib.glfs_init(fs) == 0
fd = c_void_p(lib.glfs_open(fs, b"/file", os.O_RDWR | os.O_NONBLOCK))
for line in sys.stdin.buffer:
    verb, *words = line.split()
    if verb == b"lock":
        status = lib.glfs_file_lock(fd, 6, ctypes.create_string_buffer(struct.pack("hhqqi", 1, 0, 0, 0, 0), 32), 1)
    else:
        status = lib.glfs_pwrite(fd, words[0], c_long(len(words[0])), c_long(0), 0, None, None)
    print(ctypes.get_errno() if status < 0 else 0, flush=True)
"""


def program(volume):
    words = ["/usr/bin/python3", "-c", PROGRAM, volume.node.address]
    process = volume.node.start(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def ask(line):
        print(line, file=process.stdin, flush=True)
        return int(process.stdout.readline())

    return ask


def make(box, options, mounts=1):
    options = [*UNCACHED, ("cluster.self-heal-daemon", "off"), *options]
    volume = Volume.create(box.node(), form=("replica", "3"), bricks=3, options=options)
    mounts = [volume.node.mount(volume.node, volume.name, "direct-io-mode=on") for _ in range(mounts)]
    (mounts[0] / "file").write_text("old")
    return volume, *mounts


def copies(volume):
    return [(brick / "file").read_text() for brick in volume.bricks]


def stop(volume, mount, index):
    volume.kill_brick(index=index)
    volume.wait_for_bricks(mount, 2)


def start(volume, *mounts):
    volume.start("force")
    for mount in mounts:
        volume.wait_for_bricks(mount, 3)


def test_a_forced_lock_blocks_others_even_on_a_brick_that_missed_it(box):
    volume, first, second = make(box, [("locks.mandatory-locking", "forced")], mounts=2)
    holder = os.open(first / "file", os.O_RDWR)
    stop(volume, first, 0)
    fcntl.lockf(holder, fcntl.LOCK_EX, 3)
    start(volume, first, second)
    impatient, patient = (os.open(second / "file", os.O_RDWR | flag) for flag in (os.O_NONBLOCK, 0))
    expect_errno(errno.EAGAIN, os.pwrite, impatient, b"bad", 0)
    expect_errno(errno.EAGAIN, os.pread, impatient, 3, 0)
    os.pwrite(impatient, b"!", 3)
    writer = threading.Thread(target=os.pwrite, args=(patient, b"2nd", 0))
    writer.start()
    writer.join(0.5)
    os.pwrite(holder, b"1st", 0)
    assert writer.is_alive() and copies(volume) == ["1st!"] * 3
    fcntl.lockf(holder, fcntl.LOCK_UN, 3)
    writer.join()
    assert copies(volume) == ["2nd!"] * 3


@timeout(180)
def test_a_mandatory_lock_stays_mandatory_when_all_bricks_restart(box):
    volume, mount = make(box, [("locks.mandatory-locking", "optimal")])
    holder, other = program(volume), program(volume)
    with open(mount / "file", "r+") as advisory:
        fcntl.lockf(advisory, fcntl.LOCK_EX)
        assert other("write adv") == 0
    assert holder("lock") == 0
    assert other("write bad") == other("lock") == errno.EAGAIN
    volume.stop()
    start(volume, mount)
    wait_for("the holder", lambda: holder("write own") == 0)
    assert wait_for("the other", lambda: (code := other("write bad")) != errno.ENOTCONN and [code]) == [errno.EAGAIN]
    assert "bad" not in copies(volume)


@timeout(180)
def test_a_fenced_holder_stays_fenced_when_a_brick_returns(box):
    volume, mount = make(box, [("locks.mandatory-locking", "optimal"), ("features.enforce-mandatory-lock", "on")])
    os.setxattr(mount / "file", "trusted.glusterfs.enforce-mandatory-lock", b"1")
    old, new = program(volume), program(volume)
    assert old("write bad") == errno.EBUSY
    assert old("lock") == old("write 1st") == 0
    stop(volume, mount, 0)
    assert new("lock") == 0
    start(volume, mount)
    clients = ("volume", "status", "vol", volume.brick_name(0), "clients")
    wait_for("all clients", lambda: int(volume.node.gluster(*clients).stdout.split("connected : ")[1].split()[0]) >= 4)
    assert old("write bad") == errno.EBUSY and copies(volume) == ["1st"] * 3
    assert new("write 2nd") == 0 and copies(volume) == ["2nd"] * 3
    assert old("write bad") == errno.EBUSY


def test_a_strict_lock_that_too_few_bricks_have_fails_writes(box):
    volume, mount = make(box, [("client.strict-locks", "on")])
    locked = os.open(mount / "file", os.O_RDWR)
    stop(volume, mount, 0)
    fcntl.lockf(locked, fcntl.LOCK_EX)
    start(volume, mount)
    os.pwrite(locked, b"new", 0)
    stop(volume, mount, 1)
    start(volume, mount)
    expect_errno(errno.EBADFD, os.pwrite, locked, b"bad", 0)
    assert copies(volume) == ["new"] * 3 and (mount / "file").read_text() == "new"
