"""A brick whose disk has gone back in time is not current (docs/internals/recovery.md)."""

import os
import shutil
import signal
from pathlib import Path

from lib import trees
from lib.case import only_ashlar, timeout
from lib.credentials import authorize, mount_with
from lib.disks import DiskVolume
from lib.sandbox import Sandbox
from lib.shell import run, wait_for


def fill(top: Path) -> None:
    for directory in ("kept", "moved", "removed"):
        (top / directory).mkdir()
        for number in range(6):
            (top / directory / str(number)).write_text(f"old {directory} {number}")


def change(top: Path) -> None:
    for number in range(3):
        (top / "kept" / str(number)).write_text(f"new kept {number}")
    (top / "kept/3").unlink()
    (top / "kept/4").rename(top / "kept/5")
    (top / "kept/0").chmod(0o600)
    (top / "created").mkdir()
    (top / "created/file").write_text("created")
    (top / "moved").rename(top / "created/moved")
    shutil.rmtree(top / "removed")


def assert_same(model: Path, top: Path) -> None:
    trees.assert_same(*(trees.manifest(one, times=False, xattrs=False) for one in (model, top)))


def assert_new_mount_has(model: Path, volume: DiskVolume) -> None:
    mount = volume.node.mount(volume.node, volume.name)
    assert_same(model, mount.path)
    mount.unmount()


def start(box: Sandbox, form: str) -> DiskVolume:
    volume = DiskVolume.on_disks(box.node(), form)
    only_ashlar(volume, "trusts a brick that has gone back in time")
    return volume


def alarms(volume: DiskVolume) -> int:
    logs = volume.node.file("/var/log/glusterfs/bricks").iterdir()
    return sum(log.read_text().count("has gone back in time") for log in logs)


def copy_disk(volume: DiskVolume, source: Path, target: Path) -> None:
    """Copies an image while the first brick is shut down. The new glusterd knows nothing of the brick's past."""
    volume.node.kill_glusterd(signal.SIGTERM)
    volume.kill_brick(signal.SIGTERM)
    volume.disks[0].unmount()
    run(["cp", "--sparse=always", source, target])
    volume.disks[0].mount()
    volume.node.start_glusterd()
    wait_for("the brick", volume.is_brick_up)


def revert_twice(box: Sandbox, form: str) -> None:
    volume, model, snapshot = start(box, form), box.local("model"), box.local("snapshot") / "image"
    daemon = "cluster.disperse-self-heal-daemon" if form == "disperse" else "cluster.self-heal-daemon"
    mount = volume.node.mount(volume.node, volume.name)
    for top in (model, mount.path):
        fill(top)
    copy_disk(volume, volume.disks[0].image, snapshot)
    volume.wait_for_bricks(mount, len(volume.bricks))
    for top in (model, mount.path):
        change(top)
    volume.wait_until_healed()
    assert alarms(volume) == 0

    volume.set(daemon, "off")
    copy_disk(volume, snapshot, volume.disks[0].image)
    assert_new_mount_has(model, volume)
    volume.wait_for_bricks(mount, len(volume.bricks))
    assert_same(model, mount.path)
    mount.unmount()
    volume.set(daemon, "on")
    volume.wait_until_healed()

    first_alarms = alarms(volume)
    copy_disk(volume, snapshot, volume.disks[0].image)
    wait_for("the daemon's exchange of the counts", lambda: alarms(volume) > first_alarms)
    volume.wait_until_healed()
    volume.kill_brick(signal.SIGTERM, 1)
    assert_new_mount_has(model, volume)


@timeout(240)
def test_a_reverted_server_of_replica_2(box: Sandbox) -> None:
    revert_twice(box, "replica2")


@timeout(240)
def test_a_reverted_server_of_replica_3(box: Sandbox) -> None:
    revert_twice(box, "replica3")


@timeout(240)
def test_a_reverted_server_beside_an_arbiter(box: Sandbox) -> None:
    revert_twice(box, "arbiter")


