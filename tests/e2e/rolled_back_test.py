"""Dispersed files that were rolled back are reported, and can be restored (docs/guide/salvage.md)."""

import random
import re
import signal

from lib.case import only_ashlar, timeout
from lib.disks import DiskVolume
from lib.sandbox import Sandbox
from lib.shell import run, wait_for

DATA = random.Random(2).randbytes(300_001)


def lose_unsynced_writes(volume: DiskVolume) -> None:
    """The data of /log reaches all disks but the first, and that of /lost reaches none."""
    mount = volume.node.mount(volume.node, volume.name)
    for name in ("log", "lost"):
        (mount.path / name).write_bytes(DATA)
    mount.unmount()
    run(["sync", *(brick / "log" for brick in volume.bricks[1:])])
    for disk in volume.disks:
        disk.commit_journal()
    volume.lose_power(*range(len(volume.bricks)))
    volume.restore_power(*range(len(volume.bricks)))
    volume.wait_until_healed()


def report_and_restore(box: Sandbox, form: str, file_system: str) -> None:
    node = box.node()
    volume = DiskVolume.on_disks(node, form, file_system)
    only_ashlar(volume, "has no salvage")
    salvage = ("volume", "salvage", volume.name)

    def health() -> str:
        return node.gluster("health", check=False).stdout

    lose_unsynced_writes(volume)
    wait_for("the report", lambda: all(word in health() for word in ("files-rolled-back", "/log", "/lost")), poll_s=1)
    listed = node.gluster(*salvage, "list").stdout
    gfids = {name: gfid for gfid, name in re.findall(r"^(\S+) .* /(\w+)  \(rolled back\)$", listed, re.MULTILINE)}
    assert "fewer disks than a read needs" in node.gluster(*salvage, "restore", gfids["lost"], check=False).stderr
    restored = re.findall(r"lost\+found/\S+", node.gluster(*salvage, "restore", gfids["log"]).stdout)[0]
    node.gluster("volume", "check", volume.name, "repair", "min-age", "0")
    top = node.mount(node, volume.name).path
    assert (top / restored).read_bytes() == DATA
    assert (top / "log").read_bytes() == b""
    assert node.gluster(*salvage, "list").stdout == listed

    for gfid in gfids.values():
        node.gluster(*salvage, "purge", gfid)
    wait_for("the end of the report", lambda: "files-rolled-back" not in health(), poll_s=1)
    node.gluster("volume", "heal", volume.name)
    volume.wait_until_healed()
    volume.kill_brick(signal.SIGTERM, 1)
    assert (node.mount(node, volume.name).path / restored).read_bytes() == DATA


@timeout(180)
def test_rolled_back_files_on_three_bricks(box: Sandbox) -> None:
    report_and_restore(box, "disperse", "xfs")


@timeout(180)
def test_rolled_back_files_on_six_bricks(box: Sandbox) -> None:
    report_and_restore(box, "disperse6", "ext4")


@timeout(180)
def test_salvage_keeps_rolled_back_fragments_beyond_its_usual_share_of_the_disk(box: Sandbox) -> None:
    node = box.node()
    volume = DiskVolume.on_disks(node, "disperse", "xfs")
    only_ashlar(volume, "has no salvage")
    data = DATA * 200  # each fragment takes 9% of its disk
    mount = node.mount(node, volume.name)
    (mount.path / "large").write_bytes(data)
    mount.unmount()
    run(["sync", *(brick / "large" for brick in volume.bricks)])
    volume.lose_power(0, 1, 2)
    volume.restore_power(0, 1, 2)
    volume.wait_until_healed()
    salvage = ("volume", "salvage", volume.name)
    gfid = re.findall(r"^(\S+) .*\(rolled back\)$", node.gluster(*salvage, "list").stdout, re.MULTILINE)[0]
    restored = re.findall(r"lost\+found/\S+", node.gluster(*salvage, "restore", gfid).stdout)[0]
    node.gluster("volume", "check", volume.name, "repair", "min-age", "0")
    assert (node.mount(node, volume.name).path / restored).read_bytes() == data
