"""Open files outlive graph switches and migrations while bricks are down, and fsync reports what may be lost."""

import errno
import os
from contextlib import contextmanager

from lib import rebalance
from lib.case import expect_errno, timeout
from lib.disks import SHARDS, DiskVolume, LoopDisk
from lib.gfapi_client import GfapiClient
from lib.shell import wait_for

WRITE_THROUGH = (("performance.write-behind", "off"),)
DISK_ERRORS = (errno.EIO, errno.ENOSPC)


def switch_graph(volume, mount=None, program=None):
    volume.set("performance.quick-read", "off")
    if mount:
        wait_for("the mount's graph switch", lambda: "switched to graph" in mount.log(), timeout_s=90)
    if program:
        wait_for("the library's graph switch", lambda: program.ask("volfile-has", "performance/quick-read") == "no",
                 timeout_s=90)


@contextmanager
def next_graph(mount):
    """Waits for the graph switch that the body causes."""
    before = mount.log().count("switched to graph")
    yield
    wait_for("the mount's graph switch", lambda: mount.log().count("switched to graph") > before, timeout_s=90)


def bring_back(volume, mount):
    volume.start("force")
    volume.wait_for_bricks(mount, len(volume.bricks))


def name_on(volume, mount, index, stem):
    """Creates files until one is on that brick."""
    for number in range(100):
        (mount / f"{stem}{number}").touch()
        if (volume.bricks[index] / f"{stem}{number}").exists():
            return f"{stem}{number}"
    raise AssertionError(f"no file is placed on brick {index}")


def check_descriptors_survive(box, victims, options=(), **form):
    volume, mount = box.mounted_volume(volume_options=options, **form)
    mounted, linked, closed = (name_on(volume, mount, victims[0], stem) for stem in "abc")
    with GfapiClient(volume.node, volume.node, "vol") as program, open(mount / mounted, "r+b", buffering=0) as file:
        reader = os.open(mount / closed, os.O_RDONLY)
        file.write(b"old")
        os.fsync(file.fileno())
        for words in (("open", linked), ("write", linked, "old"), ("fsync", linked)):
            assert program.ask(*words) == "ok"
        for index in victims:
            volume.kill_brick(index=index)
        switch_graph(volume, mount, program)
        assert "cannot be used until its bricks are back" in mount.log()
        expect_errno(errno.ENOTCONN, os.fsync, file.fileno())
        assert program.ask("fsync", linked) == "ENOTCONN"
        os.close(reader)
        bring_back(volume, mount)
        file.write(b"new")
        os.fsync(file.fileno())
        wait_for("the library's connection", lambda: program.ask("fsync", linked) == "ok")
        assert [program.ask("write", linked, "new"), program.ask("close", linked)] == ["ok", "ok"]
    assert (mount / mounted).read_text() == (mount / linked).read_text() == "oldnew"


@timeout(180)
def test_descriptors_survive_a_graph_switch_while_their_brick_is_down(box):
    check_descriptors_survive(box, [1], bricks=2)


@timeout(180)
def test_descriptors_of_sharded_files_survive_a_graph_switch_without_quorum(box):
    check_descriptors_survive(box, [3, 4], SHARDS, form=("disperse", "3"), bricks=6)


@timeout(180)
def test_an_idle_descriptor_keeps_its_file_after_the_brick_is_back(box):
    volume, mount = box.mounted_volume(bricks=2)
    name = name_on(volume, mount, 1, "a")
    (mount / name).write_text("content")
    with open(mount / name, "rb", buffering=0) as file:
        volume.kill_brick(index=1)
        switch_graph(volume, mount)
        bring_back(volume, mount)
        inode = (volume.bricks[1] / name).stat().st_ino
        descriptors = volume.node.file(f"/proc/{volume.brick_pid(1)}/fd")
        wait_for("the open at the brick", lambda: inode in {path.stat().st_ino for path in descriptors.iterdir()
                                                            if path.exists()})
        (mount / name).unlink()
        mount.drop_caches()
        assert file.read() == b"content"


