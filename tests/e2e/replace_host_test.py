"""A reinstalled host returns under its old name and address, and hosts consent to probes by address."""

import shutil

from lib.case import Skipped, timeout
from lib.pool import PoolVolume, connected, kill_host, make_pool, probe
from lib.shell import wait_for

FILES = {f"d/{number}": f"{number} " * 3000 for number in range(12)}


def refusal(node, *words):
    ran = node.gluster(*words, check=False)
    assert ran.returncode != 0, ran
    return ran.stderr


def uuid_of(node):
    return node.gluster("system", "uuid", "get").stdout.split()[-1]


def wipe(node, *bricks):
    """Leaves the host as a new installation does, without a running glusterd."""
    kill_host(node)
    wait_for("the host's end", lambda: not any(node.pids(name) for name in ("glusterd", "glusterfsd", "glusterfs")))
    node.run(["sh", "-c", "rm -r /var/lib/glusterd/* /run/gluster"])
    for brick in bricks:
        shutil.rmtree(brick)


def replace(node, host):
    """Runs `peer replace` and the commands that it prints. Returns how many there were."""
    token = host.gluster("peer", "accept").stdout.split()[-1]
    lines = node.gluster("peer", "replace", host.address, "token", token).stdout.splitlines()
    assert token not in (node.logs / "cmd_history.log").read_text()
    commands = [line.split()[1:] for line in lines if line.startswith("gluster ")]
    for words in commands:
        node.gluster(*words)
    return len(commands)


def fill(volume):
    mount = volume.node.mount(volume.node, volume.name)
    (mount / "d").mkdir()
    for name, text in FILES.items():
        (mount / name).write_text(text)
    mount.unmount()


def is_healed(volume):
    out = volume.node.gluster("volume", "heal", volume.name, "info", check=False).stdout
    return out.count("Number of entries: 0") == len(volume.bricks)


@timeout(400)
def test_one_procedure_serves_every_volume_type(box):
    nodes = make_pool(box, 3)
    first, lost = nodes[0], nodes[1]
    redundant = [
        PoolVolume.across(nodes, "replica", "3", name="copies"),
        PoolVolume.across(nodes, "replica", "3", "arbiter", "1", name="arbitrated"),
        PoolVolume.across(nodes, "disperse", "3", name="coded"),
        PoolVolume.across([*nodes, nodes[0]], "stripe", "2", "replica", "2", name="striped"),
    ]
    survivor = PoolVolume.across(nodes, name="survivor")
    spread = PoolVolume.across(nodes, name="spread")
    for volume in (*redundant, survivor, spread):
        fill(volume)
    redundant[0].stop()
    gone = {f"d/{path.name}" for path in (spread.bricks[1] / "d").iterdir()}
    assert "is connected" in refusal(first, "peer", "replace", lost.address)
    uuid = uuid_of(lost)
    wipe(lost, *(volume.bricks[1] for volume in (*redundant, spread)))
    lost.start_glusterd()
    wait_for("the loss", lambda: connected(first) == 1)

    advice = f"gluster peer replace {lost.address} token"
    brick = f"{lost.address}:{spread.bricks[1]}"
    assert advice in first.gluster("doctor", check=False).stdout
    assert advice in refusal(first, "peer", "probe", lost.address)
    assert advice in refusal(first, "volume", "reset-brick", "spread", brick, brick, "commit")
    # An address is not enough to take the place of a member.
    lost.gluster("peer", "accept", first.address)
    assert "has not agreed" in refusal(first, "peer", "replace", lost.address)
    assert first.gluster("peer", "status").stdout.count(uuid) == 1

    assert replace(first, lost) == len(redundant) + 2
    assert uuid_of(lost) == uuid
    wait_for("the pool", lambda: all(connected(node) == 2 for node in nodes))
    first.gluster("volume", "rebalance", "spread", "fix-layout", "start")
    wait_for("the directories", lambda: (spread.bricks[1] / "d").exists())
    for volume in redundant:
        first.gluster("volume", "heal", volume.name)
    for volume in redundant:
        new = volume.bricks[1]
        wait_for(f"the files in {new}", lambda b=new: len(list(b.glob("d/*"))) == len(FILES), timeout_s=90)
        wait_for(f"the heal of {volume.name}", lambda v=volume: is_healed(v), timeout_s=90, poll_s=1)
    for volume in (*redundant, survivor, spread):
        if volume in redundant:
            volume.kill_brick(index=0)  # so that reads need the new brick
        mount = lost.mount(lost, volume.name)
        for name in set(FILES) - (gone if volume is spread else set()):
            assert (mount / name).read_text() == FILES[name], (volume.name, name)
        mount.unmount()


