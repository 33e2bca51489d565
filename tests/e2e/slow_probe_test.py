"""A probe that is slow or fails costs neither node its volumes, and can be repeated."""

import contextlib
import subprocess
import time

from e2e.snapshot_commands_test import refusal
from lib.case import timeout
from lib.disks import LoopDisk
from lib.pool import PoolVolume, connected, make_pool, probe
from lib.shell import run, wait_for
from lib.snapshots import names, take
from lib.volume import Volume


def node_with_own_disk(box):
    """Returns a node and the file system of its /var/lib/glusterd."""
    node, disk = box.node(glusterd=False), LoopDisk(box, "xfs")
    node.run(["mount", "--bind", disk.path, "/var/lib/glusterd"])
    node.start_glusterd()
    return node, disk


@contextlib.contextmanager
def frozen(disk):
    run(["fsfreeze", "--freeze", disk.path])
    try:
        yield
    finally:
        run(["fsfreeze", "--unfreeze", disk.path])


def probe_while_frozen(node, other, disk, seconds):
    """Returns the words of the probe, and whether it has succeeded."""
    words = ["peer", "probe", other.address, "token", other.gluster("peer", "accept").stdout.split()[-1]]
    with frozen(disk):
        command = node.start([node.product.program("gluster"), "--mode=script", *words], stdout=subprocess.DEVNULL)
        time.sleep(seconds)  # the length of the fault
    return words, command.wait(timeout=130) == 0


def check_slow_disk(box, is_prober_slow, seconds):
    slow, disk = node_with_own_disk(box)
    node, other = (slow, box.node()) if is_prober_slow else (box.node(), slow)
    volume = Volume.create(node)
    mount = node.mount(node, volume.name)
    (mount / "file").write_text("kept")
    take(volume, "s")
    words, has_succeeded = probe_while_frozen(node, other, disk, seconds)
    assert node.gluster("volume", "list").stdout.split() == [volume.name] and names(node) == ["s"]
    assert (node.mount(node, volume.name) / "file").read_text() == "kept"
    wait_for("a second probe", lambda: node.gluster(*words, check=False).returncode == 0, timeout_s=10, poll_s=1)
    wait_for("the pool", lambda: connected(node) == connected(other) == 1)
    assert other.gluster("volume", "list").stdout.split() == [volume.name]
    return has_succeeded


@timeout(180)
def test_the_prober_has_a_disk_that_stalls_for_12_seconds(box):
    check_slow_disk(box, True, 12)


@timeout(180)
def test_the_other_node_waits_for_a_prober_beyond_the_timeout_of_a_handshake(box):
    assert check_slow_disk(box, True, 24)


@timeout(180)
def test_the_new_node_has_a_disk_that_stalls_until_the_prober_has_given_up(box):
    assert not check_slow_disk(box, False, 34)


def test_a_node_that_leaves_its_pool_sets_the_definitions_aside(box):
    node, other = make_pool(box, 2)
    PoolVolume.across([node])
    wait_for("the volume", (other.state / "vols/vol/info").exists)
    node.gluster("peer", "detach", other.address)
    assert not list((other.state / "vols").iterdir()) and not (node.state / "pool/left").exists()
    (left,) = (other.state / "pool/left").iterdir()
    assert "volume-id=" in (left / "vols/vol/info").read_text() and (left / "snapshots.json").exists()
    probe(node, other)
    assert other.gluster("volume", "list").stdout.split() == ["vol"]


def test_nodes_that_are_bound_to_a_second_address_reach_each_other(box):
    nodes = [box.node(glusterd=False) for _ in range(3)]
    for node in nodes:
        node.address = f"10.98.0.{100 + node.index}"
        node.run(["ip", "addr", "add", f"{node.address}/24", "dev", "eth0"])
        node.start_glusterd(["--xlator-option", f"management.transport.socket.bind-address={node.address}"])
    probe(nodes[0], nodes[1])
    nodes[2].gluster("peer", "accept", nodes[1].address)
    nodes[1].gluster("peer", "probe", nodes[2].address)
    wait_for("the pool", lambda: all(connected(node) == 2 for node in nodes))
    volume = PoolVolume.across(nodes)
    for node in nodes:
        node.gluster("volume", "set", volume.name, "user.note", node.name)


def test_a_probe_fails_if_the_new_node_cannot_connect_back(box):
    node, other = box.node(), box.node()
    volume = Volume.create(node)
    block = ["ipproto", "tcp", "dport", "24007", "to", node.address, "prohibit"]
    other.run(["ip", "rule", "add", *block])
    token = other.gluster("peer", "accept").stdout.split()[-1]
    assert "cannot connect back" in refusal(node, "peer", "probe", other.address, "token", token)
    assert volume.is_brick_up() and connected(node) == connected(other) == 0
    other.run(["ip", "rule", "del", *block])
    node.gluster("peer", "probe", other.address, "token", token)
