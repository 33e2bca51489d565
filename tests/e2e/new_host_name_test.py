"""A server gets another name or address, and its bricks keep their files (docs/guide/renaming-a-host.md)."""

import shutil

from e2e.good_copies_test import refusal
from e2e.manual_test import do, quick_start, wait_for_file
from lib.case import timeout
from lib.pool import PoolVolume, make_pool
from lib.shell import wait_for
from lib.snapshots import snapshot, take

PAGE = "docs/guide/renaming-a-host.md"
NEW = "10.98.0.102"


@timeout(300)
def test_the_procedures_of_the_manual(box):
    site = quick_start(box)
    inodes = {host: do(site, host, "stat -c %i /srv/disk1/data/hello.txt") for host in ("server2", "server3")}
    for host in site.nodes:
        do(site, host, r"sed -i 's/server\([23]\)/& store\1/' /etc/hosts")
    site.follow(PAGE)
    for host in site.nodes:
        do(site, host, "sed -i 's/server3//' /etc/hosts")
    assert "server3" not in do(site, "server2", "gluster peer status; gluster volume info")
    do(site, "server1", "gluster peer ok-to-stop server1 wait 1m")
    do(site, "client1", "echo changed > /mnt/data/hello.txt")
    for host, inode in inodes.items():
        wait_for_file(site, host, "/srv/disk1/data/hello.txt", "changed\n")
        assert do(site, host, "stat -c %i /srv/disk1/data/hello.txt") == inode


@timeout(240)
def test_snapshots_and_volumes_without_redundancy_follow_a_new_address(box):
    first, second = make_pool(box, 2)
    volume = PoolVolume.across([second])
    mount = first.mount(first, "vol")
    (mount / "file").write_text("old")
    take(volume, "before", activate=True)
    assert "does not lead to" in refusal(first, "peer", "rename", second.address, first.address)
    assert "no node or brick" in refusal(first, "peer", "rename", NEW, second.address)
    second.run(["ip", "addr", "add", f"{NEW}/24", "dev", "eth0"])
    second.gluster("peer", "rename", second.address, NEW)
    assert f"{NEW}:{volume.brick}" in first.gluster("volume", "info").stdout
    (mount / "file").write_text("new")
    assert (first.mount(first, "snaps/before/vol") / "file").read_text() == "old"
    mount.unmount()
    first.gluster("volume", "stop", "vol")
    snapshot(first, "restore", "before")
    first.gluster("volume", "start", "vol")
    assert (first.mount(first, "vol") / "file").read_text() == "old"


@timeout(240)
def test_reset_brick_with_a_new_address_and_a_new_disk(box):
    first, second = make_pool(box, 2)
    volume = PoolVolume.across([first, second], "replica", "2")
    mount = first.mount(first, "vol")
    (mount / "file").write_text("data")
    mount.unmount()
    second.run(["ip", "addr", "add", f"{NEW}/24", "dev", "eth0"])
    first.gluster("peer", "probe", NEW)
    path = volume.bricks[1]
    reset = ("volume", "reset-brick", "vol", f"{second.address}:{path}")
    assert "must be stopped" in refusal(first, *reset, f"{NEW}:{path}", "commit", "force")
    first.gluster(*reset, "start")
    assert "replace-brick" in refusal(first, *reset, f"{first.address}:{path}", "commit", "force")
    shutil.rmtree(path)
    first.gluster(*reset, f"{NEW}:{path}", "commit", "force")
    wait_for("the heal", lambda: (path / "file").read_text() == "data")