@timeout(240)
def test_a_reverted_server_of_a_dispersed_volume(box: Sandbox) -> None:
    revert_twice(box, "disperse")


@timeout(180)
def test_a_snapshot_from_before_the_volume_got_replicas(box: Sandbox) -> None:
    volume, model, snapshot = start(box, "single"), box.local("model"), box.local("snapshot") / "image"
    mount = volume.node.mount(volume.node, volume.name)
    for top in (model, mount.path):
        fill(top)
    mount.unmount()
    copy_disk(volume, volume.disks[0].image, snapshot)
    volume.bricks.append(box.new_store() / "brick")
    volume.node.gluster("volume", "add-brick", volume.name, "replica", "2", volume.brick_name(1), "force")
    volume.wait_until_healed()
    mount = volume.node.mount(volume.node, volume.name)
    for top in (model, mount.path):
        change(top)
    mount.unmount()
    volume.wait_until_healed()
    assert alarms(volume) == 0
    copy_disk(volume, snapshot, volume.disks[0].image)
    assert_new_mount_has(model, volume)
    volume.wait_until_healed()
    volume.kill_brick(signal.SIGTERM, 1)
    assert_new_mount_has(model, volume)


@timeout(180)
def test_a_backup_of_a_running_brick_is_restored_onto_the_same_mount(box: Sandbox) -> None:
    volume, model = start(box, "replica3"), box.local("model")
    brick, backup = volume.bricks[0], volume.disks[0].path / "backup"
    mount = volume.node.mount(volume.node, volume.name)
    for top in (model, mount.path):
        fill(top)
    volume.wait_until_healed()
    os.kill(volume.brick_pid(), signal.SIGSTOP)  # cp fails if a file vanishes
    run(["cp", "-a", brick, backup])
    os.kill(volume.brick_pid(), signal.SIGCONT)
    for top in (model, mount.path):
        change(top)
    mount.unmount()
    volume.stop()
    shutil.rmtree(brick)
    backup.rename(brick)
    volume.start()
    assert_new_mount_has(model, volume)
    volume.wait_until_healed()
    volume.kill_brick(signal.SIGTERM, 1)
    assert_new_mount_has(model, volume)


def empty_in_turn(box: Sandbox, form: str, keeps_hidden: bool = False) -> None:
    """GlusterFS's recipes give a new disk the volume's ID by hand. The ID also outlasts the directory's content."""
    volume, model = start(box, form), box.local("model")
    mount = volume.node.mount(volume.node, volume.name)
    for top in (model, mount.path):
        fill(top)
    mount.unmount()
    for index, brick in enumerate(volume.bricks):
        volume_id = os.getxattr(brick, "trusted.glusterfs.volume-id")
        volume.kill_brick(signal.SIGTERM, index)
        for entry in list(brick.glob("[!.]*")) if keeps_hidden else brick.iterdir() if index % 2 else [brick]:
            shutil.rmtree(entry)
        brick.mkdir(exist_ok=True)
        os.setxattr(brick, "trusted.glusterfs.volume-id", volume_id)
        volume.node.gluster("volume", "start", volume.name, "force")
        volume.wait_until_healed()
    assert_new_mount_has(model, volume)


@timeout(240)
def test_emptied_bricks_of_replica_2_are_refilled(box: Sandbox) -> None:
    empty_in_turn(box, "replica2")


@timeout(240)
def test_replicas_that_have_kept_only_their_hidden_directories_are_refilled(box: Sandbox) -> None:
    empty_in_turn(box, "replica3", keeps_hidden=True)


@timeout(240)
def test_fragments_that_have_kept_only_their_handles_are_refilled(box: Sandbox) -> None:
    empty_in_turn(box, "disperse", keeps_hidden=True)


@timeout(240)
def test_emptied_bricks_beside_an_arbiter_are_refilled(box: Sandbox) -> None:
    empty_in_turn(box, "arbiter")


