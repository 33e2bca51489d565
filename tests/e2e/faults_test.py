"""One fault at a time, on a volume of one brick: calls wait and go on, or fail with the errno that docs/internals/reconnect.md names."""

import errno
import fcntl
import os
import signal
import subprocess
import threading
import time
from pathlib import Path

from lib.case import alone, expect_errno, only_ashlar, timeout
from lib.shell import is_alive, run, unshare_descriptors, wait_for

BLOCK = b"0123456789abcdef" * 256


class Writer(threading.Thread):
    """Writes and syncs one block after another to an open file until told to stop; keeps what went wrong."""

    def __init__(self, path):
        super().__init__(daemon=True)
        self.path, self.written, self.error = path, 0, None
        self._is_over = threading.Event()

    def run(self):
        unshare_descriptors()  # or a program that the test starts would wait for a dead brick
        try:
            fd = os.open(self.path, os.O_CREAT | os.O_RDWR, 0o644)
            while not self._is_over.is_set():
                os.pwrite(fd, BLOCK, self.written * len(BLOCK))
                os.fsync(fd)
                self.written += 1
            os.close(fd)
        except OSError as error:
            self.error = error

    def wait_for_more(self, blocks=5):
        """Returns when so many more blocks have been acknowledged; fails at once when a call failed."""
        wanted = self.written + blocks

        def has_them():
            assert self.error is None, self.error
            return self.written >= wanted

        wait_for("further blocks", has_them, timeout_s=60)

    def finish(self):
        self._is_over.set()
        self.join(60)
        assert not self.is_alive(), "a write hangs"
        assert self.error is None, self.error
        assert self.path.read_bytes() == BLOCK * self.written


def test_a_frozen_brick_makes_calls_wait(box):
    volume, mount = box.mounted_volume()
    writer = Writer(mount / "file")
    writer.start()
    writer.wait_for_more()
    pid = volume.brick_pid()
    os.kill(pid, signal.SIGSTOP)
    time.sleep(3)
    before = writer.written
    time.sleep(1)
    assert writer.written == before, "somebody acknowledges what no brick has"
    os.kill(pid, signal.SIGCONT)
    writer.wait_for_more()
    writer.finish()


def test_a_brick_that_was_given_up_is_taken_back(box):
    """Frozen for longer than the ping timeout: the connection is dropped and made anew, the open file goes on."""
    # By default, the ping timeout also ends the wait for a reconnect.
    volume, mount = box.mounted_volume("xlator-option=vol-client-0.ashlar.reconnect-wait=42",
                                       volume_options=[("network.ping-timeout", "2")])
    only_ashlar(volume, "fails such calls at once")
    writer = Writer(mount / "file")
    writer.start()
    writer.wait_for_more()
    with open(mount / "locked", "w") as locked:
        fcntl.lockf(locked, fcntl.LOCK_EX)
        writer.wait_for_more()
        pid = volume.brick_pid()
        os.kill(pid, signal.SIGSTOP)
        time.sleep(8)
        os.kill(pid, signal.SIGCONT)
        writer.wait_for_more()
        locked.write("still mine")
    writer.finish()
    assert (mount / "locked").read_text() == "still mine"


def test_a_brick_comes_back_on_another_port(box):
    volume, mount = box.mounted_volume()
    only_ashlar(volume, "fails such calls at once")
    writer = Writer(mount / "file")
    writer.start()
    writer.wait_for_more()
    before = port_of(volume)
    volume.kill_brick()
    listen = f"import socket, time; s = socket.create_server(('', {before})); print('ready', flush=True); time.sleep(100)"
    squatter = volume.node.start(["python3", "-c", listen], stdout=subprocess.PIPE)
    try:
        assert squatter.stdout.readline() == b"ready\n"
        volume.restart_brick()
        assert port_of(volume) != before
        writer.wait_for_more()
        writer.finish()
    finally:
        squatter.kill()
        squatter.wait()


def port_of(volume):
    out = volume.node.gluster("volume", "status", volume.name, "--xml").stdout
    return int(out.split("<port>")[1].split("<")[0])


@timeout(240)
def test_a_full_disk_harms_no_older_file(box):
    store = box.new_store(size_mib=320, kind="xfs")
    _, mount = box.mounted_volume(store=store)
    (mount / "old").write_bytes(BLOCK)
    written = fill(mount / "large")
    assert written > 50 << 20, written
    assert (mount / "old").read_bytes() == BLOCK
    expect_errno((errno.ENOSPC, errno.EDQUOT), fill, mount / "more", True)
    (mount / "large").unlink()
    wait_for("room for the next file", lambda: is_written(mount / "next"), timeout_s=30)
    assert (mount / "next").read_bytes() == BLOCK


