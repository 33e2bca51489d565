"""The statements of docs/reference/consistency.md. Each test names the statements that it checks."""

import ast
import contextlib
import ctypes
import errno
import fcntl
import mmap
import os
import shutil
import signal
import struct
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lib import gfapi
from lib.case import as_user, expect_errno, only_ashlar, quick, timeout
from lib.disks import FORMS, SHARDS
from lib.shell import run, wait_for
from lib.volume import Volume

MIB = 1 << 20
# With these, a test that passes cannot owe it to a cache that happened to expire.
LONG = "entry-timeout=600,attribute-timeout=600"
LONG_CONTENT = (("performance.quick-read-cache-timeout", "600"),)
UNCACHED = "entry-timeout=0,attribute-timeout=0"
SETTLE_S = 3.1  # after this long, a file's times prove that it has not changed
KINDS = ("single", "distribute", "2x3", "arbiter", "2xdisperse", "stripe", "sharded-replica3", "sharded-disperse")
LIBC = ctypes.CDLL(None, use_errno=True)


def _volume(box, kind="replica3", options=()):
    form, bricks = FORMS[kind.removeprefix("sharded-")]
    options = (*options, *(SHARDS if kind.startswith("sharded-") else ()))
    volume = Volume.create(box.node(), form=form, bricks=bricks, options=options)
    only_ashlar(volume, "does not provide close-to-open consistency")
    return volume


def _mount(volume, options=""):
    return volume.node.mount(volume.node, volume.name, options).path


def _for_kinds(kinds, quick_kind=None):
    """Decorator: makes a test `test_NAME_KIND` of the function `NAME(box, kind)` for each kind of volume."""

    def define(check):
        for kind in kinds:
            test = timeout(400)(lambda box, kind=kind: check(box, kind))
            test.__name__ = f"test_{check.__name__}_{kind.replace('-', '_')}"
            globals()[test.__name__] = quick(test) if kind == quick_kind else test
        return check

    return define


@contextlib.contextmanager
def _library(volume):
    """A libgfapi client, as a function that calls those of programs/gfapi_client.py."""
    argv = [*gfapi.PYTHON, "-c", (Path(__file__).parent / "programs" / "gfapi_client.py").read_text()]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    with volume.node.start([*argv, volume.node.address, volume.name], **pipes) as process:

        def ask(*request):
            print(request, file=process.stdin, flush=True)
            number, result = ast.literal_eval(process.stdout.readline())
            if number:
                raise OSError(number, f"glfs_{result}: {os.strerror(number)}", request[1])
            return result

        yield ask


@contextlib.contextmanager
def _opened(path, flags=os.O_RDONLY):
    fd = os.open(path, flags, 0o666)
    try:
        yield fd
    finally:
        os.close(fd)


def _write(path, data, flags=os.O_TRUNC, offset=0):
    with _opened(path, os.O_WRONLY | os.O_CREAT | flags) as fd:
        assert os.pwrite(fd, data, offset) == len(data)


def _by_read(path):
    with _opened(path) as fd:
        size = os.fstat(fd).st_size
        data = os.read(fd, 16 * MIB)
    assert size == len(data), f"{path}: fstat gives {size} bytes, read {len(data)}"
    return data


def _by_mmap(path):
    with _opened(path) as fd, mmap.mmap(fd, 0, prot=mmap.PROT_READ) as mapping:
        return mapping[:]


def _by_sendfile(path):
    """The kernel does not refresh the size for it."""
    with _opened(path) as fd, open(os.memfd_create("copy"), "rb") as copy:
        while os.sendfile(copy.fileno(), fd, None, 16 * MIB):
            pass
        copy.seek(0)
        return copy.read()


def _assert_same(found, expected, what):
    assert found == expected, f"{what}: {len(found)} bytes {found[-8:]} instead of {len(expected)} {expected[-8:]}"


