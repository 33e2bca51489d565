"""A mount with the option nfs-export has file handles that last as long as their files."""

import errno
import os
import signal
import stat
import struct
import time
import uuid
from concurrent.futures import ThreadPoolExecutor

from lib import file_handles as handles
from lib import kinds, rebalance, restarts, thin_arbiter
from lib.case import expect_errno, timeout
from lib.file_handles import forget_inodes, handle_of
from lib.shell import CommandFailed, wait_for


def gateway(volume, options=""):
    return volume.node.mount(volume.node, volume.name, "nfs-export" + options)


def new_file(path, content=b"content"):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)
    return handle_of(path)


def expect_stale(mount, handle):
    expect_errno(errno.ESTALE, handles.read, mount, handle)


@kinds.for_kinds("single", "distribute", "replica2", "arbiter", "2x3", "2xdisperse", "striped-replica",
                 "sharded-replica3")
def handles_last(box, kind):
    volume = kinds.create(box.node(), kind)
    first = gateway(volume)
    content = os.urandom(4_500_000)
    file, removed = new_file(first / "a/b/c/file", content), new_file(first / "gone/file")
    os.symlink("target", first / "link")
    root, directory, link, gone = (handle_of(first / name) for name in ("", "a/b/c", "link", "gone"))
    os.rename(first / "a/b/c/file", first / "a/renamed")
    os.rename(first / "a/b", first / "moved")
    os.unlink(first / "gone/file")
    os.rmdir(first / "gone")
    new_file(first / "gone/file")

    def check(mount):
        assert handles.read(mount, file) == content
        assert handles.path_of(mount, directory) == "moved/c" and handles.path_of(mount, root) == "."
        assert stat.S_ISLNK(handles.stat(mount, link).st_mode)
        expect_stale(mount, removed)
        expect_stale(mount, gone)
        assert handle_of(mount / "a/renamed") == file

    forget_inodes(first)
    check(first)
    first.unmount()
    check(gateway(volume))
    if kind not in ("single", "distribute"):
        last = gateway(volume)
        volume.node.kill_glusterd()  # It would restart the brick.
        volume.kill_brick(index=1)
        check(last)


def test_a_thin_arbiter_is_not_taken_for_a_brick(box):
    node, arbiter = box.node(), thin_arbiter.ThinArbiter(box.node(glusterd=False))
    arbiter.start()
    volume = thin_arbiter.create_volume([node, node], arbiter)
    first, second = gateway(volume), gateway(volume)
    file, removed = new_file(first / "file"), new_file(first / "removed")
    os.unlink(first / "removed")
    node.kill_glusterd()
    volume.kill_brick()
    assert handles.read(second, file) == b"content"
    expect_stale(second, removed)


def test_only_a_removal_by_another_client_makes_a_handle_stale(box):
    volume, other = box.mounted_volume()
    mount = gateway(volume, ",entry-timeout=600,attribute-timeout=0")
    file = new_file(mount / "directory/file")
    directory = handle_of(mount / "directory")
    for content in (b"a longer content", b"short"):
        (other / "directory/file").write_bytes(content)
        assert handles.read(mount, file) == content
    os.rename(other / "directory/file", other / "renamed")
    os.chmod(other / "renamed", 0o600)
    (other / "directory/file").write_bytes(b"successor")
    assert handles.read(mount, file) == b"short"
    assert (mount / "directory/file").read_bytes() == b"successor"
    os.stat(mount / "renamed")
    os.replace(other / "directory/file", other / "renamed")
    os.rmdir(other / "directory")
    for handle in (file, directory) * 2:
        expect_stale(mount, handle)
        expect_errno(errno.ESTALE, handles.stat, mount, handle)


