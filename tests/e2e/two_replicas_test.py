"""Replica 2 with the default quorum (docs/guide/two-replicas.md). The simulator covers the races."""

import errno
import os
import shutil
import signal
import time

from lib.case import timeout
from lib.disks import DiskVolume
from lib.lagging import cut_off, link_cut, suspended
from lib.ok_to_stop import obstacles, wait_until_ok
from lib.pool import kill_host, make_pool, probe
from lib.shell import wait_for
from lib.volume import Volume

PING_TIMEOUT_S = 4


class Pair:
    """Two servers, and a client that has stored a file."""

    def __init__(self, box, options=(), sets=1, nodes=2):
        self.pool = make_pool(box, nodes)
        self.nodes = self.pool[:2]
        self.bricks = [Volume(node, "vol", box.new_store(kind="dir") / "brick") for node in self.nodes * sets]
        self.volume = self.bricks[0]
        names = map(Volume.brick_name, self.bricks)
        self.created = self.gluster("volume", "create", "vol", "replica", "2", *names, "force")
        for key, value in options:
            self.volume.set(key, value)
        self.gluster("volume", "start", "vol")
        self.client = box.node(glusterd=False)
        self.mount = self.client.mount(self.nodes[0], "vol", "attribute-timeout=0,entry-timeout=0")
        self.await_both()
        self.store("old")

    def gluster(self, *words, **options):
        return self.nodes[0].gluster(*words, **options)

    def heal_info(self):
        return self.gluster("volume", "heal", "vol", "info")

    def await_both(self):
        self.volume.wait_for_bricks(self.mount, len(self.bricks))
        wait_for("current bricks", lambda: self.heal_info().stdout.count("Number of entries: 0") == len(self.bricks),
                 timeout_s=60, poll_s=0.3)

    def start_only(self, index):
        """Starts one brick. The other one cannot start while its directory is missing."""
        other = self.bricks[1 - index].brick
        other.rename(other.with_name("away"))
        self.gluster("volume", "start", "vol", "force", check=False)
        wait_for("the brick", self.bricks[index].is_brick_up)
        other.with_name("away").rename(other)
        self.await_connection(index)

    def await_connection(self, index):
        """The directory .meta cannot show this, because a waiting brick does not serve the root either."""
        command = ["ss", "-Htn", "state", "established", "dst", self.nodes[index].address, "dport", "gt", ":24008"]
        wait_for("the client's connection", lambda: self.client.run(command).stdout.strip())
        time.sleep(1)

    def start_both(self):
        self.gluster("volume", "start", "vol", "force")
        self.await_both()

    def store(self, text, name="file"):
        with open(self.mount / name, "w") as file:
            file.write(text)
            file.flush()
            os.fsync(file.fileno())

    def read(self):
        """Returns the file's text, or the error number."""
        try:
            return (self.mount / "file").read_text()
        except OSError as error:
            return error.errno

    def marks(self):
        """Returns the words of each brick's mark. The first is its role, and the last its witness."""
        return [(brick.brick / ".glusterfs/unlink/ashlar-lead").read_text().split() for brick in self.bricks]

    def await_witness(self, node):
        wait_for("the witness", lambda: all((mark[0], mark[-1]) == ("current", node.address) for mark in self.marks())
                 and list((node.state / "pool/votes").glob("*")), timeout_s=60, poll_s=0.3)

    def force_second_server(self):
        for brick in self.bricks[1::2]:
            self.nodes[1].gluster("volume", "heal", "vol", "force-lead", brick.brick_name())

    def outdate_second_brick(self):
        self.bricks[1].kill_brick()
        self.store("new")
        self.bricks[0].kill_brick()
        self.start_only(1)


@timeout(200)
def test_an_outdated_brick_waits_and_says_how_to_end_the_wait(box):
    pair = Pair(box)
    pair.outdate_second_brick()
    assert pair.read() == errno.ENOTCONN
    command = f"gluster volume heal vol force-lead {pair.bricks[1].brick_name()}"
    info = pair.heal_info()
    assert "Number of entries: 0" not in info.stdout and command in info.stderr, info
    wait_for("the problem", lambda: command in " ".join(pair.gluster("health", check=False).stdout.split()), poll_s=0.5)
    logs = "".join(path.read_text() for path in pair.client.file("/var/log/glusterfs").glob("*.log"))
    assert f"force-lead {pair.bricks[1].brick_name()}" in logs, logs
    pair.start_both()
    pair.bricks[0].kill_brick()
    assert pair.read() == "new"


