"""A mount survives the suspension and the crash of its client, and reports every write that a crash has lost."""

import contextlib
import ctypes
import errno
import os
import random
import signal
import socket
import subprocess
import threading
import time
from pathlib import Path

from lib import kinds, restarts
from lib.case import expect_errno, quick, timeout
from lib.kinds import for_kinds
from lib.open_work import LOCKS, MIB, HeldLocks, Load, Loop, OpenThings, WaitingLock, create
from lib.restarts import KERNEL_MODES, Operator
from lib.shell import is_alive, wait_for

for_kernel_modes = for_kinds(*KERNEL_MODES)
# What a request that was in progress may return after a crash. The kernel retries an open only once after ESTALE, and
# the new client does not know that it has done so.
CRASH_ERRORS = (errno.EIO, errno.ENOTCONN, errno.ECONNABORTED, errno.ESTALE)


class Held:
    """A volume, a mount whose holder is the test, and a second mount."""

    def __init__(self, box, kind, mode="resend", options=(), words=()):
        self.volume = kinds.create(box.node(), kind, options)
        self.mount = restarts.mount_with(self.volume, *KERNEL_MODES[mode], *words)
        self.rival = self.volume.node.mount(self.volume.node, self.volume.name)
        self.operator = Operator(self.mount)
        assert self.operator.hold() == "ok"

    def suspend(self):
        assert (outcome := self.operator.ask("suspend")) == "ok", outcome

    def kill(self):
        os.kill(restarts.recorded_pid(self.mount), signal.SIGKILL)

    def resume(self):
        assert (outcome := self.operator.resume()) == "ok", outcome

    @contextlib.contextmanager
    def stopped_bricks(self, first=0):
        pids = [self.volume.brick_pid(index) for index in range(first, len(self.volume.bricks))]
        for pid in pids:
            os.kill(pid, signal.SIGSTOP)
        try:
            yield
        finally:
            for pid in pids:
                os.kill(pid, signal.SIGCONT)


class Call(threading.Thread):
    """A system call that is waiting for the mount."""

    def __init__(self, call, *arguments):
        super().__init__(daemon=True)
        self.call, self.outcome = lambda: call(*arguments), None
        self.start()
        place = Path(f"/proc/self/task/{self.native_id}/wchan")
        wait_for("the request", lambda: "request_wait" in place.read_text())
        time.sleep(0.3)  # the client reads it

    def run(self):
        try:
            self.call()
            self.outcome = 0
        except OSError as error:
            self.outcome = error.errno

    def errno(self):
        self.join(60)
        return self.outcome


def supervisor_of(mount):
    return int(Path(f"/proc/{mount.client_pid()}/stat").read_text().rpartition(")")[2].split()[1])


def can_resend():
    return tuple(map(int, os.uname().release.split("-")[0].split(".")[:2])) >= (6, 9)


# --- Suspension -------------------------------------------------------------------------------------------------------


@for_kernel_modes
def programs_wait_during_a_suspension(box, kind):
    held = Held(box, "replica3", kind, [("performance.delegations", "write")])
    things, locks = OpenThings(held.mount.path), HeldLocks(held.mount, held.rival)
    waiting, load = WaitingLock(held.mount, held.rival), Load(held.mount.path)
    nameless = create(held.mount / "nameless")
    os.unlink(held.mount / "nameless")
    for _ in range(5):
        load.await_progress()
        held.suspend()
        held.resume()
    load.finish(held.rival.path)
    things.finish(held.rival.path)
    locks.assert_held()
    waiting.assert_granted_later()
    expect_errno(errno.EBADFD, os.write, nameless, b"x")


@for_kinds("single", "replica3", "disperse")
def the_bricks_keep_the_locks_of_a_mount_without_a_client(box, kind):
    held = Held(box, kind)
    locks = HeldLocks(held.mount, held.rival)
    logs = list(held.volume.node.logs.glob("bricks/*.log"))
    assert len(logs) == len(held.volume.bricks)
    for end in held.kill, held.suspend, held.suspend, held.suspend, held.kill:
        before = [log.read_text().count("disconnecting client") for log in logs]
        end()
        for log, count in zip(logs, before):
            wait_for("the end of the session", lambda: log.read_text().count("disconnecting client") > count)
        locks.assert_refused()
        held.resume()
        locks.assert_held()
    locks.release()


