"""A capture continues after a restart of glusterd, and fails cleanly after that of a brick."""

import contextlib
import os
import signal
import subprocess
import time

from lib import prefill
from lib.case import only_ashlar, timeout
from lib.pool import PoolVolume, connected, make_pool
from lib.shell import wait_for
from lib.snapshots import copies, mount_snapshot, names, snapshot, take, wait_for_copies
from lib.volume import Volume

FILES = 2000


def fill(volume):
    only_ashlar(volume, "takes snapshots with LVM")
    prefill.fill(volume, FILES, b"old")
    volume.node.gluster("volume", "start", volume.name)
    return volume


def start(node, *words):
    argv = [node.product.program("gluster"), "--mode=script", "snapshot", *words]
    return node.start(argv, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def expect(command, status, text):
    output, _ = command.communicate(timeout=120)
    assert command.returncode == status and text in output, output


def wait_for_crawls(volume, kind="snaps"):
    for brick in volume.bricks:
        wait_for("the crawl", lambda brick=brick: any(brick.glob(f".glusterfs/{kind}/*.part/d*")), poll_s=0.005)


@contextlib.contextmanager
def suspended(pid):
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


def assert_old(mount):
    assert sum(len(os.listdir(folder)) for folder in mount.path.glob("d*")) == FILES
    assert {(mount / prefill.name_of(number)).read_bytes() for number in (0, 1, FILES - 1)} == {b"old"}


@timeout(400)
def test_a_capture_continues_after_a_restart_of_any_glusterd(box):
    nodes = make_pool(box, 3)
    volume = fill(PoolVolume.across(nodes[:2], "replica", "2"))
    wait_for("the bricks", lambda: volume.online() == 2)
    coordinator, other, _ = nodes
    for name, node, signum, outage_s in (("a", coordinator, signal.SIGKILL, 15), ("b", coordinator, signal.SIGTERM, 0),
                                         ("c", other, signal.SIGKILL, 0), ("d", other, signal.SIGTERM, 0)):
        command = start(coordinator, "create", name, volume.name, "no-timestamp")
        wait_for_crawls(volume)
        # A glusterd that stops waits for the answer of its own brick, so the other one holds the capture up.
        far = int(node is coordinator)
        with suspended(*nodes[far].pids("glusterfsd")):
            node.kill_glusterd(signum)
            assert any(copy.endswith(".part") for copy in copies(volume.bricks[far]))
        if node is other:
            assert "snapshot of vol: " in coordinator.gluster("health", check=False).stdout
        time.sleep(outage_s)
        node.start_glusterd()
        expect(command, 0, f"Snap {name} created successfully")
        wait_for("the pool", lambda: all(connected(one) == 2 for one in nodes))
    assert names(other) == list("abcd")
    assert "snapshot of vol: " not in coordinator.gluster("health", check=False).stdout
    wait_for_copies(volume, 4)
    snapshot(coordinator, "activate", "a")
    assert_old(mount_snapshot(volume, "a"))


@timeout(240)
def test_a_continued_snapshot_and_its_clone_lack_the_changes_of_the_outage(box):
    volume = fill(Volume.create(box.node()))
    node = volume.node
    mount = node.mount(node, volume.name)
    command = start(node, "create", "s", volume.name, "no-timestamp")
    wait_for_crawls(volume)
    node.kill_glusterd()
    (mount / prefill.name_of(0)).unlink()
    for number in (1, FILES - 1):
        (mount / prefill.name_of(number)).write_bytes(b"new")
    node.start_glusterd()
    expect(command, 0, "created successfully")
    snapshot(node, "activate", "s")
    assert_old(mount_snapshot(volume, "s"))

    command = start(node, "clone", "copy", "s")
    wait_for_crawls(volume, "clones")
    node.kill_glusterd()
    node.start_glusterd()
    expect(command, 0, "created successfully")
    assert (node.logs / "glusterd.log").read_text().count("continuing the creation of") == 2
    node.gluster("volume", "start", "copy")
    assert_old(node.mount(node, "copy"))


@timeout(240)
def test_a_capture_fails_if_glusterd_restarts_before_the_instant(box):
    volume = Volume.create(box.node(), bricks=2)
    only_ashlar(volume, "takes snapshots with LVM")
    with suspended(volume.brick_pid()):
        command = start(volume.node, "create", "s", volume.name, "no-timestamp")
        wait_for("the empty copy", lambda: copies(volume.bricks[1]))
        volume.node.kill_glusterd()
    volume.node.start_glusterd()
    expect(command, 1, "try again")
    wait_for_copies(volume, 0)
    assert names(volume.node) == []
    take(volume, "s")


@timeout(240)
def test_a_capture_fails_if_a_brick_is_killed(box):
    volume = fill(Volume.create(box.node(), form=("replica", "2"), bricks=2))
    command = start(volume.node, "create", "s", volume.name, "no-timestamp")
    wait_for_crawls(volume)
    volume.kill_brick()
    volume.restart_brick()
    expect(command, 1, f"brick {volume.brick_name()} failed: the brick has restarted during the copy")
    wait_for_copies(volume, 0)
    assert names(volume.node) == []
    take(volume, "s", activate=True)
    assert_old(mount_snapshot(volume, "s"))
