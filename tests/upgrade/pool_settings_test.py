"""Labels, spares, webhooks and tracing in a pool that still has a node of the previous release."""

from lib.case import timeout
from lib.pool import PoolVolume, connected, kill_host, probe
from lib.receiver import Receiver
from lib.shell import wait_for
from lib.volume import Volume
from upgrade.previous import previous_release


@timeout(180)
def test_settings_and_commands_work(box):
    old, new, other = nodes = [box.node(previous_release()), box.node(), box.node()]
    for node in (new, other):
        probe(old, node)
    wait_for("the pool", lambda: all(connected(node) == 2 for node in nodes))
    volume = PoolVolume.across([new, old, other], "replica", "3")
    spare = f"{new.address}:{box.new_store(kind='dir')}/spare"
    with Receiver(*nodes) as receiver:
        url = receiver.url("/hook")
        new.run([new.product.program("gluster-eventsapi"), "webhook-add", url])
        status = [old.product.program("gluster-eventsapi"), "status"]
        wait_for("the webhook on the old node", lambda: url in old.run(status).stdout)

    kill_host(new)
    wait_for("the end of glusterd", lambda: not new.pids("glusterd"))
    new.start_glusterd()
    wait_for("the brick of the restarted node", lambda: volume.online() == 3)
    kill_host(other)
    wait_for("the loss of the peer", lambda: connected(new) == 1)
    new.gluster("volume", "replace-brick", "vol", f"{other.address}:{volume.bricks[2]}", spare, "commit", "force")
    new.gluster("peer", "detach", other.address, "force")


def test_a_client_of_the_previous_release_uses_a_traced_volume(box):
    client = box.node(previous_release(), glusterd=False)
    volume = Volume.create(box.node(), options=[("diagnostics.trace-sample", "1")])
    (client.mount(volume.node, "vol") / "file").write_text("x")
    assert (volume.brick / "file").read_text() == "x"
