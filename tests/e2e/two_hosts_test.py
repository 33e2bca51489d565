"""Programs on two mounts get the right result, or an error, with default options."""

import errno
import fcntl
import mmap
import os
import sqlite3
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from lib import kinds
from lib.case import expect_errno, only_ashlar, quick
from lib.clocks import NodeClock
from lib.kinds import for_kinds
from lib.shell import run, wait_for

# Commits rows until its input ends, and prints the number of each row that SQLite has accepted.
COMMITTER = """
import select, sqlite3, sys
db, row = sqlite3.connect(sys.argv[1], timeout=1, isolation_level=None), int(sys.argv[2])
while not select.select([sys.stdin], [], [], 0.005)[0]:
    try:
        db.execute("insert into t values (?, randomblob(9000))", (row,))
        print(row, flush=True)
    except sqlite3.OperationalError:
        pass
    row += 2
"""


def two_mounts(box, kind):
    volume = kinds.create(box.node(), kind)
    only_ashlar(volume, "gives wrong results here")
    return volume, *(volume.node.mount(volume.node, volume.name) for _ in range(2))


@for_kinds("single", "replica3", "disperse", "sharded-2x3")
def a_database_in_wal_mode_loses_no_commit(box, kind):
    _, first, second = two_mounts(box, kind)
    with closing(sqlite3.connect(first / "db")) as db:
        db.executescript("pragma journal_mode=wal; create table t(id, body); create index i on t(body)")
    programs = [subprocess.Popen(["python3", "-c", COMMITTER, mount / "db", str(row)], text=True,
                                 stdin=subprocess.PIPE, stdout=subprocess.PIPE)
                for row, mount in enumerate((first, second))]
    time.sleep(6)
    for program in programs:
        program.stdin.close()
    committed = {int(row) for program in programs for row in program.stdout}
    assert [program.wait() for program in programs] == [0, 0] and len(committed) > 10
    for mount in (first, second):
        with closing(sqlite3.connect(mount / "db")) as db:
            assert db.execute("pragma integrity_check").fetchall() == [("ok",)]
            assert committed <= {row for row, in db.execute("select id from t")}


@quick
def test_shared_memory_excludes_the_locks_of_other_mounts_while_it_is_in_use(box):
    _, first, second = two_mounts(box, "replica3")
    (first / "index").write_bytes(bytes(4096))
    with open(second / "index", "r+b") as other:
        with open(first / "index", "r+b") as own, mmap.mmap(own.fileno(), 4096) as memory:
            fcntl.lockf(own, fcntl.LOCK_SH, 1, 128)
            fcntl.lockf(other, fcntl.LOCK_SH | fcntl.LOCK_NB, 1, 128)  # nothing has been written yet
            fcntl.lockf(other, fcntl.LOCK_UN)
            fcntl.lockf(own, fcntl.LOCK_EX, 1, 120)
            memory[:3] = b"new"
            fcntl.lockf(own, fcntl.LOCK_UN, 1, 120)
            expect_errno(errno.EAGAIN, fcntl.lockf, other, fcntl.LOCK_SH | fcntl.LOCK_NB, 1, 0)
        fcntl.lockf(other, fcntl.LOCK_EX | fcntl.LOCK_NB)
        assert other.read(3) == b"new"


@for_kinds("replica3", "disperse", "sharded-distribute")
def appends_through_readable_descriptors_stay_whole(box, kind):
    _, *mounts = two_mounts(box, kind)
    lines = [letter * 2999 + b"\n" for letter in (b"a", b"b")]

    def append(mount, line):
        with open(mount / "log", "a+b", buffering=0) as log:
            for _ in range(200):
                assert log.write(line) == len(line)
            assert os.pread(log.fileno(), len(line), 0) in lines

    (mounts[0] / "log").touch()
    with ThreadPoolExecutor(2) as threads:
        list(threads.map(append, mounts, lines))
    assert sorted((mounts[0] / "log").read_bytes().splitlines(keepends=True)) == sorted(200 * lines)


@for_kinds("replica3", "disperse")
def a_direct_write_is_visible_when_it_returns(box, kind):
    _, *mounts = two_mounts(box, kind)
    (mounts[0] / "image").write_bytes(bytes(1 << 20))
    writer, reader = (os.open(mount / "image", os.O_RDWR | os.O_DIRECT) for mount in mounts)
    sent, received = mmap.mmap(-1, 4096), mmap.mmap(-1, 4096)
    for turn in range(50):
        sent[:8] = b"%08d" % turn
        os.pwrite(writer, sent, 0)
        os.preadv(reader, [received], 0)
        assert received[:8] == sent[:8]


