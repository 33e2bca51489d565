"""`gluster peer ok-to-stop` (docs/guide/rebooting.md). `tools/bench --costs --rows rolling` relies on it under load."""

import os
import signal
import subprocess
import time
from xml.etree import ElementTree

from lib.case import timeout
from lib.disks import LoopDisk
from lib.lagging import frozen, link_cut
from lib.ok_to_stop import obstacles, verdict, wait_until_ok
from lib.pool import PoolVolume, kill_host, make_pool, set_link
from lib.s3 import Gateway
from lib.shell import wait_for
from lib.volume import Volume

FORMS = {"copies": ("replica", "3"), "arbitrated": ("replica", "3", "arbiter", "1"), "coded": ("disperse", "3")}
WRITER = """
import os, sys
fd = os.open(sys.argv[1] + "/busy", os.O_WRONLY | os.O_CREAT)
for number in range(1 << 60):
    os.pwrite(fd, bytes(4096), number % 100 * 4096)
    os.fsync(fd)
    open(f"{sys.argv[1]}/new{number}", "w").close()
    if number >= 5:
        os.unlink(f"{sys.argv[1]}/new{number - 5}")
"""
HOLDER = """
import fcntl, os, sys
fd = os.open(sys.argv[1], os.O_WRONLY | os.O_CREAT)
fcntl.lockf(fd, fcntl.LOCK_EX)
os.fsync(fd)
print("locked", flush=True)
sys.stdin.read()
"""


def await_obstacles(asked, node, wanted):
    try:
        wait_for("the obstacles", lambda: obstacles(asked, node) == wanted, timeout_s=60, poll_s=0.3)
    except AssertionError as error:
        raise AssertionError(f"{wanted} are not those of {verdict(asked, node)}") from error


def kill_brick(volume, index):
    Volume(volume.nodes[index], volume.name, volume.bricks[index]).kill_brick()


def test_the_forms_of_the_command_on_a_single_node(box):
    node = box.node()
    volume = Volume.create(node, start=False)
    for name in ("localhost", node.address):
        assert node.gluster("peer", "ok-to-stop", name).stdout.endswith(" can be stopped\n")
    volume.start()
    # Waiting cannot help, so the command does not wait.
    refused = node.gluster("peer", "ok-to-stop", "localhost", "wait", "1h", check=False)
    assert refused.returncode == 1 and volume.brick_name() in refused.stdout, refused
    assert "no-redundancy: " in refused.stdout and "gluster volume stop vol" in refused.stdout
    as_xml = node.gluster("peer", "ok-to-stop", "localhost", "--xml", check=False)
    assert as_xml.returncode == 1
    assert ElementTree.fromstring(as_xml.stdout).findtext("okToStop/obstacle/permanent") == "1"
    for words in (["10.98.0.99"], ["10.98.0.99", "--xml"], ["10.98.0.99", "wait", "1h", "--json"]):
        unknown = node.gluster("peer", "ok-to-stop", *words, check=False)
        assert unknown.returncode == 2 and "is not part of cluster" in unknown.stdout + unknown.stderr, unknown
    for words in ([], ["localhost", "wait"], ["localhost", "wait", "soon"]):
        wrong = node.gluster("peer", "ok-to-stop", *words, check=False)
        assert wrong.returncode == 2 and "Usage:" in wrong.stderr, wrong
    node.kill_glusterd()
    assert node.gluster("peer", "ok-to-stop", "localhost", "wait", "1", check=False).returncode == 2


