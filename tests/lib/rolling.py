"""Helpers for tests that replace the software of one node after another."""

import signal
import threading
import time

from lib.shell import wait_for

PROGRAMS = ("glusterd", "glusterfsd", "glusterfs")


def power_off(nodes):
    """Ends all that runs, volumes being started, as a maintenance of the machines does."""
    for node in nodes:
        for program in PROGRAMS:
            node.signal_all(program, signal.SIGTERM)
    wait_for("the end of all daemons", lambda: not any(n.pids(p) for n in nodes for p in PROGRAMS))


def serve(nodes, volumes):
    """Waits until all bricks serve, by the word of every node."""
    for volume in volumes:
        for node in nodes:
            wait_for(
                f"all bricks of {volume.name}",
                lambda volume=volume, node=node: volume.online(node) == len(volume.bricks),
                timeout_s=60,
            )


def healed(volume, node=None):
    out = (node or volume.node).gluster("volume", "heal", volume.name, "info", check=False).stdout
    return out.count("Number of entries: 0") == len(volume.bricks)


class SteadyClient:
    """Reads old files and writes new ones on a volume until it is stopped; remembers what failed."""

    def __init__(self, node, servers, volume, pause_s=0.01):
        self.name, self._pause_s = volume.name, pause_s
        others = ":".join(server.address for server in servers[1:])
        self.mount = node.mount(servers[0], volume.name, f"backup-volfile-servers={others}")
        self._folder = self.mount / node.name
        self._folder.mkdir()
        (self._folder / "old").write_text("as it was" * 1000)
        self.written, self.read, self.problems = {}, 0, []
        self._is_over = threading.Event()
        # A test that fails does not call finish(), and its process must end all the same.
        self._worker = threading.Thread(target=self._work, daemon=True)
        self._worker.start()

    def _work(self):
        number = 0
        while not self._is_over.is_set():
            number += 1
            name = f"new{number % 200}"
            try:
                assert (self._folder / "old").read_text() == "as it was" * 1000, "other contents"
                self.read += 1
                (self._folder / name).write_text(f"{number}\n")
                self.written[name] = f"{number}\n"
            except (OSError, AssertionError) as error:
                self.problems.append(f"{self.name}, step {number}: {error}")
                time.sleep(0.5)
            time.sleep(self._pause_s)

    def finish(self):
        self._is_over.set()
        self._worker.join()
        assert not self.problems, self.problems[:10]
        for name, text in self.written.items():
            assert (self._folder / name).read_text() == text, f"{self.name}: {name}"
        self.mount.unmount()
        return self.read