@for_kinds("single", "replica3", "disperse")
def files_get_the_time_of_the_servers(box, kind):
    volume, right, _ = two_mounts(box, kind)
    clock = NodeClock(box.node())
    wrong = clock.mount(volume)
    (right / "file").write_text("price 000")
    with open(right / "file", "rb", buffering=0) as reader:
        for number, error_s in enumerate((-60, 3600, -86400), start=1):
            before = (right / "file").stat().st_mtime
            time.sleep(1.5)
            content = b"price %03d" % number
            with clock.wrong_by(error_s), open(wrong / "file", "r+b") as writer:
                writer.write(content)
                writer.flush()
                (wrong / f"new{number}").touch()
                os.utime(wrong / f"new{number}")
            wait_for("the new content", lambda: os.pread(reader.fileno(), 9, 0) == content, timeout_s=5)
            for name in ("file", f"new{number}"):
                assert before < (right / name).stat().st_mtime < time.time() + 1, (name, error_s)


def test_the_recycle_bin_counts_by_the_time_of_the_servers(box):
    volume = kinds.create(box.node(), "single", [("features.recycle-days", "7")])
    clock = NodeClock(box.node())
    mount = clock.mount(volume)
    (mount / "file").write_text("content")
    with clock.wrong_by(-30 * 86400):
        (mount / "file").unlink()
    volume.stop()
    volume.start()  # the daemon looks for expired entries now
    time.sleep(15)
    assert [path for path in volume.brick.glob(".recycle-bin/**/*") if path.is_file()]


def holder_and_successor(box, kind):
    volume = kinds.create(box.node(), kind, [("network.ping-timeout", "5")])
    only_ashlar(volume, "lets the former holder write")
    return volume, box.node(glusterd=False).mount(volume.node, volume.name), volume.node.mount(volume.node, volume.name)


def take_the_lock_over(volume, old, new):
    """Cuts the mount `old` off until `new` has had the lock and has written the file "journal"."""
    old.node.run(["ip", "route", "add", "blackhole", volume.node.address])
    volume.node.run(["ss", "-K", "dst", old.node.address])
    with open(new / "LOCK") as successor:
        fcntl.flock(successor, fcntl.LOCK_EX)
        (new / "journal").write_bytes(b"new")
    wait_for("the end of the connections", lambda: old.log().count("disconnected from") >= len(volume.bricks))
    old.node.run(["ip", "route", "del", "blackhole", volume.node.address])
    volume.wait_for_bricks(old, len(volume.bricks))


def test_a_script_that_has_lost_the_lock_of_a_descriptor_changes_nothing(box):
    volume, old, new = holder_and_successor(box, "replica3")
    script = "( flock 9; echo old >journal; echo locked; read line; echo bad >journal ) 9>LOCK"
    with subprocess.Popen(["sh", "-c", script], cwd=old.path, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        assert holder.stdout.readline() == b"locked\n"
        take_the_lock_over(volume, old, new)
        time.sleep(3)
        holder.communicate(b"\n", timeout=60)
    assert holder.returncode != 0 and (new / "journal").read_bytes() == b"new"


@for_kinds("single", "replica3", "disperse", "2x3")
def a_program_that_has_lost_its_lock_file_changes_nothing(box, kind):
    volume, old, new = holder_and_successor(box, kind)
    lock, journal = (os.open(old / name, os.O_RDWR | os.O_CREAT) for name in ("LOCK", "journal"))
    fcntl.flock(lock, fcntl.LOCK_EX)
    os.pwrite(journal, b"old", 0)
    os.fsync(journal)
    take_the_lock_over(volume, old, new)

    def write():
        os.pwrite(journal, b"bad", 0)
        os.fsync(journal)

    expect_errno(errno.EBADFD, write)
    expect_errno(errno.EBADFD, os.rename, old / "journal", old / "archive")
    assert run(["truncate", "-s", "0", old / "journal"], check=False).returncode != 0
    assert (new / "journal").read_bytes() == b"new"
    for fd in (journal, lock):
        expect_errno(errno.EBADFD, os.close, fd)

    def starts_anew():
        return run(["flock", old / "LOCK", "cp", new / "journal", old / "copy"], check=False).returncode == 0

    wait_for("a new program", starts_anew)
    assert (new / "copy").read_bytes() == b"new"
