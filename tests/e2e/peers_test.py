"""Pools of several hosts: one configuration, whichever node is asked and whichever one dies."""

import os
import shutil
import threading
import time

from lib.case import only_ashlar, quick, timeout
from lib.pool import PoolVolume, connected, kill_host, make_pool, probe
from lib.shell import wait_for


def volumes(node):
    return node.gluster("volume", "list").stdout.split()


@quick
@timeout(180)
def test_three_hosts_serve_one_volume(box):
    nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes, "replica", "3")
    for node in nodes:
        assert volumes(node) == ["vol"], node.name
        wait_for("all bricks", lambda node=node: volume.online(node) == 3)
        assert len(node.pids("glusterfsd")) == 1, f"{node.name} runs bricks of others"
    client = box.node(glusterd=False)
    mount = client.mount(nodes[1], "vol")
    (mount / "file").write_text("on three hosts")
    for brick in volume.bricks:
        wait_for("the copy", lambda brick=brick: (brick / "file").read_text() == "on three hosts")
    listed = nodes[2].gluster("volume", "status", "vol", "client-list").stdout.split()
    assert listed[listed.index("fuse") + 1] == "1", f"the mount uses three bricks, and is one client: {listed}"
    # Any node takes any command, and the others follow.
    nodes[2].gluster("volume", "set", "vol", "user.note", "from-node3")
    assert "from-node3" in nodes[0].gluster("volume", "info", "vol").stdout
    mount.unmount()
    nodes[1].gluster("volume", "stop", "vol")
    wait_for("the bricks' end", lambda: not any(node.pids("glusterfsd") for node in nodes))
    nodes[0].gluster("volume", "delete", "vol")
    wait_for("the deletion everywhere", lambda: not any("vol" in volumes(node) for node in nodes))


@timeout(400)
def test_each_host_dies_in_turn_while_all_goes_on(box):
    nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes, "replica", "3")
    client = box.node(glusterd=False)
    mount = client.mount(nodes[0], "vol", f"backup-volfile-servers={nodes[1].address}:{nodes[2].address}")
    stop, written, problems = threading.Event(), [], []

    def write():
        number = 0
        while not stop.is_set():
            try:
                (mount / f"f{number}").write_text(str(number))
                written.append(number)
            except OSError as error:
                problems.append(f"f{number}: {error}")
                return
            number += 1

    worker = threading.Thread(target=write)
    worker.start()
    for turn, victim in enumerate(nodes):
        others = [node for node in nodes if node is not victim]
        kill_host(victim)
        for number in range(6):
            asked = others[number % 2]
            asked.gluster("volume", "set", "vol", "user.count", f"{turn}.{number}", timeout_s=15)
            assert f"{turn}.{number}" in asked.gluster("volume", "info", "vol").stdout
        victim.start_glusterd()
        wait_for("the node's return", lambda victim=victim: connected(victim) == 2)
        wait_for("its news", lambda victim=victim, turn=turn: f"{turn}.5" in victim.gluster("volume", "info", "vol").stdout)
        wait_for("its brick", lambda: volume.online() == 3, timeout_s=30)
        wait_for("the healing", lambda: healed(nodes[0]), timeout_s=90)
    stop.set()
    worker.join()
    assert not problems, problems
    assert len(written) > 10
    for number in written:
        assert (mount / f"f{number}").read_text() == str(number)


def healed(node, bricks=3):
    out = node.gluster("volume", "heal", "vol", "info", check=False).stdout
    return out.count("Number of entries: 0") == bricks


@timeout(180)
def test_healing_is_asked_of_every_host_that_has_bricks(box):
    nodes = make_pool(box, 4)
    volume = PoolVolume.across(nodes[:3], "replica", "3")
    wait_for("all bricks", lambda: volume.online() == 3)

    def crawls(node):
        """How many each brick has had, by the word of `node`."""
        out = node.gluster("volume", "heal", "vol", "statistics", check=False).stdout
        return [part.count("Starting time of crawl") for part in out.split("Crawl statistics for brick no ")[1:]]

    for node in nodes:
        launched = wait_for(
            "the daemons", lambda node=node: node.gluster("volume", "heal", "vol", check=False).returncode == 0
        )
        assert launched
        wait_for(f"crawls of every brick, from {node.name}", lambda node=node: len(crawls(node)) == 3 and all(crawls(node)))


@timeout(180)
def test_a_node_that_was_away_catches_up(box):
    nodes = make_pool(box, 3)
    kill_host(nodes[2])
    for number in range(5):
        store = box.new_store(kind="dir")
        nodes[0].gluster("volume", "create", f"v{number}", f"{nodes[0].address}:{store}/brick", "force")
        nodes[1].gluster("volume", "set", f"v{number}", "user.x", "1")
    nodes[0].gluster("volume", "delete", "v0")
    nodes[2].start_glusterd()
    wait_for("the same volumes", lambda: volumes(nodes[2]) == ["v1", "v2", "v3", "v4"])


@timeout(180)
def test_what_a_power_loss_spoils_is_written_anew(box):
    """Nobody waits for the disk to have a pool's volumes, but for the journal."""
    nodes = make_pool(box, 3)
    only_ashlar(nodes[0], "has no journal")
    names = ["info", "volfile", "brick", "whole"]
    volumes = {name: PoolVolume.across(nodes, "replica", "3", name=name) for name in names}
    victim = nodes[1]
    folder = victim.state / "vols"
    wait_for("all ports in the files", lambda: all(volume.online(victim) == 3 for volume in volumes.values()))
    kill_host(victim)

    def texts():
        files = [path for path in folder.rglob("*") if path.is_file() and path.parent.name != "bricks"]
        return {str(path.relative_to(folder)): path.read_text() for path in files}

    before = texts()
    for path in (folder / "info" / "info", folder / "volfile" / "volfile.tcp-fuse.vol"):
        os.truncate(path, 50)
    os.truncate(next((folder / "brick" / "bricks").iterdir()), 0)
    shutil.rmtree(folder / "whole")
    victim.start_glusterd()
    for volume in volumes.values():
        wait_for(f"the bricks of {volume.name}", lambda volume=volume: volume.online(victim) == 3)
    assert texts() == before
    assert victim.gluster("volume", "info").stdout == nodes[0].gluster("volume", "info").stdout


