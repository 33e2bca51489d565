"""Bricks keep what heal removes, the guide restores it, and it yields to every write."""

import errno
import json
import os
import re
import signal

from lib.case import timeout
from lib.disks import LoopDisk
from lib.manual import SERVERS, Site
from lib.rebalance import add_brick, wait_until_done
from lib.shell import is_alive, wait_for
from lib.volume import Volume
from lib.volume_check import gfid_of

GUIDE = "docs/guide/salvage.md"
GFID = re.compile(r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}")
MIB = 1 << 20


class Reader(Site):
    """Replaces the gfid in the guide's commands by the one that the listing has shown."""

    gfid = ""

    def shell(self, name, command, uid=0):
        status, output = super().shell(name, GFID.sub(self.gfid, command), uid)
        if "salvage data list" in command and (found := GFID.search(output)):
            self.gfid = found[0]
        return status, output

    def do(self, host, command):
        status, output = self.shell(host, command)
        assert status == 0, f"{host}# {command}\n{output}"
        return output


def restore_by_the_guide(box, form, lose):
    """`lose` takes the file's name from two bricks while the third is down."""
    site = Reader(box)
    for heading in ("2. Prepare a disk on each server", "3. Form the pool"):
        site.follow("docs/guide/quick-start.md", heading)
    site.do("server1", f"gluster volume create data {form} server{{1,2,3}}:/srv/disk1/data")
    site.do("server1", "gluster volume start data && gluster volume set data cluster.heal-timeout 5")
    site.follow("docs/guide/quick-start.md", "5. Mount the volume")
    site.do("client1", "seq 50000 > /mnt/data/report.txt && sync /mnt/data/report.txt")
    site.do("client1", "umount /mnt/data && mount /mnt/data")
    pid = int(site.do("server3", "cat /run/gluster/vols/data/*.pid"))
    os.kill(pid, signal.SIGKILL)
    wait_for("the brick's end", lambda: not is_alive(pid))
    lose(site)
    site.do("server1", "gluster volume start data force")
    site.follow(GUIDE, "Restoring a file")
    site.do("client1", "seq 50000 | cmp - /mnt/data/report.txt")
    for host in SERVERS:
        wait_for(f"the copy on {host}", lambda: site.shell(host, "test -s /srv/disk1/data/report.txt")[0] == 0)
    site.follow(GUIDE, "Space")


@timeout(300)
def test_the_guide_restores_a_replicated_file(box):
    restore_by_the_guide(box, "replica 3", lambda site: site.do("client1", "rm /mnt/data/report.txt"))


@timeout(300)
def test_the_guide_restores_a_dispersed_file(box):
    def lose(site):
        """Leaves one fragment without a name, which is too few to read the file."""
        site.do("server1", "rm $(find /srv/disk1 -samefile /srv/disk1/data/report.txt)")
        site.do("server2", "rm /srv/disk1/data/report.txt")
        site.do("client1", "touch /mnt/data/other")
    restore_by_the_guide(box, "disperse 3 redundancy 1", lose)


def salvage(volume, *words):
    return json.loads(volume.node.gluster("volume", "salvage", volume.name, *words, "--json").stdout)["volSalvage"]


def kept(volume):
    return sorted(copy["path"] for copy in salvage(volume, "list")["copy"])


def mount_as_healer(volume):
    return volume.node.mount(volume.node, volume.name, "client-pid=-6")


def test_the_commands_report_in_json_and_refuse_bad_requests(box):
    volume = Volume.create(box.node(), form=("replica", "2"), bricks=2)
    mount = mount_as_healer(volume)
    names = ("a", os.fsdecode(b"b\xff\n"), "c", "alive")
    for name in names:
        (mount / name).write_text("text")
    first, second, _, alive = (gfid_of(volume.brick / name) for name in names)
    for name in names[:3]:
        (mount / name).unlink()
    wait_for("the copies", lambda: kept(volume) == sorted(2 * ["/" + name for name in names[:3]]))
    copies = salvage(volume, "list", "/a")["copy"]
    assert {(one["gfid"], one["size"], one["brick"]) for one in copies} == {
        (first, 4, volume.brick_name(index)) for index in (0, 1)}

    def refusal(*words):
        result = volume.node.gluster("volume", "salvage", *words, check=False)
        assert result.returncode != 0, result
        return result.stderr

    assert "Usage" in refusal("vol", "restore")
    assert "does not exist" in refusal("other", "list")
    for text in ("/a", "", re.sub(r"\w", "0", first)):
        assert "not a gfid" in refusal("vol", "purge", text)
    assert "still exists" in refusal("vol", "restore", alive)
    assert salvage(volume, "purge", second) == {"count": 2}
    assert "no brick keeps" in refusal("vol", "restore", second)
    volume.kill_brick(index=1)
    assert volume.brick_name(1) in salvage(volume, "list")["problem"][0]
    assert "nothing was restored" in refusal("vol", "restore", first)
    volume.restart_brick()
    assert salvage(volume, "restore", first) == {"count": 2}
    assert kept(volume) == ["/c", "/c"]
    volume.set("storage.salvage-time", "0")
    wait_for("the expiry", lambda: not kept(volume))
    volume.stop()
    assert "not started" in refusal("vol", "list")


