"""What the next holder of a POSIX lock finds when the previous one has unlocked or closed the file on another mount."""

import fcntl
import mmap
import os
import struct
import subprocess

from lib import kinds
from lib.kinds import for_kinds
from lib.shell import wait_for

FLOCK_OPERATIONS = {fcntl.F_WRLCK: fcntl.LOCK_EX, fcntl.F_RDLCK: fcntl.LOCK_SH, fcntl.F_UNLCK: fcntl.LOCK_UN}
WAYS = {
    "fcntl": lambda fd, kind: fcntl.fcntl(fd, fcntl.F_SETLK, struct.pack("hhqqi4x", kind, 0, 0, 0, 0)),
    "ofd": lambda fd, kind: fcntl.fcntl(fd, fcntl.F_OFD_SETLK, struct.pack("hhqqi4x", kind, 0, 0, 0, 0)),
    "flock": lambda fd, kind: fcntl.flock(fd, FLOCK_OPERATIONS[kind] | fcntl.LOCK_NB),
}


def two_mounts(box, kind):
    volume = kinds.create(box.node(), kind)
    return [volume.node.mount(volume.node, volume.name) for _ in range(2)]


def count_in_mappings(paths, lock):
    fds = [os.open(path, os.O_RDWR) for path in paths]
    pages = [mmap.mmap(fd, 1) for fd in fds]
    # The first mount has the file to itself at first, and so gets the lock delegation.
    for count, host in enumerate([0] * 10 + [1, 0] * 5):
        lock(fds[host], fcntl.F_WRLCK)
        assert pages[host][0] == count, (paths[host], pages[host][0], count)
        pages[host][0] += 1
        lock(fds[host], fcntl.F_UNLCK)
    lock(fds[0], fcntl.F_WRLCK)
    pages[0][0] = 99
    for fd in fds:
        lock(fd, fcntl.F_RDLCK)
    assert pages[1][0] == 99, "a downgrade has kept the change back"
    for page, fd in zip(pages, fds):
        page.close()
        os.close(fd)


@for_kinds("single", "2x3", "disperse", "sharded-replica3")
def changes_in_a_mapping_follow_the_lock(box, kind):
    mounts = two_mounts(box, kind)
    for name, lock in WAYS.items():
        (mounts[0] / name).write_bytes(b"\0")
        count_in_mappings([mount / name for mount in mounts], lock)


@for_kinds("replica3", "disperse")
def a_lock_is_free_when_close_has_returned(box, kind):
    mount, rival = two_mounts(box, kind)
    for name, lock in WAYS.items():
        for number in range(30):
            is_writer = number % 2 == 0
            holder = os.open(mount / f"{name}{number}", os.O_CREAT | (os.O_RDWR if is_writer else os.O_RDONLY))
            lock(holder, fcntl.F_WRLCK if is_writer else fcntl.F_RDLCK)
            other = os.open(rival / f"{name}{number}", os.O_RDWR)
            if is_writer:
                os.write(holder, bytes(8000))
            os.close(holder)
            lock(other, fcntl.F_WRLCK)
            os.close(other)


@for_kinds("option", "bricks")
def changes_in_a_mapping_follow_a_delegated_lock_through_a_graph_switch(box, kind):
    volume = kinds.create(box.node(), "replica3")
    bricks = " ".join(f"{volume.node.address}:{brick}-new" for brick in volume.bricks)
    change = "set vol performance.quick-read off" if kind == "option" else f"add-brick vol {bricks} force"
    mount, rival = (volume.node.mount(volume.node, volume.name) for _ in range(2))
    (mount / "file").write_bytes(b"\0")
    # A child process that starts later would close the file, which writes its pages.
    switcher = volume.node.start(["sh", "-c", f"read go && gluster --mode=script volume {change}"],
                                 stdin=subprocess.PIPE, stdout=subprocess.DEVNULL)
    with open(mount / "file", "r+b") as file, mmap.mmap(file.fileno(), 1) as page:
        for _ in range(10):
            fcntl.lockf(file, fcntl.LOCK_EX)
            page[0] += 1
            fcntl.lockf(file, fcntl.LOCK_UN)
        switcher.communicate(b"go\n")
        wait_for("the graph switch", lambda: "switched to graph 1" in mount.log())
        with open(rival / "file", "rb") as other:
            fcntl.lockf(other, fcntl.LOCK_SH)
            assert other.read() == bytes([10])
