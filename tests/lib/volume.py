"""Volumes on one node, made through the product's own command line."""

import os
import signal
from pathlib import Path
from xml.etree import ElementTree

from lib.shell import is_alive, wait_for_daemon


class Volume:
    """A volume with its bricks on `node`. `bricks` are their directories, `brick` is the first."""

    def __init__(self, node, name, *bricks):
        self.node = node
        self.name = name
        self.bricks = [Path(brick) for brick in bricks]
        self.brick = self.bricks[0]
        self.clients = set()  # products of the nodes that a test mounts this volume on

    def products(self):
        return {self.node.product} | self.clients

    @classmethod
    def create(cls, node, name="vol", store=None, start=True, options=(), form=(), bricks=1):
        """Makes (and starts) a volume on a fresh brick, or on `store` when given.

        options  pairs of key and value that are set before the start
        form     words between name and bricks, as ("replica", "3")
        """
        store = store or node.sandbox.new_store()
        folders = ["brick"] if bricks == 1 else [f"brick{number + 1}" for number in range(bricks)]
        volume = cls(node, name, *(store / folder for folder in folders))
        names = [volume.brick_name(index) for index in range(bricks)]
        node.gluster("volume", "create", name, *form, *names, "force")
        for key, value in options:
            volume.set(key, value)
        if start:
            volume.start()
        return volume

    def brick_name(self, index=0):
        return f"{self.node.address}:{self.bricks[index]}"

    def start(self, *words):
        self.node.gluster("volume", "start", self.name, *words)
        for index in range(len(self.bricks)):
            wait_for_daemon("the brick's start", lambda index=index: self.is_brick_up(index))

    def stop(self):
        self.node.gluster("volume", "stop", self.name)

    def set(self, key, value):
        self.node.gluster("volume", "set", self.name, key, value)

    def reset(self, key):
        self.node.gluster("volume", "reset", self.name, key)

    def get(self, key):
        """The option's value in force, as `volume get` prints it."""
        lines = self.node.gluster("volume", "get", self.name, key).stdout.splitlines()
        return lines[-1].split()[1]

    def info(self):
        """`volume info` as a dict of its `Field: value` lines."""
        out = self.node.gluster("volume", "info", self.name).stdout
        pairs = (line.split(":", 1) for line in out.splitlines() if ":" in line)
        return {key.strip(): value.strip() for key, value in pairs}

    def brick_pid(self, index=0):
        """The brick's pid out of its pid file."""
        dashes = str(self.bricks[index]).strip("/").replace("/", "-")
        name = f"/run/gluster/vols/{self.name}/{self.node.address}-{dashes}.pid"
        return int(self.node.file(name).read_text())

    def processes(self, process=""):
        """`volume status`: what each process is called (a brick by its path), and whether it is up."""
        words = ["volume", "status", self.name, *([process] if process else []), "--xml"]
        out = self.node.gluster(*words, check=False).stdout
        found = {}
        for node in ElementTree.fromstring(out).iter("node") if out.startswith("<") else ():
            host, path = node.findtext("hostname"), node.findtext("path")
            found[path if path.startswith("/") else host] = node.findtext("status") == "1"
        return found

    def is_brick_up(self, index=0):
        """True when `volume status` has the brick online."""
        return self.processes().get(str(self.bricks[index]), False) and is_alive(self.brick_pid(index))

    def kill_brick(self, signum=signal.SIGKILL, index=0):
        """Kills the brick process and waits until it is gone."""
        pid = self.brick_pid(index)
        os.kill(pid, signum)
        wait_for_daemon("the brick's end", lambda: not is_alive(pid))

    def restart_brick(self):
        """Brings a killed brick back, whether or not the product does so by itself."""
        self.node.gluster("volume", "start", self.name, "force")
        wait_for_daemon("the brick's return", self.is_brick_up)

    def statedump(self, pid, marker="DUMP-END-TIME", ask=lambda pid: os.kill(pid, signal.SIGUSR1)):
        """Asks `pid` for a statedump and returns its text once it is complete."""
        folder = self.node.file("/run/gluster")
        before = set(folder.glob(f"*.{pid}.dump.*"))
        ask(pid)

        def complete():
            for path in set(folder.glob(f"*.{pid}.dump.*")) - before:
                text = path.read_text(errors="replace")
                if text.rstrip().rpartition("\n")[2].startswith(marker):
                    return text
            return None

        return wait_for_daemon(f"a complete statedump of {pid}", complete, timeout_s=10)

    def wait_for_bricks(self, mount, count):
        """Waits until the mount is connected to exactly `count` bricks."""
        graph = mount / ".meta/graphs/active"

        def connected():
            return sum("\nconnected = 1\n" in path.read_text() for path in graph.glob("*-client-*/private"))

        wait_for_daemon(f"{count} connected bricks", lambda: connected() == count)
