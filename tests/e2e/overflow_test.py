"""A file that outgrows its subvolume goes on in another (docs/guide/bricks.md)."""

import errno
import fcntl
import os

from lib import classes, rebalance
from lib.case import as_user, expect_errno, timeout
from lib.classes import add_class, class_of, command
from lib.disks import FORMS, DiskVolume
from lib.gfapi_client import GfapiClient
from lib.kinds import for_kinds
from lib.shell import run
from lib.volume import Volume

MIB = 1 << 20
DATA = os.urandom(MIB) * 40


def mount(volume, subdirectory=""):
    return volume.node.mount(volume.node, volume.name + subdirectory)


def fill(store, left_mib=12):
    """Leaves so much that the bricks take new files, but not DATA."""
    space = os.statvfs(store)
    run(["fallocate", "-l", str(space.f_bavail * space.f_frsize - int(left_mib * MIB)), store / "filler"])


def write(path, mode="wb"):
    with open(path, mode) as file:
        file.write(DATA)
        os.fsync(file.fileno())


def small_class(box, file_system="xfs"):
    """A volume whose directory /hot has a class on a small disk, and that disk."""
    volume = Volume.create(box.node(), options=[("cluster.min-free-disk", "0")])
    store = box.new_store(size_mib=400, kind=file_system)
    add_class(volume, "ssd", 1, store=store)
    top = mount(volume)
    (top / "hot").mkdir()
    (top / "hot").chmod(0o777)
    command(volume, "set", "/hot", "ssd")
    fill(store)
    return volume, store


@for_kinds("xfs", "ext4")
def a_file_of_an_ordinary_user_outgrows_its_class(box, kind):
    volume, store = small_class(box, kind)
    hot = mount(volume) / "hot"

    def work():
        with open(hot / "large", "wb", opener=lambda path, flags: os.open(path, flags, 0o444)) as file:
            assert class_of(hot / "large") == "ssd"
            os.link(hot / "large", hot / "link")
            file.write(DATA)
            os.fsync(file.fileno())
        with open(hot / "reserved", "wb") as file:
            os.posix_fallocate(file.fileno(), 0, len(DATA))
    as_user(1001, work)

    other = mount(volume) / "hot"
    assert (other / "link").read_bytes() == DATA
    assert ((other / "large").stat().st_uid, (other / "large").stat().st_mode & 0o7777) == (1001, 0o444)
    assert (other / "reserved").stat().st_blocks * 512 >= len(DATA)
    assert (class_of(other / "large"), class_of(other / "reserved")) == ("default", "default")
    assert classes.run(volume)["skipped"] == 2
    (store / "filler").unlink()
    assert classes.run(volume)["files"] == 2


def test_libgfapi_and_a_mount_of_a_subdirectory(box):
    volume, _ = small_class(box)
    with GfapiClient(volume.node, volume.node, volume.name, uid=1001) as program:
        assert program.ask("grow", "/hot/first", len(DATA) // MIB) == "ok"
    write(mount(volume, "/hot") / "second")
    hot = mount(volume) / "hot"
    assert (hot / "first").read_bytes() == b"g" * len(DATA) and (hot / "second").read_bytes() == DATA
    assert (class_of(hot / "first"), class_of(hot / "second")) == ("default", "default")


@for_kinds("replica3", "replica3-append", "disperse", "disperse-append", "stripe")
def a_file_outgrows_a_subvolume_of_a_volume_without_classes(box, kind):
    form, appends = kind.removesuffix("-append"), kind.endswith("-append")
    volume = DiskVolume.on_disks(box.node(), form, options=[("cluster.min-free-disk", "0")])
    top, count = mount(volume), FORMS[form][1]
    (top / "file").write_text("first")
    volume.add_disks(count)
    volume.wait_for_bricks(top, 2 * count)
    for index, disk in enumerate(volume.disks[:count]):
        fill(disk.path, 8 + index / 8)  # the bricks fill up within one write, but not at the same byte
    write(top / "file", "ab" if appends else "r+b")
    assert (mount(volume) / "file").read_bytes() == b"first" * appends + DATA
    assert "file" in rebalance.data_files(volume.bricks[count]) and "file" not in rebalance.data_files(volume.brick)


def test_an_append_that_reaches_only_some_replicas_is_in_the_file_once(box):
    options = [("cluster.min-free-disk", "0"), ("storage.reserve", "0"), ("performance.write-behind", "off")]
    volume = DiskVolume.on_disks(box.node(), "replica3", options=options)
    top = mount(volume)
    (top / "log").touch()
    volume.add_disks(3)
    volume.wait_for_bricks(top, 6)
    for disk, left_mib in zip(volume.disks, (8, 8, 16)):
        fill(disk.path, left_mib)
    with open(top / "log", "ab", buffering=0) as file:
        done = 0
        while done < len(DATA):
            done += file.write(DATA[done:done + MIB - 1000])
    assert (mount(volume) / "log").read_bytes() == DATA
    assert "log" in rebalance.data_files(volume.bricks[3])


@timeout(120)
def test_a_file_that_cannot_migrate_gets_enospc(box):
    volume, _ = small_class(box)
    hot = mount(volume) / "hot"
    with open(hot / "locked", "wb", buffering=0) as file:
        fcntl.lockf(file, fcntl.LOCK_EX)
        expect_errno(errno.ENOSPC, os.posix_fallocate, file.fileno(), 0, len(DATA))
        fcntl.lockf(file, fcntl.LOCK_UN)
        expect_errno(errno.ENOSPC, os.posix_fallocate, file.fileno(), 0, 1 << 40)
        assert class_of(hot / "locked") == "ssd"
        os.posix_fallocate(file.fileno(), 0, len(DATA))
        assert class_of(hot / "locked") == "default"