def fill(path, shall_raise=False):
    """Writes until the disk is full; returns how much was acknowledged. What was synced must be there."""
    synced = 0
    fd = os.open(path, os.O_CREAT | os.O_RDWR, 0o644)
    try:
        while True:
            os.write(fd, BLOCK * 256)
            os.fsync(fd)
            synced += len(BLOCK) * 256
    except OSError as error:
        if shall_raise:
            raise
        assert error.errno in (errno.ENOSPC, errno.EDQUOT), error
    finally:
        try:
            os.close(fd)
        except OSError as error:  # a close may tell of the same failure again
            assert error.errno in (errno.ENOSPC, errno.EDQUOT), error
    with open(path, "rb") as file:
        for offset in range(0, synced, len(BLOCK) * 256):
            assert file.read(len(BLOCK) * 256) == BLOCK * 256, f"other data at {offset}"
    return synced


def is_written(path):
    try:
        path.write_bytes(BLOCK)
        return path.stat().st_size == len(BLOCK)
    except OSError:
        return False


def test_a_replicated_disk_that_became_read_only_can_still_be_read(box):
    check_read_only_disk(box, ("replica", "3"))


def test_a_dispersed_disk_that_became_read_only_can_still_be_read(box):
    check_read_only_disk(box, ("disperse", "3", "redundancy", "1"))


def check_read_only_disk(box, form):
    """As the kernel makes ext4 after an error of the disk, with the bricks at work."""
    store = box.new_store(size_mib=320, kind="ext4")
    volume, mount = box.mounted_volume(store=store, bricks=3, form=form)
    with open(mount / "old", "wb") as file:
        file.write(BLOCK)
        file.flush()
        os.fsync(file.fileno())
    device = run(["findmnt", "-no", "SOURCE", store]).stdout.strip()
    Path("/sys/fs/ext4", Path(device).name, "trigger_fs_error").write_text("on purpose")
    assert (mount / "old").read_bytes() == BLOCK
    expect_errno(errno.EROFS, os.mkdir, mount / "new")
    expect_errno(errno.EROFS, os.unlink, mount / "old")
    expect_errno(errno.EROFS, os.truncate, mount / "old", 3)
    assert all(is_alive(volume.brick_pid(index)) for index in range(3))
    for index in range(3):
        volume.kill_brick(index=index)
    wait_for("the last threads of the bricks to end", lambda: run(["umount", store], check=False).returncode == 0)
    image = store.with_suffix(".img")
    assert run(["fsck.ext4", "-fp", image], check=False).returncode in (0, 1)  # 1: it has mended something
    run(["mount", "-o", "loop", image, store])
    volume.start("force")
    volume.wait_for_bricks(mount, 3)  # all are unverified, so an old file can need all of them
    wait_for("the volume's return", lambda: is_written(mount / "next"), timeout_s=30)
    assert (mount / "old").read_bytes() == BLOCK


@alone
def test_an_emptied_brick_says_so_and_can_be_used_again(box):
    """Somebody deletes all files behind the brick's back, its private ones too."""
    volume, mount = box.mounted_volume()
    (mount / "folder").mkdir()
    (mount / "folder" / "file").write_bytes(BLOCK)
    run(["find", volume.brick, "-mindepth", "1", "-delete"])
    mount.drop_caches()
    expect_errno((errno.ENOENT, errno.ESTALE), os.stat, mount / "folder" / "file")
    volume.kill_brick()
    volume.restart_brick()
    wait_for("the volume's return", lambda: is_written(mount / "next"), timeout_s=30)
    assert os.listdir(mount.path) == ["next"]


def test_a_killed_client_leaves_no_locks(box):
    """Both kinds of lock; one asks again and again, the other waits in the kernel."""
    volume, first = box.mounted_volume()
    second = volume.node.mount(volume.node, volume.name)
    for name, lock in (("fcntl", fcntl.lockf), ("flock", fcntl.flock)):
        held = os.open(first / name, os.O_CREAT | os.O_RDWR, 0o644)
        with open(second / name, "r+") as wanted:
            lock(held, fcntl.LOCK_EX)
            expect_errno((errno.EAGAIN, errno.EACCES), lock, wanted, fcntl.LOCK_EX | fcntl.LOCK_NB)
            waiter = threading.Thread(target=lock, args=(wanted, fcntl.LOCK_EX), daemon=True)
            waiter.start()
            time.sleep(0.3)
            assert waiter.is_alive(), "two clients hold one lock"
            os.kill(first.client_pid(), signal.SIGKILL)
            waiter.join(20)
            assert not waiter.is_alive(), "the dead client's lock is still there"
        expect_errno(errno.ENOTCONN, os.close, held)
        first.abandon()
        first = volume.node.mount(volume.node, volume.name)
