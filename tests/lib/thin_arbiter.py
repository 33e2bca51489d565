"""Runs a thin arbiter on a node, as docs/guide/thin-arbiter.md describes."""

import os
import signal
from pathlib import Path

from lib.shell import wait_for_daemon
from lib.volume import Volume

THEIR_VOLFILE = Path("/etc/glusterfs/thin-arbiter.vol")


class ThinArbiter:
    def __init__(self, node, volfile=None, port=24007):
        """volfile  a template in place of the one that Ashlar installs"""
        self.node, self.port = node, port
        # GlusterFS's volfile names no port.
        self.arguments = ["--xlator-option", f"ta-server.transport.socket.listen-port={port}"] if volfile else []
        self.directory = node.sandbox.new_store(kind="dir") / "thin"
        (self.directory / ".glusterfs/indices" if volfile else self.directory).mkdir(parents=True)
        template = volfile or node.file(f"{node.product.prefix}/share/ashlar/thin-arbiter.vol")
        self.volfile = self.directory.parent / "thin-arbiter.vol"
        text = template.read_text().replace("/mnt/thin-arbiter", str(self.directory))
        text = text.replace("# option auth.addr.", "option auth.addr.").replace("ADDRESSES", "10.98.0.0/16")
        self.volfile.write_text(text.replace("24007", str(port)))
        self.name = f"{node.address}:{self.directory}"

    def start(self):
        self.process = self.node.start([self.node.product.program("glusterfsd"), "-N", "--volfile-id", "ta",
                                        "-f", self.volfile, *self.arguments])
        wait_for_daemon("the thin arbiter's port", lambda: f":{self.port}" in self.node.run(["ss", "-ltn"]).stdout)

    def kill(self):
        os.kill(self.process.pid, signal.SIGKILL)
        self.process.wait()

    def stale(self):
        """The names of the clients' translators for the bricks that are recorded as stale."""
        return {key.removeprefix("trusted.afr.") for file in self.directory.glob("trusted.afr.*")
                for key in os.listxattr(file) if key.startswith("trusted.afr.") and any(os.getxattr(file, key))}


def create_volume(nodes, arbiter, sets=1, name="vol", stores=()):
    """A started volume whose sets each have a brick on both nodes."""
    hosts = list(nodes) * sets
    stores = stores or [node.sandbox.new_store(kind="dir") for node in hosts]
    volume = Volume(nodes[0], name, *(store / "brick" for store in stores))
    volume.nodes = hosts
    bricks = [f"{node.address}:{brick}" for node, brick in zip(hosts, volume.bricks)]
    nodes[0].gluster("volume", "create", name, "replica", "2", "thin-arbiter", "1", *bricks, arbiter.name, "force")
    nodes[0].gluster("volume", "start", name)
    return volume


def kill_brick(volume, index):
    Volume(volume.nodes[index], volume.name, volume.bricks[index]).kill_brick()