def check_unsynced_writes_are_reported(box, options, size):
    node = box.node()
    volume = DiskVolume.on_disks(node, "distribute", options=(*WRITE_THROUGH, *options))
    mount = node.mount(node, "vol")
    for loses_power in (False, True):
        name = name_on(volume, mount, 0 if options else 1, f"a{loses_power}")
        volume.sync()
        with open(mount / name, "r+b", buffering=0) as file:
            before = set(rebalance.data_files(volume.bricks[1]))
            for offset in range(0, size, 4 << 20):
                os.pwrite(file.fileno(), b"unsynced", offset)
            assert not options or set(rebalance.data_files(volume.bricks[1])) > before
            if loses_power:
                volume.lose_power(1)
            else:
                volume.kill_brick(index=1)
            with next_graph(mount):
                volume.set("performance.quick-read", "on" if loses_power else "off")
            if loses_power:
                volume.restore_power(1)
            bring_back(volume, mount)
            if loses_power:
                expect_errno(errno.EIO, os.fsync, file.fileno())
            os.fsync(file.fileno())


@timeout(300)
def test_fsync_reports_only_real_losses_of_a_brick_that_was_down_during_a_graph_switch(box):
    check_unsynced_writes_are_reported(box, (), 1)


@timeout(300)
def test_fsync_reports_only_really_lost_shards_of_a_brick_that_was_down_during_a_graph_switch(box):
    check_unsynced_writes_are_reported(box, SHARDS, 100 << 20)


def migrate(volume, mount, name):
    """Moves the file from the first brick to the second."""
    target = name_on(volume, mount, 1, "b")
    (mount / name).rename(mount / target)
    os.setxattr(mount / target, "trusted.distribute.migrate-data", b"force")
    assert target in rebalance.data_files(volume.bricks[1])


@timeout(180)
def test_fsync_after_a_migration_fails_only_if_the_old_brick_has_lost_power(box):
    node = box.node()
    volume = DiskVolume.on_disks(node, "distribute", options=WRITE_THROUGH)
    mount, other = node.mount(node, "vol"), node.mount(node, "vol")
    for loses_power in (False, True):
        name = name_on(volume, mount, 0, f"a{loses_power}")
        volume.sync()
        with open(mount / name, "r+b", buffering=0) as file:
            file.write(b"unsynced")
            if loses_power:
                volume.lose_power(0)
                volume.restore_power(0)
            else:
                volume.kill_brick()
                volume.wait_for_bricks(mount, 1)
                wait_for("the loss of the subvolume", lambda: not mount.is_ready(name), timeout_s=90)
            bring_back(volume, mount)
            volume.wait_for_bricks(other, 2)
            migrate(volume, other, name)
            if loses_power:
                expect_errno(errno.EIO, os.fsync, file.fileno())
            os.fsync(file.fileno())


def sync_anew(path):
    with open(path, "rb") as file:
        os.fsync(file.fileno())


def volume_with_closed_files(box, form, options=(), size=1):
    """The files "unsynced" and "synced" have been written and closed."""
    node = box.node()
    volume = DiskVolume.on_disks(node, form, options=options)
    mount = node.mount(node, "vol")
    for name in ("unsynced", "synced"):
        (mount / name).touch()
        sync_anew(mount / name)
    volume.sync()
    for name in ("synced", "unsynced"):
        with open(mount / name, "r+b", buffering=0) as file:
            for offset in range(0, size, 4 << 20):
                os.pwrite(file.fileno(), b"new", offset)
            if name == "synced":
                os.fsync(file.fileno())
    return volume, mount


def cycle_power(volume, mount, *indexes):
    volume.lose_power(*indexes)
    volume.restore_power(*indexes)
    volume.wait_for_bricks(mount, len(volume.bricks))


def assert_loss_is_reported_once(mount, name="unsynced"):
    sync_anew(mount / "synced")
    expect_errno(errno.EIO, sync_anew, mount / name)
    sync_anew(mount / name)


def check_closed_file_is_remembered(box, form):
    volume, mount = volume_with_closed_files(box, form)
    old = range(len(volume.bricks))
    with next_graph(mount):
        volume.add_disks(len(old))
    cycle_power(volume, mount, *old)
    assert_loss_is_reported_once(mount)


@timeout(180)
def test_the_loss_of_a_closed_file_is_reported_after_add_brick(box):
    check_closed_file_is_remembered(box, "single")