@timeout(240)
def test_snapshots_and_replaced_bricks_raise_no_alarm(box: Sandbox) -> None:
    volume, model = start(box, "replica3"), box.local("model")
    node = volume.node
    mount = node.mount(node, volume.name)
    for top in (model, mount.path):
        fill(top)
    node.gluster("snapshot", "create", "snap", volume.name, "no-timestamp")
    node.gluster("snapshot", "activate", "snap")
    node.gluster("snapshot", "clone", "clone", "snap")
    node.gluster("volume", "start", "clone")
    assert_same(model, node.mount(node, "clone").path)

    volume.stop()
    volume.start()
    volume.wait_for_bricks(mount, 3)
    change(mount.path)
    volume.stop()
    node.gluster("snapshot", "restore", "snap")
    volume.start()
    assert_new_mount_has(model, volume)

    old = volume.brick_name(1)
    volume.bricks[1] = volume.disks[1].path / "replacement"
    node.gluster("volume", "replace-brick", volume.name, old, volume.brick_name(1), "commit", "force")
    volume.wait_until_healed()
    name = volume.brick_name(1)
    node.gluster("volume", "reset-brick", volume.name, name, "start")
    shutil.rmtree(volume.bricks[1])
    node.gluster("volume", "reset-brick", volume.name, name, name, "commit", "force")
    volume.wait_until_healed()
    assert_new_mount_has(model, volume)
    assert alarms(volume) == 0


@timeout(180)
def test_a_client_that_may_only_read_avoids_a_reverted_brick(box: Sandbox) -> None:
    volume, model, snapshot = start(box, "replica3"), box.local("model"), box.local("snapshot") / "image"
    volume.node.gluster("pool", "secure")
    credential, mount = authorize(volume, "reader", "read-only"), volume.node.mount(volume.node, volume.name)
    for top in (model, mount.path):
        fill(top)
    copy_disk(volume, volume.disks[0].image, snapshot)
    volume.wait_for_bricks(mount, 3)
    for top in (model, mount.path):
        change(top)
    mount.unmount()
    volume.wait_until_healed()
    daemon = int(next(volume.node.file("/run/gluster/shd").rglob("*.pid")).read_text())
    os.kill(daemon, signal.SIGSTOP)  # it carries the counts even while heal is disabled
    copy_disk(volume, snapshot, volume.disks[0].image)
    assert_same(model, mount_with(box.node(glusterd=False), volume, credential).path)
    assert alarms(volume) == 0, "the reader must have been the first to notice"
    os.kill(daemon, signal.SIGCONT)


@timeout(300)
def test_replicas_can_be_copies_of_one_disk(box: Sandbox) -> None:
    """Each copy also has the IDs and the records of its original."""
    for form, copies in ("replica3", (1, 2)), ("replica3", (2,)), ("replica2", (1,)):
        volume, model = DiskVolume.on_disks(box.node(), form, "ext4"), box.local(f"model-{form}-{len(copies)}")
        mount = volume.node.mount(volume.node, volume.name)
        for top in (model, mount.path):
            fill(top)
        mount.unmount()
        volume.stop()
        for disk in volume.disks:
            disk.unmount()
        for index in copies:
            run(["cp", "--sparse=always", volume.disks[0].image, volume.disks[index].image])
        for disk in volume.disks:
            disk.mount()
        volume.start()
        volume.set("cluster.self-heal-daemon", "off")
        mount = volume.node.mount(volume.node, volume.name)
        for top in (model, mount.path):
            change(top)
        assert_new_mount_has(model, volume)
        for brick in volume.bricks:
            assert_same(model / "created", brick / "created")
            assert not (brick / "removed").exists()
        volume.set("cluster.self-heal-daemon", "on")
        volume.wait_until_healed()
        volume.kill_brick(signal.SIGTERM, copies[-1])
        for top in (model, mount.path):
            (top / "created/file").rename(top / "created/renamed")
        volume.start("force")
        volume.wait_until_healed()
        assert_same(model / "created", volume.bricks[copies[-1]] / "created")
