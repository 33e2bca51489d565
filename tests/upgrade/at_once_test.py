"""All nodes are upgraded at once from the previous release."""

import os

from lib import trees
from lib.case import timeout
from lib.pool import connected, probe
from lib.rolling import healed, power_off, serve
from lib.shell import wait_for
from upgrade.previous import previous_release
from upgrade.rolling_test import definitions, fill, make_volumes


@timeout(900)
def test_a_pool_with_pending_heals_keeps_its_volumes(box):
    nodes = [box.node(previous_release()) for _ in range(3)]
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
