"""Rebalance and remove-brick of volumes on several hosts: each moves the files that lie on it."""

import json
import os
import pty
import re
import signal

from lib.case import only_ashlar, timeout
from lib.clients import Worker
from lib.pool import PoolVolume, connected, kill_host, make_pool
from lib.rebalance import check_bricks, data_files, report, wait_until_done
from lib.shell import is_alive, wait_for
from lib.trees import assert_same, make_tree, manifest

REBALANCE = ("rebalance", "vol")
# So many take some seconds to move, two at a time.
MANY = 12000


class Grown:
    """Three hosts, and a volume with files that has just got more bricks: one, or a second group."""

    def __init__(self, box, files, form=()):
        self.nodes = make_pool(box, 3)
        self.volume = PoolVolume.across(self.nodes if form else self.nodes[:2], *form)
        only_ashlar(self.volume, "has no last crawl")
        self.mount = box.node(glusterd=False).mount(self.nodes[0], "vol")
        (self.mount / "tree").mkdir()
        make_tree(self.mount / "tree", files, bytes_max=2000)
        self.expected = manifest(self.mount / "tree")
        self.volume.set("cluster.rebal-throttle", "lazy")
        self.volume.set("qos.background-share", "100")  # yielding to the worker would take four times as long
        self.added = []
        for node in self.nodes if form else self.nodes[2:]:
            self.volume.bricks.append(box.new_store(kind="dir") / "brick")
            self.added.append(f"{node.address}:{self.volume.bricks[-1]}")
        self.nodes[0].gluster("volume", "add-brick", "vol", *self.added, "force")

    def start(self):
        self.nodes[2].gluster("volume", *REBALANCE, "start", "force")

    def expect_done(self, *words):
        done = wait_until_done(self.volume, *words)
        assert done["statusStr"] == "completed" and done["failures"] == "0", done
        assert_same(self.expected, manifest(self.mount / "tree"))


def status(node):
    return json.loads(node.gluster("volume", *REBALANCE, "status", "--json").stdout)["volRebalance"]


def health(node):
    return node.gluster("health", check=False).stdout


def mover(node):
    """The process that moves files on the node, or None."""
    for file in (node.state / "vols/vol/rebalance").glob("*.pid"):
        if (text := file.read_text().strip()) and is_alive(int(text)):
            return int(text)
    return None


def test_each_host_moves_its_files(box):
    grown = Grown(box, 300)
    first, second, third = grown.nodes
    grown.start()
    grown.expect_done(*REBALANCE)
    moved = {row["nodeName"]: row["files"] for row in status(second)["node"]}
    assert list(moved) == [third.address, first.address, "localhost"], moved
    assert moved[first.address] > 0 and moved["localhost"] > 0, moved
    assert sum(moved.values()) >= len(data_files(grown.volume.bricks[2])) > 0, moved
    check_bricks(grown.volume)
    assert not any(map(mover, grown.nodes))
    assert second.gluster("volume", "status", "vol", "tasks").stdout.count("Rebalance") == 1
    first.gluster("get-state", "glusterd", "odir", str(box.scratch), "file", "state")
    state = (box.scratch / "state").read_text()
    assert "rebalance.status: completed" in state and f"rebalance.files: {moved[first.address]}\n" in state, state


def _grows_and_shrinks(box, form):
    grown = Grown(box, 1500, form)
    worker = Worker(grown.mount / "work", 1)
    grown.start()
    grown.expect_done(*REBALANCE)
    rows = status(grown.nodes[0])["node"]
    assert len(rows) == 3 and all(row["files"] > 100 for row in rows), rows
    leaves = ("remove-brick", "vol", *grown.added)
    grown.nodes[1].gluster("volume", *leaves, "start")
    grown.expect_done(*leaves)
    grown.nodes[2].gluster("volume", *leaves, "commit")
    worker.finish()
    assert_same(grown.expected, manifest(grown.nodes[0].mount(grown.nodes[0], "vol") / "tree"))


@timeout(400)
def test_hosts_divide_the_files_of_replicas(box):
    _grows_and_shrinks(box, ("replica", "3"))


@timeout(400)
def test_hosts_divide_dispersed_files(box):
    _grows_and_shrinks(box, ("disperse", "3", "redundancy", "1"))


@timeout(400)
def test_the_share_of_a_host_that_dies_is_moved_by_another(box):
    grown = Grown(box, 3000, ("replica", "3"))
    grown.start()
    wait_for("its first files", lambda: status(grown.nodes[2])["node"][-1]["files"] > 0)
    assert mover(grown.nodes[2]), "it was done before it could die"
    kill_host(grown.nodes[2])
    grown.expect_done(*REBALANCE)
    grown.nodes[0].gluster("volume", *REBALANCE, "start", "force")
    assert wait_until_done(grown.volume, *REBALANCE)["files"] == "0"


