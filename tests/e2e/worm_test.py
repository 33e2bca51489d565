"""Retention of single files (features.worm-file-level), and of all files (features.worm)."""

import errno
import os
import time

from lib.case import as_user, expect_errno
from lib.kinds import create, for_kinds
from lib.shell import run, wait_for

FILE_LEVEL = ("features.worm-file-level", "on")


def retain_until(path, end_s):
    os.utime(path, ns=(int(end_s) * 10**9, path.stat().st_mtime_ns))


def expect_committed(path):
    for change in (
        lambda: open(path, "a").close(),
        lambda: os.truncate(path, 0),
        lambda: os.rename(path, f"{path}.renamed"),
        lambda: os.link(path, f"{path}.linked"),
        lambda: os.utime(path, (time.time() + 9999, 5)),
    ):
        expect_errno(errno.EROFS, change)


def check_retention(box, form, bricks):
    volume, mount = box.mounted_volume("attribute-timeout=0", form=form, bricks=bricks)
    (mount / "older").write_text("not subject to retention")
    volume.set(*FILE_LEVEL)

    def is_in_force():
        (mount / "probe").unlink(missing_ok=True)
        (mount / "probe").touch()
        copies = [brick / "probe" for brick in volume.bricks if (brick / "probe").exists()]
        return all("trusted.start_time" in os.listxattr(copy) for copy in copies)

    wait_for("the option", is_in_force)
    (mount / "older").chmod(0o444)
    (mount / "older").unlink()
    # A renamed file is often not on its hashed subvolume, and neither is the file that replaces it.
    for number in range(6):
        path, rival = mount / f"kept{number}", mount / f"rival{number}"
        (mount / "draft").write_text("first")
        (mount / "draft").write_text("final")
        os.rename(mount / "draft", path)
        as_user(1000, lambda: expect_errno(errno.EPERM, os.chmod, path, 0o444))
        path.chmod(0o444)
        assert abs(path.stat().st_atime - time.time() - 120) < 30
        expect_committed(path)
        rival.write_text("rival")
        expect_errno(errno.EROFS, os.rename, rival, path)
        expect_errno(errno.EROFS, os.unlink, path)
        assert (path.read_text(), rival.read_text()) == ("final", "rival")
    path.chmod(0o666)
    as_user(1000, lambda: expect_errno(errno.EROFS, os.open, path, os.O_WRONLY))
    assert run(["touch", "-a", path], check=False).returncode != 0
    expect_errno(errno.EPERM, os.removexattr, path, "trusted.reten_state")
    expect_errno(errno.EPERM, os.setxattr, path, "trusted.reten_state", b"0/0/0")
    expect_errno(errno.EROFS, retain_until, path, 1000)
    retain_until(path, path.stat().st_mtime)
    expect_committed(path)
    path.unlink()
    wait_for("no pending heal", lambda: heal_info(volume).count("entries: 0") == bricks, poll_s=1)


def heal_info(volume):
    return volume.node.gluster("volume", "heal", volume.name, "info").stdout


def test_retention_on_a_distributed_replicated_volume(box):
    check_retention(box, ("replica", "2"), 6)


def test_retention_on_a_dispersed_volume(box):
    check_retention(box, ("disperse", "3"), 3)


def test_idle_files_are_committed_and_kept_in_enterprise_mode(box):
    periods = [("features.auto-commit-period", "3"), ("features.default-retention-period", "4")]
    options = [FILE_LEVEL, *periods, ("features.retention-mode", "enterprise")]
    volume, mount = box.mounted_volume(volume_options=options, form=("replica", "3", "arbiter", "1"), bricks=3)
    for name in ("idle", "extended"):
        (mount / name).write_text(name)
    with open(mount / "busy", "wb", buffering=0) as busy:
        for _ in range(16):
            busy.write(b"x")
            os.fsync(busy)
            time.sleep(0.25)
    assert not any("trusted.reten_state" in os.listxattr(brick / "busy") for brick in volume.bricks)
    for name in ("extended", "idle"):
        expect_errno(errno.EROFS, os.unlink, mount / name)
    assert os.getxattr(volume.brick / "idle", "trusted.reten_state").startswith(b"11/4/3/")
    retain_until(mount / "extended", time.time() + 1000)
    expect_errno(errno.EROFS, retain_until, mount / "extended", time.time() + 500)
    wait_for("the end of the retention", lambda: os.unlink(mount / "idle") is None, poll_s=0.5)
    expect_errno(errno.EROFS, os.unlink, mount / "extended")


def test_committed_files_can_be_made_permanent(box):
    _, mount = box.mounted_volume(volume_options=[FILE_LEVEL, ("features.worm-files-deletable", "off")])
    path = mount / "file"
    with open(path, "wb", buffering=0) as file:
        path.chmod(0o444)
        expect_errno(errno.EROFS, lambda: (file.write(b"late"), os.fsync(file)))
    retain_until(path, path.stat().st_mtime)
    expect_errno(errno.EROFS, os.unlink, path)
    assert path.read_bytes() == b""


def test_a_file_that_mknod_has_created_is_retained(box):
    _, mount = box.mounted_volume(volume_options=[FILE_LEVEL])
    path = mount / "file"
    os.mknod(path, 0o100644)
    path.write_text("text")
    path.chmod(0o444)
    expect_errno(errno.EROFS, os.unlink, path)


def test_an_old_mtime_does_not_commit_a_file_that_was_just_written(box):
    _, mount = box.mounted_volume(volume_options=[FILE_LEVEL, ("features.auto-commit-period", "4")])
    for _ in range(10):
        (mount / "draft").write_text("data")
        time.sleep(0.5)
    os.utime(mount / "draft", (5, 5))
    (mount / "draft").rename(mount / "final")
    assert (mount / "final").read_text() == "data"


@for_kinds("distribute", "2x3", "disperse", "stripe", "sharded-replica3", "sharded-disperse")
def only_its_creator_writes_a_file_of_a_worm_volume(box, kind):
    volume = create(box.node(), kind, [("features.worm", "on")])
    path, data = volume.node.mount(volume.node, "vol") / "file", os.urandom(5 << 20)
    with open(path, "wb") as file:
        file.write(data)
        os.fsync(file.fileno())
        volume.stop()
        volume.start()
        wait_for("the bricks", lambda: run(["ls", path.parent], check=False).stdout)
        file.write(data)
    path.chmod(0o666)

    def change():
        for flags in (os.O_WRONLY, os.O_RDWR, os.O_WRONLY | os.O_APPEND, os.O_RDONLY | os.O_TRUNC):
            expect_errno(errno.EROFS, os.open, path, flags)
        for size in (0, 9 << 20, 11 << 20):
            expect_errno(errno.EROFS, os.truncate, path, size)

    change()
    as_user(1000, change)
    for number in range(12):
        other = path.with_name(f"other{number}")
        expect_errno(errno.EROFS, (os.rename, os.link)[number % 2], path, other)
        other.write_text("new")
    assert (volume.node.mount(volume.node, "vol") / "file").read_bytes() == data * 2
