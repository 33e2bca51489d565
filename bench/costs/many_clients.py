"""What a directory that many clients have listed costs its brick (docs/internals/delegations.md)."""

import re
import statistics
import subprocess
import time
from argparse import Namespace
from typing import Any

from contenders import cpu_s
from costs.experiment import Values, experiment, sized
from lib.volume import Volume
from rows import Row

# Each line of input adds a client, or makes a client list a directory or create a file.
_CLIENTS = """
import ctypes, os, sys
from ctypes import c_void_p
lib = ctypes.CDLL("libgfapi.so.0")
lib.glfs_new.restype = lib.glfs_creat.restype = lib.glfs_opendir.restype = lib.glfs_readdir.restype = c_void_p
clients = []
for line in sys.stdin:
    verb, number, path = line.encode().split()
    if verb == b"connect":
        clients.append(c_void_p(lib.glfs_new(sys.argv[2].encode())))
        lib.glfs_set_volfile_server(clients[-1], b"tcp", sys.argv[1].encode(), 24007)
        lib.glfs_set_logging(clients[-1], b"/dev/null", 0)
        assert lib.glfs_init(clients[-1]) == 0
    elif verb == b"list":
        directory = c_void_p(lib.glfs_opendir(clients[int(number)], path))
        assert directory
        while lib.glfs_readdir(directory):
            pass
        lib.glfs_closedir(directory)
    else:
        file = c_void_p(lib.glfs_creat(clients[int(number)], path, os.O_WRONLY, 0o644))
        assert file and lib.glfs_close(file) == 0
    print("ok", flush=True)
os._exit(0)
"""
_LEASE_S = 4


class _Clients:
    """Instances of libgfapi in one process."""

    def __init__(self, volume: Any):
        self._volume, self._brick = volume, volume.brick_pid()
        words = ["prlimit", "--nofile=16384", "/usr/bin/python3", "-c", _CLIENTS, volume.node.address, volume.name]
        self.process = volume.node.start(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def brick_ms(self, verb: str, number: int, path: str = "/") -> float:
        """Returns the CPU time that the brick takes for one step of a client."""
        before = cpu_s(self._brick)
        print(verb, number, path, file=self.process.stdin, flush=True)
        assert self.process.stdout.readline() == "ok\n", f"client {number} could not {verb} {path}"
        return float(cpu_s(self._brick) - before) * 1000

    def recalls(self) -> int:
        section = self._volume.statedump(self._brick).partition("[xlator.features.delegations.")[2]
        return int(re.findall(r"^recalls=(\d+)$", section, re.MULTILINE)[0])


@experiment("many clients",
            Row("brick's CPU time for a create after 30 readers", "ms"),
            Row("the same after 300 readers", "ms", at_most=100),
            Row("brick's CPU time for grants 2 to 6", "ms"),
            Row("the same for grants 296 to 300", "ms"),
            Row("the last grants, relative to the first", "x", at_most=1.5))
def many_clients(box: Any, options: Namespace) -> Values:
    volume = Volume.create(box.node())
    counts = sized(options, 30, smoke=6), sized(options, 300, smoke=12)
    mount = volume.node.mount(volume.node, volume.name)
    for count in counts:
        (mount / str(count)).mkdir()
        for number in range(sized(options, 1000, smoke=20)):
            (mount / f"{count}/{number}").touch()
    mount.unmount()
    clients, writer = _Clients(volume), counts[-1]
    for number in range(writer + 1):
        clients.brick_ms("connect", number)
    for count in counts:
        grants = [clients.brick_ms("list", number, f"/{count}") for number in range(count)]
        time.sleep(_LEASE_S + 1)  # the readers are idle from then on
        yield clients.brick_ms("create", writer, f"/{count}/new")
    assert clients.recalls() >= sum(counts), "some readers had no delegation"
    clients.process.communicate(timeout=60)
    first, last = statistics.median(grants[1:6]), statistics.median(grants[-5:])
    yield from (first, last, last / first)


EXPERIMENTS = [many_clients]
