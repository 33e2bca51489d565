"""Two sites with certificates, and a geo-replication session between their volumes.

    session = Session.between_new_sites(box, primary={"form": ("replica", "3"), "bricks": 3})
    (session.source / "file").write_text("data")
    session.assert_equal()
"""

import json
import os
import signal
import time

from lib import network, random_ops, trees
from lib.certificates import Authority
from lib.shell import is_alive, wait_for
from lib.volume import Volume

FRESH = "acl,entry-timeout=0,attribute-timeout=0"
OWN_DIRECTORIES = (".georep", ".trashcan")


def gluster(volume, *words, **options):
    """Runs `gluster volume geo-replication VOLUME ...` on the volume's node."""
    return volume.node.gluster("volume", "geo-replication", volume.name, *words, **options)


def manifest(mount):
    """As trees.manifest, with the gfid of every object and the mtime of directories."""
    entries = trees.manifest(mount.path, skip=OWN_DIRECTORIES)
    for path, entry in entries.items():
        status = (mount / path).lstat()
        entry.update(inode=status.st_ino, mtime_ns=status.st_mtime_ns)  # the inode number is half of the gfid
    return entries


def change_randomly(mount, seconds, seed=1, meanwhile=lambda: None):
    """Makes random changes, some of which fail. Calls `meanwhile` after every 50."""
    (mount / "random").mkdir(exist_ok=True)
    side, draw, end = random_ops.Side([mount / "random"]), random_ops.Draw(seed), time.monotonic() + seconds
    while time.monotonic() < end:
        for _ in range(50):
            step = draw.next()
            opens = step.operation in ("read", "append", "open_slot", "create")
            if not (opens and random_ops._is_special(side.path(step.arguments[0]))):
                side.perform(step)
        meanwhile()
    for slot in list(side.open):
        side.perform(random_ops.Step("close_slot", (slot,)))


class Session:
    """`source` and `target` are mounts of the primary and of the secondary; they are made when first used."""

    def __init__(self, primary, secondary):
        self.primary, self.secondary = primary, secondary
        self.url = f"{secondary.node.address}::{secondary.name}"
        self._mounts = {}

    @classmethod
    def between_new_sites(cls, box, primary=None, secondary=None, start=True):
        """`primary` and `secondary` are arguments of Volume.create. Each site is one node."""
        authority, nodes = Authority(box), (box.node(), box.node())
        for node in nodes:
            authority.equip(node)
        session = cls(Volume.create(nodes[0], "data", **primary or {}),
                      Volume.create(nodes[1], "copy", **secondary or {}))
        session.authority = authority
        if start:
            session.set_up()
        return session

    def set_up(self, *force, workers=()):
        """workers  the nodes that the secondary accepts; by default only the primary's first"""
        gluster(self.secondary, "accept", ",".join(node.name for node in workers or [self.primary.node]), *force)
        self.command("create", *force)
        self.command("start")

    def reversed(self):
        other = Session(self.secondary, self.primary)
        other._mounts = self._mounts
        return other

    def _mount(self, volume):
        if volume.name not in self._mounts:
            self._mounts[volume.name] = volume.node.mount(volume.node, volume.name, FRESH)
        return self._mounts[volume.name]

    def unmount(self):
        while self._mounts:
            self._mounts.popitem()[1].unmount()

    source = property(lambda self: self._mount(self.primary))
    target = property(lambda self: self._mount(self.secondary))

    def command(self, *words, **options):
        return gluster(self.primary, self.url, *words, **options)

    def status(self):
        """The fields of `status --json`."""
        document = json.loads(self.command("status", "--json").stdout)
        return document["geoRep"]["volume"][0]["sessions"]["session"][0]["pair"][0]

    def wait_for(self, what, condition, timeout_s=90):
        try:
            wait_for(what, lambda: condition(self.status()), timeout_s=timeout_s, poll_s=0.2)
        except AssertionError as error:
            raise AssertionError(f"{error}; the status is {self.status()}") from None

    def wait_until_synced(self, timeout_s=90):
        """Waits until all changes so far are on the secondary. The worker keeps running, unlike with a checkpoint."""
        now = time.strftime("%Y-%m-%d %H:%M:%S")
        self.wait_for("the session", lambda status: status["last_synced"] != "N/A" and status["last_synced"] > now,
                      timeout_s)

    def assert_equal(self):
        wanted = manifest(self.source)
        self.wait_until_synced()
        trees.assert_same(wanted, manifest(self.target))

    def bytes_on_link(self):
        """All bytes that the secondary's host has received and sent."""
        lines = self.secondary.node.run(["cat", "/proc/net/dev"]).stdout.splitlines()
        numbers = next(line for line in lines if "eth0:" in line).partition(":")[2].split()
        return int(numbers[0]) + int(numbers[8])

    def kill(self, role):
        """Kills the "worker" or the "receiver", if it runs."""
        node = (self.primary if role == "worker" else self.secondary).node
        for path in node.file("/run/gluster/georep").glob(f"*.{role}.pid"):
            pid = int(path.read_text() or 0)
            if pid in node.pids("glusterfs"):
                os.kill(pid, signal.SIGKILL)
                wait_for(f"the end of the {role}", lambda pid=pid: not is_alive(pid))

    def set_link(self, state):
        """`state` is "up" or "down"."""
        self.secondary.node.run(["ip", "link", "set", "eth0", state])


def distant_backlog(box, files):
    """Returns a paused session over a link of 50 ms, whose secondary lacks that many small files."""
    session = Session.between_new_sites(box)
    network._slow_down(session.secondary.node, "delay", 50_000)
    session.wait_until_synced()
    session.command("pause")
    trees.make_tree(session.source.path, files, bytes_max=4096)
    return session
