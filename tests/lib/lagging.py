"""Three servers and a client on a fourth host, and the ways in which the last server can hang."""

import contextlib
import os
import signal
import subprocess
import time

from lib import network
from lib.disks import FORMS, DiskVolume, LoopDisk
from lib.pool import make_pool
from lib.shell import run
from lib.volume import Volume

LEFT_BEHIND = "continuing without brick"


class StackedDisk(LoopDisk):
    """A file system whose block device stops completing writes while the file system `below` is frozen."""

    def __init__(self, box, kind):
        super().__init__(box, "ext4", size_mib=500)
        self.below, self.path = self.path, box.new_store(kind="dir")
        self.kind, self.image = kind, self.below / "image"
        with open(self.image, "wb") as image:
            image.truncate(400 << 20)
        run([f"mkfs.{kind}", "-q", self.image])
        self.mount()


@contextlib.contextmanager
def frozen(*paths):
    for path in paths:
        run(["fsfreeze", "--freeze", path])
    try:
        yield
    finally:
        for path in paths:
            run(["fsfreeze", "--unfreeze", path])


@contextlib.contextmanager
def cut_off(node):
    run(["ip", "link", "set", f"veth{node.index}", "nomaster"])
    try:
        yield
    finally:
        run(["ip", "link", "set", f"veth{node.index}", "master", "br0"])


@contextlib.contextmanager
def link_cut(one, other):
    """Drops the packets between two nodes, both of which still reach all others."""
    def set_rules(action):
        for node, peer in ((one, other), (other, one)):
            node.run(["iptables-legacy", action, "INPUT", "-s", peer.address, "-j", "DROP"])

    set_rules("-A")
    try:
        yield
    finally:
        set_rules("-D")


@contextlib.contextmanager
def suspended(pid):
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


@contextlib.contextmanager
def delayed_calls(pid, calls, seconds):
    """Each of these system calls of the process takes that much longer."""
    inject = f"inject={calls}:delay_enter={round(seconds * 1e6)}"
    argv = ["strace", "-f", "-o", os.devnull, "-e", f"trace={calls}", "-e", inject, "-p", str(pid)]
    with subprocess.Popen(argv, stderr=subprocess.PIPE) as tracer:
        try:
            assert b"attached" in tracer.stderr.readline()
            time.sleep(0.2)  # strace attaches to the other threads one by one
            yield
        finally:
            tracer.terminate()
            tracer.communicate()


class Site:
    """The bricks are on the three servers in turn. Each server has one disk for all its bricks."""

    def __init__(self, box, form, file_system="xfs", round_trip_us=0):
        self.nodes = make_pool(box, 3)
        self.disks = [LoopDisk(box, file_system), LoopDisk(box, file_system), StackedDisk(box, file_system)]
        words, count = FORMS[form]
        paths = [self.disks[index % 3].path / f"brick{index}" for index in range(count)]
        names = [f"{self.nodes[index % 3].address}:{path}" for index, path in enumerate(paths)]
        self.volume = DiskVolume(self.nodes[0], "vol", *paths)
        self.nodes[0].gluster("volume", "create", "vol", *words, *names, "force")
        self.nodes[0].gluster("volume", "start", "vol")
        self.client = network.remote_node(box, round_trip_us)
        self.mount = self.client.mount(self.nodes[0], "vol")
        self.wait_for_return()

    def last_brick_pid(self):
        return Volume(self.nodes[2], "vol", self.volume.bricks[2]).brick_pid()

    def fault(self, name):
        """A context manager in which the last server is `silent`, or its disk is `frozen` or `hung`."""
        if name == "silent":
            return cut_off(self.nodes[2])
        return frozen(self.disks[2].path if name == "frozen" else self.disks[2].below)

    def wait_for_return(self):
        self.volume.wait_for_bricks(self.mount, len(self.volume.bricks))


def write_synced(path, data):
    with open(path, "wb") as file:
        file.write(data)
        file.flush()
        os.fsync(file.fileno())
