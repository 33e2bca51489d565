"""Files that the primary loses with a brick stay on the secondary until its administrator accepts the loss."""

import os
import shutil
import time

from e2e.journal_test import changes, find
from lib import rebalance
from lib.case import alone, timeout
from lib.disks import DiskVolume
from lib.georep import Session, gluster
from lib.shell import run, wait_for

NAMES = {f"file{number}" for number in range(30)}


def lose_a_disk(box):
    session = Session.between_new_sites(box, primary={"bricks": 3})
    (session.source / "dir").mkdir()
    for name in NAMES:
        (session.source / "dir" / name).write_text(name)
    session.assert_equal()
    session.unmount()
    assert os.listdir(session.primary.bricks[1] / "dir")
    session.primary.kill_brick(index=1)
    shutil.rmtree(session.primary.bricks[1])
    return session


def check_suspension(session):
    def is_suspended():
        session.wait_for("the suspension", lambda _: "has lost files" in session.command("status").stdout, 30)
        assert set(os.listdir(session.secondary.brick / "dir")) == NAMES

    is_suspended()
    session.command("stop")
    session.command("delete", "reset-sync-time")
    session.command("create")
    session.command("start", "force")
    is_suspended()
    volume = session.primary
    volume.node.gluster("volume", "rebalance", volume.name, "fix-layout", "start")
    rebalance.wait_until_done(volume, "rebalance", volume.name)
    given_up, *wanted = NAMES - set(os.listdir(session.source / "dir"))
    for name in wanted:
        shutil.copy(session.target / "dir" / name, session.source / "dir" / name)
    gluster(session.secondary, "accept", volume.node.name, "force")
    session.assert_equal()
    assert set(os.listdir(session.target / "dir")) == NAMES - {given_up}


@timeout(240)
def test_remove_brick_force(box):
    session = lose_a_disk(box)
    volume = session.primary
    done = volume.node.gluster("volume", "remove-brick", volume.name, volume.brick_name(1), "force")
    check_suspension(session)
    assert "geo-replication is suspended" in done.stderr


@timeout(240)
def test_reset_brick_while_the_session_is_stopped(box):
    session = lose_a_disk(box)
    volume, brick = session.primary, session.primary.brick_name(1)
    session.command("stop")
    volume.node.gluster("volume", "reset-brick", volume.name, brick, brick, "commit", "force")
    session.command("start", "force")
    check_suspension(session)


@timeout(240)
def test_volume_start_force_on_an_empty_directory(box):
    session = lose_a_disk(box)
    session.primary.bricks[1].mkdir()
    session.primary.start("force")
    check_suspension(session)


@timeout(240)
def test_bricks_that_return_with_their_files_do_not_suspend_the_session(box):
    session = Session.between_new_sites(box, primary={"bricks": 2})
    volume, brick = session.primary, session.primary.brick_name(1)
    session.assert_equal()
    volume.node.gluster("volume", "reset-brick", volume.name, brick, "start")
    volume.node.gluster("volume", "reset-brick", volume.name, brick, brick, "commit", "force")
    volume.kill_brick()
    volume.start("force")
    volume.wait_for_bricks(session.source, 2)
    (session.source / "file").write_text("later")
    session.assert_equal()


@timeout(240)
def test_a_file_that_only_a_scan_finds_missing_is_parked(box):
    session = Session.between_new_sites(box)
    (session.source / "dir").mkdir()
    for name in ("lost", "deleted"):
        (session.source / "dir" / name).write_text(name)
    session.assert_equal()
    (session.source / "dir/deleted").unlink()
    session.assert_equal()
    session.unmount()
    session.command("stop")
    session.primary.stop()
    # A repair of the brick's file system removes the file and its handle.
    run(["find", session.primary.brick, "-samefile", session.primary.brick / "dir/lost", "-delete"])
    session.primary.start()
    session.command("start", "force")
    session.assert_equal()
    session.kill("worker")
    session.assert_equal()
    parking = session.target / ".georep/parked"
    assert [(path.name.rpartition("-")[2], path.read_text()) for path in parking.iterdir()] == [("lost", "lost")]
    assert "the primary lacks /dir/lost" in next(session.primary.node.logs.glob("georep-*.worker.log")).read_text()
    gluster(session.secondary, "accept", session.primary.node.name, "force")
    wait_for("the removal", lambda: not os.listdir(parking))


@alone
@timeout(240)
def test_an_overwrite_just_before_a_power_loss_is_found(box):
    volume = DiskVolume.on_disks(box.node(), "single", options=[("features.ctime", "off")])
    find(volume, "create", "nightly", "vol")
    mount = volume.node.mount(volume.node, volume.name)
    (mount / "file").write_bytes(b"old" * 4096)
    file = os.open(mount / "file", os.O_WRONLY)
    os.fsync(file)
    # A scan looks back for a minute, and the journal's records are repeated for up to two checkpoints.
    time.sleep(125)
    changes(volume)
    os.pwrite(file, b"new", 0)
    os.fdatasync(file)
    volume.lose_power(0)
    mount.abandon()
    volume.restore_power(0)
    assert (volume.brick / "file").read_bytes().startswith(b"new")
    assert "MODIFY file" in changes(volume)
