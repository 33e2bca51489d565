"""A volume keeps the ports of its bricks through an upgrade."""

import contextlib

from e2e.ports_test import FIRST, occupied, ports, restart_glusterd_with
from lib.case import timeout
from lib.pool import PoolVolume, connected, probe
from lib.rolling import SteadyClient, healed, serve
from lib.shell import wait_for
from upgrade.previous import previous_release


@timeout(400)
def test_bricks_keep_their_ports_or_move_while_an_old_client_works(box):
    nodes = [box.node(previous_release()) for _ in range(3)]
    for other in nodes[1:]:
        probe(nodes[0], other)
    volume = PoolVolume.across(nodes, "replica", "3")
    before = ports(volume)
    client = SteadyClient(box.node(previous_release(), glusterd=False), nodes, volume, pause_s=0.1)

    def restart_brick(index, while_down=lambda: None):
        brick = PoolVolume(nodes[index], "vol", volume.bricks[index])
        brick.kill_brick()
        while_down()
        brick.restart_brick()
        serve(nodes, [volume])
        volume.wait_for_bricks(client.mount, 3)
        wait_for("the heal", lambda: healed(volume), timeout_s=120, poll_s=1)

    for index, node in enumerate(nodes):
        node.kill_glusterd()
        node.install(box.ours)
        node.start_glusterd()
        wait_for("the pool", lambda: all(connected(one) == 2 for one in nodes))
        serve(nodes, [volume])
        assert ports(volume) == before, "the old brick still runs"
        restart_brick(index)
        assert ports(volume) == before

    with contextlib.ExitStack() as programs:
        restart_brick(0, lambda: programs.enter_context(occupied(nodes[0], before[0])))
        assert ports(volume)[0] == (FIRST if before[0] != FIRST else FIRST + 1)
    restart_glusterd_with(nodes[1], max_port=FIRST)
    wait_for("the pool", lambda: all(connected(one) == 2 for one in nodes))
    serve(nodes, [volume])
    restart_brick(1)
    assert ports(volume)[1] == FIRST
    client.finish()
