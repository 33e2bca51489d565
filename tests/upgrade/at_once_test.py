"""All nodes are upgraded at once from any release, and peers that were left out are refused."""

import os

from lib import trees
from lib.case import Inapplicable, timeout
from lib.pool import PoolVolume, connected, probe
from lib.rolling import healed, power_off, serve
from lib.shell import CommandFailed, wait_for
from lib.volume import Volume
from upgrade.previous import refused_release, release_version, storing_release
from upgrade.rolling_test import definitions, fill, make_volumes

REFUSAL = "runs Ashlar 0.4.0 or earlier; upgrade it"


def health_of(node):
    return node.gluster("health", "detail", check=False).stdout


@timeout(900)
def test_a_pool_with_pending_heals_keeps_its_volumes(box):
    nodes = [box.node(storing_release()) for _ in range(3)]
    for other in nodes[1:]:
        probe(nodes[0], other)
    redundant, others = make_volumes(nodes)
    expected = {volume.name: fill(nodes[0], volume) for volume in redundant + others}
    power_off([nodes[2]])
    missed = os.urandom(300_000)
    for volume in redundant:
        mount = nodes[0].mount(nodes[0], volume.name)
        (mount / "missed").write_bytes(missed)
        mount.unmount()
    before = definitions(nodes[0])

    power_off(nodes)
    for node in nodes:
        node.become(box.ours)
        node.start_glusterd()
    wait_for("the pool", lambda: all(connected(node) == 2 for node in nodes), poll_s=0.5)
    serve(nodes, redundant + others)
    assert definitions(nodes[0]) == before
    command = ("volume", "set", "copies", "user.a", "1")
    wait_for("a command", lambda: nodes[0].gluster(*command, check=False).returncode == 0)
    for volume in redundant + others:
        mount = nodes[2].mount(nodes[2], volume.name, "acl")
        trees.assert_same(expected[volume.name], trees.manifest(mount / "tree"))
        mount.unmount()
    for volume in redundant:
        wait_for(f"the heals of {volume.name}", lambda v=volume: healed(v), timeout_s=120, poll_s=1)
    power_off([nodes[0]])
    for volume in redundant:
        if volume.name != "arbitrated":  # its third brick has no data
            assert (nodes[2].mount(nodes[2], volume.name) / "missed").read_bytes() == missed


@timeout(120)
def test_a_node_cannot_join_in_either_direction(box):
    old, new = box.node(refused_release()), box.node()
    for prober, probed in (old, new), (new, old):
        token = probed.gluster("peer", "accept").stdout.split()[-1]
        assert REFUSAL in prober.gluster("peer", "probe", probed.address, "token", token, check=False).stderr


@timeout(120)
def test_a_client_is_refused(box):
    client = box.node(refused_release(), glusterd=False)
    if release_version() == "0.1.0":
        raise Inapplicable("a client of release 0.1.0 may pass for one of GlusterFS")
    volume = Volume.create(box.node(), form=("replica", "3"), bricks=3)
    try:
        (client.mount(volume.node, volume.name) / "file").write_text("x")
    except (CommandFailed, OSError):
        assert not (volume.brick / "file").exists()
    else:
        raise AssertionError("the client has written a file")
    wait_for("the reason in its log", lambda: any(REFUSAL in log.read_text() for log in client.logs.glob("*.log")))


@timeout(180)
def test_a_member_and_a_running_brick_are_reported(box):
    upgraded, _ = nodes = [box.node(refused_release()) for _ in range(2)]
    probe(*nodes)
    volume = PoolVolume.across([upgraded])
    upgraded.kill_glusterd()
    upgraded.install(box.ours)
    upgraded.start_glusterd()
    assert REFUSAL in upgraded.gluster("volume", "set", volume.name, "user.a", "1", check=False).stderr
    for peer in f"glusterd on {nodes[1].address}", f"brick {upgraded.address}:{volume.brick}":
        wait_for(peer, lambda peer=peer: f"{peer} {REFUSAL}" in health_of(upgraded), poll_s=0.5)
