"""glusterfs --restart: another process takes a mount over while programs use it."""

import errno
import os
import signal
import subprocess
import sys
import time
from pathlib import Path

from lib import kinds, recycle, restarts, snapshots
from lib.case import as_user, expect_errno, quick, timeout
from lib.kinds import for_kinds
from lib.open_work import MIB, HeldLocks, Load, Loop, OpenThings, WaitingLock, create
from lib.restarts import Operator
from lib.shell import is_alive, wait_for
from lib.volume import Volume


def two_mounts(box, kind, options=()):
    volume = kinds.create(box.node(), kind, options)
    return volume, *(volume.node.mount(volume.node, volume.name) for _ in range(2))


def check_restarts_under_load(mount, rival, count):
    things, locks, waiting = OpenThings(mount.path), HeldLocks(mount, rival), WaitingLock(mount, rival)
    files = [create(mount / f"open{number}") for number in range(100)]
    nameless = create(mount / "nameless")
    os.pwrite(nameless, b"before", 5 * MIB)
    os.unlink(mount / "nameless")
    load, thief = Load(mount.path), Loop(locks.assert_refused, pause_s=0.002)
    for _ in range(count):
        load.await_progress()
        restarts.restart(mount)
    load.await_progress()
    thief.stop()
    load.finish(rival.path)
    things.finish(rival.path)
    locks.assert_held()
    locks.release()
    waiting.assert_granted_later()
    os.pwrite(nameless, b" and after", 5 * MIB + 6)
    os.fsync(nameless)
    os.posix_fadvise(nameless, 0, 0, os.POSIX_FADV_DONTNEED)
    assert os.pread(nameless, 100, 5 * MIB) == b"before and after"
    for fd in (nameless, *files):
        os.write(fd, b"x")
        os.close(fd)
    assert " E [" not in mount.log(), mount.log()


@for_kinds("single", "distribute", "2x3", "arbiter", "disperse", "stripe", "sharded-replica3")
def programs_notice_nothing(box, kind):
    _, mount, rival = two_mounts(box, kind)
    check_restarts_under_load(mount, rival, 10)


@timeout(180)
def test_restarts_with_write_delegations_relayed_writes_and_the_recycle_bin(box):
    options = (("performance.delegations", "write"), ("cluster.relay-writes", "always"), *recycle.ON)
    _, mount, rival = two_mounts(box, "replica3", options)
    (mount / "own").mkdir()

    def make_tree(number):
        (mount / f"own/{number}").mkdir()
        (mount / f"own/{number}/file").write_text(str(number))

    maker = Loop(make_tree, pause_s=0.02)
    check_restarts_under_load(mount, rival, 4)
    maker.stop()
    assert [(rival / f"own/{n}/file").read_text() for n in range(maker.steps)] == [str(n) for n in range(maker.steps)]


@quick
def test_a_restart_keeps_files_locks_and_options(box):
    volume = kinds.create(box.node(), "single")
    pid_file = box.scratch / "client.pid"
    mount = restarts.mount_with(volume, "--aux-gfid-mount", "--entry-timeout=7", f"--pid-file={pid_file}")
    locks = HeldLocks(mount, volume.node.mount(volume.node, volume.name))
    by_gfid = os.open(mount / ".gfid/00000000-0000-0000-0000-000000000001", os.O_PATH)
    with open(mount / "file", "wb", buffering=0) as file, open(mount / ".meta/version") as version:
        file.write(b"before ")
        restarts.restart(mount)
        file.write(b"after")
        assert "Package Version" in version.read()
    assert os.stat("file", dir_fd=by_gfid).st_size == len(b"before after")
    os.close(by_gfid)
    locks.assert_held()
    locks.release()
    client, directory = mount.client_pid(), mount.state_directory()
    assert "entry_timeout=7" in volume.statedump(client)
    assert int(pid_file.read_text()) == client
    assert sorted(os.listdir(directory)) == ["mount", "pid", "socket"]
    mount.unmount()
    assert not directory.exists() and not pid_file.exists()


def test_a_restart_of_a_subdirectory_mount_with_an_ordinary_user(box):
    volume, mount = box.mounted_volume(form=("replica", "3"), bricks=3)
    (mount / "home/private").mkdir(parents=True)
    os.chown(mount / "home/private", 1000, 1000)
    os.chmod(mount / "home/private", 0o700)
    home = volume.node.mount(volume.node, f"{volume.name}/home", "acl")
    operator = Operator(home)

    def work():
        os.chdir(home / "private")
        fd = os.open("file", os.O_CREAT | os.O_WRONLY, 0o400)  # the user could not open it for writing again
        os.write(fd, b"before ")
        assert operator.run(volume.node.product.program("glusterfs"), "--restart", str(home.path)) == "ok"
        os.write(fd, b"after")
        os.close(fd)
        os.rename("file", "renamed")
        expect_errno(errno.EACCES, os.open, "renamed", os.O_WRONLY)

    as_user(1000, work)
    assert (mount / "home/private/renamed").read_bytes() == b"before after"


