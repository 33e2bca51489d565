"""A POSIX lock survives graph switches and restarts of the bricks, or its file descriptor fails."""

import errno
import fcntl
import os
import re
import signal
import struct
import subprocess
import time

from lib import kinds
from lib.case import expect_errno, timeout
from lib.kinds import for_kinds
from lib.shell import wait_for

MIB = 1 << 20
OFFSETS = (0, 128 << 10, 5 * MIB)  # the first block, another stripe, and another shard
UNCACHED = [("performance.write-behind", "off")]
WHOLE_FILE = struct.pack("hhqqi4x", fcntl.F_WRLCK, 0, 0, 0, 0)
WAYS = {
    "fcntl": lambda fd: fcntl.fcntl(fd, fcntl.F_SETLK, WHOLE_FILE),
    "ofd": lambda fd: fcntl.fcntl(fd, fcntl.F_OFD_SETLK, WHOLE_FILE),
    "flock": lambda fd: fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB),
}

# Locks /gfapi, and answers each line with the errno of a write, or 0. The line "unlock" releases the lock.
PROGRAM = """
import ctypes, os, struct, sys
from ctypes import c_long, c_void_p
lib = ctypes.CDLL("libgfapi.so.0", use_errno=True)
lib.glfs_new.restype = lib.glfs_open.restype = c_void_p
fs = c_void_p(lib.glfs_new(b"vol"))
lib.glfs_set_volfile_server(fs, b"tcp", sys.argv[1].encode(), 24007)
lib.glfs_set_logging(fs, sys.argv[2].encode(), 7)
assert lib.glfs_init(fs) == 0
fd = c_void_p(lib.glfs_open(fs, b"/gfapi", os.O_RDWR))
assert lib.glfs_posix_lock(fd, 6, ctypes.create_string_buffer(struct.pack("hhqqi", 1, 0, 0, 0, 0), 32)) == 0
for line in sys.stdin:
    if line.startswith("unlock"):
        status = lib.glfs_posix_lock(fd, 6, ctypes.create_string_buffer(struct.pack("hhqqi", 2, 0, 0, 0, 0), 32))
    else:
        status = lib.glfs_pwrite(fd, b"new", c_long(3), c_long(int(line)), 0, None, None)
    print(ctypes.get_errno() if status < 0 else 0, flush=True)
"""


def is_granted(lock, fd):
    try:
        lock(fd)
    except BlockingIOError:
        return False
    return True


