"""Racks: labels reach every node and survive restarts, and commands keep the bricks of a set apart."""

import json

from lib.case import quick
from lib.pool import make_pool
from lib.shell import wait_for


def labels(node):
    peers = json.loads(node.gluster("--json", "peer", "label").stdout)["peerLabels"]["peer"]
    return sorted(peer["rack"] for peer in peers)


@quick
def test_two_replicas_in_a_rack_are_refused_and_the_proposed_order_is_accepted(box):
    nodes = make_pool(box, 4)
    first = nodes[0]
    bricks = [f"{node.address}:/run/brick" for node in nodes]  # not on the root file system, so no force
    first.gluster("volume", "set", "all", "cluster.failure-domain", "rack")
    create = ("volume", "create", "data", "replica", "2")
    assert "has no rack label" in first.gluster(*create, *bricks, check=False).stderr
    for node, rack in zip(nodes, ("r1", "r1", "r2", "r2")):
        first.gluster("peer", "label", node.address, f"rack={rack}")
    wait_for("the labels on another node", lambda: labels(nodes[3]) == ["r1", "r1", "r2", "r2"])

    reason, _, order = first.gluster(*create, *bricks, check=False).stderr.partition(" This order would do: ")
    assert reason.endswith(f"{bricks[0]} and {bricks[1]} are both in rack r1."), reason
    first.gluster(*create, *order.split())

    first.gluster("volume", "start", "data")
    moved = first.gluster("volume", "replace-brick", "data", order.split()[0], bricks[0] + "2", "commit", "force",
                          check=False)
    assert "too many bricks of the set" in moved.stderr, moved
    assert "both in rack" not in first.gluster("doctor", check=False).stdout
    first.gluster("peer", "label", nodes[2].address, "rack=r1")
    assert "both in rack r1" in first.gluster("doctor", check=False).stdout


def test_the_labels_of_a_standalone_node_survive_a_restart(box):
    node = box.node()
    node.gluster("peer", "label", "localhost", "rack=r1")
    node.kill_glusterd()
    node.start_glusterd()
    assert labels(node) == ["r1"]
    assert "not part of cluster" in node.gluster("peer", "label", "10.98.0.99", "rack=r1", check=False).stderr