def test_a_restart_keeps_files_of_snapshots_and_immutable_mounts(box):
    volume, mount = box.mounted_volume(volume_options=[("features.uss", "on")])
    data = os.urandom(8 * MIB)
    (mount / "directory").mkdir()
    (mount / "directory/file").write_bytes(data)
    snapshots.take(volume, "then", activate=True)
    wait_for("the snapshot", (mount / ".snaps/then/directory/file").exists)
    immutable = snapshots.mount_snapshot(volume, "then", volume.node)
    for client, directory in ((mount, mount / ".snaps/then/directory"), (immutable, immutable / "directory")):
        place = os.open(directory, os.O_PATH)
        with open(directory / "file", "rb", buffering=0) as file:
            start = file.read(1000)
            restarts.restart(client)
            assert start + file.readall() == data
        with open(os.open("file", os.O_RDONLY, dir_fd=place), "rb") as file:
            assert file.read() == data
        os.close(place)


@for_kinds("2x3", "disperse")
def a_lock_is_reclaimed_when_the_bricks_restart_later(box, kind):
    volume, mount, rival = two_mounts(box, kind)
    operator, locks = Operator(mount), HeldLocks(mount, rival)
    restarts.restart(mount)
    for command in ("stop", "start"):
        assert operator.run(volume.node.product.program("gluster"), "--mode=script", "volume", command, "vol") == "ok"
    for client in (mount, rival):
        volume.wait_for_bricks(client, len(volume.bricks))
    locks.assert_held()


def test_the_new_client_follows_the_volfile(box):
    volume, mount, rival = two_mounts(box, "replica3")
    locks = HeldLocks(mount, rival)
    for value in ("off", "on"):
        restarts.restart(mount)
        switches = mount.log().count("switched to graph")
        volume.set("performance.quick-read", value)
        wait_for("the graph switch", lambda: mount.log().count("switched to graph") > switches)
        locks.assert_held()


def test_a_listing_continues_on_the_replica_where_it_began(box):
    volume = kinds.create(box.node(), "replica3", [("performance.delegations", "off")])
    mount = volume.node.mount(volume.node, volume.name)
    things = OpenThings(mount.path)
    # Each brick gets its own order of the names, as different file systems have.
    for index, brick in enumerate(volume.bricks):
        for name in sorted(things.NAMES, key=lambda name: hash((index, name))):
            os.rename(brick / "listed" / name, brick / ".glusterfs" / name)
        for name in sorted(things.NAMES, key=lambda name: hash((name, index))):
            os.rename(brick / ".glusterfs" / name, brick / "listed" / name)
    for index in range(3):
        volume.set("cluster.read-subvolume-index", str(index))
        restarts.restart(mount)
        with os.scandir(mount / "listed") as listing:
            names = [next(listing).name for _ in range(10)]
            volume.set("cluster.read-subvolume-index", str((index + 1) % 3))
            restarts.restart(mount)
            assert sorted(names + [entry.name for entry in listing]) == things.NAMES


@for_kinds("2x3", "disperse", "stripe")
def a_waiting_lock_can_be_interrupted_before_and_after_a_restart(box, kind):
    _, mount, rival = two_mounts(box, kind)
    locks = HeldLocks(rival, mount)
    program = "import fcntl, sys; f = open(sys.argv[1]); print('opened', flush=True); fcntl.flock(f, fcntl.LOCK_EX)"
    # The request waits on the first brick, whichever brick the client reads the file from.
    for name in ("flock", "ofd"):
        waiter = subprocess.Popen([sys.executable, "-c", program, mount / name], stdout=subprocess.PIPE)
        assert waiter.stdout.readline() == b"opened\n"
        wait_for("the blocked request", lambda: "request_wait" in Path(f"/proc/{waiter.pid}/wchan").read_text())
        time.sleep(0.5)  # the request reaches the brick
        if name == "ofd":
            restarts.restart(mount)
        waiter.kill()
        assert waiter.wait(30) == -signal.SIGKILL
    locks.release()


@for_kinds("distribute", "2x3", "stripe", "sharded-distribute")
def a_file_without_a_name_survives_a_graph_switch(box, kind):
    volume, mount, _ = two_mounts(box, kind)
    nameless = create(mount / "nameless")
    os.pwrite(nameless, b"before", 5 * MIB)
    os.unlink(mount / "nameless")
    switches = mount.log().count("switched to graph")
    volume.set("performance.quick-read", "off")
    wait_for("the graph switch", lambda: mount.log().count("switched to graph") > switches)
    os.pwrite(nameless, b" and after", 5 * MIB + 6)
    os.fsync(nameless)
    os.posix_fadvise(nameless, 0, 0, os.POSIX_FADV_DONTNEED)
    assert os.pread(nameless, 100, 5 * MIB) == b"before and after"


