"""Server quorum: bricks end where too little of the pool can be reached, and come back."""

import subprocess
from pathlib import Path

from lib.case import timeout
from lib.lagging import cut_off
from lib.pool import PoolVolume, connected, kill_host, make_pool
from lib.shell import wait_for

HOLDER = """
import fcntl, os, sys
fd = os.open(sys.argv[1], os.O_RDWR | os.O_CREAT)
fcntl.lockf(fd, fcntl.LOCK_EX)
os.unlink(sys.argv[1])
print(0, flush=True)
for line in sys.stdin.buffer:
    os.write(fd, line)
    os.fsync(fd)
    print(len(os.pread(fd, 99, 0)), flush=True)
"""


def bricks_of(node, volume):
    """Pids of the volume's bricks that run on the node."""
    words = f"--volfile-id\0{volume.name}."
    return [pid for pid in node.pids("glusterfsd") if words in open(f"/proc/{pid}/cmdline").read()]


def counts(nodes, volume):
    return [len(bricks_of(node, volume)) for node in nodes]


@timeout(240)
def test_a_node_that_is_cut_off_ends_its_bricks(box):
    nodes = make_pool(box, 3)
    guarded = PoolVolume.across(nodes, "replica", "3", name="guarded")
    free = PoolVolume.across(nodes, "replica", "3", name="free")
    guarded.set("cluster.server-quorum-type", "server")
    mount = nodes[0].mount(nodes[0], "guarded")
    (mount / "before").write_text("before")
    nodes[2].run(["ip", "link", "set", "eth0", "down"])
    wait_for("the end of its brick", lambda: counts(nodes, guarded) == [1, 1, 0], timeout_s=120)
    assert counts(nodes, free) == [1, 1, 1]
    refused = nodes[2].gluster("volume", "set", "guarded", "user.x", "1", check=False)
    assert refused.stderr == "volume set: failed: Quorum not met. Volume operation not allowed.\n", refused
    refused = nodes[2].gluster("volume", "start", "guarded", "force", check=False)
    assert refused.returncode == 1 and "Quorum not met" in refused.stderr, refused
    refused = nodes[2].gluster("peer", "detach", nodes[0].address, "force", check=False)
    assert "Cluster quorum is not met. Changing peers is not allowed" in refused.stderr, refused
    state = nodes[2].gluster("get-state").stdout.split()[-1]
    assert "quorum_status: not_met" in nodes[2].file(state.removeprefix("/var")).read_text()

    (mount / "meanwhile").write_text("meanwhile")
    guarded.set("user.x", "2")
    nodes[2].run(["ip", "link", "set", "eth0", "up"])
    wait_for("the brick's return", lambda: counts(nodes, guarded) == [1, 1, 1])
    copy = guarded.bricks[2] / "meanwhile"
    wait_for("the healing", lambda: copy.exists() and copy.read_text() == "meanwhile", timeout_s=60)


@timeout(240)
def test_the_operator_sets_how_many_nodes_are_enough(box):
    nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes, "replica", "3")
    volume.set("cluster.server-quorum-type", "server")
    nodes[1].gluster("volume", "set", "all", "cluster.server-quorum-ratio", "100%")
    kill_host(nodes[2])
    wait_for("the end of all bricks", lambda: counts(nodes, volume) == [0, 0, 0])
    refused = nodes[0].gluster("volume", "set", "vol", "user.x", "1", check=False)
    assert "Quorum not met" in refused.stderr, refused
    # The node starts again with too few others to see: its bricks wait.
    nodes[0].kill_glusterd()
    nodes[0].start_glusterd()
    wait_for("the pool", lambda: connected(nodes[0]) == 1)
    assert counts(nodes, volume) == [0, 0, 0]
    nodes[0].gluster("volume", "set", "all", "cluster.server-quorum-ratio", "60%")
    wait_for("the bricks", lambda: counts(nodes, volume) == [1, 1, 0])


@timeout(240)
def test_a_short_outage_pauses_the_bricks_and_costs_no_file(box):
    nodes = make_pool(box, 3)
    node = nodes[2]
    volume = PoolVolume.across([node])
    volume.set("cluster.server-quorum-type", "server")
    mount = node.mount(node, "vol")
    pid = volume.brick_pid()
    words = ["python3", "-c", HOLDER, mount / "scratch"]
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as holder:
        assert holder.stdout.readline() == b"0\n"
        for size, restarts_glusterd in ((b"5\n", False), (b"10\n", True)):
            with cut_off(node):
                wait_for("the pause", lambda: "T (stopped)" in Path(f"/proc/{pid}/status").read_text())
                holder.stdin.write(b"data\n")
                if restarts_glusterd:
                    node.kill_glusterd()
                    node.start_glusterd()
            assert holder.stdout.readline() == size
    assert bricks_of(node, volume) == [pid]
