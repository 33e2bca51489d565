"""Ordinary users, capabilities and containers get the answers of a local file system.

random_ops_test.py compares the rules at large. These tests cover what it cannot draw: user and pid namespaces, ACLs
on a mount without `acl`, identities that the bricks derive, and changes made through a second mount.
"""

import contextlib
import errno
import os
import stat
import subprocess
from pathlib import Path

from lib import users
from lib.case import Skipped, expect_errno, quick
from lib.shell import run, wait_for
from lib.users import User

ALICE, BOB = User(5001), User(5002)
STAFF = 6001
MANY_GROUPS = (*range(5100, 6000), STAFF)
FIRST_OF_CONTAINER = 100000


def make(path, uid, gid, mode, acl=None):
    path.write_text("text")
    os.chown(path, uid, gid)
    path.chmod(mode)
    if acl:
        os.setxattr(path, users.ACL_ACCESS, acl)
    return path


def mode_of(path):
    return stat.S_IMODE(path.lstat().st_mode)


def append(path):
    with open(path, "a") as file:
        file.write("more")


def volume_and_mounts(box, *options, volume_options=(), **form):
    """Returns a volume in whose root everybody may write, and one mount for each of `options`."""
    volume, first = box.mounted_volume(options[0], volume_options, **form)
    first.path.chmod(0o777)
    return volume, first, *(volume.node.mount(volume.node, volume.name, more) for more in options[1:])


@contextlib.contextmanager
def container():
    """Yields a function that runs a shell command as root of a user namespace with 65536 ids."""
    with subprocess.Popen(["unshare", "-U", "sleep", "600"]) as holder:
        try:
            ours = os.readlink("/proc/self/ns/user")
            wait_for("unshare", lambda: holder.poll() is not None or os.readlink(f"/proc/{holder.pid}/ns/user") != ours)
            if holder.poll() is not None:
                raise Skipped("this kernel has no user namespaces")
            for name in ("uid_map", "gid_map"):
                Path(f"/proc/{holder.pid}/{name}").write_text(f"0 {FIRST_OF_CONTAINER} 65536\n")
            enter = ["nsenter", "-U", "-t", holder.pid, "-S", "0", "-G", "0", "sh", "-ec"]
            yield lambda command, cwd, check=True: run([*enter, command], cwd=cwd, check=check)
        finally:
            holder.kill()


def move_and_link_read_only_files(folder):
    """The names hash to different subvolumes."""
    with ALICE.acting():
        for number in range(10):
            first, second, third = (folder / f"{letter}{number}" for letter in "abc")
            first.write_text(str(number))
            first.chmod(0o444 if number % 2 else 0o000)
            first.rename(second)
            os.link(second, third)
            run(["mv", "-n", third, folder / f"d{number}"])
    assert sorted(os.listdir(folder)) == sorted(f"{letter}{number}" for letter in "bd" for number in range(10))


@quick
def test_a_user_moves_and_links_read_only_files(box):
    volume, mount = volume_and_mounts(box, "", bricks=3)
    for name in ("plain", "subdirectory"):
        (mount / name).mkdir()
        os.chown(mount / name, ALICE.uid, ALICE.uid)
    move_and_link_read_only_files(mount / "plain")
    mount.path.chmod(0o755)
    move_and_link_read_only_files(volume.node.mount(volume.node, f"{volume.name}/subdirectory").path)


