"""A program that holds descriptors and a lock, writes, and lists a directory from before a row's event until after it.

It has a process of its own, because the test changes its user ID and starts programs, which would close their copies of
the descriptors. It works through the writer's mount, and uses a second client to list and to check.
"""

import contextlib
import errno
import fcntl
import itertools
import multiprocessing
import os
import random
import threading
import time
import traceback
from concurrent.futures import ThreadPoolExecutor

from lib.case import expect_errno
from lib.pairs.workload import sync

FOLDER = "witness"
# The names fill several replies of a listing.
LISTED = [f"listed{number:02}-{'x' * 200}" for number in range(40)]
# With several files of each kind, every subvolume is likely to have one, and a rebalance to move one.
IDLE, BUSY = ([f"{kind}{number}" for number in range(4)] for kind in ("idle", "busy"))
_RECORD = 1000


class _Program:
    """errors  the error numbers that the event may cause for a request in progress, which is then repeated"""

    def __init__(self, folder, second_folder, errors):
        self.folder, self.second_folder, self.errors = folder, second_folder, errors
        self.rng, self.is_over = random.Random(1), threading.Event()
        self.data, self.fds, self.counts = {}, {}, {"writes": 0, "listings": 0}

    def begin(self):
        (self.folder / "list").mkdir(parents=True)
        for name in LISTED:
            (self.folder / "list" / name).write_text(name)
        for name in (*IDLE, *BUSY, "locked"):
            self.fds[name], self.data[name] = os.open(self.folder / name, os.O_RDWR | os.O_CREAT, 0o644), b""
            self._extend(name, self.fds[name], 70_000)
        fcntl.lockf(self.fds["locked"], fcntl.LOCK_EX)
        self.directory = os.open(self.folder / "list", os.O_RDONLY)
        sync(self.folder)
        self._check_lock()
        self._list()
        threads = ThreadPoolExecutor(2)
        self.loops = [threads.submit(self._loop, "writes", self._write),
                      threads.submit(self._loop, "listings", self._list)]

    def _extend(self, name, fd, size):
        more, written = self.rng.randbytes(size), 0
        while written < size:  # the kernel reports a short write if its second request fails
            written += os.pwrite(fd, more[written:], len(self.data[name]) + written)
        os.fsync(fd)
        self.data[name] += more

    def _loop(self, counter, step):
        while not self.is_over.wait(0.1):
            try:
                step()
                self.counts[counter] += 1
            except OSError as error:
                if error.errno not in self.errors[counter]:
                    raise

    def _write(self):
        """Each record has a place of its own, so that no later write hides the loss of an earlier one."""
        name = BUSY[self.counts["writes"] % len(BUSY)]
        try:
            self._extend(name, self.fds[name], _RECORD)
        except OSError as error:
            if error.errno == errno.EIO and errno.EIO in self.errors["writes"]:
                # The manual tells a program to open such a file again. The close reports the same error.
                old, self.fds[name] = self.fds[name], os.open(self.folder / name, os.O_RDWR)
                with contextlib.suppress(OSError):
                    os.close(old)
            raise

    def _list(self):
        names = sorted(os.listdir(self.second_folder / "list"))
        wrong = {name[:8]: names.count(name) for name in {*names, *LISTED} if names.count(name) != LISTED.count(name)}
        assert not wrong, f"a listing has these names so many times: {wrong}"

    def _check_lock(self):
        with open(self.second_folder / "locked", "r+b") as file:
            expect_errno((errno.EAGAIN, errno.EACCES), fcntl.lockf, file, fcntl.LOCK_EX | fcntl.LOCK_NB)

    def make_progress(self):
        """Waits until both loops have succeeded once more for each file."""
        wanted = {counter: count + len(BUSY) for counter, count in self.counts.items()}
        deadline = time.monotonic() + 60
        while any(self.counts[counter] < count for counter, count in wanted.items()):
            for loop in filter(lambda loop: loop.done(), self.loops):
                loop.result()
            assert time.monotonic() < deadline, f"the loops are stuck at {self.counts}"
            time.sleep(0.02)

    def grow_idle_files(self):
        """The descriptors of these files take no part, so they do not learn where the files are."""
        for name in IDLE:
            with open(self.second_folder / name, "r+b") as file:
                self._extend(name, file.fileno(), 50_000)

    def end(self):
        self.make_progress()
        self.is_over.set()
        for loop in self.loops:
            loop.result()
        self._check_lock()
        for name, fd in self.fds.items():
            self._extend(name, fd, _RECORD)
            os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_DONTNEED)
            assert os.pread(fd, 1 << 24, 0) == self.data[name], f"the old descriptor of {name} reads wrong data"
        assert sorted(os.listdir(self.directory)) == LISTED, "the old descriptor of the directory lists wrong names"
        for fd in (*self.fds.values(), self.directory):
            os.close(fd)
        with open(self.second_folder / "locked", "r+b") as file:
            fcntl.lockf(file, fcntl.LOCK_EX)
        return self.data


def _serve(connection, program):
    for method in iter(connection.recv, None):
        try:
            connection.send((getattr(program, method)(), None))
        except Exception:
            connection.send((None, traceback.format_exc()))


class Witness:
    """Starts the program. Its methods call those of _Program, and fail if these do."""

    def __init__(self, writer, second, write_errors, listing_errors):
        self._connection, theirs = multiprocessing.Pipe()
        errors = {"writes": write_errors, "listings": listing_errors}
        self._pid = os.fork()  # after a failure, the child ends with the sandbox
        if self._pid == 0:
            try:
                _serve(theirs, _Program(writer / FOLDER, second / FOLDER, errors))
            finally:
                os._exit(0)
        theirs.close()
        self._data = None
        self._call("begin")

    def _call(self, method):
        self._connection.send(method)
        result, failure = self._connection.recv()
        assert not failure, f"the witness has failed:\n{failure}"
        return result

    def make_progress(self):
        self._call("make_progress")

    def grow_idle_files(self):
        self._call("grow_idle_files")

    def end(self):
        self._data = self._call("end")
        self._connection.send(None)
        os.waitpid(self._pid, 0)

    def check_files(self, what, mount):
        """After end(), a mount must have everything that the program has written."""
        listed = ((f"list/{name}", name.encode()) for name in LISTED)
        wrong = [name[:16] for name, data in itertools.chain(self._data.items(), listed)
                 if (mount / FOLDER / name).read_bytes() != data]
        assert not wrong, f"{what}: wrong data in {wrong}"
