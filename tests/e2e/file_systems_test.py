"""What depends on the bricks' file system: the size of inodes, and the rules of ZFS, which a library imitates."""

import os
import subprocess
from pathlib import Path

from e2e.busy_disk_test import traced
from lib.case import timeout
from lib.disks import FORMS, SHARDS, DiskVolume
from lib.kinds import for_kinds
from lib.lagging import frozen
from lib.shell import run, wait_for, wait_for_daemon


def node_with_library(box, source, file):
    """Returns the node, and a directory that is first in its daemon's PATH and has `file` for the library."""
    node, folder = box.node(), box.new_store(kind="dir")
    run(["gcc", "-std=c23", "-shared", "-fPIC", f'-D{file.upper()}="{folder}/{file}"', "-o", folder / "preload.so",
         Path(__file__).parent.parent / "lib" / source])
    node.kill_glusterd()
    node.run(["sh", "-c", 'LD_PRELOAD=$0/preload.so PATH=$0:$PATH exec "$1" -p /run/glusterd.pid',
              folder, node.product.program("glusterd")])
    wait_for_daemon("glusterd's answers", lambda: node.gluster("volume", "list", check=False).returncode == 0)
    return node, folder


def node_on_zfs(box):
    node, folder = node_with_library(box, "imitated_zfs.c", "commits")
    (folder / "commits").touch()
    return node, folder


def report(node, *command):
    return " ".join(node.gluster(*command, check=False).stdout.split())


def test_the_xattrs_of_a_fragment_fit_into_512_bytes(box):
    node = box.node()
    volume = DiskVolume.on_disks(node, "disperse")
    mount = node.mount(node, volume.name)
    volume.wait_for_bricks(mount, 3)
    with open(mount / "twelve-bytes", "wb", buffering=0) as file:
        file.write(b"x" * 8192)
        os.fsync(file.fileno())
    wait_for("single blocks", lambda: all((one / "twelve-bytes").stat().st_blocks == 8 for one in volume.bricks))


def test_a_brick_commits_by_itself_if_btrfs_misses_the_request(box):
    node, folder = node_with_library(box, "lost_btrfs_wakeup.c", "trigger")
    mount = node.mount(node, DiskVolume.on_disks(node, "single", "btrfs").name)
    (mount / "directory").mkdir()
    (folder / "trigger").touch()
    run(["sync", mount / "directory"])
    assert not (folder / "trigger").exists()


def test_doctor_names_small_inodes(box):
    node = box.node()
    roomy = DiskVolume.on_disks(node, "single", name="roomy")
    sharded = DiskVolume.on_disks(node, "single", options=SHARDS, name="sharded")
    small = DiskVolume.on_disks(node, "single", "ext4", name="small")
    text = report(node, "doctor")
    assert f"{roomy.brick_name()} has inodes" not in text, text
    assert f"{sharded.brick_name()} has inodes of 512 bytes" in text, text
    assert f"{small.brick_name()} has inodes of 256 bytes" in text, text


def test_doctor_names_the_settings_of_zfs(box):
    node, folder = node_on_zfs(box)
    DiskVolume.on_disks(node, "single")

    def doctor(zfs, zpool):
        for name, script in (("zfs", zfs), ("zpool", zpool)):
            (folder / name).write_text(f"#!/bin/sh\n{script}\n")
            (folder / name).chmod(0o755)
        return report(node, "doctor")

    remedies = ("zfs set sync=standard tank/bricks'", "zilsaxattr=enabled tank'", "xattr=dir tank/bricks'")
    text = doctor("[ $5 = sync ] && echo disabled || echo legacy", r"printf 'feature@zilsaxattr\tdisabled\n'")
    assert "xattr=sa" not in text and all(remedy in text for remedy in remedies), text
    text = doctor("[ $5 = sync ] && echo standard || echo legacy", r"printf 'feature@zilsaxattr\tenabled\n'")
    assert "xattr=sa dnodesize=auto tank/bricks'" in text, text
    text = doctor("[ $5 = sync ] && echo standard || echo auto", r"printf 'feature@zilsaxattr\tactive\n'")
    assert "ZFS" not in text and "tank" not in text, text
    assert "cannot read the ZFS settings" in doctor("exit 1", "exit 1")


def test_the_probe_on_zfs_syncs_an_object_that_has_a_name(box):
    """ZFS keeps the changes of a deleted file out of its log, so their sync would not reach the disk."""
    node, _ = node_on_zfs(box)
    volume = DiskVolume.on_disks(node, "single", options=[("network.lag-timeout", "1")])
    mount = node.mount(node, volume.name)
    log = next((node.logs / "bricks").glob("*.log"))
    with traced(box, volume.brick_pid(), "fsync,fdatasync") as calls:
        with frozen(volume.disks[0].path):
            writer = subprocess.Popen(["mkdir", mount / "d"])
            wait_for("the stall", lambda: "completed no write" in log.read_text())
        assert writer.wait() == 0
        wait_for("the probe's sync", lambda: "/landfill" in calls.read_text())
    assert "deleted" not in calls.read_text(), calls.read_text()


@timeout(180)
def test_writes_on_zfs_commit_no_pool_and_count_for_du(box):
    node, folder = node_on_zfs(box)
    volume = DiskVolume.on_disks(node, "disperse", options=SHARDS)
    mount = node.mount(node, volume.name)
    volume.wait_for_bricks(mount, 3)
    with open(mount / "image", "wb", buffering=0) as file:
        file.write(b"x" * (6 << 20))
        for offset in (0, 1 << 20, 5 << 20):
            os.fsync(file.fileno())
            os.pwrite(file.fileno(), b"y", offset)
    wait_for("the block count", lambda: (mount / "image").stat().st_blocks * 512 == 6 << 20)
    os.truncate(mount / "image", 5 << 20)
    assert (mount / "image").stat().st_blocks * 512 == 5 << 20

    DiskVolume.on_disks(node, "single", options=[("performance.delegations", "write")], name="small")
    small = node.mount(node, "small")
    (small / "d").mkdir()
    for number in range(30):
        (small / f"d/{number}").write_text("content")
    run(["sync", small / "d"])
    assert (folder / "commits").read_text() == ""


@for_kinds("replica3", "disperse")
def heal_from_ext4_keeps_the_acls_on_xfs(box, kind):
    node = box.node()
    volume = DiskVolume(node, "vol", *(box.new_store(kind=disk) / "brick" for disk in ("xfs", "ext4", "ext4")))
    node.gluster("volume", "create", "vol", *FORMS[kind][0], *map(volume.brick_name, range(3)), "force")
    volume.start()
    mount = node.mount(node, "vol", "acl")
    (mount / "dir").mkdir()
    run(["setfacl", "-m", "u:1002:---,d:u:1002:---", mount / "dir"])
    volume.kill_brick()
    os.setxattr(mount / "dir", "user.missed", b"1")
    volume.start("force")
    volume.wait_until_healed()
    assert run(["getfacl", "-n", volume.brick / "dir"]).stdout.count("user:1002:---") == 2
