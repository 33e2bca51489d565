"""What must not grow with the size of a pool's configuration, or with the number of its nodes and volumes."""

import filecmp
import os
import re
import shutil
import signal

from lib import snapshots
from lib.case import only_ashlar, timeout
from lib.pool import PoolVolume, connected, make_pool, probe
from lib.quota import MIB, enable_with_user_limits, fill, quota, used
from lib.shell import wait_for
from lib.traffic import opened_connections, sent_bytes
from lib.volume import Volume


def _volume_with_limits(box, count, name_bytes=40):
    volume = Volume.create(box.node())
    only_ashlar(volume, "has no limits for users")
    enable_with_user_limits(volume, count, name_bytes)
    return volume


@timeout(400)
def test_a_pool_with_a_configuration_of_20_mib_accepts_a_node(box):
    volume = _volume_with_limits(box, 320, name_bytes=64 << 10)
    other = box.node()
    assert "success" in probe(volume.node, other).stdout
    files = [node.state / "vols/vol/quota.json" for node in (volume.node, other)]
    assert files[1].stat().st_size > 20 * MIB
    other.gluster("volume", "set", "vol", "user.owner", "anna")
    wait_for("the change on the first node", lambda: "anna" in volume.node.gluster("volume", "info", "vol").stdout)
    assert filecmp.cmp(*files, shallow=False)


@timeout(240)
def test_a_large_catalog_survives_a_restart_and_reaches_a_new_node(box):
    volume = _volume_with_limits(box, 100)
    names = [f"s{number}" for number in range(4)]
    for name in names:
        snapshots.take(volume, name)
    assert len(os.listdir(volume.node.state / "pool/snapshots")) == len(names)
    volume.node.kill_glusterd()
    volume.node.start_glusterd()
    other = box.node()
    probe(volume.node, other)
    assert snapshots.names(other) == names
    snapshots.snapshot(other, "activate", "s2")
    snapshots.snapshot(other, "clone", "copy", "s2")
    assert (other.state / "vols/copy/quota.json").read_text().count("user:") == 100


@timeout(240)
def test_a_new_limit_is_sent_alone_and_enforced_at_once(box):
    volume = _volume_with_limits(box, 3000)
    other = box.node()
    probe(volume.node, other)
    mount = volume.node.mount(volume.node, "vol")
    (mount / "q").mkdir()
    other.gluster("volume", "quota", "vol", "limit-usage", "/q", "100MB")
    before = sent_bytes(other)
    other.gluster("volume", "quota", "vol", "limit-usage", "/q", "1MB")
    assert sent_bytes(other) - before < 3000 * 20
    assert fill(mount / "q/file", 4 * MIB) <= MIB
    other.gluster("volume", "quota", "vol", "remove", "/q")
    (mount / "q/more").write_bytes(bytes(2 * MIB))


@timeout(240)
def test_quota_and_health_open_few_connections(box):
    nodes = make_pool(box, 5)
    volume = PoolVolume.across(nodes)
    only_ashlar(volume, "has no health")
    mount = box.node(glusterd=False).mount(nodes[0], "vol")
    quota(volume, "enable")
    quota(volume, "limit-usage", "/", "100MB")
    before = opened_connections(*nodes)
    for number in range(10):
        (mount / f"f{number}").write_bytes(bytes(MIB))
    # Only the periodic exchange tells a brick what the others hold.
    wait_for("the usage of all bricks", lambda: shutil.disk_usage(mount.path).free <= 90 * MIB)
    assert used(volume, "/") == 10 * MIB
    assert opened_connections(*nodes) == before
    nodes[0].gluster("health", check=False)
    assert 0 < opened_connections(*nodes) - before <= 5 * len(nodes)


@timeout(240)
def test_questions_get_past_a_node_that_hangs_or_restarts(box):
    first, second = nodes = make_pool(box, 2)
    volume = PoolVolume.across(nodes)
    only_ashlar(volume, "waits for minutes")
    assert volume.online() == 2
    os.kill(second.glusterd_pid(), signal.SIGSTOP)
    try:
        # The usual limit for a reply is a minute.
        first.gluster("volume", "status", "vol", check=False, timeout_s=45)
    finally:
        os.kill(second.glusterd_pid(), signal.SIGCONT)
    wait_for("both bricks", lambda: volume.online() == 2)
    second.kill_glusterd(signal.SIGTERM)
    second.start_glusterd()
    wait_for("the peer", lambda: connected(first) == 1)
    wait_for("both bricks", lambda: volume.online() == 2)


def test_a_change_of_one_volume_makes_no_client_of_another_fetch_its_volfile(box):
    node, client = box.node(), box.node(glusterd=False)
    mounted, other = Volume.create(node), Volume.create(node, "other")
    only_ashlar(mounted, "notifies all clients")
    client.mount(node, "vol")

    def received_bytes():
        return int(re.search(r"bytes_received:(\d+)", client.run(["ss", "-tin", "dport", "=", ":24007"]).stdout)[1])

    volfile_bytes = received_bytes()
    for number in range(5):
        other.set("user.number", str(number))
    assert received_bytes() < 1.5 * volfile_bytes
    mounted.set("performance.write-behind", "off")
    wait_for("the new volfile", lambda: received_bytes() > 1.5 * volfile_bytes)