@timeout(200)
def test_a_mount_of_a_waiting_brick_succeeds_and_works_once_the_other_is_back(box):
    pair = Pair(box)
    (pair.mount / "last").mkdir()  # the brick dies before it has stored the outcome of this change
    pair.outdate_second_brick()
    pair.mount.unmount()
    pair.mount = pair.client.mount(pair.nodes[1], "vol")
    assert pair.read() == errno.ENOTCONN
    assert "force-lead" in pair.heal_info().stderr
    pair.start_both()
    assert pair.read() == "new" and (pair.mount / "last").is_dir()


@timeout(200)
def test_the_survivor_serves_alone_after_its_own_restart(box):
    pair = Pair(box)
    for lost, signum in ((0, signal.SIGTERM), (1, signal.SIGKILL)):
        survivor = pair.bricks[1 - lost]
        pair.bricks[lost].kill_brick(signum)
        wait_for("the lead", lambda survivor=survivor: "leading" in
                 (survivor.brick / ".glusterfs/unlink/ashlar-lead").read_text())
        survivor.kill_brick()
        pair.start_only(1 - lost)
        pair.store(f"without {lost}")
        pair.start_both()
        assert (pair.bricks[lost].brick / "file").read_text() == f"without {lost}"


@timeout(200)
def test_a_forced_lead_needs_no_majority_and_a_split_brain_keeps_no_brick_waiting(box):
    pair = Pair(box)
    force = ("volume", "heal", "vol", "force-lead", pair.bricks[1].brick_name())
    assert "is running" in pair.gluster(*force, check=False).stderr
    assert "not a brick" in pair.gluster(*force[:-1], "nowhere:/brick", check=False).stderr
    pair.outdate_second_brick()
    pair.nodes[0].kill_glusterd()
    pair.nodes[1].gluster(*force)
    assert pair.read() == "old"
    pair.store("forced")
    pair.store("other", "other")
    pair.nodes[0].start_glusterd()
    wait_for("the pool", lambda: pair.gluster("volume", "start", "vol", "force", check=False).returncode == 0)
    pair.volume.wait_for_bricks(pair.mount, 2)
    wait_for("the split brain", lambda: pair.heal_info().stdout.count("/file - Is in split-brain") == 2, poll_s=0.3)
    wait_for("the end of the wait", lambda: pair.heal_info().stdout.count("Number of entries: 1") == 2, poll_s=0.3)
    assert [mark[0] for mark in pair.marks()] == ["current"] * 2
    assert [(brick.brick / "file").read_text() for brick in pair.bricks] == ["new", "forced"]
    pair.bricks[1].kill_brick()
    assert (pair.mount / "other").read_text() == "other"


@timeout(200)
def test_a_leader_that_has_lost_power_says_how_to_end_the_wait(box):
    node = box.node()
    volume = DiskVolume.on_disks(node, "replica2")
    mount = node.mount(node, "vol", "attribute-timeout=0,entry-timeout=0")
    (mount / "file").write_text("content")
    volume.wait_until_healed()
    volume.sync()
    volume.lose_power(1)
    wait_for("the lead", lambda: "leading" in (volume.bricks[0] / ".glusterfs/unlink/ashlar-lead").read_text())
    assert (mount / "file").read_text() == "content"
    volume.lose_power(0)
    volume.restore_power(0)
    command = f"gluster volume heal vol force-lead {volume.brick_name(0)}"
    wait_for("the problem", lambda: command in " ".join(node.gluster("health", check=False).stdout.split()), poll_s=0.5)
    assert command in node.gluster("volume", "heal", "vol", "info").stderr
    assert node.run(["cat", mount / "file"], check=False).returncode != 0
    logs = "".join(path.read_text() for path in node.file("/var/log/glusterfs").glob("*.log"))
    assert f"force-lead {volume.brick_name(0)}" in logs, logs
    node.gluster(*command.split()[1:])
    wait_for("the file", lambda: node.run(["cat", mount / "file"], check=False).stdout == "content")
    assert "force-lead" not in node.gluster("volume", "heal", "vol", "info").stderr


@timeout(200)
def test_a_replaced_brick_ends_the_wait(box):
    pair = Pair(box)
    pair.outdate_second_brick()
    old = pair.bricks[0].brick_name()
    shutil.rmtree(pair.bricks[0].brick)
    pair.bricks[0] = pair.volume = Volume(pair.nodes[0], "vol", box.new_store(kind="dir") / "brick")
    pair.gluster("volume", "replace-brick", "vol", old, pair.volume.brick_name(), "commit", "force", "accept-loss")
    pair.await_both()
    pair.bricks[1].kill_brick()
    wait_for("the file", lambda: pair.read() == "old")


