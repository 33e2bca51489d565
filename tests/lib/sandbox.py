"""The world of one test: a scratch directory, a bridge, nodes, stores and mounts."""

import itertools
import shutil
import subprocess
import time
from pathlib import Path

from lib import brick
from lib.node import Node
from lib.shell import run
from lib.volume import Volume


class Sandbox:
    """Use as a context manager inside the namespaces of lib.isolate.

    scratch       an empty directory on a disk; whoever made it removes it
    ours, theirs  the product under test and the one it must get along with
    kind          of brick storage: auto, xfs or dir
    address       of the machine itself: its network is used, and there is one node only
    """

    def __init__(self, scratch, ours, theirs, kind="auto", address=None):
        self.scratch = Path(scratch)
        self.ours, self.theirs = ours, theirs
        self.nodes, self.mounts = [], []
        self.kind = kind
        self.keeps_default_access = False  # otherwise each new volume admits every host
        self.address = address
        self._stores = itertools.count(1)
        self._points = itertools.count(1)

    def __enter__(self):
        # Bricks and client mounts appear in every node; whatever else a node mounts stays its own.
        run(["mount", "--bind", self.scratch, self.scratch])
        run(["mount", "--make-shared", self.scratch])
        if self.address:
            return self
        run(["ip", "link", "add", "br0", "type", "bridge"])
        run(["ip", "addr", "add", "10.98.0.254/24", "dev", "br0"])
        run(["ip", "link", "set", "br0", "up"])
        return self

    def __exit__(self, *_):
        for mount in list(self.mounts):
            mount.abandon()
        for node in self.nodes:
            node.stop()
        for line in reversed(Path("/proc/self/mounts").read_text().splitlines()):
            point = line.split()[1]
            if point.startswith(str(self.scratch)):
                _unmount(point)

    # -- building blocks ------------------------------------------------------------------------

    def node(self, product=None, glusterd=True):
        """A new node that runs `product` (default: the one under test)."""
        node = Node(self, product or self.ours, len(self.nodes) + 1)
        self.nodes.append(node)
        if glusterd:
            node.start_glusterd()
        return node

    def new_store(self, size_mib=4096, kind=None):
        """An empty directory for a brick, visible to all nodes."""
        name = f"s{next(self._stores)}"
        return brick.make_store(self.scratch, name, kind or self.kind, size_mib)

    def new_mount_point(self, name=None):
        point = self.scratch / "mnt" / (name or f"m{next(self._points)}")
        point.mkdir(parents=True)
        return point

    def local(self, name):
        """A new directory outside of any volume."""
        path = self.scratch / "local" / name
        path.mkdir(parents=True)
        return path

    def mounted_volume(self, options="", volume_options=(), server=None, client=None, **form):
        """A started volume and one mount of it: (volume, mount).

        server, client  products; without a client of its own the server's node mounts it
        form            of the volume, for Volume.create
        """
        node = self.node(server)
        volume = Volume.create(node, options=volume_options, **form)
        where = self.node(client, glusterd=False) if client else node
        volume.clients.add(where.product)
        return volume, where.mount(node, volume.name, options)

    def compile(self, source, *flags):
        """Compiles a C program of tests/e2e/programs and returns its path."""
        source = Path(__file__).parent.parent / "e2e" / "programs" / source
        program = self.scratch / "programs" / source.stem
        program.parent.mkdir(exist_ok=True)
        warn = ["-std=c23", "-O1", "-Wall", "-Wextra", "-Werror", "-D_GNU_SOURCE", "-pthread"]
        run(["cc", *warn, "-o", program, source, *flags])
        return program


def _unmount(point):
    """Unmounts for good where possible: a lazy unmount leaves a loop device busy a little longer."""
    for _ in range(20):
        if subprocess.run(["umount", point], capture_output=True).returncode == 0:
            return
        time.sleep(0.1)
    run(["umount", "-l", point])