@timeout(240)
def test_a_directory_is_not_stale_while_another_client_renames_it(box):
    volume, other = box.mounted_volume("nfs-export", form=("replica", "3"), bricks=3)
    (other / "a/moving/below").mkdir(parents=True)
    (other / "b").mkdir()
    inodes = {handle_of(other / name): os.stat(other / name).st_ino for name in ("a/moving", "a/moving/below")}

    def rename():
        for old, new in (("a/moving", "b/moving"), ("b/moving", "b/renamed"), ("b/renamed", "a/moving")) * 40:
            os.rename(other / old, other / new)
            time.sleep(0.02)

    for mount in (gateway(volume), gateway(volume, ",use-readdirp=no")):
        with ThreadPoolExecutor() as pool:
            renames = pool.submit(rename)
            while not renames.done():
                for handle, inode in inodes.items():
                    forget_inodes(mount)
                    try:
                        assert handles.stat(mount, handle).st_ino == inode
                    except OSError as error:
                        assert error.errno == errno.ENOMEM, error
            renames.result()
        assert os.listdir(mount / "b") == [] and os.listdir(mount / "a") == ["moving"]
        forget_inodes(mount)
        assert [handles.path_of(mount, handle) for handle in inodes] == ["a/moving", "a/moving/below"]


def test_an_open_by_handle_sees_a_new_size_despite_cached_attributes(box):
    volume, other = box.mounted_volume()
    mount = gateway(volume, ",attribute-timeout=600")
    file = new_file(mount / "file")
    for content in (b"first", b"a longer content", b"short"):
        (other / "file").write_bytes(content)
        assert handles.read(mount, file) == content


@timeout(240)
def test_handles_follow_files_that_migrate(box):
    volume, first = box.mounted_volume("nfs-export")
    files = {new_file(first / f"d{n % 3}/f{n}", b"%d" % n): b"%d" % n for n in range(60)}
    rebalance.add_brick(volume)
    during = gateway(volume)
    task = ("remove-brick", volume.name, volume.brick_name(0))
    volume.node.gluster("volume", *task, "start")
    wait_for("the first migration", lambda: rebalance.data_files(volume.bricks[1]), poll_s=0.005)
    assert {handle: handles.read(during, handle) for handle in files} == files
    rebalance.wait_until_done(volume, *task)
    volume.node.gluster("volume", *task, "commit")
    for mount in (first, gateway(volume)):
        forget_inodes(mount)
        assert {handle: handles.read(mount, handle) for handle in files} == files


@timeout(180)
def test_a_stale_or_hanging_brick_does_not_decide(box):
    volume = kinds.create(box.node(), "replica3", (("cluster.self-heal-daemon", "off"),))
    first = gateway(volume)
    removed, old = new_file(first / "old/directory/removed"), new_file(first / "new/old")
    directory = handle_of(first / "old/directory")
    volume.node.kill_glusterd()
    volume.kill_brick()
    os.unlink(first / "old/directory/removed")
    os.rename(first / "old/directory", first / "new/directory")
    file = new_file(first / "new/file")
    first.unmount()
    volume.node.start_glusterd()
    volume.restart_brick()
    second = gateway(volume)
    volume.wait_for_bricks(second, 3)
    assert (volume.brick / "old/directory/removed").exists()
    expect_stale(second, removed)
    assert handles.read(second, file) == b"content"
    assert handles.path_of(second, directory) == "new/directory"
    os.kill(volume.brick_pid(), signal.SIGSTOP)
    assert handles.read(second, old) == b"content"
    os.kill(volume.brick_pid(), signal.SIGCONT)


@timeout(180)
def test_a_handle_is_not_stale_while_its_brick_is_down(box):
    volume, first = box.mounted_volume("nfs-export", bricks=2)
    files = {f"f{n}": new_file(first / f"f{n}") for n in range(30)}
    lost, kept = (files[str(min(rebalance.data_files(brick)))] for brick in volume.bricks)
    second = gateway(volume)
    volume.node.kill_glusterd()
    volume.kill_brick()
    assert handles.read(second, kept) == b"content"
    expect_errno(errno.ENOMEM, handles.read, second, lost)
    wait_for("the cause in the log", lambda: "cannot resolve the file handle" in second.log())
    volume.node.start_glusterd()
    volume.wait_for_bricks(second, 2)
    assert handles.read(second, lost) == b"content"


