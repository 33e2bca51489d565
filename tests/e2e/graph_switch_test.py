"""Open files outlive graph switches and migrations while bricks are down, and fsync reports what may be lost."""

import errno
import os

from lib import rebalance
from lib.case import expect_errno, timeout
from lib.disks import SHARDS, DiskVolume
from lib.gfapi_client import GfapiClient
from lib.shell import wait_for

WRITE_THROUGH = (("performance.write-behind", "off"),)


def switch_graph(volume, mount=None, program=None):
    volume.set("performance.quick-read", "off")
    if mount:
        wait_for("the mount's graph switch", lambda: "switched to graph" in mount.log(), timeout_s=90)
    if program:
        wait_for("the library's graph switch", lambda: program.ask("volfile-has", "performance/quick-read") == "no",
                 timeout_s=90)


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
    volume, mount = box.mounted_volume(volume_options=(*WRITE_THROUGH, *options), bricks=2)
    with open(mount / name_on(volume, mount, 0 if options else 1, "a"), "r+b", buffering=0) as file:
        for offset in range(0, size, 4 << 20):
            os.pwrite(file.fileno(), b"unsynced", offset)
        assert rebalance.data_files(volume.bricks[1])
        volume.kill_brick(index=1)
        switch_graph(volume, mount)
        bring_back(volume, mount)
        expect_errno(errno.EIO, os.fsync, file.fileno())
        os.fsync(file.fileno())


@timeout(180)
def test_fsync_reports_unsynced_writes_on_a_brick_that_was_down_during_a_graph_switch(box):
    check_unsynced_writes_are_reported(box, (), 1)


@timeout(180)
def test_fsync_reports_unsynced_shards_on_a_brick_that_was_down_during_a_graph_switch(box):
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
