"""A pool of the previous release is upgraded node by node while clients of both releases work."""

import os

from lib import trees
from lib.case import timeout
from lib.ok_to_stop import obstacles
from lib.pool import PoolVolume, connected, probe
from lib.pool_faults import health
from lib.rolling import SteadyClient, healed, power_off, serve
from lib.shell import wait_for
from lib.volume import Volume
from upgrade.previous import PREVIOUS_VERSION, previous_release


def make_volumes(nodes):
    """Returns the volumes that survive the loss of a node, and the others."""
    redundant = [
        PoolVolume.across(nodes, "replica", "3", name="copies"),
        PoolVolume.across(nodes, "replica", "3", "arbiter", "1", name="arbitrated"),
        PoolVolume.across(nodes, "disperse", "3", name="coded"),
        PoolVolume.across(nodes * 2, "stripe", "2", "replica", "3", name="striped-copies"),
        PoolVolume.across(nodes * 2, "replica", "3", name="sharded"),
    ]
    redundant[-1].set("features.shard", "on")
    redundant[-1].set("features.shard-block-size", "4MB")
    return redundant, [PoolVolume.across(nodes, name="spread"), PoolVolume.across(nodes, "stripe", "3", name="striped")]


def fill(user, volume):
    mount = user.mount(volume.node, volume.name, "acl")
    (mount / "tree").mkdir()
    trees.make_rich_tree(mount / "tree", files=30)
    (mount / "tree" / "large").write_bytes(os.urandom(5 << 20))
    manifest = trees.manifest(mount / "tree")
    mount.unmount()
    return manifest


def definitions(node):
    return node.gluster("volume", "info").stdout


def upgrade(node, release):
    power_off([node])
    node.become(release)
    node.start_glusterd()


@timeout(900)
def test_clients_of_both_releases_go_on_while_one_node_after_another_is_upgraded(box):
    previous = previous_release()
    nodes = [box.node(previous) for _ in range(3)]
    for other in nodes[1:]:
        probe(nodes[0], other)
    users = [box.node(release, glusterd=False) for release in (previous, box.ours)]
    redundant, others = make_volumes(nodes)
    volumes = redundant + others
    expected = {volume.name: fill(users[0], volume) for volume in volumes}
    clients = [SteadyClient(user, nodes, volume, pause_s=0.3) for user in users for volume in redundant]

    for node in nodes:
        upgrade(node, box.ours)
        wait_for("the pool", lambda: all(connected(one) == 2 for one in nodes), poll_s=0.5)
        serve([node], volumes)
        following = nodes[(nodes.index(node) + 1) % len(nodes)]
        assert obstacles(node, following, "wait", "3m") == {("no-redundancy", volume.name) for volume in others}
        for volume in redundant:
            wait_for(f"the heals of {volume.name}", lambda v=volume: healed(v), timeout_s=120, poll_s=1)
        # Nodes of both releases change the configuration, and agree on the result.
        for one in nodes:
            one.gluster("volume", "set", "copies", f"user.from-{one.name}", node.name)
        wait_for("one configuration", lambda: len({definitions(one) for one in nodes}) == 1)
    for client in clients:
        assert client.finish() > 10

    for volume in volumes:
        for user in users:
            mount = user.mount(nodes[1], volume.name, "acl")
            trees.assert_same(expected[volume.name], trees.manifest(mount / "tree"))
            mount.unmount()


@timeout(120)
def test_a_standalone_node_keeps_its_volume(box):
    node = box.node(previous_release())
    volume = PoolVolume.across([node] * 3, "replica", "3")
    expected, before = fill(node, volume), definitions(node)
    volfiles = f"/var/lib/glusterd/vols/{volume.name}/*.vol"
    node.run(["sh", "-c", f"sed -i '$a # of the previous release' {volfiles}"])
    upgrade(node, box.ours)
    serve([node], [volume])
    assert "of the previous release" not in node.run(["sh", "-c", f"cat {volfiles}"]).stdout
    assert definitions(node) == before
    trees.assert_same(expected, trees.manifest(node.mount(node, volume.name, "acl") / "tree"))


@timeout(120)
def test_the_health_report_covers_nodes_and_bricks_of_the_previous_release(box):
    nodes = [box.node(previous_release()) for _ in range(3)]
    for other in nodes[1:]:
        probe(nodes[0], other)
    volume = PoolVolume.across(nodes, "replica", "3")
    # The brick of this node keeps running the previous release.
    nodes[0].kill_glusterd()
    nodes[0].install(box.ours)
    nodes[0].start_glusterd()

    def states():
        return [brick["state"] for brick in health(nodes[0])[1]["volumes"][0]["sets"][0]["bricks"]]

    wait_for("three bricks", lambda: states() == ["online"] * 3, poll_s=0.5)
    wait_for("the election and the new self-heal daemon", lambda: health(nodes[0])[0] == 0, poll_s=0.5)
    screen = nodes[0].gluster("health").stdout
    assert f"{PREVIOUS_VERSION} on 2 nodes" in screen, screen
    Volume(nodes[1], volume.name, volume.bricks[1]).kill_brick()
    wait_for("the dead brick", lambda: states() == ["online", "offline", "online"], poll_s=0.5)
