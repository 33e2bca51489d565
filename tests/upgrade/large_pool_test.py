"""A pool that has a node of release 0.2.0 keeps its configuration in a form and a size that this node can read."""

import json

from lib import snapshots
from lib.case import Inapplicable, timeout
from lib.pool import connected, kill_host, probe
from lib.quota import enable_with_user_limits
from lib.shell import wait_for
from lib.volume import Volume
from upgrade.previous import previous_pool_version, previous_release

COMMANDS_PER_COMPACTION = 500


def mixed_pool(box, limits, name_bytes):
    """Returns a volume on a node of the previous release, and a current node of the same pool."""
    if previous_pool_version() < 4:
        raise Inapplicable("the snapshots of this release have no quota limits")
    if previous_pool_version() > 4:
        raise Inapplicable("this release stores and sends the configuration as the current one does")
    old, new = box.node(previous_release()), box.node()
    volume = Volume.create(old)
    enable_with_user_limits(volume, limits, name_bytes)
    probe(old, new)
    wait_for("the pool", lambda: connected(old) == connected(new) == 1)
    return volume, new


@timeout(600)
def test_a_previous_node_receives_a_large_catalog_from_a_current_leader(box):
    volume, new = mixed_pool(box, 100, 40)
    old, third = volume.node, box.node()
    probe(new, third)
    wait_for("the third node", lambda: connected(old) == connected(third) == 2)
    names = [f"s{number}" for number in range(4)]
    for name in names:
        snapshots.snapshot(new, "create", name, volume.name, "no-timestamp")
    assert isinstance(json.loads((new.state / "pool/snapshots.json").read_text())["list"][0], dict)

    old.kill_glusterd()
    wait_for("a new leader", lambda: new.gluster("volume", "set", "vol", "user.n", "0", check=False).returncode == 0)
    commands = "".join(f"volume set vol user.n {number}\n" for number in range(1, COMMANDS_PER_COMPACTION + 11))
    new.gluster(stdin=commands, timeout_s=400)
    for node in (new, third):
        assert (node.state / "pool/journal").read_text().count("user.n") < COMMANDS_PER_COMPACTION
    old.start_glusterd()
    wait_for("the last change", lambda: volume.info().get("user.n") == str(COMMANDS_PER_COMPACTION + 10))
    assert snapshots.names(old) == names

    kill_host(old)
    wait_for("the end of the node", lambda: not old.pids("glusterd") and not old.pids("glusterfsd"))
    old.become(box.ours)
    old.start_glusterd()
    wait_for("the pool version", lambda: new.gluster("volume", "reset", "vol", "user.n", check=False).returncode == 0)
    wait_for("the upgraded node", lambda: connected(new) == 2 and volume.is_brick_up())
    snapshots.snapshot(new, "create", "s4", volume.name, "no-timestamp")
    assert len(list((new.state / "pool/snapshots").iterdir())) == len(names) + 1
    refused = new.gluster("peer", "probe", box.node(previous_release()).address, check=False)
    assert refused.returncode != 0 and connected(new) == 2


@timeout(400)
def test_a_snapshot_is_refused_if_a_previous_node_could_not_receive_the_result(box):
    volume, new = mixed_pool(box, 100, 60 << 10)
    snapshots.snapshot(new, "create", "fits", volume.name, "no-timestamp")
    refused = snapshots.snapshot(new, "create", "more", volume.name, "no-timestamp", check=False)
    assert "nodes of an earlier release cannot receive" in refused.stderr and volume.node.address in refused.stderr
    assert snapshots.names(volume.node) == ["fits"]
