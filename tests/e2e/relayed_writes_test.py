"""A large write to a replicated volume leaves the client once (docs/internals/stream-writes.md)."""

import os
import random

from lib.case import only_ashlar, quick, timeout
from lib.certificates import Authority
from lib.pool import PoolVolume, make_pool
from lib.shell import wait_for
from lib.volume import Volume

MIB = 1 << 20
REPLICA_3 = ("replica", "3")
ALWAYS = ("cluster.relay-writes", "always")


class Writer:
    """A client on a host of its own, which counts the bytes that leave that host."""

    def __init__(self, box, volume, authority=None):
        only_ashlar(volume, "sends each write to every replica")
        self.volume, self.node = volume, box.node(glusterd=False)
        if authority:
            authority.equip(self.node)
        self.mount = self.node.mount(volume.node, volume.name)
        volume.wait_for_bricks(self.mount, len(volume.bricks))
        self.data = b""

    def bytes_sent(self):
        lines = self.node.run(["cat", "/proc/net/dev"]).stdout.splitlines()
        return next(int(line.split(":")[1].split()[8]) for line in lines if "eth0:" in line)

    def copies_sent(self, size_mib=16, halfway=lambda: None):
        """Writes the file "f" anew, and returns how often its data has left the client."""
        self.data = random.randbytes(size_mib * MIB)
        before = self.bytes_sent()
        with open(self.mount / "f", "wb", buffering=0) as file:
            for index in range(size_mib):
                if index == size_mib // 2:
                    halfway()
                assert file.write(self.data[index * MIB:(index + 1) * MIB]) == MIB
            os.fsync(file.fileno())
        return (self.bytes_sent() - before) / len(self.data)

    def wait_until_sent_once(self, size_mib=16):
        """The first writes of a mount are direct, and so are all for a while after a brick was too slow to answer."""
        wait_for("a file that leaves the client once", lambda: self.copies_sent(size_mib) < 1.2, timeout_s=90, poll_s=1)

    def assert_on(self, bricks):
        for brick in bricks:
            assert (brick / "f").read_bytes() == self.data, brick


def replica_3(box, *options):
    volume = Volume.create(box.node(), form=REPLICA_3, bricks=3, start=False)
    only_ashlar(volume, "sends each write to every replica")
    for key, value in options:
        volume.set(key, value)
    return volume


@quick
def test_a_stream_leaves_the_client_once_unless_relaying_is_off(box):
    volume = replica_3(box, ALWAYS)
    volume.start()
    writer = Writer(box, volume)
    writer.wait_until_sent_once()
    writer.assert_on(volume.bricks)
    volume.set("cluster.relay-writes", "off")
    wait_for("a file that is sent to each replica", lambda: writer.copies_sent() >= 3)
    writer.assert_on(volume.bricks)


@timeout(240)
def test_a_client_with_a_slow_link_relays_and_survives_the_death_of_a_brick(box):
    volume = replica_3(box, ("cluster.brick-restart", "off"))
    volume.start()
    writer = Writer(box, volume)
    writer.node.run("tc qdisc add dev eth0 root tbf rate 200mbit burst 256kb latency 50ms".split())
    writer.wait_until_sent_once(32)
    writer.assert_on(volume.bricks)
    writer.copies_sent(48, halfway=lambda: volume.kill_brick(index=0))
    writer.assert_on(volume.bricks[1:])
    volume.restart_brick()
    volume.wait_for_bricks(writer.mount, 3)
    volume.node.gluster("volume", "heal", volume.name)
    wait_for("the heal of the file", lambda: (volume.brick / "f").read_bytes() == writer.data)
    writer.wait_until_sent_once(32)
    writer.assert_on(volume.bricks)


@timeout(240)
def test_bricks_follow_add_brick_and_replace_brick(box):
    node = box.node()
    volume = Volume.create(node, form=("replica", "2"), bricks=2)
    writer = Writer(box, volume)
    volume.set(*ALWAYS)
    writer.wait_until_sent_once()

    def check_with_three_bricks():
        volume.wait_for_bricks(writer.mount, 3)
        wait_for("the file on the new brick", lambda: all((brick / "f").exists() for brick in volume.bricks))
        writer.wait_until_sent_once()
        writer.assert_on(volume.bricks)

    volume.bricks.append(volume.brick.with_name("added"))
    node.gluster("volume", "add-brick", volume.name, *REPLICA_3, volume.brick_name(2), "force")
    check_with_three_bricks()
    old, volume.bricks[1] = volume.brick_name(1), volume.brick.with_name("replacement")
    node.gluster("volume", "replace-brick", volume.name, old, volume.brick_name(1), "commit", "force")
    check_with_three_bricks()


@timeout(180)
def test_bricks_relay_over_tls(box):
    volume = replica_3(box, ALWAYS, ("client.ssl", "on"), ("server.ssl", "on"))
    authority = Authority(box)
    authority.equip(volume.node)
    volume.start()
    writer = Writer(box, volume, authority)
    writer.wait_until_sent_once()
    writer.assert_on(volume.bricks)


@timeout(240)
def test_a_firewall_between_bricks_fails_no_write(box):
    nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes, *REPLICA_3)
    wait_for("the bricks", lambda: volume.online() == 3)
    writer = Writer(box, volume)
    volume.set(*ALWAYS)
    rule = ["INPUT", "-s", nodes[1].address, "-p", "tcp", "--dport", "49152:60999", "-j", "DROP"]
    nodes[0].run(["iptables-legacy", "-A", *rule])

    def has_warned():
        assert writer.copies_sent() > 1.2
        writer.assert_on(volume.bricks)
        return any("cannot reach brick" in path.read_text() for path in (nodes[1].logs / "bricks").glob("*.log"))

    wait_for("the brick's warning", has_warned, poll_s=1)
    nodes[0].run(["iptables-legacy", "-D", *rule])
    writer.wait_until_sent_once()
    writer.assert_on(volume.bricks)
