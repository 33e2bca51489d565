"""Pools of several nodes, and volumes across them."""

import signal

from lib.shell import run, wait_for_daemon
from lib.volume import Volume


def probe(node, other):
    """Takes `other` into the pool of `node`, with its consent."""
    words = other.gluster("peer", "accept").stdout.split() if node.product.is_ashlar else []
    consent = ["token", words[-1]] if words else []
    return node.gluster("peer", "probe", other.address, *consent)


def make_pool(box, count):
    """New nodes that are in one pool."""
    nodes = [box.node() for _ in range(count)]
    for other in nodes[1:]:
        assert "success" in probe(nodes[0], other).stdout
    wait_for_daemon("a pool that is connected", lambda: all(connected(node) == count - 1 for node in nodes))
    return nodes


def connected(node):
    """How many peers the node is connected to."""
    return node.gluster("peer", "status", check=False).stdout.count("(Connected)")


def kill_host(node):
    """Kills all that runs on the node, as a power failure would."""
    for program in ("glusterd", "glusterfsd", "glusterfs"):
        node.signal_all(program, signal.SIGKILL)


def set_link(node, is_up):
    """Without its link a node is silent: what is sent to it vanishes, and no connection is reset."""
    run(["ip", "link", "set", f"veth{node.index}", *(("master", "br0") if is_up else ("nomaster",))])


class PoolVolume(Volume):
    """A volume with one brick on each of `nodes`, which is asked of the first one."""

    @classmethod
    def across(cls, nodes, *form, name="vol", kind="dir"):
        volume = cls(nodes[0], name, *(node.sandbox.new_store(kind=kind) / "brick" for node in nodes))
        volume.nodes = nodes
        names = [f"{node.address}:{brick}" for node, brick in zip(nodes, volume.bricks)]
        nodes[0].gluster("volume", "create", name, *form, *names, "force")
        nodes[0].gluster("volume", "start", name)
        return volume

    def online(self, node=None):
        """How many bricks are up, by the word of `node`."""
        node = node or self.node
        out = node.gluster("volume", "status", self.name, "--xml", check=False).stdout
        rows = [row for row in out.split("<node>") if "<path>/" in row]
        return sum("<status>1</status>" in row for row in rows)