@timeout(200)
def test_with_a_third_node_the_loss_of_either_server_pauses_calls_briefly(box):
    pair = Pair(box, nodes=3)
    assert "witness" not in pair.created.stdout + pair.created.stderr + pair.gluster("health", check=False).stdout
    for lost in (0, 1):
        pair.await_witness(pair.pool[2])
        with cut_off(pair.nodes[lost]):
            began = time.monotonic()
            pair.store(f"without {lost}")
            assert time.monotonic() - began < 10
        pair.await_both()
        assert (pair.bricks[lost].brick / "file").read_text() == f"without {lost}"


@timeout(200)
def test_with_two_nodes_the_volume_waits_only_if_the_named_server_loses_power(box):
    pair = Pair(box, [("network.ping-timeout", str(PING_TIMEOUT_S))])
    limit = f"Volume vol waits if {pair.nodes[0].address} loses power"
    assert limit in pair.created.stdout + pair.created.stderr, pair.created
    assert limit in pair.gluster("health", check=False).stdout
    pair.await_witness(pair.nodes[0])
    kill_host(pair.nodes[0])
    assert pair.read() == errno.ENOTCONN
    pair.nodes[0].start_glusterd()
    pair.await_both()
    pair.await_witness(pair.nodes[0])
    pair.nodes[0].kill_glusterd()
    pair.bricks[0].kill_brick(signal.SIGTERM)  # a shutdown needs no witness
    pair.store("after a shutdown")
    pair.nodes[0].start_glusterd()
    pair.await_both()
    kill_host(pair.nodes[1])
    assert pair.read() == "after a shutdown"


@timeout(200)
def test_a_firewall_that_rejects_the_bricks_lets_only_one_go_on(box):
    pair = Pair(box, nodes=3)
    pair.await_witness(pair.pool[2])
    mounts = [node.mount(node, "vol") for node in pair.nodes]

    def set_rules(action):
        for node, other in (pair.nodes, pair.nodes[::-1]):
            node.run(["iptables-legacy", action, "INPUT", "-s", other.address, "-p", "tcp", "-j", "REJECT",
                      "--reject-with", "tcp-reset"])

    set_rules("-A")
    stored = [str(number) for number, (node, mount) in enumerate(zip(pair.nodes, mounts))
              if node.run(["sh", "-c", f"echo {number} >{mount.path}/file && sync {mount.path}/file"], check=False,
                          timeout_s=60).returncode == 0]
    assert len(stored) == 1
    set_rules("-D")
    pair.await_both()
    assert pair.read().split() == stored


@timeout(200)
def test_the_witness_moves_to_a_new_node_and_away_from_a_dead_one(box):
    pair = Pair(box)
    third = box.node()
    probe(pair.nodes[0], third)
    pair.await_witness(third)
    kill_host(third)
    pair.await_witness(pair.nodes[0])
    kill_host(pair.nodes[1])
    pair.store("new")
    assert pair.marks()[0][0] == "leading"


@timeout(200)
def test_a_brick_that_was_paused_waits(box):
    pair = Pair(box, [("network.ping-timeout", str(PING_TIMEOUT_S))])
    with suspended(pair.bricks[1].brick_pid()):
        pair.store("new")
        pair.bricks[0].kill_brick()
    pair.await_connection(1)
    time.sleep(PING_TIMEOUT_S + 1)
    assert pair.read() == errno.ENOTCONN


@timeout(200)
def test_a_brick_that_was_cut_off_waits_although_its_partner_is_dead(box):
    pair = Pair(box, [("network.ping-timeout", str(PING_TIMEOUT_S))])
    with cut_off(pair.nodes[1]):
        pair.store("new")
        pair.mount.unmount()
        pair.bricks[0].kill_brick()
    pair.mount = pair.client.mount(pair.nodes[1], "vol")
    assert pair.read() == errno.ENOTCONN
    wait_for("the pool", lambda: pair.gluster("volume", "start", "vol", "force", check=False).returncode == 0)
    pair.await_both()
    assert pair.read() == "new"


