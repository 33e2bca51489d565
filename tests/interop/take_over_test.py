"""A stopped pool of GlusterFS is taken over in place, node by node, and handed back."""

import difflib
import os
import shutil

from lib import trees
from lib.case import timeout
from lib.pool import PoolVolume, connected, probe
from lib.rolling import SteadyClient, healed, power_off, serve
from lib.shell import run, wait_for


def all_connected(nodes):
    return all(connected(node) == len(nodes) - 1 for node in nodes)


def make_volumes(nodes):
    """A replicated and a distributed-replicated volume with changed options."""
    copies = PoolVolume.across(nodes, "replica", "3", name="copies")
    spread = PoolVolume.across([*nodes, *nodes], "replica", "3", name="spread")
    copies.set("performance.write-behind", "off")
    copies.set("user.note", "made by GlusterFS, x=y")
    spread.set("network.ping-timeout", "20")
    spread.set("cluster.self-heal-window-size", "16")
    nodes[1].gluster("volume", "set", "all", "cluster.server-quorum-ratio", "51%")
    return copies, spread


def definitions(node):
    return node.gluster("volume", "info").stdout


def check_definitions(node, expected):
    """GlusterFS turns the order of options around at each start. Release 11 shows nfs.disable without storing it."""
    difference = difflib.ndiff(sorted(expected.splitlines()), sorted(definitions(node).splitlines()))
    changed = [line for line in difference if not line.startswith("  ") and line[2:] != "nfs.disable: on"]
    assert not changed, f"{node.name}: {changed}"


def check_files(node, volumes, expected, mark):
    """Every file is as it was; then something is added. Gives what is to be found next time."""
    found = {}
    for volume in volumes:
        mount = node.mount(node, volume.name, "acl")
        trees.assert_same(expected[volume.name], trees.manifest(mount.path))
        for number in range(10):
            (mount / f"{mark}-{number}").write_text(mark * number)
        found[volume.name] = trees.manifest(mount.path)
        wait_for(f"the heals of {volume.name}", lambda volume=volume: healed(volume), timeout_s=60)
        mount.unmount()
    return found


def replace_state(node, exported):
    """The exported directory takes the place of /var/lib/glusterd."""
    for entry in node.state.iterdir():
        if entry.is_dir():
            shutil.rmtree(entry)
        else:
            entry.unlink()
    run(["cp", "-a", f"{exported}/.", node.state])


def hand_to_glusterfs(box, nodes, volumes):
    """Follows "Going back to GlusterFS" in docs/guide/moving-from-glusterfs.md."""
    exports = {node: box.local(node.name) for node in nodes}
    for node, export in exports.items():
        node.gluster("system", "export-classic", export)
    power_off(nodes)
    for node, export in exports.items():
        replace_state(node, export)
        node.become(box.theirs)
        node.start_glusterd()
    serve(nodes, volumes)


def check_later_change_wins(nodes):
    """What the last node alone has changed is not lost without a word."""
    nodes[2].gluster("volume", "set", "copies", "user.late", "1")
    token = nodes[2].gluster("peer", "accept").stdout.split()[-1]
    words = ["peer", "probe", nodes[2].address, "token", token]
    refused = nodes[0].gluster(*words, check=False)
    assert refused.returncode != 0 and "a later definition of volume copies" in refused.stderr, refused
    for _ in range(2):
        nodes[0].gluster("volume", "set", "copies", "user.checked", "1")
    nodes[0].gluster(*words)