@timeout(240)
def test_the_procedure_of_glusterfs_leads_to_ours_in_a_pool_of_two(box):
    first, lost = nodes = make_pool(box, 2)
    volume = PoolVolume.across(nodes, "replica", "2")
    fill(volume)
    saved = box.local("saved")
    shutil.copy(lost.state / "glusterd.info", saved)
    shutil.copytree(lost.state / "peers", saved / "peers")
    wipe(lost, volume.bricks[1])
    shutil.copytree(saved, lost.state, dirs_exist_ok=True)
    lost.start_glusterd()
    wait_for("the loss", lambda: connected(first) == 0)

    advice = f"gluster peer replace {lost.address} token"
    assert advice in refusal(lost, "peer", "probe", first.address)
    assert "gluster peer replace" in lost.gluster("doctor", check=False).stdout
    old = f"{lost.address}:{volume.bricks[1]}"
    assert advice in refusal(first, "volume", "replace-brick", "vol", old, old + "2", "commit", "force")
    token = lost.gluster("peer", "accept").stdout.split()[-1]
    wait_for("the majority's loss", lambda: "no majority" in first.gluster("doctor", check=False).stdout, poll_s=1)
    assert "gluster peer recover" in refusal(first, "peer", "replace", lost.address, "token", token)

    first.gluster("peer", "recover", lost.address)
    assert "gluster peer probe" in refusal(first, "peer", "replace", "10.98.0.77")
    assert replace(first, lost) == 1
    for name, text in FILES.items():
        wait_for(name, lambda n=name, t=text: (volume.bricks[1] / n).read_text() == t, timeout_s=60)


@timeout(120)
def test_consent_by_address_is_for_one_probe_by_root_on_that_host(box):
    first, new, other = (box.node() for _ in range(3))
    refused = refusal(first, "peer", "probe", new.address)
    for way in (f"gluster peer accept {first.address}", "token TOKEN", "Ansible", "/var/lib/glusterd/pool/token"):
        assert way in refused, refused
    assert "is this node" in refusal(new, "peer", "accept", new.address)
    new.gluster("peer", "accept", first.address)
    assert "has not agreed" in refusal(other, "peer", "probe", new.address)

    # A node that has credentials never falls back on an address. Its probe comes from an ordinary
    # port, as that of an unprivileged user would.
    token = first.state / "pool" / "token"
    token.touch(0o600)
    token.write_text("0123456789abcdef0123")
    assert "privileged port" in refusal(first, "peer", "probe", new.address)
    token.unlink()

    first.gluster("peer", "probe", new.address)
    assert connected(first) == 1
    first.gluster("peer", "detach", new.address)
    wait_for("two nodes alone", lambda: "Number of Peers: 0" in new.gluster("peer", "status").stdout)
    assert "has not agreed" in refusal(first, "peer", "probe", new.address)


@timeout(120)
def test_a_brick_that_lands_on_the_root_file_system_is_noticed(box):
    first, second = box.node(), box.node()
    probe(first, second)
    disk = box.local("disk")
    second.run(["mount", "-t", "tmpfs", "tmpfs", disk])
    on_root = second.run(["stat", "-c", "%d", "/", disk.parent]).stdout.split()
    if on_root[0] != on_root[1]:
        raise Skipped("the scratch directory is not on the root file system")
    kept, brick = f"{first.address}:{box.local('kept')}/b", f"{second.address}:{disk}/b"
    first.gluster("volume", "create", "v", "replica", "2", kept, brick, "force")
    first.gluster("volume", "start", "v")
    first.gluster("volume", "reset-brick", "v", brick, "start")
    second.run(["umount", disk])
    assert "root partition" in refusal(first, "volume", "reset-brick", "v", brick, brick, "commit")
    assert not (disk / "b").exists()
    done = first.gluster("volume", "replace-brick", "v", brick, brick + "2", "commit", "force")
    assert "is on the root file system" in done.stderr, done