@quick
def test_root_of_a_container_rules_its_own_users_only(box):
    _, *mounts = volume_and_mounts(box, "", "acl", bricks=2)
    with container() as inside:
        for number, mount in enumerate(mounts):
            folder = mount / f"data{number}"
            folder.mkdir()
            os.chown(folder, FIRST_OF_CONTAINER, FIRST_OF_CONTAINER)
            private = make(folder / "private", 0, 0, 0o600)
            inside("mkdir db; echo 1 > db/conf; chown 999 db/conf; chgrp 999 db/conf; chmod 2600 db/conf;"
                   "chown 999:999 db; chmod 1700 db; cat db/conf; echo 2 > db/more; touch -d 2020-01-01 db/conf;"
                   "ln db/conf db/link; cp -a db copy; mv db/conf db/moved; rm -r db", folder)  # fmt: skip
            copy = (folder / "copy" / "conf").stat()
            assert (copy.st_uid, copy.st_gid) == (FIRST_OF_CONTAINER + 999,) * 2
            assert stat.S_IMODE(copy.st_mode) == 0o2600
            for command in ("cat private", "chmod 644 private", "chown 0 private", "touch private"):
                assert inside(command, folder, check=False).returncode != 0, command
            assert mode_of(private) == 0o600


@quick
def test_acls_hold_on_a_mount_without_the_option(box):
    """The modes allow everything that is tried here, so the kernel does too."""
    _, with_acl, without = volume_and_mounts(box, "acl", "", bricks=2)
    denied = {BOB.uid: 0, FIRST_OF_CONTAINER: 0}
    for name, owner in (("file", ALICE.uid), ("mapped", FIRST_OF_CONTAINER + 5)):
        make(with_acl / name, owner, owner, 0o666, users.acl(6, 6, 6, 6, users=denied, groups={STAFF: 0}))
    file = without / "file"
    for allowed in (User(5003), BOB.having(users.CAP_DAC_READ_SEARCH), BOB.having(users.CAP_DAC_OVERRIDE)):
        with allowed.acting():
            assert file.read_text() == "text"
    # By now the mount has the content in its caches.
    for refused in (BOB, BOB.having(users.CAP_CHOWN, users.CAP_FOWNER), User(5003, MANY_GROUPS)):
        with refused.acting():
            expect_errno(errno.EACCES, append, file)
            expect_errno(errno.EACCES, os.truncate, file, 0)
            expect_errno(errno.EACCES, file.read_text)
    with BOB.having(users.CAP_DAC_READ_SEARCH).acting():
        expect_errno(errno.EACCES, append, file)
    with BOB.having(users.CAP_DAC_OVERRIDE).acting():
        append(file)
    with BOB.acting():
        expect_errno(errno.EACCES, append, file)
    with container() as inside:
        inside("echo more >> mapped", without.path)
        assert inside("echo more >> file", without.path, check=False).returncode != 0


@quick
def test_a_process_outside_of_the_mounts_pid_namespace_keeps_its_groups(box):
    """The kernel sends pid 0 for it, so the mount cannot read its credentials."""
    volume, mount = volume_and_mounts(box, "")
    make(mount / "file", 0, STAFF, 0o660)
    node, point = volume.node, box.new_mount_point()
    client = [node.product.program("glusterfs"), "-N", f"--volfile-server={node.address}", "--volfile-id=vol", point]
    with subprocess.Popen(node.enter(["unshare", "--pid", "--kill-child", *client])) as process:
        try:
            wait_for("the mount", lambda: (point / "file").exists())
            with User(5003, (STAFF,)).acting():
                append(point / "file")
            with User(5003).acting():
                expect_errno(errno.EACCES, append, point / "file")
        finally:
            process.kill()


@quick
def test_the_current_owner_and_mode_count_when_the_kernel_has_older_ones(box):
    _, first, second = volume_and_mounts(box, "", "attribute-timeout=600,entry-timeout=600")
    make(second / "file", ALICE.uid, ALICE.uid, 0o666)
    make(second / "mapped", FIRST_OF_CONTAINER + 5, FIRST_OF_CONTAINER + 5, 0o666)
    for name in ("file", "mapped"):
        assert mode_of(second / name) == 0o666
        os.chown(first / name, 0, 0)
        (first / name).chmod(0o600)
    with ALICE.acting():
        expect_errno(errno.EPERM, os.chmod, second / "file", 0o4777)
        expect_errno(errno.EACCES, append, second / "file")
    with container() as inside:
        assert inside("chmod 4777 mapped", second.path, check=False).returncode != 0
    assert mode_of(first / "mapped") == 0o600


