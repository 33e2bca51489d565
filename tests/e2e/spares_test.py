"""A spare replaces a brick that stays offline, once, and only if no acknowledged write can be lost."""

import os
import signal
import socket
from concurrent.futures import ThreadPoolExecutor
from threading import Event

from lib.case import timeout
from lib.pool import PoolVolume, kill_host, make_pool
from lib.shell import wait_for
from lib.snapshots import snapshot, take
from lib.volume import Volume


def add_spare(volume, node):
    path = node.sandbox.new_store(kind="dir") / "spare"
    volume.node.gluster("volume", "spare", volume.name, "add", f"{node.address}:{path}", "force")
    return path


def report(node):
    return node.gluster("volume", "spare", "vol", "list").stdout


def wait_for_report(node, text):
    wait_for(f"'{text}' in the list of spares", lambda: text in report(node), timeout_s=90, poll_s=0.5)


def has_brick(node, path):
    return f":{path}\n" in node.gluster("volume", "info", "vol").stdout


def wait_until_healed(node):
    def is_healed():
        return node.gluster("volume", "heal", "vol", "info", check=False).stdout.count("entries: 0") == 3
    wait_for("the heal of the spare", is_healed, timeout_s=120, poll_s=0.5)


def content(number):
    return f"{number} " * 500


def write_until(stop, mount):
    """Returns how many files were written and closed."""
    count = 0
    while not stop.wait(0.1):
        (mount / f"f{count}").write_text(content(count))
        count += 1
    return count


def leader_of(nodes):
    """Only the leader exports the metric of an offline brick."""
    def is_leader(node):
        with socket.socket(socket.AF_UNIX) as monitor:
            monitor.connect(str(node.file("/run/gluster/monitor.socket")))
            monitor.sendall(b"GET /metrics HTTP/1.0\r\nHost: localhost\r\n\r\n")
            return b"ashlar_brick_replacement_blocked{" in monitor.makefile("rb").read()
    return wait_for("a leader that sees the outage", lambda: next(filter(is_leader, nodes), None), poll_s=0.3)


@timeout(300)
def test_a_node_dies_under_writes_and_then_the_leader(box):
    nodes = make_pool(box, 5)
    volume = PoolVolume.across(nodes[2:], "replica", "3")
    spares = [add_spare(volume, node) for node in nodes[:2]]
    volume.set("cluster.spare-after", "10")
    first, lost, alive = nodes[2], nodes[4], nodes[:4]
    mount = first.mount(first, "vol")
    stop = Event()
    with ThreadPoolExecutor(1) as threads:
        written = threads.submit(write_until, stop, mount)
        try:
            wait_for("the first files", (mount / "f3").exists)
            kill_host(lost)
            leader = leader_of(alive)
            leader.kill_glusterd()
            leader.start_glusterd()
            wait_for("the replacement", lambda: has_brick(first, spares[0]), timeout_s=90, poll_s=0.5)
        finally:
            stop.set()
    wait_until_healed(first)
    for number in range(written.result()):
        assert (spares[0] / f"f{number}").read_text() == content(number)
    assert report(first).startswith("Number of spares: 1\n")
    histories = [log.read_text() for node in alive for log in node.logs.glob("cmd_history.log")]
    lines = [line for text in histories for line in text.splitlines() if "(automatic)" in line]
    assert sum(line.endswith("SUCCESS") for line in lines) == 1, lines

    def old_brick_log():
        return [log.read_text() for log in (lost.logs / "bricks").glob("*.log")]
    before = old_brick_log()
    assert before
    lost.start_glusterd()
    wait_for("the node's new configuration", lambda: has_brick(lost, spares[0]))
    assert old_brick_log() == before, "the old brick was started"
    assert (volume.bricks[2] / "f0").read_text() == content(0)


@timeout(240)
def test_maintenance_delays_the_replacement_of_a_fragment(box):
    volume = Volume.create(box.node(), form=("disperse", "3"), bricks=3)
    node = volume.node
    spare = add_spare(volume, node)
    volume.set("cluster.spare-after", "10")
    mount = node.mount(node, "vol")
    (mount / "before").write_text(content(1))
    node.gluster("peer", "maintenance", "localhost", "on")
    volume.kill_brick(index=2)
    (mount / "after").write_text(content(2))
    wait_for_report(node, "is in maintenance")
    assert not has_brick(node, spare)
    node.gluster("peer", "maintenance", "localhost", "off")
    wait_for_report(node, "waiting, ")
    wait_for("the replacement", lambda: has_brick(node, spare), timeout_s=60, poll_s=0.5)
    wait_for("the fragments", lambda: (spare / "before").exists() and (spare / "after").exists(), timeout_s=60)
    wait_until_healed(node)
    mount.unmount()
    volume.kill_brick(index=0)
    mount = node.mount(node, "vol")
    assert [(mount / name).read_text() for name in ("before", "after")] == [content(1), content(2)]


def check_a_stale_survivor_blocks_the_replacement(box, form):
    """Brick 1 misses a write. Brick 0, the only other one with its data, then fails."""
    volume = Volume.create(box.node(), form=form, bricks=3)
    node = volume.node
    spare = add_spare(volume, node)
    mount = node.mount(node, "vol")
    (mount / "file").write_text("old")
    node.gluster("volume", "heal", "vol", "disable")
    volume.kill_brick(index=1)
    (mount / "file").write_text("acknowledged")
    mount.unmount()
    volume.start("force")
    volume.kill_brick(index=0)
    node.gluster("volume", "heal", "vol", "enable")
    volume.set("cluster.spare-after", "10")
    wait_for_report(node, "another brick of the set needs heal")
    assert not has_brick(node, spare)
    volume.start("force")
    assert (node.mount(node, "vol") / "file").read_text() == "acknowledged"