@timeout(180)
def test_two_nodes_need_each_other_until_an_operator_decides(box):
    one, two = make_pool(box, 2)
    volume = PoolVolume.across([one, two], "replica", "2")
    mount = one.mount(one, "vol")
    only_ashlar(one, "has no majority to lose")
    kill_host(two)
    wait_for("the loss", lambda: connected(one) == 0)
    failed = one.gluster("volume", "set", "vol", "user.x", "1", check=False)
    assert failed.returncode != 0, "nobody else has agreed"
    failed = one.gluster("volume", "set", "vol", "user.x", "1", check=False)
    assert failed.returncode != 0 and "quorum" in failed.stderr + failed.stdout, failed
    assert volumes(one) == ["vol"]
    assert mount.is_ready()
    failed = one.gluster("peer", "recover", "nobody", check=False)
    assert failed.returncode != 0 and "not part of cluster" in failed.stderr
    one.gluster("peer", "recover", two.address)
    one.gluster("volume", "set", "vol", "user.x", "2")
    assert connected(one) == 0 and "Number of Peers: 0" in one.gluster("peer", "status").stdout
    # Who was left behind is not taken back by itself; the operator frees it, then it can come.
    two.start_glusterd()
    time.sleep(2)
    assert "user.x: 2" not in two.gluster("volume", "info", "vol").stdout
    two.gluster("peer", "recover", "forget")
    assert volumes(two) == []
    probe(one, two)
    wait_for("the configuration", lambda: "user.x: 2" in two.gluster("volume", "info", "vol").stdout)
    wait_for("both bricks", lambda: volume.online() == 2, timeout_s=30)


@timeout(180)
def test_nodes_come_and_go_by_consent(box):
    nodes = make_pool(box, 2)
    only_ashlar(nodes[0], "asks nobody")
    third = box.node()
    refused = nodes[0].gluster("peer", "probe", third.address, check=False)
    assert refused.returncode == 1 and "peer accept" in refused.stderr, refused
    refused = nodes[0].gluster("peer", "probe", third.address, "token", "abcdef-abcdef-abcdef", check=False)
    assert refused.returncode == 1, refused
    assert connected(third) == 0
    probe(nodes[1], third)
    wait_for("three nodes", lambda: all(connected(node) == 2 for node in (*nodes, third)))
    assert "already in peer list" in nodes[0].gluster("peer", "probe", third.address).stdout
    assert third.gluster("peer", "detach", third.address, check=False).returncode == 1
    nodes[0].gluster("peer", "detach", third.address)
    wait_for("the third is alone", lambda: "Number of Peers: 0" in third.gluster("peer", "status").stdout)
    assert connected(nodes[0]) == 1
    # A token file on all nodes lets scripts probe as they always did.
    for node in (nodes[0], third):
        token = node.state / "pool" / "token"
        token.write_text("one secret for all of these nodes\n")
        token.chmod(0o600)
    nodes[0].gluster("peer", "probe", third.address)
    wait_for("three nodes again", lambda: connected(third) == 2)


@timeout(120)
def test_a_detached_node_that_was_off_hears_of_it(box):
    nodes = make_pool(box, 3)
    kill_host(nodes[2])
    wait_for("the loss", lambda: connected(nodes[0]) == 1)
    refused = nodes[0].gluster("peer", "detach", nodes[2].address, check=False)
    assert "probably down" in refused.stderr, refused
    nodes[0].gluster("peer", "detach", nodes[2].address, "force")
    nodes[2].start_glusterd()
    wait_for("the third is alone", lambda: "Number of Peers: 0" in nodes[2].gluster("peer", "status").stdout)


@timeout(240)
def test_bricks_come_and_go_on_several_hosts(box):
    nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes, "replica", "3")
    mount = nodes[2].mount(nodes[2], "vol")
    for number in range(60):
        (mount / f"f{number}").write_text(str(number))
    store = box.new_store(kind="dir")
    more = [f"{node.address}:{store}/x{index}" for index, node in enumerate(nodes)]
    nodes[1].gluster("volume", "add-brick", "vol", *more, "force")
    wait_for("six bricks", lambda: volume.online(nodes[0]) == 6)
    nodes[2].gluster("volume", "rebalance", "vol", "start")
    rebalance = ["volume", "rebalance", "vol", "status"]
    wait_for("the rebalance", lambda: "completed" in nodes[1].gluster(*rebalance).stdout, timeout_s=60)
    other = f"{nodes[1].address}:{store}/y"
    nodes[0].gluster("volume", "replace-brick", "vol", more[1], other, "commit", "force")
    wait_for("the healing", lambda: healed(nodes[0], 6), timeout_s=90)
    leaving = ["volume", "remove-brick", "vol", more[0], other, more[2]]
    nodes[1].gluster(*leaving, "start")
    wait_for("the removal", lambda: "completed" in nodes[2].gluster(*leaving, "status").stdout, timeout_s=60)
    nodes[0].gluster(*leaving, "commit")
    wait_for("three bricks", lambda: [len(node.pids("glusterfsd")) for node in nodes] == [1, 1, 1])
    for number in range(60):
        assert (mount / f"f{number}").read_text() == str(number)
