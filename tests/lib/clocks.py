"""Gives the daemons of a node a wrong wall clock."""

import struct
from contextlib import contextmanager
from pathlib import Path

from lib.restarts import mount_with
from lib.shell import run

DAY = 86400


class NodeClock:
    """Restarts the node's glusterd, and then controls the clock of everything that it starts."""

    def __init__(self, node):
        folder = node.sandbox.new_store(kind="dir")
        self._file, library = folder / "shift", folder / "clock.so"
        self._file.write_bytes(bytes(8))
        run(["gcc", "-std=c23", "-shared", "-fPIC", "-o", library, Path(__file__).with_name("shifted_clock.c")])
        self._node, self._launcher = node, ["env", f"LD_PRELOAD={library}", f"CLOCK_SHIFT_FILE={self._file}"]
        node.kill_glusterd()
        node.start_glusterd(launcher=self._launcher)

    def mount(self, volume):
        """Mounts the volume on the node, with a client that has this clock."""
        return mount_with(volume, node=self._node, launcher=self._launcher)

    @contextmanager
    def wrong_by(self, seconds, *clients):
        """The S3 `clients` sign with the wrong time too, like those that adapt to the server or run on it."""
        def shift(to_s):
            with self._file.open("r+b") as file:
                file.write(struct.pack("q", to_s))
            for client in clients:
                client.clock_shift_s = to_s

        shift(seconds)
        try:
            yield
        finally:
            shift(0)
