"""With the mount options sync, dirsync and nfs-export, a change of names is durable when it returns."""

import os

from lib.case import only_ashlar, timeout
from lib.disks import DiskVolume


@timeout(180)
def test_acknowledged_changes_of_names_survive_a_power_loss(box):
    node = box.node()
    only_ashlar(node, "ignores these options")
    volume = DiskVolume.on_disks(node, "distribute")
    for option in ("dirsync", "sync", "nfs-export"):
        mount = node.mount(node, volume.name, option)
        top = mount / option
        (top / "below").mkdir(parents=True)
        for name in ("kept", "renamed", "removed"):
            (top / name).write_text(name)
        (top / "removed").unlink()
        (top / "renamed").rename(top / "below/new")
        volume.lose_power(0, 1)
        mount.abandon()
        volume.restore_power(0, 1)
        mount = node.mount(node, volume.name)
        top = mount / option
        assert (sorted(os.listdir(top)), os.listdir(top / "below")) == (["below", "kept"], ["new"]), option
        assert option != "sync" or (top / "kept").read_text() == "kept"
        mount.unmount()
