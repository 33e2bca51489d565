"""A brick that was replaced must not serve clients that still have the old volfile. They would blame nobody."""

import errno
import fcntl
import os
import shutil
import signal
import stat

from lib import rebalance
from lib.case import expect_errno, timeout
from lib.pool import PoolVolume, connected, kill_host, make_pool
from lib.rolling import healed
from lib.shell import wait_for
from lib.volume import Volume


def replace_last_brick(volume, new, **options):
    source = f"{volume.nodes[2].address}:{volume.bricks[2]}"
    return volume.node.gluster("volume", "replace-brick", "vol", source, f"{volume.node.address}:{new}",
                               "commit", "force", **options)


@timeout(180)
def test_a_brick_that_cannot_be_stopped_is_not_replaced(box):
    first, _, old = nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes, "replica", "3")
    mount = old.mount(old, "vol")
    (mount / "file").write_text("old")
    wait_for("the self-heal daemon's connections", lambda: healed(volume))
    old.kill_glusterd()
    wait_for("the loss of the peer", lambda: connected(first) == 1)
    new = box.new_store(kind="dir") / "brick"
    refusal = replace_last_brick(volume, new, check=False).stderr
    if "still serves clients" in refusal:
        for pid in old.pids("glusterfsd"):
            os.kill(pid, signal.SIGKILL)
        wait_for("the brick's end", lambda: not old.pids("glusterfsd"))
        replace_last_brick(volume, new)
    wait_for("the heal of the new brick", lambda: (new / "file").exists() and healed(volume), poll_s=0.5)

    (mount / "file").write_text("acknowledged")

    def has_new_content():
        first.gluster("volume", "heal", "vol", check=False)
        return (new / "file").read_text() == "acknowledged"
    wait_for("the write on the new brick", has_new_content, timeout_s=20, poll_s=1)


@timeout(180)
def test_a_node_that_returns_starts_only_the_bricks_that_it_still_has(box):
    first, second, old = nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes, "replica", "3")
    other = PoolVolume.across(nodes, "replica", "3", name="other")
    kill_host(old)
    wait_for("the loss of the peer", lambda: connected(first) == 1)
    new = box.new_store(kind="dir") / "brick"
    replace_last_brick(volume, new)
    (log,) = (old.logs / "bricks").glob(f"*-{volume.bricks[2].parent.name}-brick.log")
    before = log.read_text()
    old.start_glusterd()
    wait_for("the other volume's brick", lambda: other.online(old) == 3)
    assert str(new) in old.gluster("volume", "info", "vol").stdout
    assert log.read_text() == before, "the old brick was started"

    for node in nodes:
        kill_host(node)
    wait_for("the end of glusterd", lambda: not second.pids("glusterd"))
    second.start_glusterd()
    wait_for("the brick of a node that stays alone", lambda: other.online(second) == 1, poll_s=0.5)


def check_an_empty_brick_is_healed(box, form, index):
    volume = Volume.create(box.node(), form=form, bricks=3)
    mount = volume.node.mount(volume.node, "vol")
    (mount / "a/b").mkdir(parents=True)
    (mount / "a/b/file").write_text("contents" * 1000)
    (mount / "link").symlink_to("a/b/file")
    os.chmod(mount.path, 0o751)
    brick = volume.bricks[index]
    volume.kill_brick(index=index)
    shutil.rmtree(brick)
    brick.mkdir()

    volume.start("force")
    second = volume.node.mount(volume.node, "vol")
    assert (second / "link").read_text() == "contents" * 1000

    def is_filled():
        return healed(volume) and (brick / "a/b/file").exists() and (brick / "link").is_symlink()
    wait_for("the heal of the empty brick", is_filled, timeout_s=60, poll_s=0.5)
    assert stat.S_IMODE(brick.stat().st_mode) == 0o751
    volume.kill_brick(index=1)
    assert (volume.node.mount(volume.node, "vol") / "link").read_text() == "contents" * 1000


@timeout(120)
def test_an_empty_replica_that_is_started_with_force_is_healed(box):
    check_an_empty_brick_is_healed(box, ("replica", "3"), 0)


@timeout(120)
def test_an_empty_brick_of_an_arbiter_volume_that_is_started_with_force_is_healed(box):
    check_an_empty_brick_is_healed(box, ("replica", "2", "arbiter", "1"), 0)


@timeout(120)
def test_an_empty_brick_of_a_dispersed_volume_that_is_started_with_force_is_healed(box):
    check_an_empty_brick_is_healed(box, ("disperse", "3", "redundancy", "1"), 2)


def check_an_open_file_survives_new_disks(box, form):
    """Each brick gets an empty disk in turn. The client reconnects before heal has created the files again."""
    volume = Volume.create(box.node(), form=form, bricks=3)
    node = volume.node
    mount, rival = node.mount(node, "vol"), node.mount(node, "vol")
    written, idle = (os.open(mount / name, os.O_CREAT | os.O_RDWR | os.O_SYNC) for name in ("written", "idle"))
    fcntl.lockf(idle, fcntl.LOCK_EX)
    for index, brick in enumerate(volume.bricks):
        name = volume.brick_name(index)
        node.gluster("volume", "reset-brick", "vol", name, "start")
        os.write(written, b"down\n")
        shutil.rmtree(brick)
        node.gluster("volume", "heal", "vol", "disable")
        node.gluster("volume", "reset-brick", "vol", name, name, "commit")
        wait_for("the reconnect", lambda: mount.log().count("cannot reopen") >= 2 * (index + 1))
        node.gluster("volume", "heal", "vol", "enable")
        wait_for("the heal", lambda: (brick / "idle").exists() and healed(volume), timeout_s=60, poll_s=0.5)
        os.write(written, b"back\n")
        wait_for("the lock", lambda: "(ACTIVE)" in posix_locks(volume, index), poll_s=1.5)
    os.close(written)
    assert (rival / "written").read_text() == "down\nback\n" * 3
    with open(rival / "idle", "r+") as file:
        expect_errno(errno.EAGAIN, fcntl.lockf, file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    os.close(idle)


def posix_locks(volume, index):
    return "".join(line for line in volume.statedump(volume.brick_pid(index)).splitlines() if "posixlk" in line)


@timeout(180)
def test_an_open_file_survives_new_disks_in_a_replicated_volume(box):
    check_an_open_file_survives_new_disks(box, ("replica", "3"))


@timeout(180)
def test_an_open_file_survives_new_disks_in_a_dispersed_volume(box):
    check_an_open_file_survives_new_disks(box, ("disperse", "3", "redundancy", "1"))


@timeout(180)
def test_a_new_brick_voids_the_result_of_a_rebalance(box):
    nodes = make_pool(box, 2)
    volume = PoolVolume.across(nodes * 2, "replica", "2")
    old = f"{nodes[1].address}:{volume.bricks[1]}"
    for verb, new, code in (("reset-brick", old, "10"), ("replace-brick", old + "-new", "9")):
        nodes[0].gluster("volume", "rebalance", "vol", "start")
        assert rebalance.wait_until_done(volume, "rebalance", "vol")["statusStr"] == "completed"
        nodes[1].gluster("volume", "reset-brick", "vol", old, "start")
        nodes[1].gluster("volume", verb, "vol", old, new, "commit", "force")
        nodes[0].kill_glusterd()
        nodes[0].start_glusterd()
        wait_for("the pool", lambda: connected(nodes[0]) == connected(nodes[1]) == 1)
        assert f"reset due to {verb}" in nodes[1].gluster("volume", "status", "vol", "tasks").stdout
        assert rebalance.report(volume, "rebalance", "vol")["status"] == code
