"""glusterd starts before a disk is mounted, with a full system disk, or without a privilege."""

from lib.case import timeout
from lib.disks import FORMS, LoopDisk
from lib.kinds import for_kinds
from lib.pool import PoolVolume, kill_host, make_pool, probe
from lib.shell import wait_for
from lib.volume import Volume

STATE = "/var/lib/glusterd"


def power_off(node):
    kill_host(node)
    wait_for("the end of the processes", lambda: not node.pids("glusterd") and not node.pids("glusterfsd"))


def node_with_small_disk(box):
    node = box.node(glusterd=False)
    node.run(["mount", "-t", "tmpfs", "-o", "size=4m", "tmpfs", STATE])
    node.start_glusterd()
    return node


def fill_disk(node):
    assert "No space" in node.run(["sh", "-c", f"cat /dev/zero >> {STATE}/filler"], check=False).stderr


@for_kinds("distribute", "replica2")
def a_brick_starts_when_its_disk_is_mounted(box, kind):
    first, second = make_pool(box, 2)
    disk = LoopDisk(box, "xfs")
    volume = Volume(first, "vol", disk.path / "brick")
    other = f"{second.address}:{box.new_store(kind='dir')}/brick"
    first.gluster("volume", "create", "vol", *FORMS[kind][0], volume.brick_name(), other, "force")
    first.gluster("volume", "start", "vol")
    power_off(first)
    disk.unmount()
    first.start_glusterd()
    wait_for("the failed start", lambda: "Failed to find brick directory" in (first.logs / "glusterd.log").read_text())
    disk.mount()
    wait_for("the brick", volume.is_brick_up, timeout_s=60, poll_s=0.5)


@timeout(240)
def test_a_member_with_a_full_disk_drops_a_torn_record_and_serves(box):
    first, second = make_pool(box, 2)
    third = node_with_small_disk(box)
    probe(first, third)
    volume = PoolVolume.across([first, second, third], "replica", "3")
    fill_disk(third)
    for number in range(12):
        volume.set("user.note", f"{number:0400}")
    power_off(third)
    third.run(["sh", "-c", f"truncate -s 0 {STATE}/vols/vol/*.vol"])  # they were not synced
    fill_disk(third)
    third.start_glusterd()
    wait_for("the brick", lambda: volume.online() == 3, timeout_s=60, poll_s=0.5)
    third.file(f"{STATE}/filler").unlink()
    wait_for("a change", lambda: third.gluster("volume", "set", "vol", "user.note", "x", check=False).returncode == 0)


def test_a_single_node_with_a_full_disk_serves_the_volfiles_that_it_cannot_write(box):
    node = node_with_small_disk(box)
    volume = Volume.create(node)
    power_off(node)
    node.run(["sh", "-c", f"cd {STATE}; rm vols/vol/*.vol glusterd.upgrade pool/volfiles.version"])
    fill_disk(node)
    node.start_glusterd()
    (node.mount(node, "vol") / "file").write_text("data")
    assert (volume.brick / "file").read_text() == "data"
