"""gluster doctor finds what is wrong, and nothing where nothing is."""

import json
import shutil

from lib.case import timeout
from lib.certificates import Authority
from lib.disks import DiskVolume
from lib.pool import PoolVolume, kill_host, make_pool
from lib.shell import wait_for
from lib.volume import Volume


def doctor(node):
    """Exit status and {topic: [(state, text)]}."""
    ran = node.gluster("doctor", "--json", check=False, timeout_s=100)
    found = {}
    for one in json.loads(ran.stdout)["doctor"]["checks"]["check"]:
        found.setdefault(one["topic"], []).append((one["state"], one["text"]))
        assert one["state"] == "good" or one["remedy"], one
    return ran.returncode, found


def texts(node, topic, state="problem"):
    return " | ".join(text for found, text in doctor(node)[1].get(topic, []) if found == state)


@timeout(240)
def test_every_kind_of_trouble_is_named(box):
    nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes, "replica", "3", kind="xfs")
    wait_for("the bricks", lambda: volume.online() == 3)
    wait_for("nothing to complain about", lambda: doctor(nodes[0])[0] == 0)
    topics = doctor(nodes[0])[1]
    assert set(topics) == {
        "bricks", "attributes", "heals", "space", "peers", "clocks", "names", "ports", "certificates", "access"
    }, topics  # fmt: skip
    assert "All is well." in nodes[0].gluster("doctor").stdout

    # A brick that died, and a disk that is not mounted.
    pid = nodes[0].pids("glusterfsd")[0]
    nodes[0].run(["kill", "-9", pid])
    wait_for("the loss", lambda: "does not run" in texts(nodes[0], "bricks"))
    aside = volume.bricks[0].with_name("aside")
    volume.bricks[0].rename(aside)
    volume.bricks[0].mkdir()
    assert "volume-id" in texts(nodes[0], "bricks"), doctor(nodes[0])
    assert doctor(nodes[0])[0] == 1
    shutil.rmtree(volume.bricks[0])
    aside.rename(volume.bricks[0])
    nodes[0].gluster("volume", "start", "vol", "force")

    # A firewall, here and there. REJECT answers at once.
    port = nodes[1].gluster("volume", "status", "vol", "--json").stdout
    port = next(n["port"] for n in json.loads(port)["volStatus"]["volumes"]["volume"][0]["node"] if n["hostname"] == nodes[1].address)
    nodes[1].run(["ip", "route", "add", "blackhole", f"{nodes[0].address}/32", "table", "7"])
    nodes[1].run(["ip", "rule", "add", "sport", port, "table", "7"])
    assert f"{nodes[1].address}:{port}" in texts(nodes[0], "ports"), doctor(nodes[0])
    assert "does not reach a brick of this node" in texts(nodes[1], "ports"), doctor(nodes[1])
    nodes[1].run(["ip", "rule", "del", "sport", port, "table", "7"])

    key = nodes[0].state / "pool" / "node.key"
    key.chmod(0o644)
    assert "others than root can read" in texts(nodes[0], "certificates")
    key.chmod(0o600)
    kill_host(nodes[2])
    wait_for("the peer's loss", lambda: f"{nodes[2].address} is not connected" in texts(nodes[0], "peers"))


def test_certificates_in_other_places_are_checked_too(box):
    node, authority, folder = box.node(), Authority(box), box.local("certificates")
    volume = Volume.create(node)
    for option in ("s3.tls-certificate", "ssl.own-cert", "ssl.ca-list"):
        path = folder / option
        path.write_text(authority.issue("server", ends_s=86400)[0])
        volume.set(option, str(path))
        assert f"{path} expires in" in texts(node, "certificates", "warning")
        path.write_text(authority.issue("server")[0])
    assert not texts(node, "certificates", "warning")
    authority.equip(node, ends_s=-60)
    assert "/usr/lib/ssl/glusterfs.pem has expired" in texts(node, "certificates")


def test_names_that_lead_astray(box):
    one, two = make_pool(box, 2)
    hosts = one.sandbox.scratch / "hosts"
    hosts.write_text(f"127.0.0.1 localhost\n{one.address} one\n{two.address} two\n")
    for node in (one, two):
        node.run(["mount", "--bind", hosts, "/etc/hosts"])
    store = box.new_store(kind="dir")
    one.gluster("volume", "create", "v", f"one:{store}/a", f"two:{store}/b", "force")
    assert "names" in doctor(one)[1] and not texts(one, "names") and not texts(one, "names", "warning")
    hosts.write_text(f"127.0.0.1 localhost two\n{one.address} one\n")
    assert "two is another node, but leads to this one" in texts(one, "names")
    hosts.write_text(f"127.0.0.1 localhost\n{one.address} one\n")
    assert "two has no address" in texts(one, "names")


def test_a_daemon_that_is_down(box):
    node = box.node()
    node.kill_glusterd()
    ran = node.gluster("doctor", check=False)
    assert ran.returncode == 1 and "glusterd does not answer" in ran.stdout, ran
    assert "systemctl start glusterd" in ran.stdout
    status, found = doctor(node)
    assert status == 1 and list(found) == ["daemon"]


def test_ext4_without_a_journal_is_named(box):
    node = box.node()
    sound = DiskVolume.on_disks(node, "single", "ext4", name="sound")
    fragile = DiskVolume.on_disks(node, "single", "ext4-no-journal", name="fragile")
    found = texts(node, "durability", "warning")
    assert fragile.brick_name() in found and sound.brick_name() not in found, found
