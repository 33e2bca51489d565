"""`gluster peer ok-to-stop` on the first upgraded node, whose bricks and peers still run the previous release."""

import os

from lib.case import timeout
from lib.ok_to_stop import obstacles, verdict, wait_until_ok
from lib.pool import PoolVolume, probe
from lib.rolling import SteadyClient
from lib.shell import wait_for
from lib.volume import Volume
from upgrade.previous import previous_release


def upgrade_glusterd(node, release):
    """Does what the packages do: only glusterd is restarted."""
    node.kill_glusterd()
    node.install(release)
    node.start_glusterd()


@timeout(400)
def test_the_first_upgraded_node_sees_the_bricks_and_the_heal_of_the_others(box):
    previous = previous_release()
    first, second, _ = nodes = [box.node(previous) for _ in range(3)]
    for other in nodes[1:]:
        probe(first, other)
    volume = PoolVolume.across(nodes, "replica", "3")
    client = SteadyClient(box.node(previous, glusterd=False), nodes, volume, pause_s=0.1)
    upgrade_glusterd(first, box.ours)
    for node in nodes:
        wait_until_ok(first, node)
    first.gluster("volume", "heal", volume.name, "disable")
    Volume(second, volume.name, volume.bricks[1]).kill_brick()
    volume.wait_for_bricks(client.mount, 2)
    with open(client.mount / "missed", "wb", buffering=0) as file:
        file.write(b"data")
        os.fsync(file.fileno())
    assert obstacles(first, first) == {("brick-down", volume.name)}
    second.gluster("volume", "start", volume.name, "force")
    wait_for("the pending heal", lambda: obstacles(first, first) == {("heal-pending", volume.name)}, timeout_s=60)
    assert not verdict(first, nodes[2])["ok"]
    first.gluster("volume", "heal", volume.name, "enable")
    wait_until_ok(first, first)
    assert (volume.bricks[1] / "missed").read_bytes() == b"data"
    client.finish()