class Holders:
    """A mount that holds a lock of each kind, a program with libgfapi that holds one, and a rival mount."""

    def __init__(self, box, kind):
        self.volume = volume = kinds.create(box.node(), kind, UNCACHED)
        self.mount, self.rival = (volume.node.mount(volume.node, volume.name, "direct-io-mode=on") for _ in range(2))
        for name in (*WAYS, "gfapi"):
            with open(self.mount / name, "wb", buffering=0) as file:
                for offset in OFFSETS:
                    os.pwrite(file.fileno(), b"old", offset)
        # A child process that starts later would close the locked files, and wait for their client and bricks.
        words = ["sh", "-c", "read go && gluster --mode=script volume stop vol && gluster volume start vol"]
        self.restarter = volume.node.start(words, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL)
        self.fds = {name: os.open(self.mount / name, os.O_RDWR) for name in WAYS}
        for name, lock in WAYS.items():
            lock(self.fds[name])
        self.log = box.scratch / "gfapi.log"
        self.program = volume.node.start(["/usr/bin/python3", "-c", PROGRAM, volume.node.address, self.log],
                                         stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        assert self.write_in_program(0) == 0
        self.switches = 0

    def write_in_program(self, offset):
        print(offset, file=self.program.stdin, flush=True)
        return int(self.program.stdout.readline())

    def switch_graphs(self, change=None):
        if change:
            change()
        else:
            self.volume.set("performance.quick-read", "on" if self.switches % 2 else "off")
        self.switches += 1
        for log in (self.mount.log, self.rival.log, self.log.read_text):
            wait_for("the graph switch", lambda log=log: f"switched to graph {self.switches}" in log())

    def restart_bricks(self):
        self.restarter.communicate(b"go\n")
        assert self.restarter.returncode == 0
        self.volume.wait_for_bricks(self.rival, len(self.volume.bricks))

    def rival_locks(self):
        """Returns the rival's file descriptor for each file, with the function that locks it."""
        return [(os.open(self.rival / name, os.O_RDWR), WAYS.get(name, WAYS["fcntl"])) for name in (*WAYS, "gfapi")]

    def assert_held(self):
        for fd, lock in self.rival_locks():
            expect_errno(errno.EAGAIN, lock, fd)
            os.close(fd)
        for offset in OFFSETS:
            assert all(os.pwrite(fd, b"new", offset) == 3 for fd in self.fds.values())
            assert self.write_in_program(offset) == 0

    def assert_failing(self):
        """The mount must be connected to all bricks. The program may still be reconnecting."""
        for offset in OFFSETS:
            for fd in self.fds.values():
                expect_errno(errno.EBADFD, os.pwrite, fd, b"new", offset)
            assert self.write_in_program(offset) in (errno.EBADFD, errno.ENOTCONN)


@for_kinds("single", "2x3", "arbiter", "disperse", "stripe", "sharded-distribute")
def a_lock_survives_a_switch_and_a_restart(box, kind):
    holders = Holders(box, kind)
    holders.switch_graphs()
    holders.restart_bricks()
    holders.assert_held()
    holders.switch_graphs()
    holders.assert_held()
    for fd in holders.fds.values():
        os.close(fd)
    holders.program.communicate()
    for fd, lock in holders.rival_locks():  # the kernel releases a file in the background
        wait_for("the release of the lock", lambda fd=fd, lock=lock: is_granted(lock, fd))


@for_kinds("replica3", "stripe")
def a_switch_does_not_reclaim_a_lock_that_was_released_during_an_outage(box, kind):
    holders = Holders(box, kind)
    for fd in holders.fds.values():
        os.close(fd)
    holders.volume.stop()
    assert holders.write_in_program("unlock") in (0, errno.ENOTCONN)
    holders.volume.start()
    holders.volume.wait_for_bricks(holders.rival, len(holders.volume.bricks))
    wait_for("a write", lambda: holders.write_in_program(0) == 0)
    holders.switch_graphs()
    assert holders.write_in_program(0) == 0
    assert all(is_granted(lock, fd) for fd, lock in holders.rival_locks())


@for_kinds("distribute", "2x3", "disperse", "stripe", "sharded-replica3", "sharded-2xdisperse")
def a_lost_lock_fails_its_descriptor_for_good(box, kind):
    holders = Holders(box, kind)
    holders.switch_graphs()
    stopped = (holders.mount.client_pid(), holders.program.pid)
    for pid in stopped:
        os.kill(pid, signal.SIGSTOP)
    try:
        holders.restart_bricks()
        taken = holders.rival_locks()
        for fd, lock in taken:
            lock(fd)
    finally:
        for pid in stopped:
            os.kill(pid, signal.SIGCONT)
    wait_for("the failed reclaim", lambda: "cannot reclaim a lock" in holders.mount.log())
    holders.volume.wait_for_bricks(holders.mount, len(holders.volume.bricks))
    holders.assert_failing()
    for fd, _ in taken:
        assert [os.pread(fd, 3, offset) for offset in OFFSETS[1:]] == [b"old", b"old"]
        os.close(fd)
    holders.switch_graphs()
    holders.assert_failing()


@for_kinds("single", "replica3", "disperse")
def a_lock_that_another_client_has_held_and_released_is_not_reclaimed(box, kind):
    holders = Holders(box, kind)
    (holders.mount / "read-only").touch()
    read_only = os.open(holders.mount / "read-only", os.O_RDONLY)
    WAYS["flock"](read_only)
    stopped = (holders.mount.client_pid(), holders.program.pid)
    for pid in stopped:
        os.kill(pid, signal.SIGSTOP)
    try:
        holders.restart_bricks()
        for fd, lock in (*holders.rival_locks(), (os.open(holders.rival / "read-only", os.O_RDWR), WAYS["fcntl"])):
            lock(fd)
            fcntl.flock(fd, fcntl.LOCK_UN)
            fcntl.fcntl(fd, fcntl.F_OFD_SETLK, struct.pack("hhqqi4x", fcntl.F_UNLCK, 0, 0, 0, 0))
            os.close(fd)
    finally:
        for pid in stopped:
            os.kill(pid, signal.SIGCONT)
    holders.volume.wait_for_bricks(holders.mount, len(holders.volume.bricks))
    holders.assert_failing()
    expect_errno(errno.EBADFD, os.close, read_only)


@timeout(180)
def test_a_waiting_client_does_not_take_a_lock_through_a_new_brick(box):
    holders = Holders(box, "replica3")
    volume = holders.volume
    # Starting a process flushes the holder's descriptors, which would bring their locks to the new brick.
    waiter = volume.node.start(["sh", "-c", 'cat; exec flock "$0" true', holders.rival / "flock"],
                               stdin=subprocess.PIPE)
    old, volume.bricks[0] = volume.brick_name(), volume.brick.parent / "new"
    volume.node.gluster("volume", "replace-brick", volume.name, old, volume.brick_name(), "commit", "force")
    wait_for("the heal", (volume.bricks[0] / "flock").exists)
    waiter.stdin.close()
    time.sleep(0.5)
    # The new brick grants the lock, so the waiter waits on the next brick, unless the holder's retry comes first.
    wait_for("the waiting request",
             lambda: any("(BLOCKED)" in volume.statedump(volume.brick_pid(index)) for index in (1, 0)), poll_s=1.5)
    holders.switch_graphs()
    assert os.pwrite(holders.fds["flock"], b"new", 0) == 3 and waiter.poll() is None
    os.close(holders.fds["flock"])
    assert waiter.wait(60) == 0


@for_kinds("replica3", "disperse")
def a_lock_that_was_released_while_a_brick_was_down_stays_released(box, kind):
    volume = kinds.create(box.node(), kind)
    mount, rival = (volume.node.mount(volume.node, volume.name) for _ in range(2))
    unlocked, closed = (os.open(mount / name, os.O_CREAT | os.O_RDWR) for name in ("unlocked", "closed"))
    for fd in unlocked, closed:
        WAYS["fcntl"](fd)
    volume.kill_brick()
    volume.wait_for_bricks(mount, len(volume.bricks) - 1)
    fcntl.lockf(unlocked, fcntl.LOCK_UN)
    os.close(os.open(mount / "closed", os.O_RDWR))  # closing any descriptor releases the locks of the process
    volume.start("force")
    for client in mount, rival:
        volume.wait_for_bricks(client, len(volume.bricks))
    for name in "unlocked", "closed":
        with open(rival / name, "r+") as file:
            assert is_granted(WAYS["fcntl"], file), name
    for fd in unlocked, closed:
        os.close(fd)


def wait_until_bricks_have_locks(volume):
    def count(index):
        time.sleep(1)  # two statedumps within a second would have the same name
        return len(re.findall(r"posixlk\S*\(ACTIVE\)", volume.statedump(volume.brick_pid(index))))

    for index in range(len(volume.bricks)):
        wait_for(f"all locks on brick {index}", lambda index=index: count(index) == len(WAYS) + 1)


@for_kinds("arbiter", "disperse")
def holders_and_a_waiter_outlast_the_restart_of_each_brick(box, kind):
    holders = Holders(box, kind)
    volume = holders.volume
    waiter = volume.node.start(["flock", holders.rival / "flock", "true"])
    for index, signum in enumerate((signal.SIGTERM, signal.SIGKILL, signal.SIGTERM)):
        volume.kill_brick(signum, index)
        volume.start("force")
        wait_until_bricks_have_locks(volume)
        for mount in holders.mount, holders.rival:
            volume.wait_for_bricks(mount, len(volume.bricks))
    holders.assert_held()
    assert waiter.poll() is None
    os.close(holders.fds["flock"])
    assert waiter.wait(60) == 0


@for_kinds("single", "replica2")
def added_replicas_get_the_locks(box, kind):
    holders = Holders(box, kind)
    volume = holders.volume
    added = range(len(volume.bricks), 3)
    volume.bricks += [volume.brick.parent / f"new{index}" for index in added]
    holders.switch_graphs(lambda: volume.node.gluster("volume", "add-brick", volume.name, "replica", "3",
                                                      *map(volume.brick_name, added), "force"))
    wait_until_bricks_have_locks(volume)
    holders.assert_held()
