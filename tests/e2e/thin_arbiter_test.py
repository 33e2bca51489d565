"""Replica 2 with a thin arbiter (docs/guide/thin-arbiter.md). The simulator covers the races."""

import errno
import fcntl
import os
import subprocess
import sys

from lib.case import timeout
from lib.ok_to_stop import obstacles
from lib.pool import make_pool
from lib.shell import wait_for
from lib.thin_arbiter import ThinArbiter, create_volume, kill_brick

TRY_LOCK = "import fcntl, os, sys; fcntl.lockf(os.open(sys.argv[1], os.O_RDWR), fcntl.LOCK_EX | fcntl.LOCK_NB)"


def set_up(box, sets=1):
    nodes = make_pool(box, 2)
    arbiter = ThinArbiter(box.node(glusterd=False))
    arbiter.start()
    volume = create_volume(nodes, arbiter, sets)
    mount = box.node(glusterd=False).mount(nodes[0], volume.name)
    volume.wait_for_bricks(mount, 2 * sets)
    return nodes, arbiter, volume, mount


def store(path, text):
    with open(path, "w") as file:
        file.write(text)
        file.flush()
        os.fsync(file.fileno())


def error_of(action):
    try:
        action()
    except OSError as error:
        return error.errno
    return None


def restart_and_heal(volume, arbiter):
    volume.node.gluster("volume", "start", volume.name, "force")
    wait_for("the record to be cleared", lambda: not arbiter.stale(), timeout_s=90, poll_s=0.2)


def health(node):
    return node.gluster("health", check=False).stdout


@timeout(300)
def test_the_volume_survives_the_loss_of_either_brick(box):
    nodes, arbiter, volume, mount = set_up(box, sets=2)
    names = [f"file{number}" for number in range(12)]
    for lost in (0, 1):
        kill_brick(volume, lost)
        kill_brick(volume, lost + 2)
        for name in names:
            store(mount / name, f"without {lost}")
        assert arbiter.stale() == {f"vol-client-{lost}", f"vol-client-{lost + 2}"}
        restart_and_heal(volume, arbiter)
        volume.wait_for_bricks(mount, 4)
        copies = [file.read_text() for brick in volume.bricks[lost::2] for file in brick.glob("file*")]
        assert copies == [f"without {lost}"] * len(names)
    info = nodes[0].gluster("volume", "heal", volume.name, "info").stdout
    assert info.count("Number of entries: 0") == 4 and arbiter.name not in info, info
    nodes[0].gluster("volume", "check", volume.name)


@timeout(300)
def test_a_stale_brick_is_not_served_alone_after_a_restart_of_the_thin_arbiter(box):
    nodes, arbiter, volume, mount = set_up(box)
    store(mount / "file", "old")
    nodes[0].gluster("volume", "heal", volume.name, "disable")
    kill_brick(volume, 1)
    store(mount / "file", "new")
    arbiter.kill()
    arbiter.start()
    nodes[0].gluster("volume", "start", volume.name, "force")
    volume.wait_for_bricks(mount, 2)
    kill_brick(volume, 0)
    assert (volume.bricks[1] / "file").read_text() == "old"
    wait_for("the caches to expire", lambda: error_of((mount / "file").read_text) == errno.ENOTCONN)
    assert error_of(lambda: store(mount / "other", "text")) == errno.ENOTCONN
    assert arbiter.stale() == {"vol-client-1"}

    nodes[0].gluster("volume", "heal", volume.name, "enable")
    restart_and_heal(volume, arbiter)
    kill_brick(volume, 0)
    wait_for("the file", lambda: error_of((mount / "file").read_text) is None)
    assert (mount / "file").read_text() == "new"


@timeout(300)
def test_both_bricks_are_needed_without_the_thin_arbiter(box):
    nodes, arbiter, volume, mount = set_up(box)
    wait_for("a verdict", lambda: ("thin-arbiter", "vol") not in obstacles(nodes[0], nodes[1]), poll_s=0.5)
    arbiter.kill()
    store(mount / "file", "both")
    wait_for("the obstacle", lambda: ("thin-arbiter", "vol") in obstacles(nodes[0], nodes[1]), poll_s=0.5)
    wait_for("the problem", lambda: "cannot reach its thin arbiter" in health(nodes[0]), timeout_s=60, poll_s=0.5)
    kill_brick(volume, 1)
    assert error_of(lambda: store(mount / "other", "text")) == errno.ENOTCONN
    arbiter.start()
    wait_for("the vote", lambda: error_of(lambda: store(mount / "other", "text")) is None, poll_s=0.2)
    wait_for("the problem", lambda: "recorded as stale" in health(nodes[0]), timeout_s=60, poll_s=0.5)
    assert ("thin-arbiter", "vol") in obstacles(nodes[0], nodes[0])


@timeout(300)
def test_a_lock_that_one_brick_has_granted_outlasts_that_brick(box):
    nodes, arbiter, volume, mount = set_up(box)
    other = box.node(glusterd=False).mount(nodes[0], volume.name)
    kill_brick(volume, 1)
    with open(mount / "file", "w") as held:
        fcntl.lockf(held, fcntl.LOCK_EX)
        restart_and_heal(volume, arbiter)
        volume.wait_for_bricks(other, 2)
        kill_brick(volume, 0)
        tried = subprocess.run([sys.executable, "-c", TRY_LOCK, other / "file"], capture_output=True, text=True)
        assert "BlockingIOError" in tried.stderr, tried
        held.write("still mine")
        held.flush()
        os.fsync(held.fileno())
    assert (other / "file").read_text() == "still mine"