@timeout(180)
def test_a_blamed_replica_blocks_the_replacement(box):
    check_a_stale_survivor_blocks_the_replacement(box, ("replica", "3", "arbiter", "1"))


@timeout(180)
def test_a_fragment_that_is_behind_blocks_the_replacement(box):
    check_a_stale_survivor_blocks_the_replacement(box, ("disperse", "3"))


@timeout(180)
def test_a_brick_whose_glusterd_has_ended_is_not_replaced(box):
    nodes = make_pool(box, 4)
    volume = PoolVolume.across(nodes[:3], "replica", "3")
    spare = add_spare(volume, nodes[3])
    volume.set("cluster.spare-after", "10")
    wait_until_healed(nodes[0])
    wait_until_healed(nodes[1])
    nodes[2].kill_glusterd(signal.SIGTERM)
    wait_for_report(nodes[0], "still serves clients")
    assert not has_brick(nodes[0], spare)


@timeout(300)
def test_a_node_that_is_cut_off_from_the_pool_but_not_from_its_client(box):
    nodes = make_pool(box, 4)
    first, cut_off = nodes[0], nodes[2]
    volume = PoolVolume.across(nodes[:3], "replica", "3")
    spare = add_spare(volume, nodes[3])
    volume.set("cluster.spare-after", "10")
    volume.set("network.ping-timeout", "5")
    mount = box.node(glusterd=False).mount(cut_off, "vol")
    (mount / "file").write_text("old")
    routes = [("blackhole", node.address) for node in nodes if node is not cut_off]
    for route in routes:
        cut_off.run(["ip", "route", "add", *route])
    wait_for("the replacement", lambda: has_brick(first, spare), timeout_s=120, poll_s=1)
    assert not cut_off.pids("glusterfsd")
    wait_until_healed(first)
    (mount / "file").write_text("acknowledged")  # with the old volfile
    for route in routes:
        cut_off.run(["ip", "route", "del", *route])
    wait_for("the node's new configuration", lambda: has_brick(cut_off, spare), poll_s=0.5)

    def has_new_content():
        first.gluster("volume", "heal", "vol", check=False)
        return (spare / "file").read_text() == "acknowledged"
    wait_for("the write on the spare", has_new_content, poll_s=1)
    assert (volume.bricks[2] / "file").read_text() == "old"


@timeout(180)
def test_a_spare_outlasts_a_restore_and_older_snapshots_stay_readable(box):
    volume = Volume.create(box.node(), form=("replica", "3"), bricks=3)
    node = volume.node
    spare = add_spare(volume, node)
    mount = node.mount(node, "vol")
    (mount / "file").write_text("in the snapshots")
    mount.unmount()
    take(volume, "kept")
    take(volume, "restored")
    volume.stop()
    snapshot(node, "restore", "restored")
    volume.start()
    volume.set("cluster.spare-after", "10")
    volume.kill_brick(index=2)
    wait_for("the replacement", lambda: has_brick(node, spare), timeout_s=90, poll_s=1)
    wait_for("the heal", lambda: (spare / "file").exists(), poll_s=0.5)
    snapshot(node, "activate", "kept", "force")
    assert (node.mount(node, "snaps/kept/vol") / "file").read_text() == "in the snapshots"
    (node.mount(node, "vol") / "file").write_text("newer")
    volume.stop()
    snapshot(node, "restore", "kept")
    node.gluster("volume", "start", "vol")
    wait_for("the heal", lambda: (spare / "file").read_text() == "in the snapshots", poll_s=0.5)


def test_a_detached_node_takes_its_spares_and_labels_with_it(box):
    first, second, third = make_pool(box, 3)
    volume = Volume.create(first, form=("replica", "3"), bricks=3, start=False)
    for node in (second, third):
        add_spare(volume, node)
        first.gluster("peer", "label", node.address, "rack=gone")
    for left, node in ((1, third), (0, second)):
        first.gluster("peer", "detach", node.address)
        assert report(first).startswith(f"Number of spares: {left}\n")
    assert "gone" not in (first.state / "pool/settings.json").read_text()


def test_unsuitable_volumes_and_directories_are_refused(box):
    node = box.node()
    pair = Volume.create(node, "pair", form=("replica", "2"), bricks=2, start=False)
    volume = Volume.create(node, form=("replica", "3"), bricks=3, start=False)
    used = box.new_store(kind="dir")
    (used / "file").write_text("x")

    def refusal(*words):
        return node.gluster("volume", *words, check=False).stderr
    assert "at least three replicas" in refusal("spare", pair.name, "add", f"{node.address}:{used}/new", "force")
    assert "at least three replicas" in refusal("set", pair.name, "cluster.spare-after", "60")
    assert "at least 10 seconds" in refusal("set", "vol", "cluster.spare-after", "5")
    assert "has files" in refusal("spare", "vol", "add", f"{node.address}:{used}", "force")
    assert "not available" in refusal("spare", "vol", "add", volume.brick_name(), "force")
    assert "is not a spare" in refusal("spare", "vol", "remove", volume.brick_name())
    spare = add_spare(volume, node)
    node.gluster("volume", "spare", "vol", "remove", f"{node.address}:{spare}")
    assert "trusted.glusterfs.volume-id" not in os.listxattr(spare)
