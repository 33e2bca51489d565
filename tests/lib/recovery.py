"""A brick's index of recent changes, and its comparison after a power loss (docs/internals/recovery.md)."""

import os
import shutil
import signal
import time

from lib.disks import DiskVolume
from lib.shell import wait_for

MARKER = ".glusterfs/unlink/recent-complete-2"


def wait_for_indices(volume):
    wait_for("the indices of recent changes", lambda: all((brick / MARKER).exists() for brick in volume.bricks))


def age_indices(volume):
    """Restarts the volume as if it had been idle for an hour. A younger index would not be used."""
    wait_for_indices(volume)
    volume.stop()
    for brick in volume.bricks:
        index = brick / ".glusterfs/indices/recent"
        shutil.rmtree(index)
        (index / str(int(time.time()) - 3600)).mkdir(parents=True)
    volume.start()
    volume.sync()


def listings(volume):
    """Returns how often a brick has listed its changes from its index, and how often by a scan."""
    logs = "".join(log.read_text() for log in (volume.node.logs / "bricks").glob("*.log"))
    return logs.count("the index of recent changes yields"), logs.count("so it examines all files")


def overwrite(path, data, offset=0):
    with open(path, "r+b", buffering=0) as file:
        os.pwrite(file.fileno(), data, offset)


def _hand_over(volume, product):
    volume.stop()
    volume.node.kill_glusterd(signal.SIGTERM)
    wait_for("the end of the daemons", lambda: not volume.node.pids("glusterfs") and not volume.node.pids("glusterfsd"))
    volume.node.become(product)
    volume.node.start_glusterd()
    volume.start()


def check_scan_after(box, product, form):
    """`product` serves the bricks for a while, and the first brick then loses a write of that time."""
    node = box.node(box.ours)
    volume = DiskVolume.on_disks(node, form, checkpoints="all")
    mount = node.mount(node, volume.name)
    (mount / "quiet").mkdir()
    (mount / "quiet/file").write_bytes(b"old" * 10_000)
    mount.unmount()
    age_indices(volume)
    copy = volume.brick / "quiet/file"
    old = copy.read_bytes()

    _hand_over(volume, product)
    mount = node.mount(node, volume.name)
    volume.wait_for_bricks(mount, len(volume.bricks))
    overwrite(mount / "quiet/file", b"new" * 10_000)
    volume.wait_until_healed()
    mount.unmount()
    new = copy.read_bytes()
    assert new != old

    _hand_over(volume, box.ours)
    overwrite(copy, old)
    volume.sync()
    volume.lose_power(0)
    volume.restore_power(0)
    volume.wait_until_healed()
    assert copy.read_bytes() == new
    from_index, by_scan = listings(volume)
    assert from_index == 0 and by_scan >= len(volume.bricks)
