"""Programs go on while a server hangs. `tools/bench --costs --rows failing` measures their pauses."""

import os

from lib import lagging
from lib.case import timeout
from lib.clients import Worker
from lib.gfapi_client import GfapiClient
from lib.kinds import create, for_kinds
from lib.pool_faults import health
from lib.receiver import Receiver
from lib.shell import wait_for


def left_bricks(node):
    return "".join(one["text"] for one in health(node)[1]["problems"] if one["code"] == "brick-lagging")


@for_kinds("replica3-silent-xfs", "2x3-frozen-ext4", "disperse6-hung-xfs", "arbiter-hung-ext4")
def programs_continue_and_heal_follows(box, kind):
    form, fault, file_system = kind.split("-")
    site = lagging.Site(box, form, file_system)
    first = site.nodes[0]
    worker = Worker(site.mount / "work", seed=1)
    with Receiver(*site.nodes) as receiver, open(site.mount / "held", "wb", buffering=0) as held:
        first.run([first.product.program("gluster-eventsapi"), "webhook-add", receiver.url("/hook")])
        with site.fault(fault):
            held.write(b"during")
            os.fsync(held.fileno())
            wait_for("the client's log", lambda: lagging.LEFT_BEHIND in site.mount.log())
            wait_for("the health report", lambda: site.client.address in left_bricks(first), poll_s=1)
            lagging.write_synced(site.client.mount(first, "vol") / "from-a-new-mount", b"new")
            assert not worker.has_failed(), worker.finish()
        site.wait_for_return()
        held.write(b", after")
        worker.finish()
        for event in ("BRICK_LAGGING", "BRICK_REJOINED"):
            wait_for(event, lambda event=event: any(post.body["event"] == event for post in receiver.posts))
    site.volume.wait_until_healed()
    wait_for("the end of the warning", lambda: not left_bricks(first), timeout_s=60, poll_s=1)
    assert (site.mount / "held").read_bytes() == b"during, after"
    if form == "replica3":
        assert (site.volume.bricks[2] / "held").read_bytes() == b"during, after"


@timeout(120)
def test_a_library_client_continues_without_a_suspended_brick(box):
    volume = create(box.node(), "disperse")
    volume.set("network.lag-timeout", "1")
    volume.set("network.ping-timeout", "0")
    with GfapiClient(volume.node, volume.node, volume.name) as client:
        assert client.ask("open", "f") == "ok"
        with lagging.suspended(volume.brick_pid(0)):
            for request in ("write f data", "fsync f", "close f"):
                assert client.ask(request) == "ok"


@timeout(120)
def test_a_client_that_is_suspended_beyond_the_ping_timeout_loses_its_internal_locks_and_reconnects(box):
    volume = create(box.node(), "replica3", [("network.ping-timeout", "6"), ("cluster.post-op-delay-secs", "100")])
    holder, other = (volume.node.mount(volume.node, volume.name) for _ in range(2))
    with open(holder / "f", "wb", buffering=0) as file:
        file.write(b"first")
        os.fsync(file.fileno())
        with lagging.suspended(holder.client_pid()):
            lagging.write_synced(other / "f", b"second")
        wait_for("the disconnect", lambda: "disconnected from" in holder.log())
        volume.wait_for_bricks(holder, 3)
        file.write(b"D")
    wait_for("both changes", lambda: (other / "f").read_bytes() == b"seconD")
