"""Dispersed volumes on file systems that another program has filled to the last block."""

import os
import signal

from e2e.brick_limits_test import fill
from e2e.power_loss_test import content, sync_directory, write
from lib import fragments
from lib.case import only_ashlar, timeout
from lib.disks import DiskVolume, LoopDisk
from lib.sandbox import Sandbox


def make_room(disk: LoopDisk) -> None:
    (disk.path / "ballast").unlink()
    disk.sync()


@timeout(240)
def test_unsynced_files_survive_a_start_and_a_stop_on_full_btrfs(box: Sandbox) -> None:
    """A full btrfs refuses even to overwrite the brick's recovery record."""
    node = box.node()
    volume = DiskVolume.on_disks(node, "disperse", "btrfs")
    only_ashlar(volume, "has no recovery record")
    mount = node.mount(node, volume.name)
    files = {name: content(name, 300_000) for name in map(str, range(10))}
    for name, data in files.items():
        write(mount / name, data)
    mount.unmount()
    volume.stop()

    for step in (volume.start, volume.stop):
        for disk in volume.disks:
            fill(disk)
        step()
    for disk in volume.disks:
        make_room(disk)
        disk.unmount()
        disk.mount()
    volume.start()
    volume.wait_until_healed()
    mount = node.mount(node, volume.name)
    assert [name for name, data in files.items() if (mount / name).read_bytes() != data] == []
    fragments.assert_right(mount.path, volume.bricks, 1)


def sync_with_one_brick_down_and_one_full(box: Sandbox, file_system: str) -> None:
    node = box.node()
    volume = DiskVolume.on_disks(node, "disperse", file_system, (("cluster.brick-restart", "off"),))
    only_ashlar(volume, "trusts a brick that lost power")
    mount = node.mount(node, volume.name)
    # A block of the heal index has no room for so many entries.
    files = {name: content(name, 10_000) for name in map(str, range(100))}
    for name, data in files.items():
        write(mount / name, data)
    mount.unmount()
    volume.kill_brick(signal.SIGTERM, 0)
    mount = node.mount(node, volume.name)
    fill(volume.disks[1])
    for name in files:
        with open(mount / name, "r+b") as file:
            os.fsync(file.fileno())
    sync_directory(mount.path)

    volume.lose_power(1, 2)
    mount.abandon()
    volume.disks[0].unmount()
    volume.restore_power(1, 2)
    mount = node.mount(node, volume.name)
    assert [name for name, data in files.items() if (mount / name).read_bytes() != data] == []
    mount.unmount()
    make_room(volume.disks[1])
    volume.restore_power(0)
    volume.wait_until_healed(timeout_s=120)
    fragments.assert_right(node.mount(node, volume.name).path, volume.bricks, 1)


@timeout(240)
def test_fsync_succeeds_with_one_brick_down_and_a_full_xfs(box: Sandbox) -> None:
    sync_with_one_brick_down_and_one_full(box, "xfs")


@timeout(240)
def test_fsync_succeeds_with_one_brick_down_and_a_full_ext4(box: Sandbox) -> None:
    sync_with_one_brick_down_and_one_full(box, "ext4")


@timeout(240)
def test_fsync_succeeds_with_one_brick_down_and_a_full_btrfs(box: Sandbox) -> None:
    sync_with_one_brick_down_and_one_full(box, "btrfs")