@timeout(580)
def test_a_stopped_pool_is_taken_over_and_handed_back(box):
    nodes = [box.node(box.theirs) for _ in range(3)]
    for other in nodes[1:]:
        probe(nodes[0], other)
    wait_for("GlusterFS's pool", lambda: all_connected(nodes))
    volumes = make_volumes(nodes)
    serve(nodes, volumes)
    expected = {}
    for volume in volumes:
        mount = nodes[0].mount(nodes[0], volume.name, "acl")
        trees.make_rich_tree(mount.path, files=60)
        expected[volume.name] = trees.manifest(mount.path)
        mount.unmount()
    before = definitions(nodes[0])
    power_off(nodes)

    for node in nodes:
        node.become(box.ours)
        node.start_glusterd()
        check_definitions(node, before)
    strangers = nodes[0].gluster("peer", "probe", nodes[1].address, check=False)
    assert strangers.returncode != 0 and "peer accept" in strangers.stderr, strangers
    probe(nodes[0], nodes[1])
    check_later_change_wins(nodes)
    wait_for("our pool", lambda: all_connected(nodes))
    serve(nodes, volumes)
    expected = check_files(nodes[1], volumes, expected, "ours")
    # It leaves lines in node_state.info that GlusterFS does not write.
    nodes[1].gluster("volume", "rebalance", "spread", "start")
    wait_for("the rebalance", lambda: "completed" in nodes[1].gluster("volume", "rebalance", "spread", "status").stdout)
    nodes[2].gluster("volume", "set", "spread", "network.ping-timeout", "25")
    nodes[2].gluster("volume", "set", "spread", "client.near-reads", "off")
    wait_for("one configuration", lambda: len({definitions(node) for node in nodes}) == 1)

    exports = [box.local(f"export{node.index}") for node in nodes]
    for node, export in zip(nodes, exports):
        out = node.gluster("system", "export-classic", export).stdout
        assert "client.near-reads of volume spread" in out, out
        assert not (export / "pool").exists()
    again = nodes[0].gluster("system", "export-classic", exports[0], check=False)
    assert again.returncode != 0 and "not empty" in again.stderr, again
    after = definitions(nodes[0]).replace("client.near-reads: off\n", "")
    power_off(nodes)

    for node, export in zip(nodes, exports):
        replace_state(node, export)
        node.become(box.theirs)
        node.start_glusterd()
    wait_for("GlusterFS's pool again", lambda: all_connected(nodes), timeout_s=60)
    for node in nodes:
        check_definitions(node, after)
    serve(nodes, volumes)
    check_files(nodes[2], volumes, expected, "theirs")
    nodes[1].gluster("volume", "set", "copies", "user.note", "back")
    wait_for("one configuration", lambda: all("user.note: back" in definitions(node) for node in nodes))


def nothing_waits(volumes):
    """By the bricks' own notes of what is to be healed, which both products keep alike."""
    for volume in volumes:
        for brick in volume.bricks:
            names = os.listdir(brick / ".glusterfs" / "indices" / "xattrop")
            if any(not name.startswith("xattrop-") for name in names):
                return False
    return True


def runs_its_bricks(node, volumes):
    return len(node.pids("glusterfsd")) == sum(len(volume.bricks) // 3 for volume in volumes)


@timeout(580)
def test_clients_go_on_while_one_node_after_another_is_taken_over(box):
    nodes = [box.node(box.theirs) for _ in range(3)]
    for other in nodes[1:]:
        probe(nodes[0], other)
    wait_for("GlusterFS's pool", lambda: all_connected(nodes))
    volumes = make_volumes(nodes)
    serve(nodes, volumes)
    user = box.node(box.theirs, glusterd=False)
    clients = [SteadyClient(user, nodes, volume) for volume in volumes]

    def exchange(node, product, state=None):
        for volume in volumes:  # what operators are told to look at, whichever product answers
            wait_for(f"the heals, by {node.name}", lambda volume=volume: healed(volume, node), timeout_s=90)
        assert nothing_waits(volumes)
        power_off([node])
        if state:
            replace_state(node, state)
        node.become(product)
        node.start_glusterd()
        if not product.is_ashlar:  # it starts no brick before it has seen a peer
            for volume in volumes:
                node.gluster("volume", "start", volume.name, "force")
        wait_for(f"the bricks of {node.name}", lambda: runs_its_bricks(node, volumes), timeout_s=60)

    for node in nodes:
        exchange(node, box.ours)
    for other in nodes[1:]:
        probe(nodes[0], other)
    wait_for("our pool", lambda: all_connected(nodes))
    nodes[1].gluster("volume", "set", "copies", "user.note", "ours")
    serve(nodes, volumes)

    exports = [box.local(f"export{node.index}") for node in nodes]
    for node, export in zip(nodes, exports):
        node.gluster("system", "export-classic", export)
    for node, export in zip(nodes, exports):
        exchange(node, box.theirs, export)
    wait_for("GlusterFS's pool again", lambda: all_connected(nodes), timeout_s=60)
    serve(nodes, volumes)
    wait_for("the heals", lambda: nothing_waits(volumes), timeout_s=90)
    print(f"{[client.finish() for client in clients]} reads without an error")
