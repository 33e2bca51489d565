"""Programs that keep working on a mount while its client is replaced."""

import errno
import fcntl
import mmap
import os
import random
import struct
import threading
import time

from lib.case import expect_errno
from lib.shell import wait_for

MIB = 1 << 20
_WHOLE_FILE = struct.pack("hhqqi4x", fcntl.F_WRLCK, 0, 0, 0, 0)
LOCKS = {
    "fcntl": lambda fd: fcntl.fcntl(fd, fcntl.F_SETLK, _WHOLE_FILE),
    "ofd": lambda fd: fcntl.fcntl(fd, fcntl.F_OFD_SETLK, _WHOLE_FILE),
    "flock": lambda fd: fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB),
}


def create(path, flags=0):
    return os.open(path, os.O_CREAT | os.O_RDWR | flags, 0o666)


class Loop(threading.Thread):
    """Calls `step(number)` until it is stopped. `slowest_s` is the time of the slowest step."""

    def __init__(self, step, pause_s=0.005):
        super().__init__(daemon=True)
        self.step, self.pause_s = step, pause_s
        self.steps, self.slowest_s, self.error = 0, 0.0, None
        self._is_stopping = False
        self.start()

    def run(self):
        try:
            while not self._is_stopping:
                began = time.monotonic()
                self.step(self.steps)
                self.slowest_s = max(self.slowest_s, time.monotonic() - began)
                self.steps += 1
                time.sleep(self.pause_s)
        except BaseException as error:
            self.error = error

    def await_progress(self):
        steps = self.steps
        wait_for("progress", lambda: self.error or self.steps > steps + 1, timeout_s=60)
        if self.error:
            raise self.error

    def stop(self):
        self._is_stopping = True
        self.join()
        if self.error:
            raise self.error


class Load:
    """Writes that are read back, a stream, an appender with a reader, and changes of names."""

    def __init__(self, directory):
        self.directory = directory
        self.model, self.random = bytearray(6 * MIB), random.Random(1)
        self.file = create(directory / "random")
        os.ftruncate(self.file, len(self.model))
        self.log = os.open(directory / "log", os.O_CREAT | os.O_WRONLY | os.O_APPEND)
        self.log_reader = os.open(directory / "log", os.O_RDONLY)
        self.stream = os.open(directory / "stream", os.O_CREAT | os.O_WRONLY)
        self.loops = [Loop(self._write_and_verify), Loop(self._append), Loop(self._change_names),
                      Loop(self._stream, pause_s=0.2)]

    def _write_and_verify(self, _):
        offset, data = self.random.randrange(len(self.model) - 9000), self.random.randbytes(9000)
        assert os.pwrite(self.file, data, offset) == len(data)
        self.model[offset:offset + len(data)] = data
        offset = self.random.randrange(len(self.model) - 9000)
        os.posix_fadvise(self.file, offset, 9000, os.POSIX_FADV_DONTNEED)
        assert os.pread(self.file, 9000, offset) == self.model[offset:offset + 9000]

    def _append(self, number):
        os.write(self.log, b"%09d\n" % number)
        assert os.read(self.log_reader, 100) == b"%09d\n" % number

    def _change_names(self, number):
        (self.directory / "new").write_text(str(number))
        os.rename(self.directory / "new", self.directory / f"name{number}")
        assert (self.directory / f"name{number}").read_text() == str(number)
        os.unlink(self.directory / f"name{number}")

    def _stream(self, number):
        assert os.pwrite(self.stream, bytes([number % 256]) * 6 * MIB, 0) == 6 * MIB

    def await_progress(self):
        for loop in self.loops:
            loop.await_progress()

    def finish(self, seen_elsewhere):
        """Stops, and checks the files in the same directory of another mount."""
        for loop in self.loops:
            loop.stop()
        for fd in (self.file, self.log, self.log_reader, self.stream):
            os.close(fd)
        assert (seen_elsewhere / "random").read_bytes() == self.model
        assert (seen_elsewhere / "log").read_bytes() == b"".join(b"%09d\n" % n for n in range(self.loops[1].steps))
        assert (seen_elsewhere / "stream").read_bytes() == bytes([(self.loops[3].steps - 1) % 256]) * 6 * MIB


class HeldLocks:
    """One lock of each kind on `mount`, and the same files on the mount `rival`."""

    def __init__(self, mount, rival):
        self.own = {name: create(mount / name) for name in LOCKS}
        for name, lock in LOCKS.items():
            lock(self.own[name])
        self.rivals = {name: os.open(rival / name, os.O_RDWR) for name in LOCKS}

    def assert_refused(self, _=None):
        for name, lock in LOCKS.items():
            expect_errno(errno.EAGAIN, lock, self.rivals[name])

    def assert_held(self):
        for fd in self.own.values():
            assert os.pwrite(fd, b"data", 0) == 4
            os.fsync(fd)
        self.assert_refused()

    def release(self):
        def is_granted(name):
            try:
                LOCKS[name](self.rivals[name])
            except BlockingIOError:
                return False
            return True

        for name in LOCKS:
            os.close(self.own[name])
            wait_for(f"the release of the {name} lock", lambda name=name: is_granted(name))
            os.close(self.rivals[name])


class WaitingLock(threading.Thread):
    """A program on `mount` that waits for a lock of the mount `rival`. `outcome` becomes 0 or an errno."""

    def __init__(self, mount, rival):
        super().__init__(daemon=True)
        self.outcome, self.held = None, create(rival / "wanted")
        fcntl.flock(self.held, fcntl.LOCK_EX)
        self.fd = os.open(mount / "wanted", os.O_RDWR)
        self.start()
        wait_for("the blocked request", lambda: "request_wait" in self._waits_in())

    def _waits_in(self):
        with open(f"/proc/self/task/{self.native_id}/wchan") as place:
            return place.read()

    def run(self):
        try:
            fcntl.flock(self.fd, fcntl.LOCK_EX)
            self.outcome = 0
        except OSError as error:
            self.outcome = error.errno

    def assert_granted_later(self):
        assert self.outcome is None, self.outcome
        fcntl.flock(self.held, fcntl.LOCK_UN)
        self.join(30)
        assert self.outcome == 0, self.outcome
        expect_errno(errno.EAGAIN, LOCKS["flock"], self.held)
        os.close(self.fd)
        os.close(self.held)


class OpenThings:
    """A mapping, a directory that is half read, and a descriptor of a directory, as a working directory is."""

    NAMES = [f"{number:03}" + "x" * 200 for number in range(300)]

    def __init__(self, directory):
        self.directory = directory
        (directory / "listed").mkdir()
        for name in self.NAMES:
            os.mknod(directory / "listed" / name)
        self.listing = os.scandir(directory / "listed")
        self.listed = [next(self.listing).name for _ in range(10)]
        self.place = os.open(directory / "listed", os.O_PATH)
        (directory / "mapped").write_bytes(b"a" * MIB)
        with open(directory / "mapped", "r+b") as file:
            self.mapping = mmap.mmap(file.fileno(), MIB)
        self.mapping[:6] = b"before"

    def finish(self, seen_elsewhere):
        assert sorted(self.listed + [entry.name for entry in self.listing]) == self.NAMES
        os.mkdir("made", dir_fd=self.place)
        os.close(self.place)
        assert (seen_elsewhere / "listed/made").is_dir()
        self.mapping[-5:] = b"after"
        self.mapping.flush()
        self.mapping.close()
        assert (seen_elsewhere / "mapped").read_bytes() == b"before" + b"a" * (MIB - 11) + b"after"
