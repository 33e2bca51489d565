"""The bricks of a dispersed volume are upgraded while they have undo logs."""

import contextlib
import os
import random
import signal

from lib import fragments
from lib.case import timeout
from lib.disks import DiskVolume
from lib.shell import wait_for
from upgrade.previous import previous_release

OPTIONS = (("disperse.eager-lock-timeout", "60"), ("performance.write-behind", "off"), ("cluster.brick-restart", "off"))
SYNCED = random.Random(1).randbytes(200_000)
OVERWRITTEN = SYNCED[:100] + bytes(100) + SYNCED[200:]


def previous_volume(box):
    return DiskVolume.on_disks(box.node(previous_release()), "disperse", options=OPTIONS)


def have_undo_logs(volume):
    return all(any((brick / ".glusterfs/undo").iterdir()) for brick in volume.bricks)


@contextlib.contextmanager
def unsynced_overwrite(volume, name):
    """Only the disk of the first brick has the new bytes. The client dies at the end."""
    volume.node.gluster("volume", "heal", volume.name, "disable")
    mount = volume.node.mount(volume.node, volume.name)
    volume.wait_for_bricks(mount, 3)
    # A child of the test would close its copy of an open file, which flushes the file.
    script = ("import os, sys, time; fd = os.open(sys.argv[1], os.O_RDWR); os.fsync(fd); "
              "os.pwrite(fd, bytes(100), 100); time.sleep(600)")
    (mount / name).write_bytes(SYNCED)
    fragment = volume.brick / name
    writer = volume.node.start(["python3", "-c", script, mount / name])
    wait_for("the overwrite", lambda: all(
        (brick / name).read_bytes()[:512] == fragments.fragment(OVERWRITTEN[:1024], number, 2)
        for number, brick in enumerate(volume.bricks)))
    os.kill(mount.client_pid(), signal.SIGSTOP)
    assert have_undo_logs(volume)
    with fragment.open("rb") as file:
        os.fdatasync(file.fileno())
    yield
    mount.abandon()
    writer.kill()
    writer.wait()


def install(volume, release):
    node = volume.node
    node.kill_glusterd(signal.SIGTERM)
    node.run([node.product.prefix / "libexec/ashlar/stop-bricks"], timeout_s=120)
    node.become(release)
    for disk in volume.disks:
        if not disk.path.is_mount():
            disk.mount()
    node.start_glusterd()
    wait_for("the bricks", lambda: all(map(volume.is_brick_up, range(3))), poll_s=0.3)


def check_file(volume, name, expected):
    assert have_undo_logs(volume)
    mount = volume.node.mount(volume.node, volume.name)
    volume.wait_for_bricks(mount, 3)
    assert (mount / name).read_bytes() == expected
    # The reader can keep its lock for a minute. Heal takes the dirty count of a locked file for a change in progress.
    mount.unmount()
    volume.node.gluster("volume", "heal", volume.name, "enable")
    volume.wait_until_healed()
    wait_for("an empty heal index", lambda: not any(
        any((brick / ".glusterfs/indices/xattrop").glob("????????-*")) for brick in volume.bricks))
    mount = volume.node.mount(volume.node, volume.name)
    fragments.assert_right(mount.path, volume.bricks, 1)
    mount.unmount()


@timeout(300)
def test_bricks_are_upgraded_after_a_kill(box):
    volume = previous_volume(box)
    with unsynced_overwrite(volume, "file"):
        for index in range(3):
            volume.kill_brick(index=index)
    install(volume, box.ours)
    check_file(volume, "file", OVERWRITTEN)


@timeout(300)
def test_bricks_are_upgraded_after_a_power_loss(box):
    volume = previous_volume(box)
    with unsynced_overwrite(volume, "file"):
        volume.lose_power(0, 1, 2)
    install(volume, box.ours)
    check_file(volume, "file", SYNCED)
