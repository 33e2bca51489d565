"""A file whose reads all reach the bricks, so that the client can hedge them."""

import mmap
import os

from lib.disks import FORMS
from lib.shell import wait_for
from lib.volume import Volume

BLOCK, BLOCKS = 4096, 1024
UNCACHED = [("performance.read-ahead-size", "0"), ("performance.delegations", "off"), ("client.near-reads", "off")]


class Reader:
    """A context manager with an open file on a new volume. `form` is a key of FORMS."""

    def __init__(self, node, form, name="vol", has_checksums=False):
        words, bricks = FORMS[form]
        self.volume = Volume.create(node, name, form=words, bricks=bricks, options=UNCACHED)
        if not has_checksums:
            node.gluster("volume", "bitrot", name, "disable")
        self.mount = node.mount(node, name, "attribute-timeout=600")
        (self.mount / "f").write_bytes(b"".join(bytes([number % 256]) * BLOCK for number in range(BLOCKS)))
        self._descriptor = os.open(self.mount / "f", os.O_RDONLY | os.O_DIRECT)
        self._buffer = mmap.mmap(-1, BLOCK)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        os.close(self._descriptor)

    def read(self, turn):
        """Reads and verifies one block. Consecutive turns read scattered blocks."""
        number = turn * 37 % BLOCKS
        os.preadv(self._descriptor, [self._buffer], number * BLOCK)
        assert self._buffer[:] == bytes([number % 256]) * BLOCK

    def set_hedging(self, value):
        """Sets the option of a replicated volume, and waits until the client has applied it."""
        self.volume.set("cluster.hedged-reads", value)
        option = self.mount / f".meta/graphs/active/{self.volume.name}-replicate-0/options/ashlar.hedged-reads"
        wait_for("the client to apply the option", lambda: option.exists() and option.read_text().strip() == value)