@timeout(600)
def test_a_share_goes_on_whatever_dies(box):
    grown = Grown(box, MANY)
    first, second, _ = grown.nodes
    worker = Worker(grown.mount / "work", 1)
    grown.start()
    pid = wait_for("a process", lambda: mover(second))
    os.kill(pid, signal.SIGKILL)
    wait_for("another process", lambda: mover(second) not in (None, pid))
    for node in (second, first):
        node.kill_glusterd()
        node.start_glusterd()
        wait_for("the pool", lambda: all(connected(one) == 2 for one in grown.nodes))
    grown.expect_done(*REBALANCE)
    worker.finish()
    check_bricks(grown.volume)
    assert not any(map(mover, grown.nodes))


@timeout(300)
def test_a_task_waits_for_a_host_whose_glusterd_hangs(box):
    """Its share runs on meanwhile, and it finds old requests when it wakes."""
    grown = Grown(box, 3000)
    first, second, _ = grown.nodes
    worker = Worker(grown.mount / "work", 1)
    grown.start()
    wait_for("its first files", lambda: status(second)["node"][-1]["files"] > 0)
    os.kill(second.glusterd_pid(), signal.SIGSTOP)
    try:
        # The final crawl cannot learn the port of that host's brick.
        wait_for("the final crawl", lambda: "waiting for subvolume vol-client-1" in health(first),
                 timeout_s=200, poll_s=1)
    finally:
        os.kill(second.glusterd_pid(), signal.SIGCONT)
    wait_for("the pool", lambda: all(connected(one) == 2 for one in grown.nodes))
    grown.expect_done(*REBALANCE)
    leaves = ("remove-brick", "vol", *grown.added)
    first.gluster("volume", *leaves, "start")
    grown.expect_done(*leaves)
    worker.finish()
    assert not data_files(grown.volume.bricks[2])
    assert not any(map(mover, grown.nodes))


@timeout(300)
def test_a_task_waits_for_a_brick_and_a_new_process_resumes_it(box):
    grown = Grown(box, 3000)
    first, _, third = grown.nodes
    grown.start()
    wait_for("the first files", lambda: int(report(grown.volume, *REBALANCE)["files"]) > 50)
    assert re.search(r"^rebalance of vol: .*, \d+% (done|of the final crawl)", health(first), re.M)
    kill_host(third)
    wait_for("the task to wait", lambda: "waiting for subvolume vol-client-2" in health(first),
             timeout_s=60, poll_s=0.5)
    os.kill(wait_for("its process", lambda: mover(first)), signal.SIGKILL)
    third.start_glusterd()
    grown.expect_done(*REBALANCE)
    assert "the crawl resumes" in (first.logs / "vol-rebalance.log").read_text()
    check_bricks(grown.volume)


@timeout(300)
def test_moved_files_stay_counted_when_all_glusterds_and_processes_are_killed(box):
    grown = Grown(box, 1500)

    def places():
        return {(brick, path) for brick in grown.volume.bricks for path in data_files(brick)}

    before = places()
    grown.start()
    seen = wait_for("the first files", lambda: (n := int(report(grown.volume, *REBALANCE)["files"])) > 100 and n)
    for node in grown.nodes:
        node.kill_glusterd()
    for pid in filter(None, map(mover, grown.nodes)):
        os.kill(pid, signal.SIGKILL)
    moved_at_kill = len(places() - before)
    for node in grown.nodes:
        node.start_glusterd()
    wait_for("the pool", lambda: all(node.gluster("volume", *REBALANCE, "status", check=False).returncode == 0
                                     for node in grown.nodes))
    grown.expect_done(*REBALANCE)
    moved = len(places() - before)
    assert seen <= moved_at_kill < moved
    # Each of the three processes had up to two migrations in progress.
    assert moved - 6 <= int(report(grown.volume, *REBALANCE)["files"]) <= moved


def _on_a_terminal(node, *words):
    ours, theirs = pty.openpty()
    try:
        node.start([node.product.program("gluster"), *words], stdout=theirs).wait(timeout=60)
        return os.read(ours, 1 << 16).decode()
    finally:
        os.close(ours)
        os.close(theirs)


@timeout(600)
def test_status_tells_rate_and_time_left_and_stop_reaches_all_hosts(box):
    grown = Grown(box, MANY)
    node = grown.nodes[1]
    grown.start()
    wait_for("files that move", lambda: int(report(grown.volume, *REBALANCE)["files"]) > 100)
    total = status(node)["aggregate"]
    assert total["filesPerSecond"] > 0 and total["bytesPerSecond"] > 0 and total["timeLeft"] > 0, total
    text = node.gluster("volume", *REBALANCE, "status").stdout
    assert re.search(r"^Estimated time left .*\nRate : [\d.]+ files/s, \S+/s\nvolume rebalance", text, re.M), text
    shown = _on_a_terminal(node, "volume", *REBALANCE, "status")
    print(shown)
    assert re.search(r"^\[#*\.+\] \d+%", shown, re.M), shown
    stopped = node.gluster("volume", *REBALANCE, "stop").stdout
    assert len(re.findall(r" stopped +\d", stopped)) == 3, stopped
    assert not any(map(mover, grown.nodes))
    assert_same(grown.expected, manifest(grown.mount / "tree"))
    check_bricks(grown.volume)