@timeout(400)
def test_a_brick_must_be_back_and_healed_while_clients_keep_writing(box):
    first, second, third = nodes = make_pool(box, 3)
    volumes = [PoolVolume.across(nodes, *form, name=name) for name, form in FORMS.items()]
    first.gluster("volume", "set", "coded", "disperse.background-heals", "0")  # or the client heals the brick
    user = box.node(glusterd=False)
    mounts = [user.mount(first, volume.name) for volume in volumes]
    writers = [subprocess.Popen(["python3", "-c", WRITER, mount.path]) for mount in mounts]
    try:
        wait_for("the writers", lambda: all((mount / "busy").stat().st_size for mount in mounts))
        for node in nodes:
            wait_until_ok(third, node)
        for volume, mount in zip(volumes, mounts):
            first.gluster("volume", "heal", volume.name, "disable")
            kill_brick(volume, 1)
            volume.wait_for_bricks(mount, 2)
            with open(mount / "missed", "wb", buffering=0) as file:
                file.write(b"data")
                os.fsync(file.fileno())
        await_obstacles(first, first, {("brick-down", name) for name in FORMS})
        wait_until_ok(first, second)
        for volume in volumes:
            first.gluster("volume", "start", volume.name, "force")
        for node in (first, third):
            await_obstacles(second, node, {("heal-pending", name) for name in FORMS})
        assert "heal copies enable" in str(verdict(first, first, "wait", "1"))
        wait_until_ok(first, second)
        for volume in volumes:
            first.gluster("volume", "heal", volume.name, "enable")
        wait_until_ok(first, first)
        assert all((volume.bricks[1] / "missed").stat().st_size > 0 for volume in volumes)
        kill_host(first)
        assert all((mount / "missed").read_bytes() == b"data" for mount in mounts)
        wait_until_ok(second, first)
        assert [writer.poll() for writer in writers] == [None] * len(writers)
    finally:
        for writer in writers:
            writer.kill()
            writer.wait()


@timeout(300)
def test_each_client_must_have_reconnected_and_reopened_its_files(box):
    first, second, _ = nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes, "replica", "3")
    gateway = Gateway.enabled(volume)
    mount = box.node(glusterd=False).mount(first, volume.name)
    words = ["python3", "-c", HOLDER, mount / "locked"]
    holder = subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    assert holder.stdout.readline() == b"locked\n"
    for key, value in (("delay-gen.enable", "open"), ("delay-gen.delay-percentage", "100"),
                       ("delay-gen.delay-duration", "10000000"), ("debug.delay-gen", "posix")):
        volume.set(key, value)
    wait_until_ok(first, first)
    healer = int(next(first.file("/run/gluster/shd/vol").glob("*.pid")).read_text())
    paused = [mount.client_pid(), gateway.pid(first), healer]
    try:
        for pid in paused:
            os.kill(pid, signal.SIGSTOP)
        kill_brick(volume, 1)
        second.gluster("volume", "start", volume.name, "force")
        await_obstacles(second, nodes[2], {("client-not-connected", "vol")})
        text = verdict(second, nodes[2])["obstacle"][0]["text"]
        assert str(volume.bricks[1]) in text and all(f"pid {pid} on " in text for pid in paused), text
        wait_until_ok(second, second)
    finally:
        for pid in paused:
            os.kill(pid, signal.SIGCONT)
    await_obstacles(first, first, {("client-reopening", "vol")})
    wait_until_ok(first, first)
    restarted = Volume(second, volume.name, volume.bricks[1])
    assert "posixlk.posixlk[0](ACTIVE)" in restarted.statedump(restarted.brick_pid())
    holder.communicate()


@timeout(300)
def test_a_cut_link_and_a_hung_disk_are_noticed_on_an_idle_volume(box):
    first, _, third = nodes = make_pool(box, 3)
    volume = PoolVolume.across(nodes, "replica", "3", kind="ext4")
    user = box.node(glusterd=False)
    mount = user.mount(first, volume.name)
    wait_until_ok(first, first)
    with link_cut(user, third):
        assert obstacles(first, first) == {("client-not-connected", "vol")}
        assert f"pid {mount.client_pid()} on " in verdict(first, first)["obstacle"][0]["text"]
        wait_until_ok(first, third)
    wait_until_ok(first, first)
    with frozen(volume.bricks[2].parent):
        time.sleep(1)  # the brick trusts a successful probe for half a second
        assert str(volume.bricks[2]) in verdict(first, first)["obstacle"][0]["text"]
    wait_until_ok(first, first)