def test_gfids_with_the_same_nodeid_are_not_confused(box):
    volume, maker = box.mounted_volume("aux-gfid-mount")
    for name, end in (("one", "8605831d075a"), ("two", "5e5792669c58")):
        fields = f"{uuid.UUID('12340000000040008000' + end)}\0".encode(), struct.pack(">I", stat.S_IFREG)
        os.setxattr(maker.path, "glusterfs.gfid.newfile",
                    bytes(8) + b"".join(fields) + f"{name}\0".encode() + struct.pack(">III", 0o100644, 0, 0))
        (maker / name).write_text(name)
    first, second = gateway(volume), gateway(volume)
    one, two = handle_of(first / "one"), handle_of(second / "two")
    # NFS clients keep these numbers across upgrades.
    assert struct.unpack_from("III", one, 8) == (0x091A0A94, 0x903D0533, 0xA1ABB7C4)
    assert struct.unpack_from("III", two, 8) == (0x091A0A94, 0x903D0533, 0x35B34B38)
    with open(first / "one") as kept:
        assert (first / "two").read_text() == "two" and kept.read() == "one"
    os.unlink(maker / "one")
    third = gateway(volume)
    expect_stale(third, one)
    assert handles.read(third, two) == b"two"


def test_handles_with_root_squash(box):
    volume, whole = box.mounted_volume("nfs-export")
    file = new_file(whole / "top/a/b/file")
    directory = handle_of(whole / "top/a/b")
    volume.set("server.root-squash", "on")
    mount = box.node(glusterd=False).mount(volume.node, volume.name, "nfs-export")
    assert handles.read(mount, file) == b"content" and handles.path_of(mount, directory) == "top/a/b"


def test_a_handle_follows_its_file_into_the_recycle_bin(box):
    volume, mount = box.mounted_volume("nfs-export", (("features.recycle-days", "1"),))
    file = new_file(mount / "file")
    os.unlink(mount / "file")
    new_file(mount / "file", b"successor")
    assert handles.read(gateway(volume), file) == b"content"


@timeout(180)
def test_handles_survive_a_restart_and_a_crash_of_the_client(box):
    # A client that used write delegations could not be resumed.
    volume, mount = box.mounted_volume("nfs-export,supervise", (("performance.delegations", "write"),))
    file = new_file(mount / "directory/file")
    assert (volume.brick / "directory/file").read_bytes() == b"content"
    for replace_client in (restarts.restart, restarts.crash):
        with handles.opened(mount, file) as fd:
            replace_client(mount)
            assert os.read(fd, 100) == b"content"
        forget_inodes(mount)
        assert handles.read(mount, file) == b"content" and handle_of(mount / "directory/file") == file


def test_other_mounts_have_no_lasting_handles(box):
    volume, mount = box.mounted_volume()
    file = new_file(mount / "file")
    forget_inodes(mount)
    expect_stale(mount, file)
    expect_stale(gateway(volume), file)


def refusal_of(node, volume, options):
    try:
        node.mount(volume.node, volume.name, options)
    except CommandFailed as failure:
        return str(failure)
    raise AssertionError("the mount has succeeded")


def test_a_subdirectory_mount_is_refused(box):
    volume, mount = box.mounted_volume()
    (mount / "top").mkdir()
    assert "mount the whole volume" in refusal_of(volume.node, volume, "nfs-export,subdir-mount=/top")


def test_mounts_that_could_not_keep_the_promise_are_refused(box):
    volume, client = kinds.create(box.node(box.theirs), "single"), box.node(glusterd=False)
    assert "needs bricks of Ashlar" in refusal_of(client, volume, "nfs-export")
    assert "remove one of the two" in refusal_of(client, volume, "nfs-export,aux-gfid-mount")
