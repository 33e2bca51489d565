"""What is measured against what: mounts of volumes of one form, all bricks on one file system.

A contender has a `name`, a mounted directory `path`, the pids of its processes by role (client, brick),
and can mount anew, so that its client has cached nothing. All but the pass-through also have the nodes
`server` and `client`, and the methods `new_mount`, `with_new_volume` and `kill_one_brick`.
"""

import functools
import os
import subprocess
import time
from pathlib import Path

from lib.network import remote_node
from lib.product import Product
from lib.shell import wait_for
from lib.volume import Volume
from peers import PEERS

_CPUCLOCK_SCHED = 2
_MANAGED = ("gluster", "ashlar", "baseline")

# Name: (words of `volume create`, bricks)
FORMS = {
    "one": ((), 1),
    "distribute-3": ((), 3),
    "replica-3": (("replica", "3"), 3),
    "disperse-4+2": (("disperse", "6", "redundancy", "2"), 6),
    "2x3": (("replica", "3"), 6),
    "20x3": (("replica", "3"), 60),
}


def cpu_s(pid):
    """CPU time that the process has used, its ended threads included, in seconds.

    The number of another process's CPU clock is made as clock_getcpuclockid(3) makes it; /proc/PID/stat
    counts in hundredths of a second.
    """
    return time.clock_gettime(~pid << 3 | _CPUCLOCK_SCHED)


def resident_mib(pid):
    """Memory of the process that is in RAM."""
    for line in Path(f"/proc/{pid}/status").read_text().splitlines():
        if line.startswith("VmRSS:"):
            return int(line.split()[1]) / 1024
    raise AssertionError(f"process {pid} has ended")


@functools.cache
def client_node(box, product, round_trip_us):
    """The host of a product's clients at this distance from the servers. None for the servers' own host."""
    return None if round_trip_us is None else remote_node(box, round_trip_us, product)


class Managed:
    """A product's volume, made, started and mounted by its own glusterd and gluster."""

    def __init__(self, box, name, which, store, form, options=(), equip=lambda node: None, round_trip_us=None):
        self.name = name
        self._similar = lambda more: Managed(box, name, which, store, form, [*options, *more], equip)
        self._first_live_brick = 0
        self.server = box.node(which)
        equip(self.server)
        home = store / f"node{self.server.index}"
        home.mkdir()
        words, bricks = FORMS[form]
        self.has_copies = "replica" in words
        self.has_fragments = "disperse" in words
        settings = dict(options)
        if not which.is_ashlar:  # Ashlar's direct writes wait for the bricks by default
            settings.setdefault("performance.strict-o-direct", "on")
        bitrot = settings.pop("features.bitrot", None)  # `volume set` does not accept this key
        self.volume = Volume.create(self.server, "bench", home, options=settings.items(), form=words, bricks=bricks)
        if bitrot:
            self.server.gluster("volume", "bitrot", self.volume.name, "enable" if bitrot == "on" else "disable")
        self._mount = None
        self.move_client(round_trip_us)

    def pids(self):
        bricks = [self.volume.brick_pid(index) for index in range(self._first_live_brick, len(self.volume.bricks))]
        return {"client": [self._mount.client_pid()], "brick": bricks}

    def remount(self):
        self._mount_on(self._mount.node)

    def move_client(self, round_trip_us):
        """Mounts anew, on a host at this distance."""
        self._mount_on(client_node(self.server.sandbox, self.server.product, round_trip_us) or self.server)

    def new_mount(self, node):
        """A further mount, which is connected to all bricks that run."""
        mount = node.mount(self.server, self.volume.name)
        self.volume.wait_for_bricks(mount, len(self.volume.bricks) - self._first_live_brick)
        return mount

    def with_new_volume(self, shard_mib):
        """A contender like this one, with a volume of its own. It is sharded unless `shard_mib` is None."""
        sharding = [("features.shard", "on"), ("features.shard-block-size", f"{shard_mib}MB")]
        return self._similar(sharding if shard_mib else [])

    def kill_one_brick(self):
        self.volume.kill_brick(index=0)
        self._first_live_brick = 1

    def _mount_on(self, node):
        if self._mount:
            self._mount.unmount()
        self._mount = node.mount(self.server, self.volume.name)
        self.path, self.client = self._mount.path, node


class PassThrough:
    """The price of FUSE alone: bench/passthrough.cc on the same file system."""

    def __init__(self, box, name, program, store):
        self.name = name
        self.has_copies = self.has_fragments = None
        self._box, self._program = box, program
        self._source = store / name
        self._source.mkdir()
        self._start()

    def _start(self):
        self.path = self._box.new_mount_point()
        self._process = subprocess.Popen([self._program, self._source, self.path])
        wait_for("the pass-through's mount", lambda: os.path.ismount(self.path))

    def pids(self):
        return {"client": [self._process.pid]}

    def remount(self):
        self.stop()
        self._start()

    def stop(self):
        for attempt in range(50):
            if subprocess.run(["umount", self.path], capture_output=True).returncode == 0:
                break
            time.sleep(0.1)
        self._process.wait(10)


def set_option(volume: Volume, key: str, value: str) -> None:
    """Sets an option of a stopped volume. `volume set` does not accept features.bitrot."""
    if key != "features.bitrot":
        volume.set(key, value)
        return
    volume.start()
    volume.node.gluster("volume", "bitrot", volume.name, "enable" if value == "on" else "disable")
    volume.stop()


def parse_name(name):
    """Splits `ashlar:KEY=VALUE:KEY=VALUE` into the product and its volume options. Raises ValueError."""
    product, *settings = name.split(":")
    if product not in (*_MANAGED, "fuse", *PEERS):
        raise ValueError(f"{product}: there are {', '.join((*_MANAGED, 'fuse', *PEERS))}")
    if settings and (product not in _MANAGED or not all("=" in one for one in settings)):
        raise ValueError(f"{name}: only {', '.join(_MANAGED)} take volume options, as in ashlar:KEY=VALUE")
    return product, [one.split("=", 1) for one in settings]


def managed_products(box, options):
    return {"gluster": box.theirs, "ashlar": box.ours, "baseline": Product("ashlar", options.prefix, options.baseline)}


def make(box, names, options, store):
    """The contenders of these names, all mounted."""
    made = []
    managed = managed_products(box, options)
    for name in names:
        product, settings = parse_name(name)
        if product in managed:
            which = managed[product]
            made.append(Managed(box, name, which, store, options.volume, settings, round_trip_us=options.round_trip_us))
        elif product in PEERS:
            made.append(PEERS[product](box, store, client_node(box, box.theirs, options.round_trip_us)))
        else:
            made.append(PassThrough(box, name, options.programs / "passthrough", store))
    return made
