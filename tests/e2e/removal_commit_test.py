"""Clients have buffered changes at the moment of `remove-brick commit`."""

import contextlib
import os
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from lib import rebalance
from lib.case import timeout
from lib.pool import PoolVolume, make_pool
from lib.shell import wait_for
from lib.volume import Volume

NAMES = [f"log{number}" for number in range(6)]


def append_until(stop, mount, letter):
    count = 0
    with contextlib.ExitStack() as stack:
        files = [stack.enter_context(open(mount / name, "ab", buffering=0)) for name in NAMES]
        while not stop.wait(0.02):
            for file in files:
                file.write(letter)
            count += 1
    return count


def empty_first_set(box, form):
    """Returns the volume, its first node, and the words of its `remove-brick` command."""
    nodes = make_pool(box, 3)
    leaving = nodes if form else nodes[:1]
    volume = PoolVolume.across(leaving * 2, *form)
    volume.set("features.shard", "on")
    removal = ("remove-brick", "vol", *(f"{node.address}:{brick}" for node, brick in zip(leaving, volume.bricks)))
    nodes[0].gluster("volume", *removal, "start")
    rebalance.wait_until_done(volume, *removal)
    return volume, nodes[0], removal


def append_through_commit(box, form):
    _, node, removal = empty_first_set(box, form)
    user = box.node(glusterd=False)
    mounts = {letter: user.mount(node, "vol") for letter in (b"a", b"b")}
    stop = threading.Event()
    with ThreadPoolExecutor() as pool:
        writers = {letter: pool.submit(append_until, stop, mount, letter) for letter, mount in mounts.items()}
        try:
            time.sleep(2)
            node.gluster("volume", *removal, "commit")
            time.sleep(4)  # a write that has failed is given up after three seconds
        finally:
            stop.set()
    reader = user.mount(node, "vol")
    for letter, writer in writers.items():
        assert {(reader / name).read_bytes().count(letter) for name in NAMES} == {writer.result()}


@timeout(200)
def test_appends_to_sharded_files_survive_the_removal_of_the_first_disperse_set(box):
    append_through_commit(box, ("disperse", "3"))


@timeout(200)
def test_appends_to_sharded_files_survive_the_removal_of_the_first_replica_set(box):
    append_through_commit(box, ("replica", "3"))


def waits_for_suspended_client(box, action):
    """Whether glusterd has waited for the client in vain before it stopped the brick."""
    volume, node, removal = empty_first_set(box, ())
    mount = box.node(glusterd=False).mount(node, "vol")
    volume.wait_for_bricks(mount, 2)
    brick = Volume(node, "vol", volume.bricks[0]).brick_pid()
    client = mount.client_pid()
    os.kill(client, signal.SIGSTOP)
    try:
        node.gluster("volume", *removal, action)
        wait_for("the end of the brick", lambda: not os.path.exists(f"/proc/{brick}/exe"))
    finally:
        os.kill(client, signal.SIGCONT)
    return "some clients have not left" in node.run(["cat", "/var/log/glusterfs/glusterd.log"]).stdout


@timeout(200)
def test_a_suspended_client_does_not_keep_a_removed_brick_running(box):
    assert waits_for_suspended_client(box, "commit")


@timeout(200)
def test_a_brick_that_may_still_have_files_stops_without_waiting(box):
    assert not waits_for_suspended_client(box, "force")