def test_an_unreported_write_error_survives(box):
    node = box.node()
    volume = Volume.create(node, store=box.new_store(size_mib=320, kind="xfs"), options=[("storage.reserve", "0")])
    mount = node.mount(node, volume.name)
    operator = Operator(mount)
    writer, other = (os.open(mount / "file", os.O_CREAT | os.O_WRONLY) for _ in range(2))
    with open(volume.brick.parent / "filler", "wb") as filler:
        os.posix_fallocate(filler.fileno(), 0, os.statvfs(volume.brick).f_bavail * 4096 - MIB // 4)
    assert os.write(writer, bytes(MIB - 4096)) == MIB - 4096  # the kernel would split a larger write
    expect_errno(errno.ENOSPC, os.close, other)  # this discards the data, and the writer does not know yet
    os.unlink(volume.brick.parent / "filler")
    assert operator.run(node.product.program("glusterfs"), "--restart", str(mount.path)) == "ok"
    expect_errno(errno.ENOSPC, os.write, writer, b"more")
    assert os.write(writer, b"more") == 4
    expect_errno(errno.ENOSPC, os.close, writer)


# --- Failures ---------------------------------------------------------------------------------------------------------


@for_kinds("replica3")
def the_old_client_continues_if_the_new_one_is_killed(box, kind):
    _, mount, rival = two_mounts(box, kind)
    operator, old = Operator(mount), mount.client_pid()
    locks, waiting, load = HeldLocks(mount, rival), WaitingLock(mount, rival), Load(mount.path)
    for number, verb in enumerate(("describe", "ok", "hand-over", "ok", "commit")):
        assert operator.restart_and_kill(number) == verb
        load.await_progress()
        locks.assert_held()
        assert mount.client_pid() == old
    restarts.restart(mount)
    load.finish(rival.path)
    locks.assert_held()
    waiting.assert_granted_later()


@timeout(180)
def test_the_old_client_continues_if_the_new_one_cannot_reach_a_brick(box):
    volume, mount, rival = two_mounts(box, "distribute")
    operator, old, locks = Operator(mount), mount.client_pid(), HeldLocks(mount, rival)
    os.kill(volume.brick_pid(1), signal.SIGSTOP)
    try:
        refusal = operator.run(volume.node.product.program("glusterfs"), "--restart", str(mount.path))
    finally:
        os.kill(volume.brick_pid(1), signal.SIGCONT)
    assert "cannot reach the brick of vol-client-1" in refusal, refusal
    assert mount.client_pid() == old
    locks.assert_held()


def test_a_restart_with_a_brick_down_loses_no_open_file(box):
    volume, mount, rival = two_mounts(box, "replica3")
    locks = HeldLocks(mount, rival)
    volume.kill_brick(signal.SIGTERM)
    volume.wait_for_bricks(mount, 2)
    restarts.restart(mount)
    locks.assert_held()


def test_restart_refuses_what_it_cannot_take_over(box):
    volume, mount = box.mounted_volume()
    node, client, directory = volume.node, mount.client_pid(), mount.state_directory()

    def refusal(*words, prefix=()):
        done = node.run([*prefix, node.product.program("glusterfs"), *words], check=False)
        assert done.returncode != 0 and mount.client_pid() == client
        return done.stderr

    (mount / "directory").mkdir()
    assert "is not the mount point of a volume" in refusal("--restart", mount / "directory")
    assert "is not the mount point of a volume" in refusal("--restart", "/")
    assert "the mount keeps its options" in refusal("--restart", mount.path, "--acl")
    assert "another pid namespace" in refusal("--restart", mount.path, prefix=("unshare", "--pid", "--fork"))
    assert "is not a descriptor of /dev/fuse" in refusal("--resume", mount.mount_id(), "--device-fd=0")
    description = (directory / "mount").read_bytes()
    later = b"\2" + description[1:]
    for contents, text in ((later, "of a later release"), (description[:-1], "damaged")):
        (directory / "mount").write_bytes(contents)
        assert text in refusal("--restart", mount.path)
    directory.rename(directory.with_name("away"))  # a client of an earlier release has none
    assert "of an earlier release" in refusal("--restart", mount.path)
    assert "auto_unmount" in refusal("--restart", node.mount(node, volume.name, "auto_unmount").path)
    assert os.listdir(mount.path) == ["directory"]


def test_sigterm_makes_the_new_client_unmount(box):
    _, mount = box.mounted_volume()
    restarts.restart(mount)
    client, directory = mount.client_pid(), mount.state_directory()
    os.kill(client, signal.SIGTERM)
    wait_for("the end of the client", lambda: not is_alive(client))
    assert mount.mount_id() is None and not directory.exists()