def _changes(path, size):
    """Changes the file in one way after another, and yields its content after each."""
    _write(path, b"a" * size)
    yield "created", b"a" * size
    _write(path, b"b" * size, flags=0)
    yield "overwritten", b"b" * size
    before = path.stat()
    _write(path, b"c", flags=0, offset=size - 1)
    os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))
    yield "changed with its mtime restored", b"b" * (size - 1) + b"c"
    _write(path, b"more", flags=os.O_APPEND)
    yield "extended", b"b" * (size - 1) + b"cmore"
    os.truncate(path, size // 2)
    yield "truncated", b"b" * (size // 2)
    _write(path.with_suffix(".new"), b"d" * size)
    path.with_suffix(".new").rename(path)
    yield "replaced", b"d" * size
    path.rename(path.with_suffix(".old"))
    _write(path, b"e" * size)
    yield "rotated", b"e" * size


def _check_changes(writer, name, size, read):
    expect_errno(errno.ENOENT, read, name)
    for what, expected in _changes(writer / name, size):
        _assert_same(read(name), expected, f"{name}, {what}")


def _race(seconds, *steps):
    """Repeats each step on a thread of its own, for this long and until each has run 20 times."""
    counts, end, failed = [0] * len(steps), time.monotonic() + seconds, threading.Event()

    def repeat(index):
        try:
            while not failed.is_set() and (time.monotonic() < end or min(counts) < 20):
                steps[index](counts[index])
                counts[index] += 1
        except BaseException:
            failed.set()
            raise

    with ThreadPoolExecutor(len(steps)) as pool:
        list(pool.map(repeat, range(len(steps))))


@contextlib.contextmanager
def _stopped(volume):
    pids = [volume.brick_pid(index) for index in range(len(volume.bricks))]
    for pid in pids:
        os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        for pid in pids:
            os.kill(pid, signal.SIGCONT)


# -- Close and open -------------------------------------------------------------------------------


@quick
def test_close_waits_for_a_quorum(box):
    """Statement 1."""
    volume = _volume(box)
    fd = os.open(_mount(volume, LONG) / "file", os.O_WRONLY | os.O_CREAT)
    with ThreadPoolExecutor(1) as pool:
        with _stopped(volume):
            os.write(fd, b"data")
            closing = pool.submit(os.close, fd)
            time.sleep(0.5)
            assert not closing.done(), "close returned while no brick could answer"
        closing.result()
    assert [(brick / "file").read_bytes() for brick in volume.bricks].count(b"data") >= 2


@quick
def test_a_late_write_error_reaches_the_writer(box):
    """Statement 2."""
    volume = _volume(box, "single")
    mount = _mount(volume)
    closed, synced, written = (os.open(mount / name, os.O_WRONLY | os.O_CREAT) for name in "abc")
    others = [os.open(mount / name, os.O_WRONLY) for name in "abc"]
    volume.set("features.read-only", "on")
    wait_for("a read-only brick", lambda: run(["touch", mount / "probe"], check=False).returncode != 0)
    for fd, other in zip((closed, synced, written), others):
        os.write(fd, b"lost")
        expect_errno(errno.EROFS, os.close, other)  # another descriptor meets the error first
    expect_errno(errno.EROFS, os.close, closed)
    expect_errno(errno.EROFS, os.fsync, synced)
    expect_errno(errno.EROFS, os.write, written, b"more")
    expect_errno(errno.EROFS, os.close, synced)
    expect_errno(errno.EROFS, os.close, written)


@_for_kinds(KINDS, quick_kind="single")
def an_open_sees_what_was_closed(box, kind):
    """Statements 3, 4 and 17."""
    volume = _volume(box, kind, LONG_CONTENT)
    writer, reader = _mount(volume), _mount(volume, LONG)
    for size in (100, 5 * MIB):
        for read in (_by_read, _by_mmap, _by_sendfile):
            _check_changes(writer, f"{read.__name__}{size}", size, lambda name, read=read: read(reader / name))
    for data in (b"first", b"second", b"third"):
        (writer / "tree" / "inner").mkdir(parents=True)
        _write(writer / "tree" / "inner" / "file", data)
        assert _by_read(reader / "tree" / "inner" / "file") == data
        shutil.rmtree(writer / "tree")
    with _library(volume) as library:
        _check_changes(writer, "library", 100, lambda name: library("read", name))
        for number in range(20):
            data = b"%03d" % number
            library("write", "from-library", data, os.O_TRUNC)
            assert _by_read(reader / "from-library") == data
            _write(writer / "by-handle", data, flags=0)
            assert library("read_by_handle", "by-handle") == data


@quick
def test_an_open_verifies_the_name_it_came_through(box):
    """Statement 4, for a file with two names and for an ordinary user."""
    volume = _volume(box, "single")
    writer, reader = _mount(volume), _mount(volume, f"acl,{LONG}")
    for replaced, kept in ("ab", "dc"):
        _write(writer / replaced, b"old")
        os.link(writer / replaced, writer / kept)
        for name in sorted((replaced, kept)):
            assert _by_read(reader / name) == b"old"
        _write(writer / "new", b"new")
        (writer / "new").rename(writer / replaced)
        with contextlib.chdir(reader):
            as_user(1000, lambda name=replaced: _assert_same(_by_read(name), b"new", name))
        assert _by_read(reader / kept) == b"old"


@_for_kinds(("replica3", "sharded-replica3", "disperse"))
def an_open_avoids_a_brick_that_the_writer_missed(box, kind):
    """Statement 5."""
    no_heal = "cluster.disperse-self-heal-daemon" if kind == "disperse" else "cluster.self-heal-daemon"
    volume = _volume(box, kind, (*LONG_CONTENT, (no_heal, "off")))
    writer = _mount(volume, f"xlator-option={volume.name}-client-0.remote-subvolume=/no/such/brick")
    prefers_first = "" if kind == "disperse" else ",xlator-option=*-replicate-0.read-subvolume-index=0"
    reader = _mount(volume, LONG + prefers_first)
    for size in (100, 5 * MIB):
        # The reader has written this file to all bricks, and knows them all to be good.
        _write(reader / f"file{size}", b"a" * size)
        assert _by_read(reader / f"file{size}") == b"a" * size
        _write(writer / f"file{size}", b"z", flags=0, offset=size - 1)
        _assert_same(_by_read(reader / f"file{size}"), b"a" * (size - 1) + b"z", "overwritten")
        _check_changes(writer, f"changes{size}", size, lambda name: _by_read(reader / name))


@_for_kinds(("single", "sharded-replica3"), quick_kind="single")
def writes_through_a_mapping_are_seen(box, kind):
    """Statement 6."""
    volume = _volume(box, kind)
    writer, reader = _mount(volume), _mount(volume, LONG)
    size = 4 * MIB + 4096
    _write(writer / "file", bytes(size))
    LIBC.mmap.restype = ctypes.c_void_p
    for number in range(1, 11):
        fd = os.open(writer / "file", os.O_RDWR)
        address = LIBC.mmap(None, ctypes.c_size_t(size), mmap.PROT_WRITE, mmap.MAP_SHARED, fd, ctypes.c_long(0))
        if number % 2:
            os.close(fd)
        ctypes.memset(address + size - 1, number, 1)
        assert LIBC.munmap(ctypes.c_void_p(address), ctypes.c_size_t(size)) == 0
        if not number % 2:
            os.close(fd)
        assert _by_mmap(reader / "file")[-1] == number


@_for_kinds(KINDS, quick_kind="single")
def a_reader_survives_replacement(box, kind):
    """Statement 7."""
    _race_with_replacement(_volume(box, kind), 3 if kind == "single" else 8)


@_for_kinds(("replica3", "disperse"))
def a_reader_survives_replacement_with_a_brick_down(box, kind):
    """Statement 7. The lookups must not give the new file the handle of the replaced one either."""
    volume = _volume(box, kind)
    volume.kill_brick(index=1)
    _race_with_replacement(volume, 15)
    for handle in (volume.bricks[0] / ".glusterfs").glob("??/??/*"):
        assert handle.is_symlink() or os.getxattr(handle, "trusted.gfid").hex() == handle.name.replace("-", "")
        assert handle.is_symlink() or handle.stat().st_nlink > 1, handle


def _race_with_replacement(volume, seconds):
    writer, reader, uncached = _mount(volume), _mount(volume), _mount(volume, f"acl,{UNCACHED}")
    sizes = (2000, 100_000)

    def replace(number):
        _write(writer / f"new{number}", bytes([number % 256]) * sizes[number % 2])
        (writer / f"new{number}").rename(writer / "file")
        (writer / f"link{number}").symlink_to("target")
        (writer / f"link{number}").rename(writer / "link")

    def check(data):
        assert len(data) in sizes and len(set(data)) == 1, f"{len(data)} bytes, values {set(data)}"

    def read(mount):
        check(_by_read(mount / "file"))
        assert (mount / "file").stat().st_size in sizes
        assert os.readlink(mount / "link") == "target"

    replace(0)
    with _library(volume) as library:
        readers = [lambda _, mount=mount: read(mount) for mount in (writer, reader, reader, uncached)]
        _race(seconds, replace, *readers, lambda _: check(library("read", "file")))


@_for_kinds(KINDS, quick_kind="distribute")
def what_is_open_survives_removal(box, kind):
    """Statement 8."""
    volume = _volume(box, kind)
    here, other = _mount(volume, UNCACHED), _mount(volume)
    _write(other / "file", b"data")
    with _opened(here / "file") as fd:
        (other / "file").unlink()
        fcntl.flock(fd, fcntl.LOCK_EX)
        assert os.read(fd, 10) == b"data"
        assert os.lseek(fd, 0, os.SEEK_HOLE) == 4
        assert os.fstat(fd).st_nlink == 0
        assert _by_read(f"/proc/self/fd/{fd}") == b"data"
    for remover, holder in ((other, here), (other, other)):
        for name in ("removed", "replaced", "new"):
            (remover / name / "inner").mkdir(parents=True)
            (remover / name / "inner").rmdir()
        with _opened(holder / "removed") as removed, _opened(holder / "replaced") as replaced:
            before = os.fstat(replaced)
            (remover / "removed").rmdir()
            (remover / "new").rename(remover / "replaced")
            assert os.fstat(removed).st_nlink == 0
            after = os.fstat(replaced)
            assert (after.st_nlink, after.st_ino, after.st_mode) == (0, before.st_ino, before.st_mode)
        (remover / "replaced").rmdir()
    (other / "directory").mkdir()
    with _library(volume) as library:
        assert library("links_after_rmdir", "directory") == 0


# -- Locks ----------------------------------------------------------------------------------------


@_for_kinds(("single", "2x3", "sharded-disperse"), quick_kind="single")
def a_lock_invalidates_every_cache(box, kind):
    """Statements 9 and 17, and negative-timeout of statement 18."""
    volume = _volume(box, kind, LONG_CONTENT)
    first, second = _mount(volume), _mount(volume, f"{LONG},negative-timeout=600")
    for lock in (fcntl.flock, fcntl.lockf):
        old, new = first / lock.__name__, second / lock.__name__
        old.mkdir()
        for name in ("lock", "removed", "renamed", "grown"):
            _write(old / name, b"old")
        with _opened(old / "lock", os.O_RDWR) as holder, _opened(new / "lock", os.O_RDWR) as waiter:
            mapping = mmap.mmap(waiter, 3, prot=mmap.PROT_READ)
            lock(holder, fcntl.LOCK_EX)
            assert mapping[:] == b"old"
            assert all((new / name).stat().st_size == 3 for name in ("removed", "renamed", "grown"))
            assert not (new / "created").exists()
            os.pwrite(holder, b"new", 0)
            (old / "removed").unlink()
            (old / "renamed").rename(old / "elsewhere")
            _write(old / "created", b"new")
            _write(old / "grown", b"longer")
            expect_errno(errno.ENOENT, os.open, new / "created", os.O_RDONLY)
            lock(holder, fcntl.LOCK_UN)
            lock(waiter, fcntl.LOCK_EX)
            assert mapping[:] == b"new"
            mapping.close()
            assert not (new / "removed").exists() and not (new / "renamed").exists()
            assert (new / "grown").stat().st_size == 6
            assert _by_read(new / "created") == b"new"


@_for_kinds(("single", "2x3", "stripe", "sharded-disperse"))
def a_lock_makes_the_kernel_adopt_the_new_size(box, kind):
    """Statement 9, for the calls that use the kernel's size without asking for it."""
    volume = _volume(box, kind)
    here, there = _mount(volume, LONG), _mount(volume)
    libc_mmap = ctypes.CDLL(None).mmap
    libc_mmap.restype = ctypes.c_void_p

    def by_copy(call):
        def read(fd, _):
            with _opened(here / "copy", os.O_WRONLY | os.O_CREAT | os.O_TRUNC) as copy:
                done = 0
                while count := call(fd, copy, done):
                    done += count
            return (there / "copy").read_bytes()
        return read

    def by_splice(fd, _):
        (out, into), data = os.pipe(), b""
        while count := os.splice(fd, into, 4096, offset_src=len(data)):
            data += os.read(out, count)
        os.close(out)
        os.close(into)
        return data

    def by_mapping(fd, size):
        """Python's mmap would ask for the size. A write from a page beyond the end fails with EFAULT."""
        address = libc_mmap(None, ctypes.c_size_t(size), mmap.PROT_READ, mmap.MAP_SHARED, fd, ctypes.c_long(0))
        with open(box.scratch / "mapped", "wb", buffering=0) as file:
            file.write((ctypes.c_char * size).from_address(address))
        LIBC.munmap(ctypes.c_void_p(address), ctypes.c_size_t(size))
        return (box.scratch / "mapped").read_bytes()

    readers = (by_copy(lambda fd, copy, at: os.copy_file_range(fd, copy, 1 << 30, at)),
               by_copy(lambda fd, copy, at: os.sendfile(copy, fd, at, 1 << 30)), by_splice, by_mapping)
    for number, read in enumerate(readers):
        content, lock = b"", (fcntl.flock, fcntl.lockf)[number % 2]
        _write(there / f"log{number}", content)
        with _opened(here / f"log{number}", os.O_RDONLY) as fd:
            for more in map(os.urandom, (4097, 10, 300_000)):
                with open(there / f"log{number}", "ab") as file:
                    file.write(more)
                content += more
                lock(fd, fcntl.LOCK_SH)
                assert read(fd, len(content)) == content, (number, len(content))
                lock(fd, fcntl.LOCK_UN)


def test_a_lock_keeps_the_last_byte_that_a_mapping_has_changed(box):
    volume = _volume(box, "single")
    here, there = _mount(volume), _mount(volume)
    _write(there / "file", b"old")
    with _opened(here / "file", os.O_RDWR) as fd:
        _write(there / "file", b"longer")
        time.sleep(3)  # only the pages of a file that has not changed lately survive a lock
        with _opened(here / "file", os.O_RDONLY), mmap.mmap(fd, 6) as mapping:
            mapping[5] = ord("!")
            fcntl.lockf(fd, fcntl.LOCK_EX)
            assert mapping[:] == b"longe!"
    assert (there / "file").read_bytes() == b"longe!"


# For each size that it reads, counts in the last byte until the next line arrives, and prints the lost counts.
COUNT_IN_LAST_BYTE = """
import mmap, select, sys
while size := sys.stdin.readline():
    with open(sys.argv[1], "r+b") as file, mmap.mmap(file.fileno(), int(size)) as mapping:
        count, lost = mapping[-1], 0
        print(flush=True)
        while not select.select([0], [], [], 0)[0]:
            lost += mapping[-1] != count
            mapping[-1] = count = (count + 1) % 256
        sys.stdin.readline()
        lost += mapping[-1] != count
    print(lost, flush=True)
"""


def test_a_lock_keeps_the_last_byte_that_a_mapping_changes_meanwhile(box):
    volume = _volume(box, "single")
    here, there = _mount(volume), _mount(volume)
    _write(there / "file", b"x")
    with _opened(here / "file", os.O_RDWR) as fd, subprocess.Popen(
            [sys.executable, "-c", COUNT_IN_LAST_BYTE, here / "file"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as counter:
        def ask(line):
            print(line, file=counter.stdin, flush=True)
            return counter.stdout.readline()

        for size in range(2, 200):
            os.truncate(there / "file", size)
            ask(size)
            fcntl.lockf(fd, fcntl.LOCK_EX)
            assert ask("stop") == "0\n", size
            fcntl.lockf(fd, fcntl.LOCK_UN)


@quick
def test_a_lock_leaves_working_directories_and_mounts_alone(box):
    """Statement 9: names expire, but the kernel does not drop them."""
    mount = _mount(_volume(box, "single"))
    (mount / "work" / "inner").mkdir(parents=True)
    run(["mount", "-t", "tmpfs", "tmpfs", mount / "work" / "inner"])
    try:
        with contextlib.chdir(mount / "work"), _opened("lock", os.O_RDWR | os.O_CREAT) as fd:
            fcntl.flock(fd, fcntl.LOCK_EX)
            assert Path.cwd() == mount / "work"
            assert os.path.ismount("inner")
    finally:
        run(["umount", mount / "work" / "inner"], check=False)


@_for_kinds(KINDS, quick_kind="single")
def lock_files_exclude(box, kind):
    """Statement 10."""
    volume = _volume(box, kind)
    mounts, inside, turns = [_mount(volume), _mount(volume)], threading.Lock(), []

    def job(path, flags):
        with _opened(path, os.O_CREAT | flags) as fd:
            fcntl.flock(fd, fcntl.LOCK_EX)
            if not _leads_to(path, fd):
                return
            assert inside.acquire(blocking=False), "two jobs hold the lock"
            time.sleep(0.002)
            turns.append(path)
            inside.release()
            path.unlink()

    modes = (os.O_RDWR, os.O_RDWR, os.O_RDONLY, os.O_WRONLY | os.O_TRUNC)
    jobs = [lambda _, n=n, flags=flags: job(mounts[n % 2] / "lock", flags) for n, flags in enumerate(modes)]
    _race(3 if kind == "single" else 6, *jobs)
    assert len(turns) >= 10


def _leads_to(path, fd):
    try:
        return path.stat().st_ino == os.fstat(fd).st_ino
    except FileNotFoundError:
        return False


# -- Appends --------------------------------------------------------------------------------------


@_for_kinds(KINDS, quick_kind="single")
def appends_keep_their_order_and_stay_whole(box, kind):
    """Statements 11 and 12."""
    volume = _volume(box, kind)
    mounts = [_mount(volume, LONG), _mount(volume, LONG)]
    lines = [b"line %d\n" % number for number in range(60)]
    with _library(volume) as library:
        for number, line in enumerate(lines):
            if number % 3 == 2:
                library("write", "turns", line, os.O_APPEND)
                continue
            with _opened(mounts[number % 3] / "turns", os.O_RDWR | os.O_CREAT | os.O_APPEND) as fd:
                os.write(fd, line)
                assert os.lseek(fd, 0, os.SEEK_CUR) == len(b"".join(lines[:number + 1]))
    assert [_by_read(mount / "turns") for mount in mounts] == [b"".join(lines)] * 2

    def records(letter):
        return [letter * (MIB // 2 - 1 if number == 30 else 1000 + 77 * number) + b"\n" for number in range(60)]

    def append(mount, letter, flags):
        with _opened(mount / "together", flags) as fd:
            fcntl.fcntl(fd, fcntl.F_SETFL, os.O_APPEND)
            for record in records(letter):
                os.write(fd, record)

    # With O_RDWR alone, the writes go through the page cache, which splits them.
    for flags in (os.O_WRONLY | os.O_APPEND, os.O_RDWR):
        _write(mounts[0] / "together", b"")
        with ThreadPoolExecutor(2) as pool:
            list(pool.map(append, mounts, (b"a", b"b"), (flags, flags)))
        for mount in mounts:
            found = _by_read(mount / "together").splitlines(keepends=True)
            is_complete = sorted(found) == sorted(records(b"a") + records(b"b"))
            assert is_complete, f"{len(found)} records, {sum(len(set(one)) > 2 for one in found)} of them torn"

    # This write ends with a page, like the first part of a split one.
    _write(mounts[0] / "short", b"x" * (mmap.PAGESIZE - 2))
    with _opened(mounts[0] / "short", os.O_RDWR) as fd:
        fcntl.fcntl(fd, fcntl.F_SETFL, os.O_APPEND)
        os.write(fd, b"yz")
        assert (mounts[0] / "short").stat().st_size == mmap.PAGESIZE
    assert _by_read(mounts[1] / "short")[-3:] == b"xyz"


# -- Attributes -----------------------------------------------------------------------------------


def _facts(stat):
    fields = ("ino", "size", "nlink", "mode", "mtime_ns", "ctime_ns")
    return {field: getattr(stat, f"st_{field}") for field in fields}


def _make_objects(folder):
    """Each object had a different last operation. Returns their attributes as the maker sees them."""
    folder.mkdir()
    changes = {
        "made": lambda path: None,
        "chmod": lambda path: path.chmod(0o750),
        "chown": lambda path: os.chown(path, 7, 7),
        "xattr": lambda path: os.setxattr(path, "user.a", b"b"),
        "utime": lambda path: os.utime(path, (1, 2)),
        "renamed": lambda path: path.rename(folder / "moved").rename(path),
    }
    for name, change in changes.items():
        _write(folder / f"file-{name}", b"x" * 3000)
        (folder / f"dir-{name}" / "sub").mkdir(parents=True)
        _write(folder / f"dir-{name}" / "file", b"x")
        change(folder / f"file-{name}")
        change(folder / f"dir-{name}")
    for name in ("large", "truncated", "linked"):
        _write(folder / name, b"x" * 5 * MIB)
    os.truncate(folder / "truncated", 4 * MIB + 1)
    os.link(folder / "linked", folder / "link")
    _write(folder / "empty", b"")
    (folder / "symlink").symlink_to("large")
    os.mkfifo(folder / "fifo")
    return {name: _facts((folder / name).lstat()) for name in os.listdir(folder)}


def _differences(volume, expected, when):
    """Compares what lookup, stat, fstat and readdirp report with `expected`."""
    mounts = [volume.node.mount(volume.node, volume.name, options) for options in (LONG, LONG, UNCACHED)]
    looked_up, listed, uncached = (mount / "objects" for mount in mounts)
    views = {
        "lookup": {name: (looked_up / name).lstat() for name in expected},
        "readdirp": {entry.name: entry.stat(follow_symlinks=False) for entry in list(os.scandir(listed))},
        "stat": {name: (uncached / name).lstat() for name in expected},
        "fstat": {},
    }
    for name in expected.keys() - {"symlink", "fifo"}:
        with _opened(uncached / name) as fd:
            views["fstat"][name] = os.fstat(fd)
    for mount in mounts:
        mount.unmount()
    return [
        f"{when}, {how}, {name}: {field} is {value} instead of {expected[name][field]}"
        for how, view in views.items()
        for name, stat in sorted(view.items())
        for field, value in _facts(stat).items()
        if value != expected[name][field]
    ]


@_for_kinds((*KINDS, "striped-replica"), quick_kind="distribute")
def attributes_are_the_same_however_fetched(box, kind):
    """Statement 13."""
    volume = _volume(box, kind)
    expected = _make_objects(_mount(volume, LONG) / "objects")
    wrong = _differences(volume, expected, "all bricks up")
    if kind not in ("single", "distribute", "stripe"):
        time.sleep(1.5)  # a brick stores the times of writes within a second
        # Two replicas keep their quorum only while the first one is up.
        for index in (1, 3) if kind == "striped-replica" else range(len(volume.bricks)):
            volume.kill_brick(signal.SIGTERM, index)
            wrong += _differences(volume, expected, f"brick {index} down")
            volume.start("force")
    assert not wrong, f"{len(wrong)} differences:\n" + "\n".join(wrong[:40])


@_for_kinds(KINDS)
def tar_sees_no_change(box, kind):
    """Statement 13."""
    source = box.local("source")
    for folder in ("a", "a/b", "c"):
        (source / folder).mkdir()
        for number in range(10):
            _write(source / folder / str(number), b"x" * 9000 * number)
    archive = box.local("archive") / "source.tar"
    run(["tar", "-C", source, "-cf", archive, "."])
    volume = _volume(box, kind)
    mounts = [_mount(volume), _mount(volume)]
    (mounts[0] / "unpacked").mkdir()
    run(["tar", "-C", mounts[0] / "unpacked", "-xf", archive])
    shutil.copytree(source, mounts[0] / "copied", copy_function=shutil.copyfile)
    for mount in mounts:  # the pauses let the caches expire between tar's two looks at an object
        run(["tar", "-C", mount, "--checkpoint=60", "--checkpoint-action=sleep=1", "-cf", archive, "."])


@_for_kinds(("single", "replica3", "2xdisperse", "stripe"), quick_kind="single")
def listings_have_the_inode_numbers_of_stat(box, kind):
    """Statement 14."""
    volume = _volume(box, kind)
    folder = _mount(volume) / "parent" / "folder"
    folder.mkdir(parents=True)
    for number in range(50):
        _write(folder / f"file{number}", b"")
    expected = {name: os.lstat(f"{folder}/{name}").st_ino for name in (*os.listdir(folder), ".", "..")}
    LIBC.opendir.restype = LIBC.readdir.restype = ctypes.c_void_p
    LIBC.telldir.restype = ctypes.c_long
    directory, found = ctypes.c_void_p(LIBC.opendir(bytes(folder))), {}
    while entry := LIBC.readdir(directory):
        found[ctypes.string_at(entry + 19).decode()] = ctypes.c_uint64.from_address(entry).value
        LIBC.seekdir(directory, ctypes.c_long(LIBC.telldir(directory)))
    LIBC.closedir(directory)
    assert found == expected, found.items() - expected.items()
    with _library(volume) as library:
        assert library("inode_numbers", "parent/folder") == expected


# -- Caches ---------------------------------------------------------------------------------------


@quick
def test_caches_expire_without_an_open(box):
    """Statement 15."""
    volume = _volume(box)
    writer, reader = _mount(volume), _mount(volume)
    for name in ("file", "removed"):
        _write(writer / name, b"old")
    with _opened(reader / "file") as fd:
        assert os.pread(fd, 10, 0) == b"old" and (reader / "removed").exists()
        _write(writer / "file", b"newer")
        (writer / "removed").unlink()
        time.sleep(3.1)
        assert os.pread(fd, 10, 0) == b"newer"
        assert not (reader / "removed").exists()


def _has_cached_pages(path):
    """Whether the first page of the file is still cached after an open."""
    with _opened(path) as fd, mmap.mmap(fd, 4096, flags=mmap.MAP_PRIVATE) as mapping:
        resident = ctypes.create_string_buffer(1)
        assert LIBC.mincore(ctypes.byref(ctypes.c_char.from_buffer(mapping)), ctypes.c_size_t(4096), resident) == 0
    return bool(resident.raw[0] & 1)


def test_pages_of_an_unchanged_file_stay_cached(box):
    """Statement 16, and fopen-keep-cache of statement 18."""
    volume = _volume(box)
    writer, reader, keeper = _mount(volume), _mount(volume), _mount(volume, "fopen-keep-cache=yes")
    _write(writer / "file", b"a" * MIB)
    time.sleep(SETTLE_S)
    for mount in (reader, keeper):
        _by_read(mount / "file")
    assert _has_cached_pages(reader / "file")
    time.sleep(1.5)
    assert _has_cached_pages(reader / "file"), "expired attributes are no reason to drop pages"
    before = (writer / "file").stat()
    _write(writer / "file", b"b" * MIB, flags=0)
    os.utime(writer / "file", ns=(before.st_atime_ns, before.st_mtime_ns))
    assert not _has_cached_pages(reader / "file")
    assert _by_read(reader / "file") == b"b" * MIB
    assert _has_cached_pages(keeper / "file")


@quick
def test_pages_of_a_young_file_stay_cached_under_a_delegation(box):
    """Statement 16."""
    volume = _volume(box)
    _write(_mount(volume) / "file", b"a" * 4096)
    volume.stop()
    times = struct.pack(">BQ6Q", 1, 0, *[int(time.time()) + 3600, 0] * 3)
    for brick in volume.bricks:
        os.setxattr(brick / "file", "trusted.glusterfs.mdata", times)
    volume.start()
    writer, reader = _mount(volume), _mount(volume)
    os.listdir(reader)
    for _ in range(2):
        assert _by_read(reader / "file") == b"a" * 4096
    assert _has_cached_pages(reader / "file")
    # The times lie in the future, so this write does not change them.
    _write(writer / "file", b"b" * 4096, flags=0)
    assert _by_read(reader / "file") == b"b" * 4096


def test_flush_behind_applies_when_set_and_lazy_open_does_not(box):
    """Statement 18."""
    options = (("performance.flush-behind", "on"), ("performance.lazy-open", "on"), *LONG_CONTENT)
    volume = _volume(box, "single", options)
    mount, other = _mount(volume, LONG), _mount(volume)
    fd = os.open(mount / "file", os.O_WRONLY | os.O_CREAT)
    with ThreadPoolExecutor(1) as pool, _stopped(volume):
        os.write(fd, b"data")
        pool.submit(os.close, fd).result(timeout=20)
    _write(other / "small", b"data")
    with _opened(mount / "small") as fd:
        (other / "small").unlink()
        assert os.read(fd, 10) == b"data"
        fcntl.flock(fd, fcntl.LOCK_EX)