@timeout(300)
def test_a_brick_that_has_lost_power_must_be_verified(box):
    first, second, third = nodes = make_pool(box, 3)
    disk = LoopDisk(box, "xfs")
    bricks = [box.new_store(kind="dir") / "brick", disk.path / "brick", box.new_store(kind="dir") / "brick"]
    names = [f"{node.address}:{brick}" for node, brick in zip(nodes, bricks)]
    first.gluster("volume", "create", "vol", "replica", "3", *names, "force")
    first.gluster("volume", "start", "vol")
    first.gluster("volume", "heal", "vol", "disable")
    wait_until_ok(first, first)
    disk.sync()
    disk.cut_power()
    kill_host(second)
    disk.unmount()
    disk.mount()
    second.start_glusterd()
    await_obstacles(first, third, {("brick-unverified", "vol")})
    first.gluster("volume", "heal", "vol", "enable")
    wait_until_ok(first, third)


@timeout(300)
def test_the_pool_keeps_its_majority_and_a_silent_node_does_not_count(box):
    first, second, third = nodes = make_pool(box, 3)
    PoolVolume.across([first, first, second], "replica", "3", name="lopsided")
    PoolVolume.across([first, second], "replica", "2", name="pair").set("cluster.server-quorum-type", "server")
    assert obstacles(third, first, "wait", "3m") == {("no-redundancy", "lopsided")}
    wait_until_ok(first, second)
    set_link(third, False)
    assert obstacles(first, second) == {("pool-majority", ""), ("server-quorum", "pair")}
    wait_until_ok(first, third)
    set_link(third, True)
    for node in nodes:
        wait_until_ok(node, second)


@timeout(300)
def test_a_pool_of_two_nodes_and_a_running_rebalance(box):
    first, second = nodes = make_pool(box, 2)
    volume = PoolVolume.across(nodes * 2, "replica", "2")
    mount = first.mount(first, volume.name)
    for number in range(100):
        (mount / str(number)).mkdir()
    mount.unmount()
    wait_until_ok(first, second)
    assert "cannot change its configuration" in verdict(first, second)["warning"][0]
    first.gluster("volume", "rebalance", volume.name, "start", "force")
    pid_file = wait_for("the rebalance", lambda: next((first.state / "vols/vol/rebalance").glob("*.pid"), None))
    pid = wait_for("its process", lambda: int(pid_file.read_text() or 0))
    os.kill(pid, signal.SIGSTOP)
    try:
        assert ("task-running", "vol") in obstacles(second, second)
    finally:
        os.kill(pid, signal.SIGCONT)
    wait_until_ok(second, second)
    volume.set("cluster.server-quorum-type", "server")
    assert obstacles(first, second, "wait", "1h") == {("server-quorum", "vol")}


@timeout(400)
def test_a_deleted_open_file_keeps_the_bricks_that_it_still_needs(box):
    first, second, third = nodes = make_pool(box, 3)
    user = box.node(glusterd=False)
    for name, form in FORMS.items():
        volume = PoolVolume.across(nodes, *form, name=name)
        mount = user.mount(first, name)
        volume.wait_for_bricks(mount, 3)
        old = f"{second.address}:{volume.bricks[1]}"
        replace = ("replace-brick", name, old, old + "-new", "commit", "force")
        with open(mount / "scratch", "w+b", buffering=0) as file:
            file.write(b"data")
            os.fsync(file.fileno())
            os.unlink(mount / "scratch")
            wait_until_ok(third, first)
            first.gluster("volume", "heal", name, "disable")  # or the daemon restores the copy at once
            kill_brick(volume, 0)
            (copy,) = (volume.bricks[0] / ".glusterfs/unlink").glob("????????-????-????-????-????????????")
            copy.unlink()
            first.gluster("volume", "start", name, "force")
            await_obstacles(third, second, {("deleted-file-open", name)})
            wait_until_ok(third, first)
            for words in (replace, ("reset-brick", name, old, "start")):
                refused = first.gluster("volume", *words, check=False)
                assert refused.returncode != 0 and "lsof +L1" in refused.stderr, refused
            file.write(b" and more")
            os.fsync(file.fileno())
            assert os.pread(file.fileno(), 99, 0) == b"data and more"
        first.gluster("volume", "heal", name, "enable")
        wait_until_ok(third, second)
        first.gluster("volume", *replace)
