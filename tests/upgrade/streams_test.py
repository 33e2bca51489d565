"""Large writes between clients and bricks of which only some pipeline and relay them."""

import random

from lib.case import timeout
from lib.pool import PoolVolume, connected, probe
from lib.shell import wait_for
from lib.volume import Volume
from upgrade.previous import previous_release


def check_large_file(client, volume):
    mount = client.mount(volume.node, volume.name)
    # The first release has no .meta directory, which wait_for_bricks() reads.
    wait_for("all bricks", lambda: all(f"brick {brick}\n" in mount.log() for brick in volume.bricks))
    data = random.randbytes(32 << 20)
    (mount / "f").write_bytes(data)
    for brick in volume.bricks:
        assert (brick / "f").read_bytes() == data, brick


@timeout(120)
def test_a_client_with_a_slow_link_writes_to_a_set_with_one_older_brick(box):
    nodes = [box.node(previous_release()), box.node(), box.node()]
    for other in nodes[1:]:
        probe(nodes[0], other)
    wait_for("the pool", lambda: all(connected(node) == 2 for node in nodes))
    volume = PoolVolume.across(nodes, "replica", "3")
    wait_for("the bricks", lambda: volume.online() == 3)
    client = box.node(glusterd=False)
    client.run("tc qdisc add dev eth0 root tbf rate 400mbit burst 256kb latency 50ms".split())
    check_large_file(client, volume)


def test_an_older_client_mounts_a_volume_that_relays(box):
    volume = Volume.create(box.node(), form=("replica", "3"), bricks=3, options=[("cluster.relay-writes", "always")])
    check_large_file(box.node(previous_release(), glusterd=False), volume)