@timeout(300)
def test_the_loss_of_a_closed_file_is_reported_after_a_switch_with_many_cached_inodes(box):
    """The old graph keeps only 1,024 inodes that the kernel does not refer to."""
    volume, mount = volume_with_closed_files(box, "single")
    for number in range(3000):
        (mount / f"other{number}").touch()
    with next_graph(mount):
        volume.set("performance.quick-read", "off")
    cycle_power(volume, mount, 0)
    assert_loss_is_reported_once(mount)


@timeout(180)
def test_the_loss_of_a_closed_dispersed_file_is_reported_after_add_brick(box):
    check_closed_file_is_remembered(box, "disperse")


@timeout(180)
def test_the_loss_of_a_closed_file_is_reported_after_add_brick_and_a_migration(box):
    volume, mount = volume_with_closed_files(box, "single")
    with next_graph(mount):
        volume.add_disks(1)
    volume.node.gluster("volume", "rebalance", "vol", "fix-layout", "start")
    wait_for("the new layout",
             lambda: "completed" in volume.node.gluster("volume", "rebalance", "vol", "status").stdout)
    cycle_power(volume, mount, 0)
    target = name_on(volume, mount, 1, "b")
    (mount / "unsynced").rename(mount / target)
    other = volume.node.mount(volume.node, "vol")
    os.setxattr(other / target, "trusted.distribute.migrate-data", b"force")
    assert target in rebalance.data_files(volume.bricks[1])
    assert_loss_is_reported_once(mount, target)


@timeout(180)
def test_the_lost_shards_of_a_closed_file_are_reported_after_add_brick(box):
    volume, mount = volume_with_closed_files(box, "distribute", SHARDS, 60 << 20)
    without_base = 1 if "unsynced" in rebalance.data_files(volume.bricks[0]) else 0
    with next_graph(mount):
        volume.add_disks(1)
    cycle_power(volume, mount, without_base)
    assert_loss_is_reported_once(mount)


@timeout(180)
def test_a_failed_write_back_of_a_closed_file_is_reported_after_add_brick(box):
    volume, mount = volume_with_closed_files(box, "single")
    with open(mount / "unsynced", "ab") as file:
        file.write(os.urandom(4 << 20))
    with next_graph(mount):
        volume.add_disks(1)
    volume.disks[0].fail_writeback()
    other = volume.node.mount(volume.node, "vol")
    expect_errno(DISK_ERRORS, sync_anew, other / "unsynced")  # the kernel's only report goes to this client
    volume.disks[0].restore_writeback()
    expect_errno(DISK_ERRORS, sync_anew, mount / "unsynced")
    sync_anew(mount / "unsynced")


def add_replica(volume, mount):
    volume.disks.append(LoopDisk(volume.node.sandbox, "xfs"))
    volume.bricks.append(volume.disks[-1].path / "brick")
    with next_graph(mount):
        volume.node.gluster("volume", "add-brick", "vol", "replica", "3", volume.brick_name(2), "force")
    volume.wait_for_bricks(mount, 3)
    wait_for("the heal of the new replica", lambda: "unsynced" in rebalance.data_files(volume.bricks[2]), timeout_s=90)
    volume.wait_until_healed()


@timeout(240)
def test_a_new_replica_does_not_hide_the_loss_of_a_closed_file(box):
    volume, mount = volume_with_closed_files(box, "replica2")
    add_replica(volume, mount)
    cycle_power(volume, mount, 0, 1)
    volume.wait_until_healed()
    assert_loss_is_reported_once(mount)


@timeout(240)
def test_a_traced_client_reports_the_loss_of_a_closed_file_after_a_new_replica(box):
    volume, mount = volume_with_closed_files(box, "replica2", [("diagnostics.trace-sample", "1")])
    add_replica(volume, mount)
    cycle_power(volume, mount, 0, 1)
    volume.wait_until_healed()
    assert_loss_is_reported_once(mount)


@timeout(240)
def test_a_closed_file_survives_a_new_replica_and_one_power_loss_without_a_report(box):
    volume, mount = volume_with_closed_files(box, "replica2")
    add_replica(volume, mount)
    cycle_power(volume, mount, 0)
    sync_anew(mount / "unsynced")
    assert (mount / "unsynced").read_text() == "new"