def allocate(path, size):
    with open(path, "wb") as file:
        os.posix_fallocate(file.fileno(), 0, size)


def check_space_is_yielded(box, kind):
    disk = LoopDisk(box, kind, 2000)
    volume = Volume.create(box.node(), store=disk.path, options=[("storage.reserve", "0")])
    healer, mount = mount_as_healer(volume), volume.node.mount(volume.node, "vol")

    def free(path):
        return os.statvfs(path).f_bavail * os.statvfs(path).f_frsize

    for name, mib in (("a", 40), ("b", 40), ("c", 40), ("too-large", 200)):
        allocate(healer / name, mib * MIB)
        (healer / name).unlink()
    healer.unmount()
    wait_for("the limit of 5%", lambda: len(kept(volume)) == 2 and not any(volume.brick.glob(".gl*/unlink/*.salvage")))
    wait_for("the free space", lambda: free(disk.path) > 1600 * MIB)
    assert abs(free(mount / ".") - free(disk.path) - 80 * MIB) < MIB
    allocate(mount / "large", free(disk.path) + 2 * MIB)
    assert len(kept(volume)) < 2
    promised, written = free(mount / "."), 0
    try:
        with open(mount / "rest", "wb", buffering=0) as file:
            while written < promised:
                written += file.write(bytes(MIB))
    except OSError as error:
        assert error.errno == errno.ENOSPC
    assert (volume.brick / "rest").stat().st_size > promised - 8 * MIB and not kept(volume)


def test_salvage_yields_its_space_on_xfs(box):
    check_space_is_yielded(box, "xfs")


def test_salvage_yields_its_space_on_ext4(box):
    check_space_is_yielded(box, "ext4")


def test_a_write_evicts_only_the_copies_whose_space_it_needs_on_btrfs(box):
    """btrfs shows the space of a deleted file only after its next commit."""
    disk = LoopDisk(box, "btrfs", 1200)
    volume = Volume.create(box.node(), store=disk.path, options=[("storage.reserve", "0")])
    healer, mount = mount_as_healer(volume), volume.node.mount(volume.node, "vol")
    for number in range(40):
        (healer / f"old{number}").write_bytes(os.urandom(MIB))
        disk.sync()
        (healer / f"old{number}").unlink()
    healer.unmount()
    wait_for("the copies", lambda: len(kept(volume)) == 40)

    def beyond_margin():
        disk.sync()
        return os.statvfs(disk.path).f_bavail * os.statvfs(disk.path).f_frsize - 36 * MIB

    for number in range(30):
        if beyond_margin() > MIB:
            allocate(disk.path / f"other{number}", beyond_margin() // 2)
    for number in range(100):
        if len(list(volume.brick.glob(".glusterfs/salvage/*"))) < 40:
            break
        with open(mount / f"new{number}", "wb", buffering=0) as file:
            file.write(os.urandom(MIB // 4))
            os.fsync(file.fileno())
    assert 30 <= len(kept(volume)) < 40


@timeout(300)
def test_a_rebalance_leaves_nothing_in_salvage(box):
    node = box.node()
    for kind, count in (("replica", 2), ("disperse", 3), ("stripe", 2)):
        volume = Volume.create(node, name=kind + "d", form=(kind, str(count)), bricks=count)
        mount = node.mount(node, volume.name)
        for number in range(16):
            (mount / str(number)).write_bytes(b"x" * (300_000 if number % 2 else 100))
        mount.unmount()
        add_brick(volume, count)
        node.gluster("volume", "rebalance", volume.name, "start", "force")
        assert int(wait_until_done(volume, "rebalance", volume.name)["files"]) > 0
        assert kept(volume) == [], kind
