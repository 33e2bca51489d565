"""A client on another host, behind a link that delays packets or counts round trips.

    volume = Volume.create(box.node(), form=("replica", "3"), bricks=3)
    client = CountingClient(box)
    mount = client.mount(volume)
    count = client.round_trips(lambda: run(["ls", "-lR", mount.path]))

tests/e2e/programs/slow_link.c is the link.
"""

import subprocess
import sys
import uuid

# A count must show the product's round trips, not those of TCP's slow start or retransmissions.
# Buffers start at the largest size that Linux gives them by default.
_WIDE_OPEN_ROUTE = "initcwnd 8000 initrwnd 8000 rto_min 20s congctl reno quickack 1"
_WIDE_OPEN_TCP = {
    "tcp_rmem": "4096 33554432 33554432",
    "tcp_wmem": "4096 4194304 4194304",
    "tcp_early_retrans": "0",
    "tcp_slow_start_after_idle": "0",
}


def remote_node(box, round_trip_us, product=None):
    """Returns a node without glusterd that has this round-trip time to all other nodes."""
    node = _other_host(box, product)
    if round_trip_us:
        _slow_down(node, "delay", round_trip_us)
    return node


class CountingClient:
    """A node whose link counts sequential round trips. Create it after the servers.

    The link delivers packets only when all processes of the test wait. Requests that the client can
    send without waiting for a reply therefore share one round trip, and the count does not depend
    on the load of the machine. The product's timers still run in real time.
    """

    def __init__(self, box, product=None):
        self.node = _other_host(box, product)
        self.counter = box.scratch / self.node.name / "round-trips"
        self.counter.write_bytes(bytes(8))
        _slow_down(self.node, "count", self.counter)
        script = [f"echo {value} > /proc/sys/net/ipv4/{key}" for key, value in _WIDE_OPEN_TCP.items()]
        script.append(f"ip route change 10.98.0.0/24 dev eth0 {_WIDE_OPEN_ROUTE}")
        for node in box.nodes:
            node.run(["sh", "-ec", "\n".join(script)])

    def mount(self, volume, options=""):
        """Returns a new mount of `volume`, which has cached nothing."""
        volume.clients.add(self.node.product)
        return self.node.mount(volume.node, volume.name, options)

    def round_trips(self, work):
        """Calls `work` and returns the number of round trips that it took."""
        before = self._count()
        work()
        return self._count() - before

    def _count(self):
        return int.from_bytes(self.counter.read_bytes(), sys.byteorder)


def _other_host(box, product):
    """A client that finds a brick's boot id to be its own reads the brick's files directly."""
    node = box.node(product, glusterd=False)
    boot_id = box.scratch / node.name / "boot_id"
    boot_id.write_text(f"{uuid.uuid4()}\n")
    node.run(["mount", "--bind", boot_id, "/proc/sys/kernel/random/boot_id"])
    return node


def _slow_down(node, *mode):
    """Sends all that arrives at the node through slow_link, which ends with the sandbox's namespaces."""
    program = node.sandbox.scratch / "programs" / "slow_link"
    if not program.exists():
        node.sandbox.compile("slow_link.c", "-lnetfilter_queue", "-lnfnetlink")
    with node.start([program, *mode], stdout=subprocess.PIPE).stdout as output:
        assert output.readline() == b"ready\n", "slow_link did not start"
    node.run(["iptables-legacy", "-A", "INPUT", "-i", "eth0", "-j", "NFQUEUE"])
