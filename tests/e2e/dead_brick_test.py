"""glusterd completes the stop of a brick that has died (docs/internals/recovery.md)."""

import os
import signal
from pathlib import Path

from lib.case import only_ashlar, timeout
from lib.disks import DiskVolume
from lib.node import Node
from lib.sandbox import Sandbox
from lib.shell import run, wait_for, wait_for_daemon

DATA = bytes(range(256)) * 1000
ALL = (0, 1, 2)


def record(volume: DiskVolume, index: int) -> str:
    return (volume.bricks[index] / ".glusterfs/indices/recovery").read_text()


def node_without_mount_identity(box: Sandbox) -> Node:
    node, library = box.node(), box.new_store(kind="dir") / "anonymous.so"
    run(["gcc", "-std=c23", "-shared", "-fPIC", "-o", library,
         Path(__file__).parent.parent / "lib/anonymous_mounts.c"])
    node.kill_glusterd()
    node.run(["env", f"LD_PRELOAD={library}", node.product.program("glusterd"), "-p", "/run/glusterd.pid"])
    wait_for_daemon("glusterd's answers", lambda: node.gluster("volume", "list", check=False).returncode == 0)
    return node


def start(node: Node, file_system: str = "xfs") -> DiskVolume:
    """The volume has a file that no brick has synced, and no daemon that would verify a brick."""
    volume = DiskVolume.on_disks(node, "disperse", file_system, (("cluster.disperse-self-heal-daemon", "off"),))
    only_ashlar(volume, "keeps no record of a brick's stop")
    mount = node.mount(node, volume.name)
    (mount.path / "file").write_bytes(DATA)
    mount.unmount()
    return volume


def kill_all(volume: DiskVolume) -> None:
    for index in ALL:
        volume.kill_brick(signal.SIGKILL, index)


def assert_nothing_lost(volume: DiskVolume) -> None:
    wait_for("the bricks", lambda: all(map(volume.is_brick_up, ALL)))
    assert all("unverified 0" in record(volume, index) for index in ALL)
    assert (volume.node.mount(volume.node, volume.name).path / "file").read_bytes() == DATA


@timeout(120)
def test_a_reboot_after_a_kill_loses_nothing(box: Sandbox) -> None:
    volume = start(box.node())
    kill_all(volume)
    volume.node.kill_glusterd(signal.SIGTERM)
    for disk in volume.disks:
        disk.cut_power()  # so that only glusterd can have written the data
        run(["umount", disk.path])
        disk.mount()
    volume.node.start_glusterd()
    assert_nothing_lost(volume)


@timeout(120)
def test_a_brick_that_died_without_glusterd_is_synced_unless_its_disk_was_remounted(box: Sandbox) -> None:
    volume = start(box.node())
    volume.node.kill_glusterd()
    volume.lose_power(0)
    volume.disks[0].mount()
    volume.kill_brick(signal.SIGKILL, 1)
    os.removexattr(volume.bricks[1], "trusted.glusterfs.volume-id")  # keeps the brick from starting
    volume.node.start_glusterd()
    wait_for("the record of the stop", lambda: "stopped 1" in record(volume, 1))
    wait_for("the first brick", volume.is_brick_up)
    assert "unverified 1" in record(volume, 0)
    assert "stopped 0" in record(volume, 2)


@timeout(120)
def test_a_crash_differs_from_a_power_loss_without_a_mount_identity(box: Sandbox) -> None:
    volume = start(node_without_mount_identity(box))
    assert "mount -" in record(volume, 0)
    volume.set("cluster.brick-restart", "always")
    kill_all(volume)
    assert_nothing_lost(volume)
    volume.lose_power(0)
    volume.restore_power(0)
    assert "unverified 1" in record(volume, 0)


@timeout(120)
def test_a_failed_write_back_counts_although_another_program_has_received_the_error(box: Sandbox) -> None:
    volume = start(box.node())
    disk = volume.disks[0]
    disk.sync()
    (disk.path / "unwritten").write_bytes(DATA * 8)
    disk.fail_writeback()
    assert run(["sync", "-f", disk.path], check=False).returncode != 0
    disk.restore_writeback()
    volume.kill_brick()
    disk.unmount()
    volume.restore_power(0)
    assert "unverified 1" in record(volume, 0)