@timeout(180)
def test_a_lock_that_another_client_took_meanwhile_fails_its_descriptor(box):
    held = Held(box, "replica3")
    locks = HeldLocks(held.mount, held.rival)
    held.suspend()
    assert held.operator.await_end() == "ok"
    for name in "flock", "fcntl":
        wait_for("the release of the lock", lambda: not is_refused(LOCKS[name], locks.rivals[name]), timeout_s=120)
    os.close(locks.rivals["fcntl"])
    held.resume()
    for name in "flock", "fcntl":
        expect_errno(errno.EBADFD, os.write, locks.own[name], b"x")
    assert os.write(locks.own["ofd"], b"x") == 1 and is_refused(LOCKS["ofd"], locks.rivals["ofd"])


def is_refused(lock, fd):
    try:
        lock(fd)
    except BlockingIOError:
        return True
    return False


def test_strict_locks_are_kept_by_a_restart_and_not_reclaimed(box):
    held = Held(box, "single", options=[("client.strict-locks", "on")])
    locks, plain = HeldLocks(held.mount, held.rival), create(held.mount / "plain")
    restarts.restart(held.mount)
    locks.assert_held()
    assert held.operator.hold() == "ok"
    held.suspend()
    held.resume()
    for fd in locks.own.values():
        expect_errno(errno.EBADFD, os.write, fd, b"x")
    assert os.write(plain, b"x") == 1


def test_a_suspension_is_refused_if_it_would_lose_something(box):
    held = Held(box, "single")
    assert "has no holder" in Operator(held.rival).ask("suspend")
    assert "another process serves the mount" in held.operator.try_resume()
    fd = create(held.mount / "file")
    with held.stopped_bricks():
        os.write(fd, b"data")
        assert "did not complete in time" in held.operator.ask("suspend")
    os.close(fd)
    with held.stopped_bricks():
        call = Call(os.mkdir, held.mount / "directory")
        assert "the requests in progress did not complete" in held.operator.ask("suspend")
    assert call.errno() == 0 and (held.rival / "file").read_bytes() == b"data"


def test_a_file_whose_brick_is_down_is_reopened_later(box):
    held = Held(box, "distribute")
    files = {name: create(held.mount / name) for name in "abcdefgh"}
    away = [fd for name, fd in files.items() if (held.volume.brick / name).exists()]
    assert 0 < len(away) < len(files)
    held.suspend()
    # A brick that has been told to stop is not started again by glusterd.
    held.volume.kill_brick(signal.SIGTERM)
    held.resume()
    for fd in files.values():
        if fd in away:
            expect_errno(errno.ENOTCONN, os.fsync, fd)
        else:
            os.fsync(fd)
    gluster = held.volume.node.product.program("gluster")
    assert held.operator.run(gluster, "--mode=script", "volume", "start", "vol", "force") == "ok"

    def works(fd):
        with contextlib.suppress(OSError):
            return os.write(fd, b"x") == 1 and os.fsync(fd) is None

    for fd in away:
        wait_for("the reopen", lambda fd=fd: works(fd))


# --- Crashes ----------------------------------------------------------------------------------------------------------


@for_kernel_modes
def a_crash_reports_the_writes_that_it_may_have_lost(box, kind):
    held = Held(box, "replica3", kind)
    log = os.open(held.mount / "log", os.O_CREAT | os.O_WRONLY | os.O_APPEND)
    synced = create(held.mount / "synced")
    os.write(synced, b"safe")
    os.fsync(synced)
    with held.stopped_bricks():
        os.write(log, b"first\n")
        os.write(log, b"second\n")
        time.sleep(2.5)  # a file stays dirty however long the bricks take
        held.kill()
    held.resume()
    for _ in range(2):
        expect_errno(errno.EIO, os.write, log, b"third\n")
        expect_errno(errno.EIO, os.fsync, log)
    # The report outlasts another crash.
    held.kill()
    held.resume()
    expect_errno(errno.EIO, os.close, log)
    again = os.open(held.mount / "log", os.O_RDWR)
    expect_errno(errno.EIO, os.fsync, again)
    os.fsync(again)
    assert os.read(again, 100) in (b"", b"first\n", b"first\nsecond\n")
    assert os.write(synced, b" too") == 4
    os.close(synced)
    assert (held.rival / "synced").read_bytes() == b"safe too"