@quick
def test_a_create_does_not_open_a_private_file_that_another_mount_has_just_made(box):
    _, first, second = volume_and_mounts(box, "", "negative-timeout=600", bricks=3)
    for number, user in enumerate((BOB, BOB.having(users.CAP_CHOWN))):
        name = f"file{number}"
        assert not (second / name).exists()
        make(first / name, ALICE.uid, ALICE.uid, 0o600)
        with user.acting():
            expect_errno(errno.EACCES, os.open, second / name, os.O_CREAT | os.O_RDWR | os.O_TRUNC)
        assert (first / name).read_text() == "text"


@quick
def test_bricks_go_by_the_identity_that_they_derive(box):
    volume, for_root = volume_and_mounts(box, "no-root-squash", bricks=2)
    make(for_root / "private", ALICE.uid, ALICE.uid, 0o600)
    make(for_root / "of-staff", 0, STAFF, 0o660)
    member, privileged = User(5003, MANY_GROUPS), BOB.having(users.CAP_DAC_OVERRIDE)

    def mount_with(option):
        volume.stop()
        volume.set(option, "on")
        volume.start()
        return volume.node.mount(volume.node, volume.name)

    mount = mount_with("server.root-squash")
    with ALICE.acting():
        assert (mount / "private").read_text() == "text"
    for user in (users.ROOT, privileged):
        with user.acting():
            expect_errno(errno.EACCES, append, mount / "private")
            expect_errno(errno.EACCES, (mount / "private").read_text)
    with member.acting():
        append(mount / "of-staff")
    with ALICE.acting():
        (mount / "alice").mkdir()
    move_and_link_read_only_files(mount / "alice")

    volume.reset("server.root-squash")
    mount = mount_with("server.manage-gids")
    for user in (member, privileged):  # the host does not know them
        with user.acting():
            expect_errno(errno.EACCES, append, mount / "of-staff")

    volume.reset("server.manage-gids")
    mount = mount_with("server.all-squash")
    for user in (users.ROOT, ALICE, privileged):
        with user.acting():
            expect_errno(errno.EACCES, append, mount / "private")


def test_an_open_file_of_mode_000_survives_a_restart_of_a_brick_that_squashes_root(box):
    volume, _, mount = volume_and_mounts(box, "no-root-squash", "", volume_options=(("server.root-squash", "on"),))
    with ALICE.acting():
        fd = os.open(mount / "file", os.O_CREAT | os.O_RDWR | os.O_SYNC, 0o000)
    volume.kill_brick()
    volume.restart_brick()
    wait_for("the reconnect", mount.is_ready)
    with ALICE.acting():
        os.write(fd, b"after")
        os.ftruncate(fd, 3)
        assert os.pread(fd, 10, 0) == b"aft"
        os.close(fd)


def test_a_brick_does_not_remember_the_gid_of_one_process_as_a_group_of_its_user(box):
    _, mount = box.mounted_volume(volume_options=[("server.manage-gids", "on")])
    make(mount / "of-staff", 0, STAFF, 0o660)
    for gid, status in ((STAFF, 0), (65534, 1)):
        identity = ["setpriv", "--reuid=nobody", f"--regid={gid}", f"--groups={STAFF}"]
        assert run([*identity, "truncate", "-s1", mount / "of-staff"], check=False).returncode == status


def test_a_file_that_is_open_for_writing_stays_readable_on_a_read_only_volume(box):
    volume, mount = box.mounted_volume()
    with open(mount / "file", "w+b", buffering=0) as file:
        file.write(bytes(1 << 20))
        os.fsync(file.fileno())
        volume.set("features.read-only", "on")
        volume.kill_brick()
        volume.restart_brick()
        wait_for("the reconnect", mount.is_ready)
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        assert os.pread(file.fileno(), 4, 1 << 19) == bytes(4)
        expect_errno(errno.EROFS, file.truncate, 0)
