"""Three hosts with two volumes, and four faults that monitoring must show and then clear."""

import contextlib
import json
import os
from dataclasses import dataclass

from lib.disks import LoopDisk
from lib.pool import PoolVolume, make_pool
from lib.shell import run, wait_for
from lib.volume import Volume

SHOW_WITHIN_S = int(os.environ.get("ASHLAR_SHOW_WITHIN_S", "10"))
# Empty and oversized RPC fragments, and truncated TLS records.
MALFORMED_REQUESTS = (b"\0\0\0\0", b"\x80\0\0\0", b"\x16\x03\x01\0\0", b"\x16" * 500, b"\x01\xff\xff\xff", b"\xff" * 64)


@dataclass
class Fault:
    """What must be shown: parts of a problem's text and remedy, the verdict, and an alert."""

    text: str
    advice: str
    verdict: str
    alert: str
    witnesses: list


def health(node):
    """The exit status and the report of `gluster health`."""
    ran = node.gluster("health", "--json", check=False, timeout_s=15)
    return ran.returncode, json.loads(ran.stdout)["health"]


def open_monitoring_port(node, address):
    node.kill_glusterd()
    options = ("monitoring-port=9713", f"monitoring-address={address}")
    node.start_glusterd([word for option in options for word in ("--xlator-option", f"management.{option}")])


def shows(report, fault):
    is_listed = any(fault.text in one["text"] and fault.advice in one["remedy"] for one in report["problems"])
    return is_listed and report["verdict"] == fault.verdict


class FaultyPool:
    """`data` has a brick on each node, the last on a disk of its own. `pair` has two replicas.

    Each fault is a context manager, which repairs the fault at its end.
    """

    def __init__(self, box):
        self.nodes = make_pool(box, 3)
        self.first = self.nodes[0]
        self.disk = LoopDisk(box, "xfs")
        self.paths = [box.new_store(kind="dir") / "brick" for _ in range(2)] + [self.disk.path / "brick"]
        self.names = [f"{node.address}:{path}" for node, path in zip(self.nodes, self.paths)]
        self.first.gluster("volume", "create", "data", "replica", "3", *self.names, "force")
        self.first.gluster("volume", "start", "data")
        self.pair = PoolVolume.across(self.nodes[:2], "replica", "2", name="pair")
        self.faults = (self.dead_brick, self.hung_disk, self.cut_off_host, self.split_brain)
        self.wait_until_well()

    def open_monitoring_ports(self):
        """Restarts each glusterd with port 9713 on the node's own address."""
        for node in self.nodes:
            open_monitoring_port(node, node.address)
        self.wait_until_well()

    def wait_until_well(self):
        for node in self.nodes:
            wait_for(f"a sound pool on {node.name}", lambda node=node: health(node)[0] == 0, timeout_s=60, poll_s=1)

    @contextlib.contextmanager
    def dead_brick(self):
        Volume(self.nodes[1], "data", self.paths[1]).kill_brick()
        yield Fault(f"brick {self.names[1]} of volume data does not run", "gluster volume start data force",
                    "degraded", "AshlarBrickDown", self.nodes)
        self.first.gluster("volume", "start", "data", "force")

    @contextlib.contextmanager
    def hung_disk(self):
        run(["fsfreeze", "--freeze", self.disk.path])
        try:
            yield Fault(f"the disk of brick {self.names[2]} of volume data does not answer", "fsfreeze --unfreeze",
                        "degraded", "AshlarDiskHung", self.nodes)
        finally:
            run(["fsfreeze", "--unfreeze", self.disk.path])

    @contextlib.contextmanager
    def cut_off_host(self):
        lost = self.nodes[2]
        run(["ip", "link", "set", f"veth{lost.index}", "down"])
        yield Fault(f"node {lost.address} is not connected", "systemctl start glusterd",
                    "degraded", "AshlarPeerDisconnected", self.nodes[:2])
        run(["ip", "link", "set", f"veth{lost.index}", "up"])

    @contextlib.contextmanager
    def split_brain(self):
        pair = self.pair
        pair.set("cluster.self-heal-daemon", "off")
        pair.set("cluster.quorum-type", "none")  # or the outdated brick waits for the other one
        mount = self.first.mount(self.first, "pair")
        (mount / "file").write_text("base")
        for node, path in zip(pair.nodes, pair.bricks):
            Volume(node, "pair", path).kill_brick()
            pair.wait_for_bricks(mount, 1)
            with open(mount / "file", "w") as file:
                file.write(f"written without {node.name}")
                file.flush()
                os.fsync(file.fileno())
            self.first.gluster("volume", "start", "pair", "force")
            pair.wait_for_bricks(mount, 2)
        yield Fault("volume pair has files in split brain: 1", "gluster volume heal pair split-brain source-brick",
                    "critical", "AshlarSplitBrain", self.nodes)
        self.first.gluster("volume", "heal", "pair", "split-brain", "source-brick", pair.brick_name(0), "/file")
        pair.reset("cluster.quorum-type")
        pair.set("cluster.self-heal-daemon", "on")
        self.first.gluster("volume", "heal", "pair")