def test_a_crash_spares_a_file_whose_writes_have_just_arrived(box):
    held = Held(box, "single")
    fd = create(held.mount / "file")
    for number in range(1, 4):
        os.write(fd, b"x")
        wait_for("the write", lambda: (held.volume.brick / "file").stat().st_size == number)
        os.statvfs(held.mount.path)  # its reply follows that of the write
        held.kill()
        held.resume()
    os.close(fd)


@for_kinds("single", "replica3", "disperse")
def sqlite_survives_a_crash_right_after_a_commit(box, kind):
    held = Held(box, kind)
    words = ["sqlite3", "-bail", held.mount / "db"]
    sqlite = held.volume.node.start(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def ask(statements):
        print(statements, file=sqlite.stdin, flush=True)
        return sqlite.stdout.readline().strip()

    assert ask("pragma journal_mode=wal; create table t(x);") == "wal"
    for rows in range(1, 5):
        assert ask("insert into t values (1); select count(*) from t;") == str(rows), sqlite.poll()
        held.kill()
        held.resume()
    assert ask("pragma integrity_check;") == "ok"
    sqlite.communicate()


def test_a_crash_reports_the_held_attributes_of_a_new_file(box):
    held = Held(box, "single")
    fd = create(held.mount / "file")
    os.fstat(fd)
    new = create(held.mount / "new")
    with held.stopped_bricks():
        os.utime(new, (1, 1))
        held.kill()
    held.resume()
    expect_errno(errno.EIO, os.close, new)
    os.close(fd)


@for_kernel_modes
def requests_in_progress_are_repeated_or_fail(box, kind):
    held = Held(box, "single", kind, [("performance.delegations", "off")])
    (held.mount / "directory").mkdir()
    fd, log = create(held.mount / "file", os.O_SYNC), create(held.mount / "log", os.O_SYNC | os.O_APPEND)
    waiting = WaitingLock(held.mount, held.rival)
    place = os.open(held.mount / "directory", os.O_PATH)
    (held.mount / "directory/victim").touch()
    with held.stopped_bricks():
        unlink = Call(lambda: os.unlink("victim", dir_fd=place))  # first, while the kernel has the name
        write, append = Call(os.write, fd, b"data"), Call(os.write, log, b"line")
        held.kill()
    held.resume()
    if kind == "resend" and can_resend():
        assert (write.errno(), append.errno()) == (0, errno.ENOTCONN)
        assert unlink.errno() in (0, errno.ENOTCONN)  # 0 if the kernel was still looking the name up
        assert (held.rival / "file").read_bytes() == b"data"
        waiting.assert_granted_later()
    else:
        waiting.join(30)
        assert {write.errno(), append.errno(), unlink.errno(), waiting.outcome} == {errno.ECONNABORTED}
    assert (held.rival / "log").read_bytes() in (b"", b"line")


@for_kinds("2x3", "disperse", "sharded-distribute")
def idle_files_and_their_locks_survive_a_crash(box, kind):
    held = Held(box, kind)
    things, locks, idle = OpenThings(held.mount.path), HeldLocks(held.mount, held.rival), create(held.mount / "idle")
    released = create(held.mount / "released")
    LOCKS["flock"](released)
    os.close(released)
    os.pwrite(idle, b"before", 5 * MIB)
    time.sleep(2)
    held.kill()
    held.resume()
    os.pwrite(idle, b" and after", 5 * MIB + 6)
    os.close(idle)
    assert (held.rival / "idle").read_bytes() == bytes(5 * MIB) + b"before and after"
    things.finish(held.rival.path)
    assert not is_refused(LOCKS["flock"], create(held.rival / "released"))
    locks.assert_held()
    locks.release()


def test_the_bricks_end_the_sessions_of_a_crashed_client(box):
    held = Held(box, "replica3")
    locks, client = HeldLocks(held.mount, held.rival), held.mount.client_pid()
    # Copies of the client's connections hide its end from the bricks, as a slow network would.
    process, pidfd_getfd, copies = os.pidfd_open(client), 438, []
    for link in Path(f"/proc/{client}/fd").iterdir():
        if os.readlink(link).startswith("socket:"):
            copy = socket.socket(fileno=ctypes.CDLL(None).syscall(pidfd_getfd, process, int(link.name), 0))
            copies.append(copy) if copy.type == socket.SOCK_STREAM else copy.close()
    held.kill()
    assert held.operator.await_end() == "ok"
    locks.assert_refused()
    held.resume()
    locks.assert_held()


def check_kills_under_load(box, kind, mode, count):
    # With read delegations, each kill would delay the next write until the client's lease has ended.
    held = Held(box, kind, mode, [("performance.delegations", "off")])
    whole, draw = {}, random.Random(1)

    def tolerant(step):
        def run(number):
            try:
                step(number)
            except OSError as error:
                assert error.errno in CRASH_ERRORS, error
        return run

    def write_file(number):
        data = draw.randbytes(draw.choice((100, 70_000, 300_000)))
        with open(held.mount / f"file{number}", "xb", buffering=0) as file:
            for start in range(0, len(data), 50_000):
                assert file.write(data[start:start + 50_000]) == len(data[start:start + 50_000])
        whole[f"file{number}"] = data

    # An appender and a reader of one file make the client invalidate pages that are being read.
    def append(_):
        with open(held.mount / "log", "ab", buffering=0) as file:
            for _ in range(10):
                file.write(b"line\n")

    def read(_):
        with open(held.mount / "log", "rb", buffering=0) as file:
            for _ in range(10):
                os.pread(file.fileno(), MIB, 0)

    (held.mount / "log").touch()
    loops, killed = [Loop(tolerant(step)) for step in (write_file, append, read)], []
    for _ in range(count):
        for loop in loops:
            loop.await_progress()
        killed.append(restarts.recorded_pid(held.mount))
        held.kill()
        held.resume()
    for loop in loops:
        loop.await_progress()
        loop.stop()
    assert len(whole) >= count
    for name, data in whole.items():
        assert (held.rival / name).read_bytes() == data, name
    wait_for("the end of all threads", lambda: not any(Path(f"/proc/{pid}").exists() for pid in killed))
    held.mount.unmount()


@timeout(600)
def test_closed_files_are_whole_after_kills_with_resending(box):
    check_kills_under_load(box, "replica3", "resend", 100)


@timeout(600)
def test_closed_files_are_whole_after_kills_without_resending(box):
    check_kills_under_load(box, "disperse", "abort", 100)


@for_kernel_modes
def a_blocked_invalidation_does_not_keep_a_killed_client_alive(box, kind):
    held = Held(box, "distribute", kind, [("performance.delegations", "off")], ["--entry-timeout=5"])
    files = {name: create(held.mount / name) for name in "abcdefghijklmnop"}
    fd = next(fd for name, fd in files.items() if (held.volume.brick / name).exists())
    (held.mount / "directory").mkdir()
    (held.mount / "directory/cached").touch()
    client = held.mount.client_pid()

    def is_invalidator_blocked():
        return any("(invalidator) D" in path.read_text() for path in Path(f"/proc/{client}/task").glob("*/stat"))

    with held.stopped_bricks(first=1):
        # The kernel locks the directory until the reply, and a granted lock revokes the cached names in it.
        mkdir = Call(os.mkdir, held.mount / "directory/new")
        lock = Call(LOCKS["flock"], fd)
        wait_for("the blocked invalidation", is_invalidator_blocked, timeout_s=5)
        held.kill()
        assert held.operator.await_end() == "ok"
    held.resume()
    assert {mkdir.errno(), lock.errno()} <= {0, *CRASH_ERRORS}
    wait_for("the end of all threads", lambda: not Path(f"/proc/{client}").exists())
    assert "cached" in os.listdir(held.mount / "directory")


# --- The supervisor ---------------------------------------------------------------------------------------------------


@quick
def test_a_supervised_mount_survives_a_crash_and_a_restart(box):
    _, mount = box.mounted_volume("supervise", [("performance.delegations", "off")])
    supervisor, directory = supervisor_of(mount), mount.state_directory()
    with open(mount / "file", "wb", buffering=0) as file:
        for disturb in (restarts.crash, restarts.restart, restarts.crash):
            file.write(b"x")
            os.fsync(file.fileno())
            disturb(mount)
        file.write(b"x")
    assert (mount / "file").read_bytes() == b"xxxx"
    mount.unmount()
    wait_for("the end of the supervisor", lambda: not is_alive(supervisor))
    assert not directory.exists()


@for_kernel_modes
def the_supervisor_gives_up_after_five_crashes(box, kind):
    mount = restarts.mount_with(kinds.create(box.node(), "single"), "--supervise", *KERNEL_MODES[kind])
    supervisor, directory = supervisor_of(mount), mount.state_directory()
    for _ in range(4):
        restarts.crash(mount)
        os.statvfs(mount.path)
    os.kill(mount.client_pid(), signal.SIGKILL)
    wait_for("the end of the supervisor", lambda: not is_alive(supervisor))
    expect_errno(errno.ENOTCONN, os.statvfs, mount.path)
    assert "crashed five times" in mount.log() and not directory.exists()
    assert "client has ended" in restarts.try_restart(mount).stderr
    words = [mount.node.product.program("mount.glusterfs"), f"{mount.node.address}:/vol", mount.path]
    wait_for("the advice", lambda: "umount -l" in mount.node.run(words, check=False).stderr)


def test_the_supervisor_waits_for_a_server(box):
    volume, mount = box.mounted_volume("supervise")
    (mount / "file").write_text("data")
    volume.node.kill_glusterd()
    os.kill(mount.client_pid(), signal.SIGKILL)
    wait_for("a failed attempt", lambda: "cannot resume" in mount.log(), timeout_s=60)
    volume.node.start_glusterd()
    assert (mount / "file").read_text() == "data"


def test_a_mount_that_may_lose_closed_files_is_not_resumed(box):
    volume = kinds.create(box.node(), "single", [("performance.delegations", "write")])
    first = volume.node.mount(volume.node, volume.name, "supervise")
    volume.reset("performance.delegations")
    second = volume.node.mount(volume.node, volume.name, "supervise")
    assert "will not be resumed" in first.log() and "will not be resumed" not in second.log()
    volume.set("performance.flush-behind", "on")
    wait_for("the warning", lambda: "will not be resumed" in second.log())
    for mount in (first, second):
        supervisor = supervisor_of(mount)
        os.kill(mount.client_pid(), signal.SIGKILL)
        wait_for("the end of the supervisor", lambda: not is_alive(supervisor))
        expect_errno(errno.ENOTCONN, os.statvfs, mount.path)
        assert "may have lost changes that no open file could report" in mount.log()


def test_sigterm_ends_a_supervised_mount(box):
    volume = kinds.create(box.node(), "single")
    for target in (supervisor_of, restarts.recorded_pid):
        mount = volume.node.mount(volume.node, volume.name, "supervise")
        processes, fd = (supervisor_of(mount), mount.client_pid()), create(mount / "file")
        os.kill(target(mount), signal.SIGTERM)
        wait_for("the end of both", lambda: not any(map(is_alive, processes)))
        assert mount.mount_id() is None and "is not resumed" not in mount.log()
        expect_errno(errno.ENOTCONN, os.close, fd)


def test_supervise_fails_without_a_state_directory(box):
    volume = kinds.create(box.node(), "single")
    node, point = volume.node, box.new_mount_point()
    node.file("/run/gluster/mounts").write_text("")
    (node.mount(node, volume.name) / "file").write_text("an ordinary mount needs none")
    words = [node.product.program("mount.glusterfs"), f"{node.address}:/vol", point, "-o", "supervise"]
    done = node.run(words, check=False)
    assert done.returncode != 0 and "cannot supervise the mount" in done.stderr and not os.path.ismount(point)
