"""`heal info`, `peer ok-to-stop` and the commands that give up a copy count a brick only on positive evidence."""

import os
import shutil

from e2e.last_copy_test import fall_behind, heal, replace_words
from e2e.ok_to_stop_test import await_obstacles, kill_brick
from lib import bitrot
from lib.case import timeout
from lib.disks import FORMS, DiskVolume, LoopDisk
from lib.kinds import create, for_kinds
from lib.lagging import link_cut, suspended
from lib.ok_to_stop import obstacles, verdict, wait_until_ok
from lib.pool import PoolVolume, make_pool
from lib.pool_faults import health
from lib.rolling import healed
from lib.shell import run, wait_for
from lib.thin_arbiter import ThinArbiter, create_volume

DEPTH = 80


def write_deep_tree(volume):
    mount = volume.node.mount(volume.node, volume.name)
    run(["bash", "-ec", f"cd {mount.path}; for i in $(seq {DEPTH}); do echo data > file; mkdir d; cd -P d; done"])
    mount.unmount()


def filled_files(brick):
    paths = [brick / ("d/" * level) / "file" for level in reversed(range(DEPTH))]
    return sum(path.exists() and path.stat().st_size > 0 for path in paths)


def refusal(node, *words):
    ran = node.gluster(*words, check=False)
    assert ran.returncode != 0, ran
    return ran.stderr


@for_kinds("disperse", "replica3")
def a_brick_is_stale_while_heal_descends_into_a_tree(box, kind):
    first, second, _ = nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes, *FORMS[kind][0])
    kill_brick(volume, 0)
    write_deep_tree(volume)
    first.gluster("volume", "start", "vol", "force")
    wait_for("an empty heal info", lambda: healed(volume), timeout_s=120, poll_s=0)
    assert filled_files(volume.brick) == DEPTH
    first.gluster(*replace_words(volume))
    wait_for("the consent", lambda: verdict(first, second)["ok"], timeout_s=120, poll_s=0)
    assert filled_files(volume.brick.with_name("brick-new")) == DEPTH


def test_heal_info_lists_a_new_fragment_before_the_first_sweep(box):
    node = box.node()
    volume = create(node, "disperse")
    mount = node.mount(node, "vol")
    (mount / "file").write_text("data")
    mount.unmount()
    heal(volume)
    node.gluster("volume", "heal", "vol", "disable")
    node.gluster("volume", "reset-brick", "vol", volume.brick_name(), "start")
    shutil.rmtree(volume.brick)
    node.gluster("volume", "reset-brick", "vol", volume.brick_name(), volume.brick_name(), "commit", "force")
    wait_for("the brick", lambda: node.gluster("volume", "heal", "vol", "info").stdout.count(": Connected") == 3)
    assert not healed(volume)
    heal(volume)
    assert (volume.brick / "file").stat().st_size > 0


@timeout(180)
def test_a_brick_that_has_not_run_since_a_power_loss_is_no_good_copy(box):
    node = box.node()
    volume = DiskVolume.on_disks(node, "replica2")
    volume.sync()
    volume.lose_power(1)
    volume.disks[1].mount()
    remove = ("volume", "remove-brick", "vol", "replica", "1", volume.brick_name(), "force")
    assert "has lost power" in refusal(node, *remove)
    volume.start("force")
    volume.wait_until_healed()
    volume.kill_brick(index=1)  # its changes stay in the page cache
    node.gluster(*remove)


def lose_write_back(volume, disk, brick):
    """Makes the disk drop a closed file's data. Only this process learns of that, as if the brick had forgotten it."""
    volume.node.gluster("volume", "heal", "vol", "disable")
    mount = volume.node.mount(volume.node, "vol")
    (mount / "file").write_bytes(os.urandom(1 << 20))
    mount.unmount()
    disk.fail_writeback()
    assert run(["sync", "--data", brick / "file"], check=False).returncode != 0
    disk.restore_writeback()


@for_kinds("running", "killed", "restarted")
def a_brick_with_an_unnoticed_write_back_error_is_no_good_copy(box, kind):
    node = box.node()
    volume = DiskVolume.on_disks(node, "replica2")
    lose_write_back(volume, volume.disks[1], volume.bricks[1])
    if kind != "running":
        volume.kill_brick(index=1)
    if kind == "restarted":
        volume.start("force")
    remove = ("volume", "remove-brick", "vol", "replica", "1", volume.brick_name(), "force")
    for _ in range(2):  # the kernel reports the error only once
        assert "cannot do without" in refusal(node, *remove)
    volume.start("force")
    heal(volume)
    node.gluster(*remove)
    volume.disks[1].drop_cached_data()
    assert (volume.bricks[1] / "file").read_bytes() == (volume.brick / "file").read_bytes()