@timeout(200)
def test_heal_keeps_what_one_leader_has_changed_and_the_other_has_removed(box):
    pair = Pair(box, [("network.ping-timeout", str(PING_TIMEOUT_S))])
    changed = ["saves/replaced", "removals/file", "removals/tree/below/file", "moves/tree/file"]
    for name in changed + ["removals/unchanged", "removals/unchanged-tree/file", "removals/filled/file"]:
        (pair.mount / name).parent.mkdir(parents=True, exist_ok=True)
        pair.store("old", name)
    pair.await_both()
    with cut_off(pair.nodes[1]):
        for name in changed + ["removals/filled/added"]:
            pair.store("first", name)
        pair.mount.unmount()
        pair.bricks[0].kill_brick()
        pair.force_second_server()
    mount = pair.mount = pair.client.mount(pair.nodes[1], "vol", "attribute-timeout=0,entry-timeout=0")
    pair.store("second", "saves/temporary")
    (mount / "saves/temporary").rename(mount / "saves/replaced")
    (mount / "moves/tree/file").rename(mount / "moves/file")
    (mount / "moves/tree").rmdir()
    for name in ("file", "unchanged"):
        (mount / "removals" / name).unlink()
    for name in ("tree", "unchanged-tree", "filled"):
        shutil.rmtree(mount / "removals" / name)
    wait_for("the pool", lambda: pair.gluster("volume", "start", "vol", "force", check=False).returncode == 0)
    pair.volume.wait_for_bricks(mount, 2)
    wait_for("the split brain", lambda: "/saves - Is in split-brain" in pair.heal_info().stdout,
             timeout_s=60, poll_s=0.3)
    assert [(brick.brick / "saves/replaced").read_text() for brick in pair.bricks] == ["first", "second"]
    pair.gluster("volume", "heal", "vol", "split-brain", "source-brick", pair.bricks[0].brick_name(), "/saves/replaced")
    pair.gluster("volume", "heal", "vol")
    pair.await_both()
    for root in (mount, pair.bricks[0].brick, pair.bricks[1].brick):
        assert sorted(os.listdir(root / "removals")) == ["file", "filled", "tree"]
        assert os.listdir(root / "moves") == ["file"]
        for name in changed[:3] + ["removals/filled/added", "moves/file"]:
            assert (root / name).read_text() == "first", name


@timeout(200)
def test_a_file_that_comes_back_is_found_although_its_linkto_file_is_gone(box):
    pair = Pair(box, [("network.ping-timeout", str(PING_TIMEOUT_S))], sets=2)
    names = [f"saved/{number}" for number in range(12)] + [f"trees/{number}/below/file" for number in range(6)]
    for name in names:
        (pair.mount / name).parent.mkdir(parents=True, exist_ok=True)
        pair.store("old", name + "-new")
        (pair.mount / (name + "-new")).rename(pair.mount / name)
    assert any(path.stat().st_size == 0 for path in pair.volume.brick.glob("saved/*")), "no linkto file"
    pair.await_both()
    with cut_off(pair.nodes[1]):
        for name in names:
            pair.store("changed", name)
        pair.mount.unmount()
        for brick in pair.bricks[::2]:
            brick.kill_brick()
        pair.force_second_server()
    mount = pair.mount = pair.client.mount(pair.nodes[1], "vol")
    for name in names[:12]:
        (mount / name).unlink()
    for tree in (mount / "trees").iterdir():
        shutil.rmtree(tree)
    wait_for("the pool", lambda: pair.gluster("volume", "start", "vol", "force", check=False).returncode == 0)
    pair.await_both()
    time.sleep(2)  # the caches of directories expire
    for root in (mount, pair.client.mount(pair.nodes[0], "vol")):
        assert [name for name in names if not (root / name).exists()] == []
        assert {(root / name).read_text() for name in names} == {"changed"}


@timeout(200)
def test_sharded_files_can_grow_after_a_client_has_died_with_a_brick(box):
    pair = Pair(box, [("features.shard", "on"), ("features.shard-block-size", "4MB")], sets=2)
    (pair.mount / "large").write_bytes(bytes(5 << 20))
    pair.await_both()
    for brick in pair.bricks[::2]:
        brick.kill_brick()
    for brick in pair.bricks[1::2]:  # as an interrupted removal of a shard leaves it
        os.setxattr(brick.brick / ".shard", "trusted.afr.dirty", (1).to_bytes(12, "big"))
    for number in range(4):
        (pair.mount / str(number)).touch()
        os.truncate(pair.mount / str(number), 100 << 20)
        assert (pair.mount / str(number)).stat().st_size == 100 << 20


@timeout(200)
def test_a_client_that_misses_one_brick_keeps_that_brick_waiting(box):
    pair = Pair(box, [("network.ping-timeout", str(PING_TIMEOUT_S))])
    with link_cut(pair.client, pair.nodes[1]):
        wait_for("the lost connection", lambda: not (pair.mount / "absent").exists())
        pair.volume.wait_for_bricks(pair.mount, 1)
        assert pair.read() == "old"
        assert ("heal-pending", "vol") in obstacles(pair.nodes[0], pair.nodes[0])
        wait_for("the problem", lambda: "[brick-waiting]" in pair.gluster("health", check=False).stdout, poll_s=0.5)
    wait_until_ok(pair.nodes[0], pair.nodes[0])


@timeout(200)
def test_the_quorum_type_none_lets_an_outdated_brick_serve(box):
    pair = Pair(box)
    pair.outdate_second_brick()
    pair.volume.set("cluster.quorum-type", "none")
    wait_for("the old file", lambda: pair.read() == "old")
    wait_for("the mark's removal", lambda: not (pair.bricks[1].brick / ".glusterfs/unlink/ashlar-lead").exists())
