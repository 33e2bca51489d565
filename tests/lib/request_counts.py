"""Counts the requests that a mount receives and sends, from its statedump."""

import re

from lib.volume import Volume


def fresh_statedump(volume, pid):
    """Two dumps within a second have the same name, so this removes the earlier ones."""
    for path in volume.node.file("/run/gluster").glob(f"*.{pid}.dump.*"):
        path.unlink()
    return volume.statedump(pid)


def sum_in(dump: str, name: str) -> int:
    """The sum of a counter over the translators in a statedump."""
    return sum(map(int, re.findall(rf"^{name}=(\d+)$", dump, re.M)))


def counter(mount, name):
    """The sum of a counter over the translators of the mount's client."""
    return sum_in(fresh_statedump(Volume(mount.node, "", mount.path), mount.client_pid()), name)


class RequestCounts:
    """A context manager. Afterwards `fuse` has the kernel's requests, and `rpcs` those to all bricks."""

    def __init__(self, volume, mount):
        self._volume, self._pid = volume, mount.client_pid()
        self.fuse = self.rpcs = 0

    def _read(self):
        dump = fresh_statedump(self._volume, self._pid)
        return [sum_in(dump, name) for name in ("requests_received", "requests-sent")]

    def __enter__(self):
        self._before = self._read()
        return self

    def __exit__(self, *_):
        self.fuse, self.rpcs = (after - before for after, before in zip(self._read(), self._before))