def test_a_node_is_needed_while_another_has_an_unnoticed_write_back_error(box):
    first, _, _ = nodes = make_pool(box, 3)
    disks = [LoopDisk(box, "xfs") for _ in nodes]
    volume = DiskVolume(first, "vol", *(disk.path / "brick" for disk in disks))
    names = (f"{node.address}:{brick}" for node, brick in zip(nodes, volume.bricks))
    first.gluster("volume", "create", "vol", "replica", "3", *names, "force")
    first.gluster("volume", "start", "vol")
    wait_until_ok(first, first)
    lose_write_back(volume, disks[1], volume.bricks[1])
    assert ("brick-unverified", "vol") in obstacles(first, first)


@timeout(180)
def test_the_state_files_of_a_brick_are_not_deleted_files(box):
    node = box.node()
    volume = DiskVolume.on_disks(node, "replica3")
    wait_for("the markers",
             lambda: all((one / ".glusterfs/unlink/recent-complete-2").exists() for one in volume.bricks))
    volume.kill_brick(index=2)
    node.gluster(*replace_words(volume))


@for_kinds("replica2", "disperse")
def a_corrupted_file_is_no_good_copy(box, kind):
    node = box.node()
    volume = create(node, kind)
    bitrot.enable(volume)
    mount = node.mount(node, "vol")
    (mount / "file").write_bytes(os.urandom(1 << 16))
    mount.unmount()
    heal(volume)
    node.gluster("volume", "heal", "vol", "disable")
    bitrot.flip(volume.bricks[1] / "file", 100)
    bitrot.scrub(volume)
    said = refusal(node, *replace_words(volume))
    assert "/file" in said and "damaged" in said, said
    heal(volume)
    wait_for("the repair", lambda: node.gluster(*replace_words(volume), check=False).returncode == 0, poll_s=1)


def test_damage_that_a_reader_has_met_needs_only_one_intact_replica(box):
    node = box.node()
    volume = create(node, "replica3")
    data = os.urandom(1 << 20)
    mount = node.mount(node, "vol")
    names = [f"file{number}" for number in range(12)]  # so that each brick serves some
    for name in names:
        (mount / name).write_bytes(data)
    mount.unmount()
    heal(volume)
    node.gluster("volume", "heal", "vol", "disable")
    volume.set("cluster.choose-local", "off")
    for name in names:
        bitrot.flip(volume.bricks[1] / name, 100_000)
    mount = node.mount(node, "vol")
    assert all((mount / name).read_bytes() == data for name in names)
    assert bitrot.total(volume, "errorCount") > 0
    node.gluster(*replace_words(volume))


@timeout(180)
def test_a_full_brick_does_not_count_for_the_quorum(box):
    first, second, _ = nodes = make_pool(box, 3)
    disk = LoopDisk(box, "ext4", size_mib=64)
    stores = [box.new_store(kind="dir"), disk.path, box.new_store(kind="dir")]
    names = [f"{node.address}:{store}/brick" for node, store in zip(nodes, stores)]
    first.gluster("volume", "create", "vol", "replica", "3", *names, "force")
    first.gluster("volume", "start", "vol")
    wait_until_ok(first, first)
    run(["dd", "if=/dev/zero", f"of={disk.path}/filler", "bs=64k", "conv=fsync"], check=False)
    await_obstacles(first, first, {("brick-full", "vol")})
    wait_until_ok(first, second)
    (disk.path / "filler").unlink()
    wait_until_ok(first, first)


@timeout(300)
def test_the_thin_arbiter_counts_only_for_the_clients_that_reach_it(box):
    first, second, third = make_pool(box, 3)
    arbiter = ThinArbiter(third, port=24010)
    arbiter.start()
    volume = create_volume([first, second], arbiter)
    volume.set("client.ta-brick-port", "24010")
    wait_until_ok(first, second)
    user = box.node(glusterd=False)
    with link_cut(user, third):
        mount = user.mount(first, "vol")
        await_obstacles(first, second, {("thin-arbiter", "vol")})
        assert f"pid {mount.client_pid()} on " in str(health(first)[1])
        wait_until_ok(first, third)
    wait_until_ok(first, second)
    kill_brick(volume, 1)
    assert obstacles(first, third) == {("brick-down", "vol")}


@timeout(240)
def test_the_only_good_copy_is_not_given_up_because_its_node_is_slow(box):
    first, second, _ = make_pool(box, 3)
    volume = PoolVolume.across([second, first], "replica", "2")
    fall_behind(volume, kill_brick)
    old, new = volume.brick_name(), f"{first.address}:{volume.bricks[1]}-new"
    with suspended(second.glusterd_pid()):
        said = refusal(first, "volume", "replace-brick", "vol", old, new, "commit", "force")
    assert "has not answered in time" in said, said
