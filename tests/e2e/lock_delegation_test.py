"""A mount that grants the POSIX locks of a file itself keeps the guarantees of ordinary locks."""

import errno
import fcntl
import mmap
import os
import re
import threading

from lib import kinds, restarts
from lib.case import expect_errno
from lib.kinds import for_kinds
from lib.shell import unshare_descriptors, wait_for

# With these, a test that passes cannot owe it to a cache that happened to expire.
LONG = "entry-timeout=600,attribute-timeout=600,negative-timeout=600"


def lock(fd, byte):
    fcntl.lockf(fd, fcntl.LOCK_EX | fcntl.LOCK_NB, 1, byte)


def unlock(fd, byte):
    fcntl.lockf(fd, fcntl.LOCK_UN, 1, byte)


def local_grants(mount):
    dumps = (path.read_text() for path in (mount / ".meta/graphs/active").glob("*-client-*/private"))
    return sum(int(re.search(r"\nlocks-granted-locally = (\d+)", dump)[1]) for dump in dumps)


def await_local_grant(mount, fd, byte):
    """Returns with a lock on the byte that the mount has granted itself."""

    def is_local():
        before = local_grants(mount)
        lock(fd, byte)
        return local_grants(mount) > before

    wait_for("a delegation", is_local)


@for_kinds("single", "2x3", "disperse", "stripe", "sharded-replica3")
def a_lock_shows_the_changes_of_another_client(box, kind):
    volume = kinds.create(box.node(), kind)
    mount, rival = (volume.node.mount(volume.node, volume.name, LONG) for _ in range(2))
    (mount / "file").write_bytes(b"old")
    fd, other = (os.open(one / "file", os.O_RDWR) for one in (mount, rival))
    with mmap.mmap(fd, 3, prot=mmap.PROT_READ) as mapping:
        await_local_grant(mount, fd, 0)
        assert mapping[:] == b"old" and not (mount / "guarded").exists()
        expect_errno(errno.EAGAIN, lock, other, 0)
        await_local_grant(mount, fd, 0)
        assert mapping[:] == b"old" and not (mount / "guarded").exists()
        unlock(fd, 0)
        lock(other, 0)
        os.pwrite(other, b"new and longer", 0)
        (rival / "guarded").write_text("made under the lock")
        unlock(other, 0)
        lock(fd, 0)
        assert mapping[:] == b"new" and os.pread(fd, 99, 0) == b"new and longer"
        assert (mount / "guarded").read_text() == "made under the lock"

        await_local_grant(mount, fd, 0)
        assert mapping[:] == b"new"
        os.pwrite(other, b"raw", 0)  # without a lock
        os.fsync(other)
        lock(fd, 0)
        assert mapping[:] == b"raw"


class BusyHolder(threading.Thread):
    """Holds byte 0 under a delegation, and locks byte 1 all the time, so that a new delegation follows each one."""

    def __init__(self, mount):
        super().__init__(daemon=True)
        self.mount, self.error = mount, None
        self.is_ready, self.must_stop = threading.Event(), threading.Event()
        self.start()
        assert self.is_ready.wait(60), self.error

    def run(self):
        try:
            unshare_descriptors()
            fd = os.open(self.mount / "file", os.O_RDWR | os.O_CREAT)
            await_local_grant(self.mount, fd, 1)
            lock(fd, 0)
            self.is_ready.set()
            while not self.must_stop.wait(0.01):
                lock(fd, 1)
            os.write(fd, b"still the holder")
            os.close(fd)
        except (OSError, AssertionError) as error:
            self.error = error

    def finish(self):
        self.must_stop.set()
        self.join()
        assert self.error is None, self.error


@for_kinds("replica3", "disperse")
def delegated_locks_survive_a_switch_and_a_restart(box, kind):
    volume = kinds.create(box.node(), kind)
    mount, rival = (volume.node.mount(volume.node, volume.name) for _ in range(2))
    holder = BusyHolder(mount)
    restarts.restart(mount)
    wait_for("a delegation to the new client", lambda: local_grants(mount) > 0)
    switches = mount.log().count("switched to graph")
    volume.set("performance.quick-read", "off")
    wait_for("the graph switch", lambda: mount.log().count("switched to graph") > switches)
    other = os.open(rival / "file", os.O_RDWR)
    expect_errno(errno.EAGAIN, lock, other, 0)
    holder.finish()
    lock(other, 0)


@for_kinds("replica3", "disperse")
def a_supervised_mount_keeps_exactly_its_delegated_locks_after_a_crash(box, kind):
    volume = kinds.create(box.node(), kind)
    mount, rival = (volume.node.mount(volume.node, volume.name, options) for options in ("supervise", ""))
    fd = os.open(mount / "file", os.O_RDWR | os.O_CREAT)
    other = os.open(rival / "file", os.O_RDWR)
    await_local_grant(mount, fd, 1)
    lock(fd, 0)
    unlock(fd, 1)
    restarts.crash(mount)
    lock(other, 1)
    expect_errno(errno.EAGAIN, lock, other, 0)
    assert os.write(fd, b"still the holder") == 16
